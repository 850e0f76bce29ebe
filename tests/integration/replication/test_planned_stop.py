"""Stops a broker as planned. The broker must name the new leaders to its clients before it closes its listener, and
must leave no change of the metadata with an unknown outcome."""
import contextlib
import signal
import time

import pytest

from cluster import wait_for
from messages import Client
from operating import create_on, may_stop
from transactional import first_error

NOT_COORDINATOR, NOT_CONTROLLER, PREFERRED_LEADER_NOT_AVAILABLE, ELECTION_NOT_NEEDED = 16, 41, 80, 84


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(offsets_topic_partitions=1).start()


def coordinator(cluster, group, client):
    """Returns the number of the coordinator that the client is sent to, or 0 if there is none at the moment."""
    answer = client.ask("find_coordinator", 3, key=group, key_type=0)
    return answer["node_id"] if answer["error_code"] == 0 else 0


def test_clients_are_sent_to_the_next_coordinator(cluster):
    first = cluster.brokers[1]
    found = 0
    while not found:  # the first request creates __consumer_offsets
        found = coordinator(cluster, "g", Client(first.kafka_port))
    old = cluster.brokers[found]
    other = Client(cluster.brokers[found % 3 + 1].kafka_port)
    member = Client(old.kafka_port)

    old.is_wanted = False
    old.process.send_signal(signal.SIGTERM)
    deadline = time.monotonic() + 30
    errors = set()
    while coordinator(cluster, "g", other) in (0, found):
        assert time.monotonic() < deadline
        with Client(old.kafka_port):  # fails if the broker refuses connections, which clients take for a crash
            pass
        errors.add(member.ask("heartbeat", 4, group_id="g", generation_id=1, member_id="m")["error_code"])
    while NOT_COORDINATOR not in errors:  # the other brokers can hear of the next coordinator before the old one does
        assert time.monotonic() < deadline
        errors.add(member.ask("heartbeat", 4, group_id="g", generation_id=1, member_id="m")["error_code"])
    assert old.stop() == 0


def create_until_stopped(cluster, stopped):
    """Keeps creations under way at every broker while one stops. Returns {topic: error} of those with an answer."""
    clients = {number: Client(broker.kafka_port) for number, broker in cluster.brokers.items()}
    errors, round_number = {}, 0
    while stopped.is_running():
        for number, client in list(clients.items()):
            with contextlib.suppress(OSError):  # the answer tells
                client.post("create_topics", 7, timeout_ms=60000, topics=[
                    {"name": f"t-{number}-{round_number}", "num_partitions": 1, "replication_factor": 2}])
        if round_number == 1:
            stopped.is_wanted = False
            stopped.process.send_signal(signal.SIGTERM)
        for number, client in list(clients.items()):
            try:
                errors |= {row["name"]: row["error_code"] for row in client.take("create_topics", 7)["topics"]}
            except (OSError, EOFError):
                assert number == stopped.number
                del clients[number]
        round_number += 1
    assert stopped.stop() == 0
    return errors


@pytest.mark.parametrize("distance", [0, 1], ids=["the controller leader stops", "another broker stops"])
def test_a_topic_is_created_if_and_only_if_its_client_hears_so(make_cluster, distance):
    cluster = make_cluster(tls=False).start()
    errors = create_until_stopped(cluster, cluster.brokers[(cluster.controller().number - 1 + distance) % 3 + 1])
    assert set(errors.values()) <= {0, NOT_CONTROLLER}  # clients repeat a request after the second
    client = Client(cluster.controller().kafka_port)
    topics = {row["name"] for row in client.ask("metadata", 12, topics=None)["topics"]}
    assert topics == {name for name, error in errors.items() if error == 0}


@pytest.mark.parametrize("distance", [0, 1], ids=["the controller leader stops", "another broker stops"])
def test_a_stopping_broker_answers_its_own_election_and_gets_no_new_replicas(make_cluster, distance):
    cluster = make_cluster(tls=False).start()
    numbers = [(cluster.controller().number - 1 + distance + step) % 3 + 1 for step in range(3)]
    stopped = cluster.brokers[numbers[0]]
    create_on(cluster, "t", numbers)
    wait_for(lambda: len(may_stop(stopped)) == 3 and cluster.leader_of("t") is stopped, "the preferred leader leads")
    with Client(stopped.kafka_port) as client:
        def election():
            error = first_error(client.ask("elect_leaders", 2, timeout_ms=60000, topic_partitions=[{"topic": "t", "partitions": [0]}]))
            return error not in (ELECTION_NOT_NEEDED, NOT_CONTROLLER) and error
        assert not election()
        stopped.is_wanted = False
        stopped.process.send_signal(signal.SIGTERM)
        assert wait_for(election, "the end of an election") == PREFERRED_LEADER_NOT_AVAILABLE
    with Client(cluster.brokers[numbers[1]].kafka_port) as client:
        assert not first_error(client.ask("create_topics", 7, timeout_ms=60000, topics=[
            {"name": "new", "num_partitions": 3, "replication_factor": 2}]))
        (topic,) = client.ask("metadata", 9, topics=[{"name": "new"}])["topics"]
    assert {number for row in topic["partitions"] for number in row["replica_nodes"]} == set(numbers[1:])
    assert stopped.stop() == 0
