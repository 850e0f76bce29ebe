/* SPDX-License-Identifier: Apache-2.0
 *
 * test_flusher.c -- order of steps and flushes, and that a failure is for good.
 */
#define _GNU_SOURCE
#include "io/file.h"

#include "directory.h"
#include "io/loop.h"
#include <stdio.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define FLUSHES 50
#define SLICES 1000

struct sequence {
    struct io_loop *loop;
    _Atomic uint64_t progress;
    int done;
    int expected;
    bool is_parallel;
};

struct one_flush {
    struct io_flush flush;
    struct sequence *sequence;
    int number;
};

static void one_done(struct io_flush *flush)
{
    struct one_flush *one = container_of(flush, struct one_flush, flush);
    assert_true(flush->is_parallel || one->sequence->done == one->number);
    one->sequence->done++;
    if (one->sequence->done == one->sequence->expected) {
        io_loop_stop(one->sequence->loop);
    }
}

static void one_submit(struct one_flush *one, struct sequence *sequence,
                       const struct io_flush_step *steps, uint32_t step_count)
{
    *one = (struct one_flush){
        .flush = {.steps = steps,
                  .step_count = step_count,
                  .is_parallel = sequence->is_parallel,
                  .progress = &sequence->progress,
                  .done = one_done},
        .sequence = sequence,
        .number = sequence->expected++,
    };
    io_flush_submit(sequence->loop, &one->flush);
}

static void test_flushes_finish_in_order_and_write_what_they_say(void **state)
{
    (void)state;
    static struct one_flush flushes[FLUSHES];
    static struct io_flush_step steps[FLUSHES][2];
    static uint8_t bytes[FLUSHES];
    static struct buf_slice slices[FLUSHES];
    struct directory directory;
    struct io_file *file = NULL;
    uint8_t content[FLUSHES];
    size_t done = 0;
    directory_begin(&directory);
    assert_int_equal(io_file_open(&file, directory_join(&directory, "f"), IO_OPEN_CREATE), 0);
    struct sequence sequence = {.loop = io_loop_new(1)};
    for (int i = 0; i < FLUSHES; i++) {
        bytes[i] = (uint8_t)i;
        slices[i] = (struct buf_slice){NULL, &bytes[i], 1};
        /* Each flush overwrites the byte of the one before. */
        steps[i][0] = (struct io_flush_step){.kind = IO_FLUSH_WRITE,
                                             .file = file,
                                             .position = (uint64_t)(i > 0 ? i - 1 : 0),
                                             .slices = &slices[i],
                                             .slice_count = 1};
        steps[i][1] = (struct io_flush_step){.kind = IO_FLUSH_WRITE,
                                             .file = file,
                                             .position = (uint64_t)i,
                                             .slices = &slices[i],
                                             .slice_count = 1};
        one_submit(&flushes[i], &sequence, steps[i], 2);
    }
    io_loop_run(sequence.loop);
    assert_int_equal(io_file_read(file, 0, content, sizeof content, &done), 0);
    assert_int_equal(done, FLUSHES);
    for (int i = 0; i < FLUSHES - 1; i++) {
        assert_int_equal(flushes[i].flush.result, 0);
        assert_int_equal(content[i], i + 1);
    }
    io_loop_free(sequence.loop);
    io_file_release(file);
    directory_end(&directory);
}

