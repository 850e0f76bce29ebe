"""Sends every API its largest and most repetitive requests, to a broker that may take 512 MiB. The broker responds
or refuses with a reason, lives on, and serves another client meanwhile."""
import contextlib
import os
import re
import resource
import struct

import pytest
from huge_requests import huge_bodies
from messages import ROOT, Client, batch, schema
from rights import errors_in, probes

from cluster import SANITIZER, Cluster, wait_for

CAP_BYTES = 512 << 20
GROUP, TOPIC = "g", "t"
REFUSAL = re.compile(r"more than \d+ |than a request may name|more memory than requests_bytes_max|beyond a limit")
SERVED = {path.stem: schema(path.stem) for path in sorted((ROOT / "src/wire/schemas").glob("*.schema"))}
APIS = [name for name, message in SERVED.items() if message.serving is not None and message.serving.permissions]
if not os.environ.get("FLOTILLA_TEST_EVERY_API"):  # all of them are a step of .ci/full
    APIS = ["describe_groups", "offset_commit"]


def start(cluster):
    broker = cluster.start().brokers[1]
    if not SANITIZER:  # a sanitizer's shadow memory exceeds the cap
        resource.prlimit(broker.process.pid, resource.RLIMIT_DATA, (CAP_BYTES, CAP_BYTES))
    return broker


def options(**more):
    return {"size": 1, "tls": False, "requests_bytes_max": 128 << 20, "group_initial_rebalance_delay_ms": 0, **more}


@pytest.fixture(scope="module", params=["permitted", "denied"])
def broker(request, tmp_path_factory):
    super_user = "User:ANONYMOUS" if request.param == "permitted" else "User:admin"
    cluster = Cluster(tmp_path_factory.mktemp("budget"), **options(authorization="true", super_users=f'["{super_user}"]'))
    try:
        yield start(cluster)
    finally:
        cluster.end()


def prepare(client):
    """Makes a topic, and a group whose description and offsets are large. Returns the topic's id."""
    made = client.ask("create_topics", 7, timeout_ms=10000, topics=[{"name": TOPIC, "num_partitions": 1, "replication_factor": 1}])
    if made["topics"][0]["error_code"] == 29:  # TOPIC_AUTHORIZATION_FAILED
        return bytes(15) + b"\1"
    wait_for(lambda: not errors_in(client.ask("find_coordinator", 3, key=GROUP)), "a coordinator")
    assert client.produce(TOPIC, batch([bytes(10000)]))["error_code"] == 0
    members = wait_for(lambda: not errors_in(found := client.ask("describe_groups", 5, groups=[GROUP])) and found, "the group")
    for member in members["groups"][0]["members"]:
        client.ask("leave_group", 1, group_id=GROUP, member_id=member["member_id"])
    joined = client.ask("join_group", 3, group_id=GROUP, session_timeout_ms=60000, rebalance_timeout_ms=2000,
                        protocol_type="consumer", protocols=[{"name": "large", "metadata": bytes(500000)}])
    member = {"group_id": GROUP, "member_id": joined["member_id"]}
    assert not errors_in(client.ask("sync_group", 1, generation_id=joined["generation_id"], **member))
    assert not errors_in(client.ask("offset_commit", 8, generation_id_or_member_epoch=joined["generation_id"], **member, topics=[
        {"name": TOPIC, "partitions": [{"committed_offset": 1, "committed_metadata": "m" * 4000}]}]))
    return client.ask("metadata", 12, topics=[{"name": TOPIC}])["topics"][0]["topic_id"]


def is_answered(client):
    """Reads a response without keeping it. Returns False when the broker closes the connection instead."""
    try:
        (left,) = struct.unpack(">i", client.read_exactly(4))
    except (EOFError, ConnectionResetError):
        return False
    space = bytearray(1 << 20)
    while left > 0:
        length = client.socket.recv_into(space, min(left, len(space)))
        assert length > 0, "the response ends too early"
        left -= length
    return True


def refusal_of(broker, client):
    port = client.socket.getsockname()[1]
    return wait_for(lambda: re.findall(rf"closing the connection .*:{port}\b(.*)", broker.log()), "the reason in the log")[-1]


@pytest.mark.parametrize("api", [pytest.param(api, marks=pytest.mark.stalls(
    SERVED[api].name, reason="a request of 96 MiB runs in one turn, see docs/internals/design/limits.md")) for api in APIS])
def test_huge_requests_get_a_response_or_a_reason(broker, api):
    with Client(broker.kafka_port) as other:
        probe = next(each for each in probes({TOPIC: prepare(other)}, GROUP) if each.api == api)
        version = min(probe.until, SERVED[api].versions.most)
        for description, body in huge_bodies(api, version, probe.body):
            with Client(broker.kafka_port) as client:
                client.post(api, version, **body)
                assert other.ask("api_versions", 0)["error_code"] == 0, description
                assert is_answered(client) or REFUSAL.search(refusal_of(broker, client)), description
            assert broker.is_running(), description


@pytest.mark.parametrize("api", ["produce", "fetch", "list_offsets", "offset_commit", "offset_fetch", "metadata"])
def test_the_smallest_budget_has_room_for_100000_topics_or_partitions(make_cluster, api):
    broker = start(make_cluster(**options(requests_bytes_max=1 << 20)))
    with Client(broker.kafka_port) as client:
        probe = next(each for each in probes({TOPIC: prepare(client)}, GROUP) if each.api == api)
        for description, body in huge_bodies(api, 7, probe.body):
            if description.endswith("distinct"):
                client.post(api, 7, **body)
                assert is_answered(client), description


def test_unread_responses_of_many_connections_count_together(make_cluster):
    """Each response has 40 MB, and each connection sends 20 such requests of a few bytes."""
    broker = start(make_cluster(**options()))
    with Client(broker.kafka_port) as other, contextlib.ExitStack() as closing:
        prepare(other)
        greedy = [closing.enter_context(Client(broker.kafka_port)) for _ in range(30)]
        for client in greedy:
            client.send(client.encode("offset_fetch", 1, group_id=GROUP, topics=[{"name": TOPIC, "partition_indexes": [0] * 10000}]) * 20)
        for client in greedy:
            with contextlib.suppress(ConnectionResetError):
                client.socket.recv(1)  # a response has begun, or the connection is closed
        broker.wait_for_log("more memory than requests_bytes_max")
        assert other.produce(TOPIC, batch(["v"]))["error_code"] == 0
        closing.close()

        def is_answered_again():
            with Client(broker.kafka_port) as client:
                client.post("offset_fetch", 1, group_id=GROUP, topics=[{"name": TOPIC, "partition_indexes": [0] * 10000}])
                return is_answered(client)

        wait_for(is_answered_again, "the memory of the closed connections is free")
