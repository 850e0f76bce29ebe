"""Cases of share groups (KIP-932): members, offsets, configs, and the life of records."""
import random
import time
from typing import Any

from cases import case, fill
from messages import batch
from side import Side

JOIN, LEAVE, CLOSE = 0, -1, -1
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
GROUP_RESOURCE = 32
Range = tuple[int, int, list[int]]  # first offset, last offset, types of acknowledgement


def partitions_of(answer: dict[str, Any]) -> list[int] | None:
    return answer["assignment"] and [each for row in answer["assignment"]["topicPartitions"] for each in row["partitions"]]


class Queue:
    """A share group with a topic of the same name. Answers are numbered in the order of their requests."""

    def __init__(self, side: Side, name: str, partitions: int = 1) -> None:
        self.side, self.name = side, name
        self.to = side.coordinator(name)
        side.create_topic(name, partitions)
        self.id = side.topic_id(name)

    def note(self, label: str, value: Any) -> None:
        self.side.note(f"{len(self.side.seen)} {label}", value)

    def ask(self, label: str, api: str, version: int, **fields: Any) -> dict[str, Any]:
        return self.side.ask(f"{len(self.side.seen)} {label}", api, version, to=self.to, **fields)

    def alteration(self, offset: int, partition: int = 0) -> dict[str, Any]:
        return {"groupId": self.name, "topics": [
            {"topicName": self.name, "partitions": [{"partitionIndex": partition, "startOffset": offset}]}]}

    def begin(self, **configs: str) -> "Queue":
        """Sets configs, and lets the group begin at offset 0. Flotilla's retries come at once, as Kafka's do."""
        configs |= {"share_auto_offset_reset": "latest"} | ({"share_retry_backoff_ms": "0"} if self.side.name == "Flotilla" else {})
        rows = [{"name": key.replace("_", "."), "value": value} for key, value in configs.items()]
        resource = {"resourceType": GROUP_RESOURCE, "resourceName": self.name}
        self.side.send("INCREMENTAL_ALTER_CONFIGS", 1, resources=[{**resource, "configs": rows}])
        self.side.until(lambda answer: sum(each["configSource"] == 8 for each in answer["results"][0]["configs"]) == len(rows),
                        "DESCRIBE_CONFIGS", 4, to=self.side.leader(self.name, 0), resources=[{**resource, "configurationKeys": None}])
        self.side.until(lambda answer: answer["errorCode"] == 0 and answer["responses"][0]["partitions"][0]["errorCode"] == 0,
                        "ALTER_SHARE_GROUP_OFFSETS", 0, to=self.to, **self.alteration(0))
        return self

    def send(self, *counts: int) -> None:
        for count in counts:
            fill(self.side, self.name, batch(["job"] * count))

    def describe(self) -> None:
        row = self.side.send("SHARE_GROUP_DESCRIBE", 1, to=self.to, groupIds=[self.name],
                             includeAuthorizedOperations=True)["answer"]["groups"][0]
        self.note("described", {**row, "members": {each["clientId"]: {**each, "memberId": "", "assignment": len(partitions_of(each) or [])}
                                                   for each in row["members"]}})
        listed = self.side.send("LIST_GROUPS", 5, to=self.to)["answer"]["groups"]
        self.note("listed", [each for each in listed if each["groupId"] == self.name])

    def offsets(self, label: str) -> None:
        self.ask(label, "DESCRIBE_SHARE_GROUP_OFFSETS", 1, groups=[{"groupId": self.name, "topics": None}])


class Member:
    def __init__(self, queue: Queue, name: str) -> None:
        self.queue, self.name, self.epoch = queue, name, JOIN

    def send(self, **fields: Any) -> dict[str, Any]:
        answer: dict[str, Any] = self.queue.side.send("SHARE_GROUP_HEARTBEAT", 1, to=self.queue.to, client=self.name, **{
            "groupId": self.queue.name, "memberId": self.name, "memberEpoch": self.epoch, **fields})["answer"]
        if answer["errorCode"] == 0:
            self.epoch = max(answer["memberEpoch"], JOIN)
        return answer

    def beat(self, label: str = "beats", **fields: Any) -> None:
        answer = self.send(**fields)
        self.queue.note(f"{self.name} {label}", {**answer, "assignment": answer["assignment"] and len(partitions_of(answer) or [])})

    def join(self) -> None:
        self.beat("joins", memberEpoch=JOIN, subscribedTopicNames=[self.queue.name])

    def leave(self) -> None:
        self.beat("leaves", memberEpoch=LEAVE)

    def settle(self) -> None:
        """Waits for the first partitions of a group."""
        deadline = time.monotonic() + 60
        while not partitions_of(self.send(subscribedTopicNames=[self.queue.name])):
            assert time.monotonic() < deadline, "the member gets no partition"
            time.sleep(0.1)


