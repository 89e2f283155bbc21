package main

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Three nodes of each kind, numbered 1 to 3, with the same topics at the same places: here it counts who leads, who is in
// sync and who is away. cluster.py starts the nodes and does to both clusters what a line "do stop 3" asks for.

// How long a question may have to wait until both clusters have come to rest.
const patience = 15 * time.Second

type clusters struct {
	kafka, ringmain []*broker // by number - 1
	listed          []*difference
	orders          *bufio.Scanner
	passed, failed  int
}

func connectCluster(name, addresses string) []*broker {
	var nodes []*broker
	for i, address := range strings.Split(addresses, ",") {
		b := connect(fmt.Sprint(name, " ", i+1), address)
		if i > 0 { // what one node has said holds for all
			b.topicIDs, b.members, b.txns = nodes[0].topicIDs, nodes[0].members, nodes[0].txns
		}
		nodes = append(nodes, b)
	}
	return nodes
}

func (c *clusters) do(order string) {
	fmt.Println("do", order)
	if !c.orders.Scan() || c.orders.Text() != "done" {
		fmt.Println("not done:", order, c.orders.Text())
		os.Exit(2)
	}
	for _, b := range slices.Concat(c.kafka, c.ringmain) {
		b.drop()
	}
}

func (c *clusters) differences(node int, s step, version int16) []string {
	never := func(message) bool { return false }
	ours := ask(c.ringmain[node-1], s, version, never)
	// Kafka's metadata names a new leader before that broker accepts records.
	isProduce := strings.HasPrefix(s.name, "Produce")
	theirs := ask(c.kafka[node-1], s, version, func(answer message) bool { return isProduce && isEarly(answer) && !isEarly(ours) })
	if os.Getenv("CONFORMANCE_SHOW") != "" {
		fmt.Printf("%s v%d\n  kafka    %s\n  ringmain %s\n", s.name, version, short(theirs), short(ours))
	}
	var bad []string
	for _, line := range compare(fmt.Sprintf("%s v%d", s.name, version), theirs, ours) {
		if !isListed(c.listed, line) {
			bad = append(bad, line)
		}
	}
	return bad
}

func (c *clusters) count(bad []string) {
	if len(bad) == 0 {
		c.passed++
		return
	}
	c.failed++
	for _, line := range bad {
		fmt.Println("DIFFERS", line)
	}
}

// Asks one node of each, once: for what changes something.
func (c *clusters) ask(node int, name string, request func(b *broker) message, versions ...int16) {
	s := step{name: fmt.Sprintf("%s at %d", name, node), request: request, versions: versions}
	if len(versions) == 0 {
		s.versions = last(slices.Max(s.askedVersions(c.kafka[node-1], c.ringmain[node-1])))
	}
	for _, version := range s.versions {
		c.count(c.differences(node, s, version))
	}
}

// Asks until the answers are the same or patience ends: for what a change brings about.
func (c *clusters) see(node int, name string, request func(b *broker) message, versions ...int16) {
	s := step{name: fmt.Sprintf("%s at %d", name, node), request: request, versions: versions, after: remember}
	for _, version := range s.askedVersions(c.kafka[node-1], c.ringmain[node-1]) {
		bad := c.differences(node, s, version)
		for end := time.Now().Add(patience); len(bad) > 0 && time.Now().Before(end); bad = c.differences(node, s, version) {
			time.Sleep(300 * time.Millisecond)
		}
		c.count(bad)
	}
}

// Until nothing moves in either cluster.
func (c *clusters) rest() {
	for _, b := range []*broker{c.kafka[0], c.ringmain[0]} {
		for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
			answer, err := b.send(kmsg.NewPtrListPartitionReassignmentsRequest(), 0)
			if err == nil && len(answer.(*kmsg.ListPartitionReassignmentsResponse).Topics) == 0 {
				break
			}
		}
	}
}

func (c *clusters) finish() {
	fmt.Printf("cluster conformance: %d passed, %d failed\n", c.passed, c.failed)
	if c.failed > 0 || c.passed == 0 {
		os.Exit(1)
	}
}

// ---- requests ----------------------------------------------------------------------------------------------------------

