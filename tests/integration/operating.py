"""Steps of an operator that the tests of maintenance, fitness and the balancer share."""
import json

from cluster import wait_for
from messages import Client, batch, error_codes


def fitness(witness, number):
    return next(row["fitness"] for row in witness.status("/v1/cluster")["brokers"] if row["id"] == number)


def may_stop(witness):
    """Returns the numbers of the brokers that may stop."""
    return {row["id"] for row in witness.status("/v1/may-stop")["brokers"] if row["may_stop"]}


def join(cluster, numbers):
    """Starts these brokers of a cluster whose founders are the first three, and waits until they are fit."""
    controllers = ", ".join(f"{n}@{cluster.brokers[n].host}:{cluster.brokers[n].peer_port}" for n in (1, 2, 3))
    for number in numbers:
        cluster.brokers[number].extra["controllers"] = f"[{controllers}]"
        cluster.brokers[number].start()
    cluster.wait_until_ready()
    wait_for(lambda: all(fitness(cluster.controller(), number) == "fit" for number in numbers), "the brokers are fit")


def plan(cluster, *flags):
    return json.loads(cluster.tool("cluster", "balance", "-o", "json", *flags).stdout)


def create_on(cluster, topic, numbers, partitions=1, configs=None):
    """Creates a topic with every partition on these brokers."""
    assignments = [{"partition_index": index, "broker_ids": numbers} for index in range(partitions)]
    with Client(cluster.controller().kafka_port) as client:
        assert error_codes(client.ask("create_topics", 4, timeout_ms=30000, topics=[
            {"name": topic, "num_partitions": -1, "replication_factor": -1, "assignments": assignments,
             "configs": [{"name": name, "value": value} for name, value in (configs or {}).items()]}])) == [0]
    cluster.leader_of(topic)


def write(cluster, topic, value="x"):
    def is_stored():
        with Client(cluster.leader_of(topic).kafka_port) as client:
            return client.produce(topic, batch([value]))["error_code"] == 0
    wait_for(is_stored, f"{topic} takes a record")
