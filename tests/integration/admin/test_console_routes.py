"""The console's routes show records of all brokers within bounds, and only to HTTP clients with the right."""
import base64
import concurrent.futures
import contextlib
import http.client
import json
import signal
import time
import urllib.parse

import confluent_kafka
import pytest
from kafka.partitioner import murmur2
from certificate_authority import replace_file
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from secured import SASL_WITHOUT_TLS, SaslClient, secure
from admin.test_admin_port import ALLOW, ALTER, DESCRIBE, LISTED, TOKEN, add_acl, basic

READ, TOPIC = 3, 2
BEGIN_MS = int(time.time() * 1000) - 3_600_000


def dial(broker):
    return contextlib.closing(http.client.HTTPConnection(broker.admin, timeout=PATIENCE_SECONDS))


def exchange(connection, path, body=None, login=None, headers=None):
    sent = {"Content-Type": "application/json", **({"Authorization": login} if login else {}), **(headers or {})}
    connection.request("GET" if body is None else "POST", path,
                       json.dumps(body) if isinstance(body, dict) else body, sent)
    answer = connection.getresponse()
    answer.text = answer.read().decode()
    answer.json = json.loads(answer.text) if answer.headers["Content-Type"] == "application/json" else None
    return answer


def ask(broker, *arguments, **options):
    with dial(broker) as connection:
        return exchange(connection, *arguments, **options)


def read(broker, topic, login=None, **query):
    """Returns a page of records as soon as all partitions have a leader."""
    def attempt():
        answer = ask(broker, "/v1/records?" + urllib.parse.urlencode({"topic": topic, **query}), login=login)
        assert answer.status in (200, 404, 503, 504), answer.text
        return answer.status == 200 and all("error" not in each for each in answer.json["partitions"]) and answer.json
    return wait_for(attempt, f"records of {topic}")


def texts(page):
    return [record["value"]["text"] for record in page["records"]]


def edge(page, name):
    return ",".join(str(partition[name]) for partition in page["partitions"])


