/* SPDX-License-Identifier: Apache-2.0
 *
 * manifest.c -- see manifest.h.
 */
#include "archive/manifest.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/time_units.h"

#include <stdio.h>
#include <string.h>

#define MANIFEST_MAGIC 0x464c424du /* "FLBM" */
#define MANIFEST_VERSION 1
#define CHECKSUM_POSITION 6
#define CHECKED_POSITION 10

/* ---- Names and keys ---- */

static unsigned days_of_month(unsigned year, unsigned month)
{
    static const uint8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return days[month] + (unsigned)(month == 1 && is_leap);
}

static void format_time(char name[BACKUP_NAME_SIZE], uint64_t time_ms)
{
    uint64_t day = time_ms / MS_PER_DAY;
    unsigned month = 1970 * 12;
    for (; day >= days_of_month(month / 12, month % 12); month++) {
        day -= days_of_month(month / 12, month % 12);
    }
    unsigned ms = (unsigned)(time_ms % MS_PER_DAY);
    snprintf(name, BACKUP_NAME_SIZE, "%04u%02u%02u-%02u%02u%02u-%03u", month / 12 % 10000,
             month % 12 + 1, (unsigned)day % 31 + 1, ms / 3600000, ms / 60000 % 60, ms / 1000 % 60,
             ms % 1000);
}

void backup_name_after(char name[BACKUP_NAME_SIZE], int64_t time_ms, const char *newest)
{
    format_time(name, time_ms > 0 ? (uint64_t)time_ms : 0);
    if (strcmp(name, newest) > 0) {
        return;
    }
    memcpy(name, newest, BACKUP_NAME_SIZE);
    bool carries = true;
    for (size_t i = BACKUP_NAME_SIZE - 1; carries && i-- > 0;) {
        if (name[i] != '-') {
            carries = name[i] == '9';
            name[i] = (char)(carries ? '0' : name[i] + 1);
        }
    }
}

bool backup_name_is_valid(struct wire_string name)
{
    static const char shape[BACKUP_NAME_SIZE] = "00000000-000000-000";
    bool is_valid = name.length == BACKUP_NAME_SIZE - 1;
    for (int32_t i = 0; is_valid && i < name.length; i++) {
        is_valid =
            shape[i] == '-' ? name.data[i] == '-' : name.data[i] >= '0' && name.data[i] <= '9';
    }
    return is_valid;
}

char *manifest_key(char *key, const struct uuid *cluster_id, enum manifest_kind kind,
                   const char *name)
{
    size_t used = strlen(archive_area_prefix(key, cluster_id, ARCHIVE_AREA_BACKUP));
    snprintf(key + used, ARCHIVE_KEY_BYTES - used, "%s/%s",
             kind == MANIFEST_FINAL ? "manifests" : "drafts", name);
    return key;
}

const char *manifest_key_name(const char *key, const struct uuid *cluster_id,
                              enum manifest_kind kind)
{
    char folder[ARCHIVE_KEY_BYTES];
    size_t length = strlen(manifest_key(folder, cluster_id, kind, ""));
    return strncmp(key, folder, length) == 0 && backup_name_is_valid(wire_string_from(key + length))
               ? key + length
               : NULL;
}

/* ---- Objects ---- */

size_t manifest_object_count(const manifest_partition *partition)
{
    return (size_t)partition->objects.length / ARCHIVE_OBJECT_ENCODED_BYTES;
}

struct archive_object manifest_object_at(const manifest_partition *partition, size_t position)
{
    require(position < manifest_object_count(partition));
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, partition->objects.data + position * ARCHIVE_OBJECT_ENCODED_BYTES,
                     ARCHIVE_OBJECT_ENCODED_BYTES, NULL);
    return archive_object_decode(&cursor);
}

char *manifest_object_key(char *key, const struct uuid *cluster_id,
                          const manifest_partition *partition, const struct archive_object *object)
{
    const struct archive_folder folder = {*cluster_id, ARCHIVE_AREA_BACKUP, partition->topic_id,
                                          (uint64_t)partition->raft_group_id};
    return archive_key(key, &folder, object);
}

