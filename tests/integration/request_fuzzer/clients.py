"""Scripts of producers and consumers.

A script yields requests, and gets the response to each. A response may belong to a mutation of the request. Several
scripts use the same topics, groups and transactional ids at the same time."""
import collections
import struct

from messages import batch, batches, error_codes, values_in
from protocol import string
from transactional import GROUP, TRANSACTION

from .knowledge import WITNESS, Request

SCRIPTS = {}  # function -> weight
TIMEOUT = {"timeout_ms": 2000}
TOPICS = {
    "orders": {},
    "jobs": {"segment.bytes": "4096", "retention.bytes": "20000"},
    "table": {"cleanup.policy": "compact", "segment.bytes": "4096", "delete.retention.ms": "500"},
    "tiered": {"remote.storage.enable": "true", "segment.bytes": "2048", "local.retention.bytes": "1"},
    "later": {"delay.target": "jobs", "delay.ms": "50"},
    "dlq.jobs": {"errors.deadletterqueue.group.enable": "true"},
    "checked": {"confluent.value.schema.validation": "true"},
    "copy": {"mirror.source": "source"},
}
GROUP_KINDS = ("classic", "consumer", "share", "streams", "simple")
MEMBER_ID_REQUIRED, CONCURRENT_TRANSACTIONS = 79, 51
LEAVE = CLOSE = -1


def script(weight):
    def add(function):
        SCRIPTS[function] = weight
        return function
    return add


def has_failed(response):
    return any(error_codes(response))


def some_topics(known, chance, names=tuple(TOPICS)):
    return [known.topics[name] for name in chance.sample(names, chance.randint(1, 3))]


def some_group(chance, kind):
    """Sometimes returns the id of a group of another kind."""
    return f"{chance.choice(GROUP_KINDS) if chance.random() < 0.03 else kind}-{chance.randrange(4)}"


def at_one_leader(known, chance, names=tuple(TOPICS)):
    """Returns a broker, and {topic: the partitions that it leads} of some topics."""
    topics = some_topics(known, chance, names)
    leader = chance.choice(topics[0].leaders)
    return leader or 1, {topic: [index for index, each in enumerate(topic.leaders) if each == leader]
                         for topic in topics if leader in topic.leaders}


def rows_of(partitions, make_row, name="name", rows="partitions", has_id=False):
    return [{**({name: topic.name} if name else {}), **({"topic_id": topic.id} if has_id else {}),
             rows: [make_row(topic, index) for index in indexes]} for topic, indexes in partitions.items()]


def just_index(_topic, index):
    return index


def coordinator(key, key_type=GROUP):
    response = yield Request("find_coordinator", {"key": key, "coordinator_keys": [key], "key_type": key_type}, since=key_type)
    return max([0, *values_in(response, "node_id")])


# ---- Producers ----

def some_batch(chance, count, **options):
    """The values begin with the id of a schema."""
    headers = chance.choice((None, None, {"deliver-after": "20ms"}, {"deliver-at": "1"}, {"trace": "x"}))
    return batch([b"\0\0\0\0\1" + bytes(chance.randrange(40)) for _ in range(count)], key=b"%d" % chance.randrange(9),
                 compress=chance.random() < 0.2, headers=headers, **options)


def produce(chance, leader, partitions, producer, sequences, **versions):
    def data(topic, index):
        count = chance.randint(1, 4)
        identity = (producer["producer_id"], producer["producer_epoch"], sequences[topic, index]) if producer else (-1, -1, -1)
        sequences[topic, index] += count
        return {"index": index, "records": some_batch(chance, count, producer=identity, transactional=bool(transactional_id))}

    transactional_id = producer.get("transactional_id")
    return Request("produce", {"transactional_id": transactional_id, "acks": -1 if producer else chance.choice((1, -1)), **TIMEOUT,
                               "topic_data": rows_of(partitions, data, rows="partition_data", has_id=True)}, leader, **versions)


def identity_in(response):
    return {name: response[name] for name in ("producer_id", "producer_epoch") if name in response}


WRITABLE = tuple(name for name in TOPICS if name != "copy")


@script(8)
def producer(known, chance):
    leader, partitions = at_one_leader(known, chance, WRITABLE)
    identity = identity_in((yield Request("init_producer_id", {"transactional_id": None}))) if chance.random() < 0.5 else {}
    sequences = collections.Counter()
    for _ in range(chance.randint(1, 10)):
        request = produce(chance, leader, partitions, identity, sequences)
        if has_failed((yield request)) or chance.random() < 0.1:
            yield request


