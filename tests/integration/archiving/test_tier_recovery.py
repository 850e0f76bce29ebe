"""Recoveries and config files that take the configs or a partition back in time, while the archive keeps the later state."""
import shutil

import pytest

from cluster import wait_for
from archiving.test_archive_ownership import outlast_grace_periods, wait_for_problems
from membership.test_lost_brokers import recover
from archiving.test_tier_uploads import INVALID_CONFIG, TOPIC, Tiered, try_alter
from transactional import succeed


@pytest.mark.slow
def test_a_recovery_that_forgets_the_enabling_of_tiering_deletes_no_record(make_cluster, tmp_path):
    """Broker 1 returns with a present replica of the partition, and an old one of the controller group."""
    tiered = Tiered(make_cluster, tmp_path / "archive", size=3).create({"remote.storage.enable": "false"})
    cluster, survivor = tiered.cluster, tiered.cluster.brokers[1]
    tiered.create(topic="other")
    tiered.produce(5)
    assert not cluster.stop_all()
    shutil.copytree(survivor.directory, tmp_path / "old")
    cluster.start()
    tiered.alter({"remote.storage.enable": "true"})
    tiered.wait_for_empty_disks()
    group = f"groups/{cluster.groups(TOPIC)[0][1]['group']}"
    assert not cluster.stop_all()
    shutil.rmtree(tmp_path / "old" / group)
    shutil.move(survivor.directory / group, tmp_path / "old" / group)
    shutil.rmtree(survivor.directory)
    shutil.move(tmp_path / "old", survivor.directory)
    survivor.start()
    recover(cluster, 1, "2,3", "--yes", "--newest-copy")
    survivor.wait_for_log("an earlier leader knew newer configs")

    succeed(try_alter(tiered.brokers, "other", {"retention.ms": 1000}))  # makes up the count of changes
    outlast_grace_periods(tiered)
    tiered.assert_serves(0)
    tiered.alter({"remote.storage.enable": "true", "retention.ms": 1})
    wait_for(lambda: tiered.start() == tiered.end, "retention goes on")


def test_a_tier_from_the_config_file_has_the_guards_of_any_other(make_cluster, tmp_path):
    tiered = Tiered(make_cluster, tmp_path / "archive", topic_defaults="[remote.storage.enable=true]")
    cluster = tiered.cluster
    cluster.create_topic(TOPIC, config="local.retention.ms=1,retention.ms=-1")
    tiered.produce(2)
    tiered.wait_for_empty_disks()
    assert try_alter(tiered.brokers, TOPIC, {"remote.storage.enable": "false"}) == INVALID_CONFIG
    for is_enabled, problems in ("false", ["retention_paused"]), ("true", []):
        assert not cluster.stop_all()
        cluster.brokers[1].extra["topic_defaults"] = f"[remote.storage.enable={is_enabled}]"
        cluster.start()
        wait_for_problems(tiered, *problems)
        tiered.assert_serves(0)
    cluster.tool("topic", "delete", TOPIC)
    wait_for(lambda: not tiered.objects(), "the deletion of the objects")