static void test_many_slices_and_all_kinds_of_steps(void **state)
{
    (void)state;
    static struct buf_slice slices[SLICES];
    static uint8_t bytes[SLICES * 3];
    static uint8_t content[SLICES * 3];
    struct directory directory;
    struct io_file *files[6];
    struct io_flush_step steps[9];
    struct one_flush one;
    size_t total = 0;
    size_t done = 0;
    directory_begin(&directory);
    for (size_t i = 0; i < SLICES; i++) {
        slices[i] = (struct buf_slice){NULL, bytes + total, i % 4};
        for (size_t j = 0; j < i % 4; j++) {
            bytes[total + j] = (uint8_t)(i * 7 + j);
        }
        total += i % 4;
    }
    for (int i = 0; i < 6; i++) {
        char name[8];
        snprintf(name, sizeof name, "f%d", i);
        assert_int_equal(io_file_open(&files[i], directory_join(&directory, name), IO_OPEN_CREATE),
                         0);
        steps[2 + i] = (struct io_flush_step){.kind = IO_FLUSH_SYNC, .file = files[i]};
    }
    steps[0] = (struct io_flush_step){
        .kind = IO_FLUSH_WRITE, .file = files[0], .slices = slices, .slice_count = SLICES};
    steps[1] =
        (struct io_flush_step){.kind = IO_FLUSH_TRUNCATE, .file = files[0], .position = total - 1};
    steps[8] = (struct io_flush_step){.kind = IO_FLUSH_SYNC_DIRECTORY, .path = directory.path};
    struct sequence sequence = {.loop = io_loop_new(1)};
    one_submit(&one, &sequence, steps, 9);
    io_loop_run(sequence.loop);
    assert_int_equal(one.flush.result, 0);
    assert_in_range(one.flush.sync_ns, 1, one.flush.duration_ns - 1);
    assert_in_range(one.flush.begin_ns, 1, io_clock_ns(sequence.loop) - one.flush.duration_ns);
    assert_int_equal(sequence.progress, 9);
    assert_int_equal(io_file_read(files[0], 0, content, sizeof content, &done), 0);
    assert_int_equal(done, total - 1);
    assert_memory_equal(content, bytes, done);
    io_loop_free(sequence.loop);
    for (int i = 0; i < 6; i++) {
        io_file_release(files[i]);
    }
    directory_end(&directory);
}

static void test_a_failed_write_is_for_good(void **state)
{
    (void)state;
    struct directory directory;
    struct io_file *full = NULL;
    struct io_file *good = NULL;
    struct buf_slice slice = {NULL, (const uint8_t *)"abc", 3};
    struct one_flush before;
    struct one_flush failing;
    struct one_flush after;
    uint64_t size = 0;
    directory_begin(&directory);
    assert_int_equal(io_file_open(&full, "/dev/full", IO_OPEN_WRITE), 0);
    assert_int_equal(io_file_open(&good, directory_join(&directory, "f"), IO_OPEN_CREATE), 0);
    struct io_flush_step good_step = {
        .kind = IO_FLUSH_WRITE, .file = good, .slices = &slice, .slice_count = 1};
    struct io_flush_step later_step = {
        .kind = IO_FLUSH_WRITE, .file = good, .position = 3, .slices = &slice, .slice_count = 1};
    struct io_flush_step bad_steps[] = {
        {.kind = IO_FLUSH_WRITE, .file = full, .slices = &slice, .slice_count = 1}, later_step};
    struct sequence sequence = {.loop = io_loop_new(1)};
    one_submit(&before, &sequence, &good_step, 1);
    one_submit(&failing, &sequence, bad_steps, 2);
    one_submit(&after, &sequence, &later_step, 1);
    io_loop_run(sequence.loop);
    assert_int_equal(before.flush.result, 0);
    assert_int_equal(failing.flush.result, -ENOSPC);
    assert_int_equal(after.flush.result, -ENOSPC);
    assert_int_equal(io_file_size(good, &size), 0);
    assert_int_equal(size, 3);
    io_loop_free(sequence.loop);
    io_file_release(full);
    io_file_release(good);
    directory_end(&directory);
}

