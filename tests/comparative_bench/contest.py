"""The rules of the benchmark: who runs when, how Kafka is warmed up, and how a load becomes figures."""
import contextlib
import dataclasses
import itertools
import pathlib
import time
from collections.abc import Callable, Iterator
from typing import Any

import machine
from results import OURS, Results, rounded
from systems import Answer, Flotilla, Kafka, KafkaSpeaker, Nats, Places, System, topic_on
from usage import Usage, percent

RATE = "1,000 messages/s"
CPU = "CPU s per million"
P50, P99 = "p50 ms", "p99 ms"
PLAIN_AGE_SECONDS = 40  # after which the plain writers run again
FAR_SHARE = 0.05  # of the disk; a load below it needs no new run of the plain writers, which would disturb latencies
LIBRDKAFKA_QUEUE = 100_000  # messages that a producer has in flight at most
LARGE_WRITERS = machine.Writers()

Topic = dict[str, Any]  # the flags of a load that name its topic
Load = Callable[[System, Topic], Answer]


def with_partitions(systems: list[System]) -> list[System]:
    return [system for system in systems if isinstance(system, KafkaSpeaker)]


def with_flushing(systems: list[System]) -> list[System]:
    return systems + [system.flushing() for system in systems if isinstance(system, Kafka)]


def turns_of_round(systems: list[System], number: int) -> Iterator[System]:
    """Yields each system on a calm machine. Each round begins with another system."""
    first = number % len(systems)
    for system in systems[first:] + systems[:first]:
        machine.calm()
        yield system


@dataclasses.dataclass
class Bench:
    places: Places
    rounds: int
    seconds: int
    warm_seconds: int  # the longest warm-up of Kafka for one load
    peers: list[str]
    baseline: pathlib.Path | None  # another build of Flotilla
    kafka_configs: dict[str, int]
    lasting_seconds: int = 60
    results: Results = dataclasses.field(default_factory=Results)
    topic_numbers: Iterator[int] = dataclasses.field(default_factory=itertools.count)
    plain_runs: dict[machine.Writers, tuple[float, float]] = dataclasses.field(default_factory=dict)  # last rate, its time

    @contextlib.contextmanager
    def clusters(self, size: int) -> Iterator[list[System]]:
        """Yields a cluster of each contestant, Flotilla's first. None is started."""
        with contextlib.ExitStack() as stack:
            systems: list[System] = [stack.enter_context(Flotilla(OURS, self.places, size))]
            if "kafka" in self.peers:
                systems.append(kafka := stack.enter_context(Kafka("Kafka", self.places, size)))
                for name, value in self.kafka_configs.items():
                    kafka.configure(name, value)
            if "nats" in self.peers:
                systems.append(stack.enter_context(Nats("NATS", self.places, size)))
            if self.baseline:
                systems.append(stack.enter_context(Flotilla("baseline", self.places, size, programs=self.baseline)))
            yield systems

    def turns(self, systems: list[System]) -> Iterator[System]:
        """Yields each system once a round."""
        for number in range(self.rounds):
            yield from turns_of_round(systems, number)

    def fresh_topic(self, system: System, partitions: int) -> contextlib.AbstractContextManager[Topic]:
        return topic_on([system], f"fresh-{next(self.topic_numbers)}", partitions)

    def warm(self, system: System, partitions: int, loads: list[Load], seconds: float) -> None:
        """Repeats the loads until the JIT compilers rest during all of them, or the seconds have passed."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            with self.fresh_topic(system, partitions) as topic:
                usage = max((load(system, topic)["usage"] for load in loads), key=lambda usage: usage.jit)
            print(f"warming {system.name} up: JIT {percent(usage.jit)}", flush=True)
            if usage.is_warm:
                return

    def warm_kafka(self, systems: list[System], partitions: int, load: Load) -> None:
        if kafka := next((system for system in systems if isinstance(system, Kafka)), None):
            self.warm(kafka, partitions, [load], self.warm_seconds)

    def contest(self, systems: list[System], partitions: int, load: Load) -> Iterator[tuple[System, Answer]]:
        """Warms Kafka up, and yields the answer of each turn. A disk's speed can depend on the data that earlier turns
        have left, so each turn has a new topic."""
        self.warm_kafka(systems, partitions, load)
        for system in self.turns(systems):
            with self.fresh_topic(system, partitions) as topic:
                machine.calm()
                answer = load(system, topic)
            yield system, answer

    def producer(self, flags: dict[str, object]) -> Load:
        def load(system: System, topic: Topic) -> Answer:
            own: Answer = {**topic, "seconds": self.seconds, **flags}
            writers = machine.writers_like(own["partitions"], system.size, LIBRDKAFKA_QUEUE * own["size"])
            return {**system.load("produce", own), "writers": LARGE_WRITERS if "rate" in flags else writers}

        return load

    def run_plain_writers(self, writers: machine.Writers, seconds: int) -> float:
        """Returns their bytes a second."""
        machine.calm()
        rate = machine.plain_writers_megabytes(self.places.work, seconds, writers) * 1e6
        print(f"{writers.files} plain writers that flush every {writers.flush_bytes >> 10:,} KiB: {rate / 1e6:.0f} MB/s",
              flush=True)
        self.plain_runs[writers] = rate, time.monotonic()
        return rate

    def disk_share(self, usage: Usage, writers: machine.Writers) -> float:
        rate, measured = self.plain_runs.get(writers, (0, 0))
        if not rate or usage.written_rate > FAR_SHARE * rate and time.monotonic() - measured > PLAIN_AGE_SECONDS:
            rate = self.run_plain_writers(writers, self.seconds)
        share = usage.written_rate / rate
        if usage.read_rate > FAR_SHARE * rate:
            share += usage.read_rate / (machine.plain_readers_megabytes(self.places.work) * 1e6)
        return share

    def note(self, work: str, unit: str, system: str, value: float, answer: Answer | None = None) -> None:
        """Keeps a figure. With the answer of its load, the figure also says what limited the load. The answer's
        "writers" are the plain writers of the load's shape."""
        usage: Usage | None = answer["usage"] if answer else None
        if answer and usage and usage.disk is None and machine.disk_counters(self.places.work):
            usage.disk = self.disk_share(usage, answer.get("writers", LARGE_WRITERS))
        print(f"{work}: {system} {rounded(value)} {unit}" + (f"; {usage.verdict()}" if usage else ""), flush=True)
        self.results.add(work, unit, system, value, usage)

    def note_throughput(self, work: str, system: System, answer: Answer) -> None:
        self.note(work, RATE, system.name, answer["rate"] / 1000, answer)
        self.note(work, CPU, system.name, answer["cpu"] * 1e6 / answer["count"])

    def note_latency(self, work: str, system: System, answer: Answer) -> None:
        self.note(work, P50, system.name, answer["p50"], answer)
        self.note(work, P99, system.name, answer["p99"], answer)
