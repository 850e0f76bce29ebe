"""`flotilla mirror` between two clusters of Flotilla. tests/archive/test_moving_from_kafka.py has Apache Kafka as the source."""
import contextlib
import json
import shutil
import signal
import time

import mirrored
import pytest
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from compacted_logs import CompactedLog
from load import Load, read_all
from messages import batch
from mirror_pair import CONFIG, FAILED, USAGE, Pair, commit, committed, configs
from secured import ADMIN, secure
from shell import Shell
from slow_link import SlowLink
from transactional import Producer, succeed

# The rights of docs/guides/MOVING_FROM_KAFKA.md, less some that it calls optional.
RIGHTS = {"old": ["read,describe-configs --topic '*'", "describe --group '*' --cluster"],
          "new": ["alter --cluster", "create,read,write,alter,alter-configs --topic '*'", "read --group '*'"]}


def start_of(brokers, topic):
    return brokers.fetch(topic, offset=brokers.end_offset(topic, committed=False))["log_start_offset"]


def without_epochs(records):
    """Returns the batches of a fetch, without the field that each cluster fills by itself."""
    found = []
    while records:
        length = 12 + int.from_bytes(records[8:12], "big")
        found.append(records[:12] + records[16:length])
        records = records[length:]
    return found


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """Each test uses topics of its own."""
    with contextlib.ExitStack() as ends:
        clusters = [Cluster(tmp_path_factory.mktemp(name), size=1, tls=False, **CONFIG, **more)
                    for name, more in (("source", {"topic_defaults": "[retention.ms=86400000000]"}), ("target", {}))]
        for cluster in clusters:
            ends.callback(cluster.end)
        yield Pair(*(cluster.start() for cluster in clusters))


@pytest.fixture
def own_pair(make_cluster):
    return Pair(*(make_cluster(size=1, tls=False, **CONFIG).start() for _ in range(2)))


# ---- Copying ----

def test_batches_arrive_unchanged_and_a_second_run_copies_only_the_rest(pair):
    pair.source.create_topic("orders", 2)
    pair.write("orders", "a", "b" * 500, compress=True, headers={"trace": "1"})
    pair.write("orders", "c", partition=1)
    producer = Producer(pair.theirs, "orders").init()
    for value, commits in (("kept", True), ("aborted", False)):
        producer.send("orders", [value])
        succeed(producer.try_end(commits))
    pair.theirs.read_settled("orders")
    producer.send("orders", ["open"])
    assert pair.catch_up("orders").items() >= {"topics": 1, "partitions": 2, "offsets": 8, "lag": 0}.items()
    for partition in (0, 1):
        theirs, ours = (side.fetch("orders", partition, committed=False)["records"] for side in (pair.theirs, pair.ours))
        assert without_epochs(ours) == without_epochs(theirs)
    assert pair.ours.read("orders") == ["a", "b" * 500, "kept"]
    assert mirrored.try_produce(pair.ours, "orders", batch(["stray"]))["error_code"] != 0
    producer.commit()
    pair.theirs.read_settled("orders")
    assert pair.catch_up("orders")["offsets"] == 1
    assert pair.ours.read("orders")[-1] == "open"
    assert pair.shell.json(pair.line("verify orders")) == [
        {"topic": "orders", "partitions": 2, "records": 6, "lag": 0, "result": "equal", "group_offsets": 0}]


@pytest.mark.parametrize("shape", ["idempotent", "aborted"])
def test_a_compacted_topic_keeps_its_offsets(pair, shape):
    CompactedLog(pair.source, shape).make(shape)
    pair.catch_up(shape)
    assert pair.ours.records(shape) == pair.theirs.records(shape)
    assert pair.catch_up(shape)["offsets"] == 0
    pair.shell(pair.line(f"verify {shape}"))


def test_the_start_of_the_log_follows_the_source(pair):
    pair.source.create_topic("trimmed")
    pair.write("trimmed", *"abcd")
    for before, values, start, end in ((2, "", 2, 4), (3, "", 3, 4), (6, "efg", 6, 7), (9, "hi", 9, 9), (9, "j", 9, 10)):
        pair.write("trimmed", *values)
        pair.source.tool("topic", "trim", "trimmed", "--before", before)
        pair.catch_up("trimmed")
        assert (start_of(pair.ours, "trimmed"), pair.ours.end_offset("trimmed")) == (start, end)
        assert pair.ours.records("trimmed", offset=start) == pair.theirs.records("trimmed", offset=start)


