"""Slows one stage of a produce at a time, and finds the delay in that stage of flotilla_produce_stage_seconds."""
import confluent_kafka
import pytest

from cluster import wait_for
from disk import Disk

STAGES = ("queue", "write", "flush", "replication")
DELAY_SECONDS = 0.3


def totals(broker, kind):
    return {stage: broker.metric(f"flotilla_produce_stage_seconds_{kind}", f'stage="{stage}"') for stage in STAGES}


def send(cluster, count=1, acks="all", between=lambda: None):
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "acks": acks, "linger.ms": 0})
    errors = []
    for _ in range(count):
        producer.produce("staged", b"value", on_delivery=lambda error, _: errors.append(error))
        between()
    assert producer.flush(60) == 0 and not any(errors)


def start(make_cluster, size):
    cluster = make_cluster(size=size, tls=False)
    disks = {number: Disk(broker) for number, broker in cluster.brokers.items()}
    cluster.start()
    cluster.create_topic("staged")
    return cluster, disks


@pytest.mark.parametrize("acks", ["1", "all"])
def test_a_slow_sync_shows_as_flush_and_the_wait_behind_it_as_queue(make_cluster, acks):
    cluster, disks = start(make_cluster, 1)
    broker = cluster.brokers[1]
    send(cluster, acks=acks)
    assert set(totals(broker, "count").values()) == {1}
    disks[1].obey(f"delay sync {DELAY_SECONDS * 1000:.0f}")
    send(cluster, acks=acks)
    assert totals(broker, "sum")["flush"] >= DELAY_SECONDS

    def queues_behind_a_flush():
        """Sends the second batch when the first is appended. A busy machine can be too late for that."""
        before = totals(broker, "sum")["queue"]
        appended = [broker.metric("flotilla_produce_records_total")]

        def await_append():
            wait_for(lambda: broker.metric("flotilla_produce_records_total") > appended[0], "the batch is appended")
            appended[0] += 1

        send(cluster, 2, acks, await_append)
        return totals(broker, "sum")["queue"] - before >= DELAY_SECONDS / 4

    wait_for(queues_behind_a_flush, "a batch waits for the flush before it")
    disks[1].obey("delay sync 0")
    request_seconds = broker.metric("flotilla_request_duration_seconds_sum", 'request="Produce"')
    assert sum(totals(broker, "sum").values()) <= request_seconds + 0.001, "no time counts twice"


def test_slow_followers_show_as_replication(make_cluster):
    cluster, disks = start(make_cluster, 3)
    send(cluster)

    def waits_for_followers():
        """Tries again if the leader has changed, or its own disk was as slow."""
        leader = cluster.leader_of("staged")
        for number, disk in disks.items():
            disk.obey(f"delay sync {0 if number == leader.number else DELAY_SECONDS * 1000:.0f}")
        before = totals(leader, "sum")["replication"]
        send(cluster)
        return totals(leader, "sum")["replication"] - before >= DELAY_SECONDS / 2

    wait_for(waits_for_followers, "the leader waits for its followers")
    for disk in disks.values():
        disk.obey("delay sync 0")


def test_batches_without_an_acknowledgement_do_not_count(make_cluster):
    cluster, _ = start(make_cluster, 1)
    broker = cluster.brokers[1]
    send(cluster, acks="0")
    wait_for(lambda: broker.metric("flotilla_produce_records_total") == 1, "the batch is appended")
    send(cluster)
    assert set(totals(broker, "count").values()) == {1}
