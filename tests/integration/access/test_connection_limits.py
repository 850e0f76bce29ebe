"""Holds connections open, sends half requests and reads no answers. Memory stays bounded, and others are served."""
import contextlib
import os
import resource
import select
import socket
import struct
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from certificate_authority import CertificateAuthority
from cluster import SANITIZER, Cluster, wait_for
from messages import Client, batch
from protocol import frame
from secured import SASL_WITHOUT_TLS, SaslClient, secure

KIB, MIB = 1 << 10, 1 << 20
LONG_MS = 600_000


@pytest.fixture(scope="module")
def impatient(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("impatient"), size=1, tls=False, authentication_timeout_ms=1000,
                      request_partial_ms=1000, response_stall_ms=1000, connection_idle_ms=3000)
    try:
        yield secure(cluster, open={}, sasl=SASL_WITHOUT_TLS).start().brokers[1]
    finally:
        cluster.end()


@pytest.fixture
def stack():
    with contextlib.ExitStack() as stack:
        yield stack


def secured_broker(make_cluster, **keys):
    return secure(make_cluster(size=1, tls=False, authentication_timeout_ms=LONG_MS, **keys)).start().brokers[1]


def closed(broker, reason):
    return broker.metric("flotilla_connections_closed_total", f'reason="{reason}"')


def resident(broker):
    return broker.metric("process_resident_memory_bytes")


def request_memory(broker):
    return broker.metric("flotilla_request_memory_bytes")


def has_news(client):
    return bool(select.select([client.socket], [], [], 0)[0])


def stranger(stack, broker, source="127.0.0.1"):
    return stack.enter_context(socket.create_connection((broker.host, broker.kafka_port), source_address=(source, 0)))


def fetch(client, topic, padding=0):
    """Returns a request that waits for the first record of the topic. The broker ignores the padding, but holds it."""
    request = client.encode("fetch", 4, replica_id=-1, max_wait_ms=LONG_MS, min_bytes=1, max_bytes=MIB, topics=[
        {"topic": topic, "partitions": [{"partition": 0, "fetch_offset": 0, "partition_max_bytes": MIB}]}])
    return frame(request[4:] + bytes(padding))


def create(broker, topic):
    broker.cluster.create_topic(topic)
    broker.cluster.leader_of(topic)


# ---- Deadlines ----

def test_a_login_has_a_deadline(impatient):
    port = impatient.listener_ports["sasl"]
    with SaslClient(port) as silent, SaslClient(port) as halfway:
        halfway.post("sasl_handshake", 1, mechanism="PLAIN")
        assert silent.is_closed()
        wait_for(lambda: closed(impatient, "authentication_timeout") == 2, "both are closed")


def test_a_request_that_trickles_in_has_a_deadline(impatient):
    with Client(impatient.kafka_port) as client:
        client.send(struct.pack(">i", 60000))
        with pytest.raises(ConnectionError):
            wait_for(lambda: client.send(b"\0"), "the end of the connection")
    impatient.wait_for_log("(request_partial_ms)")


def test_silent_connections_give_their_places_back(impatient, stack):
    clients = [stack.enter_context(Client(impatient.kafka_port)) for _ in range(200)]
    assert all(client.is_closed() for client in clients)
    wait_for(lambda: impatient.metric("flotilla_listener_connections", 'listener="open"') == 0, "the places")


def test_a_client_that_does_not_read_100_mib_of_records_is_closed(impatient):
    create(impatient, "unread")
    records = batch([bytes(200 * KIB)])
    with Client(impatient.kafka_port) as client:
        assert client.produce("unread", records)["error_code"] == 0
        client.send(fetch(client, "unread") * 512)
        wait_for(lambda: impatient.log_has("(response_stall_ms)"), "the end of the connection")
    wait_for(lambda: request_memory(impatient) == 0, "the memory")


# ---- Strangers ----

def test_a_stranger_with_half_a_request_holds_at_most_16_kib(make_cluster, stack):
    broker = secured_broker(make_cluster)
    before = resident(broker)
    for _ in range(900):
        stranger(stack, broker).sendall(struct.pack(">i", 2000) + bytes(1999))
    wait_for(lambda: broker.metric("flotilla_unauthenticated_connections") == 900, "all connections")
    assert broker.metric("flotilla_unauthenticated_bytes") == 900 * 16 * KIB
    assert SANITIZER or resident(broker) - before < 900 * 16 * KIB


