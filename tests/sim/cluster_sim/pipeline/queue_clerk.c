/* SPDX-License-Identifier: Apache-2.0
 *
 * queue_clerk.c -- sets up a queue, writes its jobs, and reads its dead letters.
 */
#include "base/memory.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/rest.h"
#include "wire/create_topics.h"
#include "wire/fetch.h"
#include "wire/incremental_alter_configs.h"
#include "wire/produce.h"

#include <stdlib.h>

#define REPLICAS 3
#define RESOURCE_GROUP 32
#define BATCH_RECORDS_MAX 5
#define PAUSE_MS_MAX 400
#define PRODUCE_VERSION 9
#define FETCH_VERSION 10 /* always served by the leader */
#define LETTERS_TOPIC "dlq.jobs"

static struct queue *queue_of(struct actor *actor)
{
    return container_of(actor, struct queue, clerk);
}

/* ---- Topics and configs ---- */

/* Returns true when the topic exists. */
static bool look_for(struct queue *queue, enum queue_topic number)
{
    struct history_topic *topic = actor_topic(&queue->clerk, queue->first_topic + number);
    const struct cluster_metadata *metadata = rest_metadata(queue->clerk.pipeline->sim);
    const struct cluster_topic *made =
        metadata == NULL ? NULL : cluster_topic_find(metadata, topic->name, strlen(topic->name));
    if (made != NULL) {
        topic->id = made->id;
        topic->state = HISTORY_TOPIC_LIVE;
        for (uint32_t i = 0; number == QUEUE_JOBS && i < made->partition_count; i++) {
            queue->group_ids[i] = made->partitions[i].raft_group_id;
        }
    }
    return topic->state == HISTORY_TOPIC_LIVE;
}

static bool created(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct create_topics_response response;
    actor_retry(actor);
    return create_topics_response_decode(&response, version, body);
}

