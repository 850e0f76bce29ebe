/* SPDX-License-Identifier: Apache-2.0
 *
 * refusals.c -- keeps a producer's later batches from overtaking one that it will send again.
 *
 * Clients send several batches ahead.  After a retriable error they begin a new round with their
 * oldest unanswered batch.  librdkafka takes the success of a later batch as proof of all earlier
 * ones, and a gap as a reason to abort or to begin a new epoch.  So the rest of a round gets a
 * retriable error too.
 *
 * A refused batch may be a late copy that no client sends again.  The table therefore stops waiting
 * for it when a later batch has begun two rounds in a row.  One round would not do: an old and a
 * new connection may deliver the same batches side by side.
 *
 * Locality: the shard of the partition.
 */
#include "producer/table.h"

#include "base/memory.h"

struct refusal {
    struct list_node node; /* in table->refusal_order */
    int64_t id;
    int64_t noted_ms; /* time of the first producer_expire() after the refusal, or UNDATED */
    int16_t epoch;
    int32_t awaited;     /* base sequence of the batch that must come first */
    int32_t latest;      /* base sequence of the batch that arrived last */
    int32_t round_first; /* base sequence of the first batch of the newest round */
};

static bool is_numbered(const struct wire_batch *batch)
{
    return producer_has_sequences(batch) && batch->producer_epoch >= 0 && batch->base_sequence >= 0;
}

static struct refusal *find(const struct producer_table *table, const struct wire_batch *batch)
{
    struct refusal *refusal =
        is_numbered(batch) ? map_get(&table->refusals, (uint64_t)batch->producer_id) : NULL;
    return refusal != NULL && refusal->epoch == batch->producer_epoch ? refusal : NULL;
}

static void forget(struct producer_table *table, int64_t id)
{
    struct refusal *refusal = map_take(&table->refusals, (uint64_t)id);
    if (refusal != NULL) {
        list_remove(&refusal->node);
        memory_free(refusal);
    }
}

static void keep_newest(struct producer_table *table, size_t count)
{
    while (table->refusals.count > count) {
        forget(table, container_of(list_first(&table->refusal_order), struct refusal, node)->id);
    }
}

void producer_refusals_free(struct producer_table *table)
{
    keep_newest(table, 0);
    map_free(&table->refusals);
}

void producer_refusals_expire(struct producer_table *table, int64_t now_ms, int64_t kept_ms)
{
    list_for_each(&table->refusal_order, node)
    {
        struct refusal *refusal = container_of(node, struct refusal, node);
        if (refusal->noted_ms == PRODUCER_UNDATED) {
            refusal->noted_ms = now_ms;
        } else if (now_ms - refusal->noted_ms > kept_ms) {
            forget(table, refusal->id);
        }
    }
}

void producer_arrived(struct producer_table *table, const struct wire_batch *batch)
{
    struct refusal *refusal = find(table, batch);
    if (refusal == NULL) {
        return;
    }
    int32_t sequence = batch->base_sequence;
    if (!producer_is_ahead(sequence, refusal->latest)) {
        if (sequence == refusal->round_first || !producer_is_ahead(sequence, refusal->awaited)) {
            refusal->awaited = sequence;
        }
        refusal->round_first = sequence;
    }
    refusal->latest = sequence;
}

void producer_refused(struct producer_table *table, const struct wire_batch *batch)
{
    int32_t sequence = batch->base_sequence;
    struct refusal *refusal = find(table, batch);
    if (refusal != NULL) {
        refusal->noted_ms = PRODUCER_UNDATED;
        if (producer_is_ahead(refusal->awaited, sequence)) {
            refusal->awaited = sequence;
        }
    } else if (is_numbered(batch)) {
        forget(table, batch->producer_id);
        keep_newest(table, PRODUCER_REFUSALS_MAX - 1);
        refusal = memory_allocate(sizeof *refusal);
        *refusal = (struct refusal){.id = batch->producer_id,
                                    .noted_ms = PRODUCER_UNDATED,
                                    .epoch = batch->producer_epoch,
                                    .awaited = sequence,
                                    .latest = sequence,
                                    .round_first = sequence};
        list_append(&table->refusal_order, &refusal->node);
        map_put(&table->refusals, (uint64_t)refusal->id, refusal);
    }
}

void producer_taken(struct producer_table *table, const struct wire_batch *batch)
{
    struct refusal *refusal = find(table, batch);
    if (refusal == NULL) {
        return;
    }
    if (producer_is_ahead(refusal->latest, batch->base_sequence)) {
        /* The next batch has arrived meanwhile, and may have been refused. */
        refusal->awaited = producer_sequence_after(batch->base_sequence, batch->record_count);
    } else {
        forget(table, refusal->id);
    }
}

/* Returns true when the table shows that the batches before this one are stored.  Batches before a
 * marker prove nothing: a refused batch may have reused their sequence. */
static bool follows_stored(const struct producer_table *table, const struct wire_batch *batch)
{
    const struct producer_state *state = producer_newest_state(table, batch->producer_id);
    return state != NULL && !producer_misses_batches(table, batch) &&
           state->marker_offset < producer_newest_offset(state);
}

bool producer_must_wait(const struct producer_table *table, const struct wire_batch *batch)
{
    const struct refusal *refusal = find(table, batch);
    if (is_numbered(batch) && producer_resumes(table, batch)) {
        /* The batch before may have been refused where this table cannot see it: before the request
         * reached the partition, or by another broker.  Only a new round shows the oldest batch. */
        return refusal == NULL || refusal->awaited != batch->base_sequence;
    }
    return refusal != NULL && producer_is_ahead(batch->base_sequence, refusal->awaited) &&
           !follows_stored(table, batch);
}
