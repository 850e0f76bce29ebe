/* SPDX-License-Identifier: Apache-2.0
 *
 * subscriber_consumer.c -- a member that speaks the consumer protocol (KIP-848).  Like Kafka's
 * client, the member sends only changed fields, and all fields after an error.
 *
 * - epoch-back: the epoch of a member never falls.
 */
#include "cluster_sim/pipeline/subscriber.h"

#include "cluster_sim/cluster_sim.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "wire/consumer_group_heartbeat.h"

#include <stdio.h>

#define EPOCH_LEAVE (-1)
#define EPOCH_LEAVE_FOR_A_WHILE (-2)
#define REFUSED_PAUSE_MS 300

static void describe(struct subscriber *subscriber, struct consumer_group_heartbeat_request *body)
{
    consumer_group_heartbeat_request_init(body);
    body->group_id = wire_string_from(PIPELINE_GROUP);
    body->member_id = wire_string_from(subscriber->identity.id);
    body->member_epoch = subscriber->identity.epoch;
    body->instance_id = wire_string_from(subscriber->identity.instance);
}

static void join_again(struct subscriber *subscriber)
{
    subscriber_drop_out(subscriber);
    subscriber->identity.epoch = 0;
    subscriber->assigned = 0;
    subscriber->tells_all = true;
    actor_next(&subscriber->actor, subscriber_consumer_beat, 0);
}

static void refused(struct subscriber *subscriber, int16_t error)
{
    struct actor *actor = &subscriber->actor;
    bool is_static = subscriber->identity.instance != NULL;
    actor_trace(actor, "heartbeat in epoch %d: %s", subscriber->identity.epoch,
                wire_error_name((enum wire_error)error));
    subscriber->is_steady = false;
    if (actor_error_is_temporary(error)) {
        actor_retry(actor);
    } else if (error == WIRE_ERROR_FENCED_MEMBER_EPOCH || error == WIRE_ERROR_UNKNOWN_MEMBER_ID ||
               (error == WIRE_ERROR_GROUP_ID_NOT_FOUND && subscriber->identity.epoch > 0)) {
        join_again(subscriber);
    } else if (is_static && (error == WIRE_ERROR_UNRELEASED_INSTANCE_ID ||
                             error == WIRE_ERROR_FENCED_INSTANCE_ID)) {
        actor_next(actor, subscriber_begin_life, REFUSED_PAUSE_MS);
    } else {
        actor_reject(actor, error);
    }
}

static bool take_assignment(struct subscriber *subscriber,
                            const struct consumer_group_heartbeat_response_assignment *assignment)
{
    struct actor *actor = &subscriber->actor;
    uint32_t before = subscriber->assigned;
    subscriber->assigned = 0;
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_response_topic_partitions *told =
            &assignment->topic_partitions[i];
        uint32_t topic = 0;
        while (topic < SUBSCRIBER_TOPICS_MAX &&
               !uuid_equal(&told->topic_id, &actor_topic(actor, topic)->id)) {
            topic++;
        }
        for (int32_t j = 0; j < told->partitions_count; j++) {
            if (topic == SUBSCRIBER_TOPICS_MAX ||
                (uint32_t)told->partitions[j] >= actor->plan->partitions) {
                return false;
            }
            subscriber->assigned |= subscriber_bit(topic, (uint32_t)told->partitions[j]);
        }
    }
    if (subscriber->assigned != before) {
        actor->pipeline->assignments++;
        subscriber->revoke_ms =
            actor_now_ms(actor) +
            (actor_whim(actor, 25) ? actor_draw(actor, actor->plan->session_ms * 5 / 4) : 0);
    }
    subscriber_own(subscriber, subscriber->owned | subscriber->assigned);
    return true;
}

static bool beaten(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct consumer_group_heartbeat_response response;
    if (!consumer_group_heartbeat_response_decode(&response, version, body)) {
        return false;
    }
    if (response.error_code != WIRE_ERROR_NONE) {
        refused(subscriber, response.error_code);
        return true;
    }
    if (response.member_epoch < subscriber->identity.epoch) {
        sim_world_fail(client_world(actor->client), "epoch-back: %s gets epoch %d after %d",
                       actor->name, response.member_epoch, subscriber->identity.epoch);
    }
    if (response.member_id.length > 0) {
        subscriber_copy_id(subscriber->identity.id, response.member_id);
    }
    subscriber->identity.epoch = response.member_epoch;
    subscriber->tells_all = false;
    if (response.assignment_present && !take_assignment(subscriber, &response.assignment)) {
        return false;
    }
    subscriber->is_steady = subscriber->reported == subscriber->assigned;
    subscriber_go_on(subscriber);
    return true;
}

