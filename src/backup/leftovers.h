/* SPDX-License-Identifier: Apache-2.0
 *
 * leftovers.h -- decides when an object that no manifest names may be deleted.
 *
 * A controller leader knows its own uploads, and the objects of manifests that it has deleted.  Any
 * other object is unknown: its manifest may be on its way, from another cluster or in a copy of the
 * archive.  A copy can keep the times of its files, so their age proves nothing.
 *
 * Does no I/O.  Locality: its owner.
 */
#ifndef BACKUP_LEFTOVERS_H
#define BACKUP_LEFTOVERS_H

#include <stdbool.h>
#include <stdint.h>

struct leftovers;

/* An unknown object goes when this leader has seen it unnamed for retention_ms. */
struct leftovers *leftovers_new(int64_t retention_ms);
void leftovers_free(struct leftovers *leftovers); /* accepts NULL */

/* Notes an object that may go unless a manifest names it. */
void leftovers_add_known(struct leftovers *leftovers, const char *key);

/* Returns true when the object may be deleted.  A sweep calls this for each unnamed object.
 * now_ms: of a monotonic clock. */
bool leftovers_judge(struct leftovers *leftovers, const char *key, int64_t now_ms);
/* Forgets the objects that the sweep has not asked about, because they are named or gone. */
void leftovers_end_sweep(struct leftovers *leftovers);

#endif
