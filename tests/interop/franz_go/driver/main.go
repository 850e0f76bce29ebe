// SPDX-License-Identifier: Apache-2.0

// The commands of tests/interop/driver.py with franz-go.
package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"flotilla/interop/report"

	"github.com/twmb/franz-go/pkg/kgo"
)

var ctx = context.Background()

// In franz-go one client produces and consumes, so an actor with both roles replaces its client with a session.
type actor struct {
	jobs    []*kgo.Record
	settled error // the failures of acknowledgements
	options []kgo.Opt
	client  *kgo.Client
	session *kgo.GroupTransactSession
	held    sync.Map // "topic:partition" -> whether the member holds it
}

func (a *actor) hold(isHeld bool) func(context.Context, *kgo.Client, map[string][]int32) {
	return func(_ context.Context, _ *kgo.Client, topics map[string][]int32) {
		for topic, partitions := range topics {
			for _, partition := range partitions {
				a.held.Store(fmt.Sprintf("%s:%d", topic, partition), isHeld)
			}
		}
	}
}

func (a *actor) subscribe(topic string, given map[string]string) {
	options := append(a.options, kgo.ConsumerGroup(given["group.id"]), kgo.ConsumeTopics(topic),
		kgo.DisableAutoCommit(), kgo.FetchMaxWait(200*time.Millisecond), kgo.OnPartitionsAssigned(a.hold(true)),
		kgo.OnPartitionsRevoked(a.hold(false)), kgo.OnPartitionsLost(a.hold(false)))
	addIf := func(isWanted bool, more ...kgo.Opt) {
		if isWanted {
			options = append(options, more...)
		}
	}
	addIf(strings.HasPrefix(topic, "^"), kgo.ConsumeRegex())
	addIf(given["isolation.level"] == "read_committed", kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	addIf(given["group.protocol"] == "consumer", kgo.ServerSideBalancer())
	addIf(given["group.instance.id"] != "", kgo.InstanceID(given["group.instance.id"]))
	addIf(given["group.remote.assignor"] == "range", kgo.Balancers(kgo.RangeBalancer()))
	if a.client == nil {
		a.client = report.Must(kgo.NewClient(options...))
		return
	}
	a.client.Close()
	a.session = report.Must(kgo.NewGroupTransactSession(options...))
	a.client = a.session.Client()
}

func (a *actor) end(try kgo.TransactionEndTry) error {
	if a.session == nil {
		return a.client.EndTransaction(ctx, try)
	}
	isCommitted, err := a.session.End(ctx, try)
	if err != nil {
		return err
	}
	return report.Equal("committed", isCommitted, try)
}

func (a *actor) poll() (values []string, err error) {
	brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	fetches := a.client.PollFetches(brief)
	fetches.EachRecord(func(record *kgo.Record) { values = append(values, string(record.Value)) })
	if errors.Is(fetches.Err(), context.DeadlineExceeded) {
		return values, nil
	}
	return values, fetches.Err()
}

func (a *actor) take() (values []string, err error) {
	brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	fetches := a.client.PollFetches(brief)
	a.jobs = fetches.Records()
	for _, job := range a.jobs {
		values = append(values, fmt.Sprintf("%s#%d", job.Value, job.DeliveryCount()))
	}
	if errors.Is(fetches.Err(), context.DeadlineExceeded) {
		return values, nil
	}
	return values, fetches.Err()
}

func (a *actor) settle(outcome string) error {
	statuses := map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}
	a.client.MarkAcks(statuses[outcome], a.jobs...)
	return errors.Join(a.client.FlushAcks(ctx), a.settled)
}

func (a *actor) Do(command string, words []string) (answer []string, err error) {
	switch command {
	case "producer":
		a.options = append(a.options, kgo.TransactionalID(words[0]), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.TransactionTimeout(report.Number[time.Duration](words[1])*time.Millisecond))
		a.client, err = kgo.NewClient(a.options...)
	case "begin":
		err = a.client.BeginTransaction()
	case "send":
		record := kgo.Record{Topic: words[0], Partition: report.Number[int32](words[1]), Value: []byte(words[2])}
		err = a.client.ProduceSync(ctx, &record).FirstErr()
	case "offsets": // the session sends them when it commits
	case "commit", "abort":
		err = a.end(command == "commit")
	case "consumer":
		a.subscribe(words[0], report.Settings(words[1:]))
	case "poll":
		return a.poll()
	case "assignment":
		for name, isHeld := range a.held.Range {
			if isHeld.(bool) {
				answer = append(answer, name.(string))
			}
		}
	case "save":
		err = a.client.CommitRecords(ctx, &kgo.Record{Topic: words[0], Partition: report.Number[int32](words[1]),
			Offset: report.Number[int64](words[2]) - 1, LeaderEpoch: -1})
	case "share":
		a.client, err = kgo.NewClient(append(a.options, kgo.ShareGroup(words[1]), kgo.ConsumeTopics(words[0]),
			kgo.ShareMaxRecords(report.Number[int32](words[2])),
			kgo.FetchMaxWait(200*time.Millisecond), kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
				a.settled = errors.Join(a.settled, results.Error())
			}))...)
	case "take":
		return a.take()
	case "settle":
		err = a.settle(words[0])
	case "close":
		a.client.Close()
	default:
		panic(command)
	}
	return answer, err
}

func main() {
	report.Serve(func(brokers []string) report.Actor {
		return &actor{options: []kgo.Opt{kgo.SeedBrokers(brokers...), kgo.MetadataMinAge(250 * time.Millisecond)}}
	})
}
