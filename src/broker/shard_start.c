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
#include "base/trace.h"
#include "broker/api/records/fetch_session.h"
#include "broker/connection/connection.h"
#include "broker/connection/descriptor_room.h"
#include "broker/connection/listener.h"
#include "broker/controller/controller.h"
#include "broker/peer/peer_link.h"
#include "broker/route/leader_table.h"
#include "broker/shard_parts.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "replica/write_ahead.h"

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

/* This shard's fraction of a bound of the broker; a bound is never none. */
static uint64_t fraction_of(const struct broker_shard *state, uint64_t rate)
{
    uint64_t fraction = rate / state->broker->shard_count;
    return rate > 0 && fraction == 0 ? 1 : fraction;
}

void broker_shard_limits_changed(struct broker_shard *state)
{
    state->limits = effective_broker_limits(state);
    replica_set_learner_rate(state->replicas, state->limits.catch_up_bytes_per_second);
}

static struct fetch_session_table *make_fetch_sessions(struct broker_shard *state)
{
    const struct fetch_session_limits limits = {
        .sessions_max = state->config->fetch_sessions_max,
        .shared_count = &state->broker->fetch_session_count,
        .shared_bytes = broker_memory_limit(state, MEMORY_FETCH_SESSIONS),
        .bytes_max = FETCH_SESSION_TABLE_BYTES_MAX,
        .shard_id = broker_shard_id(state),
        .seed = io_random(state->loop),
    };
    return fetch_session_table_new(&limits);
}

static bool may_mark_only_voters(void *owner)
{
    const struct broker_shard *state = owner;
    return state->data_format >= DATA_FORMAT_SAFE_DEFAULTS;
}

static bool are_files_left(void)
{
    return descriptor_room_left() > 0;
}

static void peer_wanted(void *owner, uint32_t broker_id)
{
    peer_link_want(((struct broker_shard *)owner)->links, broker_id);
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
        .learner_bytes_per_second = state->limits.catch_up_bytes_per_second,
        .learner_due_ns = &state->broker->learner_due_ns,
        .disk_costs = &state->broker->disk_costs,
        .unflushed_limit = broker_memory_limit(state, MEMORY_UNFLUSHED),
        .unsent_limit = broker_memory_limit(state, MEMORY_UNSENT),
        .cache_limit = broker_memory_limit(state, MEMORY_LOG_CACHE),
        .scrub_bytes_per_second = fraction_of(state, state->config->scrub_bytes_per_second),
        .scrub_interval_ms = state->config->scrub_interval_ms,
        .open_files_max = descriptor_room_of_logs(state->broker->shard_count),
        .frame_bytes_max = config_peer_frame_bytes_max(state->config),
        .commit_notice_ms = state->config->enable_follower_read ? 0 : COMMIT_NOTICE_MS,
        .disk_failed = disk_failed,
        .are_files_left = are_files_left,
        .may_mark_only_voters = may_mark_only_voters,
        .peer_wanted = peer_wanted,
        .owner = state,
    };
    /* Shard 0 is prepared first, and no shard runs yet. */
    if (broker_shard_id(state) == 0 &&
        !replica_replay_write_ahead(options.data_directory, !controller_is_alone(state),
                                    state->broker->directory.is_loss_accepted, error, error_size)) {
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
    topic_config_copy(&state->topic_defaults, &state->config->topic_defaults);
    broker_shard_own_metadata(state);
    state->limits = effective_broker_limits(state);
    state->leaders = leader_table_new();
    map_init(&state->partitions);
    map_init(&state->stoppable_parts);
    list_init(&state->share_visits);
    /* Turn hooks run in this order: requests read late in a turn still reach the groups in it, and
     * what the groups did in it still leaves in it. */
    state->connections = connection_table_new(state);
    state->fetch_sessions = make_fetch_sessions(state);
    if (!prepare_replicas(state, error, error_size)) {
        return false;
    }
    shard_services_make(state, shard_service_table);
    return listener_open_all(state, error, error_size);
}

/* ---- Running: the shard's thread ---- */

void broker_shard_run(struct shard *shard)
{
    struct broker_shard *state = shard_owner(shard);
    trace_set_shard((int)broker_shard_id(state));
    uint64_t salt = 0;
    io_random_secure(state->loop, &salt, sizeof salt);
    replica_manager_begin_write_ahead(state->replicas, salt);
    state->started_ms = io_wall_ms(state->loop);
    shard_services_start(state);
}

/* ---- Taking apart: main thread, after the loop; or what prepare left half done ---- */

static void free_members(struct broker_shard *state)
{
    if (state->replicas != NULL) {
        shard_services_free(state);
        replica_manager_free(state->replicas);
    }
    connection_table_free(state->connections);
    fetch_session_table_free(state->fetch_sessions);
    map_free(&state->partitions);
    map_free(&state->stoppable_parts);
    leader_table_free(state->leaders);
    cluster_metadata_free(state->metadata);
    topic_config_clear(&state->topic_defaults);
}

void broker_shard_free(struct broker_shard *state)
{
    if (state->end == NULL) {
        return;
    }
    listener_close_all(state);
    /* A shard that was cut off by the time limit still has its parts entangled; the process ends.
     */
    bool never_ran = state->started_ms == 0;
    if (shard_end_is_clean(state->end) || never_ran) {
        free_members(state);
    }
    shard_end_free(state->end);
}
