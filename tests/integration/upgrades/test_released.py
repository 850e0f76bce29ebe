"""Opens data directories of earlier releases, before and after an upgrade of the feature level. Each archive holds the
data of three brokers of a cluster without TLS.

In 676a48f.tar.xz two brokers were stopped; the third was killed before the last record was written.
stored_content.py has made the archives whose names begin with their format."""
import base64
import tarfile

import pytest

import recycling
import stored_archive
import stored_content
import stored_queues
import stored_schemas
import stored_transactions
from cluster import wait_for
from levels import FLOOR, NEWEST, format_of, upgrade, wait_for_level
from messages import Client
from release_build import RELEASED
from stored_content import read

ARCHIVES = sorted(RELEASED.glob("format*.tar.xz"))


def unpack(cluster, path):
    with tarfile.open(path) as archive:
        archive.extractall(cluster.directory)
    return cluster


@pytest.fixture
def cluster(make_cluster):
    return unpack(make_cluster(size=3, tls=False, offsets_topic_partitions=1), RELEASED / "676a48f.tar.xz").start()


def test_every_format_has_an_archive():
    assert {path.name.partition("-")[0] for path in ARCHIVES} == {f"format{n}" for n in range(1, NEWEST + 1)}


@pytest.mark.parametrize("path", ARCHIVES, ids=lambda path: path.name.partition(".")[0])
def test_every_kind_of_content_is_there(make_cluster, path):
    users = {} if "676a48f" in path.name else stored_content.USERS
    cluster = unpack(make_cluster(**stored_content.CONFIG, **users), path)
    stored_format = format_of(cluster.brokers[1])
    assert path.name.startswith(f"format{stored_format}-")
    stored_content.check(cluster.start())
    wait_for_level(cluster, max(stored_format, FLOOR))
    upgrade(cluster)
    cluster.tool("produce", "anew", "--partition", 0, stdin="after the upgrade\n")
    stored_content.check(cluster.kill_and_restart())
    assert read(cluster, "anew") == [stored_content.LAST_WORDS, "after the upgrade"]
    assert "damaged" not in cluster.all_logs()


def test_stored_transactions_and_members_go_on(make_cluster):
    cluster = make_cluster(**stored_content.CONFIG, **stored_content.USERS, **stored_transactions.CONFIG)
    unpack(cluster, RELEASED / "format2-transactions.tar.xz").start()
    for layer, committing in zip(stored_transactions.LAYERS, stored_transactions.PROTOCOLS, strict=True):
        stored_transactions.check(cluster, layer)
        for protocol in stored_transactions.PROTOCOLS:
            stored_transactions.go_on(cluster, layer, protocol, commits=protocol == committing)
    assert "damaged" not in cluster.all_logs()


def test_a_stored_recycled_segment_ends_with_its_last_batch(make_cluster):
    cluster = unpack(make_cluster(**stored_content.CONFIG, **stored_content.USERS), RELEASED / "format13-recycling.tar.xz")
    paths = [recycling.recycled_files(broker)[0] for broker in cluster.brokers.values()]
    end = recycling.checked_end(cluster.start())
    assert end > int(paths[0].stem)
    wait_for(lambda: all(path.read_bytes().endswith(recycling.value_at(end - 1).encode() + bytes(1)) for path in paths), "the cuts")


def test_a_stored_share_group_goes_on(make_cluster):
    cluster = make_cluster(**stored_content.CONFIG, **stored_content.USERS, **stored_queues.CONFIG)
    stored_queues.check(unpack(cluster, RELEASED / "format4-queues.tar.xz").start())


def test_a_stored_hold_keeps_a_parked_job(make_cluster):
    cluster = make_cluster(**stored_content.CONFIG, **stored_content.USERS, **stored_queues.CONFIG, **stored_queues.HOLD_CONFIG)
    stored_queues.check_parked(unpack(cluster, RELEASED / "format17-holds.tar.xz").start())


def test_stored_delay_topics_forward_what_waits_and_repeat_nothing(make_cluster):
    cluster = make_cluster(**stored_content.CONFIG, **stored_content.USERS, **stored_queues.CONFIG)
    for broker in cluster.brokers.values():
        stored_content.live_in_the_future(broker)  # where the records were written
    unpack(cluster, RELEASED / "format4-delay.tar.xz").start()
    for layer in stored_transactions.LAYERS:
        stored_queues.check_delay(cluster, layer)


@pytest.mark.parametrize("name", ["format5-archive", "format9-ownership"])
def test_stored_mirror_topics_and_tiered_topics_go_on(make_cluster, name):
    cluster = stored_archive.use_archive(make_cluster(**stored_content.CONFIG, **stored_content.USERS))
    unpack(cluster, RELEASED / f"{name}.tar.xz").start()
    for layer in stored_transactions.LAYERS:
        stored_archive.check(cluster, layer)
    wait_for(lambda: "already" in cluster.tool("archive", "claim", check=False).stdout, "the claim")
    assert "damaged" not in cluster.all_logs()


