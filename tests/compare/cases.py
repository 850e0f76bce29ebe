"""Sends sequences of requests and batches of records, which the sweep of single requests does not cover. Each case
creates its own topics and groups."""
import base64
import struct
import time
from collections.abc import Callable
from typing import Any

from messages import batch, crc32c
from side import Side

CASES: dict[str, Callable[[Side], None]] = {}
PRODUCE, FETCH, JOIN, SYNC, COMMIT = 12, 16, 9, 5, 9


def case(function: Callable[[Side], None]) -> Callable[[Side], None]:
    CASES[function.__name__] = function
    return function


def produce(side: Side, label: str, topic: str, records: bytes, version: int = PRODUCE, **fields: Any) -> dict[str, Any]:
    rows = [{"index": 0, "records": base64.b64encode(records).decode()}]
    return side.ask(label, "PRODUCE", version, to=side.leader(topic, 0), timeoutMs=10000, **{"acks": -1, **fields},
                    topicData=[{"name": topic, "partitionData": rows}])


def fill(side: Side, topic: str, records: bytes) -> None:
    """Produces until the leader accepts the batch, because a new leader may refuse at first."""
    rows = [{"index": 0, "records": base64.b64encode(records).decode()}]
    side.until(lambda answer: answer["responses"][0]["partitionResponses"][0]["errorCode"] == 0, "PRODUCE", PRODUCE,
               to=side.leader(topic, 0), timeoutMs=10000, acks=-1, topicData=[{"name": topic, "partitionData": rows}])


def with_bytes(records: bytes, place: int, layout: str, value: int) -> bytes:
    """Returns the batch with another value in its header, and a matching checksum."""
    data = bytearray(records)
    struct.pack_into(">" + layout, data, place, value)
    struct.pack_into(">I", data, 17, crc32c(bytes(data[21:])))
    return bytes(data)


# ---- Without authentication and authorization ----

@case
def security_is_off(side: Side) -> None:
    every = {"resourceTypeFilter": 1, "patternTypeFilter": 1, "operation": 1, "permissionType": 1}
    side.ask("handshake", "SASL_HANDSHAKE", 1, connection="handshake", mechanism="PLAIN")
    side.ask("token", "SASL_AUTHENTICATE", 2, connection="token")
    side.ask("describe", "DESCRIBE_ACLS", 3, **every)
    side.ask("delete", "DELETE_ACLS", 3, filters=[every])
    side.ask("create", "CREATE_ACLS", 3, creations=[
        {"resourceType": 2, "resourceName": "t", "principal": "User:a", "host": "*", "operation": 3, "permissionType": 3}])


# ---- Records ----

@case
def produce_what_is_odd(side: Side) -> None:
    side.create_topic("odd")
    good = batch(["v"])
    fill(side, "odd", good)
    produce(side, "acks 2", "odd", good, acks=2)
    produce(side, "no bytes", "odd", b"")
    produce(side, "half a batch", "odd", good[:-3])
    produce(side, "two batches", "odd", good + good)
    produce(side, "wrong checksum", "odd", good[:-1] + b"\1")
    for magic in (0, 1, 3):
        produce(side, f"magic {magic}", "odd", with_bytes(good, 16, "b", magic))
    produce(side, "control batch", "odd", with_bytes(good, 21, "h", 32))
    produce(side, "append time claimed", "odd", with_bytes(good, 21, "h", 8))
    produce(side, "unknown compression", "odd", with_bytes(good, 21, "h", 5))
    produce(side, "no gzip", "odd", with_bytes(good, 21, "h", 1))
    produce(side, "gzip", "odd", batch(["a", "b"], compress=True))
    produce(side, "too many records said", "odd", with_bytes(good, 57, "i", 2))
    produce(side, "no records said", "odd", with_bytes(good, 57, "i", 0))
    produce(side, "last offset wrong", "odd", with_bytes(good, 23, "i", 3))
    produce(side, "too large", "odd", batch(["x" * 1100000]))
    for name, moment in (("1970", 0), ("1960", -315619200000), ("none", -1), ("far future", 99999999999999)):
        produce(side, f"time: {name}", "odd", batch(["v"], first_timestamp=moment))


