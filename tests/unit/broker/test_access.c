/* SPDX-License-Identifier: Apache-2.0
 *
 * test_access.c -- tests that every request has its rights, and the rules of authorization that
 * depend on the moment.  tests/integration/access/test_authorization.py tries every request from
 * outside.
 */
#include "broker/access/access.h"
#include "broker/api/request_dispatch.h"
#include "broker/api/request_table.h"
#include "broker/connection/client.h"
#include "broker_fixture.h"
#include "cluster/acl.h"
#include "cluster/feature.h"
#include "cluster/security.h"
#include "fake_controller.h"
#include "fake_group.h"
#include "wire/consumer_group_heartbeat.h"
#include "wire/fetch.h"
#include "wire/find_coordinator.h"
#include "wire/metadata.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define VERSION 12 /* of Fetch and of Metadata */

static const struct client administrator = {.principal = "User:admin"};

static int open_fixture(void **state)
{
    static char name[] = "User:admin";
    static char *super_users[] = {name};
    static struct fixture fixture;
    fixture_open(&fixture);
    fixture_add_topic(&fixture, "t", 1, NULL);
    exchange_produce(&fixture.shard, "t", &(struct batch_spec){0}); /* not committed yet */
    fixture.config.authorization = true;
    fixture.config.super_users = super_users;
    fixture.config.super_user_count = 1;
    *state = &fixture;
    return 0;
}

static int close_fixture(void **state)
{
    fixture_close(*state);
    return 0;
}

/* Adds an ACL about all topics for every principal. */
static void add_acl(struct fixture *fixture, int8_t permission, int8_t operation)
{
    struct acls_changed_record_acl acl = {
        .principal = wire_string_from(ACL_WILDCARD_PRINCIPAL),
        .resource_name = wire_string_from(ACL_WILDCARD),
        .host = wire_string_from(ACL_WILDCARD),
        .resource_type = ACL_RESOURCE_TOPIC,
        .pattern_type = ACL_PATTERN_LITERAL,
        .operation = operation,
        .permission = permission,
    };
    struct wire_writer record;
    struct cluster_change change;
    wire_writer_init(&record, 64);
    acls_write_record(&record, &(struct acls_changed_record){.added = &acl, .added_count = 1});
    assert_true(cluster_apply(fixture->shard.metadata, record.buf->data,
                              wire_writer_length(&record), &change));
    wire_writer_free(&record);
}

/* ---- The table ---- */

static void every_request_of_clients_is_open_or_needs_a_right(void **state)
{
    (void)state;
    for (size_t i = 0; i < request_table_rows; i++) {
        const struct request_configuration *row = &request_table[i];
        bool is_for_brokers =
            row->class == REQUEST_INTER_BROKER || row->class == REQUEST_CONTROLLER;
        bool needs_right = false;
        for (size_t target = 0; target < ACCESS_TARGETS; target++) {
            needs_right = needs_right || row->permissions[target].operation != 0;
        }
        if (is_for_brokers + row->is_open + needs_right != 1) {
            fail_msg("%s lacks fitting permissions in its schema", row->name);
        }
    }
}

static bool may_touch_topic(struct fixture *fixture, const struct client *client, int16_t type)
{
    struct request request = {.shard = &fixture->shard,
                              .client = client,
                              .configuration = request_configuration_find(type)};
    return access_allows(&request, ACCESS_TOPIC, wire_string_from("t"));
}

static void without_acls_only_super_users_and_brokers_have_rights(void **state)
{
    static const struct client others[] = {{.principal = CLIENT_ANONYMOUS},
                                           {.principal = "User:admin2"},
                                           {.principal = "User:admi"},
                                           {.principal = ""}};
    assert_true(may_touch_topic(*state, &administrator, FETCH_TYPE));
    assert_true(may_touch_topic(*state, &(struct client){.is_broker = true}, FETCH_TYPE));
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        assert_false(may_touch_topic(*state, &others[i], FETCH_TYPE));
    }
}

static void a_target_that_the_table_omits_is_denied(void **state)
{
    const struct client client = {.principal = CLIENT_ANONYMOUS};
    add_acl(*state, ACL_PERMISSION_ALLOW, ACL_OPERATION_ALL);
    assert_true(may_touch_topic(*state, &client, FETCH_TYPE));
    assert_false(may_touch_topic(*state, &client, HEARTBEAT_TYPE));
}

