/* SPDX-License-Identifier: Apache-2.0
 *
 * api_pass_lead.c -- PassLead (1014): another broker asks this one to transfer the leadership of a
 * group (leader_transfer.h).  Has no response.
 *
 * Locality: shard 0, which passes it on to the shard of the group.
 */
#include "broker/api/api.h"
#include "broker/reconcile/leader_transfer.h"
#include "broker/state/broker_shard.h"
#include "wire/pass_lead.h"

void api_pass_lead(struct request *request, struct pass_lead_request *body)
{
    if (body->raft_group_id >= CLUSTER_FIRST_PARTITION_GROUP_ID) {
        leader_transfer_begin(request->shard, (uint64_t)body->raft_group_id, body->broker_id);
    }
    request_end(request);
}