static void test_a_failed_sync_among_others_is_for_good(void **state)
{
    (void)state;
    struct directory directory;
    struct io_file *zero = NULL;
    struct io_file *good = NULL;
    struct one_flush failing;
    struct one_flush after;
    directory_begin(&directory);
    assert_int_equal(io_file_open(&zero, "/dev/zero", IO_OPEN_READ), 0); /* cannot be synced */
    assert_int_equal(io_file_open(&good, directory_join(&directory, "f"), IO_OPEN_CREATE), 0);
    struct io_flush_step steps[] = {{.kind = IO_FLUSH_SYNC, .file = good},
                                    {.kind = IO_FLUSH_SYNC, .file = zero},
                                    {.kind = IO_FLUSH_SYNC, .file = good}};
    struct sequence sequence = {.loop = io_loop_new(1)};
    sequence.is_parallel = true;
    one_submit(&failing, &sequence, steps, 3);
    io_loop_run(sequence.loop);
    sequence.is_parallel = false;
    one_submit(&after, &sequence, steps, 1);
    io_loop_run(sequence.loop);
    assert_int_equal(failing.flush.result, -EINVAL);
    assert_int_equal(after.flush.result, -EINVAL);
    io_loop_free(sequence.loop);
    io_file_release(zero);
    io_file_release(good);
    directory_end(&directory);
}

/* The rounds grow beyond the first threads of the pool, and then beyond all of them. */
static void test_every_sync_of_a_round_of_any_size_runs(void **state)
{
    (void)state;
    enum { SYNCS_MAX = 40 };
    struct directory directory;
    struct io_file *file = NULL;
    struct one_flush flushes[SYNCS_MAX];
    directory_begin(&directory);
    assert_int_equal(io_file_open(&file, directory_join(&directory, "f"), IO_OPEN_CREATE), 0);
    struct sequence sequence = {.loop = io_loop_new(1)};
    const struct io_flush_step step = {.kind = IO_FLUSH_SYNC, .file = file};
    sequence.is_parallel = true;
    for (uint32_t count = 1; count <= SYNCS_MAX; count++) {
        uint64_t before = sequence.progress;
        for (uint32_t i = 0; i < count; i++) {
            one_submit(&flushes[i], &sequence, &step, 1);
        }
        io_loop_run(sequence.loop);
        assert_int_equal(flushes[count - 1].flush.result, 0);
        assert_int_equal(sequence.progress - before, count);
    }
    io_loop_free(sequence.loop);
    io_file_release(file);
    directory_end(&directory);
}

static void test_large_writes_that_leave_the_page_cache_keep_every_byte(void **state)
{
    (void)state;
    enum { WRITE_BYTES = 300001, WRITES = 4 };
    static uint8_t bytes[WRITES][WRITE_BYTES];
    static uint8_t content[sizeof bytes];
    struct directory directory;
    struct io_file *file = NULL;
    size_t done = 0;
    directory_begin(&directory);
    assert_int_equal(io_file_open(&file, directory_join(&directory, "f"), IO_OPEN_CREATE), 0);
    struct sequence sequence = {.loop = io_loop_new(1)};
    for (uint32_t i = 0; i < WRITES; i++) {
        struct buf_slice slice = {NULL, memset(bytes[i], (int)i + 1, WRITE_BYTES), WRITE_BYTES};
        struct io_flush_step steps[] = {
            {.kind = IO_FLUSH_WRITE,
             .file = file,
             .position = (uint64_t)i * WRITE_BYTES,
             .slices = &slice,
             .slice_count = 1,
             .is_unread = true},
            {.kind = IO_FLUSH_SYNC, .file = file},
        };
        struct one_flush one;
        one_submit(&one, &sequence, steps, 1 + i % 2); /* with and without the sync */
        io_loop_run(sequence.loop);
        assert_int_equal(one.flush.result, 0);
    }
    assert_int_equal(io_file_read(file, 0, content, sizeof content, &done), 0);
    assert_memory_equal(content, bytes, sizeof bytes);
    io_loop_free(sequence.loop);
    io_file_release(file);
    directory_end(&directory);
}

static long blocks_read(void)
{
    struct rusage usage;
    assert_int_equal(getrusage(RUSAGE_SELF, &usage), 0);
    return usage.ru_inblock;
}

