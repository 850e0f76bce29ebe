#!/usr/bin/python3
"""Measures what security costs, on brokers that it starts on loopback.

    FLOTILLA_BUILD=build tests/bench/security_bench.py [--only strangers tls connections authorization]

Brokers and clients share this machine, so compare only numbers of one run.
"""
import argparse
import concurrent.futures
import contextlib
import math
import os
import pathlib
import re
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

from confluent_kafka import Consumer, TopicPartition

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / folder) for folder in ("integration", "compare")]

from certificate_authority import CertificateAuthority  # noqa: E402
from cluster import BUILD, PATIENCE_SECONDS, Cluster, wait_for  # noqa: E402
from kafka import Kafka  # noqa: E402
from messages import Client, batch  # noqa: E402
from misbehaving import misbehave  # noqa: E402
from rights import ALL, LITERAL, PREFIXED, TOPIC, acl, errors_in  # noqa: E402
from secured import PASSWORD_MECHANISMS, RefusedError, SaslClient, secure  # noqa: E402

STRANGERS = 100
REQUESTS_A_SECOND = 100
SETTLE_SECONDS = 15
RECORD_BYTES = 10000
ACLS = 1000
PIPELINE = 50


def report(name, value, goal=""):
    print(f"{name:62} {value}{'   goal ' + goal if goal else ''}", flush=True)


def resident_megabytes(process):
    return int(pathlib.Path(f"/proc/{process.pid}/statm").read_text().split()[1]) * resource.getpagesize() / 1e6


def processor_seconds(process):
    return time.clock_gettime(~process.pid << 3 | 2)  # the clock that clock_getcpuclockid(3) gives on Linux


def costing(process, work, *arguments):
    """Returns the result of some work, and the processor seconds that a broker's process uses meanwhile."""
    before = processor_seconds(process)
    return work(*arguments), processor_seconds(process) - before


@contextlib.contextmanager
def started_broker(authority, **config):
    """Yields a broker with the listeners plain, tls and sasl."""
    with tempfile.TemporaryDirectory(dir=authority.directory) as directory:
        tls = authority.listener_keys(pathlib.Path(directory).name)
        cluster = secure(Cluster(directory, size=1, tls=False, **config),
                         plain={}, tls=tls, sasl={**tls, "sasl": PASSWORD_MECHANISMS})
        try:
            yield cluster.start().brokers[1]
        finally:
            cluster.end()


def create_topic(broker, name):
    broker.cluster.create_topic(name)
    with Client(broker.kafka_port) as client:
        wait_for(lambda: client.produce(name, batch(["first"]))["error_code"] == 0, f"a leader of {name}")


def delete_topic(broker, name):
    with Client(broker.kafka_port) as client:
        assert not errors_in(client.ask("delete_topics", 3, topic_names=[name], timeout_ms=30000))


def produce(port, topic, count, size, ca=None):
    """Returns the seconds from the first record to the last acknowledgement."""
    command = [BUILD / "tests/bench/produce_bench", f"127.0.0.1:{port}", topic, 1, count, size, 0, "plain"]
    said = subprocess.check_output([*map(str, command)], text=True,
                                   env={**os.environ, **({"PRODUCE_BENCH_TLS_CA": ca} if ca else {})})
    return float(re.search(r"seconds=([\d.]+)", said)[1])


# ---- An authenticated client beside strangers ----

def produce_evenly(client, seconds):
    """Returns the p50 and p99 in ms, and the number of errors. A delay also counts for the requests that it holds up."""
    records, latencies_ms, errors = batch([bytes(100)]), [], 0
    first = time.monotonic()
    for i in range(seconds * REQUESTS_A_SECOND):
        due = first + i / REQUESTS_A_SECOND
        if (rest := due - time.monotonic()) > 0:
            time.sleep(rest)
            due = time.monotonic()
        errors += client.produce("steady", records)["error_code"] != 0
        latencies_ms.append((time.monotonic() - due) * 1000)
    return statistics.median(latencies_ms), statistics.quantiles(latencies_ms, n=100)[-1], errors


