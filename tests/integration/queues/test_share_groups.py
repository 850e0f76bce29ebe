"""Share groups on real brokers: members, their place in topics, and the tool's commands for queues."""
import json

import pytest

from cluster import Cluster, wait_for
from conftest import show_logs
from levels import start_with_features_off, upgrade
from messages import Client
from share_consumer import ACCEPT, RELEASE, Queue, create_topic
from transactional import GROUP, RETRIABLE, Brokers, first_error, succeed

UNKNOWN_TOPIC, UNSUPPORTED_VERSION, INVALID_CONFIG, NOT_EMPTY, NOT_FOUND = 3, 35, 40, 68, 69
KEYS = {"tls": False, "offsets_topic_partitions": 1, "share_topic_partitions": 1, "group_share_assignment_interval_ms": 0,
        "group_share_session_timeout_ms": 600000, "leader_balance": "false"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("share_groups"), size=1, fault_injection="true", **KEYS)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


@pytest.fixture
def make_queue(cluster, topic_name):
    return lambda **configs: Queue(Brokers.of(cluster), topic_name, **configs)


def ask(queue, name, version, **fields):
    return queue.brokers.ask((GROUP, queue.name), name, version, **fields)


class Member:
    def __init__(self, queue, name="anna"):
        self.queue, self.name, self.epoch = queue, name, 0

    def beat(self, **fields):
        """Returns the assigned partitions."""
        answer = ask(self.queue, "share_group_heartbeat", 1, **{
            "group_id": self.queue.name, "member_id": self.name, "member_epoch": self.epoch,
            "subscribed_topic_names": [self.queue.name], **fields})
        succeed(answer["error_code"])
        self.epoch = answer["member_epoch"]
        return [index for topic in (answer["assignment"] or {}).get("topic_partitions", []) for index in topic["partitions"]]

    def expect(self, *partitions):
        wait_for(lambda: self.beat() == list(partitions), f"{self.name} gets {partitions}")
        return self

    def leave(self):
        self.beat(member_epoch=-1)


def offsets(queue, topics=None):
    """Returns (start offset, lag) of each partition."""
    (group,) = ask(queue, "describe_share_group_offsets", 1, groups=[{"group_id": queue.name, "topics": topics}])["groups"]
    succeed(first_error(group))
    return [(each["start_offset"], each["lag"]) for topic in group["topics"] for each in topic["partitions"]]


def reset(queue, offset):
    return first_error(ask(queue, "alter_share_group_offsets", 0, group_id=queue.name, topics=[
        {"topic_name": queue.name, "partitions": [{"partition_index": 0, "start_offset": offset}]}]))


def delete(queue):
    return first_error(ask(queue, "delete_groups", 2, groups_names=[queue.name]))


def test_a_member_gets_all_that_follows_its_assignment(make_queue):
    queue = make_queue(share_auto_offset_reset="latest")
    queue.send(3)
    Member(queue).expect(0)
    queue.send(2)
    assert offsets(queue) == [(3, 2)]
    assert queue.worker().take() == [(3, 4, 1)]
    listed = ask(queue, "list_groups", 5, types_filter=["share"])["groups"]
    assert {"group_id": queue.name, "protocol_type": "share", "group_state": "Stable", "group_type": "share"} in listed
    assert reset(queue, 0) == delete(queue) == NOT_EMPTY


def test_the_place_of_an_empty_group_is_set_and_deleted(make_queue):
    queue = make_queue()
    named = [{"topic_name": queue.name, "partitions": [0]}]
    queue.send(5)
    succeed(reset(queue, 2))
    assert offsets(queue) == [(2, 3)]
    queue.brokers.retriable = RETRIABLE - {UNKNOWN_TOPIC}
    errors = [first_error(ask(queue, "delete_share_group_offsets", 0, group_id=queue.name, topics=[{"topic_name": queue.name}]))
              for _ in range(2)]
    assert errors == [0, UNKNOWN_TOPIC]
    assert (offsets(queue), offsets(queue, named)) == ([], [(-1, -1)])
    Member(queue).expect(0).leave()
    assert offsets(queue) == [(0, 5)]
    assert [reset(queue, 3), delete(queue), delete(queue)] == [0, 0, NOT_FOUND]
    assert queue.worker().take() == [(0, 4, 1)]


