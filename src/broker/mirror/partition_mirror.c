/* SPDX-License-Identifier: Apache-2.0
 *
 * partition_mirror.c -- appends a source's batches at their offsets, and promotes the partition.
 *
 * Every step begins at the end of the log and at the applied state.  So a request may be repeated,
 * and a new leader goes on with a promotion where the last one stopped.
 *
 * The producer table follows the source's batches without judging them, and gets no pending part.
 * The leader therefore reads open transactions from it only when the whole log is committed.
 *
 * Locality: the shard of the partition.
 */
#include "broker/mirror/partition_mirror.h"

#include "base/assert.h"
#include "base/big_endian.h"
#include "base/memory.h"
#include "base/min_max.h"
#include "base/trace.h"
#include "broker/partition/late_records.h"
#include "broker/partition/partition_state.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/replica_error.h"
#include "broker/state/broker_shard.h"
#include "wire/marker.h"

#include <inttypes.h>

/* A segment spans fewer than 2^32 offsets, so a gap of this length begins about 1,000 segments. */
#define ITEM_OFFSETS_MAX (INT64_C(1) << 42)

#define NOTE_KIND 16 /* the first byte of a note */
#define NOTE_BYTES 10

#define STATE_NONE ((struct mirror_state){MIRROR_NONE, -1})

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

static struct partition_mirror *mirror_of(const struct partition *partition)
{
    return partition_attached(partition, &mirror_feature);
}

static int64_t log_end(const struct partition *partition)
{
    return (int64_t)log_next_offset(replica_group_log(partition->group));
}

static bool is_all_committed(const struct partition *partition)
{
    return (int64_t)replica_high_watermark(partition->group) == log_end(partition);
}

static bool leads(const struct partition *partition)
{
    return partition->state == PARTITION_RUNNING && partition->leadership.is_leader;
}

/* ---- The state ---- */

static void attach(struct partition *partition)
{
    struct partition_mirror *mirror = mirror_of(partition);
    *mirror = (struct partition_mirror){.applied = STATE_NONE, .source_end_offset = -1};
    list_init(&mirror->held);
    list_init(&mirror->appended);
}

static void detach(struct partition *partition)
{
    const struct partition_mirror *mirror = mirror_of(partition);
    ensure(list_is_empty(&mirror->held) && list_is_empty(&mirror->appended));
}

static void reset(struct partition *partition)
{
    mirror_of(partition)->applied = STATE_NONE;
}

static void encode(struct mirror_state state, uint8_t note[NOTE_BYTES])
{
    big_endian_put(note, NOTE_KIND, 1);
    big_endian_put(note + 1, state.phase, 1);
    big_endian_put(note + 2, (uint64_t)(int64_t)state.source_epoch, 8);
}

static bool decode(struct mirror_state *state, const uint8_t *note, size_t length)
{
    if (length < NOTE_BYTES || note[0] != NOTE_KIND || note[1] > MIRROR_PROMOTING) {
        return false;
    }
    *state = (struct mirror_state){note[1], (int32_t)big_endian_get(note + 2, 8)};
    return true;
}

static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct mirror_state *state = &mirror_of(partition)->applied;
    if (decode(state, note, length) && state->phase == MIRROR_NONE) {
        partition_adopt_log(partition);
    }
}

static struct buf *snapshot_write(struct partition *partition)
{
    if (mirror_of(partition)->applied.phase == MIRROR_NONE) {
        return NULL;
    }
    struct buf *section = buf_new(NOTE_BYTES);
    encode(mirror_of(partition)->applied, section->data);
    section->length_bytes = NOTE_BYTES;
    return section;
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    const uint8_t *note = wire_read_raw(cursor, NOTE_BYTES);
    return note != NULL && decode(&mirror_of(partition)->applied, note, NOTE_BYTES);
}

/* Returns the state at the end of the leader's log. */
static struct mirror_state newest(const struct partition *partition)
{
    const struct partition_mirror *mirror = mirror_of(partition);
    return mirror->noted_term == partition->leadership.term ? mirror->noted : mirror->applied;
}

static enum replica_result propose_state(struct partition *partition, struct mirror_state state)
{
    uint8_t note[NOTE_BYTES];
    encode(state, note);
    enum replica_result result = replica_propose_note(partition->group, note, sizeof note);
    if (result == REPLICA_OK) {
        mirror_of(partition)->noted = state;
        mirror_of(partition)->noted_term = partition->leadership.term;
    }
    return result;
}

/* Returns true when the log of this leader takes the source's batches. */
static bool copies(const struct partition *partition)
{
    enum mirror_phase phase = newest(partition).phase;
    return partition->rules.is_mirror &&
           (phase == MIRROR_COPYING || (phase == MIRROR_NONE && log_end(partition) == 0));
}

