"""Users, ACLs and quotas as metadata: their requests, their life across restarts, and the first administrator."""
import hashlib
import math

import pytest
from cluster import SANITIZER, Cluster, log_messages, wait_for
from messages import Client
from secured import ADMIN, ADMIN_PASSWORD, PASSWORD_MECHANISMS, RefusedError, SaslClient, secure

ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
TOPIC, GROUP, CLUSTER = 2, 3, 4
READ, WRITE = 3, 4
DENY, ALLOW = 2, 3
EXACT, DEFAULT, SPECIFIED = 0, 1, 2
TIMED_OUT, TOPIC_DENIED, UNSUPPORTED_MECHANISM, UNSUPPORTED_VERSION, NOT_CONTROLLER = 7, 29, 33, 35, 41
INVALID_REQUEST, POLICY_VIOLATION, SECURITY_DISABLED, AUTHENTICATION_FAILED = 42, 44, 54, 58
NOT_FOUND, DUPLICATE, UNACCEPTABLE = 91, 92, 93


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    election_ms = 8000 if SANITIZER == "thread" else 1000  # there, the turn with megabytes of ACLs takes seconds
    cluster = secure(Cluster(tmp_path_factory.mktemp("security"), authorization="true", election_ms=election_ms))
    try:
        yield cluster.start()
    finally:
        print(cluster.all_logs()[-6000:])
        cluster.end()


@pytest.fixture
def admin(cluster):
    """Returns the administrator at a broker that has to forward changes."""
    with log_in(followers(cluster)[0]) as client:
        yield client


def followers(cluster):
    leader = cluster.controller()
    return [broker for broker in cluster.brokers.values() if broker is not leader]


def log_in(broker, *credentials):
    return SaslClient(broker.kafka_port).log_in(*credentials)


def accepts(broker, *credentials):
    with SaslClient(broker.kafka_port) as client:
        try:
            client.log_in(*credentials)
        except RefusedError as refusal:
            if refusal.code != AUTHENTICATION_FAILED:
                raise
            return False
    return True


def codes(results):
    assert all(bool(result["error_code"]) == bool(result["error_message"]) for result in results)
    return [result["error_code"] for result in results]


# ---- ACLs ----

def acl(user, name, pattern=LITERAL, **fields):
    return {"resource_type": TOPIC, "resource_name": name, "resource_pattern_type": pattern,
            "principal": f"User:{user}", "host": "*", "operation": READ, "permission_type": ALLOW, **fields}


def acl_filter(user, name=None, pattern=ANY, **fields):
    return {"resource_type_filter": ANY, "resource_name_filter": name, "pattern_type_filter": pattern,
            "principal_filter": f"User:{user}", "host_filter": None, "operation": ANY, "permission_type": ANY, **fields}


def create_acls(client, *acls, version=3):
    return codes(client.ask("create_acls", version, creations=acls)["results"])


def described(client, wanted, version=3):
    """Returns the resource name of each matching ACL."""
    answer = client.ask("describe_acls", version, **wanted)
    assert answer["error_code"] == 0
    return sorted(resource["resource_name"] for resource in answer["resources"] for _ in resource["acls"])


def test_each_filter_gets_its_own_matches_among_many_acls(admin):
    names = [f"many{number:04}" for number in range(700)]
    assert not any(create_acls(admin, *(acl(user, name) for user in ("left", "right") for name in names)))
    filters = [acl_filter("left"), acl_filter("", names[-1], principal_filter=None), acl_filter("right")]
    results = admin.ask("delete_acls", 3, filters=filters)["filter_results"]
    assert [[each["resource_name"] for each in result["matching_acls"]] for result in results] \
        == [names, names[-1:] * 2, names]


