/* SPDX-License-Identifier: Apache-2.0
 *
 * cluster_sim.c -- runs one seed through its phases.
 *
 * Rules checked here:
 * - stuck: each phase ends within its bound of simulated time once no fault is left.  The failure
 *   names the missing step: topics, a write, a reader, replicas that agree, or the end of a broker.
 * - stray-stream: a clean end leaves nothing to replay.
 * - unclean-end: a broker that is asked to end exits with status 0.
 */
#include "cluster_sim/cluster_sim.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/broker.h"
#include "broker/config/config_table.h"
#include "cluster/feature.h"
#include "cluster_sim/backup/disasters.h"
#include "cluster_sim/hosts.h"
#include "cluster_sim/replica_files.h"
#include "cluster_sim/rest.h"
#include "cluster_sim/signals.h"
#include "log/wal/wal_files.h"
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
#define DELAYED_NS (400000 * MS) /* a clock that was wrong may count for five minutes */
#define FETCH_LEADER_ONLY_VERSION 10
#define WATCH_NS (50 * MS)

const char *cluster_sim_phase_name(enum cluster_sim_phase phase)
{
    static const char *const names[] = {"setup", "safety", "heal", "progress", "end"};
    require(phase <= CLUSTER_SIM_END);
    return names[phase];
}

static void enter(struct cluster_sim *sim, enum cluster_sim_phase phase)
{
    sim->phase = phase;
    sim_world_trace(sim->world, "phase %s", cluster_sim_phase_name(phase));
}

/* ---- Clients ---- */

_Static_assert(CLUSTER_SIM_FIRST_CLIENT_HOST + CLUSTER_SIM_CLIENTS_MAX <= SIM_HOSTS_MAX + 1,
               "every client has a host");

struct client *cluster_sim_add_client(struct cluster_sim *sim, struct history *history)
{
    require(sim->client_count < CLUSTER_SIM_CLIENTS_MAX);
    struct client *client =
        client_new(sim->world, CLUSTER_SIM_FIRST_CLIENT_HOST + sim->client_count,
                   sim->swarm.brokers, history, history == &sim->history ? sim->leaders : NULL);
    sim->clients[sim->client_count++] = client;
    return client;
}

static struct client *add_client(struct cluster_sim *sim)
{
    return cluster_sim_add_client(sim, &sim->history);
}

static void add_producer(struct cluster_sim *sim)
{
    const struct swarm *swarm = &sim->swarm;
    uint64_t kind = prng_below(&sim->prng, 10);
    bool changes_ids = swarm->has[SWARM_OVERLOAD] || swarm->has[SWARM_EXPIRY];
    kind = changes_ids && sim->producer_count == 0 ? 0 : kind;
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
        .timeout_ms = (uint32_t)(500 + prng_below(&sim->prng, 5000)),
    };
    sim->producers[sim->producer_count++] = sim_producer_new(add_client(sim), &options);
}

static void add_consumer(struct cluster_sim *sim)
{
    struct consumer_options options = {
        .restart_mean_ms = (uint32_t)(2000 + prng_below(&sim->prng, 20000)),
        .ask_mean_ms = (uint32_t)(200 + prng_below(&sim->prng, 1000)),
    };
    struct client *client = add_client(sim);
    if (sim->swarm.pipeline.reads_followers) {
        /* The rules of these consumers hold at leaders. */
        client_speak(client, CLIENT_FETCH, FETCH_LEADER_ONLY_VERSION);
    }
    sim->consumers[sim->consumer_count++] = sim_consumer_new(client, &options);
}

static void add_member(struct cluster_sim *sim)
{
    struct member_options options = {
        .session_ms = (uint32_t)(500 + prng_below(&sim->prng, 4000)),
        .rebalance_ms = (uint32_t)(300 + prng_below(&sim->prng, 3000)),
        .whim_mean_ms = (uint32_t)(1000 + prng_below(&sim->prng, 8000)),
    };
    sim->members[sim->member_count++] = sim_member_new(add_client(sim), sim->groups, &options);
}

/* Reads every live topic, also one that reuses a name. */
static void make_reader(struct cluster_sim *sim)
{
    struct consumer_options options = {.is_last = true};
    struct client *client = add_client(sim);
    client_speak(client, CLIENT_FETCH, FETCH_VERSION_MAX);
    sim->reader = sim_consumer_new(client, &options);
}

