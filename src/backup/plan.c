/* SPDX-License-Identifier: Apache-2.0
 *
 * plan.c -- see plan.h.
 */
#include "backup/plan.h"

#include "backup/directories.h"
#include "base/assert.h"
#include "base/map.h"
#include "base/memory.h"
#include "cluster/internal_topic.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RANK_OF_GROUPS INT32_MAX
#define RANK_OF_SCHEMAS (-1)
#define RANK_OF_COORDINATORS (-2) /* of transactions, whose log no back-up needs */

struct backup_entry {
    manifest_partition record;  /* as last noted, without its objects */
    struct wire_writer objects; /* their descriptions */
    int32_t rank;               /* partitions of a higher rank are noted earlier */
    int64_t hold_term;
};

struct backup_plan {
    char name[BACKUP_NAME_SIZE];
    struct backup_manifest_record record; /* without metadata and partitions; owns directories */
    const struct cluster_metadata *metadata;
    struct map entries;   /* by Raft group */
    struct buf *snapshot; /* of the metadata at the beginning of the round, as is the next */
    uint64_t next_group_id;
    int64_t cut_id;
    enum backup_kind step;
    int32_t rank;        /* of the partitions that are being noted */
    uint64_t *group_ids; /* of the entries, ascending */
    size_t group_count;
    size_t called_count; /* of these, in this step */
    int32_t partition_count;
    int32_t finished_count;
    char obstacle[800];
};

/* ---- Objects ---- */

static manifest_partition with_objects(const struct backup_entry *entry)
{
    manifest_partition record = entry->record;
    record.objects =
        (struct wire_bytes){entry->objects.buf->data, (int32_t)wire_writer_length(&entry->objects)};
    return record;
}

/* Returns the first offset that is still to be uploaded. */
static int64_t reach_of(const manifest_partition *record, size_t object_count)
{
    int64_t end = object_count > 0 ? manifest_object_at(record, object_count - 1).end_offset : 0;
    return end > record->start_offset ? end : record->start_offset;
}

static int64_t reach(const struct backup_entry *entry)
{
    manifest_partition record = with_objects(entry);
    return reach_of(&record, manifest_object_count(&record));
}

static void keep_objects(struct backup_entry *entry, size_t first, size_t end)
{
    struct buf *buf = entry->objects.buf;
    buf->length_bytes = (end - first) * ARCHIVE_OBJECT_ENCODED_BYTES;
    memmove(buf->data, buf->data + first * ARCHIVE_OBJECT_ENCODED_BYTES, buf->length_bytes);
}

/* Compaction may have removed a tombstone for a record in the earlier objects.  Only a leader that
 * has led since then knows that it has not: any other may have received a compacted log. */
static bool may_continue(const manifest_partition *before, int64_t offset,
                         const struct tell_backup_request *note)
{
    return note->clean_offset <= offset &&
           (!note->is_compacted || note->leader_term == before->leader_term);
}

/* Keeps the earlier objects that fit the new cut. */
static void take_note(struct backup_entry *entry, const struct tell_backup_request *note)
{
    manifest_partition before = with_objects(entry);
    size_t end = manifest_object_count(&before);
    /* A restore reads is_compacted as the state at the cut, not that of earlier objects. */
    if (note->end_offset < before.end_offset || note->is_compacted != before.is_compacted) {
        end = 0;
    } else if (end > 0 && reach_of(&before, end) < note->end_offset) {
        struct archive_object last = manifest_object_at(&before, end - 1);
        end -= last.batch_bytes < BACKUP_SMALL_OBJECT_BYTES;
        end = may_continue(&before, reach_of(&before, end), note) ? end : 0;
    }
    /* Each replica has its own retention, so a new leader's log may begin earlier. */
    int64_t start = end > 0 && before.start_offset > note->start_offset ? before.start_offset
                                                                        : note->start_offset;
    size_t first = start < note->end_offset ? 0 : end;
    while (first < end && manifest_object_at(&before, first).end_offset <= start) {
        first++;
    }
    /* Objects that stay unchanged also stay those of their leader. */
    if (first == end || reach_of(&before, end) < note->end_offset) {
        entry->record.leader_term = note->leader_term;
        entry->record.is_compacted = note->is_compacted;
    }
    keep_objects(entry, first, end);
    entry->record.start_offset = start;
    entry->record.end_offset = note->end_offset;
}

