/* SPDX-License-Identifier: Apache-2.0
 *
 * append_sender.c -- carries out the sends of the Raft core: reads the entries from the log and
 * puts them into the peer's frame by reference.  A send waits for the learners' rate
 * (learner_rate.h), and then for room in the peer's window (send_window.h).
 *
 * Each send is reported to the core exactly once, also when nothing was sent.
 */
#include "base/assert.h"
#include "base/memory.h"
#include "replica/back_pressure.h"
#include "replica/learner_rate.h"
#include "replica/manager.h"
#include "replica/quarantine.h"

#include <errno.h>
#include <string.h>

/* The core may have other entries for a refusing peer by then. */
#define REFUSAL_NS 5000000000ULL
/* New entries go first, but a group that lags may need the same follower for its majority. */
#define BACKLOG_WAIT_NS 100000000ULL

struct replica_send {
    struct list_node node; /* in a list of waiting sends, or of spare ones */
    struct replica_group *group;
    struct replica_peer *peer;
    struct raft_send send;
    bool is_charged;         /* to the learners' rate */
    uint64_t credit_bytes;   /* of a learner; 0: the send uses none */
    uint64_t reserved_bytes; /* in the peer's window, while the read runs */
    struct log_read read;
};

static struct replica_send *take_spare(struct replica_manager *manager)
{
    struct list_node *node = list_take_first(&manager->spare_sends);
    if (node != NULL) {
        struct replica_send *spare = container_of(node, struct replica_send, node);
        ensure(spare->group == NULL);
        return spare;
    }
    struct replica_send *send = memory_allocate_zeroed(sizeof *send);
    list_node_init(&send->node);
    return send;
}

static void give_back(struct replica_manager *manager, struct replica_send *send)
{
    require(send->group != NULL && !list_is_linked(&send->node));
    send->group = NULL;
    list_append(&manager->spare_sends, &send->node);
}

/* Tells the core that nothing was sent. */
static void report_nothing(struct replica_group *group, const struct raft_send *send)
{
    if (group->state == GROUP_RUNNING) {
        raft_append_sent(group->raft, send->to, send->index, 0);
        replica_group_touched(group);
    }
}

/* ---- Into the frame ---- */

static bool is_still_wanted(const struct replica_group *group, const struct raft_send *send)
{
    return raft_role(group->raft) == RAFT_LEADER && raft_term(group->raft) == send->term;
}

static void send_entries(const struct replica_send *sending, const struct log_entry *entries,
                         size_t count)
{
    struct replica_group *group = sending->group;
    const struct raft_send *send = &sending->send;
    require(group->state == GROUP_RUNNING);
    count = count < REPLICA_FRAME_ENTRIES_MAX ? count : REPLICA_FRAME_ENTRIES_MAX;
    uint64_t bytes = 0;
    for (size_t i = 0; i < count; i++) {
        bytes += entries[i].payload.length_bytes;
    }
    replica_peer_expect_payload(group->manager, send->to, bytes);
    struct replica_frame_writer *frame = replica_peer_frame(group->manager, send->to);
    if (frame == NULL || count == 0 || !is_still_wanted(group, send)) {
        report_nothing(group, send);
        return;
    }
    ensure(entries[0].first_index == send->index + 1);
    uint64_t last_index = entries[count - 1].last_index;
    struct raft_message message = {.kind = RAFT_MESSAGE_APPEND,
                                   .raft_group_id = group->id,
                                   .to = send->to,
                                   .term = send->term,
                                   .index = send->index,
                                   .index_term = send->index_term,
                                   .commit = send->commit < last_index ? send->commit : last_index};
    replica_frame_add_append(frame, &message, entries, count);
    send_window_account(group, sending->peer)->credited_bytes +=
        sending->credit_bytes > 0 ? bytes : 0;
    if (sending->is_charged) {
        learner_rate_charge(group->manager, bytes);
    }
    raft_append_sent(group->raft, send->to, last_index, bytes);
    send_window_recount(group);
    if (send->bytes_max > 0 && bytes >= send->bytes_max) { /* a probe has no window */
        send_window_filled(group);
    }
    replica_group_touched(group);
}

static void read_failed(struct replica_group *group, const struct raft_send *send, int result)
{
    require(group->state == GROUP_RUNNING && result < 0);
    if (result == -ENODATA) {
        replica_group_sync_prefix(group); /* the core then sends a snapshot instead */
        report_nothing(group, send);
        return;
    }
    if (replica_read_met_damage(result)) {
        replica_group_damaged(group, "entries for a follower cannot be read");
        raft_append_unreadable(group->raft, send->to);
        replica_group_touched(group);
        return;
    }
    report_nothing(group, send); /* the core sends again after the next heartbeats */
}

/* Returns true when a full peer gets this send.  A send that the peer has dropped waits like a
 * refused one, and the group keeps its turn meanwhile. */
