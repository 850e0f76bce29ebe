/* SPDX-License-Identifier: Apache-2.0
 *
 * test_data_directory.c -- tests how a data directory keeps its format.
 */
#include "../io/directory.h"

#include "base/crc32c.h"
#include "broker/identity/data_directory.h"
#include "io/file.h"
#include "replica/commit_checkpoint_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct directory place;
static char cluster_name[] = "test";
static const struct broker_config config = {
    .broker_id = 1, .cluster_name = cluster_name, .data_directory = place.path};
static char error[512];

static struct data_directory start(void)
{
    static uint64_t starts;
    struct data_directory directory = {0};
    struct uuid id = uuid_from_random(1, ++starts);
    (void)remove(directory_join(&place, "lock")); /* this process holds that of the start before */
    assert_true(data_directory_open(&directory, &config, &id, &id, error, sizeof error));
    return directory;
}

static struct buf *read_meta(void)
{
    struct buf *content = NULL;
    assert_int_equal(io_path_read(directory_join(&place, "meta"), 4096, &content), 0);
    return content;
}

static void test_a_raised_format_outlasts_later_writes(void **state)
{
    (void)state;
    directory_begin(&place);
    struct data_directory directory = start();
    assert_int_equal(directory.format, DATA_FORMAT_FLOOR);
    assert_int_equal(data_directory_raise_format(&directory, DATA_FORMAT_NEWEST), 0);
    assert_int_equal(data_directory_set_joined(&directory, 1001), 0);
    assert_int_equal(start().format, DATA_FORMAT_NEWEST);
    assert_int_equal(start().format, DATA_FORMAT_NEWEST);
    directory_end(&place);
}

static void test_damage_never_passes_for_another_format(void **state)
{
    (void)state;
    directory_begin(&place);
    struct data_directory directory = start();
    assert_int_equal(data_directory_raise_format(&directory, DATA_FORMAT_NEWEST), 0);
    struct buf *meta = read_meta();
    assert_int_equal(remove(directory_join(&place, COMMIT_CHECKPOINT_NAME)), 0);
    for (size_t i = 0; i < meta->length_bytes; i++) {
        meta->data[i] ^= 1;
        assert_int_equal(
            io_path_replace(directory_join(&place, "meta"), meta->data, meta->length_bytes), 0);
        assert_false(data_directory_check(&config, error, sizeof error));
        assert_non_null(strstr(error, "is damaged"));
        meta->data[i] ^= 1;
    }
    buf_release(meta);
    directory_end(&place);
}

static bool is_in_doubt(uint64_t raft_group_id)
{
    struct buf *content = NULL;
    bool is_so = false;
    assert_int_equal(commit_checkpoint_read(place.path, &content), 0);
    for (uint64_t at = COMMIT_CHECKPOINT_PAGE_BYTES; at < content->length_bytes;
         at += COMMIT_CHECKPOINT_ENTRY_BYTES) {
        struct commit_checkpoint_entry entry = commit_checkpoint_entry_at(content, at);
        is_so = is_so || (entry.raft_group_id == raft_group_id && entry.is_in_doubt);
    }
    buf_release(content);
    return is_so;
}

static void test_a_lost_file_of_the_identity_puts_all_replicas_in_doubt(void **state)
{
    (void)state;
    static const char *const names[] = {"meta", COMMIT_CHECKPOINT_NAME};
    for (int i = 0; i < 4; i++) {
        directory_begin(&place);
        struct data_directory first = start();
        assert_int_equal(data_directory_raise_format(&first, DATA_FORMAT_NEWEST), 0);
        assert_int_equal(data_directory_set_joined(&first, 1001), 0);
        assert_int_equal(io_directory_make(directory_join(&place, "groups")), 0);
        assert_int_equal(io_directory_make(directory_join(&place, "groups/1002")), 0);
        assert_false(start().is_renewed || is_in_doubt(1002));
        const char *path = directory_join(&place, names[i % 2]);
        assert_int_equal(i < 2 ? io_path_remove(path) : io_path_replace(path, "x", 1), 0);
        struct data_directory second = start();
        assert_true(second.is_renewed && !uuid_equal(&first.id, &second.id));
        assert_int_equal(second.first_founded_group_id, DATA_DIRECTORY_NO_LIMIT);
        struct data_directory third = start();
        assert_true(!third.is_renewed && uuid_equal(&second.id, &third.id));
        for (uint32_t shards = 3; shards > 0; shards--) {
            assert_int_equal(commit_checkpoint_arrange(place.path, shards), 0);
            assert_true(is_in_doubt(1) && is_in_doubt(1002));
        }
        directory_end(&place);
    }
}

