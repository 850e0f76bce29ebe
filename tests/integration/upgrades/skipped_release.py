"""Replaces the brokers of a release below the floor one by one, against the manual. `.ci/full skipped` runs this file,
because it needs a second old build."""
from cluster import wait_for
from levels import FLOOR, released_broker, use_program, wait_for_level
from load import Load, check
from upgrades.test_upgrade import NEW

LEVEL_6 = "fa1e51265e8d5da814b8b10ebdb157215f6b48b8"


def restart_with_this_build(broker):
    broker.kill()
    broker.program = NEW
    broker.start()


def test_the_old_brokers_serve_until_the_new_ones_are_a_majority(make_cluster):
    cluster = use_program(make_cluster(tls=False), released_broker(LEVEL_6)).start()
    cluster.create_topic("load")
    first, second, third = cluster.brokers.values()
    with Load(cluster, "load") as load:
        load.wait_for_progress()
        restart_with_this_build(first)
        first.wait_for_log("its build is too old for a rolling upgrade")
        load.wait_for_progress(2000)
        assert second.is_running() and third.is_running() and not first.is_ready()

        restart_with_this_build(second)
        wait_for(lambda: first.is_ready() and second.is_ready(), "the new brokers take over")
        load.wait_for_progress()
        restart_with_this_build(third)
        cluster.wait_until_ready()
        load.wait_for_progress()
    check(cluster, load)
    wait_for_level(cluster, FLOOR)
    assert "out of date" not in cluster.all_logs()
