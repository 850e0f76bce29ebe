"""With authorization on, a client may do what ACLs grant and nothing else, and learns nothing of the rest."""
import contextlib
import itertools
import types
import uuid

import pytest
from members import Member, StreamThread, describe, settle
from messages import ROOT, Client, batch, batches, schema
from protocol import frame, request
from rights import (
    ALL,
    ALTER,
    ALTER_CONFIGS,
    CLUSTER,
    CREATE,
    DELETE,
    DENIAL,
    DENY,
    DESCRIBE,
    DESCRIBE_CONFIGS,
    EVERY_ACL,
    GROUP,
    PREFIXED,
    READ,
    TOPIC,
    TRANSACTION,
    WRITE,
    acl,
    errors_in,
    probes,
    transactional_batch,
)
from secured import SASL_WITHOUT_TLS, SaslClient, secure

from cluster import Cluster, wait_for

USER, PASSWORD = "alice", "alice-secret"
DENIALS = set(DENIAL.values())
BEFORE_AUTHENTICATION = {"api_versions", "sasl_handshake", "sasl_authenticate"}
INVALID_REQUIRED_ACKS, INVALID_CONFIG, UNKNOWN_TOPIC_ID = 21, 40, 100
NOT_HERE = {5, 6, 14, 15, 16}  # another broker leads or coordinates, or none does yet


class Site:
    """A cluster, with one connection of the administrator and one of the user to each broker."""

    def __init__(self, cluster, closing):
        self.cluster = cluster
        ports = [broker.kafka_port for broker in cluster.brokers.values()]
        self.admins = [closing.enter_context(SaslClient(port)).log_in() for port in ports]
        self.admin = self.admins[0]
        for user in (USER, "bystander"):
            self.admin.set_password(user, PASSWORD)
        self.users = [closing.enter_context(SaslClient(port)).log_in(USER, PASSWORD) for port in ports]
        self.user = self.users[0]
        self.versions = {row["api_key"]: range(row["min_version"], row["max_version"] + 1)
                         for row in self.admin.ask("api_versions", 0)["api_keys"]}
        for name in ("recommission_broker", "alter_backups", "describe_backups", "restore_metadata", "restore_schemas",
                     "balance_cluster", "drain_broker", "claim_archive"):
            self.versions[schema(name).type] = range(1)
        self.versions[schema("mirror_append").type] = range(1)

    def versions_of(self, probe):
        return [version for version in self.versions[schema(probe.api).type] if probe.since <= version <= probe.until]

    def grant(self, *acls):
        """Replaces the user's ACLs, and waits until every broker has the new ones."""
        users = {**EVERY_ACL, "principal_filter": f"User:{USER}"}

        def change(api, count, **body):
            assert not errors_in(self.admin.ask(api, 3, **body))
            wait_for(lambda: all(sum(len(row["acls"]) for row in admin.ask("describe_acls", 3, **users)["resources"]) == count
                                 for admin in self.admins), f"{count} ACLs on every broker")

        change("delete_acls", 0, filters=[users])
        change("create_acls", len(acls), creations=acls)

    def prepare(self, group, *names):
        """Makes topics with one record, for which the group has committed offset 1. Returns {name: id}."""
        answer = self.admin.ask("create_topics", 7, topics=[
            {"name": name, "num_partitions": 1, "replication_factor": 1} for name in names])
        assert not errors_in(answer)
        self.admin.ask("find_coordinator", 3, key=group)
        for name in names:
            assert not errors_in(serve(self.admins, "produce", 9, **produce(name)))
        assert not errors_in(serve(self.admins, "offset_commit", 8, **commit(group, 1, *names)))
        return {row["name"]: row["topic_id"] for row in answer["topics"]}

    def state(self, topic, group):
        """Returns all that the requests of rights.py would change."""
        ask = self.admin.ask
        return [
            {row["name"]: [each["replica_nodes"] for each in row["partitions"]] for row in ask("metadata", 12, topics=None)["topics"]},
            serve(self.admins, "fetch", 12, **fetch(topic)),
            offsets(self.admins, group),
            serve(self.admins, "describe_groups", 5, groups=[group]),
            ask("describe_configs", 4, resources=[{"resource_type": 2, "resource_name": topic}, {"resource_type": 4}]),
            ask("describe_acls", 3, **EVERY_ACL),
            ask("describe_user_scram_credentials", 0),
            ask("describe_client_quotas", 1),
            [row["leaving"] for row in self.cluster.brokers[1].status("/v1/cluster")["brokers"]],
        ]

    def at_leader(self, clients, topic):
        return clients[self.cluster.leader_of(topic).number - 1]


