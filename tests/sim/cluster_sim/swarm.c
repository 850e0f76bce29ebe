/* SPDX-License-Identifier: Apache-2.0
 *
 * swarm.c -- draws the world of a seed.
 *
 * The swarm has its own generator of chance, so a new draw here changes nothing in the world but
 * the drawn value.
 */
#include "cluster_sim/swarm.h"

#include "base/assert.h"

#include <string.h>

/* short, so that scrubbing meets all other acts */
#define LOAD_PER_MEMORY_MAX 96
#define SCRUB_MS_IN_HASTE 2000

struct fault_row {
    const char *name;
    uint32_t percent;
};

static const struct fault_row fault_rows[SWARM_FAULT_KINDS] = {
#define SWARM_ROW(name, text, percent) [name] = {text, percent},
    SWARM_FAULTS(SWARM_ROW)
#undef SWARM_ROW
};

const char *swarm_fault_name(enum swarm_fault fault)
{
    require(fault < SWARM_FAULT_KINDS);
    return fault_rows[fault].name;
}

/* Finds the fault whose name stands first in names, and where the next name begins (NULL:
 * nowhere).  Returns SWARM_FAULT_KINDS for an unknown name. */
static enum swarm_fault first_of(const char *names, const char **next)
{
    size_t length = strcspn(names, ",");
    *next = names[length] == 0 ? NULL : names + length + 1;
    uint32_t fault = 0;
    while (fault < SWARM_FAULT_KINDS && (strlen(fault_rows[fault].name) != length ||
                                         strncmp(fault_rows[fault].name, names, length) != 0)) {
        fault++;
    }
    return (enum swarm_fault)fault;
}

bool swarm_names_are_known(const char *names)
{
    const char *next = names[0] == 0 ? NULL : names;
    bool are_known = true;
    while (next != NULL && are_known) {
        are_known = first_of(next, &next) != SWARM_FAULT_KINDS;
    }
    return are_known;
}

static uint32_t between(struct prng *prng, uint32_t min, uint32_t max)
{
    require(min <= max);
    return min + (uint32_t)prng_below(prng, (uint64_t)max - min + 1);
}

static bool chance(struct prng *prng, uint32_t percent)
{
    return prng_below(prng, 100) < percent;
}

static void draw_size(struct swarm *swarm, struct prng *prng)
{
    static const uint32_t brokers[] = {3, 3, 3, 3, 4, 5, 5, 7};
    swarm->brokers = brokers[prng_below(prng, sizeof brokers / sizeof brokers[0])];
    swarm->controllers = swarm->brokers >= 5 && chance(prng, 50) ? 5 : 3;
    swarm->shards = between(prng, 1, SWARM_SHARDS_MAX);
    swarm->heartbeat_ms = between(prng, 20, 150);
    swarm->election_ms = swarm->heartbeat_ms * between(prng, 4, 8);
    swarm->election_ms = swarm->election_ms < 150 ? 150 : swarm->election_ms;
    swarm->retention_check_ms = between(prng, 100, 3000);
}

static void draw_topics(struct swarm *swarm, struct prng *prng)
{
    swarm->topic_count = between(prng, 1, SWARM_TOPICS_MAX - 1);
    bool has_few_replicas = chance(prng, 12);
    for (uint32_t i = 0; i < swarm->topic_count; i++) {
        struct swarm_topic *topic = &swarm->topics[i];
        topic->partitions = between(prng, 1, 3);
        topic->replicas = swarm->brokers >= 5 && chance(prng, 30) ? 5 : 3;
        if (has_few_replicas && chance(prng, 60)) {
            topic->replicas = between(prng, 1, 2);
        }
        topic->segment_bytes = chance(prng, 70) ? between(prng, 4096, 65536) : 1u << 20;
        topic->retention_bytes = chance(prng, 30) ? (int64_t)topic->segment_bytes * 3 : -1;
    }
}

static void draw_load(struct swarm *swarm, struct prng *prng)
{
    swarm->producers = between(prng, 1, 3);
    swarm->consumers = between(prng, 1, 2);
    swarm->produce_mean_ms = chance(prng, 25) ? between(prng, 5, 20) : between(prng, 30, 300);
    swarm->records_max = between(prng, 1, 6);
    swarm->record_bytes_max = chance(prng, 20) ? 4000 : between(prng, 20, 400);
    swarm->window = between(prng, 1, 5);
}