static void make_prober(struct cluster_sim *sim)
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
    struct client *client = add_client(sim);
    client_be_wary(client);
    sim->prober = sim_producer_new(client, &options);
}

/* ---- Running ---- */

static void watch(struct cluster_sim *sim)
{
    hosts_watch(sim);
    if (sim->swarm.has[SWARM_OVERLOAD]) {
        overload_watch(&sim->overload, sim);
    }
    if (sim->swarm.has[SWARM_CRASH_LOOP]) {
        crash_loop_watch(&sim->crash_loop, sim);
    }
    if (sim->registrar != NULL) {
        sim_registrar_watch(sim->registrar);
    }
    clone_watch(sim);
    expiry_watch(&sim->expiry, sim);
    atlas_watch(sim->atlas);
    sim->next_watch_ns = sim_world_now_ns(sim->world) + WATCH_NS;
}

typedef bool (*cluster_sim_condition)(struct cluster_sim *sim);

static bool never(struct cluster_sim *sim)
{
    (void)sim;
    return false;
}

/* Runs until the condition holds; checks it from time to time.  Returns false when the time is over
 * or a rule was broken. */
static bool run_until(struct cluster_sim *sim, uint64_t bound_ns, cluster_sim_condition holds)
{
    uint64_t end_ns = sim_world_now_ns(sim->world) + bound_ns;
    while (sim_world_failure(sim->world) == NULL && sim_world_step(sim->world)) {
        check_raft_run(sim->raft);
        if (sim_world_now_ns(sim->world) >= sim->next_watch_ns) {
            watch(sim);
            if (holds(sim)) {
                return sim_world_failure(sim->world) == NULL;
            }
        }
        if (sim_world_now_ns(sim->world) >= end_ns) {
            return false;
        }
    }
    return false;
}

static bool stuck(struct cluster_sim *sim, const char *what)
{
    char why[300] = "";
    (void)rest_cluster_is_at_rest(sim, why, sizeof why);
    if (sim_world_failure(sim->world) == NULL) {
        sim_world_fail(sim->world, "stuck: %s (phase %s; %s)", what,
                       cluster_sim_phase_name(sim->phase), why);
    }
    return false;
}

/* ---- Phases ---- */

static bool topics_are_made(struct cluster_sim *sim)
{
    return sim_admin_is_ready(sim->admin) &&
           (sim->mirrorer == NULL || sim_mirrorer_has_topics(sim->mirrorer)) &&
           (sim->registrar == NULL || sim_registrar_has_schema(sim->registrar)) &&
           (sim->delayer == NULL || sim_delayer_has_topics(sim->delayer)) &&
           (sim->pipeline == NULL || pipeline_has_topics(sim->pipeline));
}

/* Asks every host: a replica that a slow disk has not created yet has no vote to save. */
static bool crowd_is_led(struct cluster_sim *sim)
{
    return sim_crowd_is_made(sim->crowd) && rest_cluster_is_at_rest(sim, NULL, 0);
}

static uint32_t count_hung_disks(struct cluster_sim *sim)
{
    uint32_t count = 0;
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        struct broker *broker = sim_host_broker(sim->hosts[i]);
        for (uint32_t j = 0; broker != NULL && j < broker_shard_count(broker); j++) {
            count +=
                (uint32_t)counter_read(&broker_shard_at(broker, j)->stats.shards_with_hung_disk);
        }
    }
    return count;
}

static bool is_led_or_hung(struct cluster_sim *sim)
{
    return count_hung_disks(sim) > 0 || rest_all_are_led(sim, sim->crowd_group_id_end);
}

static bool has_hung_disk(struct cluster_sim *sim)
{
    return count_hung_disks(sim) > 0;
}

static bool is_whole_again(struct cluster_sim *sim)
{
    return count_hung_disks(sim) == 0 && rest_cluster_is_at_rest(sim, NULL, 0);
}

