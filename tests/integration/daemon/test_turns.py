"""A broker measures the turns of its shards and names the task of a long one. A stall fails the test that causes it."""
import os
import pathlib
import re
import subprocess
import sys

from cluster import BUILD, PATIENCE_SECONDS, wait_for
from messages import batch
from mirrored import try_produce
from stalls import LONG_TURN
from transactional import Brokers

TESTS_THAT_STALL = """
import pytest
from daemon.test_turns import hold_a_shard

@pytest.mark.stalls("Produce", reason="on purpose")
def test_excused(make_cluster):
    hold_a_shard(make_cluster, compute_ms=600)

@pytest.mark.stalls("Fetch", reason="another task")
def test_computes(make_cluster):
    hold_a_shard(make_cluster, compute_ms=600)

def test_sleeps(make_cluster):
    hold_a_shard(make_cluster, sleep_ms=600)
"""


def hold_a_shard(make_cluster, compute_ms=0, sleep_ms=0):
    """Returns a broker in which one Produce has taken so long."""
    cluster = make_cluster(size=1, tls=False)
    broker = cluster.brokers[1]
    broker.environment = {"LD_PRELOAD": BUILD / "tests/integration/slow_inflate.so",
                          "SLOW_INFLATE_COMPUTE_MS": compute_ms, "SLOW_INFLATE_SLEEP_MS": sleep_ms}
    cluster.start().create_topic("slow")
    assert try_produce(Brokers.of(cluster), "slow", batch(["v"], compress=True))["error_code"] == 0
    broker.wait_for_log("task=Produce" if compute_ms else "a long turn")  # on a busy machine, an earlier wait takes the line
    return broker


def test_a_long_turn_is_in_the_log_and_the_metrics(make_cluster):
    broker = hold_a_shard(make_cluster, compute_ms=300)
    turn = wait_for(lambda: [each for each in LONG_TURN.finditer(broker.log()) if each["level"] == "warn"], "the line")[-1]
    assert turn["task"] == "Produce" and int(turn["turn_ms"]) >= int(turn["user_ms"]) >= 270
    metrics = dict(re.findall(r"^flotilla_shard_(\S+) (\S+)", broker.get("/metrics"), re.MULTILINE))
    assert int(metrics["turn_seconds_count"]) > int(metrics['turn_seconds_bucket{le="0.262144"}']) > 0
    busy = [float(metrics[f'busy_seconds_total{{shard="{shard}"}}']) for shard in range(broker.cluster.shards)]
    assert busy[int(turn["shard"])] >= int(turn["turn_ms"]) / 1000


def test_a_test_fails_when_a_shard_computes_for_long_without_an_excuse(tmp_path):
    (tmp_path / "test_inner.py").write_text(TESTS_THAT_STALL)
    environment = {**os.environ, "PYTHONPATH": str(pathlib.Path(__file__).parents[1]), "FLOTILLA_BUILD": str(BUILD),
                   "FLOTILLA_TEST_TURN_MS": "500", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    said = subprocess.run([sys.executable, "-m", "pytest", "-p", "conftest", "--basetemp=data", "test_inner.py"], cwd=tmp_path,
                          env=environment, capture_output=True, text=True, timeout=3 * PATIENCE_SECONDS, check=False).stdout
    assert "3 passed, 1 error" in said and "ERROR test_inner.py::test_computes" in said, said
    assert re.search(r"more than 500 ms in one turn:\n.*task=Produce", said), said
