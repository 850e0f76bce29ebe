/* SPDX-License-Identifier: Apache-2.0
 *
 * api_list_offsets.c -- ListOffsets: finds the first or last offset of partitions, or the offset
 * for a timestamp.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/api.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/list_offsets.h"

/* Versions from which a special timestamp has a meaning.  Earlier versions refuse it. */
#define MAX_TIMESTAMP_MIN_VERSION 7
#define EARLIEST_LOCAL_MIN_VERSION 8
#define LATEST_TIERED_MIN_VERSION 9
#define PENDING_UPLOAD_MIN_VERSION 11

#define READ_COMMITTED 1

/* ---- The response ---- */

static void
list_offsets_describe(struct offset_item *item,
                      struct list_offsets_response_list_offsets_partition_response *partition)
{
    bool is_found = item->head.error == WIRE_ERROR_NONE && item->found_offset >= 0;
    partition->error_code = (int16_t)item->head.error;
    partition->timestamp = item->found_timestamp_ms;
    partition->offset = item->found_offset;
    partition->leader_epoch = item->found_epoch;
    /* Version 0 has a list of offsets instead. */
    partition->old_style_offsets = &item->found_offset;
    partition->old_style_offsets_count = is_found ? 1 : 0;
}

static void gathered(struct scatter *scatter)
{
    struct request *request = scatter->request;
    struct offset_item *item = scatter->items;
    struct list_offsets_response response;
    if (!list_offsets_response_init_for(&response, scatter->context, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++) {
            list_offsets_describe(item++, &response.topics[i].partitions[j]);
        }
    }
    list_offsets_respond(request, &response);
}

/* ---- The request ---- */

static bool timestamp_is_served(int64_t timestamp_ms, int16_t version)
{
    switch (timestamp_ms) {
    case OFFSET_LATEST:
    case OFFSET_EARLIEST:
        return true;
    case OFFSET_MAX_TIMESTAMP:
        return version >= MAX_TIMESTAMP_MIN_VERSION;
    case OFFSET_EARLIEST_LOCAL:
        return version >= EARLIEST_LOCAL_MIN_VERSION;
    case OFFSET_LATEST_TIERED:
        return version >= LATEST_TIERED_MIN_VERSION;
    case OFFSET_EARLIEST_PENDING_UPLOAD:
        return version >= PENDING_UPLOAD_MIN_VERSION;
    default:
        return timestamp_ms >= 0;
    }
}

void api_list_offsets(struct request *request, struct list_offsets_request *body)
{
    struct scatter *scatter = scatter_new(request, body, list_offsets_request_partitions(body),
                                          sizeof(struct offset_item));
    if (scatter == NULL) {
        return;
    }
    struct offset_item *item = scatter->items;
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct list_offsets_request_list_offsets_topic *requested = &body->topics[i];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic = topic_place_allowed(request, requested->name, &error);
        for (int32_t j = 0; j < requested->partitions_count; j++, item++) {
            const struct list_offsets_request_list_offsets_partition *partition =
                &requested->partitions[j];
            item->timestamp_ms = partition->timestamp;
            item->is_read_committed = body->isolation_level == READ_COMMITTED;
            item->current_leader_epoch = partition->current_leader_epoch;
            item->found_offset = -1;
            item->found_timestamp_ms = -1;
            item->found_epoch = -1;
            topic_place_item(&item->head, topic, error, partition->partition_index);
            if (item->head.error == WIRE_ERROR_NONE &&
                !timestamp_is_served(item->timestamp_ms, request->version)) {
                item->head.error = WIRE_ERROR_UNSUPPORTED_VERSION;
            }
        }
    }
    scatter_send(scatter, &offset_scatter_type, gathered);
}
