"""Starts brokers of Apache Kafka from its Maven packages, with the parts of tests/integration/cluster.py that
the cases need."""
import os
import pathlib
import socket
import subprocess
import time
from collections.abc import Sequence
from typing import Self

from cluster import PortLease

CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qg"
START_SECONDS = 120
SMALL_JVM = ("java", "-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
# Flotilla gets the same settings.
CONFIGS = {
    "group.initial.rebalance.delay.ms": 0,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
    "group.consumer.assignment.interval.ms": 0,
    "group.consumer.assignor.offload.enable": "false",
    "group.streams.assignment.interval.ms": 0,
    "group.streams.assignor.offload.enable": "false",
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.share.assignment.interval.ms": 0,
    "group.share.assignor.offload.enable": "false",
    "share.coordinator.state.topic.num.partitions": 3,
    "num.partitions": 1,
    "log.retention.check.interval.ms": 1000,
}


class Kafka:
    """Brokers 1 to size, each a controller as well."""

    def __init__(self, directory: pathlib.Path, libraries: pathlib.Path, size: int = 3, protocol: str = "PLAINTEXT",
                 configs: dict[str, str] | None = None) -> None:
        self.protocol = protocol
        self.configs = configs or {}
        self.directory = directory
        self.classes = f"{libraries}/*"
        self.ports = PortLease()
        self.addresses = {n: f"127.0.0.1:{self.ports.take()}" for n in range(1, size + 1)}
        self.controllers = {n: f"127.0.0.1:{self.ports.take()}" for n in self.addresses}
        self.processes: list[subprocess.Popen[bytes]] = []

    def write_config(self, number: int) -> pathlib.Path:
        voters = ",".join(f"{n}@{address}" for n, address in self.controllers.items())
        keys = {
            "process.roles": "broker,controller",
            "node.id": number,
            "controller.quorum.voters": voters,
            "listeners": f"{self.protocol}://{self.addresses[number]},CONTROLLER://{self.controllers[number]}",
            "controller.listener.names": "CONTROLLER",
            "log.dirs": self.directory / f"data{number}",
            "inter.broker.listener.name": self.protocol,
            "listener.security.protocol.map": f"{self.protocol}:{self.protocol},CONTROLLER:PLAINTEXT",
            "offsets.topic.replication.factor": len(self.addresses),
            "transaction.state.log.replication.factor": len(self.addresses),
            "transaction.state.log.min.isr": 1,
            "share.coordinator.state.topic.replication.factor": len(self.addresses),
            "share.coordinator.state.topic.min.isr": 1,
            "default.replication.factor": len(self.addresses),
            **CONFIGS,
            **self.configs,
        }
        path = self.directory / f"{number}.properties"
        path.write_text("".join(f"{key}={value}\n" for key, value in keys.items()))
        return path

    def start(self, jvm: Sequence[str] = SMALL_JVM) -> Self:
        environment = {**os.environ, "LOG_DIR": str(self.directory)}
        java = [*jvm, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", self.classes]
        for number in self.addresses:
            config = self.write_config(number)
            subprocess.run([*java, "kafka.tools.StorageTool", "format", "-t", CLUSTER_ID, "-c", str(config),
                            "--ignore-formatted"],
                           check=True, capture_output=True, env=environment)
            with open(self.directory / f"kafka{number}.log", "ab") as log:
                self.processes.append(subprocess.Popen([*java, "kafka.Kafka", str(config)], env=environment,
                                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        for address in self.addresses.values():
            self.wait_for_port(address)
        return self

    def wait_for_port(self, address: str) -> None:
        host, port = address.rsplit(":", 1)
        deadline = time.monotonic() + START_SECONDS
        while True:
            if any(process.poll() is not None for process in self.processes):
                raise RuntimeError(f"a broker of Apache Kafka ended; see its log in {self.directory}")
            try:
                socket.create_connection((host, int(port)), 1).close()
                return
            except OSError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def kill(self) -> None:
        """Leaves the data for another start()."""
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()
        self.processes.clear()

    def end(self) -> None:
        self.kill()
        self.ports.release()
