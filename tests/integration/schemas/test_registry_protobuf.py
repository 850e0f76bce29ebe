"""The broker loads Protobuf only for the registry, finds it after an installation, and works without it.
Each client gets an id that counts message indexes as it does, and ids of earlier releases keep their meaning."""
import base64
import pathlib
import shutil

import pytest
from cluster import BUILD, wait_for
from registry_api import Registry, record

PLUGIN = "flotillad-protobuf.so"
HEAD = 'syntax = "proto3"; message M { int32 n = 2; '
TAIL = " message Paid { int32 paid = 1; } message Refunded { int32 refunded = 1; } }"
WITH_MAP = HEAD + "map<bool, bool> x = 1;" + TAIL
MAP_LAST = HEAD + TAIL[:-1] + "map<bool, bool> x = 1; }"
WITH_ENTRY = HEAD + "repeated XEntry x = 1; message XEntry { option map_entry = true; bool key = 1; bool value = 2; }" + TAIL
# Release fa1e512 stored this text for both.
FORMER = """syntax = "proto3";

message M {
  int32 n = 2;
  map<bool, bool> x = 1;
  message Paid {
    int32 paid = 1;
  }
  message Refunded {
    int32 refunded = 1;
  }
}
"""
FORMER_NORMALIZED = FORMER.replace("  int32 n = 2;\n", "").replace("x = 1;\n", "x = 1;\n  int32 n = 2;\n")
GO = {"Confluent-Client-Version": "go/2.14.1"}
JAVA = {"User-Agent": "Java/17.0.15"}
JAVASCRIPT = {"Confluent-Client-Version": "javascript/1.9.0"}
PYTHON = {"Confluent-Client-Version": "python/2.14.0"}


def register(broker, text, kind="PROTOBUF"):
    return Registry(broker).ask("POST", f"/subjects/{kind}/versions", {"schema": text, "schemaType": kind})


def test_a_broker_without_a_registry_loads_no_protobuf(make_cluster):
    broker = make_cluster(size=1, tls=False, sandbox="off").start().brokers[1]
    maps = pathlib.Path(f"/proc/{broker.process.pid}/maps").read_text()
    assert "libc.so" in maps and PLUGIN not in maps and "libprotobuf" not in maps


def test_a_missing_plugin_costs_only_protobuf_and_an_installed_one_is_found(make_cluster, tmp_path):
    for folder in ("bin", "lib/flotilla"):
        (tmp_path / folder).mkdir(parents=True)
    cluster = make_cluster(size=1, tls=False, registry=True)
    broker = cluster.brokers[1]
    broker.program = shutil.copy(BUILD / "flotillad", tmp_path / "bin")
    cluster.start()
    wait_for(lambda: broker.log_has(f"Protobuf needs {PLUGIN}"), "the warning")
    text = 'syntax = "proto3"; message M { int32 n = 1; }'
    status, answer = register(broker, text)
    assert status == 422 and "has not loaded its support for PROTOBUF" in answer["message"]
    assert register(broker, record(n="int"), "AVRO")[0] == 200

    assert broker.stop() == 0
    shutil.copy(BUILD / PLUGIN, tmp_path / "lib/flotilla")
    cluster.start()
    status, first = register(broker, text)
    assert status == 200
    status, serialized = Registry(broker).ask("GET", f"/schemas/ids/{first['id']}?format=serialized")
    assert status == 200 and "message" not in serialized["schema"]
    assert register(broker, serialized["schema"])[1]["id"] == first["id"]
    status, answer = register(broker, text.replace("int32", "string"))
    assert status == 409 and "field M.n (number 1)" in answer["message"]
    status, answer = register(broker, "message M {" * 20000)
    assert (status, answer["error_code"]) == (422, 42209)
    assert register(broker, "message Unnamed { optional Missing m = 1; }")[1]["error_code"] == 42201
    assert not broker.log_has("[libprotobuf")


def body(text, **more):
    return {"schema": text, "schemaType": "PROTOBUF", **more}


def store(registry, subject, text, number):
    registry.ok("PUT", f"/mode/{subject}", {"mode": "IMPORT"})
    registry.register(subject, **body(text, id=number, version=1))
    registry.ok("PUT", f"/mode/{subject}", {"mode": "READWRITE"})


def descriptor_of(registry, number):
    return registry.get(f"/schemas/ids/{number}?format=serialized")["schema"]


