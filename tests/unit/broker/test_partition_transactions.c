/* SPDX-License-Identifier: Apache-2.0
 *
 * test_partition_transactions.c -- tests a partition's side of transactions: verifications and the
 * markers that cross them, and what consumers get.  The test plays the coordinator.
 */
#include "broker/partition/partition_markers.h"
#include "broker/partition/partition_state.h"
#include "broker/partition/txn_verify.h"
#include "broker/route/topic_place.h"
#include "broker_fixture.h"
#include "cluster/feature.h"
#include "fake_group.h"
#include "wire/batch_head.h"
#include "wire/fetch.h"
#include "wire/produce.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

/* Versions of Produce. */
#define OLD 10
#define FIRST 11
#define SECOND 12

static struct fixture fixture;
static struct replica_group *group;
static struct partition *hosted;
static struct txn_verify *questions[3]; /* by producer id */

/* ---- The coordinator ---- */

void txn_verify_start(struct broker_shard *shard, struct txn_verify *verify)
{
    (void)shard;
    assert_null(questions[verify->producer_id]);
    questions[verify->producer_id] = verify;
}

void txn_verify_cancel(struct txn_verify *verify)
{
    questions[verify->producer_id] = NULL;
}

static void verify(int64_t id, enum wire_error error)
{
    struct txn_verify *question = questions[id];
    assert_non_null(question);
    questions[id] = NULL;
    question->done(question, error);
}

struct marking {
    struct scatter_part part;
    struct marker_item item;
    bool is_answered;
};

static void marked(struct shard_call *call)
{
    container_of(call, struct marking, part.call)->is_answered = true;
}

/* Aborts the transaction of producer 1 in epoch 0. */
static void mark(struct marking *marking, int8_t protocol)
{
    *marking = (struct marking){
        .item = {.head.raft_group_id = hosted->spec.raft_group_id,
                 .marker = {.producer_id = 1,
                            .producer_epoch = (int16_t)(protocol - 1),
                            .serial = 1},
                 .transaction_version = protocol},
    };
    scatter_send_item(&marking->part, &fixture.shard, &marker_scatter_type, &marking->item.head,
                      marked);
}

static void abort_now(int8_t protocol)
{
    struct marking marking;
    mark(&marking, protocol);
    fake_group_commit_all(group);
    assert_true(marking.is_answered && marking.item.head.error == WIRE_ERROR_NONE);
}

/* ---- Clients ---- */

static int32_t timeout_ms;

static void produce(struct exchange *exchange, int16_t version, int64_t id, int16_t epoch,
                    int32_t sequence)
{
    struct buf *batch = batch_make(&(struct batch_spec){
        .producer_id = id, .producer_epoch = epoch, .base_sequence = sequence});
    batch->data[PLACE_ATTRIBUTES + 1] |= ATTRIBUTE_TRANSACTIONAL;
    wire_batch_write_crc(batch->data, batch->length_bytes);
    struct produce_request_partition_produce_data partition = {
        .records = {.data = batch->data, .length = (int32_t)batch->length_bytes}};
    struct produce_request_topic_produce_data topic = {
        .name = {"t", 1}, .partition_data = &partition, .partition_data_count = 1};
    const struct produce_request body = {.transactional_id = {"x", 1},
                                         .acks = -1,
                                         .timeout_ms = timeout_ms,
                                         .topic_data = &topic,
                                         .topic_data_count = 1};
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    produce_request_encode(&body, version, &writer);
    buf_release(batch);
    exchange_run(exchange, &fixture.shard, PRODUCE_TYPE, version, &writer);
}

/* Commits the log, and checks the response. */
static void expect(struct exchange *exchange, enum wire_error error, int64_t base_offset)
{
    fake_group_commit_all(group);
    fake_groups_turn();
    shard_turn_until_answered(&fixture.shard, exchange);
    struct produce_response response;
    struct wire_cursor cursor = exchange_answer(exchange);
    assert_true(produce_response_decode(&response, exchange->request.version, &cursor));
    assert_int_equal(response.responses[0].partition_responses[0].error_code, error);
    assert_int_equal(response.responses[0].partition_responses[0].base_offset, base_offset);
    exchange_free(exchange);
}

