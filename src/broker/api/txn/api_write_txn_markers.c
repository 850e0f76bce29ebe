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
#include "broker/access/audit.h"
#include "broker/api/api.h"
#include "broker/partition/partition_markers.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/write_txn_markers.h"

#include <inttypes.h>

typedef struct write_txn_markers_request_writable_txn_marker requested_marker;
typedef struct write_txn_markers_response_writable_txn_marker_topic_result topic_result;
typedef struct write_txn_markers_response_writable_txn_marker_partition_result partition_result;

static void describe_partition(const struct request *request, const struct marker_item *item,
                               struct wire_string topic, partition_result *partition)
{
    partition->error_code = (int16_t)item->head.error;
    if (item->head.error == WIRE_ERROR_NONE) {
        audit_change(request,
                     "%s the transaction of producer %" PRId64 " in partition %.*s-%" PRId32,
                     item->marker.is_commit ? "committed" : "aborted", item->marker.producer_id,
                     (int)topic.length, topic.data, partition->partition_index);
    }
}

static void gathered(struct scatter *scatter)
{
    struct request *request = scatter->request;
    const struct marker_item *item = scatter->items;
    struct write_txn_markers_response response;
    if (!write_txn_markers_response_init_for(&response, scatter->context, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    for (int32_t i = 0; i < response.markers_count; i++) {
        for (int32_t j = 0; j < response.markers[i].topics_count; j++) {
            topic_result *topic = &response.markers[i].topics[j];
            for (int32_t k = 0; k < topic->partitions_count; k++, item++) {
                describe_partition(request, item, topic->name, &topic->partitions[k]);
            }
        }
    }
    write_txn_markers_respond(request, &response);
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

/* Fills the items of one marker, and returns the item after them. */
static struct marker_item *fill_items(const struct request *request,
                                      const requested_marker *requested, enum wire_error refusal,
                                      struct marker_item *item)
{
    for (int32_t i = 0; i < requested->topics_count; i++) {
        enum wire_error error = refusal;
        const struct cluster_topic *topic =
            refusal == WIRE_ERROR_NONE
                ? topic_place_by_name(request->shard, requested->topics[i].name, &error)
                : NULL;
        if (topic != NULL && topic->rules.is_mirror) {
            error = WIRE_ERROR_INVALID_TOPIC_EXCEPTION;
            topic = NULL;
        }
        for (int32_t j = 0; j < requested->topics[i].partition_indexes_count; j++, item++) {
            item->marker = (struct wire_marker){
                .producer_id = requested->producer_id,
                .producer_epoch = requested->producer_epoch,
                .is_commit = requested->transaction_result,
                .coordinator_epoch = requested->coordinator_epoch,
            };
            item->transaction_version = requested->transaction_version;
            topic_place_item(&item->head, topic, error, requested->topics[i].partition_indexes[j]);
        }
    }
    return item;
}

void api_write_txn_markers(struct request *request, struct write_txn_markers_request *body)
{
    struct scatter *scatter =
        scatter_new(request, body, count_partitions(body), sizeof(struct marker_item));
    if (scatter == NULL) {
        return;
    }
    enum wire_error refusal = access_check_cluster(request);
    struct marker_item *item = scatter->items;
    for (int32_t i = 0; i < body->markers_count; i++) {
        item = fill_items(request, &body->markers[i], refusal, item);
    }
    scatter_send(scatter, &marker_scatter_type, gathered);
}
