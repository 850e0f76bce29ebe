"""The tool and the admin port name the holder that keeps a log from shrinking, for as long as it does."""
import json

import mirrored
import pytest
from cluster import Cluster, wait_for
from log_shapes import EARLIEST_LOCAL, Log, list_offset
from transactional import Brokers


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory = tmp_path_factory.mktemp("holds")
    cluster = Cluster(directory, size=1, tls=False, archive_url=f"file://{directory}/archive", retention_check_ms=100,
                      transaction_topic_partitions=1)
    try:
        yield cluster.start()
    finally:
        cluster.end()


# Each holder writes a log, and returns the held offset and a function that ends the hold.

def transaction(log):
    log.create()
    log.write(b"free")
    producer = log.producer("open")
    log.write_in(producer, "open")
    return 3, producer.abort


def delay(log):
    log.create({"delay.target": "due"})
    log.write(b"waits")
    return 0, lambda: log.cluster.tool("topic", "create", "due")


def mirror(log):
    log.create({"mirror.source": mirrored.SOURCE})
    log.write(b"copied")
    return 0, log.make_writable


def holds_of(log):
    """Returns the word of the tool, and that of the admin port."""
    documents = (json.loads(log.cluster.tool("topic", "describe", log.name, "-o", "json").stdout),
                 log.cluster.brokers[1].status(f"/v1/topics?name={log.name}"))
    return [(row.get("held_by"), row.get("held_offset")) for each in documents for row in each["partitions"]]


def expect_hold(log, offset, release):
    wait_for(lambda: holds_of(log) == [(log.name, offset)] * 2, "the hold")
    assert f"partition 0 is held by {log.name} from offset {offset}" in log.cluster.tool("topic", "describe", log.name, "-o", "table").stdout
    assert list_offset(log.brokers, log.name, EARLIEST_LOCAL) <= offset
    release()
    wait_for(lambda: list_offset(log.brokers, log.name, EARLIEST_LOCAL) >= log.end, "the retention")
    wait_for(lambda: holds_of(log) == [(None, None)] * 2, "the end of the hold")


def await_view(log):
    wait_for(lambda: any(each["name"] == log.name for each in log.cluster.brokers[1].status("/v1/topics")["topics"]), "the topic")


@pytest.mark.parametrize("holder", [transaction, delay, mirror])
def test_a_holder_is_named_while_retention_waits_for_it(cluster, holder):
    log = Log(cluster, Brokers.of(cluster), holder.__name__)
    offset, release = holder(log)
    await_view(log)
    assert holds_of(log) == [(None, None)] * 2
    log.configure("retention.ms=1")
    expect_hold(log, offset, release)


def test_the_tier_is_named_while_local_retention_waits_for_an_upload(cluster):
    log = Log(cluster, Brokers.of(cluster), "tier")
    log.create({"remote.storage.enable": "true", "remote.log.copy.disable": "true"})
    log.write(b"local")
    await_view(log)
    cluster.tool("cluster", "configure", "log.local.retention.ms=1")
    expect_hold(log, 0, lambda: log.configure("remote.log.copy.disable=false"))
