#!/usr/bin/env python3
"""Measures back-ups and tiered storage with one broker and MinIO on this machine (tools/setup archive-test).

    FLOTILLA_BUILD=build tests/bench/archive_bench.py [ROW...] [--megabytes 1000] [--seconds 10]

rates       uploads and remote reads, beside curl with the same MinIO, bytes and size of objects
latency     a producer's p99 without and during back-ups, also with archive_upload_bytes_per_second
restore     a restore into three brokers, beside a producer of the same records
memory      the broker's memory while it backs up, tiers and reads ten times the megabytes
partitions  the same for the megabytes in 1,000 partitions

A real bucket takes neither the broker's disk nor its processors. So latency uses a bucket that discards the records.
"""
import argparse
import base64
import concurrent.futures
import contextlib
import hashlib
import os
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(TESTS / "integration"), str(TESTS / "archive")]

from cluster import BUILD, Cluster, wait_for  # noqa: E402
from mock_bucket import Handler, MockBucket  # noqa: E402
from servers import BUCKET, Minio  # noqa: E402

MESSAGE_BYTES = 10_000
OBJECT_BYTES = 32 << 20  # as the broker's, by default
TRANSFERS = 4  # likewise
LONG_SECONDS = 1800
TIERED = "remote.storage.enable=true,local.retention.ms=1"


class SinkHandler(Handler):
    def do_PUT(self):
        left = length = int(self.headers["Content-Length"])
        if length < 1 << 20:
            return self.serve()
        left -= len(self.rfile.read1())
        scratch = bytearray(1 << 18)
        while left and (count := self.connection.recv_into(scratch, min(left, len(scratch)), socket.MSG_TRUNC)):
            left -= count
        with self.server.lock:
            self.server.objects[self.path.removeprefix("/bucket/")] = range(length - left)
        return self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")


class Sink(MockBucket):
    """Keeps only the length of large objects."""

    def __init__(self, directory):
        super().__init__(directory.parent)
        self.RequestHandlerClass = SinkHandler


@contextlib.contextmanager
def setting(server=Minio, **keys):
    with tempfile.TemporaryDirectory() as directory, tempfile.TemporaryDirectory() as other, server(pathlib.Path(other) / "minio") as minio:
        cluster = Cluster(directory, tls=False, **{"size": 1, "backup_keep": 1, "shards": 0, "retention_check_ms": 100, **minio.settings(), **keys})
        try:
            yield cluster.start(), minio
        finally:
            cluster.end()


def seconds_of(work, *arguments):
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began


