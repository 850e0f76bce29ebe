"""Loses most copies of all partitions for good. An operator then recovers the cluster from the copies that are left."""

import shutil

import pytest

from cluster import Broker, wait_for
from levels import released_broker, use_program
from messages import Client
from transactional import first_error

TOPIC = "kept"
TOPIC_ALREADY_EXISTS = 36
MESSAGES = [f"message-{number}" for number in range(2000)]


def recover(cluster, number, lost, *flags, check=True):
    directory = cluster.brokers[number].directory
    flags += ("--lost", lost) if lost else ()
    return cluster.tool("cluster", "recover", "--data-directory", directory, *flags, check=check, timeout=200)


def produce(cluster, messages):
    cluster.tool("produce", TOPIC, stdin="".join(message + "\n" for message in messages))


def consume(cluster):
    return cluster.tool("consume", TOPIC, "--exit").stdout.split()


def all_vote(cluster):
    """Returns whether every broker votes in every group and holds the same messages."""
    groups = [group for broker in cluster.brokers.values() for group in broker.status()["groups"]]
    voters = [sum(member["voter"] for member in group["members"]) for group in groups]
    return (len(groups) == 7 * len(cluster.brokers) and set(voters) == {len(cluster.brokers)} and
            cluster.replicas_agree(TOPIC))


@pytest.fixture
def three(make_cluster):
    """Three brokers and a topic that all of them hold in full."""
    cluster = make_cluster(size=3).start()
    cluster.create_topic(TOPIC, 6, 3)
    produce(cluster, MESSAGES)
    wait_for(lambda: all_vote(cluster), "all replicas vote and agree")
    return cluster


@pytest.mark.slow
@pytest.mark.alone  # the links must be up before the first "No majority"; the next follows a minute later
def test_two_of_three_disks_replaced_at_once(three):
    for broker in three.brokers.values():
        broker.kill()
    three.brokers[1].start()
    three.brokers[2].replace_disk()
    three.brokers[3].replace_disk()
    wait_for(lambda: three.brokers[1].log_has("No majority for the controller group: these brokers have lost their votes "
                                              "with their data: 2,3."), "a line that says why")

    refused = recover(three, 2, "1,3", "--yes", check=False)
    assert refused.returncode == 1 and "run this where a broker still has its data" in refused.stderr
    assert "add --newest-copy" in refused.stderr
    refused = recover(three, 1, "2,3", check=False)
    assert refused.returncode == 2 and "--yes" in refused.stderr
    assert "the newest messages, although they were acknowledged" in refused.stderr

    recover(three, 1, "3,2", "--yes")
    three.wait_until_ready()
    assert sorted(consume(three)) == sorted(MESSAGES)
    wait_for(lambda: all_vote(three), "the empty brokers are filled and vote again")

    refused = recover(three, 1, "2,3", "--yes", check=False)
    assert refused.returncode == 1 and "was declared lost, but answers" not in three.all_logs()
    three.brokers[1].kill()
    assert sorted(consume(three)) == sorted(MESSAGES)


def create_on_broker_4(broker, topic):
    with Client(broker.kafka_port) as client:
        return first_error(client.ask("create_topics", 5, timeout_ms=2000, topics=[
            {"name": topic, "num_partitions": -1, "replication_factor": -1,
             "assignments": [{"partition_index": 0, "broker_ids": [4]}]}]))


@pytest.fixture
def learner_ahead(make_cluster, request):
    """Brokers 2 and 3 are lost.  Broker 4 has no vote, and holds a topic whose creation broker 1 has missed.

    With a level as parameter, the founders run the release before at that level.  Below level 7 its recovery gives
    the forgotten group id out again."""
    cluster = make_cluster(size=3, tls=False)
    if hasattr(request, "param"):
        use_program(cluster, released_broker()).extra["founding_level"] = request.param
    cluster.start()
    cluster.extra["controllers"] = f"[{', '.join(f'{n}@{b.host}:{b.peer_port}' for n, b in cluster.brokers.items())}]"
    first, learner = cluster.brokers[1], cluster.brokers.setdefault(4, Broker(cluster, 4))
    learner.start()
    cluster.wait_until_ready()
    wait_for(lambda: [len(group["members"]) for group in first.status()["groups"]] == [4], "broker 1 knows the learner")
    assert first.stop() == 0
    wait_for(lambda: create_on_broker_4(learner, TOPIC) in (0, TOPIC_ALREADY_EXISTS), "the topic exists")
    produce(cluster, MESSAGES)
    cluster.forgotten_producer_id = new_producer_id(learner)
    cluster.brokers[2].kill()
    cluster.brokers[3].kill()
    first.start()
    return cluster


