// Share consumers of franz-go, driven by the commands that ../share_groups.py describes. usage: share_consumer BOOTSTRAP
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type member struct {
	client  *kgo.Client
	records []*kgo.Record
	failure chan error
}

var statuses = map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject, "renew": kgo.AckRenew}

func number(word string) int {
	value, err := strconv.Atoi(word)
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func join(group, topic string, limit int) *member {
	m := &member{failure: make(chan error, 1024)}
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.ShareGroup(group), kgo.ConsumeTopics(topic),
		kgo.FetchMaxWait(200 * time.Millisecond),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			if !results.Ok() {
				m.failure <- results.Error()
			}
		}),
	}
	if limit > 0 {
		options = append(options, kgo.ShareMaxRecords(int32(limit)), kgo.ShareMaxRecordsStrict())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	m.client = client
	return m
}

func (m *member) poll(millis int) string {
	limited, cancel := context.WithTimeout(context.Background(), time.Duration(millis)*time.Millisecond)
	defer cancel()
	m.records = m.client.PollFetches(limited).Records()
	var text strings.Builder
	for _, record := range m.records {
		fmt.Fprintf(&text, "%s/%d ", record.Value, record.DeliveryCount())
	}
	return text.String()
}

func (m *member) acknowledge(types []string) string {
	for i, record := range m.records {
		record.Ack(statuses[types[min(i, len(types)-1)]])
	}
	if err := m.client.FlushAcks(context.Background()); err != nil {
		return err.Error()
	}
	select {
	case err := <-m.failure:
		return err.Error()
	default:
		return "ok"
	}
}

func main() {
	members := map[string]*member{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words, reply := strings.Fields(input.Text()), "ok"
		switch words[0] {
		case "join":
			members[words[1]] = join(words[2], words[3], number(words[4]))
		case "poll":
			reply = members[words[1]].poll(number(words[2]))
		case "acknowledge":
			reply = members[words[1]].acknowledge(words[2:])
		case "close":
			members[words[1]].client.Close()
		}
		fmt.Println(">", reply)
	}
}
