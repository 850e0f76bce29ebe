"""Clusters of Flotilla and of Apache Kafka behind the interface of an operator. Brokers 1 to 3 found each cluster."""
import abc
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from typing import Self

import confluent_kafka
import maven
from cluster import Cluster, Loopback, PortLease, wait_for
from confluent_kafka.admin import AdminClient, NewTopic, PartitionMetadata
from kafka import CLUSTER_ID, SMALL_JVM
from slow_disk import SlowDisk
from storage.test_full_disk import SmallDisk

PATIENCE_SECONDS = 180
FOUNDERS = (1, 2, 3)
REPLICAS = 3
JAVA = [*SMALL_JVM, "-XX:-UsePerfData", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-Dorg.slf4j.simpleLogger.showDateTime=true",
        "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS"]


@dataclasses.dataclass
class Setup:
    place: pathlib.Path  # for the data
    jars: pathlib.Path | None
    logs: pathlib.Path | None
    strikes_controller: bool

    @functools.cached_property
    def class_path(self) -> str:
        return f"{self.jars or maven.build('compare') / 'target' / 'libraries'}/*"


class Fleet(Loopback, abc.ABC):
    """Leaving the context ends all processes and removes the data."""
    name: str
    bootstrap: str
    topic_configs: Mapping[str, str] = {}
    syncs_records = True

    def __init__(self, setup: Setup, size: int) -> None:
        self.setup, self.numbers = setup, range(1, size + 1)
        self.ends = contextlib.ExitStack()
        self.directory = pathlib.Path(self.ends.enter_context(tempfile.TemporaryDirectory(prefix="flotilla-bench-", dir=setup.place)))
        self.disks = {number: SlowDisk(self.directory, number) for number in self.numbers}
        self.volumes: dict[int, SmallDisk] = {}
        self.racks: dict[int, str] = {}  # takes effect with a broker's start
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    @abc.abstractmethod
    def launch(self, number: int) -> subprocess.Popen[bytes]:
        """Starts the process of a broker."""

    @abc.abstractmethod
    def await_ready(self) -> None:
        """Waits as the system's documentation demands after the start of a broker."""

    @abc.abstractmethod
    def await_may_stop(self, number: int) -> None:
        """Waits as the system's documentation demands before the stop of a broker."""

    @abc.abstractmethod
    def controller(self) -> int:
        """Returns the leader of the controllers."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        with self.ends:
            self.kill(list(self.processes))
            if self.setup.logs:
                kept = self.setup.logs / f"{type(self).__name__}{len(self.numbers)}"
                kept.mkdir(parents=True, exist_ok=True)
                for log in self.directory.glob("*.log"):
                    shutil.copy(log, kept)

    def mount_volumes(self, size_bytes: int) -> None:
        """Gives each broker a file system of its own. Call this before the first start."""
        for number in self.numbers:
            self.volumes[number] = SmallDisk(self.data(number).parent, size_bytes)
            self.ends.callback(self.volumes[number].end)
            assert self.volumes[number].is_there, "this row needs mount namespaces"

    def prefix(self, number: int) -> list[str]:
        return self.volumes[number].enter if self.volumes else []

    def data(self, number: int) -> pathlib.Path:
        return self.directory / f"volume{number}" / "data"

    def stored_bytes(self, number: int) -> int:
        """Returns the size of a broker's segment files."""
        total = 0
        for path in self.data(number).rglob("*.log"):
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size
        return total

    def start(self, numbers: Iterable[int] = ()) -> None:
        """Starts these brokers, or all, and waits until they are ready."""
        for number in numbers or self.numbers:
            self.data(number).parent.mkdir(exist_ok=True)
            self.processes[number] = self.launch(number)
        self.await_ready()

    def check_running(self) -> None:
        for number, process in self.processes.items():
            assert process.poll() is None, f"broker {number} has ended"

    def stop(self, number: int) -> None:
        self.await_may_stop(number)
        self.processes[number].terminate()
        self.processes[number].wait(PATIENCE_SECONDS)
        del self.processes[number]

    def kill(self, numbers: list[int]) -> None:
        for number in numbers:
            self.processes[number].kill()
        for number in numbers:
            self.processes.pop(number).wait()

    @functools.cached_property
    def admin(self) -> AdminClient:
        self.ends.callback(delattr, self, "admin")  # the client has no close()
        return AdminClient({"bootstrap.servers": self.bootstrap, "allow.auto.create.topics": False, "log_level": 0,
                            "reconnect.backoff.max.ms": 500})

    def layout(self, topic: str) -> list[PartitionMetadata]:
        return list(self.admin.list_topics(topic, PATIENCE_SECONDS).topics[topic].partitions.values())

    def create(self, topic: str, partitions: int) -> None:
        self.admin.create_topics([NewTopic(topic, partitions, REPLICAS, config=dict(self.topic_configs))],
                                 operation_timeout=PATIENCE_SECONDS)[topic].result()
        wait_for(lambda: sum(each.leader > 0 and len(each.isrs) == REPLICAS for each in self.layout(topic)) == partitions,
                 f"the replicas of {topic}", PATIENCE_SECONDS)

    def read(self, topic: str) -> Iterator[confluent_kafka.Message]:
        """Yields all records of a topic."""
        unread = {each.id for each in self.layout(topic)}
        with contextlib.closing(confluent_kafka.Consumer({"bootstrap.servers": self.bootstrap, "group.id": "unused", "log_level": 0,
                                                          "enable.auto.commit": False, "enable.partition.eof": True})) as consumer:
            consumer.assign([confluent_kafka.TopicPartition(topic, each, confluent_kafka.OFFSET_BEGINNING) for each in unread])
            while unread:
                message = consumer.poll(PATIENCE_SECONDS)
                assert message is not None, "the consumer is stuck"
                if not message.error():
                    yield message
                elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                    unread.discard(message.partition())


