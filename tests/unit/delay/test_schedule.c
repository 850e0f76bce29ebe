/* SPDX-License-Identifier: Apache-2.0
 *
 * test_schedule.c -- plays seeded histories of a partition against the schedule: records with any
 * due time, a clock that jumps both ways, deletions, and leaders that end at any moment.
 *
 * Partitions of the target fail to confirm their batches, and are left behind.
 *
 * Rules: no record leaves early; each leaves in exactly one announced round; a later leader finds
 * the same round, and the same batch for a stuck partition; nothing that waits lies below the
 * stored oldest offset; all leave in the end.
 */
#include "base/memory.h"
#include "base/prng.h"
#include "delay/obstacle.h"
#include "delay/schedule.h"
#include "wire/marker.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define RECORDS 300
#define SEEDS 400
#define RECORD_BYTES 100
#define PARTITIONS 3

struct history {
    struct prng prng;
    int64_t now_ms;
    int64_t due_ms[RECORDS];
    uint32_t round_of[RECORDS]; /* 0: not announced */
    int64_t start_offset;
    int64_t end_offset;
    uint32_t round; /* the newest announced one */
    struct delay_progress stored;
    struct delay_schedule schedule;
    uint32_t steps_max;
    uint32_t stuck_round[PARTITIONS]; /* in which each partition was last left behind */
    uint64_t failure_percent;         /* of the batches */
    uint32_t repeated_count;          /* of records in the batches of stuck partitions */
};

static int32_t partition_of(int64_t offset)
{
    return (int32_t)(offset * offset / 7 % PARTITIONS);
}

static uint64_t draw(struct history *history, uint64_t bound)
{
    return prng_below(&history->prng, bound);
}

static void store(struct history *history)
{
    history->schedule.progress.route =
        (struct delay_route){.partition_count = PARTITIONS, .producer_id = history->round};
    struct buf *bytes = delay_progress_encode(&history->schedule.progress);
    assert_true(delay_progress_decode(&history->stored, bytes->data, bytes->length_bytes));
    buf_release(bytes);
    for (int64_t i = history->start_offset; i < history->stored.oldest_offset; i++) {
        assert_true(history->round_of[i] != 0);
        assert_true(history->round_of[i] != history->round || !history->stored.is_open);
        assert_true(history->round_of[i] != history->stuck_round[partition_of(i)] ||
                    !delay_partition_is_stuck(&history->stored, partition_of(i)));
    }
}

static void scan(struct history *history)
{
    struct delay_schedule *schedule = &history->schedule;
    int64_t end = delay_schedule_scan_end(schedule, history->end_offset);
    int64_t offset = schedule->scanned_offset;
    for (uint64_t left = 1 + draw(history, 40); left > 0 && offset < end; left--, offset++) {
        delay_schedule_add(schedule, offset, history->due_ms[offset], RECORD_BYTES,
                           partition_of(offset));
    }
    delay_schedule_scanned(schedule, offset);
}

static void begin_round(struct history *history, size_t bytes_max)
{
    struct delay_schedule *schedule = &history->schedule;
    if (!delay_schedule_begin_round(schedule, history->now_ms, bytes_max)) {
        assert_true(delay_schedule_next_ms(schedule) > history->now_ms);
        if (draw(history, 2) == 0) {
            store(history);
        }
        return;
    }
    assert_true(schedule->round.count == 1 || schedule->round.count * RECORD_BYTES <= bytes_max);
    history->round++;
    for (size_t i = 0; i < schedule->round.count; i++) {
        int64_t offset = schedule->round.at[i].offset;
        assert_true(offset >= history->start_offset);
        assert_true(history->due_ms[offset] <= history->now_ms);
        assert_true(history->due_ms[offset] <= delay_schedule_next_ms(schedule));
        assert_int_equal(history->round_of[offset], 0);
        if (!delay_partition_is_stuck(&schedule->progress, partition_of(offset))) {
            history->round_of[offset] = history->round;
        }
    }
    store(history);
}

/* Checks that the entries are the records of this round; partition -1: for all that are not stuck.
 */
