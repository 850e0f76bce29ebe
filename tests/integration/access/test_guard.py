"""Tests the guard of the inter-broker listener, which demands address, certificate and hello of a peer. The tests
connect with real certificates and miss one condition at a time."""
import itertools
import os
import socket
import ssl
import struct
import subprocess
import time

import pytest

from cluster import PATIENCE_SECONDS, wait_for
from protocol import Connection, client_tls, frame, request, string

HELLO, RAFT_FRAME, FORWARD, START, STOP = 1000, 1001, 1002, 1003, 1004
STRANGER = "127.0.0.2"  # not in the allow-list below


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    from cluster import Cluster
    cluster = Cluster(tmp_path_factory.mktemp("guard"), peer_allow='[127.0.0.1/32, "::1/128"]')
    try:
        yield cluster.start()
    finally:
        cluster.end()


@pytest.fixture(scope="module")
def other_authority(tmp_path_factory):
    """Makes certificates with the same names, signed by another authority."""
    from cluster import BUILD
    directory = tmp_path_factory.mktemp("other") / "certs"
    subprocess.run([BUILD / "flotilla", "cert", "--cluster", "test", "--directory", directory], check=True)
    return directory


def certs(cluster):
    return cluster.directory / "certs"


def cluster_id(cluster):
    """Returns the cluster's id, which stands in the file `meta` behind magic and format."""
    return (cluster.brokers[1].directory / "meta").read_bytes()[8:24]


def hello(cluster, broker_id, identity=None):
    body = (identity or cluster_id(cluster)) + struct.pack(">I", broker_id) + os.urandom(16)
    # No test connects to this address.
    return request(HELLO, 0, body + struct.pack(">IIhH16sqi", 1, 0, 0, 0, bytes(16), 0, 0), client_id="profile")


def start_body(group_id):
    return (struct.pack(">q", group_id) + string("guard-topic") + bytes(16) + struct.pack(">i?", 0, False)
            + struct.pack(">i", 0))


def stop_body(group_id):
    return struct.pack(">q", group_id) + string("guard-topic") + bytes(16) + struct.pack(">i", 0)


BODIES = {START: start_body, STOP: stop_body}


def connect(broker, source="127.0.0.1", tls=None):
    plain = socket.create_connection(("127.0.0.1", broker.peer_port), timeout=20,
                                     source_address=(source, 0))
    connection = Connection.__new__(Connection)
    connection.socket = plain if tls is None else tls.wrap_socket(plain)
    return connection


def try_request(cluster, key, source, tls, identity, broker_id=2):
    """Returns the answer to an inter-broker request after a hello, or None if the broker closed the connection."""
    try:
        connection = connect(cluster.brokers[1], source, tls)
        connection.ask(hello(cluster, broker_id, identity))
        answer = connection.ask(request(key, 0, BODIES[key](0)))
        connection.socket.close()
        return answer
    except (EOFError, OSError):
        return None


@pytest.mark.parametrize("key", [START, STOP])
@pytest.mark.parametrize("good_address, good_certificate, good_hello",
                         itertools.product([False, True], repeat=3))
def test_each_missing_condition_closes_the_connection(cluster, other_authority, key, good_address, good_certificate,
                                                      good_hello):
    broker = cluster.brokers[1]
    refused_before = broker.metric("flotilla_inter_broker_unauthorized_total")
    tls = client_tls(certs(cluster), 2)
    if not good_certificate:
        tls = ssl.create_default_context(cafile=str(certs(cluster) / "ca.pem"))
        tls.check_hostname = False
        tls.load_cert_chain(other_authority / "broker2.pem", other_authority / "broker2.key")
    answer = try_request(cluster, key, "127.0.0.1" if good_address else STRANGER, tls, None,
                         2 if good_hello else 3)
    if good_address and good_certificate and good_hello:
        assert answer is not None and b"invalid raft group ID" in answer
    else:
        assert answer is None
        wait_for(lambda: broker.metric("flotilla_inter_broker_unauthorized_total") > refused_before,
                 "the refusal is counted")
        source = "127.0.0.1" if good_address else STRANGER
        wait_for(lambda: f"unauthorized inter-broker request from {source}" in broker.log(),
                 "the refusal is in the log")


