// The benchmark's load of transactions. It uses franz-go, because librdkafka lacks transactions v2 (KIP-890).
// The output is that of ../load.c.
//
//	bench_franz_go transact|register|rebalance -servers=LIST ...
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const recordsOfTransaction = 100

// By default the client waits up to five seconds before it repeats a refused batch, which is longer than a load.
const retryPause = 10 * time.Millisecond

var (
	servers    = flag.String("servers", "", "addresses of the brokers")
	topic      = flag.String("topic", "", "name of the topic")
	partitions = flag.Int("partitions", 1, "partitions that each transaction writes")
	size       = flag.Int("size", 100, "bytes of a record")
	producers  = flag.Int("producers", 1, "clients that work at once")
	seconds    = flag.Int("seconds", 0, "length of the load")
	count      = flag.Int("count", 0, "transactional ids to register")
	background = context.Background()
)

type result map[string]any

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// transactionsV2Only ends a load that would silently measure transactions v1.
type transactionsV2Only struct{}

func (transactionsV2Only) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if kmsg.Key(key) == kmsg.AddPartitionsToTxn {
		log.Fatal("the cluster does not offer transaction.version 2")
	}
}

func connect(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(*servers, ",")...))...)
	must(err)
	return client
}

func forEachProducer(work func(number int)) {
	var all sync.WaitGroup
	for number := range *producers {
		all.Go(func() { work(number) })
	}
	all.Wait()
}

// commitOne returns the time of the commit, which begins when all records are acknowledged.
func commitOne(client *kgo.Client) time.Duration {
	value := make([]byte, *size)
	must(client.BeginTransaction())
	for i := range recordsOfTransaction {
		client.Produce(background, &kgo.Record{Topic: *topic, Partition: int32(i % *partitions), Value: value},
			func(_ *kgo.Record, err error) { must(err) })
	}
	must(client.Flush(background))
	begin := time.Now()
	must(client.EndTransaction(background, kgo.TryCommit))
	return time.Since(begin)
}

func transact() result {
	clients := make([]*kgo.Client, *producers)
	forEachProducer(func(number int) {
		clients[number] = connect(kgo.TransactionalID(fmt.Sprint("id-", number)), kgo.ManualFlushing(),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
			kgo.MetadataMinAge(retryPause), kgo.RetryBackoffFn(func(int) time.Duration { return retryPause }),
			kgo.WithHooks(transactionsV2Only{}))
		commitOne(clients[number])
	})
	fmt.Println("ready")
	times := make([][]time.Duration, *producers)
	begin := time.Now()
	forEachProducer(func(number int) {
		for time.Since(begin) < time.Duration(*seconds)*time.Second {
			times[number] = append(times[number], commitOne(clients[number]))
		}
	})
	length := time.Since(begin)
	all := slices.Concat(times...)
	slices.Sort(all)
	return result{"count": len(all), "seconds": length.Seconds(), "p50": all[len(all)/2].Seconds() * 1000}
}

func registerOne(client *kgo.Client, id string) error {
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID, request.TransactionTimeoutMillis = &id, 60000
	response, err := request.RequestWith(background, client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

func register() result {
	fmt.Println("ready")
	begin := time.Now()
	forEachProducer(func(number int) {
		client := connect()
		for ; number < *count; number += *producers {
			must(registerOne(client, fmt.Sprint("id-", number)))
		}
	})
	return result{"count": *count, "seconds": time.Since(begin).Seconds()}
}

func main() {
	modes := map[string]func() result{"transact": transact, "register": register, "rebalance": rebalance}
	if len(os.Args) < 2 || modes[os.Args[1]] == nil {
		log.Fatal("the first argument is transact, register or rebalance")
	}
	must(flag.CommandLine.Parse(os.Args[2:]))
	must(json.NewEncoder(os.Stdout).Encode(modes[os.Args[1]]()))
}
