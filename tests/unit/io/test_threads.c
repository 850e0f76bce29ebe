/* SPDX-License-Identifier: Apache-2.0
 *
 * test_threads.c -- starts shards when the system allows too few threads, as in a container.  The
 * start fails with a reason and leaves nothing behind, whichever thread is missing.  Jobs that can
 * run side by side need no more than one thread.  Only one thread trims memory at a time.
 */
#define _GNU_SOURCE
#include "io/file.h"
#include "io/process.h"
#include "io/shard.h"

#include <dlfcn.h>
#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define SHARDS 2
#define THREADS (8 * SHARDS)

static int threads_left;

typedef int (*create_function)(pthread_t *thread, const pthread_attr_t *attributes,
                               void *(*run)(void *), void *argument);

/* Stands before the C library's. */
int pthread_create(pthread_t *restrict thread, const pthread_attr_t *restrict attributes,
                   void *(*run)(void *), void *restrict argument)
{
    create_function next;
    void *found = dlsym(RTLD_NEXT, "pthread_create");
    memcpy(&next, &found, sizeof next);
    return threads_left-- > 0 ? next(thread, attributes, run, argument) : EAGAIN;
}

static void test_a_missing_thread_is_said_at_the_start(void **state)
{
    (void)state;
    for (int given = 0; given <= THREADS; given++) {
        char error[256] = "";
        threads_left = given;
        struct shards *shards = shards_new(SHARDS, 5);
        assert_int_equal(shards_make_threads(shards, error, sizeof error), given == THREADS);
        if (given < THREADS) {
            assert_non_null(strstr(error, "2 shards need 16 threads"));
            assert_non_null(strstr(error, "--pids-limit"));
        }
        shards_free(shards);
    }
}

#define ITEMS 40

static pthread_barrier_t all_are_here;
static atomic_int runs[ITEMS];

static void run_once(void *item)
{
    atomic_fetch_add((atomic_int *)item, 1);
}

/* Comes back only when as many others run at the same time. */
static void meet(void *item)
{
    run_once(item);
    pthread_barrier_wait(&all_are_here);
}

static void run_all(void (*run)(void *item), int threads, uint32_t count)
{
    void *items[ITEMS];
    for (uint32_t i = 0; i < ITEMS; i++) {
        atomic_store(&runs[i], 0);
        items[i] = &runs[i];
    }
    threads_left = threads;
    io_run_side_by_side(run, items, count);
    for (uint32_t i = 0; i < ITEMS; i++) {
        assert_int_equal(atomic_load(&runs[i]), i < count ? 1 : 0);
    }
}

static void test_items_run_side_by_side_and_once(void **state)
{
    (void)state;
    pthread_barrier_init(&all_are_here, NULL, 4);
    run_all(meet, 3, ITEMS);
    run_all(meet, 100, 4);
    pthread_barrier_destroy(&all_are_here);
    run_all(run_once, 100, ITEMS);
    run_all(run_once, 0, ITEMS);
    run_all(run_once, 100, 1);
    run_all(run_once, 100, 0);
}

static atomic_int trims;

static void trim(void *item)
{
    run_once(item);
    io_process_trim_memory();
}

/* Stands before the C library's.  During the first call, more jobs ask for a trim. */
int malloc_trim(size_t pad)
{
    (void)pad;
    if (atomic_fetch_add(&trims, 1) == 0) {
        run_all(trim, 3, 4);
    }
    return 0;
}

static void test_trims_never_overlap(void **state)
{
    (void)state;
    io_process_trim_memory();
    assert_int_equal(atomic_load(&trims), 1);
    io_process_trim_memory();
    assert_int_equal(atomic_load(&trims), 2);
}

#define BLOCKS 200
#define BLOCK_BYTES 60000

static long status_number(const char *name)
{
    char text[8192] = "";
    FILE *status = fopen("/proc/self/status", "re");
    assert_true(fread(text, 1, sizeof text - 1, status) > 0);
    fclose(status);
    return strtol(strstr(text, name) + strlen(name), NULL, 10);
}

static void allocate_and_free(struct io_work *work)
{
    (void)work;
    static void *volatile blocks[BLOCKS];
    for (size_t i = 0; i < BLOCKS; i++) {
        blocks[i] = memset(malloc(BLOCK_BYTES), 1, BLOCK_BYTES);
    }
    for (size_t i = 0; i < BLOCKS; i++) {
        free(blocks[i]);
    }
}

static struct io_loop *loop;

static void stop_after_work(struct io_work *work)
{
    (void)work;
    io_loop_stop(loop);
}

static void test_a_trim_reaches_the_top_of_another_threads_arena(void **state)
{
    (void)state;
    if (mallinfo2().arena == 0) {
        skip(); /* a sanitizer has replaced the allocator */
    }
    struct io_work work = {.run = allocate_and_free, .done = stop_after_work};
    threads_left = THREADS;
    loop = io_loop_new(1);
    io_process_trim_memory();
    io_work_submit(loop, &work);
    io_loop_run(loop);
    long kept_kilobytes = status_number("RssAnon:");
    io_process_trim_memory();
    assert_true(kept_kilobytes - status_number("RssAnon:") > BLOCKS * BLOCK_BYTES / 1024 / 2);
    io_loop_free(loop);
}

static void count_flush(struct io_flush *flush)
{
    (void)flush;
    atomic_fetch_add(&runs[0], 1);
}

static void stop_at_time(struct io_timer *timer)
{
    (void)timer;
    io_loop_stop(loop);
}

static void test_the_threads_of_a_burst_of_flushes_end_and_come_again(void **state)
{
    (void)state;
    enum { FLUSHES = 12, KEPT = 3, LOOKS_MAX = 600 };
    static struct io_flush flushes[FLUSHES];
    struct io_timer timer;
    long before = status_number("Threads:");
    threads_left = 2 * FLUSHES;
    atomic_store(&runs[0], 0);
    loop = io_loop_new(1);
    io_timer_init(&timer, stop_at_time);
    for (int burst = 0; burst < 2; burst++) {
        for (int i = 0; status_number("Threads:") > before + KEPT; i++) {
            assert_true(i < LOOKS_MAX);
            io_timer_start(loop, &timer, io_now_ns(loop) + 100000000);
            io_loop_run(loop);
        }
        assert_int_equal(atomic_load(&runs[0]), burst * FLUSHES);
        for (size_t i = 0; i < FLUSHES; i++) {
            flushes[i] = (struct io_flush){.is_parallel = true, .done = count_flush};
            io_flush_submit(loop, &flushes[i]);
        }
    }
    assert_int_equal(threads_left, KEPT);
    io_loop_free(loop);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_missing_thread_is_said_at_the_start),
        cmocka_unit_test(test_items_run_side_by_side_and_once),
        cmocka_unit_test(test_trims_never_overlap),
        cmocka_unit_test(test_a_trim_reaches_the_top_of_another_threads_arena),
        cmocka_unit_test(test_the_threads_of_a_burst_of_flushes_end_and_come_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
