/* SPDX-License-Identifier: Apache-2.0
 *
 * drill.c -- runs one seed through its phases.
 *
 * Rules checked here:
 * - stuck: each phase ends within its bound of simulated time once no fault is left.  The failure
 *   names the missing step: topics, a write, a reader, replicas that agree, or the end of a broker.
 * - stray-stream: a clean end leaves nothing to replay, and feature level 1 has no write-ahead
 * stream.
 * - gave-up: a process ends by itself, or refuses to start, only because of a disk fault.
 * - late-controller: a broker that starts opens the controller group before all others.
 * - unclean-end: a broker that is asked to end exits with status 0.
 */
#include "drill/drill.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/broker.h"
#include "broker/config/config_table.h"
#include "cluster/feature.h"
#include "drill/replica_files.h"
#include "drill/rest.h"
#include "log/wal_files.h"
#include "replica/group.h"
#include "wire/fetch.h"

#include <stdio.h>
#include <string.h>

#define MS 1000000ull
#define SETUP_NS (120000 * MS)
#define SETTLE_NS (120000 * MS)
#define WRITE_NS (10000 * MS)
#define READ_NS (30000 * MS)
#define END_NS (120000 * MS)
#define SLOW_VOTES_NS (60000 * MS)
#define HUNG_SYNC_NS (20000 * MS)
#define PIPELINE_NS (60000 * MS)
#define FETCH_LEADER_ONLY_VERSION 10
#define MEMBER_BEAT_MS 400
#define WATCH_NS (50 * MS)
#define COMPACTION_MEMORY_BYTES 65536 /* the minimum, which long keys fill at once */
#define LEADER_BALANCE_DELAY_MS 1000  /* where replicas move; the default elsewhere */

const char *drill_phase_name(enum drill_phase phase)
{
    static const char *const names[] = {"setup", "safety", "heal", "progress", "end"};
    require(phase <= DRILL_END);
    return names[phase];
}

static void enter(struct drill *drill, enum drill_phase phase)
{
    drill->phase = phase;
    sim_world_trace(drill->world, "phase %s", drill_phase_name(phase));
}

/* ---- Brokers ---- */

static void start(struct drill *drill, uint32_t host)
{
    drill->start_due_ns[host] = 0;
    sim_host_start_broker(drill->hosts[host], &drill->configs[host]);
}

/* Fails the run if a process ended by itself without a fault that explains it. */
static void judge_end(struct drill *drill, uint32_t host)
{
    enum sim_end end = sim_host_end(drill->hosts[host]);
    bool by_itself = end == SIM_END_ABANDONED || end == SIM_END_REFUSED;
    drill->ends_judged[host] = sim_host_starts(drill->hosts[host]);
    bool leaves = drill->crew != NULL && drill_crew_excuses(drill->crew, host);
    if (by_itself && !leaves && !atlas_excuses(drill->atlas, host)) {
        sim_world_fail(drill->world, "gave-up: broker %u %s: %s", host,
                       end == SIM_END_REFUSED ? "refused to start" : "ended by itself",
                       sim_host_end_reason(drill->hosts[host]));
    }
}

/* Looks once at each start, as soon as the first groups run.  A replica of the controller group
 * that is replaced later starts behind the others. */
static void judge_start(struct drill *drill, uint32_t host)
{
    struct broker *broker = sim_host_broker(drill->hosts[host]);
    struct replica_manager *replicas = broker == NULL ? NULL : broker_shard_at(broker, 0)->replicas;
    uint32_t starts = sim_host_starts(drill->hosts[host]);
    size_t position = 0;
    if (replicas == NULL || drill->starts_judged[host] == starts ||
        replica_group_next(replicas, &position) == NULL) {
        return;
    }
    drill->starts_judged[host] = starts;
    if (strcmp(replica_group_state_text(replicas, CLUSTER_CONTROLLER_GROUP_ID), "starting") == 0) {
        sim_world_fail(drill->world,
                       "late-controller: broker %u opens other groups before the controller group",
                       host);
    }
}

/* Ends a broker that waits for a restart after a disk fault, as an operator would. */
static void tend(struct drill *drill, uint32_t host)
{
    bool is_calm = drill->phase == DRILL_HEAL || drill->phase == DRILL_PROGRESS;
    if (is_calm && sim_host_state(drill->hosts[host]) == SIM_HOST_RUNNING &&
        rest_host_awaits_restart(drill, host)) {
        sim_host_terminate(drill->hosts[host]);
    }
}

/* No partition of a world grows enough for a regular snapshot.  Open transactions and groups must
 * survive one, though. */
