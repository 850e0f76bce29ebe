"""Each language reads the Protobuf records of each other as the messages that were written.

The messages of schemas/ledger.proto are nested behind a map.  A peer gets the registry's URL, a topic and an action.  With the
action "read" it prints the message of each record; with the others it prints a record of each message, in hexadecimal.
"""
import json
import pathlib
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "integration"))

import clients  # noqa: E402
from cluster import Cluster  # noqa: E402
from registry_api import Registry  # noqa: E402

MESSAGES = ["shop.Ledger.Paid", "shop.Ledger.Refunded"]
LEDGER = ROOT / "tests" / "interop" / "schemas" / "ledger.proto"
PEERS = {"go": "programs/indexes", "java": "Indexes", "javascript": "indexes.js", "python": "indexes.py"}
# Release fa1e512 stored the file in this text.
FORMER = """syntax = "proto3";
package shop;

message Ledger {
  map<string, string> labels = 1;
  message Paid {
    int64 paid = 1;
  }
  message Refunded {
    int64 refunded = 1;
  }
}
"""
FORMER_ID = 1000
# The language, its action, and the subject's past: the tool has registered the file, an earlier release has, or both.
WRITERS = [*((language, action, "empty") for language in PEERS for action in ("register", "normalize")),
           *((language, action, past) for language in PEERS for action in ("look-up", "latest") for past in ("tool", "old", "both")
             if (language, action) != ("python", "latest")),  # this serializer then refuses nested messages
           *((language, "register", "old") for language in PEERS),
           ("tool", "latest", "tool"), ("tool", "latest", "old")]


def run(language, *command):
    status, output, errors = clients.run(command, clients.TABLE[f"registry-{language}"], 120)
    assert status == 0, errors
    return output.split()


def peer(cluster, language, *words):
    runtime = clients.TABLE[f"registry-{language}"].command[:-1]
    return run(language, *runtime, PEERS[language], f"http://{cluster.brokers[1].registry}", *words)


def write(cluster, language, topic, action):
    if language != "tool":
        return peer(cluster, language, topic, action, *MESSAGES)
    cluster.tool("topic", "create", topic, "-p", 1)
    for message in MESSAGES:
        value = json.dumps({message.split(".")[-1].lower(): 5})
        cluster.tool("produce", topic, "--schema", f"{topic}-value", "--message", message, "-v", value)
    return cluster.tool("consume", topic, "--encoding", "hex", "-e").stdout.split()


def read(cluster, language, records):
    if language != "tool":
        return peer(cluster, language, "read", "read", *records)
    cluster.tool("topic", "create", "read", "-p", 1)
    for record in records:
        cluster.tool("produce", "read", "--encoding", "hex", "-v", record)
    lines = cluster.tool("consume", "read", "--decode", "-e").stdout.split()
    return [f"shop.Ledger.{field.title()}" for line in lines for field in json.loads(line)]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    subprocess.run([ROOT / "tools" / "run_interop", "--prepare", "--clients", *(f"registry-{each}" for each in PEERS)], check=True)
    for language in ("go", "javascript"):
        run(language, "protoc", "-I../schemas", "--descriptor_set_out=ledger.descriptors", LEDGER.name)
    made = Cluster(tmp_path_factory.mktemp("indexes"), size=1, registry=True)
    try:
        yield made.start()
    finally:
        made.end()


@pytest.fixture(scope="module")
def written(cluster):
    """Maps a writer and a message to the record."""
    records = {}
    registry = Registry(cluster.brokers[1])
    for writer in WRITERS:
        language, action, past = writer
        topic = "-".join(writer)
        if past in {"old", "both"}:
            registry.ok("PUT", f"/mode/{topic}-value", {"mode": "IMPORT"})
            registry.register(f"{topic}-value", FORMER, schemaType="PROTOBUF", id=FORMER_ID, version=1)
            registry.ok("DELETE", f"/mode/{topic}-value")
        if past in {"tool", "both"}:
            cluster.tool("schema", "register", f"{topic}-value", LEDGER)
        records |= zip(((writer, message) for message in MESSAGES), write(cluster, language, topic, action), strict=True)
        assert registry.get(f"/subjects/{topic}-value/versions") == [1]
    return records


def can_agree(reader, language, action, past):
    """Until a registration, an old id serves the same pairs as in its release."""
    writer_counts = language != "javascript" and (language, action) != ("java", "latest")
    return past != "old" or action == "register" or writer_counts == (reader not in {"java", "javascript"})


@pytest.mark.parametrize("reader", [*PEERS, "tool"])
def test_a_reader_finds_the_message_of_every_writer(cluster, written, reader):
    records = {key: record for key, record in written.items() if can_agree(reader, *key[0])}
    found = read(cluster, reader, records.values())
    assert [(writer, message) for (writer, _), message in zip(records, found, strict=True)] == list(records)
