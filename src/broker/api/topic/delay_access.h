/* SPDX-License-Identifier: Apache-2.0
 *
 * delay_access.h -- checks the permissions for records that brokers pass on to another topic.
 *
 * Brokers forward delayed records in no client's name.  So a producer needs Write on every target
 * of its delay topic.  A client that names a delay.target or a dead-letter topic needs the same.
 * Only a mirror topic can change its delay.target, which also needs Alter on the cluster.
 * share/dead_letters.c checks the rights for dead letters again whenever it writes some.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TOPIC_DELAY_ACCESS_H
#define BROKER_API_TOPIC_DELAY_ACCESS_H

#include "cluster/cluster.h"

struct request;

/* Checks Write on all topics to which this one forwards.  Accepts NULL and an ordinary topic. */
enum wire_error delay_access_check_targets(const struct request *request,
                                           const struct cluster_topic *topic);
/* Checks delay.target and mirror.source, and refuses the plan when it returns false.  Returns true
 * for any other config.  topic: NULL for a new one. */
bool delay_access_check(const struct request *request, const struct cluster_topic *topic,
                        const struct topic_config_entry *entry, struct cluster_problem *problem);
/* Does the same for a config of a group. */
bool delay_access_check_group(const struct request *request, struct wire_string group_id,
                              const struct topic_config_entry *entry,
                              struct cluster_problem *problem);

#endif
