/* SPDX-License-Identifier: Apache-2.0
 *
 * plan.c -- see plan.h.
 */
#include "backup/plan.h"

#include "backup/directories.h"
#include "backup/scope.h"
#include "base/assert.h"
#include "base/map.h"
#include "base/memory.h"
#include "cluster/state_kind.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RANKS_A_KIND (INT32_MAX / STATE_KINDS)
#define RANK_OF_COORDINATORS (-1) /* of transactions, whose log no back-up needs */

struct backup_entry {
    struct backup_chain chain;
    bool is_included; /* in this round */
    int32_t rank;     /* partitions of a higher rank are noted earlier */
    int64_t hold_term;
    int64_t first_cut_offset; /* of this job; 0: none yet */
    int64_t reach_max;        /* in this job */
};

struct backup_plan {
    char name[BACKUP_NAME_SIZE];
    struct backup_manifest_record record; /* without metadata and partitions; owns directories */
    const struct cluster_metadata *metadata;
    const char *excluded_topics;
    struct leftovers *leftovers;
    struct map entries; /* by Raft group */
    /* Four copies from the metadata at the beginning of the round: */
    struct buf *snapshot;
    uint64_t next_group_id;
    struct topic_config defaults;
    struct backup_manifest_record_config listed_defaults[TOPIC_CONFIG_ROWS_MAX];
    int64_t cut_id;
    enum backup_kind step;
    int32_t rank;        /* of the partitions that are being noted */
    uint64_t *group_ids; /* of the included entries, ascending */
    size_t group_count;
    size_t called_count; /* of these, in this step */
    int32_t partition_count;
    int32_t finished_count;
    uint64_t gain_count;
    char obstacle[800];
};

/* ---- Life ---- */

static struct backup_entry *entry_for(struct backup_plan *plan, uint64_t raft_group_id)
{
    struct backup_entry *entry = map_get(&plan->entries, raft_group_id);
    if (entry == NULL) {
        entry = memory_allocate_zeroed(sizeof *entry);
        backup_chain_init(&entry->chain, raft_group_id);
        map_put(&plan->entries, raft_group_id, entry);
    }
    return entry;
}

static void forget_entries(struct backup_plan *plan)
{
    size_t position = 0;
    struct backup_entry *entry;
    while ((entry = map_next(&plan->entries, &position)) != NULL) {
        backup_chain_free(&entry->chain);
    }
    map_free_with_values(&plan->entries);
    map_init(&plan->entries);
}

void backup_plan_adopt(struct backup_plan *plan, const struct catalog *catalog)
{
    const struct buf *content = catalog_newest(catalog);
    if (content == NULL) {
        return;
    }
    struct manifest newest;
    const char *fault = manifest_decode(&newest, content->data, content->length_bytes);
    ensure(fault == NULL);
    for (int32_t i = 0; i < newest.record.partitions_count; i++) {
        const manifest_partition *partition = &newest.record.partitions[i];
        backup_chain_adopt(&entry_for(plan, (uint64_t)partition->raft_group_id)->chain, partition);
    }
    size_t bytes = (size_t)newest.record.directories_count * sizeof(struct uuid);
    plan->record.directories = memcpy(memory_allocate(bytes), newest.record.directories, bytes);
    plan->record.directories_count = newest.record.directories_count;
    manifest_free(&newest);
}

void backup_plan_begin_job(struct backup_plan *plan, const char *name,
                           const struct catalog *catalog)
{
    snprintf(plan->name, sizeof plan->name, "%s", name);
    plan->record.name = wire_string_from(plan->name);
    plan->gain_count = 0;
    struct backup_entry *entry;
    for (size_t position = 0; (entry = map_next(&plan->entries, &position)) != NULL;) {
        manifest_partition record = backup_chain_record(&entry->chain);
        backup_chain_truncate(&entry->chain, catalog_listed_count(catalog, &record));
        entry->first_cut_offset = entry->reach_max = 0;
    }
}

