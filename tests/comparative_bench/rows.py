"""The rows of the benchmark. All clusters of a row run at once and take the same load in turn."""
import concurrent.futures
import contextlib
import functools
import time
from collections.abc import Callable, Iterator

import ceiling
import machine
import takeover
import volume_rows
from contest import LARGE_WRITERS, P50, P99, RATE, Bench, Topic, turns_of_round, with_flushing, with_partitions
from results import OURS
from systems import Answer, Flotilla, Kafka, KafkaSpeaker, LoadError, Nats, RabbitMq, System, run_generator, topic_on
from tail import TailError

SIZES = {100: "100 B", 1024: "1 KiB"}
MANY_PARTITIONS = 10_000
COLD_MESSAGES = 1_000_000
LONG_FACTOR = 7  # times the length of other loads
IDLE_SECONDS = 3
REST_SECONDS = 5  # in which a broker gives back the memory of a load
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
SLOW_JOBS: dict[str, dict[str, object]] = {
    "no order": {},
    "10 % fail, back-off of a minute": {"fail-percent": 10, "backoff-ms": 60_000, "seconds": 90},
    "order of 1,000 keys": {"keys": 1000},
    "order by a consumer group": {"keys": 1000, "consumer-group": "true"}}
FIRST_WARM_FACTOR = 2  # times the warm-up of a load, for each broker of a new cluster
FAN_OUT, FAN_OUT_MESSAGES = 20, 100_000
JAVA_LEAD_IN_FACTOR = 3  # times the length of its load
JAVA_PARTITION_BYTES = 5 * 16384  # in flight with the producer's defaults
SINGLE_MESSAGES: dict[str, object] = {"rate": 1000, "linger.ms": 0}
# librdkafka pauses for a second whenever its queue is full; a consumer with the default queue measures these pauses.
DEEP_QUEUE: dict[str, object] = {"queued.min.messages": 10_000_000, "queued.max.messages.kbytes": 2_000_000}


def warm_up(bench: Bench, systems: list[System]) -> None:
    """Starts the clusters and gives each a first load. Kafka gets several kinds, for longer the more JVMs share the cores."""
    loads = [ceiling.writer(bench, ceiling.random_batch(100, 10)), bench.producer(SINGLE_MESSAGES)]
    for system in systems:
        with bench.fresh_topic(system.start(), 12) as topic:
            system.load("produce", {**topic, "seconds": 1})
        if isinstance(system, Kafka):
            bench.warm(system.flushing(), 12, loads, bench.warm_seconds)
            bench.warm(system, 12, loads, FIRST_WARM_FACTOR * system.size * bench.warm_seconds)


def note_beside_plain_writers(bench: Bench, work: str, system: System, answer: Answer, seconds: int) -> None:
    """Notes a load of 1 KiB. Plain writers run right after each of Flotilla's turns: of the load's shape, and three
    with large flushes, which are the best case of the disk."""
    if not isinstance(system, Flotilla) or system.is_in_memory:
        bench.note_throughput(work, system, answer)
        return
    rates = {writers: bench.run_plain_writers(writers, seconds) for writers in dict.fromkeys([answer["writers"], LARGE_WRITERS])}
    bench.note_throughput(work, system, answer)
    for writers, rate in rates.items():
        bench.note(work, f"share of {writers.files} plain writers' rate", system.name,
                   answer["rate"] * 1024 * system.size / rate, answer)
        bench.note(work, f"MB/s of {writers.files} plain writers", system.name, rate / 1e6)


def produce(bench: Bench, systems: list[System], size: int, partitions: int) -> None:
    work = f"produce {SIZES[size]}, {partitions} partition{'s' * (partitions > 1)}"
    runners = with_flushing(systems if partitions == 1 else with_partitions(systems))
    for system, answer in bench.contest(runners, partitions, bench.producer({"size": size})):
        if size == 1024:
            note_beside_plain_writers(bench, work, system, answer, bench.seconds)
        else:
            bench.note_throughput(work, system, answer)


