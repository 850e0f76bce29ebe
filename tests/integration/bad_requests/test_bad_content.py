"""Sends well-formed requests with bad names, bad batches, or at the wrong time."""
import struct

import pytest

from cluster import Cluster
from messages import Client, batch, crc32c, varint
from protocol import frame, request
from records.test_pitfalls import fetch_one, wait_for_coordinator
from transactional import Brokers, Producer, first_error

INVALID_TOPIC, UNKNOWN_MEMBER, INVALID_REQUEST, UNSUPPORTED_COMPRESSION, INVALID_RECORD = 17, 25, 42, 76, 87
NOT_COORDINATOR = 16
GZIP, SNAPPY, LZ4, ZSTD = 1, 2, 3, 4
NOT_ENOUGH_REPLICAS = 19
MIB = 1 << 20
RECORD = batch(["x"])[61:]
ZSTD_MAGIC = struct.pack("<I", 0xFD2FB528)


@pytest.fixture(scope="module")
def single(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("content"), size=1, tls=False, shards=1, offsets_topic_partitions=1,
                      group_initial_rebalance_delay_ms=0)
    try:
        cluster.start().create_topic("work")
        yield cluster
    finally:
        cluster.end()


@pytest.fixture
def client(single):
    with Client(single.brokers[1].kafka_port) as client:
        yield client


def batch_of(body, codec=0):
    """Builds a batch that claims one record, with a right checksum over any body."""
    checked = struct.pack(">h", codec) + batch(["x"])[23:61] + body
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def zstd_frame(header, content):
    """Builds a frame whose only block is not compressed (RFC 8878)."""
    return ZSTD_MAGIC + header + (len(content) << 3 | 1).to_bytes(3, "little") + content


def produce_to_each(client, topic, records, count):
    answer = client.ask("produce", 9, acks=-1, timeout_ms=60000, topic_data=[
        {"name": topic, "partition_data": [{"index": index, "records": records} for index in range(count)]}])
    return [partition["error_code"] for partition in answer["responses"][0]["partition_responses"]]


# ---- Names ----

def test_names_of_topics_never_reach_the_file_system(single, client):
    names = ["CON", "-rf", ".deleted", "../../outside"]
    answer = client.ask("create_topics", 4, timeout_ms=60000, topics=[
        {"name": name, "num_partitions": 1, "replication_factor": 1} for name in names])
    assert [topic["error_code"] for topic in answer["topics"]] == [0, 0, 0, INVALID_TOPIC]
    for name in names[:3]:
        assert client.produce(name, batch(["x"]))["error_code"] == 0
    files = " ".join(path.name for path in single.directory.rglob("*"))
    assert not [name for name in [*names, "outside"] if name in files]


def test_a_topic_name_that_is_not_utf_8_is_refused(client):
    client.post("create_topics", 0, topics=[{"name": b"a\xff\xc0", "num_partitions": 1, "replication_factor": 1}])
    assert client.read_frame().endswith(struct.pack(">h", INVALID_TOPIC))


@pytest.mark.parametrize("group", [b"a\xff\xc0", b'a"} 1\r\nforged 1\n\x1b[2J'])
def test_ids_of_groups_are_bytes_and_forge_no_line(single, client, group):
    wait_for_coordinator(client, "any")
    client.post("join_group", 5, group_id=group, group_instance_id=group, session_timeout_ms=10000,
                rebalance_timeout_ms=10000, protocol_type="consumer", protocols=[{"name": "range"}])
    assert client.read_frame()[8:10] == b"\0\0"
    client.post("list_groups", 3, wants_exact_ids=True)
    assert group in client.read_frame()
    broker = single.brokers[1]
    for text in broker.log_path.read_bytes().decode(), broker.get("/metrics"), single.tool("group", "list").stdout:
        assert "\nforged" not in text
        assert "\x1b" not in text


def test_an_id_that_is_not_utf_8_spoils_no_listing(make_cluster):
    cluster = make_cluster(size=1, offsets_topic_partitions=1, transaction_topic_partitions=1).start()
    cluster.create_topic("work")
    client = Client(cluster.brokers[1].kafka_port)
    wait_for_coordinator(client, "any")
    Producer(Brokers.of(cluster), "plain").init()
    for name in b"caf\xe9", "café\u2028":
        assert not first_error(client.ask("offset_commit", 2, group_id=name, generation_id_or_member_epoch=-1, topics=[
            {"name": "work", "partitions": [{"partition_index": 0, "committed_offset": 0}]}]))
        assert not first_error(client.ask("init_producer_id", 0, transactional_id=name, transaction_timeout_ms=1000))
    assert {group["group_id"] for group in client.ask("list_groups", 0)["groups"]} == {"caf?", "café\u2028"}
    assert {row["transactional_id"] for row in client.ask("list_transactions", 0)["transaction_states"]} == {
        "caf?", "café\u2028", "plain"}
    client.client_id = b"caf\xe9"
    assert not first_error(client.ask("join_group", 2, group_id="good", session_timeout_ms=60000, rebalance_timeout_ms=60000,
                                      protocol_type="consumer", protocols=[{"name": "range"}]))
    assert client.ask("describe_groups", 0, groups=["good"])["groups"][0]["members"][0]["client_id"] == "caf?"
    assert "caf\\xe9" in cluster.tool("group", "list", "-o", "table").stdout
    assert "caf\\xe9" in cluster.tool("transaction", "list", "-o", "table").stdout