static void check_batch(struct history *history, const struct delay_entries *entries,
                        uint32_t round, int32_t partition)
{
    int64_t missing = 0;
    for (int64_t i = history->start_offset; i < history->end_offset; i++) {
        missing += history->round_of[i] == round && (partition < 0 || partition_of(i) == partition);
    }
    for (size_t i = 0; i < entries->count; i++) {
        int64_t offset = entries->at[i].offset;
        if (partition >= 0 ||
            !delay_partition_is_stuck(&history->schedule.progress, partition_of(offset))) {
            assert_int_equal(history->round_of[offset], round);
            missing -= offset >= history->start_offset;
        }
    }
    assert_int_equal(missing, 0);
}

static void end_round(struct history *history)
{
    struct delay_schedule *schedule = &history->schedule;
    check_batch(history, &schedule->round, history->round, -1);
    for (size_t i = 0; i < schedule->round.count; i++) {
        int32_t partition = partition_of(schedule->round.at[i].offset);
        if (!delay_partition_is_stuck(&schedule->progress, partition) &&
            draw(history, 100) < history->failure_percent &&
            delay_schedule_leave_behind(schedule, partition)) {
            history->stuck_round[partition] = history->round;
        }
    }
    for (size_t i = 0; i < schedule->round.count; i++) {
        int32_t partition = partition_of(schedule->round.at[i].offset);
        if (delay_partition_is_stuck(&schedule->progress, partition)) {
            delay_schedule_hold(schedule, partition, schedule->round.at[i]);
        }
    }
    delay_schedule_end_round(schedule);
    if (schedule->progress.steps.count > history->steps_max) {
        history->steps_max = schedule->progress.steps.count;
    }
}

/* Repeats the batch of a stuck partition, which may take it this time. */
static void repeat_batch(struct history *history, int32_t partition)
{
    struct delay_schedule *schedule = &history->schedule;
    uint32_t round = history->stuck_round[partition];
    assert_int_equal(delay_straggler_find(&schedule->progress, partition)->producer_id, round);
    struct delay_entries batch = delay_schedule_stuck_batch(schedule, partition);
    check_batch(history, &batch, round, partition);
    history->repeated_count += (uint32_t)batch.count;
    if (draw(history, 50) >= history->failure_percent) {
        bool is_void = draw(history, 10) == 0;
        assert_int_equal(delay_schedule_release(schedule, partition, !is_void),
                         is_void ? 0 : batch.count);
        for (size_t i = 0; is_void && i < batch.count; i++) {
            history->round_of[batch.at[i].offset] = 0;
        }
        if (is_void) {
            store(history);
        }
    }
    memory_free(batch.at);
}

static void lead(struct history *history, size_t bytes_max)
{
    struct delay_schedule *schedule = &history->schedule;
    int32_t partition = (int32_t)draw(history, 2 * PARTITIONS);
    delay_schedule_forget(schedule, history->start_offset);
    if (!delay_schedule_is_loaded(schedule) || draw(history, 2) == 0) {
        scan(history);
    } else if (schedule->progress.is_open) {
        end_round(history);
    } else if (delay_partition_is_stuck(&schedule->progress, partition)) {
        repeat_batch(history, partition);
    } else {
        begin_round(history, bytes_max);
    }
}

/* With falls, the clock and the due times mostly go back, which makes many steps. */
static void happen(struct history *history, bool falls)
{
    uint64_t chance = draw(history, 1000);
    if (chance < 300) {
        int64_t spread_ms = draw(history, 8) == 0 ? 3000 : 6;
        history->due_ms[history->end_offset++] =
            history->now_ms + (int64_t)draw(history, (uint64_t)spread_ms) - spread_ms / 2;
    } else if (chance < 400) {
        history->now_ms += (int64_t)draw(history, 20) - (falls ? 17 : 3);
    } else if (chance < 420) {
        delay_schedule_free(&history->schedule);
        delay_schedule_init(&history->schedule, &history->stored);
    } else if (chance < 422) {
        history->start_offset +=
            (int64_t)draw(history, (uint64_t)(history->end_offset - history->start_offset + 1));
    } else {
        lead(history, draw(history, 20 * RECORD_BYTES));
    }
}

