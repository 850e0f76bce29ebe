"""Nothing is deleted on a guess: copies of a cluster, a cluster that returns to an older state, and archives that lose objects."""
import concurrent.futures
import json
import shutil
import threading

import pytest

from cluster import BUILD, wait_for
from levels import released_broker, use_program
from mock_bucket import MockBucket, hang_up
from archiving.test_backups import Archive
from archiving.test_tier_uploads import LISTINGS, TOPIC, Tiered

KEEPS_SEGMENTS = {"local.retention.ms": -2}


@pytest.fixture
def make_tiered(make_cluster, tmp_path):
    return lambda **options: Tiered(make_cluster, tmp_path / "archive", **options)


@pytest.fixture
def unclaimed(make_cluster, tmp_path):
    """A cluster of the release before, at a feature level that makes no claims."""
    def make(**keys):
        return use_program(make_cluster(founding_level=8, **keys), released_broker())
    return Tiered(make, tmp_path / "archive")


def wait_for_problems(tiered, *codes):
    def problems():
        return {problem["code"] for problem in tiered.cluster.brokers[1].status("/v1/health")["problems"]} - {"disk_low"}
    wait_for(lambda: problems() == set(codes), f"health names {codes}")


def outlast_grace_periods(tiered):
    """Waits until a broker has listed the archive a dozen times."""
    broker = tiered.cluster.brokers[1]
    before = broker.metric(LISTINGS)
    wait_for(lambda: broker.metric(LISTINGS) >= before + 12, "further listings")


def markers(tiered):
    return sorted(tiered.archive.glob("*/owner/*/[0-9]*"))


def claim(tiered):
    assert tiered.cluster.tool("archive", "claim", check=False).returncode == 1
    assert json.loads(tiered.cluster.tool("archive", "claim", "--yes", "-o", "json").stdout) == {"outcome": "claimed"}


def exchange(tiered, spare):
    """Starts the broker with the spare data directory, which is at first a copy. The present one becomes the spare."""
    directory = tiered.cluster.brokers[1].directory
    assert not tiered.cluster.stop_all()
    if spare.exists():
        present = shutil.move(directory, spare.with_name("present"))
        shutil.move(spare, directory)
        shutil.move(present, spare)
    else:
        shutil.copytree(directory, spare)
    tiered.cluster.start()


def go_back_in_time(tiered, spare):
    """Returns the objects of the later state."""
    tiered.produce(5)
    tiered.wait_for_empty_disks()
    exchange(tiered, spare)
    copied = markers(tiered)
    tiered.produce(20)
    tiered.wait_for_empty_disks()
    wait_for(lambda: not copied or not copied[-1].exists(), "the claim is renewed")
    exchange(tiered, spare)
    return tiered.objects()


def lose_archive(tiered):
    assert not tiered.cluster.stop_all()
    shutil.rmtree(tiered.archive)
    (tiered.archive / ".flotilla-archive").mkdir(parents=True)
    tiered.cluster.start()


def test_a_copy_deletes_nothing(make_tiered, tmp_path):
    tiered = make_tiered().create()
    objects = go_back_in_time(tiered, tmp_path / "spare")
    wait_for_problems(tiered, "archive_fenced")
    assert tiered.total("flotilla_archive_not_owned") == 1
    tiered.delete_before(-1)
    outlast_grace_periods(tiered)
    tiered.cluster.tool("topic", "delete", TOPIC)
    outlast_grace_periods(tiered)
    assert tiered.objects() == objects

    exchange(tiered, tmp_path / "spare")
    assert "already" in tiered.cluster.tool("archive", "claim").stdout
    tiered.assert_serves(0)


def test_a_copy_neither_deletes_back_ups_nor_follows_the_schedule(make_tiered, tmp_path):
    tiered = make_tiered().create()
    archive = Archive(tiered.cluster, tiered.archive)
    names = [archive.create(), archive.create()]
    go_back_in_time(tiered, tmp_path / "spare")
    tiered.cluster.brokers[1].extra.update(backup_keep=1, backup_interval_ms=100)
    tiered.cluster.kill_and_restart()
    assert "does not own" in archive.refusal("delete", names[0])
    outlast_grace_periods(tiered)
    assert archive.names() == names
    claim(tiered)
    wait_for(lambda: not archive.files(f"manifests/{names[1]}"), "a new backup replaces the old ones")