@case
def min_insync_replicas_above_the_replication_factor(side: Side) -> None:
    side.create_topic("demanding", min_insync_replicas="4")
    fill(side, "demanding", batch(["v"]))
    produce(side, "acks all", "demanding", batch(["v"]))


@case
def records_in_every_version(side: Side) -> None:
    side.create_topic("versions")
    fill(side, "versions", batch(["v"]))
    for version in range(3, PRODUCE + 1):
        produce(side, f"v{version}", "versions", batch([f"v{version}"]), version=version)
    for label, topic_id in (("v13", side.topic_id("versions")), ("v13 of a topic that is gone", "AAAAAAAAAAAAAAAAAAAAAQ")):
        side.ask(label, "PRODUCE", 13, to=side.leader("versions", 0), timeoutMs=10000, acks=-1, topicData=[
            {"topicId": topic_id, "partitionData": [{"records": base64.b64encode(batch(["v13"])).decode()}]}])
    row = {"partition": 0, "fetchOffset": 0, "partitionMaxBytes": 100000}
    for version in range(13, 19):  # older versions name topics
        for label, topic_id in (("", side.topic_id("versions")), (" of a topic that is gone", "AAAAAAAAAAAAAAAAAAAAAQ")):
            side.ask(f"v{version} read{label}", "FETCH", version, to=side.leader("versions", 0), maxWaitMs=100, minBytes=1,
                     topics=[{"topicId": topic_id, "partitions": [row]}])


@case
def reading_in_a_session(side: Side) -> None:
    side.create_topic("session")
    fill(side, "session", batch(["a"]))
    row = {"partition": 0, "fetchOffset": 0, "partitionMaxBytes": 100000}

    def fetch(label: str, session: int, epoch: int, rows: list[dict[str, Any]], **fields: Any) -> int:
        topics = [{"topic": "session", "partitions": rows}] if rows else []
        answer = side.ask(label, "FETCH", 12, to=side.leader("session", 0), maxWaitMs=100, minBytes=1, sessionId=session,
                          sessionEpoch=epoch, topics=topics, **fields)
        return int(answer.get("sessionId", 0))

    number = fetch("begins", 0, 0, [row])
    fetch("goes on", number, 1, [])
    fetch("reads on", number, 2, [{**row, "fetchOffset": 1}])
    fetch("nothing new", number, 3, [])
    fetch("an old epoch", number, 2, [])
    fetch("forgets", number, 4, [], forgottenTopicsData=[{"topic": "session", "partitions": [0]}])
    fetch("ends", number, -1, [])
    fetch("is over", number, 5, [])


@case
def produce_in_sequence(side: Side) -> None:
    side.create_topic("sequences")
    fill(side, "sequences", batch(["v"]))
    number = side.until(lambda answer: answer["errorCode"] == 0, "INIT_PRODUCER_ID", 4,
                        transactionalId=None, transactionTimeoutMs=60000)["producerId"]
    for label, epoch, sequence in (("first", 0, 0), ("again", 0, 0), ("next", 0, 1)):
        produce(side, label, "sequences", batch(["v"], producer=(number, epoch, sequence)))
    gap = [{"index": 0, "records": base64.b64encode(batch(["v"], producer=(number, 0, 5))).decode()}]
    side.until(lambda answer: answer["responses"][0]["partitionResponses"][0]["errorCode"] == 45, "PRODUCE", PRODUCE,
               # A new leader assumes that an earlier batch is on its way.
               to=side.leader("sequences", 0), timeoutMs=10000, acks=-1,
               topicData=[{"name": "sequences", "partitionData": gap}])
    for label, epoch, sequence in (("gap", 0, 5), ("old", 0, 0),
                                   ("new epoch in the middle", 1, 7), ("new epoch", 1, 0), ("epoch gone", 0, 2)):
        produce(side, label, "sequences", batch(["v"], producer=(number, epoch, sequence)))
    fill(side, "sequences", batch(["v"], producer=(number + 100000, 0, 9)))  # Flotilla takes the second attempt
    produce(side, "unknown producer in the middle", "sequences", batch(["v"], producer=(number + 100000, 0, 10)))


