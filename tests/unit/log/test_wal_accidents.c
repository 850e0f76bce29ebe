/* SPDX-License-Identifier: Apache-2.0
 *
 * test_wal_accidents.c -- applies every accident to every file of a write-ahead stream, at several
 * moments of its life.  The files are found by listing the data directory.
 *
 * A replay either gives the logs all that it gives without the accident, or reports damage and
 * leaves the files alone.  A salvage then gives each log a beginning of that, and keeps the files.
 */
#include "fake_io.h"
#include "log_fixture.h"
#include "wal_shard.h"

#include "base/memory.h"
#include "base/trace.h"
#include "log/wal/wal.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define FILES_MAX 48
#define COPIES_MAX 16
#define LAST_SECOND_BYTES (SMALL + 100) /* one batch */

struct file {
    char path[80];
    uint8_t *data;
    size_t size;
};

/* A copy of the data directory. */
struct image {
    struct file files[FILES_MAX];
    size_t count;
};

static struct {
    struct image copies[COPIES_MAX]; /* from earlier times */
    size_t copy_count;
    struct image crashed;
    struct image replayed; /* without an accident */
    bool lost_power;
    size_t refusals;
    char accident[160];
    char warning[512]; /* the newest one */
} world;

static void keep_warning(enum trace_level level, const char *line, void *context)
{
    (void)context;
    if (level == TRACE_WARN) {
        snprintf(world.warning, sizeof world.warning, "%s", line);
    }
}

/* ---- Images ---- */

static bool add_file(const char *name, void *context)
{
    struct image *image = context;
    assert_true(image->count < FILES_MAX);
    struct file *file = &image->files[image->count++];
    snprintf(file->path, sizeof file->path, "/data/%.70s", name);
    const uint8_t *data = fake_file(file->path, &file->size);
    file->data = memory_allocate(file->size + 1);
    if (file->size > 0) {
        memcpy(file->data, data, file->size);
    }
    return true;
}

static void take(struct image *image)
{
    assert_int_equal(io_directory_list("/data", add_file, image), 0);
}

static void drop(struct image *image)
{
    while (image->count > 0) {
        memory_free(image->files[--image->count].data);
    }
}

static void put(const struct file *file, const char *path)
{
    fake_file_put(path, file->data, file->size);
}

static void restore(void)
{
    fake_reset();
    for (size_t i = 0; i < world.crashed.count; i++) {
        put(&world.crashed.files[i], world.crashed.files[i].path);
    }
}

static bool is_of_log(const struct file *file)
{
    return strstr(file->path, "/groups/") != NULL;
}

static bool is_at(const struct file *file, const char *path)
{
    size_t size = 0;
    const uint8_t *data = fake_file(path, &size);
    return io_path_exists(path) && size == file->size &&
           (size == 0 || memcmp(data, file->data, size) == 0);
}

/* ---- Lives ---- */

static void copy(void)
{
    assert_true(world.copy_count < COPIES_MAX);
    take(&world.copies[world.copy_count++]);
}

static void produce_and_copy(size_t bytes)
{
    produce(bytes);
    copy();
}

static void write_back(void)
{
    fake_advance_ms(GENERATION_MS);
    fake_run();
}

static void stop(void)
{
    while (!log_stream_end_wal(shard.stream, false)) {
        assert_true(fake_step());
    }
}

enum moment { FIRST_GENERATION, LATER_GENERATION, TWO_GENERATIONS, IDLE, STOPPED, MOMENT_COUNT };

/* Records of 40 KB grow their file themselves.  The truncation makes the generation before harmful.
 */
static void live_until(enum moment moment)
{
    begin(WAL_DEFERRED_APPENDS_MIN);
    produce_and_copy(SMALL);
    stop();
    copy();
    kill_process();
    start();
    elect();
    fake_run();
    copy();
    for (int generation = 0; moment != FIRST_GENERATION && generation < 2; generation++) {
        produce_and_copy(SMALL / 2);
        write_back();
    }
    if (moment != FIRST_GENERATION) {
        produce_and_copy(SMALL / 2);
        truncate_last();
        fake_run();
    }
    produce_and_copy(5000);
    produce_and_copy(5000);
    if (moment == TWO_GENERATIONS) {
        fake_advance_ms(GENERATION_MS);
        produce_and_copy(SMALL);
    }
    fake_advance_ms(world.lost_power ? 1000 : 0);
    produce(SMALL);
    if (moment == IDLE) {
        write_back();
    } else if (moment == STOPPED) {
        stop();
    }
}

