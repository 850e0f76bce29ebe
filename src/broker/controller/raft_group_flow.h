/* SPDX-License-Identifier: Apache-2.0
 *
 * raft_group_flow.h -- starts and stops the Raft groups of a topic's partitions on all brokers,
 * from the controller leader (controller_start_groups(), controller_stop_groups()).
 *
 * A flow is only the fast path.  A broker that it does not reach starts and stops its groups by
 * itself (reconciler.h).
 *
 * Locality: shard 0.
 *
 * Private: other folders change the metadata (proposal_line.h), which starts and stops groups.
 */
#ifndef BROKER_CONTROLLER_RAFT_GROUP_FLOW_H
#define BROKER_CONTROLLER_RAFT_GROUP_FLOW_H

#include <stdbool.h>
#include <stdint.h>

struct broker_shard;
struct raft_group_flows;

struct raft_group_flows *raft_group_flows_new(struct broker_shard *shard);
/* Ends all flows without an error, present and later ones.  The flows are gone some turns later. */
void raft_group_flows_stop(struct raft_group_flows *flows);
bool raft_group_flows_are_done(const struct raft_group_flows *flows);
void raft_group_flows_free(struct raft_group_flows *flows);

/* Notes the leader of a group; 0: the group has none. */
void raft_group_flows_leader_known(struct raft_group_flows *flows, uint64_t group_id,
                                   uint32_t leader);

#endif
