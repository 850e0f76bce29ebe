/* SPDX-License-Identifier: Apache-2.0
 *
 * test_mirror.c -- tests a partition of a mirror topic where the order of events decides: a full
 * log, changes of the leader, metadata that is behind, and requests that meet a promotion.
 */
#include "broker/partition/partition_markers.h"
#include "broker/partition/partition_state.h"
#include "broker/route/topic_place.h"
#include "broker_fixture.h"
#include "cluster/feature.h"
#include "fake_group.h"
#include "producer/transactions.h"
#include "wire/mirror_append.h"
#include "wire/produce.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SOURCE_PRODUCER 1
#define SOURCE_EPOCH 9

static struct fixture fixture;
static struct replica_group *group;
static struct partition *hosted;
static struct topic_config mirror_config;
static uint64_t term;

/* ---- The cluster ---- */

static void apply(struct wire_writer *record)
{
    struct cluster_change change;
    assert_true(cluster_apply(fixture.shard.metadata, record->buf->data, wire_writer_length(record),
                              &change));
    wire_writer_free(record);
}

static void configure(bool is_mirror)
{
    const struct topic_rules rules = cluster_rules_of(
        fixture.shard.metadata, is_mirror ? &mirror_config : &(struct topic_config){0}, false);
    partition_configure(&fixture.shard, hosted->spec.raft_group_id, &rules);
}

/* Handlers then see a promoted topic, and the partition does after configure(). */
static void delete_source(void)
{
    const struct cluster_config_alteration deletion = {.entry = {"mirror.source", 13, NULL, -1},
                                                       .operation = CLUSTER_CONFIG_DELETE};
    struct wire_writer record;
    struct cluster_problem problem;
    wire_writer_init(&record, 64);
    cluster_plan_alter_topic_config(fixture.shard.metadata, &hosted->spec.topic_id, &deletion, 1,
                                    false, &record, &problem);
    apply(&record);
}

/* Drops what is not committed. */
static void elect_again(void)
{
    fake_group_follow(group, 2, ++term);
    fake_group_lead(group, ++term);
}

static void commit(int rounds)
{
    for (int i = 0; i < rounds; i++) {
        fake_group_commit_all(group);
    }
}

/* ---- Requests ---- */

/* Sends a batch of one record in a transaction of the source's producer. */
static void copy(struct exchange *exchange, int64_t from_offset, int64_t offset,
                 int64_t start_offset)
{
    struct buf *batch = batch_make(&(struct batch_spec){0});
    wire_batch_set_transactional(batch, SOURCE_PRODUCER, SOURCE_EPOCH);
    wire_batch_stamp(batch->data, offset, 3);
    struct mirror_append_request_partition partition = {
        .from_offset = from_offset,
        .records = {.data = batch->data, .length = (int32_t)batch->length_bytes},
        .log_start_offset = start_offset};
    struct mirror_append_request_topic topic = {
        .name = {"t", 1}, .source = {"s", 1}, .partitions = &partition, .partitions_count = 1};
    const struct mirror_append_request body = {
        .timeout_ms = 300000, .topics = &topic, .topics_count = 1};
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    mirror_append_request_encode(&body, 0, &writer);
    buf_release(batch);
    exchange_run(exchange, &fixture.shard, MIRROR_APPEND_TYPE, 0, &writer);
    shard_finish_works(&fixture.shard);
}

static void expect(struct exchange *exchange, enum wire_error error, int64_t end_offset)
{
    shard_turn_until_answered(&fixture.shard, exchange);
    struct mirror_append_response response;
    struct wire_cursor cursor = exchange_answer(exchange);
    assert_true(mirror_append_response_decode(&response, 0, &cursor));
    assert_int_equal(response.topics[0].partitions[0].error_code, error);
    assert_int_equal(response.topics[0].partitions[0].end_offset, end_offset);
    exchange_free(exchange);
}

static void copy_first(void)
{
    struct exchange exchange;
    copy(&exchange, 0, 0, 0);
    commit(1);
    expect(&exchange, WIRE_ERROR_NONE, 1);
}

