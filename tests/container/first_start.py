#!/usr/bin/python3
"""Prints size, time to the first acknowledgement and memory of the image, beside those of Apache Kafka.  Needs root.

Both brokers start with an empty disk and the variables or keys that Testcontainers sets.  The clock runs from the start of
the process until a client has made a topic and got the acknowledgement of a message with acks=all.  Flotilla runs in its
container, from the entry point on.  Kafka runs from its Maven packages, and its storage is formatted before.
"""
import argparse
import contextlib
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

from engine import ARCHIVE, PATIENCE_SECONDS, ROOT, running_engine

sys.path[:0] = [str(ROOT / "tests/integration"), str(ROOT / "tests/comparative_bench")]
from messages import Client, batch  # noqa: E402
from systems import KAFKA_CLUSTER_ID, KAFKA_JAVA  # noqa: E402

KAFKA_LIBRARIES = ROOT / "build-container-test/kafka"
PORT = 9092
CONFIGS = {
    "node.id": 1, "process.roles": "broker,controller", "controller.listener.names": "CONTROLLER",
    "listeners": f"PLAINTEXT://127.0.0.1:{PORT},CONTROLLER://127.0.0.1:9094", "controller.quorum.voters": "1@127.0.0.1:9094",
}
POLL_SECONDS = 0.002


def await_first_acknowledgement(is_running):
    """Asks again at once, where a client library would wait for 100 ms."""
    records = batch([b"first"])
    deadline = time.monotonic() + PATIENCE_SECONDS
    while is_running() and time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError, EOFError), Client(PORT) as client:
            while time.monotonic() < deadline:
                topics = client.ask("metadata", 9, topics=[{"name": "first"}], allow_auto_topic_creation=True)["topics"]
                if topics[0]["error_code"] == 0 and client.produce("first", records)["error_code"] == 0:
                    return
                time.sleep(POLL_SECONDS)
        time.sleep(POLL_SECONDS)
    sys.exit("the broker has acknowledged nothing")


def resident_bytes(status):
    return int(re.search(r"VmRSS:\s+(\d+) kB", status)[1]) * 1024


def start_flotilla(engine, folder):
    """The container's shell waits at a pipe, so that the time of the engine does not count."""
    os.mkfifo(folder / "go")
    (folder / "go").chmod(0o644)
    variables = {"KAFKA_" + name.upper().replace(".", "_"): value for name, value in CONFIGS.items()}
    container = engine.start("--network=host", f"--volume={folder}/go:/go", variables=variables,
                             command=["sh", "-c", "read -r _ </go; exec flotilla-start"])
    with open(folder / "go", "w"):
        begin = time.monotonic()
    await_first_acknowledgement(lambda: True)
    seconds = time.monotonic() - begin
    memory = resident_bytes(engine.run("cat", f"/proc/{container.inspect()['State']['Pid']}/status"))
    engine.clear()
    return seconds, memory


def start_kafka(_, folder):
    java = [*KAFKA_JAVA, "-cp", f"{KAFKA_LIBRARIES}/*"]
    (folder / "config").write_text("".join(f"{name}={value}\n" for name, value in (CONFIGS | {"log.dirs": "data"}).items()))
    subprocess.run([*java, "kafka.tools.StorageTool", "format", "-t", KAFKA_CLUSTER_ID, "-c", "config"], cwd=folder,
                   check=True, capture_output=True)
    begin = time.monotonic()
    with subprocess.Popen([*java, "kafka.Kafka", "config"], cwd=folder, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL) as broker:
        try:
            await_first_acknowledgement(lambda: broker.poll() is None)
            return time.monotonic() - begin, resident_bytes(pathlib.Path(f"/proc/{broker.pid}/status").read_text())
        finally:
            broker.kill()


def fetch_kafka():
    if not KAFKA_LIBRARIES.exists():
        unfinished = KAFKA_LIBRARIES.with_suffix(".part")
        subprocess.run(["mvn", "-q", "-B", f"-Dmaven.repo.local={ROOT / 'build-interop/m2'}", "-f", ROOT / "tests/compare/pom.xml",
                        "dependency:copy-dependencies", f"-DoutputDirectory={unfinished}"], check=True)
        unfinished.rename(KAFKA_LIBRARIES)
    return next(KAFKA_LIBRARIES.glob("kafka-server-[0-9]*.jar")).stem.removeprefix("kafka-server-")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    rounds = parser.parse_args().rounds
    kafka = f"Apache Kafka {fetch_kafka()}"
    starts = {"Flotilla": start_flotilla, kafka: start_kafka}
    sizes = {"Flotilla": f"{ARCHIVE.stat().st_size / 1e6:.1f} MB",
             kafka: f"{sum(jar.stat().st_size for jar in KAFKA_LIBRARIES.iterdir()) / 1e6:.0f} MB, without Java and a system"}
    results = {name: [] for name in starts}
    with running_engine(ARCHIVE) as engine, engine.network():
        for _ in range(rounds):
            for name, start in starts.items():
                with tempfile.TemporaryDirectory(dir=engine.folder) as folder:
                    results[name].append(start(engine, pathlib.Path(folder)))
    print(f"Medians of {rounds} starts on {len(os.sched_getaffinity(0))} cores.\n")
    print("| broker | compressed size | first acknowledgement | resident memory then |\n|---|---|---|---|")
    for name, pairs in results.items():
        times = [seconds * 1000 for seconds, _ in pairs]
        print(f"| {name} | {sizes[name]} | {statistics.median(times):,.0f} ms ({min(times):,.0f} to {max(times):,.0f}) | "
              f"{statistics.median(memory for _, memory in pairs) / 1e6:.1f} MB |")


if __name__ == "__main__":
    main()
