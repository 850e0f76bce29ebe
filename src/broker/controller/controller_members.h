/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_members.h -- decides which member of the controller group changes next, so that the
 * group follows the registered brokers.
 *
 *  - Every registered broker is a member while there is room; the others are observers.  Founders
 * that have not registered yet keep their votes.  No other broker is a member.
 *  - Up to three brokers all vote, of four brokers three, of more brokers five.  Leaving brokers do
 *    not count.  Learners that have the whole log become voters when that leads to an odd number.
 *    An even number of voters would tolerate no further failure.
 *  - The voters are spread over racks.  Three vote if that makes them survive any rack, and five
 * would not.
 *  - A voter that leaves, stays down or is in a crowded rack is replaced: the new one is promoted
 *    first.  A leaving voter waits for a successor that lags, but not for one that is down.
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

enum controller_standing {
    CONTROLLER_STANDING_LIVE,
    CONTROLLER_STANDING_DOWN,
    CONTROLLER_STANDING_DEAD
};

/* The leader's knowledge beyond the metadata and the group. */
struct controller_members_news {
    uint32_t lost;      /* a voter that has lost its disk; 0: none */
    uint32_t withdrawn; /* a broker that must be no member while its replica is damaged; 0: none */
    enum controller_standing (*standing_of)(const void *context, uint32_t broker_id);
    const void *context;
};

/* Decides the next step from the leader's view of the group.  Returns false when no member has to
 * change, or none can change now. */
bool controller_members_next(const struct cluster_metadata *metadata,
                             const struct replica_group_view *view,
                             const struct controller_members_news *news,
                             struct controller_members_step *step);

/* Returns how many voters the group should have, with so many founders that are not registered yet.
 */
uint32_t controller_members_voters_wanted(const struct cluster_metadata *metadata,
                                          uint32_t starting_founders);
/* Returns true when a vote for this broker leaves its rack a minority of the wanted voters, or when
 * the racks allow no such thing. */
bool controller_members_rack_has_room(const struct cluster_metadata *metadata,
                                      const uint32_t *voters, uint32_t voter_count, uint32_t wanted,
                                      uint32_t broker_id);

#endif
