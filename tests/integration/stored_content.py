"""Fills a cluster of three brokers with every kind of stored content, and checks that all of it is there.

Run as a program, it makes an archive for released/ with any build of the broker:

    /usr/bin/python3 tests/integration/stored_content.py FLOTILLAD ARCHIVE [--no-users] [--no-transactions] [--no-queues] [--no-archive]
        [--no-registry] [--no-recovery] [--no-balance] [--no-recycling] [--cluster-id ID]

Archives never change, so check() must go on accepting what fill() wrote at any time."""
import argparse
import pathlib
import re
import shutil
import tarfile
import tempfile

import confluent_kafka

import recycling
import stored_archive
import stored_queues
import stored_schemas
import stored_transactions
from cluster import Cluster, wait_for
from load import fetch_offsets
from messages import Client, batch
from records.test_kcat import kcat

CONFIG = {"tls": False, "offsets_topic_partitions": 1, "offsets_retention_minutes": 2**31 - 1,
          "compaction_check_ms": 100, "group_initial_rebalance_delay_ms": 0, "auto_create_topics": "false"}
USERS = {"authorization": "true", "super_users": '["User:ANONYMOUS"]'}
CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
YEAR_2100_MS = 4102444800000  # keeps the idempotent producer from expiring
PRODUCER_ID = 7777
TOPIC, BROKER = 2, 4
TOPICS = {
    "codecs": {},
    "segments": {"segment.bytes": 300, "message.timestamp.after.max.ms": 2**62},
    "compacted": {"segment.bytes": 300, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0,
                  "delete.retention.ms": 2**50},
    "moved": {},
    "anew": {},
}


def read(cluster, topic, form="%s"):
    return kcat(cluster, "-C", "-t", topic, "-e", "-q", "-X", "fetch.wait.max.ms=10", "-f",
                form + "\n").decode().splitlines()


def ask(cluster, name, version, **fields):
    return Client(cluster.controller().kafka_port).ask(name, version, **fields)


def create(cluster, topic):
    configs = [{"name": name, "value": str(value)} for name, value in {"retention.ms": -1, **TOPICS[topic]}.items()]
    assignment = {"partition_index": 0, "broker_ids": [1] if topic == "moved" else [1, 2, 3]}
    answer = ask(cluster, "create_topics", 4, timeout_ms=60000, topics=[
        {"name": topic, "num_partitions": -1, "replication_factor": -1, "assignments": [assignment],
         "configs": configs}])
    assert answer["topics"][0]["error_code"] == 0, answer


def append(cluster, topic, records):
    """Returns the offset that the leader gives the batch."""
    def accepted():
        answer = Client(cluster.leader_of(topic).kafka_port).produce(topic, records)
        return answer["error_code"] == 0 and answer
    return wait_for(accepted, f"a batch in {topic}")["base_offset"]


def numbered(number):
    return batch([f"number {number}"], first_timestamp=YEAR_2100_MS + number, producer=(PRODUCER_ID, 0, number))


def lines_of(codec):
    return [f"{codec} {number} ünïcode 漢字" for number in range(20)]


def replicas(cluster, topic):
    partitions = ask(cluster, "metadata", 8, topics=[{"name": topic}])["topics"][0]["partitions"]
    return [partition["replica_nodes"] for partition in partitions]