def serve(clients, api, version, **body):
    """Returns the answer of the broker that leads the partition or coordinates the group."""
    return wait_for(lambda: next((answer for client in clients
                                  if not errors_in(answer := client.ask(api, version, **body)) & NOT_HERE), None), api)


def produce(*topics, acks=-1):
    return {"acks": acks, "timeout_ms": 10000,
            "topic_data": [{"name": name, "partition_data": [{"records": batch(["v"])}]} for name in topics]}


def fetch(*topics, offset=0):
    return {"topics": [{"topic": name, "partitions": [{"fetch_offset": offset, "partition_max_bytes": 10000}]} for name in topics]}


def records_in(answer):
    return sum(len(batches(partition["records"])) for topic in answer["responses"] for partition in topic["partitions"])


def commit(group, offset, *topics):
    return {"group_id": group, "topics": [{"name": name, "partitions": [{"committed_offset": offset}]} for name in topics]}


def offsets(clients, group):
    answer = serve(clients, "offset_fetch", 7, group_id=group, topics=None)
    return {row["name"]: row["partitions"][0]["committed_offset"] for row in answer["topics"]}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("authorization"), authorization="true", auto_create_topics="true",
                      offsets_topic_partitions=1, transaction_topic_partitions=1, share_topic_partitions=1)
    with contextlib.ExitStack() as closing:
        closing.callback(cluster.end)
        yield Site(secure(cluster).start(), closing)


# ---- Every API ----

def test_the_matrix_has_every_api(site):
    assert {schema(api).type for api in {probe.api for probe in probes({}, "")} | BEFORE_AUTHENTICATION} == set(site.versions)


def test_without_rights_every_api_in_every_version_is_denied_and_changes_nothing(site):
    topics = site.prepare("secret-group", "secret-topic")
    site.grant()
    assert not errors_in(site.admin.ask("create_acls", 3, creations=[acl("bystander", TOPIC, ALL)]))
    before = site.state("secret-topic", "secret-group")
    for probe in probes(topics, "secret-group", broker=site.cluster.leader_of("secret-topic").number % 3 + 1):
        expected = {probe.error or DENIAL[resource] for resource, _ in probe.needs[:1]}
        for version in site.versions_of(probe):
            for user in site.users:  # the leader, the coordinator, the controller, and brokers that forward
                answer = user.ask(probe.api, version, **probe.body)
                if probe.api == "describe_log_dirs" and version < 3:  # these versions have no place for the error
                    assert answer["results"] == []
                else:
                    assert errors_in(answer) == expected, (probe.name, version)
                assert "secret" in str(probe.body) or "secret" not in str(answer), (probe.name, version)
    assert site.state("secret-topic", "secret-group") == before


def test_each_request_needs_exactly_its_rights(site):
    for probe in probes(site.prepare("exact", "exact"), "exact"):
        def denials(probe=probe):
            return errors_in([user.ask(probe.api, site.versions_of(probe)[-1], **probe.body) for user in site.users]) & DENIALS

        if probe.name == "delete_topics":  # the request before has deleted the topic
            site.prepare("exact", "exact")
        for resource, operation in probe.needs:
            denied = (acl(USER, *right, permission=DENY) for right in ((resource, operation), *probe.alternatives))
            site.grant(*(acl(USER, each, ALL) for each in dict(probe.needs)), *denied)
            assert denials() == {probe.error or DENIAL[resource]}, probe.name
        site.grant(*(acl(USER, resource, operation, "exact", PREFIXED) for resource, operation in probe.needs))
        assert not denials(), probe.name


