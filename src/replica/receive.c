/* SPDX-License-Identifier: Apache-2.0
 *
 * receive.c -- hands the items of a received frame to their groups.
 *
 * A message for a group that does not run here is dropped and counted.  Messages never start a
 * group, whether it is unknown, not started yet, or deleted.
 */
#include "base/assert.h"
#include "base/trace.h"
#include "replica/back_pressure.h"
#include "replica/manager.h"

/* Returns true for data that this broker cannot take now.  The leader sees a follower that lags,
 * and waits until the broker tells it a window again. */
static bool refuses(const struct replica_group *group, const struct raft_message *message)
{
    struct replica_manager *manager = group->manager;
    if (message->kind != RAFT_MESSAGE_APPEND || !back_pressure_refuses_data(manager) ||
        back_pressure_spares_group(group)) {
        return false;
    }
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < message->entry_count; i++) {
        if (message->entries[i].kind == RAFT_ENTRY_DATA &&
            !back_pressure_spares_batch(&manager->reader.payloads[i])) {
            bytes += manager->reader.payloads[i].length_bytes;
        }
    }
    return bytes > 0 &&
           (message->index < message->commit || !back_pressure_take_reserve(manager, bytes));
}

/* A large snapshot must fit into the reserve of a full disk, and is written after its last chunk.
 */
static bool refuses_chunk(const struct replica_group *group,
                          const struct replica_snapshot_chunk *chunk)
{
    struct replica_manager *manager = group->manager;
    uint64_t bytes = chunk->place.total_bytes;
    if (!manager->refuses_data || back_pressure_spares_snapshot(group, &chunk->place)) {
        return false;
    }
    bool is_last = chunk->position + chunk->data.length_bytes == bytes;
    return is_last ? !back_pressure_take_reserve(manager, bytes) : bytes > manager->reserve_bytes;
}

static void deliver(struct replica_manager *manager, uint32_t from, struct replica_frame_item *item)
{
    require(item->kind != REPLICA_FRAME_BAD && item->kind != REPLICA_FRAME_SKIPPED);
    struct replica_group *group = replica_group_find(manager, item->raft_group_id);
    if (group == NULL) {
        counter_add(&manager->stats.messages_dropped, 1);
        return;
    }
    if (item->kind == REPLICA_FRAME_MESSAGE) {
        item->message.from = from;
        item->message.to = manager->options.broker_id;
        if (item->message.kind != RAFT_MESSAGE_APPEND &&
            !replica_group_listens_to(group, from, item->placement)) {
            counter_add(&manager->stats.messages_dropped, 1);
            return;
        }
        if (item->message.kind == RAFT_MESSAGE_APPEND) {
            struct replica_peer *peer = replica_peer_of(manager, from);
            peer->payload_ticks = replica_now_ticks(manager);
            replica_peer_note_busy(manager, peer);
        }
        if (refuses(group, &item->message)) {
            counter_add(&manager->stats.messages_dropped, 1);
            return;
        }
        replica_group_receive(group, &item->message, manager->reader.payloads);
    } else if (item->kind == REPLICA_FRAME_CHUNK && refuses_chunk(group, &item->chunk)) {
        counter_add(&manager->stats.messages_dropped, 1);
    } else if (item->kind == REPLICA_FRAME_CHUNK) {
        replica_install_chunk(group, from, &item->chunk);
    } else {
        replica_transfer_ack(group, from, &item->ack);
    }
}

/* Returns false when the rest of the frame cannot be read. */
static bool take_item(struct replica_manager *manager, uint32_t from,
                      struct replica_frame_item *item)
{
    if (item->kind == REPLICA_FRAME_BAD) {
        trace_warn("broker %u: %s", from, manager->reader.cursor.error);
        return false;
    }
    if (replica_shard_of_group(item->raft_group_id, manager->shard_count) != manager->shard) {
        return true;
    }
    counter_add(&manager->stats.messages_received, 1);
    if (item->kind == REPLICA_FRAME_SKIPPED) {
        trace_warn("group %llu: dropped an append from broker %u: %s",
                   (unsigned long long)item->raft_group_id, from, manager->reader.damage);
        counter_add(&manager->stats.messages_dropped, 1);
    } else {
        deliver(manager, from, item);
    }
    return true;
}

bool replica_receive_frame(struct replica_manager *manager, uint32_t from_broker, struct buf *buf,
                           const uint8_t *frame, size_t length)
{
    require(!manager->is_in_apply);
    struct replica_frame_head head;
    if (!replica_frame_reader_begin(&manager->reader, buf, frame, length, &head) ||
        head.shard_count > SHARDS_MAX || head.broker_id != from_broker ||
        from_broker == manager->options.broker_id) {
        trace_warn("broker %u: refused a peer frame that is malformed or names another broker",
                   from_broker);
        return false;
    }
    counter_add(&manager->stats.frames_received, 1);
    replica_heartbeats_heard(manager, &head);
    for (;;) {
        struct replica_frame_item item;
        replica_frame_reader_next(&manager->reader, &item);
        if (item.kind == REPLICA_FRAME_END) {
            return true;
        }
        if (!take_item(manager, from_broker, &item)) {
            return false;
        }
    }
}