static void draw_group(struct swarm *swarm, struct prng *prng)
{
    swarm->members = chance(prng, 50) ? between(prng, 1, 3) : 0;
    swarm->group_delay_ms = chance(prng, 50) ? between(prng, 1, 1000) : 0;
}

static void draw_faults(struct swarm *swarm, struct prng *prng)
{
    swarm->safety_ms = between(prng, 8000, 40000);
    swarm->fault_mean_ms = between(prng, 400, 4000);
    for (uint32_t i = 0; i < SWARM_LATER_FAULTS; i++) {
        swarm->has[i] = chance(prng, fault_rows[i].percent);
    }
}

static void draw_compaction(struct swarm *swarm, struct prng *prng)
{
    swarm->compaction_check_ms =
        chance(prng, 70) ? between(prng, 10, 300) : between(prng, 300, 3000);
    for (uint32_t i = 0; i < swarm->topic_count; i++) {
        struct swarm_topic *topic = &swarm->topics[i];
        topic->key_count = chance(prng, 75) ? between(prng, 1, SWARM_KEYS_MAX) : 0;
        topic->key_bytes = chance(prng, 80) ? between(prng, 4, 40) : between(prng, 2000, 6000);
        topic->compacted_segment_bytes = between(prng, 2048, 16384);
        topic->dirty_percent = chance(prng, 50) ? 0 : between(prng, 1, 60);
        topic->min_lag_ms = chance(prng, 80) ? 0 : between(prng, 1, 2000);
        topic->deletes_too = chance(prng, 30);
        topic->keeps_tombstones = chance(prng, 50);
        topic->tombstone_ms = chance(prng, 50) ? 0 : between(prng, 1, 3000);
    }
}

static void draw_latest_faults(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed ^ 0x6c6174657374ull);
    draw_compaction(swarm, &prng);
    if (chance(&prng, 50)) {
        return;
    }
    for (uint32_t i = SWARM_LATEST_FAULTS; i < SWARM_LAST_FAULTS; i++) {
        swarm->has[i] = chance(&prng, fault_rows[i].percent);
    }
}

uint32_t swarm_key_bytes(const struct swarm *swarm, uint32_t number)
{
    bool has_keys = swarm_key_count(swarm, number) > 0;
    return has_keys ? swarm->topics[number % swarm->topic_count].key_bytes : 0;
}

static void draw_later_faults(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed ^ 0x6c61746572666cull);
    if (chance(&prng, 50)) {
        return;
    }
    for (uint32_t i = SWARM_LATER_FAULTS; i < SWARM_LATEST_FAULTS; i++) {
        swarm->has[i] = chance(&prng, fault_rows[i].percent);
    }
}

static void draw_newest_faults(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed ^ 0x6e6577657374ull);
    if (chance(&prng, 50)) {
        return;
    }
    for (uint32_t i = SWARM_NEWEST_FAULTS; i < SWARM_TRANSACTIONS; i++) {
        swarm->has[i] = chance(&prng, fault_rows[i].percent);
    }
}

static void draw_accidents(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed ^ 0x66696c6573ull);
    swarm->has[SWARM_ACCIDENT] =
        seed >= SWARM_ACCIDENT_FIRST_SEED && chance(&prng, fault_rows[SWARM_ACCIDENT].percent);
    swarm->has[SWARM_UNMOUNTED] =
        seed >= SWARM_ACCIDENT_FIRST_SEED && chance(&prng, fault_rows[SWARM_UNMOUNTED].percent);
}

/* Six of eight seeds have every feature and one draws each.  The eighth adds none, because they
 * exclude an upgrade and most wrong clocks. */
static void draw_features(struct swarm *swarm, uint64_t seed)
{
    struct prng prng;
    prng_init(&prng, seed ^ 0x6665617475726573ull);
    if (seed < SWARM_FEATURES_FIRST_SEED || seed % 8 == 7) {
        return;
    }
    bool has_all = seed % 8 != 3;
    swarm->has[SWARM_TRANSACTIONS] = has_all;
    for (uint32_t i = SWARM_DELAY; i <= SWARM_CROSS; i++) {
        swarm->has[i] = has_all || chance(&prng, fault_rows[i].percent);
    }
}

