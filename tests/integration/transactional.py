"""Speaks transactions by the raw protocol, so that a test decides every step.

    brokers = Brokers.of(cluster)
    producer = Producer(brokers, "pay", protocol=2).init()
    producer.send("orders", ["a", "b"])
    producer.commit()
    assert brokers.read_settled("orders") == ["a", "b"]

Requests follow leaders and coordinators, and are repeated when a client would repeat them. Methods named try_...
return the broker's final error; the others demand success."""
import collections
import contextlib
import ctypes
import gzip
import struct
import time

from cluster import PATIENCE_SECONDS, wait_for
from messages import Client, Reader, batch

GROUP, TRANSACTION = 0, 1  # key types of FindCoordinator
INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, INVALID_PRODUCER_ID_MAPPING, CONCURRENT_TRANSACTIONS = 47, 48, 49, 51
UNSTABLE_OFFSET_COMMIT, PRODUCER_FENCED, TRANSACTIONAL_ID_NOT_FOUND, TRANSACTION_ABORTABLE = 88, 90, 105, 120
# Errors of leaders and coordinators that are new, absent, gone or busy.
RETRIABLE = frozenset({3, 5, 6, 7, 13, 14, 15, 16, 19, 20, CONCURRENT_TRANSACTIONS, 78})
# The version of a request tells the broker which of the two protocols the producer speaks.
VERSIONS = {1: {"produce": 11, "txn_offset_commit": 4, "end_txn": 4},
            2: {"produce": 12, "txn_offset_commit": 5, "end_txn": 5}}

Record = collections.namedtuple("Record", "offset key value")
# marker: "commit", "abort", or None for a batch of data and for a marker that compaction has emptied
Batch = collections.namedtuple("Batch", "offset last_offset producer_id epoch is_transactional marker records")


# ---- Batches ----

def signed(reader):
    number = reader.uvarint()
    return number >> 1 ^ -(number & 1)


def nullable_bytes(reader):
    length = signed(reader)
    return None if length < 0 else reader.raw(length)


def read_record(records, base_offset):
    reader = Reader(nullable_bytes(records)[1:])
    signed(reader)  # the timestamp
    return Record(base_offset + signed(reader), nullable_bytes(reader), nullable_bytes(reader))


def decompress(codec, body):
    """Knows gzip, and zstd up to 1 MiB."""
    if codec != 4:
        return gzip.decompress(body) if codec else body
    plain = ctypes.create_string_buffer(1 << 20)
    length = ctypes.CDLL("libzstd.so.1").ZSTD_decompress(plain, ctypes.c_size_t(len(plain)), bytes(body), ctypes.c_size_t(len(body)))
    assert length >= 0
    return plain[:length]


def decode(data):
    """Yields the whole batches in the records of a fetch."""
    head, at = struct.Struct(">qi9xhi16xqh4xi"), 0
    while at + head.size <= len(data):
        offset, length, attributes, last_delta, producer_id, epoch, count = head.unpack_from(data, at)
        body, at = data[at + head.size:at + 12 + length], at + 12 + length
        if at > len(data):
            return
        reader = Reader(decompress(attributes & 7, body))
        records = [read_record(reader, offset) for _ in range(count)]
        marker = ("abort", "commit")[records[0].key[3]] if attributes & 0x20 and records else None
        yield Batch(offset, offset + last_delta, producer_id, epoch, bool(attributes & 0x10), marker, records)


def visible(fetched):
    """Returns the records of a partition's fetch answer that a consumer gives to its application."""
    coming = sorted((each["first_offset"], each["producer_id"]) for each in fetched["aborted_transactions"] or [])
    aborting, records = set(), []
    for each in decode(fetched["records"] or b""):
        while coming and coming[0][0] <= each.last_offset:
            aborting.add(coming.pop(0)[1])
        if each.marker == "abort":
            aborting.discard(each.producer_id)
        elif not each.marker and not (each.is_transactional and each.producer_id in aborting):
            records += each.records
    return records


# ---- Brokers ----

def first_error(answer):
    """Returns the first error at any depth of an answer, or 0."""
    if isinstance(answer, dict):
        return answer.get("error_code") or answer.get("partition_error_code") or first_error(list(answer.values()))
    return next(filter(None, map(first_error, answer)), 0) if isinstance(answer, list) else 0


class BrokerError(AssertionError):
    def __init__(self, code):
        super().__init__(f"the broker answered with error {code}")
        self.code = code


def succeed(error):
    if error != 0:
        raise BrokerError(error)


