"""Runs the cases and the sweep on both sides and reports the differences."""
import dataclasses
import functools
import pathlib
import re
import traceback
from collections.abc import Callable

import cases
import kafka
import manual
import mixed
import modern_groups  # noqa: F401 (adds its cases)
import security
import share_groups  # noqa: F401 (adds its cases)
import side
import streams_groups  # noqa: F401 (adds its cases)
import sweep
import transactions  # noqa: F401 (adds its cases)
from secured import secure

from cluster import Cluster

# Numbers of the APIs, as both sides report them, and their names in Kafka's classes.
NAMES = {0: "PRODUCE", 1: "FETCH", 2: "LIST_OFFSETS", 3: "METADATA", 8: "OFFSET_COMMIT", 9: "OFFSET_FETCH",
         10: "FIND_COORDINATOR", 11: "JOIN_GROUP", 12: "HEARTBEAT", 13: "LEAVE_GROUP", 14: "SYNC_GROUP",
         15: "DESCRIBE_GROUPS", 16: "LIST_GROUPS", 18: "API_VERSIONS", 19: "CREATE_TOPICS", 20: "DELETE_TOPICS",
         21: "DELETE_RECORDS", 22: "INIT_PRODUCER_ID", 23: "OFFSET_FOR_LEADER_EPOCH", 32: "DESCRIBE_CONFIGS",
         33: "ALTER_CONFIGS", 34: "ALTER_REPLICA_LOG_DIRS", 35: "DESCRIBE_LOG_DIRS", 37: "CREATE_PARTITIONS",
         42: "DELETE_GROUPS", 43: "ELECT_LEADERS", 44: "INCREMENTAL_ALTER_CONFIGS", 45: "ALTER_PARTITION_REASSIGNMENTS",
         46: "LIST_PARTITION_REASSIGNMENTS", 47: "OFFSET_DELETE", 55: "DESCRIBE_QUORUM", 60: "DESCRIBE_CLUSTER",
         61: "DESCRIBE_PRODUCERS", 64: "UNREGISTER_BROKER", 65: "DESCRIBE_TRANSACTIONS", 66: "LIST_TRANSACTIONS", 74: "LIST_CONFIG_RESOURCES",
         75: "DESCRIBE_TOPIC_PARTITIONS", 17: "SASL_HANDSHAKE", 36: "SASL_AUTHENTICATE", 29: "DESCRIBE_ACLS", 30: "CREATE_ACLS",
         31: "DELETE_ACLS", 57: "UPDATE_FEATURES", 24: "ADD_PARTITIONS_TO_TXN", 25: "ADD_OFFSETS_TO_TXN", 26: "END_TXN",
         27: "WRITE_TXN_MARKERS", 28: "TXN_OFFSET_COMMIT", 68: "CONSUMER_GROUP_HEARTBEAT", 69: "CONSUMER_GROUP_DESCRIBE",
         88: "STREAMS_GROUP_HEARTBEAT", 89: "STREAMS_GROUP_DESCRIBE",
         76: "SHARE_GROUP_HEARTBEAT", 77: "SHARE_GROUP_DESCRIBE", 78: "SHARE_FETCH", 79: "SHARE_ACKNOWLEDGE",
         90: "DESCRIBE_SHARE_GROUP_OFFSETS", 91: "ALTER_SHARE_GROUP_OFFSETS", 92: "DELETE_SHARE_GROUP_OFFSETS"}


@dataclasses.dataclass
class Difference:
    place: str  # case: request, field
    kafka: str
    flotilla: str

    def __str__(self) -> str:
        return f"{self.place}: Kafka {self.kafka}, Flotilla {self.flotilla}"


def versions_of(one: side.Side) -> dict[int, tuple[int, int]]:
    answer = one.send("API_VERSIONS", 0)["answer"]
    return {row["apiKey"]: (row["minVersion"], row["maxVersion"]) for row in answer["apiKeys"] if row["apiKey"] < 1000}


def compare_versions(both: tuple[side.Side, side.Side]) -> tuple[dict[str, tuple[int, int]], list[Difference]]:
    """Returns the versions that both sides serve, by name, and a difference for each API that the manual has wrong."""
    left, right = versions_of(both[0]), versions_of(both[1])
    found = [Difference(f"versions: docs/guides/COMPATIBILITY.md is wrong about API {NAMES.get(key, key)}", str(left.get(key)), str(right.get(key)))
             for key in manual.untrue_keys(left, right)]
    common = {NAMES[key]: (max(left[key][0], right[key][0]), min(left[key][1], right[key][1]))
              for key in left if key in right and key in NAMES}
    return common, found


def compare(name: str, both: tuple[side.Side, side.Side], play: Callable[[side.Side], None]) -> list[Difference]:
    for one in both:
        one.begin()
        try:
            play(one)
        except (AssertionError, LookupError, TimeoutError, ValueError) as fault:  # the other cases still give results
            traceback.print_exc()
            one.note("ended early", f"{type(fault).__name__}: {fault}"[:200])
    if "ended early" in both[0].seen or "ended early" in both[1].seen:
        return [Difference(f"{name}: ended early", *(side.short(one.seen.get("ended early")) for one in both))]
    return [Difference(f"{name}: {place}", kafka_has, flotilla_has)
            for place, kafka_has, flotilla_has in side.differences(both[0].seen, both[1].seen)]


