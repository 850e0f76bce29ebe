"""flotilla produce takes all that consume --decode and --readable print."""
import base64
import datetime
import json
import random
import uuid

import pytest
from registry_api import Registry, record
from command_line.test_tool_schemas import SCHEMAS, new_shell

BILL = record("Bill", total={"type": "bytes", "logicalType": "decimal", "precision": 38},
              day=["null", {"type": "int", "logicalType": "date"}])


@pytest.fixture
def sh(make_cluster):
    shell = new_shell(make_cluster(size=1, registry=True))
    shell("flotilla topic create first -p 1; flotilla topic create copy -p 1")
    return shell


def stored(sh, topic, count):
    return sh(f"flotilla consume {topic} --last {count} --encoding hex --key-encoding hex -F '%k %v %h'")


def test_printed_records_return_to_their_bytes(sh):
    registry = Registry(sh.cluster.brokers[1])
    registry.register("bill", BILL)
    registry.register("text", '"string"')
    registry.register("maybe", '["null", "int"]')
    sh(f"flotilla schema register ledger {SCHEMAS}/ledger.proto")
    lines = ['{"total":53,"day":null}', '{"total":123456789012345678901234567890,"day":{"int":"2026-03-01"}}']
    sh("""flotilla produce first --schema bill --key-schema text -k '"a, }"' """, "\n \n".join(lines) + "\n\n")
    assert sh("flotilla consume first -e --readable").splitlines() == lines
    assert json.loads(sh("flotilla consume first -n 1 --decode"))["total"] == "5"
    sh("flotilla consume first -e --decode -o json | flotilla produce copy -i json --schema bill")
    assert stored(sh, "copy", 2) == stored(sh, "first", 2)
    sh("flotilla produce first --schema ledger --message Ledger.Refunded", '{"refunded": 5}')
    sh("flotilla produce first --schema maybe -Z", "null\n\n")
    for option in ("--decode", "--readable"):
        sh(f"flotilla consume first -e {option} -o json | flotilla produce copy -i json")
        assert stored(sh, "copy", 5) == stored(sh, "first", 5)
    assert "decimal(38,0)" in sh.refusal("""flotilla produce first --schema bill -v '{"total":"53","day":null}'""")
    for wrong, words in (("999", "schema 999"), ('"../config"', "GUID")):
        assert words in sh.refusal(f"""echo '{{"value":1,"value_schema_id":{wrong}}}' | flotilla produce copy -i json""")


def test_another_cluster_takes_no_foreign_schema_for_an_id(sh, make_cluster):
    other = new_shell(make_cluster(size=1, registry=True))
    other("flotilla topic create copy -p 1")
    assert Registry(sh.cluster.brokers[1]).register("n", '"int"') == Registry(other.cluster.brokers[1]).register("n", '"long"')
    sh("flotilla produce first --schema n -v 1")
    line = f"echo '{sh('flotilla consume first -e --decode -o json').strip()}' | flotilla produce copy -i json"
    assert "does not have the GUID" in other.refusal(line)
    other(f"{line} --schema n")


def test_the_id_of_a_header_moves_into_the_value(sh):
    registry = Registry(sh.cluster.brokers[1])
    number = registry.register("count", '"int"')
    prefix = b"\1" + uuid.UUID(registry.get(f"/schemas/ids/{number}")["guid"]).bytes
    header = {"key": "__value_schema_id", "value_base64": base64.b64encode(prefix).decode()}
    sh("flotilla produce first -i json", json.dumps({"value": "\2", "headers": [header]}))
    sh("flotilla consume first -e --decode -o json | flotilla produce copy -i json")
    assert stored(sh, "copy", 1).split() == [prefix.hex() + "02"]


def test_dates_and_decimals_equal_those_of_python(sh):
    Registry(sh.cluster.brokers[1]).register("bill", BILL)
    rng = random.Random(1)
    rows = [(rng.randint(-10**digits + 1, 10**digits - 1), datetime.date.fromordinal(rng.randint(1, datetime.date.max.toordinal())))
            for digits in range(1, 39) for _ in range(100)]
    lines = [f'{{"total":{total},"day":{{"int":"{day}"}}}}' for total, day in rows]
    sh("flotilla produce first --schema bill", "\n".join(lines))
    assert sh("flotilla consume first -e --readable").splitlines() == lines
    plain = map(json.loads, sh("flotilla consume first -e --decode").splitlines())
    assert [(int.from_bytes(row["total"].encode("latin-1"), "big", signed=True),
             datetime.date(1970, 1, 1) + datetime.timedelta(row["day"]["int"])) for row in plain] == rows
