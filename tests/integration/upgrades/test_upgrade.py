"""Tests feature levels, and clusters that mix this build with the release before."""
import json
import select
import signal
import socket
import struct
import subprocess

import pytest

import stored_content
from cluster import BUILD, PATIENCE_SECONDS, wait_for
from disk import Disk
from levels import FEATURE, FLOOR, NEWEST, format_of, level_of, released_broker, upgrade, use_program, wait_for_level
from load import Load, check
from loop import BROKER_KEYS, Loop
from messages import Client, crc32c, schema, section, write_struct
from peers import greet as greet_broker
from protocol import frame
from registry_api import Registry, record
from release_build import RELEASED
from share_consumer import SteadyWorker
from transactional import Brokers
from upgrades.test_released import unpack

NEW = BUILD / "flotillad"
UNSUPPORTED_VERSION, INVALID_REQUEST, INVALID_UPDATE_VERSION = 35, 42, 95
RAFT_FRAME, FIND_FOUNDERS, PEER_PING = 1001, 1009, 1015
JOINED = 2  # the field Founding of a profile
GAVE_UP = 3  # exit status


def run_with(cluster, *programs):
    for broker, program in zip(cluster.brokers.values(), programs, strict=True):
        broker.program = program
    return cluster.start()


def replace(broker, program, kills=True):
    if kills:
        broker.kill()
    else:
        assert broker.stop() == 0
    broker.program = program
    broker.start()
    broker.cluster.wait_until_ready()


def test_a_controller_leader_records_the_floor_without_a_registration(make_cluster):
    cluster = use_program(make_cluster(tls=False, founding_level=1), released_broker()).start()
    new = next(broker for broker in cluster.brokers.values() if broker is not cluster.controller())
    replace(new, NEW)

    def is_leading():
        if (leader := cluster.controller()) is not new:
            leader.pause()
            wait_for(lambda: new.status("/v1/cluster")["controller"] in set(cluster.brokers) - {leader.number}, "a successor")
            leader.process.send_signal(signal.SIGCONT)
        return leader is new

    wait_for(is_leading, "the new build leads")
    wait_for_level(cluster, FLOOR)


def status_advises_upgrade(cluster):
    return "flotilla cluster upgrade" in cluster.tool("cluster", "status", check=False).stderr


def expect_refusal(cluster, through, words):
    def is_refused_so():
        result = cluster.tool("cluster", "upgrade", "--brokers", through.kafka, check=False)
        assert result.returncode == 1, result.stdout
        return words in result.stderr
    wait_for(is_refused_so, f"the refusal: {words}")


def files_of(broker):
    return {path: path.read_bytes() for path in broker.directory.rglob("*") if path.is_file()}


@pytest.mark.parametrize("level", [6, FLOOR])
def test_mixed_builds_share_a_registry(make_cluster, level):
    released = released_broker()
    cluster = use_program(make_cluster(tls=False, registry=True, founding_level=level), released).start()
    replace(cluster.brokers[2], NEW)
    apis = [Registry(broker) for broker in cluster.brokers.values()]
    for number, api in enumerate(apis, 1):
        assert api.register(f"s{number}", record(text=("string", str(number) * 600_000))) == number  # a stop then writes a snapshot
    for number, program in ((1, NEW), (3, NEW), (2, released), (3, released)):
        replace(cluster.brokers[number], program, kills=False)
        assert [api.get("/subjects") for api in apis] == [["s1", "s2", "s3"]] * 3
    assert_no_misreading(cluster)


# ---- Broker by broker ----

def roll(cluster, loads, program):
    """Replaces the program of each broker, the second one by a kill.  Kills the controller while builds are mixed."""
    for broker in cluster.brokers.values():
        replace(broker, program, kills=broker.number == 2)
        if broker.number != 3:
            controller = cluster.controller()
            replace(controller, controller.program)
        for load in loads:
            load.wait_for_progress(50)


