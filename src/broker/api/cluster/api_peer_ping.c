/* SPDX-License-Identifier: Apache-2.0
 *
 * api_peer_ping.c -- PeerPing (1015): tells a connected broker that this one is alive, how fit
 * it is, and how much data it takes (peer_link.h).
 *
 * Locality: shard 0.
 */
#include "broker/api/api.h"
#include "broker/connection/connection.h"
#include "broker/connection/peer_shard.h"
#include "broker/controller/deletion_lease.h"
#include "broker/disk/disk_probe.h"
#include "broker/fitness/vote_watch.h"
#include "broker/peer/generation_keeper.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_mesh.h"
#include "broker/peer/peer_profile.h"
#include "broker/state/broker_end.h"
#include "broker/state/broker_process.h"
#include "broker/state/data_age.h"
#include "wire/peer_ping.h"

#define WINDOW_BYTES_MIN (256u << 10)

/* The leaders that send here share half of the memory for unflushed bytes. */
static uint32_t window_bytes(const struct broker *broker)
{
    const struct shared_limit *unflushed = &broker->memory[MEMORY_UNFLUSHED];
    uint64_t senders = 0;
    bool refuses = shared_limit_used(unflushed) >= unflushed->bytes_max;
    for (uint32_t i = 0; i < broker->shard_count; i++) {
        const struct broker_stats *stats = &broker->shard_states[i].stats;
        senders += counter_read(&stats->append_senders);
        refuses = refuses || counter_read(&stats->shards_short_of_space) > 0;
    }
    uint64_t bytes = unflushed->bytes_max / 2 / (senders > 0 ? senders : 1);
    bytes = bytes < REPLICA_PEER_WINDOW_BYTES_MAX ? bytes : REPLICA_PEER_WINDOW_BYTES_MAX;
    return refuses ? 0 : bytes < WINDOW_BYTES_MIN ? WINDOW_BYTES_MIN : (uint32_t)bytes;
}

void api_peer_ping(struct request *request, struct peer_ping_request *body)
{
    /* An older ping does not name the caller's directory.  The response would carry the generation
     * of another witness, and the caller would later refuse this broker as an older copy. */
    if (request->version < PEER_PING_VERSION_FLOOR) {
        request_drop(request, "the caller's build is too old for a rolling upgrade");
        return;
    }
    struct witness caller = {request->peer_broker_id, body->directory_id};
    const struct own_generations *generations = &request->shard->broker->own_generations;
    if (body->heard_generation > (int64_t)own_generation_for(generations, &caller)) {
        broker_abandon_outdated(
            wire_string_from(cluster_directory_text(CLUSTER_DIRECTORY_OLD_COPY)));
    }
    struct connection *connection = connection_of(request); /* NULL: that of another shard */
    if (connection != NULL && connection_peer(connection)->holds_id) {
        peer_shard_heard(connection); /* brokers without common groups send no frames */
    }
    if (connection != NULL && connection_peer(connection)->shard_id == 0) {
        generation_keeper_pinged(request->shard, &caller, body->generation);
    }
    struct peer_ping_response response;
    peer_ping_response_init(&response);
    response.disk_answers = atomic_load(&request->shard->broker->shards_with_hung_disk) == 0;
    response.replicas_without_vote = vote_watch_without(request->shard);
    response.generation = (int64_t)own_generation_to_announce(generations, &caller);
    struct time_range time = data_age_steady_time(request->shard);
    response.earliest_ms = time.earliest_ms;
    response.latest_ms = time.latest_ms;
    uint32_t reached[CLUSTER_BROKERS_MAX];
    response.fitness = (int8_t)broker_own_fitness(request->shard);
    response.flush_ms = disk_probe_announced_ms(request->shard->broker);
    response.window_bytes = window_bytes(request->shard->broker);
    response.reached = reached;
    response.reached_count =
        (int32_t)peer_mesh_list_reached(request->shard, reached, &response.round_trip_ms);
    const struct peer_status *reverse =
        peer_link_status(request->shard->links, request->peer_broker_id);
    response.reverse_trip_ms = UINT32_MAX;
    if (reverse != NULL && reverse->is_attached) {
        response.reverse_trip_ms = reverse->latest_trip_ms;
        response.reverse_peak_bytes_per_ms = reverse->peak_bytes_per_ms;
    }
    response.sent_bytes_per_ms = peer_mesh_sent_bytes_per_ms(request->shard->broker);
    response.hot_trip_ms = request->shard->broker->hot_trip_ms;
    response.controller_index = deletion_lease_controller_index(request->shard);
    const struct topic_cleanup cleanup = topic_cleanup_of(&request->shard->config->topic_defaults);
    response.retention_ms = cleanup.retention.ms;
    response.retention_bytes = cleanup.retention.bytes;
    response.compacts = cleanup.compacts;
    response.expires = cleanup.expires;
    response.min_compaction_lag_ms = cleanup.min_compaction_lag_ms;
    response.delete_retention_ms = cleanup.delete_retention_ms;
    peer_ping_respond(request, &response);
}
