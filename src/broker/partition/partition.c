/* SPDX-License-Identifier: Apache-2.0
 *
 * partition.c -- starts and stops partitions, and applies the entries of their Raft groups.
 *
 * The applied state is the table of idempotent producers, and for an internal topic also its
 * hosted table, for a delay topic its progress.  The records themselves are in the group's log,
 * which is the Kafka log.
 *
 * Locality: the shard of the group.
 */
#include "broker/partition/partition.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/partition/hosted_table.h"
#include "broker/partition/partition_delay.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/produce_stages.h"
#include "broker/partition/tier_leader.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_hooks.h"
#include "broker/state/broker_shard.h"
#include "wire/batch.h"

#include <stdlib.h>
#include <string.h>

/* The applier writes a snapshot (the producer table) each time the log has grown by this many
 * bytes, so that a restart applies little again. */
#define SNAPSHOT_BYTES (64u * 1024 * 1024)
#define HELD_BYTES_MAX (UINT64_C(64) << 20)

static struct partition *of(struct applier *applier)
{
    return container_of(applier, struct partition, applier);
}

/* ---- The applier ---- */

static void partition_apply(struct applier *applier, const struct log_entry *entry,
                            uint64_t base_offset)
{
    struct wire_batch batch;
    bool is_batch = wire_batch_read(&batch, entry->payload.data, entry->payload.length_bytes);
    ensure(is_batch);
    struct partition *partition = of(applier);
    producer_committed(partition->producers, &batch, (int64_t)base_offset);
    if (wire_batch_is_control(&batch)) {
        partition_delay_apply(partition, &batch);
    } else if (partition->rules.delays && !partition->leadership.is_leader) {
        partition->delay_stamp_ms = batch.max_timestamp; /* the next leader continues from it */
    }
    if (partition->hosted != NULL) {
        partition->hosted->type->apply(partition->hosted, entry->payload.data,
                                       entry->payload.length_bytes);
    }
}

static void partition_note(struct applier *applier, const uint8_t *payload, size_t length)
{
    partition_tier_apply(of(applier), payload, length);
    partition_mirror_apply(of(applier), payload, length);
}

static void partition_committed(struct applier *applier, uint64_t high_watermark)
{
    struct partition *partition = of(applier);
    partition_hide_forgotten(partition);
    delay_forwarder_wake(partition->delay_forwarder);
    partition_complete_committed(partition, high_watermark);
    partition_wake_fetches(partition);
    if (partition->hosted != NULL) {
        partition->hosted->type->committed(partition->hosted, high_watermark);
    }
}

static void partition_start_moved(struct applier *applier, uint64_t start_offset)
{
    struct partition *partition = of(applier);
    archive_list_move_start(partition->tier, (int64_t)start_offset);
    delay_forwarder_wake(partition->delay_forwarder);
    partition_complete_deletes(partition);
    partition_mirror_advance(partition);
    partition_wake_fetches(partition); /* some of them ask for deleted records */
}

static void partition_proposable(struct applier *applier)
{
    partition_append_held(of(applier));
    delay_forwarder_follow(of(applier)); /* a promotion may have ended */
}

static void partition_saved(struct applier *applier, uint64_t saved_offset)
{
    struct partition *partition = of(applier);
    produce_stages_note_saved(partition, saved_offset);
    partition->saved_offset = saved_offset;
    partition_complete_saved(partition);
}

static void partition_leadership_changed(struct applier *applier,
                                         const struct applier_leadership *leadership)
{
    struct partition *partition = of(applier);
    struct applier_leadership before = partition->leadership;
    partition->leadership = *leadership;
    if (leadership->is_leader && (!before.is_leader || leadership->term != before.term)) {
        partition->leads_since_ns = io_now_ns(partition->shard->loop);
    }
    /* A leader that has lost one term and won a later one within the same turn has also lost its
     * uncommitted batches. */
    bool has_lost = before.is_leader && (!leadership->is_leader || leadership->term != before.term);
    /* Writes also wait for an elected leader, and their verifications hold only in its term. */
    bool was_elected = before.leader == partition->shard->broker_id;
    if (has_lost ||
        (was_elected && (leadership->leader != before.leader || leadership->term != before.term))) {
        producer_drop_pending(partition->producers);
        partition_fail_produces(partition);
        partition_fail_deletes(partition);
    }
    if (has_lost) {
        tier_leader_end(partition->tier_leader);
    }
    if (partition->hosted != NULL) {
        partition->hosted->type->leadership_changed(partition->hosted, has_lost, leadership);
    }
    delay_forwarder_follow(partition);
    /* A replica that has stopped or failed knows no leader.  The other brokers' announcements stay
     * valid. */
    if (leadership->leader != 0 ||
        replica_group_is_running(partition->shard->replicas, partition->spec.raft_group_id)) {
        leader_table_publish(partition->shard, partition->spec.raft_group_id, leadership->leader,
                             leadership->term);
    } else {
        leader_table_withdraw(partition->shard, partition->spec.raft_group_id);
    }
    partition_append_held(partition);
    partition_wake_fetches(partition);
    partition_find_offsets(partition);
}

