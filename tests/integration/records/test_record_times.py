"""Retention and searches go by the timestamps of records, whatever a batch's header claims."""
import struct
import time

import pytest

from cluster import BUILD, Cluster, wait_for
from levels import released_broker, upgrade
from messages import Client, batch, batches, crc32c
from share_consumer import create_topic
from archiving.test_remote_reads import EARLIEST, MAX_TIMESTAMP, Topic
from transactional import Brokers, first_error, succeed

MESSAGE_TOO_LARGE, NOT_ENOUGH_REPLICAS, INVALID_TIMESTAMP, INVALID_RECORD = 10, 19, 32, 87
HOUR_MS = 3600 * 1000
CONFIG = {"size": 1, "tls": False, "shards": 1, "retention_check_ms": 100}
CLAIMS = {"none": lambda _: -1, "too-low": lambda true_ms: true_ms - 9 * HOUR_MS, "too-high": lambda true_ms: true_ms + HOUR_MS // 2}


def now_ms():
    return int(time.time() * 1000)


def claiming(records, max_timestamp):
    body = records[21:35] + struct.pack(">q", max_timestamp) + records[43:]
    return records[:17] + struct.pack(">I", crc32c(body)) + body


def send(topic, records):
    return first_error(topic.ask("produce", 9, acks=-1, timeout_ms=30000, topic_data=[
        {"name": topic.name, "partition_data": [{"index": 0, "records": records}]}]))


def write_false_headers(topic, claim, first_ms):
    """Writes an old record, and then six at intervals of a millisecond: three plain and three compressed."""
    topic.send(["old"], first_timestamp=first_ms - 5 * HOUR_MS)
    for start_ms, compress in (first_ms, False), (first_ms + 3, True):
        records = batch(list("abc"), first_timestamp=start_ms, step_ms=1, compress=compress)
        succeed(send(topic, claiming(records, CLAIMS[claim](start_ms + 2))))


def check_searches(topic, first_ms):
    def found(timestamp):
        answer = wait_for(lambda: (answer := topic.find(timestamp))["error_code"] == 0 and answer, "an answer")
        return answer["offset"], answer["timestamp"]
    assert [found(first_ms + step) for step in range(7)] == [*((1 + step, first_ms + step) for step in range(6)), (-1, -1)]
    assert found(MAX_TIMESTAMP) == (6, first_ms + 5)


def set_retention(topic, retention_ms):
    topic.cluster.tool("topic", "configure", topic.name, f"retention.ms={retention_ms}")


def let_retention_pass(cluster):
    """Returns when retention has visited every partition of the broker twice."""
    clock = Topic(cluster, f"clock-{time.monotonic_ns()}", {"retention.ms": "1"})
    for end in 1, 2, 3:
        clock.send(["tick"], first_timestamp=1)
        wait_for(lambda end=end: clock.offset(EARLIEST) == end, "retention")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory = tmp_path_factory.mktemp("times")
    made = Cluster(directory, archive_url=f"file://{directory}/archive", **CONFIG)
    try:
        yield made.start()
    finally:
        made.end()


@pytest.mark.parametrize("claim", CLAIMS)
def test_the_leader_derives_the_largest_timestamp(cluster, claim):
    topic, first_ms = Topic(cluster, claim, {}), now_ms()
    write_false_headers(topic, claim, first_ms)
    assert [largest for *_, largest in batches(topic.take(1)["records"])] == [first_ms + 2, first_ms + 5]
    assert topic.read() == ["old", *"abcabc"]
    check_searches(topic, first_ms)


@pytest.mark.parametrize("compress", [False, True])
def test_the_bounds_of_timestamps_hold_for_every_record(cluster, compress):
    topic = Topic(cluster, f"bounds-{compress}", {"message.timestamp.before.max.ms": str(HOUR_MS)})
    for step_ms in 2 * HOUR_MS, -2 * HOUR_MS:
        assert send(topic, claiming(batch("ab", step_ms=step_ms, compress=compress), now_ms())) == INVALID_TIMESTAMP


def test_a_record_without_a_timestamp_does_not_expire_with_its_old_neighbour(cluster):
    topic = Topic(cluster, "half-dated", {"retention.ms": str(HOUR_MS)})
    succeed(send(topic, batch(["undated", "old"], first_timestamp=-1, step_ms=1000)))
    let_retention_pass(cluster)
    assert topic.read() == ["undated", "old"]
    assert [topic.find(timestamp)["offset"] for timestamp in (999, 1000, MAX_TIMESTAMP)] == [1, -1, 1]


def test_a_search_skips_deleted_records(cluster):
    topic = Topic(cluster, "deleted", {"retention.ms": "-1"})
    topic.send("abc", first_timestamp=900, step_ms=-300)
    topic.send("d", first_timestamp=850)
    topic.send("ef", first_timestamp=850, step_ms=-1)
    for start, at_800, largest in (1, 3, 3), (5, 5, 5):
        cluster.tool("topic", "trim", "deleted", "--partition", 0, "--before", start)
        assert (topic.offset(800), topic.offset(MAX_TIMESTAMP)) == (at_800, largest)


@pytest.mark.parametrize("configs", [{}, {"remote.storage.enable": "true", "local.retention.ms": "-2"}], ids=["local", "tiered"])
def test_a_batch_without_timestamps_does_not_expire_with_its_neighbour(cluster, configs):
    topic = Topic(cluster, f"undated-{len(configs)}", {"retention.ms": "-1", **configs})
    topic.send(["undated"], first_timestamp=-1)
    topic.send(["old"], first_timestamp=now_ms() - 2 * HOUR_MS)
    if configs:
        cluster.tool("topic", "configure", topic.name, "local.retention.ms=1")
        topic.leave_disk()
    set_retention(topic, HOUR_MS)
    let_retention_pass(cluster)
    assert topic.read() == ["undated", "old"]
    set_retention(topic, 1)
    wait_for(lambda: topic.offset(EARLIEST) == 2, "both records to expire")


def test_no_batch_is_appended_unread(cluster):
    create_topic(Brokers.of(cluster), "keyed", partitions=2, configs={"cleanup.policy": "compact"})
    mebibytes = [bytes(1 << 20)] * 64
    wait_for(lambda: all(Brokers.of(cluster).end_offset("keyed", index) == 0 for index in (0, 1)), "leaders")

    def errors(*records):
        with Client(cluster.brokers[1].kafka_port) as client:
            answer = client.ask("produce", 9, acks=-1, timeout_ms=30000, topic_data=[
                {"name": "keyed", "partition_data": [{"index": index, "records": each} for index, each in enumerate(records)]}])
        return [partition["error_code"] for partition in answer["responses"][0]["partition_responses"]]

    keyless = batch(["no key"], compress=True)
    assert errors(batch(mebibytes, key=b"k", compress=True), keyless) == [MESSAGE_TOO_LARGE, NOT_ENOUGH_REPLICAS]
    assert errors(batch(mebibytes[1:], key=b"k", compress=True), keyless) == [0, INVALID_RECORD]


@pytest.mark.parametrize("is_tiered", [False, True], ids=["local", "tiered"])
def test_false_headers_of_an_earlier_release_neither_expire_records_nor_hide_them(make_cluster, tmp_path, is_tiered):
    cluster = make_cluster(archive_url=f"file://{tmp_path}/archive", **CONFIG)
    broker, first_ms = cluster.brokers[1], now_ms() + HOUR_MS // 4
    broker.program = released_broker()
    cluster.start()
    configs = {"retention.ms": "-1", **({"remote.storage.enable": "true"} if is_tiered else {})}
    topics = [Topic(cluster, claim, configs) for claim in CLAIMS]
    for topic in topics:
        write_false_headers(topic, topic.name, first_ms)
        assert batches(topic.take(1)["records"])[0][3] == CLAIMS[topic.name](first_ms + 2)
        if is_tiered:
            cluster.tool("topic", "configure", topic.name, "local.retention.ms=1")
            topic.leave_disk()
    broker.program = BUILD / "flotillad"

    def restart():
        assert broker.stop() == 0
        cluster.start()

    restart()
    for topic in topics:
        set_retention(topic, 1)  # only their timestamps, which lie in the future, keep the records
    for step in None, lambda: upgrade(cluster), restart:
        step and step()
        let_retention_pass(cluster)
        for topic in topics:
            check_searches(topic, first_ms)
            assert topic.read(1) == list("abcabc")
