"""The transaction coordinator, step by step in both protocols: decisions, fencing, timeouts, late requests, limits,
and the loss of coordinators and leaders."""
import copy
import os
import signal

import pytest
from cluster import BUILD, Cluster, wait_for
from levels import released_broker, upgrade, use_program
from messages import Client, batch
from transactional import (
    INVALID_PRODUCER_EPOCH,
    INVALID_PRODUCER_ID_MAPPING,
    INVALID_TXN_STATE,
    PRODUCER_FENCED,
    TRANSACTION,
    TRANSACTION_ABORTABLE,
    TRANSACTIONAL_ID_NOT_FOUND,
    Brokers,
    Producer,
    first_error,
)

STATE = "__transaction_state"
SMALL = {"tls": False, "transaction_topic_partitions": 1, "offsets_topic_partitions": 1, "leader_balance": "false"}
NOT_COORDINATOR, INVALID_TOPIC, UNSUPPORTED_VERSION, POLICY_VIOLATION = 16, 17, 35, 44
both_protocols = pytest.mark.parametrize("protocol", [1, 2])


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("transactions"), shards=2, **SMALL)
    try:
        yield cluster.start()
    finally:
        cluster.end()


@pytest.fixture
def brokers(running):
    running.wait_until_ready()
    return Brokers.of(running)


@pytest.fixture
def topic(running, brokers, topic_name):
    """Returns a topic of three partitions. Tests also take its name as their transactional id."""
    running.create_topic(topic_name, 3)
    brokers.port_of((TRANSACTION, topic_name))
    return topic_name


def wait_for_state(producer, state):
    wait_for(lambda: producer.brokers.describe(producer.transactional_id)["transaction_state"] == state, state)


def frozen(producer):
    """Returns a producer whose requests are those that the given one would send now."""
    late = copy.copy(producer)
    late.sequences = producer.sequences.copy()
    return late


@both_protocols
def test_all_partitions_commit_or_abort_together(brokers, topic, protocol):
    producer = Producer(brokers, topic, protocol).init()
    first_epoch = producer.epoch
    for value, end in (("a", producer.commit), ("b", producer.abort), ("c", producer.commit)):
        for partition in (2, 0, 1):
            producer.send(topic, [value], partition)
        assert brokers.describe(topic)["topics"] == [{"topic": topic, "partitions": [0, 1, 2]}]
        assert value not in brokers.read(topic)
        end()
    assert [brokers.read_settled(topic, partition) for partition in range(3)] == [["a", "c"]] * 3
    assert producer.epoch - first_epoch == {1: 0, 2: 3}[protocol]


@both_protocols
def test_a_new_producer_fences_the_old_one(brokers, topic, protocol):
    old = Producer(brokers, topic, protocol).init()
    old.send(topic, ["old"])
    new = Producer(brokers, topic, protocol).init()
    new.send(topic, ["new"])
    assert [old.produce(topic, ["x"], partition)["error_code"] for partition in (0, 1)] == [INVALID_PRODUCER_EPOCH] * 2
    assert [old.try_add(topic), old.try_end(True), old.try_end(False), old.try_init()] == [PRODUCER_FENCED] * 4
    new.commit()
    assert brokers.read_settled(topic) == ["new"]


@both_protocols
def test_a_transaction_ends_at_its_timeout(brokers, topic, protocol):
    producer = Producer(brokers, topic, protocol, timeout_ms=300).init()
    assert producer.try_add(topic) in (0, PRODUCER_FENCED)  # a slow machine may let the timeout come first
    producer.produce(topic, ["slow"])
    wait_for_state(producer, "CompleteAbort")
    assert producer.try_end(True) in (PRODUCER_FENCED, INVALID_TXN_STATE)
    producer.timeout_ms = 600000
    producer.init().send(topic, ["again"])
    producer.commit()
    assert brokers.read_settled(topic) == ["again"]


# ---- Late requests (KAFKA-17754) ----

@pytest.mark.parametrize("commits", [True, False])
def test_transactions_v2_ignores_late_requests(brokers, topic, commits):
    producer = Producer(brokers, topic, 2).init()
    producer.send(topic, ["first"])
    late = frozen(producer)
    assert producer.try_end(commits) == 0
    producer.send(topic, ["second"])
    assert late.try_end(commits) == PRODUCER_FENCED
    assert [late.produce(topic, ["x"], partition)["error_code"] for partition in (0, 1)] == [INVALID_PRODUCER_EPOCH] * 2
    assert producer.try_end(not commits) == 0
    assert brokers.read_settled(topic) == ["first" if commits else "second"]


