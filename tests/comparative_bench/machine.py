"""The machine of the benchmark: its physical limits, its page cache, and what its processes use."""
import concurrent.futures
import os
import pathlib
import platform
import socket
import statistics
import time

CORES = len(os.sched_getaffinity(0))
CALM_SHARE = 0.15  # of all cores
CALM_PATIENCE_SECONDS = 6
STEADY_SECONDS = 3
STEADY_PATIENCE_SECONDS = 60
STALL_SECONDS = 0.02
WRITER_FLUSH_BYTES = 12 << 20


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


def busy_seconds() -> float:
    user, nice, system, _idle, wait, irq, softirq = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + wait + irq + softirq) / os.sysconf("SC_CLK_TCK")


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
            if size >= WRITER_FLUSH_BYTES:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            times.append(time.monotonic() - begin)
    return times


def run_writers(directory: pathlib.Path, count: int, size: int, seconds: float) -> list[float]:
    """Runs append_and_flush() on several files at once, and returns all times."""
    paths = [directory / f"writer{number}" for number in range(count)]
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        times = [each for own in pool.map(lambda path: append_and_flush(path, size, seconds), paths) for each in own]
    for path in paths:
        path.unlink()
    return times


def flush_milliseconds(directory: pathlib.Path, writers: int) -> float:
    """Returns the median time of a flushed append of 4 KiB."""
    return statistics.median(run_writers(directory, writers, 4096, 1)) * 1000


def plain_writers_megabytes(directory: pathlib.Path, seconds: float) -> float:
    """Returns the megabytes a second that three writers flush together."""
    return 3 * WRITER_FLUSH_BYTES / statistics.mean(run_writers(directory, 3, WRITER_FLUSH_BYTES, seconds)) / 1e6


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
