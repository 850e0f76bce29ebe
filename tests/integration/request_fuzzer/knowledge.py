"""Keeps the topics, leaders, ids, epochs and sessions that requests and responses have named."""
import collections
import dataclasses
import functools
import re
from typing import NamedTuple

from secured import ADMIN

BROKERS = (1, 2, 3)
RETIRED = 4  # a broker that has joined the cluster and stays down
WITNESS = "witness"  # a topic that must keep its records; no mutation names it
# A request with one of these values could rightly lock the fuzzer out, or delete the witness's records.
SPARED = {WITNESS, ADMIN, "max.connections", "max.connections.per.ip"}
VALUES_KEPT = 24
# Fields with these names hold values of the same kind. A field called name, key or value has its list's name in front.
KINDS = (r"topic(_names?)?|\w*topic(s|_data)(\.name)?|subscribed_topic_names|resource_name",
         r"group(s|_ids?|s_names)", r"\w*transactional_ids?", r"\w*producer_id", r"\w*producer_epoch", r"\w*leader_epoch",
         r"generation_id\w*|member_epoch", r"\w*offset|\w+_watermark", r"\w*instance_id",
         r"(broker|node|leader|replica)_ids?|replicas", r"partition(_index|_indexes)?|index")


class Topic(NamedTuple):
    name: str
    id: bytes
    leaders: tuple  # by partition


@dataclasses.dataclass
class Request:
    api: str
    body: dict
    to: int = 0  # the broker; 0 for any
    since: int = 0  # the range of versions that may carry the request
    until: int = 99
    is_admin: bool = False  # a super user sends it; ACLs bind all other requests
    is_exact: bool = False  # no mutation changes it


@functools.cache
def kind_of(parent, name):
    name = f"{parent}.{name}" if name in ("name", "key", "value") else name
    return next((pattern for pattern in KINDS if re.fullmatch(pattern, name)), name)


class Knowledge:
    def __init__(self, chance):
        self.chance = chance
        self.topics = {}  # name -> Topic, as the last Metadata response had it
        self.witnessed = {}  # offset -> value, of the acknowledged records in WITNESS
        self.values = collections.defaultdict(lambda: collections.deque(maxlen=VALUES_KEPT))

    def learn(self, value, parent="", name=""):
        """Keeps the values of a message, and of one element of each list."""
        if isinstance(value, dict):
            if WITNESS not in value.values():
                for key, each in value.items():
                    self.learn(each, name, key)
        elif isinstance(value, (list, tuple)):
            if value:
                self.learn(self.chance.choice(value), parent, name)
        elif value not in SPARED and value not in (known := self.values[kind_of(parent, name), type(value)]):
            known.append(value)

    def recall(self, parent, name, like):
        """Returns a value that a field of this kind has had."""
        return self.chance.choice(self.values[kind_of(parent, name), type(like)] or [like])

    def refresh(self):
        """A script that asks for all topics."""
        response = yield Request("metadata", {"topics": None}, since=10, is_admin=True, is_exact=True)
        self.topics.update({
            row["name"]: Topic(row["name"], row["topic_id"], tuple(max(each["leader_id"], 0) for each in row["partitions"]))
            for row in response["topics"] if row["partitions"]})
