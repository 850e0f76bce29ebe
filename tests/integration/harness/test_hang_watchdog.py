"""Shows that a hung test cannot hold up the run."""
import os
import pathlib
import subprocess
import sys

from cluster import PATIENCE_SECONDS

HUNG = """
import ctypes, subprocess, sys

def test_before():
    pass

def test_holds_the_interpreter_lock(capfd):
    with capfd.disabled():
        subprocess.Popen(["sleep", "600"])  # keeps the run's output open for as long as it lives
    while True:
        ctypes.PyDLL(None).sleep(600)

def test_after():
    pass
"""
LONG_GROUP = """
import time, pytest

@pytest.mark.xdist_group("long")
@pytest.mark.parametrize("number", range(8))
def test_takes_a_second(number):
    time.sleep(1)
"""


def run_pytest(directory, workers):
    """The watchdog of this run waits five seconds."""
    environment = {**os.environ, "FLOTILLA_TEST_PATIENCE": "1", "PYTHONPATH": str(pathlib.Path(__file__).parents[1])}
    return subprocess.run([sys.executable, "-m", "pytest", "-p", "conftest", "-n", str(workers), "--dist", "loadgroup"],
                          cwd=directory, env=environment, text=True, capture_output=True, timeout=2 * PATIENCE_SECONDS,
                          check=False)


def test_a_test_that_hangs_in_a_library_ends_the_run_and_its_children(tmp_path):
    (tmp_path / "test_hung.py").write_text(HUNG)
    run = run_pytest(tmp_path, workers=1)
    assert run.returncode != 0
    assert "test_hung.py::test_holds_the_interpreter_lock hangs" in run.stderr
    assert "in test_holds_the_interpreter_lock" in run.stderr, "the stack trace"


def test_a_worker_without_tests_may_wait_for_the_others(tmp_path):
    (tmp_path / "test_long.py").write_text(LONG_GROUP)
    run = run_pytest(tmp_path, workers=2)
    assert run.returncode == 0, run.stdout
    assert "hangs" not in run.stderr
