/* SPDX-License-Identifier: Apache-2.0
 *
 * test_open_files.c -- brokers tell how many replicas they may open files for: what does not fit is
 * refused before it is committed, whichever request wants it.
 */
#include "cluster_fixture.h"

#include "cluster/record.h"

static void tell_capacity(struct cluster_metadata *metadata, uint32_t id, uint32_t replicas_max)
{
    struct wire_writer writer;
    struct cluster_broker broker = *cluster_broker_find(metadata, id);
    broker.replicas_max = replicas_max;
    wire_writer_init(&writer, 64);
    struct uuid cluster = cluster_metadata_id(metadata);
    cluster_record_write_broker(&writer, &broker, &cluster, &cluster);
    struct cluster_change change = fixture_apply(metadata, &writer);
    assert_int_equal(change.kind, CLUSTER_CHANGE_BROKER);
    assert_int_equal(cluster_broker_find(metadata, id)->replicas_max, replicas_max);
}

static struct cluster_problem try_create(const struct cluster_metadata *metadata, const char *name,
                                         int32_t partitions, int32_t replicas)
{
    struct cluster_topic_request request = fixture_request(name, 77, partitions, replicas, 3);
    return fixture_try_create(metadata, &request);
}

static enum wire_error try_grow(const struct cluster_metadata *metadata, const char *name,
                                int32_t partitions)
{
    struct wire_writer writer;
    struct cluster_problem problem;
    wire_writer_init(&writer, 64);
    cluster_plan_create_partitions(metadata, name, strlen(name), partitions, NULL, 0, fixture_live,
                                   3, &(struct cluster_placement_hints){0}, &writer, &problem);
    assert_int_equal(problem.error == WIRE_ERROR_NONE, wire_writer_length(&writer) > 0);
    wire_writer_free(&writer);
    return problem.error;
}

static enum wire_error try_move(const struct cluster_metadata *metadata,
                                const struct cluster_topic *topic,
                                const struct cluster_assignment *target)
{
    struct wire_writer writer;
    struct cluster_problem problem;
    wire_writer_init(&writer, 64);
    cluster_plan_reassign_partition(metadata, &topic->id, 0, target, fixture_live, 3, &writer,
                                    &problem);
    wire_writer_free(&writer);
    return problem.error;
}

static void test_what_does_not_fit_is_refused_with_the_numbers(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = fixture_cluster(3, NULL);
    struct cluster_topic_request request = fixture_request("t", 1, 4, 3, 3);
    fixture_create(metadata, &request);
    tell_capacity(metadata, 2, 10);
    assert_int_equal(try_create(metadata, "fits", 6, 3).error, WIRE_ERROR_NONE);
    struct cluster_problem problem = try_create(metadata, "many", 7, 3);
    assert_int_equal(problem.error, WIRE_ERROR_INVALID_PARTITIONS);
    assert_string_equal(
        problem.message,
        "7 more partitions do not fit on broker 2: it has 4, and may open files for "
        "10; raise its limit of open files (ulimit -n, LimitNOFILE) or add brokers");
    assert_int_equal(try_grow(metadata, "t", 10), WIRE_ERROR_NONE);
    assert_int_equal(try_grow(metadata, "t", 11), WIRE_ERROR_INVALID_PARTITIONS);
    cluster_metadata_free(metadata);
}

static void test_a_broker_that_told_nothing_is_not_judged(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = fixture_cluster(3, NULL);
    assert_int_equal(try_create(metadata, "many", 10000, 3).error, WIRE_ERROR_NONE);
    tell_capacity(metadata, 1, 10);
    assert_int_equal(try_create(metadata, "many", 10000, 3).error, WIRE_ERROR_INVALID_PARTITIONS);
    tell_capacity(metadata, 1, 0);
    assert_int_equal(try_create(metadata, "many", 10000, 3).error, WIRE_ERROR_NONE);
    cluster_metadata_free(metadata);
}

static void test_a_reassignment_counts_where_the_replica_is_new(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = fixture_cluster(3, NULL);
    struct cluster_assignment on_one_and_two = {.replica_count = 2, .replicas = {1, 2}};
    struct cluster_topic_request request = fixture_request("t", 1, -1, -1, 3);
    request.assignments = &on_one_and_two;
    request.assignment_count = 1;
    const struct cluster_topic *topic = fixture_create(metadata, &request);
    struct cluster_assignment on_three = {.replica_count = 1, .replicas = {3}};
    request = fixture_request("u", 2, -1, -1, 3);
    request.assignments = &on_three;
    request.assignment_count = 1;
    fixture_create(metadata, &request);
    topic = cluster_topic_find(metadata, "t", 1);

    tell_capacity(metadata, 1, 1);
    tell_capacity(metadata, 2, 1);
    tell_capacity(metadata, 3, 1);
    struct cluster_assignment swapped = {.replica_count = 2, .replicas = {2, 1}};
    struct cluster_assignment moved = {.replica_count = 2, .replicas = {1, 3}};
    assert_int_equal(try_move(metadata, topic, &swapped), WIRE_ERROR_NONE);
    assert_int_equal(try_move(metadata, topic, &moved), WIRE_ERROR_INVALID_PARTITIONS);
    tell_capacity(metadata, 3, 2);
    assert_int_equal(try_move(metadata, topic, &moved), WIRE_ERROR_NONE);
    cluster_metadata_free(metadata);
}

static void test_a_snapshot_keeps_what_brokers_told(void **state)
{
    (void)state;
    struct cluster_metadata *metadata = fixture_cluster(2, NULL);
    struct cluster_metadata *copy = cluster_metadata_new();
    struct buf *content = NULL;
    tell_capacity(metadata, 2, 321);
    cluster_snapshot_write(metadata, &content);
    assert_true(cluster_snapshot_restore(copy, content->data, content->length_bytes));
    assert_int_equal(cluster_broker_find(copy, 1)->replicas_max, 0);
    assert_int_equal(cluster_broker_find(copy, 2)->replicas_max, 321);
    buf_release(content);
    cluster_metadata_free(copy);
    cluster_metadata_free(metadata);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_what_does_not_fit_is_refused_with_the_numbers),
        cmocka_unit_test(test_a_broker_that_told_nothing_is_not_judged),
        cmocka_unit_test(test_a_reassignment_counts_where_the_replica_is_new),
        cmocka_unit_test(test_a_snapshot_keeps_what_brokers_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
