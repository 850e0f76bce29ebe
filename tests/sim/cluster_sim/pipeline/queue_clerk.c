/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_clerk.c -- sets up a queue, writes its jobs, reads its dead letters, and redrives its
 * parked jobs.
 */
#include "base/memory.h"
#include "broker/broker.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_hold.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/crossing.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/pipeline/topic_calls.h"
#include "cluster_sim/rest.h"
#include "wire/alter_share_group_offsets.h"
#include "wire/incremental_alter_configs.h"
#include "wire/share_group_heartbeat.h"

#include <stdlib.h>

#define RESOURCE_GROUP 32
#define BATCH_RECORDS_MAX 5
#define PAUSE_MS_MAX 400
#define CONFIGS_MAX 6
#define DEFAULTS_PERCENT 40 /* of the worlds that allow them */
#define DEFAULT_BACKOFF_MS 1000
#define OUTAGE_MS_MAX 20000

static struct queue *queue_of(struct actor *actor)
{
    return container_of(actor, struct queue, clerk);
}

/* ---- Topics and configs ---- */

/* Returns true when the topic exists. */
static bool look_for(struct queue *queue, enum queue_topic number)
{
    const struct cluster_topic *made = topic_look_for(&queue->clerk, queue->topics[number]);
    for (uint32_t i = 0; made != NULL && number == QUEUE_JOBS && i < made->partition_count; i++) {
        queue->group_ids[i] = made->partitions[i].raft_group_id;
    }
    return actor_topic(&queue->clerk, queue->topics[number])->state == HISTORY_TOPIC_LIVE;
}

static void create(struct queue *queue, enum queue_topic number)
{
    struct actor *actor = &queue->clerk;
    /* Tiering sets local limits, which must not exceed the total ones. */
    bool expires = queue->has_defaults && actor->plan->tier.memory_bytes == 0;
    struct create_topics_request_creatable_topic_config configs[3 + CROSSING_CONFIGS_MAX] = {
        {wire_string_from("errors.deadletterqueue.group.enable"), wire_string_from("true")},
        {wire_string_from("segment.bytes"), wire_string_from(expires ? "1024" : "4096")},
        {wire_string_from("retention.ms"), wire_string_from(expires ? "1000" : "-1")}};
    topic_create(actor, queue->topics[number], configs,
                 3 + crossing_topic_configs(&actor->pipeline->sim->swarm, true, configs + 3));
}

static bool configured(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct incremental_alter_configs_response response;
    if (!incremental_alter_configs_response_decode(&response, version, body) ||
        response.responses_count != 1) {
        return false;
    }
    queue_of(actor)->is_configured = response.responses[0].error_code == WIRE_ERROR_NONE;
    actor_retry(actor);
    return true;
}

void queue_configure(struct actor *actor, const char *group, const char *const pairs[][2],
                     int32_t count, actor_answer answer)
{
    struct incremental_alter_configs_request_alterable_config configs[CONFIGS_MAX] = {0};
    for (int32_t i = 0; i < count; i++) {
        configs[i].name = wire_string_from(pairs[i][0]);
        configs[i].value = wire_string_from(pairs[i][1]);
    }
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        RESOURCE_GROUP, wire_string_from(group), configs, count};
    const struct incremental_alter_configs_request body = {.resources = &resource,
                                                           .resources_count = 1};
    struct wire_writer writer;
    incremental_alter_configs_request_encode(
        &body, actor_begin(actor, CLIENT_ALTER_CONFIGS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, answer);
}

static void configure(struct actor *actor)
{
    char backoff[16];
    (void)snprintf(backoff, sizeof backoff, "%u", queue_of(actor)->backoff_ms);
    const char *const pairs[][2] = {
        {"errors.deadletterqueue.topic.name", QUEUE_LETTERS_TOPIC},
        {"share.auto.offset.reset", queue_of(actor)->begins_late ? "latest" : "earliest"},
        {"share.retry.backoff.ms", backoff},
        {"share.ordering", actor->plan->queue.key_count > 0 ? "key" : "none"}};
    queue_configure(actor, QUEUE_GROUP, pairs, sizeof pairs / sizeof pairs[0], configured);
}

