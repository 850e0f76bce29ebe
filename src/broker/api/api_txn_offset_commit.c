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
#include "broker/coordinator/coordinator_ask.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/coordinator/offsets_topic.h"
#include "broker/partition/partition.h"
#include "broker/partition/verification_queue.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"
#include "wire/txn_offset_commit.h"

#define LOADING_MIN_VERSION 2 /* older clients end at COORDINATOR_LOAD_IN_PROGRESS */
#define ABORTABLE_MIN_VERSION 4
#define SECOND_PROTOCOL_MIN_VERSION 5
#define TOPIC_ID_MIN_VERSION 6
#define MODERN_ERRORS_MIN_VERSION 6 /* GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH */

typedef struct txn_offset_commit_request_txn_offset_commit_request_topic asked_topic;
typedef struct txn_offset_commit_response_txn_offset_commit_response_topic answer_topic;

struct txn_commit_work {
    struct coordinator_ask ask;
    struct request *request;
    struct txn_offset_commit_request body;
    struct txn_offset_commit_response response;
    struct pending_write entrant;
    struct consumer_commit commit; /* an offset for each partition of response without an error */
    enum wire_error error;         /* of all those partitions; NONE: each offset has its own */
};

/* ---- The answer ---- */

/* Returns the nearest error that a client of this version handles. */
static enum wire_error error_for(int16_t version, enum wire_error error)
{
    if (error == WIRE_ERROR_NOT_LEADER_OR_FOLLOWER) {
        return WIRE_ERROR_NOT_COORDINATOR;
    }
    if ((error == WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS && version < LOADING_MIN_VERSION) ||
        (error == WIRE_ERROR_CONCURRENT_TRANSACTIONS && version < SECOND_PROTOCOL_MIN_VERSION)) {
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

static void txn_commit_respond(struct txn_commit_work *work)
{
    int16_t version = work->request->version;
    int32_t next = 0;
    for (int32_t i = 0; i < work->response.topics_count; i++) {
        const answer_topic *topic = &work->response.topics[i];
        for (int32_t k = 0; k < topic->partitions_count; k++) {
            if (topic->partitions[k].error_code == WIRE_ERROR_NONE) {
                enum wire_error error = work->error != WIRE_ERROR_NONE
                                            ? work->error
                                            : work->commit.offsets[next++].error;
                topic->partitions[k].error_code = (int16_t)error_for(version, error);
            }
        }
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256);
    txn_offset_commit_response_encode(&work->response, version, &writer);
    request_respond(work->request, &writer);
}

static void txn_commit_answered(struct coordinator_ask *ask)
{
    coordinator_ask_free(ask);
    txn_commit_respond(ask->context);
}

/* ---- On the coordinator's shard ---- */

static void finish(struct txn_commit_work *work, enum wire_error error)
{
    work->error = error;
    coordinator_ask_return(&work->ask);
}

static void refusal_confirmed(struct coordinator_ask *ask, struct consumer_table *table)
{
    finish(ask->context, table != NULL ? WIRE_ERROR_NONE : WIRE_ERROR_NOT_COORDINATOR);
}

/* A refused member aborts its transaction or ends, and a replaced coordinator may not know it. */
static void txn_commit_done(struct consumer_commit *commit)
{
    struct txn_commit_work *work = commit->context;
    if (commit->is_sender_refused) {
        coordinator_ask_confirm(&work->ask, refusal_confirmed);
    } else {
        finish(work, WIRE_ERROR_NONE);
    }
}

static void entered(struct pending_write *entrant, enum wire_error error)
{
    struct txn_commit_work *work = container_of(entrant, struct txn_commit_work, entrant);
    if (error == WIRE_ERROR_NONE) {
        consumer_commit(coordinator_ask_table(&work->ask), &work->commit);
    } else {
        finish(work, error);
    }
}

static void txn_commit_perform(struct coordinator_ask *ask, struct consumer_table *table)
{
    struct txn_commit_work *work = ask->context;
    if (table != NULL && consumer_table_leads(table)) {
        partition_enter_transaction(partition_find(ask->performing, ask->raft_group_id),
                                    &work->entrant);
    } else {
        finish(work, WIRE_ERROR_NOT_COORDINATOR);
    }
}

/* ---- The request ---- */

/* Answers the partitions that are denied or unknown, and adds the others to the commit. */
static void take_topic(struct txn_commit_work *work, const asked_topic *asked,
                       const answer_topic *answer)
{
    struct request *request = work->request;
    bool names_id = request->version >= TOPIC_ID_MIN_VERSION;
    struct wire_string name =
        names_id ? offsets_topic_name_of(request, &asked->topic_id) : asked->name;
    enum wire_error error = names_id && name.length == 0
                                ? WIRE_ERROR_UNKNOWN_TOPIC_ID
                                : access_check(request, ACCESS_TOPIC, name);
    enum wire_error why_absent = WIRE_ERROR_NONE;
    const struct cluster_topic *topic = topic_place_by_name(request->shard, name, &why_absent);
    for (int32_t i = 0; i < asked->partitions_count; i++) {
        int32_t index = asked->partitions[i].partition_index;
        if (error != WIRE_ERROR_NONE) {
            answer->partitions[i].error_code = (int16_t)error;
        } else if (topic == NULL || topic_place_group(topic, index) == 0) {
            answer->partitions[i].error_code = WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        } else {
            work->commit.offsets[work->commit.offset_count++] = (struct consumer_offset){
                .topic = name,
                .topic_id = asked->topic_id,
                .partition = index,
                .offset = asked->partitions[i].committed_offset,
                .leader_epoch = asked->partitions[i].committed_leader_epoch,
                .metadata = asked->partitions[i].committed_metadata,
            };
        }
    }
}

/* Returns false when the request names too many offsets. */
static bool txn_commit_prepare(struct txn_commit_work *work)
{
    const struct txn_offset_commit_request *body = &work->body;
    struct request *request = work->request;
    size_t count = txn_offset_commit_request_partitions(body);
    if (count > REQUEST_NAMES_MAX || body->topics_count > REQUEST_NAMES_MAX) {
        return false;
    }
    request->arena.limit_bytes +=
        count * (sizeof(struct consumer_offset) + sizeof(*work->response.topics->partitions)) +
        (size_t)body->topics_count * (sizeof(answer_topic) + 32);
    work->entrant = (struct pending_write){
        .transactional_id = body->transactional_id,
        .producer_id = body->producer_id,
        .producer_epoch = body->producer_epoch,
        .adds_partition = request->version >= SECOND_PROTOCOL_MIN_VERSION,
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
        .context = work,
    };
    return work->commit.offsets != NULL &&
           txn_offset_commit_response_init_for(&work->response, body, &request->arena);
}

static enum wire_error check_request(const struct txn_commit_work *work)
{
    const struct request *request = work->request;
    enum wire_error error =
        access_check(request, ACCESS_TRANSACTIONAL_ID, work->body.transactional_id);
    if (error == WIRE_ERROR_NONE) {
        error = access_check(request, ACCESS_GROUP, work->body.group_id);
    }
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (work->body.group_id.length == 0) {
        return WIRE_ERROR_INVALID_GROUP_ID;
    }
    if (work->body.transactional_id.length == 0) {
        return WIRE_ERROR_INVALID_REQUEST;
    }
    /* A producer gets its id only at this level, so a lower one means that the metadata lags. */
    bool is_ready = request->shard->metadata_is_loaded &&
                    cluster_feature_level(request->shard->metadata, CLUSTER_FEATURE_FLOTILLA) >=
                        CLUSTER_LEVEL_TRANSACTIONS;
    return is_ready ? WIRE_ERROR_NONE : WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
}

void api_txn_offset_commit(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct txn_commit_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL || !txn_offset_commit_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->request = request;
    if (!txn_commit_prepare(work)) {
        request_drop(request, "more offsets than a request may name");
        return;
    }
    work->error = check_request(work);
    for (int32_t i = 0; work->error == WIRE_ERROR_NONE && i < work->body.topics_count; i++) {
        take_topic(work, &work->body.topics[i], &work->response.topics[i]);
    }
    uint64_t group = work->commit.offset_count > 0
                         ? coordinator_raft_group(request->shard, INTERNAL_TOPIC_OFFSETS,
                                                  work->body.group_id, &work->error)
                         : 0;
    if (group == 0) {
        txn_commit_respond(work);
        return;
    }
    coordinator_ask_init(&work->ask, request->shard, work, txn_commit_perform, txn_commit_answered);
    coordinator_ask_send(&work->ask, group);
}
