"""Searches the history of the exactly-once loop for broken promises.

The value of a record is "ITEM TRANSACTION". Feeders invent items; a copier writes them again in its own transaction.
Each event has "do" and "client", and these fields:

    write      transaction, topic, items     before the first record is sent
    commit     transaction                   before the client asks for the commit
    committed, aborted    transaction        after the answer
    read       records [[topic, partition, offset, value], ...], gapless (the client reads everything once)
    error      text                          only counted
    speaks     protocol                      only counted

The run adds these events when the loop is at rest:

    log        topic, partition, records [[offset, value], ...] with read_committed, stable and high (the two ends)
    stage      source, target, offsets (of the copiers' group, by partition; null while a transaction holds one)
    state      id, state                     of a transactional id at its coordinator
"""
import collections
import itertools

CLOSED_STATES = ("Empty", "CompleteCommit", "CompleteAbort", "Unknown")
SHOWN_MAX = 8  # findings of one rule

Stored = collections.namedtuple("Stored", "topic partition offset item transaction")


def stored(topic, partition, offset, value):
    item, _, transaction = value.partition(" ")
    return Stored(topic, partition, offset, item, transaction)


class History:
    def __init__(self, events):
        self.events = collections.defaultdict(list)
        for event in events:
            self.events[event["do"]].append(event)
        self.writes = {event["transaction"]: event for event in self.events["write"]}
        self.asked, self.committed, self.aborted = (
            {event["transaction"] for event in self.events[do]} for do in ("commit", "committed", "aborted"))
        self.logs = {(log["topic"], log["partition"]): [stored(log["topic"], log["partition"], *record)
                                                        for record in log["records"]] for log in self.events["log"]}
        self.final = [record for log in self.logs.values() for record in log]
        self.read = {stored(*record) for event in self.events["read"] for record in event["records"]}
        self.shown = collections.defaultdict(set)  # transaction -> its items that readers see at rest
        for record in self.final:
            self.shown[record.transaction].add(record.item)

    def items(self, topic):
        return {record.item: record for record in self.final if record.topic == topic}


def lost_commit(history):
    for name in history.committed - history.shown.keys():
        yield f"{name} was committed, and none of its records can be read"


def torn_transaction(history):
    for name in history.shown.keys() & history.writes.keys():
        if missing := set(history.writes[name]["items"]) - history.shown[name]:
            yield f"{name} can be read without {sorted(missing)[:3]}"


def aborted_read(history):
    for record in history.read.union(history.final):
        if record.transaction in history.aborted:
            yield f"{record} was read, though its transaction was aborted"
        elif record.transaction not in history.asked:
            yield f"{record} was read, though nobody asked to commit it"


def vanished_read(history):
    for record in history.read.difference(history.final):
        yield f"{record} was read once, and is not there at rest"


def skipped_read(history):
    seen = collections.defaultdict(list)
    for event in history.events["read"]:
        for topic, partition, offset, _ in event["records"] if event["gapless"] else []:
            seen[event["client"], topic, partition].append(offset)
    for (client, topic, partition), offsets in seen.items():
        for offset, record in zip(offsets, history.logs.get((topic, partition), []), strict=False):
            if offset != record.offset:
                yield f"{client} got offset {offset} in place of {record}"
                break


def twice(history):
    first = {}
    for record in history.final:
        if first.setdefault((record.topic, record.item), record) is not record:
            yield f"{record} repeats {first[record.topic, record.item]}"


def lost_item(history):
    for stage in history.events["stage"]:
        sources = history.items(stage["source"])
        for item in sources.keys() - history.items(stage["target"]).keys():
            yield f"{sources[item]} never reached {stage['target']}"


def disorder(history):
    for stage in history.events["stage"]:
        sources, last = history.items(stage["source"]), {}
        for copy in history.final:
            if copy.topic == stage["target"] and (source := sources.get(copy.item)):
                if source.offset < last.get((source.partition, copy.partition), -1):
                    yield f"{copy} stands behind a later item of {source.topic}-{source.partition}"
                last[source.partition, copy.partition] = source.offset


def offsets_apart(history):
    for stage in history.events["stage"]:
        copies = history.items(stage["target"])
        for source in history.items(stage["source"]).values():
            offset = stage["offsets"][source.partition]
            if offset is not None and (source.offset < offset) != (source.item in copies):
                yield f"the group is at {offset}, and {source} has {'a' if source.item in copies else 'no'} copy"


def open_at_rest(history):
    for log in history.events["log"]:
        if log["stable"] != log["high"]:
            yield f"readers of {log['topic']}-{log['partition']} stop at {log['stable']} of {log['high']}"
    for stage in history.events["stage"]:
        if None in stage["offsets"]:
            yield f"a transaction holds offsets of {stage['source']}"
    for each in history.events["state"]:
        if each["state"] not in CLOSED_STATES:
            yield f"{each['id']} is {each['state']}"


def no_work(history):
    if not history.final or not history.events["stage"]:
        yield "the loop has committed nothing, so the run proves nothing"


RULES = (lost_commit, torn_transaction, aborted_read, vanished_read, skipped_read, twice, lost_item, disorder,
         offsets_apart, open_at_rest, no_work)


def check(history, rules=RULES):
    """Returns the findings as "rule: text"."""
    return [f"{rule.__name__.replace('_', '-')}: {text}"
            for rule in rules for text in itertools.islice(rule(history), SHOWN_MAX)]
