/* SPDX-License-Identifier: Apache-2.0
 *
 * founder.c -- see founder.h.
 */
#include "cluster_sim/pipeline/founder.h"

#include "cluster/cluster.h"
#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/crossing.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "cluster_sim/pipeline/scratch.h"
#include "cluster_sim/pipeline/topic_calls.h"
#include "cluster_sim/rest.h"
#include "wire/create_topics.h"
#include "wire/delete_topics.h"
#include "wire/incremental_alter_configs.h"

#include <stdio.h>
#include <string.h>

#define CONFIGS 5
#define CONFIG_VALUE_SIZE 16
#define RESOURCE_TOPIC 2
#define PAUSE_MS 200
#define DELETE_PERCENT 4 /* after each pause */

static const char *const config_names[CONFIGS] = {"segment.bytes", "delete.retention.ms",
                                                  "retention.bytes", "cleanup.policy",
                                                  "min.cleanable.dirty.ratio"};

static struct founder *founder_of(struct actor *actor)
{
    return container_of(actor, struct founder, actor);
}

static void write_configs(const struct founder *founder, char values[CONFIGS][CONFIG_VALUE_SIZE])
{
    const struct pipeline_plan *plan = founder->actor.plan;
    bool trims = founder->topic == PIPELINE_OUTPUT && plan->trims_output;
    (void)snprintf(values[0], CONFIG_VALUE_SIZE, "%u", plan->segment_bytes);
    (void)snprintf(values[1], CONFIG_VALUE_SIZE, "%u", plan->marker_ms);
    (void)snprintf(values[2], CONFIG_VALUE_SIZE, "%d", trims ? (int)plan->segment_bytes : -1);
    (void)snprintf(values[3], CONFIG_VALUE_SIZE, "%s",
                   founder->topic >= PIPELINE_TABLE && founder->topic != PIPELINE_SCRATCH
                       ? "compact"
                       : "delete");
    (void)snprintf(values[4], CONFIG_VALUE_SIZE, "0.1");
}

static void create(struct founder *founder)
{
    struct actor *actor = &founder->actor;
    char values[CONFIGS][CONFIG_VALUE_SIZE];
    struct create_topics_request_creatable_topic_config configs[CONFIGS + 2 + CROSSING_CONFIGS_MAX];
    int32_t count = CONFIGS;
    write_configs(founder, values);
    for (uint32_t i = 0; i < CONFIGS; i++) {
        configs[i].name = wire_string_from(config_names[i]);
        configs[i].value = wire_string_from(values[i]);
    }
    if (pipeline_delays(actor->plan, founder->topic)) {
        configs[count++] = (struct create_topics_request_creatable_topic_config){
            wire_string_from("delay.target"), wire_string_from(QUEUE_JOBS_TOPIC)};
        configs[count++] = (struct create_topics_request_creatable_topic_config){
            wire_string_from("delay.ms"), wire_string_from("700")};
    }
    if (founder->topic < PIPELINE_TOPICS) {
        count +=
            crossing_topic_configs(&actor->pipeline->sim->swarm,
                                   pipeline_tiers(actor->plan, founder->topic), configs + count);
    }
    topic_create(actor, founder->topic, configs, count);
}

static bool altered(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct incremental_alter_configs_response response;
    if (!incremental_alter_configs_response_decode(&response, version, body) ||
        response.responses_count != 1) {
        return false;
    }
    int16_t error = response.responses[0].error_code;
    if (error == WIRE_ERROR_NONE) {
        founder_of(actor)->topic++;
    } else if (error != WIRE_ERROR_NOT_CONTROLLER && !actor_error_is_temporary(error)) {
        actor_reject(actor, error);
    }
    actor_retry(actor);
    return true;
}

