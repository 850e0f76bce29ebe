"""The schema registry's REST API: its routes, parameters, error codes and limits."""
import base64
import concurrent.futures
import hashlib
import json
import pathlib
import re
import uuid

import pytest
from cluster import Cluster
from registry_api import Registry, quoted, record

ROOT = pathlib.Path(__file__).resolve().parents[3]
NUMBER = record(n="int")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("registry"), tls=False, registry=True)
    try:
        yield cluster.start()
    finally:
        cluster.end()


@pytest.fixture
def api(cluster):
    return Registry(cluster.brokers[1])


@pytest.fixture
def subject(topic_name):
    return topic_name + "-value"


@pytest.fixture
def own(request):
    """Returns a schema that only this test has."""
    return record(re.sub(r"\W", "_", request.node.name), n="int")


def reference(name, subject, version=1):
    return {"name": name, "subject": subject, "version": version}


def test_every_broker_knows_a_new_id_at_once(cluster, api, subject):
    api.ok("PUT", f"/config/{subject}", {"compatibility": "NONE"})
    others = [Registry(cluster.brokers[number]) for number in (2, 3)]
    last = api.register(subject, record("First"))
    for number in range(10):
        assert [other.code("GET", f"/schemas/ids/{last + 1}") for other in others] == [40403, 40403]
        assert api.register(subject, record(f"Next{number}")) == (last := last + 1)
        assert [other.get(f"/schemas/ids/{last}")["schema"] for other in others] == [record(f"Next{number}")] * 2


def test_a_schema_is_found_by_every_route(api, subject, own):
    made = api.ok("POST", f"/subjects/{subject}/versions", {"schema": json.dumps(json.loads(own), indent=2), "references": []})
    guid = str(uuid.UUID(bytes=hashlib.md5(own.encode(), usedforsecurity=False).digest()))
    assert made == {"id": made["id"], "guid": guid, "version": 1}
    schema = {"id": made["id"], "guid": guid, "schemaType": "AVRO", "schema": own}
    version = {"subject": subject, "version": 1, **schema}
    by_id = f"/schemas/ids/{made['id']}"
    for path in (by_id, f"{by_id}/?subject=other-value", f"{by_id}?subject=&format=serialized", f"/schemas/guids/{guid.upper()}"):
        assert api.get(path) == schema
    for name in ("1", "latest", "-1"):
        assert api.get(f"/subjects/{subject}/versions/{name}") == version
    assert api.get(f"/contexts/./subjects/:.:{subject}/versions/1") == version
    assert api.ok("POST", f"/subjects/{subject}", {"schema": own}) == version
    assert api.send("GET", f"{by_id}/schema") == api.send("GET", f"/subjects/{subject}/versions/1/schema") == (200, own)
    assert api.get(f"/schemas/guids/{guid}/ids") == [{"context": ".", "id": made["id"]}]
    assert api.register(subject, own) == api.register(f"{subject}2", own) == made["id"]
    assert api.get(f"{by_id}/subjects") == [subject, f"{subject}2"]
    assert api.get(f"{by_id}/versions") == [{"subject": subject, "version": 1}, {"subject": f"{subject}2", "version": 1}]
    assert api.get(f"/schemas?subjectPrefix={subject}&limit=1") == [version]


def test_the_registry_describes_itself(cluster, api):
    assert [api.get(path) for path in ("/", "/contexts", "/schemas/types")] == [{}, ["."], ["AVRO", "JSON", "PROTOBUF"]]
    assert api.get("/v1/metadata/id")["scope"]["clusters"]["kafka-cluster"] == cluster.brokers[1].status("/v1/cluster")["cluster_id"]
    assert (api.get("/config"), api.get("/mode")) == ({"compatibilityLevel": "BACKWARD"}, {"mode": "READWRITE"})


@pytest.mark.parametrize("name", ["dir/a b+c%2F?.proto", "schön", "x" * 1024])
def test_a_subject_may_have_any_name(api, name):
    api.register(name, NUMBER)
    assert api.get(f"/subjects/{quoted(name)}/versions/1")["subject"] == name
    assert api.get(f"/subjects?subjectPrefix={quoted(name)}") == [name]


