// SPDX-License-Identifier: Apache-2.0

// The round trip of security.py with Sarama: secured SETTINGS TOPIC WORD.
package main

import (
	"errors"

	"flotilla/interop/report"

	"github.com/IBM/sarama"
	"github.com/xdg-go/scram"
)

// Sarama leaves the arithmetic of SCRAM to the application.
type conversation struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (c *conversation) Begin(user, password, identity string) error {
	c.ClientConversation = report.Must(c.hash.NewClient(user, password, identity)).NewConversation()
	return nil
}

type token string

func (t token) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: string(t)}, nil
}

func roundTrip(trip report.Trip) error {
	hashes := map[string]scram.HashGeneratorFcn{"SCRAM-SHA-256": scram.SHA256, "SCRAM-SHA-512": scram.SHA512}
	config := sarama.NewConfig()
	config.Producer.Return.Successes = true
	config.Metadata.Retry.Max = 1
	config.Net.TLS.Enable, config.Net.TLS.Config = true, trip.TLS
	login := &config.Net.SASL
	login.Enable, login.Mechanism = trip.Mechanism != "", sarama.SASLMechanism(trip.Mechanism)
	login.User, login.Password, login.TokenProvider = trip.User, trip.Password, token(trip.Token)
	login.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{hash: hashes[trip.Mechanism]} }
	producer := report.Must(sarama.NewSyncProducer(trip.Brokers, config))
	_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: trip.Topic, Value: sarama.StringEncoder(trip.Word)})
	if err != nil {
		return err
	}
	consumer := report.Must(sarama.NewConsumer(trip.Brokers, config))
	for message := range report.Must(consumer.ConsumePartition(trip.Topic, 0, sarama.OffsetOldest)).Messages() {
		if string(message.Value) == trip.Word {
			return nil
		}
	}
	return errors.New("the partition ended before the word")
}

func main() { report.RunTrip(roundTrip) }