static void take_object(struct backup_plan *plan, struct backup_entry *entry,
                        struct wire_bytes description)
{
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, description.data, (size_t)description.length, NULL);
    struct archive_object object = archive_object_decode(&cursor);
    /* Any other answer is a late copy of an earlier one. */
    if (wire_expect_end(&cursor) && object.first_offset <= reach(entry) &&
        object.end_offset > reach(entry)) {
        archive_object_encode(&object, &entry->objects);
        plan->record.uploaded_bytes += (int64_t)archive_object_bytes(&object);
    }
}

/* ---- Life ---- */

static struct backup_entry *entry_for(struct backup_plan *plan, uint64_t raft_group_id)
{
    struct backup_entry *entry = map_get(&plan->entries, raft_group_id);
    if (entry == NULL) {
        entry = memory_allocate_zeroed(sizeof *entry);
        entry->record.raft_group_id = (int64_t)raft_group_id;
        wire_writer_init(&entry->objects, ARCHIVE_OBJECT_ENCODED_BYTES);
        map_put(&plan->entries, raft_group_id, entry);
    }
    return entry;
}

static void forget_entries(struct backup_plan *plan)
{
    size_t position = 0;
    struct backup_entry *entry;
    while ((entry = map_next(&plan->entries, &position)) != NULL) {
        wire_writer_free(&entry->objects);
    }
    map_free_with_values(&plan->entries);
    map_init(&plan->entries);
}

static void adopt(struct backup_plan *plan, const struct catalog *catalog)
{
    const struct buf *content = catalog_newest(catalog);
    struct manifest newest;
    const char *fault = manifest_decode(&newest, content->data, content->length_bytes);
    ensure(fault == NULL);
    for (int32_t i = 0; i < newest.record.partitions_count; i++) {
        const manifest_partition *partition = &newest.record.partitions[i];
        struct backup_entry *entry = entry_for(plan, (uint64_t)partition->raft_group_id);
        entry->record = *partition;
        wire_write_raw(&entry->objects, partition->objects.data,
                       catalog_listed_count(catalog, partition) * ARCHIVE_OBJECT_ENCODED_BYTES);
    }
    size_t bytes = (size_t)newest.record.directories_count * sizeof(struct uuid);
    plan->record.directories = memcpy(memory_allocate(bytes), newest.record.directories, bytes);
    plan->record.directories_count = newest.record.directories_count;
    manifest_free(&newest);
}

struct backup_plan *backup_plan_new(const char *name, const struct uuid *cluster_id,
                                    const struct catalog *catalog)
{
    struct backup_plan *plan = memory_allocate_zeroed(sizeof *plan);
    snprintf(plan->name, sizeof plan->name, "%s", name);
    plan->record.name = wire_string_from(plan->name);
    plan->record.cluster_id = *cluster_id;
    map_init(&plan->entries);
    if (catalog != NULL && catalog_newest(catalog) != NULL) {
        adopt(plan, catalog);
    }
    return plan;
}

void backup_plan_free(struct backup_plan *plan)
{
    if (plan != NULL) {
        forget_entries(plan);
        memory_free(plan->record.directories);
        buf_release(plan->snapshot);
        memory_free(plan->group_ids);
        memory_free(plan);
    }
}

/* ---- Steps ---- */

static int compare_ids(const void *left, const void *right)
{
    uint64_t a = *(const uint64_t *)left;
    uint64_t b = *(const uint64_t *)right;
    return (a > b) - (a < b);
}

static void sort_group_ids(struct backup_plan *plan)
{
    const struct backup_entry *entry;
    size_t count = 0;
    memory_free(plan->group_ids);
    plan->group_ids = memory_allocate(plan->entries.count * sizeof *plan->group_ids);
    for (size_t position = 0; (entry = map_next(&plan->entries, &position)) != NULL;) {
        uint64_t id = (uint64_t)entry->record.raft_group_id;
        if (id < plan->next_group_id) { /* an earlier back-up may know a forgotten partition */
            plan->group_ids[count++] = id;
        }
    }
    plan->group_count = count;
    qsort(plan->group_ids, count, sizeof *plan->group_ids, compare_ids);
}

