/* SPDX-License-Identifier: Apache-2.0
 *
 * test_damage.c -- torn writes are repaired, damage is refused, caches are rebuilt, and a failed
 * disk is final.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include "base/list.h"
#include "base/memory.h"
#include "base/trace.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define FIRST FIXTURE_DIRECTORY "/00000000000000000000.log"
#define CONTROL_LOG FIXTURE_DIRECTORY "/epochs"

static const struct log_options options = {
    .segment_bytes = 2000, .segment_ms = 60000, .index_interval_bytes = 300};

/* Leaves the log as a crash does: no checkpoint at its end. */
static void crash(void)
{
    fake_run();
    fake_fail(-EIO);
    assert_int_equal(fixture_submit(0), -EIO);
    struct prng prng;
    prng_init(&prng, 1);
    fake_cut_power(&prng);
    fixture_close();
}

static void make(uint32_t batches)
{
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    assert_int_equal(fixture_submit(1), 0);
    for (uint32_t i = 0; i < batches; i++) {
        fixture_append_batch(fixture.log, 1, 2, 100, 1000 + i, i);
        assert_int_equal(fixture_submit(0), 0);
    }
    fixture_append_batch(fixture.log, 1, 1, 100, 5000,
                         77); /* taken by the failing submit of crash() */
    crash();
}

static void test_torn_segment(void **state)
{
    (void)state;
    make(4);
    size_t size;
    uint8_t *copy = memory_allocate(1000);
    memcpy(copy, fake_file(FIRST, &size), 4 * FIXTURE_BATCH_BYTES);
    for (size_t length = 3 * FIXTURE_BATCH_BYTES; length < 4 * FIXTURE_BATCH_BYTES; length++) {
        for (int zeroed = 0; zeroed < 2; zeroed++) {
            uint8_t torn[1000] = {0};
            memcpy(torn, copy, length);
            fake_file_put(FIRST, torn, zeroed ? 700 : length);
            assert_int_equal(fixture_open(&options), 0);
            assert_int_equal(fixture.found.end_offset, 6);
            assert_int_equal(fixture.found.tail_was_cut,
                             zeroed || length > 3 * FIXTURE_BATCH_BYTES);
            fixture_kill();
        }
    }
    memory_free(copy);
    fake_reset();
}

static void test_bit_flip_in_the_middle(void **state)
{
    (void)state;
    make(4);
    size_t size;
    uint8_t *data = fake_file(FIRST, &size);
    for (size_t at = 0; at < 3 * FIXTURE_BATCH_BYTES; at++) {
        data[at] ^= 0x10;
        uint8_t before = data[at];
        int result = fixture_open(&options);
        assert_int_equal(result, -EBADMSG);
        assert_non_null(strstr(fixture.error, "00000000000000000000.log"));
        assert_int_equal(data[at], before);
        data[at] ^= 0x10;
    }
    assert_int_equal(fixture_open(&options), 0);
    fixture_close();
    fake_reset();
}

/* A replica that cannot read the end of its log may follow a leader with a shorter one.  The
 * truncation removes the damaged batch, whichever byte is wrong and whether or not the index has
 * it. */
static void test_a_damaged_end_can_be_truncated(void **state)
{
    (void)state;
    for (size_t kept = 2; kept < 4; kept++) {
        for (size_t at = kept * FIXTURE_BATCH_BYTES; at < (kept + 1) * FIXTURE_BATCH_BYTES; at++) {
            make(5);
            assert_int_equal(fixture_open(&options), 0);
            size_t size;
            fake_file(FIRST, &size)[at] ^= 0x10;
            log_truncate(fixture.log, log_first_index(fixture.log) + 1 + 2 * kept);
            assert_int_equal(log_next_offset(fixture.log), 2 * kept);
            fixture_append_term(fixture.log, 2);
            fixture_append_batch(fixture.log, 2, 2, 100, 2000, 8);
            assert_int_equal(fixture_submit(2), 0);
            fixture_close();
            assert_int_equal(fixture_open(&options), 0);
            assert_int_equal(fixture.found.end_offset, 2 * kept + 2);
            assert_int_equal(fixture.found.term, 2);
            fixture_close();
        }
    }
    fake_reset();
}

