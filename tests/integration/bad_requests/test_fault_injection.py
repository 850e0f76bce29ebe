"""With fault_injection, a broker fails on command, and only as the command says."""
import concurrent.futures
import contextlib
import itertools
import json
import select
import subprocess
import time

import confluent_kafka
import pytest
from cluster import BUILD, PATIENCE_SECONDS, Cluster, wait_for
from members import UNKNOWN_MEMBER, ClassicMember, Member, describe
from messages import Client, batch, schema
from rights import GROUP, TOPIC, TRANSACTION, errors_in, probes
from secured import SASL_WITHOUT_TLS, SaslClient, secure
from admin.test_admin_port import basic
from access.test_authorization import BEFORE_AUTHENTICATION, Site, serve
from admin.test_console_routes import dial, guard_admin_ports
from transactional import TRANSACTIONAL_ID_NOT_FOUND, Brokers, Producer

ERROR, OTHER_ERROR = 44, 19  # POLICY_VIOLATION, NOT_ENOUGH_REPLICAS
PRODUCER_FENCED = 90
FOR_EVER_MS = 600000
DAY_MS = 86400000
# These requests are refused as a whole, or name no topic that could get an error.
WITHOUT_PARTS = {"produce with wrong acks", "fetch as a replica", "metadata of all topics", "describe_topic_partitions of all topics"}
SELECTORS = {TOPIC: "topic", GROUP: "group", TRANSACTION: "transactional_id"}


def call(broker, method, path="", body=None, **headers):
    """Returns the status, and the JSON document or the text."""
    with dial(broker) as connection:
        connection.request(method, "/v1/faults" + path, json.dumps(body) if isinstance(body, dict) else body,
                           {"Content-Type": "application/json", **headers})
        answer = connection.getresponse()
        text = answer.read().decode()
        return answer.status, json.loads(text) if answer.headers["Content-Type"] == "application/json" else text


def succeed(broker, method, path="", body=None):
    status, document = call(broker, method, path, body)
    assert status in (200, 201), document
    return document


def victim_of(broker):
    client = Client(broker.kafka_port)
    client.client_id = b"victim"
    return client


class Lab(Site):
    """One broker.  Rules strike the client `victim`, and spare `admin`."""

    def __init__(self, cluster, closing):
        self.cluster, self.broker = cluster, cluster.brokers[1]
        self.admin = closing.enter_context(Client(self.broker.kafka_port))
        self.admins = [self.admin]
        self.victim = closing.enter_context(victim_of(self.broker))
        self.brokers = Brokers.of(cluster)
        self.versions = {row["api_key"]: range(row["min_version"], row["max_version"] + 1)
                         for row in self.admin.ask("api_versions", 0)["api_keys"]}
        for name in ("recommission_broker", "alter_backups", "describe_backups", "restore_metadata", "restore_schemas",
                     "mirror_append", "balance_cluster", "drain_broker", "claim_archive"):
            self.versions[schema(name).type] = range(1)
        self.brokers.describe("makes the coordinator")
        self.brokers.group_offset("makes the coordinator", "any")

    def add(self, **rule):
        return succeed(self.broker, "POST", body={"client_id": "victim", **rule})["name"]

    def hits(self, name, wanted=0):
        return succeed(self.broker, "GET", f"?name={name}&hits={wanted}&timeout_ms=25000")["hits"]

    def clear(self):
        succeed(self.broker, "DELETE")

    def create(self, topic, partitions=2, **configs):
        answer = self.admin.ask("create_topics", 7, timeout_ms=60000, topics=[
            {"name": topic, "num_partitions": partitions, "replication_factor": 1,
             "configs": [{"name": key.replace("_", "."), "value": value} for key, value in configs.items()]}])
        assert not errors_in(answer)
        assert self.ends(topic, partitions) == [0] * partitions
        return answer["topics"][0]["topic_id"]

    def ends(self, topic, partitions=2):
        return [self.brokers.end_offset(topic, partition) for partition in range(partitions)]

    def every_request(self, topics, group):
        """Returns (API, newest version, fields) for each API that the broker serves."""
        requests = [(probe.api, self.versions_of(probe)[-1], probe.body) for probe in probes(topics, group)]
        requests += [(api, self.versions[schema(api).type][-1], {}) for api in sorted(BEFORE_AUTHENTICATION)]
        assert {schema(api).type for api, _, _ in requests} == set(self.versions)
        return requests


