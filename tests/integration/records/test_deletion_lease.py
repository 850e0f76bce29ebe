"""A replica deletes nothing by outdated metadata, by a wrong clock, or by a default that only its config file has."""
import signal
import struct
import time

import pytest
from cluster import wait_for
from disk import preloading
from messages import Client, batch, batches
from operating import create_on, write
from transactional import Brokers
from watched import commit, coordinator_of

KEYS = {"tls": False, "retention_check_ms": 100}
RETENTION_MS = 10000
EVERYWHERE = [1, 2, 3]
SMALL_SEGMENTS = {"segment.bytes": "100"}  # one for each record
EXPIRING = {**SMALL_SEGMENTS, "retention.ms": "1", "cleanup.policy": "delete"}


def start_offset(cluster, topic, broker):
    return cluster.groups(topic)[0][broker.number]["start_offset"]


def fill(cluster, topic):
    for value in "abc":
        write(cluster, topic, value)


def await_retention(cluster, broker, name):
    """Waits until the broker has had time to apply retention to all that it holds: a topic of the name expires there twice."""
    create_on(cluster, name, [broker.number], configs=EXPIRING)
    for end in 3, 6:
        fill(cluster, name)
        wait_for(lambda end=end: start_offset(cluster, name, broker) >= end - 1, "retention")


def test_a_broker_that_has_missed_a_longer_retention_deletes_nothing(make_cluster):
    """The broker stands still during the change. When it goes on, its retention is due before the change arrives."""
    cluster = make_cluster(**KEYS).start()
    create_on(cluster, "kept", EVERYWHERE, configs={**SMALL_SEGMENTS, "retention.ms": str(RETENTION_MS)})
    lagging = next(each for each in cluster.brokers.values() if each not in (cluster.controller(), cluster.leader_of("kept")))
    controller = cluster.controller()
    with Client(cluster.leader_of("kept").kafka_port) as client:
        almost_expired = batch(["first"], first_timestamp=int(time.time() * 1000) - RETENTION_MS + 500)
        assert client.produce("kept", almost_expired)["error_code"] == 0
    fill(cluster, "kept")
    expired = time.monotonic() + RETENTION_MS / 1000
    # This deletion takes a snapshot, so the next one does not have to wait for the disk.
    wait_for(lambda: start_offset(cluster, "kept", lagging) > 0, "the first record expires")
    lagging.pause()
    cluster.tool("topic", "configure", "kept", "retention.ms=-1", "--brokers", controller.kafka)
    wait_for(lambda: time.monotonic() > expired, "the end of the old retention")
    lagging.process.send_signal(signal.SIGCONT)
    await_retention(cluster, lagging, "probe")
    assert start_offset(cluster, "kept", lagging) < 3


def test_a_clock_that_stays_ahead_is_outvoted(make_cluster, tmp_path):
    """The third broker's clock is a year ahead from its first start on, so no jump makes it suspect."""
    cluster = make_cluster(**KEYS)
    shifts = tmp_path / "clocks"
    shifts.write_bytes(struct.pack("qq", 365 * 86400, 0))
    wrong = cluster.brokers[3]
    wrong.environment.update(preloading("fault_clock"), FAULT_CLOCK_FILE=str(shifts))
    create_on(cluster.start(), "kept", EVERYWHERE, configs=SMALL_SEGMENTS)
    fill(cluster, "kept")
    await_retention(cluster, wrong, "probe")
    assert start_offset(cluster, "kept", wrong) == 0


def test_a_clock_that_is_behind_makes_no_new_data_look_old(make_cluster, tmp_path):
    cluster = make_cluster(offsets_topic_partitions=1, **KEYS)
    for number, broker in cluster.brokers.items():
        (tmp_path / f"clocks{number}").write_bytes(bytes(16))
        broker.environment.update(preloading("fault_clock"), FAULT_CLOCK_FILE=str(tmp_path / f"clocks{number}"))
    wrong = coordinator_of(cluster.start(), "readers")
    create_on(cluster, "stamped", [wrong.number], configs={"message.timestamp.type": "LogAppendTime"})
    await_retention(cluster, wrong, "probe")
    with (tmp_path / f"clocks{wrong.number}").open("r+b") as file:
        file.write(struct.pack("qq", -365 * 86400, 0))
    write(cluster, "stamped")
    commit(cluster, "readers", "stamped", 1)
    for topic in "stamped", "__consumer_offsets":
        *_, timestamp_ms = batches(Brokers.of(cluster).fetch(topic)["records"])[-1]
        assert abs(timestamp_ms / 1000 - time.time()) < 3600


@pytest.mark.parametrize("keeps", ["retention.bytes=-1", "cleanup.policy=compact"])
def test_a_default_deletes_only_when_all_config_files_agree(make_cluster, keeps):
    cluster = make_cluster(topic_defaults="[retention.bytes=1]", **KEYS)
    careful, other = cluster.brokers[1], cluster.brokers[2]
    careful.extra["topic_defaults"] = f"[{keeps}]"
    create_on(cluster.start(), "kept", EVERYWHERE, configs=SMALL_SEGMENTS)
    await_retention(cluster, other, "before")
    fill(cluster, "kept")
    await_retention(cluster, other, "after")
    assert start_offset(cluster, "kept", other) == 0

    careful.stop()
    del careful.extra["topic_defaults"]
    careful.start()
    cluster.wait_until_ready()
    wait_for(lambda: start_offset(cluster, "kept", other) > 0, "the common retention")
