/* SPDX-License-Identifier: Apache-2.0
 *
 * actor.c -- the consumers of stage.h.
 */
#include "base/assert.h"
#include "consumer/progress.h"
#include "stage.h"
#include "wire/classic_subscription.h"

#include <stdio.h>
#include <string.h>

static struct wire_string *list_names(struct actor *actor, int32_t *count)
{
    struct wire_string *names = arena_allocate_array(&actor->arena, STAGE_NAMES, sizeof names[0]);
    *count = 0;
    for (int i = 0; i < STAGE_NAMES; i++) {
        if ((actor->names >> i & 1) != 0) {
            names[(*count)++] = wire_string_from(stage_names[i]);
        }
    }
    return names;
}

/* Lists each partition under an entry of its own, in descending order. */
static struct modern_assignment list_partitions(struct actor *actor, uint64_t mask)
{
    size_t count = (size_t)__builtin_popcountll(mask);
    struct modern_assignment listed = {
        arena_allocate_array(&actor->arena, count, sizeof listed.topics[0]), 0};
    int32_t *indexes = arena_allocate_array(&actor->arena, count, sizeof indexes[0]);
    for (int bit = 63; bit >= 0; bit--) {
        if ((mask >> bit & 1) != 0) {
            int topic = bit / STAGE_PARTITIONS;
            *indexes = bit % STAGE_PARTITIONS;
            listed.topics[listed.topic_count++] = (struct modern_topic_partitions){
                stage_topic_id(topic), wire_string_from(stage_names[topic % STAGE_NAMES]),
                indexes++, 1};
        }
    }
    return listed;
}

static struct wire_string copy_id(struct actor *actor)
{
    return wire_string_from(
        memcpy(arena_allocate(&actor->arena, sizeof actor->id), actor->id, sizeof actor->id));
}

/* Returns true when the answer has arrived without an error. */
static bool receive(struct actor *actor, enum wire_error error)
{
    ensure(actor->is_waiting);
    actor->error = actor->loses_answer ? WIRE_ERROR_REQUEST_TIMED_OUT : error;
    actor->is_waiting = false;
    actor->loses_answer = false;
    actor->tells_all = actor->error != WIRE_ERROR_NONE;
    if (actor->error == WIRE_ERROR_UNKNOWN_MEMBER_ID ||
        actor->error == WIRE_ERROR_ILLEGAL_GENERATION ||
        actor->error == WIRE_ERROR_FENCED_MEMBER_EPOCH) {
        actor->owned = actor->assigned = 0;
        actor->epoch = 0;
        actor->phase = ACTOR_JOINING;
    }
    if (actor->error == WIRE_ERROR_UNKNOWN_MEMBER_ID && actor->kind != ACTOR_MODERN) {
        actor->id[0] = '\0';
    }
    return actor->is_running && actor->error == WIRE_ERROR_NONE;
}

/* ---- The consumer protocol ---- */

static uint32_t names_matching(struct wire_string pattern)
{
    uint32_t names = 0;
    for (int i = 0; pattern.length > 0 && i < STAGE_NAMES; i++) {
        names |= memchr(pattern.data, '0' + i, (size_t)pattern.length) != NULL ? 1u << i : 0;
    }
    return names;
}

static const char *match_topics(struct modern_heartbeat *heartbeat, struct wire_string pattern,
                                modern_topic_found *found, void *collector)
{
    struct actor *actor = heartbeat->context;
    uint32_t names = names_matching(pattern) & ~actor->denied;
    actor->stage->matches++;
    for (int i = 0; i < STAGE_NAMES; i++) {
        if (stage_partitions(actor->stage, names & 1u << i) != 0) {
            found(collector, wire_string_from(stage_names[i]));
        }
    }
    return wire_string_equal(pattern, "(") ? "missing )" : NULL;
}

static void heartbeat_answered(struct modern_heartbeat *heartbeat)
{
    struct actor *actor = heartbeat->context;
    if (receive(actor, heartbeat->error)) {
        actor->epoch = heartbeat->response_epoch;
        if (heartbeat->assignment.topic_count >= 0) {
            actor->assigned = stage_mask(&heartbeat->assignment);
            actor->owned |= actor->assigned;
        }
    }
}

