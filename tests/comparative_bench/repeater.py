"""Prepares the requests that bench_repeat sends again and again, and checks what the brokers made of them."""
import collections
import os

import machine
from cluster import wait_for
from messages import Client
from systems import PATIENCE_SECONDS, Answer, LoadError, System
from transactional import Brokers, first_error, succeed
from usage import stage_means

PRODUCE_VERSION, FETCH_VERSION = 7, 4
FETCH_PARTITION_BYTES = 1 << 20  # the default of Kafka's consumer
FETCH_BYTES = 50 << 20
LATEST, EARLIEST = -1, -2

Fields = dict[str, object]


class Repeater:
    """Each request has the same batch for every partition that its broker leads, as a busy Java producer's has."""

    def __init__(self, system: System, topic: str, partitions: int, batch: bytes) -> None:
        """Returns when each partition has acknowledged one batch: Kafka's followers are slow to find a new topic."""
        self.system, self.topic, self.partitions, self.batch = system, topic, partitions, batch
        self.records = int.from_bytes(batch[57:61])
        self.ports = {number: int(address.split(":")[1]) for number, address in system.addresses.items()}
        self.brokers = Brokers(self.ports.values())
        self.led = wait_for(self.find_leaders, f"the leaders of {topic}", PATIENCE_SECONDS)
        for own in self.led.values():
            self.ask(own, "produce", PRODUCE_VERSION, self.produce_fields(own))

    def find_leaders(self) -> dict[int, list[int]]:
        """Returns the partitions for each leader's port, or nothing while a replica is not in sync."""
        found = self.brokers.ask_port(self.ports[1], "metadata", 9, topics=[{"name": self.topic}],
                                      allow_auto_topic_creation=False)["topics"][0]["partitions"]
        led = collections.defaultdict(list)
        for each in found:
            if each["leader_id"] in self.ports and len(each["isr_nodes"]) == self.system.size:
                led[self.ports[each["leader_id"]]].append(each["partition_index"])
        return led if sum(map(len, led.values())) == self.partitions else {}

    def ask(self, own: list[int], name: str, version: int, fields: Fields) -> Answer:
        answer: Answer = self.brokers.ask((self.topic, own[0]), name, version, **fields)
        succeed(first_error(answer))
        return answer

    def produce_fields(self, own: list[int]) -> Fields:
        return {"acks": -1, "timeout_ms": PATIENCE_SECONDS * 1000, "topic_data": [
            {"name": self.topic, "partition_data": [{"index": index, "records": self.batch} for index in own]}]}

    def fetch_fields(self, own: list[int]) -> Fields:
        """Asks for whole batches, because Kafka would fill the rest with a piece that no client can use."""
        size = FETCH_PARTITION_BYTES - FETCH_PARTITION_BYTES % len(self.batch)
        return {"max_wait_ms": 500, "min_bytes": 1, "max_bytes": FETCH_BYTES, "topics": [
            {"topic": self.topic,
             "partitions": [{"partition": index, "fetch_offset": 0, "partition_max_bytes": size} for index in own]}]}

    def offsets(self, timestamp: int) -> dict[int, int]:
        answers = [self.ask(own, "list_offsets", 1, {"replica_id": -1, "topics": [
            {"name": self.topic, "partitions": [{"partition_index": index, "timestamp": timestamp} for index in own]}]})
            for own in self.led.values()]
        return {each["partition_index"]: each["offset"] for answer in answers for each in answer["topics"][0]["partitions"]}

    def stored_records(self) -> int:
        return sum(self.offsets(LATEST).values())

    def command(self, name: str, version: int, requests: list[Fields], arguments: list[object]) -> list[str]:
        command = [self.system.places.build / "tests/comparative_bench/bench_repeat", *arguments]
        for port, fields in zip(self.led, requests, strict=True):
            path = self.system.directory / f"{port}.request"
            path.write_bytes(Client(port).encode(name, version, **fields))
            command += [port, path]
        return list(map(str, command))

    def produce_command(self, seconds: float, bytes_max: int, connections: int = 2, depth: int = 5) -> list[str]:
        return self.command("produce", PRODUCE_VERSION, list(map(self.produce_fields, self.led.values())),
                            [seconds, bytes_max, connections, depth, "copy"])

    def remove_requests(self) -> None:
        """Deletes the files of a command, which a sync would add to the brokers' writes."""
        for path in self.system.directory.glob("*.request"):
            path.unlink()

    def repeat(self, command: list[str]) -> Answer:
        machine.calm()
        return self.system.measure(command)

    def counted(self, answer: Answer, count: float) -> Answer:
        if count < self.records:
            raise LoadError(f"{self.system.name} served no batch of {self.topic}")
        return {**answer, "count": count, "rate": count / answer["seconds"]}

    def produce(self, seconds: float, connections: int = 2, depth: int = 5) -> Answer:
        """Keeps depth requests in flight on each of the connections to each leader. Only records that the end offsets
        confirm count. "stages" has the mean seconds of each stage that the brokers time. With a device, "amplification"
        has the bytes that it got until a sync, for each byte of a replica."""
        stored, stages = self.stored_records(), self.system.stage_totals()
        os.sync()
        before = machine.disk_counters(self.system.directory)
        answer = self.repeat(self.produce_command(seconds, self.system.bytes_max(), connections, depth))
        stored = self.stored_records() - stored
        sent = self.records * sum(count * len(own) for count, own in zip(answer["responses"], self.led.values(), strict=True))
        if stored < sent:
            print(f"{self.system.name} refused {sent - stored:,} of {sent:,} records, which do not count.", flush=True)
        answer = self.counted(answer, min(sent, stored))
        answer["stages"] = stage_means(stages, self.system.stage_totals())
        answer["writers"] = machine.writers_like(self.partitions, self.system.size,
                                                 self.partitions * connections * depth * len(self.batch))
        os.sync()
        if before and (after := machine.disk_counters(self.system.directory)):
            replica_bytes = stored / self.records * len(self.batch) * self.system.size
            answer["amplification"] = (after.written_bytes - before.written_bytes) / replica_bytes
        return answer

    def fetch(self, seconds: float, connections: int = 4, discards: bool = False) -> Answer:
        """Reads the first megabyte of each partition again and again, from memory. The received bytes give the count."""
        for own in self.led.values():
            self.ask(own, "fetch", FETCH_VERSION, self.fetch_fields(own))
        answer = self.repeat(self.command("fetch", FETCH_VERSION, list(map(self.fetch_fields, self.led.values())),
                                          [seconds, 0, connections, 1, "discard" if discards else "copy"]))
        return self.counted(answer, answer["response_bytes"] / len(self.batch) * self.records)