static void found(struct log_find_time *find, int result, struct buf_slice batch)
{
    (void)find;
    (void)result;
    (void)batch;
}

static void find_time_from(int64_t timestamp_ms)
{
    struct log_find_time find = {
        .timestamp_ms = timestamp_ms, .limit_offset = log_next_offset(fixture.log), .done = found};
    log_find_time(fixture.log, &find);
    fake_run();
}

/* The batch before the cut is damaged, and its head may name any offset.  The log still ends at the
 * cut, and can be searched.  log_check_truncation() tells beforehand whether the stream fails. */
static void test_damage_before_a_truncation(void **state)
{
    (void)state;
    struct log_options coarse = options;
    coarse.index_interval_bytes = 4096; /* the search passes the damaged batch */
    size_t failures = 0;
    for (size_t at = 2 * FIXTURE_BATCH_BYTES; at < 3 * FIXTURE_BATCH_BYTES; at++) {
        fake_reset();
        assert_int_equal(fixture_open(&coarse), 0);
        fixture_append_term(fixture.log, 1);
        fixture_append_batches(1, 5);
        assert_int_equal(fixture_submit(1), 0);
        fixture_close();
        assert_int_equal(fixture_open(&coarse), 0);
        size_t size;
        fake_file(FIRST, &size)[at] ^= 0x10;
        uint64_t from_index = log_first_index(fixture.log) + 1 + 2 * 3;
        int predicted = log_check_truncation(fixture.log, from_index);
        log_truncate(fixture.log, from_index);
        assert_int_equal(log_next_offset(fixture.log), 2 * 3);
        find_time_from(1000);
        assert_int_equal(fixture_submit(2), predicted);
        failures += predicted == -EBADMSG;
        fixture_close();
    }
    assert_true(failures > 0);
    fake_reset();
}

struct reading {
    struct log_read read;
    int result; /* 1: not yet */
    size_t count;
};

static void read_done(struct log_read *read, int result, const struct log_entry *entries,
                      size_t count)
{
    struct reading *reading = container_of(read, struct reading, read);
    (void)entries;
    reading->result = result;
    reading->count = count;
}

/* Reads the batches from the given one on. */
static struct reading read_from_batch(uint64_t batch)
{
    struct reading reading = {.read = {.after_index = log_first_index(fixture.log) + 2 * batch,
                                       .last_index = log_last_index(fixture.log),
                                       .bytes_max = 10000,
                                       .done = read_done},
                              .result = 1};
    log_read(fixture.log, &reading.read);
    fake_run();
    return reading;
}

/* The term of a batch is not covered by its checksum, but no damaged term leaves the log. */
static void test_nothing_damaged_is_read(void **state)
{
    (void)state;
    make(5);
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(read_from_batch(2).count, 3);
    for (size_t at = 2 * FIXTURE_BATCH_BYTES; at < 3 * FIXTURE_BATCH_BYTES; at++) {
        for (uint8_t bit = 1; bit != 0; bit = (uint8_t)(bit << 1)) {
            size_t size;
            fake_file(FIRST, &size)[at] ^= bit;
            struct reading before = read_from_batch(1);
            assert_int_equal(before.result, 0);
            assert_int_equal(before.count, 1);
            assert_int_equal(read_from_batch(2).result, -EBADMSG);
            fake_file(FIRST, &size)[at] ^= bit;
        }
    }
    assert_int_equal(read_from_batch(2).count, 3);
    fixture_close();
    fake_reset();
}

static void count_line(enum trace_level level, const char *line, void *context)
{
    (void)level;
    (void)line;
    (*(int *)context)++;
}

