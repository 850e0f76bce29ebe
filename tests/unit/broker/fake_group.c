/* SPDX-License-Identifier: Apache-2.0
 *
 * fake_group.c -- see fake_group.h.
 */
#include "fake_group.h"

#include "base/assert.h"
#include "base/memory.h"
#include "broker/route/leader_table.h"
#include "log/compaction/compaction.h"
#include "log/log.h"
#include "log/write_age.h"
#include "replica/recovery.h"
#include "replica/replica.h"
#include "wire/batch.h"

#include <errno.h>
#include <string.h>

struct fake_batch {
    struct wire_batch head;
    uint64_t last_offset;
    struct buf *buf;
};

struct log {
    struct fake_batch batches[FAKE_BATCHES_MAX];
    uint32_t count;
    uint64_t start_offset;
    uint64_t next_offset;
    struct {
        uint64_t term, start;
    } terms[16];
    uint32_t term_count;
    uint32_t unloaded_reads;
    bool is_crowded;
    uint64_t loaded_offset; /* of a crowded log */
    struct list loading;
};

#define FAKE_NOTES_MAX 8

struct fake_note {
    uint64_t offset; /* of the batch behind it */
    uint8_t payload[512];
    size_t length;
};

struct replica_group {
    uint64_t id;
    struct applier *applier;
    struct log log;
    struct applier_leadership leadership;
    uint64_t high_watermark;
    struct fake_note notes[FAKE_NOTES_MAX]; /* proposed and not committed, oldest first */
    uint32_t note_count;
    uint64_t start_proposed; /* 0: none */
    uint32_t starts_proposed;
    bool is_full;
    bool is_deposed;
    uint32_t active;
    bool is_matched;
    bool is_joining;
    bool is_used;
};

static struct replica_group groups[8];
static int references;

static struct {
    void (*started)(void *, enum replica_result, struct replica_group *);
    void (*stopped)(void *, enum replica_result);
    void *context;
    struct replica_group *group;
} pending[16];
static uint32_t pending_count;

/* ---- What the test does ---- */

struct replica_group *fake_group(uint64_t raft_group_id)
{
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++) {
        if (groups[i].is_used && groups[i].id == raft_group_id) {
            return &groups[i];
        }
    }
    return NULL;
}

void fake_groups_turn(void)
{
    for (uint32_t i = 0; i < pending_count; i++) {
        if (pending[i].started != NULL) {
            pending[i].started(pending[i].context, REPLICA_OK, pending[i].group);
        } else {
            pending[i].stopped(pending[i].context, REPLICA_OK);
        }
    }
    pending_count = 0;
}

void fake_group_lead(struct replica_group *group, uint64_t term)
{
    group->log.terms[group->log.term_count].term = term;
    group->log.terms[group->log.term_count++].start = group->log.next_offset;
    group->leadership = (struct applier_leadership){.is_leader = true, .leader = 1, .term = term};
    group->applier->type->leadership_changed(group->applier, &group->leadership);
}

void fake_group_elect(struct replica_group *group, uint64_t term)
{
    group->leadership = (struct applier_leadership){.is_leader = false, .leader = 1, .term = term};
    group->applier->type->leadership_changed(group->applier, &group->leadership);
}

void fake_group_follow(struct replica_group *group, uint32_t leader, uint64_t term)
{
    struct log *log = &group->log;
    while (log->count > 0 && log->batches[log->count - 1].last_offset >= group->high_watermark) {
        buf_release(log->batches[--log->count].buf);
    }
    log->next_offset = group->high_watermark;
    group->start_proposed = 0;
    group->note_count = 0;
    group->leadership =
        (struct applier_leadership){.is_leader = false, .leader = leader, .term = term};
    group->applier->type->leadership_changed(group->applier, &group->leadership);
}

static void apply_notes(struct replica_group *group, uint64_t offset)
{
    while (group->note_count > 0 && group->notes[0].offset <= offset) {
        group->applier->type->note(group->applier, group->notes[0].payload, group->notes[0].length);
        memmove(group->notes, group->notes + 1, --group->note_count * sizeof group->notes[0]);
    }
}

