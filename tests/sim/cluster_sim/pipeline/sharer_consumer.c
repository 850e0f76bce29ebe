/* SPDX-License-Identifier: Apache-2.0
 *
 * sharer_consumer.c -- a member that speaks the consumer protocol (KIP-848).  Like Kafka's client,
 * the member sends only changed fields, and all fields after an error.
 *
 * - epoch-back: the epoch of a member never falls.
 */
#include "cluster_sim/pipeline/sharer.h"

#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "wire/consumer_group_heartbeat.h"

#include <stdio.h>

#define EPOCH_LEAVE (-1)
#define EPOCH_LEAVE_FOR_A_WHILE (-2)
#define REFUSED_PAUSE_MS 300

static void describe(struct sharer *sharer, struct consumer_group_heartbeat_request *body)
{
    consumer_group_heartbeat_request_init(body);
    body->group_id = wire_string_from(PIPELINE_GROUP);
    body->member_id = wire_string_from(sharer->identity.id);
    body->member_epoch = sharer->identity.epoch;
    body->instance_id = wire_string_from(sharer->identity.instance);
}

static void join_again(struct sharer *sharer)
{
    sharer_drop_out(sharer);
    sharer->identity.epoch = 0;
    sharer->assigned = 0;
    sharer->tells_all = true;
    actor_next(&sharer->actor, sharer_consumer_beat, 0);
}

static void refused(struct sharer *sharer, int16_t error)
{
    struct actor *actor = &sharer->actor;
    bool is_static = sharer->identity.instance != NULL;
    actor_trace(actor, "heartbeat in epoch %d: %s", sharer->identity.epoch,
                wire_error_name((enum wire_error)error));
    sharer->is_steady = false;
    if (actor_error_is_temporary(error)) {
        actor_retry(actor);
    } else if (error == WIRE_ERROR_FENCED_MEMBER_EPOCH || error == WIRE_ERROR_UNKNOWN_MEMBER_ID ||
               (error == WIRE_ERROR_GROUP_ID_NOT_FOUND && sharer->identity.epoch > 0)) {
        join_again(sharer);
    } else if (is_static && (error == WIRE_ERROR_UNRELEASED_INSTANCE_ID ||
                             error == WIRE_ERROR_FENCED_INSTANCE_ID)) {
        actor_next(actor, sharer_begin_life, REFUSED_PAUSE_MS);
    } else if (error == WIRE_ERROR_UNSUPPORTED_VERSION &&
               actor->pipeline->sim->swarm.has[SWARM_LEVEL_1] && sharer->identity.epoch == 0) {
        sharer->is_classic = true;
        sharer->identity.id[0] = 0;
        sharer->identity.instance = NULL;
        actor_next(actor, sharer_classic_join, 0);
    } else {
        actor_reject(actor, error);
    }
}

static bool take_assignment(struct sharer *sharer,
                            const struct consumer_group_heartbeat_response_assignment *assignment)
{
    struct actor *actor = &sharer->actor;
    uint32_t before = sharer->assigned;
    sharer->assigned = 0;
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_response_topic_partitions *told =
            &assignment->topic_partitions[i];
        uint32_t topic = 0;
        while (topic < SHARER_TOPICS_MAX &&
               !uuid_equal(&told->topic_id, &actor_topic(actor, topic)->id)) {
            topic++;
        }
        for (int32_t j = 0; j < told->partitions_count; j++) {
            if (topic == SHARER_TOPICS_MAX ||
                (uint32_t)told->partitions[j] >= actor->plan->partitions) {
                return false;
            }
            sharer->assigned |= sharer_bit(topic, (uint32_t)told->partitions[j]);
        }
    }
    if (sharer->assigned != before) {
        actor->pipeline->assignments++;
        sharer->revoke_ms =
            actor_now_ms(actor) +
            (actor_whim(actor, 25) ? actor_draw(actor, actor->plan->session_ms * 5 / 4) : 0);
    }
    sharer_own(sharer, sharer->owned | sharer->assigned);
    return true;
}

static bool beaten(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct sharer *sharer = sharer_of(actor);
    struct consumer_group_heartbeat_response response;
    if (!consumer_group_heartbeat_response_decode(&response, version, body)) {
        return false;
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        refused(sharer, response.error_code);
        return true;
    }
    if (response.member_epoch < sharer->identity.epoch) {
        sim_world_fail(client_world(actor->client), "epoch-back: %s gets epoch %d after %d",
                       actor->name, response.member_epoch, sharer->identity.epoch);
    }
    if (response.member_id.length > 0) {
        sharer_copy_id(sharer->identity.id, response.member_id);
    }
    sharer->identity.epoch = response.member_epoch;
    sharer->tells_all = false;
    if (response.assignment_present && !take_assignment(sharer, &response.assignment)) {
        return false;
    }
    sharer->is_steady = sharer->reported == sharer->assigned;
    sharer_go_on(sharer);
    return true;
}