def test_a_hidden_topic_and_a_missing_one_get_the_same_answers(site):
    def answers():
        return {(probe.name, version): site.user.ask(probe.api, version, **probe.body)
                for probe in probes({"hidden": uuid.UUID(int=7).bytes}, "hiding") for version in site.versions_of(probe)}

    def about_topics(found):
        return {key: {**answer, "controller_id": None, "brokers": None} for key, answer in found.items()}

    site.grant()
    missing = answers()
    site.prepare("hiding", "hidden", "hidden-new", "hidden-auto")
    hidden = answers()
    assert about_topics(hidden) == about_topics(missing)
    for probe in probes({"hidden": uuid.UUID(int=7).bytes}, "hiding"):
        for version in site.versions_of(probe):
            if probe.needs and probe.needs[0][0] == TOPIC:
                # No topic has the id that the probes name, and Kafka tells so before it looks at ACLs.
                has_id = probe.name.endswith("by id") or (probe.api in ("produce", "fetch") and version >= 13)
                expected = UNKNOWN_TOPIC_ID if has_id else DENIAL[TOPIC]
                if has_id and probe.name == "produce with wrong acks":
                    expected = INVALID_REQUIRED_ACKS
                assert errors_in(hidden[probe.name, version]) == {expected}, (probe.name, version)


def test_not_even_a_super_user_may_act_as_a_broker(site):
    ours = {schema(path.stem).type for path in (ROOT / "src/wire/schemas").glob("*.schema")} - {None}
    kafkas = {4, 5, 27, 52, 56, 58, 63}  # LeaderAndIsr, StopReplica, WriteTxnMarkers, Vote, AlterPartition, Envelope, ...
    for key in (ours | kafkas | {1001}) - set(site.versions):
        with SaslClient(site.cluster.brokers[1].kafka_port) as client:
            client.log_in().send(frame(request(key, 0)))
            assert client.is_closed(), key
    assert site.admin.ask("fetch", 12, replica_id=2, **fetch("any"))["error_code"] == 42


# ---- Some rights ----

def through(clients):
    return types.SimpleNamespace(ask=lambda _place, api, version, **body: serve(clients, api, version, **body))


def test_a_stream_thread_creates_internal_topics_with_its_own_rights(site):
    site.prepare("app", "app-lines")
    narrow = acl(USER, GROUP, READ), acl(USER, TOPIC, DESCRIBE, "app-lines")
    site.grant(*narrow, acl(USER, TOPIC, DESCRIBE, "app-changelog"))
    thread = StreamThread(through(site.users), "app", "app-lines", "app-changelog")
    wait_for(lambda: "creation of app-changelog failed: Authorization failed" in str(thread.beat().status), "the refusal")
    site.grant(*narrow, acl(USER, TOPIC, CREATE, "app-changelog"), acl(USER, TOPIC, DESCRIBE, "app-changelog"))
    wait_for(lambda: "missing" not in str(thread.beat().status), "the changelog topic")
    site.grant(*narrow)
    (hidden,) = serve(site.users, "streams_group_describe", 1, group_ids=["app"])["groups"]
    assert (hidden["error_code"], hidden["members"], hidden["topology"]) == (DENIAL[TOPIC], [], None)
    assert thread.ask(member_epoch=-1)["error_code"] == 0


def test_a_regular_expression_finds_only_topics_that_the_member_may_describe(site):
    ids = site.prepare("matching", "match-open", "match-closed")
    narrow = acl(USER, GROUP, READ), acl(USER, TOPIC, DESCRIBE, "match-open")
    site.grant(*narrow)
    member = Member(through(site.users), "matching", subscribed_topic_regex="match-.*")
    settle(1, member)
    assert member.assignment[0]["topic_id"] == ids["match-open"]
    site.grant(*narrow, acl(USER, TOPIC, READ, "match-closed"))
    wait_for(lambda: len(member.beat().owned) == 2, "the topic of the new ACL")
    assert describe(member.brokers, "matching")["error_code"] == 0
    site.grant(*narrow)
    hidden = describe(member.brokers, "matching")
    assert (hidden["error_code"], hidden["members"]) == (DENIAL[TOPIC], [])
    wait_for(lambda: len(member.beat().owned) == 1, "the loss of the topic")
    member.leave()


