"""With the default retention or a longer one, records with old timestamps stay for six days after their arrival."""
import json
import os
import struct
import time

import pytest

import mirrored
from archiving.test_remote_reads import EARLIEST, Topic
from cluster import wait_for
from disk import preloading
from messages import batch
from queues.test_queue_defaults import OWN_KEYS, begun

DAY_MS = 24 * 3600 * 1000
KEYS = {"tls": False, "retention_check_ms": 100, "fault_injection": "true"}


def days_ago(days):
    return int(time.time() * 1000) - days * DAY_MS


def start_after(topic, days=0):
    """Lets the days pass, applies retention, and returns the first offset."""
    if days:
        topic.cluster.tool("fault", "advance-clock", "--by", f"{days}d")
    topic.cluster.tool("fault", "clean", topic.name)
    return topic.offset(EARLIEST)


def set_clock(broker, days):
    """For the broker's next start, and at once if it has started with a clock that was set."""
    path = broker.directory.with_name(f"clock-{broker.number}")
    with open(path, "r+b" if path.exists() else "wb") as file:  # the broker has it mapped
        file.write(struct.pack("qq", int(days * 86400), 0))
    broker.environment.update(preloading("fault_clock"), FAULT_CLOCK_FILE=str(path))


def test_every_replica_counts_from_the_arrival(make_cluster):
    cluster = make_cluster(**KEYS).start()
    topic = Topic(cluster, "backfill", {"segment.bytes": "14"})

    def copies(offset):
        return len(list(cluster.directory.glob(f"*/groups/1001/{offset:020}.log")))

    topic.send(["trimmed"])
    topic.send(["in seconds"], first_timestamp=int(time.time()))
    topic.send(["just expired"], first_timestamp=days_ago(7))
    cluster.tool("topic", "trim", topic.name, "--before", 1)
    wait_for(lambda: copies(0) == 0, "a snapshot on every replica")
    (partition,) = json.loads(cluster.tool("topic", "describe", topic.name, "-o", "json").stdout)["partitions"]
    assert partition["held_by"] == "late-records"
    cluster.kill_and_restart()
    assert (start_after(topic, days=6), copies(1)) == (1, 3)
    topic.send(["later"], first_timestamp=days_ago(60))
    assert start_after(topic, days=2) == 3
    wait_for(lambda: copies(1) == 0, "the deletion on every replica")
    assert start_after(topic, days=4) == 3
    assert start_after(topic, days=2) == 4


def test_only_a_shorter_retention_or_a_size_deletes_them_sooner(make_cluster, tmp_path):
    cluster = make_cluster(size=1, archive_url=f"file://{tmp_path}/archive", **KEYS).start()
    starts = {"retention.ms=30d": 0, "remote.storage.enable=true": 0, "retention.ms=6d": 2, "retention.bytes=1": 1}
    for number, (config, start) in enumerate(starts.items()):
        topic = Topic(cluster, f"topic-{number}", {"segment.bytes": "14"})
        for value in "one", "two":
            topic.send([value], first_timestamp=days_ago(60))
        cluster.tool("topic", "configure", topic.name, config)
        assert start_after(topic) == start, config


def test_an_import_without_retention_is_held_when_the_default_returns(make_cluster):
    cluster = make_cluster(size=1, **KEYS).start()
    topic = Topic(cluster, "import", {"retention.ms": "-1"})
    topic.send(["old"], first_timestamp=days_ago(60))
    cluster.tool("topic", "configure", topic.name, "--delete", "retention.ms")
    assert [start_after(topic, days) for days in (6, 2)] == [0, 1]


def test_a_downtime_does_not_shorten_the_hold(make_cluster):
    """The broker takes the time of its file `lock` for the moment at which it was last alive."""
    cluster = make_cluster(size=1, **KEYS).start()
    topic, broker = Topic(cluster, "backfill", {}), cluster.brokers[1]
    assert broker.stop() == 0
    os.utime(broker.directory / "lock", (days_ago(8) / 1000,) * 2)
    cluster.start()
    topic.send(["old"], first_timestamp=days_ago(60))
    assert start_after(topic) == 0
    broker.kill()
    os.utime(broker.directory / "lock")  # stands for the five minutes after which it believes its clock
    cluster.start()
    assert [start_after(topic, days) for days in (6, 2)] == [0, 1]


def test_many_starts_do_not_prolong_the_hold(make_cluster):
    """Forty starts within eight days are more than the list of arrivals has places."""
    cluster = make_cluster(size=1, **KEYS).start()
    topic, broker = Topic(cluster, "backfill", {"segment.bytes": "14"}), cluster.brokers[1]
    for start in range(41):
        assert broker.stop() == 0
        set_clock(broker, start / 5)
        os.utime(broker.directory / "lock", (days_ago(-start / 5) / 1000,) * 2)
        cluster.start()
        topic.send(["old"], first_timestamp=days_ago(60))
        cluster.tool("fault", "advance-clock", "--by", "6m")  # after which the broker believes its clock
        first = start_after(topic)
    assert 5 <= first <= 11  # the records of the last six to seven days stay


def test_a_clock_that_was_ahead_does_not_prolong_the_hold(make_cluster):
    cluster = make_cluster(size=1, **KEYS).start()
    topic = Topic(cluster, "backfill", {})
    start_after(topic, days=365)
    topic.send(["old"], first_timestamp=days_ago(60))
    cluster.kill_and_restart()  # ends the lead of the clock
    assert [start_after(topic, days) for days in (1, 6, 2)] == [0, 0, 1]


