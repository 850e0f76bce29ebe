/* SPDX-License-Identifier: Apache-2.0
 *
 * placer.h -- chooses the brokers that hold the replicas of new partitions.
 *
 * The choice depends only on the metadata and the offered brokers, so repeating a plan gives the
 * same result.  In descending order of weight, the placer puts replicas of a partition on different
 * brokers, uses as many racks as there are, spreads the topic evenly over brokers and their shards,
 * and evens out the brokers' totals.
 *
 * Locality: its owner.
 */
#ifndef CLUSTER_PLACER_H
#define CLUSTER_PLACER_H

#include "cluster/cluster.h"

struct placer;

/* Counts the replicas of the offered brokers.  Ignores brokers that are leaving or unknown.  topic:
 * the one that grows, or NULL. */
struct placer *placer_new(const struct cluster_metadata *metadata, const uint32_t *broker_ids,
                          size_t broker_id_count, const struct cluster_placement_hints *hints,
                          const struct cluster_topic *topic);
void placer_free(struct placer *placer);

/* Returns the number of offered brokers that can be chosen. */
uint32_t placer_broker_count(const struct placer *placer);

/* Returns the maximum number of replicas that a partition can have now.  When too few brokers or
 * racks are offered, brokers that are down take the last places and start their replicas when they
 * return.  A majority of every partition is on offered brokers, so that it can elect a leader at
 * once. */
uint32_t placer_replica_count_max(const struct placer *placer);

/* Chooses replica_count replicas for each of the count partitions, the preferred leader first.
 * replica_count must not exceed placer_replica_count_max(). */
void placer_choose(struct placer *placer, uint32_t replica_count,
                   struct cluster_assignment *partitions, uint32_t count);

/* Writes replica_count replicas for a partition of the placer's topic into target.  The partition
 * keeps those of its brokers that are not leaving, in their order.  The same limit holds, and
 * replica_count must not be below the number of kept brokers. */
void placer_resize(struct placer *placer, const struct cluster_partition *partition,
                   uint32_t replica_count, struct cluster_assignment *target);

#endif
