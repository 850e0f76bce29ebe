/* SPDX-License-Identifier: Apache-2.0
 *
 * subscriber.c -- the lives of a member, and the rules about the owners of partitions.
 *
 * - two-owners: no two members own a partition at the same time.  An expelled member does not know
 *   that it owns nothing.  So an overlap counts only when both members prove afterwards, by an
 *   acknowledged commit, that they still belong to the group.  The rule needs no clock.
 * - unowned: at rest each subscribed partition has exactly one owner.
 */
#include "cluster_sim/pipeline/subscriber.h"

#include "base/assert.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "wire/offset_commit.h"

#include <stdio.h>

#define BEAT_MS_MAX 400
#define ABSENCE_MS_MAX 3000
#define MEMBER_EPOCH_MIN_VERSION 9

int32_t subscriber_list(uint32_t set, uint32_t topic, int32_t partitions[PIPELINE_PARTITIONS_MAX])
{
    int32_t count = 0;
    for (uint32_t i = 0; i < PIPELINE_PARTITIONS_MAX; i++) {
        if ((set & subscriber_bit(topic, i)) != 0) {
            partitions[count++] = (int32_t)i;
        }
    }
    return count;
}

void subscriber_copy_id(char id[SUBSCRIBER_ID_SIZE], struct wire_string told)
{
    require(told.length > 0 && told.length < SUBSCRIBER_ID_SIZE);
    (void)snprintf(id, SUBSCRIBER_ID_SIZE, "%.*s", told.length, told.data);
}

/* ---- Owners ---- */

void subscriber_own(struct subscriber *subscriber, uint32_t partitions)
{
    struct actor *actor = &subscriber->actor;
    if (partitions == subscriber->owned) {
        return;
    }
    actor_trace(actor, "owns %02x in epoch %d", partitions, subscriber->identity.epoch);
    subscriber->owned = partitions;
    subscriber->identity.changes++;
    for (uint32_t i = 0; i < actor->plan->members; i++) {
        struct subscriber *other = &actor->pipeline->subscribers[i];
        uint32_t shared = partitions & other->owned & ~(subscriber->disowned | other->disowned);
        if (other != subscriber && shared != 0 && subscriber->overlaps[i] == 0) {
            subscriber->overlaps[i] = sim_world_steps(client_world(actor->client));
            other->overlaps[subscriber->number] = subscriber->overlaps[i];
        }
    }
}

void subscriber_drop_out(struct subscriber *subscriber)
{
    subscriber_own(subscriber, 0);
    subscriber->is_steady = false;
    for (uint32_t i = 0; i < PIPELINE_MEMBERS_MAX; i++) {
        subscriber->overlaps[i] = 0;
        subscriber->actor.pipeline->subscribers[i].overlaps[subscriber->number] = 0;
    }
}

void subscriber_forget_unproven(struct subscriber *subscriber)
{
    for (uint32_t i = 0; i < PIPELINE_MEMBERS_MAX; i++) {
        struct subscriber *other = &subscriber->actor.pipeline->subscribers[i];
        if (subscriber->overlaps[i] >= subscriber->proven &&
            (subscriber->owned & other->owned) == 0) {
            subscriber->overlaps[i] = 0;
            other->overlaps[subscriber->number] = 0;
        }
    }
}

bool subscribers_own_all(const struct subscriber *subscribers, uint32_t count)
{
    uint32_t owned = 0;
    uint32_t wanted = 0;
    for (const struct subscriber *subscriber = subscribers; subscriber < subscribers + count;
         subscriber++) {
        uint32_t subscribed = 0;
        for (uint32_t topic = 0; topic < subscriber->topic_count; topic++) {
            subscribed |= subscriber_topic_bits(topic, subscriber->actor.plan->partitions);
        }
        if (!subscriber->is_steady || (subscriber->owned & (owned | ~subscribed)) != 0) {
            return false;
        }
        owned |= subscriber->owned;
        wanted |= subscribed;
    }
    return owned == wanted;
}

static actor_step beat_of(const struct subscriber *subscriber)
{
    return subscriber->is_classic ? subscriber_classic_beat : subscriber_consumer_beat;
}

static bool proved(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct offset_commit_response response;
    if (!offset_commit_response_decode(&response, version, body) || response.topics_count != 1 ||
        response.topics[0].partitions_count != 1) {
        return false;
    }
    if (response.topics[0].partitions[0].error_code == WIRE_ERROR_NONE) {
        subscriber->proven = subscriber->proving;
    }
    for (uint32_t i = 0; i < actor->plan->members; i++) {
        const struct subscriber *other = &actor->pipeline->subscribers[i];
        uint64_t since = subscriber->overlaps[i];
        if (since != 0 && subscriber->proven > since && other->proven > since) {
            sim_world_fail(client_world(actor->client),
                           "two-owners: %s and %s owned a partition together", actor->name,
                           other->actor.name);
        }
    }
    actor_next(actor, beat_of(subscriber), actor_draw(actor, BEAT_MS_MAX));
    return true;
}

