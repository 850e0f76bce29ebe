"""Applies every accident to every path of one broker's data directory, while a second broker lags and the third is late.

The paths are those that a real broker has left, so a new kind of file needs no change here. With
FLOTILLA_TEST_EVERY_ACCIDENT=1 each test takes every path, after a kill and after a stop. Otherwise the tests share the
paths among them."""
import os
import random
import re
import shutil
import signal
import struct
import time

import pytest

from admin.test_health_of_configs import problems
from cluster import wait_for
from levels import NEWEST, wait_for_level
from messages import Client, batch, batches, crc32c
from stored_content import append
from membership.test_membership import add_broker, wait_for_voters

ELECTION_MS = 200
KEYS = {"tls": False, "shards": 1, "heartbeat_ms": 40, "election_ms": ELECTION_MS, "compaction_check_ms": 100,
        "scrub_interval_ms": 1000, "scrub_bytes_per_second": 1 << 26}
EARLY, LATE = 8, 20  # records before and after the older copy
GAVE_UP = 3  # exit status
ADVICE = re.compile(r"remove the file meta|meta is damaged.*remove that file")
NOTICE = re.compile(r"is damaged|cannot prove|what is left")


# ---- Accidents ----

def remove(path):
    shutil.rmtree(path) if path.is_dir() else path.unlink()


def on_files(change):
    def accident(path, _older):
        for file in [path] if path.is_file() else filter(os.path.isfile, path.rglob("*")):
            file.write_bytes(change(file.read_bytes()))
    return accident


def put_back(path, older):
    remove(path)
    if older.exists():
        (shutil.copytree if older.is_dir() else shutil.copy)(older, path)


