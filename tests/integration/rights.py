"""One request of every API, with the rights that it needs. test_authorization.py sends these requests to Flotilla, and
tests/compare/security.py also to Apache Kafka.

A request has the fields of all its versions; each version sends those that it knows."""
import dataclasses
import struct

from messages import batch, crc32c

TOPIC, GROUP, CLUSTER, TRANSACTION = 2, 3, 4, 5
ANY = 1
(ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS,
 IDEMPOTENT_WRITE) = range(2, 13)
MATCH, LITERAL, PREFIXED = 2, 3, 4
DENY, ALLOW = 2, 3
DENIAL = {TOPIC: 29, GROUP: 30, CLUSTER: 31, TRANSACTION: 53}
EVERY_ACL = {"resource_type_filter": ANY, "resource_name_filter": None, "pattern_type_filter": ANY,
             "principal_filter": None, "host_filter": None, "operation": ANY, "permission_type": ANY}


def acl(user, resource, operation, name="*", pattern=LITERAL, permission=ALLOW, host="*"):
    if resource == CLUSTER:
        name, pattern = "kafka-cluster", LITERAL
    return {"principal": f"User:{user}", "resource_type": resource, "resource_name": name, "host": host,
            "resource_pattern_type": pattern, "operation": operation, "permission_type": permission}


def errors_in(answer):
    """Returns the error codes other than 0, at any depth of an answer."""
    if isinstance(answer, list):
        return set().union(*map(errors_in, answer))
    if isinstance(answer, dict):
        return ({answer.get("error_code", answer.get("partition_error_code", 0))} | errors_in(list(answer.values()))) - {0}
    return set()


def transactional_batch():
    data = bytearray(batch(["v"], producer=(1, 0, 0)))
    data[22] |= 0x10
    struct.pack_into(">I", data, 17, crc32c(bytes(data[21:])))
    return bytes(data)


@dataclasses.dataclass
class Probe:
    name: str  # the schema, and after a blank the variant of the request
    needs: list  # (resource type, operation), in the order of the checks
    body: dict
    since: int = 0  # the first version that can express the request
    until: int = 99  # the last one
    error: int = 0  # of a denial, where it is not that of the resource type
    alternatives: tuple = ()  # (resource type, operation) that suffice instead

    @property
    def api(self):
        return self.name.split()[0]


