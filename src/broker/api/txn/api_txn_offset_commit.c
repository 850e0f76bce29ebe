/* SPDX-License-Identifier: Apache-2.0
 *
 * api_txn_offset_commit.c -- TxnOffsetCommit: stores offsets that count once their transaction
 * commits.
 *
 * The transaction first enters the group's partition of __consumer_offsets, as it would for a
 * produced batch.  Then the group checks the member and proposes the offsets in one step.  So
 * neither a marker nor a rebalance can come between the checks and the batch.
 *
 * Locality: the shard of the request, except for the section that names the coordinator's.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/group/group_request.h"
#include "broker/coordinator/coordinator.h"
#include "broker/fault/request_faults.h"
#include "broker/partition/partition.h"
#include "broker/partition/verification_queue.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "wire/txn_offset_commit.h"

#define LOADING_MIN_VERSION 2 /* older clients end at COORDINATOR_LOAD_IN_PROGRESS */
#define ABORTABLE_MIN_VERSION 4
#define TRANSACTIONS_V2_MIN_VERSION 5
#define TOPIC_ID_MIN_VERSION 6
#define MODERN_ERRORS_MIN_VERSION 6 /* GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH */

typedef struct txn_offset_commit_request_txn_offset_commit_request_topic request_topic;
typedef struct txn_offset_commit_response_txn_offset_commit_response_topic response_topic;

struct txn_commit_work {
    struct coordinator_call call; /* first; an error stands for all offsets of commit */
    struct txn_offset_commit_response response;
    struct pending_write write;
    struct consumer_commit commit; /* an offset for each partition of response without an error */
};

/* ---- The response ---- */

/* Returns the nearest error that a client of this version handles. */
static enum wire_error error_for(int16_t version, enum wire_error error)
{
    if (error == WIRE_ERROR_NOT_LEADER_OR_FOLLOWER) {
        return WIRE_ERROR_NOT_COORDINATOR;
    }
    if ((error == WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS && version < LOADING_MIN_VERSION) ||
        (error == WIRE_ERROR_CONCURRENT_TRANSACTIONS && version < TRANSACTIONS_V2_MIN_VERSION)) {
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    if (error == WIRE_ERROR_TRANSACTION_ABORTABLE && version < ABORTABLE_MIN_VERSION) {
        return WIRE_ERROR_INVALID_TXN_STATE;
    }
    if (error == WIRE_ERROR_STALE_MEMBER_EPOCH && version < MODERN_ERRORS_MIN_VERSION) {
        return WIRE_ERROR_ILLEGAL_GENERATION;
    }
    return error;
}

static void respond(struct coordinator_call *call)
{
    struct txn_commit_work *work = container_of(call, struct txn_commit_work, call);
    int16_t version = call->request->version;
    int32_t next = 0;
    for (int32_t i = 0; i < work->response.topics_count; i++) {
        const response_topic *topic = &work->response.topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].error_code == WIRE_ERROR_NONE) {
                enum wire_error error = call->item.head.error != WIRE_ERROR_NONE
                                            ? call->item.head.error
                                            : work->commit.offsets[next++].error;
                topic->partitions[k].error_code = (int16_t)error_for(version, error);
            }
        }
    }
    txn_offset_commit_respond(call->request, &work->response);
}

/* ---- On the coordinator's shard ---- */

/* A refused member aborts its transaction or ends, and a replaced coordinator may not know it. */
static void txn_commit_done(struct consumer_commit *commit)
{
    if (commit->is_sender_refused) {
        coordinator_item_done_if_confirmed(commit->context, WIRE_ERROR_NONE);
    } else {
        coordinator_item_done(commit->context, WIRE_ERROR_NONE);
    }
}

static void entered(struct pending_write *write, enum wire_error error)
{
    struct txn_commit_work *work = container_of(write, struct txn_commit_work, write);
    struct coordinator *coordinator = coordinator_of_item(&work->call.item);
    if (error == WIRE_ERROR_NONE && coordinator != NULL) {
        consumer_commit(coordinator_enter(coordinator), &work->commit);
        coordinator_leave(coordinator);
    } else {
        coordinator_item_done(&work->call.item,
                              error != WIRE_ERROR_NONE ? error : WIRE_ERROR_NOT_COORDINATOR);
    }
}

