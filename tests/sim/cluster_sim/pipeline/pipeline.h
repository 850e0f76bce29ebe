/* SPDX-License-Identifier: Apache-2.0
 *
 * pipeline.h -- an application that needs every input processed exactly once.
 *
 *     sources -> input -> workers -> output, table (compacted), offsets of the group
 *
 * Worlds with `txn` have the sources, the workers and an auditor.  Worlds with `groups` have
 * members of both group protocols, which give the workers their partitions.  The pipeline has its
 * own topics, so the other clients of the simulation never meet a transaction.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_PIPELINE_PIPELINE_H
#define TESTS_SIM_CLUSTER_SIM_PIPELINE_PIPELINE_H

#include "base/uuid.h"

#include <stdbool.h>

/* At most 3 sources, 4 workers, 4 members, 3 workers of the queue, and one each of 7 other kinds.
 */
#define PIPELINE_CLIENTS_MAX 21

struct cluster_sim;
struct cluster_sim_totals;
struct ledger;
struct pipeline;

/* Begins to create the topics. */
struct pipeline *pipeline_new(struct cluster_sim *sim);
void pipeline_free(struct pipeline *pipeline);
bool pipeline_has_topics(const struct pipeline *pipeline);
void pipeline_start(struct pipeline *pipeline);
/* Ends the sources, the zombies and all whims. */
void pipeline_quiet(struct pipeline *pipeline);
/* Leads a quiet pipeline to its end; call it from time to time.  Returns NULL at the end, else the
 * failure to report if the pipeline gets no further. */
const char *pipeline_finish(struct pipeline *pipeline);

/* Returns whether the pipeline has this topic compacted, so that its replicas may differ. */
bool pipeline_compacts(const struct pipeline *pipeline, const struct uuid *topic_id);
struct ledger *pipeline_ledger(struct pipeline *pipeline);
void pipeline_add_totals(const struct pipeline *pipeline, struct cluster_sim_totals *totals);

#endif
