"""Scripts that change topics, leaders, groups, configs and rights under the clients' feet."""
import json

import rights
from messages import values_in
from secured import ADMIN, ADMIN_PASSWORD

from .clients import (GROUP_KINDS, TIMEOUT, TOPICS, at_one_leader, commit, coordinator, just_index, rows_of, script, some_group,
                      some_topics)
from .knowledge import BROKERS, RETIRED, SPARED, WITNESS, Request

CLIENT = "ANONYMOUS"
THROTTLED = "throttled"  # the only client id with quotas
TOPIC_RESOURCE, BROKER_RESOURCE, GROUP_RESOURCE = 2, 4, 32
SET, DELETE = 0, 1
ALL_RIGHTS = [rights.acl(CLIENT, resource, rights.ALL) for resource in rights.DENIAL]
QUEUE_CONFIGS = {"share.auto.offset.reset": "earliest", "share.record.lock.duration.ms": "1000", "share.delivery.count.limit": "2",
                 "errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true"}
WITNESS_CONFIGS = {"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete"}
CONFIG_VALUES = ("-1", "0", "1", "2", "100", "2147483647", "9223372036854775807", "true", "false", "compact,delete", "zstd",
                 "LogAppendTime", "read_committed", "by_duration:PT1S", *TOPICS)


def exactly(api, since=0, **body):
    return Request(api, body, since=since, is_admin=True, is_exact=True)


def config_rows(configs):
    return [{"name": name, "value": value} for name, value in configs.items()]


def new_topic(chance, name, configs):
    return {"name": name, "num_partitions": chance.randint(1, 4), "replication_factor": 3 if name == WITNESS else chance.choice((1, 2, 3, 3)),
            "configs": config_rows(configs)}


def schema_record(subject, version):
    key = {"keytype": "SCHEMA", "subject": subject, "version": version, "magic": 1}
    value = {"subject": subject, "version": version, "id": version, "schema": json.dumps(("int", "long")[version - 1]), "deleted": False}
    return {name: json.dumps(part, separators=(",", ":")).encode() for name, part in (("key", key), ("value", value))}


@script(1)
def caretaker(known, chance):
    """Undoes what mutations have left behind, so that most requests go on succeeding."""
    yield exactly("delete_acls", 1, filters=[{**rights.EVERY_ACL, "permission_type": rights.DENY}])
    yield exactly("create_acls", creations=ALL_RIGHTS)
    names = values_in((yield exactly("metadata", 1, topics=None)), "name")
    if strays := [name for name in names if name not in (*TOPICS, WITNESS) and not name.startswith(("_", "streams-"))]:
        yield exactly("delete_topics", **TIMEOUT, topic_names=strays, topics=[{"name": name} for name in strays])
    for name, configs in (TOPICS | {WITNESS: WITNESS_CONFIGS}).items():
        if name not in names:
            yield exactly("create_topics", **TIMEOUT, topics=[new_topic(chance, name, configs)])
    yield exactly("alter_configs", resources=[{"resource_type": BROKER_RESOURCE}, *(
        {"resource_type": GROUP_RESOURCE, "resource_name": f"share-{number}", "configs": config_rows(QUEUE_CONFIGS)} for number in range(3))])
    yield exactly("restore_schemas", records=[schema_record("checked-value", 1)])
    yield from known.refresh()


@script(3)
def observer(known, chance):
    """Sends the requests that change nothing and need no leader."""
    yield from known.refresh()
    topics = {topic.name: topic.id for topic in some_topics(known, chance)}
    probes = [probe for probe in rights.probes(topics, some_group(chance, "simple"))
              if probe.api.startswith(("describe_", "list_", "metadata")) and "creates" not in probe.name]
    for probe in chance.sample(probes, 10):
        yield Request(probe.api, probe.body, since=probe.since, until=probe.until)
    yield Request("api_versions", {"client_software_name": "fuzzer", "client_software_version": "1"})


@script(0.7)
def topic_replacer(known, chance):
    topic = some_topics(known, chance)[0]
    yield Request("delete_topics", {**TIMEOUT, "topic_names": [topic.name], "topics": [{"name": None, "topic_id": topic.id}]})
    yield Request("create_topics", {**TIMEOUT, "topics": [new_topic(chance, topic.name, TOPICS[topic.name])]})
    yield from known.refresh()


@script(0.7)
def topic_resizer(known, chance):
    leader, partitions = at_one_leader(known, chance)
    yield Request("delete_records", {**TIMEOUT, "topics": rows_of(
        partitions, lambda _, index: {"partition_index": index, "offset": chance.choice((-1, 1))})}, leader)
    topic = some_topics(known, chance)[0]
    yield Request("create_partitions", {**TIMEOUT, "topics": [
        {"name": topic.name, "count": min(len(topic.leaders) + 1, 8), "assignments": None}]})
    yield from known.refresh()


@script(1)
def leader_mover(known, chance):
    """Also moves the partitions of coordinators and of the witness."""
    topic = known.topics[chance.choice(sorted(known.topics))]
    index, is_exact = chance.randrange(len(topic.leaders)), topic.name == WITNESS
    replicas = chance.sample(BROKERS, chance.choice((2, 3, 3)))
    yield Request("alter_partition_reassignments", {**TIMEOUT, "topics": [
        {"name": topic.name, "partitions": [{"partition_index": index, "replicas": replicas}]}]}, is_exact=is_exact)
    yield Request("elect_leaders", {**TIMEOUT, "topic_partitions": [{"topic": topic.name, "partitions": [index]}]}, is_exact=is_exact)
    yield from known.refresh()
    leader, partitions = at_one_leader(known, chance)
    for path in values_in((yield Request("describe_log_dirs", {"topics": []}, leader)), "log_dir"):
        yield Request("alter_replica_log_dirs", {"dirs": [{"path": path, "topics": rows_of(partitions, just_index)}]}, leader)


