"""Holds our Protobuf against protoc, Square's Wire and Google's runtime for Python.  SEED chooses other schemas."""
import base64
import importlib
import json
import os
import pathlib
import pkgutil
import random
import subprocess
import sys

import google.type
import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from protobuf_generator import OPTIONS_FILE, Generator, fill

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "archive"))
import maven

SEED = int(os.environ.get("SEED", "1"))
FILES = 300


def request(schema, options=OPTIONS_FILE):
    return {"type": "PROTOBUF", "schema": schema, "references": [{"name": "options.proto", "schema": options}]}


def in_base64(descriptor):
    return base64.b64encode(descriptor.SerializeToString()).decode()


def write_files(folder, texts):
    for number, text in enumerate(texts):
        (folder / f"{number}.proto").write_text(text)
    return [f"{number}.proto" for number in range(len(texts))]


def protoc(folder, texts, *flags):
    """Returns the descriptors of all that the texts import, and then their own."""
    (folder / "options.proto").write_text(OPTIONS_FILE)
    subprocess.run(["protoc", "--include_imports", *flags, "-o", "set", *write_files(folder, texts)], cwd=folder, check=True)
    return list(descriptor_pb2.FileDescriptorSet.FromString((folder / "set").read_bytes()).file)


def messages_of(descriptors):
    """Yields the messages, and the map entries that shift the index of one."""
    for at, message in enumerate(descriptors):
        if not all(later.options.map_entry for later in descriptors[at:]):
            yield message
            yield from messages_of(message.nested_type)


def entries_last(file):
    """Returns a copy that counts as a text with map<,> does."""
    copy = descriptor_pb2.FileDescriptorProto.FromString(file.SerializeToString())
    for message in messages_of(copy.message_type):
        message.nested_type.sort(key=lambda inner: inner.options.map_entry)
    return copy


def with_placeholders(file):
    """Returns a copy in which an empty message holds the index of each map entry that a message follows."""
    copy = descriptor_pb2.FileDescriptorProto.FromString(file.SerializeToString())
    for message in messages_of(copy.message_type):
        nested = message.nested_type
        for at in range(len(nested)):
            if nested[at].options.map_entry:
                nested.add().CopyFrom(nested[at])
                nested[at].CopyFrom(descriptor_pb2.DescriptorProto(name=nested[at].name + "_"))
        at = sum(not inner.options.map_entry for inner in nested) - 1
        while at >= 0 and nested[at].name.endswith("Entry_"):
            del nested[at]
            at -= 1
    return copy


def served(response, name):
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(response["serialized"]))
    assert file.name == "default"
    file.name = name
    return file


@pytest.fixture(scope="module")
def texts():
    return [Generator(random.Random(SEED * 1_000_000 + number), f"shop.p{number}").file() for number in range(FILES)]


@pytest.fixture(scope="module")
def ours(probe, texts):
    responses = probe([request(text) for text in texts])
    assert [response["error"] for response in responses if "error" in response] == []
    return responses


@pytest.fixture(scope="module")
def compiled(tmp_path_factory, texts):
    return protoc(tmp_path_factory.mktemp("original"), texts)


@pytest.fixture(scope="module", params=["text", "descriptor"])
def registered(request, probe, ours, compiled):
    """Returns our responses to one form, and descriptors that count as its writer does."""
    if request.param == "text":
        return ours, [entries_last(file) for file in compiled]
    return of_descriptors(probe, compiled[-FILES:]), compiled


def of_descriptors(probe, files, options=OPTIONS_FILE):
    return probe([request(in_base64(file), options) for file in files])


def test_descriptors_of_protoc_print_as_their_texts_do_unless_they_count_differently(probe, texts, ours, compiled, tmp_path):
    options = in_base64(next(file for file in compiled if file.name == "options.proto"))
    with_comments = protoc(tmp_path, texts, "--include_source_info")[-FILES:]
    as_python_sends = [descriptor_pb2.FileDescriptorProto.FromString(file.SerializeToString()) for file in compiled[-FILES:]]
    for file in as_python_sends:
        for field in (field for message in messages_of(file.message_type) for field in message.field):
            if not field.json_name.startswith("J"):
                field.ClearField("json_name")
    for files in (with_comments, as_python_sends):
        alike = [entries_last(file) == file for file in files]
        assert set(alike) == {False, True}
        for theirs, own, is_alike, file in zip(of_descriptors(probe, files, options), ours, alike, compiled[-FILES:], strict=True):
            assert [theirs[form] == own[form] for form in ("plain", "normalized")] == [is_alike] * 2
            assert served(theirs, file.name) == served(own, file.name) == file


