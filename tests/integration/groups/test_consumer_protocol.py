"""Groups of the consumer protocol (KIP-848) on real brokers: members, configs, racks, and what operators see."""
import json

import pytest
from levels import start_with_features_off, upgrade
from members import FENCED_EPOCH, UNKNOWN_MEMBER, ClassicMember, Member, describe, settle
from transactional import GROUP, Brokers, first_error, succeed
from watched import append, create_on, samples, shown

from cluster import Cluster, wait_for
from messages import Client

UNSUPPORTED_VERSION, INVALID_CONFIG, INVALID_REQUEST, NOT_FOUND, GROUP_FULL = 35, 40, 42, 69, 81
UNRELEASED_INSTANCE, UNSUPPORTED_ASSIGNOR, STALE_EPOCH, INVALID_EXPRESSION = 111, 112, 113, 128
SESSION, HEARTBEAT = "consumer.session.timeout.ms", "consumer.heartbeat.interval.ms"
GROUP_RESOURCE, FROM_FILE, FROM_DEFAULT, FROM_GROUP = 32, 4, 5, 8
KEYS = {"tls": False, "offsets_topic_partitions": 1, "group_initial_rebalance_delay_ms": 0,
        "group_consumer_session_timeout_ms": 600000, "group_consumer_min_session_timeout_ms": 100,
        "group_consumer_min_heartbeat_interval_ms": 10, "group_consumer_assignment_interval_ms": 0}


@pytest.fixture(scope="module")
def single(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("single"), size=1, **KEYS)
    try:
        cluster.start()
        cluster.create_topic("work", partitions=6)
        yield cluster
    finally:
        cluster.end()


@pytest.fixture
def brokers(single):
    return Brokers.of(single)


def listed(brokers, group, **filters):
    groups = brokers.ask((GROUP, group), "list_groups", 5, **filters)["groups"]
    return next(((each["group_type"], each["group_state"]) for each in groups if each["group_id"] == group), None)


def configure(brokers, group, *values, api="incremental_alter_configs", **operation):
    configs = [{"name": name, "value": value, **operation} for name, value in values]
    return first_error(brokers.ask((GROUP, "any"), api, 1, resources=[
        {"resource_type": GROUP_RESOURCE, "resource_name": group, "configs": configs}]))


def configs_of(brokers, group):
    (result,) = brokers.ask((GROUP, group), "describe_configs", 4, include_synonyms=True, resources=[
        {"resource_type": GROUP_RESOURCE, "resource_name": group, "configuration_keys": [HEARTBEAT, SESSION]}])["results"]
    assert all(each["synonyms"][0]["value"] == each["value"] for each in result["configs"])
    return [(int(each["value"]), each["config_source"]) for each in result["configs"]]


# ---- Members ----

def test_a_partition_moves_when_its_owner_has_given_it_up(brokers):
    first, second = Member(brokers, "move", "work"), Member(brokers, "move", "work")
    settle(6, first)
    second.beat()
    assert len(first.beat().owned) == 3
    assert second.beat().owned == []
    assert listed(brokers, "move") == ("consumer", "Reconciling")
    settle(6, first, second)
    assert listed(brokers, "move", types_filter=["Consumer"], states_filter=["stable"]) == ("consumer", "Stable")
    assert listed(brokers, "move", types_filter=["classic"]) is None
    assert first_error(brokers.ask(first.place, "describe_groups", 6, groups=["move"])) == NOT_FOUND
    assert first.try_commit("work", 1, epoch=first.epoch + 1) == STALE_EPOCH
    assert first.ask(member_epoch=first.epoch + 1)["error_code"] == FENCED_EPOCH
    first.leave()
    settle(6, second)


def test_a_static_member_keeps_its_partitions_over_a_restart(brokers):
    old, other, new = (Member(brokers, "static", "work", instance_id=name, server_assignor="range") for name in "bab")
    settle(6, old, other)
    assert (other.owned, old.owned) == ([0, 1, 2], [3, 4, 5])
    assert new.ask()["error_code"] == UNRELEASED_INSTANCE
    epoch = other.epoch
    old.leave(-2)
    assert new.beat().owned == [3, 4, 5]
    assert other.beat().epoch == epoch


def test_an_expression_follows_the_topics(single, brokers):
    single.create_topic("log-1-old", partitions=5)
    single.create_topic("log-1")
    member = Member(brokers, "regex", subscribed_topic_regex=r"log-\d+")
    settle(1, member)
    single.create_topic("log-2", partitions=2)
    wait_for(lambda: member.beat().owned == [0, 0, 1], "the new topic")
    succeed(first_error(brokers.ask(member.place, "delete_topics", 5, timeout_ms=60000, topic_names=["log-1"])))
    wait_for(lambda: member.beat().owned == [0, 1], "the loss of the deleted topic")
    succeed(first_error(brokers.ask(member.place, "create_partitions", 3, timeout_ms=60000,
                                    topics=[{"name": "log-2", "count": 3, "assignments": None}])))
    settle(3, member)