/* Sets the duration of syncs of one host; 0: the world's own. */
static void set_syncs(struct cluster_sim *sim, uint32_t host, uint64_t sync_ns)
{
    struct sim_disk_options options = sim->swarm.world.disk;
    if (sync_ns > 0) {
        options.sync_min_ns = sync_ns;
        options.sync_max_ns = sync_ns;
    }
    sim_disk_set_options(sim->hosts[host], &options);
}

static void set_all_syncs(struct cluster_sim *sim, uint64_t sync_ns)
{
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        set_syncs(sim, i, sync_ns);
    }
}

static uint32_t count_led_by(struct cluster_sim *sim, uint32_t host)
{
    const struct cluster_metadata *metadata = rest_metadata(sim);
    const struct cluster_topic *topic;
    size_t position = 0;
    uint32_t count = 0;
    while (metadata != NULL && (topic = cluster_topic_next(metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct replica_group_view view;
            count += rest_find_leader(sim, topic->partitions[i].raft_group_id, &view) == host;
        }
    }
    return count;
}

/* Waits until the groups below group_id_end are led. */
static bool elect_on_slow_disks(struct cluster_sim *sim, uint64_t group_id_end)
{
    sim->crowd_group_id_end = group_id_end;
    if (!run_until(sim, SLOW_VOTES_NS, is_led_or_hung)) {
        return stuck(sim, "slow-votes: groups on slow disks do not elect leaders");
    }
    return count_hung_disks(sim) == 0 ||
           stuck(sim, "slow-votes: a broker takes its slow disk for one that hangs");
}

/* Kills one of many brokers with slow disks.  Hundreds of groups vote at once and must elect
 * leaders while the disks stay slow.  No broker may take its disk for a hung one: it would transfer
 * its leaderships and cause more votes. */
static bool endure_slow_votes(struct cluster_sim *sim, uint32_t host)
{
    uint32_t led = count_led_by(sim, host);
    uint64_t group_id_end = cluster_next_group_id(rest_metadata(sim));
    sim_world_trace(sim->world, "broker %u leads %u partitions", host, led);
    set_all_syncs(sim, swarm_crowd_sync_ms(&sim->swarm, led) * MS);
    sim->stays_down[host] = true;
    sim_host_kill(sim->hosts[host]);
    uint64_t begin_ns = sim_world_now_ns(sim->world);
    /* The groups that are created meanwhile get a time of their own, because they began later. */
    if (!elect_on_slow_disks(sim, group_id_end) ||
        !elect_on_slow_disks(sim, cluster_next_group_id(rest_metadata(sim)))) {
        return false;
    }
    sim_world_trace(sim->world, "every group is led again after %lu ms",
                    (unsigned long)((sim_world_now_ns(sim->world) - begin_ns) / MS));
    sim->stays_down[host] = false;
    set_all_syncs(sim, 0);
    return run_until(sim, SETUP_NS, is_whole_again) || stuck(sim, "the crowd does not settle");
}

/* Returns a host that leads a group with a replica on this host; 0: none. */
static uint32_t leader_over(struct cluster_sim *sim, uint32_t host)
{
    const struct cluster_metadata *metadata = rest_metadata(sim);
    const struct cluster_topic *topic;
    size_t position = 0;
    while (metadata != NULL && (topic = cluster_topic_next(metadata, &position)) != NULL) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct replica_group_view view;
            uint32_t ignored;
            uint32_t leader = rest_find_leader(sim, topic->partitions[i].raft_group_id, &view);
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
static bool notice_hung_disk(struct cluster_sim *sim, uint32_t hung)
{
    uint32_t host = leader_over(sim, hung);
    require(host != 0); /* the broker of the hung disk has just returned, so it leads few groups */
    set_syncs(sim, hung, HUNG_SYNC_NS);
    sim->stays_down[host] = true;
    sim_host_kill(sim->hosts[host]);
    if (!run_until(sim, HUNG_SYNC_NS, has_hung_disk)) {
        return stuck(sim, "hung-disk: a broker does not notice that its disk hangs");
    }
    sim->stays_down[host] = false;
    set_syncs(sim, hung, 0);
    return run_until(sim, SETUP_NS, is_whole_again) || stuck(sim, "the crowd does not settle");
}

static bool try_crowd(struct cluster_sim *sim)
{
    /* The first hosts belong to the cluster from its start. */
    uint32_t host = 1 + (uint32_t)prng_below(&sim->prng, sim->swarm.controllers);
    sim->crowd = sim_crowd_new(add_client(sim), sim->swarm.crowd_partitions, 3);
    if (!run_until(sim, SETUP_NS, crowd_is_led)) {
        return stuck(sim, "the crowd is not led");
    }
    return endure_slow_votes(sim, host) && notice_hung_disk(sim, host);
}

static bool set_up(struct cluster_sim *sim)
{
    enter(sim, CLUSTER_SIM_SETUP);
    sim->history.has_tiers = sim->swarm.has[SWARM_TIER];
    sim->tiering = sim->swarm.has[SWARM_TIER] ? tiering_new(sim) : NULL;
    sim->backups = sim->swarm.has[SWARM_BACKUP] ? backups_new(sim) : NULL;
    hosts_make(sim);
    sim->admin = sim_admin_new(add_client(sim), &sim->swarm);
    sim->pipeline = swarm_has_pipeline(&sim->swarm) ? pipeline_new(sim) : NULL;
    sim->registrar = sim->swarm.has[SWARM_REGISTRY] ? sim_registrar_new(sim) : NULL;
    sim->delayer = sim->swarm.has[SWARM_DELAY] ? sim_delayer_new(sim) : NULL;
    sim->mirrorer = sim->swarm.has[SWARM_MIRROR] ? sim_mirrorer_new(sim) : NULL;
    if (!run_until(sim, SETUP_NS, topics_are_made)) {
        return stuck(sim, "the topics are not made");
    }
    if (sim->swarm.has[SWARM_CROWD] && !try_crowd(sim)) {
        return false;
    }
    for (uint32_t i = 0; i < sim->swarm.producers; i++) {
        add_producer(sim);
    }
    for (uint32_t i = 0; i < sim->swarm.consumers; i++) {
        add_consumer(sim);
    }
    for (uint32_t i = 0; i < sim->swarm.members; i++) {
        add_member(sim);
    }
    if (sim->swarm.has[SWARM_MOVE]) {
        sim->mover = sim_mover_new(add_client(sim), sim->swarm.brokers);
    }
    if (sim->swarm.has[SWARM_CONFIGS] || sim->swarm.has[SWARM_TRIM]) {
        sim->curator = sim_curator_new(add_client(sim));
    }
    if (sim->swarm.has[SWARM_JOIN]) {
        sim->crew = sim_crew_new(add_client(sim), sim);
    }
    if (sim->swarm.has[SWARM_KEEPER]) {
        sim->keeper = sim_keeper_new(add_client(sim), sim);
    }
    return true;
}

static bool first_has_ended(struct cluster_sim *sim)
{
    enum sim_host_state state = sim_host_state(sim->hosts[1]);
    return state == SIM_HOST_OFF || state == SIM_HOST_IDLE;
}

/* Lets the broker write, die, replay, write and end, until the power fails. */
static void sweep(struct cluster_sim *sim)
{
    struct sim_host *host = sim->hosts[1];
    uint64_t operation = 1 + sim->swarm.seed % SWARM_SWEEP_SEEDS;
    uint64_t before = sim_host_operations(host);
    sim->stays_down[1] = true;
    sim_host_crash_at_operation(host, operation, SIM_CRASH_POWER);
    if (!run_until(sim, sim->swarm.safety_ms * MS, first_has_ended)) {
        sim_host_kill(host);
        hosts_start(sim, 1);
        sim_host_crash_at_operation(host, operation - (sim_host_operations(host) - before),
                                    SIM_CRASH_POWER);
    }
    if (!run_until(sim, sim->swarm.safety_ms * MS, first_has_ended)) {
        sim_host_terminate(host);
        (void)run_until(sim, END_NS, first_has_ended);
    }
    sim_world_trace(sim->world, "swept %lu operations",
                    (unsigned long)(sim_host_operations(host) - before));
    if (operation == SWARM_SWEEP_SEEDS && sim_host_end(host) != SIM_END_CLEAN) {
        sim_world_fail(sim->world, "sweep: the world has more operations than the sweep has seeds");
    }
    sim_host_crash_at_operation(host, 0, SIM_CRASH_POWER);
    sim_host_cut_power(host);
    sim->stays_down[1] = false;
}

static void rage(struct cluster_sim *sim)
{
    enter(sim, CLUSTER_SIM_SAFETY);
    if (sim->swarm.has[SWARM_SWEEP]) {
        sweep(sim);
        return;
    }
    if (sim->pipeline != NULL) {
        pipeline_start(sim->pipeline);
        sim_upgrader_start(&sim->upgrader, add_client(sim), CLUSTER_FEATURES,
                           prng_below(&sim->prng, sim->swarm.safety_ms / 3));
    } else if (sim->swarm.has[SWARM_UPGRADE]) {
        sim_upgrader_start(&sim->upgrader, add_client(sim), 1,
                           prng_below(&sim->prng, 2ull * sim->swarm.safety_ms));
    }
    atlas_begin(sim->atlas);
    (void)run_until(sim, sim->swarm.safety_ms * MS, never);
    sim_upgrader_stop(&sim->upgrader);
    if (sim->pipeline != NULL) {
        pipeline_quiet(sim->pipeline);
    }
}

static bool is_settled(struct cluster_sim *sim)
{
    if (!sim_admin_is_idle(sim->admin) || atlas_has_injured(sim->atlas) ||
        (sim->mover != NULL && !sim_mover_is_idle(sim->mover)) ||
        (sim->curator != NULL && !sim_curator_is_idle(sim->curator)) ||
        (sim->crew != NULL && !sim_crew_is_idle(sim->crew)) ||
        !rest_cluster_is_at_rest(sim, NULL, 0)) {
        return false;
    }
    for (uint32_t i = 0; i < sim->producer_count; i++) {
        if (!sim_producer_is_done(sim->producers[i])) {
            return false;
        }
    }
    return true;
}

static bool is_written(struct cluster_sim *sim)
{
    return is_settled(sim) && replica_files_are_written(sim);
}

static bool probes_are_acked(struct cluster_sim *sim)
{
    return sim_producer_is_done(sim->prober);
}

static bool all_is_read(struct cluster_sim *sim)
{
    return sim_consumer_has_read_all(sim->reader);
}

static bool group_has_caught_up(struct cluster_sim *sim)
{
    return sim->member_count == 0 || check_group_has_caught_up(sim->groups);
}

/* Checks the committed offsets of topics when the cluster is at rest as well. */
static bool offsets_are_judged(struct cluster_sim *sim)
{
    return sim->keeper == NULL || sim_keeper_judged(sim->keeper) > sim->judged_before;
}

static bool pipeline_has_ended(struct cluster_sim *sim)
{
    return sim->pipeline == NULL || pipeline_finish(sim->pipeline) == NULL;
}

static bool mirrors_are_read(struct cluster_sim *sim)
{
    return sim_mirrorer_is_done(sim->mirrorer);
}

static bool delayed_have_arrived(struct cluster_sim *sim)
{
    return sim_delayer_is_done(sim->delayer);
}

static bool schemas_are_read(struct cluster_sim *sim)
{
    return sim_registrar_is_done(sim->registrar);
}

static bool prober_is_ready(struct cluster_sim *sim)
{
    return sim_producer_is_ready(sim->prober);
}

/* Writes to every partition of all live topics; each must take the write within a bound. */
static bool probe(struct cluster_sim *sim)
{
    if (!run_until(sim, WRITE_NS, prober_is_ready)) {
        return stuck(sim, "no producer id is given out");
    }
    sim_producer_quiet(sim->prober);
    for (uint32_t i = 0; i < sim->history.topic_count; i++) {
        const struct history_topic *topic = &sim->history.topics[i];
        for (uint32_t j = 0; topic->state == HISTORY_TOPIC_LIVE && j < topic->partition_count;
             j++) {
            sim_producer_send_one(sim->prober, i, j);
        }
    }
    return run_until(sim, WRITE_NS, probes_are_acked) || stuck(sim, "a partition takes no write");
}

static bool heal(struct cluster_sim *sim)
{
    enter(sim, CLUSTER_SIM_HEAL);
    atlas_calm(sim->atlas);
    /* A replica that moves to a broker that is down waits for the broker. */
    bool bears_one_down = swarm_bears_a_loss(&sim->swarm) && !atlas_has_injured(sim->atlas) &&
                          sim->mover == NULL && sim->crew == NULL;
    if (bears_one_down && prng_below(&sim->prng, 4) == 0) {
        uint32_t host = 1 + (uint32_t)prng_below(&sim->prng, sim->swarm.brokers);
        if (!rest_vote_is_missing(sim,
                                  host)) { /* while the broker is down, it cannot become a voter */
            sim->stays_down[host] = true;
            sim_host_kill(sim->hosts[host]);
        }
    }
    for (uint32_t i = 0; i < sim->producer_count; i++) {
        sim_producer_quiet(sim->producers[i]);
    }
    for (uint32_t i = 0; i < sim->member_count; i++) {
        sim_member_quiet(sim->members[i]);
    }
    make_prober(sim);
    uint64_t begin_ns = sim_world_now_ns(sim->world);
    if (!probe(sim)) {
        return false;
    }
    sim_world_trace(sim->world, "every partition has taken a write after %lu ms",
                    (unsigned long)((sim_world_now_ns(sim->world) - begin_ns) / MS));
    return run_until(sim, SETTLE_NS, is_settled) || stuck(sim, "the cluster does not settle");
}

/* Adds the records that the running brokers compacted away. */
static void count_compacted(struct cluster_sim *sim)
{
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            struct counter *removed = &broker_shard_at(broker, i)->stats.compaction_records_removed;
            sim->compacted += counter_read(removed);
        }
    }
}

