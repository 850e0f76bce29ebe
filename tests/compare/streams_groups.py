"""Cases of streams groups (KIP-1071). Assignors may choose other tasks, so only their numbers count."""
import itertools
from typing import Any

import transactions
from cases import case
from side import Side

JOIN, LEAVE, AWAY = 0, -1, -2  # member epochs
ROLES = ("activeTasks", "standbyTasks", "warmupTasks")
NO_TASKS: dict[str, Any] = {role: [] for role in ROLES}


def count(tasks: list[dict[str, Any]] | None) -> int | None:
    return None if tasks is None else sum(len(row["partitions"]) for row in tasks)


def counts(holder: dict[str, Any]) -> dict[str, int | None]:
    return {role: count(holder[role]) for role in ROLES}


def subtopology(name: str, *sources: str, **fields: Any) -> dict[str, Any]:
    return {"subtopologyId": name, "sourceTopics": list(sources), **fields}


class Group:
    """A group with a source topic of the same name. Answers are numbered in the order of their requests."""

    def __init__(self, side: Side, name: str, *subtopologies: dict[str, Any]) -> None:
        self.side, self.name = side, name
        self.to = side.coordinator(name)
        self.topology = {"epoch": 1, "subtopologies": list(subtopologies) or [
            subtopology("0", name, stateChangelogTopics=[{"name": f"{name}-changelog"}])]}
        side.create_topic(name, 4)

    def settle(self, *statuses: int) -> "Group":
        """Lets a scout create the internal topics. Kafka's coordinator learns of topics later than its broker."""
        scout: dict[str, Any] = {"to": self.to, "groupId": self.name, "memberId": "scout"}
        self.side.until(lambda answer: answer["errorCode"] == 0 and [row["statusCode"] for row in answer["status"]] == list(statuses),
                        "STREAMS_GROUP_HEARTBEAT", 1, **scout, rebalanceTimeoutMs=60000, processId="scout",
                        topology=self.topology, **NO_TASKS)
        self.side.send("STREAMS_GROUP_HEARTBEAT", 1, **scout, memberEpoch=LEAVE)
        self.side.send("DELETE_GROUPS", 3, to=self.to, groupsNames=[self.name])
        return self

    def note(self, label: str, value: Any) -> None:
        self.side.note(f"{len(self.side.seen)} {label}", value)

    def ask(self, label: str, api: str, version: int, **fields: Any) -> dict[str, Any]:
        return self.side.ask(f"{len(self.side.seen)} {label}", api, version, to=self.to, **fields)

    def describe(self) -> None:
        row = self.side.send("STREAMS_GROUP_DESCRIBE", 1, to=self.to, groupIds=[self.name], includeAuthorizedOperations=True,
                             includeTopologyDescription=True)["answer"]["groups"][0]
        self.note("described", {**row, "members": {
            each["clientId"]: {**each, "memberId": "", "assignment": counts(each["assignment"]),
                               "targetAssignment": counts(each["targetAssignment"])} for each in row["members"]}})
        listed = self.side.send("LIST_GROUPS", 5, to=self.to)["answer"]["groups"]
        self.note("listed", [each for each in listed if each["groupId"] == self.name])


