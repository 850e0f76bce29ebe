"""tools/run_soak goes on behind whatever ends a harness, loses nothing of what came before, and keeps its books.

The harness is made up: each of its seeds is ten simulated seconds, and some end badly.  Runs by itself:
pytest tests/sim/test_run_soak.py
"""
import os
import pathlib
import subprocess
import sys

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
end = time.monotonic() + (float(sys.argv[4]) if len(sys.argv) > 4 else 0)
while seed == first or time.monotonic() < end:
    signal.signal(signal.SIGABRT, signal.SIG_IGN if str(seed) in ways("DEAF") else tell)
    if str(seed) in ways("ABORTS"):
        tell()
    time.sleep(1000 if str(seed) in ways("HANGS") + ways("DEAF") else 0.2)
    seed += 1
print(f"seeds {{first}} to {{seed - 1}}, {{(seed - first) * 100}} steps, {{(seed - first) * 10}} simulated seconds")
"""


@pytest.fixture(name="soak")
def make_soak(tmp_path):
    for program in ("raft/raft_sim", "cluster_sim/broker_sim"):
        fake = tmp_path / "tests/sim" / program
        fake.parent.mkdir(parents=True)
        fake.write_text(FAKE_HARNESS)
        fake.chmod(0o755)

    def soak(*arguments, **ends):
        return subprocess.run([sys.executable, RUN_SOAK, "--build", tmp_path, "--harness", "raft_sim",
                               "--grace-seconds", "1", "--ledger", tmp_path / "ledger.md", *arguments],
                              stdout=subprocess.PIPE, text=True, timeout=60, check=False,
                              env=os.environ | {name: " ".join(map(str, seeds)) for name, seeds in ends.items()})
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
    good = int(row_of(soak.ledger)["distinct seeds"]) - 2
    assert cells_of(soak.ledger, "ranges", "steps", "simulated s", "have failed", "open") == (
        f"5-{good + 6}", str(good * 100), str(good * 10), "7 9", "7 9")


def test_what_is_mended_is_open_no_more(soak):
    soak("--seconds", "1", "--seed", "5", ABORTS=[5, 6, 7])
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
    behind = 5 + int(row_of(soak.ledger)["distinct seeds"])
    done = soak("--seconds", "1", "--harness", "broker_sim")
    assert f"raft_sim: seeds {behind} to" in done.stdout
    assert " " not in row_of(soak.ledger)["ranges"]
    assert " 100000000-" in row_of(soak.ledger, "broker_sim")["ranges"]


def test_a_seed_counts_once(soak):
    soak("--seconds", "1", "--seed", "6")
    soak("--seconds", "1", "--seed", "5")
    count = int(row_of(soak.ledger)["distinct seeds"])
    assert cells_of(soak.ledger, "ranges", "steps") == (f"5-{count + 4}", str(count * 100))


def test_runs_of_another_ledger_are_taken_once(soak, tmp_path):
    other = tmp_path / "other.md"
    soak("--seconds", "1", "--seed", "5")
    soak("--seconds", "1", "--seed", "105", "--ledger", other, ABORTS=[106])
    mine, theirs = row_of(soak.ledger), row_of(other)
    for _ in range(2):
        assert soak("--take", other).returncode == 0
        assert cells_of(soak.ledger, "ranges", "steps", "open") == (
            f"{mine['ranges']} {theirs['ranges']}", str(int(mine["steps"]) + int(theirs["steps"])), "106")
