/* SPDX-License-Identifier: Apache-2.0
 *
 * tier_config.h -- refuses configs of tiered storage that contradict each other or the cluster.
 *
 * The rules are Kafka's.  They compare the values in force, which include the brokers' defaults, so
 * the plans of src/cluster cannot check them.  The plans report a config that is invalid alone.
 *
 * Locality: the shard of the request.
 */
#ifndef BROKER_API_TIER_CONFIG_H
#define BROKER_API_TIER_CONFIG_H

#include "broker/state/broker_shard.h"

/* Both return false when they have filled in the problem. */
bool tier_config_check_new(const struct broker_shard *shard, struct wire_string name,
                           const struct topic_config_entry *entries, size_t count,
                           struct cluster_problem *problem);
bool tier_config_check_altered(const struct broker_shard *shard, const struct cluster_topic *topic,
                               const struct cluster_config_alteration *alterations, size_t count,
                               bool replace, struct cluster_problem *problem);

#endif
