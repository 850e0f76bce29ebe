/* SPDX-License-Identifier: Apache-2.0
 *
 * share_holds.c -- see share_holds.h.
 *
 * The leader always compares a share-partition with the hold that the replicas have applied, and
 * proposes a note when the hold does not fit.  So a note that is lost needs no handling of its own:
 * this leader or the next one finds the same difference again.
 */
#include "broker/share/share_holds.h"

#include "base/memory.h"
#include "base/ordered_set.h"
#include "base/trace.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_hold.h"
#include "broker/share/share_partition.h"
#include "broker/state/data_age.h"
#include "share/hold.h"

#include <inttypes.h>

#define SNAPSHOT_MARK (-4)
/* The time that a note has for its commit, before share_holds_follow() repeats it. */
#define REPEAT_MS 1000

struct entry {
    struct ordered_node node; /* first */
    struct share_hold hold;
    struct wire_string group_id;
    char id_bytes[];
};

struct holds {
    struct ordered_set entries;
    /* A hold has begun since the last snapshot.  After a restart, retention may run before the
     * replica has applied the notes behind its snapshot. */
    bool needs_snapshot;
};

static struct holds *holds_of(const struct partition *partition)
{
    return partition_attached(partition, &queue_feature);
}

/* NULL stands before the first entry and after the last. */
static const struct entry *next_entry(const struct holds *holds, const struct entry *entry)
{
    return (const struct entry *)ordered_set_next(&holds->entries,
                                                  entry != NULL ? &entry->node : NULL);
}

/* ---- On every replica ---- */

static int compare(const void *key, const struct ordered_node *node)
{
    return wire_string_compare(*(const struct wire_string *)key,
                               ((const struct entry *)node)->group_id);
}

static void attach(struct partition *partition)
{
    ordered_set_init(&holds_of(partition)->entries, compare);
}

static void reset(struct partition *partition)
{
    ordered_set_clear(&holds_of(partition)->entries);
}

static bool take_note(struct holds *holds, struct wire_cursor *cursor)
{
    struct wire_string id;
    struct share_hold hold;
    if (!share_hold_decode(&id, &hold, cursor)) {
        return false;
    }
    const struct entry *old = (const struct entry *)ordered_set_find(&holds->entries, &id);
    if (hold.offset != SHARE_HOLD_REMOVED && (old == NULL || hold.offset < old->hold.offset)) {
        holds->needs_snapshot = true;
    }
    (void)ordered_set_remove(&holds->entries, &id);
    if (hold.offset != SHARE_HOLD_REMOVED) {
        struct entry *entry = memory_allocate_zeroed(sizeof *entry + (size_t)id.length);
        entry->hold = hold;
        entry->group_id =
            (struct wire_string){memcpy(entry->id_bytes, id.data, (size_t)id.length), id.length};
        ordered_set_add(&holds->entries, &id, &entry->node);
    }
    return true;
}

static void apply_note(struct partition *partition, const uint8_t *note, size_t length)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, note, length, NULL);
    (void)take_note(holds_of(partition), &cursor);
}

static struct buf *snapshot_write(struct partition *partition)
{
    struct holds *holds = holds_of(partition);
    holds->needs_snapshot = false;
    if (holds->entries.count == 0) {
        return NULL;
    }
    struct wire_writer writer;
    wire_writer_init(&writer, 64 * holds->entries.count);
    wire_write_int32(&writer, (int32_t)holds->entries.count);
    for (const struct entry *at = NULL; (at = next_entry(holds, at)) != NULL;) {
        share_hold_encode(at->group_id, &at->hold, &writer);
    }
    return wire_writer_take(&writer);
}

static bool snapshot_restore(struct partition *partition, struct wire_cursor *cursor)
{
    int32_t count = wire_read_int32(cursor);
    while (count > 0 && take_note(holds_of(partition), cursor)) {
        count--;
    }
    holds_of(partition)->needs_snapshot = false;
    return count == 0;
}

/* Members read tiered records from the archive, so local retention goes on.  Compaction goes on
 * too, because a compacted topic promises its readers only the last record of each key. */
static uint64_t lowest_hold(const struct partition *partition, enum partition_removal removal)
{
    int64_t lowest = SHARE_HOLD_ENDED;
    for (const struct entry *at = NULL;
         removal == PARTITION_RETENTION && (at = next_entry(holds_of(partition), at)) != NULL;) {
        lowest = at->hold.offset < lowest ? at->hold.offset : lowest;
    }
    return lowest != SHARE_HOLD_ENDED ? (uint64_t)lowest : PARTITION_NO_HOLD;
}

/* ---- On the leader ---- */

/* Returns NULL when the group has no hold. */
static const struct share_hold *applied_hold(const struct share_partition *share)
{
    const struct holds *holds = holds_of(share->partition);
    const struct ordered_node *node =
        holds != NULL ? ordered_set_find(&holds->entries, &share->group->id) : NULL;
    return node != NULL ? &((const struct entry *)node)->hold : NULL;
}

