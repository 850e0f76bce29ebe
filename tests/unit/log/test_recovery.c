/* SPDX-License-Identifier: Apache-2.0
 *
 * test_recovery.c -- opens directories that no crash leaves behind: with files missing, cut, put
 * back, or renamed.
 *
 * When durable data is missing, the opening fails, names the file and changes nothing.  Caches,
 * such as index files, are rebuilt, and unknown names are left alone.
 */
#include "fake_io.h"
#include "log_fixture.h"

#include "base/memory.h"
#include "log/scan.h"
#include "log/state.h"
#include "wire/batch.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define CONTROL_LOG FIXTURE_DIRECTORY "/epochs"
#define SEGMENT_RECORDS 12 /* with segment_bytes below */
#define LARGE_BATCH_BYTES (300u << 10)

static struct log_options options = {
    .segment_bytes = 1000, .segment_ms = 60000, .index_interval_bytes = 300};

static const char *segment_path(uint32_t number, const char *suffix)
{
    static char paths[2][128];
    static int turn;
    turn = !turn;
    snprintf(paths[turn], sizeof(paths[turn]), FIXTURE_DIRECTORY "/%020u%s",
             number * SEGMENT_RECORDS, suffix);
    return paths[turn];
}

static size_t size_of(const char *path)
{
    size_t size = 0;
    assert_non_null(fake_file(path, &size));
    return size;
}

static void cut_file(const char *path, size_t size)
{
    size_t whole = size_of(path);
    size_t before;
    uint8_t *copy = memory_allocate(whole);
    memcpy(copy, fake_file(path, &before), whole);
    fake_file_put(path, copy, size);
    memory_free(copy);
}

static void copy_file(const char *from, const char *to)
{
    size_t size = size_of(from);
    size_t before;
    uint8_t *copy = memory_allocate(size);
    memcpy(copy, fake_file(from, &before), size);
    fake_file_put(to, copy, size);
    memory_free(copy);
}

/* Writes and closes a log with segments 0 to 4; the last one has two batches. */
static void make_closed(void)
{
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    fixture_append_batches(1, 26);
    assert_int_equal(fixture_submit(1), 0);
    fixture_close();
    assert_int_equal(size_of(segment_path(4, ".log")), 2 * FIXTURE_BATCH_BYTES);
}

static void assert_damaged(const char *file, const char *problem)
{
    size_t control_log_size = size_of(CONTROL_LOG);
    size_t count = fake_file_count();
    assert_int_equal(fixture_open(&options), -EBADMSG);
    assert_non_null(strstr(fixture.error, file));
    assert_non_null(strstr(fixture.error, problem));
    assert_int_equal(size_of(CONTROL_LOG), control_log_size);
    assert_int_equal(fake_file_count(), count);
    fake_reset();
}

static void assert_opens(uint64_t end_offset)
{
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.end_offset, end_offset);
    fixture_close();
    fake_reset();
}

/* ---- What must be there ---- */

static void test_the_last_segment_is_cut(void **state)
{
    (void)state;
    make_closed();
    cut_file(segment_path(4, ".log"), FIXTURE_BATCH_BYTES);
    assert_damaged(segment_path(4, ".log"), "bytes that had been made durable are missing");
}

static void test_segments_are_missing(void **state)
{
    (void)state;
    make_closed();
    assert_int_equal(io_path_remove(segment_path(4, ".log")), 0);
    assert_damaged(segment_path(4, ".log"), "a segment that had been made durable is missing");
    make_closed();
    assert_int_equal(io_path_remove(segment_path(3, ".log")), 0);
    assert_damaged(segment_path(2, ".log"), "the segment after this one is missing");
    make_closed();
    assert_int_equal(io_path_remove(segment_path(0, ".log")), 0);
    assert_damaged(segment_path(0, ".log"), "the first segment is missing");
    make_closed();
    for (uint32_t i = 0; i < 5; ++i) {
        assert_int_equal(io_path_remove(segment_path(i, ".log")), 0);
    }
    assert_damaged(segment_path(0, ".log"), "the first segment is missing");
}

/* A power cut during the removal of an incomplete directory may keep one of its files and lose the
 * other. */
