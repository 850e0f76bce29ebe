#!/usr/bin/python3
"""Measures the schema registry: its growth, a schema by id, the cost of validation, and its cost when it is off.

    ninja -C build tests/comparative_bench/bench_repeat
    FLOTILLA_BUILD=build tests/bench/registry_bench.py [growth] [validation] [off] [--baseline BUILD] [--in DIRECTORY]

growth and validation run three brokers. The client of validation repeats prepared requests, and two topics with and
without validation take short turns, because the speed of a disk drifts. off needs a --baseline without the registry.
"""
import argparse
import concurrent.futures
import json
import pathlib
import random
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import uuid

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path[:0] = [str(TESTS / "integration"), str(TESTS / "comparative_bench")]

import ceiling  # noqa: E402
import systems  # noqa: E402
from cluster import BUILD, wait_for  # noqa: E402
from messages import batch  # noqa: E402
from repeater import Repeater  # noqa: E402

WRITERS = 16
READS = 10_000
PARTITIONS = 12
STARTS = 15


class Http:
    """A connection that costs the client little; http.client would take longer than the broker."""

    def __init__(self, address):
        self.socket = socket.create_connection(("127.0.0.1", int(address.split(":")[1])))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.lines = self.socket.makefile("rb")

    def ask(self, method, path, body=b""):
        """Returns the body of the response, or None after an error."""
        self.socket.sendall(f"{method} {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n"
                            f"Content-Length: {len(body)}\r\n\r\n".encode() + body)
        status, length = self.lines.readline().split()[1], 0
        while (line := self.lines.readline().lower()) != b"\r\n":
            length = int(line[15:]) if line.startswith(b"content-length:") else length
        answer = self.lines.read(length)
        return answer if status == b"200" else None

    def register(self, subject, number):
        """Registers an Avro record of ten fields, about 450 bytes."""
        fields = [{"name": f"field_{place}", "type": "string"} for place in range(10)]
        schema = {"type": "record", "name": f"Event{number}", "namespace": "org.example.shop", "fields": fields}
        body = json.dumps({"schema": json.dumps(schema)}).encode()
        return json.loads(wait_for(lambda: self.ask("POST", f"/subjects/{subject}/versions", body), subject))["id"]


def with_registry(system):
    """Starts the brokers, and returns the addresses of their registries."""
    addresses = {number: system.new_address() for number in system.addresses}
    for number, address in addresses.items():
        with open(system.directory / f"{number}.yaml", "a") as config:
            config.write(f"registry_listener: {address}\n")
    system.start()
    await_answers(addresses.values(), "/config")
    return list(addresses.values())


def await_answers(addresses, path):
    def answers(address):
        try:
            return Http(address).ask("GET", path)
        except OSError:
            return None

    wait_for(lambda: all(map(answers, addresses)), f"an answer for {path}", systems.PATIENCE_SECONDS)


def seconds_of(work, *arguments):
    begin = time.perf_counter()
    work(*arguments)
    return time.perf_counter() - begin


# ---- Growth ----

def register_all(addresses, numbers):
    def write(writer):
        http = Http(addresses[writer % len(addresses)])
        for number in numbers[writer::WRITERS]:
            http.register(f"topic{number}-value", number)

    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(write, range(WRITERS)))


def read_times(address, ids):
    def read(number):
        assert http.ask("GET", f"/schemas/ids/{number}")

    http = Http(address)
    cuts = statistics.quantiles([seconds_of(read, number) * 1000 for number in ids], n=100)
    return f"{cuts[49]:.2f} / {cuts[98]:.2f}"


def restart(system, addresses, count):
    system.start()
    await_answers(addresses, f"/schemas/ids/{count}")


