/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_groups.c -- restores committed offsets and the states of share groups; see restore.h.
 *
 * The back-up has the logs of both internal topics.  Their records name topic ids, terms and
 * members of the old cluster, so they cannot be copied.  This file finds the newest committed value
 * of each key, one partition at a time, and gives it to the new coordinator as a client would.
 */
#include "base/memory.h"
#include "cli/client/coordinators.h"
#include "cli/restore/restore.h"
#include "cli/tool/progress.h"
#include "cluster/internal_topic.h"
#include "share/records.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/marker.h"
#include "wire/offset_commit.h"
#include "wire/offset_commit_key.h"
#include "wire/offset_commit_value.h"

#include <stdlib.h>
#include <string.h>

#define COMMITS_PER_REQUEST 100 /* with their metadata, they fit one batch of the coordinator */

/* ---- The newest value of each key ---- */

struct entry {
    struct entry *next; /* in an open transaction */
    int64_t offset;
    struct wire_bytes key;
    struct wire_bytes
        value; /* null: a tombstone, which still beats an earlier, later committed value */
    uint8_t bytes[];
};

struct replay {
    struct map newest; /* key -> entry */
    struct map open;   /* producer id -> its last entry */
};

static void keep(struct replay *replay, struct entry *entry)
{
    struct entry *before =
        map_take_bytes(&replay->newest, entry->key.data, (size_t)entry->key.length);
    struct entry *kept = before != NULL && before->offset > entry->offset ? before : entry;
    map_put_bytes(&replay->newest, kept->key.data, (size_t)kept->key.length, kept);
    memory_free(kept == entry ? before : entry);
}

static void end_transaction(struct replay *replay, struct entry *entry, bool is_commit)
{
    for (struct entry *next; entry != NULL; entry = next) {
        next = entry->next;
        if (is_commit) {
            keep(replay, entry);
        } else {
            memory_free(entry);
        }
    }
}

static struct entry *entry_of(const struct wire_batch *batch, const struct wire_record *record)
{
    size_t key_bytes = (size_t)record->key.length;
    size_t value_bytes = record->value.length > 0 ? (size_t)record->value.length : 0;
    struct entry *entry = memory_allocate(sizeof *entry + key_bytes + value_bytes);
    *entry = (struct entry){.offset = batch->base_offset + record->offset_delta,
                            .key = {entry->bytes, record->key.length},
                            .value = {entry->bytes + key_bytes, record->value.length}};
    memcpy(entry->bytes, record->key.data, key_bytes);
    if (value_bytes > 0) {
        memcpy(entry->bytes + key_bytes, record->value.data, value_bytes);
    }
    return entry;
}

static void replay_batch(const struct wire_batch *batch, void *context)
{
    struct replay *replay = context;
    uint64_t producer_id = (uint64_t)batch->producer_id;
    struct wire_marker marker;
    struct wire_record record;
    if (wire_batch_is_control(batch)) {
        if (wire_marker_read(&marker, batch)) {
            end_transaction(replay, map_take(&replay->open, producer_id), marker.is_commit);
        }
        return;
    }
    struct wire_record_reader *reader = wire_record_reader_open(batch, SIZE_MAX);
    while (wire_record_reader_next(reader, &record)) {
        struct entry *entry = record.key.length > 0 ? entry_of(batch, &record) : NULL;
        if (entry != NULL && wire_batch_is_transactional(batch)) {
            entry->next = map_put(&replay->open, producer_id, entry);
        } else if (entry != NULL) {
            keep(replay, entry);
        }
    }
    wire_record_reader_close(reader);
}

/* ---- Committed offsets ---- */

struct commit {
    struct wire_string group;
    const struct restored_topic *topic;
    struct offset_commit_request_offset_commit_request_partition partition;
};

/* Returns false for other records, and for the commit of a topic that is not restored. */
static bool read_commit(const struct restore *restore, const struct entry *entry,
                        struct commit *commit)
{
    struct offset_commit_key_record key;
    struct offset_commit_value_record value;
    struct wire_cursor keys;
    struct wire_cursor values;
    wire_cursor_init(&keys, entry->key.data, (size_t)entry->key.length, NULL);
    wire_cursor_init(&values, entry->value.data, (size_t)entry->value.length, NULL);
    int16_t key_version = wire_read_int16(&keys);
    int16_t version = wire_read_int16(&values);
    if (key_version < 0 || key_version > OFFSET_COMMIT_KEY_VERSION_MAX || version < 0 ||
        version > OFFSET_COMMIT_VALUE_VERSION_MAX ||
        !offset_commit_key_record_decode(&key, key_version, &keys) ||
        !offset_commit_value_record_decode(&value, version, &values)) {
        return false;
    }
    *commit = (struct commit){
        key.group,
        map_get_bytes(&restore->topics_by_old_name, key.topic.data, (size_t)key.topic.length),
        {.partition_index = key.partition,
         .committed_offset = value.offset,
         .committed_leader_epoch = -1, /* terms begin anew */
         .committed_metadata = value.metadata}};
    return commit->topic != NULL && (uint32_t)key.partition < commit->topic->old->partition_count &&
           (uuid_is_zero(&value.topic_id) || uuid_equal(&value.topic_id, &commit->topic->old->id));
}

static int compare_groups(const void *left, const void *right)
{
    return wire_string_compare(((const struct commit *)left)->group,
                               ((const struct commit *)right)->group);
}