def assert_no_misreading(cluster):
    """A repair from other replicas, or a repeated request, would hide that one build misread the other."""
    for words in ("damaged", "is not served", "unknown request type", "invalid Raft frame", "did not prove"):
        assert words not in cluster.all_logs()


@pytest.mark.slow
@pytest.mark.parametrize("level", [1, 6, FLOOR])
def test_a_cluster_under_load_goes_forth_and_back_and_then_up_for_good(make_cluster, level):
    before = released_broker()
    cluster = make_cluster(**{**stored_content.CONFIG, **stored_content.USERS, "tls": True}, founding_level=level)
    wait_for_level(use_program(cluster, before).start(), level)
    cluster.create_topic("load", partitions=2)
    loads = [Load(cluster, "load", 0), Load(cluster, "load", 1, digits=1000)]
    roll(cluster, loads, NEW)
    stored_content.fill(cluster)
    wait_for(lambda: "nothing was changed" in cluster.tool("cluster", "upgrade", "--dry-run", check=False).stdout,
             "a trial run that succeeds")
    wait_for_level(cluster, FLOOR)

    roll(cluster, loads, before)
    wait_for_level(cluster, FLOOR)  # the release before shows the recorded level
    stored_content.check(cluster)

    for broker in cluster.brokers.values():
        replace(broker, NEW)
    upgrade(cluster)
    for load in loads:
        load.wait_for_progress(50)
    cluster.kill_and_restart()
    for load in loads:
        load.wait_for_progress(50)
        load.stop()
        check(cluster, load)
    stored_content.check(cluster)
    assert_no_misreading(cluster)


@pytest.mark.slow
def test_transactional_clients_copy_exactly_once_through_an_upgrade(make_cluster):
    cluster = make_cluster(tls=False, offsets_topic_partitions=1, founding_transaction_version=0, **BROKER_KEYS)
    use_program(cluster, released_broker()).start()
    loop = Loop(cluster, copiers=1)
    raw = loop.feeders[1]
    for broker in cluster.brokers.values():
        loop.wait_for_progress()
        replace(broker, NEW, kills=broker.number == 2)
    loop.wait_for_progress()
    assert raw.count("speaks") == 0
    upgrade(cluster)
    wait_for(lambda: raw.count("speaks"), "the change to transactions v2")
    replace(cluster.controller(), NEW)
    loop.wait_for_progress()
    assert loop.finish(fences=True)[1] == []
    assert_no_misreading(cluster)


@pytest.mark.slow
@pytest.mark.parametrize("level", [6, FLOOR])
def test_queues_and_delay_topics_lose_no_job_among_mixed_builds(make_cluster, level):
    before = released_broker()
    cluster = make_cluster(tls=False, offsets_topic_partitions=1, share_topic_partitions=1, founding_level=level)
    use_program(cluster, before).start().create_topic("jobs")
    cluster.create_topic("jobs.later", config="delay.target=jobs,delay.ms=300")
    cluster.tool("queue", "configure", "jobs", "share.delivery.count.limit=10", "share.auto.offset.reset=earliest")
    direct, delayed, worker = Load(cluster, "jobs"), Load(cluster, "jobs.later", digits=12), SteadyWorker(cluster, "jobs")
    for program in (NEW, before):
        for broker in cluster.brokers.values():
            count = len(worker.accepted)
            replace(broker, program, kills=broker.number == 2)
            delayed.wait_for_progress(50)
            wait_for(lambda count=count: len(worker.accepted) > count + 50, "more accepted jobs")
    direct.stop()
    delayed.stop()
    assert not direct.failed and not delayed.failed
    brokers, total = Brokers.of(cluster), direct.count() + delayed.count()
    wait_for(lambda: brokers.end_offset("jobs") >= total and worker.taken.issuperset(range(total)), "the last job")
    assert sorted(brokers.read("jobs")) == sorted(
        str(number).zfill(load.digits) for load in (direct, delayed) for _, number in load.acknowledged)
    assert not worker.came_again
    assert_no_misreading(cluster)


