/* SPDX-License-Identifier: Apache-2.0
 *
 * offsets.c -- the committed offsets of groups, and OffsetFetch.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "consumer/consumer_private.h"
#include "consumer/pending.h"

#include <stdlib.h>
#include <string.h>

#define RECORD_FIXED_BYTES 72 /* of a record, beside group id, topic and metadata */
#define KEY_PARTITION_BYTES 4
#define KEY_ON_STACK_BYTES 256 /* enough for every valid topic name; clients may ask for others */

/* key has room for KEY_PARTITION_BYTES and the topic's name. */
static size_t write_key(uint8_t *key, struct wire_string topic, int32_t partition)
{
    uint32_t number = (uint32_t)partition;
    for (int i = 0; i < KEY_PARTITION_BYTES; i++) {
        key[i] = (uint8_t)(number >> (24 - 8 * i));
    }
    size_t length = wire_string_bytes(topic);
    if (length > 0) {
        memcpy(key + KEY_PARTITION_BYTES, topic.data, length);
    }
    return KEY_PARTITION_BYTES + length;
}

void *consumer_offset_look_up(const struct map *map, struct wire_string topic, int32_t partition)
{
    uint8_t on_stack[KEY_ON_STACK_BYTES];
    size_t key_bytes = KEY_PARTITION_BYTES + wire_string_bytes(topic);
    uint8_t *key = key_bytes <= sizeof on_stack ? on_stack : memory_allocate(key_bytes);
    void *found = map_get_bytes(map, key, write_key(key, topic, partition));
    if (key != on_stack) {
        memory_free(key);
    }
    return found;
}

struct kept_offset *consumer_offset_find(const struct consumer_group *group,
                                         struct wire_string topic, int32_t partition)
{
    return consumer_offset_look_up(&group->offsets, topic, partition);
}

struct kept_offset *kept_offset_new(struct wire_string topic, int32_t partition,
                                    const struct kept_offset *fields, struct wire_string metadata)
{
    size_t topic_bytes = wire_string_bytes(topic);
    size_t metadata_bytes = wire_string_bytes(metadata);
    struct kept_offset *kept =
        memory_allocate(sizeof(*kept) + KEY_PARTITION_BYTES + topic_bytes + metadata_bytes);
    *kept = *fields;
    kept->partition = partition;
    kept->topic_length = (int32_t)topic_bytes;
    kept->metadata_length = (int32_t)metadata_bytes;
    size_t key_bytes = write_key(kept->bytes, topic, partition);
    if (metadata_bytes > 0) {
        memcpy(kept->bytes + key_bytes, metadata.data, metadata_bytes);
    }
    return kept;
}

size_t kept_offset_key_bytes(const struct kept_offset *kept)
{
    return KEY_PARTITION_BYTES + (size_t)kept->topic_length;
}

size_t kept_offset_record_bytes(const struct consumer_group *group, const struct kept_offset *kept)
{
    return RECORD_FIXED_BYTES + (size_t)group->id.length + (size_t)kept->topic_length +
           (size_t)kept->metadata_length;
}

static void join_topic(struct consumer_group *group, struct kept_offset *kept)
{
    struct map *topics = &group->table->topics;
    struct topic_offsets *topic = map_get_bytes(topics, &kept->topic_id, sizeof kept->topic_id);
    if (topic == NULL) {
        topic = memory_allocate(sizeof *topic);
        topic->topic_id = kept->topic_id;
        list_init(&topic->offsets);
        map_put_bytes(topics, &topic->topic_id, sizeof topic->topic_id, topic);
    }
    kept->group = group;
    list_append(&topic->offsets, &kept->in_topic);
}

static void free_committed(struct kept_offset *kept)
{
    struct consumer_table *table = kept->group->table;
    bool is_last_of_topic = kept->in_topic.next == kept->in_topic.previous;
    list_remove(&kept->in_topic);
    if (is_last_of_topic) {
        memory_free(map_take_bytes(&table->topics, &kept->topic_id, sizeof kept->topic_id));
    }
    table->offset_count--;
    table->offsets_bytes -= kept_offset_record_bytes(kept->group, kept);
    memory_free(kept);
}