@pytest.mark.parametrize("arrives, age_days", [("before", 60), ("meanwhile", 60), ("meanwhile", 30), ("again", 60)])
def test_starts_with_a_slow_clock_do_not_shorten_the_hold(make_cluster, arrives, age_days):
    cluster = make_cluster(size=1, **KEYS).start()
    topic, broker = Topic(cluster, "backfill", {"segment.bytes": "14"}), cluster.brokers[1]
    for moment in "before", "meanwhile", "again":
        if moment == arrives:
            for value in "one", "two":
                topic.send([value], first_timestamp=days_ago(age_days))
        assert (start_after(topic), broker.stop()) == (0, 0)
        set_clock(broker, 0 if moment == "again" else -30)
        if moment == "again":
            os.utime(broker.directory / "lock")  # stands for the five minutes after which it believes its clock
        cluster.start()
    assert [start_after(topic, days) for days in (1, 5, 3)] == [0, 0, 2]


@pytest.mark.parametrize("age_days", [30, 60])
def test_a_slow_leader_that_has_not_heard_the_other_clocks_does_not_shorten_the_hold(make_cluster, age_days):
    """It waits two seconds for the clock of the broker that is down."""
    cluster = make_cluster(leader_balance="false", **KEYS)
    set_clock(cluster.brokers[1], -30)
    topic = Topic(cluster.start(), "backfill", {})
    for number in 3, 1:
        assert cluster.brokers[number].stop() == 0
    cluster.brokers[1].start()
    wait_for(lambda: cluster.tool("fault", "move-leader", topic.name, "--to", 1, check=False).returncode == 0, "the slow leader")
    topic.send(["old"], first_timestamp=days_ago(age_days))
    cluster.brokers[3].start()
    cluster.wait_until_ready()
    start_after(topic)
    assert {replica["start_offset"] for replica in cluster.groups(topic.name)[0].values()} == {0}


def test_short_jumps_of_a_clock_do_not_shorten_the_hold(make_cluster):
    cluster = make_cluster(size=2, shards=1, **KEYS)
    set_clock(cluster.brokers[2], 0)
    topic = Topic(cluster.start(), "backfill", {})
    topic.send(["old"], first_timestamp=days_ago(60))
    start_after(topic, days=1)

    def pings():
        return cluster.brokers[1].metric("inter_broker_requests_total", 'request="PeerPing",result="ok"')

    for days in -30, 0, 30, 0:
        set_clock(cluster.brokers[2], days)
        enough = pings() + 3
        wait_for(lambda enough=enough: pings() >= enough, "broker 1 has learnt of the jump")
        start_after(topic)
        assert {replica["start_offset"] for replica in cluster.groups(topic.name)[0].values()} == {0}


@pytest.mark.parametrize("age_days", [0, 60])
def test_one_fast_clock_of_two_does_not_prolong_the_hold(make_cluster, age_days):
    cluster = make_cluster(size=2, leader_balance="false", **KEYS)
    set_clock(cluster.brokers[2], 365)
    topic = Topic(cluster.start(), "plain", {})
    if cluster.leader_of(topic.name).number != 1:
        cluster.tool("fault", "move-leader", topic.name, "--to", 1)
    start_after(topic)
    topic.send(["record"], first_timestamp=days_ago(age_days))
    assert [start_after(topic, days) for days in (6, 2)] == [0, 1]


def test_one_slow_clock_beside_an_unknown_one_does_not_shorten_the_hold(make_cluster):
    cluster = make_cluster(leader_balance="false", **KEYS)
    set_clock(cluster.brokers[2], -30)
    topic, sign = Topic(cluster.start(), "backfill", {}), Topic(cluster, "sign", {"retention.ms": "1"})
    for number in 3, 1:
        assert cluster.brokers[number].stop() == 0
    cluster.brokers[1].start()  # it no longer knows the clock of broker 3
    sign.send(["expired"], first_timestamp=1)
    wait_for(lambda: [replica["start_offset"] for replica in cluster.groups("sign").get(0, {}).values()] == [1, 1], "both deletion leases")
    if cluster.leader_of(topic.name).number != 1:
        cluster.tool("fault", "move-leader", topic.name, "--to", 1)
    topic.send(["old"], first_timestamp=days_ago(60))
    cluster.brokers[3].start()
    cluster.wait_until_ready()
    start_after(topic)
    assert {replica["start_offset"] for replica in cluster.groups(topic.name)[0].values()} == {0}


def test_the_grace_period_of_a_late_job_begins_after_the_hold(make_cluster):
    cluster = make_cluster(size=1, **OWN_KEYS).start()
    queue = begun(cluster, "jobs")
    queue.send(batch(["job"], first_timestamp=days_ago(60)))
    for days in 1, 7, 6:
        cluster.tool("fault", "advance-clock", "--by", f"{days}d")
        cluster.tool("fault", "clean", "jobs")
        assert queue.brokers.read("jobs") == ["job"]


def test_a_promoted_mirror_holds_them_too(make_cluster):
    cluster = make_cluster(size=1, **KEYS).start()
    topic = Topic(cluster, "copy", {"mirror.source": mirrored.SOURCE})
    mirrored.append(topic.brokers, topic.name, batch(["old"], first_timestamp=days_ago(60)))
    mirrored.promote(topic.brokers, topic.name)
    assert start_after(topic, days=6) == 0
    assert start_after(topic, days=2) > 0
