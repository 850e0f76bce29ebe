/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_access.h -- checks the permissions for a change of delay.target or of a dead-letter topic.
 *
 * Brokers forward records in no client's name.  So the client that names a target must be allowed
 * to write to it, and to read an existing topic whose records it sends there.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TOPIC_DELAY_ACCESS_H
#define BROKER_API_TOPIC_DELAY_ACCESS_H

#include "cluster/cluster.h"

struct request;

/* Returns true for any other config, too.  topic: NULL for a new one.  Refuses the plan otherwise.
 */
bool delay_access_check(const struct request *request, const struct cluster_topic *topic,
                        const struct topic_config_entry *entry, struct cluster_problem *problem);
/* Does the same for a config of a group. */
bool delay_access_check_group(const struct request *request, struct wire_string group_id,
                              const struct topic_config_entry *entry,
                              struct cluster_problem *problem);

#endif