def test_transactions_show_only_allowed_ids_and_topics(site):
    site.prepare("txn-group", "txn-shown", "txn-hidden")
    serve(site.admins, "find_coordinator", 3, key_type=1, key="txn-shown")
    for name in ("txn-hidden", "txn-shown"):
        producer = serve(site.admins, "init_producer_id", 4, transactional_id=name, transaction_timeout_ms=600000)
    wait_for(lambda: not errors_in(serve(
        site.admins, "add_partitions_to_txn", 3, v3_and_below_transactional_id="txn-shown",
        v3_and_below_producer_id=producer["producer_id"], v3_and_below_producer_epoch=producer["producer_epoch"],
        v3_and_below_topics=[{"name": name, "partitions": [0]} for name in ("txn-shown", "txn-hidden")])), "the partitions")
    site.grant(acl(USER, TRANSACTION, WRITE, "txn-shown"), acl(USER, TOPIC, WRITE, "txn-shown"))
    assert wait_for(lambda: {row["transactional_id"] for user in site.users
                             for row in user.ask("list_transactions", 2)["transaction_states"]}, "a listing") == {"txn-shown"}
    described, = serve(site.users, "describe_transactions", 0, transactional_ids=["txn-shown"])["transaction_states"]
    assert described["topics"] == [{"topic": "txn-shown", "partitions": [0]}]


def test_a_request_is_served_for_the_allowed_topics_alone(site):
    site.prepare("partly", "partly-mine", "partly-other")
    site.grant(acl(USER, TOPIC, ALL, "partly", PREFIXED), acl(USER, TOPIC, ALL, "partly-other", permission=DENY),
               acl(USER, GROUP, ALL, "partly"))
    both = ("partly-other", "partly-mine")
    assert [errors_in(row) for row in serve(site.users, "produce", 9, **produce(*both))["responses"]] == [{29}, set()]
    assert [records_in(serve(site.admins, "fetch", 12, **fetch(name))) for name in both] == [1, 2]
    assert records_in(serve(site.users, "fetch", 12, **fetch(*both))) == 2
    assert errors_in(serve(site.users, "offset_commit", 8, **commit("partly", 5, *both))) == {29}
    assert offsets(site.admins, "partly") == {"partly-other": 1, "partly-mine": 5}
    assert offsets(site.users, "partly") == {"partly-mine": 5}
    serve(site.users, "offset_delete", 0, group_id="partly", topics=[{"name": name, "partitions": [{}]} for name in both])
    assert offsets(site.admins, "partly") == {"partly-other": 1}


def test_lists_and_authorized_operations_show_only_what_is_granted(site):
    site.prepare("listed", "listed")
    site.prepare("unlisted", "unlisted")
    site.grant(acl(USER, TOPIC, WRITE, "listed"), acl(USER, GROUP, DELETE, "listed"), acl(USER, CLUSTER, CREATE))
    metadata = site.user.ask("metadata", 10, topics=None, include_topic_authorized_operations=True,
                             include_cluster_authorized_operations=True)
    page = site.user.ask("describe_topic_partitions", 0, response_partition_limit=1)
    for answer in (metadata, page):
        assert [(row["name"], row["topic_authorized_operations"]) for row in answer["topics"]] == [("listed", 1 << WRITE | 1 << DESCRIBE)]
    assert page["next_cursor"] is None
    assert metadata["cluster_authorized_operations"] == 0
    (group,) = serve(site.users, "describe_groups", 5, groups=["listed"], include_authorized_operations=True)["groups"]
    assert group["authorized_operations"] == 1 << DELETE | 1 << DESCRIBE
    assert wait_for(lambda: {row["group_id"] for user in site.users for row in user.ask("list_groups", 4)["groups"]}, "a group") == {"listed"}


def test_a_creator_learns_no_configs_without_the_right(site):
    site.grant(acl(USER, CLUSTER, CREATE))
    (topic,) = site.user.ask("create_topics", 7, topics=[{"name": "blind", "num_partitions": 1, "replication_factor": 1}])["topics"]
    assert (topic["error_code"], topic["topic_config_error_code"], topic["num_partitions"]) == (0, 29, -1)
    assert not topic["configs"]


