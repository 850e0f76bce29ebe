/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_members.c -- see controller_members.h.
 */
#include "broker/controller/controller_members.h"

#include "base/assert.h"

static bool stays(const struct cluster_metadata *metadata, uint32_t broker_id)
{
    const struct cluster_broker *broker = cluster_broker_find(metadata, broker_id);
    return broker != NULL && !broker->is_leaving;
}

/* Returns true for a voter that has not registered yet.  Brokers are unregistered only after they
 * lost their vote, so such a voter is a founder that is still starting.  Removed, the founder would
 * wait for a group that waits for it. */
static bool is_starting_founder(const struct cluster_metadata *metadata,
                                const struct replica_member_view *member)
{
    return member->is_voter && cluster_broker_find(metadata, member->node_id) == NULL;
}

uint32_t controller_members_voters_wanted(uint32_t broker_count)
{
    if (broker_count >= 5) {
        return 5;
    }
    return broker_count >= 3 ? 3 : broker_count;
}

/* Returns true when most voters respond: of the present ones without this broker (0: all of them),
 * and with one more voter, which responds, if with_another is set. */
static bool has_majority(const struct replica_group_view *view, uint32_t without, bool with_another)
{
    uint32_t voters = with_another ? 1 : 0;
    uint32_t active = voters;
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct replica_member_view *member = &view->members[i];
        if (member->is_voter && member->node_id != without) {
            voters++;
            active += member->is_active ? 1 : 0;
        }
    }
    return voters > 0 && active > voters / 2;
}

static bool step_to(struct controller_members_step *step, uint32_t broker_id, enum member_role role)
{
    *step = (struct controller_members_step){.broker_id = broker_id, .role = role};
    return true;
}

/* Returns true for a learner that has every committed entry and stays in the cluster. */
static bool is_promotable(const struct cluster_metadata *metadata,
                          const struct replica_group_view *view,
                          const struct replica_member_view *member)
{
    return !member->is_voter && member->is_active && member->match_index >= view->commit_index &&
           stays(metadata, member->node_id);
}

/* Removes a voter.  A leader that has to go transfers its leadership first.  Returns false when the
 * other voters have no majority that responds, or none that can lead. */
static bool remove_voter(const struct replica_group_view *view, uint32_t broker_id,
                         const struct cluster_metadata *metadata,
                         struct controller_members_step *step)
{
    if (!has_majority(view, broker_id, false)) {
        return false;
    }
    if (broker_id != view->leader) {
        return step_to(step, broker_id, MEMBER_NONE);
    }
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct replica_member_view *member = &view->members[i];
        if (member->is_voter && member->is_active && member->node_id != broker_id &&
            stays(metadata, member->node_id)) {
            step_to(step, member->node_id, MEMBER_VOTER);
            step->is_transfer = true;
            return true;
        }
    }
    return false;
}

/* Adds registered brokers as learners, and removes learners that are not registered any more. */
static bool follow_brokers(const struct cluster_metadata *metadata,
                           const struct replica_group_view *view, uint32_t withdrawn,
                           struct controller_members_step *step)
{
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct replica_member_view *member = &view->members[i];
        /* A running broker first has to learn from the log that it was unregistered. */
        bool has_heard = !member->is_active || member->match_index >= view->commit_index;
        if (!member->is_voter && cluster_broker_find(metadata, member->node_id) == NULL &&
            has_heard) {
            return step_to(step, member->node_id, MEMBER_NONE);
        }
    }
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        if (broker->id != withdrawn && member_role_of(view, broker->id, NULL) == MEMBER_NONE &&
            view->member_count < RAFT_MEMBERS_MAX) {
            return step_to(step, broker->id, MEMBER_LEARNER);
        }
    }
    return false;
}

/* A member, seen by how the number of voters can change. */
enum member_class {
    LEARNER,
    PROMOTABLE_LEARNER,
    STARTING_FOUNDER, /* a voter that is not registered yet, and keeps its vote */
    STAYING_VOTER,
    LEAVING_VOTER, /* its broker leaves the cluster */
};

