"""Apache Kafka's own tools read a tiered topic from offset 0 while MinIO is stopped and started."""
import concurrent.futures
import pathlib
import shutil
import signal
import subprocess

import pytest

from cluster import PATIENCE_SECONDS, wait_for
from transactional import Brokers

ROOT = pathlib.Path(__file__).resolve().parents[2]
HOME = ROOT / "build-interop"
RECORDS = 20000
EARLIEST_LOCAL = -4


@pytest.fixture(scope="module")
def kafka_tool():
    """Fetches the tools, and returns the function that makes their command lines."""
    place = HOME / "tiered-reads"
    place.mkdir(parents=True, exist_ok=True)
    shutil.copy(ROOT / "tests" / "interop" / "tools" / "pom.xml", place)
    subprocess.run(["mvn", "-q", "-B", f"-Dmaven.repo.local={HOME / 'm2'}", "package"], cwd=place, check=True)
    return lambda name, cluster, *arguments: [
        "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{place}/libraries/*",
        f"org.apache.kafka.tools.{name}", "--bootstrap-server", cluster.bootstrap, *map(str, arguments)]


def archived_topic(make_cluster, minio):
    """Returns a cluster whose topic "old" is in MinIO alone, and far larger than the cache; and the topic's lines."""
    cluster = make_cluster(tls=False, retention_check_ms=200, archive_memory_bytes=2 << 20, **minio.settings()).start()
    cluster.tool("topic", "create", "old", "--partitions", 1, "--config", "remote.storage.enable=true",
                 "--config", "local.retention.ms=1")
    lines = [f"{i} ".ljust(1000, "x") + "\n" for i in range(RECORDS)]
    cluster.tool("produce", "old", stdin="".join(lines))
    brokers = Brokers.of(cluster)
    wait_for(lambda: brokers.ask(("old", 0), "list_offsets", 9, replica_id=-1, topics=[
        {"name": "old", "partitions": [{"timestamp": EARLIEST_LOCAL}]}])["topics"][0]["partitions"][0]["offset"] == RECORDS,
        "all records to leave the disk")
    return cluster, lines


def errors(cluster):
    return sum(broker.metric("flotilla_remote_read_errors_total") for broker in cluster.brokers.values())


def test_the_console_consumer_outlasts_an_outage_and_a_hang(make_cluster, minio, kafka_tool):
    cluster, lines = archived_topic(make_cluster, minio)
    cluster.create_topic("new")
    # With auto.offset.reset=none, OFFSET_OUT_OF_RANGE would end the consumer. The full pipe holds it back.
    command = kafka_tool("consumer.ConsoleConsumer", cluster, "--topic", "old", "--partition", 0, "--offset", 0,
                         "--max-messages", RECORDS, "--command-property", "auto.offset.reset=none")
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as consumer, \
            concurrent.futures.ThreadPoolExecutor(1) as reader:
        try:
            read = [consumer.stdout.readline()]
            for fail, heal in ((minio.stop, minio.start), (lambda: minio.process.send_signal(signal.SIGSTOP),
                                                           lambda: minio.process.send_signal(signal.SIGCONT))):
                before = errors(cluster)
                fail()
                reading = reader.submit(lambda: [consumer.stdout.readline() for _ in range(RECORDS * 2 // 5)])
                wait_for(lambda before=before: errors(cluster) > before, "a failed download")
                cluster.tool("produce", "new", stdin="alive\n")
                assert cluster.tool("consume", "new", "-n", 1).stdout == "alive\n"
                assert not reading.done()
                heal()
                read += reading.result(PATIENCE_SECONDS)
            read += reader.submit(consumer.stdout.readlines).result(PATIENCE_SECONDS)
        finally:
            consumer.kill()
    assert read == lines
    assert "cannot read offsets" in cluster.all_logs()


def test_get_offsets_knows_both_tiers(make_cluster, minio, kafka_tool):
    cluster, _ = archived_topic(make_cluster, minio)

    def offset(time):
        return subprocess.run(kafka_tool("GetOffsetShell", cluster, "--topic", "old", "--time", time), check=True, text=True,
                              capture_output=True, timeout=2 * PATIENCE_SECONDS).stdout

    assert [offset(time) for time in ("earliest", 1, "latest-tiered")] == ["old:0:0\n", "old:0:0\n", f"old:0:{RECORDS - 1}\n"]
