/* SPDX-License-Identifier: Apache-2.0
 *
 * appender.c -- see appender.h.
 */
#include "broker/partition/appender.h"

#include "base/array.h"
#include "base/time_units.h"
#include "broker/call/peer_notify.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/append_batch.h"
#include "wire/marker.h"

#define VERSION 0
/* Time for which the leader keeps an attempt.  The sender repeats it after a second. */
#define ATTEMPT_NS (2 * NS_PER_SECOND)

/* The producers that no append uses now.  Each loan raises the epoch, so a partition remembers as
 * many producers of a shard as this shard had appends at one time. */
struct appender {
    struct append_producer *spare;
    uint32_t spare_count;
    uint32_t spare_capacity;
};

/* ---- Producers ---- */

static void take_producer(struct append *append, struct append_producer producer)
{
    append->producer = producer;
    append->has_producer = true;
    wire_batch_set_producer(append->batch, producer.id, producer.epoch);
}

static void producer_id_taken(struct producer_id_wait *wait, int64_t producer_id)
{
    struct append *append = container_of(wait, struct append, wait);
    if (producer_id >= 0) {
        append->has_loan = true;
        take_producer(append, (struct append_producer){producer_id, 1});
    }
}

static void borrow_producer(struct append *append)
{
    struct broker_shard *shard = append->call.shard;
    struct appender *appender = shard->appender;
    while (appender != NULL && appender->spare_count > 0 &&
           appender->spare[appender->spare_count - 1].id < shard->producer_ids.skipped_to) {
        appender->spare_count--;
    }
    if (appender != NULL && appender->spare_count > 0) {
        list_remove(&append->wait.node);
        append->has_loan = true;
        take_producer(append, appender->spare[--appender->spare_count]);
    } else if (!list_is_linked(&append->wait.node) && !shard->is_closing) {
        producer_ids_take(shard, &append->wait);
    }
}

static void return_producer(struct broker_shard *shard, struct append_producer producer)
{
    if (++producer.epoch == INT16_MAX) {
        return;
    }
    if (shard->appender == NULL) {
        shard->appender = memory_allocate_zeroed(sizeof *shard->appender);
    }
    struct appender *appender = shard->appender;
    array_reserve(appender->spare, appender->spare_capacity, appender->spare_count + 1);
    appender->spare[appender->spare_count++] = producer;
}

static void appender_free(struct broker_shard *shard)
{
    if (shard->appender != NULL) {
        memory_free(shard->appender->spare);
        memory_free(shard->appender);
    }
}

const struct shard_service appender_service = {.free = appender_free};

/* ---- The sender ---- */

/* keeps_producer: false after a refusal, which may concern the producer itself. */
static void end(struct append *append, bool keeps_producer)
{
    leader_call_end(&append->call);
    list_remove(&append->wait.node);
    buf_release(append->batch);
    append->batch = NULL;
    if (append->has_loan && keeps_producer) {
        return_producer(append->call.shard, append->producer);
    }
    append->has_producer = append->has_producer && !append->has_loan;
    append->has_loan = false;
}

static void finish(struct append *append, enum wire_error error)
{
    end(append, error != WIRE_ERROR_INVALID_PRODUCER_EPOCH &&
                    error != WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
                    error != WIRE_ERROR_INVALID_TXN_STATE);
    append->done(append, error);
}

static bool lacks_key(const struct buf *buf)
{
    struct wire_batch batch;
    struct wire_record record = {0};
    (void)wire_batch_read(&batch, buf->data, buf->length_bytes);
    struct wire_record_reader *reader = wire_record_reader_open(&batch, SIZE_MAX);
    while (record.key.length >= 0 && wire_record_reader_next(reader, &record)) {
    }
    wire_record_reader_close(reader);
    return record.key.length < 0;
}

/* Makes the checks of api_produce.c that need the metadata. */
static enum wire_error check(const struct append *append, const struct cluster_topic *topic)
{
    if (topic == NULL || topic_place_group(topic, append->partition) == 0) {
        return WIRE_ERROR_UNKNOWN_TOPIC_ID;
    }
    if (topic->is_internal || topic->rules.is_mirror) {
        return WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
    }
    bool needs_keys =
        topic->rules.needs_keys && topic_check_binds(TOPIC_CHECK_KEYS, append->writer);
    return needs_keys && append->call.attempts == 0 && lacks_key(append->batch)
               ? WIRE_ERROR_INVALID_RECORD
               : WIRE_ERROR_NONE;
}