def test_a_delay_target_needs_the_rights_of_a_client_that_copies_the_records(site):
    def create():
        return errors_in(site.user.ask("create_topics", 7, topics=[{"name": "source", "num_partitions": 1, "replication_factor": 1,
                                                                    "configs": [{"name": "delay.target", "value": " sink "}]}]))

    def alter(target):
        return errors_in(site.user.ask("alter_configs", 2, resources=[
            {"resource_type": 2, "resource_name": "source", "configs": [{"name": "delay.target", "value": target}]}]))

    own = [acl(USER, TOPIC, CREATE, "source"), acl(USER, TOPIC, ALTER_CONFIGS, "source"), acl(USER, TOPIC, DESCRIBE_CONFIGS, "source")]
    site.grant(*own)
    assert create() == {DENIAL[TOPIC]}
    site.grant(*own, acl(USER, TOPIC, WRITE, "sink"), acl(USER, TOPIC, WRITE, "leak"))
    assert not create()
    site.grant(*own, acl(USER, TOPIC, WRITE, "leak"))
    assert not alter("sink")  # no change
    assert alter("other") == {DENIAL[TOPIC]}
    assert alter("leak") == {INVALID_CONFIG}


def test_only_a_client_that_may_mirror_gets_the_exemptions_of_a_mirror_topic(site):
    def create():
        configs = [{"name": "delay.target", "value": "first"}, {"name": "mirror.source", "value": "x"}]
        return errors_in(site.user.ask("create_topics", 7, topics=[
            {"name": "copied", "num_partitions": 1, "replication_factor": 1, "configs": configs}]))

    def redirect():
        return errors_in(site.user.ask("alter_configs", 2, resources=[
            {"resource_type": 2, "resource_name": "copied", "configs": [{"name": "delay.target", "value": "second"}]}]))

    own = [acl(USER, TOPIC, CREATE, "copied"), acl(USER, TOPIC, ALTER_CONFIGS, "copied"),
           acl(USER, TOPIC, WRITE, "first"), acl(USER, TOPIC, WRITE, "second")]
    for attempt in create, redirect:
        site.grant(*own)
        assert attempt() == {DENIAL[CLUSTER]}
        site.grant(*own, acl(USER, CLUSTER, ALTER))
        assert not attempt()


def test_a_producer_needs_write_on_all_targets_of_a_delay_topic(site):
    chain = {"pay.soon": "pay", "pay.later": "pay.soon"}
    site.prepare("payers", "pay")
    assert not errors_in(site.admin.ask("create_topics", 7, topics=[
        {"name": name, "num_partitions": 1, "replication_factor": 1, "configs": [{"name": "delay.target", "value": target}]}
        for name, target in chain.items()]))
    rights = [acl(USER, TOPIC, WRITE, name) for name in (*chain, "pay")]
    for missing in rights:
        site.grant(*(each for each in rights if each is not missing))
        assert errors_in(serve(site.users, "produce", 9, **produce("pay.later"))) == {DENIAL[TOPIC]}
    site.grant(*rights)
    assert not errors_in(serve(site.users, "produce", 9, **produce("pay.later")))
    site.grant(*rights[:2], acl(USER, TOPIC, CREATE, "pay.latest"))
    assert errors_in(site.user.ask("create_topics", 7, topics=[
        {"name": "pay.latest", "num_partitions": 1, "replication_factor": 1,
         "configs": [{"name": "delay.target", "value": "pay.later"}]}])) == {DENIAL[TOPIC]}


@pytest.mark.parametrize("api", ["alter_configs", "incremental_alter_configs"])
def test_naming_a_dead_letter_topic_needs_write_on_it(site, api):
    def alter(topic):
        return errors_in(site.user.ask(api, 1, resources=[{"resource_type": 32, "resource_name": api, "configs": [
            {"name": "errors.deadletterqueue.topic.name", "value": topic}]}]))

    own = acl(USER, GROUP, ALTER_CONFIGS, api)
    site.grant(own, acl(USER, TOPIC, WRITE, "dlq.own"))
    assert alter("dlq.foreign") == {DENIAL[TOPIC]}
    assert not alter(" dlq.own ")
    site.grant(own)
    assert not alter("dlq.own")  # no change
    assert not alter("")
    assert alter("dlq.own") == {DENIAL[TOPIC]}


