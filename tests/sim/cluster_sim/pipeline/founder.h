/* SPDX-License-Identifier: Apache-2.0
 *
 * founder.h -- creates the topics of the pipeline.  In some worlds the founder then gives the
 * internal topics small segments, so that they are compacted too.  In worlds with txnchurn it goes
 * on to create and delete the scratch topic.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_FOUNDER_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_FOUNDER_H

#include "cluster_sim/pipeline/actor.h"

struct founder {
    struct actor actor;
    uint32_t topic; /* the topics before this one are done */
    bool is_urged;  /* a transaction with the scratch topic waits for its deletion */
    uint64_t group_ids[PIPELINE_TOPICS][PIPELINE_PARTITIONS_MAX];
};

void founder_start(struct founder *founder, struct pipeline *pipeline);

#endif
