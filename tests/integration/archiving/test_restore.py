"""`flotilla backup restore` brings back one consistent cut with all that belongs to it, or says that it has not."""
import contextlib
import json
import shutil
import time

import pytest

import stored_content
import stored_queues
from cluster import Cluster, wait_for
from conftest import show_logs
from disk import Disk
from levels import NEWEST, released_broker, use_program, wait_for_level
from messages import Client, batch
from restored_loop import KEYS, BackedUpLoop, back_up, destroy
from secured import ADMIN, HASHES, SASL_WITHOUT_TLS, RefusedError, SaslClient, secure
from share_consumer import ACCEPT, REJECT, RELEASE, Queue, create_topic
from transactional import GROUP, Brokers, Producer, first_error, succeed

INVALID_TOPIC, INVALID_REQUEST, UNACCEPTABLE_CREDENTIAL = 17, 42, 93
SMALL = {**KEYS, "size": 1, "share_topic_partitions": 1}
DAY_MS = 86400_000
LARGE = "x" * 900_000 + "\n"  # twelve of these need several appends


def restore(cluster, archive, *options, check=True):
    return cluster.tool("backup", "restore", "--from", f"file://{archive}", *options, check=check)


def refusal(cluster, archive, *options):
    result = restore(cluster, archive, *options, check=False)
    assert (result.returncode, result.stdout) == (1, ""), result.stderr
    return result.stderr


def files_of(directory):
    return {path: path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def topics_of(cluster):
    answer = Client(cluster.brokers[1].kafka_port).ask("metadata", 9, topics=None)
    return {topic["name"] for topic in answer["topics"] if not topic["is_internal"]}


def try_login(port):
    with contextlib.suppress(RefusedError):
        return SaslClient(port).log_in()


def produce(brokers, topic, records, partition=0):
    """Returns the error."""
    return first_error(brokers.ask((topic, partition), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
        {"name": topic, "partition_data": [{"index": partition, "records": records}]}]))


def commit(brokers, group, topic, offset, **fields):
    succeed(first_error(brokers.ask((GROUP, group), "offset_commit", 8, group_id=group, topics=[
        {"name": topic, "partitions": [{"committed_offset": offset, **fields}]}])))


# ---- Under load ----

@pytest.mark.slow
def test_a_cluster_under_transactional_load_comes_back_as_one_cut(make_cluster, tmp_path):
    archive = tmp_path / "archive"
    run = BackedUpLoop(make_cluster(archive_url=f"file://{archive}", **KEYS).start(), count=3)
    before = files_of(archive)
    states = []
    for backup in run.backups:
        is_newest = backup is run.backups[-1]
        cluster = make_cluster(size=3 if is_newest else 1, **KEYS).start()
        restore(cluster, archive, *([] if is_newest else [backup.name, "--replication-factor", 1]))
        states.append(run.state_of(cluster))
        assert run.check(states[-1], backup) == []
        destroy(cluster)
    assert files_of(archive) == before, "a restore only reads"

    at_the_end = [*run.last.events["log"], *run.last.events["stage"]]

    def findings_with_later(is_later):
        mixed = [later if is_later(later) else earlier for earlier, later in zip(states[0], at_the_end, strict=True)]
        return {finding.partition(":")[0] for finding in run.check(mixed, run.backups[0])}

    # The checker finds what a copy without a cut would do: parts from two moments.
    assert "ahead-of-data" in findings_with_later(lambda event: event.get("topic") == "loop2")
    assert "ahead-of-data" in findings_with_later(lambda event: event["do"] == "stage")
    assert "lost-commit" in {finding.partition(":")[0] for finding in run.check(states[0], run.backups[-1])}
    assert any("torn-transaction" in findings_with_later(lambda event, each=each: event.get("partition") == each) for each in range(3))


# ---- All that belongs to a cluster ----

def test_every_kind_of_stored_content_comes_back(make_cluster, tmp_path):
    keys = {**stored_content.CONFIG, **stored_content.USERS}
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", **keys).start()
    stored_content.fill(old)
    back_up(old)
    destroy(old)
    new = make_cluster(**keys).start()
    restore(new, tmp_path / "archive")
    stored_content.check_content(new.kill_and_restart())
    assert [len(stored_content.replicas(new, topic)[0]) for topic in ("moved", "codecs")] == [3, 3]


