/* SPDX-License-Identifier: Apache-2.0
 *
 * test_registry_coordinator.c -- when the leader of _schemas answers, and what it says when it
 * loses the lead.
 */
#include "broker/coordinator/registry_coordinator.h"
#include "broker/route/coordinator_kind.h"
#include "broker_fixture.h"
#include "cluster/feature.h"
#include "fake_group.h"
#include "registry/registry.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define WAITS (-100) /* in place of an error */

struct asked {
    struct exchange exchange;
    struct call_registry_request body;
    int error;
    int code;
};

static struct replica_group *begin(struct fixture *fixture)
{
    const int16_t levels[CLUSTER_FEATURES] = {[CLUSTER_FEATURE_FLOTILLA] = CLUSTER_LEVEL_FLOOR};
    struct wire_writer record;
    struct cluster_change change;
    fixture_open(fixture);
    wire_writer_init(&record, 64);
    assert_true(cluster_features_write_raise(fixture->shard.metadata, levels, &record));
    assert_true(cluster_apply(fixture->shard.metadata, record.buf->data,
                              wire_writer_length(&record), &change));
    wire_writer_free(&record);
    fixture_add_topic(fixture, "_schemas", 1, NULL);
    return fixture_group(fixture, "_schemas", 0);
}

static void respond(struct coordinator_call *call)
{
    struct asked *asked = container_of(call->request, struct asked, exchange.request);
    struct buf *body = container_of(call, struct registry_item, call)->response;
    asked->error = call->item.head.error;
    if (asked->error == WIRE_ERROR_NONE) {
        struct call_registry_response response;
        struct wire_cursor cursor;
        wire_cursor_init(&cursor, body->data, body->length_bytes, &asked->exchange.arena);
        assert_true(call_registry_response_decode(&response, REGISTRY_CALL_VERSION, &cursor));
        asked->code = response.code;
    }
    buf_release(body);
    request_drop_malformed(call->request, "the test has the answer");
}

static void ask(struct fixture *fixture, struct asked *asked, struct call_registry_request body)
{
    struct wire_writer nothing;
    wire_writer_init(&nothing, 0);
    *asked = (struct asked){.body = body, .error = WAITS};
    exchange_prepare(&asked->exchange, &fixture->shard, CALL_REGISTRY_TYPE, REGISTRY_CALL_VERSION,
                     &nothing);
    struct coordinator_call *call =
        coordinator_call_new(&asked->exchange.request, &asked->body, sizeof(struct registry_item));
    coordinator_call_send(call, &registry_operation, wire_string_from(""), respond);
    shard_turn(&fixture->shard);
}

static void expect(struct asked *asked, enum wire_error error, enum registry_code code)
{
    assert_int_equal(asked->error, error);
    assert_int_equal(asked->code, code);
    exchange_free(&asked->exchange);
}

static void commit(struct fixture *fixture, struct replica_group *group)
{
    fake_group_commit_all(group);
    shard_turn(&fixture->shard);
}

static const struct call_registry_request get_first = {.action = REGISTRY_GET_SCHEMA, .id = 1};
static const struct call_registry_request set_level = {.action = REGISTRY_SET_LEVEL,
                                                       .setting = {"FULL", 4}};

static void a_replaced_leader_calls_no_id_unknown(void **state)
{
    (void)state;
    struct fixture fixture;
    struct asked asked;
    struct replica_group *group = begin(&fixture);
    ask(&fixture, &asked, get_first);
    expect(&asked, WIRE_ERROR_NONE, REGISTRY_UNKNOWN_SCHEMA);
    fake_group_depose_unknowingly(group);
    ask(&fixture, &asked, get_first);
    expect(&asked, WIRE_ERROR_NOT_COORDINATOR, 0);
    fixture_close(&fixture);
}

