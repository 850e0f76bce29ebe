/* SPDX-License-Identifier: Apache-2.0
 *
 * remote_cache.h -- a shard's cache of trailers and chunks from the archive (archive/object.h).
 *
 * A lookup never waits.  It returns a checked piece, or orders the download and returns
 * READ_DOWNLOADING.  The end of the download wakes the partition's fetches, observers and remote
 * waits, which then look again.  READ_UNREACHABLE means that the archive has failed or is slow;
 * later lookups repeat the download.
 *
 * Locality: the shard of the partition.
 *
 * Private: other folders use partition/partition_reader.h.
 */
#ifndef BROKER_TIER_REMOTE_CACHE_H
#define BROKER_TIER_REMOTE_CACHE_H

#include "archive/list.h"
#include "archive/object.h"
#include "broker/partition/partition_reader.h"
#include "broker/state/shard_service.h"
#include "producer/aborts.h"

struct partition;

/* Valid in this turn. */
struct remote_object {
    struct archive_trailer trailer; /* without its transactions */
    struct producer_aborts aborts;
};

enum remote_need {
    REMOTE_NOW,   /* a reader waits: the download queues for memory */
    REMOTE_AHEAD, /* a reader may come: the download takes only memory that is free */
};

enum read_outcome remote_cache_object(const struct partition *partition,
                                      const struct archive_entry *entry, enum remote_need need,
                                      struct remote_object **object);
/* *batches is borrowed until the next call. */
enum read_outcome remote_cache_chunk(struct remote_object *object, uint32_t number,
                                     enum remote_need need, struct buf **batches);
/* Says that a reader has reached the end of a cached chunk, whose memory may now serve others. */
void remote_cache_pass(struct remote_object *object, uint32_t number);

/* See struct remote_reader. */
void remote_cache_await(const struct partition *partition, struct remote_wait *wait);

extern const struct shard_service remote_cache_service;

#endif