static void begin_copy(struct partition *partition)
{
    partition->copy_id = (io_random(partition->shard->loop) >> 1) | 1;
}

/* Content: the producers; with a hosted table the length of their part (4 bytes), the producers,
 * and the table.  The progress of a delay topic takes the place of a table. */
static void partition_snapshot_write(struct applier *applier, struct buf **content)
{
    struct partition *partition = of(applier);
    producer_snapshot_write(partition->producers, content);
    struct hosted_table *hosted = partition->hosted;
    struct buf *table = hosted != NULL ? hosted->type->snapshot_write(hosted) : NULL;
    if (partition->delay_progress != NULL && hosted == NULL) {
        table = delay_progress_encode(partition->delay_progress);
    }
    if (table == NULL) {
        return;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 4 + (*content)->length_bytes + table->length_bytes);
    wire_write_int32(&writer, (int32_t)(*content)->length_bytes);
    wire_write_raw(&writer, (*content)->data, (*content)->length_bytes);
    wire_write_raw(&writer, table->data, table->length_bytes);
    buf_release(*content);
    buf_release(table);
    *content = wire_writer_take(&writer);
}

static void partition_reset(struct applier *applier)
{
    struct partition *partition = of(applier);
    begin_copy(partition);
    producer_table_reset(partition->producers);
    partition_tier_reset(partition);
    partition_mirror_reset(&partition->mirror);
    partition_delay_reset(partition);
    if (partition->hosted != NULL) {
        partition->hosted->type->reset(partition->hosted);
    }
}

static bool partition_snapshot_restore(struct applier *applier, const uint8_t *content,
                                       size_t length)
{
    struct partition *partition = of(applier);
    begin_copy(partition);
    struct hosted_table *hosted = partition->hosted;
    partition_delay_reset(partition);
    if (hosted == NULL && producer_snapshot_restore(partition->producers, content, length)) {
        return true;
    }
    if (hosted != NULL && hosted->is_optional &&
        producer_snapshot_restore(partition->producers, content, length)) {
        hosted->type->reset(hosted);
        return true;
    }
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, content, length, NULL);
    int32_t producers_length = wire_read_int32(&cursor);
    const uint8_t *producers =
        producers_length >= 0 ? wire_read_raw(&cursor, (size_t)producers_length) : NULL;
    bool is_good =
        producers != NULL &&
        producer_snapshot_restore(partition->producers, producers, (size_t)producers_length) &&
        (hosted != NULL
             ? hosted->type->snapshot_restore(hosted, cursor.position, wire_remaining(&cursor))
             : partition_delay_restore(partition, cursor.position, wire_remaining(&cursor)));
    if (!is_good) {
        partition_reset(applier);
    }
    return is_good;
}

/* The state of a mirror and the list of archived objects stand before all other content. */
static void write_whole_snapshot(struct applier *applier, struct buf **content)
{
    partition_snapshot_write(applier, content);
    partition_tier_snapshot_write(of(applier), content);
    partition_mirror_prefix_snapshot(&of(applier)->mirror, content);
}

static bool restore_whole_snapshot(struct applier *applier, const uint8_t *content, size_t length)
{
    size_t prefix_bytes = partition_mirror_restore(&of(applier)->mirror, content, length);
    content += prefix_bytes;
    length -= prefix_bytes;
    if (!partition_tier_snapshot_restore(of(applier), &content, &length)) {
        partition_reset(applier);
        return false;
    }
    return partition_snapshot_restore(applier, content, length);
}

static const struct applier_type partition_applier = {
    .name = "partition",
    .apply = partition_apply,
    .note = partition_note,
    .committed = partition_committed,
    .saved = partition_saved,
    .start_moved = partition_start_moved,
    .proposable = partition_proposable,
    .leadership_changed = partition_leadership_changed,
    .snapshot_write = write_whole_snapshot,
    .snapshot_restore = restore_whole_snapshot,
    .reset = partition_reset,
};

