"""Checks what partitions keep for transactions, and what consumers with read_committed get: from every replica, after
crashes, and while retention and compaction run."""
import pytest

from cluster import Cluster, wait_for
from conftest import show_logs
from messages import batch
from membership.test_reassignment import group_of, reassign
from transactional import (
    GROUP,
    INVALID_PRODUCER_EPOCH,
    TRANSACTION_ABORTABLE,
    Brokers,
    Producer,
    decode,
    first_error,
    succeed,
    visible,
)

COORDINATOR_FENCED, UNKNOWN_TOPIC_ID = 52, 100
COMPACTED = ("cleanup.policy=compact", "segment.bytes=4096", "min.cleanable.dirty.ratio=0", "delete.retention.ms=1")
SMALL = {"transaction_topic_partitions": 1, "offsets_topic_partitions": 1}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("read_committed"), retention_check_ms=100, compaction_check_ms=50,
                   enable_follower_read="true", **SMALL)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


@pytest.fixture
def brokers(cluster):
    return Brokers.of(cluster)


def fetch_from(brokers, broker, topic, offset=0):
    return brokers.ask_port(broker.kafka_port, "fetch", 18, isolation_level=1, topics=[
        {"topic_id": id_of(brokers, topic), "partitions": [{"fetch_offset": offset, "partition_max_bytes": 1 << 20}]}
    ])["responses"][0]["partitions"][0]


def id_of(brokers, topic):
    return brokers.ask((topic, 0), "metadata", 12, topics=[{"name": topic}])["topics"][0]["topic_id"]


def read_replica(brokers, broker, topic, offset=0):
    """Returns the values other than filling that a replica shows now, and all its batches."""
    values, batches = [], []
    while found := list(decode((fetched := fetch_from(brokers, broker, topic, offset))["records"] or b"")):
        values += [record.value.decode() for record in visible(fetched) if record.key != b"filling"]
        batches += found
        offset = found[-1].last_offset + 1
    return values, batches


def wait_until_all_show(cluster, topic, values, offset=0):
    brokers = Brokers.of(cluster)
    for broker in cluster.brokers.values():
        wait_for(lambda broker=broker: read_replica(brokers, broker, topic, offset)[0] == values,
                 f"{values} at broker {broker.number}")


def fill(brokers, topic, size=3900):
    """Closes a segment. Returns True, for use in a condition."""
    succeed(first_error(brokers.ask((topic, 0), "produce", 13, acks=-1, timeout_ms=10000, topic_data=[
        {"topic_id": id_of(brokers, topic), "partition_data": [{"records": batch(["x" * size], key=b"filling")}]}])))
    return True


def restart_from_snapshot(cluster, broker, topic):
    """A stop writes a snapshot only when the log has grown by 1 MiB."""
    wait_for(lambda: cluster.replicas_agree(topic), "replicas agree")
    snapshot = broker.directory / "groups" / str(group_of(cluster, topic)) / "snapshot"
    assert broker.stop() == 0
    assert snapshot.exists()
    broker.start()
    cluster.wait_until_ready()


def list_offset(brokers, topic, timestamp, committed=True):
    answer = brokers.ask((topic, 0), "list_offsets", 11, replica_id=-1, isolation_level=int(committed), topics=[
        {"name": topic, "partitions": [{"timestamp": timestamp}]}])
    succeed(first_error(answer))
    return answer["topics"][0]["partitions"][0]["offset"]


def delete_records(brokers, topic, offset):
    succeed(first_error(brokers.ask((topic, 0), "delete_records", 2, timeout_ms=10000, topics=[
        {"name": topic, "partitions": [{"offset": offset}]}])))


def write(producer, topic, value, commits, **options):
    offset = producer.send(topic, [value], **options)
    succeed(producer.try_end(commits))
    return offset


def test_an_open_transaction_hides_all_that_follows(cluster, brokers, topic_name):
    cluster.create_topic(topic_name)
    slow, quick = Producer(brokers, "slow").init(), Producer(brokers, "quick", protocol=2).init()
    assert slow.produce(topic_name, ["not added"])["error_code"] == TRANSACTION_ABORTABLE
    slow.send(topic_name, ["aborted"], first_timestamp=5000)
    write(quick, topic_name, "committed", True)
    assert brokers.read(topic_name) == []
    assert brokers.read(topic_name, committed=False) == ["aborted", "committed"]
    assert [list_offset(brokers, topic_name, asked) for asked in (-1, -3, -6, 5000)] == [0, -1, -1, -1]
    assert list_offset(brokers, topic_name, 5000, committed=False) == 0
    slow.abort()
    assert brokers.read_settled(topic_name, max_bytes=1) == ["committed"]
    wait_until_all_show(cluster, topic_name, ["committed"])


