/* SPDX-License-Identifier: Apache-2.0
 *
 * check_configs.c -- compares the configs of topics with the acknowledged changes, when the cluster
 * is at rest.
 *
 * - promised-config: every broker has the value of the last acknowledged change, unless a later
 *   request could overtake that one.
 */
#include "cluster_sim/check.h"

#include "base/assert.h"
#include "broker/broker.h"
#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"

#include <string.h>

struct copy {
    struct cluster_sim *sim;
    uint32_t host;
    const struct cluster_topic *topic;
};

static void told(void *context, const char *name, const char *value)
{
    const struct copy *copy = context;
    const char *held = topic_config_override(&copy->topic->config, name);
    bool is_kept = value == NULL ? held == NULL : held != NULL && strcmp(held, value) == 0;
    if (!is_kept) {
        sim_world_fail(copy->sim->world,
                       "promised-config: broker %u: %s of %s is %s, and was promised to be %s",
                       copy->host, name, copy->topic->name, held == NULL ? "unset" : held,
                       value == NULL ? "unset" : value);
    }
}

static void check_copy(struct cluster_sim *sim, uint32_t host,
                       const struct cluster_metadata *metadata)
{
    for (uint32_t i = 0; i < sim->history.topic_count; i++) {
        const struct history_topic *known = &sim->history.topics[i];
        struct copy copy = {sim, host, NULL};
        if (known->state == HISTORY_TOPIC_LIVE) {
            copy.topic = cluster_topic_find_id(metadata, &known->id);
        }
        if (copy.topic != NULL) {
            sim_curator_promises(sim->curator, i, told, &copy);
        }
    }
}

void check_configs_at_rest(struct cluster_sim *sim)
{
    for (uint32_t host = 1; sim->curator != NULL && host <= sim->swarm.brokers; host++) {
        struct broker *broker = sim_host_broker(sim->hosts[host]);
        for (uint32_t i = 0; broker != NULL && i < broker_shard_count(broker); i++) {
            check_copy(sim, host, broker_shard_at(broker, i)->metadata);
        }
    }
}
