"""Limits the number of files that brokers may open. Each partition needs open files."""
import os
import resource

import confluent_kafka

from cluster import PATIENCE_SECONDS, Loopback, wait_for
from messages import Client

COORDINATOR_NOT_AVAILABLE, INVALID_PARTITIONS = 15, 37
SPARE = 4000


def limited(descriptors):
    """Places brokers under a limit of open files, which a test can change between starts."""
    class Limited(Loopback):
        most = descriptors

        @classmethod
        def prefix(cls, _number):
            return ["prlimit", f"--nofile={cls.most}:{cls.most}"]
    return Limited


def read(cluster, topic):
    return cluster.tool("consume", topic, "--exit").stdout.split()


def test_partitions_that_no_broker_may_open_are_refused(make_cluster):
    """The errors name the numbers and the limit to raise. No broker ends, now or at its next start."""
    cluster = make_cluster(size=1, place=limited(256)).start()
    broker = cluster.brokers[1]
    cluster.create_topic("old")
    cluster.tool("produce", "old", stdin="value\n")
    refused = cluster.tool("topic", "create", "many", "--partitions", 200, check=False)
    assert refused.returncode != 0
    assert "200 more partitions do not fit on broker 1: it has 1" in refused.stderr
    assert "ulimit -n" in refused.stderr
    with Client(broker.kafka_port) as client:
        answer = client.ask("create_partitions", 3, timeout_ms=30000, topics=[{"name": "old", "count": 201, "assignments": None}])
    assert [result["error_code"] for result in answer["results"]] == [INVALID_PARTITIONS]
    assert broker.stop() == 0
    broker.start()
    cluster.wait_until_ready()
    assert read(cluster, "old") == ["value"]


def test_a_missing_offsets_topic_is_logged_if_no_broker_may_open_it(make_cluster):
    """__consumer_offsets needs 50 partitions. Without it no group gets a coordinator, so the log must say why."""
    cluster = make_cluster(size=1, place=limited(150)).start()
    broker = cluster.brokers[1]
    with Client(broker.kafka_port) as client:
        answer = client.ask("find_coordinator", 2, key="group", key_type=0)
    assert answer["error_code"] == COORDINATOR_NOT_AVAILABLE
    wait_for(lambda: "a client needs topic __consumer_offsets, which cannot be created: 50 more partitions do not fit"
             in broker.log(), "the log says why")


def test_a_start_serves_the_partitions_that_it_may_open_and_names_the_others(make_cluster):
    """Most partitions were created under a higher limit. The broker must run and accept clients; with the old limit
    it serves all partitions again and has lost nothing."""
    place = limited(SPARE)
    cluster = make_cluster(size=1, place=place).start()
    broker = cluster.brokers[1]
    cluster.create_topic("many", partitions=150)
    cluster.tool("produce", "many", stdin="".join(f"{number}\n" for number in range(1000)))
    assert broker.stop() == 0

    place.most = 200
    broker.start()
    wait_for(lambda: "partitions are not served: the broker may have 200 open files" in broker.log(), "it says so")
    served = len(cluster.groups("many"))
    assert 20 < served < 150
    assert cluster.tool("topic", "list").stdout.split()
    assert broker.stop() == 0

    place.most = SPARE
    broker.start()
    cluster.wait_until_ready()
    wait_for(lambda: len(cluster.groups("many")) == 150, "all are served")
    assert sorted(map(int, read(cluster, "many"))) == list(range(1000))


def test_logs_that_hold_the_last_descriptors_still_begin_new_segments(make_cluster):
    """Nothing else would ever close a file, so the logs must take turns."""
    cluster = make_cluster(size=1, tls=False, shards=1, place=limited(200)).start()
    broker = cluster.brokers[1]
    cluster.create_topic("rolling", partitions=20, config="segment.bytes=40000")
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap})

    def write_to_all():
        for partition in range(20):
            producer.produce("rolling", bytes(30000), partition=partition, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(PATIENCE_SECONDS) == 0

    write_to_all()

    def next_descriptor():
        """Fills gaps with connections: closing a file above the limit would free nothing that the broker may use."""
        taken = set(map(int, os.listdir(f"/proc/{broker.process.pid}/fd")))
        if len(taken) > max(taken):
            return len(taken)
        fillers.append(Client(broker.kafka_port))
        fillers[-1].ask("api_versions", 0)
        return None

    fillers = []
    resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE, (wait_for(next_descriptor, "no free descriptor"), 200))
    write_to_all()
    write_to_all()
    assert errors == [None] * 60
    assert "failed: Too many open files" not in broker.log()
    resource.prlimit(broker.process.pid, resource.RLIMIT_NOFILE, (200, 200))
