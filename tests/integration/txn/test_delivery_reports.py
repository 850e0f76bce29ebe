"""Checks that librdkafka's transactional producer reports the truth and goes on, while flushes are slow and batches or
their answers fail."""
import confluent_kafka
import pytest

from cluster import PATIENCE_SECONDS, wait_for
from disk import Disk
from transactional import Brokers

TOPIC = "reports"


@pytest.fixture
def slow(make_cluster):
    """Returns a cluster of one broker, and its disk."""
    cluster = make_cluster(size=1, tls=False, transaction_topic_partitions=1)
    disk = Disk(cluster.brokers[1])
    cluster.start().create_topic(TOPIC, 2)
    return cluster, disk


def producer_of(cluster, **settings):
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": TOPIC,
                                         "linger.ms": 0, **settings})
    producer.list_topics(TOPIC, PATIENCE_SECONDS)
    producer.init_transactions(PATIENCE_SECONDS)
    return producer


def transact(producer, value):
    producer.begin_transaction()
    producer.produce(TOPIC, value, partition=0)
    producer.commit_transaction(PATIENCE_SECONDS)


def test_a_transaction_behind_an_abort_is_stored_or_fails(slow):
    """The first batch is stored, but times out. The abort takes it from its retry, and its sequence number is used again."""
    cluster, disk = slow
    producer = producer_of(cluster, **{"request.timeout.ms": 300, "retry.backoff.ms": 1000})
    producer.begin_transaction()
    producer.produce(TOPIC, "registers the partition", partition=0)
    producer.flush(PATIENCE_SECONDS)
    disk.obey("delay sync 600")
    producer.produce(TOPIC, "given up", partition=0)
    brokers = Brokers.of(cluster)
    wait_for(lambda: brokers.end_offset(TOPIC, committed=False) == 2, "the batch is stored")
    disk.obey("delay sync 0")
    producer.abort_transaction(PATIENCE_SECONDS)
    try:
        transact(producer, "debit")
    except confluent_kafka.KafkaException as failure:
        if not failure.args[0].txn_requires_abort():
            raise
        producer.abort_transaction(PATIENCE_SECONDS)
        transact(producer, "debit")
    assert brokers.read_settled(TOPIC) == ["debit"]
