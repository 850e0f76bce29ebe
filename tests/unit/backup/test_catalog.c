/* SPDX-License-Identifier: Apache-2.0
 *
 * test_catalog.c -- tests which keys a sweep deletes.
 */
#include "world.h"

#include "base/memory.h"

#include <stdlib.h>

static void delete_garbage(struct world *world, struct catalog *catalog)
{
    const char *key;
    while ((key = catalog_next_garbage(catalog)) != NULL) {
        world_remove_key(world, key);
    }
    catalog_free(catalog);
}

/* Sweeps as a job does.  With stops_early, the archive fails after the first deletions. */
static struct catalog_unknown sweep(struct world *world, const char *deleted_name, uint32_t keep,
                                    bool stops_early)
{
    const struct catalog_rules rules = {deleted_name, keep, ""};
    struct catalog_unknown unknown = {0};
    struct catalog *catalog = world_scan(world);
    (void)catalog_choose_manifests(catalog, &rules, world->leftovers);
    delete_garbage(world, catalog);
    if (!stops_early) {
        catalog = world_scan(world);
        unknown = catalog_choose_leftovers(catalog, world->leftovers, world->now_ms);
        delete_garbage(world, catalog);
    }
    return unknown;
}

static void age_keys(struct world *world, int64_t age_ms)
{
    for (size_t i = 0; i < world->key_count; i++) {
        world->keys[i].age_ms += age_ms;
    }
}

static void pass_time(struct world *world, int64_t time_ms)
{
    world->now_ms += time_ms;
    age_keys(world, time_ms);
}

/* Describes the archive, as in "1 2 m1 d2": two uploads, the first back-up, a draft of the second.
 */
static void assert_keys(const struct world *world, const char *expected)
{
    char text[256] = "";
    for (size_t i = 0; i < world->key_count; i++) {
        const char *key = world->keys[i].key;
        const char *kind = strstr(key, "/manifests/") ? "m" : strstr(key, "/drafts/") ? "d" : "";
        snprintf(text + strlen(text), sizeof text - strlen(text), "%s%s%ld", i > 0 ? " " : "", kind,
                 strtol(strrchr(key, '-') + 1, NULL, 16));
    }
    assert_string_equal(text, expected);
}

#define NAME(number) "20270115-080000-00" #number

/* Makes three back-ups, each of which shares one object with the next. */
static void back_up_thrice(struct world *world)
{
    struct tell_backup_request *leader = world_add_topic(world, "t", NULL);
    for (int64_t start = 0; start < 30; start += 10) {
        leader->start_offset = start;
        leader->end_offset = start + 20;
        world_back_up(world, MANIFEST_FINAL);
    }
    assert_keys(world, "1 2 m1 3 m2 4 m3");
}

static void a_deletion_removes_the_objects_that_no_other_back_up_names(void **state)
{
    struct world *world = *state;
    back_up_thrice(world);
    sweep(world, NAME(2), 0, false);
    assert_keys(world, "1 2 m1 3 4 m3");
    sweep(world, NAME(3), 0, true);
    assert_keys(world, "1 2 m1 3 4");
    sweep(world, "", 0, false);
    assert_keys(world, "1 2 m1");
    world_delete_topic(world, "t");
    sweep(world, NAME(1), 0, false);
    assert_keys(world, "");
}

static void only_whole_back_ups_count_as_kept(void **state)
{
    struct world *world = *state;
    back_up_thrice(world);
    sweep(world, "", 3, false);
    assert_keys(world, "1 2 m1 3 m2 4 m3");
    world_remove_key(world, world->keys[5].key);
    sweep(world, "", 1, false);
    assert_keys(world, "2 3 m2 m3");
    size_t count;
    struct catalog *catalog = world_scan(world);
    struct backup_summary *summaries = catalog_summaries(catalog, &count);
    assert_int_equal(count, 2);
    assert_null(summaries[0].fault);
    assert_non_null(summaries[1].fault);
    assert_non_null(catalog_summarize(catalog, NAME(3), world->keys[3].content).fault);
    memory_free(summaries);
    catalog_free(catalog);
}

static void an_unreadable_manifest_keeps_all_objects_until_it_is_deleted(void **state)
{
    struct world *world = *state;
    back_up_thrice(world);
    world->keys[2].content->data[20] ^= 1;
    sweep(world, "", 1, false);
    assert_keys(world, "1 2 m1 3 4 m3");
    sweep(world, NAME(1), 1, false);
    assert_keys(world, "3 4 m3");
}

