// SPDX-License-Identifier: Apache-2.0

// The round trip of security.py with franz-go: secured SETTINGS TOPIC WORD.
package main

import (
	"context"

	"flotilla/interop/report"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func roundTrip(trip report.Trip) error {
	mechanisms := map[string][]sasl.Mechanism{
		"PLAIN":         {plain.Auth{User: trip.User, Pass: trip.Password}.AsMechanism()},
		"SCRAM-SHA-256": {scram.Auth{User: trip.User, Pass: trip.Password}.AsSha256Mechanism()},
		"SCRAM-SHA-512": {scram.Auth{User: trip.User, Pass: trip.Password}.AsSha512Mechanism()},
		"OAUTHBEARER":   {oauth.Auth{Token: trip.Token}.AsMechanism()},
	}
	client := report.Must(kgo.NewClient(kgo.SeedBrokers(trip.Brokers...), kgo.DialTLSConfig(trip.TLS),
		kgo.SASL(mechanisms[trip.Mechanism]...), kgo.ConsumerGroup(trip.Word), kgo.ConsumeTopics(trip.Topic)))
	defer client.Close()
	ctx := context.Background()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	if err := client.ProduceSync(ctx, &kgo.Record{Topic: trip.Topic, Value: []byte(trip.Word)}).FirstErr(); err != nil {
		return err
	}
	for {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, record := range fetches.Records() {
			if string(record.Value) == trip.Word {
				return nil
			}
		}
	}
}

func main() { report.RunTrip(roundTrip) }
