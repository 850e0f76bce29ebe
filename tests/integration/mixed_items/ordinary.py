"""An ordinary request of each API that takes a list.

Each function prepares the brokers and yields a request that succeeds, with the fields of all versions. The function of a
request that changes something then yields whether the good items have changed."""
import base64
import uuid

import rights
from messages import batch, error_codes, values_in

from cluster import wait_for

from .site import GOOD_PARTITIONS, GOOD_REPLICAS, HERE, THERE

REQUESTS = {}
TIMEOUT = {"timeout_ms": 60000}
EARLIEST, ACCEPT, CLOSE = -2, 1, -1


def request(function):
    REQUESTS[function.__name__] = function
    return function


def rows(key="partition_index", **fields):
    return [{key: index, **fields} for index in GOOD_PARTITIONS]


def by_name(site, key="name", **fields):
    return [{key: site.topic().name, **fields}]


def by_name_or_id(site, key="name", **fields):
    return by_name(site, key, topic_id=site.topic().id, **fields)


def have_grown(site, ends):
    return all(now > before for now, before in zip(site.offsets(), ends, strict=True))


# ---- Records ----

@request
def produce(site):
    ends = site.offsets()
    yield {"acks": -1, **TIMEOUT, "topic_data": by_name_or_id(site, partition_data=rows("index", records=batch(["value"])))}
    yield have_grown(site, ends)


@request
def mirror_append(site):
    if "good" not in site.topics:
        site.topics["good"] = site.create_topic(site.name("good"), GOOD_REPLICAS, [{"name": "mirror.source", "value": "source"}])
    ends = site.offsets()
    yield {**TIMEOUT, "topics": by_name(site, source="source", partitions=rows(
        "index", from_offset=min(ends), records=batch(["value"], base_offset=max(ends))))}
    yield have_grown(site, ends)


@request
def fetch(site):
    if not any(site.offsets()):
        site.append()
    yield {"max_wait_ms": 10000, "session_epoch": 0,
           "topics": by_name_or_id(site, "topic", partitions=rows("partition", partition_max_bytes=1000))}


@request
def list_offsets(site):
    if not any(site.offsets()):
        site.append()
    yield {"replica_id": -1, **TIMEOUT, "topics": by_name(site, partitions=rows(timestamp=-1))}


@request
def offset_for_leader_epoch(site):
    epoch = max(values_in(site.succeed("metadata", 9, topics=by_name(site)), "leader_epoch"))
    yield {"replica_id": -1, "topics": by_name(site, "topic", partitions=rows("partition", leader_epoch=epoch))}


@request
def delete_records(site):
    site.append()
    yield {**TIMEOUT, "topics": by_name(site, partitions=rows(offset=-1))}
    yield site.offsets(EARLIEST) == site.offsets()


@request
def describe_producers(site):
    yield {"topics": by_name(site, partition_indexes=GOOD_PARTITIONS)}


# ---- Topics ----

def partition_count(site, name):
    site.settle()
    return len(site.ask("metadata", 9, topics=[{"name": name}], allow_auto_topic_creation=False)["topics"][0]["partitions"])


@request
def metadata(site):
    wait_for(lambda: THERE in values_in(site.succeed("metadata", 9, topics=by_name(site)), "leader_id"), "the leaders")
    yield {"topics": by_name(site), "allow_auto_topic_creation": False}


@request
def describe_topic_partitions(site):
    yield {"topics": next(metadata(site))["topics"]}


@request
def create_topics(site):
    site.forget_topics()
    site.topics["good"] = site.make_topic("unknown")._replace(name=site.name("good"))
    yield {**TIMEOUT, "topics": by_name(site, num_partitions=-1, replication_factor=-1, assignments=rows(broker_ids=[HERE]),
                                        configs=[{"name": "retention.ms", "value": "9000000"}])}
    yield partition_count(site, site.topic().name) > 0


def renew_topics(site):
    site.forget_topics()
    site.topics["good"] = site.create_topic(site.name("good"), [[HERE], [HERE]])


@request
def create_partitions(site):
    renew_topics(site)
    yield {**TIMEOUT, "topics": by_name(site, count=3, assignments=[{"broker_ids": [HERE]}])}
    yield partition_count(site, site.topic().name) == 3


@request
def delete_topics(site):
    renew_topics(site)
    yield {**TIMEOUT, "topic_names": [site.topic().name], "topics": [{"name": None, "topic_id": site.topic().id}]}
    yield partition_count(site, site.topic().name) == 0


