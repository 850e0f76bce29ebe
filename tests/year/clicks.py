"""A producer and a consumer of librdkafka that are never restarted. Retention deletes behind the consumer."""
import time

from application import Application
from cluster import PATIENCE_SECONDS, wait_for
from confluent_kafka import Consumer, Producer

USER, TOPIC = "clicks", "logs.clicks"
PARTITIONS, RECORDS_PER_STEP, RECORD_BYTES = 6, 4, 1000
IDEMPOTENT = {"enable.idempotence": True, "request.timeout.ms": 5000}


class Clicks(Application):
    pause_seconds = 0.2

    def __init__(self, fleet):
        super().__init__(fleet)
        fleet.create_topic(TOPIC, PARTITIONS, "retention.ms=-1,retention.bytes=6MiB,segment.bytes=2MiB")
        fleet.create_user(USER, f"producer,consumer --topic {TOPIC} --group {USER}")
        self.producer = Producer(self.librdkafka(USER) | IDEMPOTENT | {"on_delivery": self.delivered})
        self.consumer = Consumer(self.librdkafka(USER) | {"group.id": USER, "auto.offset.reset": "earliest"})
        self.consumer.subscribe([TOPIC])
        self.sent = 0  # to each partition; a record's key is its offset
        self.received = [0] * PARTITIONS

    @staticmethod
    def delivered(error, record):
        assert error is None, f"{error} in partition {record.partition()} at {time.strftime('%T')}"

    def receive(self):
        for record in self.consumer.consume(10_000, 0):
            assert not record.error(), record.error()
            assert int(record.key()) == record.offset() <= self.received[record.partition()]
            self.received[record.partition()] += record.offset() == self.received[record.partition()]
        self.results = min(self.received)
        return self.results

    def step(self):
        for _ in range(RECORDS_PER_STEP):
            for partition in range(PARTITIONS):
                self.producer.produce(TOPIC, bytes(RECORD_BYTES), str(self.sent), partition)
            self.sent += 1
        self.producer.poll(0)
        self.receive()

    def stop(self):
        super().stop()
        assert self.producer.flush(PATIENCE_SECONDS) == 0
        wait_for(lambda: self.receive() == self.sent, "the last clicks")
        self.consumer.close()
        del self.producer