def test_a_request_may_name_more_partitions_than_calls_run_at_once(make_queue):
    queue = make_queue(partitions=20)
    Member(queue).expect(*range(20))
    assert offsets(queue, [{"topic_name": queue.name, "partitions": list(range(20)) * 55}]) == [(0, 0)] * 1100


def test_a_broker_stops_cleanly_while_a_request_waits_for_a_dead_leader(make_cluster):
    cluster = make_cluster(default_replication_factor=1, offsets_topic_replication_factor=1, **KEYS).start()
    queue = Queue(Brokers.of(cluster), "jobs", partitions=3)
    Member(queue).expect(0, 1, 2)
    port = queue.brokers.port_of((GROUP, "jobs"))
    coordinator, other, _ = sorted(cluster.brokers.values(), key=lambda broker: broker.kafka_port != port)
    other.kill()
    with Client(port) as client:
        client.post("describe_share_group_offsets", 1, groups=[{"group_id": "jobs", "topics": None}])
        ask(queue, "share_group_describe", 1, group_ids=["jobs"])  # the request before has begun by now
        assert coordinator.stop() == 0


# ---- The tool and the admin port ----

def work(cluster, queue, *options):
    return cluster.tool("consume", queue.name, "--share", queue.name, "-F", "%k=%v %h", *options).stdout.splitlines()


def test_the_tool_takes_as_many_jobs_as_it_prints(cluster, make_queue):
    queue = make_queue(share_auto_offset_reset="latest")
    cluster.tool("produce", queue.name, "--compression", "gzip", stdin="a\nb\nc\n")
    assert cluster.tool("queue", "reset", queue.name, "-t", queue.name, "--to", "beginning").stdout.endswith("-0 from 0\n")
    assert work(cluster, queue, "-n", 2) == ["=a ", "=b "]
    assert work(cluster, queue, "--exit") == ["=c "]
    cluster.tool("queue", "reset", queue.name, "--all-topics", "--to", "-1", "--dry-run")
    assert offsets(queue) == [(3, 0)]
    assert cluster.tool("consume", queue.name, "--share", "a", "--group", "b", check=False).returncode == 2


def test_a_fetch_that_may_take_nothing_learns_whether_records_are_pending(cluster, make_queue):
    """A throttled fetch is such a one."""
    queue = make_queue()
    worker = queue.worker()

    def has_pending(asks=True):
        return worker.ask("share_fetch", topics=worker.topics([]), max_records=0, with_pending=asks)["has_pending"]

    wait_for(lambda: not has_pending(), "the state of the queue to be loaded")
    cluster.tool("produce", queue.name, stdin="job\n")
    assert has_pending() and not has_pending(asks=False)


def test_tool_and_admin_port_show_unfinished_jobs(cluster, make_queue):
    queue = make_queue(share_retry_backoff_ms=600000, share_record_lock_duration_ms=60000)
    member, worker = Member(queue).expect(0), queue.worker()
    queue.send(6)
    assert worker.take(max_records=4, share_acquire_mode=1) == [(0, 3, 1)]
    succeed(worker.acknowledge((0, 0, ACCEPT), (1, 1, RELEASE)))
    figures = {"lag": 5, "in_flight": 2, "retrying": 1, "dead_letters_waiting": 0}
    described = json.loads(cluster.tool("queue", "describe", queue.name, "-o", "json").stdout)
    (listed,) = [each for each in json.loads(cluster.tool("queue", "list", "-o", "json").stdout) if each["queue"] == queue.name]
    (page,) = cluster.brokers[1].status(f"/v1/queues?name={queue.name}")["queues"]
    for shown in (described, described["partitions"][0], listed, page, page["partitions"][0]):
        assert figures.items() <= shown.items()
    assert described["members"][0]["member"] == page["workers"][0]["id"] == member.name
    assert "share.retry.backoff.ms=600000" in cluster.tool("queue", "describe", queue.name).stdout
    assert "stop its members" in cluster.tool("queue", "reset", queue.name, "-a", "--to", "end", check=False).stderr
    assert "no such share group" in cluster.tool("queue", "describe", "absent", check=False).stderr


