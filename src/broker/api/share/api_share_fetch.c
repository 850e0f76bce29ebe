/* SPDX-License-Identifier: Apache-2.0
 *
 * api_share_fetch.c -- ShareFetch: takes the acknowledgements of a share consumer, and acquires its
 * next records.
 *
 * The response names all partitions of a new session, and afterwards only those with records, an
 * error or acknowledgements.  BatchSize is a hint for Kafka's own tables, and has no effect here.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/api.h"
#include "broker/api/share/share_request.h"
#include "broker/state/broker_shard.h"
#include "log/fetched.h"

#define BYTES_MAX (55 * 1024 * 1024)

enum acquire_mode { BATCH_OPTIMIZED, RECORD_LIMIT };

typedef struct share_fetch_response_share_fetchable_topic_response topic_result;

/* ---- The response ---- */

/* Moves the references into the request's arena, where the sender of the response takes them. */
static void describe(struct share_request *work, struct share_row *row,
                     struct share_fetch_response_partition_data *data)
{
    static const uint8_t nothing[1];
    struct share_item *item = &row->item;
    struct log_fetched *fetched =
        item->fetched != NULL ? log_fetched_move(item->fetched, &work->request->arena) : NULL;
    enum wire_error error = item->head.error;
    struct topic_place_leader leader =
        share_row_leader(work, row, error != WIRE_ERROR_NONE ? error : item->acknowledge_error);
    *data = (struct share_fetch_response_partition_data){
        .partition_index = row->place.partition,
        .error_code = (int16_t)error,
        .error_message = share_error_message(error),
        .acknowledge_error_code = (int16_t)item->acknowledge_error,
        .acknowledge_error_message = share_error_message(item->acknowledge_error),
        .current_leader = {leader.id, leader.epoch},
        .records = {.data = nothing},
    };
    if (fetched != NULL) {
        data->records = (struct wire_records){NULL, (int32_t)fetched->length_bytes, fetched};
        data->acquired_records = item->acquired;
        data->acquired_records_count = item->acquired_count;
    }
}

static void respond(struct share_request *work, enum wire_error error)
{
    struct request *request = work->request;
    topic_result *topics = arena_allocate_array(&request->arena, work->row_count, sizeof *topics);
    struct share_fetch_response_partition_data *data =
        arena_allocate_array(&request->arena, work->row_count, sizeof *data);
    if (topics == NULL || data == NULL) {
        for (uint32_t i = 0; i < work->row_count; i++) {
            share_item_withhold(&work->rows[i].item, error);
        }
        request_drop_over_budget(request);
        return;
    }
    struct share_fetch_response_node_endpoint nodes[LEADER_ENDPOINTS_MAX];
    struct share_fetch_response response = {.error_code = (int16_t)error,
                                            .error_message = share_error_message(error),
                                            .acquisition_lock_timeout_ms = work->lock_ms,
                                            .responses = topics,
                                            .node_endpoints = nodes};
    const struct share_row *before = NULL;
    for (struct share_row *row = work->rows; row != work->rows + work->row_count; row++) {
        response.has_pending |=
            work->share.reports_pending && row->item.fetches && !row->item.is_drained;
        if (work->visit.epoch != SHARE_EPOCH_OPEN && !row->has_acknowledgements &&
            row->item.fetched == NULL && row->item.head.error == WIRE_ERROR_NONE) {
            continue;
        }
        if (share_row_begins_topic(row, before)) {
            topics[response.responses_count++] = (topic_result){row->place.topic_id, data, 0};
        }
        topics[response.responses_count - 1].partitions_count++;
        describe(work, row, data++);
        before = row;
    }
    for (uint32_t i = 0; i < work->endpoints.count; i++) {
        const struct leader_endpoint *node = &work->endpoints.nodes[i];
        nodes[response.node_endpoints_count++] = (struct share_fetch_response_node_endpoint){
            node->id, node->host, node->port, node->rack};
    }
    share_fetch_respond(request, &response);
}

