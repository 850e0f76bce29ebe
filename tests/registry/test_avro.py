"""Our printed forms, verdicts and records equal those of Apache Avro's Java library.  SEED chooses other schemas."""
import collections
import contextlib
import json
import os
import pathlib
import random
import re
import struct
import sys

import pytest
from avro_generator import Generator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "archive"))
import maven

SEED = int(os.environ.get("SEED", "1"))
PAIRS = 10_000


@pytest.fixture(scope="module")
def java(ask):
    target = maven.build("registry/avro") / "target"
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{target}/classes:{target}/libraries/*", "Judge"]
    return lambda requests: ask(command, requests)


def generators(count):
    return (Generator(random.Random(SEED * 1_000_000 + number)) for number in range(count))


def judged(requests, probe, java):
    """Yields each request with both responses, unless Java crashed, as it does on some defaults of recursive types."""
    for request, ours, theirs in zip(requests, probe(requests), java(requests), strict=True):
        if "Schema fields not set yet" not in theirs.get("error", ""):
            yield request, ours, theirs


def test_verdicts_and_printed_forms_of_random_pairs(probe, java):
    requests = []
    for generator in generators(PAIRS + PAIRS // 40):
        old = generator.schema()
        reader, writer = generator.rng.sample([old, generator.changed(old)], 2)
        requests.append(generator.request(reader) | {"writer": generator.request(writer)})
    verdicts = collections.Counter()
    for request, ours, theirs in judged(requests, probe, java):
        assert ours.get("plain") == theirs.get("plain"), (request, ours, theirs)
        if "reads" in theirs:
            assert (ours.get("reasons") == []) == theirs["reads"], (request, ours)
            verdicts[theirs["reads"]] += 1
        else:
            assert "reasons" not in ours or "matches multiple fields" in theirs["error"], (request, theirs)
    print(verdicts)
    assert verdicts.total() >= PAIRS
    assert min(verdicts[True], verdicts[False]) > PAIRS / 3


def test_the_normalized_form_is_one_that_java_prints_and_ignores_the_order_of_keys(probe, java):
    requests = [generator.request(generator.schema()) for generator in generators(2000)]
    # Java prints the alias ".Bare" as "Bare", which means another name in a namespace.
    requests = [request for request in requests if ".Bare" not in request["schema"]]
    in_order = [request | {"schema": json.dumps(json.loads(request["schema"]), sort_keys=True)} for request in requests]
    forms = [response.get("normalized") for response in probe(requests)]
    assert forms == [response.get("normalized") for response in probe(in_order)]
    again = [request | {"schema": form} for request, form in zip(requests, forms, strict=True) if form]
    assert len(again) > 1000
    for request, ours, theirs in judged(again, probe, java):
        assert ours.get("plain") == theirs.get("plain") == request["schema"], theirs


def damage(value, rng):
    """Removes, repeats or replaces one value somewhere in the JSON."""
    holders = [value]
    for holder in holders:
        holders += [each for each in (holder.values() if isinstance(holder, dict) else holder)
                    if isinstance(each, (dict, list)) and each]
    holder = rng.choice(holders)
    key = rng.choice(list(holder) if isinstance(holder, dict) else range(len(holder)))
    if rng.random() < 0.2:
        del holder[key]
    elif isinstance(holder, list) and rng.random() < 0.4:
        holder.append(holder[key])
    else:
        holder[key] = rng.choice([None, True, -1, 2**31, 1.0, "", "1a", "a-b", "a..b", "a.", ".a", "a.1", "€", "int", "a.int",
                                  "error", "union", "Order", [], {}, ["int"], [[]], {"type": "int"}, {"type": ["int"]}])


def test_damaged_schemas_are_refused_like_java(probe, java):
    requests = []
    for generator in generators(10_000):
        request = generator.request(generator.type(2, ["record", "record", "enum", "fixed", "union", "array"]))
        value = [json.loads(request["schema"])]
        damage(value, generator.rng)
        requests.append(request | {"schema": json.dumps(value[0] if value else None)})
    refused = 0
    for request, ours, theirs in judged(requests, probe, java):
        if re.search('Namespace part "(a-b|1a|1)"', theirs.get("error", "")):
            continue  # Java took these before 1.12, so they are in use
        assert ours.get("plain") == theirs.get("plain"), (request, ours, theirs)
        refused += "error" in ours
    assert 3000 < refused < 8000


def same(left, right):
    """Compares records as JSON.  A float may be written with its own digits, or with those of the equal double."""
    if isinstance(left, dict) and isinstance(right, dict):
        return left.keys() == right.keys() and all(same(left[key], right[key]) for key in left)
    if isinstance(left, list) and isinstance(right, list):
        return len(left) == len(right) and all(map(same, left, right))
    if isinstance(left, float) and isinstance(right, float) and left != right:
        return struct.unpack("f", struct.pack("f", left))[0] == right
    return type(left) is type(right) and left == right


def test_records_make_round_trips_through_java(probe, java):
    requests = []
    for generator in generators(5000):
        root = generator.schema()
        with contextlib.suppress(LookupError):
            record = json.dumps(generator.value(root, is_default=False))
            if root.kind != "bytes":  # serializers write these without the library
                requests.append(generator.request(root) | {"encode": record, "in_blocks": generator.chance(0.5)})
    # Java writes no JSON at all for a record without bytes.
    cases = [case for case in judged(requests, probe, java) if case[2].get("payload")]
    assert len(cases) > 2500
    we_read = probe([request | {"decode": theirs["payload"]} for request, _, theirs in cases])
    java_reads = java([request | {"decode": ours["payload"]} for request, ours, _ in cases])
    for (request, _, _), ours, theirs in zip(cases, we_read, java_reads, strict=True):
        assert same(json.loads(ours["json"]), json.loads(request["encode"])), (request, ours)
        assert same(json.loads(theirs["json"]), json.loads(request["encode"])), (request, theirs)