def produce_100b(bench: Bench, systems: list[System]) -> None:
    for partitions in (1, 12):
        produce(bench, systems, 100, partitions)


def produce_1kib(bench: Bench, systems: list[System]) -> None:
    for partitions in (1, 12):
        produce(bench, systems, 1024, partitions)


def produce_100_partitions(bench: Bench, systems: list[System]) -> None:
    for size in SIZES:
        produce(bench, systems, size, 100)


def java(bench: Bench, systems: list[System]) -> None:
    def load(system: System, topic: Topic) -> Answer:
        answer = system.load("java", {**topic, "lead_in": JAVA_LEAD_IN_FACTOR * bench.seconds, "seconds": bench.seconds})
        return {**answer, "writers": machine.writers_like(12, system.size, 12 * JAVA_PARTITION_BYTES)}

    for system, answer in bench.contest(with_flushing(with_partitions(systems)), 12, load):
        bench.note_throughput("Java producer with its defaults, 100 B, 12 partitions", system, answer)


def consumed(bench: Bench, systems: list[System]) -> None:
    """Measures a load that a consumer follows. The leader then leaves all of it in the page cache."""
    def load(system: System, topic: Topic) -> Answer:
        flags = {**topic, "size": 1024, "count": COLD_MESSAGES}
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            consumer = pool.submit(system.load, "consume", {**flags, **DEEP_QUEUE})
            producer = system.load("produce", flags)["usage"]
        usage = consumer.result()["usage"]
        usage.client += producer.client
        usage.client_thread = max(usage.client_thread, producer.client_thread)
        return consumer.result()

    for system, answer in bench.contest(with_flushing(with_partitions(systems)), 12, load):
        bench.note_throughput("produce and consume 1 KiB, 12 partitions", system, answer)


def fan_out(bench: Bench, systems: list[System]) -> None:
    """Each consumer reads the whole topic, as members of different groups do. Each delivery counts as a message."""
    def load(system: System, topic: Topic) -> Answer:
        flags = {**topic, "count": FAN_OUT_MESSAGES, **DEEP_QUEUE}
        system.load("produce", {**topic, "size": 1024, "count": FAN_OUT_MESSAGES, "spread": 1})
        system.load("consume", flags)  # from now on the topic is in memory
        machine.calm()
        return system.load("consume", {**flags, "consumers": FAN_OUT})

    for system, answer in bench.contest(with_partitions(systems), 12, load):
        bench.note_throughput(f"{FAN_OUT} consumers of one topic, 1 KiB", system, answer)


def lasting(bench: Bench, systems: list[System]) -> None:
    """Measures a load that outlasts the caches of kernel and disk."""
    seconds = LONG_FACTOR * bench.seconds
    work = f"produce 1 KiB, 12 partitions, for {seconds} s"
    for system, answer in bench.contest(with_flushing(with_partitions(systems)), 12,
                                        bench.producer({"size": 1024, "seconds": seconds})):
        note_beside_plain_writers(bench, work, system, answer, seconds)


def paced(bench: Bench, systems: list[System], work: str, flags: dict[str, object]) -> None:
    if LARGE_WRITERS not in bench.plain_runs and not systems[0].is_in_memory:
        bench.run_plain_writers(LARGE_WRITERS, bench.seconds)  # they would disturb a later turn
    machine.await_steady_disk(bench.places.work)
    for system, answer in bench.contest(with_flushing(systems), 12, bench.producer(flags)):
        bench.note_latency(work, system, answer)


def latency(bench: Bench, systems: list[System]) -> None:
    for rate, linger in ((1000, 0), (10_000, 1), (10_000, 5)):
        paced(bench, systems if linger < 5 else with_partitions(systems), f"{rate:,} messages/s, linger {linger} ms",
              {"rate": rate, "linger.ms": linger})


