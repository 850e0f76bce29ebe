/* SPDX-License-Identifier: Apache-2.0
 *
 * share_locks.c -- ends the locks that a leader has inherited: by acknowledgements that reach an
 * earlier leader, and when their member leaves the group.
 *
 * Clients send an acknowledgement only to the broker that has delivered the record.
 *
 * Locality: the shard of the partition.
 */
#include "base/hash.h"
#include "base/memory.h"
#include "broker/share/share_partition.h"
#include "broker/state/broker_shard.h"
#include "cluster/internal_topic.h"

#define FORWARDED_BYTES_MAX (128u << 10)
/* Both offsets and the number of types. */
#define ACKNOWLEDGEMENT_HEAD_BYTES 20

/* ---- Members ---- */

uint64_t share_member_of(struct wire_string member_id)
{
    return hash_with_secret((struct hash_secret){0}, member_id.data, (size_t)member_id.length) | 1;
}

void share_members_add(struct wire_writer *members, struct wire_string member_id)
{
    wire_write_int64(members, (int64_t)share_member_of(member_id));
}

static struct share_partition *share_of(const struct leader_call *call)
{
    return container_of(call, struct share_partition, members_call.call);
}

static bool route(struct leader_call *call)
{
    call->raft_group_id = internal_topic_raft_group(call->shard->metadata, INTERNAL_TOPIC_OFFSETS,
                                                    share_of(call)->group->id);
    return true;
}

static void ask(const struct leader_call *call, uint32_t broker_id)
{
    const struct tell_shares_request question = {.kind = SHARE_MESSAGE_MEMBERS,
                                                 .call_id = call->id,
                                                 .raft_group_id = (int64_t)call->raft_group_id,
                                                 .group_id = share_of(call)->group->id};
    share_message_send(call->shard, broker_id, &question);
}

static void take_members(struct share_call *call, const struct tell_shares_request *answer)
{
    struct share_partition *share = share_of(&call->call);
    share_locks_cancel(share);
    if (answer->error_code != WIRE_ERROR_NONE) {
        return;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, answer->value.data, (size_t)answer->value.length, NULL);
    size_t count = wire_remaining(&cursor) / sizeof(uint64_t);
    uint64_t *members = memory_allocate(count * sizeof *members);
    for (size_t i = 0; i < count; i++) {
        members[i] = (uint64_t)wire_read_int64(&cursor);
    }
    share_window_keep_members(&share->window, members, count);
    memory_free(members);
    share_partition_mark_due(share);
}

void share_locks_check(struct share_partition *share)
{
    static const struct leader_call_type type = {
        .route = route, .send = ask, .responded = share_call_responded};
    if (share->window.counts.inherited == 0) {
        share_locks_cancel(share);
    } else if (!share->asks_for_members) {
        share->asks_for_members = true;
        share->members_call.answered = take_members;
        leader_call_start(share->shard, &share->members_call.call, &type);
    }
}

void share_locks_cancel(struct share_partition *share)
{
    if (share->asks_for_members) {
        share->asks_for_members = false;
        leader_call_end(&share->members_call.call);
    }
}

/* ---- Forwarded acknowledgements ---- */

struct forward {
    struct share_offset_call call;
    struct share_item *item;
    uint8_t bytes[];
};

static void forward_ended(struct share_offset_call *call, enum wire_error error)
{
    struct share_wait *save = &container_of(call, struct forward, call)->item->save;
    save->wake(save, error);
}

bool share_locks_forward(const struct share_scatter *request, struct share_item *item)
{
    struct broker_shard *shard = scatter_item_shard(&item->head);
    if (shard->is_closing || item->head.part->is_stopped) {
        return false;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 64);
    for (int32_t i = 0;
         i < item->acknowledgement_count && wire_writer_length(&writer) <= FORWARDED_BYTES_MAX;
         i++) {
        const struct share_acknowledgement *at = &item->acknowledgements[i];
        wire_write_int64(&writer, at->first_offset);
        wire_write_int64(&writer, at->last_offset);
        wire_write_int32(&writer, at->type_count);
        wire_write_raw(&writer, at->types, (size_t)at->type_count);
    }
    size_t length = wire_writer_length(&writer);
    struct forward *forward =
        length <= FORWARDED_BYTES_MAX
            ? arena_allocate(&item->head.part->arena, sizeof *forward + length)
            : NULL;
    if (forward != NULL) {
        *forward = (struct forward){.call = {.action = SHARE_OFFSET_ACKNOWLEDGE,
                                             .group_id = request->group_id,
                                             .raft_group_id = item->head.raft_group_id,
                                             .state = {forward->bytes, (int32_t)length},
                                             .member = request->holder.member,
                                             .done = forward_ended},
                                    .item = item};
        memcpy(forward->bytes, writer.buf->data, length);
        item->forward = &forward->call;
        share_offset_call_start(shard, item->forward);
    }
    wire_writer_free(&writer);
    return forward != NULL;
}

bool share_locks_acknowledge(struct share_partition *share, uint64_t member,
                             struct wire_bytes forwarded)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, forwarded.data, (size_t)forwarded.length, NULL);
    struct share_acknowledgement *list =
        memory_allocate(wire_remaining(&cursor) / ACKNOWLEDGEMENT_HEAD_BYTES * sizeof *list);
    int32_t count = 0;
    for (; cursor.error == NULL && wire_remaining(&cursor) > ACKNOWLEDGEMENT_HEAD_BYTES; count++) {
        list[count].first_offset = wire_read_int64(&cursor);
        list[count].last_offset = wire_read_int64(&cursor);
        list[count].type_count = wire_read_int32(&cursor);
        list[count].types =
            (const int8_t *)wire_read_raw(&cursor, (uint32_t)list[count].type_count);
    }
    bool is_applied =
        wire_expect_end(&cursor) && count > 0 && member != 0 &&
        share_acknowledgements_check(list, count) >= 0 &&
        share_window_acknowledge(&share->window, (struct share_holder){.member = member}, list,
                                 count) == WIRE_ERROR_NONE;
    memory_free(list);
    return is_applied;
}