def test_produce_names_an_unknown_topic_id(brokers):
    answer = brokers.ask_port(brokers.ports[0], "produce", 13, acks=-1, topic_data=[
        {"topic_id": b"7" * 16, "partition_data": [{"records": batch(["v"])}]}])
    assert (first_error(answer), answer["responses"][0]["topic_id"]) == (UNKNOWN_TOPIC_ID, b"7" * 16)


@pytest.mark.parametrize("version", [0, 1, 2])
def test_an_operator_aborts_what_describe_producers_shows(cluster, brokers, topic_name, version):
    def mark(**fields):
        marker = {**described, "topics": [{"name": topic_name, "partition_indexes": [0]}], **fields}
        return first_error(brokers.ask((topic_name, 0), "write_txn_markers", version, markers=[marker]))

    cluster.create_topic(topic_name)
    producer = Producer(brokers, topic_name, protocol=2).init()
    write(producer, topic_name, "committed", True)
    offset = producer.send(topic_name, ["open"])
    (state,) = brokers.producers(topic_name)
    described = {name: state[name] for name in ("producer_id", "producer_epoch", "coordinator_epoch")}
    assert state["current_txn_start_offset"] == offset
    assert mark(producer_epoch=producer.epoch - 1) == INVALID_PRODUCER_EPOCH
    assert mark(coordinator_epoch=state["coordinator_epoch"] - 1) == COORDINATOR_FENCED
    assert version < 2 or mark(transaction_version=2, transaction_result=True) == INVALID_PRODUCER_EPOCH
    assert brokers.end_offset(topic_name) == offset
    assert mark() == 0
    assert brokers.read_settled(topic_name) == ["committed"]
    wait_for(lambda: f"aborted the transaction of producer {producer.id} in" in cluster.all_logs(), "the log line")


def test_retention_waits_for_an_open_transaction_and_a_deletion_does_not(cluster, brokers, topic_name):
    cluster.create_topic(topic_name, config="segment.bytes=4096")
    producer = Producer(brokers, topic_name).init()
    fill(brokers, topic_name)
    first, second = (producer.send(topic_name, [letter * 3000]) for letter in "ab")
    cluster.tool("topic", "configure", topic_name, "retention.ms=1")
    wait_for(lambda: list_offset(brokers, topic_name, -2) == first, "retention up to the transaction")
    delete_records(brokers, topic_name, second)
    assert brokers.end_offset(topic_name) == second
    assert brokers.read(topic_name, offset=second, committed=False) == ["b" * 3000]
    producer.abort()
    wait_for(lambda: list_offset(brokers, topic_name, -2) > second, "retention after the marker")


@pytest.mark.parametrize("compress", [False, True])
def test_a_search_by_time_finds_no_open_transaction_after_a_deletion(cluster, brokers, topic_name, compress):
    cluster.create_topic(topic_name)
    producer = Producer(brokers, topic_name).init()
    producer.send(topic_name, ["a", "b", "c"], step_ms=1, compress=compress)
    producer.send(topic_name, ["d"])
    for start in (1, 3):  # inside a batch, and between two
        delete_records(brokers, topic_name, start)
        assert [list_offset(brokers, topic_name, timestamp) for timestamp in (0, -3)] == [-1, -1]
        assert list_offset(brokers, topic_name, 0, committed=False) == start
    producer.abort()


def test_console_and_lag_look_past_markers(cluster, brokers, topic_name):
    def lag():
        group = next((each for each in broker.status("/v1/groups")["groups"] if each["name"] == topic_name), {})
        return group.get("lag"), group.get("lag_seconds")

    cluster.create_topic(topic_name)
    broker, producer = cluster.brokers[1], Producer(brokers, topic_name).init()
    write(producer, topic_name, "read", True)
    write(producer, topic_name, "aborted", False)
    assert brokers.read_settled(topic_name) == ["read"]
    succeed(first_error(brokers.ask((GROUP, topic_name), "offset_commit", 8, group_id=topic_name, topics=[
        {"name": topic_name, "partitions": [{"committed_offset": 1}]}])))
    wait_for(lambda: lag() == (brokers.end_offset(topic_name) - 1, None), "a lag without an age")
    offset = write(producer, topic_name, "old", True, first_timestamp=5000)
    wait_for(lambda: (lag()[1] or 0) > 1e9, "the age of the unread record")
    wait_for(lambda: [record["offset"] for record in broker.status(f"/v1/records?topic={topic_name}&limit=1")["records"]]
             == [offset], "the newest record")