@pytest.fixture(scope="module")
def shared_lab(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("faults"), size=1, tls=False, fault_injection="true", auto_create_topics="true",
                      offsets_topic_partitions=1, transaction_topic_partitions=1, group_initial_rebalance_delay_ms=0,
                      retention_check_ms=DAY_MS // 24, compaction_check_ms=DAY_MS // 24)
    with contextlib.ExitStack() as closing:
        closing.callback(cluster.end)
        yield Lab(cluster.start(), closing)


@pytest.fixture
def lab(shared_lab):
    yield shared_lab
    shared_lab.clear()


def produce(*parts, acks=-1, value="v"):
    return {"acks": acks, "timeout_ms": 10000, "topic_data": [
        {"name": topic, "partition_data": [{"index": index, "records": batch([value])}]} for topic, index in parts]}


def partition_errors(answer):
    """Returns the error of each partition, in the order of the response."""
    if isinstance(answer, list):
        return [error for each in answer for error in partition_errors(each)]
    if not isinstance(answer, dict):
        return []
    if {"index", "partition", "partition_index"} & set(answer):
        return [answer.get("error_code", answer.get("partition_error_code"))]
    return partition_errors(list(answer.values()))


# ---- Every API ----

def test_an_error_strikes_every_api_in_every_version_and_nothing_changes(lab):
    topics = lab.prepare("erring", "erring")
    before = lab.state("erring", "erring")
    for api in {api for api, _, _ in lab.every_request(topics, "erring")}:
        lab.add(api=schema(api).name, error=ERROR)
    for probe in probes(topics, "erring"):
        if probe.name in WITHOUT_PARTS:
            continue
        for version in lab.versions_of(probe):
            answer = lab.victim.ask(probe.api, version, **probe.body)
            if probe.api != "describe_log_dirs" or version >= 3:  # earlier versions have no place for the error
                assert errors_in(answer) == {ERROR}, (probe.name, version)
            assert "Authorization" not in str(answer), (probe.name, version)
    for api in BEFORE_AUTHENTICATION:
        assert lab.victim.ask(api, 1)["error_code"] == ERROR
    assert lab.state("erring", "erring") == before


def test_every_api_is_selected_by_each_name_that_it_needs_a_right_on(lab):
    topics = lab.prepare("named", "named")
    before = lab.state("named", "named")
    for probe in probes(topics, "named"):
        names = {SELECTORS[resource]: "named" for resource, _ in probe.needs if resource in SELECTORS}
        if "group" in names:
            names["group"] = probe.body.get("group_id", "named")
        if "topic" in names:
            names["topic"] += {"metadata that creates": "-auto", "create_topics": "-new"}.get(probe.name, "")
        for selection in [{key: name} for key, name in names.items()] + [names] * (len(names) > 1):
            lab.add(name="other", api=schema(probe.api).name, error=OTHER_ERROR, **{**selection, next(iter(selection)): "other"})
            lab.add(name="meant", api=schema(probe.api).name, error=ERROR, **selection)
            answer = lab.victim.ask(probe.api, lab.versions_of(probe)[-1], **probe.body)
            if probe.name not in WITHOUT_PARTS:
                assert ERROR in errors_in(answer), (probe.name, selection, answer)
            assert (lab.hits("other"), lab.hits("meant")) == (0, 1), (probe.name, selection)
    assert lab.state("named", "named") == before


def test_every_api_can_be_closed_delayed_and_lose_its_response(lab):
    topics = lab.prepare("dropped", "dropped")
    requests = lab.every_request(topics, "dropped")
    before = lab.state("dropped", "dropped")
    for action in ("close", "lose_response"):
        assert lab.state("dropped", "dropped") == before
        lab.add(name="rule", **{action: True})
        for api, version, fields in requests:
            with victim_of(lab.broker) as victim:
                victim.post(api, version, **fields)
                assert victim.is_closed(), (action, api)
        assert lab.hits("rule") == len(requests)
    left = {row["name"] for row in lab.admin.ask("metadata", 12, topics=None)["topics"]}
    assert "dropped-new" in left and "dropped" not in left

    lab.add(name="rule", delay_ms=FOR_EVER_MS)
    with contextlib.ExitStack() as closing:
        victims = [closing.enter_context(victim_of(lab.broker)) for _ in requests]
        for victim, (api, version, fields) in zip(victims, requests, strict=True):
            victim.post(api, version, **fields)
        assert lab.hits("rule", len(requests)) == len(requests)
        assert select.select([victim.socket for victim in victims], [], [], 0)[0] == []
        lab.clear()
        for victim, (api, version, _) in zip(victims, requests, strict=True):
            victim.take(api, version)


# ---- Parts of a request ----

def test_an_error_for_one_partition_spares_the_others_in_every_api_that_takes_it(lab):
    lab.create("parts")
    producer = Producer(lab.brokers, "parts", protocol=2).init()
    assert not errors_in(lab.admin.ask("produce", 9, **produce(("parts", 0), ("parts", 1))))

    def both(key="partition_index", topic_key="name", **fields):
        return [{topic_key: "parts", "partitions": [{key: index, **fields} for index in (0, 1)]}]

    indexes = [{"name": "parts", "partition_indexes": [0, 1]}]
    commit = {"group_id": "parts", "topics": both(committed_offset=1)}
    requests = {
        "produce": (9, produce(("parts", 0), ("parts", 1))),
        "fetch": (12, {"max_wait_ms": 30000, "min_bytes": 1 << 20, "topics": both("partition", "topic", partition_max_bytes=999)}),
        "list_offsets": (6, {"replica_id": -1, "topics": both(timestamp=-1)}),
        "offset_for_leader_epoch": (4, {"replica_id": -1, "topics": both("partition", "topic")}),
        "delete_records": (2, {"timeout_ms": 10000, "topics": both(offset=1)}),
        "describe_producers": (0, {"topics": indexes}),
        "offset_commit": (8, commit),
        "offset_fetch": (7, {"group_id": "parts", "topics": indexes}),
        "txn_offset_commit": (5, {**commit, **producer.identity, "group_id": "parts-txn"}),
        "offset_delete": (0, {"group_id": "parts", "topics": both()}),
        "add_partitions_to_txn": (3, {**{f"v3_and_below_{key}": value for key, value in producer.identity.items()},
                                      "v3_and_below_topics": [{"name": "parts", "partitions": [0, 1]}]}),
    }
    accepted = {api for api in {probe.api for probe in probes({}, "")} if call(lab.broker, "POST", body={
        "api": schema(api).name, "client_id": "victim", "topic": "parts", "partition": 1, "error": ERROR})[0] == 201}
    assert accepted == {*requests, "share_fetch", "share_acknowledge"}  # the next test has these two
    for api, (version, fields) in requests.items():
        not_attempted = 55 if api == "add_partitions_to_txn" else 0  # adds all partitions or none
        assert partition_errors(lab.victim.ask(api, version, **fields)) == [not_attempted, ERROR], api
        if api == "offset_commit":
            assert [lab.brokers.group_offset("parts", "parts", index) for index in (0, 1)] == [1, -1]
    assert lab.ends("parts") == [2, 1]
    assert [lab.brokers.fetch("parts", index, 1)["log_start_offset"] for index in (0, 1)] == [1, 0]


def test_an_error_for_one_partition_of_a_share_session_spares_the_other(lab):
    topic_id = lab.create("queue")
    for api in ("ShareFetch", "ShareAcknowledge"):
        lab.add(api=api, group="queue", topic="queue", partition=1, error=ERROR)

    def errors(api, epoch, **partition):
        answer = lab.victim.ask(api, 1, group_id="queue", member_id="member", share_session_epoch=epoch, topics=[
            {"topic_id": topic_id, "partitions": [{"partition_index": index, **partition} for index in (0, 1)]}])
        return [each["partition_index"] for topic in answer["responses"] for each in topic["partitions"] if each["error_code"] == ERROR]

    assert errors("share_fetch", 0) == [1]
    assert errors("share_acknowledge", 1, acknowledgement_batches=[{"acknowledge_types": [1]}]) == [1]


def test_several_rules_share_a_request_and_each_counts_it_once(lab):
    for topic in ("shared-a", "shared-b", "shared-c"):
        lab.create(topic)
    first = lab.add(api="Produce", topic="shared-a", count=1, error=ERROR)
    second = lab.add(api="Produce", topic="shared-a", count=1, error=OTHER_ERROR)
    lab.add(api="Produce", topic="shared-b", partition=0, error="NOT_ENOUGH_REPLICAS")
    request = produce(("shared-a", 0), ("shared-a", 1), ("shared-b", 0), ("shared-b", 1), ("shared-c", 0))
    assert [partition_errors(lab.victim.ask("produce", 9, **request)) for _ in range(3)] == [
        [error, error, OTHER_ERROR, 0, 0] for error in (ERROR, OTHER_ERROR, 0)]
    assert (lab.hits(first), lab.hits(second)) == (1, 1)
    assert [lab.ends(f"shared-{letter}") for letter in "abc"] == [[1, 1], [0, 3], [3, 0]]


def test_a_rule_strikes_the_partitions_that_only_a_fetch_session_names(lab):
    lab.create("session")
    opened = lab.victim.ask("fetch", 12, session_epoch=0, topics=[
        {"topic": "session", "partitions": [{"partition": index, "partition_max_bytes": 999} for index in (0, 1)]}])
    lab.add(api="Fetch", topic="session", partition=1, count=1, error=ERROR)
    answer = lab.victim.ask("fetch", 12, session_id=opened["session_id"], session_epoch=1)
    assert [(each["partition_index"], each["error_code"]) for each in answer["responses"][0]["partitions"]] == [(1, ERROR)]


def test_a_count_holds_for_all_shards_together(lab):
    name = lab.add(api="ListGroups", count=25, error=ERROR)
    with contextlib.ExitStack() as closing:
        victims = [closing.enter_context(victim_of(lab.broker)) for _ in range(8)]
        for victim in victims:
            victim.send(b"".join(victim.encode("list_groups", 0) for _ in range(10)))
        errors = [victim.take("list_groups", 0)["error_code"] for victim in victims for _ in range(10)]
    assert errors.count(ERROR) == lab.hits(name) == 25


# ---- Order ----

@pytest.mark.parametrize(("action", "stored"), [("close", []), ("lose_response", ["2"])])
def test_no_request_takes_effect_behind_a_closed_connection(lab, topic_name, action, stored):
    first, second = topic_name + "-1", topic_name + "-2"
    lab.create(first)
    lab.create(second)
    lab.add(api="Produce", topic=second, count=1, **{action: True})
    with victim_of(lab.broker) as victim:
        victim.send(b"".join(victim.encode("produce", 9, **produce((topic, 0), value=value))
                             for topic, value in ((first, "1"), (second, "2"), (second, "3"), (first, "4"))))
        assert not errors_in(victim.take("produce", 9))
        assert victim.is_closed()
    for topic in (first, second):  # behind whatever the victim has appended
        assert lab.admin.produce(topic, batch(["end"]))["error_code"] == 0
    assert (lab.brokers.read(first), lab.brokers.read(second)) == (["1", "end"], [*stored, "end"])


def test_a_delayed_response_keeps_its_place_and_its_records(lab):
    lab.create("late")
    lab.add(topic="late", count=2, delay_ms=30)
    began = time.monotonic()
    lab.victim.post("produce", 9, **produce(("late", 0), value="first"))
    lab.victim.post("fetch", 12, topics=[{"topic": "late", "partitions": [{"partition_max_bytes": 999}]}])
    lab.victim.post("produce", 9, **produce(("late", 0)))
    assert lab.victim.take("produce", 9)["responses"][0]["partition_responses"][0]["base_offset"] == 0
    assert b"first" in lab.victim.take("fetch", 12)["responses"][0]["partitions"][0]["records"]
    assert time.monotonic() - began >= 0.06  # a lower bound, which a slow machine keeps too
    assert lab.victim.take("produce", 9)["responses"][0]["partition_responses"][0]["base_offset"] == 1


@pytest.mark.parametrize(("is_idempotent", "copies"), [(True, 1), (False, 2)])
def test_a_lost_response_makes_a_duplicate_unless_the_producer_is_idempotent(lab, topic_name, is_idempotent, copies):
    lab.create(topic_name)
    name = lab.add(api="Produce", topic=topic_name, count=1, lose_response=True)
    producer = confluent_kafka.Producer({"bootstrap.servers": lab.cluster.bootstrap, "client.id": "victim",
                                         "enable.idempotence": is_idempotent, "retry.backoff.ms": 10})
    producer.produce(topic_name, "once", partition=0)
    assert producer.flush(PATIENCE_SECONDS) == 0
    assert lab.hits(name) == 1
    assert lab.brokers.read(topic_name) == ["once"] * copies


# ---- The routes ----

def test_a_wait_for_hits_blocks_no_other_caller(lab):
    name = lab.add(api="ListGroups", delay_ms=0)
    assert call(lab.broker, "GET", f"?name={name}&hits=1&timeout_ms=0") == (504, {"error": "The rule has had 0 of 1 hits."})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(lab.hits, name, 2)
        for count in (1, 2):
            assert not waiting.done()
            assert lab.victim.ask("list_groups", 0)["error_code"] == 0
            assert succeed(lab.broker, "GET")["rules"] == [
                {"name": name, "api": "ListGroups", "client_id": "victim", "delay_ms": 0, "hits": count}]
        assert waiting.result() == 2
    assert succeed(lab.broker, "DELETE", f"?name={name}") == {"removed": 1}
    assert call(lab.broker, "GET", f"?name={name}")[0] == 404


def test_a_wrong_rule_is_refused_with_its_reason(lab):
    for body, reason in [
        ("[]", "JSON object"), ("", "JSON object"), ({"api": "Produce"}, "exactly one"),
        ({"close": True, "delay_ms": 1}, "exactly one"), ({"close": False}, "must be true"),
        ({"error": ERROR}, "needs an api"), ({"api": "Produce", "error": "NONE"}, "an error of Kafka"),
        ({"api": "RaftFrame", "close": True}, "that clients use"), ({"topics": "t", "close": True}, "topics must be left out"),
        ({"partition": 0, "close": True}, "needs a topic"), ({"count": 0, "close": True}, "count must be"),
        ({"name": "a b", "close": True}, "name must be"), ({"delay_ms": FOR_EVER_MS + 1}, "delay_ms must be"),
        ({"api": "Heartbeat", "topic": "t", "close": True}, "cannot select by topic"),
        ({"api": "Metadata", "topic": "t", "partition": 0, "close": True}, "cannot select by partition"),
    ]:
        status, document = call(lab.broker, "POST", body=body)
        assert status == 400 and reason in document["error"], body
    assert succeed(lab.broker, "GET")["rules"] == []
    for _ in range(256):
        lab.add(close=True)
    assert call(lab.broker, "POST", body={"close": True})[0] == 409
    assert call(lab.broker, "DELETE", "?id=1")[0] == 400  # a mistyped parameter must not remove all
    assert succeed(lab.broker, "DELETE") == {"removed": 256}


def test_the_log_and_the_console_show_the_switch_and_other_sites_are_refused(lab):
    lab.broker.wait_for_log("Fault injection is on")
    assert lab.broker.status("/v1/session")["fault_injection"] is True
    for headers in ({"Origin": "http://other.example"}, {"Sec-Fetch-Site": "cross-site"}, {"Content-Type": "text/plain"},
                    {"Host": "rebound.example", "Origin": "http://rebound.example"}):
        assert call(lab.broker, "POST", body={"close": True}, **headers)[0] == 403, headers
    assert call(lab.broker, "DELETE", Origin="http://other.example")[0] == 403
    assert succeed(lab.broker, "GET")["rules"] == []


def test_without_the_switch_the_routes_do_not_exist_and_no_request_sets_it(shared_cluster):
    broker = shared_cluster.brokers[1]
    with Client(broker.kafka_port) as client:
        for name, key in itertools.product(("", "1"), ("fault_injection", "fault.injection")):
            assert errors_in(client.ask("incremental_alter_configs", 1, resources=[
                {"resource_type": 4, "resource_name": name, "configs": [{"name": key, "value": "true"}]}]))
    assert [call(broker, method, body="{}")[0] for method in ("GET", "POST", "DELETE")] == [404, 405, 405]
    assert broker.status("/v1/session")["fault_injection"] is False
    result = shared_cluster.tool("fault", "add", "--close", check=False)
    assert result.returncode == 1 and "without fault_injection" in result.stderr


def test_a_secured_broker_takes_faults_only_from_an_administrator(make_cluster):
    cluster = secure(make_cluster(size=1, tls=False, fault_injection="true", authorization="true"), sasl=SASL_WITHOUT_TLS).start()
    broker = cluster.brokers[1]
    assert [call(broker, method, body={"close": True})[0] for method in ("GET", "POST", "DELETE")] == [403] * 3
    with SaslClient(broker.kafka_port).log_in() as admin:
        admin.set_password("ann", "ann-secret")
    assert broker.stop() == 0
    guard_admin_ports(cluster)
    rule = {"api": "SaslAuthenticate", "count": 1, "close": True}
    assert call(broker, "POST", body=rule)[0] == 401
    assert call(broker, "POST", body=rule, Authorization=basic("ann", "ann-secret"))[0] == 403
    assert call(broker, "POST", body=rule, Authorization=basic())[0] == 201
    assert call(broker, "POST", body={"api": "SaslHandshake", "delay_ms": 1}, Authorization=basic())[0] == 201
    with SaslClient(broker.kafka_port) as client, pytest.raises((EOFError, ConnectionError)):
        client.log_in()
    with SaslClient(broker.kafka_port).log_in() as admin:
        assert call(broker, "POST", body={"delay_ms": FOR_EVER_MS, "name": "held"}, Authorization=basic())[0] == 201
        admin.post("list_groups", 0)
        assert call(broker, "GET", "?name=held&hits=1&timeout_ms=25000", Authorization=basic())[0] == 200
        assert broker.stop() == 0  # a stop does not wait for a delay


# ---- Events ----

def test_the_clock_makes_records_expire_and_a_cleaning_removes_them_at_once(lab):
    lab.create("aging", 1, retention_ms=str(DAY_MS))
    assert lab.admin.produce("aging", batch(["old"], first_timestamp=int(time.time() * 1000)))["error_code"] == 0
    member = Member(lab.brokers, "aging", "aging").beat()
    lab.cluster.tool("fault", "clean", "aging")
    assert lab.brokers.read("aging") == ["old"]
    assert lab.cluster.tool("fault", "advance-clock", "--by", "2d").stdout == "the clock of ages is 2d ahead\n"
    lab.cluster.tool("fault", "clean", "aging")
    assert lab.brokers.fetch("aging", offset=1)["log_start_offset"] == 1
    member.beat()  # its session has another clock
    lab.clear()
    assert succeed(lab.broker, "GET")["clock_ahead_ms"] == 0
    assert call(lab.broker, "POST", "/clean", {"topic": "absent"})[0] == 404


def test_the_clock_ages_a_segment_that_was_written_before_and_after_a_restart(make_cluster):
    cluster = make_cluster(size=1, fault_injection="true").start()
    cluster.tool("topic", "create", "aging", "-p", 1)
    cluster.tool("produce", "aging", "-v", "before")
    assert cluster.brokers[1].stop() == 0
    cluster.start().tool("produce", "aging", "-v", "after")
    cluster.tool("fault", "advance-clock", "--by", "8d")
    cluster.tool("fault", "clean", "aging")
    assert cluster.tool("consume", "aging", "--exit").stdout == ""


def test_the_clock_makes_committed_offsets_expire(lab):
    lab.prepare("forgetful", "forgetful")
    assert succeed(lab.broker, "POST", "/clock", {"advance_ms": 8 * DAY_MS}) == {"clock_ahead_ms": 8 * DAY_MS}
    wait_for(lambda: lab.brokers.group_offset("forgetful", "forgetful") == -1, "the end of the offset")
    assert call(lab.broker, "POST", "/clock", {"advance_ms": -1})[0] == 400


def test_the_clock_makes_transactional_ids_expire(lab):
    Producer(lab.brokers, "idle").init()
    succeed(lab.broker, "POST", "/clock", {"advance_ms": 8 * DAY_MS})
    wait_for(lambda: lab.brokers.describe("idle")["error_code"] == TRANSACTIONAL_ID_NOT_FOUND, "the end of the id")


def test_a_cleaning_compacts_all_closed_segments(lab):
    lab.create("keyed", 1, cleanup_policy="compact", min_cleanable_dirty_ratio="1", segment_bytes=str(1 << 20))
    for value in ("a", "b", "c" * 900000, "d" * 900000):
        assert lab.admin.produce("keyed", batch([value], key=b"k"))["error_code"] == 0
    succeed(lab.broker, "POST", "/clean", {"topic": "keyed"})
    assert [value[0] for value in lab.brokers.read("keyed")] == ["c", "d"]


@pytest.fixture(scope="module")
def trio(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("trio"), tls=False, fault_injection="true", group_initial_rebalance_delay_ms=0,
                      offsets_topic_partitions=1, transaction_topic_partitions=1, leader_balance="false")
    with contextlib.ExitStack() as closing:
        closing.callback(cluster.end)
        cluster.start().create_topic("events")
        yield cluster


def test_every_broker_moves_leaders_expires_members_and_aborts_transactions(trio):
    brokers = Brokers.of(trio)
    for number, broker in trio.brokers.items():
        brokers.end_offset("events")
        wanted = number % 3 + 1
        assert succeed(broker, "POST", "/leader", {"topic": "events", "to": wanted}) == {"leader": wanted}
        broker.wait_for_log("Fault injection has moved a leader")

        modern, classic = Member(brokers, f"modern-{number}", "events").beat(), ClassicMember(brokers, f"classic-{number}", "events", 1)
        wait_for(lambda classic=classic: classic.beat() or classic.owned, "an assignment")
        for member in (modern, classic):
            succeed(broker, "POST", "/member", {"group": member.group, "member": member.id})
            assert call(broker, "POST", "/member", {"group": member.group, "member": member.id})[0] == 404
        assert modern.ask()["error_code"] == classic.ask("heartbeat", 4, generation_id=classic.generation)["error_code"] == UNKNOWN_MEMBER

        producer = Producer(brokers, f"txn-{number}").init()
        assert call(broker, "POST", "/transaction", {"transactional_id": producer.transactional_id})[0] == 409
        producer.send("events", ["aborted"])
        succeed(broker, "POST", "/transaction", {"transactional_id": producer.transactional_id})
        assert producer.try_end(True) == PRODUCER_FENCED
    assert brokers.read_settled("events") == []
    assert any(each.log_has("as requested") for each in trio.brokers.values())
    assert call(trio.brokers[1], "POST", "/leader", {"topic": "events", "to": 9})[0] == 409
    assert call(trio.brokers[1], "POST", "/transaction", {"transactional_id": "absent"})[0] == 404


def test_a_rule_stays_on_its_broker_and_the_tool_reaches_all(trio):
    with contextlib.ExitStack() as closing:
        victims = [closing.enter_context(victim_of(broker)) for broker in trio.brokers.values()]
        succeed(trio.brokers[2], "POST", body={"api": "ListGroups", "error": ERROR})
        assert [ERROR in errors_in(victim.ask("list_groups", 0)) for victim in victims] == [False, True, False]

        name = trio.tool("fault", "add", "--api", "CreateTopics", "-t", "refused", "-n", 9, "--error", "POLICY_VIOLATION").stdout.strip()
        assert trio.tool("fault", "wait", name, "--timeout-ms", 200, check=False).returncode == 1
        for victim in victims:  # two of them forward the request
            assert errors_in(serve([victim], "create_topics", 7, timeout_ms=60000, topics=[
                {"name": "refused", "num_partitions": 1, "replication_factor": 1}])) == {ERROR}
        assert trio.tool("fault", "wait", name, "--hits", 3).stdout == f"hits of {name}: 3\n"
    assert [row["broker"] for row in json.loads(trio.tool("fault", "list", "--output", "json").stdout) if row["name"] == name] == [1, 2, 3]
    assert trio.tool("fault", "clear", name).stdout == "rules removed: 3\n"
    assert "no such rule" in trio.tool("fault", "wait", name, check=False).stderr
    trio.tool("fault", "clear")


def test_the_tool_causes_events_and_removes_a_rule_that_stops_all_clients(trio):
    brokers = Brokers.of(trio)
    member = Member(brokers, "by-tool", "events").beat()
    trio.tool("fault", "expire-member", "by-tool", member.id)
    assert describe(brokers, "by-tool")["members"] == []
    producer = Producer(brokers, "by-tool").init()
    producer.send("events", ["aborted"])
    trio.tool("fault", "abort-transaction", "by-tool")
    assert producer.try_end(True) == PRODUCER_FENCED
    assert trio.tool("fault", "move-leader", "events", "--to", 3).stdout == "broker 3 leads events-0\n"
    assert trio.tool("fault", "move-leader", "events").stdout.startswith("broker ")

    trio.tool("fault", "add", "--close")
    environment = {key: value for key, value in trio.tool_environment().items() if key != "FLOTILLA_ADMIN"}
    cleared = subprocess.run([BUILD / "flotilla", "fault", "clear"], env=environment, capture_output=True, text=True,
                             timeout=PATIENCE_SECONDS, check=True)
    assert cleared.stdout == "rules removed: 3\n"
