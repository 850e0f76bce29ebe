// The benchmark's load generator for NATS JetStream. A topic is one file stream; the output is that of ../load.c.
//
//	bench_nats create|delete|describe|produce|probe -servers=LIST -topic=NAME ...
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/nats-io/nats.go"
)

const inFlightMax = 4000 // the default of nats.go

var (
	servers  = flag.String("servers", "", "addresses of the servers")
	topic    = flag.String("topic", "", "name of the stream and of its subject")
	replicas = flag.Int("replicas", 3, "copies of a new stream")
	size     = flag.Int("size", 100, "bytes of a message")
	seconds  = flag.Int("seconds", 0, "length of the load")
	rate     = flag.Int("rate", 0, "messages a second; 0: as many as the server takes")
)

type result map[string]any

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// pace calls send with the due time of each message.
func pace(send func(due time.Time)) {
	begin := time.Now()
	for sent := 0; ; sent++ {
		due := time.Now()
		if *rate > 0 {
			due = begin.Add(time.Duration(sent) * time.Second / time.Duration(*rate))
		}
		if due.Sub(begin) >= time.Duration(*seconds)*time.Second {
			return
		}
		// time.Sleep wakes up to a millisecond late, which would count as the server's latency.
		for wait := time.Until(due); wait > 0; wait = time.Until(due) {
			span := syscall.NsecToTimespec(int64(wait))
			_ = syscall.Nanosleep(&span, nil)
		}
		send(due)
	}
}

// measure runs a load, which returns the latency of each message.
func measure(stream nats.JetStreamContext, load func(nats.JetStreamContext, []byte) []time.Duration) result {
	payload := make([]byte, *size)
	must(stream.Publish(*topic, payload))
	fmt.Println("ready")
	begin := time.Now()
	latencies := load(stream, payload)
	answer := result{"count": len(latencies), "seconds": time.Since(begin).Seconds()}
	slices.Sort(latencies)
	if count := len(latencies); count > 0 {
		for name, index := range map[string]int{"p50": count / 2, "p99": count * 99 / 100, "max": count - 1} {
			answer[name] = latencies[index].Seconds() * 1000
		}
	}
	return answer
}

// produce keeps many messages in flight. Acknowledgements come in order, so one reader sees each at once.
func produce(stream nats.JetStreamContext, payload []byte) (latencies []time.Duration) {
	type flight struct {
		future nats.PubAckFuture
		due    time.Time
	}
	flights := make(chan flight, inFlightMax)
	go func() {
		pace(func(due time.Time) {
			flights <- flight{must(stream.PublishAsync(*topic, payload, nats.StallWait(time.Minute))), due}
		})
		close(flights)
	}()
	for sent := range flights {
		select {
		case <-sent.future.Ok():
			latencies = append(latencies, time.Since(sent.due))
		case err := <-sent.future.Err():
			check(err)
		}
	}
	return latencies
}

// probe repeats each message until it is acknowledged, as Kafka's clients do during a fail-over.
func probe(stream nats.JetStreamContext, payload []byte) (latencies []time.Duration) {
	pace(func(due time.Time) {
		for {
			if _, err := stream.Publish(*topic, payload, nats.AckWait(100*time.Millisecond), nats.RetryAttempts(0)); err == nil {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		latencies = append(latencies, time.Since(due))
	})
	return latencies
}

func describe(stream nats.JetStreamContext) result {
	cluster := must(stream.StreamInfo(*topic)).Cluster
	inSync := 1
	for _, replica := range cluster.Replicas {
		if replica.Current && replica.Lag == 0 {
			inSync++
		}
	}
	return result{"leader": cluster.Leader, "in_sync": inSync}
}

func main() {
	if len(os.Args) < 2 {
		log.Fatal("usage: bench_nats create|delete|describe|produce|probe FLAGS")
	}
	check(flag.CommandLine.Parse(os.Args[2:]))
	stream := must(must(nats.Connect(*servers)).JetStream(nats.PublishAsyncMaxPending(inFlightMax)))
	answer := result{}
	switch os.Args[1] {
	case "create":
		must(stream.AddStream(&nats.StreamConfig{Name: *topic, Storage: nats.FileStorage, Replicas: *replicas}))
	case "delete":
		check(stream.DeleteStream(*topic))
	case "describe":
		answer = describe(stream)
	case "produce":
		answer = measure(stream, produce)
	case "probe":
		answer = measure(stream, probe)
	default:
		log.Fatal("unknown command ", os.Args[1])
	}
	check(json.NewEncoder(os.Stdout).Encode(answer))
}
