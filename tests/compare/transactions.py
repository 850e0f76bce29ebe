"""Cases of transactions in both protocols. Most send every request in every state, with right and wrong identities."""
import base64
import functools
import itertools
from collections.abc import Callable
from typing import Any

from cases import CASES, Member, case, fill
from messages import batch
from side import Side

SETTLED = ("Empty", "Ongoing", "CompleteCommit", "CompleteAbort", "")
# Changes of producer id and epoch.
IDENTITIES = {"itself": (0, 0), "older epoch": (0, -1), "newer epoch": (0, 1), "another id": (10**9, 0)}


def errors_of(answer: Any) -> list[int]:
    """Returns the error codes at any depth of an answer."""
    if isinstance(answer, dict):
        own = [answer[key] for key in ("errorCode", "partitionErrorCode") if key in answer]
        return own + errors_of(list(answer.values()))
    return [code for each in answer for code in errors_of(each)] if isinstance(answer, list) else []


class Producer:
    """A transactional producer with a group of the same name. Its methods return the outcome as a short text."""

    def __init__(self, side: Side, name: str, topic: str, protocol: int) -> None:
        self.side, self.name, self.topic, self.protocol = side, name, topic, protocol
        self.to = side.coordinator(name, key_type=1)
        self.id = self.epoch = -1
        self.sequence = 0

    @property
    def identity(self) -> dict[str, Any]:
        return {"transactionalId": self.name, "producerId": self.id, "producerEpoch": self.epoch}

    def ask(self, api: str, version: int, **fields: Any) -> str:
        # A client repeats a request while the coordinator loads or writes markers.
        answer = self.side.until(lambda answer: not {14, 16, 51} & set(errors_of(answer)), api, version,
                                 **{"to": self.to, **fields})
        outcome = " ".join(map(str, sorted(errors_of(answer))))
        if answer.get("producerId", -1) >= 0:
            outcome += f", {'same' if answer['producerId'] == self.id else 'other'} id, epoch {answer['producerEpoch']}"
            self.id, self.epoch, self.sequence = answer["producerId"], answer["producerEpoch"], 0
        return outcome

    def init(self, version: int = 5, **fields: Any) -> str:
        return self.ask("INIT_PRODUCER_ID", version, **{"transactionalId": self.name, "transactionTimeoutMs": 600000, **fields})

    def bump(self, version: int = 5) -> str:
        return self.init(version, **self.identity)

    def add(self, version: int = 3, partitions: tuple[int, ...] = (0,)) -> str:
        return self.ask("ADD_PARTITIONS_TO_TXN", version, v3AndBelowTransactionalId=self.name, v3AndBelowProducerId=self.id,
                        v3AndBelowProducerEpoch=self.epoch, v3AndBelowTopics=[{"name": self.topic, "partitions": partitions}])

    def verify(self, version: int = 5) -> str:
        return self.ask("ADD_PARTITIONS_TO_TXN", version, transactions=[
            {**self.identity, "verifyOnly": True, "topics": [{"name": self.topic, "partitions": [0]}]}])

    def add_group(self, version: int = 4) -> str:
        return self.ask("ADD_OFFSETS_TO_TXN", version, **self.identity, groupId=self.name)

    def produce(self, version: int | None = None, transactional: bool = True, **fields: Any) -> str:
        records = batch([self.name], producer=(self.id, self.epoch, self.sequence), transactional=transactional)
        outcome = self.ask("PRODUCE", version or 10 + self.protocol, to=self.side.leader(self.topic, 0), timeoutMs=10000,
                           **{"transactionalId": self.name, "acks": -1, **fields}, topicData=[
            {"name": self.topic, "partitionData": [{"index": 0, "records": base64.b64encode(records).decode()}]}])
        self.sequence += outcome == "0"
        return outcome

    def commit_offset(self, version: int | None = None, offset: int = 7, **member: Any) -> str:
        version = 3 + self.protocol if version is None else version
        topic = {"topicId": self.side.topic_id(self.topic)} if version >= 6 else {"name": self.topic}
        return self.ask("TXN_OFFSET_COMMIT", version, to=self.side.coordinator(self.name), **self.identity, **member,
                        groupId=self.name, topics=[{**topic, "partitions": [{"committedOffset": offset}]}])

    def commit(self, version: int | None = None, commits: bool = True) -> str:
        outcome = self.ask("END_TXN", 3 + self.protocol if version is None else version, **self.identity, committed=commits)
        self.state()
        return outcome

    def abort(self) -> str:
        return self.commit(commits=False)

    def write(self) -> str:
        """Puts a record and an offset into the transaction."""
        adding = [self.add(), self.add_group()] if self.protocol == 1 else []
        return " ".join([*adding, self.produce(), self.commit_offset()])

    def state(self, wanted: tuple[str, ...] = SETTLED) -> str:
        """Waits until the markers are written."""
        row = self.side.until(lambda answer: answer["transactionStates"][0]["transactionState"] in wanted,
                              "DESCRIBE_TRANSACTIONS", 0, to=self.to, transactionalIds=[self.name])["transactionStates"][0]
        return f"{row['transactionState']} at epoch {row['producerEpoch']} with {len(row['topics'])} topics"

    def note_offsets(self, label: str) -> None:
        named = [{"name": self.topic, "partitionIndexes": [0]}]
        for stable, topics in itertools.product((False, True), (named, None)):
            self.side.ask(f"{label}: {'stable' if stable else 'any'}, {'named' if topics else 'all'}", "OFFSET_FETCH", 7,
                          to=self.side.coordinator(self.name), groupId=self.name, requireStable=stable, topics=topics)


