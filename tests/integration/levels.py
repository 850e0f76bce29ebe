"""Reads and raises the feature level of a test cluster, and finds the broker of the release before."""
import struct

import pytest

import release_build
from cluster import BUILD, wait_for
from messages import Client

FEATURE = "flotilla.version"
FLOOR, NEWEST = 16, 17


def released_broker(commit=release_build.BEFORE):
    if not (release_build.ROOT / ".git").exists():
        pytest.skip("a source archive has no earlier release")
    return release_build.broker_of(commit)


def use_program(cluster, program):
    """Takes effect at the next start of each broker."""
    for broker in cluster.brokers.values():
        broker.program = program
    return cluster


def start_with_features_off(cluster):
    """Starts a cluster in which Kafka's features are at level 0. Only the release before founds such a cluster."""
    keys, cluster.extra = cluster.extra, {"founding_level": 1}
    use_program(cluster, released_broker()).start()
    assert not cluster.stop_all()
    cluster.extra = keys
    return use_program(cluster, BUILD / "flotillad").start()


def level_of(broker):
    features = Client(broker.kafka_port).ask("api_versions", 3, client_software_name="test",
                                             client_software_version="1")["finalized_features"]
    return {feature["name"]: feature["max_version_level"] for feature in features}.get(FEATURE)


def format_of(broker):
    """Returns the format of the data directory, which `meta` names from its version 4 on."""
    meta = (broker.directory / "meta").read_bytes()
    return struct.unpack(">I", meta[-8:-4])[0] if meta[7] >= 4 else 1


def wait_for_level(cluster, level):
    wait_for(lambda: all(level_of(broker) == format_of(broker) == level for broker in cluster.brokers.values()),
             f"level and format {level} on all brokers")


def upgrade(cluster, *options):
    """Raises the level as soon as the controller has heard from all brokers."""
    wait_for(lambda: cluster.tool("cluster", "upgrade", *options, check=False).returncode == 0, "the upgrade")
    wait_for_level(cluster, NEWEST)