/* A delay topic refuses writes while the clocks leave a doubt of a minute.  Fewer than three
 * brokers cannot outvote a wrong clock, so their operator has to correct it. */
static bool end_pipeline(struct cluster_sim *sim)
{
    if (pipeline_has_ended(sim)) {
        return true;
    }
    bool is_corrected = pipeline_delays(&sim->swarm.pipeline, PIPELINE_OUTPUT) &&
                        signals_doubt_time(sim) && atlas_correct_clock(sim->atlas);
    return run_until(sim, is_corrected ? DELAYED_NS : PIPELINE_NS, pipeline_has_ended);
}

static bool end_delays(struct cluster_sim *sim)
{
    sim_delayer_step_clocks(sim->delayer);
    return run_until(sim, DELAYED_NS, delayed_have_arrived);
}

static bool settle_archive(struct cluster_sim *sim)
{
    if (!run_until(sim, SETTLE_NS, clone_has_ended)) {
        return stuck(sim, "the cluster does not renew its claim of the archive");
    }
    backups_expect(sim->backups);
    if (!run_until(sim, BACKUPS_WAIT_NS, backups_have_come)) {
        return stuck(sim, "backup-stuck: a calm cluster makes no back-up");
    }
    return run_until(sim, BACKUPS_WAIT_NS, backups_are_tidy) ||
           stuck(sim, "backup-left: the bucket keeps old back-ups, or objects that none names");
}

