/* SPDX-License-Identifier: Apache-2.0
 *
 * test_table.c -- tests the table of transactional ids, case by case.
 */
#include "harness.h"

#include "base/memory.h"
#include "wire/batch.h"

#define ROOMY (64u << 20)

static void submit(struct harness *harness, struct harness_request *asked,
                   enum txn_request_kind kind, struct txn_producer producer)
{
    harness_prepare(harness, asked, kind, producer);
    txn_table_submit(harness->table, &asked->request);
}

static enum wire_error run(struct harness *harness, struct harness_request *asked)
{
    txn_table_submit(harness->table, &asked->request);
    harness_settle(harness);
    assert_true(asked->is_answered);
    return asked->request.error;
}

static enum wire_error error_of(struct harness *harness, enum txn_request_kind kind,
                                struct txn_producer producer)
{
    struct harness_request asked;
    harness_prepare(harness, &asked, kind, producer);
    enum wire_error error = run(harness, &asked);
    buf_release(asked.request.record);
    return error;
}

/* Returns the producer that goes on. */
static struct txn_producer succeed(struct harness *harness, enum txn_request_kind kind,
                                   struct txn_producer producer)
{
    struct harness_request asked;
    harness_prepare(harness, &asked, kind, producer);
    assert_int_equal(run(harness, &asked), WIRE_ERROR_NONE);
    return kind == TXN_ADD ? producer : asked.request.granted;
}

static void assert_producer(struct txn_producer producer, int64_t id, int epoch)
{
    assert_int_equal(producer.id, id);
    assert_int_equal(producer.epoch, epoch);
}

static struct txn_producer open_transaction(struct harness *harness, int epoch)
{
    harness_open(harness, ROOMY);
    struct txn_producer producer = succeed(harness, TXN_INIT, HARNESS_NOBODY);
    while (producer.epoch < epoch) {
        producer = succeed(harness, TXN_ABORT, producer);
    }
    return succeed(harness, TXN_ADD, producer);
}

static void the_next_transaction_waits_for_the_markers_and_shares_their_record(void **state)
{
    (void)state;
    struct harness harness;
    struct harness_request end;
    struct harness_request next;
    submit(&harness, &end, TXN_COMMIT, open_transaction(&harness, 0));
    harness_flush(&harness);
    assert_true(end.is_answered && !end.request.needs_confirmation);
    submit(&harness, &next, TXN_ADD, end.request.granted);
    harness_pass(&harness, TXN_HOLD_MS - 1);
    assert_false(next.is_answered);
    harness_pass(&harness, 1);
    assert_true(next.is_answered && next.request.error == WIRE_ERROR_CONCURRENT_TRANSACTIONS);

    uint64_t records = harness.next_offset;
    assert_int_equal(txn_table_counts(harness.table).ending, 1);
    succeed(&harness, TXN_ADD, end.request.granted);
    assert_int_equal(harness.next_offset, records + 1);
    assert_int_equal(txn_table_counts(harness.table).committed_total, 1);
    assert_string_equal(txn_status_name(harness_status(&harness)), "Ongoing");
    harness_close(&harness);
}

static void an_abort_of_the_first_protocol_does_not_pass_the_add_before_it(void **state)
{
    (void)state;
    static const enum txn_request_kind kinds[] = {TXN_COMMIT, TXN_ABORT, TXN_ADD, TXN_ABORT};
    static const enum wire_error errors[] = {WIRE_ERROR_NONE, WIRE_ERROR_INVALID_TXN_STATE,
                                             WIRE_ERROR_NONE, WIRE_ERROR_NONE};
    struct harness harness;
    struct harness_request asked[4];
    struct txn_producer producer = open_transaction(&harness, 0);
    for (size_t i = 0; i < 4; i++) {
        harness_prepare(&harness, &asked[i], kinds[i], producer);
        asked[i].request.is_transactions_v2 = false;
        txn_table_submit(harness.table, &asked[i].request);
    }
    harness_settle(&harness);
    for (size_t i = 0; i < 4; i++) {
        assert_true(asked[i].is_answered);
        assert_int_equal(asked[i].request.error, errors[i]);
    }
    assert_int_equal(txn_table_counts(harness.table).committed_total, 1);
    assert_int_equal(harness_status(&harness), TXN_COMPLETE_ABORT);
    harness_close(&harness);
}

