/* SPDX-License-Identifier: Apache-2.0
 *
 * sticky.h -- the assignor of streams groups (KIP-1071): it chooses members for the active task and
 * the standby tasks of each task.
 *
 * The members' numbers of active tasks differ by at most one, and so do those of stateful ones.
 * Within this balance a task stays where it is, or goes where its state is.  A process never gets a
 * task twice.
 *
 * Locality: any thread.
 */
#ifndef CONSUMER_ASSIGNOR_STICKY_H
#define CONSUMER_ASSIGNOR_STICKY_H

#include "consumer/assignor/assignor.h"

#define STICKY_NAME "sticky"

/* The reasons to prefer a member for a task, the best first. */
enum sticky_claim_kind { STICKY_WAS_ACTIVE, STICKY_WAS_STANDBY, STICKY_HAS_STATE };

struct sticky_claim {
    enum sticky_claim_kind kind;
    int32_t partition; /* of the task; a member then gives up tasks of all subtopologies evenly */
    int32_t task;
    int32_t member;
};

struct sticky_job {
    const int32_t *processes; /* for each member; every number below process_count occurs */
    int32_t member_count;
    int32_t process_count;
    const bool *is_stateful; /* for each task */
    int32_t task_count;
    int32_t standby_count;       /* wanted for each stateful task */
    struct sticky_claim *claims; /* in any order; the assignor sorts them */
    size_t claim_count;
    /* The result, 1 + standby_count places for each task: the member with the active task, then
     * those with standby tasks.  Places without a member hold ASSIGNOR_NOBODY. */
    int32_t *places;
};

static inline int32_t *sticky_places_of(const struct sticky_job *job, int32_t task)
{
    return &job->places[(size_t)task * (1 + (size_t)job->standby_count)];
}

void sticky_run(const struct sticky_job *job);

#endif
