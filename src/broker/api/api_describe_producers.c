/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_producers.c -- DescribeProducers (KIP-664): lists the idempotent producers that the
 * replicas of partitions remember, with their open transactions.
 *
 * Locality: the shard of the request.
 */
#include "base/memory.h"
#include "broker/api/api.h"
#include "broker/partition/partition_scatter.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "producer/producer.h"
#include "wire/describe_producers.h"

typedef struct describe_producers_response_partition_response answered_partition;
typedef struct describe_producers_response_producer_state producer_state;

struct producers_work {
    struct scatter scatter; /* of struct producers_item */
    struct describe_producers_request body;
};

/* ---- The answer ---- */

static bool describe_partition(struct arena *arena, const struct producers_item *item,
                               answered_partition *answer)
{
    arena->limit_bytes += item->producer_count * sizeof(producer_state) + 64;
    answer->error_code = (int16_t)item->head.error;
    answer->error_message = topic_place_string(
        item->head.error == WIRE_ERROR_NONE ? NULL : wire_error_text(item->head.error));
    answer->active_producers =
        arena_allocate_array(arena, item->producer_count, sizeof(producer_state));
    if (answer->active_producers == NULL) {
        return false;
    }
    for (size_t i = 0; i < item->producer_count; i++) {
        producer_state *state = &answer->active_producers[answer->active_producers_count++];
        describe_producers_response_producer_state_init(state);
        state->producer_id = item->producers[i].id;
        state->producer_epoch = item->producers[i].epoch;
        state->last_sequence = item->producers[i].last_sequence;
        state->last_timestamp = item->producers[i].last_timestamp_ms;
        state->coordinator_epoch = item->producers[i].coordinator_epoch;
        state->current_txn_start_offset = item->producers[i].transaction_offset;
    }
    return true;
}

/* Returns false when the arena is exhausted. */
static bool describe_producers_describe(const struct scatter *scatter,
                                        struct describe_producers_response *response)
{
    const struct producers_work *work = container_of(scatter, struct producers_work, scatter);
    struct arena *arena = &scatter->request->arena;
    const struct producers_item *item = scatter->items;
    bool is_whole = describe_producers_response_init_for(response, &work->body, arena);
    for (int32_t i = 0; is_whole && i < response->topics_count; i++) {
        for (int32_t j = 0; is_whole && j < response->topics[i].partitions_count; j++) {
            is_whole = describe_partition(arena, item++, &response->topics[i].partitions[j]);
        }
    }
    return is_whole;
}

static void describe_producers_respond(struct scatter *scatter)
{
    struct request *request = scatter->request;
    struct producers_item *items = scatter->items;
    struct describe_producers_response response;
    bool is_whole = describe_producers_describe(scatter, &response);
    for (uint32_t i = 0; i < scatter->count; i++) {
        memory_free(items[i].producers);
    }
    if (!is_whole) {
        request_drop(request, "the response needs more memory than a request may have");
        return;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    describe_producers_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

/* ---- The request ---- */

void api_describe_producers(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct producers_work *work = arena_allocate(&request->arena, sizeof(*work));
    if (work == NULL ||
        !describe_producers_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    if (scatter_init(&work->scatter, request, describe_producers_request_partitions(&work->body),
                     sizeof(struct producers_item)) == NULL) {
        return;
    }
    struct producers_item *item = work->scatter.items;
    for (int32_t i = 0; i < work->body.topics_count; i++) {
        enum wire_error error = WIRE_ERROR_NONE;
        const struct cluster_topic *topic =
            topic_place_allowed(request, work->body.topics[i].name, &error);
        for (int32_t j = 0; j < work->body.topics[i].partition_indexes_count; j++, item++) {
            topic_place_item(&item->head, topic, error, work->body.topics[i].partition_indexes[j]);
        }
    }
    scatter_send(&work->scatter, &producers_scatter_type, describe_producers_respond);
}
