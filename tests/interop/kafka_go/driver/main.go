// SPDX-License-Identifier: Apache-2.0

// The commands of tests/interop/driver.py with kafka-go, which has no transactional producer.
package main

import (
	"bytes"
	"context"
	"errors"
	"time"

	"flotilla/interop/report"

	"github.com/segmentio/kafka-go"
)

type actor struct {
	brokers []string
	reader  *kafka.Reader
}

func (a *actor) subscribe(topic string, given map[string]string) {
	config := kafka.ReaderConfig{Brokers: a.brokers, Topic: topic, GroupID: given["group.id"],
		StartOffset: kafka.FirstOffset, MaxWait: 500 * time.Millisecond}
	if given["isolation.level"] == "read_committed" {
		config.IsolationLevel = kafka.ReadCommitted
	}
	a.reader = kafka.NewReader(config)
}

// The client hands the markers of transactions to the application.
func isMarker(message kafka.Message) bool {
	return len(message.Key) == 4 && bytes.HasPrefix(message.Key, []byte{0, 0, 0})
}

func (a *actor) poll() (values []string, err error) {
	limit, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	for {
		message, err := a.reader.FetchMessage(limit)
		if errors.Is(err, context.DeadlineExceeded) {
			return values, nil
		}
		if err != nil {
			return nil, err
		}
		if !isMarker(message) {
			values = append(values, string(message.Value))
		}
	}
}

func (a *actor) Do(command string, words []string) (answer []string, err error) {
	switch command {
	case "consumer":
		a.subscribe(words[0], report.Settings(words[1:]))
	case "poll":
		answer, err = a.poll()
	case "close":
		err = a.reader.Close()
	default:
		panic(command)
	}
	return answer, err
}

func main() {
	report.Serve(func(brokers []string) report.Actor { return &actor{brokers: brokers} })
}
