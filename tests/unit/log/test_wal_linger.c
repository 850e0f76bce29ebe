/* SPDX-License-Identifier: Apache-2.0
 *
 * test_wal_linger.c -- how many WAL records the shards of a modelled broker write, and when.
 */
#include "log/wal/wal_linger.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MS 1000000ull
#define SHARDS_MAX 32
#define SECONDS 3ull

struct load {
    uint64_t shards;
    uint64_t bytes_per_ms; /* of all these shards */
    uint64_t light_shards; /* further ones, with 100 bytes in each millisecond */
    bool awaits_responses; /* the clients send nothing while a record waits */
    bool is_disk_congested;
};

struct result {
    uint64_t records;       /* a second, without those of light shards */
    uint64_t moments;       /* milliseconds of a second in which these records start */
    uint64_t light_records; /* a second */
};

struct shard {
    struct wal_linger linger;
    uint64_t waiting_bytes;
};

/* Returns whether the shard writes a record in this millisecond. */
static bool append(struct shard *shard, struct log_disk_costs *costs, uint64_t bytes,
                   uint64_t now_ns)
{
    shard->waiting_bytes += bytes;
    if (wal_linger_due_ns(&shard->linger, shard->waiting_bytes) > now_ns) {
        return false;
    }
    const struct log_disk_work work = {
        .is_wal = true, .bytes = shard->waiting_bytes, .duration_ns = MS / 2};
    wal_linger_note_record(&shard->linger, costs, work.bytes, now_ns);
    log_disk_costs_begin_flush(costs, now_ns);
    log_disk_costs_end_flush(costs, work, now_ns);
    shard->waiting_bytes = 0;
    return true;
}

/* Returns the counts of the last second.  The shards begin one after the other. */
static struct result run(struct load load)
{
    struct log_disk_costs costs = {0};
    struct shard shards[SHARDS_MAX] = {0};
    struct result result = {0};
    for (uint64_t ms = 1; ms <= SECONDS * 1000; ms++) {
        if (ms % 1000 == 1) {
            result = (struct result){0};
        }
        uint64_t records_before = result.records;
        for (uint64_t i = 0; i < load.shards + load.light_shards && i < ms; i++) {
            costs.congestion = load.is_disk_congested ? 2 * LOG_CONGESTION_LASTING : 0;
            if (i >= load.shards) {
                result.light_records += append(&shards[i], &costs, 100, ms * MS);
            } else {
                bool is_silent = load.awaits_responses && shards[i].waiting_bytes > 0;
                uint64_t bytes = is_silent ? 0 : load.bytes_per_ms / load.shards;
                result.records += append(&shards[i], &costs, bytes, ms * MS);
            }
        }
        result.moments += result.records > records_before;
    }
    return result;
}

static void test_any_number_of_shards_takes_at_most_about_a_sync_in_a_millisecond(void **state)
{
    (void)state;
    for (uint64_t shards = 1; shards <= SHARDS_MAX; shards++) {
        for (uint64_t bytes = 10000; bytes <= 40000; bytes *= 2) {
            const struct load load = {shards, bytes, .is_disk_congested = true};
            assert_in_range(run(load).records, 160, 1100);
        }
    }
}

static void test_the_shards_write_at_the_same_moments(void **state)
{
    (void)state;
    assert_in_range(run((struct load){16, 20000, .is_disk_congested = true}).moments, 62, 63);
}

static void test_no_record_waits_without_congestion_or_a_heavy_load(void **state)
{
    (void)state;
    for (uint64_t shards = 1; shards <= SHARDS_MAX; shards++) {
        assert_int_equal(run((struct load){shards, 20000, .is_disk_congested = false}).records,
                         1000 * shards);
        assert_int_equal(run((struct load){shards, 7000, .is_disk_congested = true}).records,
                         1000 * shards);
    }
}

static void test_light_shards_neither_wait_nor_prolong_the_wait(void **state)
{
    (void)state;
    const struct result result = run((struct load){2, 10000, 30, .is_disk_congested = true});
    assert_in_range(result.moments, 166, 167);
    assert_int_equal(result.light_records, 30 * 1000);
}

static void test_clients_that_wait_for_each_response_end_the_lingering_of_all_shards(void **state)
{
    (void)state;
    for (uint64_t shards = 1; shards <= SHARDS_MAX; shards++) {
        const struct load load = {shards, 20000, .awaits_responses = true,
                                  .is_disk_congested = true};
        assert_int_equal(run(load).records, 1000 * shards);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_any_number_of_shards_takes_at_most_about_a_sync_in_a_millisecond),
        cmocka_unit_test(test_the_shards_write_at_the_same_moments),
        cmocka_unit_test(test_no_record_waits_without_congestion_or_a_heavy_load),
        cmocka_unit_test(test_light_shards_neither_wait_nor_prolong_the_wait),
        cmocka_unit_test(test_clients_that_wait_for_each_response_end_the_lingering_of_all_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
