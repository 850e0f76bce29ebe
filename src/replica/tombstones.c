/* SPDX-License-Identifier: Apache-2.0
 *
 * tombstones.c -- the files of deleted groups.
 *
 *     head:   magic (4), cluster id (16), broker id (4), crc32c of these (4)
 *     record: group id (8), floor (4), crc32c of both (4)
 *
 * The first format has another magic and records without a floor, which cover every placement.
 * Such files are read, and the shard's own one is rewritten in the present format.
 */
#include "replica/tombstones.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "base/trace.h"
#include "log/torn.h"
#include "replica/group_directory.h"
#include "replica/replica.h"
#include "wire/cursor.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TOMBSTONE_MAGIC_FIRST 0x464c5431u /* "FLT1" */
#define TOMBSTONE_MAGIC 0x464c5432u       /* "FLT2" */
#define TOMBSTONE_HEAD_BYTES 28
#define TOMBSTONE_RECORD_BYTES_FIRST 12
#define TOMBSTONE_RECORD_BYTES 16
#define TOMBSTONE_FILE_BYTES_MAX (256u << 20)
#define TOMBSTONE_PATH_SIZE 4096
#define BITMAP_GROUPS 1024

struct tombstone {
    uint64_t raft_group_id;
    uint32_t floor; /* minimum placement that may live */
};

/* Group ids are consecutive, so many groups that are deleted as a whole share a bitmap. */
struct bitmap {
    uint64_t first_id;
    uint8_t bits[BITMAP_GROUPS / 8];
};

static void put_big_endian(uint8_t *bytes, uint64_t value, uint32_t length)
{
    for (uint32_t i = 0; i < length; i++) {
        bytes[i] = (uint8_t)(value >> (8 * (length - 1 - i)));
    }
}

static void encode_head(uint8_t *bytes, uint32_t magic,
                        const struct replica_tombstones_options *options)
{
    put_big_endian(bytes, magic, 4);
    memcpy(bytes + 4, options->cluster_id.bytes, 16);
    put_big_endian(bytes + 20, options->broker_id, 4);
    put_big_endian(bytes + 24, crc32c(0, bytes, 24), 4);
}

static void encode_record(uint8_t *bytes, uint64_t raft_group_id, uint32_t floor)
{
    put_big_endian(bytes, raft_group_id, 8);
    put_big_endian(bytes + 8, floor, 4);
    put_big_endian(bytes + 12, crc32c(0, bytes, 12), 4);
}

static struct buf *grown(struct buf *content)
{
    struct buf *larger =
        buf_new(content == NULL ? 64 * TOMBSTONE_RECORD_BYTES : 2 * content->capacity_bytes);
    if (content != NULL) {
        memcpy(larger->data, content->data, content->length_bytes);
        larger->length_bytes = content->length_bytes;
        buf_release(content);
    }
    return larger;
}

/* *content may be NULL. */
static void append_record(struct buf **content, uint64_t raft_group_id, uint32_t floor)
{
    struct buf *buf = *content;
    if (buf == NULL || buf->length_bytes + TOMBSTONE_RECORD_BYTES > buf->capacity_bytes) {
        buf = *content = grown(buf);
    }
    encode_record(buf->data + buf->length_bytes, raft_group_id, floor);
    buf->length_bytes += TOMBSTONE_RECORD_BYTES;
    ensure(buf->length_bytes <= buf->capacity_bytes);
}

/* Returns false when the checksum does not match.  No group has id 0, so a record of zeros is
 * invalid. */
static bool decode_record(const uint8_t *bytes, size_t record_bytes, uint64_t *raft_group_id,
                          uint32_t *floor)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, bytes, record_bytes, NULL);
    *raft_group_id = (uint64_t)wire_read_int64(&cursor);
    *floor =
        record_bytes == TOMBSTONE_RECORD_BYTES ? wire_read_uint32(&cursor) : REPLICA_PLACEMENT_NONE;
    return wire_read_uint32(&cursor) == crc32c(0, bytes, record_bytes - 4) && *raft_group_id != 0 &&
           *floor != 0;
}

static bool bitmap_has(const struct bitmap *bitmap, uint64_t bit)
{
    return bitmap != NULL && (bitmap->bits[bit / 8] >> bit % 8 & 1) != 0;
}

static void remember_deleted(struct replica_tombstones *tombstones, uint64_t raft_group_id)
{
    uint64_t bit = raft_group_id % BITMAP_GROUPS;
    struct bitmap *bitmap = map_get(&tombstones->deleted, raft_group_id / BITMAP_GROUPS);
    if (bitmap == NULL) {
        bitmap = memory_allocate_zeroed(sizeof *bitmap);
        bitmap->first_id = raft_group_id - bit;
        map_put(&tombstones->deleted, raft_group_id / BITMAP_GROUPS, bitmap);
    }
    bitmap->bits[bit / 8] |= (uint8_t)(1U << bit % 8);
}

