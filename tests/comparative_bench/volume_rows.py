"""The rows of lasting loads. Each has a new volume and new clusters, whose topics stay full through all rounds."""
import concurrent.futures
import contextlib
import dataclasses
import functools
import multiprocessing
import time
from collections.abc import Callable, Iterator

import lead_in
import machine
import volume
from ceiling import random_batch
from contest import LIBRDKAFKA_QUEUE, P50, P99, Bench
from full_topic import FullTopic, measure
from results import OURS
from systems import Answer, Flotilla, Kafka, KafkaSpeaker, System, run_generator
from traffic import Cap
from usage import percent, stage_means

CAP = Cap(3000, 125_000_000)
SEGMENT_BYTES = {12: 32 << 20, 100: 8 << 20}  # by partitions
SLOW_SEGMENT_BYTES = 3 << 20  # single messages must fill one in the shortest load
SECONDS_MIN, SECONDS_MAX = 5, 150
SHORT_DIVISOR = 4  # of a load's length, in the rows that have many variants
RETENTION_CHECK_MS = 500
WARM_FACTOR = 4  # times the warm-up of other loads, for each broker
WARM_STEP_SECONDS = 10
WARM_STEPS = 3  # in a row, because the JIT compilers work in bursts
MANY_SHARDS = 16
BATCHES = {16: (100, 150), 64: (1024, 62), 1000: (1024, 960)}  # size and count of the records, by KB
SINGLE_RATE = 1000
SINGLE: dict[str, object] = {"size": 1024, "rate": SINGLE_RATE, "spread": 1, "linger.ms": 0}
BULK: dict[str, object] = {"size": 60_000, "rate": 1000, "spread": 1, "linger.ms": 100}

Load = Callable[[FullTopic, int], Answer]  # takes the seconds
FULL_SPEED: Load = functools.partial(FullTopic.produce, flags={"size": 1024})


def unmeasured(topic: FullTopic, load: Load, seconds: int) -> Answer:
    with topic.consumed():
        return load(topic, seconds)


