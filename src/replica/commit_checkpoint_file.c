/* SPDX-License-Identifier: Apache-2.0
 *
 * commit_checkpoint_file.c -- see commit_checkpoint_file.h.  All numbers are big-endian.
 *
 *     head:  magic (4), version (4), cluster id (16), broker id (4), directory id (16), crc32c (4)
 *     entry: group id (8), commit index minus snapshot index plus 1 (4),
 *            only voter (1 bit; 0 below format 17), term (31 bits), commit index (8),
 *            in doubt (1 bit), saved index minus commit index (31 bits), crc32c (4)
 *
 * A number that does not fit is stored as a weaker claim: a difference as 0, a term as the largest.
 */
#include "replica/commit_checkpoint_file.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/path.h"
#include "log/bytes.h"
#include "replica/group_directory.h"
#include "replica/peer.h"
#include "wire/cursor.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHECKPOINT_MAGIC 0x464c4343u /* "FLCC" */
#define CHECKPOINT_VERSION 1
#define HEAD_BYTES 48
#define CRC_BYTES 4
#define ONLY_VOTER 0x80000000u
#define IN_DOUBT 0x80000000u
#define FILE_BYTES_MIN ((size_t)2 * COMMIT_CHECKPOINT_PAGE_BYTES)
#define FILE_BYTES_MAX (1u << 30)

/* ---- Bytes ---- */

void commit_checkpoint_entry_encode(const struct commit_checkpoint_entry *entry, uint8_t *bytes)
{
    const struct log_durable *durable = &entry->durable;
    require(durable->commit_index <= durable->saved_index);
    uint64_t ahead = durable->saved_index - durable->commit_index;
    require(entry->snapshot_index <= durable->commit_index);
    uint64_t behind = durable->commit_index - entry->snapshot_index;
    uint8_t *at = put_uint64(bytes, entry->raft_group_id);
    at = put_uint32(at, behind < UINT32_MAX ? (uint32_t)behind + 1 : 0);
    at = put_uint32(at, (durable->term < INT32_MAX ? (uint32_t)durable->term : INT32_MAX) |
                            (entry->is_only_voter ? ONLY_VOTER : 0));
    at = put_uint64(at, durable->commit_index);
    at = put_uint32(at,
                    (ahead < IN_DOUBT ? (uint32_t)ahead : 0) | (entry->is_in_doubt ? IN_DOUBT : 0));
    (void)put_uint32(at, crc32c(0, bytes, COMMIT_CHECKPOINT_ENTRY_BYTES - CRC_BYTES));
}

struct commit_checkpoint_entry commit_checkpoint_entry_at(const struct buf *content,
                                                          uint64_t position)
{
    struct commit_checkpoint_entry entry = {0};
    if (position + COMMIT_CHECKPOINT_ENTRY_BYTES > content->length_bytes) {
        return entry;
    }
    const uint8_t *bytes = content->data + position;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, bytes, COMMIT_CHECKPOINT_ENTRY_BYTES, NULL);
    entry.raft_group_id = (uint64_t)wire_read_int64(&cursor);
    uint32_t behind = wire_read_uint32(&cursor);
    uint32_t term = wire_read_uint32(&cursor);
    entry.durable.term = term & ~ONLY_VOTER;
    entry.is_only_voter = (term & ONLY_VOTER) != 0;
    entry.durable.commit_index = (uint64_t)wire_read_int64(&cursor);
    uint32_t ahead = wire_read_uint32(&cursor);
    entry.durable.saved_index = entry.durable.commit_index + (ahead & ~IN_DOUBT);
    if (behind > 0 && behind <= entry.durable.commit_index) {
        entry.snapshot_index = entry.durable.commit_index - (behind - 1);
    }
    entry.is_in_doubt = (ahead & IN_DOUBT) != 0;
    bool is_valid =
        wire_read_uint32(&cursor) == crc32c(0, bytes, COMMIT_CHECKPOINT_ENTRY_BYTES - CRC_BYTES) &&
        entry.durable.saved_index >= entry.durable.commit_index;
    return is_valid ? entry : (struct commit_checkpoint_entry){0};
}