static void remember(struct replica_tombstones *tombstones, uint64_t raft_group_id, uint32_t floor)
{
    require(raft_group_id != 0 && floor > 0);
    if (floor <= replica_tombstones_floor(tombstones, raft_group_id)) {
        return;
    }
    memory_free(map_take(&tombstones->stones, raft_group_id));
    if (floor == REPLICA_PLACEMENT_NONE) {
        remember_deleted(tombstones, raft_group_id);
    } else {
        struct tombstone *stone = memory_allocate(sizeof *stone);
        *stone = (struct tombstone){raft_group_id, floor};
        map_put(&tombstones->stones, raft_group_id, stone);
    }
}

/* Takes all valid records.  Returns the length of those at the beginning, or SIZE_MAX when a valid
 * one follows a damaged one. */
static size_t read_records(struct replica_tombstones *tombstones, const struct buf *content,
                           size_t record_bytes)
{
    size_t whole = TOMBSTONE_HEAD_BYTES;
    for (size_t at = TOMBSTONE_HEAD_BYTES; at + record_bytes <= content->length_bytes;
         at += record_bytes) {
        uint64_t raft_group_id;
        uint32_t floor;
        if (decode_record(content->data + at, record_bytes, &raft_group_id, &floor)) {
            remember(tombstones, raft_group_id, floor);
            whole = whole == at ? at + record_bytes : SIZE_MAX;
        }
    }
    return whole;
}

static bool has_valid_head(const struct buf *content)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content->data + 24, 4, NULL);
    return wire_read_uint32(&cursor) == crc32c(0, content->data, 24);
}

static bool is_all_zero(const uint8_t *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        if (bytes[i] != 0) {
            return false;
        }
    }
    return true;
}

/* The valid part of a file. */
struct found {
    size_t whole_bytes; /* 0: not even the head is valid */
    bool is_first_format;
    bool is_damaged;
};

/* Reads the file of one shard.  A lost tombstone deletes nothing: the metadata tells again which
 * replicas are dead.  So only a file that is unreadable or foreign fails. */
static bool read_file(struct replica_tombstones *tombstones,
                      const struct replica_tombstones_options *options, const char *path,
                      struct found *found, char *error, size_t error_size)
{
    struct buf *content = NULL;
    int result = io_path_read(path, TOMBSTONE_FILE_BYTES_MAX, &content);
    if (result < 0) {
        snprintf(error, error_size, "%s: cannot be read: %s", path, strerror(-result));
        return false;
    }
    uint8_t head[TOMBSTONE_HEAD_BYTES];
    uint8_t head_first[TOMBSTONE_HEAD_BYTES];
    encode_head(head, TOMBSTONE_MAGIC, options);
    encode_head(head_first, TOMBSTONE_MAGIC_FIRST, options);
    bool is_good = true;
    *found = (struct found){0};
    if (content->length_bytes < TOMBSTONE_HEAD_BYTES ||
        is_all_zero(content->data, content->length_bytes)) {
        /* Nothing is lost: the head is durable before the first record is written. */
    } else if (!has_valid_head(content)) {
        found->is_damaged = true;
    } else if (memcmp(content->data, head, sizeof head) != 0 &&
               memcmp(content->data, head_first, sizeof head_first) != 0) {
        snprintf(error, error_size, "%s: belongs to another cluster or broker", path);
        is_good = false;
    } else {
        found->is_first_format = memcmp(content->data, head, sizeof head) != 0;
        found->whole_bytes = read_records(tombstones, content,
                                          found->is_first_format ? TOMBSTONE_RECORD_BYTES_FIRST
                                                                 : TOMBSTONE_RECORD_BYTES);
        found->is_damaged = found->whole_bytes == SIZE_MAX;
    }
    buf_release(content);
    return is_good;
}

/* Writes all known tombstones into the shard's own file, in the present format. */
static int write_anew(struct replica_tombstones *tombstones,
                      const struct replica_tombstones_options *options, const char *path,
                      size_t *whole)
{
    struct buf *content = grown(NULL);
    size_t position = 0;
    const struct tombstone *stone = NULL;
    encode_head(content->data, TOMBSTONE_MAGIC, options);
    content->length_bytes = TOMBSTONE_HEAD_BYTES;
    while ((stone = map_next(&tombstones->stones, &position)) != NULL) {
        append_record(&content, stone->raft_group_id, stone->floor);
    }
    position = 0;
    const struct bitmap *bitmap = NULL;
    while ((bitmap = map_next(&tombstones->deleted, &position)) != NULL) {
        for (uint64_t bit = 0; bit < BITMAP_GROUPS; bit++) {
            if (bitmap_has(bitmap, bit)) {
                append_record(&content, bitmap->first_id + bit, REPLICA_PLACEMENT_NONE);
            }
        }
    }
    *whole = content->length_bytes;
    int result = io_path_replace(path, content->data, content->length_bytes);
    buf_release(content);
    return result;
}

