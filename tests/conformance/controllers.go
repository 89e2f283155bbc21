package main

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The controllers' listener, asked by brokers that exist on paper only: 2, 3 and 4. Names and numbers are the same for
// both clusters, epochs are what each has handed out.

const caughtUp = int64(1) << 40

// A controller connects to these brokers to compare their logs, so their ports lie outside those of tests/harness/ports.py.
const unusedPorts = 29000

// What one cluster has said about its brokers.
type registered struct {
	clusterID string
	epochs    map[int32]int64
	topicID   [16]byte
}

func newController(name, address string) *broker {
	return connect(name, address)
}

func (b *broker) epoch(id int32) int64 { return b.registered.epochs[id] }

func id16(a, b byte) [16]byte { return [16]byte{200, 1, 2, a, b} }

func register(id int32, life byte, change func(r *kmsg.BrokerRegistrationRequest)) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrBrokerRegistrationRequest()
		r.BrokerID, r.ClusterID, r.IncarnationID = id, b.registered.clusterID, id16(life, byte(id))
		r.LogDirs, r.PreviousBrokerEpoch = [][16]byte{id16(0, byte(id))}, -1
		l := kmsg.NewBrokerRegistrationRequestListener()
		l.Name, l.Host, l.Port = "PLAINTEXT", "localhost", uint16(unusedPorts+id)
		r.Listeners = append(r.Listeners, l)
		for _, name := range []string{"metadata.version", "group.version", "transaction.version", "eligible.leader.replicas.version",
			"share.version", "streams.version", "kraft.version"} {
			f := kmsg.NewBrokerRegistrationRequestFeature()
			f.Name, f.MaxSupportedVersion = name, 33
			r.Features = append(r.Features, f)
		}
		if change != nil {
			change(r)
		}
		return r
	}
}

func beat(id int32, change func(r *kmsg.BrokerHeartbeatRequest)) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrBrokerHeartbeatRequest()
		r.BrokerID, r.BrokerEpoch, r.CurrentMetadataOffset = id, b.epoch(id), caughtUp
		if change != nil {
			change(r)
		}
		return r
	}
}

func describeCluster(kind int8) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrDescribeClusterRequest()
		r.EndpointType = kind
		return r
	}
}

// A controller accepts connections before its own registration is committed, and lists no controller until then.
func describeRegisteredControllers(b *broker) message {
	request := describeCluster(2)
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); time.Sleep(20 * time.Millisecond) {
		response, err := b.send(request(b).(kmsg.Request), 1)
		if err == nil && len(response.(*kmsg.DescribeClusterResponse).Brokers) > 0 {
			break
		}
	}
	return request(b)
}

func assigned(topic string, replicas ...[]int32) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrCreateTopicsRequest()
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = topic, -1, -1
		for i, list := range replicas {
			a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
			a.Partition, a.Replicas = int32(i), list
			t.ReplicaAssignment = append(t.ReplicaAssignment, a)
		}
		r.Topics = append(r.Topics, t)
		return r
	}
}

type isr struct {
	sender, partition, leaderEpoch, partitionEpoch int32
	members                                        []int32
	state                                          int8
	unknown, stale, staleMember                    bool
}

func alterPartition(want isr) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrAlterPartitionRequest()
		r.BrokerID, r.BrokerEpoch = want.sender, b.epoch(want.sender)
		if want.stale {
			r.BrokerEpoch--
		}
		t := kmsg.NewAlterPartitionRequestTopic()
		if t.TopicID = b.registered.topicID; want.unknown {
			t.TopicID = id16(9, 9)
		}
		p := kmsg.NewAlterPartitionRequestTopicPartition()
		p.Partition, p.LeaderEpoch, p.PartitionEpoch = want.partition, want.leaderEpoch, want.partitionEpoch
		p.LeaderRecoveryState, p.NewISR = want.state, want.members
		for _, id := range want.members {
			m := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
			if m.BrokerID, m.BrokerEpoch = id, b.epoch(id); want.staleMember {
				m.BrokerEpoch--
			}
			p.NewEpochISR = append(p.NewEpochISR, m)
		}
		t.Partitions = append(t.Partitions, p)
		r.Topics = append(r.Topics, t)
		return r
	}
}

