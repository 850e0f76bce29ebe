"""Short-lived applications on librdkafka. Each has a new topic, transactional id, group and connections. It deletes its topic, and
leaves its id, its group and its records in a common topic to expire."""
import contextlib
import time

from application import Application
from clicks import IDEMPOTENT
from cluster import PATIENCE_SECONDS, wait_for
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

USER = "visitor"
GUEST_BOOK, CATALOGUE = "visitors.book", "visitors.catalogue"
CONFIGS = [{}, {"cleanup.policy": "compact", "segment.bytes": 4000},
           {"remote.storage.enable": "true", "segment.bytes": 4000, "local.retention.bytes": 100_000}]
# A JoinGroup waits for a vanished coordinator until max.poll.interval.ms has passed.
CONSUMER = {"enable.auto.commit": False, "auto.offset.reset": "earliest", "max.poll.interval.ms": 60_000}
PARTITIONS, BATCHES, RECORD_BYTES = 4, 3, 3000
REMAINS = {"groups": ("group", "list"), "transactional ids": ("transaction", "list"),
           "records": ("consume", GUEST_BOOK, "--exit", "--format", "%k")}
UNANSWERED = {KafkaError._TRANSPORT, KafkaError._TIMED_OUT, KafkaError._TIMED_OUT_QUEUE, KafkaError._WAIT_COORD,
              KafkaError.REQUEST_TIMED_OUT, KafkaError.NOT_CONTROLLER, KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE,
              KafkaError.COORDINATOR_LOAD_IN_PROGRESS}


class CoordinatorMovedError(Exception):
    """librdkafka does not repeat an OffsetFetch after NOT_COORDINATOR, so the consumer must start again."""


def repeat(request, done_already=None):
    """Repeats a request whose outcome is unknown. Only a repetition may get the error done_already."""
    deadline, is_first = time.monotonic() + PATIENCE_SECONDS, True
    while True:
        try:
            return request()
        except KafkaException as failure:
            if failure.args[0].code() == done_already and not is_first:
                return None
            if failure.args[0].code() not in UNANSWERED or time.monotonic() > deadline:
                raise
        is_first = False
        time.sleep(0.5)


class Visitors(Application):
    def __init__(self, fleet):
        super().__init__(fleet)
        self.audited = 0
        fleet.create_topic(GUEST_BOOK, 3, "remote.storage.enable=true,segment.bytes=30000,local.retention.bytes=1")
        fleet.create_topic(CATALOGUE)
        fleet.create_user(USER, f"all --topic-prefix {USER} --group-prefix {USER} --transactional-id-prefix {USER}")

    def administer(self, method, topic):
        admin = AdminClient(self.librdkafka(USER))
        (future,) = method(admin, [topic], operation_timeout=5).values()
        future.result()

    def produce(self, name):
        producer = Producer(self.librdkafka(USER) | IDEMPOTENT | {"transactional.id": name, "transaction.timeout.ms": 300_000})
        producer.init_transactions(PATIENCE_SECONDS)
        for topic in name, GUEST_BOOK:
            repeat(lambda topic=topic: producer.list_topics(topic, 5))  # librdkafka would wait a second for the leaders
        for number in range(BATCHES):
            producer.begin_transaction()
            producer.produce(GUEST_BOOK, bytes(RECORD_BYTES), name)
            for partition in range(PARTITIONS):
                producer.produce(name, bytes(RECORD_BYTES), str(number), partition)
            producer.commit_transaction(PATIENCE_SECONDS)

    def consume(self, name):
        def has_all():
            for record in consumer.consume(100, 0):
                if record.error() and record.error().code() == KafkaError.NOT_COORDINATOR:
                    raise CoordinatorMovedError
                assert not record.error(), record.error()
                found[record.partition(), record.offset()] = record.partition(), int(record.key())
            return len(found) >= PARTITIONS * BATCHES

        found = {}
        with contextlib.closing(Consumer(self.librdkafka(USER) | CONSUMER | {"group.id": name})) as consumer:
            repeat(lambda: consumer.commit(offsets=[TopicPartition(CATALOGUE, 0, 0)], asynchronous=False))
            consumer.subscribe([name])
            wait_for(lambda: has_all() or consumer.assignment(), f"the assignment of {name}")
            wait_for(has_all, f"the records of {name}")
        assert sorted(found.values()) == [(partition, number) for partition in range(PARTITIONS) for number in range(BATCHES)]

    def step(self):
        name = f"{USER}-{self.results}"
        topic = NewTopic(name, PARTITIONS, config=CONFIGS[self.results % len(CONFIGS)])
        repeat(lambda: self.administer(AdminClient.create_topics, topic), KafkaError.TOPIC_ALREADY_EXISTS)
        self.produce(name)
        try:
            self.consume(name)
        except CoordinatorMovedError:
            self.consume(name)
        repeat(lambda: self.administer(AdminClient.delete_topics, name), KafkaError.UNKNOWN_TOPIC_OR_PART)
        self.results += 1

    def audit(self):
        """Checks what the visitors since the last audit have left."""
        keys = self.fleet.tool(*REMAINS["records"]).stdout.split()
        assert sorted(keys) == sorted([f"{USER}-{number}" for number in range(self.audited, self.results)] * BATCHES)
        assert list(self.remains()) == list(REMAINS)
        self.audited = self.results

    def remains(self):
        """Returns the kinds of things that have not expired, each with the first lines that show them."""
        lines = {kind: self.fleet.tool(*command).stdout.splitlines() for kind, command in REMAINS.items()}
        return {kind: found[:5] for kind in REMAINS if (found := [line for line in lines[kind] if f"{USER}-" in line])}
