/* SPDX-License-Identifier: Apache-2.0
 *
 * apply.c -- applies each kind of controller record to the state.
 *
 * Every broker applies the same records in the same order and must reach the same state, so the
 * result depends only on state and record.  A record has one of three outcomes: it changes the
 * state; it no longer applies, because another record came first (change->error is set, nothing
 * changes); its bytes are invalid (returns false, nothing changes).  So every function finishes its
 * checks before it changes anything.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/dynamic_config.h"
#include "cluster/metadata.h"
#include "cluster/partition.h"
#include "cluster/record.h"

#include "base/assert.h"
#include "wire/broker_config_changed.h"
#include "wire/broker_drained.h"
#include "wire/broker_leaving.h"
#include "wire/broker_registered.h"
#include "wire/broker_unregistered.h"
#include "wire/directory_given_up.h"
#include "wire/ids_skipped.h"
#include "wire/partition_reassigned.h"
#include "wire/partitions_added.h"
#include "wire/producer_ids_allocated.h"
#include "wire/reassignment_completed.h"
#include "wire/topic_config_changed.h"
#include "wire/topic_created.h"
#include "wire/topic_deleted.h"

#define FIRST_FOUNDING_ID_VERSION 5 /* of BrokerRegistered */

/* Marks a record that no longer applies.  The record itself is valid, so this returns true. */
static bool refuse(struct cluster_change *change, enum wire_error error)
{
    *change = (struct cluster_change){.kind = CLUSTER_CHANGE_NONE, .error = error};
    return true;
}

/* ---- Brokers ---- */

bool cluster_broker_add_endpoint(struct cluster_broker *broker, struct wire_string listener,
                                 struct wire_string host, uint16_t port)
{
    struct cluster_endpoint endpoint = {.port = port};
    if (broker->endpoint_count == CLUSTER_ENDPOINTS_MAX || port == 0 || host.length < 1 ||
        listener.length < 1 ||
        !wire_string_to_text(listener, endpoint.listener, sizeof endpoint.listener) ||
        !wire_string_to_text(host, endpoint.host, sizeof endpoint.host)) {
        return false;
    }
    broker->endpoints[broker->endpoint_count++] = endpoint;
    return true;
}

static bool take_endpoints(struct cluster_broker *broker,
                           const struct broker_registered_record *record)
{
    if (record->endpoints_count == 0) {
        return cluster_broker_add_endpoint(broker, wire_string_from(CLUSTER_DEFAULT_LISTENER),
                                           record->kafka_host, record->kafka_port);
    }
    for (int32_t i = 0; i < record->endpoints_count; i++) {
        const struct broker_registered_record_endpoint *from = &record->endpoints[i];
        if (!cluster_broker_add_endpoint(broker, from->listener, from->host, from->port)) {
            return false;
        }
    }
    return true;
}

static bool read_broker(struct cluster_broker *broker, struct uuid *cluster_id,
                        struct uuid *founding_id, struct wire_cursor *cursor, int16_t version)
{
    struct broker_registered_record record;
    if (!broker_registered_record_decode(&record, version, cursor) || record.broker_id == 0 ||
        record.first_founded_group_id < 0) {
        return false;
    }
    *cluster_id = record.cluster_id;
    *founding_id = version >= FIRST_FOUNDING_ID_VERSION ? record.founding_id : record.cluster_id;
    *broker = (struct cluster_broker){
        .id = record.broker_id,
        .incarnation = record.incarnation,
        .kafka_port = record.kafka_port,
        .peer_port = record.peer_port,
        .first_founded_group_id = (uint64_t)record.first_founded_group_id,
        .replicas_max = record.replicas_max,
    };
    return wire_string_to_text(record.kafka_host, broker->kafka_host, sizeof broker->kafka_host) &&
           take_endpoints(broker, &record) &&
           wire_string_to_text(record.peer_host, broker->peer_host, sizeof broker->peer_host) &&
           wire_string_to_text(record.rack, broker->rack, sizeof broker->rack) &&
           cluster_directory_take(&broker->directory, &record.directory_id, record.first_start,
                                  record.directory_starts, record.directory_starts_count);
}

