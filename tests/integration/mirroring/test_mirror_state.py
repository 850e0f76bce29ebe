"""The state around the records of a mirror: none arrives before the data that it stands for, and none is skipped in silence."""
import contextlib
import json
import time

import mirrored
import pytest
from cluster import PATIENCE_SECONDS, Cluster, wait_for
from messages import batch
from mirror_pair import FAILED, FORGETFUL, SMALL, Pair, commit, committed, configs, fault, said, wait_until_dropped
from registry_api import Registry, record
from slow_link import SlowLink
from transactional import Producer


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    """Each test uses topics and groups of its own."""
    with contextlib.ExitStack() as ends:
        clusters = [Cluster(tmp_path_factory.mktemp(name), **SMALL) for name in ("source", "target")]
        for cluster in clusters:
            ends.callback(cluster.end)
        yield Pair(*(cluster.start() for cluster in clusters))


@pytest.fixture
def registries(make_cluster):
    pair = Pair(*(make_cluster(registry=True, **SMALL).start() for _ in range(2)))
    pair.source.create_topic("typed")
    return pair, Registry(pair.source.brokers[1]), Registry(pair.target.brokers[1])


def unreadable(pair, topic):
    return fault(pair.source, "Fetch", "--topic", topic, "--error", "UNKNOWN_SERVER_ERROR")


def queue_starts(cluster, queue):
    shown = cluster.tool("queue", "describe", queue, "-o", "json", check=False).stdout
    return [row["start"] for row in json.loads(shown)["partitions"]] if shown else []


# ---- Progress ----

def test_commits_and_queues_wait_for_the_records_of_all_topics(pair):
    for topic in ("input", "output"):
        pair.source.create_topic(topic)
        pair.write(topic, "a", "b")
    commit(pair.theirs, "application", "input", 2)
    pair.source.tool("queue", "reset", "workers", "--topic", "input", "--to", 1)
    pair.source.tool("queue", "configure", "workers", "share.delivery.count.limit=7")
    with unreadable(pair, "output"):
        result = pair.shell.run(pair.line("run --exit input output"))
    assert pair.ours.read("input") == ["a", "b"]
    assert (pair.ours.group_offset("application", "input"), queue_starts(pair.target, "workers")) == (0, [0])
    assert "wait for the records of output" in result.stderr and "the lag is 2" in result.stdout
    pair.catch_up("input output")
    assert (pair.ours.group_offset("application", "input"), queue_starts(pair.target, "workers")) == (2, [1])
    assert "share.delivery.count.limit=7" in pair.shell("flotilla queue describe workers")
    assert pair.shell.json(pair.line("verify input"))[0]["group_offsets"] == 2
    assert pair.shell("flotilla mirror promote --force input >&2; flotilla consume input --share workers --count 1") == "b\n"


def test_a_queue_whose_offsets_have_never_come_skips_no_job(pair):
    for topic in ("backlog", "finished"):
        pair.source.create_topic(topic)
        pair.write(topic, "a", "b", "c")
    pair.source.tool("topic", "trim", "backlog", "--before", 1)
    pair.source.tool("queue", "reset", "latecomers", "--topic", "backlog", "--to", 2)
    commit(pair.theirs, "latecomer", "backlog", 2)
    with unreadable(pair, "finished"):
        pair.refusal("run --exit backlog finished")
    assert pair.ours.group_offset("latecomer", "backlog") == 1
    assert pair.shell("flotilla mirror promote --force backlog >&2; flotilla consume backlog --share latecomers --count 2") == "b\nc\n"


def test_a_queue_whose_id_is_not_utf_8_is_mirrored(pair):
    pair.source.create_topic("latin")
    pair.write("latin", "a", "b")
    pair.source.tool("queue", "reset", "caf\udce9", "--topic", "latin", "--to", 1, "-o", "table")
    for _ in range(2):
        pair.catch_up("latin")
    assert pair.shell("flotilla mirror promote --force latin >&2; flotilla consume latin --share $(printf 'caf\\351') --count 1") == "b\n"