static void crash_at(enum moment moment, bool loses_power)
{
    world.lost_power = loses_power;
    live_until(moment);
    kill_process();
    if (loses_power) {
        fake_lose_unsynced();
        cut_power(1);
    }
    take(&world.crashed);
    assert_int_equal(replay(), 0);
    take(&world.replayed);
}

static void forget(void)
{
    while (world.copy_count > 0) {
        drop(&world.copies[--world.copy_count]);
    }
    drop(&world.crashed);
    drop(&world.replayed);
    fake_reset();
}

/* ---- Judging ---- */

/* Returns the most bytes that any file of a log lacks.  Fails on wrong bytes, and on gaps other
 * than the zeros of a power cut. */
static size_t lost_bytes(void)
{
    size_t most = 0;
    for (size_t i = 0; i < world.replayed.count; i++) {
        const struct file *file = &world.replayed.files[i];
        if (!is_of_log(file) || is_at(file, file->path)) {
            continue;
        }
        size_t size = 0;
        size_t same = 0;
        const uint8_t *data = fake_file(file->path, &size);
        assert_true(size <= file->size);
        while (same < size && data[same] == file->data[same]) {
            same++;
        }
        for (size_t at = same; at < size; at++) {
            if (!world.lost_power || (data[at] != 0 && data[at] != file->data[at])) {
                fail_msg("%s: %s is wrong at %zu", world.accident, file->path, at);
            }
        }
        most = file->size - same > most ? file->size - same : most;
    }
    return most;
}

static void assert_kept(const struct image *before, const char *suffix)
{
    for (size_t i = 0; i < before->count; i++) {
        const struct file *file = &before->files[i];
        char path[128];
        snprintf(path, sizeof path, "%s%s", file->path, suffix);
        if (!is_of_log(file) && strcmp(file->path, RESERVE) != 0 && !is_at(file, path)) {
            fail_msg("%s: %s is not kept", world.accident, path);
        }
    }
}

/* Judges the accident that has just happened, and undoes it.  spares_generations: all records are
 * left. */
static void judge(bool spares_generations)
{
    struct image before = {0};
    take(&before);
    int result = replay();
    size_t allowed_bytes = world.lost_power && !spares_generations ? LAST_SECOND_BYTES : 0;
    if (result != 0) {
        assert_int_equal(result, -EBADMSG);
        assert_kept(&before, "");
        assert_int_equal(salvage(), 0);
        assert_kept(&before, ".damaged-1");
        assert_int_equal(replay(), 0);
        allowed_bytes = spares_generations ? 0 : SIZE_MAX;
        world.refusals++;
    }
    if (lost_bytes() > allowed_bytes) {
        fail_msg("%s: result %d, but %zu bytes are lost", world.accident, result, lost_bytes());
    }
    drop(&before);
    restore();
}

#define DESCRIBE(...) snprintf(world.accident, sizeof world.accident, __VA_ARGS__)

/* ---- Accidents ---- */

static bool is_generation(const struct file *file)
{
    return strstr(file->path, "/wal/") != NULL;
}

static void overwrite(const struct file *file, size_t from, size_t to, bool with_noise)
{
    size_t size = 0;
    uint8_t *data = fake_file(file->path, &size);
    for (size_t at = from; at < to && at < size; at++) {
        data[at] = with_noise ? (uint8_t)(data[at] + 1 + at % 251) : 0;
    }
    DESCRIBE("%s: %s from %zu to %zu", file->path, with_noise ? "noise" : "zeros", from, to);
    judge(!is_generation(file));
}

/* Steps through the blocks of all records; blocks of the same record are alike. */
static void damage(const struct file *file)
{
    DESCRIBE("%s: removed", file->path);
    assert_int_equal(io_path_remove(file->path), 0);
    judge(!is_generation(file));
    for (size_t at = 0; at < file->size; at += (at < 8192 ? 1 : 5) * (size_t)WAL_BLOCK_BYTES) {
        for (size_t size = at; size < at + 40 && size < file->size; size += 20) {
            DESCRIBE("%s: cut to %zu", file->path, size);
            fake_file_put(file->path, file->data, size);
            judge(!is_generation(file));
        }
        overwrite(file, at, SIZE_MAX, false);
        overwrite(file, at, SIZE_MAX, true);
        overwrite(file, at, at + WAL_BLOCK_BYTES, false);
        overwrite(file, at + 10, at + 11, true);
    }
}

static void exchange(const struct file *file)
{
    for (const struct file *other = world.crashed.files; other < file; other++) {
        if (!is_of_log(other)) {
            DESCRIBE("%s: exchanged with %.60s", file->path, other->path);
            put(file, other->path);
            put(other, file->path);
            judge(is_generation(file) == is_generation(other) && is_generation(file));
        }
    }
}