def counts_entry(registry, number):
    descriptor = base64.b64decode(descriptor_of(registry, number))
    return b"XEntry_" in descriptor or descriptor.rindex(b"XEntry") < descriptor.index(b"Paid")


def id_for(registry, headers, path, sent=None):
    status, answer = registry.ask("POST" if sent else "GET", f"/subjects/{path}", sent, headers)
    assert (status, answer.get("version")) == (200, 1), answer
    return answer["id"]


def latest_for(registry, headers, subject):
    return id_for(registry, headers, f"{subject}/versions/latest?format=serialized")


def serializers(descriptor, query):
    """Returns the headers of each client, its request, and whether it counts entries."""
    return [(GO, body(WITH_MAP), True), ({"User-Agent": "Go-http-client/1.1"}, body(WITH_MAP), True),
            (JAVASCRIPT, body(descriptor), False), ({"User-Agent": "axios/1.7.3"}, body(descriptor), False),
            (PYTHON, body(descriptor), True), (JAVA, body(WITH_ENTRY), not query)]


@pytest.fixture
def cluster(make_cluster):
    return make_cluster(size=1, tls=False, registry=True).start()


@pytest.fixture
def registry(cluster):
    return Registry(cluster.brokers[1])


@pytest.mark.parametrize(("stored", "query"),
                         [(FORMER, ""), (FORMER, "?normalize=true"), (FORMER_NORMALIZED, "?normalize=true"), (WITH_MAP, "")],
                         ids=["plain", "respelled", "normalized", "imported"])
def test_an_old_id_keeps_its_indexes_and_is_found(registry, stored, query):
    for subject in ("open-value", "frozen-value", "t-key", "shop.Key"):
        store(registry, subject, stored, 1)
    assert counts_entry(registry, 1)
    registry.ok("PUT", "/mode/frozen-value", {"mode": "READONLY"})
    clients = serializers(descriptor_of(registry, 1), query)
    for headers, sent, _ in clients:
        for path in ("open-value", "frozen-value/versions", "t-key/versions", "shop.Key/versions"):
            assert id_for(registry, headers, path + query, sent) == 1, path
        assert latest_for(registry, headers, "open-value") == 1
    assert registry.get("/import")["maxId"] == 1
    for headers, sent, counts in clients:
        number = id_for(registry, headers, f"open-value/versions{query}", sent)
        assert (number == 1) == (stored == WITH_MAP)
        if number == 1:  # the source of an import may give the next id
            continue
        assert counts_entry(registry, number) == counts
        assert id_for(registry, headers, f"open-value{query}", sent) == number
        assert counts_entry(registry, latest_for(registry, headers, "open-value")) == (counts and headers != JAVA)
    assert registry.register("open-value", query=query, **body(WITH_MAP)) == latest_for(registry, {}, "open-value") == 1
    assert registry.get("/schemas/ids/1")["schema"] == stored
    registry.register("t-key", query=query, **body(MAP_LAST))
    assert [latest_for(registry, headers, "t-key") for headers in (GO, JAVA, JAVASCRIPT)] == [1, 1, 1]
    assert id_for(registry, {}, "open-value", body(stored)) == 1
    assert not counts_entry(registry, registry.register("fresh", **body(stored)))


@pytest.mark.parametrize("query", ["", "?normalize=true"])
def test_each_client_gets_an_id_that_counts_as_it_does_whoever_has_registered(registry, query):
    store(registry, "former", FORMER, 1)
    clients = [({}, body(WITH_MAP), False), *serializers(descriptor_of(registry, 1), query)]
    for subject, (first_headers, first_sent, _) in enumerate(clients):
        own = id_for(registry, first_headers, f"{subject}/versions{query}", first_sent)
        registry.ok("PUT", f"/mode/{subject}", {"mode": "READONLY"})
        for headers, sent, counts in clients:
            number = id_for(registry, headers, f"{subject}{query}", sent)
            assert counts_entry(registry, number) == counts
            assert id_for(registry, headers, f"{subject}/versions{query}", sent) == number
            assert latest_for(registry, headers, subject) == (own if headers in ({}, JAVA, PYTHON) else number)
            assert id_for(registry, headers, f"{subject}/versions/1") == own
    assert registry.get("/import")["maxId"] == 3


