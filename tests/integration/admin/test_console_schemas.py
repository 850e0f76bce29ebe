"""GET /v1/records decodes keys and values by the schemas of the registry."""
import base64
import json
import struct
import uuid

import pytest
from cluster import Cluster
from registry_api import Registry, record
from admin.test_console_routes import ask, edge, produce, read

ORDER = record("Order", number="long", item="string")
NOTE = 'syntax = "proto3"; message Other {} message Note { string text = 1; }'


def avro(*values):
    """Encodes numbers from 0 up and strings."""
    def number(value):
        return bytes([value]) if value < 128 else bytes([value & 127 | 128]) + number(value >> 7)
    return b"".join(number(2 * each) if isinstance(each, int) else number(2 * len(each)) + each.encode() for each in values)


def framed(schema_id, payload):
    return struct.pack(">bi", 0, schema_id) + payload


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("decoded"), size=1, tls=False, registry=True, console_open_changes=True)
    try:
        yield made.start()
    finally:
        made.end()


def search(broker, topic, **query):
    """Returns the offsets found in partition 0."""
    found, offset = [], "0"
    while True:
        page = read(broker, topic, offset=offset, **query)
        assert edge(page, "to") != offset
        found, offset = found + [each["offset"] for each in page["records"]], edge(page, "to")
        if offset == edge(page, "end_offset"):
            return found


def test_records_of_all_formats_are_decoded_or_say_why_not(cluster):
    broker = cluster.brokers[1]
    registry = Registry(broker)
    text, order = registry.register("mixed-key", '"string"'), registry.register("mixed-value", ORDER)
    document = registry.register("document", '{"type": "array"}', schemaType="JSON")
    note = registry.register("note", NOTE, schemaType="PROTOBUF")
    guid = registry.get(f"/schemas/ids/{note}")["guid"]
    cluster.create_topic("mixed", 1)
    produce(cluster, "mixed", [
        {"key": framed(text, avro("ann")), "value": framed(order, avro(48213, "rope"))},
        {"value": framed(document, b"[ 18446744073709551616 ]")},
        {"value": b"\x0a\x02hi", "headers": {"__value_schema_id": b"\1" + uuid.UUID(guid).bytes + avro(1, 1)}},
        {"value": framed(order, avro(1))}, {"value": framed(9999, b"")},
        {"key": struct.pack(">q", 7), "value": None, "headers": {"__value_schema_id": framed(order, b"")}}])
    records = read(broker, "mixed")["records"]
    values = [each["value"] for each in records]
    assert records[0]["key"]["decoded"] == {"text": '"ann"', "bytes": 5, "cut": False}
    assert [json.loads(value["decoded"]["text"]) for value in values[:3]] == [
        {"number": 48213, "item": "rope"}, [2**64], {"text": "hi"}]
    assert [value["schema"] for value in values[:5]] == [
        {"id": order, "type": "AVRO"}, {"id": document, "type": "JSON"}, {"guid": guid, "type": "PROTOBUF"},
        {"id": order, "type": "AVRO"}, {"id": 9999, "type": None}]
    assert all("base64" in value for value in values[:5])
    assert all(value["undecoded"] and "decoded" not in value for value in values[3:5])
    assert (values[5], "schema" in records[5]["key"]) == (None, False)
    assert read(broker, "mixed", bytes=4)["records"][0]["value"]["decoded"] == {"text": '{"nu', "bytes": 30, "cut": True}
    assert [search(broker, "mixed", **query) for query in (
        {"contains": "48213"}, {"key": "ann"}, {"key": '"ann"'}, {"key": "an"}, {"contains": '"hi"'})] == [[0], [0], [0], [], [2]]


def test_a_search_misses_nothing_behind_many_schemas(cluster):
    broker = cluster.brokers[1]
    order = Registry(broker).register("many-value", ORDER)
    cluster.create_topic("many", 1)
    produce(cluster, "many", [{"value": framed(9000 + n, b"")} for n in range(40)] + [{"value": framed(order, avro(777, ""))}])
    assert search(broker, "many", contains="777") == [40]
    assert "too many schemas" in read(broker, "many", offset=0)["records"][40]["value"]["undecoded"]


def test_a_message_is_sent_with_schemas_and_shown_as_it_was_typed(cluster):
    broker = cluster.brokers[1]
    note = Registry(broker).register("typed-key", NOTE, schemaType="PROTOBUF")
    price = Registry(broker).register("typed-value", '{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}')
    cluster.create_topic("typed", 1)
    assert read(broker, "typed")["records"] == []
    body = {"topic": "typed", "partition": "by_key", "key": '{"text":"hi"}', "key_schema_id": note, "key_message": "Note",
            "value": "12.50", "value_schema_id": price}
    changes = ({"value": "0.001"}, {"key_message": "Other"}, {"value_schema_id": 9999}, {"value_schema_id": 2**32 + price}, {})
    assert [ask(broker, "/v1/records", body | change).status for change in changes] == [400, 400, 400, 400, 201]
    [sent] = read(broker, "typed", readable="true")["records"]
    assert base64.b64decode(sent["value"]["base64"]) == framed(price, b"\x04\xe2")
    assert [sent[part]["decoded"]["text"] for part in ("key", "value")] == [body["key"], body["value"]]
    assert json.loads(read(broker, "typed")["records"][0]["value"]["decoded"]["text"]) == "\x04\xe2"
