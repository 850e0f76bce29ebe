/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_store.h -- reads and writes the generations that a data directory holds: its own, and
 * those that the broker has heard from the others.
 *
 * Both lie in the first page of `commit-checkpoint`, so storing them needs no free disk space.
 * The page has room for GENERATIONS_IN_CHECKPOINT_MAX other directories.  For example, a broker
 * with 20 peers stores the 16 that rose last in the page, and all 20 in the file `generations`.
 *
 * Locality: any thread; all functions block.
 */
#ifndef BROKER_IDENTITY_GENERATION_STORE_H
#define BROKER_IDENTITY_GENERATION_STORE_H

#include "broker/identity/generations.h"
#include "broker/identity/own_generations.h"

/* `commit-checkpoint` has room for so many of the others.  More need the file `generations`. */
#define GENERATIONS_IN_CHECKPOINT_MAX 16

/* Fills both tables, which must be zeroed.  Invalid records count as missing.  Returns 0 or a
 * negative errno. */
int generation_store_read(const char *directory, struct own_generations *own,
                          struct generations *others);
/* Writes to `commit-checkpoint` and syncs it.  Leaves the records of the generation before
 * own->highest as they are.  Returns 0 or a negative errno; that of the sync goes to sync_result.
 */
int generation_store_write(const char *directory, const struct own_generations *own,
                           const struct generations *others, int *sync_result);
/* Replaces the file `generations`.  Returns 0 or a negative errno. */
int generation_store_write_overflow(const char *directory, const struct own_generations *own,
                                    const struct generations *others);

#endif