static void a_draft_keeps_its_objects_while_the_manifest_may_arrive(void **state)
{
    struct world *world = *state;
    world_add_topic(world, "t", NULL)->end_offset = 10;
    struct world_key *draft = world_back_up(world, MANIFEST_DRAFT);
    world_back_up(world, MANIFEST_FINAL); /* of the next leader, which builds on no draft */
    draft->age_ms = CATALOG_GRACE_MS;
    sweep(world, "", 1, false);
    assert_keys(world, "1 d1 2 m2");
    draft->age_ms++;
    sweep(world, "", 1, false);
    assert_keys(world, "1 2 m2");
    pass_time(world, WORLD_ORPHAN_MS + 1);
    sweep(world, "", 1, false);
    assert_keys(world, "2 m2");

    draft = &world->keys[world->key_count++];
    *draft = (struct world_key){.content = buf_reference(world->keys[1].content)};
    manifest_key(draft->key, &world->cluster_id, MANIFEST_DRAFT, NAME(2));
    sweep(world, "", 1, false);
    assert_keys(world, "2 m2");
}

/* The other cluster has the same id, but neither the topic nor the data directories. */
static void the_back_ups_and_uploads_of_another_cluster_stay(void **state)
{
    struct world *world = *state;
    back_up_thrice(world);
    world_remove_key(world, world->keys[6].key); /* not written yet */
    world_change_controller(world);
    cluster_reset(world->metadata);
    struct cluster_change change;
    fixture_register_broker(world->metadata, 1, "", &change);
    sweep(world, "", 1, false);
    assert_keys(world, "1 2 m1 3 m2 4");
    struct catalog *catalog = world_scan(world);
    assert_null(catalog_newest(catalog));
    catalog_free(catalog);
    pass_time(world, WORLD_ORPHAN_MS + 1);
    sweep(world, "", 1, false);
    assert_keys(world, "1 2 m1 3 m2");
}

static void keys_that_no_back_up_has_written_stay(void **state)
{
    struct world *world = *state;
    world_add_topic(world, "t", NULL)->end_offset = 40;
    world_remove_key(world, world_back_up(world, MANIFEST_FINAL)->key);
    memcpy(strstr(world->keys[0].key, "/backup/"), "/tiered/", 8);
    world->keys[1].key[0] = 'f'; /* another cluster id */
    *strchr(world->keys[2].key, '-') = '_';
    sweep(world, "", 1, false);
    assert_keys(world, "1 2 3");
}

static void lose_the_manifest(struct world *world)
{
    world_add_topic(world, "t", NULL)->end_offset = 20;
    world_remove_key(world, world_back_up(world, MANIFEST_FINAL)->key);
    world_change_controller(world);
}

static void unknown_objects_are_reported_and_stay_for_days(void **state)
{
    struct world *world = *state;
    lose_the_manifest(world);
    assert_int_equal(sweep(world, "", 1, false).bytes, 2 * world->keys[0].bytes);
    pass_time(world, WORLD_ORPHAN_MS);
    assert_int_equal(sweep(world, "", 1, false).count, 2);
    assert_keys(world, "1 2");
    pass_time(world, 1);
    assert_int_equal(sweep(world, "", 1, false).count, 0);
    assert_keys(world, "");
}

static void a_half_copied_archive_with_old_times_stays(void **state)
{
    struct world *world = *state;
    lose_the_manifest(world);
    age_keys(world, 10 * WORLD_ORPHAN_MS);
    sweep(world, "", 1, false);
    pass_time(world, WORLD_ORPHAN_MS);
    sweep(world, "", 1, false);
    assert_keys(world, "1 2");
}

static void the_objects_of_a_manifest_that_vanishes_are_unknown(void **state)
{
    struct world *world = *state;
    back_up_thrice(world);
    sweep(world, "", 0, false);
    world_remove_key(world, world->keys[6].key);
    assert_int_equal(sweep(world, NAME(1), 0, false).count, 1);
    assert_keys(world, "2 3 m2 4");
}

static void the_uploads_of_a_failed_job_stay_as_long_as_its_plan(void **state)
{
    struct world *world = *state;
    world_add_topic(world, "t", NULL)->end_offset = 20;
    struct backup_plan *plan = world_plan(world);
    assert_null(world_run_round(world, plan));
    struct catalog *catalog = world_scan(world);
    backup_plan_spare(plan, catalog);
    assert_int_equal(catalog_choose_leftovers(catalog, world->leftovers, 0).count, 0);
    delete_garbage(world, catalog);
    assert_keys(world, "1 2");
    backup_plan_free(plan);
    sweep(world, "", 0, false);
    assert_keys(world, "");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_open, world_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_deletion_removes_the_objects_that_no_other_back_up_names),
        TEST(only_whole_back_ups_count_as_kept),
        TEST(an_unreadable_manifest_keeps_all_objects_until_it_is_deleted),
        TEST(a_draft_keeps_its_objects_while_the_manifest_may_arrive),
        TEST(the_back_ups_and_uploads_of_another_cluster_stay),
        TEST(keys_that_no_back_up_has_written_stay),
        TEST(unknown_objects_are_reported_and_stay_for_days),
        TEST(a_half_copied_archive_with_old_times_stays),
        TEST(the_objects_of_a_manifest_that_vanishes_are_unknown),
        TEST(the_uploads_of_a_failed_job_stay_as_long_as_its_plan),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