static void test_a_read_that_keeps_failing_is_logged_once(void **state)
{
    (void)state;
    make(5);
    assert_int_equal(fixture_open(&options), 0);
    size_t size;
    fake_file(FIRST, &size)[3 * FIXTURE_BATCH_BYTES - 1] ^= 1;
    int lines = 0;
    trace_install(count_line, &lines, TRACE_ERROR);
    assert_int_equal(read_from_batch(2).result, -EBADMSG);
    assert_int_equal(read_from_batch(2).result, -EBADMSG);
    trace_install(NULL, NULL, TRACE_INFO);
    assert_int_equal(lines, 1);
    fixture_close();
    fake_reset();
}

/* Writes 12 records and, after a membership if wanted, a batch of 5 records.  The last batch names
 * offset 8 instead of 12, and no later batch shows the fault. */
static void make_early_last_batch(bool has_membership, bool is_reset)
{
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    fixture_append_batch(fixture.log, 1, 12, 100, 1000, 1);
    if (has_membership) {
        fixture_append_membership(fixture.log, 1, 1);
    }
    assert_int_equal(fixture_submit(1), 0);
    if (is_reset) {
        log_detach(fixture.log);
        assert_int_equal(log_reset(fixture.log, log_last_index(fixture.log), 1, 12, NULL), 0);
    }
    fixture_append_batch(fixture.log, 1, 5, 100, 1000, 2);
    assert_int_equal(fixture_submit(0), 0);
    fixture_close();
    assert_int_equal(fixture_open(&options), 0);
    size_t size;
    uint8_t *data =
        fake_file(is_reset ? FIXTURE_DIRECTORY "/00000000000000000012.log" : FIRST, &size);
    data[size - FIXTURE_BATCH_BYTES + 7] ^= 4;
}

static struct reading read_to_end(uint64_t after_index)
{
    struct reading reading = {.read = {.after_index = after_index,
                                       .last_index = log_last_index(fixture.log),
                                       .bytes_max = 10000,
                                       .done = read_done},
                              .result = 1};
    log_read(fixture.log, &reading.read);
    fake_run();
    return reading;
}

static void test_a_last_batch_that_begins_too_early(void **state)
{
    (void)state;
    make_early_last_batch(false, false); /* it would begin in the batch before */
    assert_int_equal(read_to_end(1).count, 1);
    fixture_close();
    make_early_last_batch(true, false); /* it would begin before the membership */
    assert_int_equal(read_to_end(14).result, -EBADMSG);
    fixture_close();
    make_early_last_batch(true, true); /* it would begin before the log */
    assert_int_equal(read_to_end(14).result, -EBADMSG);
    fixture_close();
    fake_reset();
}

static void test_torn_hard_state(void **state)
{
    (void)state;
    make(1);
    size_t before;
    fake_file(CONTROL_LOG, &before);
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture_submit(7), 0);
    fixture_append_batch(fixture.log, 1, 1, 100, 5000, 78);
    crash();
    size_t after;
    uint8_t *data = fake_file(CONTROL_LOG, &after);
    uint8_t *copy = memory_allocate(after);
    memcpy(copy, data, after);
    for (size_t length = before; length <= after; length++) {
        fake_file_put(CONTROL_LOG, copy, length);
        assert_int_equal(fixture_open(&options), 0);
        assert_int_equal(fixture.found.term, length == after ? 7 : 1);
        fixture_kill();
    }
    for (size_t at = before; at < after; at++) {
        copy[at] ^= 0x40;
        fake_file_put(CONTROL_LOG, copy, after);
        int result = fixture_open(&options);
        assert_true(result == -EBADMSG || (result == 0 && fixture.found.term == 1));
        if (result == 0) {
            fixture_close();
        }
        copy[at] ^= 0x40;
    }
    memory_free(copy);
    fake_reset();
}

static void test_missing_segment_and_index(void **state)
{
    (void)state;
    make(40);
    assert_int_equal(fixture_open(&options), 0);
    fixture_close();
    size_t size;
    const char *index = FIXTURE_DIRECTORY "/00000000000000000024.index";
    uint8_t *data = fake_file(index, &size);
    assert_non_null(data);
    data[40] ^= 1;
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.end_offset, 80);
    fixture_close();
    assert_int_equal(io_path_remove(index), 0);
    assert_int_equal(fixture_open(&options), 0);
    fixture_close();
    assert_int_equal(io_path_remove(FIXTURE_DIRECTORY "/00000000000000000024.log"), 0);
    assert_int_equal(fixture_open(&options), -EBADMSG);
    fake_reset();
}