@pytest.mark.parametrize("version", range(4))
def test_acls_are_created_described_and_deleted(admin, version):
    user = f"version{version}"
    acls = [acl(user, "a"), acl(user, "a"), acl(user, "a", operation=WRITE), acl(user, "b")]
    assert create_acls(admin, *acls, version=version) == [0] * 4
    assert create_acls(admin, acls[0], version=version) == [0]
    assert create_acls(admin, acl(user, "prefix", PREFIXED)) == [0]
    seen = ["a", "a", "b", "prefix"][:4 if version else 3]  # version 0 knows only literal names
    assert described(admin, acl_filter(user), version) == seen
    assert len(admin.ask("describe_acls", version, **acl_filter(user, "a"))["resources"]) == 1

    filters = [acl_filter(user, "b"), acl_filter(user, operation=99), acl_filter(user), acl_filter("nobody")]
    results = admin.ask("delete_acls", version, filters=filters)["filter_results"]
    assert codes(results) == [0, INVALID_REQUEST, 0, 0]
    assert [[each["resource_name"] for each in result["matching_acls"]] for result in results] == [["b"], [], seen, []]
    assert described(admin, acl_filter(user)) == ([] if version else ["prefix"])


def test_filters_select_by_each_field(admin):
    create_acls(admin, acl("f", "orders"), acl("f", "ord", PREFIXED), acl("f", "*", host="10.0.0.0/8"),
                acl("f", "or", permission_type=DENY), acl("f", "orders2", PREFIXED, operation=WRITE),
                acl("f", "team", resource_type=GROUP))
    assert described(admin, acl_filter("f", "orders", MATCH)) == ["*", "ord", "orders"]
    assert described(admin, acl_filter("f", "orders")) == ["orders"]
    assert described(admin, acl_filter("f", "ord", LITERAL)) == []
    assert described(admin, acl_filter("f", pattern=PREFIXED)) == ["ord", "orders2"]
    assert described(admin, acl_filter("f", host_filter="10.0.0.0/8")) == ["*"]
    assert described(admin, acl_filter("f", permission_type=DENY)) == ["or"]
    assert described(admin, acl_filter("f", operation=WRITE)) == ["orders2"]
    assert described(admin, acl_filter("", principal_filter=None, resource_type_filter=GROUP)) == ["team"]


def test_invalid_acls_fail_alone_and_oversized_requests_as_a_whole(admin):
    wrong = [acl("v", "t", **{field: value}) for field, values in {
        "resource_type": [0, ANY, CLUSTER, 99], "resource_name": ["", "x" * 2049], "operation": [-1, ANY, 99],
        "resource_pattern_type": [ANY, MATCH, 5], "principal": ["", "v", "User:" + "x" * 2048],
        "host": ["", "10.0.0.0/33"], "permission_type": [ANY, 4]}.items() for value in values]
    assert create_acls(admin, *wrong, acl("v", "good")) == [INVALID_REQUEST] * len(wrong) + [0]
    assert set(create_acls(admin, *[acl("v", "many")] * 10001)) == {POLICY_VIOLATION}
    assert set(create_acls(admin, *[acl("v", f"{i:02000}") for i in range(2200)])) == {POLICY_VIOLATION}
    assert described(admin, acl_filter("v")) == ["good"]


def test_deny_beats_allow_and_a_literal_name_is_no_prefix(cluster, admin):
    admin.set_password("reader", "secret")
    create_acls(admin, acl("reader", "shop.", PREFIXED, host="127.0.0.0/8"), acl("reader", "shop.cards"),
                acl("reader", "news"), acl("reader", "far", host="10.0.0.0/8"),
                acl("*", "shop.c", PREFIXED, operation=2, permission_type=DENY))
    topics = [{"name": name} for name in ["shop.orders", "shop.cards", "shop", "news", "news2", "far"]]
    with log_in(cluster.brokers[1], "reader", "secret") as reader:
        answer = reader.ask("metadata", 9, topics=topics, allow_auto_topic_creation=False)
    assert {each["name"] for each in answer["topics"] if each["error_code"] != TOPIC_DENIED} == {"shop.orders", "news"}


# ---- Credentials ----

def upsertion(user, **fields):
    return {"name": user, "mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": bytes(32), **fields}


def users(client, names):
    answer = client.ask("describe_user_scram_credentials", 0, users=names and [{"name": name} for name in names])
    return {each["user"]: each["error_code"] or [tuple(info.values()) for info in each["credential_infos"]]
            for each in answer["results"]}


