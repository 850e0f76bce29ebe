"""Metrics, health and the tool show queues and delay topics."""
import json
import re
import time

import pytest
from cluster import wait_for
from messages import Client
from operating import may_stop
from share_consumer import ACCEPT, REJECT, RELEASE, Queue
from admin.test_health_of_configs import problems
from transactional import Brokers
from watched import coordinator_of, samples, shown, until_done

DAY_S = 86400


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(tls=False, offsets_topic_partitions=1, share_topic_partitions=1).start()


def make_queue(cluster, partitions, **configs):
    queue = Queue(Brokers.of(cluster), "jobs", partitions, **configs)
    cluster.tool("queue", "reset", "jobs", "-t", "jobs", "--to", "beginning")
    queue.send(10)
    return queue


def told(cluster, prefix):
    """Returns the samples of all running brokers, by the rest of their name or by their reason."""
    found = {}
    for broker in cluster.brokers.values():
        for series, value in samples(broker).items() if broker.is_running() else ():
            if match := re.match(rf'flotilla_{prefix}_(\w+)(?:.*reason="(\w+)")?', series):
                found.setdefault(match[2] or match[1], []).append(value)
    return found


def wait_until_told(cluster, prefix, **values):
    wait_for(lambda: told(cluster, prefix).items() >= {name: [value] for name, value in values.items()}.items(), values)


def test_a_queue_has_whole_figures_or_none_through_a_kill(cluster):
    queue = make_queue(cluster, 3, share_give_up_action="drop")
    worker = queue.worker()
    assert worker.take() == [(0, 9, 1)]
    assert worker.acknowledge((0, 3, ACCEPT), (4, 4, REJECT), (5, 6, RELEASE)) == 0
    queue.send(100, 1)
    queue.send(1000, 2)
    wait_until_told(cluster, "queue", waiting_records=1102, held_records=3, retrying_records=2, workers=0,
                    accepted_records_total=4, given_up=1, deleted=0, compacted=0, stalled=0)
    assert worker.acknowledge((7, 9, ACCEPT)) == 0
    wait_until_told(cluster, "queue", accepted_records_total=7)
    assert re.search(r"\njobs +jobs +0 +1,102 +0 .* stopped\n", cluster.tool("top").stdout)
    assert "queue jobs: lag 1,102, held 0, workers 0" in cluster.tool("topic", "describe", "jobs", "-o", "table").stdout
    assert "queue_stalled" not in problems(cluster)

    coordinator = coordinator_of(cluster, "jobs")
    victim = next(leader for number in range(3) if (leader := cluster.leader_of("jobs", number)) is not coordinator)
    victim.kill()

    def is_told_again():
        is_down = samples(coordinator)["flotilla_cluster_brokers_live"] == 2
        found = told(cluster, "queue")
        assert (found.get("waiting_records"), found.get("accepted_records_total")) in [(None, None), ([1102], [7])]
        return is_down and "waiting_records" in found
    wait_for(is_told_again, "the figures of the new leader")
    with Client(coordinator_of(cluster, "jobs").kafka_port) as client:
        until_done(lambda: client.ask("share_group_heartbeat", 1, group_id="jobs", member_id="first",
                                      subscribed_topic_names=["jobs"]), "a member")
        wait_until_told(cluster, "queue", workers=1, waiting_records=1102)


def test_partitions_in_which_a_queue_has_not_begun_hide_no_figures(cluster):
    Queue(Brokers.of(cluster), "jobs", 3).send(10)
    cluster.tool("queue", "reset", "jobs", "-t", "jobs", "-p", 0, "--to", "beginning")
    wait_until_told(cluster, "queue", waiting_records=10)


def test_health_says_why_a_queue_stands_and_brokers_may_still_stop(cluster):
    worker = make_queue(cluster, 1, errors_deadletterqueue_topic_name="dlq.jobs").worker()
    worker.take()
    assert worker.acknowledge((0, 9, REJECT)) == 0
    assert "queue jobs of topic jobs, dead letters wait" in wait_for(lambda: problems(cluster).get("queue_stalled"), "health")
    health = cluster.brokers[1].status("/v1/health")
    assert (health["status"] == "ok") == ({each["code"] for each in health["problems"]} == {"queue_stalled"})
    wait_until_told(cluster, "queue", stalled=1, archiving_records=10)
    wait_for(lambda: len(may_stop(cluster.brokers[1])) == 3, "every broker may stop")
    assert all(broker.is_ready() for broker in cluster.brokers.values())
    cluster.create_topic("dlq.jobs", config="errors.deadletterqueue.group.enable=true")
    wait_until_told(cluster, "queue", stalled=0, dead_letters_total=10, waiting_records=0, oldest_record_age_seconds=0)
    wait_for(lambda: "queue_stalled" not in problems(cluster), "the problem ends")


def test_a_delay_topic_shows_its_target_and_what_waits(cluster):
    assert "now does not exist" in cluster.tool("topic", "create", "later", "-p", 3, "-c", "delay.target=now").stderr
    begin_s = int(time.time())
    for partition, after in enumerate(["2d", "1d", "1ms"]):
        cluster.tool("produce", "later", "--partition", partition, "--after", after, stdin="a\nb\n")
    assert "later, the topic in delay.target" in wait_for(lambda: problems(cluster).get("delay_topic_stalled"), "health")
    wait_until_told(cluster, "delay_topic", stalled=1, waiting_records=6)
    assert "stalled: the topic in" in cluster.tool("topic", "describe", "later", "-o", "table").stdout

    cluster.tool("topic", "configure", "later", "delay.paused=true")
    cluster.create_topic("now")
    wait_for(lambda: "stalled: the delay topic is paused" in cluster.tool("topic", "describe", "later", "-o", "table").stdout, "the pause")
    assert cluster.tool("consume", "now", "-e").stdout == ""
    assert cluster.tool("topic", "configure", "later", "delay.target=now", "delay.paused=false").stderr == ""
    wait_until_told(cluster, "delay_topic", stalled=0, waiting_records=4, late_seconds=0)
    shown(cluster.brokers[1], "topic", "later", lambda row: row["delay"]["waiting"] == 4)
    delay = json.loads(cluster.tool("topic", "describe", "later", "-o", "json").stdout)["delay"]
    assert (delay["target"], delay["waiting"]) == ("now", 4)
    assert begin_s <= delay["next_due_ms"] / 1000 - DAY_S < time.time() + 60
    without_port = cluster.tool("topic", "describe", "later", "-o", "table", "--admin", f"127.0.0.1:{cluster.ports.take()}")
    assert "delayed for now: waiting -" in without_port.stdout and "need the admin port" in without_port.stderr
