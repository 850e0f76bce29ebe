/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_work.h -- brings a client's request about one transactional id to its coordinator, with a
 * fresh producer id if the coordinator asks for one.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TXN_WORK_H
#define BROKER_API_TXN_WORK_H

#include "broker/api/producer_ids.h"
#include "broker/coordinator/txn_coordinator.h"

struct request;

/* Lives in the request's arena.  The handler fills item.request, and finds the answer there. */
struct txn_work {
    struct request *request;
    struct txn_item item;
    void (*respond)(struct txn_work *work, enum wire_error error);
    struct producer_id_wait id_wait;
    struct ask ask;
    struct ask_item *items[1];
};

/* Returns NULL when the arena is exhausted; the request is dropped then. */
struct txn_work *txn_work_new(struct request *request,
                              void (*respond)(struct txn_work *work, enum wire_error error));
void txn_work_send(struct txn_work *work);

/* Returns the code for a response.  Versions before fenced_min_version lack PRODUCER_FENCED. */
int16_t txn_error_code(const struct request *request, enum wire_error error,
                       int16_t fenced_min_version);

#endif
