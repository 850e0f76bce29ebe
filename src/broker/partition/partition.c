/* SPDX-License-Identifier: Apache-2.0
 *
 * partition.c -- starts and stops partitions, and applies the entries of their Raft groups.
 *
 * The applied state is the table of producers, and the state of the attached features
 * (partition_feature.h).  The records themselves are in the group's log, which is the Kafka log.
 *
 * Locality: the shard of the group.
 */
#include "broker/partition/partition.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/partition/attachment.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/produce_stages.h"
#include "broker/route/leader_table.h"
#include "broker/state/broker_process.h"
#include "cluster/internal_topic.h"
#include "wire/batch.h"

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
    partition_count_producers(partition);
    attachments_apply(partition, &batch);
}

static void partition_note(struct applier *applier, const uint8_t *payload, size_t length)
{
    attachments_note(of(applier), payload, length);
}

static void partition_committed(struct applier *applier, uint64_t high_watermark)
{
    struct partition *partition = of(applier);
    partition_hide_forgotten(partition);
    partition_complete_committed(partition, high_watermark);
    partition_wake_fetches(partition);
    attachments_call(partition, committed, high_watermark);
}

static void partition_start_moved(struct applier *applier, uint64_t start_offset)
{
    struct partition *partition = of(applier);
    attachments_call(partition, start_moved, start_offset);
    partition_complete_deletes(partition);
    attachments_call(partition, advance);
    partition_wake_fetches(partition); /* some of them ask for deleted records */
}

static void partition_proposable(struct applier *applier)
{
    partition_append_held(of(applier));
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
    attachments_call(partition, leadership_changed, has_lost);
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

static void partition_reset(struct applier *applier)
{
    struct partition *partition = of(applier);
    begin_copy(partition);
    partition->empty_run = (struct empty_run){0};
    producer_table_reset(partition->producers);
    attachments_call(partition, reset);
}

static void write_snapshot(struct applier *applier, struct buf **content)
{
    *content = partition_snapshot_write(of(applier));
}

static bool restore_snapshot(struct applier *applier, const uint8_t *content, size_t length)
{
    partition_reset(applier);
    bool is_valid = partition_snapshot_restore(of(applier), content, length);
    if (!is_valid) {
        partition_reset(applier);
    }
    return is_valid;
}

/* Another disk of this broker, or a newer copy of this one, may have helped to prove a tombstone
 * floor (compaction/tombstone_floor.h).  Example: this log has a value and its tombstone, and the
 * other replicas have removed both.  As the leader, it sends the value to a new replica.  The next
 * leader sends a filler in place of the tombstone, and the new replica keeps the deleted key for
 * good. */
static enum applier_verdict judge_doubtful_log(struct applier *applier)
{
    const struct partition *partition = container_of(applier, struct partition, applier);
    const struct broker_shard *shard = partition->shard;
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!shard->metadata_is_loaded || partition->state != PARTITION_RUNNING ||
        !cluster_group_find(shard->metadata, partition->spec.raft_group_id, &topic, &number)) {
        return APPLIER_UNDECIDED;
    }
    const struct log *log = replica_group_log(partition->group);
    bool may_be_overtaken = topic->rules.compacts && log_next_offset(log) > log_start_offset(log) &&
                            cluster_knows_other_directory(shard->metadata, shard->broker_id,
                                                          &shard->broker->own_directory.id);
    return may_be_overtaken ? APPLIER_REPLACES_LOG : APPLIER_KEEPS_LOG;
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
    .judge_doubtful_log = judge_doubtful_log,
    .snapshot_write = write_snapshot,
    .snapshot_restore = restore_snapshot,
    .reset = partition_reset,
};

/* ---- Configs ---- */

static struct log_options log_options_of(const struct partition *partition)
{
    return (struct log_options){
        .segment_bytes = (uint64_t)partition->rules.segment.bytes,
        .segment_ms = (uint64_t)partition->rules.segment.ms,
        .index_interval_bytes = (uint64_t)partition->rules.index_interval_bytes,
        .page_cache_keep_ms = (uint32_t)partition->shard->config->page_cache_keep_ms,
    };
}