@pytest.mark.parametrize("way", ["restore", "mirror"])
def test_open_transactions_are_aborted_when_the_command_ends(make_cluster, tmp_path, way):
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", **SMALL).start()
    brokers = Brokers.of(old)
    create_topic(brokers, "orders")
    Producer(brokers, "open").init().send("orders", ["open"])
    succeed(produce(brokers, "orders", batch(["behind"])))
    new = make_cluster(**SMALL)
    disk = Disk(new.brokers[1])
    new.start()
    disk.obey("delay sync 100")
    if way == "restore":
        back_up(old)
        restore(new, tmp_path / "archive", "--topic", "orders")
    else:
        new.tool("mirror", "run", "--from", old.bootstrap, "--exit")
        new.tool("mirror", "promote", "orders", "--force")
    assert Brokers.of(new).read("orders") == ["behind"]


def test_transactions_and_commits_are_those_of_the_cut(make_cluster, tmp_path):
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", **SMALL).start()
    brokers = Brokers.of(old)
    for topic in ("orders", "anew"):
        create_topic(brokers, topic)
        commit(brokers, "plain", topic, 0, committed_metadata="note", committed_leader_epoch=9)
    old.tool("topic", "delete", "anew", "--yes")
    create_topic(brokers, "anew")
    commit(brokers, "deleted", "orders", 1)
    old.tool("group", "delete", "deleted")
    producers = {name: Producer(brokers, name).init() for name in ("committed", "aborted", "open", "overtaken")}
    for name, producer in producers.items():
        commit(brokers, name, "orders", 1)
        producer.send("orders", [name])
        producer.send_offset(name, "orders", 2)
    commit(brokers, "overtaken", "orders", 3)
    producers["committed"].commit()
    producers["overtaken"].commit()
    producers["aborted"].abort()
    back_up(old)

    new = make_cluster(**SMALL).start()
    assert json.loads(restore(new, tmp_path / "archive", "-o", "json").stdout)["committed_offsets"] == 5
    brokers = Brokers.of(new)
    assert brokers.read_settled("orders") == ["committed", "overtaken"]
    assert [brokers.group_offset(group, "orders") for group in (*producers, "deleted")] == [2, 1, 1, 3, -1]
    (topic,) = brokers.ask((GROUP, "plain"), "offset_fetch", 7, group_id="plain", topics=None)["topics"]
    assert (topic["name"], topic["partitions"][0]["metadata"], topic["partitions"][0]["committed_leader_epoch"]) == ("orders", "note", -1)
    successor = Producer(brokers, "open").init()
    assert successor.id > max(producer.id for producer in producers.values())
    successor.send("orders", ["new"])
    successor.commit()
    assert brokers.read_settled("orders") == ["committed", "overtaken", "new"]


