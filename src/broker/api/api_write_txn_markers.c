/* SPDX-License-Identifier: Apache-2.0
 *
 * api_write_txn_markers.c -- WriteTxnMarkers: ends transactions in partitions that this broker
 * leads.
 *
 * Operators abort a transaction with this request.  Coordinators send their markers with
 * TellTransactions.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/audit.h"
#include "broker/partition/partition_markers.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"
#include "wire/write_txn_markers.h"

#include <inttypes.h>

typedef struct write_txn_markers_request_writable_txn_marker asked_marker;
typedef struct write_txn_markers_response_writable_txn_marker_topic_result answered_topic;
typedef struct write_txn_markers_response_writable_txn_marker_partition_result answered_partition;

struct markers_work {
    struct scatter scatter; /* of struct marker_item */
    struct write_txn_markers_request body;
};

static void describe_partition(const struct request *request, const struct marker_item *item,
                               struct wire_string topic, answered_partition *partition)
{
    partition->error_code = (int16_t)item->head.error;
    if (item->head.error == WIRE_ERROR_NONE) {
        audit_change(request,
                     "%s the transaction of producer %" PRId64 " in partition %.*s-%" PRId32,
                     item->marker.is_commit ? "committed" : "aborted", item->marker.producer_id,
                     (int)topic.length, topic.data, partition->partition_index);
    }
}

static void write_txn_markers_respond(struct scatter *scatter)
{
    const struct markers_work *work = container_of(scatter, struct markers_work, scatter);
    struct request *request = scatter->request;
    const struct marker_item *item = scatter->items;
    struct write_txn_markers_response response;
    if (!write_txn_markers_response_init_for(&response, &work->body, &request->arena)) {
        request_drop(request, "the response needs more memory than a request may have");
        return;
    }
    for (int32_t i = 0; i < response.markers_count; i++) {
        for (int32_t j = 0; j < response.markers[i].topics_count; j++) {
            answered_topic *topic = &response.markers[i].topics[j];
            for (int32_t k = 0; k < topic->partitions_count; k++, item++) {
                describe_partition(request, item, topic->name, &topic->partitions[k]);
            }
        }
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    write_txn_markers_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

static uint64_t count_partitions(const struct write_txn_markers_request *body)
{
    uint64_t count = 0;
    for (int32_t i = 0; i < body->markers_count; i++) {
        for (int32_t j = 0; j < body->markers[i].topics_count; j++) {
            count += (uint64_t)body->markers[i].topics[j].partition_indexes_count;
        }
    }
    return count;
}

static enum wire_error check_request(const struct request *request)
{
    const struct broker_shard *shard = request->shard;
    enum wire_error denial = access_check_cluster(request);
    if (denial != WIRE_ERROR_NONE ||
        cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA) >=
            CLUSTER_LEVEL_TRANSACTIONS) {
        return denial;
    }
    return shard->metadata_is_loaded ? WIRE_ERROR_UNSUPPORTED_VERSION
                                     : WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
}

/* Fills the items of one marker, and returns the item after them. */
static struct marker_item *fill_items(const struct request *request, const asked_marker *asked,
                                      enum wire_error refusal, struct marker_item *item)
{
    for (int32_t i = 0; i < asked->topics_count; i++) {
        enum wire_error error = refusal;
        const struct cluster_topic *topic =
            refusal == WIRE_ERROR_NONE
                ? topic_place_by_name(request->shard, asked->topics[i].name, &error)
                : NULL;
        for (int32_t j = 0; j < asked->topics[i].partition_indexes_count; j++, item++) {
            item->marker = (struct wire_marker){
                .producer_id = asked->producer_id,
                .producer_epoch = asked->producer_epoch,
                .is_commit = asked->transaction_result,
                .coordinator_epoch = asked->coordinator_epoch,
            };
            item->transaction_version = asked->transaction_version;
            topic_place_item(&item->head, topic, error, asked->topics[i].partition_indexes[j]);
        }
    }
    return item;
}

void api_write_txn_markers(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct markers_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL || !write_txn_markers_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (scatter_init(&work->scatter, request, count_partitions(&work->body),
                     sizeof(struct marker_item)) == NULL) {
        return;
    }
    enum wire_error refusal = check_request(request);
    struct marker_item *item = work->scatter.items;
    for (int32_t i = 0; i < work->body.markers_count; i++) {
        item = fill_items(request, &work->body.markers[i], refusal, item);
    }
    scatter_send(&work->scatter, &marker_scatter_type, write_txn_markers_respond);
}
