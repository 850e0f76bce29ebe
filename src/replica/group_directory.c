/* SPDX-License-Identifier: Apache-2.0
 *
 * group_directory.c -- reads and writes the file `group`, and creates and removes group
 * directories.
 *
 * The file holds
 *
 *     magic (4), format (2), cluster id (16), broker id (4), group id (8), placement (4),
 *     join (1), applier name length (1) and name, membership length (2) and membership,
 *     description length (2) and description, crc32c of everything before (4)
 *
 * Format 1 has no placement; it reads as 0.
 */
#include "replica/group_directory.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "base/trace.h"
#include "log/torn.h"
#include "log/window.h"
#include "replica/diverged.h"
#include "replica/membership_codec.h"
#include "replica/quarantine.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define RECORD_MAGIC 0x464c4752 /* "FLGR" */
#define RECORD_FORMAT 2

char *replica_group_path(const char *data_directory, uint64_t raft_group_id, const char *suffix,
                         char *path)
{
    require(raft_group_id != 0);
    int length = snprintf(path, REPLICA_PATH_SIZE, "%s/groups/%llu%s", data_directory,
                          (unsigned long long)raft_group_id, suffix);
    ensure(length > 0 && length < REPLICA_PATH_SIZE);
    return path;
}

/* ---- The record as bytes ---- */

static void encode_record(struct wire_writer *writer, const struct replica_group_record *record)
{
    require(record->description_length <= REPLICA_DESCRIPTION_BYTES_MAX);
    size_t name_length = strlen(record->applier_name);
    require(name_length < REPLICA_APPLIER_NAME_SIZE);
    require(record->join == replica_membership_is_empty(&record->members));
    uint8_t members[REPLICA_MEMBERSHIP_BYTES_MAX];
    size_t members_length = replica_membership_encode(&record->members, members);
    wire_writer_init(writer, REPLICA_RECORD_BYTES_MAX);
    wire_write_int32(writer, RECORD_MAGIC);
    wire_write_int16(writer, RECORD_FORMAT);
    wire_write_uuid(writer, &record->cluster_id);
    wire_write_uint32(writer, record->broker_id);
    wire_write_int64(writer, (int64_t)record->raft_group_id);
    wire_write_uint32(writer, record->placement);
    wire_write_bool(writer, record->join);
    wire_write_int8(writer, (int8_t)name_length);
    wire_write_raw(writer, record->applier_name, name_length);
    wire_write_int16(writer, (int16_t)members_length);
    wire_write_raw(writer, members, members_length);
    wire_write_int16(writer, (int16_t)record->description_length);
    wire_write_raw(writer, record->description, record->description_length);
    wire_write_uint32(writer, crc32c(0, writer->buf->data, wire_writer_length(writer)));
    ensure(wire_writer_length(writer) <= REPLICA_RECORD_BYTES_MAX);
}

static void decode_fields(struct wire_cursor *cursor, int16_t format,
                          struct replica_group_record *record)
{
    record->cluster_id = wire_read_uuid(cursor);
    record->broker_id = wire_read_uint32(cursor);
    record->raft_group_id = (uint64_t)wire_read_int64(cursor);
    record->placement = format >= 2 ? wire_read_uint32(cursor) : 0;
    record->join = wire_read_bool(cursor);
    size_t length = (uint8_t)wire_read_int8(cursor);
    const uint8_t *bytes = wire_read_raw(cursor, length);
    if (bytes == NULL || length >= sizeof record->applier_name) {
        wire_fail(cursor, "applier name");
        return;
    }
    memcpy(record->applier_name, bytes, length);
    length = wire_read_uint16(cursor);
    bytes = wire_read_raw(cursor, length);
    if (bytes == NULL || !replica_membership_decode(&record->members, bytes, length)) {
        wire_fail(cursor, "membership");
        return;
    }
    length = wire_read_uint16(cursor);
    bytes = wire_read_raw(cursor, length);
    if (bytes == NULL || length > sizeof record->description) {
        wire_fail(cursor, "description");
        return;
    }
    memcpy(record->description, bytes, length);
    record->description_length = length;
}

bool replica_record_decode(struct replica_group_record *record, const struct buf *content)
{
    memset(record, 0, sizeof *record);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content->data, content->length_bytes, NULL);
    int32_t magic = wire_read_int32(&cursor);
    int16_t format = wire_read_int16(&cursor);
    if (magic != RECORD_MAGIC || format < 1 || format > RECORD_FORMAT) {
        return false;
    }
    decode_fields(&cursor, format, record);
    size_t covered = content->length_bytes - wire_remaining(&cursor);
    uint32_t crc = wire_read_uint32(&cursor);
    return cursor.error == NULL && wire_remaining(&cursor) == 0 &&
           crc == crc32c(0, content->data, covered) &&
           record->join == replica_membership_is_empty(&record->members);
}

