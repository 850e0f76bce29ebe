"""Checks that a queue accounts for every job, that failed jobs hold up no others, and the order of keys."""
import concurrent.futures

import pytest

from cluster import Cluster, wait_for
from conftest import show_logs
from messages import batch
from share_consumer import ACCEPT, GAP, REJECT, RELEASE, Queue, create_topic, ranges
from queues.test_share_fetch import CONSENT
from queues.test_share_groups import KEYS, Member, ask, offsets, reset
from transactional import Brokers, Producer, first_error, succeed

COUNTS = ("lag", "acquired", "retrying", "archiving", "parked", "accepted", "dead_letters", "dropped_by_attempts", "dropped_by_retention",
          "dropped_by_compaction", "skipped", "obstacle")
TOPIC_MISSING, NEEDS_KEY, TOO_MANY_RETRIES = 1, 5, 8
HOUR_MS = 3600_000


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("share_outcomes"), size=1, transaction_topic_partitions=1, compaction_check_ms=100, **KEYS)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


@pytest.fixture
def make_queue(cluster, topic_name):
    def make(**configs):
        queue = Queue(Brokers.of(cluster), topic_name, **configs)
        succeed(reset(queue, 0))
        return queue
    return make


def counts(queue):
    """Returns the numbers of the first partition that are not 0."""
    (group,) = ask(queue, "describe_share_group_offsets", 1, with_progress=True, groups=[{"group_id": queue.name, "topics": None}])["groups"]
    return {name: number for name in COUNTS if (number := group["topics"][0]["partitions"][0][name])}


def restart(cluster, queue):
    queue.brokers = Brokers.of(cluster.kill_and_restart())


def work(worker, count, verdict):
    """Acknowledges so many jobs, and returns their offsets."""
    done = []
    while len(done) < count:
        taken = worker.take()
        succeed(worker.acknowledge(*[(first, last, [verdict(each) for each in range(first, last + 1)]) for first, last, _ in taken]))
        done += [each for first, last, _ in taken for each in range(first, last + 1)]
    return done


def test_each_outcome_is_counted_and_outlasts_a_restart(cluster, make_queue):
    queue = make_queue(share_give_up_action="drop")
    producer = Producer(queue.brokers, queue.name, protocol=2).init()
    producer.send(queue.name, ["aborted"])
    producer.abort()
    wait_for(lambda: queue.brokers.end_offset(queue.name) == 2, "the marker")
    queue.send(10)
    worker = queue.worker()
    assert worker.take() == [(2, 11, 1)]
    succeed(worker.acknowledge((2, 5, ACCEPT), (6, 8, REJECT), (9, 9, GAP)))
    succeed(first_error(queue.brokers.ask((queue.name, 0), "delete_records", 2, timeout_ms=10000, topics=[
        {"name": queue.name, "partitions": [{"offset": 11}]}])))
    expected = {"lag": 1, "acquired": 1, "accepted": 4, "dropped_by_attempts": 3, "dropped_by_compaction": 1, "dropped_by_retention": 1,
                "skipped": 2}
    assert counts(queue) == expected
    for cause in ("3 so far, because they were rejected", "1 so far, because retention", "1 so far, because compaction"):
        cluster.brokers[1].wait_for_log(f"a queue has dropped jobs of partition {queue.name}-0, {cause}")
    restart(cluster, queue)
    del expected["acquired"]
    wait_for(lambda: counts(queue) == expected, "the same counts, without the lock of a worker that is no member")


