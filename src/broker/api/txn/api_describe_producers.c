/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_producers.c -- DescribeProducers (KIP-664): lists the idempotent producers that the
 * replicas of partitions remember, with their open transactions.
 *
 * Locality: the shard of the request.
 */
#include "broker/api/api.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "producer/producer.h"
#include "wire/describe_producers.h"

/* Returns false when the request's budget is spent. */
static bool describe_partition(struct arena *arena, const struct producers_item *item,
                               struct describe_producers_response_partition_response *partition)
{
    partition->error_code = (int16_t)item->head.error;
    if (item->head.error != WIRE_ERROR_NONE) {
        partition->error_message = wire_string_from(wire_error_text(item->head.error));
        return true;
    }
    partition->error_message = wire_string_from(NULL);
    partition->active_producers =
        arena_allocate_array(arena, item->producer_count, sizeof *partition->active_producers);
    if (item->producers == NULL || partition->active_producers == NULL) {
        return false;
    }
    for (size_t i = 0; i < item->producer_count; i++) {
        const struct producer_description *producer = &item->producers[i];
        partition->active_producers[partition->active_producers_count++] =
            (struct describe_producers_response_producer_state){
                .producer_id = producer->id,
                .producer_epoch = producer->epoch,
                .last_sequence = producer->last_sequence,
                .last_timestamp = producer->last_timestamp_ms,
                .coordinator_epoch = producer->coordinator_epoch,
                .current_txn_start_offset = producer->transaction_offset,
            };
    }
    return true;
}

static void gathered(struct scatter *scatter)
{
    struct arena *arena = &scatter->request->arena;
    const struct producers_item *item = scatter->items;
    struct describe_producers_response response;
    bool fits = describe_producers_response_init_for(&response, scatter->context, arena);
    for (int32_t i = 0; fits && i < response.topics_count; i++) {
        for (int32_t j = 0; fits && j < response.topics[i].partitions_count; j++) {
            fits = describe_partition(arena, item++, &response.topics[i].partitions[j]);
        }
    }
    if (fits) {
        describe_producers_respond(scatter->request, &response);
    } else {
        request_drop_over_budget(scatter->request);
    }
}

void api_describe_producers(struct request *request, struct describe_producers_request *body)
{
    struct scatter *scatter = scatter_new(
        request, body, describe_producers_request_partitions(body), sizeof(struct producers_item));
    if (scatter == NULL) {
        return;
    }
    struct producers_item *item = scatter->items;
    for (int32_t i = 0; i < body->topics_count; i++) {
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_allowed(request, body->topics[i].name, &error);
        for (int32_t j = 0; j < body->topics[i].partition_indexes_count; j++, item++) {
            topic_place_item(&item->head, topic, error, body->topics[i].partition_indexes[j]);
        }
    }
    scatter_send(scatter, &producers_scatter_type, gathered);
}
