/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_coordinator.h -- the state machine of __transaction_state, and the operation that brings a
 * request to its table (txn/txn.h).
 *
 * Locality: as coordinator_item.h says.
 */
#ifndef BROKER_COORDINATOR_TXN_COORDINATOR_H
#define BROKER_COORDINATOR_TXN_COORDINATOR_H

#include "broker/coordinator/coordinator_item.h"
#include "broker/remote/producer_ids.h"
#include "txn/txn.h"

/* A request to a coordinator.  The result's error is that of the item, and no replaced leader gives
 * a final one.  A reference in request.record belongs to the sender, also after an error. */
struct txn_item {
    struct coordinator_call call; /* first; one of several items uses only call.item */
    struct txn_request request;
    struct producer_id_wait id_wait;
};

/* Performs a txn_item, with a fresh producer id if the table needs one. */
extern const struct coordinator_operation txn_operation;

/* Sends the only item of a client's request, unless the item has an error. */
void txn_item_send(struct txn_item *item, void (*respond)(struct coordinator_call *call));
/* Returns the code for a response.  Versions before fenced_min_version lack PRODUCER_FENCED. */
int16_t txn_error_code(const struct request *request, enum wire_error error,
                       int16_t fenced_min_version);

#endif
