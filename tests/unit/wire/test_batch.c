/* SPDX-License-Identifier: Apache-2.0
 *
 * test_batch.c -- tests record batches: building, checking and stamping them, and every batch that
 * a broker must refuse.
 */
#include "base/buf.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "unit/wire/batches.h"
#include "wire/batch.h"
#include "wire/record.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static enum wire_error validate(const struct buf *buf, const char **reason)
{
    struct wire_batch batch;
    /* An exact copy lets the sanitizer see a read beyond the end. */
    uint8_t *copy = malloc(buf->length_bytes > 0 ? buf->length_bytes : 1);
    assert_non_null(copy);
    memcpy(copy, buf->data, buf->length_bytes);
    *reason = NULL;
    enum wire_error error = wire_batch_validate(&batch, copy, buf->length_bytes, reason);
    assert_true((error == WIRE_ERROR_NONE) == (*reason == NULL));
    free(copy);
    return error;
}

static void a_built_batch_is_valid_and_read_back(void **state)
{
    (void)state;
    struct buf *buf = wire_batch_build("key", 3, "value", 5, 1234567890123);
    struct wire_batch batch;
    const char *reason = NULL;
    assert_int_equal(wire_batch_validate(&batch, buf->data, buf->length_bytes, &reason),
                     WIRE_ERROR_NONE);
    assert_int_equal(batch.total_bytes, buf->length_bytes);
    assert_int_equal(batch.record_count, 1);
    assert_int_equal(batch.producer_id, -1);
    struct wire_record_reader *reader = wire_record_reader_open(&batch, 1000);
    struct wire_record record;
    assert_true(wire_record_reader_next(reader, &record));
    assert_int_equal(record.key.length, 3);
    assert_memory_equal(record.key.data, "key", 3);
    assert_int_equal(record.value.length, 5);
    assert_memory_equal(record.value.data, "value", 5);
    assert_true(record.timestamp_ms == 1234567890123);
    assert_false(wire_record_reader_next(reader, &record));
    assert_null(wire_record_reader_error(reader));
    wire_record_reader_close(reader);
    buf_release(buf);
}

static void records_are_written_one_after_another(void **state)
{
    (void)state;
    enum { COUNT = 300 }; /* offset deltas of one and of two bytes */
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, 77);
    for (int32_t i = 0; i < COUNT; i++) {
        wire_batch_writer_add(&writer, &i, sizeof(i), i % 3 == 0 ? NULL : "value",
                              i % 3 == 0 ? -1 : 5);
    }
    struct buf *buf = wire_batch_writer_finish(&writer);
    struct wire_batch batch;
    const char *reason = NULL;
    assert_int_equal(wire_batch_validate(&batch, buf->data, buf->length_bytes, &reason),
                     WIRE_ERROR_NONE);
    assert_int_equal(batch.record_count, COUNT);
    assert_int_equal(batch.last_offset_delta, COUNT - 1);
    struct wire_record_reader *reader = wire_record_reader_open(&batch, 1 << 20);
    struct wire_record record;
    for (int32_t i = 0; i < COUNT; i++) {
        assert_true(wire_record_reader_next(reader, &record));
        assert_int_equal(record.offset_delta, i);
        assert_memory_equal(record.key.data, &i, sizeof(i));
        assert_int_equal(record.value.length, i % 3 == 0 ? -1 : 5);
    }
    assert_false(wire_record_reader_next(reader, &record));
    assert_null(wire_record_reader_error(reader));
    wire_record_reader_close(reader);
    buf_release(buf);

    wire_batch_writer_begin(&writer, 1);
    wire_batch_writer_drop(&writer);
}

static void a_written_batch_names_its_producer(void **state)
{
    (void)state;
    struct wire_batch_writer writer;
    struct wire_batch batch;
    wire_batch_writer_begin(&writer, 0);
    wire_batch_writer_add(&writer, NULL, -1, "v", 1);
    wire_batch_writer_set_producer(&writer, 1LL << 40, 300, 70000);
    struct buf *buf = wire_batch_writer_finish(&writer);
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    assert_true(wire_batch_crc_matches(&batch));
    assert_int_equal(batch.producer_id, 1LL << 40);
    assert_int_equal(batch.producer_epoch, 300);
    assert_int_equal(batch.base_sequence, 70000);
    buf_release(buf);
}