static void begin(int64_t id, int32_t sequence, int64_t offset)
{
    struct exchange exchange;
    produce(&exchange, FIRST, id, 0, sequence);
    verify(id, WIRE_ERROR_NONE);
    expect(&exchange, WIRE_ERROR_NONE, offset);
}

static void fetch_committed(struct exchange *exchange, int32_t bytes_max)
{
    struct fetch_request body;
    struct fetch_request_fetch_partition partition;
    struct fetch_request_fetch_topic topic = {
        .topic = {"t", 1}, .partitions = &partition, .partitions_count = 1};
    fetch_request_init(&body);
    fetch_request_fetch_partition_init(&partition);
    partition.partition_max_bytes = bytes_max;
    body.isolation_level = 1;
    body.min_bytes = 1;
    body.max_wait_ms = 30000;
    body.topics = &topic;
    body.topics_count = 1;
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    fetch_request_encode(&body, 12, &writer);
    exchange_run(exchange, &fixture.shard, FETCH_TYPE, 12, &writer);
}

static void expect_fetched(struct exchange *exchange, int64_t stable_offset, int32_t aborted_count)
{
    shard_turn_until_answered(&fixture.shard, exchange);
    struct fetch_response response;
    struct wire_cursor cursor = exchange_answer(exchange);
    assert_true(fetch_response_decode(&response, 12, &cursor));
    assert_int_equal(response.responses[0].partitions[0].last_stable_offset, stable_offset);
    assert_int_equal(response.responses[0].partitions[0].aborted_transactions_count, aborted_count);
    exchange_free(exchange);
}