def test_a_stranger_with_half_a_tls_record_holds_no_more_than_its_charge(make_cluster, stack, tmp_path):
    authority = CertificateAuthority(tmp_path)
    cluster = make_cluster(size=1, tls=False, authentication_timeout_ms=LONG_MS, request_partial_ms=LONG_MS)
    broker = secure(cluster, tls={"sasl": ["SCRAM-SHA-512"], **authority.listener_keys()}).start().brokers[1]
    context = authority.context()
    stack.enter_context(SaslClient(broker.kafka_port, context)).log_in()  # loads the code of TLS
    before = resident(broker)
    for _ in range(300):
        client = stack.enter_context(SaslClient(broker.kafka_port, context))
        client.handshake("SCRAM-SHA-512")
        client.send(struct.pack(">i", 2000) + bytes(1999))
        os.write(client.socket.fileno(), b"\x17\x03\x03\x40\x00" + bytes(16000))
    assert broker.metric("flotilla_unauthenticated_bytes") == 300 * 60 * KIB
    assert SANITIZER or resident(broker) - before < 300 * 60 * KIB


def test_a_crowd_of_strangers_displaces_only_itself(make_cluster, stack):
    broker = secured_broker(make_cluster, unauthenticated_bytes_max=MIB)
    early = stack.enter_context(SaslClient(broker.kafka_port))
    before = resident(broker)
    for _ in range(300):
        with contextlib.suppress(ConnectionError):
            stranger(stack, broker, "127.0.0.2").sendall(struct.pack(">i", 64 * KIB) + bytes(63 * KIB))
    wait_for(lambda: closed(broker, "unauthenticated_limit") > 290, "the end of most strangers")
    assert broker.metric("flotilla_unauthenticated_bytes") <= MIB
    assert SANITIZER or resident(broker) - before < 6 * MIB
    early.log_in()
    stack.enter_context(SaslClient(broker.kafka_port)).log_in()


def test_silent_strangers_do_not_take_the_last_connection(make_cluster, stack):
    broker = secured_broker(make_cluster, connections_max=10, shards=1)
    for _ in range(30):
        stack.enter_context(SaslClient(broker.kafka_port)).ask("api_versions", 0)
        wait_for(lambda: broker.metric("flotilla_unauthenticated_connections") < 10, "a free place")
    stack.enter_context(SaslClient(broker.kafka_port)).log_in()


def test_strangers_take_only_a_quarter_of_the_open_files(make_cluster, stack):
    broker = secured_broker(make_cluster, shards=1)
    resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE, (256, 256))
    for _ in range(300):
        stack.enter_context(SaslClient(broker.kafka_port)).ask("api_versions", 0)
    assert broker.metric("flotilla_unauthenticated_connections") == 256 // 4
    broker.wait_for_log("a quarter of the open files")
    stack.enter_context(SaslClient(broker.kafka_port)).log_in()


# ---- The memory of requests ----

def test_reading_pauses_at_the_limit_and_a_small_request_ends_the_wait(make_cluster, stack):
    """The fetches fill the memory and wait for a record, which a broker that reads nothing would never get."""
    broker = make_cluster(size=1, tls=False, requests_bytes_max=2 * MIB, response_stall_ms=LONG_MS).start().brokers[1]
    create(broker, "awaited")
    pool = stack.enter_context(ThreadPoolExecutor(16))
    clients = [stack.enter_context(Client(broker.kafka_port)) for _ in range(16)]
    for client in clients:
        pool.submit(client.send, fetch(client, "awaited", 300 * KIB) * 10)
    wait_for(lambda: broker.metric("flotilla_request_memory_waits_total") >= 8, "the connections beyond the limit wait")
    assert request_memory(broker) < 3 * MIB
    assert not any(map(has_news, clients))
    with Client(broker.kafka_port) as producer:
        assert producer.produce("awaited", batch(["at last"]))["error_code"] == 0
    for client in clients:
        for _ in range(10):
            assert b"at last" in client.read_frame()
    wait_for(lambda: request_memory(broker) == 0, "the memory")


