/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_mirror.h -- a partition of a mirror topic: takes the batches of another cluster at
 * their own offsets, and no others until it is promoted (docs/internals/design/mirror.md).
 *
 * Phases: NONE -> COPYING -> PROMOTING -> NONE.  A note in the log begins each of them, so a leader
 * whose metadata is behind still knows what its log may take.
 *
 * Locality: the shard of the partition; for items see broker/route/scatter.h.
 */
#ifndef BROKER_MIRROR_PARTITION_MIRROR_H
#define BROKER_MIRROR_PARTITION_MIRROR_H

#include "base/buf.h"
#include "base/list.h"
#include "broker/route/scatter.h"

struct partition;

/* ---- Appending the source's batches ---- */

struct mirror_item {
    struct scatter_item head; /* first */
    struct buf *frame;        /* holds the batches; borrowed */
    uint8_t *batches;         /* valid and ascending; the partition stamps and consumes them */
    size_t length_bytes;
    int64_t from_offset;         /* the batches lack no record from here on */
    int64_t to_offset;           /* and up to here, which is not before their end */
    int64_t source_start_offset; /* -1: unknown */
    int64_t source_end_offset;   /* -1: unknown; afterwards the newest known one */
    /* Results, which a broker that does not lead leaves as they are: */
    const char *message; /* more about the error; static, may be NULL */
    int64_t log_start_offset;
    int64_t end_offset; /* the high watermark */
    int32_t source_epoch;
    int64_t silent_ms; /* since source_end_offset was heard */
    /* The partition's own: */
    struct list_node node;
    uint64_t awaited_offset; /* the batches are committed when the high watermark is here */
    bool has_proposed_start;
};

/* An item that is not committed at the scatter's deadline gets REQUEST_TIMED_OUT. */
extern const struct scatter_type mirror_scatter_type;

/* ---- The state ---- */

enum mirror_phase {
    MIRROR_NONE,      /* the log is empty, or takes this cluster's producers */
    MIRROR_COPYING,   /* the log takes the source's batches */
    MIRROR_PROMOTING, /* the log takes only the markers that abort the source's transactions */
};

extern const struct partition_feature mirror_feature;

/* The newest word of the source that this broker has heard as the leader. */
struct mirror_news {
    int64_t source_end_offset; /* -1: none */
    int64_t silent_ms;         /* since then, or else since the election; -1: leads no mirror */
};

struct mirror_news partition_mirror_news(const struct partition *partition);

#endif