def test_first_protocol_cannot_tell_a_late_end_but_the_producer_learns_of_it(brokers, topic):
    """The late request has the same bytes as a timely one. The rest of the transaction must then be refused."""
    producer = Producer(brokers, topic, 1).init()
    producer.send(topic, ["first"])
    late = frozen(producer)
    producer.abort()
    producer.send(topic, ["second"])
    late.abort()
    assert brokers.read_settled(topic) == []
    assert producer.produce(topic, ["rest"])["error_code"] == TRANSACTION_ABORTABLE
    assert producer.try_end(True) == INVALID_TXN_STATE


@both_protocols
def test_a_late_first_batch_opens_no_transaction(brokers, topic, protocol):
    producer = Producer(brokers, topic, protocol).init()
    assert protocol == 2 or producer.try_add(topic) == 0
    late = frozen(producer)
    producer.abort()
    assert late.produce(topic, ["late"])["error_code"] == {1: TRANSACTION_ABORTABLE, 2: INVALID_PRODUCER_EPOCH}[protocol]
    assert brokers.read_settled(topic, committed=False) == []


# ---- Single requests ----

def test_partitions_are_added_all_or_none(brokers, topic):
    producer = Producer(brokers, topic).init()
    assert producer.try_add(topic, 0, 3) == 55  # OPERATION_NOT_ATTEMPTED
    assert producer.try_add(STATE) == 29  # TOPIC_AUTHORIZATION_FAILED
    assert brokers.describe(topic)["transaction_state"] == "Empty"
    assert [producer.try_add(topic, 1), producer.try_add_group("readers")] == [0, 0]
    asked = {**producer.identity, "verify_only": True, "topics": [
        {"name": topic, "partitions": [0, 1]}, {"name": "__consumer_offsets", "partitions": [0]}]}
    answer = brokers.ask(producer.coordinator, "add_partitions_to_txn", 5,
                         transactions=[asked, {**asked, "transactional_id": "nobody"}])
    assert [[each["partition_error_code"] for named in result["topic_results"] for each in named["results_by_partition"]]
            for result in answer["results_by_transaction"]] == [
                [TRANSACTION_ABORTABLE, 0, 0], [INVALID_PRODUCER_ID_MAPPING] * 3]
    producer.abort()


def test_listing_filters(brokers, topic):
    idle, busy = Producer(brokers, "list-idle").init(), Producer(brokers, "list-busy").init()
    busy.send(topic, ["a"])

    def lists(expected, pattern="list-.*", **filters):
        def ask():  # a broker that has stopped coordinating lists nothing
            brokers.describe(idle.transactional_id)
            answer = brokers.ask(idle.coordinator, "list_transactions", 2, transactional_id_pattern=pattern, **filters)
            return answer["error_code"] or sorted(each["transactional_id"] for each in answer["transaction_states"])
        wait_for(lambda: ask() == expected, f"the listing {expected}")

    lists(["list-busy", "list-idle"])
    lists([], "list")
    lists(128, "(")  # INVALID_REGULAR_EXPRESSION
    lists(["list-busy"], state_filters=["Ongoing", "Odd"])
    lists([], state_filters=["Odd"])
    lists(["list-idle"], producer_id_filters=[2**40, idle.id, -5])
    lists([], state_filters=["Ongoing"], duration_filter=3600000)
    lists(["list-busy"], state_filters=["Ongoing"], duration_filter=0)
    busy.abort()


@pytest.mark.parametrize("writes_again", [False, True])
def test_markers_follow_a_topic_that_is_made_anew(running, brokers, topic, writes_again):
    producer = Producer(brokers, topic, 2).init()
    producer.send(topic, ["gone"], 0)
    producer.send(topic, ["gone"], 2)
    running.tool("topic", "delete", topic, "--yes")
    wait_for(lambda: not running.groups(topic), "the end of the old replicas")
    running.create_topic(topic, 1)
    if writes_again:
        producer.sequences.clear()
        producer.send(topic, ["new"])
    producer.commit()
    wait_for_state(producer, "CompleteCommit")
    assert brokers.read_settled(topic) == ["new"] * writes_again


# ---- Losses ----