def log_in_each_second(port, tls, seconds):
    """Returns a summary of new logins."""
    times_ms, errors = [], 0
    deadline = time.monotonic() + seconds
    while (begin := time.monotonic()) < deadline:
        try:
            with SaslClient(port, tls) as client:
                client.log_in()
        except (OSError, EOFError, RefusedError):
            errors += 1
        times_ms.append((time.monotonic() - begin) * 1000)
        time.sleep(1)
    return f"p50 {statistics.median(times_ms):.0f} max {max(times_ms):.0f} ms, {errors} of {len(times_ms)} failed"


def measure_client(name, client, port, tls, seconds):
    """Returns the p99."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        logins = pool.submit(log_in_each_second, port, tls, seconds)
        p50, p99, errors = produce_evenly(client, seconds)
    report(f"authenticated produce {name}", f"p50 {p50:.2f} p99 {p99:.2f} ms, {errors} errors", "no error")
    report(f"new SCRAM logins {name}", logins.result())
    return p99


def settled_megabytes(broker):
    """Returns the broker's memory without the records of the authenticated client."""
    delete_topic(broker, "steady")
    create_topic(broker, "steady")
    time.sleep(SETTLE_SECONDS)
    return resident_megabytes(broker.process)


def measure_strangers(authority, options):
    """Also sends the strangers to a second broker: that delay comes from the shared processors alone."""
    limit = {"connections_per_second_max": options.connections_per_second} if options.connections_per_second else {}
    with (started_broker(authority, **limit) as broker, started_broker(authority, **limit) as other,
          concurrent.futures.ProcessPoolExecutor(1) as pool):
        port, tls = broker.listener_ports["sasl"], authority.context()
        create_topic(broker, "steady")
        with SaslClient(port, tls).log_in() as client:
            alone = measure_client("alone", client, port, tls, options.seconds)
            before = settled_megabytes(broker)
            tries = pool.submit(misbehave, port, authority.certificate, STRANGERS, options.seconds)
            beside, used = costing(broker.process, measure_client, f"beside {STRANGERS} strangers", client, port, tls,
                                   options.seconds)
            during = resident_megabytes(broker.process)
            report("p99 beside strangers against alone", f"{beside / alone:.2f} times", "<= 2")
            report("the strangers' tries", ", ".join(f"{way} {count}" for way, count in tries.result().items()))
            report("the broker's load meanwhile", f"{used / options.seconds:.0%} of a core")
            after = settled_megabytes(broker)
            pool.submit(misbehave, other.listener_ports["sasl"], authority.certificate, STRANGERS, options.seconds)
            measure_client("with strangers at another broker", client, port, tls, options.seconds)
        report(f"memory before, with strangers, {SETTLE_SECONDS} s after",
               f"{before:.1f}, {during:.1f}, {after:.1f} MB: {after / before - 1:+.0%}", "<= +10%")


# ---- Throughput over TLS ----

def fetch(port, topic, count, ca=None):
    """Returns the seconds from the first record to the last."""
    consumer = Consumer({"bootstrap.servers": f"127.0.0.1:{port}", "group.id": "unused", "enable.auto.commit": False,
                         "queued.max.messages.kbytes": 2097151, "queued.min.messages": 10000000,
                         **({"security.protocol": "ssl", "ssl.ca.location": str(ca)} if ca else {})})
    with contextlib.closing(consumer):
        consumer.assign([TopicPartition(topic, 0, 0)])
        consumer.poll(PATIENCE_SECONDS)
        begin = time.monotonic()
        while count:
            records = consumer.consume(min(count, 100), PATIENCE_SECONDS)
            assert records and not records[-1].error()
            count -= len(records)
        return time.monotonic() - begin


def cipher_megabytes_s(suite):
    name = re.fullmatch(r"TLS_(\w+)_SHA\d+", suite)[1].replace("_", "-")
    said = subprocess.check_output(["openssl", "speed", "-mr", "-seconds", "1", "-bytes", "16384", "-evp", name],
                                   text=True, stderr=subprocess.DEVNULL)
    return float(said.rsplit(":", 1)[1]) / 1e6