/* The producer has the id of the source's, and an older epoch. */
static void produce(struct exchange *exchange)
{
    struct buf *batch = batch_make(&(struct batch_spec){.producer_id = SOURCE_PRODUCER});
    struct produce_request_partition_produce_data partition = {
        .records = {.data = batch->data, .length = (int32_t)batch->length_bytes}};
    struct produce_request_topic_produce_data topic = {
        .name = {"t", 1}, .partition_data = &partition, .partition_data_count = 1};
    const struct produce_request body = {
        .acks = -1, .timeout_ms = 300000, .topic_data = &topic, .topic_data_count = 1};
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    produce_request_encode(&body, 9, &writer);
    buf_release(batch);
    exchange_run(exchange, &fixture.shard, PRODUCE_TYPE, 9, &writer);
}

static void expect_produced(struct exchange *exchange, int64_t offset)
{
    shard_turn_until_answered(&fixture.shard, exchange);
    struct produce_response response;
    struct wire_cursor cursor = exchange_answer(exchange);
    assert_true(produce_response_decode(&response, 9, &cursor));
    assert_int_equal(response.responses[0].partition_responses[0].error_code, WIRE_ERROR_NONE);
    assert_int_equal(response.responses[0].partition_responses[0].base_offset, offset);
    exchange_free(exchange);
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

/* Commits a transaction of this cluster's producer with the id of the source's. */
static void mark(struct marking *marking)
{
    *marking = (struct marking){.item = {.head.raft_group_id = hosted->spec.raft_group_id,
                                         .marker = {.producer_id = SOURCE_PRODUCER,
                                                    .producer_epoch = SOURCE_EPOCH,
                                                    .is_commit = true}}};
    scatter_send_item(&marking->part, &fixture.shard, &marker_scatter_type, &marking->item.head,
                      marked);
}

static int open_partition(void **state)
{
    (void)state;
    const int16_t levels[CLUSTER_FEATURES] = {[CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_FLOOR};
    struct wire_writer record;
    fixture_open(&fixture);
    wire_writer_init(&record, 64);
    assert_true(cluster_features_write_raise(fixture.shard.metadata, levels, &record));
    apply(&record);
    const struct cluster_topic *topic =
        fixture_add_topic(&fixture, "t", 1, (const char *[]){"mirror.source", "s", NULL});
    topic_config_copy(&mirror_config, &topic->config);
    hosted = partition_find(&fixture.shard, topic_place_group(topic, 0));
    group = fixture_group(&fixture, "t", 0);
    term = FIXTURE_TERM;
    return 0;
}

static int close_partition(void **state)
{
    (void)state;
    topic_config_clear(&mirror_config);
    fixture_close(&fixture);
    return 0;
}

/* ---- Copying ---- */

static void a_repeated_request_waits_for_the_commit_of_the_first(void **state)
{
    (void)state;
    struct exchange first;
    struct exchange again;
    copy(&first, 0, 4, 0);
    copy(&again, 0, 4, 0);
    fake_group_commit(group, 4);
    shard_turn(&fixture.shard);
    assert_false(first.is_answered || again.is_answered);
    commit(1);
    expect(&first, WIRE_ERROR_NONE, 5);
    expect(&again, WIRE_ERROR_NONE, 5);
}

static void requests_keep_their_order_while_the_log_is_full(void **state)
{
    (void)state;
    struct exchange first;
    struct exchange second;
    fake_group_set_full(group, true);
    copy(&first, 0, 0, 0);
    fake_group_set_full(group, false);
    copy(&second, 1, 1, 0);
    commit(1);
    expect(&first, WIRE_ERROR_NONE, 2);
    expect(&second, WIRE_ERROR_NONE, 2);
}

static void batches_that_a_new_leader_lacks_become_no_gap(void **state)
{
    (void)state;
    struct exchange exchange;
    copy_first();
    copy(&exchange, 1, 1, 0);
    elect_again();
    expect(&exchange, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER, -1);
    copy(&exchange, 2, 2, 0);
    commit(1);
    expect(&exchange, WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER, 1);
}

static void the_response_waits_for_the_start_and_lost_markers_are_replaced(void **state)
{
    (void)state;
    struct exchange first;
    struct exchange second;
    copy(&first, 0, 0, 0);
    copy(&second, 1, 10, 10);
    commit(2);
    expect(&first, WIRE_ERROR_NONE, 1);
    assert_false(second.is_answered);
    commit(1);
    expect(&second, WIRE_ERROR_NONE, 11);
    assert_int_equal(producer_stable_offset(hosted->producers, INT64_MAX), 10);
}

static void a_coordinator_ends_no_transaction_of_the_source(void **state)
{
    (void)state;
    struct marking marking;
    hosted->knows_rules = hosted->rules.is_mirror = false;
    mark(&marking);
    assert_int_equal(fake_group_end(group), 0);
    configure(true);
    copy_first();
    assert_true(marking.is_answered);
    mark(&marking);
    commit(1);
    assert_true(marking.is_answered && marking.item.head.error == WIRE_ERROR_NONE);
    assert_int_equal(fake_group_end(group), 1);
}

/* ---- Promotion ---- */

static void a_produce_waits_for_the_whole_promotion(void **state)
{
    (void)state;
    struct exchange copied;
    struct exchange produced;
    copy(&copied, 0, 0, 0); /* not even the first note is committed */
    delete_source();
    configure(false);
    produce(&produced);
    commit(5);
    expect(&copied, WIRE_ERROR_NONE, 1);
    expect_produced(&produced, 2);
    assert_int_equal(producer_aborts(hosted->producers)->count, 1);
}

static void a_new_leader_goes_on_with_a_promotion_that_its_metadata_lacks(void **state)
{
    (void)state;
    struct exchange exchange;
    copy_first();
    configure(false);
    commit(2);
    configure(true);
    elect_again();
    copy(&exchange, 1, 1, 0);
    expect(&exchange, WIRE_ERROR_INVALID_TOPIC_EXCEPTION, 1);
    commit(2);
    copy(&exchange, 2, 2, 0);
    expect(&exchange, WIRE_ERROR_INVALID_TOPIC_EXCEPTION, 2);
    delete_source();
    produce(&exchange);
    commit(1);
    expect_produced(&exchange, 2);
}

static void a_leader_that_lacks_the_topic_promotes_nothing(void **state)
{
    (void)state;
    struct exchange exchange;
    copy_first();
    hosted->knows_rules = hosted->rules.is_mirror = false;
    elect_again();
    commit(3);
    configure(true);
    copy(&exchange, 1, 1, 0);
    commit(1);
    expect(&exchange, WIRE_ERROR_NONE, 2);
}

static void a_snapshot_keeps_the_promotion_due(void **state)
{
    (void)state;
    struct exchange exchange;
    struct applier *applier = &hosted->applier;
    struct buf *content = NULL;
    copy_first();
    fake_group_follow(group, 2, ++term);
    applier->type->snapshot_write(applier, &content);
    applier->type->reset(applier);
    assert_true(applier->type->snapshot_restore(applier, content->data, content->length_bytes));
    buf_release(content);
    delete_source();
    configure(false);
    fake_group_lead(group, ++term);
    produce(&exchange);
    commit(5);
    expect_produced(&exchange, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_partition, close_partition)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_repeated_request_waits_for_the_commit_of_the_first),
        TEST(requests_keep_their_order_while_the_log_is_full),
        TEST(batches_that_a_new_leader_lacks_become_no_gap),
        TEST(the_response_waits_for_the_start_and_lost_markers_are_replaced),
        TEST(a_coordinator_ends_no_transaction_of_the_source),
        TEST(a_produce_waits_for_the_whole_promotion),
        TEST(a_new_leader_goes_on_with_a_promotion_that_its_metadata_lacks),
        TEST(a_leader_that_lacks_the_topic_promotes_nothing),
        TEST(a_snapshot_keeps_the_promotion_due),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
