/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_transfer.c -- see leader_transfer.h.
 */
#include "broker/reconcile/leader_transfer.h"

#include "base/assert.h"
#include "base/trace.h"
#include "broker/controller/membership_step.h"
#include "broker/peer/peer_link.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "wire/pass_lead.h"

#include <inttypes.h>

struct transfer_order {
    uint64_t raft_group_id;
    uint32_t to_broker_id;
};

bool leader_may_transfer_to(const struct replica_group *group, uint32_t broker_id)
{
    struct replica_group_view view;
    const struct replica_member_view *member = NULL;
    replica_group_view(group, &view);
    return member_role_of(&view, broker_id, &member) == MEMBER_VOTER &&
           member_is_caught_up(&view, member);
}

static void transfer(struct broker_shard *shard, const void *data)
{
    const struct transfer_order *order = data;
    struct replica_group *group = replica_group_find(shard->replicas, order->raft_group_id);
    if (group == NULL || !replica_leadership(group).is_leader ||
        order->to_broker_id == shard->broker_id ||
        !leader_may_transfer_to(group, order->to_broker_id)) {
        return;
    }
    enum replica_result result = replica_transfer_leadership(group, order->to_broker_id);
    if (result == REPLICA_OK) {
        trace_info("Transferring leadership of group %" PRIu64 " to broker %" PRIu32
                   ", as requested",
                   order->raft_group_id, order->to_broker_id);
        counter_add(&shard->stats.leaders_transferred, 1);
    } else {
        trace_debug("Leadership of group %" PRIu64 " is not transferred to broker %" PRIu32 ": %s",
                    order->raft_group_id, order->to_broker_id, replica_result_text(result));
    }
}

void leader_transfer_begin(struct broker_shard *shard, uint64_t raft_group_id,
                           uint32_t to_broker_id)
{
    const struct transfer_order order = {raft_group_id, to_broker_id};
    shard_notify(shard, shard_of_raft_group(shard, raft_group_id), transfer, &order, sizeof order);
}

void leader_transfer_request(struct broker_shard *shard, uint64_t raft_group_id, uint32_t leader,
                             uint32_t to_broker_id)
{
    require(leader != 0 && to_broker_id != 0);
    if (leader == shard->broker_id) {
        leader_transfer_begin(shard, raft_group_id, to_broker_id);
        return;
    }
    struct pass_lead_request request;
    pass_lead_request_init(&request);
    request.raft_group_id = (int64_t)raft_group_id;
    request.broker_id = to_broker_id;
    /* The request may get lost, as the header says. */
    (void)peer_link_notify(shard->links, leader, PASS_LEAD_TYPE, pass_lead_request_encode,
                           &request);
}
