/* SPDX-License-Identifier: Apache-2.0
 *
 * api_complete_reassignment.c -- CompleteReassignment (1013): a group's leader tells the
 * controller leader that a reassignment is complete.
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/reconcile/reassignment.h"
#include "broker/state/broker_shard.h"
#include "wire/complete_reassignment.h"

void api_complete_reassignment(struct request *request, struct complete_reassignment_request *body)
{
    reassignment_record_completion(request->shard, (uint64_t)body->raft_group_id,
                                   body->assignment_version);
    request_end(request);
}
