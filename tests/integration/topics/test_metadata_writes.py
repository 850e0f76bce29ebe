"""Sends large and repetitive requests that change the metadata. Their cost must follow their size, and every shard must see them."""
import select

import pytest

from cluster import wait_for
from messages import Client

NONE, UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC, INVALID_REQUEST, POLICY_VIOLATION = 0, 3, 17, 42, 44
TOPIC_RESOURCE, SET, DELETE = 2, 0, 1


@pytest.fixture
def broker(make_cluster):
    return make_cluster(size=1, tls=False, shards=1).start().brokers[1]


def new_topic(name, partitions=1, **configs):
    return {"name": name, "num_partitions": partitions, "replication_factor": 1,
            "configs": [{"name": key.replace("_", "."), "value": value} for key, value in configs.items()]}


def test_other_clients_are_served_while_topics_are_validated(broker):
    with Client(broker.kafka_port) as validator, Client(broker.kafka_port) as other:
        validator.post("create_topics", 4, topics=[new_topic(f"t{i}", 10000) for i in range(2000)], validate_only=True)
        served = 0
        while not select.select([validator.socket], [], [], 0)[0]:
            other.ask("api_versions", 0)
            served += 1
        assert [topic["error_code"] for topic in validator.take("create_topics", 4)["topics"]] == [NONE] * 2000
    assert served >= 20


def test_each_item_of_a_long_request_gets_its_own_result(broker):
    topics = [new_topic(f"no name {i}" if i % 700 else f"t{i}") for i in range(2000)] + [new_topic("twice")] * 3
    with Client(broker.kafka_port) as client:
        results = client.ask("create_topics", 7, topics=topics)["topics"]
        assert [(result["name"], result["error_code"]) for result in results] == [
            (topic["name"], INVALID_TOPIC if i % 700 else NONE) for i, topic in enumerate(topics[:2000])
        ] + [("twice", INVALID_REQUEST)]
        results = client.ask("delete_topics", 5, topic_names=[f"t{i}" for i in range(2000)], timeout_ms=9000)["responses"]
        assert [result["error_code"] for result in results] == [
            UNKNOWN_TOPIC_OR_PARTITION if i % 700 else NONE for i in range(2000)]
        results = client.ask("create_topics", 4, topics=[new_topic(f"t{i}") for i in range(10001)])["topics"]
        assert [result["error_code"] for result in results] == [POLICY_VIOLATION] * 10001
        assert client.ask("metadata", 9, topics=None)["topics"] == []


def test_validated_topics_are_described_with_their_own_configs(broker):
    topics = [new_topic("short", 2, retention_ms=" 5 "), new_topic("long", 3, retention_ms="6")]
    with Client(broker.kafka_port) as client:
        results = client.ask("create_topics", 7, topics=topics, validate_only=True)["topics"]
    assert [(result["num_partitions"], config["value"]) for result in results for config in result["configs"]
            if config["name"] == "retention.ms"] == [(2, "5"), (3, "6")]


def test_the_deletion_of_unknown_configs_does_not_fill_the_log(broker):
    configs = [{"name": "no.such", "config_operation": DELETE, "value": None}] * 1000
    configs.append({"name": "retention.ms", "config_operation": SET, "value": "77"})
    with Client(broker.kafka_port) as client:
        client.ask("create_topics", 7, topics=[new_topic("work")])
        (result,) = client.ask("incremental_alter_configs", 1, resources=[
            {"resource_type": TOPIC_RESOURCE, "resource_name": "work", "configs": configs}])["responses"]
    assert result["error_code"] == NONE
    broker.wait_for_log("configured topic work: retention.ms=77")
    assert not broker.log_has("no.such")


def test_a_partition_that_is_named_often_is_transferred_once(make_cluster):
    cluster = make_cluster(tls=False, leader_balance="false").start()
    controller = cluster.controller()
    leader, preferred = (each for each in cluster.brokers.values() if each is not controller)
    with Client(controller.kafka_port) as client:
        assignment = {"partition_index": 0, "broker_ids": [leader.number, preferred.number]}
        client.ask("create_topics", 7, topics=[
            {"name": "work", "num_partitions": -1, "replication_factor": -1, "assignments": [assignment]}])
        if cluster.leader_of("work") is preferred:
            leader, preferred = preferred, leader
        client.ask("alter_partition_reassignments", 0, topics=[
            {"name": "work", "partitions": [{"partition_index": 0, "replicas": [preferred.number, leader.number]}]}])
        (topic,) = client.ask("elect_leaders", 2, timeout_ms=30000, topic_partitions=[
            {"topic": "work", "partitions": [0] * 5000}])["replica_election_results"]
    assert [result["error_code"] for result in topic["partition_result"]] == [NONE] * 5000
    wait_for(lambda: cluster.leader_of("work") is preferred, "the preferred leader")
    assert 0 < controller.metric("flotilla_inter_broker_requests_total", 'request="PassLead",result="ok"') < 1000


def test_an_acknowledged_change_is_visible_on_every_shard(make_cluster):
    shards = 4
    broker = make_cluster(size=1, tls=False, shards=shards).start().brokers[1]
    clients = [Client(broker.kafka_port) for _ in range(shards)]
    for rate in range(1, 1001):
        clients[0].ask("alter_client_quotas", 1, entries=[
            {"entity": [{"entity_type": "user", "entity_name": "ann"}], "ops": [{"key": "producer_byte_rate", "value": rate}]}])
        for client in reversed(clients):
            client.post("describe_client_quotas", 1)
        assert [client.take("describe_client_quotas", 1)["entries"][0]["values"][0]["value"] for client in clients] == [rate] * shards
