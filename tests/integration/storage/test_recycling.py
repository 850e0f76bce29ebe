"""A broker overwrites the files of deleted segments, and no client or crash ever sees their old records."""
import concurrent.futures
import itertools
import signal
import subprocess

import pytest
import recycling
from cluster import wait_for
from disk import Disk
from messages import Client

pytestmark = pytest.mark.real_disk

PLENTY = 1 << 50


@pytest.fixture
def start(make_cluster, tmp_path):
    if subprocess.check_output(["stat", "-f", "-c", "%T", tmp_path], text=True).strip() not in ("xfs", "ext2/ext3"):
        pytest.skip("only XFS and ext4 recycle segments")

    def started(**config):
        cluster = make_cluster(size=1, tls=False, **recycling.CONFIG, **config)
        disk = Disk(cluster.brokers[1])
        recycling.create(cluster.start())
        disk.obey(f"room {PLENTY}")
        return cluster, cluster.brokers[1], disk
    return started


def holds_old_bytes(broker):
    return recycling.recycled_files(broker) or list(broker.directory.glob("groups/*/*.spare"))


def append_for_ever(broker, acknowledged):
    client = Client(broker.kafka_port)
    for offset in itertools.count(acknowledged[-1] + 1):
        recycling.append(client, offset)
        acknowledged.append(offset)


def test_power_cuts_lose_no_record_and_bring_none_back(start):
    cluster, broker, disk = start()
    end = 0
    for seed in range(4):
        acknowledged = [recycling.append_until_recycled(cluster, end) - 1]
        disk.obey("delay sync 50")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            pool.submit(append_for_ever, broker, acknowledged)
            wait_for(lambda offsets=acknowledged: len(offsets) > 1, "a write")
            disk.order(f"cut {seed}")
            assert broker.ended() == -signal.SIGKILL
        end = recycling.checked_end(cluster.start())
        disk.obey(f"room {PLENTY}")
        assert end > acknowledged[-1]
        assert not holds_old_bytes(broker)
    assert "damaged" not in broker.log()


@pytest.mark.parametrize("cause", ["time", "space", "stop"])
def test_old_records_leave_the_disk(start, cause):
    cluster, broker, disk = start(segment_recycle_ms=5000 if cause == "time" else 600_000)
    end = recycling.append_until_recycled(cluster)
    assert recycling.checked_end(cluster) == end
    if cause == "space":
        disk.obey(f"room {400 << 20}")
    elif cause == "stop":
        assert broker.stop() == 0
    wait_for(lambda: not holds_old_bytes(broker), "the removal of old records")
    assert "nearly full" not in broker.log()
    assert recycling.checked_end(cluster.start() if cause == "stop" else cluster) == end


def test_nothing_is_recycled_when_switched_off(start):
    cluster, broker, _ = start(segment_recycle_ms=0)
    recycling.append_until(cluster, 0, lambda end: end == 80)
    assert broker.metric(recycling.METRIC) == 0
    assert not holds_old_bytes(broker)