static void test_remains_of_an_unmade_log_are_new(void **state)
{
    (void)state;
    for (int removed = 0; removed < 2; ++removed) {
        fake_reset();
        assert_int_equal(fixture_open(&options), 0);
        fixture_close();
        assert_int_equal(log_unmake(FIXTURE_DIRECTORY), 0);
        if (removed == 1) {
            assert_int_equal(io_path_remove(segment_path(0, ".log")), 0);
        }
        assert_int_equal(log_unmake(FIXTURE_DIRECTORY), 0); /* no file to remove */
        assert_opens(0);
    }
}

/* The last segment's file, or the one before it, exists but is empty. */
static void test_the_last_segment_is_empty(void **state)
{
    (void)state;
    make_closed();
    cut_file(segment_path(4, ".log"), 0);
    assert_damaged(segment_path(4, ".log"), "a segment that had been made durable is missing");
    make_closed();
    assert_int_equal(io_path_remove(segment_path(4, ".log")), 0);
    fake_file_put(FIXTURE_DIRECTORY "/00000000000000000040.log", "", 0);
    assert_damaged(segment_path(4, ".log"), "a segment that had been made durable is missing");
}

/* An empty segment is created before its first batch, so only one that follows the last batch is
 * used. */
static void test_an_empty_segment_that_does_not_follow(void **state)
{
    (void)state;
    make_closed();
    fake_file_put(FIXTURE_DIRECTORY "/00000000000000000060.log", "", 0);
    assert_opens(52);
    make_closed();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_batches(1, 1);
    assert_int_equal(fixture_submit(0), 0);
    fixture_kill();
    cut_file(segment_path(4, ".log"), 2 * FIXTURE_BATCH_BYTES + 50);
    fake_file_put(FIXTURE_DIRECTORY "/00000000000000000052.log", "", 0);
    assert_opens(52);
}

static void test_the_epoch_log_is_missing(void **state)
{
    (void)state;
    make_closed();
    assert_int_equal(io_path_remove(CONTROL_LOG), 0);
    assert_int_equal(fixture_open(&options), -EBADMSG);
    assert_non_null(strstr(fixture.error, "epochs"));
    fake_reset();
}

/* ---- Truncations that were not carried out ---- */

/* The control log records a truncation from entry 12 on, which the segments have not carried out.
 */
static void make_half_truncated(void)
{
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    fixture_append_batches(1, 26);
    assert_int_equal(fixture_submit(1), 0);
    uint64_t cut_index = log_last_index(fixture.log) - 40;
    log_truncate(fixture.log, cut_index);
    fixture_append_term(fixture.log, 3);
    size_t before = size_of(CONTROL_LOG);
    fixture_begin_submit(3);
    while (size_of(CONTROL_LOG) == before) {
        assert_true(fake_step());
    }
    fixture_kill();
    assert_int_equal(size_of(segment_path(3, ".log")), 6 * FIXTURE_BATCH_BYTES);
}

/* Opens a log that was truncated in term 2, and whose caller knows of one more entry in that term.
 */
static int open_short_log_after_a_truncation(bool is_truncated_again)
{
    struct log_options known = options;
    fake_reset();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    fixture_append_batches(1, 2);
    assert_int_equal(fixture_submit(1), 0);
    log_truncate(fixture.log, log_last_index(fixture.log) - 1);
    fixture_append_term(fixture.log, 2);
    fixture_append_batches(2, 2);
    assert_int_equal(fixture_submit(2), 0);
    known.durable = (struct log_durable){
        .term = 2, .commit_index = 1, .saved_index = log_last_index(fixture.log) + 1};
    if (is_truncated_again) { /* by a leader whose term is not stored yet */
        log_truncate(fixture.log, log_last_index(fixture.log) - 1);
        assert_int_equal(fixture_submit(0), 0);
    }
    fixture_kill();
    return fixture_open(&known);
}

static void test_only_a_later_truncation_excuses_missing_entries(void **state)
{
    (void)state;
    assert_int_equal(open_short_log_after_a_truncation(false), -EBADMSG);
    assert_int_equal(open_short_log_after_a_truncation(true), 0);
    fixture_close();
    fake_reset();
}

static void test_a_truncation_is_finished(void **state)
{
    (void)state;
    make_half_truncated();
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.end_offset, 10);
    assert_int_equal(fixture.found.term, 3);
    fixture_close();
    size_t size;
    assert_null(fake_file(segment_path(1, ".log"), &size));
    fake_reset();
}

