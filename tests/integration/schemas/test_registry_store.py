"""The state of the schema registry, seen through its REST API: ids under kills, and the rules of the topic _schemas."""
import concurrent.futures
import http.client
import itertools
import json
import threading

import pytest
from cluster import PATIENCE_SECONDS, wait_for


def start(cluster, without=()):
    for broker in cluster.brokers.values():
        if broker.number not in without:
            broker.extra["registry_listener"] = f"{broker.host}:{cluster.ports.take()}"
    return cluster.start()


def try_once(broker, method, path, body=None):
    """Returns the JSON of the response, or None from a broker that is down."""
    connection = http.client.HTTPConnection(broker.extra["registry_listener"], timeout=PATIENCE_SECONDS)
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        return json.loads(connection.getresponse().read())
    except (OSError, http.client.HTTPException, ValueError):
        return None
    finally:
        connection.close()


def is_final(answer):
    return answer is not None and not (isinstance(answer, dict) and answer.get("error_code") in (50002, 50004))


def ask(broker, method, path, body=None):
    """Repeats the request while the registry has no leader."""
    return wait_for(lambda: [answer] if is_final(answer := try_once(broker, method, path, body)) else None,
                    f"an answer to {method} {path}")[0]


def text_of(name, doc="d"):
    return json.dumps({"type": "record", "name": name, "doc": doc, "fields": []}, separators=(",", ":"))


def register(broker, name, doc="d"):
    return ask(broker, "POST", f"/subjects/{name}/versions", {"schema": text_of(name, doc)})


def keep_registering(brokers, prefix, given, enough):
    """Registers each schema at one broker, and at once reads its id at all of them."""
    for number in itertools.count():
        if enough.is_set():
            return
        name = f"{prefix}{number}"
        answer = try_once(brokers[number % len(brokers)], "POST", f"/subjects/{name}/versions", {"schema": text_of(name)})
        if not is_final(answer):
            enough.wait(0.01)
            continue
        assert given.setdefault(answer["id"], name) == name, "an id was given twice"
        for broker in brokers:
            read = try_once(broker, "GET", f"/schemas/ids/{answer['id']}")
            assert not is_final(read) or read.get("schema") == text_of(name), f"broker {broker.number}: {read}"


@pytest.mark.slow
def test_registering_during_kills_gives_no_id_twice(make_cluster):
    cluster = start(make_cluster())
    brokers = list(cluster.brokers.values())
    given, enough = {}, threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(keep_registering, brokers, prefix, given, enough) for prefix in "abc"]

        def wait_for_more():
            count = len(given) + 20
            wait_for(lambda: len(given) >= count or any(writer.done() for writer in writers), "more ids")

        try:
            for _ in range(3):
                wait_for_more()
                leader = cluster.leader_of("_schemas")
                leader.kill()
                wait_for_more()
                leader.start()
                cluster.wait_until_ready()
        finally:
            enough.set()
    for writer in writers:
        writer.result()

    highest = register(brokers[0], "last")["id"]
    for query in ("", "?permanent=true"):
        ask(brokers[1], "DELETE", f"/subjects/last{query}")
    cluster.kill_and_restart()
    stored = {row["id"]: row["subject"] for row in ask(brokers[2], "GET", "/schemas")}
    assert given.items() <= stored.items() and highest not in stored
    assert register(brokers[0], "after")["id"] > highest


def test_brokers_without_the_listener_hold_the_registry(make_cluster):
    cluster = start(make_cluster(), without=(2, 3))
    first = cluster.brokers[1]
    assert register(first, "small")["id"] == 1
    wait_for(lambda: len(cluster.groups("_schemas").get(0, ())) == 3 and cluster.replicas_agree("_schemas"), "3 replicas")
    first.stop()
    cluster.leader_of("_schemas")
    first.replace_disk()
    cluster.wait_until_ready()
    doc = "x" * 1_000_000
    assert register(first, "large", doc)["id"] == 2
    assert json.loads(ask(first, "GET", "/schemas/ids/2")["schema"])["doc"] == doc
    assert ask(first, "GET", "/subjects") == ["large", "small"]


def test_the_topic_of_a_client_stays_ordinary_and_that_of_the_registry_does_not(make_cluster):
    cluster = start(make_cluster(size=1, tls=False))
    broker = cluster.brokers[1]
    cluster.create_topic("_schemas", partitions=2)
    cluster.tool("produce", "_schemas", stdin="theirs\n")
    cluster.kill_and_restart()
    refusal = register(broker, "a")
    assert refusal["error_code"] == 50001 and "delete _schemas" in refusal["message"]
    assert cluster.tool("consume", "_schemas", "--exit").stdout == "theirs\n"

    cluster.tool("topic", "delete", "_schemas")
    assert wait_for(lambda: register(broker, "a").get("id"), "the registry's own topic") == 1
    stored = json.loads(cluster.tool("consume", "_schemas", "--exit").stdout)
    assert stored == {"subject": "a", "version": 1, "id": 1, "schema": text_of("a"), "deleted": False}
    assert cluster.tool("produce", "_schemas", stdin="mine\n", check=False).returncode != 0
    assert "policy" in cluster.tool("topic", "delete", "_schemas", check=False).stderr
    change = cluster.tool("topic", "configure", "_schemas", "cleanup.policy=delete", check=False)
    assert "holds the schema registry" in change.stderr
    assert broker.stop() == 0
    cluster.start()
    assert register(broker, "b")["id"] == 2
