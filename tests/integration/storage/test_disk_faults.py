"""Lets disks fail, fill up, slow down, lose power or damage data, under real brokers and acknowledged load.
fault_disk.c, preloaded into the brokers, makes the faults. After each fault every acknowledged message must be
stored, in order and once."""
import os
import random
import re
import time

import confluent_kafka
import pytest

from admin.test_health_of_configs import problems
from cluster import wait_for
from disk import Disk
from load import Load, check, read_all
from messages import batch
from operating import create_on, fitness
from transactional import Brokers, first_error

pytestmark = pytest.mark.real_disk

POWER_CUT_SECONDS = float(os.environ.get("FLOTILLA_POWER_CUT_SECONDS", "30"))
POWER_CUT_SEED = int(os.environ.get("FLOTILLA_POWER_CUT_SEED", "7"))
STATUS_ABANDONED = 1


@pytest.fixture
def make_faulty_cluster(make_cluster):
    def make(**options):
        cluster = make_cluster(**options)
        cluster.disks = {number: Disk(broker) for number, broker in cluster.brokers.items()}
        return cluster.start()
    return make


def group_directory(broker, topic, partition=0):
    group = broker.cluster.groups(topic)[partition][broker.number]["group"]
    return broker.directory / "groups" / str(group)


def other_than(cluster, broker):
    return next(b for b in cluster.brokers.values() if b is not broker)


VICTIMS = {
    "leader": lambda cluster: cluster.leader_of("load"),
    "follower": lambda cluster: other_than(cluster, cluster.leader_of("load")),
}

FAULTS = {
    "sync-fails-once": ("fail sync EIO 1 {group}/", "Input/output error"),
    "write-fails": ("fail write EIO 1 {group}", "Input/output error"),
    "disk-full": ("fail write ENOSPC -1 groups", "No space left on device"),
}


@pytest.mark.parametrize("victim", VICTIMS)
@pytest.mark.parametrize("fault", FAULTS)
def test_a_broker_whose_disk_fails_gives_up(make_faulty_cluster, fault, victim):
    cluster = make_faulty_cluster()
    cluster.create_topic("load", config="segment.bytes=40000")
    with Load(cluster, "load") as load:
        load.wait_for_progress()
        broker = VICTIMS[victim](cluster)
        command, reason = FAULTS[fault]
        directory = group_directory(broker, "load")
        cluster.disks[broker.number].obey(command.format(group=directory))
        assert broker.ended() == STATUS_ABANDONED
        broker.wait_for_log(f"the broker cannot go on and ends: the disk under {broker.directory} failed: {reason}")
        assert re.search(rf'level=error [^\n]*msg="\w+ing {directory}/[0-9a-z.]+ failed: {reason}"', broker.log())
        load.wait_for_progress()
        broker.start()
        cluster.wait_until_ready()
        load.wait_for_progress()
        wait_for(lambda: broker.number in cluster.groups("load")[0], "the replica is back")
    check(cluster, load)
    wait_for(lambda: cluster.replicas_agree("load"), "replicas agree")


@pytest.mark.parametrize("part, config, keys", [(".log", None, {"wal_threshold_bytes": 1}), ("/wal/", None, {}),
                                                (".log", "segment.bytes=40000", {}),
                                                (".state", "segment.bytes=40000", {})])
def test_a_failed_sync_is_not_tried_again(make_faulty_cluster, part, config, keys):
    """The broker has the only replica, so a message acknowledged after the failed sync would be lost."""
    cluster = make_faulty_cluster(size=1, tls=False, **keys)
    broker = cluster.brokers[1]
    cluster.create_topic("load", config=config)
    with Load(cluster, "load") as load:
        for _ in range(3):
            load.wait_for_progress()
            cluster.disks[1].obey(f"fail sync EIO 1 {part}")
            assert broker.ended() == STATUS_ABANDONED
            broker.start()
            cluster.wait_until_ready()
        load.wait_for_progress()
    check(cluster, load)


def test_a_log_waits_while_no_more_files_may_be_opened(make_faulty_cluster):
    """The process has no file descriptors left when its logs need new segments. The disk is as good as before."""
    cluster = make_faulty_cluster(size=1, tls=False)
    broker = cluster.brokers[1]
    cluster.create_topic("load", config="segment.bytes=40000")
    with Load(cluster, "load") as load:
        load.wait_for_progress()
        cluster.disks[1].obey("fail open EMFILE 10 .log")
        wait_for(lambda: "writes wait for a free file descriptor" in broker.log(), "the log says so")
        load.wait_for_progress(5000)
    check(cluster, load)
    assert broker.is_running()


