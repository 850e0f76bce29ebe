"""Reads the records of tiered topics that have left the disks, from an archive in a directory."""
import concurrent.futures
import os
import socket
import time

import pytest

import mirrored
from cluster import wait_for
from messages import Client, batch, batches
from mock_bucket import MockBucket
from share_consumer import ACCEPT, REJECT, Queue, create_topic, letters
from transactional import Brokers, Producer, decode, first_error, succeed, visible

EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD = -2, -3, -4, -5, -6
OFFSET_OUT_OF_RANGE, KAFKA_STORAGE_ERROR = 1, 56
# Every record leaves the disk at once, however old it claims to be.
TIERED = {"remote.storage.enable": "true", "local.retention.ms": "1", "retention.ms": "-1"}
TIME_MS = 1_700_000_000_000
MEMORY_BYTES = 1 << 20


class Topic:
    """A topic of one partition."""

    def __init__(self, cluster, name, configs=TIERED):
        self.cluster, self.brokers, self.name = cluster, Brokers.of(cluster), name
        self.id = create_topic(self.brokers, name, configs=configs)

    def ask(self, name, version, **fields):
        return self.brokers.ask((self.name, 0), name, version, **fields)

    def send(self, values, **options):
        succeed(first_error(self.ask("produce", 9, acks=-1, timeout_ms=30000, topic_data=[
            {"name": self.name, "partition_data": [{"index": 0, "records": batch(values, **options)}]}])))

    def find(self, timestamp):
        return self.ask("list_offsets", 11, replica_id=-1, timeout_ms=30000, topics=[
            {"name": self.name, "partitions": [{"partition_index": 0, "timestamp": timestamp}]}])["topics"][0]["partitions"][0]

    def offset(self, timestamp):
        found = self.find(timestamp)
        succeed(found["error_code"])
        return found["offset"]

    def leave_disk(self):
        end = self.brokers.end_offset(self.name, committed=False)
        wait_for(lambda: self.offset(EARLIEST_LOCAL) == end, f"all records of {self.name} to leave the disk")
        return end

    def restart(self):
        """A crash may bring back the segments that were dropped last."""
        self.cluster.kill_and_restart()
        self.leave_disk()

    def fetch(self, offset, *others, committed=False, max_bytes=1 << 20, wait_ms=200):
        """Returns the answers for this topic and the others."""
        answer = self.ask("fetch", 12, isolation_level=int(committed), min_bytes=1, max_wait_ms=wait_ms, topics=[
            {"topic": each.name, "partitions": [{"partition": 0, "fetch_offset": offset, "partition_max_bytes": max_bytes}]}
            for each in (self, *others)])
        return [topic["partitions"][0] for topic in answer["responses"]]

    def take(self, offset, **options):
        """Waits for records, as a consumer does."""
        def with_records():
            (fetched,) = self.fetch(offset, **options)
            assert fetched["error_code"] in (0, KAFKA_STORAGE_ERROR)
            return fetched["records"] and fetched
        return wait_for(with_records, f"records from offset {offset} on")

    def read(self, offset=0, **options):
        values, end = [], self.brokers.end_offset(self.name)
        while offset < end:
            fetched = self.take(offset, **options)
            values += [record.value.decode() for record in visible(fetched) if record.offset >= offset]
            offset = list(decode(fetched["records"]))[-1].last_offset + 1
        return values


@pytest.fixture
def archive(tmp_path):
    return tmp_path / "archive"


@pytest.fixture
def cluster(make_cluster, archive):
    return make_cluster(size=1, tls=False, archive_url=f"file://{archive}", retention_check_ms=100,
                        archive_memory_bytes=MEMORY_BYTES).start()


def objects_of(archive, topic):
    return sorted(archive.glob(f"*/tiered/{bytes(topic.id).hex()}/*/0*"))


def test_consumers_share_a_cache_that_is_smaller_than_their_data(cluster):
    broker, topics = cluster.brokers[1], [Topic(cluster, f"old-{i}") for i in range(6)]
    values = [[f"{i} {j} ".ljust(1000, "x") for j in range(8)] for i in range(4)]
    for topic in topics:
        for i in range(40):
            topic.send(values[i % 4], first_timestamp=TIME_MS)
    for topic in topics:
        topic.leave_disk()
    with concurrent.futures.ThreadPoolExecutor(len(topics)) as pool:
        readings = [pool.submit(topic.read, max_bytes=20000) for topic in topics]
        while not all(reading.done() for reading in readings):
            assert broker.metric("flotilla_remote_cache_bytes") <= MEMORY_BYTES / 2
            time.sleep(0.05)
    assert [reading.result() for reading in readings] == [sum(values, []) * 10] * len(topics)
    assert broker.metric("flotilla_remote_read_bytes_total") > MEMORY_BYTES

    first = topics[0].take(11, max_bytes=1)
    assert [each[0] for each in batches(first["records"])] == [8] and first["log_start_offset"] == 0
    shown = wait_for(lambda: broker.status("/v1/records?topic=old-1&offset=17&limit=2")["records"], "a page")
    assert [record["offset"] for record in shown] == [17, 18]


