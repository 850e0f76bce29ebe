"""The rows of the benchmark. All clusters of a row run at once and take the same load in turn."""
import concurrent.futures
import contextlib
import dataclasses
import functools
import itertools
import pathlib
import time
from collections.abc import Callable, Iterator

import machine
import takeover
from results import OURS, Results, rounded
from systems import Answer, Flotilla, Kafka, KafkaSpeaker, Nats, Places, RabbitMq, System, run_generator, topic_on

RATE = "1,000 messages/s"
CPU = "CPU s per million"
P50, P99 = "p50 ms", "p99 ms"
SIZES = {100: "100 B", 1024: "1 KiB"}
MANY_PARTITIONS = 10_000
COLD_MESSAGES = 1_000_000
LONG_FACTOR = 7  # times the length of other loads
IDLE_SECONDS = 3
GROUP_MEMBERS, GROUP_PARTITIONS = 500, 1000
# No broker pauses on purpose, and no group of an earlier round expires.
GROUP_CONFIGS = {"group.initial.rebalance.delay.ms": 0, "group.consumer.assignment.interval.ms": 0,
                 "group.consumer.session.timeout.ms": 600_000, "group.consumer.max.session.timeout.ms": 600_000}
MANY_IDS = 10_000
KAFKA_WARM_SECONDS = 30  # of each kind of transaction
QUEUE_LOADS: dict[str, dict[str, object]] = {
    "jobs, 4 workers that acknowledge 500 at a time": {"workers": 4, "take": 500},
    "jobs, 16 workers that acknowledge each": {"workers": 16},
    "jobs of 10 ms, 200 workers, 1 % poison": {"workers": 200, "work-ms": 10, "poison-every": 100}}
WARM_TRIES, WARM_MS = 12, 25  # a system is warm when single messages have such a p99
# librdkafka pauses for a second whenever its queue is full; a consumer with the default queue measures these pauses.
DEEP_QUEUE = {"queued.min.messages": 10_000_000, "queued.max.messages.kbytes": 2_000_000}


@dataclasses.dataclass
class Bench:
    places: Places
    rounds: int
    seconds: int
    peers: list[str]
    baseline: pathlib.Path | None  # another build of Flotilla
    kafka_configs: dict[str, int]
    results: Results = dataclasses.field(default_factory=Results)
    topic_numbers: Iterator[int] = dataclasses.field(default_factory=itertools.count)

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
        """Yields each system once a round, on a calm machine. Each round begins with another system."""
        for number in range(self.rounds):
            first = number % len(systems)
            for system in systems[first:] + systems[:first]:
                machine.calm()
                yield system

    def fresh_turns(self, systems: list[System], partitions: int) -> Iterator[tuple[System, dict[str, object]]]:
        """Like turns(), with a new topic for each. A disk's speed can depend on the data that earlier turns have left."""
        for system in self.turns(systems):
            with topic_on([system], f"fresh-{next(self.topic_numbers)}", partitions) as topic:
                machine.calm()
                yield system, topic

    def note(self, work: str, unit: str, system: str, value: float) -> None:
        print(f"{work}: {system} {rounded(value)} {unit}", flush=True)
        self.results.add(work, unit, system, value)

    def note_throughput(self, work: str, system: System, answer: Answer) -> None:
        self.note(work, RATE, system.name, answer["rate"] / 1000)
        self.note(work, CPU, system.name, answer["cpu"] * 1e6 / answer["count"])

    def note_client(self, work: str, system: System, answer: Answer) -> None:
        self.note(work, "cores of the client", system.name, answer["client_cpu"] / answer["seconds"])

    def produce(self, system: System, flags: dict[str, object]) -> Answer:
        return system.load("produce", {"seconds": self.seconds, **flags})


def with_partitions(systems: list[System]) -> list[System]:
    return [system for system in systems if isinstance(system, KafkaSpeaker)]


def warm_up(systems: list[System]) -> None:
    """Starts the clusters and runs each kind of load. Kafka gets more time, because its JVM compiles meanwhile."""
    for system in systems:
        seconds = 7 if isinstance(system, Kafka) else 1
        with topic_on([system.start()], "warm", 12) as topic:
            sent = system.load("produce", {**topic, "seconds": seconds})
            for _ in range(WARM_TRIES):
                if system.load("produce", {**topic, "seconds": seconds, "rate": 1000, "linger.ms": 0})["p99"] < WARM_MS:
                    break
            system.load("produce", {**topic, "seconds": seconds, "size": 1024})
            if isinstance(system, KafkaSpeaker):
                system.load("consume", {**topic, **DEEP_QUEUE, "count": sent["count"]})


