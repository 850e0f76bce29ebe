/* SPDX-License-Identifier: Apache-2.0
 *
 * fetch_result.c -- see fetch_result.h.
 */
#include "broker/api/records/fetch_result.h"

#include "broker/api/api.h"
#include "broker/api/leader_endpoints.h"
#include "broker/connection/client.h"
#include "broker/quota/quota.h"
#include "broker/state/broker_shard.h"
#include "wire/fetch.h"

#include <string.h>

/* ---- What is told ---- */

/* Drops partitions, in the order of the rows, when the shards together return more than max_bytes.
 * Never drops the first data. */
static void trim(struct fetch_result *result)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < result->row_count; i++) {
        struct fetch_item *item = &result->rows[i].item;
        if (item->fetched == NULL) {
            continue;
        }
        if (bytes > 0 && bytes + item->fetched->length_bytes > result->bytes_max) {
            log_fetched_release(item->fetched);
            item->fetched = NULL;
            continue;
        }
        bytes += item->fetched->length_bytes;
    }
}

void fetch_result_withhold(struct fetch_item *item, enum wire_error error)
{
    if (item->fetched != NULL) {
        log_fetched_release(item->fetched);
        item->fetched = NULL;
    }
    item->head.error = error;
    item->high_watermark = -1;
    item->last_stable_offset = -1;
    item->log_start_offset = -1;
    item->diverges = false;
    item->preferred_replica = 0;
}

static bool note(struct fetch_session *session, struct fetch_session_partition *partition,
                 const struct fetch_item *item)
{
    const struct fetch_session_news news = {
        .error = item->head.error,
        .high_watermark = item->high_watermark,
        .log_start_offset = item->log_start_offset,
        .has_records = item->fetched != NULL,
        .is_parting = item->diverges || item->preferred_replica != 0,
    };
    return fetch_session_note(session, partition, &news);
}

/* Marks the rows that have something new. */
static void choose_news(struct fetch_result *result, struct fetch_session *session)
{
    for (uint32_t i = 0; i < result->row_count; i++) {
        struct fetch_row *row = &result->rows[i];
        row->is_included = note(session, row->kept, &row->item);
    }
}

/* Returns the id of a new session with the partitions of this response, or 0 when there is no space
 * for one. */
static int32_t begin_session(const struct fetch_result *result)
{
    struct broker_shard *shard = result->request->shard;
    struct fetch_session_table *table = shard->fetch_sessions;
    if (result->row_count == 0) {
        return 0;
    }
    struct fetch_session *session = fetch_session_create(table, result->request->client->principal,
                                                         result->request->version >= 13,
                                                         result->row_count, io_now_ns(shard->loop));
    for (uint32_t i = 0; session != NULL && i < result->row_count; i++) {
        const struct fetch_row *row = &result->rows[i];
        const struct fetch_session_request requested = {
            .offset = row->item.offset,
            .bytes_max = row->item.bytes_max,
            .current_leader_epoch = row->item.current_leader_epoch,
            .last_fetched_epoch = row->item.last_fetched_epoch,
        };
        struct fetch_session_partition *partition = fetch_session_put(
            table, session, &row->topic_id, row->topic, row->partition, &requested);
        if (partition == NULL) {
            fetch_session_close(table, session->id);
            return 0;
        }
        note(session, partition, &row->item);
    }
    return session == NULL ? 0 : session->id;
}

/* ---- Partitions ---- */

/* Moves the references into the request's arena.  The sender of the response takes them over
 * there. */
static void describe_records(struct request *request, struct fetch_item *item,
                             struct wire_records *records)
{
    static const uint8_t nothing[1];
    records->data = nothing; /* never null: clients take null for an invalid response */
    records->length = 0;
    if (item->fetched == NULL) {
        return;
    }
    size_t size = offsetof(struct log_fetched, slices) +
                  item->fetched->slice_count * sizeof(struct buf_slice);
    struct log_fetched *moved = arena_allocate(&request->arena, size);
    if (moved == NULL) {
        return; /* the client fetches it again */
    }
    memcpy(moved, item->fetched, size);
    item->fetched = NULL;
    records->data = NULL;
    records->length = (int32_t)moved->length_bytes;
    records->payload = moved;
}

static void describe_partition(const struct fetch_result *result, struct fetch_row *row,
                               struct leader_endpoints *endpoints,
                               struct fetch_response_partition_data *data)
{
    struct fetch_item *item = &row->item;
    enum wire_error error = item->head.error;
    fetch_response_partition_data_init(data);
    data->partition_index = row->partition;
    data->error_code = (int16_t)error;
    data->high_watermark = item->high_watermark;
    data->last_stable_offset = item->last_stable_offset;
    data->log_start_offset = item->log_start_offset;
    data->aborted_transactions_count = result->is_read_committed ? 0 : -1;
    if (result->is_read_committed && item->fetched != NULL) {
        data->aborted_transactions = item->aborted;
        data->aborted_transactions_count = item->aborted_count;
    }
    if (item->preferred_replica != 0) {
        data->preferred_read_replica = (int32_t)item->preferred_replica;
    }
    if (item->diverges) {
        data->diverging_epoch.epoch = item->diverging_epoch;
        data->diverging_epoch.end_offset = item->diverging_end_offset;
    }
    if (error == WIRE_ERROR_NOT_LEADER_OR_FOLLOWER || error == WIRE_ERROR_FENCED_LEADER_EPOCH) {
        struct topic_place_leader leader =
            leader_endpoints_add(endpoints, result->request, &item->head);
        data->current_leader.leader_id = leader.id;
        data->current_leader.leader_epoch = leader.epoch;
    }
    describe_records(result->request, item, &data->records);
}

