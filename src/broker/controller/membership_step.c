/* SPDX-License-Identifier: Apache-2.0
 *
 * membership_step.c -- see membership_step.h.
 */
#include "broker/controller/membership_step.h"

#include "base/trace.h"
#include "broker/state/broker_shard.h"
#include "replica/recovery.h"

#include <inttypes.h>
#include <string.h>

/* As for a replica that joins those in sync.  Under load some entries are always on their way. */
#define CAUGHT_UP_NS 1000000000ULL

enum member_role member_role_of(const struct replica_group_view *view, uint32_t broker_id,
                                const struct replica_member_view **member)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        if (view->members[i].node_id == broker_id) {
            if (member != NULL) {
                *member = &view->members[i];
            }
            return view->members[i].is_voter ? MEMBER_VOTER : MEMBER_LEARNER;
        }
    }
    if (member != NULL) {
        *member = NULL;
    }
    return MEMBER_NONE;
}

bool member_is_caught_up(const struct replica_group_view *view,
                         const struct replica_member_view *member)
{
    return member->is_active &&
           (member->match_index >= view->commit_index || member->caught_up_ns_ago <= CAUGHT_UP_NS);
}

bool member_has_lost_vote(const struct replica_group *group, uint32_t broker_id)
{
    return replica_group_is_voteless(group, broker_id);
}

static void insert(uint32_t *ids, uint32_t *count, uint32_t id)
{
    uint32_t at = (*count)++;
    while (at > 0 && ids[at - 1] > id) {
        ids[at] = ids[at - 1];
        at--;
    }
    ids[at] = id;
}

static void insert_as(struct raft_membership *members, uint32_t broker_id, enum member_role role)
{
    if (role == MEMBER_VOTER) {
        insert(members->voters, &members->voter_count, broker_id);
    } else if (role == MEMBER_LEARNER) {
        insert(members->learners, &members->learner_count, broker_id);
    }
}

bool membership_step(const struct replica_group_view *view, uint32_t broker_id,
                     enum member_role role, uint32_t version, struct raft_membership *members)
{
    bool is_new = member_role_of(view, broker_id, NULL) == MEMBER_NONE;
    memset(members, 0, sizeof *members);
    if (is_new && role != MEMBER_NONE && view->member_count == RAFT_MEMBERS_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct replica_member_view *member = &view->members[i];
        if (member->node_id != broker_id) {
            insert_as(members, member->node_id, member->is_voter ? MEMBER_VOTER : MEMBER_LEARNER);
        }
    }
    insert_as(members, broker_id, role);
    members->version = version;
    return members->voter_count > 0;
}

enum replica_result membership_propose_step(struct replica_group *group,
                                            const struct replica_group_view *view,
                                            uint32_t broker_id, enum member_role role,
                                            uint32_t version)
{
    static const char *const becomes[] = {"is removed from", "becomes a learner of",
                                          "becomes a voter of"};
    struct raft_membership members;
    if (!membership_step(view, broker_id, role, version, &members)) {
        return REPLICA_BAD_REQUEST;
    }
    enum replica_result result = replica_propose_membership(group, &members);
    if (result != REPLICA_OK) {
        trace_debug("Broker %" PRIu32 " does not yet change its role in group %" PRIu64 ": %s",
                    broker_id, view->raft_group_id, replica_result_text(result));
    } else if (role != member_role_of(view, broker_id, NULL)) {
        trace_info("Broker %" PRIu32 " %s group %" PRIu64, broker_id, becomes[role],
                   view->raft_group_id);
    }
    return result;
}
