/* SPDX-License-Identifier: Apache-2.0
 *
 * shard_start.c -- one shard of the broker: put together on the main thread, run on its own, taken
 * apart on the main thread again.
 *
 * Not here: what it does when the metadata changes (shard_metadata.c), and how it ends
 * (shard_end.c).
 *
 * Locality: as each function says.
 */
#include "base/array.h"
#include "base/memory.h"
#include "base/trace.h"
#include "broker/api/fetch_session.h"
#include "broker/connection/connection.h"
#include "broker/connection/connection_trim.h"
#include "broker/connection/descriptor_room.h"
#include "broker/connection/listener.h"
#include "broker/controller/controller.h"
#include "broker/controller/controller_applier.h"
#include "broker/controller/controller_upkeep.h"
#include "broker/controller/forward.h"
#include "broker/controller/founding.h"
#include "broker/controller/metadata_wait.h"
#include "broker/controller/raft_group_flow.h"
#include "broker/controller/registration.h"
#include "broker/controller/start_wait.h"
#include "broker/partition/disk_pulse.h"
#include "broker/partition/leader_feed.h"
#include "broker/partition/leader_table.h"
#include "broker/partition/partition.h"
#include "broker/partition/tombstone_rounds.h"
#include "broker/partition/upkeep.h"
#include "broker/peer/generation_keeper.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_presence.h"
#include "broker/reconcile/leader_balance.h"
#include "broker/reconcile/reconciler.h"
#include "broker/reconcile/repair.h"
#include "broker/reconcile/vote_watch.h"
#include "broker/shard_parts.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "replica/write_ahead.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define COMMIT_NOTICE_MS 5 /* only consumers of followers would notice this wait */

static void disk_failed(void *owner, int result)
{
    struct broker_shard *state = owner;
    char reason[512];
    snprintf(reason, sizeof reason, "the disk under %s failed: %s", state->config->data_directory,
             strerror(-result));
    broker_abandon(reason);
}

/* ---- Putting together: main thread ---- */

/* This shard's share of a bound of the broker; a bound is never none. */
static uint64_t share_of(const struct broker_shard *state, uint64_t rate)
{
    uint64_t share = rate / state->broker->shard_count;
    return rate > 0 && share == 0 ? 1 : share;
}

void broker_shard_limits_changed(struct broker_shard *state)
{
    state->limits = effective_broker_limits(state);
    replica_set_learner_rate(state->replicas,
                             share_of(state, state->limits.catch_up_bytes_per_second));
}

static struct fetch_session_table *make_fetch_sessions(struct broker_shard *state)
{
    const struct fetch_session_limits limits = {
        .sessions_max = (uint32_t)share_of(state, state->config->fetch_sessions_max),
        .bytes_max = FETCH_SESSION_TABLE_BYTES_MAX,
        .shard_id = broker_shard_id(state),
        .seed = io_random(state->loop),
    };
    return fetch_session_table_new(&limits);
}

static bool are_files_left(void)
{
    return descriptor_room_left() > 0;
}

static bool prepare_replicas(struct broker_shard *state, char *error, size_t error_size)
{
    struct replica_manager_options options = {
        .shard = state->shard,
        .data_directory = state->config->data_directory,
        .broker_id = state->broker_id,
        .cluster_id = state->cluster_id,
        .heartbeat_ms = state->config->heartbeat_ms,
        .election_ms = state->config->election_ms,
        .learner_bytes_per_second = share_of(state, state->limits.catch_up_bytes_per_second),
        .scrub_bytes_per_second = share_of(state, state->config->scrub_bytes_per_second),
        .scrub_interval_ms = state->config->scrub_interval_ms,
        .open_files_max = descriptor_room_of_logs(state->broker->shard_count),
        .commit_notice_ms = state->config->enable_follower_read ? 0 : COMMIT_NOTICE_MS,
        .disk_failed = disk_failed,
        .are_files_left = are_files_left,
        .owner = state,
    };
    /* A single broker has nobody to fill its replicas, so its operator must accept the loss. */
    bool may_salvage = !controller_is_alone(state) || state->broker->directory.is_renewed;
    /* Shard 0 is prepared first, and no shard runs yet. */
    if (broker_shard_id(state) == 0 &&
        !replica_replay_write_ahead(options.data_directory, may_salvage, error, error_size)) {
        return false;
    }
    state->replicas = replica_manager_new(&options, error, error_size);
    return state->replicas != NULL;
}

bool broker_shard_prepare(struct broker_shard *state, char *error, size_t error_size)
{
    shard_set_owner(state->shard, state);
    state->loop = shard_loop(state->shard);
    state->end = shard_end_new(state);
    state->metadata = cluster_metadata_new();
    state->limits = effective_broker_limits(state);
    state->leaders = leader_table_new();
    map_init(&state->partitions);
    map_init(&state->stoppable_parts);
    /* Turn hooks run in this order: requests read late in a turn still reach the groups in it, and
     * what the groups did in it still leaves in it. */
    state->connections = connection_table_new(state);
    state->fetch_sessions = make_fetch_sessions(state);
    if (!prepare_replicas(state, error, error_size)) {
        return false;
    }
    state->links = peer_links_new(state);
    state->leader_feed = leader_feed_new(state);
    state->reconciler = reconciler_new(state);
    state->leader_balance = leader_balance_new(state);
    state->repairs = repairs_new(state);
    state->tombstone_rounds = tombstone_rounds_new(state);
    state->disk_pulse = disk_pulse_new(state);
    vote_watch_new(state);
    if (broker_shard_id(state) == 0) {
        state->controller = controller_new(state);
        state->presence = peer_presence_new();
        state->generation_keeper = generation_keeper_new(state);
        state->founding = founding_new(state);
        state->controller_upkeep = controller_upkeep_new(state);
        state->forwarder = forwarder_new(state);
        state->metadata_waits = metadata_waits_new(state);
        state->flows = raft_group_flows_new(state);
        state->registration = registration_new(state);
    }
    return listener_open_all(state, error, error_size);
}

