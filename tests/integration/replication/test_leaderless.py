"""Every broker reports a partition without a leader, also while its last leader runs, and makes no client wait for it."""
import shutil
import subprocess
import time

import pytest

from cluster import BUILD, wait_for
from membership.test_membership import standing
from messages import Client
from operating import create_on, write
from share_consumer import Queue
from transactional import Brokers, first_error

LEADER_NOT_AVAILABLE, COORDINATOR_NOT_AVAILABLE, PREFERRED_LEADER_NOT_AVAILABLE = 5, 15, 80


def wait_for_leaderless(cluster, count):
    for broker in cluster.brokers.values():
        if broker.is_running():
            wait_for(lambda broker=broker: broker.metric("flotilla_cluster_partitions_leaderless") == count,
                     f"broker {broker.number} counts {count}")


def test_the_only_replica_is_lost(make_cluster):
    cluster = make_cluster(tls=False).start()
    create_on(cluster, "single", [3])
    write(cluster, "single")
    cluster.brokers[3].replace_disk()
    cluster.wait_until_ready()
    wait_for_leaderless(cluster, 1)


def test_the_leader_loses_its_majority(make_cluster):
    cluster = make_cluster(tls=False, leader_balance="false").start()
    create_on(cluster, "pair", [2, 3])
    write(cluster, "pair")
    follower = cluster.brokers[2 if cluster.leader_of("pair").number == 3 else 3]
    follower.kill()
    wait_for_leaderless(cluster, 1)
    follower.start()
    cluster.wait_until_ready()
    wait_for_leaderless(cluster, 0)


def test_a_decommission_names_the_partition_that_holds_it_up(make_cluster, tmp_path):
    cluster = make_cluster(tls=False).start()
    create_on(cluster, "single", [3])
    write(cluster, "single")
    cluster.brokers[3].stop()
    with (tmp_path / "errors").open("w") as errors, subprocess.Popen(
            [BUILD / "flotilla", "cluster", "decommission", "3"], stderr=errors, env=cluster.tool_environment()) as tool:
        try:
            wait_for(lambda: "without a leader, such as single-0" in (tmp_path / "errors").read_text(), "the reason")
            cluster.tool("topic", "delete", "single")
            wait_for(lambda: tool.poll() == 0, "the end of the decommission")
        finally:
            tool.kill()


def test_the_only_replica_returns_from_a_copy_with_a_lower_term(make_cluster, tmp_path):
    cluster = make_cluster(tls=False).start()
    third = cluster.brokers[3]
    create_on(cluster, "single", [3])
    write(cluster, "single")
    folder = third.directory / "groups" / "1001"
    third.stop()
    shutil.copytree(folder, tmp_path / "copy")
    for _ in range(3):
        third.start()
        cluster.wait_until_ready()
        write(cluster, "single")
        third.stop()
    shutil.rmtree(folder)
    shutil.copytree(tmp_path / "copy", folder)
    third.start()
    cluster.wait_until_ready()
    wait_for_leaderless(cluster, 1)
    third.stop()
    (third.directory / "meta").unlink()
    third.start()
    cluster.wait_until_ready()
    wait_for_leaderless(cluster, 0)


def wait_for_prompt(client, error, delay_seconds, name, version, **fields):
    """Waits for one response with the error that comes sooner than the delay, which a waiting broker would add to every one."""
    def is_prompt():
        begun = time.monotonic()
        return first_error(client.ask(name, version, **fields)) == error and time.monotonic() - begun < delay_seconds
    wait_for(is_prompt, f"a response to {name} without a delay")


