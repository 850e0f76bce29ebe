// The benchmark's load of jobs, the same for share groups, RabbitMQ's quorum queues and NATS' work queues.
// A producer keeps a backlog, and workers finish jobs. The output is that of ../load.c.
//
//	bench_queue kafka|rabbitmq|nats -servers=LIST -topic=NAME ...
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sync/atomic"
	"time"
)

const (
	backlog     = 10000
	attemptsMax = 5 // Kafka's default
	replicas    = 3
	warmMax     = 30 * time.Second
	poison      = 1 // the first byte of a job that always fails
)

var (
	servers     = flag.String("servers", "", "addresses of the brokers")
	topic       = flag.String("topic", "", "name of the queue")
	size        = flag.Int("size", 100, "bytes of a job")
	workers     = flag.Int("workers", 1, "clients that finish jobs, each with connections of its own")
	take        = flag.Int("take", 1, "jobs that a worker holds and acknowledges together")
	workMs      = flag.Int("work-ms", 0, "time that an attempt takes")
	poisonEvery = flag.Int("poison-every", 0, "one of so many jobs always fails; 0: none")
	failPercent = flag.Int("fail-percent", 0, "share of the attempts that fail")
	backoffMs   = flag.Int("backoff-ms", 0, "share.retry.backoff.ms; Flotilla alone has it")
	keys        = flag.Int("keys", 0, "keys whose order is kept; 0: none")
	asLog       = flag.Bool("consumer-group", false, "read with a consumer group in place of a share group")
	seconds     = flag.Int("seconds", 0, "length of the measurement")
)

// A queue sends jobs without waiting for each, and runs workers for ever. A worker calls attempt for each job. It calls
// finished with the number of successes when it has acknowledged them.
type queue interface {
	send(job []byte)
	work(attempt func(job []byte) (succeeds bool), finished func(count int))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func keepBacklog(jobs queue, done *atomic.Int64) {
	good, bad := make([]byte, *size), make([]byte, *size)
	bad[0] = poison
	for sent := int64(1); ; sent++ {
		for sent-done.Load()*100/int64(100-*failPercent) > backlog {
			time.Sleep(10 * time.Millisecond)
		}
		jobs.send(good)
		if *poisonEvery > 0 && sent%int64(*poisonEvery-1) == 0 {
			jobs.send(bad)
		}
	}
}

func attempt(job []byte) bool {
	time.Sleep(time.Duration(*workMs) * time.Millisecond)
	return job[0] != poison && rand.Intn(100) >= *failPercent
}

func main() {
	kinds := map[string]func() queue{"kafka": openShareGroup, "rabbitmq": openQuorumQueue, "nats": openWorkQueue}
	if len(os.Args) < 2 || kinds[os.Args[1]] == nil {
		log.Fatal("the first argument is kafka, rabbitmq or nats")
	}
	check(flag.CommandLine.Parse(os.Args[2:]))
	jobs := kinds[os.Args[1]]()
	var done, working atomic.Int64
	go keepBacklog(jobs, &done)
	for range *workers {
		hasWorked := false
		go jobs.work(attempt, func(count int) {
			done.Add(int64(count))
			if !hasWorked && count > 0 {
				hasWorked = true
				working.Add(1)
			}
		})
	}
	// A system that starves some workers is measured all the same.
	for begin := time.Now(); working.Load() < int64(*workers) && !(*asLog && working.Load() > 0) && time.Since(begin) < warmMax; {
		time.Sleep(100 * time.Millisecond)
	}
	fmt.Println("ready")
	before, begin := done.Load(), time.Now()
	time.Sleep(time.Duration(*seconds) * time.Second)
	count := done.Load() - before
	if count == 0 {
		log.Fatal("no job was finished")
	}
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{"count": count, "seconds": time.Since(begin).Seconds()}))
}
