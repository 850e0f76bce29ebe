/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_work.c -- see txn_work.h.
 */
#include "broker/api/txn_work.h"

#include "broker/connection/request.h"
#include "broker/coordinator/coordinator_kind.h"
#include "broker/state/broker_shard.h"

struct txn_work *txn_work_new(struct request *request,
                              void (*respond)(struct txn_work *work, enum wire_error error))
{
    struct txn_work *work = arena_allocate(&request->arena, sizeof *work);
    if (work == NULL) {
        request_drop(request, "the request needs too much memory");
        return NULL;
    }
    work->request = request;
    work->respond = respond;
    work->items[0] = &work->item.head;
    return work;
}

static void send_with_fresh_id(struct producer_id_wait *wait, int64_t producer_id)
{
    struct txn_work *work = container_of(wait, struct txn_work, id_wait);
    if (producer_id < 0) {
        work->respond(work, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
        return;
    }
    work->item.request.has_fresh_id = true;
    work->item.request.fresh_id = producer_id;
    txn_work_send(work);
}

static void txn_work_answered(struct ask *ask)
{
    struct txn_work *work = ask->context;
    if (work->item.request.needs_fresh_id && !work->item.request.has_fresh_id) {
        work->id_wait.done = send_with_fresh_id;
        producer_ids_take(ask->home, &work->id_wait);
    } else {
        work->respond(work, work->item.head.error);
    }
}

void txn_work_send(struct txn_work *work)
{
    struct broker_shard *shard = work->request->shard;
    struct wire_string id = work->item.request.transactional_id;
    enum wire_error error = WIRE_ERROR_INVALID_REQUEST;
    uint64_t group_id =
        id.length > 0 ? coordinator_raft_group(shard, INTERNAL_TOPIC_TRANSACTIONS, id, &error) : 0;
    if (group_id == 0) {
        work->respond(work, error);
        return;
    }
    const struct ask_share share = {replica_shard_of_group(group_id, shard_count(shard->shard)), 1,
                                    work->items};
    work->item.head.group_id = group_id;
    ask_init(&work->ask, &share, shard, txn_perform, txn_work_answered, work);
    ask_send(&work->ask, share.shard_id);
}

int16_t txn_error_code(const struct request *request, enum wire_error error,
                       int16_t fenced_min_version)
{
    bool is_too_new = error == WIRE_ERROR_PRODUCER_FENCED && request->version < fenced_min_version;
    return (int16_t)(is_too_new ? WIRE_ERROR_INVALID_PRODUCER_EPOCH : error);
}