def play_all(both: tuple[side.Side, side.Side], only: re.Pattern[str]) -> list[Difference]:
    common, found = compare_versions(both)
    for one in both:
        one.create_topic(sweep.TOPIC, 2)
        one.wait_for_coordinators()
        one.until(lambda answer: answer["errorCode"] == 0, "INIT_PRODUCER_ID", 4, transactionalId=None)
        one.wait_for_share_state(sweep.TOPIC)
    for name, versions in sweep.plan(common):
        if only.search(name):
            found += compare(name, both, functools.partial(sweep.run, name=name, versions=versions))
    for name, play in cases.CASES.items():
        if only.search(name):
            found += compare(name, both, play)
    return found


def run_open(directory: pathlib.Path, libraries: pathlib.Path, only: re.Pattern[str]) -> list[Difference]:
    for name in ("kafka", "flotilla"):
        (directory / name).mkdir()
    judge = kafka.Kafka(directory / "kafka", libraries)
    flotilla = Cluster(directory / "flotilla", group_initial_rebalance_delay_ms=0, offsets_topic_partitions=3,
                       retention_check_ms=1000, transaction_topic_partitions=3, group_consumer_assignment_interval_ms=0,
                       group_streams_assignment_interval_ms=0, group_streams_initial_rebalance_delay_ms=0,
                       share_topic_partitions=3, group_share_assignment_interval_ms=0)
    wire = side.Wire(f"{libraries.parent}/classes:{libraries}/*")
    try:
        judge.start()
        flotilla.start()
        addresses = {number: broker.kafka for number, broker in flotilla.brokers.items()}
        return play_all((side.Side("Kafka", judge.addresses, wire), side.Side("Flotilla", addresses, wire)), only)
    finally:
        wire.end()
        judge.end()
        flotilla.end()


def run_secured(directory: pathlib.Path, libraries: pathlib.Path, only: re.Pattern[str]) -> list[Difference]:
    for name in ("kafka-secured", "flotilla-secured"):
        (directory / name).mkdir()
    judge = kafka.Kafka(directory / "kafka-secured", libraries, 1, "SASL_PLAINTEXT", security.KAFKA_CONFIGS)
    flotilla = secure(Cluster(directory / "flotilla-secured", size=1, authorization="true", offsets_topic_partitions=3,
                              transaction_topic_partitions=3))
    wire = security.SaslWire()
    try:
        both = (security.SecuredSide("Kafka", judge.start().addresses, wire),
                security.SecuredSide("Flotilla", {1: flotilla.start().bootstrap}, wire))
        versions = security.prepare(both, wire)
        return [difference for name, play in security.CASES.items() if only.search(name)
                for difference in compare(name, both, functools.partial(play, versions))]
    finally:
        wire.end()
        judge.end()
        flotilla.end()


def run_mixed(directory: pathlib.Path, libraries: pathlib.Path, only: re.Pattern[str], records: bool) -> list[Difference]:
    return [Difference(place, found, f"is tested against {recorded}") for place, found, recorded in mixed.run(directory, libraries, only, records)]


def run(directory: pathlib.Path, libraries: pathlib.Path, only: re.Pattern[str], records: bool) -> list[Difference]:
    """Starts only the clusters that a chosen case needs."""
    parts = ((run_open, ["versions", *sweep.REQUESTS, *cases.CASES]), (run_secured, list(security.CASES)),
             (functools.partial(run_mixed, records=records), list(mixed.CASES)))
    return [difference for part, names in parts if any(map(only.search, names))
            for difference in part(directory, libraries, only)]


def print_grouped(differences: list[Difference]) -> None:
    """Merges the same difference in many requests of an API into one line."""
    groups: dict[tuple[str, ...], list[Difference]] = {}
    for each in differences:
        request, _, field = each.place.partition(".answer")
        groups.setdefault((request.partition(": ")[0], field, each.kafka, each.flotilla), []).append(each)
    for rows in groups.values():
        more = f"  (and {len(rows) - 1} more requests)" if len(rows) > 1 else ""
        print(f"{rows[0]}{more}")


def report(found: list[Difference], known: list[tuple[re.Pattern[str], str]], is_whole: bool, is_all: bool) -> int:
    """Prints the differences without an explanation, and the explanations without a difference."""
    used = set()
    unexplained = []
    for difference in found:
        pattern, reason = next((line for line in known if line[0].search(str(difference))), (None, ""))
        if pattern is None:
            unexplained.append(difference)
        elif is_all:
            print(f"{difference}  # {reason}")
        used.add(pattern)
    print_grouped(unexplained)
    idle = [pattern.pattern for pattern, _ in known if pattern not in used] if is_whole else []
    for text in idle:
        print(f"tests/compare/differences.list: no difference matches any more: {text}")
    print(f"{len(found) - len(unexplained)} passed, {len(unexplained) + len(idle)} failed")
    return 1 if unexplained or idle else 0
