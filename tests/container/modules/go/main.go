// Starts the image with Testcontainers for Go, sends a message, and prints what a consumer group reads.
//
// usage: round_trip MESSAGE
package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/testcontainers/testcontainers-go/modules/kafka"
	"github.com/twmb/franz-go/pkg/kgo"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	container, err := kafka.Run(ctx, "flotilla:latest", kafka.WithClusterID("test-cluster"))
	check(err)
	brokers, err := container.Brokers(ctx)
	check(err)

	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.AllowAutoTopicCreation(), kgo.ConsumerGroup("readers"))
	check(err)
	check(client.ProduceSync(ctx, &kgo.Record{Topic: "hello", Value: []byte(os.Args[1])}).FirstErr())
	client.AddConsumeTopics("hello")
	fetches := client.PollRecords(ctx, 1)
	check(fetches.Err())
	fmt.Println(string(fetches.Records()[0].Value))
	client.Close()
	check(container.Terminate(ctx))
}
