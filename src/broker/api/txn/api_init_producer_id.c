/* SPDX-License-Identifier: Apache-2.0
 *
 * api_init_producer_id.c -- InitProducerId: gives a producer its id and epoch.
 *
 * Any broker serves an idempotent producer.  It always gets a new id, and its sequence numbers
 * begin again in every partition.  A transactional producer asks its coordinator, which fences
 * earlier producers of that transactional id and aborts their transaction.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/coordinator/txn_coordinator.h"
#include "broker/remote/producer_ids.h"
#include "wire/init_producer_id.h"

#define FENCED_MIN_VERSION 4

static void respond(struct coordinator_call *call)
{
    enum wire_error error = call->item.head.error;
    struct txn_producer granted = container_of(call, struct txn_item, call)->request.granted;
    struct init_producer_id_response response;
    init_producer_id_response_init(&response);
    response.error_code = txn_error_code(call->request, error, FENCED_MIN_VERSION);
    response.producer_id = error == WIRE_ERROR_NONE ? granted.id : -1;
    response.producer_epoch = (int16_t)(error == WIRE_ERROR_NONE ? granted.epoch : -1);
    init_producer_id_respond(call->request, &response);
}

static void grant_idempotent(struct producer_id_wait *wait, int64_t producer_id)
{
    struct txn_item *txn = container_of(wait, struct txn_item, id_wait);
    txn->request.granted = (struct txn_producer){producer_id, 0};
    txn->call.item.head.error =
        producer_id >= 0 ? WIRE_ERROR_NONE : WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    respond(&txn->call);
}

void api_init_producer_id(struct request *request, struct init_producer_id_request *body)
{
    struct txn_item *txn = coordinator_call_new(request, body, sizeof *txn);
    if (txn == NULL) {
        return;
    }
    bool is_transactional = body->transactional_id.length >= 0;
    enum wire_error error =
        is_transactional ? access_check(request, ACCESS_TRANSACTIONAL_ID, body->transactional_id)
                         : access_check_some_topic(request);
    /* A producer that continues names both, a new one names neither. */
    bool names_both = body->producer_id >= 0 && body->producer_epoch >= 0;
    if (error == WIRE_ERROR_NONE && !names_both &&
        (body->producer_id != -1 || body->producer_epoch != -1)) {
        error = WIRE_ERROR_INVALID_REQUEST;
    }
    if (error == WIRE_ERROR_NONE && !is_transactional) {
        txn->id_wait.done = grant_idempotent;
        producer_ids_take(request->shard, &txn->id_wait);
        return;
    }
    txn->call.item.head.error = error;
    txn->request = (struct txn_request){.kind = TXN_INIT,
                                        .transactional_id = body->transactional_id,
                                        .producer = {body->producer_id, body->producer_epoch},
                                        .timeout_ms = body->transaction_timeout_ms};
    txn_item_send(txn, respond);
}
