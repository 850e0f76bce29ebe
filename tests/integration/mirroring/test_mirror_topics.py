"""Checks mirror topics by the raw protocol: what MirrorAppend takes, what consumers get, and what a promotion leaves."""
import struct

import pytest

from cluster import Cluster, wait_for
from conftest import show_logs
from messages import Client, batch, batches
from mirrored import (
    SET,
    TOPIC_RESOURCE,
    alter,
    append,
    create,
    fields,
    marker,
    patched,
    plain,
    promote,
    read,
    spanning,
    transactional,
    try_append,
    try_produce,
)
from share_consumer import Queue
from records.test_kcat import kcat
from txn.test_read_committed import SMALL, fetch_from, list_offset, restart_from_snapshot
from membership.test_reassignment import group_of
from transactional import RETRIABLE, Brokers, Producer, first_error, succeed

OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE, INVALID_TOPIC, INVALID_CONFIG = 1, 2, 17, 40
POLICY_VIOLATION, OUT_OF_ORDER, INVALID_RECORD = 44, 45, 87
QUICK = {"retention_check_ms": 100, "compaction_check_ms": 50, "enable_follower_read": "true", **SMALL}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("mirror_topics"), **QUICK)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


@pytest.fixture
def brokers(cluster):
    return Brokers.of(cluster)


@pytest.fixture
def topic(brokers, topic_name):
    create(brokers, topic_name)
    return topic_name


def consume(cluster, topic):
    """Reads with librdkafka, and with read_committed."""
    lines = kcat(cluster, "-C", "-t", topic, "-e", "-q", "-X", "fetch.wait.max.ms=10", "-f", "%o %s\n").decode()
    return {int(offset): value for offset, value in map(str.split, lines.splitlines())}


def produce(brokers, topic, records):
    answer = try_produce(brokers, topic, records)
    succeed(answer["error_code"])
    return answer["base_offset"]


def own(value):
    """Returns a batch that may be sent again, of a producer whose id the source has used with a later epoch."""
    return batch([value], producer=(1, 0, 0))


# ---- Appending ----

def test_batches_keep_their_offsets_and_bytes_across_gaps(cluster, brokers, topic):
    far = 10**11
    first = plain(far, "deleted", "a", first_timestamp=2**45, leader_epoch=3)
    compacted = spanning(plain(far + 5, "b", compress=True, leader_epoch=8), 4)
    last = spanning(plain(far + 2**33, "c", leader_epoch=8), 2)
    end = far + 2**33 + 2
    for _ in range(2):
        assert append(brokers, topic, first, compacted, last, log_start_offset=far + 1) == (far + 1, end)
    assert consume(cluster, topic) == {far + 1: "a", far + 5: "b", end - 2: "c"}
    stored = brokers.fetch(topic, offset=far + 1)["records"]
    assert stored[:12] + stored[16:len(first)] == first[:12] + first[16:]
    assert try_append(brokers, topic)["source_epoch"] == 8
    segments = f"groups/{group_of(cluster, topic)}/*.log"
    wait_for(lambda: all(len(list(broker.directory.glob(segments))) <= 4 for broker in cluster.brokers.values()),
             "the removal of the fillers before the start")


def test_a_partition_without_records_follows_the_source(brokers, topic):
    assert append(brokers, topic, log_start_offset=500) == (0, 0)
    assert append(brokers, topic, to_offset=500, log_start_offset=500) == (500, 500)
    filler = spanning(batch([], base_offset=400), 200)
    assert append(brokers, topic, filler, plain(600, "a"), from_offset=500) == (500, 601)
    promote(brokers, topic)
    assert produce(brokers, topic, own("b")) == 601


def test_requests_overlap_and_none_behind_a_refused_one_leaves_a_gap(brokers, topic):
    def pipeline(*requests):
        with Client(brokers.port_of((topic, 0))) as client:
            for request in requests:
                client.post("mirror_append", 0, **request)
            errors = [first_error(client.take("mirror_append", 0)) for _ in requests]
        return not RETRIABLE & set(errors) and errors

    requests = [fields(topic, plain(offset, str(offset)), from_offset=offset) for offset in range(50)]
    requests[40] = fields(topic, plain(40, "40")[:-1] + b"\1", from_offset=40)
    assert wait_for(lambda: pipeline(*requests), "a leader") == [0] * 40 + [CORRUPT_MESSAGE] + [OUT_OF_ORDER] * 9
    assert read(brokers, topic) == {offset: str(offset) for offset in range(40)}