def prepare_topic(side: Side, topic: str) -> None:
    side.create_topic(topic)
    fill(side, topic, batch(["plain"]))


def begin(side: Side, name: str, protocol: int) -> Producer:
    """Returns a new producer with a topic of its own."""
    name = f"{name}-{protocol}"
    prepare_topic(side, name)
    producer = Producer(side, name, name, protocol)
    side.note("init", producer.init())
    return producer


def in_both_protocols(function: Callable[[int, Side], None]) -> None:
    for protocol in (1, 2):
        CASES[f"{function.__name__} {protocol}"] = functools.partial(function, protocol)


# ---- The coordinator ----

# The steps that lead a producer with epoch 1 into each state.
HISTORIES = {"empty": "", "bumped": "bump", "ongoing": "write", "committed": "write commit", "aborted": "write abort",
             "second": "write commit write", "taken over": "write init"}
STEPS = ("bump", "add", "verify", "add_group", "produce", "commit_offset", "commit", "abort")


@in_both_protocols
def transaction_steps(protocol: int, side: Side) -> None:
    topic = f"steps-{protocol}"
    prepare_topic(side, topic)
    for history, step, sender in itertools.product(HISTORIES, STEPS, IDENTITIES):
        label = f"{history}, {step} as {sender}"
        producer = Producer(side, f"{topic} {label}", topic, protocol)
        for earlier in ("init", "init", *HISTORIES[history].split()):
            getattr(producer, earlier)()
        producer.id += IDENTITIES[sender][0]
        producer.epoch += IDENTITIES[sender][1]
        side.note(label, f"{getattr(producer, step)()}; {producer.state()}")


@case
def transaction_errors_in_every_version(side: Side) -> None:
    producer = begin(side, "error-versions", 1)
    versions = {"produce": range(3, 12), "commit_offset": range(5), "verify": range(4, 6)}
    for step, served in versions.items():
        for version in served:
            side.note(f"not added: {step} v{version}", getattr(producer, step)(version))
    Producer(side, producer.name, producer.topic, 1).init()
    versions |= {"produce": range(3, 13), "commit_offset": range(7), "bump": range(3, 6), "add": range(4),
                 "add_group": range(5), "commit": range(6)}
    for step, served in versions.items():
        for version in served:
            side.note(f"fenced: {step} v{version}", getattr(producer, step)(version))


@in_both_protocols
def transaction_times_out(protocol: int, side: Side) -> None:
    prepare_topic(side, f"late-{protocol}")
    producers = {step: Producer(side, f"late-{protocol} {step}", f"late-{protocol}", protocol) for step in STEPS}
    for producer in producers.values():
        producer.init(transactionTimeoutMs=2000)
        producer.write()
    for step, producer in producers.items():
        side.note(step, f"{producer.state(('CompleteAbort',))}; {getattr(producer, step)()}; {producer.state()}")


@case
def transactions_are_listed(side: Side) -> None:
    producer = begin(side, "listed", 1)
    side.note("an unknown partition", f"{producer.add(partitions=(0, 5))}; {producer.state()}")
    side.note("no partitions", f"{producer.add(partitions=())}; {producer.state()}")
    for timeout_ms in (-1, 0, 900000, 900001):
        side.note(f"timeout {timeout_ms}", producer.init(transactionTimeoutMs=timeout_ms))
    for step in ("init", "write", "commit"):
        getattr(producer, step)()
        side.ask(f"after {step}", "DESCRIBE_TRANSACTIONS", 0, to=producer.to, transactionalIds=[producer.name])
        filters: list[dict[str, Any]] = [
            {}, {"stateFilters": ["Ongoing", "odd"]}, {"stateFilters": ["odd"]}, {"durationFilter": 10**6},
            *({"transactionalIdPattern": pattern} for pattern in ("list", "list.*", "", "("))]
        for each in filters:
            side.ask(f"after {step}: {each}", "LIST_TRANSACTIONS", 2, to=producer.to, producerIdFilters=[producer.id], **each)
    side.ask("elsewhere", "END_TXN", 5, to=producer.to % len(side.addresses) + 1, **producer.identity)


