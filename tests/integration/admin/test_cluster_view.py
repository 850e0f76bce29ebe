"""Every broker shows the whole cluster, also the parts of which it holds no replica."""
import fcntl
import json
import os
import pty
import re
import select
import struct
import shutil
import subprocess
import termios
import time

import pytest
from cluster import BUILD, PATIENCE_SECONDS, Cluster, log_messages, wait_for
from levels import FLOOR, released_broker
from messages import Client, batch
from admin.test_admin_port import ALLOW, DESCRIBE, LISTED, Port, add_acl, basic
from watched import append, commit, commit_by, coordinator_of, create_on, join, samples, shown, until_done

FEW_GROUPS = {"offsets_topic_partitions": 5, "group_initial_rebalance_delay_ms": 0}
DOCUMENTS = [f"/v1/{name}" for name in ("health", "brokers", "topics", "partitions", "groups", "history")]
TOPIC, GROUP = 2, 3


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    five = Cluster(tmp_path_factory.mktemp("view"), size=5, **FEW_GROUPS)
    try:
        yield five.start()
    finally:
        five.end()


@pytest.fixture
def client(cluster):
    with Client(cluster.brokers[1].kafka_port) as connected:
        yield connected


def has_lag(records):
    return lambda row: row["lag"] == records and row["lag_seconds"] is not None


def oldest_unread(document):
    return round(document["time_ms"] / 1000 - document["group"]["lag_seconds"])


def health_with(broker, *codes):
    """Waits for exactly these problems.  The disk of the test's machine may be nearly full, and tests leave topics with one replica."""
    def look():
        health = broker.status("/v1/health")
        found = [each["code"] for each in health["problems"] if each["code"] not in ("disk_low", "fragile_topic")]
        return health if found == [*codes] else None
    return wait_for(look, f"the problems {codes}")


def test_lag_is_right_where_the_coordinator_has_no_replica(cluster, client):
    coordinator = coordinator_of(cluster, "far")
    holders = [number for number in cluster.brokers if number != coordinator.number][:3]
    create_on(client, "far", holders, holders[::-1])
    append(cluster, "far", 10, age_s=7200)
    hour_ago = append(cluster, "far", 10, age_s=3600)
    minute_ago = append(cluster, "far", 10, age_s=60)
    append(cluster, "far", 7, partition=1)
    commit(cluster, "far", "far", 15)
    commit(cluster, "far", "far", 5, 1)
    for broker in cluster.brokers.values():
        assert oldest_unread(shown(broker, "group", "far", has_lag(17))) == hour_ago
    topic = shown(coordinator, "topic", "far", lambda row: row["disk_bytes"] == 3 * row["bytes"] > 3 * 3700)
    assert [row["end_offset"] for row in topic["partitions"]] == [30, 7]
    assert (topic["topic"]["records"], topic["topic"]["groups"][0]["lag"]) == (37, 17)

    series = 'flotilla_consumer_group_lag_%s{group="far",topic="far"}'
    wait_for(lambda: [told[series % "records"] for told in map(samples, cluster.brokers.values())
                      if told.get(series % "seconds", 0) >= 3600] == [17], "the lag at one broker alone")

    with Client(cluster.leader_of("far").kafka_port) as leader:
        leader.ask("delete_records", 1, timeout_ms=30000,
                   topics=[{"name": "far", "partitions": [{"partition_index": 0, "offset": 20}]}])
    wait_for(lambda: oldest_unread(shown(coordinator, "group", "far", has_lag(12))) == minute_ago, "no deleted record")
    commit(cluster, "far", "far", 30)
    commit(cluster, "far", "far", 7, 1)
    group = shown(coordinator, "group", "far", has_lag(0))
    assert (group["group"]["progress"], group["group"]["lag_seconds"]) == ("caught_up", 0)
    assert group["history"]


