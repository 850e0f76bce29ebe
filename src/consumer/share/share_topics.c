/* SPDX-License-Identifier: Apache-2.0
 *
 * share_topics.c -- has the state of a share group made in its partitions, and deleted there.
 *
 * The log names a topic before a task makes its state, and names a deletion before a task
 * begins it.  So the next coordinator finds all state, and completes every deletion.
 *
 * Locality: the shard of the partition.
 */
#include "base/array.h"
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/share/share_private.h"

#include <string.h>

#define RETRY_MS 1000

/* ---- The table of topics ---- */

struct share_topic *share_topic_find(const struct consumer_group *group, const struct uuid *id)
{
    return map_get_bytes(&group->share->topics, id, sizeof *id);
}

struct share_topic *share_topic_make(struct consumer_group *group, const struct uuid *id,
                                     struct wire_string name, int32_t partition_count)
{
    struct share_topic *topic = share_topic_find(group, id);
    if (topic == NULL) {
        topic = memory_allocate(sizeof *topic);
        *topic = (struct share_topic){.group = group, .id = *id, .name = consumer_text_of(name)};
        map_put_bytes(&group->share->topics, &topic->id, sizeof topic->id, topic);
    }
    if (partition_count > topic->partition_count) {
        uint8_t *partitions = memory_allocate_zeroed((size_t)partition_count);
        if (topic->partition_count > 0) {
            memcpy(partitions, topic->partitions, (size_t)topic->partition_count);
        }
        memory_free(topic->partitions);
        topic->partitions = partitions;
        topic->partition_count = partition_count;
    }
    return topic;
}

void share_topic_free(struct share_topic *topic)
{
    const struct share_host *host = &topic->group->table->share_host;
    if (topic->is_task_away) {
        host->cancel_task(host->owner, &topic->task);
    }
    memory_free(topic->task.partitions);
    memory_free(topic->partitions);
    consumer_text_free(&topic->name);
    memory_free(topic);
}

void share_note_topics(struct consumer_group *group)
{
    group->share->has_unwritten_topics = true;
    group->share->has_work = true;
    group->journal.has_changes = true;
    consumer_group_wake_at(group, group->table->now_ms);
}

static void remove_topics(struct consumer_group *group,
                          bool (*is_over)(const struct share_topic *topic))
{
    struct share_group *share = group->share;
    struct share_topic **over = NULL;
    size_t count = 0;
    size_t capacity = 0;
    size_t position = 0;
    struct share_topic *topic;
    while ((topic = map_next(&share->topics, &position)) != NULL) {
        if (is_over(topic)) {
            array_reserve(over, capacity, count + 1);
            over[count++] = topic;
        }
    }
    for (size_t i = 0; i < count; i++) {
        map_take_bytes(&share->topics, &over[i]->id, sizeof over[i]->id);
        share_topic_free(over[i]);
        share->claimed_epoch = 0; /* a member may have subscribed to the topic meanwhile */
        share_note_topics(group);
    }
    memory_free(over);
}

static void claim_behind(struct consumer_group *group, const struct modern_topic *found)
{
    struct share_topic *topic = share_topic_make(group, &found->id, found->name, 0);
    int32_t first = topic->partition_count;
    if (!topic->is_deleting && first < found->partition_count) {
        (void)share_topic_make(group, &found->id, found->name, found->partition_count);
        memset(topic->partitions + first, SHARE_PARTITION_ADDED,
               (size_t)(found->partition_count - first));
        share_note_topics(group);
    }
}

/* The successor of a deleted topic takes its place. */
static bool is_replaced(const struct share_topic *topic)
{
    const struct consumer_table *table = topic->group->table;
    struct modern_topic found;
    return !topic->is_deleting &&
           table->modern_host.topic_by_name(table->modern_host.owner,
                                            consumer_text_view(&topic->name), &found) &&
           !uuid_equal(&found.id, &topic->id);
}

