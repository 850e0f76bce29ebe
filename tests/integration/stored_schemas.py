"""Leaves every kind of record of the schema registry and a validated topic in a cluster, and checks that all is there."""
import json

from messages import batch
from registry_api import Registry
from share_consumer import create_topic
from transactional import Brokers, first_error

INVALID_RECORD = 87
VALIDATED = {"confluent.value.schema.validation": "true", "retention.ms": "-1"}
PROTOBUF = 'syntax = "proto3";\nmessage Order {\n  string id = 1;\n}\n'
IDS_OF_A_LAYER = 8  # the last one is deleted for good
RESERVED_IDS = 100  # of a layer, from format 12 on
METADATA = {"properties": {"owner": "büro"}, "tags": {"**.name": ["PII"]}}
OPTIONS = {"normalize": True, "compatibilityPolicy": "LENIENT"}


def record(name, *fields, **properties):
    return {"schema": json.dumps({"type": "record", "name": name, **properties, "fields": list(fields)}, separators=(",", ":"))}


def versions_of(layer):
    """Returns subjects and schemas, in the order of their ids. The padding makes a stop write a snapshot."""
    part = layer.replace("-", "_")
    whole = {**record("Whole", {"name": "part", "type": part}), "references": [{"name": part, "subject": f"{layer}.part", "version": 1}]}
    return [(f"{layer}.valid-value", record(part, doc="deleted")),
            (f"{layer}.valid-value", record(part, doc="ünïcode 漢字")),
            (f"{layer}.part", record(part, doc="x" * 600_000)),
            (f"{layer}.part", record(part, doc="y" * 600_000)),
            (f"{layer}.whole", whole),
            (f"{layer}.json", {"schemaType": "JSON", "schema": json.dumps({"title": layer}, separators=(",", ":"))}),
            (f"{layer}.protobuf", {"schemaType": "PROTOBUF", "schema": PROTOBUF.replace("Order", part)}),
            (f"{layer}.gone", record(part, doc="gone"))]


def ask(cluster, method, path, body=None):
    return Registry(cluster.brokers[1]).ok(method, path, body)


def delete(cluster, path):
    """A deletion that is repeated after a timeout finds its work done."""
    assert Registry(cluster.brokers[1]).code("DELETE", f"/subjects/{path}") in {200, 40401, 40404, 40406}


def register(cluster, subject, schema):
    return ask(cluster, "POST", f"/subjects/{subject}/versions", schema)["id"]


def framed(number, payload=b""):
    return b"\0" + number.to_bytes(4) + payload


def produce(brokers, topic, records):
    """Returns the first answer that is not retriable."""
    answer = brokers.ask((topic, 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
        {"name": topic, "partition_data": [{"index": 0, "records": records}]}])
    return answer["responses"][0]["partition_responses"][0]


def fill(cluster, layer, first_id):
    ids = [register(cluster, subject, schema) for subject, schema in versions_of(layer)]
    assert ids == list(range(first_id, first_id + IDS_OF_A_LAYER))
    create_topic(Brokers.of(cluster), f"{layer}.valid", configs=VALIDATED)
    assert not first_error(produce(Brokers.of(cluster), f"{layer}.valid", batch([framed(ids[0]), framed(ids[1])])))
    for path in (f"{layer}.valid-value/versions/1", f"{layer}.json", f"{layer}.gone", f"{layer}.gone?permanent=true"):
        delete(cluster, path)
    ask(cluster, "PUT", f"/config/{layer}.part", {"compatibility": "FULL_TRANSITIVE"})
    ask(cluster, "PUT", f"/mode/{layer}.whole", {"mode": "READONLY"})


def check(cluster, layer, first_id):
    for number, (subject, schema) in enumerate(versions_of(layer)[:-1], first_id):
        assert ask(cluster, "POST", f"/subjects/{subject}?deleted=true", schema)["id"] == number
    assert ask(cluster, "GET", f"/schemas/ids/{first_id + 1}")["schema"] == json.dumps(
        json.loads(versions_of(layer)[1][1]["schema"]), separators=(",", ":"), ensure_ascii=False)
    assert ask(cluster, "GET", f"/subjects?subjectPrefix={layer}") == [
        f"{layer}.{name}" for name in ("part", "protobuf", "valid-value", "whole")]
    assert ask(cluster, "GET", f"/subjects/{layer}.part/versions/1/referencedby") == [first_id + 4]
    assert ask(cluster, "GET", f"/config/{layer}.part")["compatibilityLevel"] == "FULL_TRANSITIVE"
    assert ask(cluster, "GET", f"/mode/{layer}.whole")["mode"] == "READONLY"
    brokers, topic = Brokers.of(cluster), f"{layer}.valid"
    assert produce(brokers, topic, batch([framed(first_id)]))["error_code"] == INVALID_RECORD
    assert produce(brokers, topic, batch([framed(first_id + 1)]))["error_code"] == 0
    assert [each.value for each in brokers.records(topic)][:2] == [framed(first_id), framed(first_id + 1)]


def fill_extended(cluster, layer, first_id):
    """Adds the records of format 12. Returns the next id."""
    register(cluster, f"tagged.{layer}", record("Tagged", doc=layer) | {"metadata": METADATA})
    ask(cluster, "PUT", f"/config/tagged.{layer}", OPTIONS)
    return ask(cluster, "PUT", "/import", {"maxId": first_id + RESERVED_IDS - 1})["maxId"] + 1


def check_extended(cluster, layer):
    assert ask(cluster, "POST", f"/subjects/tagged.{layer}", record("Tagged", doc=layer))["metadata"] == METADATA
    assert ask(cluster, "GET", f"/config/tagged.{layer}") == OPTIONS


def fill_layer(cluster, layer, first_id):
    """Returns the next id."""
    fill(cluster, layer, first_id)
    return fill_extended(cluster, layer, first_id)


def check_next_id(cluster, layers):
    assert register(cluster, "next", record("Next")) == layers * IDS_OF_A_LAYER + 1


def check_snapshots(cluster):
    for number, report in cluster.groups("_schemas")[0].items():
        assert (cluster.brokers[number].directory / f"groups/{report['group']}/snapshot").exists(), number
