/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_tasks.c -- tasks as the partitions of a modern group, and the rules that their roles add
 * to the reconciliation.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/streams/streams_private.h"

#include <string.h>

/* Places in a task's topic id.  Sets thus hold active tasks first, ascending by subtopology. */
enum { ROLE_AT = 0, SUBTOPOLOGY_AT = 1, PROCESS_AT = 8 };

struct modern_partition streams_task(enum streams_role role, int32_t subtopology, int32_t partition,
                                     uint64_t process)
{
    struct modern_partition task = {.index = partition};
    task.topic_id.bytes[ROLE_AT] = (uint8_t)role;
    task.topic_id.bytes[SUBTOPOLOGY_AT] = (uint8_t)(subtopology >> 8);
    task.topic_id.bytes[SUBTOPOLOGY_AT + 1] = (uint8_t)subtopology;
    if (role == STREAMS_STANDBY) {
        memcpy(&task.topic_id.bytes[PROCESS_AT], &process, sizeof process);
    }
    return task;
}

enum streams_role streams_role_of(const struct uuid *id)
{
    return (enum streams_role)id->bytes[ROLE_AT];
}

int32_t streams_subtopology_of(const struct uuid *id)
{
    return id->bytes[SUBTOPOLOGY_AT] << 8 | id->bytes[SUBTOPOLOGY_AT + 1];
}

static struct modern_partition in_role(const struct modern_partition *task, enum streams_role role,
                                       uint64_t process)
{
    return streams_task(role, streams_subtopology_of(&task->topic_id), task->index, process);
}

bool streams_tasks_add(struct modern_partitions *set, const struct streams_topology *topology,
                       const struct modern_member *member, enum streams_role role,
                       struct wire_string id, const int32_t *partitions, int32_t count)
{
    int32_t subtopology = streams_subtopology_find(topology, id);
    if (subtopology >= 0) {
        struct modern_partition task = streams_task(role, subtopology, 0, member->streams->process);
        modern_partitions_add_topic(set, &task.topic_id, partitions, count);
    }
    return subtopology >= 0;
}

void streams_drop_standbys(struct modern_partitions *set)
{
    while (set->count > 0 &&
           streams_role_of(&set->items[set->count - 1].topic_id) == STREAMS_STANDBY) {
        set->count--;
    }
}

/* ---- Reconciliation ---- */

static const struct modern_member *other_owner(const struct modern_group *modern,
                                               const struct modern_member *member,
                                               struct modern_partition task)
{
    const void *owner = map_get_bytes(&modern->owners, &task, MODERN_PARTITION_KEY_BYTES);
    return owner != member ? owner : NULL;
}

/* The members of a process share the directory with a task's state. */
bool streams_task_is_taken(const struct modern_group *modern, const struct modern_member *member,
                           const struct modern_partition *task)
{
    uint64_t process = member->streams->process;
    const struct modern_member *active =
        other_owner(modern, member, in_role(task, STREAMS_ACTIVE, 0));
    return (active != NULL && (streams_role_of(&task->topic_id) == STREAMS_ACTIVE ||
                               active->streams->process == process)) ||
           other_owner(modern, member, in_role(task, STREAMS_STANDBY, process)) != NULL;
}

bool streams_task_is_promoted(const struct modern_partition *task,
                              const struct modern_partitions *set)
{
    struct modern_partition active = in_role(task, STREAMS_ACTIVE, 0);
    return streams_role_of(&task->topic_id) == STREAMS_STANDBY &&
           modern_partitions_find(set, &active) != NULL;
}

/* A client that gives a task up closes its stores, and loses those in memory.  So a standby task
 * stays until it becomes active, and an active task becomes a standby task at once. */
void streams_change_roles(const struct modern_member *member, struct modern_partitions *assigned,
                          const struct modern_partitions *revoking)
{
    struct modern_partitions next = {0};
    for (uint32_t i = 0; i < assigned->count; i++) {
        if (!streams_task_is_promoted(&assigned->items[i], assigned)) {
            modern_partitions_add(&next, assigned->items[i]);
        }
    }
    for (uint32_t i = 0; i < member->target.count; i++) {
        if (streams_task_is_promoted(&member->target.items[i], revoking)) {
            modern_partitions_add(&next, member->target.items[i]);
        }
    }
    modern_partitions_sort(&next);
    modern_partitions_free(assigned);
    *assigned = next;
}

const struct modern_partition *streams_task_reading(const struct modern_group *modern,
                                                    const struct modern_member *member,
                                                    struct wire_string topic, int32_t partition)
{
    const struct streams_topic *found = streams_topic_find(modern->streams->topology, topic);
    if (found == NULL || found->reader < 0) {
        return NULL;
    }
    struct modern_partition task = streams_task(STREAMS_ACTIVE, found->reader, partition, 0);
    return modern_member_holds(member, &task);
}

/* ---- Output ---- */

void *streams_output_array(struct streams_output *output, int32_t *count, size_t item_bytes)
{
    void *items = arena_allocate_array(output->arena, (size_t)*count, item_bytes);
    if (items == NULL) {
        output->is_exhausted = true;
        *count = 0;
    }
    return items;
}

struct wire_string streams_output_string(struct streams_output *output, struct wire_string string)
{
    output->is_exhausted |= !consumer_string_export(output->arena, string, &string);
    return string;
}

struct modern_assignment streams_output_tasks(struct streams_output *output,
                                              const struct streams_topology *topology,
                                              const struct modern_partitions *set,
                                              enum streams_role role)
{
    struct modern_partitions part = *set;
    streams_drop_standbys(&part);
    if (role == STREAMS_STANDBY) {
        part.items = part.count < set->count ? &set->items[part.count] : NULL;
        part.count = set->count - part.count;
    }
    struct modern_assignment listed;
    output->is_exhausted |= !modern_partitions_list(&part, output->arena, &listed);
    for (int32_t i = 0; i < listed.topic_count; i++) {
        int32_t index = streams_subtopology_of(&listed.topics[i].topic_id);
        listed.topics[i].topic =
            streams_output_string(output, topology->record.subtopologies[index].subtopology_id);
    }
    return listed;
}
