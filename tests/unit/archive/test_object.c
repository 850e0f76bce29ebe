/* SPDX-License-Identifier: Apache-2.0
 *
 * test_object.c -- tests the format of objects and their keys.
 */
#include "archive/key.h"
#include "archive/object.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define BATCH_BYTES ((size_t)73) /* of those that add() makes */

struct sample {
    struct archive_writer writer;
    struct archive_object object;
    uint8_t bytes[2048];
    size_t length;
};

static const char *add(struct sample *sample, int64_t offset, int32_t term, int64_t timestamp_ms)
{
    struct buf *batch = wire_batch_build(NULL, -1, "value", 5, timestamp_ms);
    assert_int_equal(batch->length_bytes, BATCH_BYTES);
    wire_batch_stamp(batch->data, offset, term);
    uint8_t *place = memcpy(sample->bytes + sample->length, batch->data, BATCH_BYTES);
    sample->length += BATCH_BYTES;
    buf_release(batch);
    return archive_writer_add(&sample->writer, place, BATCH_BYTES);
}

static void finish(struct sample *sample, int64_t end_offset)
{
    struct buf *trailer =
        archive_writer_finish(&sample->writer, end_offset, 7, 99, &sample->object);
    memcpy(sample->bytes + sample->length, trailer->data, trailer->length_bytes);
    sample->length += trailer->length_bytes;
    buf_release(trailer);
    archive_writer_free(&sample->writer);
}

/* Offsets 10 to 29 with gaps at both ends and between, in three chunks and two terms. */
static void make(struct sample *sample)
{
    sample->length = 0;
    archive_writer_init(&sample->writer, 10, 2 * BATCH_BYTES);
    assert_null(add(sample, 11, 3, 500));
    assert_null(add(sample, 12, 3, 400));
    assert_null(add(sample, 20, 5, 900));
    assert_null(add(sample, 21, 5, 100));
    assert_null(add(sample, 25, 5, 200));
    archive_writer_add_transaction(&sample->writer, (struct archive_transaction){1, 4, 12});
    archive_writer_add_transaction(&sample->writer, (struct archive_transaction){2, 21, 34});
    finish(sample, 30);
}

static void a_trailer_describes_batches_with_gaps(void **state)
{
    (void)state;
    struct sample sample;
    struct archive_trailer trailer;
    make(&sample);
    assert_int_equal(sample.object.max_timestamp_ms, 900);
    assert_null(archive_object_check(&sample.object, sample.bytes, sample.length));
    assert_null(archive_trailer_decode(&trailer, &sample.object, sample.bytes + 5 * BATCH_BYTES,
                                       sample.object.trailer_bytes));
    assert_int_equal(trailer.chunk_count, 3);
    assert_int_equal(trailer.chunks[0].max_timestamp_ms, 500);
    assert_int_equal(trailer.chunks[2].position, 4 * BATCH_BYTES);
    assert_int_equal(trailer.term_count, 2);
    assert_true(trailer.terms[0].offset == 10 && trailer.terms[0].term == 3);
    assert_true(trailer.terms[1].offset == 20 && trailer.terms[1].term == 5);
    assert_int_equal(trailer.transaction_count, 2);
    assert_int_equal(trailer.transactions[0].first_offset, 4);
    assert_int_equal(trailer.transactions[1].marker_offset, 34);
    static const int64_t chunk_of[][2] = {{10, 0}, {12, 0}, {13, 1}, {22, 2}, {25, 2}, {26, 3}};
    for (size_t i = 0; i < sizeof chunk_of / sizeof *chunk_of; i++) {
        assert_int_equal(archive_trailer_find(&trailer, chunk_of[i][0]), chunk_of[i][1]);
    }
    archive_trailer_free(&trailer);
}