static void encode_head(const struct commit_checkpoint_owner *owner, uint8_t *bytes)
{
    uint8_t *at = put_uint32(put_uint32(bytes, CHECKPOINT_MAGIC), CHECKPOINT_VERSION);
    memcpy(at, &owner->cluster_id, sizeof owner->cluster_id);
    at = put_uint32(at + sizeof owner->cluster_id, owner->broker_id);
    memcpy(at, &owner->directory_id, sizeof owner->directory_id);
    (void)put_uint32(at + sizeof owner->directory_id, crc32c(0, bytes, HEAD_BYTES - CRC_BYTES));
}

static bool decode_head(struct commit_checkpoint_owner *owner, const struct buf *content)
{
    if (content->length_bytes < COMMIT_CHECKPOINT_PAGE_BYTES) {
        return false;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content->data, HEAD_BYTES, NULL);
    uint32_t magic = wire_read_uint32(&cursor);
    uint32_t version = wire_read_uint32(&cursor);
    owner->cluster_id = wire_read_uuid(&cursor);
    owner->broker_id = wire_read_uint32(&cursor);
    owner->directory_id = wire_read_uuid(&cursor);
    return magic == CHECKPOINT_MAGIC && version == CHECKPOINT_VERSION &&
           wire_read_uint32(&cursor) == crc32c(0, content->data, HEAD_BYTES - CRC_BYTES);
}

uint64_t commit_checkpoint_page_position(uint32_t shard, uint32_t shard_count, uint32_t page)
{
    return (1 + (uint64_t)page * shard_count + shard) * COMMIT_CHECKPOINT_PAGE_BYTES;
}

/* ---- Reading ---- */

int commit_checkpoint_read(const char *directory, struct buf **content)
{
    char path[PATH_BYTES_MAX];
    int result = path_join(path, directory, COMMIT_CHECKPOINT_NAME)
                     ? io_path_read(path, FILE_BYTES_MAX, content)
                     : -ENAMETOOLONG;
    return result == -EFBIG ? -EBADMSG : result;
}

int commit_checkpoint_open(const char *directory, struct io_file **file)
{
    char path[PATH_BYTES_MAX];
    return path_join(path, directory, COMMIT_CHECKPOINT_NAME)
               ? io_file_open(file, path, IO_OPEN_WRITE)
               : -ENAMETOOLONG;
}

int commit_checkpoint_read_owner(const char *directory, struct commit_checkpoint_owner *owner,
                                 bool *is_shortened)
{
    struct buf *content = NULL;
    int result = commit_checkpoint_read(directory, &content);
    if (result == 0 && !decode_head(owner, content)) {
        result = -EBADMSG;
    }
    *is_shortened = result == 0 && content->length_bytes < FILE_BYTES_MIN;
    buf_release(content);
    return result;
}

/* ---- Replacing the whole file ---- */

struct entries {
    struct commit_checkpoint_entry *items;
    size_t count;
    size_t capacity;
};

static void add(struct entries *entries, struct commit_checkpoint_entry entry)
{
    if (entry.raft_group_id != 0) {
        array_reserve(entries->items, entries->capacity, entries->count + 1);
        entries->items[entries->count++] = entry;
    }
}

static void add_stored(struct entries *entries, const struct buf *content)
{
    for (uint64_t position = COMMIT_CHECKPOINT_PAGE_BYTES; position < content->length_bytes;
         position += COMMIT_CHECKPOINT_ENTRY_BYTES) {
        add(entries, commit_checkpoint_entry_at(content, position));
    }
}

static bool add_named(const char *name, void *context)
{
    char *end = NULL;
    uint64_t raft_group_id = strtoull(name, &end, 10);
    if (*end == '\0') {
        add(context, (struct commit_checkpoint_entry){.raft_group_id = raft_group_id});
    }
    return true;
}