static int open_partition(void **state)
{
    (void)state;
    const int16_t levels[CLUSTER_FEATURES] = {[CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_FLOOR};
    struct wire_writer record;
    struct cluster_change change;
    fixture_open(&fixture);
    wire_writer_init(&record, 64);
    assert_true(cluster_features_write_raise(fixture.shard.metadata, levels, &record));
    assert_true(cluster_apply(fixture.shard.metadata, record.buf->data, wire_writer_length(&record),
                              &change));
    wire_writer_free(&record);
    const struct cluster_topic *topic = fixture_add_topic(&fixture, "t", 1, NULL);
    hosted = partition_find(&fixture.shard, topic_place_group(topic, 0));
    group = fixture_group(&fixture, "t", 0);
    hosted->leads_since_ns = 0; /* long ago */
    timeout_ms = 300000;
    return 0;
}

static int close_partition(void **state)
{
    (void)state;
    fixture_close(&fixture);
    assert_true(questions[1] == NULL && questions[2] == NULL);
    return 0;
}

/* ---- Verification ---- */

static void a_waiting_producer_keeps_its_order_and_delays_no_other(void **state)
{
    (void)state;
    struct exchange batches[3];
    produce(&batches[0], SECOND, 1, 0, 0);
    produce(&batches[1], SECOND, 1, 0, 1);
    begin(2, 0, 0);
    assert_true(questions[1]->adds);
    verify(1, WIRE_ERROR_NONE);
    produce(&batches[2], SECOND, 1, 0, 2);
    for (int i = 0; i < 3; i++) {
        expect(&batches[i], WIRE_ERROR_NONE, 1 + i);
    }
}

static void a_marker_that_overtakes_the_answer_voids_it(void **state)
{
    (void)state;
    struct exchange batch;
    produce(&batch, FIRST, 1, 0, 0);
    abort_now(1);
    verify(1, WIRE_ERROR_NONE);
    assert_int_equal(fake_group_end(group), 1);
    verify(1, WIRE_ERROR_TRANSACTION_ABORTABLE);
    expect(&batch, WIRE_ERROR_TRANSACTION_ABORTABLE, -1);
}

static void a_marker_that_overtakes_a_held_batch_refuses_it(void **state)
{
    (void)state;
    struct exchange batch;
    struct marking marking;
    begin(1, 0, 0);
    begin(2, 0, 1);
    exchange_produce(&fixture.shard, "t", &(struct batch_spec){0});
    fake_group_set_full(group, true);
    produce(&batch, FIRST, 1, 0, 1);
    mark(&marking, 1);
    fake_group_set_full(group, false);
    expect(&batch, WIRE_ERROR_NOT_ENOUGH_REPLICAS, -1);
    fake_group_commit_all(group);
    assert_true(marking.is_answered);
}

static void the_marker_of_the_epoch_before_costs_no_second_question(void **state)
{
    (void)state;
    struct exchange batch;
    begin(1, 0, 0);
    produce(&batch, SECOND, 1, 1, 0);
    abort_now(2);
    verify(1, WIRE_ERROR_NONE);
    expect(&batch, WIRE_ERROR_NONE, 2);
    produce(&batch, SECOND, 1, 0, 1);
    expect(&batch, WIRE_ERROR_INVALID_PRODUCER_EPOCH, -1);
}

static void each_version_gets_the_errors_that_it_knows(void **state)
{
    (void)state;
    static const struct {
        int16_t version;
        enum wire_error given;
        enum wire_error told;
    } rows[] = {
        {OLD, WIRE_ERROR_TRANSACTION_ABORTABLE, WIRE_ERROR_INVALID_TXN_STATE},
        {FIRST, WIRE_ERROR_TRANSACTION_ABORTABLE, WIRE_ERROR_TRANSACTION_ABORTABLE},
        {FIRST, WIRE_ERROR_CONCURRENT_TRANSACTIONS, WIRE_ERROR_NOT_ENOUGH_REPLICAS},
        {SECOND, WIRE_ERROR_CONCURRENT_TRANSACTIONS, WIRE_ERROR_CONCURRENT_TRANSACTIONS},
        {SECOND, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE, WIRE_ERROR_NOT_ENOUGH_REPLICAS},
        {SECOND, WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING, WIRE_ERROR_INVALID_PRODUCER_ID_MAPPING},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct exchange batch;
        produce(&batch, rows[i].version, 1, 0, 0);
        verify(1, rows[i].given);
        expect(&batch, rows[i].told, -1);
    }
}

static void a_second_batch_takes_neither_the_answer_nor_the_place_of_the_first(void **state)
{
    (void)state;
    struct exchange batch;
    timeout_ms = 0;
    produce(&batch, FIRST, 1, 0, 5);
    expect(&batch, WIRE_ERROR_NOT_ENOUGH_REPLICAS, -1);
    timeout_ms = 300000;
    produce(&batch, FIRST, 1, 0, 6);
    verify(1, WIRE_ERROR_NONE);
    verify(1, WIRE_ERROR_NONE);
    expect(&batch, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    begin(1, 5, 0);
}

/* librdkafka aborts its transaction when it hears of a gap. */
static void a_coordinator_that_is_away_causes_no_gap(void **state)
{
    (void)state;
    struct exchange batch;
    begin(1, 0, 0);
    abort_now(1);
    produce(&batch, OLD, 1, 0, 1);
    verify(1, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
    expect(&batch, WIRE_ERROR_NOT_ENOUGH_REPLICAS, -1);
    produce(&batch, OLD, 1, 0, 2);
    verify(1, WIRE_ERROR_NONE);
    expect(&batch, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    begin(1, 1, 2);
}

static void a_transaction_of_transactions_v2_begins_with_sequence_zero(void **state)
{
    (void)state;
    static const enum wire_error errors[] = {WIRE_ERROR_NOT_LEADER_OR_FOLLOWER,
                                             WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER};
    for (size_t i = 0; i < 2; i++) {
        struct exchange batch;
        produce(&batch, SECOND, 1, 0, 1);
        verify(1, WIRE_ERROR_NONE);
        expect(&batch, errors[i], -1);
    }
}

static void an_aborted_batch_does_not_answer_for_the_next(void **state)
{
    (void)state;
    struct exchange batch;
    begin(1, 0, 0);
    abort_now(1);
    produce(&batch, OLD, 1, 0, 0);
    verify(1, WIRE_ERROR_NONE);
    expect(&batch, WIRE_ERROR_UNKNOWN_PRODUCER_ID, -1);
}

static void a_verification_holds_only_in_its_term(void **state)
{
    (void)state;
    struct exchange batches[2];
    fake_group_elect(group, FIXTURE_TERM + 1);
    produce(&batches[0], FIRST, 1, 0, 0);
    produce(&batches[1], FIRST, 2, 0, 0);
    verify(1, WIRE_ERROR_NONE);
    fake_group_lead(group, FIXTURE_TERM + 3);
    expect(&batches[0], WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    expect(&batches[1], WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, -1);
}

static void a_replaced_leader_tells_of_no_open_transaction(void **state)
{
    (void)state;
    struct exchange batch;
    begin(1, 0, 0);
    fake_group_depose_unknowingly(group);
    produce(&batch, SECOND, 1, 1, 0);
    verify(1, WIRE_ERROR_NONE);
    expect(&batch, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, -1);
}

/* ---- Markers and consumers ---- */

static void a_repeated_marker_shares_the_fate_of_its_first_copy(void **state)
{
    (void)state;
    struct marking copies[2];
    fixture.shard.is_short_of_space = true;
    mark(&copies[0], 1);
    mark(&copies[1], 1);
    assert_int_equal(fake_group_end(group), 1);
    assert_false(copies[1].is_answered);
    fake_group_follow(group, 2, FIXTURE_TERM + 1);
    assert_int_equal(copies[1].item.head.error, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    fake_group_lead(group, FIXTURE_TERM + 2);
    abort_now(1);
    assert_int_equal(fake_group_end(group), 1);
}

static void a_consumer_waits_for_the_committed_marker(void **state)
{
    (void)state;
    struct exchange fetch;
    struct marking marking;
    begin(1, 0, 0);
    fetch_committed(&fetch, 9999);
    begin(2, 0, 1);
    mark(&marking, 1);
    shard_turn(&fixture.shard);
    assert_false(fetch.is_answered);
    fake_group_commit_all(group);
    expect_fetched(&fetch, 1, 1);
}

static void a_consumer_hears_only_of_the_aborts_in_its_data(void **state)
{
    (void)state;
    struct exchange fetch;
    exchange_produce(&fixture.shard, "t", &(struct batch_spec){0});
    begin(1, 0, 1);
    abort_now(1);
    fetch_committed(&fetch, 1);
    expect_fetched(&fetch, 3, 0);
}

static void records_of_forgotten_aborts_are_not_served(void **state)
{
    (void)state;
    begin(1, 0, 0);
    abort_now(1);
    producer_forget_aborts(hosted->producers, 2, 0);
    begin(2, 0, 2);
    assert_int_equal(log_start_offset(replica_group_log(group)), 2);
}

static void a_transaction_beyond_the_longest_timeout_is_late(void **state)
{
    (void)state;
    const struct counter *late = &fixture.shard.stats.partitions_with_late_transactions;
    fixture.config.transaction_max_timeout_ms = 900;
    begin(1, 0, 0);
    begin(2, 0, 1);
    partition_count_transactions(&fixture.shard);
    assert_int_equal(counter_read(late), 0);
    hosted->transactions.oldest_since_ns -= 1300000000;
    partition_count_transactions(&fixture.shard);
    assert_int_equal(counter_read(late), 1);
    abort_now(1);
    partition_count_transactions(&fixture.shard);
    assert_int_equal(counter_read(late), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_partition, close_partition)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_waiting_producer_keeps_its_order_and_delays_no_other),
        TEST(a_marker_that_overtakes_the_answer_voids_it),
        TEST(a_marker_that_overtakes_a_held_batch_refuses_it),
        TEST(the_marker_of_the_epoch_before_costs_no_second_question),
        TEST(each_version_gets_the_errors_that_it_knows),
        TEST(a_second_batch_takes_neither_the_answer_nor_the_place_of_the_first),
        TEST(a_coordinator_that_is_away_causes_no_gap),
        TEST(a_transaction_of_transactions_v2_begins_with_sequence_zero),
        TEST(an_aborted_batch_does_not_answer_for_the_next),
        TEST(a_verification_holds_only_in_its_term),
        TEST(a_replaced_leader_tells_of_no_open_transaction),
        TEST(a_repeated_marker_shares_the_fate_of_its_first_copy),
        TEST(a_consumer_waits_for_the_committed_marker),
        TEST(a_consumer_hears_only_of_the_aborts_in_its_data),
        TEST(records_of_forgotten_aborts_are_not_served),
        TEST(a_transaction_beyond_the_longest_timeout_is_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