ACCIDENTS = {
    "missing": lambda path, _older: remove(path),
    "shortened": on_files(lambda content: content[:len(content) // 2]),
    "zeroed": on_files(lambda content: bytes(len(content))),
    "overwritten": on_files(lambda content: random.Random(1).randbytes(len(content))),
    "older": put_back,
}
EVERY_ACCIDENT = bool(os.environ.get("FLOTILLA_TEST_EVERY_ACCIDENT"))
CASES = [(accident, end) for accident in ACCIDENTS for end in (("kill", "stop") if EVERY_ACCIDENT else ("kill",))]


# ---- The setting ----

def copy(source, target):
    """Leaves out all but one of the reserve's equal files."""
    def reserve(folder, names):
        return sorted(names)[1:] if folder.endswith("/reserve") else []
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, ignore=reserve)


def copy_while_running(broker, target):
    broker.pause()
    copy(broker.directory, target)
    broker.process.send_signal(signal.SIGCONT)


def checkpoint_is_written(broker):
    """Returns whether commit-checkpoint has the last index of every group."""
    content = (broker.directory / "commit-checkpoint").read_bytes()[4096:]
    saved = {group: commit + ahead for group, _, commit, ahead, _ in struct.iter_unpack(">QQQII", content)}
    return all(saved.get(group["group"]) == group["last_index"] for group in broker.status()["groups"])


def write(cluster, numbers, padding=0):
    for number in numbers:
        append(cluster, "t", batch([f"record {number:04}" + " " * padding], key=str(number).encode()))


def write_early(cluster):
    """Leaves a tombstone, closed and compacted segments, and the producers' snapshot."""
    wait_for_level(cluster.start(), NEWEST)
    cluster.create_topic("gone")
    cluster.tool("topic", "delete", "gone", "--yes")
    cluster.tool("topic", "create", "t", "--config", "cleanup.policy=compact,delete", "--config", "segment.bytes=1024",
                 "--config", "min.cleanable.dirty.ratio=0")
    write(cluster, range(EARLY), padding=200)
    wait_for(lambda: cluster.replicas_agree("t"), "the early records on all replicas")


def write_late(cluster, end="kill"):
    """Lets broker 3 lag. Only brokers 1 and 2 have the late records and the last change of the metadata."""
    first, second, third = cluster.brokers.values()
    assert third.stop() == 0
    write(cluster, range(EARLY, EARLY + LATE))
    cluster.tool("topic", "configure", "t", "retention.ms=-1", "--brokers", first.kafka)
    wait_for(lambda: cluster.replicas_agree("t") and checkpoint_is_written(second), "the checkpoint of broker 2")
    first.pause()
    getattr(second, end)()
    first.kill()


def stored_numbers(broker):
    """Returns the numbers of the records that the broker serves, or None while it serves none."""
    numbers, offset = [], 0
    with Client(broker.kafka_port) as client:
        while True:
            answer = client.ask("fetch", 4, replica_id=-1, max_bytes=1 << 20, topics=[{"topic": "t", "partitions": [
                {"partition": 0, "fetch_offset": offset, "partition_max_bytes": 1 << 20}]}])
            part = answer["responses"][0]["partitions"][0]
            if part["error_code"] != 0:
                return None
            if offset >= part["high_watermark"]:
                return [numbers]
            if not batches(part["records"]):
                return None
            numbers += [int(number) for number in re.findall(rb"record (\d{4})", part["records"])]
            offset = batches(part["records"])[-1][0] + 1


def reachable(question):
    """Returns the answer of brokers that may be starting or ending, or None."""
    try:
        return question()
    except (OSError, EOFError):
        return None


def has_leader(cluster):
    return reachable(lambda: any(report["role"] == "leader" for report in cluster.groups("t").get(0, {}).values()))


def start_late(cluster):
    """Starts brokers 2 and 3, and broker 1 only after they had their chance to elect a leader."""
    first, second, third = cluster.brokers.values()
    second.log_path.write_text("")
    is_new = not second.directory.exists()
    third.start()
    second.start()
    wait_for(lambda: is_new or not second.is_running() or NOTICE.search(second.log()) or has_leader(cluster),
             "a leader, or a broker 2 that notices")
    if not has_leader(cluster):
        time.sleep(3 * ELECTION_MS / 1000)  # a broker that noticed must still not vote
    first.start()


def wait_until_whole(cluster, may_ask=False):
    """With may_ask, follows the advice of a refused broker 2."""
    second = cluster.brokers[2]

    def is_ready():
        if not second.is_running():
            assert may_ask and ADVICE.search(second.log()), second.log()[-3000:]
            (second.directory / "meta").unlink()
            second.log_path.write_text("")
            second.start()
        return all(reachable(lambda broker=broker: broker.get("/readyz")) for broker in cluster.brokers.values())

    wait_for(is_ready, "all brokers ready")
    (numbers,) = wait_for(lambda: reachable(lambda: stored_numbers(cluster.leader_of("t"))), "the records")
    assert numbers == list(range(EARLY + LATE))
    (config,) = Client(cluster.brokers[3].kafka_port).ask("describe_configs", 1, resources=[
        {"resource_type": 2, "resource_name": "t", "configuration_keys": ["retention.ms"]}])["results"][0]["configs"]
    assert config["value"] == "-1"


# ---- Three brokers ----

@pytest.mark.slow
@pytest.mark.parametrize(("accident", "end"), CASES)
def test_no_accident_with_one_broker_loses_a_record(make_cluster, accident, end):
    cluster = make_cluster(**KEYS)
    second, older = cluster.brokers[2], cluster.directory / "older"
    write_early(cluster)
    copy_while_running(second, older)
    write_late(cluster, end)
    kept = {broker: cluster.directory / f"kept{broker.number}" for broker in cluster.brokers.values()}
    for broker, place in kept.items():
        copy(broker.directory, place)
    paths = sorted(path.relative_to(kept[second]) for path in [kept[second], *kept[second].rglob("*")])
    assert {"meta", "groups", "epochs", "tombstones"} <= {path.name for path in paths}
    if accident == "older":
        paths = paths[1:]  # the next test has the whole directory
    if not EVERY_ACCIDENT:
        paths = paths[CASES.index((accident, end))::len(CASES)]
    for path in paths:
        print(f"{path} is {accident}")
        for broker, place in kept.items():
            copy(place, broker.directory)
        ACCIDENTS[accident](second.directory / path, older / path)
        start_late(cluster)
        wait_until_whole(cluster, may_ask=str(path) in (".", "groups") or (accident, str(path)) == ("older", "commit-checkpoint"))
        for broker in cluster.brokers.values():
            broker.kill()


@pytest.mark.slow
@pytest.mark.parametrize("accident", ["missing", "shortened", "zeroed", "overwritten", "cut behind its first entry"])
def test_no_accident_to_the_checkpoint_hides_a_missing_replica(make_cluster, accident):
    cluster = make_cluster(**KEYS)
    second = cluster.brokers[2]
    write_early(cluster)
    write_late(cluster)
    ACCIDENTS.get(accident, on_files(lambda content: content[:4096 + 32]))(second.directory / "commit-checkpoint", None)
    (folder,) = (path for path in (second.directory / "groups").iterdir() if path.name != "1")
    remove(folder)
    start_late(cluster)
    wait_until_whole(cluster)


def newer_record(broker, position, size):
    content = (broker.directory / "commit-checkpoint").read_bytes()[position:]
    return max(content[:size], content[size:2 * size])


def directory_id(broker):
    return (broker.directory / "meta").read_bytes()[28:44]


def own_generation(broker, witness):
    """Returns the generation that the broker has stored for the witness."""
    record = newer_record(broker, 1536, 1280)
    highest, unlisted, count = struct.unpack_from(">QQI", record)
    if highest == 0:
        return struct.unpack_from(">Q", newer_record(broker, 512, 512))[0]
    slots = dict(struct.iter_unpack(">II", record[20:20 + 8 * count]))
    return slots.get(crc32c(directory_id(witness)) | 1 << 31, slots.get(witness.number, unlisted))


def heard_generation(witness, broker):
    """Returns the generation that the witness has stored of the broker."""
    record = newer_record(witness, 512, 512)
    (count,) = struct.unpack_from(">I", record, 8)
    return {number: generation for number, _, generation in struct.iter_unpack(">I16sQ", record[12:12 + 28 * count])}.get(broker.number, 0)


def copy_before_witness(broker, witness):
    """Returns a copy of the running broker's directory, once the witness has stored a later generation."""
    older = broker.cluster.directory / "older"
    copy_while_running(broker, older)
    copied = own_generation(broker, witness)
    wait_for(lambda: heard_generation(witness, broker) > copied, "a later generation on the witness")
    return older


def add_witness(cluster):
    """Adds broker 4, which makes no majority of the controllers with broker 1."""
    add_broker(cluster, 4)
    cluster.wait_until_ready()
    wait_for_voters(cluster, {1, 2, 3}, {1, 2, 3, 4})


def assert_refused(broker):
    assert broker.ended() == GAVE_UP
    assert "the data directory is an older copy of itself" in broker.log()


@pytest.mark.slow
def test_a_snapshot_of_a_running_broker_is_refused(make_cluster):
    cluster = make_cluster(**KEYS)
    second = cluster.brokers[2]
    write_early(cluster)
    older = copy_before_witness(second, cluster.brokers[3])
    write_late(cluster)
    copy(older, second.directory)
    start_late(cluster)
    assert_refused(second)
    wait_until_whole(cluster, may_ask=True)


@pytest.mark.slow
@pytest.mark.parametrize("name", ["meta", "commit-checkpoint"])
def test_a_file_from_an_earlier_start_and_generation_loses_no_record(make_cluster, name):
    cluster = make_cluster(**KEYS)
    second = cluster.brokers[2]
    write_early(cluster)
    older = copy_before_witness(second, cluster.brokers[3])
    second.kill()
    second.start()
    cluster.wait_until_ready()
    write_late(cluster)
    put_back(second.directory / name, older / name)
    start_late(cluster)
    wait_until_whole(cluster, may_ask=name != "meta")


@pytest.mark.slow
def test_a_copy_that_lacks_only_a_time_without_a_controller_is_refused(make_cluster):
    cluster = make_cluster(**KEYS).start()
    add_witness(cluster)
    wait_for_level(cluster, NEWEST)
    first, _, _, witness = cluster.brokers.values()
    for broker in cluster.brokers.values():
        broker.kill()
    before = own_generation(first, witness)
    first.start()
    witness.start()
    wait_for(lambda: own_generation(first, witness) > before, "the two brokers to meet")
    older = copy_before_witness(first, witness)
    first.kill()
    copy(older, first.directory)
    first.start()
    assert_refused(first)


@pytest.mark.slow
def test_a_copy_that_has_run_beside_another_broker_for_longer_is_refused(make_cluster):
    cluster = make_cluster(**KEYS)
    wait_for_level(cluster.start(), NEWEST)
    witness, second, third = cluster.brokers.values()
    third.kill()
    older = copy_before_witness(second, witness)
    witness.kill()
    second.kill()
    copy(older, second.directory)
    second.start()
    third.start()
    wait_for(lambda: own_generation(second, third) > heard_generation(witness, second), "more generations than the original had")
    witness.start()
    assert_refused(second)


@pytest.mark.slow
def test_a_copy_that_has_run_beside_the_unmounted_disk_of_its_witness_is_refused(make_cluster):
    cluster = make_cluster(**KEYS)
    wait_for_level(cluster.start(), NEWEST)
    witness, second, _ = cluster.brokers.values()
    older = copy_before_witness(second, witness)
    for broker in cluster.brokers.values():
        broker.kill()
    heard = heard_generation(witness, second)
    copy(older, second.directory)
    unmounted = witness.directory.rename(cluster.directory / "unmounted")
    second.start()
    witness.start()
    wait_for(lambda: own_generation(second, witness) >= heard, "as many generations as the witness knows")
    witness.kill()
    copy(unmounted, witness.directory)
    witness.start()
    assert_refused(second)


@pytest.mark.slow
def test_a_copy_ends_when_a_witness_that_joined_later_calls(make_cluster):
    cluster = make_cluster(**KEYS)
    wait_for_level(cluster.start(), NEWEST)
    first, second, third = cluster.brokers.values()
    first.kill()
    older = cluster.directory / "older"
    copy_while_running(second, older)
    founders = "[" + ", ".join(f"{broker.number}@{broker.host}:{broker.peer_port}" for broker in (first, second, third)) + "]"
    first.extra["controllers"] = second.extra["controllers"] = founders
    witness = add_broker(cluster, 4)
    wait_for(witness.is_ready, "the witness to join")
    wait_for(lambda: heard_generation(witness, second) > 0, "a generation on the witness")
    for broker in (witness, second, third):
        broker.kill()
    copy(older, second.directory)
    first.start()
    second.start()
    wait_for(second.is_ready, "the copy to run beside a broker that knows no better")
    first.kill()  # this controller leader would refuse the witness, which it has never known
    witness.start()
    assert_refused(second)


@pytest.mark.slow
def test_a_witness_without_meta_and_without_a_controller_remembers_a_generation(make_cluster):
    cluster = make_cluster(**KEYS)
    wait_for_level(cluster.start(), NEWEST)
    witness, second, _ = cluster.brokers.values()
    for broker in cluster.brokers.values():
        broker.kill()
    (witness.directory / "meta").unlink()
    second.start()
    witness.start()
    older = copy_before_witness(second, witness)
    second.kill()
    witness.kill()
    copy(older, second.directory)
    witness.start()
    second.start()
    assert_refused(second)


@pytest.mark.slow
def test_an_original_that_its_copy_has_overtaken_returns_without_meta(make_cluster):
    cluster = make_cluster(size=4, **KEYS)
    write_early(cluster)
    write(cluster, range(EARLY, EARLY + LATE))
    cluster.tool("topic", "configure", "t", "retention.ms=-1")
    first, second, third, witness = cluster.brokers.values()
    for broker in cluster.brokers.values():
        broker.kill()
    original = cluster.directory / "original"
    copy(second.directory, original)
    copied = own_generation(second, witness)
    second.start()
    witness.start()
    wait_for(lambda: heard_generation(witness, second) > copied, "a generation that the original lacks")
    second.kill()
    copy(original, second.directory)
    second.start()
    assert_refused(second)
    first.start()
    third.start()
    wait_until_whole(cluster, may_ask=True)


@pytest.mark.slow
def test_half_connected_brokers_hear_each_others_generations(make_cluster):
    cluster = make_cluster(**KEYS)
    wait_for_level(cluster.start(), NEWEST)
    first, _, witness = cluster.brokers.values()
    first.kill()
    ports = {broker: cluster.ports.take() if broker is witness else broker.peer_port for broker in cluster.brokers.values()}
    first.extra["controllers"] = "[" + ", ".join(f"{broker.number}@{broker.host}:{port}" for broker, port in ports.items()) + "]"
    first.start()
    before, witness_before = own_generation(first, witness), own_generation(witness, first)
    wait_for(lambda: heard_generation(witness, first) > before, "a later generation on the caller")
    wait_for(lambda: heard_generation(first, witness) > witness_before, "a later generation on the broker that cannot dial")


@pytest.mark.slow
def test_a_broker_with_a_full_disk_raises_its_generation(make_cluster):
    cluster = make_cluster(**KEYS)
    full = cluster.brokers[2]
    full.extra["disk_reserve_bytes"] = 1 << 48
    for broker in cluster.brokers.values():
        broker.start()
    cluster.brokers[3].wait_for_log("metadata is loaded")
    full.wait_for_log("is nearly full")
    before = own_generation(full, cluster.brokers[3])
    wait_for(lambda: heard_generation(cluster.brokers[3], full) > before, "a later generation on broker 3")


def test_a_broker_says_that_it_cannot_store_its_generation(make_cluster):
    broker = make_cluster(**KEYS).start().brokers[2]
    remove(broker.directory / "commit-checkpoint")
    broker.wait_for_log("cannot store the generation of the data directory: No such file")


# ---- Partitions with one replica ----

def create_on(broker, partitions):
    answer = Client(broker.cluster.controller().kafka_port).ask("create_topics", 4, timeout_ms=60000, topics=[
        {"name": "t", "num_partitions": -1, "replication_factor": -1,
         "assignments": [{"partition_index": number, "broker_ids": [broker.number]} for number in partitions]}])
    assert answer["topics"][0]["error_code"] == 0


def leave_records_in_the_wal(cluster, broker, restarts=False):
    """Kills the broker right after writes to so many partitions that it uses its write-ahead stream.
    With restarts, the stream holds only the second of the two records."""
    partitions = range(20)
    create_on(broker, partitions)
    for number in range(2):
        if restarts and number == 1:
            assert broker.stop() == 0
            broker.start()
            cluster.wait_until_ready()
        wait_for(lambda: sum(any(report["role"] == "leader" for report in reports.values())
                             for reports in cluster.groups("t").values()) == len(partitions), "all leaders")
        wait_for(lambda: (broker.directory / "shard-0.state").exists(), "the write-ahead stream")
        with Client(broker.kafka_port) as client:
            answer = client.ask("produce", 9, acks=-1, timeout_ms=20000, topic_data=[{"name": "t", "partition_data": [
                {"index": index, "records": batch([f"record {number:04}"])} for index in partitions]}])
        assert not any(part["error_code"] for part in answer["responses"][0]["partition_responses"])
    broker.kill()


def test_a_broker_waits_for_its_unmounted_groups(make_cluster):
    cluster = make_cluster(**KEYS)
    wait_for_level(cluster.start(), NEWEST)
    second = cluster.brokers[2]
    leave_records_in_the_wal(cluster, second)
    groups = second.directory / "groups"
    away = groups.rename(cluster.directory / "unmounted")
    groups.mkdir()
    second.start()
    wait_for(lambda: "mount its disk" in second.log(), "the missing disk")
    assert "what is left" not in second.log()
    assert second.ended() != 0
    away.rename(groups)
    second.start()
    assert wait_for(lambda: reachable(lambda: stored_numbers(second)), "the records") == [[0, 1]]


def test_an_only_replica_in_doubt_goes_on(make_cluster):
    cluster = make_cluster(**KEYS).start()
    second = cluster.brokers[2]
    create_on(second, range(50))
    write(cluster, [0])
    for _ in range(3):
        cluster.wait_until_ready()
        assert second.stop() == 0
        remove(second.directory / "meta")
        second.start()
        assert wait_for(lambda: reachable(lambda: stored_numbers(second)), "the records") == [[0]]
    assert second.stop() == 0
    assert not second.log_has("had the only replica")


def test_a_copy_from_before_the_other_replicas_left_is_reported_as_lost(make_cluster):
    cluster = make_cluster(**KEYS).start()
    second, older = cluster.brokers[2], cluster.directory / "older"
    cluster.create_topic("t")
    write(cluster, [0])
    wait_for(lambda: cluster.replicas_agree("t"), "the record on all replicas")
    copy_while_running(second, older)
    cluster.tool("topic", "reassign", "t", "--replicas", "2", "--wait")
    second.kill()
    copy(older, second.directory)
    remove(second.directory / "meta")
    second.start()
    second.wait_for_log("had the only replica of t-0")


def test_a_copy_from_before_a_reassignment_does_not_lead_alone(make_cluster):
    cluster = make_cluster(**KEYS).start()
    first, second, third = cluster.brokers.values()
    older = cluster.directory / "older"
    create_on(second, [0])
    write(cluster, [0])
    assert second.stop() == 0
    copy(second.directory, older)
    second.start()
    cluster.wait_until_ready()
    cluster.tool("topic", "reassign", "t", "--replicas", "1,2,3", "--wait")
    write(cluster, [1, 2])
    wait_for(lambda: cluster.replicas_agree("t"), "the records on all replicas")
    for broker in (first, second, third):
        broker.kill()
    copy(older, second.directory)
    remove(second.directory / "meta")
    second.start()
    wait_for(lambda: len(reachable(lambda: second.status()["groups"]) or []) == 2, "both groups on broker 2")
    time.sleep(5 * ELECTION_MS / 1000)  # its chance to elect itself
    assert "leader" not in [group["role"] for group in second.status()["groups"]]
    first.start()
    third.start()
    cluster.wait_until_ready()
    wait_for(lambda: cluster.replicas_agree("t"), "the readmitted replica")
    assert wait_for(lambda: stored_numbers(cluster.leader_of("t")), "the records") == [[0, 1, 2]]


# ---- A single broker ----

@pytest.fixture
def single(make_cluster):
    """Returns a stopped broker with the late records, and an older copy of its directory."""
    cluster = make_cluster(size=1, **KEYS)
    broker, older = cluster.brokers[1], cluster.directory / "older"
    write_early(cluster)
    assert broker.stop() == 0
    copy(broker.directory, older)
    write(cluster.start(), range(EARLY, EARLY + LATE))
    assert broker.stop() == 0
    return broker, older


@pytest.mark.parametrize(("accident", "words"), [
    ("missing", "its directory is missing"), ("older", f"the log ends at offset {EARLY} ")])
def test_a_single_broker_names_its_loss_and_serves_again_with_the_files(single, accident, words):
    broker, older = single
    (folder,) = (path for path in (broker.directory / "groups").iterdir() if path.name != "1")
    kept = shutil.copytree(folder, older.with_name("kept"))
    ACCIDENTS[accident](folder, older / "groups" / folder.name)
    broker.start()
    broker.wait_for_log("(t-0): its replica here is damaged, and it is the only one")
    assert words in broker.log()
    assert stored_numbers(broker) is None
    assert broker.stop() == 0
    shutil.rmtree(folder, ignore_errors=True)
    kept.rename(folder)
    broker.cluster.start()
    assert wait_for(lambda: stored_numbers(broker), "the records") == [list(range(EARLY + LATE))]


def test_health_names_an_only_replica_that_runs_with_a_damaged_batch(make_cluster):
    cluster = make_cluster(size=1, **KEYS).start()
    cluster.tool("topic", "create", "t", "-p", 1, "-c", "segment.ms=1")
    for value in "first", "precious", "last":
        cluster.tool("produce", "t", "-v", value)
    broker = cluster.brokers[1]
    assert broker.stop() == 0
    for path in broker.directory.glob("groups/1001/*.log"):
        path.write_bytes(path.read_bytes().replace(b"precious", b"precioux"))
    cluster.start()
    cluster.tool("consume", "t", "--exit", "--timeout-ms", 1000, check=False)
    assert "Broker 1 has 1 replica with data" in wait_for(lambda: problems(cluster).get("replica_damaged"), "the warning")
    assert "leads 1 partition that it cannot serve" in wait_for(lambda: problems(cluster).get("leader_damaged"), "the outage")
    cluster.tool("topic", "delete", "t", "--yes")
    wait_for(lambda: not {"replica_damaged", "leader_damaged"} & problems(cluster).keys(), "its end")


def test_a_single_broker_goes_on_when_its_operator_accepts_the_loss(single):
    broker, older = single
    (folder,) = (path for path in (broker.directory / "groups").iterdir() if path.name != "1")
    put_back(folder, older / "groups" / folder.name)
    (broker.directory / "meta").unlink()
    broker.cluster.start()
    assert wait_for(lambda: stored_numbers(broker), "the records") == [list(range(EARLY))]
    broker.wait_for_log(f"its only replica goes on from offset {EARLY},")


FILES_OF_ONLY_REPLICAS = {
    "no folders": ("groups/100?", "is missing or cut short; put it back"),
    "no segments": ("groups/100?/*.log", "is missing or cut short; put it back"),
    "short segments": ("groups/100?/*.log", "is missing or cut short; put it back"),
    "no stream": ("wal/?.[01]", "the write-ahead stream is damaged"),
}


@pytest.mark.parametrize("size", [1, 3])
@pytest.mark.parametrize("accident", FILES_OF_ONLY_REPLICAS)
def test_a_broker_keeps_its_wal_until_the_files_of_only_replicas_are_back(make_cluster, accident, size):
    cluster = make_cluster(size=size, **KEYS)
    wait_for_level(cluster.start(), NEWEST)
    broker = cluster.brokers[1]
    leave_records_in_the_wal(cluster, broker, restarts=True)
    pattern, words = FILES_OF_ONLY_REPLICAS[accident]
    paths = list(broker.directory.glob(pattern))
    away = [path.rename(cluster.directory / f"away{number}") for number, path in enumerate(paths)]
    for path in paths if accident == "short segments" else []:
        path.write_bytes(b"")
    broker.start()
    assert broker.ended() == 2 and words in broker.log()
    for path, place in zip(away, paths, strict=True):
        path.rename(place)
    broker.start()
    cluster.wait_until_ready()
    assert wait_for(lambda: stored_numbers(broker), "the records") == [[0, 1]]


def test_a_replay_names_a_short_segment_whose_writes_it_leaves_out(make_cluster):
    cluster = make_cluster(**KEYS)
    wait_for_level(cluster.start(), NEWEST)
    broker = cluster.brokers[1]
    cluster.create_topic("t", partitions=20, replication=3)
    for _ in range(2):  # the stream then holds only the later records
        assert broker.stop() == 0
        broker.start()
        cluster.wait_until_ready()
        wait_for(lambda: (broker.directory / "shard-0.state").exists(), "the write-ahead stream")
        cluster.tool("produce", "t", "--key-separator", ":", stdin="".join(f"{key}:value\n" for key in range(400)))
        wait_for(lambda: cluster.replicas_agree("t"), "the records on all replicas")
    broker.kill()
    for segment in broker.directory.glob("groups/10??/*.log"):
        segment.write_bytes(b"")
    broker.start()
    broker.wait_for_log(f"cannot continue a file that was cut short: {broker.directory}/groups/10")


def test_only_a_removed_meta_lets_a_single_broker_give_up_its_wal(make_cluster):
    cluster = make_cluster(size=1, **KEYS)
    wait_for_level(cluster.start(), NEWEST)
    broker = cluster.brokers[1]
    leave_records_in_the_wal(cluster, broker)
    remove(broker.directory / "wal")
    remove(broker.directory / "commit-checkpoint")
    broker.start()
    broker.wait_for_log("the write-ahead stream is damaged")
    assert "what is left" not in broker.log()
    assert broker.ended() != 0
    remove(broker.directory / "meta")
    cluster.start()
    assert "what is left" in broker.log()


@pytest.mark.parametrize("has_meta", [True, False])
def test_a_single_broker_without_its_metadata_ends_and_gives_no_harmful_advice(single, has_meta):
    broker, _ = single
    remove(broker.directory / "groups" / "1")
    if not has_meta:
        remove(broker.directory / "meta")
    broker.start()
    assert broker.ended() != 0
    assert "group 1: not served any more" in broker.log() and "its directory is missing" in broker.log()
    assert "empty" not in broker.log()
