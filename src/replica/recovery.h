/* SPDX-License-Identifier: Apache-2.0
 *
 * recovery.h -- lets a group continue after most of its voters are lost for good, when an operator
 * says so (raft/recovery.c).
 *
 * Locality: the shard of the group.
 */
#ifndef REPLICA_RECOVERY_H
#define REPLICA_RECOVERY_H

#include "replica/replica.h"

/* Removes brokers that have lost their data for good, if the remaining voters are no majority.
 * with_effect = false only checks whether that is possible.  Returns REPLICA_OK when the recovery
 * starts; it succeeds when all remaining voters agree.  Returns REPLICA_BUSY when the group has a
 * leader, REPLICA_BAD_REQUEST when a majority remains, and REPLICA_NOT_READY when this replica has
 * no vote.  Must not be called from inside an applier. */
enum replica_result replica_group_recover(struct replica_group *group, const uint32_t *lost,
                                          uint32_t lost_count, bool with_effect);
/* Lets a group in which too few replicas may vote go on from its most up-to-date log, once all
 * members but the lost ones have this order too (raft/comparison.c).  lost_count may be 0.  Returns
 * as replica_group_recover() does, but REPLICA_OK for every group without a leader, and
 * REPLICA_NOT_READY when this replica knows no members or is among the lost. */
enum replica_result replica_group_recover_from_newest(struct replica_group *group,
                                                      const uint32_t *lost, uint32_t lost_count,
                                                      bool with_effect);
/* Returns true while a recovery runs. */
bool replica_group_is_recovering(const struct replica_group *group);
/* Returns true when a recovery may have lost committed records, and the log has got no record
 * since. The answer comes from the log, so it outlasts restarts and elections. */
bool replica_group_ends_with_recovery(const struct replica_group *group);
/* Returns true when the broker is a voter of the group but has reported that its vote was lost with
 * its disk. */
bool replica_group_is_voteless(const struct replica_group *group, uint32_t broker_id);
/* Returns true when so many voters have lost their vote that the group cannot commit. */
bool replica_group_lacks_votes(const struct replica_group *group);

/* Returns true while any group is starting, because such groups cannot take a recovery yet. */
bool replica_manager_is_starting_groups(const struct replica_manager *manager);

#endif