def test_each_user_of_a_request_has_one_result(admin):
    wrong = [upsertion(""), upsertion("x" * 256), upsertion("admin\0"), upsertion("few", iterations=4095),
             upsertion("many", iterations=16385), upsertion("bland", salt=b""), upsertion("short", mechanism=2)]
    results = admin.ask("alter_user_scram_credentials", 0, deletions=[{"name": "absent", "mechanism": 1}], upsertions=[
        upsertion("twice"), upsertion("good", iterations=16384), upsertion("twice"), upsertion("md5", mechanism=3),
        *wrong])["results"]
    assert codes(results) == [NOT_FOUND, DUPLICATE, 0, UNSUPPORTED_MECHANISM] + [UNACCEPTABLE] * len(wrong)
    assert users(admin, ["good", "twice", ADMIN, ADMIN]) == {"good": [(1, 16384)], "twice": NOT_FOUND, ADMIN: DUPLICATE}
    assert users(admin, None) == users(admin, [])
    assert users(admin, None)[ADMIN] == [(1, 4096), (2, 4096)]


def test_neither_password_nor_salted_password_reaches_a_disk(cluster, admin):
    salted = hashlib.sha256(b"any").digest()
    admin.alter_credentials(upsertions=[upsertion("stored-user", salted_password=salted)])
    files = [path for path in cluster.controller().directory.rglob("*") if path.suffix == ".log"]
    stored = b"".join(path.read_bytes() for path in files)
    assert b"stored-user" in stored
    assert salted not in stored
    assert ADMIN_PASSWORD.encode() not in stored + cluster.all_logs().encode()


# ---- Quotas ----

def quota(entity, **values):
    """Returns an entry of AlterClientQuotas. The value None removes a quota."""
    return {"entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity.items()],
            "ops": [{"key": key, "value": value or 0, "remove": value is None} for key, value in values.items()]}


def alter_quotas(client, *entries, version=1, **fields):
    results = client.ask("alter_client_quotas", version, entries=entries, **fields)["entries"]
    assert [result["entity"] for result in results] == [
        sorted(entry["entity"], key=lambda part: part["entity_type"] != "client-id") for entry in entries]
    return codes(results)


def quotas(client, *components, version=1, strict=False):
    """Returns the values of all matching entities, or the error."""
    answer = client.ask("describe_client_quotas", version, strict=strict, components=[
        {"entity_type": kind, "match_type": how, "match": name} for kind, how, name in components])
    return answer["error_code"] or sorted(each["value"] for entry in answer["entries"] for each in entry["values"])


@pytest.mark.parametrize("version", range(2))
def test_quotas_are_set_filtered_and_removed(admin, version):
    entities = [{"client-id": "app"}, {"user": "q", "client-id": "app"}, {"user": None, "client-id": "app"}]
    app = ("client-id", EXACT, "app")
    entries = [quota(entity, producer_byte_rate=1 + i) for i, entity in enumerate(entities)]
    assert alter_quotas(admin, *entries, validate_only=True) == [0] * 3
    assert quotas(admin, app) == []
    entries.append(quota({"ip": "fd00::1"}, connection_creation_rate=9))
    assert alter_quotas(admin, *entries, version=version) == [0] * 4
    assert quotas(admin, app, version=version) == [1, 2, 3]
    assert quotas(admin, app, strict=True) == [1]
    assert quotas(admin, app, ("user", DEFAULT, None)) == [3]
    assert quotas(admin, app, ("user", SPECIFIED, None)) == [2, 3]
    assert quotas(admin, ("ip", EXACT, "fd00:0::1")) == [9]
    assert alter_quotas(admin, *[quota(entity, producer_byte_rate=None, other=None) for entity in entities]) == [0] * 3
    assert quotas(admin, app) == []


def test_quotas_are_told_in_the_order_of_kafka(admin):
    keys = ["consumer_byte_rate", "request_percentage", "producer_byte_rate"]
    entity = {"user": "orderly", "client-id": "till"}
    assert alter_quotas(admin, quota(entity, **dict.fromkeys(sorted(keys), 5000))) == [0]
    (entry,) = admin.ask("describe_client_quotas", 1, components=[
        {"entity_type": "user", "match_type": EXACT, "match": "orderly"}])["entries"]
    assert [part["entity_type"] for part in entry["entity"]] == ["client-id", "user"]
    assert [value["key"] for value in entry["values"]] == keys
    assert alter_quotas(admin, quota(entity, **dict.fromkeys(keys))) == [0]


