/* SPDX-License-Identifier: Apache-2.0
 *
 * modern_job.c -- a run of the assignor: copies its input from a group, and gives the group its
 * result.
 *
 * A job owns all that the assignor reads.  So a large job runs on another thread, while members
 * come and go.  Its result is the target of the epoch at which the job was made.
 *
 * Locality: the shard of the partition, except modern_job_run().
 */
#include "base/assert.h"
#include "base/memory.h"
#include "consumer/modern/modern_private.h"

#include <stdlib.h>
#include <string.h>

struct job_rack {
    const struct job_rack *next;
    struct wire_string name;
};

struct job_topic {
    struct modern_topic topic;     /* only id and partition_count outlive make_job() */
    struct modern_name *name;      /* during make_job() */
    const struct job_rack **racks; /* for each partition, the racks of its replicas */
};

struct modern_job {
    struct modern_group *modern; /* NULL: the group no longer wants the result */
    bool is_away;                /* between start_job and modern_job_return() */
    int32_t epoch;
    enum assignor assignor;
    struct assignor_job input;
    struct arena arena;
    struct job_topic *found; /* ascending by id, as sets of partitions are */
    struct assignor_topic *topics;
    int32_t topic_count;
    struct modern_partitions *targets; /* the result, for each member of input */
    size_t size;                       /* partitions plus subscriptions */
    struct map by_pattern;       /* text -> an assignor_member that subscribes to nothing else */
    struct streams_job *streams; /* runs in place of assignor; or NULL */
    const struct streams_steps *steps; /* set with streams */
};

/* ---- The input ---- */

static struct wire_string copy_text(struct modern_job *job, struct wire_string text)
{
    bool is_copied = consumer_string_export(&job->arena, text, &text);
    ensure(is_copied);
    return text;
}

static void copy_racks(struct modern_job *job, struct job_topic *found)
{
    const struct modern_host *host = modern_host_of(job->modern);
    found->racks = arena_allocate_array(&job->arena, (size_t)found->topic.partition_count,
                                        sizeof(struct job_rack *));
    for (int32_t i = 0; i < found->topic.partition_count; i++) {
        struct wire_string name;
        for (int32_t j = 0; host->replica_rack(host->owner, &found->topic, i, j, &name); j++) {
            struct job_rack *rack = arena_allocate(&job->arena, sizeof *rack);
            *rack = (struct job_rack){found->racks[i], copy_text(job, name)};
            found->racks[i] = rack;
        }
    }
}

static int compare_topics(const void *left, const void *right)
{
    return memcmp(&((const struct job_topic *)left)->topic.id,
                  &((const struct job_topic *)right)->topic.id, sizeof(struct uuid));
}

static void find_topics(struct modern_job *job)
{
    const struct modern_host *host = modern_host_of(job->modern);
    const struct map *names = &job->modern->names;
    job->found = arena_allocate_array(&job->arena, names->count, sizeof job->found[0]);
    job->topics = arena_allocate_array(&job->arena, names->count, sizeof job->topics[0]);
    size_t position = 0;
    struct modern_name *name;
    while ((name = map_next(names, &position)) != NULL) {
        struct job_topic *next = &job->found[job->topic_count];
        name->job_index = -1;
        next->name = name;
        job->topic_count +=
            host->topic_by_name(host->owner, consumer_text_view(&name->text), &next->topic);
    }
    qsort(job->found, (size_t)job->topic_count, sizeof job->found[0], compare_topics);
    for (int32_t i = 0; i < job->topic_count; i++) {
        int32_t count = job->found[i].topic.partition_count;
        int32_t *owners = arena_allocate_array(&job->arena, (size_t)count, sizeof owners[0]);
        for (int32_t j = 0; j < count; j++) {
            owners[j] = ASSIGNOR_NOBODY;
        }
        job->found[i].name->job_index = i;
        job->topics[i] = (struct assignor_topic){count, owners};
        job->size += (size_t)count;
        if (!job->modern->ignores_racks) {
            copy_racks(job, &job->found[i]);
        }
    }
}

static void list_topics(struct modern_job *job, const struct modern_member *member,
                        struct assignor_member *described)
{
    static const struct modern_names none;
    const struct modern_names *named = &member->topics;
    const struct modern_names *matched = member->pattern != NULL ? &member->pattern->topics : &none;
    int32_t *topics = arena_allocate_array(
        &job->arena, (size_t)named->count + (size_t)matched->count, sizeof topics[0]);
    int32_t count = 0;
    for (int32_t i = 0; i < named->count; i++) {
        if (named->items[i]->job_index >= 0) {
            topics[count++] = named->items[i]->job_index;
        }
    }
    for (int32_t i = 0; i < matched->count; i++) {
        const struct modern_name *name = matched->items[i];
        if (name->job_index >= 0 && !modern_names_have(named, consumer_text_view(&name->text))) {
            topics[count++] = name->job_index;
        }
    }
    described->topics = topics;
    described->topic_count = count;
}

