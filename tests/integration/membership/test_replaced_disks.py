"""Replaces disks one after the other, guided only by signals that an operator sees: /readyz, the replicas in sync,
the status and the log."""
import contextlib
import http.server
import json
import subprocess
import threading
import urllib.error

import confluent_kafka
import confluent_kafka.admin
import pytest
from cluster import BUILD, wait_for
from load import Load, check

HISTORY = "history"
LOADED = "loaded"
RECORDS = 40
RECORD_BYTES = 500_000
# A replica gets its vote back after some heartbeats. Slow heartbeats make it last long enough for a log line.
SLOW = {"heartbeat_ms": 6000, "election_ms": 18000}


def write_history(cluster):
    """Writes records that do not compress well, so that refilling a replica takes time."""
    acknowledged = []
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": "all", "log_level": 0})
    for number in range(RECORDS):
        producer.produce(HISTORY, number.to_bytes(4, "big") * (RECORD_BYTES // 4), partition=0,
                         on_delivery=lambda error, _: acknowledged.append(error))
        producer.poll(0)
    producer.flush()
    assert acknowledged == [None] * RECORDS


def read_history(cluster):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "unused",
                                         "enable.auto.commit": False, "log_level": 0})
    consumer.assign([confluent_kafka.TopicPartition(HISTORY, 0, 0)])
    values = [message.value() for message in consumer.consume(RECORDS, 60)]
    consumer.close()
    return [int.from_bytes(value[:4], "big") for value in values if len(value) == RECORD_BYTES]


def in_sync(cluster, topic=HISTORY):
    """Returns the replicas in sync as broker 1 reports them to any client. Broker 1 keeps its disk."""
    client = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.brokers[1].kafka, "log_level": 0})
    return set(client.list_topics(topic, timeout=10).topics[topic].partitions[0].isrs)


def without_vote(cluster):
    """Returns {broker id: number of its replicas without a vote}; None while a number is unknown."""
    status = json.loads(cluster.tool("cluster", "status", "-o", "json").stdout)
    return {row["id"]: row["replicas_without_vote"] for row in status["brokers"]}


def why_not_ready(broker):
    """Returns "" if the broker is ready, the reason if not, and None while it does not answer."""
    try:
        broker.get("/readyz")
        return ""
    except urllib.error.HTTPError as answer:
        assert answer.code == 503
        return answer.read().decode()
    except OSError:
        return None


@pytest.fixture
def three(make_cluster):
    cluster = make_cluster(size=3, tls=False).start()
    cluster.create_topic(HISTORY, 1, 3)
    write_history(cluster)
    return cluster


def test_readyz_alone_prevents_losses(three):
    three.create_topic(LOADED, 3, 3)
    load = Load(three, LOADED)
    for number in (1, 2, 3):
        load.wait_for_progress()
        three.brokers[number].replace_disk()
        wait_for(three.brokers[number].is_ready, f"broker {number} ready")
    load.wait_for_progress()
    load.stop()
    check(three, load)
    assert read_history(three) == list(range(RECORDS))


@pytest.mark.slow
def test_a_replica_that_is_being_refilled_is_reported(make_cluster):
    three = make_cluster(size=3, tls=False, **SLOW).start()
    three.create_topic(HISTORY, 1, 3)
    broker = three.brokers[3]
    broker.replace_disk()
    reason = wait_for(lambda: (why_not_ready(broker) or "").partition("no vote yet")[2], "readyz tells of votes")
    assert "being filled" in reason
    wait_for(lambda: in_sync(three) == {1, 2}, "the leader announces that broker 3 is out of sync")
    # Brokers count periodically, and may have counted the new replica before it heard its leader.
    wait_for(lambda: (counts := without_vote(three))[3] and counts[1] == counts[2] == 0, "only broker 3 is counted")
    text = three.tool("cluster", "status").stdout
    assert "WITHOUT VOTE" in text and "replace no disk" in text
    assert why_not_ready(broker), "all of that was seen while it was being filled"
    wait_for(lambda: three.brokers[1].log_has("Replicas without a vote: broker 3"), "the other brokers warn")

    wait_for(broker.is_ready, "broker 3 ready")
    wait_for(lambda: in_sync(three) == {1, 2, 3}, "broker 3 in sync")
    wait_for(lambda: "WITHOUT VOTE" not in three.tool("cluster", "status").stdout, "nobody without a vote")
    wait_for(lambda: three.brokers[1].log_has("All replicas have their votes back"), "the log says so, too")


def test_no_broker_waits_for_a_partition_without_copies(three):
    """The only replica is lost and never gets its vote back. A broker that waited for the vote would never be ready
    again."""
    three.create_topic("alone", 3, 1)
    three.brokers[3].replace_disk()
    wait_for(three.brokers[3].is_ready, "broker 3 ready")
    wait_for(lambda: three.brokers[3].log_has("had the only replica of alone-"), "told as lost")


class Answers(http.server.BaseHTTPRequestHandler):
    """Serves one answer as the admin page of a broker."""

    def do_GET(self):
        body = json.dumps(self.server.answer).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def serve(answer):
    server = http.server.HTTPServer(("127.0.0.1", 0), Answers)
    server.answer = answer
    thread = threading.Thread(target=server.serve_forever, args=[0.02])
    thread.start()
    try:
        yield f"127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        thread.join()
        server.server_close()


def replica(role, last, **more):
    return {"group": 1001, "kind": "partition", "role": role, "term": 2, "last_index": last, "saved_index": last,
            "commit_index": last, **more}


def test_a_lost_disk_has_a_lag_before_its_leader_has_noticed():
    """The leader still counts the entries that the follower had acknowledged before it lost its disk."""
    members = [{"broker": 1, "match_index": 900, "lag": 0}, {"broker": 2, "match_index": 900, "lag": 0},
               {"broker": 3, "match_index": 880, "lag": 20}]
    leader = {"broker": 1, "groups": [replica("leader", 900, members=members)]}
    empty = {"broker": 2, "groups": [replica("learner", 0, members=[])]}
    # This answer is a moment older than the leader's.
    late = {"broker": 3, "groups": [replica("follower", 870, members=[])]}
    with serve(leader) as first, serve(empty) as second, serve(late) as third:
        tool = subprocess.run([BUILD / "flotilla", "raft", "status", "-o", "json", "--admin",
                               f"{first},{second},{third}"], capture_output=True, text=True, check=True)
    rows = json.loads(tool.stdout)["groups"][0]["replicas"]
    assert {row["broker"]: row["lag"] for row in rows} == {1: 0, 2: 900, 3: 20}


def test_load_drives_no_healthy_replica_out_of_sync(three):
    three.create_topic(LOADED, 1, 3)
    load = Load(three, LOADED)
    seen = []
    while load.count() < 3_000 or len(seen) < 30:
        seen.append(in_sync(three, LOADED))
    load.stop()
    check(three, load)
    assert all(ids == {1, 2, 3} for ids in seen)
