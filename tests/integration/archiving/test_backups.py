"""`flotilla backup create`, `list`, `verify` and `delete`, and the schedule, with an archive in a directory. The tests
read manifests and objects themselves. test_restore.py checks the cut under transactional load."""
import collections
import contextlib
import json
import pathlib
import shutil
import struct
import subprocess

import pytest

from cluster import PATIENCE_SECONDS, wait_for
from levels import released_broker
from messages import Reader, batch, crc32c, read_struct, schema, section, write_struct
from transactional import GROUP, Brokers, Producer, decode, first_error, succeed

MANIFEST_HEAD_BYTES = 10
SMALL_OBJECTS = {"archive_memory_bytes": 1 << 20}  # of 128 KiB
SLOW = {**SMALL_OBJECTS, "archive_upload_bytes_per_second": 500_000}
KILOBYTE = "x" * 1000

Part = collections.namedtuple("Part", "start end paths records")


class Archive:
    """A cluster and the directory of its back-ups."""

    def __init__(self, cluster, path):
        self.cluster, self.path = cluster, path
        self.brokers = Brokers.of(cluster)
        self.sequences = collections.Counter()

    def backup(self, *arguments):
        return json.loads(self.cluster.tool("backup", *arguments, "-o", "json").stdout)

    def refusal(self, *arguments):
        result = self.cluster.tool("backup", *arguments, check=False)
        assert (result.returncode, result.stdout) == (1, ""), result.stderr
        return result.stderr

    def create(self, *options):
        return self.backup("create", *options)["name"]

    def names(self):
        return [row["name"] for row in self.backup("list")]

    def produce(self, topic, count, key=None, filling=KILOBYTE):
        """Returns the values, which leave in batches that are smaller than an object."""
        values = [f"{number} {filling}" for number in range(count)]
        for first in range(0, count, 50):
            records = batch(values[first:first + 50], key=key, producer=(7, 0, self.sequences[topic]))
            succeed(first_error(self.brokers.ask((topic, 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
                {"name": topic, "partition_data": [{"records": records}]}])))
            self.sequences[topic] += len(values[first:first + 50])
        return values

    def files(self, pattern):
        def listed():
            with contextlib.suppress(FileNotFoundError):  # a folder goes with its last object
                return [set(self.path.glob(f"*/backup/{pattern}"))]
        return wait_for(listed, "a listing")[0]

    def objects(self):
        return self.files("*/*/[0-9]*")

    def manifest_path(self, name):
        return self.files(f"manifests/{name}").pop()

    def parts(self, name):
        """Returns the partitions of a back-up in the order of their creation."""
        path = self.manifest_path(name)
        content = path.read_bytes()
        manifest = read_struct(Reader(content[MANIFEST_HEAD_BYTES:]), section(schema("backup_manifest"), "record"), content[5], False)
        return [read_part(path.parent.parent, partition) for partition in manifest["partitions"]]

    def named(self, *names):
        return {path for name in names for part in self.parts(name) for path in part.paths}

    def values(self, name, position=0):
        return [record.value.decode() for record in self.parts(name)[position].records]

    @contextlib.contextmanager
    def creating(self):
        """Yields the tool's process when the first new object is in the archive."""
        before = self.objects()
        with self.cluster.start_tool("backup", "create", "-o", "json", stdout=subprocess.PIPE) as tool:
            try:
                wait_for(lambda: self.objects() - before, "the first object")
                yield tool
            finally:
                tool.kill()

    def unknown_bytes(self):
        return self.cluster.controller().metric("flotilla_backup_unknown_bytes")

    def problems(self):
        return {problem["code"] for problem in self.cluster.controller().status("/v1/health")["problems"]}


def read_part(folder, partition):
    paths, records, wanted = [], [], partition["start_offset"]
    for first, end, _, term, nonce, batch_bytes, _, _ in struct.iter_unpack(">qqqQQIII", partition["objects"]):
        paths.append(folder / partition["topic_id"].hex() / str(partition["raft_group_id"]) /
                     f"{first:020}-{end:020}-{term}-{nonce:016x}")
        records += [record for batch in decode(paths[-1].read_bytes()[:batch_bytes]) if not batch.marker
                    for record in batch.records if wanted <= record.offset < partition["end_offset"]]
        wanted = end
    return Part(partition["start_offset"], partition["end_offset"], paths, records)


def name_from(tool):
    output = tool.communicate(timeout=PATIENCE_SECONDS)[0]
    assert tool.returncode == 0
    return json.loads(output)["name"]


def flip_byte(path, position):
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)


