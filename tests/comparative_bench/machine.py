"""The machine of the benchmark: its physical limits, its page cache, and what its processes use."""
import concurrent.futures
import contextlib
import os
import pathlib
import platform
import shutil
import socket
import statistics
import tempfile
import time
import typing

CORES = len(os.sched_getaffinity(0))
CALM_SHARE = 0.15  # of all cores
CALM_PATIENCE_SECONDS = 6
STEADY_SECONDS = 3
STEADY_PATIENCE_SECONDS = 60
STALL_SECONDS = 0.02
WRITER_FLUSH_BYTES = 12 << 20
OWN_FILE_BYTES = 64 << 10
PAGE_BYTES = 4096
READER_BYTES = 300 << 20
MEMORY_DISK = pathlib.Path("/dev/shm")
TICKS_A_SECOND = os.sysconf("SC_CLK_TCK")
SECTOR_BYTES = 512

Threads = dict[tuple[int, str], float]  # processor seconds by a thread's id and name


class DiskCounters(typing.NamedTuple):
    written_bytes: int
    read_bytes: int
    busy_seconds: float  # with a request in flight


class Writers(typing.NamedTuple):
    """Plain writers that each append to a file and flush it."""
    files: int = 3
    flush_bytes: int = WRITER_FLUSH_BYTES


def writers_like(partitions: int, replicas: int, bytes_in_flight: int) -> Writers:
    """Returns the shape of a load: a file for each replica, flushed after all that a partition can have in flight.
    If that is little, a broker does better with one file for all partitions, and so must the plain writers."""
    files = partitions if bytes_in_flight // partitions >= OWN_FILE_BYTES else 1
    pages = -(-bytes_in_flight // files // PAGE_BYTES)
    return Writers(files * replicas, min(pages * PAGE_BYTES, WRITER_FLUSH_BYTES))


def field_of(path: str, name: str) -> str:
    lines = pathlib.Path(path).read_text().splitlines()
    return next((line.split(":", 1)[1].strip() for line in lines if line.startswith(name)), "")


def bytes_of(path: str, name: str) -> int:
    return int(field_of(path, name).split()[0]) * 1024


def description() -> str:
    return (f"{CORES} cores of {field_of('/proc/cpuinfo', 'model name') or platform.machine()}, "
            f"{bytes_of('/proc/meminfo', 'MemTotal') / 2**30:.0f} GiB, Linux {platform.release().split('-')[0]}")


def cpu_seconds(pid: int) -> float:
    """Reads the clock that clock_getcpuclockid(3) names; /proc counts only hundredths of a second."""
    return time.clock_gettime(~pid << 3 | 2)


def resident_megabytes(pid: int) -> float:
    return bytes_of(f"/proc/{pid}/status", "VmRSS") / 1e6


def thread_seconds(pids: list[int]) -> Threads:
    """Leaves out threads and processes that end meanwhile."""
    threads = {}
    for pid in pids:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            for thread in os.listdir(f"/proc/{pid}/task"):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    head, tail = pathlib.Path(f"/proc/{pid}/task/{thread}/stat").read_text().rsplit(")", 1)
                    threads[int(thread), head.split("(", 1)[1]] = sum(map(int, tail.split()[11:13])) / TICKS_A_SECOND
    return threads


def idle_and_stolen_seconds() -> tuple[float, float]:
    """Returns the time in which our cores had nothing to run or waited for the disk, and the time that the host withheld."""
    ours = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    lines = [line for line in map(str.split, pathlib.Path("/proc/stat").read_text().splitlines()) if line[0] in ours]
    return (sum(int(line[4]) + int(line[5]) for line in lines) / TICKS_A_SECOND,
            sum(int(line[8]) for line in lines) / TICKS_A_SECOND)


def disk_counters(directory: pathlib.Path) -> DiskCounters | None:
    """Returns None for a file system that names no block device, such as tmpfs, overlayfs and Btrfs."""
    device = directory.stat().st_dev
    path = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not path.exists():
        return None
    fields = list(map(int, path.read_text().split()))
    return DiskCounters(fields[6] * SECTOR_BYTES, fields[2] * SECTOR_BYTES, fields[9] / 1000)


def memory_disk_room() -> int:
    return min(shutil.disk_usage(MEMORY_DISK).free, bytes_of("/proc/meminfo", "MemAvailable"))


def busy_seconds() -> float:
    user, nice, system, _idle, wait, irq, softirq = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + wait + irq + softirq) / TICKS_A_SECOND


def calm() -> None:
    """Flushes all files and waits for a quiet moment: one system's unwritten pages would slow the next one's flushes."""
    os.sync()
    deadline = time.monotonic() + CALM_PATIENCE_SECONDS
    while time.monotonic() < deadline:
        before = busy_seconds()
        time.sleep(0.25)
        if (busy_seconds() - before) / 0.25 / CORES < CALM_SHARE:
            return