def test_input_that_an_application_has_deleted_stays_until_its_results_are_copied(pair):
    for topic in ("repartition", "counts"):
        pair.source.create_topic(topic)
    pair.write("repartition", "a", "b")
    pair.catch_up("repartition counts")
    pair.write("counts", "result")
    commit(pair.theirs, "streams", "repartition", 2)
    pair.source.tool("topic", "trim", "repartition", "--before", 2)
    with unreadable(pair, "counts"):
        pair.refusal("run --exit repartition counts")
        with fault(pair.source, "OffsetFetch", "--error", "UNKNOWN_SERVER_ERROR"):
            pair.refusal("run --exit repartition counts")
    assert pair.ours.read("repartition") == ["a", "b"]
    pair.catch_up("repartition counts")
    assert pair.ours.fetch("repartition", offset=2)["log_start_offset"] == 2


def test_the_source_offsets_of_connect_wait_for_the_records(pair):
    pair.source.create_topic("connect-offsets", config="cleanup.policy=compact")
    pair.source.create_topic("connect-lines")
    pair.write("connect-lines", "a")
    pair.write("connect-offsets", "1", key=b"file")
    with unreadable(pair, "connect-lines"):
        pair.refusal("run --exit --regex 'connect-.*'")
    assert pair.ours.read("connect-offsets") == []
    with pair.following("--regex 'connect-.*'"):
        pair.wait_for_values("connect-offsets", ["1"])
        pair.write("connect-offsets", "2", key=b"another")
        pair.wait_for_values("connect-offsets", ["1", "2"])
    assert said(pair, "promote --regex 'connect-.*'").count("promoted") == 2


def test_a_commit_waits_for_the_record_that_has_replaced_a_source_offset(make_cluster):
    """The source compacts between the reading of the end and the first Fetch."""
    link = SlowLink(source := make_cluster(**SMALL))
    pair = Pair(source.start(), make_cluster(**SMALL).start(), link)
    source.create_topic("offsets", config=FORGETFUL)
    pair.write("offsets", "old", key=b"key")
    commit(pair.theirs, "writer", "offsets", 1)

    def replace_first(frame):
        if frame[4:6] == b"\0\1" and pair.theirs.end_offset("offsets") == 1:
            pair.write("offsets", "new", key=b"key")
            wait_until_dropped(pair, "offsets", 0)
        return frame
    link.count = replace_first
    pair.catch_up("offsets")
    assert "new" in pair.ours.read("offsets")


@pytest.mark.parametrize(("failing", "offset"), [("in", 1), ("out", 4)])
def test_a_commit_stays_within_a_log_that_retention_overtakes(pair, topic_name, failing, offset):
    topics = read, written = f"{topic_name}-in", f"{topic_name}-out"
    for topic in topics:
        pair.source.create_topic(topic)
    pair.write(read, *"ab")
    commit(pair.theirs, read, read, 1)
    pair.catch_up(f"{read} {written}")
    pair.write(read, *"cdef")
    pair.source.tool("topic", "trim", read, "--before", 4)
    with unreadable(pair, f"{topic_name}-{failing}"):
        pair.refusal(f"run --exit {read} {written}")
    pair.shell(f"flotilla mirror promote --force {read}")
    assert pair.ours.group_offset(read, read) == offset


def test_the_start_of_a_log_does_not_pass_an_unread_commit(pair):
    pair.source.create_topic("passed")
    pair.write("passed", *"abc")
    commit(pair.theirs, "passed", "passed", 1)
    pair.catch_up("passed")
    pair.source.tool("topic", "trim", "passed", "--before", 2)
    with fault(pair.source, "OffsetFetch", "--error", "UNKNOWN_SERVER_ERROR"):
        pair.refusal("run --exit passed")
    assert pair.ours.read("passed") == [*"abc"]
    pair.catch_up("passed")
    assert pair.ours.group_offset("passed", "passed") == pair.ours.fetch("passed", offset=2)["log_start_offset"] == 2


def test_a_new_group_gets_its_first_offset_beside_a_stopped_topic(pair):
    for topic in ("beside", "halted"):
        pair.source.create_topic(topic)
        pair.write(topic, "a")
    pair.catch_up("beside halted")
    pair.target.tool("topic", "configure", "halted", "mirror.error=stopped")
    commit(pair.theirs, "beside", "beside", 1)
    pair.refusal("run --exit beside halted")
    assert pair.ours.group_offset("beside", "beside") == 0