func assignDirs(id int32, partition int32, directory [16]byte, unknown bool) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrAssignReplicasToDirsRequest()
		r.BrokerID, r.BrokerEpoch = id, b.epoch(id)
		d := kmsg.NewAssignReplicasToDirsRequestDirectory()
		d.ID = directory
		t := kmsg.NewAssignReplicasToDirsRequestDirectoryTopic()
		if t.TopicID = b.registered.topicID; unknown {
			t.TopicID = id16(9, 9)
		}
		p := kmsg.NewAssignReplicasToDirsRequestDirectoryTopicPartition()
		p.Partition = partition
		t.Partitions = append(t.Partitions, p)
		d.Topics = append(d.Topics, t)
		r.Directories = append(r.Directories, d)
		return r
	}
}

func envelope(principal string, inner func(b *broker) []byte) func(b *broker) message {
	return func(b *broker) message {
		r := kmsg.NewPtrEnvelopeRequest()
		r.RequestData, r.RequestPrincipal, r.ClientHostAddress = inner(b), []byte(principal), []byte{127, 0, 0, 1}
		return r
	}
}

func controllerSteps() []step {
	var s []step
	add := func(name string, request func(b *broker) message, versions ...int16) {
		s = append(s, step{name: name, request: request, versions: versions})
	}
	learn := func(name string, request func(b *broker) message, after func(b *broker, answer message), version int16) {
		s = append(s, step{name: name, request: request, after: after, versions: []int16{version}})
	}
	learn("DescribeCluster of controllers", describeRegisteredControllers, func(b *broker, answer message) {
		b.registered.clusterID = answer.(*kmsg.DescribeClusterResponse).ClusterID
	}, 1)
	add("DescribeCluster of brokers at a controller", describeCluster(1), 1)
	add("DescribeCluster of neither at a controller", describeCluster(7), 1)

	add("BrokerRegistration of another cluster", register(2, 1, func(r *kmsg.BrokerRegistrationRequest) { r.ClusterID = "other" }), 4)
	add("BrokerRegistration without directories", register(2, 1, func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs = nil }), 4)
	add("BrokerRegistration with a directory twice", register(2, 1, func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs = append(r.LogDirs, r.LogDirs[0]) }), 4)
	add("BrokerRegistration without features", register(2, 1, func(r *kmsg.BrokerRegistrationRequest) { r.Features = nil }), 4)
	for id := int32(2); id <= 4; id++ {
		for _, again := range []string{"", " again"} {
			learn(fmt.Sprintf("BrokerRegistration of %d%s", id, again), register(id, 1, nil), func(b *broker, answer message) {
				b.registered.epochs[id] = answer.(*kmsg.BrokerRegistrationResponse).BrokerEpoch
			}, 4)
		}
		add(fmt.Sprintf("BrokerHeartbeat of %d, stale", id), beat(id, func(r *kmsg.BrokerHeartbeatRequest) { r.BrokerEpoch-- }), 1)
		add(fmt.Sprintf("BrokerHeartbeat of %d, behind", id), beat(id, func(r *kmsg.BrokerHeartbeatRequest) { r.CurrentMetadataOffset = 0 }), 1)
		add(fmt.Sprintf("BrokerHeartbeat of %d", id), beat(id, nil), 1)
	}
	add("BrokerRegistration of a second process", register(2, 2, nil), 4)
	add("BrokerRegistration with another broker's directory", register(5, 1, func(r *kmsg.BrokerRegistrationRequest) { r.LogDirs = [][16]byte{id16(0, 2)} }), 4)

	learn("CreateTopics at a controller", assigned("led", []int32{2, 3, 4}, []int32{3, 4}), func(b *broker, answer message) {
		b.registered.topicID = answer.(*kmsg.CreateTopicsResponse).Topics[0].TopicID
	}, 7)
	alter := func(name string, want isr) { add("AlterPartition "+name, alterPartition(want), 3) }
	all := []int32{2, 3, 4}
	alter("of a stale broker", isr{sender: 2, members: all, stale: true})
	alter("of an unknown topic", isr{sender: 2, members: all, unknown: true})
	alter("of an unknown partition", isr{sender: 2, partition: 7, members: all})
	alter("with a newer leader epoch", isr{sender: 2, leaderEpoch: 1, members: all})
	alter("with a newer partition epoch", isr{sender: 2, partitionEpoch: 1, members: all})
	alter("of a follower", isr{sender: 3, members: all})
	alter("with a stranger", isr{sender: 2, members: []int32{2, 1}})
	alter("with one twice", isr{sender: 2, members: []int32{2, 3, 3}})
	alter("without the leader", isr{sender: 2, members: []int32{3, 4}})
	alter("that recovers", isr{sender: 2, members: []int32{2}, state: 1})
	alter("with a stale member", isr{sender: 2, members: all, staleMember: true})
	alter("that changes nothing", isr{sender: 2, members: all})
	alter("that shrinks", isr{sender: 2, members: []int32{2, 3}})
	alter("with an older partition epoch", isr{sender: 2, members: all})
	alter("that grows", isr{sender: 2, partitionEpoch: 1, members: all})

	add("BrokerHeartbeat of 4, to be fenced", beat(4, func(r *kmsg.BrokerHeartbeatRequest) { r.WantFence = true }), 1)
	alter("with a fenced member", isr{sender: 2, partitionEpoch: 3, members: all})
	add("BrokerHeartbeat of 4, back", beat(4, nil), 1)
	add("BrokerHeartbeat of 2, to stop", beat(2, func(r *kmsg.BrokerHeartbeatRequest) { r.WantShutdown = true }), 1)
	alter("of who is stopping", isr{sender: 2, partitionEpoch: 3, members: []int32{2}})
	alter("of the next leader with the old epoch", isr{sender: 3, partitionEpoch: 4, members: []int32{3}})
	alter("of the next leader", isr{sender: 3, leaderEpoch: 1, partitionEpoch: 4, members: []int32{3, 4}})

	own := func(id int32) [16]byte { return id16(0, byte(id)) }
	add("AssignReplicasToDirs of an unknown topic", assignDirs(3, 0, own(3), true), 0)
	add("AssignReplicasToDirs of an unknown partition", assignDirs(3, 9, own(3), false), 0)
	add("AssignReplicasToDirs of a stranger", assignDirs(2, 1, own(2), false), 0)
	add("AssignReplicasToDirs", assignDirs(3, 0, own(3), false), 0)
	ids := func(id int32, less int64) func(b *broker) message {
		return func(b *broker) message {
			r := kmsg.NewPtrAllocateProducerIDsRequest()
			r.BrokerID, r.BrokerEpoch = id, b.epoch(id)-less
			return r
		}
	}
	add("AllocateProducerIds of a stale broker", ids(3, 1), 0)
	add("AllocateProducerIds", ids(3, 0), 0)

	const anonymous = "\x00\x00\x05User\x0aANONYMOUS\x00\x00"
	inner := func(request func(b *broker) message, version int16) func(b *broker) []byte {
		return func(b *broker) []byte {
			frame := b.frame(request(b).(kmsg.Request), version)
			// The response repeats the correlation id, and retries advance the two counters differently.
			binary.BigEndian.PutUint32(frame[4:], 1)
			return frame
		}
	}
	add("Envelope with CreateTopics", envelope(anonymous, inner(assigned("carried", []int32{3}), 4)), 0)
	add("Envelope of nobody", envelope("", inner(assigned("carried", []int32{3}), 4)), 0)
	add("Envelope with a heartbeat", envelope(anonymous, inner(beat(3, nil), 0)), 0)
	unregister := func(id int32) func(b *broker) message {
		return func(b *broker) message {
			r := kmsg.NewPtrUnregisterBrokerRequest()
			r.BrokerID = id
			return r
		}
	}
	add("UnregisterBroker that is not there", unregister(77), 0)
	add("UnregisterBroker", unregister(4), 0)
	add("BrokerHeartbeat of who was unregistered", beat(4, nil), 1)
	return s
}