@pytest.fixture
def make_archive(make_cluster, tmp_path):
    def make(own_keys=None, **keys):
        """own_keys: {broker number: its further keys}"""
        cluster = make_cluster(**{"size": 1, "tls": False, "archive_url": f"file://{tmp_path}/archive", "leader_balance": "false",
                                  "offsets_topic_partitions": 1, "transaction_topic_partitions": 2, **keys})
        for number, more in (own_keys or {}).items():
            cluster.brokers[number].extra.update(more)
        return Archive(cluster.start(), tmp_path / "archive")
    return make


def test_back_ups_share_objects_and_a_deletion_removes_exactly_the_unshared_ones(make_archive):
    archive = make_archive()
    for topic in ("large", "small", "gone"):
        archive.cluster.create_topic(topic)
    large, small = archive.produce("large", 1500), archive.produce("small", 3)
    archive.produce("gone", 3)
    first = archive.create()
    more_large, more_small = archive.produce("large", 5), archive.produce("small", 5)
    archive.cluster.tool("topic", "delete", "gone")
    second = archive.backup("create")
    assert second["uploaded_bytes"] < 20_000 < 1_500_000 < second["bytes"]
    assert [len(part.paths) for part in archive.parts(second["name"])] == [2, 1]  # the small object was replaced
    assert [archive.values(first, 0), archive.values(first, 1)] == [large, small]
    assert [archive.values(second["name"], 0), archive.values(second["name"], 1)] == [large + more_large, small + more_small]
    third = archive.backup("create")
    assert third["uploaded_bytes"] == 0
    assert archive.names() == [first, second["name"], third["name"]]
    assert archive.backup("list") == archive.backup("list", "--from", f"file://{archive.path}")
    assert archive.backup("verify") == third
    broker = archive.cluster.brokers[1]
    wait_for(lambda: broker.status("/v1/health")["backup"] == {
        "id": third["name"], "time_ms": third["time_ms"], "bytes": third["bytes"]}, "the backup in the view")
    wait_for(lambda: round(broker.metric("flotilla_backup_timestamp_seconds") * 1000) == third["time_ms"], "the metric")
    for kept in ([second["name"], third["name"]], [third["name"]], []):
        archive.backup("delete", archive.names()[0])
        assert (archive.names(), archive.objects()) == (kept, archive.named(*kept))
    assert archive.files("manifests/*") | archive.files("drafts/*") == set()
    assert "no such backup" in archive.refusal("delete", first)
    assert "has no backup" in archive.refusal("verify")


def test_damage_is_found_and_never_built_on(make_archive):
    archive = make_archive()
    archive.cluster.create_topic("t")
    lines = archive.produce("t", 10)
    flipped = archive.create()
    flip_byte(*archive.named(flipped), 500)
    assert "t-0: " in archive.refusal("verify", flipped)
    lost = archive.create("--full")
    archive.backup("verify", lost)
    archive.named(lost).pop().unlink()
    assert "t-0: the object is missing" in archive.refusal("verify", lost)
    healed = archive.create()
    assert archive.values(healed) == lines
    assert [row["name"] for row in archive.backup("list") if row["fault"]] == [lost]

    objects, unknown = archive.objects(), archive.named(healed)
    flip_byte(archive.manifest_path(healed), -1)
    assert "checksum is wrong" in archive.refusal("verify")
    archive.backup("delete", flipped)
    assert archive.objects() == objects  # the unreadable manifest may name any of them
    archive.backup("delete", healed)
    assert (archive.names(), archive.objects()) == ([lost], unknown)


def test_an_open_transaction_is_cut_and_goes_on(make_archive):
    archive = make_archive()
    archive.cluster.create_topic("t")
    producer = Producer(archive.brokers, "pay", protocol=2).init()
    producer.send("t", ["a"])
    producer.commit()
    producer.send("t", ["b"])
    [part] = archive.parts(archive.create())  # __transaction_state is left out
    assert (part.end, [record.offset for record in part.records]) == (3, [0, 2])
    producer.commit()
    assert archive.brokers.read_settled("t") == ["a", "b"]