def growth(places, options):
    print("| schemas | registering, s | memory of a broker, MB more | first read by id, p50 / p99 ms | repeated read "
          "| listing subjects, ms |\n" + "|---" * 6 + "|")
    with systems.Flotilla("growth", places, 3) as system:
        addresses = with_registry(system)
        empty, seconds, known = system.megabytes(), 0, 0
        for count in (options.schemas // 10, options.schemas):
            seconds += seconds_of(register_all, addresses, range(known, count))
            megabytes = system.megabytes() - empty
            fresh = random.Random(1).sample(range(known + 1, count + 1), min(1000, count - known))
            leader = system.describe("_schemas")[0][0]
            remote = addresses[leader % len(addresses)]
            first, again = read_times(remote, fresh), read_times(remote, random.Random(1).choices(fresh, k=READS))
            listing = seconds_of(await_answers, [remote], "/subjects")
            print(f"| {count:,} | {seconds:.1f} | {megabytes:.1f} | {first} | {again} | {listing * 1000:.0f} |", flush=True)
            known = count
        system.stop()
        print(f"\nAll brokers answer {seconds_of(restart, system, addresses, known):.1f} s after their start.\n")


# ---- Validation ----

def batches(number, guid):
    chance, prefix = random.Random(1), b"\0" + number.to_bytes(4)
    values = [prefix + chance.randbytes(95) for _ in range(150)]
    return {"100 B in 16 KB batches": batch(values), "100 B in 1 KB batches": batch(values[:10]),
            "JSON in lz4 batches": ceiling.lz4_batch([prefix + view for view in ceiling.page_views(400)]),
            "100 B and a GUID in a header": batch(values, headers={"__value_schema_id": b"\1" + guid.bytes})}


def turn(system, is_on, records, seconds):
    topic = "on" if is_on else "off"
    system.topic_configs = {"confluent.value.schema.validation": "true"} if is_on else {}
    with systems.topic_on([system], topic, PARTITIONS):
        answer = Repeater(system, topic, PARTITIONS, records).produce(seconds)
    return answer["rate"], answer["cpu"] * 1e6 / answer["count"]


def validation(places, options):
    print("| records | off, 1,000/s | on | on / off (least-most) | processor s per million, off | on |\n" + "|---" * 6 + "|")
    with systems.Flotilla("validation", places, 3) as system:
        http = Http(with_registry(system)[0])
        number = http.register("on-value", 0)
        guid = uuid.UUID(json.loads(http.ask("GET", "/subjects/on-value/versions/1"))["guid"])
        for name, records in batches(number, guid).items():
            turns = {False: [], True: []}
            for pair in range(options.pairs):
                for is_on in (pair % 2 == 0, pair % 2 != 0):
                    turns[is_on].append(turn(system, is_on, records, options.seconds))
            ratios = sorted(on[0] / off[0] for off, on in zip(*turns.values(), strict=True))
            (off_rate, off_cost), (on_rate, on_cost) = (map(statistics.median, zip(*each, strict=True)) for each in turns.values())
            print(f"| {name} | {off_rate / 1000:.0f} | {on_rate / 1000:.0f} | {statistics.median(ratios):.3f} "
                  f"({ratios[0]:.2f}-{ratios[-1]:.2f}) | {off_cost:.3f} | {on_cost:.3f} |", flush=True)
    print()


# ---- Off ----

def start_alone(places, programs):
    """Returns the milliseconds until a new broker is ready, and its memory and threads a moment later."""
    with systems.Flotilla("off", places, 1, programs=programs) as system:
        begin = time.perf_counter()
        system.processes[1] = subprocess.Popen(system.command(1), stderr=subprocess.DEVNULL, cwd=system.directory)
        while True:
            try:
                if Http(system.admins[1]).ask("GET", "/readyz") is not None:
                    break
            except OSError:
                assert system.processes[1].poll() is None, "the broker has ended"
            time.sleep(0.001)
        milliseconds = (time.perf_counter() - begin) * 1000
        time.sleep(0.2)
        return milliseconds, system.megabytes(), len(list(pathlib.Path(f"/proc/{system.processes[1].pid}/task").iterdir()))


def off(places, options):
    print("| registry off | start, ms | memory, MB | threads |\n|---|---|---|---|")
    builds = {"baseline": options.baseline.resolve(), "this build": BUILD}
    rounds = [[start_alone(places, build) for build in builds.values()] for _ in range(STARTS)]
    for name, starts in zip(builds, zip(*rounds, strict=True), strict=True):
        milliseconds, megabytes, threads = map(statistics.median, zip(*starts, strict=True))
        print(f"| {name} | {milliseconds:.0f} | {megabytes:.2f} | {threads} |")


def main():
    parts = {part.__name__: part for part in (growth, validation, off)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", help=", ".join(parts))
    parser.add_argument("--schemas", type=int, default=100_000, help="of the larger registry; the smaller has a tenth")
    parser.add_argument("--pairs", type=int, default=5, help="of turns, for each kind of records")
    parser.add_argument("--seconds", type=float, default=1, help="of a turn")
    parser.add_argument("--baseline", type=pathlib.Path, help="the directory of another flotillad")
    parser.add_argument("--in", dest="directory", default=BUILD, help="the place of the brokers' data")
    options = parser.parse_args()
    names = options.parts or [name for name in parts if name != "off" or options.baseline]
    if not set(names) <= parts.keys() or ("off" in names and not options.baseline):
        parser.error("the parts are growth, validation and off, which needs --baseline")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(dir=options.directory) as directory:
        work = pathlib.Path(directory).resolve()
        for name in names:
            parts[name](systems.Places(BUILD.resolve(), work, work), options)


if __name__ == "__main__":
    main()