static bool make_progress(struct cluster_sim *sim)
{
    enter(sim, CLUSTER_SIM_PROGRESS);
    if (!probe(sim)) {
        return false;
    }
    sim->history.is_at_end = true;
    make_reader(sim);
    for (uint32_t i = 0; i < sim->client_count; i++) {
        client_be_wary(sim->clients[i]); /* from now on every client has a deadline */
    }
    if (!run_until(sim, READ_NS, all_is_read)) {
        return stuck(sim, "a reader does not reach the end");
    }
    check_nothing_lost(&sim->history);
    if (!run_until(sim, READ_NS, group_has_caught_up)) {
        return stuck(sim, "group-lag: the members of the group do not catch up");
    }
    if (sim->mirrorer != NULL && !run_until(sim, DELAYED_NS, mirrors_are_read)) {
        return stuck(sim, "mirror-stuck: a mirror topic is not promoted and read");
    }
    if (sim->delayer != NULL && !end_delays(sim)) {
        return stuck(sim, "delayed-lost: an acknowledged record does not reach its target");
    }
    if (sim->registrar != NULL && !run_until(sim, READ_NS, schemas_are_read)) {
        return stuck(sim, "the registry does not answer");
    }
    if (!end_pipeline(sim)) {
        const char *awaited = pipeline_finish(sim->pipeline);
        return stuck(sim, awaited != NULL ? awaited : "the pipeline ends too late");
    }
    if (sim->backups != NULL && !settle_archive(sim)) {
        return false;
    }
    if (sim->tiering != NULL && !run_until(sim, TIERING_TIDY_NS, tiering_is_tidy)) {
        return stuck(sim, "object-left: the bucket keeps objects that no Raft log names");
    }
    if (!run_until(sim, SETTLE_NS, is_settled)) {
        return stuck(sim, "the replicas do not agree");
    }
    sim->judged_before = sim->keeper == NULL ? 0 : sim_keeper_judged(sim->keeper);
    if (!run_until(sim, READ_NS, offsets_are_judged)) {
        return stuck(sim, "nobody tells what is committed");
    }
    bool renews_claim = rest_metadata(sim) == NULL; /* also a cluster at rest does so */
    if ((renews_claim || !replica_files_are_written(sim)) && !run_until(sim, READ_NS, is_written)) {
        return stuck(sim, "deferred appends do not reach their segments");
    }
    count_compacted(sim);
    sim->remote_bytes = tiering_read_bytes(sim);
    check_replicas_equal(sim);
    check_states_equal(sim);
    check_topics_at_rest(sim);
    check_configs_at_rest(sim);
    check_places_at_rest(sim);
    return sim_world_failure(sim->world) == NULL;
}