/* Returns false when the log takes no note now. */
static bool propose(struct share_partition *share, const struct share_hold *hold)
{
    struct wire_writer note;
    wire_writer_init(&note, 64);
    share_hold_encode(share->group->id, hold, &note);
    bool is_proposed = replica_propose_note(share->lead.group, note.buf->data,
                                            wire_writer_length(&note)) == REPLICA_OK;
    wire_writer_free(&note);
    share->has_fetched = share->has_fetched && !is_proposed;
    return is_proposed;
}

void share_holds_remove(struct share_partition *share)
{
    if (applied_hold(share) != NULL && share_partition_leads(share)) {
        (void)propose(share, &(struct share_hold){.offset = SHARE_HOLD_REMOVED});
    }
}

static struct share_hold_facts facts_of(const struct share_partition *share, int64_t now_ms)
{
    return (struct share_hold_facts){.start_offset = share_window_start_offset(&share->window),
                                     .now_ms = now_ms,
                                     .grace_ms = share->grace_ms,
                                     .has_fetched = share->has_fetched};
}

static struct share_hold begin(const struct share_partition *share)
{
    struct share_hold_facts facts = facts_of(share, data_age_time_ms(share->shard));
    facts.expired_offset = (int64_t)partition_retention_reach(
        share->partition, data_age_deletion_time_ms(share->shard));
    return share_hold_begin(applied_hold(share), share->state_epoch, &facts);
}

void share_holds_follow(struct share_partition *share)
{
    const struct share_hold *hold = applied_hold(share);
    bool is_wanted = share->grace_ms > 0;
    bool fits = hold == NULL ? !is_wanted
                             : is_wanted && hold->state_epoch == share->state_epoch &&
                                   !(hold->offset == SHARE_HOLD_ENDED && share->has_fetched);
    if (fits || share->window.now_ms < share->hold_repeat_ms) {
        return;
    }
    const struct share_hold next =
        is_wanted ? begin(share) : (struct share_hold){.offset = SHARE_HOLD_REMOVED};
    if (propose(share, &next)) {
        share->hold_repeat_ms = share->window.now_ms + REPEAT_MS;
    }
}

/* Returns NULL unless the hold belongs to the share-partition's present state. */
static const struct share_hold *current_hold(const struct share_partition *share)
{
    const struct share_hold *hold = applied_hold(share);
    bool is_current = hold != NULL && share->phase == SHARE_READY && share->grace_ms > 0 &&
                      hold->state_epoch == share->state_epoch;
    return is_current ? hold : NULL;
}

int64_t share_holds_grace_left_ms(const struct share_partition *share)
{
    const struct share_hold *hold = current_hold(share);
    if (hold == NULL) {
        return -1;
    }
    const struct share_hold_facts facts = facts_of(share, data_age_time_ms(share->shard));
    return share_hold_grace_left_ms(hold, &facts);
}

static void review(struct share_partition *share, int64_t expired_offset, int64_t now_ms)
{
    const struct share_hold *hold = current_hold(share);
    if (hold == NULL) {
        return;
    }
    struct share_hold next = *hold;
    struct share_hold_facts facts = facts_of(share, now_ms);
    facts.expired_offset = expired_offset;
    if (share_hold_review(&next, &facts) && propose(share, &next) &&
        next.overdue_offset > hold->overdue_offset && share_may_log(share, "overdue")) {
        const struct partition_spec *spec = partition_spec_of(share->partition);
        trace_warn("a queue keeps unfinished jobs of partition %s-%" PRIu32
                   " from retention, for %" PRId64 " more seconds: run workers, or flotilla queue "
                   "redrive; share group %.*s",
                   spec->topic, spec->partition, share->grace_ms / 1000, share->group->id.length,
                   share->group->id.data);
    }
}

/* Opens the share-partition of each hold.  If its state is gone, that removes the hold. */
static void retained(struct partition *partition, const struct log_retention *total, int64_t now_ms)
{
    const struct holds *holds = holds_of(partition);
    struct partition_view view;
    struct partition_lead lead;
    (void)total;
    if (holds->needs_snapshot && partition_view(partition, &view)) {
        replica_take_snapshot(view.group);
    }
    if (now_ms == 0 || !partition_lead(partition, &lead)) { /* 0: the age of records is unknown */
        return;
    }
    int64_t expired_offset = (int64_t)partition_retention_reach(partition, now_ms);
    for (const struct entry *at = NULL; (at = next_entry(holds, at)) != NULL;) {
        struct share_partition *share = share_partition_open(
            lead.shard, at->group_id, partition_spec_of(partition)->raft_group_id);
        if (share != NULL && share->phase == SHARE_READY) {
            share_partition_refresh(share);
            share_partition_mark_due(share);
            review(share, expired_offset, now_ms);
        }
    }
}

const struct partition_feature queue_feature = {
    .name = "queue",
    .state_bytes = sizeof(struct holds),
    .note_kinds = 1u << SHARE_HOLD_NOTE_KIND,
    .snapshot_mark = SNAPSHOT_MARK,
    .attach = attach,
    .detach = reset,
    .note = apply_note,
    .snapshot_write = snapshot_write,
    .snapshot_restore = snapshot_restore,
    .reset = reset,
    .retained = retained,
    .hold = lowest_hold,
};