/* A segment that should be void has a batch that belongs to this log, so it is damaged. */
static void test_a_good_batch_in_a_void_segment(void **state)
{
    (void)state;
    make_half_truncated();
    struct buf *batch = fixture_batch(SEGMENT_RECORDS, 3, FIXTURE_RECORDS, 100, 1000, 1);
    fake_file_put(segment_path(1, ".log"), batch->data, batch->length_bytes);
    buf_release(batch);
    assert_damaged(segment_path(1, ".log"), "good batches follow a damaged segment");

    make_half_truncated();
    uint8_t bytes[400];
    memset(bytes, 0xee, sizeof(bytes));
    batch = fixture_batch(SEGMENT_RECORDS + FIXTURE_RECORDS, 3, FIXTURE_RECORDS, 100, 1000, 1);
    memcpy(bytes + FIXTURE_BATCH_BYTES, batch->data, batch->length_bytes);
    fake_file_put(segment_path(1, ".log"), bytes, sizeof(bytes));
    buf_release(batch);
    assert_damaged(segment_path(1, ".log"), "good batches follow a damaged segment");
}

/* A closed segment loses its end long after a truncation, which does not explain that. */
static void test_damage_long_after_a_truncation(void **state)
{
    (void)state;
    make_half_truncated();
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_batches(3, 26);
    assert_int_equal(fixture_submit(0), 0);
    log_truncate(fixture.log, log_last_index(fixture.log) - 1);
    fixture_append_term(fixture.log, 4);
    fixture_append_batches(4, 12);
    assert_int_equal(fixture_submit(4), 0);
    fixture_close();
    const char *path = FIXTURE_DIRECTORY "/00000000000000000060.log";
    cut_file(path, size_of(path) - 10);
    size_t count = fake_file_count();
    assert_int_equal(fixture_open(&options), -EBADMSG);
    assert_int_equal(fake_file_count(), count);
    fake_reset();
}

/* ---- What stands in the page cache only ---- */

/* A process ends at any step of its writes.  The next process finds data that is not durable, and
 * counts it as saved; after a power cut it must still be there. */
static void assert_found_data_is_kept(bool sync_has_failed)
{
    bool was_idle = false;
    for (uint32_t steps = 0; !was_idle; ++steps) {
        for (uint64_t seed = 0; seed < 20; ++seed) {
            fake_reset();
            assert_int_equal(fixture_open(&options), 0);
            fixture_append_term(fixture.log, 1);
            fixture_append_batches(1, 3);
            assert_int_equal(fixture_submit(1), 0);
            fixture_append_batches(1, 20);
            fixture_begin_submit(2);
            was_idle = false;
            for (uint32_t i = 0; i < steps; ++i) {
                was_idle = !fake_step();
            }
            fixture_kill();
            if (sync_has_failed) {
                fake_lose_unsynced();
            }
            assert_int_equal(fixture_open(&options), 0);
            const struct log_found first = fixture.found;
            fixture_kill();
            struct prng prng;
            prng_init(&prng, seed);
            fake_cut_power(&prng);
            assert_int_equal(fixture_open(&options), 0);
            assert_int_equal(fixture.found.last_index, first.last_index);
            assert_int_equal(fixture.found.term, first.term);
            assert_int_equal(fixture.found.vote, first.vote);
            fixture_close();
        }
    }
    fake_reset();
}

static void test_data_of_a_killed_process_is_kept(void **state)
{
    (void)state;
    assert_found_data_is_kept(false);
}

/* After a failed sync the kernel takes the pages for clean, so another sync alone does not save
 * them. */
static void test_data_after_a_failed_sync_is_kept(void **state)
{
    (void)state;
    assert_found_data_is_kept(true);
}

/* ---- What may be anything ---- */

/* One flush writes batches of one term before and after a membership, and the power is cut at any
 * step.  The log must open to a prefix.  A batch after the membership must not be there without it,
 * because indexes would then be wrong. */
static void append_membership(void)
{
    fixture_append_membership(fixture.log, 1, 7);
}

static void append_start_move(void)
{
    fixture_append_start_move(fixture.log, 1, FIXTURE_RECORDS);
}