def test_a_busy_broker_stays_fit_when_the_disks_of_idle_ones_slow_too(make_faulty_cluster):
    cluster = make_faulty_cluster(tls=False)
    busy = cluster.brokers[1]
    create_on(cluster, "load", [1])
    with Load(cluster, "load") as load:
        load.wait_for_progress()
        logged_before = len(busy.log())
        for disk in cluster.disks.values():
            disk.obey("delay sync 1100")
        wait_for(lambda: [each["code"] for each in busy.status("/v1/health")["problems"]].count("disk_slow") == 3, "all measure the delay")
        assert "much slower disk" not in busy.log()[logged_before:]
        for disk in cluster.disks.values():
            disk.obey("delay sync 0")


def test_a_busy_peer_s_slow_checkpoint_hides_no_slow_disk(make_faulty_cluster):
    cluster = make_faulty_cluster(tls=False, shards=1)
    create_on(cluster, "load", [1, 2, 3])
    with Load(cluster, "load") as load:
        load.wait_for_progress()
        cluster.disks[2].obey("delay sync 900 commit-checkpoint")
        cluster.disks[3].obey("delay sync 900")
        wait_for(lambda: fitness(cluster.brokers[1], 3) == "slow_disk", "the verdict")
        cluster.disks[3].obey("delay sync 0")


def test_a_slow_disk_costs_neither_messages_nor_leadership(make_faulty_cluster):
    cluster = make_faulty_cluster()
    cluster.create_topic("load")
    load = Load(cluster, "load")
    try:
        load.wait_for_progress()
        leader = cluster.leader_of("load")
        term = cluster.groups("load")[0][leader.number]["term"]
        cluster.disks[leader.number].obey("delay sync 1500")
        for _ in range(2):
            load.wait_for_progress(1)
        assert cluster.leader_of("load") is leader
        assert cluster.groups("load")[0][leader.number]["term"] == term
        cluster.disks[leader.number].obey("delay sync 0")
        cluster.disks[other_than(cluster, leader).number].obey("delay sync 1500")
        load.wait_for_progress(1000)
    finally:
        for disk in cluster.disks.values():
            disk.obey("delay sync 0")
        load.stop()
    check(cluster, load)


@pytest.mark.slow
def test_a_producer_that_sends_far_ahead_keeps_its_order(make_faulty_cluster):
    """The producer sends more than a partition keeps waiting for its replicas. The broker slows it down and refuses
    nothing, so even a producer without idempotence keeps its order."""
    cluster = make_faulty_cluster()
    cluster.create_topic("ahead")
    leader = cluster.leader_of("ahead")
    term = cluster.groups("ahead")[0][leader.number]["term"]
    for disk in cluster.disks.values():
        disk.obey("delay sync 400")
    failures, offsets = [], {}

    def delivered(number):
        def note(error, message):
            failures.append(error) if error else offsets.update({number: message.offset()})
        return note

    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all",
                                         "batch.num.messages": 1, "request.timeout.ms": 240000, "socket.timeout.ms": 240000})
    for number in range(300):
        producer.produce("ahead", b"x" * 500000, on_delivery=delivered(number))
    assert producer.flush(240) == 0 and not failures
    assert cluster.groups("ahead")[0][leader.number]["term"] == term, "an election makes the producer send again"
    assert offsets == {number: number for number in range(300)}
    refused = sum(broker.metric("flotilla_produce_errors_total") for broker in cluster.brokers.values())
    assert refused == 0


def lives(cluster, broker):
    """Returns whether the other brokers report the broker as live, or None while they differ."""
    said = {row["live"] for other in cluster.brokers.values() if other is not broker
            for row in other.status("/v1/cluster")["brokers"] if row["id"] == broker.number}
    return said.pop() if len(said) == 1 else None


