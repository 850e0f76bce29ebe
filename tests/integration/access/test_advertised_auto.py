"""Tests `advertised: auto` with two brokers on two networks, and a client on each network that has no route to the
other one. Every machine is a network namespace without a way out."""
import json
import os
import shutil
import subprocess

import pytest

from cluster import PATIENCE_SECONDS, wait_for

NETWORKS = {"inside": "198.51.100", "outside": "203.0.113"}  # reserved for documentation


class Machines:
    """Places brokers (see Loopback in cluster.py). A namespace ends with the process that waits in it."""

    def __init__(self):
        self.keepers = {}

    @staticmethod
    def host(number):
        return f"{NETWORKS['inside']}.{number}"

    def prefix(self, name):
        return ["nsenter", "--net", "--target", str(self.keepers[name].pid)]

    def run(self, name, *command, text="", check=True):
        return subprocess.run([*self.prefix(name), *command], input=text, text=True, stdout=subprocess.PIPE,
                              check=check, timeout=PATIENCE_SECONDS).stdout

    def ip(self, name, *lines):
        self.run(name, "ip", "-batch", "-", text="\n".join(lines) + "\n")

    def add(self, name):
        self.keepers[name] = subprocess.Popen(["unshare", "--net", "sh", "-c", "ip link set lo up && echo && cat"],
                                              stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if not self.keepers[name].stdout.readline():
            pytest.skip("no network namespaces here")

    def make(self):
        for name in (1, 2, *NETWORKS):
            self.add(name)
        for network, block in NETWORKS.items():
            self.ip(network, "link add switch up type bridge", f"address add {block}.100/24 dev switch")
            for number in (1, 2):
                self.ip(network, f"link add port{number} up master switch type veth peer name {network} "
                                 f"netns {self.keepers[number].pid}")
                self.ip(number, f"address add {block}.{number}/24 dev {network}", f"link set {network} up")


@pytest.fixture
def machines():
    if os.geteuid() != 0 or shutil.which("ip") is None:
        pytest.skip("network namespaces need root and iproute2")
    machines = Machines()
    try:
        machines.make()
        yield machines
    finally:
        for keeper in machines.keepers.values():
            keeper.communicate()


def use_from(machines, network):
    block = NETWORKS[network]
    kcat = ["kcat", "-b", f"{block}.1:9092"]

    def listing(*words):
        return json.loads(machines.run(network, *kcat, "-L", "-J", *words, check=False) or "{}")

    wait_for(lambda: len(listing().get("brokers", [])) == 2, "both brokers")
    assert {broker["name"] for broker in listing()["brokers"]} == {f"{block}.1:9092", f"{block}.2:9092"}
    for partition in "01":
        machines.run(network, *kcat, "-P", "-t", network, "-p", partition, text=partition + "\n")
    assert {each["leader"] for each in listing("-t", network)["topics"][0]["partitions"]} == {1, 2}
    assert sorted(machines.run(network, *kcat, "-C", "-t", network, "-c", "2").split()) == ["0", "1"]


def test_clients_of_two_networks_reach_all_brokers_without_an_advertised_address(machines, make_cluster):
    cluster = make_cluster(size=2, place=machines, allow_insecure="true", default_partitions=2,
                           default_replication_factor=1, listeners="[{name: all, address: '0.0.0.0:9092'}]")
    for broker in cluster.brokers.values():
        broker.start()
    for network in NETWORKS:
        use_from(machines, network)
    cluster.brokers[1].wait_for_log("through NAT, a forwarded port or a load balancer, set advertised")
