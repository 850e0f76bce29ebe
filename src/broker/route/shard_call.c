/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_call.c -- see shard_call.h.
 */
#include "broker/route/shard_call.h"

#include "base/assert.h"
#include "base/memory.h"
#include "base/task.h"
#include "broker/connection/request.h"
#include "broker/quota/quota.h"
#include "broker/state/broker_shard.h"

#include <string.h>

uint32_t shard_of_raft_group(const struct broker_shard *shard, uint64_t raft_group_id)
{
    require(raft_group_id != 0);
    return replica_shard_of_group(raft_group_id, shard_count(shard->shard));
}

static void post(struct broker_shard *from, uint32_t to_shard_id, struct shard_message *message,
                 void (*deliver)(struct shard *shard, struct shard_message *message))
{
    list_node_init(&message->node);
    message->deliver = deliver;
    shard_post(from->shard, to_shard_id, message);
}

/* ---- Calls ---- */

void shard_call_init_internal(struct shard_call *call, struct broker_shard *origin,
                              shard_call_function returned)
{
    require(returned != NULL);
    *call = (struct shard_call){.origin = origin, .returned = returned};
}

void shard_call_init(struct shard_call *call, const struct request *request,
                     shard_call_function returned)
{
    shard_call_init_internal(call, request->shard, returned);
    call->time = request->quota.time;
}

static void deliver_call(struct shard *shard, struct shard_message *message)
{
    struct shard_call *call = container_of(message, struct shard_call, message);
    struct broker_shard *performing = shard_owner(shard);
    call->shard = performing;
    quota_work_begin(performing, call->time);
    call->perform(call);
    quota_work_end(performing);
}

void shard_call_send(struct shard_call *call, uint32_t to_shard_id, shard_call_function perform)
{
    call->perform = perform;
    if (to_shard_id == broker_shard_id(call->origin)) {
        call->shard = call->origin;
        perform(call);
    } else {
        post(call->origin, to_shard_id, &call->message, deliver_call);
    }
}

static void deliver_return(struct shard *shard, struct shard_message *message)
{
    struct shard_call *call = container_of(message, struct shard_call, message);
    ensure(shard_owner(shard) == call->origin);
    call->returned(call);
}

void shard_call_return(struct shard_call *call)
{
    if (call->shard == call->origin) {
        call->returned(call);
    } else {
        post(call->shard, broker_shard_id(call->origin), &call->message, deliver_return);
    }
}

/* ---- Notifications ---- */

struct notification {
    struct shard_message message;
    void (*handle)(struct broker_shard *shard, const void *data);
    _Alignas(max_align_t) unsigned char data[];
};

static void deliver_notification(struct shard *shard, struct shard_message *message)
{
    struct notification *notification = container_of(message, struct notification, message);
    task_switch((struct task){"message", (uintptr_t)notification->handle});
    notification->handle(shard_owner(shard), notification->data);
    memory_free(notification);
}

void shard_notify(struct broker_shard *from, uint32_t to_shard_id,
                  void (*handle)(struct broker_shard *shard, const void *data), const void *data,
                  size_t data_bytes)
{
    struct notification *notification = memory_allocate(sizeof *notification + data_bytes);
    notification->handle = handle;
    if (data_bytes > 0) {
        memcpy(notification->data, data, data_bytes);
    }
    post(from, to_shard_id, &notification->message, deliver_notification);
}