@pytest.mark.slow
def test_a_broker_with_a_hung_disk_loses_leadership_and_counts_as_dead(make_faulty_cluster):
    """No operation fails and no connection ends. The broker notices the hung disk by itself and returns when the
    disk works again."""
    cluster = make_faulty_cluster()
    cluster.create_topic("load")
    load = Load(cluster, "load")
    try:
        load.wait_for_progress()
        leader = cluster.leader_of("load")
        cluster.disks[leader.number].obey("delay sync 15000")
        wait_for(lambda: lives(cluster, leader) is False, "it does not count as live")
        leader.wait_for_log(f"the disk under {leader.directory} does not answer")
        assert leader.metric("flotilla_shards_with_hung_disk") == 1
        wait_for(lambda: cluster.leader_of("load") is not leader, "another one leads")
        load.wait_for_progress()
        cluster.disks[leader.number].obey("delay sync 0")
        wait_for(lambda: lives(cluster, leader), "it counts again")
        leader.wait_for_log("answers again")
        load.wait_for_progress()
    finally:
        for disk in cluster.disks.values():
            disk.obey("delay sync 0")
        load.stop()
    check(cluster, load)
    wait_for(lambda: cluster.replicas_agree("load"), "replicas agree")


@pytest.mark.slow
def test_power_cuts_of_all_brokers(make_faulty_cluster):
    """Topics with an acknowledged creation must exist as well."""
    cluster = make_faulty_cluster()
    cluster.create_topic("load", config="segment.bytes=40000")
    load = Load(cluster, "load")
    topics = []
    chance = random.Random(POWER_CUT_SEED)
    unsynced_files = 0
    rounds = 0
    until = time.monotonic() + POWER_CUT_SECONDS
    try:
        while time.monotonic() < until or rounds < 3:
            load.wait_for_progress(100 + chance.randrange(300))
            topics.append(f"topic{rounds}")
            cluster.create_topic(topics[-1])
            seed = chance.randrange(1, 1 << 60) if rounds % 2 else 0
            for disk in cluster.disks.values():
                disk.order(f"cut {seed + disk.broker.number if seed else 0}")
            for broker in cluster.brokers.values():
                status = broker.ended()
                assert status == -9, f"round {rounds}, seed {seed}: status {status}\n" + \
                    "\n".join(disk.story() for disk in cluster.disks.values())
            for broker in cluster.brokers.values():
                broker.start()
            cluster.wait_until_ready()
            rounds += 1
        load.wait_for_progress()
    finally:
        load.stop()
    check(cluster, load)
    wait_for(lambda: cluster.replicas_agree("load"), "replicas agree")
    listed = cluster.tool("topic", "list").stdout
    assert not [topic for topic in topics if topic not in listed]
    for disk in cluster.disks.values():
        cuts = [line for line in disk.log().splitlines() if line.startswith("cut ")]
        assert len(cuts) == rounds
        unsynced_files += sum(int(line.split()[2]) for line in cuts)
    assert unsynced_files > 0, "the cuts took something"
    for broker in cluster.brokers.values():
        assert broker.metric("flotilla_raft_groups", 'role="failed"') == 0
    print(f"{rounds} power cuts of three brokers, {unsynced_files} files were not synced, "
          f"{load.count()} messages acknowledged, none lost")


def is_short_of_room(broker):
    return broker.metric("flotilla_shards_short_of_disk") > 0


def test_a_full_disk_stops_writes_and_nothing_else(make_faulty_cluster):
    """First the leader's disk is full, and another broker leads. Then all disks are full, and reads continue. When
    the disks have space again, the waiting writes succeed."""
    cluster = make_faulty_cluster()
    cluster.create_topic("load")
    load = Load(cluster, "load")
    try:
        load.wait_for_progress()
        first = cluster.leader_of("load")
        cluster.disks[first.number].obey("room 1000000")
        wait_for(lambda: is_short_of_room(first), "the leader is short of room")
        wait_for(lambda: cluster.leader_of("load") is not first, "another one leads")
        load.wait_for_progress()
        for broker in cluster.brokers.values():
            cluster.disks[broker.number].obey("room 1000000")
            wait_for(lambda: is_short_of_room(broker), "every broker is short of room")
        count = load.count()
        wait_for(lambda: cluster.leader_of("load"), "somebody leads")
        assert len(read_all(cluster, "load")) >= count, "reads go on"
        refused = cluster.tool("topic", "create", "more", check=False)
        assert refused.returncode != 0 and "disk is nearly full" in refused.stderr
        for broker in cluster.brokers.values():
            assert broker.is_running() and broker.is_ready()
            broker.wait_for_log(f"the disk under {broker.directory} is nearly full")
        for disk in cluster.disks.values():
            disk.obey("room -1")
        load.wait_for_progress()
        wait_for(lambda: not any(map(is_short_of_room, cluster.brokers.values())), "every broker has space")
        cluster.create_topic("more")
    finally:
        for disk in cluster.disks.values():
            disk.obey("room -1")
        load.stop()
    check(cluster, load)
    wait_for(lambda: cluster.replicas_agree("load"), "replicas agree")