static void hasten_snapshots(struct drill *drill, uint32_t host)
{
    struct broker *broker = sim_host_broker(drill->hosts[host]);
    for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
        struct replica_manager *replicas = broker_shard_at(broker, i)->replicas;
        struct replica_group *group;
        size_t position = 0;
        while (replicas != NULL && (group = replica_group_next(replicas, &position)) != NULL) {
            if (group->id != CLUSTER_CONTROLLER_GROUP_ID) {
                group->snapshot_bytes = drill->swarm.pipeline.snapshot_bytes;
            }
        }
    }
}

static void watch_host(struct drill *drill, uint32_t host)
{
    enum sim_host_state state = sim_host_state(drill->hosts[host]);
    uint64_t now_ns = sim_world_now_ns(drill->world);
    tend(drill, host);
    judge_start(drill, host);
    if (drill->swarm.pipeline.snapshot_bytes > 0) {
        hasten_snapshots(drill, host);
    }
    if (state != SIM_HOST_OFF && state != SIM_HOST_IDLE) {
        return;
    }
    if (drill->ends_judged[host] != sim_host_starts(drill->hosts[host])) {
        judge_end(drill, host);
    }
    if (drill->stays_down[host] || drill->is_out[host] || drill->phase == DRILL_END ||
        (drill->crew != NULL && drill_crew_keeps_down(drill->crew, host))) {
        return;
    }
    if (drill->start_due_ns[host] == 0) {
        uint64_t max_ms = drill->phase == DRILL_SAFETY ? 4000 : 200;
        drill->start_due_ns[host] = now_ns + (1 + prng_below(&drill->prng, max_ms)) * MS;
    }
    if (now_ns >= drill->start_due_ns[host]) {
        start(drill, host);
    }
}

static void configure_pipeline(const struct pipeline_plan *plan, struct broker_config *config)
{
    config->founding_transaction_version = plan->transaction_version;
    config->transaction_topic_partitions = plan->coordinators;
    if (plan->id_expiration_ms > 0) {
        config->transactional_id_expiration_ms = plan->id_expiration_ms;
    }
    config->enable_follower_read = plan->reads_followers;
    config->consumer_session =
        (struct config_group_time){plan->session_ms, plan->session_ms, plan->session_ms};
    config->consumer_heartbeat =
        (struct config_group_time){MEMBER_BEAT_MS, MEMBER_BEAT_MS, MEMBER_BEAT_MS};
}

static void make_hosts(struct drill *drill)
{
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        struct broker_config *config = &drill->configs[i];
        drill->hosts[i] = sim_host_new(drill->world, i);
        sim_broker_config(config, drill->hosts[i], drill->swarm.controllers, drill->swarm.shards);
        config->heartbeat_ms = drill->swarm.heartbeat_ms;
        config->election_ms = drill->swarm.election_ms;
        config->retention_check_ms = drill->swarm.retention_check_ms;
        config->scrub_interval_ms = drill->swarm.scrub_ms;
        config->auto_create_topics = false;
        config->founding_level = drill->swarm.has[SWARM_LEVEL_1] ? 1 : 0;
        if (swarm_has_pipeline(&drill->swarm)) {
            configure_pipeline(&drill->swarm.pipeline, config);
        }
        if (drill->swarm.has[SWARM_COMPACT] || swarm_has_pipeline(&drill->swarm)) {
            config->compaction_check_ms = drill->swarm.compaction_check_ms;
            config->compaction_memory_bytes = COMPACTION_MEMORY_BYTES;
        }
        config->offsets_topic_partitions = 1;
        config->group_initial_rebalance_delay_ms = drill->swarm.group_delay_ms;
        config->group_min_session_timeout_ms = 1;
        if (drill->swarm.has[SWARM_MOVE]) {
            config->leader_balance_delay_ms = LEADER_BALANCE_DELAY_MS;
        }
    }
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        drill->is_out[i] = drill->swarm.has[SWARM_JOIN] && i > drill->swarm.controllers;
        if (!drill->is_out[i]) {
            start(drill, i);
        }
    }
}

/* ---- Clients ---- */

_Static_assert(DRILL_FIRST_CLIENT_HOST + DRILL_CLIENTS_MAX <= SIM_HOSTS_MAX + 1,
               "every client has a host");

struct client *drill_add_client(struct drill *drill, struct history *history)
{
    require(drill->client_count < DRILL_CLIENTS_MAX);
    struct client *client = client_new(drill->world, DRILL_FIRST_CLIENT_HOST + drill->client_count,
                                       drill->swarm.brokers, history,
                                       history == &drill->history ? drill->leaders : NULL);
    drill->clients[drill->client_count++] = client;
    return client;
}

