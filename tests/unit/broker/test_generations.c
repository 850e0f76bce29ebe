/* SPDX-License-Identifier: Apache-2.0
 *
 * test_generations.c -- tests the tables of generations, and what a data directory keeps of them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include "broker/identity/generation_store.h"
#include "replica/commit_checkpoint_file.h"

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OTHERS (CLUSTER_BROKERS_ADMITTED_MAX - 1)
#define SECTOR_BYTES 512
#define OWN_RECORD_SECTORS 0xf8 /* a mask; an earlier format lacks these records */
/* Broker 2 has directory_id. */
#define WITNESS(id) (&(struct witness){id, {{(uint8_t)((id)-1)}}})

static char directory[64];
static const struct uuid directory_id = {{1}};

static int make_directory(void **state)
{
    (void)state;
    struct commit_checkpoint_owner owner = {.broker_id = 1000};
    snprintf(directory, sizeof directory, "/tmp/flotilla-generations-XXXXXX");
    return mkdtemp(directory) == NULL || commit_checkpoint_create(directory, &owner, false) != 0;
}

static const char *path_of(const char *name)
{
    static char path[128];
    snprintf(path, sizeof path, "%s/%s", directory, name);
    return path;
}

static int remove_directory(void **state)
{
    (void)state;
    unlink(path_of("generations"));
    unlink(path_of(COMMIT_CHECKPOINT_NAME));
    return rmdir(directory);
}

static void store(const struct own_generations *own, const struct generations *others)
{
    int sync_result = -1;
    assert_int_equal(generation_store_write(directory, own, others, &sync_result), 0);
    assert_int_equal(sync_result, 0);
    if (others->count > GENERATIONS_IN_CHECKPOINT_MAX) {
        assert_int_equal(generation_store_write_overflow(directory, own, others), 0);
    }
}

static void load(struct own_generations *own, struct generations *others)
{
    memset(own, 0, sizeof *own);
    memset(others, 0, sizeof *others);
    assert_int_equal(generation_store_read(directory, own, others), 0);
}

/* Stores one more generation for each broker from first_id on. */
static void step(struct own_generations *own, struct generations *others, uint32_t first_id)
{
    own->highest++;
    for (uint32_t id = first_id; id <= OTHERS; id++) {
        own_generation_raise(own, WITNESS(id));
        generations_note(others, id, &directory_id, own->highest + id);
    }
    store(own, others);
}

static void overwrite_sectors(uint32_t mask, const uint8_t *page)
{
    FILE *file = fopen(path_of(COMMIT_CHECKPOINT_NAME), "r+");
    assert_non_null(file);
    for (size_t at = 0; at < COMMIT_CHECKPOINT_PAGE_BYTES; at += SECTOR_BYTES, mask >>= 1) {
        if (mask & 1) {
            assert_int_equal(fseek(file, (long)at, SEEK_SET), 0);
            assert_int_equal(fwrite(page + at, SECTOR_BYTES, 1, file), 1);
        }
    }
    assert_int_equal(fclose(file), 0);
}

static void test_the_largest_cluster_is_remembered_whole(void **state)
{
    (void)state;
    struct own_generations own = {0};
    struct generations others = {0};
    step(&own, &others, 1);
    step(&own, &others, 2);
    step(&own, &others, 2);
    load(&own, &others);
    assert_int_equal(own.highest, 3);
    assert_int_equal(own_generation_for(&own, WITNESS(OTHERS + 1)), 0);
    for (uint32_t id = 1; id <= OTHERS; id++) {
        assert_int_equal(own_generation_for(&own, WITNESS(id)), id == 1 ? 1 : 3);
        assert_int_equal(generations_find(&others, id, &directory_id), id == 1 ? 2 : 3 + id);
    }
}

static void test_a_damaged_overflow_file_leaves_the_checkpoint(void **state)
{
    (void)state;
    struct own_generations own = {0};
    struct generations others = {0};
    step(&own, &others, 1);
    for (off_t length = 16 + 28 * OTHERS - 1; length >= 0; length--) {
        assert_int_equal(truncate(path_of("generations"), length), 0);
        load(&own, &others);
        assert_int_equal(others.count, GENERATIONS_IN_CHECKPOINT_MAX);
    }
}

