/* SPDX-License-Identifier: Apache-2.0
 *
 * auditor.h -- a read_committed consumer of all topics of the pipeline, at leaders and followers.
 *
 * Under faults the auditor follows the ends of the partitions, and sometimes jumps back.  The audit
 * at the end asks all coordinators for open transactions, and reads everything again from every
 * replica that serves clients.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_AUDITOR_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_AUDITOR_H

#include "cluster_sim/pipeline/reading.h"

struct auditor {
    struct reading reading;
    int64_t positions[PIPELINE_TOPICS][PIPELINE_PARTITIONS_MAX];
    uint32_t turn;       /* the broker, replica or partition that the audit has reached */
    const char *awaited; /* the failure if the audit gets no further; NULL: no audit runs */
};

void auditor_start(struct auditor *auditor, struct pipeline *pipeline);
void auditor_begin_audit(struct auditor *auditor);

#endif
