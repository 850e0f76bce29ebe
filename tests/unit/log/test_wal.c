/* SPDX-License-Identifier: Apache-2.0
 *
 * test_wal.c -- the write-ahead stream under several logs: its cost, its bounds, a crash at every
 * file operation, and damage to its files, in both versions.  test_model.c adds random histories,
 * and test_wal_accidents.c every accident to every file.
 */
#include "fake_io.h"
#include "log_fixture.h"
#include "wal_shard.h"

#include "log/compaction/compaction.h"
#include "log/stream.h"
#include "log/wal/wal.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* ---- Cost and bounds ---- */

static void test_votes_and_small_batches_share_one_sync(void **state)
{
    (void)state;
    begin(LOGS);
    uint64_t syncs = fake_sync_count();
    elect();
    assert_int_equal(fake_sync_count(), syncs + 1);
    produce(SMALL);
    assert_int_equal(fake_sync_count(), syncs + 2);
    survive_and_end();
}

static void test_many_small_batches_reach_their_segments_later(void **state)
{
    (void)state;
    begin(LOGS);
    produce(SMALL);
    produce(SMALL);
    assert_int_equal(shard.members[0].acked_index, 3);
    assert_int_equal(size_of(SEGMENT), 0);
    fake_advance_ms(1000);
    fake_run();
    assert_int_equal(size_of(SEGMENT), log_size_bytes(shard.members[0].log));
    assert_int_equal(COUNTED(wal_write_backs), 0);
    survive_and_end();
}

static void test_deferred_batches_hold_bounded_memory(void **state)
{
    (void)state;
    begin(LOGS);
    produce(SMALL);
    for (int i = 0; i < 13; i++) { /* 36 MB, which wait behind the deferred batches */
        produce(LARGE);
    }
    assert_true(shard.stream->cached_bytes < 24 << 20);
    survive_and_end();
}

static void test_a_write_back_includes_the_deferred_batches(void **state)
{
    (void)state;
    begin(LOGS);
    produce(SMALL);
    while (!log_leave_wal(shard.members[0].log)) {
        assert_true(fake_step());
    }
    survive_and_end();
}

static void test_a_failed_deferred_write_is_final_and_loses_nothing(void **state)
{
    (void)state;
    begin(LOGS);
    produce(SMALL);
    fake_advance_ms(GENERATION_MS);
    fake_fail_at(2, -ENOSPC, false);
    fake_run();
    assert_true(shard.failure == -ENOSPC && COUNTED(wal_write_backs) == 0);
    survive_and_end();
}

static void test_large_batches_are_written_once(void **state)
{
    (void)state;
    begin(2);
    produce(LARGE);
    assert_int_equal(COUNTED(wal_bytes), 0);
    survive_and_end();
}

static void test_a_full_stream_makes_no_flush_wait(void **state)
{
    (void)state;
    begin_empty(2);
    fake_set_free_bytes(0);
    elect();
    fake_run();
    for (int i = 0; i < 40; i++) {
        produce(SMALL);
    }
    assert_int_equal(shard.members[0].acked_index, 41);
    assert_int_equal(COUNTED(wal_write_backs), 0);
    assert_true(COUNTED(wal_overflows) > 0);
    assert_int_equal(size_of(EVEN) + size_of(ODD), 128 << 10);
    survive_and_end();
}

static void test_a_nearly_full_disk_keeps_the_files_small(void **state)
{
    (void)state;
    begin(LOGS);
    log_stream_spare_disk(shard.stream, true);
    produce(SMALL);
    assert_int_equal(size_of(ODD), WAL_BLOCK_BYTES);
    survive_and_end();
}

static void test_a_creation_without_space_is_tried_again(void **state)
{
    (void)state;
    begin_empty(2);
    elect();
    fake_fail_at(5, -ENOSPC, false);
    fake_run();
    produce(SMALL);
    assert_true(shard.failure == 0 && COUNTED(wal_bytes) == 0);
    fake_advance_ms(PAUSE_MS);
    fake_run();
    produce(SMALL);
    assert_int_equal(COUNTED(wal_bytes), WAL_BLOCK_BYTES);
    survive_and_end();
}

