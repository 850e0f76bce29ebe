/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_members.h -- decides which member of the controller group changes next, so that the
 * group follows the registered brokers.
 *
 *  - Every registered broker is a member, because it needs the metadata.  Founders that have not
 *    registered yet keep their votes.  No other broker is a member.
 *  - Up to three brokers all vote, of four brokers three, of more brokers five.  Leaving brokers do
 *    not count.  Learners that have the whole log become voters when that leads to an odd number.
 *  - A voter that lost its disk is removed, and comes back as a learner like any other broker.
 *  - No voter is added or removed when the resulting voters would have no majority that responds.
 *
 * Locality: any; pure.
 */
#ifndef BROKER_CONTROLLER_CONTROLLER_MEMBERS_H
#define BROKER_CONTROLLER_CONTROLLER_MEMBERS_H

#include "broker/controller/membership_step.h"
#include "cluster/cluster.h"

struct controller_members_step {
    uint32_t broker_id;
    enum member_role role; /* the broker's next role */
    bool is_transfer;      /* transfer the leadership to broker_id, because this leader has to go */
};

/* Decides the next step from the leader's view of the group.  lost is a voter that has lost its
 * disk, withdrawn a broker that must be no member while its replica is damaged; 0: none.  Returns
 * false when no member has to change, or none can change now. */
bool controller_members_next(const struct cluster_metadata *metadata,
                             const struct replica_group_view *view, uint32_t lost,
                             uint32_t withdrawn, struct controller_members_step *step);

/* Returns how many voters the group should have in a cluster of so many brokers. */
uint32_t controller_members_voters_wanted(uint32_t broker_count);

#endif