/* ---- A queue with default settings ---- */

void queue_beat(struct actor *actor, const char *group, const char *topic, int32_t epoch,
                actor_answer answer)
{
    struct wire_string name = wire_string_from(topic);
    uint32_t coordinator = actor_coordinator(actor, ACTOR_GROUP, group);
    if (coordinator != 0) {
        const struct share_group_heartbeat_request body = {
            wire_string_from(group), wire_string_from(actor->name), epoch, {NULL, -1}, &name, 1};
        struct wire_writer writer;
        share_group_heartbeat_request_encode(
            &body, actor_begin(actor, CLIENT_SHARE_HEARTBEAT, &writer), &writer);
        actor_send(actor, coordinator, &writer, answer);
    }
}

/* The queue has begun in all partitions once its first member has them. */
static bool joined(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct share_group_heartbeat_response response;
    if (!share_group_heartbeat_response_decode(&response, version, body)) {
        return false;
    }
    queue_of(actor)->is_configured =
        response.assignment.topic_partitions_count == 1 &&
        response.assignment.topic_partitions->partitions_count == (int32_t)actor->plan->partitions;
    actor_retry(actor);
    return true;
}

void queue_redrive(struct actor *actor, const char *group, const char *topic, int32_t partition,
                   int32_t count, actor_answer answer)
{
    uint32_t coordinator = actor_coordinator(actor, ACTOR_GROUP, group);
    if (coordinator != 0) {
        struct alter_share_group_offsets_request_partition row = {
            .partition_index = partition, .start_offset = -2, .unpark_count = count};
        struct alter_share_group_offsets_request_topic rows = {wire_string_from(topic), &row, 1};
        const struct alter_share_group_offsets_request body = {wire_string_from(group), &rows, 1,
                                                               .unparks_records = true};
        struct wire_writer writer;
        alter_share_group_offsets_request_encode(
            &body, actor_begin(actor, CLIENT_ALTER_SHARE_OFFSETS, &writer), &writer);
        actor_send(actor, coordinator, &writer, answer);
    }
}

static bool redriven(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct alter_share_group_offsets_response response;
    actor_retry(actor);
    return alter_share_group_offsets_response_decode(&response, version, body);
}

static void redrive(struct queue *queue)
{
    struct actor *actor = &queue->clerk;
    queue->has_redriven = true;
    queue_redrive(actor, QUEUE_GROUP, QUEUE_JOBS_TOPIC,
                  (int32_t)actor_draw(actor, actor->plan->partitions),
                  actor_whim(actor, 50) ? BATCH_RECORDS_MAX : INT32_MAX, redriven);
}

/* A hold begins some milliseconds after its queue, or seconds after a fault.  With a retention of
 * one second, the first jobs must wait for the hold. */
static bool is_held(const struct queue *queue, uint32_t number)
{
    struct cluster_sim *sim = queue->clerk.pipeline->sim;
    struct replica_group_view view;
    uint32_t host = rest_find_leader(sim, queue->group_ids[number], &view);
    struct broker *broker = host != 0 ? sim_host_broker(sim->hosts[host]) : NULL;
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        const struct partition *partition =
            partition_find(broker_shard_at(broker, i), queue->group_ids[number]);
        if (partition != NULL) {
            return partition_lowest_hold(partition, PARTITION_RETENTION).holder != NULL;
        }
    }
    return false;
}

/* ---- Jobs ---- */

static void take_error(struct queue *queue, enum queue_topic topic, uint32_t partition,
                       int16_t error)
{
    topic_take_error(&queue->clerk, queue->topics[topic], partition, error);
    actor_next(&queue->clerk, queue->clerk.step, actor_draw(&queue->clerk, PAUSE_MS_MAX));
}

