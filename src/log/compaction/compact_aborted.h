/* SPDX-License-Identifier: Apache-2.0
 *
 * compact_aborted.h -- tells a compaction which batches belong to aborted transactions.
 *
 * Locality: that of its pass.
 */
#ifndef LOG_COMPACTION_COMPACT_ABORTED_H
#define LOG_COMPACTION_COMPACT_ABORTED_H

#include "log/compaction/compaction.h"
#include "wire/batch.h"

struct compact_aborted {
    struct log_aborted *transactions;
    size_t count;
    bool is_sorted; /* the first search sorts them, off the loop */
};

/* Returns true when a batch that is no marker belongs to one of the transactions. */
bool compact_aborted_holds(struct compact_aborted *aborted, const struct wire_batch *batch);

#endif
