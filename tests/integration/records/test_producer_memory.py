"""The part of the memory budget for idempotent producers also bounds what the broker keeps of refused ones."""
import pytest
from cluster import wait_for
from messages import Client, batch, error_codes
from operating import create_on

NOT_ENOUGH_REPLICAS = 19
PARTITIONS = 100


@pytest.fixture
def broker(make_cluster):
    return make_cluster(size=1, tls=False, shards=1, memory_budget_bytes=64 << 20).start().brokers[1]


def used_bytes(broker):
    return broker.metric("flotilla_memory_used_bytes", 'use="producers"')


def new_producer(client):
    def identity():
        answer = client.ask("init_producer_id", 1, transactional_id=None)
        return answer["error_code"] == 0 and (answer["producer_id"], answer["producer_epoch"])
    return wait_for(identity, "a producer id")


def flood(client, producers):
    """Each new producer writes to every partition. Returns the error codes."""
    errors = set()
    for _ in range(producers):
        records = batch(["x"], producer=(*new_producer(client), 0))
        errors.update(error_codes(client.ask("produce", 9, acks=-1, timeout_ms=30000, topic_data=[
            {"name": "wide", "partition_data": [{"index": index, "records": records} for index in range(PARTITIONS)]}])))
    return errors


def test_refusals_count_until_their_topic_is_deleted(make_cluster):
    cluster = make_cluster(tls=False, shards=1, memory_budget_bytes=64 << 20).start()
    broker = cluster.brokers[1]
    create_on(cluster, "wide", [1, 2, 3], PARTITIONS)
    cluster.tool("topic", "configure", "wide", "min.insync.replicas=3")
    cluster.brokers[3].stop()
    with Client(broker.kafka_port) as client:
        wait_for(lambda: flood(client, 1) == {NOT_ENOUGH_REPLICAS}, "all partitions miss a replica")
        assert flood(client, 50) == {NOT_ENOUGH_REPLICAS}
    wait_for(lambda: used_bytes(broker) > 250_000, "the refusals count")
    broker.cluster.tool("topic", "delete", "wide", "--yes")
    wait_for(lambda: used_bytes(broker) < 100_000, "their memory is free")


def test_producers_beyond_the_budget_take_no_memory_and_keep_their_order(broker):
    broker.cluster.create_topic("wide", PARTITIONS)
    broker.cluster.create_topic("t")
    with Client(broker.kafka_port) as client:
        wait_for(lambda: flood(client, 20) == {NOT_ENOUGH_REPLICAS}, "the memory is full")
        full = used_bytes(broker)
        assert flood(client, 50) == {NOT_ENOUGH_REPLICAS}
        assert used_bytes(broker) == full
        producer = new_producer(client)

        def offsets_of(*sequences):
            return [client.produce("t", batch(["x"], producer=(*producer, each)))["base_offset"] for each in sequences]
        assert offsets_of(0) == [-1]
        broker.cluster.tool("topic", "delete", "wide", "--yes")
        wait_for(lambda: used_bytes(broker) < full / 2, "there is memory again")
        assert offsets_of(1, 2) == [-1, -1]
        assert offsets_of(0, 1, 2, 1) == [0, 1, 2, 1]