def test_listings_take_a_prefix_an_offset_and_a_limit(api, subject):
    names = [f"{subject}{number}" for number in range(4)]
    for name in names:
        api.register(name, NUMBER)
    api.register(names[0], record(n="long"))
    listed = f"/subjects?subjectPrefix={subject}"
    assert api.get(f"{listed}&offset=0&limit=-1") == api.get(f"/subjects?subjectPrefix=:*:{subject}") == names
    assert [api.get(f"{listed}&{query}") for query in ("offset=1&limit=2", "offset=9", "limit=0")] == [names[1:3], [], []]
    assert api.get(f"/subjects/{names[0]}/versions?offset=1") == [2]
    for query, versions in (("", [1, 2]), ("&latestOnly=True", [2])):
        assert [each["version"] for each in api.get(f"/schemas?subjectPrefix={names[0]}{query}")] == versions


def test_long_texts_are_listed_and_compared_over_several_pages(api, subject):
    api.ok("PUT", f"/config/{subject}", {"compatibility": "NONE"})
    texts = [record(n=kind, text=("string", letter * 600_000)) for letter, kind in zip("abcd", ["int", "int", "int", "string"], strict=True)]
    for text in texts:
        api.register(subject, text)
    assert [each["schema"] for each in api.get(f"/schemas?subjectPrefix={subject}")] == texts
    api.ok("PUT", f"/config/{subject}", {"compatibility": "BACKWARD_TRANSITIVE"})
    assert "version 4" in api.ask("POST", f"/subjects/{subject}/versions", {"schema": NUMBER})[1]["message"]


# Version 1 has the int a.  Version 2 has the int b too, with a default; its a has a default.
CHANGES = {
    "harmless": (record(a=("int", 0), c=("int", 0)), {"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"}),
    "needs b": (record(a="int", b="int"), {"BACKWARD", "FORWARD", "FORWARD_TRANSITIVE", "FULL"}),
    "lacks a": (record(b=("int", 0)), {"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FULL"}),
    "widens a": (record(a="long"), {"BACKWARD", "BACKWARD_TRANSITIVE"}),
    "needs c": (record(a="int", c="int"), {"FORWARD", "FORWARD_TRANSITIVE"}),
}


@pytest.mark.parametrize("level", ["NONE", *sorted(CHANGES["harmless"][1])])
def test_each_level_judges_checks_and_registrations_alike(api, subject, level):
    for number, (change, (schema, levels)) in enumerate(CHANGES.items()):
        name = f"{subject}{number}"
        assert api.ok("PUT", f"/config/{name}", {"compatibility": level.lower()}) == {"compatibility": level}
        api.register(name, record(a="int"))
        api.register(name, record(a=("int", 0), b=("int", 0)))
        passes = level == "NONE" or level in levels
        assert api.ok("POST", f"/compatibility/subjects/{name}/versions", {"schema": schema}) == {"is_compatible": passes}, change
        assert api.code("POST", f"/subjects/{name}/versions", {"schema": schema}) == (200 if passes else 409), change


def test_a_refusal_names_the_version_and_the_field(api, subject):
    check = f"/compatibility/subjects/{subject}/versions"
    new = {"schema": record(n="int", price="int")}
    assert api.ok("POST", check + "?verbose=true", new) == {"is_compatible": True, "messages": []}
    assert api.ok("POST", check + "/latest", new) == {"is_compatible": True}
    assert api.code("POST", check + "/1", new) == 40401
    api.register(subject, NUMBER)
    (message,) = api.ok("POST", check + "/1?verbose=true", new)["messages"]
    assert "cannot read data of version 1" in message
    assert "price" in message
    assert message in api.ask("POST", f"/subjects/{subject}/versions", new)[1]["message"]
    api.register(subject, record(n="int", price=("int", 0)))
    assert [api.ok("POST", f"{check}/{version}", new)["is_compatible"] for version in (1, "latest")] == [False, True]
    assert api.code("POST", check + "/3", new) == 40402