static void test_an_older_meta_gets_the_last_start_and_the_format_back(void **state)
{
    (void)state;
    directory_begin(&place);
    struct data_directory last = start();
    struct buf *older = read_meta();
    assert_int_equal(data_directory_raise_format(&last, DATA_FORMAT_NEWEST), 0);
    (void)start();
    last = start();
    assert_int_equal(
        io_path_replace(directory_join(&place, "meta"), older->data, older->length_bytes), 0);
    struct data_directory next = start();
    assert_true(uuid_equal(&next.id, &last.id) && uuid_equal(&next.starts[0], &last.starts[2]));
    assert_int_equal(next.first_start, 3);
    assert_int_equal(next.start_count, 2);
    assert_int_equal(next.format, DATA_FORMAT_NEWEST);
    buf_release(older);
    directory_end(&place);
}

static void test_a_checkpoint_without_a_whole_page_of_entries_is_lost(void **state)
{
    (void)state;
    directory_begin(&place);
    struct data_directory first = start();
    assert_int_equal(data_directory_raise_format(&first, DATA_FORMAT_NEWEST), 0);
    assert_int_equal(io_directory_make(directory_join(&place, "groups")), 0);
    assert_int_equal(io_directory_make(directory_join(&place, "groups/1")), 0);
    for (uint64_t kept = 0; kept < COMMIT_CHECKPOINT_PAGE_BYTES; kept += 819) {
        struct io_file *file = NULL;
        assert_false(start().is_renewed);
        assert_int_equal(commit_checkpoint_open(place.path, &file), 0);
        assert_int_equal(io_file_truncate(file, COMMIT_CHECKPOINT_PAGE_BYTES + kept), 0);
        io_file_release(file);
        assert_true(start().is_renewed && is_in_doubt(1));
    }
    directory_end(&place);
}

/* Makes the directory one of an old format, which has a replica. */
static void set_old_format(uint8_t format)
{
    struct buf *meta = read_meta();
    size_t checked = meta->length_bytes - 4;
    meta->data[checked - 1] = format;
    uint32_t crc = crc32c(0, meta->data, checked);
    for (size_t i = 0; i < 4; i++) {
        meta->data[checked + i] = (uint8_t)(crc >> (24 - 8 * i));
    }
    assert_int_equal(io_path_replace(directory_join(&place, "meta"), meta->data, checked + 4), 0);
    buf_release(meta);
    assert_int_equal(io_directory_make(directory_join(&place, "groups")), 0);
    assert_int_equal(io_directory_make(directory_join(&place, "groups/1002")), 0);
}

/* Format 3 is the first that must have a whole checkpoint. */
static void test_an_old_directory_is_judged_by_its_own_format_and_then_converted(void **state)
{
    (void)state;
    for (int round = 0; round < 4; round++) {
        uint8_t format = round < 2 ? 2 : 3;
        struct io_file *file = NULL;
        directory_begin(&place);
        (void)start();
        set_old_format(format);
        assert_int_equal(commit_checkpoint_open(place.path, &file), 0);
        assert_int_equal(io_file_truncate(file, COMMIT_CHECKPOINT_PAGE_BYTES), 0);
        io_file_release(file);
        if (round % 2 == 0) {
            assert_int_equal(remove(directory_join(&place, COMMIT_CHECKPOINT_NAME)), 0);
        }
        struct data_directory converted = start();
        assert_int_equal(converted.format, DATA_FORMAT_FLOOR);
        assert_int_equal(converted.is_renewed, format == 3);
        struct data_directory next = start();
        assert_true(next.format == DATA_FORMAT_FLOOR && uuid_equal(&next.id, &converted.id));
        assert_int_equal(is_in_doubt(1002), format == 3);
        directory_end(&place);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_raised_format_outlasts_later_writes),
        cmocka_unit_test(test_a_lost_file_of_the_identity_puts_all_replicas_in_doubt),
        cmocka_unit_test(test_a_checkpoint_without_a_whole_page_of_entries_is_lost),
        cmocka_unit_test(test_an_old_directory_is_judged_by_its_own_format_and_then_converted),
        cmocka_unit_test(test_an_older_meta_gets_the_last_start_and_the_format_back),
        cmocka_unit_test(test_damage_never_passes_for_another_format),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