/* ---- The manifest ---- */

static int16_t version_of(const struct backup_manifest_record *record)
{
    return record->topic_defaults_count > 0 ? MANIFEST_VERSION : 0;
}

struct buf *manifest_encode(const struct backup_manifest_record *record)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 4096);
    wire_write_uint32(&writer, MANIFEST_MAGIC);
    wire_write_int16(&writer, version_of(record));
    wire_write_uint32(&writer, 0);
    backup_manifest_record_encode(record, version_of(record), &writer);
    uint32_t checksum = crc32c(0, writer.buf->data + CHECKED_POSITION,
                               wire_writer_length(&writer) - CHECKED_POSITION);
    wire_patch_int32(&writer, CHECKSUM_POSITION, (int32_t)checksum);
    return wire_writer_take(&writer);
}

/* Each object must hold the next offset that is still needed. */
static bool is_covered(const manifest_partition *partition)
{
    int64_t next = partition->start_offset;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, partition->objects.data, (size_t)partition->objects.length, NULL);
    while (wire_remaining(&cursor) > 0) {
        struct archive_object object = archive_object_decode(&cursor);
        if (cursor.error != NULL || next >= partition->end_offset || object.first_offset > next ||
            object.end_offset <= next) {
            return false;
        }
        next = object.end_offset;
    }
    return partition->start_offset >= 0 && partition->start_offset <= partition->end_offset &&
           next >= partition->end_offset;
}

static const char *check(const struct backup_manifest_record *record)
{
    if (!backup_name_is_valid(record->name) || record->cut_ms < 0 || record->uploaded_bytes < 0 ||
        record->cut_ms > INT64_MAX / 2) {
        return "the name or the time is invalid";
    }
    int64_t previous_id = 0;
    for (int32_t i = 0; i < record->partitions_count; i++) {
        const manifest_partition *partition = &record->partitions[i];
        if (partition->raft_group_id <= previous_id) {
            return "the partitions are out of order";
        }
        if (!is_covered(partition)) {
            return "the objects of a partition do not cover its offsets";
        }
        previous_id = partition->raft_group_id;
    }
    return NULL;
}

const char *manifest_decode(struct manifest *manifest, const uint8_t *data, size_t length)
{
    struct wire_cursor cursor;
    manifest->record = (struct backup_manifest_record){0};
    arena_init(&manifest->arena, 4096 + 4 * length);
    wire_cursor_init(&cursor, data, length, &manifest->arena);
    uint32_t magic = wire_read_uint32(&cursor);
    int16_t version = wire_read_int16(&cursor);
    uint32_t checksum = wire_read_uint32(&cursor);
    if (cursor.error != NULL || magic != MANIFEST_MAGIC || length > MANIFEST_BYTES_MAX) {
        return "the object is no manifest";
    }
    if (version < 0 || version > MANIFEST_VERSION) {
        return "the manifest has a version that this release does not know";
    }
    if (crc32c(0, cursor.position, wire_remaining(&cursor)) != checksum) {
        return "the checksum is wrong";
    }
    if (!backup_manifest_record_decode(&manifest->record, version, &cursor) ||
        !wire_expect_end(&cursor) || version != version_of(&manifest->record)) {
        return "the content is malformed";
    }
    return check(&manifest->record);
}

void manifest_free(struct manifest *manifest)
{
    arena_free(&manifest->arena);
}

const manifest_partition *manifest_find(const struct backup_manifest_record *record,
                                        uint64_t raft_group_id)
{
    int32_t low = 0;
    int32_t high = record->partitions_count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        uint64_t found = (uint64_t)record->partitions[middle].raft_group_id;
        if (found == raft_group_id) {
            return &record->partitions[middle];
        }
        if (found < raft_group_id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}

int64_t manifest_object_bytes(const struct backup_manifest_record *record)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < record->partitions_count; i++) {
        for (size_t j = 0; j < manifest_object_count(&record->partitions[i]); j++) {
            struct archive_object object = manifest_object_at(&record->partitions[i], j);
            bytes += (int64_t)archive_object_bytes(&object);
        }
    }
    return bytes;
}