def test_of_rival_versions_only_one_passes(cluster, api, subject):
    api.register(subject, record())
    rivals = [record(n=({"type": "fixed", "name": "F", "size": size}, "x" * size)) for size in range(1, 10)]
    with concurrent.futures.ThreadPoolExecutor(len(rivals)) as pool:
        codes = pool.map(lambda number: Registry(cluster.brokers[1 + number % 3]).code(
            "POST", f"/subjects/{subject}/versions", {"schema": rivals[number]}), range(len(rivals)))
    assert sorted(codes) == [200] + [409] * 8


def test_normalize_ignores_the_order_of_properties_and_references(api, subject):
    for name in "AB":
        api.register(subject + name, record(name))
    references = [reference(name, subject + name) for name in "AB"]
    text = record(a="A", b="B")[:-1]
    first = api.register(subject, text + ',"y":1,"x":2}', references=references[::-1])
    other = {"schema": text + ',"x":2,"y":1}', "references": references}
    assert api.code("POST", f"/subjects/{subject}", other) == 40403
    assert api.ok("POST", f"/subjects/{subject}/versions?normalize=True", other)["id"] == first
    assert api.register(subject + "1", text + ',"y":1,"x":2}', "?normalize=true", references=references[::-1]) == \
        api.ok("POST", f"/subjects/{subject}2/versions?normalize=true", other)["id"]


def test_references_are_resolved_and_protect_their_versions(api, subject):
    api.register(subject + "A", record("A", n="int"))
    middle = api.register(subject + "B", record("B", a="A"), references=[reference("A", subject + "A", -1)])
    assert api.get(f"/schemas/ids/{middle}")["references"] == [reference("A", subject + "A")]
    api.register(subject, record("C", b="B"), references=[reference("B", subject + "B")])
    assert api.get(f"/subjects/{subject}A/versions/1/referencedby") == [middle]
    assert api.code("DELETE", f"/subjects/{subject}A") == api.code("DELETE", f"/subjects/{subject}A/versions/1") == 42206
    for references in ([], [reference("B", subject + "B", 2)], [reference("B", "nowhere")]):
        assert api.code("POST", f"/subjects/{subject}/versions", {"schema": record("C", b="B"), "references": references}) == 42201


def test_indirect_references_count_for_the_limit(api, subject):
    api.register(subject + "Leaf", '"int"')
    api.register(subject + "Node", NUMBER, references=[reference(f"T{number}", subject + "Leaf") for number in range(99)])
    references = [reference("R", subject + "Node"), reference("One", subject + "Leaf")]
    assert [api.code("POST", f"/subjects/{subject}/versions", {"schema": '"R"', "references": some})
            for some in (references, references[:1])] == [42209, 200]


def test_protobuf_is_one_schema_as_text_and_as_descriptor(api, subject):
    api.register("dir/money.proto", 'syntax = "proto3"; message Money { int64 cents = 1; }', schemaType="PROTOBUF")
    more = {"schemaType": "PROTOBUF", "references": [reference("money.proto", "dir/money.proto")]}
    made = api.register(subject, 'syntax = "proto3"; import "money.proto"; message Order { Money price = 1; }', **more)
    for _ in range(2):  # the second time from the cache
        text, serialized = (api.get(f"/schemas/ids/{made}{query}") for query in ("", "?format=serialized"))
        assert "message Order {" in text["schema"]
        assert b"\x05Order" in base64.b64decode(serialized["schema"], validate=True)
        assert more.items() <= serialized.items()
    assert api.register(subject, serialized["schema"], **more) == made
    assert api.get(f"/subjects/{subject}/versions/latest?format=serialized")["schema"] == serialized["schema"]
    assert api.code("POST", f"/subjects/{subject}/versions", {"schema": "{}", "schemaType": "JSON"}) == 409
    assert api.code("POST", f"/subjects/{subject}2/versions", {"schema": "{}", **more, "schemaType": "JSON"}) == 42201


