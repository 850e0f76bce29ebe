/* SPDX-License-Identifier: Apache-2.0
 *
 * snapshot_send.c -- the leader's side of a snapshot transfer.  A follower whose next entry is gone
 * from the log gets the applier's state and the position at which the log begins, in chunks, one
 * window at a time.
 *
 * The follower answers each chunk with the number of bytes it holds, and the leader continues there
 * after a gap or a new connection.  Then the follower receives the log from its beginning, so that
 * it has everything that consumers may read.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "base/trace.h"
#include "replica/back_pressure.h"
#include "replica/manager.h"

#define WINDOW_BYTES (1u << 20)
#define RESEND_TICKS 200   /* 2 s without a response: continue from the last one */
#define GIVE_UP_TICKS 3000 /* 30 s */

struct replica_transfer {
    struct list_node node; /* in the group's list */
    uint32_t node_id;
    uint64_t id;
    uint64_t term;
    struct replica_snapshot snapshot;
    uint64_t acked;
    uint64_t sent;
    /* A chunk was sent since the last response or resend; an empty snapshot needs one chunk as
     * well.
     */
    bool is_asked;
    /* Nothing is sent.  The transfer waits for its timeout, or every heartbeat would take another
     * snapshot. */
    bool is_too_large;
    uint64_t answered_ticks;
    uint64_t sent_ticks;
};

static struct replica_transfer *find(struct replica_group *group, uint32_t node_id)
{
    list_for_each(&group->transfers, node)
    {
        struct replica_transfer *transfer = container_of(node, struct replica_transfer, node);
        if (transfer->node_id == node_id) {
            return transfer;
        }
    }
    return NULL;
}

static void end(struct replica_transfer *transfer)
{
    require(list_is_linked(&transfer->node));
    list_remove(&transfer->node);
    replica_snapshot_release(&transfer->snapshot);
    memory_free(transfer);
}

static void finish(struct replica_group *group, struct replica_transfer *transfer, bool success)
{
    require(group->state == GROUP_RUNNING);
    uint32_t node_id = transfer->node_id;
    uint64_t index = transfer->snapshot.place.log_index;
    trace_info("group %llu: snapshot for broker %u %s", (unsigned long long)group->id, node_id,
               success ? "was installed" : "was not installed");
    end(transfer);
    raft_snapshot_sent(group->raft, node_id, index, success);
    replica_group_touched(group);
}

/* ---- Chunks ---- */

/* Returns false when no further chunk may follow now. */
static bool send_chunk(struct replica_group *group, struct replica_transfer *transfer)
{
    require(transfer->sent <= transfer->snapshot.content.length_bytes);
    struct replica_manager *manager = group->manager;
    if (!replica_peer_has_room(manager, transfer->node_id, NULL)) {
        return false;
    }
    /* A full follower gets one byte of a large snapshot, and responds if it has space for all. */
    bool is_offer = transfer->acked == 0 &&
                    replica_peer_find(manager, transfer->node_id)->window_bytes == 0 &&
                    !back_pressure_spares_snapshot(group, &transfer->snapshot.place);
    uint64_t length_max = is_offer ? 1 : REPLICA_SNAPSHOT_CHUNK_BYTES;
    const struct buf_slice *content = &transfer->snapshot.content;
    uint64_t length = content->length_bytes - transfer->sent;
    length = length < length_max ? length : length_max;
    struct replica_snapshot_chunk chunk = {
        .raft_group_id = group->id,
        .term = transfer->term,
        .transfer_id = transfer->id,
        .place = transfer->snapshot.place,
        .position = transfer->sent,
        .data = {content->buf, content->data + transfer->sent, length},
    };
    struct replica_frame_writer *frame = replica_peer_frame(manager, transfer->node_id);
    ensure(frame != NULL);
    replica_frame_add_chunk(frame, &chunk);
    replica_manager_wake(manager);
    transfer->sent += length;
    transfer->is_asked = true;
    return !is_offer;
}

static void send_window(struct replica_group *group, struct replica_transfer *transfer)
{
    require(transfer->sent >= transfer->acked);
    uint64_t total = transfer->snapshot.content.length_bytes;
    transfer->sent_ticks = replica_now_ticks(group->manager);
    while (!transfer->is_asked ||
           (transfer->sent < total && transfer->sent - transfer->acked < WINDOW_BYTES)) {
        if (!send_chunk(group, transfer)) {
            return;
        }
    }
}

/* ---- Beginning and end ---- */

/* Takes a fresh snapshot and sets its log position to the beginning of this log. */
static bool take(struct replica_group *group, struct replica_snapshot *snapshot)
{
    uint64_t log_index = raft_first_index(group->raft) - 1;
    if (log_index == 0 || group->applied_index < log_index ||
        group->applied_index > raft_saved_index(group->raft)) {
        return false;
    }
    replica_snapshot_take(group, snapshot);
    struct replica_snapshot_place *place = &snapshot->place;
    bool is_known = raft_term_at(group->raft, log_index, &place->log_term);
    ensure(is_known);
    place->log_index = log_index;
    place->log_offset = log_offset_after(group->log, log_index);
    if (place->membership_index > log_index) {
        /* The membership was committed later, but it is the newest that the group knows. */
        place->membership_index = log_index;
    }
    ensure(place->membership_index <= place->log_index && place->log_index <= place->index);
    return true;
}

