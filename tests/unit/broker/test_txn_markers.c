/* SPDX-License-Identifier: Apache-2.0
 *
 * test_txn_markers.c -- tests the way of markers to their partitions: old metadata, changes of
 * leader, and invalid calls.
 */
#include "broker/coordinator/txn_markers.h"
#include "broker/coordinator/txn_message.h"
#include "broker_fixture.h"
#include "fake_group.h"
#include "loop_turn.h"
#include "wire/tell_transactions.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct sender {
    struct fixture fixture;
    struct txn_markers markers;
    int32_t partition;
    txn_topic topic;
    txn_state state;
    bool is_written;
};

static void written(struct txn_markers *markers, struct wire_string id)
{
    assert_true(wire_string_equal(id, "pay"));
    container_of(markers, struct sender, markers)->is_written = true;
}

static void turn(struct sender *sender)
{
    for (int i = 0; i < 4; i++) {
        loop_turn(sender->fixture.shard.loop);
    }
}

/* Ends a transaction in "orders", a topic that this shard's metadata does not show yet. */
static void begin(struct sender *sender)
{
    *sender = (struct sender){.topic = {{"orders", 6}, &sender->partition, 1}};
    fixture_open(&sender->fixture);
    sender->state = (txn_state){.transaction_status = TXN_PREPARE_COMMIT,
                                .transaction_partitions = &sender->topic,
                                .transaction_partitions_count = 1,
                                .newest_group_id =
                                    (int64_t)cluster_next_group_id(sender->fixture.shard.metadata)};
    txn_markers_init(&sender->markers, &sender->fixture.shard, written);
    txn_markers_write(&sender->markers, wire_string_from("pay"), &sender->state, 1);
    turn(sender);
    assert_false(sender->is_written);
}

static void turn_until_appended(struct sender *sender, const struct replica_group *group)
{
    while (fake_group_end(group) == 0) {
        turn(sender);
        assert_false(sender->is_written);
    }
}

static void a_marker_waits_for_the_metadata_and_outlasts_a_leader(void **state)
{
    (void)state;
    struct sender sender;
    begin(&sender);
    fixture_add_topic(&sender.fixture, "orders", 1, NULL);
    struct replica_group *group = fixture_group(&sender.fixture, "orders", 0);
    turn_until_appended(&sender, group);
    fake_group_follow(group, 2, FIXTURE_TERM + 1);
    turn(&sender);
    fake_group_lead(group, FIXTURE_TERM + 2);
    turn_until_appended(&sender, group);
    fake_group_commit_all(group);
    turn(&sender);
    assert_true(sender.is_written);
    assert_int_equal(fake_group_end(group), 1);
    fixture_close(&sender.fixture);
}

static void a_later_topic_of_the_name_gets_no_marker(void **state)
{
    (void)state;
    struct sender sender;
    begin(&sender);
    fixture_add_topic(&sender.fixture, "between", 1, NULL);
    fixture_add_topic(&sender.fixture, "orders", 1, NULL);
    while (!sender.is_written) {
        turn(&sender);
        assert_int_equal(fake_group_end(fixture_group(&sender.fixture, "orders", 0)), 0);
    }
    fixture_close(&sender.fixture);
}

static bool serves(struct fixture *fixture, const struct tell_transactions_request *message,
                   size_t cut_bytes)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    tell_transactions_request_encode(message, TXN_MESSAGE_VERSION, &writer);
    struct buf *body = wire_writer_take(&writer);
    bool is_served = txn_message_serve(
        &fixture->shard, 2, (struct buf_slice){body, body->data, body->length_bytes - cut_bytes});
    buf_release(body);
    return is_served;
}

static void invalid_calls_are_refused_and_stray_answers_ignored(void **state)
{
    (void)state;
    struct sender sender;
    begin(&sender);
    struct tell_transactions_request_marker marker = {.raft_group_id = 7, .serial = 1};
    struct tell_transactions_request_verification verification = {.raft_group_id = 7,
                                                                  .transactional_id = {"pay", 3},
                                                                  .topic = {"orders", 6},
                                                                  .partition_group_id = 8};
    struct tell_transactions_request_reply answers[] = {{.call_id = 0}, {.call_id = -1}};
    const struct tell_transactions_request message = {&verification, 1, &marker, 1, answers, 2};
    assert_true(serves(&sender.fixture, &message, 0));
    assert_false(serves(&sender.fixture, &message, 1));
    marker.producer_id = -1;
    assert_false(serves(&sender.fixture, &message, 0));
    marker.producer_id = 0;
    verification.topic.length = 0;
    assert_false(serves(&sender.fixture, &message, 0));
    turn(&sender);
    assert_false(sender.is_written);
    txn_markers_cancel(&sender.markers);
    fixture_close(&sender.fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_marker_waits_for_the_metadata_and_outlasts_a_leader),
        cmocka_unit_test(a_later_topic_of_the_name_gets_no_marker),
        cmocka_unit_test(invalid_calls_are_refused_and_stray_answers_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