/* ---- Configs ---- */

static bool list_has(const char *list, const char *word)
{
    size_t length = strlen(word);
    for (const char *at = list; (at = strstr(at, word)) != NULL; at += length) {
        bool begins = at == list || at[-1] == ',' || at[-1] == ' ';
        bool ends = at[length] == '\0' || at[length] == ',' || at[length] == ' ';
        if (begins && ends) {
            return true;
        }
    }
    return false;
}

/* Returns the codec that compression.type names, and its level. */
static void set_compression(struct partition_rules *rules, const struct topic_config *config)
{
    static const struct {
        const char *type;
        int compression;
        const char *level_name;
    } rows[] = {
        {"uncompressed", WIRE_COMPRESSION_NONE, NULL},
        {"gzip", WIRE_COMPRESSION_GZIP, "compression.gzip.level"},
        {"snappy", WIRE_COMPRESSION_SNAPPY, NULL},
        {"lz4", WIRE_COMPRESSION_LZ4, "compression.lz4.level"},
        {"zstd", WIRE_COMPRESSION_ZSTD, "compression.zstd.level"},
    };
    const char *type = topic_config_text(config, "compression.type");
    rules->compression = -1;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (strcmp(type, rows[i].type) == 0) {
            rules->compression = rows[i].compression;
            rules->compression_level = rows[i].level_name != NULL
                                           ? (int)topic_config_number(config, rows[i].level_name)
                                           : 0;
        }
    }
}

static struct partition_rules rules_of(const struct broker_shard *shard,
                                       const struct topic_config *config)
{
    const char *timestamp_type = topic_config_text(config, "message.timestamp.type");
    const char *policy = topic_config_text(config, "cleanup.policy");
    /* A delay topic is not compacted even where the brokers' default says so. */
    bool delays = *topic_config_text(config, "delay.target") != '\0';
    bool compacts = list_has(policy, "compact") && !delays;
    bool has_limits = list_has(policy, "delete") || (delays && *policy != '\0');
    /* A mirror deletes what its source has deleted, and nothing else. */
    bool is_mirror = topic_config_override(config, "mirror.source") != NULL;
    bool has_retention = has_limits && !is_mirror;
    int64_t segment_ms = topic_config_number(config, "segment.ms");
    int64_t max_lag_ms = topic_config_number(config, "max.compaction.lag.ms");
    struct partition_rules rules = {
        .is_mirror = is_mirror,
        .log_append_time = strcmp(timestamp_type, "LogAppendTime") == 0 || delays,
        .delays = delays,
        .delay_ms = topic_config_number(config, "delay.ms"),
        .deletes_old =
            has_limits || !compacts, /* without limits only records that a client has deleted */
        .compacts = compacts,
        .compaction = {.min_lag_ms = topic_config_number(config, "min.compaction.lag.ms"),
                       .max_lag_ms = max_lag_ms,
                       .delete_retention_ms = topic_config_number(config, "delete.retention.ms"),
                       .dirty_ratio_min =
                           strtod(topic_config_text(config, "min.cleanable.dirty.ratio"), NULL)},
        .message_bytes_max = topic_config_number(config, "max.message.bytes"),
        .record_bytes_max = (size_t)topic_config_number(config, "max.decompressed.message.bytes"),
        .timestamp_before_max_ms = topic_config_number(config, "message.timestamp.before.max.ms"),
        .timestamp_after_max_ms = topic_config_number(config, "message.timestamp.after.max.ms"),
        .insync_replicas_min = (uint32_t)topic_config_number(config, "min.insync.replicas"),
        .retention = {.retention_ms =
                          has_retention ? topic_config_number(config, "retention.ms") : -1,
                      .retention_bytes =
                          has_retention ? topic_config_number(config, "retention.bytes") : -1},
        .log = {.segment_bytes = (uint64_t)topic_config_number(config, "segment.bytes"),
                /* Compaction reaches closed segments only. */
                .segment_ms =
                    (uint64_t)(compacts && max_lag_ms < segment_ms ? max_lag_ms : segment_ms),
                .index_interval_bytes =
                    (uint64_t)topic_config_number(config, "index.interval.bytes"),
                .page_cache_keep_ms = (uint32_t)shard->config->page_cache_keep_ms},
    };
    set_compression(&rules, config);
    partition_tier_set_rules(&rules, shard, config);
    return rules;
}

