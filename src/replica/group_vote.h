/* SPDX-License-Identifier: Apache-2.0
 *
 * group_vote.h -- facts about a group, for passes over all groups: a whole view of each
 * would cost several times as much.
 *
 * Locality: the shard of the group.
 */
#ifndef REPLICA_GROUP_VOTE_H
#define REPLICA_GROUP_VOTE_H

#include "replica/replica.h"

/* Returns true when the newest membership makes this replica a voter, and it has joined. */
bool replica_group_is_voter(const struct replica_group *group);
/* Returns true when the newest membership names this replica as the only voter. */
bool replica_group_is_only_voter(const struct replica_group *group);
/* Returns false while a power cut could undo the promotion of this voter. */
bool replica_group_vote_is_durable(const struct replica_group *group);
/* Returns true when this replica gets its vote only from a leader: it began without its log, or it
 * is in doubt and its log names other voters. */
bool replica_group_needs_readmission(const struct replica_group *group);
bool replica_group_knows_leader(const struct replica_group *group);
/* Returns the id of the next group that has run here before this start, but whose directory was not
 * found; 0 at the end.  Begin with position 0. */
uint64_t replica_next_unopened(struct replica_manager *manager, size_t *position);
/* Returns true when the log here is durable up to an entry of the present term.  A new leader
 * counts followers as in sync before it knows that. */
bool replica_group_has_reached_term(const struct replica_group *group);

#endif
