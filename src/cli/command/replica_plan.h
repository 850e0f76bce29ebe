/* SPDX-License-Identifier: Apache-2.0
 *
 * replica_plan.h -- plans which replicas move to a broker that was added, and where a partition
 * gains or loses replicas.
 *
 * The plan for a new broker never puts two replicas of a partition on one broker, never lets a
 * partition span fewer racks than before, and never takes a broker below the average.  So a second
 * plan after the moves is empty.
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
    bool takes_part;        /* live and not leaving: gives and receives replicas */
    const char *rack;       /* "" for none; belongs to the caller */
    uint32_t replica_count; /* set by replica_plan_add_broker() */
};

struct planned_partition {
    uint32_t topic;                         /* partitions of one topic have the same number */
    int32_t replicas[PLANNED_REPLICAS_MAX]; /* in the order of preference */
    int32_t replica_count;
    bool is_moving;  /* a move is under way, to these replicas: no other one is planned */
    bool is_planned; /* set by replica_plan_add_broker(): replicas are the wanted ones */
};

/* Plans moves to the newcomer, which is one of the brokers and takes part, until it holds the
 * average number of replicas, rounded down, or no broker can give more.  Takes topics and
 * preferred leaders in proportion.  Returns how many partitions will move. */
size_t replica_plan_add_broker(struct planned_partition *partitions, size_t partition_count,
                               struct planned_broker *brokers, size_t broker_count,
                               int32_t newcomer);

/* Gives a partition factor replicas, and moves none.  New ones go to further racks first, and then
 * to the brokers with the fewest.  Replicas on brokers that are not listed go first, and the
 * preferred leader last.  All brokers take part, and must be at least factor if the partition
 * grows. Follows and updates their replica_count. */
void replica_plan_resize(struct planned_partition *partition, int32_t factor,
                         struct planned_broker *brokers, size_t broker_count);

#endif
