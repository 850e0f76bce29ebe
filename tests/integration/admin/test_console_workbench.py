"""The console's routes search topics, tell transactions, and administer the cluster under the ACLs of the HTTP client."""
import confluent_kafka
import pytest
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from secured import RefusedError, SaslClient, secure
from admin.test_admin_port import basic
from admin.test_console_routes import BEGIN_MS, ask, edge, guard_admin_ports, produce, read, texts


def change(broker, path, body, login=None):
    """Makes a change as soon as the cluster has the leaders for it."""
    def attempt():
        answer = ask(broker, f"/v1/{path}", body, login)
        assert answer.status in (200, 201, 503), answer.text
        return answer.status != 503
    wait_for(attempt, path)


def acl(user, operation, name, resource_type="Topic"):
    return {"permission": "Allow", "principal": f"User:{user}", "host": "*", "operation": operation,
            "resource_type": resource_type, "pattern": "Literal", "name": name}


def transaction(cluster, name, topic, value):
    """Returns a producer whose open transaction has written an old record."""
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": name,
                                         "transaction.timeout.ms": 900_000})
    producer.init_transactions(PATIENCE_SECONDS)
    producer.begin_transaction()
    producer.produce(topic, value, timestamp=BEGIN_MS)
    assert producer.flush(PATIENCE_SECONDS) == 0
    return producer


def search(broker, topic, **query):
    """Returns the values found, and the number of requests."""
    found, offsets = [], "0"
    for count in range(1, 100):
        page = read(broker, topic, offset=offsets, **query)
        found, offsets = found + texts(page), edge(page, "to")
        if offsets == edge(page, "end_offset"):
            return found, count
    raise AssertionError("the search does not end")


# ---- Search ----

def test_a_search_finds_keys_texts_and_headers(shared_cluster, topic_name):
    shared_cluster.create_topic(topic_name, partitions=3)
    produce(shared_cluster, topic_name, [
        *({"key": f"k{n % 100}", "value": f"v{n}", "headers": [("a", None), ("n", f"{n}=")]} for n in range(300)),
        {"value": "no key"}, {"key": "", "value": "empty key"}, {"key": "gone", "value": None}], "zstd")

    def found(**query):
        return sorted(search(shared_cluster.brokers[2], topic_name, limit=2, **query)[0])

    assert found(key="k7") == ["v107", "v207", "v7"]
    assert found(key="") == ["empty key"]
    assert found(contains="k99") == found(contains="99") == ["v199", "v299", "v99"]
    assert found(header="n=12=") == found(key="k12", contains="v12", header="a") == ["v12"]
    assert found(header="a=") == found(header="b") == found(contains="V1") == []
    assert ask(shared_cluster.brokers[2], f"/v1/records?topic={topic_name}&key=k7").status == 400


def test_a_search_goes_on_behind_the_budget_of_a_request(shared_cluster, topic_name):
    shared_cluster.create_topic(topic_name, partitions=2, replication=1)
    produce(shared_cluster, topic_name,
            [{"value": f"{n:02}" + "x" * 900_000 + "needle" * (n % 8 == 7), "partition": n % 2} for n in range(32)])
    found, requests = search(shared_cluster.brokers[1], topic_name, contains="needle", bytes=2)
    assert (found, requests > 1) == (["07", "15", "23", "31"], True)
    shared_cluster.tool("topic", "delete", topic_name)


# ---- Transactions ----

