"""The balancer beside moves that are stuck, refused or cancelled."""
import pytest
from cluster import wait_for
from messages import Client
from operating import create_on, fitness, join, plan, write

MOVES_AT_ONCE = 16
# No copy of a filled partition ends at this rate.
REPAIRING = {"auto_balance": "repair", "auto_balance_interval_ms": 200, "dead_broker_ms": 1000, "catch_up_bytes_per_second": 1}


def replicas(cluster, topic):
    with Client(cluster.controller().kafka_port) as client:
        return set(client.ask("metadata", 9, topics=[{"name": topic}])["topics"][0]["partitions"][0]["replica_nodes"])


def kill(cluster, number):
    cluster.brokers[number].kill()
    wait_for(lambda: fitness(cluster.controller(), number) == "down", f"broker {number} is down")


def create_filled(cluster, topic, replication):
    cluster.create_topic(topic, 1, replication)
    for _ in range(4):
        write(cluster, topic, bytes(500_000))


def test_moves_without_a_leader_hold_up_no_decommission(make_cluster):
    cluster = make_cluster(size=5, tls=False)
    join(cluster, range(1, 6))
    create_on(cluster, "stuck", [5], MOVES_AT_ONCE)
    create_on(cluster, "t", [1, 2, 4])
    kill(cluster, 5)
    cluster.tool("topic", "reassign", "stuck", "--replicas", 1)
    cluster.tool("cluster", "decommission", 4, "--no-wait")
    assert cluster.brokers[4].ended() == 0
    assert replicas(cluster, "t") == {1, 2, 3}
    result = cluster.tool("cluster", "balance", "--apply", "--repair-only", check=False)
    assert result.returncode == 1
    assert f"{MOVES_AT_ONCE} moves wait for a broker" in result.stderr


def test_the_plan_leaves_partitions_without_a_majority_alone(make_cluster):
    cluster = make_cluster(size=4, tls=False, dead_broker_ms=1000)
    join(cluster, range(1, 5))
    create_on(cluster, "pairs", [1, 4], 6)
    create_on(cluster, "t", [1, 2, 4])
    kill(cluster, 4)

    def repair():
        moves = plan(cluster, "--include-explicit")["moves"]
        return moves if any(move["topic"] == "t" and 4 not in move["to"] for move in moves) else None
    assert {move["topic"] for move in wait_for(repair, "broker 4 counts as dead")} == {"t"}


def test_a_balance_fails_with_the_reason_of_a_refused_move(make_cluster):
    cluster = make_cluster(size=5, tls=False)
    join(cluster, range(1, 6))
    create_on(cluster, "pair", [4, 5])
    kill(cluster, 5)
    cluster.tool("cluster", "decommission", 4, "--no-wait")
    result = cluster.tool("cluster", "balance", "--apply", "--repair-only", check=False)
    assert result.returncode == 1
    assert "too few to elect a leader" in result.stderr


@pytest.mark.parametrize("auto_balance", ["repair", "off"])
def test_a_move_to_a_broker_that_dies_gets_another_target(make_cluster, auto_balance):
    cluster = make_cluster(size=4, tls=False, **{**REPAIRING, "auto_balance": auto_balance})
    join(cluster, range(1, 5))
    create_filled(cluster, "t", 1)
    (source,) = replicas(cluster, "t")
    cluster.tool("cluster", "decommission", source, "--no-wait")
    (target,) = wait_for(lambda: replicas(cluster, "t") - {source}, "the move begins")
    kill(cluster, target)
    wait_for(lambda: replicas(cluster, "t") - {source, target}, "the move has another target")


def test_a_partition_is_still_repaired_after_a_cancelled_move(make_cluster):
    cluster = make_cluster(size=4, tls=False, **REPAIRING)
    join(cluster, range(1, 5))
    create_filled(cluster, "t", 3)
    before = replicas(cluster, "t")
    cluster.tool("topic", "reassign", "t", "-r", 4)
    cluster.tool("topic", "reassign", "t", "--cancel")
    wait_for(lambda: replicas(cluster, "t") == before, "the move is undone")
    kill(cluster, max(before))
    wait_for(lambda: replicas(cluster, "t") - before, "the repair begins")
