/* SPDX-License-Identifier: Apache-2.0
 *
 * test_fetch_records.c -- reads every short sequence of records, fillers and empty heads as a
 * consumer does: from each offset, from memory and from files, with and without the page cache.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include "base/memory.h"
#include "log/state.h"
#include "wire/batch.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define BATCHES 6
#define LARGE_BYTES (100u << 10)

/* A log is described by a letter for each batch, which has one offset: r with a record, R with a
 * large record, f a filler, h the empty head of a producer. */
static struct buf *batch_of(char letter, uint64_t offset)
{
    if (letter == 'f') {
        return wire_batch_filler((int64_t)offset, 0, 1);
    }
    struct buf *full = fixture_batch(offset, 1, 1, letter == 'R' ? LARGE_BYTES : 20, 1000, offset);
    if (letter != 'h') {
        return full;
    }
    struct wire_batch head;
    memset(full->data + 43, 0, 8); /* the producer id */
    assert_true(wire_batch_read(&head, full->data, full->length_bytes));
    struct buf *empty = wire_batch_empty(&head);
    buf_release(full);
    return empty;
}

static void write_log(const char *letters, const struct log_options *options)
{
    fake_reset();
    assert_int_equal(fixture_open(options), 0);
    fixture_append_term(fixture.log, 1);
    for (uint64_t offset = 0; letters[offset] != '\0'; offset++) {
        struct buf *buf = batch_of(letters[offset], offset);
        const struct log_entry entry = {.first_index = offset + 2,
                                        .last_index = offset + 2,
                                        .term = 1,
                                        .kind = LOG_ENTRY_BATCH,
                                        .payload = {buf, buf->data, buf->length_bytes}};
        log_append_batch(fixture.log, &entry);
        buf_release(buf);
    }
}

static void reopen(const struct log_options *options)
{
    assert_int_equal(fixture_submit(1), 0);
    fixture_close();
    assert_int_equal(fixture_open(options), 0);
}

static void resumed(struct log_wait *wait)
{
    (void)wait;
}

static void fetch(uint64_t offset, uint64_t bytes_max, bool is_cold, struct log_fetched *fetched)
{
    struct log_wait wait = {.resume = resumed};
    int result = -EAGAIN;
    while (result == -EAGAIN) {
        fake_page_cache(is_cold);
        result = log_fetch_records(fixture.log, offset, log_next_offset(fixture.log), bytes_max,
                                   fetched, &wait);
        fake_run();
    }
    assert_int_equal(result, 0);
}

static uint8_t *bytes_of(const struct log_fetched *fetched)
{
    uint8_t *bytes = memory_allocate(fetched->length_bytes);
    size_t length = 0;
    if (fetched->file != NULL) {
        assert_int_equal(
            io_file_read(fetched->file, fetched->position, bytes, fetched->length_bytes, &length),
            0);
    }
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        memcpy(bytes + length, fetched->slices[i].data, fetched->slices[i].length_bytes);
        length += fetched->slices[i].length_bytes;
    }
    assert_int_equal(length, fetched->length_bytes);
    return bytes;
}

/* Checks and releases a response to a fetch at the offset.  Returns the next offset. */
static uint64_t consume(const char *letters, uint64_t offset, struct log_fetched *fetched)
{
    uint8_t *bytes = bytes_of(fetched);
    bool must_have_records = strpbrk(letters + offset, "rR") != NULL;
    struct wire_batch batch;
    for (size_t at = 0; at < fetched->length_bytes; at += batch.total_bytes) {
        assert_true(wire_batch_read(&batch, bytes + at, fetched->length_bytes - at));
        assert_true(wire_batch_crc_matches(&batch));
        assert_in_range(batch.base_offset, offset, offset + strcspn(letters + offset, "rR"));
        assert_true(batch.record_count > 0 || !must_have_records);
        assert_true(at == 0 || (uint64_t)batch.base_offset == offset);
        must_have_records = batch.record_count == 0;
        assert_true(!must_have_records ||
                    strcspn(letters + batch.base_offset, "rR") > (size_t)batch.last_offset_delta);
        offset = log_scan_end_offset(&batch);
    }
    assert_true(fetched->length_bytes > 0);
    assert_int_equal(fetched->end_offset, offset);
    memory_free(bytes);
    log_fetched_release(fetched);
    return offset;
}

static void read_from_every_offset(const char *letters, bool is_cold)
{
    static const uint64_t sizes[] = {1, 250, 1 << 20};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        for (uint64_t offset = 0; letters[offset] != '\0'; offset++) {
            struct log_fetched fetched;
            fetch(offset, sizes[i], is_cold, &fetched);
            assert_true(consume(letters, offset, &fetched) > offset);
        }
    }
}

static void every_sequence_of_batches_can_be_read(void **state)
{
    (void)state;
    static const uint64_t segment_sizes[] = {200, 1 << 20};
    uint32_t count = 1;
    for (int i = 0; i < BATCHES; i++) {
        count *= 3;
    }
    for (uint32_t number = 0; number < 2 * count; number++) {
        const struct log_options options = {.segment_bytes = segment_sizes[number / count],
                                            .segment_ms = UINT32_MAX,
                                            .index_interval_bytes = 300};
        char letters[BATCHES + 1] = "";
        for (uint32_t i = 0, rest = number; i < BATCHES; i++, rest /= 3) {
            letters[i] = "rfh"[rest % 3];
        }
        write_log(letters, &options);
        read_from_every_offset(letters, false);
        for (int is_cold = 0; is_cold < 2; is_cold++) {
            reopen(&options);
            read_from_every_offset(letters, is_cold);
        }
        fixture_close();
    }
}

static void only_short_responses_with_runs_are_copied(void **state)
{
    (void)state;
    static const struct {
        const char *letters;
        bool is_copied;
        uint64_t end_offset;
    } cases[] = {
        {"rrrr", false, 4},   {"rfrhr", false, 5}, {"fhfrr", false, 5},  {"rfhrhhfr", true, 8},
        {"RRRfhr", false, 4}, {"RfhRRr", true, 4}, {"rfhRRRr", true, 5}, {"ffRRRfh", false, 6},
    };
    const struct log_options options = {
        .segment_bytes = 1 << 20, .segment_ms = UINT32_MAX, .index_interval_bytes = 4096};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct log_fetched fetched;
        write_log(cases[i].letters, &options);
        reopen(&options);
        fetch(0, 1 << 20, false, &fetched);
        assert_int_equal(fetched.file == NULL, cases[i].is_copied);
        assert_int_equal(consume(cases[i].letters, 0, &fetched), cases[i].end_offset);
        fixture_close();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_sequence_of_batches_can_be_read),
        cmocka_unit_test(only_short_responses_with_runs_are_copied),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
