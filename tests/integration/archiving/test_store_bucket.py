"""The object store against a bucket and sources of credentials that misbehave."""
import ssl
import time
import urllib.parse

import pytest

from certificate_authority import CertificateAuthority, replace_file
from cluster import wait_for
from mock_bucket import ROLES, SECRET, TOKEN, MockBucket, cut_body, error, hang_up, stall
from stores import GET, Store, StoreContract, succeeds

ATTEMPTS = 4


@pytest.fixture
def mock(tmp_path):
    with MockBucket(tmp_path) as bucket:
        yield bucket


@pytest.fixture
def settings(mock):
    return mock.settings()


@pytest.fixture
def store(tmp_path, settings):
    with Store(tmp_path, settings) as opened:
        yield opened


class TestMock(StoreContract):
    pass


# ---- Answers ----

def test_passing_faults_are_retried(mock, store):
    for fault in error(503, "SlowDown"), (429, b""), error(400, "RequestTimeout"), hang_up, error(200, "InternalError"):
        mock.objects.clear()
        mock.script = [fault]
        succeeds(store.put("a", b"0123456789"))
        assert mock.objects == {"p/a": b"0123456789"}
    assert "content-md5" in mock.requests[-1].headers["Authorization"]  # the signature covers the content


def test_a_cut_or_wrong_range_is_never_the_content(mock, store):
    mock.objects["p/a"] = b"0123456789"
    for fault in cut_body, (206, b"xxxxx", ("Content-Range", "bytes 0-9/10")), (206, b"xxxxx", ("Content-Range", "bytes 0-4/10")):
        mock.script = [fault]
        assert store.get("a").body == b"0123456789"
    for fault in (200, b"0123456789"), (206, b"xx", ("Content-Range", "bytes 0-1/10")), (206, b"xxx", ("Content-Range", "bytes 2-3/10")):
        mock.script = [fault]
        assert store.get("a", 2, 2, own_buf=1).body == b"23"


def test_retries_end(mock, store):
    mock.script = [(200, b"<html>Welcome</html>")] * 10
    answer = store.page()
    assert answer.result == "retriable" and "not one of S3" in answer.error
    assert len(mock.requests) == ATTEMPTS


def test_refusals_are_explained_and_not_retried(mock, store):
    for fault, words in ((error(404, "NoSuchBucket"), "does not exist"), ((404, b"<html>Not found</html>"), "status 404"),
                         (error(403, "RequestTimeTooSkewed"), "clocks"), (error(403, "AccessDenied"), "rights"),
                         ((*error(301, "PermanentRedirect"), ("Location", mock.endpoint)), "another region")):
        mock.requests.clear()
        mock.script = [fault]
        answer = store.get("a")
        assert answer.result == "refused" and words in answer.error
        assert SECRET not in answer.error and TOKEN not in answer.error
        assert len(mock.requests) == 1


def test_a_stalled_transfer_ends(tmp_path, mock, settings):
    mock.script = [stall] * ATTEMPTS
    with Store(tmp_path, settings | {"archive_timeout_ms": 100}) as store:
        answer = store.put("a", b"1")
        assert answer.result == "retriable" and "takes too long" in answer.error


def test_stalled_and_waiting_requests_can_be_cancelled(tmp_path, mock, settings):
    mock.script = [stall] * 50
    with Store(tmp_path, settings | {"archive_timeout_ms": 2**31 - 1}) as store:
        answers = store.run(*[{"operation": GET, "key": "a", "length": 1, "cancel_ms": 200}] * 50)
        assert {answer.result for answer in answers} == {"cancelled"}


def test_the_certificate_and_the_host_name_count(tmp_path):
    authority, other = CertificateAuthority(tmp_path / "ours"), CertificateAuthority(tmp_path / "other", "other")
    issued = authority.issue("server", hosts=["127.0.0.1"])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(issued.certificate, issued.key)
    with MockBucket(tmp_path, context) as mock:
        trusting = mock.settings() | {"archive_ca_file": authority.certificate}
        with Store(tmp_path, trusting) as store:
            succeeds(store.put("a", b"1"))
        for wrong in {"archive_ca_file": other.certificate}, {"archive_endpoint": f"https://localhost:{mock.server_port}"}:
            with Store(tmp_path, trusting | wrong) as store:
                assert "certificate is refused" in store.get("a").error