@request
def elect_leaders(site):
    yield {**TIMEOUT, "topic_partitions": by_name(site, "topic", partitions=GOOD_PARTITIONS)}


@request
def alter_partition_reassignments(site):
    site.forget_topics()
    yield {**TIMEOUT, "topics": by_name(site, partitions=rows(replicas=[HERE]))}


@request
def list_partition_reassignments(site):
    yield {**TIMEOUT, "topics": by_name(site, partition_indexes=GOOD_PARTITIONS)}


@request
def describe_log_dirs(site):
    yield {"topics": by_name(site, "topic", partitions=GOOD_PARTITIONS)}


@request
def alter_replica_log_dirs(site):
    (path,) = values_in(site.succeed("describe_log_dirs", 2, topics=[]), "log_dir")
    yield {"dirs": [{"path": path, "topics": by_name(site, partitions=GOOD_PARTITIONS)}]}


@request
def describe_quorum(_site):
    yield {"topics": [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]}


# ---- Configs and features ----

@request
def describe_configs(site):
    yield {"resources": by_name(site, "resource_name", resource_type=rights.TOPIC, configuration_keys=["retention.ms"])}


@request
def alter_configs(site):
    value = str(9000000 + next(site.numbers))
    yield {"resources": by_name(site, "resource_name", resource_type=rights.TOPIC, configs=[{"name": "retention.ms", "value": value}])}
    site.settle()
    yield values_in(site.succeed("describe_configs", 4, **next(describe_configs(site))), "value") == [value]


@request
def incremental_alter_configs(site):
    yield from alter_configs(site)


@request
def list_config_resources(_site):
    yield {"resource_types": [4]}


@request
def update_features(_site):
    yield {**TIMEOUT, "feature_updates": [{"feature": "transaction.version", "max_version_level": 2}]}


# ---- Users, ACLs and quotas ----

def acls_of(user):
    return {**rights.EVERY_ACL, "principal_filter": f"User:{user}"}


def has_acls(site, user):
    site.settle()
    return bool(site.succeed("describe_acls", 3, **acls_of(user))["resources"])


@request
def create_acls(site):
    user = site.name("good")
    yield {"creations": [rights.acl(user, rights.TOPIC, rights.READ)]}
    yield has_acls(site, user)


@request
def delete_acls(site):
    user = site.name("good")
    site.change("create_acls", 3, creations=[rights.acl(user, rights.TOPIC, rights.READ)])
    yield {"filters": [acls_of(user)]}
    yield not has_acls(site, user)


def credential(user):
    return {"name": user, "mechanism": 1, "iterations": 4096, "salt": bytes(16), "salted_password": bytes(32)}


def new_user(site):
    user = site.name("good")
    site.change("alter_user_scram_credentials", 0, upsertions=[credential(user)])
    return user


def is_user(site, user):
    site.settle()
    return not any(error_codes(site.ask("describe_user_scram_credentials", 0, users=[{"name": user}])))


@request
def alter_user_scram_credentials(site):
    old, new = new_user(site), site.name("new")
    yield {"deletions": [{"name": old, "mechanism": 1}], "upsertions": [credential(new)]}
    yield is_user(site, new) and not is_user(site, old)


@request
def describe_user_scram_credentials(site):
    body = {"users": [{"name": new_user(site)}]}
    wait_for(lambda: not any(error_codes(site.user.ask("describe_user_scram_credentials", 0, **body))), "the user's shard to know it")
    yield body


@request
def restore_metadata(site):
    user = site.name("good")
    yield {"credentials": [{"user": user, "mechanism": 1, "iterations": 4096, "salt": bytes(16), "stored_key": bytes(32),
                            "server_key": bytes(32)}]}
    yield is_user(site, user)


@request
def restore_schemas(site):
    body = {"records": [{"key": b'{"keytype":"CONFIG","subject":"good","magic":0}', "value": b'{"compatibilityLevel":"FULL"}'}]}
    site.succeed("restore_schemas", 0, **body)
    yield body


def quota_of(user):
    return [{"entity": [{"entity_type": "user", "entity_name": user}], "ops": [{"key": "producer_byte_rate", "value": 1e9}]}]


