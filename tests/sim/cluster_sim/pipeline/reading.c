/* SPDX-License-Identifier: Apache-2.0
 *
 * reading.c -- filters aborted transactions as Kafka's consumers do, by the list in each answer
 * alone.
 *
 * - beyond-stable: no answer has a batch at or above the last stable offset, which is at most the
 *   high watermark.
 */
#include "cluster_sim/pipeline/reading.h"

#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "replica/replica.h"
#include "wire/fetch.h"
#include "wire/offset_fetch.h"

#include <inttypes.h>
#include <string.h>

#define READ_COMMITTED 1
#define EMPTY_PAUSE_MS 20
#define FETCH_FOLLOWER_MIN_VERSION 11
#define OFFSET_FETCH_GROUPS_MIN_VERSION 8
#define RECORD_BYTES_MAX (1u << 20)

static struct reading *reading_of(struct actor *actor)
{
    return container_of(actor, struct reading, actor);
}

/* ---- Batches ---- */

/* Returns whether the answer lists an aborted transaction of this producer that has begun.  ends:
 * strikes all these from the list. */
static bool is_listed(struct fetch_response_partition_data *data, const struct wire_batch *batch,
                      bool ends)
{
    bool is = false;
    for (int32_t i = 0; i < data->aborted_transactions_count; i++) {
        struct fetch_response_aborted_transaction *aborted = &data->aborted_transactions[i];
        if (aborted->producer_id == batch->producer_id &&
            aborted->first_offset <= batch->base_offset + batch->last_offset_delta) {
            is = true;
            aborted->first_offset = ends ? INT64_MAX : aborted->first_offset;
        }
    }
    return is;
}

static void pass_to(struct reading *reading, int64_t offset)
{
    if (offset > reading->position) {
        ledger_missed(&reading->actor.pipeline->ledger, reading->topic, reading->partition,
                      reading->position, offset);
        reading->position = offset;
    }
}

static void take_value(struct reading *reading, int64_t offset, struct wire_bytes bytes,
                       bool is_aborted)
{
    struct ledger *ledger = &reading->actor.pipeline->ledger;
    uint32_t value = 0;
    if (bytes.length >= (int32_t)sizeof value) {
        memcpy(&value, bytes.data, sizeof value);
    }
    pass_to(reading, offset);
    reading->position = offset + 1;
    if (!ledger_place(ledger, value, reading->topic, reading->partition, offset)) {
        return;
    }
    uint32_t transaction = ledger->values[value].transaction;
    if (is_aborted) {
        ledger_aborted(ledger, transaction, "lost-commit", "a fetch lists it as aborted");
        return;
    }
    ledger_committed(ledger, transaction, "aborted-read", "read_committed shows a value");
    if (reading->value_count < READING_VALUES_MAX) {
        reading->values[reading->value_count++] = value;
    }
}

static void take_batch(struct reading *reading, struct fetch_response_partition_data *data,
                       const struct wire_batch *batch)
{
    static const uint8_t abort_key[4] = {0};
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, RECORD_BYTES_MAX);
    bool is_aborted = wire_batch_is_transactional(batch) && is_listed(data, batch, false);
    while (wire_record_reader_next(reader, &record)) {
        int64_t offset = batch->base_offset + record.offset_delta;
        if (wire_batch_is_control(batch)) {
            (void)is_listed(data, batch,
                            record.key.length == sizeof abort_key &&
                                memcmp(record.key.data, abort_key, sizeof abort_key) == 0);
        } else if (offset >= reading->position) {
            take_value(reading, offset, record.value, is_aborted);
        }
    }
    wire_record_reader_close(reader);
    pass_to(reading, batch->base_offset + batch->last_offset_delta + 1);
}

