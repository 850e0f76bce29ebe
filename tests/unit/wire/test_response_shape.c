/* SPDX-License-Identifier: Apache-2.0
 *
 * test_response_shape.c -- tests the generated functions that give a response the shape of its
 * request.
 */
#include "base/arena.h"
#include "wire/alter_partition_reassignments.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/delete_share_group_offsets.h"
#include "wire/describe_producers.h"
#include "wire/offset_delete.h"
#include "wire/produce.h"
#include "wire/write_txn_markers.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define ARENA_BYTES 65536

static struct produce_request_partition_produce_data partitions[] = {{.index = 7}, {.index = 3}};
static struct produce_request_topic_produce_data topics[] = {
    {.name = {"first", 5}, .partition_data = partitions, .partition_data_count = 2},
    {.name = {"empty", 5}},
    {.name = {"third", 5}, .partition_data = partitions, .partition_data_count = 1},
};
static const struct produce_request request = {.topic_data = topics, .topic_data_count = 3};

static void a_response_repeats_topics_and_partitions(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    struct produce_response response;
    assert_int_equal(produce_request_partitions(&request), 3);
    assert_true(produce_response_init_for(&response, &request, &arena));
    assert_int_equal(response.responses_count, 3);
    assert_memory_equal(response.responses[0].name.data, "first", 5);
    assert_int_equal(response.responses[0].partition_responses_count, 2);
    assert_int_equal(response.responses[0].partition_responses[0].index, 7);
    assert_int_equal(response.responses[0].partition_responses[1].index, 3);
    assert_int_equal(response.responses[1].partition_responses_count, 0);
    assert_memory_equal(response.responses[2].name.data, "third", 5);
    assert_int_equal(response.responses[2].partition_responses[0].index, 7);
    /* Every other field has its default. */
    assert_int_equal(response.responses[0].partition_responses[1].log_append_time_ms, -1);
    assert_int_equal(response.responses[0].partition_responses[1].error_message.length, -1);
    arena_free(&arena);
}

static int32_t numbers[] = {5, 0, 5};
static struct describe_producers_request_topic_request numbered_topic = {
    .name = {"t", 1}, .partition_indexes = numbers, .partition_indexes_count = 3};
static const struct describe_producers_request numbered = {.topics = &numbered_topic,
                                                           .topics_count = 1};

static void a_response_repeats_numbers(void **state)
{
    (void)state;
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    struct describe_producers_response response;
    assert_int_equal(describe_producers_request_partitions(&numbered), 3);
    assert_true(describe_producers_response_init_for(&response, &numbered, &arena));
    for (int i = 0; i < 3; i++) {
        assert_int_equal(response.topics[0].partitions[i].partition_index, numbers[i]);
    }
    arena_free(&arena);
}

/* Checks that init_for() fails in every arena that is too small, and succeeds in one that is not.
 */
#define assert_needs_its_arena(init_for, response, asked)                                          \
    do {                                                                                           \
        struct arena arena;                                                                        \
        arena_init(&arena, ARENA_BYTES);                                                           \
        assert_true(init_for((response), (asked), &arena));                                        \
        size_t needed_bytes = arena.used_bytes;                                                    \
        arena_free(&arena);                                                                        \
        for (size_t limit_bytes = 0; limit_bytes < needed_bytes; limit_bytes++) {                  \
            arena_init(&arena, limit_bytes);                                                       \
            assert_false(init_for((response), (asked), &arena));                                   \
            arena_free(&arena);                                                                    \
        }                                                                                          \
    } while (0)

static void an_exhausted_arena_is_reported(void **state)
{
    (void)state;
    struct produce_response produced;
    assert_needs_its_arena(produce_response_init_for, &produced, &request);
    struct describe_producers_response described;
    assert_needs_its_arena(describe_producers_response_init_for, &described, &numbered);

    struct offset_delete_request_offset_delete_request_partition partition = {.partition_index = 4};
    struct offset_delete_request_offset_delete_request_topic topic = {
        .name = {"t", 1}, .partitions = &partition, .partitions_count = 1};
    const struct offset_delete_request deletion = {.topics = &topic, .topics_count = 1};
    struct offset_delete_response deleted;
    assert_needs_its_arena(offset_delete_response_init_for, &deleted, &deletion);

    struct alter_partition_reassignments_request_reassignable_partition moved = {.partition_index =
                                                                                     4};
    struct alter_partition_reassignments_request_reassignable_topic moved_topic = {
        .name = {"t", 1}, .partitions = &moved, .partitions_count = 1};
    const struct alter_partition_reassignments_request reassignment = {.topics = &moved_topic,
                                                                       .topics_count = 1};
    struct alter_partition_reassignments_response reassigned;
    assert_needs_its_arena(alter_partition_reassignments_response_init_for, &reassigned,
                           &reassignment);
    assert_int_equal(alter_partition_reassignments_request_partitions(&reassignment), 1);
    assert_int_equal(offset_delete_request_partitions(&deletion), 1);
}

static void the_offsets_of_share_groups_report_an_exhausted_arena(void **state)
{
    (void)state;
    struct alter_share_group_offsets_request_partition partition = {.partition_index = 4};
    struct alter_share_group_offsets_request_topic topic = {
        .topic_name = {"t", 1}, .partitions = &partition, .partitions_count = 1};
    const struct alter_share_group_offsets_request reset = {.topics = &topic, .topics_count = 1};
    struct alter_share_group_offsets_response altered;
    assert_needs_its_arena(alter_share_group_offsets_response_init_for, &altered, &reset);
    assert_int_equal(alter_share_group_offsets_request_partitions(&reset), 1);

    struct delete_share_group_offsets_request_topic named = {.topic_name = {"t", 1}};
    const struct delete_share_group_offsets_request deletion = {.topics = &named,
                                                                .topics_count = 1};
    struct delete_share_group_offsets_response deleted;
    assert_needs_its_arena(delete_share_group_offsets_response_init_for, &deleted, &deletion);
}

static void a_response_repeats_three_levels(void **state)
{
    (void)state;
    struct write_txn_markers_request_writable_txn_marker_topic topic = {
        .name = {"t", 1}, .partition_indexes = numbers, .partition_indexes_count = 3};
    struct write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = 9, .topics = &topic, .topics_count = 1};
    const struct write_txn_markers_request markers = {.markers = &marker, .markers_count = 1};
    struct write_txn_markers_response response;
    assert_needs_its_arena(write_txn_markers_response_init_for, &response, &markers);
    struct arena arena;
    arena_init(&arena, ARENA_BYTES);
    assert_true(write_txn_markers_response_init_for(&response, &markers, &arena));
    assert_int_equal(response.markers[0].producer_id, 9);
    assert_int_equal(response.markers[0].topics[0].partitions[2].partition_index, 5);
    arena_free(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_response_repeats_topics_and_partitions),
        cmocka_unit_test(a_response_repeats_numbers),
        cmocka_unit_test(an_exhausted_arena_is_reported),
        cmocka_unit_test(the_offsets_of_share_groups_report_an_exhausted_arena),
        cmocka_unit_test(a_response_repeats_three_levels),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
