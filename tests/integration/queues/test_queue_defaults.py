"""With default settings a queue loses no job: not to failing workers, not to retention, and not at its beginning."""
import json
import time

import pytest

import stored_queues
from cluster import Cluster, wait_for
from conftest import show_logs
from messages import batch
from share_consumer import ACCEPT, REJECT, RELEASE, Queue, create_topic, ranges
from queues.test_backlog_view import wait_until_told
from admin.test_console_routes import ask as ask_console
from admin.test_health_of_configs import problems
from archiving.test_restore import SMALL, back_up, destroy, restore
from queues.test_share_groups import KEYS, Member, ask, offsets, reset
from transactional import Brokers, Producer, first_error, succeed

INVALID_GROUP_ID, INVALID_CONFIG, NOT_FOUND = 24, 40, 69
DAY_MS = 86400_000
OWN_KEYS = {"fault_injection": "true", "retention_check_ms": 100, "transaction_topic_partitions": 1, **KEYS}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("queue_defaults"), size=1, **OWN_KEYS)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


def unconfigured(cluster, name, configs=None):
    """Returns a queue without any config, whose topic exists."""
    brokers = Brokers.of(cluster)
    create_topic(brokers, name, configs=configs)
    return Queue.existing(brokers, name)


def begun(cluster, name, configs=None):
    queue = unconfigured(cluster, name, configs)
    Member(queue).expect(0).leave()
    return queue


def run(cluster, queue, command, *options):
    return cluster.tool("queue", command, queue.name, "-o", "json", *options).stdout


def described(cluster, queue):
    return json.loads(run(cluster, queue, "describe"))


def wait_until_described(cluster, queue, **figures):
    wait_for(lambda: described(cluster, queue).items() >= figures.items(), figures)


def wait_until_emptied(cluster, topic):
    """Polls offsets, because `flotilla consume` fails when retention overtakes it."""
    brokers = Brokers.of(cluster)
    end = brokers.end_offset(topic)
    wait_for(lambda: brokers.fetch(topic, offset=end)["log_start_offset"] == end, f"retention of {topic}")
    assert cluster.tool("consume", topic, "-e").stdout == ""


def test_the_first_retry_waits_a_second(cluster, topic_name):
    queue = begun(cluster, topic_name)
    queue.send(1)
    worker = queue.worker()
    assert worker.take() == [(0, 0, 1)]
    begin = time.monotonic()
    succeed(worker.acknowledge((0, 0, RELEASE)))
    assert worker.take() == [(0, 0, 2)] and time.monotonic() - begin > 0.99


def test_given_up_jobs_are_parked_shown_and_released(make_cluster):
    cluster = make_cluster(size=1, console_open_changes="true", **OWN_KEYS).start()
    queue = begun(cluster, "jobs")
    queue.configure(share_retry_backoff_ms=0, share_delivery_count_limit=2)
    queue.send(4)
    worker = queue.worker()
    assert worker.take() == [(0, 3, 1)]
    succeed(worker.acknowledge((0, 3, [REJECT, ACCEPT, RELEASE, RELEASE])))
    assert worker.take() == [(2, 3, 2)]
    succeed(worker.acknowledge((2, 3, RELEASE)))
    queue.brokers = Brokers.of(cluster.kill_and_restart())
    queue.send(1)
    wait_until_described(cluster, queue, parked=3, lag=1, waiting=1, accepted=1, dropped=0, dead_letters_waiting=0, obstacle=None)
    wait_until_told(cluster, "queue", parked_records=3, waiting_records=1, archiving_records=0)
    wait_for(lambda: cluster.brokers[1].metric("flotilla_share_records", 'state="parked"') == 3, "the broker's sum")
    assert "Queue jobs of topic jobs has parked 3 jobs" in wait_for(lambda: problems(cluster).get("queue_parked_jobs"), "health")
    for command in ["list"], ["describe", "jobs"]:
        shown = cluster.tool("queue", *command)
        lines = shown.stdout.splitlines()
        heading = next(index for index, line in enumerate(lines) if line.split()[-3:] == ["GIVEN", "UP", "OLDEST"])
        assert lines[heading + 1].split()[-2] == "3" and "has parked 3 messages;" in shown.stderr
    assert [(job["offset"], job["state"]) for job in map(json.loads, run(cluster, queue, "peek", "--parked").splitlines())] == [
        (0, "parked"), (2, "parked"), (3, "parked")]

    Member(queue).expect(0)
    assert cluster.tool("queue", "redrive", "jobs", "--dry-run").stdout == "would release 3 parked messages of jobs\n"
    assert ask_console(cluster.brokers[1], "/v1/redrive", {"queue": "jobs", "count": 2}).json.items() >= {"released": 2, "more": True}.items()
    wait_for(lambda: "has parked 1 message;" in cluster.tool("queue", "describe", "jobs").stderr, "the singular")
    assert [json.loads(run(cluster, queue, "redrive"))["released"] for _ in range(2)] == [1, 0]
    assert queue.worker().take() == [(0, 0, 1), (2, 4, 1)] and queue.brokers.end_offset("jobs") == 5