static void test_an_idle_stream_shrinks_and_rests(void **state)
{
    (void)state;
    begin(LOGS);
    produce(SMALL);
    assert_true(size_of(ODD) > WAL_BLOCK_BYTES && COUNTED(wal_live_bytes) > 0);
    for (int i = 0; i < 2; i++) {
        fake_advance_ms(PAUSE_MS);
        fake_run();
    }
    assert_true(size_of(ODD) == WAL_BLOCK_BYTES && COUNTED(wal_live_bytes) == 0);
    fake_advance_ms(PAUSE_MS);
    assert_false(fake_step());
    produce(SMALL);
    survive_and_end();
}

static void test_a_stop_leaves_generations_only_in_a_hurry(void **state)
{
    (void)state;
    for (int is_hurried = 0; is_hurried < 2; is_hurried++) {
        begin(2);
        produce(SMALL);
        assert_false(log_leave_wal(shard.members[0].log));
        assert_false(log_stream_end_wal(shard.stream, is_hurried));
        fake_run();
        assert_true(log_stream_end_wal(shard.stream, is_hurried));
        assert_true(log_leave_wal(shard.members[0].log));
        assert_int_equal(size_of(EVEN) + size_of(ODD) > 0, is_hurried);
        assert_int_equal(shard.failure, 0);
        survive_and_end();
    }
}

static void test_a_flush_waits_only_since_its_last_step(void **state)
{
    (void)state;
    begin(1);
    struct member *member = &shard.members[0];
    fixture_append_batch(member->log, member->term, 1, SMALL, 1000, 1);
    log_stream_submit(shard.stream,
                      &(struct log_write){.log = member->log, .write_id = 2, .owner = member}, 1,
                      written);
    do {
        assert_int_equal(log_stream_waits_ns(shard.stream), 0);
        fake_advance_ms(1);
        assert_int_equal(log_stream_waits_ns(shard.stream), 1000000);
    } while (fake_step() && !log_is_idle(member->log));
    survive_and_end();
}

/* ---- Room for deferred batches ---- */

/* Returns the space that the segments lack for their acknowledged batches. */
static uint64_t missing_bytes(void)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < shard.count; i++) {
        char path[64];
        snprintf(path, sizeof path, "/data/groups/%zu/00000000000000000000.log", i + 1);
        bytes += wal_whole_blocks((uint32_t)log_size_bytes(shard.members[i].log)) -
                 wal_whole_blocks((uint32_t)size_of(path));
    }
    return bytes;
}

static uint64_t most_missing_bytes;

static void check_reserve(void)
{
    uint64_t bytes = missing_bytes();
    assert_true(bytes <= fake_held_bytes(RESERVE));
    most_missing_bytes = bytes > most_missing_bytes ? bytes : most_missing_bytes;
}

/* Returns the most space that was ever missing.  Some records are larger than the one before. */
static uint64_t produce_within_reserve(void)
{
    most_missing_bytes = 0;
    shard.acknowledged = check_reserve;
    for (int i = 0; i < 13; i++) {
        produce(i % 3 == 2 ? 30000 : 15000);
        fake_run();
    }
    return most_missing_bytes;
}

static void test_the_reserve_grows_with_the_deferred_batches(void **state)
{
    (void)state;
    begin(LOGS);
    assert_int_equal(fake_held_bytes(RESERVE), WAL_RESERVE_BYTES_MIN);
    assert_true(produce_within_reserve() > 2 * WAL_RESERVE_BYTES_MIN);
    for (int i = 0; i < 2; i++) {
        fake_advance_ms(PAUSE_MS);
        fake_run();
    }
    assert_int_equal(fake_held_bytes(RESERVE), WAL_RESERVE_BYTES_MIN);
    assert_false(log_stream_end_wal(shard.stream, false));
    fake_run();
    assert_false(io_path_exists(RESERVE));
    kill_process();
    fake_reset();
}

static void test_a_reserve_that_cannot_grow_limits_the_deferred_batches(void **state)
{
    (void)state;
    begin(LOGS);
    fake_refuse_holding(-ENOSPC);
    assert_in_range(produce_within_reserve(), 1, WAL_RESERVE_BYTES_MIN);
    kill_process();
    fake_reset();
}

