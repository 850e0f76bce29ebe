/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_message.c -- see txn_message.h.
 */
#include "broker/coordinator/txn_message.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/coordinator/txn_coordinator.h"
#include "broker/partition/partition_markers.h"
#include "broker/route/leader_call.h"
#include "broker/state/broker_shard.h"
#include "wire/tell_transactions.h"

#include <string.h>

/* A message on its way to one shard. */
struct forwarded {
    uint32_t from_broker_id;
    struct buf_slice body;
};

/* Each call is a part of its own, so that a partition without a majority delays no other. */
struct served {
    struct scatter_part part;
    uint32_t from_broker_id;
    int64_t call_id;
};

struct served_marker {
    struct served served; /* first */
    struct marker_item item;
};

struct served_verification {
    struct served served; /* first */
    struct txn_item txn;
    struct txn_partition partition;
    char names[]; /* the transactional id and the topic */
};

/* ---- One call ---- */

static void respond(struct shard_call *call)
{
    struct served *served = container_of(call, struct served, part.call);
    leader_calls_respond(call->origin, served->from_broker_id, served->call_id,
                         served->part.first->error);
    memory_free(served);
}

static void serve_marker(struct broker_shard *shard, uint32_t from_broker_id,
                         const struct tell_transactions_request_marker *call)
{
    struct served_marker *work = memory_allocate_zeroed(sizeof *work);
    work->served = (struct served){.from_broker_id = from_broker_id, .call_id = call->call_id};
    work->item.head.raft_group_id = (uint64_t)call->raft_group_id;
    work->item.transaction_version = call->transaction_version;
    work->item.marker = (struct wire_marker){.producer_id = call->producer_id,
                                             .producer_epoch = call->producer_epoch,
                                             .is_commit = call->commits,
                                             .coordinator_epoch = call->coordinator_epoch,
                                             .serial = call->serial};
    scatter_send_item(&work->served.part, shard, &marker_scatter_type, &work->item.head, respond);
}

static void respond_to_verification(struct shard_call *call)
{
    struct served_verification *work =
        container_of(call, struct served_verification, served.part.call);
    if (work->txn.call.item.head.error == WIRE_ERROR_NONE && work->partition.is_missing) {
        work->txn.call.item.head.error = WIRE_ERROR_TRANSACTION_ABORTABLE;
    }
    respond(call);
}

static void serve_verification(struct broker_shard *shard, uint32_t from_broker_id,
                               const struct tell_transactions_request_verification *call)
{
    size_t id_bytes = (size_t)call->transactional_id.length;
    struct served_verification *work =
        memory_allocate_zeroed(sizeof *work + id_bytes + (size_t)call->topic.length);
    memcpy(work->names, call->transactional_id.data, id_bytes);
    memcpy(work->names + id_bytes, call->topic.data, (size_t)call->topic.length);
    work->served = (struct served){.from_broker_id = from_broker_id, .call_id = call->call_id};
    work->partition = (struct txn_partition){.topic = {work->names + id_bytes, call->topic.length},
                                             .index = call->partition,
                                             .raft_group_id = call->partition_group_id};
    work->txn.call.item.head.raft_group_id = (uint64_t)call->raft_group_id;
    work->txn.request = (struct txn_request){
        .kind = call->adds ? TXN_ADD : TXN_VERIFY,
        .transactional_id = {work->names, call->transactional_id.length},
        .producer = {call->producer_id, call->producer_epoch},
        .is_transactions_v2 = call->adds,
        .partitions = &work->partition,
        .partition_count = 1,
    };
    scatter_send_item(&work->served.part, shard, &txn_operation.scatter, &work->txn.call.item.head,
                      respond_to_verification);
}

/* ---- One message ---- */

/* Makes the arena, which the caller frees. */
static bool read_message(struct tell_transactions_request *message, struct buf_slice body,
                         struct arena *arena)
{
    struct wire_cursor cursor;
    arena_init(arena, 4 * body.length_bytes + 256);
    wire_cursor_init(&cursor, body.data, body.length_bytes, arena);
    bool is_valid = tell_transactions_request_decode(message, TXN_MESSAGE_VERSION, &cursor) &&
                    wire_expect_end(&cursor);
    for (int32_t i = 0; is_valid && i < message->verifications_count; i++) {
        const struct tell_transactions_request_verification *call = &message->verifications[i];
        is_valid = call->raft_group_id > 0 && call->partition >= 0 &&
                   call->partition_group_id > 0 &&
                   cluster_topic_name_error(call->topic.data, (size_t)call->topic.length) == NULL;
    }
    for (int32_t i = 0; is_valid && i < message->markers_count; i++) {
        const struct tell_transactions_request_marker *call = &message->markers[i];
        is_valid = call->raft_group_id > 0 && call->producer_id >= 0 && call->producer_epoch >= 0 &&
                   call->coordinator_epoch >= 0 && call->serial > 0;
    }
    return is_valid;
}

/* Serves the part of this shard.  Returns a bit for each shard that the message concerns. */
static uint64_t serve_own_part(struct broker_shard *shard, uint32_t from_broker_id,
                               const struct tell_transactions_request *message)
{
    if (shard->is_closing) {
        return 0;
    }
    uint32_t here = broker_shard_id(shard);
    uint32_t count = shard_count(shard->shard);
    uint64_t concerned = 0;
    for (int32_t i = 0; i < message->replies_count; i++) {
        const struct tell_transactions_request_reply *response = &message->replies[i];
        uint32_t to = leader_call_shard_id(response->call_id);
        concerned |= 1ULL << to;
        if (to == here) {
            leader_calls_take_response(shard, response->call_id,
                                       (enum wire_error)response->error_code);
        }
    }
    for (int32_t i = 0; i < message->markers_count; i++) {
        uint32_t to = replica_shard_of_group((uint64_t)message->markers[i].raft_group_id, count);
        concerned |= 1ULL << to;
        if (to == here) {
            serve_marker(shard, from_broker_id, &message->markers[i]);
        }
    }
    for (int32_t i = 0; i < message->verifications_count; i++) {
        uint32_t to =
            replica_shard_of_group((uint64_t)message->verifications[i].raft_group_id, count);
        concerned |= 1ULL << to;
        if (to == here) {
            serve_verification(shard, from_broker_id, &message->verifications[i]);
        }
    }
    return concerned;
}

static void serve_forwarded(struct broker_shard *shard, const void *data)
{
    const struct forwarded *forwarded = data;
    struct tell_transactions_request message;
    struct arena arena;
    bool is_valid = read_message(&message, forwarded->body, &arena);
    ensure(is_valid);
    (void)serve_own_part(shard, forwarded->from_broker_id, &message);
    arena_free(&arena);
    buf_release(forwarded->body.buf);
}

bool txn_message_serve(struct broker_shard *shard, uint32_t from_broker_id, struct buf_slice body)
{
    struct tell_transactions_request message;
    struct arena arena;
    bool is_valid = read_message(&message, body, &arena);
    uint64_t concerned = is_valid ? serve_own_part(shard, from_broker_id, &message) : 0;
    arena_free(&arena);
    for (uint32_t to = 0; to < shard_count(shard->shard); to++) {
        if (to != broker_shard_id(shard) && (concerned >> to & 1) != 0) {
            const struct forwarded forwarded = {from_broker_id, body};
            buf_reference(body.buf);
            shard_notify(shard, to, serve_forwarded, &forwarded, sizeof forwarded);
        }
    }
    return is_valid;
}
