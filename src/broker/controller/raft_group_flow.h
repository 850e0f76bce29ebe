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
 * Private: other folders change the metadata (metadata_write.h), which starts and stops groups.
 */
#ifndef BROKER_CONTROLLER_RAFT_GROUP_FLOW_H
#define BROKER_CONTROLLER_RAFT_GROUP_FLOW_H

#include "broker/state/shard_service.h"

#include <stdbool.h>
#include <stdint.h>

struct raft_group_flows;

/* The stop ends all flows without an error, present and later ones. */
extern const struct shard_service raft_group_flow_service;

/* Notes the leader of a group; 0: the group has none. */
void raft_group_flows_leader_known(struct raft_group_flows *flows, uint64_t raft_group_id,
                                   uint32_t leader);

#endif
