"""Writes logs of every shape that a reader may meet, each with a model of its records. See test_readers.py."""
import collections
import functools
import math
import random
import struct
import time

import mirrored
from cluster import wait_for
from messages import batch, sized, varint
from share_consumer import create_topic
from transactional import Producer, first_error, succeed

EARLIEST, EARLIEST_LOCAL = -2, -4
ZSTD = 4
DENSE_RECORDS = 990
STEP_MS = 3_600_000  # between the times of two offsets
FIRST_MS = int(time.time() * 1000) - 1000 * STEP_MS
HEADERS = {"cut\0key": "h"}  # librdkafka cuts this key, so the tool fetches the batch a second time
KEPT = {"retention.ms": "-1", "segment.ms": str(10000 * STEP_MS), "max.message.bytes": str(8 << 20)}

# state: "committed", which includes records outside of transactions, "aborted", "open" or "marker"
Entry = collections.namedtuple("Entry", "offset key value time_ms state")


def time_of(offset):
    return FIRST_MS + offset * STEP_MS


@functools.cache  # Python takes long for the checksum of a large batch
def batch_at(offset, key, values, **options):
    return batch(values, key=key, first_timestamp=time_of(offset), step_ms=STEP_MS, base_offset=offset, headers=HEADERS, **options)


class Log:
    """A topic with one partition, and the model of what it holds. The model never learns from a read."""

    def __init__(self, cluster, brokers, name):
        self.cluster, self.brokers, self.name = cluster, brokers, name
        self.entries = []
        self.start = self.end = 0
        self.is_mirror = self.is_archived = False
        self.open_producer = None

    # ---- The model ----

    @property
    def stable(self):
        """The last stable offset."""
        return next((each.offset for each in self.entries if each.state == "open"), self.end)

    def uncommitted(self):
        return [each for each in self.entries if each.state != "marker"]

    def committed(self):
        return [each for each in self.entries if each.state == "committed" and each.offset < self.stable]

    def offset_at(self, time_ms):
        """As in Kafka, a search by time also finds aborted records and markers."""
        return next((each.offset for each in self.entries if each.time_ms >= time_ms), -1)

    def middle_ms(self):
        """Returns a time between two records, in the middle of the committed ones."""
        records = self.committed()
        return records[len(records) // 2].time_ms - STEP_MS // 2

    # ---- Changes ----

    def create(self, configs=None):
        self.is_mirror = "mirror.source" in (configs or {})
        create_topic(self.brokers, self.name, configs=KEPT | (configs or {}))

    def configure(self, *configs):
        self.cluster.tool("topic", "configure", self.name, *configs)

    def note(self, key, values, state):
        self.entries += [Entry(offset, key, value, time_of(offset), state) for offset, value in enumerate(values, self.end)]
        self.end += len(values)

    def next_values(self):
        return tuple(b"value %d" % (self.end + i) for i in range(3))

    def write(self, key, values=None, **options):
        values = values or self.next_values()
        data = batch_at(self.end, key, values, **options)
        if self.is_mirror:
            mirrored.append(self.brokers, self.name, data)
        else:
            succeed(mirrored.try_produce(self.brokers, self.name, bytes(8) + data[8:])["error_code"])
        self.note(key, values, "committed")

    def producer(self, name):
        return Producer(self.brokers, f"{self.name}-{name}").init()

    def write_in(self, producer, outcome):
        key, values = outcome.encode(), self.next_values()
        producer.send(self.name, values, key=key, first_timestamp=time_of(self.end), step_ms=STEP_MS, headers=HEADERS)
        self.note(key, values, outcome)

    def finish(self, producer, commits):
        succeed(producer.try_end(commits))
        self.entries.append(Entry(self.end, None, None, math.inf, "marker"))  # has the broker's time
        self.end += 1
        wait_for(lambda: self.brokers.end_offset(self.name, committed=False) == self.end, "the marker")

    def trim(self, offset):
        self.cluster.tool("topic", "trim", self.name, "--before", offset)
        self.start, self.entries = offset, [each for each in self.entries if each.offset >= offset]

    def archive(self):
        self.configure("cleanup.policy=delete", "remote.storage.enable=true", "local.retention.ms=1")
        self.is_archived = True
        wait_for(lambda: list_offset(self.brokers, self.name, EARLIEST_LOCAL) == self.end, "all records to leave the disk")

    def empty_cache(self):
        """Is for a reader whose preparation has read the log."""
        if self.is_archived:
            assert not self.cluster.stop_all()
            self.cluster.start()
            self.archive()

    def make_writable(self):
        if self.is_mirror:
            mirrored.promote(self.brokers, self.name)
        self.configure("cleanup.policy=delete")

    def delete(self):
        if self.open_producer:
            self.open_producer.abort()
        delete_topic(self.brokers, self.name)


def list_offset(brokers, topic, timestamp, committed=False):
    answer = brokers.ask((topic, 0), "list_offsets", 11, replica_id=-1, isolation_level=int(committed), timeout_ms=30000,
                         topics=[{"name": topic, "partitions": [{"timestamp": timestamp}]}])
    succeed(first_error(answer))
    return answer["topics"][0]["partitions"][0]["offset"]


def delete_topic(brokers, name):
    """The topic need not exist."""
    assert first_error(brokers.ask_port(brokers.ports[0], "delete_topics", 5, topic_names=[name], timeout_ms=30000)) in (0, 3)


# ---- Shapes ----

def plain(log):
    log.create()
    for key in b"a", b"b", b"c":
        log.write(key, compress=key == b"b")


def predecessor(log):
    """Has other records than plain(), and fewer, so that a stale offset is valid in the next topic of its name."""
    log.create()
    log.write(b"old", (b"deleted",) * 4)


def compacted(log):
    """Batches lose some of their records, or all. The batches of a producer stay as empty ones, several in a row."""
    log.create({"segment.ms": "1", "min.cleanable.dirty.ratio": "0"})
    producer_id = log.brokers.ask((log.name, 0), "init_producer_id", 1, transactional_id=None)["producer_id"]
    for key in b"x", b"a", b"x", b"b":
        log.write(key, compress=key == b"a")
    for number in range(4):
        log.write(b"x", producer=(producer_id, 0, 3 * number))
    time.sleep(0.01)  # the next batch closes the segment
    log.write(b"end", (b"last",))
    log.configure("cleanup.policy=compact")
    log.entries = sorted({each.key: each for each in log.entries}.values())
    wait_for(lambda: len(log.brokers.records(log.name)) == len(log.entries), "the compaction")


def trimmed(log):
    """The log starts inside a compressed batch."""
    plain(log)
    log.trim(4)


def aborted(log):
    """Transactions overlap, a producer commits after its abort, and the log begins and ends with aborted records."""
    log.create()
    first, second = log.producer("first"), log.producer("second")
    for _ in range(2):
        log.write_in(first, "aborted")
        log.write_in(second, "committed")
    log.finish(first, commits=False)
    log.finish(second, commits=True)
    log.write_in(first, "committed")
    log.finish(first, commits=True)
    log.write_in(second, "aborted")
    log.finish(second, commits=False)


def aborted_trimmed(log):
    """The log starts inside an aborted transaction."""
    aborted(log)
    log.trim(1)


def open_transaction(log):
    plain(log)
    log.open_producer = log.producer("open")
    log.write_in(log.open_producer, "open")
    log.write(b"behind")


def mirrored_with_gaps(log):
    log.create({"mirror.source": mirrored.SOURCE})
    for gap, key in (5, b"a"), (1, b"b"), (700, b"c"):
        log.end += gap
        log.write(key)


@functools.cache
def noise(count, size):
    return tuple(random.Random(size + i).randbytes(size // 2).hex().encode() for i in range(count))


def large(log):
    """One batch exceeds the 1 MiB that readers ask for, and the log a chunk of the archive."""
    log.create()
    log.write(b"a", noise(2, 500_000))
    log.write(b"b", noise(3, 800_000))
    log.write(b"c", noise(200, 5000))


def compressible(log):
    """A batch of 20 kB unpacks to more than the 16 MiB that several readers in the broker allow themselves."""
    log.create()
    log.write(b"a")
    log.write(b"dense", tuple(b"%d" % i + b"z" * 900_000 for i in range(20)), compress=True)
    log.write(b"c")


def zstd_block(content, repeats=0, is_last=False):
    """Returns the content as a raw block, or one byte as a run (RFC 8878, 3.1.1.2)."""
    return ((repeats or len(content)) << 3 | bool(repeats) << 1 | is_last).to_bytes(3, "little") + content


@functools.cache
def gigabytes_batch():
    """Returns 270 kB that unpack to DENSE_RECORDS records of 8 MiB, and a small last one."""
    run_bytes, runs = 128 << 10, 64
    frame = struct.pack("<IBB", 0xfd2fb528, 0, 7 << 3)  # the magic number, no options, a window of 128 KiB
    for offset in range(DENSE_RECORDS):
        fields = b"\0" + varint(0) + varint(offset) + sized(b"k") + varint(runs * run_bytes - 1)
        # The last zero is the count of headers.
        frame += zstd_block(varint(len(fields) + runs * run_bytes) + fields) + runs * zstd_block(b"\0", run_bytes)
    last = b"\0" + varint(DENSE_RECORDS * STEP_MS) + varint(DENSE_RECORDS) + sized(b"k") + sized(b"last") + varint(0)
    data = batch_at(0, None, (b"",) * (DENSE_RECORDS + 1))[:61] + frame + zstd_block(sized(last), is_last=True)
    return mirrored.patched(mirrored.patched(data, ">i", 8, len(data) - 12), ">h", 21, ZSTD)


def gigabytes(log):
    """The log starts at the last record of a batch that no client could unpack in its memory.  Only a mirror can append it."""
    mirrored.create(log.brokers, log.name, KEPT)
    mirrored.append(log.brokers, log.name, gigabytes_batch())
    mirrored.promote(log.brokers, log.name)
    log.end = DENSE_RECORDS
    log.note(b"k", [b"last"], "committed")
    log.trim(DENSE_RECORDS)


def archived(shape):
    """The records are only in the archive, and nobody has read them from there."""
    def make(log):
        shape(log)
        log.archive()
    return make


# A reader meets the logs of a row one after the other, in topics of the same name.
SHAPES = {
    "made_anew": [predecessor, plain],
    "compacted": [compacted],
    "trimmed": [trimmed],
    "aborted": [aborted],
    "open_transaction": [open_transaction],
    "mirrored_with_gaps": [mirrored_with_gaps],
    "large": [large],
    "compressible": [compressible],
    "archived_large": [archived(large)],
    "archived_compacted": [archived(compacted)],
    "archived_aborted_trimmed": [archived(aborted_trimmed)],
}