static bool produced(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct queue *queue = queue_of(actor);
    struct produce_response response;
    if (!produce_response_decode(&response, version, body) || response.responses_count != 1) {
        return false;
    }
    const struct produce_response_partition_produce_response *result =
        response.responses[0].partition_responses;
    for (uint32_t i = 0; result->error_code == WIRE_ERROR_NONE && i < queue->batch_count; i++) {
        job_written(queue, queue->partition, result->base_offset + i,
                    queue->value_count - queue->batch_count + 1 + i);
    }
    take_error(queue, QUEUE_JOBS, queue->partition, result->error_code);
    return true;
}

static void produce(struct queue *queue)
{
    struct actor *actor = &queue->clerk;
    queue->partition = actor_draw(actor, actor->plan->partitions);
    uint32_t leader = actor_leader(actor, queue->topics[QUEUE_JOBS], queue->partition);
    if (leader == 0) {
        return;
    }
    if (queue->has_defaults && !queue->is_held[queue->partition]) {
        queue->is_held[queue->partition] = is_held(queue, queue->partition);
        actor_retry(actor);
        return;
    }
    if (queue->has_defaults && actor_whim(actor, 2)) {
        queue->outage_end_ms = actor_now_ms(actor) + actor_draw(actor, OUTAGE_MS_MAX);
    }
    struct wire_batch_writer records;
    wire_batch_writer_begin(&records, io_wall_ms(client_loop(actor->client)));
    queue->batch_count = 1 + actor_draw(actor, BATCH_RECORDS_MAX);
    for (uint32_t i = 0; i < queue->batch_count; i++) {
        uint32_t key_count = actor->plan->queue.key_count;
        uint32_t key = ++queue->value_count % (key_count > 0 ? key_count : 1);
        const struct wire_record record = {
            .key = {(const uint8_t *)&key, key_count > 0 ? (int32_t)sizeof key : -1},
            .value = {(const uint8_t *)&queue->value_count, sizeof queue->value_count}};
        crossing_add_record(actor->pipeline->sim, &records, &record, NULL);
    }
    topic_produce(actor, queue->topics[QUEUE_JOBS], queue->partition, &records, produced);
}

/* ---- Dead letters ---- */

/* Returns -1 without such a header. */
static long number_in(const struct wire_record *record, const char *name)
{
    struct wire_bytes headers = record->headers;
    struct wire_header header;
    char text[24];
    while (wire_header_take(&headers, &header)) {
        if (wire_string_equal(
                (struct wire_string){(const char *)header.key.data, header.key.length}, name)) {
            (void)snprintf(text, sizeof text, "%.*s", header.value.length, header.value.data);
            return strtol(text, NULL, 10);
        }
    }
    return -1;
}

static int32_t queue_value_bytes(const struct queue *queue)
{
    return (int32_t)sizeof(uint32_t) *
           (queue->clerk.plan->queue.source == QUEUE_FROM_CLERK ? 1 : PIPELINE_VALUE_WORDS);
}

static void take_letters(struct queue *queue, const struct wire_batch *batch)
{
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, 0);
    while (wire_record_reader_next(reader, &record)) {
        struct delivery letter = {
            .partition = (uint32_t)number_in(&record, "__dlq.errors.partition"),
            .offset = number_in(&record, "__dlq.errors.offset"),
            .count = (int32_t)number_in(&record, "__dlq.errors.delivery.count")};
        if (record.value.length == queue_value_bytes(queue)) {
            memcpy(&letter.value, record.value.data, sizeof letter.value);
        }
        job_lettered(queue, &letter);
    }
    wire_record_reader_close(reader);
    queue->letters_read = batch->base_offset + batch->last_offset_delta + 1;
}

static bool letters_fetched(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct fetch_response response;
    if (!fetch_response_decode(&response, version, body) || response.responses_count != 1) {
        return false;
    }
    const struct fetch_response_partition_data *data = response.responses[0].partitions;
    struct wire_batch batch;
    for (size_t at = 0; topic_next_batch(data->records, &at, &batch);) {
        take_letters(queue_of(actor), &batch);
    }
    take_error(queue_of(actor), QUEUE_LETTERS, 0, data->error_code);
    return true;
}

/* ---- Life ---- */

