"""Checks /readyz of a restarted broker whose replica has not caught up."""
import contextlib
import signal
import time
import urllib.error

import pytest
from cluster import wait_for
from disk import Disk
from operating import create_on, write


def reason(broker):
    """Returns why the broker is not ready, or "" when it is ready."""
    try:
        broker.get("/readyz")
    except urllib.error.HTTPError as error:
        return error.read().decode()
    return ""


def assert_stays_unready(broker, seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        assert not broker.is_ready()


def report_of(broker, group):
    with contextlib.suppress(OSError):
        return next((report for report in broker.status()["groups"] if report["group"] == group), {})
    return {}


def restart_with_hanging_log(broker, group, others):
    """Lets the replica open, but store no new entry."""
    disk = Disk(broker)
    for other in others:
        other.pause()
    broker.start()
    wait_for(lambda: report_of(broker, group).get("role") == "follower", "the replica is open")
    disk.obey(f"delay sync 600000 groups/{group}/0")
    for other in others:
        other.process.send_signal(signal.SIGCONT)


def test_an_election_does_not_make_a_broker_ready_that_is_behind(make_cluster):
    cluster = make_cluster(tls=False, shards=2).start()  # the partition's disk delays no flush of the controller group
    controller = cluster.controller()
    leader, behind = (broker for broker in cluster.brokers.values() if broker is not controller)
    create_on(cluster, "t", [leader.number, controller.number, behind.number])
    write(cluster, "t")
    wait_for(lambda: cluster.replicas_agree("t"), "all have the first record")
    group = cluster.groups("t")[0][behind.number]["group"]
    behind.stop()
    write(cluster, "t", "x" * 900_000)  # too large for the write-ahead stream
    restart_with_hanging_log(behind, group, [leader, controller])
    wait_for(lambda: report_of(behind, group).get("leader"), "the replica hears its leader")
    wait_for(lambda: "have not caught up" in reason(behind), "the replica is known to be behind")
    cluster.leader_of("t").kill()
    assert_stays_unready(behind, 1.5)
    behind.kill()


@pytest.mark.slow
@pytest.mark.parametrize(("election_ms", "seconds"), [(1000, 10), (5000, 20)])
def test_a_restarted_broker_waits_for_an_election_but_not_for_a_lost_majority(make_cluster, election_ms, seconds):
    cluster = make_cluster(tls=False, election_ms=election_ms).start()
    controller = cluster.controller()
    lost, restarted = (broker for broker in cluster.brokers.values() if broker is not controller)
    create_on(cluster, "t", [lost.number, restarted.number])
    write(cluster, "t")
    restarted.kill()
    lost.kill()
    began = time.monotonic()
    restarted.start()
    wait_for(restarted.is_ready, "the broker gives up on the election", seconds=90)
    assert time.monotonic() - began >= seconds