def test_compaction_settles_transactions_and_every_new_copy_agrees(cluster, brokers):
    def is_settled(broker):
        batches = read_replica(Brokers.of(cluster), broker, "table")[1]
        return len([each for each in batches if each.is_transactional]) == 1  # the producer's newest marker

    cluster.create_topic("table")
    producer, slow = Producer(brokers, "table").init(), Producer(brokers, "table-slow", protocol=2).init()
    # This transaction is open in a snapshot, and its marker is compacted away.
    producer.send("table", ["replaced"], key=b"k")
    for _ in range(2):
        fill(brokers, "table", 600000)
    restart_from_snapshot(cluster, cluster.brokers[1], "table")
    cluster.tool("topic", "configure", "table", *COMPACTED)
    for value, commits in (("kept", True), ("aborted", False)):
        write(producer, "table", value, commits, key=b"k")
    brokers.read_settled("table")
    for broker in cluster.brokers.values():
        wait_for(lambda broker=broker: fill(brokers, "table") and is_settled(broker), "a log without old markers")
    slow.send("table", ["open"], key=b"k")
    for _ in range(4):
        fill(brokers, "table")

    # The start of this log is gone, so a new copy begins with a snapshot.
    cluster.create_topic("cut", config="segment.bytes=4096")
    producer.send("cut", ["deleted" * 500])
    start = write(producer, "cut", "aborted" * 500, False)
    write(producer, "cut", "first", True)
    slow.send("cut", ["open"])
    write(producer, "cut", "second", True)
    delete_records(brokers, "cut", start)
    wait_for(lambda: all(each["first_index"] > 1 for each in cluster.groups("cut")[0].values()), "a shorter log")

    cluster.kill_and_restart()
    cluster.brokers[3].replace_disk()
    cluster.wait_until_ready()
    wait_until_all_show(cluster, "cut", ["first"], start)
    slow.abort()
    write(producer, "table", "later", True, key=b"other")
    wait_until_all_show(cluster, "cut", ["first", "second"], start)
    wait_until_all_show(cluster, "table", ["kept", "later"])


@pytest.mark.parametrize("by_snapshot", [False, True])
def test_open_and_aborted_transactions_move_with_their_partition(cluster, brokers, topic_name, by_snapshot):
    name = topic_name
    cluster.create_topic(name, replication=1, config="segment.bytes=4096")
    reassign(cluster, [1], name)
    kept, dropped = Producer(brokers, f"{name}-kept").init(), Producer(brokers, f"{name}-dropped", protocol=2).init()
    kept.send(name, ["aborted" * 500])
    start = write(kept, name, "aborted" * 500, False)
    write(kept, name, "first", True)
    stable = dropped.send(name, ["dropped"])
    kept.send(name, ["second"])
    if by_snapshot:
        delete_records(brokers, name, start)
        wait_for(lambda: cluster.groups(name)[0][1]["first_index"] > 1, "a shorter log")
    reassign(cluster, [2], name)
    assert (brokers.end_offset(name), brokers.read(name, offset=start)) == (stable, ["first"])
    kept.send(name, ["third"])
    kept.commit()
    dropped.abort()
    assert brokers.read_settled(name, offset=start) == ["first", "second", "third"]


def test_a_transaction_ends_when_all_disks_are_nearly_full(make_cluster):
    cluster = make_cluster(**SMALL).start()
    cluster.create_topic("t")
    producer = Producer(Brokers.of(cluster), "t").init()
    producer.send("t", ["a"])
    wait_for(lambda: cluster.replicas_agree("t"), "replicas agree")
    cluster.extra["disk_reserve_bytes"] = 1 << 50
    cluster.kill_and_restart()
    wait_for(lambda: all(each.metric("flotilla_shards_short_of_disk") > 0 for each in cluster.brokers.values()), "full disks")
    producer.commit()
    assert producer.brokers.read_settled("t") == ["a"]
