/* SPDX-License-Identifier: Apache-2.0
 *
 * time_audit.c -- the audit of a partition (time_audit.h), and the queue of a shard's audits.
 */
#include "broker/partition/time_audit.h"

#include "base/memory.h"
#include "broker/identity/data_directory.h"
#include "broker/partition/partition_hold.h"
#include "broker/partition/partition_tier.h"
#include "broker/partition/record_read.h"
#include "broker/state/broker_shard.h"
#include "broker/state/data_age.h"
#include "cluster/feature.h"

#define READ_BYTES (1u << 20)
#define READ_PAUSE_NS NS_PER_MS /* leaves the disk and the shard to the clients */
#define UNKNOWN_END UINT64_MAX

struct time_audit {
    struct partition *partition;
    struct list_node node; /* in a list of the shard's auditor */
    struct list waits;     /* of struct remote_wait */
    uint64_t read_end;     /* the findings cover the offsets below */
    uint64_t wanted_end;
    uint64_t doubtful_end; /* headers from here on are true; UNKNOWN_END below level 17 */
    struct understated_times findings;
};

struct time_auditor {
    struct broker_shard *shard;
    struct list awaited;    /* audits for which a search waits; they go first */
    struct list background; /* the others that have something to read */
    struct io_timer timer;
    struct record_read read;
    bool is_reading;
    struct time_audit *audit; /* of the read; NULL when it has ended or was reset meanwhile */
};

static struct time_audit *audit_of(const struct partition *partition)
{
    return partition_attached(partition, &time_audit_feature);
}

static bool covers(const struct time_audit *audit, uint64_t end_offset)
{
    return audit->read_end >= end_offset || audit->read_end >= audit->doubtful_end;
}

static void resume_waits(struct time_audit *audit, const struct partition *partition)
{
    struct list waits;
    struct list_node *node = NULL;
    list_init_from(&waits, &audit->waits);
    while ((node = list_take_first(&waits)) != NULL) {
        struct remote_wait *wait = container_of(node, struct remote_wait, node);
        wait->resume(wait, partition);
    }
}

/* ---- Reading ---- */

static void schedule(struct time_auditor *auditor)
{
    struct io_loop *loop = auditor->shard->loop;
    bool has_work = !list_is_empty(&auditor->awaited) || !list_is_empty(&auditor->background);
    if (has_work && !auditor->is_reading && !auditor->shard->is_closing &&
        !io_timer_is_running(&auditor->timer)) {
        io_timer_start(loop, &auditor->timer, io_now_ns(loop) + READ_PAUSE_NS);
    }
}

static void read_up_to(struct time_audit *audit, uint64_t end_offset)
{
    struct time_auditor *auditor = audit->partition->shard->time_auditor;
    audit->wanted_end = end_offset > audit->wanted_end ? end_offset : audit->wanted_end;
    if (covers(audit, audit->wanted_end)) {
        return;
    }
    list_remove(&audit->node);
    list_append(list_is_empty(&audit->waits) ? &auditor->background : &auditor->awaited,
                &audit->node);
    schedule(auditor);
}

static void examine_record(struct record_read *read, const struct wire_batch *batch,
                           const struct wire_record *record)
{
    struct time_audit *audit = container_of(read, struct time_auditor, read)->audit;
    if (audit != NULL && record->timestamp_ms > batch->max_timestamp) {
        understated_times_add(&audit->findings,
                              (uint64_t)(batch->base_offset + record->offset_delta),
                              record->timestamp_ms);
    }
}

/* After a failure of the disk or the archive, the next visit of retention queues the audit again.
 * Other errors are final for their offsets: the records are deleted, or nobody can read them. */