/* Returns true when an invalid record may be the result of a single write that a crash interrupted
 * before the sync.  Such a record ends too early, or a sector of it was never written. */
static bool may_be_torn(const struct buf *content)
{
    const size_t head_bytes = sizeof(int32_t) + sizeof(int16_t);
    size_t length = content->length_bytes;
    if (length <= head_bytes || torn_has_unwritten_sector(content->data, length, 0, 0, length)) {
        return true;
    }
    struct replica_group_record record;
    memset(&record, 0, sizeof record);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content->data, length, NULL);
    bool is_ours = wire_read_int32(&cursor) == RECORD_MAGIC;
    decode_fields(&cursor, wire_read_int16(&cursor), &record);
    return is_ours && (cursor.error != NULL || wire_remaining(&cursor) < sizeof(uint32_t));
}

/* ---- Files ---- */

enum replica_record_state replica_record_read(const char *data_directory, uint64_t raft_group_id,
                                              struct replica_group_record *record, int *result)
{
    char path[REPLICA_PATH_SIZE];
    struct buf *content = NULL;
    *result = io_path_read(replica_group_path(data_directory, raft_group_id, "/group", path),
                           REPLICA_RECORD_BYTES_MAX, &content);
    if (*result == -ENOENT) {
        *result = 0;
        bool has_directory =
            io_path_exists(replica_group_path(data_directory, raft_group_id, "", path));
        return has_directory ? RECORD_INCOMPLETE : RECORD_ABSENT;
    }
    if (*result < 0) {
        return *result == -EFBIG ? RECORD_DAMAGED : RECORD_UNREADABLE;
    }
    enum replica_record_state state = RECORD_WHOLE;
    if (!replica_record_decode(record, content)) {
        state = may_be_torn(content) ? RECORD_INCOMPLETE : RECORD_DAMAGED;
    }
    buf_release(content);
    return state;
}

enum replica_record_state replica_record_find(const char *data_directory, uint64_t raft_group_id,
                                              struct replica_group_record *record, int *result)
{
    char path[REPLICA_PATH_SIZE];
    enum replica_record_state state =
        replica_record_read(data_directory, raft_group_id, record, result);
    if (state != RECORD_ABSENT ||
        !io_path_exists(
            replica_group_path(data_directory, raft_group_id, REPLICA_JOINING_SUFFIX, path))) {
        return state;
    }
    *result = replica_directory_finish_quarantine(data_directory, raft_group_id);
    return *result < 0 ? RECORD_UNREADABLE
                       : replica_record_read(data_directory, raft_group_id, record, result);
}

static int verify_record(const struct io_file *file)
{
    uint64_t size = 0;
    struct log_window window;
    struct replica_group_record record;
    const uint8_t *data;
    int result = io_file_size(file, &size);
    if (result != 0 || size == 0 || size > REPLICA_RECORD_BYTES_MAX) {
        return result != 0 ? result : -EBADMSG;
    }
    log_window_init(&window, file, size);
    result = log_window_show(&window, 0, (size_t)size, &data);
    if (result == 0) {
        struct buf *content = buf_new((size_t)size);
        memcpy(content->data, data, (size_t)size);
        content->length_bytes = (size_t)size;
        result = replica_record_decode(&record, content) ? 0 : -EBADMSG;
        buf_release(content);
    }
    log_window_free(&window);
    return result;
}

int replica_record_verify(const char *data_directory, uint64_t raft_group_id)
{
    char path[REPLICA_PATH_SIZE];
    struct io_file *file = NULL;
    int result =
        io_file_open(&file, replica_group_path(data_directory, raft_group_id, "/group", path),
                     IO_OPEN_READ_MEDIUM);
    if (result == 0) {
        result = verify_record(file);
        io_file_release(file);
    }
    return result == -ENOENT ? -EBADMSG : result;
}

int replica_record_create_beside(const char *data_directory,
                                 const struct replica_group_record *record, const char *suffix,
                                 struct io_file **file)
{
    require(*file == NULL);
    char path[REPLICA_PATH_SIZE];
    char name[64];
    int result =
        io_directory_make(replica_group_path(data_directory, record->raft_group_id, suffix, path));
    if (result < 0) {
        return result;
    }
    snprintf(name, sizeof name, "%s/group", suffix);
    replica_group_path(data_directory, record->raft_group_id, name, path);
    result = io_file_open(file, path, IO_OPEN_CREATE_NEW);
    if (result < 0) {
        return result;
    }
    struct wire_writer writer;
    encode_record(&writer, record);
    result = io_file_write(*file, 0, writer.buf->data, wire_writer_length(&writer));
    wire_writer_free(&writer);
    if (result < 0) {
        io_file_release(*file);
        *file = NULL;
    }
    return result;
}