# ---- Damage that is done while a broker is down ----

def filled_topic(cluster, topic, config=None):
    """Creates a topic, writes at least a thousand messages to all replicas, and returns the load. With a config of
    small segments, three of them are closed."""
    cluster.create_topic(topic, config=config)
    with Load(cluster, topic) as load:
        load.wait_for_progress(1000)
        if config:  # a busy machine makes larger batches, and so fewer bytes
            directory = group_directory(cluster.leader_of(topic), topic)
            wait_for(lambda: len(segments(directory)) > 3, "three closed segments")
    wait_for(lambda: cluster.replicas_agree(topic), "replicas agree")
    return load


def follower_that_is_down(cluster, topic, end, config=None):
    """Fills a topic and stops a follower. Returns the load, the broker and the directory of its group."""
    load = filled_topic(cluster, topic, config)
    cluster.create_topic("sound")
    broker = other_than(cluster, cluster.leader_of(topic))
    directory = group_directory(broker, topic)
    end(broker)
    return load, broker, directory


def stop(broker):
    assert broker.stop() == 0


def kill(broker):
    broker.kill()


def segments(directory):
    found = sorted(directory.glob("*.log"))
    assert found
    return found


def content(directory):
    return {path.name: path.read_bytes() for path in sorted(directory.iterdir())}


def flip_a_byte(path, position):
    with open(path, "r+b") as file:
        file.seek(position)
        byte = file.read(1)[0]
        file.seek(position)
        file.write(bytes([byte ^ 0x40]))