/* Sorts by group; of two entries of a group, the one with positions comes first. */
static int compare_entries(const void *left, const void *right)
{
    const struct commit_checkpoint_entry *a = left;
    const struct commit_checkpoint_entry *b = right;
    if (a->raft_group_id != b->raft_group_id) {
        return a->raft_group_id < b->raft_group_id ? -1 : 1;
    }
    return a->durable.term > b->durable.term ? -1 : a->durable.term < b->durable.term;
}

/* Adds the replicas in `groups`, and puts all entries in doubt. */
static int doubt(struct entries *entries, const char *directory)
{
    char path[PATH_BYTES_MAX];
    int result = path_join(path, directory, "groups") ? io_directory_list(path, add_named, entries)
                                                      : -ENAMETOOLONG;
    if (entries->count > 0) {
        /* A controller group that was founded anew would give the ids of these groups again. */
        add(entries,
            (struct commit_checkpoint_entry){.raft_group_id = REPLICA_CONTROLLER_GROUP_ID});
        qsort(entries->items, entries->count, sizeof entries->items[0], compare_entries);
    }
    size_t kept = 0;
    for (size_t i = 0; i < entries->count; i++) {
        if (kept == 0 ||
            entries->items[kept - 1].raft_group_id != entries->items[i].raft_group_id) {
            entries->items[kept] = entries->items[i];
            entries->items[kept++].is_in_doubt = true;
        }
    }
    entries->count = kept;
    return result == -ENOENT ? 0 : result;
}

/* Returns the position of the next entry of the group's shard, and counts the entry. */
static uint64_t next_position(uint64_t raft_group_id, uint32_t *counts, uint32_t shard_count)
{
    uint32_t shard = replica_shard_of_group(raft_group_id, shard_count);
    uint32_t number = counts[shard]++;
    return commit_checkpoint_page_position(shard, shard_count,
                                           number / COMMIT_CHECKPOINT_PAGE_ENTRIES) +
           (uint64_t)(number % COMMIT_CHECKPOINT_PAGE_ENTRIES) * COMMIT_CHECKPOINT_ENTRY_BYTES;
}

static int replace(const char *directory, const uint8_t *first_page, const struct entries *entries,
                   uint32_t shard_count)
{
    char path[PATH_BYTES_MAX];
    uint32_t counts[SHARDS_MAX] = {0};
    size_t length = FILE_BYTES_MIN;
    for (size_t i = 0; i < entries->count; i++) {
        uint64_t end = next_position(entries->items[i].raft_group_id, counts, shard_count) +
                       COMMIT_CHECKPOINT_ENTRY_BYTES;
        length = end > length ? (size_t)end : length;
    }
    uint8_t *bytes = memory_allocate_zeroed(length);
    memcpy(bytes, first_page, COMMIT_CHECKPOINT_PAGE_BYTES);
    memset(counts, 0, sizeof counts);
    for (size_t i = 0; i < entries->count; i++) {
        const struct commit_checkpoint_entry *entry = &entries->items[i];
        commit_checkpoint_entry_encode(
            entry, bytes + next_position(entry->raft_group_id, counts, shard_count));
    }
    int result = path_join(path, directory, COMMIT_CHECKPOINT_NAME)
                     ? io_path_replace(path, bytes, length)
                     : -ENAMETOOLONG;
    memory_free(bytes);
    return result;
}

int64_t commit_checkpoint_create(const char *directory, const struct commit_checkpoint_owner *owner,
                                 bool is_in_doubt)
{
    uint8_t first_page[COMMIT_CHECKPOINT_PAGE_BYTES] = {0};
    struct entries entries = {0};
    encode_head(owner, first_page);
    int result = is_in_doubt ? doubt(&entries, directory) : 0;
    result = result != 0 ? result : replace(directory, first_page, &entries, 1);
    memory_free(entries.items);
    return result != 0 ? result : (int64_t)entries.count;
}