func elect(kind int8, topic string, partitions ...int32) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrElectLeadersRequest()
		r.ElectionType = kind
		t := kmsg.NewElectLeadersRequestTopic()
		t.Topic, t.Partitions = topic, partitions
		r.Topics = append(r.Topics, t)
		return r
	}
}

func reassign(topic string, partition int32, replicas ...int32) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
		p := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
		t.Topic, p.Partition, p.Replicas = topic, partition, replicas
		t.Partitions = append(t.Partitions, p)
		r.Topics = append(r.Topics, t)
		return r
	}
}

func describePartitions(topics ...string) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrDescribeTopicPartitionsRequest()
		r.ResponsePartitionLimit = 2000
		for _, name := range topics {
			t := kmsg.NewDescribeTopicPartitionsRequestTopic()
			t.Topic = name
			r.Topics = append(r.Topics, t)
		}
		return r
	}
}

func describeKeys(kind kmsg.ConfigResourceType, name string, keys ...string) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrDescribeConfigsRequest()
		x := kmsg.NewDescribeConfigsRequestResource()
		x.ResourceType, x.ResourceName, x.ConfigNames = kind, name, keys
		r.Resources = append(r.Resources, x)
		return r
	}
}

func reassignments(b *broker) message { return kmsg.NewPtrListPartitionReassignmentsRequest() }

func epochOf(topic string, partition int32) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrOffsetForLeaderEpochRequest()
		r.ReplicaID = -1
		t := kmsg.NewOffsetForLeaderEpochRequestTopic()
		t.Topic = topic
		p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
		p.Partition, p.CurrentLeaderEpoch = partition, -1
		t.Partitions = append(t.Partitions, p)
		r.Topics = append(r.Topics, t)
		return r
	}
}

func trim(topic string, partition int32, offset int64) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrDeleteRecordsRequest()
		r.TimeoutMillis = 10000
		t := kmsg.NewDeleteRecordsRequestTopic()
		t.Topic = topic
		p := kmsg.NewDeleteRecordsRequestTopicPartition()
		p.Partition, p.Offset = partition, offset
		t.Partitions = append(t.Partitions, p)
		r.Topics = append(r.Topics, t)
		return r
	}
}

func fromRack(rack string) func(r *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) {
	return func(r *kmsg.FetchRequest, p *kmsg.FetchRequestTopicPartition) { r.Rack = rack }
}

// Who is in sync has no promised order.
func sortISR(v any) {
	switch v := v.(type) {
	case map[string]any:
		for key, value := range v {
			if list, ok := value.([]any); ok && (key == "ISR" || key == "OfflineReplicas") {
				sortNumbers(list)
			}
			sortISR(value)
		}
	case []any:
		for _, one := range v {
			sortISR(one)
		}
	}
}

// ---- the story ---------------------------------------------------------------------------------------------------------

var placed = []string{"three", "two", "alone", "strict"}

func (c *clusters) look(when string, nodes ...int) {
	for _, node := range nodes {
		c.see(node, "Metadata "+when, metadata(append([]string{"absent"}, placed...)...))
		c.see(node, "DescribeTopicPartitions "+when, describePartitions(placed...))
		c.see(node, "DescribeCluster "+when, func(b *broker) message { return kmsg.NewPtrDescribeClusterRequest() })
		c.see(node, "DescribeCluster with fenced ones "+when, func(b *broker) message {
			r := kmsg.NewPtrDescribeClusterRequest()
			r.IncludeFencedBrokers = true
			return r
		}, 2)
		c.see(node, "ListPartitionReassignments "+when, reassignments)
	}
}

