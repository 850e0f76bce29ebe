/* SPDX-License-Identifier: Apache-2.0
 *
 * api_withdraw_replica.c -- WithdrawReplica (1012): the broker of a damaged replica and the group's
 * leader agree to replace the replica (repair.h).  The request has no response.
 *
 * Locality: shard 0, which passes the request to the shard of the group.
 */
#include "broker/api/api.h"
#include "broker/reconcile/repair.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "wire/withdraw_replica.h"

static void withdraw(struct broker_shard *shard, const void *message)
{
    repairs_take(shard->repairs, message);
}

void api_withdraw_replica(struct request *request, struct withdraw_replica_request *body)
{
    if (body->raft_group_id == CLUSTER_CONTROLLER_GROUP_ID ||
        body->raft_group_id >= CLUSTER_FIRST_PARTITION_GROUP_ID) {
        const struct repair_message repair = {.raft_group_id = (uint64_t)body->raft_group_id,
                                              .number = body->number,
                                              .from = request->peer_broker_id,
                                              .is_out = body->is_out};
        shard_notify(request->shard, shard_of_raft_group(request->shard, repair.raft_group_id),
                     withdraw, &repair, sizeof repair);
    }
    request_end(request);
}