def transfer(broker, work, *arguments):
    """Returns the seconds of a transfer, and the processor seconds of the broker and of the client."""
    before = sum(os.times()[:4])
    return *costing(broker.process, work, *arguments), sum(os.times()[:4]) - before


def measure_tls(authority, options):
    count = options.megabytes * 1000000 // RECORD_BYTES
    samples = {(work, listener): [] for work in ("produce", "fetch") for listener in ("plain", "tls")}
    with started_broker(authority) as broker:
        for turn in range(options.rounds):
            for listener, ca in (("plain", None), ("tls", authority.certificate)):
                port, topic = broker.listener_ports[listener], f"{listener}{turn}"
                create_topic(broker, topic)
                samples["produce", listener].append(transfer(broker, produce, port, topic, count, RECORD_BYTES, ca))
                samples["fetch", listener].append(transfer(broker, fetch, port, topic, count, ca))
                delete_topic(broker, topic)
        with Client(broker.listener_ports["tls"], authority.context()) as client:
            suite = client.socket.cipher()[0]
    cipher, rates = cipher_megabytes_s(suite), {}
    report(f"{suite} alone, on one core", f"{cipher:.0f} MB/s, {1000 / cipher:.2f} cpu-s/GB")
    for (work, listener), rounds in samples.items():
        seconds, of_broker, of_client = map(statistics.median, zip(*rounds, strict=True))
        rates[work, listener] = options.megabytes / seconds
        report(f"{work} by librdkafka, {listener}",
               f"{rates[work, listener]:.0f} MB/s; cpu-s/GB: broker {of_broker * 1000 / options.megabytes:.2f}, "
               f"client {of_client * 1000 / options.megabytes:.2f}")
    for work, goal in (("produce", ">= 70%"), ("fetch", ">= 60%")):
        plain = rates[work, "plain"]
        report(f"{work} over TLS against plain", f"{rates[work, 'tls'] / plain:.0%}", goal)
        report("  with only the cipher's time added, at one end and at both",
               f"{cipher / (cipher + plain):.0%}, {cipher / (cipher + 2 * plain):.0%}")


# ---- Many TLS connections ----

def connect(port, tls):
    """Makes a full handshake and one request."""
    client = Client(port, tls)
    client.post("api_versions", 0)
    client.read_frame()
    return client


def measure_connections_of(name, process, port, tls, options):
    """Takes the memory from the first round and the speed from the best, because Java has to warm up."""
    tls.set_ecdh_curve("prime256v1")  # a machine's default may be a curve that costs ten times as much
    connect(port, tls).socket.close()
    before, held, samples = resident_megabytes(process), [], []
    for _ in range(options.rounds):
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            begin, used = time.monotonic(), processor_seconds(process)
            clients = list(pool.map(lambda _: connect(port, tls), range(options.connections)))
            samples.append((time.monotonic() - begin, processor_seconds(process) - used))
        held.append(resident_megabytes(process))
        for client in clients:
            client.socket.close()
        time.sleep(1)
    seconds, used = min(samples)
    report(f"{name}: memory without and with {options.connections} TLS connections",
           f"{before:.1f}, {held[0]:.1f} MB: {(held[0] - before) * 1000 / options.connections:.0f} kB each")
    report(f"{name}: handshakes, P-256",
           f"{options.connections / seconds:.0f} a second, {used * 1000 / options.connections:.2f} cpu-ms each")