static void every_record_leaves_once_and_never_early(void **state)
{
    (void)state;
    uint32_t steps_max = 0;
    uint32_t repeated_count = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct history history = {
            .now_ms = 1000000, .stored = DELAY_PROGRESS_NONE, .failure_percent = seed % 5 * 12};
        prng_init(&history.prng, seed);
        delay_schedule_init(&history.schedule, &history.stored);
        while (history.end_offset < RECORDS) {
            happen(&history, seed % 2 == 0);
        }
        history.now_ms = 2000000;
        history.failure_percent = 0;
        for (int i = 0; i < 400; i++) {
            lead(&history, 50 * RECORD_BYTES);
        }
        for (int64_t i = history.start_offset; i < RECORDS; i++) {
            assert_true(history.round_of[i] != 0);
        }
        assert_int_equal(history.stored.oldest_offset, RECORDS);
        assert_int_equal(history.schedule.heap.capacity + history.schedule.round.capacity, 0);
        assert_int_equal(history.schedule.progress.straggler_count, 0);
        repeated_count += history.repeated_count;
        delay_progress_free(&history.stored);
        steps_max = history.steps_max > steps_max ? history.steps_max : steps_max;
        delay_schedule_free(&history.schedule);
    }
    assert_int_equal(steps_max, DELAY_STEPS_MAX); /* the histories reach the limit */
    assert_true(repeated_count > SEEDS);
}

static void a_new_target_gets_the_records_of_stragglers_and_cancelled_rounds(void **state)
{
    (void)state;
    struct delay_schedule schedule;
    delay_schedule_init(&schedule, &DELAY_PROGRESS_NONE);
    schedule.progress.route = (struct delay_route){.partition_count = 2};
    delay_schedule_add(&schedule, 0, 10, RECORD_BYTES, 0);
    delay_schedule_add(&schedule, 1, 20, RECORD_BYTES, 0);
    assert_true(delay_schedule_begin_round(&schedule, 10, SIZE_MAX));
    assert_true(delay_schedule_leave_behind(&schedule, 1));
    delay_schedule_hold(&schedule, 1, schedule.round.at[0]);
    delay_schedule_end_round(&schedule);
    assert_true(delay_schedule_begin_round(&schedule, 20, SIZE_MAX));
    delay_schedule_cancel_round(&schedule);
    assert_int_equal(delay_schedule_count(&schedule), 2);
    assert_int_equal(delay_schedule_earliest_ms(&schedule), 10);

    assert_int_equal(delay_schedule_release(&schedule, 1, false), 0);
    schedule.progress.route.partition_count = 5;
    assert_true(delay_schedule_begin_round(&schedule, 20, SIZE_MAX));
    assert_int_equal(schedule.round.count, 2);
    assert_false(delay_schedule_leave_behind(&schedule, 4));
    delay_schedule_end_round(&schedule);
    assert_int_equal(schedule.progress.straggler_count, 0);
    delay_schedule_free(&schedule);
}

static void a_million_records_take_sixteen_megabytes(void **state)
{
    (void)state;
    struct delay_schedule schedule;
    delay_schedule_init(&schedule, &DELAY_PROGRESS_NONE);
    for (int64_t offset = 0; offset < 1000000; offset++) {
        delay_schedule_add(&schedule, offset, offset, RECORD_BYTES, 0);
    }
    assert_true(schedule.heap.capacity * sizeof *schedule.heap.at <= 16 << 20);
    delay_schedule_forget(&schedule, 999000);
    assert_int_equal(schedule.heap.capacity, 2000);
    delay_schedule_free(&schedule);
}

static bool is_progress(struct buf *buf, int64_t base_offset, struct delay_progress *progress)
{
    struct wire_batch batch;
    wire_batch_stamp(buf->data, base_offset, 1);
    assert_true(wire_batch_read(&batch, buf->data, buf->length_bytes));
    assert_true(wire_batch_crc_matches(&batch));
    bool is_valid = delay_progress_of_batch(progress, &batch);
    buf_release(buf);
    return is_valid;
}