def test_queues_and_delay_topics_go_on_where_they_were(make_cluster, tmp_path):
    long_locks = {"group_share_record_lock_duration_ms": 3600_000, "group_share_max_record_lock_duration_ms": 3600_000}
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", **long_locks, **SMALL).start()
    queue = Queue(Brokers.of(old), "jobs", errors_deadletterqueue_topic_name="dlq.jobs", share_renew_acknowledge_enable="false",
                  errors_deadletterqueue_copy_record_enable="true", share_delivery_count_limit=7)
    queue.send(6)
    worker = queue.worker()
    assert worker.take() == [(0, 5, 1)]
    succeed(worker.acknowledge((0, 4, [ACCEPT, RELEASE, ACCEPT, REJECT, RELEASE])))
    assert worker.take() == [(1, 1, 2), (4, 4, 2)]
    succeed(worker.acknowledge((4, 4, RELEASE)))
    stored_queues.fill_delay(old, "soon")
    create_topic(queue.brokers, "standby", configs={"mirror.source": "elsewhere"})  # refuses until the restore's last step
    create_topic(queue.brokers, "blocked", configs={"delay.target": "standby"})
    old.tool("produce", "blocked", "-v", "overdue")
    back_up(old)
    destroy(old)

    new = make_cluster(**SMALL).start()
    restore(new, tmp_path / "archive")
    brokers = Brokers.of(new.kill_and_restart())
    described = new.tool("queue", "describe", "jobs").stdout
    assert "share.delivery.count.limit=7" in described and "share.renew.acknowledge.enable=false" in described
    assert Queue.existing(brokers, "jobs").worker().take() == [(1, 1, 2), (4, 4, 3), (5, 5, 1)]
    create_topic(brokers, "dlq.jobs", configs={"errors.deadletterqueue.group.enable": "true"})
    assert wait_for(lambda: brokers.read("dlq.jobs"), "the letter that waited") == ["job 3"]
    stored_queues.check_delay(new, "soon")
    assert wait_for(lambda: brokers.read("standby"), "the overdue record") == ["overdue"]
    restore(new, tmp_path / "archive", "--topic", "blocked", "--as", "copy")
    assert "delay.target" not in new.tool("topic", "describe", "copy").stdout
    new.tool("topic", "delete", "blocked", "--yes")
    assert "standby may have them already" in refusal(new, tmp_path / "archive", "--topic", "blocked")
    restore(new, tmp_path / "archive", "--topic", "blocked", "--config", "delay.target=standby")
    wait_for(lambda: brokers.read("standby") == ["overdue"] * 2, "the confirmed repetition")


def test_a_queue_comes_back_with_its_retries_and_counts(make_cluster, tmp_path):
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", **SMALL).start()
    stored_queues.fill_locks(old, Brokers.of(old))
    back_up(old)
    destroy(old)
    new = make_cluster(**SMALL).start()
    restore(new, tmp_path / "archive")
    described = json.loads(new.tool("queue", "describe", "locks", "-o", "json").stdout)
    assert [described[name] for name in ("lag", "in_flight", "retrying", "dead_letters_waiting", "accepted")] == [53, 0, 51, 1, 47]


def test_a_tiered_topic_comes_back_with_both_tiers(make_cluster, tmp_path):
    keys = {"archive_url": f"file://{tmp_path}/archive", "archive_memory_bytes": 1 << 20, "retention_check_ms": 100, **SMALL}
    old = make_cluster(**keys).start()
    brokers = Brokers.of(old)
    create_topic(brokers, "years", configs={"remote.storage.enable": "true", "local.retention.ms": "1"})
    values = [f"{number} {'x' * 1000}" for number in range(400)]
    for first in range(0, 400, 40):
        succeed(produce(brokers, "years", batch(values[first:first + 40])))
    wait_for(lambda: old.groups("years")[0][1]["start_offset"] == 400, "an empty disk")
    succeed(first_error(brokers.ask(("years", 0), "delete_records", 2, timeout_ms=10000, topics=[
        {"name": "years", "partitions": [{"offset": 130}]}])))
    back_up(old)
    destroy(old)

    new = make_cluster(**keys).start()
    restore(new, tmp_path / "archive")
    wait_for(lambda: new.groups("years")[0][1]["start_offset"] == 400, "the new cluster's own remote tier")
    assert new.tool("consume", "years", "--exit").stdout.splitlines() == values[130:]
    without_archive = make_cluster(**SMALL).start()
    assert "--config" in refusal(without_archive, tmp_path / "archive")
    restore(without_archive, tmp_path / "archive", "--config", "remote.storage.enable=false")
    assert Brokers.of(without_archive).read("years", offset=130) == values[130:]


def test_a_topic_comes_back_although_a_default_contradicts_it(make_cluster, tmp_path):
    keys = {"archive_url": f"file://{tmp_path}/archive", **SMALL}
    old = make_cluster(**keys).start()
    brokers = Brokers.of(old)
    create_topic(brokers, "week", configs={"remote.storage.enable": "true", "local.retention.ms": str(5 * DAY_MS)})
    succeed(produce(brokers, "week", batch(["kept"])))
    old.tool("cluster", "configure", f"log.retention.ms={DAY_MS}")
    wait_for(lambda: "the configs of topic week are in conflict: local.retention.ms" in old.all_logs(), "the warning")
    back_up(old)
    destroy(old)

    new = make_cluster(**keys).start()
    restore(new, tmp_path / "archive")
    assert Brokers.of(new).read("week") == ["kept"]
    assert f"local.retention.ms={5 * DAY_MS}" in new.tool("topic", "describe", "week").stdout