def test_a_client_that_keeps_all_memory_from_others_is_closed(make_cluster, stack):
    broker = make_cluster(size=1, tls=False, shards=1, requests_bytes_max=MIB,
                          response_stall_ms=1000).start().brokers[1]
    create(broker, "awaited")
    modest, greedy, producer = (stack.enter_context(Client(broker.kafka_port)) for _ in range(3))
    modest.send(fetch(modest, "awaited"))
    greedy.send(fetch(greedy, "awaited", 2 * MIB))
    wait_for(lambda: request_memory(broker) > MIB, "the memory is taken")
    assert producer.produce("awaited", batch([bytes(100 * KIB)]))["error_code"] == 0
    assert greedy.is_closed()
    assert len(modest.read_frame()) > 100 * KIB
    assert closed(broker, "request_memory") == 1


def test_a_large_join_of_a_closed_connection_does_not_stop_its_rebalance(make_cluster, stack):
    """The JoinGroup keeps its memory until the first member has joined again."""
    broker = make_cluster(size=1, tls=False, shards=1, requests_bytes_max=MIB,
                          group_initial_rebalance_delay_ms=0).start().brokers[1]
    join = {"group_id": "group", "session_timeout_ms": LONG_MS, "rebalance_timeout_ms": LONG_MS,
            "protocol_type": "test", "protocols": [{"name": "any", "metadata": b""}]}
    first = stack.enter_context(Client(broker.kafka_port))
    wait_for(lambda: first.ask("find_coordinator", 0, key="group")["error_code"] == 0, "the coordinator")
    member_id = wait_for(lambda: first.ask("join_group", 1, **join)["member_id"], "the first generation")
    with Client(broker.kafka_port) as leaving:
        leaving.send(frame(leaving.encode("join_group", 1, **join)[4:] + bytes(2 * MIB)))
        leaving.socket.shutdown(socket.SHUT_WR)
        assert leaving.is_closed()
    assert request_memory(broker) > 2 * MIB
    assert first.ask("join_group", 1, member_id=member_id, **join)["error_code"] == 0
    wait_for(lambda: request_memory(broker) == 0, "the memory")


# ---- All at once ----

def misbehave(broker, stop):
    """Keeps 100 connections busy with rubbish, half requests and wrong passwords."""
    with SaslClient(broker.kafka_port) as client:
        handshake = client.encode("sasl_handshake", 1, mechanism="PLAIN")
        inputs = [os.urandom(200), struct.pack(">i", 64 * KIB) + bytes(60 * KIB), handshake * 2,
                  handshake + client.encode("sasl_authenticate", 2, auth_bytes=b"\0admin\0wrong"),
                  client.encode("sasl_handshake", 0, mechanism="SCRAM-SHA-256") + frame(os.urandom(9000))]
    while not stop.is_set():
        with contextlib.ExitStack() as stack:
            for data in inputs * 20:
                with contextlib.suppress(ConnectionError):
                    stranger(stack, broker, "127.0.0.2").sendall(data)
            stop.wait(0.1)


@pytest.mark.alone  # on a busy machine, more than a tenth can stay
def test_a_client_beside_a_flood_has_no_error_and_the_memory_returns(make_cluster, stack):
    broker = secured_broker(make_cluster, shards=1)  # the bound on the memory is that of one shard
    client = stack.enter_context(SaslClient(broker.kafka_port)).log_in(mechanism="PLAIN")
    client.ask("metadata", 1, topics=[{"name": "beside"}])
    wait_for(lambda: client.produce("beside", batch(["first"]))["error_code"] == 0, "the topic")
    before = resident(broker)

    def works_until_enough_are_refused():
        assert client.ask("list_offsets", 1, replica_id=-1, topics=[{"name": "beside", "partitions": [
            {"partition_index": 0, "timestamp": -1}]}])["topics"][0]["partitions"][0]["offset"] == 1
        with SaslClient(broker.kafka_port) as newcomer:
            newcomer.log_in(mechanism="PLAIN")
        return broker.metric("flotilla_authentications_total", 'mechanism="SCRAM-SHA-256",result="refused"') >= 300
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        flood = pool.submit(misbehave, broker, stop)
        try:
            wait_for(works_until_enough_are_refused, "the flood")
            assert client.produce("beside", batch(["second"]))["base_offset"] == 1
        finally:
            stop.set()
        flood.result()
    wait_for(lambda: broker.metric("flotilla_unauthenticated_bytes") == 0, "the end of all strangers")
    wait_for(lambda: SANITIZER or resident(broker) < before * 1.1, "the memory")
