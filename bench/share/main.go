// Share consumers of franz-go that accept every record of a topic. usage: share BOOTSTRAP TOPIC GROUP CONSUMERS SECONDS
//
// It prints the number of records so far twice: when the first have arrived, and at the end of the time or of the topic.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	step     = 10 * time.Millisecond
	idle     = 500 * time.Millisecond
	patience = 2 * time.Minute
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func startAtBeginning(bootstrap, group string) {
	client := must(kgo.NewClient(kgo.SeedBrokers(bootstrap)))
	defer client.Close()
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}},
	}}
	if code := must(request.RequestWith(context.Background(), client)).Resources[0].ErrorCode; code != 0 {
		log.Fatalf("the group's configuration was refused with error %d", code)
	}
}

// Each poll accepts the records of the one before it.
func consume(bootstrap, topic, group string, total *atomic.Int64) {
	client := must(kgo.NewClient(kgo.SeedBrokers(bootstrap), kgo.ShareGroup(group), kgo.ConsumeTopics(topic), kgo.ShareMaxRecords(500)))
	for {
		total.Add(int64(client.PollFetches(context.Background()).NumRecords()))
	}
}

func main() {
	bootstrap, topic, group := os.Args[1], os.Args[2], os.Args[3]
	duration := time.Duration(must(strconv.ParseFloat(os.Args[5], 64)) * float64(time.Second))
	startAtBeginning(bootstrap, group)
	var total atomic.Int64
	for range must(strconv.Atoi(os.Args[4])) {
		go consume(bootstrap, topic, group, &total)
	}
	for began := time.Now(); total.Load() == 0; time.Sleep(step) {
		if time.Since(began) > patience {
			log.Fatal("no record arrived")
		}
	}
	seen := total.Load()
	fmt.Println(seen)
	for began, moved := time.Now(), time.Now(); time.Since(began) < duration && time.Since(moved) < idle; time.Sleep(step) {
		if now := total.Load(); now != seen {
			seen, moved = now, time.Now()
		}
	}
	fmt.Println(total.Load())
}
