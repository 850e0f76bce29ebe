/* SPDX-License-Identifier: Apache-2.0
 *
 * delayed_operation.h -- lets a request wait for a condition, such as a change of the metadata.
 *
 * A condition can only come true during some turn.  So the shard checks at the end of each turn,
 * and needs no timer except for the deadline.  A closing shard waits until the end of the turn at
 * most.
 *
 * Responses leave in the order of their requests, so a waiting request holds up its connection.
 * Wait only for a state that passes: a deadline alone is not enough, because clients ask again.
 *
 * Locality: the shard that is passed.
 */
#ifndef BROKER_ROUTE_DELAYED_OPERATION_H
#define BROKER_ROUTE_DELAYED_OPERATION_H

#include "base/list.h"
#include "broker/state/shard_service.h"
#include "io/loop.h"

/* Embedded in its owner, which sets the two functions. */
struct delayed_operation {
    bool (*holds)(struct delayed_operation *operation);
    /* Called once, at the end of a turn or at the deadline.  in_time: the condition holds. */
    void (*done)(struct delayed_operation *operation, bool in_time);
    struct broker_shard *shard;
    struct list_node node;
    struct io_timer timer;
};

extern const struct shard_service delayed_operation_service;

void delayed_operation_start(struct broker_shard *shard, struct delayed_operation *operation,
                             uint64_t deadline_ns);

#endif
