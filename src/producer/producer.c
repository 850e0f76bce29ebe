/* SPDX-License-Identifier: Apache-2.0
 *
 * producer.c -- accepts, recognizes or refuses batches of idempotent producers, and keeps their
 * table.
 *
 * A producer has a committed state.  While some of its batches are not committed, the leader also
 * has a copy that includes them, and can drop this copy at any time without loss.  The leader
 * judges by the copy, so the response is the same before and after a commit.
 *
 * snapshot.c encodes the table.
 *
 * Locality: the shard of the partition.
 */
#include "producer/producer.h"
#include "producer/table.h"
#include "producer/transactions.h"

#include "base/assert.h"
#include "base/memory.h"

#include <stdlib.h>
#include <string.h>

static void table_init(struct producer_table *table)
{
    *table = (struct producer_table){0};
    map_init(&table->producers);
    list_init(&table->open.producers);
    list_init(&table->idle.producers);
    list_init(&table->pending);
    list_init(&table->spare);
    map_init(&table->refusals);
    list_init(&table->refusal_order);
}

struct producer_table *producer_table_new(void)
{
    struct producer_table *table = memory_allocate(sizeof *table);
    table_init(table);
    return table;
}

void producer_table_reset(struct producer_table *table)
{
    size_t position = 0;
    struct producer *producer;
    while ((producer = map_next(&table->producers, &position)) != NULL) {
        memory_free(producer->pending);
        memory_free(producer);
    }
    list_for_each(&table->spare, node)
    {
        memory_free(container_of(node, struct producer_pending, node));
    }
    map_free(&table->producers);
    producer_refusals_free(table);
    producer_aborts_free(&table->aborts);
    table_init(table);
}

void producer_table_free(struct producer_table *table)
{
    if (table == NULL) {
        return;
    }
    producer_table_reset(table);
    map_free(&table->producers);
    memory_free(table);
}

size_t producer_count(const struct producer_table *table)
{
    return table->producers.count;
}

/* A refusal reserves the memory of its producer, or refusals alone could lock all producers out. */
size_t producer_table_bytes(const struct producer_table *table)
{
    const size_t overhead_bytes = 64; /* of the map and the allocator */
    return (table->producers.count + table->refusals.count) *
           (sizeof(struct producer) + overhead_bytes);
}

bool producer_is_new(const struct producer_table *table, const struct wire_batch *batch)
{
    return producer_has_sequences(batch) &&
           producer_newest_state(table, batch->producer_id) == NULL &&
           map_get(&table->refusals, (uint64_t)batch->producer_id) == NULL;
}

/* ---- The state of one producer ---- */

static struct producer_batch remembered_form(const struct wire_batch *batch, int64_t base_offset)
{
    return (struct producer_batch){
        .first_sequence = batch->base_sequence,
        .last_sequence = producer_sequence_after(batch->base_sequence, batch->last_offset_delta),
        .base_offset = base_offset,
        .log_append_time_ms = wire_batch_is_log_append_time(batch) ? batch->max_timestamp : -1,
    };
}

/* Returns -1 when the epoch has no batch yet, so that 0 follows. */
static int32_t last_sequence(const struct producer_state *state)
{
    return state->count > 0 ? state->batches[state->count - 1].last_sequence : -1;
}

static int64_t last_batch_offset(const struct producer_state *state)
{
    return state->count > 0 ? state->batches[state->count - 1].base_offset : -1;
}

int64_t producer_newest_offset(const struct producer_state *state)
{
    int64_t offset = last_batch_offset(state);
    return offset > state->marker_offset ? offset : state->marker_offset;
}

static void add_batch(struct producer_state *state, const struct wire_batch *batch,
                      int64_t base_offset)
{
    if (state->count == PRODUCER_BATCHES_REMEMBERED) {
        state->count--;
        memmove(state->batches, state->batches + 1, state->count * sizeof state->batches[0]);
    }
    state->batches[state->count++] = remembered_form(batch, base_offset);
    if (wire_batch_is_transactional(batch) && !producer_is_open(state)) {
        state->transaction_offset = base_offset;
    }
}

static void add_marker(struct producer_state *state, const struct wire_marker *marker,
                       int64_t offset)
{
    state->serial = marker->serial;
    state->coordinator_epoch = marker->coordinator_epoch;
    state->marker_offset = offset;
    state->transaction_offset = -1;
}

