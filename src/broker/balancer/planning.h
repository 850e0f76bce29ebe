/* SPDX-License-Identifier: Apache-2.0
 *
 * planning.h -- makes one plan: copies the assignment, asks the brokers for their reports, and runs
 * the planner on the compute thread.
 *
 * Locality: shard 0.
 */
#ifndef BROKER_BALANCER_PLANNING_H
#define BROKER_BALANCER_PLANNING_H

#include "balance/balance.h"
#include "broker/state/broker_shard.h"

struct planning_scope {
    enum balance_goal last_goal;
    bool includes_explicit;
};

struct planning {
    struct planning_scope scope;
    struct balance_input input;
    struct balance_plan plan;
};

/* Calls done once, never from inside this function.  done owns the planning. */
void planning_start(struct broker_shard *shard, struct planning_scope scope,
                    void (*done)(struct broker_shard *shard, struct planning *planning));
void planning_free(struct planning *planning); /* accepts NULL */

enum balance_broker_state planning_broker_state(const struct broker_shard *shard,
                                                uint32_t broker_id);

#endif
