"""Starts brokers with config files as people write them. The broker takes a value as meant, or refuses it with line
and reason."""
import re
import subprocess

import pytest
from confluent_kafka.admin import AdminClient

from cluster import BUILD, PATIENCE_SECONDS, new_data_flags, wait_for

ELSEWHERE = "broker_id: 9\nallow_insecure: true\ncontrollers: [1@127.0.0.1:1]\n"


def refusal(path):
    folder = path if path.is_dir() else path.parent
    result = subprocess.run([BUILD / "flotillad", "--config", path, *new_data_flags(folder)], capture_output=True, text=True,
                            timeout=PATIENCE_SECONDS, cwd=folder)
    assert result.returncode == 2
    return result.stderr


@pytest.mark.parametrize("content, wanted", [
    (b"kafka_advertised: [::1]:9092\n", 'write an IPv6 address between quotes: "[::1]:9092": kafka_advertised: [::1]'),
    (b"rack: a\ncontrollers: [1@[::1]:19092, 2@b:1]\n", "write an IPv6 address between quotes"),
    ("rack:\u00a0a\nbroker_id: 1\n".encode(), "the line has a no-break space"),
    (b"controllers:\n\t- 1@a:1\n", "indent with blanks, not with tabs"),
    (b"broker_id: 1\n---\nbroker_id: 2\n", ":3: a second YAML document begins"),
    (b"rack: a\nbroker_id: 1\n\nrack: b\n", ":4: the key stands twice: rack, first in line 1"),
    (b"rack: a\nbroker_id: 1\n# \xff\n", ":3: invalid leading UTF-8 octet: save the file as UTF-8"),
    (b"shards: null\n", ":1: shards: '' is not allowed; it takes a number"),
    (b"shards: ' 99 '\n", ":1: shards: ' 99 ' is not allowed; it takes a number"),
    (ELSEWHERE.encode() + b"peer_listener: 0.0.0.0:1\n", "peer_advertised: other brokers cannot connect to 0.0.0.0"),
    (ELSEWHERE.encode() + b"peer_listener: '[0::0]:1'\n", "peer_advertised: other brokers cannot connect to 0::0"),
    (ELSEWHERE.encode() + b"peer_listener: 0.0.0.0:1\npeer_advertised: 0.0.0.0:1\n", "peer_advertised: "),
    (b"peer_advertised: '[::]:1'\n", "peer_advertised: other brokers cannot connect to ::"),
    (b"rack: " + b"a" * 256 + b"\n", "rack: 256 bytes are too many; up to 255 are allowed"),
    (b"peer_allow: [controller]\n", "peer_allow: 'controller' is not an address block"),
])
def test_wrong_values_are_refused_with_line_and_reason(tmp_path, content, wanted):
    path = tmp_path / "broker.yaml"
    path.write_bytes(content)
    assert wanted in refusal(path)


def test_a_directory_is_no_config_file(tmp_path):
    assert f"{tmp_path}: Is a directory" in refusal(tmp_path)


def test_values_are_taken_as_they_are_meant(make_cluster):
    cluster = make_cluster(size=1, tls=False)
    broker = cluster.brokers[1]
    broker.extra = {"rack": "null", "allow_insecure": "TRUE", "auto_create_topics": "False",
                    "kafka_listener": f"'{broker.kafka} '", "kafka_advertised": f"' localhost:{broker.kafka_port} '",
                    "peer_advertised": f'"\tlocalhost:{broker.peer_port}"'}
    cluster.start()
    (told,) = broker.status("/v1/cluster")["brokers"]
    assert told["kafka"] == f"localhost:{broker.kafka_port}" and told["peer"] == f"localhost:{broker.peer_port}"
    assert told["rack"] == ""
    (listed,) = AdminClient({"bootstrap.servers": broker.kafka}).list_topics(timeout=PATIENCE_SECONDS).brokers.values()
    assert listed.host == "localhost"


def test_an_added_broker_is_reached_at_its_advertised_address(make_cluster):
    """The broker listens at one address, as in a container, and others reach it at another."""
    cluster = make_cluster(size=2)
    first, added = cluster.brokers.values()
    founders = {"controllers": f"[1@{first.host}:{first.peer_port}]"}
    first.extra = founders
    added.extra = founders | {"peer_advertised": f"localhost:{added.peer_port}"}
    cluster.start()
    peers = {broker["id"]: broker["peer"] for broker in first.status("/v1/cluster")["brokers"]}
    assert peers[2] == f"localhost:{added.peer_port}"
    wait_for(lambda: f"Connected to broker 2 at localhost:{added.peer_port}" in first.log(), "the first calls it")


def test_a_loopback_address_advertised_to_other_machines_is_warned_of(make_cluster):
    cluster = make_cluster(size=1)
    broker = cluster.brokers[1]
    broker.start()
    wait_for(lambda: "starts: clients at" in broker.log(), "it runs")
    assert "spans machines" not in broker.log()
    broker.stop()
    broker.extra = {"controllers": f"[1@{broker.host}:{broker.peer_port}, 2@other.invalid:1]"}
    broker.start()
    wait_for(lambda: "this broker's address for brokers is 127.0.0.1" in broker.log()
             and "this broker's address for clients is 127.0.0.1" in broker.log(), "both warnings")


def test_an_allow_list_without_the_controllers_is_logged_and_strangers_once(make_cluster):
    cluster = make_cluster(size=2)
    first, second = cluster.brokers.values()
    first.extra = {"peer_allow": "[10.0.0.0/8]"}
    for broker in (first, second):
        broker.start()
    wait_for(lambda: f"peer_allow excludes {second.host}, the address of broker 2 in controllers"
             in first.log(), "a warning")

    def refusals():
        try:
            return first.metric("flotilla_inter_broker_unauthorized_total")
        except OSError:  # the listener is not open yet
            return 0

    wait_for(lambda: refusals() >= 5, "broker 2 tries again and again")
    assert first.log().count("address not in peer_allow") == 1
    wait_for(lambda: re.search(r"not known yet: broker 1 does not answer: (closed by the peer|connection reset).*; "
                               "its log says why", second.log()), "broker 2 says what keeps it")
