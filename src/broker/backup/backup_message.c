/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_message.c -- see backup_message.h.
 */
#include "broker/backup/backup_message.h"

#include "broker/backup/backup_pins.h"
#include "broker/backup/backup_round.h"
#include "broker/call/peer_notify.h"
#include "broker/route/shard_call.h"
#include "broker/state/broker_shard.h"

#define VERSION 0 /* version 1 has the same fields */

struct message {
    struct tell_backup_request body;
    uint32_t from_broker_id;
    struct buf *frame; /* a reference */
};

static void receive(struct broker_shard *shard, const void *data)
{
    const struct message *message = data;
    if (shard->is_closing) {
        /* the caller asks the next leader */
    } else if (message->body.kind == BACKUP_ANSWER) {
        backup_round_take_answer(shard, &message->body);
    } else {
        backup_pins_serve(shard, message->from_broker_id, &message->body);
    }
    buf_release(message->frame);
}

bool backup_message_serve(struct broker_shard *shard, uint32_t from_broker_id,
                          struct buf_slice body)
{
    struct message message = {.from_broker_id = from_broker_id, .frame = body.buf};
    const struct tell_backup_request *call = &message.body;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, body.data, body.length_bytes, NULL);
    if (!tell_backup_request_decode(&message.body, VERSION, &cursor) || !wire_expect_end(&cursor) ||
        call->kind < 0 || call->kind > BACKUP_PROVE || call->raft_group_id < 0 ||
        call->start_offset < 0 || call->end_offset < 0 ||
        (call->kind == BACKUP_ANSWER && call->start_offset > call->end_offset)) {
        return false;
    }
    bool is_for_leader = call->kind != BACKUP_RENEW && call->kind != BACKUP_ANSWER;
    uint32_t owner = is_for_leader ? shard_of_raft_group(shard, (uint64_t)call->raft_group_id) : 0;
    for (uint32_t i = 0; !shard->is_closing && i < shard_count(shard->shard); i++) {
        if (i == owner || call->kind == BACKUP_RENEW) {
            buf_reference(body.buf);
            shard_notify(shard, i, receive, &message, sizeof message);
        }
    }
    return true;
}

void backup_message_send(struct broker_shard *shard, uint32_t broker_id,
                         const struct tell_backup_request *body)
{
    peer_notify(shard, broker_id, TELL_BACKUP_TYPE, VERSION, tell_backup_request_encode, body);
}
