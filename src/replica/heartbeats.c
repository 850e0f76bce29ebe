/* SPDX-License-Identifier: Apache-2.0
 *
 * heartbeats.c -- heartbeats between this shard and the matching shards of other brokers, for all
 * their groups at once.
 *
 * Quiesced groups send nothing for seconds (raft/quiesce.c), so each manager sends every
 * peer in use a frame in every heartbeat interval, an empty one if need be.  When no frame of a
 * peer arrives for an election timeout, the manager tells every group once (raft_peer_silent), and
 * quiesced groups act as if they had missed the peer's own heartbeats.
 *
 * The manager watches a peer only if the peer's broker has as many shards as this one: only then
 * one shard there hosts all the groups that this shard shares with it.  Followers of a leader with
 * another number of shards do not quiesce.
 *
 * Invariant: silence_due_ticks is not later than the earliest heard_ticks of a watched peer plus an
 * election timeout.
 *
 * Locality: the shard of its manager.
 */
#include "replica/heartbeats.h"

#include "base/assert.h"
#include "replica/manager.h"

static uint64_t ticks_of(uint32_t ms)
{
    return ms * 1000000ull / REPLICA_TICK_NS;
}

static uint64_t earlier(uint64_t left, uint64_t right)
{
    return left < right ? left : right;
}

/* ---- Hearing ---- */

void replica_heartbeats_heard(struct replica_manager *manager, struct replica_peer *peer)
{
    peer->heard_ticks = replica_now_ticks(manager);
    uint64_t due_ticks = peer->heard_ticks + ticks_of(manager->options.election_ms);
    if (!peer->is_watched) {
        peer->is_watched = true;
        manager->silence_due_ticks = earlier(manager->silence_due_ticks, due_ticks);
    }
    ensure(manager->silence_due_ticks <= due_ticks);
}

/* Frames are due only between a leader and its followers. */
static bool is_awaited(const struct replica_group *group, uint32_t broker_id)
{
    struct raft_progress_view progress;
    return raft_leader(group->raft) == broker_id ||
           raft_progress_get(group->raft, broker_id, &progress);
}

static void miss(struct replica_manager *manager, struct replica_peer *peer, uint64_t now_ticks)
{
    ensure(peer->is_watched);
    peer->is_watched = false;
    bool is_missed = false;
    size_t position = 0;
    struct replica_group *group;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        is_missed = is_missed || is_awaited(group, peer->broker_id);
        if (!group->is_installing) {
            raft_peer_silent(group->raft, peer->broker_id, peer->heard_ticks, now_ticks);
            replica_group_touched(group);
        }
    }
    counter_add(&manager->stats.peers_missed, is_missed ? 1 : 0);
}

void replica_heartbeats_look(struct replica_manager *manager)
{
    uint64_t now_ticks = replica_now_ticks(manager);
    if (now_ticks < manager->silence_due_ticks) {
        return;
    }
    manager->silence_due_ticks = REPLICA_DUE_NEVER;
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        struct replica_peer *peer = manager->peers_all[i];
        uint64_t due_ticks = peer->heard_ticks + ticks_of(manager->options.election_ms);
        if (peer->is_watched && due_ticks <= now_ticks) {
            miss(manager, peer, now_ticks);
        } else if (peer->is_watched) {
            manager->silence_due_ticks = earlier(manager->silence_due_ticks, due_ticks);
        }
    }
}

/* ---- Being heard ---- */

static bool has_listeners(const struct replica_manager *manager)
{
    for (uint32_t i = 0; manager->groups.count > 0 && i < manager->peer_count; i++) {
        if (manager->peers_all[i]->stream != NULL) {
            return true;
        }
    }
    return false;
}

void replica_heartbeats_send(struct replica_manager *manager)
{
    uint64_t now_ticks = replica_now_ticks(manager);
    if (now_ticks < manager->heartbeat_due_ticks || manager->groups.count == 0) {
        return;
    }
    uint64_t interval_ticks = ticks_of(manager->options.heartbeat_ms);
    ensure(interval_ticks > 0);
    manager->heartbeat_due_ticks = (now_ticks / interval_ticks + 1) * interval_ticks;
    ensure(manager->heartbeat_due_ticks > now_ticks);
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        struct replica_peer *peer = manager->peers_all[i];
        if (now_ticks < peer->use_end_ticks &&
            replica_peer_has_room(manager, peer->broker_id, NULL)) {
            replica_peer_open_frame(manager, peer);
        }
    }
}

uint64_t replica_heartbeats_due_ticks(const struct replica_manager *manager)
{
    return has_listeners(manager)
               ? earlier(manager->heartbeat_due_ticks, manager->silence_due_ticks)
               : manager->silence_due_ticks;
}
