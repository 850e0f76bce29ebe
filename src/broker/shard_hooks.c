/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_hooks.c -- the actions of a shard when a link is ready, or a group has a new leader.
 *
 * Locality: the shard's own thread.
 */
#include "broker/controller/forward.h"
#include "broker/controller/raft_group_flow.h"
#include "broker/controller/registration.h"
#include "broker/route/leader_feed.h"
#include "broker/shard_parts.h"

void broker_shard_peer_connected(struct broker_shard *state, uint32_t broker_id)
{
    leader_feed_announce(state->leader_feed, broker_id);
}

void broker_shard_leader_changed(struct broker_shard *state, uint64_t raft_group_id,
                                 uint32_t leader)
{
    if (state->controller == NULL) {
        return;
    }
    raft_group_flows_leader_known(state->flows, raft_group_id, leader);
    if (raft_group_id == CLUSTER_CONTROLLER_GROUP_ID) {
        forwarder_wake(state->forwarder);
        registration_wake(state->registration);
    }
}
