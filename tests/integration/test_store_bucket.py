"""The object store against a bucket and sources of credentials that misbehave, and the broker's archive_* keys."""
import pathlib
import shutil
import ssl
import subprocess
import urllib.parse

import pytest

from certificate_authority import CertificateAuthority, replace_file
from cluster import BUILD, wait_for
from messages import Client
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


# ---- Credentials ----

def test_a_changed_file_counts_at_once(mock, store):
    replace_file(mock.credentials_file, b"[default]\naws_access_key_id = fresh\naws_secret_access_key = s\n")
    succeeds(store.delete("a"))
    assert mock.last_key_id() == "fresh"
    replace_file(mock.credentials_file, f"{SECRET}\n".encode())
    answer = store.delete("a")
    assert answer.result == "refused" and "aws_access_key_id" in answer.error and SECRET not in answer.error
    mock.credentials_file.unlink()
    assert "No such file" in store.delete("a").error


def source(mock, name):
    replace_file(mock.credentials_file, b"identity+1\n")
    return mock.settings() | {"archive_credentials": name, "archive_role_arn": "arn:aws:iam::1:role/a",
                              "archive_credentials_url": mock.endpoint + ("/v1/abc-def" if name == "container" else "/")}


@pytest.mark.parametrize("name", ["web_identity", "container", "instance_role"])
def test_keys_come_from_their_source_once_and_again_when_the_server_refuses_them(tmp_path, mock, name):
    with Store(tmp_path, source(mock, name)) as store:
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


def test_keys_are_renewed_without_a_refusal(tmp_path, mock):
    mock.key_life_seconds = 3
    with Store(tmp_path, source(mock, "container")) as store:
        wait_for(lambda: succeeds(store.delete("a")) or mock.last_key_id() != "key1", "new keys")


def test_a_failing_source_is_named_and_asked_again(tmp_path, mock):
    mock.key_script = [error(403, "InvalidIdentityToken"), (200, b"<html/>")]
    with Store(tmp_path, source(mock, "web_identity")) as store:
        answer = store.delete("a")
        assert answer.result == "refused" and "InvalidIdentityToken" in answer.error and SECRET not in answer.error
        assert mock.requests == []
        wait_for(lambda: store.delete("a").result == "ok", "keys")


def test_a_hanging_source_does_not_hold_up_a_cancellation(tmp_path, mock):
    mock.key_script = [stall]
    with Store(tmp_path, source(mock, "container")) as store:
        assert store.get("a", cancel_ms=100).result == "cancelled"


# ---- The broker ----

@pytest.mark.parametrize(("wrong", "words"), [
    ({"archive_url": "/tmp/a"}, "file:///"),
    ({"archive_url": "file://relative"}, "file:///"),
    ({"archive_url": "s3://id:hush@bucket"}, "s3://bucket/prefix"),
    ({"archive_url": "s3://bucket/a/../b"}, "s3://bucket/prefix"),
    ({"archive_endpoint": ""}, "endpoint"),
    ({"archive_endpoint": "http://id:hush@127.0.0.1"}, "endpoint"),
    ({"archive_region": "a:b"}, "region"),
    ({"archive_credentials": "any"}, "source of the credentials"),
    ({"archive_credentials_file": ""}, "credentials file"),
    ({"archive_credentials": "instance_role"}, "credentials URL"),
    ({"archive_credentials": "container"}, "credentials URL"),
    ({"archive_credentials": "web_identity", "archive_credentials_url": "http://127.0.0.1:1"}, "role ARN"),
])
def test_a_wrong_config_is_refused_and_no_address_is_guessed(tmp_path, settings, wrong, words):
    keys = {"data_directory": tmp_path / "data"} | settings | wrong
    (tmp_path / "config.yaml").write_text("".join(f'{key}: "{value}"\n' for key, value in keys.items()))
    result = subprocess.run([BUILD / "flotillad", "--config", tmp_path / "config.yaml", "--check"], capture_output=True,
                            text=True, check=False)
    assert result.returncode == 2 and words in result.stderr and "hush" not in result.stderr


def test_a_directory_is_founded_only_once(make_cluster, tmp_path):
    archive = tmp_path / "archive"
    broker = make_cluster(size=1, tls=False, archive_url=f"file://{archive}").start().brokers[1]
    assert (archive / ".flotilla-archive").is_dir()
    assert broker.stop() == 0
    shutil.rmtree(archive)
    archive.mkdir()
    broker.cluster.start()
    assert list(archive.iterdir()) == []
    assert broker.stop() == 0
    broker.extra["archive_url"] = f"file://{tmp_path}/not-mounted/archive"
    broker.start()
    assert broker.ended() == 2 and broker.log_has("cannot make an archive")


def test_only_a_bucket_costs_libraries_and_its_credentials_url_is_hidden(make_cluster, mock):
    def has_libraries(broker):
        maps = pathlib.Path(f"/proc/{broker.process.pid}/maps").read_text()
        return "libcurl" in maps, "libexpat" in maps
    broker = make_cluster(size=1, tls=False, sandbox="off").start().brokers[1]
    assert has_libraries(broker) == (False, False)
    assert broker.metric("flotilla_archive_requests_total", 'operation="put"') == 0
    assert broker.stop() == 0
    broker.extra = source(mock, "container")
    broker.cluster.start()
    assert has_libraries(broker) == (True, True)
    with Client(broker.kafka_port) as client:
        answer = str(client.ask("describe_configs", 4, include_synonyms=True, resources=[
            {"resource_type": 4, "resource_name": "1", "configuration_keys": None}]))
    assert "s3://bucket/p" in answer and "archive_credentials_url" in answer and "abc-def" not in answer
    assert broker.stop() == 0
