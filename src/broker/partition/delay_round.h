/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_round.h -- collects the records of a round from the log, and makes one batch of them for
 * each partition of the target.  The same records and route always give the same batches.
 *
 * Locality: the shard of the partition.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_PARTITION_DELAY_ROUND_H
#define BROKER_PARTITION_DELAY_ROUND_H

#include "broker/partition/record_read.h"
#include "delay/schedule.h"

struct partition_spec;

/* All zero when empty. */
struct delay_round {
    struct delay_copy *copies; /* ascending by offset while they are collected */
    size_t count;
    size_t wanted; /* the first that has not been looked for */
    size_t sent;   /* the first that is in no batch yet */
    struct wire_writer bytes;
};

void delay_round_init(struct delay_round *round, const struct delay_entries *entries);
void delay_round_clear(struct delay_round *round);

/* Gives up the records below the offset that have not been found: the log no longer has them. */
void delay_round_skip(struct delay_round *round, uint64_t offset);
/* Sets the range of the next read.  Returns false when no record is left to read. */
bool delay_round_plan_read(struct delay_round *round, struct record_read *read);
/* Takes a record of that read. */
void delay_round_visit(struct delay_round *round, struct record_read *read,
                       const struct wire_batch *batch, const struct wire_record *record);

/* Returns the next batch and its partition of the target; NULL: none is left. */
struct buf *delay_round_take_batch(struct delay_round *round, const struct partition_spec *source,
                                   const struct delay_route *route, int64_t timestamp_ms,
                                   int32_t *partition);

#endif
