"""Back-ups into a bucket that is down for a while, or refuses some requests."""
import collections
import subprocess

import pytest

from cluster import wait_for
from mock_bucket import MockBucket, error
from archiving.test_backups import SMALL_OBJECTS, Archive, name_from
from storage.test_full_disk import SmallDisk

STORE_ATTEMPTS = 4
BUSY, DENIED = error(503, "SlowDown"), error(403, "AccessDenied")


@pytest.fixture
def bucket(tmp_path):
    with MockBucket(tmp_path) as mock:
        yield mock


@pytest.fixture
def make_archive(bucket, make_cluster):
    def make(**keys):
        cluster = make_cluster(size=1, tls=False, **bucket.settings(), **SMALL_OBJECTS, **keys).start()
        cluster.create_topic("t")
        return Archive(cluster, None)
    return make


def objects(bucket):
    return {key for key in list(bucket.objects) if "/backup/" in key and "/0000000000" in key}


def is_upload(request):
    return request.method == "PUT" and "/backup/" in request.path


def verify(archive, bucket):
    return archive.backup("verify", "--endpoint", bucket.endpoint, "--credentials-file", bucket.credentials_file)["name"]


def test_a_back_up_waits_for_the_archive_without_a_new_cut(bucket, make_archive):
    archive = make_archive()
    archive.produce("t", 200)
    requests = collections.Counter()

    def fail_each_method(request):
        if "/owner/" in request.path + request.query.get("prefix", ""):
            return None
        requests[request.method] += bool(objects(bucket)) and request.method != "DELETE"
        return BUSY if 0 < requests[request.method] <= STORE_ATTEMPTS else None
    bucket.fault = fail_each_method
    assert archive.create() == verify(archive, bucket)
    assert min(requests["PUT"], requests["GET"]) > STORE_ATTEMPTS
    assert "new cut" not in archive.cluster.brokers[1].log()


def test_the_next_back_up_goes_on_with_the_uploads_of_a_failed_one(bucket, make_archive):
    archive = make_archive(backup_retry_ms=0)
    archive.produce("t", 500)
    bucket.fault = lambda request: BUSY if is_upload(request) and len(objects(bucket)) == 4 else None
    assert "busy or unwell" in archive.refusal("create")
    *kept, lost = sorted(objects(bucket))
    del bucket.objects[lost]
    bucket.fault = lambda request: None
    assert archive.create() == verify(archive, bucket)
    assert set(kept[:-1]) < objects(bucket)  # a small last object is replaced
    assert len(objects(bucket)) == 5


def test_a_full_back_up_shares_nothing_with_a_failed_one(bucket, make_archive):
    archive = make_archive(backup_retry_ms=0)
    archive.produce("t", 500)
    bucket.fault = lambda request: BUSY if is_upload(request) and len(objects(bucket)) == 4 else None
    archive.refusal("create", "--full")
    failed = objects(bucket)
    bucket.fault = lambda request: None
    archive.create("--full")
    wait_for(lambda: not failed & objects(bucket), "the deletion of the earlier uploads")


@pytest.fixture
def disk(tmp_path):
    made = SmallDisk(tmp_path / "disk")
    yield made
    made.end()


def test_compaction_passes_a_back_up_on_a_full_disk(disk, bucket, make_cluster):
    if not disk.is_there:
        pytest.skip("no mount namespaces here")
    cluster = make_cluster(size=1, tls=False, place=disk, disk_reserve_bytes=32 << 20, compaction_check_ms=100, **bucket.settings())
    cluster.brokers[1].directory = disk.directory / "broker"
    cluster.start().create_topic("t", config="cleanup.policy=compact,segment.bytes=1000000")
    cluster.tool("produce", "t", "-k", "key", "-v", "first")
    bucket.fault = lambda request: BUSY if is_upload(request) else None
    with cluster.start_tool("backup", "create", "-o", "json", stdout=subprocess.PIPE) as tool:
        try:
            wait_for(lambda: any(map(is_upload, bucket.requests)), "the first upload")
            for _ in range(10):
                cluster.tool("produce", "t", "-k", "key", stdin=("x" * 500_000 + "\n") * 8)
            bucket.fault = lambda request: None
            assert name_from(tool) == verify(Archive(cluster, None), bucket)
        finally:
            tool.kill()
    assert "a full disk has let compaction run" in cluster.brokers[1].log()


def test_refusals_do_not_fail_a_back_up_that_advances(bucket, make_archive):
    archive = make_archive()
    archive.produce("t", 900)
    bucket.fault = lambda request: DENIED if (
        is_upload(request) and "/0000" in request.path and sum(map(is_upload, bucket.requests)) % 3 == 0) else None
    assert archive.create() == verify(archive, bucket)
    assert archive.cluster.brokers[1].log().count("new cut") > 6


def test_the_schedule_goes_on_while_deletions_are_refused(bucket, make_archive):
    bucket.fault = lambda request: DENIED if request.method == "DELETE" else None
    archive = make_archive(backup_interval_ms=200, backup_keep=1)
    wait_for(lambda: len(archive.names()) > 2, "three backups")
    wait_for(lambda: "backup_failed" in archive.problems(), "the report")
    bucket.fault = lambda request: None
    wait_for(lambda: len(archive.names()) == 1, "the deletions")


def test_a_refused_manifest_keeps_the_objects_and_stops_nothing(bucket, make_archive):
    archive = make_archive()
    archive.produce("t", 1)
    refused, before = archive.create(), objects(bucket)
    bucket.fault = lambda request: DENIED if request.method == "GET" and request.path.endswith(refused) else None
    assert "clean-up after it has failed" in archive.cluster.tool("backup", "create").stderr
    assert [bool(row["fault"]) for row in archive.backup("list")] == [True, False]
    assert before < objects(bucket)
    archive.backup("delete", refused)
    assert archive.names() == [verify(archive, bucket)]


def test_archived_segments_leave_the_disk_during_a_back_up(bucket, make_archive):
    archive = make_archive(retention_check_ms=100)
    cluster = archive.cluster
    archive.produce("t", 300)
    bucket.fault = lambda request: BUSY if is_upload(request) else None
    with cluster.start_tool("backup", "create", "-o", "json", stdout=subprocess.PIPE) as tool:
        try:
            wait_for(lambda: any(map(is_upload, bucket.requests)), "the first upload")
            cluster.tool("topic", "configure", "t", "remote.storage.enable=true", "local.retention.ms=1")
            wait_for(lambda: cluster.groups("t")[0][1]["start_offset"] == 300, "an empty disk")
            bucket.fault = lambda request: None
            assert name_from(tool) == verify(archive, bucket)
        finally:
            tool.kill()
    assert "new cut" not in cluster.brokers[1].log()
