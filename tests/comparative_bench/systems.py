"""The contestants: clusters of Flotilla, Apache Kafka, NATS and RabbitMQ behind one interface."""
import abc
import contextlib
import copy
import dataclasses
import json
import os
import pathlib
import re
import secrets
import shutil
import socket
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Self

import machine
from cluster import PortLease, wait_for
from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic
from usage import Meter

SERVICE = pathlib.Path(__file__).resolve().parents[2] / "packaging/flotilla.service.in"
PATIENCE_SECONDS = 180
START_POLL_SECONDS = 0.001  # the resolution of the row start
PARTITIONS_POLLED_A_SECOND = 50_000  # faster polls would take a core from the brokers
KAFKA_CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
# The heap and the collector of Kafka's own start script.
KAFKA_JAVA = ["java", "-Xmx1G", "-Xms1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20",
              "-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15",
              "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
MEMORY_DISK_SHARE = 1 / 3  # of the free memory, for the replicas of one load
STAGE_SERIES = re.compile(r'^flotilla_produce_stage_seconds_(sum|count)\{stage="(\w+)"\} (\S+)$', re.MULTILINE)
DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))

Answer = dict[str, Any]


class LoadError(Exception):
    """A load generator failed, or did not end in time."""


@dataclasses.dataclass
class Places:
    build: pathlib.Path  # Flotilla's programs, bench_load and bench_repeat
    home: pathlib.Path  # the programs of the other systems
    work: pathlib.Path  # the data of all clusters