def test_the_level_rises_only_with_all_brokers_and_then_shuts_out_the_release_before(make_cluster):
    old = released_broker()
    cluster = run_with(make_cluster(tls=False, founding_level=FLOOR), NEW, NEW, old)
    first, second, third = cluster.brokers.values()
    wait_for_level(cluster, FLOOR)

    replace(third, NEW)
    wait_for(lambda: cluster.tool("cluster", "upgrade", "--dry-run", check=False).returncode == 0, "a trial run")
    third.kill()
    wait_for(lambda: cluster.live_count() == 2, "the end of broker 3 noticed")
    expect_refusal(cluster, first, "broker 3 is down or still starting")
    third.extra["election_ms"] = 30000  # leaves any election to the others
    replace(third, old)
    expect_refusal(cluster, second, f"broker 3 supports {FEATURE} only up to level {FLOOR}")
    assert not status_advises_upgrade(cluster)

    replace(third, NEW)
    upgrade(cluster)
    third.kill()
    before = files_of(third)
    third.program = old
    third.start()
    assert third.ended() != 0
    third.wait_for_log(f"has format {NEWEST}, and this build reads formats up to {FLOOR}")
    assert files_of(third) == before

    third.replace_disk()
    assert third.ended() != 0
    third.wait_for_log(f"the cluster is at {FEATURE} {NEWEST}, which this build does not support")
    replace(third, NEW)
    wait_for_level(cluster, NEWEST)


# ---- This build alone ----

def test_a_new_cluster_begins_at_the_newest_level(shared_cluster):
    wait_for_level(shared_cluster, NEWEST)
    assert "already" in shared_cluster.tool("cluster", "upgrade").stdout
    assert "cannot go back" in shared_cluster.tool("cluster", "upgrade", "--level", FLOOR, check=False).stderr


def agree_on_founders(cluster):
    """Leaves the directories as if all brokers had ended right after they stored the list of founders."""
    metas = {}
    for number, broker in cluster.brokers.items():
        broker.start()
        wait_for((broker.directory / "meta").exists, "the meta file")
        broker.kill()
        metas[number] = (broker.directory / "meta").read_bytes()
    directory_id, count_at = slice(28, 44), 52
    founders = b"".join(struct.pack(">I", number) + meta[directory_id] for number, meta in metas.items())
    for number, meta in metas.items():
        content = meta[:count_at] + struct.pack(">I", len(metas)) + founders + meta[count_at + 4:-4]
        (cluster.brokers[number].directory / "meta").write_bytes(content + struct.pack(">I", crc32c(content)))


def test_a_cluster_that_misses_a_founder_begins_at_the_newest_level(make_cluster):
    cluster = make_cluster(tls=False)
    first, second, third = cluster.brokers.values()
    agree_on_founders(cluster)
    first.start()
    second.start()
    cluster.wait_until_ready()
    assert level_of(first) == NEWEST
    third.start()
    cluster.wait_until_ready()
    wait_for_level(cluster, NEWEST)


def test_a_founded_cluster_keeps_its_level_and_advises_the_upgrade(make_cluster):
    cluster = make_cluster(tls=False, founding_level=1).start()
    cluster.brokers[1].wait_for_log(f"founding_level counts as {FLOOR}")
    for broker in cluster.brokers.values():
        broker.extra["founding_level"] = 0
        replace(broker, NEW)
    wait_for_level(cluster, FLOOR)
    wait_for(lambda: status_advises_upgrade(cluster), "the advice to upgrade")
    upgrade(cluster)
    assert not status_advises_upgrade(cluster)