def test_no_reset_is_passed_over_in_silence(pair):
    pair.source.create_topic("resets")
    pair.write("resets", *"abc")
    commit(pair.theirs, "resets", "resets", 3)
    pair.source.tool("queue", "reset", "reset-queue", "--topic", "resets", "--to", 3)
    pair.catch_up("resets")
    commit(pair.theirs, "resets", "resets", 2)
    assert "has the offset 2 in the source and 3 in the target" in pair.refusal("verify resets --wait 0s")
    commit(pair.ours, "resets", "resets", 1)
    pair.source.tool("queue", "reset", "reset-queue", "--topic", "resets", "--to", 1)
    assert "reset-queue has the offset 1 in the source and 3 in the target" in pair.refusal("verify resets --wait 0s")
    messages = said(pair, "run --exit resets")
    assert "the group resets goes forward" in messages and "the group reset-queue goes back" in messages
    assert pair.shell("flotilla consume resets --share reset-queue --count 2") == "b\nc\n"
    wait_for(lambda: "the queue reset-queue is ahead" in said(pair, "run --exit resets"), "the worker to leave")
    assert queue_starts(pair.target, "reset-queue") == [3]
    pair.source.tool("queue", "configure", "reset-queue", "share.isolation.level=read_uncommitted",
                     "share.auto.offset.reset=latest")
    pair.target.tool("queue", "configure", "reset-queue", "share.auto.offset.reset=latest")
    assert "share.isolation.level is not that of the source" in pair.refusal("verify resets --wait 0s")


def test_a_moved_consumer_keeps_its_rewind_while_its_group_rests_in_the_source(pair):
    pair.source.create_topic("replay")
    pair.write("replay", *"abcdef")
    commit(pair.theirs, "replay", "replay", 4)
    pair.catch_up("replay")
    commit(pair.ours, "replay", "replay", 1, committed_leader_epoch=1)
    assert "delete its offsets in the source" in pair.refusal("run --exit replay")
    with pair.following("replay") as (_, output):
        wait_for(lambda: "caught up" in output(), "the first round")
        assert pair.ours.group_offset("replay", "replay") == 1
        commit(pair.theirs, "replay", "replay", 5)
        wait_for(lambda: pair.ours.group_offset("replay", "replay") == 5, "the new commit of the source")
        commit(pair.ours, "replay", "replay", 2)
        wait_for(lambda: output().count("the group replay is behind") == 2, "a round after the rewind")
    assert "delete its offsets in the source" in pair.refusal("promote replay")
    pair.source.tool("topic", "trim", "replay", "--before", 3)
    pair.refusal("promote replay")
    pair.refusal("run --exit replay")
    pair.source.tool("group", "delete", "replay")
    said(pair, "promote replay")
    assert pair.ours.group_offset("replay", "replay") == 3


def test_a_running_mirror_keeps_the_rewind_of_a_queue(pair):
    pair.source.create_topic("again")
    pair.write("again", *"abc")
    pair.source.tool("queue", "reset", "again", "--topic", "again", "--to", 3)
    with pair.following("again") as (_, output):
        wait_for(lambda: "caught up" in output(), "the first round")
        pair.target.tool("queue", "reset", "again", "--topic", "again", "--to", 1)
        wait_for(lambda: "the group again is behind" in output(), "a round after the rewind")
    assert queue_starts(pair.target, "again") == [1]


def test_a_trial_in_the_standby_leaves_no_commit_behind(pair):
    pair.source.create_topic("drill")
    pair.write("drill", *"abcdef")
    pair.catch_up("drill")
    for group, offset in (("goes-on", 1), ("rests", 4)):
        commit(pair.theirs, group, "drill", offset)
        commit(pair.ours, group, "drill", 2, committed_leader_epoch=1)
    with pair.following("drill") as (_, output):
        wait_for(lambda: "caught up" in output(), "the first round")
        commit(pair.theirs, "goes-on", "drill", 5)
        wait_for(lambda: pair.ours.group_offset("goes-on", "drill") == 5, "the later commit")
    pair.source.tool("topic", "trim", "drill", "--before", 4)
    said(pair, "promote drill")
    assert pair.ours.group_offset("rests", "drill") == 4