static bool check_left_file(const char *path, uint64_t size_bytes, void *context)
{
    struct cluster_sim *sim = context;
    /* A creation that met a full disk leaves WAL generations of one empty block. */
    bool is_generation = strstr(path, "/wal/") != NULL && strstr(path, ".damaged-") == NULL &&
                         size_bytes > WAL_BLOCK_BYTES;
    if (is_generation) {
        sim_world_fail(sim->world, "stray-stream: a broker has left %s", path);
    }
    return true;
}

static bool end(struct cluster_sim *sim)
{
    enter(sim, CLUSTER_SIM_END);
    hosts_terminate(sim);
    if (!run_until(sim, END_NS, hosts_have_ended)) {
        return stuck(sim, "a broker does not end");
    }
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        if (sim->stays_down[i] || sim->is_out[i]) {
            continue;
        }
        if (sim_host_end(sim->hosts[i]) == SIM_END_CLEAN) {
            sim_disk_list(sim->hosts[i], check_left_file, sim);
        } else {
            sim_world_fail(sim->world, "unclean-end: broker %u: %s", i,
                           sim_host_end_reason(sim->hosts[i]));
        }
    }
    return sim_world_failure(sim->world) == NULL;
}

/* ---- One seed ---- */

static void add_client_totals(const struct cluster_sim *sim, struct cluster_sim_totals *totals)
{
    totals->delayed += sim->delayer != NULL ? sim_delayer_arrived(sim->delayer) : 0;
    if (sim->curator != NULL) {
        totals->altered += sim_curator_altered(sim->curator);
        totals->trimmed += sim_curator_trimmed(sim->curator);
    }
    if (sim->crew != NULL) {
        totals->joined += sim_crew_joined(sim->crew);
        totals->left += sim_crew_left(sim->crew);
    }
    if (sim->pipeline != NULL) {
        pipeline_add_totals(sim->pipeline, totals);
    }
}

