/* SPDX-License-Identifier: Apache-2.0
 *
 * sticky.c -- see sticky.h.
 *
 * The assignor places stateful active tasks, then stateless ones, then standby tasks.  Each round
 * first grants the claims that keep the balance, and then gives every other task to the member with
 * the fewest.  A heap of processes, each with a heap of its members, finds that member.
 */
#include "consumer/assignor/sticky.h"

#include "base/arena.h"

#include <stdlib.h>

/* A member, or a process with its members. */
struct node {
    int32_t index;
    int32_t load; /* tasks of both roles */
    struct node **heap;
    int32_t count;
};

struct run {
    const struct sticky_job *job;
    struct node *members;
    struct node *processes;
    struct node all; /* its heap has the processes */
};

/* ---- Heaps ---- */

/* Processes go by their idlest member, and then by their load for each member. */
static bool is_idler(const struct node *left, const struct node *right)
{
    int64_t order = left->load - right->load;
    if (left->count > 0) {
        order = left->heap[0]->load - right->heap[0]->load;
        if (order == 0) {
            order = (int64_t)left->load * right->count - (int64_t)right->load * left->count;
        }
    }
    return order != 0 ? order < 0 : left->index < right->index;
}

static void sink(const struct node *parent, int32_t place)
{
    struct node **heap = parent->heap;
    struct node *sinking = heap[place];
    for (int32_t child; (child = 2 * place + 1) < parent->count; place = child) {
        child += child + 1 < parent->count && is_idler(heap[child + 1], heap[child]);
        if (!is_idler(heap[child], sinking)) {
            break;
        }
        heap[place] = heap[child];
    }
    heap[place] = sinking;
}

static void make_heap(const struct node *parent)
{
    for (int32_t place = parent->count / 2; place-- > 0;) {
        sink(parent, place);
    }
}

static void make_heaps(const struct run *run)
{
    for (int32_t i = 0; i < run->all.count; i++) {
        make_heap(&run->processes[i]);
    }
    make_heap(&run->all);
}

/* ---- Places ---- */

static bool runs(const struct sticky_job *job, int32_t process, int32_t task)
{
    const int32_t *places = sticky_places_of(job, task);
    for (int32_t i = 0; i <= job->standby_count && places[i] != ASSIGNOR_NOBODY; i++) {
        if (job->processes[places[i]] == process) {
            return true;
        }
    }
    return false;
}

/* Fills the task's first free place. */
static void give(const struct run *run, int32_t task, int32_t member)
{
    int32_t *place = sticky_places_of(run->job, task);
    while (*place != ASSIGNOR_NOBODY) {
        place++;
    }
    *place = member;
    run->members[member].load++;
    run->processes[run->job->processes[member]].load++;
}

/* Returns the heap's place of the idlest process that lacks the task, from place downward; or -1.
 * The search descends only below the few processes that have the task. */
static int32_t find_process(const struct run *run, int32_t task, int32_t place)
{
    struct node **heap = run->all.heap;
    if (place >= run->all.count) {
        return -1;
    }
    if (!runs(run->job, heap[place]->index, task)) {
        return place;
    }
    int32_t left = find_process(run, task, 2 * place + 1);
    int32_t right = find_process(run, task, 2 * place + 2);
    return left < 0 || (right >= 0 && is_idler(heap[right], heap[left])) ? right : left;
}

/* Some process must lack the task. */
static void give_to_idlest(const struct run *run, int32_t task)
{
    int32_t place = find_process(run, task, 0);
    const struct node *process = run->all.heap[place];
    give(run, task, process->heap[0]->index);
    sink(process, 0);
    sink(&run->all, place);
}

/* ---- Rounds ---- */

static bool is_open(const struct sticky_job *job, int32_t task, bool is_stateful, int32_t place)
{
    return job->is_stateful[task] == is_stateful &&
           sticky_places_of(job, task)[place] == ASSIGNOR_NOBODY;
}