def run_generator(command: list[str], when_ready: Callable[[], object] = lambda: None,
                  meter: Meter | None = None) -> Answer:
    """Runs a load generator and returns its result. Calls when_ready() at the begin of the measurement. A meter adds
    "usage", and "cpu" with the processor seconds of the brokers."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        assert process.stdout
        limit = threading.Timer(PATIENCE_SECONDS, process.kill)
        limit.start()
        line = ""
        try:
            for line in process.stdout:
                if line == "ready\n":
                    when_ready()
                    if meter:
                        meter.begin(process.pid)
                elif line.startswith("{"):
                    return {**json.loads(line), **(meter.end() if meter else {})}
        finally:
            limit.cancel()
            process.kill()
    raise LoadError(f"{' '.join(command)}: {line.strip()}")


class System(abc.ABC):
    """A cluster on the loopback address. Leaving the context ends its processes and removes its data."""

    def __init__(self, name: str, places: Places, size: int) -> None:
        self.name, self.places, self.size = name, places, size
        self.directory = places.work / name.replace(" ", "-")
        self.directory.mkdir()
        self.is_in_memory = self.directory.is_relative_to(machine.MEMORY_DISK)
        self.ports = PortLease()
        self.addresses = {number: self.new_address() for number in range(1, size + 1)}
        self.peers = {number: self.new_address() for number in self.addresses}
        self.servers = ",".join(self.addresses.values())
        self.processes: dict[int, subprocess.Popen[bytes]] = {}

    @abc.abstractmethod
    def command(self, number: int) -> list[str]:
        """Returns the command line of a broker."""

    @abc.abstractmethod
    def generator(self, mode: str, flags: dict[str, object]) -> list[str]:
        """Returns the command line of a load."""

    @abc.abstractmethod
    def create(self, topic: str, partitions: int) -> None:
        """Makes a topic with a replica on every broker, and waits for its leaders."""

    @abc.abstractmethod
    def delete(self, topic: str) -> None:
        """Removes a topic."""

    @abc.abstractmethod
    def describe(self, topic: str) -> list[tuple[int, int]]:
        """Returns the leader and the number of replicas in sync for each partition with a leader."""

    def queue_generator(self, kind: str, flags: dict[str, object]) -> list[str]:
        return [str(self.places.home / "bench_queue"), kind, f"-servers={self.servers}",
                *(f"-{key}={value}" for key, value in flags.items())]

    def new_address(self) -> str:
        return f"127.0.0.1:{self.ports.take()}"

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for number in list(self.processes):
            self.kill(number)
        self.ports.release()
        shutil.rmtree(self.directory)

    def start(self) -> Self:
        """Starts the brokers that do not run, and waits until all listen."""
        for number in self.addresses.keys() - self.processes.keys():
            with open(self.directory / f"{number}.log", "ab") as log:
                self.processes[number] = subprocess.Popen(self.command(number), stdin=subprocess.DEVNULL, stdout=log,
                                                          stderr=log, cwd=self.directory)
        wait_for(lambda: all(map(self.listens, self.addresses)), f"the start of {self.name}", PATIENCE_SECONDS, START_POLL_SECONDS)
        return self

    def listens(self, number: int) -> bool:
        if self.processes[number].poll() is not None:
            raise SystemExit(f"{self.name} ended:\n{(self.directory / f'{number}.log').read_text()[-2000:]}")
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", int(self.addresses[number].split(":")[1]))) == 0

    def kill(self, number: int) -> None:
        self.processes[number].kill()
        self.processes.pop(number).wait()

    def stop(self) -> None:
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            process.wait(PATIENCE_SECONDS)
        self.processes.clear()

    def cpu_seconds(self) -> float:
        return sum(machine.cpu_seconds(process.pid) for process in self.processes.values())

    def megabytes(self) -> float:
        """Returns the resident memory of the largest broker."""
        return max(machine.resident_megabytes(process.pid) for process in self.processes.values())

    def await_leaders(self, topic: str, partitions: int, in_sync: int = 1) -> None:
        def are_led() -> bool:
            if sum(count >= in_sync for _, count in self.describe(topic)) == partitions:
                return True
            time.sleep(partitions / PARTITIONS_POLLED_A_SECOND)
            return False

        wait_for(are_led, f"{topic} on {self.name}", PATIENCE_SECONDS)

    def bytes_max(self) -> int:
        """Returns the bytes after which a load must end so that it fits a memory disk, and 0 on other disks."""
        return int(machine.memory_disk_room() * MEMORY_DISK_SHARE / self.size) if self.is_in_memory else 0

    def stage_totals(self) -> dict[tuple[str, str], float]:
        """Returns "sum" and "count" for each stage of the produce path that the brokers time."""
        return {}

    def measure(self, command: list[str]) -> Answer:
        return run_generator(command, meter=Meter([process.pid for process in self.processes.values()], self.directory))

    def load(self, mode: str, flags: dict[str, object]) -> Answer:
        """Measures a load, and adds its rate to the result."""
        answer = self.measure(self.generator(mode, flags))
        return {**answer, "rate": answer["count"] / answer["seconds"]}


class KafkaSpeaker(System):
    topic_configs: Mapping[str, str] = {}

    @abc.abstractmethod
    def configure(self, name: str, value: int) -> None:
        """Sets a config of all brokers by Kafka's name, for their next start."""

    def generator(self, mode: str, flags: dict[str, object]) -> list[str]:
        if mode == "queue":
            return self.queue_generator("kafka", flags)
        if mode in ("transact", "register", "rebalance"):
            return [str(self.places.home / "bench_franz_go"), mode, f"-servers={self.servers}",
                    *(f"-{key}={value}" for key, value in flags.items())]
        if mode == "java":
            return ["java", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp",
                    f"{self.places.home}/java:{self.places.home}/kafka/*", "DefaultProducer", self.servers,
                    *(str(flags[key]) for key in ("topic", "size", "lead_in", "seconds")), str(self.bytes_max())]
        if mode == "probe":
            # With the leader's connection alone, librdkafka looks for the next leader up to a second late.
            mode, flags = "produce", {**flags, "linger.ms": 0, "enable.sparse.connections": "false"}
        return [str(self.places.build / "tests/comparative_bench/bench_load"), mode, f"servers={self.servers}",
                f"bytes_max={self.bytes_max()}", *(f"{key}={value}" for key, value in flags.items())]

    def admin(self) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.servers, "allow.auto.create.topics": False, "log_level": 0})

    def create(self, topic: str, partitions: int) -> None:
        admin = self.admin()
        wait_for(lambda: len(admin.list_topics(timeout=PATIENCE_SECONDS).brokers) == self.size, "all brokers")
        admin.create_topics([NewTopic(topic, partitions, self.size, config=dict(self.topic_configs))],
                            request_timeout=PATIENCE_SECONDS, operation_timeout=PATIENCE_SECONDS)[topic].result()
        self.await_leaders(topic, partitions)

    def delete(self, topic: str) -> None:
        admin = self.admin()
        admin.delete_topics([topic], operation_timeout=PATIENCE_SECONDS)[topic].result()

    def describe(self, topic: str) -> list[tuple[int, int]]:
        try:
            partitions = self.admin().list_topics(topic, timeout=5).topics[topic].partitions.values()
        except KafkaException:
            return []
        return [(partition.leader, len(partition.isrs)) for partition in partitions if partition.leader > 0]