/* Subscribers of a pattern share one list, or memory would grow with members times topics. */
static void describe_member(struct modern_job *job, const struct modern_member *member,
                            struct assignor_member *described)
{
    const struct assignor_member *twin = NULL;
    if (member->pattern != NULL && member->topics.count == 0) {
        const struct consumer_text *text = &member->pattern->text;
        twin = map_put_bytes(&job->by_pattern, text->data, (size_t)text->length, described);
    }
    if (twin != NULL) {
        *described = *twin;
    } else {
        list_topics(job, member, described);
    }
    described->id = copy_text(job, consumer_text_view(&member->id));
    described->instance_id = copy_text(job, consumer_text_view(&member->instance_id));
    described->rack = copy_text(job, consumer_text_view(&member->rack));
    job->size += (size_t)described->topic_count;
}

static void enter_last_target(struct modern_job *job, const struct modern_member *member,
                              int32_t owner)
{
    for (uint32_t i = 0; i < member->target.count; i++) {
        const struct modern_partition *partition = &member->target.items[i];
        const struct job_topic key = {.topic.id = partition->topic_id};
        const struct job_topic *found =
            bsearch(&key, job->found, (size_t)job->topic_count, sizeof key, compare_topics);
        if (found != NULL && partition->index >= 0 &&
            partition->index < found->topic.partition_count) {
            job->topics[found->name->job_index].owners[partition->index] = owner;
        }
    }
}

static bool is_in_rack(void *context, int32_t topic, int32_t partition, struct wire_string wanted)
{
    const struct modern_job *job = context;
    for (const struct job_rack *rack = job->found[topic].racks[partition]; rack != NULL;
         rack = rack->next) {
        if (rack->name.length > 0 && wire_string_same(rack->name, wanted)) {
            return true;
        }
    }
    return false;
}

static struct modern_job *make_job(struct modern_group *modern)
{
    struct modern_job *job = memory_allocate(sizeof *job);
    *job = (struct modern_job){
        .modern = modern, .epoch = modern->epoch, .assignor = modern_group_assignor(modern)};
    arena_init(&job->arena, SIZE_MAX);
    map_init(&job->by_pattern);
    find_topics(job);
    struct assignor_member *members =
        arena_allocate_array(&job->arena, (size_t)modern->member_count, sizeof members[0]);
    int32_t count = 0;
    list_for_each(&modern->members, node)
    {
        enter_last_target(job, modern_member_at(node), count);
        describe_member(job, modern_member_at(node), &members[count++]);
    }
    map_free(&job->by_pattern);
    job->targets = arena_allocate_array(&job->arena, (size_t)count, sizeof job->targets[0]);
    job->input = (struct assignor_job){.members = members,
                                       .member_count = count,
                                       .topics = job->topics,
                                       .topic_count = job->topic_count,
                                       .is_in_rack = modern->ignores_racks ? NULL : is_in_rack,
                                       .context = job};
    if (modern->streams != NULL) {
        job->steps = modern->steps;
        job->streams = modern->steps->job_new(modern, &job->arena, &job->size);
    }
    return job;
}

/* ---- The run ---- */

void modern_job_run(struct modern_job *job)
{
    if (job->streams != NULL) {
        job->steps->job_run(job->streams, job->targets);
        return;
    }
    assignor_run(job->assignor, &job->input);
    for (int32_t i = 0; i < job->topic_count; i++) {
        for (int32_t j = 0; j < job->topics[i].partition_count; j++) {
            int32_t owner = job->topics[i].owners[j];
            if (owner != ASSIGNOR_NOBODY) {
                modern_partitions_add_topic(&job->targets[owner], &job->found[i].topic.id, &j, 1);
            }
        }
    }
}

void modern_job_start(struct modern_group *modern)
{
    const struct modern_host *host = modern_host_of(modern);
    require(modern->job == NULL);
    struct modern_job *job = make_job(modern);
    modern->job = job;
    job->is_away = host->start_job != NULL && host->start_job(host->owner, job, job->size);
    if (!job->is_away) {
        modern_job_run(job);
    }
}

static void free_if_unused(struct modern_job *job)
{
    if (job->modern == NULL && !job->is_away) {
        for (int32_t i = 0; i < job->input.member_count; i++) {
            modern_partitions_free(&job->targets[i]);
        }
        arena_free(&job->arena);
        memory_free(job);
    }
}

void modern_job_return(struct modern_job *job)
{
    require(job->is_away);
    job->is_away = false;
    free_if_unused(job);
}

void modern_job_drop(struct modern_group *modern)
{
    struct modern_job *job = modern->job;
    if (job != NULL) {
        modern->job = NULL;
        job->modern = NULL;
        free_if_unused(job);
    }
}

/* ---- The result ---- */

/* A member that has joined since the job was made has no target yet.  A static member keeps its
 * place when its id changes. */
bool modern_job_finish(struct modern_group *modern)
{
    struct modern_job *job = modern->job;
    if (job == NULL || job->is_away) {
        return false;
    }
    for (int32_t i = 0; i < job->input.member_count; i++) {
        const struct assignor_member *described = &job->input.members[i];
        struct modern_member *member =
            modern_member_predecessor(modern, described->id, described->instance_id);
        if (member != NULL && job->streams != NULL) {
            modern->steps->job_adapt(job->streams, i, member, &job->targets[i]);
        }
        if (member != NULL && !modern_partitions_equal(&member->target, &job->targets[i])) {
            modern_journal_note(modern, member, MODERN_RECORD_TARGET);
            modern_partitions_free(&member->target);
            member->target = job->targets[i];
            job->targets[i] = (struct modern_partitions){0};
        }
    }
    modern->target_epoch = job->epoch;
    modern_job_drop(modern);
    return true;
}
