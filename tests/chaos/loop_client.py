"""One client process of the exactly-once loop. Writes its history (loop_checker.py) to standard output, and runs until
it is killed or meets a fatal error. franz_go/main.go takes the same flags."""
import argparse
import itertools
import json
import pathlib
import random
import sys
import time

import confluent_kafka
from confluent_kafka import KafkaException, TopicPartition

sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "integration"))

import transactional  # noqa: E402
from clients import EVERY_CLIENT  # noqa: E402

ABORTED_SHARE = 0.2
FED_MAX, COPIED_MAX = 5, 200  # items of one transaction
CALL_SECONDS = 10


def note(do, **fields):
    print(json.dumps({"do": do, **fields}), flush=True)


def note_read(messages, is_gapless=False):
    note("read", gapless=is_gapless,
         records=[[each.topic(), each.partition(), each.offset(), each.value().decode()] for each in messages])


def insist(call, *arguments):
    """Repeats a call for as long as librdkafka allows that."""
    while True:
        try:
            return call(*arguments, CALL_SECONDS)
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise


class Writer:
    """Writes items in transactions, keeps each open for a moment, and aborts some on purpose."""

    def __init__(self, options):
        self.options = options
        self.names = (f"{options.name}/{number}" for number in itertools.count())

    def transact(self, items, offsets=None):
        """Returns whether the transaction is committed."""
        name = next(self.names)
        note("write", transaction=name, topic=self.options.target, items=items)
        try:
            self.write([(random.randrange(self.options.partitions), f"{item} {name}") for item in items], offsets)
            time.sleep(random.uniform(0, 2 * self.options.hold_ms / 1000))
            if random.random() >= ABORTED_SHARE:
                note("commit", transaction=name)
                self.end(True)
                note("committed", transaction=name)
                return True
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            note("error", text=failure.args[0].name())
        self.end(False)
        note("aborted", transaction=name)
        return False


class LibraryWriter(Writer):
    """Uses librdkafka, which speaks transactions v1."""

    def __init__(self, options):
        super().__init__(options)
        self.producer = confluent_kafka.Producer({
            **EVERY_CLIENT, "bootstrap.servers": options.bootstrap, "transactional.id": options.id, "linger.ms": 0,
            "transaction.timeout.ms": options.timeout_ms, "enable.sparse.connections": False})
        insist(self.producer.init_transactions)

    def write(self, records, offsets):
        self.producer.begin_transaction()
        for partition, value in records:
            self.producer.produce(self.options.target, value, value, partition)
        if offsets:
            insist(self.producer.send_offsets_to_transaction, *offsets)
        self.producer.flush(CALL_SECONDS)  # or an abort could drop the records before they are sent

    def end(self, commits):
        insist(self.producer.commit_transaction if commits else self.producer.abort_transaction)


class RawWriter(Writer):
    """Uses no library. Changes to transactions v2 as soon as the cluster offers it, as Java's client does."""

    def __init__(self, options):
        super().__init__(options)
        ports = [int(address.split(":")[1]) for address in options.bootstrap.split(",")]
        self.brokers = transactional.Brokers(ports, timeout=3)
        self.producer = transactional.Producer(self.brokers, options.id, 1, options.timeout_ms).init()

    def follow_features(self):
        answer = self.brokers.ask(self.producer.coordinator, "api_versions", 3, client_software_name="loop",
                                  client_software_version="1")
        if ("transaction.version", 2) in [(each["name"], each["max_version_level"])
                                          for each in answer["finalized_features"]]:
            self.producer.protocol, self.producer.versions = 2, transactional.VERSIONS[2]
            self.producer.init()
            note("speaks", protocol="transactions 2")

    def write(self, records, _offsets):
        if self.producer.protocol == 1:
            self.follow_features()
        for partition, value in records:
            self.producer.send(self.options.target, [value], partition, key=value.encode())

    def end(self, commits):
        transactional.succeed(self.producer.try_end(commits))


def feed(writer):
    items = (f"{writer.options.name}:{number}" for number in itertools.count())
    while True:
        writer.transact(list(itertools.islice(items, random.randint(1, FED_MAX))))


def consumer_of(options, **settings):
    return confluent_kafka.Consumer({
        **EVERY_CLIENT, "bootstrap.servers": options.bootstrap, "group.id": options.source, "enable.auto.commit": False,
        "isolation.level": "read_committed", "auto.offset.reset": "earliest", "session.timeout.ms": 3000,
        "heartbeat.interval.ms": 300, "max.poll.interval.ms": 20000, "fetch.error.backoff.ms": 50, **settings})


def poll_into(messages, consumer):
    """Waits for a message, and adds all that have arrived. Polls singly, so that a rebalance can empty the list."""
    while len(messages) < COPIED_MAX:
        message = consumer.poll(0 if messages else 1)
        if message is None and messages:
            return
        if message is not None and message.error():
            note("error", text=message.error().str())
        elif message is not None:
            messages.append(message)


def copy(options):
    writer, consumer = LibraryWriter(options), consumer_of(options)
    messages, generation = [], None

    def change_generation(*_):
        nonlocal generation
        # Taken now: after a lost session librdkafka names no member, and no coordinator can fence such a commit.
        generation = consumer.consumer_group_metadata()
        messages.clear()

    consumer.subscribe([options.source], on_assign=change_generation, on_revoke=change_generation)
    while True:
        poll_into(messages, consumer)
        note_read(messages)
        ends = {message.partition(): message.offset() + 1 for message in messages}
        offsets = [TopicPartition(options.source, *end) for end in ends.items()]
        if not writer.transact([message.value().decode().split()[0] for message in messages], (offsets, generation)):
            # The coordinator says where to go on, so an aborted offset that counts would lose items.
            for place in consumer.committed([TopicPartition(options.source, each) for each in ends], CALL_SECONDS):
                if place.error:
                    raise KafkaException(place.error)
                consumer.seek(TopicPartition(place.topic, place.partition, max(place.offset, 0)))
        messages.clear()


def watch(options):
    """Reads all topics from their start, in small fetches, and from a follower where brokers have racks."""
    consumer = consumer_of(options, **{"client.rack": f"rack{random.randint(1, 3)}", "fetch.message.max.bytes": 8000})
    consumer.assign([TopicPartition(topic, partition, 0) for topic in options.source.split(",")
                     for partition in range(options.partitions)])
    while True:
        messages = []
        poll_into(messages, consumer)
        note_read(messages, is_gapless=True)


ROLES = {"feed": lambda options: feed(LibraryWriter(options)), "feed-raw": lambda options: feed(RawWriter(options)),
         "copy": copy, "watch": watch}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("role", choices=ROLES)
    for flag in ("bootstrap", "name", "id", "source", "target"):
        parser.add_argument(f"--{flag}")
    for flag in ("partitions", "timeout-ms", "hold-ms"):
        parser.add_argument(f"--{flag}", type=int)
    options = parser.parse_args()
    try:
        ROLES[options.role](options)
    except (KafkaException, AssertionError) as failure:
        note("error", text=f"fatal: {failure}")


if __name__ == "__main__":
    main()