def test_a_claim_fences_the_previous_owner_and_spares_its_records(make_tiered, tmp_path):
    tiered = make_tiered().create()
    objects = go_back_in_time(tiered, tmp_path / "spare")
    claim(tiered)
    wait_for_problems(tiered, "archive_ahead")
    outlast_grace_periods(tiered)
    assert tiered.objects() == objects

    exchange(tiered, tmp_path / "spare")
    wait_for_problems(tiered, "archive_fenced")
    tiered.produce(5)
    outlast_grace_periods(tiered)
    assert tiered.objects() == objects
    claim(tiered)
    tiered.wait_for_empty_disks()
    tiered.assert_serves(0)
    wait_for_problems(tiered)


def test_health_names_an_abandoned_history_that_the_log_has_outgrown(make_tiered, tmp_path):
    tiered = make_tiered(archive_orphan_retention_ms=3600000).create()
    kept, *others = go_back_in_time(tiered, tmp_path / "spare")
    abandoned = [each.path for each in others if each.first >= 50]
    tiered.end = 50
    tiered.produce(25)
    claim(tiered)
    tiered.wait_for_empty_disks()
    tiered.cluster.kill_and_restart()
    wait_for_problems(tiered, "archive_ahead")
    assert tiered.total("flotilla_tier_objects_ahead") == len(abandoned)

    shutil.copy(kept.path, kept.path.with_name(f"{kept.first:020}-{kept.end:020}-{kept.term}-{1:016x}"))
    for path in abandoned:
        path.unlink()
    wait_for(lambda: tiered.total("flotilla_tier_unknown_objects") == 1, "only the orphan of a failed upload is left")
    wait_for_problems(tiered)

    # The abandoned history went on in a term that has ended earlier in the log.
    shutil.copy(kept.path, kept.path.with_name(f"{kept.first:020}-{60:020}-{kept.term}-{2:016x}"))
    tiered.cluster.kill_and_restart()
    wait_for_problems(tiered, "archive_ahead")


def test_a_copy_from_before_the_first_claim_is_fenced(unclaimed, tmp_path):
    use_program(unclaimed.cluster, BUILD / "flotillad")
    assert not markers(unclaimed)
    exchange(unclaimed, tmp_path / "spare")
    wait_for(lambda: markers(unclaimed), "the first claim")
    exchange(unclaimed, tmp_path / "spare")
    wait_for_problems(unclaimed, "archive_fenced")
    outlast_grace_periods(unclaimed)
    claim(unclaimed)


@pytest.mark.slow
def test_a_verdict_expires_while_the_next_listing_hangs(make_tiered, tmp_path):
    released = threading.Event()

    def hang(handler):
        released.wait()
        hang_up(handler)
    with MockBucket(tmp_path) as bucket:
        def objects():
            return {key for key in list(bucket.objects) if "/tiered/" in key}
        tiered = make_tiered(**bucket.settings(), archive_timeout_ms=600000).create()
        tiered.produce(5)
        tiered.wait_for_empty_disks()
        stored = objects()
        bucket.fault = lambda request: not released.is_set() and "/owner/" in request.query.get("prefix", "") and hang
        try:
            tiered.cluster.brokers[1].wait_for_log("the check of the archive's owner has failed")
            tiered.delete_before(-1)
            outlast_grace_periods(tiered)
            assert objects() == stored
        finally:
            released.set()
        wait_for(lambda: not objects(), "the objects go after a new verdict")