def test_no_response_waits_for_a_partition_without_a_majority(make_cluster):
    cluster = make_cluster(tls=False).start()
    create_on(cluster, "single", [3])
    create_on(cluster, "pair", [1, 3])
    cluster.brokers[3].kill()
    wait_for_leaderless(cluster, 2)
    client = Client(cluster.brokers[1].kafka_port)
    wait_for_prompt(client, LEADER_NOT_AVAILABLE, 0.3, "metadata", 9, topics=[{"name": "single"}])
    wait_for_prompt(client, PREFERRED_LEADER_NOT_AVAILABLE, 3, "elect_leaders", 2, timeout_ms=3000,
                    topic_partitions=[{"topic": "pair", "partitions": [0]}])
    cluster.brokers[1].kill()
    cluster.brokers[1].start()  # and never hears of a leader, as for a new topic
    wait_for(lambda: cluster.tool("topic", "list", "--brokers", cluster.brokers[1].kafka, check=False).returncode == 0, "the restart")
    wait_for_prompt(Client(cluster.brokers[1].kafka_port), LEADER_NOT_AVAILABLE, 0.3, "metadata", 9, topics=[{"name": "single"}])


def test_no_response_waits_for_a_lost_replica_of_a_running_broker(make_cluster):
    cluster = make_cluster(tls=False).start()
    create_on(cluster, "single", [3])
    write(cluster, "single")
    cluster.brokers[3].replace_disk()
    cluster.wait_until_ready()
    wait_for_prompt(Client(cluster.brokers[1].kafka_port), LEADER_NOT_AVAILABLE, 0.3, "metadata", 9, topics=[{"name": "single"}])


def test_no_response_waits_for_a_coordinator_that_is_down(make_cluster):
    cluster = make_cluster(tls=False, offsets_topic_partitions=1, offsets_topic_replication_factor=1).start()
    coordinator = cluster.brokers[wait_for(lambda: max(
        Client(cluster.brokers[1].kafka_port).ask("find_coordinator", 1, key="readers")["node_id"], 0), "a coordinator")]
    coordinator.kill()
    wait_for_prompt(Client(cluster.brokers[coordinator.number % 3 + 1].kafka_port), COORDINATOR_NOT_AVAILABLE, 0.5,
                    "find_coordinator", 1, key="readers")


def test_no_response_waits_for_a_controller_without_a_majority(make_cluster):
    """Most brokers go on running, because a broker that reaches few others counts as isolated, and waits for nothing."""
    cluster = make_cluster(size=7, tls=False, shards=1, auto_create_topics="true").start()
    members = wait_for(lambda: (now := standing(cluster)) and sum(now.values()) == 5 and now, "five voters")
    for number in [number for number, votes in members.items() if votes][:3]:
        cluster.brokers[number].kill()
    running = next(broker for broker in cluster.brokers.values() if broker.is_running())
    wait_for_prompt(Client(running.kafka_port), LEADER_NOT_AVAILABLE, 1, "metadata", 9, topics=[{"name": "new"}],
                    allow_auto_topic_creation=True)
    wait_for_prompt(Client(running.kafka_port), COORDINATOR_NOT_AVAILABLE, 1, "init_producer_id", 2, transactional_id=None)


@pytest.mark.slow
def test_no_share_fetch_waits_for_a_share_coordinator_that_is_down(make_cluster):
    """A fetch that acquires a record waits ten seconds for its lock to be stored, and so do its other partitions."""
    cluster = make_cluster(tls=False, share_topic_partitions=1, share_topic_replication_factor=1).start()
    first = Queue(Brokers.of(cluster), "first")
    first.send(1)
    first.worker().take()
    coordinator = cluster.leader_of("__share_group_state")
    create_on(cluster, "jobs", [coordinator.number % 3 + 1])
    queue = Queue.existing(Brokers.of(cluster), "jobs")
    queue.configure(share_auto_offset_reset="earliest")
    queue.send(1)
    worker = queue.worker()
    assert worker.take() == [(0, 0, 1)]
    coordinator.kill()
    queue.send(1)
    wait_for(lambda: worker.fetch() == [], "a fetch that acquires nothing, and so has no error")
    coordinator.start()
    assert worker.take() == [(1, 1, 1)]