def record_probes(topics, group):
    def produce(records, **more):
        return {"acks": -1, "timeout_ms": 10000, **more, "topic_data": [
            {"name": name, "topic_id": topic_id, "partition_data": [{"index": 0, "records": records}]}
            for name, topic_id in topics.items()]}

    def named(key, **fields):
        return [{key: name, **fields} for name in topics]

    fetch = {"topics": [{"topic": name, "topic_id": topic_id, "partitions": [{"partition_max_bytes": 1000}]}
                        for name, topic_id in topics.items()]}
    return [
        Probe("produce", [(TOPIC, WRITE)], produce(batch(["v"])), since=3),
        Probe("produce idempotently", [(TOPIC, WRITE)], produce(batch(["v"], producer=(1, 0, 0))), since=3),
        Probe("produce with wrong acks", [(TOPIC, WRITE)], produce(batch(["v"]), acks=2), since=3),
        Probe("produce in a transaction", [(TRANSACTION, WRITE), (TOPIC, WRITE)],
              produce(transactional_batch(), transactional_id=group), since=3),
        Probe("init_producer_id", [(CLUSTER, IDEMPOTENT_WRITE)], {"transactional_id": None}),
        Probe("init_producer_id in a transaction", [(TRANSACTION, WRITE)], {"transactional_id": group}),
        Probe("fetch", [(TOPIC, READ)], fetch),
        Probe("fetch as a replica", [(CLUSTER, CLUSTER_ACTION)],
              {**fetch, "replica_id": 7, "replica_state": {"replica_id": 7}}, error=DENIAL[TOPIC]),
        Probe("list_offsets", [(TOPIC, DESCRIBE)], {"replica_id": -1, "topics": named("name", partitions=[{"timestamp": -1}])}),
        Probe("offset_for_leader_epoch", [(TOPIC, DESCRIBE)], {"replica_id": -1, "topics": named("topic", partitions=[{}])}),
        Probe("write_txn_markers", [(CLUSTER, ALTER)], {"markers": [
            {"producer_id": 1 << 40, "topics": named("name", partition_indexes=[0])}]},
              since=1, alternatives=((CLUSTER, CLUSTER_ACTION),)),
        Probe("mirror_append", [(CLUSTER, ALTER), (TOPIC, WRITE)], {"topics": named("name", partitions=[{}])}),
        Probe("describe_producers", [(TOPIC, READ)], {"topics": named("name", partition_indexes=[0])}),
        Probe("delete_records", [(TOPIC, DELETE)], {"timeout_ms": 10000, "topics": named("name", partitions=[{"offset": -1}])}),
        Probe("add_partitions_to_txn", [(TRANSACTION, WRITE), (TOPIC, WRITE)],
              {"v3_and_below_transactional_id": group, "v3_and_below_topics": named("name", partitions=[0])}, until=3),
        Probe("add_partitions_to_txn as a broker", [(CLUSTER, CLUSTER_ACTION)],
              {"transactions": [{"transactional_id": group, "topics": named("name", partitions=[0])}]}, since=4),
        Probe("add_offsets_to_txn", [(TRANSACTION, WRITE), (GROUP, READ)], {"transactional_id": group, "group_id": group}),
        Probe("end_txn", [(TRANSACTION, WRITE)], {"transactional_id": group}),
        Probe("describe_transactions", [(TRANSACTION, DESCRIBE)], {"transactional_ids": [group]}),
        Probe("list_transactions", [], {}),
    ]


