/* SPDX-License-Identifier: Apache-2.0
 *
 * save_index.h -- keeps index files near the end of a log, so that no start scans a whole segment.
 *
 * After a crash the applier reads from its snapshot on, which needs the index of the last segment.
 * With each snapshot the log therefore saves that index up to there; load.c scans only the rest.
 *
 * Locality: the shard of the log.
 *
 * Private: for this folder alone.
 */
#ifndef LOG_SAVE_INDEX_H
#define LOG_SAVE_INDEX_H

#include "log/state.h"

/* Loads the part of a segment's index from before the log was opened, and then saves the index. */
void log_load_to_save_index(struct log *log, struct log_segment *segment);

#endif