def fill(cluster, topic, partitions, megabytes):
    subprocess.run([BUILD / "tests/bench/produce_bench", cluster.bootstrap, topic, str(partitions),
                    str(megabytes * 10**6 // MESSAGE_BYTES), str(MESSAGE_BYTES)], check=True, stdout=subprocess.DEVNULL)


def read(cluster, topic, megabytes):
    """librdkafka sleeps for a second when its queue is full, so the queue is large."""
    subprocess.run(["kcat", "-C", "-q", "-b", cluster.bootstrap, "-t", topic, "-o", "beginning", "-f", "",
                    "-c", str(megabytes * 10**6 // MESSAGE_BYTES), "-X", "queued.max.messages.kbytes=2000000",
                    "-X", "queued.min.messages=10000000"], check=True, timeout=LONG_SECONDS)


def await_empty_disk(cluster, topic):
    def is_empty():
        time.sleep(0.05)
        return all(reports[1]["start_offset"] == reports[1]["end_offset"] for reports in cluster.groups(topic).values())
    wait_for(is_empty, f"all of {topic} in the archive", LONG_SECONDS)


def tier(cluster, topic):
    cluster.tool("topic", "configure", topic, *TIERED.split(","))


def back_up(cluster):
    cluster.tool("backup", "create", "--full", timeout=LONG_SECONDS)


def rest(_cluster):
    time.sleep(0.1)


def delete(cluster, topic):
    cluster.tool("topic", "delete", topic, "--yes")
    wait_for(lambda: not cluster.groups(topic), f"the end of {topic}")
    os.sync()


def curl_rates(minio, megabytes):
    """Returns MB/s of uploads without a checksum, of uploads with Content-MD5, and of downloads."""
    content, file = os.urandom(OBJECT_BYTES), minio.directory / "object"
    file.write_bytes(content)
    count = max(1, round(megabytes * 10**6 / OBJECT_BYTES))

    def curl(key, *options):
        subprocess.run(["curl", "--silent", "--fail", "--noproxy", "*", "--aws-sigv4", f"aws:amz:{minio.region}:s3",
                        "--user", f"{minio.key_id}:{minio.secret}", "--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD",
                        "--output", os.devnull, *options, f"{minio.endpoint}/{BUCKET}/{key}"], check=True)

    def put_with_md5(number):
        digest = base64.b64encode(hashlib.md5(content).digest()).decode()
        curl(f"checked/{number}", "--upload-file", file, "--header", f"Content-MD5: {digest}")

    with concurrent.futures.ThreadPoolExecutor(TRANSFERS) as pool:
        return [count * OBJECT_BYTES / 1e6 / seconds_of(lambda work=work: list(pool.map(work, range(count))))
                for work in (lambda number: curl(f"plain/{number}", "--upload-file", file), put_with_md5,
                             lambda number: curl(f"plain/{number}"))]


def measure_rates(options):
    megabytes = options.megabytes
    with setting() as (cluster, minio):
        cluster.create_topic("data", 6)
        fill(cluster, "data", 6, megabytes)
        unchecked, checked, download = curl_rates(minio, megabytes)
        print(f"curl: upload {checked:.0f} MB/s with Content-MD5, {unchecked:.0f} MB/s without; download {download:.0f} MB/s")

        def report(name, seconds, *plain):
            shares = " and ".join(f"{100 * megabytes / seconds / rate:.0f} %" for rate in plain)
            print(f"{name}: {megabytes / seconds:.0f} MB/s, {shares} of curl's")
        report("consumer, from the disk", seconds_of(read, cluster, "data", megabytes), download)
        report("backup", seconds_of(back_up, cluster), checked, unchecked)
        report("flotilla backup verify", seconds_of(lambda: cluster.tool(
            "backup", "verify", "--from", minio.url, *minio.tool_options(), timeout=LONG_SECONDS)), download)
        report("tiered upload", seconds_of(lambda: (tier(cluster, "data"), await_empty_disk(cluster, "data"))), checked, unchecked)
        report("consumer, from the bucket", seconds_of(read, cluster, "data", megabytes), download)


def p99_ms_during(cluster, seconds, work):
    with subprocess.Popen([BUILD / "tests/bench/produce_bench", cluster.bootstrap, "live", "3", "0", "100", "500"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as producer:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            work(cluster)
        return float(re.search(r"p99_ms=(\S+)", producer.communicate()[0])[1])


def measure_latency(options):
    for limit in 0, 50 * 10**6:
        with setting(Sink, archive_upload_bytes_per_second=limit) as (cluster, _):
            cluster.create_topic("data", 6)
            cluster.create_topic("live", 3)
            fill(cluster, "data", 6, options.megabytes)
            os.sync()
            p99_ms_during(cluster, options.seconds, rest)  # the disk is still busy with the load
            pairs = [[p99_ms_during(cluster, options.seconds, work) for work in (rest, back_up)] for _ in range(options.rounds)]
            quiet, busy = map(statistics.median, zip(*pairs, strict=True))
            print(f"producer's p99 {f'at a limit of {limit // 10**6} MB/s' if limit else 'without a limit'}: "
                  f"{quiet:.2f} ms alone, {busy:.2f} ms during backups, {busy / quiet:.2f} times; pairs: {pairs}")


def measure_restore(options):
    with setting(size=3) as (cluster, minio):
        ratios = []
        for _ in range(options.rounds):
            cluster.create_topic("data", options.partitions)
            produced = seconds_of(fill, cluster, "data", options.partitions, options.megabytes)
            back_up(cluster)
            delete(cluster, "data")
            restored = seconds_of(lambda: cluster.tool("backup", "restore", "--from", minio.url, *minio.tool_options(), timeout=LONG_SECONDS))
            delete(cluster, "data")
            ratios.append(produced / restored)
            print(f"producer {options.megabytes / produced:.0f} MB/s, restore {options.megabytes / restored:.0f} MB/s")
        print(f"a restore has {100 * statistics.median(ratios):.0f} % of the producer's rate")


def print_memory(cluster, moment):
    status = pathlib.Path(f"/proc/{cluster.brokers[1].process.pid}/status").read_text()
    now, peak = (int(re.search(rf"{name}:\s+(\d+)", status)[1]) >> 10 for name in ("VmRSS", "VmHWM"))
    print(f"memory {moment}: {now} MiB, at most {peak} MiB")


def archive_and_read(partitions, megabytes):
    """Restarts the broker after the load, so that the producer's buffers do not count."""
    with setting() as (cluster, _):
        cluster.create_topic("data", partitions)
        fill(cluster, "data", partitions, megabytes)
        cluster.brokers[1].stop()
        cluster.start()
        print_memory(cluster, f"with {megabytes} MB in {partitions} partitions")
        back_up(cluster)
        print_memory(cluster, "after a backup")
        tier(cluster, "data")
        await_empty_disk(cluster, "data")
        print_memory(cluster, "after the upload to the tier")
        read(cluster, "data", megabytes)
        print_memory(cluster, "after reading from the tier")


def main():
    rows = {"rates": measure_rates, "latency": measure_latency, "restore": measure_restore,
            "memory": lambda options: archive_and_read(6, 10 * options.megabytes),
            "partitions": lambda options: archive_and_read(1000, options.megabytes)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW", default=list(rows))
    parser.add_argument("--megabytes", type=int, default=1000)
    parser.add_argument("--seconds", type=int, default=10)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--partitions", type=int, default=12, help="of the row restore")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(rows):
        parser.error(f"there is no row {unknown.pop()}")
    for row in options.rows:
        rows[row](options)


if __name__ == "__main__":
    main()