# ---- Partitions ----

def note_partition(side: Side, label: str, topic: str, offset: int = 0) -> None:
    to = side.leader(topic, 0)
    for level in (0, 1):
        answer = side.send("FETCH", 12, to=to, isolationLevel=level, topics=[
            {"topic": topic, "partitions": [{"fetchOffset": offset, "partitionMaxBytes": 100000}]}])["answer"]
        side.note(f"{label}: fetch {level}", {**answer["responses"][0]["partitions"][0], "records": [
            text.partition("=")[0] for text in answer["read"]]})
        side.ask(f"{label}: end {level}", "LIST_OFFSETS", 10, to=to, replicaId=-1, isolationLevel=level,
                 topics=[{"name": topic, "partitions": [{"timestamp": -1}]}])
    side.ask(f"{label}: producers", "DESCRIBE_PRODUCERS", 0, to=to, topics=[{"name": topic, "partitionIndexes": [0]}])


@in_both_protocols
def transactions_are_read(protocol: int, side: Side) -> None:
    producer = begin(side, "read", protocol)
    for number, step in enumerate(("write", "abort", "write", "commit", "write", "produce", "init", "write")):
        side.note(f"{number} {step}", getattr(producer, step)())
        note_partition(side, f"{number} {step}", producer.topic)
        producer.note_offsets(f"{number} {step}")
    for offset in range(1, 10):
        note_partition(side, f"from {offset}", producer.topic, offset)


@in_both_protocols
def transaction_with_odd_batches(protocol: int, side: Side) -> None:
    producer = begin(side, "odd-batches", protocol)
    side.note("no transactional id", producer.produce(transactionalId=None))
    side.note("an unknown transactional id", producer.produce(transactionalId="unknown"))
    producer.write()
    side.note("not transactional", producer.produce(transactional=False))
    side.note("acks 1", producer.produce(acks=1))
    producer.sequence = 0
    side.note("again", producer.produce())
    producer.commit()
    producer.epoch = producer.sequence = 0
    side.note("again after the marker", producer.produce())


@case
def transaction_is_aborted_by_an_operator(side: Side) -> None:
    producer = begin(side, "forced", 1)
    producer.init()
    producer.write()
    changes: dict[str, dict[str, Any]] = {
        "an unknown partition": {"topics": [{"name": producer.topic, "partitionIndexes": [5]}]},
        "an older epoch": {"producerEpoch": 0}, "the same epoch in transactions v2": {"transactionVersion": 2},
        "abort": {}, "an older coordinator": {"coordinatorEpoch": 998}}
    for label, change in changes.items():
        side.ask(label, "WRITE_TXN_MARKERS", 2, to=side.leader(producer.topic, 0), markers=[{
            "producerId": producer.id, "producerEpoch": producer.epoch, "coordinatorEpoch": 999,
            "topics": [{"name": producer.topic, "partitionIndexes": [0]}], **change}])
    note_partition(side, "then", producer.topic)


# ---- Offsets ----

@case
def transaction_offsets_meet_other_changes(side: Side) -> None:
    producer = begin(side, "met", 2)
    group, topic = producer.name, producer.topic
    changes: dict[str, tuple[int, dict[str, Any]]] = {
        "OFFSET_COMMIT": (9, {"groupId": group, "topics": [{"name": topic, "partitions": [{"committedOffset": 3}]}]}),
        "OFFSET_DELETE": (0, {"groupId": group, "topics": [{"name": topic, "partitions": [{}]}]}),
        "DELETE_GROUPS": (3, {"groupsNames": [group]})}
    for api, (version, fields) in changes.items():
        producer.commit_offset()
        side.ask(api, api, version, to=side.coordinator(group), **fields)
        producer.note_offsets(f"after {api}")
        producer.commit()
        producer.note_offsets(f"after {api} and the marker")


def note_senders(producer: Producer, label: str, member_id: str, generation: int) -> None:
    """Commits offsets under right and wrong names of a member."""
    for version, (who, named), number, instance in itertools.product(
            (5, 6), {"member": member_id, "stranger": "stranger", "nobody": ""}.items(),
            dict.fromkeys((-1, generation - 1, generation, generation + 1)), (None, "static", "other")):
        producer.side.note(f"{label}: v{version} {who} {number} {instance}", producer.commit_offset(
            version, memberId=named, generationIdOrMemberEpoch=number, groupInstanceId=instance))


@case
def transaction_offsets_of_members(side: Side) -> None:
    producer = begin(side, "of-members", 2)
    for version in (5, 6):
        side.note(f"no group: v{version}", producer.commit_offset(version, memberId="gone", generationIdOrMemberEpoch=1))
    member = Member(side, producer.name, "anna", "static")
    for step in (member.join, member.sync, member.leave):
        step(step.__name__)
        note_senders(producer, f"after {step.__name__}", member.id, member.generation)
