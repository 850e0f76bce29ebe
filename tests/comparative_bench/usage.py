"""Measures how much a load uses of client, processor and disk. Names its limit, and says whether its JVMs were warm."""
import dataclasses
import pathlib
import statistics
import threading
import time

import machine

NEAR_SHARE = 0.9  # of a resource that counts as a limit
WARM_JIT_SHARE = 0.05
STOLEN_SHARE_SHOWN = 0.02
SAMPLE_SECONDS = 0.2
COMPILERS = ("C1 Compiler", "C2 Compiler")  # names of the JVM's threads begin so


def percent(share: float) -> str:
    return f"{share * 100:.0f} %"


@dataclasses.dataclass
class Usage:
    processor: float = 0  # share of all cores that was not idle; the next three are parts of it
    brokers: float = 0
    client: float = 0
    stolen: float = 0  # by the host of a virtual machine
    client_thread: float = 0  # share of one core for the client's busiest thread
    jit: float = 0  # the JIT compilers' share of the processor time of the brokers, or of the client if that is more
    written_rate: float = 0  # bytes a second at the device
    read_rate: float = 0
    disk: float | None = None  # the two rates as a share of those of plain writers and readers; None without a device
    disk_busy: float = 0  # share of the time with a request in flight; no limit, because a device serves many at once

    @property
    def is_warm(self) -> bool:
        return self.jit < WARM_JIT_SHARE

    def limit(self) -> str:
        """Names the resource that is nearest to its end. A client also limits by taking most of a busy processor."""
        stolen = f", stolen {percent(self.stolen)}" if self.stolen >= STOLEN_SHARE_SHOWN else ""
        parts = f"brokers {percent(self.brokers)}, client {percent(self.client)}{stolen}"
        # The kernel samples the idle time at its ticks, which a paced load can miss. The processes' times are exact.
        share = max(self.processor, min(1, self.brokers + self.client + self.stolen))
        processor = f"processor {percent(share)} ({parts})"
        disk = "" if self.disk is None else f"disk {percent(self.disk)} (busy {percent(self.disk_busy)})"
        fullest = max(share, self.disk or 0, self.client_thread)
        if fullest < NEAR_SHARE:
            return f"no single limit: {processor}" + (f", {disk}" if disk else "")
        if fullest == self.disk:
            return disk
        if fullest == self.client_thread:
            return f"client: {percent(self.client_thread)} of one thread"
        return f"client: {processor}" if self.client > share / 2 else processor

    def verdict(self) -> str:
        return self.limit() + ("" if self.is_warm else f"; not warm: JIT {percent(self.jit)}")


def median_usage(rounds: list[Usage]) -> Usage:
    columns = {field.name: [getattr(each, field.name) for each in rounds] for field in dataclasses.fields(Usage)}
    return Usage(**{name: statistics.median(column) for name, column in columns.items() if None not in column})


def spent_between(before: machine.Threads, after: machine.Threads) -> tuple[list[float], float]:
    """Returns the processor seconds of each working thread, and the JIT compilers' share of all threads' time."""
    spent = {thread: seconds - before.get(thread, 0) for thread, seconds in after.items()}
    working = [seconds for (_, name), seconds in spent.items() if not name.startswith(COMPILERS)]
    total = sum(spent.values())
    return working, 1 - sum(working) / total if total else 0


def stage_means(before: dict[tuple[str, str], float], after: dict[tuple[str, str], float]) -> dict[str, float]:
    """Takes two readings of "sum" and "count" for each stage, and returns the means of the time between them."""
    grown = {key: total - before.get(key, 0) for key, total in after.items()}
    return {stage: grown[stage, "sum"] / max(1, grown[stage, "count"]) for stage, _ in grown}


class Meter:
    """Measures the Usage of one load. Make it before the client starts: reading a JVM's threads would disturb the load."""

    def __init__(self, brokers: list[int], directory: pathlib.Path) -> None:
        self.brokers, self.directory = brokers, directory
        self.broker_threads = machine.thread_seconds(brokers)
        self.has_ended = threading.Event()

    def begin(self, client: int) -> None:
        self.cpu_before = sum(map(machine.cpu_seconds, self.brokers))
        self.disk_before, self.cores_before = machine.disk_counters(self.directory), machine.idle_and_stolen_seconds()
        self.begun = self.sampled = time.monotonic()
        self.client_before = self.client_threads = machine.thread_seconds([client])
        self.sampler = threading.Thread(target=self.sample, args=[client], daemon=True)
        self.sampler.start()

    def sample(self, client: int) -> None:
        """The times of a client's threads vanish at its end, so its last sample must stand for the whole load."""
        while not self.has_ended.wait(SAMPLE_SECONDS):
            self.client_threads = self.client_threads | machine.thread_seconds([client])
            self.sampled = time.monotonic()

    def end(self) -> dict[str, object]:
        """Returns "usage", still without the disk's share, and "cpu" with the processor seconds of the brokers."""
        seconds = time.monotonic() - self.begun
        idle, stolen = ((after - before) / seconds / machine.CORES
                        for before, after in zip(self.cores_before, machine.idle_and_stolen_seconds(), strict=True))
        cpu = sum(map(machine.cpu_seconds, self.brokers)) - self.cpu_before
        disk = machine.disk_counters(self.directory)
        self.has_ended.set()
        self.sampler.join()
        usage = Usage(processor=max(0, 1 - idle), brokers=cpu / seconds / machine.CORES, stolen=stolen)
        working, client_jit = spent_between(self.client_before, self.client_threads)
        usage.jit = max(client_jit, spent_between(self.broker_threads, machine.thread_seconds(self.brokers))[1])
        if sampled := self.sampled - self.begun:
            usage.client = (sum(self.client_threads.values()) - sum(self.client_before.values())) / sampled / machine.CORES
            usage.client_thread = max(working, default=0) / sampled
        if disk and self.disk_before:
            usage.written_rate, usage.read_rate, usage.disk_busy = (
                (after - before) / seconds for before, after in zip(self.disk_before, disk, strict=True))
        return {"usage": usage, "cpu": cpu}
