"""Fills a disk to its last byte or its last file while the broker is down. The broker must start anyway, serve its
data, refuse new data, and free space by retention."""
import contextlib
import os
import pathlib
import subprocess

import confluent_kafka
import pytest

from cluster import Loopback, wait_for

DISK_BYTES = 64 << 20
DISK_FILES = 2000
RESERVE_BYTES = 4 << 20
OLD_BYTES = 24 << 20  # retention frees this much: more than the reserve and the files that the broker keeps prepared


class SmallDisk(Loopback):
    """Brokers see the disk in a mount namespace of its own, which a sleeping process keeps alive."""

    def __init__(self, directory, size=DISK_BYTES):
        as_root = os.geteuid() == 0
        directory.mkdir()
        mount = f"mount -t tmpfs -o size={size},nr_inodes={DISK_FILES} none '{directory}'"
        self.keeper = subprocess.Popen(
            ["unshare", "--mount", *([] if as_root else ["--user", "--map-root-user"]), "sh", "-c",
             f"{mount} && echo mounted && exec sleep infinity"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.is_there = self.keeper.stdout.readline() == b"mounted\n"
        self.enter = ["nsenter", "--target", str(self.keeper.pid), "--mount",
                      *([] if as_root else ["--user", "--preserve-credentials"])]
        self.directory = directory
        self.seen = pathlib.Path(f"/proc/{self.keeper.pid}/root{directory}")

    def prefix(self, _number):
        return self.enter

    def end(self):
        self.keeper.kill()
        self.keeper.wait()
        self.keeper.stdout.close()

    def fill_bytes(self):
        with open(self.seen / "other", "wb", buffering=0) as file, contextlib.suppress(OSError):
            while file.write(bytes(1 << 20)) == 1 << 20:
                pass
            while file.write(b"\0"):
                pass

    def fill_files(self):
        with contextlib.suppress(OSError):
            for number in range(DISK_FILES):
                (self.seen / f"other{number}").touch()

    def empty(self):
        for file in self.seen.glob("other*"):
            file.unlink()


@pytest.fixture
def small_disk(tmp_path, request):
    disk = SmallDisk(tmp_path / "disk", getattr(request, "param", DISK_BYTES))
    if not disk.is_there:
        disk.end()
        pytest.skip("no mount namespaces here")
    yield disk
    disk.end()


def start_on(disk, make_cluster):
    cluster = make_cluster(size=1, tls=False, place=disk, disk_reserve_bytes=RESERVE_BYTES, retention_check_ms=200)
    broker = cluster.brokers[1]
    broker.directory = disk.directory / "broker"
    cluster.start()
    return cluster, broker


def write(cluster, topic, count, size, timeout_ms=30000):
    """Returns how many of count records were acknowledged."""
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "message.timeout.ms": timeout_ms,
                                         "linger.ms": 0})
    for _ in range(count):
        producer.produce(topic, os.urandom(size), on_delivery=lambda error, _: errors.append(error))
        producer.poll(0)
    producer.flush(30)
    return sum(error is None for error in errors)


def offsets(cluster, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "none"})
    try:
        return consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), timeout=10)
    finally:
        consumer.close()


def is_short(broker):
    return broker.metric("flotilla_shards_short_of_disk") > 0


def test_retention_frees_space_on_a_disk_that_was_full_at_the_start(small_disk, make_cluster):
    cluster, broker = start_on(small_disk, make_cluster)
    cluster.create_topic("kept")
    cluster.create_topic("old", config="segment.bytes=1048576")
    assert write(cluster, "kept", 3, 100) == 3
    assert write(cluster, "old", OLD_BYTES // 500000, 500000) == OLD_BYTES // 500000
    assert broker.stop() == 0
    small_disk.fill_bytes()

    broker.start()
    cluster.wait_until_ready()
    assert is_short(broker)
    assert offsets(cluster, "kept") == (0, 3)
    assert write(cluster, "kept", 1, 100, timeout_ms=3000) == 0, "no data is taken"
    cluster.tool("topic", "configure", "old", "retention.ms=1")
    wait_for(lambda: not is_short(broker), "retention has made room")
    assert write(cluster, "kept", 1, 100) == 1
    assert offsets(cluster, "kept") == (0, 4)
    assert broker.stop() == 0


@pytest.mark.parametrize("small_disk", [0], indirect=True)
def test_a_disk_that_tells_no_size_is_not_full(small_disk, make_cluster):
    cluster, broker = start_on(small_disk, make_cluster)
    assert not is_short(broker)
    cluster.create_topic("kept")
    assert write(cluster, "kept", 3, 100) == 3
    assert "disk" not in cluster.tool("cluster", "health", check=False).stdout


def test_a_disk_without_files_left(small_disk, make_cluster):
    cluster, broker = start_on(small_disk, make_cluster)
    cluster.create_topic("kept")
    assert write(cluster, "kept", 3, 100) == 3
    small_disk.fill_files()
    wait_for(lambda: is_short(broker), "the broker sees that no file can be made")
    broker.wait_for_log("more files (inodes)")
    assert broker.stop() == 0
    small_disk.fill_files()

    broker.start()
    cluster.wait_until_ready()
    assert offsets(cluster, "kept") == (0, 3)
    small_disk.empty()
    wait_for(lambda: not is_short(broker), "there is room again")
    assert write(cluster, "kept", 1, 100) == 1
    assert broker.stop() == 0