def test_a_faulty_request_appends_nothing(brokers, topic):
    append(brokers, topic, plain(0, "a", "b"))
    good, bad = plain(2, "c"), plain(3, "d", "e")
    old_format = struct.pack(">qiIbbii", 3, 14, 0, 0, 0, -1, -1)
    for error, records, options in [
            (INVALID_RECORD, [good, old_format], {}),
            (INVALID_RECORD, [good, bad[:-1]], {}),
            (INVALID_RECORD, [good, good], {}),
            (INVALID_RECORD, [good, spanning(bad, 1)], {}),
            (INVALID_RECORD, [good, patched(spanning(bad, 9), ">i", 57, 3)], {}),
            (INVALID_RECORD, [good, spanning(marker(3, 1, True), 2)], {}),
            (INVALID_RECORD, [good, marker(3, 1, True, epoch=-1)], {}),
            (INVALID_RECORD, [plain(-1, "x")], {}),
            (INVALID_RECORD, [plain(2**63 - 1, "x")], {}),
            (POLICY_VIOLATION, [good], {"to_offset": 2**63 - 1}),
            (OFFSET_OUT_OF_RANGE, [plain(1, "other", "history")], {}),
            (OUT_OF_ORDER, [bad], {"from_offset": 3}),
            (INVALID_TOPIC, [good], {"source": "cluster/made anew"})]:
        answer = try_append(brokers, topic, *records, **options)
        assert (answer["error_code"], bool(answer["error_message"])) == (error, True), answer
    assert append(brokers, topic) == (0, 2)


def test_a_marker_that_the_source_has_deleted_blocks_no_consumer(cluster, brokers, topic):
    append(brokers, topic, transactional(0, 1, "its-marker-is-lost"))
    append(brokers, topic, transactional(50, 1, "a", sequence=7), marker(51, 1, True), transactional(52, 2, "lost"),
           log_start_offset=50)
    assert consume(cluster, topic) == {50: "a"}
    append(brokers, topic, plain(90, "b"), log_start_offset=90)
    assert consume(cluster, topic) == {90: "b"}


# ---- The rules of the topic ----

def test_only_the_source_writes_to_a_mirror(brokers, topic):
    refused = try_produce(brokers, topic, batch(["v"]))
    assert refused["error_code"] == INVALID_TOPIC and "mirror" in refused["error_message"]
    append(brokers, topic, transactional(0, 1, "open"))
    assert first_error(brokers.ask((topic, 0), "write_txn_markers", 1, markers=[
        {"producer_id": 1, "producer_epoch": 9, "topics": [{"name": topic, "partition_indexes": [0]}]}])) == INVALID_TOPIC
    producer = Producer(brokers, topic).init()
    succeed(producer.try_add(topic))
    assert producer.produce(topic, ["v"])["error_code"] == INVALID_TOPIC
    producer.abort()
    wait_for(lambda: brokers.describe(topic)["transaction_state"] == "CompleteAbort", "the end of the transaction")
    assert append(brokers, topic) == (0, 1)


def test_only_a_new_topic_becomes_a_mirror(cluster, brokers, topic):
    cluster.create_topic("ordinary")
    assert alter(brokers, "ordinary", SET, "cluster/topic") == INVALID_CONFIG
    assert try_append(brokers, "ordinary", plain(0, "v"), source="")["error_code"] == INVALID_TOPIC
    assert alter(brokers, topic, SET, "another") == alter(brokers, topic, SET, "") == INVALID_CONFIG
    succeed(first_error(brokers.ask((topic, 0), "alter_configs", 2, resources=[
        {"resource_type": TOPIC_RESOURCE, "resource_name": topic, "configs": []}])))
    assert append(brokers, topic, plain(0, "v")) == (0, 1)
    promote(brokers, topic)
    promote(brokers, topic)
    assert alter(brokers, topic, SET, "cluster/topic") == INVALID_CONFIG
    assert try_append(brokers, topic, plain(1, "late"))["error_code"] == INVALID_TOPIC


def test_retention_begins_with_the_promotion_and_compaction_before(brokers, topic_name):
    create(brokers, topic_name, {"cleanup.policy": "compact,delete", "retention.ms": 1, "segment.bytes": 100,
                                 "min.cleanable.dirty.ratio": 0, "max.message.bytes": 10})
    far = 2**34
    append(brokers, topic_name, *(plain(offset, value, key=key, first_timestamp=1000) for offset, key, value in
                                  [(0, b"a", "old"), (5, b"b", "kept"), (far, b"a", "new"), (far + 1, b"c", "last")]))
    wait_for(lambda: read(brokers, topic_name) == {5: "kept", far: "new", far + 1: "last"}, "the compaction")
    assert append(brokers, topic_name) == (0, far + 2)
    promote(brokers, topic_name)
    wait_for(lambda: brokers.fetch(topic_name, offset=far + 2)["log_start_offset"] == far + 2, "retention")


def test_a_delay_topic_forwards_what_waits_after_the_promotion(cluster, brokers):
    for name in ("jobs", "copied-jobs"):
        cluster.create_topic(name)
    cluster.create_topic("jobs.later", config="delay.target=jobs")
    produce(brokers, "jobs.later", own("forwarded"))
    wait_for(lambda: brokers.read("jobs"), "the forwarded record")
    wait_for(lambda: brokers.end_offset("jobs.later") >= 3, "the progress that closes the round")
    stored = brokers.fetch("jobs.later")["records"]
    end = batches(stored)[-1][0] + 1
    create(brokers, "copied-jobs.later", {"delay.target": "copied-jobs"})
    append(brokers, "copied-jobs.later", stored, patched(plain(end, "waiting", first_timestamp=1000), ">h", 21, 8))
    promote(brokers, "copied-jobs.later")
    assert wait_for(lambda: brokers.read("copied-jobs"), "the record that waited") == ["waiting"]
    assert {each["producer_id"] for each in brokers.producers("copied-jobs")}.isdisjoint(
        each["producer_id"] for each in brokers.producers("jobs"))


