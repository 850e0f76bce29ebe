"""Checks the data path of share groups: acquiring, acknowledging, retries and dead letters, also across a change of leader."""
import base64
import concurrent.futures
import random
import signal
import time

import pytest

from cluster import Cluster, wait_for
from conftest import show_logs
from messages import batch
from share_consumer import ACCEPT, REJECT, RELEASE, RENEW, Queue, Worker, create_topic, letters, ranges
from transactional import Brokers, Producer, decode, first_error, succeed

NOT_LEADER, INVALID_REQUEST, UNKNOWN_TOPIC_ID, INVALID_RECORD_STATE, NO_SESSION, WRONG_EPOCH = 6, 42, 100, 121, 122, 123
POLICY_VIOLATION, TOO_MANY_SESSIONS = 44, 133
KEYS = {"share_topic_partitions": 1, "transaction_topic_partitions": 1, "group_share_min_record_lock_duration_ms": 1,
        "group_share_min_partition_max_record_locks": 1, "leader_balance": "false"}
CONSENT = {"errors.deadletterqueue.group.enable": "true"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("share_fetch"), size=1, tls=False, **KEYS)
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


@pytest.fixture
def make_queue(cluster, topic_name):
    return lambda **configs: Queue(Brokers.of(cluster), topic_name, **configs)


def test_a_fetch_takes_whole_batches_or_exactly_its_limit(make_queue):
    queue = make_queue()
    for _ in range(4):
        queue.send(10)
    first, second = queue.worker(), queue.worker()
    assert first.take(max_records=15, version=1) == [(0, 19, 1)]
    fetched = second.fetch(max_records=3, share_acquire_mode=1)
    assert ranges(fetched) == [(20, 22, 1)]
    assert [each.offset for each in decode(fetched[0]["records"])] == [20]
    fetched = first.fetch((0, 19, ACCEPT), max_bytes=1)
    assert (fetched[0]["acknowledge_error_code"], ranges(fetched)) == (0, [(23, 29, 1)])


@pytest.mark.parametrize("partitions", [2, 8])
def test_min_bytes_counts_all_partitions_together(make_queue, partitions):
    queue = make_queue(partitions=partitions)
    for partition in range(partitions):
        queue.send(batch(["j" * 1000]), partition)
    worker, deadline = queue.worker(), time.monotonic() + 30
    assert ranges(worker.fetch(min_bytes=1000 * partitions, max_wait_ms=30000))
    assert time.monotonic() < deadline


def test_min_bytes_does_not_count_jobs_that_another_worker_has_taken(make_cluster):
    cluster = make_cluster(size=1, shards=1, share_topic_partitions=1).start()
    queue = Queue(Brokers.of(cluster), "q", partitions=2)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        fetch, other = pool.submit(queue.worker().fetch, min_bytes=1000, max_wait_ms=30000), queue.worker()
        wait_for(lambda: cluster.brokers[1].metric("flotilla_share_waiting_fetches") > 0, "the fetch")
        for partition in (0, 1):
            queue.send(batch(["j" * 600]), partition)
            assert other.take() == [(0, 0, 1)]
        queue.send(batch(["j" * 1000]))
        assert ranges(fetch.result()) == [(1, 1, 1)]


def test_a_small_job_is_delivered_while_another_shard_fills_every_fetch(make_cluster):
    queue = Queue(Brokers.of(make_cluster(size=1, shards=2, share_topic_partitions=1).start()), "q", partitions=2)
    worker = queue.worker()
    queue.send(1, 1)
    assert worker.take() == [(0, 0, 1)]
    queue.send(1)

    def has_small_job():
        queue.send(batch(["j" * 1000]), 1)
        return any(ranges([each]) for each in worker.fetch(min_bytes=1000, max_wait_ms=500) if each["partition_index"] == 0)

    wait_for(has_small_job, "the job of the quiet partition")


def test_a_session_goes_on_after_one_of_its_topics_is_deleted(make_queue):
    queue = make_queue()
    other_id = create_topic(queue.brokers, f"{queue.name}-other")
    worker = queue.worker()
    succeed(worker.ask("share_fetch", topics=[{"topic_id": other_id, "partitions": [{}]}])["error_code"])
    succeed(first_error(worker.client.ask("delete_topics", 5, topic_names=[f"{queue.name}-other"], timeout_ms=60000)))
    queue.send(2)
    assert worker.take() == [(0, 1, 1)]
    assert [each["error_code"] for each in worker.fetch()] == [UNKNOWN_TOPIC_ID]


