/* SPDX-License-Identifier: Apache-2.0
 *
 * reassignment.h -- completes the reassignment of a partition's replicas, on the group's leader.
 *
 * The new replicas start and become voters by themselves (reconciler.h, readmission.h).  When all
 * wanted replicas are voters, the leader removes the other members.  A leader that has to go
 * transfers its leadership first.  Then the leader reports to the controller leader, which records
 * the reassignment as complete.
 *
 * Each pass compares the committed metadata with the group's membership and remembers nothing, so a
 * new leader continues where the last one stopped.
 *
 * Locality: the shard of the group.
 */
#ifndef BROKER_RECONCILE_REASSIGNMENT_H
#define BROKER_RECONCILE_REASSIGNMENT_H

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

/* Takes one step for every group that this shard leads.  Returns true when some partition here is
 * being reassigned, so that another pass is due soon. */
bool reassignment_pass(struct broker_shard *shard);

/* Records a reassignment as complete, on shard 0 of the controller leader.  The group's leader has
 * reported that the members are those of this version. */
void reassignment_record_completion(struct broker_shard *shard, uint64_t raft_group_id,
                                    uint32_t assignment_version);

#endif
