/* SPDX-License-Identifier: Apache-2.0
 *
 * share_message.h -- TellShares, the message that carries calls to leaders (route/leader_call.h)
 * about the state of a share-partition.
 *
 * TellTransactions carries the answers that are an error code alone.
 *
 * Locality: any shard.  api_tell_shares.c passes a message on to the shard that it concerns.
 */
#ifndef BROKER_SHARE_SHARE_MESSAGE_H
#define BROKER_SHARE_SHARE_MESSAGE_H

#include "base/buf.h"
#include "broker/route/leader_call.h"
#include "wire/tell_shares.h"

enum share_message_kind {
    SHARE_MESSAGE_STORE,   /* to the leader in __share_group_state; enum share_store_action */
    SHARE_MESSAGE_ORDER,   /* to the leader of the partition; enum share_offset_action */
    SHARE_MESSAGE_ANSWER,  /* to the caller */
    SHARE_MESSAGE_MEMBERS, /* to the group's coordinator, which answers with share_member_of() of
                              each */
};

struct share_message {
    struct tell_shares_request body;
    uint32_t from_broker_id;
    struct buf *frame; /* holds the bytes of the body until the receiver returns */
};

/* A call whose answer may have content. */
struct share_call {
    struct leader_call call;
    /* May end the call.  Until then the call is repeated. */
    void (*answered)(struct share_call *call, const struct tell_shares_request *answer);
};

/* The function responded of every share_call, by which an answer recognizes such a call. */
void share_call_responded(struct leader_call *call, enum wire_error error);
void share_call_take_answer(struct broker_shard *shard, const struct tell_shares_request *answer);
/* Takes a SHARE_MESSAGE_ORDER, on the shard of its partition. */
void share_orders_take(struct broker_shard *shard, const struct share_message *message);

/* Returns the number by which locks name a member; the same on every broker, and not 0. */
uint64_t share_member_of(struct wire_string member_id);
void share_members_add(struct wire_writer *members, struct wire_string member_id);

bool share_message_is_valid(const struct tell_shares_request *body);
/* The message may get lost.  A message to this broker skips the network. */
void share_message_send(struct broker_shard *shard, uint32_t broker_id,
                        const struct tell_shares_request *body);

#endif