@script(3)
def witness(known, chance):
    value = b"%x" % chance.getrandbits(64)
    response = yield Request("produce", {"acks": -1, **TIMEOUT, "topic_data": [
        {"name": WITNESS, "partition_data": [{"records": batch([value])}]}]},
        known.topics[WITNESS].leaders[0], until=12, is_admin=True, is_exact=True)
    if not has_failed(response):
        (offset,) = values_in(response, "base_offset")
        assert known.witnessed.setdefault(offset, value) == value, f"two records have got the offset {offset}"


@script(2)
def mirror(known, chance):
    index = chance.randrange(len(known.topics["copy"].leaders))
    row = {"index": index, "records": None}
    for _ in range(chance.randint(2, 6)):
        response = yield Request("mirror_append", {**TIMEOUT, "topics": [{"name": "copy", "source": "source", "partitions": [row]}]},
                                 known.topics["copy"].leaders[index % len(known.topics["copy"].leaders)])
        end = min(max([0, *values_in(response, "end_offset")]), (1 << 63) - 10)
        row = {"index": index, "from_offset": end, "records": some_batch(chance, 2, base_offset=end + chance.choice((0, 0, 5)))}


def patiently(request):
    for _ in range(5):
        response = yield request
        if CONCURRENT_TRANSACTIONS not in error_codes(response):
            break
    return response


def offsets_of(known, chance):
    return rows_of(at_one_leader(known, chance)[1], lambda _, index: {"partition_index": index, "committed_offset": chance.randrange(99)},
                   has_id=True)


def transaction(known, chance, producer, to, sequences, is_old):
    """Writes records and offsets. In the old protocol, the client itself adds them to the transaction."""
    leader, partitions = at_one_leader(known, chance, WRITABLE)
    if is_old:
        fields = {**producer, "topics": rows_of(partitions, just_index)}
        yield from patiently(Request("add_partitions_to_txn", {
            "transactions": [fields], **{f"v3_and_below_{name}": value for name, value in fields.items()}}, to))
    yield from patiently(produce(chance, leader, partitions, producer, sequences, **{"until": 11} if is_old else {"since": 12}))
    if chance.random() < 0.6:
        group = some_group(chance, "simple")
        if is_old:
            yield Request("add_offsets_to_txn", {**producer, "group_id": group}, to)
        yield Request("txn_offset_commit", {**producer, "group_id": group, "topics": offsets_of(known, chance)},
                      (yield from coordinator(group)), **{"until": 4} if is_old else {"since": 5})
    if chance.random() < 0.25:
        topics = rows_of(partitions, just_index, rows="partition_indexes")
        yield Request("describe_transactions", {"transactional_ids": [producer["transactional_id"]]}, to)
        epochs = values_in((yield Request("describe_producers", {"topics": topics}, leader)), "coordinator_epoch")
        yield Request("write_txn_markers", {"markers": [
            {**identity_in(producer), "coordinator_epoch": max([0, *epochs]), "topics": topics}]}, leader)


@script(8)
def transactional_producer(known, chance):
    producer = {"transactional_id": f"payments-{chance.randrange(12)}"}
    to = yield from coordinator(producer["transactional_id"], TRANSACTION)
    is_old, sequences = chance.random() < 0.5, collections.Counter()
    for number in range(chance.randint(1, 4)):
        if number == 0 or chance.random() < 0.1:
            response = yield from patiently(Request("init_producer_id", {
                **producer, "transaction_timeout_ms": chance.choice((200, 3000, 3000))}, to))
        if has_failed(response):
            return
        if identity_in(response):
            producer, sequences = producer | identity_in(response), collections.Counter()
        yield from transaction(known, chance, producer, to, sequences, is_old)
        response = yield Request("end_txn", {**producer, "committed": chance.random() < 0.6}, to, **{"until": 4} if is_old else {"since": 5})


# ---- Readers ----

def partitions_in(topic_rows, partitions):
    """Yields (topic, index, row) for the rows of a response that belong to these partitions."""
    for topic_row in topic_rows:
        for topic in partitions:
            if topic.name in topic_row.values() or topic.id in topic_row.values():
                yield from ((topic, row["partition_index"], row) for row in topic_row["partitions"])


