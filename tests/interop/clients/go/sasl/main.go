// franz-go for tests/cluster/security/sasl.py: ADDRESS MECHANISM USER SECRET. Fifty clients log in at once and produce a record each.
// The mechanism TOKEN is SCRAM-SHA-256 with a delegation token.
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

const clients = 50

func produce(address string, mechanism sasl.Mechanism) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.SASL(mechanism))
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	return client.ProduceSync(ctx, &kgo.Record{Topic: "events", Value: []byte("franz-go")}).FirstErr()
}

func main() {
	user, secret := os.Args[3], os.Args[4]
	mechanism := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: user, Pass: secret}.AsMechanism(),
		"SCRAM-SHA-256": scram.Auth{User: user, Pass: secret}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: user, Pass: secret}.AsSha512Mechanism(),
		"TOKEN":         scram.Auth{User: user, Pass: secret, IsToken: true}.AsSha256Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: secret}.AsMechanism(),
	}[os.Args[2]]
	results := make(chan error, clients)
	for range clients {
		go func() { results <- produce(os.Args[1], mechanism) }()
	}
	for range clients {
		if err := <-results; err != nil {
			fmt.Println(err)
			return
		}
	}
	fmt.Println("ok")
}
