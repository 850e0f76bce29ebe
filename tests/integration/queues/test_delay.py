"""A delay topic forwards each committed record to its target once, and not before it is due."""
import datetime
import signal
import struct
import time

import confluent_kafka
import pytest

from cluster import BUILD, PATIENCE_SECONDS, Cluster, wait_for
from conftest import show_logs
from disk import Disk, preloading
from levels import released_broker, use_program
from messages import batch
from operating import create_on, fitness
from share_consumer import REJECT, Queue
from transactional import Brokers, Producer, first_error, succeed

MESSAGE_TOO_LARGE, POLICY_VIOLATION, INVALID_RECORD = 10, 44, 87
WAITING_MAX = 3000
KEYS_OF_TWO_PARTITIONS = ("a", "d")
SPENT = {"deliver-at": "delayed-until", "deliver-after": "delayed-for"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("delay"), retention_check_ms=100, transaction_topic_partitions=1,
                   delayed_records_max=WAITING_MAX, leader_balance="false", fault_injection="true")
    try:
        yield made.start()
    finally:
        show_logs(made)
        made.end()


def now_ms():
    return int(time.time() * 1000)


def make(cluster, name, *configs, partitions=1):
    cluster.tool("topic", "create", name, "--partitions", partitions, *(f"--config={each}" for each in configs))


def refusal(cluster, *arguments):
    result = cluster.tool(*arguments, check=False)
    assert result.returncode != 0
    return result.stderr


def send(cluster, topic, records, **options):
    """Sends the records, which are arguments of produce(). Returns the error code of each."""
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, **options})
    errors = []
    for record in records:
        producer.produce(topic, **record, on_delivery=lambda error, _: errors.append(error.code() if error else 0))
    assert producer.flush(PATIENCE_SECONDS) == 0
    return errors


def read(cluster, topic, count, partitions=1):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "unused",
                                         "enable.auto.commit": False, "fetch.wait.max.ms": 20})
    try:
        consumer.assign([confluent_kafka.TopicPartition(topic, number, confluent_kafka.OFFSET_BEGINNING)
                         for number in range(partitions)])
        messages = []
        wait_for(lambda: messages.extend(consumer.consume(count, 0.05)) or len(messages) >= count, f"{count} records in {topic}")
        return messages
    finally:
        consumer.close()


def waiting(cluster):
    return sum(broker.metric("flotilla_delayed_records") for broker in cluster.brokers.values() if broker.is_running())


def purge(cluster, topic, offset=-1):
    answer = Brokers.of(cluster).ask((topic, 0), "delete_records", 1, timeout_ms=10000, topics=[
        {"name": topic, "partitions": [{"offset": offset}]}])
    assert answer["topics"][0]["partitions"][0]["error_code"] == 0


def test_records_arrive_whole_in_the_partition_of_their_key_and_not_early(cluster):
    make(cluster, "jobs", partitions=5)
    make(cluster, "jobs.direct", "retention.ms=-1", partitions=5)
    make(cluster, "jobs.later", "delay.target=jobs", "delay.ms=700", partitions=2)
    begin = now_ms()
    stamp = datetime.datetime.fromtimestamp((begin + 900) / 1000, datetime.timezone(datetime.timedelta(hours=-7)))
    kinds = [([("deliver-after", b"500ms")], 500), ([("deliver-at", b"%d" % (begin + 1100))], 1100),
             ([("deliver-at", stamp.isoformat().encode())], 900), ([], 700), ([("deliver-at", b"0")], 0)]
    records = [{"key": b"key-%d" % i, "value": b"%d" % i if i else None, "timestamp": 1,
                "headers": [("trace", None), *kinds[i % 5][0]]} for i in range(50)]
    assert not any(send(cluster, "jobs.later", records, **{"compression.type": "zstd"}))
    assert not any(send(cluster, "jobs.direct", records, partitioner="murmur2"))
    partitions = {message.key(): message.partition() for message in read(cluster, "jobs.direct", 50, 5)}
    stored = {f"jobs.later-{each.partition()}@{each.offset()}".encode(): each for each in read(cluster, "jobs.later", 50, 2)}
    arrived = {message.key(): message for message in read(cluster, "jobs", 50, 5)}
    for i, record in enumerate(records):
        message = arrived[record["key"]]
        *headers, (name, origin) = message.headers()
        spent = [(SPENT.get(key, key), value) for key, value in record["headers"]]
        assert (message.value(), headers, message.partition()) == (record["value"], spent, partitions[record["key"]])
        assert (name, stored[origin].key()) == ("delayed-from", record["key"])
        assert message.timestamp()[1] >= begin + kinds[i % 5][1]


