/* SPDX-License-Identifier: Apache-2.0
 *
 * racks.c -- see racks.h.
 */
#include "cluster/racks.h"

#include "cluster/metadata.h"

#include <string.h>

uint32_t cluster_count_in_rack(const struct cluster_metadata *metadata, const uint32_t *broker_ids,
                               uint32_t count, uint32_t broker_id)
{
    const struct cluster_broker *broker = cluster_broker_find(metadata, broker_id);
    uint32_t found = 0;
    for (uint32_t i = 0; broker != NULL && i < count; i++) {
        const struct cluster_broker *other = cluster_broker_find(metadata, broker_ids[i]);
        found += other != NULL && strcmp(other->rack, broker->rack) == 0;
    }
    return found;
}

const char *cluster_vital_rack(const struct cluster_metadata *metadata, const uint32_t *voters,
                               uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (2 * cluster_count_in_rack(metadata, voters, count, voters[i]) >= count) {
            return cluster_broker_find(metadata, voters[i])->rack;
        }
    }
    return NULL;
}

bool cluster_racks_can_spread(const struct cluster_metadata *metadata, uint32_t voter_count)
{
    uint32_t chosen[CLUSTER_REPLICAS_MAX];
    uint32_t count = 0;
    for (size_t i = 0; i < metadata->broker_count; i++) {
        const struct cluster_broker *broker = &metadata->brokers[i];
        if (broker->is_leaving) {
            continue;
        }
        if (broker->rack[0] == '\0') {
            return false;
        }
        if (count < voter_count && count < CLUSTER_REPLICAS_MAX &&
            2 * (cluster_count_in_rack(metadata, chosen, count, broker->id) + 1) < voter_count) {
            chosen[count++] = broker->id;
        }
    }
    return count == voter_count;
}
