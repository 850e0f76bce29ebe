/* SPDX-License-Identifier: Apache-2.0
 *
 * vote_census.h -- counts the replicas of this broker that should vote and cannot yet.
 *
 * A replica that starts empty has no vote before its leader has filled it.  For example, broker 3
 * returns with a new disk and 100 empty replicas.  Each of these groups now has only two votes, and
 * would lose its majority if an operator replaced the disk of broker 2 too.  The census counts 100
 * replicas as `filling`, and broker 3 is not ready until the count is 0.
 *
 * A replica that a reassignment is adding does not count, because its group has not depended on it
 * yet.  Two empty replicas in a reassignment do count: one that was assigned before this process
 * started, because it may have had a vote on the lost disk, and one that is being removed, because
 * it had a vote and nobody fills it again.
 *
 * A replica with a vote is `behind` from the start of the process until its leader first counts it
 * as in sync.  Later lag does not count, or a load balancer would drop a broker that serves
 * clients.
 *
 * Locality: the shard whose replicas are counted.
 */
#ifndef BROKER_FITNESS_VOTE_CENSUS_H
#define BROKER_FITNESS_VOTE_CENSUS_H

#include "base/arena.h"
#include "base/map.h"
#include "cluster/cluster.h"
#include "replica/replica.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct broker_shard;

struct vote_census {
    uint32_t replicas; /* replicas that should vote, with that of the controller group */
    /* Replicas without a vote: */
    uint32_t closed;  /* their logs are being opened or cannot be read */
    uint32_t filling; /* they started empty and are being filled */
    uint32_t unheard; /* they have not heard from their leader yet */
    /* Replicas with a vote that have not been in sync since this process started. */
    uint32_t behind;
    /* The first partition among all these; topic "": none. */
    char topic[CLUSTER_TOPIC_NAME_BYTES_MAX + 1];
    uint32_t partition;
    /* Replicas that need a leader while no other broker has one: waiting does not help. */
    uint32_t lost;
    char lost_topic[CLUSTER_TOPIC_NAME_BYTES_MAX + 1]; /* the first partition; "": none */
    uint32_t lost_partition;
    uint32_t leaderless; /* partitions whose leader this broker does not know */
};

/* The metadata of a shard when this process loaded it; zeroed until then. */
struct vote_census_start {
    uint64_t first_new_group_id; /* newer partitions do not count while they start */
    /* Groups whose replica here has not been in sync since.  The value is the deadline of the
     * group's election, or 0 while it has a leader. */
    struct map behind;
    struct arena deadlines;
    struct map moving; /* groups in which a reassignment added or removed a replica here */
};

void vote_census_begin(struct vote_census_start *start, const struct broker_shard *shard);
/* Adds the replicas of this shard, whose metadata must be loaded. */
void vote_census_add(struct vote_census *census, const struct broker_shard *shard,
                     struct vote_census_start *start);
/* Returns true when an empty replica that a reassignment adds or removes, at this position, counts
 * as missing.  was_there: the replica existed before this process started. */
bool vote_census_awaits_move(const struct cluster_partition *partition, uint32_t position,
                             bool was_there);
/* Returns true when the broker should get a vote in the controller group: the other voters are too
 * few, and one more makes a number that may last (controller_members.h).  view is that of the
 * controller group; is_joining: the broker's replica started empty. */
bool vote_census_awaits_controller(const struct cluster_metadata *metadata,
                                   const struct replica_group_view *view, uint32_t broker_id,
                                   bool is_joining);
/* Returns the number of replicas without a vote. */
uint32_t vote_census_without(const struct vote_census *census);
/* Writes the missing votes, or else the lag, as a text for operators; "" when there is neither. */
void vote_census_text(const struct vote_census *census, char *text, size_t size);

#endif