def test_a_writer_is_idempotent_but_a_transactional_flag_needs_its_own_right(site):
    site.prepare("flags", "flags")
    site.grant(acl(USER, TOPIC, WRITE, "flags"))
    producer = serve(site.users, "init_producer_id", 4, transactional_id=None)
    assert producer["error_code"] == 0
    user = site.at_leader(site.users, "flags")
    assert user.produce("flags", transactional_batch())["error_code"] == DENIAL[TRANSACTION]  # without a transactional id
    assert user.produce("flags", batch(["v"], producer=(producer["producer_id"], 0, 0)))["base_offset"] == 1


def test_a_denied_produce_without_acks_closes_the_connection(site):
    site.grant()
    with SaslClient(site.cluster.brokers[1].kafka_port) as client:
        client.log_in(USER, PASSWORD).post("produce", 9, **produce("any", acks=0))
        assert client.is_closed()


@pytest.mark.parametrize(("host", "errors"), [("127.0.0.0/8", set()), ("127.0.0.2", {31})])
def test_the_host_of_an_acl_holds_for_forwarded_requests(site, host, errors):
    site.grant(acl(USER, CLUSTER, DESCRIBE, host=host))
    assert [errors_in(user.ask("list_partition_reassignments", 0)) & DENIALS for user in site.users] == [errors] * 3


def test_a_controller_leader_without_authorization_applies_the_acls_for_a_broker_with_it(make_cluster):
    cluster = secure(make_cluster(), sasl=SASL_WITHOUT_TLS, anonymous={}).start()
    leader = cluster.controller()
    strict = next(broker for broker in cluster.brokers.values() if broker is not leader)
    strict.stop()
    strict.extra["authorization"] = "true"
    strict.start()
    wait_for(lambda: strict.log().count("metadata is loaded") == 2, "the second start")
    topics = [{"name": "new", "num_partitions": 1, "replication_factor": 1}]
    with SaslClient(strict.kafka_port) as admin, Client(strict.listener_ports["anonymous"]) as anonymous:
        assert errors_in(anonymous.ask("create_topics", 7, topics=topics)) == {29}
        assert not errors_in(admin.log_in().ask("create_topics", 7, topics=topics))


# ---- Revocation ----

def test_a_fetch_session_and_a_waiting_fetch_lose_a_revoked_right(site):
    site.prepare("revoked", "revoked")
    site.grant(acl(USER, TOPIC, READ, "revoked"))
    user = site.at_leader(site.users, "revoked")
    first = user.ask("fetch", 12, session_epoch=0, **fetch("revoked"))
    assert records_in(first) == 1
    user.post("fetch", 12, session_id=first["session_id"], session_epoch=1, min_bytes=1, max_wait_ms=30000, **fetch("revoked", offset=1))
    site.grant()
    serve(site.admins, "produce", 9, **produce("revoked"))
    for answer in (user.take("fetch", 12), user.ask("fetch", 12, session_id=first["session_id"], session_epoch=2)):
        assert (errors_in(answer), records_in(answer)) == ({29}, 0)
    site.grant(acl(USER, TOPIC, READ, "revoked"))
    assert records_in(user.ask("fetch", 12, session_id=first["session_id"], session_epoch=3)) == 1


def test_a_share_session_serves_no_other_principal(site):
    site.grant(acl(USER, GROUP, READ, "queue"))
    user, admin = site.users[0], site.admins[0]
    member = {"group_id": "queue", "member_id": "named"}
    assert user.ask("share_fetch", 2, share_session_epoch=0, **member)["error_code"] == 0
    for epoch in 1, -1:
        assert admin.ask("share_acknowledge", 2, share_session_epoch=epoch, **member)["error_code"] == 122  # no such session
    assert user.ask("share_fetch", 2, share_session_epoch=1, **member)["error_code"] == 0
    assert admin.ask("share_fetch", 2, share_session_epoch=0, **member)["error_code"] == 0
    assert user.ask("share_fetch", 2, share_session_epoch=2, **member)["error_code"] == 0


