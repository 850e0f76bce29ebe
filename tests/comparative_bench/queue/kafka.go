// A share group on a topic with one partition, which exists.
package main

import (
	"context"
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
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: groupResource, ResourceName: *topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: kmsg.StringPtr("earliest")}},
	}}
	check(kerr.ErrorForCode(must(request.RequestWith(background, producer)).Resources[0].ErrorCode))
	return shareGroup{producer}
}

func (group shareGroup) send(job []byte) {
	group.producer.Produce(background, &kgo.Record{Topic: *topic, Value: job}, func(_ *kgo.Record, err error) { check(err) })
}

func (shareGroup) work(attempt func([]byte) bool, finished func(int)) {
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