void consumer_offset_keep(struct consumer_group *group, struct kept_offset *kept)
{
    join_topic(group, kept); /* first, so that the topic does not go with the replaced offset */
    struct wire_string topic = kept_offset_topic(kept);
    const struct kept_offset *before = consumer_offset_find(group, topic, kept->partition);
    kept->moved_ms =
        before != NULL && before->offset == kept->offset ? before->moved_ms : kept->commit_ms;
    consumer_offset_forget(group, topic, kept->partition);
    map_put_bytes(&group->offsets, kept->bytes, kept_offset_key_bytes(kept), kept);
    group->table->offset_count++;
    group->table->offsets_bytes += kept_offset_record_bytes(group, kept);
}

void consumer_offset_forget(struct consumer_group *group, struct wire_string topic,
                            int32_t partition)
{
    struct kept_offset *kept = consumer_offset_find(group, topic, partition);
    if (kept == NULL) {
        return;
    }
    map_take_bytes(&group->offsets, kept->bytes, kept_offset_key_bytes(kept));
    free_committed(kept);
}

void consumer_offsets_clear(struct consumer_group *group)
{
    size_t position = 0;
    struct kept_offset *kept;
    while ((kept = map_next(&group->offsets, &position)) != NULL) {
        free_committed(kept);
    }
    map_free(&group->offsets);
}

/* ---- On their way into the log ---- */

void consumer_offsets_append(struct consumer_group *group, struct buf *batch,
                             const struct consumer_offset *offsets, int32_t offset_count,
                             void (*done)(struct coordinator_write *write, enum wire_error error),
                             struct consumer_offsets_write *write)
{
    *write = (struct consumer_offsets_write){
        .write = {.done = done}, .group = group, .offsets = offsets, .offset_count = offset_count};
    list_append(&group->offsets_writes, &write->node);
    group->table->host.append(group->table->host.owner, batch, &write->write);
}

void consumer_offsets_written(struct consumer_offsets_write *write)
{
    list_remove(&write->node);
    (void)consumer_group_drop_if_idle(write->group); /* the group's first commit may have failed */
    write->group = NULL;
}

/* ---- Whose they are ---- */

enum consumer_partition_state consumer_offset_state(const struct consumer_table *table,
                                                    const struct kept_offset *kept,
                                                    struct uuid *topic_id)
{
    enum consumer_partition_state state = table->host.find_partition(
        table->host.owner, kept_offset_topic(kept), kept->partition, topic_id);
    bool is_of_another = state == CONSUMER_PARTITION_PRESENT && !uuid_is_zero(&kept->topic_id) &&
                         !uuid_equal(&kept->topic_id, topic_id);
    if (is_of_another || state == CONSUMER_PARTITION_ABSENT) {
        return table->doubts_metadata ? CONSUMER_PARTITION_UNSURE : CONSUMER_PARTITION_ABSENT;
    }
    return state;
}

/* ---- OffsetFetch ---- */

static void fill_offset(const struct kept_offset *kept, struct consumer_offset *offset)
{
    offset->error =
        consumer_offset_has_topic(offset) ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_TOPIC_ID;
    offset->offset = kept != NULL ? kept->offset : -1;
    offset->leader_epoch = kept != NULL ? kept->leader_epoch : -1;
    offset->metadata = kept != NULL ? kept_offset_metadata(kept) : (struct wire_string){"", 0};
}

enum wire_error consumer_fetch(struct consumer_table *table, struct wire_string group_id,
                               struct consumer_offset *offsets, int32_t offset_count)
{
    if (!table->leads) {
        return WIRE_ERROR_NOT_COORDINATOR;
    }
    const struct consumer_group *group = consumer_group_find(table, group_id);
    for (int32_t i = 0; i < offset_count; i++) {
        const struct kept_offset *kept =
            group != NULL ? consumer_offset_find(group, offsets[i].topic, offsets[i].partition)
                          : NULL;
        struct uuid topic_id;
        enum consumer_partition_state state = kept != NULL
                                                  ? consumer_offset_state(table, kept, &topic_id)
                                                  : CONSUMER_PARTITION_ABSENT;
        if (state == CONSUMER_PARTITION_UNSURE) {
            return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        }
        bool is_found =
            state == CONSUMER_PARTITION_PRESENT && consumer_offset_is_for(&offsets[i], &topic_id);
        fill_offset(is_found ? kept : NULL, &offsets[i]);
    }
    return WIRE_ERROR_NONE;
}

