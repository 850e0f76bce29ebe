"""Plays the source of a mirror topic: builds the batches that a broker's log may hold, and sends them with MirrorAppend."""
import struct

from messages import batch, crc32c
from transactional import first_error, succeed

SOURCE = "cluster/topic"
TOPIC_RESOURCE, SET, DELETE = 2, 0, 1


def patched(data, code, position, *values):
    """Returns the batch with other fields in its header, and their checksum."""
    data = bytearray(data)
    struct.pack_into(code, data, position, *values)
    struct.pack_into(">I", data, 17, crc32c(bytes(data[21:])))
    return bytes(data)


def plain(offset, *values, **options):
    return batch(values, base_offset=offset, **options)


def spanning(data, offsets):
    """Returns the batch as if compaction had removed its last records."""
    return patched(data, ">i", 23, offsets - 1)


def transactional(offset, producer_id, *values, epoch=9, sequence=0, **options):
    return plain(offset, *values, producer=(producer_id, epoch, sequence), transactional=True, **options)


def marker(offset, producer_id, commits, epoch=9):
    value = struct.pack(">hi", 0, 1000)  # a coordinator's epoch that this cluster will not reach
    data = plain(offset, value, key=struct.pack(">hh", 0, commits), producer=(producer_id, epoch, -1))
    return patched(data, ">h", 21, 0x30)


def create(brokers, topic, configs=None, replication=-1):
    configs = [{"name": name, "value": str(value)} for name, value in {"mirror.source": SOURCE, **(configs or {})}.items()]
    succeed(first_error(brokers.ask_port(brokers.ports[0], "create_topics", 7, timeout_ms=60000, topics=[
        {"name": topic, "num_partitions": 1, "replication_factor": replication, "configs": configs}])))


def fields(topic, *batches, source=SOURCE, **partition):
    return {"timeout_ms": 10000, "topics": [
        {"name": topic, "source": source, "partitions": [{"records": b"".join(batches), **partition}]}]}


def try_append(brokers, topic, *batches, **options):
    """Returns the answer for the partition."""
    return brokers.ask((topic, 0), "mirror_append", 0, **fields(topic, *batches, **options))["topics"][0]["partitions"][0]


def append(brokers, topic, *batches, **options):
    """Returns the start and the end of the log."""
    answer = try_append(brokers, topic, *batches, **options)
    assert answer["error_code"] == 0, answer
    return answer["log_start_offset"], answer["end_offset"]


def alter(brokers, topic, operation, value=None):
    return first_error(brokers.ask((topic, 0), "incremental_alter_configs", 1, resources=[
        {"resource_type": TOPIC_RESOURCE, "resource_name": topic,
         "configs": [{"name": "mirror.source", "config_operation": operation, "value": value}]}]))


def promote(brokers, topic):
    succeed(alter(brokers, topic, DELETE))


def try_produce(brokers, topic, records):
    return brokers.ask((topic, 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
        {"name": topic, "partition_data": [{"records": records}]}])["responses"][0]["partition_responses"][0]


def read(brokers, topic, offset=0, **options):
    return {record.offset: record.value.decode() for record in brokers.records(topic, offset=offset, **options)}
