"""Sends large requests halfway. Together they may hold only a bounded amount of the broker's memory."""
import contextlib
import re
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from cluster import PATIENCE_SECONDS, wait_for
from messages import Client
from protocol import Connection

CLIENTS = 12
BYTES = 12 << 20
BOUND = 1 << 20
UNKNOWN_TOPIC_OR_PARTITION = 3


def resident_bytes(broker):
    status = Path(f"/proc/{broker.process.pid}/status").read_text()
    return int(re.search(r"VmRSS:\s+(\d+) kB", status)[1]) * 1024


def large_request(client):
    return client.encode("produce", 7, acks=-1, timeout_ms=1000, topic_data=[
        {"name": "none", "partition_data": [{"index": 0, "records": bytes(BYTES)}]}])


def error_of(client):
    return client.take("produce", 7)["responses"][0]["partition_responses"][0]["error_code"]


def send_most(clients, request):
    """Sends all clients' requests but for their ends for a second and returns how much each sent. A broker closes
    connections that send nothing for two seconds."""
    sent = [0] * len(clients)
    for client in clients:
        client.socket.setblocking(False)
    begun = time.monotonic()
    while time.monotonic() - begun < 1:
        for number, client in enumerate(clients):
            with contextlib.suppress(BlockingIOError):
                sent[number] += client.socket.send(request[sent[number]:len(request) - 100])
        time.sleep(0.001)  # leaves processor time to the broker
    for client in clients:
        client.socket.settimeout(PATIENCE_SECONDS)
    return sent


@pytest.fixture
def broker(make_cluster):
    return make_cluster(size=1, requests_partial_bytes_max=BOUND, auto_create_topics="false").start().brokers[1]


def test_half_sent_requests_hold_no_more_than_their_bound(broker):
    """The broker reads the other requests when memory is free again, and answers all."""
    before = resident_bytes(broker)
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(Client(broker.kafka_port)) for _ in range(CLIENTS)]
        request = memoryview(large_request(clients[0]))
        sent = send_most(clients, request)
        assert resident_bytes(broker) - before < CLIENTS * BYTES / 3
        with ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(lambda client, begin: client.socket.sendall(request[begin:]), clients, sent))
            assert set(pool.map(error_of, clients)) == {UNKNOWN_TOPIC_OR_PARTITION}


def test_a_half_sent_request_does_not_hold_up_the_others(broker):
    """The idle connection holds all of the memory, so the broker closes it long before request_partial_ms."""
    with Connection(broker.kafka_port) as idler:
        idler.send(struct.pack(">i", BYTES) + bytes(2 * BOUND))
        wait_for(lambda: resident_bytes(broker) > BOUND, "it is received")
        with Client(broker.kafka_port) as client:
            client.send(large_request(client))
            assert error_of(client) == UNKNOWN_TOPIC_OR_PARTITION
        assert idler.is_closed()
    broker.wait_for_log("(requests_partial_bytes_max)")
