"""The image in place of Kafka's: as compose files start it, and as the modules do whose languages are not installed."""
import json

import pytest
from confluent_kafka.admin import AdminClient

from test_image import READY, receive, send

CLUSTER_ID = "4L6g3nShT-eMCtK--X86sw"
TUNING = {
    "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER", "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": 0,
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": 1, "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": 1,
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": 1, "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": 1,
    "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": 2**63 - 1,
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
}
KRAFT = TUNING | {
    "CLUSTER_ID": CLUSTER_ID, "KAFKA_NODE_ID": 1, "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER", "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
}
RUNNING = "Transitioning from RECOVERY to RUNNING"
ADVERTISE = "export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://127.0.0.1:{port},BROKER://{host}:9093"
# Variables, whether the entry point is replaced, the script's path, its lines, and the line of the log that is awaited.
MODULES = {
    "dotnet-apache": (
        KRAFT | {"KAFKA_LISTENERS": "PLAINTEXT://:9092,BROKER://:9093,CONTROLLER://:9094"},
        True, "/testcontainers.sh", [ADVERTISE + ",", "exec /etc/kafka/docker/run"], RUNNING),
    "dotnet-zookeeper": (
        TUNING | {"KAFKA_LISTENERS": "PLAINTEXT://:9092,BROKER://:9093", "KAFKA_BROKER_ID": 1,
                  "KAFKA_ZOOKEEPER_CONNECT": "localhost:2181"},
        True, "/testcontainers.sh", ["zookeeper-server-start zookeeper.properties &", ADVERTISE + ",",
                                     "echo > /etc/confluent/docker/ensure", "exec /etc/confluent/docker/run"],
        "[KafkaServer id=1] started"),
    "quarkus": (
        KRAFT | {"KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094",
                 "KAFKA_GROUP_COORDINATOR_REBALANCE_PROTOCOLS": "classic,consumer,share",
                 "KAFKA_UNSTABLE_API_VERSIONS_ENABLE": "true", "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR": 1},
        False, "/tmp/testcontainers_start.sh", [ADVERTISE, "[ -f /opt/kafka/kafka.Kafka ] || exec /etc/kafka/docker/run"],
        RUNNING),
}


@pytest.mark.parametrize("name", MODULES)
def test_the_replay_of_a_module_makes_a_round_trip(engine, tmp_path, name):
    variables, replaces_entry_point, path, lines, awaited = MODULES[name]
    loop = f"until [ -x {path} ]; do sleep 0.1; done; {path}"
    broker = engine.start("--publish=9092", *(['--entrypoint=["/bin/sh", "-c"]'] if replaces_entry_point else []),
                          variables=variables, command=[loop] if replaces_entry_point else ["sh", "-c", loop])
    script = tmp_path / "script"
    script.write_text("\n".join(["#!/bin/bash", *lines]).format(port=broker.port(9092), host=broker.exec("hostname")))
    script.chmod(0o755)
    engine.podman("cp", script, f"{broker.name}:{path}.part")
    engine.podman("exec", "--user=0", broker.name, "mv", f"{path}.part", path)  # the loop must not start half a script
    broker.wait_for_log(awaited)
    address = f"127.0.0.1:{broker.port(9092)}"
    send(engine, address, "message")
    assert engine.run("kcat", "-b", address, "-G", "readers", "-o", "beginning", "-c", "1", "-q", "hello") == "message"


def test_nodes_from_zero_on_form_a_cluster_and_keep_their_data_where_kafkas_images_do(engine):
    def start(node, prefix, folder):
        variables = {
            "NODE_ID": node, "PROCESS_ROLES": "controller,broker", "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "CONTROLLER_QUORUM_VOTERS": "0@kafka-0:9093,1@kafka-1:9093,2@kafka-2:9093", "DEFAULT_REPLICATION_FACTOR": 3,
            "LISTENERS": f"INSIDE://kafka-{node}:19092,CONTROLLER://kafka-{node}:9093,HOST://:9092",
            "ADVERTISED_LISTENERS": f"INSIDE://kafka-{node}:19092,HOST://127.0.0.1:{29092 + node}",
            "LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,HOST:PLAINTEXT",
            "KRAFT_CLUSTER_ID": CLUSTER_ID,
        }
        return engine.start("--network=kafka", f"--name=kafka-{node}", f"--volume=data-{node}:{folder}",
                            f"--publish=127.0.0.1:{29092 + node}:9092",
                            variables={prefix + name: value for name, value in variables.items()})

    def start_all():
        brokers = [start(0, "KAFKA_CFG_", "/bitnami/kafka"), start(1, "KAFKA_", "/var/lib/kafka/data"),
                   start(2, "KAFKA_CFG_", "/bitnami")]
        for broker in brokers:
            broker.wait_for_log(READY)
        return brokers

    engine.podman("network", "create", "kafka")
    brokers = start_all()
    assert "that broker has the id 1000" in brokers[0].logs()
    with engine.network():
        assert AdminClient({"bootstrap.servers": "127.0.0.1:29092"}).list_topics(timeout=60).cluster_id == CLUSTER_ID
    send(engine, "127.0.0.1:29092", "message")
    listing = json.loads(engine.run("kcat", "-b", "127.0.0.1:29092", "-L", "-J", "-t", "hello"))
    assert {replica["id"] for replica in listing["topics"][0]["partitions"][0]["replicas"]} == {1000, 1, 2}
    assert all(broker.exec("ls", "/var/lib/flotilla") == "" for broker in brokers)
    engine.podman("rm", "--all", "--force", "--volumes", "--time=0")
    start_all()
    assert receive(engine, "127.0.0.1:29093") == "message"


def test_another_port_of_the_host_is_served(engine):
    engine.start("--publish=127.0.0.1:19000:9092", variables={
        "KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://127.0.0.1:19000", "KAFKA_LISTENERS": "PLAINTEXT://:9092",
    }).wait_for_log(READY)
    send(engine, "127.0.0.1:19000", "message")
    assert receive(engine, "127.0.0.1:19000") == "message"


def test_clients_may_have_the_default_port_of_brokers_across_a_restart(engine):
    for expected in ("message", "message\nmessage"):
        broker = engine.start("--publish=127.0.0.1:19092:19092", "--volume=data:/var/lib/kafka/data",
                              variables={"KAFKA_ADVERTISED_LISTENERS": "PLAINTEXT://127.0.0.1:19092"})
        broker.wait_for_log(READY)
        send(engine, "127.0.0.1:19092", "message")
        assert receive(engine, "127.0.0.1:19092") == expected
        engine.podman("stop", broker.name)


def test_a_variable_of_security_refuses_the_start(engine):
    broker = engine.start(variables={"KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN"})
    assert broker.wait_for_end() == 2
    assert "KAFKA_SASL_ENABLED_MECHANISMS" in broker.logs()