def test_an_empty_partition_holds_no_commit_while_another_group_is_unread(pair):
    pair.source.create_topic("half-empty", 2)
    pair.write("half-empty", "a")
    pair.catch_up("half-empty")
    pair.write("half-empty", "b", partition=1)
    pair.source.create_topic("all-empty")
    for group in ("readable", "unreadable"):
        commit(pair.theirs, group, "half-empty", 1)
    with fault(pair.source, "OffsetFetch", "--group", "unreadable", "--error", "UNKNOWN_SERVER_ERROR"):
        pair.refusal("run --exit half-empty all-empty")
    assert pair.ours.group_offset("readable", "half-empty") == 1


@pytest.mark.parametrize("api", ["ListGroups", "OffsetFetch", "OffsetCommit"])
def test_the_first_records_wait_for_the_groups(pair, topic_name, api):
    pair.source.create_topic(topic_name)
    pair.write(topic_name, "a", "b")
    commit(pair.theirs, topic_name, topic_name, 1)
    with fault(pair.target if api == "OffsetCommit" else pair.source, api, "--error", "UNKNOWN_SERVER_ERROR"):
        assert "--records-first" in pair.refusal(f"run --exit {topic_name} --timeout-ms 1500")
        assert pair.ours.read(topic_name) == []
        pair.refusal(f"run --exit {topic_name} --timeout-ms 1500 --records-first")
    assert pair.ours.read(topic_name) == ["a", "b"]


def test_commits_wait_for_a_transaction_that_may_be_decided_and_never_starve(pair):
    """No coordinator knows the producers of a source that is a mirror itself. A transaction is always open."""
    mirrored.create(pair.theirs, "relay")
    mirrored.append(pair.theirs, "relay", mirrored.transactional(0, 7001, "result"))
    pair.catch_up("relay")
    commit(pair.theirs, "relay", "relay", 1)
    assert "the end of a transaction in relay" in pair.refusal("run --exit relay --timeout-ms 1500")
    assert pair.ours.group_offset("relay", "relay") == 0

    def hand_over():
        end = pair.theirs.end_offset("relay", committed=False)
        mirrored.append(pair.theirs, "relay", mirrored.transactional(end, 7002 + end, "next"), mirrored.marker(end + 1, 7000 + end, True))
        return pair.ours.group_offset("relay", "relay") == 1
    with pair.following("relay"):
        wait_for(hand_over, "the commit")


def test_a_transaction_that_its_coordinator_calls_ongoing_holds_no_commit(pair):
    pair.source.create_topic("ongoing")
    Producer(pair.theirs, "ongoing").init().send("ongoing", ["open"])
    commit(pair.theirs, "ongoing", "ongoing", 0)
    pair.catch_up("ongoing")
    assert pair.ours.group_offset("ongoing", "ongoing") == 0


def test_a_running_mirror_goes_back_only_over_its_own_commits(pair):
    pair.source.create_topic("assigned")
    pair.write("assigned", *"abcdef")
    for group in ("moved", "rewound"):
        commit(pair.theirs, group, "assigned", 3)
    with pair.following("assigned") as (_, output):
        wait_for(lambda: "caught up" in output(), "the first commits")
        commit(pair.ours, "moved", "assigned", 5)
        for offset in (2, 1):
            commit(pair.theirs, "rewound", "assigned", offset)
            wait_for(lambda offset=offset: pair.ours.group_offset("rewound", "assigned") == offset, "the reset")
    assert "the group moved has the offset 3 in the source and 5 in the target" in said(pair, "promote assigned")
    assert committed(pair.ours, "moved", "assigned")[0] == 5


def test_a_new_process_goes_back_only_over_the_commits_of_a_mirror(pair):
    pair.source.create_topic("restarted")
    pair.write("restarted", *"abcdef")
    groups = ("has-moved", "was-reset", "of-an-older-mirror")
    for group in groups:
        commit(pair.theirs, group, "restarted", 3)
    pair.catch_up("restarted")
    commit(pair.ours, "has-moved", "restarted", 5)
    commit(pair.ours, "of-an-older-mirror", "restarted", 3)
    for command, offset in (("run --exit", 3), ("run --exit", 2), ("promote", 1)):
        for group in groups:
            commit(pair.theirs, group, "restarted", offset)
        said(pair, f"{command} restarted")
        assert [committed(pair.ours, group, "restarted") for group in groups] == [(each, -1, "") for each in (5, offset, offset)]


