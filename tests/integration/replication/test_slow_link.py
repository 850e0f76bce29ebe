"""Connects a broker over a slow link. A connection that still moves bytes must not count as hung."""
import contextlib
import socket
import threading
import time

import confluent_kafka
import pytest
from cluster import wait_for

BYTES_PER_SECOND = 500_000
PIECE_BYTES = 16_384
RECORDS = 4
RECORD_BYTES = 900_000
PARTIAL_MS = 1000  # milliseconds; a frame with one of the records takes longer


class SlowWay:
    """Forwards connections to a port: requests slowly, answers at once."""

    def __init__(self, port):
        self.port = port
        self.connections = 0
        self.listener = socket.socket()
        # Small buffers, so that few bytes wait in this proxy.
        self.listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * PIECE_BYTES)
        self.listener.bind(("127.0.0.1", 0))
        self.listener.listen()
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                near, _ = self.listener.accept()
                threading.Thread(target=self.join, args=(near,), daemon=True).start()

    def join(self, near):
        try:
            far = socket.create_connection(("127.0.0.1", self.port))
        except OSError:
            near.close()
            return
        self.connections += 1
        threading.Thread(target=self.carry, args=(far, near, 0), daemon=True).start()
        self.carry(near, far, PIECE_BYTES / BYTES_PER_SECOND)

    def carry(self, source, target, pause):
        with contextlib.suppress(OSError):
            while piece := source.recv(PIECE_BYTES):
                target.sendall(piece)
                time.sleep(pause * len(piece) / PIECE_BYTES)
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def close(self):
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()


@pytest.fixture
def slow(make_cluster):
    """Three brokers; the others reach the third one over the slow link."""
    cluster = make_cluster(size=3, tls=False, request_partial_ms=PARTIAL_MS)
    way = SlowWay(cluster.brokers[3].peer_port)
    for number in (1, 2):
        addresses = [f"{one}@127.0.0.1:{broker.peer_port}" for one, broker in cluster.brokers.items() if one != 3]
        cluster.brokers[number].extra["controllers"] = f"[{', '.join(addresses)}, 3@{way.address}]"
    yield cluster.start(), way
    way.close()


def test_a_replica_catches_up_over_a_link_slower_than_its_deadlines(slow):
    cluster, way = slow
    cluster.create_topic("held", 1, 3)
    cluster.brokers[3].stop()
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all", "log_level": 0})
    errors = []
    for number in range(RECORDS):
        producer.produce("held", bytes([number]) * RECORD_BYTES, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    assert errors == [None] * RECORDS

    cluster.brokers[3].start()
    wait_for(cluster.brokers[3].is_ready, "broker 3 ready")
    connections = way.connections
    wait_for(lambda: all(row["lag"] == 0 for row in replicas(cluster)), "all replicas are level")
    assert way.connections == connections, "nothing had to be sent again"


def replicas(cluster):
    """Returns the replicas of the topic's partition as its leader reports them."""
    for number in (1, 2):
        for group in cluster.brokers[number].status()["groups"]:
            if group.get("topic") == "held" and group["role"] == "leader":
                return group["members"]
    return [{"lag": None}]