@case
def produce_large_records(side: Side) -> None:
    side.create_topic("small", max_decompressed_message_bytes="100")
    fill(side, "small", batch(["v"]))
    for count in (93, 94):
        produce(side, f"{count} bytes", "small", batch(["x" * count]))
        produce(side, f"{count} bytes, compressed", "small", batch(["x" * count], compress=True))


@case
def produce_to_compacted_topics(side: Side) -> None:
    side.create_topic("compacted", cleanup_policy="compact")
    fill(side, "compacted", batch(["v"], key=b"first"))
    produce(side, "without key", "compacted", batch(["v"]))
    produce(side, "with key", "compacted", batch(["v"], key=b"k"))
    produce(side, "tombstone", "compacted", batch([None], key=b"k"))
    side.until(lambda answer: answer["errorCode"] == 0, "FIND_COORDINATOR", 3, key="any")
    produce(side, "to the groups' own topic", "__consumer_offsets", batch([None], key=b"k"))


@case
def fetch_what_is_odd(side: Side) -> None:
    side.create_topic("read")
    fill(side, "read", batch(["a", "b", "c"]))

    def fetch(label: str, topic: str = "read", version: int = 12, **fields: Any) -> None:
        row = {"partition": 0, "currentLeaderEpoch": -1, "fetchOffset": 0, "lastFetchedEpoch": -1, "logStartOffset": -1,
               "partitionMaxBytes": 100000, **fields}
        side.ask(label, "FETCH", version, to=side.leader("read", 0), maxWaitMs=100, minBytes=1, maxBytes=100000,
                 sessionId=0, sessionEpoch=-1, topics=[{"topic": topic, "partitions": [row]}])

    for version in range(4, 13):
        fetch(f"v{version}", version=version)
    for offset in (-1, 1, 3, 4, 2**40):
        fetch(f"offset {offset}", fetchOffset=offset)
    fetch("an epoch to come", currentLeaderEpoch=1000000)
    fetch("no byte allowed", partitionMaxBytes=0)
    fetch("no such topic", topic="nothing")
    for label, session, epoch in (("unknown session", 77, 1), ("session with epoch 5", 0, 5)):
        side.ask(label, "FETCH", 12, to=side.leader("read", 0), maxWaitMs=100, minBytes=1, sessionId=session,
                 sessionEpoch=epoch, topics=[])


@case
def offsets_by_time(side: Side) -> None:
    side.create_topic("times")
    first = int(time.time() * 1000) - 3600000  # retention deletes much older records
    fill(side, "times", batch(["a", "b", "c"], first_timestamp=first, step_ms=1000))
    moments = {str(moment): moment for moment in (-6, -5, -4, -3, -2, -1, 0)}
    moments |= {f"{later} ms after the first": first + later for later in (0, 500, 2000, 2001)}
    for label, moment in moments.items():
        side.ask(label, "LIST_OFFSETS", 10, to=side.leader("times", 0), replicaId=-1, timeoutMs=1000, topics=[
            {"name": "times", "partitions": [{"partitionIndex": 0, "currentLeaderEpoch": -1, "timestamp": moment}]}])


# ---- Groups ----

