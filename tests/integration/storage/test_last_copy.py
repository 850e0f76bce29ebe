"""A broker returns from a snapshot of its disk, and makes the cluster forget what only one other broker still has."""
import json
import shutil
import signal

import pytest

from cluster import PATIENCE_SECONDS, wait_for
from share_consumer import create_topic
from storage.test_accidents import copy_before_witness
from admin.test_health_of_configs import problems
from membership.test_lost_brokers import recover
from transactional import Brokers, Producer, succeed

PRECIOUS = [f"precious-{number}" for number in range(10)]


def values_of(lines):
    return [json.loads(line)["value"] for line in lines.splitlines()]


def put_back(copy, broker):
    shutil.rmtree(broker.directory)
    copy.rename(broker.directory)


@pytest.mark.slow
def test_a_replica_keeps_committed_records_that_its_leader_lacks(make_cluster):
    cluster = make_cluster(tls=False, shards=1, transaction_topic_partitions=1).start()
    first, second, third = cluster.brokers.values()
    brokers = Brokers.of(cluster)
    create_topic(brokers, "orders")
    producer = Producer(brokers, "books").init()
    cluster.tool("produce", "orders", "-v", "first")
    wait_for(lambda: cluster.replicas_agree("orders"), "equal replicas")
    third.kill()
    cluster.tool("produce", "orders", "-v", "second")
    second.pause()
    copy = shutil.copytree(second.directory, cluster.directory / "snapshot")
    second.process.send_signal(signal.SIGCONT)
    cluster.tool("produce", "orders", stdin="\n".join(PRECIOUS[:-1]) + "\n")
    for value, commits in ("aborted", False), (PRECIOUS[-1], True):
        producer.send("orders", [value])
        succeed(producer.try_end(commits))
    wait_for(lambda: brokers.read("orders")[-1:] == PRECIOUS[-1:] and cluster.replicas_agree("orders"), "the commit on both brokers")
    second.kill()
    assert first.stop() == 0
    put_back(copy, second)
    second.start()
    third.start()
    cluster.wait_until_ready()
    cluster.tool("produce", "orders", "-v", "later")
    first.start()

    (kept,) = wait_for(lambda: list(first.directory.glob("groups/1001.diverged-*")), "the replica is kept aside")
    assert kept.name == "1001.diverged-1-at-2"
    assert "topic orders, partition 0" in cluster.tool("salvage", kept).stderr
    salvaged = cluster.tool("salvage", kept).stdout
    assert values_of(salvaged) == PRECIOUS
    assert values_of(cluster.tool("salvage", kept, "--from", 0).stdout) == ["first", "second", *PRECIOUS]
    commit_offset = json.loads(salvaged.splitlines()[-1])["offset"] + 1
    assert values_of(cluster.tool("salvage", kept, "--from", commit_offset).stdout) == PRECIOUS[-1:]
    assert values_of(cluster.tool("salvage", kept, "--from", commit_offset, "--start", 1).stdout) == PRECIOUS[-1:]
    assert not cluster.tool("salvage", kept, "--from", commit_offset + 1).stdout
    cluster.tool("produce", "orders", "--partition", 0, "-i", "json", stdin=salvaged)
    assert cluster.tool("consume", "orders", "--exit").stdout.split() == ["first", "second", "later", *PRECIOUS]

    damaged = shutil.copytree(kept, cluster.directory / "damaged")
    (segment,) = damaged.glob("*.log")
    assert cluster.tool("salvage", damaged, check=False).returncode == 2
    segment.write_bytes(segment.read_bytes().replace(b"second", b"secant"))
    result = cluster.tool("salvage", damaged, "--from", 0, check=False)
    assert (result.returncode, values_of(result.stdout)) == (1, ["first", *PRECIOUS]) and "offsets 1 to 1 " in result.stderr
    assert cluster.tool("salvage", damaged, "--from", 2, check=False).returncode == 1

    first.kill()
    first.start()
    wait_for(first.is_ready, "broker 1 is ready")
    wait_for(lambda: first.metric("flotilla_diverged_directories") > 0, "the alarm outlasts a restart")
    wait_for(lambda: "Broker 1 keeps" in problems(cluster).get("diverged_replica", ""), "health raises it")
    for directory in first.directory.glob("groups/*.diverged-*"):
        shutil.rmtree(directory)
    wait_for(lambda: first.metric("flotilla_diverged_directories") == 0, "the alarm ends")