void backup_plan_spare(const struct backup_plan *plan, struct catalog *catalog)
{
    const struct backup_entry *entry;
    for (size_t position = 0; (entry = map_next(&plan->entries, &position)) != NULL;) {
        manifest_partition record = backup_chain_record(&entry->chain);
        catalog_spare(catalog, &record);
    }
}

struct backup_plan *backup_plan_new(const struct uuid *cluster_id, const char *excluded_topics,
                                    struct leftovers *leftovers)
{
    struct backup_plan *plan = memory_allocate_zeroed(sizeof *plan);
    plan->record.cluster_id = *cluster_id;
    plan->excluded_topics = excluded_topics;
    plan->leftovers = leftovers;
    map_init(&plan->entries);
    return plan;
}

void backup_plan_free(struct backup_plan *plan)
{
    if (plan != NULL) {
        forget_entries(plan);
        memory_free(plan->record.directories);
        buf_release(plan->snapshot);
        topic_config_clear(&plan->defaults);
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
        if (entry->is_included) {
            plan->group_ids[count++] = (uint64_t)entry->chain.record.raft_group_id;
        }
    }
    plan->group_count = count;
    qsort(plan->group_ids, count, sizeof *plan->group_ids, compare_ids);
}

/* A cut reads state_kind_table.h from the bottom up, so that nothing is ahead of what it refers to.
 * Among delay topics, each comes before the target that has received its records. */
static int32_t rank_of(const struct cluster_metadata *metadata, const struct cluster_topic *topic)
{
    enum state_kind kind = state_kind_of_topic(metadata, topic);
    if (kind == STATE_KIND_TRANSACTIONS) {
        return RANK_OF_COORDINATORS;
    }
    int32_t rank = (int32_t)kind * RANKS_A_KIND;
    while ((topic = cluster_delay_target(metadata, &topic->id)) != NULL) {
        rank++;
    }
    return rank;
}

static void include_topic(struct backup_plan *plan, const struct cluster_topic *topic)
{
    int32_t rank = rank_of(plan->metadata, topic);
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct backup_entry *entry = entry_for(plan, topic->partitions[i].raft_group_id);
        if (!uuid_equal(&entry->chain.record.topic_id, &topic->id)) {
            backup_chain_truncate(&entry->chain, 0); /* a return to a copy repeats group ids */
        }
        plan->partition_count += !entry->is_included && rank != RANK_OF_COORDINATORS;
        entry->chain.record.topic_id = topic->id;
        entry->rank = rank;
        entry->is_included = true;
    }
}

/* A delay topic has deleted what it has forwarded, so no pattern leaves its target out. */
static void include_topics(struct backup_plan *plan)
{
    struct backup_entry *entry;
    const struct cluster_topic *topic;
    for (size_t position = 0; (entry = map_next(&plan->entries, &position)) != NULL;) {
        entry->is_included = false;
    }
    for (size_t position = 0; (topic = cluster_topic_next(plan->metadata, &position)) != NULL;) {
        if (backup_scope_omits(topic, plan->excluded_topics)) {
            continue;
        }
        for (; topic != NULL && !topic->rules.is_restoring;
             topic = cluster_delay_target(plan->metadata, &topic->id)) {
            include_topic(plan, topic);
        }
    }
}

/* Lists the built-in defaults too, because a later release may have others. */
static void note_defaults(struct backup_plan *plan)
{
    topic_config_clear(&plan->defaults);
    plan->defaults = cluster_topic_defaults(plan->metadata);
    plan->record.topic_defaults = plan->listed_defaults;
    plan->record.topic_defaults_count = 0;
    for (size_t i = 0; i < topic_config_row_count(); i++) {
        const struct topic_config_row *row = topic_config_row(i);
        if (row->honoured && !topic_config_traits_of(row).is_extension) {
            plan->listed_defaults[plan->record.topic_defaults_count++] =
                (struct backup_manifest_record_config){
                    wire_string_from(row->name),
                    wire_string_from(topic_config_text(&plan->defaults, row->name))};
        }
    }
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
    note_defaults(plan);
    include_topics(plan);
    sort_group_ids(plan);
}