/* ---- Running: the shard's thread ---- */

struct found_groups {
    struct partition_spec *specs;
    size_t count;
    size_t capacity;
};

static void found_group(uint64_t group_id, const uint8_t *description, size_t description_length,
                        void *context)
{
    struct found_groups *found = context;
    if (group_id == CLUSTER_CONTROLLER_GROUP_ID) {
        return;
    }
    array_reserve(found->specs, found->capacity, found->count + 1);
    struct partition_spec *spec = &found->specs[found->count];
    if (!partition_spec_decode(spec, description, description_length) ||
        spec->group_id != group_id) {
        trace_error("group %" PRIu64
                    ": the broker does not start it, because its stored description is invalid",
                    group_id);
        return;
    }
    found->count++;
}

static void found_started(void *context, enum replica_result result)
{
    const struct broker_shard *state = context;
    if (result == REPLICA_NO_FILES) {
        reconciler_note_unserved(state->reconciler);
        return;
    }
    /* A stop, or the topic's deletion, that overtakes the start is no failure. */
    bool is_wanted = result != REPLICA_NOT_RUNNING && result != REPLICA_DELETED;
    if (result != REPLICA_OK && is_wanted) {
        trace_error("cannot start a group of the data directory: %s", replica_result_text(result));
    }
}

static void start_found(struct broker_shard *state)
{
    struct found_groups found = {NULL, 0, 0};
    replica_manager_scan(state->replicas, found_group, &found);
    for (size_t i = 0; i < found.count; i++) {
        partition_start(state, &found.specs[i], found_started, state);
    }
    memory_free(found.specs);
}

void broker_shard_run(struct shard *shard)
{
    struct broker_shard *state = shard_owner(shard);
    trace_set_shard((int)broker_shard_id(state));
    broker_shard_follow_format(state, state->data_format);
    upkeep_start(state);
    start_wait_begin(state);
    age_clock_begin(&state->upkeep->age_clock, io_wall_ms(state->loop), io_now_ns(state->loop),
                    state->broker->directory.alive_ms);
    disk_room_start(&state->upkeep->disk_room, state);
    if (state->controller != NULL) {
        controller_start(state); /* before the partitions: groups open one after the other */
    }
    start_found(state);
    peer_links_update(state->links);
    reconciler_wake(state->reconciler);
    leader_balance_start(state->leader_balance);
    tombstone_rounds_start(state->tombstone_rounds);
    disk_pulse_start(state->disk_pulse);
    vote_watch_start(state);
    if (state->controller != NULL) {
        alive_mark_start(&state->upkeep->alive_mark, state);
        connection_trim_watch_heap(state->connections);
        controller_upkeep_start(state->controller_upkeep);
        generation_keeper_start(state->generation_keeper);
        repairs_start(state->repairs);
        registration_wake(state->registration);
    }
}

/* ---- Taking apart: main thread, after the loop; or what prepare left half done ---- */

static void free_members(struct broker_shard *state)
{
    if (state->upkeep != NULL) {
        upkeep_stop(state);
    }
    if (state->registration != NULL) {
        registration_free(state->registration);
        raft_group_flows_free(state->flows);
        peer_presence_free(state->presence);
        metadata_waits_free(state->metadata_waits);
        controller_upkeep_free(state->controller_upkeep);
        generation_keeper_free(state->generation_keeper);
        founding_free(state->founding);
        controller_free(state->controller);
    }
    if (state->forwarder != NULL) {
        forwarder_stop(state->forwarder);
    }
    if (state->links != NULL) {
        leader_balance_free(state->leader_balance);
        reconciler_free(state->reconciler);
        repairs_free(state->repairs);
        tombstone_rounds_free(state->tombstone_rounds);
        disk_pulse_free(state->disk_pulse);
        vote_watch_free(state);
        leader_feed_free(state->leader_feed);
        peer_links_free(state->links);
        replica_manager_free(state->replicas);
    }
    connection_table_free(state->connections);
    fetch_session_table_free(state->fetch_sessions);
    map_free(&state->partitions);
    map_free(&state->stoppable_parts);
    leader_table_free(state->leaders);
    cluster_metadata_free(state->metadata);
}

void broker_shard_free(struct broker_shard *state)
{
    if (state->end == NULL) {
        return;
    }
    listener_close_all(state);
    /* A shard that was cut off by the time limit still has its parts entangled; the process ends.
     */
    bool never_ran = state->upkeep == NULL;
    if (shard_end_is_clean(state->end) || never_ran) {
        free_members(state);
    }
    shard_end_free(state->end);
}