def test_wrong_acknowledgements_change_nothing(make_queue):
    queue = make_queue()
    queue.send(10)
    worker, other = queue.worker(), queue.worker()
    assert worker.take(max_records=5, share_acquire_mode=1) == [(0, 4, 1)]
    assert other.take() == [(5, 9, 1)]
    assert worker.acknowledge((0, 0, ACCEPT), (5, 5, ACCEPT)) == INVALID_RECORD_STATE
    for wrong in ([(0, 10, ACCEPT)], [(1, 1, ACCEPT), (0, 0, ACCEPT)], [(0, 0, 5)], [(0, 2, [ACCEPT] * 2)], [(0, 0, RENEW)]):
        assert worker.acknowledge(*wrong) == INVALID_REQUEST
    assert worker.acknowledge((0, 4, [RELEASE, ACCEPT, RENEW, REJECT, ACCEPT]), is_renew_ack=True) == 0
    assert worker.acknowledge((1, 1, ACCEPT)) == INVALID_RECORD_STATE
    assert other.take() == [(0, 0, 2)]
    queue.configure(share_renew_acknowledge_enable="false")
    assert worker.acknowledge((2, 2, RENEW), is_renew_ack=True) == INVALID_RECORD_STATE


def test_a_session_counts_its_requests_and_releases_its_records_at_the_end(make_queue):
    queue = make_queue()
    queue.send(3)
    worker = queue.worker()
    assert worker.acknowledge() == WRONG_EPOCH
    assert worker.acknowledge(share_session_epoch=1) == NO_SESSION
    assert worker.ask("share_fetch", topics=worker.topics([(0, 0, ACCEPT)]))["error_code"] == INVALID_REQUEST
    assert worker.take() == [(0, 2, 1)]
    assert worker.acknowledge(share_session_epoch=worker.epoch + 1) == WRONG_EPOCH
    assert worker.ask("share_fetch", is_renew_ack=True, max_records=1)["error_code"] == INVALID_REQUEST
    assert worker.acknowledge((0, 0, ACCEPT), share_session_epoch=-1) == 0
    assert worker.acknowledge() == NO_SESSION
    crashing = queue.worker()
    with crashing.client:
        assert crashing.take() == [(1, 2, 2)]
    assert queue.worker().take() == [(1, 2, 3)]


def test_a_session_serves_every_connection_of_its_member(make_queue):
    queue = make_queue(share_record_lock_duration_ms=60000)
    worker = queue.worker()
    port, opener = queue.brokers.port_of((queue.name, 0)), worker.client
    queue.send(1)
    assert worker.take() == [(0, 0, 1)]
    for offset in range(12):  # so many connections meet every shard
        with queue.brokers.connect(port) as worker.client:
            assert worker.acknowledge(share_session_epoch=worker.epoch + 1) == WRONG_EPOCH
            assert worker.acknowledge((offset, offset, ACCEPT)) == 0
            queue.send(1)
            unnamed = wait_for(lambda: worker.ask("share_fetch", max_records=9, min_bytes=1, max_wait_ms=500)["responses"], "a record")
            assert ranges(unnamed[0]["partitions"]) == [(offset + 1, offset + 1, 1)]
    with opener:
        pass
    assert queue.worker().take() == [(12, 12, 2)]
    worker.client = queue.brokers.connect(port)
    assert worker.acknowledge() == NO_SESSION


@pytest.mark.parametrize("last_words", [[], [(0, 0, RELEASE)]])
def test_a_fetch_that_outlives_its_session_keeps_no_records(make_queue, last_words):
    queue = make_queue(share_record_lock_duration_ms=3600000)
    worker = queue.worker()
    queue.send(1)
    assert worker.take() == [(0, 0, 1)]
    waiting, worker.client = worker.client, queue.worker().client
    waiting.post("share_fetch", 2, group_id=queue.name, member_id=worker.member, share_session_epoch=worker.epoch,
                 max_records=9, min_bytes=1, max_wait_ms=30000)
    worker.epoch += 1
    wait_for(lambda: worker.acknowledge() == 0, "the fetch has used its epoch")
    assert worker.acknowledge(*last_words, share_session_epoch=-1) == 0
    assert not ranges(partition for topic in waiting.take("share_fetch", 2)["responses"] for partition in topic["partitions"])
    assert queue.worker().take() == [(0, 0, 2)]