def test_replicas_fill_a_new_archive_before_they_drop_segments(make_tiered):
    tiered = make_tiered(size=3).create(KEEPS_SEGMENTS)
    tiered.produce(31)
    wait_for(lambda: tiered.covers(0, 300) and len(markers(tiered)) > 1, "the uploads and the claim")
    lose_archive(tiered)
    wait_for_problems(tiered, "archive_replaced")
    tiered.alter({"local.retention.ms": 1})
    outlast_grace_periods(tiered)
    assert set(tiered.local_starts().values()) == {0}
    assert not tiered.objects()
    wait_for(lambda: tiered.total("flotilla_archive_not_owned") == 3, "each broker's alarm")

    claim(tiered)
    tiered.wait_for_empty_disks()
    assert tiered.total("flotilla_tier_repaired_objects_total") > 0
    tiered.assert_serves(0)
    wait_for_problems(tiered)


def test_every_object_of_a_segment_is_checked(make_tiered):
    tiered = make_tiered().create({**KEEPS_SEGMENTS, "segment.bytes": 70000})
    tiered.produce(70)
    wait_for(lambda: len(tiered.objects()) >= 4, "the segment's objects")
    contents = {each.path: each.path.read_bytes() for each in tiered.objects()[1:3]}
    lost, cut = contents
    lost.unlink()
    cut.write_bytes(contents[cut][:-1])
    tiered.alter({"local.retention.ms": 1})
    tiered.wait_for_empty_disks()
    assert {path: path.read_bytes() for path in contents} == contents


def test_the_leader_replaces_lost_objects_that_it_cannot_repeat(make_tiered):
    tiered = make_tiered().create({**KEEPS_SEGMENTS, "remote.log.copy.disable": "true"})
    tiered.produce(40)
    tiered.alter({"remote.log.copy.disable": "false", "local.retention.bytes": 40000})
    wait_for(lambda: tiered.covers(0, 390) and tiered.local_starts() == {1: 30}, "an object spans the local start")
    assert not tiered.cluster.stop_all()
    for each in tiered.objects():
        each.path.unlink()
    tiered.cluster.brokers[1].extra["archive_memory_bytes"] = 1 << 20  # gives other chunks
    tiered.cluster.start()
    tiered.alter({"local.retention.ms": 1})
    wait_for(lambda: tiered.total("flotilla_tier_repaired_objects_total") >= 2, "the later objects")
    wait_for_problems(tiered, "remote_records_lost")
    assert tiered.local_starts() == {1: 30}

    tiered.delete_before(30)
    tiered.wait_for_empty_disks()
    tiered.cluster.kill_and_restart()
    tiered.assert_serves(30)
    wait_for_problems(tiered)


def test_health_and_verify_name_a_lost_object(make_tiered):
    tiered = make_tiered().create()
    tiered.produce(40)
    tiered.wait_for_empty_disks()

    def verify(*options):
        result = tiered.cluster.tool("archive", "verify", "-o", "json", *options, check=False)
        counts = json.loads(result.stdout)
        return result.returncode, counts["partitions"], counts["failed_partitions"], counts["records"]
    assert verify() == (0, 1, 0, tiered.end)
    lost = tiered.objects()[1]
    assert not tiered.cluster.stop_all()  # after a kill the segments may return, and repair the object
    lost.path.unlink()
    tiered.cluster.start()
    wait_for_problems(tiered, "remote_records_lost")
    assert verify(TOPIC, "--timeout-ms", 2000) == (1, 1, 1, lost.first)
    tiered.delete_before(lost.end)
    wait_for_problems(tiered)
    assert verify() == (0, 1, 0, tiered.end - lost.end)


def test_verify_names_a_topic_that_is_deleted_before_it_was_read(make_tiered):
    tiered = make_tiered().create()
    tiered.produce(40)
    tiered.wait_for_empty_disks()
    assert not tiered.cluster.stop_all()
    tiered.objects()[0].path.unlink()  # keeps the tool at the first record
    tiered.cluster.start()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        verification = pool.submit(tiered.cluster.tool, "archive", "verify", "-o", "json")
        wait_for(lambda: tiered.cluster.brokers[1].metric("flotilla_remote_read_errors_total"), "the tool's first fetch")
        tiered.cluster.tool("topic", "delete", TOPIC)
    assert f"warning: skipped the topic {TOPIC}" in verification.result().stderr
    assert json.loads(verification.result().stdout)["partitions"] == 0
