/* SPDX-License-Identifier: Apache-2.0
 *
 * replica_plan.c -- adds or removes one replica after the other, each at the best place left.
 */
#include "cli/command/replica_plan.h"

#include "base/assert.h"

#include <string.h>

struct plan {
    struct planned_broker *brokers;
    size_t broker_count;
};

static struct planned_broker *find(const struct plan *plan, int32_t id)
{
    for (size_t i = 0; i < plan->broker_count; i++) {
        if (plan->brokers[i].id == id) {
            return &plan->brokers[i];
        }
    }
    return NULL;
}

static int32_t position_of(const struct planned_partition *partition, int32_t broker_id)
{
    for (int32_t i = 0; i < partition->replica_count; i++) {
        if (partition->replicas[i] == broker_id) {
            return i;
        }
    }
    return -1;
}

/* Returns whether the rack holds another replica of the partition than the one at position. */
static bool has_rack(const struct plan *plan, const struct planned_partition *partition,
                     int32_t position, const char *rack)
{
    for (int32_t i = 0; i < partition->replica_count; i++) {
        const struct planned_broker *broker = find(plan, partition->replicas[i]);
        if (i != position && broker != NULL && strcmp(broker->rack, rack) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns the cost of a replica on the broker: high if the partition has another replica in its
 * rack, and else the broker's number of replicas.  The replica at position does not count. */
static uint64_t cost_of(const struct plan *plan, const struct planned_partition *partition,
                        int32_t position, const struct planned_broker *broker)
{
    return (uint64_t)has_rack(plan, partition, position, broker->rack) << 32 |
           broker->replica_count;
}

static void add_replica(const struct plan *plan, struct planned_partition *partition)
{
    struct planned_broker *best = NULL;
    for (size_t i = 0; i < plan->broker_count; i++) {
        struct planned_broker *broker = &plan->brokers[i];
        if (position_of(partition, broker->id) < 0 &&
            (best == NULL ||
             cost_of(plan, partition, -1, broker) < cost_of(plan, partition, -1, best))) {
            best = broker;
        }
    }
    require(best != NULL);
    best->replica_count++;
    partition->replicas[partition->replica_count++] = best->id;
}

static void remove_replica(const struct plan *plan, struct planned_partition *partition)
{
    int32_t worst = partition->replica_count - 1;
    uint64_t worst_cost = 0;
    for (int32_t i = worst; i >= 0; i--) {
        const struct planned_broker *broker = find(plan, partition->replicas[i]);
        uint64_t cost = broker != NULL ? cost_of(plan, partition, i, broker) : UINT64_MAX;
        if (cost > worst_cost && (i > 0 || broker == NULL)) {
            worst = i;
            worst_cost = cost;
        }
    }
    struct planned_broker *broker = find(plan, partition->replicas[worst]);
    if (broker != NULL) {
        broker->replica_count--;
    }
    partition->replica_count--;
    memmove(&partition->replicas[worst], &partition->replicas[worst + 1],
            (size_t)(partition->replica_count - worst) * sizeof *partition->replicas);
}

void replica_plan_resize(struct planned_partition *partition, int32_t factor,
                         struct planned_broker *brokers, size_t broker_count)
{
    const struct plan plan = {.brokers = brokers, .broker_count = broker_count};
    require(factor > 0 && factor <= PLANNED_REPLICAS_MAX);
    while (partition->replica_count < factor) {
        add_replica(&plan, partition);
    }
    while (partition->replica_count > factor) {
        remove_replica(&plan, partition);
    }
}
