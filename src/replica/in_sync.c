/* SPDX-License-Identifier: Apache-2.0
 *
 * in_sync.c -- see in_sync.h.
 */
#include "replica/in_sync.h"

#include "base/array.h"
#include "base/assert.h"
#include "replica/manager.h"

/* A replica joins the set if it caught up within this time.  Under load some entries are always on
 * their way, so "now" would be too strict. */
#define JOIN_TICKS (1000000000ull / REPLICA_TICK_NS)
#define LAG_TICKS_MAX (REPLICA_LAG_NS_MAX / REPLICA_TICK_NS)

void replica_group_note_change(struct replica_group *group)
{
    struct replica_manager *manager = group->manager;
    if (group->is_change_noted || raft_role(group->raft) != RAFT_LEADER) {
        return;
    }
    array_reserve(manager->changed, manager->changed_capacity, manager->changed_count + 1);
    ensure(manager->changed_count < manager->changed_capacity);
    manager->changed[manager->changed_count++] = group->id;
    group->is_change_noted = true;
}

struct replica_group *replica_take_changed(struct replica_manager *manager)
{
    while (manager->changed_count > 0) {
        uint64_t raft_group_id = manager->changed[--manager->changed_count];
        struct replica_group *group = map_get(&manager->groups, raft_group_id);
        if (group == NULL) {
            continue; /* the group is gone */
        }
        group->is_change_noted = false;
        if (group->state == GROUP_RUNNING && raft_role(group->raft) == RAFT_LEADER) {
            return group;
        }
    }
    return NULL;
}

static bool has(const uint32_t *node_ids, uint32_t count, uint32_t node_id)
{
    for (uint32_t i = 0; i < count; i++) {
        if (node_ids[i] == node_id) {
            return true;
        }
    }
    return false;
}

static bool is_within(uint64_t then_ticks, uint64_t now_ticks, uint64_t ticks_max)
{
    return then_ticks != 0 && now_ticks <= then_ticks + ticks_max;
}

/* Returns true when a stream to the node is attached.  A node that was away may come back with an
 * empty disk.  It must not count as in sync before the leader has noticed that, which also holds
 * for a leader elected meanwhile and for a new group. */
static bool is_connected(struct replica_manager *manager, uint32_t node_id)
{
    const struct replica_peer *peer = replica_peer_find(manager, node_id);
    return peer != NULL && peer->stream != NULL;
}

uint32_t replica_in_sync(const struct replica_group *group, const uint32_t *before,
                         uint32_t before_count, uint32_t *in_sync)
{
    require(before_count <= RAFT_MEMBERS_MAX);
    if (group->state != GROUP_RUNNING || raft_role(group->raft) != RAFT_LEADER) {
        return 0;
    }
    const struct raft_membership *membership = raft_membership(group->raft);
    uint64_t now_ticks = replica_now_ticks(group->manager);
    uint32_t count = 0;
    for (uint32_t i = 0; i < membership->voter_count; i++) {
        uint32_t node_id = membership->voters[i];
        struct raft_progress_view progress = {0};
        ensure(count < RAFT_MEMBERS_MAX);
        (void)raft_progress_get(group->raft, node_id, &progress); /* a leader knows its voters */
        /* The replicas of a new group start in sync. */
        bool is_new = before_count == 0 && group->term_start_index == 1;
        bool was_in = is_new || has(before, before_count, node_id);
        uint64_t joined_ticks = progress.is_quiesced ? now_ticks : progress.caught_up_ticks;
        bool is_caught_up = was_in ? is_within(progress.lag_start_ticks, now_ticks, LAG_TICKS_MAX)
                                   : progress.lag_start_ticks != 0 &&
                                         is_within(joined_ticks, now_ticks, JOIN_TICKS);
        if (node_id == group->manager->options.broker_id ||
            (is_caught_up && is_connected(group->manager, node_id))) {
            ensure(count == 0 || in_sync[count - 1] < node_id);
            in_sync[count++] = node_id;
        }
    }
    return count;
}

uint64_t replica_follower_index(const struct replica_group *group, uint32_t node_id)
{
    struct raft_progress_view progress;
    if (!raft_progress_get(group->raft, node_id, &progress)) {
        return 0;
    }
    return progress.match_index > 0 ? progress.match_index : progress.next_index - 1;
}
