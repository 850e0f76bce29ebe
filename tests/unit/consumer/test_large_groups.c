/* SPDX-License-Identifier: Apache-2.0
 *
 * test_large_groups.c -- groups with very many members, protocols, offsets or bytes.
 */
#include "coordinator.h"

#include "base/memory.h"
#include "consumer/modern/modern_private.h"
#include "wire/batch.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { MEMBERS = 10000, PROTOCOLS = 100, ID_BYTES = 32000, OFFSETS = 200, WAITS = -1000 };
#define UNCOMMITTED_BYTES_MAX (2u << 20) /* a third of the tombstones of OFFSETS */
#define DAY_MS 86400000ll

static struct coordinator coordinator;

static int set_up(void **state)
{
    (void)state;
    coordinator_init(&coordinator, 100);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    coordinator_free(&coordinator);
    return 0;
}

/* ---- Members ---- */

static void joined(struct consumer_join *join)
{
    assert_int_equal(join->error, WIRE_ERROR_NONE);
}

/* A choice that compares members with each other would take hours. */
static void the_largest_group_chooses_among_the_most_protocols(void **state)
{
    (void)state;
    char names[PROTOCOLS];
    struct consumer_protocol protocols[PROTOCOLS];
    for (int i = 0; i < PROTOCOLS; i++) {
        names[i] = (char)i;
        protocols[i] = (struct consumer_protocol){.name = {&names[i], 1}};
    }
    struct arena arena;
    arena_init(&arena, 16u << 20);
    struct consumer_join *joins = memory_allocate(MEMBERS * sizeof joins[0]);
    coordinator.leader->limits.members_max = MEMBERS;
    for (int i = 0; i < MEMBERS; i++) {
        int first = i == MEMBERS - 1 ? PROTOCOLS / 2 : 0;
        joins[i] = (struct consumer_join){.group_id = wire_string_from("readers"),
                                          .protocol_type = wire_string_from("any"),
                                          .protocols = &protocols[first],
                                          .protocol_count = PROTOCOLS - first,
                                          .session_timeout_ms = 10000,
                                          .rebalance_timeout_ms = 10000,
                                          .arena = &arena,
                                          .done = joined};
        consumer_join(coordinator.leader, &joins[i]);
    }
    coordinator_pass(&coordinator, 200);
    assert_int_equal(joins[0].member_count, MEMBERS);
    assert_true(wire_string_same(joins[0].response_protocol, protocols[PROTOCOLS / 2].name));
    memory_free(joins);
    arena_free(&arena);
}

static void a_repeated_protocol_has_one_supporter(void **state)
{
    (void)state;
    struct client anna;
    struct client bert;
    client_init(&anna, "anna");
    client_init(&bert, "bert");
    anna.protocols[0] = anna.protocols[1] = "sticky";
    anna.protocols[2] = "range";
    client_join(&coordinator, &anna);
    client_join(&coordinator, &bert);
    coordinator_pass(&coordinator, 200);
    assert_true(wire_string_equal(anna.join.response_protocol, "range"));
    assert_int_equal(client_leave(&coordinator, &bert), WIRE_ERROR_NONE);
    client_join(&coordinator, &anna);
    assert_true(wire_string_equal(anna.join.response_protocol, "sticky"));
    client_free(&anna);
    client_free(&bert);
}

static void subscriptions_are_read_once_for_many_offsets(void **state)
{
    (void)state;
    struct client anna;
    client_init(&anna, "anna");
    client_join(&coordinator, &anna);
    coordinator_pass(&coordinator, 200);
    struct consumer_subscriptions subscriptions = {
        .group = consumer_group_find(coordinator.leader, anna.join.group_id)};
    coordinator.is_topic_gone = true; /* so every reading looks for the topic */
    for (int i = 0; i < OFFSETS; i++) {
        assert_false(consumer_subscriptions_have(&subscriptions, wire_string_from("refunds")));
    }
    assert_int_equal(coordinator.partitions_found, 1);
    assert_int_equal(subscriptions.topics.count, 0);
    consumer_subscriptions_free(&subscriptions);
    client_free(&anna);
}

