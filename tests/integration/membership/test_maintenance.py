"""flotilla cluster drain, undrain, may-stop and balance, the memory budget, and a cluster of more than 16 brokers."""
import collections

import pytest
from cluster import wait_for
from disk import Disk
from operating import create_on, fitness, join, may_stop, plan, write

UNWELL = 3


def leaders(cluster, topic, partitions):
    return {cluster.leader_of(topic, partition).number for partition in range(partitions)}


def restart(broker):
    assert broker.stop() == 0
    broker.start()
    broker.cluster.wait_until_ready()


def test_a_drained_broker_leads_nothing_until_the_drain_ends(make_cluster):
    cluster = make_cluster(tls=False).start()
    cluster.create_topic("t", 6, 3)
    cluster.tool("cluster", "drain", 2)
    assert 2 not in leaders(cluster, "t", 6)
    restart(cluster.brokers[2])
    wait_for(lambda: fitness(cluster.brokers[1], 2) == "drained", "the drain outlasts a restart")
    cluster.tool("cluster", "undrain", 2)
    wait_for(lambda: fitness(cluster.brokers[1], 2) == "fit", "the drain ends")
    cluster.tool("cluster", "drain", 2, "--until-restart")
    wait_for(lambda: fitness(cluster.brokers[1], 2) == "drained", "the second drain begins")
    restart(cluster.brokers[2])
    wait_for(lambda: fitness(cluster.brokers[1], 2) == "fit", "the restart ends the drain")
    assert cluster.tool("cluster", "drain", 9, check=False).returncode == 1


def test_a_broker_may_stop_only_while_a_majority_stays(make_cluster):
    cluster = make_cluster(tls=False).start()
    cluster.create_topic("t", 3, 3)

    def verdict(*flags):
        return cluster.tool("cluster", "may-stop", 2, *flags, check=False).returncode
    assert verdict("--wait", "1m") == 0
    cluster.brokers[3].kill()
    wait_for(lambda: verdict("--allow-unreplicated") == UNWELL, "broker 2 is needed")
    cluster.brokers[3].start()
    assert verdict("--wait", "1m") == 0
    cluster.create_topic("pairs", 3, 2)
    wait_for(lambda: verdict() == UNWELL, "partitions of two replicas need both")
    assert verdict("--wait", "1m", "--allow-unreplicated") == 0


def test_a_follower_that_lags_stands_in_for_no_broker(make_cluster):
    cluster = make_cluster(tls=False)
    disk = Disk(cluster.brokers[3])
    witness = cluster.start().brokers[1]
    create_on(cluster, "t", [1, 2, 3])
    wait_for(lambda: may_stop(witness) == {1, 2, 3}, "every broker may stop")
    disk.obey("delay sync 2000")

    def is_lag_noticed():
        write(cluster, "t")
        return may_stop(witness) == {3} and fitness(disk.broker, 3) == "fit"
    wait_for(is_lag_noticed, "brokers 1 and 2 are needed before the disk of broker 3 counts as slow")
    disk.obey("delay sync 0")
    wait_for(lambda: may_stop(witness) == {1, 2, 3}, "broker 3 has caught up")


def test_the_drain_of_a_broker_that_is_down_waits_for_no_transfer(make_cluster):
    cluster = make_cluster(tls=False).start()
    create_on(cluster, "pair", [2, 3])
    write(cluster, "pair")
    leader = cluster.leader_of("pair")
    leader.kill()
    cluster.controller()
    assert cluster.tool("cluster", "drain", leader.number, "--wait", "20s").stdout == f"broker {leader.number}: drained\n"


def test_balance_fills_a_new_broker_when_told_and_comes_to_rest(make_cluster):
    cluster = make_cluster(size=4, tls=False)
    join(cluster, (1, 2, 3))
    cluster.create_topic("t", 8, 3)
    records = [str(number) for number in range(200)]
    cluster.tool("produce", "t", stdin="\n".join(records) + "\n")
    join(cluster, (4,))

    def replicas():
        return collections.Counter(number for reports in cluster.groups("t").values() for number in reports)
    wait_for(lambda: any(4 in move["to"] for move in plan(cluster)["moves"]), "the plan fills broker 4")
    assert replicas()[4] == 0
    assert plan(cluster, "--repair-only")["moves"] == []
    assert plan(cluster, "--apply")["outcome"] == "applied"
    wait_for(lambda: replicas() == {1: 6, 2: 6, 3: 6, 4: 6}, "the brokers are even")
    assert plan(cluster)["moves"] == []
    assert sorted(cluster.tool("consume", "t", "--count", len(records)).stdout.split(), key=int) == records


@pytest.mark.parametrize(("budget", "limit"), [(0, 1 << 40), (512 << 20, 96 << 20)])
def test_only_a_configured_budget_caps_a_configured_key(make_cluster, budget, limit):
    cluster = make_cluster(size=1, tls=False, memory_budget_bytes=budget, requests_bytes_max=1 << 40).start()
    assert cluster.brokers[1].metric("flotilla_memory_limit_bytes", 'use="requests"') == limit


@pytest.mark.slow
def test_brokers_beyond_the_sixteenth_follow_the_metadata_and_lead(make_cluster):
    cluster = make_cluster(size=18, tls=False, shards=1)
    join(cluster, (1, 2, 3))
    join(cluster, range(4, 19))
    wait_for(lambda: all(fitness(cluster.brokers[1], number) == "fit" for number in cluster.brokers), "all brokers are fit")
    cluster.create_topic("t", 18, 1)
    assert leaders(cluster, "t", 18) == set(cluster.brokers)
    generations = cluster.brokers[18].directory / "generations"
    wait_for(lambda: generations.exists() and int.from_bytes(generations.read_bytes()[8:12], "big") == 17, "the generations of all others")
    generations.unlink()
    generations.mkdir()
    cluster.brokers[18].wait_for_log("cannot store the generations of all other brokers")