def group_probes(topics, group):
    member = {"group_id": group, "member_id": "unknown"}
    keys = {"key": group, "coordinator_keys": [group]}
    every_offset = {"group_id": group, "topics": None}
    return [
        Probe("find_coordinator", [(GROUP, DESCRIBE)], keys),
        Probe("find_coordinator of a transaction", [(TRANSACTION, DESCRIBE)], {**keys, "key_type": 1}, since=1),
        Probe("offset_commit", [(GROUP, READ), (TOPIC, READ)], {"group_id": group, "topics": [
            {"name": name, "topic_id": topic_id, "partitions": [{"committed_offset": 99}]} for name, topic_id in topics.items()]}),
        Probe("txn_offset_commit", [(TRANSACTION, WRITE), (GROUP, READ), (TOPIC, READ)], {
            "transactional_id": group, "group_id": group, "producer_id": 10**9,
            "topics": [{"name": name, "topic_id": topic_id, "partitions": [{}]} for name, topic_id in topics.items()]}),
        Probe("offset_fetch", [(GROUP, DESCRIBE), (TOPIC, DESCRIBE)], {
            "group_id": group, "topics": [{"name": name, "partition_indexes": [0]} for name in topics],
            "groups": [{"group_id": group, "topics": [{"name": name, "topic_id": topic_id, "partition_indexes": [0]}
                                                      for name, topic_id in topics.items()]}]}),
        Probe("offset_fetch of all topics", [(GROUP, DESCRIBE)], {**every_offset, "groups": [every_offset]}, since=2),
        Probe("describe_groups", [(GROUP, DESCRIBE)], {"groups": [group], "include_authorized_operations": True}),
        Probe("list_groups", [], {}),
        Probe("join_group", [(GROUP, READ)], {"group_id": group, "session_timeout_ms": 10000, "rebalance_timeout_ms": 10000,
                                              "protocol_type": "consumer", "protocols": [{"name": "range"}]}),
        Probe("sync_group", [(GROUP, READ)], {**member, "protocol_type": "consumer", "protocol_name": "range"}),
        Probe("heartbeat", [(GROUP, READ)], member),
        Probe("consumer_group_heartbeat", [(GROUP, READ), (TOPIC, DESCRIBE)],
              {**member, "member_epoch": 1, "subscribed_topic_names": list(topics)}),
        Probe("consumer_group_describe", [(GROUP, DESCRIBE)], {"group_ids": [group]}),
        Probe("share_fetch", [(GROUP, READ), (TOPIC, READ)], {**member, "topics": [
            {"topic_id": topic_id, "partitions": [{}]} for topic_id in topics.values()]}, since=1),
        Probe("share_acknowledge", [(GROUP, READ)], {**member, "share_session_epoch": 1}, since=1),
        Probe("streams_group_heartbeat", [(GROUP, READ), (TOPIC, DESCRIBE)],
              {**member, "member_epoch": 1, "topology": {"subtopologies": [{"source_topics": list(topics)}]}}),
        Probe("streams_group_describe", [(GROUP, DESCRIBE)], {"group_ids": [group]}),
        Probe("share_group_heartbeat", [(GROUP, READ), (TOPIC, DESCRIBE)],
              {**member, "member_epoch": 1, "subscribed_topic_names": list(topics)}, since=1),
        Probe("share_group_describe", [(GROUP, DESCRIBE)], {"group_ids": [group]}, since=1),
        Probe("describe_share_group_offsets", [(GROUP, DESCRIBE), (TOPIC, DESCRIBE)], {"groups": [
            {"group_id": group, "topics": [{"topic_name": name, "partitions": [0]} for name in topics]}]}),
        Probe("alter_share_group_offsets", [(GROUP, READ), (TOPIC, READ)], {
            "group_id": f"{group}-queue", "topics": [{"topic_name": name, "partitions": [{}]} for name in topics]}),
        Probe("delete_share_group_offsets", [(GROUP, DELETE), (TOPIC, READ)], {
            "group_id": f"{group}-queue", "topics": [{"topic_name": name} for name in topics]}),
        Probe("leave_group", [(GROUP, READ)], {**member, "members": [{"member_id": "unknown"}]}),
        Probe("offset_delete", [(GROUP, DELETE), (TOPIC, READ)],
              {"group_id": group, "topics": [{"name": name, "partitions": [{}]} for name in topics]}),
        Probe("delete_groups", [(GROUP, DELETE)], {"groups_names": [group]}),
    ]


def config_probes(topics, group):
    found = [Probe("list_config_resources", [(CLUSTER, DESCRIBE_CONFIGS)], {"resource_types": [4]})]
    for variant, resource, number, names, key in (("topics", TOPIC, 2, topics, "retention.ms"),
                                                  ("brokers", CLUSTER, 4, [""], "log.retention.ms"),
                                                  ("a group", GROUP, 32, [group], "no.such.config")):
        named = [{"resource_type": number, "resource_name": name} for name in names]
        found.append(Probe(f"describe_configs of {variant}", [(resource, DESCRIBE_CONFIGS)],
                           {"resources": [{**each, "configuration_keys": [key]} for each in named]}))
        found += [Probe(f"{api} of {variant}", [(resource, ALTER_CONFIGS)],
                        {"resources": [{**each, "configs": [{"name": key, "value": "99999999"}]} for each in named]})
                  for api in ("alter_configs", "incremental_alter_configs")]
    return found