func (c *clusters) records(when string, nodes ...int) {
	good := plain("one", "two")
	good.timestamp = time.Now().UnixMilli()
	for _, node := range nodes {
		for partition := range int32(3) {
			of := fmt.Sprintf(" of partition %d %s", partition, when)
			c.ask(node, "Produce"+of, produce("three", partition, -1, good.encode()), 3, 9, 12, 13)
			c.ask(node, "Produce acks=1"+of, produce("three", partition, 1, good.encode()))
			c.see(node, "ListOffsets newest"+of, listOffsets("three", partition, -1, 0))
			c.see(node, "ListOffsets oldest"+of, listOffsets("three", partition, -2, 0))
			c.see(node, "OffsetForLeaderEpoch"+of, epochOf("three", partition))
			c.see(node, "DescribeProducers"+of, describeProducers("three", partition))
			c.see(node, "Fetch"+of, fetch("three", partition, 0, nil), 4, 11, 12, 16, 17)
			c.see(node, "Fetch from a rack"+of, fetch("three", partition, 0, fromRack("RACK2")), 11, 12, 17)
		}
		c.ask(node, "Produce that all must have "+when, produce("strict", 0, -1, good.encode()))
		c.ask(node, "Produce to the only replica "+when, produce("alone", 0, -1, good.encode()))
		c.see(node, "ListOffsets of the only replica "+when, listOffsets("alone", 0, -1, 0))
		c.see(node, "Fetch from the only replica "+when, fetch("alone", 0, 0, nil))
	}
}

func (c *clusters) begin() {
	c.ask(2, "CreateTopics placed", assigned("three", []int32{1, 2, 3}, []int32{2, 3, 1}, []int32{3, 1, 2}))
	c.ask(1, "CreateTopics of two", assigned("two", []int32{1, 2}, []int32{2, 3}))
	c.ask(3, "CreateTopics of one", assigned("alone", []int32{3}))
	c.ask(3, "CreateTopics strict", assigned("strict", []int32{1, 2, 3}))
	c.ask(1, "IncrementalAlterConfigs strict", alterOf(kmsg.ConfigResourceTypeTopic, "strict", "min.insync.replicas", 0, text("3"), false))
	c.ask(1, "CreateTopics of groups", assigned("__consumer_offsets", []int32{1, 2, 3}))
	c.ask(1, "CreateTopics of transactions", assigned("__transaction_state", []int32{2, 1, 3}))
	c.ask(1, "CreateTopics of four replicas", create("bad", 1, 4, false, nil))
	c.ask(1, "CreateTopics at an unknown broker", assigned("bad", []int32{1, 9}))
	c.ask(1, "CreateTopics twice at a broker", assigned("bad", []int32{1, 1}))
	c.ask(1, "CreateTopics of uneven replicas", assigned("bad", []int32{1, 2}, []int32{3}))
}

// Questions for a coordinator that is elsewhere: groups are at 1, transactions at 2.
func (c *clusters) coordinators(when string, nodes ...int) {
	for _, node := range nodes {
		c.see(node, "FindCoordinator of groups "+when, findCoordinator(0, "g", "h"))
		c.see(node, "FindCoordinator of transactions "+when, findCoordinator(1, "t"))
		c.see(node, "OffsetFetch "+when, fetchOffsets("g", "three", false, 0, 1))
		c.see(node, "DescribeGroups "+when, describeGroups("g"))
		c.see(node, "ListGroups "+when, listGroups(nil))
		c.see(node, "DescribeTransactions "+when, describeTxns("t"))
		c.see(node, "ListTransactions "+when, listTxns(nil))
	}
}

func (c *clusters) elsewhere() {
	c.ask(3, "JoinGroup elsewhere", join("g", nil))
	c.ask(3, "SyncGroup elsewhere", sync("g", nil))
	c.ask(3, "Heartbeat elsewhere", heartbeat("g", nil))
	c.ask(3, "LeaveGroup elsewhere", leave("g", "", nil))
	c.ask(3, "OffsetCommit elsewhere", commit("g", "three", 0, 1, nil))
	c.ask(3, "OffsetDelete elsewhere", deleteOffsets("g", "three", 0))
	c.ask(3, "DeleteGroups elsewhere", deleteGroups("g"))
	c.ask(3, "InitProducerId elsewhere", initTxn("t", nil))
	c.ask(3, "AddPartitionsToTxn elsewhere", addPartitions("t", "three", nil, 0), 3)
	c.ask(3, "AddOffsetsToTxn elsewhere", addOffsets("t", "g", nil))
	c.ask(3, "TxnOffsetCommit elsewhere", commitInTxn("t", "g", "three", 0, nil))
	c.ask(3, "EndTxn elsewhere", endTxn("t", true, nil))
	c.ask(3, "DeleteRecords elsewhere", trim("three", 0, 1))
	c.ask(1, "DeleteRecords", trim("three", 0, 1))
}