static bool route(struct leader_call *call)
{
    struct append *append = container_of(call, struct append, call);
    const struct cluster_topic *topic =
        cluster_topic_find_id(call->shard->metadata, &append->topic_id);
    enum wire_error error = check(append, topic);
    if (error != WIRE_ERROR_NONE) {
        finish(append, error);
        return false;
    }
    if (!append->has_producer) {
        borrow_producer(append);
    }
    call->raft_group_id = append->has_producer ? topic_place_group(topic, append->partition) : 0;
    return true;
}

/* Each attempt is a copy, because the leader's log stamps and keeps the bytes that it gets. */
static void send_attempt(const struct leader_call *call, uint32_t broker_id)
{
    const struct append *append = container_of(call, struct append, call);
    const struct append_batch_request message = {
        .call_id = call->id,
        .raft_group_id = (int64_t)call->raft_group_id,
        .is_admitted = append->writer == TOPIC_WRITER_DELAY,
        .batch = {append->batch->data, (int32_t)append->batch->length_bytes},
    };
    peer_notify(call->shard, broker_id, APPEND_BATCH_TYPE, VERSION, append_batch_request_encode,
                &message);
}

static void responded(struct leader_call *call, enum wire_error error)
{
    struct append *append = container_of(call, struct append, call);
    if (wire_error_is_retriable(error)) {
        append->obstacle = error;
    } else {
        finish(append, error);
    }
}

void append_start(struct broker_shard *shard, struct append *append)
{
    static const struct leader_call_type type = {
        .route = route, .send = send_attempt, .responded = responded};
    require(append->batch != NULL && append->done != NULL);
    append->obstacle = WIRE_ERROR_LEADER_NOT_AVAILABLE;
    append->wait.done = producer_id_taken;
    list_node_init(&append->wait.node);
    if (append->has_producer) {
        take_producer(append, append->producer);
    }
    leader_call_start(shard, &append->call, &type);
}

void append_cancel(struct append *append)
{
    if (append->batch != NULL) {
        end(append, true);
    }
}

/* ---- The leader ---- */

/* An attempt, in the shape of a produce request with one batch. */
struct served_append {
    struct produce_scatter produce;
    struct produce_part part;
    struct produce_item item;
    uint32_t from_broker_id;
    int64_t call_id;
};

static void respond(struct shard_call *call)
{
    struct served_append *served = container_of(call, struct served_append, part.part.call);
    leader_calls_respond(call->origin, served->from_broker_id, served->call_id,
                         served->item.head.error);
    buf_release(served->produce.frame);
    memory_free(served);
}

bool appender_serve(struct broker_shard *shard, uint32_t from_broker_id, struct buf_slice body)
{
    struct append_batch_request message;
    struct wire_cursor cursor;
    struct wire_batch batch;
    struct wire_record_summary summary = wire_record_summary_new(NULL);
    const char *reason = NULL;
    wire_cursor_init(&cursor, body.data, body.length_bytes, NULL);
    if (!append_batch_request_decode(&message, VERSION, &cursor) || !wire_expect_end(&cursor) ||
        message.raft_group_id <= 0 ||
        wire_batch_validate_with_summary(&batch, message.batch.data, (size_t)message.batch.length,
                                         &summary, &reason) != WIRE_ERROR_NONE ||
        wire_batch_is_transactional(&batch)) {
        return false;
    }
    if (shard->is_closing) {
        return true;
    }
    struct served_append *served = memory_allocate(sizeof *served);
    *served = (struct served_append){
        .produce = {.scatter.deadline_ns = io_now_ns(shard->loop) + ATTEMPT_NS,
                    .frame = buf_reference(body.buf),
                    .acks = -1,
                    .writer = message.is_admitted ? TOPIC_WRITER_DELAY : TOPIC_WRITER_DEAD_LETTERS},
        .item = {.head.raft_group_id = (uint64_t)message.raft_group_id,
                 .data = (uint8_t *)message.batch.data,
                 .batch = batch,
                 .summary = summary},
        .from_broker_id = from_broker_id,
        .call_id = message.call_id,
    };
    scatter_send_item_of(&served->produce.scatter, &served->part.part, shard, &produce_scatter_type,
                         &served->item.head, respond);
    return true;
}