static void only_a_proposed_write_has_an_unknown_outcome(void **state)
{
    (void)state;
    struct fixture fixture;
    struct asked asked[3];
    struct replica_group *group = begin(&fixture);
    fake_group_set_full(group, true);
    ask(&fixture, &asked[0], set_level);
    shard_turn_until_answered(&fixture.shard, &asked[0].exchange);
    expect(&asked[0], WIRE_ERROR_COORDINATOR_NOT_AVAILABLE, 0);
    fake_group_set_full(group, false);
    for (int i = 0; i < 3; i++) {
        ask(&fixture, &asked[i], set_level);
    }
    assert_true(asked[0].error == WAITS && fake_group_end(group) == 1);
    commit(&fixture, group);
    expect(&asked[0], WIRE_ERROR_NONE, REGISTRY_OK);
    fake_group_follow(group, 2, FIXTURE_TERM + 1);
    expect(&asked[1], WIRE_ERROR_REQUEST_TIMED_OUT, 0);
    expect(&asked[2], WIRE_ERROR_NOT_COORDINATOR, 0);
    fixture_close(&fixture);
}

/* Stores soft-deleted versions of the subject "a", whose hard deletion takes two batches. */
static void fill(struct fixture *fixture, struct replica_group *group)
{
    static const char value[] = "{\"id\":1,\"schema\":\"1\",\"deleted\":true}";
    static char keys[REGISTRY_PAGE_ENTRIES][64];
    static struct call_registry_request_record records[REGISTRY_PAGE_ENTRIES];
    for (int i = 0; i < REGISTRY_PAGE_ENTRIES; i++) {
        int length = snprintf(keys[i], sizeof keys[i],
                              "{\"keytype\":\"SCHEMA\",\"subject\":\"a\",\"version\":%d}", i + 1);
        records[i] = (struct call_registry_request_record){
            {(const uint8_t *)keys[i], length}, {(const uint8_t *)value, sizeof value - 1}};
    }
    struct asked asked;
    ask(fixture, &asked,
        (struct call_registry_request){.action = REGISTRY_RESTORE,
                                       .records = records,
                                       .records_count = REGISTRY_PAGE_ENTRIES});
    commit(fixture, group);
    expect(&asked, WIRE_ERROR_NONE, REGISTRY_OK);
}

static void a_hard_deletion_is_answered_after_its_last_batch(void **state)
{
    (void)state;
    const struct call_registry_request purge = {
        .action = REGISTRY_DELETE_SUBJECT, .subject = {"a", 1}, .is_permanent = true};
    struct fixture fixture;
    struct asked asked;
    struct replica_group *group = begin(&fixture);
    fill(&fixture, group);
    ask(&fixture, &asked, purge);
    fake_group_commit_all(group);
    fake_group_follow(group, 2, FIXTURE_TERM + 1);
    expect(&asked, WIRE_ERROR_REQUEST_TIMED_OUT, 0);

    fake_group_lead(group, FIXTURE_TERM + 2);
    fill(&fixture, group);
    ask(&fixture, &asked, purge);
    commit(&fixture, group);
    assert_int_equal(asked.error, WAITS);
    commit(&fixture, group);
    expect(&asked, WIRE_ERROR_NONE, REGISTRY_OK);
    ask(&fixture, &asked, get_first);
    expect(&asked, WIRE_ERROR_NONE, REGISTRY_UNKNOWN_SCHEMA);
    fixture_close(&fixture);
}

/* A call can reach the leader before its metadata has the topic. */
static void no_coordinator_is_found_without_an_error_while_its_topic_is_missing(void **state)
{
    (void)state;
    struct fixture fixture;
    fixture_open(&fixture);
    for (enum internal_topic_id id = 0; id <= INTERNAL_TOPIC_SCHEMAS; id++) {
        enum wire_error error = WIRE_ERROR_NONE;
        assert_int_equal(coordinator_raft_group(&fixture.shard, id, wire_string_from(""), &error),
                         0);
        assert_true(wire_error_is_retriable(error));
    }
    fixture_close(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_coordinator_is_found_without_an_error_while_its_topic_is_missing),
        cmocka_unit_test(a_replaced_leader_calls_no_id_unknown),
        cmocka_unit_test(only_a_proposed_write_has_an_unknown_outcome),
        cmocka_unit_test(a_hard_deletion_is_answered_after_its_last_batch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