/* Returns the first group that the broker may found.  A broker that lost power before it learned of
 * its registration has no such id in its directory, so the metadata keeps it.  Snapshots of an
 * earlier version have none; then all groups in them count as older. */
static uint64_t first_founded_group(const struct cluster_metadata *metadata,
                                    const struct cluster_broker *known,
                                    const struct cluster_broker *broker)
{
    if (broker->first_founded_group_id > 0) {
        return broker->first_founded_group_id;
    }
    return known != NULL && uuid_equal(&known->directory.id, &broker->directory.id)
               ? known->first_founded_group_id
               : metadata->next_group_id;
}

static bool apply_broker_registered(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                    int16_t version, struct cluster_change *change)
{
    struct cluster_broker broker;
    struct uuid cluster_id;
    struct uuid founding_id;
    if (!read_broker(&broker, &cluster_id, &founding_id, cursor, version)) {
        return false;
    }
    const struct cluster_broker *known = cluster_broker_find(metadata, broker.id);
    if (metadata->broker_count == CLUSTER_BROKERS_MAX && known == NULL) {
        return refuse(change, WIRE_ERROR_POLICY_VIOLATION);
    }
    /* The broker left, or another process of it registered, after this record was planned. */
    enum cluster_directory_verdict verdict =
        cluster_directory_judge(metadata, broker.id, &broker.directory);
    if (verdict != CLUSTER_DIRECTORY_CURRENT) {
        return refuse(change, cluster_directory_error(verdict));
    }
    if (known != NULL && (known->drain == CLUSTER_DRAIN_LASTING ||
                          uuid_equal(&known->incarnation, &broker.incarnation))) {
        broker.drain = known->drain;
    }
    broker.is_leaving =
        known != NULL && known->is_leaving; /* a restart does not cancel its leaving */
    if (known != NULL && uuid_is_zero(&broker.directory.id)) {
        broker.directory =
            known->directory; /* an earlier version sends no id; assume the known one */
    } else if (known != NULL && !uuid_equal(&known->directory.id, &broker.directory.id)) {
        metadata_replace_directory(metadata, known, &broker.directory.id);
    }
    if (metadata->broker_count == 0) {
        metadata->id = cluster_id;
        metadata->founding_id = founding_id;
    }
    broker.first_founded_group_id = first_founded_group(metadata, known, &broker);
    metadata_put_broker(metadata, &broker);
    change->kind = CLUSTER_CHANGE_BROKER;
    change->broker_id = broker.id;
    return true;
}

static bool apply_broker_drained(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                 int16_t version, struct cluster_change *change)
{
    struct broker_drained_record record;
    if (!broker_drained_record_decode(&record, version, cursor) ||
        (uint8_t)record.drain > CLUSTER_DRAIN_UNTIL_RESTART) {
        return false;
    }
    const struct cluster_broker *known = cluster_broker_find(metadata, record.broker_id);
    if (known == NULL) {
        return refuse(change, WIRE_ERROR_BROKER_ID_NOT_REGISTERED);
    }
    struct cluster_broker broker = *known;
    /* The hook of an orchestrator must not end an operator's lasting drain. */
    if (record.drain != CLUSTER_DRAIN_UNTIL_RESTART || known->drain != CLUSTER_DRAIN_LASTING) {
        broker.drain = (enum cluster_drain)record.drain;
    }
    metadata_put_broker(metadata, &broker);
    change->kind = CLUSTER_CHANGE_BROKER;
    change->broker_id = broker.id;
    return true;
}

static bool apply_broker_leaving(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                 int16_t version, struct cluster_change *change)
{
    struct broker_leaving_record record;
    if (!broker_leaving_record_decode(&record, version, cursor)) {
        return false;
    }
    const struct cluster_broker *known = cluster_broker_find(metadata, record.broker_id);
    if (known == NULL) {
        return refuse(change, WIRE_ERROR_BROKER_ID_NOT_REGISTERED);
    }
    /* A topic or replica was added, or all others began to leave, after this record was planned. */
    struct metadata_want want;
    if (record.is_leaving && !known->is_leaving &&
        !metadata_may_leave(metadata, record.broker_id, &want)) {
        return refuse(change, WIRE_ERROR_POLICY_VIOLATION);
    }
    struct cluster_broker broker = *known;
    broker.is_leaving = record.is_leaving;
    metadata_put_broker(metadata, &broker);
    change->kind = CLUSTER_CHANGE_BROKER;
    change->broker_id = broker.id;
    return true;
}