def test_a_version_is_hidden_and_then_removed(api, subject, own):
    first = api.register(subject, own)
    api.register(subject, own.replace("int", "long"))
    path = f"/subjects/{subject}/versions"
    assert api.code("DELETE", f"{path}/1?permanent=true") == 40407
    assert api.ok("DELETE", f"{path}/1") == 1
    assert (api.code("DELETE", f"{path}/1"), api.code("GET", f"{path}/1")) == (40406, 40402)
    assert [api.get(path + query) for query in ("", "?deleted=true", "?deletedOnly=true")] == [[2], [1, 2], [1]]
    assert api.get(f"{path}/1?deleted=true")["deleted"]
    assert [api.code("POST", f"/subjects/{subject}{query}", {"schema": own}) for query in ("", "?deleted=true")] == [40403, 200]
    assert api.get(f"/schemas/ids/{first}")["schema"] == own  # fills the cache
    assert api.ok("DELETE", f"{path}/1?permanent=true") == 1
    assert api.code("GET", f"/schemas/ids/{first}") == 40403
    api.broker.wait_for_log(f'method=DELETE path="{path}/1?permanent=true"')


def test_a_subject_is_hidden_and_then_removed(api, subject):
    api.register(subject, NUMBER)
    api.register(subject, record(n="long"))
    path = f"/subjects/{subject}"
    assert api.code("DELETE", f"{path}?permanent=true") == 40405
    assert api.ok("DELETE", path) == [1, 2]
    assert (api.code("DELETE", path), api.code("GET", f"{path}/versions")) == (40404, 40401)
    assert [api.get(f"/subjects?subjectPrefix={subject}{query}") for query in ("", "&deleted=true", "&deletedOnly=true")] == [[], [subject], [subject]]
    assert api.ok("POST", f"{path}/versions", {"schema": record(n="string")})["version"] == 3
    api.ok("DELETE", path)
    assert api.ok("DELETE", f"{path}?permanent=true") == [1, 2, 3]
    assert api.code("GET", f"{path}/versions?deleted=true") == 40401


def test_a_deleted_version_takes_no_new_reference(api, subject):
    api.register(subject + "A", record("A"))
    api.ok("DELETE", f"/subjects/{subject}A")
    body = {"schema": record(a="A"), "references": [reference("A", subject + "A")]}
    assert [api.code("POST", f"/subjects/{subject}/versions{query}", body) for query in ("", "?deleted=true")] == [42201, 42201]


@pytest.mark.parametrize(("route", "put", "got", "default", "value", "missing"), [
    ("config", "compatibility", "compatibilityLevel", "BACKWARD", "FULL", 40408),
    ("mode", "mode", "mode", "READWRITE", "READONLY", 40409)])
def test_a_setting_of_a_subject_wins_over_the_global_one(api, subject, route, put, got, default, value, missing):
    path = f"/{route}/{subject}"
    assert api.code("GET", path) == api.code("DELETE", path) == missing
    assert api.ok("PUT", f"/{route}", {put: value, "normalize": False, "defaultRuleSet": None}) == {put: value}
    assert api.get(f"/{route}") == api.get(f"{path}?defaultToGlobal=true") == {got: value}
    assert api.ok("DELETE", f"/{route}") == {got: value}
    api.ok("PUT", path, {got: value})
    assert (api.get(path), api.get(f"/{route}")) == ({got: value}, {got: default})
    assert api.ok("DELETE", path) == {got: value}
    assert api.get(f"{path}?defaultToGlobal=true") == {got: default}


def test_a_read_only_subject_still_gives_its_ids(api, subject):
    known = api.register(subject, NUMBER)
    api.ok("PUT", f"/mode/{subject}", {"mode": "READONLY"})
    assert api.register(subject, NUMBER) == known
    assert api.code("POST", f"/subjects/{subject}/versions", {"schema": record(n="string")}) == 42205
    assert api.code("DELETE", f"/subjects/{subject}") == 42205


