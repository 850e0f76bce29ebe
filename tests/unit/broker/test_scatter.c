/* SPDX-License-Identifier: Apache-2.0
 *
 * test_scatter.c -- tests scatter-gather and shard calls between two running shards.
 */
#include "broker/connection/request.h"
#include "broker/route/scatter.h"
#include "broker/state/broker_shard.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>

#include <cmocka.h>

#define SHARDS 2
#define ITEMS 6
#define ACCOUNT 77

struct item {
    struct scatter_item head;
    const struct broker_shard *performed_on;
    uint64_t charged_account;
    bool was_stopped;
};

static struct world {
    struct shards *shards;
    struct broker_shard shard[SHARDS];
    struct request request; /* of shard 0 */
    struct scatter scatter;
    struct item *items;
    const struct scatter_type *type;
    struct shard_message begin;
    bool client_leaves;
    uint32_t gathered_count;
} world;

static void stop_loop(struct broker_shard *shard, const void *data)
{
    (void)data;
    io_loop_stop(shard->loop);
}

static void gathered(struct scatter *scatter)
{
    world.gathered_count++;
    for (uint32_t i = 0; i < SHARDS; i++) {
        shard_notify(scatter->request->shard, i, stop_loop, NULL, 0);
    }
}

static void begin(struct shard *shard, struct shard_message *message)
{
    (void)shard;
    (void)message;
    scatter_send(&world.scatter, world.type, gathered);
    if (world.client_leaves) {
        world.request.abandoned(&world.request);
    }
}

static void start(struct shard *shard)
{
    (void)shard;
}

static void run(const struct scatter_type *type)
{
    world.type = type;
    world.begin.deliver = begin;
    shards_start(world.shards, start);
    shard_post_from_outside(world.shard[0].shard, &world.begin);
    shards_join(world.shards);
    assert_int_equal(world.gathered_count, 1);
}

static const struct broker_shard *shard_of(const struct item *item)
{
    return &world.shard[shard_of_raft_group(&world.shard[0], item->head.raft_group_id)];
}

static int set_up(void **state)
{
    (void)state;
    world = (struct world){.shards = shards_new(SHARDS, 1)};
    for (uint32_t i = 0; i < SHARDS; i++) {
        world.shard[i].shard = shards_get(world.shards, i);
        world.shard[i].loop = shard_loop(world.shard[i].shard);
        shard_set_owner(world.shard[i].shard, &world.shard[i]);
    }
    world.request.shard = &world.shard[0];
    budget_init(&world.request.budget, 65536, NULL);
    arena_init_on_budget(&world.request.arena, &world.request.budget);
    world.items = scatter_init(&world.scatter, &world.request, ITEMS, sizeof *world.items);
    uint32_t shards_used = 0;
    for (uint32_t i = 0; i < ITEMS; i++) {
        world.items[i].head.raft_group_id = 1001 + i;
        shards_used |= 1u << broker_shard_id(shard_of(&world.items[i]));
    }
    assert_int_equal(shards_used, 3);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < SHARDS; i++) {
        assert_int_equal(world.shard[i].stoppable_parts.count, 0);
        map_free(&world.shard[i].stoppable_parts);
    }
    arena_free(&world.request.arena);
    shards_free(world.shards);
    return 0;
}

/* ---- Scatter types ---- */

static void perform_at_once(struct scatter_item *head)
{
    struct item *item = container_of(head, struct item, head);
    item->performed_on = scatter_item_shard(head);
    item->charged_account = item->performed_on->quota_stopwatch.meter.account;
    if (head->next == NULL) { /* this world has no ledger to charge */
        scatter_item_shard(head)->quota_stopwatch.meter.account = 0;
    }
    scatter_item_done(head);
}

static void perform_odd_ones(struct scatter_item *head)
{
    if ((container_of(head, struct item, head) - world.items) % 2 == 1) {
        scatter_item_done(head);
    }
}

static void expire(struct scatter_item *head)
{
    head->error = WIRE_ERROR_REQUEST_TIMED_OUT;
    scatter_item_done(head);
}

static void stop(struct scatter_part *part)
{
    scatter_for_each_item(part, head)
    {
        container_of(head, struct item, head)->was_stopped = true;
    }
    scatter_part_done(part);
}

static const struct broker_shard *ready_shard;

static void wait_unless_ready(struct scatter_part *part)
{
    if (part->is_stopped) {
        stop(part);
    } else if (part->call.shard == ready_shard) {
        scatter_part_done(part);
    }
}

