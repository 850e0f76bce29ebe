"""Reads and raises the feature level of a test cluster."""
import struct

from cluster import wait_for
from messages import Client

FEATURE = "flotilla.version"
NEWEST = 17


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
