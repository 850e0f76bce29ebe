"""With allow_everyone_if_no_acl_found, a resource is open to all until any ACL covers it, on every path that judges."""
import json
import types

import pytest
from cluster import Cluster, wait_for
from rights import ALL, CLUSTER, DENIAL, DENY, DESCRIBE, EVERY_ACL, PREFIXED, READ, TOPIC, WRITE, acl, errors_in
from secured import SASL_WITHOUT_TLS, SaslClient, secure
from admin.test_admin_port import basic
from admin.test_console_routes import ask, guard_admin_ports

USER, PASSWORD = "ann", "secret"


@pytest.fixture(scope="module")
def started(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("opt-in"), size=1, tls=False, authorization="true",
                      allow_everyone_if_no_acl_found="true")
    broker = secure(cluster, sasl=SASL_WITHOUT_TLS).brokers[1]
    try:
        guard_admin_ports(cluster)
        with SaslClient(broker.kafka_port).log_in() as admin:
            admin.set_password(USER, PASSWORD)
            assert not errors_in(admin.ask("create_topics", 7, timeout_ms=60000, topics=[
                {"name": name, "num_partitions": 1, "replication_factor": 1} for name in ("open", "guarded")]))
            with SaslClient(broker.kafka_port).log_in(USER, PASSWORD) as user:
                yield types.SimpleNamespace(cluster=cluster, broker=broker, admin=admin, user=user)
    finally:
        cluster.end()


@pytest.fixture
def site(started):
    assert not errors_in(started.admin.ask("delete_acls", 3, filters=[EVERY_ACL]))
    return started


def add(site, *acls):
    assert not errors_in(site.admin.ask("create_acls", 3, creations=acls))


def test_an_acl_of_another_user_closes_only_its_topics(site):
    def operations():
        answer = site.user.ask("metadata", 12, topics=None, include_topic_authorized_operations=True)
        return {row["name"]: row["topic_authorized_operations"] for row in answer["topics"]}

    before = operations()
    assert before["open"] & before["guarded"] & 1 << WRITE
    add(site, acl("bob", TOPIC, WRITE, "guard", PREFIXED, permission=DENY))
    assert operations() == {"open": before["open"]}
    add(site, acl(USER, TOPIC, READ, "guarded"))
    assert operations()["guarded"] == 1 << READ | 1 << DESCRIBE


def test_the_cluster_is_open_until_it_has_an_acl(site):
    assert not errors_in(site.user.ask("create_acls", 3, creations=[acl("bob", CLUSTER, DESCRIBE)]))
    assert errors_in(site.user.ask("delete_acls", 3, filters=[EVERY_ACL])) == {DENIAL[CLUSTER]}


def test_a_producer_is_idempotent_while_some_topic_can_be_open(site):
    def errors():
        return errors_in(site.user.ask("init_producer_id", 4, transactional_id=None))

    add(site, acl("bob", CLUSTER, ALL), acl("bob", TOPIC, ALL, "guarded"))
    wait_for(lambda: not errors(), "a producer id")
    add(site, acl("bob", TOPIC, READ))
    assert errors() == {DENIAL[CLUSTER]}


def test_the_console_and_the_tool_judge_as_the_broker_does(site):
    def shown():
        answer = ask(site.broker, "/v1/topics", login=basic(USER, PASSWORD))
        return [row["name"] for row in answer.json["topics"]] if answer.status == 200 else answer.status

    def check(topic):
        result = site.cluster.tool("acl", "check", USER, "write", "--topic", topic, "-o", "json", "--user", "admin",
                                   "--password-file", site.cluster.directory / "admin.password", check=False)
        (row,) = json.loads(result.stdout)
        return result.returncode, row["allowed"], row["acl"]

    add(site, acl("bob", TOPIC, READ, "guarded"))
    assert (check("open"), check("guarded")) == ((0, True, None), (1, False, None))
    wait_for(lambda: shown() == ["open"], "the open topic alone")
    add(site, acl("bob", CLUSTER, DESCRIBE))
    wait_for(lambda: ask(site.broker, "/v1/health", login=basic(USER, PASSWORD)).status == 403, "closed monitoring")
    assert shown() == ["open"]
