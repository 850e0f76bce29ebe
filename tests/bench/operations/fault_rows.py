"""The rows that time a producer during a restart or a fault. Each runs on Flotilla and on Kafka."""
import collections
import math
import os
import shutil
import statistics
import time
from collections.abc import Iterator

from figure import Figure
from fleets import Fleet, Setup
from producers import BULK_RECORD, Ack, Probe, Writer, longest, median

PARTITIONS = 12
LAG_BYTES, SLOW_MEGABYTES_PER_SECOND = 100_000_000, 5
VOLUME_BYTES, FILL_BYTES_PER_SECOND = 1 << 30, 100_000_000
FAULT_SECONDS = 45  # longer than the 30 s after which Flotilla returns leaderships, and Kafka drops a follower
AFTERMATH_SECONDS = 3


def choose_victim(fleet: Fleet) -> int:
    """Returns a leader of the probe's partitions."""
    controller = fleet.controller()
    return max(each.leader for each in fleet.layout(Probe.topic) if (each.leader == controller) == fleet.setup.strikes_controller)


def rolling_restart(setup: Setup, system: type[Fleet]) -> Iterator[Figure]:
    """The first broker misses 100 MB of the probe's own partitions, and returns with a disk that stays slow."""
    with system(setup, 3) as fleet:
        fleet.start()
        probe = Probe(fleet, PARTITIONS)
        first, begin = choose_victim(fleet), time.monotonic()
        others = [number for number in fleet.numbers if number != first]
        fleet.stop(first)
        writer = Writer(fleet, probe.topic)
        while writer.counts.total() * len(BULK_RECORD) < LAG_BYTES:
            writer.write(range(PARTITIONS))
        assert min(map(fleet.stored_bytes, others)) - fleet.stored_bytes(first) > 0.9 * LAG_BYTES, "the broker does not lag"
        fleet.disks[first].set_speed(1, SLOW_MEGABYTES_PER_SECOND)
        returned = time.monotonic()
        fleet.start([first])
        ready_seconds, steps = time.monotonic() - returned, [begin, returned]
        for number in others:
            steps.append(time.monotonic())
            fleet.stop(number)
            fleet.start([number])
        probe.watch(AFTERMATH_SECONDS)
        acks, end = probe.since(begin), time.monotonic()
        assert not fleet.syncs_records or end - returned > LAG_BYTES / 1e6 / SLOW_MEGABYTES_PER_SECOND, "the disk was not slow"
        probe.finish()
        pauses = [max((ack.seconds for ack in acks if since <= ack.due < until), default=0)
                  for since, until in zip(steps, [*steps[1:], end], strict=True)]
        yield Figure("rolling restart: longest pause, s", longest(acks), 1,
                     "first stop {:.2f}, catch-up {:.2f}, second restart {:.2f}, third {:.2f}; ".format(*pauses)
                     + f"ready after {ready_seconds:.0f} s, all done after {end - begin:.0f} s")


def full_disk(setup: Setup, system: type[Fleet], is_sudden: bool = False) -> Iterator[Figure]:
    """Another program fills a leader's file system to the last byte."""
    with system(setup, 3) as fleet:
        fleet.mount_volumes(VOLUME_BYTES)
        fleet.start()
        probe = Probe(fleet, PARTITIONS)
        victim, begin = choose_victim(fleet), time.monotonic()
        volume, step_bytes = fleet.volumes[victim], FILL_BYTES_PER_SECOND // 10
        with open(volume.seen / "growing", "wb") as file:
            while not is_sudden and shutil.disk_usage(volume.seen).free > 4 * step_bytes:
                os.posix_fallocate(file.fileno(), file.seek(0, os.SEEK_END), step_bytes)
                time.sleep(0.1)
        volume.fill_bytes()
        assert shutil.disk_usage(volume.seen).free < step_bytes, "the disk is not full"  # Flotilla frees 8 MiB
        probe.watch(FAULT_SECONDS)
        pause = longest(probe.since(begin))
        probe.finish()
        yield Figure(f"disk fills {'at full speed' if is_sudden else 'at 100 MB/s'}: longest pause, s", pause, 1,
                     f"broker {victim} {'keeps running' if fleet.processes[victim].poll() is None else 'has ended'}")


def sudden_full_disk(setup: Setup, system: type[Fleet]) -> Iterator[Figure]:
    return full_disk(setup, system, is_sudden=True)


def lost_rack(setup: Setup, system: type[Fleet]) -> Iterator[Figure]:
    """Each rack has one of the founders, so the controller leader is killed at least once."""
    with system(setup, 9) as fleet:
        fleet.racks = {number: "abc"[(number - 1) % 3] for number in fleet.numbers}
        fleet.start()
        probe, pauses = Probe(fleet, 18), {}
        for rack in "abc":
            lost = [number for number in fleet.numbers if fleet.racks[number] == rack]
            for number in lost:
                fleet.await_may_stop(number)
            assert any(each.leader in lost for each in fleet.layout(probe.topic)), f"rack {rack} leads nothing"
            name = f"{rack} with the controller leader" if fleet.controller() in lost else rack
            begin = time.monotonic()
            fleet.kill(lost)
            probe.watch(AFTERMATH_SECONDS)
            pauses[name] = longest(probe.since(begin))
            fleet.start(lost)
        probe.finish()
        yield Figure("loss of each rack: longest pause, s", max(pauses.values()), 3,
                     ", ".join(f"{name} {pause:.2f}" for name, pause in pauses.items()))


def recovery_seconds(acks: list[Ack], begin: float, usual_seconds: float) -> float:
    """Returns the end of the last second in which a partition's median latency is above twice the usual one plus 10 ms."""
    latencies = collections.defaultdict(list)
    for ack in acks:
        if begin <= ack.due < begin + FAULT_SECONDS:
            latencies[int(ack.due - begin) + 1, ack.partition].append(ack.seconds)
    last = max((second for (second, _), own in latencies.items() if statistics.median(own) > 2 * usual_seconds + 0.01), default=0)
    return last if last < FAULT_SECONDS - AFTERMATH_SECONDS else math.inf


def slow_leader(setup: Setup, system: type[Fleet]) -> Iterator[Figure]:
    with system(setup, 3) as fleet:
        fleet.start()
        probe = Probe(fleet, PARTITIONS)
        usual_seconds = median(probe.watch(3))
        victim, begin = choose_victim(fleet), time.monotonic()
        led = {each.id for each in fleet.layout(probe.topic) if each.leader == victim}
        fleet.disks[victim].set_speed(sync_ms=2000)
        time.sleep(FAULT_SECONDS)
        assert fleet.disks[victim].slowed_syncs() > 0, "the disk was not slow"
        fleet.disks[victim].set_speed()
        acks = probe.since(begin)
        probe.finish()
        late = {was_led: [ack for ack in acks if (ack.partition in led) == was_led and ack.due > begin + FAULT_SECONDS / 2]
                for was_led in (True, False)}
        yield Figure("leader with syncs of 2 s: s until latency is as before", recovery_seconds(acks, begin, usual_seconds), 15,
                     f"median before {usual_seconds * 1000:.0f} ms; in the second half {median(late[True]) * 1000:.0f} ms on the slow "
                     f"broker's partitions, {median(late[False]) * 1000:.0f} ms on others; longest pause {longest(acks):.2f} s")
