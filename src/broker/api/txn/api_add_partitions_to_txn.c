/* SPDX-License-Identifier: Apache-2.0
 *
 * api_add_partitions_to_txn.c -- AddPartitionsToTxn: adds all the named partitions to a
 * transaction, or none.
 *
 * Producers of transactions v1 send versions up to 3.  Later versions name several transactions,
 * can also verify, and need the permission of a broker.  Flotilla's brokers do not send them.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/coordinator/txn_coordinator.h"
#include "broker/fault/request_faults.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/topic_place.h"
#include "wire/add_partitions_to_txn.h"

#define FENCED_MIN_VERSION 2
#define BATCH_MIN_VERSION 4

typedef struct add_partitions_to_txn_request_add_partitions_to_txn_transaction request_transaction;
typedef struct add_partitions_to_txn_request_add_partitions_to_txn_topic request_topic;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_result transaction_result;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result topic_result;
typedef struct add_partitions_to_txn_response_add_partitions_to_txn_partition_result
    partition_result;

struct add_work {
    struct scatter scatter; /* an item for each transaction */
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
            bool is_missing =
                item->call.item.head.error == WIRE_ERROR_NONE && partition->is_missing;
            enum wire_error error =
                is_missing ? WIRE_ERROR_TRANSACTION_ABORTABLE : item->call.item.head.error;
            int16_t *code = &topic->results_by_partition[j].partition_error_code;
            if (*code == WIRE_ERROR_NONE) {
                *code = txn_error_code(request, error, FENCED_MIN_VERSION);
            }
        }
    }
}

static void respond(struct scatter *scatter)
{
    struct add_partitions_to_txn_response *response =
        &container_of(scatter, struct add_work, scatter)->response;
    transaction_result *results = response->results_by_transaction;
    const struct txn_item *items = scatter->items;
    for (uint32_t i = 0; i < scatter->count; i++) {
        fill_result(scatter->request, &items[i], &results[i]);
    }
    if (scatter->request->version < BATCH_MIN_VERSION) {
        response->results_by_topic_v3_and_below = results[0].topic_results;
        response->results_by_topic_v3_and_below_count = results[0].topic_results_count;
    }
    add_partitions_to_txn_respond(scatter->request, response);
}

static enum wire_error check_topic_permission(const struct request *request,
                                              struct wire_string name)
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
static bool place_topic(struct add_work *work, const request_topic *named, enum wire_error denial)
{
    const struct request *request = work->scatter.request;
    enum wire_error error =
        denial != WIRE_ERROR_NONE ? denial : check_topic_permission(request, named->name);
    const struct cluster_topic *topic =
        error == WIRE_ERROR_NONE ? topic_place_by_name(request->shard, named->name, &error) : NULL;
    if (error == WIRE_ERROR_LEADER_NOT_AVAILABLE) {
        error = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    bool is_placed = true;
    *work->topics++ = (topic_result){named->name, work->results, named->partitions_count};
    for (int32_t i = 0; i < named->partitions_count; i++) {
        struct scatter_item place = {0};
        topic_place_item(&place, topic, error, named->partitions[i]);
        if (place.error == WIRE_ERROR_NONE) {
            place.error = fault_check_partition(request, named->name, named->partitions[i]);
        }
        *work->results++ = (partition_result){named->partitions[i], (int16_t)place.error};
        *work->partitions++ = (struct txn_partition){.topic = named->name,
                                                     .index = named->partitions[i],
                                                     .raft_group_id = (int64_t)place.raft_group_id};
        is_placed = is_placed && place.error == WIRE_ERROR_NONE;
    }
    return is_placed;
}

static void place_transaction(struct add_work *work, const request_transaction *named,
                              struct txn_item *item, transaction_result *result)
{
    const struct request *request = work->scatter.request;
    bool is_batched = request->version >= BATCH_MIN_VERSION;
    enum wire_error denial =
        is_batched ? WIRE_ERROR_NONE
                   : access_check(request, ACCESS_TRANSACTIONAL_ID, named->transactional_id);
    *result = (transaction_result){named->transactional_id, work->topics, named->topics_count};
    item->request = (struct txn_request){.kind = named->verify_only ? TXN_VERIFY : TXN_ADD,
                                         .transactional_id = named->transactional_id,
                                         .producer = {named->producer_id, named->producer_epoch},
                                         .is_transactions_v2 = is_batched,
                                         .partitions = work->partitions};
    bool is_placed = denial == WIRE_ERROR_NONE;
    for (int32_t i = 0; i < named->topics_count; i++) {
        is_placed = place_topic(work, &named->topics[i], denial) && is_placed;
    }
    item->request.partition_count = (uint32_t)(work->partitions - item->request.partitions);
    if (is_placed) {
        item->call.item.head.raft_group_id =
            coordinator_raft_group(request->shard, INTERNAL_TOPIC_TRANSACTIONS,
                                   named->transactional_id, &item->call.item.head.error);
    } else {
        item->call.item.head.error = WIRE_ERROR_OPERATION_NOT_ATTEMPTED;
    }
}

/* Returns false when the request is dropped. */
static bool allocate_arrays(struct add_work *work, const request_transaction *transactions)
{
    struct arena *arena = &work->scatter.request->arena;
    size_t topics = 0;
    size_t partitions = 0;
    for (uint32_t i = 0; i < work->scatter.count; i++) {
        for (int32_t j = 0; j < transactions[i].topics_count; j++, topics++) {
            partitions += (size_t)transactions[i].topics[j].partitions_count;
        }
    }
    work->topics = arena_allocate_array(arena, topics, sizeof(topic_result));
    work->results = arena_allocate_array(arena, partitions, sizeof(partition_result));
    work->partitions = arena_allocate_array(arena, partitions, sizeof(struct txn_partition));
    work->response.results_by_transaction =
        arena_allocate_array(arena, work->scatter.count, sizeof(transaction_result));
    work->response.results_by_transaction_count = (int32_t)work->scatter.count;
    if (work->topics == NULL || work->results == NULL || work->partitions == NULL ||
        work->response.results_by_transaction == NULL) {
        request_drop_over_budget(work->scatter.request);
        return false;
    }
    return true;
}

void api_add_partitions_to_txn(struct request *request, struct add_partitions_to_txn_request *body)
{
    const request_transaction single = {.transactional_id = body->v3_and_below_transactional_id,
                                        .producer_id = body->v3_and_below_producer_id,
                                        .producer_epoch = body->v3_and_below_producer_epoch,
                                        .topics = body->v3_and_below_topics,
                                        .topics_count = body->v3_and_below_topics_count};
    bool is_batched = request->version >= BATCH_MIN_VERSION;
    const request_transaction *transactions = is_batched ? body->transactions : &single;
    uint32_t count = is_batched ? (uint32_t)body->transactions_count : 1;
    enum wire_error denial = is_batched ? access_check_cluster(request) : WIRE_ERROR_NONE;
    if (denial != WIRE_ERROR_NONE) {
        const struct add_partitions_to_txn_response response = {.error_code = (int16_t)denial};
        add_partitions_to_txn_respond(request, &response);
        return;
    }
    struct add_work *work = request_allocate(request, 1, sizeof *work);
    struct txn_item *items =
        work != NULL ? scatter_init(&work->scatter, request, count, sizeof *items) : NULL;
    if (items == NULL || !allocate_arrays(work, transactions)) {
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        place_transaction(work, &transactions[i], &items[i],
                          &work->response.results_by_transaction[i]);
    }
    scatter_send(&work->scatter, &txn_operation.scatter, respond);
}