@pytest.mark.slow
def test_a_recovery_forgets_nothing_that_a_running_learner_has(learner_ahead):
    refused = recover(learner_ahead, 1, "2,3", "--yes", check=False)
    assert refused.returncode == 1 and "add --newest-copy" in refused.stderr
    assert learner_ahead.brokers[1].log_has("node 4 has a newer copy")
    recover(learner_ahead, 1, "2,3", "--yes", "--newest-copy")
    wait_for(learner_ahead.brokers[1].is_ready, "broker 1 has the metadata")
    assert consume(learner_ahead) == MESSAGES


@pytest.mark.slow
def test_a_recovery_needs_every_broker_running_or_declared_lost(learner_ahead):
    first, learner = learner_ahead.brokers[1], learner_ahead.brokers[4]
    learner.kill()
    refused = recover(learner_ahead, 1, "2,3", "--yes", check=False)
    assert refused.returncode == 1 and "broker 4 does not respond" in refused.stderr
    assert not first.log_has("An operator has declared")
    recover(learner_ahead, 1, "2,3,4", "--yes")
    assert first.log_has("The data directory of broker 4 is declared lost")


@pytest.mark.slow
def test_a_new_topic_gets_no_group_id_of_a_forgotten_one(learner_ahead):
    first, learner = learner_ahead.brokers[1], learner_ahead.brokers[4]
    learner.kill()
    recover(learner_ahead, 1, "2,3", "--yes", "--allow-offline")
    first.kill()
    first.start()
    learner.start()
    wait_for(lambda: not (learner.directory / "groups/1001").exists() and first.is_ready(), "the replica is gone")
    wait_for(lambda: create_on_broker_4(first, TOPIC) == TOPIC_ALREADY_EXISTS, "the topic exists")
    produce(learner_ahead, ["new"])
    assert consume(learner_ahead) == ["new"]
    assert max(int(path.name) for path in (learner.directory / "groups").iterdir() if path.name.isdigit()) > 10**8


def new_producer_id(broker):
    def ask():
        with Client(broker.kafka_port) as client:
            answer = client.ask("init_producer_id", 2, transactional_id=None)
        return answer["error_code"] == 0 and answer
    return wait_for(ask, "a producer id")["producer_id"]


@pytest.mark.slow
def test_a_new_producer_gets_no_forgotten_id(learner_ahead):
    learner_ahead.brokers[4].kill()
    recover(learner_ahead, 1, "2,3,4", "--yes")
    assert new_producer_id(learner_ahead.brokers[1]) > learner_ahead.forgotten_producer_id


@pytest.mark.slow
@pytest.mark.parametrize("size", [1, 3])
@pytest.mark.parametrize("is_declared", [True, False])
def test_each_restore_of_the_same_snapshots_gives_out_other_producer_ids(make_cluster, size, is_declared):
    cluster = make_cluster(size=size, tls=False).start()
    brokers = list(cluster.brokers.values())
    for broker in brokers:
        broker.kill()
        shutil.copytree(broker.directory, f"{broker.directory}.copy")
    cluster.start()
    ids = {new_producer_id(brokers[0])}
    for _ in range(2):
        for broker in brokers:
            broker.kill()
            shutil.rmtree(broker.directory)
            shutil.copytree(f"{broker.directory}.copy", broker.directory)
            if is_declared:
                (broker.directory / "meta").unlink()
        for broker in brokers:
            broker.start()
        order = ("cluster", "recover", "--yes", "--newest-copy", "--data-directory", brokers[0].directory)
        if size > 1 and is_declared:
            cluster.tool(*order, timeout=200)
        cluster.wait_until_ready()
        ids.add(new_producer_id(brokers[0]))
    assert len(ids) == 3 and sorted(ids)[1] >= 10**8


