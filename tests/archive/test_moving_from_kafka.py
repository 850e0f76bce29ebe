"""Runs the commands of docs/guides/MOVING_FROM_KAFKA.md against Apache Kafka. The page's host names are all that is replaced."""
import collections
import contextlib
import json
import os
import re
import signal
import subprocess
import sys
import time

import maven
import mirrored
import pytest
from cluster import PATIENCE_SECONDS, wait_for
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from messages import batch
from mirror_pair import commit, configs
from shell import Shell
from transactional import Brokers, first_error, succeed

sys.path.insert(0, str(maven.ROOT / "tests" / "compare"))
from kafka import SMALL_JVM, Kafka  # noqa: E402

PAGE = (maven.ROOT / "docs/guides/MOVING_FROM_KAFKA.md").read_text()
STEPS = ["1. Name both clusters", "2. Copy", "3. Check", "4. Switch"]
STANDBY = "A standby cluster"
CODECS = ("gzip", "snappy", "lz4", "zstd")
PARTITIONS, WORDS = 3, 7
APPLICATION_SECONDS = 2 * PATIENCE_SECONDS


def commands():
    """Returns the shell blocks of the page by their headings."""
    sections = dict(section.split("\n", 1) for section in PAGE.split("\n## ")[1:])
    blocks = {heading: "".join(re.findall(r"```sh\n(.*?)```", text, re.S)) for heading, text in sections.items()}
    return {heading: text.strip() for heading, text in blocks.items() if text}


class Move(contextlib.ExitStack):
    """Apache Kafka, Flotilla, and the shell of an operator who has done the first step."""

    def __init__(self, kafka, cluster):
        super().__init__()
        self.kafka, self.cluster = kafka, cluster
        self.old, self.new = kafka.addresses[1], cluster.bootstrap
        self.theirs, self.ours = Brokers([int(self.old.split(":")[1])]), Brokers.of(cluster)
        self.shell = Shell(cluster)
        del self.shell.place["env"]["FLOTILLA_BROKERS"]
        self.step(STEPS[0])

    def step(self, heading):
        return self.shell(commands()[heading].replace("kafka-1:9092", self.old).replace("flotilla-1:9092", self.cluster.brokers[1].kafka))

    def start_mirror(self):
        return self.enter_context(self.shell.background(commands()[STEPS[1]] + " 2>&1"))

    def wait_until_copied(self):
        def is_copied():
            result = self.shell.run("flotilla mirror status -o json")
            return [row["state"] for row in json.loads(result.stdout or "[]")] == ["copying"] * len(self.topics())
        wait_for(is_copied, "all topics are being copied")

    def topics(self):
        return [row["name"] for row in self.theirs.ask_port(self.theirs.ports[0], "metadata", 9, topics=None)["topics"]
                if not row["is_internal"]]

    def create(self, topic, partitions=1, config=""):
        self.shell(f"flotilla -P old topic create {topic} --partitions {partitions} {config and '--config ' + config}")

    def write(self, topic, *values, key=None):
        for value in values:
            succeed(first_error(self.theirs.ask((topic, 0), "produce", 9, acks=-1, timeout_ms=60000, topic_data=[
                {"name": topic, "partition_data": [{"records": batch([value], key=key)}]}])))


@pytest.fixture(scope="module")
def libraries():
    return maven.build("compare") / "target" / "libraries"


@pytest.fixture
def move(libraries, make_cluster, tmp_path):
    kafka = Kafka(tmp_path, libraries, size=1, configs={"log.cleaner.backoff.ms": "100", "log.retention.hours": "1000"})
    try:
        with Move(kafka.start(), make_cluster(offsets_topic_partitions=3, transaction_topic_partitions=3).start()) as made:
            yield made
    finally:
        kafka.end()