static void test_snapshot(void **state)
{
    (void)state;
    fake_reset();
    uint64_t index, term, next_offset;
    struct buf *content;
    assert_int_equal(log_snapshot_read(FIXTURE_DIRECTORY, &index, &term, &next_offset, &content),
                     -ENOENT);
    assert_int_equal(log_snapshot_write(FIXTURE_DIRECTORY, 9, 3, 5, "state", 5), 0);
    assert_int_equal(log_snapshot_read(FIXTURE_DIRECTORY, &index, &term, &next_offset, &content),
                     0);
    assert_int_equal(index, 9);
    assert_int_equal(next_offset, 5);
    assert_memory_equal(content->data, "state", 5);
    buf_release(content);
    size_t size;
    fake_file(FIXTURE_DIRECTORY "/snapshot", &size)[50] ^= 1;
    assert_int_equal(log_snapshot_read(FIXTURE_DIRECTORY, &index, &term, &next_offset, &content),
                     -EBADMSG);
    fake_reset();
}

/* The disk fails once, at each step of a submit in turn.  The stream then reports nothing as
 * durable any more, and the next opening finds everything that it had reported before. */
static void test_failure_at_every_step(void **state)
{
    (void)state;
    bool has_failed = true;
    for (uint32_t step = 0; has_failed; step++) {
        fake_reset();
        assert_int_equal(fixture_open(&options), 0);
        fixture_append_term(fixture.log, 1);
        assert_int_equal(fixture_submit(1), 0);
        fixture_append_batches(1, 30);
        fixture_begin_submit(2);
        for (uint32_t i = 0; i < step; i++) {
            fake_step();
        }
        has_failed = fixture.result == 1;
        fake_fail(-EIO);
        fake_step();
        fake_fail(0);
        fake_run();
        assert_int_equal(fixture.result, has_failed ? -EIO : 0);
        uint64_t end = log_next_offset(fixture.log);
        fixture_append_batch(fixture.log, 1, 2, 100, 9000, 99);
        assert_int_equal(fixture_submit(0), has_failed ? -EIO : 0);
        fixture_close();
        struct prng prng;
        prng_init(&prng, step);
        fake_cut_power(&prng);
        assert_int_equal(fixture_open(&options), 0);
        assert_true(has_failed ? fixture.found.end_offset <= end
                               : fixture.found.end_offset == end + 2);
        assert_true(has_failed || fixture.found.term == 2);
        fixture_close();
    }
    fake_reset();
}

static void test_reset(void **state)
{
    (void)state;
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    fixture_append_batch(fixture.log, 1, 30, 3000, 1000, 1);
    fixture_append_batch(fixture.log, 1, 30, 3000, 1000, 2);
    assert_int_equal(fixture_submit(4), 0);
    uint8_t bytes[] = {1, 2, 3};
    struct buf *buf = buf_new(sizeof bytes);
    memcpy(buf->data, bytes, sizeof bytes);
    buf->length_bytes = sizeof bytes;
    struct log_entry membership = {.first_index = 90,
                                   .last_index = 90,
                                   .term = 3,
                                   .kind = LOG_ENTRY_MEMBERSHIP,
                                   .payload = {buf, buf->data, buf->length_bytes}};
    fake_run();
    log_detach(fixture.log);
    assert_int_equal(log_reset(fixture.log, 100, 3, 95, &membership), 0);
    buf_release(buf);
    fixture_append_batch(fixture.log, 3, 2, 100, 2000, 3);
    assert_int_equal(fixture_submit(0), 0);
    fixture_close();
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.term, 4);
    assert_int_equal(fixture.found.first_index, 101);
    assert_int_equal(fixture.found.prefix_term, 3);
    assert_int_equal(fixture.found.start_offset, 95);
    assert_int_equal(fixture.found.end_offset, 97);
    assert_int_equal(fixture.found.membership_count, 1);
    assert_int_equal(fixture.found.memberships[0].index, 90);
    fixture_close();
    size_t size;
    assert_null(fake_file(FIRST, &size));
    fake_reset();
}

