"""Runs the image with podman, in the ways that README and docs/operating/CONTAINERS.md describe."""
import json
import re

import pytest

from engine import ARCHIVE, ROOT, Container

COMPRESSED_BYTES_MAX = 16_000_000
READY = "Flotilla is ready"
OPEN = {"FLOTILLAD_ALLOW_INSECURE": "true"}
CONFIG = "/etc/flotilla/flotilla.yaml"
SECURED = """data_directory: /var/lib/flotilla
admin_listener: 127.0.0.1:9700
listeners: [{name: clients, address: "0.0.0.0:9092", sasl: SCRAM-SHA-512}]
"""


def send(engine, address, text):
    engine.run("kcat", "-b", address, "-P", "-t", "hello", input=text)


def receive(engine, address):
    return engine.run("kcat", "-b", address, "-C", "-t", "hello", "-e", "-q")


def commands_of(section):
    page = (ROOT / "docs/operating/CONTAINERS.md").read_text().split(f"\n## {section}\n")[1]
    return re.search(r"```sh\n(.*?)```", page, re.S)[1].replace("docker ", "podman ")


def mounted(folder, text):
    (folder / "config").write_text(text)
    (folder / "config").chmod(0o644)
    return f"--volume={folder}/config:{CONFIG}:ro"


def test_the_archive_is_small():
    assert ARCHIVE.stat().st_size <= COMPRESSED_BYTES_MAX


def test_the_line_of_the_readme_serves_the_host_and_other_containers(engine):
    line = re.search(r"^docker run (.+)", (ROOT / "README.md").read_text(), re.M)[1]
    broker = Container(engine, engine.podman("run", "--detach", *line.split()))
    broker.wait_for_log(READY)
    assert broker.is_healthy()
    send(engine, "localhost:9092", "message")
    assert "Flotilla" in engine.run("curl", "-fsSL", "--header", "Accept: text/html", "http://127.0.0.1:9644/")
    address = broker.inspect()["NetworkSettings"]["IPAddress"]
    assert engine.podman("run", "--rm", "flotilla", "flotilla", "consume", "hello", "--exit",
                         "--brokers", f"{address}:29092") == "message"
    assert "level=warn" not in broker.logs()
    broker.exec("nc", "-z", "localhost", "9092")


def test_the_commands_of_a_trial_work_as_they_stand(engine):
    assert engine.run("bash", "-ec", commands_of("Try it")).endswith("first message")


def test_the_commands_of_a_cluster_work_as_they_stand(engine):
    engine.run("bash", "-ec", commands_of("A cluster"))
    brokers = [Container(engine, f"broker{number}") for number in (1, 2, 3)]
    for broker in brokers:
        broker.wait_until_healthy()
    brokers[0].exec("flotilla", "produce", "hello", input="message")
    assert engine.podman("run", "--rm", "--network=ships", "flotilla", "flotilla", "consume", "hello", "--exit",
                         "--brokers", "broker3:9092") == "message"


def test_a_volume_keeps_messages_that_came_through_a_published_port(engine):
    for expected in ("message", "message\nmessage"):
        broker = engine.start("--volume=flotilla:/var/lib/flotilla", "--publish=127.0.0.1:9092:9092",
                              variables=OPEN | {"FLOTILLAD_KAFKA_ADVERTISED": "127.0.0.1:9092"})
        broker.wait_until_healthy()
        send(engine, "127.0.0.1:9092", "message")
        assert receive(engine, "127.0.0.1:9092") == expected
        assert broker.exec("stat", "-c", "%u %g", "/var/lib/flotilla/meta") == "9092 9092"
        engine.podman("stop", broker.name)
        assert broker.wait_for_end() == 0


def test_one_variable_turns_faults_on_in_a_container_without_privileges(engine):
    broker = engine.start("--read-only", "--cap-drop=all", "--publish=127.0.0.1::9644",
                          variables={"FLOTILLAD_FAULT_INJECTION": "true"}, command=["--default-partitions", "2"])
    broker.wait_for_log(READY)
    rule = {"api": "Produce", "topic": "hello", "count": 1, "error": "INVALID_RECORD"}
    engine.run("curl", "-fsS", "--json", json.dumps(rule), f"http://127.0.0.1:{broker.port(9644)}/v1/faults")
    broker.exec("flotilla", "produce", "hello", input="refused", status=1)
    broker.exec("flotilla", "produce", "hello", "--partition", "1", input="taken")
    assert broker.exec("flotilla", "consume", "hello", "--exit") == "taken"


def test_a_mounted_config_is_not_opened_by_kafkas_variables(engine, tmp_path):
    broker = engine.start(mounted(tmp_path, SECURED), variables={"KAFKA_LISTENERS": "PLAINTEXT://:9093"})
    broker.wait_until_healthy()
    assert set(re.findall(r":(\d+) .*LISTEN", broker.exec("netstat", "-ltn"))) == {"19092", "9092", "9700"}
    broker.exec("flotilla", "topic", "list", status=1)


@pytest.mark.parametrize("way", ["file", "listeners", "advertised", "flag", "refusal"])
def test_a_config_of_the_users_own_needs_allow_insecure_to_be_open(engine, tmp_path, way):
    broker = engine.start(
        *([mounted(tmp_path, SECURED.replace("127.0.0.1", "0.0.0.0"))] if way == "file" else []),
        variables={"listeners": {"FLOTILLAD_LISTENERS": "[{name: a, address: '0.0.0.0:9092', sasl: SCRAM-SHA-512}]"},
                   "advertised": {"FLOTILLAD_KAFKA_ADVERTISED": "broker:9092"},
                   "refusal": {"FLOTILLAD_ALLOW_INSECURE": "false"}}.get(way),
        command=["--kafka-listener=0.0.0.0:9093"] if way == "flag" else [])
    assert broker.wait_for_end() == 2
    assert "allow_insecure" in broker.logs()


def test_a_broker_that_waits_for_its_cluster_is_unhealthy_and_names_the_key(engine):
    broker = engine.start(variables=OPEN | {"FLOTILLAD_CONTROLLERS": "1@10.88.9.1:19092,2@10.88.9.2:19092"})
    broker.wait_for_log(' listens"')
    assert not broker.is_healthy()
    assert "set peer_listener to 0.0.0.0:19092" in broker.logs() and READY not in broker.logs()
    engine.podman("stop", broker.name)
    assert broker.wait_for_end() == 0
