/* SPDX-License-Identifier: Apache-2.0
 *
 * send_window.c -- see send_window.h.
 */
#include "replica/send_window.h"

#include "base/memory.h"
#include "replica/manager.h"

/* Smaller sends would cost more reads and frames than their bytes are worth. */
#define SEND_BYTES_MIN (128u << 10)

struct follower_account *send_window_account(struct replica_group *group, struct replica_peer *peer)
{
    for (uint32_t i = 0; i < group->follower_count; i++) {
        if (group->followers[i].peer == peer) {
            return &group->followers[i];
        }
    }
    group->followers =
        memory_reallocate(group->followers, (group->follower_count + 1) * sizeof *group->followers);
    group->followers[group->follower_count] =
        (struct follower_account){.peer = peer, .credited_bytes = group->proposed_bytes};
    return &group->followers[group->follower_count++];
}

/* A silent follower holds no part of the window: its replica may never answer. */
void send_window_recount(struct replica_group *group)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < group->follower_count; i++) {
        struct follower_account account = group->followers[i];
        struct raft_progress_view progress;
        account.peer->inflight_bytes -= account.inflight_bytes;
        if (group->state == GROUP_RUNNING &&
            raft_progress_get(group->raft, account.peer->broker_id, &progress)) {
            account.inflight_bytes = progress.is_active ? progress.inflight_bytes : 0;
            account.peer->inflight_bytes += account.inflight_bytes;
            group->followers[kept++] = account;
        }
    }
    if (kept == 0 && group->follower_count > 0) {
        memory_free(group->followers);
        group->followers = NULL;
    }
    group->follower_count = kept;
}

uint64_t send_window_room(struct replica_manager *manager, const struct replica_peer *peer,
                          enum replica_send_kind kind)
{
    if (!replica_peer_has_room(manager, peer->broker_id, NULL)) {
        return 0;
    }
    if (kind == REPLICA_SEND_ESSENTIAL) {
        return SEND_WINDOW_BYTES;
    }
    if (peer->window_bytes == 0) {
        return peer->reading_bytes == 0 ? 1 : 0; /* one entry, which may be no data */
    }
    uint64_t window =
        kind == REPLICA_SEND_BACKLOG ? peer->window_bytes / 2 + 1 : peer->window_bytes;
    uint64_t used = peer->inflight_bytes + peer->reading_bytes;
    if (used >= window) {
        return 0;
    }
    if (limit_account_is_full(&manager->unsent)) {
        return replica_peer_unsent_bytes(peer) < SEND_BYTES_MIN ? SEND_BYTES_MIN : 0;
    }
    uint64_t room = window - used;
    return room < SEND_BYTES_MIN      ? SEND_BYTES_MIN
           : room < SEND_WINDOW_BYTES ? room
                                      : SEND_WINDOW_BYTES;
}

void replica_peer_set_window(struct replica_manager *manager, uint32_t broker_id, uint64_t bytes)
{
    replica_peer_of(manager, broker_id)->window_bytes = bytes;
}

void send_window_filled(struct replica_group *group)
{
    struct replica_manager *manager = group->manager;
    struct send_window_loan *loan = &manager->large_window;
    uint64_t now_ns = io_now_ns(manager->loop);
    if (loan->raft_group_id != group->id && now_ns < loan->end_ns) {
        return;
    }
    const struct replica_group *holder = replica_group_find(manager, loan->raft_group_id);
    if (holder != NULL) {
        raft_set_inflight_bytes_max(holder->raft, SEND_WINDOW_BYTES);
    }
    raft_set_inflight_bytes_max(group->raft, SEND_WINDOW_LARGE_BYTES);
    *loan = (struct send_window_loan){group->id, now_ns + SEND_WINDOW_LOAN_NS};
}
