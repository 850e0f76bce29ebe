/* SPDX-License-Identifier: Apache-2.0
 *
 * test_raft_group_flow.c -- tests when the caller of a flow is answered, and that flows end when
 * their broker stops.  Fakes of brokers that never answer replace raft_group_flow_send.c.
 */
#include "loop_turn.h"

#include "base/memory.h"
#include "broker/broker.h"
#include "broker/controller/controller.h"
#include "broker/controller/raft_group_flow.h"
#include "broker/controller/raft_group_flow_internal.h"
#include "broker/peer/live_brokers.h"
#include "broker/route/leader_table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define GROUP 1001
#define SOON_NS 300000000ull
#define FAR_NS 60000000000ull

/* ---- Brokers that never answer ---- */

static uint32_t sent;
static uint32_t live_count; /* the brokers up to this id are live */

bool broker_is_live(const struct broker_shard *shard, uint32_t broker_id)
{
    (void)shard;
    return broker_id <= live_count;
}

void flow_send_to(struct flow *flow, uint32_t broker_id)
{
    (void)broker_id;
    sent++;
    flow->pending++;
}

/* ---- A shard with nothing but flows ---- */

struct fixture {
    struct shards *shards;
    struct broker_shard shard;
    struct cluster_partition partition;
    struct cluster_topic topic;
    uint32_t told;
    enum wire_error error;
};

static void open(struct fixture *fixture)
{
    struct broker_shard *shard = &fixture->shard;
    memset(fixture, 0, sizeof *fixture);
    sent = 0;
    live_count = 3;
    fixture->shards = shards_new(1, 1);
    shard->shard = shards_get(fixture->shards, 0);
    shard->loop = shard_loop(shard->shard);
    shard->broker_id = 1;
    shard->leaders = leader_table_new();
    raft_group_flow_service.make(shard);
    fixture->partition = (struct cluster_partition){
        .raft_group_id = GROUP, .replica_count = 3, .replicas = {1, 2, 3}};
    fixture->topic =
        (struct cluster_topic){.partition_count = 1, .partitions = &fixture->partition};
    snprintf(fixture->topic.name, sizeof fixture->topic.name, "events");
}

/* The calls without a response fail when the shard closes. */
static void close_all(struct fixture *fixture)
{
    struct list flows;
    list_init_from(&flows, &fixture->shard.flows->flows);
    while (!list_is_empty(&flows)) {
        struct flow *flow = container_of(list_take_first(&flows), struct flow, node);
        list_append(&fixture->shard.flows->flows, &flow->node);
        flow->pending = 0;
        flow_look(flow);
    }
    assert_true(raft_group_flow_service.is_idle(&fixture->shard));
    raft_group_flow_service.free(&fixture->shard);
    leader_table_free(fixture->shard.leaders);
    shards_free(fixture->shards);
}

static void turn(struct fixture *fixture)
{
    loop_turn(fixture->shard.loop);
}

static void told(void *context, enum wire_error error)
{
    struct fixture *fixture = context;
    fixture->told++;
    fixture->error = error;
}

static void start(struct fixture *fixture)
{
    controller_start_groups(&fixture->shard, &fixture->topic, 0,
                            io_clock_ns(fixture->shard.loop) + FAR_NS, told, fixture);
}

/* ---- Tests ---- */

static void test_a_start_is_done_when_its_group_has_a_leader(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    start(&fixture);
    assert_int_equal(sent, 3);
    turn(&fixture);
    assert_int_equal(fixture.told, 0);
    raft_group_flows_leader_known(fixture.shard.flows, GROUP, 2);
    assert_int_equal(fixture.told, 1);
    assert_int_equal(fixture.error, WIRE_ERROR_NONE);
    assert_false(raft_group_flow_service.is_idle(&fixture.shard));
    raft_group_flow_service.stop(&fixture.shard);
    assert_int_equal(fixture.told, 1);
    close_all(&fixture);
}

static void turn_until_told(struct fixture *fixture)
{
    while (fixture->told == 0) {
        turn(fixture);
    }
}

static void test_a_start_waits_for_a_majority_until_its_deadline(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    uint64_t deadline_ns = io_clock_ns(fixture.shard.loop) + SOON_NS;
    controller_start_groups(&fixture.shard, &fixture.topic, 0, deadline_ns, told, &fixture);
    live_count = 2;
    turn_until_told(&fixture);
    assert_int_equal(fixture.error, WIRE_ERROR_REQUEST_TIMED_OUT);
    assert_true(io_clock_ns(fixture.shard.loop) >= deadline_ns);
    raft_group_flow_service.stop(&fixture.shard);
    close_all(&fixture);
}

static void test_a_start_does_not_wait_for_a_group_that_has_lost_its_majority(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    uint64_t begin_ns = io_clock_ns(fixture.shard.loop);
    start(&fixture);
    live_count = 1;
    turn_until_told(&fixture);
    assert_int_equal(fixture.error, WIRE_ERROR_NONE);
    assert_true(io_clock_ns(fixture.shard.loop) < begin_ns + FAR_NS);
    raft_group_flow_service.stop(&fixture.shard);
    close_all(&fixture);
}

static void test_a_stopping_broker_ends_its_flows(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    start(&fixture);
    raft_group_flow_service.stop(&fixture.shard);
    assert_int_equal(fixture.told, 1);
    assert_int_equal(fixture.error, WIRE_ERROR_NONE);
    close_all(&fixture);
}

static void test_a_flow_sends_nothing_while_the_broker_stops(void **state)
{
    struct fixture fixture;
    (void)state;
    open(&fixture);
    raft_group_flow_service.stop(&fixture.shard);
    start(&fixture);
    controller_stop_groups(&fixture.shard, &fixture.topic, io_clock_ns(fixture.shard.loop) + FAR_NS,
                           told, &fixture);
    assert_int_equal(fixture.told, 0); /* never inside the call */
    turn(&fixture);
    assert_int_equal(sent, 0);
    assert_int_equal(fixture.told, 2);
    assert_int_equal(fixture.error, WIRE_ERROR_NONE);
    close_all(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_start_is_done_when_its_group_has_a_leader),
        cmocka_unit_test(test_a_start_waits_for_a_majority_until_its_deadline),
        cmocka_unit_test(test_a_start_does_not_wait_for_a_group_that_has_lost_its_majority),
        cmocka_unit_test(test_a_stopping_broker_ends_its_flows),
        cmocka_unit_test(test_a_flow_sends_nothing_while_the_broker_stops),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
