/* SPDX-License-Identifier: Apache-2.0
 *
 * test_producer_ids.c -- a shard's block of producer ids, over a controller that the test plays.
 */
#include "broker/controller/forward.h"
#include "broker/remote/producer_ids.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/metadata.h"
#include "wire/allocate_producer_ids.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define WAITS (-2)

static struct cluster_metadata metadata;
static struct broker_shard shard;
static forward_done pending;
static int64_t taken;

bool topic_place_may_reach_controller(const struct broker_shard *asking)
{
    (void)asking;
    return true;
}

void forward_to_controller(struct broker_shard *sender, int16_t type, int16_t version,
                           struct wire_writer *body, uint32_t timeout_ms, forward_done done,
                           void *context)
{
    (void)version;
    (void)timeout_ms;
    assert_true(pending == NULL && type == ALLOCATE_PRODUCER_IDS_TYPE && context == sender);
    wire_writer_free(body);
    pending = done;
}

static void answer(int64_t first_id)
{
    const struct allocate_producer_ids_response block = {.first_id = first_id, .count = 1000};
    struct wire_writer writer;
    struct wire_cursor cursor;
    wire_writer_init(&writer, 16);
    allocate_producer_ids_response_encode(&block, 0, &writer);
    struct buf *body = wire_writer_take(&writer);
    wire_cursor_init(&cursor, body->data, body->length_bytes, NULL);
    forward_done done = pending;
    assert_true(done != NULL);
    pending = NULL;
    done(&shard, WIRE_ERROR_NONE, &cursor);
    buf_release(body);
}

static void note_id(struct producer_id_wait *wait, int64_t producer_id)
{
    (void)wait;
    taken = producer_id;
}

static int64_t take(void)
{
    static struct producer_id_wait wait = {.done = note_id};
    list_node_init(&wait.node);
    taken = WAITS;
    producer_ids_take(&shard, &wait);
    return taken;
}

static void skip_to(int64_t producer_id)
{
    metadata.next_producer_id = producer_id;
    producer_ids_follow_skip(&shard);
}

static int set_up(void **state)
{
    (void)state;
    shard = (struct broker_shard){.metadata = &metadata};
    pending = NULL;
    producer_id_service.make(&shard);
    return 0;
}

static void a_skip_replaces_only_an_older_block(void **state)
{
    (void)state;
    skip_to(100);
    assert_true(pending == NULL && take() == WAITS);
    answer(5000);
    skip_to(5000);
    assert_true(pending == NULL && take() == 5001);
    skip_to(9000);
    answer(9000);
    assert_int_equal(take(), 9000);
}

static void a_block_that_a_skip_overtakes_is_not_used(void **state)
{
    (void)state;
    (void)take();
    skip_to(9000);
    answer(0);
    assert_int_equal(taken, WAITS);
    answer(9000);
    assert_int_equal(taken, 9000);
}

static void a_skip_that_a_recovery_has_lost_refuses_no_later_block(void **state)
{
    (void)state;
    skip_to(9000);
    (void)take();
    answer(5000);
    assert_int_equal(taken, 5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_skip_replaces_only_an_older_block, set_up),
        cmocka_unit_test_setup(a_block_that_a_skip_overtakes_is_not_used, set_up),
        cmocka_unit_test_setup(a_skip_that_a_recovery_has_lost_refuses_no_later_block, set_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
