"""Applications that promise exactly once: Kafka Streams, Connect, MirrorMaker 2 and Flink.

Input flows all the time. A check breaks the application or a broker, and demands each result once and in order
under read_committed. Each check builds on the checks before.
"""
import collections
import json
import signal
import time
import urllib.request

from cluster import PATIENCE_SECONDS, Cluster, wait_for
from confluent_kafka import Consumer, Producer, TopicPartition
from secured_cluster import write_settings

from .base import CONFIG, Scenario

WORDS = 7
APPLICATION_SECONDS = 3 * PATIENCE_SECONDS
FREEZE_STEPS = 200
FREEZE_STEP_SECONDS = 0.001
# A new worker takes over as soon as the session of the killed one has ended.
WORKER = {"scheduled.rebalance.max.delay.ms": 0, "offset.storage.partitions": 3, "status.storage.partitions": 1,
          "plugin.discovery": "service_load", "exactly.once.source.support": "enabled"}


class Application(Scenario):
    """A subclass gives command(), and feed(word, count) if its input is not the bare word in the topic `input`.
    The output holds "WORD COUNT" for each input."""
    process = None
    partitions = 3

    def begin(self, output, source=None):
        self.output = self.topic(output, self.partitions)
        self.input = f"{output}-input" if source is None else "words"
        source = source or self.cluster
        source.create_topic(self.input, self.partitions)
        self.feeder = Producer({"bootstrap.servers": source.bootstrap, "enable.idempotence": True, "log_level": 0})
        self.reader = self.open_reader("read_committed")
        self.written, self.read = collections.Counter(), collections.Counter()
        self.launch()

    def launch(self):
        if self.process:
            self.process.kill()
            self.process.wait()
        self.process = self.start(*self.client.driver, *self.command())

    def open_reader(self, isolation):
        reader = Consumer({"bootstrap.servers": self.cluster.bootstrap, "group.id": "judge", "log_level": 0,
                           "enable.auto.commit": False, "isolation.level": isolation})
        reader.assign([TopicPartition(self.output, partition, 0) for partition in range(self.partitions)])
        self.callback(reader.close)
        return reader

    def feed(self, word, _count):
        self.feeder.produce(self.input, word, word)

    def parse(self, message):
        word, count = message.value().decode().split()
        return word, int(count)

    def judge(self):
        assert self.process.poll() is None, "the application has ended"
        for message in self.reader.consume(1000, 0.1):
            assert not message.error(), message.error()
            word, count = self.parse(message)
            self.read[word] += 1
            assert count == self.read[word] <= self.written[word], f"{word} {count} where {self.read[word]} was due"

    def flow_until(self, condition, what):
        def step():
            self.judge()
            for word in (f"word{number}" for number in range(WORDS)):
                self.written[word] += 1
                self.feed(word, self.written[word])
            return condition()
        wait_for(step, what, APPLICATION_SECONDS)

    def expect_exactly_once(self):
        wanted = self.written.total() + 200
        self.flow_until(lambda: self.read.total() >= wanted, "new results")
        wait_for(lambda: self.judge() or self.read == self.written, "all results", APPLICATION_SECONDS)
        wait_for(lambda: not self.is_in_transaction(), "the end of all transactions")
        self.judge()
        print(self.read.total(), "results, each once", file=self.log, flush=True)

    def is_in_transaction(self):
        return any(self.has_open_transaction(self.output, partition) for partition in range(self.partitions))

    def freeze_in_transaction(self):
        """Stops the process and returns true if it has a transaction open; else lets it run.
        Connect keeps a transaction open for only milliseconds, so the process advances in steps that are shorter."""
        for _ in range(FREEZE_STEPS):
            self.process.send_signal(signal.SIGSTOP)
            if self.is_in_transaction():
                time.sleep(0.5)  # a commit may be on its way
                if self.is_in_transaction():
                    return True
            self.process.send_signal(signal.SIGCONT)
            time.sleep(FREEZE_STEP_SECONDS)
        return False

    def count_aborted(self):
        """Returns by how many records read_uncommitted exceeds read_committed, at rest."""
        reader, count = self.open_reader("read_uncommitted"), 0
        deadline = time.monotonic() + PATIENCE_SECONDS
        while (messages := reader.consume(100000, 1)) or count < self.read.total():
            assert time.monotonic() < deadline, f"read_uncommitted shows only {count} records"
            count += len(messages)
        return count - self.read.total()

    def disturb(self, fault):
        """Causes a fault in an open transaction; again if the application could still commit that transaction."""
        aborted = self.count_aborted()
        for _ in range(3):
            self.flow_until(self.freeze_in_transaction, "an open transaction")
            fault()
            self.expect_exactly_once()
            if self.count_aborted() > aborted:
                return
        raise AssertionError("no fault has led to an abort")

    def killed(self):
        self.disturb(self.launch)

    def brokers_killed(self):
        for broker in self.cluster.brokers.values():
            self.flow_until(self.freeze_in_transaction, "an open transaction")
            broker.kill()
            self.process.send_signal(signal.SIGCONT)
            wanted = self.written.total()
            self.flow_until(lambda wanted=wanted: self.read.total() > wanted, f"results without broker {broker.number}")
            broker.start()
            self.cluster.wait_until_ready()
        self.expect_exactly_once()


