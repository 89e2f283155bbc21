// A reader of tests/harness/offset_readers.py. usage: offset_reader franz-go|sarama|kafka-go BOOTSTRAP READ
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kgo"
)

const maxWait = 2 * time.Second

type read struct {
	brokers     []string
	name, topic string
	offset      int64
	maxBytes    int
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func (r read) withFranz() {
	options := []kgo.Opt{
		kgo.SeedBrokers(r.brokers...), kgo.ClientID(r.name), kgo.FetchMaxWait(maxWait), kgo.ConsumeTopics(r.topic),
		kgo.FetchMaxPartitionBytes(int32(r.maxBytes)), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	}
	if r.offset < 0 {
		options = append(options, kgo.ConsumerGroup(r.name))
	} else {
		options = append(options, kgo.ConsumeResetOffset(kgo.NewOffset().At(r.offset)))
	}
	client := must(kgo.NewClient(options...))
	for {
		fetches := client.PollFetches(context.Background())
		for _, record := range must(fetches.Records(), fetches.Err()) {
			fmt.Println(r.name, record.Offset, string(record.Value))
		}
	}
}

func (r read) withSarama() {
	config := sarama.NewConfig()
	config.ClientID, config.Consumer.MaxWaitTime, config.Consumer.Fetch.Default = r.name, maxWait, int32(r.maxBytes)
	client := must(sarama.NewClient(r.brokers, config))
	if r.offset < 0 {
		r.offset, _ = must(must(sarama.NewOffsetManagerFromClient(r.name, client)).ManagePartition(r.topic, 0)).NextOffset()
	}
	for message := range must(must(sarama.NewConsumerFromClient(client)).ConsumePartition(r.topic, 0, r.offset)).Messages() {
		fmt.Println(r.name, message.Offset, string(message.Value))
	}
}

func (r read) withKafkaGo() {
	config := kafka.ReaderConfig{
		Brokers: r.brokers, Topic: r.topic, MaxBytes: r.maxBytes, MaxWait: maxWait,
		Dialer: &kafka.Dialer{ClientID: r.name}, ErrorLogger: log.Default(),
	}
	if r.offset < 0 {
		config.GroupID = r.name
	}
	reader := kafka.NewReader(config)
	if r.offset >= 0 {
		must(reader, reader.SetOffset(r.offset))
	}
	for {
		message := must(reader.FetchMessage(context.Background()))
		fmt.Println(r.name, message.Offset, string(message.Value))
	}
}

func main() {
	words := strings.Split(os.Args[3], ",")
	r := read{[]string{os.Args[2]}, words[0], words[1], must(strconv.ParseInt(words[2], 10, 64)), must(strconv.Atoi(words[3]))}
	map[string]func(){"franz-go": r.withFranz, "sarama": r.withSarama, "kafka-go": r.withKafkaGo}[os.Args[1]]()
}