void fake_group_commit(struct replica_group *group, uint64_t offset)
{
    uint32_t note_count = group->note_count;
    uint64_t before = group->high_watermark;
    group->high_watermark = offset;
    for (uint32_t i = 0; i < group->log.count; i++) {
        struct fake_batch *batch = &group->log.batches[i];
        uint64_t base = (uint64_t)batch->head.base_offset;
        if (base >= before && batch->last_offset < offset) {
            struct log_entry entry = {
                .kind = LOG_ENTRY_BATCH,
                .payload = {batch->buf, batch->head.data, batch->head.total_bytes}};
            apply_notes(group, base);
            group->applier->type->apply(group->applier, &entry, base);
        }
    }
    apply_notes(group, offset);
    bool is_proposable = group->note_count < note_count;
    if (group->start_proposed != 0) {
        group->log.start_offset = group->start_proposed;
        group->start_proposed = 0;
        group->applier->type->start_moved(group->applier, group->log.start_offset);
    }
    group->applier->type->committed(group->applier, offset);
    if (is_proposable && group->leadership.is_leader) {
        group->applier->type->proposable(group->applier);
    }
}

void fake_group_commit_all(struct replica_group *group)
{
    fake_group_commit(group, group->log.next_offset);
}

void fake_group_save(struct replica_group *group)
{
    group->applier->type->saved(group->applier, group->log.next_offset);
}

void fake_group_set_full(struct replica_group *group, bool is_full)
{
    group->is_full = is_full;
}

void fake_group_depose_unknowingly(struct replica_group *group)
{
    group->is_deposed = true;
}

void fake_group_set_active(struct replica_group *group, uint32_t count)
{
    group->active = count;
}

void fake_group_set_matched(struct replica_group *group, bool is_matched)
{
    group->is_matched = is_matched;
}

void fake_group_set_joining(struct replica_group *group, bool is_joining)
{
    group->is_joining = is_joining;
}

void fake_group_unload(struct replica_group *group, uint32_t reads)
{
    group->log.unloaded_reads = reads;
}

void fake_group_crowd(struct replica_group *group)
{
    group->log.is_crowded = true;
}

void fake_group_load(struct replica_group *group)
{
    struct list ready;
    list_init(&ready);
    struct list_node *node;
    while ((node = list_take_first(&group->log.loading)) != NULL) {
        list_append(&ready, node);
    }
    while ((node = list_take_first(&ready)) != NULL) {
        struct log_wait *wait = container_of(node, struct log_wait, node);
        wait->resume(wait);
    }
}

void fake_group_drop_before(struct replica_group *group, uint64_t offset)
{
    group->log.start_offset = offset;
}

uint32_t fake_group_starts_proposed(const struct replica_group *group)
{
    return group->starts_proposed;
}

uint64_t fake_group_end(const struct replica_group *group)
{
    return group->log.next_offset;
}

int fake_group_references(void)
{
    return references;
}

/* ---- replica ---- */

uint32_t replica_shard_of_group(uint64_t raft_group_id, uint32_t shard_count)
{
    return (uint32_t)(raft_group_id % shard_count);
}

const char *replica_result_text(enum replica_result result)
{
    (void)result;
    return "refused";
}

void replica_group_start(struct replica_manager *manager, const struct replica_group_spec *spec,
                         void (*done)(void *context, enum replica_result result,
                                      struct replica_group *group),
                         void *context)
{
    (void)manager;
    struct replica_group *group = NULL;
    for (size_t i = 0; group == NULL; i++) {
        group = groups[i].is_used ? NULL : &groups[i];
    }
    memset(group, 0, sizeof(*group));
    group->is_used = true;
    group->id = spec->raft_group_id;
    group->applier = spec->applier;
    group->active = 3;
    list_init(&group->log.loading);
    pending[pending_count].started = done;
    pending[pending_count].context = context;
    pending[pending_count++].group = group;
}