@pytest.mark.parametrize(("fields", "error"), [
    ({"subscribed_topic_regex": "(?!a)b"}, INVALID_EXPRESSION), ({"subscribed_topic_regex": "a" * 9000}, INVALID_EXPRESSION),
    ({"server_assignor": "sticky"}, UNSUPPORTED_ASSIGNOR), ({"member_id": ""}, INVALID_REQUEST),
    ({"subscribed_topic_names": None}, INVALID_REQUEST)])
def test_a_refused_member_gets_a_reason_and_leaves_no_group(brokers, fields, error):
    answer = Member(brokers, "refused", "work").ask(**fields)
    assert (answer["error_code"], bool(answer["error_message"])) == (error, True)
    assert describe(brokers, "refused")["error_code"] == NOT_FOUND


def test_a_running_group_changes_its_protocol_both_ways(brokers):
    classic, modern = ClassicMember(brokers, "mixed", "work", 6), Member(brokers, "mixed", "work")
    settle(6, classic)
    assert describe(brokers, "mixed")["error_code"] == NOT_FOUND
    settle(6, modern, classic)
    types = {each["member_id"]: each["member_type"] for each in describe(brokers, "mixed")["members"]}
    assert types == {classic.id: 0, modern.id: 1}
    succeed(modern.try_commit("work", 7))
    modern.leave()
    settle(6, classic)
    assert listed(brokers, "mixed") == ("classic", "Stable")
    assert brokers.group_offset("mixed", "work") == 7


# ---- Configs ----

def test_a_silent_member_is_removed_after_its_groups_timeout(single, brokers):
    succeed(configure(brokers, "silent", (SESSION, "300"), (HEARTBEAT, "50")))
    wait_for(lambda: Member(brokers, "silent", "work").ask()["heartbeat_interval_ms"] == 50, "the group's interval")
    member = Member(brokers, "silent", "work").beat()
    single.brokers[1].wait_for_log(f'consumer_group="silent" member="{member.id}"')
    assert member.ask()["error_code"] == UNKNOWN_MEMBER
    assert single.brokers[1].metric("flotilla_coordinator_members_expelled_total") >= 1


def test_configs_of_a_group_are_set_replaced_and_deleted(brokers):
    def shows(*expected):
        wait_for(lambda: tuple(configs_of(brokers, "tuned")) == expected, f"the configs {expected}")
        rows = brokers.ask((GROUP, "tuned"), "list_config_resources", 1, resource_types=[GROUP_RESOURCE])["config_resources"]
        assert any(row["resource_name"] == "tuned" for row in rows) == any(source == FROM_GROUP for _, source in expected)

    for wrong in (SESSION, "60001"), (SESSION, "5000"), (SESSION, "soon"), ("retention.ms", "1"):
        assert configure(brokers, "tuned", wrong) == INVALID_CONFIG
    assert configure(brokers, "tuned", (SESSION, "9000"), config_operation=2) == INVALID_CONFIG
    assert configure(brokers, "tuned", (SESSION, "9000"), (SESSION, "9001")) == INVALID_REQUEST
    assert configure(brokers, "", (SESSION, "9000")) == configure(brokers, "tuned", (SESSION, None)) == INVALID_REQUEST
    succeed(configure(brokers, "tuned", (SESSION, "9000")))
    shows((5000, FROM_DEFAULT), (9000, FROM_GROUP))
    succeed(configure(brokers, "tuned", (HEARTBEAT, "70"), api="alter_configs"))
    shows((70, FROM_GROUP), (600000, FROM_FILE))
    succeed(configure(brokers, "tuned", (HEARTBEAT, None), ("unknown", None), config_operation=1))
    shows((5000, FROM_DEFAULT), (600000, FROM_FILE))


def test_the_protocol_waits_for_the_upgrade_and_follows_the_config_file(make_cluster):
    cluster = make_cluster(size=1, group_consumer_assignors="[range]", group_consumer_max_size=2,
                           group_consumer_migration_policy="downgrade", **KEYS)
    start_with_features_off(cluster)
    cluster.create_topic("work")
    brokers = Brokers.of(cluster)
    member = Member(brokers, "early", "work")
    assert member.ask()["error_code"] == describe(brokers, "early")["error_code"] == UNSUPPORTED_VERSION
    assert "no such group" in cluster.tool("group", "describe", "early", check=False).stderr
    cluster.brokers[1].wait_for_log("group.version is off")
    upgrade(cluster)
    wait_for(lambda: member.ask(server_assignor="uniform")["error_code"] == UNSUPPORTED_ASSIGNOR, "the feature")
    settle(1, member)
    assert describe(brokers, "early")["assignor_name"] == "range"
    assert Member(brokers, "early", "work").ask()["error_code"] == 0
    assert Member(brokers, "early", "work").ask()["error_code"] == GROUP_FULL
    settle(1, ClassicMember(brokers, "old", "work", 1))
    assert Member(brokers, "old", "work").ask()["error_code"] == NOT_FOUND