static bool apply_broker_unregistered(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                      int16_t version, struct cluster_change *change)
{
    struct broker_unregistered_record record;
    if (!broker_unregistered_record_decode(&record, version, cursor)) {
        return false;
    }
    const struct cluster_broker *broker = cluster_broker_find(metadata, record.broker_id);
    if (broker == NULL) {
        return refuse(change, WIRE_ERROR_BROKER_ID_NOT_REGISTERED);
    }
    /* Its leaving was cancelled, or it got a replica, after this record was planned. */
    if (!broker->is_leaving || cluster_broker_replica_count(metadata, broker->id) > 0) {
        return refuse(change, WIRE_ERROR_INVALID_REQUEST);
    }
    change->kind = CLUSTER_CHANGE_BROKER_REMOVED;
    change->broker_id = broker->id;
    topic_config_clear(metadata_broker_config(metadata, record.broker_id));
    metadata_give_up_directory(metadata, record.broker_id, &broker->directory.id, false);
    metadata_forbid_returns(metadata, record.broker_id);
    metadata_remove_broker(metadata, record.broker_id);
    return true;
}

static bool apply_directory_given_up(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                     int16_t version, struct cluster_change *change)
{
    struct directory_given_up_record record;
    if (!directory_given_up_record_decode(&record, version, cursor)) {
        return false;
    }
    if (record.broker_id == 0) {
        metadata_forbid_returns(metadata, 0);
        return true;
    }
    const struct cluster_broker *known = cluster_broker_find(metadata, record.broker_id);
    if (known == NULL) {
        return refuse(change, WIRE_ERROR_BROKER_ID_NOT_REGISTERED);
    }
    if (uuid_is_zero(&record.directory_id) ||
        !uuid_equal(&known->directory.id, &record.directory_id)) {
        return refuse(change, WIRE_ERROR_INVALID_REQUEST); /* the broker has registered with another
                                                              directory since */
    }
    struct cluster_broker broker = *known;
    broker.directory = (struct cluster_directory){0};
    metadata_put_broker(metadata, &broker);
    metadata_give_up_directory(metadata, broker.id, &record.directory_id, false);
    /* After a recovery, an old log may have other entries at the same terms and indexes. */
    metadata_forbid_returns(metadata, 0);
    change->kind = CLUSTER_CHANGE_BROKER;
    change->broker_id = broker.id;
    return true;
}

/* ---- Topics ---- */

static void name_topic(struct cluster_change *change, enum cluster_change_kind kind,
                       const struct topic_entry *entry)
{
    change->kind = kind;
    change->topic_id = entry->topic.id;
    change->topic = &entry->topic;
}

/* Returns the record's topic without group ids; NULL when the record is invalid. */
static struct topic_entry *build_topic(const struct topic_created_record *record)
{
    if (cluster_topic_name_error(record->name.data, (size_t)record->name.length) != NULL ||
        uuid_is_zero(&record->topic_id) || record->partitions_count < 1 ||
        record->partitions_count > CLUSTER_PARTITIONS_PER_TOPIC_MAX) {
        return NULL;
    }
    struct topic_entry *entry =
        topic_entry_new(record->name.data, (size_t)record->name.length, &record->topic_id);
    struct cluster_partition *partitions =
        topic_entry_extend(entry, (uint32_t)record->partitions_count);
    bool good = true;
    for (int32_t i = 0; i < record->partitions_count && good; i++) {
        partitions[i].is_explicit = record->is_explicit;
        good = partition_take_replicas(&partitions[i], record->partitions[i].replicas,
                                       record->partitions[i].replicas_count);
    }
    for (int32_t i = 0; i < record->configs_count && good; i++) {
        good = topic_entry_take_config(entry, record->configs[i].name, record->configs[i].value);
    }
    if (!good) {
        topic_entry_free(entry);
        return NULL;
    }
    return entry;
}

