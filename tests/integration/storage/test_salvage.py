"""`flotilla salvage` prints what a consumer could read of a replica, or names the offsets that it lacks."""
import json
import random
import shutil
import subprocess

import mirrored
import pytest
from admin.test_health_of_configs import problems
from cluster import BUILD, wait_for
from share_consumer import create_topic
from storage.test_init import flip_a_byte
from storage.test_last_copy import values_of
from transactional import Brokers, Producer, batch, first_error, succeed

REQUEST_TIMED_OUT = 7
VALUES = [f"value-{number}" for number in range(6)]
TIERED = {"segment.ms": "1", "remote.storage.enable": "true", "local.retention.ms": "1"}


def salvage(cluster, *options, folder=None):
    result = cluster.tool("salvage", folder or folder_of(cluster), "--from", 0, *options, check=False)
    return result.returncode, values_of(result.stdout), result.stderr


def folder_of(cluster):
    return cluster.brokers[1].directory / "groups/1001"


def filled(make_cluster, *options):
    cluster = make_cluster(size=1, tls=False).start()
    cluster.tool("topic", "create", "t", "-p", 1, *options)
    for value in VALUES:
        cluster.tool("produce", "t", "-v", value)
    return cluster


def wait_for_checkpoint(cluster):
    """A new replica enters the commit checkpoint a moment late.  After an earlier kill, salvage cannot tell where its log ends."""
    wait_for(lambda: salvage(cluster)[0] == 0, "the replica's entry in the commit checkpoint")


def batch_positions(content):
    positions = [0]
    while positions[-1] < len(content):
        positions.append(positions[-1] + 12 + int.from_bytes(content[positions[-1] + 8:positions[-1] + 12], "big"))
    return positions


def test_any_flipped_bit_costs_at_most_its_batch_and_is_named(make_cluster):
    cluster = filled(make_cluster)
    assert cluster.brokers[1].stop() == 0
    assert salvage(cluster)[:2] == (0, VALUES)
    (segment,) = folder_of(cluster).glob("*.log")
    whole = segment.read_bytes()
    positions = batch_positions(whole)
    for number in 0, 2, 5:
        for byte, bit in [(7, 1), (7, 2), (7, 64), (5, 1), (0, 128), (11, 8), (16, 1), (26, 4), (65, 1)]:
            content = bytearray(whole)
            content[positions[number] + byte] ^= bit
            segment.write_bytes(content)
            status, values, words = salvage(cluster)
            assert (status, values) == (1, VALUES[:number] + VALUES[number + 1:]), (number, byte, bit)
            assert f"the offsets {number} to " in words

    content = bytearray(whole)
    content[positions[1] + 65] ^= 1
    content[positions[2] + 7] ^= 64
    segment.write_bytes(content)
    status, values, words = salvage(cluster)
    assert (status, values) == (1, VALUES[:1] + VALUES[3:]) and "the offsets 1 to 2 " in words


def test_random_damage_gives_all_records_or_status_1(make_cluster):
    cluster = filled(make_cluster, "-c", "segment.ms=1")
    assert cluster.brokers[1].stop() == 0
    files = {path: path.read_bytes() for path in sorted(folder_of(cluster).iterdir()) if path.suffix != ".index"}
    for seed in range(100):
        draw = random.Random(seed)
        damaged = draw.sample(list(files), draw.randint(1, 3))
        for path in damaged:
            content = files[path]
            at = draw.randrange(len(content) + 1)
            other = draw.choice([bytes(draw.randint(1, 600)), draw.randbytes(draw.randint(1, 9)), draw.choice(list(files.values()))])
            path.write_bytes(draw.choice([content[:at], content[:at] + other + content[at + len(other):]]))
        status, values, _ = salvage(cluster)
        assert (status, values) == (0, VALUES) or (status == 1 and values == [each for each in VALUES if each in values]), seed
        for path in damaged:
            path.write_bytes(files[path])


@pytest.mark.parametrize("lost", [slice(0, 1), slice(2, 3), slice(4, 6), slice(0, 6)], ids=["first", "middle", "last", "all"])
def test_missing_segments_are_named(make_cluster, lost):
    cluster = filled(make_cluster, "-c", "segment.ms=1")
    assert cluster.brokers[1].stop() == 0
    for segment in sorted(folder_of(cluster).glob("*.log"))[lost]:
        segment.unlink()
    aside = shutil.copytree(folder_of(cluster), cluster.directory / "aside")
    for folder in folder_of(cluster), aside:
        status, values, words = salvage(cluster, folder=folder)
        assert (status, values) == (1, VALUES[:lost.start] + VALUES[lost.stop:])
        assert f"the offsets {lost.start} to {lost.stop - 1} are damaged or missing" in words
    cluster.brokers[1].start()
    wait_for(lambda: "No refill" in cluster.tool("cluster", "health", check=False).stdout, "the advice")