static struct client *add_client(struct drill *drill)
{
    return drill_add_client(drill, &drill->history);
}

static void add_producer(struct drill *drill)
{
    const struct swarm *swarm = &drill->swarm;
    uint64_t kind = prng_below(&drill->prng, 10);
    bool changes_ids = swarm->has[SWARM_OVERLOAD] || swarm->has[SWARM_EXPIRY];
    kind = changes_ids && drill->producer_count == 0 ? 0 : kind;
    struct producer_options options = {
        .is_idempotent = kind < 6,
        .changes_ids = changes_ids && kind < 6,
        .has_sleepers = swarm->has[SWARM_EXPIRY],
        .is_timeless = swarm->has[SWARM_TIMELESS],
        .acks = kind == 9 ? 1 : -1,
        .mean_ms = swarm->produce_mean_ms,
        .burst_ms = swarm->burst_ms,
        .lull_ms = swarm->lull_ms,
        .records_max = swarm->records_max,
        .record_bytes_max = swarm->record_bytes_max,
        .window = swarm->window,
        .timeout_ms = (uint32_t)(500 + prng_below(&drill->prng, 5000)),
    };
    drill->producers[drill->producer_count++] = drill_producer_new(add_client(drill), &options);
}

static void add_consumer(struct drill *drill)
{
    struct consumer_options options = {
        .restart_mean_ms = (uint32_t)(2000 + prng_below(&drill->prng, 20000)),
        .ask_mean_ms = (uint32_t)(200 + prng_below(&drill->prng, 1000)),
    };
    struct client *client = add_client(drill);
    if (drill->swarm.pipeline.reads_followers) {
        /* The rules of these consumers hold at leaders. */
        client_speak(client, CLIENT_FETCH, FETCH_LEADER_ONLY_VERSION);
    }
    drill->consumers[drill->consumer_count++] = drill_consumer_new(client, &options);
}

static void add_member(struct drill *drill)
{
    struct member_options options = {
        .session_ms = (uint32_t)(500 + prng_below(&drill->prng, 4000)),
        .rebalance_ms = (uint32_t)(300 + prng_below(&drill->prng, 3000)),
        .whim_mean_ms = (uint32_t)(1000 + prng_below(&drill->prng, 8000)),
    };
    drill->members[drill->member_count++] =
        drill_member_new(add_client(drill), drill->groups, &options);
}

/* Reads every live topic, also one that reuses a name. */
static void make_reader(struct drill *drill)
{
    struct consumer_options options = {.is_last = true};
    struct client *client = add_client(drill);
    client_speak(client, CLIENT_FETCH, FETCH_VERSION_MAX);
    drill->reader = drill_consumer_new(client, &options);
}

static void make_prober(struct drill *drill)
{
    struct producer_options options = {
        .is_idempotent = true,
        .acks = -1,
        .mean_ms = 200,
        .records_max = 1,
        .record_bytes_max = 100,
        .window = 1,
        .timeout_ms = 3000,
    };
    struct client *client = add_client(drill);
    client_be_wary(client);
    drill->prober = drill_producer_new(client, &options);
}

/* ---- Running ---- */

static void watch(struct drill *drill)
{
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        watch_host(drill, i);
    }
    if (drill->swarm.has[SWARM_OVERLOAD]) {
        overload_watch(&drill->overload, drill);
    }
    expiry_watch(&drill->expiry, drill);
    atlas_watch(drill->atlas);
    drill->next_watch_ns = sim_world_now_ns(drill->world) + WATCH_NS;
}

typedef bool (*drill_condition)(struct drill *drill);

static bool never(struct drill *drill)
{
    (void)drill;
    return false;
}

/* Runs until the condition holds; checks it from time to time.  Returns false when the time is over
 * or a rule was broken. */
static bool run_until(struct drill *drill, uint64_t bound_ns, drill_condition holds)
{
    uint64_t end_ns = sim_world_now_ns(drill->world) + bound_ns;
    while (sim_world_failure(drill->world) == NULL && sim_world_step(drill->world)) {
        check_raft_run(drill->raft);
        if (sim_world_now_ns(drill->world) >= drill->next_watch_ns) {
            watch(drill);
            if (holds(drill)) {
                return sim_world_failure(drill->world) == NULL;
            }
        }
        if (sim_world_now_ns(drill->world) >= end_ns) {
            return false;
        }
    }
    return false;
}