static void only_a_valid_control_batch_is_a_progress(void **state)
{
    (void)state;
    struct delay_progress written = {.oldest_offset = 5};
    struct delay_progress read = DELAY_PROGRESS_NONE;
    assert_true(is_progress(delay_progress_batch(&written, 0), 9, &read));
    assert_int_equal(read.oldest_offset, 5);
    assert_true(is_progress(delay_progress_batch(&written, 0), 5, &read));
    assert_int_equal(read.oldest_offset, 6);

    struct buf *value = delay_progress_encode(&written);
    assert_false(is_progress(
        wire_batch_build("\0\0FD", 4, value->data, (int32_t)value->length_bytes, 0), 9, &read));
    for (size_t length = 0; length < value->length_bytes; length++) {
        assert_false(delay_progress_decode(&read, value->data, length));
    }
    buf_release(value);
    written.is_open = true; /* without a route */
    assert_false(is_progress(delay_progress_batch(&written, 0), 9, &read));
    assert_int_equal(read.oldest_offset, 6);
}

static void the_progress_says_whether_its_round_spreads(void **state)
{
    (void)state;
    for (int spreads = 0; spreads < 2; spreads++) {
        const struct delay_progress written = {.route = {.newest_group_id = 7, .spreads = spreads}};
        struct delay_progress read = DELAY_PROGRESS_NONE;
        assert_true(is_progress(delay_progress_batch(&written, 0), 9, &read));
        assert_int_equal(read.route.spreads, spreads);
        assert_int_equal(read.route.newest_group_id, 7);
    }
}

static void impossible_numbers_and_other_control_records_are_no_progress(void **state)
{
    (void)state;
    struct delay_straggler stragglers[] = {{.partition = 1}, {.partition = 1, .is_stuck = true}};
    const struct delay_progress impossible[] = {
        {.stragglers = stragglers, .straggler_count = 1, .straggler_partition_count = 1},
        {.stragglers = stragglers,
         .straggler_count = 2,
         .straggler_partition_count = 2,
         .route.partition_count = 2},
        {.stragglers = stragglers + 1,
         .straggler_count = 1,
         .straggler_partition_count = 2,
         .route.partition_count = 3},
        {.oldest_offset = -1},
        {.route.producer_epoch = -1},
        {.is_open = true, .route = {.partition_count = 1, .producer_id = -1}},
    };
    struct delay_progress read = DELAY_PROGRESS_NONE;
    for (size_t i = 0; i < sizeof impossible / sizeof impossible[0]; i++) {
        assert_false(is_progress(delay_progress_batch(&impossible[i], 0), 9, &read));
    }

    struct buf *value = delay_progress_encode(&DELAY_PROGRESS_NONE);
    const int32_t length = (int32_t)value->length_bytes;
    struct buf *others[] = {wire_batch_build("\0\0F", 3, value->data, length, 0),
                            wire_batch_build("\0\0FE", 4, value->data, length, 0),
                            wire_batch_build("\0\0FD", 4, NULL, -1, 0)};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        wire_batch_set_control(others[i]);
        assert_false(is_progress(others[i], 9, &read));
    }
    buf_release(value);
}

static void every_obstacle_has_a_text(void **state)
{
    (void)state;
    for (int obstacle = -1; obstacle <= DELAY_OBSTACLES; obstacle++) {
        assert_true(obstacle == DELAY_OBSTACLE_NONE || *delay_obstacle_text(obstacle) != '\0');
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_record_leaves_once_and_never_early),
        cmocka_unit_test(a_new_target_gets_the_records_of_stragglers_and_cancelled_rounds),
        cmocka_unit_test(a_million_records_take_sixteen_megabytes),
        cmocka_unit_test(only_a_valid_control_batch_is_a_progress),
        cmocka_unit_test(the_progress_says_whether_its_round_spreads),
        cmocka_unit_test(impossible_numbers_and_other_control_records_are_no_progress),
        cmocka_unit_test(every_obstacle_has_a_text),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