def test_retention_and_compaction_wait_for_the_upload(make_archive):
    archive = make_archive(**SLOW, retention_check_ms=100, compaction_check_ms=100)
    cluster = archive.cluster
    for topic in ("old", "table"):
        cluster.create_topic(topic, config="segment.bytes=50000")
    old = archive.produce("old", 700)
    table = archive.produce("table", 700, key=b"k")
    with archive.creating() as tool:
        cluster.tool("topic", "configure", "old", "retention.ms=1")
        cluster.tool("topic", "configure", "table", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "segment.ms=1")
        for _ in range(2):
            archive.produce("table", 50, key=b"k", filling="new " + KILOBYTE)
        name = name_from(tool)
    assert archive.values(name, 0) == old
    assert archive.values(name, 1) == table
    wait_for(lambda: archive.brokers.fetch("old", offset=700)["log_start_offset"] > 0, "retention goes on")
    wait_for(lambda: len(archive.brokers.records("table")) <= 100, "compaction goes on")
    wait_for(lambda: cluster.brokers[1].metric("flotilla_compactions_total", 'result="ok"'), "the end of a compaction")
    later = archive.create()
    assert {value.split()[1] for value in archive.values(later, 1)} == {"new"}  # no object of the earlier generation
    archive.backup("verify", later)


def test_deleted_records_are_hidden_at_once_and_uploaded_all_the_same(make_archive):
    archive = make_archive(**SLOW, retention_check_ms=100)
    archive.cluster.create_topic("t", config="segment.bytes=50000")
    lines = archive.produce("t", 900)
    with archive.creating() as tool:
        archive.cluster.tool("topic", "trim", "t", "--before", 850)
        assert archive.brokers.fetch("t", offset=900)["log_start_offset"] == 850
        name = name_from(tool)
    assert archive.values(name) == lines
    assert archive.objects() == archive.named(name)
    assert archive.values(archive.create()) == lines[850:]
    erased = f"849 {KILOBYTE}".encode()
    assert not any(erased in path.read_bytes() for path in archive.named(archive.create("--full")))


def test_a_back_up_has_the_remote_tier_in_objects_of_its_own(make_archive):
    archive = make_archive(**SMALL_OBJECTS, retention_check_ms=100, archive_delete_delay_ms=100)
    cluster = archive.cluster
    cluster.tool("topic", "create", "t", "--partitions", 1, "--config", "remote.storage.enable=true",
                 "--config", "local.retention.ms=1")
    lines = archive.produce("t", 600)
    wait_for(lambda: cluster.groups("t")[0][1]["start_offset"] == 600, "an empty disk")
    cluster.tool("topic", "configure", "t", "local.retention.ms=3600000")
    lines += archive.produce("t", 5)
    name = archive.create()
    for path in archive.path.glob("*/tiered/*/*/00000000000000000000-*"):
        flip_byte(path, 500)
    assert "t-0: an object of the remote tier is damaged" in archive.refusal("create", "--full")
    advice = "t-0: an object of the remote tier is damaged: trim the topic, or name it in backup_exclude_topics"
    wait_for(lambda: advice in str(cluster.controller().status("/v1/health")), "the topic and the remedy in health")
    shutil.rmtree(archive.manifest_path(name).parent.parent.parent / "tiered", ignore_errors=True)
    assert archive.values(name) == lines
    archive.backup("verify")


def lead_at(cluster, topic, number):
    others = [other for other in cluster.brokers if other != number]
    cluster.tool("topic", "reassign", topic, "--partition", 0, "--replicas", ",".join(map(str, [number, *others])), "--wait")

    def has_moved():
        cluster.tool("topic", "elect", topic, check=False)
        return cluster.leader_of(topic).number == number
    wait_for(has_moved, f"broker {number} leads {topic}")


def test_a_back_up_outlasts_the_kills_of_the_controller_leader_and_a_partition_leader(make_archive):
    """The partition's leader would need 40 seconds, so the back-up ends only after its kill."""
    archive = make_archive(size=3, **SMALL_OBJECTS)
    cluster = archive.cluster
    cluster.create_topic("t")
    lines = archive.produce("t", 10)
    kept = archive.create()
    lines += archive.produce("t", 4000)
    slow = cluster.brokers[cluster.controller().number % 3 + 1]
    slow.stop()
    slow.extra["archive_upload_bytes_per_second"] = 100_000
    slow.start()
    cluster.wait_until_ready()
    lead_at(cluster, "t", slow.number)
    with archive.creating() as tool:
        controller = cluster.controller()
        controller.kill()
        wait_for(lambda: archive.unknown_bytes() or tool.poll() is not None, "the sweep of the next leader")
        controller.start()
        cluster.wait_until_ready()
        slow.kill()
        name = name_from(tool)
    assert (archive.values(kept), archive.values(name)) == (lines[:10], lines)
    archive.backup("delete", kept)
    unnamed = archive.objects() - archive.named(*archive.names())
    wait_for(lambda: archive.unknown_bytes() == sum(path.stat().st_size for path in unnamed), "the report of all leftovers")