static bool stuck(struct drill *drill, const char *what)
{
    char why[300] = "";
    (void)rest_cluster_is_at_rest(drill, why, sizeof why);
    if (sim_world_failure(drill->world) == NULL) {
        sim_world_fail(drill->world, "stuck: %s (phase %s; %s)", what,
                       drill_phase_name(drill->phase), why);
    }
    return false;
}

/* ---- Phases ---- */

static bool topics_are_made(struct drill *drill)
{
    return drill_admin_is_ready(drill->admin) &&
           (drill->pipeline == NULL || pipeline_has_topics(drill->pipeline));
}

/* Asks every host: a replica that a slow disk has not created yet has no vote to save. */
static bool crowd_is_led(struct drill *drill)
{
    return drill_crowd_is_made(drill->crowd) && rest_cluster_is_at_rest(drill, NULL, 0);
}

static uint32_t count_hung_disks(struct drill *drill)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        struct broker *broker = sim_host_broker(drill->hosts[i]);
        for (uint32_t j = 0; broker != NULL && j < broker_shard_count(broker); j++) {
            count +=
                (uint32_t)counter_read(&broker_shard_at(broker, j)->stats.shards_with_hung_disk);
        }
    }
    return count;
}

static bool is_led_or_hung(struct drill *drill)
{
    return count_hung_disks(drill) > 0 || rest_all_are_led(drill);
}

static bool has_hung_disk(struct drill *drill)
{
    return count_hung_disks(drill) > 0;
}

static bool is_whole_again(struct drill *drill)
{
    return count_hung_disks(drill) == 0 && rest_cluster_is_at_rest(drill, NULL, 0);
}

/* Sets the duration of syncs of one host; 0: the world's own. */
static void set_syncs(struct drill *drill, uint32_t host, uint64_t sync_ns)
{
    struct sim_disk_options options = drill->swarm.world.disk;
    if (sync_ns > 0) {
        options.sync_min_ns = sync_ns;
        options.sync_max_ns = sync_ns;
    }
    sim_disk_set_options(drill->hosts[host], &options);
}

static void set_all_syncs(struct drill *drill, uint64_t sync_ns)
{
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        set_syncs(drill, i, sync_ns);
    }
}