void replica_group_stop(struct replica_manager *manager, uint64_t raft_group_id, bool delete_data,
                        void (*done)(void *context, enum replica_result result), void *context)
{
    (void)manager;
    (void)delete_data;
    struct replica_group *group = fake_group(raft_group_id);
    if (group != NULL) {
        if (group->leadership.leader != 0) {
            group->leadership = (struct applier_leadership){.term = group->leadership.term};
            group->applier->type->leadership_changed(group->applier, &group->leadership);
        }
        for (uint32_t i = 0; i < group->log.count; i++) {
            buf_release(group->log.batches[i].buf);
        }
        group->is_used = false;
    }
    pending[pending_count].started = NULL;
    pending[pending_count].stopped = done;
    pending[pending_count++].context = context;
}

void replica_group_remove(struct replica_manager *manager, uint64_t raft_group_id,
                          uint32_t placement,
                          void (*done)(void *context, enum replica_result result), void *context)
{
    (void)placement;
    replica_group_stop(manager, raft_group_id, true, done, context);
}

void replica_group_quarantine(struct replica_manager *manager, uint64_t raft_group_id,
                              const void *description, size_t description_length,
                              void (*done)(void *context, enum replica_result result),
                              void *context)
{
    (void)description;
    (void)description_length;
    replica_group_stop(manager, raft_group_id, false, done, context);
}

void replica_manager_allow_reserve(struct replica_manager *manager, uint64_t bytes)
{
    (void)manager;
    (void)bytes;
}

void replica_manager_refuse_data(struct replica_manager *manager, bool refuses)
{
    (void)manager;
    (void)refuses;
}

struct replica_group *replica_group_next(struct replica_manager *manager, size_t *position)
{
    (void)manager;
    (void)position;
    return NULL;
}

uint64_t replica_group_id(const struct replica_group *group)
{
    (void)group;
    unreachable_code(); /* there is no group to ask */
}

void replica_read_barrier(struct replica_group *group, void (*done)(void *context, bool confirmed),
                          void *context)
{
    done(context, group->leadership.is_leader && !group->is_deposed);
}

enum replica_result replica_transfer_leadership(struct replica_group *group, uint32_t node_id)
{
    (void)group;
    (void)node_id;
    return REPLICA_NOT_LEADER;
}

struct replica_group *replica_group_find(struct replica_manager *manager, uint64_t raft_group_id)
{
    (void)manager;
    return fake_group(raft_group_id);
}

enum replica_result replica_propose_membership(struct replica_group *group,
                                               const struct raft_membership *membership)
{
    (void)group;
    (void)membership;
    return REPLICA_NOT_LEADER;
}

bool replica_group_is_voteless(const struct replica_group *group, uint32_t broker_id)
{
    (void)group;
    (void)broker_id;
    return false;
}

bool replica_group_is_running(struct replica_manager *manager, uint64_t raft_group_id)
{
    return replica_group_find(manager, raft_group_id) != NULL;
}

static void store(struct replica_group *group, struct buf *buf, uint8_t *batch, size_t batch_length,
                  uint32_t record_span)
{
    struct log *log = &group->log;
    require(log->count < FAKE_BATCHES_MAX);
    wire_batch_stamp(batch, (int64_t)log->next_offset, (int32_t)group->leadership.term);
    struct fake_batch *stored = &log->batches[log->count++];
    stored->buf = buf_reference(buf);
    require(wire_batch_read(&stored->head, batch, batch_length));
    log->next_offset += record_span;
    stored->last_offset = log->next_offset - 1;
}

void fake_group_receive(struct replica_group *group, struct buf *batch)
{
    struct log *log = &group->log;
    require(!group->leadership.is_leader && log->term_count > 0);
    if (log->terms[log->term_count - 1].term != group->leadership.term) {
        log->terms[log->term_count].term = group->leadership.term;
        log->terms[log->term_count++].start = log->next_offset;
    }
    store(group, batch, batch->data, batch->length_bytes, 1);
}

enum replica_result replica_propose(struct replica_group *group, struct buf *buf, uint8_t *batch,
                                    size_t batch_length, uint32_t record_span,
                                    uint64_t *base_offset)
{
    struct log *log = &group->log;
    if (!group->leadership.is_leader) {
        return REPLICA_NOT_LEADER;
    }
    if (group->is_full) {
        return REPLICA_FULL;
    }
    *base_offset = log->next_offset;
    store(group, buf, batch, batch_length, record_span);
    return REPLICA_OK;
}

