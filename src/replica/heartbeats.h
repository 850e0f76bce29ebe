/* SPDX-License-Identifier: Apache-2.0
 *
 * heartbeats.h -- frames between managers that serve as heartbeats for all groups of a shard at
 * once.
 *
 * Locality: the shard of its manager.
 */
#ifndef REPLICA_HEARTBEATS_H
#define REPLICA_HEARTBEATS_H

#include <stdint.h>

struct replica_frame_head;
struct replica_manager;
struct replica_peer;

/* Notes a frame from a peer's shard that can share groups with this one. */
void replica_heartbeats_heard(struct replica_manager *manager,
                              const struct replica_frame_head *head);
/* Returns the time of the last frame from the peer's shard of this group.  The peer must have sent
 * a frame. */
uint64_t replica_heartbeats_heard_ticks(const struct replica_peer *peer, uint64_t raft_group_id);
/* Tells the groups which peers have been silent for an election timeout.  Called once a turn,
 * before groups are collected. */
void replica_heartbeats_look(struct replica_manager *manager);
/* Begins a frame for each peer once in every heartbeat interval.  Called once a turn, before the
 * frames are sent. */
void replica_heartbeats_send(struct replica_manager *manager);
/* Returns the tick at which one of these functions has work, or REPLICA_DUE_NEVER. */
uint64_t replica_heartbeats_due_ticks(const struct replica_manager *manager);

#endif