/* ---- Forgetting ---- */

static bool may_forget(const struct replica_tombstones_options *options, const uint8_t *record)
{
    uint64_t raft_group_id;
    uint32_t floor;
    char path[REPLICA_PATH_SIZE];
    bool is_valid = decode_record(record, TOMBSTONE_RECORD_BYTES, &raft_group_id, &floor);
    replica_group_path(options->data_directory, raft_group_id, "", path);
    return is_valid && floor == REPLICA_PLACEMENT_NONE && !io_path_exists(path);
}

/* Rewrites the shard's own file without the old records of groups that are gone.  Leaves a file
 * that is damaged or foreign to read_file().  Any failure only keeps the file as it is. */
static void forget_old(const struct replica_tombstones_options *options, const char *path)
{
    const size_t kept_bytes = (size_t)REPLICA_TOMBSTONES_KEPT * TOMBSTONE_RECORD_BYTES;
    uint8_t head[TOMBSTONE_HEAD_BYTES];
    struct buf *content = NULL;
    encode_head(head, TOMBSTONE_MAGIC, options);
    if (io_path_read(path, TOMBSTONE_FILE_BYTES_MAX, &content) < 0) {
        return;
    }
    size_t length = content->length_bytes;
    size_t from = sizeof head;
    size_t to = sizeof head;
    bool is_long = length > from + kept_bytes && memcmp(content->data, head, sizeof head) == 0;
    for (; is_long && from + TOMBSTONE_RECORD_BYTES + kept_bytes <= length;
         from += TOMBSTONE_RECORD_BYTES) {
        if (!may_forget(options, content->data + from)) {
            memmove(content->data + to, content->data + from, TOMBSTONE_RECORD_BYTES);
            to += TOMBSTONE_RECORD_BYTES;
        }
    }
    /* Without the sync, a power cut could bring back a directory whose record is gone. */
    if (to < from && replica_directories_sync(options->data_directory) == 0) {
        memmove(content->data + to, content->data + from, length - from);
        (void)io_path_replace(path, content->data, to + length - from);
    }
    buf_release(content);
}

/* ---- Opening ---- */

/* Opens the shard's own file for appending after the valid part. */
static int open_own(struct replica_tombstones *tombstones,
                    const struct replica_tombstones_options *options, const char *path,
                    size_t whole)
{
    require(tombstones->file == NULL);
    int result = io_file_open(&tombstones->file, path, IO_OPEN_CREATE);
    if (result < 0) {
        return result;
    }
    if (whole == 0) {
        uint8_t head[TOMBSTONE_HEAD_BYTES];
        encode_head(head, TOMBSTONE_MAGIC, options);
        result = io_file_write(tombstones->file, 0, head, sizeof head);
        whole = TOMBSTONE_HEAD_BYTES;
    }
    uint64_t size = 0;
    result = result < 0 ? result : io_file_size(tombstones->file, &size);
    if (result == 0 && size > whole) {
        trace_warn("%s: a torn record of %llu bytes was cut", path,
                   (unsigned long long)(size - whole));
        result = io_file_truncate(tombstones->file, whole);
    }
    result = result < 0 ? result : io_file_sync(tombstones->file);
    result = result < 0 ? result : io_directory_sync(options->directory);
    tombstones->position = whole;
    return result;
}

struct read_all {
    struct replica_tombstones *tombstones;
    const struct replica_tombstones_options *options;
    struct found own;
    bool is_good;
    char *error;
    size_t error_size;
};

static bool read_one(const char *name, void *context)
{
    struct read_all *all = context;
    char *end = NULL;
    unsigned long shard = strtoul(name, &end, 10);
    if (end == name || *end != '\0') {
        trace_warn("tombstones/%s is not ours and was left alone", name);
        return true;
    }
    char path[TOMBSTONE_PATH_SIZE];
    snprintf(path, sizeof path, "%s/%s", all->options->directory, name);
    struct found found;
    all->is_good =
        read_file(all->tombstones, all->options, path, &found, all->error, all->error_size);
    if (shard == all->options->shard) {
        all->own = found;
    }
    return all->is_good;
}

static void flush_done(struct io_flush *flush);