def policy_of(cluster, topic):
    return json.loads(cluster.tool("topic", "describe", topic, "-o", "json").stdout)["configs"]["cleanup.policy"]["value"]


def test_copies_of_a_tiered_topic_keep_what_a_default_would_compact(make_cluster, tmp_path):
    keys = {"archive_url": f"file://{tmp_path}/archive", "fault_injection": "true", **SMALL}
    old, restored, mirrored = (make_cluster(**keys).start() for _ in range(3))
    values = [str(number) for number in range(10)]
    create_topic(Brokers.of(old), "keyless", configs={"remote.storage.enable": "true", "segment.bytes": "200"})
    for value in values:
        succeed(produce(Brokers.of(old), "keyless", batch([value])))
    old.tool("cluster", "configure", "log.cleanup.policy=compact")
    back_up(old)
    restore(restored, tmp_path / "archive")
    renamed = (restored, tmp_path / "archive", "-t", "keyless", "--as", "local", "-c")
    assert "cannot be compacted" in refusal(*renamed, "cleanup.policy=compact")
    restore(*renamed, "remote.storage.enable=false")
    mirrored.tool("mirror", "run", "--exit", "--from", old.bootstrap)
    for copy, topic in (restored, "keyless"), (restored, "local"), (mirrored, "keyless"):
        copy.tool("fault", "clean", topic)
        assert Brokers.of(copy).read(topic) == values
        assert policy_of(copy, topic) == ""


def test_copies_are_compacted_only_where_two_defaults_let_the_source_compact(make_cluster, tmp_path):
    keys = {"archive_url": f"file://{tmp_path}/archive", "topic_defaults": "[remote.storage.enable=true]", **SMALL, "retention_check_ms": 200}
    old, restored, mirrored = (make_cluster(**keys).start() for _ in range(3))
    create_topic(Brokers.of(old), "archived", configs={"segment.bytes": "200"})
    for number in range(10):
        succeed(produce(Brokers.of(old), "archived", batch([str(number)])))
    latest_tiered = [{"name": "archived", "partitions": [{"partition_index": 0, "current_leader_epoch": -1, "timestamp": -5}]}]
    with Client(old.brokers[1].kafka_port) as client:
        wait_for(lambda: client.ask("list_offsets", 9, replica_id=-1, topics=latest_tiered)["topics"][0]["partitions"][0]["offset"] >= 0,
                 "a remote segment")
    old.tool("cluster", "configure", "log.cleanup.policy=compact")
    old.create_topic("later")
    back_up(old)
    restore(restored, tmp_path / "archive")
    mirrored.tool("mirror", "run", "--exit", "--from", old.bootstrap)
    for copy in restored, mirrored:
        assert (policy_of(copy, "archived"), policy_of(copy, "later")) == ("", "compact")


@pytest.mark.parametrize("file_default", ["delete", "compact"])
def test_a_manifest_without_defaults_gives_no_policy_that_the_source_lacked(make_cluster, tmp_path, file_default):
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", topic_defaults=f"[cleanup.policy={file_default}]", founding_level=9, **SMALL)
    use_program(old, released_broker()).start()
    old.create_topic("idle")
    succeed(produce(Brokers.of(old), "idle", batch(["value"], key=b"key")))
    targets = [make_cluster(topic_defaults=f"[cleanup.policy={policy}]", **SMALL).start() for policy in ("delete", "compact")]

    def restored_policies(name, *options):
        back_up(old)
        for target in targets:
            restore(target, tmp_path / "archive", "-t", "idle", "--as", name, *options)
        return [policy_of(target, name) for target in targets]

    narrowed = {"delete": ["delete", ""], "compact": ["", "compact"]}
    assert restored_policies("of-file") == narrowed[file_default]
    for policy in "delete", "compact":
        old.tool("cluster", "configure", f"log.cleanup.policy={policy}")
        assert restored_policies(policy) == narrowed[policy]
    assert restored_policies("chosen", "-c", "cleanup.policy=delete") == ["delete", "delete"]
    old.tool("cluster", "configure", "log.cleanup.policy=delete")
    targets[1].tool("cluster", "configure", "log.cleanup.policy=compact,delete")
    assert restored_policies("unlimited") == ["delete", "delete"]
    assert restored_policies("limited", "-c", "retention.bytes=100000") == ["delete", ""]
    # IsCompacted now contradicts the cluster's default, as it can in an incremental back-up of an older release.
    old.tool("cluster", "configure", "--id", "1", "log.cleanup.policy=compact")
    assert restored_policies("contradicted") == ["delete", "delete"]


