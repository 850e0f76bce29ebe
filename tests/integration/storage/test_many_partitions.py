"""Runs more partitions than a broker may open files, and cuts the power after they were made with shared syncs."""
import os
import shutil

import confluent_kafka
import pytest

from cluster import PATIENCE_SECONDS, wait_for
from disk import Disk
from storage.test_open_files import limited, read

DESCRIPTORS = 512


def write_to_each(cluster, partitions, mark):
    """Writes one record to each partition and returns the values, all of them acknowledged."""
    errors = []
    values = [f"{mark}{number}" for number in range(partitions)]
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for number, value in enumerate(values):
        producer.produce("many", value, partition=number, on_delivery=lambda error, _: errors.append(error))
    producer.flush(PATIENCE_SECONDS)
    assert errors == [None] * partitions
    return values


@pytest.mark.parametrize("keys", [{"wal_threshold_bytes": 1}, {}], ids=["direct", "written ahead"])
def test_partitions_share_few_descriptors(make_cluster, keys):
    """Each round of writes begins new segments, and after a restart every read comes from a file."""
    partitions = 600
    cluster = make_cluster(size=1, place=limited(DESCRIPTORS), **keys).start()
    broker = cluster.brokers[1]
    cluster.create_topic("many", partitions=partitions, config="segment.ms=1")
    values = write_to_each(cluster, partitions, "a") + write_to_each(cluster, partitions, "b")
    cluster.kill_and_restart()
    values += write_to_each(cluster, partitions, "c")
    assert sorted(read(cluster, "many")) == sorted(values)
    assert len(os.listdir(f"/proc/{broker.process.pid}/fd")) < DESCRIPTORS * 3 // 4
    cluster.tool("topic", "delete", "many")
    wait_for(lambda: len(os.listdir(broker.directory / "groups")) == 1, "only the controller's directory is left")
    assert broker.stop() == 0
    assert "level=error" not in broker.log()


def test_partitions_made_together_survive_a_power_cut(make_cluster):
    partitions = 200
    cluster = make_cluster(size=1)
    broker = cluster.brokers[1]
    disk = Disk(broker)
    cluster.start().create_topic("many", partitions=partitions)
    values = []
    for mark in "ab":
        values += write_to_each(cluster, partitions, mark)
        disk.order("cut 0")
        broker.ended()
        cluster.start()
    assert sorted(read(cluster, "many")) == sorted(values)


def test_a_start_finishes_the_deletion_of_many_partitions(make_cluster, tmp_path):
    """The directories come back after their tombstones were saved, as after a crash in the deletion."""
    cluster = make_cluster(size=1).start()
    broker = cluster.brokers[1]
    groups = broker.directory / "groups"
    cluster.create_topic("many", partitions=100)
    shutil.copytree(groups, tmp_path / "copy", ignore=shutil.ignore_patterns("1"))
    cluster.tool("topic", "delete", "many")
    wait_for(lambda: os.listdir(groups) == ["1"], "the deletion")
    assert broker.stop() == 0
    shutil.copytree(tmp_path / "copy", groups, dirs_exist_ok=True)
    cluster.start()
    wait_for(lambda: os.listdir(groups) == ["1"], "the end of the deletion")
    assert broker.stop() == 0