static void alter(struct founder *founder)
{
    struct actor *actor = &founder->actor;
    char values[CONFIGS][CONFIG_VALUE_SIZE];
    struct incremental_alter_configs_request_alterable_config configs[CONFIGS] = {0};
    struct incremental_alter_configs_request_alter_configs_resource resource = {
        .resource_type = RESOURCE_TOPIC,
        .resource_name = wire_string_from(actor_topic(actor, founder->topic)->name),
        .configs = configs,
        .configs_count = CONFIGS,
    };
    struct incremental_alter_configs_request body = {.resources = &resource, .resources_count = 1};
    struct wire_writer writer;
    write_configs(founder, values);
    for (uint32_t i = 0; i < CONFIGS; i++) {
        configs[i].name = wire_string_from(config_names[i]);
        configs[i].value = wire_string_from(values[i]);
    }
    incremental_alter_configs_request_encode(
        &body, actor_begin(actor, CLIENT_ALTER_CONFIGS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, altered);
}

static bool deleted(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct delete_topics_response response;
    actor_retry(actor);
    return delete_topics_response_decode(&response, version, body);
}

static void delete_scratch(struct founder *founder)
{
    struct actor *actor = &founder->actor;
    struct delete_topics_request_delete_topic_state topic = {
        .name = wire_string_from(actor_topic(actor, PIPELINE_SCRATCH)->name)};
    struct delete_topics_request body = {.topics = &topic,
                                         .topics_count = 1,
                                         .topic_names = &topic.name,
                                         .topic_names_count = 1,
                                         .timeout_ms = ACTOR_REQUEST_MS / 2};
    struct wire_writer writer;
    actor_trace(actor, "deletes %s", SCRATCH_TOPIC);
    delete_topics_request_encode(&body, actor_begin(actor, CLIENT_DELETE_TOPICS, &writer), &writer);
    actor_send(actor, client_any_broker(actor->client), &writer, deleted);
}

/* Never ends, because a late deletion may take the topic from a worker that still needs it. */
static void churn(struct actor *actor)
{
    struct founder *founder = founder_of(actor);
    const struct cluster_topic *made = topic_look_for(actor, PIPELINE_SCRATCH);
    if (made == NULL && rest_metadata(actor->pipeline->sim) != NULL) {
        create(founder);
    } else if (made != NULL && actor_whim(actor, founder->is_urged ? 100 : DELETE_PERCENT)) {
        founder->is_urged = false;
        delete_scratch(founder);
    } else {
        actor_next(actor, churn, PAUSE_MS);
    }
}

static void found_next(struct actor *actor)
{
    struct founder *founder = founder_of(actor);
    bool churns = actor->pipeline->sim->swarm.has[SWARM_TXN_CHURN];
    if ((founder->topic == PIPELINE_SCRATCH && !churns) || actor->pipeline->is_quiet) {
        return;
    }
    if (founder->topic == PIPELINE_SCRATCH) {
        actor_next(actor, churn, 0);
        return;
    }
    const struct cluster_topic *made = topic_look_for(actor, founder->topic);
    bool is_internal = founder->topic >= PIPELINE_TOPICS;
    for (uint32_t i = 0; made != NULL && !is_internal && i < made->partition_count; i++) {
        founder->group_ids[founder->topic][i] = made->partitions[i].raft_group_id;
    }
    if (made == NULL && !is_internal) {
        create(founder);
    } else if (made == NULL) {
        actor_next(actor, found_next, PAUSE_MS);
    } else if (is_internal && actor->plan->compacts_internal_topics) {
        alter(founder);
    } else {
        founder->topic++;
        actor_next(actor, found_next, 0);
    }
}

void founder_start(struct founder *founder, struct pipeline *pipeline)
{
    static const char *const names[PIPELINE_TOPICS] = {"input", "output", "table"};
    actor_start(&founder->actor, pipeline, "founder", 0, found_next);
    const struct pipeline_plan *plan = founder->actor.plan;
    for (uint32_t i = 0; i < PIPELINE_TOPICS; i++) {
        (void)history_topic_add(&pipeline->history, names[i], plan->partitions, TOPIC_REPLICAS);
    }
    (void)history_topic_add(&pipeline->history, "__consumer_offsets", 1, TOPIC_REPLICAS);
    (void)history_topic_add(&pipeline->history, "__transaction_state", plan->coordinators,
                            TOPIC_REPLICAS);
    if (pipeline->sim->swarm.has[SWARM_TXN_CHURN]) {
        (void)history_topic_add(&pipeline->history, SCRATCH_TOPIC, plan->partitions,
                                TOPIC_REPLICAS);
    }
}