def test_the_end_of_a_session_costs_one_attempt_while_a_fetch_begins(make_queue):
    queue = make_queue(share_record_lock_duration_ms=3600000)
    closing = queue.worker().client
    for offset in range(100):
        worker, heir = queue.worker(), queue.worker()
        queue.send(1)
        assert worker.take() == [(offset, offset, 1)]
        session = {"group_id": queue.name, "member_id": worker.member}
        worker.client.post("share_fetch", 2, share_session_epoch=worker.epoch, max_records=9, min_bytes=1, max_wait_ms=20, **session)
        assert closing.ask("share_acknowledge", 2, share_session_epoch=-1, **session)["error_code"] == 0
        assert not ranges(partition for topic in worker.client.take("share_fetch", 2)["responses"] for partition in topic["partitions"])
        assert heir.take() == [(offset, offset, 2)]
        assert heir.acknowledge((offset, offset, ACCEPT)) == 0


def test_a_close_that_meets_the_members_next_session_leaves_no_job_locked(make_cluster):
    queue = Queue(Brokers.of(make_cluster(size=1, shards=4, share_topic_partitions=1).start()), "q", share_record_lock_duration_ms=3600000)
    clients = [queue.worker().client for _ in range(4)]
    for offset in range(200):
        worker, heir = queue.worker(), queue.worker()
        queue.send(1)
        assert worker.take() == [(offset, offset, 1)]
        session = {"group_id": queue.name, "member_id": worker.member}
        closing, opening = random.Random(offset).sample(clients, 2)
        closing.post("share_acknowledge", 2, share_session_epoch=-1, **session)
        opening.ask("share_fetch", 2, share_session_epoch=0, max_records=0, **session)
        closing.take("share_acknowledge", 2)
        opening.ask("share_acknowledge", 2, share_session_epoch=-1, **session)
        assert heir.take() == [(offset, offset, 2)]
        assert heir.acknowledge((offset, offset, ACCEPT)) == 0


def test_a_session_that_moves_between_shards_keeps_the_records_of_its_waiting_fetch(make_queue):
    queue = make_queue(share_record_lock_duration_ms=3600000)
    worker = queue.worker()
    queue.send(1)
    assert worker.take() == [(0, 0, 1)]
    assert worker.acknowledge((0, 0, ACCEPT)) == 0
    session = {"group_id": queue.name, "member_id": worker.member, "topics": worker.topics([])}
    waiting, *others = (queue.worker().client for _ in range(5))
    for offset in range(1, 100):
        worker.epoch = 0
        worker.fetch(max_records=0)
        waiting.post("share_fetch", 2, share_session_epoch=1, max_records=1, min_bytes=1, max_wait_ms=30000, **session)
        worker.epoch = 2
        wait_for(lambda: worker.acknowledge() == 0, "the fetch has used its epoch")
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            fetch = pool.submit(lambda: (queue.send(1), waiting.take("share_fetch", 2)))
            while not fetch.done():
                for client in others:
                    assert client.ask("share_fetch", 2, share_session_epoch=0, max_records=0, **session)["error_code"] == 0
        fetch.result()
        worker.epoch = 0
        worker.fetch(max_records=0)
        assert worker.acknowledge((offset, offset, ACCEPT)) == 0


def test_a_member_that_opens_two_sessions_at_once_keeps_one(make_cluster):
    cluster = make_cluster(size=1, tls=False, **KEYS).start()
    queue = Queue(Brokers.of(cluster), "jobs")
    worker = queue.worker()
    clients = [queue.worker().client for _ in range(4)]
    broker = cluster.brokers[1]
    for number in range(100):
        broker.pause()  # so that its shards read the requests at the same time
        for client in clients:
            client.post("share_fetch", 2, group_id=queue.name, member_id=f"member-{number}", topics=worker.topics([]), share_session_epoch=0, max_records=0)
        broker.process.send_signal(signal.SIGCONT)
        assert [client.take("share_fetch", 2)["error_code"] for client in clients] == [0] * 4
    wait_for(lambda: broker.metric("flotilla_share_sessions") == 100, "one session for each member")