static void a_range_may_have_no_batch(void **state)
{
    (void)state;
    struct sample sample = {0};
    archive_writer_init(&sample.writer, 5, ARCHIVE_CHUNK_BYTES);
    finish(&sample, 9);
    assert_int_equal(sample.object.max_timestamp_ms, -1);
    assert_null(archive_object_check(&sample.object, sample.bytes, sample.length));
}

static void every_changed_bit_and_every_cut_is_noticed(void **state)
{
    (void)state;
    struct sample sample;
    make(&sample);
    for (size_t at = 0; at < sample.length; at++) {
        assert_non_null(archive_object_check(&sample.object, sample.bytes, at));
        for (int bit = 0; bit < 8; bit++) {
            sample.bytes[at] ^= (uint8_t)(1 << bit);
            assert_non_null(archive_object_check(&sample.object, sample.bytes, sample.length));
            sample.bytes[at] ^= (uint8_t)(1 << bit);
        }
    }
}

static void the_writer_refuses_wrong_batches(void **state)
{
    (void)state;
    struct sample sample = {0};
    archive_writer_init(&sample.writer, 10, ARCHIVE_CHUNK_BYTES);
    assert_string_equal(add(&sample, 9, 1, 0), "a batch lies before the range of the object");
    assert_null(add(&sample, 10, 1, 0));
    assert_string_equal(add(&sample, 10, 1, 0), "the offsets of the batches do not ascend");
    assert_string_equal(archive_writer_add(&sample.writer, sample.bytes, BATCH_BYTES - 1),
                        "a batch is incomplete");
    sample.bytes[BATCH_BYTES - 2] ^= 1;
    assert_string_equal(archive_writer_add(&sample.writer, sample.bytes, BATCH_BYTES),
                        "the checksum of a batch is wrong");
    archive_writer_free(&sample.writer);
}

static void a_description_survives_encoding(void **state)
{
    (void)state;
    struct sample sample;
    struct wire_writer writer;
    struct wire_cursor cursor;
    make(&sample);
    wire_writer_init(&writer, 0);
    archive_object_encode(&sample.object, &writer);
    wire_cursor_init(&cursor, writer.buf->data, ARCHIVE_OBJECT_ENCODED_BYTES, NULL);
    struct archive_object object = archive_object_decode(&cursor);
    assert_true(wire_expect_end(&cursor));
    assert_memory_equal(&object, &sample.object, ARCHIVE_OBJECT_ENCODED_BYTES);
    wire_writer_free(&writer);
}

static void only_exact_keys_are_parsed(void **state)
{
    (void)state;
    const struct archive_folder folder = {{{0xab, [15] = 1}}, ARCHIVE_AREA_TIERED, {{2}}, 1001};
    const struct archive_object object = {
        .first_offset = 5, .end_offset = 9, .term = 3, .nonce = 255};
    struct archive_folder found_folder;
    struct archive_object found;
    char key[ARCHIVE_KEY_BYTES];
    char again[ARCHIVE_KEY_BYTES];
    assert_string_equal(archive_key(key, &folder, &object),
                        "ab000000000000000000000000000001/tiered/02000000000000000000000000000000/"
                        "1001/00000000000000000005-00000000000000000009-3-00000000000000ff");
    assert_true(archive_key_parse(key, &found_folder, &found));
    assert_string_equal(archive_key(again, &found_folder, &found), key);
    for (size_t at = strlen(key); at-- > 0;) {
        again[at] = '\0';
        assert_false(archive_key_parse(again, &found_folder, &found));
        char kept = key[at];
        key[at] = '_';
        assert_false(archive_key_parse(key, &found_folder, &found));
        key[at] = kept;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trailer_describes_batches_with_gaps),
        cmocka_unit_test(a_range_may_have_no_batch),
        cmocka_unit_test(every_changed_bit_and_every_cut_is_noticed),
        cmocka_unit_test(the_writer_refuses_wrong_batches),
        cmocka_unit_test(a_description_survives_encoding),
        cmocka_unit_test(only_exact_keys_are_parsed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