def test_an_end_that_is_lost_after_a_crash_is_named(make_cluster):
    cluster = filled(make_cluster)
    (segment,) = folder_of(cluster).glob("*.log")
    copy = cluster.directory / "copy"

    def names_the_end():
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(folder_of(cluster), copy / "groups/1001")
        shutil.copy(cluster.brokers[1].directory / "commit-checkpoint", copy)
        content = segment.read_bytes()
        kept = batch_positions(content)[4]
        (copy / "groups/1001" / segment.name).write_bytes(content[:kept] + bytes(len(content) - kept))
        status, values, words = salvage(cluster, folder=copy / "groups/1001")
        return (status, values) == (1, VALUES[:4]) and "the offsets 4 to 5 " in words
    wait_for(names_the_end, "the commit index on the disk")
    assert salvage(cluster)[:2] == (0, VALUES)


def test_a_replica_outside_its_data_directory_is_not_called_whole(make_cluster):
    cluster = filled(make_cluster)
    wait_for_checkpoint(cluster)
    cluster.brokers[1].kill()
    groups = folder_of(cluster).parent
    groups.symlink_to(groups.rename(cluster.directory / "disk"))
    assert salvage(cluster)[:2] == (0, VALUES)
    for place, spelling in (groups, "1001"), (groups.parent, "groups/1001/."), (groups / "1001", "."), (groups / "1", "../1001/"):
        result = subprocess.run([BUILD / "flotilla", "salvage", spelling, "--from", "0"], cwd=place, env={"PWD": str(place)}, capture_output=True, text=True)
        assert (result.returncode, values_of(result.stdout)) == (0, VALUES), spelling
    copy = shutil.copytree(folder_of(cluster), cluster.directory / "1001.damaged-copy")
    (cluster.brokers[1].directory / "commit-checkpoint").write_bytes(b"")
    for folder in cluster.directory / "disk/1001", copy, folder_of(cluster):
        status, _, words = salvage(cluster, folder=folder)
        assert status == 1 and "the newest records may be missing" in words


