/* SPDX-License-Identifier: Apache-2.0
 *
 * load.h -- opens a segment's file and loads its index when a reader needs them.
 *
 * The index comes from the index file if that is valid, else from a scan of the segment.  The file
 * of the last segment may be older than the segment's end; the scan then begins where the file
 * ends.
 *
 * Locality: the shard; log_segment_load_blocking() also where blocking is allowed.
 */
#ifndef LOG_LOAD_H
#define LOG_LOAD_H

#include "log/state.h"

/* Starts loading, unless a load is running already, and resumes wait at its end with the outcome in
 * wait->result. */
void log_segment_load(struct log *log, struct log_segment *segment, struct log_wait *wait);
int log_segment_load_blocking(struct log *log, struct log_segment *segment);
/* Reads a range of a file so that its pages are in memory, then resumes wait. */
void log_prefetch(struct log *log, struct io_file *file, uint64_t position, uint64_t length_bytes,
                  struct log_wait *wait);

#endif