def test_a_share_session_and_a_waiting_share_fetch_lose_a_revoked_right(site):
    topic_id = site.prepare("unshared", "unshared")["unshared"]
    site.grant(acl(USER, TOPIC, READ, "unshared"), acl(USER, GROUP, READ, "queue"))
    user = site.at_leader(site.users, "unshared")
    member, epochs = {"group_id": "queue", "member_id": "m"}, itertools.count()
    asked = {**member, "max_records": 1, "topics": [{"topic_id": topic_id, "partitions": [{}]}]}

    def acquires():
        serve(site.admins, "produce", 9, **produce("unshared"))
        return records_in(user.ask("share_fetch", 2, share_session_epoch=next(epochs), max_wait_ms=100, **{**asked, "max_records": 500}))
    wait_for(acquires, "a record of the share group")
    user.post("share_fetch", 2, share_session_epoch=next(epochs), max_wait_ms=30000, **asked)
    site.grant(acl(USER, GROUP, READ, "queue"))
    serve(site.admins, "produce", 9, **produce("unshared"))
    answer = user.take("share_fetch", 2)
    assert (errors_in(answer), records_in(answer)) == ({29}, 0)
    accepted = [{"topic_id": topic_id, "partitions": [{"acknowledgement_batches": [{"acknowledge_types": [1]}]}]}]
    assert errors_in(user.ask("share_acknowledge", 2, share_session_epoch=next(epochs), topics=accepted, **member)) == {29}


def test_a_restarted_broker_does_not_decide_by_its_old_acls(make_cluster):
    cluster = secure(make_cluster(authorization="true"), sasl=SASL_WITHOUT_TLS, anonymous={}).start()
    first, second, late = cluster.brokers.values()
    with SaslClient(first.kafka_port) as admin:
        assert not errors_in(admin.log_in().ask("create_acls", 3, creations=[acl("ANONYMOUS", TOPIC, READ, "old")]))
        late.stop()
        cluster.controller()
        assert not errors_in(admin.ask("delete_acls", 3, filters=[EVERY_ACL]))
        assert not errors_in(admin.ask("create_acls", 3, creations=[acl("ANONYMOUS", TOPIC, READ, "new")]))
    first.kill()
    second.kill()
    late.start()

    def ask():
        with contextlib.suppress(OSError, EOFError), Client(late.listener_ports["anonymous"]) as client:
            client.ask("api_versions", 0)
            client.post("fetch", 12, **fetch("old", "new"))
            if not first.is_running():
                first.start()
            return client.take("fetch", 12)

    assert [errors_in(row) for row in wait_for(ask, "an answer")["responses"]] == [{29}, {3}]


# ---- For the operator ----

def test_denials_are_counted_and_logged_with_their_reason_at_a_limited_rate(site):
    broker = site.cluster.brokers[1]
    site.grant(acl(USER, GROUP, READ, "barred", permission=DENY))

    def lines_after_heartbeat(group):
        assert site.user.ask("heartbeat", 4, group_id=group)["error_code"] == DENIAL[GROUP]
        return [line for line in broker.log().splitlines() if f'name="{group[:6]}' in line]

    (line,) = wait_for(lambda: lines_after_heartbeat('forged"\nlevel=error'), "a line")
    assert "no ACL allows" in line
    assert r'principal="User:alice" operation=Read resource=Group name="forged\"\nlevel=error" request=Heartbeat' in line
    (line,) = wait_for(lambda: lines_after_heartbeat("barred"), "a line")
    assert "by the ACL: deny 'User:alice'" in line
    assert lines_after_heartbeat("barred") == [line]

    counted = broker.metric("flotilla_authorization_denials_total", 'resource="group"')
    site.user.ask("describe_groups", 5, groups=[f"flood-{number}" for number in range(1000)])
    wait_for(lambda: broker.metric("flotilla_authorization_denials_total", 'resource="group"') == counted + 1000, "the count")
    assert broker.log().count("flood-") <= 20
