"""Tests named listeners: their config, the addresses that clients are told, and the limits of new connections."""
import contextlib
import json
import socket
import subprocess
import time

import pytest

from certificate_authority import CertificateAuthority
from cluster import BUILD, PATIENCE_SECONDS, Cluster, new_data_flags, wait_for
from messages import Client
from protocol import frame, request
from secured import secure

LISTENER_NOT_FOUND = 72
GOOD = "listeners:\n  - name: a\n    address: 127.0.0.1:0\n"
FAR = "listeners:\n  - name: a\n    address: 192.0.2.1:9093\n"  # reserved for documentation
TLS = "    tls_certificate: a.pem\n    tls_key: a.key\n"


def refusal(directory, text, *flags):
    (directory / "c.yaml").write_text(text)
    result = subprocess.run([BUILD / "flotillad", "--config", "c.yaml", *new_data_flags(directory), *flags], cwd=directory,
                            text=True, capture_output=True, timeout=PATIENCE_SECONDS, check=False)
    assert result.returncode == 2, result.stderr
    return result.stderr


@pytest.mark.parametrize(("text", "message"), [
    ("listeners: PLAINTEXT://:9092\n", "c.yaml:1: listeners takes a list"),
    ("listeners:\n  - a\n", "c.yaml:2: a listener is a mapping"),
    ("listeners:\n  - name: a\n", "c.yaml:2: listener a: address is missing"),
    ("listeners:\n  - name: a b\n", "c.yaml:2: a listener needs a name"),
    (GOOD + "    tls: true\n", "c.yaml:4: unknown key 'tls'; allowed are name, for, address"),
    (GOOD + "    name: b\n", "c.yaml:4: the key stands twice: name, first in line 2"),
    (GOOD + "    sasl: [GSSAPI]\n", "c.yaml:4: sasl: 'GSSAPI' is not allowed; it takes a list of PLAIN, SCRAM"),
    (GOOD + "  - {name: A, address: '127.0.0.1:0'}\n", "c.yaml:4: listener A: another listener has the same name"),
    (GOOD + "".join(f"  - {{name: n{n}, address: '127.0.0.1:0'}}\n" for n in range(8)), "up to eight listeners"),
    (GOOD + "    tls_key: a.key\n", "tls_certificate and tls_key go together"),
    (GOOD + TLS, "certificate a.pem: No such file"),
    (GOOD + TLS + "    client_certificates: required\n", "client_certificates needs tls_ca"),
    (GOOD + "    client_certificates: required\n    tls_ca: ca.pem\n", "tls_ca needs tls_certificate"),
    (GOOD + "    sasl: [PLAIN]\n", "or allow_plain_without_tls: true"),
    (FAR + "    sasl: [OAUTHBEARER]\n", "OAUTHBEARER without TLS shows tokens"),
    (GOOD + "    sasl: [OAUTHBEARER]\n", "cannot verify tokens without oauth_jwks"),
    (GOOD + "    sasl: [OAUTHBEARER]\noauth_jwks: k\noauth_audience: a\n", "without oauth_issuer"),
    (GOOD + "    sasl: [OAUTHBEARER]\noauth_jwks: k\noauth_issuer: i\n", "without oauth_audience"),
    (GOOD + "    principal_rules: RULE:(/x/\n", "listener a: principal_rules: "),
    (GOOD + "    advertised: 0.0.0.0:1\n", "listener a: advertised: clients cannot connect to 0.0.0.0"),
    (GOOD + "    for: brokers\n    sasl: [SCRAM-SHA-256]\n", "by the URI in their certificate"),
    (GOOD + "    for: brokers\n" + TLS, "TLS between brokers needs tls_ca"),
    (FAR + TLS, "clients are not authenticated"),
    (FAR + "    for: brokers\n", "there is no TLS between brokers"),
    (FAR + "    for: admin\nadmin_tokens_file: t\n", "the admin port is not guarded"),
    (GOOD + "first_admin: root\n", "first_admin and first_admin_password_file go together"),
    (GOOD + "first_admin: ANONYMOUS\nfirst_admin_password_file: p\n", "first_admin: ANONYMOUS is the name"),
    (GOOD + "super_users: [User:CN=a,O=b]\n", "c.yaml:4: super_users: "),
    (GOOD + "super_users: User:a,User:b\n", "c.yaml:4: super_users: "),
    (FAR + "super_users: User:a, User:b\n", "c.yaml:4: super_users: "),
])
def test_a_wrong_or_open_listener_refuses_the_start(tmp_path, text, message):
    assert message in refusal(tmp_path, text)