# ---- Operators ----

def test_tool_console_and_metrics_show_the_group(single, brokers):
    def tool(*words):
        return json.loads(single.tool("group", *words, "-o", "json").stdout)

    single.create_topic("orders")
    append(single, "orders", 10)
    member, broker = Member(brokers, "billing", "orders"), single.brokers[1]
    settle(1, member)
    succeed(member.try_commit("orders", 4))
    assert {"group": "billing", "state": "Stable", "protocol": "consumer", "lag": 6, "uncommitted": 0} in tool("list")
    told = tool("describe", "billing")
    assert told["members"][0]["assigned"] == told["members"][0]["target"] == [{"topic": "orders", "partition": 0}]
    assert (told["assignor"], told["offsets"][0]["member"]) == ("uniform", member.id)
    assert member.id in json.dumps(shown(broker, "group", "billing", lambda row: row["members"] == 1))
    wait_for(lambda: samples(broker).get('flotilla_consumer_group_lag_records{group="billing",topic="orders"}') == 6, "the lag")
    wait_for(lambda: broker.metric("flotilla_coordinator_groups", 'protocol="consumer"') >= 1, "the count of groups")
    wait_for(lambda: broker.metric("flotilla_coordinator_rebalances_total") >= 1, "the count of rebalances")

    reset = ("group", "reset-offsets", "billing", "--topic", "orders", "--to", "9")
    assert "has members" in single.tool(*reset, check=False).stderr
    assert "not empty" in single.tool("group", "delete", "billing", check=False).stderr
    member.leave()
    single.tool(*reset)
    assert (tool("describe", "billing")["state"], brokers.group_offset("billing", "orders")) == ("Empty", 9)
    single.tool("group", "delete", "billing")
    assert (listed(brokers, "billing"), brokers.group_offset("billing", "orders")) == (None, -1)


# ---- Three brokers ----

def test_a_classic_member_of_a_mixed_group_has_not_left_before_the_log_has_it(make_cluster):
    cluster = make_cluster(**KEYS).start()
    cluster.create_topic("work", partitions=2)
    brokers = Brokers.of(cluster)
    classic = ClassicMember(brokers, "mixed", "work", 2)
    settle(2, Member(brokers, "mixed", "work"), classic)
    coordinator = cluster.leader_of("__consumer_offsets")
    with Client(coordinator.kafka_port) as client:
        for broker in cluster.brokers.values():
            if broker is not coordinator:
                broker.kill()
        assert first_error(client.ask("leave_group", 4, group_id="mixed", members=[{"member_id": classic.id}])) != 0


def test_a_rebalance_across_racks_outlasts_its_coordinator(make_cluster):
    cluster = make_cluster(**KEYS)
    for number, broker in cluster.brokers.items():
        broker.extra["rack"] = f"zone-{number}"
    cluster.start()
    with Client(cluster.brokers[1].kafka_port) as client:
        create_on(client, "work", [3], [1], [1], [2], [3], [2])
    brokers = Brokers.of(cluster)
    members = [Member(brokers, "zones", "work", rack_id=f"zone-{number}") for number in cluster.brokers]
    wait_for(lambda: configure(brokers, "zones", (HEARTBEAT, "77")) == 0, "the config")
    settle(6, *members[:2])
    succeed(members[0].try_commit("work", 5))
    members[2].beat()
    members[0].beat()
    cluster.leader_of("__consumer_offsets").kill()
    settle(6, *members)
    assert [member.owned for member in members] == [[1, 2], [3, 5], [0, 4]]

    epochs = [member.epoch for member in members]
    cluster.kill_and_restart()
    assert [member.beat().epoch for member in members] == epochs
    assert (members[0].ask()["heartbeat_interval_ms"], brokers.group_offset("zones", "work")) == (77, 5)


def test_a_damaged_subscription_is_described_as_text(single):
    brokers = Brokers.of(single)
    Member(brokers, "damaged", "work").beat()
    classic = ClassicMember(brokers, "damaged", "work", 6)
    classic.head = classic.head.replace(b"work", b"\x9ao\0\xff")
    wait_for(lambda: classic.beat() or classic.generation > 0, "the join")
    members = describe(brokers, "damaged")["members"]
    assert sorted(member["subscribed_topic_names"] for member in members) == [["?o\0?"], ["work"]]