def test_the_progress_of_a_delay_topic_waits_for_the_records_of_its_target(pair):
    pair.source.create_topic("due")
    pair.source.create_topic("waiting", config="delay.target=due")
    pair.write("waiting", "job")
    wait_for(lambda: pair.theirs.end_offset("waiting") == 3, "the end of the forwarding")
    with unreadable(pair, "due"):
        pair.refusal("run --exit waiting due")
    assert pair.ours.end_offset("waiting") == 0
    pair.catch_up("waiting due")
    assert (pair.ours.end_offset("waiting"), pair.ours.read("due")) == (3, ["job"])
    assert "promote both together" in pair.refusal("promote due")


def test_the_target_gives_out_no_producer_id_near_those_of_the_source(pair):
    def new_id():
        return pair.ours.ask(("ids", 0), "init_producer_id", 1, transactional_id=None)["producer_id"]
    mirrored.create(pair.theirs, "ids")
    pair.catch_up("ids")
    assert (used := new_id() + 1) > 1000000
    mirrored.append(pair.theirs, "ids", mirrored.plain(0, "a", producer=(used, 0, 0)), mirrored.plain(1, "b", producer=(2**62, 0, 0)))
    pair.catch_up("ids")
    assert used + 1000000 < new_id() < 2**32


# ---- Schemas ----

def test_schemas_arrive_before_their_records_and_follow_deletions(registries):
    pair, theirs, ours = registries
    with pair.shell.background(pair.line("run --interval 30s") + " 2>&1") as (_, output):
        wait_for(lambda: "caught up" in output(), "the first round")
        values = []
        for name in "ab":
            for registers in (False, True):  # the first record shows that a round is under way
                number = registers and theirs.register(name, record(name, field="int"))
                values.append(name)
                pair.write("typed", name)
                pair.wait_for_values("typed", values)
            assert ours.get(f"/schemas/ids/{number}") == theirs.get(f"/schemas/ids/{number}")
    theirs.ok("PUT", "/config/a", {"compatibility": "NONE"})
    assert "does not show all schemas" in pair.refusal("verify --wait 0s")
    pair.catch_up("")
    for path in ("a", "a?permanent=true", "b"):
        theirs.ok("DELETE", f"/subjects/{path}")
    theirs.register("a", record("a", other="long"))
    pair.catch_up("")
    said(pair, "verify")
    for path in ("/schemas?deleted=true", "/subjects", "/config/a", "/subjects/a/versions/1"):
        assert ours.ask("GET", path) == theirs.ask("GET", path)
    assert ours.register("c", record("c")) == 4


def test_no_record_comes_to_a_registry_with_other_schemas_under_its_ids(registries):
    pair, theirs, ours = registries
    assert theirs.register("typed-value", record(field="int")) == ours.register("typed-value", record(field="long"))
    pair.write("typed", "a")
    assert "Id 1 was given to another schema" in pair.refusal("promote")
    for query in ("", "?permanent=true"):
        theirs.ok("DELETE", f"/subjects/typed-value{query}")
    assert "Id 1 was given to another schema" in pair.refusal("run --exit")
    assert (pair.ours.read("typed"), ours.get("/subjects")) == ([], ["typed-value"])
    assert pair.catch_up("--exclude _schemas")["offsets"] == 1


def test_an_error_in_the_metadata_is_not_taken_for_an_empty_registry(registries):
    pair, theirs, _ = registries
    theirs.register("typed-value", record())
    pair.write("typed", "a")
    with fault(pair.source, "Metadata", "--topic", "_schemas", "--error", "UNKNOWN_SERVER_ERROR"):
        assert "_schemas in the source" in pair.refusal("run --exit typed")
    assert pair.ours.read("typed") == []


def test_the_topic_of_another_registry_does_not_block_that_of_the_target(registries):
    pair, _, ours = registries
    pair.source.create_topic("_schemas")
    for subject in ("before", "after"):
        assert "flotilla schema import" in said(pair, "run --exit")
        ours.register(subject, record())


