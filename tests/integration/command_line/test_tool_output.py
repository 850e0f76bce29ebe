"""Checks the output of the tool: names that strangers chose, terminals, and files that cannot be written."""
import base64
import http.server
import json
import os
import pty
import subprocess
import threading

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from cluster import BUILD, PATIENCE_SECONDS, wait_for

NASTY = "g\x1b[2J\x7f\nEmpty  \u009bbilling \\ é"
SHOWN = "g\\x1b[2J\\x7f\\nEmpty  \\xc2\\x9bbilling \\\\ é"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    from cluster import Cluster
    cluster = Cluster(tmp_path_factory.mktemp("output"), size=1)
    try:
        cluster.start().create_topic("t")
        producer = Producer({"bootstrap.servers": cluster.bootstrap})
        producer.produce("t", value=b"one\x1b[2J\ttwo\nthree")
        assert producer.flush(PATIENCE_SECONDS) == 0
        consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": NASTY})
        consumer.commit(offsets=[TopicPartition("t", 0, 1)], asynchronous=False)
        consumer.close()
        yield cluster
    finally:
        cluster.end()


def run(cluster, *arguments, **streams):
    return subprocess.run([BUILD / "flotilla", *arguments], stderr=subprocess.PIPE, timeout=PATIENCE_SECONDS,
                          env=cluster.tool_environment(), **streams)


def test_names_chosen_by_strangers_cannot_control_the_terminal(cluster):
    assert cluster.tool("group", "list").stdout.split(" ", 1)[1].strip() == SHOWN
    assert SHOWN in cluster.tool("group", "describe", NASTY).stdout
    assert json.loads(cluster.tool("group", "list", "-o", "json").stdout)[0]["group"] == NASTY
    said = run(cluster, "topic", "describe", "a\x1b[2Jb").stderr
    assert b"\x1b" not in said and b"a\\x1b[2Jb" in said


def test_json_escapes_all_control_characters(cluster):
    assert cluster.tool("group", "list", "-o", "json").stdout.replace("\n", "").isprintable()


def test_a_wrong_server_at_the_admin_address_cannot_control_the_terminal(cluster):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.wfile.write('HTTP/1.0 200 OK\r\n\r\n"\u009b2J'.encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        said = run(cluster, "cluster", "add", "2", "--admin", f"127.0.0.1:{server.server_port}",
                   "--timeout-ms", "5100").stderr.decode()
        server.shutdown()
    assert "waiting for the controller leader" in said
    assert "\\x9b2J" in said
    assert "\u009b" not in said


def test_values_are_exact_in_files_and_escaped_on_a_terminal(cluster):
    assert cluster.tool("consume", "t", "--exit").stdout == "one\x1b[2J\ttwo\nthree\n"
    terminal, inside = pty.openpty()
    try:
        assert run(cluster, "consume", "t", "--exit", stdout=inside).returncode == 0
        assert os.read(terminal, 1000).replace(b"\r\n", b"\n").expandtabs() \
            == b"one\\x1b[2J\ttwo\nthree\n".expandtabs()
    finally:
        os.close(terminal)
        os.close(inside)


def test_json_loses_no_bytes(cluster):
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    producer.produce("bytes", key="käse".encode(), value=b"\x00\xff\xfe")
    producer.produce("bytes", key=b"\xc3", value=None)
    assert producer.flush(PATIENCE_SECONDS) == 0
    first, second = map(json.loads, cluster.tool("consume", "bytes", "--exit", "-o", "json").stdout.splitlines())
    assert first["key"] == "käse" and base64.b64decode(first["value_base64"]) == b"\x00\xff\xfe"
    assert base64.b64decode(second["key_base64"]) == b"\xc3" and second["value"] is None


@pytest.mark.parametrize("words", [["consume", "t", "--exit"], ["consume", "t", "--group", "g2", "--exit"],
                                   ["consume", "t"], ["topic", "list"], ["cluster", "status"],
                                   ["topic", "describe", "t", "-o", "json"], ["--help"]])
def test_a_full_disk_is_reported(cluster, words):
    with open("/dev/full", "w") as full:
        result = run(cluster, *words, stdout=full)
    assert result.returncode == 1
    assert b"standard output cannot be written: No space left on device" in result.stderr


def test_messages_that_a_full_disk_did_not_take_are_not_committed(cluster):
    with open("/dev/full", "w") as full:
        assert run(cluster, "consume", "t", "--group", "careful", "--exit", stdout=full).returncode == 1
    assert "three" in cluster.tool("consume", "t", "--group", "careful", "--exit").stdout


def test_a_wait_is_reported_where_no_progress_is_shown(cluster):
    result = run(cluster, "cluster", "add", "7", "--timeout-ms", "6000", stdout=subprocess.DEVNULL)
    assert result.returncode == 1
    assert result.stderr.startswith(b"waiting for broker 7, which is not in the cluster yet\n")


def test_a_wait_names_the_brokers_that_it_needs(make_cluster):
    cluster = make_cluster().start()
    leader = wait_for(lambda: cluster.brokers[1].status("/v1/cluster")["controller"], "a controller leader")
    other = cluster.brokers[leader % 3 + 1]
    result = run(cluster, "cluster", "add", "7", "--timeout-ms", "1000", "--admin", other.admin)
    assert result.returncode == 1
    assert (f"broker {leader} leads the controllers, and its admin address is not among --admin {other.admin}"
            in result.stderr.decode())


def test_blanks_in_lists_do_not_count(cluster):
    broker = cluster.brokers[1]
    environment = {**cluster.tool_environment(), "FLOTILLA_ADMIN": f"127.0.0.1:1, {broker.admin}",
                   "FLOTILLA_BROKERS": f" {broker.kafka} , {broker.kafka}"}
    for words in (["cluster", "status"], ["topic", "reassign", "--list"], ["topic", "elect"],
                  ["topic", "create", "blanks", "--config", "retention.ms=5, cleanup.policy=compact, delete"]):
        result = subprocess.run([BUILD / "flotilla", *words], env=environment, timeout=PATIENCE_SECONDS,
                                capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
    assert "cleanup.policy=compact,delete" in cluster.tool("topic", "describe", "blanks").stdout


def test_unreadable_input_is_reported(cluster):
    directory = os.open("/", os.O_RDONLY)
    try:
        result = run(cluster, "produce", "t", stdin=directory, stdout=subprocess.DEVNULL)
    finally:
        os.close(directory)
    assert result.returncode == 1
    assert b"standard input cannot be read to its end: Is a directory" in result.stderr
