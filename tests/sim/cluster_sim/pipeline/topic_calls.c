/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_calls.c -- see topic_calls.h.
 */
#include "cluster_sim/pipeline/topic_calls.h"

#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/rest.h"

#include <string.h>

#define PRODUCE_VERSION 9
#define FETCH_VERSION 10 /* always served by the leader */

const struct cluster_topic *topic_look_for(struct actor *actor, uint32_t number)
{
    struct history_topic *topic = actor_topic(actor, number);
    const struct cluster_metadata *metadata = rest_metadata(actor->pipeline->sim);
    const struct cluster_topic *made =
        metadata == NULL ? NULL : cluster_topic_find(metadata, topic->name, strlen(topic->name));
    if (made != NULL) {
        topic->id = made->id;
        topic->state = HISTORY_TOPIC_LIVE;
    }
    return made;
}

static bool created(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct create_topics_response response;
    actor_retry(actor);
    return create_topics_response_decode(&response, version, body);
}

void topic_create(struct actor *actor, uint32_t number,
                  struct create_topics_request_creatable_topic_config *configs, int32_t count)
{
    const struct history_topic *wanted = actor_topic(actor, number);
    struct create_topics_request_creatable_topic topic = {.name = wire_string_from(wanted->name),
                                                          .num_partitions =
                                                              (int32_t)wanted->partition_count,
                                                          .replication_factor = TOPIC_REPLICAS,
                                                          .configs = configs,
                                                          .configs_count = count};
    const struct create_topics_request body = {
        .topics = &topic, .topics_count = 1, .timeout_ms = ACTOR_REQUEST_MS / 2};
    struct wire_writer writer;
    create_topics_request_encode(&body, actor_begin(actor, CLIENT_CREATE_TOPICS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, created);
}

void topic_speak(struct actor *actor)
{
    client_speak(actor->client, CLIENT_PRODUCE, PRODUCE_VERSION);
    client_speak(actor->client, CLIENT_FETCH, FETCH_VERSION);
}

void topic_produce_at(struct actor *actor, uint32_t broker, const char *name, int32_t partition,
                      struct wire_batch_writer *records, actor_answer answer)
{
    struct buf *batch = wire_batch_writer_finish(records);
    struct produce_request_partition_produce_data data = {
        partition, {batch->data, (int32_t)batch->length_bytes, NULL}};
    struct produce_request_topic_produce_data topic = {
        .name = wire_string_from(name), .partition_data = &data, .partition_data_count = 1};
    const struct produce_request body = {.transactional_id.length = -1,
                                         .acks = -1,
                                         .timeout_ms = ACTOR_REQUEST_MS / 2,
                                         .topic_data = &topic,
                                         .topic_data_count = 1};
    struct wire_writer writer;
    produce_request_encode(&body, actor_begin(actor, CLIENT_PRODUCE, &writer), &writer);
    buf_release(batch);
    actor_send(actor, broker, &writer, answer);
}

void topic_produce(struct actor *actor, uint32_t number, uint32_t partition,
                   struct wire_batch_writer *records, actor_answer answer)
{
    topic_produce_at(actor, client_leader(actor->client, number, partition),
                     actor_topic(actor, number)->name, (int32_t)partition, records, answer);
}

void topic_fetch(struct actor *actor, uint32_t number, int64_t offset, actor_answer answer)
{
    uint32_t leader = actor_leader(actor, number, 0);
    if (leader == 0) {
        return;
    }
    struct fetch_request_fetch_partition partition;
    struct fetch_request_fetch_topic topic = {
        .topic = wire_string_from(actor_topic(actor, number)->name),
        .partitions = &partition,
        .partitions_count = 1};
    struct fetch_request body;
    struct wire_writer writer;
    fetch_request_fetch_partition_init(&partition);
    partition.fetch_offset = offset;
    partition.partition_max_bytes = INT32_MAX;
    fetch_request_init(&body);
    body.topics = &topic;
    body.topics_count = 1;
    fetch_request_encode(&body, actor_begin(actor, CLIENT_FETCH, &writer), &writer);
    actor_send(actor, leader, &writer, answer);
}

bool topic_next_batch(struct wire_records records, size_t *at, struct wire_batch *batch)
{
    if (records.length <= 0 ||
        !wire_batch_read(batch, records.data + *at, (size_t)records.length - *at)) {
        return false;
    }
    *at += batch->total_bytes;
    return wire_batch_crc_matches(batch);
}

void topic_take_error(struct actor *actor, uint32_t number, uint32_t partition, int16_t error)
{
    if (actor_error_is_temporary(error)) {
        client_forget_leader(actor->client, number, partition);
    } else if (error != WIRE_ERROR_NONE) {
        actor_reject(actor, error);
    }
}
