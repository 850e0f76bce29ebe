/* SPDX-License-Identifier: Apache-2.0
 *
 * peer.c -- attached streams, and the frame that each gets in a turn.
 *
 * A commit notice is a heartbeat that only tells a follower the commit index.  No producer waits
 * for it, so it may wait for the next frame: that saves two of seven packets of a single message.
 */
#include "replica/peer.h"

#include "base/assert.h"
#include "base/memory.h"
#include "replica/manager.h"

#define BUSY_TICKS (3000000000ULL / REPLICA_TICK_NS)

struct replica_peer *replica_peer_find(struct replica_manager *manager, uint32_t broker_id)
{
    return map_get(&manager->peers, broker_id);
}

static void list_peers(struct replica_manager *manager)
{
    size_t bytes = manager->peers.count * sizeof manager->peers_all[0];
    size_t position = 0;
    struct replica_peer *peer;
    manager->peers_all = memory_reallocate(manager->peers_all, bytes);
    manager->peer_count = 0;
    while ((peer = map_next(&manager->peers, &position)) != NULL) {
        manager->peers_all[manager->peer_count++] = peer;
    }
    ensure(manager->peer_count == manager->peers.count);
}

static void notices_due(struct io_timer *timer)
{
    container_of(timer, struct replica_peer, notice_timer)->is_frame_due = true;
}

struct replica_peer *replica_peer_of(struct replica_manager *manager, uint32_t broker_id)
{
    require(broker_id != manager->options.broker_id);
    struct replica_peer *peer = replica_peer_find(manager, broker_id);
    if (peer == NULL) {
        peer = memory_allocate_zeroed(sizeof *peer);
        peer->broker_id = broker_id;
        for (int kind = 0; kind < REPLICA_SEND_KINDS; kind++) {
            list_init(&peer->waiting_sends[kind]);
        }
        io_timer_init(&peer->notice_timer, notices_due);
        replica_frame_init(&peer->frame);
        map_put(&manager->peers, broker_id, peer);
        list_peers(manager);
    }
    return peer;
}

void replica_peers_free(struct replica_manager *manager)
{
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        struct replica_peer *peer = manager->peers_all[i];
        ensure(peer->inflight_bytes == 0 && peer->reading_bytes == 0);
        io_timer_stop(manager->loop, &peer->notice_timer);
        replica_frame_free(&peer->frame);
        memory_free(peer->watches);
        memory_free(peer);
    }
}

/* A quiesced group sends again at the end of its quiet period. */
static void note_use(const struct replica_manager *manager, struct replica_peer *peer)
{
    uint64_t ms = REPLICA_QUIESCE_MS + 2ULL * manager->options.election_ms;
    peer->use_end_ticks = replica_now_ticks(manager) + ms * 1000000 / REPLICA_TICK_NS;
}

bool replica_peer_is_in_use(struct replica_manager *manager, uint32_t broker_id)
{
    const struct replica_peer *peer = replica_peer_find(manager, broker_id);
    return peer != NULL && replica_now_ticks(manager) < peer->use_end_ticks;
}

void replica_peer_note_busy(const struct replica_manager *manager, struct replica_peer *peer)
{
    peer->busy_end_ticks = replica_now_ticks(manager) + BUSY_TICKS;
}

bool replica_peer_is_busy(struct replica_manager *manager, uint32_t broker_id)
{
    const struct replica_peer *peer = replica_peer_find(manager, broker_id);
    return peer != NULL && replica_now_ticks(manager) < peer->busy_end_ticks;
}

/* ---- Coming and going ---- */

void replica_group_want_members(const struct replica_group *group)
{
    const struct replica_manager_options *options = &group->manager->options;
    const struct raft_membership *members = raft_membership(group->raft);
    uint32_t voters = members->voter_count;
    for (uint32_t i = 0; options->peer_wanted != NULL && i < voters + members->learner_count; i++) {
        options->peer_wanted(options->owner,
                             i < voters ? members->voters[i] : members->learners[i - voters]);
    }
}

void replica_want_members(struct replica_manager *manager)
{
    size_t position = 0;
    const struct replica_group *group;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        replica_group_want_members(group);
    }
}

void replica_peer_attach(struct replica_manager *manager, uint32_t broker_id,
                         struct io_stream *stream)
{
    require(stream != NULL && broker_id != 0 && broker_id != manager->options.broker_id);
    struct replica_peer *peer = replica_peer_of(manager, broker_id);
    replica_frame_discard(&peer->frame);
    peer->stream = stream;
    peer->window_bytes = REPLICA_PEER_WINDOW_BYTES_MAX;
    note_use(manager, peer); /* the first frames claim this broker's id there */
    replica_peer_note_busy(manager, peer);
    ensure(!peer->frame.is_open);
    size_t position = 0;
    struct replica_group *group;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        if (!group->is_installing) {
            raft_peer_connected(group->raft, broker_id);
            replica_group_touched(group);
        }
    }
}

