/* SPDX-License-Identifier: Apache-2.0
 *
 * balancer.h -- starts the moves of a plan on the controller leader, a few at a time.
 *
 * The balancer plans on an operator's order, while a broker leaves, and periodically with
 * auto_balance.  Each move is an ordinary reassignment.  When a broker's state changes, the
 * balancer drops the moves that have not begun, and plans again.  It stores nothing: a new
 * controller leader plans from the metadata, and the tool repeats its order.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_BALANCER_BALANCER_H
#define BROKER_BALANCER_BALANCER_H

#include "balance/order.h"
#include "broker/balancer/planning.h"
#include "broker/state/shard_service.h"

extern const struct shard_service balancer_service;

/* The caller keeps the struct until done. */
struct balancer_order {
    struct list_node node;
    struct planning_scope scope;
    bool applies;
    /* Called once.  Both are borrowed for the call, and NULL when this broker no longer leads. */
    void (*done)(struct balancer_order *order, const struct balance_input *input,
                 const struct balance_plan *plan);
};

void balancer_order(struct broker_shard *shard, struct balancer_order *order);
/* Drops the moves that have not begun. */
void balancer_cancel(struct broker_shard *shard);

struct balancer_progress {
    enum balance_order_state state;
    uint32_t awaited_broker; /* of the latest plan that was applied */
    const char *refusal;     /* why a move could not begin; NULL: all could */
    uint32_t running_count;
    uint32_t waiting_count;
    int64_t waiting_bytes;
};

struct balancer_progress balancer_progress(const struct broker_shard *shard);

#endif
