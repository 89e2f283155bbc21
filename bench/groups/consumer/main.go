// Members of consumer groups (KIP-848) that only send heartbeats: they join, become stable and stay for a fixed number
// of rounds, so that every broker gets the same requests. The program then prints "stable" and, when its input ends,
// lets them leave.
//
// usage: consumer BOOTSTRAP TOPIC PARTITIONS GROUP_PREFIX GROUPS MEMBERS_PER_GROUP
package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	connections = 256
	rounds      = 10
	roundTime   = 1100 * time.Millisecond // more than group.consumer.assignment.interval.ms
)

type member struct {
	group, id  string
	epoch      int32
	owned      []kmsg.ConsumerGroupHeartbeatRequestTopic
	mustReport bool
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func call(conn net.Conn, request kmsg.Request, version int16) kmsg.Response {
	request.SetVersion(version)
	_, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("bench")).AppendRequest(nil, request, 1))
	check(err)
	var size [4]byte
	_, err = io.ReadFull(conn, size[:])
	check(err)
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err = io.ReadFull(conn, frame)
	check(err)
	response := request.ResponseKind()
	response.SetVersion(version)
	if frame = frame[4:]; response.IsFlexible() {
		frame = frame[1:]
	}
	check(response.ReadFrom(frame))
	return response
}

// As Java's consumer, it sends only what has changed.
func (m *member) heartbeat(conn net.Conn, topic string) {
	request := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	request.Group, request.MemberID, request.MemberEpoch = m.group, m.id, m.epoch
	if m.epoch == 0 {
		request.RebalanceTimeoutMillis, request.SubscribedTopicNames = 300000, []string{topic}
	}
	if m.epoch == 0 || m.mustReport {
		request.Topics = append([]kmsg.ConsumerGroupHeartbeatRequestTopic{}, m.owned...)
	}
	response := call(conn, request, 1).(*kmsg.ConsumerGroupHeartbeatResponse)
	for tries := 0; response.ErrorCode >= 14 && response.ErrorCode <= 16 && tries < 1200; tries++ { // no coordinator yet
		time.Sleep(100 * time.Millisecond)
		response = call(conn, request, 1).(*kmsg.ConsumerGroupHeartbeatResponse)
	}
	if response.ErrorCode != 0 {
		log.Fatalf("a heartbeat of %s got error %d", m.group, response.ErrorCode)
	}
	m.epoch, m.mustReport = response.MemberEpoch, response.Assignment != nil
	if m.mustReport {
		m.owned = nil
		for _, assigned := range response.Assignment.Topics {
			m.owned = append(m.owned, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: assigned.TopicID, Partitions: assigned.Partitions})
		}
	}
}

func round(conns []net.Conn, members []member, topic string) {
	var done sync.WaitGroup
	for first, conn := range conns {
		done.Add(1)
		go func() {
			defer done.Done()
			for i := first; i < len(members); i += len(conns) {
				members[i].heartbeat(conn, topic)
			}
		}()
	}
	done.Wait()
}

func main() {
	if len(os.Args) != 7 {
		log.Fatal("usage: consumer BOOTSTRAP TOPIC PARTITIONS GROUP_PREFIX GROUPS MEMBERS_PER_GROUP")
	}
	number := func(at int) int {
		value, err := strconv.Atoi(os.Args[at])
		check(err)
		return value
	}
	topic, partitions, groups, size := os.Args[2], number(3), number(5), number(6)
	conns := make([]net.Conn, connections)
	for i := range conns {
		var err error
		conns[i], err = net.Dial("tcp", os.Args[1])
		check(err)
	}
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKey = "bench"
	call(conns[0], find, 2) // creates __consumer_offsets
	members := make([]member, groups*size)
	for i := range members {
		members[i] = member{group: fmt.Sprint(os.Args[4], "-", i/size), id: fmt.Sprintf("%022x", uint64(i)*0x9e3779b97f4a7c15)}
	}
	for range rounds {
		next := time.Now().Add(roundTime)
		round(conns, members, topic)
		time.Sleep(time.Until(next))
	}
	for i := range members {
		if m := &members[i]; len(m.owned) != 1 || len(m.owned[0].Partitions) != partitions/size {
			log.Fatalf("%s is not stable: a member has %v", m.group, m.owned)
		}
		members[i].epoch = -1
	}
	fmt.Println("stable")
	_, err := io.Copy(io.Discard, os.Stdin)
	check(err)
	round(conns, members, topic)
}
