// A franz-go member of a consumer group (KIP-848). It prints the events of Kafka's VerifiableConsumer until SIGTERM.
//
// usage: franz_member BOOTSTRAP GROUP TOPIC
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func say(event map[string]any) {
	event["timestamp"] = time.Now().UnixMilli()
	line, _ := json.Marshal(event)
	os.Stdout.Write(append(line, '\n'))
}

func listener(name string) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(ctx context.Context, client *kgo.Client, topics map[string][]int32) {
		partitions := []map[string]int32{}
		for _, partition := range topics[os.Args[3]] {
			partitions = append(partitions, map[string]int32{"partition": partition})
		}
		say(map[string]any{"name": name, "partitions": partitions})
	}
}

func main() {
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.ConsumerGroup(os.Args[2]), kgo.ConsumeTopics(os.Args[3]),
		kgo.ServerSideBalancer(), kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(listener("partitions_assigned")), kgo.OnPartitionsRevoked(listener("partitions_revoked")),
		kgo.OnPartitionsLost(listener("partitions_revoked")))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			say(map[string]any{"name": "record_data", "value": string(record.Value)})
		})
		if err := client.CommitUncommittedOffsets(context.Background()); err != nil {
			log.Print(err)
		}
		client.AllowRebalance()
	}
	client.CloseAllowingRebalance()
}
