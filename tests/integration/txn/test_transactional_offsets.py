"""Offsets in a transaction count with its commit, and never without it."""
import pytest
from cluster import wait_for
from messages import Client
from topics.test_configs import TOPIC, set_via
from txn.test_read_committed import fetch_from, restart_from_snapshot
from membership.test_reassignment import reassign, wait_until_settled
from transactional import (
    GROUP,
    INVALID_PRODUCER_EPOCH,
    INVALID_TXN_STATE,
    TRANSACTION_ABORTABLE,
    Brokers,
    Producer,
    decode,
    first_error,
)

OFFSETS_TOPIC = "__consumer_offsets"
UNKNOWN_TOPIC_OR_PARTITION, OFFSET_METADATA_TOO_LARGE, ILLEGAL_GENERATION, UNKNOWN_TOPIC_ID = 3, 12, 22, 100


@pytest.fixture
def brokers(shared_cluster, topic_name):
    """Makes the test's topic. Its name also serves for the group and the transaction."""
    shared_cluster.create_topic(topic_name)
    return Brokers.of(shared_cluster)


def settled(brokers, group, topic):
    """Returns the first stable offset, as a consumer gets it."""
    def stable():
        offset = brokers.group_offset(group, topic)
        return None if offset is None else [offset]
    return wait_for(stable, f"a stable offset of {group}")[0]


@pytest.mark.parametrize("version", range(6))
def test_an_offset_counts_with_the_commit_only(brokers, topic_name, version):
    name = topic_name
    producer = Producer(brokers, name, protocol=2 if version >= 5 else 1).init()
    producer.versions["txn_offset_commit"] = version
    producer.send_offset(name, name, 5)
    assert (brokers.group_offset(name, name), brokers.group_offset(name, name, stable=False)) == (None, -1)
    producer.commit()
    assert settled(brokers, name, name) == 5
    producer.send_offset(name, name, 6)
    producer.abort()
    assert settled(brokers, name, name) == 5
    producer.send_offset(name, name, 7)
    Producer(brokers, name).init()
    assert producer.try_commit_offset(name, name, 8) == INVALID_PRODUCER_EPOCH
    assert settled(brokers, name, name) == 5


def test_a_late_offset_opens_no_transaction(brokers, topic_name):
    name = topic_name
    producer = Producer(brokers, name).init()
    producer.send_offset(name, name, 5)
    producer.commit()
    assert settled(brokers, name, name) == 5
    for version, error in ((3, INVALID_TXN_STATE), (4, TRANSACTION_ABORTABLE)):
        producer.versions["txn_offset_commit"] = version
        assert producer.try_commit_offset(name, name, 6) == error
    assert brokers.group_offset(name, name) == 5


def test_each_partition_gets_its_own_answer(brokers, topic_name):
    name = topic_name
    producer = Producer(brokers, name, protocol=2).init()
    assert producer.try_commit_offset(name, name, 1, member_id="gone", generation_id_or_member_epoch=1) == ILLEGAL_GENERATION
    topic_id = brokers.ask((GROUP, name), "metadata", 12, topics=[{"name": name}])["topics"][0]["topic_id"]
    answer = brokers.ask((GROUP, name), "txn_offset_commit", 6, **producer.identity, group_id=name, topics=[
        {"topic_id": topic_id, "partitions": [{"committed_metadata": "x" * 5000}, {"partition_index": 9}, {"committed_offset": 4}]},
        {"topic_id": b"\7" * 16, "partitions": [{}]}])
    assert [row["error_code"] for topic in answer["topics"] for row in topic["partitions"]] == [
        OFFSET_METADATA_TOO_LARGE, UNKNOWN_TOPIC_OR_PARTITION, 0, UNKNOWN_TOPIC_ID]
    producer.commit()
    assert settled(brokers, name, name) == 4


@pytest.mark.slow
def test_offsets_outlive_compaction_kills_snapshots_and_a_new_disk(make_cluster):
    cluster = make_cluster(tls=False, compaction_check_ms=50, offsets_topic_partitions=1, transaction_topic_partitions=1,
                           enable_follower_read="true").start()
    cluster.create_topic("work")
    brokers = Brokers.of(cluster)
    kept, dropped = (Producer(brokers, name, protocol=2).init() for name in ("kept", "dropped"))

    def commit_plainly(group, offset, copies=1):
        assert first_error(brokers.ask((GROUP, group), "offset_commit", 8, group_id=group, topics=[
            {"name": "work", "partitions": [{"committed_offset": offset, "committed_metadata": "x" * 2000}] * copies}])) == 0

    def restart_from_snapshots():
        commit_plainly("filler", 0, copies=530)
        for broker in cluster.brokers.values():
            restart_from_snapshot(cluster, broker, OFFSETS_TOPIC)

    def markers_at(broker):
        batches = decode(fetch_from(Brokers.of(cluster), broker, OFFSETS_TOPIC)["records"] or b"")
        return [each.marker for each in batches if each.is_transactional]

    def is_compacted():
        commit_plainly("filler", 0)
        return all(markers_at(broker) == ["abort", "abort"] for broker in cluster.brokers.values())  # each producer's newest

    kept.send_offset("old", "work", 1)
    dropped.send_offset("old", "work", 2)
    restart_from_snapshots()  # the markers of these offsets may go only after a newer snapshot
    kept.commit()
    dropped.abort()
    assert settled(brokers, "old", "work") == 1
    kept.send_offset("old", "work", 9)
    kept.abort()
    for config, value in (("segment.bytes", "16384"), ("min.cleanable.dirty.ratio", "0.01"), ("delete.retention.ms", "0")):
        set_via(Client(cluster.brokers[1].kafka_port), TOPIC, OFFSETS_TOPIC, config, value)
    wait_for(is_compacted, "a log without the marker of the commit")

    kept.send_offset("open", "work", 3)
    dropped.send_offset("open", "work", 4)
    kept.send_offset("overtaken", "work", 5)
    commit_plainly("overtaken", 6)
    cluster.kill_and_restart()
    assert [brokers.group_offset(group, "work") for group in ("old", "open")] == [1, None]
    restart_from_snapshots()
    assert brokers.group_offset("open", "work") is None

    # Both coordinators then run on copies that were made from the logs alone.
    cluster.brokers[3].replace_disk()
    cluster.wait_until_ready()
    for topic in (OFFSETS_TOPIC, "__transaction_state"):
        wait_until_settled(cluster, [1, 2, 3], topic)
        reassign(cluster, [3, 1, 2], topic)
        wait_for(lambda topic=topic: cluster.tool("topic", "elect", topic, check=False) and cluster.leader_of(topic).number == 3,
                 "the new disk leads")
    assert [brokers.group_offset(group, "work") for group in ("old", "open")] == [1, None]
    kept.commit()
    dropped.abort()
    assert [settled(brokers, group, "work") for group in ("old", "open", "overtaken")] == [1, 3, 6]