bool replica_read_met_damage(int result)
{
    return result == -EBADMSG || result == -EIO;
}

void replica_group_report_divergence(struct replica_group *group, uint64_t offset,
                                     const char *reason)
{
    (void)offset;
    replica_group_report_damage(group, reason);
}

void replica_group_report_damage(struct replica_group *group, const char *reason)
{
    (void)group;
    (void)reason;
}

enum replica_result replica_propose_start(struct replica_group *group, uint64_t start_offset)
{
    if (!group->leadership.is_leader) {
        return REPLICA_NOT_LEADER;
    }
    if (group->is_full) {
        return REPLICA_FULL;
    }
    require(start_offset <= group->high_watermark && start_offset > group->start_proposed);
    group->start_proposed = start_offset;
    group->starts_proposed++;
    return REPLICA_OK;
}

enum replica_result replica_propose_note(struct replica_group *group, const uint8_t *payload,
                                         size_t length)
{
    if (!group->leadership.is_leader || group->is_full) {
        return group->leadership.is_leader ? REPLICA_FULL : REPLICA_NOT_LEADER;
    }
    require(group->note_count < FAKE_NOTES_MAX && length <= sizeof group->notes[0].payload);
    struct fake_note *note = &group->notes[group->note_count++];
    note->offset = group->log.next_offset;
    note->length = length;
    memcpy(note->payload, payload, length);
    return REPLICA_OK;
}

/* The next commit of the test takes the place of the call. */
void replica_request_proposable(struct replica_group *group)
{
    (void)group;
}

struct log *replica_group_log(struct replica_group *group)
{
    return &group->log;
}

bool replica_group_is_damaged(struct replica_manager *manager, uint64_t raft_group_id)
{
    (void)manager;
    (void)raft_group_id;
    return false;
}

uint64_t replica_high_watermark(const struct replica_group *group)
{
    return group->high_watermark;
}

struct applier_leadership replica_leadership(const struct replica_group *group)
{
    return group->leadership;
}

void replica_group_view(const struct replica_group *group, struct replica_group_view *view)
{
    memset(view, 0, sizeof(*view));
    view->member_count = 3;
    for (uint32_t i = 0; i < 3; i++) {
        view->members[i] = (struct replica_member_view){
            .node_id = i + 1,
            .is_voter = true,
            .is_active = i < group->active,
            .match_index = i == 0 || group->is_matched ? group->log.next_offset : 0};
    }
}

void replica_group_trust_as_only_replica(struct replica_group *group)
{
    (void)group;
}

bool replica_group_is_joining(const struct replica_group *group)
{
    return group->is_joining;
}

void replica_take_snapshot(struct replica_group *group)
{
    (void)group;
}

uint64_t replica_oldest_snapshot_offset(const struct replica_group *group)
{
    (void)group;
    return UINT64_MAX;
}

void replica_log_changed(struct replica_group *group)
{
    (void)group;
}

/* ---- log ---- */

/* This log has only data entries, counted from 1. */
uint64_t log_index_before(const struct log *log, uint64_t offset)
{
    (void)log;
    return offset;
}

void log_set_options(struct log *log, const struct log_options *options)
{
    (void)log;
    (void)options;
}

const struct log_flush_times *log_newest_flush(const struct log *log)
{
    static const struct log_flush_times none;
    (void)log;
    return &none;
}

uint64_t log_start_offset(const struct log *log)
{
    return log->start_offset;
}

void replica_raise_start(struct replica_group *group, uint64_t start_offset)
{
    if (start_offset > log_start_offset(replica_group_log(group))) {
        fake_group_drop_before(group, start_offset);
    }
}

uint64_t log_next_offset(const struct log *log)
{
    return log->next_offset;
}

