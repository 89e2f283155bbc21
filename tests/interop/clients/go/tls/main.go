// franz-go over mutual TLS, for tests/cluster/security/tls.py: produces records and reads them back.
// usage: tls BOOTSTRAP AUTHORITY.pem KEY-STORE.pem
package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	authority, err := os.ReadFile(os.Args[2])
	check(err)
	own, err := tls.LoadX509KeyPair(os.Args[3], os.Args[3])
	check(err)
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{own},
		ClientSessionCache: tls.NewLRUClientSessionCache(4)}
	config.RootCAs.AppendCertsFromPEM(authority)
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.DialTLSConfig(config), kgo.AllowAutoTopicCreation(),
		kgo.DefaultProduceTopic("franz-go"), kgo.ConsumeTopics("franz-go"))
	check(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 120*time.Second)
	defer cancel()

	records := make([]*kgo.Record, 2000)
	for i := range records {
		records[i] = &kgo.Record{Value: make([]byte, 10*i)}
		_, err = rand.Read(records[i].Value)
		check(err)
	}
	check(client.ProduceSync(ctx, records...).FirstErr())
	for seen := 0; seen < len(records); {
		fetches := client.PollFetches(ctx)
		check(fetches.Err())
		for _, record := range fetches.Records() {
			if !bytes.Equal(record.Value, records[seen].Value) {
				log.Fatalf("record %d differs", seen)
			}
			seen++
		}
	}
}