/* Assigns the next group ids to the partitions from first on. */
static void number_groups(struct cluster_metadata *metadata, struct topic_entry *entry,
                          uint32_t first)
{
    for (uint32_t i = first; i < entry->topic.partition_count; i++) {
        entry->topic.partitions[i].raft_group_id = metadata->next_group_id++;
    }
}

static bool apply_topic_created(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                int16_t version, struct cluster_change *change)
{
    struct topic_created_record record;
    if (!topic_created_record_decode(&record, version, cursor)) {
        return false;
    }
    struct topic_entry *entry = build_topic(&record);
    if (entry == NULL) {
        return false;
    }
    enum wire_error error = metadata_addition_error(metadata, entry);
    for (uint32_t i = 0; i < entry->topic.partition_count && error == WIRE_ERROR_NONE; i++) {
        error = metadata_may_hold(metadata, &entry->topic.partitions[i])
                    ? WIRE_ERROR_NONE
                    : WIRE_ERROR_INVALID_REPLICA_ASSIGNMENT;
    }
    if (error != WIRE_ERROR_NONE) {
        topic_entry_free(entry);
        return refuse(change, error);
    }
    number_groups(metadata, entry, 0);
    metadata_add_topic(metadata, entry);
    name_topic(change, CLUSTER_CHANGE_TOPIC_CREATED, entry);
    return true;
}

static bool apply_topic_deleted(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                int16_t version, struct cluster_change *change)
{
    struct topic_deleted_record record;
    if (!topic_deleted_record_decode(&record, version, cursor)) {
        return false;
    }
    struct topic_entry *entry = metadata_find_id(metadata, &record.topic_id);
    if (entry == NULL) {
        return refuse(change, WIRE_ERROR_UNKNOWN_TOPIC_ID);
    }
    if (record.leader_epoch > metadata->deleted_epoch) {
        metadata->deleted_epoch =
            record.leader_epoch <= CLUSTER_DELETED_EPOCH_MAX ? record.leader_epoch : 0;
    }
    metadata_remove_topic(metadata, entry);
    tiering_note_deletion(metadata, &entry->topic);
    name_topic(change, CLUSTER_CHANGE_TOPIC_DELETED, entry);
    return true;
}

static bool apply_partitions_added(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                                   int16_t version, struct cluster_change *change)
{
    struct partitions_added_record record;
    struct cluster_partition checked;
    bool may_hold = true;
    if (!partitions_added_record_decode(&record, version, cursor) || record.partitions_count < 1) {
        return false;
    }
    for (int32_t i = 0; i < record.partitions_count; i++) {
        if (!partition_take_replicas(&checked, record.partitions[i].replicas,
                                     record.partitions[i].replicas_count)) {
            return false;
        }
        may_hold = may_hold && metadata_may_hold(metadata, &checked);
    }
    struct topic_entry *entry = metadata_find_id(metadata, &record.topic_id);
    if (entry == NULL) {
        return refuse(change, WIRE_ERROR_UNKNOWN_TOPIC_ID);
    }
    uint32_t first = entry->topic.partition_count;
    uint32_t new_count = (uint32_t)record.partitions_count;
    if (record.first_partition != first) {
        return refuse(change, WIRE_ERROR_INVALID_PARTITIONS);
    }
    if (new_count > CLUSTER_PARTITIONS_PER_TOPIC_MAX - first ||
        new_count > CLUSTER_PARTITIONS_MAX - metadata->partition_count) {
        return refuse(change, WIRE_ERROR_POLICY_VIOLATION);
    }
    if (!may_hold) {
        return refuse(change, WIRE_ERROR_INVALID_REPLICA_ASSIGNMENT);
    }
    struct cluster_partition *partitions = topic_entry_extend(entry, new_count);
    for (uint32_t i = 0; i < new_count; i++) {
        partitions[i].is_explicit = record.is_explicit;
        partition_take_replicas(&partitions[i], record.partitions[i].replicas,
                                record.partitions[i].replicas_count);
    }
    number_groups(metadata, entry, first);
    metadata_add_groups(metadata, entry, first);
    name_topic(change, CLUSTER_CHANGE_PARTITIONS_ADDED, entry);
    change->first_new_partition = first;
    return true;
}