bool replica_tombstones_open(struct replica_tombstones *tombstones,
                             const struct replica_tombstones_options *options, char *error,
                             size_t error_size)
{
    require(options->saved != NULL && error_size > 0);
    *tombstones = (struct replica_tombstones){
        .loop = options->loop, .saved = options->saved, .owner = options->owner};
    map_init(&tombstones->stones);
    map_init(&tombstones->deleted);
    list_node_init(&tombstones->flush.node);
    tombstones->flush.done = flush_done;
    struct read_all all = {tombstones, options, {0}, true, error, error_size};
    char path[TOMBSTONE_PATH_SIZE];
    snprintf(path, sizeof path, "%s/%u", options->directory, options->shard);
    forget_old(options, path);
    int result = io_directory_make(options->directory);
    result = result < 0 ? result : io_directory_list(options->directory, read_one, &all);
    if (result == 0 && all.is_good) {
        if (all.own.is_damaged) {
            trace_warn("%s is damaged, and is written anew with the deletions that are left", path);
        }
        if (all.own.is_first_format || all.own.is_damaged) {
            result = write_anew(tombstones, options, path, &all.own.whole_bytes);
        }
        result = result < 0 ? result : open_own(tombstones, options, path, all.own.whole_bytes);
    }
    if (result < 0) {
        snprintf(error, error_size, "%s: %s", options->directory, strerror(-result));
    }
    if (result < 0 || !all.is_good) {
        replica_tombstones_close(tombstones);
        return false;
    }
    ensure(tombstones->file != NULL && tombstones->position >= TOMBSTONE_HEAD_BYTES);
    return true;
}

void replica_tombstones_close(struct replica_tombstones *tombstones)
{
    require(tombstones->writing == NULL);
    io_file_release(tombstones->file);
    tombstones->file = NULL;
    buf_release(tombstones->waiting);
    tombstones->waiting = NULL;
    map_free_with_values(&tombstones->stones);
    map_free_with_values(&tombstones->deleted);
}

uint32_t replica_tombstones_floor(const struct replica_tombstones *tombstones,
                                  uint64_t raft_group_id)
{
    const struct bitmap *bitmap = map_get(&tombstones->deleted, raft_group_id / BITMAP_GROUPS);
    if (bitmap_has(bitmap, raft_group_id % BITMAP_GROUPS)) {
        return REPLICA_PLACEMENT_NONE;
    }
    const struct tombstone *stone = map_get(&tombstones->stones, raft_group_id);
    return stone != NULL ? stone->floor : 0;
}

void replica_tombstones_add(struct replica_tombstones *tombstones, uint64_t raft_group_id,
                            uint32_t floor)
{
    require(raft_group_id != 0);
    require(replica_tombstones_floor(tombstones, raft_group_id) < floor);
    remember(tombstones, raft_group_id, floor);
    append_record(&tombstones->waiting, raft_group_id, floor);
}

/* Saves the next bytes, up to the end of a sector.  A power cut could keep only the last of
 * several, and valid records after missing ones count as damage. */
static void submit_piece(struct replica_tombstones *tombstones, size_t from)
{
    struct buf *writing = tombstones->writing;
    size_t room = TORN_SECTOR_BYTES - tombstones->position % TORN_SECTOR_BYTES;
    size_t length = writing->length_bytes - from < room ? writing->length_bytes - from : room;
    tombstones->slice = (struct buf_slice){writing, writing->data + from, length};
    tombstones->steps[0] = (struct io_flush_step){.kind = IO_FLUSH_WRITE,
                                                  .file = tombstones->file,
                                                  .position = tombstones->position,
                                                  .slices = &tombstones->slice,
                                                  .slice_count = 1};
    tombstones->steps[1] = (struct io_flush_step){.kind = IO_FLUSH_SYNC, .file = tombstones->file};
    tombstones->flush.steps = tombstones->steps;
    tombstones->flush.step_count = 2;
    tombstones->position += length;
    io_flush_submit(tombstones->loop, &tombstones->flush);
}

bool replica_tombstones_submit(struct replica_tombstones *tombstones)
{
    if (tombstones->waiting == NULL || tombstones->writing != NULL) {
        return false;
    }
    struct buf *writing = tombstones->writing = tombstones->waiting;
    ensure(writing->length_bytes > 0 && writing->length_bytes % TOMBSTONE_RECORD_BYTES == 0);
    tombstones->waiting = NULL;
    submit_piece(tombstones, 0);
    return true;
}

static void flush_done(struct io_flush *flush)
{
    struct replica_tombstones *tombstones = container_of(flush, struct replica_tombstones, flush);
    ensure(tombstones->writing != NULL);
    const struct buf_slice *piece = &tombstones->slice;
    size_t saved_bytes = (size_t)(piece->data - piece->buf->data) + piece->length_bytes;
    if (flush->result == 0 && saved_bytes < tombstones->writing->length_bytes) {
        submit_piece(tombstones, saved_bytes);
        return;
    }
    buf_release(tombstones->writing);
    tombstones->writing = NULL;
    tombstones->saved(tombstones->owner, flush->result);
}

bool replica_tombstones_are_busy(const struct replica_tombstones *tombstones)
{
    return tombstones->waiting != NULL || tombstones->writing != NULL;
}
