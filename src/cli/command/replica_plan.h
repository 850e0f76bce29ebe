/* SPDX-License-Identifier: Apache-2.0
 *
 * replica_plan.h -- chooses where a partition gains or loses replicas when its replication factor
 * changes.  The balancer plans all other moves.
 *
 * Locality: plain data.
 */
#ifndef CLI_COMMAND_REPLICA_PLAN_H
#define CLI_COMMAND_REPLICA_PLAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PLANNED_REPLICAS_MAX 15

struct planned_broker {
    int32_t id;
    const char *rack; /* "" for none; belongs to the caller */
    uint32_t replica_count;
};

struct planned_partition {
    int32_t replicas[PLANNED_REPLICAS_MAX]; /* in the order of preference */
    int32_t replica_count;
};

/* Gives a partition factor replicas, and moves none.  New replicas go to further racks first, and
 * then to the brokers with the fewest.  Replicas on brokers that are not listed are removed first,
 * and the preferred leader last.  A partition that grows needs at least factor brokers.  Updates
 * their replica_count. */
void replica_plan_resize(struct planned_partition *partition, int32_t factor,
                         struct planned_broker *brokers, size_t broker_count);

#endif