static void test_a_new_checkpoint_voids_the_overflow_file(void **state)
{
    (void)state;
    struct own_generations own = {0};
    struct generations others = {0};
    step(&own, &others, 1);
    assert_int_equal(
        commit_checkpoint_create(directory, &(struct commit_checkpoint_owner){0}, true), 0);
    load(&own, &others);
    assert_int_equal(others.count, 0);
    assert_int_equal(access(path_of("generations"), F_OK), -1);
}

static void test_an_earlier_format_gives_its_generation_to_every_broker(void **state)
{
    (void)state;
    struct own_generations own = {.highest = 40};
    struct generations others = {0};
    const uint8_t zeros[COMMIT_CHECKPOINT_PAGE_BYTES] = {0};
    store(&own, &others);
    overwrite_sectors(OWN_RECORD_SECTORS, zeros);
    load(&own, &others);
    step(&own, &others, OTHERS);
    load(&own, &others);
    assert_int_equal(own_generation_for(&own, WITNESS(OTHERS)), 41);
    assert_int_equal(own_generation_for(&own, WITNESS(1)), 40);
}

static void test_each_directory_goes_on_from_the_generation_of_its_broker_id(void **state)
{
    (void)state;
    const struct witness renewed = {OTHERS, {{0, 1}}};
    struct own_generations own = {.highest = 2, .slots = {(uint64_t)OTHERS << 32 | 2}};
    struct generations others = {0};
    own_generation_raise(&own, &renewed);
    own_generation_raise(&own, &renewed);
    assert_int_equal(own_generation_for(&own, WITNESS(OTHERS)), 2);
    step(&own, &others, OTHERS);
    load(&own, &others);
    assert_int_equal(own_generation_for(&own, WITNESS(OTHERS)), 3);
    assert_int_equal(own_generation_for(&own, &renewed), 4);
}

static void test_a_directory_without_a_generation_remembers_the_others(void **state)
{
    (void)state;
    struct own_generations own = {0};
    struct generations others = {0};
    for (uint32_t id = 1; id <= OTHERS; id++) {
        generations_note(&others, id, &directory_id, id);
    }
    store(&own, &others);
    load(&own, &others);
    assert_int_equal(own.highest, 0);
    assert_int_equal(others.count, OTHERS);
}

static void test_no_torn_write_lowers_or_hides_a_generation(void **state)
{
    (void)state;
    struct own_generations own = {0};
    struct generations others = {0};
    for (uint32_t stored = 1; stored <= 3; stored++) {
        struct buf *before = NULL;
        struct buf *after = NULL;
        step(&own, &others, 2);
        assert_int_equal(commit_checkpoint_read(directory, &before), 0);
        step(&own, &others, 2);
        assert_int_equal(commit_checkpoint_read(directory, &after), 0);
        assert_int_equal(unlink(path_of("generations")), 0);
        for (uint32_t lost = 0; lost < 256; lost++) {
            struct own_generations found;
            struct generations heard;
            overwrite_sectors(lost, before->data);
            load(&found, &heard);
            assert_true(generations_find(&heard, OTHERS, &directory_id) >=
                        own.highest - 1 + OTHERS);
            assert_in_range(own_generation_for(&found, WITNESS(OTHERS)), own.highest - 1,
                            found.highest);
            assert_int_equal(own_generation_for(&found, WITNESS(1)), 0);
            overwrite_sectors(lost, after->data);
        }
        step(&own, &others, 2); /* the next round tears the other places */
        buf_release(before);
        buf_release(after);
    }
}