static void a_repeated_end_waits_for_the_first_and_a_late_one_is_fenced(void **state)
{
    (void)state;
    struct harness harness;
    struct harness_request first;
    struct harness_request again;
    struct txn_producer producer = open_transaction(&harness, 0);
    submit(&harness, &first, TXN_COMMIT, producer);
    harness_pass(&harness, 0);
    submit(&harness, &again, TXN_COMMIT, producer);
    assert_false(again.is_answered);
    harness_flush(&harness);
    assert_true(again.is_answered && again.request.needs_confirmation);
    harness_fail_over(&harness);
    assert_producer(succeed(&harness, TXN_COMMIT, producer), 0, 1);
    assert_int_equal(error_of(&harness, TXN_ABORT, producer), WIRE_ERROR_INVALID_TXN_STATE);
    succeed(&harness, TXN_ADD, first.request.granted);
    for (enum txn_request_kind kind = TXN_INIT; kind <= TXN_ABORT; kind++) {
        assert_int_equal(error_of(&harness, kind, producer), WIRE_ERROR_PRODUCER_FENCED);
    }
    assert_int_equal(harness_status(&harness), TXN_ONGOING);
    harness_close(&harness);
}

static void a_commit_before_the_first_batch_may_be_repeated_once_in_each_epoch(void **state)
{
    (void)state;
    struct harness harness;
    harness_open(&harness, ROOMY);
    struct txn_producer producer = succeed(&harness, TXN_INIT, HARNESS_NOBODY);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(error_of(&harness, TXN_COMMIT, producer),
                         WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        producer = succeed(&harness, TXN_COMMIT, succeed(&harness, TXN_ADD, producer));
    }
    assert_int_equal(error_of(&harness, TXN_COMMIT, producer),
                     WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    assert_int_equal(error_of(&harness, TXN_COMMIT, producer), WIRE_ERROR_INVALID_TXN_STATE);
    assert_int_equal(txn_table_counts(harness.table).committed_total, 2);
    harness_close(&harness);
}

static void a_fenced_producer_cannot_learn_the_next_epoch(void **state)
{
    (void)state;
    struct harness harness;
    struct harness_request successor;
    struct txn_producer old = open_transaction(&harness, 0);
    submit(&harness, &successor, TXN_INIT, HARNESS_NOBODY);
    assert_int_equal(error_of(&harness, TXN_ABORT, old), WIRE_ERROR_PRODUCER_FENCED);
    assert_producer(successor.request.granted, 0, 2);
    harness_close(&harness);
}

static void the_last_epoch_leads_to_a_new_producer_id(void **state)
{
    (void)state;
    static const struct {
        enum txn_request_kind kind;
        int64_t wait_ms;
    } cases[] = {{TXN_COMMIT, 0}, {TXN_INIT, 0}, {TXN_ABORT, HARNESS_TIMEOUT_MS}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct harness harness;
        struct harness_request lost;
        struct txn_producer last = open_transaction(&harness, INT16_MAX - 1);
        harness_pass(&harness, cases[i].wait_ms);
        submit(&harness, &lost, cases[i].kind, last);
        harness_flush(&harness);
        harness_fail_over(&harness);
        struct txn_producer marked = {harness.ending->producer_id, harness.ending->producer_epoch};
        assert_producer(marked, 0, INT16_MAX);
        submit(&harness, &lost, TXN_ADD, marked);
        assert_int_equal(lost.request.error, WIRE_ERROR_PRODUCER_FENCED);
        assert_producer(succeed(&harness, cases[i].kind, last), 1, 0);
        harness_fail_over(&harness);
        assert_producer(succeed(&harness, TXN_ADD, succeed(&harness, cases[i].kind, last)), 1, 0);
        assert_int_equal(error_of(&harness, TXN_COMMIT, last),
                         WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING);
        harness_close(&harness);
    }
}

static void a_timeout_counts_across_coordinators_and_ignores_a_jumping_clock(void **state)
{
    (void)state;
    struct harness harness;
    struct txn_producer producer = open_transaction(&harness, 0);
    harness_pass(&harness, HARNESS_TIMEOUT_MS - 500);
    harness_fail_over(&harness);
    harness.time.wall_ms += HARNESS_EXPIRATION_MS;
    harness_pass(&harness, 499);
    assert_int_equal(harness.timeouts, 0);
    harness_pass(&harness, 1);
    assert_int_equal(harness.timeouts, 1);
    assert_int_not_equal(error_of(&harness, TXN_COMMIT, producer), WIRE_ERROR_NONE);
    assert_producer(succeed(&harness, TXN_INIT, producer), 0, 1);
    harness_close(&harness);
}

static void only_idle_ids_expire(void **state)
{
    (void)state;
    struct harness harness;
    struct txn_producer producer = open_transaction(&harness, 0);
    harness_pass(&harness, HARNESS_EXPIRATION_MS);
    harness_pass(&harness, HARNESS_EXPIRATION_MS);
    harness_settle(&harness);
    harness_pass(&harness, HARNESS_EXPIRATION_MS - 1);
    harness_settle(&harness);
    assert_int_equal(harness_status(&harness), TXN_COMPLETE_ABORT);
    harness_pass(&harness, HARNESS_EXPIRATION_MS);
    assert_int_equal(error_of(&harness, TXN_ADD, producer), WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING);
    assert_int_equal(error_of(&harness, TXN_DESCRIBE, producer),
                     WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND);
    assert_int_equal(txn_table_due_ms(harness.table), INT64_MAX);
    assert_producer(succeed(&harness, TXN_INIT, producer), 1, 0);
    assert_producer(succeed(&harness, TXN_INIT, producer), 1, 0);
    harness_close(&harness);
}

static void the_age_of_an_id_outlasts_its_coordinators(void **state)
{
    (void)state;
    struct harness harness;
    harness_open(&harness, ROOMY);
    struct txn_producer producer = succeed(&harness, TXN_INIT, HARNESS_NOBODY);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(error_of(&harness, TXN_DESCRIBE, producer), WIRE_ERROR_NONE);
        harness_fail_over(&harness);
        harness_pass(&harness, HARNESS_EXPIRATION_MS / 4);
        harness_settle(&harness);
    }
    assert_int_equal(error_of(&harness, TXN_DESCRIBE, producer),
                     WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND);
    harness_close(&harness);
}

