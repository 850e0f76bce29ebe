"""Bounds what one client costs a coordinator: repeated names, time on another shard, patterns and assignors."""
import select

import pytest
from members import Member
from transactional import GROUP, Brokers, first_error

from cluster import Cluster, wait_for
from messages import Client
from access.test_throttling import NamedClient, quota

METADATA_BYTES = 4000
OFFSET = {"partition_index": 0, "committed_offset": 3, "committed_metadata": "m" * METADATA_BYTES}
INCONSISTENT_GROUP_PROTOCOL, INVALID_EXPRESSION = 23, 128


@pytest.fixture(scope="module")
def single(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("bounds"), size=1, tls=False, shards=2, offsets_topic_partitions=1,
                      transaction_topic_partitions=1, group_initial_rebalance_delay_ms=0,
                      group_consumer_session_timeout_ms=600000, group_consumer_assignment_interval_ms=0)
    try:
        cluster.start().create_topic("work", partitions=6)
        yield cluster
    finally:
        cluster.end()


@pytest.fixture
def broker(single):
    return single.brokers[1]


@pytest.fixture
def brokers(single):
    return Brokers.of(single)


def served(brokers, place, api, version, **fields):
    response = brokers.ask(place, api, version, **fields)
    assert first_error(response) == 0, response
    return response


def peak_bytes(broker):
    with open(f"/proc/{broker.process.pid}/status") as status:
        return next(int(line.split()[1]) << 10 for line in status if line.startswith("VmHWM"))


def refuses_without_copies(broker, api, version, **fields):
    """The response would exceed every budget. Copies of its data would have used up the request's."""
    before = peak_bytes(broker)
    with Client(broker.kafka_port) as client, pytest.raises((ConnectionError, EOFError)):
        client.ask(api, version, **fields)
    assert peak_bytes(broker) - before < 200 << 20
    wait_for(lambda: "needs more memory" in broker.log(), "the log says why")


def test_a_repeated_group_is_described_each_time_from_one_copy(broker, brokers):
    place = (GROUP, "large")
    joined = served(brokers, place, "join_group", 3, group_id="large", session_timeout_ms=60000,
                    rebalance_timeout_ms=60000, protocol_type="any", protocols=[{"name": "p", "metadata": bytes(500000)}])
    served(brokers, place, "sync_group", 2, group_id="large", generation_id=joined["generation_id"],
           member_id=joined["member_id"])
    first, other, again = brokers.ask(place, "describe_groups", 5, groups=["large", "none", "large"])["groups"]
    assert first == again
    assert (len(first["members"][0]["member_metadata"]), other["group_state"]) == (500000, "Dead")
    refuses_without_copies(broker, "describe_groups", 0, groups=["large"] * 5000)


def test_repeated_offsets_are_fetched_each_time_from_one_copy(broker, brokers):
    place = (GROUP, "many")
    served(brokers, place, "offset_commit", 7, group_id="many",
           topics=[{"name": "work", "partitions": [OFFSET | {"partition_index": index} for index in range(6)]}])
    everything = {"group_id": "many", "topics": None}
    one = {"group_id": "many", "topics": [{"name": "work", "partition_indexes": [1, 1]}]}
    groups = brokers.ask(place, "offset_fetch", 8, groups=[one, everything, one, everything])["groups"]
    assert groups[:2] == groups[2:]
    assert [[len(row["metadata"]) for row in group["topics"][0]["partitions"]] for group in groups[:2]] == [
        [METADATA_BYTES] * 2, [METADATA_BYTES] * 6]
    refuses_without_copies(broker, "offset_fetch", 8, groups=[everything] * 50000)


def test_a_repeated_transactional_id_is_described_each_time(brokers):
    place = (1, "pay")
    served(brokers, place, "init_producer_id", 4, transactional_id="pay", transaction_timeout_ms=60000)
    states = brokers.ask(place, "describe_transactions", 0, transactional_ids=["pay", "none"] * 2)["transaction_states"]
    assert states[:2] == states[2:]
    assert [state["transaction_state"] for state in states[:2]] == ["Empty", ""]


