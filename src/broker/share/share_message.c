/* SPDX-License-Identifier: Apache-2.0
 *
 * share_message.c -- see share_message.h.
 */
#include "broker/share/share_message.h"

#include "base/assert.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_profile.h"
#include "broker/route/shard_call.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"

#define LOCKS_VERSION 1
#define PARKING_VERSION 2

void share_call_responded(struct leader_call *call, enum wire_error error)
{
    struct share_call *own = container_of(call, struct share_call, call);
    own->answered(own, &(struct tell_shares_request){.error_code = (int16_t)error});
}

static void take_answer(struct broker_shard *shard, const struct tell_shares_request *answer)
{
    struct leader_call *call = leader_calls_pause(shard, answer->call_id);
    if (call != NULL && call->type->responded == share_call_responded) {
        struct share_call *own = container_of(call, struct share_call, call);
        own->answered(own, answer);
    }
}

/* Releases the message's reference to its frame. */
static void receive(struct broker_shard *shard, const void *data)
{
    const struct share_message *message = data;
    if (shard->is_closing) {
        /* the caller asks the next leader */
    } else if (message->body.kind == SHARE_MESSAGE_STORE) {
        shard->hooks->store_share_state(shard, message);
    } else if (message->body.kind == SHARE_MESSAGE_ORDER) {
        share_orders_take(shard, message);
    } else if (message->body.kind == SHARE_MESSAGE_MEMBERS) {
        shard->hooks->list_share_members(shard, message);
    } else {
        take_answer(shard, &message->body);
    }
    buf_release(message->frame);
}

static bool is_valid(const struct tell_shares_request *body)
{
    switch (body->kind) {
    case SHARE_MESSAGE_STORE:
        return body->raft_group_id > 0 && body->action >= 0 && body->action <= SHARE_STORE_DELETE;
    case SHARE_MESSAGE_ORDER:
        return body->raft_group_id > 0 && body->action >= 0 &&
               body->action <= SHARE_OFFSET_UNPARK && body->group_id.length > 0 &&
               body->start_offset >= 0;
    case SHARE_MESSAGE_MEMBERS:
        return body->raft_group_id > 0 && body->group_id.length > 0;
    default:
        return body->kind == SHARE_MESSAGE_ANSWER;
    }
}

/* An answer waits for the mailbox even on its own shard, so no caller goes on inside its callee. */
bool share_message_serve(struct broker_shard *shard, uint32_t from_broker_id, int16_t version,
                         struct buf_slice body)
{
    struct share_message message = {.from_broker_id = from_broker_id, .frame = body.buf};
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, body.data, body.length_bytes, NULL);
    if (!tell_shares_request_decode(&message.body, version, &cursor) || !wire_expect_end(&cursor) ||
        !is_valid(&message.body)) {
        return false;
    }
    bool is_answer = message.body.kind == SHARE_MESSAGE_ANSWER;
    uint32_t to = is_answer ? leader_call_shard_id(message.body.call_id)
                            : shard_of_raft_group(shard, (uint64_t)message.body.raft_group_id);
    if (shard->is_closing || to >= shard_count(shard->shard)) {
        return true;
    }
    buf_reference(body.buf);
    if (to == broker_shard_id(shard) && !is_answer) {
        receive(shard, &message);
    } else {
        shard_notify(shard, to, receive, &message, sizeof message);
    }
    return true;
}

/* A shard without a link of its own has no profile, and sends through shard 0. */
static int16_t version_for(struct broker_shard *shard, uint32_t broker_id)
{
    int16_t level = cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA);
    if (level >= CLUSTER_LEVEL_SAFE_DEFAULTS) {
        return PARKING_VERSION;
    }
    const struct peer_profile *profile = peer_link_profile(shard->links, broker_id);
    bool is_served =
        level >= CLUSTER_LEVEL_SHARE_LOCKS ||
        (profile != NULL && peer_profile_serves(profile, TELL_SHARES_TYPE, LOCKS_VERSION));
    return is_served ? LOCKS_VERSION : 0;
}

static void send_to_peer(struct broker_shard *shard, uint32_t broker_id,
                         const struct tell_shares_request *body)
{
    int16_t version = version_for(shard, broker_id);
    struct wire_writer writer;
    peer_request_frame_begin(&writer, TELL_SHARES_TYPE, 0);
    peer_request_frame_set_version(&writer, version);
    tell_shares_request_encode(body, version, &writer);
    (void)peer_link_send_written(shard->links, broker_id, &writer);
}

void share_message_send(struct broker_shard *shard, uint32_t broker_id,
                        const struct tell_shares_request *body)
{
    if (broker_id != shard->broker_id) {
        send_to_peer(shard, broker_id, body);
        return;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 256 + (size_t)body->value.length);
    tell_shares_request_encode(body, TELL_SHARES_VERSION_MAX, &writer);
    struct buf *frame = wire_writer_take(&writer);
    bool is_served =
        share_message_serve(shard, broker_id, TELL_SHARES_VERSION_MAX,
                            (struct buf_slice){frame, frame->data, frame->length_bytes});
    ensure(is_served);
    buf_release(frame);
}
