/* SPDX-License-Identifier: Apache-2.0
 *
 * live_brokers.c -- see live_brokers.h.
 */
#include "broker/peer/live_brokers.h"

#include "base/time_units.h"
#include "broker/peer/peer_link.h"
#include "broker/peer/peer_presence.h"
#include "broker/state/broker_process.h"
#include "broker/state/broker_shard.h"

bool broker_is_live(const struct broker_shard *shard, uint32_t broker_id)
{
    if (cluster_broker_find(shard->metadata, broker_id) == NULL) {
        return false;
    }
    if (broker_id == shard->broker_id) {
        return true;
    }
    if (peer_link_is_attached(shard->links, broker_id)) {
        return peer_link_responds(shard->links, broker_id);
    }
    return shard->presence != NULL &&
           peer_presence_is_live(shard->presence, broker_id, io_now_ns(shard->loop));
}

bool broker_is_running(const struct broker_shard *shard, uint32_t broker_id)
{
    if (broker_is_live(shard, broker_id)) {
        return true;
    }
    const struct peer_status *status = peer_link_status_of_shard_0(shard->links, broker_id);
    return status != NULL && status->is_reached_by_others;
}

bool broker_may_be_running(const struct broker_shard *shard, uint32_t broker_id)
{
    const struct peer_status *status = peer_link_status_of_shard_0(shard->links, broker_id);
    return atomic_load(&shard->broker->lacks_controller) && status != NULL &&
           (!status->is_gone || shard->broker->fitness == FITNESS_CUT_OFF);
}

bool broker_is_isolated(const struct broker_shard *shard)
{
    if (!atomic_load(&shard->broker->lacks_controller)) {
        return false;
    }
    uint32_t reached = 0;
    uint32_t silent = 0;
    size_t position = 0;
    const struct cluster_broker *broker = NULL;
    while ((broker = cluster_broker_next(shard->metadata, &position)) != NULL) {
        bool is_live = broker_is_live(shard, broker->id);
        reached += is_live;
        silent += !is_live && broker_may_be_running(shard, broker->id);
    }
    return silent > 0 && silent >= reached;
}

bool broker_is_long_down(const struct broker_shard *shard, uint32_t broker_id)
{
    const struct peer_status *status = peer_link_status(shard->links, broker_id);
    return status != NULL && !broker_is_running(shard, broker_id) &&
           io_now_ns(shard->loop) - status->running_ns >= shard->config->dead_broker_ms * NS_PER_MS;
}

enum fitness broker_own_fitness(const struct broker_shard *shard)
{
    const struct broker *broker = shard->broker;
    return broker->is_stopping                 ? FITNESS_STOPPING
           : broker->shards_with_hung_disk > 0 ? FITNESS_DISK_HANGS
           : shard->is_short_of_space          ? FITNESS_DISK_FULL
                                               : broker->fitness;
}

enum fitness broker_reported_fitness(const struct broker_shard *shard, uint32_t broker_id)
{
    if (broker_id == shard->broker_id) {
        return broker_own_fitness(shard);
    }
    const struct peer_status *status = peer_link_status(shard->links, broker_id);
    if (status == NULL || !status->is_attached || io_now_ns(shard->loop) >= status->overdue_ns) {
        /* A stopping broker may close the link before its own connections to this one. */
        bool is_stopping = status != NULL && status->fitness == FITNESS_STOPPING;
        return !broker_is_live(shard, broker_id) ? FITNESS_DOWN
               : is_stopping                     ? FITNESS_STOPPING
                                                 : FITNESS_STARTING;
    }
    return status->disk_answers ? status->fitness : FITNESS_DISK_HANGS;
}

enum fitness broker_fitness(const struct broker_shard *shard, uint32_t broker_id)
{
    const struct cluster_broker *broker = cluster_broker_find(shard->metadata, broker_id);
    enum fitness marked = broker == NULL                        ? FITNESS_STARTING
                          : broker->is_leaving                  ? FITNESS_LEAVING
                          : broker->drain != CLUSTER_DRAIN_NONE ? FITNESS_DRAINED
                                                                : FITNESS_FIT;
    return fitness_worse(marked, broker_reported_fitness(shard, broker_id));
}
