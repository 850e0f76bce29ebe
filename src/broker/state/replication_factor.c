/* SPDX-License-Identifier: Apache-2.0
 *
 * replication_factor.c -- counts the brokers that can hold replicas (replication_factor.h).
 */
#include "broker/state/replication_factor.h"

#include "broker/state/broker_shard.h"

uint32_t replication_factor_possible(const struct broker_shard *shard, uint32_t wanted)
{
    uint32_t count = cluster_staying_broker_count(shard->metadata);
    for (size_t i = 0; i < shard->config->controller_count; i++) {
        count += !cluster_broker_has_joined(shard->metadata, shard->config->controllers[i].id);
    }
    count = count > 0 ? count : 1;
    return count < wanted ? count : wanted;
}

uint32_t replication_factor_default(const struct broker_shard *shard)
{
    uint32_t configured = shard->config->default_replication_factor;
    return configured > 0 ? configured
                          : replication_factor_possible(shard, REPLICATION_FACTOR_SAFE);
}