def test_a_running_mirror_follows_topics_partitions_and_configs(pair):
    with pair.following("--regex 'live.*' --exclude live-not") as (process, output):
        pair.source.create_topic("live-not")
        pair.source.create_topic("live", config="max.message.bytes=5000,min.insync.replicas=1,segment.bytes=1073741824")
        pair.write("live", "a")
        pair.wait_for_values("live", ["a"])
        assert configs(pair.ours, "live").items() >= {"max.message.bytes": "5000", "retention.ms": "86400000000"}.items()
        pair.source.tool("topic", "add-partitions", "live", "--total", 2)
        pair.source.tool("topic", "configure", "live", "retention.ms=-1", "--delete", "max.message.bytes")
        pair.write("live", "b", partition=1)
        pair.wait_for_values("live", ["b"], 1)
        wait_for(lambda: configs(pair.ours, "live").items() >= configs(pair.theirs, "live").items(), "the configs")
        wait_for(lambda: "caught up" in output(), "the message")
        process.send_signal(signal.SIGINT)
        assert process.wait(PATIENCE_SECONDS) == 0
        assert "mirroring live with 1 partition\n" in output()
        assert "copied 2 offsets" in output()
    assert "live-not" not in pair.shell("flotilla topic list")


def test_odd_batches_are_mended_and_a_damaged_one_is_named(make_cluster):
    """Only Apache Kafka stores such batches, so the link makes them."""
    source, target = (make_cluster(size=1, tls=False, **CONFIG) for _ in range(2))
    link = SlowLink(source)
    pair = Pair(source.start(), target.start(), link)
    source.create_topic("odd")
    magic, producer_id, first_delta, second_delta = 16, 43, 64, 72  # positions in a batch

    def write(values, changes):
        odd = right = batch(values)
        for position, byte in changes.items():
            odd = mirrored.patched(odd, "B", position, byte)
        link.replacements[right[magic:]] = odd[magic:]
        succeed(mirrored.try_produce(pair.theirs, "odd", right)["error_code"])
    write("ab", {second_delta: 0})
    write("cd", {})
    write("ef", dict.fromkeys(range(producer_id, producer_id + 8), 0))
    write("gh", {first_delta: 2, second_delta: 4})
    assert "odd-0: a producer has written wrong offset deltas" in pair.shell(pair.line("run --exit 2>&1"))
    assert mirrored.read(pair.ours, "odd") == dict(enumerate("abcdefgh"))
    assert pair.shell.json(pair.line("verify"))[0].items() >= {"records": 8, "result": "equal"}.items()
    write("ij", {first_delta + 1: 100})
    result = pair.shell.run(pair.line("run --exit"))
    assert result.returncode == FAILED
    assert "odd-0: the target refuses the batch at offset 8" in result.stderr and "the lag is 2" in result.stdout


def test_a_terminal_shows_the_progress(pair):
    pair.source.create_topic("shown")
    pair.write("shown", "a")
    assert "[####################] 100%" in pair.shell.terminal(pair.line("run --exit shown"))


@pytest.mark.slow
def test_kills_of_mirrors_and_leaders_lose_and_repeat_nothing(make_cluster):
    pair = Pair(*(make_cluster(tls=False, **CONFIG).start() for _ in range(2)))
    pair.source.create_topic("load", 3)
    load = Load(pair.source, "load")

    def wait_for_copy():
        load.wait_for_progress()
        end = load.count()
        wait_for(lambda: pair.ours.end_offset("load") >= end, "the mirror goes on")

    for cluster in (pair.source, pair.target):
        with pair.following("load") as (_, output), pair.shell.start(pair.line("run load")) as second:
            try:
                wait_for_copy()
            finally:
                second.kill()
            leader = cluster.leader_of("load")
            leader.kill()
            wait_for_copy()
            leader.start()
            assert "stopped" not in output()
        cluster.wait_until_ready()
    load.stop()
    pair.shell(pair.line("promote"))
    assert read_all(pair.target, "load") == read_all(pair.source, "load") == load.acknowledged


# ---- Groups ----