def test_only_a_user_whom_no_acl_can_lock_out_restores_acls(make_cluster, tmp_path):
    def start(**keys):
        cluster = secure(make_cluster(authorization="true", **SMALL, **keys), open={}, sasl=SASL_WITHOUT_TLS).start()
        port = cluster.brokers[1].listener_ports["sasl"]
        return cluster, port, wait_for(lambda: try_login(port), "the first administrator")

    old, _, admin = start(archive_url=f"file://{tmp_path}/archive", super_users='["User:ANONYMOUS"]')
    old.create_topic("secrets")
    admin.set_password("alice", "her password")
    admin.set_password(ADMIN, "an old password")
    old.tool("acl", "add", "alice", "--allow", "read", "--topic", "secrets")
    old.tool("acl", "add", ADMIN, "--deny", "all", "--cluster")
    old.tool("quota", "set", "--for-user", ADMIN, "--produce", "1")
    old.tool("produce", "secrets", "-v", "x" * 10000)
    old.tool("queue", "configure", "workers", "errors.deadletterqueue.topic.name=dlq.jobs")
    back_up(old)

    unguarded = make_cluster(**SMALL).start()
    for options in [], ["--dry-run"]:
        assert "--without-acls" in refusal(unguarded, tmp_path / "archive", *options)
    restore(unguarded, tmp_path / "archive", "--without-acls")
    assert topics_of(unguarded) == {"secrets"}

    new, port, _ = start(allow_everyone_if_no_acl_found="true")
    assert "could take away your rights" in refusal(new, tmp_path / "archive")
    assert not topics_of(new)
    restore(new, tmp_path / "archive", "--brokers", f"127.0.0.1:{port}", "--user", ADMIN, "--password-file", new.directory / "admin.password")
    (result,) = try_login(port).ask("describe_configs", 4, resources=[
        {"resource_type": 32, "resource_name": "workers", "configuration_keys": ["errors.deadletterqueue.author"]}])["results"]
    assert [config["value"] for config in result["configs"]] == ["User:ANONYMOUS from 127.0.0.1"]
    assert not topics_of(new), "the ACL hides the topic"
    for mechanism in HASHES:
        alice = SaslClient(port).log_in("alice", "her password", mechanism)
        assert [topic["name"] for topic in alice.ask("metadata", 9, topics=None)["topics"] if not topic["is_internal"]] == ["secrets"]
    assert try_login(port), "a user that exists keeps its password"


def test_the_broker_checks_what_a_restore_sends(make_cluster):
    cluster = make_cluster(**SMALL).start()
    brokers = Brokers.of(cluster)
    good = {"user": "alice", "mechanism": 1, "iterations": 4096, "salt": b"s", "stored_key": bytes(32), "server_key": bytes(32)}
    for fault in ({"user": ""}, {"mechanism": 3}, {"iterations": 0}, {"salt": b""}, {"stored_key": b"short"}):
        answer = brokers.ask_port(brokers.ports[0], "restore_metadata", 0, credentials=[good, {**good, **fault}])
        assert answer["error_code"] == UNACCEPTABLE_CREDENTIAL
    assert brokers.ask_port(brokers.ports[0], "describe_user_scram_credentials", 0, users=None)["results"] == []
    assert [brokers.ask_port(brokers.ports[0], "restore_metadata", 0, next_producer_id=wanted)["next_producer_id"]
            for wanted in (-5, 7, 7, 2**63 - 1)] == [0, 7, 7, 7 + 2**32 - 1]
    create_topic(brokers, "jobs")
    assert first_error(brokers.ask((GROUP, "jobs"), "alter_share_group_offsets", 0, group_id="jobs", topics=[
        {"topic_name": "jobs", "partitions": [{"state": b"no state"}]}])) == INVALID_REQUEST


