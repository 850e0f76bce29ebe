"""Restarts the brokers one after the other, and sends a request of every API to the stopping broker, the starting one and
the others. Clients may only see errors that they retry silently, or that a calm cluster returns too."""
import collections
import signal
import socket
import time

import pytest

from cluster import PATIENCE_SECONDS, wait_for
from messages import Client, schema
from rights import Probe, errors_in, probes

(LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR,
 NOT_CONTROLLER, CONCURRENT_TRANSACTIONS) = RETRIED = 5, 6, 14, 15, 16, 41, 51
PREFERRED_LEADER_NOT_AVAILABLE, ELECTION_NOT_NEEDED = 80, 84
ALLOWED = collections.defaultdict(lambda: set(RETRIED), {
    "find_coordinator": {COORDINATOR_NOT_AVAILABLE},  # Kafka has no other, and some clients end at others
    "elect_leaders": {NOT_CONTROLLER, PREFERRED_LEADER_NOT_AVAILABLE, ELECTION_NOT_NEEDED},  # the results of elections
})
SOFTWARE = {"client_software_name": "test", "client_software_version": "1"}
LOGINS = {"sasl_handshake", "sasl_authenticate"}  # test_authentication.py has logins at a starting broker


class Burst:
    """A request of every API in its newest version. Each has a group of its own and none deletes the topic, so their
    order does not change the answers."""

    def __init__(self, client):
        created = client.ask("create_topics", 7, topics=[{"name": "t", "num_partitions": 2, "replication_factor": 3}])
        topics = {"t": created["topics"][0]["topic_id"]}
        self.probes = [Probe("api_versions", [], SOFTWARE)]
        for number, absent in enumerate(probes({"absent": bytes([7] * 16)}, "")):
            self.probes.append(absent if absent.api == "delete_topics" else probes(topics, f"g{number}")[number])
        # The first request ends before a stop begins. An election during the stop would wait for the stopping broker.
        self.probes.sort(key=lambda probe: probe.api != "elect_leaders")
        newest = {row["api_key"]: row["max_version"] for row in client.ask("api_versions", 0)["api_keys"]}
        assert {schema(api).type for api in LOGINS | {probe.api for probe in self.probes}} >= set(newest)
        self.versions = [min(probe.until, newest.get(schema(probe.api).type, 0)) for probe in self.probes]
        self.data = b"".join(client.encode(probe.api, version, **probe.body)
                             for probe, version in zip(self.probes, self.versions, strict=True))

    def post(self, broker):
        """Sends the requests as soon as the broker listens."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            try:
                client = Client(broker.kafka_port)
            except ConnectionRefusedError:
                assert time.monotonic() < deadline
                time.sleep(0.001)
            else:
                client.send(self.data)
                return client

    def take(self, client):
        with client:
            for probe, version in zip(self.probes, self.versions, strict=True):
                yield probe, client.take(probe.api, version)


def calm_errors(cluster, burst):
    """Returns {name of a probe: its errors}. The first burst creates what later ones find."""
    def are_found():
        return not errors_in([answer for probe, answer in burst.take(burst.post(cluster.brokers[1]))
                              if probe.api == "find_coordinator"])

    wait_for(are_found, "the coordinators")
    errors = collections.defaultdict(set)
    for broker in [*cluster.brokers.values()] * 2:
        for probe, answer in burst.take(burst.post(broker)):
            errors[probe.name] |= errors_in(answer)
    return errors


def test_no_api_shows_a_rolling_restart(make_cluster):
    cluster = make_cluster(tls=False, offsets_topic_partitions=1, transaction_topic_partitions=1,
                           auto_create_topics="false").start()
    with Client(cluster.brokers[1].kafka_port) as client:
        burst = Burst(client)
        features = client.ask("api_versions", 4, **SOFTWARE)["finalized_features"]
    calm = calm_errors(cluster, burst)

    def check(client, when):
        for probe, answer in burst.take(client):
            assert errors_in(answer) <= calm[probe.name] | ALLOWED[probe.api], (probe.name, when, answer)
            assert probe.api != "api_versions" or answer["finalized_features"] == features, when

    for broker in cluster.brokers.values():
        clients = [burst.post(each) for each in cluster.brokers.values()]
        for client in clients:
            client.socket.recv(1, socket.MSG_PEEK)  # the broker has received the requests
        broker.is_wanted = False
        broker.process.send_signal(signal.SIGTERM)
        clients += [burst.post(each) for each in cluster.brokers.values() if each is not broker]
        for client in clients:
            check(client, f"broker {broker.number} stops")
        assert broker.stop() == 0
        broker.start()
        check(burst.post(broker), f"broker {broker.number} starts")
        cluster.wait_until_ready()


@pytest.mark.parametrize("leads", [False, True])
def test_a_stopping_broker_names_the_controller_leader_to_its_end(make_cluster, leads):
    cluster = make_cluster(tls=False).start()
    leader = cluster.controller()
    broker = next(each for each in cluster.brokers.values() if (each is leader) == leads)
    named = []

    def has_closed():
        try:
            named.append(client.ask("metadata", 12, topics=[])["controller_id"])
        except (EOFError, ConnectionError):
            return True
        return False

    with Client(broker.kafka_port) as client:
        assert not has_closed()
        broker.is_wanted = False
        broker.process.send_signal(signal.SIGTERM)
        wait_for(has_closed, "the broker closes the connection")
    assert broker.ended() == 0
    assert named[-1] == cluster.controller().number


def test_a_broker_without_a_majority_answers_after_its_wait(make_cluster):
    broker = make_cluster(tls=False).brokers[1]
    broker.start()
    wait_for(lambda: broker.log_has("starts: clients at"), "the listeners")
    with Client(broker.kafka_port) as waiting, Client(broker.kafka_port) as probing:
        waiting.post("api_versions", 4, **SOFTWARE)
        waiting.post("find_coordinator", 3, key="g")
        assert probing.ask("api_versions", 0)["error_code"] == 0  # this version has no features
        assert not broker.is_ready()
        assert waiting.take("api_versions", 4)["finalized_features_epoch"] == -1
        assert waiting.take("find_coordinator", 3)["error_code"] == COORDINATOR_NOT_AVAILABLE