class Member:
    def __init__(self, group: Group, name: str, **joining: Any) -> None:
        self.group, self.name, self.joining = group, name, joining
        self.epoch, self.endpoints_epoch = JOIN, -1
        self.tasks = NO_TASKS
        self.endpoints: list[dict[str, Any]] = []

    def beat(self, label: str = "beats", **fields: Any) -> None:
        answer = self.group.side.send("STREAMS_GROUP_HEARTBEAT", 1, to=self.group.to, client=self.name, **{
            "groupId": self.group.name, "memberId": self.name, "memberEpoch": self.epoch,
            "instanceId": self.joining.get("instanceId"), "endpointInformationEpoch": self.endpoints_epoch, **fields})["answer"]
        if answer["errorCode"] == 0:
            self.epoch, self.endpoints_epoch = answer["memberEpoch"], answer["endpointInformationEpoch"]
            self.tasks = self.tasks if answer["activeTasks"] is None else {role: answer[role] for role in ROLES}
            self.endpoints = self.endpoints if answer["partitionsByUserEndpoint"] is None else answer["partitionsByUserEndpoint"]
        self.group.note(f"{self.name} {label}", {
            **answer, **counts(answer), "status": [row["statusCode"] for row in answer["status"] or []], "endpointInformationEpoch": "",
            "partitionsByUserEndpoint": [f"{row['userEndpoint']} {count(row['activePartitions'])} {count(row['standbyPartitions'])}"
                                         for row in self.endpoints]})

    def join(self, label: str = "joins", **fields: Any) -> None:
        self.beat(label, **{"memberEpoch": JOIN, "rebalanceTimeoutMs": 60000, "processId": self.name, "topology": self.group.topology,
                            **NO_TASKS, **self.joining, **fields})

    def acknowledge(self) -> None:
        self.beat("acknowledges", **self.tasks)

    def leave(self) -> None:
        self.beat("leaves", memberEpoch=LEAVE)


@case
def streams_members_share_a_group(side: Side) -> None:
    group = Group(side, "streams-shared").settle()
    anna = Member(group, "anna", userEndpoint={"host": "a", "port": 1}, clientTags=[{"key": "zone", "value": "1"}], rackId="r")
    bert = Member(group, "bert", userEndpoint={"host": "b", "port": 2})
    for step in (anna.join, anna.acknowledge, bert.join, anna.beat, anna.beat, bert.beat, anna.acknowledge, bert.beat, anna.beat,
                 anna.leave, anna.leave, bert.beat, bert.leave):
        step()
        group.describe()
    group.ask("deleted", "DELETE_GROUPS", 3, groupsNames=[group.name])
    group.describe()


@case
def streams_members_keep_standby_tasks(side: Side) -> None:
    group = Group(side, "streams-standby")
    side.ask("configured", "INCREMENTAL_ALTER_CONFIGS", 1, resources=[
        {"resourceType": 32, "resourceName": group.name, "configs": [{"name": "streams.num.standby.replicas", "value": "1"}]}])
    anna, bert = Member(group.settle(), "anna"), Member(group, "bert")
    for step in (anna.join, anna.acknowledge, bert.join, anna.beat, bert.beat, anna.acknowledge, bert.beat, bert.acknowledge,
                 anna.leave, bert.beat, bert.acknowledge):
        step()
        group.describe()


@case
def streams_topics_are_derived(side: Side) -> None:
    name = "streams-derived"
    side.create_topic(f"{name}-small", 2)
    group = Group(side, name,
                  subtopology("0", name, repartitionSinkTopics=[f"{name}-free", f"{name}-joined", f"{name}-fixed"]),
                  subtopology("1", repartitionSourceTopics=[{"name": f"{name}-free"}], stateChangelogTopics=[
                      {"name": f"{name}-log", "replicationFactor": 3, "topicConfigs": [{"key": "cleanup.policy", "value": "compact"}]}]),
                  subtopology("2", f"{name}-small", repartitionSourceTopics=[{"name": f"{name}-joined"}],
                              copartitionGroups=[{"sourceTopics": [0], "repartitionSourceTopics": [0]}]),
                  subtopology("3", repartitionSourceTopics=[{"name": f"{name}-fixed", "partitions": 3}]))
    Member(group.settle(), "anna").join()
    group.describe()


@case
def streams_topics_are_wrong(side: Side) -> None:
    side.create_topic("streams-odd", 3)
    for name, status, fields in (
            ("streams-absent", 1, {"sourceTopics": ["streams-absent", "streams-none"]}),
            ("streams-unjoined", 2, {"sourceTopics": ["streams-unjoined", "streams-odd"], "copartitionGroups": [{"sourceTopics": [0, 1]}]}),
            ("streams-resized", 2, {"stateChangelogTopics": [{"name": "streams-odd"}]}),
            ("streams-refused", 3, {"stateChangelogTopics": [{"name": "streams-wide", "replicationFactor": 9}]})):
        group = Group(side, name, subtopology("0", name, **fields)).settle(status)
        Member(group, "anna").join()
        group.describe()