def throughput(bench: Bench, systems: list[System]) -> None:
    for size, size_name in SIZES.items():
        for partitions in (1, 12, 100):
            runners = systems if partitions == 1 else with_partitions(systems)
            work = f"produce {size_name}, {partitions} partition{'s' * (partitions > 1)}"
            for system, topic in bench.fresh_turns(runners, partitions):
                answer = bench.produce(system, {**topic, "size": size})
                bench.note_throughput(work, system, answer)
                if partitions == 12:
                    bench.note_client(work, system, answer)


def consumed(bench: Bench, systems: list[System]) -> None:
    """Measures a load that a consumer follows. The leader then leaves all of it in the page cache."""
    for system, topic in bench.fresh_turns(with_partitions(systems), 12):
        flags = {**topic, "size": 1024, "count": COLD_MESSAGES}
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            consumer = pool.submit(system.load, "consume", {**flags, **DEEP_QUEUE})
            system.load("produce", flags)
        bench.note_throughput("produce and consume 1 KiB, 12 partitions", system, consumer.result())


def lasting(bench: Bench, systems: list[System]) -> None:
    """Measures a load that outlasts the caches of kernel and disk."""
    seconds = LONG_FACTOR * bench.seconds
    work = f"produce 1 KiB, 12 partitions, for {seconds} s"
    stored = []
    for system, topic in bench.fresh_turns(with_partitions(systems), 12):
        answer = bench.produce(system, {**topic, "size": 1024, "seconds": seconds})
        bench.note_throughput(work, system, answer)
        if system.name == OURS:
            stored.append(answer["rate"] * 1024 * system.size / 1e6)
    for megabytes, _ in zip(stored, bench.turns(systems[:1]), strict=True):
        bench.note(work, "share of three plain writers' rate", OURS,
                   megabytes / machine.plain_writers_megabytes(bench.places.work, seconds))


def latency(bench: Bench, systems: list[System]) -> None:
    with topic_on(systems, "latency", 12) as topic:
        machine.await_steady_disk(bench.places.work)
        for rate, linger in ((1000, 0), (10_000, 1), (10_000, 5)):
            work = f"{rate:,} messages/s, linger {linger} ms"
            for system in bench.turns(systems if linger < 5 else with_partitions(systems)):
                answer = bench.produce(system, {**topic, "rate": rate, "linger.ms": linger})
                bench.note(work, P50, system.name, answer["p50"])
                bench.note(work, P99, system.name, answer["p99"])


def cold(bench: Bench, systems: list[System]) -> None:
    systems = with_partitions(systems)
    with topic_on(systems, "cold", 12) as topic:
        for system in systems:
            system.load("produce", {**topic, "size": 1024, "count": COLD_MESSAGES})
        for system in bench.turns(systems):
            machine.forget_pages(system.directory)
            answer = system.load("consume", {**topic, **DEEP_QUEUE, "count": COLD_MESSAGES})
            bench.note_throughput("consume 1 KiB from disk", system, answer)
            bench.note_client("consume 1 KiB from disk", system, answer)


def tls(bench: Bench, systems: list[System]) -> None:
    with Flotilla("tls", bench.places, 3, tls=True) as encrypted:
        pair = [systems[0], encrypted.start()]
        for size, size_name in SIZES.items():
            rates: dict[System, list[float]] = {system: [] for system in pair}
            for system, topic in bench.fresh_turns(pair, 12):
                rates[system].append(bench.produce(system, {**topic, "size": size})["rate"])
            for off, on in zip(*rates.values(), strict=True):
                bench.note(f"produce {size_name}, TLS between brokers", "share of the rate without", OURS, on / off)


def idle(bench: Bench, systems: list[System]) -> None:
    with topic_on(systems, "idle", 12):
        for _ in bench.turns(systems[:1]):
            before = [system.cpu_seconds() for system in systems]
            time.sleep(IDLE_SECONDS)
            for system, begin in zip(systems, before, strict=True):
                share = (system.cpu_seconds() - begin) / IDLE_SECONDS / system.size
                bench.note("an idle broker after load", "% of a core", system.name, share * 100)
                bench.note("an idle broker after load", "MB", system.name, system.megabytes())


def busy(bench: Bench, systems: list[System]) -> None:
    systems = with_partitions(systems)
    for partitions in (10, 1000):
        with topic_on(systems, f"busy-{partitions}", partitions) as topic:
            for system in bench.turns(systems):
                work = f"produce 100 B to {partitions:,} partitions in turn"
                answer = bench.produce(system, {**topic, "spread": 1})
                bench.note(work, RATE, system.name, answer["rate"] / 1000)
                bench.note_client(work, system, answer)