bool log_term_end_offset(const struct log *log, uint64_t term, uint64_t *term_found,
                         uint64_t *end_offset)
{
    bool found = false;
    for (uint32_t i = 0; i < log->term_count && log->terms[i].term <= term; i++) {
        *term_found = log->terms[i].term;
        *end_offset = i + 1 < log->term_count ? log->terms[i + 1].start : log->next_offset;
        found = true;
    }
    return found;
}

int log_fetch(struct log *log, uint64_t offset, uint64_t limit_offset, uint64_t bytes_max,
              struct log_fetched *fetched, struct log_wait *wait)
{
    memset(fetched, 0, sizeof(*fetched));
    if (offset < log->start_offset || offset > limit_offset) {
        return -ERANGE;
    }
    if (log->unloaded_reads > 0 || (log->is_crowded && log->loaded_offset != offset)) {
        log->unloaded_reads -= log->unloaded_reads > 0;
        log->loaded_offset = offset;
        list_node_init(&wait->node);
        list_append(&log->loading, &wait->node);
        return -EAGAIN;
    }
    for (uint32_t i = 0; i < log->count; i++) {
        struct fake_batch *batch = &log->batches[i];
        if (batch->last_offset < offset || batch->last_offset >= limit_offset) {
            continue;
        }
        bool fits = fetched->length_bytes + batch->head.total_bytes <= bytes_max;
        if ((!fits && fetched->slice_count > 0) || fetched->slice_count == 64) {
            break;
        }
        references++;
        fetched->slices[fetched->slice_count++] = (struct buf_slice){
            buf_reference(batch->buf), batch->head.data, batch->head.total_bytes};
        fetched->length_bytes += batch->head.total_bytes;
        fetched->end_offset = batch->last_offset + 1;
    }
    return 0;
}

void log_read(struct log *log, struct log_read *read)
{
    struct log_entry entries[FAKE_BATCHES_MAX];
    size_t count = 0;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < log->count && (count == 0 || bytes < read->bytes_max); i++) {
        const struct fake_batch *batch = &log->batches[i];
        if (batch->last_offset >= read->after_index && batch->last_offset < read->last_index) {
            entries[count++] = (struct log_entry){
                .kind = LOG_ENTRY_BATCH,
                .payload = {batch->buf, batch->head.data, batch->head.total_bytes}};
            bytes += batch->head.total_bytes;
        }
    }
    read->log = log;
    read->done(read, 0, entries, count);
}

/* Compaction does nothing here. */
int log_fetch_records(struct log *log, uint64_t offset, uint64_t limit_offset, uint64_t bytes_max,
                      struct log_fetched *fetched, struct log_wait *wait)
{
    return log_fetch(log, offset, limit_offset, bytes_max, fetched, wait);
}

void log_fetched_release(struct log_fetched *fetched)
{
    for (uint32_t i = 0; i < fetched->slice_count; i++) {
        buf_release(fetched->slices[i].buf);
        references--;
    }
}

void log_find_time(struct log *log, struct log_find_time *find)
{
    struct buf_slice found = {0};
    for (uint32_t i = 0; i < log->count && found.buf == NULL; i++) {
        const struct fake_batch *batch = &log->batches[i];
        if (batch->head.max_timestamp >= find->timestamp_ms &&
            batch->last_offset >= find->from_offset &&
            (uint64_t)batch->head.base_offset < find->limit_offset) {
            found = (struct buf_slice){batch->buf, batch->head.data, batch->head.total_bytes};
        }
    }
    find->done(find, 0, found);
}

bool log_max_timestamp(const struct log *log, uint64_t limit_offset, int64_t *timestamp_ms,
                       uint64_t *batch_base_offset)
{
    bool found = false;
    for (uint32_t i = 0; i < log->count; i++) {
        const struct fake_batch *batch = &log->batches[i];
        if (batch->last_offset < limit_offset &&
            (!found || batch->head.max_timestamp > *timestamp_ms)) {
            *timestamp_ms = batch->head.max_timestamp;
            *batch_base_offset = (uint64_t)batch->head.base_offset;
            found = true;
        }
    }
    return found;
}

uint64_t log_size_bytes(const struct log *log)
{
    return log->next_offset;
}

