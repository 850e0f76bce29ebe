// A share group on a topic with one partition, which exists.
package main

import (
	"context"
	"math/rand"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	batchBytes    = 16384 // the default of Java's producer
	groupResource = 32
)

var background = context.Background()

type shareGroup struct{ producer *kgo.Client }

func connect(options ...kgo.Opt) *kgo.Client {
	return must(kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*servers, ",")...),
		kgo.MetadataMinAge(100*time.Millisecond))...))
}

func openShareGroup() queue {
	producer := connect(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(batchBytes))
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	group := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: groupResource, ResourceName: *topic}
	set := func(name, value string) {
		group.Configs = append(group.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: &value})
	}
	set("share.auto.offset.reset", "earliest")
	if *keys > 0 {
		set("share.ordering", "key")
	}
	if *backoffMs > 0 {
		set("share.retry.backoff.ms", strconv.Itoa(*backoffMs))
	}
	request.Resources = append(request.Resources, group)
	check(kerr.ErrorForCode(must(request.RequestWith(background, producer)).Resources[0].ErrorCode))
	return shareGroup{producer}
}

func (group shareGroup) send(job []byte) {
	record := &kgo.Record{Topic: *topic, Value: job}
	if *keys > 0 {
		record.Key = []byte(strconv.Itoa(rand.Intn(*keys)))
	}
	group.producer.Produce(background, record, func(_ *kgo.Record, err error) { check(err) })
}

func consume(attempt func([]byte) bool, finished func(int)) {
	client := connect(kgo.ConsumerGroup(*topic), kgo.ConsumeTopics(*topic))
	for {
		client.PollRecords(background, *take).EachRecord(func(record *kgo.Record) {
			attempt(record.Value)
			finished(1)
		})
	}
}

func (shareGroup) work(attempt func([]byte) bool, finished func(int)) {
	if *asLog {
		consume(attempt, finished)
	}
	client := connect(kgo.ShareGroup(*topic), kgo.ConsumeTopics(*topic), kgo.ShareMaxRecords(int32(*take)),
		kgo.ShareMaxRecordsStrict(), kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				check(result.Err)
			}
		}))
	for {
		count := 0
		client.PollFetches(background).EachRecord(func(record *kgo.Record) {
			if attempt(record.Value) {
				record.Ack(kgo.AckAccept)
				count++
			} else {
				record.Ack(kgo.AckRelease)
			}
		})
		check(client.FlushAcks(background))
		finished(count)
	}
}