/* Has broker 2, with directory_id. */
static struct cluster_metadata *metadata_of_one(void)
{
    struct cluster_metadata *metadata = cluster_metadata_new();
    struct cluster_broker broker = {.id = 2,
                                    .kafka_host = "h",
                                    .kafka_port = 1,
                                    .peer_host = "h",
                                    .peer_port = 2,
                                    .directory.id = directory_id};
    struct cluster_problem problem;
    struct cluster_change change;
    struct wire_writer record;
    wire_writer_init(&record, 64);
    cluster_plan_register_broker(metadata, &broker, NULL, &record, &problem);
    (void)cluster_apply(metadata, record.buf->data, wire_writer_length(&record), &change);
    wire_writer_free(&record);
    assert_non_null(cluster_broker_find(metadata, 2));
    return metadata;
}

static void test_a_freed_slot_keeps_its_generation(void **state)
{
    (void)state;
    struct own_generations own = {0};
    struct cluster_metadata *metadata = metadata_of_one();
    own_generation_raise(&own, WITNESS(1));
    own_generations_make_room(&own, metadata);
    assert_int_equal(own_generation_for(&own, WITNESS(2)), 0);
    for (uint32_t id = 1; id <= OWN_GENERATIONS_MAX + 1; id++) {
        own_generation_raise(&own, WITNESS(id));
    }
    assert_int_equal(own_generation_for(&own, WITNESS(OWN_GENERATIONS_MAX + 1)), 0);
    own_generations_make_room(&own, metadata);
    own_generation_raise(&own, WITNESS(OWN_GENERATIONS_MAX + 1));
    assert_int_equal(own_generation_for(&own, WITNESS(1)), 2);
    assert_int_equal(own_generation_for(&own, WITNESS(2)), 1);
    assert_int_equal(own_generation_for(&own, WITNESS(OWN_GENERATIONS_MAX + 1)), 3);
    cluster_metadata_free(metadata);
}

static void test_a_directory_is_remembered_until_the_table_is_tidied(void **state)
{
    (void)state;
    const struct uuid renewed = {{2}};
    struct cluster_metadata *metadata = metadata_of_one();
    struct generations known = {0};
    generations_note(&known, 1, &directory_id, 9);
    generations_note(&known, 2, &directory_id, 5);
    generations_note(&known, 2, &renewed, 1);
    assert_int_equal(known.count, 3);
    assert_int_equal(generations_find(&known, 2, &renewed), 1);
    generations_keep_registered(&known, metadata);
    assert_int_equal(known.count, 1);
    assert_int_equal(generations_find(&known, 2, &directory_id), 5);
    cluster_metadata_free(metadata);
}

static void test_a_full_table_forgets_the_broker_that_was_silent_longest(void **state)
{
    (void)state;
    struct generations known = {0};
    for (uint32_t id = 1; id <= GENERATIONS_MAX; id++) {
        generations_note(&known, id, &directory_id, 1);
    }
    generations_note(&known, 1, &directory_id, 2);
    generations_note(&known, GENERATIONS_MAX + 1, &directory_id, 1);
    assert_int_equal(generations_find(&known, 1, &directory_id), 2);
    assert_int_equal(generations_find(&known, 2, &directory_id), 0);
    assert_int_equal(generations_find(&known, 3, &directory_id), 1);
}

#define in_directory(test) cmocka_unit_test_setup_teardown(test, make_directory, remove_directory)

int main(void)
{
    const struct CMUnitTest tests[] = {
        in_directory(test_the_largest_cluster_is_remembered_whole),
        in_directory(test_a_damaged_overflow_file_leaves_the_checkpoint),
        in_directory(test_a_new_checkpoint_voids_the_overflow_file),
        in_directory(test_an_earlier_format_gives_its_generation_to_every_broker),
        in_directory(test_each_directory_goes_on_from_the_generation_of_its_broker_id),
        in_directory(test_a_directory_without_a_generation_remembers_the_others),
        in_directory(test_no_torn_write_lowers_or_hides_a_generation),
        cmocka_unit_test(test_a_freed_slot_keeps_its_generation),
        cmocka_unit_test(test_a_directory_is_remembered_until_the_table_is_tidied),
        cmocka_unit_test(test_a_full_table_forgets_the_broker_that_was_silent_longest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