def fill_logs(cluster):
    for codec in CODECS:
        kcat(cluster, "-P", "-t", "codecs", "-z", codec, "-H", "trace=abc", "-X", "enable.idempotence=true",
             stdin="\n".join(lines_of(codec)).encode())
    kcat(cluster, "-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "codecs")
    for number in range(12):
        append(cluster, "segments", numbered(number))
    Client(cluster.leader_of("segments").kafka_port).ask("delete_records", 1, timeout_ms=60000, topics=[
        {"name": "segments", "partitions": [{"partition_index": 0, "offset": 4}]}])
    for key, value in [(b"a", "old"), (b"b", "old"), (b"a", "new"), (b"b", None), (b"c", "x" * 200)]:
        append(cluster, "compacted", batch([value], key=key))
    wait_for(lambda: all(any(broker.directory.glob("groups/*/compact*")) for broker in cluster.brokers.values()) and
             "old" not in read(cluster, "compacted"), "the compaction")


def fill_metadata(cluster):
    append(cluster, "anew", batch(["deleted with its topic"]))
    ask(cluster, "delete_topics", 3, topic_names=["anew"], timeout_ms=60000)
    create(cluster, "anew")
    ask(cluster, "create_partitions", 1, timeout_ms=60000, topics=[{"name": "anew", "count": 2, "assignments": None}])
    append(cluster, "moved", batch(["before the move"]))
    ask(cluster, "alter_partition_reassignments", 0, topics=[
        {"name": "moved", "partitions": [{"partition_index": 0, "replicas": [2, 3]}]}])
    wait_for(lambda: replicas(cluster, "moved") == [[2, 3]], "the move")
    ask(cluster, "incremental_alter_configs", 0, resources=[
        {"resource_type": kind, "resource_name": name, "configs": [{"name": key, "value": value}]}
        for kind, name, key, value in [(TOPIC, "anew", "max.message.bytes", "54321"),
                                       (BROKER, "", "max.connections", "4321")]])


def fill_users(cluster):
    password = cluster.directory / "password"
    password.write_text("only for this test\n")
    password.chmod(0o600)
    cluster.tool("user", "create", "alice", "--new-password-file", password)
    cluster.tool("acl", "add", "alice", "--allow", "read", "--topic", "codecs")
    cluster.tool("quota", "set", "--for-user", "alice", "--produce", "123456")


def fill(cluster):
    for topic in TOPICS:
        create(cluster, topic)
    fill_logs(cluster)
    fill_metadata(cluster)
    if "authorization" in cluster.extra:
        fill_users(cluster)


def config_value(cluster, kind, name, key):
    answer = ask(cluster, "describe_configs", 1, resources=[
        {"resource_type": kind, "resource_name": name, "configuration_keys": [key]}])
    return answer["results"][0]["configs"][0]["value"]


def check(cluster):
    assert append(cluster, "segments", numbered(11)) == 11, "the producer is remembered"
    assert replicas(cluster, "moved") == [[2, 3]]
    check_content(cluster)


def check_content(cluster):
    """Checks what a back-up has too."""
    assert read(cluster, "codecs", "%h %s") == [f"trace=abc {line}" for codec in CODECS for line in lines_of(codec)]
    assert read(cluster, "segments", "%o %s") == [f"{number} number {number}" for number in range(4, 12)]
    assert re.search(rb"offset 8\b", kcat(cluster, "-Q", "-t", f"segments:0:{YEAR_2100_MS + 8}"))
    assert read(cluster, "compacted", "%o %k %S") == ["2 a 3", "3 b -1", "4 c 200"]
    assert read(cluster, "moved") == ["before the move"]
    assert "deleted with its topic" not in read(cluster, "anew")
    assert len(replicas(cluster, "anew")) == 2
    assert config_value(cluster, TOPIC, "anew", "max.message.bytes") == "54321"
    assert config_value(cluster, BROKER, "", "max.connections") == "4321"
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "readers"})
    (committed,) = fetch_offsets(consumer, [confluent_kafka.TopicPartition("codecs", 0)], timeout=60)
    consumer.close()
    assert committed.offset == 100
    if "authorization" in cluster.extra:
        assert "alice" in cluster.tool("user", "list").stdout
        assert "codecs" in cluster.tool("acl", "list").stdout
        assert "123456" in cluster.tool("quota", "list", "--output", "json").stdout


# ---- Archives ----

LAST_WORDS = "written just before the crash"


def crash(cluster):
    """Kills all brokers after one more record.  Where a write-ahead stream has the record, its segment loses it, as
    in a power cut."""
    append(cluster, "anew", batch([LAST_WORDS]))
    wait_for(lambda: cluster.replicas_agree("anew"), "the last record on all replicas")
    for broker in cluster.brokers.values():
        broker.kill()
    for broker in cluster.brokers.values():
        holders = [path for path in broker.directory.rglob("*")
                   if path.is_file() and LAST_WORDS.encode() in path.read_bytes()]
        for path in holders:
            if path.suffix == ".log" and len(holders) > 1:
                path.write_bytes(b"")


def live_in_the_future(broker):
    """Keeps open transactions and their ids from expiring while the archive lies in the repository."""
    broker.environment.update(LD_PRELOAD=next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")),
                              FAKETIME="+70y", DONT_FAKE_MONOTONIC=1, NO_FAKE_STAT=1, FAKETIME_FORCE_MONOTONIC_FIX=0)