/* Stops a replica whose group id the metadata gives to another partition.  A recovery of the
 * controller group can forget a topic, and then gives its group ids out again. */
static bool stop_if_foreign(struct partition *partition)
{
    const struct partition_spec *spec = &partition->spec;
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!cluster_group_find(partition->shard->metadata, spec->raft_group_id, &topic, &number) ||
        (uuid_equal(&topic->id, &spec->topic_id) && number == spec->partition)) {
        return false;
    }
    partition->is_foreign = true;
    if (partition->state == PARTITION_RUNNING &&
        replica_group_is_running(partition->shard->replicas, spec->raft_group_id)) {
        replica_group_report_foreign(partition->group,
                                     "it holds a partition that a recovery has forgotten");
    }
    return true;
}

bool partition_is_foreign(const struct partition *partition)
{
    return partition != NULL && partition->is_foreign;
}

void partition_configure(struct broker_shard *shard, uint64_t raft_group_id,
                         const struct topic_config *config)
{
    struct partition *partition = partition_find(shard, raft_group_id);
    if (partition == NULL || stop_if_foreign(partition)) {
        return;
    }
    bool may_have_been_mirror = partition->rules.is_mirror || !partition->rules.is_known;
    partition->rules = rules_of(shard, config);
    partition->rules.is_known = true;
    delay_forwarder_follow(partition);
    /* When the broker stops, groups end before partitions. */
    if (partition->state == PARTITION_RUNNING &&
        replica_group_is_running(shard->replicas, raft_group_id)) {
        log_set_options(replica_group_log(partition->group), &partition->rules.log);
        if (may_have_been_mirror) { /* a promotion may begin, or held markers go on */
            replica_request_proposable(partition->group);
        }
    }
}

/* ---- Life ---- */

struct partition_starting {
    struct partition *partition;
    void (*done)(void *context, enum replica_result result);
    void *context;
};

enum partition_stop_kind {
    PARTITION_KEEP_DATA,
    PARTITION_DELETE_GROUP,
    PARTITION_REMOVE_REPLICA,
    PARTITION_QUARANTINE
};

struct partition_stopping {
    struct broker_shard *shard;
    uint64_t raft_group_id;
    enum partition_stop_kind kind;
    uint32_t placement; /* REMOVE_REPLICA */
    const struct partition_spec
        *spec; /* QUARANTINE: describes the replacement; borrowed until done */
    void (*done)(void *context, enum replica_result result);
    void *context;
    struct list joined; /* of struct stop_joined: further requests for the same */
};

struct stop_joined {
    struct list_node node;
    void (*done)(void *context, enum replica_result result);
    void *context;
};

static struct partition *partition_new(struct broker_shard *shard,
                                       const struct partition_spec *spec)
{
    struct partition *partition = memory_allocate_zeroed(sizeof(*partition));
    partition->applier.type = &partition_applier;
    partition->shard = shard;
    partition->spec = *spec;
    partition->state = PARTITION_STARTING;
    begin_copy(partition);
    partition->producers = producer_table_new();
    partition_transactions_init(&partition->transactions);
    partition_mirror_init(&partition->mirror);
    partition->hosted = shard->hooks->new_hosted_table(shard, partition);
    partition->applier.is_essential = partition->hosted != NULL && partition->hosted->is_essential;
    list_init(&partition->commits);
    list_init(&partition->saves);
    list_init(&partition->held);
    partition->held_bytes_max = HELD_BYTES_MAX;
    list_node_init(&partition->subject_wait);
    list_init(&partition->fetches);
    list_init(&partition->offsets);
    list_init(&partition->deletes);
    list_init(&partition->observers);

    const struct cluster_topic *topic = cluster_topic_find_id(shard->metadata, &spec->topic_id);
    struct topic_config config;
    effective_config_merge(shard, topic != NULL ? &topic->config : NULL, &config);
    partition->rules = rules_of(shard, &config);
    partition->rules.is_known = topic != NULL;
    topic_config_clear(&config);
    return partition;
}

