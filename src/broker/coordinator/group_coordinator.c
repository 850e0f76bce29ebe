/* SPDX-License-Identifier: Apache-2.0
 *
 * group_coordinator.c -- the state machine of __consumer_offsets: shows the cluster to the table of
 * consumer groups (consumer/consumer.h), and starts the table's regular searches.
 *
 * Locality: the shard of the partition.
 */
#include "base/memory.h"
#include "base/trace.h"
#include "base/uuid.h"
#include "broker/coordinator/group_host.h"
#include "broker/coordinator/metadata_proof.h"
#include "broker/coordinator/share_host.h"
#include "broker/coordinator/state_machine.h"
#include "broker/route/coordinator_kind.h"
#include "broker/route/topic_place.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "consumer/consumer.h"
#include "consumer/doubt.h"
#include "consumer/kinds/kind_table.h"
#include "consumer/share/share.h"
#include "replica/frame.h"

#define TICK_MS 100
#define COUNT_MS 1000
#define EXPIRE_MS 600000
/* The coordinator looks for commits of deleted topics after a topic's deletion, and when it begins
 * to lead.  After many deletions in a row it looks once a second. */
#define FORGET_TOPICS_MS 1000
/* A new coordinator with more offsets serves first, and looks for their topics at its first tick.
 */
#define PROVE_AT_ONCE_OFFSETS_MAX 1000
/* A batch of records may not be larger than this, whatever the topic allows its producers. */
#define BATCH_BYTES_MAX (16u << 20)
/* The rest of a snapshot is for members, and for commits that are on their way. */
#define OFFSETS_BYTES_MAX (REPLICA_SNAPSHOT_BYTES_MAX / 4 * 3)

struct group_coordinator {
    struct coordinator *runtime;
    struct broker_shard *shard;
    struct consumer_table *table;
    struct metadata_proof proof;
    int64_t now_ms; /* monotonic, as are the next four */
    int64_t tick_ms;
    int64_t expire_ms;             /* time of the next search for expired offsets */
    int64_t forget_topics_ms;      /* time of the next search for commits of deleted topics */
    int64_t count_ms;              /* time of the next count for the metrics */
    uint64_t topic_changes;        /* the count that share groups have followed */
    uint64_t topic_deletions;      /* the shard's count at this coordinator's last search */
    int64_t age_lead_ms;           /* the shard's at the last search for expired offsets */
    struct consumer_stats counted; /* this coordinator's part of the shard's counters */
};

/* ---- The table's host ---- */

static void append(void *owner, struct buf *batch, struct coordinator_write *write)
{
    coordinator_write(((struct group_coordinator *)owner)->runtime, batch, write);
}

static void unique_id(void *owner, char text[37])
{
    struct group_coordinator *coordinator = owner;
    struct uuid id;
    io_random_secure(coordinator->shard->loop, id.bytes, sizeof id.bytes);
    id.bytes[6] = (uint8_t)((id.bytes[6] & 0x0f) | 0x40); /* RFC 9562: version 4 */
    id.bytes[8] = (uint8_t)((id.bytes[8] & 0x3f) | 0x80);
    (void)uuid_format_hex(&id, text);
}

static enum consumer_partition_state find_partition(void *owner, struct wire_string topic,
                                                    int32_t partition, struct uuid *topic_id)
{
    const struct group_coordinator *coordinator = owner;
    const struct broker_shard *shard = coordinator->shard;
    if (!shard->metadata_is_loaded) {
        return CONSUMER_PARTITION_UNSURE; /* a topic of that name may have been deleted meanwhile */
    }
    enum wire_error error = WIRE_ERROR_NONE;
    const struct cluster_topic *found = topic_place_by_name(shard, topic, &error);
    if (found == NULL || topic_place_group(found, partition) == 0) {
        return CONSUMER_PARTITION_ABSENT;
    }
    *topic_id = found->id;
    return CONSUMER_PARTITION_PRESENT;
}

/* ---- Regular work ---- */

static void forget_if_due(struct group_coordinator *coordinator)
{
    struct broker_shard *shard = coordinator->shard;
    int64_t now_ms = coordinator->now_ms;
    if (coordinator->topic_deletions != shard->topic_deletions) {
        int64_t soon_ms = now_ms + FORGET_TOPICS_MS;
        coordinator->topic_deletions = shard->topic_deletions;
        coordinator->forget_topics_ms =
            soon_ms < coordinator->forget_topics_ms ? soon_ms : coordinator->forget_topics_ms;
    }
    if (!shard->metadata_is_loaded) {
        return;
    }
    if (now_ms >= coordinator->forget_topics_ms &&
        metadata_proof_holds(&coordinator->proof, shard)) {
        coordinator->forget_topics_ms = INT64_MAX;
        consumer_table_forget_topics(coordinator->table);
    }
    bool is_clock_advanced =
        coordinator->age_lead_ms != shard->age_lead_ms && data_age_deletion_time_ms(shard) != 0;
    if (now_ms >= coordinator->expire_ms || is_clock_advanced) {
        coordinator->age_lead_ms = shard->age_lead_ms;
        coordinator->expire_ms = now_ms + EXPIRE_MS;
        consumer_table_set_time(coordinator->table, now_ms, data_age_deletion_time_ms(shard));
        consumer_table_expire(coordinator->table);
    }
}