@request
def alter_client_quotas(site):
    user = site.name("good")
    yield {"entries": quota_of(user)}
    site.settle()
    yield bool(site.succeed("describe_client_quotas", 1, components=[{"entity_type": "user", "match": user}])["entries"])


@request
def describe_client_quotas(site):
    site.change("alter_client_quotas", 1, entries=quota_of("good"))
    yield {"components": [{"entity_type": "user", "match": "good"}]}


# ---- Offsets and classic groups ----

@request
def find_coordinator(site):
    yield {"coordinator_keys": [site.key()]}


@request
def offset_commit(site):
    group = site.key()
    yield {"group_id": group, "topics": by_name_or_id(site, partitions=rows(committed_offset=5))}
    yield site.committed(group) == [5, 5]


@request
def offset_fetch(site):
    group = site.group()
    yield {"group_id": group, "topics": by_name(site, partition_indexes=GOOD_PARTITIONS),
           "groups": [{"group_id": group, "topics": by_name_or_id(site, partition_indexes=GOOD_PARTITIONS)}]}


@request
def offset_delete(site):
    group = site.group()
    yield {"group_id": group, "topics": by_name(site, partitions=rows())}
    yield site.committed(group) == [-1, -1]


@request
def describe_groups(site):
    yield {"groups": [site.group()]}


@request
def delete_groups(site):
    group = site.group()
    yield {"groups_names": [group]}
    yield site.committed(group) == [-1, -1]


@request
def list_groups(site):
    site.succeed("sync_group", 3, **new_member(site))
    yield {"states_filter": ["Stable"], "types_filter": ["classic"]}


@request
def join_group(site):
    body = {"group_id": site.key(), "session_timeout_ms": 1800000, "rebalance_timeout_ms": 1800000, "protocol_type": "workers",
            "protocols": [{"name": "range", "metadata": b"wishes"}]}
    yield {**body, "member_id": site.ask("join_group", 5, **body)["member_id"]}


def new_member(site):
    body = next(join_group(site))
    return {"group_id": body["group_id"], "member_id": body["member_id"],
            "generation_id": site.succeed("join_group", 5, **body)["generation_id"]}


@request
def sync_group(site):
    member = new_member(site)
    yield {**member, "protocol_type": "workers", "protocol_name": "range",
           "assignments": [{"member_id": member["member_id"], "assignment": b"work"}]}


@request
def leave_group(site):
    member = new_member(site)
    yield {"group_id": member["group_id"], "members": [{"member_id": member["member_id"]}]}
    yield site.ask("heartbeat", 4, **member)["error_code"] != 0


# ---- Consumer groups, streams groups and share groups ----

def joining(site):
    return {"group_id": site.key(), "member_id": base64.urlsafe_b64encode(uuid.uuid4().bytes).decode().rstrip("=")}


def joined(site, api, **fields):
    """Returns the fields of a member's second heartbeat."""
    member = joining(site)
    return {**member, "member_epoch": site.succeed(api, 1, **member, **fields)["member_epoch"]}


@request
def consumer_group_heartbeat(site):
    fields = {"rebalance_timeout_ms": 60000, "subscribed_topic_names": [site.topic().name]}
    yield {**joined(site, "consumer_group_heartbeat", **fields, topic_partitions=[]), **fields,
           "topic_partitions": [{"topic_id": site.topic().id, "partitions": GOOD_PARTITIONS}]}


@request
def consumer_group_describe(site):
    yield {"group_ids": [next(consumer_group_heartbeat(site))["group_id"]]}


@request
def streams_group_heartbeat(site):
    yield {**joining(site), "rebalance_timeout_ms": 60000, "process_id": "process", "active_tasks": [], "standby_tasks": [],
           "warmup_tasks": [], "client_tags": [{"key": "zone", "value": "a"}],
           "topology": {"subtopologies": [{"subtopology_id": "0", "source_topics": [site.topic().name],
                                           "copartition_groups": [{"source_topics": [0]}]}]}}
    if {"unknown", "deleted"} & set(site.topics):  # the coordinator may create these as internal topics
        site.topics = {"good": site.topic()}


@request
def streams_group_describe(site):
    body = next(streams_group_heartbeat(site))
    site.succeed("streams_group_heartbeat", 1, **body)
    yield {"group_ids": [body["group_id"]]}


