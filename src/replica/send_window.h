/* SPDX-License-Identifier: Apache-2.0
 *
 * send_window.h -- bounds the bytes that a leader has in flight to one follower.
 *
 * A follower flushes about half a window at a time, so the window limits the rate of a single busy
 * partition.  It also bounds what a slow follower holds in memory for each partition.  A shard
 * therefore has one large window, and lends it to a group that has filled its own.
 *
 * All groups of a shard also share the window that the follower's broker has told.  Backlog may
 * fill half of it, so that partitions in sync do not wait behind those that catch up.
 *
 * Locality: the shard.
 *
 * Private: for this folder alone.
 */
#ifndef REPLICA_SEND_WINDOW_H
#define REPLICA_SEND_WINDOW_H

#include "replica/peer.h"

#include <stdint.h>

#define SEND_WINDOW_BYTES (4u << 20) /* also the most that one append carries */
#define SEND_WINDOW_LARGE_BYTES (16u << 20)
/* A group keeps the large window for at least this time. */
#define SEND_WINDOW_LOAN_NS 1000000000ull

struct replica_group;

struct send_window_loan {
    uint64_t raft_group_id; /* 0: none */
    uint64_t end_ns;
};

/* A leader's sends to one follower. */
struct follower_account {
    struct replica_peer *peer;
    uint64_t inflight_bytes; /* as counted in the peer's sum */
    uint64_t credited_bytes; /* of the group's proposed bytes (learner_rate.h) */
};

/* Returns the account, which is new at the first send.  Borrowed until the next call here. */
struct follower_account *send_window_account(struct replica_group *group,
                                             struct replica_peer *peer);
/* Brings the sums of the peers up to date, and ends the accounts that the group no longer needs. */
void send_window_recount(struct replica_group *group);
/* Returns the payload that the next send of this kind may carry; 0: the send must wait. */
uint64_t send_window_room(struct replica_manager *manager, const struct replica_peer *peer,
                          enum replica_send_kind kind);

/* Notes that a send of the running group has filled its window to a follower. */
void send_window_filled(struct replica_group *group);

#endif