static void nulls_are_kept(void **state)
{
    (void)state;
    struct buf *buf = wire_batch_build(NULL, -1, NULL, -1, 1);
    struct wire_batch batch;
    const char *reason = NULL;
    assert_int_equal(wire_batch_validate(&batch, buf->data, buf->length_bytes, &reason),
                     WIRE_ERROR_NONE);
    struct wire_record_reader *reader = wire_record_reader_open(&batch, 1000);
    struct wire_record record;
    assert_true(wire_record_reader_next(reader, &record));
    assert_int_equal(record.key.length, -1);
    assert_int_equal(record.value.length, -1);
    wire_record_reader_close(reader);
    buf_release(buf);
}

static void bytes_of_a_batch_known_from_elsewhere(void **state)
{
    (void)state;
    /* One record "a" -> "b" at time 1000, written by hand from the format. */
    const uint8_t expected_after_crc[] = {
        0,    0,                                        /* attributes */
        0,    0,    0,    0,                            /* last offset delta */
        0,    0,    0,    0,    0,    0,    0x03, 0xe8, /* base timestamp */
        0,    0,    0,    0,    0,    0,    0x03, 0xe8, /* max timestamp */
        0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, /* producer id */
        0xff, 0xff,                                     /* producer epoch */
        0xff, 0xff, 0xff, 0xff,                         /* base sequence */
        0,    0,    0,    1,                            /* record count */
        0x10,                                           /* record length 8 */
        0,    0,    0,    0x02, 'a',  0x02, 'b',  0,
    };
    struct buf *buf = wire_batch_build("a", 1, "b", 1, 1000);
    assert_int_equal(buf->length_bytes, 21 + sizeof(expected_after_crc));
    const uint8_t prefix[] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 58, 0xff, 0xff, 0xff, 0xff, 2};
    assert_memory_equal(buf->data, prefix, sizeof(prefix));
    assert_memory_equal(buf->data + 21, expected_after_crc, sizeof(expected_after_crc));
    buf_release(buf);
}

static void stamping_does_not_touch_the_checksum(void **state)
{
    (void)state;
    struct buf *buf = batch_new(3, WIRE_COMPRESSION_NONE);
    wire_batch_stamp(buf->data, 0x0102030405060708, 77);
    struct wire_batch batch;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    assert_true(batch.base_offset == 0x0102030405060708);
    assert_int_equal(batch.leader_epoch, 77);
    assert_true(wire_batch_crc_matches(&batch));
    buf_release(buf);
}

static void append_time_mends_the_checksum(void **state)
{
    (void)state;
    struct buf *buf = batch_new(3, WIRE_COMPRESSION_NONE);
    wire_batch_set_append_time(buf->data, buf->length_bytes, 424242);
    struct wire_batch batch;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    assert_true(wire_batch_is_log_append_time(&batch));
    assert_int_equal(batch.max_timestamp, 424242);
    assert_true(wire_batch_crc_matches(&batch));
    struct wire_record_reader *reader = wire_record_reader_open(&batch, 1000);
    struct wire_record record;
    while (wire_record_reader_next(reader, &record)) {
        assert_int_equal(record.timestamp_ms, 424242);
    }
    assert_null(wire_record_reader_error(reader));
    wire_record_reader_close(reader);
    wire_batch_set_create_time(buf->data, buf->length_bytes);
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    assert_false(wire_batch_is_log_append_time(&batch));
    assert_true(wire_batch_crc_matches(&batch));
    buf_release(buf);
}

static void a_part_gives_the_head_but_no_data(void **state)
{
    (void)state;
    struct buf *buf = batch_new(3, WIRE_COMPRESSION_NONE);
    struct wire_batch batch;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes - 1));
    assert_int_equal(batch.total_bytes, buf->length_bytes);
    assert_null(batch.data);
    assert_false(wire_batch_crc_matches(&batch));
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(&batch, 1000);
    assert_false(wire_record_reader_next(reader, &record));
    assert_non_null(wire_record_reader_error(reader));
    wire_record_reader_close(reader);
    assert_false(wire_batch_read(&batch, buf->data, WIRE_BATCH_HEAD_BYTES - 1));
    buf_release(buf);
}

struct change {
    const char *what;
    size_t place;
    size_t size;
    int64_t value;
    enum wire_error error;
};

/* Each case changes a valid batch of three records.  The checksum is updated unless the magic is
 * wrong. */