def test_invalid_quotas_and_filters_are_refused(admin):
    before = quotas(admin)
    user = {"user": "w"}
    good = quota(user, request_percentage=0.5)
    wrong = [quota(user, request_percentage=5, producer_byte_rate=value) for value in (0, -1, 1.5, 1e19, math.nan)]
    wrong += [quota(entity, request_percentage=5) for entity in ({}, {"user": ""}, {"group": "g"}, {"ip": None})]
    wrong += [quota(entity, connection_creation_rate=5) for entity in (user, {"ip": "a b"}, {"ip": None, **user})]
    wrong += [quota(user, other=1), {**good, "ops": good["ops"] * 2}, {**good, "entity": good["entity"] * 2}]
    for entry in wrong:
        assert alter_quotas(admin, entry) == [INVALID_REQUEST], entry
    assert alter_quotas(admin, good, good) == [INVALID_REQUEST] * 2
    assert quotas(admin) == before
    default = ("user", DEFAULT, None)
    for components in ([default, default], [default, ("ip", DEFAULT, None)], [("user", EXACT, None)],
                       [("user", DEFAULT, "w")], [("user", 3, None)], [("", DEFAULT, None)]):
        assert quotas(admin, *components) == INVALID_REQUEST, components
    assert quotas(admin, ("group", DEFAULT, None)) == UNSUPPORTED_VERSION


# ---- All three ----

def equip(client, user):
    client.set_password(user, "secret", ["SCRAM-SHA-512"])
    assert alter_quotas(client, quota({"user": user}, consumer_byte_rate=1000)) == [0]
    assert create_acls(client, acl(user, "t")) == [0]


def assert_equipped(client, user):
    assert described(client, acl_filter(user)) == ["t"]
    assert quotas(client, ("user", EXACT, user)) == [1000]
    assert users(client, [user]) == {user: [(2, 4096)]}


def test_every_broker_knows_a_change_when_it_is_answered(cluster, admin):
    with log_in(cluster.brokers[1]) as one, log_in(cluster.brokers[2]) as two, log_in(cluster.brokers[3]) as three:
        for i in range(10):
            equip(admin, f"prompt{i}")
            for client in (one, two, three):
                assert_equipped(client, f"prompt{i}")


def test_the_log_tells_who_changed_what(cluster, admin):
    equip(admin, "two\nlines")
    admin.ask("delete_acls", 3, filters=[acl_filter("two\nlines")])
    wait_for(lambda: cluster.all_logs().count("two?lines") == 4, "four lines in the log")
    lines = [line.split(": ", 1) for line in log_messages(cluster.all_logs()) if "two?lines" in line]
    assert {origin for origin, _ in lines} == {f"Security change from 127.0.0.1:{admin.socket.getsockname()[1]}"}
    assert {change for _, change in lines} == {
        "User:admin has set the SCRAM-SHA-512 credential of user 'two?lines'",
        "User:admin has set the quota consumer_byte_rate of user 'two?lines' to 1000",
        "User:admin has added the ACL: allow 'User:two?lines' from '*' to Read Topic 't'",
        "User:admin has removed the ACL: allow 'User:two?lines' from '*' to Read Topic 't'"}


def test_all_survives_a_failover_a_snapshot_and_a_lost_disk(make_cluster):
    cluster = secure(make_cluster(authorization="true")).start()
    leader, survivor = cluster.controller(), followers(cluster)[0]
    with log_in(survivor) as admin:
        equip(admin, "before")
        leader.kill()
        wait_for(lambda: cluster.controller() and create_acls(admin, acl("after", "t")) == [0], "a new controller")
        equip(admin, "after")
        for part in range(3):  # more than 4 MiB of records cause a snapshot
            assert not any(create_acls(admin, *[acl("bulk", f"{part}{i:02000}") for i in range(800)]))
        admin.set_password(ADMIN, "changed")
    wait_for(lambda: list(survivor.directory.rglob("snapshot")), "a snapshot of the controller")
    leader.replace_disk()
    cluster.wait_until_ready()
    cluster.kill_and_restart()
    for broker in cluster.brokers.values():
        assert accepts(broker, "before", "secret")
        with log_in(broker, ADMIN, "changed") as admin:
            assert_equipped(admin, "before")
            assert_equipped(admin, "after")
            assert len(described(admin, acl_filter("bulk"))) == 2400


