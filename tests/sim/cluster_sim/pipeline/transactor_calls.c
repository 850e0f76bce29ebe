/* SPDX-License-Identifier: Apache-2.0
 *
 * transactor_calls.c -- encodes the requests of a transactional producer and decodes the answers.
 * The courier gets a copy of some requests, or the only one.
 *
 * - overtaken: a batch is stored when a later one of its partition was acknowledged after its
 *   temporary error.  librdkafka reports such a batch as delivered.
 */
#include "cluster_sim/pipeline/transactor.h"

#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/crossing.h"
#include "cluster_sim/pipeline/epochs.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/pipeline/scratch.h"
#include "wire/add_offsets_to_txn.h"
#include "wire/add_partitions_to_txn.h"
#include "wire/api_versions.h"
#include "wire/end_txn.h"
#include "wire/init_producer_id.h"
#include "wire/produce.h"
#include "wire/txn_offset_commit.h"

#include <inttypes.h>
#include <stdio.h>

/* The first versions of transactions v2. */
#define PRODUCE_SECOND 12
#define END_TXN_SECOND 5
#define TXN_OFFSET_COMMIT_SECOND 5

#define FEATURES_MIN_VERSION 3
#define MEMBER_MIN_VERSION 3
#define ADD_PARTITIONS_CLIENT_MAX_VERSION 3
#define BATCH_ATTRIBUTES 21 /* positions in a batch of format v2 */
#define BATCH_PRODUCER_ID 43
#define BATCH_TRANSACTIONAL 16
#define LOST_ANSWERS_PERCENT 10

/* Returns true when the courier has the only copy.  The writer is freed then. */
static bool is_withheld(struct actor *actor, uint32_t broker, struct wire_writer *writer)
{
    actor_expose(actor, broker, actor->api == CLIENT_END_TXN ? 5 : 1);
    if (!actor_whim(actor, actor->plan->delayed_percent)) {
        return false;
    }
    courier_take(&actor->pipeline->courier, actor, broker, writer);
    transactor_of(actor)->ends_sent += actor->api == CLIENT_END_TXN;
    actor->lost(actor);
    if (actor_draw(actor, 2) == 0) {
        return false;
    }
    wire_writer_free(writer);
    return true;
}

static void call(struct actor *actor, uint32_t broker, struct wire_writer *writer,
                 actor_answer answer)
{
    if (is_withheld(actor, broker, writer)) {
        transactor_answered(transactor_of(actor), WIRE_ERROR_REQUEST_TIMED_OUT);
    } else {
        actor_send(actor, broker, writer, answer);
    }
}

static uint32_t coordinator_of(struct actor *actor)
{
    return actor_coordinator(actor, ACTOR_TRANSACTION, transactor_of(actor)->id->name);
}

/* ---- ApiVersions ---- */

static void draw_versions(struct transactor *transactor)
{
    struct actor *actor = &transactor->reading.actor;
    if (transactor->is_transactions_v2) {
        actor_speak(actor, CLIENT_INIT_PRODUCER_ID, INIT_PRODUCER_ID_VERSION_MAX,
                    INIT_PRODUCER_ID_VERSION_MAX);
        actor_speak(actor, CLIENT_PRODUCE, PRODUCE_SECOND, PRODUCE_VERSION_MAX);
        actor_speak(actor, CLIENT_TXN_OFFSET_COMMIT, TXN_OFFSET_COMMIT_SECOND,
                    TXN_OFFSET_COMMIT_VERSION_MAX);
        actor_speak(actor, CLIENT_END_TXN, END_TXN_SECOND, END_TXN_VERSION_MAX);
        return;
    }
    actor_speak(actor, CLIENT_INIT_PRODUCER_ID, 0, INIT_PRODUCER_ID_VERSION_MAX);
    actor_speak(actor, CLIENT_ADD_PARTITIONS_TO_TXN, 0, ADD_PARTITIONS_CLIENT_MAX_VERSION);
    actor_speak(actor, CLIENT_PRODUCE, 3, PRODUCE_SECOND - 1);
    actor_speak(actor, CLIENT_ADD_OFFSETS_TO_TXN, 0, ADD_OFFSETS_TO_TXN_VERSION_MAX);
    actor_speak(actor, CLIENT_TXN_OFFSET_COMMIT,
                transactor->member != NULL ? MEMBER_MIN_VERSION : 0, TXN_OFFSET_COMMIT_SECOND - 1);
    actor_speak(actor, CLIENT_END_TXN, 0, END_TXN_SECOND - 1);
}