bool swarm_has_every_feature(const struct swarm *swarm)
{
    bool has_all = swarm->has[SWARM_TRANSACTIONS];
    for (uint32_t i = SWARM_DELAY; i <= SWARM_CROSS; i++) {
        has_all = has_all && swarm->has[i];
    }
    return has_all;
}

uint32_t swarm_key_count(const struct swarm *swarm, uint32_t number)
{
    require(swarm->topic_count > 0);
    return swarm->has[SWARM_COMPACT] ? swarm->topics[number % swarm->topic_count].key_count : 0;
}

bool swarm_bears_a_loss(const struct swarm *swarm)
{
    for (uint32_t i = 0; i < swarm->topic_count; i++) {
        if (swarm->topics[i].replicas < 3) {
            return false;
        }
    }
    return true;
}

/* Sets up brokers that come and go.  Three found the cluster, and at least one founder always
 * stays, so no topic may need more replicas.  Faults that lose or swap whole disks are off, because
 * the simulation could not tell these disks from those of new brokers. */
static void settle_joins(struct swarm *swarm)
{
    if (!swarm->has[SWARM_JOIN]) {
        return;
    }
    swarm->controllers = 3;
    swarm->brokers = swarm->brokers == 3 ? 5 : swarm->brokers;
    for (uint32_t i = 0; i < swarm->topic_count; i++) {
        swarm->topics[i].replicas = swarm->topics[i].replicas > 3 ? 3 : swarm->topics[i].replicas;
    }
    swarm->has[SWARM_WIPE] = false;
    swarm->has[SWARM_REPLACE] = false;
    swarm->has[SWARM_SWAP] = false;
    swarm->has[SWARM_OLD_COPY] = false;
    swarm->has[SWARM_ACCIDENT] = false;
    swarm->has[SWARM_UNMOUNTED] = false;
}

#define VOTE_ELECTIONS_MAX 8

/* Makes disks so slow that saving the votes of all groups of a dead leader takes up to
 * VOTE_ELECTIONS_MAX election timeouts. */
static void settle_crowd(struct swarm *swarm)
{
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x63726f7764ull);
    if (!swarm->has[SWARM_CROWD]) {
        return;
    }
    swarm->shards = 1;
    swarm->crowd_partitions = between(&prng, 100, 300);
    uint32_t running = swarm->has[SWARM_JOIN] ? swarm->controllers : swarm->brokers;
    uint32_t votes = swarm->crowd_partitions / running;
    uint32_t vote_ms = swarm->election_ms * between(&prng, 50, 100 * VOTE_ELECTIONS_MAX) / 100;
    swarm->crowd_sync_ms = vote_ms * SWARM_SYNCS_AT_ONCE / votes;
}

uint32_t swarm_crowd_sync_ms(const struct swarm *swarm, uint32_t votes)
{
    uint32_t all_ms = swarm->election_ms * VOTE_ELECTIONS_MAX * SWARM_SYNCS_AT_ONCE;
    return swarm->crowd_sync_ms * votes > all_ms ? all_ms / votes : swarm->crowd_sync_ms;
}

/* Returns whether files may be damaged.  Where no client reads, only scrubbing finds the damage,
 * and the world waits for that. */
static bool has_damage(const struct swarm *swarm)
{
    return swarm->has[SWARM_ROT] || swarm->has[SWARM_LOST_WRITE] || swarm->has[SWARM_STRAY_WRITE] ||
           swarm->has[SWARM_ACCIDENT];
}

/* Sets the pace.  Without haste a world runs at about the pace of real brokers, so that a simulated
 * second tests as much as a real one. */
