/* SPDX-License-Identifier: Apache-2.0
 *
 * replica_plan.c -- see replica_plan.h.
 *
 * The plan takes one replica after the other from the broker that holds the most, of the topic of
 * which the newcomer holds the smallest share.  Each step looks at all partitions, which costs
 * little compared with the move.
 */
#include "cli/command/replica_plan.h"

#include "base/assert.h"
#include "base/memory.h"

#include <string.h>

#define GOLDEN_RATIO_32 2654435769u /* its multiples spread evenly over the 32-bit numbers */

struct topic_share {
    uint32_t replica_count; /* on all brokers */
    uint32_t held_count;    /* on the newcomer */
    uint32_t first_count;   /* partitions that prefer the newcomer as leader */
};

struct plan {
    struct planned_partition *partitions;
    size_t partition_count;
    struct planned_broker *brokers;
    size_t broker_count;
    size_t active_count; /* of the brokers that take part */
    struct planned_broker *newcomer;
    uint32_t fair_count;
    struct topic_share *topics;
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

static void count_replicas(struct plan *plan)
{
    size_t total = 0;
    for (size_t i = 0; i < plan->partition_count; i++) {
        const struct planned_partition *partition = &plan->partitions[i];
        int32_t position = position_of(partition, plan->newcomer->id);
        struct topic_share *topic = &plan->topics[partition->topic];
        topic->replica_count += (uint32_t)partition->replica_count;
        topic->held_count += position >= 0;
        topic->first_count += position == 0;
        require(partition->replica_count <= PLANNED_REPLICAS_MAX);
        for (int32_t j = 0; j < partition->replica_count; j++) {
            struct planned_broker *broker = find(plan, partition->replicas[j]);
            if (broker != NULL && broker->takes_part) {
                broker->replica_count++;
                total++;
            }
        }
    }
    for (size_t i = 0; i < plan->broker_count; i++) {
        plan->active_count += plan->brokers[i].takes_part;
    }
    plan->fair_count = (uint32_t)(total / plan->active_count);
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

static bool may_take(const struct plan *plan, const struct planned_partition *partition,
                     int32_t position, const struct planned_broker *donor)
{
    if (position < 0 || partition->is_moving || partition->is_planned ||
        position_of(partition, plan->newcomer->id) >= 0) {
        return false;
    }
    /* The partition spans as many racks after the move if the donor's rack has another replica, or
     * the newcomer's rack has none yet. */
    return has_rack(plan, partition, position, donor->rack) ||
           !has_rack(plan, partition, position, plan->newcomer->rack);
}

/* Returns the fraction from which a topic's share is rounded up.  It differs between topics, or the
 * newcomer would get either all small topics or none. */
static double rounding_of(const struct plan *plan, uint32_t topic)
{
    return (double)((topic + (uint32_t)plan->newcomer->id) * GOLDEN_RATIO_32) / UINT32_MAX;
}

/* Returns the newcomer's share of the topic.  A replica in the wrong position for its share of the
 * leaders costs as much more as the shares grow while each broker gives one replica. */
static double cost_of_taking(const struct plan *plan, const struct planned_partition *partition,
                             int32_t position)
{
    const struct topic_share *topic = &plan->topics[partition->topic];
    double rounding = rounding_of(plan, partition->topic);
    double fair_first_count =
        (double)topic->replica_count / partition->replica_count / (double)plan->active_count;
    bool is_first_wanted = topic->first_count + rounding < fair_first_count;
    return (topic->held_count + rounding) / topic->replica_count +
           ((position == 0) != is_first_wanted ? 1.0 / plan->fair_count : 0);
}

/* Returns the best partition to take from the donor, or NULL. */
static struct planned_partition *choose(const struct plan *plan, const struct planned_broker *donor)
{
    struct planned_partition *best = NULL;
    double best_cost = 0;
    for (size_t i = 0; i < plan->partition_count; i++) {
        struct planned_partition *partition = &plan->partitions[i];
        int32_t position = position_of(partition, donor->id);
        if (!may_take(plan, partition, position, donor)) {
            continue;
        }
        double cost = cost_of_taking(plan, partition, position);
        if (best == NULL || cost < best_cost) {
            best = partition;
            best_cost = cost;
        }
    }
    return best;
}

static void take(struct plan *plan, struct planned_partition *partition,
                 struct planned_broker *donor)
{
    int32_t position = position_of(partition, donor->id);
    require(position >= 0 && donor->replica_count > plan->newcomer->replica_count + 1);
    partition->replicas[position] = plan->newcomer->id;
    partition->is_planned = true;
    donor->replica_count--;
    plan->newcomer->replica_count++;
    plan->topics[partition->topic].held_count++;
    plan->topics[partition->topic].first_count += position == 0;
}

/* Plans one move, from the broker with the most replicas that can give one.  The donor may fall
 * below the average, because other racks often can give nothing. */
static bool take_one(struct plan *plan)
{
    uint32_t bound = UINT32_MAX; /* brokers with this many replicas or more have none to give */
    for (;;) {
        struct planned_broker *donor = NULL;
        struct planned_partition *partition = NULL;
        for (size_t i = 0; i < plan->broker_count; i++) {
            struct planned_broker *broker = &plan->brokers[i];
            if (broker->replica_count < bound &&
                broker->replica_count > plan->newcomer->replica_count + 1 &&
                (donor == NULL || broker->replica_count > donor->replica_count)) {
                donor = broker;
            }
        }
        if (donor == NULL) {
            return false;
        }
        bound = donor->replica_count;
        for (size_t i = 0; i < plan->broker_count && partition == NULL; i++) {
            if (plan->brokers[i].replica_count == bound) {
                donor = &plan->brokers[i];
                partition = choose(plan, donor);
            }
        }
        if (partition != NULL) {
            take(plan, partition, donor);
            return true;
        }
    }
}

size_t replica_plan_add_broker(struct planned_partition *partitions, size_t partition_count,
                               struct planned_broker *brokers, size_t broker_count,
                               int32_t newcomer)
{
    struct plan plan = {.partitions = partitions,
                        .partition_count = partition_count,
                        .brokers = brokers,
                        .broker_count = broker_count};
    size_t planned = 0;
    for (size_t i = 0; i < broker_count; i++) {
        brokers[i].replica_count = 0;
    }
    uint32_t topic_count = 0;
    for (size_t i = 0; i < partition_count; i++) {
        topic_count = partitions[i].topic >= topic_count ? partitions[i].topic + 1 : topic_count;
    }
    plan.topics = memory_allocate_zeroed(topic_count * sizeof *plan.topics);
    plan.newcomer = find(&plan, newcomer);
    require(plan.newcomer != NULL && plan.newcomer->takes_part);
    count_replicas(&plan);
    while (plan.newcomer->replica_count < plan.fair_count && take_one(&plan)) {
        planned++;
    }
    memory_free(plan.topics);
    ensure(planned <= partition_count);
    return planned;
}

/* ---- The replication factor ---- */

/* Returns how little the broker suits the partition, apart from its replica at position. */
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
