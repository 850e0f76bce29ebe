/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_space.h -- keeps a reserve of disk space, so that a full disk stops only the intake of new
 * data.
 *
 * Each shard checks the free space every second, including quotas.  The shard is short of space
 * when at most disk_reserve_bytes are free, or when the file system has space for too few files.
 * Then the shard refuses produces with KAFKA_STORAGE_ERROR, which clients repeat; a controller here
 * creates no topics; the shard transfers its leaderships to brokers with space; and its
 * followers take no more data and lag.  Reads, retention and deletions continue.  Votes, term
 * starts, members, tombstones, snapshots and the controller's log are still written, into the
 * reserve, and then into the space of ballast.h.  All this ends when a little more than the
 * reserve is free again.
 *
 * A failed write still ends the broker, as every failed write does (log.md).  The next start finds
 * the disk full and takes no data.
 *
 * Locality: one for each shard.
 */
#ifndef BROKER_DISK_DISK_SPACE_H
#define BROKER_DISK_DISK_SPACE_H

#include "broker/state/shard_service.h"
#include "io/file.h"

/* Checks at the start, which may block, then every second, and whenever the shard has written its
 * share of an eighth of the reserve. */
extern const struct shard_service disk_space_service;

/* Returns the result of the last check. */
struct io_free_space disk_space_known(const struct broker_shard *shard);

#endif