def test_a_stored_backup_comes_back_with_its_defaults(make_cluster):
    archive = unpack(make_cluster(), RELEASED / "format10-backup.tar.xz").directory / stored_archive.FOLDER
    cluster = make_cluster(topic_defaults="[message.timestamp.type=LogAppendTime]", archive_url=f"file://{archive}",
                           **stored_content.CONFIG, **stored_content.USERS).start()
    cluster.tool("backup", "restore", "--from", f"file://{archive}", "--expired", "keep")
    assert stored_content.config_value(cluster, 2, "in-logs.tiered", "message.timestamp.type") == "CreateTime"
    assert cluster.tool("consume", "in-logs.tiered", "--exit").stdout.splitlines() == stored_archive.TIERED_VALUES


def test_a_stored_queue_keeps_its_locks_and_retries(make_cluster):
    cluster = make_cluster(**stored_content.CONFIG, **stored_content.USERS, **stored_queues.CONFIG)
    unpack(stored_archive.use_archive(cluster), RELEASED / "format12-locks.tar.xz").start()
    stored_queues.check(cluster)
    stored_queues.check_locks(cluster)


def test_stored_commits_and_promoted_topics_keep_their_origins(make_cluster):
    cluster = stored_archive.use_archive(make_cluster(**stored_content.CONFIG, **stored_content.USERS))
    unpack(cluster, RELEASED / "format11-origins.tar.xz").start()
    for layer in stored_transactions.LAYERS:
        stored_archive.check_origins(cluster, layer)


def test_stored_schemas_keep_their_ids_and_a_topic_still_demands_them(make_cluster):
    cluster = make_cluster(registry=True, **stored_content.CONFIG, **stored_content.USERS)
    unpack(cluster, RELEASED / "format6-registry.tar.xz").start()
    stored_schemas.check(cluster, "in-snapshots", 1)
    stored_schemas.check(cluster, "in-logs", 1 + stored_schemas.IDS_OF_A_LAYER)
    stored_schemas.check_next_id(cluster, layers=2)
    next_id = stored_schemas.fill_extended(cluster, "upgraded", 1)
    stored_schemas.check(cluster.kill_and_restart(), "in-snapshots", 1)
    stored_schemas.check_extended(cluster, "upgraded")
    assert stored_schemas.register(cluster, "last", stored_schemas.record("Last")) == next_id
    assert "damaged" not in cluster.all_logs()


def test_a_stored_registry_keeps_metadata_options_and_reserved_ids(make_cluster):
    cluster = make_cluster(registry=True, **stored_content.CONFIG, **stored_content.USERS)
    unpack(cluster, RELEASED / "format12-registry.tar.xz").start()
    for number, layer in enumerate(stored_transactions.LAYERS):
        stored_schemas.check(cluster, layer, 1 + number * stored_schemas.RESERVED_IDS)
        stored_schemas.check_extended(cluster, layer)
    assert stored_schemas.register(cluster, "last", stored_schemas.record("Last")) == 2 * stored_schemas.RESERVED_IDS + 1
    assert "damaged" not in cluster.all_logs()


def test_all_data_is_there(cluster):
    check_all_data(cluster)
    upgrade(cluster)
    check_all_data(cluster.kill_and_restart())


def check_all_data(cluster):
    lines = [f"{number} line, ünïcode 漢字" for number in range(1, 501)]
    assert read(cluster, "codec-none") == [*lines, "idempotent"]
    assert read(cluster, "codec-gzip") == lines
    assert read(cluster, "codec-snappy") == [*lines, "while one was away"]
    assert read(cluster, "codec-lz4") == lines[100:]  # DeleteRecords has moved the start
    assert read(cluster, "codec-zstd") == lines
    assert read(cluster, "gone", "%o %k %h %s") == ["0 key1 trace=abc new"]

    newest = dict(line.split("=", 1) for line in read(cluster, "keyed", "%k=%S %s"))
    assert newest.pop("k0") == "-1 "  # the key was deleted
    assert newest.pop("last") == "7 segment"
    assert newest == {f"k{number}": f"{len(f'v3-{number}')} v3-{number}" for number in range(1, 50)}


def test_the_cluster_goes_on_as_it_was(cluster):
    client = Client(cluster.brokers[1].kafka_port)
    named_after = (cluster.brokers[1].directory / "meta").read_bytes()[8:24]
    told = client.ask("metadata", 12)["cluster_id"]
    # The cluster keeps its id; a new cluster has a random one.
    assert base64.urlsafe_b64decode(told + "==") == named_after

    assert "codec-gzip                             0          123" in cluster.tool("group", "describe", "readers").stdout
    cluster.tool("produce", "codec-zstd", stdin="one more\n")
    assert read(cluster, "codec-zstd")[500:] == ["one more"]
    wait_for(lambda: cluster.replicas_agree("codec-snappy"), "the broker that was killed catches up")
