/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_store.c -- see generation_store.h.
 *
 * The first page of `commit-checkpoint` holds two kinds of records.  Each kind has one place for
 * even and one for odd generations.  If a power cut tears the write of generation 41, the next
 * start therefore still reads generation 40.
 *
 * A record begins with the highest own generation (8), and ends with a CRC-32C (4).  Between them
 * stand:
 *
 * - others: number of brokers (4), each with broker id (4), directory id (16) and generation (8).
 * - own: generation for unlisted witnesses (8), number of slots (4), each with the key of a witness
 *   (4, see own_generations.h) and its generation (4).  Old directories lack this record.
 *
 * The file `generations` is a longer record of the others.  A missing or stale one only weakens the
 * check.
 */
#include "broker/identity/generation_store.h"

#include "base/assert.h"
#include "base/crc32c.h"
#include "replica/commit_checkpoint_file.h"
#include "wire/cursor.h"
#include "wire/writer.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

#define OVERFLOW_NAME "generations"
#define OVERFLOW_BYTES_MAX 4096
#define OTHERS_RECORD_BYTES 512
#define OWN_RECORD_BYTES 1280

static uint64_t others_position(uint64_t generation)
{
    return COMMIT_CHECKPOINT_OWNER_POSITION + generation % 2 * OTHERS_RECORD_BYTES;
}

static uint64_t own_position(uint64_t generation)
{
    return COMMIT_CHECKPOINT_OWNER_POSITION + 2 * OTHERS_RECORD_BYTES +
           generation % 2 * OWN_RECORD_BYTES;
}

static int overflow_path(char path[PATH_MAX], const char *directory)
{
    return snprintf(path, PATH_MAX, "%s/" OVERFLOW_NAME, directory) < PATH_MAX ? 0 : -ENAMETOOLONG;
}

/* ---- Writing ---- */

static struct buf *end_record(struct wire_writer *writer, size_t bytes_max)
{
    wire_write_uint32(writer, crc32c(0, writer->buf->data, wire_writer_length(writer)));
    ensure(wire_writer_length(writer) <= bytes_max);
    return wire_writer_take(writer);
}

static struct buf *encode_others(uint64_t highest, const struct generations *others, uint32_t count,
                                 size_t bytes_max)
{
    struct wire_writer writer;
    wire_writer_init(&writer, bytes_max);
    wire_write_int64(&writer, (int64_t)highest);
    wire_write_uint32(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        wire_write_uint32(&writer, others->items[i].broker_id);
        wire_write_uuid(&writer, &others->items[i].directory_id);
        wire_write_int64(&writer, (int64_t)others->items[i].number);
    }
    return end_record(&writer, bytes_max);
}

static struct buf *encode_own(const struct own_generations *own)
{
    uint64_t used[OWN_GENERATIONS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        used[count] = atomic_load(&own->slots[i]);
        count += used[count] != 0;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, OWN_RECORD_BYTES);
    wire_write_int64(&writer, (int64_t)own->highest);
    wire_write_int64(&writer, (int64_t)atomic_load(&own->unlisted));
    wire_write_uint32(&writer, count);
    for (uint32_t i = 0; i < count; i++) {
        wire_write_int64(&writer, (int64_t)used[i]);
    }
    return end_record(&writer, OWN_RECORD_BYTES);
}

static int write_and_release(struct io_file *file, uint64_t position, struct buf *record)
{
    int result = io_file_write(file, position, record->data, record->length_bytes);
    buf_release(record);
    return result;
}

static int write_records(struct io_file *file, const struct own_generations *own,
                         const struct generations *others)
{
    uint32_t count = others->count < GENERATIONS_IN_CHECKPOINT_MAX ? others->count
                                                                   : GENERATIONS_IN_CHECKPOINT_MAX;
    int result = write_and_release(file, others_position(own->highest),
                                   encode_others(own->highest, others, count, OTHERS_RECORD_BYTES));
    return result != 0 ? result
                       : write_and_release(file, own_position(own->highest), encode_own(own));
}

int generation_store_write(const char *directory, const struct own_generations *own,
                           const struct generations *others, int *sync_result)
{
    struct io_file *file = NULL;
    int result = commit_checkpoint_open(directory, &file);
    result = result == 0 ? write_records(file, own, others) : result;
    *sync_result = result == 0 ? io_file_sync(file) : 0;
    io_file_release(file);
    return result;
}

int generation_store_write_overflow(const char *directory, const struct own_generations *own,
                                    const struct generations *others)
{
    char path[PATH_MAX];
    struct buf *record = encode_others(own->highest, others, others->count, OVERFLOW_BYTES_MAX);
    int result = overflow_path(path, directory);
    result = result == 0 ? io_path_replace(path, record->data, record->length_bytes) : result;
    buf_release(record);
    return result;
}