def test_a_controller_without_a_majority_reports_no_success(make_cluster):
    cluster = secure(make_cluster(size=2, authorization="true")).start()
    with log_in(cluster.controller()) as changing, log_in(cluster.controller()) as repeating:
        assert create_acls(changing, acl("a", "old")) == [0]
        followers(cluster)[0].kill()
        repeating.post("create_acls", 3, creations=[acl("a", "old")])
        assert create_acls(changing, acl("a", "new")) in ([TIMED_OUT], [NOT_CONTROLLER])
        assert codes(repeating.take("create_acls", 3)["results"]) == [NOT_CONTROLLER]


# ---- The first administrator ----

def test_three_brokers_create_one_first_admin(cluster):
    assert cluster.all_logs().count("created the first administrator admin") == 1
    for broker, mechanism in zip(cluster.brokers.values(), PASSWORD_MECHANISMS, strict=True):
        assert accepts(broker, ADMIN, ADMIN_PASSWORD, mechanism)


def test_a_deleted_first_admin_stays_away_and_a_new_name_lets_the_operator_in(make_cluster):
    cluster = secure(make_cluster(size=1, authorization="true")).start()
    broker = cluster.brokers[1]
    with log_in(broker) as admin:
        admin.delete_user(ADMIN)
    cluster.kill_and_restart()
    assert not accepts(broker)

    link = cluster.directory / "linked.password"
    link.symlink_to(cluster.extra["first_admin_password_file"])
    cluster.extra.update(first_admin="rescue", first_admin_password_file=link)
    cluster.kill_and_restart()
    with log_in(broker, "rescue") as rescue:
        assert list(users(rescue, None)) == ["rescue"]


def test_the_steps_against_a_lockout_leave_a_super_user_before_the_last_restart(make_cluster):
    cluster = secure(make_cluster(size=1, authorization="true")).start()
    broker = cluster.brokers[1]
    with log_in(broker) as admin:
        admin.set_password(ADMIN, "forgotten")
    cluster.extra.update(first_admin="rescue", super_users=f'["User:{ADMIN}"]')
    cluster.kill_and_restart()
    with log_in(broker, "rescue") as rescue:
        rescue.set_password(ADMIN, "remembered")
        rescue.delete_user("rescue")
    with log_in(broker, ADMIN, "remembered") as admin:
        assert list(users(admin, None)) == [ADMIN]

    cluster.extra["first_admin"] = ADMIN
    cluster.kill_and_restart()
    assert accepts(broker, ADMIN, "remembered") and not accepts(broker) and not accepts(broker, "rescue")


def test_an_open_cluster_gets_its_first_admin_before_the_first_login(make_cluster):
    cluster = make_cluster(size=1).start()
    broker = cluster.brokers[1]
    cluster.create_topic("old")
    with SaslClient(broker.kafka_port) as stranger:
        stranger.set_password(ADMIN, "planted")
        assert create_acls(stranger, acl("*", "*")) == [SECURITY_DISABLED]
    broker.stop()
    secure(cluster).extra["authorization"] = "true"
    broker.start()

    def listens():
        try:
            with Client(broker.kafka_port):
                return True
        except ConnectionRefusedError:
            return False
    wait_for(listens, "the listener")
    with log_in(broker) as admin:
        assert "old" in [topic["name"] for topic in admin.ask("metadata", 9, topics=None)["topics"]]
    assert not any(accepts(broker, ADMIN, "planted", mechanism) for mechanism in PASSWORD_MECHANISMS)


@pytest.mark.parametrize("content", [None, "", " \r\n", "hidden\nlines\n", "hidden\0", "hidden" * 200],
                         ids=["missing", "empty", "blank", "two lines", "binary", "long"])
def test_an_unusable_password_file_refuses_the_start(make_cluster, content):
    cluster = secure(make_cluster(size=1, tls=False))
    path, broker = cluster.extra["first_admin_password_file"], cluster.brokers[1]
    if content is None:
        path.unlink()
    else:
        path.write_text(content)
    broker.start()
    assert broker.ended() != 0
    broker.wait_for_log("first_admin_password_file")
    assert not broker.log_has("hidden")
