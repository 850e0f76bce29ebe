"""Both followers of a partition have full disks. The entries that free them stand behind batches that they have refused."""
import shutil

import pytest

from cluster import Loopback, wait_for
from messages import batch
from test_full_disk import SmallDisk
from test_tier_uploads import TOPIC, Tiered
from transactional import first_error

MIB = 1 << 20
RESERVE_BYTES = 32 * MIB
REQUEST_TIMED_OUT = 7


@pytest.fixture
def disks(tmp_path):
    made = {number: SmallDisk(tmp_path / f"disk{number}", 128 * MIB) for number in (1, 2, 3)}
    yield made
    for disk in made.values():
        disk.end()


def send(tiered, timeout_ms, size=500000):
    return first_error(tiered.brokers.ask_port(
        tiered.cluster.leader_of(TOPIC).kafka_port, "produce", 9, acks=-1, timeout_ms=timeout_ms,
        topic_data=[{"name": TOPIC, "partition_data": [{"records": batch(["x" * size])}]}]))


def test_full_disks_recover_when_the_archive_is_back(disks, make_cluster, tmp_path):
    if not all(disk.is_there for disk in disks.values()):
        pytest.skip("no mount namespaces here")

    def make_on_disks(**keys):
        place = Loopback()
        place.prefix = lambda number: disks[number].enter
        cluster = make_cluster(place=place, tls=False, **keys)
        for number, broker in cluster.brokers.items():
            broker.directory = disks[number].directory / "broker"
        return cluster
    tiered = Tiered(make_on_disks, tmp_path / "archive", size=3, disk_reserve_bytes=RESERVE_BYTES, archive_memory_bytes=32 * MIB)
    tiered.create({"segment.bytes": MIB})
    away = tiered.archive.rename(tmp_path / "away")
    for _ in range(30):
        assert send(tiered, 30000) == 0
    followers = [broker for broker in tiered.cluster.brokers.values() if broker is not tiered.cluster.leader_of(TOPIC)]
    for broker in followers:
        seen = disks[broker.number].seen
        (seen / "other").write_bytes(bytes(shutil.disk_usage(seen).free - RESERVE_BYTES + 2 * MIB))
    wait_for(lambda: all(broker.metric("flotilla_shards_short_of_disk") for broker in followers), "both disks are full")
    wait_for(lambda: send(tiered, 1000, 10) == REQUEST_TIMED_OUT, "the followers refuse a batch")

    away.rename(tiered.archive)
    wait_for(lambda: tiered.total("flotilla_shards_short_of_disk") == 0, "the disks have space again")
    wait_for(lambda: send(tiered, 1000) == 0, "producers go on")
