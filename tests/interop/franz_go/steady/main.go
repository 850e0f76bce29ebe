// SPDX-License-Identifier: Apache-2.0

// The producers and consumers of tests/interop/outage.py with franz-go.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"flotilla/interop/report"

	"github.com/twmb/franz-go/pkg/kgo"
)

var durations = map[string]func(time.Duration) kgo.Opt{
	"kgo.ProduceRequestTimeout":  func(value time.Duration) kgo.Opt { return kgo.ProduceRequestTimeout(value) },
	"kgo.RequestTimeoutOverhead": kgo.RequestTimeoutOverhead,
	"kgo.DialTimeout":            kgo.DialTimeout,
	"kgo.MetadataMinAge":         kgo.MetadataMinAge,
}

func newClient(name string, given map[string]string, options ...kgo.Opt) *kgo.Client {
	options = append(options, kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelInfo, func() string {
		return time.Now().Format(time.TimeOnly) + " " + name + " "
	})))
	for key, value := range given {
		switch key {
		case "bootstrap.servers":
			options = append(options, kgo.SeedBrokers(strings.Split(value, ",")...))
		case "group.id":
			options = append(options, kgo.ConsumerGroup(value))
		case "group.protocol":
			if value == "consumer" {
				options = append(options, kgo.ServerSideBalancer())
			}
		default:
			options = append(options, durations[key](report.Must(time.ParseDuration(value))))
		}
	}
	return report.Must(kgo.NewClient(options...))
}

func produce(name string, client *kgo.Client, partitions int32) {
	for range time.Tick(200 * time.Millisecond) {
		for partition := range partitions {
			client.Produce(context.Background(), &kgo.Record{Partition: partition}, func(record *kgo.Record, err error) {
				if err != nil {
					fmt.Println(name, "error", err)
				} else {
					fmt.Println(name, record.Partition, record.Offset)
				}
			})
		}
	}
}

func consume(name string, client *kgo.Client) {
	for {
		client.PollFetches(context.Background()).EachRecord(func(record *kgo.Record) {
			fmt.Println(name, record.Partition, record.Offset)
		})
	}
}

func printDefaults() {
	client := report.Must(kgo.NewClient())
	for key := range durations {
		fmt.Printf("%s = %v\n", key, client.OptValue(strings.TrimPrefix(key, "kgo.")))
	}
}

func main() {
	if len(os.Args) > 1 {
		printDefaults()
		return
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		name, topic, given := words[1], words[2], report.Settings(words[4:])
		if words[0] == "producer" {
			client := newClient(name, given, kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
			go produce(name, client, report.Number[int32](words[3]))
		} else {
			go consume(name, newClient(name, given, kgo.ConsumeTopics(topic)))
		}
	}
}
