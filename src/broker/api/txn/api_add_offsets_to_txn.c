/* SPDX-License-Identifier: Apache-2.0
 *
 * api_add_offsets_to_txn.c -- AddOffsetsToTxn: adds a consumer group's partition of
 * __consumer_offsets to a v1 transaction.
 *
 * Producers send this before they look for the group's coordinator, so it may create the topic.
 *
 * Locality: the shard of the request.
 */
#include "broker/access/access.h"
#include "broker/api/api.h"
#include "broker/coordinator/txn_coordinator.h"
#include "broker/remote/topic_creation.h"
#include "broker/route/topic_place.h"
#include "wire/add_offsets_to_txn.h"

#define FENCED_MIN_VERSION 2

struct add_offsets_work {
    struct txn_item txn; /* first */
    struct txn_partition partition;
    struct topic_creation creation;
    enum wire_error topic_error;
};

static void respond(struct coordinator_call *call)
{
    const struct add_offsets_to_txn_response response = {
        .error_code = txn_error_code(call->request, call->item.head.error, FENCED_MIN_VERSION)};
    add_offsets_to_txn_respond(call->request, &response);
}

static void add_group_partition(struct add_offsets_work *work)
{
    const struct add_offsets_to_txn_request *body = work->txn.call.body;
    enum wire_error error = WIRE_ERROR_NONE;
    struct txn_partition *partition = &work->partition;
    const struct cluster_topic *topic =
        topic_place_by_name(work->txn.call.request->shard, partition->topic, &error);
    if (topic == NULL) {
        work->txn.call.item.head.error = WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        respond(&work->txn.call);
        return;
    }
    partition->index = internal_topic_partition_of(body->group_id, (int32_t)topic->partition_count);
    partition->raft_group_id = (int64_t)topic_place_group(topic, partition->index);
    work->txn.request = (struct txn_request){
        .kind = TXN_ADD,
        .transactional_id = body->transactional_id,
        .producer = {body->producer_id, body->producer_epoch},
        .partitions = partition,
        .partition_count = 1,
    };
    txn_item_send(&work->txn, respond);
}

static void offsets_topic_created(struct topic_creation *creation)
{
    add_group_partition(creation->context);
}

void api_add_offsets_to_txn(struct request *request, struct add_offsets_to_txn_request *body)
{
    struct add_offsets_work *work = coordinator_call_new(request, body, sizeof *work);
    if (work == NULL) {
        return;
    }
    enum wire_error error = access_check(request, ACCESS_TRANSACTIONAL_ID, body->transactional_id);
    if (error == WIRE_ERROR_NONE) {
        error = access_check(request, ACCESS_GROUP, body->group_id);
    }
    if (error != WIRE_ERROR_NONE) {
        work->txn.call.item.head.error = error;
        respond(&work->txn.call);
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