def test_commits_lose_their_epoch_are_clamped_and_follow_a_reset(pair):
    for topic in ("read", "unmirrored"):
        pair.source.create_topic(topic)
    pair.write("read", *"abcdef")
    pair.source.tool("topic", "trim", "read", "--before", 2)
    commit(pair.theirs, "inside", "read", 4, committed_leader_epoch=1, committed_metadata="note")
    commit(pair.theirs, "inside", "unmirrored", 0)
    commit(pair.theirs, "below", "read", 1)
    commit(pair.theirs, "beyond", "read", 100)
    pair.catch_up("read")
    assert [committed(pair.ours, group, "read") for group in ("inside", "below", "beyond")] == [(4, -1, "note"), (2, -1, ""), (6, -1, "")]
    commit(pair.theirs, "inside", "read", 3)
    pair.catch_up("read")
    assert committed(pair.ours, "inside", "read")[0] == 3


def test_a_group_that_has_moved_to_the_target_is_not_set_back(pair):
    pair.source.create_topic("moved")
    pair.write("moved", *"abcd")
    commit(pair.theirs, "early", "moved", 1)
    pair.catch_up("moved")
    assert pair.shell("flotilla consume moved --group early --count 2") == "b\nc\n"
    wait_for(lambda: pair.shell.json("flotilla group describe early")["state"] == "Empty", "an empty group")
    pair.catch_up("moved")
    assert committed(pair.ours, "early", "moved")[0] == 3


# ---- Two histories ----

def test_a_topic_that_is_made_anew_stops_and_the_others_go_on(pair):
    for topic in ("anew", "beside"):
        pair.source.create_topic(topic)
    pair.write("anew", "old")
    with pair.following("anew beside") as (_, output):
        pair.wait_for_values("anew", ["old"])
        pair.source.tool("topic", "delete", "anew")
        wait_for(lambda: "anew is left out, because the source has no such topic" in output(), "the message")
        pair.source.create_topic("anew")
        pair.write("anew", "new", "newer")
        wait_for(lambda: pair.status("anew")["state"] == "stopped", "the stop")
        pair.write("beside", "a")
        pair.wait_for_values("beside", ["a"])
        assert output().count("anew is stopped: the source has deleted the topic and made another") == 1
    assert "anew is stopped" in pair.refusal("promote anew")
    assert "made another" in pair.shell.run("flotilla mirror status").stdout
    assert pair.ours.read("anew") == ["old"]
    pair.shell("flotilla topic delete anew")
    pair.catch_up("anew")
    assert pair.ours.read("anew") == ["new", "newer"]


class Disk:
    """Puts the source's data directory back, so that its topics keep their ids and lose records."""

    def __init__(self, source):
        self.source = source
        self.directory = source.brokers[1].directory
        self.copy(self.directory, source.directory / "saved")

    def copy(self, origin, place):
        assert self.source.brokers[1].stop() == 0
        shutil.rmtree(place, ignore_errors=True)
        shutil.copytree(origin, place)
        self.source.start()

    def put_back(self):
        self.copy(self.source.directory / "saved", self.directory)


@pytest.mark.parametrize("is_running", [False, True])
def test_a_source_that_truncates_stops_its_topics(own_pair, is_running):
    pair, topics = own_pair, {"shorter": [], "as-long": ["x", "y"], "longer": ["x", "y", "z"]}
    for topic in (*topics, "whole"):
        pair.source.create_topic(topic)
        pair.write(topic, "a")
    disk = Disk(pair.source)
    for topic in topics:
        pair.write(topic, "b", "c")
    with pair.following("") as (process, output):
        wait_for(lambda: "caught up" in output(), "the first copy")
        process.send_signal(signal.SIGSTOP if is_running else signal.SIGKILL)
        disk.put_back()
        for topic, values in {**topics, "whole": ["b"]}.items():
            pair.write(topic, *values)
        process.send_signal(signal.SIGCONT)
        if not is_running:
            assert "longer is stopped: the source has truncated partition 0" in pair.refusal("run --exit")
        pair.wait_for_values("whole", ["a", "b"])
        for topic in topics:
            wait_for(lambda topic=topic: pair.status(topic)["state"] == "stopped", f"the stop of {topic}")
            assert pair.ours.read(topic) == ["a", "b", "c"]
    assert pair.shell("flotilla mirror promote --force longer") == "promoted longer\n"
    assert mirrored.try_produce(pair.ours, "longer", batch(["d"]))["base_offset"] == 3