def test_a_stranger_gets_no_tls(cluster):
    plain = connect(cluster.brokers[1], STRANGER)
    assert plain.is_closed()


def test_the_dialling_side_checks_the_certificate_of_its_peer(make_cluster):
    """Another server shows broker 3's certificate at broker 2's address. The broker must not send it even a hello."""
    cluster = make_cluster()
    first, second, _ = cluster.brokers.values()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certs(cluster) / "broker3.pem", certs(cluster) / "broker3.key")

    def accept():
        try:
            return tls.wrap_socket(listener.accept()[0], server_side=True)
        except (ssl.SSLError, ConnectionError):  # the broker gives up a slow handshake, and dials again
            return None

    with socket.create_server((second.host, second.peer_port)) as listener:
        listener.settimeout(PATIENCE_SECONDS)
        first.start()
        with wait_for(accept, "a whole handshake") as reached:
            assert reached.recv(1) == b""
    wait_for(lambda: f"broker 2 at {second.host}:{second.peer_port} did not prove its identity: certificate"
             in first.log(),
             "the refusal is in the log")


def make_certificate(directory, signer, uri, name="odd", days="30", usage="serverAuth,clientAuth"):
    """Signs a certificate with any URI by the brokers' authority."""
    key, certificate = directory / f"{name}.key", directory / f"{name}.pem"
    subprocess.run(["openssl", "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-keyout", key, "-out", directory / f"{name}.csr", "-subj", "/CN=broker 2"],
                   check=True, capture_output=True)
    extensions = directory / f"{name}.cnf"
    names = f"subjectAltName={uri}\n" if uri else ""
    extensions.write_text(f"{names}extendedKeyUsage={usage}\nbasicConstraints=CA:FALSE\n")
    subprocess.run(["openssl", "x509", "-req", "-in", directory / f"{name}.csr", "-CA", signer / "ca.pem",
                    "-CAkey", signer / "ca.key", "-CAcreateserial", "-days", days, "-extfile", extensions,
                    "-out", certificate], check=True, capture_output=True)
    return certificate, key


@pytest.mark.parametrize("uri", [
    "", "DNS:localhost", "URI:broker://test/2", "URI:flotilla://other/broker/2",
    "URI:flotilla://test/broker/2,URI:flotilla://test/broker/3", "URI:flotilla://test/broker/2/x"])
def test_only_a_brokers_name_counts(cluster, tmp_path, uri):
    certificate, key = make_certificate(tmp_path, certs(cluster), uri)
    tls = client_tls(certs(cluster))
    tls.load_cert_chain(certificate, key)
    assert try_request(cluster, START, "127.0.0.1", tls, None) is None


@pytest.mark.parametrize("case", ["self-signed", "server-only", "expired", "none"])
def test_bad_certificates(cluster, tmp_path, case):
    tls = client_tls(certs(cluster))
    uri = "URI:flotilla://test/broker/2"
    if case == "self-signed":
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                        "-nodes", "-keyout", tmp_path / "odd.key", "-out", tmp_path / "odd.pem", "-subj",
                        "/CN=x", "-addext", f"subjectAltName={uri}"], check=True, capture_output=True)
        tls.load_cert_chain(tmp_path / "odd.pem", tmp_path / "odd.key")
    elif case == "server-only":
        tls.load_cert_chain(*make_certificate(tmp_path, certs(cluster), uri, usage="serverAuth"))
    elif case == "expired":
        # OpenSSL 3.5 signs no earlier end than the present second.
        tls.load_cert_chain(*make_certificate(tmp_path, certs(cluster), uri, days="0"))
        signed = time.time()
        wait_for(lambda: time.time() > signed + 1, "the end of the certificate")
    assert try_request(cluster, START, "127.0.0.1", tls, None) is None