/* Returns false at a damaged batch. */
static bool take_batches(struct reading *reading, struct fetch_response_partition_data *data)
{
    struct wire_batch batch;
    size_t length = data->records.length > 0 ? (size_t)data->records.length : 0;
    for (size_t done = 0; done < length; done += batch.total_bytes) {
        if (!wire_batch_read(&batch, data->records.data + done, length - done) ||
            !wire_batch_crc_matches(&batch)) {
            return false;
        }
        take_batch(reading, data, &batch);
        if (batch.base_offset >= data->last_stable_offset ||
            data->last_stable_offset > data->high_watermark) {
            sim_world_fail(client_world(reading->actor.client),
                           "beyond-stable: a batch at %" PRId64 ", stable up to %" PRId64,
                           batch.base_offset, data->last_stable_offset);
        }
    }
    return true;
}

/* ---- Fetch ---- */

static bool fetched(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct reading *reading = reading_of(actor);
    struct fetch_response response;
    if (!fetch_response_decode(&response, version, body) || response.responses_count != 1 ||
        response.responses[0].partitions_count != 1) {
        return false;
    }
    struct fetch_response_partition_data *data = &response.responses[0].partitions[0];
    int64_t from = reading->position;
    if (data->error_code != WIRE_ERROR_NONE) {
        if (data->error_code != WIRE_ERROR_OFFSET_OUT_OF_RANGE &&
            !actor_error_is_temporary(data->error_code)) {
            actor_reject(actor, data->error_code);
        }
        client_forget_leader(actor->client, reading->topic, reading->partition);
        actor_retry(actor);
        return true;
    }
    bool is_whole = take_batches(reading, data);
    if (sim_world_failure(client_world(actor->client)) != NULL) {
        actor_trace(actor, "has read %s-%u from %" PRId64 " to %" PRId64 " on broker %u",
                    actor_topic(actor, reading->topic)->name, reading->partition, from,
                    reading->position, reading->broker);
    }
    reading->is_at_end = reading->position == data->high_watermark &&
                         data->last_stable_offset == data->high_watermark;
    actor_next(actor, reading->then, reading->position == from ? EMPTY_PAUSE_MS : 0);
    return is_whole || actor->pipeline->sim->history.has_rot;
}

static bool is_tiered(const struct reading *reading)
{
    return pipeline_tiers(reading->actor.plan, reading->topic);
}

/* Moves the position to the start of the broker's replica.  The function looks into the broker,
 * because a follower tells its start to no client that is below it. */
static void skip_to_start(struct reading *reading)
{
    struct actor *actor = &reading->actor;
    struct replica_group *replica =
        pipeline_replica(actor->pipeline, reading->broker, reading->topic, reading->partition);
    int64_t start = replica == NULL ? 0 : (int64_t)log_start_offset(replica_group_log(replica));
    if (replica != NULL && is_tiered(reading)) {
        start = tiering_log_start(actor->pipeline->sim, reading->broker, replica_group_id(replica));
    }
    if (reading->topic == PIPELINE_OUTPUT && actor->plan->trims_output &&
        start > reading->position) {
        reading->position = start;
    }
    pass_to(reading, start);
}

/* Returns true when the position lies in the remote tier, which followers do not serve. */
static bool is_for_leader(struct reading *reading, uint32_t broker)
{
    struct replica_group *replica =
        pipeline_replica(reading->actor.pipeline, broker, reading->topic, reading->partition);
    return is_tiered(reading) && replica != NULL &&
           reading->position < (int64_t)log_start_offset(replica_group_log(replica));
}