def failover(bench: Bench, systems: list[System]) -> None:
    with topic_on(systems, "failover", 1) as topic:
        machine.await_steady_disk(bench.places.work)
        for system in bench.turns(systems):
            system.await_leaders("failover", 1, system.size)
            leader = system.describe("failover")[0][0]
            answer = run_generator(system.generator("probe", {**topic, "seconds": 1, "rate": 100}),
                                   functools.partial(system.kill, leader))
            bench.note("kill -9 of the leader", "s until the next acknowledgement", system.name, answer["max"] / 1000)
            system.load("produce", {**topic, "size": 1024, "seconds": 2, "rate": 25_000})
            begin = time.monotonic()
            system.start().await_leaders("failover", 1, system.size)
            bench.note("its restart, 50 MB behind", "s until in sync", system.name, time.monotonic() - begin)


def alone(bench: Bench) -> None:
    with bench.clusters(1) as everyone:
        systems = with_partitions(everyone)
        warm_up(systems)
        for size, size_name in SIZES.items():
            for system, topic in bench.fresh_turns(systems, 12):
                answer = bench.produce(system, {**topic, "size": size})
                bench.note_throughput(f"one broker, produce {size_name}", system, answer)
                bench.note_client(f"one broker, produce {size_name}", system, answer)
                if size == 1024:  # no pause: the load's pages may still be on their way to the disk
                    answer = bench.produce(system, {**topic, "rate": 1000, "linger.ms": 0})
                    bench.note("one broker, 1,000 messages/s after that", P99, system.name, answer["p99"])


def start(bench: Bench) -> None:
    machine.await_steady_disk(bench.places.work)
    for _ in range(bench.rounds):
        with bench.clusters(1) as systems:
            for system in systems:
                machine.calm()
                begin = time.monotonic()
                system.start().create("first", 1)
                run_generator(system.generator("probe", {"topic": "first", "partitions": 1, "size": 100}))
                bench.note("a new broker", "s until the first acknowledgement", system.name, time.monotonic() - begin)
                bench.note("a new broker", "MB", system.name, system.megabytes())
                system.kill(1)


def many(bench: Bench) -> None:
    work = f"{MANY_PARTITIONS:,} partitions"

    @contextlib.contextmanager
    def timed(unit: str) -> Iterator[None]:
        machine.calm()
        begin = time.monotonic()
        yield
        bench.note(work, unit, OURS, time.monotonic() - begin)

    # All rounds keep their data to the end: ext4 is slow to reuse the inodes of files that were just deleted.
    with contextlib.ExitStack() as stack:
        for number in range(bench.rounds):
            system = stack.enter_context(Flotilla(f"many{number}", bench.places, 3)).start()
            with timed("s to create"):
                system.create("many", MANY_PARTITIONS)
            with timed("s for one record into each"):
                system.load("produce", {"topic": "many", "partitions": MANY_PARTITIONS, "count": MANY_PARTITIONS,
                                        "size": 100, "spread": 1})
            bench.note(work, "MB a broker", OURS, system.megabytes())
            system.stop()
            with timed("s from a start of all to all leaders"):
                system.start().await_leaders("many", MANY_PARTITIONS)
            for broker in system.addresses:
                system.kill(broker)


def register_ids(bench: Bench, system: System) -> None:
    work = f"{MANY_IDS:,} transactional ids"
    system.load("register", {"count": 100, "producers": 10})  # makes the coordinators' topic
    before = system.megabytes()
    system.load("register", {"count": MANY_IDS, "producers": 50})
    bench.note(work, "MB a broker", system.name, system.megabytes())
    if not isinstance(system, Kafka):  # the size of a JVM follows its garbage
        bench.note(work, "MB more than with 100", system.name, system.megabytes() - before)


def commit_rates(bench: Bench, systems: list[System], topic: dict[str, object]) -> None:
    for partitions, producers in ((1, 1), (10, 1), (1, 10), (10, 10)):
        work = f"{partitions} partition{'s' * (partitions > 1)}, {producers} producer{'s' * (producers > 1)}"
        for system in bench.turns(systems):
            answer = system.load("transact", {**topic, "partitions": partitions, "producers": producers,
                                              "seconds": bench.seconds})
            bench.note(work, "transactions/s", system.name, answer["rate"])
            bench.note(work, "p50 ms of a commit", system.name, answer["p50"])
            bench.note(work, "CPU ms a transaction", system.name, answer["cpu"] * 1000 / answer["count"])
    for _ in bench.turns(systems[:1]):
        for writers in (1, 3):
            bench.note(f"machine: a flush, {writers} at a time", P50, OURS,
                       machine.flush_milliseconds(bench.places.work, writers))


