#!/usr/bin/env python3
"""Copies the same topics from one Apache Kafka with `flotilla mirror run` and with MirrorMaker 2, one after the other.

    FLOTILLA_BUILD=build tests/bench/mirror_bench.py [--megabytes 1000] [--codecs none,lz4]

Each copies into a new single broker of Flotilla. The records have 500 bytes of JSON, and lie in 12 partitions. MirrorMaker has
Kafka's usual JVM options, a task for each core, large batches and the source's compression. Its start does not count: its clock
begins with the first copied record. The clock of `flotilla mirror` begins with its process.
"""
import argparse
import contextlib
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import time

import confluent_kafka

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / folder) for folder in ("integration", "compare", "archive", "comparative_bench")]

import maven  # noqa: E402
from cluster import Cluster  # noqa: E402
from kafka import Kafka  # noqa: E402
from machine import cpu_seconds  # noqa: E402
from systems import KAFKA_JAVA  # noqa: E402
from transactional import Brokers  # noqa: E402

PARTITIONS, RECORD_BYTES = 12, 500
COPY_SECONDS_MAX = 900


def fill(address, topic, codec, count):
    chance = random.Random(1)
    values = [json.dumps([{"item": chance.randrange(10 ** 6), "price": chance.randrange(10 ** 4), "state": "ordered"}
                          for _ in range(12)]).encode()[:RECORD_BYTES] for _ in range(10007)]
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": address, "compression.type": codec, "batch.size": 65536, "linger.ms": 50,
                                         "delivery.report.only.error": True, "on_delivery": lambda error, _: errors.append(error)})
    for number in range(count):
        producer.produce(topic, values[number % len(values)], partition=number % PARTITIONS)
        while number % 10000 == 0 and len(producer) > 50000:
            producer.poll(0.01)
    assert producer.flush(COPY_SECONDS_MAX) == 0 and not errors, errors[:1]


def copied(cluster, topic):
    answer = Brokers.of(cluster).ask_port(cluster.brokers[1].kafka_port, "list_offsets", 6, replica_id=-1, topics=[
        {"name": topic, "partitions": [{"partition_index": index, "timestamp": -1} for index in range(PARTITIONS)]}])
    return sum(max(row["offset"], 0) for row in answer["topics"][0]["partitions"])


def run_flotilla(source, cluster, topic, count):
    """Returns the counted records, seconds, processor seconds and peak memory, as does the next function."""
    began = time.monotonic()
    process = cluster.start_tool("mirror", "run", topic, "--from", source, "--exit")
    peak = 0
    while (ended := os.wait4(process.pid, os.WNOHANG))[0] == 0:
        peak = max(peak, peak_megabytes(process))
        time.sleep(0.01)
    seconds = time.monotonic() - began
    assert ended[1] == 0 and copied(cluster, topic) == count
    return count, seconds, ended[2].ru_utime + ended[2].ru_stime, peak


def run_mirror_maker(source, cluster, topic, count):
    settings = {"clusters": "old,new", "old.bootstrap.servers": source, "new.bootstrap.servers": cluster.bootstrap,
                "old->new.enabled": "true", "topics": topic, "tasks.max": os.cpu_count(), "emit.heartbeats.enabled": "false",
                "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
                "plugin.discovery": "service_load", "replication.factor": 1, "old.consumer.max.poll.records": 10000,
                "new.producer.batch.size": 1 << 19, "new.producer.linger.ms": 20, "new.producer.compression.type": topic,
                **{f"{name}.replication.factor": 1 for name in (
                    "offset-syncs.topic", "checkpoints.topic", "heartbeats.topic", "offset.storage", "status.storage", "config.storage")}}
    path = cluster.directory / "mirror-maker.properties"
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    command = [*KAFKA_JAVA, "-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-cp", maven.build("interop/connect") / "libraries" / "*",
               "org.apache.kafka.connect.mirror.MirrorMaker", path, "--clusters", "new"]
    with subprocess.Popen(command, cwd=cluster.directory) as process:
        def await_records(wanted):
            deadline = time.monotonic() + COPY_SECONDS_MAX
            while (records := copied(cluster, topic)) < wanted:
                assert process.poll() is None and time.monotonic() < deadline, "MirrorMaker does not copy"
                time.sleep(0.05)
            return records, time.monotonic(), cpu_seconds(process.pid)
        try:
            first, last = await_records(1), await_records(count)
            return *(end - begin for begin, end in zip(first, last, strict=True)), peak_megabytes(process)
        finally:
            process.kill()


def peak_megabytes(process):
    lines = pathlib.Path(f"/proc/{process.pid}/status").read_text().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith("VmHWM:")) * 1024 / 1e6


def race(directory, kafka, codec, count):
    source, results = kafka.addresses[1], []
    fill(source, codec, codec, count)
    for name, run in (("flotilla mirror", run_flotilla), ("MirrorMaker 2", run_mirror_maker)):
        os.sync()
        with tempfile.TemporaryDirectory(dir=directory) as place, contextlib.ExitStack() as ends:
            cluster = Cluster(place, size=1, tls=False)
            ends.callback(cluster.end)
            records, seconds, processor, megabytes = run(source, cluster.start(), codec, count)
        results.append((records / seconds, processor * 1e6 / records))
        print(f"{codec:<6}{name:<18}{results[-1][0]:>12,.0f}{results[-1][0] * RECORD_BYTES / 1e6:>10.0f}{results[-1][1]:>20.2f}"
              f"{megabytes:>12.0f}", flush=True)
    print(f"{codec:<6}{results[0][0] / results[1][0]:.1f} times the rate, at 1/{results[1][1] / results[0][1]:.0f} of the processor time")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--megabytes", type=int, default=1000, help="of each topic, before compression")
    parser.add_argument("--codecs", default="none,lz4", help="a topic for each")
    options = parser.parse_args()
    directory = pathlib.Path(tempfile.mkdtemp(prefix="flotilla-bench-"))
    kafka = Kafka(directory, maven.build("compare") / "target" / "libraries", size=1, configs={"num.partitions": str(PARTITIONS)})
    try:
        kafka.start(KAFKA_JAVA)
        print(f"{'':<24}{'records/s':>12}{'MB/s':>10}{'processor s/million':>20}{'memory, MB':>12}")
        for codec in options.codecs.split(","):
            race(directory, kafka, codec, options.megabytes * 10 ** 6 // RECORD_BYTES)
    finally:
        kafka.end()
        shutil.rmtree(directory)


if __name__ == "__main__":
    main()