class Member:
    """A member of a group, on a connection of its own."""

    def __init__(self, side: Side, group: str, name: str, instance: str | None = None) -> None:
        self.side = side
        self.name = name
        self.to = side.coordinator(group)
        self.fields = {"groupId": group, "groupInstanceId": instance}
        self.id = ""
        self.generation = -1

    def ask(self, label: str, api: str, version: int, **fields: Any) -> dict[str, Any]:
        return self.side.ask(f"{self.name}: {label}", api, version, to=self.to, connection=self.name, **self.fields, **fields)

    def join(self, label: str, protocols: tuple[str, ...] = ("range",), kind: str = "consumer", mode: str = "") -> None:
        """Joins the group. The answer may wait for other members: mode "send" sends the request, and "receive" reads
        the answer."""
        rows = [{"name": name, "metadata": ""} for name in protocols]
        fields = {"sessionTimeoutMs": 10000, "rebalanceTimeoutMs": 10000, "protocolType": kind, "protocols": rows}
        # The first answer brings the id, the second one the generation.
        if not self.id and self.fields["groupInstanceId"] is None:
            self.id = self.ask(label, "JOIN_GROUP", JOIN, memberId="", **fields).get("memberId", "")
            label += ", with the id"
        answer = self.ask(f"{label} {mode}", "JOIN_GROUP", JOIN, memberId=self.id, mode=mode, **fields)
        self.id = answer.get("memberId") or self.id
        self.generation = answer.get("generationId", self.generation)

    def sync(self, label: str, lead: bool = True, others: tuple["Member", ...] = (), **fields: Any) -> None:
        rows = [{"memberId": member.id, "assignment": base64.b64encode(f"for {member.name}".encode()).decode()}
                for member in (self, *others) if lead]
        self.ask(label, "SYNC_GROUP", SYNC, memberId=self.id, generationId=self.generation,
                 **{"protocolType": "consumer", "protocolName": "range", "assignments": rows, **fields})

    def heartbeat(self, label: str, **fields: Any) -> None:
        self.ask(label, "HEARTBEAT", 4, **{"memberId": self.id, "generationId": self.generation, **fields})

    def commit(self, label: str, topic: str = "committed", **fields: Any) -> None:
        rows = [{"partitionIndex": 0, "committedOffset": 5, "committedMetadata": "m"}]
        self.ask(label, "OFFSET_COMMIT", COMMIT, topics=[{"name": topic, "partitions": rows}],
                 **{"memberId": self.id, "generationIdOrMemberEpoch": self.generation, **fields})

    def leave(self, label: str) -> None:
        self.side.ask(f"{self.name}: {label}", "LEAVE_GROUP", 5, to=self.to, groupId=self.fields["groupId"],
                      members=[{"memberId": self.id, "groupInstanceId": self.fields["groupInstanceId"]}])


def describe(side: Side, label: str, group: str) -> None:
    side.ask(label, "DESCRIBE_GROUPS", 6, to=side.coordinator(group), groups=[group], includeAuthorizedOperations=True)


@case
def a_member_comes_and_goes(side: Side) -> None:
    side.create_topic("committed")
    member = Member(side, "life", "a")
    describe(side, "before", "life")
    member.join("joins")
    if side.name == "Kafka":  # answers the join before it has committed the new group
        side.until(lambda answer: answer["groups"][0]["errorCode"] == 0, "DESCRIBE_GROUPS", 6, to=member.to, groups=["life"])
    describe(side, "joined", "life")
    member.heartbeat("beats before it has synced")
    member.sync("names no protocol", protocolType=None, protocolName=None)
    member.sync("names another protocol", protocolName="sticky")
    member.sync("syncs")
    describe(side, "stable", "life")
    member.heartbeat("beats")
    member.heartbeat("beats with an old generation", generationId=0)
    member.heartbeat("beats as a stranger", memberId="stranger")
    member.commit("commits")
    member.commit("commits with an old generation", generationIdOrMemberEpoch=0)
    member.commit("commits as a stranger", memberId="stranger")
    member.commit("commits to no topic", topic="nothing")
    side.ask("deletion while it lives", "DELETE_GROUPS", 2, to=member.to, groupsNames=["life"])
    member.join("joins with another type", kind="connect")
    member.leave("leaves")
    member.leave("leaves again")
    describe(side, "empty", "life")
    side.ask("offsets", "OFFSET_FETCH", 9, to=member.to, groups=[{"groupId": "life", "topics": None}])
    side.ask("deletion", "DELETE_GROUPS", 2, to=member.to, groupsNames=["life"])
    side.ask("offsets of a group that is gone", "OFFSET_FETCH", 9, to=member.to, groups=[{"groupId": "life", "topics": None}])