static int compare_ids(const void *key, const void *entry)
{
    uint64_t id = *(const uint64_t *)key;
    uint64_t other = ((const struct commit_checkpoint_entry *)entry)->raft_group_id;
    return id < other ? -1 : id > other;
}

int64_t commit_checkpoint_forgive(const char *directory,
                                  const struct commit_checkpoint_owner *owner)
{
    uint8_t first_page[COMMIT_CHECKPOINT_PAGE_BYTES] = {0};
    struct entries entries = {0};
    struct entries stored = {0};
    struct buf *content = NULL;
    encode_head(owner, first_page);
    int result = commit_checkpoint_read(directory, &content);
    if (result == 0) {
        add_stored(&stored, content);
        result = doubt(&entries, directory);
    }
    for (size_t i = 0; result == 0 && entries.count > 0 && i < stored.count; i++) {
        struct commit_checkpoint_entry *entry =
            bsearch(&stored.items[i].raft_group_id, entries.items, entries.count, sizeof *entry,
                    compare_ids);
        if (entry != NULL) {
            uint64_t commit = stored.items[i].durable.commit_index;
            entry->durable = (struct log_durable){.commit_index = commit, .saved_index = commit};
        }
    }
    result = result != 0 ? result : replace(directory, first_page, &entries, 1);
    buf_release(content);
    memory_free(stored.items);
    memory_free(entries.items);
    return result != 0 ? result : (int64_t)entries.count;
}

/* new_first_page NULL: the first page stays. */
static int64_t doubt_stored(const char *directory, const uint8_t *new_first_page)
{
    struct commit_checkpoint_owner owner;
    struct entries entries = {0};
    struct buf *content = NULL;
    int result = commit_checkpoint_read(directory, &content);
    if (result == 0) {
        add_stored(&entries, content);
        result = decode_head(&owner, content) ? doubt(&entries, directory) : -EBADMSG;
    }
    if (result == 0) {
        result = replace(directory, new_first_page != NULL ? new_first_page : content->data,
                         &entries, 1);
    }
    buf_release(content);
    memory_free(entries.items);
    return result != 0 ? result : (int64_t)entries.count;
}

int64_t commit_checkpoint_doubt_all(const char *directory)
{
    return doubt_stored(directory, NULL);
}

int64_t commit_checkpoint_renew(const char *directory, const struct commit_checkpoint_owner *owner)
{
    uint8_t first_page[COMMIT_CHECKPOINT_PAGE_BYTES] = {0};
    encode_head(owner, first_page);
    return doubt_stored(directory, first_page);
}

static bool is_arranged(const struct buf *content, uint32_t shard_count)
{
    for (uint64_t position = COMMIT_CHECKPOINT_PAGE_BYTES; position < content->length_bytes;
         position += COMMIT_CHECKPOINT_ENTRY_BYTES) {
        uint64_t raft_group_id = commit_checkpoint_entry_at(content, position).raft_group_id;
        uint64_t shard = (position / COMMIT_CHECKPOINT_PAGE_BYTES - 1) % shard_count;
        if (raft_group_id != 0 && replica_shard_of_group(raft_group_id, shard_count) != shard) {
            return false;
        }
    }
    return true;
}

int commit_checkpoint_arrange(const char *directory, uint32_t shard_count)
{
    require(shard_count > 0 && shard_count <= SHARDS_MAX);
    struct buf *content = NULL;
    int result = commit_checkpoint_read(directory, &content);
    if (result == 0 &&
        (content->length_bytes < FILE_BYTES_MIN || !is_arranged(content, shard_count))) {
        struct entries entries = {0};
        add_stored(&entries, content);
        result = replace(directory, content->data, &entries, shard_count);
        memory_free(entries.items);
    }
    buf_release(content);
    return result == -ENOENT ? 0 : result;
}