static void subscribe(struct sharer *sharer, struct consumer_group_heartbeat_request *body,
                      struct wire_string *names)
{
    for (uint32_t i = 0; i < sharer->topic_count; i++) {
        names[i] = wire_string_from(actor_topic(&sharer->actor, i)->name);
    }
    body->rebalance_timeout_ms = (int32_t)sharer->actor.plan->session_ms;
    body->server_assignor = wire_string_from(sharer->assignor);
    body->subscribed_topic_names = names;
    body->subscribed_topic_names_count = sharer->uses_regex ? 0 : (int32_t)sharer->topic_count;
    if (sharer->uses_regex) {
        body->subscribed_topic_regex =
            wire_string_from(sharer->topic_count == 1 ? "in.*" : "(in|out)put");
    }
}

void sharer_consumer_beat(struct actor *actor)
{
    struct sharer *sharer = sharer_of(actor);
    struct consumer_group_heartbeat_request_topic_partitions topics[SHARER_TOPICS_MAX];
    int32_t partitions[SHARER_TOPICS_MAX][PIPELINE_PARTITIONS_MAX];
    struct wire_string names[SHARER_TOPICS_MAX];
    struct consumer_group_heartbeat_request body;
    struct wire_writer writer;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker == 0) {
        return;
    }
    if (actor_now_ms(actor) >= sharer->revoke_ms) {
        sharer_own(sharer, sharer->assigned);
    }
    if (actor_whim(actor, 2)) {
        sharer->topic_count = 1 + actor_draw(actor, SHARER_TOPICS_MAX);
        sharer->tells_all = true;
    }
    /* A late heartbeat may have fetched an assignment or changed the subscription. */
    sharer->tells_all |= sharer->disowned != 0;
    describe(sharer, &body);
    if (sharer->tells_all) {
        subscribe(sharer, &body, names);
    }
    if (sharer->tells_all || sharer->owned != sharer->reported) {
        body.topic_partitions = topics;
        body.topic_partitions_count = 0;
        for (uint32_t i = 0; i < SHARER_TOPICS_MAX; i++) {
            int32_t next = body.topic_partitions_count;
            topics[next].topic_id = actor_topic(actor, i)->id;
            topics[next].partitions = partitions[i];
            topics[next].partitions_count = sharer_list(sharer->owned, i, partitions[i]);
            body.topic_partitions_count += topics[next].partitions_count > 0;
        }
    }
    if (sharer->owned != sharer->reported || sharer->identity.epoch == 0) {
        actor_expose(actor, broker, 10);
    }
    sharer->reported = sharer->owned;
    sharer->tells_all = true; /* until an answer comes */
    consumer_group_heartbeat_request_encode(
        &body, actor_begin(actor, CLIENT_CONSUMER_GROUP_HEARTBEAT, &writer), &writer);
    actor_send(actor, broker, &writer, beaten);
}

void sharer_consumer_join(struct actor *actor)
{
    static const char *const assignors[] = {NULL, "uniform", "range"};
    struct sharer *sharer = sharer_of(actor);
    actor_speak(actor, CLIENT_CONSUMER_GROUP_HEARTBEAT, 0, CONSUMER_GROUP_HEARTBEAT_VERSION_MAX);
    sharer->uses_regex = false;
    if (client_version(actor->client, CLIENT_CONSUMER_GROUP_HEARTBEAT) > 0) {
        (void)snprintf(sharer->identity.id, SHARER_ID_SIZE, "member-%u-%u", sharer->number,
                       sharer->lives);
        sharer->uses_regex = actor_draw(actor, 2) == 0;
    }
    sharer->identity.instance = sharer->number % 2 == 1 ? actor->name : NULL;
    sharer->assignor = assignors[actor_draw(actor, sizeof assignors / sizeof assignors[0])];
    join_again(sharer);
}

void sharer_consumer_leave(struct actor *actor)
{
    struct sharer *sharer = sharer_of(actor);
    struct consumer_group_heartbeat_request body;
    struct wire_writer writer;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        describe(sharer, &body);
        body.member_epoch = sharer->identity.instance != NULL && actor_draw(actor, 4) != 0
                                ? EPOCH_LEAVE_FOR_A_WHILE
                                : EPOCH_LEAVE;
        consumer_group_heartbeat_request_encode(
            &body, actor_begin(actor, CLIENT_CONSUMER_GROUP_HEARTBEAT, &writer), &writer);
        actor_send(actor, broker, &writer, sharer_left);
    }
}
