"""Sends an ordinary request of every API in every version that both sides serve. Then it replaces one value of the
request after the other by an odd one."""
import copy
import json
from collections.abc import Iterator
from typing import Any

from side import Side

TOPIC = "swept"
NO_TOPIC = "no-such-topic"
# Odd values for each type; values of other types stay.
ODD: dict[type, list[Any]] = {
    str: ["", "no such", "x" * 300, None],
    int: [-2, -1, 0, 7, 2**31 - 1],
    list: [[], None],
}
# These fields only change how long an answer takes.
NOT_VARIED = {"timeoutMs", "maxWaitMs", "timeout", "rebalanceTimeoutMs", "records", "maxBytes", "validateOnly", "minBytes"}

MEMBER = {"groupId": "swept-{n}", "generationId": -1, "memberId": ""}
SHARER = {"groupId": "swept-{n}", "memberId": "annaAAAAAAAAAAAAAAAAAA"}
PRODUCER = {"transactionalId": "swept-{n}", "producerId": 10**9, "producerEpoch": 0}


def partitions(**fields: Any) -> list[dict[str, Any]]:
    return [{"partitionIndex": 0, **fields}]


# An ordinary request of each API. {n} is another number each time, so no request finds leftovers of another one.
# With "of" the request goes to the leader of the topic, to the coordinator of its group or transaction, or to all
# brokers, and their lists are merged. If the fields of an API changed, one request covers the versions up to a
# number, and another the later ones. {id} is the id of the topic.
REQUESTS: dict[str, dict[str, Any]] = {
    "LIST_OFFSETS": {"of": "leader", "replicaId": -1,
                     "topics": [{"name": TOPIC, "partitions": partitions(timestamp=-1, currentLeaderEpoch=-1)}]},
    "OFFSET_FOR_LEADER_EPOCH": {"of": "leader", "replicaId": -1, "topics": [
        {"topic": TOPIC, "partitions": [{"partition": 0, "currentLeaderEpoch": -1, "leaderEpoch": 0}]}]},
    "METADATA": {"topics": [{"name": TOPIC}], "allowAutoTopicCreation": False},
    "DESCRIBE_TOPIC_PARTITIONS": {"topics": [{"name": TOPIC}], "responsePartitionLimit": 100},
    "FIND_COORDINATOR up to 3": {"key": "swept-{n}", "keyType": 0},
    "FIND_COORDINATOR": {"coordinatorKeys": ["swept-{n}"], "keyType": 0},
    "OFFSET_COMMIT up to 9": {"of": "group", "groupId": "swept-{n}", "generationIdOrMemberEpoch": -1, "memberId": "",
                              "topics": [{"name": TOPIC,
                                          "partitions": partitions(committedOffset=1, committedMetadata="m")}]},
    "OFFSET_COMMIT": {"of": "group", "groupId": "swept-{n}", "generationIdOrMemberEpoch": -1, "memberId": "",
                      "topics": [{"topicId": "{id}", "partitions": partitions(committedOffset=1, committedMetadata="m")}]},
    "OFFSET_FETCH up to 7": {"of": "group", "groupId": "swept-{n}", "topics": [{"name": TOPIC, "partitionIndexes": [0, 1]}]},
    "OFFSET_FETCH up to 9": {"of": "group", "groups": [{"groupId": "swept-{n}", "topics": [
        {"name": TOPIC, "partitionIndexes": [0, 1]}]}]},
    "OFFSET_FETCH": {"of": "group", "groups": [{"groupId": "swept-{n}", "topics": [
        {"topicId": "{id}", "partitionIndexes": [0, 1]}]}]},
    "OFFSET_DELETE": {"of": "group", "groupId": "swept-{n}", "topics": [{"name": TOPIC, "partitions": partitions()}]},
    # The members must outlive the sweep of LIST_GROUPS.
    "JOIN_GROUP": {"of": "group", "groupId": "swept-{n}", "sessionTimeoutMs": 900000, "rebalanceTimeoutMs": 900000,
                   "memberId": "", "protocolType": "consumer", "protocols": [{"name": "range", "metadata": ""}]},
    "SYNC_GROUP": {"of": "group", **MEMBER, "assignments": []},
    "HEARTBEAT": {"of": "group", **MEMBER},
    "LEAVE_GROUP up to 2": {"of": "group", "groupId": "swept-{n}", "memberId": "nobody"},
    "LEAVE_GROUP": {"of": "group", "groupId": "swept-{n}", "members": [{"memberId": "nobody"}]},
    "DESCRIBE_GROUPS": {"of": "group", "groups": ["swept-{n}"], "includeAuthorizedOperations": False},
    "LIST_GROUPS up to 3": {"of": "all"},
    "LIST_GROUPS": {"of": "all", "statesFilter": ["NoSuchState"]},
    "DELETE_GROUPS": {"of": "group", "groupsNames": ["swept-{n}"]},
    "CREATE_TOPICS": {"validateOnly": True, "timeoutMs": 10000, "topics": [
        {"name": "made-{n}", "numPartitions": 1, "replicationFactor": 1, "assignments": [], "configs": [
            {"name": "retention.ms", "value": "1000"}]}]},
    "CREATE_PARTITIONS": {"validateOnly": True, "timeoutMs": 10000,
                          "topics": [{"name": TOPIC, "count": 3, "assignments": None}]},
    "DELETE_TOPICS up to 5": {"topicNames": [NO_TOPIC], "timeoutMs": 10000},
    "DELETE_TOPICS": {"topics": [{"name": NO_TOPIC}], "timeoutMs": 10000},
    "DELETE_RECORDS": {"of": "leader", "timeoutMs": 10000, "topics": [{"name": TOPIC, "partitions": partitions(offset=0)}]},
    "DESCRIBE_CONFIGS": {"resources": [
        {"resourceType": 2, "resourceName": TOPIC, "configurationKeys": ["retention.ms", "no.such.config"]}]},
    "ALTER_CONFIGS": {"validateOnly": True, "resources": [
        {"resourceType": 2, "resourceName": TOPIC, "configs": [{"name": "retention.ms", "value": "1000"}]}]},
    "INCREMENTAL_ALTER_CONFIGS": {"validateOnly": True, "resources": [
        {"resourceType": 2, "resourceName": TOPIC, "configs": [
            {"name": "retention.ms", "configOperation": 0, "value": "1000"}]}]},
    "DESCRIBE_LOG_DIRS": {"topics": [{"topic": TOPIC, "partitions": [0]}]},
    "ALTER_REPLICA_LOG_DIRS": {"dirs": [{"path": "/no/such/directory", "topics": [{"name": TOPIC, "partitions": [0]}]}]},
    "INIT_PRODUCER_ID": {"transactionalId": None, "transactionTimeoutMs": 60000, "producerId": -1, "producerEpoch": -1},
    "DESCRIBE_PRODUCERS": {"of": "leader", "topics": [{"name": TOPIC, "partitionIndexes": [0]}]},
    "DESCRIBE_TRANSACTIONS": {"of": "transaction", "transactionalIds": ["no-such-id"]},
    "ADD_PARTITIONS_TO_TXN up to 3": {"of": "transaction", "v3AndBelowTransactionalId": "swept-{n}", "v3AndBelowProducerId": 0,
                                      "v3AndBelowTopics": [{"name": TOPIC, "partitions": [0]}]},
    "ADD_PARTITIONS_TO_TXN": {"of": "transaction", "transactions": [
        {**PRODUCER, "verifyOnly": True, "topics": [{"name": TOPIC, "partitions": [0]}]}]},
    "ADD_OFFSETS_TO_TXN": {"of": "transaction", **PRODUCER, "groupId": "swept"},
    "END_TXN": {"of": "transaction", **PRODUCER, "committed": True},
    "TXN_OFFSET_COMMIT up to 5": {"of": "group", **PRODUCER, "groupId": "swept-{n}", "topics": [
        {"name": TOPIC, "partitions": partitions()}]},
    "TXN_OFFSET_COMMIT": {"of": "group", **PRODUCER, "groupId": "swept-{n}", "topics": [
        {"topicId": "{id}", "partitions": partitions()}]},
    "CONSUMER_GROUP_HEARTBEAT": {"of": "group", "groupId": "swept-{n}", "memberId": "anna", "memberEpoch": 0, "instanceId": "i",
                                 "rackId": "r", "rebalanceTimeoutMs": 10000, "subscribedTopicNames": [TOPIC],
                                 "serverAssignor": "range", "topicPartitions": []},
    "CONSUMER_GROUP_DESCRIBE": {"of": "group", "groupIds": ["swept-{n}"], "includeAuthorizedOperations": False},
    "STREAMS_GROUP_DESCRIBE": {"of": "group", "groupIds": ["swept-{n}"], "includeAuthorizedOperations": False},
    "SHARE_GROUP_HEARTBEAT": {"of": "group", "groupId": "swept-{n}", "memberId": "anna", "memberEpoch": 0, "rackId": "r",
                              "subscribedTopicNames": [TOPIC]},
    "SHARE_GROUP_DESCRIBE": {"of": "group", "groupIds": ["swept-{n}"], "includeAuthorizedOperations": False},
    "SHARE_FETCH": {"of": "leader", **SHARER, "shareSessionEpoch": 0, "maxWaitMs": 0, "maxRecords": 5, "batchSize": 5, "topics": []},
    "SHARE_ACKNOWLEDGE": {"of": "leader", **SHARER, "shareSessionEpoch": 1, "topics": []},
    "DESCRIBE_SHARE_GROUP_OFFSETS": {"of": "group", "groups": [
        {"groupId": "swept-{n}", "topics": [{"topicName": TOPIC, "partitions": [0]}]}]},
    "ALTER_SHARE_GROUP_OFFSETS": {"of": "group", "groupId": "swept-{n}", "topics": [
        {"topicName": TOPIC, "partitions": partitions(startOffset=0)}]},
    "DELETE_SHARE_GROUP_OFFSETS": {"of": "group", "groupId": "swept-{n}", "topics": [{"topicName": TOPIC}]},
    "LIST_TRANSACTIONS": {"stateFilters": ["Dead"], "producerIdFilters": [10**9]},
    "DESCRIBE_CLUSTER": {"includeClusterAuthorizedOperations": False},
    "DESCRIBE_QUORUM": {"topics": [{"topicName": "__cluster_metadata", "partitions": partitions()}]},
    "UPDATE_FEATURES": {"timeoutMs": 10000, "featureUpdates": [{"feature": "no.such.feature", "maxVersionLevel": 0}]},
    "UNREGISTER_BROKER": {"brokerId": 99},
    "ELECT_LEADERS": {"electionType": 0, "timeoutMs": 10000, "topicPartitions": [{"topic": TOPIC, "partitions": [0]}]},
    "ALTER_PARTITION_REASSIGNMENTS": {"timeoutMs": 10000, "topics": [
        {"name": NO_TOPIC, "partitions": partitions(replicas=[1, 2, 3])}]},
    "LIST_PARTITION_REASSIGNMENTS": {"timeoutMs": 10000, "topics": [{"name": TOPIC, "partitionIndexes": [0]}]},
    "LIST_CONFIG_RESOURCES up to 0": {},
    "LIST_CONFIG_RESOURCES": {"resourceTypes": [2]},
}