def test_a_share_group_and_a_search_by_time_cross_a_huge_gap(brokers, topic):
    far = 2**34
    append(brokers, topic, plain(0, "a", first_timestamp=1000), plain(far, "b", first_timestamp=2000))
    assert list_offset(brokers, topic, 1500) == far
    queue = Queue.existing(brokers, topic)
    queue.configure(share_auto_offset_reset="earliest")
    worker, taken = queue.worker(), []
    wait_for(lambda: taken.extend(worker.take()) or len(taken) == 2, "both records")
    assert taken == [(0, 0, 1), (far, far, 1)]


def test_a_tiered_mirror_follows_the_start_of_its_source_in_the_archive(make_cluster, tmp_path):
    cluster = make_cluster(size=1, archive_url=f"file://{tmp_path}/archive", **QUICK).start()
    brokers, far = Brokers.of(cluster), 2**33
    create(brokers, "t", {"remote.storage.enable": "true", "local.retention.ms": 1})
    append(brokers, "t", plain(far, "deleted"), plain(far + 1, "a"), plain(2 * far, "b"), log_start_offset=far)
    wait_for(lambda: cluster.groups("t")[0][1]["start_offset"] == 2 * far + 1, "the records leave the disk")
    assert append(brokers, "t", log_start_offset=far + 1) == (far + 1, 2 * far + 1)
    assert consume(cluster, "t") == {far + 1: "a", 2 * far: "b"}


# ---- Promotion ----

@pytest.mark.parametrize("protocol", [1, 2])
def test_a_producer_of_this_cluster_may_have_the_id_of_one_of_the_source(cluster, brokers, topic, protocol):
    committing, aborting = (Producer(brokers, f"{topic}-{name}", protocol=protocol).init() for name in "ca")
    append(brokers, topic,
           transactional(0, committing.id, "aborted"), marker(1, committing.id, False),
           transactional(2, aborting.id, "committed"), marker(3, aborting.id, True),
           transactional(4, committing.id, "open", sequence=1), plain(5, "hidden"))
    assert consume(cluster, topic) == {2: "committed"}
    promote(brokers, topic)
    assert committing.send(topic, ["new"]) == 7
    aborting.send(topic, ["new-aborted"])
    committing.commit()
    aborting.abort()
    assert brokers.read_settled(topic) == ["committed", "hidden", "new"]
    assert consume(cluster, topic) == {2: "committed", 5: "hidden", 7: "new"}


def test_a_mirror_and_its_promotion_outlast_leaders_snapshots_and_disks(make_cluster):
    cluster = make_cluster(**QUICK).start()
    brokers = Brokers.of(cluster)
    create(brokers, "t", {"segment.bytes": 100000})
    filling = plain(0, "x" * 100000)
    append(brokers, "t", *(struct.pack(">q", offset) + filling[8:] for offset in range(12)))
    append(brokers, "t", transactional(20, 1, "open", leader_epoch=40), plain(21, "a"), from_offset=12)
    first_epoch = struct.unpack_from(">i", brokers.fetch("t", offset=20, committed=False)["records"], 12)[0]
    for broker in cluster.brokers.values():
        restart_from_snapshot(cluster, broker, "t")
    assert append(brokers, "t", plain(22, "b"), from_offset=22, log_start_offset=20) == (20, 23)
    assert try_append(brokers, "t")["source_epoch"] == 40
    ended = brokers.ask(("t", 0), "offset_for_leader_epoch", 4, replica_id=-1, topics=[
        {"topic": "t", "partitions": [{"leader_epoch": first_epoch}]}])["topics"][0]["partitions"][0]
    assert (ended["leader_epoch"], ended["end_offset"]) == (first_epoch, 22)

    refilled = cluster.leader_of("t")
    refilled.replace_disk()
    cluster.wait_until_ready()
    wait_for(lambda: fetch_from(Brokers.of(cluster), refilled, "t", 20)["high_watermark"] == 23, "the refill")
    promote(brokers, "t")
    cluster.kill_and_restart()
    assert produce(brokers, "t", own("c")) == 24
    for broker in cluster.brokers.values():  # each of them knows the new producer alone
        broker.kill()
        broker.start()
        cluster.wait_until_ready()
        assert produce(brokers, "t", own("c")) == 24
    assert consume(cluster, "t") == {21: "a", 22: "b", 24: "c"}
    assert try_append(brokers, "t", plain(25, "late"))["error_code"] == INVALID_TOPIC