void share_claim_added(struct consumer_group *group)
{
    const struct modern_host *host = &group->table->modern_host;
    struct share_group *share = group->share;
    if (share->followed_version == modern_metadata_version(group->table)) {
        return;
    }
    struct modern_topic *found = memory_allocate(share->topics.count * sizeof *found);
    size_t count = 0;
    size_t position = 0;
    const struct share_topic *topic;
    while ((topic = map_next(&share->topics, &position)) != NULL) {
        count += !topic->is_deleting &&
                 host->topic_by_name(host->owner, consumer_text_view(&topic->name), &found[count]);
    }
    for (size_t i = 0; i < count; i++) {
        claim_behind(group, &found[i]);
    }
    memory_free(found);
    if (!group->table->doubts_metadata) {
        remove_topics(group, is_replaced);
        share->followed_version = modern_metadata_version(group->table);
    }
}

void share_follow_topics(struct consumer_table *table)
{
    size_t position = 0;
    struct consumer_group *group;
    while (table->type_counts[CONSUMER_TYPE_SHARE] > 0 &&
           (group = map_next(&table->groups, &position)) != NULL) {
        if (group->kind == &share_kind && group->state != CONSUMER_GROUP_DEAD) {
            consumer_group_wake_at(group, table->now_ms);
        }
    }
}

/* The first records of the topic may come before the group has heard of its creation.  Remembering
 * the name makes the group begin at offset 0 then, whatever share.auto.offset.reset says. */
static void await_topic(struct consumer_group *group, struct wire_string name)
{
    const struct uuid id = migration_stand_in(name);
    if (share_topic_find(group, &id) == NULL) {
        (void)share_topic_make(group, &id, name, 0);
        share_note_topics(group);
    }
}

static void claim_subscribed(struct consumer_group *group)
{
    const struct modern_host *host = &group->table->modern_host;
    size_t position = 0;
    const struct modern_name *name;
    while ((name = map_next(&group->modern->names, &position)) != NULL) {
        struct modern_topic found;
        if (!host->topic_by_name(host->owner, consumer_text_view(&name->text), &found)) {
            await_topic(group, consumer_text_view(&name->text));
            continue;
        }
        struct share_topic *topic =
            share_topic_make(group, &found.id, found.name, found.partition_count);
        for (int32_t i = 0; !topic->is_deleting && i < found.partition_count; i++) {
            group->share->has_work |= topic->partitions[i] == SHARE_PARTITION_CLAIMED;
            if (topic->partitions[i] == SHARE_PARTITION_UNUSED) {
                topic->partitions[i] = SHARE_PARTITION_CLAIMED;
                share_note_topics(group);
            }
        }
    }
    group->share->claimed_epoch = group->modern->epoch;
}

/* ---- Tasks ---- */

void share_task_return(struct share_task *task)
{
    struct share_topic *topic = container_of(task, struct share_topic, task);
    require(topic->is_task_away);
    topic->is_task_away = false;
    consumer_group_wake_at(topic->group, topic->group->table->now_ms);
}

static void take_result(struct share_topic *topic)
{
    struct consumer_group *group = topic->group;
    struct share_task *task = &topic->task;
    for (int32_t i = 0; task->deletes == topic->is_deleting && i < task->partition_count; i++) {
        if (!task->partitions[i].is_done) {
            topic->retry_ms = group->table->now_ms + RETRY_MS;
        } else if (task->deletes) {
            topic->partitions[task->partitions[i].index] = SHARE_PARTITION_UNUSED;
        } else {
            topic->partitions[task->partitions[i].index] = SHARE_PARTITION_READY;
            group->modern->is_outdated |= group->modern->member_count > 0;
            group->modern->next_target_ms = 0;
            share_note_topics(group);
        }
    }
    memory_free(task->partitions);
    task->partitions = NULL;
}

static bool is_subscribed(const struct share_topic *topic)
{
    struct wire_string name = consumer_text_view(&topic->name);
    return map_get_bytes(&topic->group->modern->names, name.data, (size_t)name.length) != NULL;
}

