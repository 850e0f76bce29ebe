/* SPDX-License-Identifier: Apache-2.0
 *
 * appender.h -- appends the broker's own batches to a partition of any topic, wherever its leader
 * is, as a producer with acks=all would.  Dead letters and delayed records take this way.
 *
 * An append is a call to the leader (route/leader_call.h), which is repeated until a majority has
 * flushed the batch.  Each append has a producer id and an epoch of its own and the sequence 0, so
 * the partition recognizes the repeats.  The appender queues nothing: an append holds one batch,
 * and its owner limits the number of appends.  No ACL and no quota applies.
 *
 * Locality: an append stays on the shard that has started it.
 */
#ifndef BROKER_PARTITION_APPENDER_H
#define BROKER_PARTITION_APPENDER_H

#include "base/buf.h"
#include "base/uuid.h"
#include "broker/remote/producer_ids.h"
#include "broker/route/leader_call.h"
#include "cluster/topic_rules.h"
#include "wire/batch.h"

struct append_producer {
    int64_t id;
    int16_t epoch;
};

/* Embedded in its owner, which zeroes it and sets the fields up to done. */
struct append {
    struct uuid topic_id;
    int32_t partition;
    struct buf *batch; /* from wire_batch_writer_finish(); the append takes over the reference */
    enum topic_writer writer; /* DEAD_LETTERS or DELAY */
    /* Set by an owner that repeats the append after a crash.  Otherwise the appender lends one. */
    bool has_producer;
    struct append_producer producer;
    /* Called once, never from inside append_start(), and may free or start the append.
     * NONE: the batch is committed.  UNKNOWN_TOPIC_ID: the metadata lacks the topic or the
     * partition.  Other errors are refusals that no repeat mends, such as MESSAGE_TOO_LARGE. */
    void (*done)(struct append *append, enum wire_error error);

    enum wire_error obstacle; /* why the append is not done yet, for log lines; always retriable */
    struct leader_call call;  /* call.started_ns: the time of append_start() */
    /* Private: */
    struct producer_id_wait wait;
    bool has_loan;
};

extern const struct shard_service appender_service;

void append_start(struct broker_shard *shard, struct append *append);
/* Ends an append without done; the batch may still be committed.  Harmless for an append that is
 * zeroed or has ended.  Every append must have ended before the shard's services are freed. */
void append_cancel(struct append *append);

/* Returns true for every batch of an append.  A client writes such a batch only right after it has
 * raised its epoch. */
static inline bool append_may_have_written(const struct wire_batch *batch)
{
    return batch->producer_epoch > 0 && batch->base_sequence == 0 &&
           !wire_batch_is_transactional(batch);
}

/* Serves the body of an AppendBatch, whose batch the log stamps.  Returns false and does nothing
 * when the body is invalid. */
bool appender_serve(struct broker_shard *shard, uint32_t from_broker_id, struct buf_slice body);

#endif