def test_verify_calls_no_topic_equal_whose_other_state_is_not(registries):
    pair, theirs, _ = registries

    def verdict():
        return json.loads(pair.shell.run(pair.line("verify --wait 0s -o json")).stdout)[0]["result"]
    commit(pair.theirs, "reader", "typed", 0)
    pair.catch_up("")
    assert verdict() == "equal"
    with fault(pair.source, "OffsetFetch", "--error", "UNKNOWN_SERVER_ERROR"):
        assert verdict() == "unknown"
    theirs.register("typed-value", record())
    assert verdict() == "behind"
    pair.source.tool("topic", "configure", "typed", "retention.ms=-1")
    assert verdict() == "different"


# ---- Gaps ----

def test_a_gap_stops_a_topic_only_when_it_hides_a_tombstone(pair):
    for topic in ("deleted", "replaced"):
        pair.source.create_topic(topic, config=FORGETFUL)
        pair.write(topic, "old", key=b"key")
    pair.catch_up("deleted replaced")
    pair.write("deleted", None, key=b"key")
    pair.write("replaced", "middle", "new", key=b"key")
    for topic in ("deleted", "replaced"):
        wait_until_dropped(pair, topic, 0, 1)
    assert "deleted is stopped: the source has dropped a tombstone" in pair.refusal("run --exit deleted replaced")
    assert (pair.status("deleted")["state"], pair.ours.end_offset("deleted")) == ("stopped", 1)
    assert "new" in pair.ours.read("replaced")
    said(pair, "verify replaced")


@pytest.mark.parametrize("ended", range(3))
def test_retention_that_takes_one_of_several_markers_blocks_no_reader(pair, topic_name, ended):
    mirrored.create(pair.theirs, topic_name)
    mirrored.append(pair.theirs, topic_name, *(mirrored.transactional(number, number, "deleted") for number in range(3)))
    pair.catch_up(topic_name)
    markers = (mirrored.marker(3 + number, (ended + number) % 3, True) for number in range(3))
    mirrored.append(pair.theirs, topic_name, *markers, mirrored.plain(6, "kept"), log_start_offset=4)
    messages = said(pair, f"run --exit {topic_name}")
    assert pair.ours.read(topic_name, offset=4) == ["kept"]
    assert "deleted the offsets 3 to 3 before they were copied" in messages


@pytest.mark.parametrize("ended", range(3))
def test_a_start_inside_a_batch_blocks_no_reader(pair, topic_name, ended):
    mirrored.create(pair.theirs, topic_name)
    mirrored.append(pair.theirs, topic_name, *(mirrored.transactional(number, number, "deleted") for number in range(3)))
    pair.catch_up(topic_name)
    lost, *kept = (mirrored.marker(offset, (ended + number) % 3, True) for number, offset in enumerate((3, 9, 10)))
    mirrored.append(pair.theirs, topic_name, lost, mirrored.plain(4, *"abcde"), *kept, log_start_offset=8)
    pair.catch_up(topic_name)
    assert pair.ours.read(topic_name, offset=8) == ["e"]


# ---- Promotion ----

def test_promote_notices_a_producer_whose_records_another_mirror_copies(pair):
    pair.source.create_topic("busy")
    pair.catch_up("busy")
    source = configs(pair.ours, "busy")["mirror.source"]
    with pair.shell.background(pair.line("promote busy --wait 0s") + " 2>&1") as (process, output):
        while process.poll() is None:
            offset = mirrored.try_produce(pair.theirs, "busy", batch(["order"]))["base_offset"]
            mirrored.try_append(pair.ours, "busy", pair.theirs.fetch("busy", offset=offset)["records"], source=source)
            time.sleep(0.3)  # the pace of the producer
        assert (process.returncode, "nothing was promoted, because in the source producers write to busy" in output()) == (FAILED, True)