static void run_until_stopped(const struct broker_shard *ready)
{
    static const struct scatter_type type = {
        .perform_part = wait_unless_ready, .stop_part = stop, .stops_with_first_part = true};
    ready_shard = ready;
    run(&type);
    for (uint32_t i = 0; i < ITEMS; i++) {
        assert_int_equal(world.items[i].was_stopped, shard_of(&world.items[i]) != ready);
    }
}

/* ---- Tests ---- */

static void each_shard_performs_its_own_items(void **state)
{
    (void)state;
    world.items[0].head.raft_group_id = 0;
    world.items[1].head.error = WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    run(&(struct scatter_type){.perform_item = perform_at_once});
    for (uint32_t i = 0; i < ITEMS; i++) {
        assert_ptr_equal(world.items[i].performed_on, i < 2 ? NULL : shard_of(&world.items[i]));
    }
}

/* The stopwatch of the origin does not run, as for a request that has waited for something. */
static void the_quota_of_the_request_pays_for_the_other_shard(void **state)
{
    (void)state;
    world.request.quota.time.account = ACCOUNT;
    run(&(struct scatter_type){.perform_item = perform_at_once});
    for (uint32_t i = 0; i < ITEMS; i++) {
        assert_int_equal(world.items[i].charged_account,
                         world.items[i].performed_on == &world.shard[1] ? ACCOUNT : 0);
    }
}

static void all_duplicates_are_refused(void **state)
{
    (void)state;
    static const uint64_t raft_group_ids[ITEMS] = {7, 5, 0, 7, 0, 7};
    for (uint32_t i = 0; i < ITEMS; i++) {
        world.items[i].head.raft_group_id = raft_group_ids[i];
    }
    run(&(struct scatter_type){.perform_item = perform_at_once, .refuses_duplicates = true});
    for (uint32_t i = 0; i < ITEMS; i++) {
        assert_int_equal(world.items[i].head.error,
                         raft_group_ids[i] == 7 ? WIRE_ERROR_INVALID_REQUEST : WIRE_ERROR_NONE);
        assert_int_equal(world.items[i].performed_on != NULL, raft_group_ids[i] == 5);
    }
}

static void only_unfinished_items_expire(void **state)
{
    (void)state;
    run(&(struct scatter_type){
        .perform_item = perform_odd_ones, .expire_item = expire, .timeout_ns = 1});
    for (uint32_t i = 0; i < ITEMS; i++) {
        assert_int_equal(world.items[i].head.error,
                         i % 2 == 1 ? WIRE_ERROR_NONE : WIRE_ERROR_REQUEST_TIMED_OUT);
    }
}

static void the_part_of_the_origin_stops_the_other(void **state)
{
    (void)state;
    run_until_stopped(&world.shard[0]);
}

static void the_other_part_stops_that_of_the_origin(void **state)
{
    (void)state;
    run_until_stopped(&world.shard[1]);
}

static void a_client_that_leaves_stops_all_parts(void **state)
{
    (void)state;
    world.client_leaves = true;
    run_until_stopped(NULL);
}

static void the_deadline_stops_all_parts(void **state)
{
    (void)state;
    world.scatter.deadline_ns = 1;
    run_until_stopped(NULL);
}

static void finish_dropped(struct request *request, struct wire_writer *body, bool close_connection)
{
    assert_null(body);
    assert_true(close_connection);
    assert_false(list_is_linked(request->linked_node));
}

static void test_a_request_without_memory_for_its_parts_leaves_its_list(void **state)
{
    (void)state;
    static const struct scatter_type type = {.perform_item = perform_at_once,
                                             .part_bytes = 1 << 20};
    struct list list;
    struct list_node node;
    list_init(&list);
    list_node_init(&node);
    list_append(&list, &node);
    world.request.linked_node = &node;
    world.request.finish = finish_dropped;
    scatter_send(&world.scatter, &type, gathered);
    assert_non_null(world.request.drop_reason);
    assert_true(list_is_empty(&list));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_request_without_memory_for_its_parts_leaves_its_list),
        TEST(each_shard_performs_its_own_items),
        TEST(the_quota_of_the_request_pays_for_the_other_shard),
        TEST(all_duplicates_are_refused),
        TEST(only_unfinished_items_expire),
        TEST(the_part_of_the_origin_stops_the_other),
        TEST(the_other_part_stops_that_of_the_origin),
        TEST(a_client_that_leaves_stops_all_parts),
        TEST(the_deadline_stops_all_parts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