def test_parked_jobs_follow_a_new_config(cluster, topic_name):
    queue = begun(cluster, topic_name)
    worker = queue.worker()
    create_topic(queue.brokers, f"dlq.{topic_name}", configs={"errors.deadletterqueue.group.enable": "true"})
    for offset, (config, figure) in enumerate([({"errors_deadletterqueue_topic_name": f"dlq.{topic_name}"}, "dead_letters"),
                                               ({"share_give_up_action": "drop"}, "dropped")]):
        queue.configure(errors_deadletterqueue_topic_name="")
        queue.send(1)
        worker.take()
        succeed(worker.acknowledge((offset, offset, REJECT)))
        assert described(cluster, queue)["parked"] == 1
        queue.configure(**config)
        wait_until_described(cluster, queue, parked=0, lag=0, **{figure: 1})
    assert queue.brokers.read(f"dlq.{topic_name}") == ["job 0"]


def test_a_release_of_parked_jobs_makes_no_queue_and_resets_none(cluster, topic_name):
    queue = unconfigured(cluster, topic_name)
    queue.send(3)

    def release():
        return first_error(ask(queue, "alter_share_group_offsets", 0, group_id=queue.name, unparks_records=True, topics=[
            {"topic_name": queue.name, "partitions": [{"partition_index": 0, "start_offset": 0, "unpark_count": 9}]}]))
    assert release() == NOT_FOUND
    succeed(reset(queue, 2))
    assert release() == 0 and offsets(queue) == [(2, 1)]


def test_a_repeated_release_of_parked_jobs_releases_no_more(cluster, topic_name):
    queue = begun(cluster, topic_name)
    queue.send(5)
    worker = queue.worker()
    assert worker.take() == [(0, 4, 1)]
    succeed(worker.acknowledge((0, 4, REJECT)))

    def release(unpark_id):
        response = ask(queue, "alter_share_group_offsets", 0, group_id=queue.name, unparks_records=True, topics=[
            {"topic_name": queue.name, "partitions": [{"start_offset": -2, "unpark_count": 2, "unpark_id": unpark_id}]}])
        return response["responses"][0]["partitions"][0]["unpark_count"], described(cluster, queue)["parked"]
    assert release(7) == (2, 3)
    assert worker.take() == [(0, 1, 1)]
    succeed(worker.acknowledge((0, 1, REJECT)))
    assert [release(7), release(8), release(7), release(8)] == [(2, 5), (2, 3), (2, 3), (2, 3)]


def test_a_queue_begins_where_it_was_configured(cluster, topic_name):
    queue = unconfigured(cluster, topic_name)
    queue.send(batch(["earlier"], first_timestamp=int(time.time() * 1000) - 1000))
    cluster.tool("queue", "configure", queue.name, "share.delivery.count.limit=3")
    queue.send(2)
    cluster.tool("queue", "configure", queue.name, "share.delivery.count.limit=4")
    Member(queue).expect(0)
    assert queue.worker().take() == [(1, 2, 1)]


def test_a_configured_queue_gets_later_jobs_whatever_their_timestamps(make_cluster):
    cluster = make_cluster(size=1, **OWN_KEYS).start()
    jobs = unconfigured(cluster, "jobs", {"retention.ms": "-1"})
    past_ms = int(time.time() * 1000) - DAY_MS
    for name, first_timestamp in ("first", past_ms), ("second", -1), ("third", past_ms):
        jobs.send(batch([f"before {name}"], first_timestamp=first_timestamp))
        cluster.tool("queue", "configure", name, "share.delivery.count.limit=3")
    jobs.send(batch(["backdated"], first_timestamp=past_ms))
    jobs.send(batch(["present"]))
    cluster.tool("fault", "clean", "jobs")
    cluster.kill_and_restart()
    sent = ["before second", "before third", "backdated", "present"]
    for skipped, name in enumerate(["first", "second", "third"]):
        assert cluster.tool("consume", "jobs", "--share", name, "-e").stdout.splitlines() == sent[skipped:]


