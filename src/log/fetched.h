/* SPDX-License-Identifier: Apache-2.0
 *
 * fetched.h -- looks at the batches that a fetch has returned, and keeps them for a response.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_FETCHED_H
#define LOG_FETCHED_H

#include "base/arena.h"
#include "log/log.h"
#include "wire/batch.h"

/* Passes the head of each batch to visit, until it returns false; head->data must not be used.
 * Call this right after the fetch, while its pages are in memory.  Returns 0 or a negative errno.
 */
int log_fetched_walk(const struct log_fetched *fetched,
                     bool (*visit)(const struct wire_batch *head, void *context), void *context);
/* Makes the batches begin with a record and have no two empty ones in a row; without a record, only
 * the last stays.  Returns 0, or a negative errno of their file after releasing them. */
int log_fetched_shape(struct log_fetched *fetched, bool *has_records);
/* Moves the references into the arena, without the unused slices.  Releases them and returns NULL
 * when the arena is exhausted. */
struct log_fetched *log_fetched_move(struct log_fetched *fetched, struct arena *arena);

#endif