def new_group(side: Side, name: str) -> tuple[Queue, Member]:
    """Kafka's coordinator learns of a topic later than its broker, so another group waits for it."""
    queue = Queue(side, name, 4)
    scout = Member(queue, "scout")
    scout.settle()
    scout.send(memberEpoch=LEAVE)
    side.until(lambda answer: answer["results"][0]["errorCode"] == 0, "DELETE_GROUPS", 3, to=queue.to, groupsNames=[name])
    anna = Member(queue, "anna")
    anna.settle()
    return queue, anna


@case
def share_members_come_and_go(side: Side) -> None:
    queue, anna = new_group(side, "share-members")
    bert = Member(queue, "bert")
    for step in (anna.beat, bert.join, anna.beat, bert.beat, bert.join, anna.leave, anna.leave, bert.beat):
        step()
        queue.describe()
    bert.beat("is behind", memberEpoch=bert.epoch - 1)
    bert.beat("is far behind", memberEpoch=bert.epoch - 2)
    bert.beat("is ahead", memberEpoch=bert.epoch + 1)
    bert.beat("is unknown", memberId="stranger")
    for wish in ({"rackId": "north"}, {"subscribedTopicNames": [queue.name, "absent"]}, {"subscribedTopicNames": []}):
        bert.beat(str(wish), **wish)
        queue.describe()


@case
def share_groups_refuse_other_kinds(side: Side) -> None:
    queue, anna = new_group(side, "share-kinds")
    group = {"groupId": queue.name}
    topics = [{"name": queue.name, "partitions": [{}]}]
    for _ in ("with a member", "empty"):
        queue.ask("classic", "DESCRIBE_GROUPS", 6, groups=[queue.name])
        queue.ask("consumer", "CONSUMER_GROUP_DESCRIBE", 1, groupIds=[queue.name])
        queue.ask("commit", "OFFSET_COMMIT", 9, **group, generationIdOrMemberEpoch=-1, topics=topics)
        queue.ask("fetch", "OFFSET_FETCH", 9, groups=[{**group, "topics": None}])
        queue.ask("delete", "OFFSET_DELETE", 0, **group, topics=topics)
        queue.ask("join", "JOIN_GROUP", 9, **group, sessionTimeoutMs=60000, rebalanceTimeoutMs=60000, protocolType="consumer",
                  protocols=[{"name": "range", "metadata": ""}])
        queue.ask("sync", "SYNC_GROUP", 4, **group, memberId="anna")
        queue.ask("heartbeat", "HEARTBEAT", 4, **group, memberId="anna")
        queue.ask("leave", "LEAVE_GROUP", 5, **group, members=[{"memberId": "anna"}])
        queue.ask("consumer joins", "CONSUMER_GROUP_HEARTBEAT", 1, **group, memberId="bert", rebalanceTimeoutMs=1000,
                  subscribedTopicNames=[queue.name], topicPartitions=[])
        anna.leave()
    queue.ask("deleted", "DELETE_GROUPS", 3, groupsNames=[queue.name])
    queue.ask("commit", "OFFSET_COMMIT", 9, **group, generationIdOrMemberEpoch=-1, topics=topics)
    anna.join()
    queue.describe()
    queue.ask("altered", "ALTER_SHARE_GROUP_OFFSETS", 0, **queue.alteration(0))


@case
def share_offsets_are_altered_and_deleted(side: Side) -> None:
    queue, anna = new_group(side, "share-offsets")
    queue.send(5)
    queue.offsets("assigned")
    for _ in ("with a member", "empty"):
        for partition in range(5):
            queue.ask("altered", "ALTER_SHARE_GROUP_OFFSETS", 0, **queue.alteration(0 if partition else 2, partition))
        if anna.epoch == JOIN:
            queue.offsets("altered")
        for name in (queue.name, queue.name, "absent"):
            queue.ask("deleted", "DELETE_SHARE_GROUP_OFFSETS", 0, groupId=queue.name, topics=[{"topicName": name}])
        anna.leave()
    queue.offsets("deleted")


