/* SPDX-License-Identifier: Apache-2.0
 *
 * table.h -- the internals of the producer table, for the files of this module.
 *
 * Invariants: a producer in the map has a committed state, a pending one, or both.  Each producer
 * with a committed state stands in one of the two lines.  table->pending holds exactly the pending
 * parts in use.
 *
 * Locality: the shard of the partition.
 */
#ifndef PRODUCER_TABLE_H
#define PRODUCER_TABLE_H

#include "base/list.h"
#include "base/map.h"
#include "producer/aborts.h"
#include "producer/producer.h"

#define PRODUCER_UNDATED INT64_MIN

struct producer_batch {
    int32_t first_sequence;
    int32_t last_sequence; /* below first_sequence when the batch passes the wrap */
    int64_t base_offset;
    int64_t log_append_time_ms; /* -1: the batch carries its producer's time */
};

/* The result of a producer's batches and markers up to some offset. */
struct producer_state {
    int16_t epoch;
    uint32_t count; /* 0 after a marker that has begun the epoch */
    struct producer_batch batches[PRODUCER_BATCHES_REMEMBERED]; /* oldest first; offsets ascend */
    int64_t transaction_offset; /* first offset of the open transaction; -1: none */
    int64_t marker_offset;      /* of the newest marker; -1: none */
    int32_t coordinator_epoch;  /* of that marker; -1: none */
    int64_t serial;             /* of that marker, the only one that compaction keeps */
};

#define PRODUCER_STATE_NONE                                                                        \
    ((struct producer_state){                                                                      \
        .epoch = -1, .transaction_offset = -1, .marker_offset = -1, .coordinator_epoch = -1})

struct producer_pending {
    struct list_node node; /* in table->pending, or in table->spare */
    struct producer *producer;
    struct producer_state state; /* at the end of the leader's log */
};

struct producer {
    int64_t id;
    int64_t newest_timestamp_ms; /* largest timestamp of the newest committed batch */
    int64_t heard_ms;            /* the latest time at which that batch can have come, or UNDATED */
    struct producer_state committed;
    struct producer_pending *pending; /* NULL: nothing appended is uncommitted */
    struct list_node node;            /* in a line; in none without a committed state */
};

struct producer_line {
    struct list producers;
    size_t count;
};

struct producer_table {
    struct map producers;      /* by id */
    struct producer_line open; /* inside a transaction, by its first offset; never forgotten */
    struct producer_line idle; /* all others, by their newest batch, oldest first */
    struct list pending;
    struct list spare;   /* pending parts for reuse, so that appending allocates nothing */
    struct map refusals; /* by producer id (refusals.c) */
    struct list refusal_order;
    struct producer_aborts aborts;
    int64_t start_offset; /* see producer_start_offset() */
    /* Compaction may have removed the batches of forgotten producers below this offset; 0: none. */
    int64_t filler_offset;
    int64_t restored_offset; /* behind the newest offset of the restored snapshot; 0: none */
    bool knows_transactions;
};

static inline bool producer_is_open(const struct producer_state *state)
{
    return state->transaction_offset >= 0;
}

static inline bool producer_has_sequences(const struct wire_batch *batch)
{
    return batch->producer_id >= 0 && !wire_batch_is_control(batch);
}

/* Sequences run from 0 to 2^31 - 1 and then from 0 again. */
static inline int32_t producer_sequence_after(int32_t sequence, int32_t steps)
{
    return (int32_t)(((uint32_t)sequence + (uint32_t)steps) & INT32_MAX);
}

static inline bool producer_is_ahead(int32_t sequence, int32_t other)
{
    uint32_t steps = ((uint32_t)sequence - (uint32_t)other) & INT32_MAX;
    return steps > 0 && steps <= INT32_MAX / 2;
}

/* Returns the base offset of the newest batch or marker; -1: none. */
int64_t producer_newest_offset(const struct producer_state *state);
/* Returns the pending state, else the committed one, or NULL for an unknown producer. */
const struct producer_state *producer_newest_state(const struct producer_table *table, int64_t id);
struct producer *producer_find_or_add(struct producer_table *table, int64_t id);
/* Puts a producer that stands in no line at the end of the line for its committed state. */
void producer_join_line(struct producer_table *table, struct producer *producer);

/* Returns true when the batch continues a sequence whose end the table does not know. */
bool producer_resumes(const struct producer_table *table, const struct wire_batch *batch);

void producer_refusals_expire(struct producer_table *table, int64_t now_ms, int64_t kept_ms);
void producer_refusals_free(struct producer_table *table);

#endif
