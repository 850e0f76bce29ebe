/* SPDX-License-Identifier: Apache-2.0
 *
 * hosts.c -- see hosts.h.
 */
#include "cluster_sim/hosts.h"

#include "broker/broker.h"
#include "cluster/feature.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/rest.h"
#include "replica/group.h"

#include <string.h>

#define MS 1000000ull
#define MEMBER_BEAT_MS 400
#define COMPACTION_MEMORY_BYTES 65536 /* the minimum, which long keys fill at once */
#define LEADER_BALANCE_DELAY_MS 1000  /* where replicas move; the default elsewhere */

void hosts_start(struct cluster_sim *sim, uint32_t host)
{
    sim->start_due_ns[host] = 0;
    sim_host_start_broker(sim->hosts[host], &sim->configs[host]);
}

/* Fails the run if a process ended by itself without a fault that explains it. */
static void judge_end(struct cluster_sim *sim, uint32_t host)
{
    enum sim_end end = sim_host_end(sim->hosts[host]);
    bool by_itself = end == SIM_END_ABANDONED || end == SIM_END_REFUSED;
    sim->ends_judged[host] = sim_host_starts(sim->hosts[host]);
    bool leaves = sim->crew != NULL && sim_crew_excuses(sim->crew, host);
    if (by_itself && !leaves && !atlas_excuses(sim->atlas, host)) {
        sim_world_fail(sim->world, "gave-up: broker %u %s: %s", host,
                       end == SIM_END_REFUSED ? "refused to start" : "ended by itself",
                       sim_host_end_reason(sim->hosts[host]));
    }
}

/* Looks once at each start, as soon as the first groups run or the controller group has failed to
 * open.  A replica of the controller group that is replaced later starts behind the others. */
static void judge_start(struct cluster_sim *sim, uint32_t host)
{
    struct broker *broker = sim_host_broker(sim->hosts[host]);
    struct replica_manager *replicas = broker == NULL ? NULL : broker_shard_at(broker, 0)->replicas;
    uint32_t starts = sim_host_starts(sim->hosts[host]);
    if (replicas == NULL || sim->starts_judged[host] == starts) {
        return;
    }
    const char *state = replica_group_state_text(replicas, CLUSTER_CONTROLLER_GROUP_ID);
    size_t position = 0;
    if (replica_group_next(replicas, &position) == NULL && strcmp(state, "failed") != 0) {
        return;
    }
    sim->starts_judged[host] = starts;
    if (strcmp(state, "starting") == 0) {
        sim_world_fail(sim->world,
                       "late-controller: broker %u opens other groups before the controller group",
                       host);
    }
}

/* Ends a broker that waits for a restart after a disk fault, as an operator would. */
static void tend(struct cluster_sim *sim, uint32_t host)
{
    bool is_calm = sim->phase == CLUSTER_SIM_HEAL || sim->phase == CLUSTER_SIM_PROGRESS;
    if (is_calm && sim_host_state(sim->hosts[host]) == SIM_HOST_RUNNING &&
        rest_host_awaits_restart(sim, host)) {
        sim_host_terminate(sim->hosts[host]);
    }
}

/* No partition of a world grows enough for a regular snapshot.  Open transactions and groups must
 * survive one, though. */
static void hasten_snapshots(struct cluster_sim *sim, uint32_t host)
{
    struct broker *broker = sim_host_broker(sim->hosts[host]);
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        struct replica_manager *replicas = broker_shard_at(broker, i)->replicas;
        struct replica_group *group;
        size_t position = 0;
        while (replicas != NULL && (group = replica_group_next(replicas, &position)) != NULL) {
            if (group->id != CLUSTER_CONTROLLER_GROUP_ID) {
                group->snapshot_bytes = sim->swarm.pipeline.snapshot_bytes;
            }
        }
    }
}

