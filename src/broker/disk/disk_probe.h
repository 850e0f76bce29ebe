/* SPDX-License-Identifier: Apache-2.0
 *
 * disk_probe.h -- measures how slow the disk is, and notices one that hangs: its writes neither
 * fail nor end.
 *
 * Each shard checks its flush every second.  The disk hangs when the flush has not finished a
 * single file for DISK_PROBE_HUNG_NS.  The broker then tells the others (PeerPing), which count it
 * as down, and the shard transfers its leaderships.  When the disk answers again, both end.  A
 * flush of thousands of files may take far longer than this limit: such a disk is only slow, and
 * elections would make it slower.
 *
 * Locality: one for each shard.
 */
#ifndef BROKER_DISK_DISK_PROBE_H
#define BROKER_DISK_DISK_PROBE_H

#include "broker/state/shard_service.h"

#define DISK_PROBE_HUNG_NS 5000000000ull

extern const struct shard_service disk_probe_service;

struct broker;

/* Returns the time that flushes have taken throughout the last seconds, on the slowest shard.  Any
 * shard. */
uint32_t disk_probe_flush_ms(const struct broker *broker);
/* Returns the time with which peers compare their own flushes.  An idle broker's latest periodic
 * sync counts at once: with its few samples, it would seem quick long after all disks slowed. */
uint32_t disk_probe_announced_ms(const struct broker *broker);
/* Takes the duration of shard 0's periodic sync, which stands in for its flushes while it idles. */
void disk_probe_note_sync(struct broker_shard *shard, uint64_t duration_ns);

#endif
