"""Makes good and bad topics, groups and transactional ids on two brokers of Flotilla or of Apache Kafka."""
import itertools
import uuid
from typing import NamedTuple

import rights
from messages import batch, error_codes, values_in
from secured import RefusedError, SaslClient
from transactional import GROUP, TRANSACTION

from cluster import wait_for

USER, PASSWORD = "mixer", "mixer-secret"
TENANT = "tenant"  # has the rights of USER, but none on the cluster
TENANT_APIS = ("create_topics", "delete_topics", "offset_for_leader_epoch")  # a right on the cluster overrides a topic's denial
HERE, THERE = 1, 2  # all mixed requests go to the first broker
GOOD_PARTITIONS = (0, 1)  # their Raft groups have successive ids, and so lie on two shards
FOREIGN_PARTITION, SPARE_PARTITION = 2, 3
GOOD_REPLICAS = ([HERE], [HERE], [THERE], [HERE])


class Topic(NamedTuple):
    name: str
    id: bytes


class Site:
    """A name is a sort of item and a number. USER may do anything, but nothing with names that begin with "denied"."""

    def __init__(self, ports):
        self.admins = {number: SaslClient(port).log_in(mechanism="PLAIN") for number, port in ports.items()}
        self.port = ports[HERE]
        self.numbers = itertools.count(1)
        self.topics = {}  # sort -> Topic
        self.topic_names = {}  # id -> name, also of deleted topics
        self.user = None
        named = (rights.TOPIC, rights.GROUP, rights.TRANSACTION)
        for user, resources in (USER, (*named, rights.CLUSTER)), (TENANT, named):
            self.admins[HERE].set_password(user, PASSWORD)
            self.change("create_acls", 3, creations=[
                *(rights.acl(user, resource, rights.ALL) for resource in resources),
                *(rights.acl(user, resource, rights.ALL, "denied", rights.PREFIXED, rights.DENY) for resource in named)])

    def connect_user(self, api):
        if self.user:
            self.user.socket.close()
        self.user = wait_for(lambda: self.log_in(TENANT if api in TENANT_APIS else USER), "the broker to know the user")

    def log_in(self, user):
        try:
            return SaslClient(self.port).log_in(user, PASSWORD)
        except RefusedError:
            return None

    def close(self):
        for client in filter(None, (self.user, *self.admins.values())):
            client.socket.close()

    def settle(self):
        """Waits until both brokers know all changes of the metadata. Flotilla's responses have waited for that."""

    def ask(self, api, version, to=HERE, **body):
        return self.admins[to].ask(api, version, **body)

    def succeed(self, api, version, **body):
        """Repeats a request of the administrator until it has no error."""
        last = {}

        def has_succeeded():
            last.update(self.ask(api, version, **body))
            return not any(error_codes(last))

        try:
            wait_for(has_succeeded, f"{api} to succeed")
        except AssertionError as error:
            raise AssertionError(f"{error}: {last}") from None
        return last

    def change(self, api, version, **body):
        response = self.succeed(api, version, **body)
        self.settle()
        return response

    def name(self, sort):
        return f"{sort.replace(' ', '-')}-{next(self.numbers)}"

    # ---- Topics ----

    def create_topic(self, name, replicas, configs=()):
        (made,) = self.change("create_topics", 7, timeout_ms=60000, topics=[
            {"name": name, "num_partitions": -1, "replication_factor": -1, "configs": configs,
             "assignments": [{"partition_index": index, "broker_ids": ids} for index, ids in enumerate(replicas)]}])["topics"]
        for index, ids in enumerate(replicas):
            wait_for(lambda index=index, ids=ids: self.leads(ids[0], name, index), f"the preferred leader of {name}-{index}")
        self.topic_names[made["topic_id"]] = name
        return Topic(name, made["topic_id"])

    def leads(self, broker, name, index):
        errors = error_codes(self.ask("list_offsets", 6, to=broker, replica_id=-1, topics=[
            {"name": name, "partitions": [{"partition_index": index, "timestamp": -1}]}]))
        if any(errors):
            self.ask("elect_leaders", 2, topic_partitions=[{"topic": name, "partitions": [index]}])
        return not any(errors)

    def make_topic(self, sort):
        name = self.name(sort)
        if sort in ("unknown", "invalid"):
            return Topic(name, uuid.uuid4().bytes) if sort == "unknown" else Topic("no name!", bytes(16))
        replicas = {"good": GOOD_REPLICAS, "not led here": [[THERE, HERE]] * 2}.get(sort, [[HERE], [HERE]])
        topic = self.create_topic(name, replicas)
        if sort in ("deleted", "made anew"):
            self.change("delete_topics", 5, timeout_ms=60000, topic_names=[name])
        if sort == "made anew":
            self.create_topic(name, replicas)  # the client keeps the old id
        return topic

    def topic(self, sort="good"):
        """Returns the same topic of a sort until forget_topics()."""
        if sort not in self.topics:
            self.topics[sort] = self.make_topic(sort)
        return self.topics[sort]

    def forget_topics(self):
        if self.topics:
            self.ask("delete_topics", 5, timeout_ms=60000, topic_names=[topic.name for topic in self.topics.values()])
        self.topics = {}

    def append(self, partitions=GOOD_PARTITIONS):
        self.succeed("produce", 9, acks=-1, timeout_ms=60000, topic_data=[{"name": self.topic().name, "partition_data": [
            {"index": index, "records": batch(["value"])} for index in partitions]}])

    def offsets(self, timestamp=-1):
        """Returns an offset of each good partition, by default the end."""
        (topic,) = self.succeed("list_offsets", 6, replica_id=-1, topics=[{"name": self.topic().name, "partitions": [
            {"partition_index": index, "timestamp": timestamp} for index in GOOD_PARTITIONS]}])["topics"]
        return [row["offset"] for row in sorted(topic["partitions"], key=lambda row: row["partition_index"])]

    # ---- Groups and transactional ids ----

    def key(self, sort="good", key_type=GROUP):
        """Returns an unused group id or transactional id whose coordinator is ready."""
        broker = THERE if sort == "not led here" else HERE
        names = (self.name(sort) for _ in range(1000))
        key = next(name for name in names if self.succeed("find_coordinator", 3, key=name, key_type=key_type)["node_id"] == broker)
        if key_type == GROUP:
            self.succeed("offset_fetch", 7, to=broker, group_id=key)
        return key

    def commit(self, group):
        self.succeed("offset_commit", 8, group_id=group, topics=[{"name": self.topic().name, "partitions": [
            {"partition_index": index, "committed_offset": 7} for index in GOOD_PARTITIONS]}])

    def committed(self, group):
        return values_in(self.succeed("offset_fetch", 7, group_id=group, require_stable=True, topics=[
            {"name": self.topic().name, "partition_indexes": GOOD_PARTITIONS}]), "committed_offset")

    def group(self, sort="good"):
        """Returns a new group; if it exists, it has offsets and no members."""
        group = self.key(sort)
        if sort not in ("unknown", "not led here"):
            self.commit(group)
        if sort in ("deleted", "made anew"):
            self.succeed("delete_groups", 2, groups_names=[group])
        if sort == "made anew":
            self.commit(group)
        return group

    def producer(self, sort="good"):
        """Returns the fields that name a new transactional producer. A successor has fenced one that is made anew."""
        key = self.key(sort, TRANSACTION)
        if sort in ("unknown", "not led here"):
            return {"transactional_id": key, "producer_id": 1 << 40, "producer_epoch": 0}
        first, *_ = [self.succeed("init_producer_id", 4, transactional_id=key, transaction_timeout_ms=600000)
                     for _ in range(2 if sort == "made anew" else 1)]
        return {"transactional_id": key, "producer_id": first["producer_id"], "producer_epoch": first["producer_epoch"]}
