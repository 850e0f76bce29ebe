/* SPDX-License-Identifier: Apache-2.0
 *
 * share_coordinator.c -- see share_coordinator.h.
 *
 * The stores of a turn form one batch.  A regular sweep removes the states of deleted topics.  It
 * also has each new leader of a partition load its states, so that metrics and dead letters go on
 * while no member fetches.
 */
#include "broker/coordinator/share_coordinator.h"

#include "base/array.h"
#include "broker/coordinator/coordinator.h"
#include "broker/coordinator/state_machine.h"
#include "broker/route/leader_table.h"
#include "broker/share/share_offset_call.h"
#include "broker/state/broker_shard.h"
#include "share/table.h"

#define BATCH_BYTES (512u << 10)
#define SWEEP_MS 5000

struct caller {
    uint32_t broker_id;
    int64_t call_id;
    struct buf *loaded;
};

/* A batch and the calls that wait for its commit. */
struct flight {
    struct coordinator_write write;
    struct share_coordinator *coordinator;
    struct wire_batch_writer batch;
    struct caller *callers;
    uint32_t count;
    uint32_t capacity;
};

struct share_coordinator {
    struct coordinator *runtime;
    struct broker_shard *shard;
    struct share_table table;
    struct flight *open;   /* not proposed yet; NULL: none */
    uint32_t flight_count; /* with the open one */
    /* The table has proposed versions that are not in the log.  A load that repeated such a state
     * would commit it without its checkpoint.  So stores are refused until all flights have ended,
     * and the table can forget its proposals. */
    bool has_refused_flight;
    int64_t now_ms;
    int64_t wall_ms;
    int64_t sweep_ms;
};

/* ---- Batches ---- */

static void land(struct coordinator_write *write, enum wire_error error)
{
    struct flight *flight = container_of(write, struct flight, write);
    struct share_coordinator *coordinator = flight->coordinator;
    struct broker_shard *shard = coordinator->shard;
    if (--coordinator->flight_count == 0 && coordinator->has_refused_flight) {
        coordinator->has_refused_flight = false;
        share_table_follow(&coordinator->table);
    }
    for (uint32_t i = 0; i < flight->count; i++) {
        const struct caller *caller = &flight->callers[i];
        if (shard->is_closing) {
            /* the caller asks the next leader */
        } else if (caller->loaded != NULL && error == WIRE_ERROR_NONE) {
            const struct tell_shares_request answer = {
                .kind = SHARE_MESSAGE_ANSWER,
                .call_id = caller->call_id,
                .value = {caller->loaded->data, (int32_t)caller->loaded->length_bytes}};
            share_message_send(shard, caller->broker_id, &answer);
        } else {
            leader_calls_respond(shard, caller->broker_id, caller->call_id, error);
        }
        buf_release(caller->loaded);
    }
    memory_free(flight->callers);
    memory_free(flight);
}

static void close_flight(struct share_coordinator *coordinator, bool proposes)
{
    struct flight *flight = coordinator->open;
    coordinator->open = NULL;
    if (flight != NULL && proposes && flight->batch.record_count > 0) {
        coordinator_write(coordinator->runtime, wire_batch_writer_finish(&flight->batch),
                          &flight->write);
        coordinator->has_refused_flight |= flight->write.end_offset == 0;
    } else if (flight != NULL) {
        wire_batch_writer_drop(&flight->batch);
        land(&flight->write, WIRE_ERROR_NOT_COORDINATOR);
    }
}

static struct flight *open_flight(struct share_coordinator *coordinator)
{
    if (coordinator->open != NULL &&
        wire_writer_length(&coordinator->open->batch.writer) >= BATCH_BYTES) {
        close_flight(coordinator, true);
    }
    if (coordinator->open == NULL) {
        coordinator->open = memory_allocate(sizeof *coordinator->open);
        *coordinator->open = (struct flight){.write.done = land, .coordinator = coordinator};
        coordinator->flight_count++;
        wire_batch_writer_begin(&coordinator->open->batch, coordinator->wall_ms);
    }
    return coordinator->open;
}

void share_coordinator_store(struct broker_shard *shard, const struct share_message *message)
{
    const struct tell_shares_request *store = &message->body;
    struct coordinator *runtime =
        coordinator_find(shard, INTERNAL_TOPIC_SHARES, (uint64_t)store->raft_group_id);
    struct caller caller = {message->from_broker_id, store->call_id, NULL};
    enum wire_error error = WIRE_ERROR_NOT_COORDINATOR;
    if (runtime != NULL && coordinator_leads(runtime)) {
        struct share_coordinator *coordinator = coordinator_enter(runtime);
        struct flight *flight = open_flight(coordinator);
        error = coordinator->has_refused_flight
                    ? WIRE_ERROR_COORDINATOR_NOT_AVAILABLE
                    : share_table_store(&coordinator->table, (enum share_store_action)store->action,
                                        store->key, store->value, &flight->batch, &caller.loaded);
        if (error == WIRE_ERROR_NONE) {
            array_reserve(flight->callers, flight->capacity, flight->count + 1);
            flight->callers[flight->count++] = caller;
        }
        coordinator_leave(runtime);
    }
    if (error != WIRE_ERROR_NONE) {
        leader_calls_respond(shard, caller.broker_id, caller.call_id, error);
    }
}

