/* SPDX-License-Identifier: Apache-2.0
 *
 * controller_members.c -- see controller_members.h.
 */
#include "broker/controller/controller_members.h"

#include "base/array.h"
#include "base/assert.h"
#include "cluster/racks.h"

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

uint32_t controller_members_voters_wanted(const struct cluster_metadata *metadata,
                                          uint32_t starting_founders)
{
    uint32_t staying = starting_founders;
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(metadata, &position)) != NULL) {
        staying += broker->is_leaving ? 0 : 1;
    }
    if (staying >= 5 && (starting_founders > 0 || cluster_racks_can_spread(metadata, 5) ||
                         !cluster_racks_can_spread(metadata, 3))) {
        return 5;
    }
    return staying >= 3 ? 3 : staying;
}

bool controller_members_rack_has_room(const struct cluster_metadata *metadata,
                                      const uint32_t *voters, uint32_t voter_count, uint32_t wanted,
                                      uint32_t broker_id)
{
    return 2 * (cluster_count_in_rack(metadata, voters, voter_count, broker_id) + 1) < wanted ||
           !cluster_racks_can_spread(metadata, wanted);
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
                           uint32_t newcomer, struct controller_members_step *step)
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
    if (newcomer != 0 && view->member_count < RAFT_MEMBERS_MAX) {
        return step_to(step, newcomer, MEMBER_LEARNER);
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

/* ---- Votes ---- */

struct census {
    const struct cluster_metadata *metadata;
    const struct replica_group_view *view;
    const struct controller_members_news *news;
    uint32_t wanted;                   /* voters that the group should have */
    uint32_t voters[RAFT_MEMBERS_MAX]; /* without those that leave or stay down */
    uint32_t voter_count;
    uint32_t dead_count;
    uint32_t dead_voter; /* broker id, as are the next two; 0: none */
    uint32_t leaving_voter;
    uint32_t spare_voter; /* the one to remove if there are too many */
};

static enum controller_standing standing_of(const struct census *census, uint32_t broker_id)
{
    return census->news->standing_of(census->news->context, broker_id);
}

static uint32_t voters_beside(const struct census *census, uint32_t broker_id)
{
    return cluster_count_in_rack(census->metadata, census->voters, census->voter_count, broker_id);
}

/* The spare voter is in the most crowded rack, and never the leader.  The group rather does without
 * one that does not respond. */
static uint32_t find_spare(const struct census *census)
{
    uint32_t spare = 0;
    uint32_t highest = 0;
    for (uint32_t i = 0; i < census->voter_count; i++) {
        const struct replica_member_view *member = NULL;
        uint32_t id = census->voters[i];
        (void)member_role_of(census->view, id, &member);
        uint32_t score = 2 * voters_beside(census, id) + !member->is_active;
        if (id != census->view->leader && stays(census->metadata, id) && score >= highest) {
            spare = id;
            highest = score;
        }
    }
    return spare;
}

static void take_census(struct census *census)
{
    uint32_t starting_founders = 0;
    for (uint32_t i = 0; i < census->view->member_count; i++) {
        const struct replica_member_view *member = &census->view->members[i];
        bool is_starting = is_starting_founder(census->metadata, member);
        starting_founders += is_starting;
        if (!member->is_voter) {
            continue;
        }
        if (!is_starting && !stays(census->metadata, member->node_id)) {
            census->leaving_voter = member->node_id;
        } else if (!is_starting &&
                   standing_of(census, member->node_id) == CONTROLLER_STANDING_DEAD) {
            census->dead_voter = member->node_id;
            census->dead_count++;
        } else {
            census->voters[census->voter_count++] = member->node_id;
        }
    }
    census->wanted = controller_members_voters_wanted(census->metadata, starting_founders);
    census->spare_voter = find_spare(census);
}

/* Returns the best broker for a further vote, or 0: in the emptiest rack, and rather a learner than
 * an observer. */
static uint32_t find_candidate(const struct census *census)
{
    uint32_t best = 0;
    uint32_t lowest = UINT32_MAX;
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(census->metadata, &position)) != NULL) {
        const struct replica_member_view *member = NULL;
        enum member_role role = member_role_of(census->view, broker->id, &member);
        if (role == MEMBER_VOTER || broker->is_leaving || broker->id == census->news->withdrawn ||
            standing_of(census, broker->id) != CONTROLLER_STANDING_LIVE ||
            array_has_id(census->voters, census->voter_count, broker->id)) {
            continue;
        }
        uint32_t steps_left =
            member == NULL ? 2 : !is_promotable(census->metadata, census->view, member);
        uint32_t score = 3 * voters_beside(census, broker->id) + steps_left;
        best = score < lowest ? broker->id : best;
        lowest = score < lowest ? score : lowest;
    }
    /* A group that the loss of any voter would stop has nothing to lose by a crowded rack. */
    bool lacks_reserve = census->dead_count > 0 && census->voter_count <= census->dead_count + 1;
    bool is_welcome =
        best != 0 && (lacks_reserve ||
                      controller_members_rack_has_room(census->metadata, census->voters,
                                                       census->voter_count, census->wanted, best));
    return is_welcome ? best : 0;
}

