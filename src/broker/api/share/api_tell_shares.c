/* SPDX-License-Identifier: Apache-2.0
 *
 * api_tell_shares.c -- TellShares (1023): a call about the state of a share-partition, or its
 * answer (share/share_message.h).  Has no response.
 *
 * Locality: the shard of the link.
 */
#include "broker/api/api.h"
#include "broker/coordinator/share_coordinator.h"
#include "broker/coordinator/share_host.h"
#include "broker/route/shard_call.h"
#include "broker/share/share_message.h"
#include "broker/state/broker_shard.h"

/* Releases the message's reference to its frame. */
static void receive(struct broker_shard *shard, const void *data)
{
    const struct share_message *message = data;
    if (shard->is_closing) {
        /* the caller asks the next leader */
    } else if (message->body.kind == SHARE_MESSAGE_STORE) {
        share_coordinator_store(shard, message);
    } else if (message->body.kind == SHARE_MESSAGE_ORDER) {
        share_orders_take(shard, message);
    } else if (message->body.kind == SHARE_MESSAGE_MEMBERS) {
        share_host_list_members(shard, message);
    } else {
        share_call_take_answer(shard, &message->body);
    }
    buf_release(message->frame);
}

/* An answer waits for the mailbox even on its own shard, so no caller goes on inside its callee. */
static void pass_on(struct broker_shard *shard, const struct share_message *message)
{
    bool is_answer = message->body.kind == SHARE_MESSAGE_ANSWER;
    uint32_t to = is_answer ? leader_call_shard_id(message->body.call_id)
                            : shard_of_raft_group(shard, (uint64_t)message->body.raft_group_id);
    if (shard->is_closing || to >= shard_count(shard->shard)) {
        return;
    }
    buf_reference(message->frame);
    if (to == broker_shard_id(shard) && !is_answer) {
        receive(shard, message);
    } else {
        shard_notify(shard, to, receive, message, sizeof *message);
    }
}

void api_tell_shares(struct request *request)
{
    struct share_message message = {.from_broker_id = request->peer_broker_id,
                                    .frame = request->frame};
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, request->body, request->body_length, NULL);
    if (!tell_shares_request_decode(&message.body, request->version, &cursor) ||
        !wire_expect_end(&cursor) || !share_message_is_valid(&message.body)) {
        request_drop_malformed(request, "a call about a share-partition is invalid");
        return;
    }
    pass_on(request->shard, &message);
    request_end(request);
}