static void every_wrong_head_is_refused(void **state)
{
    (void)state;
    static const struct change changes[] = {
        {"too long", 8, 4, 5000, WIRE_ERROR_INVALID_RECORD},
        {"too short", 8, 4, 48, WIRE_ERROR_CORRUPT_MESSAGE},
        {"negative length", 8, 4, -1, WIRE_ERROR_CORRUPT_MESSAGE},
        {"magic 0", 16, 1, 0, WIRE_ERROR_INVALID_RECORD},
        {"magic 1", 16, 1, 1, WIRE_ERROR_INVALID_RECORD},
        {"magic 3", 16, 1, 3, WIRE_ERROR_CORRUPT_MESSAGE},
        {"compression 5", 21, 2, 5, WIRE_ERROR_UNSUPPORTED_COMPRESSION_TYPE},
        {"compression 7", 21, 2, 7, WIRE_ERROR_UNSUPPORTED_COMPRESSION_TYPE},
        {"control", 21, 2, 32, WIRE_ERROR_INVALID_RECORD},
        {"transactional without producer", 21, 2, 16, WIRE_ERROR_INVALID_RECORD},
        {"last offset", 23, 4, 3, WIRE_ERROR_INVALID_RECORD},
        {"producer without epoch", 43, 8, 9, WIRE_ERROR_INVALID_RECORD},
        {"no records", 57, 4, 0, WIRE_ERROR_INVALID_RECORD},
        {"negative count", 57, 4, -1, WIRE_ERROR_INVALID_RECORD},
        {"huge count", 57, 4, INT32_MAX, WIRE_ERROR_INVALID_RECORD},
        {"fewer than there are", 57, 4, 2, WIRE_ERROR_INVALID_RECORD},
    };
    for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++) {
        struct buf *buf = batch_new(3, WIRE_COMPRESSION_NONE);
        batch_put(buf, changes[i].place, changes[i].size, changes[i].value);
        const char *reason;
        enum wire_error error = validate(buf, &reason);
        if (error != changes[i].error) {
            fail_msg("%s: %s", changes[i].what, wire_error_name(error));
        }
        buf_release(buf);
    }
}

/* A log also holds markers and batches with gaps. */
static void stored_batches_may_have_gaps_but_no_impossible_head(void **state)
{
    (void)state;
    enum { GZIP = WIRE_COMPRESSION_GZIP, TRANSACTIONAL = 16, CONTROL = 32 };
    static const struct {
        int attributes;
        int32_t last_delta;
        int32_t count;
        int64_t producer_id;
        int16_t epoch;
        int32_t sequence;
        const char *reason; /* a part of it; NULL: the batch is valid */
    } cases[] = {
        {0, 2, 3, -1, -1, -1, NULL},
        {0, 9, 3, -1, -1, -1, NULL},
        {GZIP, 9, 3, -1, -1, -1, NULL},
        {TRANSACTIONAL, 9, 3, 7, 0, 0, NULL},
        {0, -1, 3, -1, -1, -1, "last offset"},
        {0, 1, 3, -1, -1, -1, "last offset"},
        {0, 9, -1, -1, -1, -1, "last offset"},
        {TRANSACTIONAL, 9, 3, -1, -1, -1, "lacks the id"},
        {0, 9, 3, 7, -1, 0, "lacks the id"},
        {0, 9, 3, 7, 0, -1, "no sequence"},
        {0, 9, 0, -1, -1, -1, "bytes after"},
        {CONTROL, 2, 3, 7, 0, -1, "control batch"},
        {CONTROL | GZIP, 0, 1, 7, 0, -1, "control batch"},
        {5, 2, 3, -1, -1, -1, "unknown compression"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf *buf = batch_new(3, cases[i].attributes == GZIP ? GZIP : WIRE_COMPRESSION_NONE);
        batch_put(buf, 21, 2, cases[i].attributes);
        batch_put(buf, 23, 4, cases[i].last_delta);
        batch_put(buf, 43, 8, cases[i].producer_id);
        batch_put(buf, 51, 2, cases[i].epoch);
        batch_put(buf, 53, 4, cases[i].sequence);
        batch_put(buf, 57, 4, cases[i].count);
        struct wire_batch batch;
        const char *reason = NULL;
        enum wire_error error =
            wire_batch_validate_stored(&batch, buf->data, buf->length_bytes, &reason);
        assert_true((error == WIRE_ERROR_NONE) == (cases[i].reason == NULL));
        assert_true(cases[i].reason == NULL || strstr(reason, cases[i].reason) != NULL);
        buf_release(buf);
    }
}

/* Returns a batch whose record i has the offset delta first + i * step, each below 8192. */
static struct buf *batch_numbered(int32_t count, int32_t first, int32_t step)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 0);
    for (int32_t i = 0; i < count; i++) {
        const int32_t delta = first + i * step;
        const uint8_t rest[] = {1, 2, (uint8_t)i, 0}; /* no key, a value, no headers */
        wire_write_varint(&writer, delta < 64 ? 7 : 8);
        wire_write_int8(&writer, 0);
        wire_write_varlong(&writer, i % 50);
        wire_write_varint(&writer, delta);
        wire_write_raw(&writer, rest, sizeof rest);
    }
    struct buf *batch = batch_from_body(writer.buf->data, wire_writer_length(&writer), count,
                                        WIRE_COMPRESSION_NONE);
    wire_writer_free(&writer);
    return batch;
}