static void free_clients(struct cluster_sim *sim)
{
    for (uint32_t i = 0; i < sim->producer_count; i++) {
        sim_producer_free(sim->producers[i]);
    }
    for (uint32_t i = 0; i < sim->consumer_count; i++) {
        sim_consumer_free(sim->consumers[i]);
    }
    for (uint32_t i = 0; i < sim->member_count; i++) {
        sim_member_free(sim->members[i]);
    }
    if (sim->reader != NULL) {
        sim_consumer_free(sim->reader);
    }
    if (sim->prober != NULL) {
        sim_producer_free(sim->prober);
    }
    if (sim->admin != NULL) {
        sim_admin_free(sim->admin);
    }
    if (sim->mover != NULL) {
        sim_mover_free(sim->mover);
    }
    if (sim->curator != NULL) {
        sim_curator_free(sim->curator);
    }
    if (sim->crew != NULL) {
        sim_crew_free(sim->crew);
        sim->crew = NULL;
    }
    if (sim->keeper != NULL) {
        sim_keeper_free(sim->keeper);
    }
    if (sim->pipeline != NULL) {
        pipeline_free(sim->pipeline);
        sim->pipeline = NULL;
    }
    if (sim->mirrorer != NULL) {
        sim_mirrorer_free(sim->mirrorer);
    }
    if (sim->delayer != NULL) {
        sim_delayer_free(sim->delayer);
    }
    if (sim->crowd != NULL) {
        sim_crowd_free(sim->crowd);
    }
    for (uint32_t i = 0; i < sim->client_count; i++) {
        client_free(sim->clients[i]);
    }
}