@case
def streams_requests_are_wrong(side: Side) -> None:
    group = Group(side, "streams-wrong").settle()
    anna = Member(group, "anna")
    anna.beat("is early", memberEpoch=1)
    topologies = {
        "a pattern": subtopology("0", sourceTopicRegex=["a.*"]),
        "an internal topic": subtopology("0", "__consumer_offsets"),
        "a bad name": subtopology("0", "a b"),
        "a sized changelog": subtopology("0", group.name, stateChangelogTopics=[{"name": "log", "partitions": 1}]),
        "an unwritten topic": subtopology("0", group.name, repartitionSourceTopics=[{"name": "unwritten"}])}
    for label, each in topologies.items():
        anna.join(f"brings {label}", topology={"epoch": 1, "subtopologies": [each]})
    for field in ("topology", "activeTasks", "warmupTasks"):
        anna.join(f"lacks {field}", **{field: None})
    anna.join("lacks a timeout", rebalanceTimeoutMs=-1)
    anna.join()
    anna.beat("repeats the topology", topology=group.topology)
    anna.beat("tells one role", activeTasks=[])
    for name, partition in (("0", 4), ("0", -1), ("1", 0)):
        anna.beat(f"runs {name}_{partition}", **{**NO_TASKS, "activeTasks": [{"subtopologyId": name, "partitions": [partition]}]})
    anna.beat("is ahead", memberEpoch=anna.epoch + 1)
    anna.beat("is unknown", memberId="stranger")
    anna.beat("is away without an instance", memberEpoch=AWAY)
    for epoch in (2, 1, 0):
        Member(group, "bert").join(f"brings another topology of epoch {epoch}", topology={
            "epoch": epoch, "subtopologies": [subtopology("0", group.name)]})
    group.ask("consumer", "CONSUMER_GROUP_HEARTBEAT", 1, groupId=group.name, memberId="c", rebalanceTimeoutMs=1000,
              subscribedTopicNames=[group.name], topicPartitions=[])
    group.ask("described as consumers", "CONSUMER_GROUP_DESCRIBE", 1, groupIds=[group.name])
    group.ask("described as classic", "DESCRIBE_GROUPS", 6, groups=[group.name])
    group.ask("classic", "JOIN_GROUP", 9, groupId=group.name, sessionTimeoutMs=60000, rebalanceTimeoutMs=60000,
              protocolType="consumer", protocols=[{"name": "range", "metadata": ""}])


@case
def streams_members_shut_down(side: Side) -> None:
    group = Group(side, "streams-shutdown").settle()
    anna, bert = Member(group, "anna"), Member(group, "bert")
    anna.join()
    bert.join()
    bert.beat("leaves and stops all", memberEpoch=LEAVE, shutdownApplication=True)
    for step in (anna.beat, anna.leave, anna.join):
        step()


@case
def streams_static_members_come_back(side: Side) -> None:
    group = Group(side, "streams-static").settle()
    anna, again = Member(group, "anna", instanceId="static"), Member(group, "again", instanceId="static", processId="anna")
    anna.join()
    again.join("comes too early")
    anna.beat("goes away", memberEpoch=AWAY)
    group.describe()
    again.join()
    anna.beat("is replaced", memberEpoch=again.epoch)
    group.describe()


@case
def streams_members_commit(side: Side) -> None:
    group = Group(side, "streams-commits").settle()
    anna, bert = Member(group, "anna"), Member(group, "bert")
    for step in (anna.join, bert.join, bert.leave, anna.beat):
        step()
    topics = [{"name": group.name, "partitions": [{}]}]
    for member, epoch in itertools.product(("anna", "stranger", ""), range(-1, anna.epoch + 2)):
        for version in (8, 9):
            group.ask(f"commit v{version} {member} {epoch}", "OFFSET_COMMIT", version, groupId=group.name, memberId=member,
                      generationIdOrMemberEpoch=epoch, topics=topics)
        if member or epoch < 0:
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
