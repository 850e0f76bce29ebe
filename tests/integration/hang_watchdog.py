"""A pytest plugin that ends a hung test, with its process and that process's children.

The watchdog is a process of its own, because a client library can hang while it holds Python's global interpreter lock.
It reads the name of each test from a pipe, and an empty line after the test.
"""
import contextlib
import faulthandler
import os
import pathlib
import select
import signal
import subprocess
import sys
import time


class Watchdog:
    def __init__(self, seconds):
        faulthandler.register(signal.SIGUSR2, os.dup(2))  # pytest redirects descriptor 2 during a test
        reading, self.pipe = os.pipe()
        self.process = subprocess.Popen([sys.executable, __file__, str(seconds)], stdin=reading,
                                        stdout=subprocess.DEVNULL, start_new_session=True)
        os.close(reading)

    def pytest_runtest_logstart(self, nodeid):
        os.write(self.pipe, f"{nodeid}\n".encode())

    def pytest_runtest_logfinish(self):
        os.write(self.pipe, b"\n")  # a worker may wait for its next test as long as the others need

    def pytest_unconfigure(self, config):
        if not hasattr(config, "workerinput"):  # a worker stays until the last one is done; pytest-xdist then ends it
            os.write(self.pipe, b"the exit of pytest\n")


def descendants_of(pid):
    with contextlib.suppress(OSError):  # the process has ended
        for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
            for child in map(int, children.read_text().split()):
                yield child
                yield from descendants_of(child)


def end(pid, name):
    print(f"\nERROR {name} hangs:", file=sys.stderr, flush=True)
    os.kill(pid, signal.SIGUSR2)
    time.sleep(1)  # for the stack traces
    for victim in [pid, *descendants_of(pid)]:
        if victim != os.getpid():
            with contextlib.suppress(ProcessLookupError):
                os.kill(victim, signal.SIGKILL)


def watch(pid, seconds):
    name = ""
    while select.select([0], [], [], seconds if name else None)[0]:
        names = os.read(0, 1 << 16).decode(errors="replace").splitlines()
        if not names:
            return
        name = names[-1]
    end(pid, name)


if __name__ == "__main__":
    watch(os.getppid(), float(sys.argv[1]))