def test_a_session_that_is_opened_again_keeps_its_records_and_leaves_its_old_connection(make_cluster):
    cluster = make_cluster(size=1, tls=False, share_sessions_max=1, **KEYS).start()
    queue = Queue(Brokers.of(cluster), "jobs", share_record_lock_duration_ms=60000)
    worker = queue.worker()
    queue.send(12)
    assert worker.take() == [(0, 11, 1)]
    for offset in range(11):
        with worker.client:
            worker.client, worker.epoch = queue.worker().client, 0
            assert ranges(worker.fetch()) == []
        assert worker.acknowledge((offset, offset, ACCEPT)) == 0
    opener, worker.client = worker.client, queue.worker().client
    with opener:
        assert worker.acknowledge(share_session_epoch=-1) == 0
        assert queue.worker().take() == [(11, 11, 2)]


def test_a_slow_record_stops_no_other_and_comes_again_after_its_lock(make_queue):
    queue = make_queue(share_partition_max_record_locks=3, share_record_lock_duration_ms=60000)
    queue.send(21)
    slow, quick = queue.worker(), queue.worker()
    assert slow.take(max_records=1, share_acquire_mode=1) == [(0, 0, 1)]
    for offset in range(1, 21, 2):
        assert quick.take(share_acquire_mode=1) == [(offset, offset + 1, 1)]
        assert quick.acknowledge((offset, offset + 1, ACCEPT)) == 0
    queue.configure(share_record_lock_duration_ms=1)
    assert slow.acknowledge((0, 0, RENEW), is_renew_ack=True) == 0
    assert quick.take() == [(0, 0, 2)]


def test_every_partition_gets_its_turn(make_queue):
    queue = make_queue(partitions=4)
    for partition in range(4):
        queue.send(100, partition)
    worker, served = queue.worker(), set()

    def all_are_served():
        fetched = worker.fetch(max_records=1, share_acquire_mode=1, max_wait_ms=500)
        assert sum(last - first + 1 for first, last, _ in ranges(fetched)) <= 1
        served.update(each["partition_index"] for each in fetched if each["acquired_records"])
        return len(served) == 4
    wait_for(all_are_served, "records of every partition")
    assert worker.epoch < 100  # before any partition is empty


def test_waiting_fetches_are_served_in_turn(cluster, make_queue):
    queue = make_queue()
    workers = [queue.worker() for _ in range(3)]
    wait_for(lambda: cluster.brokers[1].metric("flotilla_share_waiting_fetches") == 0, "the fetches of other tests to be forgotten")
    for count, worker in enumerate(workers, 1):
        worker.client.post("share_fetch", 2, group_id=queue.name, member_id=worker.member, topics=worker.topics([]),
                           max_records=1, share_acquire_mode=1, max_wait_ms=30000)
        wait_for(lambda count=count: cluster.brokers[1].metric("flotilla_share_waiting_fetches") == count, "the fetch to wait")
    queue.send(3)
    assert [ranges(worker.client.take("share_fetch", 2)["responses"][0]["partitions"]) for worker in workers] == [
        [(offset, offset, 1)] for offset in range(3)]


def test_a_client_above_its_quota_acquires_nothing(make_queue):
    queue = make_queue()
    queue.send(batch([bytes(100000)]))
    queue.send(1)
    first, second = queue.worker(), queue.worker()
    first.client.client_id = second.client.client_id = b"limited"
    succeed(first_error(queue.brokers.ask((queue.name, 0), "alter_client_quotas", 1, entries=[
        {"entity": [{"entity_type": "client-id", "entity_name": "limited"}], "ops": [{"key": "consumer_byte_rate", "value": 100}]}])))
    assert first.take(max_records=1) == [(0, 0, 1)]
    answer = second.ask("share_fetch", topics=second.topics([]), max_records=1)
    assert answer["throttle_time_ms"] > 0
    assert queue.worker().take() == [(1, 1, 1)]


def test_a_broker_bounds_its_sessions_and_states(make_cluster):
    cluster = make_cluster(size=1, tls=False, share_sessions_max=1, share_state_bytes_max=1024, **KEYS).start()
    queue = Queue(Brokers.of(cluster), "jobs", partitions=10)
    worker = queue.worker()
    wait_for(lambda: first_error(worker.fetch(max_wait_ms=500)) == POLICY_VIOLATION, "a refused state")
    cluster.brokers[1].wait_for_log("raise share_state_bytes_max; refused share group jobs")
    assert queue.worker().ask("share_fetch")["error_code"] == TOO_MANY_SESSIONS