static uint32_t count_led_by(struct drill *drill, uint32_t host)
{
    const struct cluster_metadata *metadata = rest_metadata(drill);
    const struct cluster_topic *topic;
    size_t position = 0;
    uint32_t count = 0;
    while (metadata != NULL && (topic = cluster_topic_next(metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct replica_group_view view;
            count += rest_find_leader(drill, topic->partitions[i].group_id, &view) == host;
        }
    }
    return count;
}

/* Kills one of many brokers with slow disks.  Hundreds of groups vote at once and must elect
 * leaders while the disks stay slow.  No broker may take its disk for a hung one: it would transfer
 * its leaderships and cause more votes. */
static bool endure_slow_votes(struct drill *drill, uint32_t host)
{
    uint32_t led = count_led_by(drill, host);
    sim_world_trace(drill->world, "broker %u leads %u partitions", host, led);
    set_all_syncs(drill, swarm_crowd_sync_ms(&drill->swarm, led) * MS);
    drill->stays_down[host] = true;
    sim_host_kill(drill->hosts[host]);
    uint64_t begin_ns = sim_world_now_ns(drill->world);
    if (!run_until(drill, SLOW_VOTES_NS, is_led_or_hung)) {
        return stuck(drill, "slow-votes: groups on slow disks do not elect leaders");
    }
    if (count_hung_disks(drill) > 0) {
        return stuck(drill, "slow-votes: a broker takes its slow disk for one that hangs");
    }
    sim_world_trace(drill->world, "every group is led again after %lu ms",
                    (unsigned long)((sim_world_now_ns(drill->world) - begin_ns) / MS));
    drill->stays_down[host] = false;
    set_all_syncs(drill, 0);
    return run_until(drill, SETUP_NS, is_whole_again) || stuck(drill, "the crowd does not settle");
}

/* Returns a host that leads a group with a replica on this host; 0: none. */
static uint32_t leader_over(struct drill *drill, uint32_t host)
{
    const struct cluster_metadata *metadata = rest_metadata(drill);
    const struct cluster_topic *topic;
    size_t position = 0;
    while (metadata != NULL && (topic = cluster_topic_next(metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct replica_group_view view;
            uint32_t ignored;
            uint32_t leader = rest_find_leader(drill, topic->partitions[i].group_id, &view);
            if (leader != 0 && leader != host &&
                cluster_partition_find_replica(&topic->partitions[i], host, &ignored)) {
                return leader;
            }
        }
    }
    return 0;
}

/* Hangs the disk of a broker and kills a leader of its groups, so that these groups vote.  The
 * broker must report the hung disk. */
static bool notice_hung_disk(struct drill *drill, uint32_t hung)
{
    uint32_t host = leader_over(drill, hung);
    require(host != 0); /* the broker of the hung disk has just returned, so it leads few groups */
    set_syncs(drill, hung, HUNG_SYNC_NS);
    drill->stays_down[host] = true;
    sim_host_kill(drill->hosts[host]);
    if (!run_until(drill, HUNG_SYNC_NS, has_hung_disk)) {
        return stuck(drill, "hung-disk: a broker does not notice that its disk hangs");
    }
    drill->stays_down[host] = false;
    set_syncs(drill, hung, 0);
    return run_until(drill, SETUP_NS, is_whole_again) || stuck(drill, "the crowd does not settle");
}

static bool try_crowd(struct drill *drill)
{
    /* The first hosts belong to the cluster from its start. */
    uint32_t host = 1 + (uint32_t)prng_below(&drill->prng, drill->swarm.controllers);
    drill->crowd = drill_crowd_new(add_client(drill), drill->swarm.crowd_partitions, 3);
    if (!run_until(drill, SETUP_NS, crowd_is_led)) {
        return stuck(drill, "the crowd is not led");
    }
    return endure_slow_votes(drill, host) && notice_hung_disk(drill, host);
}

static bool set_up(struct drill *drill)
{
    enter(drill, DRILL_SETUP);
    make_hosts(drill);
    drill->admin = drill_admin_new(add_client(drill), &drill->swarm);
    drill->pipeline = swarm_has_pipeline(&drill->swarm) ? pipeline_new(drill) : NULL;
    if (!run_until(drill, SETUP_NS, topics_are_made)) {
        return stuck(drill, "the topics are not made");
    }
    if (drill->swarm.has[SWARM_CROWD] && !try_crowd(drill)) {
        return false;
    }
    for (uint32_t i = 0; i < drill->swarm.producers; i++) {
        add_producer(drill);
    }
    for (uint32_t i = 0; i < drill->swarm.consumers; i++) {
        add_consumer(drill);
    }
    for (uint32_t i = 0; i < drill->swarm.members; i++) {
        add_member(drill);
    }
    if (drill->swarm.has[SWARM_MOVE]) {
        drill->mover = drill_mover_new(add_client(drill), drill->swarm.brokers);
    }
    if (drill->swarm.has[SWARM_CONFIGS] || drill->swarm.has[SWARM_TRIM]) {
        drill->curator = drill_curator_new(add_client(drill));
    }
    if (drill->swarm.has[SWARM_JOIN]) {
        drill->crew = drill_crew_new(add_client(drill), drill);
    }
    if (drill->swarm.has[SWARM_KEEPER]) {
        drill->keeper = drill_keeper_new(add_client(drill), drill);
    }
    return true;
}

static bool first_has_ended(struct drill *drill)
{
    enum sim_host_state state = sim_host_state(drill->hosts[1]);
    return state == SIM_HOST_OFF || state == SIM_HOST_IDLE;
}

/* Lets the broker write, die, replay, write and end, until the power fails. */
static void sweep(struct drill *drill)
{
    struct sim_host *host = drill->hosts[1];
    uint64_t operation = 1 + drill->swarm.seed % SWARM_SWEEP_SEEDS;
    uint64_t before = sim_host_operations(host);
    drill->stays_down[1] = true;
    sim_host_crash_at_operation(host, operation, SIM_CRASH_POWER);
    if (!run_until(drill, drill->swarm.safety_ms * MS, first_has_ended)) {
        sim_host_kill(host);
        start(drill, 1);
        sim_host_crash_at_operation(host, operation - (sim_host_operations(host) - before),
                                    SIM_CRASH_POWER);
    }
    if (!run_until(drill, drill->swarm.safety_ms * MS, first_has_ended)) {
        sim_host_terminate(host);
        (void)run_until(drill, END_NS, first_has_ended);
    }
    sim_world_trace(drill->world, "swept %lu operations",
                    (unsigned long)(sim_host_operations(host) - before));
    if (operation == SWARM_SWEEP_SEEDS && sim_host_end(host) != SIM_END_CLEAN) {
        sim_world_fail(drill->world,
                       "sweep: the world has more operations than the sweep has seeds");
    }
    sim_host_crash_at_operation(host, 0, SIM_CRASH_POWER);
    sim_host_cut_power(host);
    drill->stays_down[1] = false;
}

static void rage(struct drill *drill)
{
    enter(drill, DRILL_SAFETY);
    if (drill->swarm.has[SWARM_SWEEP]) {
        sweep(drill);
        return;
    }
    if (drill->pipeline != NULL) {
        pipeline_start(drill->pipeline);
        drill_upgrader_start(&drill->upgrader, add_client(drill), CLUSTER_FEATURES,
                             prng_below(&drill->prng, drill->swarm.safety_ms / 3));
    } else if (drill->swarm.has[SWARM_LEVEL_1]) {
        drill_upgrader_start(&drill->upgrader, add_client(drill), 1,
                             prng_below(&drill->prng, 2ull * drill->swarm.safety_ms));
    }
    atlas_begin(drill->atlas);
    (void)run_until(drill, drill->swarm.safety_ms * MS, never);
    drill_upgrader_stop(&drill->upgrader);
    if (drill->pipeline != NULL) {
        pipeline_quiet(drill->pipeline);
    }
}

static bool is_settled(struct drill *drill)
{
    if (!drill_admin_is_idle(drill->admin) || atlas_has_injured(drill->atlas) ||
        (drill->mover != NULL && !drill_mover_is_idle(drill->mover)) ||
        (drill->curator != NULL && !drill_curator_is_idle(drill->curator)) ||
        (drill->crew != NULL && !drill_crew_is_idle(drill->crew)) ||
        !rest_cluster_is_at_rest(drill, NULL, 0)) {
        return false;
    }
    for (uint32_t i = 0; i < drill->producer_count; i++) {
        if (!drill_producer_is_done(drill->producers[i])) {
            return false;
        }
    }
    return true;
}

static bool is_written(struct drill *drill)
{
    return is_settled(drill) && replica_files_are_written(drill);
}

static bool probes_are_acked(struct drill *drill)
{
    return drill_producer_is_done(drill->prober);
}

static bool all_is_read(struct drill *drill)
{
    const struct history *history = &drill->history;
    for (uint32_t i = 0; i < history->topic_count; i++) {
        const struct history_topic *topic = &history->topics[i];
        for (uint32_t j = 0; topic->state == HISTORY_TOPIC_LIVE && j < topic->partition_count;
             j++) {
            if (drill_consumer_position(drill->reader, i, j) <= topic->partitions[j].acked_max) {
                return false;
            }
        }
    }
    return true;
}

static bool group_has_caught_up(struct drill *drill)
{
    return drill->member_count == 0 || check_group_has_caught_up(drill->groups);
}

/* Checks the committed offsets of topics when the cluster is at rest as well. */
static bool offsets_are_judged(struct drill *drill)
{
    return drill->keeper == NULL || drill_keeper_judged(drill->keeper) > drill->judged_before;
}

static bool pipeline_has_ended(struct drill *drill)
{
    return drill->pipeline == NULL || pipeline_finish(drill->pipeline) == NULL;
}

static bool prober_is_ready(struct drill *drill)
{
    return drill_producer_is_ready(drill->prober);
}

/* Writes to every partition of all live topics; each must take the write within a bound. */
static bool probe(struct drill *drill)
{
    if (!run_until(drill, WRITE_NS, prober_is_ready)) {
        return stuck(drill, "no producer id is given out");
    }
    drill_producer_quiet(drill->prober);
    for (uint32_t i = 0; i < drill->history.topic_count; i++) {
        const struct history_topic *topic = &drill->history.topics[i];
        for (uint32_t j = 0; topic->state == HISTORY_TOPIC_LIVE && j < topic->partition_count;
             j++) {
            drill_producer_send_one(drill->prober, i, j);
        }
    }
    return run_until(drill, WRITE_NS, probes_are_acked) ||
           stuck(drill, "a partition takes no write");
}

static bool heal(struct drill *drill)
{
    enter(drill, DRILL_HEAL);
    atlas_calm(drill->atlas);
    /* A replica that moves to a broker that is down waits for the broker. */
    bool bears_one_down = swarm_bears_a_loss(&drill->swarm) && !atlas_has_injured(drill->atlas) &&
                          drill->mover == NULL && drill->crew == NULL;
    if (bears_one_down && prng_below(&drill->prng, 4) == 0) {
        uint32_t host = 1 + (uint32_t)prng_below(&drill->prng, drill->swarm.brokers);
        if (!rest_vote_is_missing(drill,
                                  host)) { /* while the broker is down, it cannot become a voter */
            drill->stays_down[host] = true;
            sim_host_kill(drill->hosts[host]);
        }
    }
    for (uint32_t i = 0; i < drill->producer_count; i++) {
        drill_producer_quiet(drill->producers[i]);
    }
    for (uint32_t i = 0; i < drill->member_count; i++) {
        drill_member_quiet(drill->members[i]);
    }
    make_prober(drill);
    uint64_t begin_ns = sim_world_now_ns(drill->world);
    if (!probe(drill)) {
        return false;
    }
    sim_world_trace(drill->world, "every partition has taken a write after %lu ms",
                    (unsigned long)((sim_world_now_ns(drill->world) - begin_ns) / MS));
    return run_until(drill, SETTLE_NS, is_settled) || stuck(drill, "the cluster does not settle");
}

/* Adds the records that the running brokers compacted away. */
static void count_compacted(struct drill *drill)
{
    for (uint32_t host = 1; host <= drill->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(drill->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            struct counter *removed = &broker_shard_at(broker, i)->stats.compaction_records_removed;
            drill->compacted += counter_read(removed);
        }
    }
}

static bool make_progress(struct drill *drill)
{
    enter(drill, DRILL_PROGRESS);
    if (!probe(drill)) {
        return false;
    }
    drill->history.is_at_end = true;
    make_reader(drill);
    for (uint32_t i = 0; i < drill->client_count; i++) {
        client_be_wary(drill->clients[i]); /* from now on every client has a deadline */
    }
    if (!run_until(drill, READ_NS, all_is_read)) {
        return stuck(drill, "a reader does not reach the end");
    }
    check_nothing_lost(&drill->history);
    if (!run_until(drill, READ_NS, group_has_caught_up)) {
        return stuck(drill, "group-lag: the members of the group do not catch up");
    }
    if (!pipeline_has_ended(drill) && !run_until(drill, PIPELINE_NS, pipeline_has_ended)) {
        const char *awaited = pipeline_finish(drill->pipeline);
        return stuck(drill, awaited != NULL ? awaited : "the pipeline ends too late");
    }
    if (!run_until(drill, SETTLE_NS, is_settled)) {
        return stuck(drill, "the replicas do not agree");
    }
    drill->judged_before = drill->keeper == NULL ? 0 : drill_keeper_judged(drill->keeper);
    if (!run_until(drill, READ_NS, offsets_are_judged)) {
        return stuck(drill, "nobody tells what is committed");
    }
    if (!replica_files_are_written(drill) && !run_until(drill, READ_NS, is_written)) {
        return stuck(drill, "deferred appends do not reach their segments");
    }
    count_compacted(drill);
    check_replicas_equal(drill);
    check_states_equal(drill);
    check_topics_at_rest(drill);
    check_configs_at_rest(drill);
    check_places_at_rest(drill);
    return sim_world_failure(drill->world) == NULL;
}

static bool all_have_ended(struct drill *drill)
{
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        if (sim_host_state(drill->hosts[i]) != SIM_HOST_IDLE && !drill->stays_down[i] &&
            !drill->is_out[i]) {
            return false;
        }
    }
    return true;
}

static bool check_left_file(const char *path, uint64_t size_bytes, void *context)
{
    struct drill *drill = context;
    bool is_level_1 = drill->swarm.has[SWARM_LEVEL_1] && !drill->upgrader.has_asked;
    /* A creation that met a full disk leaves laps of one empty block. */
    bool is_lap = strstr(path, "/wal/") != NULL && strstr(path, ".damaged-") == NULL &&
                  size_bytes > WAL_BLOCK_BYTES;
    if (is_lap || (is_level_1 && strstr(path, WAL_STATE_SUFFIX) != NULL)) {
        sim_world_fail(drill->world, "stray-stream: a broker has left %s", path);
    }
    return true;
}

static bool end(struct drill *drill)
{
    enter(drill, DRILL_END);
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        if (!drill->stays_down[i] && !drill->is_out[i]) {
            sim_host_terminate(drill->hosts[i]);
        }
    }
    if (!run_until(drill, END_NS, all_have_ended)) {
        return stuck(drill, "a broker does not end");
    }
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        if (drill->stays_down[i] || drill->is_out[i]) {
            continue;
        }
        if (sim_host_end(drill->hosts[i]) == SIM_END_CLEAN) {
            sim_disk_list(drill->hosts[i], check_left_file, drill);
        } else {
            sim_world_fail(drill->world, "unclean-end: broker %u: %s", i,
                           sim_host_end_reason(drill->hosts[i]));
        }
    }
    return sim_world_failure(drill->world) == NULL;
}

