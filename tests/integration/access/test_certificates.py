"""Runs flotilla cert while a cluster grows and its certificates expire."""
import json
import re
import subprocess
import time

import pytest

from cluster import BUILD, PATIENCE_SECONDS, wait_for


def cert(directory, *arguments, status=0):
    result = subprocess.run([BUILD / "flotilla", "cert", "--directory", directory, *arguments],
                            capture_output=True, text=True, timeout=PATIENCE_SECONDS)
    assert result.returncode == status, result.stderr
    return result.stdout + result.stderr


def is_trusted(certificate, authority):
    return subprocess.run(["openssl", "verify", "-CAfile", authority, certificate],
                          capture_output=True).returncode == 0


def names(certificate):
    text = subprocess.run(["openssl", "x509", "-in", certificate, "-noout", "-ext", "subjectAltName"],
                          capture_output=True, text=True, check=True).stdout
    return set(re.findall(r"(?:URI|DNS|Address):([^,\s]+)", text))


@pytest.fixture
def certs(tmp_path):
    directory = tmp_path / "certs"
    cert(directory, "--cluster", "ships", "--for", "1,2")
    return directory


def test_a_broker_is_added_under_the_same_authority(certs):
    authority, first = (certs / "ca.pem").read_bytes(), (certs / "broker1.pem").read_bytes()
    cert(certs, "--for", "4", "--hosts", "four.example,10.0.0.4")
    assert (certs / "ca.pem").read_bytes() == authority and (certs / "broker1.pem").read_bytes() == first
    assert is_trusted(certs / "broker4.pem", certs / "ca.pem")
    assert names(certs / "broker4.pem") == {"flotilla://ships/broker/4", "four.example", "10.0.0.4"}


def test_an_impossible_request_changes_nothing(certs):
    before = {path.name: path.read_bytes() for path in certs.iterdir()}
    assert "broker2.pem exists already" in cert(certs, "--for", "3,2", status=1)
    assert "belongs to cluster ships, not to boats" in cert(certs, "--cluster", "boats", "--for", "3", status=1)
    (certs / "ca.key").rename(certs / "kept-elsewhere")
    assert "ca.key: No such file" in cert(certs, "--for", "3", status=1)
    (certs / "kept-elsewhere").rename(certs / "ca.key")
    assert {path.name: path.read_bytes() for path in certs.iterdir()} == before


def test_renewal_keeps_keys_names_and_trust(certs, tmp_path):
    old_authority = tmp_path / "old-ca.pem"
    old_authority.write_bytes((certs / "ca.pem").read_bytes())
    old_broker = tmp_path / "old-broker.pem"
    old_broker.write_bytes((certs / "broker1.pem").read_bytes())
    key, known = (certs / "broker1.key").read_bytes(), names(certs / "broker1.pem")
    said = cert(certs, "--renew", "--days", "4000")  # longer than the certificate of the authority is valid
    assert "brokers 1,2" in said and "copy it to every broker" in said
    assert (certs / "broker1.key").read_bytes() == key and names(certs / "broker1.pem") == known
    assert (certs / "broker1.pem").read_bytes() != old_broker.read_bytes()
    # During a rolling restart old and new certificates work together.
    for authority in (old_authority, certs / "ca.pem"):
        for certificate in (old_broker, certs / "broker1.pem", certs / "broker2.pem"):
            assert is_trusted(certificate, authority)


def test_json_names_what_was_made(tmp_path):
    said = json.loads(cert(tmp_path / "certs", "--for", "5,3", "-o", "json"))
    assert said["cluster"] == "flotilla-sample" and said["brokers"] == [3, 5]


def test_certificates_that_end_soon_are_logged_before_they_do(make_cluster):
    cluster = make_cluster(size=2)
    certs = cluster.directory / "certs"
    cert(certs, "--renew", "--for", "1", "--days", "5")
    made_s = int(time.time())
    wait_for(lambda: time.time() > made_s + 1, "less than five whole days are left")
    cluster.start()
    ending, other = cluster.brokers.values()
    wait_for(lambda: f"Certificate {certs}/broker1.pem expires in 4 days: renew it" in ending.log(), "a warning")
    assert ending.metric("flotilla_certificate_days_left") == 4
    assert other.metric("flotilla_certificate_days_left") > 800 and "Certificate" not in other.log()
    # Brokers read renewed files without a restart, and a restarted broker is accepted with them.
    cert(certs, "--renew")
    wait_for(lambda: ending.metric("flotilla_certificate_days_left") > 800, "the new certificate")
    other.stop()
    other.start()
    cluster.wait_until_ready()


def test_a_broker_uses_no_certificate_of_another_one(make_cluster):
    """Other brokers would refuse the connections for ever, and the broker's own log could not say why."""
    cluster = make_cluster(size=2)
    certs = cluster.directory / "certs"
    cluster.start()
    first = cluster.brokers[1]
    kept = {kind: (certs / f"broker1.{kind}").read_bytes() for kind in ("key", "pem")}
    for kind in kept:
        (certs / f"broker1.{kind}").write_bytes((certs / f"broker2.{kind}").read_bytes())
    wrong = (f"certificate {certs}/broker1.pem: the URI is flotilla://{cluster.name}/broker/2, "
             f"but must be flotilla://{cluster.name}/broker/1")
    wait_for(lambda: f"keeps using the old ones: {wrong}" in first.log(), "the changed files are refused")
    first.stop()
    refused = subprocess.run([BUILD / "flotillad", "--config", first.config_path], capture_output=True, text=True,
                             timeout=PATIENCE_SECONDS)
    assert refused.returncode != 0 and wrong in refused.stderr
    for kind, content in kept.items():
        (certs / f"broker1.{kind}").write_bytes(content)
    first.start()
    cluster.wait_until_ready()
    assert "--cluster: 'my ships' is not allowed" in cert(certs, "--cluster", "my ships", status=2)
