"""Health names configs that are valid, but that this cluster cannot satisfy."""
import pytest
from cluster import wait_for
from messages import Client, batch
from operating import create_on, may_stop, write
from transactional import first_error

NOT_ENOUGH_REPLICAS = 19


def problems(cluster):
    return {row["code"]: row["text"] for row in cluster.brokers[1].status("/v1/health")["problems"]}


def test_a_topic_with_fewer_replicas_than_min_insync_replicas(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    cluster.create_topic("strict", config="min.insync.replicas=2")
    write(cluster, "strict")
    assert "strict-0" not in str(problems(cluster))


def test_a_replica_that_is_being_added_does_not_raise_the_cap(make_cluster):
    cluster = make_cluster(tls=False).start()
    create_on(cluster, "strict", [1, 2])
    cluster.tool("topic", "configure", "strict", "min.insync.replicas=3")
    cluster.brokers[3].stop()
    with Client(cluster.controller().kafka_port) as client:
        assert not first_error(client.ask("alter_partition_reassignments", 0, timeout_ms=30000, topics=[
            {"name": "strict", "partitions": [{"partition_index": 0, "replicas": [1, 2, 3]}]}]))
    write(cluster, "strict")
    assert "under_min_isr_partitions" not in problems(cluster)


@pytest.mark.parametrize("demanded", [3, 4])
def test_min_insync_replicas_above_the_majority(make_cluster, demanded):
    cluster = make_cluster(tls=False).start()
    cluster.create_topic("strict", replication=3, config="min.insync.replicas=2")
    wait_for(lambda: 3 in may_stop(cluster.brokers[1]), "all replicas are in sync")
    cluster.tool("topic", "configure", "strict", f"min.insync.replicas={demanded}")
    write(cluster, "strict")
    wait_for(lambda: not may_stop(cluster.brokers[1]), "every broker is needed")
    cluster.tool("cluster", "may-stop", 3, "--allow-unreplicated", "--wait", "1m")
    cluster.brokers[3].stop()
    assert "strict-0" in wait_for(lambda: problems(cluster).get("under_min_isr_partitions"), "health names the topic")
    with Client(cluster.leader_of("strict").kafka_port) as client:
        assert client.produce("strict", batch(["x"]))["error_code"] == NOT_ENOUGH_REPLICAS


@pytest.mark.parametrize(("preferred", "is_unknown"), [("east", False), ("west", True)])
def test_a_preferred_leader_rack_without_brokers(make_cluster, preferred, is_unknown):
    cluster = make_cluster(size=1, tls=False, rack="east", preferred_leader_rack=preferred).start()
    assert ("unknown_leader_rack" in problems(cluster)) == is_unknown
