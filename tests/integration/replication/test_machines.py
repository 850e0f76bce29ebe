"""Runs brokers on machines of their own, each with an address. The machines are network namespaces, which need root."""
import pathlib
import subprocess
import sys

import pytest

from cluster import BUILD, PATIENCE_SECONDS, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "chaos"))
import network  # noqa: E402


@pytest.fixture
def machines():
    missing = network.why_not()
    if missing:
        pytest.skip(missing)
    made = network.Network(4)
    yield made
    made.close()


def test_an_added_broker_is_found_by_brokers_that_its_config_does_not_name(machines, make_cluster):
    """The new broker knows broker 1. Other brokers lead the controllers and most partitions, so they must connect to
    it."""
    cluster = make_cluster(size=4, place=machines)
    founders = [cluster.brokers[number] for number in (1, 2, 3)]
    added = cluster.brokers[4]
    for broker in founders:
        members = ", ".join(f"{other.number}@{other.host}:{other.peer_port}" for other in founders)
        broker.extra = {"allow_insecure": "true", "controllers": f"[{members}]", "peer_allow": "[10.213.0.0/24]"}
    added.extra = {"allow_insecure": "true", "controllers": f"[1@{founders[0].host}:{founders[0].peer_port}]"}

    def tool(*arguments):
        return subprocess.run([*machines.prefix(1), BUILD / "flotilla", *arguments, "--brokers", founders[0].kafka,
                               "--admin", ",".join(broker.admin for broker in founders)], capture_output=True, text=True,
                              timeout=2 * PATIENCE_SECONDS)

    for broker in cluster.brokers.values():
        broker.start()
    for number in cluster.brokers:  # a founder can register after the added broker
        assert tool("cluster", "add", str(number)).returncode == 0
    created = tool("topic", "create", "spread", "--partitions", "8", "--replication-factor", "4")
    assert created.returncode == 0, created.stderr

    def in_sync():
        rows = [line for line in tool("topic", "describe", "spread").stdout.splitlines() if "in sync" in line]
        return [set(row.split("in sync ")[1].split()[0].split(",")) for row in rows]

    wait_for(lambda: in_sync() == [{"1", "2", "3", "4"}] * 8, "broker 4 is in sync everywhere")