static void test_a_file_system_that_holds_no_reserve_limits_nothing(void **state)
{
    (void)state;
    begin_empty(LOGS);
    fake_refuse_holding(-EOPNOTSUPP);
    elect();
    fake_run();
    for (int i = 0; i < 4; i++) {
        produce(20000);
    }
    assert_int_equal(size_of(SEGMENT), 0);
    survive_and_end();
}

static void test_a_replay_frees_the_reserve_before_it_writes(void **state)
{
    (void)state;
    bool has_written = false;
    for (uint32_t operation = 1; !has_written; operation++) {
        begin(WAL_DEFERRED_APPENDS_MIN);
        produce(SMALL);
        kill_process();
        fake_fail_at(operation, -EIO, true);
        assert_int_equal(replay(), -EIO);
        has_written = size_of(SEGMENT) > 0;
    }
    assert_false(io_path_exists(RESERVE));
    fake_reset();
}

/* ---- Old bytes never return ---- */

static void test_a_truncated_batch_does_not_return(void **state)
{
    (void)state;
    begin(2);
    produce(SMALL);
    truncate_last();
    produce(LARGE);
    survive_and_end();
}

static void test_a_reset_log_gets_no_old_bytes(void **state)
{
    (void)state;
    begin(1);
    elect();
    produce(SMALL);
    struct member *member = &shard.members[0];
    while (!log_leave_wal(member->log)) {
        assert_true(fake_step());
    }
    log_detach(member->log);
    assert_int_equal(log_reset(member->log, 9, member->term, 0, NULL), 0);
    produce(LARGE);
    survive_and_end();
}

static void test_compaction_waits_a_second_for_the_write_back(void **state)
{
    (void)state;
    const struct log_compaction_rules rules = {.max_lag_ms = INT64_MAX};
    struct log_compaction_extent extent;
    begin(1);
    produce(SMALL);
    produce(LARGE);
    produce(LARGE);
    struct log *log = shard.members[0].log;
    log_set_commit(log, log_last_index(log));
    flush(false);
    log_compaction_measure(log, &rules, log_last_index(log), 0, &extent);
    assert_int_equal(extent.end_offset, 0);
    fake_advance_ms(1000);
    fake_run();
    log_compaction_measure(log, &rules, log_last_index(log), 0, &extent);
    assert_int_equal(extent.end_offset, 2);
    survive_and_end();
}

static void test_a_checkpoint_is_synced_in_its_place(void **state)
{
    (void)state;
    begin(1);
    produce(LARGE);
    produce(LARGE);
    struct log *log = shard.members[0].log;
    log_set_commit(log, log_last_index(log));
    assert_true(log_is_dirty(log));
    elect();
    assert_int_equal(COUNTED(wal_bytes), 0);
    survive_and_end();
}

/* ---- Crashes ---- */

static void test_a_write_back_waits_for_the_last_flush_of_its_generation(void **state)
{
    (void)state;
    begin(1);
    struct member *member = &shard.members[0];
    fixture_append_batch(member->log, member->term, 1, SMALL, 1000, 1);
    log_stream_submit(shard.stream,
                      &(struct log_write){.log = member->log, .write_id = 2, .owner = member}, 1,
                      written);
    assert_false(log_stream_end_wal(shard.stream, false));
    (void)fake_step_long();
    fake_run();
    survive_and_end();
}

static void test_a_failed_write_back_is_final_and_loses_nothing(void **state)
{
    (void)state;
    begin(2);
    produce(SMALL);
    fake_advance_ms(GENERATION_MS);
    fake_lose_unsynced();
    fake_fail_at(1, -EIO, false);
    fake_run();
    assert_int_equal(shard.failure, -EIO);
    assert_false(log_leave_wal(shard.members[0].log));
    produce(SMALL);
    assert_int_equal(shard.members[0].acked_index, 2);
    kill_process();
    assert_int_equal(replay(), 0);
    cut_power(1);
    start();
    survive_and_end();
}

