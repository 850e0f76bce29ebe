"""The broker loads Protobuf only for the registry, finds it after an installation, and works without it."""
import pathlib
import shutil

from cluster import BUILD, wait_for
from registry_api import Registry, record

PLUGIN = "flotillad-protobuf.so"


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