/* ---- One seed ---- */

static void free_all(struct drill *drill)
{
    for (uint32_t i = 0; i < drill->producer_count; i++) {
        drill_producer_free(drill->producers[i]);
    }
    for (uint32_t i = 0; i < drill->consumer_count; i++) {
        drill_consumer_free(drill->consumers[i]);
    }
    for (uint32_t i = 0; i < drill->member_count; i++) {
        drill_member_free(drill->members[i]);
    }
    if (drill->reader != NULL) {
        drill_consumer_free(drill->reader);
    }
    if (drill->prober != NULL) {
        drill_producer_free(drill->prober);
    }
    if (drill->admin != NULL) {
        drill_admin_free(drill->admin);
    }
    if (drill->mover != NULL) {
        drill_mover_free(drill->mover);
    }
    if (drill->curator != NULL) {
        drill_curator_free(drill->curator);
    }
    if (drill->crew != NULL) {
        drill_crew_free(drill->crew);
    }
    if (drill->keeper != NULL) {
        drill_keeper_free(drill->keeper);
    }
    if (drill->pipeline != NULL) {
        pipeline_free(drill->pipeline);
    }
    if (drill->crowd != NULL) {
        drill_crowd_free(drill->crowd);
    }
    for (uint32_t i = 0; i < drill->client_count; i++) {
        client_free(drill->clients[i]);
    }
    sim_world_free(drill->world);
    atlas_free(drill->atlas);
    check_raft_free(drill->raft);
    check_leaders_free(drill->leaders);
    check_groups_free(drill->groups);
    history_free(&drill->history);
    expiry_free(&drill->expiry);
    for (uint32_t i = 1; i <= drill->swarm.brokers; i++) {
        broker_config_free(&drill->configs[i]);
    }
}