/* Cuts the power at each step of the flush: the batch after the control entry is never found
 * without it. */
static void check_goes_first(void (*append_control)(void))
{
    uint32_t behind = 0;
    bool was_idle = false;
    for (uint32_t steps = 0; !was_idle; ++steps) {
        for (uint64_t seed = 0; seed < 50; ++seed) {
            struct prng prng;
            fake_reset();
            assert_int_equal(fixture_open(&options), 0);
            fixture_append_term(fixture.log, 1);
            fixture_append_batches(1, 1);
            assert_int_equal(fixture_submit(1), 0);
            fixture_append_batches(1, 1);
            append_control();
            fixture_append_batches(1, 2);
            fixture_begin_submit(0);
            was_idle = false;
            for (uint32_t i = 0; i < steps; ++i) {
                was_idle = !fake_step();
            }
            fixture_kill();
            prng_init(&prng, seed);
            fake_cut_power(&prng);
            assert_int_equal(fixture_open(&options), 0);
            bool has_control = fixture.found.last_index == 1 + fixture.found.end_offset + 1;
            bool has_more = fixture.found.end_offset > 2 * FIXTURE_RECORDS;
            assert_true(has_control || fixture.found.last_index == 1 + fixture.found.end_offset);
            assert_true(has_control || !has_more);
            behind += has_more ? 1 : 0;
            fixture_close();
        }
    }
    assert_true(behind > 0);
    fake_reset();
}

static void test_a_membership_goes_before_what_stands_behind_it(void **state)
{
    (void)state;
    check_goes_first(append_membership);
}

static void test_a_moved_start_goes_before_what_stands_behind_it(void **state)
{
    (void)state;
    check_goes_first(append_start_move);
}

static void test_other_names_are_left_alone(void **state)
{
    (void)state;
    static const char *const names[] = {
        FIXTURE_DIRECTORY "/0000000000000000000x.log",
        FIXTURE_DIRECTORY "/-0000000000000000012.log",
        FIXTURE_DIRECTORY "/99999999999999999999.log",
        FIXTURE_DIRECTORY "/00000000000000000024.tmp",
        FIXTURE_DIRECTORY "/lost+found",
    };
    make_closed();
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); ++i) {
        fake_file_put(names[i], "not ours", 8);
    }
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.end_offset, 52);
    fixture_close();
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); ++i) {
        assert_int_equal(size_of(names[i]), 8);
    }
    fake_reset();
}

struct reading {
    struct log_read read;
    int result;
    uint64_t last_index;
};

static void read_done(struct log_read *read, int result, const struct log_entry *entries,
                      size_t count)
{
    struct reading *reading = container_of(read, struct reading, read);
    reading->result = result;
    reading->last_index = count > 0 ? entries[count - 1].last_index : 0;
}

static int read_index(uint64_t index)
{
    struct reading reading = {.read = {.after_index = index - 1,
                                       .last_index = log_last_index(fixture.log),
                                       .bytes_max = 1,
                                       .done = read_done},
                              .result = 1};
    log_read(fixture.log, &reading.read);
    fake_run();
    assert_true(reading.result <= 0);
    assert_true(reading.result != 0 || reading.last_index >= index);
    return reading.result;
}

/* A foreign index file, and one with any damaged byte, is ignored: the segment is scanned instead.
 */
static void test_index_files_are_wrong(void **state)
{
    (void)state;
    make_closed();
    copy_file(segment_path(1, ".index"), segment_path(2, ".index"));
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.end_offset, 52);
    assert_int_equal(read_index(2 * SEGMENT_RECORDS + 5), 0);
    fixture_close();
    for (size_t at = 0;; ++at) {
        make_closed();
        size_t size;
        uint8_t *data = fake_file(segment_path(1, ".index"), &size);
        if (at == size) {
            break;
        }
        data[at] ^= 0x10;
        assert_int_equal(fixture_open(&options), 0);
        assert_int_equal(fixture.found.end_offset, 52);
        for (uint64_t index = SEGMENT_RECORDS; index < 2 * SEGMENT_RECORDS; ++index) {
            assert_int_equal(read_index(index), 0);
        }
        fixture_close();
    }
    fake_reset();
}

