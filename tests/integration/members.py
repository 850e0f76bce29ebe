"""Members of consumer groups by the raw protocol, so that a test decides every heartbeat."""
import struct
import uuid

from cluster import wait_for
from messages import Reader
from transactional import GROUP, first_error, succeed

UNKNOWN_MEMBER, REBALANCING, MEMBER_ID_REQUIRED, FENCED_EPOCH = 25, 27, 79, 110


class Member:
    """Speaks the consumer protocol (KIP-848). joining: further fields of its first heartbeat."""

    def __init__(self, brokers, group, *topics, **joining):
        self.brokers, self.group, self.place = brokers, group, (GROUP, group)
        self.joining = {"rebalance_timeout_ms": 600000, "subscribed_topic_names": list(topics), **joining}
        self.id, self.epoch = uuid.uuid4().hex, 0
        self.assignment = []

    @property
    def owned(self):
        """Returns the numbers of its partitions, of all topics together."""
        return sorted(number for topic in self.assignment for number in topic["partitions"])

    def ask(self, **fields):
        fields = {"member_id": self.id, "member_epoch": self.epoch, "topic_partitions": self.assignment,
                  "instance_id": self.joining.get("instance_id"), **(self.joining if self.epoch == 0 else {}), **fields}
        return self.brokers.ask(self.place, "consumer_group_heartbeat", 1, group_id=self.group, **fields)

    def beat(self, **fields):
        """Reports its partitions, and takes over those of the answer."""
        answer = self.ask(**fields)
        assert answer["error_code"] == 0, answer
        self.epoch = answer["member_epoch"]
        if answer["assignment"] is not None:
            self.assignment = answer["assignment"]["topic_partitions"]
        return self

    def leave(self, epoch=-1):
        assert self.ask(member_epoch=epoch)["error_code"] in (0, UNKNOWN_MEMBER)  # the request may have been repeated

    def try_commit(self, topic, offset, epoch=None):
        return first_error(self.brokers.ask(
            self.place, "offset_commit", 9, group_id=self.group, member_id=self.id,
            generation_id_or_member_epoch=self.epoch if epoch is None else epoch,
            topics=[{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": offset}]}]))


class StreamThread:
    """A member of a streams group (KIP-1071) in a process of its own. Its one subtopology has a source and a changelog."""

    def __init__(self, brokers, group, source, changelog):
        self.brokers, self.group, self.place = brokers, group, (GROUP, group)
        self.id, self.epoch, self.status = uuid.uuid4().hex, 0, []
        self.tasks = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}
        changelogs = [{"name": changelog, "topic_configs": [{"key": "cleanup.policy", "value": "compact"}]}]
        self.joining = {"rebalance_timeout_ms": 600000, "process_id": self.id, "topology": {"subtopologies": [
            {"subtopology_id": "0", "source_topics": [source], "state_changelog_topics": changelogs}]}}

    @property
    def active(self):
        return tuple(number for tasks in self.tasks["active_tasks"] for number in tasks["partitions"])

    @property
    def standby(self):
        return tuple(number for tasks in self.tasks["standby_tasks"] for number in tasks["partitions"])

    def ask(self, **fields):
        fields = {"member_id": self.id, "member_epoch": self.epoch, **self.tasks, **(self.joining if self.epoch == 0 else {}), **fields}
        return self.brokers.ask(self.place, "streams_group_heartbeat", 1, group_id=self.group, **fields)

    def beat(self):
        """Reports its tasks, and takes over those of the answer."""
        answer = self.ask()
        assert answer["error_code"] == 0, answer
        self.epoch, self.status = answer["member_epoch"], [each["status_detail"] for each in answer["status"]]
        if answer["active_tasks"] is not None:
            self.tasks = {role: answer[role] for role in self.tasks}
        return self


class ClassicMember:
    """Speaks the classic protocol, and gives up all partitions when it joins. As the leader it takes them all."""

    def __init__(self, brokers, group, topic, partitions):
        self.brokers, self.group, self.place = brokers, group, (GROUP, group)
        self.head = struct.pack(">hih", 0, 1, len(topic)) + topic.encode()  # of subscriptions and assignments
        self.everything = self.head + struct.pack(f">i{partitions}ii", partitions, *range(partitions), -1)
        self.id, self.generation, self.owned = "", -1, []

    def ask(self, name, version, **fields):
        return self.brokers.ask(self.place, name, version, group_id=self.group, member_id=self.id, **fields)

    def beat(self):
        if self.generation >= 0:
            error = self.ask("heartbeat", 4, generation_id=self.generation)["error_code"]
            assert error in (0, REBALANCING)
            if error == 0:
                return
        self.owned = []
        joined = self.ask("join_group", 7, session_timeout_ms=600000, rebalance_timeout_ms=600000,
                          protocol_type="consumer", protocols=[{"name": "range", "metadata": self.head + b"\xff" * 4}])
        self.id, self.generation = joined["member_id"], -1
        if joined["error_code"] != MEMBER_ID_REQUIRED:
            succeed(joined["error_code"])
            self.sync(joined)

    def sync(self, joined):
        shares = [{"member_id": self.id, "assignment": self.everything}] if joined["leader"] == self.id else []
        synced = self.ask("sync_group", 4, generation_id=joined["generation_id"], assignments=shares)
        if synced["error_code"] != REBALANCING:
            succeed(synced["error_code"])
            self.generation, reader = joined["generation_id"], Reader(synced["assignment"][2:])
            for _ in range(reader.scalar("int32") if synced["assignment"] else 0):
                reader.raw(reader.scalar("int16"))
                self.owned = sorted(reader.scalar("int32") for _ in range(reader.scalar("int32")))


def describe(brokers, group):
    return brokers.ask((GROUP, group), "consumer_group_describe", 1, group_ids=[group])["groups"][0]


def settle(partitions, *members):
    """Sends heartbeats until the members share one topic evenly. No partition may ever have two owners."""
    def is_even():
        for member in members:
            member.beat()
            owned = [number for each in members for number in each.owned]
            assert len(owned) == len(set(owned))
        return all(len(member.owned) * len(members) == partitions for member in members)

    wait_for(lambda: is_even() and is_even(), "an even assignment")
