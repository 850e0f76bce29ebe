"""Topics get three replicas where there are three brokers, and internal topics follow the size of the cluster."""
import socket

import pytest

from cluster import wait_for
from messages import Client
from stored_content import BROKER, config_value
from membership.test_grown_cluster import found, name_controllers
from transactional import GROUP, Brokers, first_error

LEADER_NOT_AVAILABLE = 5
DEFAULTS = {"tls": False, "shards": 1, "default_replication_factor": 0, "offsets_topic_partitions": 3}


def describe(broker, topic):
    with Client(broker.kafka_port) as client:
        return client.ask("metadata", 9, topics=[{"name": topic}], allow_auto_topic_creation=True)["topics"][0]


def replica_counts(broker, topic):
    """Returns how many replicas the partitions have, once all of these are in sync."""
    partitions = describe(broker, topic)["partitions"]
    return {len(each["replica_nodes"]) if len(each["isr_nodes"]) == len(each["replica_nodes"]) else 0 for each in partitions}


@pytest.mark.parametrize("size", [1, 2, 4])
def test_the_default_is_three_or_all_brokers(make_cluster, size):
    cluster = make_cluster(size=size, **DEFAULTS).start()
    cluster.create_topic("created")
    for topic in "created", "used":
        wait_for(lambda topic=topic: replica_counts(cluster.brokers[1], topic) == {min(size, 3)}, f"the replicas of {topic}")
    assert config_value(cluster, BROKER, str(cluster.controller().number), "default.replication.factor") == str(min(size, 3))


def test_a_cluster_that_is_forming_counts_its_founders(make_cluster):
    cluster = make_cluster(**DEFAULTS)
    first, second, third = cluster.brokers.values()
    with socket.socket() as nobody:  # the third broker answers the others, but cannot reach them to register
        nobody.bind(("127.0.0.1", 0))
        port = nobody.getsockname()[1]
        cluster.extra["controllers"] = [f"1@127.0.0.1:{port}", f"2@127.0.0.2:{port}", f"3@127.0.0.1:{third.peer_port}"]
        third.start()
        name_controllers(cluster, 1, 2, 3)
        for broker in first, second:
            broker.start()
        wait_for(lambda: first.is_ready() and second.is_ready(), "two founders")
        assert describe(first, "early")["error_code"] == LEADER_NOT_AVAILABLE
        third.kill()
    third.start()
    wait_for(lambda: replica_counts(first, "early") == {3}, "three replicas")


def test_a_broker_that_names_future_partners_still_creates_topics(make_cluster):
    cluster = found(make_cluster(**DEFAULTS))
    first = cluster.brokers[1]
    assert first.stop() == 0
    name_controllers(cluster, 1, 2, 3)
    first.start()
    cluster.wait_until_ready()
    wait_for(lambda: replica_counts(first, "early") == {1}, "one replica")


@pytest.mark.slow
def test_internal_topics_grow_and_shrink_with_the_cluster(make_cluster, tmp_path):
    cluster = found(make_cluster(registry=True, **DEFAULTS))
    first, second, third = cluster.brokers.values()
    (tmp_path / "schema.avsc").write_text('"string"')
    cluster.tool("schema", "register", "orders-value", tmp_path / "schema.avsc", "--registry", f"http://{first.registry}")
    cluster.create_topic("orders")
    brokers = Brokers([first.kafka_port])
    assert first_error(brokers.ask((GROUP, "billing"), "offset_commit", 7, group_id="billing", topics=[
        {"name": "orders", "partitions": [{"committed_offset": 7}]}])) == 0

    def wait_for_replicas(count):
        for topic in "__consumer_offsets", "_schemas":
            wait_for(lambda topic=topic: replica_counts(first, topic) == {count}, f"{count} replicas of {topic}")

    second.start()
    third.start()
    wait_for_replicas(3)
    assert replica_counts(first, "orders") == {1}
    for leaver, count in (third, 2), (second, 1):
        cluster.tool("cluster", "decommission", leaver.number, "--brokers", first.kafka, "--admin", first.admin)
        leaver.ended()
        wait_for_replicas(count)
    assert brokers.group_offset("billing", "orders") == 7