def variations(value: Any, path: str = "") -> Iterator[tuple[str, Any]]:
    """Yields (name of the change, changed request) for each value in the request."""
    if isinstance(value, dict):
        for key, each in value.items():
            if key not in NOT_VARIED:
                for what, changed in variations(each, f"{path}.{key}" if path else key):
                    yield what, {**value, key: changed}
        return
    if isinstance(value, list) and value:
        for what, changed in variations(value[0], path + "[]"):  # the first element stands for all
            yield what, [changed, *value[1:]]
        yield f"{path} twice", value + copy.deepcopy(value)
    if isinstance(value, bool):
        yield f"{path}={json.dumps(not value)}", not value
        return
    for odd in ODD.get(type(value), []):
        if odd != value:
            yield f"{path}={json.dumps(odd)[:24]}", odd


class Sweep:
    """Yields the requests of one API."""

    def __init__(self, side: Side, name: str, versions: tuple[int, int]) -> None:
        self.side = side
        self.api = name.partition(" up to ")[0]
        self.request = REQUESTS[name]
        self.versions = versions
        self.number = 0

    def place(self, body: dict[str, Any]) -> int:
        if self.request.get("of") == "leader":
            return self.side.leader(TOPIC, 0)
        if self.request.get("of") == "group":
            first = (body.get("groups") or body.get("groupsNames") or body.get("groupIds") or [""])[0]
            group = body.get("groupId") or (first["groupId"] if isinstance(first, dict) else first)
            return self.side.coordinator(group or "swept")
        if self.request.get("of") == "transaction":
            named = (body.get("transactions") or [body])[0]
            key = named.get("transactionalId") or body.get("v3AndBelowTransactionalId") or (body.get("transactionalIds") or [""])[0]
            return self.side.coordinator(key or "swept", key_type=1)
        return 1

    def send(self, label: str, version: int, request: dict[str, Any]) -> None:
        self.number += 1
        body = json.loads(json.dumps({key: each for key, each in request.items() if key != "of"})
                          .replace("{n}", f"{self.api.lower()}-{version}-{self.number}")
                          .replace("{id}", self.side.topic_id(TOPIC)))
        if request.get("of") == "all":
            outcomes = [self.side.send(self.api, version, to=number, **body) for number in self.side.addresses]
            self.side.note(label, [row for outcome in outcomes for row in outcome.get("answer", {}).get("groups", [outcome])])
            return
        self.side.ask(label, self.api, version, to=self.place(body), **body)

    def run(self) -> None:
        least, most = self.versions
        for version in range(least, most + 1):
            self.send(f"v{version}", version, self.request)
        for what, changed in variations(self.request):
            if "SHARE" in self.api and self.request.get("of") == "group":  # other requests have made groups with odd ids
                changed = json.loads(json.dumps(changed).replace('"no such"', '"no such {n}"').replace('"' + "x" * 300, '"{n}' + "x" * 300))
            if not what.startswith("of="):
                self.send(f"v{most} {what}", most, changed)


def run(side: Side, name: str, versions: tuple[int, int]) -> None:
    Sweep(side, name, versions).run()


def plan(common: dict[str, tuple[int, int]]) -> Iterator[tuple[str, tuple[int, int]]]:
    """Yields (name in REQUESTS, first and last version) for the versions that both sides serve."""
    done: dict[str, int] = {}
    for name in REQUESTS:
        api, _, last = name.partition(" up to ")
        if api in common:
            least = max(common[api][0], done.get(api, -1) + 1)
            most = min(common[api][1], int(last)) if last else common[api][1]
            done[api] = most
            yield name, (least, most)
