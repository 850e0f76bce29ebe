/* SPDX-License-Identifier: Apache-2.0
 *
 * cache.h -- bounds memory that logs do not need but use as a cache: saved batches in tails, open
 * files and loaded indexes of closed segments.
 *
 * All tails of a stream share one budget, in which a buf counts once, however many logs have
 * batches in it.  Batches that the host has still to apply or to send (log_keep_after()) stay up to
 * a larger budget, because they would be read back at once.  A log that is idle for a while keeps
 * nothing, and the stream's arrays shrink again after a burst.
 *
 * Locality: the shard.
 */
#ifndef LOG_CACHE_H
#define LOG_CACHE_H

#include "log/state.h"

#define LOG_CACHE_BYTES_MAX (16u << 20)
#define LOG_CACHE_KEPT_TIMES 4
#define LOG_CACHE_KEPT_BYTES_MAX (LOG_CACHE_KEPT_TIMES * LOG_CACHE_BYTES_MAX)
#define LOG_CACHE_IDLE_MS 2000

void log_cache_init(struct log_stream *stream);
void log_cache_free(struct log_stream *stream);
/* Starts the timer that frees what idle logs and finished flushes keep, unless it is running. */
void log_cache_watch_idle(struct log_stream *stream);
/* Marks the log as the most recently used one. */
void log_cache_touch(struct log *log);
/* Notes that a consumer has fetched, or that a follower needs a file.  New pages then stay in the
 * page cache for page_cache_keep_ms. */
void log_cache_note_read(struct log *log);
void log_cache_push(struct log *log, const struct log_tail_entry *entry);
void log_cache_drop_last(struct log *log);
/* Drops tail entries below an offset, which must be durable. */
void log_cache_drop_below(struct log *log, uint64_t offset);
/* Notes that more batches of the tail can be read from their files. */
void log_cache_saved(struct log *log);
/* Trims the tails of the whole stream to their budget. */
void log_cache_trim(struct log_stream *stream);
/* Makes room for a segment that was loaded: closes the files and frees the indexes of the closed
 * segments that were used least recently. */
void log_cache_loaded(struct log *log, struct log_segment *segment);
/* Removes the log from the list; its unsaved entries stay in memory. */
void log_cache_forget(struct log *log);

#endif
