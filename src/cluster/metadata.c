/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata.c -- holds brokers and topics, and finds them for the queries of cluster.h.
 *
 * apply.c decides which changes are allowed.
 *
 * Locality: the shard that owns the copy.
 */
#include "cluster/metadata.h"

#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "cluster/topic_name.h"

#include <string.h>

/* ---- Life ---- */

static void metadata_init(struct cluster_metadata *metadata)
{
    *metadata = (struct cluster_metadata){.next_group_id = CLUSTER_FIRST_PARTITION_GROUP_ID};
    map_init(&metadata->topics_by_id);
    map_init(&metadata->topics_by_likeness);
    map_init(&metadata->groups);
    map_init(&metadata->loads);
    metadata->acls = acl_table_new();
    credential_table_init(&metadata->credentials);
    quota_table_init(&metadata->quotas);
    group_configs_init(metadata);
}

struct cluster_metadata *cluster_metadata_new(void)
{
    struct cluster_metadata *metadata = memory_allocate(sizeof *metadata);
    metadata_init(metadata);
    return metadata;
}

static void metadata_clear(struct cluster_metadata *metadata)
{
    for (size_t i = 0; i < metadata->topic_count; i++) {
        topic_entry_free(metadata->topics[i]);
    }
    topic_entry_free(metadata->departed);
    memory_free(metadata->topics);
    memory_free(metadata->brokers);
    for (size_t i = 0; i < metadata->broker_config_count; i++) {
        topic_config_clear(&metadata->broker_configs[i].config);
    }
    memory_free(metadata->broker_configs);
    memory_free(metadata->given_up);
    memory_free(metadata->tiering.deleted);
    map_free(&metadata->topics_by_id);
    map_free(&metadata->topics_by_likeness);
    map_free(&metadata->groups);
    map_free_with_values(&metadata->loads);
    acl_table_free(metadata->acls);
    credential_table_clear(&metadata->credentials);
    ordered_set_clear(&metadata->quotas.entries);
    ordered_set_clear(&metadata->group_configs);
}

void cluster_reset(struct cluster_metadata *metadata)
{
    const struct cluster_owner owner = metadata->owner;
    struct security_changes changes = metadata->changes;
    metadata_clear(metadata);
    metadata_init(metadata);
    metadata->changes = changes;
    metadata->changes.resets++;
    metadata->owner = owner;
}

void cluster_metadata_free(struct cluster_metadata *metadata)
{
    if (metadata == NULL) {
        return;
    }
    metadata_clear(metadata);
    memory_free(metadata);
}

/* ---- Brokers ---- */

