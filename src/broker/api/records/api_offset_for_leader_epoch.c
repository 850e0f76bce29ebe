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

static void gathered(struct scatter *scatter)
{
    const struct offset_item *item = scatter->items;
    struct offset_for_leader_epoch_response response;
    if (!offset_for_leader_epoch_response_init_for(&response, scatter->context,
                                                   &scatter->request->arena)) {
        request_drop_over_budget(scatter->request);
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
    offset_for_leader_epoch_respond(scatter->request, &response);
}

void api_offset_for_leader_epoch(struct request *request,
                                 struct offset_for_leader_epoch_request *body)
{
    struct scatter *scatter =
        scatter_new(request, body, offset_for_leader_epoch_request_partitions(body),
                    sizeof(struct offset_item));
    if (scatter == NULL) {
        return;
    }
    struct offset_item *item = scatter->items;
    for (int32_t i = 0; i < body->topics_count; i++) {
        const struct offset_for_leader_epoch_request_offset_for_leader_topic *requested =
            &body->topics[i];
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic = topic_place_allowed(request, requested->topic, &error);
        for (int32_t j = 0; j < requested->partitions_count; j++, item++) {
            item->timestamp_ms = OFFSET_OF_EPOCH_END;
            item->epoch = requested->partitions[j].leader_epoch;
            item->current_leader_epoch = requested->partitions[j].current_leader_epoch;
            item->found_offset = -1;
            item->found_epoch = -1;
            topic_place_item(&item->head, topic, error, requested->partitions[j].partition);
        }
    }
    scatter_send(scatter, &offset_scatter_type, gathered);
}
