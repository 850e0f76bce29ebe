// A copier of the exactly-once loop with transactions v2 and the new protocol of groups.
// Flags and history are those of loop_client.py.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	abortedShare = 0.2
	copiedMax    = 200
	retryPause   = 200 * time.Millisecond
)

var (
	bootstrap  = flag.String("bootstrap", "", "addresses of the brokers")
	name       = flag.String("name", "", "name of this process in the history")
	id         = flag.String("id", "", "transactional id")
	source     = flag.String("source", "", "topic to read, and name of the group")
	target     = flag.String("target", "", "topic to write")
	partitions = flag.Int("partitions", 1, "partitions of the target")
	timeoutMs  = flag.Int("timeout-ms", 10000, "timeout of a transaction")
	holdMs     = flag.Int("hold-ms", 0, "mean time for which a transaction stays open")
)

type event map[string]any

func note(do string, fields event) {
	fields["do"] = do
	if err := json.NewEncoder(os.Stdout).Encode(fields); err != nil {
		panic(err)
	}
}

func must(err error) {
	if err != nil {
		note("error", event{"text": "fatal: " + err.Error()})
		os.Exit(1)
	}
}

// witness notes the requests that tell the protocols apart, because the client falls back to the older ones silently.
type witness struct{ seen sync.Map }

var protocols = map[kmsg.Key]string{
	kmsg.AddPartitionsToTxn: "transactions 1", kmsg.JoinGroup: "classic groups", kmsg.ConsumerGroupHeartbeat: "new groups"}

func (w *witness) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if protocol, tells := protocols[kmsg.Key(key)]; tells {
		if _, isKnown := w.seen.LoadOrStore(key, true); !isKnown {
			note("speaks", event{"protocol": protocol})
		}
	}
}

func transact(session *kgo.GroupTransactSession, transaction string, inputs []*kgo.Record) {
	var read [][]any
	var items []string
	var outputs []*kgo.Record
	for _, input := range inputs {
		item, _, _ := strings.Cut(string(input.Value), " ")
		value := []byte(item + " " + transaction)
		read = append(read, []any{input.Topic, input.Partition, input.Offset, string(input.Value)})
		items = append(items, item)
		outputs = append(outputs, &kgo.Record{Key: value, Value: value, Partition: int32(rand.Intn(*partitions))})
	}
	note("read", event{"records": read, "gapless": false})
	note("write", event{"transaction": transaction, "topic": *target, "items": items})
	must(session.Begin())
	err := session.ProduceSync(context.Background(), outputs...).FirstErr()
	if err != nil {
		note("error", event{"text": err.Error()})
	}
	time.Sleep(time.Duration(rand.Intn(2**holdMs+1)) * time.Millisecond)
	commits := err == nil && rand.Float64() >= abortedShare
	if commits {
		note("commit", event{"transaction": transaction})
	}
	isCommitted, err := session.End(context.Background(), kgo.TransactionEndTry(commits))
	must(err)
	if isCommitted {
		note("committed", event{"transaction": transaction})
	} else {
		note("aborted", event{"transaction": transaction})
	}
}

func main() {
	flag.Parse()
	session, err := kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(*bootstrap, ",")...), kgo.WithHooks(&witness{}),
		kgo.RequestTimeoutOverhead(3*time.Second), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
		kgo.TransactionalID(*id), kgo.TransactionTimeout(time.Duration(*timeoutMs)*time.Millisecond),
		kgo.DefaultProduceTopic(*target), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ConsumerGroup(*source), kgo.ConsumeTopics(*source), kgo.ServerSideBalancer(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))
	must(err)
	// Fences the last process with this id, whose open transaction would hold the group's offsets until its timeout.
	for {
		if _, _, err = session.Client().ProducerID(context.Background()); !errors.As(err, new(*net.OpError)) {
			break
		}
		time.Sleep(retryPause)
	}
	must(err)
	for number := 0; ; number++ {
		fetches := session.PollRecords(context.Background(), copiedMax)
		fetches.EachError(func(_ string, _ int32, err error) { note("error", event{"text": err.Error()}) })
		if fetches.NumRecords() > 0 {
			transact(session, fmt.Sprintf("%s/%d", *name, number), fetches.Records())
		}
	}
}