def test_protoc_compiles_our_text_to_the_same_descriptor_and_we_serialize_it(probe, ours, compiled, tmp_path):
    again = protoc(tmp_path, [response["plain"] for response in ours])[-FILES:]
    stored = probe([request(response["plain"]) for response in ours])
    for response, original, printed in zip(stored, compiled[-FILES:], again, strict=True):
        assert printed == entries_last(original), response["plain"]
        assert served(response, printed.name) == printed
    protoc(tmp_path, [response["normalized"] for response in ours])


def test_wire_finds_each_message_of_our_text_at_the_index_of_its_writer(registered, tmp_path):
    ours, compiled = registered
    target = maven.build("registry/wire") / "target"
    names = write_files(tmp_path, [response["plain"] for response in ours])
    lines = subprocess.run(["java", "-cp", f"{target}/classes:{target}/libraries/*", "Judge", *names], cwd=tmp_path,
                           stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()
    for line, file in zip(lines, compiled[-FILES:], strict=True):
        assert line.split() == [word for message in messages_of(with_placeholders(file).message_type)
                                for word in (message.name, *(f"{field.name}={field.number}" for field in message.field))]


def indexes_of(descriptor):
    """Returns the message indexes as Confluent's serializer for Python counts them."""
    path = []
    while descriptor is not None:
        outer = descriptor.containing_type
        siblings = outer.nested_types if outer else descriptor.file.message_types_by_name.values()
        path.insert(0, list(siblings).index(descriptor))
        descriptor = outer
    return bytes([0] if path == [0] else [2 * number for number in (len(path), *path)])


def check_records(probe, cases):
    """cases: pairs of a schema and a type of it."""
    rng = random.Random(SEED)
    messages, requests = [], []
    for schema, descriptor in cases:
        messages.append(message := message_factory.GetMessageClass(descriptor)())
        fill(message, rng)
        requests.append(request(schema) | {"decode": (indexes_of(descriptor) + message.SerializeToString()).hex(),
                                           "encode": json_format.MessageToJson(message), "message": descriptor.full_name})
    for message, asked, response in zip(messages, requests, probe(requests), strict=True):
        assert {"json", "payload"} <= response.keys(), (asked, response)
        assert json.loads(response["json"]) == json.loads(asked["encode"]), asked
        indexes, payload = indexes_of(message.DESCRIPTOR), bytes.fromhex(response["payload"])
        assert payload.startswith(indexes)
        assert message.FromString(payload[len(indexes):]) == message, asked


def test_records_equal_those_of_python(probe, registered):
    ours, compiled = registered
    pool = descriptor_pool.DescriptorPool()
    files = [pool.AddSerializedFile(file.SerializeToString()) for file in compiled][-FILES:]
    cases = [(response["plain"], message) for response, file in zip(ours, files, strict=True)
             for message in file.message_types_by_name.values()]
    for schema, message in cases:
        cases += [(schema, inner) for inner in message.nested_types if not inner.GetOptions().map_entry]
    assert len(cases) > 3 * FILES
    check_records(probe, cases)


def test_the_built_in_files_equal_those_of_google_and_confluent(probe):
    modules = [f"google.type.{module.name}" for module in pkgutil.iter_modules(google.type.__path__)]
    modules += [f"confluent_kafka.schema_registry.confluent.{name}_pb2" for name in ("meta", "type.decimal", "type.variant")]
    files = [importlib.import_module(name).DESCRIPTOR for name in modules]
    assert len(files) >= 20
    user = descriptor_pb2.FileDescriptorProto(name="user.proto", syntax="proto3", dependency=[file.name for file in files])
    holder = user.message_type.add(name="Holder")
    for file in files:
        for name, kind in (*file.message_types_by_name.items(), *file.enum_types_by_name.items()):
            number = len(holder.field) + 1
            holder.field.add(name=f"f{number}", number=number, label="LABEL_REPEATED", type_name=f".{kind.full_name}",
                             type="TYPE_MESSAGE" if name in file.message_types_by_name else "TYPE_ENUM")
    built = descriptor_pool.Default().AddSerializedFile(user.SerializeToString())
    check_records(probe, [(in_base64(user), built.message_types_by_name["Holder"])] * 100)
