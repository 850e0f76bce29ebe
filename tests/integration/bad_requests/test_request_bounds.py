"""Names very many objects in one request. The number is limited, because a shard handles a request in one piece
while all others wait."""
import functools
import re
import struct

import pytest

from cluster import wait_for
from messages import Client
from protocol import Connection, frame, request, string

NONE, POLICY_VIOLATION = 0, 44
BROKER, TOPIC = 4, 2
CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_CONFIGS = 19, 20, 32
METADATA, OFFSET_COMMIT, OFFSET_FETCH, DESCRIBE_GROUPS, DELETE_GROUPS = 3, 8, 9, 15, 42


def names(count):
    return [f"n{number}" for number in range(count)]


@pytest.fixture
def broker(make_cluster):
    return make_cluster(size=1).start().brokers[1]


def test_topics_beyond_the_bound_are_refused_one_by_one(broker):
    topics = [{"name": name, "num_partitions": 1, "replication_factor": 1} for name in names(10001)]
    with Client(broker.kafka_port) as client:
        answer = client.ask("create_topics", 4, topics=topics, timeout_ms=1000, validate_only=True)
        assert len(answer["topics"]) == 10001
        assert {topic["error_code"] for topic in answer["topics"]} == {POLICY_VIOLATION}
        assert "10000 topics" in answer["topics"][0]["error_message"]
        answer = client.ask("create_topics", 4, topics=topics[:10000], timeout_ms=1000, validate_only=True)
        assert {topic["error_code"] for topic in answer["topics"]} == {NONE}


def array(elements):
    return struct.pack(">i", len(elements)) + b"".join(elements)


@pytest.mark.parametrize(("request_type", "body", "reason"), [
    (CREATE_TOPICS, lambda: array([string(name) + struct.pack(">ihii", 1, 1, 0, 0) for name in names(100001)]) +
     struct.pack(">i?", 1000, True), "100000 names"),
    (DELETE_TOPICS, lambda: array([string(name) for name in names(100001)]) + struct.pack(">i", 1000), "100000 names"),
    (DESCRIBE_CONFIGS, lambda: array([struct.pack(">b", TOPIC) + string(name) + struct.pack(">i", -1)
                                      for name in names(10001)]) + b"\0", "10000 resources"),
    (METADATA, lambda: array([string(name) for name in names(100001)]), "100000 names"),
    (DESCRIBE_GROUPS, lambda: array([string(name) for name in names(100001)]), "100000 names"),
    (DELETE_GROUPS, lambda: array([string(name) for name in names(100001)]), "100000 names"),
    (OFFSET_FETCH, lambda: string("g") + array([string("t") + array([struct.pack(">i", 0)] * 100001)]), "100000 names"),
    (OFFSET_COMMIT, lambda: string("g") + struct.pack(">i", -1) + string("") + array(
        [string("t") + array([struct.pack(">iqqh", 0, 5, -1, -1)] * 100001)]), "100000 names"),
], ids=["create_topics", "delete_topics", "describe_configs", "metadata", "describe_groups", "delete_groups",
        "offset_fetch", "offset_commit"])
def test_absurd_numbers_of_names_end_the_connection(broker, request_type, body, reason):
    with Connection(broker.kafka_port) as client:
        client.send(frame(request(request_type, 1, body())))
        assert client.is_closed()
    wait_for(lambda: reason in broker.log(), "the log says why")


def test_the_log_names_the_bound_on_every_shard_and_broker(make_cluster):
    """Only shard 0 of the controller leader runs DeleteTopics. The other shards and brokers forward it."""
    cluster = make_cluster(shards=2).start()
    leader = cluster.controller()
    absurd = frame(request(DELETE_TOPICS, 1, array([string(name) for name in names(100001)]) + struct.pack(">i", 1000)))

    def reasons_of(broker):
        """Returns {shard: reason}, once both shards have closed a connection."""
        with Connection(broker.kafka_port) as first, Connection(broker.kafka_port) as second:
            for client in (first, second):
                client.send(absurd)
                assert client.is_closed()
        found = dict(re.findall(r'shard=(\d) msg="closing the connection .* DeleteTopics version 1: (.*)"', broker.log()))
        return len(found) == 2 and found

    for broker in cluster.brokers.values():
        reasons = wait_for(functools.partial(reasons_of, broker), "connections to both shards")
        expected = "100000 names" if broker is leader else "malformed or beyond a limit"
        assert all(expected in reason for reason in reasons.values()), reasons


def test_a_resource_named_often_is_answered_once(broker):
    """A broker has hundreds of configs, so 10,000 answers would be 270 MB."""
    resources = [{"resource_type": BROKER, "resource_name": "1", "configuration_keys": None}] * 10000
    with Client(broker.kafka_port) as client:
        answer = client.ask("describe_configs", 4, resources=resources)
    assert len(answer["results"]) == 1
    assert len(answer["results"][0]["configs"]) > 100
