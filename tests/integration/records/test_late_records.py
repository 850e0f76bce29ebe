"""With the default retention or a longer one, records with old timestamps stay for six days after their arrival."""
import json
import time

from archiving.test_remote_reads import EARLIEST, Topic
from cluster import wait_for

DAY_MS = 24 * 3600 * 1000
KEYS = {"tls": False, "retention_check_ms": 100, "fault_injection": "true"}


def days_ago(days):
    return int(time.time() * 1000) - days * DAY_MS


def start_after(topic, days=0):
    """Lets the days pass, applies retention, and returns the first offset."""
    if days:
        topic.cluster.tool("fault", "advance-clock", "--by", f"{days}d")
    topic.cluster.tool("fault", "clean", topic.name)
    return topic.offset(EARLIEST)


def test_every_replica_counts_from_the_arrival(make_cluster):
    cluster = make_cluster(**KEYS).start()
    topic = Topic(cluster, "backfill", {"segment.bytes": "14"})

    def copies(offset):
        return len(list(cluster.directory.glob(f"*/groups/1001/{offset:020}.log")))

    topic.send(["trimmed"])
    topic.send(["in seconds"], first_timestamp=int(time.time()))
    topic.send(["just expired"], first_timestamp=days_ago(7))
    cluster.tool("topic", "trim", topic.name, "--before", 1)
    wait_for(lambda: copies(0) == 0, "a snapshot on every replica")
    (partition,) = json.loads(cluster.tool("topic", "describe", topic.name, "-o", "json").stdout)["partitions"]
    assert partition["held_by"] == "late-records"
    cluster.kill_and_restart()
    assert (start_after(topic, days=6), copies(1)) == (1, 3)
    topic.send(["later"], first_timestamp=days_ago(60))
    assert start_after(topic, days=2) == 3
    wait_for(lambda: copies(1) == 0, "the deletion on every replica")
    assert start_after(topic, days=4) == 3
    assert start_after(topic, days=2) == 4


def test_only_a_shorter_retention_or_a_size_deletes_them_sooner(make_cluster, tmp_path):
    cluster = make_cluster(size=1, archive_url=f"file://{tmp_path}/archive", **KEYS).start()
    starts = {"retention.ms=30d": 0, "remote.storage.enable=true": 0, "retention.ms=6d": 2, "retention.bytes=1": 1}
    for number, (config, start) in enumerate(starts.items()):
        topic = Topic(cluster, f"topic-{number}", {"segment.bytes": "14"})
        for value in "one", "two":
            topic.send([value], first_timestamp=days_ago(60))
        cluster.tool("topic", "configure", topic.name, config)
        assert start_after(topic) == start, config
