/* SPDX-License-Identifier: Apache-2.0
 *
 * crossing.h -- gives the topics of one feature the other features, in worlds with `cross`.
 *
 * With `validation` these topics demand schema ids, and their producers name one common schema.
 * Dead letters, forwarded records and mirrored batches must pass without a schema of their topic.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_CROSSING_H
#define TESTS_SIM_CLUSTER_SIM_CROSSING_H

#include "cluster_sim/swarm.h"
#include "wire/batch.h"

#define CROSSING_CONFIGS_MAX (1 + TIERING_TOPIC_CONFIGS_MAX)

bool crossing_validates(const struct swarm *swarm);
/* Writes the configs of validation, and with tiers those of tiering.  Returns their number. */
int32_t crossing_topic_configs(const struct swarm *swarm, bool tiers,
                               struct create_topics_request_creatable_topic_config *configs);
/* Adds a record that such a topic takes.  header may be NULL. */
void crossing_add_record(const struct cluster_sim *sim, struct wire_batch_writer *writer,
                         const struct wire_record *record, const struct wire_header *header);

#endif
