/* SPDX-License-Identifier: Apache-2.0
 *
 * test_messages.c -- tests every message in every version: decoding returns what was encoded.  A
 * truncated or damaged message is refused or read within its bytes, in limited memory.
 */
#include "unit/wire/samples.h"

#include "base/memory.h"
#include "wire/broker_profile.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define ROUNDS 24
#define DAMAGED_FORMS 40
#define SOURCE_BYTES_MAX (1u << 20)

/* Returns the memory limit for decoding a frame of this size. */
static size_t arena_limit(size_t frame_bytes)
{
    return 8 * frame_bytes + 65536;
}

/* Returns an exact copy, which lets the sanitizer see a read beyond the end. */
static uint8_t *exact_copy(const uint8_t *data, size_t length)
{
    uint8_t *copy = malloc(length > 0 ? length : 1);
    assert_non_null(copy);
    memcpy(copy, data, length);
    return copy;
}

/* Decodes exactly these bytes.  Returns true when they are a whole message. */
static bool decode(const struct sample *sample, int16_t version, void *message, const uint8_t *data,
                   size_t length, struct arena *arena)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, data, length, arena);
    bool whole = sample->decode(message, version, &cursor) && wire_expect_end(&cursor);
    assert_true(whole == (cursor.error == NULL));
    return whole;
}

static void check_round_trip(const struct sample *sample, int16_t version, const void *message,
                             const struct wire_writer *writer)
{
    void *copy = memory_allocate(sample->bytes);
    struct arena arena;
    arena_init(&arena, arena_limit(writer->buf->length_bytes));
    bool whole =
        decode(sample, version, copy, writer->buf->data, writer->buf->length_bytes, &arena);
    if (!whole || !sample->equal(message, copy)) {
        fail_msg("%s version %d does not survive", sample->name, version);
    }
    struct wire_writer again;
    wire_writer_init(&again, 0);
    sample->encode(copy, version, &again);
    assert_int_equal(again.buf->length_bytes, writer->buf->length_bytes);
    assert_memory_equal(again.buf->data, writer->buf->data, again.buf->length_bytes);
    wire_writer_free(&again);
    arena_free(&arena);
    memory_free(copy);
}

static void check_truncations(const struct sample *sample, int16_t version,
                              const struct wire_writer *writer)
{
    void *copy = memory_allocate(sample->bytes);
    for (size_t length = 0; length < writer->buf->length_bytes; length++) {
        uint8_t *part = exact_copy(writer->buf->data, length);
        struct arena arena;
        arena_init(&arena, arena_limit(length));
        if (decode(sample, version, copy, part, length, &arena)) {
            fail_msg("%s version %d: %zu of %zu bytes pass for the whole", sample->name, version,
                     length, writer->buf->length_bytes);
        }
        arena_free(&arena);
        free(part);
    }
    memory_free(copy);
}

static void check_damage(const struct sample *sample, int16_t version,
                         const struct wire_writer *writer, struct sample_source *source)
{
    const size_t length = writer->buf->length_bytes;
    void *copy = memory_allocate(sample->bytes);
    for (int form = 0; form < DAMAGED_FORMS && length > 0; form++) {
        uint8_t *damaged = exact_copy(writer->buf->data, length);
        for (uint64_t i = prng_below(&source->prng, 4); i < 4; i++) {
            damaged[prng_below(&source->prng, length)] = (uint8_t)sample_int16(source);
        }
        struct arena arena;
        arena_init(&arena, arena_limit(length));
        decode(sample, version, copy, damaged, length, &arena);
        assert_true(arena.used_bytes <= arena_limit(length));
        arena_free(&arena);
        free(damaged);
    }
    memory_free(copy);
}

/* Returns a writer that has only counted the message. */
static struct wire_writer measure(const struct sample *sample, int16_t version, const void *message,
                                  size_t counted_bytes_max)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 0);
    writer.buf->length_bytes = writer.buf->capacity_bytes;
    wire_writer_limit(&writer, writer.buf->capacity_bytes, counted_bytes_max);
    sample->encode(message, version, &writer);
    buf_release(writer.buf);
    return writer;
}

