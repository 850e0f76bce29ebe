/* SPDX-License-Identifier: Apache-2.0
 *
 * replica_files.h -- reads a replica's batches from the files of its host.  Only the reader of
 * batch heads is the product's code.  Segments are read in the order of their names.
 *
 * - replica-divergence: two batches have a gap between them, or the files end below the high
 *   watermark.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_REPLICA_FILES_H
#define TESTS_SIM_CLUSTER_SIM_REPLICA_FILES_H

#include "wire/batch.h"

#include <stdbool.h>
#include <stdint.h>

struct cluster_sim;

struct replica_files {
    struct cluster_sim *sim;
    uint32_t host;
    uint64_t raft_group_id;
    int64_t start_offset; /* start of the log: batches below may be removed at any time */
    int64_t end_offset;   /* the high watermark: only batches below it are read */
    void *context;        /* for the caller */
};

/* Returns whether no running replica has appends that only the write-ahead stream holds. */
bool replica_files_are_written(struct cluster_sim *sim);

/* Calls take for each batch of the group in order, also for batches below the start.  is_compacted:
 * passes over a segment that starts inside the previous one, because compaction left it and the
 * broker is about to remove it.  Returns false when the group does not run on the host. */
bool replica_files_read(
    struct cluster_sim *sim, uint32_t host, uint64_t raft_group_id, bool is_compacted,
    void (*take)(const struct replica_files *files, const struct wire_batch *batch), void *context);

#endif
