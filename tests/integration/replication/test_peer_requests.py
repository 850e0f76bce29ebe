"""Checks how brokers count, refuse and ignore the requests of each other."""
import re
import socket
import time

import pytest

from cluster import wait_for
from messages import Client
from peers import greet


def test_every_type_of_request_has_its_row(shared_cluster):
    broker = shared_cluster.brokers[1]
    counts = dict(re.findall(r'inter_broker_requests_total\{request="(\w+)",result="ok"\} (\d+)', broker.get("/metrics")))
    # The oldest types, and those above 1009.
    assert {"RaftFrame", "StartPartitionRaftGroup", "PeerPing", "AwaitMetadata", "TellCompacted"} <= counts.keys()
    assert int(counts["PeerHello"]) >= 2 and int(counts["RaftFrame"]) > 0
    wait_for(lambda: broker.metric("inter_broker_requests_total", 'request="PeerPing",result="ok"') > 1, "pings count")
    assert 'inter_broker_request_duration_seconds_count{request="PeerHello"}' in broker.get("/metrics")


def test_a_port_check_is_not_logged_as_a_refused_broker(shared_cluster):
    """Load balancers and Kubernetes open the port every few seconds."""
    broker = shared_cluster.brokers[1]
    refused = broker.metric("flotilla_inter_broker_unauthorized_total")
    for _ in range(20):
        socket.create_connection((broker.host, broker.peer_port)).close()
    with socket.create_connection((broker.host, broker.peer_port)) as stranger:  # a broker without TLS
        stranger.sendall(b"GET / HTTP/1.0\r\n\r\n")
        wait_for(lambda: broker.metric("flotilla_inter_broker_unauthorized_total") > refused, "it is refused")
    assert broker.metric("flotilla_inter_broker_unauthorized_total") == refused + 1


def test_a_broker_without_tls_is_told_apart_from_a_stranger(make_cluster):
    cluster = make_cluster(size=2)
    with_tls, without = cluster.brokers.values()
    without.extra = {key: '""' for key in cluster.tls_keys(2)}
    with_tls.start()
    without.start()
    wait_for(lambda: "certificate: TLS: the other side does not use TLS" in with_tls.log(), "one end says it")
    wait_for(lambda: "TLS is spoken to peer_listener" in without.log(), "and the other")


def greet_as(client, broker):
    """Opens the connection with the identity that the broker tells in its own PeerHello responses."""
    with Client(broker.peer_port) as stranger:
        told, _ = greet(stranger, cluster_id=(broker.directory / "meta").read_bytes()[8:24], broker_id=9)
    identity = {key: value for key, value in told.items() if key not in ("error_code", "message")}
    answer, _ = greet(client, peer_host=broker.host, peer_port=broker.peer_port, **identity)
    assert answer["error_code"] == 0


@pytest.mark.parametrize("group_id", [1, 1001])
def test_a_late_readmit_replica_removes_no_voter(make_cluster, group_id):
    cluster = make_cluster(tls=False).start()
    cluster.create_topic("t")
    wait_for(lambda: cluster.replicas_agree("t"), "all replicas")
    leader = cluster.controller() if group_id == 1 else cluster.leader_of("t")
    follower = next(broker for broker in cluster.brokers.values() if broker is not leader)
    logged_before = len(leader.log())
    with Client(leader.peer_port) as client:
        greet_as(client, follower)
        client.post("readmit_replica", 0, raft_group_id=group_id, may_vote=False)
        assert client.ask("peer_ping", 5)["disk_answers"]
    time.sleep(1)  # the leader's chance to act on it
    assert "is removed from group" not in leader.log()[logged_before:]