static void settle_pace(struct swarm *swarm)
{
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x6861737465ull);
    swarm->scrub_ms = SCRUB_MS_IN_HASTE;
    uint32_t heartbeat_ms = between(&prng, 100, 200);
    uint32_t election_ms = heartbeat_ms * between(&prng, 4, 8);
    bool is_in_haste = chance(&prng, fault_rows[SWARM_HASTE].percent);
    swarm->has[SWARM_HASTE] = swarm->has[SWARM_HASTE] || is_in_haste;
    if (swarm->has[SWARM_HASTE]) {
        return;
    }
    swarm->heartbeat_ms = heartbeat_ms;
    swarm->election_ms = election_ms;
    swarm->produce_mean_ms *= swarm->produce_mean_ms < 30 ? 10 : 1;
    swarm->compaction_check_ms = between(&prng, 300, 3000);
    swarm->retention_check_ms = between(&prng, 1000, 10000);
    swarm->scrub_ms = has_damage(swarm) ? between(&prng, 2000, 6000) : between(&prng, 5000, 30000);
    swarm->burst_ms = between(&prng, 2000, 8000);
    swarm->lull_ms = between(&prng, 2000, 8000);
    swarm->world.network.cut_one_in = 32;
    swarm->world.disk.cached_ppm = 900000;
}

static void add_faults(struct swarm *swarm, const char *names)
{
    const char *next = names[0] == 0 ? NULL : names;
    require(swarm_names_are_known(names));
    while (next != NULL) {
        swarm->has[first_of(next, &next)] = true;
    }
}

/* Turns off faults that topics with fewer replicas do not survive: they lose data with a disk and
 * wait for a broker that is down. */
static void settle_losses(struct swarm *swarm)
{
    static const enum swarm_fault losses[] = {SWARM_WIPE, SWARM_REPLACE, SWARM_CROWD};
    for (uint32_t i = 0; i < sizeof losses / sizeof losses[0]; i++) {
        swarm->has[losses[i]] = swarm->has[losses[i]] && swarm_bears_a_loss(swarm);
    }
}

bool swarm_has_pipeline(const struct swarm *swarm)
{
    return swarm->has[SWARM_TRANSACTIONS] || swarm->has[SWARM_GROUPS] || swarm->has[SWARM_QUEUE] ||
           swarm->has[SWARM_VALIDATION];
}

bool swarm_has_true_clocks(const struct swarm *swarm)
{
    return !swarm->has[SWARM_WALL_JUMP] && !swarm->has[SWARM_CLOCK_AHEAD] &&
           swarm->world.clock.wall_off_max_ms <= 100;
}

static void settle_pipeline(struct swarm *swarm)
{
    struct pipeline_plan *plan = &swarm->pipeline;
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x706970656c696e65ull);
    for (uint32_t i = SWARM_TRANSACTIONS; i <= SWARM_GROUPS; i++) {
        swarm->has[i] |=
            chance(&prng, fault_rows[i].percent) && swarm->seed >= SWARM_PIPELINE_FIRST_SEED;
    }
    if (!swarm_has_pipeline(swarm)) {
        return;
    }
    plan->partitions = between(&prng, 1, swarm->has[SWARM_GROUPS] ? PIPELINE_PARTITIONS_MAX : 2);
    plan->coordinators = between(&prng, 1, 3);
    plan->members = swarm->has[SWARM_GROUPS] ? between(&prng, 2, PIPELINE_MEMBERS_MAX) : 0;
    plan->classic_percent = 35 * between(&prng, 0, 2);
    plan->session_ms = between(&prng, 1000, 4000);
    plan->transaction_version = chance(&prng, 70) ? 2 : between(&prng, 0, 1);
    plan->pause_ms = between(&prng, 200, 1500);
    plan->delayed_percent = chance(&prng, 60) ? between(&prng, 1, 15) : 0;
    plan->keys = between(&prng, 1, SWARM_KEYS_MAX);
    plan->segment_bytes = between(&prng, 2048, 8192);
    plan->marker_ms = chance(&prng, 50) ? 0 : between(&prng, 1, 10000);
    plan->reads_followers = chance(&prng, 60) && swarm->has[SWARM_TRANSACTIONS];
    plan->trims_output = chance(&prng, 30);
    plan->compacts_internal_topics = chance(&prng, 50);
    swarm->has[SWARM_AMBUSH] |= chance(&prng, fault_rows[SWARM_AMBUSH].percent);
    plan->snapshot_bytes = chance(&prng, 50) ? between(&prng, 200, 4000) : 0;
}

