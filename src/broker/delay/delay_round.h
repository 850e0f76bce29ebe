/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_round.h -- collects the records of a round from the log, and makes one batch of them for
 * each partition of the target.  The same records and route always put the same records into each.
 *
 * Locality: the shard of the partition.
 *
 * Private: for this folder alone.
 */
#ifndef BROKER_DELAY_DELAY_ROUND_H
#define BROKER_DELAY_DELAY_ROUND_H

#include "broker/partition/record_read.h"
#include "delay/schedule.h"

struct partition_spec;
struct topic_rules;

/* All zero when empty. */
struct delay_round {
    struct delay_copy *copies; /* ascending by offset while they are collected */
    size_t count;
    size_t sent; /* the first that is in no batch yet */
    struct wire_writer bytes;
    struct delay_reader *readers; /* each collects a range of the copies */
    uint32_t reader_count;
    uint32_t read_count; /* reads under way, during which the round must stay */
    /* Called at the end of each read, and may clear the round after the last. */
    void (*read_done)(struct delay_round *round, enum wire_error error);
};

/* batch_offsets: the number of records that a stored batch probably has. */
void delay_round_init(struct delay_round *round, const struct delay_entries *entries,
                      uint64_t batch_offsets,
                      void (*read_done)(struct delay_round *round, enum wire_error error));
void delay_round_clear(struct delay_round *round);

/* Starts the next reads, side by side, while none is under way.  Records below start_offset are
 * gone.  Returns false when no record is left to read. */
bool delay_round_read(struct delay_round *round, const struct partition *partition,
                      uint64_t start_offset);

struct delay_sending {
    const struct partition_spec *source;
    const struct delay_route *route;
    const struct topic_rules *target;
    int64_t timestamp_ms;
    const struct delay_progress *progress; /* its stuck stragglers get no batch; may be NULL */
};

/* Returns the next batch and its partition of the target; NULL: none is left. */
struct buf *delay_round_take_batch(struct delay_round *round, const struct delay_sending *sending,
                                   int32_t *partition);
/* Holds the records for stuck stragglers, after the last batch.  Returns the number of others. */
size_t delay_round_hold(const struct delay_round *round, struct delay_schedule *schedule);

/* Returns the partition of the target for a record of the source. */
int32_t delay_partition_of(const struct partition_spec *source, const struct delay_route *route,
                           struct wire_bytes key, int64_t offset);

#endif