@pytest.mark.slow
@pytest.mark.parametrize("learner_ahead", [6], indirect=True)
def test_a_forgotten_replica_does_not_serve_a_new_topic(learner_ahead):
    first, learner = learner_ahead.brokers[1], learner_ahead.brokers[4]
    learner.kill()
    recover(learner_ahead, 1, "2,3", "--yes", "--allow-offline")
    learner.start()
    wait_for(learner.is_ready, "broker 4 has the metadata")
    wait_for(lambda: create_on_broker_4(first, "new") == TOPIC_ALREADY_EXISTS, "the topic exists")

    def fetch_error():
        with Client(learner.kafka_port) as client:
            return first_error(client.ask("fetch", 11, topics=[{"topic": "new", "partitions": [{"partition": 0}]}]))

    learner.wait_for_log("the metadata has forgotten")
    assert fetch_error() != 0
    assert learner.stop() == 0  # before or after the replica is moved aside
    loads = learner.log().count("metadata is loaded")
    learner.start()
    wait_for(lambda: list(learner.directory.glob("groups/1001.diverged-*")), "the replica is kept aside")
    wait_for(lambda: learner.log().count("metadata is loaded") > loads, "the metadata")
    assert fetch_error() != 0


@pytest.mark.slow
@pytest.mark.parametrize("learner_ahead", [6], indirect=True)
def test_a_forgotten_replica_is_kept_aside_when_other_brokers_get_its_group(learner_ahead):
    learner = learner_ahead.brokers[4]
    learner.kill()
    recover(learner_ahead, 1, "2,3", "--yes", "--allow-offline")
    wait_for(learner_ahead.brokers[1].is_ready, "broker 1 has the metadata")
    learner_ahead.create_topic("new", 1, 1)
    assert (learner.directory / "groups/1001").exists()
    learner.start()
    wait_for(lambda: not (learner.directory / "groups/1001").exists() and learner.is_ready(), "the replica is gone")
    assert [path.name for path in learner.directory.glob("groups/1001.*-at-*")] == ["1001.diverged-1-at-0"]


def lose_two(three):
    """Recovers broker 1 without the others and writes more messages.  Returns the lost brokers and the messages."""
    old = [three.brokers[2], three.brokers[3]]
    for broker in old:
        broker.kill()
    recover(three, 1, "2,3", "--yes")
    later = [f"later-{number}" for number in range(1000)]
    produce(three, later)
    return old, later


@pytest.mark.slow
def test_lost_brokers_that_return_with_their_old_disks_are_refused(three):
    old, later = lose_two(three)

    for broker in old:
        broker.start()
    for broker in old:
        assert broker.ended() == 3
        assert "this data directory was declared lost" in broker.log()
    assert sorted(consume(three)) == sorted(MESSAGES + later)

    for broker in old:
        broker.replace_disk()
    three.wait_until_ready()
    wait_for(lambda: all_vote(three), "the empty brokers are filled and vote again")
    assert sorted(consume(three)) == sorted(MESSAGES + later)


def test_lost_brokers_that_return_together_take_nothing_back(three):
    """The lost brokers run with their old disks while the recovered one is down. Then the recovered one starts
    beside them."""
    old, later = lose_two(three)
    three.brokers[1].kill()

    for broker in old:
        broker.start()
    wait_for(lambda: all(broker.is_ready() for broker in old), "the old majority elects its leaders")
    three.brokers[1].start()
    for broker in old:
        assert broker.ended() == 3
        assert "this data directory was declared lost" in broker.log()
    assert sorted(consume(three)) == sorted(MESSAGES + later)


@pytest.mark.slow
def test_partitions_without_a_copy_are_named(three):
    three.create_topic("elsewhere", 2, 2)
    three.tool("topic", "reassign", "elsewhere", "--replicas", "2,3", "--wait")
    three.brokers[2].kill()
    three.brokers[3].kill()
    told = recover(three, 1, "2,3", "--yes").stdout
    assert "2 partitions have no copy left" in told
    three.brokers[1].wait_for_log("No copy is left of 2 partitions of topic elsewhere: delete it")
    three.brokers[2].replace_disk()
    three.brokers[3].replace_disk()
    three.tool("topic", "delete", "elsewhere")
    three.wait_until_ready()
    assert sorted(consume(three)) == sorted(MESSAGES)


def test_nothing_is_given_up_while_a_majority_is_left(three):
    refused = recover(three, 1, "3", "--yes", check=False)
    assert refused.returncode == 1 and "nothing is lost here" in refused.stderr
    three.brokers[3].kill()
    refused = recover(three, 1, "3", "--yes", check=False)
    assert refused.returncode == 1 and "nothing is lost here" in refused.stderr
    three.brokers[3].start()
    three.wait_until_ready()

    refused = recover(three, 1, "2,3", "--yes", check=False)  # wrong: both brokers run
    assert refused.returncode == 1 and "nothing is lost here" in refused.stderr
    refused = recover(three, 1, None, "--newest-copy", "--yes", check=False)
    assert refused.returncode == 1 and "follows a leader" in refused.stderr
    produce(three, ["after"])
    wait_for(lambda: all_vote(three), "everybody votes as before")


