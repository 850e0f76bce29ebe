"""Checks the limits on shards and brokers."""
import itertools
import os
import string

import pytest

from cluster import wait_for
from messages import Client, batch
from membership.test_membership import add_broker, rows
from transactional import Brokers, Producer, first_error

SHARDS_MAX = 64
BROKERS_MAX = 128


@pytest.mark.alone  # under TSan its threads starve other tests
def test_brokers_with_64_shards_replicate_transactions_and_offsets_on_every_shard(make_cluster):
    cluster = make_cluster(tls=False, shards=SHARDS_MAX, offsets_topic_partitions=SHARDS_MAX).start()
    cluster.create_topic("wide", SHARDS_MAX, 3)
    partitions = range(SHARDS_MAX)
    brokers = Brokers.of(cluster)
    producer = Producer(brokers, "wide").init()
    assert producer.try_add("wide", *partitions) == 0
    for partition in partitions:
        assert producer.produce("wide", [f"committed {partition}"], partition)["error_code"] == 0
        producer.send_offset(group_on(partition), "wide", 100 + partition, partition)
    producer.commit()

    for topic in ("wide", "__consumer_offsets"):
        wait_for(lambda topic=topic: cluster.replicas_agree(topic), f"equal replicas of {topic}")
        groups = cluster.groups(topic).values()
        assert all(set(reports) == {1, 2, 3} for reports in groups)
        assert len({reports[1]["group"] % SHARDS_MAX for reports in groups}) == SHARDS_MAX, "a group's id decides its shard"
    cluster.brokers[1].kill()
    for partition in partitions:
        assert brokers.read_settled("wide", partition) == [f"committed {partition}"]
        assert wait_for(lambda at=partition: brokers.group_offset(group_on(at), "wide", at), "a stable offset") == 100 + partition


def group_on(partition):
    """Returns a group of this partition of __consumer_offsets. Java's hash of two characters is 31 * first + second."""
    return next(chr(first) + chr(second) for first, second in itertools.product(string.ascii_letters.encode(), repeat=2)
                if (31 * first + second) % SHARDS_MAX == partition)


def register_absent_brokers(cluster, numbers):
    """Registers brokers that have no process. Their address is a port of the test on which nothing listens."""
    controller, port = cluster.controller(), cluster.ports.take()
    cluster_id = (controller.directory / "meta").read_bytes()[8:24]
    for number in numbers:
        start = os.urandom(16)
        identity = {"broker_id": number, "incarnation": start, "peer_host": "127.0.0.1", "peer_port": port,
                    "directory_id": os.urandom(16), "directory_starts": [start]}
        with Client(controller.peer_port) as client:
            client.post("peer_hello", 0, cluster_id=cluster_id, shard_count=1, **identity)
            assert client.read_frame()[4:6] == bytes(2), "the error code"
            answer = client.ask("register_broker", 0, kafka_host="127.0.0.1", kafka_port=port, **identity)
            assert answer["error_code"] == 0, answer


def check_refused(cluster, number, message):
    broker = add_broker(cluster, number)
    assert broker.ended() == 3
    assert f'registration was refused: {message}"' in broker.log()
    assert set(rows(cluster)) == set(range(1, number))


def check_serves(cluster, broker):
    """Writes and reads a new partition whose only replica is on the broker."""
    wait_for(broker.is_ready, f"broker {broker.number} ready")
    topic = {"name": "own", "num_partitions": -1, "replication_factor": -1,
             "assignments": [{"partition_index": 0, "broker_ids": [broker.number]}]}
    with Client(broker.kafka_port) as client:
        assert first_error(client.ask("create_topics", 5, topics=[topic], timeout_ms=30000)) == 0
        wait_for(lambda: client.produce("own", batch([b"served"]))["error_code"] == 0, "a write")
    assert Brokers([cluster.brokers[1].kafka_port]).read("own") == ["served"]


def test_the_129th_broker_is_refused_and_the_128th_may_restart(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    register_absent_brokers(cluster, range(2, BROKERS_MAX))
    last = add_broker(cluster, BROKERS_MAX)
    wait_for(last.is_ready, "the last broker ready")
    check_refused(cluster, BROKERS_MAX + 1, "the cluster has 128 brokers, which is the maximum")

    last.kill()
    last.start()
    check_serves(cluster, last)
