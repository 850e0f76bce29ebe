"""Every broker reports a partition without a leader, also while its last leader runs."""
import shutil
import subprocess

from cluster import BUILD, wait_for
from operating import create_on, write


def wait_for_leaderless(cluster, count):
    for broker in cluster.brokers.values():
        if broker.is_running():
            wait_for(lambda broker=broker: broker.metric("flotilla_cluster_partitions_leaderless") == count,
                     f"broker {broker.number} counts {count}", pause_seconds=0.2)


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
