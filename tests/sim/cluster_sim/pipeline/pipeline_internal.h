/* SPDX-License-Identifier: Apache-2.0
 *
 * pipeline_internal.h -- the state of a pipeline, for this folder only.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_PIPELINE_INTERNAL_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_PIPELINE_INTERNAL_H

#include "cluster_sim/pipeline/auditor.h"
#include "cluster_sim/pipeline/courier.h"
#include "cluster_sim/pipeline/founder.h"
#include "cluster_sim/pipeline/ledger.h"
#include "cluster_sim/pipeline/pipeline.h"
#include "cluster_sim/pipeline/queue.h"
#include "cluster_sim/pipeline/transactor.h"
#include "cluster_sim/pipeline/validator.h"

#define PIPELINE_TRANSACTORS_MAX (3 + PIPELINE_MEMBERS_MAX)

struct pipeline {
    struct cluster_sim *sim;
    struct history history; /* the topics only */
    struct ledger ledger;
    bool is_quiet;
    uint32_t audited;     /* 1 + the transactions begun before the last audit; 0: no audit */
    uint64_t assignments; /* received by members of the consumer protocol */

    struct founder founder;
    struct sim_mover *mover; /* NULL: no replicas move */
    struct queue *queue;     /* NULL: the world has none */
    struct courier courier;
    struct auditor auditor;
    struct validator validator;
    struct subscriber subscribers[PIPELINE_MEMBERS_MAX];
    struct transactor_id ids[PIPELINE_TRANSACTORS_MAX];
    struct transactor transactors[PIPELINE_TRANSACTORS_MAX];
    uint32_t transactor_count;
};

/* Returns the replica of a partition if it runs on the broker, or NULL. */
struct replica_group *pipeline_replica(struct pipeline *pipeline, uint32_t broker, uint32_t topic,
                                       uint32_t partition);

#endif