class Flotilla(Fleet):
    name = "Flotilla"

    def __init__(self, setup: Setup, size: int, shards: int = 2, **keys: object) -> None:
        super().__init__(setup, size)
        self.cluster = Cluster(self.directory, size, tls=False, place=self, shards=shards, **keys)
        self.ends.callback(self.cluster.end)
        self.brokers, self.bootstrap = self.cluster.brokers, self.cluster.bootstrap
        self.cluster.extra["controllers"] = json.dumps([f"{n}@{self.host(n)}:{self.brokers[n].peer_port}" for n in FOUNDERS])

    def launch(self, number: int) -> subprocess.Popen[bytes]:
        broker = self.brokers[number]
        broker.directory, broker.environment = self.data(number), self.disks[number].environment
        broker.extra = {"rack": self.racks[number]} if self.racks else {}
        broker.start()
        broker.is_wanted = False  # the fleet ends the process
        return broker.process

    def await_ready(self) -> None:
        for number in self.processes:
            wait_for(self.brokers[number].is_ready, f"/readyz of broker {number}", PATIENCE_SECONDS)

    def await_may_stop(self, number: int) -> None:
        self.cluster.tool("cluster", "may-stop", number, "--wait", f"{PATIENCE_SECONDS}s", timeout=2 * PATIENCE_SECONDS)

    def await_fit(self) -> None:
        def fit_count() -> int:
            self.check_running()
            return sum(row["fitness"] == "fit" for row in self.cluster.controller().status("/v1/cluster")["brokers"])
        wait_for(lambda: fit_count() == len(self.processes), "all brokers are fit", PATIENCE_SECONDS)

    def controller(self) -> int:
        return self.cluster.controller().number

    def create(self, topic: str, partitions: int) -> None:
        self.await_fit()
        super().create(topic, partitions)


class Kafka(Fleet):
    """The founders are controllers as well as brokers. All timeouts have their defaults."""
    name = "Kafka"
    topic_configs: Mapping[str, str] = {"min.insync.replicas": "2"}
    syncs_records = False

    def __init__(self, setup: Setup, size: int) -> None:
        super().__init__(setup, size)
        ports = PortLease()
        self.ends.callback(ports.release)
        self.addresses = {number: f"{self.host(number)}:{ports.take()}" for number in self.numbers}
        self.voters = {number: f"{self.host(number)}:{ports.take()}" for number in FOUNDERS}
        self.bootstrap = ",".join(self.addresses.values())

    def config(self, number: int) -> str:
        keys = {"process.roles": "broker", "node.id": number, "log.dirs": self.data(number),
                "listeners": f"PLAINTEXT://{self.addresses[number]}", "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": ",".join(f"{n}@{address}" for n, address in self.voters.items()),
                "log.cleaner.dedupe.buffer.size": 4 << 20}  # the default takes a quarter of the heap
        if number in self.voters:
            keys |= {"process.roles": "broker,controller", "listeners": f"{keys['listeners']},CONTROLLER://{self.voters[number]}"}
        if self.racks:
            keys["broker.rack"] = self.racks[number]
        return "".join(f"{key}={value}\n" for key, value in keys.items())

    def launch(self, number: int) -> subprocess.Popen[bytes]:
        java, config = [*self.prefix(number), *JAVA, "-cp", self.setup.class_path], self.directory / f"broker{number}.properties"
        if not config.exists():
            config.write_text(self.config(number))
            subprocess.run([*java, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", config], check=True, capture_output=True)
        with open(config.with_suffix(".log"), "ab") as log:
            return subprocess.Popen([*java, "kafka.Kafka", config], env=os.environ | self.disks[number].environment,
                                    stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.directory)

    def await_ready(self) -> None:
        def is_replicated() -> bool:
            self.check_running()
            try:
                view = self.admin.list_topics(timeout=5)
            except confluent_kafka.KafkaException:
                return False
            return view.brokers.keys() == self.processes.keys() and all(
                len(each.isrs) == len(each.replicas) for topic in view.topics.values() for each in topic.partitions.values())
        wait_for(is_replicated, "no under-replicated partitions", PATIENCE_SECONDS)

    def await_may_stop(self, number: int) -> None:
        self.await_ready()

    def controller(self) -> int:
        """Reads the state of a voter, because Kafka's Metadata response names a random broker."""
        path = pathlib.Path(f"/proc/{self.processes[1].pid}/root{self.data(1)}/__cluster_metadata-0/quorum-state")
        return json.loads(path.read_text())["leaderId"]


class FlushingKafka(Kafka):
    name = "Kafka flush.messages=1"
    topic_configs: Mapping[str, str] = {**Kafka.topic_configs, "flush.messages": "1"}
    syncs_records = True
