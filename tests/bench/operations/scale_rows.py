"""The rows about balance, memory and large clusters. Each runs on Flotilla alone."""
import collections
import pathlib
import random
import statistics
import time
from collections.abc import Iterator

import machine
from cluster import wait_for
from figure import Figure
from fleets import FOUNDERS, PATIENCE_SECONDS, REPLICAS, Flotilla, Setup
from producers import BULK_RECORD, Writer

TOPIC = "data"
GROWTH_PARTITIONS, GROWTH_BYTES, SPREAD_MAX = 48, 500_000_000, 0.1
SHARDS, SHARD_PARTITIONS, SHARD_PRODUCERS, SHARD_CLUSTER_SIZES = 4, 192, 8, (3, 4, 5, 6, 8, 12, 16)
BUDGET_MEBIBYTES, LAGGING_PARTITIONS, LAG_BYTES, DISK_MEGABYTES_PER_SECOND = 512, 1000, 2_000_000_000, 50
SETTLE_SECONDS, IDLE_SECONDS = 3, 10


def replicas_of(fleet: Flotilla) -> set[tuple[int, int]]:
    return {(each.id, number) for each in fleet.layout(TOPIC) for number in each.replicas}


def balance_under_load(fleet: Flotilla, writer: Writer, load: list[int]) -> list[int]:
    """Returns the partition of each replica that was added, also of those that have moved on since."""
    replicas, copied, chance = replicas_of(fleet), [], random.Random(2)
    tool = fleet.ends.enter_context(fleet.cluster.start_tool("cluster", "balance", "--apply"))
    fleet.ends.callback(tool.kill)

    def has_ended() -> bool:
        nonlocal replicas
        status = tool.poll()
        writer.write(chance.sample(load, 2))
        before, replicas = replicas, replicas_of(fleet)
        copied.extend(partition for partition, _ in replicas - before)
        return status is not None
    wait_for(has_ended, "the end of the moves", PATIENCE_SECONDS)
    assert tool.returncode == 0, "flotilla cluster balance has failed"
    return copied