def test_a_restore_skips_the_producer_ids_that_shards_have_reserved(make_cluster, tmp_path):
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", **SMALL).start()
    wait_for_level(old, NEWEST)
    with Client(old.brokers[1].kafka_port) as client:
        succeed(client.ask("restore_metadata", 0, next_producer_id=10**8)["error_code"])
    back_up(old)
    target = make_cluster(**SMALL).start()
    with Client(target.brokers[1].kafka_port) as client:
        assert client.ask("init_producer_id", 2, transactional_id=None)["producer_id"] == 0
        restore(target, tmp_path / "archive")
        assert client.ask("init_producer_id", 2, transactional_id=None)["producer_id"] > 10**8


# ---- One archive, restored in many ways ----

@pytest.fixture(scope="module")
def source(tmp_path_factory):
    """Returns a running cluster with one back-up. Topic "trimmed" begins inside a batch, and its partition 1 is empty at 3."""
    directory = tmp_path_factory.mktemp("restore")
    cluster = Cluster(directory, archive_url=f"file://{directory}/archive", **SMALL)
    try:
        brokers = Brokers.of(cluster.start())
        create_topic(brokers, "first")
        create_topic(brokers, "trimmed", 2, {"max.message.bytes": "3000000"})
        succeed(produce(brokers, "first", batch(["a", "b"])))
        for partition in range(2):
            succeed(produce(brokers, "trimmed", batch(["a", "b", "c"]), partition))
        succeed(first_error(brokers.ask(("trimmed", 0), "delete_records", 2, timeout_ms=10000, topics=[
            {"name": "trimmed", "partitions": [{"offset": 1}, {"partition_index": 1, "offset": 3}]}])))
        cluster.tool("produce", "trimmed", "--partition", 0, stdin=LARGE * 12)
        commit(brokers, "readers", "trimmed", 2)
        cluster.archive, cluster.backup = directory / "archive", back_up(cluster)
        yield cluster
    finally:
        show_logs(cluster)
        cluster.end()


def assert_trimmed(cluster, topic):
    brokers = Brokers.of(cluster)
    assert [(fetched["log_start_offset"], fetched["high_watermark"])
            for fetched in (brokers.fetch(topic, partition, 3) for partition in range(2))] == [(1, 15), (3, 3)]
    assert cluster.tool("consume", topic, "--exit").stdout == "b\nc\n" + LARGE * 12
    assert produce(brokers, topic, batch(["writable"]), 1) == 0


def test_each_restore_skips_to_other_producer_ids_beyond_its_target(source, make_cluster):
    next_ids = set()
    for _ in range(2):
        target = make_cluster(**SMALL).start()
        wait_for_level(target, NEWEST)
        with Client(target.brokers[1].kafka_port) as client:
            succeed(client.ask("restore_metadata", 0, next_producer_id=10**9)["error_code"])
            restore(target, source.archive)
            next_ids.add(client.ask("restore_metadata", 0)["next_producer_id"])
    assert len(next_ids) == 2 and min(next_ids) > 10**9 + 10**6


def test_one_topic_comes_back_beside_the_others(source):
    brokers = Brokers.of(source)
    assert "not empty: it has topic first" in refusal(source, source.archive)
    assert "trimmed exists already" in refusal(source, source.archive, "--topic", "trimmed")
    assert "no topic absent" in refusal(source, source.archive, "--topic", "absent")
    assert "no topic __consumer_offsets" in refusal(source, source.archive, "--topic", "__consumer_offsets", "--as", "other")
    restore(source, source.archive, "--topic", "trimmed", "--as", "copy", "--config", "max.message.bytes=2MB")
    restore(source, source.archive, "--topic", "trimmed", "--as", "read", "--with-groups")
    assert_trimmed(source, "copy")
    assert [stored_content.config_value(source, 2, topic, "max.message.bytes") for topic in ("copy", "read")] == ["2000000", "3000000"]
    assert [brokers.group_offset("readers", topic) for topic in ("copy", "read")] == [-1, 2]