static void settle_queue(struct swarm *swarm)
{
    struct queue_plan *plan = &swarm->pipeline.queue;
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x7175657565ull);
    swarm->has[SWARM_QUEUE] |=
        chance(&prng, fault_rows[SWARM_QUEUE].percent) && swarm->seed >= SWARM_QUEUE_FIRST_SEED;
    if (!swarm->has[SWARM_QUEUE]) {
        return;
    }
    swarm->has[SWARM_UPGRADE] = false;
    plan->lock_ms = between(&prng, 500, 3000);
    plan->attempts = between(&prng, 2, 5);
    plan->unfinished_max = chance(&prng, 30) ? between(&prng, 8, 20) : 200;
    plan->backoff_ms = chance(&prng, 50) ? between(&prng, 1, plan->unfinished_max * 4) : 0;
    plan->begins_late = chance(&prng, 30);
    plan->request_ms = chance(&prng, 50) ? 700 : 4000;
    plan->key_count = chance(&prng, 35) ? between(&prng, 8, 40) : 0;
    plan->backoff_ms /= plan->key_count > 0 ? 8 : 1; /* a key waits out each of its back-offs */
    plan->has_churn = chance(&prng, 50);
}

/* A requested kind of transactions brings the pipeline along. */
static void settle_requested_transactions(struct swarm *swarm)
{
    for (uint32_t i = SWARM_REUSE; i <= SWARM_TXN_CHURN; i++) {
        swarm->has[SWARM_TRANSACTIONS] |= swarm->has[i];
    }
}

static void settle_producers(struct swarm *swarm)
{
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x70726f6475636572ull);
    for (uint32_t i = SWARM_OVERLOAD; i <= SWARM_TXN_CHURN; i++) {
        swarm->has[i] |= chance(&prng, fault_rows[i].percent) &&
                         swarm->seed >= SWARM_PRODUCERS_FIRST_SEED &&
                         (i < SWARM_REUSE || swarm->has[SWARM_TRANSACTIONS]);
    }
    uint32_t id_expiration_ms = between(&prng, 300, 3000);
    swarm->pipeline.id_expiration_ms = swarm->has[SWARM_ID_EXPIRY] ? id_expiration_ms : 0;
    if (!swarm->has[SWARM_EXPIRY]) {
        return;
    }
    swarm->has[SWARM_COMPACT] = true;
    swarm->has[SWARM_RESTART] = true;
    swarm->retention_check_ms = between(&prng, 100, 1000);
    swarm->compaction_check_ms = between(&prng, 100, 1000);
    swarm->topics[0].key_count = between(&prng, 2, SWARM_KEYS_MAX);
}

/* Delay topics need the newest level, and the right time on all hosts but the first (atlas.c). */
static void settle_delay(struct swarm *swarm)
{
    if (swarm->has[SWARM_DELAY]) {
        swarm->has[SWARM_UPGRADE] = false;
        swarm->world.clock.wall_off_max_ms = 20;
        swarm->world.clock.wall_jump_mean_ns = 0;
    }
}

/* Small segments and frequent checks let most records leave the disks within the world's time. */
/* The last reader has time for a limited number of round trips to the bucket, and each brings at
 * most the archive's memory.  So a heavy load gets more of it. */
static uint32_t fit_memory_to_load(const struct swarm *swarm, uint32_t memory_bytes)
{
    uint64_t batches = (uint64_t)swarm->producers * swarm->safety_ms / swarm->produce_mean_ms;
    uint64_t load_bytes = batches * (swarm->records_max + 1) * swarm->record_bytes_max / 4;
    while (load_bytes > (uint64_t)memory_bytes * LOAD_PER_MEMORY_MAX) {
        memory_bytes *= 2;
    }
    return memory_bytes;
}

