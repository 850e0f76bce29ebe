"""Commands that cover the whole cluster succeed while other clients delete topics and groups."""
import concurrent.futures

import pytest
from cluster import Cluster
from messages import batch
from share_consumer import create_topic
from transactional import GROUP, Brokers, first_error, succeed

TOPICS = 20
COMMANDS = ["topic list", "topic list -o table", "topic elect", "topic reassign --list", "group list -o table", "queue list -o table",
            "transaction list --blocking", "cluster status", "cluster balance --apply", "mirror status", "raft status",
            "archive verify", "backup create"]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory = tmp_path_factory.mktemp("deletions")
    cluster = Cluster(directory, offsets_topic_partitions=1, archive_url=f"file://{directory}/archive", retention_check_ms=100)
    try:
        yield cluster.start()
    finally:
        cluster.end()


def create(brokers, name):
    create_topic(brokers, name, configs={"remote.storage.enable": "true", "segment.bytes": "4000", "local.retention.bytes": "1"})
    for _ in range(2):
        succeed(first_error(brokers.ask((name, 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
            {"name": name, "partition_data": [{"index": 0, "records": batch(["x" * 3000])}]}])))
    succeed(first_error(brokers.ask((GROUP, name), "offset_commit", 8, group_id=name, topics=[
        {"name": name, "partitions": [{"partition_index": 0, "committed_offset": 1}]}])))


def delete(brokers, name):
    succeed(first_error(brokers.ask((GROUP, name), "delete_groups", 2, groups_names=[name])))
    succeed(first_error(brokers.ask_port(brokers.ports[0], "delete_topics", 5, topic_names=[name], timeout_ms=20000)))


# On a busy machine a broker may count as slow, and ElectLeaders then refuses to make it a leader.
@pytest.mark.parametrize("command", [pytest.param(command, marks=[pytest.mark.alone] if command == "topic elect" else [])
                                     for command in COMMANDS])
def test_a_command_skips_what_is_deleted_meanwhile(cluster, command):
    brokers, names = Brokers.of(cluster), [f"t{COMMANDS.index(command)}-{number}" for number in range(TOPICS)]
    for name in names:
        create(brokers, name)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        deletions = [pool.submit(delete, brokers, name) for name in names]
        while not deletions[-1].done():
            cluster.tool(*command.split())
        for deletion in deletions:
            deletion.result()