def test_a_queue_gets_the_first_jobs_of_a_topic_that_it_has_awaited(cluster, topic_name):
    awaiting = Queue.__new__(Queue)
    awaiting.brokers, awaiting.name = Brokers.of(cluster), topic_name
    member = Member(awaiting)
    assert member.beat() == []
    queue = unconfigured(cluster, topic_name)
    queue.send(2)
    member.expect(0)
    assert queue.worker().take() == [(0, 1, 1)]


def test_workers_get_no_jobs_of_an_aborted_transaction(cluster, topic_name):
    queue = begun(cluster, topic_name)
    producer = Producer(queue.brokers, queue.name, protocol=2).init()
    for end in (producer.abort, producer.commit):
        producer.send(queue.name, ["job"])
        end()
    assert queue.worker().take() == [(2, 2, 1)]


def test_a_queue_whose_id_no_hold_could_name_is_refused(cluster, topic_name):
    queue = unconfigured(cluster, topic_name)
    queue.name = "q" * 401
    assert ask(queue, "share_group_heartbeat", 1, group_id=queue.name, member_id="anna",
               subscribed_topic_names=[topic_name])["error_code"] == INVALID_GROUP_ID


def pass_days(cluster, days):
    cluster.tool("fault", "advance-clock", "--by", f"{days}d")


def test_every_replica_keeps_unfinished_jobs_from_retention(make_cluster):
    cluster = make_cluster(**OWN_KEYS).start()
    queue = begun(cluster, "jobs", {"segment.bytes": "1024"})
    for _ in range(3):
        queue.send(batch(["x" * 1000]))
    worker = queue.worker()
    assert worker.take_offsets(3) == [(0, 1), (1, 1), (2, 1)]
    succeed(worker.acknowledge((0, 2, [ACCEPT, REJECT, ACCEPT])))
    cluster.tool("topic", "configure", "jobs", "retention.ms=1")
    cluster.tool("fault", "clean", "jobs")
    (partition,) = json.loads(cluster.tool("topic", "describe", "jobs", "-o", "json").stdout)["partitions"]
    assert (partition["start_offset"], partition["held_by"]) == (1, "queue")
    assert "will drop them within 168 hours" in wait_for(lambda: problems(cluster).get("queue_holds_retention"), "health")

    cluster.kill_and_restart()
    cluster.tool("fault", "clean", "jobs")
    cluster.leader_of("jobs").kill()
    wait_for(lambda: cluster.tool("queue", "redrive", "jobs", check=False).returncode == 0, "the release")
    assert cluster.tool("consume", "jobs", "--share", "jobs", "-n", 1, "-F", "%o").stdout == "1\n"
    wait_until_described(cluster, queue, accepted=3, dropped=0, grace_ms=None)
    wait_until_emptied(cluster, "jobs")


def test_a_hold_ends_only_after_its_warning(make_cluster):
    cluster = make_cluster(size=1, **OWN_KEYS).start()
    used, idle, deleted = (begun(cluster, name) for name in ("used", "idle", "deleted"))
    for queue in (used, idle, deleted):
        queue.send(2)
    pass_days(cluster, 100)
    for queue in (used, idle, deleted):
        assert 6 * DAY_MS < wait_for(lambda queue=queue: described(cluster, queue)["grace_ms"], "the warning") <= 7 * DAY_MS
        assert len(queue.brokers.read(queue.name)) == 2
    cluster.brokers[1].wait_for_log("a queue keeps unfinished jobs of partition used-0 from retention")
    wait_for(lambda: cluster.brokers[1].metric("flotilla_share_overdue_partitions") == 3, "the broker's sum")
    assert 6 * 86400 < cluster.brokers[1].metric("flotilla_queue_retention_grace_seconds", 'group="used",topic="used"') <= 7 * 86400
    cluster.tool("queue", "delete", "deleted")
    wait_until_emptied(cluster, "deleted")

    for queue in (used, idle):
        cluster.tool("topic", "configure", queue.name, "segment.bytes=1024")
        queue.send(batch(["later" * 200]))
    worker = used.worker()
    worker.take_offsets(3)
    succeed(worker.acknowledge((0, 2, REJECT)))
    cluster.tool("fault", "clean", "used")
    pass_days(cluster, 8)
    wait_until_described(cluster, used, dropped_by_retention=2, parked=1)
    wait_until_described(cluster, idle, dropped_by_retention=3, grace_ms=None)
    assert described(cluster, used)["grace_ms"] > 6 * DAY_MS

    assert ranges(idle.worker().fetch()) == []
    wait_for(lambda: idle.send(1) or described(cluster, idle)["grace_ms"], "a new hold after a fetch")
    used.configure(share_retention_grace_seconds=0)
    wait_until_described(cluster, used, dropped_by_retention=3, parked=0)


