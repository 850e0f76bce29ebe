"""Deletes a topic that consumer groups read, and creates it again under its name."""
from confluent_kafka import Consumer

from cluster import wait_for
from disk import Disk
from messages import Client
from groups.test_groups import OFFSETS_TOPIC, committed_offsets, fast_groups, fill

PARTITIONS = 4
REQUEST_TIMED_OUT, UNKNOWN_TOPIC_ID = 7, 100
NOTHING = [-1001] * PARTITIONS  # librdkafka's offset for "no commit"


def make_anew(cluster):
    cluster.tool("topic", "delete", "work")
    cluster.create_topic("work", partitions=PARTITIONS)


def read_and_commit(cluster, count):
    """Reads count records as the only member of the group, and commits."""
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "readers", "auto.offset.reset": "earliest",
                         "enable.auto.commit": False})
    consumer.subscribe(["work"])
    seen = []

    def read():
        message = consumer.poll(0.2)
        if message is not None and message.error() is None:
            seen.append(int(message.value()))
        return len(seen) == count
    wait_for(read, f"{count} records")
    consumer.commit(asynchronous=False)
    consumer.close()
    return sorted(seen)


def test_a_group_reads_a_recreated_topic_from_its_start(make_cluster):
    cluster = fast_groups(make_cluster)
    cluster.create_topic("work", partitions=PARTITIONS)
    fill(cluster, 0, 20)
    assert read_and_commit(cluster, 20) == list(range(20))

    make_anew(cluster)
    assert committed_offsets(cluster, "readers", "work") == NOTHING
    fill(cluster, 100, 40)
    assert read_and_commit(cluster, 40) == list(range(100, 140))

    # The next coordinator learns the commits from the log. The sweep after the deletion must not have removed the
    # new ones.
    cluster.leader_of(OFFSETS_TOPIC).kill()
    wait_for(lambda: committed_offsets(cluster, "readers", "work") == [10] * PARTITIONS, "the new commits")


def test_a_recreated_topic_begins_above_the_leader_epochs_of_the_old_one(make_cluster):
    """librdkafka ignores a leader whose epoch is below one that it has seen under the topic's name."""
    cluster = make_cluster(tls=False, leader_balance="false").start()

    def epochs():
        with Client(cluster.controller().kafka_port) as client:
            (topic,) = client.ask("metadata", 12, topics=[{"name": "work"}])["topics"]
        return all(each["leader_id"] >= 0 for each in topic["partitions"]) and [each["leader_epoch"] for each in topic["partitions"]]

    cluster.create_topic("work", partitions=PARTITIONS)
    for number in 1, 2:
        cluster.brokers[number].stop()
        cluster.brokers[number].start()
        cluster.wait_until_ready()
    old = wait_for(epochs, "leaders")
    assert max(old) > 1
    make_anew(cluster)
    new = wait_for(epochs, "leaders")
    assert min(new) > max(old)
    cluster.tool("topic", "delete", "work")
    for broker in cluster.brokers.values():
        broker.stop()
    for broker in cluster.brokers.values():
        broker.start()
    cluster.wait_until_ready()
    cluster.create_topic("work", partitions=PARTITIONS)
    assert min(wait_for(epochs, "leaders")) > max(new)
    fill(cluster, 0, 20)


def test_the_next_coordinator_drops_the_commits_of_a_deleted_topic(make_cluster):
    """The coordinator dies before its sweep, so the next one has to ask the controller about the unknown topic."""
    cluster = fast_groups(make_cluster)
    cluster.create_topic("work", partitions=PARTITIONS)
    fill(cluster, 0, 20)
    read_and_commit(cluster, 20)
    coordinator = cluster.leader_of(OFFSETS_TOPIC)
    make_anew(cluster)
    coordinator.kill()
    wait_for(lambda: committed_offsets(cluster, "readers", "work") == NOTHING, "no commits")


def test_a_member_cannot_commit_for_a_recreated_topic(make_cluster):
    """The consumer names the topic's id, as Kafka's does since 4.1, so its commit for the old topic cannot change
    the offset in the new one."""
    cluster = fast_groups(make_cluster, size=1, tls=False)
    client = Client(cluster.brokers[1].kafka_port)

    def topic_id():
        (topic,) = client.ask("metadata", 12, topics=[{"name": "work"}])["topics"]
        return topic["topic_id"]

    def commit(topic, offset):
        answer = client.ask("offset_commit", 10, group_id="readers", topics=[
            {"topic_id": topic, "partitions": [{"partition_index": 0, "committed_offset": offset}]}])
        assert answer["topics"][0]["topic_id"] == topic
        return answer["topics"][0]["partitions"][0]["error_code"]

    def fetch(topics):
        (group,) = client.ask("offset_fetch", 10, groups=[{"group_id": "readers", "topics": topics}])["groups"]
        return [(topic["topic_id"], each["committed_offset"], each["error_code"])
                for topic in group["topics"] for each in topic["partitions"]]

    cluster.create_topic("work")
    old = topic_id()
    client.ask("find_coordinator", 4, key_type=0, coordinator_keys=["readers"])
    wait_for(lambda: commit(old, 7) == 0, "a commit")
    cluster.tool("topic", "delete", "work")
    cluster.create_topic("work")
    new = topic_id()
    assert commit(old, 9) == UNKNOWN_TOPIC_ID
    asked = [{"topic_id": topic, "partition_indexes": [0]} for topic in (old, new)]
    assert fetch(asked) == [(old, -1, UNKNOWN_TOPIC_ID), (new, -1, 0)]
    assert commit(new, 3) == 0
    assert fetch(asked[1:]) == fetch(None) == [(new, 3, 0)]


def test_a_deleted_name_is_free_only_when_no_running_broker_knows_the_old_topic(make_cluster):
    """As a coordinator, such a broker would store the commits for the new topic under the id of the old one."""
    cluster = make_cluster(tls=False)
    disks = {broker: Disk(broker) for broker in cluster.brokers.values()}
    cluster.start().create_topic("work")
    controller = cluster.controller()
    lagging = next(broker for broker in disks if broker is not controller)
    client = Client(controller.kafka_port)

    def create(name):
        (topic,) = client.ask("create_topics", 7, timeout_ms=0, topics=[{"name": name, "num_partitions": 1, "replication_factor": 1}])["topics"]
        return topic["error_code"]

    disks[lagging].obey("delay sync 600000")
    assert create("other") == 0
    client.ask("delete_topics", 5, timeout_ms=0, topic_names=["work"])
    assert create("work") == REQUEST_TIMED_OUT
    assert create("third") == 0
    lagging.kill()
    wait_for(lambda: create("work") == 0, "the free name")
