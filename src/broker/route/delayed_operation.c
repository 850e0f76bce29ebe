/* SPDX-License-Identifier: Apache-2.0
 *
 * delayed_operation.c -- see delayed_operation.h.
 */
#include "broker/route/delayed_operation.h"

#include "base/assert.h"
#include "broker/state/broker_shard.h"

static void finish(struct delayed_operation *operation, bool in_time)
{
    list_remove(&operation->node);
    io_timer_stop(operation->shard->loop, &operation->timer);
    operation->done(operation, in_time);
}

static void expire(struct io_timer *timer)
{
    struct delayed_operation *operation = container_of(timer, struct delayed_operation, timer);
    finish(operation, operation->holds(operation));
}

void delayed_operation_start(struct broker_shard *shard, struct delayed_operation *operation,
                             uint64_t deadline_ns)
{
    require(operation->holds != NULL && operation->done != NULL);
    operation->shard = shard;
    list_append(&shard->delayed_operations, &operation->node);
    io_timer_init(&operation->timer, expire);
    io_timer_start(shard->loop, &operation->timer, deadline_ns);
    io_loop_again(shard->loop);
}

/* Operations that begin meanwhile wait for the next turn. */
static void check_all(struct broker_shard *shard)
{
    struct list due;
    struct list_node *node;
    list_init_from(&due, &shard->delayed_operations);
    while ((node = list_take_first(&due)) != NULL) {
        struct delayed_operation *operation = container_of(node, struct delayed_operation, node);
        bool holds = operation->holds(operation);
        if (holds || shard->is_closing) {
            finish(operation, holds);
        } else {
            list_append(&shard->delayed_operations, node);
        }
    }
}

static void make(struct broker_shard *shard)
{
    list_init(&shard->delayed_operations);
}

static void check_soon(struct broker_shard *shard)
{
    io_loop_again(shard->loop);
}

static bool is_idle(const struct broker_shard *shard)
{
    return list_is_empty(&shard->delayed_operations);
}

const struct shard_service delayed_operation_service = {
    .name = "delayed_operation",
    .make = make,
    .end_turn = check_all,
    .close = check_soon,
    .is_idle = is_idle,
};
