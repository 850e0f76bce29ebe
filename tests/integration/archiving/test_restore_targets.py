"""A back-up comes back with its meaning, whatever the defaults, limits and disks of the target are."""
import concurrent.futures
import json
import subprocess

import pytest

import stored_content
from cluster import wait_for
from levels import NEWEST, wait_for_level
from messages import batch
from restored_loop import back_up, destroy
from share_consumer import create_topic
from storage.test_full_disk import SmallDisk
from archiving.test_restore import SMALL, produce, refusal, restore, topics_of
from transactional import Brokers, succeed

MIB = 1 << 20
# Each list differs from the built-in defaults and from the other list.
SOURCE_DEFAULTS = "[cleanup.policy=compact, retention.ms=-1, message.timestamp.type=LogAppendTime, delete.retention.ms=5]"
TARGET_DEFAULTS = "[retention.ms=60000, retention.bytes=1, min.insync.replicas=2, max.message.bytes=9, compression.type=gzip, remote.storage.enable=true]"


@pytest.fixture
def archive(tmp_path):
    return tmp_path / "archive"


@pytest.fixture
def start_source(make_cluster, archive):
    def start(**keys):
        cluster = make_cluster(**{"archive_url": f"file://{archive}", **SMALL, **keys}).start()
        wait_for_level(cluster, NEWEST)
        return cluster
    return start


def configs_of(cluster, topic, source=None):
    configs = json.loads(cluster.tool("topic", "describe", topic, "-o", "json").stdout)["configs"]
    return {name: config["value"] for name, config in configs.items() if source in (None, config["source"])}


def fill(cluster, topic, count, size=20_000):
    lines = [f"{number:08} {'x' * size}" for number in range(count)]
    subprocess.run(["kcat", "-P", "-b", cluster.bootstrap, "-t", topic, "-X", "acks=1", "-X", "batch.size=50000", "-X", "sticky.partitioning.linger.ms=0"],
                   input="\n".join(lines) + "\n", text=True, check=True, timeout=120)
    wait_for(lambda: cluster.replicas_agree(topic), "the commit of all records")
    return lines


def read(cluster, topic):
    return sorted(cluster.tool("consume", topic, "--exit").stdout.splitlines())


@pytest.mark.parametrize("ours, theirs", [(SOURCE_DEFAULTS, TARGET_DEFAULTS), ("[]", SOURCE_DEFAULTS)], ids=["files", "built-in"])
def test_every_config_keeps_the_value_that_was_in_force(start_source, archive, ours, theirs):
    old = start_source(topic_defaults=ours)
    old.tool("cluster", "configure", "log.roll.ms=123456")
    create_topic(Brokers.of(old), "orders", configs={"segment.bytes": "5000"})
    succeed(produce(Brokers.of(old), "orders", batch(["kept"], key=b"key")))
    back_up(old)
    for options in [], ["--topic", "orders"]:
        new = start_source(topic_defaults=theirs)
        (planned,) = json.loads(restore(new, archive, *options, "--dry-run", "-o", "json").stdout)["new_topics"]
        assert "the override cleanup.policy=" in restore(new, archive, *options).stderr
        assert configs_of(new, "orders") == configs_of(old, "orders")
        assert configs_of(new, "orders", "topic") == planned["configs"]
        assert Brokers.of(new).read("orders") == ["kept"]
    assert restore(old, archive, "--topic", "orders", "--as", "twin").stderr == ""
    assert configs_of(old, "twin", "topic") == {"segment.bytes": "5000"}


def test_a_small_cluster_inherits_neither_the_tier_nor_min_insync_replicas(start_source, make_cluster, archive):
    old = start_source(size=3, topic_defaults="[min.insync.replicas=2, remote.storage.enable=true, local.retention.ms=5]")
    old.create_topic("orders")
    old.create_topic("strict", config="min.insync.replicas=3")
    back_up(old)
    small, archived = make_cluster(**SMALL).start(), start_source()
    assert "--replication-factor" in refusal(small, archive, "--dry-run")
    for new in small, archived:
        restore(new, archive, "--replication-factor", 1)
        assert [produce(Brokers.of(new), topic, batch(["writable"])) for topic in ("orders", "strict")] == [0, 0]
    assert configs_of(small, "orders", "topic") == {}
    assert configs_of(archived, "orders", "topic") == {"remote.storage.enable": "true", "local.retention.ms": "5"}
    restore(archived, archive, "-r", 1, "--topic", "orders", "--as", "brief", "--config", "retention.ms=4")


