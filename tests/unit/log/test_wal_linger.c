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
#define SHARDS_MAX 64
#define SECONDS 4ull

/* The clients of some shards. */
struct clients {
    uint64_t shards;
    uint64_t bytes;    /* of an append */
    uint64_t pause_ms; /* between appends, beyond the first millisecond */
    bool await_responses;
};

struct result {
    uint64_t records[2]; /* in a second, for each kind of clients */
    uint64_t moments;    /* milliseconds of a second in which records start */
};

struct shard {
    struct wal_linger linger;
    uint64_t waiting_bytes;
};

/* Returns whether the shard writes a record in this millisecond. */
static bool step(struct shard *shard, const struct clients *clients, struct log_disk_costs *costs,
                 uint64_t ms)
{
    if (ms % (clients->pause_ms + 1) == 0 &&
        !(clients->await_responses && shard->waiting_bytes > 0)) {
        shard->waiting_bytes += clients->bytes;
        wal_linger_note_append(&shard->linger, ms * MS);
    }
    const struct log_disk_work work = {
        .is_wal = true, .bytes = shard->waiting_bytes, .duration_ns = MS / 2};
    if (work.bytes == 0 || wal_linger_due_ns(&shard->linger, work.bytes) > ms * MS) {
        return false;
    }
    wal_linger_note_record(&shard->linger, costs, ms * MS);
    log_disk_costs_begin_flush(costs, ms * MS);
    log_disk_costs_end_flush(costs, work, ms * MS);
    shard->waiting_bytes = 0;
    return true;
}

/* Returns the counts of the last second.  The shards begin one after the other. */
static struct result run(uint32_t congestion, struct clients first, struct clients second)
{
    struct log_disk_costs costs = {0};
    struct shard shards[SHARDS_MAX] = {0};
    struct result result = {0};
    for (uint64_t ms = 1; ms <= SECONDS * 1000; ms++) {
        if (ms % 1000 == 1) {
            result = (struct result){0};
        }
        bool has_record = false;
        for (uint64_t i = 0; i < first.shards + second.shards && i < ms; i++) {
            bool is_second = i >= first.shards;
            costs.congestion = congestion;
            if (step(&shards[i], is_second ? &second : &first, &costs, ms)) {
                result.records[is_second]++;
                has_record = true;
            }
        }
        result.moments += has_record;
    }
    return result;
}

static const struct clients nobody;
static const uint32_t congested = 2 * LOG_CONGESTION_LASTING;

static struct clients even(uint64_t shards, uint64_t bytes_per_ms)
{
    return (struct clients){.shards = shards, .bytes = bytes_per_ms / shards};
}

static void test_up_to_32_shards_take_about_a_sync_in_a_millisecond(void **state)
{
    (void)state;
    for (uint64_t shards = 1; shards <= SHARDS_MAX; shards++) {
        for (uint64_t bytes = 10000; bytes <= 40000; bytes *= 2) {
            assert_in_range(run(congested, even(shards, bytes), nobody).records[0], 160,
                            shards <= 32 ? 1100 : 32 * shards);
        }
    }
}

static void test_shards_with_a_small_part_of_the_load_linger_too(void **state)
{
    (void)state;
    for (uint64_t heavy = 1; heavy < 16; heavy++) {
        const struct result result = run(congested, even(heavy, 14000), even(16 - heavy, 1600));
        assert_in_range(result.records[1], 60 * (16 - heavy), 65 * (16 - heavy));
        assert_in_range(result.records[0] + result.records[1], 950, 1300);
    }
}

static void test_the_shards_write_at_the_same_moments(void **state)
{
    (void)state;
    assert_in_range(run(congested, even(16, 20000), nobody).moments, 62, 63);
}

static void test_no_record_waits_without_congestion_or_a_heavy_load(void **state)
{
    (void)state;
    for (uint64_t shards = 1; shards <= SHARDS_MAX; shards++) {
        assert_int_equal(run(0, even(shards, 20000), nobody).records[0], 1000 * shards);
        assert_int_equal(run(congested, even(shards, 7000), nobody).records[0], 1000 * shards);
    }
}

static void test_rare_appends_neither_wait_nor_prolong_the_linger(void **state)
{
    (void)state;
    const struct result result =
        run(congested, even(2, 10000), (struct clients){30, 100, .pause_ms = 99});
    assert_in_range(result.records[0], 2 * 166, 2 * 167);
    assert_int_equal(result.records[1], 30 * 10);
}

static void test_clients_that_await_each_response_end_the_linger_of_their_shards(void **state)
{
    (void)state;
    for (uint64_t shards = 1; shards <= 32; shards++) {
        for (uint64_t bytes = 100; bytes < LOG_LINGER_BYTES; bytes *= 2) {
            const struct clients waiting = {shards, bytes, .await_responses = true};
            assert_int_equal(run(congested, waiting, nobody).records[0], 1000 * shards);
            const struct result beside = run(congested, waiting, even(2, 10000));
            assert_int_equal(beside.records[0], 1000 * shards);
            assert_in_range(beside.records[1], 100, 450);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_up_to_32_shards_take_about_a_sync_in_a_millisecond),
        cmocka_unit_test(test_shards_with_a_small_part_of_the_load_linger_too),
        cmocka_unit_test(test_the_shards_write_at_the_same_moments),
        cmocka_unit_test(test_no_record_waits_without_congestion_or_a_heavy_load),
        cmocka_unit_test(test_rare_appends_neither_wait_nor_prolong_the_linger),
        cmocka_unit_test(test_clients_that_await_each_response_end_the_linger_of_their_shards),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