def wait_for_rebalance(member: Member) -> None:
    member.side.until(lambda answer: answer["errorCode"] == 27, "HEARTBEAT", 4, to=member.to, connection=member.name,
                      memberId=member.id, generationId=member.generation, **member.fields)


@case
def members_share_a_group(side: Side) -> None:
    first, second = Member(side, "shared", "first"), Member(side, "shared", "second")
    first.join("joins", protocols=("range", "sticky"))
    first.sync("syncs")
    second.join("joins", protocols=("range", "cooperative"), mode="send")
    wait_for_rebalance(first)
    describe(side, "while they join", "shared")
    first.sync("syncs too late")
    first.commit("commits meanwhile", topic="nothing")
    first.join("joins again", protocols=("range", "sticky"))
    second.join("is in", protocols=("range", "cooperative"), mode="receive")
    second.heartbeat("beats")
    second.sync("waits for its share", lead=False, mode="send")
    first.sync("gives shares", others=(second,))
    second.sync("has its share", lead=False, mode="receive")
    describe(side, "shared", "shared")
    second.join("joins with what it had", protocols=("range", "cooperative"))
    third = Member(side, "shared", "third")
    third.join("has another protocol", protocols=("other",))
    third = Member(side, "shared", "third again")
    third.join("has another type", kind="connect")
    second.leave("leaves")
    wait_for_rebalance(first)
    first.join("is alone", protocols=("range",))
    first.sync("is alone, and syncs")
    describe(side, "one left", "shared")


@case
def static_members_restart_among_others(side: Side) -> None:
    other, old, new = (Member(side, "restarts", name, instance) for name, instance in
                       (("other", None), ("old", "one"), ("new", "one")))
    other.join("joins")
    other.sync("syncs")
    old.join("joins", mode="send")
    wait_for_rebalance(other)
    other.join("joins again")
    old.join("is in", mode="receive")
    old.sync("waits for its share", lead=False, mode="send")
    other.sync("gives shares", others=(old,))
    old.sync("has its share", lead=False, mode="receive")
    new.join("takes its place")
    new.sync("gets its share", lead=False)
    other.heartbeat("beats")
    old.heartbeat("beats")
    old.join("joins again")
    describe(side, "then", "restarts")
    side.ask("an administrator removes it", "LEAVE_GROUP", 5, to=other.to, groupId="restarts",
             members=[{"memberId": "", "groupInstanceId": "one"}, {"memberId": "", "groupInstanceId": "two"}])
    wait_for_rebalance(other)


@case
def an_empty_group_takes_another_type(side: Side) -> None:
    first = Member(side, "typed", "consumer")
    first.join("joins")
    first.sync("syncs")
    first.leave("leaves")
    second = Member(side, "typed", "worker")
    second.join("joins", protocols=("sessioned",), kind="connect")
    second.sync("syncs", protocolType="connect", protocolName="sessioned")
    describe(side, "then", "typed")


@case
def static_members_come_back(side: Side) -> None:
    first = Member(side, "static", "first", instance="one")
    first.join("joins")
    first.sync("syncs")
    second = Member(side, "static", "second", instance="one")
    second.join("comes back", protocols=("range", "sticky"))
    second.heartbeat("beats")
    first.heartbeat("the old process beats")
    first.commit("the old process commits")
    second.leave("leaves")


@case
def commits_without_members(side: Side) -> None:
    side.create_topic("committed-alone")
    for name, member, instance, generation in (("plain", "", None, -1), ("with a member", "m", None, -1),
                                               ("with an instance", "", "i", -1), ("with a generation", "", None, 3)):
        each = Member(side, f"alone-{name.replace(' ', '-')}", name, instance)
        each.commit("commits", topic="committed-alone", memberId=member, generationIdOrMemberEpoch=generation)
    group = {"groupId": "alone-plain"}
    for partition in (0, 1, 9):
        side.ask(f"offset of partition {partition} deleted", "OFFSET_DELETE", 0, to=side.coordinator("alone-plain"), **group,
                 topics=[{"name": "committed-alone", "partitions": [{"partitionIndex": partition}]}])
    describe(side, "a group that has nothing left", "alone-plain")