@pytest.mark.parametrize("key", ["kafka_listener", "peer_listener", "admin_listener"])
def test_an_address_that_is_not_there_yet_asks_for_another_start(make_cluster, key):
    broker = make_cluster(size=1, tls=False, allow_insecure="true").brokers[1]
    broker.extra = {key: "192.0.2.77:9093", "controllers": "[]"}  # reserved for documentation
    broker.start()
    assert broker.ended() == 1
    assert "192.0.2.77 is no IP address of this machine at present" in broker.log()
    assert not (broker.directory / "meta").exists()


def test_the_flag_replaces_the_list_of_the_file(tmp_path):
    flag = "[{name: a, address: '127.0.0.1:0', sasl: PLAIN}]"
    assert "--listeners:1: listener a: PLAIN without TLS" in refusal(tmp_path, GOOD, "--listeners", flag)


def test_keys_that_guard_nothing_by_themselves_get_a_warning(make_cluster, tmp_path):
    keys = CertificateAuthority(tmp_path / "clients").listener_keys()
    broker = secure(make_cluster(size=1), a=keys | {"client_certificates": "required"}, b=keys).start().brokers[1]
    wait_for(lambda: broker.log_has("metadata is loaded"), "the start is logged")
    broker.wait_for_log("every client may do everything")
    broker.wait_for_log("Listener b has tls_ca, but asks no client")
    assert not broker.log_has("Listener a has tls_ca")


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """Both brokers have the listeners inside and outside, and only broker 1 has lonely."""
    cluster = Cluster(tmp_path_factory.mktemp("listeners"), size=2, offsets_topic_partitions=1,
                      super_users='["User:CN=a,O=b", "User:c"]')
    for number, broker in cluster.brokers.items():
        broker.outside, broker.lonely = cluster.ports.take(), cluster.ports.take()
        listeners = [
            {"name": "peers", "for": "brokers", "address": f"127.0.0.1:{broker.peer_port}"},
            {"name": "inside", "address": broker.kafka},
            {"name": "outside", "address": f"127.0.0.1:{broker.outside}", "advertised": f"b{number}.invalid:{number}"},
            {"name": "lonely", "address": f"127.0.0.1:{broker.lonely}"}]
        broker.extra["listeners"] = json.dumps(listeners if number == 1 else listeners[:-1])
    try:
        cluster.start().create_topic("spread", partitions=2, replication=1)
        yield cluster
    finally:
        cluster.end()


def addresses(nodes):
    return sorted((node["host"], node["port"]) for node in nodes)


def partition_on_second(pair):
    return next(index for index in range(2) if pair.leader_of("spread", index).number == 2)


def test_clients_are_told_the_listener_by_which_they_came(pair):
    first, second = pair.brokers.values()
    for port, expected in {first.kafka_port: [("127.0.0.1", first.kafka_port), ("127.0.0.1", second.kafka_port)],
                           first.outside: [("b1.invalid", 1), ("b2.invalid", 2)]}.items():
        with Client(port) as client:
            assert addresses(client.ask("metadata", 12, topics=[])["brokers"]) == sorted(expected)
            assert addresses(client.ask("describe_cluster", 0)["brokers"]) == sorted(expected)
            wait_for(lambda: client.ask("find_coordinator", 3, key="g")["error_code"] == 0, "a coordinator")
            assert addresses([client.ask("find_coordinator", 3, key="g")])[0] in expected