uint64_t log_segment_end(const struct log *log, uint64_t offset)
{
    return offset >= log->next_offset ? UINT64_MAX
           : log->is_crowded          ? offset + 1
                                      : log->next_offset;
}

/* No partition is tiered here; test_tier_leader.c has a log for that. */
uint64_t log_size_around(const struct log *log, uint64_t first_offset, uint64_t end_offset)
{
    (void)log;
    return end_offset - first_offset;
}

uint64_t log_retention_end(const struct log *log, const struct log_retention *retention,
                           int64_t now_ms)
{
    (void)log;
    (void)retention;
    (void)now_ms;
    return 0;
}

uint64_t log_first_index(const struct log *log)
{
    (void)log;
    return 1;
}

uint64_t log_last_index(const struct log *log)
{
    return log->next_offset;
}

uint64_t log_offset_after(const struct log *log, uint64_t index)
{
    (void)log;
    return index;
}

uint64_t log_pending_start_offset(const struct log *log)
{
    return log->start_offset;
}

bool log_has_unwanted(const struct log *log, const struct log_retention *retention, int64_t now_ms)
{
    return log_awaits_snapshot(log, retention, now_ms);
}

bool log_compaction_awaits_disk(const struct log *log, uint64_t applied_index)
{
    (void)log;
    (void)applied_index;
    return false;
}

bool log_awaits_snapshot(const struct log *log, const struct log_retention *retention,
                         int64_t now_ms)
{
    (void)log;
    (void)retention;
    (void)now_ms;
    return false;
}

int64_t log_write_age_ms(const struct log *log, uint64_t offset, int64_t wall_ms)
{
    (void)log;
    (void)offset;
    (void)wall_ms;
    return 0;
}

struct fake_compaction fake_compaction;

uint64_t log_compacted_offset(const struct log *log)
{
    (void)log;
    return fake_compaction.compacted_offset;
}

void log_compaction_measure(const struct log *log, const struct log_compaction_rules *rules,
                            uint64_t applied_index, int64_t now_ms,
                            struct log_compaction_extent *extent)
{
    (void)log;
    (void)rules;
    (void)applied_index;
    (void)now_ms;
    *extent = (struct log_compaction_extent){.is_due = fake_compaction.is_due, .dirty_bytes = 1};
}

void log_compact(struct log *log, struct log_compaction *compaction)
{
    (void)log;
    require(fake_compaction.is_due);
    fake_compaction = (struct fake_compaction){.tombstone_offset = compaction->tombstone_offset};
    memory_free(compaction->aborted);
    compaction->done(compaction, -ECANCELED);
}

bool log_apply_retention(struct log *log, const struct log_retention *retention, int64_t now_ms)
{
    (void)log;
    (void)retention;
    (void)now_ms;
    return false;
}

/* ---- What the broker's other half does ---- */

bool leader_table_get(const struct leader_table *table, uint64_t raft_group_id, uint32_t *leader,
                      uint64_t *term)
{
    (void)table;
    struct replica_group *group = fake_group(raft_group_id);
    if (group == NULL || group->leadership.term == 0) {
        return false;
    }
    *leader = group->leadership.leader;
    *term = group->leadership.term;
    return true;
}

static uint32_t in_sync_count = 3;

void fake_leaders_say_in_sync(uint32_t count)
{
    in_sync_count = count;
}

struct leader_in_sync leader_table_in_sync(const struct leader_table *table, uint64_t raft_group_id)
{
    (void)table;
    (void)raft_group_id;
    struct leader_in_sync in_sync = {.count = in_sync_count};
    for (uint32_t i = 0; i < in_sync_count; i++) {
        in_sync.broker_ids[i] = i + 1;
    }
    return in_sync;
}

void leader_table_publish(struct broker_shard *shard, uint64_t raft_group_id, uint32_t leader,
                          uint64_t term)
{
    (void)shard;
    (void)raft_group_id;
    (void)leader;
    (void)term;
}

void leader_table_withdraw(struct broker_shard *shard, uint64_t raft_group_id)
{
    (void)shard;
    (void)raft_group_id;
}