def test_read_committed_gets_neither_aborted_records_nor_open_ones(make_queue):
    queue = make_queue(share_isolation_level="read_committed")
    producer = Producer(queue.brokers, queue.name, protocol=2).init()
    for end in (producer.abort, producer.commit):
        producer.send(queue.name, ["a", "b"])
        end()
    producer.send(queue.name, ["open"])
    worker = queue.worker()
    assert worker.take() == [(3, 4, 1)]
    assert ranges(worker.fetch()) == []
    producer.commit()
    assert worker.take() == [(6, 6, 1)]


def test_a_group_begins_by_its_config_and_follows_deletions(make_queue):
    queue = make_queue(share_auto_offset_reset="by_duration:PT1H")
    now_ms = int(time.time() * 1000)
    queue.send(batch(["old", "old", "new", "new", "new"], first_timestamp=now_ms - 4 * 1800_000 - 900_000, step_ms=1800_000))
    worker = queue.worker()
    assert worker.take(max_records=1, share_acquire_mode=1) == [(3, 3, 1)]
    queue.send(5)
    succeed(first_error(queue.brokers.ask((queue.name, 0), "delete_records", 2, timeout_ms=10000, topics=[
        {"name": queue.name, "partitions": [{"offset": 7}]}])))
    assert worker.take() == [(7, 9, 1)]
    assert worker.acknowledge((3, 3, RELEASE)) == 0
    succeed(first_error(queue.brokers.ask((queue.name, 0), "delete_topics", 5, timeout_ms=10000, topic_names=[queue.name])))
    wait_for(lambda: worker.acknowledge((7, 9, ACCEPT)) == UNKNOWN_TOPIC_ID, "the topic to be gone")


def test_dead_letters_wait_for_their_topic(cluster, make_queue, topic_name):
    dead, broker = f"dlq.{topic_name}", cluster.brokers[1]
    queue = make_queue(errors_deadletterqueue_topic_name=dead, errors_deadletterqueue_copy_record_enable="true",
                       share_delivery_count_limit=2, share_retry_backoff_ms=20)
    sent_ms = int(time.time() * 1000)
    queue.send(batch(["a", "b", "c"], key=b"k", compress=True, first_timestamp=sent_ms, headers={"trace": "t", "__dlq.errors.old": "x"}))
    worker = queue.worker()
    assert worker.take() == [(0, 2, 1)]
    assert worker.acknowledge((0, 2, [REJECT, ACCEPT, RELEASE])) == 0
    assert worker.take() == [(2, 2, 2)]
    assert worker.acknowledge((2, 2, RELEASE)) == 0
    broker.wait_for_log(f"because topic {dead} does not take them: create it")
    wait_for(lambda: broker.metric("flotilla_share_records", 'state="archiving"') == 2, "two records to wait")
    assert broker.metric("flotilla_share_oldest_record_age_seconds") > 0
    create_topic(queue.brokers, dead, configs=CONSENT)
    wait_for(lambda: queue.brokers.end_offset(dead) == 2, "the dead letters")
    origin = {"topic": queue.name, "partition": "0", "group": queue.name, "timestamp": str(sent_ms), "copy": "record",
              "topic.id": base64.urlsafe_b64encode(queue.id).decode().rstrip("=")}
    expected = [(b"a", {"offset": "0", "delivery.count": "1", "message": "Offset rejected by client."}),
                (b"c", {"offset": "2", "delivery.count": "2", "message": "Offset delivery count exceeded the threshold."})]
    assert letters(queue.brokers.fetch(dead)["records"]) == [
        (b"k", value, {"trace": "t", **{f"__dlq.errors.{name}": text for name, text in {**origin, **more}.items()}})
        for value, more in expected]


