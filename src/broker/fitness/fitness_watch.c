/* SPDX-License-Identifier: Apache-2.0
 *
 * fitness_watch.c -- see fitness_watch.h.
 *
 * Each tick is one "look", and the constants that end in LOOKS count such ticks.  judge() tests
 * every cause and returns the worst.  For example, a broker that is still starting and has an
 * expired certificate gets FITNESS_CERTIFICATE_EXPIRED.
 */
#include "broker/fitness/fitness_watch.h"

#include "base/memory.h"
#include "base/trace.h"
#include "broker/controller/controller.h"
#include "broker/disk/disk_probe.h"
#include "broker/fitness/vote_watch.h"
#include "broker/login/jwks_keeper.h"
#include "broker/partition/partition.h"
#include "broker/peer/certificate_watch.h"
#include "broker/peer/live_brokers.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_mesh.h"
#include "broker/state/broker_process.h"
#include "broker/state/lasting_delay.h"

#include <string.h>

#define LOOK_NS 500000000ULL
#define CUT_OFF_MS_MIN 5000
#define CUT_OFF_ELECTION_TIMEOUTS 5 /* longer than an election with one split vote takes */
#define HOT_LOOKS 20        /* a broker stays hot this long, because a delay outlasts its load */
#define HOT_TRIP_LOOKS 1200 /* a broker remembers broker->hot_trip_ms for ten minutes */
#define FULL_MEMORY_LOOKS 20
#define DISK_SAMPLE_LOOKS 3 /* at most, on a busy shard */

struct fitness_watch {
    uint32_t looks_without_metadata;
    struct slowness disk;
    struct slowness network;
    uint32_t hot_looks;      /* until this broker no longer counts as hot */
    uint32_t hot_trip_looks; /* until it forgets broker->hot_trip_ms */
    uint32_t full_looks[MEMORY_USE_COUNT];
    enum fitness logged;
    bool has_logged_producers;
};

static bool has_expired_certificate(const struct broker_shard *shard)
{
    const struct certificate_watch *watch = shard->broker->certificates;
    const struct listener_config *clients_end =
        shard->config->listeners + shard->config->client_listener_count;
    for (size_t i = 0; i < watch->count; i++) {
        if (watch->files[i].listener < clients_end &&
            certificate_days_left(watch->files[i].tls, io_wall_ms(shard->loop) / 1000) < 0) {
            return true;
        }
    }
    return false;
}

static bool is_in_leader_rack(const struct broker_config *config)
{
    return config->rack != NULL && config->rack[0] != '\0' &&
           strcmp(config->rack, config->preferred_leader_rack) == 0;
}

static bool is_cut_off(const struct broker_shard *shard)
{
    uint64_t ms = shard->fitness_watch->looks_without_metadata * (LOOK_NS / 1000000);
    return ms >= CUT_OFF_MS_MIN && ms / CUT_OFF_ELECTION_TIMEOUTS >= shard->config->election_ms;
}

/* Returns the round trip with which this broker compares its own.  A broker is hot when it sends
 * far more than its peers (mesh->is_hot).  Its pings then wait behind the appends, and its network
 * looks slow.  A transfer would only move that delay to the next leader.  So a hot broker notes its
 * round trip in hot_trip_ms, and the next hot broker compares itself with that value instead of
 * with idle peers. */
static uint32_t trip_to_compare_ms(struct broker_shard *shard, const struct peer_mesh *mesh)
{
    struct fitness_watch *watch = shard->fitness_watch;
    struct broker *broker = shard->broker;
    watch->hot_looks = mesh->is_hot ? HOT_LOOKS : watch->hot_looks - (watch->hot_looks > 0);
    if (watch->hot_looks > 0 && mesh->nearest_ms > broker->hot_trip_ms) {
        broker->hot_trip_ms = mesh->nearest_ms;
        watch->hot_trip_looks = HOT_TRIP_LOOKS;
    } else if (watch->hot_trip_looks > 0 && --watch->hot_trip_looks == 0) {
        broker->hot_trip_ms = 0;
    }
    uint32_t hot_ms = watch->hot_looks > 0 ? mesh->others_hot_trip_ms : 0;
    return hot_ms > mesh->others_nearest_ms ? hot_ms : mesh->others_nearest_ms;
}