/* Takes over the reference. */
static struct buf *renumber(struct buf *buf)
{
    struct wire_batch batch;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    struct buf *mended = wire_batch_renumber(&batch);
    assert_ptr_equal(batch.data, mended != NULL ? mended->data : buf->data);
    buf_release(buf);
    return mended;
}

static void renumbering_changes_only_the_offset_deltas(void **state)
{
    (void)state;
    const int32_t cases[][2] = {{0, 0}, {1, 1}, {-1, 0}, {500, 3}, {99, -1}};
    struct buf *right = batch_numbered(100, 0, 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf *mended = renumber(batch_numbered(100, cases[i][0], cases[i][1]));
        assert_non_null(mended);
        assert_int_equal(mended->length_bytes, right->length_bytes);
        assert_memory_equal(mended->data, right->data, right->length_bytes);
        buf_release(mended);
    }
    assert_null(renumber(right));
}

static void renumbering_hides_no_other_fault(void **state)
{
    (void)state;
    /* A position and its byte: the compression, the last offset delta, three lengths of the first
     * record, and the length of its value. */
    const uint8_t cases[][2] = {{22, 1}, {26, 9}, {61, 1}, {61, 4}, {61, 126}, {66, 20}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf *buf = batch_numbered(3, 0, 0);
        batch_put(buf, cases[i][0], 1, cases[i][1]);
        assert_null(renumber(buf));
    }
    struct buf *longer = batch_numbered(3, 0, 0);
    batch_put(longer, 23, 4, 1);
    batch_put(longer, 57, 4, 2);
    assert_null(renumber(longer));
    struct buf *damaged = batch_numbered(3, 0, 0);
    damaged->data[67] ^= 1;
    assert_null(renumber(damaged));
}

