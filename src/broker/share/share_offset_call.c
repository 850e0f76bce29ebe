/* SPDX-License-Identifier: Apache-2.0
 *
 * share_offset_call.c -- see share_offset_call.h.
 *
 * A reset or a deletion names the state epoch that it replaces, so a late copy of its message
 * changes nothing.  The caller learns this epoch from the refusal of its first message.  An added
 * partition gets a reset for the epoch 0, which means no state.
 */
#include "broker/share/share_offset_call.h"

#include "base/assert.h"
#include "broker/state/broker_shard.h"

#define WAIT_NS (7500 * NS_PER_MS)

static struct share_offset_call *own_of(const struct leader_call *call)
{
    return container_of(call, struct share_offset_call, call.call);
}

static void finish(struct share_offset_call *call, enum wire_error error)
{
    share_offset_call_cancel(call);
    call->done(call, error);
}

static bool route(struct leader_call *head)
{
    struct share_offset_call *call = own_of(head);
    struct broker_shard *shard = head->shard;
    if (cluster_group_is_deleted(shard->metadata, call->raft_group_id)) {
        finish(call, WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        return false;
    }
    if (io_now_ns(shard->loop) >= call->deadline_ns || shard->is_closing) {
        finish(call, WIRE_ERROR_COORDINATOR_NOT_AVAILABLE);
        return false;
    }
    head->raft_group_id = call->raft_group_id;
    return true;
}

static void send_order(const struct leader_call *head, uint32_t broker_id)
{
    const struct share_offset_call *call = own_of(head);
    const struct tell_shares_request order = {
        .kind = SHARE_MESSAGE_ORDER,
        .action = (int8_t)(call->is_added ? SHARE_OFFSET_RESET : call->action),
        .call_id = head->id,
        .raft_group_id = (int64_t)call->raft_group_id,
        .value = call->state,
        .group_id = call->group_id,
        .state_epoch = call->state_epoch,
        .start_offset = call->action == SHARE_OFFSET_RESET ? call->start_offset : 0,
        .member = (int64_t)call->member,
        .with_state = call->state_arena != NULL,
        .is_added = call->is_added,
        .unpark_count = call->unpark_count,
        .unpark_id = call->unpark_id,
    };
    share_message_send(head->shard, broker_id, &order);
}

static const struct leader_call_type type = {
    .route = route, .send = send_order, .responded = share_call_responded};

static void take_progress(struct share_offset_call *call, const struct tell_shares_request *answer)
{
    call->progress = (struct share_progress){
        .start_offset = answer->start_offset,
        .lag = answer->lag,
        .oldest_ms = answer->oldest_ms,
        .grace_left_ms = answer->grace_left_ms,
        .leader_epoch = answer->leader_epoch,
        .acquired = answer->acquired,
        .retrying = answer->retrying,
        .archiving = answer->archiving,
        .parked = answer->parked,
        .outcomes.of = {answer->accepted, answer->dead_letters, answer->dropped_by_attempts,
                        answer->dropped_by_retention, answer->dropped_by_compaction,
                        answer->skipped},
        .obstacle = (enum share_obstacle)answer->obstacle};
    call->unpark_count = answer->unpark_count;
    void *copy = call->state_arena != NULL && answer->value.length > 0
                     ? arena_allocate(call->state_arena, (size_t)answer->value.length)
                     : NULL;
    if (copy != NULL) {
        call->state = (struct wire_bytes){
            memcpy(copy, answer->value.data, (size_t)answer->value.length), answer->value.length};
    }
}

static void answered(struct share_call *head, const struct tell_shares_request *answer)
{
    struct share_offset_call *call = own_of(&head->call);
    if (answer->error_code == WIRE_ERROR_FENCED_STATE_EPOCH) {
        /* A new call, because a late answer to the old one must not end it. */
        leader_call_end(&head->call);
        call->state_epoch = answer->state_epoch;
        call->is_added = false;
        leader_call_start(head->call.shard, &head->call, &type);
    } else if (answer->error_code == WIRE_ERROR_NONE ||
               answer->error_code == WIRE_ERROR_POLICY_VIOLATION ||
               answer->error_code == WIRE_ERROR_INVALID_RECORD_STATE) {
        take_progress(call, answer);
        finish(call, (enum wire_error)answer->error_code);
    }
}

void share_offset_call_start(struct broker_shard *shard, struct share_offset_call *call)
{
    require(call->group_id.length > 0 && call->group_id.length <= INT16_MAX);
    require(call->raft_group_id != 0);
    require(call->action != SHARE_OFFSET_RESET || call->start_offset >= 0);
    call->deadline_ns = io_now_ns(shard->loop) + WAIT_NS;
    call->state_epoch = call->is_added ? 0 : -1;
    call->call.answered = answered;
    leader_call_start(shard, &call->call.call, &type);
}

void share_offset_call_cancel(struct share_offset_call *call)
{
    leader_call_end(&call->call.call);
}