static void report(const struct drill *drill, const char *with, const char *program)
{
    fflush(stdout);
    sim_world_print_log(drill->world, stderr);
    fprintf(stderr, "\nseed %lu FAILED at %.3f s, step %lu, phase %s\n  %s\n",
            (unsigned long)drill->swarm.seed, (double)sim_world_now_ns(drill->world) / 1e9,
            (unsigned long)sim_world_steps(drill->world), drill_phase_name(drill->phase),
            sim_world_failure(drill->world));
    swarm_print(&drill->swarm, stderr);
    fprintf(stderr, "replay: %s --seed %lu%s%s\n", program, (unsigned long)drill->swarm.seed,
            with[0] == 0 ? "" : " --with ", with);
}

bool drill_run(uint64_t seed, const char *with, bool is_verbose, const char *program,
               struct drill_totals *totals)
{
    struct drill *drill = memory_allocate_zeroed(sizeof *drill);
    swarm_draw(&drill->swarm, seed, with);
    uint64_t world_seed = drill->swarm.has[SWARM_SWEEP] ? seed / SWARM_SWEEP_SEEDS : seed;
    prng_init(&drill->prng, world_seed ^ 0x6472696c6cull);
    drill->swarm.world.is_verbose = is_verbose;
    if (is_verbose) {
        swarm_print(&drill->swarm, stderr);
    }
    drill->world = sim_world_new(&drill->swarm.world);
    history_init(&drill->history, drill->world);
    drill->leaders = check_leaders_new(&drill->history);
    drill->groups = check_groups_new(&drill->history);
    drill->raft = check_raft_new(drill);
    drill->atlas = atlas_new(drill);