static void a_verification_stores_the_group_of_a_topic_made_anew(void **state)
{
    (void)state;
    struct harness harness;
    struct harness_request asked;
    struct arena arena;
    txn_state stored;
    harness_prepare(&harness, &asked, TXN_VERIFY, open_transaction(&harness, 0));
    asked.partition.raft_group_id = 2002;
    assert_int_equal(run(&harness, &asked), WIRE_ERROR_NONE);
    submit(&harness, &asked, TXN_DESCRIBE, HARNESS_NOBODY);
    struct buf *record = asked.request.record;
    arena_init(&arena, 4096);
    assert_true(txn_state_decode(
        &stored, (struct wire_bytes){record->data, (int32_t)record->length_bytes}, &arena));
    assert_int_equal(stored.newest_group_id, 2002);
    arena_free(&arena);
    buf_release(record);
    harness_close(&harness);
}

static enum wire_error add_many(struct harness *harness, struct txn_producer producer,
                                uint32_t count)
{
    struct harness_request asked;
    harness_prepare(harness, &asked, TXN_ADD, producer);
    asked.request.partitions = memory_allocate(count * sizeof asked.partition);
    asked.request.partition_count = count;
    for (uint32_t i = 0; i < count; i++, asked.partition.index++) {
        asked.request.partitions[i] = asked.partition;
    }
    enum wire_error error = run(harness, &asked);
    memory_free(asked.request.partitions);
    return error;
}