static int16_t request_commits(struct admin_client *admin, struct admin_broker *coordinator,
                               void *request)
{
    struct offset_commit_response response;
    if (!ADMIN_CALL(admin, coordinator, offset_commit, request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        for (int32_t k = 0; k < response.topics[i].partitions_count; k++) {
            int16_t error = response.topics[i].partitions[k].error_code;
            if (error != WIRE_ERROR_NONE) {
                return error == WIRE_ERROR_UNKNOWN_MEMBER_ID ? WIRE_ERROR_NON_EMPTY_GROUP : error;
            }
        }
    }
    return WIRE_ERROR_NONE;
}

static bool restore_commits(struct restore *restore, const struct map *newest)
{
    struct commit *commits = memory_allocate(newest->count * sizeof *commits);
    struct offset_commit_request_offset_commit_request_topic topics[COMMITS_PER_REQUEST];
    size_t count = 0;
    size_t position = 0;
    for (const struct entry *entry; (entry = map_next(newest, &position)) != NULL;) {
        count += entry->value.length > 0 && read_commit(restore, entry, &commits[count]);
    }
    qsort(commits, count, sizeof *commits, compare_groups);
    bool is_good = true;
    for (struct commit *at = commits; is_good && at < commits + count;) {
        struct offset_commit_request request;
        offset_commit_request_init(&request);
        request.group_id = at->group;
        request.topics = topics;
        for (; at < commits + count && request.topics_count < COMMITS_PER_REQUEST &&
               wire_string_same(at->group, request.group_id);
             at++) {
            topics[request.topics_count++] =
                (struct offset_commit_request_offset_commit_request_topic){
                    .name = wire_string_from(at->topic->name),
                    .partitions = &at->partition,
                    .partitions_count = 1};
        }
        int32_t coordinator = -1;
        is_good = coordinators_call(restore->admin, COORDINATORS_OF_GROUPS, request.group_id,
                                    &coordinator, request_commits, &request);
    }
    restore->commit_count += (int64_t)count;
    memory_free(commits);
    return is_good;
}

/* ---- Share groups ---- */

static int16_t request_state(struct admin_client *admin, struct admin_broker *coordinator,
                             void *request)
{
    struct alter_share_group_offsets_response response;
    if (!ADMIN_CALL(admin, coordinator, alter_share_group_offsets, request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    bool has_partition = response.responses_count == 1 && response.responses->partitions_count == 1;
    return has_partition ? response.responses->partitions->error_code : response.error_code;
}

static bool restore_state(struct restore *restore, const struct entry *entry)
{
    share_key key;
    share_state state;
    struct arena arena;
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    bool has_state = share_key_decode(&key, entry->key) &&
                     share_state_decode(&state, entry->value, &arena) && state.start_offset >= 0;
    arena_free(&arena);
    const struct cluster_topic *old =
        has_state ? cluster_topic_find_id(restore->old, &key.topic_id) : NULL;
    const struct restored_topic *topic =
        old != NULL ? map_get_bytes(&restore->topics_by_old_name, old->name, old->name_length)
                    : NULL;
    if (topic == NULL || (uint32_t)key.partition >= old->partition_count) {
        return true;
    }
    struct alter_share_group_offsets_request request = {
        .group_id = key.group_id,
        .topics =
            &(struct alter_share_group_offsets_request_topic){
                .topic_name = wire_string_from(topic->name),
                .partitions =
                    &(struct alter_share_group_offsets_request_partition){
                        key.partition, state.start_offset, entry->value},
                .partitions_count = 1},
        .topics_count = 1};
    int32_t coordinator = -1;
    restore->share_count++;
    return coordinators_call(restore->admin, COORDINATORS_OF_GROUPS, key.group_id, &coordinator,
                             request_state, &request);
}

static bool restore_states(struct restore *restore, const struct map *newest)
{
    bool is_good = true;
    size_t position = 0;
    for (const struct entry *entry; is_good && (entry = map_next(newest, &position)) != NULL;) {
        is_good = restore_state(restore, entry);
    }
    return is_good;
}

/* ---- Both ---- */

static bool restore_topic(struct restore *restore, enum internal_topic_id id,
                          bool (*restore_values)(struct restore *restore, const struct map *newest))
{
    struct wire_string name = internal_topics[id].name;
    const struct cluster_topic *topic =
        cluster_topic_find(restore->old, name.data, (size_t)name.length);
    bool is_good = true;
    for (uint32_t i = 0; is_good && topic != NULL && i < topic->partition_count; i++) {
        const manifest_partition *partition =
            manifest_find(restore->manifest, topic->partitions[i].raft_group_id);
        struct replay replay;
        size_t position = 0;
        map_init(&replay.newest);
        map_init(&replay.open);
        progress_show("restoring groups: %s, partition %u of %u", topic->name, i + 1,
                      topic->partition_count);
        is_good = partition == NULL || (restore_walk(restore, partition, replay_batch, &replay) &&
                                        restore_values(restore, &replay.newest));
        for (struct entry *entry; (entry = map_next(&replay.open, &position)) != NULL;) {
            end_transaction(&replay, entry, false);
        }
        map_free(&replay.open);
        map_free_with_values(&replay.newest);
    }
    return is_good;
}

bool restore_groups(struct restore *restore)
{
    return restore_topic(restore, INTERNAL_TOPIC_OFFSETS, restore_commits) &&
           restore_topic(restore, INTERNAL_TOPIC_SHARES, restore_states);
}