static void every_flipped_bit_behind_the_epoch_is_noticed(void **state)
{
    (void)state;
    struct buf *buf = batch_new(2, WIRE_COMPRESSION_NONE);
    for (size_t bit = 16 * 8; bit < buf->length_bytes * 8; bit++) {
        buf->data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        const char *reason;
        assert_int_not_equal(validate(buf, &reason), WIRE_ERROR_NONE);
        buf->data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    const char *reason;
    assert_int_equal(validate(buf, &reason), WIRE_ERROR_NONE);
    buf_release(buf);
}

static void every_truncation_is_refused(void **state)
{
    (void)state;
    struct buf *buf = batch_new(3, WIRE_COMPRESSION_NONE);
    size_t whole = buf->length_bytes;
    for (size_t length = 0; length < whole; length++) {
        buf->length_bytes = length;
        const char *reason;
        assert_int_equal(validate(buf, &reason), WIRE_ERROR_INVALID_RECORD);
    }
    buf_release(buf);
}

static void damaged_records_with_a_right_checksum_are_refused_or_read(void **state)
{
    (void)state;
    struct prng prng;
    prng_init(&prng, 7);
    for (int i = 0; i < 3000; i++) {
        struct buf *buf = batch_new(3, WIRE_COMPRESSION_NONE);
        size_t body = buf->length_bytes - WIRE_BATCH_HEAD_BYTES;
        batch_put(buf, WIRE_BATCH_HEAD_BYTES + prng_below(&prng, body), 1,
                  (int64_t)prng_below(&prng, 256));
        const char *reason;
        enum wire_error error = validate(buf, &reason);
        assert_true(error == WIRE_ERROR_NONE || error == WIRE_ERROR_INVALID_RECORD);
        buf_release(buf);
    }
}

static void record_faults_are_named(void **state)
{
    (void)state;
    static const struct {
        uint8_t record[10];
        size_t length;
        const char *reason;
    } faults[] = {
        {{0x0e, 0, 0, 2, 1, 1, 0, 0}, 8, "a record with an offset outside of its batch"},
        {{0x0c, 0, 0, 0, 3, 1, 0}, 7, "a negative length in a record"},
        {{0x0c, 0, 0, 0, 1, 1, 0x7f}, 7, "a record with more headers than it can hold"},
        {{0x0c, 0, 0, 0, 1, 1, 1}, 7, "a record with more headers than it can hold"},
        {{0x0e, 0, 0, 0, 1, 1, 0, 0}, 8, "a record that is longer than its parts"},
        {{0x10, 0, 0, 0, 1, 1, 0}, 7, "a record is longer than its batch"},
        {{0x0c, 0, 0, 0, 1, 1, 0, 9}, 8, "bytes after the last record"},
        {{0x0c, 0, 0, 0, 1, 0x20, 0}, 7, "the message ends too early"},
    };
    for (size_t i = 0; i < sizeof(faults) / sizeof(faults[0]); i++) {
        struct buf *buf = batch_from_body(faults[i].record, faults[i].length, 1, 0);
        const char *reason;
        assert_int_equal(validate(buf, &reason), WIRE_ERROR_INVALID_RECORD);
        assert_string_equal(reason, faults[i].reason);
        buf_release(buf);
    }
}

static void impossible_lengths_are_not_read(void **state)
{
    (void)state;
    static const uint8_t bodies[][7] = {
        {0x0b, 0, 0, 0, 1, 1, 0},                /* below 0 */
        {0xfe, 0xff, 0xff, 0xff, 0x0f, 0, 0},    /* more than the batch has */
        {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0}, /* without an end */
    };
    for (size_t i = 0; i < sizeof(bodies) / sizeof(bodies[0]); i++) {
        struct buf *buf = batch_from_body(bodies[i], sizeof(bodies[i]), 1, WIRE_COMPRESSION_NONE);
        struct wire_batch batch;
        assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
        struct wire_record_reader *reader = wire_record_reader_open(&batch, 1000);
        struct wire_record record;
        assert_false(wire_record_reader_next(reader, &record));
        assert_string_equal(wire_record_reader_error(reader), "a record with an impossible length");
        wire_record_reader_close(reader);
        buf_release(buf);
    }
    wire_record_reader_close(NULL);
}

static void offsets_must_count_up_without_a_gap(void **state)
{
    (void)state;
    const uint8_t twice[] = {0x0c, 0, 0, 0, 1, 1, 0, 0x0c, 0, 0, 0, 1, 1, 0};
    const uint8_t swapped[] = {0x0c, 0, 0, 2, 1, 1, 0, 0x0c, 0, 0, 0, 1, 1, 0};
    const uint8_t good[] = {0x0c, 0, 0, 0, 1, 1, 0, 0x0c, 0, 0, 2, 1, 1, 0};
    const char *reason;
    struct buf *buf = batch_from_body(twice, sizeof(twice), 2, WIRE_COMPRESSION_NONE);
    assert_int_equal(validate(buf, &reason), WIRE_ERROR_INVALID_RECORD);
    assert_string_equal(reason, "the offsets of the records leave a gap");
    buf_release(buf);
    buf = batch_from_body(swapped, sizeof(swapped), 2, WIRE_COMPRESSION_NONE);
    assert_int_equal(validate(buf, &reason), WIRE_ERROR_INVALID_RECORD);
    buf_release(buf);
    buf = batch_from_body(good, sizeof(good), 2, WIRE_COMPRESSION_NONE);
    assert_int_equal(validate(buf, &reason), WIRE_ERROR_NONE);
    buf_release(buf);
}

/* ---- The quick check against the plain reader ---- */

/* Writes the number, sometimes a wrong one, and sometimes in a longer form than needed. */
static void write_any_number(struct wire_writer *writer, struct prng *prng, int64_t number)
{
    number += prng_below(prng, 60) == 0 ? (int64_t)prng_below(prng, 5) - 2 : 0;
    wire_write_varlong(writer, prng_below(prng, 200) == 0 ? ~number : number);
    for (uint64_t i = prng_below(prng, 30) == 0 ? prng_below(prng, 7) : 0; i > 0; i--) {
        writer->buf->data[wire_writer_length(writer) - 1] |= 0x80;
        wire_write_int8(writer, 0);
    }
}

static void write_any_record(struct wire_writer *body, struct prng *prng, int32_t offset_delta)
{
    static const uint8_t zeroes[9000];
    struct wire_writer record;
    wire_writer_init(&record, 0);
    wire_write_int8(&record, (int8_t)prng_next(prng));
    write_any_number(&record, prng, (int64_t)prng_next(prng) >> (24 + prng_below(prng, 40)));
    write_any_number(&record, prng, offset_delta);
    int64_t header_count = (int64_t)prng_below(prng, 3);
    for (int64_t part = 0; part < 2 + 2 * header_count; part++) {
        int64_t length =
            (int64_t)prng_below(prng, prng_below(prng, 20) == 0 ? sizeof zeroes : 9) - 1;
        write_any_number(&record, prng, length);
        wire_write_raw(&record, zeroes, length > 0 ? (size_t)length : 0);
        if (part == 1) {
            write_any_number(&record, prng, header_count);
        }
    }
    write_any_number(body, prng, (int64_t)wire_writer_length(&record));
    wire_write_raw(body, record.buf->data, wire_writer_length(&record));
    wire_writer_free(&record);
}

static bool plain_reader_takes(const struct buf *buf)
{
    struct wire_batch batch;
    struct wire_record record;
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    struct wire_record_reader *reader = wire_record_reader_open(&batch, 0);
    while (wire_record_reader_next(reader, &record)) {
    }
    bool is_taken = wire_record_reader_error(reader) == NULL;
    wire_record_reader_close(reader);
    return is_taken;
}

static void the_check_takes_exactly_what_the_plain_reader_takes(void **state)
{
    (void)state;
    enum { ROUNDS = 100000 };
    struct prng prng;
    prng_init(&prng, 1);
    uint32_t taken = 0;
    for (uint32_t round = 0; round < ROUNDS; round++) {
        struct wire_writer body;
        wire_writer_init(&body, 0);
        int32_t count = 1 + (int32_t)prng_below(&prng, 3);
        for (int32_t i = 0; i < count; i++) {
            write_any_record(&body, &prng, i);
        }
        size_t length = wire_writer_length(&body);
        if (round % 4 == 0) {
            uint8_t byte = (uint8_t)prng_next(&prng);
            body.buf->data[prng_below(&prng, length)] = byte;
        }
        length -= round % 16 == 1 ? prng_below(&prng, length) : 0;
        struct buf *buf = batch_from_body(body.buf->data, length, count, WIRE_COMPRESSION_NONE);
        const char *reason;
        bool is_taken = validate(buf, &reason) == WIRE_ERROR_NONE;
        assert_int_equal(is_taken, plain_reader_takes(buf));
        taken += is_taken;
        buf_release(buf);
        wire_writer_free(&body);
    }
    assert_in_range(taken, ROUNDS / 4, ROUNDS * 3 / 4);
}

static void ordinary_records_need_no_plain_reader(void **state)
{
    (void)state;
    struct buf *buf = batch_new_sized(10000, WIRE_COMPRESSION_NONE, 100);
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, buf->data + WIRE_BATCH_HEAD_BYTES,
                     buf->length_bytes - WIRE_BATCH_HEAD_BYTES, NULL);
    struct wire_record_summary summary = wire_record_summary_new(NULL);
    assert_int_equal(wire_records_skip_valid(&cursor, 0, 10000, 0, &summary), 10000);
    assert_int_equal(wire_remaining(&cursor), 0);
    buf_release(buf);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_built_batch_is_valid_and_read_back),
        cmocka_unit_test(records_are_written_one_after_another),
        cmocka_unit_test(a_written_batch_names_its_producer),
        cmocka_unit_test(nulls_are_kept),
        cmocka_unit_test(bytes_of_a_batch_known_from_elsewhere),
        cmocka_unit_test(stamping_does_not_touch_the_checksum),
        cmocka_unit_test(append_time_mends_the_checksum),
        cmocka_unit_test(a_part_gives_the_head_but_no_data),
        cmocka_unit_test(every_wrong_head_is_refused),
        cmocka_unit_test(stored_batches_may_have_gaps_but_no_impossible_head),
        cmocka_unit_test(renumbering_changes_only_the_offset_deltas),
        cmocka_unit_test(renumbering_hides_no_other_fault),
        cmocka_unit_test(every_flipped_bit_behind_the_epoch_is_noticed),
        cmocka_unit_test(every_truncation_is_refused),
        cmocka_unit_test(damaged_records_with_a_right_checksum_are_refused_or_read),
        cmocka_unit_test(record_faults_are_named),
        cmocka_unit_test(impossible_lengths_are_not_read),
        cmocka_unit_test(offsets_must_count_up_without_a_gap),
        cmocka_unit_test(the_check_takes_exactly_what_the_plain_reader_takes),
        cmocka_unit_test(ordinary_records_need_no_plain_reader),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