static void limits_refuse_growth_and_let_known_ids_work(void **state)
{
    (void)state;
    struct harness harness;
    struct txn_producer producer = open_transaction(&harness, 0);
    assert_int_equal(add_many(&harness, producer, TXN_PARTITIONS_BYTES_MAX / 4),
                     WIRE_ERROR_POLICY_VIOLATION);
    assert_int_equal(add_many(&harness, producer, TXN_PARTITIONS_BYTES_MAX / 5), WIRE_ERROR_NONE);
    harness_fail_over(&harness);
    succeed(&harness, TXN_COMMIT, producer);
    harness_close(&harness);

    harness_open(&harness, 600);
    producer = succeed(&harness, TXN_INIT, HARNESS_NOBODY);
    assert_int_equal(add_many(&harness, producer, 150), WIRE_ERROR_POLICY_VIOLATION);
    assert_int_equal(add_many(&harness, producer, 100), WIRE_ERROR_NONE);
    assert_int_equal(add_many(&harness, succeed(&harness, TXN_INIT, HARNESS_NOBODY), 100),
                     WIRE_ERROR_NONE);
    harness.id = wire_string_from("another");
    assert_int_equal(error_of(&harness, TXN_INIT, HARNESS_NOBODY), WIRE_ERROR_POLICY_VIOLATION);
    harness_close(&harness);
}

