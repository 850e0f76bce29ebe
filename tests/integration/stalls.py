"""Finds stalls in the logs of brokers: turns in which a shard has computed for too long.

Only processor time in user mode counts. A busy machine or a paused process makes any turn long, and on a virtual
machine the system time of a page fault has no bound."""
import contextlib
import datetime
import os
import pathlib
import re
import subprocess
import time

USER_MS_MAX = int(os.environ.get("FLOTILLA_TEST_TURN_MS", "20000" if os.environ.get("FLOTILLA_TEST_SANITIZER") else "1000"))
LONG_TURN = re.compile(r'^time=(?P<time>\S+) level=(?P<level>\w+) shard=(?P<shard>\d+) msg="a long turn has held up the shard" '
                       r"turn_ms=(?P<turn_ms>\d+) user_ms=(?P<user_ms>\d+) system_ms=\d+ task=(?P<task>\S+) "
                       r"(?:function=(?P<function>\w+) )?task_ms=\d+ suppressed=\d+\n", re.MULTILINE)


class StallError(AssertionError):
    pass


def begin_of(turn):
    return datetime.datetime.fromisoformat(turn["time"]).timestamp() - int(turn["turn_ms"]) / 1000


def describe(broker, turn):
    text = f"broker {broker.number}: {turn[0]}"
    if turn["function"]:
        text += subprocess.run(["addr2line", "-fipe", broker.program, turn["function"]], capture_output=True, text=True,
                               check=False).stdout
    return text


def running_threads(pid):
    """Returns the user time in ms of each thread that wants a processor."""
    found = {}
    with contextlib.suppress(OSError):  # a thread has ended
        for path in pathlib.Path(f"/proc/{pid}/task").glob("*/stat"):
            fields = path.read_text().rpartition(")")[2].split()
            if fields[0] == "R":
                found[path] = int(fields[11]) * 1000 // os.sysconf("SC_CLK_TCK")
    return found


def keeps_computing(pid):
    """Returns whether a thread computes for a further 100 ms. It may then be in a stall, which it logs only at its end."""
    began = running_threads(pid)
    while began:
        time.sleep(0.005)
        now = running_threads(pid)
        began = {thread: user_ms for thread, user_ms in began.items() if thread in now}
        if any(now[thread] - user_ms >= 100 for thread, user_ms in began.items()):
            return True
    return False


class Watch:
    """Reports each stall once, so that a shared cluster fails only the test that has caused the stall."""

    def __init__(self):
        self.seen = {}  # broker: the lines of its stalls
        self.found = []  # (broker, turn) since the last check
        self.excused_until = {}  # task: seconds since 1970

    def add(self, broker):
        self.seen[broker] = set()

    def remove(self, broker):
        if broker in self.seen:
            self.read(broker)
            del self.seen[broker]

    def read(self, broker):
        for turn in LONG_TURN.finditer(broker.log()):
            if int(turn["user_ms"]) > USER_MS_MAX and turn[0] not in self.seen[broker]:
                self.seen[broker].add(turn[0])
                self.found.append((broker, turn))

    def excuse(self, *tasks, reason):
        """Excuses the turns of these tasks that have begun by now. Their lines may come during the next test."""
        assert tasks and reason
        self.excused_until |= dict.fromkeys(tasks, time.time())

    def check(self):
        for broker in self.seen:
            self.read(broker)
        found, self.found = self.found, []
        texts = [describe(broker, turn) for broker, turn in found if begin_of(turn) > self.excused_until.get(turn["task"], 0)]
        if texts:
            raise StallError(f"a shard has computed for more than {USER_MS_MAX} ms in one turn:\n{''.join(texts)}")


WATCH = Watch()  # of all brokers of this process; conftest.py checks it after each test