static bool features_told(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct transactor *transactor = transactor_of(actor);
    struct api_versions_response response;
    if (!api_versions_response_decode(&response, version, body)) {
        return false;
    }
    transactor->is_transactions_v2 = false;
    for (int32_t i = 0; i < response.finalized_features_count; i++) {
        if (wire_string_equal(response.finalized_features[i].name, "transaction.version") &&
            response.finalized_features[i].max_version_level >= 2) {
            transactor->is_transactions_v2 = actor_draw(actor, 2) == 0;
        }
    }
    draw_versions(transactor);
    transactor_answered(transactor, response.error_code);
    return true;
}

void transactor_choose_protocol(struct actor *actor)
{
    struct api_versions_request body;
    struct wire_writer writer;
    api_versions_request_init(&body);
    body.client_software_name = wire_string_from("drill");
    body.client_software_version = wire_string_from("1");
    client_speak(actor->client, CLIENT_API_VERSIONS, FEATURES_MIN_VERSION);
    api_versions_request_encode(&body, actor_begin(actor, CLIENT_API_VERSIONS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, features_told);
}

/* ---- InitProducerId ---- */

static bool initialized(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct transactor *transactor = transactor_of(actor);
    struct init_producer_id_response response;
    if (!init_producer_id_response_decode(&response, version, body)) {
        return false;
    }
    if (response.error_code == WIRE_ERROR_NONE) {
        transactor->producer_id = response.producer_id;
        transactor->epoch = response.producer_epoch;
    }
    transactor_answered(transactor, response.error_code);
    return true;
}

void transactor_init(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    struct init_producer_id_request body = {
        .transactional_id = wire_string_from(transactor->id->name),
        .transaction_timeout_ms = (int32_t)transactor->timeout_ms,
        .producer_id = transactor->producer_id,
        .producer_epoch = transactor->epoch,
    };
    struct wire_writer writer;
    uint32_t broker = coordinator_of(actor);
    if (broker != 0) {
        struct cluster_sim *sim = actor->pipeline->sim;
        if (sim->swarm.has[SWARM_EPOCHS] && transactor->producer_id < 0) {
            uint32_t spent = actor_draw(actor, EPOCHS_GRANTED_MAX - EPOCHS_SPENT_MIN + 1);
            epochs_spend(sim, transactor->id->name, (int16_t)(EPOCHS_SPENT_MIN + spent));
        }
        transactor->init_ms = actor_now_ms(actor);
        transactor->id_before = transactor->id->producer_id;
        transactor->epoch_before = transactor->id->epoch;
        init_producer_id_request_encode(&body, actor_begin(actor, CLIENT_INIT_PRODUCER_ID, &writer),
                                        &writer);
        call(actor, broker, &writer, initialized);
    }
}

/* ---- AddPartitionsToTxn ---- */

static bool partitions_added(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct add_partitions_to_txn_response response;
    if (!add_partitions_to_txn_response_decode(&response, version, body) ||
        response.results_by_topic_v3_and_below_count < 1 ||
        response.results_by_topic_v3_and_below[0].results_by_partition_count < 1) {
        return false;
    }
    /* The coordinator adds all partitions or none; the others get OPERATION_NOT_ATTEMPTED. */
    transactor_answered(
        transactor_of(actor),
        response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code);
    return true;
}

static int32_t list_partitions(const struct transactor *transactor, uint32_t topic,
                               int32_t *partitions)
{
    uint32_t listed = 0;
    int32_t count = 0;
    for (uint32_t i = 0; i < transactor->batch_count; i++) {
        const struct transactor_batch *batch = &transactor->batches[i];
        if (batch->topic == topic && (listed >> batch->partition & 1) == 0) {
            listed |= 1u << batch->partition;
            partitions[count++] = (int32_t)batch->partition;
        }
    }
    return count;
}

void transactor_add_partitions(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topics[PIPELINE_SCRATCH + 1];
    int32_t partitions[PIPELINE_SCRATCH + 1][PIPELINE_PARTITIONS_MAX];
    struct add_partitions_to_txn_request body = {
        .v3_and_below_transactional_id = wire_string_from(transactor->id->name),
        .v3_and_below_producer_id = transactor->producer_id,
        .v3_and_below_producer_epoch = transactor->epoch,
        .v3_and_below_topics = topics,
    };
    struct wire_writer writer;
    for (uint32_t i = 0; i <= PIPELINE_SCRATCH; i++) {
        int32_t next = body.v3_and_below_topics_count;
        topics[next].name = wire_string_from(actor_topic(actor, i)->name);
        topics[next].partitions = partitions[i];
        topics[next].partitions_count = list_partitions(transactor, i, partitions[i]);
        body.v3_and_below_topics_count += topics[next].partitions_count > 0;
    }
    uint32_t broker = coordinator_of(actor);
    if (broker != 0) {
        add_partitions_to_txn_request_encode(
            &body, actor_begin(actor, CLIENT_ADD_PARTITIONS_TO_TXN, &writer), &writer);
        call(actor, broker, &writer, partitions_added);
    }
}

/* ---- Produce ---- */

static void store(uint8_t *to, int64_t number, uint32_t bytes)
{
    for (uint32_t i = 0; i < bytes; i++) {
        to[i] = (uint8_t)((uint64_t)number >> 8 * (bytes - 1 - i));
    }
}

static struct buf *build(const struct transactor_batch *batch)
{
    const struct actor *actor = &batch->owner->reading.actor;
    struct wire_batch_writer writer;
    wire_batch_writer_begin(&writer, io_wall_ms(client_loop(actor->client)));
    for (uint32_t i = 0; i < batch->count; i++) {
        uint32_t value[PIPELINE_VALUE_WORDS] = {batch->first_value + i};
        uint32_t key =
            batch->topic == PIPELINE_SCRATCH ? 0 : actor->pipeline->ledger.values[value[0]].key;
        const struct wire_record record = {.key = {(const uint8_t *)&key, sizeof key},
                                           .value = {(const uint8_t *)value, sizeof value}};
        crossing_add_record(actor->pipeline->sim, &writer, &record, NULL);
    }
    struct buf *bytes = wire_batch_writer_finish(&writer);
    store(bytes->data + BATCH_ATTRIBUTES, BATCH_TRANSACTIONAL, 2);
    store(bytes->data + BATCH_PRODUCER_ID, batch->owner->producer_id, 8);
    store(bytes->data + BATCH_PRODUCER_ID + 8, batch->owner->epoch, 2);
    store(bytes->data + BATCH_PRODUCER_ID + 10, batch->sequence, 4);
    wire_batch_write_crc(bytes->data, bytes->length_bytes);
    return bytes;
}

static void encode(const struct transactor_batch *batch, struct wire_writer *writer)
{
    struct actor *actor = &batch->owner->reading.actor;
    struct buf *bytes = build(batch);
    struct produce_request_partition_produce_data partition = {
        .index = (int32_t)batch->partition,
        .records = {.data = bytes->data, .length = (int32_t)bytes->length_bytes},
    };
    struct produce_request_topic_produce_data topic = {
        .name = wire_string_from(actor_topic(actor, batch->topic)->name),
        .topic_id = actor_topic(actor, batch->topic)->id,
        .partition_data = &partition,
        .partition_data_count = 1,
    };
    struct produce_request body = {
        .transactional_id = wire_string_from(batch->owner->id->name),
        .acks = -1,
        .timeout_ms = ACTOR_REQUEST_MS / 2,
        .topic_data = &topic,
        .topic_data_count = 1,
    };
    produce_request_encode(&body, actor_begin(actor, CLIENT_PRODUCE, writer), writer);
    buf_release(bytes);
}

static void imply_earlier(struct transactor_batch *batch)
{
    for (struct transactor_batch *other = batch->owner->batches; other < batch; other++) {
        other->is_implied |= other->is_to_repeat && other->topic == batch->topic &&
                             other->partition == batch->partition;
    }
}

/* Judges an error about the batch's sequence.  Returns the error that the transactor acts on. */
static int16_t judge_sequence(struct transactor_batch *batch, int16_t error)
{
    struct actor *actor = &batch->owner->reading.actor;
    if (batch->is_implied) {
        sim_world_fail(client_world(actor->client), "overtaken: value %u of %s gets %s",
                       batch->first_value, actor->name, wire_error_name((enum wire_error)error));
    }
    if (!batch->is_oldest) {
        return WIRE_ERROR_OPERATION_NOT_ATTEMPTED;
    }
    /* The batches before may have reached another topic of the name. */
    if (batch->topic != PIPELINE_SCRATCH &&
        (error != WIRE_ERROR_UNKNOWN_PRODUCER_ID || !batch->owner->has_rewound)) {
        actor_reject(actor, error);
    }
    return WIRE_ERROR_UNKNOWN_PRODUCER_ID;
}

/* Returns the error of a batch.  A gap behind an unacknowledged batch counts as temporary. */
static int16_t take_answer(struct transactor_batch *batch, struct wire_cursor *body)
{
    struct actor *actor = &batch->owner->reading.actor;
    struct produce_response response;
    if (!produce_response_decode(&response, client_version(actor->client, CLIENT_PRODUCE), body) ||
        response.responses_count != 1 || response.responses[0].partition_responses_count != 1) {
        return WIRE_ERROR_CORRUPT_MESSAGE;
    }
    int16_t error = response.responses[0].partition_responses[0].error_code;
    int64_t offset = response.responses[0].partition_responses[0].base_offset;
    actor_trace(actor, "value %u, sequence %d, %s-%u at %" PRId64 ": %s", batch->first_value,
                batch->sequence, actor_topic(actor, batch->topic)->name, batch->partition, offset,
                wire_error_name((enum wire_error)error));
    bool is_placed = error == WIRE_ERROR_NONE && batch->topic != PIPELINE_SCRATCH;
    for (uint32_t i = 0; is_placed && i < batch->count; i++) {
        (void)ledger_place(&actor->pipeline->ledger, batch->first_value + i, batch->topic,
                           batch->partition, offset + i);
    }
    if (error == WIRE_ERROR_NONE && batch->topic == PIPELINE_SCRATCH) {
        scratch_check(actor->pipeline->sim, batch->owner->producer_id);
    }
    if (transactor_reuses_sequences(batch->owner) && actor_whim(actor, LOST_ANSWERS_PERCENT)) {
        batch->owner->loses_answers = true;
    }
    if (batch->owner->loses_answers) {
        actor_trace(actor, "loses the answer for value %u", batch->first_value);
        error = WIRE_ERROR_REQUEST_TIMED_OUT;
    }
    batch->is_acked = error == WIRE_ERROR_NONE;
    batch->is_to_repeat = actor_error_is_temporary(error);
    if (batch->is_acked) {
        imply_earlier(batch);
    }
    if (error == WIRE_ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
        error == WIRE_ERROR_UNKNOWN_PRODUCER_ID) {
        return judge_sequence(batch, error);
    }
    return error;
}

static void produced(void *context, enum client_result result, struct wire_cursor *body)
{
    struct transactor_batch *batch = context;
    struct transactor *transactor = batch->owner;
    struct actor *actor = &transactor->reading.actor;
    int16_t error = WIRE_ERROR_REQUEST_TIMED_OUT;
    if (result == CLIENT_ANSWERED) {
        error = take_answer(batch, body);
    } else if (result == CLIENT_LOST) {
        actor->lost(actor);
    }
    if (error != WIRE_ERROR_NONE) {
        client_forget_leader(actor->client, batch->topic, batch->partition);
        if (transactor->produce_error == WIRE_ERROR_NONE || !actor_error_is_temporary(error)) {
            transactor->produce_error = error;
        }
    }
    if (--transactor->batches_in_flight == 0) {
        transactor_answered(transactor, transactor->produce_error);
    }
}

/* Sends all unacknowledged batches at once, so that some wait behind the verification of others. */
void transactor_produce(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    bool is_sent_to[PIPELINE_SCRATCH + 1][PIPELINE_PARTITIONS_MAX] = {{false}};
    for (uint32_t i = 0; i < transactor->batch_count; i++) {
        const struct transactor_batch *batch = &transactor->batches[i];
        if (!batch->is_acked && actor_leader(actor, batch->topic, batch->partition) == 0) {
            return;
        }
    }
    transactor->produce_error = WIRE_ERROR_NONE;
    transactor->loses_answers = false;
    for (uint32_t i = 0; i < transactor->batch_count; i++) {
        struct transactor_batch *batch = &transactor->batches[i];
        uint32_t leader = client_leader(actor->client, batch->topic, batch->partition);
        struct wire_writer writer;
        if (batch->is_acked) {
            continue;
        }
        batch->is_oldest = !is_sent_to[batch->topic][batch->partition];
        is_sent_to[batch->topic][batch->partition] = true;
        encode(batch, &writer);
        if (batch->is_oldest && is_withheld(actor, leader, &writer)) {
            transactor->produce_error = WIRE_ERROR_REQUEST_TIMED_OUT;
            break;
        }
        transactor->batches_in_flight++;
        client_send(actor->client, leader, CLIENT_PRODUCE, &writer, ACTOR_REQUEST_MS, produced,
                    batch);
    }
    if (transactor->batches_in_flight == 0) {
        transactor_answered(transactor, transactor->produce_error);
    }
}

/* ---- AddOffsetsToTxn and TxnOffsetCommit ---- */

static bool offsets_added(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct add_offsets_to_txn_response response;
    if (!add_offsets_to_txn_response_decode(&response, version, body)) {
        return false;
    }
    transactor_answered(transactor_of(actor), response.error_code);
    return true;
}

void transactor_add_offsets(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    struct add_offsets_to_txn_request body = {
        .transactional_id = wire_string_from(transactor->id->name),
        .producer_id = transactor->producer_id,
        .producer_epoch = transactor->epoch,
        .group_id = wire_string_from(PIPELINE_GROUP),
    };
    struct wire_writer writer;
    uint32_t broker = coordinator_of(actor);
    if (broker != 0) {
        add_offsets_to_txn_request_encode(
            &body, actor_begin(actor, CLIENT_ADD_OFFSETS_TO_TXN, &writer), &writer);
        call(actor, broker, &writer, offsets_added);
    }
}

static bool offset_committed(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct txn_offset_commit_response response;
    if (!txn_offset_commit_response_decode(&response, version, body) ||
        response.topics_count != 1 || response.topics[0].partitions_count != 1) {
        return false;
    }
    transactor_answered(transactor_of(actor), response.topics[0].partitions[0].error_code);
    return true;
}

void transactor_commit_offset(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    const struct subscriber_identity *identity = &transactor->identity;
    char number[ACTOR_NAME_SIZE];
    (void)snprintf(number, sizeof number, "%u", transactor->transaction);
    struct txn_offset_commit_request_txn_offset_commit_request_partition partition = {
        .partition_index = (int32_t)transactor->reading.partition,
        .committed_offset = transactor->positions[transactor->reading.partition],
        .committed_leader_epoch = -1,
        .committed_metadata = wire_string_from(number),
    };
    struct txn_offset_commit_request_txn_offset_commit_request_topic topic = {
        .name = wire_string_from(actor_topic(actor, PIPELINE_INPUT)->name),
        .topic_id = actor_topic(actor, PIPELINE_INPUT)->id,
        .partitions = &partition,
        .partitions_count = 1,
    };
    struct txn_offset_commit_request body = {
        .transactional_id = wire_string_from(transactor->id->name),
        .group_id = wire_string_from(PIPELINE_GROUP),
        .producer_id = transactor->producer_id,
        .producer_epoch = transactor->epoch,
        .generation_id_or_member_epoch = transactor->member != NULL ? identity->epoch : -1,
        .member_id = wire_string_from(identity->id),
        .group_instance_id = wire_string_from(identity->instance),
        .topics = &topic,
        .topics_count = 1,
    };
    struct wire_writer writer;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        actor_trace(actor, "offset %" PRId64 " of input-%d in epoch %d of the member",
                    partition.committed_offset, partition.partition_index,
                    body.generation_id_or_member_epoch);
        txn_offset_commit_request_encode(
            &body, actor_begin(actor, CLIENT_TXN_OFFSET_COMMIT, &writer), &writer);
        call(actor, broker, &writer, offset_committed);
    }
}

/* ---- EndTxn ---- */

static bool ended(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct transactor *transactor = transactor_of(actor);
    struct end_txn_response response;
    if (!end_txn_response_decode(&response, version, body)) {
        return false;
    }
    if (response.error_code == WIRE_ERROR_NONE && transactor->is_transactions_v2) {
        transactor->producer_id = response.producer_id;
        transactor->epoch = response.producer_epoch;
    }
    transactor_answered(transactor, response.error_code);
    return true;
}

void transactor_end(struct actor *actor)
{
    struct transactor *transactor = transactor_of(actor);
    struct end_txn_request body = {
        .transactional_id = wire_string_from(transactor->id->name),
        .producer_id = transactor->producer_id,
        .producer_epoch = transactor->epoch,
        .committed = transactor->commits,
    };
    struct wire_writer writer;
    uint32_t broker = coordinator_of(actor);
    if (broker != 0) {
        transactor->ends_sent++;
        end_txn_request_encode(&body, actor_begin(actor, CLIENT_END_TXN, &writer), &writer);
        call(actor, broker, &writer, ended);
    }
}
