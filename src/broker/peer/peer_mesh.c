/* SPDX-License-Identifier: Apache-2.0
 *
 * peer_mesh.c -- see peer_mesh.h.
 */
#include "broker/peer/peer_mesh.h"

#include "base/array.h"
#include "broker/peer/peer_link.h"
#include "broker/state/broker_process.h"

/* A broker that starts connects to some peers before others. */
#define BROKEN_NS 2000000000ULL
#define HOT_BYTES_PER_MS_MIN 100

static bool answers(const struct broker_shard *shard, const struct peer_status *status)
{
    return status->is_attached && io_now_ns(shard->loop) < status->overdue_ns;
}

uint32_t peer_mesh_list_reached(const struct broker_shard *shard,
                                uint32_t reached[CLUSTER_BROKERS_MAX], uint32_t *nearest_ms)
{
    uint32_t count = 0;
    size_t position = 0;
    const struct peer_status *status = NULL;
    *nearest_ms = 0;
    while (count < CLUSTER_BROKERS_MAX &&
           (status = peer_links_next(shard->links, &position)) != NULL) {
        if (answers(shard, status)) {
            *nearest_ms = count == 0 || status->round_trip_ms < *nearest_ms ? status->round_trip_ms
                                                                            : *nearest_ms;
            reached[count++] = status->broker_id;
        }
    }
    return count;
}

bool peer_mesh_is_reached_by_peer(const struct broker_shard *shard, uint32_t broker_id)
{
    size_t position = 0;
    const struct peer_status *witness = NULL;
    while ((witness = peer_links_next(shard->links, &position)) != NULL) {
        if (answers(shard, witness) &&
            array_has_id(witness->reached, witness->reached_count, broker_id)) {
            return true;
        }
    }
    return false;
}

/* Returns the number of brokers that miss a silent one, or 0 when none reaches it.  Only reports
 * count whose senders would have noticed its death by then. */
static uint32_t count_missing(const struct broker_shard *shard, const struct peer_status *silent)
{
    uint64_t noticed_ns =
        silent->responded_ns + PEER_LINK_RESPONSE_NS + 2 * peer_links_ping_ns_max(shard->links);
    uint32_t missing = 1;
    bool is_reached = false;
    size_t position = 0;
    const struct peer_status *witness = NULL;
    while ((witness = peer_links_next(shard->links, &position)) != NULL) {
        if (answers(shard, witness) && witness->reached_count > 0 &&
            witness->responded_ns > noticed_ns) {
            bool reaches =
                array_has_id(witness->reached, witness->reached_count, silent->broker_id);
            is_reached = is_reached || reaches;
            missing += !reaches;
        }
    }
    return is_reached ? missing : 0;
}

static void keep_two_lowest(uint32_t lowest[2], uint32_t value)
{
    lowest[1] = value < lowest[0] ? lowest[0] : value < lowest[1] ? value : lowest[1];
    lowest[0] = value < lowest[0] ? value : lowest[0];
}

static void compare_delays(const struct broker_shard *shard, struct peer_mesh *mesh)
{
    uint32_t flushes[2] = {UINT32_MAX, UINT32_MAX};
    uint32_t nearest[2] = {UINT32_MAX, UINT32_MAX};
    uint32_t own[2] = {UINT32_MAX, UINT32_MAX};
    size_t position = 0;
    const struct peer_status *status = NULL;
    while ((status = peer_links_next(shard->links, &position)) != NULL) {
        if (!answers(shard, status) || status->reached_count == 0) {
            continue;
        }
        keep_two_lowest(flushes,
                        fitness_takes_data(status->fitness) ? status->flush_ms : UINT32_MAX);
        keep_two_lowest(nearest, status->nearest_ms);
        keep_two_lowest(own, status->comparable_trip_ms);
    }
    mesh->nearest_ms = own[0] != UINT32_MAX ? own[0] : 0;
    mesh->others_flush_ms = flushes[1];
    mesh->others_nearest_ms = nearest[1];
}

static void find_slowest_link(const struct broker *broker, struct peer_mesh *mesh)
{
    for (uint32_t i = 0; i < broker->shard_count; i++) {
        uint64_t link = counter_read(&broker->shard_states[i].stats.slowest_link);
        if (link >> 32 > mesh->slowest_ms) {
            mesh->slowest_ms = (uint32_t)(link >> 32);
            mesh->slowest_to = (uint32_t)link;
        }
    }
}

uint32_t peer_mesh_sent_bytes_per_ms(const struct broker *broker)
{
    uint64_t sent = 0;
    for (uint32_t i = 0; i < broker->shard_count; i++) {
        sent += counter_read(&broker->shard_states[i].stats.link_bytes_per_ms);
    }
    return (uint32_t)sent;
}

static void compare_loads(const struct broker_shard *shard, struct peer_mesh *mesh)
{
    uint64_t sent = peer_mesh_sent_bytes_per_ms(shard->broker);
    uint64_t others_sent = 0;
    uint32_t others = 0;
    size_t position = 0;
    const struct peer_status *status = NULL;
    while ((status = peer_links_next(shard->links, &position)) != NULL) {
        if (answers(shard, status)) {
            others++;
            others_sent += status->sent_bytes_per_ms;
            if (status->hot_trip_ms > mesh->others_hot_trip_ms) {
                mesh->others_hot_trip_ms = status->hot_trip_ms;
            }
        }
    }
    mesh->is_hot = sent >= HOT_BYTES_PER_MS_MIN && sent * others > 2 * others_sent;
}

struct peer_mesh peer_mesh_judge(struct broker_shard *shard)
{
    struct peer_mesh mesh = {0};
    uint64_t now_ns = io_now_ns(shard->loop);
    uint32_t broken_here = 0;
    uint32_t fewest_there = UINT32_MAX;
    size_t position = 0;
    struct peer_status *status = NULL;
    while ((status = peer_links_next(shard->links, &position)) != NULL) {
        bool is_silent = !answers(shard, status) &&
                         cluster_broker_find(shard->metadata, status->broker_id) != NULL;
        uint32_t missing = is_silent ? count_missing(shard, status) : 0;
        if (!status->is_reached_by_others) {
            status->broken_since_ns = now_ns;
        }
        status->is_reached_by_others = missing > 0;
        /* A broker that is cut off sees all others down. */
        if (missing > 0 || (!is_silent && status->disk_answers) ||
            shard->broker->fitness == FITNESS_CUT_OFF) {
            status->running_ns = now_ns;
        }
        if (missing > 0 && now_ns - status->broken_since_ns >= BROKEN_NS) {
            mesh.broken_to = status->broker_id;
            broken_here++;
            fewest_there = missing < fewest_there ? missing : fewest_there;
        }
    }
    mesh.is_at_fault = broken_here >= fewest_there;
    compare_delays(shard, &mesh);
    compare_loads(shard, &mesh);
    find_slowest_link(shard->broker, &mesh);
    return mesh;
}
