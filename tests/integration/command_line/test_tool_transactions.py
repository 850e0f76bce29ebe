"""Tests flotilla transaction, and the other commands on topics with markers and open transactions."""
import shutil

import pytest

from cluster import PATIENCE_SECONDS, Cluster, wait_for
from shell import Shell
from transactional import PRODUCER_FENCED, Brokers, Producer

KEYS = {"tls": False, "offsets_topic_partitions": 1, "group_initial_rebalance_delay_ms": 0}


@pytest.fixture(scope="module")
def sh(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("transactions"), transaction_topic_partitions=3, **KEYS)
    try:
        yield Shell(cluster.start())
    finally:
        cluster.end()


def leave_open(sh, topic, transactional_id=None):
    """Fills partition 0: a, b, a commit; x, an abort; the open c; the plain d. Also returns the offset of c."""
    sh.cluster.create_topic(topic, 2)
    producer = Producer(Brokers.of(sh.cluster), transactional_id or topic).init()
    producer.send(topic, ["a", "b"])
    producer.commit()
    producer.send(topic, ["x"])
    producer.abort()
    start = producer.send(topic, ["c"])
    sh(f"flotilla produce {topic} -p 0 -v d")
    return producer, start


def ids(sh, options=""):
    return {row["transactional_id"] for row in sh.json(f"flotilla transaction list {options}")}


def test_an_open_transaction_is_shown_and_aborted(sh):
    producer, start = leave_open(sh, "shown")
    assert producer.try_add("shown", 1) == 0
    Producer(producer.brokers, "idle").init()
    assert ids(sh) >= {"shown", "idle"}
    assert ids(sh, "--open") & {"shown", "idle"} == {"shown"}
    place = {"topic": "shown", "partition": 0, "start_offset": start, "held_back": 2}
    described = sh.json("flotilla transaction describe shown")
    assert (described["state"], described["producer_id"], described["timeout_ms"]) == ("Ongoing", producer.id, 600000)
    assert described["partitions"] == [place, {**place, "partition": 1, "start_offset": None, "held_back": None}]
    assert sh.json("flotilla transaction list -t shown") == [
        {**place, "producer_id": producer.id, "verdict": "open", "transactional_id": "shown"}]
    assert "timeout 10m, open for" in sh("flotilla transaction describe shown")

    assert "does not hang" in sh.refusal(f"flotilla transaction abort -t shown -p 0 --start-offset {start} --force")
    assert "no open transaction starts" in sh.refusal("flotilla transaction abort -t shown -p 0 --start-offset 0")
    assert sh.json("flotilla transaction abort shown") == {"transactional_id": "shown", "result": "aborted"}
    assert producer.try_end(True) == PRODUCER_FENCED
    assert producer.brokers.read_settled("shown") == ["a", "b", "d"]
    assert sh.json("flotilla transaction list -t shown") == []
    assert "no open transaction" in sh.refusal("flotilla transaction abort shown")


def test_mistakes_change_nothing(sh):
    for words in ("describe", "abort", "abort a b", "abort a -t b", "abort -t a -p 0",
                  "abort -t a -p 0,1 --start-offset 0"):
        sh.refusal(f"flotilla transaction {words}", 2)
    for verb in ("describe", "abort"):
        assert "no such transactional id" in sh.refusal(f"flotilla transaction {verb} mistyped")
    assert "mistyped" not in ids(sh)


def test_an_id_cannot_steer_the_terminal(sh):
    _, start = leave_open(sh, "escaped", "clear\x1b[2J")
    for words in ("list", "list --blocking", f"abort -t escaped -p 0 --start-offset {start}",
                  r"describe $'clear\e[2J'", r"abort $'clear\e[2J'"):
        output = sh.run(f"flotilla transaction {words} 2>&1").stdout
        assert "\x1b" not in output and r"clear\x1b[2J" in output


def test_consume_shows_what_is_committed(sh):
    producer, start = leave_open(sh, "read")
    assert sh("flotilla consume read -e --uncommitted").split() == list("abxcd")
    assert sh("flotilla consume read --last 3 --uncommitted").split() == list("xcd")
    last = sh.run("flotilla consume read --last 1")
    assert (last.returncode, last.stdout) == (0, "b\n")
    assert f"behind the open transaction at offset {start}" in last.stderr

    with sh.start("flotilla consume read -e") as backup:
        assert b"waiting for the open transaction" in backup.stderr.readline()
        producer.commit()
        producer.send("read", ["open after the start"])
        assert backup.communicate(timeout=PATIENCE_SECONDS)[0] == b"a\nb\nc\nd\n"
        assert backup.returncode == 0
    producer.abort()
    producer.brokers.read_settled("read")
    assert sh("flotilla consume read --last 3").split() == list("bcd")


def test_lag_counts_blocked_records_and_no_pending_offset(sh):
    producer, _ = leave_open(sh, "lag")
    assert sh("flotilla consume lag -g lag -e").split() == list("ab")
    producer.send_offset("lag", "lag", 1000)
    assert sh.json("flotilla group describe lag")["lag"] == 2
    producer.abort()
    producer.brokers.read_settled("lag")
    assert sh("flotilla consume lag -g lag -e") == "d\n"
    assert sh.json("flotilla group describe lag")["lag"] == 0


def test_hanging_transactions_are_aborted_in_their_partition(make_cluster):
    """The transactions hang because their coordinator's only replica comes back from an older copy."""
    cluster = make_cluster(size=1, transaction_topic_partitions=1, **KEYS).start()
    sh, broker, brokers = Shell(cluster), cluster.brokers[1], Brokers.of(cluster)
    cluster.create_topic("stuck")
    known = Producer(brokers, "known").init()
    replica = broker.directory / "groups" / str(cluster.groups("__transaction_state")[0][1]["group"])
    assert broker.stop() == 0
    copy = shutil.copytree(replica, cluster.directory / "copy")
    cluster.start()
    known.send("stuck", ["x"])
    Producer(brokers, "forgotten", protocol=2).init().send("stuck", ["y"])
    sh("flotilla produce stuck -v behind")
    assert broker.stop() == 0
    shutil.rmtree(replica)
    copy.rename(replica)
    (broker.directory / "meta").unlink()  # accepts the loss
    cluster.start()

    wait_for(lambda: brokers.describe("known")["transaction_state"] == "Empty", "the older state")
    assert brokers.read("stuck") == []
    assert [(row["verdict"], row["transactional_id"]) for row in sh.json("flotilla transaction list --blocking")] == [
        ("hanging", "known"), ("unknown", None)]
    abort = "flotilla transaction abort -t stuck -p 0 --start-offset"
    assert sh(f"{abort} 0") == "aborted the transaction at offset 0 of stuck-0\n"
    assert "--force" in sh.refusal(f"{abort} 1")
    assert sh.json(f"{abort} 1 --force")["result"] == "aborted"
    assert brokers.read_settled("stuck") == ["behind"]
