"""The serializers and the registry client of confluent-kafka: makes the REGISTRY_CHECKS of checks.py."""
import datetime
import decimal
import functools
import json
import pathlib
import subprocess
import sys

import ledger_pb2
import order_pb2
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka import schema_registry as sr
from confluent_kafka.schema_registry import Schema, SchemaReference
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format, message_factory

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "report"))
from report import expect, expect_equal, run_checks  # noqa: E402

BOOTSTRAP, URLS, TOOL, PREFIX = sys.argv[1:]
SCHEMAS = pathlib.Path("../schemas")
CASES = json.loads((SCHEMAS / "cases.json").read_text())
IN_HEADER = {"schema.id.serializer": sr.header_schema_id_serializer}


def client(broker=0):
    """Returns a client with empty caches."""
    return sr.SchemaRegistryClient({"url": URLS.split(",")[broker]})


def tool(*words):
    done = subprocess.run([TOOL, "-b", BOOTSTRAP, *map(str, words)], capture_output=True, text=True, check=False)
    expect(done.returncode == 0, f"flotilla {words[0]}: {done.stderr}")
    return done.stdout


def new_topic(name):
    tool("topic", "create", f"{PREFIX}-{name}", "-p", 1)
    return f"{PREFIX}-{name}"


def refusal(call, *arguments, **named):
    try:
        call(*arguments, **named)
    except sr.SchemaRegistryError as error:
        return error.error_code
    return None


def record(*fields):
    return Schema(json.dumps({"type": "record", "name": "Item", "fields": [{"name": "id", "type": "long"}, *fields]}))


FIRST = record()
SECOND = record({"name": "colour", "type": "string", "default": "red"})
INCOMPATIBLE = record({"name": "weight", "type": "int"})


def message_class(case):
    return message_factory.GetMessageClass(order_pb2.DESCRIPTOR.pool.FindMessageTypeByName(case["message"]))


def schema_of(case, registry):
    """Returns the case's schema as its file has it, and registers the reference."""
    references = []
    if "uses" in case:
        used = case["uses"]["file"]  # the Protobuf serializer also takes the file's name as the subject
        registry.register_schema(used, Schema((SCHEMAS / used).read_text(), case["type"]))
        references.append(SchemaReference(case["uses"]["name"], used, 1))
    return Schema((SCHEMAS / case["file"]).read_text(), case["type"], references)


def serialize(case, context, config):
    registry = client()
    if case["type"] == "PROTOBUF":
        message = json_format.ParseDict(case["value"], message_class(case)())
        return ProtobufSerializer(message_class(case), registry, config)(message, context)
    if case["type"] == "JSON":
        return JSONSerializer(schema_of(case, registry), registry, conf=config)(case["value"], context)
    return AvroSerializer(registry, schema_of(case, registry), conf=config)(case["value"], context)


def write(case, topic, config=None):
    """Sends the case's value as key and as value. Returns the names of the headers."""
    headers = []
    key, value = (serialize(case, SerializationContext(topic, field, headers), config)
                  for field in (MessageField.KEY, MessageField.VALUE))
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "enable.idempotence": True})
    producer.produce(topic, value, key, headers=headers)
    expect_equal(producer.flush(60), 0, "records that were not sent")
    return [name for name, _ in headers]


def expect_record(case, topic):
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": topic, "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    message = consumer.poll(60)
    consumer.close()
    expect(message is not None and message.error() is None, f"no record in {topic}")
    for field, data in ((MessageField.KEY, message.key()), (MessageField.VALUE, message.value())):
        context = SerializationContext(topic, field, message.headers())
        if case["type"] == "PROTOBUF":
            found = json_format.MessageToDict(ProtobufDeserializer(message_class(case), None, client(1))(data, context))
        elif case["type"] == "JSON":
            found = JSONDeserializer(None, schema_registry_client=client(1))(data, context)
        else:
            found = AvroDeserializer(client(1))(data, context)
        expect_equal(found, case["value"], f"the {field} in {topic}")


