/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_leader.c -- decides what the leader of a tiered partition uploads and deletes.
 *
 * The leader changes nothing by itself.  It proposes notes and moved starts, and every replica
 * follows them when they are committed.
 */
#include "broker/tier/tier_leader.h"

#include "base/memory.h"
#include "base/min_max.h"
#include "base/trace.h"
#include "broker/partition/partition_hold.h"
#include "broker/state/data_age.h"
#include "broker/tier/tier_state.h"
#include "cluster/tiering.h"

#include <inttypes.h>

/* ---- Life ---- */

static struct tier_shard *tiers_of(struct broker_shard *shard)
{
    if (shard->tiers == NULL) {
        struct tier_shard *tiers = memory_allocate_zeroed(sizeof *tiers);
        tiers->shard = shard;
        list_init(&tiers->leaders);
        list_init(&tiers->sweep_queue);
        tier_uploads_init(tiers);
        shard->tiers = tiers;
    }
    return shard->tiers;
}

static struct tier_leader *leader_of(struct partition *partition)
{
    if (tier_of(partition)->leader == NULL) {
        struct tier_leader *leader = memory_allocate_zeroed(sizeof *leader);
        leader->partition = partition;
        leader->tiers = tiers_of(partition->shard);
        leader->sweep.is_untidy = partition->tier != NULL; /* by earlier leaders */
        list_append(&leader->tiers->leaders, &leader->node);
        list_node_init(&leader->upload_node);
        list_node_init(&leader->sweep_node);
        list_init(&leader->uploads);
        tier_of(partition)->leader = leader;
    }
    return tier_of(partition)->leader;
}

void tier_leader_end(struct tier_leader *leader)
{
    if (leader != NULL) {
        tier_uploads_abandon(leader, true);
        list_remove(&leader->node);
        list_remove(&leader->upload_node);
        list_remove(&leader->sweep_node);
        tier_of(leader->partition)->leader = NULL;
        memory_free(leader);
    }
}

void tier_leader_applied(struct tier_leader *leader, const struct archive_note *note)
{
    if (leader == NULL) {
        return;
    }
    if (note->kind == ARCHIVE_NOTE_OBJECT) {
        tier_uploads_applied(leader, &note->entry.object);
    } else if (note->kind == ARCHIVE_NOTE_RESET) {
        leader->is_resetting = false;
    }
    if (!archive_list_has(leader->partition->tier, &note->entry.object)) {
        leader->sweep.is_untidy = true;
    }
    tier_uploads_wake(leader);
}

/* ---- Decisions ---- */

bool tier_has_old_configs(const struct partition *partition)
{
    return partition->tier->config_version >
           cluster_tier_config_version(partition->shard->metadata);
}

void tier_note_configs(struct partition *partition)
{
    const struct cluster_topic *topic =
        cluster_topic_find_id(partition->shard->metadata, &partition->spec.topic_id);
    if (partition->rules.tier.is_enabled) {
        tier_of(partition)->may_empty_list = false;
    } else if (topic != NULL &&
               topic_config_boolean(&topic->config, "remote.log.delete.on.disable")) {
        tier_of(partition)->may_empty_list = true;
    }
}

static void log_obstacle(struct tier_leader *leader, const char *activity, const char *reason)
{
    char prefix[ARCHIVE_KEY_BYTES];
    const struct archive_folder folder = partition_tier_folder(leader->partition);
    tier_log_failure(leader->tiers, activity, archive_folder_prefix(prefix, &folder), reason);
}

static void pause_retention(struct tier_leader *leader, const char *reason)
{
    leader->is_retention_paused = true;
    log_obstacle(leader, "retention", reason);
}

/* Makes the list before the first upload, or empties it when tiering is switched off. */
static void reset_list(struct tier_leader *leader)
{
    const struct partition *partition = leader->partition;
    tier_note_configs(leader->partition);
    if (partition->tier != NULL && !tier_of(partition)->may_empty_list) {
        pause_retention(leader, "the topic has archived records, but is not tiered: give it "
                                "remote.storage.enable=true to "
                                "keep them, or remote.log.delete.on.disable=true");
        return;
    }
    tier_uploads_abandon(leader, false);
    if (leader->is_resetting || !list_is_empty(&leader->uploads)) {
        return;
    }
    int64_t start_offset = (int64_t)log_pending_start_offset(replica_group_log(partition->group));
    leader->is_resetting = tier_propose(
        leader, (struct archive_note){.kind = ARCHIVE_NOTE_RESET, .start_offset = start_offset});
    if (leader->is_resetting && partition->tier != NULL) {
        trace_info("partition %s-%" PRIu32 ": tiered storage is switched off; the log now starts "
                   "at offset %" PRId64,
                   partition->spec.topic, partition->spec.partition, start_offset);
    }
}

/* Returns the offset below which retention deletes the records in both tiers. */
static int64_t expired_end(const struct partition *partition, const struct log_retention *total,
                           int64_t now_ms)
{
    const struct log *log = replica_group_log(partition->group);
    int64_t local_start = (int64_t)log_start_offset(log);
    int64_t archived_end = archive_list_end(partition->tier);
    int64_t end = (int64_t)partition_expired_end(partition, total, now_ms);
    uint64_t next_offset = log_next_offset(log);
    end = min_i64(
        end, total->kept_offsets < next_offset ? (int64_t)(next_offset - total->kept_offsets) : 0);
    /* Retention has left this gap before the replica knew of any object. */
    if (local_start > archived_end) {
        end = max_i64(end, local_start);
    }
    return min_i64(end, (int64_t)replica_high_watermark(partition->group));
}

