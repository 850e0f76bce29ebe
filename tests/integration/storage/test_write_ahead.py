"""Cuts the power of a broker that holds the only replicas, while its write-ahead stream holds the only durable copy."""
import shutil
import signal

import confluent_kafka
import pytest

from cluster import PATIENCE_SECONDS, wait_for
from disk import Disk

pytestmark = pytest.mark.real_disk

PARTITIONS = 300  # enough for a write-back by one sync of the file system


def produce(cluster, partitions, value):
    """Writes one message to each partition. Returns the offsets that the messages got."""
    offsets = set()
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all"})
    producer.list_topics("wide", timeout=PATIENCE_SECONDS)
    for partition in range(partitions):
        producer.produce("wide", value, partition=partition,
                         on_delivery=lambda error, message: offsets.add(str(error) if error else message.offset()))
    assert producer.flush(PATIENCE_SECONDS) == 0
    return offsets


def cut_power(disk):
    disk.order("cut 0")
    assert disk.broker.ended() == -signal.SIGKILL


def generations(broker):
    return sorted(broker.directory.glob("wal/*"))


def test_messages_survive_power_cuts_and_other_numbers_of_shards(make_cluster):
    cluster = make_cluster(size=1, tls=False, shards=3)
    broker = cluster.brokers[1]
    disk = Disk(broker)
    cluster.start().create_topic("wide", partitions=PARTITIONS)
    for offset, shards in enumerate((2, 1, 1)):
        assert produce(cluster, PARTITIONS, b"small") == {offset}
        cut_power(disk)
        cluster.extra["shards"] = shards
        cluster.start()
    broker.wait_for_log("writes from the write-ahead stream of shard 2")
    assert produce(cluster, PARTITIONS, b"small") == {3}
    cluster.create_topic("passing")
    cluster.tool("topic", "delete", "passing")
    wait_for(lambda: broker.metric("flotilla_wal_write_backs_total") > 0, "a write-back")
    cut_power(disk)
    cluster.start()
    assert produce(cluster, PARTITIONS, b"small") == {4}


@pytest.fixture
def writing_broker(make_cluster):
    cluster = make_cluster(size=1, tls=False, shards=1).start()
    cluster.create_topic("wide")
    broker = cluster.brokers[1]
    wait_for(lambda: produce(cluster, 1, b"small") and broker.metric("flotilla_wal_live_bytes") > 0, "live bytes")
    return broker


def test_a_clean_stop_leaves_nothing_to_replay(writing_broker):
    assert len(generations(writing_broker)) == 2
    assert writing_broker.stop() == 0
    assert not generations(writing_broker)
    writing_broker.cluster.start()
    assert "Replayed" not in writing_broker.log()


def test_a_broker_that_lost_its_stream_starts_only_when_the_operator_accepts_that(writing_broker):
    writing_broker.kill()
    shutil.rmtree(writing_broker.directory / "wal")
    writing_broker.start()
    assert writing_broker.ended() != 0
    writing_broker.wait_for_log("the write-ahead stream is damaged")
    (writing_broker.directory / "meta").unlink()
    assert min(produce(writing_broker.cluster.start(), 1, b"small")) > 0
