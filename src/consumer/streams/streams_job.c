/* SPDX-License-Identifier: Apache-2.0
 *
 * streams_job.c -- translates a streams group for the sticky assignor, and the result back.
 *
 * A group whose topics are not right has no tasks.
 *
 * Locality: the shard of the partition, except streams_job_run().
 */
#include "consumer/assignor/sticky.h"
#include "consumer/streams/streams_private.h"

struct streams_job {
    struct sticky_job sticky;
    int32_t subtopology_count;
    int32_t *first_tasks; /* for each subtopology, and the count of all tasks behind the last */
    uint64_t *processes;  /* for each member */
};

static void list_tasks(struct streams_job *job, const struct streams_topology *topology,
                       struct arena *arena)
{
    int32_t count = topology->subtopology_count;
    job->subtopology_count = count;
    job->first_tasks = arena_allocate_array(arena, (size_t)count + 1, sizeof(int32_t));
    for (int32_t i = 0; topology->status == STREAMS_READY && i < count; i++) {
        job->first_tasks[i + 1] = job->first_tasks[i] + topology->subtopologies[i].task_count;
    }
    bool *is_stateful = arena_allocate_array(arena, (size_t)job->first_tasks[count], sizeof(bool));
    for (int32_t i = 0; i < count; i++) {
        for (int32_t task = job->first_tasks[i]; task < job->first_tasks[i + 1]; task++) {
            is_stateful[task] = topology->record.subtopologies[i].state_changelog_topics_count > 0;
        }
    }
    job->sticky.is_stateful = is_stateful;
    job->sticky.task_count = job->first_tasks[count];
}

/* Ignores a task that does not exist. */
static void claim(struct streams_job *job, enum sticky_claim_kind kind, int32_t subtopology,
                  int32_t partition)
{
    struct sticky_job *sticky = &job->sticky;
    int32_t first = job->first_tasks[subtopology];
    if (partition >= 0 && partition < job->first_tasks[subtopology + 1] - first) {
        sticky->claims[sticky->claim_count++] =
            (struct sticky_claim){kind, partition, first + partition, sticky->member_count};
    }
}

static void add_claims(struct streams_job *job, const struct modern_member *member)
{
    for (uint32_t i = 0; i < member->target.count; i++) {
        const struct modern_partition *task = &member->target.items[i];
        bool is_active = streams_role_of(&task->topic_id) == STREAMS_ACTIVE;
        claim(job, is_active ? STICKY_WAS_ACTIVE : STICKY_WAS_STANDBY,
              streams_subtopology_of(&task->topic_id), task->index);
    }
    const struct streams_offsets *offsets = &member->streams->offsets;
    for (int32_t i = 0; i < offsets->count; i++) {
        claim(job, STICKY_HAS_STATE, offsets->items[i].subtopology, offsets->items[i].partition);
    }
}

static void list_members(struct streams_job *job, const struct modern_group *modern,
                         struct arena *arena)
{
    struct sticky_job *sticky = &job->sticky;
    size_t claim_count = 0;
    list_for_each(&modern->members, node)
    {
        const struct modern_member *member = modern_member_at(node);
        claim_count += member->target.count + (size_t)member->streams->offsets.count;
    }
    int32_t *numbers = arena_allocate_array(arena, (size_t)modern->member_count, sizeof(int32_t));
    job->processes = arena_allocate_array(arena, (size_t)modern->member_count, sizeof(uint64_t));
    sticky->claims = arena_allocate_array(arena, claim_count, sizeof sticky->claims[0]);
    sticky->processes = numbers;
    struct map by_process; /* -> the number of one of its members */
    map_init(&by_process);
    list_for_each(&modern->members, node)
    {
        const struct modern_member *member = modern_member_at(node);
        int32_t *number = &numbers[sticky->member_count];
        const int32_t *known = map_put(&by_process, member->streams->process, number);
        *number = known != NULL ? *known : sticky->process_count++;
        job->processes[sticky->member_count] = member->streams->process;
        add_claims(job, member);
        sticky->member_count++;
    }
    map_free(&by_process);
}

struct streams_job *streams_job_new(const struct modern_group *modern, struct arena *arena,
                                    size_t *size)
{
    struct streams_job *job = arena_allocate(arena, sizeof *job);
    struct sticky_job *sticky = &job->sticky;
    list_tasks(job, modern->streams->topology, arena);
    list_members(job, modern, arena);
    sticky->standby_count = modern->streams->standby_count;
    size_t place_count = (size_t)sticky->task_count * (1 + (size_t)sticky->standby_count);
    sticky->places = arena_allocate_array(arena, place_count, sizeof sticky->places[0]);
    *size += place_count + sticky->claim_count;
    return job;
}

void streams_job_run(const struct streams_job *job, struct modern_partitions *targets)
{
    sticky_run(&job->sticky);
    for (int32_t i = 0; i < job->subtopology_count; i++) {
        for (int32_t task = job->first_tasks[i]; task < job->first_tasks[i + 1]; task++) {
            const int32_t *places = sticky_places_of(&job->sticky, task);
            for (int32_t j = 0; j <= job->sticky.standby_count && places[j] >= 0; j++) {
                modern_partitions_add(&targets[places[j]],
                                      streams_task(j == 0 ? STREAMS_ACTIVE : STREAMS_STANDBY, i,
                                                   task - job->first_tasks[i],
                                                   job->processes[places[j]]));
            }
        }
    }
    for (int32_t i = 0; i < job->sticky.member_count; i++) {
        modern_partitions_sort(&targets[i]);
    }
}

void streams_job_adapt(const struct streams_job *job, int32_t index,
                       const struct modern_member *member, struct modern_partitions *target)
{
    if (job->processes[index] != member->streams->process) {
        streams_drop_standbys(target);
    }
}
