"""Links of other brokers move to the shards for which they carry frames, whatever the numbers of shards."""
import pathlib
import re

import pytest

from cluster import wait_for

ESTABLISHED = "01"


def links_of_later_shards(broker):
    """Returns the number of accepted connections of brokers that each event loop watches, without shard 0."""
    process = pathlib.Path(f"/proc/{broker.process.pid}")
    sockets = [line.split() for line in (process / "net/tcp").read_text().splitlines()[1:]]
    accepted = {int(row[9]) for row in sockets if row[1].endswith(f":{broker.peer_port:04X}") and row[3] == ESTABLISHED}
    counts = []
    for path in sorted((process / "fdinfo").iterdir(), key=lambda path: int(path.name)):
        try:
            watched = {int(inode, 16) for inode in re.findall(r"^tfd:.* ino:(\w+)", path.read_text(), re.MULTILINE)}
        except FileNotFoundError:
            continue
        if watched:
            counts.append(len(watched & accepted))
    return counts[1:broker.extra["shards"]]


@pytest.mark.parametrize(("shards", "links"), [
    ([2, 2, 2], [[2], [2], [2]]),
    ([1, 2, 4], [[], [2], [1, 0, 0]]),
])
def test_links_move_to_their_shards_and_carry_every_record(make_cluster, shards, links):
    cluster = make_cluster(sandbox="off")  # the sandbox hides a broker's descriptors
    brokers = list(cluster.brokers.values())
    for broker, count in zip(brokers, shards, strict=True):
        broker.extra["shards"] = count
    cluster.start()
    cluster.create_topic("wide", partitions=8)
    for returning in brokers[1:]:
        returning.stop()
        cluster.tool("produce", "wide", stdin=("x" * 1000 + "\n") * 2000)
        returning.start()  # its links move while it catches up
        cluster.wait_until_ready()
        wait_for(lambda: [links_of_later_shards(broker) for broker in brokers] == links, "links on their shards")
        wait_for(lambda: cluster.replicas_agree("wide"), "equal replicas")
    assert not any(broker.log_has("dropped an") for broker in brokers)