/* Two readers that need the same segment wait for one load. */
static void test_a_segment_is_loaded_once_for_all(void **state)
{
    (void)state;
    make_closed();
    assert_int_equal(fixture_open(&options), 0);
    struct reading readings[2];
    for (int i = 0; i < 2; ++i) {
        readings[i] = (struct reading){.read = {.after_index = SEGMENT_RECORDS + 1,
                                                .last_index = log_last_index(fixture.log),
                                                .bytes_max = 1,
                                                .done = read_done},
                                       .result = 1};
        log_read(fixture.log, &readings[i].read);
        assert_int_equal(readings[i].result, 1);
    }
    fake_run();
    for (int i = 0; i < 2; ++i) {
        assert_int_equal(readings[i].result, 0);
        assert_int_equal(readings[i].last_index, SEGMENT_RECORDS + 3);
    }
    fixture_close();
    fake_reset();
}

struct fetching {
    struct log_wait wait;
    uint32_t resumed;
};

static void resumed(struct log_wait *wait)
{
    container_of(wait, struct fetching, wait)->resumed++;
}

/* One fetch asks for more than a prefetch reads, and another for a segment that is cut while it
 * loads. */
static void test_fetches_wait_for_what_is_on_disk(void **state)
{
    (void)state;
    make_closed();
    assert_int_equal(fixture_open(&options), 0);
    struct fetching first = {.wait.resume = resumed};
    struct fetching second = {.wait.resume = resumed};
    struct log_fetched fetched;
    uint64_t end = log_next_offset(fixture.log);
    assert_int_equal(log_fetch(fixture.log, 12, end, 500, &fetched, &first.wait), -EAGAIN);
    assert_int_equal(log_fetch(fixture.log, 14, end, 500, &fetched, &second.wait), -EAGAIN);
    log_truncate(fixture.log, SEGMENT_RECORDS + 4);
    fixture_append_term(fixture.log, 2);
    assert_int_equal(fixture_submit(2), 0);
    fake_run();
    assert_int_equal(first.resumed, 1);
    assert_int_equal(second.resumed, 1);
    fixture_close();
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.end_offset, SEGMENT_RECORDS + 2);
    fixture_close();
    fake_reset();
}

/* After the opening, an index file is replaced by that of another segment, or by an older one. */
static void test_index_files_change_while_open(void **state)
{
    (void)state;
    make_closed();
    assert_int_equal(fixture_open(&options), 0);
    copy_file(segment_path(1, ".index"), segment_path(2, ".index"));
    assert_int_equal(read_index(2 * SEGMENT_RECORDS + 5), 0);
    fixture_close();
    fake_reset();
}

/* Bytes of a closed segment change while the log is open and its pages are not in memory. */
static void test_segments_are_damaged_while_open(void **state)
{
    (void)state;
    for (size_t at = 0; at < FIXTURE_BATCH_BYTES; ++at) {
        make_closed();
        assert_int_equal(fixture_open(&options), 0);
        fake_page_cache(true);
        assert_int_equal(io_path_remove(segment_path(1, ".index")), 0);
        size_t size;
        fake_file(segment_path(1, ".log"), &size)[at] ^= 0x80;
        int result = read_index(SEGMENT_RECORDS + 2);
        assert_true(result == -EBADMSG || (at >= 12 && at < 16) || at < 8);
        assert_int_equal(read_index(2 * SEGMENT_RECORDS + 5), 0);
        fixture_close();
    }
    fake_reset();
}

/* A control log that mostly holds outdated records is rewritten and replays to the same state. */
static void test_garbage_in_the_control_log_is_removed(void **state)
{
    (void)state;
    make_closed();
    assert_int_equal(fixture_open(&options), 0);
    for (uint64_t term = 2; size_of(CONTROL_LOG) < (80u << 10); ++term) {
        assert_int_equal(fixture_submit(term), 0);
    }
    fixture_close();
    assert_int_equal(fixture_open(&options), 0);
    uint64_t term = fixture.found.term;
    fixture_close();
    assert_true(size_of(CONTROL_LOG) < 4096);
    assert_int_equal(fixture_open(&options), 0);
    assert_int_equal(fixture.found.term, term);
    assert_int_equal(fixture.found.end_offset, 52);
    fixture_close();
    fake_reset();
}

/* ---- Batches larger than what is read at once ---- */