def test_only_topics_that_allow_it_get_a_tier(start_source, archive):
    old, new = start_source(), start_source()
    topics = {"plain": "retention.ms=-1", "keyed": "cleanup.policy=compact", "small": "retention.bytes=5", "later": "delay.target=plain"}
    for topic, config in topics.items():
        old.create_topic(topic, config=config)
    back_up(old)
    restore(new, archive, "--tier", "1MiB")
    assert [topic for topic in topics if configs_of(new, topic) != configs_of(old, topic)] == ["plain"]
    assert configs_of(new, "plain", "topic") == {"retention.ms": "-1", "remote.storage.enable": "true", "local.retention.bytes": str(MIB)}


def test_the_limits_of_its_own_config_do_not_refuse_a_backup(start_source, archive):
    keys = {"request_bytes_max": 65536, "topic_defaults": "[min.insync.replicas=2]"}
    old = start_source(**keys)
    old.create_topic("orders", 3)
    lines = fill(old, "orders", 300)
    back_up(old)
    new = start_source(**keys)
    restore(new, archive)
    assert read(new, "orders") == lines


def test_a_dry_run_changes_nothing(start_source, make_cluster, archive):
    keys = {**stored_content.CONFIG, **stored_content.USERS, "size": 3}
    old = start_source(**keys)
    stored_content.fill(old)
    back_up(old)
    destroy(old)
    new = make_cluster(**keys).start()

    def state():
        return [new.tool(*command.split()).stdout for command in ("topic list", "group list", "acl list", "user list", "quota list")]
    before = state()
    planned = json.loads(restore(new, archive, "--dry-run", "-o", "json").stdout)
    assert state() == before
    done = json.loads(restore(new, archive, "-o", "json").stdout)
    assert {topic["topic"] for topic in planned.pop("new_topics")} == topics_of(new)
    assert planned == done


def test_a_repetition_keeps_its_backup_and_obeys_its_options(start_source, make_cluster, archive):
    old = start_source()
    old.create_topic("orders")
    lines = fill(old, "orders", 2)
    name = back_up(old)
    new = make_cluster(**SMALL).start()
    assert "not finished" in refusal(new, archive, "--config", "retention.bytes=1")
    fill(old, "orders", 1)
    back_up(old)
    back_up(start_source())
    assert "replication factor 1" in refusal(new, archive, "--replication-factor", 3)
    assert "no.such" in refusal(new, archive, "--config", "no.such=1", "--dry-run")
    assert name in restore(new, archive, "--config", "retention.bytes=1MiB").stdout
    assert read(new, "orders") == lines


def test_a_repetition_drops_no_record_that_it_has_tiered(start_source, archive):
    old, new = start_source(), start_source()
    old.create_topic("orders", config="remote.storage.enable=true,remote.log.delete.on.disable=true")
    fill(old, "orders", 2)
    back_up(old)
    assert "not finished" in refusal(new, archive, "--config", "retention.bytes=1")
    assert "has tiered it" in refusal(new, archive, "--expired", "keep", "--config", "remote.storage.enable=false")


def test_a_restore_outlasts_the_death_of_a_leader(start_source, make_cluster, archive):
    old = start_source(archive_memory_bytes=MIB)
    topics = ["first", "second"]
    for topic in topics:
        old.create_topic(topic, 3)
        lines = fill(old, topic, 1500)
    back_up(old)
    new = make_cluster(**{**SMALL, "size": 3, "fault_injection": "true"}).start()
    new.tool("fault", "add", "--api", "MirrorAppend", "--delay", "500ms")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        running = pool.submit(restore, new, archive, "--replication-factor", 3, "--brokers", f"127.0.0.1:{new.brokers[1].kafka_port}")
        wait_for(lambda: new.brokers[3].metric("flotilla_log_written_bytes_total") > MIB, "the first records")
        assert not running.done()
        new.brokers[3].kill()
        new.tool("fault", "clear", "--admin", ",".join(f"127.0.0.1:{new.brokers[number].admin_port}" for number in (1, 2)))
        running.result()
    assert [read(new, topic) == lines for topic in topics] == [True, True]


@pytest.fixture
def disk(tmp_path):
    made = SmallDisk(tmp_path / "disk", 128 * MIB)
    yield made
    made.end()


@pytest.mark.slow
@pytest.mark.parametrize("config", [f"local.retention.bytes={MIB}", "remote.log.copy.disable=true"])
def test_a_tiered_topic_that_is_larger_than_the_disk_comes_back(disk, start_source, make_cluster, archive, config):
    if not disk.is_there:
        pytest.skip("no mount namespaces here")
    old = start_source()
    old.create_topic("years", 2, config=f"remote.storage.enable=true,{config}")
    lines = fill(old, "years", 300, 500_000)
    back_up(old)
    destroy(old)
    new = make_cluster(place=disk, archive_url=f"file://{archive}", disk_reserve_bytes=64 * MIB, **{**SMALL, "retention_check_ms": 1000})
    new.brokers[1].directory = disk.directory / "broker"
    restore(new.start(), archive)
    assert read(new, "years") == lines
