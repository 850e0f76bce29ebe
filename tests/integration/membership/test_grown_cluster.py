"""A cluster has grown from one broker, which then loses its disk."""
import shutil

import pytest
from cluster import wait_for
from levels import released_broker

FOREIGN = "was founded separately"
CHOSEN = {"founding_cluster_id": "MkU3OEVBNTcwNTJENDM2Qg"}
CONFIGS = {"random id": {}, "chosen id": CHOSEN}
with_every_id = pytest.mark.parametrize("config", CONFIGS.values(), ids=CONFIGS)


def problems(broker):
    return [(row["code"], row["text"]) for row in broker.status("/v1/health")["problems"]]


def name_controllers(cluster, *numbers):
    cluster.extra["controllers"] = [f"{n}@127.0.0.1:{cluster.brokers[n].peer_port}" for n in numbers]


def found(cluster):
    name_controllers(cluster, 1)
    cluster.brokers[1].start()
    cluster.wait_until_ready()
    return cluster


def populate(cluster):
    for broker in cluster.brokers.values():
        if not broker.is_running():
            broker.start()
    cluster.wait_until_ready()
    cluster.create_topic("orders", replication=3)
    cluster.tool("produce", "orders", "-v", "old")


def grow(cluster):
    populate(cluster)
    cluster.tool("cluster", "may-stop", 1, "--allow-unreplicated", "--wait", "1m")
    return cluster


def check_orders(cluster):
    cluster.wait_until_ready()
    cluster.tool("topic", "reassign", "orders", "--replicas", 1, "--wait")
    assert cluster.tool("consume", "orders", "--exit").stdout == "old\n"


def check_refusal_at_start(broker):
    broker.log_path.unlink()
    broker.start()
    broker.wait_for_log(FOREIGN)
    assert not broker.log_has("Connected to broker")


def test_the_founder_may_stop_only_when_the_others_have_their_votes(make_cluster):
    cluster = found(make_cluster(tls=False))
    first, *others = cluster.brokers.values()
    for broker in others:
        broker.start()
    cluster.wait_until_ready()
    cluster.tool("cluster", "may-stop", 1, "--allow-unreplicated", "--wait", "1m")
    first.kill()
    assert cluster.controller() in others


@with_every_id
def test_a_second_cluster_does_not_merge_with_the_first(make_cluster, config):
    cluster = grow(found(make_cluster(tls=False, **config)))
    first, *others = cluster.brokers.values()
    first.replace_disk()
    wait_for(first.is_ready, "the second cluster")
    cluster.tool("topic", "create", "orders", "-r", 1, "-b", first.kafka)
    cluster.tool("produce", "orders", "-v", "new", "-b", first.kafka)
    for broker in others:
        broker.wait_for_log(FOREIGN)
    assert cluster.tool("consume", "orders", "--exit", "-b", first.kafka).stdout == "new\n"

    first.stop()
    name_controllers(cluster, 1, 2, 3)
    check_refusal_at_start(first)
    first.stop()
    cluster.extra.pop("founding_cluster_id", None)
    (first.directory / "meta").unlink()
    check_refusal_at_start(first)
    first.replace_disk()
    check_orders(cluster)


@with_every_id
def test_a_broker_that_has_joined_a_second_cluster_stays_out_after_a_restart(make_cluster, config):
    cluster = grow(found(make_cluster(tls=False, **config)))
    first, survivor, third = cluster.brokers.values()
    for broker in first, survivor, third:
        broker.kill()
    for broker in first, third:
        broker.replace_disk()
    cluster.wait_until_ready()
    for broker in first, third:
        broker.kill()
    name_controllers(cluster, 1, 2, 3)
    survivor.start()
    check_refusal_at_start(third)


def test_a_stray_broker_does_not_join_a_cluster_of_one(make_cluster):
    cluster = make_cluster(size=2, tls=False)
    first, stray = cluster.brokers.values()
    name_controllers(cluster, 2)
    stray.start()
    cluster.wait_until_ready()
    stray.stop()
    found(cluster)
    stray.start()
    stray.wait_for_log(FOREIGN)
    for broker in first, stray:
        wait_for(broker.is_ready, "each cluster serves")
        assert len(broker.status("/v1/cluster")["brokers"]) == 1


@with_every_id
def test_the_first_broker_stays_a_member_without_its_meta(make_cluster, config):
    cluster = grow(found(make_cluster(tls=False, **config)))
    first = cluster.brokers[1]
    first.stop()
    (first.directory / "meta").unlink()
    first.start()
    cluster.wait_until_ready()
    cluster.brokers[2].replace_disk()  # gets the new list of founders
    cluster.wait_until_ready()
    cluster.kill_and_restart().tool("cluster", "may-stop", 3, "--allow-unreplicated", "--wait", "1m")
    cluster.brokers[3].stop()
    shutil.rmtree(cluster.brokers[3].directory / "groups" / "1")  # leaves it only the old list
    cluster.brokers[3].start()
    check_orders(cluster)
    assert FOREIGN not in cluster.all_logs()


def test_an_upgrade_keeps_members_whose_lists_of_founders_differ(make_cluster):
    cluster = make_cluster(tls=False, founding_level=13, **CHOSEN)  # stores no founding id
    first = cluster.brokers[1]
    newest = first.program
    for broker in cluster.brokers.values():
        broker.program = released_broker()
    populate(found(cluster))
    wait_for(lambda: cluster.tool("cluster", "status").stdout.count("live  controller") == 3, "three voters")
    first.stop()
    (first.directory / "meta").unlink()
    first.start()
    cluster.wait_until_ready()
    for broker in cluster.brokers.values():
        broker.program = newest
    check_orders(cluster.kill_and_restart())
    assert FOREIGN not in cluster.all_logs()


def test_health_names_the_risks_until_their_remedies(make_cluster, tmp_path):
    cluster = found(make_cluster(tls=False, registry=True))
    (tmp_path / "schema.avsc").write_text('"string"')
    cluster.tool("schema", "register", "orders-value", tmp_path / "schema.avsc", "--registry", f"http://{cluster.brokers[1].registry}")
    cluster.create_topic("early", replication=1)
    wait_for(lambda: not problems(cluster.brokers[1]), "a healthy broker")
    grow(cluster)
    for broker in cluster.brokers.values():
        wait_for(lambda broker=broker: problems(broker) == [
            ("sole_controller", "Broker 1 would found a second cluster on a new disk."),
            ("fragile_topic", "Topic early has one replica, so a restart stops it and a lost disk loses it.")], "both risks")
    cluster.tool("cluster", "health", "--wait", "1m")
    cluster.tool("topic", "reassign", "early", "-r", 2, "--wait")
    wait_for(lambda: "early has two replicas" in str(problems(cluster.brokers[2])), "the smaller risk")
    cluster.tool("topic", "reassign", "early", "-r", 3, "--wait")
    name_controllers(cluster, 1, 2, 3)
    cluster.brokers[1].stop()
    cluster.brokers[1].start()
    wait_for(lambda: not problems(cluster.brokers[2]), "no risk")