/* Returns the offset below which the records are due for upload. */
static int64_t due_end(const struct partition *partition, int64_t now_ms)
{
    const struct log_retention lag = tier_retention_of(partition->rules.tier.lag);
    struct log_retention local = partition_retention(partition, PARTITION_LOCAL_RETENTION);
    local.kept_offsets = 0; /* the hold waits for these uploads */
    const struct log *log = replica_group_log(partition->group);
    if (!partition->rules.tiers || !partition->rules.tier.copies) {
        return 0;
    }
    int64_t end = max_i64((int64_t)log_retention_end(log, &lag, now_ms),
                          (int64_t)log_retention_end(log, &local, now_ms));
    return min_i64(end, (int64_t)partition_decided_offset(partition));
}

void tier_leader_look(struct partition *partition, const struct log_retention *total,
                      int64_t now_ms)
{
    bool is_tiered = partition_is_tiered(partition);
    if ((!is_tiered && partition->tier == NULL) || !partition->leadership.is_leader ||
        !partition->shard->metadata_is_loaded ||
        cluster_topic_find_id(partition->shard->metadata, &partition->spec.topic_id) == NULL) {
        return;
    }
    struct tier_leader *leader = leader_of(partition);
    leader->is_retention_paused = false;
    leader->due_offset = is_tiered ? due_end(partition, now_ms) : 0;
    if (is_tiered && partition->shard->store == NULL) {
        log_obstacle(leader, "upload", "this broker has no archive_url");
    }
    if (is_tiered && partition->tier != NULL && tier_has_old_configs(partition)) {
        pause_retention(leader, "an earlier leader knew newer configs of tiered topics");
    } else if (is_tiered && (partition->tier == NULL || !partition->rules.tier.is_enabled)) {
        reset_list(leader);
    } else if (is_tiered && partition->rules.deletes_old && data_age_has_lease(partition->shard)) {
        uint64_t start_offset = (uint64_t)expired_end(partition, total, now_ms);
        if (start_offset > partition_log_start(partition)) {
            (void)replica_propose_start(partition->group, start_offset); /* or at the next look */
        }
    }
    tier_uploads_wake(leader);
    tier_sweep_partition(leader);
}

/* ---- The service ---- */

/* Returns for how long the oldest records have waited for their upload. */
static uint64_t measure_lag_ns(struct tier_leader *leader, uint64_t now_ns)
{
    const struct partition *partition = leader->partition;
    int64_t done_offset =
        max_i64(archive_list_end(partition->tier), (int64_t)partition_log_start(partition));
    if (done_offset >= min_i64(leader->lag_offset, leader->due_offset)) {
        leader->lag_offset = leader->due_offset;
        leader->lag_since_ns = now_ns;
    }
    return now_ns - leader->lag_since_ns;
}

static void tick(struct broker_shard *shard)
{
    struct tier_shard *tiers = tiers_of(shard);
    uint64_t lag_ns = 0;
    uint64_t paused_count = 0;
    struct sweep_findings sum = {0};
    list_for_each(&tiers->leaders, node)
    {
        struct tier_leader *leader = container_of(node, struct tier_leader, node);
        uint64_t waited_ns = measure_lag_ns(leader, io_now_ns(shard->loop));
        lag_ns = waited_ns > lag_ns ? waited_ns : lag_ns;
        paused_count += leader->is_retention_paused;
        sum.unknown += leader->findings.unknown;
        sum.ahead += leader->findings.ahead + leader->findings.abandoned;
        sum.lost += leader->findings.lost;
    }
    counter_set(&shard->stats.tier.upload_lag_ms, lag_ns / NS_PER_MS);
    counter_set(&shard->stats.tier.unknown_objects, sum.unknown);
    counter_set(&shard->stats.tier.objects_ahead, sum.ahead);
    counter_set(&shard->stats.tier.lost_objects, sum.lost);
    counter_set(&shard->stats.tier.paused_retentions, paused_count);
    (void)tier_uploads_follow_verdict(tiers);
    tier_sweep_deleted_topics(tiers);
}

static uint64_t pause_ns(const struct broker_shard *shard)
{
    return shard->store != NULL ? (uint64_t)shard->config->retention_check_ms * NS_PER_MS : 0;
}

static void stop(struct broker_shard *shard)
{
    struct tier_shard *tiers = shard->tiers;
    if (tiers != NULL) {
        tiers->is_stopped = true;
        io_timer_stop(shard->loop, &tiers->upload_timer);
    }
}

static bool is_idle(const struct broker_shard *shard)
{
    const struct tier_shard *tiers = shard->tiers;
    return tiers == NULL || (tiers->running_uploads == 0 && tiers->running_repairs == 0 &&
                             tiers->running_sweep == NULL);
}

static void release(struct broker_shard *shard)
{
    struct list_node *node;
    while (shard->tiers != NULL && (node = list_first(&shard->tiers->leaders)) != NULL) {
        tier_leader_end(container_of(node, struct tier_leader, node));
    }
    memory_free(shard->tiers);
    shard->tiers = NULL;
}

const struct shard_service tier_service = {
    .name = "tier",
    .tick = tick,
    .next_tick_ns = pause_ns,
    .stop = stop,
    .is_idle = is_idle,
    .free = release,
};