void share_coordinators_walk(struct broker_shard *shard,
                             void (*visit)(struct wire_string group_id, uint64_t raft_group_id,
                                           void *context),
                             void *context)
{
    size_t position = 0;
    bool is_loading = false;
    struct coordinator *runtime;
    while ((runtime = coordinator_next(shard, INTERNAL_TOPIC_SHARES, &position, &is_loading)) !=
           NULL) {
        struct share_coordinator *coordinator = coordinator_enter(runtime);
        list_for_each(&coordinator->table.entries, node)
        {
            const struct share_entry *entry = container_of(node, struct share_entry, node);
            share_key key;
            if (entry->committed.value != NULL && share_key_decode(&key, entry->key)) {
                visit(key.group_id, entry->committed.raft_group_id, context);
            }
        }
    }
}

/* ---- The sweep ---- */

static void wake_leader(struct broker_shard *shard, const struct share_entry *entry)
{
    const struct share_version *version = share_entry_newest(entry);
    uint32_t leader = 0;
    uint64_t term = 0;
    share_key key;
    if (leader_table_get(shard->leaders, version->raft_group_id, &leader, &term) && leader != 0 &&
        (int64_t)term > version->leader_epoch && share_key_decode(&key, entry->key)) {
        const struct tell_shares_request order = {.kind = SHARE_MESSAGE_ORDER,
                                                  .action = SHARE_OFFSET_DESCRIBE,
                                                  .raft_group_id = (int64_t)version->raft_group_id,
                                                  .group_id = key.group_id};
        share_message_send(shard, leader, &order);
    }
}

static void sweep(struct share_coordinator *coordinator)
{
    struct broker_shard *shard = coordinator->shard;
    list_for_each(&coordinator->table.entries, node)
    {
        struct share_entry *entry = container_of(node, struct share_entry, node);
        const struct share_version *version = share_entry_newest(entry);
        if (version->value != NULL &&
            cluster_group_is_deleted(shard->metadata, version->raft_group_id)) {
            share_table_remove(entry, &open_flight(coordinator)->batch);
        } else if (version->value != NULL) {
            wake_leader(shard, entry);
        }
    }
}

/* ---- The state machine ---- */

static struct share_table *table_of(void *state)
{
    return &((struct share_coordinator *)state)->table;
}

static void *enter(void *state, int64_t now_ms, int64_t wall_ms)
{
    struct share_coordinator *coordinator = state;
    coordinator->now_ms = now_ms;
    coordinator->wall_ms = wall_ms;
    return coordinator;
}

static int64_t leave(void *state)
{
    const struct share_coordinator *coordinator = state;
    if (coordinator->open != NULL) {
        return 0;
    }
    return list_is_empty(&coordinator->table.entries) ? INT64_MAX : coordinator->sweep_ms;
}

static void tick(void *state)
{
    struct share_coordinator *coordinator = state;
    if (coordinator->now_ms >= coordinator->sweep_ms) {
        coordinator->sweep_ms = coordinator->now_ms + SWEEP_MS;
        sweep(coordinator);
    }
    close_flight(coordinator, true);
}

static void lead(void *state, uint64_t term)
{
    (void)term;
    ((struct share_coordinator *)state)->sweep_ms = 0;
}

static void follow(void *state)
{
    close_flight(state, false);
    share_table_follow(table_of(state));
}

static void apply(void *state, const uint8_t *batch, size_t length)
{
    share_table_apply(table_of(state), batch, length);
}

static struct buf *snapshot(void *state)
{
    return share_table_snapshot_write(table_of(state));
}

static bool restore(void *state, const uint8_t *content, size_t length)
{
    return share_table_snapshot_restore(table_of(state), content, length);
}

static void reset(void *state)
{
    share_table_clear(table_of(state));
}

static void *create(struct coordinator *runtime, struct broker_shard *shard)
{
    struct share_coordinator *coordinator = memory_allocate(sizeof *coordinator);
    *coordinator = (struct share_coordinator){.runtime = runtime, .shard = shard};
    share_table_init(&coordinator->table, (size_t)shard->config->share_state_bytes_max);
    return coordinator;
}

static void destroy(void *state)
{
    reset(state);
    memory_free(state);
}

const struct state_machine share_machine = {
    .create = create,
    .destroy = destroy,
    .enter = enter,
    .leave = leave,
    .apply = apply,
    .lead = lead,
    .follow = follow,
    .tick = tick,
    .snapshot = snapshot,
    .restore = restore,
    .reset = reset,
    .has_optional_snapshot = true,
};
