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
#define SECOND (1000 * MS)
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
static bool is_recycling; /* flushes of single logs write to recycled segments */

/* Runs with appends of one size, and returns the time with WAL records. */
static uint64_t run_for(uint64_t seconds, struct disk disk, uint64_t bytes)
{
    uint64_t begin_ns = now_ns;
    uint64_t wal_ns = 0;
    for (uint64_t i = 0; now_ns - begin_ns < seconds * SECOND; i++) {
        struct log_disk_work work = {.is_wal = bytes <= log_wal_threshold(&costs),
                                     .queued_ns = 5 * MS};
        work.is_recycled = is_recycling && !work.is_wal;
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
    return wal_ns;
}

/* Runs for some minutes, and returns the percentage of the time with WAL records. */
static uint64_t run(struct disk disk, uint64_t bytes)
{
    uint64_t begin_ns = now_ns;
    uint64_t wal_ns = run_for(400, disk, bytes);
    return wal_ns * 100 / (now_ns - begin_ns);
}

static void begin(void)
{
    memset(&costs, 0, sizeof costs);
    now_ns = 0;
    is_recycling = false;
}

/* Lets a volume with this bandwidth pass its first trial, under appends of 60 KB. */
static void begin_recycling(uint64_t megabytes)
{
    begin();
    is_recycling = true;
    (void)run_for(30, (struct disk){megabytes, 3000, 5, 0}, 60 * KB);
    assert_in_range(log_wal_threshold(&costs), LOG_WAL_THRESHOLD_MIN, LOG_WAL_THRESHOLD_DEFAULT);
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

static void test_idle_time_does_not_count_as_the_time_of_syncs(void **state)
{
    (void)state;
    begin_recycling(160);
    assert_int_not_equal(log_flush_period_ns(&costs), 0);
    assert_int_equal(run_for(30, (struct disk){125, 3000, 5, 45}, 60 * KB), 0);
}

/* One flush takes so long, and no other ends meanwhile. */
static void stall(uint64_t duration_ns)
{
    const struct log_disk_work work = {.is_wal = 60 * KB <= log_wal_threshold(&costs),
                                       .bytes = 60 * KB,
                                       .duration_ns = duration_ns};
    log_disk_costs_begin_flush(&costs, now_ns);
    now_ns += duration_ns;
    log_disk_costs_end_flush(&costs, work, now_ns);
}

static void test_a_stall_misleads_no_estimate(void **state)
{
    (void)state;
    const struct disk scarce_bandwidth = {125, 3000, 5, 0};
    const struct disk scarce_syncs = {500, 2000, 5, 0};
    for (uint64_t stall_ns = 200 * MS; stall_ns < 10 * SECOND; stall_ns *= 2) {
        begin_recycling(125);
        stall(stall_ns);
        assert_int_equal(run_for(10, scarce_bandwidth, 60 * KB), 0);

        begin();
        is_recycling = true;
        (void)run_for(2, scarce_syncs, 60 * KB);
        stall(stall_ns);
        assert_in_range(run(scarce_syncs, 60 * KB), 85, 100);
    }
}

/* The load of the window before the stall shows neither limit of the disk. */
static void test_a_stall_under_a_light_load_does_not_lower_the_bandwidth(void **state)
{
    (void)state;
    for (uint64_t stall_ns = SECOND; stall_ns < 10 * SECOND; stall_ns *= 2) {
        begin();
        is_recycling = true;
        (void)run_for(5, (struct disk){100, 3000, 0, 70}, 2 * KB);
        stall(stall_ns);
        assert_in_range(run((struct disk){500, 1500, 5, 0}, 48 * KB), 85, 100);
    }
}

/* Both limits are too near for the WAL to pay. */
static void test_a_stall_does_not_count_as_the_time_of_syncs(void **state)
{
    (void)state;
    const struct disk disk = {125, 2000, 5, 0};
    for (uint64_t stall_ns = 400 * MS; stall_ns < 10 * SECOND; stall_ns *= 2) {
        begin_recycling(125);
        assert_int_equal(run_for(5, disk, 40 * KB), 0);
        stall(stall_ns);
        assert_int_equal(run_for(10, disk, 40 * KB), 0);
    }
}

static void test_the_rate_of_an_old_window_does_not_raise_the_bandwidth(void **state)
{
    (void)state;
    const struct disk slowed = {125, 4000, 0, 0};
    begin();
    is_recycling = true;
    (void)run_for(5, (struct disk){1000, 4000, 0, 0}, 1000 * KB);
    (void)run_for(60, slowed, 4 * KB);
    assert_int_equal(run_for(10, slowed, 60 * KB), 0);
}

/* Appends near the default threshold take three quarters of the bandwidth or a little less. */
static void test_the_threshold_does_not_flap_where_both_limits_are_near(void **state)
{
    (void)state;
    for (uint64_t bytes = 28 * KB; bytes <= 34 * KB; bytes += 2 * KB) {
        begin();
        assert_in_range(run((struct disk){125, 3000, 5, 0}, bytes), 0, 5);
    }
}

static void test_recycling_makes_trials_of_the_bandwidth_rare(void **state)
{
    (void)state;
    const struct disk capped = {125, 3000, 5, 0};
    begin_recycling(125);
    assert_int_equal(run_for(1800, capped, 60 * KB), 0);
    is_recycling = false;
    assert_int_not_equal(run_for(180, capped, 60 * KB), 0);
}

static void test_recycling_logs_find_a_higher_bandwidth_within_an_hour(void **state)
{
    (void)state;
    const struct disk widened = {1000, 2000, 5, 0};
    begin_recycling(125);
    (void)run_for(3600, widened, 60 * KB);
    assert_in_range(run(widened, 60 * KB), 85, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_clearly_faster_way_takes_most_of_the_time),
        cmocka_unit_test(test_a_disk_that_keeps_up_returns_to_the_default),
        cmocka_unit_test(test_a_light_load_on_a_slow_disk_keeps_sharing_syncs),
        cmocka_unit_test(test_only_medium_flushes_under_a_cap_get_a_period),
        cmocka_unit_test(test_idle_time_does_not_count_as_the_time_of_syncs),
        cmocka_unit_test(test_a_stall_misleads_no_estimate),
        cmocka_unit_test(test_a_stall_under_a_light_load_does_not_lower_the_bandwidth),
        cmocka_unit_test(test_a_stall_does_not_count_as_the_time_of_syncs),
        cmocka_unit_test(test_the_rate_of_an_old_window_does_not_raise_the_bandwidth),
        cmocka_unit_test(test_the_threshold_does_not_flap_where_both_limits_are_near),
        cmocka_unit_test(test_recycling_makes_trials_of_the_bandwidth_rare),
        cmocka_unit_test(test_recycling_logs_find_a_higher_bandwidth_within_an_hour),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