/* The sender of a batch has seen that the topic is no mirror any more, so the batch may wait. */
static enum partition_gate gate(const struct partition *partition)
{
    if (!leads(partition)) {
        return PARTITION_GATE_OPEN;
    }
    if (copies(partition)) {
        return PARTITION_GATE_CLOSED;
    }
    bool is_promoted = mirror_of(partition)->applied.phase == MIRROR_NONE &&
                       newest(partition).phase == MIRROR_NONE;
    return is_promoted ? PARTITION_GATE_OPEN : PARTITION_GATE_OPENING;
}

/* ---- The leader's own batches ---- */

/* Takes over the reference. */
static enum replica_result propose_made(struct partition *partition, struct buf *batch,
                                        int64_t span)
{
    uint64_t offset = 0;
    enum replica_result result = replica_propose(partition->group, batch, batch->data,
                                                 batch->length_bytes, (uint32_t)span, &offset);
    buf_release(batch);
    return result;
}

/* Appends an abort marker for each open transaction, as long as the log ends below limit_offset. */
static enum replica_result abort_transactions(struct partition *partition, int64_t limit_offset)
{
    require(is_all_committed(partition));
    struct producer_description *producers =
        memory_allocate(producer_count(partition->producers) * sizeof *producers);
    size_t count = producer_describe(partition->producers, producers);
    int64_t now_ms = io_wall_ms(partition->shard->loop);
    enum replica_result result = REPLICA_OK;
    for (size_t i = 0; i < count && result == REPLICA_OK && log_end(partition) < limit_offset;
         i++) {
        const struct wire_marker marker = {.producer_id = producers[i].id,
                                           .producer_epoch = producers[i].epoch};
        if (producers[i].transaction_offset >= 0) {
            result = propose_made(partition, wire_marker_build(&marker, now_ms), 1);
        }
    }
    memory_free(producers);
    return result;
}

/* ---- Promotion ---- */

/* Takes the next step.  A commit or space in the log leads here again, whatever the result. */
static void promote(struct partition *partition)
{
    struct mirror_state state = newest(partition);
    if (state.phase == MIRROR_NONE || state.phase != mirror_of(partition)->applied.phase) {
        return;
    }
    if (state.phase == MIRROR_COPYING) {
        if (partition->knows_rules && !partition->rules.is_mirror) {
            (void)propose_state(partition, (struct mirror_state){MIRROR_PROMOTING, -1});
        }
    } else if (!is_all_committed(partition)) {
        return;
    } else if (producer_open_count(partition->producers) > 0) {
        trace_info("partition %s-%" PRIu32 ": the promotion aborts %zu open transactions",
                   partition->spec.topic, partition->spec.partition,
                   producer_open_count(partition->producers));
        (void)abort_transactions(partition, INT64_MAX);
    } else {
        (void)propose_state(partition, STATE_NONE);
    }
}

/* ---- Copying: each function returns REPLICA_FULL when it has to be called again ---- */

/* Precedes every batch with the note that it needs. */
static enum replica_result note_epoch(struct partition *partition, int32_t source_epoch)
{
    struct mirror_state state = newest(partition);
    if (state.phase == MIRROR_COPYING && source_epoch <= state.source_epoch) {
        return REPLICA_OK;
    }
    return propose_state(
        partition, (struct mirror_state){MIRROR_COPYING, source_epoch < 0 ? -1 : source_epoch});
}

/* Covers the offsets from the end of the log up to the given one with fillers. */
static enum replica_result fill(struct partition *partition, const struct mirror_item *item,
                                int64_t offset)
{
    if (offset <= log_end(partition)) {
        return REPLICA_OK;
    }
    enum replica_result result = note_epoch(partition, -1);
    if (result == REPLICA_OK && log_end(partition) < item->source_start_offset) {
        /* The source has deleted batches that never came here.  A lost marker would hold
         * read_committed back for good.  All records that this aborts are about to be deleted. */
        if (!is_all_committed(partition)) {
            return REPLICA_FULL;
        }
        result = abort_transactions(partition, min_i64(offset, item->source_start_offset));
    }
    while (result == REPLICA_OK && log_end(partition) < offset) {
        int64_t span = min_i64(offset - log_end(partition), INT32_MAX);
        result = propose_made(partition, wire_batch_filler(0, (int32_t)(span - 1), 0), span);
    }
    return result;
}