def test_a_topic_named_twice_gets_no_partitions(client):
    answer = client.ask("create_partitions", 1, timeout_ms=10000, topics=[
        {"name": "work", "count": count, "assignments": None} for count in (2, 3)])
    assert {result["error_code"] for result in answer["results"]} == {INVALID_REQUEST}
    assert len(client.ask("metadata", 4, topics=[{"name": "work"}])["topics"][0]["partitions"]) == 1


# ---- Batches ----

@pytest.mark.parametrize("records", [
    pytest.param(batch(["x"]) * 2, id="two_batches"),
    pytest.param(batch(["x"], producer=(5, 0, -1)), id="producer_without_sequence"),
    pytest.param(batch_of(b"\x80" * 5 + RECORD), id="varint_of_6_bytes"),
    pytest.param(batch_of(varint(17) + b"\0" + b"\x80" * 10 + RECORD[2:]), id="varlong_of_11_bytes"),
    pytest.param(batch_of(b"\x80"), id="cut_varint"),
    pytest.param(batch_of(zstd_frame(b"\x01\0\x07", RECORD), ZSTD), id="zstd_dictionary"),
    pytest.param(batch_of(zstd_frame(b"\0\xa8", RECORD), ZSTD), id="zstd_window_of_2_gib"),
    pytest.param(batch_of(b"\x80\x80\x80\x08" + bytes([len(RECORD) - 1 << 2]) + RECORD, SNAPPY),
                 id="snappy_claims_16_mib"),
    pytest.param(batch_of(b"\xff\xff\xff\xff\x07" + bytes([len(RECORD) - 1 << 2]) + RECORD, SNAPPY),
                 id="snappy_claims_2_gib"),
    pytest.param(batch_of(b"\x04\x22\x4d\x18\x60\x40\x82" + b"\xff\xff\xff\x7f" + RECORD, LZ4), id="lz4_claims_2_gib"),
])
def test_an_invalid_batch_is_refused_and_takes_no_offset(client, records):
    before = client.produce("work", batch_of(RECORD))["base_offset"]
    assert client.produce("work", records)["error_code"] == INVALID_RECORD
    assert client.produce("work", batch_of(RECORD))["base_offset"] == before + 1


def test_zstd_needs_produce_version_7(client):
    records = batch_of(zstd_frame(b"\0\0", RECORD), ZSTD)
    assert client.produce("work", records, version=6)["error_code"] == UNSUPPORTED_COMPRESSION
    assert client.produce("work", records, version=7)["error_code"] == 0


def test_a_batch_larger_than_a_segment_is_stored_whole(single, client):
    single.create_topic("narrow", config="segment.bytes=16384")
    assert client.produce("narrow", batch([b"v" * 40000]))["error_code"] == 0
    assert b"v" * 40000 in fetch_one(client, "narrow")["records"]


def test_the_search_for_keys_spares_no_batch_of_a_request(single, client):
    single.create_topic("keyed", partitions=6, config="cleanup.policy=compact")
    keyless = batch([bytes(16 * MIB)], compress=True)
    assert produce_to_each(client, "keyed", keyless, 6) == [INVALID_RECORD] * 4 + [NOT_ENOUGH_REPLICAS] * 2


def test_a_request_is_read_and_recompressed_up_to_64_mib(single, client):
    single.create_topic("repacked", partitions=6, config="compression.type=lz4")
    assert produce_to_each(client, "repacked", batch([bytes(16 * MIB)], compress=True), 6) == [0] * 4 + [NOT_ENOUGH_REPLICAS] * 2
    answer = client.ask("fetch", 4, replica_id=-1, topics=[{"topic": "repacked", "partitions": [
        {"partition": index, "partition_max_bytes": MIB} for index in range(4)]}])
    assert [data["records"][22] & 7 for data in answer["responses"][0]["partitions"]] == [LZ4] * 4


# ---- The wrong time ----

@pytest.mark.parametrize("name", ["sync_group", "heartbeat", "leave_group"])
def test_a_member_that_never_joined_is_unknown(client, name):
    wait_for_coordinator(client, "any")
    assert client.ask(name, 1, group_id="never", member_id="m")["error_code"] == UNKNOWN_MEMBER


@pytest.mark.parametrize(("transactional_id", "error"), [("", INVALID_REQUEST), ("t", NOT_COORDINATOR)])
def test_only_its_coordinator_gives_a_transactional_producer_an_id(client, transactional_id, error):
    answer = client.ask("init_producer_id", 1, transactional_id=transactional_id, transaction_timeout_ms=2**31 - 1)
    assert (answer["error_code"], answer["producer_id"]) == (error, -1)


@pytest.mark.parametrize("key", [38, 83, 93],
                         ids=["CreateDelegationToken", "InitializeShareGroupState", "StreamsGroupTopologyDescriptionUpdate"])
def test_a_request_that_is_not_offered_closes_the_connection(client, key):
    assert key not in [offered["api_key"] for offered in client.ask("api_versions", 0)["api_keys"]]
    client.send(frame(request(key, 0)))
    assert client.is_closed()
