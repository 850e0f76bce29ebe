/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_transactions.c -- DescribeTransactions (KIP-664): the committed state of
 * transactional ids, without the topics that the client may not see.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/coordinator/txn_coordinator.h"
#include "wire/describe_transactions.h"

typedef struct describe_transactions_response_transaction_state described_state;

struct describe_work {
    struct scatter scatter;
    struct describe_transactions_response response;
};

/* Keeps no pointer into the record.  Returns false when the arena is exhausted. */
static bool describe_record(struct request *request, const struct buf *record,
                            described_state *described)
{
    txn_state state;
    if (!txn_state_decode(&state, (struct wire_bytes){record->data, (int32_t)record->length_bytes},
                          &request->arena)) {
        return false;
    }
    size_t count =
        state.transaction_partitions_count > 0 ? (size_t)state.transaction_partitions_count : 0;
    described->transaction_state =
        wire_string_from(txn_status_name((enum txn_status)state.transaction_status));
    described->transaction_timeout_ms = state.transaction_timeout_ms;
    described->transaction_start_time_ms = state.transaction_start_timestamp_ms;
    described->producer_id = state.producer_id;
    described->producer_epoch = state.producer_epoch;
    described->topics = arena_allocate_array(&request->arena, count, sizeof described->topics[0]);
    for (size_t i = 0; described->topics != NULL && i < count; i++) {
        const txn_topic *topic = &state.transaction_partitions[i];
        if (access_allows(request, ACCESS_TOPIC, topic->topic)) {
            struct describe_transactions_response_topic_data *data =
                &described->topics[described->topics_count++];
            *data = (struct describe_transactions_response_topic_data){
                topic->topic, topic->partition_ids, topic->partition_ids_count};
            if (!coordinator_copy_text(&request->arena, &data->topic)) {
                return false;
            }
        }
    }
    return described->topics != NULL;
}

/* An id is described as often as the request names it, as in Kafka. */
static void respond(struct scatter *scatter)
{
    struct request *request = scatter->request;
    struct describe_transactions_response *response =
        &container_of(scatter, struct describe_work, scatter)->response;
    const struct txn_item *items = scatter->items;
    bool fits = true;
    for (uint32_t i = 0; i < scatter->count; i++) {
        const struct coordinator_item *item = &items[i].call.item;
        described_state *described = &response->transaction_states[i];
        bool lacks_topic =
            item->head.error == WIRE_ERROR_NOT_COORDINATOR && item->head.raft_group_id == 0;
        described->error_code =
            (int16_t)(lacks_topic ? WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND : item->head.error);
        if (item->original != NULL) {
            *described =
                response->transaction_states[(const struct txn_item *)item->original - items];
        } else if (item->head.error == WIRE_ERROR_NONE) {
            fits = fits && describe_record(request, items[i].request.record, described);
        }
        buf_release(items[i].request.record);
    }
    if (fits) {
        describe_transactions_respond(request, response);
    } else {
        request_drop_over_budget(request);
    }
}

void api_describe_transactions(struct request *request, struct describe_transactions_request *body)
{
    struct describe_work *work = request_allocate(request, 1, sizeof *work);
    struct txn_item *items =
        work != NULL ? scatter_init(&work->scatter, request,
                                    (uint64_t)body->transactional_ids_count, sizeof *items)
                     : NULL;
    if (items == NULL) {
        return;
    }
    if (!describe_transactions_response_init_for(&work->response, body, &request->arena)) {
        request_drop_over_budget(request);
        return;
    }
    for (int32_t i = 0; i < body->transactional_ids_count; i++) {
        items[i].call.item.key = body->transactional_ids[i];
        items[i].request = (struct txn_request){.kind = TXN_DESCRIBE,
                                                .transactional_id = body->transactional_ids[i]};
    }
    coordinator_items_route(&work->scatter, sizeof *items, txn_operation.topic);
    scatter_send(&work->scatter, &txn_operation.scatter, respond);
}