struct modern_heartbeat *actor_prepare_heartbeat(struct actor *actor)
{
    struct modern_heartbeat *heartbeat = &actor->heartbeat;
    bool is_full = actor->tells_all;
    arena_reset(&actor->arena);
    *heartbeat = (struct modern_heartbeat){
        .group_id = wire_string_from(STAGE_GROUP),
        .member_id = copy_id(actor),
        .member_epoch = actor->epoch,
        .instance_id = wire_string_from(actor->instance_id),
        .rack = wire_string_from(is_full ? actor->rack : NULL),
        .rebalance_timeout_ms = is_full ? STAGE_REBALANCE_MS : -1,
        .topic_count = -1,
        .pattern = wire_string_from(is_full ? actor->pattern : NULL),
        .assignor = wire_string_from(is_full ? actor->assignor : NULL),
        .owned = {NULL, -1},
        .client_id = wire_string_from("actor"),
        .client_host = wire_string_from("/127.0.0.1"),
        .brings_member_id = true,
        .match_topics = match_topics,
        .arena = &actor->arena,
        .done = heartbeat_answered,
        .context = actor,
    };
    if (is_full) {
        heartbeat->topics = list_names(actor, &heartbeat->topic_count);
    }
    if (is_full || actor->owned != actor->reported) {
        heartbeat->owned = list_partitions(actor, actor->owned);
        actor->reported = actor->owned;
    }
    actor->is_waiting = true;
    return heartbeat;
}

/* ---- The classic protocol ---- */

static void write_partitions(struct actor *actor, uint64_t mask, struct wire_writer *writer)
{
    struct modern_assignment listed = list_partitions(actor, mask);
    wire_write_int32(writer, listed.topic_count);
    for (int32_t i = 0; i < listed.topic_count; i++) {
        wire_write_string(writer, false, false, listed.topics[i].topic);
        wire_write_int32(writer, 1);
        wire_write_int32(writer, listed.topics[i].partitions[0]);
    }
}

static struct wire_bytes take_bytes(struct actor *actor, struct wire_writer *writer)
{
    size_t length = wire_writer_length(writer);
    void *bytes = memcpy(arena_allocate(&actor->arena, length), writer->buf->data, length);
    wire_writer_free(writer);
    return (struct wire_bytes){bytes, (int32_t)length};
}

static struct wire_bytes write_subscription(struct actor *actor)
{
    int32_t count;
    const struct wire_string *names = list_names(actor, &count);
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    wire_write_int16(&writer, 1);
    wire_write_int32(&writer, count);
    for (int32_t i = 0; i < count; i++) {
        wire_write_string(&writer, false, false, names[i]);
    }
    wire_write_int32(&writer, -1);
    write_partitions(actor, actor->owned, &writer);
    return take_bytes(actor, &writer);
}

static struct wire_bytes write_assignment(struct actor *actor, uint64_t mask)
{
    struct wire_writer writer;
    wire_writer_init(&writer, 128);
    wire_write_int16(&writer, 1);
    write_partitions(actor, mask, &writer);
    wire_write_bytes(&writer, false, true,
                     (struct wire_bytes){(const uint8_t *)"x", actor->has_user_data ? 1 : -1});
    return take_bytes(actor, &writer);
}

static uint64_t bit_of(const struct stage *stage, struct wire_string name, int32_t partition)
{
    int topic = stage_topic_named(stage, name);
    bool is_known = topic >= 0 && partition >= 0 && partition < STAGE_PARTITIONS;
    return is_known ? 1ull << (topic * STAGE_PARTITIONS + partition) : 0;
}

struct claim {
    uint64_t wanted;
    uint64_t owned;
    uint64_t given;
};

