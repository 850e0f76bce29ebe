/* SPDX-License-Identifier: Apache-2.0
 *
 * api_add_offsets_to_txn.c -- AddOffsetsToTxn: adds a consumer group's partition of
 * __consumer_offsets to a transaction of the first protocol.
 *
 * Producers send this before they look for the group's coordinator, so it may create the topic.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/api/topic_creation.h"
#include "broker/api/txn_work.h"
#include "broker/route/topic_place.h"
#include "cluster/internal_topic.h"
#include "wire/add_offsets_to_txn.h"

#define FENCED_MIN_VERSION 2

struct add_offsets_work {
    struct txn_work *txn;
    struct add_offsets_to_txn_request body;
    struct txn_partition partition;
    struct topic_creation creation;
    enum wire_error topic_error;
};

static void add_offsets_respond(struct txn_work *txn, enum wire_error error)
{
    struct request *request = txn->request;
    struct add_offsets_to_txn_response response;
    add_offsets_to_txn_response_init(&response);
    response.error_code = txn_error_code(request, error, FENCED_MIN_VERSION);
    struct wire_writer writer;
    wire_writer_init(&writer, 16);
    add_offsets_to_txn_response_encode(&response, request->version, &writer);
    request_respond(request, &writer);
}

static void add_group_partition(struct add_offsets_work *work)
{
    enum wire_error error = WIRE_ERROR_NONE;
    struct txn_partition *partition = &work->partition;
    const struct cluster_topic *topic =
        topic_place_by_name(work->txn->request->shard, partition->topic, &error);
    if (topic == NULL) {
        add_offsets_respond(work->txn, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    partition->index =
        internal_topic_partition_of(work->body.group_id, (int32_t)topic->partition_count);
    partition->group_id = (int64_t)topic_place_group(topic, partition->index);
    work->txn->item.request = (struct txn_request){
        .kind = TXN_ADD,
        .transactional_id = work->body.transactional_id,
        .producer = {work->body.producer_id, work->body.producer_epoch},
        .partitions = partition,
        .partition_count = 1,
    };
    txn_work_send(work->txn);
}

static void offsets_topic_created(struct topic_creation *creation)
{
    add_group_partition(creation->context);
}

void api_add_offsets_to_txn(struct request *request)
{
    struct wire_cursor cursor = request_cursor(request);
    struct add_offsets_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL ||
        !add_offsets_to_txn_request_decode(&work->body, request->version, &cursor) ||
        !request_body_ends(request, &cursor)) {
        request_malformed(request, &cursor);
        return;
    }
    work->txn = txn_work_new(request, add_offsets_respond);
    if (work->txn == NULL) {
        return;
    }
    enum wire_error error =
        access_check(request, ACCESS_TRANSACTIONAL_ID, work->body.transactional_id);
    if (error == WIRE_ERROR_NONE) {
        error = access_check(request, ACCESS_GROUP, work->body.group_id);
    }
    if (error != WIRE_ERROR_NONE) {
        add_offsets_respond(work->txn, error);
        return;
    }
    work->partition.topic = internal_topics[INTERNAL_TOPIC_OFFSETS].name;
    (void)topic_place_by_name(request->shard, work->partition.topic, &error);
    if (error != WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION) {
        add_group_partition(work);
        return;
    }
    work->creation = (struct topic_creation){.shard = request->shard,
                                             .arena = &request->arena,
                                             .names = &work->partition.topic,
                                             .errors = &work->topic_error,
                                             .count = 1,
                                             .done = offsets_topic_created,
                                             .context = work};
    topic_creation_start(&work->creation);
}
