"""An empty data directory may be a disk that is not mounted, so only --init lets a broker start in one."""
import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import uuid

import pytest
import stalls
from cluster import BUILD, PATIENCE_SECONDS, Broker, wait_for
from levels import NEWEST, wait_for_level
from membership.test_lost_brokers import recover
from storage.test_disk_faults import flip_a_byte
from transactional import Brokers, Producer


def flotillad(*arguments, cwd=None):
    return subprocess.run([BUILD / "flotillad", *arguments], cwd=cwd, capture_output=True, text=True, timeout=PATIENCE_SECONDS,
                          check=False)


def snapshot(directory):
    return {path: (path.stat().st_mtime_ns, path.stat().st_size) for path in [directory, *directory.rglob("*")]}


def check_refusal(broker):
    broker.log_path.unlink()
    broker.start()
    assert broker.ended() == 2
    assert "not mounted" in broker.log() and "new disk" in broker.log() and "--init" in broker.log()


def test_a_broker_waits_for_its_disk(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    broker = cluster.brokers[1]
    cluster.tool("produce", "orders", "-v", "old")
    broker.stop()
    broker.initializes = False
    disk = broker.directory.rename(cluster.directory / "disk")
    check_refusal(broker)
    assert not broker.directory.exists()
    for folder in ("", "lost+found", "groups/lost+found"):
        (broker.directory / folder).mkdir(parents=True)
        before = snapshot(broker.directory)
        check_refusal(broker)
        assert snapshot(broker.directory) == before
    shutil.rmtree(broker.directory)
    disk.rename(broker.directory)
    assert cluster.start().tool("consume", "orders", "--exit").stdout == "old\n"


def test_init_allows_one_first_start_whose_config_may_still_change(make_cluster):
    cluster = make_cluster(size=1, tls=False)
    broker = cluster.brokers[1]
    broker.initializes = False
    for _ in range(2):
        done = broker.init()
        assert done.returncode == 0 and "founds a new cluster" in done.stdout
    cluster.name = "renamed"
    cluster.start()
    broker.stop()
    for name in ("meta", "commit-checkpoint"):
        (broker.directory / name).unlink()
    shutil.rmtree(broker.directory / "groups")
    check_refusal(broker)


def test_a_permission_that_a_mount_has_hidden_ends_with_the_boot(make_cluster):
    cluster = make_cluster(size=1, tls=False)
    broker = cluster.brokers[1]
    broker.initializes = False
    assert broker.init().returncode == 0
    mark = broker.directory / "first-start"
    assert mark.read_text() == pathlib.Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    assert mark.stat().st_mode & 0o777 == 0o644
    mark.write_text(str(uuid.uuid4()))
    broker.log_path.touch()
    check_refusal(broker)
    assert broker.init().returncode == 0
    cluster.start()


def test_init_changes_nothing_in_a_used_directory(make_cluster):
    broker = make_cluster(size=1, tls=False).start().brokers[1]
    assert broker.init().returncode == 0
    broker.stop()
    for lost in (None, "meta", "commit-checkpoint"):
        if lost:
            (broker.directory / lost).unlink()
        before = snapshot(broker.directory)
        done = broker.init()
        assert done.returncode == 0 and "stays as it is" in done.stdout
        assert snapshot(broker.directory) == before


@pytest.mark.parametrize("flags", [(), ("--check",), ("--init",)], ids=str)
def test_a_config_must_name_the_data_directory(tmp_path, flags):
    (tmp_path / "c.yaml").write_text("")
    done = flotillad("--config", "c.yaml", *flags, cwd=tmp_path)
    assert done.returncode == 2 and "data_directory is missing" in done.stderr
    assert os.listdir(tmp_path) == ["c.yaml"]


def test_the_check_warns_of_an_empty_directory_and_prepares_none(tmp_path):
    (tmp_path / "c.yaml").write_text("data_directory: data")
    done = flotillad("--check", "c.yaml", cwd=tmp_path)
    assert done.returncode == 0 and "warning: data directory data is empty or missing" in done.stderr
    assert flotillad("--check", "c.yaml", "--init", cwd=tmp_path).returncode == 2
    assert os.listdir(tmp_path) == ["c.yaml"]


@pytest.mark.parametrize(("path", "fault"), [("unmounted/data", "No such file"), ("kafka", "belongs to Kafka"),
                                             ("d1,d2", "looks like a list")])
def test_init_refuses_a_place_that_is_none_for_data(tmp_path, path, fault):
    (tmp_path / "kafka").mkdir()
    (tmp_path / "kafka/meta.properties").touch()
    before = snapshot(tmp_path)
    done = flotillad("--environment", "--init", "--data-directory", path, cwd=tmp_path)
    assert done.returncode == 2 and fault in done.stderr
    assert snapshot(tmp_path) == before


def test_the_image_prepares_a_directory_only_at_the_first_start_of_a_container(make_cluster, tmp_path):
    cluster = make_cluster(size=1, tls=False)
    broker = cluster.brokers[1]
    broker.initializes = False
    broker.program = pathlib.Path(__file__).parents[3] / "packaging/image/start-broker"
    broker.environment = {"PATH": f"{BUILD}:{os.defpath}", "TMPDIR": tmp_path, "HOSTNAME": "first"}
    cluster.start()
    broker.stop()
    shutil.rmtree(broker.directory)
    check_refusal(broker)
    broker.environment["HOSTNAME"] = "second"
    cluster.start()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can act as another user")
def test_root_makes_the_directory_for_the_owner_of_its_parent():
    with tempfile.TemporaryDirectory() as parent:
        shutil.chown(parent, "nobody")
        assert flotillad("--environment", "--init", "--data-directory", f"{parent}/data").returncode == 0
        assert pathlib.Path(parent, "data").owner() == "nobody"
        assert flotillad("--environment", "--init", "--data-directory", f"{parent}/data").returncode == 0
        assert pathlib.Path(parent, "data", "first-start").owner() == "nobody"


# ---- A disk comes back ----

def change_disk(broker, old_name, new_name=None):
    """Moves the broker's directory to old_name, and starts the broker with the one at new_name, or with a new one."""
    broker.stop()
    broker.directory.rename(broker.directory.with_name(old_name))
    if new_name:
        broker.directory.with_name(new_name).rename(broker.directory)
    broker.start()


def create_on_third(cluster, topic):
    cluster.create_topic(topic, replication=3)
    cluster.tool("topic", "reassign", topic, "--replicas", 3, "--wait")
    cluster.tool("produce", topic, "-v", topic)


def read(cluster, topic):
    return cluster.tool("consume", topic, "--exit").stdout.split()


def stores(broker, text):
    """Returns whether a segment of the first partition holds the text."""
    try:
        return any(text in path.read_bytes() for path in broker.directory.glob("groups/1001/*.log"))
    except FileNotFoundError:  # compaction has replaced a segment
        return False


@pytest.fixture
def displaced(make_cluster):
    """Returns a cluster whose broker 3 runs on a new disk. The disk "true" has the only replica of the topic "first"."""
    cluster = make_cluster(tls=False).start()
    wait_for_level(cluster, NEWEST)
    create_on_third(cluster, "first")
    cluster.create_topic("shared", replication=3)
    cluster.tool("produce", "shared", "-v", "before")
    change_disk(cluster.brokers[3], "true")
    cluster.wait_until_ready()
    cluster.tool("produce", "shared", "-v", "meanwhile")
    return cluster


def test_each_disk_that_comes_back_brings_its_only_replicas(displaced):
    third = displaced.brokers[3]
    third.wait_for_log("start the broker with that disk")
    displaced.tool("topic", "create", "second", "-p", 3, "-r", 1)
    for partition in range(3):
        displaced.tool("produce", "second", "-p", partition, "-v", "second")
    change_disk(third, "other", "true")
    displaced.wait_until_ready()
    assert read(displaced, "first") == ["first"]
    wait_for(lambda: displaced.replicas_agree("shared"), "the refilled replica")
    displaced.tool("topic", "reassign", "shared", "--replicas", "3,1,2", "--wait")
    assert read(displaced, "shared") == ["before", "meanwhile"]
    change_disk(third, "true", "other")
    displaced.wait_until_ready()
    assert read(displaced, "second") == ["second"] * 3


def test_a_disk_from_before_a_recovery_is_refused_and_stays_whole(make_cluster):
    cluster = make_cluster(tls=False).start()
    wait_for_level(cluster, NEWEST)
    first, second, third = cluster.brokers.values()
    assert first.stop() == 0
    cluster.tool("topic", "create", "fresh", "-p", 1, "-r", 2)
    cluster.tool("produce", "fresh", "-v", "precious")
    for broker in second, third:
        broker.kill()
    for broker in second, third:
        change_disk(broker, f"true{broker.number}")
    first.start()
    wait_for(lambda: recover(cluster, 1, "", "--newest-copy", "--yes", check=False).returncode == 0, "the recovery")
    cluster.wait_until_ready()
    change_disk(third, "other", "true3")
    assert third.ended() == 3
    assert stores(third, b"precious")


@pytest.mark.parametrize("is_being_filled", [False, True])
def test_a_disk_that_comes_back_brings_no_deleted_key(make_cluster, is_being_filled):
    cluster = make_cluster(tls=False, compaction_check_ms=100, catch_up_bytes_per_second=1000000).start()
    wait_for_level(cluster, NEWEST)
    cluster.tool("topic", "create", "table", "-p", 1, "-r", 3, "-c", "cleanup.policy=compact", "-c", "segment.ms=100",
                 "-c", "delete.retention.ms=0", "-c", "min.cleanable.dirty.ratio=0")
    if is_being_filled:
        cluster.tool("topic", "reassign", "table", "--replicas", "1,2", "--wait")
    cluster.tool("produce", "table", "-k", "deleted", "-v", "old")
    if is_being_filled:
        for number in range(4):
            cluster.tool("produce", "table", "-k", f"large{number}", stdin="x" * 900000)
        cluster.tool("topic", "reassign", "table", "--replicas", "1,2,3")
    wait_for(lambda: stores(cluster.brokers[3], b"deleted"), "the value")
    change_disk(cluster.brokers[3], "true")
    cluster.wait_until_ready()
    cluster.tool("topic", "reassign", "table", "--replicas", "1,2,3", "--wait")
    cluster.tool("produce", "table", "-k", "deleted", "--tombstone")

    def keys():
        return {key for key in cluster.tool("consume", "table", "--exit", "-F", "%k").stdout.split() if "large" not in key}

    wait_for(lambda: cluster.tool("produce", "table", "-k", "kept", "-v", "new") and keys() == {"kept"}, "the tombstone is gone")
    change_disk(cluster.brokers[3], "other", "true")
    cluster.wait_until_ready()
    cluster.tool("topic", "reassign", "table", "--replicas", 3, "--wait")
    assert keys() == {"kept"}


def recover_pair(cluster):
    """A partition with two replicas needs this unless its leader has outlasted the restart of broker 3."""
    wait_for(lambda: recover(cluster, 1, "", "--newest-copy", "--yes", check=False).returncode == 0 or cluster.brokers[3].is_ready(),
             "the recovery")


@pytest.mark.parametrize("is_older_copy, replicas", [(False, "1,2,3"), (True, "1,2,3"),
                                                     pytest.param(True, "1,3", marks=pytest.mark.slow)])
def test_a_disk_that_comes_back_keeps_no_value_whose_tombstone_the_others_have_removed(make_cluster, is_older_copy, replicas):
    """As the leader it could send the value to a new replica, which the next leader then fills without the tombstone."""
    cluster = make_cluster(tls=False, compaction_check_ms=100).start()
    wait_for_level(cluster, NEWEST)
    third = cluster.brokers[3]
    cluster.tool("topic", "create", "table", "-p", 1, "-r", 3, "-c", "cleanup.policy=compact", "-c", "segment.ms=100",
                 "-c", "delete.retention.ms=0", "-c", "min.cleanable.dirty.ratio=0", "-c", "min.compaction.lag.ms=1h")
    cluster.tool("topic", "reassign", "table", "--replicas", replicas, "--wait")
    cluster.create_topic("plain", replication=3)
    cluster.tool("produce", "plain", "-v", "kept")
    cluster.tool("produce", "table", "-k", "deleted", "-v", "old")
    cluster.tool("produce", "table", "-k", "deleted", "--tombstone")
    wait_for(lambda: cluster.replicas_agree("table") and cluster.replicas_agree("plain"), "equal replicas")
    if is_older_copy:
        third.stop()
        shutil.copytree(third.directory, cluster.directory / "true", ignore=shutil.ignore_patterns("meta"))
        third.start()
    else:
        change_disk(third, "true")
    cluster.wait_until_ready()
    cluster.tool("topic", "configure", "table", "min.compaction.lag.ms=0")

    def is_tombstone_gone():
        cluster.tool("produce", "table", "-k", uuid.uuid4().hex, "-v", "new")
        return not any(stores(broker, b"deleted") for broker in cluster.brokers.values())

    wait_for(is_tombstone_gone, "the tombstone is gone")
    cluster.tool("topic", "configure", "table", "min.compaction.lag.ms=1h")
    change_disk(third, "other", "true")
    if replicas == "1,3":
        recover_pair(cluster)
    cluster.wait_until_ready()
    cluster.tool("topic", "reassign", "table", "--replicas", 3, "--wait")
    assert not stores(third, b"deleted")
    assert [path.name for path in third.directory.glob("groups/*.damaged-*")] == ["1001.damaged-1"]


@pytest.mark.slow
@pytest.mark.parametrize("config", ["segment.ms=1", "cleanup.policy=compact"])
def test_the_good_one_of_two_copies_takes_over_from_a_leader_with_a_damaged_batch(make_cluster, config):
    cluster = make_cluster(tls=False).start()
    wait_for_level(cluster, NEWEST)
    first, third = cluster.brokers[1], cluster.brokers[3]
    values = ["first", "precious", "last"]
    cluster.tool("topic", "create", "pair", "-p", 1, "-r", 3, "-c", config)
    cluster.tool("topic", "reassign", "pair", "--replicas", "1,3", "--wait")
    for value in values:
        cluster.tool("produce", "pair", "-k", value[0], "-v", value)
    wait_for(lambda: cluster.replicas_agree("pair") and stores(third, b"last"), "both copies")
    first.stop()
    third.stop()
    segment = next(path for path in first.directory.glob("groups/1001/*.log") if b"precious" in path.read_bytes())
    flip_a_byte(segment, segment.read_bytes().index(b"precious"))
    first.start()
    change_disk(third, "true")
    third.wait_for_log("pair-0 (join=true)")
    first.wait_for_log("its replica here is damaged")
    change_disk(third, "other", "true")
    recover_pair(cluster)
    assert read(cluster, "pair") == values
    assert not list(third.directory.glob("groups/1001.*"))
    cluster.tool("topic", "reassign", "pair", "-r", 3)
    wait_for(lambda: stores(first, b"precious"), "the refill of the damaged replica")


@pytest.mark.slow
def test_a_partition_without_a_whole_replica_is_rebuilt_as_the_manual_says(make_cluster):
    # Only the refill may find the damage: a leader that knows of it lets broker 3 keep its copy.
    cluster = make_cluster(tls=False, scrub_bytes_per_second=0, compaction_check_ms=3_600_000).start()
    wait_for_level(cluster, NEWEST)
    first, third = cluster.brokers[1], cluster.brokers[3]
    cluster.tool("topic", "create", "pair", "-p", 1, "-r", 3, "-c", "cleanup.policy=compact", "-c", "segment.ms=1")
    cluster.tool("topic", "reassign", "pair", "--replicas", "1,3", "--wait")
    for value in "first", "precious", "last":
        cluster.tool("produce", "pair", "-k", value[0], "-v", value)
    wait_for(lambda: cluster.replicas_agree("pair") and stores(third, b"last"), "both copies")
    first.stop()
    first.start()  # with an empty cache
    cluster.wait_until_ready()
    third.stop()
    segment = next(path for path in first.directory.glob("groups/1001/*.log") if b"precious" in path.read_bytes())
    flip_a_byte(segment, segment.read_bytes().index(b"precious"))
    (third.directory / "meta").unlink()
    third.start()
    # A leader that has outlasted the restart needs no recovery, but cannot fill broker 3 and make it ready.
    wait_for(lambda: recover(cluster, 1, "", "--newest-copy", "--yes", check=False).returncode == 0 or
             first.log_has("Broker 3 becomes a learner of group 1001"), "the recovery")
    wait_for(lambda: "No refill" in cluster.tool("cluster", "health", check=False).stdout, "the advice")
    cluster.tool("produce", "pair", "-k", "a", "-v", "after")

    saved = cluster.tool("salvage", first.directory / "groups/1001", "--from", 0, check=False)
    assert saved.returncode == 1 and "offset 1" in saved.stderr.replace("offsets", "offset")
    aside = cluster.tool("salvage", third.directory / "groups/1001.damaged-1", "--from", 0).stdout
    lines = saved.stdout.splitlines()
    lines[1:1] = [line for line in aside.splitlines() if json.loads(line)["offset"] == 1]
    cluster.tool("topic", "create", "copy", "-p", 1, "-c", "cleanup.policy=compact")
    cluster.tool("produce", "copy", "--partition", 0, "-i", "json", stdin="\n".join(lines))
    assert read(cluster, "copy") == ["first", "precious", "last", "after"]


def test_a_disk_that_comes_back_shows_no_aborted_record(make_cluster):
    cluster = make_cluster(tls=False, compaction_check_ms=100, retention_check_ms=100, transaction_topic_partitions=1,
                           log_level="debug").start()
    wait_for_level(cluster, NEWEST)
    third = cluster.brokers[3]
    cluster.tool("topic", "create", "table", "-p", 1, "-r", 3, "-c", "segment.ms=1", "-c", "retention.ms=-1")
    producer = Producer(Brokers.of(cluster), "books").init()
    producer.send("table", ["aborted"])
    producer.abort()
    cluster.tool("topic", "reassign", "table", "--replicas", "1,2,3", "--wait")
    cluster.tool("produce", "table", "-k", "first", "-v", "kept")
    wait_for(lambda: cluster.replicas_agree("table"), "equal replicas")
    change_disk(third, "true")
    cluster.wait_until_ready()
    cluster.tool("produce", "table", "-k", "second", "-v", "kept")
    cluster.tool("topic", "configure", "table", "cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
    floor = "group 1001: every copy was compacted up to offset"
    third.wait_for_log(floor)
    cluster.tool("topic", "configure", "table", "min.compaction.lag.ms=1h")
    told = third.log().count(floor)
    change_disk(third, "other", "true")
    cluster.wait_until_ready()
    wait_for(lambda: third.log().count(floor) > told, "the floor on the true disk")
    cluster.tool("topic", "reassign", "table", "--replicas", 3, "--wait")
    assert read(cluster, "table") == ["kept", "kept"]


def test_a_disk_comes_back_while_all_brokers_start(displaced):
    first, second, third = displaced.brokers.values()
    wait_for((first.directory / "given-up").exists, "broker 1 has stored the list")
    for broker in first, second:
        broker.stop()
    first.start()
    change_disk(third, "other", "true")
    third.wait_for_log("takes the directory back")
    second.start()
    displaced.wait_until_ready()
    assert read(displaced, "first") == ["first"]


def test_a_copy_of_a_disk_that_has_come_back_is_refused(displaced):
    third = displaced.brokers[3]
    shutil.copytree(displaced.directory / "true", displaced.directory / "copy")
    change_disk(third, "other", "true")
    displaced.wait_until_ready()
    displaced.tool("produce", "first", "-v", "later")
    change_disk(third, "true", "copy")
    assert third.ended() == 3
    change_disk(third, "copy", "true")
    displaced.wait_until_ready()
    assert read(displaced, "first") == ["first", "later"]


def test_an_old_machine_does_not_take_the_id_from_its_running_successor(displaced):
    old = Broker(displaced, 3)
    old.directory, old.log_path, old.config_path = (displaced.directory / name for name in ("true", "old.log", "old.yaml"))
    try:
        old.start()
        assert old.ended() == 3
    finally:
        old.kill()
        stalls.WATCH.remove(old)
    assert old.log_has("another data directory since") and displaced.brokers[3].is_ready()