static enum fitness judge(struct broker_shard *shard)
{
    struct fitness_watch *watch = shard->fitness_watch;
    struct broker *broker = shard->broker;
    const struct peer_mesh mesh = peer_mesh_judge(shard);
    broker->lacks_controller = !broker_is_live(shard, controller_leader(shard));
    watch->looks_without_metadata = broker->lacks_controller || !shard->metadata_is_loaded
                                        ? watch->looks_without_metadata + 1
                                        : 0;
    /* A delay that strikes all brokers must show in the peers' figures before this broker calls
     * itself slow.  A peer may need one more sample to measure it, and one more ping to report
     * it. */
    uint32_t ping_looks = (uint32_t)(peer_links_ping_ns_max(shard->links) / LOOK_NS);
    uint32_t others_trip_ms = trip_to_compare_ms(shard, &mesh);
    const bool applies[FITNESS_COUNT] = {
        [FITNESS_STARTING] = !vote_watch_has_caught_up(shard),
        [FITNESS_BROKEN_LINK] = mesh.is_at_fault,
        [FITNESS_SLOW_NETWORK] =
            !is_in_leader_rack(shard->config) &&
            slowness_judge(&watch->network, mesh.nearest_ms, others_trip_ms, 2 * (ping_looks + 1)),
        [FITNESS_SLOW_DISK] = slowness_judge(&watch->disk, disk_probe_flush_ms(broker),
                                             mesh.others_flush_ms, DISK_SAMPLE_LOOKS + ping_looks),
        [FITNESS_NO_TOKEN_KEYS] = jwks_keeper_lacks_keys(broker),
        [FITNESS_CERTIFICATE_EXPIRED] = has_expired_certificate(shard),
        [FITNESS_CUT_OFF] = is_cut_off(shard),
    };
    enum fitness worst = FITNESS_FIT;
    for (enum fitness fitness = 0; fitness < FITNESS_COUNT; fitness++) {
        worst = applies[fitness] ? fitness_worse(worst, fitness) : worst;
    }
    return worst;
}

static void log_verdict(struct broker_shard *shard)
{
    struct fitness_watch *watch = shard->fitness_watch;
    enum fitness fitness = broker_fitness(shard, shard->broker_id);
    counter_set(&shard->stats.is_unfit, fitness != FITNESS_FIT);
    if (fitness == watch->logged || fitness == FITNESS_STARTING || fitness == FITNESS_STOPPING) {
        return;
    }
    watch->logged = fitness;
    if (fitness_is_better(fitness, FITNESS_BROKEN_LINK)) {
        trace_info("This broker %s", fitness_row(fitness)->text);
    } else {
        trace_warn("Transferring leaderships to fitter brokers, because this one %s: see flotilla "
                   "cluster health",
                   fitness_row(fitness)->text);
    }
}

static void watch_memory(struct broker_shard *shard)
{
    /* Senders wait from about these percentages on; a full cache holds nobody up. */
    static const uint64_t percents[MEMORY_USE_COUNT] = {[MEMORY_REQUESTS] = 75,
                                                        [MEMORY_PARTIAL_REQUESTS] = 75,
                                                        [MEMORY_UNFLUSHED] = 70,
                                                        [MEMORY_UNSENT] = 95,
                                                        [MEMORY_PRODUCERS] = 95};
    struct fitness_watch *watch = shard->fitness_watch;
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        const struct shared_limit *limit = &shard->memory[use];
        bool is_full =
            percents[use] > 0 && shared_limit_used(limit) * 100 >= limit->bytes_max * percents[use];
        watch->full_looks[use] = is_full ? watch->full_looks[use] + 1 : 0;
    }
    bool has_many = partition_producers_are_many(shard);
    if (has_many && !watch->has_logged_producers) {
        trace_warn("idempotent producers exceed producers_bytes_max, so silent ones are forgotten "
                   "after 15 minutes: let applications reuse their producers, or raise the key and "
                   "memory_budget_bytes");
    }
    watch->has_logged_producers = has_many;
}

uint32_t fitness_watch_full_memory(const struct broker_shard *shard)
{
    uint32_t uses = 0;
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        uses |= shard->fitness_watch->full_looks[use] >= FULL_MEMORY_LOOKS ? 1U << use : 0;
    }
    return uses;
}

static void look(struct broker_shard *shard)
{
    shard->broker->fitness = (uint8_t)judge(shard);
    log_verdict(shard);
    watch_memory(shard);
}

static void make(struct broker_shard *shard)
{
    shard->fitness_watch = memory_allocate_zeroed(sizeof *shard->fitness_watch);
    shard->broker->fitness = FITNESS_STARTING;
}

static void free_watch(struct broker_shard *shard)
{
    memory_free(shard->fitness_watch);
}

const struct shard_service fitness_watch_service = {
    .name = "fitness_watch",
    .is_for_shard_0 = true,
    .make = make,
    .tick = look,
    .tick_ns = LOOK_NS,
    .free = free_watch,
};
