/* SPDX-License-Identifier: Apache-2.0
 *
 * replication_factor.c -- counts the brokers that can hold replicas (replication_factor.h).
 */
#include "broker/state/replication_factor.h"

#include "broker/state/broker_process.h"
#include "broker/state/broker_shard.h"

/* The list of founders is stored before the controller group starts, and never changes after. */
static bool is_founder(const struct broker_shard *shard, uint32_t broker_id)
{
    const struct data_directory *directory = &shard->broker->directory;
    for (uint32_t i = 0; shard->metadata_is_loaded && i < directory->founder_count; i++) {
        if (directory->founders[i].broker_id == broker_id) {
            return true;
        }
    }
    return !shard->metadata_is_loaded;
}

uint32_t replication_factor_possible(const struct broker_shard *shard, uint32_t wanted)
{
    uint32_t count = cluster_staying_broker_count(shard->metadata);
    for (size_t i = 0; i < shard->config->controller_count; i++) {
        uint32_t id = shard->config->controllers[i].id;
        count += !cluster_broker_has_joined(shard->metadata, id) && is_founder(shard, id);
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