def test_the_epoch_shows_a_truncation_that_compaction_has_hidden(own_pair):
    pair = own_pair
    log = CompactedLog(pair.source, "hidden")
    log.write("a")
    disk = Disk(pair.source)
    log.write("b")
    pair.catch_up("hidden")
    disk.put_back()
    pair.source.kill_and_restart()
    log.newest.pop("b")
    log.write("x")
    log.make("plain")
    assert 1 not in [record.offset for record in pair.theirs.records("hidden")]
    assert "no longer has the record that was copied from offset 1" in pair.refusal("run --exit")
    assert pair.ours.end_offset("hidden") == 2


def test_a_topic_of_the_target_is_left_alone(pair):
    for cluster in (pair.source, pair.target):
        cluster.create_topic("taken")
    pair.source.create_topic("foreign")
    mirrored.create(pair.ours, "foreign")
    pair.write("taken", "a")
    messages = pair.refusal("run --exit taken foreign absent")
    for text in ("was never a mirror", "mirrors another source", "absent is left out"):
        assert text in messages
    assert pair.ours.read("taken") == []
    assert "no mirror topic" in pair.shell.refusal("flotilla mirror promote --force taken")


# ---- Verify ----

@pytest.mark.parametrize(("policy", "copies", "verdict"), [
    ("delete", {0: "a", 1: "x", 2: "c"}, "offset 1 differs"),
    ("delete", {0: "a", 2: "c"}, "offset 1 is missing in the target"),
    ("compact", {1: "b", 2: "c"}, None),
    ("compact", {0: "a", 2: "c"}, "offset 1 is missing in the target"),
    ("delete", {0: "a", 1: "b", 2: "c", 3: "d"}, "offset 3 is missing in the source"),
])
def test_verify_names_the_first_difference(pair, topic_name, policy, copies, verdict):
    keys = [b"twice", b"once", b"twice", b"more"]
    now_ms = int(time.time() * 1000)
    pair.source.create_topic(topic_name, config=f"cleanup.policy={policy}")
    pair.catch_up(topic_name)
    for key, value in zip(keys, "abc", strict=False):
        pair.write(topic_name, value, key=key, first_timestamp=now_ms)
    batches = [mirrored.plain(offset, value, key=keys[offset], first_timestamp=now_ms) for offset, value in copies.items()]
    mirrored.append(pair.ours, topic_name, *batches, source=configs(pair.ours, topic_name)["mirror.source"])
    result = pair.shell.run(pair.line(f"verify {topic_name}"))
    assert result.returncode == (FAILED if verdict else 0)
    assert (verdict or "equal") in result.stderr + result.stdout


@pytest.mark.parametrize(("copies", "verdict"), [
    ((0, 1, 2, 3), None),
    ((0, 3), None),
    ((0, 1, 3), "offset 1 lacks the marker of its transaction in the target"),
    ((1, 2, 3), "offset 0 is missing in the target"),
])
def test_verify_knows_that_an_aborted_record_needs_its_marker_and_replaces_nothing(pair, topic_name, copies, verdict):
    pair.source.create_topic(topic_name, config="cleanup.policy=compact")
    pair.catch_up(topic_name)
    pair.write(topic_name, "old", key=b"key")
    producer = Producer(pair.theirs, topic_name).init()
    producer.send(topic_name, ["new"], key=b"key")
    producer.abort()
    pair.theirs.read_settled(topic_name)
    pair.write(topic_name, "end", key=b"other")
    batches = [each[:12] + bytes(4) + each[12:] for each in without_epochs(pair.theirs.fetch(topic_name)["records"])]
    mirrored.append(pair.ours, topic_name, *(batches[offset] for offset in copies), source=configs(pair.ours, topic_name)["mirror.source"])
    result = pair.shell.run(pair.line(f"verify {topic_name}"))
    assert result.returncode == (FAILED if verdict else 0)
    assert (verdict or "equal") in result.stderr + result.stdout


def test_verify_changes_nothing_and_counts_lag(pair):
    pair.source.create_topic("behind")
    assert "0 in the target and 1 in the source" in pair.refusal("verify behind")
    pair.catch_up("behind")
    pair.write("behind", "a", "b")
    result = pair.shell.run(pair.line("verify behind --wait 0s -o json"))
    assert result.returncode == FAILED
    assert json.loads(result.stdout)[0].items() >= {"records": 0, "lag": 2, "result": "behind"}.items()
    pair.source.tool("topic", "configure", "behind", "retention.ms=-1")
    assert "retention.ms is not that of the source" in pair.refusal("verify behind")