void replica_peer_detach(struct replica_manager *manager, uint32_t broker_id, bool process_gone)
{
    struct replica_peer *peer = replica_peer_find(manager, broker_id);
    if (peer != NULL) {
        replica_frame_free(&peer->frame); /* the broker may never return */
        peer->stream = NULL;
        replica_sends_give_up(manager, peer);
    }
    if (!process_gone) {
        return;
    }
    size_t position = 0;
    struct replica_group *group;
    while ((group = replica_group_next(manager, &position)) != NULL) {
        if (!group->is_installing) {
            raft_peer_disconnected(group->raft, broker_id, replica_now_ticks(manager));
            replica_group_touched(group);
        }
    }
}

/* ---- Frames ---- */

static void flush(struct replica_manager *manager, struct replica_peer *peer)
{
    require(peer->frame.is_open && peer->stream != NULL);
    counter_add(&manager->stats.frames_sent, 1);
    peer->is_frame_due = false;
    io_timer_stop(manager->loop, &peer->notice_timer);
    replica_frame_send(&peer->frame, peer->stream);
}

void replica_peer_open_frame(struct replica_manager *manager, struct replica_peer *peer)
{
    require(peer->stream != NULL);
    peer->is_frame_due = true;
    if (peer->frame.is_open) {
        return;
    }
    struct replica_frame_head head = {.broker_id = manager->options.broker_id,
                                      .shard = (uint16_t)manager->shard,
                                      .shard_count = (uint16_t)manager->shard_count};
    replica_frame_begin(&peer->frame, &head);
    ensure(peer->frame.is_open);
}

struct replica_frame_writer *replica_peer_frame(struct replica_manager *manager, uint32_t broker_id)
{
    struct replica_peer *peer = replica_peer_of(manager, broker_id);
    note_use(manager, peer);
    if (peer->stream == NULL) {
        if (manager->options.peer_wanted != NULL) {
            manager->options.peer_wanted(manager->options.owner, broker_id);
        }
        return NULL;
    }
    if (replica_frame_bytes(&peer->frame) > REPLICA_FRAME_BYTES_SOFT) {
        flush(manager, peer);
    }
    replica_peer_open_frame(manager, peer);
    counter_add(&manager->stats.messages_sent, 1);
    return &peer->frame;
}

void replica_peer_expect_payload(struct replica_manager *manager, uint32_t broker_id,
                                 uint64_t payload_bytes)
{
    struct replica_peer *peer =
        payload_bytes > REPLICA_FRAME_BYTES_SOFT ? replica_peer_find(manager, broker_id) : NULL;
    if (peer != NULL && peer->frame.is_open) {
        flush(manager, peer);
    }
}

bool replica_peer_has_room(struct replica_manager *manager, uint32_t broker_id, bool *is_connected)
{
    struct replica_peer *peer = replica_peer_find(manager, broker_id);
    bool connected = peer != NULL && peer->stream != NULL;
    if (is_connected != NULL) {
        *is_connected = connected;
    }
    return connected && io_stream_queued_bytes(peer->stream) + replica_frame_bytes(&peer->frame) <=
                            REPLICA_PEER_QUEUE_BYTES;
}

uint64_t replica_peer_unsent_bytes(const struct replica_peer *peer)
{
    return peer->reading_bytes + replica_frame_bytes(&peer->frame) +
           (peer->stream != NULL ? io_stream_queued_bytes(peer->stream) : 0);
}

void replica_peers_flush(struct replica_manager *manager)
{
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        struct replica_peer *peer = manager->peers_all[i];
        if (peer->frame.is_open && peer->is_frame_due) {
            flush(manager, peer);
        } else if (peer->frame.is_open && !io_timer_is_running(&peer->notice_timer)) {
            io_timer_start(manager->loop, &peer->notice_timer,
                           io_now_ns(manager->loop) +
                               manager->options.commit_notice_ms * 1000000ull);
        }
    }
}

/* Clients do wait until all brokers have applied a commit of the controller. */
static bool may_wait(const struct replica_group *group, const struct raft_message *message)
{
    return message->kind == RAFT_MESSAGE_HEARTBEAT && message->barrier == 0 &&
           group->id != REPLICA_CONTROLLER_GROUP_ID && group->manager->options.commit_notice_ms > 0;
}

void replica_peer_send_message(struct replica_group *group, const struct raft_message *message)
{
    struct replica_peer *peer = replica_peer_find(group->manager, message->to);
    bool was_due = peer != NULL && peer->is_frame_due;
    struct replica_frame_writer *frame = replica_peer_frame(group->manager, message->to);
    if (peer == NULL || frame == NULL) {
        counter_add(&group->manager->stats.messages_dropped, 1);
        return;
    }
    replica_frame_add_message(frame, message, group->placement);
    peer->is_frame_due = was_due || !may_wait(group, message);
}