def test_promote_fails_when_a_record_comes_during_the_promotion(pair):
    pair.source.create_topic("late")
    pair.catch_up("late")
    with fault(pair.target, "IncrementalAlterConfigs", "--topic", "late", "--delay", "2s"), \
            pair.shell.background(pair.line("promote late") + " 2>&1") as (process, output):
        wait_for(lambda: "mirror.source" not in configs(pair.ours, "late"), "the promotion, whose response comes late")
        pair.write("late", "stays behind")
        assert process.wait(PATIENCE_SECONDS) == FAILED
        assert "the topics are promoted, but in the source producers write to late" in output()
    assert "lacks records of the source" in pair.refusal("run --exit late")
    mirrored.try_produce(pair.ours, "late", batch(["another"]))
    assert "lacks records of the source" in pair.refusal("run --exit late")


def test_promote_fails_when_a_topic_comes_during_the_promotion(pair):
    pair.source.create_topic("came-first")
    pair.catch_up("came-first")
    with fault(pair.target, "IncrementalAlterConfigs", "--topic", "came-first", "--delay", "2s"), \
            pair.shell.background(pair.line("promote --regex 'came-.*'") + " 2>&1") as (process, output):
        wait_for(lambda: "mirror.source" not in configs(pair.ours, "came-first"), "the promotion, whose response comes late")
        mirrored.create(pair.theirs, "came-late")
        assert process.wait(PATIENCE_SECONDS) == FAILED
        assert "came-late is new" in output()


def test_promote_waits_for_a_member_without_commits(pair):
    pair.source.create_topic("watched")
    with pair.shell.background(f"kcat -b {pair.source.bootstrap} -G watcher watched 2>&1") as (_, output):
        wait_for(lambda: "assigned" in output(), "the assignment")
        assert "the group watcher has members" in pair.refusal("promote watched --wait 0s")


def test_topics_move_one_by_one_and_no_commit_is_skipped(pair):
    for topic in ("shop-first", "shop-second", "shop-gone"):
        pair.source.create_topic(topic)
        pair.write(topic, "a", "b")
        commit(pair.theirs, "shop", topic, 1)
    pair.catch_up("shop-first shop-gone")
    pair.source.tool("topic", "delete", "shop-gone")
    pair.shell("flotilla mirror promote --force shop-first; echo c | flotilla produce shop-first")
    with pair.shell.background("flotilla consume shop-first --group shop") as (member, output):
        wait_for(lambda: "c" in output(), "a member in the target")
        for command in ("promote shop-second", "verify shop-second --wait 0s"):
            assert "the group shop has the offset 1 in the source and none in the target" in pair.refusal(command)
        member.terminate()
        member.wait(PATIENCE_SECONDS)
    messages = said(pair, "promote --regex 'shop-.*'")
    assert "promoted shop-second" in messages and "shop-gone is left out" in messages and "delete" not in messages
    assert pair.ours.group_offset("shop", "shop-second") == 1


def test_only_its_origin_shows_a_topic_without_the_copied_records_as_promoted(pair):
    for topic in ("former-mirror", "namesake"):
        pair.source.create_topic(topic)
        pair.write(topic, "a")
    pair.target.create_topic("namesake")
    pair.catch_up("former-mirror")
    origin = configs(pair.ours, "former-mirror")["mirror.source"]
    pair.shell("flotilla mirror promote --force former-mirror")
    for topic in ("former-mirror", "namesake"):
        pair.shell(f"seq 3 | flotilla produce {topic}; flotilla topic trim {topic} --before 2")
    assert "was never a mirror" in pair.refusal("run --exit namesake")
    assert "needs no mirror" in said(pair, "run --exit former-mirror")
    assert configs(pair.ours, "former-mirror")["mirror.promoted.from"] == origin + "@1"
    pair.write("former-mirror", "never copied")
    assert "promoted before these were copied" in pair.refusal("run --exit former-mirror")


def test_commits_wait_for_the_results_that_a_promoted_topic_lacks(pair):
    for topic in ("early-in", "early-out"):
        pair.source.create_topic(topic)
    commit(pair.theirs, "early", "early-in", 0)
    pair.catch_up("early-in early-out")
    pair.shell("flotilla mirror promote --force early-out")
    for topic in ("early-in", "early-out"):
        pair.write(topic, "a")
    commit(pair.theirs, "early", "early-in", 1)
    messages = pair.refusal("run --exit early-in early-out")
    assert pair.ours.group_offset("early", "early-in") == 0
    assert "promoted before these were copied" in messages