func (c *clusters) settings() {
	broker := kmsg.ConfigResourceTypeBroker
	c.ask(1, "DescribeConfigs of another broker", describeKeys(broker, "2", "log.retention.ms"))
	c.ask(1, "IncrementalAlterConfigs of another broker", alterOf(broker, "2", "log.retention.ms", 0, text("86400001"), false))
	c.see(2, "DescribeConfigs of a broker", describeKeys(broker, "2", "log.retention.ms"))
	c.ask(1, "IncrementalAlterConfigs of an unknown broker", alterOf(broker, "9", "log.retention.ms", 0, text("86400001"), false))
	c.ask(3, "IncrementalAlterConfigs of all brokers", alterOf(broker, "", "log.retention.ms", 0, text("86400002"), false))
	for node := 1; node <= 3; node++ {
		c.see(node, "DescribeConfigs of each broker", describeKeys(broker, fmt.Sprint(node), "log.retention.ms"))
	}
}

func (c *clusters) moves() {
	c.ask(1, "ElectLeaders preferred", elect(0, "three", 0, 1, 2, 9))
	c.ask(1, "ElectLeaders unclean", elect(1, "three", 0))
	c.ask(2, "AlterPartitionReassignments to an unknown broker", reassign("two", 0, 1, 9))
	c.ask(2, "AlterPartitionReassignments call off nothing", reassign("two", 0))
	c.ask(2, "AlterPartitionReassignments grow", reassign("two", 0, 2, 1, 3))
	c.rest()
	c.look("after growth", 1, 2, 3)
	c.ask(3, "AlterPartitionReassignments move", reassign("two", 0, 3, 2))
	c.rest()
	c.look("after a move", 1, 2, 3)
	c.ask(3, "ElectLeaders after a move", elect(0, "two", 0))
	c.ask(3, "AlterPartitionReassignments back", reassign("two", 0, 1, 2))
	c.rest()
	c.look("after the way back", 1)
}

func (c *clusters) without(when string) {
	c.look(when, 1, 2)
	c.records(when, 1, 2)
	c.coordinators(when, 1, 2)
	c.ask(1, "ElectLeaders preferred "+when, elect(0, "three", 0, 1, 2))
	c.ask(1, "ElectLeaders unclean "+when, elect(1, "alone", 0))
	c.ask(1, "CreateTopics of three replicas "+when, create("later", 1, 3, true, nil))
	c.ask(1, "CreateTopics at who is away "+when, assigned("bad", []int32{3}))
	c.ask(1, "CreateTopics also at who is away "+when, assigned("partly "+when, []int32{3, 1}))
	c.ask(1, "AlterPartitionReassignments to who is away "+when, reassign("two", 0, 1, 3))
	c.see(2, "Metadata of a move that waits "+when, metadata("two"))
	c.see(2, "ListPartitionReassignments that waits "+when, reassignments)
	c.ask(1, "AlterPartitionReassignments call off "+when, reassign("two", 0))
	c.see(2, "Metadata of a move that was called off "+when, metadata("two"))
}

func clusterStory(args []string) {
	for _, key := range []string{"Replicas", "ISR", "Leader", "LeaderID", "NodeID", "BrokerID"} {
		delete(masked, key)
	}
	c := &clusters{kafka: connectCluster("kafka", args[0]), ringmain: connectCluster("ringmain", args[1]),
		listed: readDifferences(args[2]), orders: bufio.NewScanner(os.Stdin)}
	c.begin()
	c.look("at first", 1, 2, 3)
	c.records("at first", 1, 2, 3)
	c.coordinators("at first", 1, 2, 3)
	c.elsewhere()
	c.settings()
	c.moves()
	c.do("stop 3")
	c.without("while 3 is stopped")
	c.do("start 3")
	c.look("with 3 again", 1, 2, 3)
	c.ask(3, "ElectLeaders with 3 again", elect(0, "three", 0, 1, 2))
	c.look("with 3 as leader", 1, 2, 3)
	c.do("kill 3")
	c.without("while 3 is dead")
	c.do("start 3")
	c.look("at the end", 1, 2, 3)
	c.finish()
}
