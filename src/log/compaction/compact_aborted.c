/* SPDX-License-Identifier: Apache-2.0
 *
 * compact_aborted.c -- searches aborted transactions by producer and offset.
 */
#include "log/compaction/compact_aborted.h"

#include <stdlib.h>

/* Overlapping ranges count as equal.  The transactions of one producer never overlap. */
static int compare(const void *left_pointer, const void *right_pointer)
{
    const struct log_aborted *left = left_pointer;
    const struct log_aborted *right = right_pointer;
    if (left->producer_id != right->producer_id) {
        return left->producer_id < right->producer_id ? -1 : 1;
    }
    return (left->first_offset > right->marker_offset) -
           (left->marker_offset < right->first_offset);
}

bool compact_aborted_holds(struct compact_aborted *aborted, const struct wire_batch *batch)
{
    if (!wire_batch_is_transactional(batch) || aborted->count == 0) {
        return false;
    }
    const struct log_aborted wanted = {batch->producer_id, batch->base_offset, batch->base_offset};
    if (!aborted->is_sorted) {
        qsort(aborted->transactions, aborted->count, sizeof wanted, compare);
        aborted->is_sorted = true;
    }
    return bsearch(&wanted, aborted->transactions, aborted->count, sizeof wanted, compare) != NULL;
}
