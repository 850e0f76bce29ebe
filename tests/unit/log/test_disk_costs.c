/* SPDX-License-Identifier: Apache-2.0
 *
 * test_disk_costs.c -- the settings that modelled disks get, under clients that keep them busy.
 */
#include "log/disk_costs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define MS 1000000ull
#define KB 1000ull
#define RECORD_LOGS 20 /* in each WAL record */

struct disk {
    uint64_t megabytes; /* a second */
    uint64_t syncs;     /* likewise */
    uint64_t slow_each; /* so many flushes have one that takes long; 0: none does */
    uint64_t idle_percent;
};

static struct log_disk_costs costs;
static uint64_t now_ns;

/* Runs for some minutes with appends of one size, and returns the percentage of the time with WAL
 * records. */
static uint64_t run(struct disk disk, uint64_t bytes)
{
    uint64_t begin_ns = now_ns;
    uint64_t wal_ns = 0;
    for (uint64_t i = 0; now_ns - begin_ns < 400000 * MS; i++) {
        struct log_disk_work work = {.is_wal = bytes <= log_wal_threshold(&costs),
                                     .queued_ns = 5 * MS};
        work.bytes = work.is_wal ? RECORD_LOGS * bytes : bytes;
        work.duration_ns = disk.slow_each > 0 && i % disk.slow_each == 0 ? 30 * MS : MS;
        uint64_t bytes_ns = (work.is_wal ? 2 : 1) * work.bytes * 1000 / disk.megabytes;
        uint64_t busy_ns = bytes_ns > 1000 * MS / disk.syncs ? bytes_ns : 1000 * MS / disk.syncs;
        uint64_t whole_ns = busy_ns * 100 / (100 - disk.idle_percent);
        now_ns += whole_ns;
        wal_ns += work.is_wal ? whole_ns : 0;
        log_disk_costs_begin_flush(&costs, now_ns - busy_ns);
        log_disk_costs_note_write_back(&costs, work.is_wal ? work.bytes : 0);
        log_disk_costs_end_flush(&costs, work, now_ns);
        assert_in_range(log_wal_threshold(&costs), LOG_WAL_THRESHOLD_MIN, LOG_WAL_THRESHOLD_MAX);
    }
    return wal_ns * 100 / (now_ns - begin_ns);
}

static void begin(void)
{
    memset(&costs, 0, sizeof costs);
    now_ns = 0;
}

static void test_the_clearly_faster_way_takes_most_of_the_time(void **state)
{
    (void)state;
    for (uint64_t megabytes = 60; megabytes < 1000; megabytes *= 4) {
        for (uint64_t syncs = 200; syncs < 10000; syncs *= 6) {
            for (uint64_t bytes = 10 * KB; bytes < 100 * KB; bytes *= 3) {
                begin();
                uint64_t wal_percent = run((struct disk){megabytes, syncs, 5, 0}, bytes);
                if (bytes * syncs >= megabytes * MS) {
                    assert_in_range(wal_percent, 0, 3);
                } else if (bytes * syncs <= megabytes * MS / 4) {
                    assert_in_range(wal_percent, 85, 100);
                }
            }
        }
    }
}

static void test_a_disk_that_keeps_up_returns_to_the_default(void **state)
{
    (void)state;
    for (uint64_t idle_percent = 0; idle_percent <= 60; idle_percent += 60) {
        begin();
        (void)run((struct disk){60, 10000, 5, 0}, 10 * KB);
        assert_in_range(run((struct disk){500, 10000, 0, idle_percent}, 10 * KB), 99, 100);
        assert_int_equal(log_wal_threshold(&costs), LOG_WAL_THRESHOLD_DEFAULT);
        assert_int_equal(log_flush_period_ns(&costs), 0);
    }
}

/* The modelled bandwidth stands for the offered load here. */
static void test_a_light_load_on_a_slow_disk_keeps_sharing_syncs(void **state)
{
    (void)state;
    begin();
    assert_int_equal(run((struct disk){100, 250, 1, 0}, 10 * KB), 100);
    assert_false(log_disk_is_congested(&costs));
    assert_in_range(run((struct disk){10, 250, 5, 0}, 10 * KB), 99, 100);
    assert_true(log_disk_is_congested(&costs));
}

static void test_only_medium_flushes_under_a_cap_get_a_period(void **state)
{
    (void)state;
    begin();
    (void)run((struct disk){125, 1500, 5, 0}, 80 * KB);
    assert_in_range(log_flush_period_ns(&costs), 5 * MS, 12 * MS);
    (void)run((struct disk){125, 1500, 5, 0}, 800 * KB);
    assert_int_equal(log_flush_period_ns(&costs), 0);
    (void)run((struct disk){125, 1500, 1, 0}, 80 * KB);
    assert_int_equal(log_flush_period_ns(&costs), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_clearly_faster_way_takes_most_of_the_time),
        cmocka_unit_test(test_a_disk_that_keeps_up_returns_to_the_default),
        cmocka_unit_test(test_a_light_load_on_a_slow_disk_keeps_sharing_syncs),
        cmocka_unit_test(test_only_medium_flushes_under_a_cap_get_a_period),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
