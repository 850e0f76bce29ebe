/* SPDX-License-Identifier: Apache-2.0
 *
 * leader_call.h -- a retried call to the leader of a Raft group, wherever it is.
 *
 * The small calls and the responses of a turn leave as one TellTransactions for each broker, and a
 * large call as a request of its own (call/peer_notify.h).  Either may get lost, so a call is sent
 * again until its owner ends it: after a response, after a change of leader, and after a second of
 * silence.  Every call must therefore be safe to repeat.
 *
 * Locality: one set for each shard.
 */
#ifndef BROKER_ROUTE_LEADER_CALL_H
#define BROKER_ROUTE_LEADER_CALL_H

#include "base/list.h"
#include "broker/state/shard_service.h"
#include "io/loop.h"
#include "io/shard.h"
#include "wire/error.h"

struct leader_call;
struct tell_transactions_request;

/* No function is called from inside leader_call_start(). */
struct leader_call_type {
    /* Called before each attempt, and four times a second at least.  Sets call->raft_group_id; 0
     * means not now.  Returns false when it has ended the call. */
    bool (*route)(struct leader_call *call);
    /* Adds the call to the message, which has room for it. */
    void (*write)(const struct leader_call *call, struct tell_transactions_request *message);
    /* Takes the response to any of the attempts, and may end the call. */
    void (*responded)(struct leader_call *call, enum wire_error error);
    /* Replaces write for a large call, and sends it as a message of its own.  May be NULL. */
    void (*send)(const struct leader_call *call, uint32_t broker_id);
};

/* Embedded in its owner. */
struct leader_call {
    const struct leader_call_type *type;
    struct broker_shard *shard;
    int64_t id;
    uint64_t raft_group_id;
    uint64_t started_ns;
    uint32_t attempts; /* messages so far, with the one that is being written */
    /* Private: */
    struct list_node node;
    struct io_timer timer;
    uint64_t pause_ns;
    uint64_t awaited_until_ns; /* 0: no attempt is under way */
    uint64_t term;             /* of the leader that got the last attempt */
};

extern const struct shard_service leader_call_service;

void leader_call_start(struct broker_shard *shard, struct leader_call *call,
                       const struct leader_call_type *type);
/* Harmless for a call that has ended. */
void leader_call_end(struct leader_call *call);

static inline uint32_t leader_call_shard_id(int64_t call_id)
{
    return (uint32_t)((uint64_t)call_id % SHARDS_MAX);
}

void leader_calls_respond(struct broker_shard *shard, uint32_t broker_id, int64_t call_id,
                          enum wire_error error);
void leader_calls_take_response(struct broker_shard *shard, int64_t call_id, enum wire_error error);
/* Does the same for a response with content, which the caller passes to the call's owner.  Returns
 * NULL when the call has ended. */
struct leader_call *leader_calls_pause(struct broker_shard *shard, int64_t call_id);

#endif