/* A leader that still replays its log has an old state.  Compaction may remove the markers after
 * that state before a new replica has copied them.  A voter held those markers, so it needs a
 * snapshot only when the log begins after them.  And the leader may need the voter to commit. */
static bool is_state_too_old(const struct replica_group *group, uint32_t node_id)
{
    return group->applied_index < group->term_start_index &&
           !raft_membership_has_voter(raft_membership(group->raft), node_id);
}

void replica_transfer_start(struct replica_group *group, uint32_t node_id)
{
    require(group->state == GROUP_RUNNING && raft_role(group->raft) == RAFT_LEADER);
    struct replica_manager *manager = group->manager;
    struct replica_transfer *transfer = find(group, node_id);
    if (transfer != NULL) {
        end(transfer);
    }
    transfer = memory_allocate_zeroed(sizeof *transfer);
    transfer->node_id = node_id;
    transfer->id = ++manager->next_transfer_id;
    ensure(transfer->id > 0);
    transfer->term = raft_term(group->raft);
    transfer->answered_ticks = replica_now_ticks(manager);
    list_node_init(&transfer->node);
    list_append(&group->transfers, &transfer->node);
    if (is_state_too_old(group, node_id) || !take(group, &transfer->snapshot)) {
        finish(group, transfer, false);
        return;
    }
    if (transfer->snapshot.place.total_bytes > REPLICA_SNAPSHOT_BYTES_MAX) {
        trace_error("group %llu: its snapshot is too large to send: %llu bytes, at most %llu; "
                    "broker %u cannot catch up until the state shrinks",
                    (unsigned long long)group->id,
                    (unsigned long long)transfer->snapshot.place.total_bytes,
                    REPLICA_SNAPSHOT_BYTES_MAX, node_id);
        replica_snapshot_release(&transfer->snapshot);
        transfer->is_too_large = true;
        return;
    }
    trace_info("group %llu: sending broker %u a snapshot of %llu bytes at index %llu",
               (unsigned long long)group->id, node_id,
               (unsigned long long)transfer->snapshot.place.total_bytes,
               (unsigned long long)transfer->snapshot.place.index);
    send_window(group, transfer);
}

static bool is_of_this_leadership(const struct replica_group *group,
                                  const struct replica_transfer *transfer)
{
    return raft_role(group->raft) == RAFT_LEADER && raft_term(group->raft) == transfer->term;
}

void replica_transfer_ack(struct replica_group *group, uint32_t from,
                          const struct replica_snapshot_ack *ack)
{
    struct replica_transfer *transfer = find(group, from);
    if (transfer == NULL || transfer->is_too_large || transfer->id != ack->transfer_id ||
        transfer->term != ack->term || !is_of_this_leadership(group, transfer) ||
        ack->received > transfer->snapshot.content.length_bytes) {
        return;
    }
    transfer->answered_ticks = replica_now_ticks(group->manager);
    if (ack->status != REPLICA_SNAPSHOT_GOING_ON) {
        finish(group, transfer, ack->status == REPLICA_SNAPSHOT_INSTALLED);
        return;
    }
    if (ack->received < transfer->acked) {
        transfer->sent = ack->received; /* the follower lost what it had received */
    }
    transfer->acked = ack->received;
    if (transfer->sent < transfer->acked) {
        transfer->sent = transfer->acked;
    }
    send_window(group, transfer);
    ensure(transfer->sent >= transfer->acked);
}

void replica_transfers_tick(struct replica_group *group, uint64_t now_ticks)
{
    list_for_each(&group->transfers, node)
    {
        struct replica_transfer *transfer = container_of(node, struct replica_transfer, node);
        ensure(now_ticks >= transfer->answered_ticks && now_ticks >= transfer->sent_ticks);
        if (!is_of_this_leadership(group, transfer)) {
            end(transfer);
        } else if (now_ticks - transfer->answered_ticks > GIVE_UP_TICKS) {
            finish(group, transfer, false);
        } else if (!transfer->is_too_large && now_ticks - transfer->sent_ticks > RESEND_TICKS) {
            transfer->sent = transfer->acked;
            transfer->is_asked = false;
            send_window(group, transfer);
        }
    }
}

void replica_transfers_end(struct replica_group *group)
{
    require(group->state != GROUP_RUNNING); /* a running core waits for each transfer's result */
    struct list_node *node;
    while ((node = list_first(&group->transfers)) != NULL) {
        end(container_of(node, struct replica_transfer, node));
    }
}