def expect_id(case, topic, config, wanted):
    data = serialize(case, SerializationContext(topic, MessageField.VALUE), config | {"auto.register.schemas": False})
    expect_equal(int.from_bytes(data[:5], "big"), wanted, f"the id in {topic} with {config}")


def round_trip(kind):
    """A producer may register its schema, look it up, or take one of the registry."""
    for case in CASES:
        if case["type"] == kind:
            topic = new_topic(case["name"])
            write(case, topic)
            expect_record(case, topic)
            latest = client().get_latest_version(f"{topic}-value").schema_id
            expect_id(case, topic, {}, latest)
            if case["name"] != "protobuf-parcel":  # with these configs the client seeks only top-level messages
                expect_id(case, topic, {"use.latest.version": True}, latest)
                expect_id(case, topic, {"use.schema.id": latest}, latest)


def guid():
    for case in CASES:
        topic = new_topic(f"guid-{case['name']}")
        expect_equal(write(case, topic, IN_HEADER), ["__key_schema_id", "__value_schema_id"], "headers")
        expect_record(case, topic)


def stored(topic):
    return bytes.fromhex(tool("consume", topic, "--last", 1, "--encoding", "hex"))


def exchange_nested_messages():
    """The map in front of these messages counts in a descriptor and in Java's text, but not in the file."""
    for name in ("Paid", "Refunded"):
        kind, text = getattr(ledger_pb2.Ledger, name), f'{{"{name.lower()}":"5"}}'
        topic = new_topic(f"nested-{name}")
        context = SerializationContext(topic, MessageField.VALUE)
        message = json_format.Parse(text, kind())
        data = ProtobufSerializer(kind, client())(message, context)
        tool("produce", topic, "--encoding", "hex", "-v", data.hex())
        expect_equal(tool("consume", topic, "--decode", "-e").strip(), text, topic)
        for file in ("ledger_written.proto", "ledger.proto"):
            registered = json.loads(tool("schema", "register", f"{topic}-value", SCHEMAS / file, "-o", "json"))
            expect_equal(registered["version"], 1, f"the version of {file}")
            for schema, shares_id in ((registered["id"], "written" in file), (f"{topic}-value", True)):
                tool("produce", topic, "--schema", schema, "--message", f"Ledger.{name}", "-v", text)
                expect_equal(stored(topic)[:5] == data[:5], shares_id, f"whether {schema} of {file} shares the id")
                expect_equal(ProtobufDeserializer(kind, None, client(1))(stored(topic), context), message, file)


def exchange_logical_types():
    topic = new_topic("logical")
    text = '{"total":-12345678901234567890123.40,"day":"2024-02-29","at":"1969-07-20T20:17:40.000001Z"}'
    value = {"total": decimal.Decimal("-12345678901234567890123.40"), "day": datetime.date(2024, 2, 29),
             "at": datetime.datetime.fromisoformat("1969-07-20T20:17:40.000001+00:00")}
    data = AvroSerializer(client(), (SCHEMAS / "bill.avsc").read_text())(value, SerializationContext(topic, MessageField.VALUE))
    tool("produce", topic, "--schema", f"{topic}-value", "-v", text)
    expect_equal((stored(topic), tool("consume", topic, "--readable", "-e").strip()), (data, text), topic)


def consume():
    exchange_nested_messages()
    exchange_logical_types()
    for case in CASES:
        topic = new_topic(f"consume-{case['name']}")
        write(case, topic)
        write(case, topic, IN_HEADER)
        rows = [json.loads(line) for line in tool("consume", topic, "--decode", "-n", 2, "-o", "json").splitlines()]
        printed = case["value"] | case.get("printed", {})
        latest = client().get_latest_version(f"{topic}-value")
        expect_equal([(row["key"], row["value"], row["value_schema_id"]) for row in rows],
                     [(printed, printed, latest.schema_id), (printed, printed, latest.guid)], topic)