@script(2)
def configurer(known, chance):
    """Sets a config that the broker has listed, and takes it back."""
    kind, name = chance.choice(((TOPIC_RESOURCE, chance.choice(tuple(TOPICS))), (TOPIC_RESOURCE, chance.choice(tuple(TOPICS))),
                                (GROUP_RESOURCE, some_group(chance, chance.choice(GROUP_KINDS))), (BROKER_RESOURCE, "")))
    resource = {"resource_type": kind, "resource_name": name}
    listed = yield Request("describe_configs", {"resources": [{**resource, "configuration_keys": None}]})
    keys = values_in(listed, "name") if kind != BROKER_RESOURCE else ["log.retention.ms", "log.segment.bytes", "log.cleanup.policy"]
    keys = [key for key in keys if key not in SPARED]
    for key in chance.sample(keys, min(len(keys), 3)):
        for operation in (SET, SET, DELETE):
            yield Request("incremental_alter_configs", {"resources": [{**resource, "configs": [
                {"name": key, "config_operation": operation, "value": chance.choice(CONFIG_VALUES)}]}]})
    yield Request("alter_configs", {"resources": [{**resource, "configs": config_rows(TOPICS.get(name, {}))}]})


@script(2)
def group_keeper(known, chance):
    group = some_group(chance, chance.choice(("simple", "simple", *GROUP_KINDS)))
    to = yield from coordinator(group)
    yield from commit(known, chance, {"group_id": group}, -1, to, 0)
    yield Request("offset_delete", {"group_id": group, "topics": rows_of(
        at_one_leader(known, chance)[1], lambda _, index: {"partition_index": index})}, to)
    yield Request("delete_groups", {"groups_names": [group]}, to)


@script(2)
def queue_keeper(known, chance):
    group, (_, partitions) = some_group(chance, "share"), at_one_leader(known, chance)
    to = yield from coordinator(group)
    yield Request("alter_share_group_offsets", {"group_id": group, "topics": rows_of(
        partitions, lambda _, index: {"partition_index": index, "start_offset": chance.randrange(9)}, "topic_name")}, to)
    yield Request("describe_share_group_offsets", {"groups": [{"group_id": group, "topics": None}], "with_progress": True}, to)
    yield Request("delete_share_group_offsets", {"group_id": group, "topics": [{"topic_name": next(iter(partitions)).name}]}, to)


@script(1)
def rights_keeper(known, chance):
    resource, name = chance.choice(((rights.TOPIC, chance.choice(tuple(TOPICS))), (rights.TOPIC, chance.choice(tuple(TOPICS))),
                                    (rights.GROUP, some_group(chance, chance.choice(GROUP_KINDS))), (rights.TRANSACTION, "payments-1")))
    operation = chance.choice((rights.ALL, rights.READ, rights.WRITE, rights.DESCRIBE))
    yield Request("create_acls", {"creations": [rights.acl(CLIENT, resource, operation, name, permission=rights.DENY)]}, is_admin=True)
    yield from observer(known, chance)
    yield Request("delete_acls", {"filters": [{**rights.EVERY_ACL, "permission_type": rights.DENY}]}, is_admin=True)
    yield exactly("create_acls", creations=ALL_RIGHTS)


@script(0.7)
def user_keeper(_known, chance):
    user, keys = chance.choice(("bystander", "newcomer")), {"mechanism": 1, "iterations": 4096, "salt": bytes(16)}
    yield Request("restore_metadata", {"credentials": [{"user": user, **keys, "stored_key": bytes(32), "server_key": bytes(32)}]})
    yield Request("alter_user_scram_credentials", {"deletions": [{"name": user, "mechanism": 1}]})
    yield Request("alter_user_scram_credentials", {"upsertions": [{"name": user, **keys, "salted_password": bytes(32)}]})
    yield Request("alter_client_quotas", {"entries": [{"entity": [{"entity_type": "client-id", "entity_name": THROTTLED}], "ops": [
        {"key": chance.choice(("producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate")), "value": 1e8}]}]})
    to = chance.choice(BROKERS)
    yield Request("sasl_handshake", {"mechanism": "PLAIN"}, to, since=1)
    yield Request("sasl_authenticate", {"auth_bytes": f"\0{ADMIN}\0{ADMIN_PASSWORD}".encode()}, to)


@script(0.7)
def operator(_known, chance):
    yield Request("update_features", {**TIMEOUT, "feature_updates": [{"feature": "transaction.version", "max_version_level": 2}]})
    yield Request("restore_schemas", {"records": [schema_record(f"subject-{chance.randrange(9)}", chance.randint(1, 2))]})
    names = values_in((yield Request("describe_backups", {})), "name")
    yield Request("alter_backups", {"deleted_name": chance.choice(names) if len(names) > 2 else None})
    yield Request("unregister_broker", {"broker_id": RETIRED}, is_exact=True)  # a removed broker would rightly end
    yield Request("balance_cluster", {"action": chance.randrange(4)})
    yield Request("claim_archive", {"validate_only": True})
    drained = chance.choice((*BROKERS, RETIRED))
    yield Request("drain_broker", {"broker_id": drained, "is_drained": chance.random() < 0.1})
    yield Request("recommission_broker", {"broker_id": chance.choice((*BROKERS, RETIRED))})