@case
def commits_that_say_much(side: Side) -> None:
    side.create_topic("noted")
    to = side.coordinator("notes")
    for label, note in (("4096 letters", "ä" * 4096), ("4097 letters", "a" * 4097), ("nothing", ""), ("null", None)):
        rows = [{"partitionIndex": 0, "committedOffset": 5, "committedLeaderEpoch": 7, "committedMetadata": note}]
        side.ask(label, "OFFSET_COMMIT", COMMIT, to=to, groupId="notes", generationIdOrMemberEpoch=-1, memberId="",
                 topics=[{"name": "noted", "partitions": rows}])
        answer = side.send("OFFSET_FETCH", 9, to=to, groups=[{"groupId": "notes", "topics": None}])["answer"]
        side.note(f"{label}, kept", answer["groups"][0]["topics"])


@case
def groups_of_promised_members(side: Side) -> None:
    member = Member(side, "promised", "a")
    answer = side.send("JOIN_GROUP", JOIN, to=member.to, groupId="promised", memberId="", sessionTimeoutMs=10000,
                       rebalanceTimeoutMs=10000, protocolType="consumer", protocols=[{"name": "range", "metadata": ""}])
    member.id = answer["answer"]["memberId"]
    side.ask("offsets deleted", "OFFSET_DELETE", 0, to=member.to, groupId="promised", topics=[])
    side.ask("deleted", "DELETE_GROUPS", 2, to=member.to, groupsNames=["promised", "promised"])
    member.join("joins with its id")
    describe(side, "after", "promised")


@case
def a_topic_made_anew_has_no_commits(side: Side) -> None:
    side.create_topic("anew")
    member = Member(side, "reader", "reader")
    member.commit("commits", topic="anew")
    side.delete_topic("anew")
    side.create_topic("anew")  # Kafka's coordinator may learn of the deletion later than its clients
    side.until(lambda answer: answer["groups"][0]["topics"][0]["partitions"][0]["committedOffset"] == -1, "OFFSET_FETCH", 9,
               to=member.to, groups=[{"groupId": "reader", "topics": [{"name": "anew", "partitionIndexes": [0]}]}])


# ---- Topics and configs ----

@case
def topics_with_odd_names_and_configs(side: Side) -> None:
    def create(label: str, **fields: Any) -> None:
        topic = {"name": "made", "numPartitions": 1, "replicationFactor": 1, "assignments": [], "configs": [], **fields}
        answer = side.send("CREATE_TOPICS", 7, timeoutMs=10000, validateOnly=True, topics=[topic]).get("answer", {})
        side.note(label, [row["errorCode"] for row in answer.get("topics", [])])

    for name in ("", ".", "..", "a b", "ä", "x" * 249, "x" * 250, "__cluster_metadata", "__consumer_offsets",
                 "__transaction_state"):
        create(f"name {name[:12]!r} of {len(name)}", name=name)
    for count in (-2, -1, 0, 1):
        create(f"{count} partitions", numPartitions=count)
        create(f"{count} replicas", replicationFactor=count)
    create("4 replicas", replicationFactor=4)
    for brokers in ([], [1, 1], [1, 9], [-1]):
        create(f"on {brokers}", numPartitions=-1, replicationFactor=-1,
               assignments=[{"partitionIndex": 0, "brokerIds": brokers}])
    create("partition 1 alone", numPartitions=-1, replicationFactor=-1,
           assignments=[{"partitionIndex": 1, "brokerIds": [1]}])
    for key, value in (("no.such", "1"), ("retention.ms", "x"), ("retention.ms", "-2"), ("segment.bytes", "100"),
                       ("cleanup.policy", "shred"), ("cleanup.policy", ""), ("cleanup.policy", "compact,delete"),
                       ("cleanup.policy", "delete, delete"), ("cleanup.policy", "compact,"),
                       ("max.decompressed.message.bytes", "0"), ("max.decompressed.message.bytes", "2147483640"),
                       ("leader.replication.throttled.replicas", "x"), ("leader.replication.throttled.replicas", "*"),
                       ("compression.type", "rar"), ("compression.gzip.level", "0"), ("min.insync.replicas", "0"),
                       ("retention.ms", None), ("max.message.bytes", "-1"), ("message.timestamp.type", "Never")):
        create(f"{key}={value}", configs=[{"name": key, "value": value}])
    create("lags that contradict each other", configs=[{"name": "min.compaction.lag.ms", "value": "100"},
                                                       {"name": "max.compaction.lag.ms", "value": "10"}])