def test_a_current_leader_is_named_by_the_same_listener(pair):
    with Client(pair.brokers[1].outside) as client:
        (topic,) = client.ask("metadata", 12, topics=[{"name": "spread"}])["topics"]
        wanted = [{"topic_id": topic["topic_id"], "partitions": [{"partition": partition_on_second(pair)}]}]
        told = wait_for(lambda: client.ask("fetch", 16, topics=wanted).get("node_endpoints"), "the leader's address")
    assert addresses(told) == [("b2.invalid", 2)]


def test_a_broker_without_the_listener_is_left_out(pair):
    first = pair.brokers[1]
    index = partition_on_second(pair)
    with Client(first.lonely) as client:
        def errors():
            (topic,) = client.ask("metadata", 12, topics=[{"name": "spread"}])["topics"]
            return {each["partition_index"]: each["error_code"] for each in topic["partitions"]}
        assert addresses(client.ask("metadata", 12, topics=[])["brokers"]) == [("127.0.0.1", first.lonely)]
        wait_for(lambda: errors() == {index: LISTENER_NOT_FOUND, 1 - index: 0}, "LISTENER_NOT_FOUND")


def test_naming_the_listener_for_brokers_keeps_its_tls(pair):
    assert pair.brokers[1].metric("flotilla_certificate_days_left") > 0


def test_listeners_are_described_in_the_form_of_kafka(pair):
    second = pair.brokers[2]
    with Client(second.kafka_port) as client:
        (result,) = client.ask("describe_configs", 4, resources=[
            {"resource_type": 4, "resource_name": "2", "configuration_keys": None}])["results"]
    values = {config["name"]: config["value"] for config in result["configs"]}
    assert values["listeners"] == f"inside://{second.kafka},outside://127.0.0.1:{second.outside}"
    assert values["advertised.listeners"] == f"inside://{second.kafka},outside://b2.invalid:2"
    assert values["listener.security.protocol.map"] == "inside:PLAINTEXT,outside:PLAINTEXT"
    assert values["super.users"] == "User:CN=a,O=b;User:c"


def test_connections_are_counted_by_listener(pair):
    second = pair.brokers[2]
    with Client(second.outside), Client(second.outside), Client(second.kafka_port):
        wait_for(lambda: second.metric("flotilla_listener_connections", 'listener="outside"') == 2, "two are open")
    wait_for(lambda: second.metric("flotilla_listener_connections", 'listener="outside"') == 0, "none is open")
    assert second.metric("flotilla_listener_connections_accepted_total", 'listener="outside"') == 2


def is_served(port, source="127.0.0.1"):
    with contextlib.suppress(ConnectionError), \
            socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS, (source, 0)) as connection:
        connection.sendall(frame(request(18, 0, b"")))
        return connection.recv(1) != b""
    return False


def test_an_address_that_connects_too_fast_is_refused_alone(make_cluster):
    broker = make_cluster(size=1, connections_per_address_per_second_max=2).start().brokers[1]
    wait_for(lambda: not is_served(broker.kafka_port), "a refusal")
    assert is_served(broker.kafka_port, source="127.0.0.2")
    assert broker.metric("flotilla_listener_connections_refused_total", 'listener="PLAINTEXT"') == 1
    wait_for(lambda: broker.log_has("(connections_per_address_per_second_max)"), "the key is named")
    wait_for(lambda: is_served(broker.kafka_port), "the address is served again")


def test_connections_beyond_the_rate_of_all_listeners_wait(make_cluster):
    broker = secure(make_cluster(size=1, connections_per_second_max=20), a={}, b={}).start().brokers[1]
    begin = time.monotonic()
    assert all(is_served(port) for _ in range(20) for port in broker.listener_ports.values())
    assert time.monotonic() - begin > 0.5  # twenty pass at once, and one more for each socket