static void make_large(uint32_t batches)
{
    fake_reset();
    options.segment_bytes = 16u << 20;
    assert_int_equal(fixture_open(&options), 0);
    fixture_append_term(fixture.log, 1);
    for (uint32_t i = 0; i < batches; ++i) {
        fixture_append_batch(fixture.log, 1, FIXTURE_RECORDS, LARGE_BATCH_BYTES, 1000, i);
    }
    assert_int_equal(fixture_submit(1), 0);
    fixture_kill();
}

static void test_large_batches(void **state)
{
    (void)state;
    uint64_t sizes[] = {0, 1000, LARGE_BATCH_BYTES - 1, LARGE_BATCH_BYTES + 61};
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); ++i) {
        make_large(3);
        cut_file(segment_path(0, ".log"), 2 * (LARGE_BATCH_BYTES + 61) + sizes[i]);
        assert_int_equal(fixture_open(&options), 0);
        assert_int_equal(fixture.found.end_offset, sizes[i] == LARGE_BATCH_BYTES + 61 ? 6 : 4);
        fixture_close();
    }
    /* The first of three batches has a wrong bit; the others are good. */
    make_large(3);
    size_t size;
    fake_file(segment_path(0, ".log"), &size)[5000] ^= 1;
    assert_damaged(segment_path(0, ".log"), "no whole batch with a valid checksum");
    options.segment_bytes = 1000;
}

/* Several reads decide whether an end is damaged.  When one of them fails, the opening reports that
 * error and no damage. */
static void test_a_fault_while_damage_is_checked(void **state)
{
    (void)state;
    for (int how = 0; how < 2; ++how) {
        for (uint32_t fault = 1;; ++fault) {
            make_large(3);
            size_t size;
            fake_file(segment_path(0, ".log"), &size)[5000] ^= 1;
            fake_fail_at(fault, how == 0 ? -EIO : FAKE_SHORT_READ, false);
            int result = fixture_open(&options);
            if (fake_fault_is_ahead()) {
                assert_int_equal(result, -EBADMSG);
                break;
            }
            assert_true(result == -EIO || result == -EBADMSG);
            fake_fail_at(0, 0, false);
            assert_int_equal(fixture_open(&options), -EBADMSG);
        }
    }
    options.segment_bytes = 1000;
    fake_reset();
}

static void test_heads_that_cannot_be(void **state)
{
    (void)state;
    const struct wire_batch good = {.magic = 2, .total_bytes = 100};
    assert_true(log_scan_is_plausible(&good, 100));
    assert_false(log_scan_is_plausible(&good, 99));
    struct wire_batch bad[6];
    for (size_t i = 0; i < 6; ++i) {
        bad[i] = good;
    }
    bad[0].magic = 1;
    bad[1].total_bytes = WIRE_BATCH_HEAD_BYTES - 1;
    bad[2].total_bytes = LOG_BATCH_BYTES_MAX + 1;
    bad[3].base_offset = -1;
    bad[4].base_offset = INT64_MAX / 2;
    bad[5].last_offset_delta = -1;
    for (size_t i = 0; i < 6; ++i) {
        assert_false(log_scan_is_plausible(&bad[i], UINT32_MAX));
    }
}

/* ---- The applier's snapshot ---- */

static void test_snapshots_are_damaged(void **state)
{
    (void)state;
    uint64_t index, term, next_offset;
    struct buf *content;
    fake_reset();
    assert_int_equal(log_snapshot_write(FIXTURE_DIRECTORY, 9, 3, 5, NULL, 0), 0);
    assert_int_equal(log_snapshot_read(FIXTURE_DIRECTORY, &index, &term, &next_offset, &content),
                     0);
    assert_int_equal(content->length_bytes, 0);
    buf_release(content);
    assert_int_equal(log_snapshot_write(FIXTURE_DIRECTORY, 9, 3, 5, "x", SIZE_MAX / 2), -EFBIG);
    make_closed();
    assert_int_equal(log_snapshot_write(FIXTURE_DIRECTORY, 9, 3, 5, "state", 5), 0);
    const char *path = FIXTURE_DIRECTORY "/snapshot";
    size_t size = size_of(path);
    for (size_t at = 0; at < size; ++at) {
        fake_file(path, &size)[at] ^= 4;
        assert_int_equal(
            log_snapshot_read(FIXTURE_DIRECTORY, &index, &term, &next_offset, &content), -EBADMSG);
        /* Without a snapshot retention drops nothing; the log opens all the same. */
        assert_int_equal(fixture_open(&options), 0);
        fixture_close();
        fake_file(path, &size)[at] ^= 4;
    }
    while (size > 0) {
        cut_file(path, --size);
        assert_int_equal(
            log_snapshot_read(FIXTURE_DIRECTORY, &index, &term, &next_offset, &content), -EBADMSG);
        assert_int_equal(fixture_open(&options), 0);
        fixture_close();
    }
    fake_reset();
}