@case
def topics_are_deleted(side: Side) -> None:
    side.create_topic("deleted")
    by_name, by_id = {"name": "deleted"}, {"name": None, "topicId": side.topic_id("deleted")}
    for label, topics in (("name twice", [by_name, by_name]), ("id twice", [by_id, by_id]), ("name and id", [by_name, by_id]),
                          ("both at once", [{**by_id, **by_name}]), ("once", [by_id]), ("again", [by_id])):
        side.ask(label, "DELETE_TOPICS", 6, timeoutMs=10000, topics=topics)


@case
def configs_change(side: Side) -> None:
    side.create_topic("configured", retention_ms="5000")

    def alter(label: str, operation: int, key: str, value: str | None) -> None:
        side.ask(label, "INCREMENTAL_ALTER_CONFIGS", 1, resources=[
            {"resourceType": 2, "resourceName": "configured",
             "configs": [{"name": key, "configOperation": operation, "value": value}]}])

    alter("set", 0, "retention.ms", "6000")
    alter("set to nothing", 0, "retention.ms", None)
    alter("deleted", 1, "retention.ms", None)
    alter("deleted again", 1, "retention.ms", None)
    alter("unknown deleted", 1, "no.such", None)
    alter("appended", 2, "cleanup.policy", "compact")
    alter("appended to a number", 2, "retention.ms", "1")
    alter("taken away", 3, "cleanup.policy", "delete")
    alter("all taken away", 3, "cleanup.policy", "compact")
    alter("longest lag", 0, "max.compaction.lag.ms", "10")
    alter("a shortest lag that is longer", 0, "min.compaction.lag.ms", "11")
    alter("no such operation", 9, "retention.ms", "1")
    side.ask("then", "DESCRIBE_CONFIGS", 4, includeSynonyms=True, resources=[
        {"resourceType": 2, "resourceName": "configured",
         "configurationKeys": ["retention.ms", "cleanup.policy", "segment.ms", "max.message.bytes"]}])


@case
def a_broker_is_described(side: Side) -> None:
    answer = side.send("DESCRIBE_CONFIGS", 4, resources=[{"resourceType": 4, "resourceName": "1", "configurationKeys": None}])
    for row in answer["answer"]["results"][0]["configs"]:
        side.note(row["name"], row["configType"])


@case
def partitions_are_added(side: Side) -> None:
    side.create_topic("grown")
    for label, count, assignments in (("as many", 1, None), ("fewer", 0, None), ("an empty list", 2, []),
                                      ("too few places", 3, [{"brokerIds": [1]}]), ("two", 2, None)):
        answer = side.send("CREATE_PARTITIONS", 3, timeoutMs=10000, validateOnly=True, topics=[
            {"name": "grown", "count": count, "assignments": assignments}]).get("answer", {})
        side.note(label, [row["errorCode"] for row in answer.get("results", [])])


