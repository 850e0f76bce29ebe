"""Writes to __consumer_offsets as a client. Only brokers may write there, because the records are the committed
offsets of consumer groups."""
import pytest
from kafka import KafkaProducer
from kafka.errors import KafkaError

from cluster import wait_for
from messages import Client, batch, schema, section, write_struct
from share_consumer import create_topic
from groups.test_groups import OFFSETS_TOPIC, fast_groups
from transactional import GROUP, Brokers

INVALID_TOPIC = 17
INVALID_PARTITIONS = 37
COMMIT_OF_READERS = b"\0\1\0\7readers\0\4work\0\0\0\0"
TOPICS_OF_NAMELESS_SHARE_GROUP = b"\0\x0f\0\0"


def commit(client):
    answer = client.ask("offset_commit", 7, group_id="readers", topics=[
        {"name": "work", "partitions": [{"partition_index": 0, "committed_offset": 5}]}])
    return answer["topics"][0]["partitions"][0]["error_code"]


def committed(client):
    answer = client.ask("offset_fetch", 5, group_id="readers", topics=[{"name": "work", "partition_indexes": [0]}])
    assert answer["error_code"] == 0
    return answer["topics"][0]["partitions"][0]["committed_offset"]


def test_clients_cannot_change_what_groups_have_committed(make_cluster):
    cluster = fast_groups(make_cluster, size=1, tls=False)
    cluster.create_topic("work")
    client = Client(cluster.brokers[1].kafka_port)
    client.ask("find_coordinator", 4, key_type=0, coordinator_keys=["readers"])
    wait_for(lambda: commit(client) == 0, "the coordinator takes a commit")

    tombstone = batch([None], key=COMMIT_OF_READERS)
    assert client.produce(OFFSETS_TOPIC, tombstone)["error_code"] == INVALID_TOPIC
    answer = client.ask("delete_records", 1, timeout_ms=1000, topics=[
        {"name": OFFSETS_TOPIC, "partitions": [{"partition_index": 0, "offset": -1}]}])
    assert answer["topics"][0]["partitions"][0]["error_code"] == INVALID_TOPIC
    answer = client.ask("create_partitions", 1, timeout_ms=1000, topics=[
        {"name": OFFSETS_TOPIC, "count": 7, "assignments": None}])
    assert answer["results"][0]["error_code"] == INVALID_PARTITIONS
    assert committed(client) == 5

    def restore(client_id):
        producer = KafkaProducer(bootstrap_servers=cluster.bootstrap, client_id=client_id, retries=0)
        try:
            producer.send(OFFSETS_TOPIC, key=COMMIT_OF_READERS, value=None, partition=0).get(10)
        finally:
            producer.close(5)
    with pytest.raises(KafkaError):
        restore("mirror")
    assert committed(client) == 5
    restore("__admin_client")  # as in Kafka, this client id may write to internal topics
    assert committed(client) == -1


def test_a_restored_share_group_without_an_id_is_left_out(make_cluster):
    cluster = make_cluster(size=1, tls=False, offsets_topic_partitions=1).start()
    topic = {"topic_id": create_topic(Brokers.of(cluster), "work"), "topic_name": "work"}
    assert Brokers.of(cluster).group_offset("readers", "work") == -1
    value = b"\0\0" + write_struct(section(schema("share_group_topics"), "record"), {"deleting_topics": [topic]}, 0, True)
    client = Client(cluster.brokers[1].kafka_port)
    client.client_id = b"__admin_client"
    assert client.produce(OFFSETS_TOPIC, batch([value], key=TOPICS_OF_NAMELESS_SHARE_GROUP))["error_code"] == 0
    cluster.kill_and_restart()
    assert Brokers.of(cluster).ask((GROUP, "readers"), "list_groups", 5)["groups"] == []