def damage_closed(directory):
    """Flips a byte of a closed segment and removes its index. The broker trusts a closed segment that has an index."""
    path = segments(directory)[0]
    assert len(segments(directory)) > 1
    path.with_suffix(".index").unlink()
    flip_a_byte(path, path.stat().st_size // 2)
    return path


def damage_active(directory):
    """Flips a byte of the newest segment, which the broker reads at its start to apply the records."""
    (directory / "snapshot").unlink(missing_ok=True)
    path = segments(directory)[-1]
    flip_a_byte(path, path.stat().st_size // 2)
    return path


def lose_synced_bytes(directory):
    """Cuts the end of the log. The broker notices it because the clean stop recorded the length."""
    path = segments(directory)[-1]
    os.truncate(path, path.stat().st_size - 7)
    return path


def damage_epochs(directory):
    """Damages the file of terms and votes behind its two sectors of checkpoints."""
    path = directory / "epochs"
    flip_a_byte(path, 1024 + 40)
    return path


def damage_record(directory):
    """Damages the file that names the group's owner."""
    path = directory / "group"
    flip_a_byte(path, path.stat().st_size // 2)
    return path


def put_aside(directory):
    return sorted(directory.parent.glob(directory.name + ".damaged-*"))


def is_voter(cluster, topic, broker):
    leader = cluster.leader_of(topic)
    members = cluster.groups(topic)[0][leader.number]["members"]
    return any(m["voter"] and m["broker"] == broker.number for m in members)


def is_whole_again(cluster, topic, broker):
    wait_for(lambda: broker.number in cluster.groups(topic).get(0, {}), "the replica is back")
    wait_for(lambda: is_voter(cluster, topic, broker), "the replica has its vote back")
    wait_for(lambda: cluster.replicas_agree(topic), "replicas agree")


@pytest.mark.parametrize("damage, config", [(damage_closed, "segment.bytes=20000"), (damage_active, None),
                                            (lose_synced_bytes, None), (damage_epochs, None),
                                            (damage_record, None)])
def test_a_damaged_replica_is_replaced_under_load(make_cluster, damage, config):
    cluster = make_cluster().start()
    load, broker, directory = follower_that_is_down(cluster, "load", stop, config)
    path = damage(directory)
    before = content(directory)
    more = Load(cluster, "sound")
    broker.start()
    cluster.wait_until_ready()
    wait_for(lambda: put_aside(directory), "the damaged directory is moved aside")
    is_whole_again(cluster, "load", broker)
    more.wait_for_progress()
    more.stop()
    check(cluster, more)
    check(cluster, load)
    aside, = put_aside(directory)
    for name in before:
        if name == path.name or name.endswith(".log"):
            assert (aside / name).read_bytes() == before[name], "nothing is changed or deleted"
    assert broker.metric("flotilla_raft_groups", 'role="failed"') == 0
    # The new copy must equal the others: now it is needed for the majority of two.
    other = other_than(cluster, broker)
    other.kill()
    again = Load(cluster, "load")
    again.wait_for_progress()
    again.stop()
    assert not again.failed


# ---- Damage in closed segments, which only the scrubber reads ----

def rot_epochs(directory):
    """Damages the file of terms and votes behind its two sectors of checkpoints."""
    flip_a_byte(directory / "epochs", 1024 + 40)


def rot_segment(directory):
    path = segments(directory)[0]
    flip_a_byte(path, path.stat().st_size // 2)


def rot_record(directory):
    flip_a_byte(directory / "group", (directory / "group").stat().st_size // 2)


@pytest.mark.parametrize("victim", VICTIMS)
@pytest.mark.parametrize("rot", [rot_segment, rot_epochs, rot_record])
def test_damage_in_closed_segments_is_found_and_the_replica_replaced(make_cluster, rot, victim):
    cluster = make_cluster(scrub_interval_ms=1000).start()
    load = filled_topic(cluster, "load", "segment.bytes=20000")
    broker = VICTIMS[victim](cluster)
    directory = group_directory(broker, "load")
    wait_for(lambda: broker.metric("flotilla_scrub_last_pass_timestamp_seconds") > 0, "a pass without a find")
    for each in cluster.brokers.values():
        assert each.metric("flotilla_scrub_damage_found_total") == 0
    rot(directory)
    wait_for(lambda: put_aside(directory), "the damaged directory is moved aside")
    is_whole_again(cluster, "load", broker)
    assert broker.metric("flotilla_scrub_damage_found_total") == 1
    check(cluster, load)


@pytest.mark.slow
@pytest.mark.slow
def test_damage_of_every_replica_in_another_place(make_cluster):
    """Two copies of each message are whole. The brokers replace one replica after the other and lose nothing."""
    cluster = make_cluster(scrub_interval_ms=1000).start()
    load = filled_topic(cluster, "load", "segment.bytes=20000")
    directories = [group_directory(broker, "load") for broker in cluster.brokers.values()]
    for place, directory in enumerate(directories):
        path = segments(directory)[place]
        flip_a_byte(path, path.stat().st_size // 2)
    wait_for(lambda: all(put_aside(directory) for directory in directories), "each is moved aside")
    assert all(report["term"] < 50 for report in cluster.groups("load")[0].values()), "damaged voters keep the leadership for a while"
    for broker in cluster.brokers.values():
        is_whole_again(cluster, "load", broker)
    check(cluster, load)


def test_damaged_records_are_not_sent_to_a_consumer(make_cluster):
    """The leader finds the damage when a consumer reads there. Another broker takes the lead and sends the records."""
    cluster = make_cluster(scrub_bytes_per_second=0, leader_balance="false").start()
    load = filled_topic(cluster, "load", "segment.bytes=20000")
    for broker in cluster.brokers.values():
        stop(broker)  # the broker does not verify records that it has just appended
    cluster.start()
    leader = cluster.leader_of("load")
    directory = group_directory(leader, "load")
    path = segments(directory)[0]
    flip_a_byte(path, path.stat().st_size // 2)
    check(cluster, load)
    assert leader.metric("flotilla_corrupt_reads_total") > 0
    leader.wait_for_log(f"{path}: position ")
    assert cluster.leader_of("load") is not leader
    wait_for(lambda: put_aside(directory), "the damaged directory is moved aside")
    is_whole_again(cluster, "load", leader)
    check(cluster, load)


def test_a_damaged_leader_that_cannot_commit_does_not_acknowledge_acks_1(make_cluster):
    cluster = make_cluster(scrub_bytes_per_second=0, leader_balance="false", election_ms=5000, memory_budget_bytes=64 << 20, tls=False).start()
    cluster.create_topic("load", config="segment.bytes=20000")
    leader = cluster.leader_of("load")
    lagging, current = (broker for broker in cluster.brokers.values() if broker is not leader)
    directory = group_directory(leader, "load")

    def produce():
        return first_error(Brokers.of(cluster, retriable=()).ask_port(leader.kafka_port, "produce", 9, acks=1, timeout_ms=7000, topic_data=[
            {"name": "load", "partition_data": [{"index": 0, "records": batch(["x" * 500_000])}]}]))

    kill(lagging)
    wait_for(lambda: produce() == 0 and len(segments(directory)) > 40, "more segments than memory holds")
    kill(current)
    flip_a_byte(segments(directory)[1], 1000)
    lagging.start()
    leader.wait_for_log("entries for a follower cannot be read")
    assert produce() != 0  # its timeout outlasts the failing transfer of leadership, during which batches wait


def test_a_restart_does_not_forget_damage(make_cluster):
    cluster = make_cluster(size=1, tls=False, scrub_interval_ms=1000).start()
    broker = cluster.brokers[1]
    filled_topic(cluster, "load", "segment.bytes=20000")
    directory = group_directory(broker, "load")
    whole = (directory / "group").read_bytes()
    flip_a_byte(directory / "group", 10)
    broker.wait_for_log("scrubbing found damage")
    stop(broker)
    (directory / "group").write_bytes(whole)  # stands for bytes that no read meets soon
    cluster.start()
    wait_for(lambda: "replica_damaged" in problems(cluster), "the alarm")
    stop(broker)
    (broker.directory / "meta").unlink()  # no repair comes for an only replica, so it must get its vote back
    cluster.start().tool("produce", "load", "-v", "more")
    stop(broker)
    (directory / "damaged").unlink()
    cluster.start()
    cluster.leader_of("load")
    assert "replica_damaged" not in problems(cluster)


def test_a_damaged_snapshot_is_written_again(make_cluster):
    """The broker still has the state in memory, so no replica has to be replaced."""
    cluster = make_cluster(size=1, tls=False, scrub_interval_ms=1000).start()
    broker = cluster.brokers[1]
    cluster.create_topic("load")
    # A stop writes a snapshot if that spares the next start reading more than 1 MiB.
    load = Load(cluster, "load", digits=2000)
    load.wait_for_progress(1000)
    load.stop()
    directory = group_directory(broker, "load")
    stop(broker)
    assert (directory / "snapshot").exists()
    broker.start()
    cluster.wait_until_ready()
    path = directory / "snapshot"
    flip_a_byte(path, path.stat().st_size // 2)
    wait_for(lambda: "its snapshot is damaged and is written again" in broker.log(), "it is found")
    passes = broker.metric("flotilla_scrub_passes_total")
    wait_for(lambda: broker.metric("flotilla_scrub_passes_total") >= passes + 2, "two more passes")
    assert broker.metric("flotilla_scrub_damage_found_total") == 1
    assert not put_aside(directory)
    check(cluster, load)


# ---- The controller group's own replica ----

def controller_group(broker):
    return next((g for g in broker.status()["groups"] if g["group"] == 1), None)


def controller_is_whole_again(cluster, broker):
    def is_voter_again():
        leader = cluster.controller()
        report = controller_group(leader)
        mine = controller_group(broker)
        return report and mine and mine["role"] in ("follower", "leader") and any(
            m["voter"] and m["broker"] == broker.number for m in report["members"])
    wait_for(is_voter_again, "the controller's replica has its vote back")
    wait_for(broker.is_ready, "the broker is ready")


def needs_its_replaced_controller(cluster, broker, load):
    """Checks that the cluster works, also when another broker is dead and the new replica is part of the majority."""
    controller_is_whole_again(cluster, broker)
    cluster.create_topic("after")
    load.wait_for_progress()
    load.stop()
    check(cluster, load)
    other_than(cluster, broker).kill()
    cluster.create_topic("last", replication=2)


def rot_controller_segment(directory):
    path = segments(directory)[-1]
    flip_a_byte(path, path.stat().st_size // 2)


@pytest.mark.parametrize("damage", [rot_controller_segment, rot_epochs, rot_record])
def test_a_controller_that_is_damaged_at_its_start_is_replaced(make_cluster, damage):
    cluster = make_cluster().start()
    cluster.create_topic("load")
    load = Load(cluster, "load")
    load.wait_for_progress()
    broker = cluster.controller()
    directory = broker.directory / "groups" / "1"
    stop(broker)
    (directory / "snapshot").unlink(missing_ok=True)  # otherwise the broker would not read the log again
    damage(directory)
    cluster.create_topic("meanwhile")
    broker.start()
    wait_for(lambda: put_aside(directory), "the damaged directory is moved aside")
    needs_its_replaced_controller(cluster, broker, load)


@pytest.mark.parametrize("victim", ["leader", "follower"])
def test_a_controller_that_is_damaged_while_it_runs_is_replaced(make_cluster, victim):
    cluster = make_cluster(scrub_interval_ms=1000).start()
    cluster.create_topic("load")
    load = Load(cluster, "load")
    load.wait_for_progress()
    leader = cluster.controller()
    broker = leader if victim == "leader" else other_than(cluster, leader)
    directory = broker.directory / "groups" / "1"
    rot_epochs(directory)
    wait_for(lambda: put_aside(directory), "the damaged directory is moved aside")
    needs_its_replaced_controller(cluster, broker, load)


def test_damage_of_the_only_replica_is_reported_and_nothing_is_moved(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    broker = cluster.brokers[1]
    filled_topic(cluster, "load", "segment.bytes=20000")
    directory = group_directory(broker, "load")
    stop(broker)
    path = damage_closed(directory)
    before = content(directory)
    broker.start()
    cluster.wait_until_ready()
    wait_for(lambda: broker.metric("flotilla_raft_groups", 'role="failed"') == 1, "one failed group")
    assert str(path) in broker.log()
    wait_for(lambda: "and it is the only one; nothing is moved or deleted" in broker.log(), "it is told")
    assert content(directory) == before
    assert not put_aside(directory)


@pytest.mark.parametrize("keys", [{"wal_threshold_bytes": 1}, {}], ids=["direct", "written ahead"])
def test_a_torn_tail_is_cut_and_filled_again(make_cluster, keys):
    """The write-ahead stream may still hold the tail."""
    cluster = make_cluster(**keys).start()
    load, broker, directory = follower_that_is_down(cluster, "load", kill)
    path = segments(directory)[-1]
    size = path.stat().st_size
    os.truncate(path, size - 7)
    broker.start()
    cluster.wait_until_ready()
    wait_for(lambda: broker.number in cluster.groups("load").get(0, {}), "the replica is back")
    wait_for(lambda: cluster.replicas_agree("load"), "replicas agree")
    assert path.stat().st_size == size
    assert broker.metric("flotilla_raft_groups", 'role="failed"') == 0
    check(cluster, load)


def test_a_damaged_index_is_written_again(make_cluster):
    cluster = make_cluster().start()
    load, broker, directory = follower_that_is_down(cluster, "load", stop, "segment.bytes=10000")
    indexes = sorted(directory.glob("*.index"))
    assert len(indexes) > 2
    flip_a_byte(indexes[0], indexes[0].stat().st_size // 2)
    os.truncate(indexes[1], 3)
    indexes[2].unlink()
    broker.start()
    cluster.wait_until_ready()
    wait_for(lambda: broker.number in cluster.groups("load").get(0, {}), "the replica is back")
    wait_for(lambda: cluster.replicas_agree("load"), "replicas agree")
    assert broker.metric("flotilla_raft_groups", 'role="failed"') == 0
    check(cluster, load)


def test_a_group_of_another_cluster_is_refused(make_cluster):
    ours = make_cluster(size=1, tls=False)
    theirs = make_cluster(size=1, tls=False)
    theirs.name = "other"
    broker, other = ours.start().brokers[1], theirs.start().brokers[1]
    ours.create_topic("load")
    theirs.create_topic("load")
    mine, foreign = group_directory(broker, "load"), group_directory(other, "load")
    assert broker.stop() == 0 and other.stop() == 0
    mine.rename(broker.directory / "away")
    foreign.rename(mine)
    before = content(mine)
    broker.start()
    ours.wait_until_ready()
    wait_for(lambda: broker.metric("flotilla_raft_groups", 'role="failed"') == 1, "one failed group")
    broker.wait_for_log("belongs to another cluster or broker")
    assert content(mine) == before