const struct consumer_offset *consumer_find_rewind(struct consumer_table *table,
                                                   const struct consumer_commit *commit)
{
    const struct consumer_group *group = table->leads && commit->generation < 0
                                             ? consumer_group_find(table, commit->group_id)
                                             : NULL;
    for (int32_t i = 0; group != NULL && i < commit->offset_count; i++) {
        const struct consumer_offset *offset = &commit->offsets[i];
        const struct kept_offset *kept =
            offset->is_denied ? NULL
                              : consumer_offset_find(group, offset->topic, offset->partition);
        struct uuid topic_id;
        if (kept != NULL && kept->offset > offset->offset && kept->offset >= 0 &&
            consumer_offset_state(table, kept, &topic_id) == CONSUMER_PARTITION_PRESENT &&
            consumer_offset_is_for(offset, &topic_id)) {
            return offset;
        }
    }
    return NULL;
}

static int by_topic_and_partition(const void *left, const void *right)
{
    const struct consumer_offset *a = left;
    const struct consumer_offset *b = right;
    int order = wire_string_compare(a->topic, b->topic);
    return order != 0 ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

/* Adds the partition to offsets if it has an offset to show.  Returns false while that is unknown.
 */
static bool list_partition(const struct consumer_group *group, const struct kept_offset *key,
                           bool with_pending, struct consumer_offset *offsets, int32_t *count)
{
    struct consumer_offset offset = {.topic = kept_offset_topic(key), .partition = key->partition};
    enum consumer_partition_state state =
        consumer_offset_state(group->table, key, &offset.topic_id);
    const struct kept_offset *kept =
        state == CONSUMER_PARTITION_PRESENT
            ? consumer_offset_find(group, offset.topic, offset.partition)
            : NULL;
    if (kept != NULL ||
        (with_pending && pending_is_unstable(group, offset.topic, offset.partition))) {
        fill_offset(kept, &offset);
        offsets[(*count)++] = offset;
    }
    return state != CONSUMER_PARTITION_UNSURE;
}

enum wire_error consumer_fetch_all(struct consumer_table *table, struct wire_string group_id,
                                   bool with_pending, struct arena *arena,
                                   struct consumer_offset **offsets, int32_t *offset_count)
{
    *offsets = NULL;
    *offset_count = 0;
    if (!table->leads) {
        return WIRE_ERROR_NOT_COORDINATOR;
    }
    const struct consumer_group *group = consumer_group_find(table, group_id);
    size_t count = group != NULL ? group->offsets.count + group->pending_partitions.count : 0;
    *offsets = arena_allocate_array(arena, count, sizeof(**offsets));
    if (*offsets == NULL || count == 0) {
        return WIRE_ERROR_NONE;
    }
    size_t position = 0;
    size_t pending_position = 0;
    const struct kept_offset *key;
    while ((key = map_next(&group->offsets, &position)) != NULL ||
           (key = pending_new_key_next(group, &pending_position)) != NULL) {
        if (!list_partition(group, key, with_pending, *offsets, offset_count)) {
            *offset_count = 0;
            return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        }
    }
    qsort(*offsets, (size_t)*offset_count, sizeof(**offsets), by_topic_and_partition);
    return WIRE_ERROR_NONE;
}

void consumer_refuse_unstable(const struct consumer_table *table, struct wire_string group_id,
                              struct consumer_offset *offsets, int32_t offset_count)
{
    const struct consumer_group *group = consumer_group_find(table, group_id);
    for (int32_t i = 0; group != NULL && i < offset_count; i++) {
        if (pending_is_unstable(group, offsets[i].topic, offsets[i].partition)) {
            offsets[i].error = WIRE_ERROR_UNSTABLE_OFFSET_COMMIT;
        }
    }
}
