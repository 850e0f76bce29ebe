/* SPDX-License-Identifier: Apache-2.0
 *
 * sharer.c -- the lives of a member, and the rules about the owners of partitions.
 *
 * - two-owners: no two members own a partition at the same time.  An expelled member does not know
 *   that it owns nothing.  So an overlap counts only when both members prove afterwards, by an
 *   acknowledged commit, that they still belong to the group.  The rule needs no clock.
 * - unowned: at rest each subscribed partition has exactly one owner.
 */
#include "cluster_sim/pipeline/sharer.h"

#include "base/assert.h"
#include "cluster_sim/pipeline/pipeline_internal.h"
#include "wire/offset_commit.h"

#include <stdio.h>

#define BEAT_MS_MAX 400
#define ABSENCE_MS_MAX 3000
#define MEMBER_EPOCH_MIN_VERSION 9

int32_t sharer_list(uint32_t set, uint32_t topic, int32_t partitions[PIPELINE_PARTITIONS_MAX])
{
    int32_t count = 0;
    for (uint32_t i = 0; i < PIPELINE_PARTITIONS_MAX; i++) {
        if ((set & sharer_bit(topic, i)) != 0) {
            partitions[count++] = (int32_t)i;
        }
    }
    return count;
}

void sharer_copy_id(char id[SHARER_ID_SIZE], struct wire_string told)
{
    require(told.length > 0 && told.length < SHARER_ID_SIZE);
    (void)snprintf(id, SHARER_ID_SIZE, "%.*s", told.length, told.data);
}

/* ---- Owners ---- */

void sharer_own(struct sharer *sharer, uint32_t partitions)
{
    struct actor *actor = &sharer->actor;
    if (partitions == sharer->owned) {
        return;
    }
    actor_trace(actor, "owns %02x in epoch %d", partitions, sharer->identity.epoch);
    sharer->owned = partitions;
    sharer->identity.changes++;
    for (uint32_t i = 0; i < actor->plan->members; i++) {
        struct sharer *other = &actor->pipeline->sharers[i];
        uint32_t shared = partitions & other->owned & ~(sharer->disowned | other->disowned);
        if (other != sharer && shared != 0 && sharer->overlaps[i] == 0) {
            sharer->overlaps[i] = sim_world_steps(client_world(actor->client));
            other->overlaps[sharer->number] = sharer->overlaps[i];
        }
    }
}

void sharer_drop_out(struct sharer *sharer)
{
    sharer_own(sharer, 0);
    sharer->is_steady = false;
    for (uint32_t i = 0; i < PIPELINE_MEMBERS_MAX; i++) {
        sharer->overlaps[i] = 0;
        sharer->actor.pipeline->sharers[i].overlaps[sharer->number] = 0;
    }
}

void sharer_forget_unproven(struct sharer *sharer)
{
    for (uint32_t i = 0; i < PIPELINE_MEMBERS_MAX; i++) {
        struct sharer *other = &sharer->actor.pipeline->sharers[i];
        if (sharer->overlaps[i] >= sharer->proven && (sharer->owned & other->owned) == 0) {
            sharer->overlaps[i] = 0;
            other->overlaps[sharer->number] = 0;
        }
    }
}

bool sharers_own_all(const struct sharer *sharers, uint32_t count)
{
    uint32_t owned = 0;
    uint32_t wanted = 0;
    for (const struct sharer *sharer = sharers; sharer < sharers + count; sharer++) {
        uint32_t subscribed = 0;
        for (uint32_t topic = 0; topic < sharer->topic_count; topic++) {
            subscribed |= sharer_topic_bits(topic, sharer->actor.plan->partitions);
        }
        if (!sharer->is_steady || (sharer->owned & (owned | ~subscribed)) != 0) {
            return false;
        }
        owned |= sharer->owned;
        wanted |= subscribed;
    }
    return owned == wanted;
}

static actor_step beat_of(const struct sharer *sharer)
{
    return sharer->is_classic ? sharer_classic_beat : sharer_consumer_beat;
}

static bool proved(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct sharer *sharer = sharer_of(actor);
    struct offset_commit_response response;
    if (!offset_commit_response_decode(&response, version, body) || response.topics_count != 1 ||
        response.topics[0].partitions_count != 1) {
        return false;
    }
    if (response.topics[0].partitions[0].error_code == WIRE_ERROR_NONE) {
        sharer->proven = sharer->proving;
    }
    for (uint32_t i = 0; i < actor->plan->members; i++) {
        const struct sharer *other = &actor->pipeline->sharers[i];
        uint64_t since = sharer->overlaps[i];
        if (since != 0 && sharer->proven > since && other->proven > since) {
            sim_world_fail(client_world(actor->client),
                           "two-owners: %s and %s owned a partition together", actor->name,
                           other->actor.name);
        }
    }
    actor_next(actor, beat_of(sharer), actor_draw(actor, BEAT_MS_MAX));
    return true;
}