def await_steady_disk(directory: pathlib.Path) -> None:
    """Waits until the idle disk has no stalls. A virtual disk stalls while its host takes back freed memory and blocks."""
    deadline = time.monotonic() + STEADY_PATIENCE_SECONDS
    while time.monotonic() < deadline:
        if max(append_and_flush(directory / "flushes", 4096, STEADY_SECONDS)) < STALL_SECONDS:
            return


def forget_pages(directory: pathlib.Path) -> None:
    """Drops the segments below a directory from the page cache."""
    for path in directory.glob("data*/**/*.log"):
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def append_and_flush(path: pathlib.Path, size: int, seconds: float) -> list[float]:
    """Returns the seconds of each append with its flush. Large appends free their pages, as a broker's do."""
    block, times = b"x" * size, []
    end = time.monotonic() + seconds
    with open(path, "wb", buffering=0) as file:
        while (begin := time.monotonic()) < end:
            file.write(block)
            os.fdatasync(file.fileno())
            if size > PAGE_BYTES:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            times.append(time.monotonic() - begin)
    return times


def run_writers(directory: pathlib.Path, count: int, size: int, seconds: float) -> list[list[float]]:
    """Runs append_and_flush() on several files at once, and returns the times of each."""
    paths = [directory / f"writer{number}" for number in range(count)]
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        times = list(pool.map(lambda path: append_and_flush(path, size, seconds), paths))
    for path in paths:
        path.unlink()
    return times


def flush_milliseconds(directory: pathlib.Path, writers: int) -> float:
    """Returns the median time of a flushed append of 4 KiB."""
    return statistics.median(each for own in run_writers(directory, writers, PAGE_BYTES, 1) for each in own) * 1000


def plain_writers_megabytes(directory: pathlib.Path, seconds: float, writers: Writers) -> float:
    """Returns the megabytes a second that the writers flush together."""
    times = run_writers(directory, writers.files, writers.flush_bytes, seconds)
    return sum(map(len, times)) * writers.flush_bytes / max(map(sum, times)) / 1e6


def rolling_writers_rate(directory: pathlib.Path, seconds: float, writers: Writers, file_bytes: int) -> float:
    """Returns the bytes a second of plain writers that can go on for ever: each deletes its full file and begins another."""
    def write(_: int) -> int:
        written = 0
        while not written or time.monotonic() < begin + seconds:
            with tempfile.TemporaryFile(dir=directory, buffering=0) as file:
                while file.tell() < file_bytes:
                    written += file.write(block)
                    os.fdatasync(file.fileno())
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return written

    block, begin = b"x" * writers.flush_bytes, time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(writers.files) as pool:
        return sum(pool.map(write, range(writers.files))) / (time.monotonic() - begin)


def paced_writer_p99_milliseconds(directory: pathlib.Path, rate: int, seconds: int) -> float:
    """Overwrites and flushes a page for all messages that are due, which is the least that a flushing broker must do."""
    latencies: list[float] = []
    with tempfile.TemporaryFile(dir=directory, buffering=0) as file:
        file.write(bytes(PAGE_BYTES))
        os.fsync(file.fileno())
        begin = time.monotonic()
        while (served := len(latencies)) < rate * seconds:
            time.sleep(max(0, begin + served / rate - time.monotonic()))
            due = int((time.monotonic() - begin) * rate) + 1
            os.pwrite(file.fileno(), b"x" * PAGE_BYTES, 0)
            os.fdatasync(file.fileno())
            flushed = time.monotonic() - begin
            latencies += [flushed - number / rate for number in range(served, due)]
    return sorted(latencies)[len(latencies) * 99 // 100] * 1000


def plain_readers_megabytes(directory: pathlib.Path) -> float:
    """Returns the megabytes a second that three readers take from the disk together."""
    def read(file: typing.BinaryIO) -> None:
        for position in range(0, READER_BYTES, 1 << 20):
            os.pread(file.fileno(), 1 << 20, position)

    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor(3) as pool:
        files = [stack.enter_context(tempfile.TemporaryFile(dir=directory, buffering=0)) for _ in range(3)]
        for file in files:
            file.write(b"x" * READER_BYTES)
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        begin = time.monotonic()
        list(pool.map(read, files))
        return 3 * READER_BYTES / (time.monotonic() - begin) / 1e6


def round_trip_milliseconds() -> float:
    """Returns the median time of 100 bytes to another process and back over loopback TCP."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        echo = os.fork()
        if echo == 0:
            peer = listener.accept()[0]
            while data := peer.recv(100):
                peer.send(data)
            os._exit(0)
        times = []
        with socket.create_connection(listener.getsockname()) as client:
            for _ in range(5000):
                begin = time.monotonic()
                client.send(bytes(100))
                client.recv(100)
                times.append(time.monotonic() - begin)
        os.waitpid(echo, 0)
    return statistics.median(times) * 1000