/* Groups count only at their coordinator.  A gauge falls by a difference that wraps around. */
static void count_groups(struct group_coordinator *coordinator)
{
    struct broker_stats *stats = &coordinator->shard->stats;
    struct consumer_stats before = coordinator->counted;
    struct consumer_stats now;
    consumer_table_stats(coordinator->table, &now);
    struct counter *const counters[CONSUMER_GROUP_TYPES] = {
        [CONSUMER_TYPE_CLASSIC] = &stats->classic_groups,
        [CONSUMER_TYPE_CONSUMER] = &stats->modern_groups,
        [CONSUMER_TYPE_STREAMS] = &stats->streams_groups,
        [CONSUMER_TYPE_SHARE] = &stats->share_groups,
    };
    for (size_t type = 0; type < CONSUMER_GROUP_TYPES; type++) {
        if (!consumer_table_leads(coordinator->table)) {
            now.groups_of_type[type] = 0;
        }
        counter_add(counters[type], now.groups_of_type[type] - before.groups_of_type[type]);
    }
    counter_add(&stats->rebalances, now.rebalances - before.rebalances);
    coordinator->counted = now;
}

static void warn_if_full(struct group_coordinator *coordinator)
{
    const struct consumer_stats *stats = &coordinator->counted;
    if (stats->offsets_bytes >= OFFSETS_BYTES_MAX &&
        coordinator_may_log(coordinator->shard, "offsets full", wire_string_from(""))) {
        trace_warn("a partition of __consumer_offsets is full: %llu offsets take %llu bytes, and "
                   "commits of new offsets are refused; delete unused groups",
                   (unsigned long long)stats->offsets, (unsigned long long)stats->offsets_bytes);
    }
}

static void set_doubt(struct group_coordinator *coordinator)
{
    consumer_table_set_doubt(coordinator->table,
                             !metadata_proof_holds(&coordinator->proof, coordinator->shard));
}

static void tick(void *state)
{
    struct group_coordinator *coordinator = state;
    coordinator->tick_ms = coordinator->now_ms + TICK_MS;
    metadata_proof_advance(&coordinator->proof, coordinator->shard, coordinator->table);
    set_doubt(coordinator);
    if (coordinator->topic_changes != coordinator->shard->topic_changes &&
        metadata_proof_holds(&coordinator->proof, coordinator->shard)) {
        coordinator->topic_changes = coordinator->shard->topic_changes;
        share_follow_topics(coordinator->table);
    }
    consumer_table_tick(coordinator->table);
    forget_if_due(coordinator);
    if (coordinator->now_ms >= coordinator->count_ms) {
        coordinator->count_ms = coordinator->now_ms + COUNT_MS;
        count_groups(coordinator);
        warn_if_full(coordinator);
    }
}

/* ---- The state machine ---- */

static struct consumer_table *table_of(void *state)
{
    return ((struct group_coordinator *)state)->table;
}

static void *enter(void *state, int64_t now_ms, int64_t wall_ms)
{
    struct group_coordinator *coordinator = state;
    coordinator->now_ms = now_ms;
    consumer_table_set_time(coordinator->table, now_ms, wall_ms);
    set_doubt(coordinator);
    return coordinator->table;
}

static int64_t leave(void *state)
{
    return ((struct group_coordinator *)state)->tick_ms;
}

static void apply(void *state, const uint8_t *batch, size_t length)
{
    consumer_table_apply(table_of(state), batch, length);
}

static void lead(void *state, uint64_t term)
{
    (void)term;
    struct group_coordinator *coordinator = state;
    struct consumer_stats stats;
    consumer_table_lead(coordinator->table);
    consumer_table_stats(coordinator->table, &stats);
    if (stats.offsets <= PROVE_AT_ONCE_OFFSETS_MAX) {
        metadata_proof_advance(&coordinator->proof, coordinator->shard, coordinator->table);
    }
    coordinator->topic_changes = UINT64_MAX;
    coordinator->expire_ms = coordinator->now_ms + EXPIRE_MS;
    coordinator->forget_topics_ms = coordinator->now_ms + FORGET_TOPICS_MS;
    coordinator->tick_ms = coordinator->now_ms + TICK_MS;
}

static void follow(void *state)
{
    struct group_coordinator *coordinator = state;
    metadata_proof_drop(&coordinator->proof);
    consumer_table_follow(coordinator->table);
    count_groups(coordinator);
}

static struct buf *snapshot(void *state)
{
    struct buf *content = NULL;
    consumer_table_snapshot_write(table_of(state), &content);
    return content;
}

static bool restore(void *state, const uint8_t *content, size_t length)
{
    return consumer_table_snapshot_restore(table_of(state), content, length);
}

static void reset(void *state)
{
    consumer_table_reset(table_of(state));
}

static void *create(struct coordinator *runtime, struct broker_shard *shard)
{
    const struct broker_config *config = shard->config;
    struct group_coordinator *coordinator = memory_allocate_zeroed(sizeof *coordinator);
    const struct consumer_host host = {append, unique_id, find_partition, coordinator};
    const struct consumer_limits limits = {
        .session_timeout_min_ms = (int32_t)config->group_min_session_timeout_ms,
        .session_timeout_max_ms = (int32_t)config->group_max_session_timeout_ms,
        .initial_rebalance_delay_ms = (int32_t)config->group_initial_rebalance_delay_ms,
        .members_max = (int32_t)config->group_max_size,
        .offset_metadata_length_max = (int32_t)config->offset_metadata_max_bytes,
        .offsets_retention_ms = (int64_t)config->offsets_retention_minutes * 60000,
        .record_bytes_max = BATCH_BYTES_MAX,
        .offsets_bytes_max = OFFSETS_BYTES_MAX,
    };
    coordinator->runtime = runtime;
    coordinator->shard = shard;
    coordinator->table = consumer_table_new(&host, &limits);
    group_host_attach(shard, coordinator->table);
    share_host_attach(shard, coordinator->table);
    return coordinator;
}

static void destroy(void *state)
{
    consumer_table_free(table_of(state));
    memory_free(state);
}

const struct state_machine group_machine = {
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
};