def cluster_probes(topics, broker):
    describe, alter = [(CLUSTER, DESCRIBE)], [(CLUSTER, ALTER)]
    partitions = [{"topic": name, "partitions": [0]} for name in topics]
    return [
        Probe("describe_cluster", [], {"include_cluster_authorized_operations": True}),
        Probe("describe_quorum", describe, {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{}]}]}),
        Probe("describe_log_dirs", describe, {"topics": partitions}),
        Probe("alter_replica_log_dirs", alter,
              {"dirs": [{"path": "/none", "topics": [{"name": name, "partitions": [0]} for name in topics]}]}),
        Probe("elect_leaders", alter, {"topic_partitions": partitions}),
        Probe("list_partition_reassignments", describe, {"topics": [{"name": name, "partition_indexes": [0]} for name in topics]}),
        Probe("alter_partition_reassignments", alter,
              {"topics": [{"name": name, "partitions": [{"replicas": [broker]}]} for name in topics]}),
        Probe("balance_cluster", alter, {"action": 2}),
        Probe("claim_archive", alter, {"validate_only": True}),
        Probe("drain_broker", alter, {"broker_id": broker}),
        Probe("recommission_broker", alter, {"broker_id": broker}),
        Probe("restore_metadata", alter, {}),
        Probe("restore_schemas", alter, {}),
        Probe("alter_backups", alter, {"deleted_name": "absent"}),
        Probe("describe_backups", describe, {}),
        Probe("update_features", alter, {"feature_updates": [{"feature": "absent", "max_version_level": 0}]}),
        Probe("unregister_broker", alter, {"broker_id": broker}),
        Probe("describe_acls", describe, {**EVERY_ACL, "principal_filter": "User:bystander"}),
        Probe("delete_acls", alter, {"filters": [{**EVERY_ACL, "principal_filter": "User:bystander"}]}),
        Probe("create_acls", alter, {"creations": [acl("newcomer", TOPIC, READ)]}),
        Probe("describe_user_scram_credentials", describe, {"users": [{"name": "bystander"}]}),
        Probe("alter_user_scram_credentials", alter, {"deletions": [{"name": "bystander", "mechanism": 1}], "upsertions": [
            {"name": "newcomer", "mechanism": 1, "iterations": 4096, "salt": bytes(16), "salted_password": bytes(32)}]}),
        Probe("describe_client_quotas", [(CLUSTER, DESCRIBE_CONFIGS)], {}),
        Probe("alter_client_quotas", [(CLUSTER, ALTER_CONFIGS)], {"entries": [
            {"entity": [{"entity_type": "user", "entity_name": "newcomer"}], "ops": [{"key": "producer_byte_rate", "value": 1000}]}]}),
    ]


def topic_probes(topics):
    names = [{"name": name} for name in topics]
    ids = [{"name": None, "topic_id": topic_id} for topic_id in topics.values()]
    metadata = {"allow_auto_topic_creation": False, "include_topic_authorized_operations": True,
                "include_cluster_authorized_operations": True}
    return [
        Probe("metadata", [(TOPIC, DESCRIBE)], {**metadata, "topics": names}),
        Probe("metadata by id", [(TOPIC, DESCRIBE)], {**metadata, "topics": ids}, since=12),
        Probe("metadata of all topics", [], {**metadata, "topics": None}, since=1),
        Probe("describe_topic_partitions", [(TOPIC, DESCRIBE)], {"topics": names}),
        Probe("describe_topic_partitions of all topics", [], {}),
        Probe("metadata that creates", [(TOPIC, DESCRIBE), (TOPIC, CREATE)], {"topics": [{"name": f"{name}-auto"} for name in topics]}),
        Probe("create_topics", [(TOPIC, CREATE)],
              {"topics": [{"name": f"{name}-new", "num_partitions": 1, "replication_factor": 1} for name in topics]}),
        Probe("create_partitions", [(TOPIC, ALTER)], {"timeout_ms": 10000, "topics": [
            {"name": name, "count": 2, "assignments": None} for name in topics]}),
        Probe("delete_topics by id", [(TOPIC, DELETE)], {"timeout_ms": 10000, "topics": ids}, since=6),
        Probe("delete_topics", [(TOPIC, DELETE)], {"timeout_ms": 10000, "topic_names": list(topics), "topics": names}),
    ]


def probes(topics, group, broker=99):
    """Returns requests about the topics ({name: id}), the group and the broker. Deletions follow the other requests
    about the same thing. The group's name also serves as transactional id."""
    return [*record_probes(topics, group), *group_probes(topics, group), *config_probes(topics, group),
            *cluster_probes(topics, broker), *topic_probes(topics)]