static void partition_free(struct partition *partition)
{
    ensure(list_is_empty(&partition->commits) && list_is_empty(&partition->saves));
    ensure(list_is_empty(&partition->held) && list_is_empty(&partition->fetches));
    ensure(list_is_empty(&partition->offsets) && list_is_empty(&partition->observers));
    ensure(list_is_empty(&partition->mirror.held) && list_is_empty(&partition->mirror.appended));
    delay_forwarder_end(partition->delay_forwarder);
    partition_delay_reset(partition);
    partition_tier_reset(partition);
    partition_transactions_free(&partition->transactions);
    producer_table_free(partition->producers);
    if (partition->hosted != NULL) {
        partition->hosted->type->release(partition->hosted);
    }
    memory_free(partition->tombstone_proof);
    memory_free(partition);
}

static void stop_group(struct partition_stopping *stopping);

static void started(void *context, enum replica_result result, struct replica_group *group)
{
    struct partition_starting *starting = context;
    struct partition *partition = starting->partition;
    struct partition_stopping *stopping = partition->stopping;

    if (result == REPLICA_OK) {
        partition->group = group;
        partition->state = PARTITION_RUNNING;
        log_set_options(replica_group_log(group), &partition->rules.log);
        (void)stop_if_foreign(partition);
    } else {
        map_take(&partition->shard->partitions, partition->spec.raft_group_id);
        partition_free(partition);
    }
    /* Frees the partition before the response, because the caller may then start the group again.
     */
    if (stopping != NULL) {
        stop_group(stopping);
    }
    starting->done(starting->context, result);
    memory_free(starting);
}

void partition_start(struct broker_shard *shard, const struct partition_spec *spec,
                     void (*done)(void *context, enum replica_result result), void *context)
{
    if (partition_find(shard, spec->raft_group_id) != NULL) {
        done(context, REPLICA_ALREADY_RUNNING);
        return;
    }
    struct partition *partition = partition_new(shard, spec);
    map_put(&shard->partitions, spec->raft_group_id, partition);

    struct partition_starting *starting = memory_allocate(sizeof(*starting));
    *starting = (struct partition_starting){partition, done, context};

    uint8_t description[REPLICA_DESCRIPTION_BYTES_MAX];
    struct replica_group_spec group = {
        .raft_group_id = spec->raft_group_id,
        .placement = spec->placement,
        .members = spec->members,
        .join = spec->join,
        .first_candidate = spec->preferred,
        .applier = &partition->applier,
        .log = partition->rules.log,
        .description = description,
        .description_length = partition_spec_encode(spec, description),
        .snapshot_bytes = SNAPSHOT_BYTES,
    };
    replica_group_start(shard->replicas, &group, started, starting);
}

/* A stop ends only the partition that it has taken out of service, and not a later one of the same
 * group.  A group can be deleted where no partition runs, and a start may come meanwhile. */
static struct partition *partition_of_stop(const struct partition_stopping *stopping)
{
    struct partition *partition = partition_find(stopping->shard, stopping->raft_group_id);
    return partition != NULL && partition->stopping == stopping ? partition : NULL;
}

static void stopped(void *context, enum replica_result result)
{
    struct partition_stopping *stopping = context;
    struct partition *partition = partition_of_stop(stopping);
    if (partition != NULL) {
        if (replica_group_find(stopping->shard->replicas, stopping->raft_group_id) == NULL) {
            partition_fail_produces(partition);
            partition_fail_deletes(partition);
            partition_wake_fetches(partition);
            partition_find_offsets(partition);
            map_take(&stopping->shard->partitions, stopping->raft_group_id);
            partition_free(partition);
            leader_table_withdraw(stopping->shard, stopping->raft_group_id);
        } else {
            partition->state = PARTITION_RUNNING;
            partition->stopping = NULL;
        }
    }
    struct list_node *node = NULL;
    stopping->done(stopping->context, result);
    while ((node = list_take_first(&stopping->joined)) != NULL) {
        struct stop_joined *joined = container_of(node, struct stop_joined, node);
        joined->done(joined->context, result);
        memory_free(joined);
    }
    memory_free(stopping);
}

static void stop_group(struct partition_stopping *stopping)
{
    struct partition *partition = partition_find(stopping->shard, stopping->raft_group_id);
    if (partition != NULL) {
        partition->state = PARTITION_STOPPING;
        partition->stopping = stopping;
        partition_fail_produces(partition);
        partition_fail_deletes(partition);
        partition_wake_fetches(partition);
        partition_find_offsets(partition);
    }
    struct replica_manager *replicas = stopping->shard->replicas;
    if (stopping->kind == PARTITION_QUARANTINE) {
        uint8_t description[REPLICA_DESCRIPTION_BYTES_MAX];
        size_t length = partition_spec_encode(stopping->spec, description);
        replica_group_quarantine(replicas, stopping->raft_group_id, description, length, stopped,
                                 stopping);
    } else if (stopping->kind == PARTITION_REMOVE_REPLICA) {
        replica_group_remove(replicas, stopping->raft_group_id, stopping->placement, stopped,
                             stopping);
    } else {
        replica_group_stop(replicas, stopping->raft_group_id,
                           stopping->kind == PARTITION_DELETE_GROUP, stopped, stopping);
    }
}