def test_verify_begins_again_when_both_sides_delete_unread_records(pair):
    pair.source.create_topic("overtaken")
    pair.write("overtaken", *"abcde")
    pair.catch_up("overtaken")
    pair.source.tool("fault", "add", "--name", "held", "--api", "Fetch", "--topic", "overtaken", "--error", "NOT_LEADER_OR_FOLLOWER")
    with pair.shell.background(pair.line("verify overtaken -o json")) as (process, output):
        pair.source.tool("fault", "wait", "held")
        for cluster in (pair.source, pair.target):
            cluster.tool("topic", "trim", "overtaken", "--before", 2)
        pair.source.tool("fault", "clear", "held")
        assert process.wait(PATIENCE_SECONDS) == 0
        assert json.loads(output())[0].items() >= {"records": 3, "result": "equal"}.items()


@pytest.mark.parametrize("side", ["source", "target"])
def test_verify_fails_when_it_cannot_read_a_side(pair, topic_name, side):
    pair.source.create_topic(topic_name)
    pair.write(topic_name, "a")
    pair.catch_up(topic_name)
    getattr(pair, side).tool("fault", "add", "--api", "Fetch", "--topic", topic_name, "--error", "UNKNOWN_SERVER_ERROR")
    assert f"{topic_name}-0 could not be compared" in pair.refusal(f"verify {topic_name}")


# ---- Promotion and status ----

def test_promote_waits_for_transactions_and_members_and_copies_the_rest(pair):
    pair.source.create_topic("switch")
    pair.write("switch", "a")
    producer = Producer(pair.theirs, "switch").init()
    producer.send("switch", ["b"])
    assert "switch has an open transaction" in pair.refusal("promote switch --wait 0s")
    producer.commit()
    pair.theirs.read_settled("switch")
    producer.send_offset("reader", "switch", 1)
    assert "the group reader has" in pair.refusal("promote switch --wait 0s")
    producer.commit()
    wait_for(lambda: pair.theirs.group_offset("reader", "switch") == 1, "the commit")
    member = pair.source.start_tool("consume", "switch", "--group", "reader")
    try:
        wait_for(lambda: "Stable" in pair.source.tool("group", "list").stdout, "a member")
        assert "the group reader has members" in pair.refusal("promote switch --wait 0s")
    finally:
        member.terminate()
        member.wait()
    assert pair.shell(pair.line("promote switch")) == "promoted switch\n"
    assert committed(pair.ours, "reader", "switch")[0] == committed(pair.theirs, "reader", "switch")[0]
    assert mirrored.try_produce(pair.ours, "switch", batch(["c"]))["base_offset"] == 3
    assert pair.ours.read("switch") == ["a", "b", "c"]


def test_status_metrics_and_view_show_the_lag(pair):
    broker = pair.target.brokers[1]
    mirrored.create(pair.ours, "watched")
    assert pair.status("watched").items() >= {"state": "waiting", "lag": None, "source": mirrored.SOURCE}.items()
    mirrored.append(pair.ours, "watched", mirrored.plain(0, "a", "b"), source_end_offset=9)
    assert pair.status("watched")["lag"] == 7
    wait_for(lambda: 'flotilla_mirror_lag_records{topic="watched"} 7\n' in broker.get("/metrics"), "the metric")
    assert 'flotilla_mirror_silent_seconds{topic="watched"}' in broker.get("/metrics")
    pair.target.tool("topic", "configure", "watched", "mirror.error=why")
    wait_for(lambda: 'flotilla_mirror_stopped{topic="watched"} 1\n' in broker.get("/metrics"), "the stop")

    def shown():
        rows = [row["mirror"] for row in broker.status("/v1/topics")["topics"] if row["name"] == "watched"]
        return rows and rows[0].items() >= {"source": mirrored.SOURCE, "lag": 7, "error": "why"}.items() and rows[0]["heard_ms"] > 0
    wait_for(shown, "the view")
    assert "watched: why" in pair.shell.run("flotilla mirror status").stdout
    pair.shell("flotilla mirror promote --force watched")
    wait_for(lambda: 'flotilla_mirror_stopped{topic="watched"}' not in broker.get("/metrics"), "the end of the metric")
    assert "only a mirror topic" in pair.shell.refusal("flotilla topic configure watched mirror.error=why")