/* total: the tasks of all members after this round. */
static void place_active(const struct run *run, bool is_stateful, int32_t total)
{
    const struct sticky_job *job = run->job;
    int32_t share = total / job->member_count;
    int32_t extras = total % job->member_count; /* members that may still exceed the share */
    for (int32_t i = 0; i < job->member_count; i++) {
        extras -= run->members[i].load > share;
    }
    for (size_t i = 0; i < job->claim_count; i++) {
        const struct sticky_claim *claim = &job->claims[i];
        int32_t load = run->members[claim->member].load;
        if (is_open(job, claim->task, is_stateful, 0) && load < share + (extras > 0)) {
            extras -= load == share;
            give(run, claim->task, claim->member);
        }
    }
    make_heaps(run);
    for (int32_t task = 0; task < job->task_count; task++) {
        if (is_open(job, task, is_stateful, 0)) {
            give_to_idlest(run, task);
        }
    }
}

static void place_standby(const struct run *run, int32_t count, int32_t total)
{
    static const enum sticky_claim_kind order[] = {STICKY_WAS_STANDBY, STICKY_WAS_ACTIVE,
                                                   STICKY_HAS_STATE};
    const struct sticky_job *job = run->job;
    int32_t most = (total + job->member_count - 1) / job->member_count;
    for (size_t turn = 0; turn < sizeof order / sizeof order[0]; turn++) {
        for (size_t i = 0; i < job->claim_count; i++) {
            const struct sticky_claim *claim = &job->claims[i];
            if (claim->kind == order[turn] && is_open(job, claim->task, true, count) &&
                run->members[claim->member].load < most &&
                !runs(job, job->processes[claim->member], claim->task)) {
                give(run, claim->task, claim->member);
            }
        }
    }
    make_heaps(run);
    for (int32_t task = 0; task < job->task_count; task++) {
        while (is_open(job, task, true, count)) {
            give_to_idlest(run, task);
        }
    }
}

static int compare_claims(const void *left_item, const void *right_item)
{
    const struct sticky_claim *left = left_item;
    const struct sticky_claim *right = right_item;
    if (left->kind != right->kind) {
        return (int)left->kind - (int)right->kind;
    }
    if (left->partition != right->partition) {
        return left->partition - right->partition;
    }
    return left->task != right->task ? left->task - right->task : left->member - right->member;
}

static struct run make_run(const struct sticky_job *job, struct arena *arena)
{
    size_t member_count = (size_t)job->member_count;
    size_t process_count = (size_t)job->process_count;
    struct node **slots =
        arena_allocate_array(arena, member_count + process_count, sizeof(struct node *));
    struct run run = {.job = job,
                      .members = arena_allocate_array(arena, member_count, sizeof(struct node)),
                      .processes = arena_allocate_array(arena, process_count, sizeof(struct node)),
                      .all = {.heap = slots + member_count, .count = job->process_count}};
    for (int32_t i = 0; i < job->member_count; i++) {
        run.processes[job->processes[i]].count++;
    }
    for (int32_t i = 0; i < job->process_count; i++) {
        int32_t count = run.processes[i].count;
        run.processes[i] = (struct node){.index = i, .heap = slots};
        run.all.heap[i] = &run.processes[i];
        slots += count;
    }
    for (int32_t i = 0; i < job->member_count; i++) {
        struct node *process = &run.processes[job->processes[i]];
        run.members[i].index = i;
        process->heap[process->count++] = &run.members[i];
    }
    return run;
}

void sticky_run(const struct sticky_job *job)
{
    int32_t stateful = 0;
    for (int32_t task = 0; task < job->task_count; task++) {
        stateful += job->is_stateful[task];
        for (int32_t i = 0; i <= job->standby_count; i++) {
            sticky_places_of(job, task)[i] = ASSIGNOR_NOBODY;
        }
    }
    if (job->member_count == 0) {
        return;
    }
    struct arena arena;
    arena_init(&arena, SIZE_MAX);
    const struct run run = make_run(job, &arena);
    int32_t standbys =
        job->standby_count < job->process_count ? job->standby_count : job->process_count - 1;
    qsort(job->claims, job->claim_count, sizeof job->claims[0], compare_claims);
    place_active(&run, true, stateful);
    place_active(&run, false, job->task_count);
    place_standby(&run, standbys, job->task_count + stateful * standbys);
    arena_free(&arena);
}
