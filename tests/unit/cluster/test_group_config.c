/* SPDX-License-Identifier: Apache-2.0
 *
 * test_group_config.c -- tests how the configs of consumer groups are checked and stored.
 */
#define _GNU_SOURCE /* memmem */
#include "cluster_fixture.h"

#include "cluster/feature.h"
#include "cluster/group_config.h"

#define SESSION "consumer.session.timeout.ms"
#define HEARTBEAT "consumer.heartbeat.interval.ms"

#define RESET "share.auto.offset.reset"
#define DEAD_LETTERS "errors.deadletterqueue.topic.name"
#define AUTHOR "errors.deadletterqueue.author"

static struct group_config_bounds bounds = {{{1, 0, 9}, {20, 10, 60}, {70, 50, 90}}};
static struct cluster_metadata *metadata;
static int64_t wall_ms;
static struct wire_string client;
static bool may_write_letters;
static bool may_name_author;

static void raise_level(int16_t level)
{
    const int16_t levels[CLUSTER_FEATURES] = {level};
    struct wire_writer record;
    wire_writer_init(&record, 64);
    assert_true(cluster_features_write_raise(metadata, levels, &record));
    fixture_apply(metadata, &record);
}

static int begin(void **state)
{
    (void)state;
    for (int key = GROUP_CONFIG_SESSION_TIMEOUT + 1; key < GROUP_CONFIG_FIRST_TEXT; key++) {
        bounds.of[key] = group_config_row_bound((enum group_config_key)key);
    }
    client = wire_string_from("");
    may_name_author = false;
    may_write_letters = false;
    metadata = cluster_metadata_new();
    return 0;
}

static int end(void **state)
{
    (void)state;
    cluster_metadata_free(metadata);
    return 0;
}

/* value NULL: deletes the config. */
static enum wire_error plan(const char *group, const char *name, const char *value,
                            struct wire_writer *record)
{
    const struct cluster_config_alteration alteration = {
        {name, (int32_t)strlen(name), value, value != NULL ? (int32_t)strlen(value) : -1},
        value != NULL ? CLUSTER_CONFIG_SET : CLUSTER_CONFIG_DELETE};
    const struct group_config_request request = {
        wire_string_from(group), &alteration,    1, false, &bounds, wall_ms, client,
        may_write_letters,       may_name_author};
    struct cluster_problem problem;
    wire_writer_init(record, 64);
    cluster_plan_alter_group_config(metadata, &request, record, &problem);
    return problem.error;
}

static enum wire_error set(const char *group, const char *name, const char *value)
{
    struct wire_writer record;
    enum wire_error error = plan(group, name, value, &record);
    if (error == WIRE_ERROR_NONE) {
        fixture_apply(metadata, &record);
    } else {
        wire_writer_free(&record);
    }
    return error;
}

static int32_t value_of(const char *group, enum group_config_key key)
{
    return group_config_number(cluster_group_config(metadata, wire_string_from(group)), key,
                               &bounds);
}