/* ---- Offsets ---- */

static struct wire_string long_id(int group)
{
    static const char id[ID_BYTES];
    return (struct wire_string){id, ID_BYTES - group};
}

static void commit_done(struct consumer_commit *commit)
{
    assert_false(commit->is_sender_refused);
}

/* producer_id: 0 for a commit outside a transaction. */
static enum wire_error commit_as(int64_t producer_id, int group, int topic, const char *metadata)
{
    char name[16];
    snprintf(name, sizeof name, "%d", topic);
    struct consumer_offset offset = {.topic = wire_string_from(name),
                                     .metadata = wire_string_from(metadata)};
    struct consumer_commit request = {.group_id = long_id(group),
                                      .generation = -1,
                                      .is_transactional = producer_id != 0,
                                      .producer_id = producer_id,
                                      .offsets = &offset,
                                      .offset_count = 1,
                                      .done = commit_done};
    consumer_commit(coordinator.leader, &request);
    coordinator_commit(&coordinator);
    return offset.error;
}

static enum wire_error commit(int group, int topic, const char *metadata)
{
    return commit_as(0, group, topic, metadata);
}

static void fill(int groups)
{
    for (int i = 0; i < OFFSETS; i++) {
        assert_int_equal(commit(i % groups, i, ""), WIRE_ERROR_NONE);
    }
}

static void commit_one_batch(void)
{
    size_t bytes = 0;
    for (int i = 0; i < coordinator.append_count; i++) {
        bytes += coordinator.appends[i].batch->length_bytes;
    }
    assert_in_range(bytes, 1, UNCOMMITTED_BYTES_MAX);
    struct pending_append first = coordinator.appends[0];
    coordinator.append_count--;
    memmove(coordinator.appends, coordinator.appends + 1,
            (size_t)coordinator.append_count * sizeof first);
    consumer_table_apply(coordinator.leader, first.batch->data, first.batch->length_bytes);
    consumer_table_apply(coordinator.follower, first.batch->data, first.batch->length_bytes);
    buf_release(first.batch);
    first.write->done(first.write, WIRE_ERROR_NONE);
}

/* Returns the number of groups that are left. */
static size_t commit_all_batches(void)
{
    while (coordinator.append_count > 0) {
        commit_one_batch();
        coordinator_pass(&coordinator, 100);
    }
    assert_int_equal(coordinator.leader->groups.count, coordinator.follower->groups.count);
    return coordinator.leader->groups.count;
}

static struct consumer_group_delete deletions[OFFSETS];
static int deletion_errors[OFFSETS];

static void deleted(struct consumer_group_delete *deletion)
{
    assert_int_equal(deletion_errors[deletion - deletions], WAITS);
    deletion_errors[deletion - deletions] = deletion->error;
}

static void delete_groups(int groups)
{
    for (int i = 0; i < groups; i++) {
        deletions[i] = (struct consumer_group_delete){.group_id = long_id(i), .done = deleted};
        deletion_errors[i] = WAITS;
        consumer_group_delete(coordinator.leader, &deletions[i]);
    }
}

static void assert_deletions_got(int groups, int error)
{
    for (int i = 0; i < groups; i++) {
        assert_int_equal(deletion_errors[i], error);
    }
}

static void tombstones_wait_for_the_log(void **state)
{
    (void)state;
    static const int group_counts[] = {1, 5, OFFSETS};
    for (size_t i = 0; i < sizeof group_counts / sizeof group_counts[0]; i++) {
        int groups = group_counts[i];
        fill(groups);
        delete_groups(groups);
        assert_int_equal(commit_all_batches(), 0);
        assert_deletions_got(groups, WIRE_ERROR_NONE);

        fill(groups);
        coordinator.topic_incarnation++;
        consumer_table_forget_topics(coordinator.leader);
        assert_int_equal(commit_all_batches(), 0);

        fill(groups);
        coordinator.now_ms += 7 * DAY_MS;
        coordinator_pass(&coordinator, 100);
        consumer_table_expire(coordinator.leader);
        assert_int_equal(commit_all_batches(), 0);
    }
}