def test_a_produce_is_refused_with_the_reason(cluster):
    make(cluster, "strict", "cleanup.policy=compact", "max.message.bytes=1000")
    make(cluster, "strict.later", "delay.target=strict")
    make(cluster, "strict.latest", "delay.target=strict.later")
    for record, error in [({"headers": [("deliver-at", b"tomorrow")]}, INVALID_RECORD), ({"key": None}, INVALID_RECORD),
                          ({"headers": [("deliver-after", b"367d")]}, INVALID_RECORD), ({"value": b"x" * 2000}, MESSAGE_TOO_LARGE)]:
        for topic in ("strict.later", "strict.latest"):
            assert send(cluster, topic, [{"key": b"k", **record}], **{"compression.type": "gzip"}) == [error]
    reasons = ("neither milliseconds", "needs a key", "366 days", "larger than max.message.bytes")
    wait_for(lambda: all(reason in cluster.all_logs() for reason in reasons), "the reasons in the log")
    answer = Brokers.of(cluster).ask(("strict.later", 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
        {"name": "strict.later", "partition_data": [{"records": batch(["v"])}]}])
    assert "needs a key" in answer["responses"][0]["partition_responses"][0]["error_message"]
    assert "no delay.target" in refusal(cluster, "produce", "strict", "-k", "k", "-v", "v", "--after", "1s")
    begin = now_ms()
    cluster.tool("produce", "strict.later", "-k", "k", "-v", "v", "--after", "0.3s")
    (message,) = read(cluster, "strict", 1)
    assert message.headers()[0] == ("delayed-for", b"300ms") and message.timestamp()[1] >= begin + 300


def test_configs_that_would_lose_or_circle_records_are_refused(cluster):
    make(cluster, "second", "delay.target=third")
    make(cluster, "first", "delay.target=second")
    for configs, reason in [(["delay.target=first"], "leads back"), (["delay.target=third"], "leads back"),
                            (["delay.target=__consumer_offsets"], "internal"), (["delay.target=a b"], "no valid name"),
                            (["delay.target=other"], "from its end"), (["delay.ms=1"], "needs a delay.target")]:
        assert reason in refusal(cluster, "topic", "create", "third", *(f"--config={each}" for each in configs))
    assert "compacted" in refusal(cluster, "topic", "create", "fourth", "-c", "delay.target=other", "-c", "cleanup.policy=compact")
    make(cluster, "unchecked")
    for name in "unchecked", "second":
        assert "only a new topic" in refusal(cluster, "topic", "configure", name, "delay.target=other")


def test_only_committed_records_pass_a_chain(cluster):
    make(cluster, "paid")
    make(cluster, "paid.soon", "delay.target=paid", "delay.ms=200")
    make(cluster, "paid.later", "delay.target=paid.soon", "delay.ms=200")
    brokers = Brokers.of(cluster)
    producer = Producer(brokers, "payer").init()
    producer.send("paid.later", ["aborted"] * 50, compress=True, headers={"deliver-after": "PT0S"})  # the leader rewrites it
    producer.abort()
    begin = now_ms()
    producer.send("paid.later", ["committed"], compress=True)
    producer.commit()
    assert read(cluster, "paid", 1)[0].timestamp()[1] >= begin + 400
    assert brokers.read("paid") == ["committed"]


