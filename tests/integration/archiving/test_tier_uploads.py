"""The write side of tiered storage with an archive in a directory: configs, uploads, retention of both tiers, and
the deletion of objects."""
import collections
import shutil
import time

import pytest

from cluster import wait_for
from messages import batch, batches
from transactional import Brokers, Producer, decode, first_error, succeed, visible

TOPIC = "tiered"
LISTINGS = 'flotilla_archive_requests_total{operation="list"}'
INVALID_CONFIG, KAFKA_STORAGE_ERROR = 40, 56
TOPIC_RESOURCE, BROKER_RESOURCE = 2, 4
EARLIEST = -2
RECORDS_A_BATCH = 10
# A segment holds three batches of produce(), and an object at most fourteen.
TIERED = {"remote.storage.enable": "true", "segment.bytes": 4000, "local.retention.ms": 1, "retention.ms": -1}

Stored = collections.namedtuple("Stored", "first end term path")


class Tiered:
    """A cluster with an archive, and one tiered partition."""

    def __init__(self, make_cluster, archive, size=1, **keys):
        self.archive = archive
        self.cluster = make_cluster(**{
            "size": size, "archive_url": f"file://{archive}", "retention_check_ms": 100, "leader_balance": "false",
            "archive_delete_delay_ms": 100, "archive_orphan_retention_ms": 100, "archive_memory_bytes": 131072, **keys}).start()
        self.brokers = Brokers.of(self.cluster)
        self.end = 0

    def create(self, configs=None, topic=TOPIC):
        succeed(try_create(self.brokers, topic, {**TIERED, **(configs or {})}))
        return self

    def alter(self, configs):
        succeed(try_alter(self.brokers, TOPIC, configs))

    def produce(self, batch_count, **options):
        for _ in range(batch_count):
            records = batch([value(self.end + i) for i in range(RECORDS_A_BATCH)], producer=(7, 0, self.end), **options)
            succeed(first_error(self.brokers.ask((TOPIC, 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
                {"name": TOPIC, "partition_data": [{"records": records}]}])))
            self.end += RECORDS_A_BATCH

    def delete_before(self, offset):
        answer = self.brokers.ask((TOPIC, 0), "delete_records", 2, timeout_ms=10000, topics=[
            {"name": TOPIC, "partitions": [{"offset": offset}]}])
        succeed(first_error(answer))
        return answer["topics"][0]["partitions"][0]["low_watermark"]

    def start(self):
        answer = self.brokers.ask((TOPIC, 0), "list_offsets", 8, replica_id=-1, topics=[
            {"name": TOPIC, "partitions": [{"timestamp": EARLIEST}]}])
        succeed(first_error(answer))
        return answer["topics"][0]["partitions"][0]["offset"]

    def local_starts(self):
        return {number: report["start_offset"] for number, report in self.cluster.groups(TOPIC).get(0, {}).items()}

    def wait_for_empty_disks(self):
        running = {broker.number: self.end for broker in self.cluster.brokers.values() if broker.is_running()}
        wait_for(lambda: self.local_starts() == running, "the replicas drop all segments")

    def objects(self):
        """Returns the objects of tiered storage, by offset."""
        def listed():
            try:
                return [list(self.archive.glob("*/tiered/*/*/[0-9]*"))]
            except FileNotFoundError:  # a folder goes with its last object
                return None
        return sorted(Stored(*map(int, path.name.split("-")[:3]), path) for path in wait_for(listed, "a listing")[0])

    def covers(self, first, end):
        """Returns whether the archive holds this range once, and nothing else."""
        objects = self.objects()
        return [each.first for each in objects] + [end] == [first] + [each.end for each in objects]

    def read(self, offset):
        """Returns the values from the offset on. A fetch is empty while the broker downloads its records."""
        values = []
        end = self.brokers.end_offset(TOPIC)

        def is_at_end():
            nonlocal offset
            while (fetched := self.brokers.fetch(TOPIC, offset=offset))["records"]:
                values.extend(record.value.decode() for record in visible(fetched) if record.offset >= offset)
                offset = list(decode(fetched["records"]))[-1].last_offset + 1
            assert fetched["error_code"] in (0, KAFKA_STORAGE_ERROR)
            return offset == end
        wait_for(is_at_end, "all records")
        return values

    def assert_serves(self, first):
        assert self.start() == first
        assert self.read(first) == [value(offset) for offset in range(first, self.end)]

    def total(self, metric):
        return sum(broker.metric(metric) for broker in self.cluster.brokers.values() if broker.is_running())


def value(offset):
    return f"{offset:0100}"