static struct claim read_claim(struct actor *actor, struct wire_bytes bytes)
{
    struct claim claim = {0};
    struct wire_cursor cursor;
    struct classic_subscription_record record;
    wire_cursor_init(&cursor, bytes.data, (size_t)bytes.length, &actor->arena);
    if (!classic_subscription_record_decode(&record, wire_read_int16(&cursor), &cursor)) {
        return claim;
    }
    for (int32_t i = 0; i < record.topics_count; i++) {
        claim.wanted |= stage_partitions(actor->stage, names_matching(record.topics[i]));
    }
    for (int32_t i = 0; i < record.owned_partitions_count; i++) {
        const struct classic_subscription_record_topic_partition *each =
            &record.owned_partitions[i];
        for (int32_t j = 0; j < each->partitions_count; j++) {
            claim.owned |= bit_of(actor->stage, each->topic, each->partitions[j]);
        }
    }
    return claim;
}

/* Deals the partitions out in turn, and withholds those that another member still owns. */
static void assign(struct actor *actor)
{
    int32_t count = actor->join.member_count;
    struct claim *claims = arena_allocate_array(&actor->arena, (size_t)count, sizeof claims[0]);
    struct consumer_assignment *given =
        arena_allocate_array(&actor->arena, (size_t)count, sizeof given[0]);
    uint64_t owned = 0;
    for (int32_t i = 0; i < count; i++) {
        claims[i] = read_claim(actor, actor->join.members[i].metadata);
        owned |= claims[i].owned;
    }
    for (int bit = 0; bit < 64; bit++) {
        for (int32_t i = 0; i < count; i++) {
            struct claim *claim = &claims[(bit + i) % count];
            if ((claim->wanted >> bit & 1) != 0) {
                claim->given |= 1ull << bit & (claim->owned | ~owned);
                break;
            }
        }
    }
    for (int32_t i = 0; i < count; i++) {
        given[i].member_id = actor->join.members[i].id;
        given[i].assignment = write_assignment(actor, claims[i].given);
    }
    actor->sync.assignments = given;
    actor->sync.assignment_count = count;
    actor->assigned_version = count > 0 ? actor->stage->metadata_version : 0;
}

static void joined(struct consumer_join *join)
{
    struct actor *actor = join->context;
    bool is_joined = receive(actor, join->error);
    if (is_joined || actor->error == WIRE_ERROR_MEMBER_ID_REQUIRED) {
        snprintf(actor->id, sizeof actor->id, "%.*s", (int)join->response_member_id.length,
                 join->response_member_id.data);
    }
    if (is_joined) {
        actor->epoch = join->generation;
        actor->phase = ACTOR_SYNCING;
    }
}

struct consumer_join *actor_prepare_join(struct actor *actor)
{
    arena_reset(&actor->arena);
    actor->assigned = actor->kind == ACTOR_EAGER ? 0 : actor->assigned;
    actor->owned = actor->assigned;
    actor->protocol =
        (struct consumer_protocol){wire_string_from("deal"), write_subscription(actor)};
    actor->join = (struct consumer_join){.group_id = wire_string_from(STAGE_GROUP),
                                         .member_id = copy_id(actor),
                                         .instance_id = wire_string_from(actor->instance_id),
                                         .client_id = wire_string_from("actor"),
                                         .client_host = wire_string_from("/127.0.0.1"),
                                         .protocol_type = wire_string_from("consumer"),
                                         .protocols = &actor->protocol,
                                         .protocol_count = 1,
                                         .session_timeout_ms = STAGE_SESSION_MS,
                                         .rebalance_timeout_ms = STAGE_REBALANCE_MS,
                                         .requires_member_id = true,
                                         .can_skip_assignment = true,
                                         .arena = &actor->arena,
                                         .done = joined,
                                         .context = actor};
    actor->is_waiting = true;
    return &actor->join;
}

static bool take_partition(void *context, struct wire_string topic, int32_t partition)
{
    struct actor *actor = context;
    actor->assigned |= bit_of(actor->stage, topic, partition);
    return true;
}

static void synced(struct consumer_sync *sync)
{
    static const struct consumer_progress_visitor visitor = {.assigned = take_partition};
    struct actor *actor = sync->context;
    actor->phase = ACTOR_JOINING;
    if (receive(actor, sync->error)) {
        actor->assigned = 0;
        (void)consumer_assignment_walk(sync->assignment, &visitor, actor);
        actor->owned |= actor->assigned;
        actor->phase = actor->owned == actor->assigned ? ACTOR_BEATING : ACTOR_JOINING;
    }
}

