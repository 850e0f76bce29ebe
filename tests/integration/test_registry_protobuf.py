"""The broker loads Protobuf only for the registry, finds it after an installation, and works without it.
Ids of earlier releases keep their meaning."""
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


@pytest.mark.parametrize(("stored", "query"), [(FORMER, ""), (FORMER, "?normalize=true"), (FORMER_NORMALIZED, "?normalize=true")],
                         ids=["plain", "respelled", "normalized"])
def test_an_id_of_an_earlier_release_keeps_its_indexes_and_is_found(make_cluster, stored, query):
    registry = Registry(make_cluster(size=1, tls=False, registry=True).start().brokers[1])
    for subject in ("open", "frozen", "evolved", "referenced"):
        store(registry, subject, stored, 1)
    store(registry, "foreign", WITH_MAP, 2)
    assert counts_entry(registry, 1)
    assert not counts_entry(registry, 2)
    descriptor = descriptor_of(registry, 1)
    assert registry.code("POST", f"/subjects/foreign{query}", body(descriptor)) == 40403
    assert registry.register("foreign", query=query, **body(WITH_MAP + " ")) == 2

    registry.ok("PUT", "/mode/frozen", {"mode": "READONLY"})
    registry.register("evolved", **body(WITH_MAP.replace("n = 2;", "n = 2; int32 more = 3;")))
    registry.register("user", **body('syntax = "proto3"; import "m.proto"; message U { M m = 1; }',
                                     references=[{"name": "m.proto", "subject": "referenced", "version": 1}]))
    forms = {WITH_MAP: False, WITH_ENTRY: not query, descriptor: True}
    for text in (*forms, stored):
        assert registry.ok("POST", f"/subjects/open{query}", body(text))["id"] == 1
        for subject in ("frozen", "evolved", "referenced"):
            assert registry.register(subject, query=query, **body(text)) == 1, subject
    for text, counts in forms.items():
        number = registry.register("open", query=query, **body(text))
        assert (number != 1) == counts
        assert counts_entry(registry, number)
        assert registry.ok("POST", f"/subjects/open{query}", body(text))["id"] == number
    assert registry.get("/schemas/ids/1")["schema"] == stored
    assert registry.ok("POST", "/subjects/open", body(stored))["id"] == 1
    assert not counts_entry(registry, registry.register("fresh", **body(stored)))


@pytest.mark.parametrize("query", ["", "?normalize=true"])
def test_the_clients_of_go_and_javascript_get_ids_that_count_as_they_do(make_cluster, query):
    registry = Registry(make_cluster(size=1, tls=False, registry=True).start().brokers[1])
    store(registry, "former", FORMER, 1)
    descriptor = descriptor_of(registry, 1)
    uncounted = registry.register("s", query=query, **body(WITH_MAP))
    assert "countMapEntries=true" in registry.ask("POST", f"/subjects/s{query}", body(descriptor))[1]["message"]
    counted = registry.register("s", query=f"?countMapEntries=true&{query[1:]}", **body(WITH_MAP))
    assert (counts_entry(registry, counted), counts_entry(registry, uncounted)) == (True, False)
    for headers, text, number in [({}, descriptor, counted),
                                  ({"Confluent-Client-Version": "go/2.14.1"}, WITH_MAP, counted),
                                  ({"User-Agent": "Go-http-client/1.1"}, WITH_MAP, counted),
                                  ({"Confluent-Client-Version": "javascript/1.9.0"}, descriptor, uncounted),
                                  ({"User-Agent": "axios/1.7.3"}, descriptor, uncounted)]:
        for route in ("", "/versions"):
            assert registry.ask("POST", f"/subjects/s{route}{query}", body(text), headers)[1]["id"] == number, headers
    store(registry, "imported", WITH_MAP, 60)
    assert [registry.ask("POST", f"/subjects/imported{route}{query}", body(WITH_MAP), {"User-Agent": "Go-http-client/1.1"})[1]["id"]
            for route in ("", "/versions", "")] == [60, counted, counted]
