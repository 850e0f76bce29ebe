/* SPDX-License-Identifier: Apache-2.0
 *
 * reading.h -- reads a partition with read_committed, and the group's stable offsets.  The ledger
 * judges every answer.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_READING_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_READING_H

#include "cluster_sim/pipeline/actor.h"

#define READING_VALUES_MAX 12

/* An actor that reads. */
struct reading {
    struct actor actor;
    uint32_t topic;
    uint32_t partition;
    int64_t position;

    /* The result of the last fetch. */
    bool is_at_end; /* the position is the high watermark, so no transaction is open */
    uint32_t values[READING_VALUES_MAX]; /* the first committed ones */
    uint32_t value_count;

    /* The current request. */
    actor_step then;
    uint32_t broker;
    int64_t consumed_before;
};

/* Fetches once and moves the position.  broker 0: the leader.  Ends the step, and repeats it after
 * an error. */
void reading_fetch(struct reading *reading, uint32_t broker, uint32_t wait_ms, actor_step then);
/* Sets the position to the group's offset in that partition of the input.  Ends the step likewise.
 */
void reading_resume(struct reading *reading, actor_step then);

#endif