class OldKafka(Kafka):
    """One broker of Apache Kafka 2.8, and its ZooKeeper."""

    def launch(self, address, *arguments):
        with open(self.directory / "kafka1.log", "ab") as log:
            self.processes.append(subprocess.Popen([*SMALL_JVM, "-Dzookeeper.admin.enableServer=false", "-cp", self.classes, *arguments],
                                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        self.wait_for_port(address)

    def start(self):
        keeper, broker = self.directory / "zookeeper.properties", self.directory / "1.properties"
        keeper.write_text(f"dataDir={self.directory}/zookeeper\nclientPortAddress=127.0.0.1\nclientPort={self.controllers[1].split(':')[1]}\n")
        keys = {"broker.id": 1, "zookeeper.connect": self.controllers[1], "listeners": f"PLAINTEXT://{self.addresses[1]}",
                "log.dirs": self.directory / "data1", "log.cleaner.backoff.ms": 100, "offsets.topic.num.partitions": 1,
                "offsets.topic.replication.factor": 1, "transaction.state.log.num.partitions": 1,
                "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
                "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:ANONYMOUS"}
        broker.write_text("".join(f"{key}={value}\n" for key, value in keys.items()))
        self.launch(self.controllers[1], "org.apache.zookeeper.server.ZooKeeperServerMain", keeper)
        self.launch(self.addresses[1], "kafka.Kafka", broker)
        return self


@pytest.fixture
def old_move(make_cluster, tmp_path):
    kafka = OldKafka(tmp_path, maven.build("archive/old_kafka") / "target" / "libraries", size=1)
    try:
        with Move(kafka.start(), make_cluster(size=1, authorization="true", super_users="['User:ANONYMOUS']").start()) as made:
            yield made
    finally:
        kafka.end()


def read(address, topic, isolation="read_committed"):
    """Returns all that a consumer sees of a topic's first partition."""
    consumer = Consumer({"bootstrap.servers": address, "group.id": "unused", "enable.auto.commit": False,
                         "enable.partition.eof": True, "isolation.level": isolation, "log_level": 0})
    with contextlib.closing(consumer):
        consumer.assign([TopicPartition(topic, 0, 0)])
        found = []
        while not ((message := consumer.poll(PATIENCE_SECONDS)).error() and message.error().code() == KafkaError._PARTITION_EOF):
            if not message.error():
                found.append((message.offset(), message.timestamp(), message.key(), message.value(), message.headers()))
        return found


def fill(move):
    """Writes topics of every kind, and returns their names."""
    for codec in CODECS:
        move.create(codec)
        producer = Producer({"bootstrap.servers": move.old, "compression.type": codec, "batch.num.messages": 50})
        for number in range(500):
            producer.produce(codec, f"{codec} {number} " * 20, str(number), headers={"number": str(number)})
        assert producer.flush(PATIENCE_SECONDS) == 0
    move.create("payments", config="message.timestamp.type=LogAppendTime")
    move.create("accounts", config="cleanup.policy=compact,segment.ms=100,min.cleanable.dirty.ratio=0")
    producer = Producer({"bootstrap.servers": move.old, "transactional.id": "payer", "compression.type": "lz4", "log_level": 0})
    producer.init_transactions(PATIENCE_SECONDS)
    for number in range(20):
        producer.begin_transaction()
        for topic in ("payments", "accounts"):
            producer.produce(topic, str(number), f"hot{number % 3}")
            producer.produce(topic, None if number == 10 else str(number), f"cold{number % 9}")
        assert producer.flush(PATIENCE_SECONDS) == 0
        (producer.abort_transaction if number % 4 == 0 else producer.commit_transaction)(PATIENCE_SECONDS)
    wait_for(lambda: move.write("accounts", "closes a segment", key=b"end") or len(read(move.old, "accounts", "read_uncommitted")) < 25,
             "Kafka has compacted")
    return [*CODECS, "payments", "accounts"]


class WordCount:
    """Feeds a Streams application that counts exactly once, and judges each count, on whichever cluster it runs."""

    def __init__(self, move):
        self.move = move
        self.place = maven.build("interop/streams")
        self.written, self.counted = collections.Counter(), collections.Counter()
        self.positions = dict.fromkeys(range(PARTITIONS), 0)
        for topic in ("lines", "counts"):
            move.create(topic, PARTITIONS)

    @contextlib.contextmanager
    def running(self, address, state):
        command = ["java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                   "-cp", "target/classes:target/libraries/*", "WordCount", address, "word-count", "lines", "counts",
                   self.move.cluster.directory / state, "replication.factor=-1", "repartition.purge.interval.ms=1000"]
        self.feeder = Producer({"bootstrap.servers": address, "enable.idempotence": True, "log_level": 0})
        self.reader = Consumer({"bootstrap.servers": address, "group.id": "judge", "enable.auto.commit": False,
                                "auto.offset.reset": "error", "log_level": 0})
        self.reader.assign([TopicPartition("counts", *position) for position in self.positions.items()])
        with contextlib.closing(self.reader), subprocess.Popen(command, cwd=self.place) as self.process:
            try:
                yield
            finally:
                self.process.kill()
                assert self.feeder.flush(PATIENCE_SECONDS) == 0

    def judge(self):
        assert self.process.poll() is None, "the application has ended"
        for message in self.reader.consume(1000, 0.05):
            assert not message.error(), message.error()
            word, count = message.key().decode(), int.from_bytes(message.value(), "big")
            self.counted[word] += 1
            assert count == self.counted[word] <= self.written[word], f"{word} has {count} where {self.counted[word]} was due"
            self.positions[message.partition()] = message.offset() + 1

    def flow_until(self, condition, what):
        def step():
            for word in (f"word{number}" for number in range(WORDS)):
                self.written[word] += 1
                self.feeder.produce("lines", word, word)
            return self.judge() or condition()
        wait_for(step, what, APPLICATION_SECONDS)

    def flow(self):
        wanted = self.written.total() + 100
        self.flow_until(lambda: self.counted.total() >= wanted, "new counts")

    def settle(self):
        wait_for(lambda: self.judge() or self.counted == self.written, "all counts", APPLICATION_SECONDS)


def test_the_tests_run_every_command_of_the_page():
    assert list(commands()) == ["Try it", *STEPS, STANDBY]


def test_a_streams_application_moves_with_nothing_skipped_and_nothing_counted_twice(move):
    topics = fill(move)
    application = WordCount(move)
    with application.running(move.old, "state"):
        application.flow()
        mirror, output = move.start_mirror()
        application.flow_until(lambda: "caught up" in output(), "the mirror has caught up")
        mirror.kill()
        application.flow()
        mirror, output = move.start_mirror()
        application.flow_until(lambda: "caught up" in output(), "the second mirror has caught up")
        move.wait_until_copied()
        checked = move.step(STEPS[2])
        assert len(re.findall("copying|waiting", checked)) == checked.count("equal") == len(topics) + 4
        application.flow()
        application.flow_until(lambda: any(move.theirs.end_offset("counts", index) < move.theirs.end_offset("counts", index, False)
                                           for index in range(PARTITIONS)), "an open transaction")
    assert application.counted.total() < application.written.total()
    assert move.step(STEPS[3]).count("promoted") == len(topics) + 4
    mirror.send_signal(signal.SIGINT)
    assert mirror.wait(PATIENCE_SECONDS) == 0
    assert "stopped" not in output()
    for topic in topics[:-1]:
        for isolation in ("read_committed", "read_uncommitted"):
            assert read(move.new, topic, isolation) == read(move.old, topic, isolation) != []
    newest = [{row[2]: row for row in read(address, "accounts")} for address in (move.old, move.new)]
    assert newest[0] == newest[1]
    assert "retention.ms=3600000000" in move.shell("flotilla topic describe payments")
    move.kafka.kill()
    for state in ("state", "empty-state"):  # the second run restores its counts from the copied changelog
        with application.running(move.new, state):
            application.flow()
            application.settle()


def test_a_standby_takes_over_from_a_lost_kafka(move):
    move.create("orders")
    producer = Producer({"bootstrap.servers": move.old, "transactional.id": "shop", "log_level": 0})
    producer.init_transactions(PATIENCE_SECONDS)
    move.write("orders", "a", "b")
    move.shell("flotilla -P old group reset-offsets billing --topic orders --to 1")
    producer.begin_transaction()
    producer.produce("orders", "never committed")
    assert producer.flush(PATIENCE_SECONDS) == 0
    move.start_mirror()
    move.wait_until_copied()
    wait_for(lambda: move.ours.group_offset("billing", "orders") == 1, "the commit")
    move.kafka.kill()
    assert move.step(STANDBY) == "promoted orders\n"
    move.shell("echo c | flotilla produce orders")
    assert move.shell("flotilla consume orders --group billing --count 2") == "b\nc\n"


def test_a_kafka_that_has_lost_its_tail_stops_only_those_topics(move):
    """Kafka acknowledges before it flushes, so a single broker loses records in a power cut."""
    topics = {"shorter": "", "longer": "xyz", "hidden": "xyz", "whole": "d"}
    segments = {topic: move.kafka.directory / "data1" / f"{topic}-0" / f"{0:020}.log" for topic in topics}
    for topic in topics:
        move.create(topic)
        move.write(topic, "a", key=b"first")
    flushed = {topic: segment.stat().st_size for topic, segment in segments.items() if topic != "whole"}
    for topic in topics:
        move.write(topic, "b", "c", key=b"lost")
    move.shell("flotilla mirror run --from-profile old --exit")
    move.kafka.kill()
    for topic, size in flushed.items():
        os.truncate(segments[topic], size)
    move.kafka.start()
    for topic, values in topics.items():
        move.write(topic, *values, key=b"new")
    move.shell("flotilla -P old topic configure hidden cleanup.policy=compact segment.ms=100 min.cleanable.dirty.ratio=0")

    def is_hidden():
        time.sleep(0.2)
        move.write("hidden", "newer", key=b"new")
        return not {1, 2} & {record.offset for record in move.theirs.records("hidden")}
    wait_for(is_hidden, "Kafka has compacted")
    messages = move.shell.refusal("flotilla mirror run --from-profile old --exit")
    assert sorted(re.findall(r"(\w+) is stopped: the source has truncated", messages)) == sorted(flushed)
    for topic in topics:
        assert move.ours.read(topic) == list("abcd" if topic == "whole" else "abc")


def test_kafka_2_8_is_a_source(old_move):
    move = old_move
    topics = fill(move)
    move.create("lax", config="flush.messages=0,cleanup.policy=compact,message.timestamp.difference.max.ms=9000000")
    for group, offset in (("first", 7), ("second", 9)):
        commit(move.theirs, group, "gzip", offset)
    succeed(first_error(move.theirs.ask(("gzip", 0), "create_acls", 2, creations=[
        {"resource_type": 2, "resource_name": "gzip", "resource_pattern_type": 3, "principal": "User:reader", "host": "*",
         "operation": 3, "permission_type": 3}])))
    preview = {row["topic"]: row for row in move.shell.json("flotilla mirror run --from-profile old --dry-run")["topics"]}
    assert preview["lax"]["configs_left_out"] == ["flush.messages"] and preview["gzip"]["bytes"] > 0
    move.shell("flotilla mirror run --from-profile old --exit --acls")
    assert move.step(STEPS[2]).count("equal") == move.step(STEPS[3]).count("promoted") == len(topics) + 1
    for topic in topics[:-1]:
        assert read(move.new, topic) == read(move.old, topic) != []
    assert [move.ours.group_offset(group, "gzip") for group in ("first", "second")] == [7, 9]
    assert "reader" in move.shell("flotilla acl list")
    assert configs(move.ours, "lax").items() >= {"cleanup.policy": "compact", "message.timestamp.after.max.ms": "9000000"}.items()
    assert configs(move.ours, "gzip")["message.timestamp.after.max.ms"] == str(2**63 - 1)


def test_a_queue_keeps_its_backlog(move):
    move.create("jobs")
    move.shell("flotilla -P old queue configure workers share.auto.offset.reset=earliest")
    move.write("jobs", "done")
    move.shell("flotilla -P old consume jobs --share workers --count 1; flotilla -P old queue reset workers --topic jobs --to 1")
    move.write("jobs", "unfinished")
    move.step(STEPS[3])
    assert "share.auto.offset.reset=earliest" in move.shell("flotilla queue describe workers")
    assert move.shell("flotilla consume jobs --share workers --count 1") == "unfinished\n"


def test_odd_batches_of_kafka_are_copied(move):
    twins = batch(["a", "b"])
    second_offset_delta = len(twins) - 5
    for topic, odd in (("no-epoch", batch(["a"], producer=(0, -1, 0))), ("same-offsets", mirrored.patched(twins, "B", second_offset_delta, 0))):
        move.create(topic)
        move.write(topic, "before")
        succeed(mirrored.try_produce(move.theirs, topic, odd)["error_code"])
        move.write(topic, "after")
    assert "same-offsets-0: a producer has written wrong offset deltas" in move.shell("flotilla mirror run --from-profile old --exit 2>&1")
    assert move.ours.read("no-epoch") == ["before", "a", "after"]
    assert mirrored.read(move.ours, "same-offsets") == {0: "before", 1: "a", 2: "b", 3: "after"}
    assert move.step(STEPS[2]).count("equal") == 2


def test_a_source_without_its_last_batches_is_compared(move):
    """An older Kafka's cleaner leaves such files. The target may keep a tombstone that the source lacks, but no value."""
    sizes = {}
    for topic, last in ("cleaned", None), ("robbed", "value"):
        move.create(topic, config="cleanup.policy=compact")
        move.write(topic, "kept", key=b"first")
        (segment,) = (move.kafka.directory / "data1" / f"{topic}-0").glob("*.log")
        sizes[segment] = segment.stat().st_size
        producer = Producer({"bootstrap.servers": move.old, "log_level": 0})
        producer.produce(topic, last, "last")
        assert producer.flush(PATIENCE_SECONDS) == 0
    move.cluster.tool("mirror", "run", "--from", move.old, "--exit")
    move.kafka.kill()
    for segment, size in sizes.items():
        os.truncate(segment, size)
        segment.with_name(f"{2:020}.log").touch()
    move.kafka.start()
    assert [move.theirs.end_offset(topic) for topic in ("cleaned", "robbed")] == [2, 2]
    result = move.cluster.tool("mirror", "verify", "--from", move.old, "-o", "json", check=False)
    assert [row["result"] for row in json.loads(result.stdout)] == ["equal", "different"], result.stderr
    move.cluster.tool("mirror", "promote", "cleaned", "--from", move.old)