def test_a_broker_stops_during_a_back_up_and_reports_the_uploads_after_its_start(make_archive):
    archive = make_archive(**SMALL_OBJECTS, archive_upload_bytes_per_second=100_000)
    archive.cluster.create_topic("t")
    archive.produce("t", 4000)
    with archive.creating():
        archive.cluster.brokers[1].stop()
    objects = archive.objects()
    archive.cluster.start()
    assert wait_for(archive.unknown_bytes, "the sweep") == sum(path.stat().st_size for path in objects)
    assert (archive.names(), archive.objects()) == ([], objects)


def test_the_schedule_keeps_a_number_and_reports_a_failing_archive(make_archive):
    archive = make_archive(backup_interval_ms=300, backup_keep=2, backup_retry_ms=0)
    broker = archive.cluster.brokers[1]
    assert archive.names() == []  # an empty cluster may be waiting for its restore
    archive.cluster.create_topic("t")
    first = wait_for(archive.names, "a backup")[0]
    wait_for(lambda: (names := archive.names())[0] > first and len(names) == 2, "two later backups alone")
    marker = archive.path / ".flotilla-archive"
    marker.rename(archive.path / ".away")
    wait_for(lambda: {"backup_failed", "backup_overdue"} <= archive.problems(), "the problems")
    wait_for(lambda: broker.metric("flotilla_backup_overdue") == 1, "the metric")
    assert "cannot make a backup" in archive.refusal("create")
    assert broker.metric("flotilla_backups_failed_total") > 0
    (archive.path / ".away").rename(marker)
    wait_for(lambda: "backup_failed" not in archive.problems(), "the next backup")


def test_brokers_with_different_archives_make_no_back_up(make_archive, tmp_path):
    archive = make_archive(size=3, own_keys={number: {"archive_url": f"file://{tmp_path}/own-{number}"} for number in (1, 2, 3)})
    archive.cluster.create_topic("t")
    lead_at(archive.cluster, "t", archive.cluster.controller().number % 3 + 1)
    archive.produce("t", 1)
    assert "same place on all brokers" in archive.refusal("create")
    assert archive.names() == []


def test_a_cluster_without_an_archive_says_so(make_archive):
    assert "need archive_url" in make_archive(archive_url="").refusal("create")


def test_a_cluster_that_has_gone_back_in_time_continues_only_objects_with_its_own_records(make_archive, tmp_path):
    """Both histories have the same offsets, terms and sizes, and give the same group id to a new topic."""
    archive = make_archive(**SMALL_OBJECTS)
    cluster, broker = archive.cluster, archive.cluster.brokers[1]
    for topic in "same", "forked":
        cluster.create_topic(topic)
    same = archive.produce("same", 300)
    broker.stop()
    shutil.copytree(broker.directory, tmp_path / "copy")
    parts = {}
    for history in "a", "b":
        cluster.start()
        archive = Archive(cluster, archive.path)
        cluster.create_topic(history)
        lines = [archive.produce(topic, 300, filling=history * 1000) for topic in ("forked", history)]
        name = archive.create()
        assert [archive.values(name, position) for position in range(3)] == [same, *lines]
        parts[history] = archive.parts(name)
        broker.stop()
        shutil.rmtree(broker.directory)
        shutil.copytree(tmp_path / "copy", broker.directory)
    assert parts["a"][0].paths == parts["b"][0].paths


def test_a_new_leader_continues_objects_whose_records_are_only_in_the_remote_tier(make_archive):
    archive = make_archive(size=3, **SMALL_OBJECTS, retention_check_ms=100)
    cluster = archive.cluster
    cluster.create_topic("t")
    archive.produce("t", 300)
    archive.create()
    cluster.tool("topic", "configure", "t", "remote.storage.enable=true", "local.retention.ms=1")
    wait_for(lambda: {group["start_offset"] for group in cluster.groups("t")[0].values()} == {300}, "empty disks")
    lead_at(cluster, "t", min(set(cluster.brokers) - {cluster.controller().number, cluster.leader_of("t").number}))
    assert archive.backup("create")["uploaded_bytes"] == 0


