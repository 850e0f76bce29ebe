/* SPDX-License-Identifier: Apache-2.0
 *
 * group_state.c -- the states of a group: a table of allowed successors, and the one function that
 * changes the state.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "replica/group_vote.h"
#include "replica/manager.h"

#include <string.h>

_Static_assert(sizeof(struct replica_group) <= 1024, "a thousand groups are a megabyte");

static const char *const state_names[GROUP_STATES] = {
#define STATE_TEXT(name, text) [name] = text,
    REPLICA_GROUP_STATES(STATE_TEXT)
#undef STATE_TEXT
};

#define TO(state) (1u << (state))

static const uint32_t successors[GROUP_STATES] = {
    [GROUP_STARTING] =
        TO(GROUP_RUNNING) | TO(GROUP_FAILED) | TO(GROUP_STOPPING) | TO(GROUP_DELETING),
    [GROUP_RUNNING] = TO(GROUP_FAILED) | TO(GROUP_STOPPING) | TO(GROUP_DELETING),
    [GROUP_FAILED] = TO(GROUP_STOPPING) | TO(GROUP_DELETING),
    [GROUP_STOPPING] = TO(GROUP_GONE) | TO(GROUP_DELETING),
    [GROUP_DELETING] = TO(GROUP_GONE),
    [GROUP_GONE] = 0,
};

const char *replica_group_state_name(enum replica_group_state state)
{
    require(state < GROUP_STATES);
    return state_names[state];
}

static void count(struct replica_group *group, enum replica_group_state from,
                  enum replica_group_state to)
{
    struct replica_stats *stats = &group->manager->stats;
    counter_add(&stats->groups_running,
                (uint64_t)(to == GROUP_RUNNING) - (uint64_t)(from == GROUP_RUNNING));
    counter_add(&stats->groups_failed,
                (uint64_t)(to == GROUP_FAILED) - (uint64_t)(from == GROUP_FAILED));
    counter_add(&stats->groups_damaged, -(uint64_t)(group->is_damaged && from == GROUP_RUNNING));
    bool is_leaderless = to == GROUP_RUNNING;
    counter_add(&stats->groups_leaderless,
                (uint64_t)is_leaderless - (uint64_t)group->is_leaderless);
    group->is_leaderless = is_leaderless;
}

void replica_group_move(struct replica_group *group, enum replica_group_state state)
{
    enum replica_group_state from = group->state;
    require(state < GROUP_STATES);
    require((successors[from] & TO(state)) != 0);
    require(state != GROUP_RUNNING || (group->raft != NULL && group->log != NULL));
    trace_debug("group %llu: %s -> %s", (unsigned long long)group->id, state_names[from],
                state_names[state]);
    group->state = state;
    count(group, from, state);
}

struct replica_group *replica_group_new(struct replica_manager *manager, uint64_t raft_group_id,
                                        struct applier *applier)
{
    require(raft_group_id != 0 && map_get(&manager->groups, raft_group_id) == NULL);
    struct replica_group *group = memory_allocate_zeroed(sizeof *group);
    group->id = raft_group_id;
    group->manager = manager;
    group->applier = applier;
    group->applier_type = applier != NULL ? applier->type : NULL;
    group->state = GROUP_STARTING;
    list_init(&group->stop_waiters);
    list_init(&group->barriers);
    list_init(&group->transfers);
    list_node_init(&group->dirty_node);
    list_node_init(&group->room_node);
    list_node_init(&group->apply_node);
    list_node_init(&group->due_node);
    list_node_init(&group->close_node);
    map_put(&manager->groups, raft_group_id, group);
    return group;
}

void replica_group_free(struct replica_group *group)
{
    require(group->state == GROUP_GONE && group->holds == 0);
    require(list_is_empty(&group->stop_waiters) && list_is_empty(&group->barriers));
    ensure(!list_is_linked(&group->dirty_node) && !list_is_linked(&group->due_node));
    ensure(group->raft == NULL && group->log == NULL && group->install == NULL);
    ensure(!list_is_linked(&group->apply_node) && !list_is_linked(&group->close_node));
    ensure(list_is_empty(&group->transfers));
    ensure(map_get(&group->manager->groups, group->id) == group);
    memory_free(group->successor);
    map_take(&group->manager->groups, group->id);
    memory_free(group);
}

bool replica_group_is_voter(const struct replica_group *group)
{
    return !group->is_joining && raft_membership_has_voter(raft_membership(group->raft),
                                                           group->manager->options.broker_id);
}

bool replica_group_has_reached_term(const struct replica_group *group)
{
    uint64_t term = 0;
    return raft_term_at(group->raft, raft_saved_index(group->raft), &term) &&
           term == raft_term(group->raft);
}

bool replica_group_vote_is_durable(const struct replica_group *group)
{
    return raft_membership_index(group->raft) <= raft_saved_index(group->raft) ||
           raft_membership_has_voter(&group->membership, group->manager->options.broker_id);
}

bool replica_group_is_only_voter(const struct replica_group *group)
{
    const struct raft_membership *membership = raft_membership(group->raft);
    return membership->voter_count == 1 &&
           raft_membership_has_voter(membership, group->manager->options.broker_id);
}

bool replica_group_needs_readmission(const struct replica_group *group)
{
    return group->is_joining && !(group->is_in_doubt && replica_group_is_only_voter(group));
}

bool replica_group_knows_leader(const struct replica_group *group)
{
    return raft_leader(group->raft) != 0;
}

void replica_group_hold(struct replica_group *group)
{
    require(!group->is_closing_on_worker);
    ensure(group->holds < UINT32_MAX);
    group->holds++;
}

void replica_group_unhold(struct replica_group *group)
{
    require(group->holds > 0);
    group->holds--;
    if (group->holds > 0) {
        return;
    }
    if (group->state == GROUP_STOPPING || group->state == GROUP_DELETING) {
        replica_group_released(group);
    }
}

void replica_group_fail(struct replica_group *group, enum replica_result failure,
                        const char *reason)
{
    require(failure == REPLICA_DAMAGED || failure == REPLICA_DISK_FAILED ||
            failure == REPLICA_FOREIGN);
    if (group->state != GROUP_RUNNING && group->state != GROUP_STARTING) {
        return; /* the group failed before, or is stopping */
    }
    trace_error("group %llu: not served any more: %s (%s)", (unsigned long long)group->id,
                replica_result_text(failure), reason);
    bool was_running = group->state == GROUP_RUNNING;
    group->failure = failure;
    replica_group_move(group, GROUP_FAILED);
    if (was_running) {
        replica_group_begin_retire(group);
    }
}
