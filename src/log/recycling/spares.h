/* SPDX-License-Identifier: Apache-2.0
 *
 * spares.h -- the files of deleted segments that a busy log keeps for its next segments
 * (docs/internals/design/flush.md).
 *
 * Invariant: a spare belongs to one log, so all its batches have lower offsets than the new ones.
 *
 * Locality: the shard, unless a function may block.
 */
#ifndef LOG_RECYCLING_SPARES_H
#define LOG_RECYCLING_SPARES_H

#include "log/segment.h"

#define LOG_SPARE_SUFFIX ".spare"

struct log;
struct log_stream;

/* Returns whether the log's flushes are large enough to do without the write-ahead stream. */
bool log_spares_pay(const struct log *log);
/* Chooses spares among so many first segments, before retention drops them. */
void log_spares_choose(struct log *log, size_t dropped_count);
/* Takes over the files of a segment whose deletion is durable.  Returns false if it was not chosen.
 */
bool log_spares_adopt(struct log *log, uint64_t base_offset);
/* Makes a new segment a recycled one, if a spare is ready.  Returns the spare's path, which the
 * caller frees, or NULL. */
char *log_spares_take(struct log *log, struct log_segment *segment);
/* Ends the stream's care for the spares of an idle log. */
void log_spares_detach(struct log *log);
/* Removes the spares of a detached log.  May block. */
void log_spares_remove(struct log *log);

void log_spares_init(struct log_stream *stream);

#endif
