"""All calls from one broker to another share a connection, and none waits for an unrelated one."""
import concurrent.futures
import contextlib
import json
import socket
import socketserver
import struct
import threading
import uuid

import pytest

from cluster import wait_for
from messages import Client, batch, schema, section, write_struct
from registry_api import Registry
from replication.test_peer_requests import greet_as

FORWARD = schema("forward").type


def frames(connection):
    with contextlib.suppress(OSError), connection.makefile("rb") as stream:
        while size := stream.read(4):
            yield size + stream.read(int.from_bytes(size, "big"))


class Passage(socketserver.BaseRequestHandler):
    """Carries one connection between two brokers, without the responses to the withheld type of call."""

    def handle(self):
        self.held_ids = set()
        with contextlib.suppress(OSError), socket.create_connection(self.server.target) as callee:
            threading.Thread(target=self.carry_responses, args=(callee,), daemon=True).start()
            for frame in frames(self.request):
                kind, _, correlation_id, _ = struct.unpack_from(">hhih", frame, 4)
                if self.server.withheld.type == (struct.unpack_from(">h", frame, 14)[0] if kind == FORWARD else kind):
                    self.held_ids.add(correlation_id)
                callee.sendall(frame)

    def carry_responses(self, callee):
        with contextlib.suppress(OSError):
            for frame in frames(callee):
                if struct.unpack_from(">i", frame, 4)[0] in self.held_ids:
                    self.server.withheld.count += 1
                elif not (self.held_ids and self.server.withheld.silences):
                    self.request.sendall(frame)
            self.request.shutdown(socket.SHUT_RDWR)


class Withheld:
    type = None
    count = 0
    silences = False  # then no later response passes on that connection either


@pytest.fixture
def withheld():
    return Withheld()


@pytest.fixture
def proxied(make_cluster, withheld):
    """Three brokers that reach each other only through proxies."""
    cluster = make_cluster(tls=False, registry=True)
    with contextlib.ExitStack() as ends:
        for broker in cluster.brokers.values():
            proxy = ends.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Passage))
            proxy.daemon_threads, proxy.target, proxy.withheld = True, (broker.host, broker.peer_port), withheld
            threading.Thread(target=proxy.serve_forever, args=[0.02], daemon=True).start()
            ends.callback(proxy.shutdown)
            broker.extra["peer_advertised"] = f"127.0.0.1:{proxy.server_address[1]}"
        members = (f"{broker.number}@{broker.extra['peer_advertised']}" for broker in cluster.brokers.values())
        cluster.extra["controllers"] = f"[{', '.join(members)}]"
        yield cluster.start()


def change_config(broker):
    with Client(broker.kafka_port) as client:
        answer = client.ask("incremental_alter_configs", 1, resources=[{"resource_type": 2, "resource_name": "kept", "configs": [
            {"name": "retention.ms", "config_operation": 0, "value": "86400000"}]}])
    return answer["responses"][0]["error_code"] == 0


def take_producer_id(broker):
    with Client(broker.kafka_port) as client:
        return client.ask("init_producer_id", 2, transactional_id=None)["error_code"] == 0


def survey(broker):
    return all(other["started_ms"] for other in broker.status("/v1/brokers", timeout=30)["brokers"])


def read_in_console(broker):
    return len(json.loads(broker.get("/v1/records?topic=kept", timeout=30))["records"]) == 1


def list_subjects(broker):
    return Registry(broker).get("/subjects") == []


def create_and_delete(broker):
    name = uuid.uuid4().hex
    with Client(broker.kafka_port) as client:
        created = client.ask("create_topics", 5, timeout_ms=20000, topics=[
            {"name": name, "num_partitions": 1, "replication_factor": 3}])
        deleted = client.ask("delete_topics", 4, timeout_ms=20000, topic_names=[name])
    return created["topics"][0]["error_code"] == deleted["responses"][0]["error_code"] == 0


# For each kind of call, a deed of a client that needs it.
DEEDS = {
    "incremental_alter_configs": change_config,
    "allocate_producer_ids": take_producer_id,
    "survey_broker": survey,
    "fetch": read_in_console,
    "call_registry": list_subjects,
    "stop_partition_raft_group": create_and_delete,
}


@pytest.mark.parametrize("held", DEEDS)
def test_calls_go_on_while_those_of_one_kind_get_no_response(proxied, withheld, held):
    brokers = proxied.brokers.values()
    proxied.create_topic("kept")
    with Client(proxied.leader_of("kept").kafka_port) as client:
        assert client.produce("kept", batch([b"one"]))["error_code"] == 0
    assert list_subjects(proxied.brokers[1])
    withheld.type = schema(held).type
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for broker in brokers:
            pool.submit(DEEDS[held], broker)
        try:
            wait_for(lambda: withheld.count > 0, "a response is withheld")
            for name in DEEDS.keys() - {held}:
                for broker in brokers:
                    wait_for(lambda name=name, broker=broker: DEEDS[name](broker), f"{name} on broker {broker.number}")
        finally:
            for broker in brokers:
                broker.kill()


def test_new_calls_leave_a_connection_that_has_gone_silent(proxied, withheld):
    proxied.create_topic("kept")
    withheld.type, withheld.silences = schema("incremental_alter_configs").type, True
    with concurrent.futures.ThreadPoolExecutor(max_workers=500) as pool:
        try:
            for broker in proxied.brokers.values():
                pool.submit(change_config, broker)
            wait_for(lambda: withheld.count > 0, "a response is withheld")
            withheld.type = None
            for broker in proxied.brokers.values():
                tries = []
                wait_for(lambda broker=broker, tries=tries: tries.append(pool.submit(change_config, broker)) or any(
                    attempt.done() and attempt.result() for attempt in tries), f"a later change at broker {broker.number}")
        finally:
            for broker in proxied.brokers.values():
                broker.kill()


def post_forward(client, correlation_id, name, version, **fields):
    message = schema(name)
    client.correlation = correlation_id - 1
    client.post("forward", 0, request_type=message.type, request_version=version, principal="User:test", address=bytes(4),
                local_address=bytes(4), body=write_struct(section(message, "request"), fields, version, False))


@pytest.mark.parametrize("takes_any_order", [True, False])
def test_a_broker_responds_to_a_call_before_earlier_ones_only_if_its_id_is_negative(make_cluster, takes_any_order):
    """Brokers of the release before send positive ids, and close the connection at a response that comes out of turn."""
    cluster = make_cluster(size=2, tls=False, requests_in_flight_max=10).start()
    cluster.create_topic("t")
    leader = cluster.leader_of("t")
    *slow_ids, quick_id = range(-1, -22, -1) if takes_any_order else range(1, 4)
    with Client(leader.peer_port) as caller, Client(leader.kafka_port) as producer:
        greet_as(caller, cluster.brokers[3 - leader.number])
        for slow_id in slow_ids:
            post_forward(caller, slow_id, "fetch", 4, replica_id=-1, max_wait_ms=600_000, min_bytes=1, max_bytes=1000, topics=[
                {"topic": "t", "partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1000}]}])
        post_forward(caller, quick_id, "list_groups", 0)
        early = [caller.read_frame()] if takes_any_order else []
        assert producer.produce("t", batch([b"one"]))["error_code"] == 0
        responses = early + [caller.read_frame() for _ in range(len(slow_ids) + 1 - len(early))]
    ids = [struct.unpack_from(">i", response)[0] for response in responses]
    if takes_any_order:
        assert ids[0] == quick_id and set(ids[1:]) == set(slow_ids)
    else:
        assert ids == [*slow_ids, quick_id]