/* Creation, three generations, both sizes, a new segment, a truncation and the removal. */
static void live_a_life(void)
{
    elect();
    fake_run();
    produce(SMALL);
    elect();
    fake_advance_ms(GENERATION_MS);
    produce(SMALL);
    fake_run();
    produce(LARGE);
    produce(SMALL);
    truncate_last();
    produce(SMALL);
    produce(LARGE);
    produce(SMALL);
    (void)log_stream_end_wal(shard.stream, false);
    fake_run();
}

static void test_a_power_cut_at_every_operation(void **state)
{
    (void)state;
    bool is_over = false;
    for (uint32_t round = 0; !is_over; round++) {
        begin_empty(2);
        fake_fail_at(1 + round / 4, -EIO, true);
        live_a_life();
        is_over = fake_fault_is_ahead();
        kill_process();
        cut_power(round);
        start();
        survive_and_end();
    }
}

/* Deferred batches before a large one, under a truncation, and at the end of a generation. */
static void test_a_power_cut_at_every_operation_with_deferred_batches(void **state)
{
    (void)state;
    bool is_over = false;
    for (uint32_t round = 0; !is_over; round++) {
        begin(WAL_DEFERRED_APPENDS_MIN);
        fake_fail_at(1 + round, -EIO, true);
        produce(SMALL);
        produce(LARGE / 4);
        produce(SMALL);
        truncate_last();
        produce(SMALL);
        fake_advance_ms(GENERATION_MS);
        produce(SMALL);
        fake_run();
        is_over = fake_fault_is_ahead();
        kill_process();
        cut_power(round);
        start();
        survive_and_end();
    }
}

/* A creation meets the closed state and the note of the start before. */
static void test_a_power_cut_at_every_operation_of_a_later_creation(void **state)
{
    (void)state;
    bool is_over = false;
    for (uint32_t round = 0; !is_over; round++) {
        begin(1);
        produce(SMALL);
        kill_process();
        start();
        fake_fail_at(1 + round / 8, -EIO, true);
        log_stream_prepare_wal(shard.stream);
        fake_run();
        is_over = fake_fault_is_ahead();
        kill_process();
        cut_power(round);
        start();
        survive_and_end();
    }
}

/* Leaves two records in each of two live generations, and none of their bytes in the logs. */
static void crash_with_two_generations(void)
{
    begin(2);
    produce(SMALL);
    elect();
    fake_advance_ms(GENERATION_MS);
    produce(SMALL);
    produce(SMALL);
    kill_process();
    fake_lose_unsynced();
    cut_power(1);
}

static void test_a_power_cut_at_every_operation_of_a_replay(void **state)
{
    (void)state;
    bool is_over = false;
    for (uint32_t round = 0; !is_over; round++) {
        crash_with_two_generations();
        fake_fail_at(1 + round / 4, -EIO, true);
        is_over = replay() == 0;
        assert_int_equal(is_over, fake_fault_is_ahead());
        cut_power(round);
        start();
        survive_and_end();
    }
}

static void test_the_generations_stay_while_the_logs_are_away(void **state)
{
    (void)state;
    crash_with_two_generations();
    assert_int_equal(log_wal_replay("/data", "unmounted", NULL, shard.error, sizeof shard.error),
                     WAL_LOGS_MISSING);
    start();
    survive_and_end();
}

static void test_a_replay_leaves_a_short_segment_short_and_a_hole_in_a_control_log(void **state)
{
    (void)state;
    static const char control_log[] = "/data/groups/1/epochs";
    begin(2);
    produce(SMALL);
    fake_advance_ms(GENERATION_MS);
    fake_run();
    produce(SMALL);
    elect();
    kill_process();
    size_t control_bytes = size_of(control_log);
    fake_file_put(SEGMENT, "", 0);
    fake_file_put(control_log, "", 0);
    assert_int_equal(replay(), 0);
    assert_int_equal(size_of(SEGMENT), 0);
    assert_int_equal(size_of(control_log), control_bytes);
    fake_reset();
}

