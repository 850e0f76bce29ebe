/* SPDX-License-Identifier: Apache-2.0
 *
 * test_forward.c -- tests which broker gets a forwarded request when the sender is no member of the
 * controller group.  Fakes of other brokers, which answer when the test wants it, replace
 * peer_call.c.
 */
#include "loop_turn.h"

#include "base/list.h"
#include "broker/access/access.h"
#include "broker/call/peer_call.h"
#include "broker/connection/request.h"
#include "broker/controller/controller.h"
#include "broker/controller/forward.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_process.h"
#include "wire/forward.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define ANSWER_NS 5000000000ull
#define SOON_MS 200
#define FAR_MS 60000
#define SILENT_BROKER 1
#define NEW_BROKER 9      /* the metadata here has no address of it */
#define UNKNOWN_BROKER 10 /* no broker has an address of it */
#define NAMED_PORT 9192

/* ---- Brokers that do not answer by themselves ---- */

static struct list calls;
static uint32_t last_asked; /* 0: no broker since the last reset */
static uint32_t own_leader; /* as the replica of the controller group here knows it; 0: none */

static void end_call(struct peer_call *call, const struct peer_call_result *result)
{
    list_remove(&call->node);
    io_timer_stop(call->shard->loop, &call->timer);
    call->done(call, result);
}

static void time_out(struct io_timer *timer)
{
    end_call(container_of(timer, struct peer_call, timer),
             &(struct peer_call_result){.error = WIRE_ERROR_REQUEST_TIMED_OUT});
}

void peer_call_start(struct broker_shard *shard, struct peer_call *call)
{
    assert_int_not_equal(call->broker_id, shard->broker_id);
    call->shard = shard;
    if (call->broker_id >= NEW_BROKER && call->port == 0) {
        call->done(call, &(struct peer_call_result){.error = WIRE_ERROR_BROKER_NOT_AVAILABLE});
        return;
    }
    last_asked = call->broker_id;
    list_node_init(&call->node);
    list_append(&calls, &call->node);
    io_timer_init(&call->timer, time_out);
    io_timer_start(shard->loop, &call->timer, call->deadline_ns);
}

void peer_call_hurry(struct peer_call *call, uint64_t deadline_ns)
{
    call->deadline_ns = deadline_ns;
}

static struct peer_call *call_to(uint32_t broker_id)
{
    list_for_each(&calls, node)
    {
        struct peer_call *call = container_of(node, struct peer_call, node);
        if (call->broker_id == broker_id) {
            return call;
        }
    }
    return NULL;
}

static bool is_hurried(const struct peer_call *call)
{
    return call->deadline_ns < io_now_ns(call->shard->loop) + FAR_MS / 2 * NS_PER_MS;
}

/* The broker answers that it does not lead, and names the other one as the leader. */
static void deny(uint32_t broker_id, uint32_t leader)
{
    const struct forward_response response = {
        .leader_id = leader,
        .leader_host = wire_string_from("named"),
        .leader_port = leader != UNKNOWN_BROKER ? NAMED_PORT : 0,
    };
    end_call(call_to(broker_id),
             &(struct peer_call_result){.error = WIRE_ERROR_NOT_CONTROLLER, .envelope = &response});
}

/* ---- The rest of the broker ---- */

uint32_t controller_leader(const struct broker_shard *shard)
{
    (void)shard;
    return own_leader;
}

bool access_depends_on_acls(const struct request *request)
{
    (void)request;
    return false;
}

bool controller_takes_requests(const struct broker_shard *shard)
{
    (void)shard;
    return false;
}

struct broker_shard *broker_shard_at(struct broker *broker, uint32_t position)
{
    return &broker->shard_states[position];
}

bool peer_link_responds(const struct peer_links *links, uint32_t broker_id)
{
    (void)links;
    return broker_id != SILENT_BROKER;
}

void peer_links_introduce(struct peer_links *links, uint32_t broker_id, struct wire_string host,
                          uint16_t port)
{
    (void)links;
    (void)broker_id;
    (void)host;
    (void)port;
}

/* ---- A shard with nothing but a forwarder ---- */

struct fixture {
    struct broker_config config;
    struct broker_config_member controllers[3];
    struct broker broker;
    struct broker_shard shard;
    uint32_t done_count;
    enum wire_error error;
};

/* Makes broker 4, whose config names the controllers 1 to 3. */
static void open(struct fixture *fixture)
{
    struct broker_shard *shard = &fixture->shard;
    memset(fixture, 0, sizeof *fixture);
    list_init(&calls);
    last_asked = 0;
    own_leader = 0;
    for (uint32_t i = 0; i < 3; i++) {
        fixture->controllers[i].id = i + 1;
    }
    fixture->config.controllers = fixture->controllers;
    fixture->config.controller_count = 3;
    fixture->broker.shards = shards_new(1, 1);
    fixture->broker.shard_states = shard;
    shard->broker = &fixture->broker;
    shard->config = &fixture->config;
    shard->shard = shards_get(fixture->broker.shards, 0);
    shard->loop = shard_loop(shard->shard);
    shard_set_owner(shard->shard, shard);
    shard->metadata = cluster_metadata_new();
    shard->broker_id = 4;
    forwarder_service.make(shard);
}