class Flotilla(KafkaSpeaker):
    def __init__(self, name: str, places: Places, size: int, tls: bool = False,
                 programs: pathlib.Path | None = None, shards: int = 0) -> None:
        super().__init__(name, places, size)
        self.programs = programs or places.build
        is_baseline = self.programs != places.build
        self.environment = [] if is_baseline else re.findall(r"^Environment=(.*)", SERVICE.read_text(), re.MULTILINE)
        self.admins = {number: self.new_address() for number in self.addresses}
        if tls:
            subprocess.run([self.programs / "flotilla", "cert", "--cluster", "race", "--directory", self.directory,
                            "--for", ",".join(map(str, self.addresses))], check=True, capture_output=True)
        for number, address in self.addresses.items():
            keys = {"broker_id": number, "cluster_name": "race", "data_directory": self.directory / f"data{number}",
                    "kafka_listener": address, "peer_listener": self.peers[number], "admin_listener": self.admins[number],
                    "controllers": json.dumps([f"{n}@{peer}" for n, peer in self.peers.items()]),
                    "shards": shards or max(1, machine.CORES // size)}
            if tls:
                keys |= {"peer_tls_ca": self.directory / "ca.pem", "peer_tls_key": self.directory / f"broker{number}.key",
                         "peer_tls_certificate": self.directory / f"broker{number}.pem"}
            (self.directory / f"{number}.yaml").write_text("".join(f"{key}: {value}\n" for key, value in keys.items()))

    def start(self) -> Self:
        for number in self.addresses:
            if not (self.directory / f"data{number}" / "meta").exists():
                # An older baseline refuses the flag, and needs none.
                subprocess.run([*self.command(number), "--init"], cwd=self.directory, capture_output=True, check=False)
        return super().start()

    def configure(self, name: str, value: int) -> None:
        for path in self.directory.glob("*.yaml"):
            path.write_text(f"{path.read_text()}{name.replace('.', '_')}: {value}\n")

    def command(self, number: int) -> list[str]:
        return ["env", *self.environment, str(self.programs / "flotillad"), "--config", f"{number}.yaml"]

    def wal_file_bytes(self) -> int:
        return sum(path.stat().st_size for path in self.directory.glob("data*/wal/*"))

    def stage_totals(self) -> dict[tuple[str, str], float]:
        totals: dict[tuple[str, str], float] = {}
        for number in self.processes:
            with DIRECT.open(f"http://{self.admins[number]}/metrics", timeout=PATIENCE_SECONDS) as page:
                for kind, stage, value in STAGE_SERIES.findall(page.read().decode()):
                    totals[stage, kind] = totals.get((stage, kind), 0) + float(value)
        return totals


class Kafka(KafkaSpeaker):
    def __init__(self, name: str, places: Places, size: int) -> None:
        super().__init__(name, places, size)
        self.java = [*KAFKA_JAVA, "-cp", f"{places.home}/kafka/*"]
        for number, address in self.addresses.items():
            keys = {"process.roles": "broker,controller", "node.id": number, "log.dirs": f"data{number}",
                    "controller.quorum.voters": ",".join(f"{n}@{peer}" for n, peer in self.peers.items()),
                    "listeners": f"PLAINTEXT://{address},CONTROLLER://{self.peers[number]}",
                    "controller.listener.names": "CONTROLLER",
                    "log.segment.delete.delay.ms": 500}  # deletions end with their row
            config = self.directory / f"{number}.properties"
            config.write_text("".join(f"{key}={value}\n" for key, value in keys.items()))
            subprocess.run([*self.java, "kafka.tools.StorageTool", "format", "-t", KAFKA_CLUSTER_ID, "-c", config],
                           check=True, capture_output=True, cwd=self.directory)

    def configure(self, name: str, value: int) -> None:
        for path in self.directory.glob("*.properties"):
            path.write_text(f"{path.read_text()}{name}={value}\n")

    def command(self, number: int) -> list[str]:
        return [*self.java, "kafka.Kafka", f"{number}.properties"]

    def flushing(self) -> Self:
        """Returns the same brokers as another contestant, whose topics make Flotilla's promise. It needs no start."""
        twin = copy.copy(self)
        twin.name, twin.topic_configs = "Kafka flush.messages=1", {"flush.messages": "1"}
        return twin


class Nats(System):
    """JetStream has no partitions: a topic is one stream."""

    def command(self, number: int) -> list[str]:
        cluster = ["--cluster_name", "race", "--cluster", f"nats://{self.peers[number]}",
                   "--routes", ",".join(f"nats://{peer}" for peer in self.peers.values())]
        return [str(self.places.home / "nats-server"), "--jetstream", "--store_dir", f"data{number}", "--name", str(number),
                "--addr", "127.0.0.1", "--port", self.addresses[number].split(":")[1], *(cluster if self.size > 1 else [])]

    def generator(self, mode: str, flags: dict[str, object]) -> list[str]:
        if mode == "queue":
            return self.queue_generator("nats", flags)
        return [str(self.places.home / "bench_nats"), mode, f"-servers={self.servers}", f"-replicas={self.size}",
                *(f"-{key}={flags[key]}" for key in ("topic", "size", "seconds", "rate") if key in flags)]

    def ask(self, mode: str, topic: str) -> Answer | None:
        try:
            return run_generator(self.generator(mode, {"topic": topic}))
        except LoadError:
            return None

    def create(self, topic: str, partitions: int) -> None:
        del partitions
        wait_for(lambda: self.ask("create", topic) is not None, "a stream of NATS")

    def delete(self, topic: str) -> None:
        self.ask("delete", topic)

    def describe(self, topic: str) -> list[tuple[int, int]]:
        answer = self.ask("describe", topic)
        return [(int(answer["leader"]), answer["in_sync"])] if answer and answer["leader"] else []


class RabbitMq(System):
    """Runs only the load of queues, which declares its queue itself. All of Erlang listens on the loopback address."""

    def __init__(self, name: str, places: Places, size: int) -> None:
        super().__init__(name, places, size)
        self.programs = places.home / "rabbitmq" / "bin"
        self.mapper_port = self.ports.take()
        self.mapper = subprocess.Popen([self.programs / "epmd", "-address", "127.0.0.1", "-port", str(self.mapper_port)])
        (self.directory / ".erlang.cookie").touch(0o600)
        (self.directory / ".erlang.cookie").write_text(secrets.token_hex(16))
        (self.directory / "plugins").write_text("[].")
        for number, address in self.addresses.items():
            keys = {"listeners.tcp.1": address, "distribution.listener.interface": "127.0.0.1", "log.file": "false",
                    "log.console": "true", "cluster_formation.peer_discovery_backend": "classic_config",
                    **{f"cluster_formation.classic_config.nodes.{n}": f"rabbit{n}@localhost" for n in self.addresses}}
            (self.directory / f"{number}.conf").write_text("".join(f"{key} = {value}\n" for key, value in keys.items()))

    def __exit__(self, *_: object) -> None:
        super().__exit__()
        self.mapper.kill()
        self.mapper.wait()

    def command(self, number: int) -> list[str]:
        """With ALLOW_INPUT the start script becomes the server, whose process id is then known."""
        settings = {"NODENAME": f"rabbit{number}@localhost", "CONFIG_FILE": self.directory / f"{number}.conf",
                    "MNESIA_BASE": self.directory / f"data{number}", "LOG_BASE": self.directory,
                    "ENABLED_PLUGINS_FILE": self.directory / "plugins", "DIST_PORT": self.peers[number].split(":")[1],
                    "ALLOW_INPUT": "true", "SERVER_ADDITIONAL_ERL_ARGS": "-noinput"}
        return ["env", f"HOME={self.directory}", f"PATH={self.programs}:{os.environ['PATH']}", "ERL_EPMD_ADDRESS=127.0.0.1",
                f"ERL_EPMD_PORT={self.mapper_port}", "ERL_FLAGS=-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
                *(f"RABBITMQ_{key}={value}" for key, value in settings.items()),
                str(self.programs / "rabbitmq-server")]

    def generator(self, mode: str, flags: dict[str, object]) -> list[str]:
        assert mode == "queue"
        return self.queue_generator("rabbitmq", flags)

    def create(self, topic: str, partitions: int) -> None:
        del topic, partitions

    def delete(self, topic: str) -> None:
        del topic

    def describe(self, topic: str) -> list[tuple[int, int]]:
        del topic
        return []


@contextlib.contextmanager
def topic_on(systems: list[System], topic: str, partitions: int) -> Iterator[dict[str, object]]:
    """Makes a topic on all systems for the length of a row, and yields the flags of a load for it."""
    for system in systems:
        system.create(topic, partitions)
    yield {"topic": topic, "partitions": partitions, "size": 100}
    for system in systems:
        system.delete(topic)