def assign_and_drain(cluster):
    """Leaves the records of an explicit assignment and of a drain in the controller log."""
    cluster.tool("topic", "create", "assigned", "--partitions", "1")
    cluster.tool("topic", "reassign", "assigned", "--replicas", "3,2,1")
    cluster.tool("topic", "delete", "assigned", "--yes")
    cluster.tool("cluster", "drain", "3", "--until-restart", "--wait", "0s")


def lose_majority(cluster):
    """Leaves skipped ids in the controller log."""
    first, *others = cluster.brokers.values()
    for broker in others:
        broker.kill()
    cluster.tool("cluster", "recover", "--lost", "2,3", "--yes", "--data-directory", first.directory, timeout=200)
    for broker in others:
        broker.replace_disk()
    cluster.wait_until_ready()


def make_archive(cluster, path, has_transactions, has_queues, has_archive, has_recycling):
    cluster.brokers[3].replace_disk()  # leaves a given-up directory
    cluster.wait_until_ready()
    fill(cluster)
    check(cluster)
    if has_transactions:
        stored_transactions.fill(cluster, "in-snapshots")
    if has_queues:
        stored_queues.fill_delay(cluster, "in-snapshots")
    if has_archive:
        stored_archive.fill(cluster, "in-snapshots", needs_snapshots=True)
    if cluster.has_registry:
        next_id = stored_schemas.fill_layer(cluster, "in-snapshots", 1)
    assert not cluster.stop_all()  # leaves snapshots of long logs
    cluster.start()
    if has_transactions:
        stored_transactions.fill(cluster, "in-logs")
        stored_transactions.check_snapshots(cluster)
    if has_queues:
        stored_queues.fill(cluster)
        stored_queues.fill_delay(cluster, "in-logs")
    if has_archive:
        stored_archive.fill(cluster, "in-logs", needs_snapshots=False)
    if cluster.has_registry:
        stored_schemas.fill_layer(cluster, "in-logs", next_id)
        stored_schemas.check_snapshots(cluster)
    if has_archive:
        cluster.tool("backup", "create")
    if has_recycling:
        recycling.create(cluster)
        recycling.append_until_recycled(cluster)
    crash(cluster)
    with tarfile.open(path, "w:xz") as archive:
        for broker in cluster.brokers.values():
            shutil.rmtree(broker.directory / "reserve", ignore_errors=True)  # megabytes of zeros
            archive.add(broker.directory, broker.directory.name)
        if has_archive:
            archive.add(cluster.directory / stored_archive.FOLDER, stored_archive.FOLDER)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("archive", type=pathlib.Path)
    parser.add_argument("--no-users", action="store_true", help="for builds without users, ACLs and quotas")
    parser.add_argument("--no-transactions", action="store_true", help="for builds without transactions")
    parser.add_argument("--no-queues", action="store_true", help="for builds without share groups")
    parser.add_argument("--no-holds", action="store_true", help="for builds whose queues hold no retention")
    parser.add_argument("--no-archive", action="store_true", help="for builds without mirror topics and tiered storage")
    parser.add_argument("--no-registry", action="store_true", help="for builds without the schema registry")
    parser.add_argument("--no-balance", action="store_true", help="for builds without drains and explicit assignments")
    parser.add_argument("--no-recovery", action="store_true", help="for builds whose recovery skips no ids")
    parser.add_argument("--no-recycling", action="store_true", help="for builds without recycled segments")
    parser.add_argument("--cluster-id", help="founds the cluster with this id")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(directory, registry=not options.no_registry, **CONFIG, **({} if options.no_users else USERS))
        for broker in cluster.brokers.values():
            broker.program = options.program
            if options.cluster_id:
                broker.extra["founding_cluster_id"] = options.cluster_id
            if not options.no_recycling:
                broker.extra.update(recycling.CONFIG)
            if not options.no_queues:
                broker.extra.update(stored_queues.CONFIG, **({} if options.no_holds else stored_queues.HOLD_CONFIG))
            if not options.no_transactions:
                broker.extra.update(stored_transactions.CONFIG)
                live_in_the_future(broker)
        if not options.no_archive:
            stored_archive.use_archive(cluster)
        try:
            cluster.start()
            if not options.no_recovery:
                lose_majority(cluster)
            if not options.no_balance:
                assign_and_drain(cluster)
            make_archive(cluster, options.archive, not options.no_transactions, not options.no_queues, not options.no_archive,
                         not options.no_recycling)
        finally:
            cluster.end()


if __name__ == "__main__":
    main()
