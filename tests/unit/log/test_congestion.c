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
#define SLICE_NS (100 * MS)
#define SHARDS_MAX 32

struct load {
    uint64_t shards;
    uint64_t appends; /* of all shards in a second */
    uint64_t bytes;   /* of an append */
};

struct result {
    uint64_t syncs; /* in a second */
    uint64_t lingering_ms;
};

struct shard {
    struct wal_linger linger;
    uint64_t waiting_bytes;
    struct log_disk_work flush; /* no bytes: none runs */
    uint64_t flush_end_ns;
};

static struct {
    struct log_disk_costs costs;
    struct shard shards[SHARDS_MAX];
    uint64_t now_ns;
    uint64_t disk_free_ns;
    uint64_t slice_syncs_max; /* the cap of a volume; 0: none */
    uint64_t slice;
    uint64_t slice_syncs;
} model;

static void begin(uint32_t fixed_threshold_bytes)
{
    memset(&model, 0, sizeof model);
    model.costs.fixed_threshold_bytes = fixed_threshold_bytes;
}

/* A capped volume holds a sync back until the next slice of time. */
static void apply_cap(void)
{
    if (model.disk_free_ns / SLICE_NS > model.slice) {
        model.slice = model.disk_free_ns / SLICE_NS;
        model.slice_syncs = 0;
    }
    if (model.slice_syncs_max > 0 && ++model.slice_syncs > model.slice_syncs_max) {
        model.disk_free_ns = ++model.slice * SLICE_NS;
        model.slice_syncs = 1;
    }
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
    apply_cap();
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
    uint64_t appends = 0;
    uint64_t syncs = 0;
    uint64_t lingering_ns = 0;
    for (uint64_t passed_ns = 0; passed_ns < seconds * SECOND; passed_ns += STEP_NS) {
        model.now_ns += STEP_NS;
        for (; appends < passed_ns * load.appends / SECOND; appends++) {
            struct shard *shard = &model.shards[appends % load.shards];
            shard->waiting_bytes += load.bytes;
            wal_linger_note_append(&shard->linger, model.now_ns);
        }
        for (uint64_t i = 0; i < load.shards; i++) {
            syncs += step(&model.shards[i], disk_syncs);
        }
        lingering_ns += log_linger_ns(&model.costs) > 0 ? STEP_NS : 0;
    }
    return (struct result){syncs / seconds, lingering_ns / MS};
}

/* The records of one interval queue for longer than a slow flush takes. */
static void test_the_linger_ends_when_the_disk_has_recovered(void **state)
{
    (void)state;
    for (uint64_t shards = 16; shards <= SHARDS_MAX; shards *= 2) {
        for (uint64_t slow_seconds = 5; slow_seconds <= 125; slow_seconds *= 5) {
            const struct load load = {shards, 1330, 7700};
            begin(0);
            assert_int_equal(run(load, 1500, 2).lingering_ms, 0);
            assert_int_not_equal(run(load, 1100, slow_seconds).lingering_ms, 0);
            (void)run(load, 1500, slow_seconds == 5 ? 8 : 61);
            assert_int_equal(run(load, 1500, 5).lingering_ms, 0);
        }
    }
}

static void test_the_linger_ends_as_soon_under_a_load_in_bursts(void **state)
{
    (void)state;
    const struct load burst = {16, 1330, 7700};
    for (uint64_t appends_between = 0; appends_between <= 100; appends_between += 100) {
        begin(0);
        (void)run(burst, 1500, 2);
        (void)run(burst, 1100, 14);
        for (uint64_t seconds = 0; seconds < 150; seconds += 25) {
            assert_int_equal(run(burst, 1500, 10).lingering_ms > 0, seconds < 60);
            (void)run((struct load){16, appends_between, 7700}, 1500, 15);
        }
    }
}

static void test_the_linger_has_its_whole_interval_after_a_pause(void **state)
{
    (void)state;
    for (uint64_t shards = 16; shards <= SHARDS_MAX; shards *= 2) {
        const struct load load = {shards, 10000, 1000};
        begin(0);
        (void)run(load, 1500, 13);
        assert_true(model.costs.pause_due_ns > 60 * SECOND);
        assert_int_equal(log_linger_ns(&model.costs), shards * MS);
    }
}

