/* SPDX-License-Identifier: Apache-2.0
 *
 * api_offset_for_leader_epoch.c -- OffsetForLeaderEpoch (KIP-101, KIP-320): returns the offset at
 * which a leader epoch ended.
 *
 * A consumer finds out this way that records it has read were truncated.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/api.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/offset_for_leader_epoch.h"

struct epochs_work {
    struct scatter scatter; /* of struct offset_item */
    struct offset_for_leader_epoch_request body;
};

static void leader_epoch_respond(struct scatter *scatter)
{
    const struct epochs_work *work = container_of(scatter, struct epochs_work, scatter);
    const struct offset_item *item = scatter->items;
    struct offset_for_leader_epoch_response response;
    if (!offset_for_leader_epoch_response_init_for(&response, &work->body,
                                                   &scatter->request->arena)) {
        request_drop(scatter->request, "the response needs more memory than a request may have");
        return;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++, item++) {
            struct offset_for_leader_epoch_response_epoch_end_offset *partition =
                &response.topics[i].partitions[j];
            partition->error_code = (int16_t)item->head.error;
            partition->leader_epoch = item->found_epoch;
            partition->end_offset = item->found_offset;
        }
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    offset_for_leader_epoch_response_encode(&response, scatter->request->version, &writer);
    request_respond(scatter->request, &writer);
}

static void leader_epoch_fill_items(struct epochs_work *work)
{
    struct offset_item *item = work->scatter.items;
    for (int32_t i = 0; i < work->body.topics_count; i++) {
        const struct offset_for_leader_epoch_request_offset_for_leader_topic *asked =
            &work->body.topics[i];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_allowed(work->scatter.request, asked->topic, &error);
        for (int32_t j = 0; j < asked->partitions_count; j++, item++) {
            item->timestamp_ms = OFFSET_OF_EPOCH_END;
            item->epoch = asked->partitions[j].leader_epoch;
            item->current_leader_epoch = asked->partitions[j].current_leader_epoch;
            item->found_offset = -1;
            item->found_epoch = -1;
            topic_place_item(&item->head, topic, error, asked->partitions[j].partition);
        }
    }
}

void api_offset_for_leader_epoch(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct epochs_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL ||
        !offset_for_leader_epoch_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (scatter_init(&work->scatter, request,
                     offset_for_leader_epoch_request_partitions(&work->body),
                     sizeof(struct offset_item)) == NULL) {
        return;
    }
    leader_epoch_fill_items(work);
    scatter_send(&work->scatter, &offset_scatter_type, leader_epoch_respond);
}