def entries(configs):
    return [{"name": name, "value": str(each)} for name, each in configs.items()]


def try_create(brokers, topic, configs):
    return first_error(brokers.ask_port(brokers.ports[0], "create_topics", 7, timeout_ms=60000, topics=[
        {"name": topic, "num_partitions": 1, "replication_factor": -1, "configs": entries(configs)}]))


def try_alter(brokers, topic, configs):
    return first_error(brokers.ask((topic, 0), "incremental_alter_configs", 1, resources=[
        {"resource_type": TOPIC_RESOURCE, "resource_name": topic, "configs": entries(configs)}]))


@pytest.fixture
def make_tiered(make_cluster, tmp_path):
    return lambda **options: Tiered(make_cluster, tmp_path / "archive", **options)


# ---- Configs ----

def test_contradicting_configs_are_refused(make_tiered):
    tiered = make_tiered().create({"local.retention.ms": 1000})
    for configs in [{"cleanup.policy": "compact"},
                    {"cleanup.policy": "compact,delete"},
                    {"delay.target": "other"},
                    {"retention.ms": 10, "local.retention.ms": 11},
                    {"retention.ms": 10, "local.retention.ms": -1},
                    {"retention.bytes": 10, "local.retention.bytes": 11},
                    {"remote.log.copy.disable": "true"},
                    {"remote.copy.lag.ms": 1001},
                    {"local.retention.bytes": 10, "remote.copy.lag.bytes": 11}]:
        assert try_create(tiered.brokers, "refused", {**TIERED, **configs}) == INVALID_CONFIG, configs
        assert try_alter(tiered.brokers, TOPIC, configs) == INVALID_CONFIG, configs
    assert try_alter(tiered.brokers, TOPIC, {"remote.storage.enable": "false"}) == INVALID_CONFIG
    assert first_error(tiered.brokers.ask((TOPIC, 0), "alter_configs", 2, resources=[
        {"resource_type": TOPIC_RESOURCE, "resource_name": TOPIC}])) == INVALID_CONFIG
    tiered.alter({"remote.log.copy.disable": "true", "local.retention.ms": -2})
    succeed(try_create(tiered.brokers, "plain", {"retention.ms": 10, "local.retention.ms": 11}))

    month = {"remote.storage.enable": "true", "local.retention.ms": 30 * 86400000}
    assert try_create(tiered.brokers, "month", month) == INVALID_CONFIG
    succeed(first_error(tiered.brokers.ask((TOPIC, 0), "incremental_alter_configs", 1, resources=[
        {"resource_type": BROKER_RESOURCE, "configs": entries({"log.retention.ms": -1})}])))
    succeed(try_create(tiered.brokers, "month", month))  # the brokers' default counts


def test_tiering_needs_an_archive(shared_cluster, topic_name):
    result = shared_cluster.tool("topic", "create", topic_name, "--config", "remote.storage.enable=true", check=False)
    assert result.returncode != 0
    assert "archive_url" in result.stderr


# ---- Uploads ----

