/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_transfer.h -- transfers the leadership of a group to another broker on request.
 *
 * A request may get lost or be refused.  Its sender sees the new leader in the leader table, and
 * may ask again.
 *
 * Locality: see each function.
 */
#ifndef BROKER_RECONCILE_LEADER_TRANSFER_H
#define BROKER_RECONCILE_LEADER_TRANSFER_H

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct replica_group;

/* Returns true when the broker votes in the group, answers and has caught up.  This broker leads
 * the group; to be called on the shard of the group. */
bool leader_may_transfer_to(const struct replica_group *group, uint32_t broker_id);

/* Transfers the leadership of the group to the broker if this broker leads and the other one may
 * lead.  Any shard. */
void leader_transfer_begin(struct broker_shard *shard, uint64_t raft_group_id,
                           uint32_t to_broker_id);

/* Asks the leader, which may be this broker, for the transfer (PassLead, 1014).  The request is
 * lost when there is no connection to the leader.  Any shard. */
void leader_transfer_request(struct broker_shard *shard, uint64_t raft_group_id, uint32_t leader,
                             uint32_t to_broker_id);

#endif
