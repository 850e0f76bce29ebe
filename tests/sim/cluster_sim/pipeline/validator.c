/* SPDX-License-Identifier: Apache-2.0
 *
 * validator.c -- see validator.h.  No batch is sent twice, and every value ends with the number of
 * its batch.
 */
#include "cluster_sim/pipeline/validator.h"

#include "base/assert.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/pipeline/topic_calls.h"
#include "wire/schema_id.h"

#include <string.h>

#define RECORDS_MAX (2 * WIRE_SCHEMA_IDS_MAX)
#define PAUSE_MS_MAX 400
#define DELETED_MS 33000 /* the promised 30 seconds, and the drift of a clock */
#define NO_MAGIC 0xff

/* The kinds from NO_ID on must be refused. */
enum record_kind { LIVE_ID, DOOMED_KEY, NO_ID, UNKNOWN_ID, FOREIGN_ID, DELETED_KEY, RECORD_KINDS };

static struct validator *validator_of(struct actor *actor)
{
    return container_of(actor, struct validator, actor);
}

static void broken(const struct validator *validator, const char *rule, uint32_t number)
{
    sim_world_fail(client_world(validator->actor.client), "%s: batch %u", rule, number);
}

/* ---- Sending ---- */

/* The registrar's 0 for "none yet" is an unknown id too. */
static struct wire_schema_id value_id(struct actor *actor, enum record_kind kind)
{
    struct sim_registrar *registrar = actor->pipeline->sim->registrar;
    if (kind == NO_ID) {
        return (struct wire_schema_id){{NO_MAGIC}};
    }
    if (kind == UNKNOWN_ID) {
        return wire_schema_id_of_number(INT32_MAX);
    }
    if (kind == FOREIGN_ID) {
        return wire_schema_id_of_number(sim_registrar_scratch_id(registrar));
    }
    return sim_registrar_draw_kept_id(registrar);
}

static void add_record(struct validator *validator, struct wire_batch_writer *writer,
                       enum record_kind kind)
{
    struct actor *actor = &validator->actor;
    const struct sim_registrar *registrar = actor->pipeline->sim->registrar;
    const struct wire_schema_id id = value_id(actor, kind);
    const struct wire_schema_id key = wire_schema_id_of_number(
        kind == DELETED_KEY ? sim_registrar_deleted_id(registrar, DELETED_MS)
                            : sim_registrar_scratch_id(registrar));
    const struct wire_header header = {
        {(const uint8_t *)WIRE_SCHEMA_VALUE_HEADER, sizeof WIRE_SCHEMA_VALUE_HEADER - 1},
        {id.bytes,
         id.bytes[0] == WIRE_SCHEMA_GUID ? WIRE_SCHEMA_GUID_BYTES : WIRE_SCHEMA_NUMBER_BYTES}};
    bool is_in_header = actor_draw(actor, 2) == 0;
    uint8_t value[sizeof id + sizeof validator->batch_count] = {NO_MAGIC};
    if (!is_in_header) {
        memcpy(value, &id, sizeof id);
    }
    memcpy(value + sizeof id, &validator->batch_count, sizeof validator->batch_count);
    bool has_key = kind == DOOMED_KEY || kind == DELETED_KEY;
    const struct wire_record record = {.key = {key.bytes, has_key ? WIRE_SCHEMA_NUMBER_BYTES : -1},
                                       .value = {value, sizeof value}};
    wire_batch_writer_add_record(writer, &record, &header, is_in_header);
}

static bool produced(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct validator *validator = validator_of(actor);
    uint32_t number = validator->batch_count - 1;
    struct validator_batch *batch = &validator->batches[number];
    struct produce_response response;
    if (!produce_response_decode(&response, version, body) || response.responses_count != 1) {
        return false;
    }
    int16_t error = response.responses[0].partition_responses[0].error_code;
    if (error == WIRE_ERROR_NONE) {
        if (batch->verdict == VALIDATOR_INVALID) {
            broken(validator, "invalid-taken", number);
        }
        batch->is_unread = true;
        validator->unread_count++;
        validator->has_last_batch = actor->pipeline->is_quiet;
    } else if (error == WIRE_ERROR_INVALID_RECORD) {
        if (batch->verdict == VALIDATOR_VALID) {
            broken(validator, "valid-refused", number);
        }
        batch->verdict = VALIDATOR_INVALID;
        validator->refused_count++;
    } else {
        topic_take_error(actor, validator->topic, 0, error);
    }
    actor_next(actor, actor->step, actor_draw(actor, PAUSE_MS_MAX));
    return true;
}

