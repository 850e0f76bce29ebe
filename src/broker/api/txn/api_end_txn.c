/* SPDX-License-Identifier: Apache-2.0
 *
 * api_end_txn.c -- EndTxn: commits or aborts a transaction.
 *
 * The response means that the decision is durable; the markers follow.  The request's version
 * chooses the protocol, as in Kafka.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/coordinator/txn_coordinator.h"
#include "wire/end_txn.h"

#define FENCED_MIN_VERSION 2
#define TRANSACTIONS_V2_MIN_VERSION 5

static void respond(struct coordinator_call *call)
{
    struct txn_producer granted = container_of(call, struct txn_item, call)->request.granted;
    struct end_txn_response response;
    end_txn_response_init(&response);
    response.error_code = txn_error_code(call->request, call->item.head.error, FENCED_MIN_VERSION);
    if (response.error_code == WIRE_ERROR_NONE) {
        response.producer_id = granted.id;
        response.producer_epoch = granted.epoch;
    }
    end_txn_respond(call->request, &response);
}

void api_end_txn(struct request *request, struct end_txn_request *body)
{
    struct txn_item *txn = coordinator_call_new(request, body, sizeof *txn);
    if (txn == NULL) {
        return;
    }
    txn->call.item.head.error =
        access_check(request, ACCESS_TRANSACTIONAL_ID, body->transactional_id);
    txn->request = (struct txn_request){
        .kind = body->committed ? TXN_COMMIT : TXN_ABORT,
        .transactional_id = body->transactional_id,
        .producer = {body->producer_id, body->producer_epoch},
        .is_transactions_v2 = request->version >= TRANSACTIONS_V2_MIN_VERSION,
    };
    txn_item_send(txn, respond);
}