/* Puts back the files whose path begins like this; the note stays unless it is named. */
static void put_back(const char *prefix)
{
    for (size_t number = 0; number < world.copy_count; number++) {
        const struct image *image = &world.copies[number];
        bool spares_generations = true;
        for (size_t i = 0; i < image->count; i++) {
            const struct file *file = &image->files[i];
            if (strncmp(file->path, prefix, strlen(prefix)) == 0) {
                put(file, file->path);
                spares_generations = spares_generations && !is_generation(file);
            }
        }
        DESCRIBE("%s: from copy %zu", prefix, number);
        /* A power cut has taken the note, and a copy of a live generation carries a label of its
         * time. */
        bool is_told = !world.lost_power || spares_generations || number + 4 < world.copy_count;
        if (is_told) {
            judge(spares_generations);
        } else {
            restore();
        }
    }
}

static void remove_generations_and_state(void)
{
    DESCRIBE("generations and state removed");
    assert_int_equal(io_path_remove(EVEN) | io_path_remove(ODD) | io_path_remove(STATE), 0);
    assert_int_equal(replay(), -EBADMSG);
    judge(false);
}

/* The copies 0 and 1 are of an earlier start. */
static void put_back_generations_and_state(size_t number)
{
    const struct image *image = &world.copies[number];
    for (size_t i = 0; i < image->count; i++) {
        if (is_generation(&image->files[i]) || strcmp(image->files[i].path, STATE) == 0) {
            put(&image->files[i], image->files[i].path);
        }
    }
    DESCRIBE("generations and state from copy %zu", number);
    assert_int_equal(replay(), -EBADMSG);
    judge(false);
}

static void test_every_accident_to_every_file(void **state)
{
    (void)state;
    for (int round = 0; round < 2 * MOMENT_COUNT; round++) {
        enum moment moment = (enum moment)(round / 2);
        world.refusals = 0;
        crash_at(moment, round % 2 == 1);
        restore();
        for (size_t i = 0; i < world.crashed.count; i++) {
            const struct file *file = &world.crashed.files[i];
            if (!is_of_log(file)) {
                damage(file);
                exchange(file);
                put_back(file->path);
            }
        }
        put_back("/data/wal/");
        remove_generations_and_state();
        put_back_generations_and_state(0);
        put_back_generations_and_state(1);
        if (moment != FIRST_GENERATION && moment != STOPPED && !world.lost_power) {
            put_back_generations_and_state(3);
        }
        assert_true(world.refusals > 10);
        forget();
    }
}

/* ---- The salvage ---- */

static void flip(const char *path, size_t position)
{
    size_t size = 0;
    fake_file(path, &size)[position] ^= 1;
}

static void test_a_power_cut_at_every_operation_of_a_salvage(void **state)
{
    (void)state;
    bool is_over = false;
    crash_at(TWO_GENERATIONS, true);
    for (uint32_t round = 0; !is_over; round++) {
        restore();
        assert_int_equal(io_path_remove(STATE) | io_directory_sync("/data"), 0);
        fake_fail_at(1 + round, -EIO, true);
        is_over = salvage() == 0;
        assert_int_equal(is_over, fake_fault_is_ahead());
        cut_power(round);
        assert_int_equal(is_over ? 0 : salvage(), 0);
        assert_int_equal(replay(), 0);
        assert_int_equal(lost_bytes(), 0);
    }
    forget();
}

static void test_a_salvage_keeps_the_records_before_the_damage(void **state)
{
    (void)state;
    for (int version = 1; version <= 2; version++) {
        begin(WAL_DEFERRED_APPENDS_MIN);
        for (int i = 0; i < 3; i++) {
            produce(SMALL / 2);
        }
        uint64_t batch_bytes = log_size_bytes(shard.members[0].log) / 3;
        kill_process();
        if (version == 1) {
            make_version_1();
        }
        flip(ODD, (size_t)version * WAL_BLOCK_BYTES + 100);
        assert_int_equal(replay(), -EBADMSG);
        assert_int_equal(salvage(), 0);
        assert_int_equal(size_of(SEGMENT), batch_bytes);
        for (size_t i = 0; i < shard.count; i++) {
            shard.members[i].acked_index -= 2;
        }
        start();
        survive_and_end();
    }
}

static void test_version_1_salvages_no_generation_that_may_be_retired(void **state)
{
    (void)state;
    crash_at(LATER_GENERATION, false);
    restore();
    make_version_1();
    DESCRIBE("version 1");
    assert_int_equal(io_path_remove(STATE), 0);
    judge(false);
    make_version_1();
    for (size_t i = 0; i < world.copies[4].count; i++) {
        if (strcmp(world.copies[4].files[i].path, STATE) == 0) {
            put(&world.copies[4].files[i], STATE);
            make_state_version_1();
        }
    }
    assert_int_equal(replay(), -EBADMSG);
    judge(false);
    make_version_1();
    flip(EVEN, 0);
    assert_int_equal(replay(), -EBADMSG);
    forget();
}

