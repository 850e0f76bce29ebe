/* SPDX-License-Identifier: Apache-2.0
 *
 * share_message.c -- see share_message.h.
 */
#include "broker/share/share_message.h"

#include "broker/call/peer_notify.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"
#include "cluster/feature.h"

#define LOCKS_VERSION 1
#define PARKING_VERSION 2

void share_call_responded(struct leader_call *call, enum wire_error error)
{
    struct share_call *own = container_of(call, struct share_call, call);
    own->answered(own, &(struct tell_shares_request){.error_code = (int16_t)error});
}

void share_call_take_answer(struct broker_shard *shard, const struct tell_shares_request *answer)
{
    struct leader_call *call = leader_calls_pause(shard, answer->call_id);
    if (call != NULL && call->type->responded == share_call_responded) {
        struct share_call *own = container_of(call, struct share_call, call);
        own->answered(own, answer);
    }
}

bool share_message_is_valid(const struct tell_shares_request *body)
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

static int16_t version_for(struct broker_shard *shard, uint32_t broker_id)
{
    int16_t level = cluster_feature_level(shard->metadata, CLUSTER_FEATURE_FLOTILLA);
    bool knows_parking = level >= CLUSTER_LEVEL_SAFE_DEFAULTS || broker_id == shard->broker_id;
    return knows_parking ? PARKING_VERSION : LOCKS_VERSION;
}

void share_message_send(struct broker_shard *shard, uint32_t broker_id,
                        const struct tell_shares_request *body)
{
    int16_t version = version_for(shard, broker_id);
    peer_notify(shard, broker_id, TELL_SHARES_TYPE, version, tell_shares_request_encode, body);
}
