/* SPDX-License-Identifier: Apache-2.0
 *
 * tombstones.h -- a durable list of the groups, and of the placements of replicas, that were
 * deleted here and must never start again.
 *
 * Each shard appends to a file of its own, tombstones/<shard>.  A start reads the files of all
 * shards, so the number of shards may change.  A record holds a group id, the first placement
 * that may live, and a checksum; the largest placement of a group counts.  A torn last record is
 * cut, because its deletion had not begun.  After any other damage the valid records are written
 * anew, and the metadata tells again which other replicas are dead.
 *
 * A start forgets old records of groups that were deleted as a whole, once their directories are
 * gone.  Such a record only stops a late request to start the group, and the metadata removes an
 * empty replica that a still later request makes.  Records of placements stay: their group lives.
 *
 * Locality: the shard of its manager; opening may block.
 */
#ifndef REPLICA_TOMBSTONES_H
#define REPLICA_TOMBSTONES_H

#include "base/map.h"
#include "base/uuid.h"
#include "io/file.h"
#include "io/loop.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The newest records of a file, which a start never forgets. */
#define REPLICA_TOMBSTONES_KEPT 1024

struct replica_tombstones {
    struct io_loop *loop;
    struct io_file *file;
    uint64_t position; /* end of the written data, including the running flush */

    /* These are durable, or in a flush soon. */
    struct map stones;  /* group id -> struct tombstone, for groups with placements that may live */
    struct map deleted; /* range of group ids -> struct bitmap, for the others */

    /* New records wait in `waiting` while a flush writes `writing`. */
    struct buf *waiting;
    struct buf *writing; /* NULL: no flush runs */
    struct buf_slice slice;
    struct io_flush_step steps[2];
    struct io_flush flush;

    /* Reports that all records added before the flush are durable, or with result < 0 that none
     * will be. */
    void (*saved)(void *owner, int result);
    void *owner;
};

struct replica_tombstones_options {
    struct io_loop *loop;
    const char *directory;      /* created when missing */
    const char *data_directory; /* holds the directories of the groups */
    uint32_t shard;
    uint32_t broker_id;
    struct uuid cluster_id;
    void (*saved)(void *owner, int result);
    void *owner;
};

/* Returns false, with a message in error, on failure. */
bool replica_tombstones_open(struct replica_tombstones *tombstones,
                             const struct replica_tombstones_options *options, char *error,
                             size_t error_size);
/* No flush may be running. */
void replica_tombstones_close(struct replica_tombstones *tombstones);
/* Returns the minimum placement of the group that may live here: 0 when none was deleted,
 * REPLICA_PLACEMENT_NONE when all are dead. */
uint32_t replica_tombstones_floor(const struct replica_tombstones *tombstones,
                                  uint64_t raft_group_id);
/* Raises the floor, which must be lower.  replica_tombstones_floor() returns it at once; saved()
 * reports when it is durable. */
void replica_tombstones_add(struct replica_tombstones *tombstones, uint64_t raft_group_id,
                            uint32_t floor);
/* Starts a flush when records wait and no flush runs.  Returns true when it started one. */
bool replica_tombstones_submit(struct replica_tombstones *tombstones);
bool replica_tombstones_are_busy(const struct replica_tombstones *tombstones);

#endif