@pytest.mark.parametrize("restarts", [False, True])
def test_a_full_disk_postpones_the_new_format(make_cluster, restarts):
    cluster = make_cluster(size=1, tls=False, founding_level=FLOOR)
    broker = cluster.brokers[1]
    disk = Disk(broker)
    cluster.start().create_topic("kept")
    cluster.tool("produce", "kept", stdin="before\n")
    disk.obey("room 0")
    wait_for(lambda: broker.log_has("is nearly full"), "the full disk noticed")
    disk.obey("fail write ENOSPC 3 /meta")
    cluster.tool("cluster", "upgrade")
    wait_for(lambda: broker.log_has(f"stays at format {FLOOR}"), "the warning")
    assert stored_content.read(cluster, "kept") == ["before"]
    assert (level_of(broker), format_of(broker)) == (NEWEST, FLOOR)
    if restarts:
        replace(broker, NEW, kills=False)
    else:
        disk.obey("room -1")
    wait_for_level(cluster, NEWEST)
    assert broker.log().count(f"stays at format {FLOOR}") == 1
    cluster.tool("produce", "kept", stdin="after\n")
    assert stored_content.read(cluster, "kept") == ["before", "after"]


def test_update_features_changes_all_or_nothing(make_cluster):
    cluster = make_cluster(size=1, tls=False, founding_level=FLOOR, founding_transaction_version=0).start()
    client = Client(cluster.brokers[1].kafka_port)
    good = {"feature": FEATURE, "max_version_level": NEWEST}

    def error(version, *updates, **fields):
        return client.ask("update_features", version, feature_updates=updates, **fields)["error_code"]

    assert error(2, good, {"feature": "metadata.version", "max_version_level": 7}) == INVALID_UPDATE_VERSION
    assert error(0, {**good, "allow_downgrade": True}) == INVALID_UPDATE_VERSION
    assert error(1, *[good] * 65) == INVALID_REQUEST
    assert error(1, good, validate_only=True) == 0
    assert json.loads(cluster.tool("cluster", "upgrade", "--output", "json").stdout) == {
        "feature": FEATURE, "from": FLOOR, "to": NEWEST, "dry_run": False,
        "others": [{"feature": "group.version", "from": 1, "to": 1},
                   {"feature": "transaction.version", "from": 0, "to": 2},
                   {"feature": "share.version", "from": 2, "to": 2},
                   {"feature": "streams.version", "from": 1, "to": 1}]}
    assert client.ask("update_features", 0, feature_updates=[good])["results"] == [
        {"feature": FEATURE, "error_code": 0, "error_message": None}]
    wait_for_level(cluster.kill_and_restart(), NEWEST)


def test_a_directory_of_a_later_format_is_refused_untouched(make_cluster):
    cluster = make_cluster(size=1, tls=False).start()
    wait_for_level(cluster, NEWEST)
    broker = cluster.brokers[1]
    broker.kill()
    path = broker.directory / "meta"
    for head in (path.read_bytes()[:-8], b"FLOT" + struct.pack(">I", 99) + b"fields of a later build"):
        content = head + struct.pack(">I", NEWEST + 1)
        path.write_bytes(content + struct.pack(">I", crc32c(content)))
        before = files_of(broker)
        result = subprocess.run([NEW, "--config", broker.config_path], capture_output=True, text=True,
                                timeout=PATIENCE_SECONDS, check=False)
        assert result.returncode != 0
        assert f"has format {NEWEST + 1}, and this build reads formats up to {NEWEST}" in result.stderr
        assert files_of(broker) == before


# ---- A build before the release, played by the test ----

@pytest.fixture
def converted(make_cluster):
    """A stored cluster of format 6, of which no broker runs yet."""
    return unpack(make_cluster(**stored_content.CONFIG, **stored_content.USERS), RELEASED / "format6-registry.tar.xz")


def greet_as_stranger(broker, client):
    return greet_broker(client, cluster_id=(broker.directory / "meta").read_bytes()[8:24], broker_id=9)[1]


def recorded_level(broker):
    with Client(broker.peer_port) as client:
        return {each["name"]: each["level"] for each in greet_as_stranger(broker, client)["features"]}[FEATURE]