def test_records_outlast_retention_and_a_missing_target(cluster):
    brokers = Brokers.of(cluster)
    make(cluster, "gone.later", "delay.target=gone", "retention.ms=1", "segment.bytes=200")
    make(cluster, "witness", "retention.ms=1", "segment.bytes=200")
    for turn in range(2):
        values = [f"{turn}-{i}" for i in range(10)]
        for topic in ("gone.later", "witness"):
            assert not any(send(cluster, topic, [{"value": value} for value in values], **{"batch.num.messages": 1}))
        wait_for(lambda: all(row["start_offset"] == row["end_offset"] for row in cluster.groups("witness")[0].values()), "retention runs")
        make(cluster, "gone")
        read(cluster, "gone", 10)
        assert brokers.read("gone") == values
        wait_for(lambda: all(row["start_offset"] == row["end_offset"] for row in cluster.groups("gone.later")[0].values()),
                 "retention takes what has been forwarded")
        cluster.tool("topic", "delete", "gone", "--yes")


def test_stamps_ascend_when_pings_are_slow_and_then_quick(cluster):
    """A slow answer widens the leader's estimate of the time, and the next answer narrows it."""
    make(cluster, "steady.later", "delay.target=jobs", "delay.ms=3600000")
    leader = cluster.leader_of("steady.later")
    others = [broker for broker in cluster.brokers.values() if broker is not leader]
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "linger.ms": 0})
    sent = []

    def send_for(seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            producer.produce("steady.later", "v", on_delivery=lambda error, _: sent.append(error))
            assert producer.flush(PATIENCE_SECONDS) == 0
            producer.poll(0.01)

    for _ in range(3):
        send_for(0.6)
        for broker in others:
            broker.pause()
        producer.poll(0.4)
        for broker in others:
            broker.process.send_signal(signal.SIGCONT)
    send_for(0.6)
    assert not any(sent)
    stamps = [message.timestamp()[1] for message in read(cluster, "steady.later", len(sent))]
    purge(cluster, "steady.later")
    wait_for(lambda: waiting(cluster) == 0, "no record waits")
    assert stamps == sorted(stamps)


def test_a_full_leader_refuses_until_records_are_deleted(cluster):
    make(cluster, "full.later", "delay.target=jobs", "delay.ms=3600000")
    assert not any(send(cluster, "full.later", [{"value": "v"}] * WAITING_MAX, **{"linger.ms": 1000}))
    wait_for(lambda: waiting(cluster) == WAITING_MAX, "the records wait")
    assert send(cluster, "full.later", [{"value": "v"}]) == [POLICY_VIOLATION]
    purge(cluster, "full.later")
    wait_for(lambda: waiting(cluster) == 0, "no record waits")


@pytest.mark.parametrize("codec, number, config", [("gzip", 1, "producer"), ("snappy", 2, "producer"), ("lz4", 3, "producer"),
                                                   ("zstd", 4, "producer"), ("none", 3, "lz4")])
def test_a_round_reaches_all_partitions_compressed(cluster, codec, number, config):
    make(cluster, f"{codec}.later", f"delay.target={codec}")
    records = [{"value": "job " * 50, "headers": {"deliver-after": "PT0.1S"}}] * 200
    assert not any(send(cluster, f"{codec}.later", records, **{"compression.type": codec, "linger.ms": 200}))
    make(cluster, codec, f"compression.type={config}", partitions=4)
    partitions = [message.partition() for message in read(cluster, codec, 200, 4)]
    assert [partitions.count(each) for each in range(4)] == [50] * 4
    assert Brokers.of(cluster).fetch(codec)["records"][22] == number


def test_a_record_above_the_targets_limit_for_decompression_is_forwarded(cluster):
    make(cluster, "narrow", "max.decompressed.message.bytes=10000")
    make(cluster, "narrow.later", "delay.target=narrow")
    assert not any(send(cluster, "narrow.later", [{"value": "x" * 9980}, {"value": "next"}], **{"compression.type": "gzip"}))
    assert [len(message.value()) for message in read(cluster, "narrow", 2)] == [9980, 4]


@pytest.mark.parametrize("delay_ms", [0, 50])
def test_a_large_letter_keeps_deliver_after_only_without_delay_ms(cluster, delay_ms):
    name = f"retried-{delay_ms}"
    make(cluster, f"{name}.again")
    make(cluster, f"dlq.{name}", f"delay.target={name}.again", f"delay.ms={delay_ms}", "max.decompressed.message.bytes=10000",
         "errors.deadletterqueue.group.enable=true")
    queue = Queue(Brokers.of(cluster), name, errors_deadletterqueue_topic_name=f"dlq.{name}", errors_deadletterqueue_copy_record_enable="true")
    assert not any(send(cluster, name, [{"value": "x" * 9900, "headers": {"deliver-after": "1ms"}}], **{"compression.type": "gzip"}))
    worker = queue.worker()
    assert worker.take() == [(0, 0, 1)]
    worker.acknowledge((0, 0, REJECT))
    assert ("delayed-for" in dict(read(cluster, f"{name}.again", 1)[0].headers())) == (delay_ms == 0)


def test_a_chain_counts_deliver_after_again_and_a_later_delay_does_not(cluster):
    make(cluster, "spent")
    make(cluster, "spent.soon", "delay.target=spent", "delay.ms=700")
    make(cluster, "spent.later", "delay.target=spent.soon")
    begin = now_ms()
    assert not any(send(cluster, "spent.later", [{"headers": [("deliver-at", b"1"), ("deliver-after", b"200ms")]}]))
    (first,) = read(cluster, "spent", 1)
    assert first.headers() == [("delayed-until", b"1"), ("delayed-for", b"200ms"), ("delayed-from", b"spent.soon-0@0")]
    assert first.timestamp()[1] >= begin + 400
    begin = now_ms()
    assert not any(send(cluster, "spent.soon", [{"headers": first.headers()}]))
    second = read(cluster, "spent", 2)[1]
    assert second.timestamp()[1] >= begin + 700 and len(second.headers()) == 3


def test_printed_times_wait_until_the_clock_is_advanced_and_mistakes_are_refused(cluster):
    make(cluster, "printed")
    make(cluster, "printed.later", "delay.target=printed")
    span = datetime.timedelta(days=2)
    then = datetime.datetime.now(datetime.timezone.utc) + span
    for header in [("deliver-at", "3600000"), ("deliver-at", f"{then:%Y%m%d}"), ("deliver-at", f"{then:%Y%m%d%H%M}"), ("x-delay", "5000")]:
        assert send(cluster, "printed.later", [{"headers": [header]}]) == [INVALID_RECORD]
    headers = [("deliver-after", str(span)), ("deliver-at", f"{then:%FT%T%z}"), ("deliver-at", str(then.timestamp() * 1000)), ("now", "")]
    assert not any(send(cluster, "printed.later", [{"value": header[0], "headers": [header]} for header in headers]))
    brokers = Brokers.of(cluster)
    assert wait_for(lambda: brokers.read("printed"), "the record without a time") == ["now"]
    cluster.tool("fault", "advance-clock", "--by", "3d")
    read(cluster, "printed", len(headers))
    cluster.tool("fault", "clear")


def test_a_record_without_a_key_gets_one_if_the_target_is_compacted_meanwhile(cluster):
    make(cluster, "keyed.later", "delay.target=keyed")
    assert not any(send(cluster, "keyed.later", [{"value": "none"}, {"key": "own", "value": "own"}]))
    make(cluster, "keyed", "cleanup.policy=compact")
    assert [message.key() for message in read(cluster, "keyed", 2)] == [b"keyed.later-0@0", b"own"]


@pytest.mark.parametrize("counts_the_sleep", [True, False], ids=["suspended machine", "paused virtual machine"])
def test_a_single_broker_takes_records_after_its_machine_has_slept(make_cluster, tmp_path, counts_the_sleep):
    cluster = make_cluster(size=1)
    shifts = tmp_path / "clocks"
    shifts.write_bytes(bytes(16))
    cluster.brokers[1].environment.update(preloading("fault_clock"), FAULT_CLOCK_FILE=str(shifts))
    make(cluster.start(), "slept")
    make(cluster, "slept.later", "delay.target=slept")
    assert not any(send(cluster, "slept.later", [{"value": "before", "headers": {"deliver-after": "1h"}}]))
    night = 8 * 3600
    with shifts.open("r+b") as file:
        file.write(struct.pack("qq", night, night if counts_the_sleep else 0))
    assert not any(send(cluster, "slept.later", [{"value": "after", "headers": {"deliver-after": "1h"}},
                                                 {"value": "overdue", "headers": {"deliver-at": "0"}}]))
    expected = {"before", "overdue"} if counts_the_sleep else {"overdue"}  # a jump counts only after five minutes
    wait_for(lambda: set(Brokers.of(cluster).read("slept")) == expected, "the due records")
    assert read(cluster, "slept.later", 2)[1].timestamp()[1] > now_ms() + (night - 600) * 1000


def test_a_round_follows_a_replaced_target(make_cluster):
    cluster = make_cluster(tls=False).start()
    make(cluster, "wrong1", "mirror.source=elsewhere")
    make(cluster, "wrong2", "min.insync.replicas=3")
    cluster.brokers[3].stop()
    brokers = Brokers.of(cluster)
    for count in 1, 2:
        later = f"wrong{count}.later"
        make(cluster, later, f"delay.target=wrong{count}")
        assert not any(send(cluster, later, [{"value": "job"}]))
        wait_for(lambda later=later: brokers.end_offset(later) == 2, "the announcement")
        cluster.tool("topic", "delete", f"wrong{count}", "--yes")
        make(cluster, f"wrong{count}", "cleanup.policy=compact")  # must not hold up records without a key
        read(cluster, f"wrong{count}", 1)


def test_the_other_partitions_go_on_while_one_of_the_target_is_down(make_cluster):
    cluster = make_cluster(tls=False, retention_check_ms=100).start()
    brokers = Brokers.of(cluster)
    succeed(first_error(brokers.ask_port(cluster.controller().kafka_port, "create_topics", 4, timeout_ms=30000, topics=[
        {"name": "split", "num_partitions": -1, "replication_factor": -1,
         "assignments": [{"partition_index": 0, "broker_ids": [1]}, {"partition_index": 1, "broker_ids": [3]}]}])))
    create_on(cluster, "split.later", [1], configs={"delay.target": "split", "retention.ms": "1", "segment.bytes": "200"})
    turns = 0

    def send_to_both():
        """Sends the next number to each partition, and waits until the first has all."""
        nonlocal turns
        assert not any(send(cluster, "split.later", [{"key": key, "value": str(turns)} for key in KEYS_OF_TWO_PARTITIONS]))
        turns += 1
        wait_for(lambda: brokers.read("split") == [str(turn) for turn in range(turns)], f"record {turns} in the healthy partition")

    send_to_both()
    wait_for(lambda: waiting(cluster) == 0, "no record waits")
    cluster.brokers[3].kill()
    send_to_both()
    send_to_both()
    cluster.brokers[1].stop()  # the next leader knows of the partition from the snapshot
    cluster.brokers[1].start()
    send_to_both()
    wait_for(lambda: waiting(cluster) == 3, "three records wait")
    cluster.brokers[3].start()
    cluster.wait_until_ready()
    send_to_both()
    wait_for(lambda: waiting(cluster) == 0, "no record waits")
    wait_for(lambda: brokers.end_offset("split", 1) >= turns, "the records in the other partition")
    assert [record.value for record in brokers.records("split", 1)] == [b"%d" % turn for turn in range(turns)]


def test_a_round_is_not_repeated_when_a_part_of_it_is_cancelled(make_cluster):
    """The leader dies before it has stored the end of the round, so the next one sends a shorter batch in the same epoch."""
    cluster = make_cluster(size=1).start()
    make(cluster, "cut.later", "delay.target=cut")
    assert not any(send(cluster, "cut.later", [{"value": value} for value in "abc"]))
    make(cluster, "cut")
    brokers = Brokers.of(cluster)
    wait_for(lambda: brokers.end_offset("cut") == 3, "the round")
    purge(cluster, "cut.later", 1)
    cluster.kill_and_restart()
    assert not any(send(cluster, "cut.later", [{"value": "d"}]))
    wait_for(lambda: "d" in brokers.read("cut"), "the next round")
    assert brokers.read("cut") == list("abcd")


def test_a_full_broker_drains_a_chain_and_stays_bounded(make_cluster):
    cluster = make_cluster(size=1, delayed_records_max=100, offsets_topic_partitions=1, share_topic_partitions=1).start()
    brokers = Brokers.of(cluster)
    make(cluster, "second", "delay.target=due", "max.message.bytes=2000")
    make(cluster, "first", "delay.target=second")
    make(cluster, "dlq.later", "delay.target=due", "errors.deadletterqueue.group.enable=true")
    brokers.ask(("first", 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
        {"name": "first", "partition_data": [{"records": batch(["job"] * 300)}]}])
    wait_for(lambda: "second has refused a batch: As many" in cluster.all_logs(), "the bound of the chain")
    assert 0 < len(brokers.read("second")) < 100

    queue = Queue(brokers, "failing", errors_deadletterqueue_topic_name="dlq.later")
    queue.send(1)
    worker = queue.worker()
    assert worker.take() and not worker.acknowledge((0, 0, REJECT))
    wait_for(lambda: "dlq.later has refused a batch: As many" in cluster.all_logs(), "a dead letter that waits")
    make(cluster, "due")
    read(cluster, "due", 301)


def test_a_round_from_before_the_upgrade_is_repeated_as_it_was_announced(make_cluster):
    cluster = use_program(make_cluster(tls=False, founding_level=11), released_broker())  # its rounds do not spread
    disk = Disk(cluster.brokers[3])
    create_on(cluster.start(), "old", [3], 4)
    disk.obey("room 0")  # until the restart
    wait_for(lambda: fitness(cluster.controller(), 3) == "disk_full", "the target refuses records")
    make(cluster, "old.later", "delay.target=old")
    assert not any(send(cluster, "old.later", [{"headers": {"deliver-at": "1"}}] * 8, **{"linger.ms": 1000}))
    wait_for(lambda: Brokers.of(cluster).end_offset("old.later") == 9, "the announcement")
    assert Brokers.of(cluster).end_offset("old", 1) == 0
    use_program(cluster, BUILD / "flotillad").kill_and_restart()
    assert {(message.partition(), message.headers()[0][0]) for message in read(cluster, "old", 8, 4)} == {(1, "deliver-at")}


def test_each_record_arrives_once_through_stops_and_kills(cluster):
    make(cluster, "once", partitions=3)
    make(cluster, "once.later", "delay.target=once")
    brokers = Brokers.of(cluster)
    dues = []
    for end in ("stop", "kill"):
        begin, first = now_ms(), len(dues)
        dues += [begin + i * 7919 % 1500 for i in range(1000)]
        assert not any(send(cluster, "once.later", [
            {"key": b"%d" % i, "headers": [("deliver-at", b"%d" % dues[i])]} for i in range(first, len(dues))]))
        leader = cluster.leader_of("once.later")
        getattr(leader, end)()
        arrived = read(cluster, "once", len(dues), 3)
        leader.start()
        cluster.wait_until_ready()
    wait_for(lambda: waiting(cluster) == 0, "no record waits")
    assert sorted(int(message.key()) for message in arrived) == list(range(len(dues)))
    assert sum(brokers.end_offset("once", partition) for partition in range(3)) == len(dues)
    assert all(message.timestamp()[1] >= dues[int(message.key())] for message in arrived)

    # The snapshot of a clean stop is all that the next leader knows of the progress.
    assert not cluster.stop_all()
    cluster.start()
    assert not any(send(cluster, "once.later", [{"key": b"last", "headers": [("deliver-after", b"1s")]}]))
    wait_for(lambda: any(record.key == b"last" for number in range(3) for record in brokers.records("once", number)), "the last record")
    assert sum(brokers.end_offset("once", partition) for partition in range(3)) == len(dues) + 1
