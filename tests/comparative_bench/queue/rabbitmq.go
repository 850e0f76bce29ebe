// A quorum queue of RabbitMQ. AMQP does not confirm acknowledgements, but the next jobs come only after them.
package main

import (
	"log"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"
)

type quorumQueue struct{ producer *amqp.Channel }

// All clients use the first node, which leads the queue because it has declared the queue.
func openChannel() *amqp.Channel {
	return must(must(amqp.Dial("amqp://" + strings.Split(*servers, ",")[0])).Channel())
}

func openQuorumQueue() queue {
	producer := openChannel()
	must(producer.QueueDeclare(*topic, true, false, false, false, amqp.Table{"x-queue-type": "quorum",
		"x-quorum-initial-group-size": replicas, "x-delivery-limit": attemptsMax - 1}))
	check(producer.Confirm(false))
	confirmations := producer.NotifyPublish(make(chan amqp.Confirmation, backlog))
	go func() {
		for confirmation := range confirmations {
			if !confirmation.Ack {
				log.Fatal("RabbitMQ has refused a job")
			}
		}
	}()
	return quorumQueue{producer}
}

func (jobs quorumQueue) send(job []byte) {
	check(jobs.producer.Publish("", *topic, false, false, amqp.Publishing{DeliveryMode: amqp.Persistent, Body: job}))
}

func (quorumQueue) work(attempt func([]byte) bool, finished func(int)) {
	channel := openChannel()
	check(channel.Qos(*take, 0, false))
	count := 0
	for delivery := range must(channel.Consume(*topic, "", false, false, false, false, nil)) {
		if !attempt(delivery.Body) {
			check(delivery.Reject(true))
		} else if count++; count == *take {
			check(delivery.Ack(count > 1))
			finished(count)
			count = 0
		}
	}
	log.Fatal("RabbitMQ has closed a channel")
}