static bool apply_topic_config_changed(struct cluster_metadata *metadata,
                                       struct wire_cursor *cursor, int16_t version,
                                       struct cluster_change *change)
{
    struct topic_config_changed_record record;
    if (!topic_config_changed_record_decode(&record, version, cursor)) {
        return false;
    }
    for (int32_t i = 0; i < record.changes_count; i++) {
        struct wire_string name = record.changes[i].name;
        struct wire_string value = record.changes[i].value;
        bool good = value.length < 0 ? topic_config_find(name.data, (size_t)name.length) != NULL
                                     : topic_entry_config_row(name, value) != NULL;
        if (!good) {
            return false;
        }
    }
    struct topic_entry *entry = metadata_find_id(metadata, &record.topic_id);
    if (entry == NULL) {
        return refuse(change, WIRE_ERROR_UNKNOWN_TOPIC_ID);
    }
    for (int32_t i = 0; i < record.changes_count; i++) {
        struct wire_string name = record.changes[i].name;
        struct wire_string value = record.changes[i].value;
        const struct topic_config_row *row = topic_config_find(name.data, (size_t)name.length);
        if (value.length < 0) {
            topic_config_unset(&entry->topic.config, row);
        } else {
            topic_config_set(&entry->topic.config, row, value.data, (size_t)value.length);
        }
    }
    tiering_note_configs(metadata, &entry->topic);
    name_topic(change, CLUSTER_CHANGE_TOPIC_CONFIG, entry);
    return true;
}

static const struct topic_config_row *broker_config_row(struct wire_string name,
                                                        struct wire_string value)
{
    char message[128];
    const struct topic_config_row *row = dynamic_config_find(name.data, (size_t)name.length);
    bool is_good = row != NULL &&
                   (value.length < 0 || topic_config_check(row, value.data, (size_t)value.length,
                                                           message, sizeof message) == NULL);
    return is_good ? row : NULL;
}

static bool apply_broker_config_changed(struct cluster_metadata *metadata,
                                        struct wire_cursor *cursor, int16_t version,
                                        struct cluster_change *change)
{
    struct broker_config_changed_record record;
    if (!broker_config_changed_record_decode(&record, version, cursor) ||
        record.broker_id > INT32_MAX) {
        return false;
    }
    for (int32_t i = 0; i < record.changes_count; i++) {
        if (broker_config_row(record.changes[i].name, record.changes[i].value) == NULL) {
            return false;
        }
    }
    if (record.broker_id != 0 && cluster_broker_find(metadata, record.broker_id) == NULL) {
        return refuse(change, WIRE_ERROR_BROKER_ID_NOT_REGISTERED);
    }
    struct topic_config *config = metadata_broker_config(metadata, record.broker_id);
    for (int32_t i = 0; i < record.changes_count; i++) {
        struct wire_string value = record.changes[i].value;
        const struct topic_config_row *row = broker_config_row(record.changes[i].name, value);
        if (value.length < 0) {
            topic_config_unset(config, row);
        } else {
            topic_config_set(config, row, value.data, (size_t)value.length);
        }
    }
    change->kind = CLUSTER_CHANGE_BROKER_CONFIG;
    change->broker_id = record.broker_id;
    return true;
}

/* ---- Reassignments ---- */

