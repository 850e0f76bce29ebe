/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_mirror.h -- a partition of a mirror topic: takes the batches of another cluster at
 * their own offsets, and no others until it is promoted (docs/design/mirror.md).
 *
 * Phases: NONE -> COPYING -> PROMOTING -> NONE.  A note in the log begins each of them, so a leader
 * whose metadata is behind still knows what its log may take.
 *
 * Locality: the shard of the partition; for items see broker/route/scatter.h.
 */
#ifndef BROKER_PARTITION_PARTITION_MIRROR_H
#define BROKER_PARTITION_PARTITION_MIRROR_H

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

struct mirror_state {
    enum mirror_phase phase;
    int32_t source_epoch; /* the highest leader epoch of the source's batches; -1: none */
};

struct partition_mirror {
    struct mirror_state applied;
    struct mirror_state noted; /* in the newest note that this broker proposed in noted_term */
    uint64_t noted_term;
    struct list held;          /* items whose batches are not all appended, in their order */
    struct list appended;      /* items that wait for the commit, and then for the log's start */
    int64_t source_end_offset; /* the newest one that an item has told this broker; -1: none */
    uint64_t heard_ns;         /* the time of this item, or else of the election; 0: not leading */
};

void partition_mirror_init(struct partition_mirror *mirror);

/* Returns true when the log of this leader takes the source's batches. */
bool partition_mirror_copies(const struct partition *partition);
/* Returns true when the log of this leader is empty, and the metadata lacks its topic. */
bool partition_may_be_new_mirror(const struct partition *partition);
/* Returns true when this broker leads, but must not append batches of this cluster yet.  The sender
 * has seen that the topic is no mirror any more, so such a batch waits. */
bool partition_awaits_promotion(const struct partition *partition);

/* Goes on with items and promotion, after a change of commit, leadership or configs. */
void partition_mirror_advance(struct partition *partition);
/* Call this when the leadership is lost. */
void partition_mirror_fail(struct partition *partition);

/* ---- The applier ---- */

/* Does nothing when the note is of another kind. */
void partition_mirror_apply(struct partition *partition, const uint8_t *note, size_t length);
void partition_mirror_reset(struct partition_mirror *mirror);
/* Puts the applied state before the content of a snapshot, unless its phase is NONE. */
void partition_mirror_prefix_snapshot(const struct partition_mirror *mirror, struct buf **content);
/* Takes the state from the beginning of a snapshot.  Returns how many bytes it has there. */
size_t partition_mirror_restore(struct partition_mirror *mirror, const uint8_t *content,
                                size_t length);

#endif
