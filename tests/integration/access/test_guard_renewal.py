"""Tests that the guard between brokers holds while their certificates and their authority are replaced."""
import itertools
import signal

import pytest

from certificate_authority import CertificateAuthority, replace_file
from cluster import wait_for
from protocol import request
from access.test_guard import START, STRANGER, connect, hello, start_body, try_request

RENEWED = "New connections between brokers use the changed certificate files"


def issue(authority, number, **wishes):
    return authority.issue(f"broker{number}", hosts=[f"flotilla://test/broker/{number}"], **wishes)


def install(cluster, trusted, signer=None):
    """Gives every broker these authorities, and a certificate of the signer."""
    for number, broker in cluster.brokers.items():
        before = broker.log().count(RENEWED)
        files = {"peer_tls_ca": b"".join(each.certificate.read_bytes() for each in trusted)} if trusted else {}
        if signer:
            issued = issue(signer, number)
            files |= {"peer_tls_certificate": issued.certificate.read_bytes(), "peer_tls_key": issued.key.read_bytes()}
        for key, content in files.items():
            broker.extra[key] = replace_file(cluster.directory / f"{key}{number}", content)
        if broker.is_running():
            broker.process.send_signal(signal.SIGHUP)
            wait_for(lambda broker=broker, before=before: broker.log().count(RENEWED) > before, "the new files")


@pytest.fixture
def old(tmp_path):
    return CertificateAuthority(tmp_path / "old", "old")


@pytest.fixture
def cluster(make_cluster, old):
    cluster = make_cluster(size=2, tls=False, peer_allow="[127.0.0.1/32]")
    install(cluster, [old], old)
    return cluster.start()


def test_the_three_proofs_hold_after_the_authority_is_replaced(cluster, old, tmp_path):
    new = CertificateAuthority(tmp_path / "new", "new")
    with connect(cluster.brokers[1], tls=old.context(issue(old, 3))) as earlier:
        earlier.ask(hello(cluster, 3))
        install(cluster, [old, new])
        install(cluster, [], new)
        assert b"invalid raft group ID" in earlier.ask(request(START, 0, start_body(0)))
        assert "no longer trusted" not in cluster.all_logs()
        install(cluster, [new])
        wait_for(lambda: cluster.brokers[1].log_has(f":{earlier.socket.getsockname()[1]}: TLS: the certificate is no"),
                 "the connection of the old authority is closed")
        assert earlier.is_closed()
    for source, signer, claimed in itertools.product(["127.0.0.1", STRANGER], [new, old], [3, 4]):
        answer = try_request(cluster, START, source, new.context(issue(signer, 3)), None, claimed)
        assert (answer is not None) == ((source, signer, claimed) == ("127.0.0.1", new, 3))
    cluster.wait_until_ready()
    cluster.create_topic("after", replication=2)


def test_early_revoked_and_incomplete_certificates_are_refused(cluster, old, tmp_path):
    def passes(issued):
        return try_request(cluster, START, "127.0.0.1", old.context(issued), None, 3) is not None

    assert not passes(issue(old, 3, first_day=1))
    revoked = issue(old, 3)
    assert passes(revoked)
    old.revoke(revoked)
    install(cluster, [old])
    assert not passes(revoked)
    between = CertificateAuthority(tmp_path / "between", "between", parent=old)
    below = issue(between, 3)
    assert not passes(below)
    below.certificate.write_bytes(below.certificate.read_bytes() + between.pem)
    assert passes(below)
