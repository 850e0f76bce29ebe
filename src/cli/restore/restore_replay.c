/* SPDX-License-Identifier: Apache-2.0
 *
 * restore_replay.c -- finds the newest committed value of each key in an internal topic of a
 * back-up; see restore.h.
 */
#include "base/memory.h"
#include "cli/restore/restore.h"
#include "cli/tool/progress.h"
#include "wire/marker.h"

#include <string.h>

struct replay {
    struct map newest; /* key -> entry */
    struct map open;   /* producer id -> its last entry */
};

static void keep(struct replay *replay, struct restore_entry *entry)
{
    struct restore_entry *before =
        map_take_bytes(&replay->newest, entry->key.data, (size_t)entry->key.length);
    struct restore_entry *kept = before != NULL && before->offset > entry->offset ? before : entry;
    map_put_bytes(&replay->newest, kept->key.data, (size_t)kept->key.length, kept);
    memory_free(kept == entry ? before : entry);
}

static void end_transaction(struct replay *replay, struct restore_entry *entry, bool is_commit)
{
    for (struct restore_entry *next; entry != NULL; entry = next) {
        next = entry->next;
        if (is_commit) {
            keep(replay, entry);
        } else {
            memory_free(entry);
        }
    }
}

static struct restore_entry *entry_of(const struct wire_batch *batch,
                                      const struct wire_record *record)
{
    size_t key_bytes = (size_t)record->key.length;
    size_t value_bytes = record->value.length > 0 ? (size_t)record->value.length : 0;
    struct restore_entry *entry = memory_allocate(sizeof *entry + key_bytes + value_bytes);
    *entry = (struct restore_entry){.offset = batch->base_offset + record->offset_delta,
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
        struct restore_entry *entry = record.key.length > 0 ? entry_of(batch, &record) : NULL;
        if (entry != NULL && wire_batch_is_transactional(batch)) {
            entry->next = map_put(&replay->open, producer_id, entry);
        } else if (entry != NULL) {
            keep(replay, entry);
        }
    }
    wire_record_reader_close(reader);
}

bool restore_replay(struct restore *restore, enum internal_topic_id id,
                    bool (*restore_values)(struct restore *restore, const struct map *newest))
{
    struct wire_string name = internal_topics[id].name;
    const struct cluster_topic *topic =
        cluster_topic_find(restore->old, name.data, (size_t)name.length);
    bool is_good = true;
    for (uint32_t i = 0;
         is_good && topic != NULL && topic->is_internal && i < topic->partition_count; i++) {
        const manifest_partition *partition =
            manifest_find(restore->manifest, topic->partitions[i].raft_group_id);
        struct replay replay;
        size_t position = 0;
        map_init(&replay.newest);
        map_init(&replay.open);
        progress_show("restoring %s, partition %u of %u", topic->name, i + 1,
                      topic->partition_count);
        is_good = partition == NULL || (restore_walk(restore, partition, replay_batch, &replay) &&
                                        restore_values(restore, &replay.newest));
        for (struct restore_entry *entry; (entry = map_next(&replay.open, &position)) != NULL;) {
            end_transaction(&replay, entry, false);
        }
        map_free(&replay.open);
        map_free_with_values(&replay.newest);
    }
    return is_good;
}
