"""Sends requests that name the same object twice, as careless clients do. The broker acts once or refuses."""
import pytest

from cluster import wait_for
from messages import Client
from groups.test_groups import fast_groups

INVALID_REQUEST = 42
GROUP_ID_NOT_FOUND = 69


@pytest.fixture
def client(make_cluster):
    cluster = fast_groups(make_cluster, size=1, tls=False)
    cluster.create_topic("work", partitions=2)
    return Client(cluster.brokers[1].kafka_port)


def test_metadata_of_a_topic_is_sent_once(client):
    asked = [{"name": "work"}, {"name": "none"}, {"name": "work"}, {"name": "none"}]
    answer = client.ask("metadata", 9, topics=asked, allow_auto_topic_creation=False)
    assert [topic["name"] for topic in answer["topics"]] == ["work", "none"]


def test_partitions_on_disk_are_listed_once(client):
    asked = [{"topic": "work", "partitions": [0, 1, 0]}, {"topic": "work", "partitions": [1]}]
    (directory,) = client.ask("describe_log_dirs", 1, topics=asked)["results"]
    assert [[row["partition_index"] for row in topic["partitions"]] for topic in directory["topics"]] == [[0, 1]]


def test_topics_to_delete_are_refused(client):
    for name in ("work", "none"):
        (answer,) = client.ask("delete_topics", 5, topic_names=[name, name], timeout_ms=10000)["responses"]
        assert (answer["name"], answer["error_code"]) == (name, INVALID_REQUEST)
    answer = client.ask("metadata", 9, topics=[{"name": "work"}], allow_auto_topic_creation=False)
    assert answer["topics"][0]["error_code"] == 0


def test_groups_are_deleted_once(client):
    wait_for(lambda: client.ask("find_coordinator", 1, key_type=0, key="readers")["error_code"] == 0 and
             client.ask("offset_fetch", 5, group_id="readers", topics=[])["error_code"] == 0, "a coordinator")
    offsets = [{"name": "work", "partitions": [{"partition_index": 0, "committed_offset": 3}]}]
    client.ask("offset_commit", 7, group_id="readers", topics=offsets)
    answer = client.ask("delete_groups", 1, groups_names=["readers", "nobody", "readers"])
    assert [(row["group_id"], row["error_code"]) for row in answer["results"]] == [
        ("readers", 0), ("nobody", GROUP_ID_NOT_FOUND)]