/* One shard's linger stays below the cap, so no flush is slow while it lasts. */
static void test_a_linger_that_removes_the_congestion_lasts_as_long_as_the_cap(void **state)
{
    (void)state;
    const struct load load = {1, 10000, 1000};
    begin(0);
    model.slice_syncs_max = 40;
    (void)run(load, 10000, 15);
    assert_in_range(run(load, 10000, 65).lingering_ms, 63800, 64000);
    model.slice_syncs_max = 0;
    (void)run(load, 10000, 61);
    assert_int_equal(run(load, 10000, 5).lingering_ms, 0);
}

static void test_a_disk_that_stays_congested_has_one_pause_in_a_minute(void **state)
{
    (void)state;
    for (uint64_t shards = 16; shards <= SHARDS_MAX; shards *= 2) {
        const struct load load = {shards, 10000, 1000};
        begin(0);
        (void)run(load, 1500, 15);
        const struct result result = run(load, 1500, 65);
        assert_in_range(result.syncs, 950, 1050);
        assert_in_range(result.lingering_ms, 63900, 64000);
    }
}

/* A client that awaits each response would lose most of its rate beside it. */
static void test_a_light_load_does_not_linger_and_ends_a_linger(void **state)
{
    (void)state;
    const struct load light = {16, 3200, 1000};
    begin(0);
    assert_int_equal(run(light, 1500, 4).lingering_ms, 0);
    assert_in_range(run((struct load){16, 10000, 1000}, 1500, 5).lingering_ms, 4000, 5000);
    assert_in_range(run(light, 1500, 10).lingering_ms, 1, 1000);
    assert_true(log_disk_is_congested(&model.costs));
}

static void test_a_fixed_threshold_measures_the_congestion_and_delays_no_flush(void **state)
{
    (void)state;
    for (uint32_t fixed_bytes = 0; fixed_bytes <= 32768; fixed_bytes += 32768) {
        begin(fixed_bytes);
        model.costs.large_shards = 4;
        assert_int_equal(run((struct load){16, 10000, 1000}, 1500, 5).lingering_ms > 0,
                         fixed_bytes == 0);
        assert_true(log_disk_is_congested_at(&model.costs, model.now_ns));
        assert_int_equal(log_dividing_shards(&model.costs), fixed_bytes == 0 ? 4 : 1);
    }
}

static void test_the_congestion_ends_on_an_idle_disk_but_not_on_one_that_hangs(void **state)
{
    (void)state;
    begin(0);
    (void)run((struct load){16, 3200, 100}, 1500, 30);
    assert_true(log_disk_is_congested_at(&model.costs, model.now_ns + 100 * SECOND));
    (void)run((struct load){.shards = 16}, 1500, 1);
    assert_true(log_disk_is_congested_at(&model.costs, model.now_ns + 50 * SECOND));
    assert_false(log_disk_is_congested_at(&model.costs, model.now_ns + 61 * SECOND));
    log_disk_costs_begin_flush(&model.costs, model.now_ns + 61 * SECOND);
    assert_false(log_disk_is_congested_at(&model.costs, model.now_ns + 62 * SECOND));
}

static void test_the_congestion_ends_in_a_minute_under_rare_flushes(void **state)
{
    (void)state;
    begin(0);
    (void)run((struct load){16, 3200, 100}, 1500, 30);
    (void)run((struct load){.shards = 16}, 1500, 1);
    for (uint64_t passed_ns = 0; passed_ns < 61 * SECOND; passed_ns += 950 * MS) {
        log_disk_costs_begin_flush(&model.costs, model.now_ns + passed_ns);
        log_disk_costs_end_flush(&model.costs,
                                 (struct log_disk_work){.bytes = 1, .duration_ns = MS},
                                 model.now_ns + passed_ns + MS);
    }
    assert_false(log_disk_is_congested(&model.costs));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_linger_ends_when_the_disk_has_recovered),
        cmocka_unit_test(test_the_linger_ends_as_soon_under_a_load_in_bursts),
        cmocka_unit_test(test_the_linger_has_its_whole_interval_after_a_pause),
        cmocka_unit_test(test_a_linger_that_removes_the_congestion_lasts_as_long_as_the_cap),
        cmocka_unit_test(test_a_disk_that_stays_congested_has_one_pause_in_a_minute),
        cmocka_unit_test(test_a_light_load_does_not_linger_and_ends_a_linger),
        cmocka_unit_test(test_a_fixed_threshold_measures_the_congestion_and_delays_no_flush),
        cmocka_unit_test(test_the_congestion_ends_on_an_idle_disk_but_not_on_one_that_hangs),
        cmocka_unit_test(test_the_congestion_ends_in_a_minute_under_rare_flushes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