static bool exists(const struct backup_plan *plan, const struct backup_entry *entry)
{
    return entry != NULL &&
           !cluster_group_is_deleted(plan->metadata, (uint64_t)entry->chain.record.raft_group_id);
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

/* Leaves only the partitions of the manifest, so that its encoding needs no metadata. */
static void end_uploads(struct backup_plan *plan)
{
    size_t count = 0;
    for (size_t i = 0; i < plan->group_count; i++) {
        const struct backup_entry *entry = map_get(&plan->entries, plan->group_ids[i]);
        if (exists(plan, entry) && entry->rank != RANK_OF_COORDINATORS) {
            plan->group_ids[count++] = plan->group_ids[i];
        }
    }
    plan->group_count = count;
}

bool backup_plan_advance(struct backup_plan *plan)
{
    plan->called_count = 0;
    if (plan->step == BACKUP_UPLOAD) {
        end_uploads(plan);
    } else if (plan->step == BACKUP_HOLD) {
        plan->rank = INT32_MAX;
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
    bool proves = plan->step == BACKUP_UPLOAD && entry->chain.needs_proof;
    return (struct tell_backup_request){
        .kind = (int8_t)(proves ? BACKUP_PROVE : plan->step),
        .raft_group_id = entry->chain.record.raft_group_id,
        .cut_id = plan->cut_id,
        .cluster_id = plan->record.cluster_id,
        .start_offset = backup_chain_reach(&entry->chain),
        .end_offset = entry->chain.record.end_offset,
        .object = proves ? backup_chain_unproven(&entry->chain) : (struct wire_bytes){0},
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
    } else if (cluster_group_find(plan->metadata, (uint64_t)entry->chain.record.raft_group_id,
                                  &topic, &number)) {
        snprintf(plan->obstacle, sizeof plan->obstacle, "partition %s-%" PRIu32 ": %.*s",
                 topic->name, number, reason.length, reason.data);
    }
}

/* Returns true when the partition is complete, and its leader has dropped the pin. */
static bool take_object(struct backup_plan *plan, struct backup_entry *entry,
                        struct wire_bytes description)
{
    struct backup_chain *chain = &entry->chain;
    struct wire_cursor cursor;
    wire_cursor_init(&cursor, description.data, (size_t)description.length, NULL);
    struct archive_object object = archive_object_decode(&cursor);
    if (!wire_expect_end(&cursor) || !backup_chain_extend(chain, &object)) {
        return backup_chain_reach(chain) >= chain->record.end_offset;
    }
    char key[ARCHIVE_KEY_BYTES];
    leftovers_add_known(plan->leftovers, manifest_object_key(key, &plan->record.cluster_id,
                                                             &chain->record, &object));
    plan->record.uploaded_bytes += (int64_t)archive_object_bytes(&object);
    if (entry->reach_max < object.end_offset && entry->reach_max < entry->first_cut_offset) {
        entry->reach_max = object.end_offset;
        plan->gain_count++;
    }
    return object.end_offset >= chain->record.end_offset;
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
        backup_chain_take_note(&entry->chain, answer);
        if (entry->first_cut_offset == 0) {
            entry->first_cut_offset = answer->end_offset;
        }
    } else if (plan->step == BACKUP_UPLOAD && entry->chain.needs_proof) {
        backup_chain_take_proof(&entry->chain, answer->object.length > 0);
        return plan->obstacle[0] != '\0';
    } else if (plan->step == BACKUP_UPLOAD) {
        if (!take_object(plan, entry, answer->object)) {
            return plan->obstacle[0] != '\0';
        }
        plan->finished_count++;
    }
    return true;
}

struct backup_progress backup_plan_progress(const struct backup_plan *plan)
{
    return (struct backup_progress){
        .step = plan->step,
        .obstacle = plan->obstacle[0] != '\0' ? plan->obstacle : NULL,
        .partition_count = plan->partition_count,
        .finished_count = plan->finished_count,
        .uploaded_bytes = plan->record.uploaded_bytes,
        .gain_count = plan->gain_count,
    };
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
        record.partitions[record.partitions_count++] = backup_chain_record(&entry->chain);
    }
    struct buf *content = manifest_encode(&record);
    memory_free(record.partitions);
    return content;
}