def test_a_damaged_backup_leaves_an_unfinished_restore_that_can_be_run_again(source, make_cluster, tmp_path):
    archive = shutil.copytree(source.archive, tmp_path / "archive")
    new = make_cluster(**SMALL).start()
    brokers = Brokers.of(new)
    files = files_of(archive)
    (manifest,) = (path for path in files if path.parent.name == "manifests")
    largest = max(files, key=lambda path: len(files[path]))
    (commits,) = (path for path in files if b"readers" in files[path])

    def refusal_with(path, content):
        path.unlink() if content is None else path.write_bytes(content)
        words = refusal(new, archive)
        path.write_bytes(files[path])
        return words

    assert "no backup" in refusal_with(manifest, None)
    assert source.backup in refusal_with(manifest, files[manifest][:-1])
    assert not topics_of(new)
    for path, content in ((largest, None), (largest, files[largest][:-1]), (largest, files[largest].replace(b"xx", b"xy", 1)),
                          (commits, files[commits].replace(b"readers", b"raiders"))):
        words = refusal_with(path, content)
        assert path.name in words and "not finished" in words
        assert [produce(brokers, topic, batch(["early"])) for topic in ("first", "trimmed")] == [INVALID_TOPIC] * 2
    assert f"unfinished restore from backup {source.backup}" in refusal(new, archive, "--topic", "first", "--as", "trimmed")
    largest.unlink()  # its records have arrived
    restore(new, archive)
    assert_trimmed(new, "trimmed")
    assert (brokers.read("first"), brokers.group_offset("readers", "trimmed")) == (["a", "b"], 2)
    assert "not empty" in refusal(new, archive)


def test_a_restore_that_ends_among_the_promotions_can_be_run_again(source, make_cluster):
    new = make_cluster(fault_injection="true", **SMALL).start()
    brokers = Brokers.of(new)
    new.tool("fault", "add", "--api", "IncrementalAlterConfigs", "--topic", "first", "--count", 1, "--error", "POLICY_VIOLATION")
    assert "not finished" in refusal(new, source.archive)
    new.tool("mirror", "promote", "first", "--force")  # as if the restore had come one step further
    assert [produce(brokers, topic, batch(["c"])) for topic in ("first", "trimmed")] == [0, INVALID_TOPIC]
    commit(brokers, "readers", "trimmed", 5)
    restore(new, source.archive)
    assert_trimmed(new, "trimmed")
    assert (brokers.read("first"), brokers.group_offset("readers", "trimmed")) == (["a", "b", "c"], 5)


def test_retention_deletes_no_restored_record_unannounced(make_cluster, tmp_path):
    archive = tmp_path / "archive"
    cluster = make_cluster(archive_url=f"file://{archive}", retention_check_ms=100, **SMALL).start()
    brokers = Brokers.of(cluster)
    create_topic(brokers, "old", configs={"retention.ms": "-1", "segment.bytes": "100"})
    for age_days in (3, 0):
        succeed(produce(brokers, "old", batch([f"{age_days} days" * 20], first_timestamp=int(time.time() * 1000) - age_days * DAY_MS)))
    back_up(cluster)

    def options(name, config):
        return archive, "--topic", "old", "--as", name, "--config", config

    assert restore(cluster, *options("young", "retention.ms=4d")).stderr == ""
    for name, config in (("aged", f"retention.ms={DAY_MS}"), ("large", "retention.bytes=100")):
        assert f"{name}: {config} would delete restored records at once" in refusal(cluster, *options(name, config))
        assert f"{config} would delete restored records, and is now -1" in restore(cluster, *options(name, config), "--expired", "keep").stderr
    assert "deletes restored records" in restore(cluster, *options("doomed", "retention.ms=1d"), "--expired", "delete").stderr
    wait_for(lambda: brokers.fetch("doomed", offset=1)["log_start_offset"] == 1, "retention")
    assert [len(brokers.read(topic)) for topic in ("young", "aged", "large")] == [2, 2, 2]
