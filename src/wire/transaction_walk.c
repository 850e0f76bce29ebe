/* SPDX-License-Identifier: Apache-2.0
 *
 * transaction_walk.c -- keeps the listed transactions that have begun and have no marker yet.
 */
#include "wire/transaction_walk.h"

#include "base/memory.h"

#include <stdlib.h>
#include <string.h>

static int compare_transactions(const void *left, const void *right)
{
    int64_t a = ((const struct fetch_response_aborted_transaction *)left)->first_offset;
    int64_t b = ((const struct fetch_response_aborted_transaction *)right)->first_offset;
    return (a > b) - (a < b);
}

void transaction_walk_begin(struct transaction_walk *walk,
                            const struct fetch_response_aborted_transaction *listed, size_t count)
{
    *walk = (struct transaction_walk){.count = count};
    if (count > 0) {
        walk->listed =
            memcpy(memory_allocate(count * sizeof *listed), listed, count * sizeof *listed);
        qsort(walk->listed, count, sizeof *listed, compare_transactions);
    }
}

bool transaction_walk_next(struct transaction_walk *walk, const struct wire_batch *batch)
{
    while (walk->begun_count < walk->count && walk->listed[walk->begun_count].first_offset <=
                                                  batch->base_offset + batch->last_offset_delta) {
        struct fetch_response_aborted_transaction *begun = &walk->listed[walk->begun_count++];
        map_put(&walk->running, (uint64_t)begun->producer_id, begun);
    }
    if (wire_batch_is_control(batch)) {
        map_take(&walk->running, (uint64_t)batch->producer_id);
    }
    return wire_batch_is_transactional(batch) &&
           map_get(&walk->running, (uint64_t)batch->producer_id) != NULL;
}

void transaction_walk_end(struct transaction_walk *walk)
{
    map_free(&walk->running);
    memory_free(walk->listed);
    *walk = (struct transaction_walk){0};
}
