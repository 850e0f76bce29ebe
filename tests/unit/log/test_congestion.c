/* SPDX-License-Identifier: Apache-2.0
 *
 * test_congestion.c -- the linger and the measured congestion act on each other.  The WAL records
 * of all shards queue in one modelled disk, which takes a limited number of syncs in a second.
 */
#include "log/wal/wal_linger.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define US 1000ull
#define MS 1000000ull
#define SECOND 1000000000ull
#define STEP_NS (200 * US)
#define SHARDS_MAX 32

struct load {
    uint64_t shards;
    uint64_t appends; /* of all shards in a second; 0: each shard's client awaits its response */
    uint64_t bytes;   /* of an append */
};

struct result {
    uint64_t syncs;           /* in a second */
    uint64_t fewest_appends;  /* of a shard in a second */
    uint64_t lingering_steps; /* with the linger on */
};

struct shard {
    struct wal_linger linger;
    uint64_t waiting_bytes;
    struct log_disk_work flush; /* no bytes: none runs */
    uint64_t flush_end_ns;
    uint64_t appends;
};

static struct {
    struct log_disk_costs costs;
    struct shard shards[SHARDS_MAX];
    uint64_t now_ns;
    uint64_t disk_free_ns;
} model;

static void begin(uint32_t fixed_threshold_bytes)
{
    memset(&model, 0, sizeof model);
    model.costs.fixed_threshold_bytes = fixed_threshold_bytes;
}

static void append(struct shard *shard, uint64_t bytes)
{
    shard->waiting_bytes += bytes;
    shard->appends++;
    wal_linger_note_append(&shard->linger, shard->flush.bytes > 0, model.now_ns);
}

/* Returns whether the shard starts a record.  A sync ends a millisecond after its turn. */
static bool step(struct shard *shard, uint64_t disk_syncs)
{
    if (shard->flush.bytes > 0 && shard->flush_end_ns <= model.now_ns) {
        log_disk_costs_end_flush(&model.costs, shard->flush, model.now_ns);
        shard->flush.bytes = 0;
    }
    if (shard->flush.bytes > 0 || shard->waiting_bytes == 0 ||
        wal_linger_due_ns(&shard->linger, shard->waiting_bytes) > model.now_ns) {
        return false;
    }
    wal_linger_note_record(&shard->linger, &model.costs, model.now_ns);
    log_disk_costs_begin_flush(&model.costs, model.now_ns);
    model.disk_free_ns = model.disk_free_ns > model.now_ns ? model.disk_free_ns : model.now_ns;
    model.disk_free_ns += SECOND / disk_syncs;
    shard->flush_end_ns = model.disk_free_ns + MS;
    shard->flush = (struct log_disk_work){.is_wal = true,
                                          .bytes = shard->waiting_bytes,
                                          .duration_ns = shard->flush_end_ns - model.now_ns};
    shard->waiting_bytes = 0;
    return true;
}

static struct result run(struct load load, uint64_t disk_syncs, uint64_t seconds)
{
    struct result result = {.fewest_appends = UINT64_MAX};
    uint64_t sent = 0;
    for (uint64_t passed_ns = 0; passed_ns < seconds * SECOND; passed_ns += STEP_NS) {
        model.now_ns += STEP_NS;
        for (; sent < passed_ns * load.appends / SECOND; sent++) {
            append(&model.shards[sent % load.shards], load.bytes);
        }
        for (struct shard *shard = model.shards; shard < model.shards + load.shards; shard++) {
            if (load.appends == 0 && shard->flush.bytes == 0 && shard->waiting_bytes == 0) {
                append(shard, load.bytes);
            }
            result.syncs += step(shard, disk_syncs);
        }
        result.lingering_steps += log_linger_ns(&model.costs) > 0;
    }
    result.syncs /= seconds;
    for (struct shard *shard = model.shards; shard < model.shards + load.shards; shard++) {
        uint64_t appends = shard->appends / seconds;
        result.fewest_appends = appends < result.fewest_appends ? appends : result.fewest_appends;
        shard->appends = 0;
    }
    return result;
}

