/* SPDX-License-Identifier: Apache-2.0
 *
 * send_window.c -- see send_window.h.
 */
#include "replica/send_window.h"

#include "replica/manager.h"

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
