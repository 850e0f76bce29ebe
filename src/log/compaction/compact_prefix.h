/* SPDX-License-Identifier: Apache-2.0
 *
 * compact_prefix.h -- finds the part of fetched batches from which compaction may have removed
 * markers.
 *
 * A removed marker lies in a filler, and no transactional records precede that filler.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_COMPACTION_COMPACT_PREFIX_H
#define LOG_COMPACTION_COMPACT_PREFIX_H

#include "log/log.h"

/* Raises *offset to the first batch, and behind all fillers before the first transactional records.
 * Call this right after the fetch, while its pages are in memory.  Returns 0 or a negative errno.
 */
int compact_prefix_skip(const struct log_fetched *fetched, int64_t *offset);

#endif