/* One record decides about the batch, and the others are valid. */
static void produce(struct validator *validator)
{
    struct actor *actor = &validator->actor;
    uint32_t leader = actor_leader(actor, validator->topic, 0);
    if (leader == 0) {
        return;
    }
    enum record_kind kind = actor_whim(actor, 50) ? actor_draw(actor, RECORD_KINDS) : LIVE_ID;
    uint32_t count = 1 + actor_draw(actor, RECORDS_MAX);
    uint32_t decisive = actor_draw(actor, count);
    struct wire_batch_writer records;
    wire_batch_writer_begin(&records, io_wall_ms(client_loop(actor->client)));
    for (uint32_t i = 0; i < count; i++) {
        add_record(validator, &records, i == decisive ? kind : LIVE_ID);
    }
    ensure(validator->batch_count < VALIDATOR_BATCHES_MAX);
    actor_trace(actor, "sends batch %u of kind %u", validator->batch_count, kind);
    validator->batches[validator->batch_count++].verdict = kind >= NO_ID     ? VALIDATOR_INVALID
                                                           : kind == LIVE_ID ? VALIDATOR_VALID
                                                                             : VALIDATOR_EITHER;
    actor_expose(actor, leader, 1);
    topic_produce(actor, validator->topic, 0, &records, produced);
}

/* ---- Reading ---- */

static void take_batch(struct validator *validator, const struct wire_batch *stored)
{
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(stored, 0);
    while (wire_record_reader_next(reader, &record)) {
        uint32_t number;
        memcpy(&number, record.value.data + sizeof(struct wire_schema_id), sizeof number);
        ensure(number < validator->batch_count);
        struct validator_batch *batch = &validator->batches[number];
        if (batch->verdict == VALIDATOR_INVALID) {
            broken(validator, "invalid-taken", number);
        }
        validator->unread_count -= batch->is_unread;
        batch->is_unread = false;
    }
    wire_record_reader_close(reader);
    validator->position = stored->base_offset + stored->last_offset_delta + 1;
}

static bool fetched(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct fetch_response response;
    if (!fetch_response_decode(&response, version, body) || response.responses_count != 1) {
        return false;
    }
    const struct fetch_response_partition_data *data = response.responses[0].partitions;
    struct wire_batch batch;
    for (size_t at = 0; topic_next_batch(data->records, &at, &batch);) {
        take_batch(validator_of(actor), &batch);
    }
    topic_take_error(actor, validator_of(actor)->topic, 0, data->error_code);
    actor_retry(actor);
    return true;
}

/* ---- Life ---- */

static void create(struct validator *validator)
{
    struct create_topics_request_creatable_topic_config configs[4 + TIERING_TOPIC_CONFIGS_MAX] = {
        {wire_string_from("confluent.key.schema.validation"), wire_string_from("true")},
        {wire_string_from("confluent.value.schema.validation"), wire_string_from("true")},
        {wire_string_from("segment.bytes"), wire_string_from("8192")},
        {wire_string_from("retention.ms"), wire_string_from("-1")}};
    topic_create(&validator->actor, validator->topic, configs,
                 4 + tiering_topic_configs(&validator->actor.plan->tier, configs + 4));
}

static void step(struct actor *actor)
{
    struct validator *validator = validator_of(actor);
    (void)topic_look_for(actor, validator->topic + 1); /* _schemas */
    validator->has_topic = validator->has_topic || topic_look_for(actor, validator->topic) != NULL;
    if (!validator->has_topic) {
        create(validator);
    } else if (actor->pipeline->sim->phase == CLUSTER_SIM_SETUP) {
        actor_retry(actor);
    } else if (!validator->has_last_batch) {
        produce(validator);
    } else if (validator->unread_count > 0) {
        topic_fetch(actor, validator->topic, validator->position, fetched);
    }
}

void validator_start(struct validator *validator, struct pipeline *pipeline)
{
    actor_start(&validator->actor, pipeline, "validator", 0, step);
    topic_speak(&validator->actor);
    validator->topic = history_topic_add(&pipeline->history, VALIDATOR_TOPIC, 1, TOPIC_REPLICAS);
    /* The mover moves the replicas of every topic in the history. */
    (void)history_topic_add(&pipeline->history, "_schemas", 1, TOPIC_REPLICAS);
}

bool validator_is_done(const struct validator *validator)
{
    return validator->has_last_batch && validator->unread_count == 0;
}
