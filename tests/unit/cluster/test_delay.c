/* SPDX-License-Identifier: Apache-2.0
 *
 * test_delay.c -- tests delay.target and mirror.source at an old feature level, and a loop of delay
 * topics that no plan has seen.
 */
#include "cluster_fixture.h"

/* The name of a topic is one letter, which is also its id. */
static enum wire_error plan(const struct cluster_metadata *metadata, const char *name,
                            const char *key, const char *value, struct wire_writer *record)
{
    const struct topic_config_entry entry = {key, (int32_t)strlen(key), value,
                                             (int32_t)strlen(value)};
    struct cluster_topic_request request = fixture_request(name, (uint64_t)name[0], 1, 1, 1);
    struct cluster_problem problem;
    request.config = &entry;
    request.config_count = 1;
    wire_writer_init(record, 256);
    cluster_plan_create_topic(metadata, &request, record, &problem);
    if (problem.error != WIRE_ERROR_NONE) {
        wire_writer_free(record);
    }
    return problem.error;
}

static const struct cluster_topic *target_of(const struct cluster_metadata *metadata, char name)
{
    const struct uuid id = fixture_id((uint64_t)name);
    return cluster_delay_target(metadata, &id);
}

static void a_loop_of_two_simultaneous_plans_forwards_nothing(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = fixture_cluster(1, NULL);
    struct wire_writer first;
    struct wire_writer second;
    assert_int_equal(plan(metadata, "a", "delay.target", "b", &first), WIRE_ERROR_NONE);
    assert_int_equal(plan(metadata, "b", "delay.target", "a", &second), WIRE_ERROR_NONE);
    (void)fixture_apply(metadata, &first);
    (void)fixture_apply(metadata, &second);
    assert_null(target_of(metadata, 'a'));
    assert_null(target_of(metadata, 'b'));
    assert_int_equal(plan(metadata, "c", "delay.target", "a", &first), WIRE_ERROR_NONE);
    (void)fixture_apply(metadata, &first);
    assert_string_equal(target_of(metadata, 'c')->name, "a");
    cluster_metadata_free(metadata);
}

static void a_mirror_source_may_not_be_empty(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = fixture_cluster(1, NULL);
    struct wire_writer record;
    assert_int_equal(plan(metadata, "a", "mirror.source", "", &record), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(plan(metadata, "a", "mirror.source", "s", &record), WIRE_ERROR_NONE);
    wire_writer_free(&record);
    cluster_metadata_free(metadata);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_mirror_source_may_not_be_empty),
        cmocka_unit_test(a_loop_of_two_simultaneous_plans_forwards_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