def test_no_reader_holds_retention_beyond_the_bound_of_the_brokers(make_cluster):
    cluster = make_cluster(size=1, group_share_max_retention_grace_seconds=2 * 86400, **OWN_KEYS).start()
    queue = begun(cluster, "events")
    refused = cluster.tool("queue", "configure", "events", "share.retention.grace.seconds=172801", check=False)
    assert "group_share_max_retention_grace_seconds sets this bound" in refused.stderr
    queue.send(1)
    pass_days(cluster, 8)
    assert DAY_MS < wait_for(lambda: described(cluster, queue)["grace_ms"], "the warning") <= 2 * DAY_MS
    pass_days(cluster, 1)
    for name in "events", "newcomer":
        cluster.tool("queue", "reset", name, "-t", "events", "--to", "beginning")
    assert wait_for(lambda: described(cluster, queue)["grace_ms"], "the hold after the reset") <= DAY_MS
    pass_days(cluster, 1)
    wait_until_emptied(cluster, "events")


def test_a_queue_without_workers_follows_a_topic_that_is_made_anew_much_later(make_cluster):
    cluster = make_cluster(size=1, **OWN_KEYS).start()
    queue = begun(cluster, "jobs")
    cluster.tool("group", "reset-offsets", "witness", "-t", "jobs", "--to", "end")
    cluster.tool("topic", "delete", "jobs", "--yes")
    pass_days(cluster, 8)
    wait_for(lambda: "witness" not in cluster.tool("group", "list").stdout, "the expiry of other groups")
    queue = unconfigured(cluster, "jobs", {"retention.ms": "-1"})
    queue.send(2)
    wait_for(lambda: offsets(queue) == [(0, 2)], "the jobs of the new topic")


def test_dead_letters_expire_only_by_a_limit_of_their_own_topic(make_cluster):
    cluster = make_cluster(size=1, **OWN_KEYS).start()
    letters = unconfigured(cluster, "dlq.jobs")
    letters.send(1)
    cluster.tool("topic", "configure", "dlq.jobs", "errors.deadletterqueue.group.enable=true")
    pass_days(cluster, 8)
    cluster.tool("topic", "configure", "dlq.jobs", "retention.bytes=100GB")
    resource = {"resource_type": 2, "resource_name": "dlq.jobs"}
    cluster.tool("topic", "configure", "dlq.jobs", "errors.deadletterqueue.group.enable=false")
    assert first_error(ask(letters, "alter_configs", 2, resources=[
        {**resource, "configs": [{"name": "retention.bytes", "value": "-1"}]}])) == INVALID_CONFIG
    (result,) = ask(letters, "describe_configs", 4, resources=[{**resource, "configuration_keys": ["retention.ms"]}])["results"]
    assert [config["value"] for config in result["configs"]] == ["-1"]
    cluster.tool("fault", "clean", "dlq.jobs")
    assert cluster.tool("consume", "dlq.jobs", "-e").stdout == "job 0\n"
    cluster.tool("topic", "configure", "dlq.jobs", "retention.ms=7d")
    cluster.tool("fault", "clean", "dlq.jobs")
    assert cluster.tool("consume", "dlq.jobs", "-e").stdout == ""


def test_a_restored_parked_job_outlasts_its_retention(make_cluster, tmp_path):
    old = make_cluster(archive_url=f"file://{tmp_path}/archive", **SMALL).start()
    stored_queues.fill_parked(old, Brokers.of(old))
    back_up(old)
    destroy(old)
    new = make_cluster(**SMALL | {"retention_check_ms": 100}).start()
    restore(new, tmp_path / "archive", "--expired", "delete")
    wait_for(lambda: "past their retention" in new.tool("queue", "describe", "parked").stderr, "the hold")
    stored_queues.check_parked(new)
