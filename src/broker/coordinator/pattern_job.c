/* SPDX-License-Identifier: Apache-2.0
 *
 * pattern_job.c -- see pattern_job.h.
 *
 * A match usually takes one step for each byte, but some expressions take thousands.  Only the
 * clock tells these apart.  A slice is charged only up to a limit, so a pause of the whole machine
 * refuses no harmless expression.
 */
#include "broker/coordinator/pattern_job.h"

#include "broker/state/broker_shard.h"
#include "pattern/pattern.h"

#include <string.h>

enum {
    SLICE_STEPS = 1000000, /* in the worst case, as is the next */
    NAME_STEPS_MAX = 1 << 24,
    STEP_NS_MAX = 20,
    BUDGET_NS = 250000000,
};

static const char too_slow[] = "the expression takes too long to match all topics";

/* ---- The compute thread ---- */

static struct wire_string *name_at(const struct pattern_job *job, size_t position)
{
    return (void *)((char *)job->items + position * job->item_bytes);
}

static enum pattern_alphabet alphabet_of(const struct pattern_job *job)
{
    for (size_t i = 0; i < job->count; i++) {
        if (!pattern_text_is_ascii(name_at(job, i)->data, (size_t)name_at(job, i)->length)) {
            return PATTERN_FOR_UTF8;
        }
    }
    return PATTERN_FOR_ASCII;
}

static void match_slice(struct pattern_job *job)
{
    uint64_t began_ns = io_clock_ns(job->shard->loop);
    uint64_t steps = 0;
    for (; job->position < job->count && steps < SLICE_STEPS; job->position++) {
        const struct wire_string *name = name_at(job, job->position);
        uint64_t name_steps = pattern_steps(job->pattern) * (uint64_t)name->length;
        if (name_steps > NAME_STEPS_MAX || job->spent_ns >= BUDGET_NS) {
            job->problem = too_slow;
            return;
        }
        steps += name_steps;
        if (pattern_matches(job->pattern, name->data, (size_t)name->length)) {
            memmove(name_at(job, job->match_count++), name, job->item_bytes);
        }
    }
    uint64_t slice_ns = io_clock_ns(job->shard->loop) - began_ns;
    job->spent_ns += slice_ns < steps * STEP_NS_MAX ? slice_ns : steps * STEP_NS_MAX;
}

static void run_slice(struct io_work *work)
{
    struct pattern_job *job = container_of(work, struct pattern_job, work);
    if (job->pattern == NULL && job->problem == NULL) {
        job->pattern = pattern_compile(job->expression.data, (size_t)job->expression.length,
                                       alphabet_of(job), &job->problem);
    }
    if (job->problem == NULL) {
        match_slice(job);
    }
}

/* ---- The shard ---- */

static void submit(struct pattern_job *job)
{
    if (job->shard->is_closing) {
        job->problem = "the broker stops"; /* no client is left to read this */
    }
    io_compute_submit(job->shard->loop, &job->work);
}

static void slice_done(struct io_work *work)
{
    struct pattern_job *job = container_of(work, struct pattern_job, work);
    if (job->problem == NULL && job->position < job->count) {
        submit(job);
        return;
    }
    if (job->next != NULL) {
        submit(job->next);
    } else {
        job->shard->last_pattern_job = NULL;
    }
    pattern_free(job->pattern);
    job->count = job->match_count;
    job->done(job);
}

void pattern_job_start(struct broker_shard *shard, struct pattern_job *job)
{
    job->shard = shard;
    job->work = (struct io_work){.run = run_slice, .done = slice_done};
    if (shard->last_pattern_job != NULL) {
        shard->last_pattern_job->next = job;
    } else {
        submit(job);
    }
    shard->last_pattern_job = job;
}