def transactions(bench: Bench) -> None:
    with bench.clusters(3) as everyone:
        systems = [system.start() for system in with_partitions(everyone)]
        with topic_on(systems, "transactions", 10) as topic:
            for system in systems:
                register_ids(bench, system)
                for partitions in (1, 10):
                    system.load("transact", {**topic, "partitions": partitions, "producers": 20,
                                             "seconds": KAFKA_WARM_SECONDS if isinstance(system, Kafka) else 1})
            commit_rates(bench, systems, topic)
        work = f"{MANY_IDS:,} ids, kill -9 of a coordinator"
        for system in bench.turns(systems):
            since_kill, since_named = takeover.measure(system.start(), MANY_IDS)
            bench.note(work, "s until its ids are served", system.name, since_kill)
            bench.note(work, "s of these with a successor", system.name, since_named)


def rebalance(bench: Bench) -> None:
    flags = {"topic": "group", "partitions": GROUP_PARTITIONS, "members": GROUP_MEMBERS}
    with bench.clusters(3) as everyone:
        systems = with_partitions(everyone)
        for system in systems:
            assert isinstance(system, KafkaSpeaker)
            for name, value in GROUP_CONFIGS.items():
                system.configure(name, value)
            system.start().create("group", GROUP_PARTITIONS)
        for protocol in ("classic", "consumer"):
            for system in systems:
                system.load("rebalance", {**flags, "protocol": protocol,
                                          "seconds": 4 * bench.seconds if isinstance(system, Kafka) else 1})
            work = f"{GROUP_MEMBERS} members on {GROUP_PARTITIONS:,} partitions, {protocol} protocol"
            for system in bench.turns(systems):
                answer = system.load("rebalance", {**flags, "protocol": protocol, "seconds": bench.seconds})
                bench.note(work, "ms a rebalance", system.name, 1000 / answer["rate"])
                bench.note(work, "CPU ms a rebalance", system.name, 1000 * answer["cpu"] / answer["count"])


def finish_jobs(bench: Bench, system: System, flags: dict[str, object]) -> Answer:
    topic = f"jobs-{next(bench.topic_numbers)}"
    if isinstance(system, KafkaSpeaker):
        system.create(topic, 1)
    return system.load("queue", {"topic": topic, "seconds": bench.seconds, **flags})


def queues(bench: Bench) -> None:
    with bench.clusters(3) as systems, contextlib.ExitStack() as stack:
        if "rabbitmq" in bench.peers:
            systems.append(stack.enter_context(RabbitMq("RabbitMQ", bench.places, 3)))
        for system in systems:
            system.start()
            if isinstance(system, Nats):
                system.create("ready", 1)  # waits until JetStream has a leader
        for work, flags in QUEUE_LOADS.items():
            for system in systems:
                finish_jobs(bench, system, {**flags, "seconds": 7 * bench.seconds if isinstance(system, Kafka) else 1})
            for system in bench.turns(systems):
                answer = finish_jobs(bench, system, flags)
                bench.note(work, "jobs/s", system.name, answer["rate"])
                bench.note(work, "CPU µs a job", system.name, answer["cpu"] * 1e6 / answer["count"])


def limits(bench: Bench) -> None:
    """Measures the machine and the client without any contestant."""
    client = [str(bench.places.build / "tests/comparative_bench/bench_load"), "produce", "test.mock.num.brokers=3",
              "topic=mock", "partitions=4", "size=100", f"seconds={bench.seconds}"]
    for _ in range(bench.rounds):
        machine.calm()
        for writers in (1, 3):
            bench.note(f"machine: a flushed append of 4 KiB, {writers} at a time", P50, OURS,
                       machine.flush_milliseconds(bench.places.work, writers))
        bench.note("machine: a loopback round trip", P50, OURS, machine.round_trip_milliseconds())
        answer = run_generator(client)
        bench.note("machine: 100 B to librdkafka's mock brokers", RATE, OURS,
                   answer["count"] / answer["seconds"] / 1000)
        bench.note("machine: three plain writers that flush", "MB/s", OURS,
                   machine.plain_writers_megabytes(bench.places.work, bench.seconds))


# These rows share their clusters of three. The fail-over comes last, because a restarted JVM is slow again.
SHARED_ROWS: list[Callable[[Bench, list[System]], None]] = [throughput, consumed, lasting, cold, tls, latency, idle,
                                                           busy, failover]
OWN_ROWS: list[Callable[[Bench], None]] = [alone, start, limits, many, transactions, rebalance, queues]
ROW_NAMES = [row.__name__ for row in SHARED_ROWS] + [row.__name__ for row in OWN_ROWS]


def run(bench: Bench, names: list[str]) -> None:
    if shared := [row for row in SHARED_ROWS if row.__name__ in names]:
        with bench.clusters(3) as systems:
            warm_up(systems)
            for row in shared:
                bench.results.row = row.__name__
                row(bench, systems)
    for own in OWN_ROWS:
        if own.__name__ in names:
            bench.results.row = own.__name__
            own(bench)