static void test_an_overwrite_of_whole_pages_reads_no_old_page(void **state)
{
    (void)state;
    enum { FILE_BYTES = 1 << 20, BATCH_BYTES = 600001, ATTEMPTS = 5 };
    static uint8_t bytes[FILE_BYTES];
    const struct buf_slice slices[] = {{NULL, bytes, BATCH_BYTES},
                                       {NULL, bytes, FILE_BYTES - BATCH_BYTES}};
    struct directory directory;
    struct io_file *file = NULL;
    directory_begin(&directory);
    assert_int_equal(io_path_replace(directory_join(&directory, "f"), bytes, FILE_BYTES), 0);
    assert_int_equal(io_file_open(&file, directory_join(&directory, "f"), IO_OPEN_WRITE), 0);
    int descriptor = open(directory_join(&directory, "f"), O_RDONLY | O_CLOEXEC);
    struct io_flush_step steps[] = {
        {.kind = IO_FLUSH_WRITE,
         .file = file,
         .slices = slices,
         .slice_count = 2,
         .is_overwrite = true},
        {.kind = IO_FLUSH_SYNC, .file = file},
    };
    struct sequence sequence = {.loop = io_loop_new(1)};
    bool has_read = true;
    for (int i = 0; has_read && i < ATTEMPTS;
         i++) { /* at first the process may read its own code */
        struct one_flush one;
        assert_int_equal(posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED), 0);
        long before = blocks_read();
        one_submit(&one, &sequence, steps, 2);
        io_loop_run(sequence.loop);
        assert_int_equal(one.flush.result, 0);
        has_read = blocks_read() > before;
    }
    assert_false(has_read);
    close(descriptor);
    io_loop_free(sequence.loop);
    io_file_release(file);
    directory_end(&directory);
}

static void test_a_write_of_megabytes_keeps_the_order_of_its_slices(void **state)
{
    (void)state;
    enum { SLICE_BYTES = 200003, COUNT = 10, POSITION = 5 };
    static uint8_t bytes[COUNT][SLICE_BYTES];
    static uint8_t content[sizeof bytes + 1];
    struct buf_slice slices[COUNT];
    struct directory directory;
    struct io_file *file = NULL;
    struct one_flush one;
    size_t done = 0;
    directory_begin(&directory);
    assert_int_equal(io_file_open(&file, directory_join(&directory, "f"), IO_OPEN_CREATE), 0);
    for (int i = 0; i < COUNT; i++) {
        slices[i] = (struct buf_slice){NULL, memset(bytes[i], i + 1, SLICE_BYTES), SLICE_BYTES};
    }
    struct io_flush_step step = {.kind = IO_FLUSH_WRITE,
                                 .file = file,
                                 .position = POSITION,
                                 .slices = slices,
                                 .slice_count = COUNT};
    struct sequence sequence = {.loop = io_loop_new(1)};
    one_submit(&one, &sequence, &step, 1);
    io_loop_run(sequence.loop);
    assert_int_equal(one.flush.result, 0);
    assert_int_equal(io_file_read(file, POSITION, content, sizeof content, &done), 0);
    assert_int_equal(done, sizeof bytes);
    assert_memory_equal(content, bytes, sizeof bytes);
    io_loop_free(sequence.loop);
    io_file_release(file);
    directory_end(&directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_flushes_finish_in_order_and_write_what_they_say),
        cmocka_unit_test(test_many_slices_and_all_kinds_of_steps),
        cmocka_unit_test(test_large_writes_that_leave_the_page_cache_keep_every_byte),
        cmocka_unit_test(test_an_overwrite_of_whole_pages_reads_no_old_page),
        cmocka_unit_test(test_a_write_of_megabytes_keeps_the_order_of_its_slices),
        cmocka_unit_test(test_a_failed_write_is_for_good),
        cmocka_unit_test(test_a_failed_sync_among_others_is_for_good),
        cmocka_unit_test(test_every_sync_of_a_round_of_any_size_runs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
