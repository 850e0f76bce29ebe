/* SPDX-License-Identifier: Apache-2.0
 *
 * last_start.c -- see last_start.h.
 *
 * The record: number (8), id (16), format of the data directory (4), CRC-32C (4).  Big-endian.
 * A record with a wrong checksum, as after a torn write, reads as no start.  `meta` alone then
 * counts.
 */
#include "broker/identity/last_start.h"

#include "base/crc32c.h"
#include "replica/commit_checkpoint_file.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define CHECKED_BYTES 28
#define RECORD_BYTES 32

static int read_checkpoint(const char *directory, struct buf **content)
{
    int result = commit_checkpoint_read(directory, content);
    return result == 0 && (*content)->length_bytes < COMMIT_CHECKPOINT_PAGE_BYTES ? -EBADMSG
                                                                                  : result;
}

struct last_start last_start_read(const char *directory)
{
    struct last_start start = {0};
    struct buf *content = NULL;
    if (read_checkpoint(directory, &content) == 0) {
        const uint8_t *record = content->data + COMMIT_CHECKPOINT_LAST_START_POSITION;
        struct wire_cursor cursor;
        wire_cursor_init(&cursor, record, RECORD_BYTES, NULL);
        start.number = (uint64_t)wire_read_int64(&cursor);
        start.id = wire_read_uuid(&cursor);
        start.data_format = wire_read_uint32(&cursor);
        if (wire_read_uint32(&cursor) != crc32c(0, record, CHECKED_BYTES)) {
            start = (struct last_start){0};
        }
    }
    buf_release(content);
    return start;
}

static void put_record(struct buf *content, const struct last_start *start)
{
    struct wire_writer writer;
    wire_writer_init(&writer, RECORD_BYTES);
    wire_write_int64(&writer, (int64_t)start->number);
    wire_write_uuid(&writer, &start->id);
    wire_write_uint32(&writer, start->data_format);
    wire_write_uint32(&writer, crc32c(0, writer.buf->data, CHECKED_BYTES));
    memcpy(content->data + COMMIT_CHECKPOINT_LAST_START_POSITION, writer.buf->data, RECORD_BYTES);
    wire_writer_free(&writer);
}

/* Replaces the whole file, because a write in place could tear its head in the same sector. */
int last_start_write(const char *directory, const struct last_start *start)
{
    char path[PATH_MAX];
    struct buf *content = NULL;
    int result = snprintf(path, sizeof path, "%s/" COMMIT_CHECKPOINT_NAME, directory) < PATH_MAX
                     ? read_checkpoint(directory, &content)
                     : -ENAMETOOLONG;
    if (result == 0) {
        put_record(content, start);
        result = io_path_replace(path, content->data, content->length_bytes);
    }
    buf_release(content);
    return result;
}