static bool take_reserve_turn(const struct replica_send *sending)
{
    const struct replica_group *group = sending->group;
    struct reserve_turn *turn = &sending->peer->reserve_turn;
    uint64_t now_ns = io_now_ns(group->manager->loop);
    uint64_t pause_ns = turn->raft_group_id != group->id     ? 2 * REFUSAL_NS
                        : sending->send.index <= turn->index ? REFUSAL_NS / 2
                                                             : 0;
    if (!back_pressure_holds_up_control(group, sending->send.index) ||
        (turn->raft_group_id != 0 && now_ns < turn->sent_ns + pause_ns)) {
        return false;
    }
    *turn = (struct reserve_turn){group->id, sending->send.index, now_ns};
    return true;
}

static bool is_refused(const struct replica_send *sending, const struct log_entry *first)
{
    return sending->peer->window_bytes == 0 && sending->peer->stream != NULL &&
           !back_pressure_spares_group(sending->group) && first->kind == LOG_ENTRY_BATCH &&
           !back_pressure_spares_batch(&first->payload);
}

static void read_done(struct log_read *read, int result, const struct log_entry *entries,
                      size_t count)
{
    struct replica_send *sending = container_of(read, struct replica_send, read);
    struct replica_group *group = sending->group;
    require(group != NULL && group->holds > 0);
    sending->peer->reading_bytes -= sending->reserved_bytes;
    group->manager->learner_reads -= sending->is_charged;
    if (group->state == GROUP_RUNNING) {
        /* Followers hold whole batches, so an entry that begins elsewhere shows damage in this log.
         */
        bool is_misplaced =
            result == 0 && count > 0 && entries[0].first_index != sending->send.index + 1;
        if (result < 0 || is_misplaced) {
            read_failed(group, &sending->send, is_misplaced ? -EBADMSG : result);
        } else if (count > 0 && is_refused(sending, &entries[0]) && !take_reserve_turn(sending)) {
            list_append(&sending->peer->waiting_sends[REPLICA_SEND_REFUSED], &sending->node);
        } else {
            send_entries(sending, entries, count);
        }
    }
    if (!list_is_linked(&sending->node)) {
        give_back(group->manager, sending);
    }
    replica_group_unhold(group);
}

static void give_up(struct replica_send *sending)
{
    struct replica_group *group = sending->group;
    report_nothing(group, &sending->send);
    give_back(group->manager, sending);
}

static void read_entries(struct replica_send *sending, uint64_t room_bytes)
{
    require(sending->group != NULL && !list_is_linked(&sending->node));
    struct replica_group *group = sending->group;
    ensure(group->log != NULL); /* a group forgets its sends before its log is closed */
    if (group->state != GROUP_RUNNING || !is_still_wanted(group, &sending->send)) {
        give_up(sending);
        return;
    }
    uint64_t bytes_max =
        sending->send.bytes_max < room_bytes ? sending->send.bytes_max : room_bytes;
    if (sending->credit_bytes > 0 && sending->credit_bytes < bytes_max) {
        bytes_max = sending->credit_bytes;
    }
    sending->read = (struct log_read){.after_index = sending->send.index,
                                      .last_index = sending->send.last_index_max,
                                      .bytes_max = bytes_max,
                                      .done = read_done};
    sending->reserved_bytes = room_bytes; /* a probe's one entry may be of any size */
    sending->peer->reading_bytes += room_bytes;
    group->manager->learner_reads += sending->is_charged;
    replica_group_hold(group);
    log_read(group->log, &sending->read);
}

/* ---- Waiting ---- */

static enum replica_send_kind kind_of(const struct replica_send *sending)
{
    bool is_backlog = sending->send.index < sending->send.commit;
    if (sending->group->id == REPLICA_CONTROLLER_GROUP_ID ||
        (!is_backlog && back_pressure_spares_group(sending->group))) {
        return REPLICA_SEND_ESSENTIAL;
    }
    return is_backlog ? REPLICA_SEND_BACKLOG : REPLICA_SEND_UNCOMMITTED;
}

static void serve_queue(struct replica_manager *manager, struct replica_peer *peer,
                        enum replica_send_kind kind)
{
    struct list *queue = &peer->waiting_sends[kind];
    struct list *backlog = &peer->waiting_sends[REPLICA_SEND_BACKLOG];
    uint64_t now_ns = io_now_ns(manager->loop);
    while (!list_is_empty(queue)) {
        uint64_t room_bytes = send_window_room(manager, peer, kind);
        if (room_bytes == 0) {
            return;
        }
        struct list *next = queue;
        if (kind == REPLICA_SEND_UNCOMMITTED && !list_is_empty(backlog) &&
            now_ns >= peer->backlog_due_ns) {
            next = backlog;
            room_bytes = room_bytes / 2 + 1;
        }
        if (next == backlog) {
            peer->backlog_due_ns = now_ns + BACKLOG_WAIT_NS;
        }
        read_entries(container_of(list_take_first(next), struct replica_send, node), room_bytes);
    }
}

