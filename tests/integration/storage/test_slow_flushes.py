"""Runs a disk on which each flush takes long. Work on many partitions must share flushes, and must not delay other
requests."""
import os
import time

import pytest

from cluster import wait_for
from disk import Disk
from load import produce
from messages import Client, batch

PARTITIONS = 300
FLUSH_MS = 50  # three flushes for each partition, one after another, would take 45 s


def start(make_cluster, **options):
    cluster = make_cluster(size=1, tls=False, **options)
    broker = cluster.brokers[1]
    disk = Disk(broker)
    cluster.start()
    cluster.create_topic("many", partitions=PARTITIONS)
    produce(cluster, "many", [b"value"] * PARTITIONS, PARTITIONS)
    disk.obey(f"delay sync {FLUSH_MS}")
    return cluster, broker, disk


def test_a_clean_stop_does_not_flush_partition_by_partition(make_cluster):
    cluster, broker, _ = start(make_cluster)
    begin = time.monotonic()
    assert broker.stop() == 0
    assert time.monotonic() - begin < 10, "docker kills after that"
    broker.start()
    cluster.wait_until_ready()
    read = cluster.tool("consume", "many", "--exit").stdout.splitlines()
    assert len(read) == PARTITIONS


@pytest.mark.alone
def test_a_clean_stop_waits_for_few_of_the_slowest_flushes(make_cluster):
    """Each partition needs a snapshot, so three flushes of a second each. The broker closes 32 partitions together."""
    cluster = make_cluster(size=1, tls=False)
    broker = cluster.brokers[1]
    disk = Disk(broker)
    cluster.start()
    cluster.create_topic("large", partitions=32)
    produce(cluster, "large", [os.urandom(500_000) for _ in range(3 * 32)], 32)
    disk.obey("delay sync 1000")
    begin = time.monotonic()
    assert broker.stop() == 0
    assert time.monotonic() - begin < 10, "docker kills after that"
    assert not broker.log_has("not everything was closed")
    broker.start()
    cluster.wait_until_ready()
    assert cluster.tool("topic", "describe", "large").returncode == 0


@pytest.mark.parametrize("keys, sync_ms", [({"wal_threshold_bytes": 1}, 4000), ({}, 15000)], ids=["direct", "written ahead"])
@pytest.mark.alone
def test_a_stop_ends_in_time_though_a_flush_goes_on(make_cluster, keys, sync_ms):
    """Acknowledged messages must survive. Messages of the unfinished flush may."""
    cluster, broker, disk = start(make_cluster, **keys)
    disk.obey(f"delay sync {sync_ms}")  # a direct flush syncs 300 files, 16 at a time; the other one syncs one
    client = Client(broker.kafka_port)
    client.post("produce", 9, acks=-1, timeout_ms=60000, topic_data=[
        {"name": "many", "partition_data": [{"index": index, "records": batch(["late"])} for index in range(PARTITIONS)]}])
    wait_for(lambda: all(reports[1]["end_offset"] == 2 for reports in cluster.groups("many").values()), "all batches are appended")
    begin = time.monotonic()
    assert broker.stop() == 0
    assert time.monotonic() - begin < 10, "docker kills after that"
    broker.wait_for_log("not everything was closed within 8 seconds")
    broker.start()
    cluster.wait_until_ready()
    read = cluster.tool("consume", "many", "--exit").stdout.splitlines()
    assert read.count("value") == PARTITIONS


def test_a_deletion_does_not_flush_partition_by_partition(make_cluster):
    cluster, broker, _ = start(make_cluster)
    groups = broker.directory / "groups"
    assert len(list(groups.iterdir())) > PARTITIONS
    begin = time.monotonic()
    cluster.tool("topic", "delete", "many")
    wait_for(lambda: len(list(groups.iterdir())) < 5, "the partitions are removed")
    assert time.monotonic() - begin < 15
    assert broker.stop() == 0