/* The records of one interval queue for longer than a slow flush takes. */
static void test_the_linger_ends_when_the_disk_has_recovered(void **state)
{
    (void)state;
    for (uint64_t shards = 16; shards <= SHARDS_MAX; shards *= 2) {
        for (uint64_t slow_seconds = 5; slow_seconds <= 125; slow_seconds *= 25) {
            const struct load load = {shards, 1330, 7700};
            begin(0);
            assert_int_equal(run(load, 1500, 2).lingering_steps, 0);
            assert_int_not_equal(run(load, 1100, slow_seconds).lingering_steps, 0);
            (void)run(load, 1500, slow_seconds < 60 ? slow_seconds : 61);
            assert_int_equal(run(load, 1500, 5).lingering_steps, 0);
        }
    }
}

static void test_many_shards_leave_a_congested_disk_some_of_its_syncs_at_any_load(void **state)
{
    (void)state;
    for (uint64_t shards = 16; shards <= SHARDS_MAX; shards *= 2) {
        for (uint64_t bytes = 100; bytes <= 2500; bytes *= 5) {
            const struct load load = {shards, 400 * shards, bytes};
            begin(0);
            (void)run(load, 1500, 1);
            (void)run(load, 1500, 15);
            const struct result result = run(load, 1500, 20);
            assert_in_range(result.syncs, 900, 1050);
            assert_in_range(result.lingering_steps * STEP_NS, 18 * SECOND, 20 * SECOND);
        }
    }
}

static void test_few_small_records_do_not_linger_on_a_congested_disk(void **state)
{
    (void)state;
    const struct load load = {16, 3200, 1000};
    begin(0);
    assert_int_equal(run(load, 900, 10).lingering_steps, 0);
    assert_true(log_disk_is_congested(&model.costs));
}

static void test_clients_that_await_each_response_keep_their_rate_on_a_congested_disk(void **state)
{
    (void)state;
    for (uint64_t shards = 16; shards <= SHARDS_MAX; shards += 8) {
        for (uint64_t disk_syncs = 1100; disk_syncs <= 1900; disk_syncs += 400) {
            begin(0);
            const struct result result = run((struct load){shards, 0, 100}, disk_syncs, 25);
            assert_int_not_equal(result.lingering_steps, 0);
            assert_in_range(result.fewest_appends * shards, disk_syncs * 9 / 10, disk_syncs);
        }
    }
}

static void
test_the_congestion_is_measured_with_any_threshold_and_ends_on_an_idle_disk(void **state)
{
    (void)state;
    const struct load load = {16, 3200, 100};
    for (uint32_t fixed_bytes = 0; fixed_bytes <= 32768; fixed_bytes += 32768) {
        begin(fixed_bytes);
        assert_int_equal(run(load, 1500, 30).lingering_steps > 0, fixed_bytes == 0);
        assert_true(log_disk_is_congested_at(&model.costs, model.now_ns + 100 * SECOND));
        (void)run((struct load){16, 1, 100}, 1500, 1); /* the flushes end */
        assert_true(log_disk_is_congested_at(&model.costs, model.now_ns + 50 * SECOND));
        assert_false(log_disk_is_congested_at(&model.costs, model.now_ns + 61 * SECOND));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_linger_ends_when_the_disk_has_recovered),
        cmocka_unit_test(test_many_shards_leave_a_congested_disk_some_of_its_syncs_at_any_load),
        cmocka_unit_test(test_few_small_records_do_not_linger_on_a_congested_disk),
        cmocka_unit_test(test_clients_that_await_each_response_keep_their_rate_on_a_congested_disk),
        cmocka_unit_test(
            test_the_congestion_is_measured_with_any_threshold_and_ends_on_an_idle_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