static void send_sync(struct actor *actor)
{
    actor->sync = (struct consumer_sync){.group_id = wire_string_from(STAGE_GROUP),
                                         .member_id = copy_id(actor),
                                         .instance_id = wire_string_from(actor->instance_id),
                                         .protocol_type = actor->join.response_protocol_type,
                                         .protocol = actor->join.response_protocol,
                                         .generation = actor->epoch,
                                         .arena = &actor->arena,
                                         .done = synced,
                                         .context = actor};
    assign(actor);
    actor->is_waiting = true;
    consumer_sync(actor->stage->table, &actor->sync);
}

static void send_classic_heartbeat(struct actor *actor)
{
    actor->is_waiting = true;
    (void)receive(actor, consumer_heartbeat(actor->stage->table, wire_string_from(STAGE_GROUP),
                                            wire_string_from(actor->id),
                                            wire_string_from(actor->instance_id), actor->epoch));
    if (actor->error == WIRE_ERROR_REBALANCE_IN_PROGRESS ||
        (actor->assigned_version != 0 &&
         actor->assigned_version != actor->stage->metadata_version)) {
        actor->phase = ACTOR_JOINING;
    }
}

/* ---- Both ---- */

struct actor *actor_start(struct stage *stage, int index, enum actor_kind kind)
{
    struct actor *actor = &stage->actors[index];
    require(!actor->is_waiting);
    arena_free(&actor->arena);
    *actor = (struct actor){
        .stage = stage, .kind = kind, .is_running = true, .names = 1, .tells_all = true};
    arena_init(&actor->arena, 16u << 20);
    if (kind == ACTOR_MODERN) {
        snprintf(actor->id, sizeof actor->id, "m%d", ++stage->ids);
    }
    return actor;
}

void actor_send(struct actor *actor)
{
    require(!actor->is_waiting);
    if (actor->kind == ACTOR_MODERN) {
        modern_heartbeat(actor->stage->table, actor_prepare_heartbeat(actor));
    } else if (actor->phase == ACTOR_JOINING) {
        consumer_join(actor->stage->table, actor_prepare_join(actor));
    } else if (actor->phase == ACTOR_SYNCING) {
        send_sync(actor);
    } else {
        send_classic_heartbeat(actor);
    }
}

enum wire_error actor_ask(struct actor *actor)
{
    actor_send(actor);
    stage_finish_writes(actor->stage);
    return actor->error;
}

void actor_revoke(struct actor *actor)
{
    actor->owned = actor->assigned;
}

void actor_subscribe(struct actor *actor, uint32_t names, const char *pattern)
{
    actor->names = names;
    actor->pattern = pattern;
    actor->tells_all = true;
    actor->phase = ACTOR_JOINING;
}

uint64_t actor_wants(const struct actor *actor)
{
    return stage_partitions(actor->stage,
                            actor->names | names_matching(wire_string_from(actor->pattern)));
}

void actor_crash(struct actor *actor)
{
    actor->is_running = false;
    actor->owned = actor->assigned = 0;
}

void actor_close(struct actor *actor)
{
    actor_crash(actor);
    if (actor->kind == ACTOR_MODERN) {
        actor->epoch = actor->instance_id != NULL ? MODERN_EPOCH_AWAY : MODERN_EPOCH_LEAVE;
        actor_send(actor);
    } else if (actor->instance_id == NULL) {
        actor->error = consumer_leave(actor->stage->table, wire_string_from(STAGE_GROUP),
                                      wire_string_from(actor->id), wire_string_from(NULL));
    }
}

void stage_play(struct stage *stage, int seconds)
{
    for (int second = 0; second < seconds; second++) {
        stage_pass(stage, 1000);
        stage_finish_writes(stage);
        for (int i = 0; i < STAGE_ACTORS; i++) {
            struct actor *actor = &stage->actors[i];
            if (actor->is_running && !actor->is_waiting) {
                actor_revoke(actor);
                (void)actor_ask(actor);
            }
        }
    }
}
