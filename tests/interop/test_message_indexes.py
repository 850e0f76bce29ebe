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

MESSAGES = ["shop.Ledger.Paid", "shop.Ledger.Refunded"]
LEDGER = ROOT / "tests" / "interop" / "schemas" / "ledger.proto"
PEERS = {"go": "programs/indexes", "java": "Indexes", "javascript": "indexes.js", "python": "indexes.py"}
COUNTED = ["--count-map-entries"]
# The language, its action, and the options with which the tool has registered the file before.
WRITERS = [*((language, action, None) for language in PEERS for action in ("register", "normalize")),
           *((language, "look-up", COUNTED) for language in ("go", "java", "python")),
           *((language, "latest", COUNTED) for language in ("go", "java", "tool")),
           *((language, "latest", []) for language in ("java", "javascript", "tool")),
           ("javascript", "look-up", [])]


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
    """Maps a topic and a message to the record."""
    records = {}
    for number, (language, action, options) in enumerate(WRITERS):
        topic = f"{language}-{action}-{number}"
        if options is not None:
            cluster.tool("schema", "register", f"{topic}-value", LEDGER, *options)
        records |= zip(((topic, message) for message in MESSAGES), write(cluster, language, topic, action), strict=True)
    return records


@pytest.mark.parametrize("reader", [*PEERS, "tool"])
def test_a_reader_finds_the_message_of_every_writer(cluster, written, reader):
    found = read(cluster, reader, written.values())
    assert [(topic, message) for (topic, _), message in zip(written, found, strict=True)] == list(written)