static void subscribe(struct subscriber *subscriber, struct consumer_group_heartbeat_request *body,
                      struct wire_string *names)
{
    for (uint32_t i = 0; i < subscriber->topic_count; i++) {
        names[i] = wire_string_from(actor_topic(&subscriber->actor, i)->name);
    }
    body->rebalance_timeout_ms = (int32_t)subscriber->actor.plan->session_ms;
    body->server_assignor = wire_string_from(subscriber->assignor);
    body->subscribed_topic_names = names;
    body->subscribed_topic_names_count =
        subscriber->uses_regex ? 0 : (int32_t)subscriber->topic_count;
    if (subscriber->uses_regex) {
        body->subscribed_topic_regex =
            wire_string_from(subscriber->topic_count == 1 ? "in.*" : "(in|out)put");
    }
}

void subscriber_consumer_beat(struct actor *actor)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct consumer_group_heartbeat_request_topic_partitions topics[SUBSCRIBER_TOPICS_MAX];
    int32_t partitions[SUBSCRIBER_TOPICS_MAX][PIPELINE_PARTITIONS_MAX];
    struct wire_string names[SUBSCRIBER_TOPICS_MAX];
    struct consumer_group_heartbeat_request body;
    struct wire_writer writer;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker == 0) {
        return;
    }
    if (actor_now_ms(actor) >= subscriber->revoke_ms) {
        subscriber_own(subscriber, subscriber->assigned);
    }
    if (actor_whim(actor, 2)) {
        subscriber->topic_count = 1 + actor_draw(actor, SUBSCRIBER_TOPICS_MAX);
        subscriber->tells_all = true;
    }
    /* A late heartbeat may have fetched an assignment or changed the subscription. */
    subscriber->tells_all |= subscriber->disowned != 0;
    describe(subscriber, &body);
    if (subscriber->tells_all) {
        subscribe(subscriber, &body, names);
    }
    if (subscriber->tells_all || subscriber->owned != subscriber->reported) {
        body.topic_partitions = topics;
        body.topic_partitions_count = 0;
        for (uint32_t i = 0; i < SUBSCRIBER_TOPICS_MAX; i++) {
            int32_t next = body.topic_partitions_count;
            topics[next].topic_id = actor_topic(actor, i)->id;
            topics[next].partitions = partitions[i];
            topics[next].partitions_count = subscriber_list(subscriber->owned, i, partitions[i]);
            body.topic_partitions_count += topics[next].partitions_count > 0;
        }
    }
    if (subscriber->owned != subscriber->reported || subscriber->identity.epoch == 0) {
        actor_expose(actor, broker, 10);
    }
    subscriber->reported = subscriber->owned;
    subscriber->tells_all = true; /* until an answer comes */
    consumer_group_heartbeat_request_encode(
        &body, actor_begin(actor, CLIENT_CONSUMER_GROUP_HEARTBEAT, &writer), &writer);
    actor_send(actor, broker, &writer, beaten);
}

void subscriber_consumer_join(struct actor *actor)
{
    static const char *const assignors[] = {NULL, "uniform", "range"};
    struct subscriber *subscriber = subscriber_of(actor);
    actor_speak(actor, CLIENT_CONSUMER_GROUP_HEARTBEAT, 0, CONSUMER_GROUP_HEARTBEAT_VERSION_MAX);
    subscriber->uses_regex = false;
    if (client_version(actor->client, CLIENT_CONSUMER_GROUP_HEARTBEAT) > 0) {
        (void)snprintf(subscriber->identity.id, SUBSCRIBER_ID_SIZE, "member-%u-%u",
                       subscriber->number, subscriber->lives);
        subscriber->uses_regex = actor_draw(actor, 2) == 0;
    }
    subscriber->identity.instance = subscriber->number % 2 == 1 ? actor->name : NULL;
    subscriber->assignor = assignors[actor_draw(actor, sizeof assignors / sizeof assignors[0])];
    join_again(subscriber);
}

void subscriber_consumer_leave(struct actor *actor)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct consumer_group_heartbeat_request body;
    struct wire_writer writer;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        describe(subscriber, &body);
        body.member_epoch = subscriber->identity.instance != NULL && actor_draw(actor, 4) != 0
                                ? EPOCH_LEAVE_FOR_A_WHILE
                                : EPOCH_LEAVE;
        consumer_group_heartbeat_request_encode(
            &body, actor_begin(actor, CLIENT_CONSUMER_GROUP_HEARTBEAT, &writer), &writer);
        actor_send(actor, broker, &writer, subscriber_left);
    }
}