static void configure_log(const struct partition *partition)
{
    struct log *log = replica_group_log(partition->group);
    struct log_options options = log_options_of(partition);
    uint64_t check_ms = partition->shard->config->retention_check_ms;
    /* The active segment is never archived whole while it grows. */
    if (partition->evicted_offset > 0 && options.segment_ms > check_ms &&
        log_size_around(log, 0, partition->evicted_offset) == log_size_bytes(log)) {
        options.segment_ms = check_ms;
    }
    log_set_options(log, &options);
}

void partition_evict_below(struct partition *partition, uint64_t offset)
{
    partition->evicted_offset = offset;
    configure_log(partition);
}

/* Stops a replica whose group id the metadata gives to another partition.  A controller group that
 * has lost entries can forget a topic, and then gives its group ids out again. */
static bool stop_if_foreign(struct partition *partition)
{
    const struct partition_spec *spec = &partition->spec;
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (!cluster_group_find(partition->shard->metadata, spec->raft_group_id, &topic, &number) ||
        (uuid_equal(&topic->id, &spec->topic_id) && number == spec->partition)) {
        return false;
    }
    if (partition->state == PARTITION_RUNNING &&
        replica_group_is_running(partition->shard->replicas, spec->raft_group_id)) {
        replica_group_report_divergence(partition->group,
                                        log_start_offset(replica_group_log(partition->group)),
                                        "it holds a partition that the metadata has forgotten");
    }
    return true;
}

void partition_configure(struct broker_shard *shard, uint64_t raft_group_id,
                         const struct topic_rules *rules)
{
    struct partition *partition = partition_find(shard, raft_group_id);
    if (partition == NULL || stop_if_foreign(partition)) {
        return;
    }
    bool knew_rules = partition->knows_rules;
    partition->rules = *rules;
    partition->knows_rules = true;
    attachments_add_wanted(partition);
    attachments_call(partition, configured);
    if (partition_shows_log(partition)) {
        configure_log(partition);
        if (!knew_rules) {
            replica_request_proposable(partition->group); /* for held markers */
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
    partition->traffic_marks[0].time_ns = partition->traffic_marks[1].time_ns =
        io_now_ns(shard->loop);
    partition_transactions_init(&partition->transactions);
    partition->is_internal =
        internal_topic_of(wire_string_from(spec->topic), &spec->topic_id) != NULL;
    list_init(&partition->commits);
    list_init(&partition->saves);
    list_init(&partition->held);
    partition->held_bytes_max = HELD_BYTES_MAX;
    list_init(&partition->fetches);
    list_init(&partition->offsets);
    list_init(&partition->deletes);
    list_init(&partition->observers);

    const struct cluster_topic *topic = cluster_topic_find_id(shard->metadata, &spec->topic_id);
    partition->rules = topic != NULL ? topic->rules
                                     : cluster_rules_of(shard->metadata, &(struct topic_config){0},
                                                        partition->is_internal);
    partition->knows_rules = topic != NULL;
    attachments_add_wanted(partition);
    return partition;
}

static void partition_free(struct partition *partition)
{
    ensure(list_is_empty(&partition->commits) && list_is_empty(&partition->saves));
    ensure(list_is_empty(&partition->held) && list_is_empty(&partition->fetches));
    ensure(list_is_empty(&partition->offsets) && list_is_empty(&partition->observers));
    attachments_free(partition);
    partition_transactions_free(&partition->transactions);
    producer_table_reset(partition->producers);
    partition_count_producers(partition);
    producer_table_free(partition->producers);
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
        configure_log(partition);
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
        .skipped_terms = cluster_deleted_epoch(shard->metadata),
        .applier = &partition->applier,
        .log = log_options_of(partition),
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

void partition_read_barrier(const struct partition *partition,
                            void (*done)(void *context, bool is_confirmed), void *context)
{
    require(partition->state == PARTITION_RUNNING);
    replica_read_barrier(partition->group, done, context);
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
