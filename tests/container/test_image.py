"""Runs the image with podman, in the ways that docs/CONTAINERS.md describes."""
from conftest import ARCHIVE

COMPRESSED_BYTES_MAX = 15_000_000
OPEN = {"FLOTILLAD_ALLOW_INSECURE": "true"}


def send(engine, address, text):
    engine.run("kcat", "-b", address, "-P", "-t", "hello", input=text)


def receive(engine, address):
    return engine.run("kcat", "-b", address, "-C", "-t", "hello", "-e", "-q")


def test_the_archive_is_small():
    assert ARCHIVE.stat().st_size <= COMPRESSED_BYTES_MAX


def test_a_volume_keeps_messages_that_came_through_a_published_port(engine):
    for expected in ("message", "message\nmessage"):
        broker = engine.start("--volume=flotilla:/var/lib/flotilla", "--publish=127.0.0.1:9092:9092",
                              variables=OPEN | {"FLOTILLAD_KAFKA_ADVERTISED": "127.0.0.1:9092"})
        broker.wait_until_healthy()
        send(engine, "127.0.0.1:9092", "message")
        assert receive(engine, "127.0.0.1:9092") == expected
        assert "hello" in broker.exec("flotilla", "topic", "list")
        assert broker.exec("stat", "-c", "%u %g", "/var/lib/flotilla/meta") == "9092 9092"
        engine.podman("stop", broker.name)
        assert broker.wait_for_end() == 0


def test_three_containers_form_a_cluster_by_their_names(engine):
    engine.podman("network", "create", "ships")
    brokers = [engine.start("--network=ships", f"--name={name}", variables=OPEN | {
        "FLOTILLAD_BROKER_ID": number, "FLOTILLAD_PEER_LISTENER": "0.0.0.0:19092",
        "FLOTILLAD_CONTROLLERS": "1@one:19092,2@two:19092,3@three:19092", "FLOTILLAD_DEFAULT_REPLICATION_FACTOR": 3,
    }) for number, name in enumerate(("one", "two", "three"), 1)]
    for broker in brokers:
        broker.wait_until_healthy()
    brokers[0].exec("flotilla", "produce", "hello", input="message")
    assert brokers[2].exec("flotilla", "consume", "hello", "--exit") == "message"
