"""A simulation that a signal ends names its seed, how to run it again, and what it had run through before.

Runs by itself: RAFT_SIM=build/tests/sim/raft/raft_sim BROKER_SIM=build/tests/sim/cluster_sim/broker_sim pytest
tests/sim/test_last_words.py
"""
import os
import pathlib
import re
import signal
import subprocess
import time

import pytest


def catches(process, number):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"^SigCgt:\s*(\w+)$", status, re.M).group(1), 16) >> (number - 1) & 1


def processor_seconds(process):
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def let_run(process, seconds):
    """Waits until the program has its handlers, and has then worked on its seeds for that much processor time."""
    # SIGILL gets its handler last.  A sanitizer catches SIGSEGV and SIGBUS before the program begins.
    while not catches(process, signal.SIGILL):
        assert process.poll() is None
        time.sleep(0.02)
    begun = processor_seconds(process)
    while processor_seconds(process) < begun + seconds:
        assert process.poll() is None
        time.sleep(0.02)


@pytest.mark.parametrize("harness, options", [("RAFT_SIM", []), ("BROKER_SIM", []), ("BROKER_SIM", ["--with", "rot"])])
@pytest.mark.parametrize("number", [signal.SIGABRT, signal.SIGSEGV, signal.SIGBUS])
def test_the_seed_is_named(harness, options, number):
    program = os.environ[harness]
    with subprocess.Popen([program, "--seed", "1", "--seconds", "30", *options], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as process:
        let_run(process, 0.05)
        process.send_signal(number)
        output = process.stderr.read()
    assert process.returncode != 0
    seed = re.search(r"^failing seed: (\d+)$", output, re.M).group(1)
    replay = " ".join([program, "--seed", seed, *options])
    assert re.search(rf"^replay: {re.escape(replay)}$", output, re.M)


def test_what_came_before_is_told():
    program = os.environ["RAFT_SIM"]
    with subprocess.Popen([program, "--seed", "1", "--seconds", "30"], stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as process:
        let_run(process, 0.5)
        process.send_signal(signal.SIGABRT)
        output = process.stderr.read()
    told = re.search(r"^so far: (\d+ steps, \d+ simulated seconds)$", output, re.M).group(1)
    seed = int(re.search(r"^failing seed: (\d+)$", output, re.M).group(1))
    assert seed > 1
    done = subprocess.run([program, "--seed", "1", "--seeds", str(seed - 1)], stdout=subprocess.PIPE, text=True,
                          check=True)
    assert f"seeds 1 to {seed - 1}, {told}," in done.stdout