/* Where the broker stands, or would. */
static size_t broker_position(const struct cluster_metadata *metadata, uint32_t id)
{
    size_t low = 0;
    size_t high = metadata->broker_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (metadata->brokers[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct cluster_broker *cluster_broker_find(const struct cluster_metadata *metadata,
                                                 uint32_t id)
{
    size_t position = broker_position(metadata, id);
    if (position == metadata->broker_count || metadata->brokers[position].id != id) {
        return NULL;
    }
    return &metadata->brokers[position];
}

const struct cluster_broker *cluster_broker_next(const struct cluster_metadata *metadata,
                                                 size_t *position)
{
    return *position < metadata->broker_count ? &metadata->brokers[(*position)++] : NULL;
}

struct uuid cluster_metadata_id(const struct cluster_metadata *metadata)
{
    return metadata->id;
}

struct uuid cluster_founding_id(const struct cluster_metadata *metadata)
{
    return metadata->founding_id;
}

size_t cluster_broker_count(const struct cluster_metadata *metadata)
{
    return metadata->broker_count;
}

void metadata_put_broker(struct cluster_metadata *metadata, const struct cluster_broker *broker)
{
    size_t position = broker_position(metadata, broker->id);
    if (position == metadata->broker_count || metadata->brokers[position].id != broker->id) {
        require(metadata->broker_count < CLUSTER_BROKERS_MAX);
        metadata->brokers = memory_reallocate(metadata->brokers, (metadata->broker_count + 1) *
                                                                     sizeof metadata->brokers[0]);
        memmove(&metadata->brokers[position + 1], &metadata->brokers[position],
                (metadata->broker_count - position) * sizeof metadata->brokers[0]);
        metadata->broker_count++;
    }
    metadata->brokers[position] = *broker;
}

void metadata_remove_broker(struct cluster_metadata *metadata, uint32_t id)
{
    size_t position = broker_position(metadata, id);
    require(position < metadata->broker_count && metadata->brokers[position].id == id);
    metadata->broker_count--;
    memmove(&metadata->brokers[position], &metadata->brokers[position + 1],
            (metadata->broker_count - position) * sizeof metadata->brokers[0]);
}

/* ---- Configs of brokers ---- */

/* Where the broker's configs stand, or would. */
static size_t broker_config_position(const struct cluster_metadata *metadata, uint32_t broker_id)
{
    size_t position = 0;
    while (position < metadata->broker_config_count &&
           metadata->broker_configs[position].broker_id < broker_id) {
        position++;
    }
    return position;
}

const struct topic_config *cluster_broker_config(const struct cluster_metadata *metadata,
                                                 uint32_t broker_id)
{
    static const struct topic_config none;
    size_t position = broker_config_position(metadata, broker_id);
    bool is_there = position < metadata->broker_config_count &&
                    metadata->broker_configs[position].broker_id == broker_id;
    return is_there ? &metadata->broker_configs[position].config : &none;
}

struct topic_config *metadata_broker_config(struct cluster_metadata *metadata, uint32_t broker_id)
{
    size_t position = broker_config_position(metadata, broker_id);
    if (position == metadata->broker_config_count ||
        metadata->broker_configs[position].broker_id != broker_id) {
        size_t count = metadata->broker_config_count + 1;
        metadata->broker_configs =
            memory_reallocate(metadata->broker_configs, count * sizeof metadata->broker_configs[0]);
        memmove(&metadata->broker_configs[position + 1], &metadata->broker_configs[position],
                (metadata->broker_config_count - position) * sizeof metadata->broker_configs[0]);
        metadata->broker_configs[position] = (struct broker_config_entry){.broker_id = broker_id};
        metadata->broker_config_count = count;
    }
    return &metadata->broker_configs[position].config;
}

/* ---- Counting ---- */

/* Counts the partition's replicas in or out, so that no plan has to walk all partitions. */
static void count_load(struct cluster_metadata *metadata, const struct cluster_partition *partition,
                       int32_t step)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        struct broker_load *load = map_get(&metadata->loads, partition->replicas[i]);
        if (load == NULL) {
            ensure(step > 0);
            load = memory_allocate_zeroed(sizeof *load);
            map_put(&metadata->loads, partition->replicas[i], load);
        }
        load->replicas += (uint32_t)step;
        load->leaders += i == 0 ? (uint32_t)step : 0;
        if (load->replicas == 0) {
            memory_free(map_take(&metadata->loads, partition->replicas[i]));
        }
    }
}

struct broker_load metadata_broker_load(const struct cluster_metadata *metadata, uint32_t id)
{
    const struct broker_load *load = map_get(&metadata->loads, id);
    return load != NULL ? *load : (struct broker_load){0};
}

uint64_t cluster_broker_replica_count(const struct cluster_metadata *metadata, uint32_t id)
{
    return metadata_broker_load(metadata, id).replicas;
}

void metadata_replace_partition(struct cluster_metadata *metadata,
                                struct cluster_partition *partition,
                                const struct cluster_partition *next)
{
    count_load(metadata, next, 1);
    count_load(metadata, partition, -1);
    *partition = *next;
}

/* ---- Topics ---- */

/* Where the topic stands by name, or would. */
static size_t topic_position(const struct cluster_metadata *metadata, const char *name,
                             size_t length)
{
    size_t low = 0;
    size_t high = metadata->topic_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        const struct cluster_topic *topic = &metadata->topics[middle]->topic;
        struct wire_string other = {topic->name, (int32_t)topic->name_length};
        if (wire_string_compare(other, (struct wire_string){name, (int32_t)length}) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct topic_entry *metadata_find_alike(const struct cluster_metadata *metadata, const char *name,
                                        size_t name_length)
{
    char likeness[CLUSTER_TOPIC_NAME_BYTES_MAX + 1];
    if (name_length > CLUSTER_TOPIC_NAME_BYTES_MAX) {
        return NULL;
    }
    topic_name_likeness(name, name_length, likeness);
    return map_get_bytes(&metadata->topics_by_likeness, likeness, name_length);
}

struct topic_entry *metadata_find_id(const struct cluster_metadata *metadata, const struct uuid *id)
{
    return map_get_bytes(&metadata->topics_by_id, id->bytes, sizeof id->bytes);
}

const struct cluster_topic *cluster_topic_find(const struct cluster_metadata *metadata,
                                               const char *name, size_t name_length)
{
    const struct topic_entry *entry = metadata_find_alike(metadata, name, name_length);
    if (entry == NULL || memcmp(entry->topic.name, name, name_length) != 0) {
        return NULL;
    }
    return &entry->topic;
}

const struct cluster_topic *cluster_topic_find_id(const struct cluster_metadata *metadata,
                                                  const struct uuid *id)
{
    const struct topic_entry *entry = metadata_find_id(metadata, id);
    return entry == NULL ? NULL : &entry->topic;
}

const struct cluster_topic *cluster_topic_next(const struct cluster_metadata *metadata,
                                               size_t *position)
{
    return *position < metadata->topic_count ? &metadata->topics[(*position)++]->topic : NULL;
}

size_t cluster_topic_count(const struct cluster_metadata *metadata)
{
    return metadata->topic_count;
}

bool cluster_group_is_deleted(const struct cluster_metadata *metadata, uint64_t raft_group_id)
{
    return raft_group_id != CLUSTER_CONTROLLER_GROUP_ID &&
           raft_group_id < cluster_next_group_id(metadata) &&
           map_get(&metadata->groups, raft_group_id) == NULL;
}

bool cluster_group_find(const struct cluster_metadata *metadata, uint64_t raft_group_id,
                        const struct cluster_topic **topic, uint32_t *partition)
{
    const struct topic_entry *entry = map_get(&metadata->groups, raft_group_id);
    if (entry == NULL) {
        return false;
    }
    uint32_t low = 0;
    uint32_t high = entry->topic.partition_count;
    /* Partitions that were made together have consecutive ids. */
    uint64_t guess = raft_group_id - entry->topic.partitions[0].raft_group_id;
    if (guess < high && entry->topic.partitions[guess].raft_group_id == raft_group_id) {
        low = high = (uint32_t)guess;
    }
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (entry->topic.partitions[middle].raft_group_id < raft_group_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    ensure(low < entry->topic.partition_count &&
           entry->topic.partitions[low].raft_group_id == raft_group_id);
    *topic = &entry->topic;
    *partition = low;
    return true;
}

uint32_t cluster_deleted_epoch(const struct cluster_metadata *metadata)
{
    return metadata->deleted_epoch;
}

uint64_t cluster_next_group_id(const struct cluster_metadata *metadata)
{
    return metadata->next_group_id;
}

enum wire_error metadata_addition_error(const struct cluster_metadata *metadata,
                                        const struct topic_entry *entry)
{
    const struct cluster_topic *topic = &entry->topic;
    const struct topic_entry *alike =
        metadata_find_alike(metadata, topic->name, topic->name_length);
    if (alike != NULL) {
        return memcmp(alike->topic.name, topic->name, topic->name_length) == 0
                   ? WIRE_ERROR_TOPIC_ALREADY_EXISTS
                   : WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
    }
    if (metadata_find_id(metadata, &topic->id) != NULL) {
        return WIRE_ERROR_TOPIC_ALREADY_EXISTS;
    }
    if (topic->partition_count > CLUSTER_PARTITIONS_MAX - metadata->partition_count) {
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    return WIRE_ERROR_NONE;
}

void metadata_add_topic(struct cluster_metadata *metadata, struct topic_entry *entry)
{
    struct cluster_topic *topic = &entry->topic;
    size_t position = topic_position(metadata, topic->name, topic->name_length);
    array_reserve(metadata->topics, metadata->topic_capacity, metadata->topic_count + 1);
    memmove(&metadata->topics[position + 1], &metadata->topics[position],
            (metadata->topic_count - position) * sizeof metadata->topics[0]);
    metadata->topics[position] = entry;
    metadata->topic_count++;
    void *same_id =
        map_put_bytes(&metadata->topics_by_id, topic->id.bytes, sizeof topic->id.bytes, entry);
    void *alike =
        map_put_bytes(&metadata->topics_by_likeness, entry->likeness, topic->name_length, entry);
    ensure(same_id == NULL && alike == NULL);
    metadata_add_groups(metadata, entry, 0);
}

void metadata_add_groups(struct cluster_metadata *metadata, struct topic_entry *entry,
                         uint32_t first)
{
    for (uint32_t i = first; i < entry->topic.partition_count; i++) {
        uint64_t raft_group_id = entry->topic.partitions[i].raft_group_id;
        require(i == 0 || raft_group_id > entry->topic.partitions[i - 1].raft_group_id);
        void *same_group = map_put(&metadata->groups, raft_group_id, entry);
        ensure(same_group == NULL && raft_group_id < metadata->next_group_id);
        count_load(metadata, &entry->topic.partitions[i], 1);
    }
    metadata->partition_count += entry->topic.partition_count - first;
}

void metadata_remove_topic(struct cluster_metadata *metadata, struct topic_entry *entry)
{
    struct cluster_topic *topic = &entry->topic;
    size_t position = topic_position(metadata, topic->name, topic->name_length);
    require(position < metadata->topic_count && metadata->topics[position] == entry);
    metadata->topic_count--;
    memmove(&metadata->topics[position], &metadata->topics[position + 1],
            (metadata->topic_count - position) * sizeof metadata->topics[0]);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        map_take(&metadata->groups, topic->partitions[i].raft_group_id);
        count_load(metadata, &topic->partitions[i], -1);
    }
    map_take_bytes(&metadata->topics_by_id, topic->id.bytes, sizeof topic->id.bytes);
    map_take_bytes(&metadata->topics_by_likeness, entry->likeness, topic->name_length);
    metadata->partition_count -= topic->partition_count;
    topic_entry_free(metadata->departed);
    metadata->departed = entry;
}