static void test_values_stay_within_their_bounds(void **state)
{
    (void)state;
    assert_int_equal(set("a", SESSION, "49"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", SESSION, "91"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", SESSION, " 50 "), WIRE_ERROR_NONE);
    assert_int_equal(set("a", HEARTBEAT, "50"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(value_of("b", GROUP_CONFIG_SESSION_TIMEOUT), 70);
    struct group_config_bounds later = bounds;
    later.of[GROUP_CONFIG_SESSION_TIMEOUT].min = 65;
    const struct group_config *config = cluster_group_config_next(metadata, NULL);
    assert_int_equal(group_config_number(config, GROUP_CONFIG_SESSION_TIMEOUT, &later), 65);
}

static void test_two_changes_at_once_both_outlast_a_snapshot(void **state)
{
    (void)state;
    struct wire_writer record;
    assert_int_equal(plan("a", SESSION, "80", &record), WIRE_ERROR_NONE);
    assert_int_equal(set("a", HEARTBEAT, "30"), WIRE_ERROR_NONE);
    fixture_apply(metadata, &record);
    struct buf *content = NULL;
    cluster_snapshot_write(metadata, &content);
    assert_true(cluster_snapshot_restore(metadata, content->data, content->length_bytes));
    buf_release(content);
    assert_int_equal(value_of("a", GROUP_CONFIG_SESSION_TIMEOUT), 80);
    assert_int_equal(value_of("a", GROUP_CONFIG_HEARTBEAT_INTERVAL), 30);
}

static void test_a_full_table_takes_changes_and_deletions(void **state)
{
    (void)state;
    for (int i = 0; i < GROUP_CONFIG_GROUPS_MAX; i++) {
        char group[16];
        snprintf(group, sizeof group, "%d", i);
        assert_int_equal(set(group, SESSION, "80"), WIRE_ERROR_NONE);
    }
    assert_int_equal(set("a", SESSION, "80"), WIRE_ERROR_POLICY_VIOLATION);
    assert_int_equal(set("7", SESSION, "81"), WIRE_ERROR_NONE);
    assert_int_equal(set("7", SESSION, NULL), WIRE_ERROR_NONE);
    assert_int_equal(set("a", SESSION, "80"), WIRE_ERROR_NONE);
}

static void test_level_16_stores_no_name_of_level_17(void **state)
{
    (void)state;
    static const char name[] = "share.give.up.action";
    assert_int_equal(set("a", name, "drop"), WIRE_ERROR_INVALID_CONFIG);
    const struct cluster_config_alteration deletion = {{name, sizeof name - 1, NULL, -1},
                                                       CLUSTER_CONFIG_DELETE};
    const struct group_config_request request = {
        wire_string_from("a"), &deletion, 1, true, &bounds, 0, client, false, false};
    struct cluster_problem problem;
    struct wire_writer record;
    wire_writer_init(&record, 64);
    cluster_plan_alter_group_config(metadata, &request, &record, &problem);
    assert_int_equal(problem.error, WIRE_ERROR_NONE);
    size_t length = wire_writer_length(&record);
    assert_non_null(memmem(record.buf->data, length, SESSION, sizeof SESSION - 1));
    assert_null(memmem(record.buf->data, length, name, sizeof name - 1));
    wire_writer_free(&record);
}

static void test_texts_and_booleans_outlast_other_changes_and_a_snapshot(void **state)
{
    (void)state;
    assert_int_equal(set("a", DEAD_LETTERS, "__jobs"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", DEAD_LETTERS, "no name"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", DEAD_LETTERS, " dlq.jobs "), WIRE_ERROR_NONE);
    assert_int_equal(set("a", "share.isolation.level", "some"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", "share.isolation.level", "read_committed"), WIRE_ERROR_NONE);
    assert_int_equal(set("a", "share.renew.acknowledge.enable", "FALSE"), WIRE_ERROR_NONE);
    assert_int_equal(set("a", "share.heartbeat.interval.ms", "45000"), WIRE_ERROR_INVALID_CONFIG);
    struct buf *content = NULL;
    cluster_snapshot_write(metadata, &content);
    assert_true(cluster_snapshot_restore(metadata, content->data, content->length_bytes));
    buf_release(content);
    const struct group_config *config = cluster_group_config_next(metadata, NULL);
    assert_true(
        wire_string_equal(group_config_text(config, GROUP_CONFIG_DEAD_LETTER_TOPIC), "dlq.jobs"));
    assert_true(group_config_reads_committed(config));
    assert_int_equal(value_of("a", GROUP_CONFIG_SHARE_RENEW), 0);
    assert_int_equal(value_of("b", GROUP_CONFIG_SHARE_RENEW), 1);
    assert_int_equal(set("a", DEAD_LETTERS, NULL), WIRE_ERROR_NONE);
    config = cluster_group_config_next(metadata, NULL);
    assert_int_equal(group_config_text(config, GROUP_CONFIG_DEAD_LETTER_TOPIC).length, 0);
}

static void test_durations_are_read_as_java_reads_them(void **state)
{
    (void)state;
    static const struct {
        const char *text;
        int64_t ms; /* -1: refused */
    } rows[] = {{"P2D", 172800000},
                {"pt1h30m", 5400000},
                {"P1DT0.25S", 86400250},
                {"PT1.0019S", 1001},
                {"P", -1},
                {"P1DT", -1},
                {"PT1M1H", -1},
                {"-PT1S", -1},
                {"PT1.5M", -1},
                {"P99999999999D", -1},
                {"", -1}};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char value[64];
        int64_t ms = -1;
        snprintf(value, sizeof value, "by_duration:%s", rows[i].text);
        if (set("a", RESET, value) == WIRE_ERROR_NONE) {
            assert_int_equal(
                group_config_offset_reset(cluster_group_config_next(metadata, NULL), &ms),
                GROUP_OFFSET_RESET_BY_DURATION);
        }
        assert_int_equal(ms, rows[i].ms);
    }
    assert_int_equal(set("a", RESET, "none"), WIRE_ERROR_INVALID_CONFIG);
}

static void assert_start(const char *text)
{
    const struct group_config *config = cluster_group_config(metadata, wire_string_from("a"));
    assert_true(
        wire_string_equal(group_config_text(config, GROUP_CONFIG_SHARE_OFFSET_RESET), text));
}

static void test_a_queue_begins_at_the_time_of_its_first_config(void **state)
{
    (void)state;
    assert_int_equal(set("a", RESET, "by_timestamp:5"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("b", DEAD_LETTERS, "dlq.jobs"), WIRE_ERROR_NONE);
    assert_false(
        cluster_group_config_next(metadata, NULL)->is_set[GROUP_CONFIG_SHARE_OFFSET_RESET]);
    raise_level(CLUSTER_LEVEL_SAFE_DEFAULTS);
    assert_int_equal(set("a", RESET, "by_timestamp:"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", RESET, "by_timestamp:5s"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", RESET, "by_timestamp:9000000000000"), WIRE_ERROR_INVALID_CONFIG);
    assert_int_equal(set("a", SESSION, "80"), WIRE_ERROR_NONE);
    assert_start("latest");
    for (wall_ms = 1800000000000; wall_ms < 1800000000002; wall_ms++) {
        assert_int_equal(set("a", DEAD_LETTERS, "dlq.jobs"), WIRE_ERROR_NONE);
        assert_start("by_timestamp:1800000000000");
    }
    const struct cluster_config_alteration only = {{DEAD_LETTERS, sizeof DEAD_LETTERS - 1, "", 0},
                                                   CLUSTER_CONFIG_SET};
    const struct group_config_request all = {
        wire_string_from("a"), &only, 1, true, &bounds, wall_ms, client, false, false};
    struct cluster_problem problem;
    struct wire_writer record;
    wire_writer_init(&record, 64);
    cluster_plan_alter_group_config(metadata, &all, &record, &problem);
    fixture_apply(metadata, &record);
    assert_start("by_timestamp:1800000000000");
    assert_int_equal(set("a", DEAD_LETTERS, NULL), WIRE_ERROR_NONE);
    assert_start("by_timestamp:1800000000000");
    assert_int_equal(set("a", RESET, NULL), WIRE_ERROR_NONE);
    assert_int_equal(cluster_group_config_count(metadata), 1);
    assert_int_equal(set("a", RESET, "latest"), WIRE_ERROR_NONE);
    assert_int_equal(set("a", DEAD_LETTERS, "dlq.jobs"), WIRE_ERROR_NONE);
    assert_start("latest");
}

/* Sets a config of group a as this client, and checks the author afterwards. */
static void assert_author(const char *principal, const char *name, const char *value,
                          const char *expected)
{
    client = wire_string_from(principal);
    assert_int_equal(set("a", name, value), WIRE_ERROR_NONE);
    const struct group_config *config = cluster_group_config(metadata, wire_string_from("a"));
    assert_true(
        wire_string_equal(group_config_text(config, GROUP_CONFIG_DEAD_LETTER_AUTHOR), expected));
}

static void test_the_author_of_letters_is_the_client_that_sends_the_jobs_there(void **state)
{
    const char *copy = "errors.deadletterqueue.copy.record.enable";
    (void)state;
    assert_author("User:ann", DEAD_LETTERS, "dlq.old", "");
    raise_level(CLUSTER_LEVEL_SAFE_DEFAULTS);
    assert_author("User:ann", DEAD_LETTERS, "dlq.jobs", "User:ann");
    assert_author("User:bob", SESSION, "80", "User:ann");
    assert_author("User:bob", DEAD_LETTERS, "dlq.jobs", "User:ann");
    assert_author("User:bob", copy, "false", "User:ann");
    assert_author("User:bob", copy, NULL, "User:bob");
    may_write_letters = true;
    assert_author("User:cy", DEAD_LETTERS, "dlq.jobs", "User:cy");
    struct buf *content = NULL;
    cluster_snapshot_write(metadata, &content);
    assert_true(cluster_snapshot_restore(metadata, content->data, content->length_bytes));
    buf_release(content);
    assert_author("User:bob", SESSION, "70", "User:cy");
    assert_int_equal(set("a", AUTHOR, "User:root"), WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED);
    assert_int_equal(set("a", AUTHOR, ""), WIRE_ERROR_CLUSTER_AUTHORIZATION_FAILED);
    assert_author("User:bob", AUTHOR, "User:cy", "User:cy");
    assert_author("User:bob", AUTHOR, NULL, "User:cy");
    may_name_author = true;
    assert_author("User:root", AUTHOR, "User:ann", "User:ann");
    assert_author("User:bob", DEAD_LETTERS, NULL, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_values_stay_within_their_bounds, begin, end),
        cmocka_unit_test_setup_teardown(test_two_changes_at_once_both_outlast_a_snapshot, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_a_full_table_takes_changes_and_deletions, begin, end),
        cmocka_unit_test_setup_teardown(test_level_16_stores_no_name_of_level_17, begin, end),
        cmocka_unit_test_setup_teardown(
            test_texts_and_booleans_outlast_other_changes_and_a_snapshot, begin, end),
        cmocka_unit_test_setup_teardown(test_a_queue_begins_at_the_time_of_its_first_config, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            test_the_author_of_letters_is_the_client_that_sends_the_jobs_there, begin, end),
        cmocka_unit_test_setup_teardown(test_durations_are_read_as_java_reads_them, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
