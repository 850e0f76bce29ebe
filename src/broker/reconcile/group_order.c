/* SPDX-License-Identifier: Apache-2.0
 *
 * group_order.c -- see group_order.h.
 */
#include "broker/reconcile/group_order.h"

#include "base/memory.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"

struct group_order {
    struct broker_shard *origin;
    struct broker_shard *where;
    bool starts;
    bool is_objectionable;
    struct partition_spec spec; /* an order to stop has only the group id */
    struct group_order_result result;
    group_order_done done;
    void *context;
};

static void report_result(struct broker_shard *shard, const void *data)
{
    (void)shard;
    const struct group_order *order = data;
    order->done(order->context, &order->result);
}

static bool runs_the_same(const struct group_order *order)
{
    struct partition *partition = partition_find(order->where, order->spec.raft_group_id);
    if (partition == NULL) {
        return false;
    }
    const struct partition_spec *running = partition_spec_of(partition);
    return uuid_equal(&running->topic_id, &order->spec.topic_id) &&
           running->partition == order->spec.partition &&
           raft_membership_equal(&running->members, &order->spec.members);
}

static void worked(void *context, enum replica_result result)
{
    struct group_order *order = context;
    order->result.result = result;
    order->result.runs_the_same = result == REPLICA_ALREADY_RUNNING && runs_the_same(order);
    shard_notify(order->where, broker_shard_id(order->origin), report_result, order, sizeof *order);
    memory_free(order);
}

static void perform(struct broker_shard *shard, const void *data)
{
    struct group_order *order = memory_allocate(sizeof *order);
    *order = *(const struct group_order *)data;
    order->where = shard;
    bool is_running = partition_find(order->where, order->spec.raft_group_id) != NULL;
    if (order->is_objectionable && !is_running) {
        worked(order, REPLICA_BAD_REQUEST);
    } else if (order->starts) {
        partition_start(order->where, &order->spec, worked, order);
    } else {
        partition_stop(order->where, order->spec.raft_group_id, true, worked, order);
    }
}

void group_order_start(struct broker_shard *shard, const struct partition_spec *spec,
                       const char *objection, group_order_done done, void *context)
{
    const struct group_order order = {.origin = shard,
                                      .starts = true,
                                      .is_objectionable = objection != NULL,
                                      .spec = *spec,
                                      .done = done,
                                      .context = context};
    shard_notify(shard, shard_of_raft_group(shard, spec->raft_group_id), perform, &order,
                 sizeof order);
}

void group_order_remove(struct broker_shard *shard, uint64_t raft_group_id, group_order_done done,
                        void *context)
{
    const struct group_order order = {
        .origin = shard, .spec.raft_group_id = raft_group_id, .done = done, .context = context};
    shard_notify(shard, shard_of_raft_group(shard, raft_group_id), perform, &order, sizeof order);
}
