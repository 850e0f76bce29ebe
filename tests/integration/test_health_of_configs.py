"""Health names configs that are valid, but that this cluster cannot satisfy."""
import pytest
from cluster import wait_for
from operating import may_stop


def problems(cluster):
    return {row["code"]: row["text"] for row in cluster.brokers[1].status("/v1/health")["problems"]}


def test_a_topic_with_fewer_replicas_than_min_insync_replicas(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    cluster.create_topic("strict", config="min.insync.replicas=2")
    assert "strict-0" in wait_for(lambda: problems(cluster).get("too_few_replicas"), "health names the topic")
    cluster.tool("topic", "configure", "strict", "min.insync.replicas=1")
    wait_for(lambda: "too_few_replicas" not in problems(cluster), "the problem ends")


def test_min_insync_replicas_above_the_majority(make_cluster):
    cluster = make_cluster(tls=False).start()
    cluster.create_topic("strict", replication=3, config="min.insync.replicas=2")
    wait_for(lambda: 3 in may_stop(cluster.brokers[1]), "all replicas are in sync")
    cluster.tool("topic", "configure", "strict", "min.insync.replicas=3")
    wait_for(lambda: not may_stop(cluster.brokers[1]), "every broker is needed")
    cluster.tool("cluster", "may-stop", 3, "--allow-unreplicated", "--wait", "1m")
    cluster.brokers[3].stop()
    assert "strict-0" in wait_for(lambda: problems(cluster).get("under_min_isr_partitions"), "health names the topic")


@pytest.mark.parametrize(("preferred", "is_unknown"), [("east", False), ("west", True)])
def test_a_preferred_leader_rack_without_brokers(make_cluster, preferred, is_unknown):
    cluster = make_cluster(size=1, tls=False, rack="east", preferred_leader_rack=preferred).start()
    assert ("unknown_leader_rack" in problems(cluster)) == is_unknown