class Streams(Application):
    config = CONFIG | {"founding_transaction_version": 0}

    def command(self):
        return ["WordCount", self.cluster.bootstrap, "word-count", self.input, self.output,
                self.cluster.directory / "state"]

    def parse(self, message):
        return message.key().decode(), int.from_bytes(message.value(), "big")

    def runs(self):
        self.begin("counts")
        self.expect_exactly_once()

    def upgraded(self):
        """The client learns of features when it connects. In transactions v2 each transaction has a new epoch."""
        def epoch():
            return max(producer["producer_epoch"] for producer in self.producers(self.output))
        self.flow_until(self.is_in_transaction, "an open transaction")
        self.cluster.tool("cluster", "upgrade")
        self.brokers_killed()
        before = epoch()
        self.flow_until(lambda: epoch() >= before + 3, "transactions v2")
        self.expect_exactly_once()


class Connect(Application):
    partitions = 1  # lines have no key, and would lose their order

    def command(self):
        converter = "org.apache.kafka.connect.storage.StringConverter"
        return ["org.apache.kafka.connect.cli.ConnectDistributed", write_settings(self.cluster.directory / "worker", {
            **WORKER, "bootstrap.servers": self.cluster.bootstrap, "group.id": "connect", "listeners": self.url,
            "key.converter": converter, "value.converter": converter,
            **{f"{store}.storage.topic": f"connect-{store}" for store in ("config", "offset", "status")}})]

    def feed(self, word, count):
        print(word, count, file=self.lines, flush=True)

    def add_connector(self, name, config):
        def is_accepted():
            request = urllib.request.Request(f"{self.url}/connectors/{name}/config", json.dumps(config).encode(),
                                             {"Content-Type": "application/json"}, method="PUT")
            try:
                urllib.request.urlopen(request, timeout=PATIENCE_SECONDS).close()
            except OSError:
                assert self.process.poll() is None, "the worker has ended"
                time.sleep(1)
                return False
            return True
        wait_for(is_accepted, f"the connector {name}", APPLICATION_SECONDS)

    def runs(self):
        self.url = f"http://127.0.0.1:{self.cluster.ports.take()}"
        self.lines = self.enter_context(open(self.cluster.directory / "lines", "w"))
        self.begin("lines")
        self.add_connector("source", {
            "connector.class": "FileStreamSource", "file": self.lines.name, "topic": self.output,
            "exactly.once.support": "required"})
        self.expect_exactly_once()

    def sink(self):
        copy = self.cluster.directory / "copy"
        self.add_connector("sink", {
            "connector.class": "FileStreamSink", "file": str(copy), "topics": self.output,
            "consumer.override.isolation.level": "read_committed", "consumer.override.group.protocol": "consumer"})
        wanted = (self.cluster.directory / "lines").read_text()
        wait_for(lambda: copy.exists() and copy.read_text() == wanted, "a copy of the file", APPLICATION_SECONDS)


class Mirror(Application):
    def command(self):
        return ["org.apache.kafka.connect.mirror.MirrorMaker", write_settings(self.cluster.directory / "mirror", {
            "clusters": "east,west", "east.bootstrap.servers": self.east.bootstrap,
            "west.bootstrap.servers": self.cluster.bootstrap, "east->west.enabled": "true", "topics": "words,later",
            "east.consumer.isolation.level": "read_committed", "dedicated.mode.enable.internal.rest": "true",
            "listeners": f"http://127.0.0.1:{self.cluster.ports.take()}", "replication.factor": 3,
            "sync.group.offsets.enabled": "true", "offset.lag.max": 0, "plugin.discovery": "service_load",
            **{f"{task}.interval.seconds": 2
               for task in ("refresh.topics", "refresh.groups", "emit.checkpoints", "sync.group.offsets")},
            **{f"west.{key}": value for key, value in WORKER.items()}}), "--clusters", "west"]

    def feed(self, word, count):
        self.feeder.produce(self.input, f"{word} {count}", word)

    def runs(self):
        (self.cluster.directory / "east").mkdir()
        self.east = Cluster(self.cluster.directory / "east", **CONFIG)
        self.callback(self.east.end)
        self.begin("east.words", self.east.start())
        self.expect_exactly_once()

    def topics_and_groups(self):
        self.east.create_topic("later", config="retention.ms=7200000")
        for value in "abc":
            self.feeder.produce("later", value)
        member = Consumer({"bootstrap.servers": self.east.bootstrap, "group.id": "travellers"})
        self.callback(member.close)
        member.commit(offsets=[TopicPartition("later", 0, 1)], asynchronous=False)
        wait_for(lambda: self.committed("travellers") == 1, "the translated offset", APPLICATION_SECONDS)
        assert "7200000" in self.cluster.tool("topic", "describe", "east.later").stdout


class Flink(Application):
    def command(self):
        checkpoints = sorted((path.parent for path in self.home.glob("checkpoints/*/chk-*/_metadata")),
                             key=lambda path: int(path.name.removeprefix("chk-")))
        return ["Numbering", self.cluster.bootstrap, self.input, self.output, self.home, self.naming, *checkpoints[-1:]]

    def runs(self, naming="INCREMENTING"):
        self.naming, self.home = naming, self.cluster.directory / naming
        self.home.mkdir()
        self.begin(naming.lower())
        self.expect_exactly_once()
        wait_for(lambda: self.committed(self.input) == self.written.total(), "the source's commit")

    def task_fails(self):
        def fail():
            (self.home / "fail").touch()
            self.process.send_signal(signal.SIGCONT)
        self.disturb(fail)

    def pooling(self):
        self.runs("POOLING")
        self.task_fails()
        self.killed()
