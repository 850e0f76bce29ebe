/* SPDX-License-Identifier: Apache-2.0
 *
 * test_toy_coordinator.c -- tests that a new coordinator is one row and one file, and with it the
 * runtime.
 *
 * The folder toy_coordinator holds both.  All other code of this program is the broker's own.
 */
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/coordinator_item.h"
#include "broker/partition/partition_state.h"
#include "broker/route/coordinator_kind.h"
#include "broker_fixture.h"
#include "fake_group.h"
#include "loop_turn.h"
#include "wire/find_coordinator.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct fixture fixture;
static struct replica_group *group;
static uint64_t raft_group_id;

static void turn(void)
{
    for (int i = 0; i < 3; i++) {
        loop_turn(fixture.shard.loop);
    }
}

static int begin(void **state)
{
    (void)state;
    enum wire_error error = WIRE_ERROR_NONE;
    fixture_open(&fixture);
    assert_true(fixture_add_topic(&fixture, "__toys", 1, NULL)->is_internal);
    group = fixture_group(&fixture, "__toys", 0);
    raft_group_id = coordinator_raft_group(&fixture.shard, INTERNAL_TOPIC_TOYS,
                                           wire_string_from("key"), &error);
    return 0;
}

static int end(void **state)
{
    (void)state;
    fixture_close(&fixture);
    return 0;
}

static struct coordinator *toy(void)
{
    return coordinator_find(&fixture.shard, INTERNAL_TOPIC_TOYS, raft_group_id);
}

static int64_t count(void)
{
    return *(const int64_t *)coordinator_enter(toy());
}

static void the_row_shapes_the_topic_and_serves_find_coordinator(void **state)
{
    (void)state;
    struct create_topics_request_creatable_topic topic = {0};
    fixture.config.default_partitions = 6;
    coordinator_kind_shape(&fixture.shard, INTERNAL_TOPIC_TOYS, &topic);
    assert_int_equal(topic.num_partitions, 6);
    assert_int_equal(topic.configs_count, 1);

    struct exchange exchange;
    struct wire_writer writer;
    struct find_coordinator_response response;
    const struct find_coordinator_request body = {.key = wire_string_from("key"), .key_type = 2};
    wire_writer_init(&writer, 64);
    find_coordinator_request_encode(&body, 1, &writer);
    exchange_run(&exchange, &fixture.shard, FIND_COORDINATOR_TYPE, 1, &writer);
    shard_turn_until_answered(&fixture.shard, &exchange);
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(find_coordinator_response_decode(&response, 1, &cursor));
    assert_int_equal(response.error_code, WIRE_ERROR_NONE);
    assert_int_equal(response.node_id, 1);
    exchange_free(&exchange);
    assert_null(coordinator_find(&fixture.shard, INTERNAL_TOPIC_OFFSETS, raft_group_id));
}

static void a_refused_write_fails_and_a_proposed_one_waits_for_its_commit(void **state)
{
    (void)state;
    fake_group_set_full(group, true);
    turn();
    fake_group_set_full(group, false);
    turn();
    assert_int_equal(fake_group_end(group), 1);
    assert_int_equal(count(), 0);
    fake_group_commit_all(group);
    turn();
    assert_int_equal(fake_group_end(group), 1);
    assert_int_equal(count(), 1);
}

static void only_a_leader_gets_ticks(void **state)
{
    (void)state;
    turn();
    fake_group_follow(group, 2, FIXTURE_TERM + 1);
    turn();
    fake_group_elect(group, FIXTURE_TERM + 2);
    turn();
    assert_true(coordinator_is_loading(toy()) && !coordinator_leads(toy()));
    assert_int_equal(fake_group_end(group), 0);
    fake_group_lead(group, FIXTURE_TERM + 2);
    turn();
    assert_int_equal(fake_group_end(group), 1);
}

static void note(void *context, bool is_confirmed)
{
    *(int *)context = is_confirmed;
}

static int confirm(void)
{
    int result = -1;
    coordinator_confirm(toy(), note, &result);
    while (result < 0) {
        shard_turn(&fixture.shard);
    }
    return result;
}

static void a_replaced_leader_is_not_confirmed(void **state)
{
    (void)state;
    assert_true(confirm());
    fake_group_depose_unknowingly(group);
    assert_false(confirm());
}

static uint64_t charged_account;

static void read_count(struct coordinator_item *item, void *table)
{
    assert_ptr_equal(table, coordinator_enter(toy()));
    charged_account = fixture.shard.quota_stopwatch.meter.account;
    fixture.shard.quota_stopwatch.meter.account = 0; /* the fixture has no ledger */
    coordinator_item_done(item, WIRE_ERROR_NONE);
}

static void end_request(struct coordinator_call *call)
{
    request_end(call->request);
}

static void work_after_a_confirmation_counts_for_the_quota(void **state)
{
    (void)state;
    static const struct coordinator_operation operation = {.scatter = COORDINATOR_SCATTER,
                                                           .topic = INTERNAL_TOPIC_TOYS,
                                                           .perform = read_count,
                                                           .confirms_first = true};
    struct exchange exchange;
    struct wire_writer writer;
    wire_writer_init(&writer, 16);
    exchange_prepare(&exchange, &fixture.shard, FIND_COORDINATOR_TYPE, 1, &writer);
    exchange.request.quota.time.account = 7;
    struct coordinator_call *call = coordinator_call_new(&exchange.request, NULL, sizeof *call);
    coordinator_call_send(call, &operation, wire_string_from("key"), end_request);
    shard_turn_until_answered(&fixture.shard, &exchange);
    assert_int_equal(charged_account, 7);
    exchange_free(&exchange);
}

static void the_snapshot_of_the_partition_holds_the_state(void **state)
{
    (void)state;
    struct applier *applier = &partition_find(&fixture.shard, raft_group_id)->applier;
    struct buf *content = NULL;
    turn();
    fake_group_commit_all(group);
    applier->type->snapshot_write(applier, &content);
    applier->type->reset(applier);
    assert_int_equal(count(), 0);
    assert_true(applier->type->snapshot_restore(applier, content->data, content->length_bytes));
    assert_int_equal(count(), 1);
    buf_release(content);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_row_shapes_the_topic_and_serves_find_coordinator, begin,
                                        end),
        cmocka_unit_test_setup_teardown(
            a_refused_write_fails_and_a_proposed_one_waits_for_its_commit, begin, end),
        cmocka_unit_test_setup_teardown(only_a_leader_gets_ticks, begin, end),
        cmocka_unit_test_setup_teardown(a_replaced_leader_is_not_confirmed, begin, end),
        cmocka_unit_test_setup_teardown(work_after_a_confirmation_counts_for_the_quota, begin, end),
        cmocka_unit_test_setup_teardown(the_snapshot_of_the_partition_holds_the_state, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