def test_a_converted_broker_tells_only_the_recorded_level(converted):
    """An old build ends when another broker tells it a level that it does not support."""
    first = converted.brokers[1]
    first.start()
    first.wait_for_log("listens")
    assert format_of(first) == FLOOR and recorded_level(first) <= 6
    for number in (2, 3):
        converted.brokers[number].start()
    wait_for(lambda: all(recorded_level(broker) == FLOOR for broker in converted.brokers.values() if broker.is_ready())
             and first.is_ready(), "the floor in the controller log")


def test_a_converted_broker_answers_no_ping_without_a_directory_id(converted):
    """The caller would remember a generation that was meant for another one, and later refuse the broker for it."""
    first = converted.brokers[1]
    first.start()
    first.wait_for_log("listens")
    with Client(first.peer_port) as client:
        served = {each["type"]: each["version_min"] for each in greet_as_stranger(first, client)["requests"]}
        assert served[PEER_PING] == 0, "the release before demands that"
        assert client.ask("peer_ping", 5)["disk_answers"]
        with pytest.raises((ConnectionError, EOFError)):
            client.ask("peer_ping", 4)


def test_a_full_disk_converts_no_directory(converted):
    first = converted.brokers[1]
    meta = (first.directory / "meta").read_bytes()
    Disk(first).obey_at_start("fail write ENOSPC -1 /meta")
    first.start()
    assert first.ended() != 0
    first.wait_for_log("No space left on device")
    assert (first.directory / "meta").read_bytes() == meta


def test_a_broker_opens_no_link_to_a_build_below_the_floor(greet):
    broker, answer = greet
    versions = {RAFT_FRAME: 0, PEER_PING: 0, FIND_FOUNDERS: 0}
    assert {answer(versions, level_max=FLOOR - 1) for _ in range(4)} == {None}
    broker.wait_for_log("its build is too old for a rolling upgrade")
    wait_for(lambda: answer(versions, level_max=FLOOR), "a link to a starting broker of the release before")


# ---- A later build, played by the test ----

def next_type(stream):
    """Returns the type of the next request, or None at the end of the connection."""
    size = stream.read(4)
    return struct.unpack_from(">h", stream.read(struct.unpack(">i", size)[0]))[0] if size else None


@pytest.fixture
def greet(make_cluster):
    """Starts broker 1, and returns a function that answers its next hello as broker 2 with a given profile.  The
    function returns the type of the request that follows.  Broker 1 knows no founders, so it keeps only the connection
    on which it asks for them."""
    cluster = make_cluster(size=2, tls=False, shards=1)
    broker = cluster.brokers[1]

    def answer(versions, feature=FEATURE, level=1, level_max=NEWEST + 1, generation=0, meanwhile=lambda: None):
        wait_for(lambda: not broker.is_running() or select.select([listener], [], [], 0.1)[0], "a dial")
        if not broker.is_running():
            return None
        connection, _ = listener.accept()
        connection.settimeout(PATIENCE_SECONDS)
        hello = {"cluster_id": (broker.directory / "meta").read_bytes()[8:24], "broker_id": 2, "shard_count": 1}
        profile = {"generation": generation, "features": [{"name": feature, "level_min": 1, "level_max": level_max, "level": level}],
                   "founding": JOINED, "requests": [
            {"type": kind, "version_min": lowest, "version_max": 9} for kind, lowest in versions.items()]}
        with connection, connection.makefile("rb") as stream:
            try:
                next_type(stream)
                meanwhile()
                connection.sendall(frame(bytes(4) +
                                         write_struct(section(schema("peer_hello"), "response"), hello, 0, False) +
                                         write_struct(section(schema("broker_profile"), "record"), profile, 2, True)))
                return next_type(stream)
            except ConnectionError:
                return None

    with socket.create_server(("127.0.0.1", cluster.brokers[2].peer_port)) as listener:
        listener.settimeout(PATIENCE_SECONDS)
        broker.start()
        yield broker, answer


