"""The commands of tests/interop/driver.py with confluent-kafka."""
import pathlib
import sys

from confluent_kafka import AcknowledgeType, Consumer, KafkaException, Producer, ShareConsumer, TopicPartition

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "report"))
from serve import serve, settings_of  # noqa: E402


def check(error):
    if error:
        raise KafkaException(error)


class Actor:
    def __init__(self, bootstrap):
        self.base = {"bootstrap.servers": bootstrap}
        self.writer = self.reader = None

    def producer(self, name, timeout):
        self.writer = Producer({**self.base, "transactional.id": name, "transaction.timeout.ms": timeout})
        self.writer.init_transactions(60)

    def begin(self):
        self.writer.begin_transaction()

    def send(self, topic, partition, value):
        errors = []
        self.writer.produce(topic, value, partition=int(partition), on_delivery=lambda error, _: errors.append(error))
        self.writer.flush()
        check(errors[0])

    def offsets(self, topic, offset):
        self.writer.send_offsets_to_transaction([TopicPartition(topic, 0, int(offset))],
                                                self.reader.consumer_group_metadata())

    def commit(self):
        self.writer.commit_transaction()

    def abort(self):
        self.writer.abort_transaction()

    def consumer(self, topic, *settings):
        self.reader = Consumer(self.base | settings_of(settings))
        self.reader.subscribe([topic])

    def poll(self):
        message = self.reader.poll(0.05)
        if message is None:
            return []
        check(message.error())
        return [message.value().decode()]

    def assignment(self):
        return [f"{held.topic}:{held.partition}" for held in self.reader.assignment()]

    def save(self, topic, partition, offset):
        self.reader.commit(offsets=[TopicPartition(topic, int(partition), int(offset))], asynchronous=False)

    def share(self, topic, group, count):
        self.reader = ShareConsumer({**self.base, "group.id": group, "share.acknowledgement.mode": "explicit", "max.poll.records": count})
        self.reader.subscribe([topic])

    def take(self):
        self.jobs = list(self.reader.poll(0.05))
        for job in self.jobs:
            check(job.error())
        return [f"{job.value().decode()}#{job.delivery_count()}" for job in self.jobs]

    def settle(self, outcome):
        for job in self.jobs:
            self.reader.acknowledge(job, AcknowledgeType[outcome.upper()])
        for error in self.reader.commit_sync().values():
            check(error)

    def close(self):
        if self.reader is not None:
            self.reader.close()
        self.writer = self.reader = None


if __name__ == "__main__":
    serve(Actor)
