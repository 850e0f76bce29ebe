"""A broker with archive_url: its checks at the start, its sandbox, its secrets and its end."""
import pathlib
import shutil
import subprocess

import pytest

from cluster import BUILD, wait_for
from messages import Client
from mock_bucket import SECRET, TOKEN, MockBucket, error, stall
from daemon.test_sandbox import start_strictly


@pytest.fixture
def mock(tmp_path):
    with MockBucket(tmp_path) as bucket:
        yield bucket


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
def test_a_wrong_config_is_refused_and_no_address_is_guessed(tmp_path, mock, wrong, words):
    keys = {"data_directory": tmp_path / "data"} | mock.settings() | wrong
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
    broker.extra = mock.source("container")
    broker.cluster.start()
    assert has_libraries(broker) == (True, True)
    with Client(broker.kafka_port) as client:
        answer = str(client.ask("describe_configs", 4, include_synonyms=True, resources=[
            {"resource_type": 4, "resource_name": "1", "configuration_keys": None}]))
    assert "s3://bucket/p" in answer and "archive_credentials_url" in answer and "abc-def" not in answer
    assert broker.stop() == 0


def upload(cluster, topic):
    cluster.create_topic(topic, config="remote.storage.enable=true,local.retention.ms=1")
    cluster.tool("produce", topic, stdin="a\n")


def test_the_strict_sandbox_admits_the_directory(make_cluster, tmp_path):
    cluster = make_cluster(size=1, tls=False, retention_check_ms=100, archive_url=f"file://{tmp_path}/archive")
    upload(start_strictly(cluster), "topic")
    wait_for(lambda: cluster.brokers[1].metric("flotilla_archive_bytes_total", 'direction="upload"'), "an upload")


def test_a_broker_reports_a_refusal_without_secrets_and_stops_while_the_bucket_hangs(make_cluster, mock):
    cluster = make_cluster(size=1, tls=False, retention_check_ms=100, log_level="debug",
                           archive_timeout_ms=2**31 - 1, **mock.source("web_identity"))
    broker = start_strictly(cluster).brokers[1]

    def uploaded_topics():
        return {key.split("/")[-3] for key in list(mock.objects) if "/tiered/" in key}
    upload(cluster, "accepted")
    wait_for(uploaded_topics, "the first upload, which waits for the verdict on ownership")
    # A refused check of the owner would keep a shard from its first upload.
    mock.fault = lambda request: request.method == "PUT" and "/tiered/" in request.path and error(403, "SignatureDoesNotMatch")
    upload(cluster, "refused")
    wait_for(lambda: broker.metric("flotilla_archive_failures_total", 'operation="put"'), "a failure")
    broker.wait_for_log("the secret key is wrong")
    mock.fault = lambda request: None
    wait_for(lambda: len(uploaded_topics()) == 2, "the refused upload")
    wait_for(lambda: broker.metric("flotilla_archive_bytes_total", 'direction="upload"'), "an upload")
    mock.script = [stall] * 10_000
    upload(cluster, "stalled")
    wait_for(lambda: len(mock.script) < 10_000, "a request that hangs")
    assert broker.stop() == 0
    assert not any(broker.log_has(text) for text in (SECRET, TOKEN, "identity+1", "not everything was closed"))