@pytest.mark.slow
def test_leaders_continue_where_the_last_one_stopped(make_tiered):
    tiered = make_tiered(size=3).create()
    cluster = tiered.cluster
    for _ in range(2):
        tiered.produce(5)
        tiered.wait_for_empty_disks()
        tiered.produce(20)
        leader = cluster.leader_of(TOPIC)
        leader.kill()
        tiered.produce(20)
        leader.start()
        cluster.wait_until_ready()
    tiered.wait_for_empty_disks()
    wait_for(lambda: tiered.covers(0, tiered.end), "no gap, and no orphan")
    objects = tiered.objects()
    assert len({each.term for each in objects}) > 1
    for each in objects:
        stored = batches(each.path.read_bytes())[:(each.end - each.first) // RECORDS_A_BATCH]
        assert [head[0] for head in stored] == list(range(each.first, each.end, RECORDS_A_BATCH))
        assert len({head[1] for head in stored}) == 1, "an object has one leader epoch"

    cluster.kill_and_restart()
    tiered.assert_serves(0)

    new = next(broker for broker in cluster.brokers.values() if broker is not cluster.leader_of(TOPIC))
    new.replace_disk()
    cluster.wait_until_ready()
    tiered.produce(1)
    tiered.wait_for_empty_disks()
    new.wait_for_log("snapshot of broker")
    cluster.tool("topic", "reassign", TOPIC, "--replicas", new.number, "--wait")
    wait_for(lambda: cluster.leader_of(TOPIC) is new, "the new replica leads")
    tiered.produce(1)  # it knows the producer's sequence, too
    tiered.assert_serves(0)


def test_records_stay_on_disk_while_the_archive_is_away(make_tiered):
    tiered = make_tiered().create()
    broker = tiered.cluster.brokers[1]
    tiered.produce(5)
    tiered.wait_for_empty_disks()
    archived = tiered.end
    away = tiered.archive.rename(tiered.archive.with_name("away"))
    tiered.produce(30)
    wait_for(lambda: tiered.total("flotilla_tier_upload_failures_total") > 0, "an upload fails")
    wait_for(lambda: tiered.total("flotilla_tier_upload_lag_seconds") > 0.5, "the lag grows")
    broker.wait_for_log("tiered storage: the upload")
    assert tiered.local_starts() == {1: archived}
    assert len(tiered.read(archived)) == tiered.end - archived

    away.rename(tiered.archive)
    tiered.wait_for_empty_disks()
    wait_for(lambda: tiered.total("flotilla_tier_upload_lag_seconds") == 0, "the lag ends")
    wait_for(lambda: tiered.covers(0, tiered.end), "no gap, and no orphan")
    tiered.assert_serves(0)

    remote_bytes = sum(each.path.stat().st_size for each in tiered.objects())
    wait_for(lambda: [(row.get("local_bytes"), row.get("remote_bytes"), row["records"]) for row in
                      broker.status("/v1/topics")["topics"] if row["name"] == TOPIC] == [(0, remote_bytes, tiered.end)],
             "the view has the size of each tier")
    wait_for(lambda: f'flotilla_topic_remote_bytes{{topic="{TOPIC}"}} {remote_bytes}\n' in broker.get("/metrics"),
             "the metrics have it")
    assert f"offsets 0..{tiered.end}  local from {tiered.end}" in tiered.cluster.tool("topic", "describe", TOPIC).stdout


def test_replicas_keep_their_records_when_the_directory_is_not_shared(make_cluster, tmp_path):
    cluster = make_cluster(size=3, retention_check_ms=100, leader_balance="false", archive_delete_delay_ms=100,
                           archive_orphan_retention_ms=100)
    for number, broker in cluster.brokers.items():
        broker.extra["archive_url"] = f"file://{tmp_path}/archive{number}"
    tiered = Tiered(lambda **_: cluster, None).create()
    marker = wait_for(lambda: list(tmp_path.glob("archive*/*/owner/*/[0-9]*")), "the claim")[0]
    uploader = int(marker.parents[3].name.removeprefix("archive"))  # the others miss the marker, and upload nothing
    others = cluster.brokers.keys() - {uploader}
    cluster.tool("topic", "reassign", TOPIC, "--replicas", ",".join(map(str, [uploader, *others])), "--wait")
    wait_for(lambda: cluster.tool("topic", "elect", TOPIC, check=False) and cluster.leader_of(TOPIC).number == uploader, "the leader")
    tiered.produce(5)
    wait_for(lambda: tiered.local_starts()[uploader] == tiered.end, "the broker that has uploaded drops its segments")
    for number in others:
        broker = cluster.brokers[number]
        broker.wait_for_log("archive_url must name the same place on all brokers")
        listings = broker.metric(LISTINGS)
        wait_for(lambda broker=broker, before=listings: broker.metric(LISTINGS) >= before + 5, "retention has looked again")
        assert tiered.local_starts()[number] < tiered.end


def test_uploads_stop_at_an_open_transaction(make_tiered):
    tiered = make_tiered().create({"local.retention.ms": -2})
    tiered.produce(4)
    producer = Producer(tiered.brokers, "open").init()
    stable = producer.send(TOPIC, ["aborted"])
    for _ in range(10):
        producer.send(TOPIC, ["aborted" * 200])
    wait_for(lambda: tiered.covers(0, stable), "the upload up to the transaction")
    time.sleep(0.3)
    assert tiered.covers(0, stable)
    producer.abort()
    tiered.alter({"local.retention.ms": 1})
    wait_for(lambda: tiered.local_starts() == {1: stable + 12}, "the marker leaves the disk")
    assert tiered.read(0) == [value(offset) for offset in range(stable)]


def test_lags_hold_uploads_back_and_timestamps_in_the_future_do_not(make_tiered):
    tiered = make_tiered().create({"local.retention.ms": -2, "remote.copy.lag.ms": 3600000,
                                   "remote.copy.lag.bytes": 6000})
    tiered.produce(9, first_timestamp=int(time.time() * 1000) + 3000000)
    wait_for(lambda: tiered.covers(0, 30), "the upload of the first segment")
    time.sleep(0.3)
    assert tiered.covers(0, 30)
    assert tiered.local_starts() == {1: 0}
    tiered.alter({"remote.copy.lag.ms": -1, "local.retention.ms": 1})
    tiered.wait_for_empty_disks()
    tiered.assert_serves(0)


def test_a_batch_larger_than_an_object_is_uploaded(make_tiered):
    tiered = make_tiered().create({"segment.bytes": 1000000})
    succeed(first_error(tiered.brokers.ask((TOPIC, 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
        {"name": TOPIC, "partition_data": [{"records": batch(["x" * 200000])}]}])))
    wait_for(lambda: tiered.local_starts() == {1: 1}, "the batch leaves the disk")
    assert tiered.read(0) == ["x" * 200000]


# ---- Deletion ----

def test_retention_and_delete_records_cover_both_tiers(make_tiered):
    tiered = make_tiered().create()
    tiered.produce(20, first_timestamp=1000)
    tiered.wait_for_empty_disks()
    tiered.produce(60)
    tiered.wait_for_empty_disks()

    assert tiered.delete_before(15) == 15
    tiered.assert_serves(15)

    tiered.alter({"retention.ms": 86400000})
    wait_for(lambda: tiered.covers(200, tiered.end), "the old objects go")
    tiered.assert_serves(200)

    tiered.alter({"retention.bytes": 20000})

    def is_cut():
        objects = tiered.objects()
        try:
            sizes = [each.path.stat().st_size for each in objects]
        except FileNotFoundError:
            return False
        return sum(sizes[1:]) < 20000 <= sum(sizes) and tiered.covers(tiered.start(), tiered.end)
    wait_for(is_cut, "the size is kept, and no object more")
    tiered.assert_serves(tiered.start())

    assert tiered.delete_before(-1) == tiered.end
    tiered.cluster.kill_and_restart()
    wait_for(lambda: not tiered.objects(), "all objects go")
    first = tiered.end
    tiered.produce(2)
    tiered.wait_for_empty_disks()
    tiered.assert_serves(first)


def test_deleted_objects_wait_for_the_grace_period(make_tiered):
    tiered = make_tiered(archive_delete_delay_ms=3600000).create()
    tiered.produce(5)
    tiered.wait_for_empty_disks()
    tiered.delete_before(-1)
    time.sleep(0.5)
    assert tiered.covers(0, tiered.end)


def test_switching_off_deletes_the_remote_tier(make_tiered):
    tiered = make_tiered().create({"local.retention.ms": -2, "local.retention.bytes": 5000})
    tiered.produce(30)
    wait_for(lambda: tiered.covers(0, 270) and tiered.local_starts() == {1: 240}, "all but two segments go")
    tiered.alter({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    wait_for(lambda: not tiered.objects(), "the objects go")
    tiered.assert_serves(240)

    tiered.alter({"remote.storage.enable": "true", "local.retention.ms": 1})
    tiered.wait_for_empty_disks()
    wait_for(lambda: tiered.covers(240, tiered.end), "the local records are uploaded again")
    tiered.assert_serves(240)


def test_sweeps_delete_only_what_the_cluster_proves_unwanted(make_tiered):
    tiered = make_tiered().create()
    tiered.produce(5)
    tiered.wait_for_empty_disks()
    counted = tiered.objects()
    folder = counted[0].path.parent

    def plant(place, term):
        place.mkdir(parents=True, exist_ok=True)
        return shutil.copy(counted[0].path, place / f"{0:020}-{10:020}-{term}-{1:016x}")
    orphan = plant(folder, counted[0].term)
    of_later_leader = plant(folder, 1000)
    # Another cluster of the same name has the same Raft group ids.
    foreign = plant(folder.parents[1] / ("f" * 32) / folder.name, 1)
    of_backup = plant(folder.parents[3] / "backup" / folder.parent.name / folder.name, 1)
    tiered.cluster.kill_and_restart()
    wait_for(lambda: not orphan.exists(), "the orphan goes")
    tiered.assert_serves(0)
    assert of_later_leader.exists()

    # The broker stops before it can delete anything, and starts from a snapshot of the metadata.
    away = tiered.archive.rename(tiered.archive.with_name("away"))
    tiered.cluster.tool("topic", "delete", TOPIC, "--yes")
    assert not tiered.cluster.stop_all()
    away.rename(tiered.archive)
    tiered.cluster.start()
    wait_for(lambda: [each.path for each in tiered.objects()] == [foreign], "the deleted topic's objects go")
    time.sleep(0.3)
    assert foreign.exists()
    assert of_backup.exists()