def test_an_import_keeps_id_version_and_text(api, subject, own):
    path = f"/subjects/{subject}/versions"
    wanted = api.register(subject, own.replace("int", "string")) + 1000
    imported = {"schema": json.dumps(json.loads(own), indent=1), "id": wanted, "version": 7}
    assert api.code("POST", path, imported) == api.code("PUT", f"/mode/{subject}", {"mode": "IMPORT"}) == 42205
    api.ok("PUT", f"/mode/{subject}?force=true", {"mode": "IMPORT"})
    assert api.ok("POST", path, imported) == api.ok("POST", path, imported)
    assert imported.items() <= api.get(f"{path}/7").items()
    assert api.code("POST", path, {"schema": NUMBER, "id": wanted, "version": 8}) == 42205
    assert api.code("POST", path, {"schema": "{", "schemaType": "XML", "id": wanted + 1, "version": 8}) == 42201
    api.ok("DELETE", f"/mode/{subject}")
    assert api.register(subject, own) == api.ok("POST", f"/subjects/{subject}", {"schema": own})["id"] == wanted
    assert api.register(subject, own.replace("int", "long")) == wanted + 1
    assert api.code("POST", path, {"schema": own.replace("int", "long"), "id": wanted}) == 42207


def test_an_avro_default_that_does_not_fit_can_be_imported_but_not_registered(api, subject):
    def text(*fields):
        return json.dumps({"type": "record", "name": "Imported", "doc": subject, "fields": list(fields)})

    path, check = f"/subjects/{subject}/versions", f"/compatibility/subjects/{subject}/versions"
    unfit = text({"name": "a", "type": "string", "default": None})
    assert api.code("POST", path, {"schema": unfit}) == api.code("POST", check, {"schema": unfit}) == 42201
    wanted = api.register(f"{subject}-other", text()) + 1000
    api.ok("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
    api.ok("POST", path, {"schema": unfit, "id": wanted, "version": 1})
    api.ok("DELETE", f"/mode/{subject}")
    assert api.register(subject, unfit) == wanted, "a serializer finds its schema"
    api.ok("PUT", f"/config/{subject}", {"compatibility": "FORWARD"})
    assert api.code("POST", path, {"schema": text()}) == 409, "the default counts as none"
    assert api.register(subject, text({"name": "a", "type": "string"})) == wanted + 1


def test_an_import_takes_a_text_that_does_not_parse(api, subject):
    path, wanted = f"/subjects/{subject}/versions", api.get("/import")["maxId"] + 1
    api.ok("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
    api.register(subject, "{", id=wanted, version=1)
    api.ok("DELETE", f"/mode/{subject}")
    assert api.get(f"/schemas/ids/{wanted}")["schema"] == "{"
    assert api.register(subject, "{") == api.ok("POST", f"/subjects/{subject}", {"schema": "{"})["id"] == wanted
    assert api.code("POST", path, {"schema": "{ "}) == api.code("POST", path, {"schema": "{", "version": 2}) == 42201
    assert "Version 1 cannot be compared" in api.ask("POST", path, {"schema": NUMBER})[1]["message"]
    api.ok("PUT", "/import", {"maxId": wanted + 5})
    assert api.get(f"/schemas/ids/{wanted}?fetchMaxId=true")["maxId"] == wanted + 5


def test_metadata_belongs_to_the_schema_and_a_serializer_need_not_know_it(api, subject, own):
    metadata = {"properties": {"b": "1", "a": ""}, "tags": {"n": ["PII"]}}
    first = api.register(subject, own, metadata=metadata | {"sensitive": []})
    schema = api.get(f"/schemas/ids/{first}")
    assert schema["metadata"] == metadata
    assert api.get(f"/schemas/guids/{schema['guid']}") == schema
    assert api.register(subject, own) == api.register(subject, own, metadata=dict(reversed(metadata.items()))) == first
    assert api.register(subject, own, metadata={"sensitive": ["a"]}) == first + 1
    bare = api.ok("POST", f"/subjects/{subject}2/versions", {"schema": own})
    assert api.get(f"/schemas/guids/{bare['guid']}")["id"] == bare["id"] == first + 2


def test_an_avro_schema_is_found_with_its_references_written_out(api, subject):
    money = record("Money", cents="long")
    api.register(subject + "A", money)
    made = api.register(subject, record("Bill", total="Money"), references=[reference("Money", subject + "A")])
    whole = record("Bill", total=json.loads(money))
    for query in ("", "?normalize=true"):
        assert api.ok("POST", f"/subjects/{subject}{query}", {"schema": whole})["id"] == api.register(subject, whole, query) == made
    for path in (f"/schemas/ids/{made}", f"/subjects/{subject}/versions/1"):
        assert "references" in api.get(path)
        resolved = api.get(f"{path}?format=resolved")
        assert (resolved["schema"], resolved.get("references")) == (whole, None)


def test_a_config_normalizes_and_has_a_policy(api, subject):
    path = f"/config/{subject}"
    assert api.ok("PUT", path, {"normalize": True}) == api.get(path) == {"normalize": True}
    first = api.register(subject, '{"type":"object","title":"T"}', schemaType="JSON")
    assert api.register(subject, '{"title":"T","type":"object"}', "?normalize=false", schemaType="JSON") == first
    wider = {"schemaType": "JSON", "schema": '{"type":"object","properties":{"a":{"type":"string"}}}'}
    assert api.code("POST", f"/subjects/{subject}/versions", wider) == 409
    api.ok("PUT", path, {"compatibilityPolicy": "lenient"})
    assert api.code("POST", f"/subjects/{subject}/versions", wider) == 200
    api.ok("PUT", path, {"compatibility": "FULL", "normalize": False})
    assert api.ok("DELETE", path) == {"compatibilityLevel": "FULL", "normalize": False, "compatibilityPolicy": "LENIENT"}
    assert api.code("GET", path) == 40408


def test_a_subject_keeps_an_explicit_false(api, subject):
    api.ok("PUT", f"/config/{subject}", {"compatibility": "FULL", "normalize": False})
    assert api.get(f"/config/{subject}") == {"compatibilityLevel": "FULL", "normalize": False}


def test_a_schema_too_deep_to_resolve_keeps_its_references(api, subject):
    def nested(name):
        return json.loads('{"type":"array","items":' * 200 + f'"{name}"' + "}" * 200)

    api.register(subject + "A", record("Inner", x=nested("int")))
    made = api.register(subject, record("Outer", x=nested("Inner")), references=[reference("Inner", subject + "A")])
    assert api.get(f"/schemas/ids/{made}?format=resolved") == api.get(f"/schemas/ids/{made}")


def test_an_old_version_is_found_in_another_spelling(api, subject):
    first = api.get("/import")["maxId"] + 1
    api.ok("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
    for number in range(51):
        api.register(subject, " " + record(f"V{number}"), id=first + number, version=1 + 3 * number)
    texts = (record("Other"), record("V0"), " " + record("V0"), record("V1"))
    assert [api.code("POST", f"/subjects/{subject}", {"schema": text}) for text in texts] == [40403, 200, 200, 200]
    api.ok("DELETE", f"/mode/{subject}")
    assert api.register(subject, record("V0")) == api.register(subject, record("V0"), "?normalize=true") == first
    pages = [api.get(f"/schemas?subjectPrefix={subject}&offset={offset}&limit=2") for offset in (1, 50, 60)]
    assert [[each["version"] for each in page] for page in pages] == [[4, 7], [151], []]


def test_a_version_number_skips_no_check(api, subject):
    api.register(subject, NUMBER)
    for more in ({"version": 2}, {"id": -1, "version": -1}, {"id": 0, "version": None}):
        assert api.code("POST", f"/subjects/{subject}/versions", {"schema": record(n="string"), **more}) == 409


VERSIONS = "/subjects/known/versions"


@pytest.mark.parametrize(("method", "path", "body", "code"), [
    ("GET", "/associations/resources/-/topic", None, 404),
    ("GET", "/subjects//versions", None, 404),
    ("GET", "/metrics", None, 404),
    ("PATCH", "/config", None, 405),
    ("GET", "/subjects/unknown/versions", None, 40401),
    ("POST", "/subjects/unknown", {"schema": NUMBER}, 40401),
    ("DELETE", "/subjects/unknown", None, 40401),
    ("GET", VERSIONS + "/2", None, 40402),
    *(("GET", f"/schemas/{name}", None, 40403) for name in (
        "ids/0", "ids/x", "ids/2147483647", "ids/4294967297", "ids/2147483647/versions", "guids/1", f"guids/{uuid.UUID(int=0)}")),
    *((method, f"{VERSIONS}/{name}", None, 42202) for name in ("0", "-2", "first", "4294967297") for method in ("GET", "DELETE")),
    *(("POST", VERSIONS, body, 400) for body in (b"", b"{", b"[]", b'{"schema":"\xff"}', b'{"schema":"a","schema":"b"}')),
    *(("POST", VERSIONS, body, 42201) for body in (
        {}, {"schema": {"type": "int"}}, {"schema": ""}, {"schema": '"integer"'}, {"schema": NUMBER, "schemaType": "XML"},
        {"schema": NUMBER, "schemaType": 1}, {"schema": NUMBER, "id": "1"}, {"schema": NUMBER, "references": [{"name": "A"}]},
        {"schema": NUMBER, "references": {}}, {"schema": NUMBER, "metadata": {"properties": {"owner": ["ann"]}}},
        {"schema": NUMBER, "ruleSet": {"domainRules": [{"type": "ENCRYPT"}]}})),
    ("POST", VERSIONS, {"schema": NUMBER, "schemaType": None, "metadata": {"tags": {}}, "ruleSet": {"domainRules": []}}, 200),
    *(("PUT", "/config/known", body, 42203) for body in (
        {}, {"compatibility": "SIDEWAYS"}, {"compatibility": 1}, {"normalize": "yes"}, {"compatibilityPolicy": "KIND"},
        {"compatibility": "FULL", "alias": "other"})),
    *(("PUT", "/import", {"maxId": number}, 400) for number in (None, 0, 2**31 - 1, 2**32 + 1)),
    ("POST", VERSIONS, {"schema": NUMBER, "metadata": {"sensitive": ["x" * 70_000]}}, 42209),
    *(("PUT", "/mode/known", body, 42204) for body in ({}, {"mode": "WRITEONLY"})),
    *(("POST", f"/subjects/{name}/versions", {"schema": NUMBER}, 42208) for name in (":.other:a", ":.:", "a%00b", "a%0Ab", "%FF", "x" * 1025, "x" * 9000)),
    *(("GET", path, None, 42208) for path in ("/contexts/.other/subjects", "/subjects?subjectPrefix=:.other:", "/schemas/ids/1?subject=:.other:a")),
    ("POST", VERSIONS, {"schema": " " * (1 << 20) + NUMBER}, 42209),
    ("POST", VERSIONS, {"schema": "[" * 100_000}, 42209),
    ("POST", VERSIONS, {"schema": NUMBER, "references": [reference("A", "known")] * 101}, 42209),
    ("POST", VERSIONS, {"schema": NUMBER, "more": [{}] * 100_000}, 42209),
], ids=lambda value: str(value)[:30])
def test_wrong_requests_get_their_codes(api, method, path, body, code):
    api.register("known", NUMBER)
    assert api.code(method, path, body) == code
    assert api.get(VERSIONS) == [1]


@pytest.mark.parametrize(("headers", "code"), [
    *(({"Content-Type": name}, 200) for name in (
        "application/vnd.schemaregistry+json", "Application/JSON; charset=utf-8", "application/octet-stream")),
    ({"Content-Type": "text/plain"}, 415),
    ({"Content-Type": "application/x-www-form-urlencoded"}, 415),
    ({"Origin": "https://other.test"}, 40301),
    ({"Sec-Fetch-Site": "same-site"}, 40301),
    ({"Host": "rebound.test:8081"}, 40301),
    ({"Host": "localhost:8081"}, 200),
    ({"Content-Length": str(4 << 20)}, 41301),
    ({"X-Long": "x" * 17_000}, 43101)], ids=lambda value: str(value)[:40])
def test_headers_are_judged(api, headers, code):
    body = None if code in {40301, 41301, 43101} else {"schema": NUMBER}  # an unread body would reset the connection
    assert api.code("POST", VERSIONS, body, headers) == code


def test_a_connection_stays_open_and_the_cache_answers(api, subject, own):
    path = f"/schemas/ids/{api.register(subject, own)}"
    api.get(path)
    hits = api.broker.metric("flotilla_registry_cache_hits_total")
    connection = api.connect()
    for _ in range(3):
        connection.request("GET", path)
        response = connection.getresponse()
        assert (json.load(response)["schema"], response.will_close) == (own, False)
    connection.close()
    assert api.broker.metric("flotilla_registry_cache_hits_total") == hits + 3
    assert api.code("GET", path, headers={"Host": "rebound.test"}) == 40301
    assert api.broker.metric("flotilla_registry_responses_total", 'result="refused"') > 0


def test_slow_readers_share_a_budget(make_cluster):
    api = Registry(make_cluster(size=1, tls=False, registry=True).start().brokers[1])
    api.ok("PUT", "/mode", {"mode": "IMPORT"})
    for version in range(1, 25):
        api.register("large", "x" * 1_000_000, id=1, version=version)
    readers = []
    while not readers or readers[-1][1].status == 200:
        assert len(readers) < 8
        connection = api.connect()
        connection.request("GET", "/schemas")
        readers.append((connection, connection.getresponse()))
        for _, response in readers[:-1]:
            response.read(2 << 20)  # an idle connection would be closed
    assert json.load(readers[-1][1])["error_code"] == 50301
    assert api.send("GET", "/subjects")[0] == 200
    for connection, response in readers:
        response.close()
        connection.close()
    assert len(api.get("/schemas")) == 24


def test_the_admin_port_serves_only_the_reads(api):
    api.register("a/b", NUMBER)
    assert api.broker.status("/v1/registry/subjects/a%2Fb/versions") == [1]
    connection = type(api.connect())(api.broker.admin)
    connection.request("DELETE", "/v1/registry/subjects/a%2Fb")
    assert connection.getresponse().status == 405
    connection.close()


def test_the_manual_names_every_error_code():
    manual = (ROOT / "docs/reference/SCHEMA_REGISTRY.md").read_text()
    codes = set(re.findall(r"= (\d{5}),", (ROOT / "src/registry/registry.h").read_text())) - {"40901"}
    assert len(codes) > 15
    assert {code for code in codes if code not in manual} == set()


def test_a_broker_without_a_majority_serves_its_cache_and_calls_no_id_unknown(make_cluster):
    cluster = make_cluster(tls=False, registry=True).start()
    api = Registry(cluster.brokers[1])
    cached, other = api.register("a", NUMBER), api.register("b", record(n="long"))
    api.get(f"/schemas/ids/{cached}")
    cluster.brokers[2].kill()
    cluster.brokers[3].kill()
    waiting = api.connect()
    waiting.request("GET", f"/schemas/ids/{other}")
    assert api.send("GET", f"/schemas/ids/{cached}")[0] == 200
    cluster.brokers[2].start()
    assert waiting.getresponse().status in {200, 500}
    waiting.close()
    assert api.get(f"/schemas/ids/{other}")["schema"] == record(n="long")
    cluster.brokers[2].kill()
    waiting = api.connect()
    waiting.request("GET", "/subjects")
    assert api.send("GET", f"/schemas/ids/{cached}")[0] == 200  # by now the port has read the other request
    assert cluster.brokers[1].stop() == 0
    waiting.close()