def test_a_virtual_host_has_the_bucket_in_its_name(tmp_path, mock, settings):
    # libcurl takes every name below localhost for loopback, and asks no name server.
    named = {"archive_endpoint": f"http://localhost:{mock.server_port}", "archive_virtual_host": True}
    with Store(tmp_path, settings | named) as store:
        succeeds(store.put("a", b"1"))
    assert (mock.requests[0].headers["Host"], mock.requests[0].path) == (f"bucket.localhost:{mock.server_port}", "/p/a")


def test_the_signature_covers_the_region_and_any_continuation_token(tmp_path, mock, settings):
    token = "1+a/b= %2B&?*~é"
    with Store(tmp_path, settings | {"archive_region": "eu-central-1"}) as store:
        assert "another region" in store.page().error
        mock.region = "eu-central-1"
        succeeds(store.page("a/", cursor=token, shallow=1))
    assert mock.requests[-1].query["continuation-token"] == token


# ---- Credentials ----

def test_a_changed_file_counts_at_once(mock, store):
    replace_file(mock.credentials_file, b"[default]\naws_access_key_id = fresh\naws_secret_access_key = s\n")
    assert "the secret key is wrong" in store.delete("a").error
    mock.secret = "s"
    succeeds(store.delete("a"))
    assert mock.last_key_id() == "fresh"
    replace_file(mock.credentials_file, f"{SECRET}\n".encode())
    answer = store.delete("a")
    assert answer.result == "refused" and "aws_access_key_id" in answer.error and SECRET not in answer.error
    mock.credentials_file.unlink()
    assert "No such file" in store.delete("a").error


@pytest.mark.parametrize("name", ["web_identity", "container", "instance_role"])
def test_keys_come_from_their_source_once_and_again_when_the_server_refuses_them(tmp_path, mock, name):
    with Store(tmp_path, mock.source(name)) as store:
        succeeds(*store.run(*[store.put_order("a", b"1")] * 10))
        assert mock.issued_keys == 1 and mock.requests[-1].headers["x-amz-security-token"] == TOKEN
        replace_file(mock.credentials_file, b"identity+2\n")

        def renewed():
            mock.script = [error(400, "ExpiredToken")]
            succeeds(store.delete("a"))
            return mock.last_key_id() != "key1"
        wait_for(renewed, "new keys")
    last = mock.key_requests[-1]
    if name == "web_identity":
        assert dict(urllib.parse.parse_qsl(last.body.decode())) == {
            "Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleSessionName": "flotilla",
            "RoleArn": "arn:aws:iam::1:role/a", "WebIdentityToken": "identity+2"}
    elif name == "container":
        assert (last.path, last.headers["Authorization"]) == ("/v1/abc-def", "identity+2")
    else:
        assert last.path == ROLES + "the-role"


def test_keys_are_renewed_early_and_serve_on_while_that_fails(tmp_path, mock):
    mock.key_life_seconds = 5
    with Store(tmp_path, mock.source("container")) as store:
        valid_until = time.monotonic() + mock.key_life_seconds - 1  # the answer has whole seconds
        succeeds(store.delete("a"))
        mock.key_script = [(503, b"")]
        wait_for(lambda: store.delete("a").result == "ok" and not mock.key_script, "a renewal that fails")
        assert mock.last_key_id() == "key1" or time.monotonic() > valid_until
        wait_for(lambda: store.delete("a").result == "ok" and mock.last_key_id() != "key1", "new keys")


def test_a_failing_source_is_named_and_asked_again(tmp_path, mock):
    mock.key_script = [error(403, "InvalidIdentityToken"), (200, b"<html/>")]
    with Store(tmp_path, mock.source("web_identity")) as store:
        answer = store.delete("a")
        assert answer.result == "refused" and "InvalidIdentityToken" in answer.error and SECRET not in answer.error
        assert mock.requests == []
        wait_for(lambda: store.delete("a").result == "ok", "keys")


def test_a_hanging_source_does_not_hold_up_a_cancellation(tmp_path, mock):
    mock.key_script = [stall]
    with Store(tmp_path, mock.source("container")) as store:
        assert store.get("a", cancel_ms=100).result == "cancelled"
