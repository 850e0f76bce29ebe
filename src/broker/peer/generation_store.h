/* SPDX-License-Identifier: Apache-2.0
 *
 * generation_store.h -- reads and writes the generations that a data directory holds: its own, and
 * those that the broker has heard from the others.
 *
 * Locality: any thread; both functions block.
 */
#ifndef BROKER_PEER_GENERATION_STORE_H
#define BROKER_PEER_GENERATION_STORE_H

#include "broker/state/generations.h"
#include "broker/state/own_generations.h"

/* `commit-checkpoint` has room for so many of the others.  More need the file `generations`. */
#define GENERATIONS_IN_CHECKPOINT_MAX 16

/* Each is 0 or a negative errno. */
struct generation_store_results {
    int write;    /* of `commit-checkpoint` */
    int sync;     /* of the same */
    int overflow; /* of replacing `generations` */
};

/* Fills both tables, which must be zeroed.  Invalid records count as missing.  Returns 0 or a
 * negative errno. */
int generation_store_read(const char *directory, struct own_generations *own,
                          struct generations *others);
/* Leaves the records of the generation before own->highest as they are. */
struct generation_store_results generation_store_write(const char *directory,
                                                       const struct own_generations *own,
                                                       const struct generations *others);

#endif