@case
def replicas_move(side: Side) -> None:
    side.create_topic("moved")

    def move(label: str, replicas: list[int] | None, partition: int = 0, **fields: Any) -> None:
        side.ask(label, "ALTER_PARTITION_REASSIGNMENTS", 1, timeoutMs=10000, **fields, topics=[
            {"name": "moved", "partitions": [{"partitionIndex": partition, "replicas": replicas}]}])

    def wait(replicas: list[int]) -> None:
        side.until(lambda answer: answer["topics"][0]["partitions"][0]["replicaNodes"] == replicas and
                   sorted(answer["topics"][0]["partitions"][0]["isrNodes"]) == sorted(replicas), "METADATA", 12,
                   topics=[{"name": "moved"}])

    move("nothing to cancel", None)
    for label, replicas in (("one twice", [1, 1]), ("none", []), ("one that is not there", [1, 9])):
        move(label, replicas)
    move("no such partition", [1], partition=7)
    move("fewer, though not allowed", [1], allowReplicationFactorChange=False)
    for replicas in ([1, 2, 3], [2, 3, 1], [3], [3, 1]):
        move(f"to {replicas}", replicas)
        wait(replicas)
    side.ask("moves on their way", "LIST_PARTITION_REASSIGNMENTS", 0, timeoutMs=10000, topics=None)


@case
def records_are_deleted(side: Side) -> None:
    side.create_topic("cut")
    fill(side, "cut", batch(["a", "b", "c"]))
    for offset in (-2, 4, 2, 1, -1):
        side.ask(f"before {offset}", "DELETE_RECORDS", 2, to=side.leader("cut", 0), timeoutMs=10000, topics=[
            {"name": "cut", "partitions": [{"partitionIndex": 0, "offset": offset}]}])
    for policy in ("", "compact", "compact,delete"):
        topic = "cut-" + (policy.replace(",", "-") or "never")
        side.create_topic(topic, cleanup_policy=policy)
        fill(side, topic, batch(["a", "b", "c"], key=b"k"))
        side.ask(f"policy {policy!r}", "DELETE_RECORDS", 2, to=side.leader(topic, 0), timeoutMs=10000, topics=[
            {"name": topic, "partitions": [{"partitionIndex": 0, "offset": 1}]}])


# ---- The cluster ----

@case
def authorized_operations(side: Side) -> None:
    side.create_topic("allowed")
    side.ask("topic", "METADATA", 12, topics=[{"name": "allowed"}], includeTopicAuthorizedOperations=True)
    side.ask("cluster", "DESCRIBE_CLUSTER", 1, includeClusterAuthorizedOperations=True)
    describe(side, "group", "nobody")


@case
def topics_are_asked_for_by_id(side: Side) -> None:
    side.create_topic("known")
    for version in (10, 11, 12, 13):
        side.ask(f"v{version}", "METADATA", version, topics=[{"name": None, "topicId": side.topic_id("known")}])
    side.ask("unknown", "METADATA", 12, topics=[{"name": None, "topicId": "AAAAAAAAAAAAAAAAAAAAAQ"}])


@case
def topics_are_made_on_demand(side: Side) -> None:
    for name in ("demanded", "__transaction_state", "not a name"):
        side.until(lambda answer: answer["topics"][0]["errorCode"] not in (3, 5), "METADATA", 12,
                   topics=[{"name": name}], allowAutoTopicCreation=True) if name == "demanded" else None
        answer = side.send("METADATA", 12, topics=[{"name": name}], allowAutoTopicCreation=True).get("answer", {})
        side.note(name, [[row["errorCode"], row["isInternal"], len(row["partitions"])] for row in answer.get("topics", [])])


@case
def clients_name_the_broker_they_mean(side: Side) -> None:
    own = side.send("METADATA", 12, topics=[])["answer"]["clusterId"]
    for name, cluster, node in (("both", own, 1), ("another node", own, 2), ("another cluster", "x" * 22, 1),
                                ("neither", None, -1), ("the cluster alone", own, -1), ("the node alone", None, 1),
                                ("another cluster alone", "x" * 22, -1), ("another node alone", None, 2)):
        outcome = side.send("API_VERSIONS", 5, clientSoftwareName="compare", clientSoftwareVersion="1", clusterId=cluster,
                            nodeId=node)
        side.note(name, outcome.get("answer", {}).get("errorCode", "none"))
