/* SPDX-License-Identifier: Apache-2.0
 *
 * api_share_acknowledge.c -- ShareAcknowledge: accepts, releases, rejects or renews records of a
 * share group.  The response waits until a majority has flushed their new state.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/api.h"
#include "broker/api/share/share_request.h"
#include "wire/share_acknowledge.h"

typedef struct share_acknowledge_response_share_acknowledge_topic_response topic_result;

static void respond(struct share_request *work, enum wire_error error)
{
    struct request *request = work->request;
    topic_result *topics = request_allocate(request, work->row_count, sizeof *topics);
    struct share_acknowledge_response_partition_data *data =
        topics != NULL ? request_allocate(request, work->row_count, sizeof *data) : NULL;
    if (data == NULL) {
        return;
    }
    struct share_acknowledge_response_node_endpoint nodes[LEADER_ENDPOINTS_MAX];
    struct share_acknowledge_response response = {.error_code = (int16_t)error,
                                                  .error_message = share_error_message(error),
                                                  .acquisition_lock_timeout_ms = work->lock_ms,
                                                  .responses = topics,
                                                  .node_endpoints = nodes};
    for (uint32_t i = 0; i < work->row_count; i++) {
        const struct share_row *row = &work->rows[i];
        if (share_row_begins_topic(row, i > 0 ? row - 1 : NULL)) {
            topics[response.responses_count++] = (topic_result){row->place.topic_id, &data[i], 0};
        }
        enum wire_error row_error = row->item.acknowledge_error;
        struct topic_place_leader leader = share_row_leader(work, row, row_error);
        topics[response.responses_count - 1].partitions_count++;
        data[i] = (struct share_acknowledge_response_partition_data){
            .partition_index = row->place.partition,
            .error_code = (int16_t)row_error,
            .error_message = share_error_message(row_error),
            .current_leader = {leader.id, leader.epoch}};
    }
    for (uint32_t i = 0; i < work->endpoints.count; i++) {
        const struct leader_endpoint *node = &work->endpoints.nodes[i];
        nodes[response.node_endpoints_count++] = (struct share_acknowledge_response_node_endpoint){
            node->id, node->host, node->port, node->rack};
    }
    share_acknowledge_respond(request, &response);
}

/* Returns false after dropping the request. */
static bool mention_topic(struct share_request *work,
                          const struct share_acknowledge_request_acknowledge_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct share_acknowledge_request_acknowledge_partition *named = &topic->partitions[i];
        struct share_acknowledgement *list = share_request_mention(
            work, (struct share_place){topic->topic_id, named->partition_index},
            named->acknowledgement_batches_count);
        if (list == NULL) {
            return false;
        }
        for (int32_t j = 0; j < named->acknowledgement_batches_count; j++) {
            const struct share_acknowledge_request_acknowledgement_batch *batch =
                &named->acknowledgement_batches[j];
            list[j] = (struct share_acknowledgement){batch->first_offset, batch->last_offset,
                                                     batch->acknowledge_types,
                                                     batch->acknowledge_types_count};
        }
    }
    return true;
}

void api_share_acknowledge(struct request *request, struct share_acknowledge_request *body)
{
    uint64_t count = 0;
    for (int32_t i = 0; i < body->topics_count; i++) {
        count += (uint64_t)body->topics[i].partitions_count;
    }
    struct share_request *work = share_request_new(request, count);
    for (int32_t i = 0; work != NULL && i < body->topics_count; i++) {
        work = mention_topic(work, &body->topics[i]) ? work : NULL;
    }
    if (work == NULL) {
        return;
    }
    work->share.group_id = body->group_id;
    work->visit.member_id = body->member_id;
    work->visit.epoch = body->share_session_epoch;
    work->may_renew = body->is_renew_ack;
    work->respond = respond;
    share_request_run(work);
}