/* Commits an offset of the table, which no worker consumes. */
static void prove(struct actor *actor)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct offset_commit_request_offset_commit_request_partition partition;
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = wire_string_from(actor_topic(actor, PIPELINE_TABLE)->name),
        .topic_id = actor_topic(actor, PIPELINE_TABLE)->id,
        .partitions = &partition,
        .partitions_count = 1,
    };
    struct offset_commit_request body = {
        .group_id = wire_string_from(PIPELINE_GROUP),
        .generation_id_or_member_epoch = subscriber->identity.epoch,
        .member_id = wire_string_from(subscriber->identity.id),
        .group_instance_id = wire_string_from(subscriber->identity.instance),
        .topics = &topic,
        .topics_count = 1,
    };
    struct wire_writer writer;
    offset_commit_request_offset_commit_request_partition_init(&partition);
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        subscriber->proving = sim_world_steps(client_world(actor->client));
        actor_speak(actor, CLIENT_OFFSET_COMMIT, MEMBER_EPOCH_MIN_VERSION,
                    OFFSET_COMMIT_VERSION_MAX);
        offset_commit_request_encode(&body, actor_begin(actor, CLIENT_OFFSET_COMMIT, &writer),
                                     &writer);
        actor_send(actor, broker, &writer, proved);
    }
}

/* ---- Lives ---- */

void subscriber_go_on(struct subscriber *subscriber)
{
    struct actor *actor = &subscriber->actor;
    bool owes_proof = false;
    for (uint32_t i = 0; i < PIPELINE_MEMBERS_MAX; i++) {
        owes_proof = owes_proof || subscriber->overlaps[i] > subscriber->proven;
    }
    if (owes_proof || actor_whim(actor, 3)) {
        actor_next(actor, prove, 0);
    } else if (actor_whim(actor, 3)) {
        actor_step leave =
            subscriber->is_classic ? subscriber_classic_leave : subscriber_consumer_leave;
        actor_trace(actor, "ends life %u", subscriber->lives);
        subscriber_drop_out(subscriber);
        actor_next(actor, actor_whim(actor, 20) ? subscriber_begin_life : leave, 0);
    } else {
        actor_next(
            actor, beat_of(subscriber),
            actor_draw(actor, actor_whim(actor, 1) ? 2 * actor->plan->session_ms : BEAT_MS_MAX));
    }
}

bool subscriber_left(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    (void)version;
    (void)body;
    actor_next(actor, subscriber_begin_life, actor_draw(actor, ABSENCE_MS_MAX));
    return true;
}

void subscriber_begin_life(struct actor *actor)
{
    struct subscriber *subscriber = subscriber_of(actor);
    subscriber_drop_out(subscriber);
    subscriber->lives++;
    subscriber->identity = (struct subscriber_identity){.changes = subscriber->identity.changes};
    subscriber->disowned = 0;
    subscriber->topic_count = 1 + actor_draw(actor, SUBSCRIBER_TOPICS_MAX);
    subscriber->is_classic = actor_draw(actor, 100) < actor->plan->classic_percent;
    actor_trace(actor, "begins life %u, %s, with %u topics", subscriber->lives,
                subscriber->is_classic ? "classic" : "consumer", subscriber->topic_count);
    actor_next(actor, subscriber->is_classic ? subscriber_classic_join : subscriber_consumer_join,
               0);
}

/* The protocols cannot tell a late list of owned partitions from a current one. */
static void lost(struct actor *actor)
{
    struct subscriber *subscriber = subscriber_of(actor);
    actor_trace(actor, "%s has no answer", client_api_name(actor->api));
    subscriber->is_steady = false;
    if (actor->api == CLIENT_JOIN_GROUP || actor->api == CLIENT_CONSUMER_GROUP_HEARTBEAT) {
        subscriber->disowned |= ~subscriber->owned;
    }
}

void subscriber_start(struct subscriber *subscriber, struct pipeline *pipeline, uint32_t number)
{
    actor_start(&subscriber->actor, pipeline, "member", number, subscriber_begin_life);
    subscriber->number = number;
    subscriber->actor.lost = lost;
    subscriber->actor.request_ms +=
        subscriber->actor.plan->session_ms; /* a join waits for the others */
}