static void perform(struct coordinator_item *item, void *table)
{
    struct txn_commit_work *work = container_of(item, struct txn_commit_work, call.item);
    if (consumer_table_leads(table)) {
        partition_enter_transaction(
            partition_find(scatter_item_shard(&item->head), item->head.raft_group_id),
            &work->write);
    } else {
        coordinator_item_done(item, WIRE_ERROR_NOT_COORDINATOR);
    }
}

/* ---- The request ---- */

/* Refuses the partitions that are denied or unknown, and adds the others to the commit. */
static void take_topic(struct txn_commit_work *work, const request_topic *named,
                       const response_topic *result)
{
    struct request *request = work->call.request;
    bool names_id = request->version >= TOPIC_ID_MIN_VERSION;
    struct wire_string name =
        names_id ? offsets_topic_name(request, &named->topic_id) : named->name;
    enum wire_error error = names_id && name.length == 0
                                ? WIRE_ERROR_UNKNOWN_TOPIC_ID
                                : access_check(request, ACCESS_TOPIC, name);
    enum wire_error why_absent = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_name(request->shard, name, &why_absent);
    for (int32_t i = 0; i < named->partitions_count; i++) {
        int32_t index = named->partitions[i].partition_index;
        enum wire_error refusal =
            error != WIRE_ERROR_NONE ? error : fault_check_partition(request, name, index);
        if (refusal != WIRE_ERROR_NONE) {
            result->partitions[i].error_code = (int16_t)refusal;
        } else if (topic == NULL || topic_place_group(topic, index) == 0) {
            result->partitions[i].error_code = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        } else {
            work->commit.offsets[work->commit.offset_count++] = (struct consumer_offset){
                .topic = name,
                .topic_id = named->topic_id,
                .partition = index,
                .offset = named->partitions[i].committed_offset,
                .leader_epoch = named->partitions[i].committed_leader_epoch,
                .metadata = named->partitions[i].committed_metadata,
            };
        }
    }
}

/* Returns false when the arena is exhausted. */
static bool txn_commit_prepare(struct txn_commit_work *work)
{
    const struct txn_offset_commit_request *body = work->call.body;
    struct request *request = work->call.request;
    size_t count = txn_offset_commit_request_partitions(body);
    work->write = (struct pending_write){
        .transactional_id = body->transactional_id,
        .producer_id = body->producer_id,
        .producer_epoch = body->producer_epoch,
        .adds_partition = request->version >= TRANSACTIONS_V2_MIN_VERSION,
        .done = entered,
    };
    work->commit = (struct consumer_commit){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .instance_id = body->group_instance_id,
        .generation = body->generation_id_or_member_epoch,
        .knows_missing_groups = request->version >= MODERN_ERRORS_MIN_VERSION,
        .offsets = arena_allocate_array(&request->arena, count, sizeof(struct consumer_offset)),
        .is_transactional = true,
        .producer_id = body->producer_id,
        .producer_epoch = body->producer_epoch,
        .done = txn_commit_done,
        .context = &work->call.item,
    };
    return work->commit.offsets != NULL &&
           txn_offset_commit_response_init_for(&work->response, body, &request->arena);
}

static enum wire_error check_request(const struct request *request,
                                     const struct txn_offset_commit_request *body)
{
    enum wire_error error = access_check(request, ACCESS_TRANSACTIONAL_ID, body->transactional_id);
    if (error == WIRE_ERROR_NONE) {
        error = access_check(request, ACCESS_GROUP, body->group_id);
    }
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (body->group_id.length == 0) {
        return WIRE_ERROR_INVALID_GROUP_ID;
    }
    if (body->transactional_id.length == 0) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    return request->shard->metadata_is_loaded ? WIRE_ERROR_NONE
                                              : WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

void api_txn_offset_commit(struct request *request, struct txn_offset_commit_request *body)
{
    static const struct coordinator_operation operation = {GROUP_OPERATION, .perform = perform};
    struct txn_commit_work *work = coordinator_call_new(request, body, sizeof *work);
    if (work == NULL) {
        return;
    }
    if (!txn_commit_prepare(work)) {
        request_drop_over_budget(request);
        return;
    }
    enum wire_error error = check_request(request, body);
    for (int32_t i = 0; error == WIRE_ERROR_NONE && i < body->topics_count; i++) {
        take_topic(work, &body->topics[i], &work->response.topics[i]);
    }
    work->call.item.head.error = error;
    if (work->commit.offset_count > 0) {
        coordinator_call_send(&work->call, &operation, body->group_id, respond);
    } else {
        respond(&work->call);
    }
}
