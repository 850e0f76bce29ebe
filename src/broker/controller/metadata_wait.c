/* SPDX-License-Identifier: Apache-2.0
 *
 * metadata_wait.c -- see metadata_wait.h.
 *
 * A broker has applied an index when all its shards have.  Shard 0 calls one after the other, and
 * each call arrives after the records.  A message from any other shard could overtake them.
 */
#include "broker/controller/metadata_wait.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/controller/controller.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_mesh.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_process.h"
#include "wire/await_metadata.h"

struct metadata_waits {
    struct broker_shard *shard;
    struct list waiting; /* struct metadata_wait */
    int64_t last_wait_id;
};

/* A question, from another broker or this one, whether an index is applied here. */
struct metadata_query {
    struct delayed_operation condition;
    struct shard_call call;
    uint32_t shard_id; /* the last one that was called */
    struct metadata_waits *waits;
    struct metadata_wait_message content;
};

static void metadata_waits_new(struct broker_shard *shard)
{
    struct metadata_waits *waits = memory_allocate_zeroed(sizeof *waits);
    waits->shard = shard;
    waits->last_wait_id =
        (int64_t)(io_random(shard->loop) >> 2); /* differs from the numbers of an earlier process */
    list_init(&waits->waiting);
    shard->metadata_waits = waits;
}

static void metadata_waits_free(struct broker_shard *shard)
{
    ensure(list_is_empty(&shard->metadata_waits->waiting));
    memory_free(shard->metadata_waits);
}

static bool send(struct broker_shard *shard, uint32_t to, int64_t wait_id, uint64_t index,
                 bool is_applied)
{
    struct await_metadata_request request;
    await_metadata_request_init(&request);
    request.wait_id = wait_id;
    request.index = (int64_t)index;
    request.is_applied = is_applied;
    return peer_link_notify(shard->links, to, AWAIT_METADATA_TYPE, await_metadata_request_encode,
                            &request);
}

/* ---- Replying ---- */

static void take_reply(struct metadata_waits *waits, uint32_t from, int64_t wait_id)
{
    list_for_each(&waits->waiting, node)
    {
        struct metadata_wait *wait = container_of(node, struct metadata_wait, node);
        for (uint32_t i = 0; wait->wait_id == wait_id && i < wait->awaited_count; i++) {
            if (wait->awaited[i] == from) {
                wait->awaited[i] = wait->awaited[--wait->awaited_count];
            }
        }
    }
    io_loop_again(waits->shard->loop);
}

static void report_applied(const struct metadata_query *query)
{
    struct broker_shard *shard = query->waits->shard;
    if (query->content.from == shard->broker_id) {
        take_reply(query->waits, shard->broker_id, query->content.wait_id);
    } else {
        /* May get lost: the other broker waits for a limited time. */
        (void)send(shard, query->content.from, query->content.wait_id, query->content.index, true);
    }
}

static void shard_applied(struct shard_call *call)
{
    struct metadata_query *query = container_of(call, struct metadata_query, call);
    if (++query->shard_id < call->origin->broker->shard_count) {
        shard_call_send(call, query->shard_id, shard_call_return);
        return;
    }
    report_applied(query);
    memory_free(query);
}

static bool is_applied(struct delayed_operation *condition)
{
    const struct metadata_query *query = container_of(condition, struct metadata_query, condition);
    const struct broker_shard *shard = query->waits->shard;
    if (shard->broker->is_stopping &&
        !replica_group_is_running(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID)) {
        return true; /* this broker applies nothing more, so no change should wait for it */
    }
    const struct replica_group *group =
        replica_group_find(shard->replicas, CLUSTER_CONTROLLER_GROUP_ID);
    if (group == NULL) {
        return false;
    }
    struct replica_group_view view;
    replica_group_view(group, &view);
    return view.applied_index >= query->content.index;
}

static void applied(struct delayed_operation *condition, bool in_time)
{
    struct metadata_query *query = container_of(condition, struct metadata_query, condition);
    if (!in_time) {
        memory_free(query);
        return;
    }
    shard_call_init_internal(&query->call, query->waits->shard, shard_applied);
    shard_applied(&query->call);
}

void metadata_waits_take(struct metadata_waits *waits, const struct metadata_wait_message *message)
{
    struct broker_shard *shard = waits->shard;
    if (message->is_applied) {
        take_reply(waits, message->from, message->wait_id);
        return;
    }
    struct metadata_query *query = memory_allocate_zeroed(sizeof *query);
    query->waits = waits;
    query->content = *message;
    query->condition.holds = is_applied;
    query->condition.done = applied;
    delayed_operation_start(shard, &query->condition, io_now_ns(shard->loop) + METADATA_WAIT_NS);
}

/* ---- Waiting ---- */

static bool is_awaited(const struct metadata_wait *wait, uint32_t broker_id)
{
    const struct broker_shard *shard = wait->waits->shard;
    return broker_is_live(shard, broker_id) ||
           (wait->awaits_cut_off && peer_mesh_is_reached_by_peer(shard, broker_id));
}

static bool have_applied(struct delayed_operation *condition)
{
    struct metadata_wait *wait = container_of(condition, struct metadata_wait, condition);
    uint32_t i = 0;
    while (i < wait->awaited_count) {
        if (is_awaited(wait, wait->awaited[i])) {
            i++;
        } else {
            wait->awaited[i] = wait->awaited[--wait->awaited_count];
        }
    }
    return wait->awaited_count == 0;
}

static void waited(struct delayed_operation *condition, bool in_time)
{
    struct metadata_wait *wait = container_of(condition, struct metadata_wait, condition);
    wait->is_complete = in_time;
    list_remove(&wait->node);
    memory_free(wait->awaited);
    wait->awaited = NULL;
    wait->done(wait);
}

void metadata_wait_begin(struct broker_shard *shard, struct metadata_wait *wait)
{
    struct metadata_waits *waits = shard->metadata_waits;
    struct replica_group_view view;
    require(wait->done != NULL);
    wait->waits = waits;
    wait->wait_id = ++waits->last_wait_id;
    wait->awaited_count = 0;
    wait->awaited = NULL;
    if (controller_view(shard, &view)) {
        wait->awaited = memory_allocate(CLUSTER_BROKERS_MAX * sizeof wait->awaited[0]);
        size_t position = 0;
        const struct cluster_broker *broker;
        while (wait->awaited_count < CLUSTER_BROKERS_MAX &&
               (broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
            uint32_t broker_id = broker->id;
            if (!is_awaited(wait, broker_id)) {
                continue;
            }
            if (broker_id == shard->broker_id) {
                metadata_waits_take(waits,
                                    &(struct metadata_wait_message){.from = broker_id,
                                                                    .wait_id = wait->wait_id,
                                                                    .index = view.commit_index});
                wait->awaited[wait->awaited_count++] = broker_id;
            } else if (send(shard, broker_id, wait->wait_id, view.commit_index, false) ||
                       wait->awaits_cut_off) {
                wait->awaited[wait->awaited_count++] = broker_id;
            }
        }
    }
    list_append(&waits->waiting, &wait->node);
    wait->condition.holds = have_applied;
    wait->condition.done = waited;
    uint64_t deadline_ns = io_now_ns(shard->loop) + METADATA_WAIT_NS;
    if (wait->deadline_ns != 0 && wait->deadline_ns < deadline_ns) {
        deadline_ns = wait->deadline_ns;
    }
    delayed_operation_start(shard, &wait->condition, deadline_ns);
}

const struct shard_service metadata_wait_service = {
    .is_for_shard_0 = true,
    .make = metadata_waits_new,
    .free = metadata_waits_free,
};