def produce():
    for case in CASES:
        topic = new_topic(f"produce-{case['name']}")
        references = []
        if "uses" in case:
            tool("schema", "register", f"{topic}-used", SCHEMAS / case["uses"]["file"])
            references = ["--reference", f"{case['uses']['name']}={topic}-used"]
        for part in ("key", "value"):
            tool("schema", "register", f"{topic}-{part}", SCHEMAS / case["file"], *references)
        text = json.dumps(case["value"] | case.get("printed", {}))
        messages = ["--message", case["message"], "--key-message", case["message"]] if "message" in case else []
        tool("produce", topic, "--key-schema", f"{topic}-key", "--schema", f"{topic}-value", "-k", text, "-v", text,
             *messages)
        expect_record(case, topic)


def look_up():
    subject = f"{PREFIX}/look up"
    given = client().register_schema_full_response(subject, FIRST, normalize_schemas=True)
    respelled = Schema('{"fields": [{"type": {"type": "long"}, "name": "id"}],\n "name": "Item", "type": "record"}')
    found = client(1).lookup_schema(subject, respelled, normalize_schemas=True)
    expect_equal((found.schema_id, found.guid, found.subject, found.version), (given.schema_id, given.guid, subject, 1),
                 "the look-up")
    for schema in (client(2).get_schema(given.schema_id, "another-value"), client(2).get_schema_by_guid(given.guid)):
        expect_equal(json.loads(schema.schema_str), json.loads(FIRST.schema_str), "the schema")
    expect_equal([refusal(client().lookup_schema, subject, SECOND), refusal(client().lookup_schema, "none", FIRST),
                  refusal(client().get_schema, 999999), refusal(client().get_version, subject, 2),
                  refusal(client().register_schema, subject, Schema('{"type": "none"}'))],
                 [40403, 40401, 40403, 40402, 42201], "error codes")
    for case in CASES:  # a serializer prints the schema in its own way, and sends Protobuf as a descriptor
        topic = f"{PREFIX}-text-{case['name']}"
        expect_id(case, topic, {}, client().register_schema(f"{topic}-value", schema_of(case, client())))


def evolution():
    context = SerializationContext(f"{PREFIX}-evolution", MessageField.VALUE)
    subject = f"{context.topic}-value"
    registry = client()
    expect(registry.test_compatibility_all_versions(subject, FIRST), "a new subject takes every schema")
    old = AvroSerializer(registry, FIRST)({"id": 7}, context)
    expect_equal([registry.test_compatibility(subject, SECOND),
                  registry.test_compatibility(subject, INCOMPATIBLE, 1, verbose=True),
                  registry.test_compatibility_all_versions(subject, INCOMPATIBLE)], [True, False, False], "verdicts")
    expect_equal(refusal(registry.register_schema, subject, INCOMPATIBLE), 409, "the error code")
    registry.register_schema(subject, SECOND)
    expect_equal(AvroDeserializer(client(1), conf={"use.latest.version": True})(old, context),
                 {"id": 7, "colour": "red"}, "an old record in the latest schema")


def listing():
    registry = client()
    first, second = f"{PREFIX}-listing-a", f"{PREFIX}-listing-b"
    only_here = record({"name": "listed", "type": "int", "default": 0})
    registry.register_schema(first, FIRST)
    shared = registry.register_schema(first, only_here)
    expect_equal(registry.register_schema(second, only_here), shared, "the id in a second subject")
    user = registry.register_schema(f"{PREFIX}-user",
                                    Schema('["null", "Item"]', "AVRO", [SchemaReference("Item", first, 2)]))
    expect_equal(registry.get_subjects(f"{PREFIX}-listing"), [first, second], "subjects")
    expect_equal(registry.get_subjects(f"{PREFIX}-listing", offset=1, limit=1), [second], "a page of subjects")
    expect_equal(registry.get_versions(first), [1, 2], "versions")
    expect_equal(registry.get_subjects_by_schema_id(shared), [first, second], "subjects of an id")
    expect_equal([(use.subject, use.version) for use in registry.get_schema_versions(shared)],
                 [(first, 2), (second, 1)], "versions of an id")
    expect_equal(registry.get_referenced_by(first), [user], "referenced by")
    expect_equal(refusal(registry.delete_version, first, 2), 42206, "deleting a referenced version")
    expect_equal(sorted(registry.get_schema_types()), ["AVRO", "JSON", "PROTOBUF"], "types")
    expect_equal(registry.get_contexts(), ["."], "contexts")


