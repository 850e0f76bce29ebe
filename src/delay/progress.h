/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.h -- the durable state of a delay topic's partition: which records have been forwarded.
 *
 * The leader forwards records in the order of due time and offset.  So three numbers, a step, name
 * all that it has forwarded: the last record, and how far the leader had read the log then.  A
 * later step usually covers the earlier ones.  It does not when overdue records have arrived or the
 * clock has gone back, so the progress has a few steps.  Its size never depends on the number of
 * records.
 *
 * A partition of the target that does not take its batch is left behind as a straggler, with steps
 * of its own.  The rounds go on without it, and include it again when it has taken that batch.
 *
 * The leader stores the progress as a control batch in the partition itself, which no consumer
 * sees.  docs/internals/design/delay.md gives the reasons.
 *
 * Locality: plain data.
 */
#ifndef DELAY_PROGRESS_H
#define DELAY_PROGRESS_H

#include "base/uuid.h"
#include "wire/batch.h"

#define DELAY_STEPS_MAX 8
/* A straggler keeps its old steps while it gains those of the rounds in which it catches up. */
#define DELAY_STRAGGLER_STEPS_MAX (3 * DELAY_STEPS_MAX)
#define DELAY_STRAGGLERS_MAX 1024

/* Covers the records below end_offset that are due before due_ms, and those up to offset that are
 * due at due_ms. */
struct delay_step {
    int64_t due_ms;
    int64_t offset;
    int64_t end_offset;
};

/* All that decides about the batches of a round, so that a later leader sends the same. */
struct delay_route {
    struct uuid target_id;
    int32_t partition_count;
    int64_t newest_group_id; /* of the target; metadata without this Raft group is too old */
    int64_t producer_id;     /* -1: none yet */
    int16_t producer_epoch;  /* numbers the rounds */
    bool spreads; /* keyless records go to all partitions; false only in an old stored round */
};

/* Finished rounds.  Invariant: no step covers another, and end offsets ascend. */
struct delay_steps {
    uint32_t count;
    struct delay_step at[DELAY_STRAGGLER_STEPS_MAX];
};

struct delay_straggler {
    int32_t partition;
    struct delay_steps steps; /* count for its records in place of those of the progress */
    /* It may or may not have the batch of this round, and gets no other until that is known.  The
     * route's target and partition count are then still those of the round. */
    bool is_stuck;
    struct delay_step round;
    int64_t producer_id;
    int16_t producer_epoch;
};

/* Owns its stragglers. */
struct delay_progress {
    int64_t oldest_offset;    /* all records below have been forwarded */
    struct delay_steps steps; /* at most DELAY_STEPS_MAX */
    bool is_open;             /* a round is under way, of whose records any may have arrived */
    struct delay_step round;  /* with is_open: its records are those that only this step covers */
    struct delay_route route; /* of the newest round */
    struct delay_straggler *stragglers; /* ascending by partition; from feature level 17 on */
    uint32_t straggler_count;
    int32_t straggler_partition_count; /* of the target, when they were left behind */
};

#define DELAY_PROGRESS_NONE ((struct delay_progress){.route.producer_id = -1})

static inline bool delay_step_covers(const struct delay_step *step, int64_t due_ms, int64_t offset)
{
    return offset < step->end_offset &&
           (due_ms < step->due_ms || (due_ms == step->due_ms && offset <= step->offset));
}

struct delay_progress delay_progress_copy(const struct delay_progress *progress);
void delay_progress_free(struct delay_progress *progress);
/* Returns NULL unless the partition is a straggler. */
struct delay_straggler *delay_straggler_find(const struct delay_progress *progress,
                                             int32_t partition);
bool delay_partition_is_stuck(const struct delay_progress *progress, int32_t partition);

/* Both return a new buf: the progress alone, for a snapshot, or a control batch with it. */
struct buf *delay_progress_encode(const struct delay_progress *progress);
struct buf *delay_progress_batch(const struct delay_progress *progress, int64_t timestamp_ms);
/* Both replace the progress, which must be zeroed or valid.  They return false and change nothing
 * when the bytes hold no valid progress. */
bool delay_progress_decode(struct delay_progress *progress, const uint8_t *data, size_t length);
bool delay_progress_of_batch(struct delay_progress *progress, const struct wire_batch *batch);
bool delay_batch_is_progress(const struct wire_batch *batch);

#endif