void reading_fetch(struct reading *reading, uint32_t broker, uint32_t wait_ms, actor_step then)
{
    struct actor *actor = &reading->actor;
    struct fetch_request_fetch_partition partition;
    struct fetch_request_fetch_topic topic;
    struct fetch_request body;
    struct wire_writer writer;
    broker = broker != 0 && is_for_leader(reading, broker) ? 0 : broker;
    reading->broker =
        broker != 0 ? broker : actor_leader(actor, reading->topic, reading->partition);
    if (reading->broker == 0) {
        return;
    }
    reading->then = then;
    reading->value_count = 0;
    skip_to_start(reading);
    fetch_request_fetch_partition_init(&partition);
    partition.partition = (int32_t)reading->partition;
    partition.fetch_offset = reading->position;
    partition.partition_max_bytes =
        1 + (int32_t)actor_draw(actor, actor_draw(actor, 2) == 0 ? 1000 : 20000);
    fetch_request_fetch_topic_init(&topic);
    topic.topic = wire_string_from(actor_topic(actor, reading->topic)->name);
    topic.topic_id = actor_topic(actor, reading->topic)->id;
    topic.partitions = &partition;
    topic.partitions_count = 1;
    fetch_request_init(&body);
    body.isolation_level = READ_COMMITTED;
    body.max_wait_ms = (int32_t)wait_ms;
    body.min_bytes = 1;
    body.topics = &topic;
    body.topics_count = 1;
    actor_speak(actor, CLIENT_FETCH, broker != 0 ? FETCH_FOLLOWER_MIN_VERSION : FETCH_VERSION_MIN,
                FETCH_VERSION_MAX);
    fetch_request_encode(&body, actor_begin(actor, CLIENT_FETCH, &writer), &writer);
    actor_send(actor, reading->broker, &writer, fetched);
}

/* ---- OffsetFetch ---- */

/* The metadata of an offset is the number of its transaction. */
static void take_offset(struct reading *reading, int64_t offset, struct wire_string metadata)
{
    uint32_t transaction = 0;
    for (int32_t i = 0; i < metadata.length; i++) {
        transaction = 10 * transaction + (uint32_t)(metadata.data[i] - '0');
    }
    reading->position = offset < 0 ? 0 : offset;
    ledger_offset_told(&reading->actor.pipeline->ledger, reading->partition,
                       reading->consumed_before, reading->position, transaction);
    actor_next(&reading->actor, reading->then, 0);
}

static bool resumed(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct offset_fetch_response response;
    if (!offset_fetch_response_decode(&response, version, body) || response.groups_count != 1) {
        return false;
    }
    const struct offset_fetch_response_offset_fetch_response_group *group = &response.groups[0];
    int16_t error = group->error_code;
    if (error == WIRE_ERROR_NONE) {
        if (group->topics_count != 1 || group->topics[0].partitions_count != 1) {
            return false;
        }
        error = group->topics[0].partitions[0].error_code;
    }
    if (error == WIRE_ERROR_NONE) {
        take_offset(reading_of(actor), group->topics[0].partitions[0].committed_offset,
                    group->topics[0].partitions[0].metadata);
    } else if (actor_error_is_temporary(error)) {
        actor_retry(actor);
    } else {
        actor_reject(actor, error);
    }
    return true;
}

void reading_resume(struct reading *reading, actor_step then)
{
    struct actor *actor = &reading->actor;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker == 0) {
        return;
    }
    int32_t partition = (int32_t)reading->partition;
    struct offset_fetch_request_offset_fetch_request_topics topic = {
        .name = wire_string_from(actor_topic(actor, PIPELINE_INPUT)->name),
        .topic_id = actor_topic(actor, PIPELINE_INPUT)->id,
        .partition_indexes = &partition,
        .partition_indexes_count = 1,
    };
    struct offset_fetch_request_offset_fetch_request_group group;
    struct offset_fetch_request body = {
        .groups = &group, .groups_count = 1, .require_stable = true};
    struct wire_writer writer;
    offset_fetch_request_offset_fetch_request_group_init(&group);
    group.group_id = wire_string_from(PIPELINE_GROUP);
    group.topics = &topic;
    group.topics_count = 1;
    reading->then = then;
    reading->consumed_before = actor->pipeline->ledger.consumed[partition];
    actor_speak(actor, CLIENT_OFFSET_FETCH, OFFSET_FETCH_GROUPS_MIN_VERSION,
                OFFSET_FETCH_VERSION_MAX);
    offset_fetch_request_encode(&body, actor_begin(actor, CLIENT_OFFSET_FETCH, &writer), &writer);
    actor_send(actor, broker, &writer, resumed);
}