def test_a_new_coordinator_continues_every_transaction(running, brokers, topic):
    open_ones = [Producer(brokers, f"{topic}{protocol}", protocol).init() for protocol in (1, 2)]
    for producer in open_ones:
        producer.send(topic, ["before"], producer.protocol)
    ended = Producer(brokers, topic, 2).init()
    ended.send(topic, ["ended"])
    retry = frozen(ended)
    coordinator = running.leader_of(STATE)
    ended.commit()
    coordinator.kill()
    retry.commit()
    assert retry.identity == ended.identity
    for producer in open_ones:
        producer.send(topic, ["after"], producer.protocol)
        producer.commit()
    assert [brokers.read_settled(topic, each) for each in range(3)] == [["ended"], *[["before", "after"]] * 2]
    coordinator.start()


def test_a_decision_outlasts_its_partition_and_all_brokers(running, brokers, topic_name):
    running.create_topic(topic_name, 1, replication=1)
    producer = Producer(brokers, topic_name, 2).init()
    producer.send(topic_name, ["decided"])
    running.leader_of(topic_name).kill()
    producer.commit()
    assert brokers.describe(topic_name)["transaction_state"] == "PrepareCommit"
    running.kill_and_restart()
    assert brokers.read_settled(topic_name) == ["decided"]
    wait_for_state(producer, "CompleteCommit")


def test_a_coordinator_without_a_majority_fences_nobody(running, brokers):
    """A successor could have given out the epoch that this coordinator does not know."""
    producer = Producer(brokers, "successor").init()
    producer.epoch += 1
    coordinator = running.leader_of(STATE)
    others = [broker for broker in running.brokers.values() if broker is not coordinator]
    try:
        for broker in others:
            broker.pause()
            os.waitid(os.P_PID, broker.process.pid, os.WSTOPPED)
        answer = Client(coordinator.kafka_port).ask("end_txn", 4, **producer.identity, committed=True)
    finally:
        for broker in others:
            broker.process.send_signal(signal.SIGCONT)
    assert answer["error_code"] in (NOT_COORDINATOR, 14)  # or COORDINATOR_LOAD_IN_PROGRESS


# ---- Limits and levels ----

def test_ids_are_limited_and_expire(make_cluster):
    cluster = make_cluster(size=1, transaction_state_bytes_max=1024, transactional_id_expiration_ms=300, **SMALL).start()
    brokers, broker = Brokers.of(cluster), cluster.brokers[1]
    assert Producer(brokers, "x" * 1000).try_init() == POLICY_VIOLATION
    broker.wait_for_log("raise transaction_state_bytes_max")
    assert broker.metric("flotilla_transaction_limit_refusals_total") == 1
    producer = Producer(brokers, "idle").init()
    first_id = producer.id
    wait_for(lambda: brokers.describe("idle")["error_code"] == TRANSACTIONAL_ID_NOT_FOUND, "the expiry")
    assert producer.try_end(False) == INVALID_PRODUCER_ID_MAPPING
    tombstone = brokers.records(STATE)[-1]
    assert (tombstone.key, tombstone.value) == (b"\0\0\0\4idle", None)
    assert producer.init().id != first_id


def test_an_older_topic_of_the_name_serves_after_the_upgrade(make_cluster):
    cluster = make_cluster(size=1, founding_level=1, **SMALL)
    use_program(cluster, released_broker()).start()  # at level 1, the topic has no coordinator
    brokers, broker = Brokers.of(cluster), cluster.brokers[1]
    cluster.create_topic(STATE, 1)

    def write(value):
        brokers.end_offset(STATE)
        client = Client(broker.kafka_port)
        client.client_id = b"__admin_client"
        return first_error(client.ask(
            "produce", 9, acks=-1, timeout_ms=60000,
            topic_data=[{"name": STATE, "partition_data": [{"index": 0, "records": batch([value])}]}]))

    def restart_from_a_snapshot():
        assert broker.stop() == 0
        cluster.start()

    assert [write("x" * 600000), write("x" * 600000)] == [0, 0]  # a stop writes a snapshot from 1 MiB on
    restart_from_a_snapshot()
    assert [write("x" * 600000), write("x" * 600000)] == [0, 0]
    use_program(cluster, BUILD / "flotillad").kill_and_restart()
    upgrade(cluster)
    cluster.create_topic("orders")
    assert write("refused") == INVALID_TOPIC
    producer = Producer(brokers, "late", 2).init()
    producer.send("orders", ["kept"])
    restart_from_a_snapshot()
    assert any(b"late" in path.read_bytes() for path in cluster.directory.rglob("snapshot"))
    wait_for(lambda: broker.metric("flotilla_transactions", 'state="open"') == 1, "the open transaction's metric")
    producer.commit()
    assert brokers.read_settled("orders") == ["kept"]
