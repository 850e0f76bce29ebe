// A stream of NATS JetStream with the retention of a work queue, and one pull consumer for all workers.
package main

import (
	"errors"
	"time"

	"github.com/nats-io/nats.go"
)

type workQueue struct{ producer nats.JetStreamContext }

func openStream() nats.JetStreamContext {
	return must(must(nats.Connect(*servers)).JetStream(nats.MaxWait(warmMax),
		nats.PublishAsyncErrHandler(func(_ nats.JetStream, _ *nats.Msg, err error) { check(err) })))
}

func openWorkQueue() queue {
	producer := openStream()
	must(producer.AddStream(&nats.StreamConfig{Name: *topic, Storage: nats.FileStorage, Replicas: replicas,
		Retention: nats.WorkQueuePolicy}))
	must(producer.AddConsumer(*topic, &nats.ConsumerConfig{Durable: *topic, AckPolicy: nats.AckExplicitPolicy,
		MaxDeliver: attemptsMax, MaxAckPending: backlog}))
	return workQueue{producer}
}

func (jobs workQueue) send(job []byte) {
	must(jobs.producer.PublishAsync(*topic, job, nats.StallWait(time.Minute)))
}

// A worker waits for the confirmation of its last acknowledgement alone.
func (workQueue) work(attempt func([]byte) bool, finished func(int)) {
	subscription := must(openStream().PullSubscribe("", *topic, nats.Bind(*topic, *topic)))
	for {
		messages, err := subscription.Fetch(*take)
		if !errors.Is(err, nats.ErrTimeout) {
			check(err)
		}
		count := 0
		for i, message := range messages {
			if !attempt(message.Data) {
				check(message.Nak())
			} else if count++; i < len(messages)-1 {
				check(message.Ack())
			} else {
				check(message.AckSync())
			}
		}
		finished(count)
	}
}
