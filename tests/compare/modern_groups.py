"""Cases of the consumer protocol (KIP-848). Assignors may choose other partitions, so only their numbers count."""
import base64
import itertools
import struct
from typing import Any

import transactions
from cases import case
from side import Side

JOIN, LEAVE, AWAY = 0, -1, -2  # member epochs


def count(assignment: dict[str, Any] | None) -> int | None:
    return None if assignment is None else sum(len(row["partitions"]) for row in assignment["topicPartitions"])


class Group:
    """A group with a topic of the same name. Answers are numbered in the order of their requests."""

    def __init__(self, side: Side, name: str) -> None:
        self.side, self.name = side, name
        self.to = side.coordinator(name)
        side.create_topic(name, 4)
        # Kafka's coordinator learns of a topic later than its broker.
        scout: dict[str, Any] = {"to": self.to, "groupId": name, "memberId": "scout"}
        side.until(lambda answer: count(answer["assignment"]), "CONSUMER_GROUP_HEARTBEAT", 1, **scout,
                   rebalanceTimeoutMs=60000, subscribedTopicNames=[name], topicPartitions=[])
        side.send("CONSUMER_GROUP_HEARTBEAT", 1, **scout, memberEpoch=LEAVE)
        side.send("DELETE_GROUPS", 3, to=self.to, groupsNames=[name])

    def note(self, label: str, value: Any) -> None:
        self.side.note(f"{len(self.side.seen)} {label}", value)

    def ask(self, label: str, api: str, version: int, **fields: Any) -> dict[str, Any]:
        return self.side.ask(f"{len(self.side.seen)} {label}", api, version, to=self.to, **fields)

    def describe(self) -> None:
        row = self.side.send("CONSUMER_GROUP_DESCRIBE", 1, to=self.to, groupIds=[self.name],
                             includeAuthorizedOperations=True)["answer"]["groups"][0]
        self.note("described", {**row, "members": {
            each["clientId"]: {**each, "memberId": "", "assignment": count(each["assignment"]),
                               "targetAssignment": count(each["targetAssignment"])} for each in row["members"]}})
        classic = self.side.send("DESCRIBE_GROUPS", 6, to=self.to, groups=[self.name])["answer"]["groups"][0]
        self.note("described as classic", f"{classic['errorCode']} {classic['groupState']} {len(classic['members'])}")
        listed = self.side.send("LIST_GROUPS", 5, to=self.to)["answer"]["groups"]
        self.note("listed", [each for each in listed if each["groupId"] == self.name])


class Member:
    def __init__(self, group: Group, name: str, instance: str | None = None) -> None:
        self.group, self.name, self.instance = group, name, instance
        self.epoch = JOIN
        self.owned: list[dict[str, Any]] = []

    def beat(self, label: str = "beats", **fields: Any) -> None:
        answer = self.group.side.send("CONSUMER_GROUP_HEARTBEAT", 1, to=self.group.to, client=self.name, **{
            "groupId": self.group.name, "memberId": self.name, "memberEpoch": self.epoch, "instanceId": self.instance,
            **fields})["answer"]
        self.group.note(f"{self.name} {label}", {**answer, "assignment": count(answer["assignment"])})
        if answer["errorCode"] == 0:
            self.epoch = answer["memberEpoch"]
            self.owned = answer["assignment"]["topicPartitions"] if answer["assignment"] else self.owned

    def join(self, label: str = "joins", **fields: Any) -> None:
        self.beat(label, **{"memberEpoch": JOIN, "rebalanceTimeoutMs": 60000, "subscribedTopicNames": [self.group.name],
                            "topicPartitions": [], **fields})

    def acknowledge(self) -> None:
        self.beat("acknowledges", topicPartitions=self.owned)

    def leave(self) -> None:
        self.beat("leaves", memberEpoch=LEAVE)


@case
def modern_members_share_a_group(side: Side) -> None:
    group = Group(side, "modern-shared")
    anna, bert = Member(group, "anna"), Member(group, "bert")
    for step in (anna.join, anna.acknowledge, bert.join, anna.beat, anna.beat, bert.beat, anna.acknowledge, bert.beat,
                 bert.join, anna.leave, anna.leave, bert.beat, bert.leave):
        step()
        group.describe()
    group.ask("deleted", "DELETE_GROUPS", 3, groupsNames=[group.name])
    group.describe()


@case
def modern_members_are_fenced(side: Side) -> None:
    group = Group(side, "modern-fenced")
    anna, bert = Member(group, "anna"), Member(group, "bert")
    anna.beat("is early", memberEpoch=1)
    anna.leave()
    anna.join()
    everything = anna.owned
    for step in (bert.join, anna.beat, anna.acknowledge):
        step()
    for change, (what, owned) in itertools.product((-1, 1), {"untold": None, "its own": anna.owned, "all": everything}.items()):
        anna.beat(f"is off by {change} with {what}", memberEpoch=anna.epoch + change, topicPartitions=owned)
    anna.beat("is unknown", memberId="stranger")
    anna.beat("is away without an instance", memberEpoch=AWAY)
    anna.beat("has no epoch", memberEpoch=-3)