static int verify_snapshot(void)
{
    uint64_t bytes_read;
    return log_snapshot_verify(FIXTURE_DIRECTORY, &bytes_read);
}

static void cut_snapshot(uint64_t size)
{
    struct io_file *file;
    assert_int_equal(io_file_open(&file, FIXTURE_DIRECTORY "/snapshot", IO_OPEN_WRITE), 0);
    assert_int_equal(io_file_truncate(file, size), 0);
    io_file_release(file);
}

/* The scrubber checks snapshots without loading them into memory. */
static void test_snapshots_are_verified(void **state)
{
    (void)state;
    static const int faults[] = {-EIO, FAKE_SHORT_READ};
    const size_t length = 600000;
    char *content = memory_allocate_zeroed(length);
    fake_reset();
    assert_int_equal(verify_snapshot(), -ENOENT);
    assert_int_equal(log_snapshot_write(FIXTURE_DIRECTORY, 9, 3, 5, content, length), 0);
    memory_free(content);
    assert_int_equal(verify_snapshot(), 0);
    for (size_t how = 0; how < 2; ++how) {
        bool has_failed = true;
        for (uint32_t fault = 1; has_failed; ++fault) {
            assert_true(fault < 20);
            fake_fail_at(fault, faults[how], false);
            int result = verify_snapshot();
            has_failed = !fake_fault_is_ahead();
            assert_int_equal(has_failed, result != 0);
            fake_fail_at(0, 0, false);
        }
    }
    uint64_t size = size_of(FIXTURE_DIRECTORY "/snapshot");
    cut_snapshot(size - 1);
    assert_int_equal(verify_snapshot(), -EBADMSG);
    cut_snapshot(4);
    assert_int_equal(verify_snapshot(), -EBADMSG);
    fake_reset();
}

int main(void)
{
    fixture_silence_errors();
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_segment_is_cut),
        cmocka_unit_test(test_segments_are_missing),
        cmocka_unit_test(test_remains_of_an_unmade_log_are_new),
        cmocka_unit_test(test_the_last_segment_is_empty),
        cmocka_unit_test(test_an_empty_segment_that_does_not_follow),
        cmocka_unit_test(test_the_epoch_log_is_missing),
        cmocka_unit_test(test_only_a_later_truncation_excuses_missing_entries),
        cmocka_unit_test(test_a_truncation_is_finished),
        cmocka_unit_test(test_a_good_batch_in_a_void_segment),
        cmocka_unit_test(test_damage_long_after_a_truncation),
        cmocka_unit_test(test_data_of_a_killed_process_is_kept),
        cmocka_unit_test(test_data_after_a_failed_sync_is_kept),
        cmocka_unit_test(test_a_membership_goes_before_what_stands_behind_it),
        cmocka_unit_test(test_a_moved_start_goes_before_what_stands_behind_it),
        cmocka_unit_test(test_other_names_are_left_alone),
        cmocka_unit_test(test_index_files_are_wrong),
        cmocka_unit_test(test_a_segment_is_loaded_once_for_all),
        cmocka_unit_test(test_fetches_wait_for_what_is_on_disk),
        cmocka_unit_test(test_index_files_change_while_open),
        cmocka_unit_test(test_segments_are_damaged_while_open),
        cmocka_unit_test(test_garbage_in_the_control_log_is_removed),
        cmocka_unit_test(test_large_batches),
        cmocka_unit_test(test_a_fault_while_damage_is_checked),
        cmocka_unit_test(test_heads_that_cannot_be),
        cmocka_unit_test(test_snapshots_are_damaged),
        cmocka_unit_test(test_snapshots_are_verified),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
