/* SPDX-License-Identifier: Apache-2.0
 *
 * api_describe_transactions.c -- DescribeTransactions (KIP-664): the committed state of
 * transactional ids, without the topics that the client may not see.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/ask_fan.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/coordinator/txn_coordinator.h"
#include "wire/describe_transactions.h"

/* Limit for the records behind one response: a request may name a large transaction many times. */
#define RECORDS_BYTES_MAX ((size_t)16 << 20)
#define DECODED_BYTES_MAX (4 * RECORDS_BYTES_MAX)

typedef struct describe_transactions_response_transaction_state described_state;

struct describe_transactions_work {
    struct ask_fan fan;
    struct describe_transactions_request body;
};

/* Returns false when the arena is exhausted. */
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
            described->topics[described->topics_count++] =
                (struct describe_transactions_response_topic_data){
                    topic->topic, topic->partition_ids, topic->partition_ids_count};
        }
    }
    return described->topics != NULL;
}

static void describe_transactions_respond(struct ask_fan *fan)
{
    const struct describe_transactions_work *work =
        container_of(fan, struct describe_transactions_work, fan);
    struct request *request = fan->request;
    const struct txn_item *items = fan->items;
    struct describe_transactions_response response;
    size_t records_bytes = 0;
    request->arena.limit_bytes += DECODED_BYTES_MAX;
    bool is_whole =
        describe_transactions_response_init_for(&response, &work->body, &request->arena);
    for (uint32_t i = 0; is_whole && i < fan->count; i++) {
        described_state *described = &response.transaction_states[i];
        described->error_code = (int16_t)items[i].head.error;
        if (items[i].head.error == WIRE_ERROR_NONE) {
            records_bytes += items[i].request.record->length_bytes;
            is_whole = records_bytes <= RECORDS_BYTES_MAX &&
                       describe_record(request, items[i].request.record, described);
        }
    }
    struct wire_writer writer;
    if (is_whole) {
        wire_writer_init(&writer, 128);
        describe_transactions_response_encode(&response, request->version, &writer);
    }
    for (uint32_t i = 0; i < fan->count; i++) {
        buf_release(items[i].request.record);
    }
    if (is_whole) {
        request_respond(request, &writer);
    } else {
        request_drop(request, "the response needs more memory than a request may have");
    }
}

static void place_id(const struct request *request, struct wire_string id, struct txn_item *item)
{
    enum wire_error error = access_check(request, ACCESS_TRANSACTIONAL_ID, id);
    item->request = (struct txn_request){.kind = TXN_DESCRIBE, .transactional_id = id};
    if (error == WIRE_ERROR_NONE) {
        item->head.group_id =
            coordinator_raft_group(request->shard, INTERNAL_TOPIC_TRANSACTIONS, id, &error);
    }
    bool has_no_ids = error == WIRE_ERROR_NOT_COORDINATOR;
    item->head.error = has_no_ids ? WIRE_ERROR_TRANSACTIONAL_ID_NOT_FOUND : error;
}

void api_describe_transactions(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct describe_transactions_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL ||
        !describe_transactions_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    int32_t count = work->body.transactional_ids_count;
    if (!request_names_fit(request, count) ||
        !ask_fan_make(&work->fan, request, (uint64_t)count, sizeof(struct txn_item),
                      sizeof(described_state))) {
        return;
    }
    struct txn_item *items = work->fan.items;
    for (int32_t i = 0; i < count; i++) {
        place_id(request, work->body.transactional_ids[i], &items[i]);
    }
    work->fan.ask_bytes = sizeof(struct ask);
    work->fan.perform = txn_perform;
    work->fan.respond = describe_transactions_respond;
    work->fan.allows_copies = true;
    ask_fan_send(&work->fan);
}
