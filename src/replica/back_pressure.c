/* SPDX-License-Identifier: Apache-2.0
 *
 * back_pressure.c -- see back_pressure.h.
 */
#include "replica/back_pressure.h"

#include "wire/batch.h"

#define PROPOSALS_PERCENT 75
#define SMALL_SNAPSHOT_BYTES (1u << 20)
#define SENDER_TICKS (5000000000ULL / REPLICA_TICK_NS)

void back_pressure_begin(struct replica_manager *manager)
{
    const struct replica_manager_options *options = &manager->options;
    manager->unflushed.limit = options->unflushed_limit;
    manager->unsent.limit = options->unsent_limit;
    manager->cached.limit = options->cache_limit;
    list_init(&manager->awaiting_room);
    if (options->cache_limit != NULL) {
        log_stream_limit_cache(manager->stream,
                               options->cache_limit->bytes_max / manager->shard_count);
    }
}

static bool has_reached(const struct replica_manager *manager, uint32_t percent)
{
    return manager->unflushed.bytes > 0 && limit_account_reaches(&manager->unflushed, percent);
}

/* A group keeps its place in the list until it has appended something. */
static void wake_groups(struct replica_manager *manager)
{
    list_for_each(&manager->awaiting_room, node)
    {
        struct replica_group *group = container_of(node, struct replica_group, room_node);
        if (group->was_full && group->state == GROUP_RUNNING && !group->is_installing) {
            replica_apply_mark(group);
        } else {
            list_remove(node);
        }
    }
}

void back_pressure_end_turn(struct replica_manager *manager)
{
    const struct log_stream_memory memory = log_stream_memory(manager->stream);
    uint64_t unsent_bytes = 0;
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        unsent_bytes += replica_peer_unsent_bytes(manager->peers_all[i]);
    }
    limit_account_set(&manager->unflushed, memory.unflushed_bytes);
    limit_account_set(&manager->cached, memory.cached_bytes);
    limit_account_set(&manager->unsent, unsent_bytes);
    if (!list_is_empty(&manager->awaiting_room) && !has_reached(manager, PROPOSALS_PERCENT)) {
        wake_groups(manager);
    }
}

void back_pressure_appended(struct replica_group *group, uint64_t bytes)
{
    struct limit_account *unflushed = &group->manager->unflushed;
    limit_account_set(unflushed, unflushed->bytes + bytes);
}

bool back_pressure_admits_proposal(struct replica_group *group)
{
    if (!has_reached(group->manager, PROPOSALS_PERCENT) || back_pressure_spares_group(group)) {
        list_remove(&group->room_node);
        return true;
    }
    if (!list_is_linked(&group->room_node)) {
        list_append(&group->manager->awaiting_room, &group->room_node);
    }
    return false;
}

bool back_pressure_refuses_data(const struct replica_manager *manager)
{
    return manager->refuses_data || has_reached(manager, 100);
}

bool back_pressure_holds_up_control(const struct replica_group *group, uint64_t index)
{
    const struct log *log = group->log;
    return index >= raft_commit_index(group->raft) && index < log_last_index(log) &&
           log_last_index(log) - index > log_next_offset(log) - log_offset_after(log, index);
}

bool back_pressure_take_reserve(struct replica_manager *manager, uint64_t bytes)
{
    if (bytes > manager->reserve_bytes || has_reached(manager, 100)) {
        return false;
    }
    manager->reserve_bytes -= bytes;
    return true;
}

bool back_pressure_spares_group(const struct replica_group *group)
{
    return group->id == REPLICA_CONTROLLER_GROUP_ID || group->applier->is_essential;
}

bool back_pressure_spares_batch(const struct buf_slice *payload)
{
    struct wire_batch batch;
    return wire_batch_read(&batch, payload->data, payload->length_bytes) &&
           wire_batch_is_control(&batch);
}

bool back_pressure_spares_snapshot(const struct replica_group *group,
                                   const struct replica_snapshot_place *place)
{
    return group->id == REPLICA_CONTROLLER_GROUP_ID || place->total_bytes <= SMALL_SNAPSHOT_BYTES;
}

uint32_t replica_sender_count(const struct replica_manager *manager)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < manager->peer_count; i++) {
        uint64_t payload_ticks = manager->peers_all[i]->payload_ticks;
        count += payload_ticks != 0 && replica_now_ticks(manager) < payload_ticks + SENDER_TICKS;
    }
    return count;
}