@pytest.mark.parametrize(("feature", "level"), [(FEATURE, NEWEST + 1), ("later.version", 1)])
def test_a_broker_ends_when_the_cluster_is_beyond_its_build(greet, feature, level):
    broker, answer = greet
    wait_for(lambda: broker.log_has("does not support") or answer({RAFT_FRAME: 0, PEER_PING: 0}, feature, level), "the end")
    assert broker.ended() == GAVE_UP
    broker.wait_for_log(f"the cluster is at {feature} {level}, which this build does not support")


class OvertakenHellos:
    """Answers the hellos of broker 1 from directory A of broker 2.  Each letter of `pings` is a ping that tells the
    next generation of A, or of another directory B."""
    VERSIONS = {RAFT_FRAME: 0, PEER_PING: 0, FIND_FOUNDERS: 0}
    EACH_DIAL = range(6)  # broker 1 has three dials, which take turns
    PINGS = ("", "A", "B", "AB", "BA")

    def __init__(self, greet, peer, pings):
        (self.broker, self.answer), self.peer = greet, peer
        self.generations = {"A": 1, "B": 1}
        cluster_id = (self.broker.directory / "meta").read_bytes()[8:24]
        greet_broker(peer, cluster_id=cluster_id, broker_id=2)
        self.send(pings)
        wait_for(lambda: self.answer(self.VERSIONS) == FIND_FOUNDERS, "the hello before the pings")

    def send(self, pings):
        for letter in pings:
            self.generations[letter] += 1
            other = {"directory_id": b"the earlier disk"} if letter == "B" else {}
            self.peer.ask("peer_ping", 5, generation=self.generations[letter], **other)

    def is_taken(self, generation, pings=""):
        return self.answer(self.VERSIONS, generation=generation, meanwhile=lambda: self.send(pings)) == FIND_FOUNDERS


@pytest.mark.parametrize("meanwhile", OvertakenHellos.PINGS)
@pytest.mark.parametrize("before", OvertakenHellos.PINGS)
def test_a_ping_that_overtakes_the_answer_to_a_hello_shows_no_older_copy(greet, before, meanwhile):
    broker, _ = greet
    broker.wait_for_log("listens")
    with Client(broker.peer_port) as peer:
        hellos = OvertakenHellos(greet, peer, before)
        for _ in hellos.EACH_DIAL:
            hellos.is_taken(hellos.generations["A"], meanwhile)
        wait_for(lambda: hellos.is_taken(hellos.generations["A"]), "a served request")
    assert not broker.log_has("out of date")


@pytest.mark.parametrize("meanwhile", OvertakenHellos.PINGS)
@pytest.mark.parametrize("before", [pings for pings in OvertakenHellos.PINGS if "A" in pings])
def test_a_ping_that_overtakes_the_answer_to_a_hello_hides_no_older_copy(greet, before, meanwhile):
    broker, _ = greet
    broker.wait_for_log("listens")
    with Client(broker.peer_port) as peer:
        hellos = OvertakenHellos(greet, peer, before)
        for pings in (meanwhile, ""):
            assert not any(hellos.is_taken(1, pings) for _ in hellos.EACH_DIAL)
    broker.wait_for_log("out of date")


def test_a_broker_sends_only_versions_that_the_other_one_serves(greet):
    broker, answer = greet
    assert {answer({RAFT_FRAME: 1, PEER_PING: 0, FIND_FOUNDERS: 0}) for _ in range(4)} == {None}
    wait_for(lambda: broker.log_has("shares no version of RaftFrame"), "the reason in the log")
    assert FIND_FOUNDERS not in {answer({RAFT_FRAME: 0, PEER_PING: 0, FIND_FOUNDERS: 1}) for _ in range(8)}
    wait_for(lambda: answer({RAFT_FRAME: 0, PEER_PING: 0, FIND_FOUNDERS: 0}) == FIND_FOUNDERS, "a served request")