def growth(setup: Setup) -> Iterator[Figure]:
    """The partition of rank n gets 1/n of the largest one's records, before and during the moves."""
    chance = random.Random(1)
    weights = chance.sample([1 / rank for rank in range(1, GROWTH_PARTITIONS + 1)], GROWTH_PARTITIONS)
    load = chance.choices(range(GROWTH_PARTITIONS), weights, k=GROWTH_BYTES // len(BULK_RECORD))
    with Flotilla(setup, 6) as fleet:
        fleet.start(FOUNDERS)
        fleet.create(TOPIC, GROWTH_PARTITIONS)
        writer = Writer(fleet, TOPIC)
        writer.write(load)
        fleet.start((4, 5, 6))
        fleet.await_fit()
        assert {number for _, number in replicas_of(fleet)} == set(FOUNDERS), "replicas have moved without an order"
        begin = time.monotonic()
        copied = balance_under_load(fleet, writer, load)
        seconds = time.monotonic() - begin
        wait_for(lambda: all(len(reports) == REPLICAS for reports in fleet.cluster.groups(TOPIC).values()), "old replicas are gone")
        assert collections.Counter(message.partition() for message in fleet.read(TOPIC)) == writer.counts, "records are lost"
        disks = [fleet.stored_bytes(number) for number in fleet.numbers]
    moved = sum(map(load.count, copied)) * len(BULK_RECORD)
    fewest = REPLICAS * GROWTH_BYTES / (2 + SPREAD_MAX)  # leaves each old broker with SPREAD_MAX more than each new one
    yield Figure("3 brokers grow to 6: fullest disk above the emptiest, %", 100 * (max(disks) / min(disks) - 1), 100 * SPREAD_MAX,
                 f"{[round(each / 1e6) for each in disks]} MB")
    yield Figure("3 brokers grow to 6: moved bytes / fewest", moved / fewest, 1.2,
                 f"{moved / 1e6:.0f} MB in {len(copied)} replicas and {seconds:.0f} s")


def shard_seconds(fleet: Flotilla) -> dict[tuple[int, str], float]:
    """Returns the processor time of each shard's thread, by broker and name."""
    return {(number, name): int((task / "schedstat").read_text().split()[0]) / 1e9
            for number, process in fleet.processes.items() for task in pathlib.Path(f"/proc/{process.pid}/task").iterdir()
            if (name := (task / "comm").read_text().strip()).startswith("shard-")}


def busiest_shard(setup: Setup) -> Iterator[Figure]:
    """The batches are compressed, so a leader has more work than a follower, and uneven leaders show."""
    value = b"".join(b"page %d was seen " % page * 10 for page in range(300))
    for size in SHARD_CLUSTER_SIZES:
        with Flotilla(setup, size, shards=SHARDS) as fleet:
            fleet.start()
            fleet.create(TOPIC, SHARD_PARTITIONS)
            writers, readings = [Writer(fleet, TOPIC, "gzip") for _ in range(SHARD_PRODUCERS)], []
            for rounds in (1, 6):  # the first round warms up
                for writer in writers * rounds:
                    writer.write(range(SHARD_PARTITIONS), value)
                readings.append(shard_seconds(fleet))
        used = {shard: seconds - readings[0][shard] for shard, seconds in sorted(readings[1].items())}
        assert len(used) == size * SHARDS, "shards are missing"
        mean, (busiest, _) = statistics.mean(used.values()), max(used, key=used.__getitem__)
        yield Figure(f"{size} brokers: processor time of the busiest shard / mean", max(used.values()) / mean, 1.3,
                     f"mean {mean * 1000:.0f} ms; broker {busiest} has "
                     f"{[round(seconds * 1000) for (number, _), seconds in used.items() if number == busiest]}")


def catch_up_memory(setup: Setup) -> Iterator[Figure]:
    """The peaks cover the whole life of each process, so those of the leaders include the producer's load."""
    with Flotilla(setup, 3, memory_budget_bytes=BUDGET_MEBIBYTES << 20) as fleet:
        fleet.start()
        fleet.create(TOPIC, LAGGING_PARTITIONS)
        fleet.stop(3)
        Writer(fleet, TOPIC).write(number // 5 % LAGGING_PARTITIONS for number in range(LAG_BYTES // len(BULK_RECORD)))
        assert fleet.stored_bytes(1) - fleet.stored_bytes(3) > 3 * (BUDGET_MEBIBYTES << 20), "the broker does not lag"
        fleet.disks[3].set_speed(1, DISK_MEGABYTES_PER_SECOND)
        begin = time.monotonic()
        fleet.start([3])
        wait_for(lambda: fleet.cluster.replicas_agree(TOPIC), "the follower has caught up", PATIENCE_SECONDS)
        seconds = time.monotonic() - begin
        assert seconds > LAG_BYTES / 1e6 / DISK_MEGABYTES_PER_SECOND, "the disk was not slow"
        wait_for(lambda: min(map(fleet.stored_bytes, fleet.numbers)) >= LAG_BYTES, "all brokers have all bytes")
        peaks = [machine.bytes_of(f"/proc/{fleet.processes[number].pid}/status", "VmHWM") / 2**20 for number in fleet.numbers]
    yield Figure("1,000 lagging partitions: peak of the follower, MiB", peaks[2], BUDGET_MEBIBYTES, f"caught up in {seconds:.0f} s")
    yield Figure("1,000 lagging partitions: peak of a leader, MiB", max(peaks[:2]), BUDGET_MEBIBYTES)


def idle_costs(setup: Setup, size: int) -> tuple[dict[str, dict[int, float]], int]:
    """Returns the costs of each broker by their unit, and the controller leader. A broker has 30 replicas at any size."""
    with Flotilla(setup, size) as fleet:
        fleet.start()
        fleet.create(TOPIC, 10 * size)
        Writer(fleet, TOPIC).write(range(10 * size), b"x")
        time.sleep(SETTLE_SECONDS)
        pids = {number: process.pid for number, process in fleet.processes.items()}
        before = {number: machine.cpu_seconds(pid) for number, pid in pids.items()}
        time.sleep(IDLE_SECONDS)
        costs = {"% of a core": {number: 100 * (machine.cpu_seconds(pid) - before[number]) / IDLE_SECONDS for number, pid in pids.items()},
                 "MB": {number: machine.resident_megabytes(pid) for number, pid in pids.items()}}
        assert fleet.cluster.live_count() == size, "brokers are missing"
        return costs, fleet.controller()


def idle(setup: Setup) -> Iterator[Figure]:
    (few, _), (many, controller) = idle_costs(setup, 3), idle_costs(setup, 30)
    for cost, unit in (("memory", "MB"), ("processor time", "% of a core")):
        for which, choose in (("median", statistics.median), ("worst", max)):
            small, large = choose(few[unit].values()), choose(many[unit].values())
            yield Figure(f"idle {cost} of the {which} broker: among 30 / among 3", large / small, 2,
                         f"{large:.2f} / {small:.2f} {unit}" + (", the controller leader" if large == many[unit][controller] else ""))
