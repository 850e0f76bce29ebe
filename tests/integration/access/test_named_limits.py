"""Exceeds limits on connections. The client sees only a closed connection, so the broker's log must name the reason."""
import contextlib
import struct

import pytest

from cluster import wait_for
from protocol import API_VERSIONS, Connection, request

TLS_HELLO = b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + bytes(32)


@pytest.mark.parametrize(("sent", "said"), [
    (TLS_HELLO, "a client speaks TLS to the Kafka listener"),
    (b"GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n", "a client speaks HTTP to the Kafka listener"),
    (struct.pack(">i", 70001), "a request of 70001 bytes is above request_bytes_max (70000)"),
    (struct.pack(">i", -5), "frame size -5"),
], ids=["tls", "http", "large", "nonsense"])
def test_a_connection_without_a_kafka_request_is_logged_with_the_reason(make_cluster, sent, said):
    broker = make_cluster(size=1, request_bytes_max=70000).start().brokers[1]
    with Connection(broker.kafka_port) as client:
        client.send(sent)
        assert client.is_closed()
    wait_for(lambda: "closing the connection from 127.0.0.1:" in broker.log() and said in broker.log(), said)


@pytest.mark.parametrize(("limits", "said"), [
    ({"connections_max": 10}, "10 are open, the most (connections_max)"),
    ({"connections_per_address_max": 10}, "10 are open from this address, the most (connections_per_address_max)"),
], ids=["all", "address"])
def test_a_refused_connection_is_logged_once(make_cluster, limits, said):
    broker = make_cluster(size=1, **limits).start().brokers[1]
    with contextlib.ExitStack() as clients:
        taken = [clients.enter_context(Connection(broker.kafka_port)) for _ in range(10)]
        for client in taken:
            client.ask(request(API_VERSIONS, 0))
        for _ in range(5):
            assert clients.enter_context(Connection(broker.kafka_port)).is_closed()
        wait_for(lambda: said in broker.log(), "the log names the limit")
    assert broker.log().count("refusing connections") == 1