def test_back_ups_go_on_beside_the_release_before(make_cluster, tmp_path):
    cluster = make_cluster(tls=False, archive_url=f"file://{tmp_path}/archive", leader_balance="false", **SMALL_OBJECTS)
    this_build = cluster.brokers[1].program
    for broker in cluster.brokers.values():
        broker.program = released_broker()
    archive = Archive(cluster.start(), tmp_path / "archive")
    cluster.create_topic("t")
    lines = archive.produce("t", 300)
    archive.create()
    while (controller := cluster.controller()).program != this_build:
        controller.stop()
        if sum(broker.program == this_build for broker in cluster.brokers.values()) < 2:
            controller.program = this_build
        controller.start()
        cluster.wait_until_ready()
    lead_at(cluster, "t", controller.number)
    assert archive.backup("create")["uploaded_bytes"] == 0
    lead_at(cluster, "t", next(broker.number for broker in cluster.brokers.values() if broker.program != this_build))
    lines += archive.produce("t", 5)
    assert archive.values(archive.create()) == lines


def test_excluded_topics_are_named_and_not_restored(make_archive, make_cluster):
    archive = make_archive(backup_exclude_topics="cache,logs.*")
    for topic in "logs.web", "orders":
        archive.cluster.create_topic(topic)
        lines = archive.produce(topic, 2)
    succeed(first_error(archive.brokers.ask((GROUP, "g"), "offset_commit", 8, group_id="g", generation_id_or_member_epoch=-1, topics=[
        {"name": topic, "partitions": [{"committed_offset": 1}]} for topic in ("logs.web", "orders")])))
    assert archive.values(archive.create()) == lines
    assert archive.cluster.tool("backup", "verify").stderr == "flotilla: the backup leaves out topic logs.web\n"
    target = make_cluster(size=1, tls=False, offsets_topic_partitions=1).start()
    target.tool("backup", "restore", "--from", f"file://{archive.path}")
    for listing in target.tool("topic", "list").stdout, target.tool("group", "describe", "g").stdout:
        assert "orders" in listing and "logs.web" not in listing


def begin_restore(archive, source, name, *options):
    """Lets a restore fail at its first object. Returns a function that finishes it."""
    command, path = ["backup", "restore", name, "--from", f"file://{source.path}", *options], min(source.named(name))
    flip_byte(path, 100)
    assert archive.cluster.tool(*command, check=False).returncode == 1
    flip_byte(path, 100)
    return lambda: archive.cluster.tool(*command)


def test_no_back_up_has_an_unfinished_restore_and_one_follows_it(make_archive, tmp_path):
    lost = make_archive()
    lost.cluster.create_topic("t")
    lines = lost.produce("t", 3)
    new = make_archive(archive_url=f"file://{tmp_path}/new", backup_interval_ms=86_400_000, backup_keep=1)
    new.path = tmp_path / "new"
    finish = begin_restore(new, lost, lost.create())
    assert "a restore is not finished" in new.refusal("create")
    assert new.names() == []
    finish()
    [first] = wait_for(new.names, "a backup")
    assert new.values(first) == lines

    finish = begin_restore(new, new, first, "--topic", "t", "--as", "again")
    new.cluster.create_topic("later", config="delay.target=again")
    second = new.create()
    assert (len(new.parts(second)), new.names()) == (2, [first, second])
    finish()
    third = wait_for(lambda: set(new.names()) - {first, second}, "a backup after the restore of one topic").pop()
    assert new.values(third, 1) == lines


def processor_times(broker):
    """Returns the nanoseconds of the shards and of the other threads."""
    times = collections.Counter()
    for thread in pathlib.Path(f"/proc/{broker.process.pid}/task").iterdir():
        kind = "shards" if (thread / "comm").read_text().startswith("shard") else "others"
        times[kind] += int((thread / "schedstat").read_text().split()[0])
    return times


def test_large_manifests_are_read_off_the_shards(make_archive):
    archive = make_archive()
    archive.cluster.create_topic("t")
    path, count = archive.manifest_path(archive.create()), 150_000
    shape, content = section(schema("backup_manifest"), "record"), path.read_bytes()
    manifest = read_struct(Reader(content[MANIFEST_HEAD_BYTES:]), shape, content[5], False)
    manifest["partitions"][0].update(end_offset=count, objects=b"".join(
        struct.pack(">qqqQQIII", offset, offset + 1, 0, 1, 1, 100, 100, 0) for offset in range(count)))
    record = write_struct(shape, manifest, content[5], False)
    path.write_bytes(content[:MANIFEST_HEAD_BYTES - 4] + struct.pack(">I", crc32c(record)) + record)
    before = processor_times(archive.cluster.brokers[1])
    archive.create()
    spent = processor_times(archive.cluster.brokers[1]) - before
    assert "an object is missing" in archive.backup("list")[0]["fault"]
    assert 0 < spent["shards"] < spent["others"]