def test_a_consumer_that_leaves_its_response_unread_holds_up_only_reads_that_need_its_memory(make_cluster, archive):
    cluster = make_cluster(size=1, tls=False, shards=2, archive_url=f"file://{archive}", retention_check_ms=100,
                           archive_memory_bytes=24 << 20, response_stall_ms=600000).start()
    unread, large, *small = topics = [Topic(cluster, f"old-{i}", TIERED | {"max.message.bytes": str(8 << 20)}) for i in range(4)]
    for topic in topics:
        topic.send(["small" if topic in small else os.urandom(7 << 20)], first_timestamp=TIME_MS)
        topic.leave_disk()
    with Client(cluster.brokers[1].kafka_port) as client:
        client.post("fetch", 12, min_bytes=1, max_wait_ms=60000, topics=[{"topic": unread.name, "partitions": [{"partition_max_bytes": 1}]}])
        assert client.socket.recv(1, socket.MSG_PEEK)
        for topic in small:  # one on each shard
            wait_for(lambda topic=topic: not large.fetch(0)[0]["records"] and topic.fetch(0)[0]["records"], "the small batch")
    assert len(large.take(0)["records"]) > 7 << 20


@pytest.mark.slow
def test_a_consumer_that_pauses_downloads_each_chunk_once(make_cluster, archive):
    """Each topic is one chunk of four batches, and the cache holds two thirds of them."""
    cluster = make_cluster(size=1, tls=False, shards=1, archive_url=f"file://{archive}", retention_check_ms=100,
                           archive_memory_bytes=MEMORY_BYTES).start()
    topics = [Topic(cluster, f"old-{i}", {"retention.ms": "-1", "remote.storage.enable": "true"}) for i in range(24)]
    for topic in topics * 4:
        topic.send(["x" * 7900])
    cluster.tool("cluster", "configure", "log.local.retention.ms=1")
    left = {topic.name: topic.leave_disk() for topic in topics}
    pauses = [1.5, 1.5, 16]

    def has_read_all():
        answer = topics[0].ask("fetch", 12, min_bytes=1, max_wait_ms=500, topics=[
            {"topic": name, "partitions": [{"fetch_offset": 4 - count, "partition_max_bytes": 10000}]} for name, count in left.items() if count])
        for each in answer["responses"]:
            left[each["topic"]] -= bool(each["partitions"][0]["records"])
        time.sleep(pauses.pop(0) if pauses else 0)
        return not any(left.values())
    while pauses:
        has_read_all()
    wait_for(has_read_all, "all records")
    stored_bytes = sum(path.stat().st_size for topic in topics for path in objects_of(archive, topic))
    assert cluster.brokers[1].metric("flotilla_remote_read_bytes_total") < 1.1 * stored_bytes


@pytest.mark.parametrize("shards", [1, 4])
def test_chunks_that_their_readers_have_left_yield_to_a_waiting_fetch(make_cluster, archive, shards):
    """Unread chunks would stay for minutes. Two fill the memory, and each exceeds the part of one shard among four."""
    cluster = make_cluster(size=1, tls=False, shards=shards, archive_url=f"file://{archive}", retention_check_ms=100,
                           archive_memory_bytes=MEMORY_BYTES).start()
    *left, wanted = topics = [Topic(cluster, f"old-{i}") for i in range(3)]
    for topic in topics:
        topic.send(["x" * 200000], first_timestamp=TIME_MS)
        topic.leave_disk()
    for least_bytes in 0, 200000:  # a fetch orders the trailer, and the next one the chunk
        for topic in left:
            expected = cluster.brokers[1].metric("flotilla_remote_read_bytes_total") + least_bytes
            assert not topic.fetch(0, wait_ms=0)[0]["records"]
            wait_for(lambda expected=expected: cluster.brokers[1].metric("flotilla_remote_read_bytes_total") > expected, "the download")
    assert wanted.fetch(0, wait_ms=12000)[0]["records"]