static void read_done(struct record_read *read, enum wire_error error)
{
    struct time_auditor *auditor = container_of(read, struct time_auditor, read);
    struct time_audit *audit = auditor->audit;
    auditor->is_reading = false;
    auditor->audit = NULL;
    schedule(auditor);
    if (audit == NULL) {
        return;
    }
    audit->read_end = read->offset;
    if (error == WIRE_ERROR_KAFKA_STORAGE_ERROR || !partition_shows_log(audit->partition)) {
        resume_waits(audit, NULL);
    } else if (!covers(audit, audit->wanted_end)) {
        read_up_to(audit, audit->wanted_end);
    } else {
        if (covers(audit, UNKNOWN_END)) {
            replica_take_snapshot(audit->partition->group); /* spares the next start the audit */
        }
        resume_waits(audit, audit->partition);
    }
}

static void read_next(struct io_timer *timer)
{
    struct time_auditor *auditor = container_of(timer, struct time_auditor, timer);
    struct list_node *node = list_take_first(list_is_empty(&auditor->awaited) ? &auditor->background
                                                                              : &auditor->awaited);
    struct time_audit *audit = node != NULL ? container_of(node, struct time_audit, node) : NULL;
    if (audit == NULL || !partition_shows_log(audit->partition)) {
        schedule(auditor);
        return;
    }
    uint64_t start_offset = partition_log_start(audit->partition);
    auditor->read = (struct record_read){
        .offset = audit->read_end > start_offset ? audit->read_end : start_offset,
        .end_offset = audit->wanted_end,
        .bytes_max = READ_BYTES,
        .visit = examine_record,
        .done = read_done,
    };
    auditor->audit = audit;
    auditor->is_reading = true;
    record_read_start(audit->partition, &auditor->read);
}

const struct understated_times *time_audit_findings(const struct partition *partition,
                                                    uint64_t end_offset, struct remote_wait *wait)
{
    static const struct understated_times none;
    struct time_audit *audit = audit_of(partition);
    if (audit == NULL || covers(audit, end_offset)) {
        return audit != NULL ? &audit->findings : &none;
    }
    if (partition->shard->is_closing) {
        wait->resume(wait, NULL);
        return NULL;
    }
    list_append(&audit->waits, &wait->node);
    read_up_to(audit, end_offset);
    return NULL;
}

/* ---- How far to read ---- */

static bool has_level_17(const struct partition *partition)
{
    return partition->shard->data_format >= DATA_FORMAT_SAFE_DEFAULTS;
}

/* At level 17 every running leader corrects headers, and a term has only one leader.  So the doubt
 * ends where the present term begins, provided that this replica has all earlier terms. */
static void find_doubtful_end(struct partition *partition, uint64_t high_watermark)
{
    struct time_audit *audit = audit_of(partition);
    if (audit->doubtful_end != UNKNOWN_END || !has_level_17(partition) ||
        !partition_shows_log(partition) || partition->leadership.term == 0) {
        return;
    }
    uint64_t term = 0;
    uint64_t earlier_end = high_watermark;
    bool has_earlier_term = log_term_end_offset(
        replica_group_log(partition->group), partition->leadership.term - 1, &term, &earlier_end);
    if (partition->leadership.is_leader || !has_earlier_term || high_watermark > earlier_end) {
        audit->doubtful_end = has_earlier_term ? earlier_end : high_watermark;
    }
}

static void retained(struct partition *partition, const struct log_retention *total, int64_t now_ms)
{
    struct time_audit *audit = audit_of(partition);
    uint64_t high_watermark = replica_high_watermark(partition->group);
    if (partition->leadership.is_leader) {
        find_doubtful_end(partition, high_watermark);
    } else if (partition_is_tiered(partition)) {
        return; /* only its leader deletes by time, so followers spare the download */
    }
    uint64_t end_offset = high_watermark;
    bool lags_compaction = partition->rules.compacts && partition->rules.compaction.min_lag_ms > 0;
    if (!has_level_17(partition) && !lags_compaction) {
        const struct log_retention by_time = {.retention_ms = total->retention_ms,
                                              .retention_bytes = -1};
        end_offset =
            partition->rules.deletes_old ? partition_expired_end(partition, &by_time, now_ms) : 0;
    }
    read_up_to(audit, end_offset < high_watermark ? end_offset : high_watermark);
}

/* ---- Holds ---- */