static void enqueue(struct replica_send *sending)
{
    enum replica_send_kind kind = kind_of(sending);
    list_append(&sending->peer->waiting_sends[kind], &sending->node);
    serve_queue(sending->group->manager, sending->peer, kind);
}

/* A broker that has just started would drop the probes of all groups that it has not opened yet. */
static bool probes_silent_follower(const struct replica_group *group, const struct raft_send *send)
{
    struct raft_progress_view progress;
    return send->bytes_max == 0 && send->index < send->commit &&
           group->id != REPLICA_CONTROLLER_GROUP_ID &&
           raft_progress_get(group->raft, send->to, &progress) && !progress.is_active;
}

void replica_send_append(struct replica_group *group, const struct raft_send *send)
{
    require(group->state == GROUP_RUNNING);
    struct replica_manager *manager = group->manager;
    struct replica_peer *peer = replica_peer_find(manager, send->to);
    if (peer == NULL || peer->stream == NULL || probes_silent_follower(group, send)) {
        report_nothing(group, send);
        return;
    }
    replica_peer_note_busy(manager, peer);
    bool is_limited = learner_rate_applies(group, send->to);
    struct replica_send *sending = take_spare(manager);
    sending->group = group;
    sending->peer = peer;
    sending->send = *send;
    sending->credit_bytes = is_limited ? learner_rate_credit(group, peer, send) : 0;
    sending->is_charged = is_limited && sending->credit_bytes == 0;
    if (sending->is_charged) {
        list_append(&manager->learner_sends, &sending->node);
    } else {
        enqueue(sending);
    }
}

/* Continues one send at a time, because its size is known only after the read. */
static void retry_learners(struct replica_manager *manager)
{
    while (!list_is_empty(&manager->learner_sends) && manager->learner_reads == 0) {
        if (io_now_ns(manager->loop) < manager->learner_due_ns) {
            io_timer_start(manager->loop, &manager->learner_timer, manager->learner_due_ns);
            return;
        }
        enqueue(container_of(list_take_first(&manager->learner_sends), struct replica_send, node));
    }
}

void replica_sends_release_voters(struct replica_group *group)
{
    list_for_each(&group->manager->learner_sends, node)
    {
        struct replica_send *sending = container_of(node, struct replica_send, node);
        if (sending->group == group && !learner_rate_applies(group, sending->send.to)) {
            list_remove(node);
            sending->is_charged = false;
            list_append(&sending->peer->waiting_sends[kind_of(sending)], node);
        }
    }
}

static void give_up_queue(struct list *queue)
{
    struct list_node *node;
    while ((node = list_take_first(queue)) != NULL) {
        give_up(container_of(node, struct replica_send, node));
    }
}

void replica_sends_retry(struct replica_manager *manager)
{
    uint64_t now_ns = io_now_ns(manager->loop);
    retry_learners(manager);
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        struct replica_peer *peer = manager->peers_all[i];
        if (peer->window_bytes > 0 || now_ns >= peer->refusal_end_ns) {
            peer->refusal_end_ns = now_ns + REFUSAL_NS;
            give_up_queue(&peer->waiting_sends[REPLICA_SEND_REFUSED]);
        }
        for (enum replica_send_kind kind = 0; kind < REPLICA_SEND_REFUSED; kind++) {
            serve_queue(manager, peer, kind);
        }
    }
}

void replica_sends_give_up(struct replica_manager *manager, struct replica_peer *peer)
{
    require(peer->stream == NULL);
    list_for_each(&manager->learner_sends, waiting)
    {
        struct replica_send *sending = container_of(waiting, struct replica_send, node);
        if (sending->peer == peer) {
            list_remove(waiting);
            give_up(sending);
        }
    }
    for (int kind = 0; kind < REPLICA_SEND_KINDS; kind++) {
        give_up_queue(&peer->waiting_sends[kind]);
    }
}

static void forget_in(struct list *sends, const struct replica_group *group)
{
    list_for_each(sends, node)
    {
        struct replica_send *sending = container_of(node, struct replica_send, node);
        if (sending->group == group) {
            list_remove(&sending->node);
            give_back(group->manager, sending);
        }
    }
}

void replica_sends_forget(struct replica_group *group)
{
    require(group->state != GROUP_RUNNING); /* a running core waits for the report of each send */
    struct replica_manager *manager = group->manager;
    forget_in(&manager->learner_sends, group);
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        for (int kind = 0; kind < REPLICA_SEND_KINDS; kind++) {
            forget_in(&manager->peers_all[i]->waiting_sends[kind], group);
        }
    }
}

void replica_sends_free(struct replica_manager *manager)
{
    require(list_is_empty(&manager->learner_sends));
    struct list_node *node;
    while ((node = list_take_first(&manager->spare_sends)) != NULL) {
        memory_free(container_of(node, struct replica_send, node));
    }
}
