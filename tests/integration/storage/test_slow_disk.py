"""Runs a slow disk that does not hang: a flush of many files takes long, and each file is quick."""
import time

import confluent_kafka

from disk import Disk

PARTITIONS = 80
SYNC_MS = 1600
FLUSH_SECONDS = PARTITIONS * SYNC_MS / 1000 / 16  # the broker syncs 16 files at a time
MESSAGE = b"x" * 40_000
WAL_THRESHOLD_BYTES = 32768  # below a message, so each file is synced; a broker would raise its own threshold on a busy disk
HUNG_SECONDS = 6  # seconds without an answer after which a disk counts as hung


def produce_to_each(cluster):
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "linger.ms": 200})
    errors = []
    for partition in range(PARTITIONS):
        producer.produce("wide", MESSAGE, partition=partition,
                         on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(120) == 0 and not any(errors)


def test_a_long_flush_of_many_files_does_not_count_as_a_hung_disk(make_cluster):
    cluster = make_cluster(size=1, shards=1, wal_threshold_bytes=WAL_THRESHOLD_BYTES)
    broker = cluster.brokers[1]
    disk = Disk(broker)
    cluster.start()
    cluster.create_topic("wide", partitions=PARTITIONS)
    produce_to_each(cluster)  # creates the files
    disk.obey(f"delay sync {SYNC_MS}")
    begun = time.monotonic()
    produce_to_each(cluster)
    assert time.monotonic() - begun >= FLUSH_SECONDS > HUNG_SECONDS
    disk.obey("delay sync 0")
    assert not broker.log_has("does not answer")