static enum member_class class_of(const struct cluster_metadata *metadata,
                                  const struct replica_group_view *view,
                                  const struct replica_member_view *member)
{
    if (!member->is_voter) {
        return is_promotable(metadata, view, member) ? PROMOTABLE_LEARNER : LEARNER;
    }
    if (is_starting_founder(metadata, member)) {
        return STARTING_FOUNDER;
    }
    return stays(metadata, member->node_id) ? STAYING_VOTER : LEAVING_VOTER;
}

struct census {
    uint32_t wanted; /* voters that the group should have */
    uint32_t voters; /* without those that leave */
    uint32_t promotable;
    uint32_t starting_founders;
    uint32_t first_promotable; /* broker id, as are the next two; 0: none */
    uint32_t leaving_voter;
    uint32_t spare_voter; /* the voter to remove if there are too many; never the leader */
    bool is_spare_active;
};

static void count(struct census *census, const struct replica_group_view *view,
                  const struct replica_member_view *member, enum member_class class)
{
    switch (class) {
    case LEARNER:
        break;
    case PROMOTABLE_LEARNER:
        census->first_promotable =
            census->promotable++ == 0 ? member->node_id : census->first_promotable;
        break;
    case STARTING_FOUNDER:
        census->voters++;
        census->starting_founders++;
        break;
    case STAYING_VOTER:
        census->voters++;
        /* The group rather does without a voter that does not respond. */
        if (member->node_id != view->leader &&
            (census->spare_voter == 0 || census->is_spare_active || !member->is_active)) {
            census->spare_voter = member->node_id;
            census->is_spare_active = member->is_active;
        }
        break;
    case LEAVING_VOTER:
        census->leaving_voter = member->node_id;
        break;
    }
}

static struct census take_census(const struct cluster_metadata *metadata,
                                 const struct replica_group_view *view)
{
    struct census census = {0};
    for (uint32_t i = 0; i < view->member_count; i++) {
        const struct replica_member_view *member = &view->members[i];
        count(&census, view, member, class_of(metadata, view, member));
    }
    uint32_t staying = census.starting_founders;
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        staying += broker->is_leaving ? 0 : 1;
    }
    census.wanted = controller_members_voters_wanted(staying);
    return census;
}

/* Promotes or removes one voter to reach the wanted number. */
static bool follow_votes(const struct cluster_metadata *metadata,
                         const struct replica_group_view *view,
                         struct controller_members_step *step)
{
    struct census census = take_census(metadata, view);
    if (census.voters < census.wanted && census.promotable > 0) {
        /* An even number of voters may only be a step on the way to the wanted number. */
        bool gets_there = census.voters + census.promotable >= census.wanted;
        bool is_odd = (census.voters + 1) % 2 == 1;
        if ((gets_there || is_odd) && has_majority(view, 0, true)) {
            return step_to(step, census.first_promotable, MEMBER_VOTER);
        }
    }
    if (census.leaving_voter != 0) {
        return remove_voter(view, census.leaving_voter, metadata, step);
    }
    if (census.voters > census.wanted && census.spare_voter != 0) {
        return remove_voter(view, census.spare_voter, metadata, step);
    }
    return false;
}

bool controller_members_next(const struct cluster_metadata *metadata,
                             const struct replica_group_view *view, uint32_t lost,
                             uint32_t withdrawn, struct controller_members_step *step)
{
    require(view->leader != 0);
    enum member_role role = withdrawn != 0 && withdrawn != view->leader
                                ? member_role_of(view, withdrawn, NULL)
                                : MEMBER_NONE;
    if (role == MEMBER_VOTER) {
        return remove_voter(view, withdrawn, metadata, step);
    }
    if (role == MEMBER_LEARNER) {
        return step_to(step, withdrawn, MEMBER_NONE);
    }
    if (lost != 0 && lost != view->leader && member_role_of(view, lost, NULL) == MEMBER_VOTER) {
        return remove_voter(view, lost, metadata, step);
    }
    return follow_brokers(metadata, view, withdrawn, step) || follow_votes(metadata, view, step);
}
