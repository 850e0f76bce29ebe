/* SPDX-License-Identifier: Apache-2.0
 *
 * table.h -- the state of the schema registry, which every replica of _schemas builds from the
 * committed records, and the leader's answers to CallRegistry (registry.h).
 *
 * Only records change the table.  The leader serves one write at a time, and applies its batch
 * before it serves the next.
 *
 * Locality: the owner of the table.
 */
#ifndef REGISTRY_TABLE_H
#define REGISTRY_TABLE_H

#include "base/buf.h"
#include "registry/registry.h"

/* Three quarters of the largest snapshot, which is smaller than the table in memory. */
#define REGISTRY_TABLE_BYTES_MAX ((size_t)192 << 20)

struct registry_table;

/* bytes_max: the memory from which on the table takes no further schema or setting. */
struct registry_table *registry_table_new(size_t bytes_max);
void registry_table_free(struct registry_table *table);
void registry_table_clear(struct registry_table *table);
/* Applies a committed batch, and skips records that are unknown or invalid. */
void registry_table_apply(struct registry_table *table, const uint8_t *batch, size_t length);

/* Returns a new buf. */
struct buf *registry_snapshot_write(const struct registry_table *table);
/* Replaces the state.  Returns false for invalid content, and the table is empty then. */
bool registry_snapshot_restore(struct registry_table *table, const uint8_t *content, size_t length);

/* The caller owns both bufs. */
struct registry_outcome {
    struct buf *response; /* encoded; holds after the commit, or for a confirmed leader */
    struct buf *batch;    /* NULL: nothing is to be written */
    bool purges;          /* the batches of registry_purge() follow, before the response */
};

/* version: of the request, in which the response is encoded. */
struct registry_outcome registry_serve(const struct registry_table *table,
                                       const struct call_registry_request *request, int16_t version,
                                       int64_t wall_ms);
/* Returns the next batch of a subject's hard deletion, or NULL when no version is left. */
struct buf *registry_purge(const struct registry_table *table, struct wire_string subject,
                           int64_t wall_ms);

#endif