def new_queue(site):
    """Returns a new share group that begins at the end of the good partitions."""
    group = site.key()
    site.succeed("alter_share_group_offsets", 0, group_id=group, topics=by_name(site, "topic_name", partitions=[
        {"partition_index": index, "start_offset": end} for index, end in zip(GOOD_PARTITIONS, site.offsets(), strict=True)]))
    return group


def share_offsets_of(site, group):
    return {"groups": [{"group_id": group, "topics": by_name(site, "topic_name", partitions=GOOD_PARTITIONS)}]}


def start_offsets(site, group):
    return values_in(site.ask("describe_share_group_offsets", 0, **share_offsets_of(site, group)), "start_offset")


@request
def share_group_heartbeat(site):
    member = joining(site)
    yield {**member, "subscribed_topic_names": [site.topic().name]}
    subscriptions = values_in(site.ask("share_group_describe", 1, group_ids=[member["group_id"]]), "subscribed_topic_names")
    yield any(site.topic().name in names for names in subscriptions)


@request
def share_group_describe(site):
    yield {"group_ids": [new_queue(site)]}


@request
def describe_share_group_offsets(site):
    yield share_offsets_of(site, new_queue(site))


@request
def alter_share_group_offsets(site):
    group = site.key()
    new_queue(site)  # waits for the share coordinators
    yield {"group_id": group, "topics": by_name(site, "topic_name", partitions=rows(start_offset=0))}
    yield start_offsets(site, group) == [0, 0]


@request
def delete_share_group_offsets(site):
    group = new_queue(site)
    yield {"group_id": group, "topics": by_name(site, "topic_name")}
    yield 0 not in start_offsets(site, group)


def accept_a_record(site, **fields):
    """The user holds a record of partition 0 and accepts it, while a record of partition 1 waits."""
    session = {**joining(site), "group_id": new_queue(site), "share_session_epoch": 0}
    topic = {"topic_id": site.topic().id, "partitions": rows()}

    def take():
        response = site.user.ask("share_fetch", 1, **session, max_wait_ms=100, min_bytes=1, max_records=9, batch_size=9, topics=[topic])
        session["share_session_epoch"] += 1
        return values_in(response, "first_offset")

    for index in reversed(GOOD_PARTITIONS):
        site.append([index])
        (offset,) = wait_for(take, "a record")
    site.append([1])
    topic["partitions"][0]["acknowledgement_batches"] = [{"first_offset": offset, "last_offset": offset, "acknowledge_types": [ACCEPT]}]
    yield {**session, **fields, "topics": [topic]}
    site.user.ask("share_acknowledge", 1, **{**session, "share_session_epoch": CLOSE})


@request
def share_fetch(site):
    yield from accept_a_record(site, max_wait_ms=5000, min_bytes=1, max_records=9, batch_size=9)


@request
def share_acknowledge(site):
    yield from accept_a_record(site)


# ---- Transactions ----

@request
def add_partitions_to_txn(site):
    transaction = {**site.producer(), "topics": by_name(site, partitions=GOOD_PARTITIONS)}
    yield {"transactions": [transaction], **{f"v3_and_below_{name}": value for name, value in transaction.items()}}
    yield site.topic().name in values_in(
        site.succeed("describe_transactions", 0, transactional_ids=[transaction["transactional_id"]]), "topic")


@request
def txn_offset_commit(site):
    producer, group = site.producer(), site.key()
    site.succeed("add_offsets_to_txn", 3, **producer, group_id=group)
    yield {**producer, "group_id": group, "topics": by_name_or_id(site, partitions=rows(committed_offset=5))}
    site.succeed("end_txn", 3, **producer, committed=True)
    yield site.committed(group) == [5, 5]


@request
def write_txn_markers(site):
    producer = site.producer()
    identity = (producer["producer_id"], producer["producer_epoch"], 0)
    site.succeed("produce", 12, transactional_id=producer.pop("transactional_id"), acks=-1, **TIMEOUT, topic_data=by_name(
        site, partition_data=rows("index", records=batch(["value"], producer=identity, transactional=True))))
    ends = site.offsets()
    yield {"markers": [{**producer, "coordinator_epoch": 1000, "topics": by_name(site, partition_indexes=GOOD_PARTITIONS)}]}
    yield have_grown(site, ends)


@request
def describe_transactions(site):
    yield {"transactional_ids": [site.producer()["transactional_id"]]}


@request
def list_transactions(site):
    yield {"state_filters": ["Empty"], "producer_id_filters": [site.producer()["producer_id"]]}