int replica_record_create(const char *data_directory, const struct replica_group_record *record,
                          struct io_file **file)
{
    return replica_record_create_beside(data_directory, record, "", file);
}

int replica_record_replace(const char *data_directory, const struct replica_group_record *record)
{
    char path[REPLICA_PATH_SIZE];
    struct wire_writer writer;
    encode_record(&writer, record);
    int result =
        io_path_replace(replica_group_path(data_directory, record->raft_group_id, "/group", path),
                        writer.buf->data, wire_writer_length(&writer));
    wire_writer_free(&writer);
    return result;
}

bool replica_record_is_ours(const struct replica_group_record *record,
                            const struct uuid *cluster_id, uint32_t broker_id,
                            uint64_t raft_group_id)
{
    return uuid_equal(&record->cluster_id, cluster_id) && record->broker_id == broker_id &&
           record->raft_group_id == raft_group_id;
}

enum replica_result replica_directory_remove_incomplete(const char *data_directory,
                                                        uint64_t raft_group_id,
                                                        struct log_stream *stream,
                                                        const struct log_options *options)
{
    char path[REPLICA_PATH_SIZE];
    char error[256] = "";
    replica_group_path(data_directory, raft_group_id, "", path);
    struct log *log = NULL;
    struct log_found found = {0};
    int result = log_open(&log, stream, path, options, &found, error, sizeof error);
    if (result < 0) {
        trace_error("group %llu: its file \"group\" is missing, and its log cannot be opened: %s",
                    (unsigned long long)raft_group_id, error);
        return result == -EBADMSG ? REPLICA_DAMAGED : REPLICA_DISK_FAILED;
    }
    bool promised = found.term != 0 || found.vote != 0 || found.first_index != 1 ||
                    found.last_index != 0 || found.membership_count != 0;
    ensure(log != NULL);
    log_detach(log);
    log_close(log);
    if (promised) {
        trace_error("group %llu: its file \"group\" is missing, but its log holds data",
                    (unsigned long long)raft_group_id);
        return REPLICA_DAMAGED;
    }
    trace_info("group %llu: removed a directory that a crash left half created",
               (unsigned long long)raft_group_id);
    result = log_unmake(path);
    result = result < 0 ? result : io_directory_remove_tree(path);
    return result < 0 ? REPLICA_DISK_FAILED : REPLICA_OK;
}

int replica_directory_remove_aside(const char *data_directory, uint64_t raft_group_id)
{
    char deleted[REPLICA_PATH_SIZE];
    return io_directory_remove_tree(
        replica_group_path(data_directory, raft_group_id, ".deleted", deleted));
}

int replica_directories_sync(const char *data_directory)
{
    char directory[REPLICA_PATH_SIZE];
    snprintf(directory, sizeof directory, "%s/groups", data_directory);
    return io_directory_sync(directory);
}

int replica_directory_set_aside(const char *data_directory, uint64_t raft_group_id, bool *is_aside)
{
    char path[REPLICA_PATH_SIZE];
    char deleted[REPLICA_PATH_SIZE];
    char joining[REPLICA_PATH_SIZE];
    replica_group_path(data_directory, raft_group_id, "", path);
    replica_group_path(data_directory, raft_group_id, ".deleted", deleted);
    replica_group_path(data_directory, raft_group_id, REPLICA_JOINING_SUFFIX, joining);
    /* Left by a deletion that a crash interrupted. */
    int result = io_directory_remove_tree(deleted);
    result = result < 0 ? result : io_directory_remove_tree(joining);
    *is_aside = false;
    if (result == 0 && io_path_exists(path)) {
        if (replica_diverged_doubts_deletions(data_directory)) {
            replica_diverged_free_path(data_directory, raft_group_id, REPLICA_OFFSET_UNKNOWN,
                                       deleted);
            trace_warn("group %llu: its directory is now %s; it is not deleted, because the "
                       "metadata has lost changes",
                       (unsigned long long)raft_group_id, deleted);
        }
        result = io_path_rename(path, deleted);
        *is_aside = result == 0;
    }
    return result;
}

int replica_directory_delete(const char *data_directory, uint64_t raft_group_id)
{
    bool is_aside = false;
    int result = replica_directory_set_aside(data_directory, raft_group_id, &is_aside);
    if (is_aside) {
        /* The removal follows the sync.  Otherwise a power cut could bring back the old name with
         * only a part of its files. */
        result = replica_directories_sync(data_directory);
        result =
            result < 0 ? result : replica_directory_remove_aside(data_directory, raft_group_id);
    }
    return result;
}