def test_assigned_partitions_appear_without_a_commit(cluster, client):
    create_on(client, "assigned", [1], [2], [3])
    append(cluster, "assigned", 4)
    append(cluster, "assigned", 4, partition=1)
    commit(cluster, "stuck", "assigned", 1)
    member = join(cluster, "stuck", "assigned", [2, 1, 1, 0, 99, -1])
    group = shown(cluster.brokers[5], "group", "stuck", lambda row: row["uncommitted_partitions"] == 1)
    assert [(row["member"], row["committed"], row["lag"]) for row in group["partitions"]] == [
        (member, 1, 3), (member, None, None), (member, None, 0)]
    assert 0 <= time.time() - group["members"][0]["heard_ms"] / 1000 < 600
    assert group["group"]["uncommitted_records"] == 4
    series = 'flotilla_consumer_group_uncommitted_records{group="stuck",topic="assigned"}'
    wait_for(lambda: samples(coordinator_of(cluster, "stuck")).get(series) == 4, "the records without a commit")


def test_traffic_is_counted_by_topic_and_requests_are_timed(cluster, client):
    create_on(client, "busy", [1])
    append(cluster, "busy", 50)
    cluster.tool("consume", "busy", "--exit")
    size = len(batch(["x" * 100] * 50))
    names = ["produce_records_total", "produce_bytes_total", "fetch_bytes_total", "disk_bytes"]
    wait_for(lambda: [samples(cluster.brokers[1]).get(f'flotilla_topic_{name}{{topic="busy"}}') for name in names]
             == [50, size, size, size], "the traffic")
    told = samples(cluster.brokers[1])
    assert told['flotilla_request_duration_seconds_sum{request="Produce"}'] > 0
    assert 0 < told["flotilla_disk_free_bytes"] < told["flotilla_disk_usable_bytes"] <= told["flotilla_disk_size_bytes"]
    assert 10 < told["process_open_fds"] < told["process_max_fds"]
    shown(cluster.brokers[4], "topic", "busy", lambda row: append(cluster, "busy", 1) and row["records_in_per_second"])
    shown(cluster.brokers[4], "topic", "busy", lambda row: row["records_in_per_second"] == 0)


def test_the_log_says_who_has_changed_what(cluster, client):
    create_on(client, "audited", [1])
    client.ask("create_topics", 5, validate_only=True,
               topics=[{"name": "audited-trial", "num_partitions": 1, "replication_factor": 1}])
    client.ask("create_partitions", 1, timeout_ms=30000, topics=[{"name": "audited", "count": 2, "assignments": None}])
    for value in ("refused", "1000000"):
        client.ask("incremental_alter_configs", 0, resources=[
            {"resource_type": TOPIC, "resource_name": "audited", "configs": [{"name": "retention.ms", "value": value}]}])
    client.ask("alter_partition_reassignments", 0, topics=[
        {"name": "audited", "partitions": [{"partition_index": 0, "replicas": [1, 2]}]}])
    for offset in (5, 9, 2):
        commit(cluster, "audited\nlevel=error", "audited", offset)
    with Client(coordinator_of(cluster, "audited\nlevel=error").kafka_port) as coordinator:
        coordinator.ask("delete_groups", 1, groups_names=["audited\nlevel=error", "audited-unknown"])
    client.ask("delete_topics", 3, topic_names=["audited"], timeout_ms=30000)
    who = f"Change from 127.0.0.1:{client.socket.getsockname()[1]}: User:ANONYMOUS has "

    def changes():
        return sorted(line.split(" has ", 1)[1] for line in log_messages(cluster.all_logs())
                      if line.startswith("Change from") and "audited" in line)
    wait_for(lambda: who + "deleted topic audited" in cluster.all_logs() and len(changes()) >= 7, "all lines")
    assert changes() == [
        "configured topic audited: retention.ms=1000000",
        "created topic audited (partitions: 1, replication factor: 1)",
        r"deleted consumer group audited\nlevel=error",
        "deleted topic audited",
        "extended topic audited from 1 to 2 partitions",
        "ordered the move of audited-0 to brokers 1,2",
        r"rewound consumer group audited\nlevel=error: audited-0 to offset 2 (offsets in the request: 1)"]


