"""A leader leaves large writes in the page cache only while its partition has readers."""
import ctypes
import mmap
import os

import confluent_kafka
import pytest

from cluster import PATIENCE_SECONDS

pytestmark = pytest.mark.real_disk

MESSAGES, MESSAGE_BYTES = 8, 900_000


def cached_share(path, begin=0):
    """Returns the share of the file's pages from this position on that the page cache holds."""
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0) as memory:
        pages = ctypes.create_string_buffer(-(-len(memory) // mmap.PAGESIZE))
        address = ctypes.addressof(ctypes.c_char.from_buffer(memory))
        assert ctypes.CDLL(None).mincore(ctypes.c_void_p(address), ctypes.c_size_t(len(memory)), pages) == 0
    flags = [flag & 1 for flag in pages.raw[begin // mmap.PAGESIZE:]]
    return sum(flags) / len(flags)


@pytest.fixture(autouse=True)
def disk_below_the_page_cache(tmp_path):
    with open(tmp_path / "probe", "wb", buffering=0) as file:
        file.write(bytes(MESSAGE_BYTES))
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    if cached_share(tmp_path / "probe") > 0:
        pytest.skip("the temporary directory lies in memory")


def write_in_bulk(cluster):
    """Returns the share of the new bytes that stays in the page cache."""
    segment = max(cluster.brokers[1].directory.glob("groups/1001/*.log"))
    begin = segment.stat().st_size
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all"})
    for _ in range(MESSAGES):
        producer.produce("bulk", b"x" * MESSAGE_BYTES, partition=0)
    assert producer.flush(PATIENCE_SECONDS) == 0
    return cached_share(segment, begin)


def test_large_writes_stay_from_the_first_fetch_on(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    cluster.create_topic("bulk")
    assert write_in_bulk(cluster) < 0.5
    assert cluster.tool("consume", "bulk", "--exit").stdout.count("x") == MESSAGES * MESSAGE_BYTES
    assert write_in_bulk(cluster) > 0.5


def test_an_operator_can_keep_them_without_readers(make_cluster):
    cluster = make_cluster(size=1, tls=False, page_cache_keep_ms=0).start()
    cluster.create_topic("bulk")
    assert write_in_bulk(cluster) > 0.5