static void with_the_opt_in_the_first_acl_of_any_kind_closes_a_resource(void **state)
{
    struct fixture *fixture = *state;
    const struct client client = {.principal = CLIENT_ANONYMOUS};
    struct request request = {.shard = &fixture->shard,
                              .client = &client,
                              .configuration = request_configuration_find(METADATA_TYPE)};
    const struct wire_string name = wire_string_from("t");
    fixture->config.allow_everyone_if_no_acl_found = true;
    assert_true(may_touch_topic(fixture, &client, FETCH_TYPE));
    assert_false(may_touch_topic(fixture, &client, HEARTBEAT_TYPE));
    assert_true(access_topic_operations(&request, name) & 1 << ACL_OPERATION_DELETE);
    add_acl(fixture, ACL_PERMISSION_DENY, ACL_OPERATION_WRITE);
    assert_false(may_touch_topic(fixture, &client, FETCH_TYPE));
    assert_int_equal(access_topic_operations(&request, name), 0);
    assert_true(access_group_operations(&request, name) & 1 << ACL_OPERATION_READ);
}

/* ---- Fetches ---- */

static void dispatch_as_administrator(struct request *request)
{
    request->client = &administrator;
    request_dispatch(request);
}

/* Acts as if the metadata was loaded earlier in the turn that reads the request. */
static void load_and_dispatch(struct request *request)
{
    request->shard->metadata_is_loaded = true;
    request_dispatch(request);
}

/* Reads the topic, and waits while no record is committed. */
static void fetch(struct exchange *exchange, struct fixture *fixture,
                  void (*dispatch)(struct request *request), int32_t session_id,
                  int32_t session_epoch)
{
    struct fetch_request_fetch_partition partition;
    struct fetch_request_fetch_topic topic = {
        .topic = wire_string_from("t"), .partitions = &partition, .partitions_count = 1};
    struct fetch_request body;
    struct wire_writer writer;
    fetch_request_fetch_partition_init(&partition);
    partition.partition_max_bytes = 1000;
    fetch_request_init(&body);
    body.max_wait_ms = 25000;
    body.min_bytes = 1;
    body.session_id = session_id;
    body.session_epoch = session_epoch;
    body.topics = &topic;
    body.topics_count = 1;
    wire_writer_init(&writer, 64);
    fetch_request_encode(&body, VERSION, &writer);
    exchange_prepare(exchange, &fixture->shard, FETCH_TYPE, VERSION, &writer);
    dispatch(&exchange->request);
}

/* Expects the error, or else the record.  Returns the id of the session. */
static int32_t expect_fetched(struct exchange *exchange, enum wire_error error)
{
    struct fetch_response response;
    shard_turn_until_answered(exchange->request.shard, exchange);
    struct wire_cursor cursor = exchange_answer(exchange);
    assert_true(fetch_response_decode(&response, VERSION, &cursor));
    if (response.responses_count == 0) {
        assert_int_equal(response.error_code, error);
    } else {
        assert_int_equal(response.responses[0].partitions[0].error_code, error);
        assert_int_equal(response.responses[0].partitions[0].records.length > 0,
                         error == WIRE_ERROR_NONE);
    }
    exchange_free(exchange);
    return response.session_id;
}

static void a_waiting_fetch_loses_a_revoked_right(void **state)
{
    struct exchange exchange;
    add_acl(*state, ACL_PERMISSION_ALLOW, ACL_OPERATION_READ);
    fetch(&exchange, *state, request_dispatch, 0, -1);
    assert_false(exchange.is_answered);
    add_acl(*state, ACL_PERMISSION_DENY, ACL_OPERATION_READ);
    fake_group_commit_all(fixture_group(*state, "t", 0));
    expect_fetched(&exchange, WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED);
}

static void another_principal_can_neither_use_nor_end_a_fetch_session(void **state)
{
    struct exchange exchange;
    fake_group_commit_all(fixture_group(*state, "t", 0));
    fetch(&exchange, *state, dispatch_as_administrator, 0, 0);
    int32_t session_id = expect_fetched(&exchange, WIRE_ERROR_NONE);
    fetch(&exchange, *state, request_dispatch, session_id, 1);
    expect_fetched(&exchange, WIRE_ERROR_FETCH_SESSION_ID_NOT_FOUND);
    fetch(&exchange, *state, request_dispatch, session_id, -1);
    expect_fetched(&exchange, WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED);
    fetch(&exchange, *state, dispatch_as_administrator, session_id, 1);
    assert_int_equal(expect_fetched(&exchange, WIRE_ERROR_NONE), session_id);
}

static void requests_wait_in_their_order_until_the_acls_are_loaded(void **state)
{
    struct fixture *fixture = *state;
    struct exchange first;
    struct exchange second;
    fake_group_commit_all(fixture_group(fixture, "t", 0));
    fixture->shard.metadata_is_loaded = false;
    add_acl(fixture, ACL_PERMISSION_ALLOW, ACL_OPERATION_READ);
    fetch(&first, fixture, request_dispatch, 0, -1);
    add_acl(fixture, ACL_PERMISSION_DENY, ACL_OPERATION_READ);
    fetch(&second, fixture, load_and_dispatch, 0, -1);
    assert_false(first.is_answered || second.is_answered);
    expect_fetched(&first, WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED);
    expect_fetched(&second, WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED);
}