@case
def modern_members_change_their_wishes(side: Side) -> None:
    group = Group(side, "modern-wishes")
    anna = Member(group, "anna")
    anna.join("names no topics", subscribedTopicNames=None)
    anna.join()
    wishes: list[dict[str, Any]] = [
        {"rebalanceTimeoutMs": 50000}, {"serverAssignor": "sticky"}, {"subscribedTopicRegex": "("},
        {"subscribedTopicRegex": "(?=a)"}, {"subscribedTopicNames": [group.name, "absent"]}, {"subscribedTopicNames": []},
        {"serverAssignor": "range"}, {"rackId": "north"}]
    for wish in wishes:
        anna.acknowledge()
        group.describe()
        anna.beat(str(wish), **wish)


@case
def modern_static_members_come_back(side: Side) -> None:
    group = Group(side, "modern-static")
    anna, again = Member(group, "anna", "static"), Member(group, "again", "static")
    anna.join()
    again.join("comes too early")
    anna.beat("names another instance", instanceId="other")
    anna.beat("goes away", memberEpoch=AWAY)
    group.describe()
    again.join()
    anna.beat("is replaced", memberEpoch=again.epoch)
    anna.leave()
    group.describe()
    group.ask("removed", "LEAVE_GROUP", 5, groupId=group.name, members=[{"groupInstanceId": "static"}, {"groupInstanceId": "x"}])
    group.describe()


@case
def modern_members_commit(side: Side) -> None:
    group = Group(side, "modern-commits")
    anna = Member(group, "anna", "static")
    anna.join()
    anna.beat("gets a new epoch", subscribedTopicNames=[group.name, "absent"])
    topics = [{"name": group.name, "partitions": [{}]}]
    for member, epoch in itertools.product(("anna", "stranger", ""), range(-1, anna.epoch + 2)):
        for version in (8, 9):
            group.ask(f"commit v{version} {member} {epoch}", "OFFSET_COMMIT", version, groupId=group.name, memberId=member,
                      generationIdOrMemberEpoch=epoch, topics=topics)
        group.ask(f"fetch {member} {epoch}", "OFFSET_FETCH", 9, groups=[
            {"groupId": group.name, "memberId": member or None, "memberEpoch": epoch, "topics": None}])
    producer = transactions.Producer(side, group.name, group.name, 2)
    producer.init()
    transactions.note_senders(producer, "in a transaction", "anna", anna.epoch)
    producer.abort()
    for step in (anna.beat, anna.leave):
        step()
        group.ask("offset deleted", "OFFSET_DELETE", 0, groupId=group.name, topics=topics)
        group.ask("deleted", "DELETE_GROUPS", 3, groupsNames=[group.name])


@case
def modern_member_commits_between_two_revocations(side: Side) -> None:
    group = Group(side, "modern-revoked-twice")
    anna, bert, carl, dora = (Member(group, name) for name in ("anna", "bert", "carl", "dora"))
    for step in (anna.join, bert.join, anna.beat, carl.join, dora.join, anna.acknowledge):
        step()
    producer = transactions.Producer(side, group.name, group.name, 2)
    producer.init()
    side.note("commit for partitions given up", producer.ask(
        "TXN_OFFSET_COMMIT", 5, to=group.to, **producer.identity, groupId=group.name, memberId="anna",
        generationIdOrMemberEpoch=anna.epoch,
        topics=[{"name": group.name, "partitions": [{"partitionIndex": index} for index in range(4)]}]))
    producer.abort()


class ClassicMember:
    """An eager static consumer that takes all partitions when it leads."""

    def __init__(self, group: Group) -> None:
        self.group = group
        self.fields = {"groupId": group.name, "groupInstanceId": "classic", "client": "classic", "memberId": ""}
        self.generation = -1

    def embedded(self, partitions: bytes = b"") -> str:
        name = self.group.name.encode()
        return base64.b64encode(struct.pack(">hih", 0, 1, len(name)) + name + partitions + struct.pack(">i", -1)).decode()

    def join(self) -> None:
        answer = self.group.ask("classic joins", "JOIN_GROUP", 9, **self.fields, sessionTimeoutMs=60000, rebalanceTimeoutMs=60000,
                                protocolType="consumer", protocols=[{"name": "range", "metadata": self.embedded()}])
        self.fields["memberId"], self.generation = answer["memberId"], answer["generationId"]

    def sync(self) -> None:
        fields: dict[str, Any] = {**self.fields, "generationId": self.generation, "assignments": [
            {"memberId": self.fields["memberId"], "assignment": self.embedded(struct.pack(">5i", 4, 0, 1, 2, 3))}]}
        answer = self.group.side.send("SYNC_GROUP", 5, to=self.group.to, protocolType="consumer", protocolName="range",
                                      **fields)["answer"]
        self.group.note("classic syncs", {**answer, "assignment": len(answer["assignment"])})

    def beat(self) -> None:
        self.group.ask("classic beats", "HEARTBEAT", 4, **self.fields, generationId=self.generation)


@case
def modern_group_migrates_forth_and_back(side: Side) -> None:
    group = Group(side, "modern-migrates")
    classic, anna = ClassicMember(group), Member(group, "anna")
    for step in (classic.join, classic.sync, anna.join, classic.beat, classic.join, classic.sync, classic.beat, anna.beat,
                 anna.leave, classic.beat, classic.join, classic.sync):
        step()
        group.describe()
