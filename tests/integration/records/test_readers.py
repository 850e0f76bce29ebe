"""Every reader (log_readers.py) meets every shape of log (log_shapes.py). Each cell writes a topic of its own."""
import contextlib
import shutil

import pytest
from cluster import Cluster
from log_readers import COMMANDS, READERS, READERS_OF_GIGABYTES
from log_shapes import SHAPES, Log, gigabytes
from transactional import Brokers

KEYS = {"size": 1, "tls": False, "retention_check_ms": 100, "compaction_check_ms": 50, "offsets_topic_partitions": 1,
        "transaction_topic_partitions": 1, "share_topic_partitions": 1, "group_initial_rebalance_delay_ms": 0,
        "group_share_assignment_interval_ms": 0, "group_share_heartbeat_interval_ms": 50, "group_share_min_heartbeat_interval_ms": 50}

# The commands that read no records of a user's topic. bench reads only a topic of its own.
OTHER_COMMANDS = {
    "": "produce salvage top bench cert completion manual",
    "topic": "create list describe configure add-partitions delete reassign elect",
    "group": "list describe delete-offsets delete",
    "queue": "list describe configure delete",
    "transaction": "list describe abort",
    "schema": "list get register check configure delete import",
    "mirror": "status",
    "cluster": "status health apis config configure add decommission upgrade recover bundle balance drain undrain may-stop",
    "backup": "list delete",
    "archive": "claim",
    "raft": "status",
    "fault": "add list wait clear move-leader expire-member abort-transaction clean advance-clock",
    "user": "create password list delete",
    "acl": "add list remove check",
    "quota": "set list remove",
    "cert": "listener client",
    "profile": "set use list delete",
}


@pytest.fixture(scope="module")
def clusters(tmp_path_factory):
    """The cluster of the logs, and one for their copies."""
    with contextlib.ExitStack() as ends:
        def start(directory):
            cluster = Cluster(directory, archive_url=f"file://{directory}/archive", **KEYS)
            ends.callback(shutil.rmtree, directory)
            ends.callback(cluster.end)
            return cluster.start()
        yield start(tmp_path_factory.mktemp("logs")), start(tmp_path_factory.mktemp("copies"))


def test_each_command_has_a_reader_or_reads_no_records(clusters):
    listed = clusters[0].tool("--help").stdout.split("Commands:\n")[1].split("\n\n")[0]
    others = [f"{group} {name}".strip() for group, names in OTHER_COMMANDS.items() for name in names.split()]
    assert sorted(line.split("  ")[1] for line in listed.splitlines()) == sorted([*COMMANDS, *others])


@pytest.mark.slow
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("reader", READERS)
def test_a_reader_gets_the_records_of_the_model(clusters, reader, shape):
    cluster, other = clusters
    for write in SHAPES[shape]:
        log = Log(cluster, Brokers.of(cluster), f"{reader}-{shape}")
        try:
            write(log)
            READERS[reader](log, other)
        finally:
            log.delete()


@pytest.mark.alone  # beside other tests, seconds of decompression could outlast the patience
@pytest.mark.parametrize("reader", READERS_OF_GIGABYTES)
def test_a_batch_of_gigabytes_holds_up_no_shard(make_cluster, tmp_path, reader):
    """Each cell has its own broker, whose limit on log lines no other cell has used up. Its teardown looks for stalls."""
    cluster = make_cluster(archive_url=f"file://{tmp_path}/archive", **KEYS).start()
    log = Log(cluster, Brokers.of(cluster), "dense")
    gigabytes(log)
    READERS_OF_GIGABYTES[reader](log, make_cluster(**KEYS).start())
