/* SPDX-License-Identifier: Apache-2.0
 *
 * plan.h -- checks that several plan functions share, and how a plan fails.
 *
 * plan_refuse() sends its message to the client.  plan_quote() makes text from outside safe for
 * such a message.
 *
 * Locality: any.
 */
#ifndef CLUSTER_PLAN_H
#define CLUSTER_PLAN_H

#include "cluster/cluster.h"
#include "cluster/placer.h"

#define PLAN_QUOTE_BYTES 72

/* Turns a limit into a string literal for a message. */
#define PLAN_TEXT(limit) PLAN_TEXT_OF(limit)
#define PLAN_TEXT_OF(number) #number

void plan_accept(struct cluster_problem *problem);
void plan_refuse(struct cluster_problem *problem, enum wire_error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Makes text from outside safe for a message: puts it in quotes, writes '?' for anything except
 * printable ASCII, and cuts long text.  Returns quoted. */
const char *plan_quote(char quoted[PLAN_QUOTE_BYTES], const char *text, size_t length);

/* Reads the replicas of a partition from a request.  Returns false when refused. */
bool plan_read_replicas(struct cluster_assignment *assignment, const int32_t *broker_ids,
                        int32_t count, struct cluster_problem *problem);

/* Checks one replica assignment: the brokers are known and different, and a majority of them is
 * live, because the partition could not elect a leader otherwise.  Returns false when refused. */
bool plan_check_assignment(const struct cluster_metadata *metadata,
                           const struct cluster_assignment *assignment, uint32_t partition,
                           const uint32_t *live_brokers, size_t live_broker_count,
                           struct cluster_problem *problem);

/* Checks that the cluster's limits allow new_count more partitions for a topic that has old_count.
 * Returns false when refused. */
bool plan_check_partition_limits(const struct cluster_metadata *metadata, uint32_t old_count,
                                 int32_t new_count, struct cluster_problem *problem);

/* Checks that every broker may open the files of its new replicas.  present is a partition whose
 * replicas exist already, or NULL.  Brokers that told no limit pass.  Returns false when refused.
 */
bool plan_check_open_files(const struct cluster_metadata *metadata,
                           const struct cluster_assignment *partitions, uint32_t count,
                           const struct cluster_partition *present,
                           struct cluster_problem *problem);

/* Checks that the placer can place this many replicas.  Returns false when refused. */
bool plan_check_replica_count(const struct placer *placer, int32_t replica_count,
                              struct cluster_problem *problem);

/* Finds the row of a config and checks the value.  Returns NULL when refused. */
const struct topic_config_row *plan_check_config(const struct topic_config_entry *entry,
                                                 struct cluster_problem *problem);

/* Checks the entry's value against its row.  Returns false when refused. */
bool plan_check_value(const struct topic_config_row *row, const struct topic_config_entry *entry,
                      struct cluster_problem *problem);

/* Compares two overrides, of which each may be NULL. */
bool plan_values_differ(const char *before, const char *after);

/* Checks all overrides of the new or existing topic with this name.  Returns false when refused. */
bool plan_check_topic_rules(const struct cluster_metadata *metadata, struct wire_string name,
                            const struct topic_config *config, struct cluster_problem *problem);
/* Does the same for the dynamic configs of brokers.  No topic stands in their way. */
bool plan_check_defaults(const struct cluster_metadata *metadata, const struct topic_config *config,
                         struct cluster_problem *problem);

/* Finds the row of a config by its name.  Returns NULL when refused. */
const struct topic_config_row *plan_find_config(const struct topic_config_entry *entry,
                                                struct cluster_problem *problem);

#endif
