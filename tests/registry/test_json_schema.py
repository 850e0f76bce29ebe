"""PyPI's jsonschema judges our verdicts on JSON Schema, and our validation of records."""
import json
import os
import random

import jsonschema
import pytest
from json_schemas import Maker

SEED = int(os.environ.get("SEED", "1"))
PAIRS = 1500  # of each draft
DOCUMENTS = 25
UNDECIDED = ["unevaluatedProperties", "(?!"]  # the validation of a record passes over these


def validator(schema):
    return jsonschema.validators.validator_for(schema)(schema)


def request(schema, **more):
    return {"type": "JSON", "schema": json.dumps(schema), **more}


def pair(maker):
    writer = reader = maker.root()
    for _ in range(maker.pick([1, 1, 2, 3])):
        reader = maker.changed(reader)
    return maker.random.sample([writer, reader], 2)


@pytest.mark.parametrize("draft", [4, 7, 2020])
def test_documents_of_the_writer_are_valid_for_every_reader_that_passed(probe, draft):
    maker = Maker(random.Random(f"{SEED} {draft}"), draft)
    pairs = [pair(maker) for _ in range(PAIRS)]
    responses = probe([request(reader, writer=request(writer)) for writer, reader in pairs])
    passed = changed = judged = refused = justified = 0
    for (writer, reader), response in zip(pairs, responses, strict=True):
        assert "reasons" in response, (writer, reader, response)
        writes, reads = validator(writer).is_valid, validator(reader).is_valid
        documents = {json.dumps(each): each for each in (maker.document(writer, writer) for _ in range(DOCUMENTS))}
        written = [document for document in documents.values() if writes(document)]
        unread = [document for document in written if not reads(document)]
        if response["reasons"]:
            assert writer != reader
            assert response["reasons"][0].startswith("$")
            refused += 1
            justified += bool(unread)
        else:
            assert not unread, json.dumps({"writer": writer, "reader": reader, "document": unread[0]})
            passed += 1
            changed += {**writer, "definitions": 0} != {**reader, "definitions": 0}
            judged += len(written)
    print(f"{passed} passed, {changed} of them changed, with {judged} documents; {justified} of {refused} refusals justified")
    assert changed > PAIRS / 4
    assert judged > 3 * passed
    assert justified > refused / 2


@pytest.mark.parametrize("draft", [4, 7, 2020])
def test_records_are_validated_as_the_judge_does(probe, draft):
    maker = Maker(random.Random(f"{SEED} {draft} records"), draft)
    cases = [(schema, maker.document(schema, schema)) for schema in (maker.root() for _ in range(PAIRS // 2))
             for _ in range(5)]
    valid = 0
    responses = probe([request(schema, encode=json.dumps(document)) for schema, document in cases])
    for (schema, document), response in zip(cases, responses, strict=True):
        is_valid = validator(schema).is_valid(document)
        valid += is_valid
        if is_valid or not any(word in str(schema) for word in UNDECIDED):
            assert ("payload" in response) == is_valid, json.dumps([schema, document, response])
        assert json.loads(response["plain"]) == json.loads(response["normalized"]) == schema
    assert len(cases) / 4 < valid < len(cases) * 3 / 4