static bool is_awaited_in_vain(const struct share_topic *topic)
{
    const struct uuid id = migration_stand_in(consumer_text_view(&topic->name));
    return uuid_equal(&topic->id, &id) && !is_subscribed(topic);
}

void share_forget_awaited(struct consumer_group *group)
{
    remove_topics(group, is_awaited_in_vain);
}

static bool is_due(const struct share_topic *topic, int32_t partition)
{
    return topic->is_deleting ? topic->partitions[partition] != SHARE_PARTITION_UNUSED
                              : topic->partitions[partition] == SHARE_PARTITION_ADDED ||
                                    (topic->partitions[partition] == SHARE_PARTITION_CLAIMED &&
                                     is_subscribed(topic));
}

static int32_t count_due(const struct share_topic *topic)
{
    int32_t count = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        count += is_due(topic, i);
    }
    return count;
}

static bool is_deleted(const struct share_topic *topic)
{
    return topic->is_deleting && topic->task.partitions == NULL && count_due(topic) == 0;
}

static bool needs_task(const struct share_topic *topic)
{
    const struct modern_host *host = &topic->group->table->modern_host;
    struct modern_topic found;
    return (topic->is_deleting || host->topic_by_id(host->owner, &topic->id, &found)) &&
           count_due(topic) > 0;
}

static void start_task(struct share_topic *topic)
{
    const struct share_host *host = &topic->group->table->share_host;
    struct share_task *task = &topic->task;
    *task = (struct share_task){
        .group_id = consumer_text_view(&topic->group->id),
        .topic_id = topic->id,
        .deletes = topic->is_deleting,
        .partitions = memory_allocate((size_t)count_due(topic) * sizeof task->partitions[0]),
    };
    for (int32_t i = 0; i < topic->partition_count; i++) {
        if (is_due(topic, i)) {
            task->partitions[task->partition_count++] = (struct share_task_partition){
                .index = i, .is_added = topic->partitions[i] == SHARE_PARTITION_ADDED};
        }
    }
    topic->is_task_away = true;
    host->start_task(host->owner, task);
}

static void start_tasks(struct consumer_group *group)
{
    int64_t now_ms = group->table->now_ms;
    bool are_kept = share_topics_are_kept(group);
    group->share->has_work = false;
    size_t position = 0;
    struct share_topic *topic;
    while ((topic = map_next(&group->share->topics, &position)) != NULL) {
        bool is_needed = !topic->is_task_away && needs_task(topic);
        group->share->has_work |= is_needed || topic->is_task_away;
        if (is_needed && are_kept && now_ms >= topic->retry_ms) {
            start_task(topic);
        } else if (is_needed) {
            consumer_group_wake_at(group, topic->retry_ms);
        }
    }
}

/* A consumer that is no member can make state in any partition, so a deletion covers them all. */
static void plan_deletion(struct share_topic *topic)
{
    const struct modern_host *host = &topic->group->table->modern_host;
    struct modern_topic found;
    if (host->topic_by_id(host->owner, &topic->id, &found)) {
        (void)share_topic_make(topic->group, &found.id, found.name, found.partition_count);
    }
    for (int32_t i = 0; i < topic->partition_count; i++) {
        topic->partitions[i] = SHARE_PARTITION_CLAIMED;
    }
    topic->is_deletion_planned = true;
}

static void take_results(struct consumer_group *group)
{
    size_t position = 0;
    struct share_topic *topic;
    while ((topic = map_next(&group->share->topics, &position)) != NULL) {
        if (topic->task.partitions != NULL && !topic->is_task_away) {
            take_result(topic);
        }
        if (topic->is_deleting && !topic->is_deletion_planned) {
            plan_deletion(topic);
        }
    }
    remove_topics(group, is_deleted);
}

void share_advance_topics(struct consumer_group *group)
{
    struct share_group *share = group->share;
    if (share->has_work) {
        take_results(group);
    }
    modern_update_epoch(group->modern);
    share_claim_added(group);
    if (share->claimed_epoch != group->modern->epoch) {
        claim_subscribed(group);
    }
    if (share->has_work) {
        start_tasks(group);
    }
}
