"""Tests TLS for clients: versions, certificates, renewal, and handshakes that never end."""
import contextlib
import os
import pathlib
import signal
import socket
import ssl
import subprocess

import pytest

from certificate_authority import BOTH_USAGES, CertificateAuthority, replace_file
from cluster import PATIENCE_SECONDS, SANITIZER, Cluster, wait_for
from messages import Client
from secured import secure

VERSIONS = [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return CertificateAuthority(tmp_path_factory.mktemp("authority"))


@pytest.fixture(scope="module")
def broker(tmp_path_factory, authority):
    keys = {**authority.listener_keys(), "advertised": "auto"}
    cluster = secure(Cluster(tmp_path_factory.mktemp("tls"), size=1),
                     **{demand: {**keys, "client_certificates": demand} for demand in ("none", "wanted", "required")})
    cluster.brokers[1].environment["OPENSSL_CONF"] = os.devnull  # refusals must be the broker's, not the system's
    try:
        yield cluster.start().brokers[1]
    finally:
        cluster.end()


def told_host(client):
    return client.ask("metadata", 12, topics=[])["brokers"][0]["host"]


def outcome(port, context, version=ssl.TLSVersion.TLSv1_3):
    """Returns "served", or the alert that the client has got."""
    context.minimum_version = context.maximum_version = version
    try:
        with Client(port, context) as client:
            return told_host(client) and "served"
    except ssl.SSLError as error:
        return str(error)


@pytest.mark.parametrize("version", VERSIONS)
def test_only_required_refuses_a_client_without_a_certificate(broker, authority, version):
    for demand, port in broker.listener_ports.items():
        assert outcome(port, authority.context(authority.issue("ann")), version) == "served"
        assert ("alert" if demand == "required" else "served") in outcome(port, authority.context(), version)


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("demand", ["wanted", "required"])
def test_a_bad_certificate_gets_the_alert_that_names_its_fault(broker, authority, tmp_path, demand, version):
    long_chain = authority.issue("long")
    long_chain.certificate.write_bytes(long_chain.certificate.read_bytes() + authority.pem * 350)
    cases = {"certificate expired": authority.issue("old", days=-1),
             "bad certificate": authority.issue("early", first_day=1),
             "unsupported certificate": authority.issue("web", usages=BOTH_USAGES[:1]),
             "unknown ca": CertificateAuthority(tmp_path, "foreign").issue("ann"),
             "illegal parameter": long_chain}
    counter = ("flotilla_listener_tls_handshakes_failed_total", f'listener="{demand}"')
    before = broker.metric(*counter)
    for alert, issued in cases.items():
        assert f"alert {alert}" in outcome(broker.listener_ports[demand], authority.context(issued), version)
    wait_for(lambda: broker.metric(*counter) >= before + len(cases), "the failures are counted")
    wait_for(lambda: broker.log_has("failed: TLS: certificate verify failed: certificate has expired"), "a line")


@pytest.mark.parametrize(("options", "typed", "answer"), [
    ("-tls1 -cipher ALL:@SECLEVEL=0", "", "alert protocol version"),
    ("-tls1_1 -cipher ALL:@SECLEVEL=0", "", "alert protocol version"),
    ("-tls1_2 -cipher ALL:eNULL:!AESGCM:!CHACHA20:@SECLEVEL=0", "", "alert handshake failure"),
    ("-tls1_3 -groups ffdhe8192", "", "alert handshake failure"),
    ("-tls1_2", "R\n", "no renegotiation"),
])
def test_old_weak_and_costly_ways_are_refused(broker, options, typed, answer):
    with subprocess.Popen(["openssl", "s_client", "-connect", broker.kafka, *options.split()], text=True, bufsize=1,
                          stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as client:
        client.stdin.write(typed)
        client.wait(PATIENCE_SECONDS)
        assert answer in client.stderr.read()


def test_a_client_without_tls_is_explained_in_the_log(broker):
    with Client(broker.kafka_port) as client:
        client.post("api_versions", 0)
        assert client.socket.recv(1) in (b"", b"\x15")  # at most an alert
    wait_for(lambda: broker.log_has("on listener none failed: TLS: the other side does not use TLS"), "a line")


@pytest.mark.parametrize(("dialled", "told"), [("localhost", "localhost"), ("other.invalid", "127.0.0.1")])
def test_auto_tells_the_dialled_name_if_the_certificate_has_it(broker, authority, dialled, told):
    with Client(broker.kafka_port) as client:
        client.socket = authority.context().wrap_socket(client.socket, server_hostname=dialled)
        assert told_host(client) == told


def test_large_records_come_back_unchanged(broker, authority):
    records = b"".join(os.urandom(250_000).hex().encode() + b"\n" for _ in range(16))
    kcat = ["kcat", "-b", broker.kafka, "-t", "large", "-X", "security.protocol=ssl",
            "-X", f"ssl.ca.location={authority.certificate}", "-X", "ssl.endpoint.identification.algorithm=none"]
    subprocess.run([*kcat, "-P", "-X", "enable.idempotence=true"], input=records, check=True, timeout=PATIENCE_SECONDS)
    assert subprocess.check_output([*kcat, "-C", "-c", "16"], timeout=PATIENCE_SECONDS) == records


def reload(broker, line):
    broker.process.send_signal(signal.SIGHUP)
    wait_for(lambda: broker.log_has(line), line)


def test_renewed_files_serve_new_connections_and_drop_no_old_one(make_cluster, tmp_path):
    authority = CertificateAuthority(tmp_path / "clients")
    keys = {**authority.listener_keys(days=5.5), "client_certificates": "required"}
    broker = secure(make_cluster(size=1), outside=keys).start().brokers[1]
    context = authority.context(authority.issue("ann"))

    def shown_serial():
        with Client(broker.kafka_port, context) as client:
            return int(client.socket.getpeercert()["serialNumber"], 16)

    wait_for(lambda: broker.log_has("server.pem expires in 5 days"), "a warning")
    with Client(broker.kafka_port, context) as old:
        replace_file(authority.certificate, authority.pem + CertificateAuthority(tmp_path, "next").pem)
        renewed = authority.issue("server", days=90.5)
        wait_for(lambda: shown_serial() == renewed.serial, "the files are found without a signal")
        authority.issue("server", days=-1)
        reload(broker, "server.pem: the certificate has expired")
        assert shown_serial() == renewed.serial
        assert broker.metric("flotilla_listener_certificate_days_left", 'listener="outside"') == 90
        assert told_host(old)


@pytest.mark.parametrize("list_days", [1, -1])
def test_a_revoked_certificate_loses_its_connections_and_others_keep_theirs(make_cluster, tmp_path, list_days):
    authority = CertificateAuthority(tmp_path / "clients")
    keys = {**authority.listener_keys(), "client_certificates": "required"}
    broker = secure(make_cluster(size=1), outside=keys).start().brokers[1]
    ann, bob = authority.issue("ann"), authority.issue("bob")
    with Client(broker.kafka_port, authority.context(ann)) as kept, \
            Client(broker.kafka_port, authority.context(bob)) as lost:
        assert told_host(lost)
        authority.revoke(bob, days=list_days)
        reload(broker, "no longer trusted: certificate revoked")
        assert lost.is_closed()
        assert told_host(kept)
    assert "alert certificate revoked" in outcome(broker.kafka_port, authority.context(bob))
    assert outcome(broker.kafka_port, authority.context(ann)) == "served"


def admin_port_serves(broker, context):
    with contextlib.suppress(OSError), Client(broker.listener_ports["admin"], context) as client:
        client.send(b"GET /readyz HTTP/1.0\r\n\r\n")
        return b" 200 " in client.socket.recv(100)
    return False


@pytest.mark.parametrize("case", ["same date", "outdated", "early", "authority", "authority in the file"])
def test_every_list_in_the_file_counts(make_cluster, tmp_path, case):
    root = CertificateAuthority(tmp_path / "clients")
    branch = CertificateAuthority(tmp_path / "clients", "branch", parent=root)
    other = CertificateAuthority(tmp_path / "clients", "other", parent=root)
    bob = branch.issue("bob")
    bob.certificate.write_bytes(bob.certificate.read_bytes() + branch.pem)
    earlier = branch.revocation_list(branch.issue("eve"))
    appended = {"same date": earlier + branch.revocation_list(bob),
                "outdated": earlier + branch.revocation_list(bob, first_day=-2, days=-1),
                "early": earlier + branch.revocation_list(bob, first_day=0.5),
                "authority": root.revocation_list(branch),
                "authority in the file": branch.pem + root.revocation_list(branch)}
    replace_file(root.certificate, root.pem + other.pem + appended[case])
    keys = {**root.listener_keys(), "client_certificates": "required"}
    broker = secure(make_cluster(size=1), outside=keys, admin=keys | {"for": "admin"}).brokers[1]
    ann = other.issue("ann")
    broker.start()
    wait_for(lambda: admin_port_serves(broker, root.context(ann)), "the admin port serves")
    assert not admin_port_serves(broker, root.context(bob))
    assert outcome(broker.kafka_port, root.context(ann)) == "served"
    assert "alert certificate revoked" in outcome(broker.kafka_port, root.context(bob))


def client_hello(context):
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), sent).do_handshake()
    return sent.read()


def peak_kib(broker):
    return int(pathlib.Path(f"/proc/{broker.process.pid}/status").read_text().split("VmHWM:")[1].split()[0])


def test_unfinished_handshakes_hold_little_and_are_ended(make_cluster, authority):
    cluster = secure(make_cluster(size=1, tls_handshakes_max=16), outside=authority.listener_keys("other")).start()
    broker = cluster.brokers[1]
    hello = client_hello(authority.context())
    with Client(broker.kafka_port, authority.context()) as client, contextlib.ExitStack() as stack:
        assert told_host(client)
        before = peak_kib(broker)
        for sent in [b"", hello[:3], hello[:-1], hello] * 200:
            stack.enter_context(socket.create_connection(("127.0.0.1", broker.kafka_port))).sendall(sent)
        wait_for(lambda: told_host(client) and
                 broker.metric("flotilla_listener_tls_handshakes_failed_total", 'listener="outside"') == 800,
                 "all are ended")
        assert SANITIZER or peak_kib(broker) - before < 800 * 8
    assert outcome(broker.kafka_port, authority.context()) == "served"
    assert broker.log().count("TLS handshake with") < 10
