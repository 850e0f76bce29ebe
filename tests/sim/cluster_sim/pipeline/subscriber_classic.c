/* SPDX-License-Identifier: Apache-2.0
 *
 * subscriber_classic.c -- a member that speaks the classic protocol, and gives up all partitions
 * before each join.  Subscriptions and assignments have Kafka's formats, because a coordinator
 * reads them to convert the group.
 */
#include "cluster_sim/pipeline/subscriber.h"

#include "wire/field.h"
#include "wire/heartbeat.h"
#include "wire/join_group.h"
#include "wire/leave_group.h"
#include "wire/sync_group.h"

#define PROTOCOL_TYPE "consumer"
#define PROTOCOL "roundrobin"
#define EMBEDDED_BYTES 128
#define REJOIN_MS_MAX 100

/* Returns true without an error; ends the step otherwise. */
static bool goes_on(struct subscriber *subscriber, int16_t error)
{
    struct actor *actor = &subscriber->actor;
    if (error == WIRE_ERROR_NONE) {
        return true;
    }
    actor_trace(actor, "%s in generation %d: %s", client_api_name(actor->api),
                subscriber->identity.epoch, wire_error_name((enum wire_error)error));
    subscriber->is_steady = false;
    if (actor_error_is_temporary(error)) {
        actor_retry(actor);
    } else if (error == WIRE_ERROR_REBALANCE_IN_PROGRESS ||
               error == WIRE_ERROR_MEMBER_ID_REQUIRED || error == WIRE_ERROR_ILLEGAL_GENERATION) {
        actor_next(actor, subscriber_classic_join, actor_draw(actor, REJOIN_MS_MAX));
    } else if (error == WIRE_ERROR_UNKNOWN_MEMBER_ID) {
        actor_next(actor, subscriber_begin_life, 0);
    } else {
        actor_reject(actor, error);
    }
    return false;
}

/* Writes a subscription to the first topics, or an assignment of a set of their partitions. */
static struct wire_bytes embed(struct actor *actor, struct wire_writer *writer,
                               uint32_t topic_count, const uint32_t *set)
{
    wire_writer_init(writer, EMBEDDED_BYTES);
    wire_write_int16(writer, 0);
    wire_write_int32(writer, (int32_t)topic_count);
    for (uint32_t i = 0; i < topic_count; i++) {
        wire_write_string(writer, false, false, wire_string_from(actor_topic(actor, i)->name));
        if (set != NULL) {
            int32_t partitions[PIPELINE_PARTITIONS_MAX];
            int32_t count = subscriber_list(*set, i, partitions);
            wire_write_int32(writer, count);
            for (int32_t j = 0; j < count; j++) {
                wire_write_int32(writer, partitions[j]);
            }
        }
    }
    wire_write_int32(writer, -1); /* no user data */
    return (struct wire_bytes){writer->buf->data, (int32_t)wire_writer_length(writer)};
}

/* Begins to read a subscription or an assignment, and returns its number of topics. */
static uint32_t open_embedded(struct wire_cursor *cursor, struct wire_bytes bytes)
{
    if (bytes.length <= 0) {
        return 0;
    }
    wire_cursor_init(cursor, bytes.data, (size_t)bytes.length, NULL);
    (void)wire_read_int16(cursor);
    return wire_read_uint32(cursor);
}

/* ---- SyncGroup ---- */

static bool take_assignment(struct subscriber *subscriber, struct wire_bytes bytes)
{
    struct actor *actor = &subscriber->actor;
    struct wire_cursor cursor;
    uint32_t set = 0;
    for (uint32_t topics = open_embedded(&cursor, bytes); topics > 0; topics--) {
        struct wire_string name = wire_read_string(&cursor, false, false);
        uint32_t topic = 0;
        while (topic < SUBSCRIBER_TOPICS_MAX &&
               !wire_string_equal(name, actor_topic(actor, topic)->name)) {
            topic++;
        }
        for (int32_t left = wire_read_int32(&cursor); left > 0; left--) {
            uint32_t partition = wire_read_uint32(&cursor);
            if (topic == SUBSCRIBER_TOPICS_MAX || partition >= actor->plan->partitions) {
                return false;
            }
            set |= subscriber_bit(topic, partition);
        }
    }
    subscriber_own(subscriber, set);
    return true;
}

static bool synced(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct sync_group_response response;
    if (!sync_group_response_decode(&response, version, body)) {
        return false;
    }
    if (!goes_on(subscriber_of(actor), response.error_code)) {
        return true;
    }
    bool is_taken = take_assignment(subscriber_of(actor), response.assignment);
    subscriber_go_on(subscriber_of(actor));
    return is_taken;
}

/* Gives each partition to the next member that subscribes to its topic. */
static void assign(const struct subscriber *subscriber, uint32_t *sets)
{
    uint32_t turn = (uint32_t)subscriber->identity.epoch;
    for (uint32_t i = 0; i < SUBSCRIBER_TOPICS_MAX * subscriber->actor.plan->partitions; i++) {
        uint32_t topic = i / subscriber->actor.plan->partitions;
        for (uint32_t tried = 0; tried < subscriber->other_count; tried++) {
            uint32_t to = turn++ % subscriber->other_count;
            if (topic < subscriber->others[to].topic_count) {
                sets[to] |= subscriber_bit(topic, i % subscriber->actor.plan->partitions);
                break;
            }
        }
    }
}

