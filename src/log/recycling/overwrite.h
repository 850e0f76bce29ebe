/* SPDX-License-Identifier: Apache-2.0
 *
 * overwrite.h -- adds the writes to a recycled segment to a flush
 * (docs/internals/design/flush.md).
 *
 * Invariant: no WAL record holds bytes of a recycled segment, because a replay writes no end mark.
 *
 * Locality: the owner of the log.
 */
#ifndef LOG_RECYCLING_OVERWRITE_H
#define LOG_RECYCLING_OVERWRITE_H

#include "log/flush.h"
#include "log/state.h"

/* Adds batches of one recycled segment from this place of the tail on, and returns the place behind
 * them.  Seals the segment when the others do not fit, or overwriting no longer pays. */
size_t log_overwrite(struct log *log, struct log_flush *flush, size_t place);
/* Cuts a recycled segment behind its batches, and makes that durable before the later steps. */
void log_overwrite_seal(struct log_flush *flush, struct log_segment *segment);

#endif
