/* SPDX-License-Identifier: Apache-2.0
 *
 * send_window.h -- bounds the bytes that a leader has in flight to one follower.
 *
 * A follower flushes about half a window at a time, so the window limits the rate of a single busy
 * partition.  It also bounds what a slow follower holds in memory for each partition.  A shard
 * therefore has one large window, and lends it to a group that has filled its own.
 *
 * Locality: the shard.
 *
 * Private: for this folder alone.
 */
#ifndef REPLICA_SEND_WINDOW_H
#define REPLICA_SEND_WINDOW_H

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

/* Notes that a send of the running group has filled its window to a follower. */
void send_window_filled(struct replica_group *group);

#endif