/* marker: the content of a control batch.  A new epoch begins without remembered batches. */
static void advance(struct producer_state *state, const struct wire_batch *batch,
                    const struct wire_marker *marker, int64_t base_offset)
{
    require(base_offset > producer_newest_offset(state));
    if (state->epoch != batch->producer_epoch) {
        state->epoch = batch->producer_epoch;
        state->count = 0;
    }
    if (wire_batch_is_control(batch)) {
        add_marker(state, marker, base_offset);
    } else {
        add_batch(state, batch, base_offset);
    }
}

/* ---- Judging ---- */

const struct producer_state *producer_newest_state(const struct producer_table *table, int64_t id)
{
    const struct producer *producer = map_get(&table->producers, (uint64_t)id);
    if (producer == NULL) {
        return NULL;
    }
    return producer->pending != NULL ? &producer->pending->state : &producer->committed;
}

static const struct producer_batch *find_duplicate(const struct producer_state *state,
                                                   const struct wire_batch *batch)
{
    struct producer_batch wanted = remembered_form(batch, 0);
    for (uint32_t i = state->count; i > 0; i--) {
        const struct producer_batch *known = &state->batches[i - 1];
        if (known->first_sequence == wanted.first_sequence &&
            known->last_sequence == wanted.last_sequence) {
            return known;
        }
    }
    return NULL;
}

/* Returns true when the batch has a sequence number of a transaction that has ended.  librdkafka
 * gives the numbers of unanswered batches to new records after an abort.  A late copy looks the
 * same, but no client waits for its response. */
static bool reuses_sequence(const struct producer_state *state, const struct wire_batch *batch)
{
    if (!wire_batch_is_transactional(batch) || batch->producer_epoch != state->epoch) {
        return false;
    }
    for (uint32_t i = state->count; i > 0; i--) {
        const struct producer_batch *known = &state->batches[i - 1];
        if (known->base_offset < state->marker_offset) {
            return !producer_is_ahead(batch->base_sequence, known->last_sequence);
        }
    }
    return false;
}

static enum producer_verdict refuse(enum wire_error *error, enum wire_error why)
{
    *error = why;
    return PRODUCER_REFUSED;
}

