"""Runs brokers that know each other by host names while name servers are slow or dead (slow_names.c)."""
import time

from cluster import BUILD, wait_for


def make_slow(cluster, milliseconds):
    controllers = ", ".join(f"{broker.number}@localhost:{broker.peer_port}" for broker in cluster.brokers.values())
    for broker in cluster.brokers.values():
        broker.extra = {"controllers": f"[{controllers}]"}
        broker.environment = {"LD_PRELOAD": str(BUILD.resolve() / "tests/integration/slow_names.so"),
                              "SLOW_NAMES_MS": str(milliseconds)}


def test_slow_name_servers_do_not_keep_brokers_apart(make_cluster):
    """Each look-up takes longer than a connection may."""
    cluster = make_cluster()
    make_slow(cluster, 2500)
    cluster.start().create_topic("t", partitions=3)
    assert "Host name localhost resolves slowly" in cluster.all_logs()
    # Brokers use the addresses that they know while no name server answers.
    victim = cluster.brokers[2]
    victim.kill()
    victim.start()
    wait_for(victim.is_ready, "it is back")


def test_a_broker_ends_while_a_name_is_looked_up(make_cluster):
    cluster = make_cluster(size=2)
    make_slow(cluster, 60000)
    broker = cluster.brokers[1]
    broker.start()
    wait_for(lambda: "Host name localhost resolves slowly" in broker.log(), "a look-up that lasts")
    began = time.monotonic()
    broker.stop()
    assert time.monotonic() - began < 10
