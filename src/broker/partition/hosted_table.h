/* SPDX-License-Identifier: Apache-2.0
 *
 * hosted_table.h -- the state that a partition of an internal topic builds from its records.
 *
 * The partition passes on what its Raft group reports (replica/applier.h), and stores the table in
 * its snapshots.
 *
 * Locality: the shard of the partition.
 */
#ifndef BROKER_PARTITION_HOSTED_TABLE_H
#define BROKER_PARTITION_HOSTED_TABLE_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct applier_leadership;
struct hosted_table;
struct partition;

struct hosted_table_type {
    void (*apply)(struct hosted_table *hosted, const uint8_t *batch, size_t length);
    void (*committed)(struct hosted_table *hosted, uint64_t high_watermark);
    /* lost: this broker no longer leads in the same term. */
    void (*leadership_changed)(struct hosted_table *hosted, bool lost,
                               const struct applier_leadership *leadership);
    /* Returns a new buf.  With is_optional, returns NULL for an empty table. */
    struct buf *(*snapshot_write)(struct hosted_table *hosted);
    bool (*snapshot_restore)(struct hosted_table *hosted, const uint8_t *content, size_t length);
    void (*reset)(struct hosted_table *hosted);
    /* Frees the table, when the partition no longer leads. */
    void (*release)(struct hosted_table *hosted);
};

struct hosted_table {
    const struct hosted_table_type *type;
    bool is_optional;  /* a snapshot may lack it: earlier builds could host a topic of this name */
    bool is_essential; /* see struct applier */
};

/* Returns NULL unless the partition runs and hosts a table.  Accepts NULL. */
struct hosted_table *partition_hosted_table(const struct partition *partition);
/* Proposes a borrowed batch of the table.  Returns the offset behind the batch, or 0 when the log
 * takes none now. */
uint64_t partition_propose_hosted(struct partition *partition, struct buf *batch);
/* Makes a read barrier in the Raft group of a running partition (replica_read_barrier()). */
void partition_read_barrier(const struct partition *partition,
                            void (*done)(void *context, bool is_confirmed), void *context);

#endif