def test_every_broker_marks_transactions_and_names_the_one_that_holds_a_group_back(shared_cluster, topic_name):
    def marks(broker, **query):
        return {record["value"]["text"]: record["transaction"] for record in read(broker, topic_name, **query)["records"]}

    def is_held(broker):
        group = ask(broker, f"/v1/groups?name={topic_name}").json
        return group.get("group", {}).get("held_back_partitions") == 1 and group["partitions"][0]["held_back"]

    def set_group(target):
        done = shared_cluster.tool("group", "reset-offsets", topic_name, "-t", topic_name, "--to", target, check=False)
        return done.returncode == 0

    shared_cluster.create_topic(topic_name)
    first = transaction(shared_cluster, f"{topic_name}-1", topic_name, "aborted")
    second = transaction(shared_cluster, f"{topic_name}-2", topic_name, "committed")
    first.abort_transaction(PATIENCE_SECONDS)
    second.commit_transaction(PATIENCE_SECONDS)
    produce(shared_cluster, topic_name, [{"value": "plain", "timestamp": BEGIN_MS}])
    for producer, value in ((first, "again"), (second, "open")):
        producer.begin_transaction()
        producer.produce(topic_name, value, timestamp=BEGIN_MS)
        assert producer.flush(PATIENCE_SECONDS) == 0
    first.commit_transaction(PATIENCE_SECONDS)
    produce(shared_cluster, topic_name, [{"value": "late", "timestamp": BEGIN_MS}])
    settled = {"aborted": "aborted", "committed": "committed", "plain": None, "again": "committed"}
    for broker in shared_cluster.brokers.values():
        wait_for(lambda broker=broker: marks(broker) == settled | {"open": "open", "late": "held_back"}, "the marks")
    before, start = (read(broker, topic_name, offset=0, contains=text)["records"][0]["offset"] for text in ("again", "open"))
    wait_for(lambda: set_group(start), "a coordinator")
    for broker in shared_cluster.brokers.values():
        wait_for(lambda broker=broker: is_held(broker), "a group that is held back")
        wait_for(lambda broker=broker: [(row["transactional_id"], row["start_offset"]) for row in ask(
            broker, f"/v1/transactions?topic={topic_name}").json.get("transactions", [])] == [
                (f"{topic_name}-2", start)], "the transaction's id")
    for target in (before, start + 1):  # a committed record comes first; the consumer has not waited
        wait_for(lambda target=target: set_group(target), "a coordinator")
        wait_for(lambda target=target: [(row["committed"], row["held_back"], row["lag_seconds"] is None) for row in ask(
            broker, f"/v1/groups?name={topic_name}").json.get("partitions", [])] == [(target, False, False)], "a free group")
    second.abort_transaction(PATIENCE_SECONDS)
    wait_for(lambda: marks(broker) == settled | {"open": "aborted", "late": None}, "the last marks")


# ---- Changes ----

def test_a_trial_broker_takes_changes_only_from_its_own_page(make_cluster):
    broker = make_cluster(size=1, tls=False, console_open_changes="true").start().brokers[1]
    for headers in ({"Origin": "http://other.test"}, {"Sec-Fetch-Site": "same-site"}, {"Content-Type": "text/plain"},
                    {"X-Forwarded-For": "192.0.2.1"}, {"Host": "rebound.test"}, {"Host": "192.0.2.1"}):
        assert ask(broker, "/v1/topics", b"", headers=headers).status == 403, headers
    assert "localhost" in ask(broker, "/v1/session", headers={"Via": "proxy"}).json["changes_refused"]
    change(broker, "topics", {"name": "tried"})
    broker.wait_for_log("User:ANONYMOUS has created topic tried")


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    cluster = secure(Cluster(tmp_path_factory.mktemp("workbench"), size=2, authorization="true"))
    try:
        yield guard_admin_ports(cluster)
    finally:
        cluster.end()


def shows(cluster, path, expected, pick=lambda document: document):
    def is_shown(broker):
        answer = ask(broker, f"/v1/{path}", login=basic())
        return (pick(answer.json) if answer.status == 200 else answer.status) == expected
    wait_for(lambda: all(map(is_shown, cluster.brokers.values())), f"{expected} at {path}")


def test_configs_partitions_and_deletion_go_through_every_broker(guarded):
    def retention(document):
        return next((row["value"], row["source"]) for row in document["configs"] if row["name"] == "retention.ms")

    for number, broker in guarded.brokers.items():
        name = f"managed-{number}"
        change(broker, "topics", {"name": name, "partitions": 1}, basic())
        change(broker, "configs", {"topic": name, "configs": {"retention.ms": "5000"}}, basic())
        shows(guarded, f"configs?topic={name}", ("5000", "topic"), retention)
        change(broker, "configs", {"topic": name, "configs": {"retention.ms": None}}, basic())
        shows(guarded, f"configs?topic={name}", ("604800000", "default"), retention)
        change(broker, "partitions", {"topic": name, "partitions": 3}, basic())
        shows(guarded, f"topics?name={name}", 3, lambda document: len(document["partitions"]))
        assert ask(broker, "/v1/partitions", {"topic": name, "partitions": 2}, basic()).status == 400
        change(broker, "topics/delete", {"name": name}, basic())
        shows(guarded, f"configs?topic={name}", 404)
        wait_for(lambda name=name: f"User:admin has deleted topic {name}" in guarded.all_logs(), "the audit line")


