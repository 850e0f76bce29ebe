"""Founds clusters at chosen levels of transaction.version and group.version, and raises them."""
import pytest

from cluster import wait_for
from levels import FLOOR, NEWEST, start_with_features_off
from messages import Client

FORMATS, GROUPS, TRANSACTIONS = "flotilla.version", "group.version", "transaction.version"
SHARE, STREAMS = "share.version", "streams.version"
NOT_COORDINATOR, UNSUPPORTED_VERSION = 16, 35


def wait_for_levels(cluster, wanted):
    def levels():
        answer = Client(cluster.brokers[1].kafka_port).ask("api_versions", 3, client_software_name="test",
                                                           client_software_version="1")
        return {each["name"]: each["max_version_level"] for each in answer["finalized_features"]}
    wait_for(lambda: levels() == wanted, f"the levels {wanted}")


def test_a_founding_level_holds_until_the_upgrade(make_cluster):
    cluster = make_cluster(tls=False, founding_transaction_version=0)
    wait_for_levels(cluster.start(), {FORMATS: NEWEST, GROUPS: 1, SHARE: 2, STREAMS: 1})
    wait_for(lambda: cluster.tool("cluster", "upgrade", check=False).returncode == 0, "the upgrade")
    wait_for_levels(cluster, {FORMATS: NEWEST, GROUPS: 1, TRANSACTIONS: 2, SHARE: 2, STREAMS: 1})


def test_features_rise_one_by_one(make_cluster):
    cluster = start_with_features_off(make_cluster(size=1, tls=False))

    def upgrade(*words):
        result = cluster.tool("cluster", "upgrade", *words, check=False)
        return result.stdout + result.stderr

    assert "--feature takes" in upgrade("--feature", "metadata.version")
    assert upgrade("--dry-run").count("can be raised") == 5
    wait_for_levels(cluster, {FORMATS: FLOOR})
    assert upgrade("--level", NEWEST) == f"{FORMATS} was raised from level {FLOOR} to {NEWEST}\n"
    assert upgrade("--feature", TRANSACTIONS, "--level", 1) == f"{TRANSACTIONS} was raised from level 0 to 1\n"
    wait_for_levels(cluster.kill_and_restart(), {FORMATS: NEWEST, TRANSACTIONS: 1})
    advice = cluster.tool("cluster", "status").stderr
    assert f"{SHARE} is at level 0; flotilla cluster upgrade raises it to 2" in advice and f"{TRANSACTIONS} is at level 1" in advice
    upgrade()
    assert "upgrade" not in cluster.tool("cluster", "status").stderr


@pytest.mark.parametrize(("api", "version"), [("consumer_group_heartbeat", 1), ("share_group_heartbeat", 1),
                                              ("streams_group_heartbeat", 0)])
def test_a_broker_that_has_missed_the_upgrade_refuses_only_a_new_member_for_good(make_cluster, api, version):
    broker = start_with_features_off(make_cluster(size=1, tls=False)).brokers[1]
    with Client(broker.kafka_port) as client:
        errors = [client.ask(api, version, group_id="g", member_id="m", member_epoch=epoch)["error_code"] for epoch in (0, 7)]
    assert errors == [UNSUPPORTED_VERSION, NOT_COORDINATOR]
