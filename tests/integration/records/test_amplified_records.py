"""Sends requests whose records or reports are far larger than the requests themselves. The broker refuses or splits them."""
import pytest
from messages import Client, batch, values_in
from share_consumer import create_topic
from transactional import GROUP, Brokers, first_error

from cluster import Cluster, wait_for

MESSAGE_TOO_LARGE, INVALID_COMMIT_OFFSET_SIZE, GROUP_MAX_SIZE_REACHED = 10, 28, 81
PARTITIONS = 600  # their records with a long group id exceed a frame between brokers


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("amplified"), size=1, tls=False, shards=4, offsets_topic_partitions=1,
                   request_bytes_max=2 << 20)
    try:
        made.start().create_topic("work", partitions=PARTITIONS)
        yield made
    finally:
        made.end()


def error_of(cluster, api, version, group, partitions):
    return first_error(Brokers.of(cluster).ask((GROUP, group), api, version, group_id=group, topics=[
        {"name": "work", "partitions": [{"partition_index": index} for index in partitions]}]))


def test_offsets_whose_records_would_take_gigabytes_are_refused(cluster):
    group = "r" * 32767
    assert error_of(cluster, "offset_commit", 7, group, [0]) == 0
    assert error_of(cluster, "offset_commit", 7, group, [0] * 70000) == INVALID_COMMIT_OFFSET_SIZE
    assert error_of(cluster, "offset_delete", 0, group, [0] * 70000) == MESSAGE_TOO_LARGE
    assert Brokers.of(cluster).group_offset(group, "work") == 0


def test_a_group_is_deleted_although_its_tombstones_exceed_a_batch(cluster):
    group, brokers = "d" * 32767, Brokers.of(cluster)
    for first in (0, 1):
        assert error_of(cluster, "offset_commit", 7, group, range(first, PARTITIONS, 2)) == 0
    assert first_error(brokers.ask((GROUP, group), "delete_groups", 2, groups_names=[group])) == 0
    assert brokers.ask((GROUP, group), "offset_fetch", 7, group_id=group, topics=None)["topics"] == []


def test_a_classic_group_takes_no_more_members_than_its_record_holds(cluster):
    brokers = Brokers.of(cluster)
    join = {"group_id": "wide", "session_timeout_ms": 600000, "rebalance_timeout_ms": 600000, "protocol_type": "any",
            "protocols": [{"name": "p", "metadata": bytes(2000000)}]}
    assert brokers.group_offset("wide", "work") == -1
    members = [Client(cluster.brokers[1].kafka_port) for _ in range(8)]
    for member in members:
        member.post("join_group", 3, **join)
    wait_for(lambda: len(values_in(brokers.ask((GROUP, "wide"), "describe_groups", 5, groups=["wide"]), "member_id")) == 8, "8 members")
    assert brokers.ask((GROUP, "wide"), "join_group", 3, **join)["error_code"] == GROUP_MAX_SIZE_REACHED


def test_a_batch_that_no_follower_would_take_is_refused(cluster):
    brokers = Brokers.of(cluster)
    create_topic(brokers, "plain", configs={"compression.type": "uncompressed", "max.message.bytes": "100000000"})
    assert brokers.end_offset("plain") == 0
    with Client(cluster.brokers[1].kafka_port) as client:
        assert client.produce("plain", batch([bytes(19 << 20)], compress=True))["error_code"] == MESSAGE_TOO_LARGE
        assert client.produce("plain", batch([bytes(17 << 20)], compress=True))["base_offset"] == 0


def test_the_largest_batch_shares_its_frame_with_no_other(make_cluster):
    cluster = make_cluster(size=2, tls=False, shards=1, request_bytes_max=2 << 20).start()
    brokers = Brokers.of(cluster)
    with Client(cluster.brokers[1].kafka_port) as client:
        assert not first_error(client.ask("create_topics", 7, timeout_ms=60000, topics=[{
            "name": "plain", "num_partitions": -1, "replication_factor": -1,
            "assignments": [{"partition_index": index, "broker_ids": [1, 2]} for index in (0, 1)],
            "configs": [{"name": "compression.type", "value": "uncompressed"}, {"name": "max.message.bytes", "value": "100000000"}]}]))
        assert brokers.end_offset("plain", 0) == brokers.end_offset("plain", 1) == 0
        for sizes in (1, 1), (2 << 20, 17 << 20):
            client.ask("produce", 9, acks=-1, timeout_ms=60000, topic_data=[{"name": "plain", "partition_data": [
                {"index": index, "records": batch([bytes(size)], compress=True)} for index, size in enumerate(sizes)]}])
    assert "frame size" not in cluster.all_logs()


def test_a_compressed_batch_that_would_hold_up_a_coordinator_is_refused(cluster):
    assert Brokers.of(cluster).group_offset("restored", "work") == -1
    with Client(cluster.brokers[1].kafka_port) as client:
        client.client_id = b"__admin_client"
        for mebibytes, error in ((17, MESSAGE_TOO_LARGE), (15, 0)):
            records = batch([bytes(1 << 20)] * mebibytes, key=b"unknown", compress=True)
            assert client.produce("__consumer_offsets", records)["error_code"] == error


def test_health_is_reported_when_the_names_of_groups_fill_the_report(cluster):
    brokers = Brokers.of(cluster)
    for number in range(1100):
        assert first_error(brokers.ask((GROUP, "any"), "offset_commit", 7, group_id=str(number).ljust(8000, "g"),
                                       topics=[{"name": "work", "partitions": [{}]}])) == 0
    assert "status" in cluster.brokers[1].status("/v1/health", timeout=60)
