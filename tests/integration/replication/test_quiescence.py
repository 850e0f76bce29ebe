"""Idle Raft groups send no heartbeats, also between brokers with different numbers of shards."""
import time

from cluster import wait_for

PARTITIONS = 48  # several for each pair of shards


def is_quiet(broker):
    """With heartbeats, a frame carries a message of several groups; without, most frames are empty."""
    def sent():
        return [broker.metric(f"flotilla_raft_{kind}_total", 'direction="sent"') for kind in ("messages", "frames")]
    before = sent()
    time.sleep(0.5)
    messages, frames = (now - then for now, then in zip(sent(), before, strict=True))
    return messages < frames / 2


def test_idle_groups_quiesce_between_unlike_brokers_and_still_fail_over(make_cluster):
    cluster = make_cluster(tls=False)
    for number, broker in cluster.brokers.items():
        broker.extra["shards"] = number + 1
    cluster.start().create_topic("t", PARTITIONS, 3)
    wait_for(lambda: all(map(is_quiet, cluster.brokers.values())), "the groups quiesce")
    *others, silent = cluster.brokers.values()

    def led_by_others():
        return {group["partition"] for broker in others for group in broker.status()["groups"]
                if group.get("topic") == "t" and group["role"] == "leader"}

    def missed():
        return sum(broker.metric("flotilla_raft_peers_missed_total") for broker in others)
    missed_before = missed()
    assert len(led_by_others()) < PARTITIONS
    silent.pause()  # its connections stay open, so only the missing frames tell
    wait_for(lambda: len(led_by_others()) == PARTITIONS, "the others lead every partition")
    assert missed() > missed_before
    silent.kill()
