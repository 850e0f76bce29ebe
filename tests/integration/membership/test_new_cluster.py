"""Connects clients before the cluster is founded, as a script does that starts everything at once."""
import contextlib
import time

from confluent_kafka.admin import AdminClient, NewTopic

from cluster import wait_for
from messages import Client


def test_early_clients_hear_of_all_brokers(make_cluster):
    cluster = make_cluster(size=3)
    for broker in cluster.brokers.values():
        broker.start()
    # As soon as the port is open, and before the broker is ready.
    counts = []
    deadline = time.monotonic() + 60
    while 3 not in counts:
        assert time.monotonic() < deadline, f"never told of three brokers: {counts}"
        with contextlib.suppress(OSError):
            answer = Client(cluster.brokers[1].kafka_port).ask("metadata", 12)
            counts.append(len(answer["brokers"]))
    assert 0 not in counts


def test_clusters_of_one_name_have_ids_of_their_own(make_cluster):
    """Kafka's tools and dashboards tell clusters apart by that id."""
    clusters = [make_cluster(size=1).start() for _ in range(2)]
    told = [Client(cluster.brokers[1].kafka_port).ask("metadata", 12)["cluster_id"] for cluster in clusters]
    assert told[0] != told[1]
    assert clusters[0].brokers[1].status("/v1/cluster")["cluster_id"] == told[0]
    clusters[0].brokers[1].stop()
    clusters[0].start()
    assert Client(clusters[0].brokers[1].kafka_port).ask("metadata", 12)["cluster_id"] == told[0]


def test_a_broker_without_metadata_reports_no_cluster_id(make_cluster):
    """The id that brokers derive from cluster_name would look like that of another cluster."""
    cluster = make_cluster(size=3)
    broker = cluster.brokers[1]
    broker.start()
    wait_for(lambda: broker.log_has("starts: clients at"), "the listeners")
    shown = wait_for(lambda: cluster.tool("cluster", "status", check=False).stdout, "the admin port")
    assert shown.splitlines()[0].endswith(" (unknown)")
    assert broker.status("/v1/cluster")["cluster_id"] == ""


def test_a_topic_can_be_created_in_the_first_moment(make_cluster):
    cluster = make_cluster(size=3)
    for broker in cluster.brokers.values():
        broker.start()
    client = AdminClient({"bootstrap.servers": cluster.bootstrap})
    created = client.create_topics([NewTopic("early", 1, 1)], request_timeout=60, operation_timeout=30)
    assert created["early"].result(60) is None


def test_a_broker_is_not_cut_off_while_an_election_may_last(make_cluster):
    broker = make_cluster(size=3, tls=False, election_ms=1600).brokers[1]
    begin = time.monotonic()
    broker.start()
    wait_for(lambda: "gets no metadata from a controller" in broker.log(), "the broker is cut off")
    assert time.monotonic() - begin > 4 * 1.6, "two rounds of at most twice election_ms"


def test_a_healthy_start_logs_no_warning(make_cluster):
    """Neither the start of the first broker nor that of all at once may log a warning, though the election takes
    seconds."""
    cluster = make_cluster(size=3, heartbeat_ms=500, election_ms=2500).start()
    cluster.create_topic("held", 3, 3)
    for broker in cluster.brokers.values():
        broker.stop()
    cluster.start()
    for broker in cluster.brokers.values():
        lines = broker.log().splitlines()
        assert [line for line in lines if "level=info" not in line] == []
        assert sum("a long turn" not in line for line in lines) < 50, "two starts and a stop can be read"