@pytest.mark.parametrize("copies", ["true", "false"])
def test_redrive_sends_each_dead_letter_back_once(cluster, make_queue, copies):
    queue = make_queue()
    letters = f"dlq.{queue.name}"
    create_topic(queue.brokers, letters, configs={"errors.deadletterqueue.group.enable": "true"})
    cluster.tool("queue", "configure", queue.name, f"errors.deadletterqueue.topic.name={letters}",
                 f"errors.deadletterqueue.copy.record.enable={copies}")
    cluster.tool("produce", queue.name, "-k", "k", "-H", "trace=7", stdin="a\nb\n")
    jobs = work(cluster, queue, "-n", 2, "--acknowledge", "reject")
    wait_for(lambda: offsets(queue) == [(2, 0)], "the dead letters")

    def redrive(*options):
        outcome = json.loads(cluster.tool("queue", "redrive", queue.name, "-o", "json", *options, check=False).stdout)
        return outcome["sent"], outcome["skipped"]

    assert [redrive("--dry-run"), redrive("-n", 1), redrive(), redrive()] == [(2, 0), (1, 0), (1, 0), (0, 0)]
    assert work(cluster, queue, "-n", 2) == jobs == ["k=a trace=7", "k=b trace=7"]
    for group in (queue.name, "another"):
        cluster.tool("produce", letters, "-H", f"__dlq.errors.group={group}", "-H", f"__dlq.errors.topic={letters}",
                     "-H", "__dlq.errors.partition=0", stdin="made up\n")
    assert redrive() == (0, 1)


def test_redrive_passes_a_letter_only_when_its_job_is_deleted(cluster, make_queue):
    queue = make_queue()
    letters = f"dlq.{queue.name}"
    create_topic(queue.brokers, letters, configs={"errors.deadletterqueue.group.enable": "true"})
    cluster.tool("queue", "configure", queue.name, f"errors.deadletterqueue.topic.name={letters}",
                 "errors.deadletterqueue.copy.record.enable=false")
    cluster.tool("produce", queue.name, "-k", "k", stdin="a\nb\nc\n")
    jobs = work(cluster, queue, "-n", 3, "--acknowledge", "reject")
    wait_for(lambda: offsets(queue) == [(3, 0)], "the dead letters")
    cluster.tool("topic", "trim", queue.name, "--before", 1)

    def redrive(error, count):
        cluster.tool("fault", "add", "--api", "Fetch", "--topic", queue.name, "--error", error, "--count", count)
        return cluster.tool("queue", "redrive", queue.name, "-o", "json", check=False)

    failed = redrive("UNKNOWN_SERVER_ERROR", 1)
    assert failed.returncode == 1 and "left out" not in failed.stderr
    assert json.loads(redrive("OFFSET_OUT_OF_RANGE", 2).stdout).items() >= {"sent": 2, "skipped": 1}.items()
    assert work(cluster, queue, "-n", 2) == jobs[1:]


def test_share_groups_wait_for_the_upgrade_and_outlast_a_crash(make_cluster):
    cluster = start_with_features_off(make_cluster(**KEYS))
    brokers = Brokers.of(cluster)
    for name, version in (("share_group_heartbeat", 1), ("alter_share_group_offsets", 0), ("delete_share_group_offsets", 0)):
        answer = brokers.ask_port(brokers.ports[0], name, version, group_id="jobs")
        assert answer["error_code"] == UNSUPPORTED_VERSION and "cluster upgrade" in answer["error_message"]
    upgrade(cluster)

    queue = Queue(brokers, "jobs", partitions=3)
    anna, bert = Member(queue).expect(0, 1, 2), Member(queue, "bert").expect(1, 2)
    anna.expect(0, 1)
    queue.send(4)
    worker = queue.worker()
    assert worker.take() == [(0, 3, 1)]
    succeed(worker.acknowledge((0, 1, ACCEPT)))
    epoch = anna.epoch
    cluster.kill_and_restart()
    assert (anna.beat(), bert.beat(), anna.epoch) == ([0, 1], [1, 2], epoch)
    assert offsets(queue) == [(2, 2), (0, 0), (0, 0)]
    for broker in cluster.brokers.values():
        wait_for(lambda broker=broker: [each["lag"] for each in broker.status("/v1/queues")["queues"]] == [2], "the queue's page")