class Stand:
    """A volume with the clusters of one row."""

    def __init__(self, bench: Bench, stack: contextlib.ExitStack, is_capped: bool) -> None:
        places = bench.places
        relay = places.build / "tests/comparative_bench/bench_relay" if is_capped else None
        self.volume = stack.enter_context(volume.mounted(places.home / "volume.img", places.work, relay))
        self.bench = dataclasses.replace(bench, places=dataclasses.replace(places, work=self.volume.directory))
        self.stack, self.is_capped = stack, is_capped
        self.seconds = bench.lasting_seconds
        self.short_seconds = max(SECONDS_MIN, self.seconds // SHORT_DIVISOR)
        self.disk_rate = 0.0
        self.topics: dict[System, list[FullTopic]] = {}  # the load goes to the first

    def start(self, system: KafkaSpeaker, partitions: int, segment_bytes: int = 0) -> None:
        if isinstance(system, Kafka):
            system.configure("log.initial.task.delay.ms", RETENTION_CHECK_MS)
        system.configure("log.retention.check.interval.ms" if isinstance(system, Kafka) else "retention.check.ms",
                         RETENTION_CHECK_MS)
        self.topics[system] = [FullTopic(system.start(), "lasting", partitions, segment_bytes or SEGMENT_BYTES[partitions])]

    def start_all(self, size: int, partitions: int, has_kafka: bool, segment_bytes: int = 0) -> None:
        self.bench.peers = ["kafka"] if has_kafka and "kafka" in self.bench.peers else []
        for system in self.stack.enter_context(self.bench.clusters(size)):
            assert isinstance(system, KafkaSpeaker)
            self.start(system, partitions, segment_bytes)

    def start_unrecycled(self, name: str, size: int, partitions: int) -> None:
        system = self.stack.enter_context(Flotilla(name, self.bench.places, size))
        system.configure("segment.recycle.ms", 0)
        self.start(system, partitions)

    def restart_under_cap(self) -> None:
        """The topics were filled without the cap, to save time. No broker may remember that faster device."""
        for system in self.topics:
            system.stop()
        self.volume.synced_traffic()
        self.volume.limit(CAP)
        for system, (topic, *_) in self.topics.items():
            system.start().await_leaders(topic.name, topic.partitions)

    def warm_up(self, topic: FullTopic, load: Load) -> None:
        """Runs the load without measuring it, until Kafka's JIT compilers rest."""
        deadline = time.monotonic() + WARM_FACTOR * topic.system.size * self.bench.warm_seconds
        warm_steps = 0
        while True:
            usage = unmeasured(topic, load, WARM_STEP_SECONDS)["usage"]
            warm_steps = warm_steps + 1 if usage.is_warm else 0
            if warm_steps == WARM_STEPS or time.monotonic() > deadline:
                return
            print(f"warming {topic.system.name} up: JIT {percent(usage.jit)}", flush=True)

    def contest(self, load: Load, seconds: int) -> Iterator[tuple[System, Answer]]:
        if self.is_capped:
            self.restart_under_cap()
        for system, topics in self.topics.items():
            if isinstance(system, Kafka):
                self.warm_up(topics[0], load)
        for system in self.bench.turns(list(self.topics)):
            topics = self.topics[system]
            if isinstance(system, Flotilla):
                lead_in.run(functools.partial(unmeasured, topics[0], load), system.wal_file_bytes)
            stages = system.stage_totals()
            answer = measure(self.volume, topics, functools.partial(load, topics[0], seconds))
            means = stage_means(stages, system.stage_totals())
            if means:
                print(f"{system.name}, mean ms of stages:", *(f"{key} {mean * 1000:.2f}" for key, mean in means.items()))
            yield system, {**answer, "replicas": system.size}

    def plain_rate(self, writers: machine.Writers, seconds: int) -> float:
        """Returns the bytes a second of plain writers on the volume."""
        return machine.rolling_writers_rate(self.volume.directory, seconds, writers, SEGMENT_BYTES[12])

    def measure_disk(self) -> None:
        """Serves the rows that have no cap, and no plain writers of their own."""
        self.disk_rate = self.plain_rate(machine.Writers(), 1)

    def without_broker(self, flags: dict[str, object], seconds: int) -> Answer:
        """Runs a load against librdkafka's mock broker, which has no disk and no consumer. This shows the client's own limit."""
        flags = {**flags, "test.mock.num.brokers": 1, "topic": "mock", "partitions": 4, "seconds": seconds}
        return run_generator([str(self.bench.places.build / "tests/comparative_bench/bench_load"), "produce",
                              *(f"{key}={value}" for key, value in flags.items())])

    def note(self, work: str, name: str, answer: Answer) -> None:
        traffic, seconds, size = answer["traffic"], answer["seconds"], answer["bytes"]
        if answer["usage"].disk is None:
            answer["usage"].disk = answer["usage"].written_rate / self.disk_rate
        self.bench.note(work, "MB/s", name, answer["durable_rate"] / 1e6, answer)
        figures = {"bytes to disk for a byte of a replica": traffic.written_bytes / size / answer["replicas"],
                   "write requests/s": traffic.writes / seconds, "cache flushes/s": traffic.flushes / seconds,
                   "CPU s a GB": answer["cpu"] * 1e9 / size}
        if "p99" in answer:
            figures |= {P50: answer["p50"], P99: answer["p99"]}
        elif self.is_capped:
            figures["% of the bandwidth acknowledged"] = 100 * answer["durable_rate"] / CAP.bandwidth
        for unit, value in figures.items():
            self.bench.note(work, unit, name, value)


def repeating(kilobytes: int, connections: int = 1) -> Load:
    """One connection stands for one Java producer. More requests in flight would hide the cost of small flushes."""
    return functools.partial(FullTopic.repeat, batch=random_batch(*BATCHES[kilobytes]), connections=connections)


def paced(megabytes: int) -> Load:
    flags: dict[str, object] = {"size": 1024, "rate": megabytes * 10**6 // 1024, "spread": 1, "linger.ms": 5}
    return functools.partial(FullTopic.produce, flags=flags)


def unrecycled(stand: Stand, partitions: int, kilobytes: int) -> None:
    stand.start_unrecycled(OURS, 1, partitions)
    for system, answer in stand.contest(repeating(kilobytes), stand.seconds):
        stand.note(f"capped, {partitions} partitions, {kilobytes} KB batches, no recycling", system.name, answer)


def recycling(stand: Stand, work: str, size: int, load: Load) -> None:
    """Shows how much of the difference to the baseline is due to recycling."""
    stand.measure_disk()
    stand.start_all(size, 12, has_kafka=False)
    stand.start_unrecycled("no recycling", size, 12)
    for system, answer in stand.contest(load, stand.short_seconds):
        stand.note(work, system.name, answer)


def capped(stand: Stand, partitions: int, kilobytes: int) -> None:
    stand.start_all(1, partitions, has_kafka=True)
    for system, answer in stand.contest(repeating(kilobytes), stand.seconds):
        stand.note(f"capped, {partitions} partitions, {kilobytes} KB batches", system.name, answer)


def compare_shards(stand: Stand, partitions: int, load_name: str, load: Load, unit: str, figure: Callable[[Answer], float]) -> None:
    bench, work = stand.bench, f"capped, {partitions} partitions, {load_name}"
    builds = {OURS: bench.places.build} | ({"baseline": bench.baseline} if bench.baseline else {})
    variants: dict[System, tuple[str, int]] = {}
    for name, programs in builds.items():
        for count in (1, MANY_SHARDS):
            broker = stand.stack.enter_context(Flotilla(f"{name} {count}", bench.places, 1, programs=programs, shards=count))
            stand.start(broker, partitions)
            variants[broker] = name, count
    values: dict[tuple[str, int], list[float]] = {variant: [] for variant in variants.values()}
    for system, answer in stand.contest(load, stand.short_seconds):
        name, count = variants[system]
        stand.note(f"{work}, {count} shard{'s' * (count > 1)}", name, answer)
        values[name, count].append(figure(answer))
    for name in builds:
        for one, many in zip(values[name, 1], values[name, MANY_SHARDS], strict=True):
            bench.note(f"{work}, {MANY_SHARDS} shards", unit, name, many / one)


def shards(stand: Stand, partitions: int, kilobytes: int) -> None:
    compare_shards(stand, partitions, f"{kilobytes} KB batches", repeating(kilobytes),
                   "share of one shard's rate", lambda answer: answer["durable_rate"])


def shards_part(stand: Stand, megabytes: int) -> None:
    compare_shards(stand, 100, f"{megabytes} MB/s of 1 KiB, linger 5 ms", paced(megabytes),
                   "times one shard's write requests", lambda answer: answer["traffic"].writes / answer["seconds"])


def part(stand: Stand, partitions: int, megabytes: int) -> None:
    work = f"{'capped' if stand.is_capped else 'lasting'}, {partitions} partitions, {megabytes} MB/s of 1 KiB, linger 5 ms"
    if not stand.is_capped:
        stand.measure_disk()
    stand.start_all(1, partitions, has_kafka=True)
    for system, answer in stand.contest(paced(megabytes), stand.short_seconds):
        stand.note(work, system.name, answer)


def ceiling(stand: Stand) -> None:
    stand.start_all(3, 12, has_kafka=True)
    writers = machine.writers_like(12, 3, 12 * 10 * 16384)
    for system, answer in stand.contest(repeating(16, connections=2), stand.seconds):
        answer["usage"].disk = answer["usage"].written_rate / stand.plain_rate(writers, stand.bench.seconds)
        stand.note("lasting ceiling, 100 B in 16 KB batches", system.name, answer)


def alone(stand: Stand) -> None:
    work, writers = "lasting, one broker, 1 KiB", machine.writers_like(12, 1, LIBRDKAFKA_QUEUE * 1024)
    stand.start_all(1, 12, has_kafka=True)
    for system, answer in stand.contest(FULL_SPEED, stand.seconds):
        plain = stand.plain_rate(writers, stand.short_seconds)
        answer["usage"].disk = answer["usage"].written_rate / plain
        stand.note(work, system.name, answer)
        stand.bench.note(work, f"MB/s of {writers.files} plain writers", system.name, plain / 1e6)
        stand.bench.note(work, "% of the plain writers' rate", system.name, 100 * answer["durable_rate"] / plain)
        if system.name == OURS:
            mock = stand.without_broker({"size": 1024}, stand.bench.seconds)
            stand.bench.note(work, "MB/s of the client's mock broker", OURS, mock["count"] * 1024 / mock["seconds"] / 1e6)


@contextlib.contextmanager
def bulk_load(topics: list[FullTopic], seconds: int) -> Iterator[None]:
    """Loads the topics for a second longer, because two clients do not begin at the same moment."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        loads = [pool.submit(topic.produce, seconds + 1, BULK) for topic in topics]
        yield
        for load in loads:
            load.result()


def latency(stand: Stand, has_bulk: bool) -> None:
    def load(topic: FullTopic, seconds: int) -> Answer:
        begin, cpu = time.monotonic(), topic.system.cpu_seconds()
        with bulk_load(stand.topics[topic.system][1:], seconds):
            answer = topic.produce(seconds, SINGLE)
        return {**answer, "seconds": time.monotonic() - begin, "cpu": topic.system.cpu_seconds() - cpu}

    work, seconds = "lasting, one broker, 1,000 messages/s" + " beside 60 MB/s" * has_bulk, stand.short_seconds
    # In this process, the plain writer would wait for the consumer's hold on the interpreter.
    writer = stand.stack.enter_context(multiprocessing.get_context("spawn").Pool(1))
    stand.measure_disk()
    stand.start_all(1, 12, has_kafka=not has_bulk, segment_bytes=SLOW_SEGMENT_BYTES)
    if has_bulk:
        for topics in stand.topics.values():
            topics.append(FullTopic(topics[0].system, "bulk", 12, SEGMENT_BYTES[12]))
    for system, answer in stand.contest(load, seconds):
        bulk = stand.topics[system][1:]
        with bulk[0].consumed() if bulk else contextlib.nullcontext(), bulk_load(bulk, seconds * (2 if system.name == OURS else 1)):
            plain = writer.apply(machine.paced_writer_p99_milliseconds, (stand.volume.directory, SINGLE_RATE, seconds))
            if system.name == OURS:
                stand.bench.note(work, "p99 ms of the client's mock broker", OURS, stand.without_broker(SINGLE, seconds)["p99"])
        stand.note(work, system.name, answer)
        stand.bench.note(work, "p99 ms of a plain writer that flushes", system.name, plain)
        stand.bench.note(work, "times the plain writer's p99", system.name, answer["p99"] / plain)


Rows = dict[str, Callable[[Stand], None]]


def variants_of(row: Callable[..., None], pattern: str, key: str, values: list[int]) -> Rows:
    return {pattern.format(partitions, value): functools.partial(row, partitions=partitions, **{key: value})
            for partitions in SEGMENT_BYTES for value in values}


CAPPED_GROUPS = {"capped": variants_of(capped, "capped_{}_{}kb", "kilobytes", [64, 16]),
                 "unrecycled": variants_of(unrecycled, "unrecycled_{}_{}kb", "kilobytes", [16]),
                 "shards": variants_of(shards, "shards_{}_{}kb", "kilobytes", [64, 16]),
                 "shards_part": {f"shards_part_{rate}mb": functools.partial(shards_part, megabytes=rate) for rate in (4, 20)},
                 "capped_part": variants_of(part, "capped_part_{}_{}mb", "megabytes", [20, 60])}
GROUPS: dict[str, Rows] = {
    "uncapped": {"lasting_ceiling": ceiling, "lasting_alone": alone, "lasting_p99": functools.partial(latency, has_bulk=False),
                 "lasting_p99_bulk": functools.partial(latency, has_bulk=True)},
    "recycling": {
        "recycling_ceiling": functools.partial(recycling, work="three brokers, 16 KB batches", size=3, load=repeating(16, connections=2)),
        "recycling_alone": functools.partial(recycling, work="one broker, 1 KiB from librdkafka", size=1, load=FULL_SPEED),
        "recycling_prepared": functools.partial(recycling, work="one broker, 1 KiB in prepared batches of 1 MB", size=1,
                                                load=repeating(1000))},
    "part": variants_of(part, "part_{}_{}mb", "megabytes", [20, 60]), **CAPPED_GROUPS}
ROWS = {name: row for rows in GROUPS.values() for name, row in rows.items()}
CAPPED_ROWS = {name for rows in CAPPED_GROUPS.values() for name in rows}


def lacks() -> dict[str, str]:
    """Returns the rows that cannot run here, each with the thing that it needs."""
    return {name: lack for name in ROWS if (lack := volume.lack(name in CAPPED_ROWS))}


def run(bench: Bench, name: str) -> None:
    with contextlib.ExitStack() as stack:
        ROWS[name](Stand(bench, stack, name in CAPPED_ROWS))