def produce(cluster, topic, records, compression="none"):
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "compression.type": compression,
                                         "enable.idempotence": True, "message.max.bytes": 100_000_000})
    errors = []
    for record in records:
        producer.produce(topic, **record, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(PATIENCE_SECONDS) == 0
    assert not any(errors)


def numbered(numbers):
    return [{"value": str(n), "partition": n * n % 7 % 3, "timestamp": BEGIN_MS + n} for n in numbers]


def words(*bounds):
    return [str(n) for n in range(*bounds)]


def guard_admin_ports(cluster):
    for broker in cluster.brokers.values():
        own = {"name": "web", "for": "admin", "address": broker.admin, **SASL_WITHOUT_TLS}
        broker.extra["listeners"] = json.dumps([*json.loads(broker.extra["listeners"]), own])
        broker.start()
    for broker in cluster.brokers.values():
        wait_for(broker.is_ready, "readiness")
        wait_for(lambda broker=broker: [row["live"] for row in (ask(broker, "/v1/cluster", login=basic()).json or {})
                                        .get("brokers", [])] == [True] * len(cluster.brokers), "all brokers")
    return cluster


# ---- Records ----

@pytest.fixture(scope="module")
def spread(shared_cluster):
    """A topic of which each broker holds only a part."""
    shared_cluster.create_topic("console-spread", partitions=3, replication=1)
    produce(shared_cluster, "console-spread", numbered(range(300)))
    return "console-spread"


def test_every_broker_shows_the_newest_records_and_those_of_a_time_or_an_offset(shared_cluster, spread):
    for broker in shared_cluster.brokers.values():
        assert texts(read(broker, spread)) == words(250, 300)
        assert texts(read(broker, spread, time_ms=BEGIN_MS + 17, limit=5)) == words(17, 22)
        assert texts(read(broker, spread, partition=0, offset=2, limit=2)) == ["14", "21"]
        assert texts(read(broker, spread, time_ms=BEGIN_MS + 300)) == texts(read(broker, spread, offset=999)) == []


def test_pages_leave_no_gap_and_repeat_nothing_in_both_directions(shared_cluster, spread):
    broker = shared_cluster.brokers[1]
    seen, page = [], read(broker, spread, offset=0, limit=37)
    while page["records"]:
        seen, page = seen + texts(page), read(broker, spread, offset=edge(page, "to"), limit=37)
    assert seen == words(300)
    seen, page = [], read(broker, spread, limit=37)
    while page["records"]:
        seen, page = texts(page) + seen, read(broker, spread, before=edge(page, "from"), limit=37)
    assert seen == words(300)


def test_a_follower_gets_all_new_records_or_a_marked_sample(shared_cluster, topic_name):
    broker = shared_cluster.brokers[2]
    shared_cluster.create_topic(topic_name, partitions=3)
    page = read(broker, topic_name)
    produce(shared_cluster, topic_name, numbered(range(20)))
    page = read(broker, topic_name, follow=edge(page, "to"))
    assert (texts(page), page["limited"]) == (words(20), False)
    produce(shared_cluster, topic_name, numbered(range(20, 500)))
    page = read(broker, topic_name, follow=edge(page, "to"))
    assert (texts(page)[-1], page["limited"]) == ("499", True)
    assert texts(read(broker, topic_name, follow=edge(page, "to"))) == []


@pytest.mark.parametrize("compression", ["none", "gzip", "snappy", "lz4", "zstd"])
def test_text_bytes_null_and_headers_arrive_as_they_were_sent(shared_cluster, topic_name, compression):
    shared_cluster.create_topic(topic_name, replication=1)
    produce(shared_cluster, topic_name, [{"key": b"\xff\0", "value": "€" * 1000, "headers": [("a", "1"), ("a", None)]},
                                         {"key": "", "value": None}], compression)
    for broker in shared_cluster.brokers.values():
        first, second = read(broker, topic_name)["records"]
        assert base64.b64decode(first["key"]["base64"]) == b"\xff\0"
        assert first["value"] == {"text": "€" * 682, "bytes": 3000, "cut": True}
        assert [(each["key"]["text"], each["value"] and each["value"]["text"]) for each in first["headers"]] == [
            ("a", "1"), ("a", None)]
        assert (second["key"]["text"], second["value"]) == ("", None)


def test_huge_records_give_a_shorter_page_that_still_ends_with_the_newest(shared_cluster, topic_name):
    shared_cluster.create_topic(topic_name, replication=1)
    produce(shared_cluster, topic_name, [{"value": f"{n:02}" * 450_000} for n in range(24)])
    for broker in shared_cluster.brokers.values():
        page = read(broker, topic_name, bytes=2)
        assert (texts(page)[-1], page["limited"]) == ("23", True)
        assert len(page["records"]) < 24
        assert texts(read(broker, topic_name, offset=1, limit=1, bytes=1 << 20)) == ["01" * 450_000]
    shared_cluster.tool("topic", "delete", topic_name)


def test_wrong_queries_are_refused_with_a_reason(shared_cluster, spread):
    broker = shared_cluster.brokers[1]
    for query, status in [("limit=0", 400), ("limit=201", 400), ("bytes=1048576", 400), ("offset=x", 400),
                          ("offset=1&time_ms=1", 400), ("partition=0-100", 400), ("partition=3", 404)]:
        answer = ask(broker, f"/v1/records?topic={spread}&{query}")
        assert (answer.status, list(answer.json)) == (status, ["error"]), query
    assert [ask(broker, "/v1/records" + query).status for query in ("", "?topic=", "?topic=%ff")] == [400, 404, 404]


def test_a_hung_leader_spares_other_partitions_and_readers_do_not_hinder_a_stop(make_cluster):
    cluster = make_cluster().start()
    cluster.create_topic("parts", partitions=3, replication=1)
    produce(cluster, "parts", numbered(range(30)))
    hung, broker = cluster.leader_of("parts", 0), cluster.leader_of("parts", 1)
    read(broker, "parts")
    hung.pause()
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        answers = list(pool.map(lambda _: ask(broker, "/v1/records?topic=parts"), range(12)))
        page = next(answer.json for answer in answers if answer.status == 200)
        assert "error" in page["partitions"][0]
        assert "1" in texts(page)
        assert all(answer.status == 200 or "busy" in answer.text for answer in answers)
        hung.process.send_signal(signal.SIGCONT)
        readers = [pool.submit(ask, broker, "/v1/records?topic=parts") for _ in range(1000)]
        readers[20].result()
        assert broker.stop() == 0


# ---- A port without a login ----

def test_only_a_browser_gets_the_page_and_keeps_its_connection(shared_cluster):
    broker = shared_cluster.brokers[1]
    assert ask(broker, "/").text.startswith("no such page; there are /metrics /healthz /readyz /v1/cluster /v1/raft")
    page = ask(broker, "/", headers={"Accept": "text/html"})
    assert page.text.startswith("<!doctype html>")
    assert "default-src 'none'" in page.headers["Content-Security-Policy"]
    assert ask(broker, "/metrics").will_close
    assert not ask(broker, "/metrics", headers={"Connection": "keep-alive"}).will_close


def test_kept_connections_do_not_fill_the_port(shared_cluster):
    with contextlib.ExitStack() as stack:
        answers = [exchange(stack.enter_context(dial(shared_cluster.brokers[2])), "/v1/session",
                            headers={"Connection": "keep-alive"}) for _ in range(80)]
        assert 0 < sum(not answer.will_close for answer in answers) <= 24


def test_an_open_port_changes_nothing_and_shows_no_records_to_other_sites(shared_cluster, spread):
    broker = shared_cluster.brokers[1]
    for path in ("/v1/topics", "/v1/records", "/v1/rewind", "/v1/redrive"):
        assert ask(broker, path, b"", login=basic()).status == 403
    for headers in ({"Host": "192.0.2.1"}, {"Sec-Fetch-Site": "cross-site"}, {"X-Forwarded-For": "192.0.2.1"}):
        assert ask(broker, f"/v1/records?topic={spread}", headers=headers).status == 403
        assert ask(broker, "/v1/cluster", headers=headers).status == 200


def test_an_open_port_answers_only_under_known_host_names(make_cluster):
    broker = make_cluster(size=1, tls=False, admin_host_names="[proxy.test]").start().brokers[1]
    paths = {word.rstrip(",") for word in ask(broker, "/nothing").text.split() if word.startswith("/")}
    assert {"/", "/metrics", "/v1/topics", "/v1/records"} < paths

    def open_paths(host):
        headers = {"Host": host, "Accept": "text/html", "X-Forwarded-For": "192.0.2.1"}
        return {path for path in paths if ask(broker, path, headers=headers).status != 403}

    assert open_paths("rebound.test:9644") == {"/healthz", "/readyz"}
    assert open_paths("proxy.test:8080") == open_paths("localhost") == paths - {
        f"/v1/{name}" for name in ("records", "dead-letters", "transactions", "configs", "users", "acls", "quotas")}


def test_no_open_port_shows_the_records_of_a_broker_whose_clients_log_in(make_cluster):
    cluster = secure(make_cluster(size=2, console_open_messages="true"))
    strict, lax = cluster.brokers.values()
    lax.extra["listeners"] = json.dumps([{"name": "sasl", "address": lax.kafka}])
    cluster.start()
    with SaslClient(lax.kafka_port) as client:
        client.ask("create_topics", 5, timeout_ms=30000, topics=[{
            "name": "secret", "num_partitions": -1, "replication_factor": -1,
            "assignments": [{"partition_index": 0, "broker_ids": [strict.number]}]}])
    assert "Clients must log in" in ask(strict, "/v1/records?topic=secret").json["error"]
    wait_for(lambda: "only clients that log in" in ask(lax, "/v1/records?topic=secret").text, "the leader's refusal")


# ---- A port with a login ----

@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    directory = tmp_path_factory.mktemp("guarded")
    cluster = secure(Cluster(directory, authorization="true",
                             admin_tokens_file=replace_file(directory / "tokens", TOKEN.encode())))
    try:
        yield guard_admin_ports(cluster)
    finally:
        cluster.end()


def fill_topic(cluster, name):
    """Creates a topic on a single broker, and sends a record through each broker."""
    created = ask(cluster.brokers[1], "/v1/topics", {"name": name, "replication_factor": 1, "partitions": 1}, basic())
    assert created.status == 201, created.text
    for number, broker in cluster.brokers.items():
        read(broker, name, basic())
        sent = ask(broker, "/v1/records", {"topic": name, "key": "k", "value": str(number)}, basic())
        assert sent.json == {"partition": 0, "offset": number - 1}


def test_an_administrator_creates_sends_and_rewinds_through_every_broker(guarded):
    fill_topic(guarded, "made")
    with SaslClient(guarded.brokers[1].kafka_port).log_in() as client:
        wait_for(lambda: client.ask("find_coordinator", 2, key="g/1")["error_code"] == 0, "a coordinator")
    times = [record["time_ms"] for record in read(guarded.brokers[1], "made", basic())["records"]]
    targets = [("latest", 3), ("earliest", 0), (times[-1], times.index(times[-1]))]
    for broker, (target, offset) in zip(guarded.brokers.values(), targets, strict=True):
        def is_rewound(broker=broker, target=target, offset=offset):
            answer = ask(broker, "/v1/rewind", {"group": "g/1", "topic": "made", "to": target}, basic())
            group = ask(broker, "/v1/groups?name=g/1", login=basic()).json
            return answer.json.get("offsets") == [row["committed"] for row in group.get("partitions", [])] == [offset]
        wait_for(is_rewound, f"the group at {target}")
        assert ask(broker, "/v1/topics", {"name": "made"}, basic()).status == 409
    wait_for(lambda: 'offsets of a group" principal="User:admin"' in guarded.all_logs(), "the audit line")


def test_a_message_goes_to_the_partition_of_its_key_on_demand(guarded):
    def partition(**fields):
        return ask(broker, "/v1/records", {"topic": "keyed", "value": "v", **fields}, basic()).json.get("partition")

    broker = guarded.brokers[1]
    assert ask(broker, "/v1/topics", {"name": "keyed", "replication_factor": 1, "partitions": 5}, basic()).status == 201
    read(broker, "keyed", basic())
    keys = ["a", "user-7", "käse", ""]
    assert [partition(key=key, partition="by_key") for key in keys] == [
        (murmur2(key.encode()) & 0x7fffffff) % 5 for key in keys]
    assert [partition(key="a"), partition(partition="by_key"), partition(partition="3")] == [0, 0, None]


def test_the_acls_of_the_topic_hold_on_every_broker(guarded):
    fill_topic(guarded, "private")
    ann = basic("ann", "secret")

    def statuses(path, body=None, login=ann):
        return {ask(broker, path, body, login).status for broker in guarded.brokers.values()}

    def allow(operation):
        client.ask("create_acls", 3, creations=[{
            "resource_type": TOPIC, "resource_name": "private", "resource_pattern_type": 3, "principal": "User:ann",
            "host": "127.0.0.1", "operation": operation, "permission_type": ALLOW}])

    with SaslClient(guarded.brokers[1].kafka_port).log_in() as client:
        client.set_password("ann", "secret")
        allow(DESCRIBE)
        add_acl(client, "ann", DESCRIBE)
        wait_for(lambda: statuses("/v1/session") == {200}, "the new user")
        assert ask(guarded.brokers[1], "/v1/session", login=ann).json["may_change"] is False
        assert statuses("/v1/records?topic=private") == statuses("/v1/records?topic=unknown") == {403}
        add_acl(client, "ann", ALTER)
        allow(READ)
        wait_for(lambda: statuses("/v1/records?topic=private") == {200}, "the right to read")
        wait_for(lambda: statuses("/v1/topics", {}) == {400}, "the right to change")
    assert statuses("/v1/records", {"topic": "private", "value": "x"}) == {403}
    assert statuses("/v1/topics", {"name": "hers"}) == {403}
    assert statuses("/v1/rewind", {"group": "g", "topic": "private", "to": "latest"}) == {403}
    assert statuses("/v1/records?topic=private", login=LISTED) == {403}
    assert statuses("/v1/records?topic=private", login=None) == {401}


def test_forged_and_malformed_changes_are_refused(guarded):
    broker = guarded.brokers[1]
    for headers in ({"Origin": "http://other.test"}, {"Sec-Fetch-Site": "same-site"}, {"Content-Type": "text/plain"}):
        assert ask(broker, "/v1/topics", b"", basic(), headers).status == 403
    for path, body in [("topics", b""), ("topics", b"[" * 9999), ("topics", {"name": "a b"}),
                       ("topics", {"name": "x" * 40000}), ("topics", {"name": "a", "partitions": 2**32 + 1}),
                       ("topics", {"name": "a", "partition": 1}), ("topics", {"name": "a", "configs": {"b": 1}}),
                       ("topics", {"name": "a", "configs": {"retention.ms": "soon"}}),
                       ("records", {"topic": "a", "value": 1}), ("rewind", {"group": "g", "topic": "a", "to": -1})]:
        answer = ask(broker, f"/v1/{path}", body, basic())
        assert (answer.status, list(answer.json)) == (400, ["error"]), body
    assert ask(broker, "/v1/topics", b"", basic(), {"Content-Length": "262145"}).status == 413


def test_a_kept_connection_is_no_login(guarded):
    broker, bob, keep = guarded.brokers[1], basic("bob", "old"), {"Connection": "keep-alive"}
    with SaslClient(broker.kafka_port).log_in() as client, dial(broker) as connection:
        def session(login):
            return exchange(connection, "/v1/session", login=login, headers=keep)

        client.set_password("bob", "old")
        add_acl(client, "bob", DESCRIBE)
        wait_for(lambda: session(bob).status == 200, "the new user")
        assert [session(login).json["user"] for login in (basic(), LISTED, basic(), bob)] == [
            "admin", None, "admin", "bob"]
        assert [session(login).status for login in (None, bob, basic("bob", "guess"), bob)] == [401, 200, 401, 200]
        client.set_password("bob", "new")
        wait_for(lambda: ask(broker, "/v1/session", login=basic("bob", "new")).status == 200, "the new password")
        assert session(bob).status == 401