def test_users_acls_and_quotas_are_set_listed_and_removed(guarded):
    broker, rule = guarded.brokers[2], acl("eve", "Write", "e", "TransactionalId") | {"pattern": "Prefixed"}
    entity = {"user": "eve", "client-id": None}

    def of_eve(name):
        return lambda document: [row for row in document[name] if "eve" in str(row)]

    for password in ("old-secret", "new-secret"):
        change(broker, "users", {"name": "eve", "password": password}, basic())
    change(broker, "acls", rule, basic())
    change(broker, "quotas", {"entity": entity, "quotas": {"producer_byte_rate": 1024}}, basic())
    shows(guarded, "users", [{"name": "eve", "mechanisms": ["SCRAM-SHA-256", "SCRAM-SHA-512"]}], of_eve("users"))
    shows(guarded, "acls", [rule], of_eve("acls"))
    shows(guarded, "quotas", [{"entity": entity, "quotas": {"producer_byte_rate": 1024}}], of_eve("entries"))
    for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512"):
        with SaslClient(broker.kafka_port) as client:
            client.log_in("eve", "new-secret", mechanism)
        with SaslClient(broker.kafka_port) as client, pytest.raises(RefusedError):
            client.log_in("eve", "old-secret", mechanism)
    assert ask(broker, "/v1/acls/delete", rule | {"pattern": "Literal"}, basic()).status == 404
    change(broker, "acls/delete", rule, basic())
    change(broker, "quotas", {"entity": entity, "quotas": {"producer_byte_rate": None}}, basic())
    change(broker, "users/delete", {"name": "eve"}, basic())
    for path, name in (("users", "users"), ("acls", "acls"), ("quotas", "entries")):
        shows(guarded, path, [], of_eve(name))
    assert ask(broker, "/v1/users/delete", {"name": "eve"}, basic()).status == 404
    wait_for(lambda: "User:admin has added the ACL: allow 'User:eve'" in guarded.all_logs(), "the audit line")
    assert "-secret" not in guarded.all_logs()


def test_malformed_changes_are_refused(guarded):
    rule = acl("x", "Read", "x")
    for path, body in [("configs", {"topic": "x", "configs": {"a": 1}}), ("configs", {"topic": "x", "configs": []}),
                       ("partitions", {"topic": "x", "partitions": 2**32 + 2}), ("topics/delete", {"name": "x" * 40000}),
                       ("users", {"name": "x", "password": ""}), ("users/delete", {}), ("acls", rule | {"more": 1}),
                       ("acls", rule | {"principal": "x"}), ("acls/delete", rule | {"operation": "Any"}),
                       ("quotas", {"entity": {"user": 1}, "quotas": {"producer_byte_rate": 1}}),
                       ("quotas", {"entity": {"user": "x"}, "quotas": dict.fromkeys("abcdefgh", 1)}),
                       ("quotas", {"entity": {"user": "x"}, "quotas": {"producer_byte_rate": -1}})]:
        answer = ask(guarded.brokers[1], f"/v1/{path}", body, basic())
        assert (answer.status, list(answer.json)) == (400, ["error"]), body


def test_a_user_sees_and_changes_only_what_the_acls_allow(guarded):
    broker, ann = guarded.brokers[1], basic("ann", "secret")

    def statuses(*paths):
        return {ask(broker, f"/v1/{path}", login=ann).status for path in paths}

    for name in ("hers", "theirs"):
        change(broker, "topics", {"name": name}, basic())
    change(broker, "users", {"name": "ann", "password": "secret"}, basic())
    change(broker, "acls", acl("ann", "Read", "hers"), basic())
    wait_for(lambda: statuses("session", "groups", "queues", "records?topic=hers", "transactions?topic=hers") == {200},
             "her pages")
    session = ask(broker, "/v1/session", login=ann).json
    assert (session["may_monitor"], session["may_change"]) == (False, False)
    assert [row["name"] for row in ask(broker, "/v1/topics", login=ann).json["topics"]] == ["hers"]
    assert statuses("topics?name=theirs") == {404}
    assert statuses("health", "brokers", "partitions", "history", "cluster", "raft", "users", "acls", "quotas",
                    "configs?topic=hers", "records?topic=theirs", "transactions?topic=theirs") == {403}
    assert ask(broker, "/metrics", login=ann).status == ask(broker, "/v1/acls", b"", ann).status == 403
    change(broker, "acls", acl("ann", "Alter", "kafka-cluster", "Cluster"), basic())
    wait_for(lambda: ask(broker, "/v1/session", login=ann).json["may_change"], "the right to change")
    for path, body in [("topics/delete", {"name": "hers"}), ("partitions", {"topic": "hers", "partitions": 9}),
                       ("configs", {"topic": "hers", "configs": {"retention.ms": "1"}}),
                       ("quotas", {"entity": {"user": "ann"}, "quotas": {"producer_byte_rate": 1}})]:
        assert ask(broker, f"/v1/{path}", body, ann).status == 403, path