def test_promoted_delay_topics_stay_done_while_the_source_forwards(pair):
    """The record waits in each cluster at first."""
    pair.source.create_topic("apart-later", config="delay.target=apart-due,delay.paused=true")
    pair.source.create_topic("apart-due")
    pair.write("apart-later", "job")
    pair.catch_up("apart-later apart-due")
    pair.shell("flotilla mirror promote --force apart-later apart-due")
    pair.source.tool("topic", "configure", "apart-later", "delay.paused=false")
    wait_for(lambda: pair.theirs.read("apart-due") == ["job"], "the forwarding")
    assert said(pair, "run --exit apart-later apart-due").count("the last records were not compared") == 2
    pair.write("apart-due", "of a producer")
    assert "apart-due is left out" in pair.refusal("run --exit apart-later apart-due")


def test_promote_refuses_without_the_configs_of_groups(pair):
    pair.source.create_topic("unlisted")
    with fault(pair.source, "ListConfigResources", "--error", "UNKNOWN_SERVER_ERROR"):
        assert "the configs of groups in the source" in pair.refusal("promote unlisted")


def test_a_promotion_by_force_names_a_topic_that_it_could_not_examine(pair):
    for topic in ("forced-seen", "forced-unseen"):
        mirrored.create(pair.ours, topic)
    with fault(pair.target, "DescribeConfigs", "--topic", "forced-unseen", "--error", "UNKNOWN_SERVER_ERROR"):
        assert "forced-unseen is left out" in pair.shell.refusal("flotilla mirror promote --force --regex 'forced-.*'")
    assert "mirror.source" not in configs(pair.ours, "forced-seen")


def test_a_commit_that_a_promotion_could_not_move_is_moved_later(pair):
    pair.source.create_topic("unfit")
    pair.write("unfit", *"abcdef")
    pair.source.tool("topic", "trim", "unfit", "--before", 4)
    commit(pair.theirs, "unfit", "unfit", 5)
    with unreadable(pair, "unfit"):
        pair.refusal("run --exit unfit")
    commit(pair.ours, "own", "unfit", 9)
    with fault(pair.target, "ListOffsets", "--error", "UNKNOWN_SERVER_ERROR"):
        for option in ("--force", "--commits-only"):
            assert "promote --commits-only" in pair.shell.refusal(f"flotilla mirror promote {option} unfit")
    with fault(pair.target, "OffsetFetch", "--error", "GROUP_AUTHORIZATION_FAILED"):
        assert "not examined" in pair.shell.refusal("flotilla mirror promote --commits-only unfit")
    assert pair.ours.group_offset("unfit", "unfit") == 4
    assert pair.shell.json("flotilla mirror promote --commits-only unfit") == {"topics": 1, "commits": 1}
    assert [pair.ours.group_offset(group, "unfit") for group in ("unfit", "own")] == [0, 9]


# ---- Topics ----

def test_a_dry_run_names_what_stays_behind_and_changes_nothing(pair):
    pair.source.create_topic("planned", 2, config="min.insync.replicas=1,retention.ms=-1")
    pair.write("planned", "x" * 5000)
    preview = pair.shell.json(pair.line("run planned --dry-run"))
    (topic,) = preview["topics"]
    assert topic.pop("bytes") > 5000
    assert topic == {"topic": "planned", "partitions": 2, "replicas": 1, "configs_left_out": ["min.insync.replicas"]}
    assert {row["kind"] for row in preview["state"] if row["fate"].startswith("not copied")} == {"brokers", "users", "quotas", "broker_configs"}
    assert "planned: the config min.insync.replicas is not copied" in said(pair, "run planned --dry-run")
    assert "planned" not in pair.shell("flotilla topic list")


def test_a_refused_config_does_not_keep_the_others_away(pair):
    pair.source.create_topic("configured", config="cleanup.policy=compact,retention.ms=-1")
    with fault(pair.target, "IncrementalAlterConfigs", "--topic", "configured", "--count", 2, "--error", "INVALID_CONFIG"):
        pair.refusal("run --exit configured")
    assert configs(pair.ours, "configured")["cleanup.policy"] == "compact"