/* Commits an offset of the table, which no worker consumes. */
static void prove(struct actor *actor)
{
    struct sharer *sharer = sharer_of(actor);
    struct offset_commit_request_offset_commit_request_partition partition;
    struct offset_commit_request_offset_commit_request_topic topic = {
        .name = wire_string_from(actor_topic(actor, PIPELINE_TABLE)->name),
        .topic_id = actor_topic(actor, PIPELINE_TABLE)->id,
        .partitions = &partition,
        .partitions_count = 1,
    };
    struct offset_commit_request body = {
        .group_id = wire_string_from(PIPELINE_GROUP),
        .generation_id_or_member_epoch = sharer->identity.epoch,
        .member_id = wire_string_from(sharer->identity.id),
        .group_instance_id = wire_string_from(sharer->identity.instance),
        .topics = &topic,
        .topics_count = 1,
    };
    struct wire_writer writer;
    offset_commit_request_offset_commit_request_partition_init(&partition);
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        sharer->proving = sim_world_steps(client_world(actor->client));
        actor_speak(actor, CLIENT_OFFSET_COMMIT, MEMBER_EPOCH_MIN_VERSION,
                    OFFSET_COMMIT_VERSION_MAX);
        offset_commit_request_encode(&body, actor_begin(actor, CLIENT_OFFSET_COMMIT, &writer),
                                     &writer);
        actor_send(actor, broker, &writer, proved);
    }
}

/* ---- Lives ---- */

void sharer_go_on(struct sharer *sharer)
{
    struct actor *actor = &sharer->actor;
    bool owes_proof = false;
    for (uint32_t i = 0; i < PIPELINE_MEMBERS_MAX; i++) {
        owes_proof = owes_proof || sharer->overlaps[i] > sharer->proven;
    }
    if (owes_proof || actor_whim(actor, 3)) {
        actor_next(actor, prove, 0);
    } else if (actor_whim(actor, 3)) {
        actor_step leave = sharer->is_classic ? sharer_classic_leave : sharer_consumer_leave;
        actor_trace(actor, "ends life %u", sharer->lives);
        sharer_drop_out(sharer);
        actor_next(actor, actor_whim(actor, 20) ? sharer_begin_life : leave, 0);
    } else {
        actor_next(
            actor, beat_of(sharer),
            actor_draw(actor, actor_whim(actor, 1) ? 2 * actor->plan->session_ms : BEAT_MS_MAX));
    }
}

bool sharer_left(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    (void)version;
    (void)body;
    actor_next(actor, sharer_begin_life, actor_draw(actor, ABSENCE_MS_MAX));
    return true;
}

void sharer_begin_life(struct actor *actor)
{
    struct sharer *sharer = sharer_of(actor);
    sharer_drop_out(sharer);
    sharer->lives++;
    sharer->identity = (struct sharer_identity){.changes = sharer->identity.changes};
    sharer->disowned = 0;
    sharer->topic_count = 1 + actor_draw(actor, SHARER_TOPICS_MAX);
    sharer->is_classic = actor_draw(actor, 100) < actor->plan->classic_percent;
    actor_trace(actor, "begins life %u, %s, with %u topics", sharer->lives,
                sharer->is_classic ? "classic" : "consumer", sharer->topic_count);
    actor_next(actor, sharer->is_classic ? sharer_classic_join : sharer_consumer_join, 0);
}

/* The protocols cannot tell a late list of owned partitions from a current one. */
static void lost(struct actor *actor)
{
    struct sharer *sharer = sharer_of(actor);
    actor_trace(actor, "%s has no answer", client_api_name(actor->api));
    sharer->is_steady = false;
    if (actor->api == CLIENT_JOIN_GROUP || actor->api == CLIENT_CONSUMER_GROUP_HEARTBEAT) {
        sharer->disowned |= ~sharer->owned;
    }
}

void sharer_start(struct sharer *sharer, struct pipeline *pipeline, uint32_t number)
{
    actor_start(&sharer->actor, pipeline, "member", number, sharer_begin_life);
    sharer->number = number;
    sharer->actor.lost = lost;
    sharer->actor.request_ms += sharer->actor.plan->session_ms; /* a join waits for the others */
}
