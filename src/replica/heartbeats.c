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
 * The manager watches each shard of a peer that can share groups with this one.  A broker with as
 * many shards as this one has one such shard.
 *
 * Invariant: silence_due_ticks is not later than the earliest heard_ticks of a watched shard plus
 * an election timeout.
 *
 * Locality: the shard of its manager.
 */
#include "replica/heartbeats.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "replica/manager.h"

#define MANY_PEERS 8

struct shard_watch {
    uint64_t heard_ticks; /* time of the shard's last frame */
    bool is_on;           /* the shard was heard within the election timeout */
};

static uint64_t ticks_of(uint32_t ms)
{
    return ms * 1000000ull / REPLICA_TICK_NS;
}

/* ---- Hearing ---- */

static struct shard_watch *watch_of(const struct replica_peer *peer, uint64_t raft_group_id)
{
    return &peer->watches[replica_shard_of_group(raft_group_id, peer->shard_count) /
                          peer->shard_stride];
}

uint64_t replica_heartbeats_heard_ticks(const struct replica_peer *peer, uint64_t raft_group_id)
{
    return watch_of(peer, raft_group_id)->heard_ticks;
}

/* Frames are due only between a leader and its followers. */
static bool is_awaited(const struct replica_group *group, uint32_t broker_id)
{
    struct raft_progress_view progress;
    return raft_leader(group->raft) == broker_id ||
           raft_progress_get(group->raft, broker_id, &progress);
}

static void miss(struct replica_manager *manager, struct replica_peer *peer,
                 struct shard_watch *watch)
{
    watch->is_on = false;
    bool is_missed = false;
    size_t position = 0;
    struct replica_group *group;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        if (watch_of(peer, group->id) != watch) {
            continue;
        }
        is_missed = is_missed || is_awaited(group, peer->broker_id);
        if (!group->is_installing) {
            raft_peer_silent(group->raft, peer->broker_id, watch->heard_ticks,
                             replica_now_ticks(manager));
            replica_group_touched(group);
        }
    }
    if (is_missed) {
        counter_add(&manager->stats.peers_missed, 1);
        replica_peer_note_busy(manager, peer);
    }
}

/* Misses the peer's shards whose frames are due by until_ticks. */
static void look_at_peer(struct replica_manager *manager, struct replica_peer *peer,
                         uint64_t until_ticks)
{
    for (uint32_t i = 0; i * peer->shard_stride < peer->shard_count; i++) {
        struct shard_watch *watch = &peer->watches[i];
        uint64_t due_ticks = watch->heard_ticks + ticks_of(manager->options.election_ms);
        if (watch->is_on && due_ticks <= until_ticks) {
            miss(manager, peer, watch);
        } else if (watch->is_on) {
            manager->silence_due_ticks = min_u64(manager->silence_due_ticks, due_ticks);
        }
    }
}

void replica_heartbeats_heard(struct replica_manager *manager,
                              const struct replica_frame_head *head)
{
    struct replica_peer *peer = replica_peer_of(manager, head->broker_id);
    if (head->shard_count != peer->shard_count) {
        look_at_peer(manager, peer, REPLICA_DUE_NEVER); /* the shards of an earlier process */
        peer->shard_count = head->shard_count;
        peer->shard_stride = replica_shard_stride(manager->shard_count, head->shard_count);
        memory_free(peer->watches);
        peer->watches =
            memory_allocate_zeroed(peer->shard_count / peer->shard_stride * sizeof *peer->watches);
    }
    struct shard_watch *watch = &peer->watches[head->shard / peer->shard_stride];
    *watch = (struct shard_watch){.heard_ticks = replica_now_ticks(manager), .is_on = true};
    manager->silence_due_ticks = min_u64(
        manager->silence_due_ticks, watch->heard_ticks + ticks_of(manager->options.election_ms));
}

void replica_heartbeats_look(struct replica_manager *manager)
{
    uint64_t now_ticks = replica_now_ticks(manager);
    if (now_ticks < manager->silence_due_ticks) {
        return;
    }
    manager->silence_due_ticks = REPLICA_DUE_NEVER;
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        look_at_peer(manager, manager->peers_all[i], now_ticks);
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

/* These frames are most of the work of an idle broker in a large cluster. */
static uint32_t interval_ms(const struct replica_manager *manager)
{
    uint32_t longest_ms = manager->options.election_ms / 3;
    return manager->peer_count >= MANY_PEERS && longest_ms > manager->options.heartbeat_ms
               ? longest_ms
               : manager->options.heartbeat_ms;
}

void replica_heartbeats_send(struct replica_manager *manager)
{
    uint64_t now_ticks = replica_now_ticks(manager);
    if (now_ticks < manager->heartbeat_due_ticks || manager->groups.count == 0) {
        return;
    }
    uint64_t interval_ticks = ticks_of(interval_ms(manager));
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
               ? min_u64(manager->heartbeat_due_ticks, manager->silence_due_ticks)
               : manager->silence_due_ticks;
}