/* ---- Topics that the broker creates with its own rights ---- */

static bool asks_controller(struct fixture *fixture, int16_t type, int16_t version,
                            struct wire_writer *body)
{
    struct exchange exchange;
    (void)fake_controller_forwarded();
    exchange_run(&exchange, &fixture->shard, type, version, body);
    shard_turn_until_answered(&fixture->shard, &exchange);
    exchange_free(&exchange);
    return fake_controller_forwarded() > 0;
}

static void the_right_to_write_creates_no_topic(void **state)
{
    struct fixture *fixture = *state;
    struct metadata_request_metadata_request_topic topic = {.name = wire_string_from("new")};
    struct metadata_request body = {
        .topics = &topic, .topics_count = 1, .allow_auto_topic_creation = true};
    struct wire_writer writer;
    fixture->config.auto_create_topics = true;
    add_acl(fixture, ACL_PERMISSION_ALLOW, ACL_OPERATION_WRITE);
    wire_writer_init(&writer, 64);
    metadata_request_encode(&body, VERSION, &writer);
    assert_false(asks_controller(fixture, METADATA_TYPE, VERSION, &writer));
}

static void a_denied_group_creates_no_offsets_topic(void **state)
{
    struct find_coordinator_request body = {.key = wire_string_from("g")};
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    find_coordinator_request_encode(&body, 0, &writer);
    assert_false(asks_controller(*state, FIND_COORDINATOR_TYPE, 0, &writer));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_fixture, close_fixture)

/* ---- Subscriptions by pattern ---- */

/* Joins a new group with a pattern for "t".  Returns the number of assigned topics. */
static int32_t join_by_pattern(struct fixture *fixture, const char *group_id)
{
    struct exchange exchange;
    struct wire_writer writer;
    struct consumer_group_heartbeat_request body;
    struct consumer_group_heartbeat_response response;
    consumer_group_heartbeat_request_init(&body);
    body.group_id = wire_string_from(group_id);
    body.member_id = wire_string_from("member");
    body.rebalance_timeout_ms = 10000;
    body.subscribed_topic_regex = wire_string_from("[s-u]");
    body.topic_partitions_count = 0;
    wire_writer_init(&writer, 64);
    consumer_group_heartbeat_request_encode(&body, 1, &writer);
    exchange_run(&exchange, &fixture->shard, CONSUMER_GROUP_HEARTBEAT_TYPE, 1, &writer);
    assert_non_null(fixture->shard.last_pattern_job); /* the shard has not matched by itself */
    while (!exchange.is_answered) {
        shard_turn(&fixture->shard);
        fake_group_commit_all(fixture_group(fixture, "__consumer_offsets", 0));
    }
    struct wire_cursor cursor = exchange_answer(&exchange);
    assert_true(consumer_group_heartbeat_response_decode(&response, 1, &cursor));
    assert_int_equal(response.error_code, WIRE_ERROR_NONE);
    exchange_free(&exchange);
    return response.assignment.topic_partitions_count;
}

static void a_pattern_finds_no_hidden_topic(void **state)
{
    const int16_t levels[CLUSTER_FEATURES] = {
        [CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_FLOOR,
        [CLUSTER_FEATURE_GROUP] = CLUSTER_GROUP_CONSUMER_PROTOCOL,
    };
    struct fixture *fixture = *state;
    struct wire_writer record;
    struct cluster_change change;
    wire_writer_init(&record, 64);
    assert_true(cluster_features_write_raise(fixture->shard.metadata, levels, &record));
    assert_true(cluster_apply(fixture->shard.metadata, record.buf->data,
                              wire_writer_length(&record), &change));
    wire_writer_free(&record);
    fixture->config.allow_everyone_if_no_acl_found = true;
    fixture->config.group_consumer_max_size = 10;
    fixture_add_topic(fixture, "__consumer_offsets", 1, NULL);
    assert_int_equal(join_by_pattern(fixture, "before"), 1);
    add_acl(fixture, ACL_PERMISSION_DENY, ACL_OPERATION_DESCRIBE);
    assert_int_equal(join_by_pattern(fixture, "after"), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_request_of_clients_is_open_or_needs_a_right),
        TEST(without_acls_only_super_users_and_brokers_have_rights),
        TEST(a_target_that_the_table_omits_is_denied),
        TEST(a_pattern_finds_no_hidden_topic),
        TEST(with_the_opt_in_the_first_acl_of_any_kind_closes_a_resource),
        TEST(a_waiting_fetch_loses_a_revoked_right),
        TEST(another_principal_can_neither_use_nor_end_a_fetch_session),
        TEST(requests_wait_in_their_order_until_the_acls_are_loaded),
        TEST(the_right_to_write_creates_no_topic),
        TEST(a_denied_group_creates_no_offsets_topic),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
