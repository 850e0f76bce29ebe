"""Followers of a tiered partition have full disks. The entries that free them stand behind batches that they have refused."""
import shutil

import pytest

from cluster import Loopback, wait_for
from messages import batch
from archiving.test_archive_ownership import outlast_grace_periods
from storage.test_full_disk import SmallDisk
from archiving.test_tier_uploads import TOPIC, Tiered
from transactional import first_error

MIB = 1 << 20
RESERVE_BYTES = 32 * MIB
REQUEST_TIMED_OUT = 7
KEEPS_4_MIB = {"segment.bytes": 2 * MIB, "local.retention.ms": -2, "local.retention.bytes": 4 * MIB}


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


@pytest.fixture
def tiered(disks, make_cluster, tmp_path):
    if not all(disk.is_there for disk in disks.values()):
        pytest.skip("no mount namespaces here")

    def make_on_disks(**keys):
        place = Loopback()
        place.prefix = lambda number: disks[number].enter
        cluster = make_cluster(place=place, tls=False, **keys)
        for number, broker in cluster.brokers.items():
            broker.directory = disks[number].directory / "broker"
        return cluster
    return Tiered(make_on_disks, tmp_path / "archive", size=3, disk_reserve_bytes=RESERVE_BYTES, archive_memory_bytes=32 * MIB)


def followers(tiered):
    return [broker for broker in tiered.cluster.brokers.values() if broker is not tiered.cluster.leader_of(TOPIC)]


def fill(disks, broker):
    seen = disks[broker.number].seen
    (seen / "other").write_bytes(bytes(shutil.disk_usage(seen).free - RESERVE_BYTES + 2 * MIB))
    wait_for(lambda: broker.metric("flotilla_shards_short_of_disk"), "the disk is full")


def send_many(tiered, count, size=500000):
    for _ in range(count):
        assert send(tiered, 30000, size) == 0
        tiered.end += 1


def leave_behind(tiered, disks):
    """Returns a full follower that lacks committed batches."""
    wait_for(lambda: tiered.cluster.replicas_agree(TOPIC), "all replicas have the batches")
    full = followers(tiered)[0]
    fill(disks, full)

    def lags():
        send_many(tiered, 1, 10)
        return tiered.cluster.groups(TOPIC)[0][full.number]["end_offset"] < tiered.end - 10
    wait_for(lags, "the follower refuses batches")
    return full


def test_full_disks_recover_when_the_archive_is_back(tiered, disks, tmp_path):
    tiered.create({"segment.bytes": MIB})
    away = tiered.archive.rename(tmp_path / "away")
    send_many(tiered, 30)
    for broker in followers(tiered):
        fill(disks, broker)
    wait_for(lambda: send(tiered, 1000, 10) == REQUEST_TIMED_OUT, "the followers refuse a batch")

    away.rename(tiered.archive)
    wait_for(lambda: tiered.total("flotilla_shards_short_of_disk") == 0, "the disks have space again")
    wait_for(lambda: send(tiered, 1000) == 0, "producers go on")


@pytest.mark.parametrize("then", ["silence", "trickle", "later segments", "election"])
def test_a_follower_that_the_majority_does_not_need_recovers(tiered, disks, tmp_path, then):
    tiered.create(KEEPS_4_MIB)
    away = tiered.archive.rename(tmp_path / "away")
    send_many(tiered, 41)
    leave_behind(tiered, disks)
    if then == "later segments":
        send_many(tiered, 6)
    elif then == "election":
        leader = tiered.cluster.leader_of(TOPIC)
        leader.stop()
        leader.start()
        wait_for(leader.is_ready, "the former leader is back")
    away.rename(tiered.archive)

    def has_space():
        send_many(tiered, 10 if then == "trickle" else 0, 10)
        return tiered.total("flotilla_shards_short_of_disk") == 0
    wait_for(has_space, "the disk has space again")
    wait_for(lambda: tiered.cluster.replicas_agree(TOPIC), "the follower catches up")
    assert len(tiered.read(0)) == tiered.end
    if then == "later segments":
        assert max(tiered.local_starts().values()) == tiered.end - 3


def test_a_full_follower_that_has_its_notes_costs_the_leader_no_segment(tiered, disks):
    tiered.create(KEEPS_4_MIB)
    send_many(tiered, 21)
    wait_for(lambda: set(tiered.local_starts().values()) == {12} and tiered.covers(0, 20), "all replicas drop segments")
    leave_behind(tiered, disks)
    send_many(tiered, 4)
    leader = tiered.cluster.leader_of(TOPIC)
    wait_for(lambda: tiered.covers(0, tiered.end - 1), "the next upload")
    outlast_grace_periods(tiered)
    assert tiered.local_starts()[leader.number] == 16