@script(6)
def reader(known, chance):
    leader, partitions = at_one_leader(known, chance)
    level, version = {"isolation_level": chance.randrange(2)}, chance.randint(4, 18)
    timestamp = chance.choice((-2, -2, -2, -1, -3, -4, -5, 1))
    response = yield Request("list_offsets", {"replica_id": -1, **level, **TIMEOUT, "topics": rows_of(
        partitions, lambda _, index: {"partition_index": index, "timestamp": timestamp})}, leader, since=9 if timestamp < -2 else 0)
    offsets = {(topic, index): max(row.get("offset", 0), 0) for topic, index, row in partitions_in(response["topics"], partitions)}
    yield Request("offset_for_leader_epoch", {"replica_id": -1, "topics": rows_of(
        partitions, lambda _, index: {"partition": index, "leader_epoch": chance.randrange(4)}, "topic")}, leader)
    session = {"session_id": 0, "session_epoch": chance.choice((0, 0, CLOSE))}
    for _ in range(chance.randint(1, 10)):
        forgotten = dict([partitions.popitem()]) if len(partitions) > 1 and chance.random() < 0.1 else {}
        topics = rows_of(partitions, lambda topic, index: {
            "partition": index, "fetch_offset": offsets.get((topic, index), 0), "partition_max_bytes": 1000}, "topic", has_id=True)
        response = yield Request("fetch", {**session, **level, "max_wait_ms": 20, "min_bytes": 1, "topics": topics,
                                           "forgotten_topics_data": rows_of(forgotten, just_index, "topic", has_id=True)},
                                 leader, version, version)
        session_id = response.get("session_id", 0)
        session = {"session_id": session_id, "session_epoch": session["session_epoch"] + 1 if session_id else 0}
        offsets.update({(topic, index): base + count for topic, index, row in partitions_in(response["responses"], partitions)
                        for base, _, count, _ in batches(row["records"] or b"")})


def acknowledgement(chance, acquired):
    count = acquired["last_offset"] - acquired["first_offset"] + 1
    return {"first_offset": acquired["first_offset"], "last_offset": acquired["last_offset"],
            "acknowledge_types": chance.choices((0, 1, 2, 3), (1, 6, 3, 2), k=chance.choice((1, count)) if count < 99 else 1)}


@script(8)
def share_consumer(known, chance):
    leader, partitions = at_one_leader(known, chance)
    session = {"group_id": some_group(chance, "share"), "member_id": f"member-{chance.randrange(30)}", "share_session_epoch": 0}
    held = {}
    for _ in range(chance.randint(2, 14)):
        topics = rows_of(partitions, lambda topic, index: {"partition_index": index, "acknowledgement_batches": [
            acknowledgement(chance, each) for each in held.pop((topic, index), ())]}, None, has_id=True)
        if session["share_session_epoch"] > 0 and chance.random() < 0.3:
            renews = chance.random() < 0.3
            for types in values_in(topics, "acknowledge_types") if renews else ():
                types[0] = 4
            response = yield Request("share_acknowledge", {**session, "topics": topics, "is_renew_ack": renews}, leader, since=1 + renews)
        else:
            response = yield Request("share_fetch", {**session, "topics": topics, "max_wait_ms": 20, "min_bytes": 1,
                                                     "max_records": chance.randint(1, 9), "share_acquire_mode": chance.randrange(2)}, leader)
        session["share_session_epoch"] = 0 if response["error_code"] else session["share_session_epoch"] + 1
        held.update({(topic, index): row.get("acquired_records", ()) for topic, index, row in partitions_in(response["responses"], partitions)})
    if chance.random() < 0.7:
        yield Request(chance.choice(("share_fetch", "share_acknowledge")), {**session, "share_session_epoch": CLOSE}, leader)


# ---- Members of groups ----

def commit(known, chance, member, epoch, to, since):
    yield Request("offset_commit", {**member, "generation_id_or_member_epoch": epoch, "topics": offsets_of(known, chance)}, to, since)
    asked = {"group_id": member["group_id"], "topics": None}
    yield Request("offset_fetch", {**asked, "groups": [asked], "require_stable": chance.random() < 0.3}, to, since=2)


def consumer_bytes(elements):
    """Returns a subscription or an assignment of the classic protocol."""
    return struct.pack(">hi", 0, len(elements)) + b"".join(elements) + struct.pack(">i", -1)