def test_a_page_that_cannot_be_read_costs_only_its_batches(make_cluster):
    """A mapped page behind the end of its file raises SIGBUS, as a bad sector does."""
    cluster = make_cluster(size=1, tls=False).start()
    cluster.tool("topic", "create", "t", "-p", 1, "-c", "segment.ms=1")
    values = ["a" * 500_000, "b" * 500_000, "last"]
    for value in values:
        cluster.tool("produce", "t", stdin=value)
    assert cluster.brokers[1].stop() == 0
    with subprocess.Popen([BUILD / "flotilla", "salvage", folder_of(cluster), "--from", "0"], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as tool:
        begin = tool.stdout.read(1)  # the first record now fills the pipe
        sorted(folder_of(cluster).glob("*.log"))[1].write_bytes(b"")
        assert values_of(begin + tool.stdout.read()) == [values[0], "last"]
        words = tool.stderr.read()
        assert tool.wait() == 1 and "the offsets 1 to 1 are damaged" in words and "after offset 2 may be missing" in words


def test_trimmed_records_stay_deleted(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    cluster.tool("topic", "create", "t", "-p", 1)
    cluster.tool("produce", "t", stdin="\n".join(VALUES) + "\n")
    cluster.tool("topic", "trim", "t", "--before", 2)
    assert cluster.brokers[1].stop() == 0
    status, values, words = salvage(cluster)
    assert (status, values) == (0, VALUES[2:]) and "this copy begins at offset 2;" in words
    aside = shutil.copytree(folder_of(cluster), cluster.directory / "1001.damaged-1")
    (aside / "snapshot").unlink(missing_ok=True)  # nothing shows that the trim was committed
    status, values, words = salvage(cluster, "--start", 1, folder=aside)
    assert (status, values) == (1, VALUES[1:]) and "committed does not tell where this log ends" in words
    (folder_of(cluster) / "epochs").unlink()
    status, _, words = salvage(cluster)
    assert status == 1 and "may have deleted records" in words


def test_a_replica_that_was_moved_aside_knows_what_was_committed(make_cluster):
    cluster = make_cluster(tls=False, scrub_interval_ms=1000).start()
    cluster.create_topic("t", replication=3)
    for value in VALUES:
        cluster.tool("produce", "t", "-v", value)
    cluster.tool("topic", "trim", "t", "--before", 2)
    cluster.tool("produce", "t", "-v", "last")
    wait_for(lambda: cluster.replicas_agree("t"), "replicas agree")
    wait_for(lambda: salvage(cluster)[:2] == (0, [*VALUES[2:], "last"]), "the commit checkpoint")
    flip_a_byte(folder_of(cluster) / "group", 10)
    aside = folder_of(cluster).with_suffix(".damaged-1")
    cluster.brokers[1].wait_for_log(f"its directory is now {aside}")
    (aside / "snapshot").unlink(missing_ok=True)
    assert salvage(cluster, folder=aside)[:2] == (0, [*VALUES[2:], "last"])


def leave_uncommitted(make_cluster, name, version, **fields):
    """Returns a cluster with the record "first", and its only running broker, which has taken the request without a majority."""
    def attempt():
        cluster = make_cluster(tls=False).start()
        cluster.create_topic("t", replication=3)
        cluster.tool("produce", "t", "-v", "first")
        leader = cluster.leader_of("t")
        for broker in cluster.brokers.values():
            if broker is not leader:
                broker.kill()
        error = first_error(Brokers.of(cluster, retriable=()).ask_port(leader.kafka_port, name, version, timeout_ms=100, **fields))
        return error == REQUEST_TIMED_OUT and (cluster, leader)  # otherwise the leader has stepped down first
    return wait_for(attempt, "a request that stays uncommitted")


def test_a_trim_of_unknown_outcome_is_named(make_cluster):
    cluster, leader = leave_uncommitted(make_cluster, "delete_records", 2, topics=[
        {"name": "t", "partitions": [{"partition_index": 0, "offset": 1}]}])
    assert leader.stop() == 0
    folder = leader.directory / "groups/1001"
    status, values, words = salvage(cluster, folder=folder)
    assert (status, values) == (1, []) and "left out the offsets 0 to 0," in words
    assert salvage(cluster, "--start", 0, folder=folder)[:2] == (0, ["first"])


def test_records_that_may_be_uncommitted_are_named(make_cluster):
    cluster, leader = leave_uncommitted(make_cluster, "produce", 9, acks=-1, topic_data=[
        {"name": "t", "partition_data": [{"index": 0, "records": batch([b"uncommitted"])}]}])
    assert leader.stop() == 0
    status, values, words = salvage(cluster, folder=leader.directory / "groups/1001")
    assert (status, values) == (1, ["first", "uncommitted"]) and "printed the offsets 1 to 1, although" in words


def test_a_damaged_control_log_hides_no_batch_behind_a_truncation(make_cluster):
    cluster, leader = leave_uncommitted(make_cluster, "produce", 9, acks=-1, topic_data=[
        {"name": "t", "partition_data": [{"index": 0, "records": batch([b"uncommitted"])}]}])
    leader.kill()
    for broker in cluster.brokers.values():
        if broker is not leader:
            broker.start()
    cluster.tool("produce", "t", "-v", "second")
    leader.start()
    cluster.wait_until_ready()
    wait_for(lambda: cluster.replicas_agree("t"), "the truncation")
    assert leader.stop() == 0
    folder = leader.directory / "groups/1001"
    assert salvage(cluster, folder=folder)[:2] == (0, ["first", "second"])
    whole = (folder / "epochs").read_bytes()
    for position in range(1024, len(whole), 20):
        (folder / "epochs").write_bytes(whole)
        flip_a_byte(folder / "epochs", position)
        assert salvage(cluster, folder=folder)[1] == ["first", "second"], position


@pytest.mark.parametrize("commits", [False, True])
def test_a_transaction_without_its_marker_is_left_to_the_operator(make_cluster, commits):
    cluster = make_cluster(size=1, tls=False, transaction_topic_partitions=1).start()
    brokers = Brokers.of(cluster)
    create_topic(brokers, "t")
    producer = Producer(brokers, "one").init()
    for value, outcome in ("doubtful", commits), ("next", not commits):
        producer.send("t", [value])
        succeed(producer.try_end(outcome))
    producer.send("t", ["open"])
    assert cluster.brokers[1].stop() == 0
    (segment,) = folder_of(cluster).glob("*.log")
    flip_a_byte(segment, batch_positions(segment.read_bytes())[1] + 65)
    decided = [] if commits else ["next"]
    status, values, words = salvage(cluster)
    assert (status, values) == (1, decided) and "add --keep 4\n" in words
    assert f"the next readable one {'aborts' if commits else 'commits'}; if it was committed, add --keep 0\n" in words
    assert salvage(cluster, "--keep", 0, "--keep", 4)[1] == ["doubtful", *decided, "open"]
    assert "--keep 2: no undecided" in salvage(cluster, "--keep", 2)[2]


def test_records_that_are_only_in_the_write_ahead_stream_are_printed(make_cluster):
    cluster = make_cluster(size=1, tls=False, shards=1).start()
    broker, brokers = cluster.brokers[1], Brokers.of(cluster)
    create_topic(brokers, "t", partitions=32)
    wait_for_checkpoint(cluster)
    sent = []

    def crashes_before_the_segment_is_written():
        for partition in range(32):
            brokers.end_offset("t", partition)  # waits for the leader
        for _ in range(5):
            sent.append(f"value-{len(sent)}")
            answer = brokers.ask(("t", 0), "produce", 9, acks=-1, timeout_ms=10000, topic_data=[
                {"name": "t", "partition_data": [{"index": index, "records": batch([sent[-1].encode()])} for index in range(32)]}])
            succeed(first_error(answer))
        broker.kill()
        before = {path: path.read_bytes() for path in broker.directory.rglob("*") if path.is_file()}
        status, values, words = salvage(cluster)
        assert (status, values) == (0, sent), words
        assert before == {path: path.read_bytes() for path in broker.directory.rglob("*") if path.is_file()}
        is_deferred = not any(sent[-1].encode() in path.read_bytes() for path in folder_of(cluster).glob("*.log"))
        cluster.start()
        return is_deferred
    wait_for(crashes_before_the_segment_is_written, "a deferred append")


def test_describe_shows_the_partitions_beside_a_damaged_leader(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    cluster.tool("topic", "create", "t", "-p", 2, "-c", "segment.ms=1")
    for partition, value in (0, "first"), (0, "precious"), (0, "last"), (1, "other"):
        cluster.tool("produce", "t", "-p", partition, "-v", value)
    assert cluster.brokers[1].stop() == 0
    for path in folder_of(cluster).glob("*.log"):
        path.write_bytes(path.read_bytes().replace(b"precious", b"precioux"))
    cluster.start()
    wait_for(lambda: "leader_damaged" in problems(cluster), "the outage")
    described = json.loads(cluster.tool("topic", "describe", "t", "-o", "json").stdout)
    assert [partition["end_offset"] for partition in described["partitions"]] == [None, 1]


def wait_for_eviction(cluster, value):
    def is_evicted():
        try:
            return not any(value.encode() in path.read_bytes() for path in folder_of(cluster).glob("*.log"))
        except FileNotFoundError:
            return False
    wait_for(is_evicted, "the end of the local retention")


def test_a_tiered_partition_comes_from_the_archive_and_the_segments(make_cluster, tmp_path):
    url = f"file://{tmp_path}/archive"
    cluster = make_cluster(size=1, tls=False, archive_url=url, retention_check_ms=100, transaction_topic_partitions=1).start()
    brokers = Brokers.of(cluster)
    create_topic(brokers, "t", configs=TIERED)
    cluster.tool("produce", "t", stdin="trimmed\nkept\n")
    producers = [Producer(brokers, name).init() for name in ("one", "two")]
    for number in range(3):
        for place, producer in enumerate(producers):
            producer.send("t", [f"{place}-{number}"])
        for place, producer in enumerate(producers):
            succeed(producer.try_end((place + number) % 2 == 0))
    cluster.tool("produce", "t", "-v", "archived")
    wait_for_eviction(cluster, "archived")
    cluster.tool("topic", "trim", "t", "--before", 1)
    cluster.tool("topic", "configure", "t", "local.retention.ms=1d")
    cluster.tool("produce", "t", "-v", "local")
    everything = ["kept", "0-0", "1-1", "0-2", "archived", "local"]
    assert cluster.tool("consume", "t", "--exit").stdout.split() == everything
    assert cluster.brokers[1].stop() == 0

    assert salvage(cluster, "--archive", url)[:2] == (0, everything)
    status, values, words = salvage(cluster)
    assert (status, values) == (1, ["local"]) and "the offsets 1 to 14 are only in the archive" in words
    for name in "group", "epochs", "snapshot":
        path = folder_of(cluster) / name
        whole = path.read_bytes()
        flip_a_byte(path, {"group": 10, "epochs": 1030, "snapshot": len(whole) - 1}[name])
        status, values, words = salvage(cluster, "--archive", url)
        assert (status, values[-len(everything):]) == (int(name != "group"), everything) and f"the file {name}" in words
        path.write_bytes(whole)
    lost = next(path for path in tmp_path.glob("archive/*/tiered/*/1001/*") if b"kept" in path.read_bytes())
    lost.unlink()
    status, values, words = salvage(cluster, "--archive", url)
    assert status == 1 and "kept" not in values and "local" in values and "the offsets 1 to " in words and lost.name in words


def test_the_archive_cuts_no_transaction_of_the_segments(make_cluster, tmp_path):
    url = f"file://{tmp_path}/archive"
    cluster = make_cluster(size=1, tls=False, archive_url=url, retention_check_ms=100, transaction_topic_partitions=1).start()
    brokers = Brokers.of(cluster)
    create_topic(brokers, "t", configs=TIERED)
    cluster.tool("produce", "t", "-v", "archived")
    wait_for_eviction(cluster, "archived")
    cluster.tool("topic", "configure", "t", "local.retention.ms=1d", "segment.ms=1d")
    producer = Producer(brokers, "one").init()
    for value in "debit", "credit":
        producer.send("t", [value])
    succeed(producer.try_end(True))
    wait_for(lambda: brokers.end_offset("t") == 4, "the marker")
    assert cluster.brokers[1].stop() == 0
    assert values_of(cluster.tool("salvage", folder_of(cluster), "--from", 2, "--archive", url).stdout) == ["debit", "credit"]


def test_a_transaction_that_begins_in_the_archive_comes_whole(make_cluster, tmp_path):
    url = f"file://{tmp_path}/archive"
    cluster = make_cluster(size=1, tls=False, archive_url=url, retention_check_ms=100, transaction_topic_partitions=1).start()
    brokers = Brokers.of(cluster)
    create_topic(brokers, "t", configs={"remote.storage.enable": "true", "local.retention.bytes": "1"})
    one, two = (Producer(brokers, name).init() for name in ("one", "two"))
    steps = [(one, "old"), (one, True), (two, "aborted"), (one, "debit"), (two, False), (one, "credit")]
    for offset, (producer, step) in enumerate(steps):
        succeed(producer.try_end(step)) if isinstance(step, bool) else producer.send("t", [step])
        wait_for(lambda offset=offset: brokers.end_offset("t", committed=False) == offset + 1, "the batch")
    cluster.tool("topic", "configure", "t", "segment.ms=1")
    one.send("t", ["fee"])
    cluster.tool("topic", "configure", "t", "segment.ms=1d")
    succeed(one.try_end(True))
    wait_for_eviction(cluster, "credit")
    assert cluster.brokers[1].stop() == 0
    for offset in 2, 4, 5, 6, 7:
        result = cluster.tool("salvage", folder_of(cluster), "--from", offset, "--archive", url)
        assert values_of(result.stdout) == ["debit", "credit", "fee"], offset
    assert not cluster.tool("salvage", folder_of(cluster), "--from", 8, "--archive", url).stdout
    result = cluster.tool("salvage", folder_of(cluster), "--from", 6, check=False)
    assert result.returncode == 1 and "may begin below offset 6, in the archive" in result.stderr
    (folder_of(cluster) / "snapshot").unlink()
    for options, values in ((), ["fee"]), (("--archive", url, "--start", 4), ["credit", "fee"]):
        result = cluster.tool("salvage", folder_of(cluster), "--from", 6, *options, check=False)
        assert (result.returncode, values_of(result.stdout)) == (1, values) and "the file snapshot" in result.stderr


def test_a_tiered_mirror_comes_from_the_archive_too(make_cluster, tmp_path):
    """Its snapshot has a section before the list of objects."""
    url = f"file://{tmp_path}/archive"
    cluster = make_cluster(size=1, tls=False, archive_url=url, retention_check_ms=100).start()
    brokers = Brokers.of(cluster)
    mirrored.create(brokers, "t", TIERED)
    for offset, value in enumerate(VALUES):
        mirrored.append(brokers, "t", mirrored.plain(offset, value.encode()))
    wait_for_eviction(cluster, VALUES[-1])
    assert cluster.brokers[1].stop() == 0
    assert salvage(cluster, "--archive", url)[:2] == (0, VALUES)