def test_top_prints_a_frame_for_scripts_and_fills_a_terminal(cluster, client):
    create_on(client, "topmost", [1])
    append(cluster, "topmost", 1234)
    commit(cluster, "\x1b[2Jwipes", "topmost", 0)
    shown(cluster.brokers[1], "group", "\x1b[2Jwipes", has_lag(1234))
    text = cluster.tool("top").stdout
    assert re.search(r"PROGRESS +UNCOMMITTED\n\\x1b\[2Jwipes +0 +1,234 ", text) and "\x1b" not in text, text
    frame = json.loads(cluster.tool("top", "-o", "json").stdout)
    assert [row["id"] for row in frame["brokers"]] == [1, 2, 3, 4, 5]

    screen, terminal = pty.openpty()
    fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 16, 80, 0, 0))
    modes = termios.tcgetattr(terminal)
    top = subprocess.Popen([BUILD / "flotilla", "top"], stdin=terminal, stdout=terminal,
                           env=cluster.tool_environment() | {"TERM": "xterm"})
    try:
        drawn = b""
        while b"\x1b[?7h" not in drawn:
            assert select.select([screen], [], [], PATIENCE_SECONDS)[0]
            drawn += os.read(screen, 1)
        assert drawn.count(b"\n") < 16 and b" more" in drawn
        os.write(screen, b"q")
        assert top.wait(PATIENCE_SECONDS) == 0
        assert termios.tcgetattr(terminal) == modes
    finally:
        top.kill()
        os.close(screen)
        os.close(terminal)


def test_looking_wakes_no_raft_group(make_cluster):
    """Each group renews its quiet period every three seconds, so only a cluster with few groups is ever silent."""
    cluster = make_cluster(size=4, offsets_topic_partitions=1).start()
    with Client(cluster.brokers[1].kafka_port) as client:
        create_on(client, "resting", [1, 2, 3])
    coordinator_of(cluster, "resting")
    append(cluster, "resting", 2)
    commit(cluster, "resting", "resting", 1)

    def messages():
        return sum(samples(broker)['flotilla_raft_messages_total{direction="sent"}'] for broker in cluster.brokers.values())

    def looks_in_silence():
        before, now_ms = messages(), time.time() * 1000
        wait_for(lambda: shown(cluster.brokers[4], "group", "resting", has_lag(1))["time_ms"] > now_ms, "a new view")
        return messages() == before
    wait_for(looks_in_silence, "a view without a Raft message")


def test_lost_brokers_are_named_and_their_numbers_are_unknown(cluster, client):
    create_on(client, "alone", [5])
    create_on(client, "shared", [5, 2, 3])
    written = append(cluster, "alone", 8, age_s=500)
    commit(cluster, "left", "alone", 3)
    watcher, lost = cluster.brokers[1], cluster.brokers[5]
    health_with(watcher)
    lost.pause()
    try:
        wait_for(lambda: [each["broker"] for each in watcher.status("/v1/brokers")["missing"]] == [5], "a gap")
    finally:
        lost.kill()
    health = health_with(watcher, "leaderless_partitions", "broker_down", "under_replicated_partitions")
    assert (health["status"], health["complete"], health["brokers_live"]) == ("critical", False, 4)
    assert {"broker": 5, "reason": "is down"} in health["missing"]
    assert shown(watcher, "topic", "alone")["topic"]["records"] is None
    group = shown(watcher, "group", "left")["group"]
    assert (group["lag"], group["progress"]) == (None, "unknown")
    shown(watcher, "topic", "shared", lambda row: row["under_replicated_partitions"] == 1)
    lost.start()
    cluster.wait_until_ready()
    assert oldest_unread(shown(lost, "group", "left", has_lag(5))) == written  # read from the file
    health_with(watcher)


def test_a_broker_of_the_release_before_reports_like_the_others(make_cluster):
    mixed = make_cluster(founding_level=FLOOR, **FEW_GROUPS)
    mixed.brokers[3].program = released_broker()
    watcher = mixed.start().brokers[1]
    with Client(watcher.kafka_port) as client:
        create_on(client, "old", [3, 1, 2])
    written = append(mixed, "old", 9, age_s=100)
    commit(mixed, "readers", "old", 2)
    assert oldest_unread(shown(watcher, "group", "readers", has_lag(7))) == written
    assert health_with(watcher)["missing"] == []
    assert mixed.brokers[3].metric("flotilla_connections_total", 'result="bad_input"') == 0


