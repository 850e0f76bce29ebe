/* SPDX-License-Identifier: Apache-2.0
 *
 * share_target.c -- spreads the members of a share group over its partitions.
 *
 * The subscribers of a topic, in the order of their ids, divide its row of partitions into equal
 * stretches.  A member gets each partition that its stretch touches.  So every subscriber works on
 * every topic, and members of equal speed can drain all partitions evenly, whatever their number.
 * The assignor keeps no memory of the last target, because a move revokes nothing.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/share/share_private.h"

#include <stdlib.h>

/* A subscribed topic. */
struct row {
    struct uuid topic_id;
    int32_t *partitions; /* the ready ones */
    int32_t partition_count;
    uint32_t served; /* subscribers that have their stretch */
};

static void fill_row(const struct consumer_group *group, const struct modern_name *name,
                     struct arena *arena, struct row *row)
{
    const struct modern_host *host = &group->table->modern_host;
    struct modern_topic found;
    const struct share_topic *topic =
        host->topic_by_name(host->owner, consumer_text_view(&name->text), &found)
            ? share_topic_find(group, &found.id)
            : NULL;
    *row = (struct row){0};
    if (topic == NULL || topic->is_deleting) {
        return;
    }
    row->topic_id = topic->id;
    row->partitions = arena_allocate_array(arena, (size_t)topic->partition_count, sizeof(int32_t));
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (topic->partitions[i] == SHARE_PARTITION_READY) {
            row->partitions[row->partition_count++] = i;
        }
    }
}

static void assign_member(struct modern_group *modern, struct modern_member *member,
                          struct row *rows)
{
    struct modern_partitions target = {0};
    for (int32_t i = 0; i < member->topics.count; i++) {
        const struct modern_name *name = member->topics.items[i];
        struct row *row = &rows[name->job_index];
        int64_t count = row->partition_count;
        int64_t first = row->served * count / name->users;
        int64_t end = (++row->served * count + name->users - 1) / name->users;
        if (end > first) {
            modern_partitions_add_topic(&target, &row->topic_id, &row->partitions[first],
                                        (int32_t)(end - first));
        }
    }
    modern_partitions_sort(&target);
    if (!modern_partitions_equal(&member->target, &target)) {
        modern_journal_note(modern, member, MODERN_RECORD_TARGET);
    }
    modern_partitions_free(&member->target);
    member->target = target;
}

static int compare_members(const void *left, const void *right)
{
    return wire_string_compare(consumer_text_view(&(*(struct modern_member *const *)left)->id),
                               consumer_text_view(&(*(struct modern_member *const *)right)->id));
}

static void assign(struct consumer_group *group)
{
    struct modern_group *modern = group->modern;
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    struct row *rows = arena_allocate_array(&arena, modern->names.count, sizeof rows[0]);
    size_t position = 0;
    struct modern_name *name;
    for (int32_t i = 0; (name = map_next(&modern->names, &position)) != NULL; i++) {
        name->job_index = i;
        fill_row(group, name, &arena, &rows[i]);
    }
    struct modern_member **members =
        arena_allocate_array(&arena, (size_t)modern->member_count, sizeof(struct modern_member *));
    size_t count = 0;
    list_for_each(&modern->members, node)
    {
        members[count++] = modern_member_at(node);
    }
    qsort(members, count, sizeof(struct modern_member *), compare_members);
    for (size_t i = 0; i < count; i++) {
        assign_member(modern, members[i], rows);
    }
    arena_free(&arena);
}

void share_update_target(struct consumer_group *group)
{
    struct modern_group *modern = group->modern;
    struct consumer_table *table = group->table;
    modern_update_epoch(modern);
    if (group->share->claimed_epoch != modern->epoch) {
        share_advance_topics(group);
    }
    if (modern->target_epoch != modern->epoch && table->now_ms >= modern->next_target_ms) {
        assign(group);
        modern->target_epoch = modern->epoch;
        modern_target_changed(modern);
    }
}

bool share_reconcile(struct modern_group *modern, struct modern_member *member,
                     bool has_new_subscription)
{
    if (member->epoch == modern->target_epoch && !has_new_subscription) {
        return false;
    }
    struct modern_partitions assigned = {0};
    for (uint32_t i = 0; i < member->target.count; i++) {
        if (modern_member_wants(modern, member, &member->target.items[i])) {
            modern_partitions_add(&assigned, member->target.items[i]);
        }
    }
    bool has_changed = !modern_partitions_equal(&member->assigned, &assigned);
    modern_partitions_free(&member->assigned);
    member->assigned = assigned;
    member->epoch = modern->target_epoch;
    modern_journal_note(modern, member, MODERN_RECORD_CURRENT);
    return has_changed;
}
