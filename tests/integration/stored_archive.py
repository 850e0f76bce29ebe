"""Leaves a mirror topic, a promoted topic and a tiered topic in a cluster, and checks that each goes on as it was."""
import struct

import mirrored
from cluster import wait_for
from messages import batch
from mirrored import marker, plain, transactional
from mirror_pair import commit, committed, configs
from share_consumer import create_topic
from transactional import Brokers, succeed

FOLDER = "archive"
START, SOURCE_EPOCH, PRODUCER_ID = 5000, 12, 1
MIRRORED_COMMIT_EPOCH = -10000
PADDING = 11  # batches of 100 kB, so that a stop writes a snapshot
TIERED_VALUES = [f"tiered {number}" for number in range(6)]


def use_archive(cluster):
    for broker in cluster.brokers.values():
        broker.extra.update(archive_url=f"file://{cluster.directory / FOLDER}", retention_check_ms=100)
    return cluster


def produce(brokers, topic, value, sequence=0):
    answer = mirrored.try_produce(brokers, topic, batch([value], producer=(PRODUCER_ID, 0, sequence)))
    succeed(answer["error_code"])
    return answer["base_offset"]


def pad(brokers, topic):
    padding = plain(0, "x" * 100000)[8:]
    mirrored.append(brokers, topic, *(struct.pack(">q", offset) + padding for offset in range(PADDING)))


def fill(cluster, layer, needs_snapshots):
    brokers = Brokers.of(cluster)
    topics = [f"{layer}.{kind}" for kind in ("mirror", "promoted", "tiered")]
    tiered = {"remote.storage.enable": "true", "local.retention.ms": "1"}
    for topic in topics[:2]:
        mirrored.create(brokers, topic, {"retention.ms": -1})
        if needs_snapshots:
            pad(brokers, topic)
        mirrored.append(brokers, topic, transactional(START, PRODUCER_ID, "aborted"), marker(START + 1, PRODUCER_ID, False),
                        transactional(START + 5, PRODUCER_ID, "open", sequence=1),
                        plain(START + 6, "copied", leader_epoch=SOURCE_EPOCH), log_start_offset=START)
    mirrored.promote(brokers, topics[1])
    wait_for(lambda: mirrored.read(brokers, topics[1], START), "the promotion")
    cluster.tool("topic", "configure", topics[1], f"mirror.promoted.from={mirrored.SOURCE}")
    commit(brokers, topics[0], topics[0], START, committed_leader_epoch=MIRRORED_COMMIT_EPOCH)
    create_topic(brokers, topics[2], configs={"retention.ms": "-1", **tiered})
    for number, value in enumerate(TIERED_VALUES):
        produce(brokers, topics[2], value, number)
    wait_for(lambda: [report["start_offset"] for report in cluster.groups(topics[2])[0].values()] == [len(TIERED_VALUES)] * 3,
             "the records leave the disks")
    wait_for(lambda: all(map(cluster.replicas_agree, topics)), "the layer on all replicas")


def check(cluster, layer):
    brokers = Brokers.of(cluster)
    assert mirrored.append(brokers, f"{layer}.mirror", plain(START + 6, "copied")) == (START, START + 7)
    assert mirrored.try_append(brokers, f"{layer}.mirror")["source_epoch"] == SOURCE_EPOCH
    assert mirrored.read(brokers, f"{layer}.mirror", START) == {}
    mirrored.promote(brokers, f"{layer}.mirror")
    for topic in (f"{layer}.mirror", f"{layer}.promoted"):
        assert produce(brokers, topic, "own") == START + 8
        assert mirrored.read(brokers, topic, START) == {START + 6: "copied", START + 8: "own"}
    wait_for(lambda: brokers.read(f"{layer}.tiered") == TIERED_VALUES, "the records of the remote tier")


def check_origins(cluster, layer):
    brokers, name = Brokers.of(cluster), f"{layer}.mirror"
    assert configs(brokers, f"{layer}.promoted")["mirror.promoted.from"] == mirrored.SOURCE
    assert committed(brokers, name, name) == (START, -1, "")
    assert committed(brokers, name, name, with_mirror_marks=True) == (START, MIRRORED_COMMIT_EPOCH, "")
