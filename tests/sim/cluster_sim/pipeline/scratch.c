/* SPDX-License-Identifier: Apache-2.0
 *
 * scratch.c -- see scratch.h.
 */
#include "cluster_sim/pipeline/scratch.h"

#include "broker/broker.h"
#include "broker/partition/partition_state.h"
#include "cluster_sim/cluster_sim.h"
#include "producer/table.h"

#include <string.h>

static void check_shard(struct cluster_sim *sim, const struct broker_shard *shard,
                        int64_t producer_id)
{
    const struct partition *partition;
    size_t position = 0;
    while ((partition = map_next(&shard->partitions, &position)) != NULL) {
        const struct producer_state *state =
            producer_newest_state(partition->producers, producer_id);
        if (strcmp(partition->spec.topic, SCRATCH_TOPIC) == 0 && state != NULL &&
            producer_is_open(state) && state->transaction_offset < producer_newest_offset(state)) {
            sim_world_fail(sim->world, "marker-missing: %s-%u has no marker behind offset %ld",
                           SCRATCH_TOPIC, partition->spec.partition,
                           (long)state->transaction_offset);
        }
    }
}

void scratch_check(struct cluster_sim *sim, int64_t producer_id)
{
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            check_shard(sim, broker_shard_at(broker, i), producer_id);
        }
    }
}