def end_to_end(bench: Bench, systems: list[System]) -> None:
    """Measures the time until the consumers have a message."""
    for consumers, rate, linger in ((1, 1000, 0), (FAN_OUT, 1000, 5)):
        paced(bench, with_partitions(systems),
              f"end to end, {rate:,} messages/s, linger {linger} ms, {consumers} consumer{'s' * (consumers > 1)}",
              {"rate": rate, "linger.ms": linger, "consumers": consumers})


def cold(bench: Bench, systems: list[System]) -> None:
    def load(system: System, topic: Topic) -> Answer:
        system.load("produce", {**topic, "size": 1024, "count": COLD_MESSAGES})
        machine.calm()
        machine.forget_pages(system.directory)
        return system.load("consume", {**topic, **DEEP_QUEUE, "count": COLD_MESSAGES})

    for system, answer in bench.contest(with_partitions(systems), 12, load):
        bench.note_throughput("consume 1 KiB from disk", system, answer)


def tls(bench: Bench, systems: list[System]) -> None:
    with Flotilla("tls", bench.places, 3, tls=True) as encrypted:
        pair = [systems[0], encrypted.start()]
        for size, size_name in SIZES.items():
            answers: dict[System, list[Answer]] = {system: [] for system in pair}
            for system, answer in bench.contest(pair, 12, bench.producer({"size": size})):
                answers[system].append(answer)
            for off, on in zip(*answers.values(), strict=True):
                bench.note(f"produce {size_name}, TLS between brokers", "share of the rate without", OURS,
                           on["rate"] / off["rate"], on)


def idle(bench: Bench, systems: list[System]) -> None:
    with topic_on(systems, "idle", 12):
        time.sleep(REST_SECONDS)
        for _ in bench.turns(systems[:1]):
            before = [system.cpu_seconds() for system in systems]
            time.sleep(IDLE_SECONDS)
            for system, begin in zip(systems, before, strict=True):
                share = (system.cpu_seconds() - begin) / IDLE_SECONDS / system.size
                bench.note("an idle broker after load", "% of a core", system.name, share * 100)
                bench.note("an idle broker after load", "MB", system.name, system.megabytes())


def busy(bench: Bench, systems: list[System]) -> None:
    load = bench.producer({"spread": 1})
    for partitions in (10, 1000):
        bench.warm_kafka(systems, 10, load)
        with contextlib.ExitStack() as stack:  # the topics stay, because Kafka is slow to make and delete so many partitions
            topics = {system: stack.enter_context(bench.fresh_topic(system, partitions))
                      for system in with_flushing(with_partitions(systems))}
            for system in bench.turns(list(topics)):
                answer = load(system, topics[system])
                bench.note(f"produce 100 B to {partitions:,} partitions in turn", RATE, system.name,
                           answer["rate"] / 1000, answer)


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


def alone_100b(bench: Bench, systems: list[System]) -> None:
    for system, answer in bench.contest(with_flushing(systems), 12, bench.producer({})):
        bench.note_throughput("one broker, produce 100 B", system, answer)


def alone_1kib(bench: Bench, systems: list[System]) -> None:
    def load(system: System, topic: Topic) -> Answer:
        """Makes no pause: the pages of the first load may still be on their way to the disk."""
        first = bench.producer({"size": 1024})(system, topic)
        answer = {**bench.producer(SINGLE_MESSAGES)(system, topic), "first": first}
        if isinstance(system, Flotilla):
            answer["plain_p99"] = machine.paced_writer_p99_milliseconds(bench.places.work, 1000, bench.seconds)
        return answer

    work = "one broker, 1,000 messages/s after a load"
    for system, answer in bench.contest(with_flushing(systems), 12, load):
        bench.note_throughput("one broker, produce 1 KiB", system, answer["first"])
        bench.note(work, P99, system.name, answer["p99"], answer)
        if "plain_p99" in answer:
            bench.note(work, "p99 ms of a plain writer that flushes", system.name, answer["plain_p99"])