@pytest.mark.slow
def test_the_longer_of_two_remaining_copies_wins(make_cluster):
    cluster = make_cluster(size=5, tls=False).start()
    cluster.create_topic(TOPIC, 6, 5)
    produce(cluster, MESSAGES)
    cluster.brokers[1].kill()
    later = [f"later-{number}" for number in range(1000)]
    produce(cluster, later)
    wait_for(lambda: cluster.replicas_agree(TOPIC), "the others agree")
    for number in (2, 3, 4, 5):
        cluster.brokers[number].kill()

    cluster.brokers[1].start()
    cluster.brokers[2].start()
    wait_for(lambda: cluster.brokers[1].log_has("Connected to broker 2"), "connections")
    recover(cluster, 1, "3,4,5", "--yes")  # the broker with the shorter copy hears of it and passes it on
    assert sorted(consume(cluster)) == sorted(MESSAGES + later)

    for number in (3, 4, 5):
        cluster.brokers[number].replace_disk()
    cluster.wait_until_ready()
    wait_for(lambda: all_vote(cluster), "the empty brokers are filled and vote again")


def test_the_broker_of_a_removed_replica_need_not_be_named(make_cluster):
    cluster = make_cluster(size=3, tls=False, election_ms=300, heartbeat_ms=50).start()
    cluster.create_topic(TOPIC, 1, 3)
    produce(cluster, MESSAGES)
    wait_for(lambda: cluster.replicas_agree(TOPIC), "the replicas agree")
    cluster.tool("topic", "reassign", TOPIC, "--replicas", "1,2", "--wait")
    survivor = cluster.brokers[1]
    wait_for((survivor.directory / "groups/1001/snapshot").exists, "broker 1 has stored the removal of broker 3")
    survivor.kill()
    cluster.brokers[2].kill()
    survivor.start()
    wait_for(lambda: survivor.log().count("Connected to broker 3") >= 2, "the start")
    recover(cluster, 1, "2", "--yes")  # broker 3 runs, but has no replica that could answer
    assert sorted(consume(cluster)) == sorted(MESSAGES)


@pytest.mark.parametrize(("missing", "lost"), [("commit-checkpoint", None), ("meta", "3")])
def test_brokers_without_votes_go_on_from_the_newest_copy(make_cluster, missing, lost):
    """Broker 1 comes back with an older copy than the others, and gets the order."""
    cluster = make_cluster(size=3, tls=False, election_ms=300, heartbeat_ms=50).start()
    first, _, third = cluster.brokers.values()
    cluster.create_topic(TOPIC, 6, 3)
    produce(cluster, MESSAGES)
    wait_for(lambda: all_vote(cluster), "all replicas vote and agree")
    first.kill()
    later = [f"later-{number}" for number in range(1000)]
    produce(cluster, later)
    for broker in cluster.brokers.values():
        broker.kill()
        (broker.directory / missing).unlink()
    for broker in cluster.brokers.values():
        if not (lost and broker is third):
            broker.start()
    wait_for(lambda: first.log().count(" listens") == 2, "the start")

    recover(cluster, 1, lost, "--newest-copy", "--yes")
    if lost:
        third.replace_disk()
    cluster.wait_until_ready()
    wait_for(lambda: all_vote(cluster), "all replicas vote again")
    assert sorted(consume(cluster)) == sorted(MESSAGES + later)


def test_a_topic_with_two_replicas_is_whole_after_a_lost_disk_and_the_advice_of_health(make_cluster):
    cluster = make_cluster(size=3, tls=False, election_ms=300, heartbeat_ms=50).start()
    cluster.create_topic(TOPIC, 6, 2)
    produce(cluster, MESSAGES)
    cluster.brokers[3].replace_disk()
    wait_for(lambda: "--newest-copy" in cluster.tool("cluster", "health", "--admin", cluster.brokers[1].admin, check=False).stdout,
             "the advice")
    wait_for(lambda: len(cluster.groups(TOPIC)) == 6 and {len(reports) for reports in cluster.groups(TOPIC).values()} == {2},
             "the empty replicas")

    recover(cluster, 1, None, "--newest-copy", "--yes")
    cluster.wait_until_ready()
    assert sorted(consume(cluster)) == sorted(MESSAGES)