@case
def share_configs_are_checked(side: Side) -> None:
    resource = {"resourceType": GROUP_RESOURCE, "resourceName": "share-configs"}
    values = {"share.auto.offset.reset": ["earliest", "none", "LATEST", "by_duration", "by_duration:PT1H", "by_duration:-PT1H",
                                          "by_duration:P1DT0.5S", "by_duration:P1M"],
              "share.isolation.level": ["read_committed", "READ_COMMITTED", ""], "share.renew.acknowledge.enable": ["FALSE", "no"],
              "share.record.lock.duration.ms": ["14999", "15000", "60001"], "share.delivery.count.limit": ["1", "2", "10", "11"],
              "share.partition.max.record.locks": ["99", "4000", "4001"], "share.session.timeout.ms": ["44999", "60000"],
              "share.heartbeat.interval.ms": ["4999", "15000"], "share.assignment.interval.ms": ["15000", "15001"],
              "errors.deadletterqueue.topic.name": ["", "__x", "dlq.x"], "errors.deadletterqueue.copy.record.enable": ["true", "1"]}
    side.ask("described", "DESCRIBE_CONFIGS", 4, includeSynonyms=True, resources=[{**resource, "configurationKeys": list(values)}])
    for name, texts in values.items():
        for text in texts:
            side.ask(f"{name}={text}", "INCREMENTAL_ALTER_CONFIGS", 1, validateOnly=True, resources=[
                {**resource, "configs": [{"name": name, "value": text}]}])


# ---- Records ----

class Worker:
    """A share session with a connection of its own."""

    def __init__(self, queue: Queue, name: str) -> None:
        self.queue, self.name, self.epoch = queue, name, 0
        self.how: dict[str, Any] = {"to": queue.side.leader(queue.name, 0), "connection": f"{queue.name}-{name}",
                                    "groupId": queue.name, "memberId": (name + "A" * 22)[:22]}

    def send(self, api: str, ranges: list[Range], **fields: Any) -> dict[str, Any]:
        """Returns the errors, and the delivery count of each acquired offset."""
        batches = [{"firstOffset": first, "lastOffset": last, "acknowledgeTypes": types} for first, last, types in ranges]
        answer = self.queue.side.send(api, 2, **{**self.how, "shareSessionEpoch": self.epoch, **fields}, topics=[
            {"topicId": self.queue.id, "partitions": [{"partitionIndex": 0, "acknowledgementBatches": batches}]}])["answer"]
        if answer["errorCode"] not in (122, 123):
            self.epoch = fields.get("shareSessionEpoch", self.epoch) + 1
        rows = [row for topic in answer["responses"] for row in topic["partitions"]]
        return {"error": answer["errorCode"], "partition": sum(row["errorCode"] for row in rows),
                "acknowledged": sum(row.get("acknowledgeErrorCode", 0) for row in rows),
                "acquired": {offset: each["deliveryCount"] for row in rows for each in row.get("acquiredRecords", [])
                             for offset in range(each["firstOffset"], each["lastOffset"] + 1)}}

    def open(self) -> "Worker":
        """Kafka's leader answers the first fetches without records while it loads the state."""
        while self.send("SHARE_FETCH", [], shareSessionEpoch=0, maxWaitMs=500, minBytes=1, maxRecords=1, batchSize=1)["partition"]:
            time.sleep(0.1)
        return self

    def fetch(self, label: str, *ranges: Range, **fields: Any) -> list[int]:
        outcome = self.send("SHARE_FETCH", list(ranges), **{"maxWaitMs": 400, "minBytes": 1, "maxRecords": 500, "batchSize": 500, **fields})
        self.queue.note(f"{self.name} {label}", {**outcome, "acquired": " ".join(f"{offset}:{count}" for offset, count in outcome["acquired"].items())})
        return list(outcome["acquired"])

    def acknowledge(self, label: str, *ranges: Range, **fields: Any) -> None:
        self.queue.note(f"{self.name} {label}", self.send("SHARE_ACKNOWLEDGE", list(ranges), **fields))


@case
def share_records_are_acquired(side: Side) -> None:
    queue = Queue(side, "share-acquire").begin()
    anna, bert = Worker(queue, "anna").open(), Worker(queue, "bert").open()
    queue.send(10, 10, 10, 10)
    anna.fetch("takes whole batches", maxRecords=15)
    bert.fetch("takes exactly three", maxRecords=3, shareAcquireMode=1)
    bert.fetch("takes the rest")
    anna.fetch("finds nothing")
    anna.fetch("accepts and releases", (0, 4, [ACCEPT]), (5, 7, [RELEASE, REJECT, RELEASE]), maxRecords=0, maxWaitMs=0)
    bert.fetch("takes the released")
    anna.acknowledge("closes", (8, 9, [ACCEPT]), shareSessionEpoch=CLOSE)
    bert.fetch("takes what the closed session held", maxWaitMs=5000)