def test_work_on_the_shard_of_a_coordinator_counts_for_the_quota(broker, brokers):
    """Request and response are tiny, but the coordinator walks 90,000 names. The connections lie on both shards."""
    Member(brokers, "wide", *(f"topic-{number}" for number in range(90000))).beat()
    for number in range(8):
        with quota(broker, {"client-id": f"busy-{number}"}, "request_percentage", 0.1), \
                NamedClient(broker.kafka_port, f"busy-{number}") as client:
            assert any(client.ask("describe_groups", 5, groups=["wide"])["throttle_time_ms"] > 0 for _ in range(20))


def test_a_large_assignment_comes_with_a_later_heartbeat(single, brokers):
    """The assignor's input has over 10,000 subscriptions, so the shard does not wait for the result."""
    names = [f"small-{number}" for number in range(110)]
    with Client(single.brokers[1].kafka_port) as client:
        client.ask("create_topics", 7, timeout_ms=60000,
                   topics=[{"name": name, "num_partitions": 1, "replication_factor": 1} for name in names])
    members = [Member(brokers, "crowd", *names).beat() for _ in range(100)]
    last = Member(brokers, "crowd", *names).beat()
    assert last.epoch <= len(members) + 1
    wait_for(lambda: last.beat().epoch == len(members) + 2, "the target of the last epoch")


def test_slow_patterns_hold_no_shard(broker, brokers):
    """Each match takes a quarter of a second. The shards serve another client before the last is refused."""
    for number in range(60):
        name = "".join("ab"[hash_bit == "1"] for hash_bit in bin(7 ** (2000 + number))[2:3000])
        served(brokers, (1, name), "init_producer_id", 4, transactional_id=name, transaction_timeout_ms=60000)
    slow = [Client(broker.kafka_port) for _ in range(8)]
    others = [Client(broker.kafka_port) for _ in range(4)]
    for client in slow:
        client.post("list_transactions", 2, transactional_id_pattern="[ab]*a[ab]{1000}[ab]{1000}c")
    for client in others:
        assert client.ask("list_groups", 4)["error_code"] == 0
    refused, _, _ = select.select([client.socket for client in slow], [], [], 0)
    assert [client.take("list_transactions", 2)["error_code"] for client in slow] == [INVALID_EXPRESSION] * 8
    assert len(refused) < len(slow)
    for client in slow + others:
        client.socket.close()


@pytest.mark.parametrize("pattern", [
    "(" * 4000 + "p" + ")" * 4000, "(p|" * 2000 + ")" * 2000, "(" * 2000 + "p" + ")*y" * 2000, "p?" * 4000,
    "|".join("p" * length + "y" for length in range(120))], ids=["groups", "choices", "stars", "options", "prefixes"])
def test_a_deep_pattern_fits_the_stack_of_the_compute_thread(brokers, pattern):
    served(brokers, (1, "pay"), "init_producer_id", 4, transactional_id="pay", transaction_timeout_ms=60000)
    response = brokers.ask((1, "pay"), "list_transactions", 2, transactional_id_pattern=pattern)
    assert response["error_code"] in (0, INVALID_EXPRESSION)


def test_a_member_offers_at_most_a_hundred_protocols(brokers):
    errors = [brokers.ask((GROUP, "choosy"), "join_group", 3, group_id="choosy", session_timeout_ms=60000, protocol_type="any",
                          protocols=[{"name": str(number)} for number in range(count)])["error_code"] for count in (101, 100)]
    assert errors == [INCONSISTENT_GROUP_PROTOCOL, 0]


@pytest.mark.parametrize("group", ["a", "ab"])
def test_a_member_id_stays_utf8_when_its_instance_id_is_cut(brokers, group):
    member = {"group_id": group, "group_instance_id": group + "ü" * 200}
    joined = served(brokers, (GROUP, group), "join_group", 5, **member, session_timeout_ms=60000, rebalance_timeout_ms=60000,
                    protocol_type="any", protocols=[{"name": "p"}])
    served(brokers, (GROUP, group), "sync_group", 3, **member, member_id=joined["member_id"], generation_id=joined["generation_id"])