static enum replica_result copy_batch(struct partition *partition, struct mirror_item *item,
                                      const struct wire_batch *batch)
{
    enum replica_result result = fill(partition, item, batch->base_offset);
    if (result == REPLICA_OK) {
        result = note_epoch(partition, batch->leader_epoch);
    }
    /* A restore asks the operator what is to become of expired records. */
    if (result == REPLICA_OK && !partition->rules.is_restoring) {
        result = late_records_note(partition, batch->max_timestamp);
    }
    uint64_t offset = 0;
    if (result == REPLICA_OK) {
        result = replica_propose(partition->group, item->frame, item->batches, batch->total_bytes,
                                 (uint32_t)batch->last_offset_delta + 1, &offset);
    }
    if (result == REPLICA_OK) {
        ensure((int64_t)offset == batch->base_offset);
        partition_count_appended(partition, batch);
    }
    return result;
}

/* Returns the error that forbids a batch of the source, or NONE. */
static enum wire_error check_batch(const struct partition *partition, struct mirror_item *item,
                                   const struct wire_batch *batch)
{
    if (batch->base_offset < log_end(partition) && batch->record_count > 0) {
        item->message = "The log ends inside the batch, so the source has another history.";
        return WIRE_ERROR_OFFSET_OUT_OF_RANGE;
    }
    if (wire_batch_is_transactional(batch) && !wire_batch_is_control(batch) &&
        !producer_has_room(partition->producers) &&
        producer_standing(partition->producers, batch->producer_id, batch->producer_epoch) !=
            PRODUCER_INSIDE) {
        item->message = "The partition holds too many open or aborted transactions.";
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    return WIRE_ERROR_NONE;
}

/* Appends what the log lacks of the item.  Stops at a batch that gets *error. */
static enum replica_result copy(struct partition *partition, struct mirror_item *item,
                                enum wire_error *error)
{
    struct wire_batch batch;
    while (wire_batch_read(&batch, item->batches, item->length_bytes)) {
        int64_t end_offset = batch.base_offset + batch.last_offset_delta + 1;
        enum replica_result result = REPLICA_OK;
        if (end_offset > log_end(partition)) {
            *error = check_batch(partition, item, &batch);
            if (*error != WIRE_ERROR_NONE) {
                return REPLICA_OK;
            }
            /* The source's compaction joins empty batches, of which the log may have a part. */
            result = batch.base_offset < log_end(partition) ? fill(partition, item, end_offset)
                                                            : copy_batch(partition, item, &batch);
        }
        if (result != REPLICA_OK) {
            return result;
        }
        item->batches += batch.total_bytes;
        item->length_bytes -= batch.total_bytes;
    }
    return fill(partition, item, item->to_offset);
}

/* ---- An item ---- */

static struct mirror_item *first_item(const struct list *list)
{
    struct list_node *node = list_first(list);
    return node == NULL ? NULL : container_of(node, struct mirror_item, node);
}

static void complete(const struct partition *partition, struct mirror_item *item,
                     enum wire_error error)
{
    list_remove(&item->node);
    item->head.error = error;
    item->source_end_offset = -1;
    if (partition != NULL && error != WIRE_ERROR_NOT_LEADER_OR_FOLLOWER && leads(partition)) {
        const struct partition_mirror *mirror = mirror_of(partition);
        uint64_t silent_ns = io_now_ns(partition->shard->loop) - mirror->heard_ns;
        item->log_start_offset = (int64_t)partition_log_start(partition);
        item->end_offset = (int64_t)replica_high_watermark(partition->group);
        item->source_epoch = mirror->applied.source_epoch;
        item->source_end_offset = mirror->source_end_offset;
        item->silent_ms = (int64_t)(silent_ns / NS_PER_MS);
    }
    scatter_item_done(&item->head);
}

static enum wire_error check(const struct partition *partition, struct mirror_item *item)
{
    if (!leads(partition)) {
        return WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
    }
    if (!partition->knows_rules) {
        return WIRE_ERROR_LEADER_NOT_AVAILABLE;
    }
    if (!copies(partition)) {
        item->message = "The topic has been promoted.";
        return WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
    }
    if (item->from_offset > log_end(partition)) {
        item->message = "The log ends before FromOffset.";
        return WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    if (item->to_offset - log_end(partition) > ITEM_OFFSETS_MAX) {
        item->message = "A request moves the end of a log by at most 2^42 offsets.";
        return WIRE_ERROR_POLICY_VIOLATION;
    }
    return item->to_offset > log_end(partition)
               ? partition_check_replicas(
                     partition, topic_check_binds(TOPIC_CHECK_REPLICAS, TOPIC_WRITER_MIRROR),
                     &item->message)
               : WIRE_ERROR_NONE;
}

static bool must_wait(enum replica_result result)
{
    return result == REPLICA_FULL || result == REPLICA_NOT_READY || result == REPLICA_BUSY;
}

/* Returns false when the item stays first in line. */
static bool try_append(struct partition *partition, struct mirror_item *item)
{
    if (partition_takes_over(partition)) {
        return false;
    }
    enum wire_error error = check(partition, item);
    enum replica_result result =
        error == WIRE_ERROR_NONE ? copy(partition, item, &error) : REPLICA_OK;
    if (must_wait(result)) {
        return false;
    }
    if (error != WIRE_ERROR_NONE || result != REPLICA_OK) {
        complete(partition, item, result != REPLICA_OK ? replica_error(result) : error);
        return true;
    }
    if (item->source_end_offset >= 0) {
        mirror_of(partition)->source_end_offset = item->source_end_offset;
        mirror_of(partition)->heard_ns = io_now_ns(partition->shard->loop);
    }
    item->awaited_offset = (uint64_t)log_end(partition);
    list_remove(&item->node);
    list_append(&mirror_of(partition)->appended, &item->node);
    return true;
}

/* Returns false when the item stays first in line.  The start can only move over committed offsets.
 */
static bool try_complete(struct partition *partition, struct mirror_item *item)
{
    if (!leads(partition) || replica_high_watermark(partition->group) < item->awaited_offset) {
        return false;
    }
    int64_t start_offset = min_i64(item->source_start_offset, (int64_t)item->awaited_offset);
    if (start_offset <= (int64_t)partition_log_start(partition)) {
        complete(partition, item, WIRE_ERROR_NONE);
        return true;
    }
    item->has_proposed_start =
        item->has_proposed_start ||
        replica_propose_start(partition->group, (uint64_t)start_offset) == REPLICA_OK;
    return false;
}

static void advance(struct partition *partition)
{
    if (mirror_of(partition)->heard_ns == 0 && leads(partition)) {
        mirror_of(partition)->heard_ns = io_now_ns(partition->shard->loop);
    }
    /* A response can start the connection's next request, which changes the lists. */
    struct mirror_item *item;
    while ((item = first_item(&mirror_of(partition)->held)) != NULL &&
           try_append(partition, item)) {
    }
    while ((item = first_item(&mirror_of(partition)->appended)) != NULL &&
           try_complete(partition, item)) {
    }
    if (leads(partition)) {
        promote(partition);
    }
}

static void fail_requests(struct partition *partition)
{
    struct mirror_item *item;
    while ((item = first_item(&mirror_of(partition)->appended)) != NULL ||
           (item = first_item(&mirror_of(partition)->held)) != NULL) {
        complete(partition, item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
    }
    mirror_of(partition)->source_end_offset = -1;
    mirror_of(partition)->heard_ns = 0;
}

static void begin(struct scatter_item *head)
{
    struct mirror_item *item = container_of(head, struct mirror_item, head);
    struct partition *partition = partition_of_item(head);
    list_node_init(&item->node);
    if (partition == NULL) {
        complete(NULL, item, WIRE_ERROR_NOT_LEADER_OR_FOLLOWER);
        return;
    }
    struct partition_mirror *mirror = partition_attach(partition, &mirror_feature);
    list_append(&mirror->held, &item->node);
    advance(partition);
}

static void expire(struct scatter_item *head)
{
    complete(partition_of_item(head), container_of(head, struct mirror_item, head),
             WIRE_ERROR_REQUEST_TIMED_OUT);
}

const struct scatter_type mirror_scatter_type = {
    .perform_item = begin,
    .expire_item = expire,
    .refuses_duplicates = true,
};

/* ---- The feature ---- */

struct mirror_news partition_mirror_news(const struct partition *partition)
{
    const struct partition_mirror *mirror = mirror_of(partition);
    if (mirror == NULL || mirror->heard_ns == 0) {
        return (struct mirror_news){-1, -1};
    }
    uint64_t silent_ns = io_now_ns(partition->shard->loop) - mirror->heard_ns;
    return (struct mirror_news){mirror->source_end_offset, (int64_t)(silent_ns / NS_PER_MS)};
}

static bool is_wanted(const struct partition *partition)
{
    return partition->rules.is_mirror;
}

static void configured(struct partition *partition)
{
    if (partition_shows_log(partition)) {
        replica_request_proposable(partition->group); /* a promotion may begin */
    }
}

/* A mirror deletes what its source has deleted, and nothing else. */
static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    return removal == PARTITION_RETENTION && partition->rules.is_mirror ? 0 : PARTITION_NO_HOLD;
}

const struct partition_feature mirror_feature = {
    .name = "mirror",
    .state_bytes = sizeof(struct partition_mirror),
    .is_wanted = is_wanted,
    .note_kinds = 1u << NOTE_KIND,
    .snapshot_mark = -2,
    .attach = attach,
    .detach = detach,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .configured = configured,
    .advance = advance,
    .fail_requests = fail_requests,
    .gate = gate,
    .hold = hold,
};
