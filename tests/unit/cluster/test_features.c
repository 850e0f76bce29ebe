/* SPDX-License-Identifier: Apache-2.0
 *
 * test_features.c -- tests when a feature level may rise, and how it is stored.
 */
#include "cluster_fixture.h"

#include "cluster/feature.h"
#include "cluster/record.h"
#include "wire/features_raised.h"

#define NAME "flotilla.version"
#define NEWEST CLUSTER_LEVEL_NEWEST
#define FLOOR CLUSTER_LEVEL_FLOOR

static struct cluster_metadata *metadata;
static struct cluster_feature_support supports[4];
static size_t support_count;

static int three_new_brokers(void **state)
{
    (void)state;
    metadata = fixture_cluster(3, NULL);
    for (support_count = 0; support_count < 3; support_count++) {
        const struct cluster_broker *broker =
            cluster_broker_find(metadata, (uint32_t)support_count + 1);
        supports[support_count] =
            (struct cluster_feature_support){broker->id, broker->incarnation, {NEWEST, 1, 2}};
    }
    return 0;
}

static int end(void **state)
{
    (void)state;
    cluster_metadata_free(metadata);
    return 0;
}

static int16_t level(void)
{
    return cluster_feature_level(metadata, CLUSTER_FEATURE_FLOTILLA);
}

/* Plans and applies.  refusal: words of the expected message; NULL: the update is accepted. */
static void update(const char *name, int16_t to, int8_t direction, const char *refusal)
{
    struct cluster_feature_update asked = {wire_string_from(name), to, direction};
    struct cluster_feature_request request = {&asked, 1, supports, support_count};
    struct cluster_problem problem;
    struct wire_writer record;
    wire_writer_init(&record, 64);
    cluster_plan_update_features(metadata, &request, &record, &problem);
    assert_int_equal(problem.error,
                     refusal == NULL ? WIRE_ERROR_NONE : WIRE_ERROR_INVALID_UPDATE_VERSION);
    assert_true(refusal == NULL || strstr(problem.message, refusal) != NULL);
    if (wire_writer_length(&record) == 0) {
        wire_writer_free(&record);
        return;
    }
    int64_t epoch = cluster_features_epoch(metadata);
    assert_null(refusal);
    fixture_apply(metadata, &record);
    assert_true(cluster_features_epoch(metadata) > epoch);
}

static bool apply_level(const char *name, int16_t to)
{
    struct features_raised_record_feature feature = {wire_string_from(name), to};
    struct features_raised_record record = {.features = &feature, .features_count = 1};
    struct cluster_change change;
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    cluster_record_begin(&writer, CLUSTER_RECORD_FEATURES_RAISED);
    features_raised_record_encode(&record, 0, &writer);
    bool is_read = cluster_apply(metadata, writer.buf->data, wire_writer_length(&writer), &change);
    wire_writer_free(&writer);
    return is_read;
}

static void test_a_level_rises_and_never_falls(void **state)
{
    (void)state;
    update(NAME, FLOOR, CLUSTER_FEATURE_UPGRADE, NULL);
    assert_int_equal(level(), FLOOR);
    update(NAME, NEWEST, CLUSTER_FEATURE_UPGRADE, NULL);
    update(NAME, NEWEST, CLUSTER_FEATURE_UPGRADE, NULL);
    update(NAME, FLOOR, CLUSTER_FEATURE_UNSAFE_DOWNGRADE, "cannot go back");
    assert_true(apply_level(NAME, 1));
    assert_int_equal(level(), NEWEST);
}

static void test_every_broker_must_show_its_support(void **state)
{
    (void)state;
    support_count = 2;
    update(NAME, NEWEST, CLUSTER_FEATURE_UPGRADE, "broker 3 is down");
    support_count = 4;
    supports[3] = (struct cluster_feature_support){.broker_id = 4, .level_max = {FLOOR}};
    update(NAME, NEWEST, CLUSTER_FEATURE_UPGRADE, "broker 4 supports");
    support_count = 3;
    supports[1].incarnation = fixture_id(9);
    update(NAME, NEWEST, CLUSTER_FEATURE_UPGRADE, "broker 2 is down");
    assert_int_equal(level(), FLOOR);
}

static void test_the_features_of_clients_rise_one_by_one(void **state)
{
    (void)state;
    update("group.version", 0, CLUSTER_FEATURE_UPGRADE, NULL);
    update("transaction.version", 1, CLUSTER_FEATURE_UPGRADE, NULL);
    update("transaction.version", 2, CLUSTER_FEATURE_UPGRADE, NULL);
    update("transaction.version", 0, CLUSTER_FEATURE_SAFE_DOWNGRADE, "cannot go back");
    assert_int_equal(cluster_feature_level(metadata, CLUSTER_FEATURE_TRANSACTION), 2);
    assert_int_equal(cluster_feature_level(metadata, CLUSTER_FEATURE_GROUP), 0);
}

static void test_odd_updates_are_refused(void **state)
{
    (void)state;
    update(NAME, NEWEST + 1, CLUSTER_FEATURE_UPGRADE, "supports levels");
    update(NAME, FLOOR - 1, CLUSTER_FEATURE_SAFE_DOWNGRADE, "supports levels");
    update(NAME, NEWEST, CLUSTER_FEATURE_SAFE_DOWNGRADE, "cannot raise");
    update(NAME, NEWEST, 0, "is unknown");
    update("a\nb", 1, CLUSTER_FEATURE_UPGRADE, "a?b");
    update("absent", 0, CLUSTER_FEATURE_SAFE_DOWNGRADE, "no feature");
    assert_false(apply_level(NAME, NEWEST + 1));
    assert_false(apply_level("later.version", 1));
    assert_int_equal(level(), FLOOR);
}

static void test_a_snapshot_keeps_a_recorded_level_below_the_floor(void **state)
{
    struct buf *old = NULL;
    struct buf *raised = NULL;
    (void)state;
    assert_true(apply_level(NAME, 4));
    cluster_snapshot_write(metadata, &old);
    update(NAME, NEWEST, CLUSTER_FEATURE_UPGRADE, NULL);
    cluster_snapshot_write(metadata, &raised);
    assert_true(cluster_snapshot_restore(metadata, old->data, old->length_bytes));
    assert_int_equal(level(), FLOOR);
    assert_int_equal(cluster_feature_recorded_level(metadata, CLUSTER_FEATURE_FLOTILLA), 4);
    assert_true(cluster_snapshot_restore(metadata, raised->data, raised->length_bytes));
    assert_int_equal(level(), NEWEST);
    buf_release(old);
    buf_release(raised);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_level_rises_and_never_falls, three_new_brokers, end),
        cmocka_unit_test_setup_teardown(test_every_broker_must_show_its_support, three_new_brokers,
                                        end),
        cmocka_unit_test_setup_teardown(test_the_features_of_clients_rise_one_by_one,
                                        three_new_brokers, end),
        cmocka_unit_test_setup_teardown(test_odd_updates_are_refused, three_new_brokers, end),
        cmocka_unit_test_setup_teardown(test_a_snapshot_keeps_a_recorded_level_below_the_floor,
                                        three_new_brokers, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
