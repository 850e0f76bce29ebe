"""Brokers that run but serve badly: cut off, behind a broken link, or short of processor time."""
import concurrent.futures
import signal
import time

from cluster import wait_for
from messages import Client
from network import both_ways
from operating import create_on, fitness, may_stop
from replication.test_machines import machines  # noqa: F401


def test_a_broker_that_is_cut_off_sends_its_clients_to_the_others(make_cluster):
    """It cannot tell the end of their processes from a firewall that resets connections."""
    cluster = make_cluster(tls=False).start()
    survivor = cluster.brokers[1]
    cluster.brokers[2].kill()
    cluster.brokers[3].kill()
    wait_for(lambda: fitness(survivor, 1) == "cut_off", "broker 1 is cut off")
    with Client(survivor.kafka_port) as client, Client(survivor.kafka_port) as quiet:
        def is_sent_away():
            assert {row["node_id"] for row in client.ask("metadata", 9)["brokers"]} == {1, 2, 3}
            return survivor.metric("flotilla_connections_closed_total", 'reason="cut_off"') == 1
        wait_for(is_sent_away, "the broker ends the connection after a response")
        assert client.is_closed()
        assert quiet.ask("api_versions", 0)["error_code"] == 0
    assert "controller leader: none" in cluster.tool("cluster", "status").stdout


def test_a_broker_that_is_cut_off_waits_for_no_creation_of_a_topic(make_cluster):
    cluster = make_cluster(tls=False).start()
    survivor = cluster.brokers[1]
    cluster.brokers[2].kill()
    cluster.brokers[3].kill()
    wait_for(lambda: fitness(survivor, 1) == "cut_off", "broker 1 is cut off")
    with Client(survivor.kafka_port) as client:
        # After one wait for the controller, the broker would close the connection.
        for _ in range(3):
            assert client.ask("metadata", 9, topics=[{"name": "new"}], allow_auto_topic_creation=True)["topics"][0]["error_code"] == 5
            assert client.ask("find_coordinator", 3, key="group")["error_code"] == 15


def test_a_leader_that_lacks_processor_time_steps_aside(make_cluster):
    cluster = make_cluster(tls=False).start()
    witness = cluster.controller()
    starved, other = (broker for broker in cluster.brokers.values() if broker is not witness)
    create_on(cluster, "t", [starved.number, other.number, witness.number])

    def is_slow_after_a_pause():
        starved.pause()
        try:
            time.sleep(0.75)  # longer than between two pings, shorter than an election timeout
            return fitness(witness, starved.number) == "slow_network"
        finally:
            starved.process.send_signal(signal.SIGCONT)
    wait_for(is_slow_after_a_pause, "the broker counts as slow")
    wait_for(lambda: cluster.leader_of("t") is not starved, "another broker leads")


def restart_behind_a_broken_link(cluster):
    cluster.start().create_topic("t", 3, 3)
    witness = cluster.controller()
    leaders = {cluster.leader_of("t", partition): partition for partition in range(3)}
    leader = next(broker for broker in leaders if broker is not witness)
    late = next(broker for broker in cluster.brokers.values() if broker not in (witness, leader))

    def report_of(broker):
        return cluster.groups("t")[leaders[leader]][broker.number]
    wait_for(lambda: len(may_stop(witness)) == 3, "all replicas are in sync")
    assert late.stop() == 0
    cluster.tool("produce", "t", "--partition", leaders[leader], "--brokers", leader.kafka, stdin="missed\n")
    missed = report_of(leader)["commit_index"]
    cluster.place.cut(both_ways([leader.number], [late.number]))
    late.start()
    wait_for(late.is_ready, "the restarted broker is ready")
    assert report_of(late)["last_index"] >= missed
    ends = {leader.number, late.number}
    wait_for(lambda: all(fitness(witness, number) == "broken_link" for number in ends), "both ends notice the link")
    wait_for(lambda: may_stop(witness) == ends, "only the broker that reaches both is needed")


def test_a_broken_link_delays_readiness_and_lets_either_end_stop(machines, make_cluster):  # noqa: F811
    cluster = make_cluster(tls=False, place=machines, allow_insecure="true")
    with concurrent.futures.ThreadPoolExecutor(1, initializer=machines.enter) as at_switch:
        at_switch.submit(restart_behind_a_broken_link, cluster).result()