@script(5)
def classic_member(known, chance):
    """Also joins groups of the consumer protocol, which converts them."""
    member = {"group_id": some_group(chance, chance.choice(("classic", "classic", "consumer"))), "member_id": "",
              "group_instance_id": chance.choice((None, None, None, f"instance-{chance.randrange(3)}"))}
    to = yield from coordinator(member["group_id"])
    names = [string(topic.name) for topic in some_topics(known, chance)]
    for _ in range(3):
        joined = yield Request("join_group", {**member, "session_timeout_ms": 1000, "rebalance_timeout_ms": 100, "protocol_type": "consumer",
                                              "protocols": [{"name": "range", "metadata": consumer_bytes(names)}]}, to)
        member["member_id"] = joined["member_id"] if joined["error_code"] in (0, MEMBER_ID_REQUIRED) else ""
        if joined["error_code"]:
            continue
        generation = {**member, "generation_id": joined["generation_id"]}
        yield Request("sync_group", {**generation, "protocol_type": "consumer", "protocol_name": "range", "assignments": [
            {"member_id": each["member_id"], "assignment": consumer_bytes([name + struct.pack(">ii", 1, index) for name in names])}
            for index, each in enumerate(joined["members"])]}, to)
        yield Request("heartbeat", generation, to)
        yield from commit(known, chance, member, joined["generation_id"], to, 1)
    yield Request("describe_groups", {"groups": [member["group_id"]]}, to)
    if chance.random() < 0.9:
        yield Request("leave_group", {"group_id": member.pop("group_id"), "member_id": member["member_id"], "members": [member]}, to)


def heartbeats(known, chance, kind, joining, reply):
    """The life of a member. reply() makes the fields of the next heartbeat from a response."""
    member = {"group_id": some_group(chance, kind), "member_id": f"member-{chance.randrange(9)}"}
    to = yield from coordinator(member["group_id"])
    instance = {"instance_id": f"instance-{chance.randrange(3)}"} if kind == "consumer" and chance.random() < 0.2 else {}
    fields = joining
    for _ in range(chance.randint(2, 8)):
        response = yield Request(f"{kind}_group_heartbeat", {**member, **instance, **fields}, to)
        fields = joining if response["error_code"] else {"member_epoch": response["member_epoch"], **reply(response)}
        if kind != "streams" and chance.random() < 0.15:
            fields = fields | subscription(known, chance)
        if kind != "share" and chance.random() < 0.2:
            yield from commit(known, chance, member, response["member_epoch"], to, 9)
    yield Request(f"{kind}_group_describe", {"group_ids": [member["group_id"]]}, to)
    if chance.random() < 0.9:
        yield Request(f"{kind}_group_heartbeat", {**member, **instance, "member_epoch": chance.choice((LEAVE, -2)) if instance else LEAVE}, to)


def subscription(known, chance):
    return {"subscribed_topic_names": [topic.name for topic in some_topics(known, chance)]}


@script(5)
def consumer_member(known, chance):
    yield from heartbeats(known, chance, "consumer", {
        **subscription(known, chance), "subscribed_topic_regex": chance.choice((None, None, "t.*", ".*jobs")), "rebalance_timeout_ms": 500,
        "server_assignor": chance.choice((None, "range", "uniform")), "topic_partitions": []}, lambda response: response["assignment"] or {})


@script(3)
def share_member(known, chance):
    yield from heartbeats(known, chance, "share", subscription(known, chance), lambda _: {})


@script(4)
def streams_member(known, chance):
    roles = ("active_tasks", "standby_tasks", "warmup_tasks")
    topology = {"subtopologies": [
        {"subtopology_id": "0", "source_topics": ["orders"], "repartition_sink_topics": ["streams-repartition"]},
        {"subtopology_id": "1", "source_topics": ["table"], "repartition_source_topics": [{"name": "streams-repartition"}],
         "state_changelog_topics": [{"name": "streams-changelog", "topic_configs": [{"key": "cleanup.policy", "value": "compact"}]}],
         "copartition_groups": [{"source_topics": [0], "repartition_source_topics": [0]}]}]}
    yield from heartbeats(known, chance, "streams", {
        "rebalance_timeout_ms": 500, "process_id": f"process-{chance.randrange(3)}", "topology": topology,
        "user_endpoint": {"host": "localhost", "port": 1}, **{role: [] for role in roles}},
        lambda response: {role: response[role] for role in roles})