enum producer_verdict producer_check(const struct producer_table *table,
                                     const struct wire_batch *batch, int64_t *base_offset,
                                     int64_t *log_append_time_ms, enum wire_error *error)
{
    if (!producer_has_sequences(batch)) {
        return PRODUCER_APPEND;
    }
    if (batch->producer_epoch < 0 || batch->base_sequence < 0 || batch->last_offset_delta < 0) {
        return refuse(error, WIRE_ERROR_INVALID_RECORD);
    }
    const struct producer_state *newest = producer_newest_state(table, batch->producer_id);
    if (newest == NULL || producer_resumes(table, batch)) {
        /* An unknown producer may be new, or retention may have deleted its batches.  Both may
         * write. */
        return PRODUCER_APPEND;
    }
    if (batch->producer_epoch < newest->epoch) {
        return refuse(error, WIRE_ERROR_INVALID_PRODUCER_EPOCH);
    }
    if (reuses_sequence(newest, batch)) {
        /* Clients abort and raise their epoch.  A gap would be fatal for librdkafka. */
        return refuse(error, WIRE_ERROR_UNKNOWN_PRODUCER_ID);
    }
    bool is_new_epoch = batch->producer_epoch > newest->epoch;
    const struct producer_batch *duplicate = is_new_epoch ? NULL : find_duplicate(newest, batch);
    if (duplicate != NULL) {
        *base_offset = duplicate->base_offset;
        *log_append_time_ms = duplicate->log_append_time_ms;
        return PRODUCER_DUPLICATE;
    }
    if (batch->base_sequence !=
        (is_new_epoch ? 0 : producer_sequence_after(last_sequence(newest), 1))) {
        return refuse(error, WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    }
    /* The commit of a later epoch must not take along the records of an abandoned transaction. */
    if (producer_is_open(newest) && (is_new_epoch || !wire_batch_is_transactional(batch))) {
        return refuse(error, WIRE_ERROR_INVALID_TXN_STATE);
    }
    return PRODUCER_APPEND;
}

bool producer_misses_batches(const struct producer_table *table, const struct wire_batch *batch)
{
    if (!producer_has_sequences(batch) || batch->base_sequence < 0) {
        return false;
    }
    const struct producer_state *newest = producer_newest_state(table, batch->producer_id);
    if (newest == NULL || batch->producer_epoch > newest->epoch) {
        return batch->base_sequence > 0; /* a producer begins at 0, also with a new epoch */
    }
    return batch->producer_epoch == newest->epoch &&
           producer_is_ahead(batch->base_sequence,
                             producer_sequence_after(last_sequence(newest), 1));
}

bool producer_resumes(const struct producer_table *table, const struct wire_batch *batch)
{
    if (!producer_misses_batches(table, batch)) {
        return false;
    }
    /* An open transaction holds compaction back, so none of its batches is gone. */
    const struct producer_state *newest = producer_newest_state(table, batch->producer_id);
    return newest == NULL || (!producer_is_open(newest) && table->filler_offset > 0 &&
                              last_batch_offset(newest) < table->filler_offset);
}

void producer_assume_fillers(struct producer_table *table)
{
    if (table->filler_offset < table->restored_offset) {
        table->filler_offset = table->restored_offset;
    }
}

/* ---- Following the log ---- */

struct producer *producer_find_or_add(struct producer_table *table, int64_t id)
{
    struct producer *producer = map_get(&table->producers, (uint64_t)id);
    if (producer == NULL) {
        producer = memory_allocate_zeroed(sizeof *producer);
        producer->id = id;
        producer->heard_ms = PRODUCER_UNDATED;
        producer->committed = PRODUCER_STATE_NONE;
        list_node_init(&producer->node);
        map_put(&table->producers, (uint64_t)id, producer);
    }
    return producer;
}

static struct producer_line *line_of(struct producer_table *table, const struct producer *producer)
{
    return producer_is_open(&producer->committed) ? &table->open : &table->idle;
}

void producer_join_line(struct producer_table *table, struct producer *producer)
{
    require(!list_is_linked(&producer->node));
    struct producer_line *line = line_of(table, producer);
    list_append(&line->producers, &producer->node);
    line->count++;
}

static void leave_line(struct producer_table *table, struct producer *producer)
{
    if (list_is_linked(&producer->node)) {
        list_remove(&producer->node);
        line_of(table, producer)->count--;
    }
}

static void forget(struct producer_table *table, struct producer *producer)
{
    require(producer->pending == NULL && !list_is_linked(&producer->node));
    map_take(&table->producers, (uint64_t)producer->id);
    memory_free(producer);
}

/* Removes the committed part, and the producer too unless it has a pending part. */
static void forget_committed(struct producer_table *table, struct producer *producer)
{
    require(!producer_is_open(&producer->committed));
    leave_line(table, producer);
    producer->committed = PRODUCER_STATE_NONE;
    if (producer->pending == NULL) {
        forget(table, producer);
    }
}

static struct producer_pending *pending_begin(struct producer_table *table,
                                              struct producer *producer)
{
    struct list_node *node = list_take_first(&table->spare);
    struct producer_pending *pending = node != NULL
                                           ? container_of(node, struct producer_pending, node)
                                           : memory_allocate_zeroed(sizeof *pending);
    *pending = (struct producer_pending){.producer = producer, .state = producer->committed};
    list_append(&table->pending, &pending->node);
    producer->pending = pending;
    return pending;
}

static void pending_end(struct producer_table *table, struct producer *producer)
{
    list_remove(&producer->pending->node);
    list_append(&table->spare, &producer->pending->node);
    producer->pending = NULL;
}

/* Returns true when the batch changes the table.  Writes *marker for a control batch. */
static bool is_tracked(const struct wire_batch *batch, struct wire_marker *marker)
{
    return wire_batch_is_control(batch) ? wire_marker_read(marker, batch) : batch->producer_id >= 0;
}

void producer_appended(struct producer_table *table, const struct wire_batch *batch,
                       int64_t base_offset)
{
    struct wire_marker marker = {0};
    if (!is_tracked(batch, &marker)) {
        return;
    }
    require(base_offset >= 0 && batch->producer_epoch >= 0);
    struct producer *producer = producer_find_or_add(table, batch->producer_id);
    struct producer_pending *pending =
        producer->pending != NULL ? producer->pending : pending_begin(table, producer);
    advance(&pending->state, batch, &marker, base_offset);
}

static void advance_committed(struct producer_table *table, struct producer *producer,
                              const struct wire_batch *batch, const struct wire_marker *marker,
                              int64_t base_offset)
{
    struct producer_state *state = &producer->committed;
    if (producer_is_open(state) && !wire_batch_is_control(batch)) {
        advance(state, batch, marker, base_offset); /* the transaction keeps its place in line */
        return;
    }
    leave_line(table, producer);
    if (producer_is_open(state) && !marker->is_commit) {
        const struct producer_abort aborted = {
            .producer_id = producer->id,
            .first_offset = state->transaction_offset,
            .marker_offset = base_offset,
            .stable_offset = producer_stable_offset(table, base_offset),
        };
        producer_aborts_add(&table->aborts, aborted);
    }
    advance(state, batch, marker, base_offset);
    producer_join_line(table, producer);
}

void producer_committed(struct producer_table *table, const struct wire_batch *batch,
                        int64_t base_offset)
{
    struct wire_marker marker = {0};
    if (wire_batch_is_filler(batch)) {
        table->filler_offset = base_offset + batch->last_offset_delta + 1;
    }
    if (!is_tracked(batch, &marker)) {
        return;
    }
    struct producer *producer = producer_find_or_add(table, batch->producer_id);
    if (producer->pending != NULL &&
        producer_newest_offset(&producer->pending->state) <= base_offset) {
        pending_end(table, producer);
    }
    advance_committed(table, producer, batch, &marker, base_offset);
    producer->newest_timestamp_ms = batch->max_timestamp;
    producer->heard_ms = PRODUCER_UNDATED;
    if (wire_batch_is_transactional(batch) || wire_batch_is_control(batch)) {
        table->knows_transactions = true;
    }
    if (table->idle.count > PRODUCERS_MAX) {
        struct list_node *oldest = list_first(&table->idle.producers);
        forget_committed(table, container_of(oldest, struct producer, node));
    }
    ensure(table->idle.count <= PRODUCERS_MAX);
}

void producer_drop_pending(struct producer_table *table)
{
    list_for_each(&table->pending, node)
    {
        struct producer *producer = container_of(node, struct producer_pending, node)->producer;
        pending_end(table, producer);
        if (!list_is_linked(&producer->node)) {
            forget(table, producer);
        }
    }
    ensure(list_is_empty(&table->pending));
}

static void describe_line(const struct producer_line *line,
                          struct producer_description *descriptions, size_t *count)
{
    list_for_each(&line->producers, node)
    {
        const struct producer *producer = container_of(node, struct producer, node);
        descriptions[(*count)++] = (struct producer_description){
            .id = producer->id,
            .epoch = producer->committed.epoch,
            .last_sequence = last_sequence(&producer->committed),
            .last_timestamp_ms = producer->newest_timestamp_ms,
            .coordinator_epoch = producer->committed.coordinator_epoch,
            .transaction_offset = producer->committed.transaction_offset,
        };
    }
}

size_t producer_describe(const struct producer_table *table,
                         struct producer_description *descriptions)
{
    size_t count = 0;
    describe_line(&table->idle, descriptions, &count);
    describe_line(&table->open, descriptions, &count);
    ensure(count == table->idle.count + table->open.count);
    return count;
}

void producer_expire(struct producer_table *table, int64_t now_ms, int64_t kept_ms,
                     producer_age_function age_ms, void *context)
{
    list_for_each(&table->idle.producers, node)
    {
        struct producer *producer = container_of(node, struct producer, node);
        if (producer->heard_ms == PRODUCER_UNDATED) {
            int64_t offset = producer_newest_offset(&producer->committed);
            producer->heard_ms = now_ms - (age_ms != NULL ? age_ms(context, offset) : 0);
        }
        if (now_ms - producer->heard_ms > kept_ms && producer->pending == NULL) {
            forget_committed(table, producer);
        }
    }
    producer_refusals_expire(table, now_ms, kept_ms);
}

void producer_forget_idle(struct producer_table *table)
{
    list_for_each(&table->idle.producers, node)
    {
        forget_committed(table, container_of(node, struct producer, node));
    }
}

static int compare_offsets(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return a < b ? -1 : a > b;
}

uint64_t *producer_heads(const struct producer_table *table, size_t *count)
{
    *count = 0;
    size_t producers = table->idle.count + table->open.count;
    if (producers == 0) {
        return NULL;
    }
    uint64_t *heads =
        memory_allocate(producers * (PRODUCER_BATCHES_REMEMBERED + 1) * sizeof(heads[0]));
    size_t position = 0;
    const struct producer *producer;
    while ((producer = map_next(&table->producers, &position)) != NULL) {
        for (uint32_t i = 0; i < producer->committed.count; i++) {
            heads[(*count)++] = (uint64_t)producer->committed.batches[i].base_offset;
        }
        if (producer->committed.marker_offset >= 0) {
            heads[(*count)++] = (uint64_t)producer->committed.marker_offset;
        }
    }
    qsort(heads, *count, sizeof(heads[0]), compare_offsets);
    return heads;
}