static void no_request_waits_for_a_stalled_log_for_ever(void **state)
{
    (void)state;
    for (int refuses = 0; refuses <= 1; refuses++) {
        struct harness harness;
        struct harness_request asked;
        harness_open(&harness, ROOMY);
        harness.refuses_appends = refuses;
        submit(&harness, &asked, TXN_INIT, HARNESS_NOBODY);
        harness_pass(&harness, TXN_COMMIT_WAIT_MS - 1);
        assert_false(asked.is_answered);
        harness_pass(&harness, 1);
        assert_int_equal(asked.request.error, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
        harness_close(&harness);
    }
}

static void invalid_requests_are_refused(void **state)
{
    (void)state;
    struct harness harness;
    struct harness_request asked;
    harness_open(&harness, ROOMY);
    for (int32_t timeout_ms = 0; timeout_ms <= HARNESS_TIMEOUT_MS + 1;
         timeout_ms += HARNESS_TIMEOUT_MS + 1) {
        harness_prepare(&harness, &asked, TXN_INIT, HARNESS_NOBODY);
        asked.request.timeout_ms = timeout_ms;
        assert_int_equal(run(&harness, &asked), WIRE_ERROR_INVALID_TRANSACTION_TIMEOUT);
    }
    txn_table_follow(harness.table);
    assert_int_equal(error_of(&harness, TXN_INIT, HARNESS_NOBODY), WIRE_ERROR_NOT_COORDINATOR);
    harness.id.length = 0;
    assert_int_equal(error_of(&harness, TXN_INIT, HARNESS_NOBODY), WIRE_ERROR_INVALID_REQUEST);
    harness_close(&harness);
}

static void records_of_kafka_and_cut_snapshots_are_not_taken(void **state)
{
    (void)state;
    struct harness harness;
    txn_state value;
    harness_open(&harness, ROOMY);
    transaction_log_value_record_init(&value);
    value.transaction_timeout_ms = 1;
    for (; value.newest_group_id <= 0; value.newest_group_id++) {
        struct wire_writer writer;
        wire_writer_init(&writer, 64);
        wire_write_int16(&writer, 1);
        transaction_log_value_record_encode(&value, 1, &writer);
        struct buf *batch = wire_batch_build("\0\0\0\3pay", 7, writer.buf->data,
                                             (int32_t)wire_writer_length(&writer), 0);
        txn_table_apply(harness.follower, batch->data, batch->length_bytes);
        assert_int_equal(harness_status(&harness),
                         value.newest_group_id < 0 ? TXN_DEAD : TXN_EMPTY);
        buf_release(batch);
        wire_writer_free(&writer);
    }
    struct buf *snapshot = txn_table_snapshot_write(harness.follower);
    for (size_t length = 0; length < snapshot->length_bytes; length++) {
        assert_false(txn_table_snapshot_restore(harness.follower, snapshot->data, length));
        assert_null(txn_table_snapshot_write(harness.follower));
    }
    buf_release(snapshot);
    harness_close(&harness);
}

static void a_hold_waits_for_markers_and_keeps_back_new_ones_with_their_response(void **state)
{
    (void)state;
    struct harness harness;
    struct harness_request end;
    submit(&harness, &end, TXN_COMMIT, open_transaction(&harness, 0));
    harness_flush(&harness);
    harness_fail_over(&harness);
    assert_int_equal(txn_table_hold(harness.table, 1), TXN_CUT_MARKING);
    harness_deliver_markers(&harness);
    assert_int_equal(txn_table_hold(harness.table, 1), TXN_CUT_STILL);
    assert_int_equal(txn_table_release(harness.table, 1), TXN_CUT_STILL);

    submit(&harness, &end, TXN_COMMIT, succeed(&harness, TXN_ADD, end.request.granted));
    assert_int_equal(txn_table_hold(harness.table, 2), TXN_CUT_STILL);
    harness_flush(&harness);
    assert_null(harness.ending);
    assert_false(end.is_answered);
    assert_int_equal(txn_table_release(harness.table, 1), TXN_CUT_BROKEN);
    assert_null(harness.ending);
    assert_int_equal(txn_table_release(harness.table, 2), TXN_CUT_STILL);
    assert_non_null(harness.ending);
    assert_true(end.is_answered);
    assert_int_equal(txn_table_release(harness.table, 2), TXN_CUT_STILL);
    assert_int_equal(txn_table_hold(harness.table, 2), TXN_CUT_BROKEN); /* a late copy */
    assert_int_equal(txn_table_hold(harness.table, 3), TXN_CUT_MARKING);
    harness_close(&harness);
}

static void a_hold_ends_by_itself_and_with_its_leader(void **state)
{
    (void)state;
    struct harness harness;
    struct harness_request end;
    submit(&harness, &end, TXN_COMMIT, open_transaction(&harness, 0));
    assert_int_equal(txn_table_hold(harness.table, 1), TXN_CUT_STILL);
    harness_flush(&harness);
    harness_pass(&harness, TXN_CUT_MS - 1);
    assert_false(end.is_answered);
    harness_pass(&harness, 1);
    assert_true(end.is_answered);
    assert_int_equal(txn_table_release(harness.table, 1), TXN_CUT_BROKEN);
    harness_settle(&harness);

    assert_int_equal(txn_table_hold(harness.table, 2), TXN_CUT_STILL);
    for (int i = 0; i < 2; i++) { /* the second time, the first leader is back */
        harness_fail_over(&harness);
        assert_int_equal(txn_table_release(harness.table, 2), TXN_CUT_BROKEN);
    }
    harness_close(&harness);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_next_transaction_waits_for_the_markers_and_shares_their_record),
        cmocka_unit_test(a_repeated_end_waits_for_the_first_and_a_late_one_is_fenced),
        cmocka_unit_test(a_commit_before_the_first_batch_may_be_repeated_once_in_each_epoch),
        cmocka_unit_test(a_fenced_producer_cannot_learn_the_next_epoch),
        cmocka_unit_test(the_last_epoch_leads_to_a_new_producer_id),
        cmocka_unit_test(a_timeout_counts_across_coordinators_and_ignores_a_jumping_clock),
        cmocka_unit_test(an_abort_of_the_first_protocol_does_not_pass_the_add_before_it),
        cmocka_unit_test(only_idle_ids_expire),
        cmocka_unit_test(the_age_of_an_id_outlasts_its_coordinators),
        cmocka_unit_test(a_verification_stores_the_group_of_a_topic_made_anew),
        cmocka_unit_test(limits_refuse_growth_and_let_known_ids_work),
        cmocka_unit_test(no_request_waits_for_a_stalled_log_for_ever),
        cmocka_unit_test(a_hold_waits_for_markers_and_keeps_back_new_ones_with_their_response),
        cmocka_unit_test(a_hold_ends_by_itself_and_with_its_leader),
        cmocka_unit_test(invalid_requests_are_refused),
        cmocka_unit_test(records_of_kafka_and_cut_snapshots_are_not_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
