"""tools/run_soak goes on behind whatever ends a harness, loses nothing of what came before, and keeps its books.

The harness is made up: each of its seeds is ten simulated seconds, and some end badly.  The tool reads a simulated
clock, so the seeds that it reaches do not depend on the machine's load.  Runs by itself:
pytest tests/sim/test_run_soak.py
"""
import pathlib
import sys
import threading
import types

import pytest

RUN_SOAK = pathlib.Path(__file__).resolve().parents[2] / "tools/run_soak"

FAKE_HARNESS = f"""#!{sys.executable}
import os, signal, sys, time

def ways(name):
    return os.environ.get(name, "").split()

def tell(*_):
    done = seed - first
    print(f"so far: {{done * 100}} steps, {{done * 10}} simulated seconds\\nfailing seed: {{seed}}", flush=True)
    signal.signal(signal.SIGABRT, signal.SIG_DFL)
    os.kill(os.getpid(), signal.SIGABRT)

first = seed = int(sys.argv[2])
end = first + (5 * int(sys.argv[4]) if len(sys.argv) > 4 else 1)
while seed < end:
    signal.signal(signal.SIGABRT, signal.SIG_IGN if str(seed) in ways("DEAF") else tell)
    if str(seed) in ways("ABORTS"):
        tell()
    if str(seed) in ways("HANGS") + ways("DEAF"):
        time.sleep(1000)
    seed += 1
print(f"seeds {{first}} to {{seed - 1}}, {{(seed - first) * 100}} steps, {{(seed - first) * 10}} simulated seconds")
"""


class Clock(threading.local):
    """The time of one harness.  A process that passes runs five seeds a second, and one that fails takes a second."""
    now = 0

    def monotonic(self):
        return self.now


def load_tool():
    tool = types.ModuleType("run_soak")
    tool.__file__ = str(RUN_SOAK)
    exec(compile(RUN_SOAK.read_text(), RUN_SOAK, "exec"), vars(tool))
    tool.time = Clock()
    run_harness = tool.run_harness

    def run_and_advance(command, seconds, grace_seconds):
        output, status = run_harness(command, seconds, grace_seconds)
        tool.time.now += seconds if status == 0 else 1
        return output, status
    tool.run_harness = run_and_advance
    return tool


@pytest.fixture(name="soak")
def make_soak(tmp_path, monkeypatch, capsys):
    for program in ("raft/raft_sim", "cluster_sim/broker_sim"):
        fake = tmp_path / "tests/sim" / program
        fake.parent.mkdir(parents=True)
        fake.write_text(FAKE_HARNESS)
        fake.chmod(0o755)

    def soak(*arguments, **ends):
        for name in ("ABORTS", "HANGS", "DEAF"):
            monkeypatch.setenv(name, " ".join(map(str, ends.get(name, []))))
        # The tool waits out the grace in real time when a seed hangs.
        grace = ["--grace-seconds", "5"] if ends.keys() & {"HANGS", "DEAF"} else []
        words = [RUN_SOAK, "--build", tmp_path, "--harness", "raft_sim", "--ledger", tmp_path / "ledger.md", *grace, *arguments]
        monkeypatch.setattr(sys, "argv", list(map(str, words)))
        status = 0
        try:
            load_tool().main()
        except SystemExit as end:
            status = end.code
        return types.SimpleNamespace(returncode=status, stdout=capsys.readouterr().out)
    soak.ledger = tmp_path / "ledger.md"
    return soak


def row_of(ledger, harness="raft_sim"):
    """Returns the only row of a harness, by the names of its columns."""
    head, *rows = [line[2:-2].split(" | ") for line in ledger.read_text().splitlines() if line.startswith("| ")]
    row, = [row for row in rows if row[0] == harness]
    return dict(zip(head, row, strict=True))


def cells_of(ledger, *columns):
    return tuple(row_of(ledger)[column] for column in columns)


def test_a_soak_goes_on_behind_a_signal_and_what_does_not_end(soak):
    done = soak("--seconds", "4", "--seed", "5", ABORTS=[7], HANGS=[9])
    assert done.returncode == 1
    assert "raft_sim: seed 7 FAILED" in done.stdout
    assert "raft_sim: seed 9 FAILED" in done.stdout and "does not end" in done.stdout
    assert cells_of(soak.ledger, "distinct seeds", "ranges", "steps", "simulated s", "have failed", "open") == (
        "15", "5-19", "1300", "130", "7 9", "7 9")


def test_what_is_mended_is_open_no_more(soak):
    soak("--seconds", "3", "--seed", "5", ABORTS=[5, 6, 7])
    done = soak("--retry", ABORTS=[6])
    assert done.returncode == 1 and "1 failed" in done.stdout
    assert cells_of(soak.ledger, "have failed", "open") == ("5 6 7", "6")
    done = soak("--retry")
    assert done.returncode == 0
    assert cells_of(soak.ledger, "have failed", "open") == ("5 6 7", "none")


def test_a_harness_that_says_nothing_ends_the_soak_and_what_came_before_stands(soak):
    done = soak("--seconds", "2", "--seed", "5", ABORTS=[7], DEAF=[8])
    assert done.returncode == 1
    assert "does not end" in done.stdout
    assert cells_of(soak.ledger, "ranges", "steps", "simulated s", "open") == ("5-7", "200", "20", "7")


def test_a_soak_begins_behind_the_last_seed_and_where_worlds_have_every_feature(soak):
    soak("--seconds", "1", "--seed", "5", "--harness", "broker_sim")
    done = soak("--seconds", "1", "--harness", "broker_sim")
    assert "raft_sim: seeds 10 to 14," in done.stdout
    assert row_of(soak.ledger)["ranges"] == "5-14"
    assert row_of(soak.ledger, "broker_sim")["ranges"] == "5-9 100000000-100000004"


def test_a_seed_counts_once(soak):
    soak("--seconds", "1", "--seed", "6")
    soak("--seconds", "1", "--seed", "5")
    assert cells_of(soak.ledger, "distinct seeds", "ranges", "steps") == ("6", "5-10", "600")


def test_runs_of_another_ledger_are_taken_once(soak, tmp_path):
    other = tmp_path / "other.md"
    soak("--seconds", "1", "--seed", "5")
    soak("--seconds", "1", "--seed", "105", "--ledger", other, ABORTS=[106])
    mine, theirs = row_of(soak.ledger), row_of(other)
    for _ in range(2):
        assert soak("--take", other).returncode == 0
        assert cells_of(soak.ledger, "ranges", "steps", "open") == (
            f"{mine['ranges']} {theirs['ranges']}", str(int(mine["steps"]) + int(theirs["steps"])), "106")