static void watch_host(struct cluster_sim *sim, uint32_t host)
{
    enum sim_host_state state = sim_host_state(sim->hosts[host]);
    uint64_t now_ns = sim_world_now_ns(sim->world);
    tend(sim, host);
    judge_start(sim, host);
    if (sim->swarm.pipeline.snapshot_bytes > 0) {
        hasten_snapshots(sim, host);
    }
    if (state != SIM_HOST_OFF && state != SIM_HOST_IDLE) {
        return;
    }
    if (sim->ends_judged[host] != sim_host_starts(sim->hosts[host])) {
        judge_end(sim, host);
    }
    if (sim->stays_down[host] || sim->is_out[host] || sim->phase == CLUSTER_SIM_END ||
        (sim->crew != NULL && sim_crew_keeps_down(sim->crew, host))) {
        return;
    }
    if (sim->start_due_ns[host] == 0) {
        uint64_t max_ms = sim->phase == CLUSTER_SIM_SAFETY ? 4000 : 200;
        sim->start_due_ns[host] = now_ns + (1 + prng_below(&sim->prng, max_ms)) * MS;
    }
    if (now_ns >= sim->start_due_ns[host]) {
        hosts_start(sim, host);
    }
}

void hosts_watch(struct cluster_sim *sim)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        watch_host(sim, i);
    }
}

void hosts_terminate(struct cluster_sim *sim)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        if (!sim->stays_down[i] && !sim->is_out[i]) {
            sim_host_terminate(sim->hosts[i]);
        }
    }
}

bool hosts_have_ended(struct cluster_sim *sim)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        if (sim_host_state(sim->hosts[i]) != SIM_HOST_IDLE && !sim->stays_down[i] &&
            !sim->is_out[i]) {
            return false;
        }
    }
    return true;
}

static void configure_pipeline(const struct pipeline_plan *plan, struct broker_config *config)
{
    config->founding_transaction_version = plan->transaction_version;
    config->transaction_topic_partitions = plan->coordinators;
    if (plan->id_expiration_ms > 0) {
        config->transactional_id_expiration_ms = plan->id_expiration_ms;
    }
    if (plan->queue.lock_ms > 0) {
        config->share_topic_partitions = 1;
        config->share_lock = (struct config_group_time){plan->queue.lock_ms, 1, INT32_MAX};
        config->share_deliveries.fallback = plan->queue.attempts;
        config->share_locks = (struct config_group_count){plan->queue.unfinished_max, 1, INT32_MAX};
    }
    config->enable_follower_read = plan->reads_followers;
    config->consumer_session =
        (struct config_group_time){plan->session_ms, plan->session_ms, plan->session_ms};
    config->consumer_heartbeat =
        (struct config_group_time){MEMBER_BEAT_MS, MEMBER_BEAT_MS, MEMBER_BEAT_MS};
}

void hosts_make(struct cluster_sim *sim)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        struct broker_config *config = &sim->configs[i];
        sim->hosts[i] = sim_host_new(sim->world, i);
        sim_broker_config(config, sim->hosts[i], sim->swarm.controllers, sim->swarm.shards);
        config->heartbeat_ms = sim->swarm.heartbeat_ms;
        config->election_ms = sim->swarm.election_ms;
        config->retention_check_ms = sim->swarm.retention_check_ms;
        config->scrub_interval_ms = sim->swarm.scrub_ms;
        if (sim->swarm.has[SWARM_RECYCLE]) {
            config->wal_threshold_bytes = 50ull * i * i;
            config->segment_recycle_ms = 30000 / i;
        }
        config->auto_create_topics = false;
        config->founding_level = sim->swarm.has[SWARM_UPGRADE] ? CLUSTER_LEVEL_FLOOR : 0;
        if (swarm_has_pipeline(&sim->swarm)) {
            configure_pipeline(&sim->swarm.pipeline, config);
        }
        if (sim->swarm.has[SWARM_COMPACT] || swarm_has_pipeline(&sim->swarm)) {
            config->compaction_check_ms = sim->swarm.compaction_check_ms;
            config->compaction_memory_bytes = COMPACTION_MEMORY_BYTES;
        }
        tiering_configure_broker(&sim->swarm.tier, config);
        config->backup_interval_ms = sim->swarm.backup_interval_ms;
        config->backup_keep = sim->swarm.backup_keep;
        config->backup_retry_ms = sim->swarm.backup_retry_ms;
        config->offsets_topic_partitions = 1;
        config->group_initial_rebalance_delay_ms = sim->swarm.group_delay_ms;
        config->group_min_session_timeout_ms = 1;
        if (sim->swarm.has[SWARM_MOVE]) {
            config->leader_balance_delay_ms = LEADER_BALANCE_DELAY_MS;
        }
    }
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        sim->is_out[i] = sim->swarm.has[SWARM_JOIN] && i > sim->swarm.controllers;
        if (!sim->is_out[i]) {
            hosts_start(sim, i);
        }
    }
}
