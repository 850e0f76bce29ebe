/* SPDX-License-Identifier: Apache-2.0
 *
 * group_order.h -- starts or stops a partition's group on the shard of the group, by order of shard
 * 0, which receives the requests for it.
 *
 * Locality: shard 0; the order is carried out on the shard of the group.
 */
#ifndef BROKER_RECONCILE_GROUP_ORDER_H
#define BROKER_RECONCILE_GROUP_ORDER_H

#include "broker/partition/partition.h"

#include <stdbool.h>

struct group_order_result {
    enum replica_result result;
    bool runs_the_same; /* with ALREADY_RUNNING: the running group has the same partition and
                           members */
};

typedef void (*group_order_done)(void *context, const struct group_order_result *result);

/* Starts the group and calls done once, in a later turn.  objection is NULL, or a fault of the
 * specification other than its group id.  With a fault the result is ALREADY_RUNNING for a group
 * that runs, else BAD_REQUEST. */
void group_order_start(struct broker_shard *shard, const struct partition_spec *spec,
                       const char *objection, group_order_done done, void *context);
/* Stops the group and deletes its data for good. */
void group_order_remove(struct broker_shard *shard, uint64_t raft_group_id, group_order_done done,
                        void *context);

#endif