def measure_connections(authority, options):
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    with started_broker(authority) as broker:
        measure_connections_of("Flotilla", broker.process, broker.listener_ports["tls"], authority.context(), options)
    if not options.kafka.is_dir():
        sys.exit(f"{options.kafka} is missing; `make compare` fetches Apache Kafka")
    issued, store = authority.issue("kafka"), authority.directory / "keystore.pem"
    store.write_text(issued.key.read_text() + issued.certificate.read_text())
    os.environ["_JAVA_OPTIONS"] = "-XX:TieredStopAtLevel=4"  # the optimising compiler, as in production
    kafka = Kafka(authority.directory, options.kafka, 1, "SSL", {
        "ssl.keystore.type": "PEM", "ssl.keystore.location": store,
        "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.certificate})
    try:
        port = int(kafka.start().addresses[1].rsplit(":", 1)[1])
        measure_connections_of("Apache Kafka", kafka.processes[0], port, authority.context(), options)
    finally:
        kafka.end()


# ---- Authorisation ----

def produce_in_batches(port):
    produce(port, "orders.new", 200000, 100)


def produce_singly(port):
    """Sends one record in each request: the most checks that a record can cost."""
    with Client(port) as client:
        requests = PIPELINE * client.encode("produce", 9, acks=-1, timeout_ms=10000, topic_data=[
            {"name": "orders.new", "partition_data": [{"index": 0, "records": batch([bytes(100)])}]}])
        for _ in range(100):
            client.send(requests)
            for _ in range(PIPELINE - 1):
                client.read_frame()
            assert not errors_in(client.take("produce", 9))


def profiled_share(broker, work, turns):
    """Returns the share of the broker's processor time that perf finds in the functions access_* and acl_*."""
    path = broker.cluster.directory / "perf.data"
    with subprocess.Popen(["perf", "record", "-q", "-N", "-e", "cpu-clock", "-o", path, "-p", str(broker.process.pid),
                           "cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as perf:
        perf.stdin.write(b"\n")
        perf.stdout.readline()  # cat answers when perf records, and ends the recording when its input closes
        for _ in range(turns):
            work(broker.kafka_port)
    samples = subprocess.check_output(["perf", "script", "-i", path, "-F", "ip,sym"], text=True)
    own, total = len(re.findall(r" (?:access|acl)_", samples)), samples.count("\n")
    return f"{own / total:.2%} of {total} samples"


def measure_authorization(authority, options):
    """Gives the same work to two brokers in many short turns, so that the machine's moods meet both."""
    acls = [acl(f"user{i}", TOPIC, ALL, f"orders.{i}", (LITERAL, PREFIXED)[i % 2]) for i in range(ACLS - 1)]
    with started_broker(authority) as free, started_broker(authority, authorization="true") as guarded:
        with SaslClient(guarded.listener_ports["sasl"], authority.context()).log_in() as admin:
            acls.append(acl("ANONYMOUS", TOPIC, ALL, "orders.", PREFIXED))
            assert not errors_in(admin.ask("create_acls", 3, creations=acls))
        for broker in (free, guarded):
            create_topic(broker, "orders.new")
        for name, work in (("librdkafka's batches", produce_in_batches), ("one a request", produce_singly)):
            costs = []
            for turn in range(options.rounds * 12):
                used = {broker: costing(broker.process, work, broker.kafka_port)[1]
                        for broker in ((free, guarded) if turn % 2 else (guarded, free))}
                costs.append(math.log(used[guarded] / used[free]))
            margin = 2 * statistics.stdev(costs) / math.sqrt(len(costs))
            report(f"processor time of {ACLS} ACLs, 100 B, {name}",
                   f"{math.expm1(statistics.mean(costs)):+.1%} ± {margin:.1%} (two standard errors)", "< 2%")
            if shutil.which("perf") and os.geteuid() == 0:  # only root may look into a sandboxed broker
                report("  the functions of authorisation in a profile", profiled_share(guarded, work, options.rounds * 4))


PARTS = {"strangers": measure_strangers, "tls": measure_tls, "connections": measure_connections,
         "authorization": measure_authorization}


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--only", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--seconds", type=int, default=60, help="with strangers")
    parser.add_argument("--connections-per-second", type=int, help="the broker's limit beside strangers")
    parser.add_argument("--megabytes", type=int, default=500, help="produced and fetched in a round")
    parser.add_argument("--connections", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--kafka", type=pathlib.Path, default=TESTS.parent / "build-interop/compare/target/libraries",
                        help="the folder with Apache Kafka's jars")
    options = parser.parse_args()
    for part in options.only:
        with tempfile.TemporaryDirectory(prefix="flotilla-bench-") as directory:
            PARTS[part](CertificateAuthority(directory), options)


if __name__ == "__main__":
    main()