/* A group's offsets are noted before the data that they point into, and a delay topic's progress
 * before the target that has received its records.  Schemas come last, so that no record lacks its
 * own. */
static int32_t rank_of(const struct cluster_metadata *metadata, const struct cluster_topic *topic)
{
    if (internal_topic_is_schemas(topic)) {
        return RANK_OF_SCHEMAS;
    }
    const struct internal_topic *internal = internal_topic_find(wire_string_from(topic->name));
    if (internal != NULL) {
        return internal->id == INTERNAL_TOPIC_TRANSACTIONS ? RANK_OF_COORDINATORS : RANK_OF_GROUPS;
    }
    int32_t rank = 0;
    while ((topic = cluster_delay_target(metadata, &topic->id)) != NULL) {
        rank++;
    }
    return rank;
}

void backup_plan_begin_round(struct backup_plan *plan, const struct cluster_metadata *metadata,
                             int64_t cut_id, int64_t now_ms)
{
    if (backup_directories_in_use(&plan->record, metadata) < plan->record.directories_count) {
        forget_entries(plan);
    }
    memory_free(plan->record.directories);
    backup_directories_note(&plan->record, metadata);
    buf_release(plan->snapshot);
    cluster_snapshot_write(metadata, &plan->snapshot);
    plan->record.cut_ms = now_ms;
    plan->metadata = metadata;
    plan->next_group_id = cluster_next_group_id(metadata);
    plan->cut_id = cut_id;
    plan->step = BACKUP_PIN;
    plan->called_count = 0;
    plan->partition_count = plan->finished_count = 0;
    plan->obstacle[0] = '\0';
    size_t position = 0;
    const struct cluster_topic *topic;
    while ((topic = cluster_topic_next(metadata, &position)) != NULL) {
        int32_t rank = rank_of(metadata, topic);
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct backup_entry *entry = entry_for(plan, topic->partitions[i].raft_group_id);
            entry->record.topic_id = topic->id;
            entry->rank = rank;
            plan->partition_count += rank != RANK_OF_COORDINATORS;
        }
    }
    sort_group_ids(plan);
}

static bool exists(const struct backup_plan *plan, const struct backup_entry *entry)
{
    return entry != NULL &&
           !cluster_group_is_deleted(plan->metadata, (uint64_t)entry->record.raft_group_id);
}

static bool is_called(const struct backup_plan *plan, const struct backup_entry *entry)
{
    if (plan->step == BACKUP_PIN) { /* also wakes the coordinators, which shortens the hold */
        return true;
    }
    if (plan->step == BACKUP_NOTE) {
        return entry->rank == plan->rank;
    }
    bool is_coordinator = entry->rank == RANK_OF_COORDINATORS;
    return plan->step == BACKUP_UPLOAD ? !is_coordinator : is_coordinator;
}

struct backup_entry *backup_plan_next(struct backup_plan *plan)
{
    bool goes_on = plan->obstacle[0] == '\0' || plan->step == BACKUP_RELEASE;
    while (goes_on && plan->called_count < plan->group_count) {
        struct backup_entry *entry = map_get(&plan->entries, plan->group_ids[plan->called_count++]);
        if (exists(plan, entry) && is_called(plan, entry)) {
            return entry;
        }
    }
    return NULL;
}

/* Returns the highest rank below the given one, or RANK_OF_COORDINATORS. */
static int32_t rank_below(const struct backup_plan *plan, int32_t limit)
{
    int32_t highest = RANK_OF_COORDINATORS;
    size_t position = 0;
    const struct backup_entry *entry;
    while ((entry = map_next(&plan->entries, &position)) != NULL) {
        highest = entry->rank < limit && entry->rank > highest ? entry->rank : highest;
    }
    return highest;
}