@case
def share_acknowledgements_are_checked(side: Side) -> None:
    queue = Queue(side, "share-acknowledge").begin()
    anna, bert = Worker(queue, "anna").open(), Worker(queue, "bert").open()
    queue.send(10, 10)
    anna.fetch("takes", maxRecords=10)
    bert.fetch("takes")
    attempts: dict[str, list[Range]] = {
        "another's": [(10, 10, [ACCEPT])], "good and bad": [(1, 1, [ACCEPT]), (10, 10, [ACCEPT])], "the good one": [(1, 1, [ACCEPT])],
        "repeated": [(1, 1, [ACCEPT])], "the first": [(0, 0, [ACCEPT])], "below the start": [(0, 0, [ACCEPT])],
        "beyond the acquired": [(20, 20, [ACCEPT])], "descending": [(5, 5, [ACCEPT]), (4, 4, [ACCEPT])],
        "backwards": [(5, 4, [ACCEPT])], "bad type": [(4, 4, [5])], "no type": [(4, 4, [])], "too few types": [(4, 6, [ACCEPT] * 2)],
        "renew unannounced": [(4, 4, [RENEW])], "gap": [(9, 9, [GAP])]}
    for label, ranges in attempts.items():
        anna.acknowledge(label, *ranges)
    anna.acknowledge("renews", (4, 4, [RENEW]), isRenewAck=True)
    anna.fetch("renews and wants records", (4, 4, [RENEW]), isRenewAck=True)


@case
def share_sessions_are_checked(side: Side) -> None:
    queue = Queue(side, "share-sessions").begin()
    anna = Worker(queue, "anna")
    anna.fetch("has no session", shareSessionEpoch=1)
    anna.acknowledge("has no session", shareSessionEpoch=1)
    anna.acknowledge("closes no session", shareSessionEpoch=CLOSE)
    anna.acknowledge("opens", shareSessionEpoch=0)
    anna.fetch("opens and acknowledges", (0, 0, [ACCEPT]), shareSessionEpoch=0)
    anna.open()
    anna.fetch("is ahead", shareSessionEpoch=7)
    anna.acknowledge("is ahead", shareSessionEpoch=7)
    anna.fetch("goes on")
    anna.fetch("closes", shareSessionEpoch=CLOSE)
    anna.fetch("is closed", shareSessionEpoch=3)


@case
def share_records_are_given_up(side: Side) -> None:
    queue = Queue(side, "share-poison").begin(share_delivery_count_limit="2")
    anna = Worker(queue, "anna").open()
    queue.send(1)
    for _ in range(3):
        for offset in anna.fetch("takes"):
            anna.acknowledge("releases", (offset, offset, [RELEASE]))


def random_ranges(chance: random.Random, held: set[int], releases: dict[int, int]) -> list[Range]:
    """Acknowledges some of the held records. No record comes so often that a broker would deliver it alone."""
    ranges: list[Range] = []
    for offset in sorted(chance.sample(sorted(held), chance.randint(1, len(held)))):
        kind = chance.choice([ACCEPT, ACCEPT, REJECT] + [RELEASE] * 2 * (releases.get(offset, 0) < 3))
        releases[offset] = releases.get(offset, 0) + (kind == RELEASE)
        held.remove(offset)
        if ranges and ranges[-1][1] == offset - 1 and chance.random() < 0.7:
            ranges[-1] = (ranges[-1][0], offset, [*ranges[-1][2], kind])
        else:
            ranges.append((offset, offset, [kind]))
    return ranges


@case
def share_random_sequences(side: Side) -> None:
    for seed in range(3):
        chance = random.Random(seed)
        queue = Queue(side, f"share-random-{seed}").begin(share_delivery_count_limit="10")
        workers = [Worker(queue, name).open() for name in ("anna", "bert", "cleo")]
        held: list[set[int]] = [set() for _ in workers]
        releases: dict[int, int] = {}
        for _ in range(50):
            number, step = chance.randrange(3), chance.random()
            foreign = held[(number + 1) % 3]
            if step < 0.25:
                queue.send(chance.randint(1, 6))
            elif step < 0.55 and held[number]:
                workers[number].acknowledge(f"{seed} acknowledges", *random_ranges(chance, held[number], releases))
            elif step < 0.62 and foreign:
                workers[number].acknowledge(f"{seed} acknowledges another's", (min(foreign), min(foreign), [ACCEPT]))
            else:
                limit = {"shareAcquireMode": 1, "maxRecords": chance.randint(1, 8)} if step < 0.8 else {}
                held[number].update(workers[number].fetch(f"{seed} fetches {limit}", **limit))
