/* SPDX-License-Identifier: Apache-2.0
 *
 * membership_step.h -- changes one member of a Raft group.
 *
 * Raft changes its members one at a time.  So every leader compares the wanted members with the
 * present ones, takes one step, and compares again when that step is committed.  The deciding code
 * differs: see readmission.h, reassignment.h, repair.h and controller_members.h.
 *
 * Locality: the shard of the group.
 */
#ifndef BROKER_CONTROLLER_MEMBERSHIP_STEP_H
#define BROKER_CONTROLLER_MEMBERSHIP_STEP_H

#include "replica/replica.h"

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;

enum member_role { MEMBER_NONE, MEMBER_LEARNER, MEMBER_VOTER };

/* Returns the broker's role in the group.  Sets *member, unless member is NULL, to the view of this
 * member, or to NULL when the broker is none. */
enum member_role member_role_of(const struct replica_group_view *view, uint32_t broker_id,
                                const struct replica_member_view **member);

/* Returns true when the member responds and has all committed entries, or had the whole log a
 * moment ago.  As a voter such a member does not delay commits. */
bool member_is_caught_up(const struct replica_group_view *view,
                         const struct replica_member_view *member);

/* Returns true when the Raft responses of a voter confirm its ReadmitReplica.  The request alone
 * may be late, and would then remove a replica that has got its vote since. */
bool member_has_lost_vote(const struct replica_group *group, uint32_t broker_id);

/* Computes the next membership: the present members, with this role for this one broker.  version
 * numbers the decision that the membership follows (docs/internals/design/reassignment.md). Returns
 * false when no voter would be left, or when the group is full. */
bool membership_step(const struct replica_group_view *view, uint32_t broker_id,
                     enum member_role role, uint32_t version, struct raft_membership *members);

/* Proposes the next membership to the group, which this broker leads.  Returns why that is not
 * possible now; the caller tries again later. */
enum replica_result membership_propose_step(struct replica_group *group,
                                            const struct replica_group_view *view,
                                            uint32_t broker_id, enum member_role role,
                                            uint32_t version);

#endif