@pytest.mark.slow
def test_the_last_copy_is_kept_although_its_meta_was_removed(make_cluster):
    cluster = make_cluster(tls=False, shards=1).start()
    first, second, third = cluster.brokers.values()
    cluster.tool("produce", "orders", "-v", "first")
    wait_for(lambda: cluster.replicas_agree("orders"), "equal replicas")
    third.kill()
    second.pause()
    copy = shutil.copytree(second.directory, cluster.directory / "snapshot")
    second.process.send_signal(signal.SIGCONT)
    cluster.tool("produce", "orders", stdin="\n".join(PRECIOUS) + "\n")
    wait_for(lambda: cluster.replicas_agree("orders"), "the commit on both brokers")
    second.kill()
    assert first.stop() == 0
    put_back(copy, second)
    second.start()
    third.start()
    cluster.wait_until_ready()
    cluster.tool("produce", "orders", "-v", "later")
    (first.directory / "meta").unlink()
    first.start()
    (kept,) = wait_for(lambda: list(first.directory.glob("groups/1001.diverged-*")), "the replica is kept aside")
    assert values_of(cluster.tool("salvage", kept).stdout) == PRECIOUS


@pytest.mark.slow
@pytest.mark.parametrize("changes_metadata", [False, True])
def test_a_partition_comes_back_when_the_last_copy_has_ended_the_older_one(make_cluster, changes_metadata):
    cluster = make_cluster(tls=False, shards=1).start()
    first, second, third = cluster.brokers.values()
    cluster.tool("produce", "orders", "-v", "first")
    wait_for(lambda: cluster.replicas_agree("orders"), "equal replicas")
    assert third.stop() == 0
    copy = copy_before_witness(second, first)
    cluster.tool("produce", "orders", stdin="\n".join(PRECIOUS) + "\n")
    if changes_metadata:
        cluster.tool("topic", "configure", "orders", "retention.ms=-1")
    wait_for(lambda: cluster.replicas_agree("orders"), "the commit on both brokers")
    assert first.stop() == 0
    second.kill()
    put_back(copy, second)
    second.start()
    third.start()
    cluster.wait_until_ready()
    cluster.tool("produce", "orders", "-v", "later")
    first.start()
    assert second.process.wait(PATIENCE_SECONDS) == 3
    wait_for(lambda: first.metric("flotilla_diverged_directories") > 0, "the alarm")

    (second.directory / "meta").unlink()
    second.start()
    wait_for(lambda: recover(cluster, 3, "", "--newest-copy", "--yes", check=False).returncode == 0, "the recovery")
    (kept,) = wait_for(lambda: list(first.directory.glob("groups/1001.diverged-*")), "the replica is kept aside")
    cluster.tool("produce", "orders", "--partition", 0, "-i", "json", stdin=cluster.tool("salvage", kept).stdout)
    assert cluster.tool("consume", "orders", "--exit").stdout.split() == ["first", "later", *PRECIOUS]
    cluster.wait_until_ready()


@pytest.mark.slow
def test_a_forgotten_topic_is_not_deleted_with_the_successor_of_its_group_id(make_cluster):
    cluster = make_cluster(tls=False, shards=1).start()
    first, second, third = cluster.brokers.values()
    assert third.stop() == 0
    cluster.tool("cluster", "configure", "log.retention.ms=-1")
    second.pause()
    copy = shutil.copytree(second.directory, cluster.directory / "snapshot")
    second.process.send_signal(signal.SIGCONT)
    cluster.tool("produce", "orders", stdin="\n".join(PRECIOUS) + "\n")
    wait_for(lambda: cluster.replicas_agree("orders"), "the commit on both brokers")
    second.kill()
    assert first.stop() == 0
    put_back(copy, second)
    second.start()
    third.start()
    cluster.wait_until_ready()
    cluster.create_topic("other")
    cluster.tool("topic", "delete", "other")
    first.start()
    (kept,) = wait_for(lambda: list(first.directory.glob("groups/1001.diverged-*")), "the replica is kept aside")
    result = cluster.tool("salvage", kept, "--from", 0)
    assert values_of(result.stdout) == PRECIOUS and "topic orders, partition 0" in result.stderr


@pytest.mark.slow
def test_a_recovery_waits_for_no_broker_that_has_lost_its_place(make_cluster):
    cluster = make_cluster(tls=False, shards=1).start()
    first = cluster.brokers[1]
    cluster.create_topic("orders", replication=3)
    cluster.tool("produce", "orders", "-v", "first")
    wait_for(lambda: cluster.replicas_agree("orders"), "equal replicas")
    assert first.stop() == 0
    copy = shutil.copytree(first.directory, cluster.directory / "copy")
    first.start()
    cluster.wait_until_ready()
    cluster.tool("topic", "reassign", "orders", "--replicas", 1, "--wait")
    wait_for(lambda: set(cluster.groups("orders")[0]) == {1}, "the other replicas are gone")
    assert first.stop() == 0
    put_back(copy, first)
    (first.directory / "meta").unlink()
    first.start()
    first.wait_for_log("The cluster's metadata is loaded")
    wait_for(lambda: recover(cluster, 1, "", "--newest-copy", "--yes", check=False).returncode == 0, "the recovery")
    assert cluster.tool("consume", "orders", "--exit").stdout.split() == ["first"]