/* ---- Reading ---- */

static bool has_valid_crc(struct wire_cursor *cursor, const uint8_t *record, size_t length)
{
    uint32_t crc = crc32c(0, record, length - wire_remaining(cursor));
    return wire_remaining(cursor) >= sizeof crc && wire_read_uint32(cursor) == crc;
}

/* Returns the highest own generation, or -1 when the record is invalid. */
static int64_t decode_others(const uint8_t *record, size_t length, struct generations *others)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record, length, NULL);
    int64_t highest = wire_read_int64(&cursor);
    others->count = wire_read_uint32(&cursor);
    if (others->count > GENERATIONS_MAX) {
        return -1;
    }
    for (uint32_t i = 0; i < others->count; i++) {
        others->items[i].broker_id = wire_read_uint32(&cursor);
        others->items[i].directory_id = wire_read_uuid(&cursor);
        others->items[i].number = (uint64_t)wire_read_int64(&cursor);
    }
    return has_valid_crc(&cursor, record, length) ? highest : -1;
}

static bool decode_own(const uint8_t *record, struct own_generations *own)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, record, OWN_RECORD_BYTES, NULL);
    own->highest = (uint64_t)wire_read_int64(&cursor);
    atomic_store(&own->unlisted, (uint64_t)wire_read_int64(&cursor));
    uint32_t count = wire_read_uint32(&cursor);
    for (uint32_t i = 0; i < OWN_GENERATIONS_MAX; i++) {
        atomic_store(&own->slots[i], i < count ? (uint64_t)wire_read_int64(&cursor) : 0);
    }
    return count <= OWN_GENERATIONS_MAX && has_valid_crc(&cursor, record, OWN_RECORD_BYTES);
}

static void read_overflow(const char *directory, struct generations *others)
{
    char path[PATH_MAX];
    struct buf *content = NULL;
    if (overflow_path(path, directory) == 0 &&
        io_path_read(path, OVERFLOW_BYTES_MAX, &content) == 0 &&
        decode_others(content->data, content->length_bytes, others) < 0) {
        others->count = 0;
    }
    buf_release(content);
}

/* Removes the file `generations` beside a checkpoint without generations.  Such a checkpoint was
 * made anew, and the directory then forgets all generations that it had heard. */
static int forget_overflow(const char *directory, struct generations *others)
{
    char path[PATH_MAX];
    int result = overflow_path(path, directory);
    others->count = 0;
    return result == 0 ? io_path_remove(path) : result;
}

/* Adds the newer record to the table, and returns its highest own generation; -1: none is valid. */
static int64_t read_others(const struct buf *content, struct generations *others)
{
    struct generations found[2];
    int64_t highest[2] = {-1, -1};
    for (uint64_t i = 0; i < 2; i++) {
        if (content->length_bytes >= others_position(i) + OTHERS_RECORD_BYTES) {
            highest[i] =
                decode_others(content->data + others_position(i), OTHERS_RECORD_BYTES, &found[i]);
        }
    }
    size_t newer = highest[1] > highest[0];
    for (uint32_t i = highest[newer] >= 0 ? found[newer].count : 0; i > 0; i--) {
        const struct generation *known = &found[newer].items[i - 1];
        generations_note(others, known->broker_id, &known->directory_id, known->number);
    }
    return highest[newer];
}

/* Reads the newer valid record of the own generations.  Without one, all witnesses get `highest`,
 * because none of them can have stored more. */
static void read_own(const struct buf *content, uint64_t highest, struct own_generations *own)
{
    atomic_store(&own->unlisted, highest);
    for (uint64_t i = 0; i < 2; i++) {
        struct own_generations found = {0};
        if (content->length_bytes >= own_position(i) + OWN_RECORD_BYTES &&
            decode_own(content->data + own_position(i), &found) && found.highest > own->highest) {
            own_generations_copy(own, &found);
        }
    }
    own->highest = highest > own->highest ? highest : own->highest;
}

int generation_store_read(const char *directory, struct own_generations *own,
                          struct generations *others)
{
    struct buf *content = NULL;
    int result = commit_checkpoint_read(directory, &content);
    if (result == 0) {
        read_overflow(directory, others);
        int64_t highest = read_others(content, others);
        read_own(content, highest > 0 ? (uint64_t)highest : 0, own);
        if (highest < 0 && own->highest == 0 && others->count > 0) {
            result = forget_overflow(directory, others);
        }
    }
    buf_release(content);
    return result;
}