static void the_next_coordinator_deletes_the_rest(void **state)
{
    (void)state;
    fill(3);
    delete_groups(3);
    commit_one_batch();
    assert_deletions_got(3, WAITS);
    coordinator_fail_over(&coordinator);
    assert_deletions_got(3, WIRE_ERROR_NOT_COORDINATOR);
    delete_groups(3);
    assert_int_equal(commit_all_batches(), 0);
    assert_deletions_got(3, WIRE_ERROR_NONE);
}

/* The host guards only the time of consumer_table_expire() against a clock that jumps. */
static void a_continued_sweep_keeps_its_time(void **state)
{
    (void)state;
    fill(1);
    coordinator.now_ms += 7 * DAY_MS;
    coordinator_pass(&coordinator, 100);
    assert_int_equal(commit(1, 0, ""), WIRE_ERROR_NONE);
    consumer_table_expire(coordinator.leader);
    coordinator.now_ms += 365 * DAY_MS;
    assert_int_equal(commit_all_batches(), 1);
    assert_int_equal(coordinator.leader->offset_count, 1);
}

static void a_full_table_only_replaces_offsets(void **state)
{
    (void)state;
    struct buf *snapshot;
    fill(2);
    consumer_table_snapshot_write(coordinator.leader, &snapshot);
    coordinator.leader->limits.offsets_bytes_max = snapshot->length_bytes;
    buf_release(snapshot);
    assert_int_equal(commit(0, 0, ""), WIRE_ERROR_NONE);
    assert_int_equal(commit(0, 0, "longer"), WIRE_ERROR_INVALID_COMMIT_OFFSET_SIZE);
    assert_int_equal(commit(2, 0, ""), WIRE_ERROR_INVALID_COMMIT_OFFSET_SIZE);
    delete_groups(1);
    assert_int_equal(commit_all_batches(), 1);
    assert_int_equal(commit(2, 0, ""), WIRE_ERROR_NONE);
}

static void open_transactions_meet_a_limit(void **state)
{
    (void)state;
    assert_int_equal(commit(0, 0, ""), WIRE_ERROR_NONE);
    coordinator.leader->limits.offsets_bytes_max = coordinator.leader->offsets_bytes;
    assert_int_equal(commit_as(1, 0, 0, ""), WIRE_ERROR_NONE);
    assert_int_equal(commit_as(2, 0, 0, ""), WIRE_ERROR_INVALID_COMMIT_OFFSET_SIZE);
    assert_int_equal(commit(0, 0, ""), WIRE_ERROR_NONE);
}

static void a_batch_of_the_journal_stops_growing_at_the_limit(void **state)
{
    (void)state;
    struct consumer_group *group = consumer_group_make(coordinator.leader, long_id(0));
    size_t bytes_max = coordinator.leader->limits.record_bytes_max;
    struct wire_batch_writer batch;
    wire_batch_writer_begin(&batch, 0);
    for (int i = 0; i < 100; i++) {
        struct wire_writer value;
        wire_writer_init(&value, 2);
        wire_write_int16(&value, MODERN_RECORD_VERSION);
        kept_record_write(group, MODERN_RECORD_MEMBER, wire_string_from("anna"), &value, &batch);
    }
    assert_in_range(wire_writer_length(&batch.writer), bytes_max + 1, bytes_max + ID_BYTES + 100);
    wire_batch_writer_drop(&batch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_largest_group_chooses_among_the_most_protocols, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(open_transactions_meet_a_limit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_repeated_protocol_has_one_supporter, set_up, tear_down),
        cmocka_unit_test_setup_teardown(subscriptions_are_read_once_for_many_offsets, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(tombstones_wait_for_the_log, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_next_coordinator_deletes_the_rest, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_continued_sweep_keeps_its_time, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_table_only_replaces_offsets, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_batch_of_the_journal_stops_growing_at_the_limit, set_up,
                                        tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
