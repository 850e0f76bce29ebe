/* SPDX-License-Identifier: Apache-2.0
 *
 * producer.h -- remembers the last batches of idempotent producers, so that a partition appends
 * every batch once.
 *
 * For each producer id the table has the epoch and the last five batches (first and last sequence,
 * base offset), as Kafka does (KIP-98, KIP-360).  The state depends only on the committed log, so
 * all replicas have the same.  The leader keeps uncommitted batches apart, in the pending part.  It
 * checks them first and drops them all when it loses its leadership.
 *
 * Compaction removes the last batches of forgotten producers, and may leave earlier ones.  A
 * replica that applies such a log learns an old sequence.  A producer whose newest known batch
 * stands before a filler may therefore continue with any later sequence, like an unknown one.
 *
 * transactions.h has the part of the table that concerns transactions.
 *
 * Does no I/O.  Locality: the shard of the partition.
 */
#ifndef PRODUCER_PRODUCER_H
#define PRODUCER_PRODUCER_H

#include "base/buf.h"
#include "wire/batch.h"
#include "wire/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PRODUCER_BATCHES_REMEMBERED 5

/* Maximum number of a partition's producers without an open transaction; the one that is silent
 * for longest is forgotten first. */
#define PRODUCERS_MAX 100000
/* Maximum number of producers that producer_refused() remembers. */
#define PRODUCER_REFUSALS_MAX 10000

struct producer_table;

struct producer_table *producer_table_new(void);
void producer_table_free(struct producer_table *table);
void producer_table_reset(struct producer_table *table);

enum producer_verdict {
    PRODUCER_APPEND,    /* new: append it, then call producer_appended() */
    PRODUCER_DUPLICATE, /* appended before at *base_offset: answer with that, when it is committed
                         */
    PRODUCER_REFUSED,   /* *error: OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, ... */
};

/* Checks a batch on the leader.  Writes *base_offset and *log_append_time_ms (-1: the batch has its
 * producer's timestamps) only for PRODUCER_DUPLICATE, and *error only for PRODUCER_REFUSED.
 * Batches without a producer id and control batches are always PRODUCER_APPEND. */
enum producer_verdict producer_check(const struct producer_table *table,
                                     const struct wire_batch *batch, int64_t *base_offset,
                                     int64_t *log_append_time_ms, enum wire_error *error);
/* Returns true when earlier batches of this producer are missing here. */
bool producer_misses_batches(const struct producer_table *table, const struct wire_batch *batch);
/* Notes that the log is compacted.  A snapshot does not tell whether its table has met fillers, so
 * each of its producers may have sent later batches than those that the table knows. */
void producer_assume_fillers(struct producer_table *table);

/* These three follow every batch that a client sends: its arrival, a retriable error, and the
 * moment at which it is appended or recognized as a duplicate. */
void producer_arrived(struct producer_table *table, const struct wire_batch *batch);
void producer_refused(struct producer_table *table, const struct wire_batch *batch);
void producer_taken(struct producer_table *table, const struct wire_batch *batch);
/* Returns true when the batch might overtake one that the client will send again.  The batch then
 * gets a retriable error, whatever producer_check() says. */
bool producer_must_wait(const struct producer_table *table, const struct wire_batch *batch);

/* Notes that the leader has appended the batch at base_offset, not committed yet. */
void producer_appended(struct producer_table *table, const struct wire_batch *batch,
                       int64_t base_offset);
/* Notes that the batch at base_offset is committed.  The batch moves from the pending part, or
 * enters the committed part directly on a follower and when the log is replayed. */
void producer_committed(struct producer_table *table, const struct wire_batch *batch,
                        int64_t base_offset);
/* Drops the pending part after the leadership was lost. */
void producer_drop_pending(struct producer_table *table);
/* Returns a time of 0 or more that has surely passed since the offset was written. */
typedef int64_t (*producer_age_function)(void *context, int64_t offset);
/* Forgets producers without pending batches or an open transaction that have committed nothing for
 * kept_ms.  now_ms is monotonic.  age_ms (may be NULL) tells the time before the first call that
 * sees a batch.  Timestamps of records do not count: they may be old although their producer is
 * active. */
void producer_expire(struct producer_table *table, int64_t now_ms, int64_t kept_ms,
                     producer_age_function age_ms, void *context);
/* Forgets all producers without an open transaction.  Their aborted transactions stay. */
void producer_forget_idle(struct producer_table *table);
/* Returns the base offsets of the remembered batches and markers in ascending order, which the
 * caller frees; NULL: none. */
uint64_t *producer_heads(const struct producer_table *table, size_t *count);
/* Returns the number of producers, including those with only pending batches. */
size_t producer_count(const struct producer_table *table);

/* Returns about the memory that the producers take. */
size_t producer_table_bytes(const struct producer_table *table);
/* Returns true when the batch would add a producer whose memory does not count yet. */
bool producer_is_new(const struct producer_table *table, const struct wire_batch *batch);

/* The committed state of a producer. */
struct producer_description {
    int64_t id;
    int16_t epoch;
    int32_t last_sequence;      /* -1: no batch in this epoch */
    int64_t last_timestamp_ms;  /* the largest in its newest batch */
    int32_t coordinator_epoch;  /* of its newest marker; -1: none */
    int64_t transaction_offset; /* first offset of its open transaction; -1: none */
};
/* Describes the producers with committed batches and returns their number.  The longest silent one
 * is first, open transactions are last. descriptions has room for producer_count(). */
size_t producer_describe(const struct producer_table *table,
                         struct producer_description *descriptions);

/* Encode the committed part into a new buf, and restore it.  Restoring returns false and leaves the
 * table empty when the bytes are invalid. */
void producer_snapshot_write(const struct producer_table *table, struct buf **content);
bool producer_snapshot_restore(struct producer_table *table, const uint8_t *content, size_t length);

#endif
