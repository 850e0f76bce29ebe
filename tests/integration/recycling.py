"""A topic whose segments begin in the files of deleted ones.  Each record names its own offset."""
from cluster import wait_for
from messages import Client, batch
from records.test_kcat import kcat

TOPIC = "recycled"
CONFIG = {"retention_check_ms": 100}
METRIC = "flotilla_log_recycled_segments_total"
SEGMENT_BYTES = 1 << 20
FOOTER = bytes.fromhex("f10771aa5ec7c1ed") + bytes(8)


def value_at(offset):
    return f"{offset:09}," * 10_000


def create(cluster):
    cluster.tool("topic", "create", TOPIC, "-p", 1, "--config", f"segment.bytes={SEGMENT_BYTES}",
                 "--config", f"retention.bytes={SEGMENT_BYTES}", "--config", "retention.ms=-1")


def append(client, offset):
    answer = client.produce(TOPIC, batch([value_at(offset)]))
    assert (answer["error_code"], answer["base_offset"]) == (0, offset)


def is_recycled(path):
    try:
        return path.read_bytes()[-32:].startswith(FOOTER)
    except FileNotFoundError:
        return False


def recycled_files(broker):
    return [path for path in broker.directory.glob("groups/*/*.log") if is_recycled(path)]


def append_until(cluster, end, condition):
    """Returns the new end offset."""
    client = Client(cluster.leader_of(TOPIC).kafka_port)

    def step():
        nonlocal end
        append(client, end)
        end += 1
        return condition(end)
    wait_for(step, "enough records")
    return end


def append_until_recycled(cluster, end=0):
    return append_until(cluster, end, lambda _: all(map(recycled_files, cluster.brokers.values())))


def checked_end(cluster):
    """Reads the last records, which retention leaves, and returns the end offset."""
    lines = kcat(cluster, "-C", "-t", TOPIC, "-o", "-10", "-e", "-q", "-X", "fetch.wait.max.ms=10", "-f", "%o %s\n").decode().splitlines()
    end = int(lines[-1].split()[0]) + 1
    assert lines == [f"{offset} {value_at(offset)}" for offset in range(end - 10, end)]
    return end
