/* SPDX-License-Identifier: Apache-2.0
 *
 * transaction_walk.h -- tells which batches of a Fetch response belong to the transactions that it
 * lists, as a consumer with read_committed must.
 *
 * The response names each aborted transaction by its producer and first offset.  From that offset
 * on, the producer's transactional batches belong to the transaction, up to its next marker.
 *
 * Locality: any; plain data.
 */
#ifndef WIRE_TRANSACTION_WALK_H
#define WIRE_TRANSACTION_WALK_H

#include "base/map.h"
#include "wire/batch.h"
#include "wire/fetch.h"

/* Zeroed: a walk without transactions. */
struct transaction_walk {
    struct fetch_response_aborted_transaction *listed; /* a copy, by first offset */
    size_t count;
    size_t begun_count;
    struct map running; /* by producer id */
};

void transaction_walk_begin(struct transaction_walk *walk,
                            const struct fetch_response_aborted_transaction *listed, size_t count);
/* Takes the response's next batch.  Returns true when it has records of a listed transaction. */
bool transaction_walk_next(struct transaction_walk *walk, const struct wire_batch *batch);
/* Leaves a walk without transactions. */
void transaction_walk_end(struct transaction_walk *walk);

#endif
