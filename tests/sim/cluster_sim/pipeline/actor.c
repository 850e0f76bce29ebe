/* SPDX-License-Identifier: Apache-2.0
 *
 * actor.c -- see actor.h.
 *
 * - protocol: every answer can be decoded and has an error code that belongs to the request.
 */
#include "cluster_sim/pipeline/actor.h"

#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "wire/find_coordinator.h"

#include <stdio.h>

#define MS 1000000ull
#define RETRY_MS_MAX 200

static void due(struct io_timer *timer)
{
    struct actor *actor = container_of(timer, struct actor, timer);
    actor->step(actor);
}

void actor_start(struct actor *actor, struct pipeline *pipeline, const char *kind, uint32_t number,
                 actor_step first)
{
    actor->pipeline = pipeline;
    actor->plan = &pipeline->sim->swarm.pipeline;
    actor->client = cluster_sim_add_client(pipeline->sim, &pipeline->history);
    actor->request_ms = ACTOR_REQUEST_MS;
    (void)snprintf(actor->name, sizeof actor->name, "%s-%u", kind, number);
    client_be_wary(actor->client);
    actor_speak(actor, CLIENT_FIND_COORDINATOR, 1, FIND_COORDINATOR_VERSION_MAX);
    io_timer_init(&actor->timer, due);
    actor_next(actor, first, 0);
}

void actor_stop(struct actor *actor)
{
    if (actor->client != NULL) {
        io_timer_stop(client_loop(actor->client), &actor->timer);
    }
}

void actor_next(struct actor *actor, actor_step step, uint32_t delay_ms)
{
    struct io_loop *loop = client_loop(actor->client);
    actor->step = step;
    io_timer_start(loop, &actor->timer, io_now_ns(loop) + delay_ms * MS);
}

void actor_retry(struct actor *actor)
{
    actor->coordinators[actor->sought] = 0;
    actor_next(actor, actor->step, 1 + actor_draw(actor, RETRY_MS_MAX));
}

bool actor_error_is_temporary(int16_t error)
{
    switch (error) {
    case WIRE_ERROR_CONCURRENT_TRANSACTIONS:
    case WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS:
    case WIRE_ERROR_COORDINATOR_NOT_AVAILABLE:
    case WIRE_ERROR_KAFKA_STORAGE_ERROR:
    case WIRE_ERROR_LEADER_NOT_AVAILABLE:
    case WIRE_ERROR_NOT_COORDINATOR:
    case WIRE_ERROR_NOT_ENOUGH_REPLICAS:
    case WIRE_ERROR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case WIRE_ERROR_NOT_LEADER_OR_FOLLOWER:
    case WIRE_ERROR_OFFSET_NOT_AVAILABLE:
    case WIRE_ERROR_OPERATION_NOT_ATTEMPTED:
    case WIRE_ERROR_REQUEST_TIMED_OUT:
    case WIRE_ERROR_UNKNOWN_TOPIC_ID:
    case WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION:
    case WIRE_ERROR_UNSTABLE_OFFSET_COMMIT:
        return true;
    default:
        return false;
    }
}

void actor_reject(struct actor *actor, int16_t error)
{
    sim_world_fail(client_world(actor->client), "protocol: %s of %s is answered with %s",
                   client_api_name(actor->api), actor->name,
                   wire_error_name((enum wire_error)error));
}

/* ---- Requests ---- */

static void done(void *context, enum client_result result, struct wire_cursor *body)
{
    struct actor *actor = context;
    if (result == CLIENT_LOST && actor->lost != NULL) {
        actor->lost(actor);
    }
    if (result != CLIENT_ANSWERED) {
        client_refresh(actor->client);
        actor_retry(actor);
    } else if (!actor->answer(actor, client_version(actor->client, actor->api), body)) {
        sim_world_fail(client_world(actor->client),
                       "protocol: the answer to %s of %s makes no sense",
                       client_api_name(actor->api), actor->name);
    }
}

int16_t actor_begin(struct actor *actor, enum client_api api, struct wire_writer *writer)
{
    actor->api = api;
    client_begin(actor->client, api, writer);
    return client_version(actor->client, api);
}

void actor_send(struct actor *actor, uint32_t broker, struct wire_writer *writer,
                actor_answer answer)
{
    actor->answer = answer;
    client_send(actor->client, broker, actor->api, writer, actor->request_ms, done, actor);
}

void actor_expose(struct actor *actor, uint32_t broker, uint32_t percent)
{
    struct cluster_sim *sim = actor->pipeline->sim;
    if (sim->swarm.has[SWARM_AMBUSH] && actor_whim(actor, percent)) {
        atlas_ambush(sim->atlas, broker);
    }
}

void actor_speak(struct actor *actor, enum client_api api, int16_t min, int16_t max)
{
    client_speak(actor->client, api,
                 (int16_t)(min + (int16_t)actor_draw(actor, (uint32_t)(max - min + 1))));
}

/* ---- Brokers ---- */

static bool found(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct find_coordinator_response response;
    if (!find_coordinator_response_decode(&response, version, body)) {
        return false;
    }
    if (response.coordinators_count == 1) {
        response.error_code = response.coordinators[0].error_code;
        response.node_id = response.coordinators[0].node_id;
    }
    if (response.error_code == WIRE_ERROR_NONE) {
        actor->coordinators[actor->sought] = (uint32_t)response.node_id;
        actor_next(actor, actor->step, 0);
    } else if (actor_error_is_temporary(response.error_code)) {
        actor_retry(actor);
    } else {
        actor_reject(actor, response.error_code);
    }
    return true;
}

uint32_t actor_coordinator(struct actor *actor, enum actor_coordinator kind, const char *key)
{
    actor->sought = kind;
    if (actor->coordinators[kind] == 0) {
        struct find_coordinator_request body;
        struct wire_writer writer;
        find_coordinator_request_init(&body);
        body.key = wire_string_from(key);
        body.key_type = (int8_t)kind;
        body.coordinator_keys = &body.key;
        body.coordinator_keys_count = 1;
        find_coordinator_request_encode(&body, actor_begin(actor, CLIENT_FIND_COORDINATOR, &writer),
                                        &writer);
        actor_send(actor, client_any_broker(actor->client), &writer, found);
    }
    return actor->coordinators[kind];
}

uint32_t actor_leader(struct actor *actor, uint32_t topic, uint32_t partition)
{
    uint32_t leader = client_leader(actor->client, topic, partition);
    if (leader == 0) {
        client_refresh(actor->client);
        actor_next(actor, actor->step, RETRY_MS_MAX / 2);
    }
    return leader;
}

/* ---- The world ---- */

uint32_t actor_draw(struct actor *actor, uint32_t bound)
{
    return (uint32_t)prng_below(client_prng(actor->client), bound);
}

bool actor_whim(struct actor *actor, uint32_t percent)
{
    return !actor->pipeline->is_quiet && actor_draw(actor, 100) < percent;
}

uint64_t actor_now_ms(const struct actor *actor)
{
    return sim_world_now_ns(client_world(actor->client)) / MS;
}

struct history_topic *actor_topic(const struct actor *actor, uint32_t topic)
{
    return &actor->pipeline->history.topics[topic];
}