static void close_all(struct fixture *fixture)
{
    fixture->shard.is_closing = true;
    forwarder_service.close(&fixture->shard);
    while (!list_is_empty(&calls)) {
        time_out(&container_of(list_first(&calls), struct peer_call, node)->timer);
    }
    loop_turn(fixture->shard.loop);
    loop_turn(fixture->shard.loop);
    forwarder_service.free(&fixture->shard);
    cluster_metadata_free(fixture->shard.metadata);
    shards_free(fixture->broker.shards);
}

static void done(void *context, enum wire_error error, struct wire_cursor *response)
{
    (void)response;
    struct fixture *fixture = context;
    fixture->done_count++;
    fixture->error = error;
}

static uint32_t wait_until_asked(struct fixture *fixture)
{
    uint64_t end_ns = thread_cpu_ns() + ANSWER_NS;
    last_asked = 0;
    while (last_asked == 0 && thread_cpu_ns() < end_ns) {
        loop_turn(fixture->shard.loop);
    }
    return last_asked;
}

/* Returns the broker that gets the request in the end. */
static uint32_t ask(struct fixture *fixture, uint32_t timeout_ms)
{
    struct wire_writer body;
    wire_writer_init(&body, 16);
    wire_write_int32(&body, 1);
    forward_to_controller(&fixture->shard, REGISTER_BROKER_TYPE, 0, &body, timeout_ms, done,
                          fixture);
    return wait_until_asked(fixture);
}

static void wait_until_timed_out(struct fixture *fixture)
{
    uint64_t end_ns = thread_cpu_ns() + ANSWER_NS;
    uint32_t before = fixture->done_count;
    while (fixture->done_count == before && thread_cpu_ns() < end_ns) {
        loop_turn(fixture->shard.loop);
    }
    assert_int_equal(fixture->done_count, before + 1);
    assert_int_equal(fixture->error, WIRE_ERROR_REQUEST_TIMED_OUT);
}

/* ---- Tests ---- */

static void test_a_leader_that_lets_an_ask_time_out_is_left(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    own_leader = 1;
    assert_int_equal(ask(&fixture, FAR_MS), 1);
    own_leader = 0;
    assert_int_equal(ask(&fixture, SOON_MS), 1);
    wait_until_timed_out(&fixture);
    assert_true(is_hurried(call_to(1)));
    assert_int_equal(ask(&fixture, FAR_MS), 2);
    close_all(&fixture);
}

static void test_a_named_leader_that_lets_an_ask_time_out_is_left(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    assert_int_equal(ask(&fixture, SOON_MS), 1);
    last_asked = 0;
    deny(1, 3);
    wait_until_timed_out(&fixture);
    assert_int_equal(last_asked, 3);
    assert_int_equal(ask(&fixture, FAR_MS), 2);
    close_all(&fixture);
}

static void test_the_leader_that_the_group_here_knows_is_left_only_for_its_successor(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    own_leader = 3;
    assert_int_equal(ask(&fixture, FAR_MS), 3);
    assert_int_equal(ask(&fixture, SOON_MS), 3);
    wait_until_timed_out(&fixture);
    assert_false(is_hurried(call_to(3)));
    own_leader = 2;
    forwarder_wake(fixture.shard.forwarder);
    assert_true(is_hurried(call_to(3)));
    close_all(&fixture);
}

static void test_a_leader_that_denies_is_left_only_for_a_broker_that_answers(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    own_leader = 3;
    assert_int_equal(ask(&fixture, FAR_MS), 3);
    deny(3, 3);
    assert_int_equal(wait_until_asked(&fixture), 3);
    deny(3, 3);
    assert_int_equal(wait_until_asked(&fixture), 2);
    close_all(&fixture);
}

static void test_a_leader_that_the_metadata_lacks_is_called_at_the_named_address(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    deny(ask(&fixture, FAR_MS), NEW_BROKER);
    assert_int_equal(wait_until_asked(&fixture), NEW_BROKER);
    assert_int_equal(call_to(NEW_BROKER)->port, NAMED_PORT);
    close_all(&fixture);
}

static void test_a_broker_that_was_named_as_leader_asks_the_others(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    deny(ask(&fixture, FAR_MS), fixture.shard.broker_id);
    assert_int_equal(wait_until_asked(&fixture), 2);
    close_all(&fixture);
}

static void test_a_named_leader_without_an_address_is_left(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    deny(ask(&fixture, FAR_MS), UNKNOWN_BROKER);
    assert_int_equal(wait_until_asked(&fixture), 2);
    close_all(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_leader_that_lets_an_ask_time_out_is_left),
        cmocka_unit_test(test_a_named_leader_that_lets_an_ask_time_out_is_left),
        cmocka_unit_test(test_the_leader_that_the_group_here_knows_is_left_only_for_its_successor),
        cmocka_unit_test(test_a_leader_that_denies_is_left_only_for_a_broker_that_answers),
        cmocka_unit_test(test_a_leader_that_the_metadata_lacks_is_called_at_the_named_address),
        cmocka_unit_test(test_a_broker_that_was_named_as_leader_asks_the_others),
        cmocka_unit_test(test_a_named_leader_without_an_address_is_left),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