def test_a_rejected_job_that_compaction_removes_counts_as_dropped(cluster, make_queue, topic_name):
    queue = make_queue(errors_deadletterqueue_topic_name=f"dlq.{topic_name}")
    cluster.tool("topic", "configure", queue.name, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
    queue.send(batch(["old"], key=b"k"))
    work(queue.worker(), 1, lambda _: REJECT)
    wait_for(lambda: queue.send(batch(["new"], key=b"k")) or "old" not in queue.brokers.read(queue.name), "the compaction")
    create_topic(queue.brokers, f"dlq.{topic_name}", configs=CONSENT)
    wait_for(lambda: counts(queue).get("dropped_by_compaction") == 1, "the drop")


@pytest.mark.parametrize("has_member", [False, True])
def test_added_partitions_and_a_topic_that_is_made_anew_begin_at_their_first_job(cluster, make_queue, has_member):
    queue = make_queue(share_auto_offset_reset="latest")
    if has_member:
        Member(queue).expect(0)
    succeed(first_error(queue.brokers.ask((queue.name, 0), "create_partitions", 3, timeout_ms=10000, topics=[
        {"name": queue.name, "count": 2, "assignments": None}])))
    queue.send(3, 1)
    wait_for(lambda: offsets(queue) == [(0, 0), (0, 3)], "the jobs of the added partition")
    cluster.tool("topic", "delete", queue.name, "--yes")
    restart(cluster, queue)
    create_topic(queue.brokers, queue.name)
    queue.send(2)
    wait_for(lambda: offsets(queue) == [(0, 2)], "the jobs of the new topic")


def test_partitions_that_a_first_reset_leaves_out_are_no_added_ones(cluster, make_queue):
    queue = make_queue(partitions=3, share_auto_offset_reset="latest")
    for partition in range(3):
        queue.send(2, partition)
    restart(cluster, queue)
    assert offsets(queue) == [(0, 2)]
    Member(queue).expect(0, 1, 2)
    assert offsets(queue) == [(0, 2), (2, 0), (2, 0)]


def test_jobs_in_back_off_hold_up_no_others_and_take_a_corrected_config(cluster, make_queue):
    queue = make_queue(share_retry_backoff_ms=HOUR_MS, share_partition_max_record_locks=100)
    for _ in range(40):
        queue.send(1000)
    assert work(queue.worker(), 40000, lambda offset: RELEASE if offset % 2 else ACCEPT) == list(range(40000))
    restart(cluster, queue)
    assert counts(queue) == {"lag": 20000, "retrying": 20000, "accepted": 20000}
    assert ranges(queue.worker().fetch()) == []
    queue.configure(share_retry_backoff_ms=0, share_partition_max_record_locks=2000)
    assert sorted(work(queue.worker(), 20000, lambda _: ACCEPT)) == list(range(1, 40000, 2))
    assert counts(queue) == {"accepted": 40000}


def test_letters_that_cannot_be_written_hold_up_neither_jobs_nor_other_letters(cluster, make_queue, topic_name):
    dead = f"dlq.{topic_name}"
    queue = make_queue(errors_deadletterqueue_topic_name=dead, errors_deadletterqueue_copy_record_enable="true",
                       share_partition_max_record_locks=100)
    for _ in range(3):
        queue.send(600)
    queue.send(batch(["keyed"], key=b"k"))
    work(queue.worker(), 1801, lambda _: REJECT)
    assert counts(queue) == {"lag": 1801, "archiving": 1801, "obstacle": TOPIC_MISSING}
    create_topic(queue.brokers, dead, configs={**CONSENT, "cleanup.policy": "compact"})
    wait_for(lambda: counts(queue) == {"lag": 1800, "archiving": 1800, "dead_letters": 1, "obstacle": NEEDS_KEY}, "the letter with a key")
    cluster.tool("topic", "configure", dead, "cleanup.policy=delete")
    wait_for(lambda: counts(queue) == {"dead_letters": 1801}, "the other letters")
    assert queue.brokers.end_offset(dead) == 1801


def test_a_job_waits_for_the_earlier_ones_of_its_key_alone(cluster, make_queue):
    queue = make_queue(share_ordering="key")
    for key in (b"slow", b"quick", None):
        queue.send(batch(["first", "second", "third"], key=key, compress=True))
    worker = queue.worker()
    assert worker.take() == [(0, 0, 1), (3, 3, 1), (6, 8, 1)]
    succeed(worker.acknowledge((3, 3, ACCEPT), (6, 8, ACCEPT)))
    assert worker.take() == [(4, 4, 1)]
    succeed(worker.acknowledge((0, 0, RELEASE), (4, 4, REJECT)))
    restart(cluster, queue)
    worker = queue.worker()
    assert worker.take() == [(0, 0, 2), (5, 5, 1)]
    queue.configure(share_ordering="none")
    assert worker.take() == [(1, 2, 1)]


def test_a_key_in_back_off_that_fills_the_window_is_reported(make_queue):
    queue = make_queue(share_ordering="key", share_retry_backoff_ms=HOUR_MS, share_partition_max_record_locks=100)
    queue.send(batch(["job"] * 100, key=b"slow"))
    queue.send(batch(["job"], key=b"quick"))
    assert work(queue.worker(), 2, lambda offset: ACCEPT if offset else RELEASE) == [0, 100]
    assert "obstacle" not in counts(queue)
    queue.send(batch(["job"] * 2, key=b"slow"))
    wait_for(lambda: counts(queue).get("obstacle") == TOO_MANY_RETRIES, "the report")


def test_the_order_covers_earlier_retries_and_takes_a_corrected_back_off(make_queue):
    queue = make_queue(share_retry_backoff_ms=HOUR_MS)
    queue.send(batch(["first"], key=b"slow"))
    worker = queue.worker()
    work(worker, 1, lambda _: RELEASE)
    queue.configure(share_ordering="key")
    for key in (b"slow", b"quick"):
        queue.send(batch(["job"], key=key))
    assert worker.take() == [(2, 2, 1)]
    queue.configure(share_retry_backoff_ms=0)
    assert worker.take() == [(0, 0, 2)]


def test_an_ordered_queue_hands_out_no_gaps_of_a_compacted_batch(cluster, make_queue):
    queue = make_queue(share_ordering="key")
    cluster.tool("topic", "configure", queue.name, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
    queue.send(batch(["old"] * 2999 + ["new"], key=b"many"))
    queue.send(batch(["old"] * 9 + ["new"], key=b"few"))
    wait_for(lambda: queue.send(batch(["later"], key=b"k")) or "old" not in queue.brokers.read(queue.name), "the compaction")
    assert work(queue.worker(), 2, lambda _: ACCEPT)[:2] == [2999, 3009]
    assert counts(queue)["dropped_by_compaction"] >= 3008


def begin_with_a_gap(cluster, queue):
    """Lets compaction empty the segment with the offsets 0 to 4 of partition 0."""
    cluster.tool("topic", "configure", queue.name, "cleanup.policy=compact", "segment.bytes=14", "min.cleanable.dirty.ratio=0")
    queue.send(batch(["old"] * 5, key=b"k"))
    queue.send(batch(["new"], key=b"k"))
    queue.send(batch(["last"], key=b"other"))
    wait_for(lambda: "old" not in queue.brokers.read(queue.name), "the compaction")


def test_a_gap_in_one_partition_drops_no_job_of_another(cluster, topic_name):
    queue = Queue(Brokers.of(cluster), topic_name, partitions=8)
    begin_with_a_gap(cluster, queue)
    for partition in range(1, 8):
        for number in range(7):
            queue.send(batch(["job"], key=b"%d" % number), partition)
    worker, taken = queue.worker(), {partition: [] for partition in range(8)}

    def has_the_last_jobs():
        for partition in worker.fetch(max_wait_ms=100):
            taken[partition["partition_index"]] += [offset for first, last, _ in ranges([partition]) for offset in range(first, last + 1)]
        return all(6 in offsets for offsets in taken.values())

    wait_for(has_the_last_jobs, "the last job of each partition")
    assert taken == {0: [5, 6], **{partition: list(range(7)) for partition in range(1, 8)}}


def test_a_fetch_that_waits_for_more_bytes_behind_a_gap_ends_when_they_come(cluster, make_queue):
    queue = make_queue()
    begin_with_a_gap(cluster, queue)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        fetch = pool.submit(queue.worker().fetch, max_wait_ms=30000, min_bytes=2000, max_records=20)
        wait_for(lambda: cluster.brokers[1].metric("flotilla_share_waiting_fetches") > 0, "the fetch")
        queue.send(batch(["more" * 25] * 100, key=b"more"))
        assert ranges(fetch.result())[0][0] == 5


def test_last_attempts_leave_every_second_fetch_to_new_jobs(make_queue):
    queue = make_queue(share_delivery_count_limit=3, share_retry_backoff_ms=HOUR_MS)
    queue.send(600)
    worker = queue.worker()
    work(worker, 600, lambda _: RELEASE)
    queue.configure(share_retry_backoff_ms=0)
    assert [worker.take(), worker.take()] == [[(0, 511, 2)], [(512, 599, 2)]]
    queue.configure(share_retry_backoff_ms=HOUR_MS)
    succeed(worker.acknowledge((0, 599, RELEASE)))
    queue.configure(share_retry_backoff_ms=0)
    queue.send(100)
    assert [worker.take() for _ in range(3)] == [[(0, 0, 3)], [(600, 699, 1)], [(1, 1, 3)]]


def test_due_retries_leave_half_of_a_small_window_to_new_jobs(make_queue):
    queue = make_queue(share_partition_max_record_locks=100, share_retry_backoff_ms=HOUR_MS)
    queue.send(200)
    worker = queue.worker()
    work(worker, 200, lambda _: RELEASE)
    queue.configure(share_retry_backoff_ms=0)
    queue.send(1)
    assert (200, 200, 1) in worker.take() + worker.take()


def test_an_ordered_queue_passes_a_gap_that_compaction_makes_behind_a_held_job(cluster, make_queue):
    queue = make_queue(share_ordering="key")
    queue.send(batch(["old", "old", "new"], key=b"k"))
    worker = queue.worker()
    assert worker.take() == [(0, 0, 1)]
    cluster.tool("topic", "configure", queue.name, "cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0")
    wait_for(lambda: queue.send(batch(["later"], key=b"z")) or "old" not in queue.brokers.read(queue.name), "the compaction")
    succeed(worker.acknowledge((0, 0, ACCEPT)))
    assert worker.take(max_records=1) == [(2, 2, 1)]