def test_a_fetch_passes_objects_without_records(cluster):
    topic = Topic(cluster, "gaps", TIERED | {"mirror.source": mirrored.SOURCE})
    mirrored.append(topic.brokers, topic.name, mirrored.plain(0, "first"))
    for end in 10, 20:
        topic.leave_disk()
        mirrored.append(topic.brokers, topic.name, to_offset=end)
    topic.leave_disk()
    assert [each[0] for each in batches(topic.take(1)["records"])] == [10], "the last empty batch alone"
    mirrored.append(topic.brokers, topic.name, mirrored.transactional(20, 7, "aborted"), mirrored.marker(21, 7, False),
                    mirrored.plain(22, "last"))
    topic.leave_disk()
    assert batches(topic.take(1, max_bytes=1)["records"])[0][0] == 20
    assert topic.read(1, committed=True) == ["last"]


def test_read_committed_skips_aborted_records_whose_marker_is_in_another_object(cluster):
    topic = Topic(cluster, "ledger")
    loser, winner = Producer(topic.brokers, "loser").init(), Producer(topic.brokers, "winner").init()
    for i in range(3):
        loser.send(topic.name, [f"lost {i}".ljust(60000)], first_timestamp=TIME_MS)
        winner.send(topic.name, [f"won {i}"], first_timestamp=TIME_MS)
    loser.abort()
    winner.commit()
    loser.send(topic.name, ["second try"], first_timestamp=TIME_MS)
    loser.commit()
    wait_for(lambda: topic.brokers.end_offset(topic.name) == 10, "all markers")
    topic.leave_disk()
    topic.restart()
    expected = ["won 0", "won 1", "won 2", "second try"]
    assert topic.read(committed=True, max_bytes=1) == topic.read(committed=True) == expected
    assert topic.read(2, committed=True) == expected[1:]
    assert len(topic.read()) == 7

    queue = Queue.existing(topic.brokers, topic.name)
    queue.configure(share_auto_offset_reset="earliest", share_isolation_level="read_committed")
    worker, taken = queue.worker(), []
    while len(taken) < len(expected):
        taken += [offset for first, last, _ in worker.take() for offset in range(first, last + 1)]
    assert taken[:3] == [1, 3, 5] and taken[3] in (7, 8)  # the markers of two transactions race


def test_offsets_and_epochs_are_found_in_both_tiers(cluster):
    topic, plain = Topic(cluster, "times"), Topic(cluster, "plain", {})
    assert [topic.offset(each) for each in (EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD)] == [0, -1, 0]
    assert [plain.offset(each) for each in (EARLIEST_LOCAL, LATEST_TIERED, PENDING_UPLOAD)] == [0, -1, -1]
    for first_ms in (1000, 3000, 2000):  # three terms
        topic.send(["a", "b", "c"], first_timestamp=TIME_MS + first_ms, step_ms=10, compress=first_ms == 3000)
        topic.leave_disk()
        topic.restart()
    epochs = [batches(topic.take(offset)["records"])[0][1] for offset in (0, 3, 6)]
    assert epochs == sorted(set(epochs))
    for epoch, end in zip(epochs, (3, 6, 9), strict=True):
        found = topic.ask("offset_for_leader_epoch", 4, replica_id=-1, topics=[
            {"topic": topic.name, "partitions": [{"partition": 0, "leader_epoch": epoch}]}])["topics"][0]["partitions"][0]
        assert (found["leader_epoch"], found["end_offset"]) == (epoch, end)

    cluster.tool("topic", "configure", topic.name, "local.retention.ms=-2")
    topic.send(["local"], first_timestamp=TIME_MS + 2500)

    def found(timestamp):
        answer = wait_for(lambda: (each := topic.find(timestamp))["error_code"] != KAFKA_STORAGE_ERROR and each, "an answer")
        succeed(answer["error_code"])
        return answer["offset"], answer["leader_epoch"]
    assert [found(EARLIEST), found(0), found(TIME_MS + 1011)] == [(0, epochs[0]), (0, epochs[0]), (2, epochs[0])]
    assert [found(TIME_MS + 2005), found(MAX_TIMESTAMP), found(TIME_MS + 3021)] == [(3, epochs[1]), (5, epochs[1]), (-1, -1)]
    assert found(LATEST_TIERED) == (8, epochs[2])
    assert topic.offset(EARLIEST_LOCAL) == topic.offset(PENDING_UPLOAD) == 9

    succeed(first_error(topic.ask("delete_records", 2, timeout_ms=30000, topics=[
        {"name": topic.name, "partitions": [{"partition_index": 0, "offset": 7}]}])))
    assert [found(EARLIEST), found(0)] == [(7, epochs[2])] * 2
    assert found(TIME_MS + 2021)[0] == 9
    assert topic.fetch(6)[0]["error_code"] == OFFSET_OUT_OF_RANGE
    assert topic.read(7) == ["b", "c", "local"]