/* The controller's request and this broker's reconciler often ask for the same deletion: the second
 * joins the first.  Any other request must be repeated later. */
static void join_stop(struct partition_stopping *stopping, const struct partition_stopping *order)
{
    if (order->kind != PARTITION_DELETE_GROUP || stopping->kind != PARTITION_DELETE_GROUP) {
        order->done(order->context, REPLICA_BUSY);
        return;
    }
    struct stop_joined *joined = memory_allocate(sizeof(*joined));
    *joined = (struct stop_joined){.done = order->done, .context = order->context};
    list_append(&stopping->joined, &joined->node);
}

static void stop_partition(const struct partition_stopping *order)
{
    struct partition *partition = partition_find(order->shard, order->raft_group_id);
    if (partition != NULL && partition->stopping != NULL) {
        join_stop(partition->stopping, order);
        return;
    }
    struct partition_stopping *stopping = memory_allocate(sizeof(*stopping));
    *stopping = *order;
    list_init(&stopping->joined);
    if (partition != NULL && partition->state == PARTITION_STARTING) {
        partition->stopping = stopping;
        return;
    }
    stop_group(stopping);
}

void partition_stop(struct broker_shard *shard, uint64_t raft_group_id, bool delete_data,
                    void (*done)(void *context, enum replica_result result), void *context)
{
    const struct partition_stopping order = {
        .shard = shard,
        .raft_group_id = raft_group_id,
        .kind = delete_data ? PARTITION_DELETE_GROUP : PARTITION_KEEP_DATA,
        .done = done,
        .context = context,
    };
    stop_partition(&order);
}

void partition_remove(struct broker_shard *shard, uint64_t raft_group_id, uint32_t placement,
                      void (*done)(void *context, enum replica_result result), void *context)
{
    const struct partition_stopping order = {
        .shard = shard,
        .raft_group_id = raft_group_id,
        .kind = PARTITION_REMOVE_REPLICA,
        .placement = placement,
        .done = done,
        .context = context,
    };
    stop_partition(&order);
}

void partition_quarantine(struct broker_shard *shard, const struct partition_spec *spec,
                          void (*done)(void *context, enum replica_result result), void *context)
{
    const struct partition_stopping order = {
        .shard = shard,
        .raft_group_id = spec->raft_group_id,
        .kind = PARTITION_QUARANTINE,
        .spec = spec,
        .done = done,
        .context = context,
    };
    stop_partition(&order);
}

struct partition *partition_find(struct broker_shard *shard, uint64_t raft_group_id)
{
    return map_get(&shard->partitions, raft_group_id);
}

const struct partition_spec *partition_spec_of(const struct partition *partition)
{
    return &partition->spec;
}

/* ---- Standing ---- */

enum wire_error partition_leads(const struct partition *partition, struct scatter_item *item)
{
    if (partition->state == PARTITION_RUNNING && partition->leadership.is_leader) {
        return WIRE_ERROR_NONE;
    }
    item->leader = partition->leadership.leader;
    item->term = partition->leadership.term;
    return WIRE_ERROR_NOT_LEADER_OR_FOLLOWER;
}

bool partition_takes_over(const struct partition *partition)
{
    return partition->state == PARTITION_RUNNING && !partition->leadership.is_leader &&
           partition->leadership.leader == partition->shard->broker_id;
}

enum wire_error partition_check_epoch(const struct partition *partition, int32_t epoch,
                                      struct scatter_item *item)
{
    if (epoch < 0 || (uint64_t)epoch == partition->leadership.term) {
        return WIRE_ERROR_NONE;
    }
    item->leader = partition->leadership.leader;
    item->term = partition->leadership.term;
    return (uint64_t)epoch < partition->leadership.term ? WIRE_ERROR_FENCED_LEADER_EPOCH
                                                        : WIRE_ERROR_UNKNOWN_LEADER_EPOCH;
}
