/* SPDX-License-Identifier: Apache-2.0
 *
 * in_sync.h -- which replicas of a group are in sync: they have a vote, and they have caught up
 * with the leader.
 *
 * Only the leader knows.  The broker asks it about groups in which something has happened: no
 * replica falls behind in a quiesced group.
 *
 * Locality: the shard of the group.
 */
#ifndef REPLICA_IN_SYNC_H
#define REPLICA_IN_SYNC_H

#include "raft/membership.h"

#include <stdint.h>

struct replica_group;
struct replica_manager;

/* A follower that has not caught up for this time is no longer in sync, like Kafka's
 * replica.lag.time.max.ms. */
#define REPLICA_LAG_NS_MAX 30000000000ull

/* Returns a group that this broker leads and that changed since it was last returned, or NULL. */
struct replica_group *replica_take_changed(struct replica_manager *manager);

/* Fills in_sync (RAFT_MEMBERS_MAX elements) with the ids of the replicas in sync, ascending.
 * Returns their number, or 0 when this broker does not lead the group.  A replica that is in
 * `before`, the previous result, may lag a little; any other must have caught up just now. */
uint32_t replica_in_sync(const struct replica_group *group, const uint32_t *before,
                         uint32_t before_count, uint32_t *in_sync);

/* Returns the last index that the leader takes a follower to have, or 0 on any other replica.  The
 * result is an estimate until the follower has acknowledged an entry in this term. */
uint64_t replica_follower_index(const struct replica_group *group, uint32_t node_id);

#endif