/* The count never falls short of the message, wherever the encoder gives up. */
static void check_measure(const struct sample *sample, int16_t version, const void *message,
                          size_t length)
{
    struct wire_writer whole = measure(sample, version, message, SIZE_MAX);
    assert_in_range(whole.counted_bytes, length, 3 * length);
    for (size_t counted_bytes_max = 0; counted_bytes_max < length; counted_bytes_max++) {
        struct wire_writer part = measure(sample, version, message, counted_bytes_max);
        assert_true(wire_writer_gave_up(&part));
    }
}

static void check_version(const struct sample *sample, int16_t version, uint64_t seed)
{
    struct sample_source source;
    prng_init(&source.prng, seed);
    arena_init(&source.arena, SOURCE_BYTES_MAX);
    void *message = memory_allocate(sample->bytes);
    sample->fill(message, version, &source);
    struct wire_writer writer;
    wire_writer_init(&writer, 0);
    sample->encode(message, version, &writer);
    check_round_trip(sample, version, message, &writer);
    if (seed % 4 == 0) {
        check_truncations(sample, version, &writer);
        check_measure(sample, version, message, wire_writer_length(&writer));
    }
    check_damage(sample, version, &writer, &source);
    wire_writer_free(&writer);
    memory_free(message);
    arena_free(&source.arena);
}

static void every_message_in_every_version(void **state)
{
    (void)state;
    assert_true(sample_count >= 28);
    for (size_t i = 0; i < sample_count; i++) {
        for (int16_t version = samples[i].version_min; version <= samples[i].version_max;
             version++) {
            for (uint64_t seed = 0; seed < ROUNDS; seed++) {
                check_version(&samples[i], version, seed);
            }
        }
    }
}

/* Earlier releases read every profile as version 0. */
static void the_first_version_of_a_profile_skips_later_fields(void **state)
{
    (void)state;
    struct broker_profile_record profile;
    struct wire_writer writer;
    struct wire_cursor cursor;
    struct arena arena;
    broker_profile_record_init(&profile);
    profile.admin_port = 9644;
    profile.generation = 7;
    profile.caller_generation = 8;
    profile.founding = 3;
    profile.founding_id = profile.founder_directory = uuid_from_random(1, 2);
    profile.knows_caller = profile.is_sole_controller = profile.is_id_chosen = true;
    wire_writer_init(&writer, 0);
    broker_profile_record_encode(&profile, BROKER_PROFILE_VERSION_MAX, &writer);
    arena_init(&arena, arena_limit(0));
    wire_cursor_init(&cursor, writer.buf->data, wire_writer_length(&writer), &arena);
    assert_true(broker_profile_record_decode(&profile, 0, &cursor) && wire_expect_end(&cursor));
    assert_true(profile.admin_port == 9644 && profile.generation == -1 && profile.founding == 0);
    arena_free(&arena);
    wire_writer_free(&writer);
}

static void versions_outside_the_range_are_refused(void **state)
{
    (void)state;
    const uint8_t zeros[256] = {0};
    for (size_t i = 0; i < sample_count; i++) {
        void *message = memory_allocate(samples[i].bytes);
        struct arena arena;
        arena_init(&arena, arena_limit(sizeof(zeros)));
        assert_false(decode(&samples[i], (int16_t)(samples[i].version_max + 1), message, zeros,
                            sizeof(zeros), &arena));
        assert_false(decode(&samples[i], (int16_t)(samples[i].version_min - 1), message, zeros,
                            sizeof(zeros), &arena));
        arena_free(&arena);
        memory_free(message);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_message_in_every_version),
        cmocka_unit_test(the_first_version_of_a_profile_skips_later_fields),
        cmocka_unit_test(versions_outside_the_range_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
