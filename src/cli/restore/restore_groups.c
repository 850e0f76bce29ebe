/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_groups.c -- restores committed offsets and the states of share groups; see restore.h.
 *
 * The back-up has the logs of both internal topics.  Their records name topic ids, terms and
 * members of the old cluster, so they cannot be copied.  This file gives the newest committed value
 * of each key to the new coordinator as a client would.
 */
#include "base/memory.h"
#include "cli/client/group_offsets.h"
#include "cli/restore/restore.h"
#include "share/records.h"
#include "wire/offset_commit_key.h"
#include "wire/offset_commit_value.h"

#include <stdlib.h>

#define COMMITS_PER_REQUEST 100 /* with their metadata, they fit one batch of the coordinator */

/* ---- Committed offsets ---- */

struct commit {
    struct wire_string group;
    struct group_offset offset; /* without its leader epoch, because terms begin anew */
};

/* Returns false for other records, and for the commit of a topic that is not restored. */
static bool read_commit(const struct restore *restore, const struct restore_entry *entry,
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
    const struct restored_topic *topic =
        map_get_bytes(&restore->topics_by_old_name, key.topic.data, (size_t)key.topic.length);
    if (topic == NULL || (uint32_t)key.partition >= topic->old->partition_count) {
        return false;
    }
    commit->group = key.group;
    commit->offset = (struct group_offset){.topic = topic->name,
                                           .partition = key.partition,
                                           .offset = value.offset,
                                           .metadata = value.metadata};
    return uuid_is_zero(&value.topic_id) || uuid_equal(&value.topic_id, &topic->old->id);
}

static int compare_groups(const void *left, const void *right)
{
    return wire_string_compare(((const struct commit *)left)->group,
                               ((const struct commit *)right)->group);
}

static bool send_commits(struct restore *restore, const struct map *newest)
{
    struct commit *commits = memory_allocate(newest->count * sizeof *commits);
    struct group_offset items[COMMITS_PER_REQUEST];
    size_t count = 0;
    size_t position = 0;
    for (const struct restore_entry *entry; (entry = map_next(newest, &position)) != NULL;) {
        count += entry->value.length > 0 && read_commit(restore, entry, &commits[count]);
    }
    qsort(commits, count, sizeof *commits, compare_groups);
    bool is_good = true;
    for (struct commit *at = commits; is_good && at < commits + count;) {
        struct group_offsets offsets = {.group = at->group, .items = items};
        for (; at < commits + count && offsets.count < COMMITS_PER_REQUEST &&
               wire_string_same(at->group, offsets.group);
             at++) {
            items[offsets.count++] = at->offset;
        }
        int32_t coordinator = -1;
        is_good =
            restore->wishes->is_dry_run ||
            group_offsets_change_all(restore->admin, GROUP_OFFSETS_COMMIT, &offsets, &coordinator);
    }
    restore->commit_count += (int64_t)count;
    memory_free(commits);
    return is_good;
}

bool restore_commits(struct restore *restore)
{
    return restore_replay(restore, INTERNAL_TOPIC_OFFSETS, send_commits);
}

/* ---- Share groups ---- */

/* Writes the state with its checkpoint.  Returns its start offset, or -1 without a state. */
static int64_t join_state(const struct map *newest, const struct restore_entry *entry,
                          struct wire_writer *whole)
{
    share_state state;
    struct arena arena;
    struct buf *key = share_checkpoint_key(entry->key);
    const struct restore_entry *checkpoint = map_get_bytes(newest, key->data, key->length_bytes);
    buf_release(key);
    arena_init(&arena, SHARE_STATE_DECODED_BYTES_MAX);
    bool is_valid = share_state_decode(&state, entry->value, &arena);
    if (is_valid && checkpoint != NULL) {
        share_state_join(&state, checkpoint->value);
    }
    if (is_valid) {
        share_state_encode(&state, whole);
    }
    arena_free(&arena);
    return is_valid ? state.start_offset : -1;
}

static bool restore_state(struct restore *restore, const struct map *newest,
                          const struct restore_entry *entry, struct wire_writer *whole)
{
    share_key key;
    int64_t start_offset =
        share_key_decode(&key, entry->key) ? join_state(newest, entry, whole) : -1;
    const struct cluster_topic *old =
        start_offset >= 0 ? cluster_topic_find_id(restore->old, &key.topic_id) : NULL;
    const struct restored_topic *topic =
        old != NULL ? map_get_bytes(&restore->topics_by_old_name, old->name, old->name_length)
                    : NULL;
    if (topic == NULL || (uint32_t)key.partition >= old->partition_count) {
        return true;
    }
    struct group_offset item = {
        .topic = topic->name,
        .partition = key.partition,
        .offset = start_offset,
        .share_state = {whole->buf->data, (int32_t)whole->buf->length_bytes}};
    struct group_offsets offsets = {.group = key.group_id, .items = &item, .count = 1};
    int32_t coordinator = -1;
    restore->share_count++;
    return restore->wishes->is_dry_run ||
           group_offsets_change_all(restore->admin, GROUP_OFFSETS_ALTER_SHARE, &offsets,
                                    &coordinator);
}

static bool restore_states(struct restore *restore, const struct map *newest)
{
    bool is_good = true;
    size_t position = 0;
    for (const struct restore_entry *entry;
         is_good && (entry = map_next(newest, &position)) != NULL;) {
        struct wire_writer whole;
        wire_writer_init(&whole, 256);
        is_good = restore_state(restore, newest, entry, &whole);
        wire_writer_free(&whole);
    }
    return is_good;
}

bool restore_queues(struct restore *restore)
{
    return restore_replay(restore, INTERNAL_TOPIC_SHARES, restore_states);
}