static void settle_tier(struct swarm *swarm)
{
    if (!swarm->has[SWARM_TIER]) {
        return;
    }
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x74696572ull);
    swarm->has[SWARM_UPGRADE] = false;
    swarm->tier.memory_bytes = fit_memory_to_load(swarm, 16384u << between(&prng, 1, 6));
    swarm->tier.delete_delay_ms = between(&prng, 300, 1000);
    swarm->tier.empties_log = chance(&prng, 50);
    swarm->pipeline.tier = swarm->tier;
    swarm->retention_check_ms = between(&prng, 100, 1000);
    swarm->topics[0].key_count = swarm->has[SWARM_EXPIRY] ? swarm->topics[0].key_count : 0;
    swarm->topics[0].segment_bytes = between(&prng, 4096, 16384);
}

static void settle_recycling(struct swarm *swarm)
{
    if (!swarm->has[SWARM_RECYCLE]) {
        return;
    }
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x72656379636c65ull);
    swarm->retention_check_ms = between(&prng, 100, 500);
    for (uint32_t i = 0; i < swarm->topic_count; i++) {
        if (swarm_key_count(swarm, i) == 0) {
            swarm->topics[i].segment_bytes = between(&prng, 4096, 16384);
            swarm->topics[i].retention_bytes = (int64_t)swarm->topics[i].segment_bytes * 2;
        }
    }
}

/* A cold copy names tiered objects, which the retention of the abandoned history would delete. */
static void settle_backup(struct swarm *swarm)
{
    for (uint32_t i = SWARM_CLONE; i <= SWARM_ARCHIVE_LOSS; i++) {
        swarm->has[SWARM_BACKUP] |= swarm->has[i];
    }
    if (!swarm->has[SWARM_BACKUP]) {
        return;
    }
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x6261636b7570ull);
    swarm->has[SWARM_TIER] = true;
    swarm->backup_interval_ms = between(&prng, 300, 3000);
    swarm->backup_keep = between(&prng, 1, 3);
    swarm->backup_retry_ms = chance(&prng, 30) ? between(&prng, 0, 2000) : 600000;
    for (uint32_t i = 0; swarm->has[SWARM_COLD_COPY] && i < swarm->topic_count; i++) {
        swarm->topics[i].retention_bytes = -1;
    }
}

/* Lets transactions write the jobs of the queue. */
static void settle_crossing(struct swarm *swarm)
{
    struct queue_plan *plan = &swarm->pipeline.queue;
    struct prng prng;
    prng_init(&prng, swarm->seed ^ 0x63726f7373ull);
    if (swarm->has[SWARM_CROSS] && swarm->has[SWARM_QUEUE] && swarm->has[SWARM_TRANSACTIONS]) {
        plan->source = between(&prng, QUEUE_FROM_CLERK,
                               swarm->has[SWARM_DELAY] ? QUEUE_FROM_OUTPUT : QUEUE_FROM_INPUT);
        plan->begins_late = plan->begins_late && plan->source == QUEUE_FROM_CLERK;
        plan->key_count = plan->source == QUEUE_FROM_CLERK ? plan->key_count : 0;
    }
}

/* Makes a small world without other faults, and without a replica that could hide a loss. */
static void settle_sweep(struct swarm *swarm)
{
    uint64_t seed = swarm->seed;
    bool recycles = swarm->has[SWARM_RECYCLE];
    *swarm = (struct swarm){
        .seed = seed,
        .world = sim_world_options_calm(1 + seed / SWARM_SWEEP_SEEDS),
        .has[SWARM_SWEEP] = true,
        .has[SWARM_RECYCLE] = recycles,
        .brokers = 1,
        .controllers = 1,
        .shards = 2,
        .heartbeat_ms = 200,
        .election_ms = 800,
        .retention_check_ms = recycles ? 100 : 1000,
        .scrub_ms = 3600000,
        .topic_count = 1,
        .topics[0] = {.partitions = recycles ? 1 : 3,
                      .replicas = 1,
                      .segment_bytes = 8192,
                      .retention_bytes = recycles ? 8192 : -1},
        .producers = 2,
        .produce_mean_ms = 200,
        .records_max = 3,
        .record_bytes_max = 1500,
        .window = 2,
        .safety_ms = 3000,
    };
}