def test_a_queue_begins_at_a_time_in_the_archive_and_copies_a_dead_letter_from_there(cluster):
    topic = Topic(cluster, "jobs")
    topic.send(["too old"], first_timestamp=TIME_MS)
    topic.send(["good", "bad"], first_timestamp=int(time.time() * 1000) - 60000)
    topic.leave_disk()
    create_topic(topic.brokers, "dlq.jobs", configs={"errors.deadletterqueue.group.enable": "true"})
    queue = Queue.existing(topic.brokers, topic.name)
    queue.configure(share_auto_offset_reset="by_duration:P1D", errors_deadletterqueue_topic_name="dlq.jobs",
                    errors_deadletterqueue_copy_record_enable="true")
    worker = queue.worker()
    assert worker.take() == [(1, 2, 1)]
    succeed(worker.acknowledge((1, 2, [ACCEPT, REJECT])))
    wait_for(lambda: topic.brokers.end_offset("dlq.jobs") == 1, "the dead letter")
    assert [value for _, value, _ in letters(topic.brokers.fetch("dlq.jobs")["records"])] == [b"bad"]


def test_the_tool_does_not_take_a_slow_download_for_the_end_of_a_queue(make_cluster, tmp_path):
    with MockBucket(tmp_path) as bucket:
        cluster = make_cluster(size=1, tls=False, retention_check_ms=100, **bucket.settings()).start()
        topic = Topic(cluster, "jobs")
        topic.send(["job"], first_timestamp=TIME_MS)
        topic.leave_disk()
        Queue.existing(topic.brokers, topic.name).configure(share_auto_offset_reset="earliest")
        consume = ("consume", "jobs", "--share", "jobs", "--exit")
        with bucket.lock:  # holds back every answer
            assert cluster.tool(*consume, "--timeout-ms", 2000, check=False).returncode == 1
        assert cluster.tool(*consume).stdout == "job\n"


DAMAGES = {
    "the archive has lost the object": None,
    "the checksum of a batch is wrong": lambda data: data[:70] + b"?" + data[71:],
    "the batches are not those that the trailer lists": lambda data: data[:15] + b"\x7f" + data[16:],  # the leader epoch
    "the object has the wrong size": lambda data: data[:-1],
}


def test_a_lost_or_damaged_object_is_a_retriable_error_of_its_readers_alone(cluster, archive):
    broker, plain = cluster.brokers[1], Topic(cluster, "plain", {})
    plain.send(["fresh"])
    topics, kept = {problem: Topic(cluster, f"hurt-{i}") for i, problem in enumerate(DAMAGES)}, {}
    for topic in topics.values():
        topic.send(["precious"], first_timestamp=TIME_MS)
    for problem, topic in topics.items():
        topic.leave_disk()
        for path in objects_of(archive, topic):
            kept[path] = path.read_bytes()
            path.unlink()
            if DAMAGES[problem]:
                path.write_bytes(DAMAGES[problem](kept[path]))

    for problem, topic in topics.items():
        def refuses(topic=topic):
            (fetched,) = topic.fetch(0)
            assert fetched["error_code"] in (0, KAFKA_STORAGE_ERROR) and not fetched["records"]
            return fetched["error_code"]
        wait_for(refuses, "the error")
        broker.wait_for_log(f"cannot read offsets 0 to 0 of {topic.name}-0 from the archive, and their consumers wait: {problem}")
        assert topic.find(TIME_MS)["error_code"] == KAFKA_STORAGE_ERROR and topic.offset(EARLIEST) == 0
    assert broker.metric("flotilla_remote_read_errors_total") >= len(DAMAGES)

    # The wait is longer than the test's patience, so the local partition must end it.
    wait_for(lambda: topic.fetch(0, plain, wait_ms=3_600_000)[1]["records"], "the local partition's records")
    queue = Queue.existing(topic.brokers, topic.name)
    queue.configure(share_auto_offset_reset="earliest")
    worker = queue.worker()
    wait_for(lambda: first_error(worker.fetch(max_wait_ms=100)) == KAFKA_STORAGE_ERROR, "the error of a share fetch")
    topic.send(["later"])
    assert visible(topic.take(1))[0].value == b"later"

    for path, data in kept.items():
        path.write_bytes(data)
    assert [each.read()[0] for each in topics.values()] == ["precious"] * len(DAMAGES)
    assert worker.take()[0][0] == 0


def test_a_broker_without_archive_url_resets_no_consumer(cluster):
    topic = Topic(cluster, "stranded")
    topic.send(["precious"], first_timestamp=TIME_MS)
    topic.leave_disk()
    assert cluster.brokers[1].stop() == 0  # a crash could bring the segments back for good
    del cluster.extra["archive_url"]
    cluster.start()
    assert topic.fetch(0)[0]["error_code"] == KAFKA_STORAGE_ERROR
    cluster.brokers[1].wait_for_log("this broker has no archive_url")