class Brokers:
    """Sends requests to a place: (topic, partition) for a leader, (GROUP or TRANSACTION, key) for a coordinator.
    Serves one thread. A test that pauses a broker leaves out its port or gives a short timeout in seconds."""

    address_field = "port"  # the field of a response that tells the brokers apart

    def __init__(self, ports, retriable=RETRIABLE, timeout=None):
        self.ports = list(ports)
        self.retriable = retriable
        self.timeout = timeout
        self.routes = {}  # place -> port
        self.clients = {}  # port -> Client

    @classmethod
    def of(cls, cluster, **options):
        return cls((broker.kafka_port for broker in cluster.brokers.values()), **options)

    def connect(self, port):
        return Client(port, timeout=self.timeout)

    def ask_port(self, port, name, version, **fields):
        client = self.clients.pop(port, None) or self.connect(port)
        answer = client.ask(name, version, **fields)
        self.clients[port] = client
        return answer

    def look_up(self, place):
        self.ports.append(self.ports.pop(0))
        with contextlib.suppress(OSError, EOFError):
            if place[0] in (GROUP, TRANSACTION):
                found = self.ask_port(self.ports[0], "find_coordinator", 3, key_type=place[0], key=place[1])
                assert found["error_code"] in {0, *RETRIABLE}, found
                return None if found["error_code"] else found[self.address_field]
            found = self.ask_port(self.ports[0], "metadata", 9, topics=[{"name": place[0]}],
                                  allow_auto_topic_creation=False)
            leaders = {each["partition_index"]: each["leader_id"] for each in found["topics"][0]["partitions"]}
            return {each["node_id"]: each[self.address_field] for each in found["brokers"]}.get(leaders.get(place[1]))
        return None

    def port_of(self, place):
        return wait_for(lambda: self.look_up(place), f"the broker of {place}")

    def ask(self, place, name, version, **fields):
        """Returns the first answer without a retriable error."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            port = self.routes.pop(place, None) or self.port_of(place)
            try:
                answer = self.ask_port(port, name, version, **fields)
                if first_error(answer) not in self.retriable:
                    self.routes[place] = port
                    return answer
            except (OSError, EOFError) as failure:
                answer = failure
            assert time.monotonic() < deadline, f"{name} for {place} still gets {answer!r}"
            time.sleep(0.02)

    def fetch(self, topic, partition=0, offset=0, committed=True, max_bytes=1 << 20):
        """Returns the leader's answer for the partition; see decode() and visible()."""
        answer = self.ask((topic, partition), "fetch", 12, isolation_level=int(committed), topics=[
            {"topic": topic, "partitions": [
                {"partition": partition, "fetch_offset": offset, "partition_max_bytes": max_bytes}]}])
        return answer["responses"][0]["partitions"][0]

    def end_offset(self, topic, partition=0, committed=True):
        """Returns the last stable offset, or else the high watermark."""
        answer = self.ask((topic, partition), "list_offsets", 6, replica_id=-1, isolation_level=int(committed), topics=[
            {"name": topic, "partitions": [{"partition_index": partition, "timestamp": -1}]}])
        succeed(first_error(answer))
        return answer["topics"][0]["partitions"][0]["offset"]

    def records(self, topic, partition=0, offset=0, **options):
        """Returns the records that a consumer can read now. Takes the options of fetch()."""
        records = []
        while True:
            fetched = self.fetch(topic, partition, offset, **options)
            succeed(fetched["error_code"])
            found = list(decode(fetched["records"] or b""))
            if not found:
                return records
            records += [record for record in visible(fetched) if record.offset >= offset]
            offset = found[-1].last_offset + 1

    def read(self, topic, partition=0, **options):
        """Returns the values of records() as text."""
        return [None if record.value is None else record.value.decode()
                for record in self.records(topic, partition, **options)]

    def read_settled(self, topic, partition=0, **options):
        """Reads when the partition has no open transaction. Markers may arrive after the answer to EndTxn."""
        wait_for(lambda: self.end_offset(topic, partition) == self.end_offset(topic, partition, committed=False),
                 f"no open transaction in {topic}-{partition}")
        return self.read(topic, partition, **options)

    def group_offset(self, group, topic, partition=0, stable=True):
        """Returns the committed offset, -1 if there is none, or None while a transaction holds a newer one."""
        answer = self.ask((GROUP, group), "offset_fetch", 7, group_id=group, require_stable=stable,
                          topics=[{"name": topic, "partition_indexes": [partition]}])
        if first_error(answer) == UNSTABLE_OFFSET_COMMIT:
            return None
        succeed(first_error(answer))
        return answer["topics"][0]["partitions"][0]["committed_offset"]

    def describe(self, transactional_id):
        return self.ask((TRANSACTION, transactional_id), "describe_transactions", 0,
                        transactional_ids=[transactional_id])["transaction_states"][0]

    def producers(self, topic, partition=0):
        answer = self.ask((topic, partition), "describe_producers", 0,
                          topics=[{"name": topic, "partition_indexes": [partition]}])
        succeed(first_error(answer))
        return answer["topics"][0]["partitions"][0]["active_producers"]