def test_a_map_in_another_place_needs_a_registration_but_no_version(registry):
    own = registry.register("s", **body(MAP_LAST))
    assert registry.get("/subjects") == ["s"]
    assert latest_for(registry, GO, "s") == own
    assert registry.code("POST", "/subjects/s", body(WITH_ENTRY)) == 40403
    assert counts_entry(registry, id_for(registry, JAVA, "s/versions", body(WITH_ENTRY)))
    assert registry.code("POST", f"/subjects/s~indexes~{own}/versions", body(WITH_MAP)) == 42208


def test_a_fetched_text_keeps_the_places_of_its_maps(registry):
    own = registry.register("s", **body(WITH_MAP))
    text = registry.get(f"/schemas/ids/{own}")["schema"]
    assert registry.register("copy", **body(text)) == own
    assert id_for(registry, JAVA, "copy", body(WITH_ENTRY)) == latest_for(registry, GO, "s")
    text = text.replace("> x =", "> order_tags =")
    assert registry.code("POST", "/subjects/renamed/versions", body(text)) == 42201
    for subject, (old, new) in enumerate([("XEntry_", "OrderTagsEntry_"), ("n = 2;", "n = 2; int32 more = 3;")]):
        own = registry.register(str(subject), **body(text.replace(old, new)))
        text = registry.get(f"/schemas/ids/{own}")["schema"]
        assert "message OrderTagsEntry_" not in text
        assert "message OrderTagsEntry_" in registry.get(f"/schemas/ids/{latest_for(registry, GO, subject)}")["schema"]


def test_a_script_can_delete_each_listed_subject(registry):
    registry.register("s", **body(WITH_MAP))
    assert registry.code("DELETE", "/subjects/s~indexes~1?permanent=true") == 40405
    for query in ("", "?permanent=true"):
        assert [registry.ok("DELETE", f"/subjects/{name}{query}") for name in registry.get("/subjects?deleted=true")] == [[1], []]


def test_a_companion_is_imported_and_deleted_with_its_version(registry, make_cluster):
    registry.register("base", **body('syntax = "proto3"; message Base {}'))
    sent = body(WITH_MAP + 'import "b.proto";', references=[{"name": "b.proto", "subject": "base", "version": 1}])
    registry.register("s", **sent, metadata={"properties": {"owner": "shop"}})
    number = id_for(registry, GO, "s", sent)
    assert registry.get(f"/schemas/ids/{number}")["metadata"] == {"properties": {"owner": "shop"}}
    before = registry.get("/subjects")
    registry.register("s", **sent | {"schema": sent["schema"] + "message More {}"})
    registry.ok("DELETE", "/subjects/s/versions/2")
    assert registry.get("/subjects") == before

    target = make_cluster(size=1, tls=False, registry=True).start()
    target.tool("schema", "import", "--from", f"http://{registry.broker.registry}", "--exclude", "s")
    assert Registry(target.brokers[1]).get("/subjects") == ["base"]
    target = make_cluster(size=1, tls=False, registry=True).start()
    target.tool("schema", "import", "--from", f"http://{registry.broker.registry}")
    assert Registry(target.brokers[1]).get("/subjects") == before
    assert id_for(Registry(target.brokers[1]), GO, "s", sent) == number

    for subject in ("s", "base"):
        registry.ok("DELETE", f"/subjects/{subject}")
    assert registry.get("/subjects") == []
    assert id_for(registry, GO, "s?deleted=true", sent) == number
    for subject in ("s", "base"):
        registry.ok("DELETE", f"/subjects/{subject}?permanent=true")
    assert registry.get("/subjects?deleted=true") == []


def test_validation_takes_the_companions_of_live_versions_only(cluster, registry):
    registry.register("t-value", **body(WITH_MAP))
    store(registry, "t-value~indexes~50", FORMER, 51)  # as an interrupted deletion leaves it
    cluster.tool("topic", "create", "t", "-p", 1, "--config", "confluent.value.schema.validation=true")
    for number, status in ((latest_for(registry, GO, "t-value"), 0), (51, 1)):
        assert cluster.tool("produce", "t", "--schema", number, "-v", "{}", check=False).returncode == status
    assert registry.code("DELETE", "/subjects/t-value/versions/2") == 40402
    assert registry.get("/subjects") == ["t-value", "t-value~indexes~1"]
