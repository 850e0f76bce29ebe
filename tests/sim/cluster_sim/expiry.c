/* SPDX-License-Identifier: Apache-2.0
 *
 * expiry.c -- see expiry.h.
 */
#include "cluster_sim/expiry.h"

#include "base/array.h"
#include "broker/broker.h"
#include "broker/partition/partition_state.h"
#include "cluster_sim/cluster_sim.h"
#include "producer/table.h"

#include <string.h>

#define LONG_AGO_MS (-(int64_t)UINT32_MAX) /* before every producer_id_expiration_ms */

void expiry_free(struct expiry *expiry)
{
    memory_free(expiry->ids);
}

static void make_old(struct producer_table *table, int64_t id)
{
    struct producer *producer = map_get(&table->producers, (uint64_t)id);
    if (producer != NULL) {
        producer->heard_ms = LONG_AGO_MS;
    }
}

/* The sleepers write only to the topics of the history.  In a mirror topic the same id belongs to
 * a producer of the source, which is awake. */
static bool is_in_history(const struct history *history, const struct partition *partition)
{
    for (uint32_t i = 0; i < history->topic_count; i++) {
        if (strcmp(history->topics[i].name, partition->spec.topic) == 0) {
            return true;
        }
    }
    return false;
}

static void make_old_everywhere(struct cluster_sim *sim, int64_t id)
{
    sim_world_trace(sim->world, "producer %ld sleeps for a day", (long)id);
    for (uint32_t host = 1; host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            const struct partition *partition;
            size_t position = 0;
            while ((partition = map_next(&broker_shard_at(broker, i)->partitions, &position)) !=
                   NULL) {
                if (is_in_history(&sim->history, partition)) {
                    make_old(partition->producers, id);
                }
            }
        }
    }
}

void expiry_watch(struct expiry *expiry, struct cluster_sim *sim)
{
    for (uint32_t i = 0; i < sim->producer_count; i++) {
        int64_t id;
        while ((id = sim_producer_new_sleeper(sim->producers[i])) >= 0) {
            array_reserve(expiry->ids, expiry->capacity, expiry->count + 1);
            expiry->ids[expiry->count++] = id;
            make_old_everywhere(sim, id);
        }
    }
}

void expiry_remove_sleepers(const struct expiry *expiry, struct producer_table *copy)
{
    for (uint32_t i = 0; i < expiry->count; i++) {
        make_old(copy, expiry->ids[i]);
    }
    producer_expire(copy, 0, INT32_MAX, NULL, NULL);
}