/* Returns the broker that is to get a vote next, or 0.  Two promotions that belong together begin
 * only when the second learner has caught up; looks_ahead assumes that it has. */
static uint32_t choose_voter(const struct census *census, bool looks_ahead)
{
    uint32_t all = census->voter_count + census->dead_count;
    uint32_t candidate = all <= census->wanted ? find_candidate(census) : 0;
    if (candidate == 0) {
        return 0;
    }
    if (all == census->wanted) {
        bool relieves_rack =
            voters_beside(census, candidate) + 1 < voters_beside(census, census->spare_voter);
        return census->dead_count > 0 || relieves_rack ? candidate : 0;
    }
    if ((all + 1) % 2 == 1 || all + 1 == census->wanted) {
        return candidate;
    }
    /* An even number of voters may only be a step on the way to an odd one. */
    struct census after = *census;
    after.voters[after.voter_count++] = candidate;
    uint32_t second = find_candidate(&after);
    const struct replica_member_view *learner = NULL;
    bool follows = second != 0 &&
                   (looks_ahead || member_role_of(census->view, second, &learner) == MEMBER_NONE ||
                    is_promotable(census->metadata, census->view, learner));
    return follows ? candidate : 0;
}

/* Removes a learner, so that an observer can take its place. */
static bool make_room(const struct replica_group_view *view, struct controller_members_step *step)
{
    const struct replica_member_view *last = &view->members[view->member_count - 1];
    return !last->is_voter && step_to(step, last->node_id, MEMBER_NONE);
}

/* Promotes or removes one voter. */
static bool follow_votes(const struct census *census, uint32_t chosen,
                         struct controller_members_step *step)
{
    const struct cluster_metadata *metadata = census->metadata;
    const struct replica_group_view *view = census->view;
    const struct replica_member_view *member = NULL;
    if (chosen != 0 && member_role_of(view, chosen, &member) == MEMBER_NONE) {
        return make_room(view, step);
    }
    if (member != NULL && is_promotable(metadata, view, member) && has_majority(view, 0, true)) {
        return step_to(step, chosen, MEMBER_VOTER);
    }
    if (census->leaving_voter != 0) {
        /* A successor often lacks just the newest entry, such as the order to leave.  Without the
         * leaving voter, a group of three would survive no failure until that promotion. */
        bool awaits_successor =
            census->voter_count < census->wanted && choose_voter(census, true) != 0;
        return !awaits_successor && remove_voter(view, census->leaving_voter, metadata, step);
    }
    uint32_t spare = census->dead_voter != 0 ? census->dead_voter : census->spare_voter;
    return census->voter_count + census->dead_count > census->wanted && spare != 0 &&
           remove_voter(view, spare, metadata, step);
}

bool controller_members_next(const struct cluster_metadata *metadata,
                             const struct replica_group_view *view,
                             const struct controller_members_news *news,
                             struct controller_members_step *step)
{
    uint32_t lost = news->lost;
    uint32_t withdrawn = news->withdrawn;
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
    struct census census = {.metadata = metadata, .view = view, .news = news};
    take_census(&census);
    uint32_t chosen = choose_voter(&census, false);
    uint32_t newcomer = member_role_of(view, chosen, NULL) == MEMBER_NONE ? chosen : 0;
    return follow_brokers(metadata, view, withdrawn, newcomer, step) ||
           follow_votes(&census, chosen, step);
}
