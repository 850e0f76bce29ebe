"""The two producers of the benchmark: a probe that times each record, and a writer of bulk data."""
import collections
import pathlib
import statistics
import subprocess
import threading
import time
import typing
from collections.abc import Iterable

import confluent_kafka
from cluster import wait_for
from fleets import JAVA, PATIENCE_SECONDS, Fleet

INTERVAL_MS = 50
WARM_SECONDS, WARM_LATENCY_SECONDS = 3, 0.1
BULK_RECORD = bytes(50_000)


class Ack(typing.NamedTuple):
    partition: int
    number: int
    due: float  # on the clock of time.monotonic()
    seconds: float


class Probe:
    """Runs PacedProducer.java on a new topic. The constructor returns when client and brokers are warm."""
    topic = "probe"

    def __init__(self, fleet: Fleet, partitions: int) -> None:
        self.fleet, self.partitions = fleet, partitions
        self.acks: list[Ack] = []
        self.newest = dict.fromkeys(range(partitions), 0.0)  # due time of each partition's last acknowledged record
        fleet.create(self.topic, partitions)
        command = [*JAVA, "-cp", fleet.setup.class_path, pathlib.Path(__file__).with_name("PacedProducer.java"),
                   fleet.bootstrap, self.topic, str(partitions), str(INTERVAL_MS)]
        with open(fleet.directory / "producer.log", "wb") as log:
            self.process = fleet.ends.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log))
        self.reader = threading.Thread(target=self.read)
        self.reader.start()
        fleet.ends.callback(self.reader.join)
        fleet.ends.callback(self.process.kill)
        self.await_progress()
        wait_for(lambda: median(self.watch(WARM_SECONDS)) < WARM_LATENCY_SECONDS, "a low latency, which needs free cores", PATIENCE_SECONDS)

    def read(self) -> None:
        for line in self.process.stdout:
            partition, number, due, acknowledged = map(int, line.split())
            self.acks.append(Ack(partition, number, due / 1e9, (acknowledged - due) / 1e9))
            self.newest[partition] = due / 1e9

    def await_progress(self) -> None:
        """Waits until every partition has acknowledged all records that are due by now."""
        now = time.monotonic()
        wait_for(lambda: min(self.newest.values()) > now or self.process.poll() is not None, "all partitions", PATIENCE_SECONDS)
        assert self.process.poll() is None, (self.fleet.directory / "producer.log").read_text()[-500:]

    def since(self, begin: float) -> list[Ack]:
        """Returns the records that have waited at any time between begin and now, once all are acknowledged."""
        end = time.monotonic()
        self.await_progress()
        return [ack for ack in self.acks if ack.due + ack.seconds >= begin and ack.due <= end]

    def watch(self, seconds: float) -> list[Ack]:
        begin = time.monotonic()
        time.sleep(seconds)
        return self.since(begin)

    def finish(self) -> None:
        """Ends the producer, and checks that the topic has each acknowledged record once and in order."""
        self.process.stdin.close()
        assert self.process.wait(PATIENCE_SECONDS) == 0, "a record has failed"
        self.reader.join()
        stored = collections.defaultdict(list)
        for message in self.fleet.read(self.topic):
            if message.value() != BULK_RECORD:
                stored[message.partition()].append(int(message.value()))
        for partition in range(self.partitions):
            sent = sorted(ack.number for ack in self.acks if ack.partition == partition)  # a retry can reorder the callbacks
            assert stored[partition] == sent, f"partition {partition} differs, and lacks {set(sent) - set(stored[partition])}"


def longest(acks: list[Ack]) -> float:
    return max(ack.seconds for ack in acks)


def median(acks: list[Ack]) -> float:
    return statistics.median(ack.seconds for ack in acks)


class Writer:
    """An idempotent producer of librdkafka."""

    def __init__(self, fleet: Fleet, topic: str, compression: str = "none") -> None:
        self.topic = topic
        self.counts: collections.Counter[int] = collections.Counter()  # records by partition
        self.producer = confluent_kafka.Producer({"bootstrap.servers": fleet.bootstrap, "enable.idempotence": True, "log_level": 0,
                                                  "compression.type": compression, "enable.sparse.connections": False})
        self.producer.list_topics(topic, PATIENCE_SECONDS)

    def write(self, partitions: Iterable[int], value: bytes = BULK_RECORD) -> None:
        """Sends a record to each of the partitions, and returns when all are acknowledged."""
        errors = []
        for partition in partitions:
            self.producer.produce(self.topic, value, partition=partition, on_delivery=lambda error, _: errors.append(error))
            self.counts[partition] += 1
            while len(self.producer) > 2000:
                self.producer.poll(0.01)
        assert self.producer.flush(PATIENCE_SECONDS) == 0 and not any(errors), next(filter(None, errors), "records are stuck")