def test_users_see_only_what_they_may_describe(make_cluster):
    port = Port(make_cluster(size=1, authorization="true", **FEW_GROUPS), sasl=["SCRAM-SHA-512"]).start()
    wait_for(lambda: port.status(basic()) == 200, "the first administrator")
    with port.administrator() as admin:
        until_done(lambda: admin.ask("find_coordinator", 1, key="any"), "a coordinator")
        for topic, count in (("open", 3), ("classified", 40)):
            create_on(admin, topic, [1])
            assert admin.produce(topic, batch(["x"] * count))["error_code"] == 0
            for group in ("open", "classified"):
                until_done(lambda group=group, topic=topic: commit_by(admin, group, topic, 0), "a commit")
        until_done(lambda: admin.ask("alter_share_group_offsets", 0, group_id="classified-queue"), "a share group")
        admin.set_password("guest", "guest-password")
        add_acl(admin, "guest", DESCRIBE)
        admin.ask("create_acls", 3, creations=[
            {"resource_type": kind, "resource_name": "open", "resource_pattern_type": 3, "principal": "User:guest",
             "host": "*", "operation": DESCRIBE, "permission_type": ALLOW} for kind in (TOPIC, GROUP)])
    guest = basic("guest", "guest-password")
    wait_for(lambda: port.ask(LISTED).text.count("\nflotilla_consumer_group_lag_records{") == 4, "all lags")
    assert json.loads(port.ask(LISTED, "/v1/groups?name=open").text)["group"]["lag"] == 43
    wait_for(lambda: "classified-queue" in port.ask(LISTED, "/v1/queues").text, "the queue")
    for path in [*DOCUMENTS, "/metrics", "/v1/queues", "/v1/topics?name=open", "/v1/groups?name=open"]:
        answer = port.ask(guest, path)
        assert answer.status == 200 and "classified" not in answer.text, path
        assert port.status(path=path) == 401
    group = json.loads(port.ask(guest, "/v1/groups?name=open").text)
    assert group["group"]["lag"] == group["history"][-1][1] == 3
    assert json.loads(port.ask(guest, "/v1/topics").text)["topics"][0]["retention_ms"] is None
    for kind in ("topics", "groups"):
        hidden, absent = (port.ask(guest, f"/v1/{kind}?name={name}") for name in ("classified", "absent"))
        assert (hidden.status, hidden.text) == (404, absent.text)
    port.broker.wait_for_log("User:admin has created topic classified")


def test_health_does_not_wait_for_the_connection_to_a_vanished_process(make_cluster):
    """The machine of broker 3 vanishes without closing its connections, and its disk comes back on another one."""
    cluster = make_cluster(size=3, tls=False)
    first, second, moving = cluster.brokers.values()
    cluster.extra["controllers"] = f"[1@{first.host}:{first.peer_port}, 2@{second.host}:{second.peer_port}]"
    cluster.start()
    wait_for(lambda: first.status("/v1/health")["status"] == "ok", "a healthy cluster")
    moving.pause()
    vanished = moving.process
    try:
        moving.process = None
        moving.directory = shutil.copytree(moving.directory, cluster.directory / "moved")
        moving.kafka_port, moving.peer_port, moving.admin_port = (cluster.ports.take() for _ in range(3))
        moving.start()
        first.wait_for_log(f"Connected to broker 3 at {moving.host}:{moving.peer_port}")
        wait_for(moving.is_ready, "broker 3 on its new machine")
        time.sleep(first.status("/v1/health")["refresh_ms"] / 1000)  # an earlier verdict is repeated so long
        wait_for(lambda: first.status("/v1/health")["status"] == "ok", "a healthy cluster again", seconds=12)
    finally:
        vanished.kill()
        vanished.wait()
