/* SPDX-License-Identifier: Apache-2.0
 *
 * pattern_job.h -- matches a client's regular expression against many names, off the shard.
 *
 * The jobs of a shard run one after another on its compute thread, so only one compiled pattern
 * takes memory.  They run in short slices, between which that thread checks passwords.
 *
 * Locality: any shard.
 */
#ifndef BROKER_COORDINATOR_PATTERN_JOB_H
#define BROKER_COORDINATOR_PATTERN_JOB_H

#include "io/file.h"
#include "wire/cursor.h"

struct broker_shard;
struct pattern;

/* The caller fills in the fields up to done in a zeroed job, and keeps all it points to until then.
 */
struct pattern_job {
    struct wire_string expression;
    void *items; /* each begins with its name; the job moves those that match to the front */
    size_t item_bytes;
    size_t count; /* afterwards: the items that match */
    /* Called once, in a later turn. */
    void (*done)(struct pattern_job *job);
    const char *problem; /* NULL, or a static text that says why the expression is refused */
    /* Private: */
    struct io_work work;
    struct broker_shard *shard;
    struct pattern_job *next;
    struct pattern *pattern;
    size_t position;
    size_t match_count;
    uint64_t spent_ns;
};

void pattern_job_start(struct broker_shard *shard, struct pattern_job *job);

#endif