/* A reset removes segments that retention had dropped and no flush had unlinked yet. */
static void test_reset_after_retention(void **state)
{
    (void)state;
    const struct log_retention retention = {.retention_ms = -1, .retention_bytes = 1500};
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    for (uint64_t i = 1; i <= 4; i++) {
        fixture_append_batch(fixture.log, 1, 30, 1900, 1000, i);
    }
    assert_int_equal(fixture_submit(1), 0);
    log_set_commit(fixture.log, log_last_index(fixture.log));
    log_set_snapshot(fixture.log, log_last_index(fixture.log));
    assert_true(log_apply_retention(fixture.log, &retention, 2000));
    size_t size;
    assert_non_null(fake_file(FIRST, &size));
    log_detach(fixture.log);
    assert_int_equal(log_reset(fixture.log, 200, 2, 190, NULL), 0);
    assert_null(fake_file(FIRST, &size));
    fixture_close();
    fake_reset();
}

/* After a reset that failed on the disk the log acknowledges nothing more, and the next opening
 * finds the old state. */
static void test_failed_reset(void **state)
{
    (void)state;
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    fixture_append_batch(fixture.log, 1, 30, 300, 1000, 1);
    assert_int_equal(fixture_submit(4), 0);
    log_detach(fixture.log);
    fake_fail(-EIO);
    assert_int_equal(log_reset(fixture.log, 100, 3, 95, NULL), -EIO);
    fake_fail(0);
    log_close(fixture.log);
    log_stream_free(fixture.stream);
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.end_offset, 30);
    assert_int_equal(fixture.found.first_index, 1);
    fixture_close();
    fake_reset();
}

/* The second batch begins seven bytes before the end of a sector. */
static void test_zeros_at_the_end_of_a_sector_are_torn_only_where_the_offset_has_none(void **state)
{
    (void)state;
    const struct log_options large = {
        .segment_bytes = 1 << 20, .segment_ms = UINT32_MAX, .index_interval_bytes = 4096};
    for (uint32_t offset = 255; offset <= 256; offset++) {
        size_t size = 0;
        fake_reset();
        assert_int_equal(fixture_open(&large), 0);
        fixture_append_term(fixture.log, 1);
        fixture_append_batch(fixture.log, 1, offset, 444, 1000, 1);
        fixture_append_batches(1, 2);
        assert_int_equal(fixture_submit(1), 0);
        fixture_kill();
        uint8_t *head = fake_file(FIXTURE_DIRECTORY "/00000000000000000000.log", &size) + 505;
        head[offset == 255 ? 7 : 6] = 0;
        assert_int_equal(fixture_open(&large), offset == 255 ? -EBADMSG : 0);
    }
    assert_int_equal(fixture.found.end_offset, 256);
    fixture_close();
    fake_reset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_torn_segment),
        cmocka_unit_test(test_bit_flip_in_the_middle),
        cmocka_unit_test(test_nothing_damaged_is_read),
        cmocka_unit_test(test_a_read_that_keeps_failing_is_logged_once),
        cmocka_unit_test(test_a_last_batch_that_begins_too_early),
        cmocka_unit_test(test_a_damaged_end_can_be_truncated),
        cmocka_unit_test(test_damage_before_a_truncation),
        cmocka_unit_test(test_torn_hard_state),
        cmocka_unit_test(test_missing_segment_and_index),
        cmocka_unit_test(test_snapshot),
        cmocka_unit_test(test_failure_at_every_step),
        cmocka_unit_test(test_reset),
        cmocka_unit_test(test_reset_after_retention),
        cmocka_unit_test(test_failed_reset),
        cmocka_unit_test(test_zeros_at_the_end_of_a_sector_are_torn_only_where_the_offset_has_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