static void count_included(const struct fetch_result *result, uint32_t *topics,
                           uint32_t *partitions)
{
    const struct fetch_row *previous = NULL;
    for (uint32_t i = 0; i < result->row_count; i++) {
        const struct fetch_row *row = &result->rows[i];
        if (row->is_included) {
            *topics += previous == NULL || row->topic_number != previous->topic_number;
            ++*partitions;
            previous = row;
        }
    }
}

/* Puts neighbouring rows of one topic under it.  Returns false when the arena is exhausted. */
static bool fetch_result_describe(const struct fetch_result *result,
                                  struct fetch_response *response,
                                  struct leader_endpoints *endpoints)
{
    struct arena *arena = &result->request->arena;
    uint32_t topic_count = 0;
    uint32_t partition_count = 0;
    count_included(result, &topic_count, &partition_count);
    struct fetch_response_fetchable_topic_response *topic =
        arena_allocate_array(arena, topic_count, sizeof *topic);
    struct fetch_response_partition_data *data =
        arena_allocate_array(arena, partition_count, sizeof *data);
    if (topic == NULL || data == NULL) {
        return false;
    }
    response->responses = topic;
    uint32_t topic_number = 0;
    for (uint32_t i = 0; i < result->row_count; i++) {
        struct fetch_row *row = &result->rows[i];
        if (!row->is_included) {
            continue;
        }
        if (response->responses_count == 0 || row->topic_number != topic_number) {
            topic = &response->responses[response->responses_count++];
            fetch_response_fetchable_topic_response_init(topic);
            topic->topic = row->topic;
            topic->topic_id = row->topic_id;
            topic->partitions = data;
            topic_number = row->topic_number;
        }
        describe_partition(result, row, endpoints, data++);
        topic->partitions_count++;
    }
    return true;
}

/* ---- The response ---- */

static void respond_with_endpoints(struct request *request, struct fetch_response *response,
                                   const struct leader_endpoints *endpoints)
{
    struct fetch_response_node_endpoint nodes[LEADER_ENDPOINTS_MAX];
    for (uint32_t i = 0; i < endpoints->count; i++) {
        const struct leader_endpoint *endpoint = &endpoints->nodes[i];
        nodes[i] = (struct fetch_response_node_endpoint){endpoint->id, endpoint->host,
                                                         endpoint->port, endpoint->rack};
    }
    response->node_endpoints = nodes;
    response->node_endpoints_count = (int32_t)endpoints->count;
    fetch_respond(request, response);
}

void fetch_result_refuse(struct request *request, enum wire_error error)
{
    struct fetch_response response;
    struct leader_endpoints endpoints;
    counter_add(&request->shard->stats.fetch_errors, 1);
    fetch_response_init(&response);
    response.error_code = (int16_t)error;
    leader_endpoints_init(&endpoints, &request->arena);
    respond_with_endpoints(request, &response, &endpoints);
}

static void release_rows(struct fetch_result *result)
{
    for (uint32_t i = 0; i < result->row_count; i++) {
        if (result->rows[i].item.fetched != NULL) {
            log_fetched_release(result->rows[i].item.fetched);
            result->rows[i].item.fetched = NULL;
        }
    }
}

static void include_all(struct fetch_result *result)
{
    for (uint32_t i = 0; i < result->row_count; i++) {
        result->rows[i].is_included = true;
    }
}

void fetch_result_respond(struct fetch_result *result)
{
    struct request *request = result->request;
    struct fetch_response response;
    struct leader_endpoints endpoints;
    fetch_response_init(&response);
    leader_endpoints_init(&endpoints, &request->arena);
    trim(result);
    /* A throttled response names no partition, and a session keeps its news for the next one. */
    bool is_throttled = quota_withholds_fetch(request->shard, &request->quota);
    if (result->kind == FETCH_WITHIN_SESSION) {
        enum wire_error error = WIRE_ERROR_NONE;
        struct fetch_session *session = fetch_session_find(
            request->shard->fetch_sessions, result->session_id, result->session_epoch, &error);
        if (session == NULL) { /* the session ended or advanced while this fetch waited */
            release_rows(result);
            fetch_result_refuse(request, error);
            return;
        }
        if (!is_throttled) {
            choose_news(result, session);
        }
        response.session_id = session->id;
    } else if (!is_throttled) {
        include_all(result);
        response.session_id = result->kind == FETCH_BEGINS_SESSION ? begin_session(result) : 0;
    }
    bool is_complete = fetch_result_describe(result, &response, &endpoints);
    release_rows(result); /* the rows that the response omits */
    if (!is_complete) {
        request_drop_over_budget(request);
        return;
    }
    respond_with_endpoints(request, &response, &endpoints);
}