static void create(struct queue *queue, enum queue_topic number)
{
    struct actor *actor = &queue->clerk;
    const struct history_topic *wanted = actor_topic(actor, queue->first_topic + number);
    struct create_topics_request_creatable_topic_config configs[3 + TIERING_TOPIC_CONFIGS_MAX] = {
        {wire_string_from("errors.deadletterqueue.group.enable"), wire_string_from("true")},
        {wire_string_from("segment.bytes"), wire_string_from("4096")},
        {wire_string_from("retention.ms"), wire_string_from("-1")}};
    struct create_topics_request_creatable_topic topic = {
        .name = wire_string_from(wanted->name),
        .num_partitions = (int32_t)wanted->partition_count,
        .replication_factor = REPLICAS,
        .configs = configs,
        .configs_count = 3 + tiering_topic_configs(&actor->plan->tier, configs + 3)};
    const struct create_topics_request body = {
        .topics = &topic, .topics_count = 1, .timeout_ms = ACTOR_REQUEST_MS / 2};
    struct wire_writer writer;
    create_topics_request_encode(&body, actor_begin(actor, CLIENT_CREATE_TOPICS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, created);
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

static void configure(struct actor *actor)
{
    char backoff[16];
    (void)snprintf(backoff, sizeof backoff, "%u", actor->plan->queue.backoff_ms);
    const char *const pairs[][2] = {
        {"errors.deadletterqueue.topic.name", LETTERS_TOPIC},
        {"errors.deadletterqueue.copy.record.enable", "true"},
        {"share.auto.offset.reset", actor->plan->queue.begins_late ? "latest" : "earliest"},
        {"share.retry.backoff.ms", backoff}};
    struct incremental_alter_configs_request_alterable_config configs[4] = {0};
    for (uint32_t i = 0; i < 4; i++) {
        configs[i].name = wire_string_from(pairs[i][0]);
        configs[i].value = wire_string_from(pairs[i][1]);
    }
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        RESOURCE_GROUP, wire_string_from(QUEUE_GROUP), configs, 4};
    const struct incremental_alter_configs_request body = {.resources = &resource,
                                                           .resources_count = 1};
    struct wire_writer writer;
    incremental_alter_configs_request_encode(
        &body, actor_begin(actor, CLIENT_ALTER_CONFIGS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, configured);
}

/* ---- Jobs ---- */

static void take_error(struct queue *queue, enum queue_topic topic, uint32_t partition,
                       int16_t error)
{
    if (actor_error_is_temporary(error)) {
        client_forget_leader(queue->clerk.client, queue->first_topic + topic, partition);
    } else if (error != WIRE_ERROR_NONE) {
        actor_reject(&queue->clerk, error);
    }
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
    uint32_t leader = actor_leader(actor, queue->first_topic, queue->partition);
    if (leader == 0) {
        return;
    }
    struct wire_batch_writer records;
    wire_batch_writer_begin(&records, io_wall_ms(client_loop(actor->client)));
    queue->batch_count = 1 + actor_draw(actor, BATCH_RECORDS_MAX);
    for (uint32_t i = 0; i < queue->batch_count; i++) {
        queue->value_count++;
        wire_batch_writer_add(&records, NULL, -1, &queue->value_count, sizeof queue->value_count);
    }
    struct buf *batch = wire_batch_writer_finish(&records);
    struct produce_request_partition_produce_data data = {
        (int32_t)queue->partition, {batch->data, (int32_t)batch->length_bytes, NULL}};
    struct produce_request_topic_produce_data topic = {
        .name = wire_string_from(actor_topic(actor, queue->first_topic)->name),
        .partition_data = &data,
        .partition_data_count = 1};
    const struct produce_request body = {.transactional_id.length = -1,
                                         .acks = -1,
                                         .timeout_ms = ACTOR_REQUEST_MS / 2,
                                         .topic_data = &topic,
                                         .topic_data_count = 1};
    struct wire_writer writer;
    produce_request_encode(&body, actor_begin(actor, CLIENT_PRODUCE, &writer), &writer);
    buf_release(batch);
    actor_send(actor, leader, &writer, produced);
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

static void take_letters(struct queue *queue, const struct wire_batch *batch)
{
    struct wire_record record;
    struct wire_record_reader *reader = wire_record_reader_open(batch, 0);
    while (wire_record_reader_next(reader, &record)) {
        struct delivery letter = {
            .partition = (uint32_t)number_in(&record, "__dlq.errors.partition"),
            .offset = number_in(&record, "__dlq.errors.offset"),
            .count = (int32_t)number_in(&record, "__dlq.errors.delivery.count")};
        if (record.value.length == sizeof letter.value) {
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
    for (size_t at = 0;
         wire_batch_read(&batch, data->records.data + at, (size_t)data->records.length - at);
         at += batch.total_bytes) {
        take_letters(queue_of(actor), &batch);
    }
    take_error(queue_of(actor), QUEUE_LETTERS, 0, data->error_code);
    return true;
}

static void fetch_letters(struct queue *queue)
{
    struct actor *actor = &queue->clerk;
    uint32_t leader = actor_leader(actor, queue->first_topic + QUEUE_LETTERS, 0);
    if (leader == 0) {
        return;
    }
    struct fetch_request_fetch_partition partition;
    struct fetch_request_fetch_topic topic = {
        .topic = wire_string_from(LETTERS_TOPIC), .partitions = &partition, .partitions_count = 1};
    struct fetch_request body;
    struct wire_writer writer;
    fetch_request_fetch_partition_init(&partition);
    partition.fetch_offset = queue->letters_read;
    partition.partition_max_bytes = INT32_MAX;
    fetch_request_init(&body);
    body.topics = &topic;
    body.topics_count = 1;
    fetch_request_encode(&body, actor_begin(actor, CLIENT_FETCH, &writer), &writer);
    actor_send(actor, leader, &writer, letters_fetched);
}

/* ---- Life ---- */

static void step(struct actor *actor)
{
    struct queue *queue = queue_of(actor);
    bool is_quiet = actor->pipeline->is_quiet;
    (void)look_for(queue, QUEUE_STATE); /* so that its replicas are moved too */
    if (!look_for(queue, QUEUE_JOBS)) {
        create(queue, QUEUE_JOBS);
    } else if (!queue->is_configured) {
        configure(actor);
    } else if (!look_for(queue, QUEUE_LETTERS) &&
               (is_quiet || actor_now_ms(actor) >= queue->letters_topic_ms)) {
        create(queue, QUEUE_LETTERS);
    } else if (is_quiet) {
        fetch_letters(queue);
    } else if (queue->workers[0].actor.client != NULL &&
               queue->value_count + BATCH_RECORDS_MAX < QUEUE_JOBS_MAX) {
        produce(queue);
    } else {
        actor_retry(actor);
    }
}

struct queue *queue_new(struct pipeline *pipeline)
{
    struct queue *queue = memory_allocate_zeroed(sizeof *queue);
    struct actor *actor = &queue->clerk;
    actor_start(actor, pipeline, "clerk", 0, step);
    client_speak(actor->client, CLIENT_PRODUCE, PRODUCE_VERSION);
    client_speak(actor->client, CLIENT_FETCH, FETCH_VERSION);
    queue->first_topic =
        history_topic_add(&pipeline->history, "jobs", actor->plan->partitions, REPLICAS);
    (void)history_topic_add(&pipeline->history, LETTERS_TOPIC, 1, REPLICAS);
    (void)history_topic_add(&pipeline->history, "__share_group_state", 1, REPLICAS);
    queue->letters_topic_ms = actor_whim(actor, 50) ? actor_draw(actor, 20000) : 0;
    for (uint32_t i = 0; i < PIPELINE_PARTITIONS_MAX; i++) {
        queue->first_delivered[i] = INT64_MAX;
    }
    return queue;
}

void queue_free(struct queue *queue)
{
    actor_stop(&queue->clerk);
    for (uint32_t i = 0; i < QUEUE_WORKERS; i++) {
        actor_stop(&queue->workers[i].actor);
    }
    memory_free(queue);
}
