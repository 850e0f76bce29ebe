// SPDX-License-Identifier: Apache-2.0

// The round trip of security.py with segmentio/kafka-go: secured SETTINGS TOPIC WORD.
package main

import (
	"context"

	"flotilla/interop/report"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"
)

func roundTrip(trip report.Trip) error {
	mechanism := map[string]sasl.Mechanism{
		"PLAIN":         plain.Mechanism{Username: trip.User, Password: trip.Password},
		"SCRAM-SHA-256": report.Must(scram.Mechanism(scram.SHA256, trip.User, trip.Password)),
		"SCRAM-SHA-512": report.Must(scram.Mechanism(scram.SHA512, trip.User, trip.Password)),
	}[trip.Mechanism]
	ctx := context.Background()
	writer := kafka.Writer{Addr: kafka.TCP(trip.Brokers...), Topic: trip.Topic, BatchSize: 1,
		RequiredAcks: kafka.RequireAll, Transport: &kafka.Transport{TLS: trip.TLS, SASL: mechanism}}
	if err := writer.WriteMessages(ctx, kafka.Message{Value: []byte(trip.Word)}); err != nil {
		return err
	}
	reader := kafka.NewReader(kafka.ReaderConfig{Brokers: trip.Brokers, Topic: trip.Topic, GroupID: trip.Word,
		Dialer: &kafka.Dialer{TLS: trip.TLS, SASLMechanism: mechanism}})
	for {
		message, err := reader.FetchMessage(ctx)
		if err != nil || string(message.Value) == trip.Word {
			return err
		}
	}
}

func main() { report.RunTrip(roundTrip) }