static void synchronize(struct actor *actor)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct sync_group_request_sync_group_request_assignment assignments[SUBSCRIBER_OTHERS_MAX];
    struct wire_writer embedded[SUBSCRIBER_OTHERS_MAX];
    uint32_t sets[SUBSCRIBER_OTHERS_MAX] = {0};
    struct sync_group_request body = {
        .group_id = wire_string_from(PIPELINE_GROUP),
        .generation_id = subscriber->identity.epoch,
        .member_id = wire_string_from(subscriber->identity.id),
        .group_instance_id = wire_string_from(NULL),
        .protocol_type = wire_string_from(PROTOCOL_TYPE),
        .protocol_name = wire_string_from(PROTOCOL),
        .assignments = assignments,
        .assignments_count = (int32_t)subscriber->other_count,
    };
    struct wire_writer writer;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker == 0) {
        return;
    }
    assign(subscriber, sets);
    for (uint32_t i = 0; i < subscriber->other_count; i++) {
        assignments[i].member_id = wire_string_from(subscriber->others[i].id);
        assignments[i].assignment =
            embed(actor, &embedded[i], subscriber->others[i].topic_count, &sets[i]);
    }
    sync_group_request_encode(&body, actor_begin(actor, CLIENT_SYNC_GROUP, &writer), &writer);
    for (uint32_t i = 0; i < subscriber->other_count; i++) {
        wire_writer_free(&embedded[i]);
    }
    actor_send(actor, broker, &writer, synced);
}

/* ---- JoinGroup ---- */

static bool joined(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct join_group_response response;
    if (!join_group_response_decode(&response, version, body) ||
        response.members_count > SUBSCRIBER_OTHERS_MAX) {
        return false;
    }
    if (response.error_code == WIRE_ERROR_NONE ||
        response.error_code == WIRE_ERROR_MEMBER_ID_REQUIRED) {
        subscriber_copy_id(subscriber->identity.id, response.member_id);
    }
    if (!goes_on(subscriber, response.error_code)) {
        return true;
    }
    subscriber->identity.epoch = response.generation_id;
    subscriber->other_count = (uint32_t)response.members_count;
    for (uint32_t i = 0; i < subscriber->other_count; i++) {
        struct wire_cursor cursor;
        subscriber_copy_id(subscriber->others[i].id, response.members[i].member_id);
        subscriber->others[i].topic_count = open_embedded(&cursor, response.members[i].metadata);
        if (subscriber->others[i].topic_count > SUBSCRIBER_TOPICS_MAX) {
            return false;
        }
    }
    actor_next(actor, synchronize, 0);
    return true;
}

void subscriber_classic_join(struct actor *actor)
{
    struct subscriber *subscriber = subscriber_of(actor);
    subscriber_forget_unproven(subscriber);
    struct join_group_request_join_group_request_protocol protocol = {
        .name = wire_string_from(PROTOCOL)};
    struct join_group_request body = {
        .group_id = wire_string_from(PIPELINE_GROUP),
        .session_timeout_ms = (int32_t)actor->plan->session_ms,
        .rebalance_timeout_ms = (int32_t)actor->plan->session_ms,
        .member_id = wire_string_from(subscriber->identity.id),
        .group_instance_id = wire_string_from(NULL),
        .protocol_type = wire_string_from(PROTOCOL_TYPE),
        .protocols = &protocol,
        .protocols_count = 1,
        .reason = wire_string_from(NULL),
    };
    struct wire_writer embedded;
    struct wire_writer writer;
    subscriber_own(subscriber, 0);
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        protocol.metadata = embed(actor, &embedded, subscriber->topic_count, NULL);
        join_group_request_encode(&body, actor_begin(actor, CLIENT_JOIN_GROUP, &writer), &writer);
        wire_writer_free(&embedded);
        actor_send(actor, broker, &writer, joined);
    }
}

/* ---- Heartbeat and LeaveGroup ---- */

static bool beaten(struct actor *actor, int16_t version, struct wire_cursor *body)
{
    struct subscriber *subscriber = subscriber_of(actor);
    struct heartbeat_response response;
    if (!heartbeat_response_decode(&response, version, body)) {
        return false;
    }
    if (goes_on(subscriber, response.error_code)) {
        subscriber->is_steady = true;
        subscriber_go_on(subscriber);
    }
    return true;
}

void subscriber_classic_beat(struct actor *actor)
{
    const struct subscriber_identity *identity = &subscriber_of(actor)->identity;
    struct heartbeat_request body = {
        .group_id = wire_string_from(PIPELINE_GROUP),
        .generation_id = identity->epoch,
        .member_id = wire_string_from(identity->id),
        .group_instance_id = wire_string_from(NULL),
    };
    struct wire_writer writer;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        heartbeat_request_encode(&body, actor_begin(actor, CLIENT_HEARTBEAT, &writer), &writer);
        actor_send(actor, broker, &writer, beaten);
    }
}

void subscriber_classic_leave(struct actor *actor)
{
    struct leave_group_request_member_identity member;
    struct leave_group_request body = {
        .group_id = wire_string_from(PIPELINE_GROUP),
        .member_id = wire_string_from(subscriber_of(actor)->identity.id),
        .members = &member,
        .members_count = 1,
    };
    struct wire_writer writer;
    leave_group_request_member_identity_init(&member);
    member.member_id = body.member_id;
    uint32_t broker = actor_coordinator(actor, ACTOR_GROUP, PIPELINE_GROUP);
    if (broker != 0) {
        leave_group_request_encode(&body, actor_begin(actor, CLIENT_LEAVE_GROUP, &writer), &writer);
        actor_send(actor, broker, &writer, subscriber_left);
    }
}