def start(bench: Bench) -> None:
    machine.await_steady_disk(bench.places.work)
    for number in range(bench.rounds):
        with bench.clusters(1) as systems:
            for system in turns_of_round(systems, number):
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
            bench.note(work, "transactions/s", system.name, answer["rate"], answer)
            bench.note(work, "p50 ms of a commit", system.name, answer["p50"], answer)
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
                bench.note(work, "ms a rebalance", system.name, 1000 / answer["rate"], answer)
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
                bench.note(work, "jobs/s", system.name, answer["rate"], answer)
                bench.note(work, "CPU µs a job", system.name, answer["cpu"] * 1e6 / answer["count"])


def slow_jobs(bench: Bench) -> None:
    """Measures the features of queues that Kafka lacks."""
    with Flotilla(OURS, bench.places, 3) as system:
        system.start()
        for _ in bench.turns([system]):
            for work, flags in SLOW_JOBS.items():
                answer = finish_jobs(bench, system, {"workers": 50, "work-ms": 20, **flags})
                bench.note(f"jobs of 20 ms, 50 workers, {work}", "jobs/s", system.name, answer["rate"])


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
                   machine.plain_writers_megabytes(bench.places.work, bench.seconds, LARGE_WRITERS))


SharedRow = Callable[[Bench, list[System]], None]
# These rows share clusters of the given size. The fail-over comes last, because a restarted JVM is slow again.
SHARED_ROWS: dict[int, list[SharedRow]] = {
    3: [*ceiling.ROWS, produce_100b, produce_1kib, produce_100_partitions, java, consumed, fan_out, lasting, cold, tls,
        latency, end_to_end, idle, busy, failover],
    1: [alone_100b, alone_1kib]}
OWN_ROWS: list[Callable[[Bench], None]] = [start, limits, many, transactions, rebalance, queues, slow_jobs]
ROW_NAMES = [row.__name__ for rows in SHARED_ROWS.values() for row in rows] + [row.__name__ for row in OWN_ROWS]
ROW_NAMES += volume_rows.ROWS
DISK_ROWS = ["lasting", "cold", "limits", *volume_rows.ROWS]  # these measure nothing on a memory disk
GROUPS = {"summary": ["ceiling_100b", "ceiling_lz4", "ceiling_producers", "ceiling_reads", "produce_1kib", "idle",
                      "alone_1kib"],
          "published": ["lasting_ceiling", "lasting_alone", "lasting_p99", "part_12_60mb", "part_100_20mb", "capped_12_16kb",
                        "capped_100_16kb", "capped_part_12_60mb", "capped_part_100_60mb", "start", "idle", "failover"],
          "ceiling": [row.__name__ for row in ceiling.ROWS],
          "throughput": ["produce_100b", "produce_1kib", "produce_100_partitions"],
          "alone": ["alone_100b", "alone_1kib"],
          "volume": list(volume_rows.ROWS), **{name: list(rows) for name, rows in volume_rows.GROUPS.items()}}


def run(bench: Bench, names: set[str]) -> None:
    for size, rows in SHARED_ROWS.items():
        if chosen := [row for row in rows if row.__name__ in names]:
            with bench.clusters(size) as everyone:
                systems = everyone if size > 1 else with_partitions(everyone)
                warm_up(bench, systems)
                for row in chosen:
                    bench.results.row = row.__name__
                    row(bench, systems)
    for own in OWN_ROWS:
        if own.__name__ in names:
            bench.results.row = own.__name__
            own(bench)
    for name in volume_rows.ROWS:
        if name in names:
            bench.results.row = name
            try:
                volume_rows.run(bench, name)
            except (LoadError, TailError) as error:
                bench.results.fail(str(error))
                print(bench.results.failures[-1], flush=True)