static void free_all(struct cluster_sim *sim)
{
    sim_world_free(sim->world);
    backups_free(sim->backups);
    memory_free(sim->registrar);
    tiering_free(sim->tiering);
    atlas_free(sim->atlas);
    check_raft_free(sim->raft);
    check_leaders_free(sim->leaders);
    check_groups_free(sim->groups);
    history_free(&sim->history);
    expiry_free(&sim->expiry);
    for (uint32_t i = 1; i <= sim->swarm.brokers; i++) {
        broker_config_free(&sim->configs[i]);
    }
}

static void report(const struct cluster_sim *sim, const char *with, const char *program)
{
    fflush(stdout);
    sim_world_print_log(sim->world, stderr);
    fprintf(stderr, "\nseed %lu FAILED at %.3f s, step %lu, phase %s\n  %s\n",
            (unsigned long)sim->swarm.seed, (double)sim_world_now_ns(sim->world) / 1e9,
            (unsigned long)sim_world_steps(sim->world), cluster_sim_phase_name(sim->phase),
            sim_world_failure(sim->world));
    swarm_print(&sim->swarm, stderr);
    fprintf(stderr, "replay: %s --seed %lu%s%s\n", program, (unsigned long)sim->swarm.seed,
            with[0] == 0 ? "" : " --with ", with);
}

bool cluster_sim_run(uint64_t seed, const char *with, bool is_verbose, const char *program,
                     struct cluster_sim_totals *totals)
{
    struct cluster_sim *sim = memory_allocate_zeroed(sizeof *sim);
    swarm_draw(&sim->swarm, seed, with);
    uint64_t world_seed = sim->swarm.has[SWARM_SWEEP] ? seed / SWARM_SWEEP_SEEDS : seed;
    prng_init(&sim->prng, world_seed ^ 0x6472696c6cull);
    sim->swarm.world.is_verbose = is_verbose;
    if (is_verbose) {
        swarm_print(&sim->swarm, stderr);
    }
    sim->world = sim_world_new(&sim->swarm.world);
    history_init(&sim->history, sim->world);
    sim->leaders = check_leaders_new(&sim->history);
    sim->groups = check_groups_new(&sim->history);
    sim->raft = check_raft_new(sim);
    sim->atlas = atlas_new(sim);

    if (set_up(sim)) {
        rage(sim);
        (void)(sim_world_failure(sim->world) == NULL && heal(sim) && make_progress(sim) &&
               end(sim));
    }
    add_client_totals(sim, totals);
    free_clients(sim);
    disasters_run(sim);
    bool good = sim_world_failure(sim->world) == NULL;
    if (!good) {
        report(sim, with, program);
    }
    totals->digest = (totals->digest ^ sim_world_digest(sim->world)) * UINT64_C(0x9e3779b97f4a7c15);
    totals->steps += sim_world_steps(sim->world);
    totals->simulated_ns += sim_world_now_ns(sim->world);
    totals->complete += swarm_has_every_feature(&sim->swarm);
    totals->acked += sim->history.acked;
    totals->read += sim->history.records_read;
    totals->faults += atlas_faults(sim->atlas);
    totals->commits += check_raft_commits(sim->raft);
    totals->group_commits += check_commits_acked(sim->groups);
    totals->remote_bytes += sim->remote_bytes;
    totals->compacted += sim->compacted;
    totals->backups += sim->backups != NULL ? backups_count(sim->backups) : 0;
    totals->generations += (uint64_t)(check_generation(sim->groups) + 1);
    free_all(sim);
    memory_free(sim);
    return good;
}
