/* SPDX-License-Identifier: Apache-2.0
 *
 * test_fencing.c -- tests that only a confirmed coordinator returns errors such as
 * FENCED_INSTANCE_ID, which stop a client for good.
 */
#include "broker_fixture.h"
#include "cluster/feature.h"
#include "fake_group.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/offset_commit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define JOIN_VERSION 5
#define HEARTBEAT_VERSION 3
#define COMMIT_VERSION 7
#define OTHER_ID "of-another-process"

/* Makes a member of "readers" with the instance id "pod-1". */
static struct replica_group *begin(struct fixture *fixture)
{
    fixture_open(fixture);
    fixture->config.group_min_session_timeout_ms = 1000;
    fixture->config.group_max_session_timeout_ms = 60000;
    fixture->config.group_max_size = 10;
    fixture->config.group_consumer_max_size = 10;
    fixture_add_topic(fixture, "__consumer_offsets", 1, NULL);
    struct replica_group *group = fixture_group(fixture, "__consumer_offsets", 0);

    struct exchange exchange;
    struct wire_writer writer;
    struct join_group_request body;
    struct join_group_request_join_group_request_protocol protocol = {
        .name = wire_string_from("range"), .metadata = {(const uint8_t *)"", 0}};
    join_group_request_init(&body);
    body.group_id = wire_string_from("readers");
    body.group_instance_id = wire_string_from("pod-1");
    body.session_timeout_ms = 10000;
    body.rebalance_timeout_ms = 10000;
    body.protocol_type = wire_string_from("consumer");
    body.protocols = &protocol;
    body.protocols_count = 1;
    wire_writer_init(&writer, 64);
    join_group_request_encode(&body, JOIN_VERSION, &writer);
    exchange_run(&exchange, &fixture->shard, JOIN_GROUP_TYPE, JOIN_VERSION, &writer);
    shard_turn_until_answered(&fixture->shard, &exchange);
    struct join_group_response response;
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(join_group_response_decode(&response, JOIN_VERSION, &cursor));
    assert_int_equal(response.error_code, WIRE_ERROR_NONE);
    exchange_free(&exchange);
    return group;
}

static int16_t heartbeat(struct fixture *fixture)
{
    struct exchange exchange;
    struct wire_writer writer;
    struct heartbeat_request body;
    struct heartbeat_response response;
    heartbeat_request_init(&body);
    body.group_id = wire_string_from("readers");
    body.group_instance_id = wire_string_from("pod-1");
    body.member_id = wire_string_from(OTHER_ID);
    body.generation_id = 1;
    wire_writer_init(&writer, 64);
    heartbeat_request_encode(&body, HEARTBEAT_VERSION, &writer);
    exchange_run(&exchange, &fixture->shard, HEARTBEAT_TYPE, HEARTBEAT_VERSION, &writer);
    shard_turn_until_answered(&fixture->shard, &exchange);
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(heartbeat_response_decode(&response, HEARTBEAT_VERSION, &cursor));
    exchange_free(&exchange);
    return response.error_code;
}

static int16_t commit(struct fixture *fixture)
{
    struct exchange exchange;
    struct wire_writer writer;
    struct offset_commit_request body;
    struct offset_commit_response response;
    struct offset_commit_request_offset_commit_request_partition partition = {
        .committed_offset = 5, .committed_metadata = {"", 0}};
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = wire_string_from("t"), .partitions = &partition, .partitions_count = 1};
    offset_commit_request_init(&body);
    body.group_id = wire_string_from("readers");
    body.group_instance_id = wire_string_from("pod-1");
    body.member_id = wire_string_from(OTHER_ID);
    body.generation_id_or_member_epoch = 1;
    body.topics = &topic;
    body.topics_count = 1;
    wire_writer_init(&writer, 64);
    offset_commit_request_encode(&body, COMMIT_VERSION, &writer);
    exchange_run(&exchange, &fixture->shard, OFFSET_COMMIT_TYPE, COMMIT_VERSION, &writer);
    shard_turn_until_answered(&fixture->shard, &exchange);
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(offset_commit_response_decode(&response, COMMIT_VERSION, &cursor));
    int16_t error = response.topics[0].partitions[0].error_code;
    exchange_free(&exchange);
    return error;
}

static void a_coordinator_that_was_replaced_fences_nobody(void **state)
{
    (void)state;
    struct fixture fixture;
    struct replica_group *group = begin(&fixture);
    assert_int_equal(heartbeat(&fixture), WIRE_ERROR_FENCED_INSTANCE_ID);
    assert_int_equal(commit(&fixture), WIRE_ERROR_FENCED_INSTANCE_ID);
    /* The next coordinator may have given this id to the instance. */
    fake_group_depose_unknowingly(group);
    assert_int_equal(heartbeat(&fixture), WIRE_ERROR_NOT_COORDINATOR);
    assert_int_equal(commit(&fixture), WIRE_ERROR_NOT_COORDINATOR);
    fixture_close(&fixture);
}

/* Joins "readers" by the consumer protocol, although the config allows no upgrade. */
static int16_t join_by_heartbeat(struct fixture *fixture)
{
    struct exchange exchange;
    struct wire_writer writer;
    struct consumer_group_heartbeat_request body;
    struct consumer_group_heartbeat_response response;
    struct wire_string topic = wire_string_from("t");
    consumer_group_heartbeat_request_init(&body);
    body.group_id = wire_string_from("readers");
    body.rebalance_timeout_ms = 10000;
    body.subscribed_topic_names = &topic;
    body.subscribed_topic_names_count = 1;
    body.topic_partitions_count = 0;
    wire_writer_init(&writer, 64);
    consumer_group_heartbeat_request_encode(&body, 0, &writer);
    exchange_run(&exchange, &fixture->shard, CONSUMER_GROUP_HEARTBEAT_TYPE, 0, &writer);
    shard_turn_until_answered(&fixture->shard, &exchange);
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(consumer_group_heartbeat_response_decode(&response, 0, &cursor));
    exchange_free(&exchange);
    return response.error_code;
}

static void a_coordinator_that_was_replaced_refuses_no_new_consumer(void **state)
{
    (void)state;
    const int16_t levels[CLUSTER_FEATURES] = {
        [CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_FLOOR,
        [CLUSTER_FEATURE_GROUP] = CLUSTER_GROUP_CONSUMER_PROTOCOL,
    };
    struct fixture fixture;
    struct replica_group *group = begin(&fixture);
    struct wire_writer record;
    struct cluster_change change;
    wire_writer_init(&record, 64);
    assert_true(cluster_features_write_raise(fixture.shard.metadata, levels, &record));
    assert_true(cluster_apply(fixture.shard.metadata, record.buf->data, wire_writer_length(&record),
                              &change));
    wire_writer_free(&record);
    assert_int_equal(join_by_heartbeat(&fixture), WIRE_ERROR_GROUP_ID_NOT_FOUND);
    /* At the next coordinator, the classic member may have left. */
    fake_group_depose_unknowingly(group);
    assert_int_equal(join_by_heartbeat(&fixture), WIRE_ERROR_NOT_COORDINATOR);
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_coordinator_that_was_replaced_fences_nobody),
        cmocka_unit_test(a_coordinator_that_was_replaced_refuses_no_new_consumer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