# ---- Producers ----

class Producer:
    """A transactional producer. Tests may change its id, epoch, sequences and versions."""

    def __init__(self, brokers, transactional_id, protocol=1, timeout_ms=600000):
        self.brokers = brokers
        self.transactional_id = transactional_id
        self.protocol = protocol
        self.timeout_ms = timeout_ms
        self.versions = dict(VERSIONS[protocol])
        self.coordinator = (TRANSACTION, transactional_id)
        self.id = self.epoch = -1
        self.sequences = collections.Counter()  # (topic, partition) -> next sequence

    @property
    def identity(self):
        return {"transactional_id": self.transactional_id, "producer_id": self.id, "producer_epoch": self.epoch}

    def take_epoch(self, answer):
        if answer["error_code"] == 0 and "producer_id" in answer:
            self.id, self.epoch = answer["producer_id"], answer["producer_epoch"]
            self.sequences = collections.Counter()
        return answer["error_code"]

    def try_init(self):
        """Sends InitProducerId. A second call names the present id and epoch, as a client does after an error."""
        return self.take_epoch(self.brokers.ask(self.coordinator, "init_producer_id", 4, **self.identity,
                                                transaction_timeout_ms=self.timeout_ms))

    def try_add(self, topic, *partitions):
        fields = {**self.identity, "topics": [{"name": topic, "partitions": partitions or [0]}]}
        return first_error(self.brokers.ask(self.coordinator, "add_partitions_to_txn", 3,
                                            **{f"v3_and_below_{name}": value for name, value in fields.items()}))

    def produce_fields(self, topic, values, partition=0, **options):
        """Returns the fields of the next Produce, for a test that delays it. Takes the options of batch()."""
        records = batch(values, producer=(self.id, self.epoch, self.sequences[topic, partition]), transactional=True,
                        **options)
        return {"transactional_id": self.transactional_id, "acks": -1, "timeout_ms": 10000,
                "topic_data": [{"name": topic, "partition_data": [{"index": partition, "records": records}]}]}

    def produce(self, topic, values, partition=0, **options):
        """Sends a batch without AddPartitionsToTxn, and returns the answer for its partition."""
        answer = self.brokers.ask((topic, partition), "produce", self.versions["produce"],
                                  **self.produce_fields(topic, values, partition, **options))
        if first_error(answer) == 0:
            self.sequences[topic, partition] += len(values)
        return answer["responses"][0]["partition_responses"][0]

    def try_add_group(self, group):
        return first_error(self.brokers.ask(self.coordinator, "add_offsets_to_txn", 3, **self.identity, group_id=group))

    def try_commit_offset(self, group, topic, offset, partition=0, **member):
        """Sends TxnOffsetCommit without AddOffsetsToTxn."""
        return first_error(self.brokers.ask(
            (GROUP, group), "txn_offset_commit", self.versions["txn_offset_commit"], **self.identity, **member,
            group_id=group,
            topics=[{"name": topic, "partitions": [{"partition_index": partition, "committed_offset": offset}]}]))

    def try_end(self, commits):
        return self.take_epoch(self.brokers.ask(self.coordinator, "end_txn", self.versions["end_txn"], **self.identity,
                                                committed=commits))

    def init(self):
        succeed(self.try_init())
        return self

    def send(self, topic, values, partition=0, **options):
        """Writes a batch as the producer's protocol demands, and returns its offset."""
        if self.protocol == 1:
            succeed(self.try_add(topic, partition))
        answer = self.produce(topic, values, partition, **options)
        succeed(answer["error_code"])
        return answer["base_offset"]

    def send_offset(self, group, topic, offset, partition=0, **member):
        if self.protocol == 1:
            succeed(self.try_add_group(group))
        succeed(self.try_commit_offset(group, topic, offset, partition, **member))

    def commit(self):
        succeed(self.try_end(True))

    def abort(self):
        succeed(self.try_end(False))
