"""Asks about consumer groups in cases that no client library reaches. The answers must equal Kafka's."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import wait_for
from messages import Client
from groups.test_groups import OFFSETS_TOPIC, fast_groups
from members import ClassicMember
from transactional import Brokers, first_error

INCONSISTENT_GROUP_PROTOCOL = 23
INVALID_GROUP_ID = 24
GROUP_ID_NOT_FOUND = 69
MEMBER_ID_REQUIRED = 79
OPERATIONS = {3, 6, 8, 10, 11}  # read, delete, describe, describe and alter configs


@pytest.fixture
def client(make_cluster):
    """A client whose group has a coordinator."""
    cluster = fast_groups(make_cluster, size=1, tls=False)
    cluster.create_topic("work")
    client = Client(cluster.brokers[1].kafka_port)
    wait_for(lambda: client.ask("find_coordinator", 1, key_type=0, key="readers")["error_code"] == 0 and
             client.ask("offset_fetch", 5, group_id="readers", topics=[])["error_code"] == 0, "a coordinator")
    return client


def join(client):
    """Joins as the only member of the group and returns the fields for its further requests."""
    asked = {"group_id": "readers", "session_timeout_ms": 10000, "rebalance_timeout_ms": 10000,
             "protocol_type": "consumer", "protocols": [{"name": "range", "metadata": b"\0\0\0\0\0\0\0\0\0\0"}]}
    answer = client.ask("join_group", 5, **asked)
    assert answer["error_code"] == MEMBER_ID_REQUIRED
    answer = client.ask("join_group", 5, member_id=answer["member_id"], **asked)
    assert answer["error_code"] == 0
    return {"group_id": "readers", "member_id": answer["member_id"], "generation_id": answer["generation_id"]}


def describe(client):
    (group,) = client.ask("describe_groups", 5, groups=["readers"], include_authorized_operations=True)["groups"]
    return group


def test_a_group_is_described_as_kafka_does(client):
    member = join(client)
    group = describe(client)
    assert group["group_state"] == "CompletingRebalance"
    assert [each["member_metadata"] for each in group["members"]] == [b""]
    assert {bit for bit in range(32) if group["authorized_operations"] >> bit & 1} == OPERATIONS

    assignments = [{"member_id": member["member_id"], "assignment": b"all"}]
    answer = client.ask("sync_group", 5, assignments=assignments, **member)
    # The member does not know which protocol the group chose.
    assert answer["error_code"] == INCONSISTENT_GROUP_PROTOCOL
    answer = client.ask("sync_group", 5, assignments=assignments, protocol_type="consumer", protocol_name="range", **member)
    assert answer["error_code"] == 0
    group = describe(client)
    assert group["group_state"] == "Stable"
    assert [(len(each["member_metadata"]), each["member_assignment"]) for each in group["members"]] == [(10, b"all")]


def test_the_empty_group_id_can_commit_and_nothing_else(client):
    assert client.ask("find_coordinator", 1, key_type=0, key="")["error_message"] == "NONE"
    offsets = [{"name": "work", "partitions": [{"partition_index": 0, "committed_offset": 3}]}]
    answer = client.ask("offset_commit", 7, group_id="", topics=offsets)
    assert answer["topics"][0]["partitions"][0]["error_code"] == 0
    answer = client.ask("offset_fetch", 5, group_id="", topics=[{"name": "work", "partition_indexes": [0]}])
    assert answer["topics"][0]["partitions"][0]["committed_offset"] == 3
    assert client.ask("heartbeat", 1, group_id="", member_id="m", generation_id=1)["error_code"] == INVALID_GROUP_ID


def test_the_empty_group_id_has_no_members(make_cluster):
    """Every broker answers so, also one that coordinates no group."""
    client = Client(fast_groups(make_cluster, size=1, tls=False).brokers[1].kafka_port)
    member = {"group_id": "", "member_id": "m"}
    for name, version, fields in (("join_group", 5, {"protocol_type": "consumer", "protocols": [], **member}),
                                  ("sync_group", 3, {"generation_id": 1, "assignments": [], **member}),
                                  ("heartbeat", 4, {"generation_id": 1, **member}), ("leave_group", 2, member),
                                  ("leave_group", 5, {"group_id": "", "members": [{"member_id": "m"}]}),
                                  ("offset_delete", 0, {"group_id": "", "topics": []})):
        assert client.ask(name, version, **fields)["error_code"] == INVALID_GROUP_ID, name


def test_a_commit_of_a_generation_needs_its_group(client):
    offsets = [{"name": "work", "partitions": [{"partition_index": 0, "committed_offset": 3}]}]
    for version, error in ((8, 22), (9, GROUP_ID_NOT_FOUND)):
        answer = client.ask("offset_commit", version, group_id="nobody", generation_id_or_member_epoch=1,
                            member_id="m", topics=offsets)
        assert answer["topics"][0]["partitions"][0]["error_code"] == error


def test_a_departure_outlasts_the_coordinator(make_cluster):
    """Unlike in Kafka. The sessions last ten minutes, for which a member that came back would hold up the rebalance."""
    cluster = fast_groups(make_cluster)
    staying, *leaving = members = [ClassicMember(Brokers.of(cluster), "readers", "work", 1) for _ in range(4)]

    def join(member):
        def is_settled():
            member.beat()
            group = described()
            return group["group_state"] == "Stable" and len(group["members"]) == len(members)
        wait_for(is_settled, "a generation of all members")

    def described():
        return Brokers.of(cluster).ask(staying.place, "describe_groups", 5, groups=["readers"])["groups"][0]

    def leave(member):
        return first_error(member.brokers.ask(member.place, "leave_group", 4, group_id="readers", members=[{"member_id": member.id}]))

    with ThreadPoolExecutor(len(members)) as pool:
        list(pool.map(join, members))
        assert list(pool.map(leave, leaving)) == [0] * len(leaving)
    coordinator = cluster.leader_of(OFFSETS_TOPIC)
    coordinator.kill()
    group = described()
    assert (group["group_state"], [each["member_id"] for each in group["members"]]) == ("PreparingRebalance", [staying.id])
    staying.beat()
    assert staying.owned == [0]
    coordinator.start()
    cluster.wait_until_ready()
    assert leave(staying) == 0
    cluster.leader_of(OFFSETS_TOPIC).kill()
    assert described()["group_state"] == "Empty"