void swarm_draw(struct swarm *swarm, uint64_t seed, const char *names)
{
    struct prng prng;
    memset(swarm, 0, sizeof *swarm);
    swarm->seed = seed;
    prng_init(&prng, seed ^ 0x64726c6c73776172ull);
    draw_size(swarm, &prng);
    draw_topics(swarm, &prng);
    draw_load(swarm, &prng);
    draw_faults(swarm, &prng);
    swarm->world = chance(&prng, 20) ? sim_world_options_calm(seed) : sim_world_options_rough(seed);
    draw_later_faults(swarm, seed);
    draw_latest_faults(swarm, seed);
    draw_newest_faults(swarm, seed);
    draw_accidents(swarm, seed);
    draw_features(swarm, seed);
    draw_group(swarm, &prng);
    add_faults(swarm, names);
    swarm->has[SWARM_REGISTRY] |= swarm->has[SWARM_VALIDATION];
    settle_losses(swarm);
    settle_joins(swarm);
    settle_pace(swarm);
    settle_crowd(swarm);
    settle_requested_transactions(swarm);
    settle_queue(swarm);
    settle_pipeline(swarm);
    settle_producers(swarm);
    settle_delay(swarm);
    settle_recycling(swarm);
    settle_backup(swarm);
    settle_tier(swarm);
    settle_crossing(swarm);
    if (swarm->has[SWARM_SWEEP]) {
        settle_sweep(swarm);
    }
}

void swarm_print(const struct swarm *swarm, FILE *file)
{
    fprintf(file,
            "swarm: brokers=%u controllers=%u shards=%u heartbeat=%ums election=%ums producers=%u "
            "consumers=%u members=%u every=%ums burst=%ums lull=%ums records<=%u bytes<=%u "
            "window=%u safety=%ums "
            "fault-every=%ums "
            "topics=",
            swarm->brokers, swarm->controllers, swarm->shards, swarm->heartbeat_ms,
            swarm->election_ms, swarm->producers, swarm->consumers, swarm->members,
            swarm->produce_mean_ms, swarm->burst_ms, swarm->lull_ms, swarm->records_max,
            swarm->record_bytes_max, swarm->window, swarm->safety_ms, swarm->fault_mean_ms);
    for (uint32_t i = 0; i < swarm->topic_count; i++) {
        const struct swarm_topic *topic = &swarm->topics[i];
        fprintf(file, "%s%ux%u/%u%s", i == 0 ? "" : ",", topic->partitions, topic->replicas,
                swarm_key_count(swarm, i) > 0 ? topic->compacted_segment_bytes
                                              : topic->segment_bytes,
                topic->retention_bytes < 0 ? "" : "r");
        if (swarm_key_count(swarm, i) > 0) {
            fprintf(file, "c%u", topic->key_count);
        }
    }
    if (swarm->has[SWARM_CROWD]) {
        fprintf(file, " crowd=%u/%ums", swarm->crowd_partitions, swarm->crowd_sync_ms);
    }
    if (swarm_has_pipeline(swarm)) {
        const struct pipeline_plan *plan = &swarm->pipeline;
        fprintf(file, " pipeline=%ux3/%u%s%s%s subscribers=%u transaction.version=%u delayed=%u%%",
                plan->partitions, plan->segment_bytes, plan->trims_output ? "r" : "",
                plan->compacts_internal_topics ? "c" : "", plan->reads_followers ? "f" : "",
                plan->members, plan->transaction_version, plan->delayed_percent);
    }
    if (swarm->pipeline.queue.source != QUEUE_FROM_CLERK) {
        fprintf(file, " jobs=%s",
                swarm->pipeline.queue.source == QUEUE_FROM_INPUT ? "input" : "output");
    }
    if (swarm->has[SWARM_TIER]) {
        fprintf(file, " archive-memory=%u", swarm->tier.memory_bytes);
    }
    if (swarm->has[SWARM_BACKUP]) {
        fprintf(file, " backup-every=%ums keep=%u", swarm->backup_interval_ms, swarm->backup_keep);
    }
    fprintf(file, " faults=");
    const char *separator = "";
    for (uint32_t i = 0; i < SWARM_FAULT_KINDS; i++) {
        if (swarm->has[i]) {
            fprintf(file, "%s%s", separator, fault_rows[i].name);
            separator = ",";
        }
    }
    fprintf(file, "\n");
}