static bool apply_partition_reassigned(struct cluster_metadata *metadata,
                                       struct wire_cursor *cursor, int16_t version,
                                       struct cluster_change *change)
{
    struct partition_reassigned_record record;
    struct cluster_partition target = {0};
    struct cluster_partition moving;
    if (!partition_reassigned_record_decode(&record, version, cursor) ||
        !partition_take_replicas(&target, record.replicas, record.replicas_count)) {
        return false;
    }
    struct topic_entry *entry = metadata_find_id(metadata, &record.topic_id);
    if (entry == NULL) {
        return refuse(change, WIRE_ERROR_UNKNOWN_TOPIC_ID);
    }
    if (record.partition >= entry->topic.partition_count) {
        return refuse(change, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
    struct cluster_partition *partition = &entry->topic.partitions[record.partition];
    if (partition->assignment_version != record.assignment_version ||
        partition->assignment_version == UINT32_MAX) {
        return refuse(change, WIRE_ERROR_REASSIGNMENT_IN_PROGRESS);
    }
    if (!metadata_may_hold(metadata, &target) || !partition_retarget(partition, &target, &moving)) {
        return refuse(change, WIRE_ERROR_INVALID_REPLICA_ASSIGNMENT);
    }
    moving.is_explicit = record.is_explicit;
    metadata_replace_partition(metadata, partition, &moving);
    name_topic(change, CLUSTER_CHANGE_REASSIGNMENT, entry);
    change->partition = record.partition;
    return true;
}

static bool apply_reassignment_completed(struct cluster_metadata *metadata,
                                         struct wire_cursor *cursor, int16_t version,
                                         struct cluster_change *change)
{
    struct reassignment_completed_record record;
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!reassignment_completed_record_decode(&record, version, cursor)) {
        return false;
    }
    if (!cluster_group_find(metadata, (uint64_t)record.raft_group_id, &topic, &number)) {
        return refuse(change, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
    struct topic_entry *entry = metadata_find_id(metadata, &topic->id);
    struct cluster_partition *partition = &entry->topic.partitions[number];
    if (partition->assignment_version != record.assignment_version ||
        !cluster_partition_is_moving(partition)) {
        return refuse(change, WIRE_ERROR_NO_REASSIGNMENT_IN_PROGRESS);
    }
    struct cluster_partition settled = *partition;
    partition_settle(&settled);
    metadata_replace_partition(metadata, partition, &settled);
    name_topic(change, CLUSTER_CHANGE_REASSIGNMENT, entry);
    change->partition = number;
    return true;
}

/* ---- Ids ---- */

static bool apply_producer_ids_allocated(struct cluster_metadata *metadata,
                                         struct wire_cursor *cursor, int16_t version,
                                         struct cluster_change *change)
{
    struct producer_ids_allocated_record record;
    if (!producer_ids_allocated_record_decode(&record, version, cursor) || record.count < 1 ||
        record.count > CLUSTER_PRODUCER_IDS_PER_BLOCK_MAX) {
        return false;
    }
    if (metadata->next_producer_id > INT64_MAX - record.count) {
        return refuse(change, WIRE_ERROR_POLICY_VIOLATION);
    }
    change->kind = CLUSTER_CHANGE_PRODUCER_IDS;
    change->broker_id = record.broker_id;
    change->producer_id_first = metadata->next_producer_id;
    change->producer_id_count = record.count;
    metadata->next_producer_id += record.count;
    return true;
}

static bool apply_ids_skipped(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                              int16_t version, struct cluster_change *change)
{
    struct ids_skipped_record record;
    if (!ids_skipped_record_decode(&record, version, cursor)) {
        return false;
    }
    if (metadata->next_producer_id > INT64_MAX - record.producer_ids ||
        metadata->next_group_id > (uint64_t)INT64_MAX - record.group_ids) {
        return refuse(change, WIRE_ERROR_POLICY_VIOLATION);
    }
    change->kind = CLUSTER_CHANGE_IDS_SKIPPED;
    metadata->next_group_id += record.group_ids;
    metadata->next_producer_id += record.producer_ids;
    return true;
}

/* ---- All of them ---- */

typedef bool (*apply_function)(struct cluster_metadata *metadata, struct wire_cursor *cursor,
                               int16_t version, struct cluster_change *change);

static apply_function function_of_kind(uint16_t kind)
{
    switch (kind) {
    case CLUSTER_RECORD_BROKER_REGISTERED:
        return apply_broker_registered;
    case CLUSTER_RECORD_TOPIC_CREATED:
        return apply_topic_created;
    case CLUSTER_RECORD_TOPIC_DELETED:
        return apply_topic_deleted;
    case CLUSTER_RECORD_PARTITIONS_ADDED:
        return apply_partitions_added;
    case CLUSTER_RECORD_TOPIC_CONFIG_CHANGED:
        return apply_topic_config_changed;
    case CLUSTER_RECORD_PRODUCER_IDS_ALLOCATED:
        return apply_producer_ids_allocated;
    case CLUSTER_RECORD_IDS_SKIPPED:
        return apply_ids_skipped;
    case CLUSTER_RECORD_PARTITION_REASSIGNED:
        return apply_partition_reassigned;
    case CLUSTER_RECORD_REASSIGNMENT_COMPLETED:
        return apply_reassignment_completed;
    case CLUSTER_RECORD_BROKER_DRAINED:
        return apply_broker_drained;
    case CLUSTER_RECORD_BROKER_LEAVING:
        return apply_broker_leaving;
    case CLUSTER_RECORD_BROKER_UNREGISTERED:
        return apply_broker_unregistered;
    case CLUSTER_RECORD_DIRECTORY_GIVEN_UP:
        return apply_directory_given_up;
    case CLUSTER_RECORD_BROKER_CONFIG_CHANGED:
        return apply_broker_config_changed;
    case CLUSTER_RECORD_ACLS_CHANGED:
        return acls_apply;
    case CLUSTER_RECORD_CREDENTIALS_CHANGED:
        return credentials_apply;
    case CLUSTER_RECORD_QUOTAS_CHANGED:
        return quotas_apply;
    case CLUSTER_RECORD_FEATURES_RAISED:
        return features_apply;
    case CLUSTER_RECORD_GROUP_CONFIG_CHANGED:
        return group_configs_apply;
    case CLUSTER_RECORD_ARCHIVE_CLAIMED:
        return archive_claim_apply;
    default:
        return NULL; /* kinds of a newer version, and those for snapshots only */
    }
}

bool cluster_apply(struct cluster_metadata *metadata, const uint8_t *record, size_t length,
                   struct cluster_change *change)
{
    struct arena arena;
    struct wire_cursor cursor;
    topic_entry_free(metadata->departed);
    metadata->departed = NULL;
    *change = (struct cluster_change){.kind = CLUSTER_CHANGE_NONE};
    arena_init(&arena, CLUSTER_RECORD_DECODED_BYTES(length));
    wire_cursor_init(&cursor, record, length, &arena);
    uint16_t kind = wire_read_uint16(&cursor);
    uint16_t version = wire_read_uint16(&cursor);
    apply_function apply = cursor.error == NULL ? function_of_kind(kind) : NULL;
    bool applied =
        apply != NULL && version <= INT16_MAX && apply(metadata, &cursor, (int16_t)version, change);
    arena_free(&arena);
    ensure(applied || change->kind == CLUSTER_CHANGE_NONE);
    if (change->kind == CLUSTER_CHANGE_TOPIC_CREATED ||
        change->kind == CLUSTER_CHANGE_TOPIC_CONFIG) {
        metadata_resolve_rules(metadata, change->topic);
    } else if (change->kind == CLUSTER_CHANGE_BROKER_CONFIG ||
               change->kind == CLUSTER_CHANGE_BROKER_REMOVED) {
        metadata_resolve_rules(metadata, NULL);
    }
    return applied;
}

bool cluster_record_names_broker(const uint8_t *record, size_t length,
                                 struct cluster_broker *broker, struct uuid *founding_id)
{
    struct uuid cluster_id;
    struct arena arena;
    struct wire_cursor cursor;
    arena_init(&arena, CLUSTER_RECORD_DECODED_BYTES(length));
    wire_cursor_init(&cursor, record, length, &arena);
    uint16_t kind = wire_read_uint16(&cursor);
    uint16_t version = wire_read_uint16(&cursor);
    bool names = cursor.error == NULL && kind == CLUSTER_RECORD_BROKER_REGISTERED &&
                 version <= INT16_MAX &&
                 read_broker(broker, &cluster_id, founding_id, &cursor, (int16_t)version);
    arena_free(&arena);
    return names;
}