static void test_an_only_copy_waits_for_each_of_its_files(void **state)
{
    (void)state;
    static const char *const paths[] = {"/data/groups/1/00000000000000000000.log",
                                        "/data/groups/1/epochs"};
    crash_with_two_generations();
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        struct buf *content = NULL;
        assert_int_equal(io_path_read(paths[i], SIZE_MAX, &content), 0);
        assert_int_equal(io_path_remove(paths[i]), 0);
        assert_int_equal(log_wal_replay("/data", "groups",
                                        &(struct wal_only_copies){.are_all = true}, shard.error,
                                        sizeof shard.error),
                         WAL_LOGS_MISSING);
        assert_non_null(strstr(shard.error, paths[i]));
        fake_file_put(paths[i], content->data, content->length_bytes);
        buf_release(content);
    }
    assert_int_equal(log_wal_replay("/data", "groups", &(struct wal_only_copies){.are_all = true},
                                    shard.error, sizeof shard.error),
                     0);
    start();
    survive_and_end();
}

static void test_other_files_are_no_logs(void **state)
{
    (void)state;
    crash_with_two_generations();
    fake_file_put("/data/unmounted/.keep", "x", 1);
    fake_file_put("/data/unmounted/lost+found", "x", 1);
    assert_int_equal(log_wal_replay("/data", "unmounted", NULL, shard.error, sizeof shard.error),
                     WAL_LOGS_MISSING);
    start();
    survive_and_end();
}

static void test_a_replay_leaves_files_of_other_names_alone(void **state)
{
    (void)state;
    static const char *const paths[] = {"/data/wal/copy.0", "/data/wal/4294967299.1",
                                        "/data/shard-.state", "/data/shard-4.state.old"};
    size_t size = 0;
    crash_with_two_generations();
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        fake_file_put(paths[i], "x", 1);
    }
    start();
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        assert_non_null(fake_file(paths[i], &size));
        assert_int_equal(size, 1);
    }
    survive_and_end();
}

static void test_a_replay_makes_no_record_older(void **state)
{
    (void)state;
    for (int is_lost = 0; is_lost < 2; is_lost++) {
        struct io_file *file;
        int64_t modified_ms = 0;
        begin(1);
        produce(SMALL);
        kill_process();
        assert_int_equal(
            io_file_open(&file, "/data/groups/1/00000000000000000000.log", IO_OPEN_WRITE), 0);
        assert_int_equal(is_lost ? io_file_truncate(file, 0) : 0, 0);
        assert_int_equal(io_file_set_modified_ms(file, 5), 0);
        assert_int_equal(replay(), 0);
        assert_int_equal(io_file_modified_ms(file, &modified_ms), 0);
        assert_int_equal(modified_ms, is_lost ? io_wall_ms(fake_loop()) : 5);
        io_file_release(file);
    }
    fake_reset();
}

/* ---- Damage ---- */

static void flip(const char *path, size_t position)
{
    size_t size = 0;
    fake_file(path, &size)[position] ^= 0x10;
}

static void assert_refused(const char *path)
{
    for (int i = 0; i < 2; i++) {
        assert_int_equal(replay(), -EBADMSG);
        assert_non_null(strstr(shard.error, path));
    }
    fake_reset();
}

static void test_damage_before_the_last_record_is_refused(void **state)
{
    (void)state;
    for (size_t record = 0; record < 3; record++) {
        for (size_t at = 0; at < WAL_HEAD_BYTES + 3 * WAL_EXTENT_BYTES; at++) {
            crash_with_two_generations();
            flip(record < 2 ? ODD : EVEN, WAL_BLOCK_BYTES + record % 2 * WAL_BLOCK_BYTES + at);
            assert_refused(record < 2 ? ODD : EVEN);
        }
    }
}

static void test_a_missing_or_emptied_file_is_refused(void **state)
{
    (void)state;
    const char *const paths[] = {STATE, EVEN, ODD};
    for (size_t i = 0; i < 3; i++) {
        crash_with_two_generations();
        assert_int_equal(io_path_remove(paths[i]), 0);
        assert_refused(paths[i]);
        crash_with_two_generations();
        fake_file_put(paths[i], "", 0);
        assert_refused(paths[i]);
    }
}

static void test_a_cut_or_exchanged_file_is_refused(void **state)
{
    (void)state;
    size_t size = 0;
    begin(2);
    for (int i = 0; i < 4; i++) {
        produce(SMALL);
    }
    kill_process();
    fake_file_put(ODD, fake_file(ODD, &size), WAL_BLOCK_BYTES + (size_t)3 * WAL_BLOCK_BYTES);
    assert_refused(ODD);
    crash_with_two_generations();
    fake_file_put(EVEN, fake_file(ODD, &size), size_of(ODD));
    assert_refused(EVEN);
}

