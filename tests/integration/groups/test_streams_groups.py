"""Streams groups (KIP-1071) on real brokers: internal topics, configs, failover, and the feature."""
import json

from levels import start_with_features_off, upgrade
from members import FENCED_EPOCH, StreamThread
from transactional import GROUP, Brokers, Producer, first_error, succeed

from cluster import wait_for

ILLEGAL_GENERATION, UNSUPPORTED_VERSION = 22, 35
KEYS = {"tls": False, "offsets_topic_partitions": 1, "transaction_topic_partitions": 1, "group_streams_session_timeout_ms": 600000,
        "group_streams_initial_rebalance_delay_ms": 0, "group_streams_assignment_interval_ms": 0}


def test_threads_get_their_topics_and_keep_their_tasks_through_a_failover(make_cluster):
    cluster = start_with_features_off(make_cluster(**KEYS))
    cluster.create_topic("lines", partitions=2)
    brokers = Brokers.of(cluster)
    first, second = (StreamThread(brokers, "count", "lines", "count-changelog") for _ in range(2))
    assert first.ask()["error_code"] == UNSUPPORTED_VERSION
    upgrade(cluster)
    wait_for(lambda: first.ask()["error_code"] == 0, "streams.version")
    succeed(first_error(brokers.ask(first.place, "incremental_alter_configs", 1, resources=[
        {"resource_type": 32, "resource_name": "count", "configs": [{"name": "streams.num.standby.replicas", "value": "1"}]}])))

    def are_settled():
        return {(thread.beat().active, thread.standby) for thread in (first, second)} == {((0,), (1,)), ((1,), (0,))}
    wait_for(are_settled, "an active and a standby task for each")
    wait_for(lambda: "compact" in cluster.tool("topic", "describe", "count-changelog", check=False).stdout, "the topic's config")
    (shown,) = json.loads(cluster.tool("group", "list", "--output", "json").stdout)
    assert (shown["group"], shown["protocol"]) == ("count", "streams")
    assert "streams protocol with assignor sticky" in cluster.tool("group", "describe", "count").stdout
    rows = json.loads(cluster.tool("group", "describe", "count", "--output", "json").stdout)["offsets"]
    assert {row["member"]: (row["partition"],) for row in rows} == {first.id: first.active, second.id: second.active}
    producer = Producer(brokers, "count", protocol=2).init()
    port = brokers.port_of(first.place)
    next(broker for broker in cluster.brokers.values() if broker.kafka_port == port).kill()
    wait_for(are_settled, "the same tasks at the next coordinator")
    (listed,) = brokers.ask(first.place, "list_groups", 5, types_filter=["streams"])["groups"]
    assert (listed["group_id"], listed["protocol_type"]) == ("count", "streams")
    assert first.ask(member_epoch=first.epoch + 1)["error_code"] == FENCED_EPOCH
    for member_epoch, error in ((first.epoch + 1, ILLEGAL_GENERATION), (first.epoch, 0)):
        assert producer.try_commit_offset("count", "lines", 1, first.active[0], member_id=first.id,
                                          generation_id_or_member_epoch=member_epoch) == error
    producer.commit()
    assert brokers.ask((GROUP, "count"), "streams_group_describe", 1, group_ids=["count"])["groups"][0]["assignor_name"] == "sticky"
