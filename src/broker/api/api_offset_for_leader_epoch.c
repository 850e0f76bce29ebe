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
#include "broker/api/ask_fan.h"
#include "broker/partition/partition_ask.h"
#include "broker/partition/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/offset_for_leader_epoch.h"

struct epochs_work {
    struct ask_fan fan; /* of struct offset_item */
    struct offset_for_leader_epoch_request body;
};

static void leader_epoch_respond(struct ask_fan *fan)
{
    const struct epochs_work *work = container_of(fan, struct epochs_work, fan);
    const struct offset_item *item = fan->items;
    struct offset_for_leader_epoch_response response;
    if (!offset_for_leader_epoch_response_init_for(&response, &work->body, &fan->request->arena)) {
        request_drop(fan->request, "the response needs more memory than a request may have");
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
    offset_for_leader_epoch_response_encode(&response, fan->request->version, &writer);
    request_respond(fan->request, &writer);
}

static void leader_epoch_fill_items(struct epochs_work *work)
{
    struct offset_item *item = work->fan.items;
    for (int32_t i = 0; i < work->body.topics_count; i++) {
        const struct offset_for_leader_epoch_request_offset_for_leader_topic *asked =
            &work->body.topics[i];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_allowed(work->fan.request, asked->topic, &error);
        for (int32_t j = 0; j < asked->partitions_count; j++, item++) {
            item->timestamp_ms = OFFSET_OF_EPOCH_END;
            item->epoch = asked->partitions[j].leader_epoch;
            item->current_leader_epoch = asked->partitions[j].current_leader_epoch;
            item->found_offset = -1;
            item->found_epoch = -1;
            ask_fan_place(&item->head, topic, error, asked->partitions[j].partition);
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
    if (!ask_fan_make(&work->fan, request, offset_for_leader_epoch_request_partitions(&work->body),
                      sizeof(struct offset_item),
                      sizeof(struct offset_for_leader_epoch_response_epoch_end_offset))) {
        return;
    }
    leader_epoch_fill_items(work);
    work->fan.ask_bytes = sizeof(struct offset_ask);
    work->fan.perform = offsets_perform;
    work->fan.respond = leader_epoch_respond;
    ask_fan_send(&work->fan);
}