static void test_one_slot_of_the_state_is_enough(void **state)
{
    (void)state;
    for (size_t slot = 0; slot < 2; slot++) {
        crash_with_two_generations();
        flip(STATE, slot * WAL_BLOCK_BYTES + WAL_SLOT_BYTES - 1);
        start();
        survive_and_end();
    }
    crash_with_two_generations();
    flip(STATE, 0);
    flip(STATE, WAL_BLOCK_BYTES);
    assert_refused(STATE);
}

static void test_a_stream_of_version_1_is_replayed_or_refused(void **state)
{
    (void)state;
    crash_with_two_generations();
    make_version_1();
    start();
    survive_and_end();
    crash_with_two_generations();
    make_version_1();
    flip(ODD, WAL_HEAD_BYTES);
    assert_refused(ODD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_votes_and_small_batches_share_one_sync),
        cmocka_unit_test(test_many_small_batches_reach_their_segments_later),
        cmocka_unit_test(test_deferred_batches_hold_bounded_memory),
        cmocka_unit_test(test_a_write_back_includes_the_deferred_batches),
        cmocka_unit_test(test_a_failed_deferred_write_is_final_and_loses_nothing),
        cmocka_unit_test(test_large_batches_are_written_once),
        cmocka_unit_test(test_a_full_stream_makes_no_flush_wait),
        cmocka_unit_test(test_a_nearly_full_disk_keeps_the_files_small),
        cmocka_unit_test(test_a_creation_without_space_is_tried_again),
        cmocka_unit_test(test_an_idle_stream_shrinks_and_rests),
        cmocka_unit_test(test_a_stop_leaves_generations_only_in_a_hurry),
        cmocka_unit_test(test_a_flush_waits_only_since_its_last_step),
        cmocka_unit_test(test_the_reserve_grows_with_the_deferred_batches),
        cmocka_unit_test(test_a_reserve_that_cannot_grow_limits_the_deferred_batches),
        cmocka_unit_test(test_a_file_system_that_holds_no_reserve_limits_nothing),
        cmocka_unit_test(test_a_replay_frees_the_reserve_before_it_writes),
        cmocka_unit_test(test_a_truncated_batch_does_not_return),
        cmocka_unit_test(test_a_reset_log_gets_no_old_bytes),
        cmocka_unit_test(test_compaction_waits_a_second_for_the_write_back),
        cmocka_unit_test(test_a_checkpoint_is_synced_in_its_place),
        cmocka_unit_test(test_a_write_back_waits_for_the_last_flush_of_its_generation),
        cmocka_unit_test(test_a_failed_write_back_is_final_and_loses_nothing),
        cmocka_unit_test(test_a_power_cut_at_every_operation),
        cmocka_unit_test(test_a_power_cut_at_every_operation_with_deferred_batches),
        cmocka_unit_test(test_a_power_cut_at_every_operation_of_a_replay),
        cmocka_unit_test(test_a_power_cut_at_every_operation_of_a_later_creation),
        cmocka_unit_test(test_the_generations_stay_while_the_logs_are_away),
        cmocka_unit_test(test_a_replay_leaves_a_short_segment_short_and_a_hole_in_a_control_log),
        cmocka_unit_test(test_an_only_copy_waits_for_each_of_its_files),
        cmocka_unit_test(test_other_files_are_no_logs),
        cmocka_unit_test(test_a_replay_leaves_files_of_other_names_alone),
        cmocka_unit_test(test_a_replay_makes_no_record_older),
        cmocka_unit_test(test_damage_before_the_last_record_is_refused),
        cmocka_unit_test(test_a_missing_or_emptied_file_is_refused),
        cmocka_unit_test(test_a_cut_or_exchanged_file_is_refused),
        cmocka_unit_test(test_one_slot_of_the_state_is_enough),
        cmocka_unit_test(test_a_stream_of_version_1_is_replayed_or_refused),
    };
    fixture_silence_errors();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