static void test_a_salvage_works_without_the_logs(void **state)
{
    (void)state;
    crash_at(TWO_GENERATIONS, false);
    restore();
    assert_int_equal(log_wal_replay("/data", "gone", NULL, shard.error, sizeof shard.error),
                     WAL_LOGS_MISSING);
    assert_int_equal(wal_salvage("/data", "gone", true, shard.error, sizeof shard.error), 0);
    assert_kept(&world.crashed, ".damaged-1");
    assert_int_equal(log_wal_replay("/data", "gone", NULL, shard.error, sizeof shard.error), 0);
    forget();
}

static void test_a_salvage_waits_for_logs_that_are_not_given_up(void **state)
{
    (void)state;
    crash_at(TWO_GENERATIONS, false);
    restore();
    for (int is_damaged = 0; is_damaged < 2; is_damaged++) {
        assert_int_equal(wal_salvage("/data", "gone", false, shard.error, sizeof shard.error),
                         WAL_LOGS_MISSING);
        assert_false(io_path_exists(STATE ".damaged-1"));
        fake_file_put(STATE, "x", 1);
    }
    forget();
}

static void test_a_salvage_keeps_only_so_many_streams(void **state)
{
    (void)state;
    fake_reset();
    for (int i = 0; i < WAL_ASIDE_MAX; i++) {
        fake_file_put(STATE, "x", 1);
        assert_int_equal(salvage(), 0);
    }
    fake_file_put(STATE, "x", 1);
    assert_int_equal(salvage(), -EEXIST);
    assert_int_equal(fake_file_count(), WAL_ASIDE_MAX + 1);
    fake_reset();
}

static void test_a_salvage_replays_a_whole_stream(void **state)
{
    (void)state;
    crash_at(TWO_GENERATIONS, false);
    restore();
    assert_int_equal(salvage(), 0);
    assert_int_equal(lost_bytes(), 0);
    assert_true(io_path_exists(STATE) && !io_path_exists(EVEN));
    forget();
}

/* ---- What is no damage ---- */

static void test_lost_files_of_logs_do_not_fail_a_replay(void **state)
{
    (void)state;
    crash_at(LATER_GENERATION, false);
    restore();
    assert_int_equal(io_path_remove(SEGMENT), 0);
    fake_file_put("/data/groups/2/00000000000000000000.log", "", 0);
    assert_int_equal(replay(), 0);
    assert_false(io_path_exists(SEGMENT));
    forget();
}

static void test_a_torn_end_is_logged_with_its_bytes(void **state)
{
    (void)state;
    begin(1);
    produce(SMALL);
    struct member *member = &shard.members[0];
    uint64_t batch_bytes = log_size_bytes(member->log);
    fixture_append_batch(member->log, member->term, 1, SMALL, 1000, 1);
    log_stream_submit(shard.stream, &(struct log_write){.log = member->log, .owner = member}, 1,
                      written);
    size_t size = 0;
    size_t position = (size_t)2 * WAL_BLOCK_BYTES;
    while (fake_file(ODD, &size)[position + WAL_HEAD_BYTES + 7] == 0) {
        assert_true(fake_step());
    }
    kill_process();
    flip(ODD, position + 600);
    assert_int_equal(replay(), 0);
    char expected[128];
    snprintf(expected, sizeof expected, "%s: %zu bytes at position %zu", ODD,
             (size_t)batch_bytes + WAL_HEAD_BYTES + WAL_EXTENT_BYTES, position);
    assert_non_null(strstr(world.warning, expected));
    fake_reset();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_accident_to_every_file),
        cmocka_unit_test(test_a_power_cut_at_every_operation_of_a_salvage),
        cmocka_unit_test(test_a_salvage_keeps_the_records_before_the_damage),
        cmocka_unit_test(test_version_1_salvages_no_generation_that_may_be_retired),
        cmocka_unit_test(test_a_salvage_works_without_the_logs),
        cmocka_unit_test(test_a_salvage_waits_for_logs_that_are_not_given_up),
        cmocka_unit_test(test_a_salvage_keeps_only_so_many_streams),
        cmocka_unit_test(test_a_salvage_replays_a_whole_stream),
        cmocka_unit_test(test_lost_files_of_logs_do_not_fail_a_replay),
        cmocka_unit_test(test_a_torn_end_is_logged_with_its_bytes),
    };
    trace_install(keep_warning, NULL, TRACE_WARN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