/* Returns the first offset from which records may be younger than age_ms despite their headers. */
static uint64_t first_young_offset(const struct partition *partition, int64_t age_ms)
{
    const struct time_audit *audit = audit_of(partition);
    uint64_t start_offset = partition_log_start(partition);
    const struct understated_range *young = understated_times_find(
        &audit->findings, start_offset, data_age_deletion_time_ms(partition->shard) - age_ms);
    if (young != NULL) {
        return young->first_offset;
    }
    if (covers(audit, UNKNOWN_END)) {
        return PARTITION_NO_HOLD;
    }
    return audit->read_end > start_offset ? audit->read_end : start_offset;
}

static uint64_t hold(const struct partition *partition, enum partition_removal removal)
{
    const struct topic_rules *rules = &partition->rules;
    if (removal == PARTITION_COMPACTION && rules->compaction.min_lag_ms > 0) {
        return first_young_offset(partition, rules->compaction.min_lag_ms);
    }
    if (removal != PARTITION_RETENTION || rules->retention.ms < 0) {
        return PARTITION_NO_HOLD;
    }
    return partition_hold_against_age(partition,
                                      first_young_offset(partition, rules->retention.ms));
}

/* ---- The feature ---- */

static bool is_wanted(const struct partition *partition)
{
    return partition->knows_rules && cluster_group_predates_true_times(
                                         partition->shard->metadata, partition->spec.raft_group_id);
}

static void attach(struct partition *partition)
{
    struct time_audit *audit = audit_of(partition);
    *audit = (struct time_audit){.partition = partition, .doubtful_end = UNKNOWN_END};
    list_node_init(&audit->node);
    list_init(&audit->waits);
}

static void fail_waits(struct partition *partition)
{
    resume_waits(audit_of(partition), NULL);
}

static void reset(struct partition *partition)
{
    struct time_audit *audit = audit_of(partition);
    struct time_auditor *auditor = partition->shard->time_auditor;
    fail_waits(partition);
    auditor->audit = auditor->audit == audit ? NULL : auditor->audit;
    list_remove(&audit->node);
    understated_times_free(&audit->findings);
    attach(partition);
}

/* The findings are facts about committed offsets, so they also hold for a follower that installs
 * this snapshot. */
static struct buf *snapshot_write(struct partition *partition)
{
    const struct time_audit *audit = audit_of(partition);
    if (!has_level_17(partition) || !covers(audit, UNKNOWN_END)) {
        return NULL;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, sizeof(uint32_t));
    understated_times_encode(&audit->findings, &writer);
    return wire_writer_take(&writer);
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    struct time_audit *audit = audit_of(partition);
    audit->doubtful_end = 0; /* only a complete audit is stored */
    understated_times_decode(&audit->findings, cursor);
    return cursor->error == NULL;
}

const struct partition_feature time_audit_feature = {
    .name = "timestamps",
    .state_bytes = sizeof(struct time_audit),
    .is_wanted = is_wanted,
    .snapshot_mark = -3,
    .attach = attach,
    .detach = reset,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .committed = find_doubtful_end,
    .fail_requests = fail_waits,
    .retained = retained,
    .hold = hold,
};

/* ---- The service ---- */

static void make(struct broker_shard *shard)
{
    struct time_auditor *auditor = memory_allocate_zeroed(sizeof *auditor);
    auditor->shard = shard;
    list_init(&auditor->awaited);
    list_init(&auditor->background);
    io_timer_init(&auditor->timer, read_next);
    shard->time_auditor = auditor;
}

static void close_auditor(struct broker_shard *shard)
{
    io_timer_stop(shard->loop, &shard->time_auditor->timer);
}

static bool is_idle(const struct broker_shard *shard)
{
    return !shard->time_auditor->is_reading;
}

static void free_auditor(struct broker_shard *shard)
{
    memory_free(shard->time_auditor);
}

const struct shard_service time_audit_service = {
    .make = make,
    .close = close_auditor,
    .is_idle = is_idle,
    .free = free_auditor,
};
