/* SPDX-License-Identifier: Apache-2.0
 *
 * api_add_partitions_to_txn.c -- AddPartitionsToTxn: adds all the named partitions to a
 * transaction, or none.
 *
 * Producers of the first protocol send versions up to 3.  Later versions name several transactions,
 * can also verify, and need the right of a broker.  Flotilla's brokers do not send them.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/ask_fan.h"
#include "broker/api/txn_work.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/route/topic_place.h"
#include "wire/add_partitions_to_txn.h"

#define FENCED_MIN_VERSION 2
#define BATCH_MIN_VERSION 4

typedef struct add_partitions_to_txn_request_add_partitions_to_txn_transaction asked_transaction;
typedef struct add_partitions_to_txn_request_add_partitions_to_txn_topic asked_topic;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_result transaction_result;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result topic_result;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_partition_result
    partition_result;

struct add_work {
    struct ask_fan fan; /* an item for each transaction */
    struct add_partitions_to_txn_response response;
    /* The unused rest of three arrays for the whole request: */
    topic_result *topics;
    partition_result *results;
    struct txn_partition *partitions;
};

/* Gives the transaction's outcome to the partitions that have no error of their own. */
static void fill_result(const struct request *request, const struct txn_item *item,
                        transaction_result *result)
{
    const struct txn_partition *partition = item->request.partitions;
    for (int32_t i = 0; i < result->topic_results_count; i++) {
        topic_result *topic = &result->topic_results[i];
        for (int32_t j = 0; j < topic->results_by_partition_count; j++, partition++) {
            bool is_missing = item->head.error == WIRE_ERROR_NONE && partition->is_missing;
            enum wire_error error =
                is_missing ? WIRE_ERROR_TRANSACTION_ABORTABLE : item->head.error;
            int16_t *code = &topic->results_by_partition[j].partition_error_code;
            if (*code == WIRE_ERROR_NONE) {
                *code = txn_error_code(request, error, FENCED_MIN_VERSION);
            }
        }
    }
}

static void send_response(struct request *request,
                          const struct add_partitions_to_txn_response *response)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    add_partitions_to_txn_response_encode(response, request->version, &writer);
    request_respond(request, &writer);
}

static void add_partitions_respond(struct ask_fan *fan)
{
    struct add_partitions_to_txn_response *response =
        &container_of(fan, struct add_work, fan)->response;
    transaction_result *results = response->results_by_transaction;
    const struct txn_item *items = fan->items;
    for (uint32_t i = 0; i < fan->count; i++) {
        fill_result(fan->request, &items[i], &results[i]);
    }
    if (fan->request->version < BATCH_MIN_VERSION) {
        response->results_by_topic_v3_and_below = results[0].topic_results;
        response->results_by_topic_v3_and_below_count = results[0].topic_results_count;
    }
    send_response(fan->request, response);
}

static enum wire_error check_topic_right(const struct request *request, struct wire_string name)
{
    if (request->version >= BATCH_MIN_VERSION) {
        return WIRE_ERROR_NONE;
    }
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_name(request->shard, name, &error);
    return topic != NULL && topic->is_internal ? WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED
                                               : access_check(request, ACCESS_TOPIC, name);
}