def configs():
    registry = client()
    subject = f"{PREFIX}-configs"
    strictest = sr.ConfigCompatibilityLevel.FULL_TRANSITIVE
    registry.register_schema(subject, FIRST)
    expect_equal((registry.get_compatibility(), refusal(registry.get_compatibility, subject)), ("BACKWARD", 40408),
                 "at first")
    registry.set_compatibility(subject, "none")
    expect_equal(client(1).get_compatibility(subject), "NONE", "the level")
    registry.register_schema(subject, INCOMPATIBLE)
    registry.set_config(subject, sr.ServerConfig(compatibility=strictest))
    expect_equal(registry.get_config(subject).compatibility_level, strictest, "the config")
    expect_equal(refusal(registry.set_compatibility, subject, "sideways"), 42203, "an unknown level")
    expect_equal(registry.delete_config(subject).compatibility_level, strictest, "the deleted config")
    expect_equal(refusal(registry.get_config, subject), 40408, "at last")


def deletion():
    registry = client()
    subject = f"{PREFIX}-deletion"
    given = registry.register_schema(subject, record({"name": "deleted", "type": "int", "default": 0}))
    registry.register_schema(subject, SECOND)
    expect_equal(refusal(registry.delete_version, subject, 1, permanent=True), 40407, "permanently at once")
    expect_equal(registry.delete_version(subject, 1), 1, "the deleted version")
    expect_equal((registry.get_versions(subject), registry.get_versions(subject, deleted=True)), ([2], [1, 2]),
                 "versions")
    expect_equal(client(1).lookup_schema(subject, client(1).get_schema(given), deleted=True).version, 1, "the look-up")
    registry.delete_version(subject, 1, permanent=True)
    expect_equal(registry.delete_subject(subject), [2], "the deleted subject")
    expect_equal((registry.get_subjects(subject), registry.get_subjects(subject, deleted=True)), ([], [subject]),
                 "subjects")
    expect_equal(registry.delete_subject(subject, permanent=True), [2], "permanently")
    expect_equal(refusal(registry.get_versions, subject, deleted=True), 40401, "at last")


def modes():
    registry = client()
    subject = f"{PREFIX}-modes"
    registry.register_schema(subject, FIRST)
    expect_equal((registry.get_global_mode(), registry.update_mode(subject, "READONLY")), ("READWRITE", "READONLY"),
                 "modes")
    expect_equal(refusal(client(1).register_schema, subject, SECOND), 42205, "registering in READONLY")
    expect_equal(refusal(registry.update_mode, subject, "IMPORT"), 42205, "IMPORT for a subject with versions")
    registry.update_mode(subject, "IMPORT", force=True)
    expect_equal((client(1).get_mode(subject), registry.delete_mode(subject)), ("IMPORT", "IMPORT"), "the forced mode")
    registry.register_schema(subject, SECOND)


CHECKS = [
    *((kind.lower(), functools.partial(round_trip, kind)) for kind in ("AVRO", "JSON", "PROTOBUF")),
    *((check.__name__, check) for check in (
        guid, consume, produce, look_up, evolution, listing, configs, deletion, modes)),
]

if __name__ == "__main__":
    sys.exit(1 if run_checks(CHECKS) else 0)
