// A feeder or a worker of the queue.  It writes its history (queue_checker.py) to standard output, and runs until it is killed.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	delayMsMax    = 5000
	takenMax      = 20 // jobs of one poll
	releasedShare = 0.1
	retryPause    = 200 * time.Millisecond
)

var (
	bootstrap = flag.String("bootstrap", "", "addresses of the brokers")
	name      = flag.String("name", "", "name of this process in the history")
	_         = flag.String("id", "", "has no effect")
	topic     = flag.String("topic", "", "topic to write or to read")
	group     = flag.String("group", "", "share group of a worker; empty: feed the topic")
	delays    = flag.Bool("delays", false, "give each job the header deliver-at")
	rate      = flag.Float64("rate", 60, "jobs a second of a feeder")

	background = context.Background()
	history    sync.Mutex
)

type event map[string]any

func note(do string, fields event) {
	history.Lock()
	defer history.Unlock()
	fields["do"], fields["time_ms"] = do, time.Now().UnixMilli()
	if err := json.NewEncoder(os.Stdout).Encode(fields); err != nil {
		panic(err)
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*bootstrap, ",")...),
		kgo.RequestTimeoutOverhead(3*time.Second), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }))...)
	if err != nil {
		panic(err)
	}
	return client
}

func kindOf(number int) string {
	switch number % 50 {
	case 0:
		return "poison"
	case 1:
		return "invalid"
	}
	return "good"
}

// A job is "NAME KIND DUE_MS".
func feed() {
	client := connect(kgo.DefaultProduceTopic(*topic))
	for number := 0; ; number++ {
		record, dueMs := &kgo.Record{}, int64(0)
		if *delays {
			dueMs = time.Now().UnixMilli() + rand.Int63n(delayMsMax)
			record.Headers = []kgo.RecordHeader{{Key: "deliver-at", Value: []byte(strconv.FormatInt(dueMs, 10))}}
		}
		record.Value = fmt.Appendf(nil, "%s/%d %s %d", *name, number, kindOf(number), dueMs)
		record.Key = record.Value
		client.Produce(background, record, func(record *kgo.Record, err error) {
			if err != nil {
				note("error", event{"text": err.Error()})
			} else {
				note("stored", event{"job": string(record.Value)})
			}
		})
		time.Sleep(time.Duration(float64(time.Second) / *rate))
	}
}

func verdictOn(job string) kgo.AckStatus {
	switch kind := strings.Fields(job)[1]; {
	case kind == "invalid":
		return kgo.AckReject
	case kind == "poison" || rand.Float64() < releasedShare:
		return kgo.AckRelease
	}
	return kgo.AckAccept
}

func work() {
	var answered sync.Map // partition -> whether all its acknowledgements since the last poll have succeeded
	client := connect(kgo.ShareGroup(*group), kgo.ConsumeTopics(*topic), kgo.FetchMaxWait(500*time.Millisecond),
		kgo.ShareMaxRecords(takenMax), kgo.ShareMaxRecordsStrict(),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			for _, result := range results {
				if result.Err == nil {
					answered.LoadOrStore(result.Partition, true)
				} else {
					answered.Store(result.Partition, false)
					note("error", event{"text": result.Err.Error()})
				}
			}
		}))
	for {
		fetches := client.PollFetches(background)
		fetches.EachError(func(_ string, _ int32, err error) { note("error", event{"text": err.Error()}) })
		answered.Clear()
		var accepted []*kgo.Record
		for _, record := range fetches.Records() {
			verdict := verdictOn(string(record.Value))
			note("taken", event{"job": string(record.Value), "attempt": record.DeliveryCount(), "accepts": verdict == kgo.AckAccept})
			record.Ack(verdict)
			if verdict == kgo.AckAccept {
				accepted = append(accepted, record)
			}
		}
		if err := client.FlushAcks(background); err != nil {
			panic(err)
		}
		for _, record := range accepted {
			if isGood, _ := answered.Load(record.Partition); isGood == true {
				note("accepted", event{"job": string(record.Value), "attempt": record.DeliveryCount()})
			}
		}
	}
}

func main() {
	flag.Parse()
	if *group == "" {
		feed()
	} else {
		work()
	}
}
