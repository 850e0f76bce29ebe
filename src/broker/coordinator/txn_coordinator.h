/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_coordinator.h -- joins the table of transactional ids (txn/txn.h) to the Raft group of its
 * partition of __transaction_state, and brings requests to it.
 *
 * Locality: the shard of the partition; asks as ask.h says.
 */
#ifndef BROKER_COORDINATOR_TXN_COORDINATOR_H
#define BROKER_COORDINATOR_TXN_COORDINATOR_H

#include "broker/partition/ask.h"
#include "txn/txn.h"

/* A request to the coordinator in head.group_id.  The answer's error is head.error, and no replaced
 * leader gives a final one.  A reference in request.record belongs to the asker, also after an
 * error. */
struct txn_item {
    struct ask_item head; /* first */
    struct txn_request request;
    struct ask *ask; /* private, as is shard */
    struct broker_shard *shard;
};

void txn_perform(struct broker_shard *shard, struct ask *ask);

#endif