@pytest.mark.parametrize("key", [RAFT_FRAME, FORWARD, START, STOP, 18, 3])
def test_nothing_is_answered_before_the_hello(cluster, key):
    connection = connect(cluster.brokers[1], tls=client_tls(certs(cluster), 2))
    connection.send(frame(request(key, 0, start_body(0))))
    assert connection.is_closed()


def test_a_second_hello_is_refused(cluster):
    connection = connect(cluster.brokers[1], tls=client_tls(certs(cluster), 2))
    connection.ask(hello(cluster, 2))
    connection.send(frame(hello(cluster, 2)))
    assert connection.is_closed()


@pytest.mark.parametrize("broker_id", [0, 1, 3, 12, 22, 2**31 - 1, 2**32 - 1])
def test_the_id_matches_exactly(cluster, broker_id):
    tls = client_tls(certs(cluster), 2)
    assert try_request(cluster, START, "127.0.0.1", tls, None, broker_id) is None


@pytest.mark.parametrize("name", ["02", "2%20", "+2", "2/", "1"])
def test_other_spellings_of_the_id_are_refused(cluster, tmp_path, name):
    certificate, key = make_certificate(tmp_path, certs(cluster), f"URI:flotilla://test/broker/{name}")
    tls = client_tls(certs(cluster))
    tls.load_cert_chain(certificate, key)
    assert try_request(cluster, START, "127.0.0.1", tls, None) is None


def test_the_subject_does_not_matter(cluster, tmp_path):
    """These certificates have the common name "broker 2"; the guard reads only their URI."""
    certificate, key = make_certificate(tmp_path, certs(cluster), "URI:flotilla://test/broker/3")
    tls = client_tls(certs(cluster))
    tls.load_cert_chain(certificate, key)
    assert try_request(cluster, START, "127.0.0.1", tls, None, 2) is None
    assert try_request(cluster, START, "127.0.0.1", tls, None, 3) is not None


def test_sessions_are_not_resumed(cluster):
    tls = client_tls(certs(cluster), 2)
    tls.maximum_version = ssl.TLSVersion.TLSv1_2
    first = connect(cluster.brokers[1], tls=tls)
    first.ask(hello(cluster, 2))
    session = first.socket.session
    first.socket.close()
    plain = socket.create_connection(("127.0.0.1", cluster.brokers[1].peer_port), timeout=20)
    second = tls.wrap_socket(plain, session=session)
    assert not second.session_reused
    second.close()


def test_a_broker_of_another_cluster_is_refused(cluster):
    tls = client_tls(certs(cluster), 2)
    assert try_request(cluster, START, "127.0.0.1", tls, os.urandom(16)) is None


def test_plain_tcp_gets_no_answer(cluster):
    connection = connect(cluster.brokers[1])
    connection.send(frame(hello(cluster, 2)) + frame(request(START, 0, start_body(0))))
    try:
        answer = connection.socket.recv(100)
    except OSError:
        answer = b""
    # The broker may send a TLS alert and nothing else.
    assert answer == b"" or answer[0] == 21


def test_old_tls_is_refused(cluster):
    result = subprocess.run(
        ["openssl", "s_client", "-connect", f"127.0.0.1:{cluster.brokers[1].peer_port}", "-tls1_1",
         "-cipher", "ALL:@SECLEVEL=0"], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=30)
    assert "Cipher is (NONE)" in result.stdout or result.returncode != 0


def test_a_group_that_runs_is_not_started_twice(cluster):
    cluster.create_topic("guard-topic")
    group = next(iter(cluster.groups("guard-topic")[0].values()))["group"]
    connection = connect(cluster.brokers[1], tls=client_tls(certs(cluster), 2))
    connection.ask(hello(cluster, 2))
    assert b"Raft group already running" in connection.ask(request(START, 0, start_body(group)))