/* Returns false when a partition is refused.  denial: an error for all partitions. */
static bool place_topic(struct add_work *work, const asked_topic *asked, enum wire_error denial)
{
    const struct request *request = work->fan.request;
    enum wire_error error =
        denial != WIRE_ERROR_NONE ? denial : check_topic_right(request, asked->name);
    const struct cluster_topic *topic =
        error == WIRE_ERROR_NONE ? topic_place_by_name(request->shard, asked->name, &error) : NULL;
    if (error == WIRE_ERROR_LEADER_NOT_AVAILABLE) {
        error = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    bool is_placed = true;
    *work->topics++ = (topic_result){asked->name, work->results, asked->partitions_count};
    for (int32_t i = 0; i < asked->partitions_count; i++) {
        struct ask_item place;
        ask_fan_place(&place, topic, error, asked->partitions[i]);
        *work->results++ = (partition_result){asked->partitions[i], (int16_t)place.error};
        *work->partitions++ = (struct txn_partition){.topic = asked->name,
                                                     .index = asked->partitions[i],
                                                     .group_id = (int64_t)place.group_id};
        is_placed = is_placed && place.error == WIRE_ERROR_NONE;
    }
    return is_placed;
}

static void place_transaction(struct add_work *work, const asked_transaction *asked,
                              struct txn_item *item, transaction_result *result)
{
    const struct request *request = work->fan.request;
    bool is_batched = request->version >= BATCH_MIN_VERSION;
    enum wire_error denial =
        is_batched ? WIRE_ERROR_NONE
                   : access_check(request, ACCESS_TRANSACTIONAL_ID, asked->transactional_id);
    *result = (transaction_result){asked->transactional_id, work->topics, asked->topics_count};
    item->request = (struct txn_request){.kind = asked->verify_only ? TXN_VERIFY : TXN_ADD,
                                         .transactional_id = asked->transactional_id,
                                         .producer = {asked->producer_id, asked->producer_epoch},
                                         .is_second_protocol = is_batched,
                                         .partitions = work->partitions};
    bool is_placed = denial == WIRE_ERROR_NONE;
    for (int32_t i = 0; i < asked->topics_count; i++) {
        is_placed = place_topic(work, &asked->topics[i], denial) && is_placed;
    }
    item->request.partition_count = (uint32_t)(work->partitions - item->request.partitions);
    if (is_placed) {
        item->head.group_id = coordinator_raft_group(request->shard, INTERNAL_TOPIC_TRANSACTIONS,
                                                     asked->transactional_id, &item->head.error);
    } else {
        item->head.error = WIRE_ERROR_OPERATION_NOT_ATTEMPTED;
    }
}

/* Returns false when the request names too much; it is dropped then. */
static bool make_room(struct add_work *work, struct request *request,
                      const asked_transaction *transactions, int32_t count)
{
    struct arena *arena = &request->arena;
    size_t topics = 0;
    size_t partitions = 0;
    for (int32_t i = 0; i < count; i++) {
        for (int32_t j = 0; j < transactions[i].topics_count; j++, topics++) {
            partitions += (size_t)transactions[i].topics[j].partitions_count;
        }
    }
    if (!request_names_fit(request, (int64_t)topics) ||
        !request_names_fit(request, (int64_t)partitions) ||
        !ask_fan_make(&work->fan, request, (uint64_t)count, sizeof(struct txn_item),
                      sizeof(transaction_result))) {
        return false;
    }
    arena->limit_bytes += topics * sizeof(topic_result) +
                          partitions * (sizeof(partition_result) + sizeof(struct txn_partition));
    work->topics = arena_allocate_array(arena, topics, sizeof(topic_result));
    work->results = arena_allocate_array(arena, partitions, sizeof(partition_result));
    work->partitions = arena_allocate_array(arena, partitions, sizeof(struct txn_partition));
    work->response.results_by_transaction =
        arena_allocate_array(arena, (size_t)count, sizeof(transaction_result));
    work->response.results_by_transaction_count = count;
    if (work->topics == NULL || work->results == NULL || work->partitions == NULL ||
        work->response.results_by_transaction == NULL) {
        request_drop(request, "the request needs too much memory");
        return false;
    }
    return true;
}

void api_add_partitions_to_txn(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct add_partitions_to_txn_request body;
    struct add_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL || !add_partitions_to_txn_request_decode(&body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    asked_transaction single = {.transactional_id = body.v3_and_below_transactional_id,
                                .producer_id = body.v3_and_below_producer_id,
                                .producer_epoch = body.v3_and_below_producer_epoch,
                                .topics = body.v3_and_below_topics,
                                .topics_count = body.v3_and_below_topics_count};
    add_partitions_to_txn_response_init(&work->response);
    if (request->version < BATCH_MIN_VERSION) {
        body.transactions = &single;
        body.transactions_count = 1;
    } else {
        work->response.error_code = (int16_t)access_check_cluster(request);
    }
    if (work->response.error_code != WIRE_ERROR_NONE) {
        send_response(request, &work->response);
        return;
    }
    if (!make_room(work, request, body.transactions, body.transactions_count)) {
        return;
    }
    struct txn_item *items = work->fan.items;
    for (int32_t i = 0; i < body.transactions_count; i++) {
        place_transaction(work, &body.transactions[i], &items[i],
                          &work->response.results_by_transaction[i]);
    }
    work->fan.ask_bytes = sizeof(struct ask);
    work->fan.perform = txn_perform;
    work->fan.respond = add_partitions_respond;
    work->fan.allows_copies = true;
    ask_fan_send(&work->fan);
}