bool backup_plan_advance(struct backup_plan *plan)
{
    plan->called_count = 0;
    if (plan->step == BACKUP_HOLD) {
        plan->rank = RANK_OF_GROUPS;
    } else if (plan->step == BACKUP_NOTE) {
        plan->rank = rank_below(plan, plan->rank);
        if (plan->rank != RANK_OF_COORDINATORS) {
            return true;
        }
    } else if (plan->step == BACKUP_RELEASE &&
               cluster_next_group_id(plan->metadata) != plan->next_group_id) {
        /* A transaction in the cut may have written to them. */
        backup_plan_spoil(plan, NULL, wire_string_from("partitions were created during the cut"));
    }
    bool is_held = plan->step == BACKUP_HOLD || plan->step == BACKUP_NOTE;
    if (plan->step == BACKUP_UPLOAD || (plan->obstacle[0] != '\0' && !is_held)) {
        return false;
    }
    plan->step++;
    return true;
}

/* ---- Calls ---- */

struct tell_backup_request backup_plan_call(const struct backup_plan *plan,
                                            const struct backup_entry *entry)
{
    return (struct tell_backup_request){
        .kind = (int8_t)plan->step,
        .raft_group_id = entry->record.raft_group_id,
        .cut_id = plan->cut_id,
        .cluster_id = plan->record.cluster_id,
        .start_offset = reach(entry),
        .end_offset = entry->record.end_offset,
    };
}

void backup_plan_spoil(struct backup_plan *plan, const struct backup_entry *entry,
                       struct wire_string reason)
{
    const struct cluster_topic *topic = NULL;
    uint32_t number = 0;
    if (plan->obstacle[0] != '\0') {
        return;
    }
    if (entry == NULL) {
        snprintf(plan->obstacle, sizeof plan->obstacle, "%.*s", reason.length, reason.data);
    } else if (cluster_group_find(plan->metadata, (uint64_t)entry->record.raft_group_id, &topic,
                                  &number)) {
        snprintf(plan->obstacle, sizeof plan->obstacle, "partition %s-%" PRIu32 ": %.*s",
                 topic->name, number, reason.length, reason.data);
    }
}

bool backup_plan_take_answer(struct backup_plan *plan, struct backup_entry *entry,
                             const struct tell_backup_request *answer)
{
    if (answer->error_code == BACKUP_NOT_YET) {
        return false;
    }
    if (answer->error_code != WIRE_ERROR_NONE) {
        backup_plan_spoil(plan, entry, answer->error);
    } else if (plan->step == BACKUP_HOLD) {
        entry->hold_term = answer->leader_term;
    } else if (plan->step == BACKUP_RELEASE && answer->leader_term != entry->hold_term) {
        backup_plan_spoil(plan, entry, wire_string_from("the leader has changed during the cut"));
    } else if (plan->step == BACKUP_NOTE) {
        take_note(entry, answer);
    } else if (plan->step == BACKUP_UPLOAD) {
        take_object(plan, entry, answer->object);
        if (reach(entry) < entry->record.end_offset) {
            return plan->obstacle[0] != '\0';
        }
        plan->finished_count++;
    }
    return true;
}

struct backup_progress backup_plan_progress(const struct backup_plan *plan)
{
    return (struct backup_progress){plan->step, plan->obstacle[0] != '\0' ? plan->obstacle : NULL,
                                    plan->partition_count, plan->finished_count,
                                    plan->record.uploaded_bytes};
}

struct buf *backup_plan_manifest(const struct backup_plan *plan)
{
    require(plan->step == BACKUP_UPLOAD && plan->obstacle[0] == '\0');
    struct backup_manifest_record record = plan->record;
    record.metadata =
        (struct wire_bytes){plan->snapshot->data, (int32_t)plan->snapshot->length_bytes};
    record.partitions = memory_allocate(plan->entries.count * sizeof record.partitions[0]);
    for (size_t i = 0; i < plan->group_count; i++) {
        const struct backup_entry *entry = map_get(&plan->entries, plan->group_ids[i]);
        if (exists(plan, entry) && entry->rank != RANK_OF_COORDINATORS) {
            record.partitions[record.partitions_count++] = with_objects(entry);
        }
    }
    struct buf *content = manifest_encode(&record);
    memory_free(record.partitions);
    return content;
}