def test_a_large_letter_keeps_its_compression_and_holds_up_no_other(cluster, make_queue, topic_name):
    dead = f"dlq.{topic_name}"
    queue = make_queue(errors_deadletterqueue_topic_name=dead, errors_deadletterqueue_copy_record_enable="true")
    create_topic(queue.brokers, dead, configs={**CONSENT, "max.message.bytes": "5000"})
    values = [b"small", b"x" * 3000, b"y" * 2_000_000, bytes(17 << 20), b"behind"]
    queue.send(batch(values, compress=True))
    queue.send(batch([b"z" * 6000]))
    worker = queue.worker()
    assert worker.take() == [(0, 5, 1)]
    assert worker.acknowledge((0, 5, REJECT)) == 0
    wait_for(lambda: queue.brokers.end_offset(dead) == 5, "the letters")
    stored = queue.brokers.fetch(dead)["records"]
    assert len(stored) < 12000
    assert [value for _, value, _ in letters(stored)] == [*values[:3], b"behind", b"z" * 6000]
    cluster.brokers[1].wait_for_log("some exceed 16 MiB, so raise its max.message.bytes")
    cluster.tool("topic", "configure", dead, f"max.message.bytes={18 << 20}")
    wait_for(lambda: queue.brokers.end_offset(dead) == 6, "the largest letter")
    assert letters(queue.brokers.fetch(dead, offset=5)["records"])[0][1] == values[3]


@pytest.mark.parametrize("compress", [False, True])
def test_a_worker_that_takes_few_records_of_a_batch_receives_only_these(make_queue, compress):
    queue = make_queue()
    queue.send(batch([f"job {number}" for number in range(2000)], compress=compress))
    worker = queue.worker()
    assert worker.take(max_records=1, share_acquire_mode=1) == [(0, 0, 1)]
    (received,) = decode(worker.fetch(max_records=2, share_acquire_mode=1)[0]["records"])
    assert [(record.offset, record.value) for record in received.records] == [(1, b"job 1"), (2, b"job 2")]


def test_the_state_of_a_deleted_topic_is_removed_and_a_topic_of_its_name_begins_anew(make_cluster):
    cluster = make_cluster(size=1, tls=False, **KEYS).start()
    brokers = Brokers.of(cluster)
    old, kept = Queue(brokers, "jobs"), Queue(brokers, "kept")
    for queue in (old, kept):
        queue.send(3)
        worker = queue.worker()
        assert worker.take() == [(0, 2, 1)]
        assert worker.acknowledge((0, 2, [ACCEPT, RELEASE, ACCEPT])) == 0
    cluster.tool("topic", "delete", "jobs", "--yes")
    kept.brokers = brokers = Brokers.of(cluster.kill_and_restart())
    new = Queue(brokers, "jobs")
    new.send(3)
    assert new.worker().take() == [(0, 2, 1)]

    def topics_with_a_state():
        newest = {record.key: record.value for record in brokers.records("__share_group_state")}
        return {key[-20:-4] for key, value in newest.items() if value is not None}

    wait_for(lambda: topics_with_a_state() == {new.id, kept.id}, "a tombstone for the state of the deleted topic alone")
    assert kept.worker().take() == [(1, 1, 2)]


def test_the_next_leader_knows_what_was_acknowledged_and_the_old_one_delivers_nothing(make_cluster):
    cluster = make_cluster(tls=False, **KEYS).start()
    queue = Queue(Brokers.of(cluster), "jobs")
    queue.send(4)
    worker = queue.worker()
    assert worker.take() == [(0, 3, 1)]
    assert worker.acknowledge((1, 3, [ACCEPT, RELEASE, ACCEPT])) == 0
    port = queue.brokers.port_of(("jobs", 0))
    leader, *others = sorted(cluster.brokers.values(), key=lambda broker: broker.kafka_port != port)
    stray = Worker(queue, others[0].kafka_port)
    wait_for(lambda: [(each["error_code"], each["current_leader"]["leader_id"]) for each in stray.fetch()] == [(NOT_LEADER, leader.number)],
             "a follower to name the leader")
    leader.pause()
    successor = Worker(queue, wait_for(lambda: next((broker.kafka_port for broker in others if broker.metric("flotilla_share_lag_records") == 2),
                                                    None), "the next leader to report the lag without a worker"))
    assert successor.take() == [(2, 2, 2)], "the first worker still holds offset 0"
    assert successor.acknowledge((2, 2, ACCEPT)) == 0
    worker.client.post("share_fetch", 2, group_id="jobs", member_id=worker.member, share_session_epoch=worker.epoch, max_records=9)
    leader.process.send_signal(signal.SIGCONT)
    answer = worker.client.take("share_fetch", 2)
    assert ranges(each for topic in answer["responses"] for each in topic["partitions"]) == []