def test_wrong_command_lines_are_refused(pair):
    for line, status, text in (("run", USAGE, "needs the source"), ("promote", USAGE, "either --from"),
                               ("promote --force --from x", USAGE, "either --from"),
                               ("run --from x --regex '('", USAGE, "no regular expression"),
                               ("verify --from-profile absent", USAGE, "absent"),
                               (f"run --from {pair.target.bootstrap}", FAILED, "the same cluster")):
        assert text in pair.shell.refusal(f"flotilla mirror {line}", status)


# ---- TLS, SASL and ACLs ----

def test_both_sides_have_their_own_tls_and_login_and_acls_are_copied(make_cluster):
    clusters = {name: make_cluster(size=1, tls=True, authorization="true", **CONFIG) for name in ("old", "new")}
    shell = Shell(clusters["new"])
    for name, cluster in clusters.items():
        certs = cluster.directory / "certs"
        cluster.tool("cert", "listener", "a", "--hosts", "127.0.0.1", "--directory", certs)
        secure(cluster, main={"tls_certificate": certs / "listener-a.pem", "tls_key": certs / "listener-a.key",
                              "sasl": ["SCRAM-SHA-512"]}).start()
        shell(f"flotilla profile set {name} -b {cluster.bootstrap} --tls-ca {certs}/ca.pem --user {ADMIN} "
              f"--password-file {cluster.directory}/admin.password")
        wait_for(lambda name=name: shell.run(f"flotilla -P {name} user list").returncode == 0, "a login")
    shell("flotilla -P old topic create secret; seq 3 | flotilla -P old produce secret")
    shell("flotilla -P old acl add reader --allow consumer --topic secret --group readers")
    for name, grants in RIGHTS.items():
        password = clusters[name].directory / "admin.password"
        shell(f"flotilla -P {name} user create mover --new-password-file {password}")
        for grant in grants:
            shell(f"flotilla -P {name} acl add mover --allow {grant}")
    mover = f"flotilla -P new --user mover --password-file {password} mirror"
    shell("flotilla -P old queue configure readers errors.deadletterqueue.topic.name=dlq.a")
    shell("flotilla -P new acl add mover --allow describe-configs,alter-configs --group readers")
    shell("flotilla -P old acl add mover --allow describe-configs --group readers --cluster")
    shell("flotilla -P old group reset-offsets readers --topic secret --to 2; flotilla profile set old --user mover")
    refusal = shell.refusal(f"{mover} run --exit --from {clusters['old'].bootstrap}")
    assert "the source" in refusal and "wants TLS" in refusal and "--from-profile" in refusal
    shell(f"{mover} run --exit --from-profile old")
    assert "User:reader" not in shell("flotilla -P new acl list")
    shell(f"flotilla -P old --user {ADMIN} --password-file {password} queue configure readers errors.deadletterqueue.topic.name=dlq.b")
    shell(f"{mover} run --exit --from-profile old; {mover} verify --from-profile old")
    clusters["new"].brokers[1].wait_for_log(f"errors.deadletterqueue.author=User:{ADMIN} from 127.0.0.1")
    as_admin = f"flotilla -P old --user {ADMIN} --password-file {password}"
    shell("flotilla -P new acl add mover --deny write --topic dlq.closed")
    shell(f"{as_admin} queue configure readers errors.deadletterqueue.topic.name=dlq.closed errors.deadletterqueue.author=User:root")
    assert "errors.deadletterqueue" in shell.refusal(f"{mover} run --exit --from-profile old")
    assert not clusters["new"].brokers[1].log_has("author=User:root")
    shell(f"{as_admin} queue configure readers errors.deadletterqueue.topic.name=dlq.b")
    shell(f"flotilla -P old --user {ADMIN} --password-file {password} topic add-partitions secret --total 2")
    shell(f"{mover} run --exit --acls --from-profile old; {mover} status; {mover} verify --from-profile old")
    assert shell.json("flotilla -P new acl list reader") == shell.json("flotilla -P old acl list reader") != []
    shell(f"flotilla -P old --user {ADMIN} --password-file {password} acl add mover --deny describe --group readers")
    assert "the group readers is left out" in shell(f"{mover} run --exit --from-profile old 2>&1")
    shell(f"{mover} promote --force")
    assert shell("flotilla -P new consume secret --group readers --count 1") == "3\n"