/* ---- The request ---- */

/* Returns false after dropping the request. */
static bool mention_topic(struct share_request *work,
                          const struct share_fetch_request_fetch_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct share_fetch_request_fetch_partition *named = &topic->partitions[i];
        struct share_acknowledgement *list = share_request_mention(
            work, (struct share_place){topic->topic_id, named->partition_index},
            named->acknowledgement_batches_count);
        if (list == NULL) {
            return false;
        }
        for (int32_t j = 0; j < named->acknowledgement_batches_count; j++) {
            const struct share_fetch_request_acknowledgement_batch *batch =
                &named->acknowledgement_batches[j];
            list[j] = (struct share_acknowledgement){batch->first_offset, batch->last_offset,
                                                     batch->acknowledge_types,
                                                     batch->acknowledge_types_count};
        }
    }
    return true;
}

/* Returns NULL after dropping the request. */
static struct share_request *mention_all(struct request *request,
                                         const struct share_fetch_request *body)
{
    uint64_t count = 0;
    for (int32_t i = 0; i < body->topics_count; i++) {
        count += (uint64_t)body->topics[i].partitions_count;
    }
    for (int32_t i = 0; i < body->forgotten_topics_data_count; i++) {
        count += (uint64_t)body->forgotten_topics_data[i].partitions_count;
    }
    struct share_request *work = share_request_new(request, count);
    for (int32_t i = 0; work != NULL && i < body->topics_count; i++) {
        work = mention_topic(work, &body->topics[i]) ? work : NULL;
    }
    for (int32_t i = 0; work != NULL && i < body->forgotten_topics_data_count; i++) {
        const struct share_fetch_request_forgotten_topic *topic = &body->forgotten_topics_data[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            work->visit.mentions[work->visit.mention_count++] = (struct share_mention){
                .place = {topic->topic_id, topic->partitions[j]}, .is_forgotten = true};
        }
    }
    return work;
}

/* A fetch that renews locks must ask for nothing else, because its response must not wait. */
static bool is_valid(const struct share_fetch_request *body)
{
    bool wants_records = body->max_wait_ms != 0 || body->min_bytes != 0 || body->max_bytes != 0 ||
                         body->max_records != 0;
    return (body->share_acquire_mode == BATCH_OPTIMIZED ||
            body->share_acquire_mode == RECORD_LIMIT) &&
           !(body->is_renew_ack && wants_records);
}

void api_share_fetch(struct request *request, struct share_fetch_request *body)
{
    struct share_request *work = mention_all(request, body);
    if (work == NULL) {
        return;
    }
    if (!is_valid(body)) {
        respond(work, WIRE_ERROR_INVALID_REQUEST);
        return;
    }
    int32_t bytes_max = body->max_bytes < BYTES_MAX ? body->max_bytes : BYTES_MAX;
    uint64_t allowed =
        quota_fetch_bytes_max(&request->quota, bytes_max > 0 ? (uint64_t)bytes_max : 0);
    /* A client above its quota acquires nothing, because it could not get the records. */
    bool is_throttled = quota_withholds_fetch(request->shard, &request->quota);
    work->share.group_id = body->group_id;
    work->share.records_max = is_throttled ? 0 : body->max_records;
    work->share.bytes_min = body->min_bytes > 0 ? (uint64_t)body->min_bytes : 0;
    work->share.bytes_max = allowed > 0 ? allowed : 1; /* the first batch passes every limit */
    work->share.is_exact = body->share_acquire_mode == RECORD_LIMIT;
    work->visit.member_id = body->member_id;
    work->visit.epoch = body->share_session_epoch;
    work->wait_ms = body->max_wait_ms;
    work->visit.is_fetch = true;
    work->may_renew = body->is_renew_ack;
    work->share.reports_pending = body->with_pending;
    work->respond = respond;
    share_request_run(work);
}