    if (set_up(drill)) {
        rage(drill);
        (void)(sim_world_failure(drill->world) == NULL && heal(drill) && make_progress(drill) &&
               end(drill));
    }
    bool good = sim_world_failure(drill->world) == NULL;
    if (!good) {
        report(drill, with, program);
    }
    totals->digest =
        (totals->digest ^ sim_world_digest(drill->world)) * UINT64_C(0x9e3779b97f4a7c15);
    totals->steps += sim_world_steps(drill->world);
    totals->simulated_ns += sim_world_now_ns(drill->world);
    totals->acked += drill->history.acked;
    totals->read += drill->history.records_read;
    totals->faults += atlas_faults(drill->atlas);
    totals->commits += check_raft_commits(drill->raft);
    totals->group_commits += check_commits_acked(drill->groups);
    totals->compacted += drill->compacted;
    if (drill->curator != NULL) {
        totals->altered += drill_curator_altered(drill->curator);
        totals->trimmed += drill_curator_trimmed(drill->curator);
    }
    if (drill->crew != NULL) {
        totals->joined += drill_crew_joined(drill->crew);
        totals->left += drill_crew_left(drill->crew);
    }
    if (drill->pipeline != NULL) {
        pipeline_add_totals(drill->pipeline, totals);
    }
    totals->generations += (uint64_t)(check_generation(drill->groups) + 1);
    free_all(drill);
    memory_free(drill);
    return good;
}
