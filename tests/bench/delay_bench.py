#!/usr/bin/env python3
"""Measures a million waiting delayed records on three brokers: memory, lateness, and the time until a new leader serves.

    FLOTILLA_BUILD=build tests/bench/delay_bench.py [--records 1000000] [--batch-bytes 16384] [--seconds 20]

All records lie in one partition and have values of 100 bytes. Their due times are scattered at random, so that 1,000 are
due in each second. Lateness ends when a consumer of the target has the record. After the measurement the leader is killed.
"""
import argparse
import os
import pathlib
import random
import re
import shutil
import sys
import tempfile
import time

import confluent_kafka

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "integration"))

from cluster import Cluster, wait_for  # noqa: E402

DUE_A_SECOND = 1000


def report(what, figure):
    print(f"  {what:<62}{figure}", flush=True)


def heap_mb(broker):
    status = pathlib.Path(f"/proc/{broker.process.pid}/status").read_text()
    return int(re.search(r"RssAnon:\s+(\d+)", status)[1]) * 1024 / 1e6


def fill(cluster, count, batch_bytes, first_due_ms):
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True,
                                         "batch.size": batch_bytes, "delivery.report.only.error": True,
                                         "on_delivery": lambda error, _: errors.append(error)})
    chance, value = random.Random(1), os.urandom(100)
    for number in range(count):
        due_ms = first_due_ms + chance.randrange(count * 1000 // DUE_A_SECOND)
        producer.produce("later", value, b"%d" % number, headers=[("deliver-at", b"%d" % due_ms)])
        while number % 10000 == 0 and len(producer) > 50000:
            producer.poll(0.01)
    assert producer.flush(600) == 0 and not errors, errors[:1]


def arrivals(consumer):
    """Yields the due time and the time of arrival of each record, in milliseconds."""
    while True:
        message = consumer.poll(600)
        assert message is not None and not message.error()
        yield int(message.headers()[0][1]), time.time() * 1000


def measure(cluster, options):
    cluster.create_topic("due", partitions=3, replication=3)
    cluster.create_topic("later", replication=3, config="delay.target=due")
    leader = cluster.leader_of("later")
    followers = [broker for broker in cluster.brokers.values() if broker is not leader]
    before = heap_mb(leader)
    first_due_ms = int((time.time() + 5 + options.records / options.send_rate) * 1000)
    fill(cluster, options.records, options.batch_bytes, first_due_ms)
    if time.time() * 1000 > first_due_ms - 1000:
        sys.exit("the records were not sent in time: lower --send-rate")
    assert cluster.leader_of("later") is leader, "the leader has changed: the machine is too busy"
    wait_for(lambda: leader.metric("flotilla_delayed_records") == options.records, "all records wait")
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "unused", "enable.auto.commit": False,
                                         "fetch.error.backoff.ms": 10, "topic.metadata.refresh.fast.interval.ms": 20})
    consumer.assign([confluent_kafka.TopicPartition("due", number, 0) for number in range(3)])
    stream, late = arrivals(consumer), []
    for due_ms, arrived_ms in stream:
        late.append(arrived_ms - due_ms)
        if due_ms >= first_due_ms + options.seconds * 1000:
            break
    late.sort()
    report("memory that the leader has taken, with its log's cache", f"{heap_mb(leader) - before:.1f} MB")
    report(f"lateness of {len(late):,} records: least, median, p99, most",
           ", ".join(f"{late[int((len(late) - 1) * share)]:.1f}" for share in (0, 0.5, 0.99, 1)) + " ms")
    before = {broker: heap_mb(broker) for broker in followers}
    killed_ms = time.time() * 1000
    leader.kill()
    dead_ms = time.time() * 1000
    served_ms = next(arrived_ms for due_ms, arrived_ms in stream if due_ms > dead_ms)
    consumer.close()
    report("from the leader's kill until a record due after it arrives", f"{served_ms - killed_ms:.0f} ms")
    successor = cluster.leader_of("later")
    report("memory that the new leader has taken", f"{heap_mb(successor) - before[successor]:.1f} MB")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--records", type=int, default=1000000)
    parser.add_argument("--batch-bytes", type=int, default=16384, help="the producer's batch.size; Java's default")
    parser.add_argument("--seconds", type=int, default=20, help="for which lateness is measured")
    parser.add_argument("--send-rate", type=int, default=40000, help="records a second that the producer surely reaches")
    options = parser.parse_args()
    if options.records < (options.seconds + 10) * DUE_A_SECOND:
        parser.error("too few records for these seconds")
    directory = pathlib.Path(tempfile.mkdtemp(prefix="flotilla-delay-"))
    cluster = Cluster(directory, tls=False, leader_balance="false").start()
    try:
        print(f"{options.records:,} waiting records, batches of {options.batch_bytes} bytes, three brokers", flush=True)
        measure(cluster, options)
    finally:
        cluster.end()
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