static void step(struct actor *actor)
{
    struct queue *queue = queue_of(actor);
    enum queue_source source = actor->plan->queue.source;
    bool is_quiet = actor->pipeline->is_quiet;
    (void)look_for(queue, QUEUE_STATE); /* so that its replicas are moved too */
    if (source == QUEUE_FROM_INPUT && actor->pipeline->founder.topic == PIPELINE_INPUT) {
        actor_retry(actor);
        return;
    }
    if (!look_for(queue, QUEUE_JOBS)) {
        create(queue, QUEUE_JOBS);
    } else if (!queue->is_configured && queue->has_defaults) {
        queue_beat(actor, QUEUE_GROUP, QUEUE_JOBS_TOPIC, 0, joined);
    } else if (!queue->is_configured) {
        configure(actor);
    } else if (queue->has_defaults &&
               (is_quiet || (actor_now_ms(actor) >= queue->redrive_ms && actor_whim(actor, 10)))) {
        redrive(queue);
    } else if (!queue->has_defaults && !look_for(queue, QUEUE_LETTERS) &&
               (is_quiet || actor_now_ms(actor) >= queue->letters_topic_ms)) {
        create(queue, QUEUE_LETTERS);
    } else if (is_quiet) {
        topic_fetch(actor, queue->topics[QUEUE_LETTERS], queue->letters_read, letters_fetched);
    } else if (source == QUEUE_FROM_CLERK && queue->workers[0].actor.client != NULL &&
               queue->value_count + BATCH_RECORDS_MAX < QUEUE_JOBS_MAX) {
        produce(queue);
    } else {
        actor_retry(actor);
    }
}

static void choose_settings(struct queue *queue)
{
    const struct queue_plan *plan = &queue->clerk.plan->queue;
    struct prng prng;
    prng_init(&prng, queue->clerk.pipeline->sim->swarm.seed ^ 0x64656661756c7473ull);
    queue->has_defaults = prng_below(&prng, 100) < DEFAULTS_PERCENT &&
                          plan->source == QUEUE_FROM_CLERK && plan->key_count == 0;
    queue->redrive_ms = prng_below(&prng, 60000);
    queue->backoff_ms = queue->has_defaults ? DEFAULT_BACKOFF_MS : plan->backoff_ms;
    queue->begins_late = plan->begins_late && !queue->has_defaults;
}

struct queue *queue_new(struct pipeline *pipeline)
{
    struct queue *queue = memory_allocate_zeroed(sizeof *queue);
    struct actor *actor = &queue->clerk;
    actor_start(actor, pipeline, "clerk", 0, step);
    topic_speak(actor);
    queue->topics[QUEUE_JOBS] = actor->plan->queue.source == QUEUE_FROM_INPUT
                                    ? PIPELINE_INPUT
                                    : history_topic_add(&pipeline->history, QUEUE_JOBS_TOPIC,
                                                        actor->plan->partitions, TOPIC_REPLICAS);
    queue->topics[QUEUE_LETTERS] =
        history_topic_add(&pipeline->history, QUEUE_LETTERS_TOPIC, 1, TOPIC_REPLICAS);
    queue->topics[QUEUE_STATE] =
        history_topic_add(&pipeline->history, "__share_group_state", 1, TOPIC_REPLICAS);
    queue->letters_topic_ms = actor_whim(actor, 50) ? actor_draw(actor, 20000) : 0;
    choose_settings(queue);
    for (uint32_t i = 0; i < PIPELINE_PARTITIONS_MAX; i++) {
        queue->first_delivered[i] = INT64_MAX;
    }
    queue->churn = actor->plan->queue.has_churn ? queue_churn_new(pipeline) : NULL;
    return queue;
}

void queue_free(struct queue *queue)
{
    actor_stop(&queue->clerk);
    if (queue->churn != NULL) {
        queue_churn_free(queue->churn);
    }
    for (uint32_t i = 0; i < QUEUE_WORKERS; i++) {
        actor_stop(&queue->workers[i].actor);
    }
    memory_free(queue);
}
