/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_room.h -- keeps a reserve of disk space, so that a full disk stops only the intake of new
 * data.
 *
 * Each shard checks the free space every second, including quotas.  The shard is short of space
 * when at most disk_reserve_bytes are free, or when the file system has space for too few files.
 * Then the shard refuses produces with KAFKA_STORAGE_ERROR, which clients repeat; a controller here
 * creates no topics; the shard transfers its leaderships once, to brokers with space; and its
 * followers take no more data and lag.  Reads, retention and deletions continue.  Votes, term
 * starts, members, tombstones, snapshots and the controller's log are still written, into the
 * reserve, and then into the space of held_room.h.  All this ends when a little more than the
 * reserve is free again.
 *
 * A failed write still ends the broker, as every failed write does (log.md).  The next start finds
 * the disk full and takes no data.
 *
 * Locality: one for each shard, part of its upkeep.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_PARTITION_DISK_ROOM_H
#define BROKER_PARTITION_DISK_ROOM_H

#include "io/file.h"

#include <stdbool.h>

struct broker_shard;

struct disk_room {
    struct broker_shard *shard;
    struct io_timer timer;
    struct io_work work;
    bool is_looking;
    bool adjusts_held_room; /* shard 0 */
    struct io_free_space
        room; /* as last measured, without the space that is held or was given back */
    struct io_free_space known; /* the shard's copy, which no running check writes */
    int result;
};

/* Checks once, which may block, and then every second. */
void disk_room_start(struct disk_room *room, struct broker_shard *shard);
/* Stops the checks, which have ended when is_looking is false. */
void disk_room_stop(struct disk_room *room);

#endif
