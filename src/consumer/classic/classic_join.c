/* SPDX-License-Identifier: Apache-2.0
 *
 * classic_join.c -- JoinGroup: checks who may join or stay, and responds to members.
 *
 * A new dynamic member first gets an id and has to join again with it (KIP-394).  Otherwise clients
 * that time out and retry would leave members behind.  classic_static_member.c handles static
 * members.
 *
 * Locality: the shard of the partition.
 */
#include "base/assert.h"
#include "base/escape.h"
#include "consumer/classic/classic_private.h"

#include <stdio.h>

/* A member may offer so many.  The choice of a protocol may visit all of every member. */
#define PROTOCOLS_MAX 100

/* ---- Responses ---- */

void consumer_refuse_join(struct consumer_join *join, enum wire_error error)
{
    require(error != WIRE_ERROR_NONE);
    join->error = error;
    join->generation = -1;
    join->done(join);
}

static bool list_members(const struct consumer_group *group, struct consumer_join *join)
{
    join->members =
        arena_allocate_array(join->arena, (size_t)group->member_count, sizeof(join->members[0]));
    if (join->members == NULL) {
        return false;
    }
    list_for_each(&group->members, node)
    {
        const struct consumer_member *member = container_of(node, struct consumer_member, node);
        struct consumer_joined_member *listed = &join->members[join->member_count++];
        listed->id = consumer_text_export(join->arena, &member->id);
        listed->instance_id = consumer_text_export(join->arena, &member->instance_id);
        listed->metadata = consumer_text_export_bytes(
            join->arena, consumer_member_metadata(member, &group->protocol));
        if (listed->id.length < 0 || listed->metadata.length < 0) {
            return false;
        }
    }
    return true;
}

/* Responds to a member with the present generation. */
static void send_generation(struct consumer_group *group, const struct consumer_member *member,
                            struct consumer_join *join, const struct consumer_text *leader)
{
    join->error = WIRE_ERROR_NONE;
    join->generation = group->generation;
    join->response_protocol_type = consumer_text_export(join->arena, &group->protocol_type);
    join->response_protocol = consumer_text_export(join->arena, &group->protocol);
    join->leader = consumer_text_export(join->arena, leader);
    join->response_member_id = consumer_text_export(join->arena, &member->id);
    bool is_leader = consumer_text_equal(leader, member->id.data, member->id.length);
    if (is_leader && !list_members(group, join)) {
        join->member_count = 0;
        join->skip_assignment = false;
        consumer_refuse_join(join, WIRE_ERROR_UNKNOWN_SERVER_ERROR);
        return;
    }
    join->done(join);
}

void consumer_respond_join(struct consumer_member *member, enum wire_error error)
{
    struct consumer_join *join = member->join;
    require(join != NULL && error != WIRE_ERROR_NONE);
    consumer_member_set_join(member, NULL);
    consumer_refuse_join(join, error);
}

static void respond_at_once(struct consumer_group *group, struct consumer_member *member,
                            struct consumer_join *join)
{
    ensure(group->leader != NULL && member->join == NULL);
    consumer_member_touch(group, member);
    send_generation(group, member, join, &group->leader->id);
}

void consumer_respond_generation(struct consumer_group *group, struct consumer_member *member,
                                 const struct consumer_text *leader)
{
    struct consumer_join *join = member->join;
    require(join != NULL);
    consumer_member_set_join(member, NULL);
    member->is_new = false;
    consumer_member_touch(group, member);
    send_generation(group, member, join, leader);
}

/* ---- Waiting ---- */

static void wait(struct consumer_group *group, struct consumer_member *member,
                 struct consumer_join *join)
{
    ensure(group->state == CONSUMER_GROUP_PREPARING_REBALANCE);
    if (member->join != NULL) {
        /* The member has joined again, so nobody listens on the connection of its first request. */
        consumer_respond_join(member, WIRE_ERROR_REBALANCE_IN_PROGRESS);
    }
    consumer_member_set_join(member, join);
    if (member->is_new) {
        member->session_deadline_ms = group->table->now_ms + CONSUMER_NEW_MEMBER_TIMEOUT_MS;
        consumer_group_wake_at(group, member->session_deadline_ms);
    }
    consumer_group_complete_if_joined(group);
}

void consumer_rebalance_and_wait(struct consumer_group *group, struct consumer_member *member,
                                 struct consumer_join *join)
{
    consumer_group_rebalance(group);
    wait(group, member, join);
}

/* ---- New members ---- */

struct wire_string consumer_new_member_id(struct consumer_group *group,
                                          const struct consumer_join *join,
                                          char text[CONSUMER_MEMBER_ID_BYTES_MAX])
{
    char unique[37];
    group->table->host.unique_id(group->table->host.owner, unique);
    struct wire_string prefix = join->instance_id.length >= 0 ? join->instance_id : join->client_id;
    int32_t length = prefix.length > 0 ? prefix.length : 0;
    length =
        length < CONSUMER_MEMBER_ID_PREFIX_BYTES_MAX ? length : CONSUMER_MEMBER_ID_PREFIX_BYTES_MAX;
    int written = snprintf(text, CONSUMER_MEMBER_ID_BYTES_MAX, "%.*s-%s", (int)length,
                           length > 0 ? prefix.data : "", unique);
    ensure(written > 0 && written < CONSUMER_MEMBER_ID_BYTES_MAX);
    escape_mend_utf8(text, strlen(text));
    return (struct wire_string){text, written};
}

static void add(struct consumer_group *group, struct consumer_join *join, struct wire_string id)
{
    if (group->member_count == 0) {
        consumer_text_set(&group->protocol_type, join->protocol_type.data,
                          join->protocol_type.length);
    }
    struct consumer_member *member = consumer_member_new(group, join, id);
    group->got_members_in_delay = true;
    if (join->instance_id.length >= 0) {
        consumer_add_static(group, member, join);
    }
    consumer_rebalance_and_wait(group, member, join);
}

static void join_as_new(struct consumer_group *group, struct consumer_join *join)
{
    char text[CONSUMER_MEMBER_ID_BYTES_MAX];
    struct wire_string id = consumer_new_member_id(group, join, text);
    struct consumer_member *holder = consumer_member_static(group, join->instance_id);
    if (holder != NULL) {
        consumer_replace_static(group, holder, join, id);
    } else if (join->instance_id.length < 0 && join->requires_member_id) {
        consumer_promise(group, id, join->session_timeout_ms);
        struct consumer_text own = {text, id.length};
        join->response_member_id = consumer_text_export(join->arena, &own);
        consumer_refuse_join(join, WIRE_ERROR_MEMBER_ID_REQUIRED);
    } else {
        add(group, join, id);
    }
}

/* ---- Known members ---- */

static void join_again(struct consumer_group *group, struct consumer_member *member,
                       struct consumer_join *join)
{
    bool is_unchanged = consumer_member_has_protocols(member, join);
    switch (group->state) {
    case CONSUMER_GROUP_PREPARING_REBALANCE:
        consumer_member_update(member, join);
        wait(group, member, join);
        return;
    case CONSUMER_GROUP_COMPLETING_REBALANCE:
        if (is_unchanged) { /* the response was lost */
            respond_at_once(group, member, join);
            return;
        }
        break;
    case CONSUMER_GROUP_STABLE:
        if (member->join != NULL) { /* the log does not have this id of a static member yet */
            consumer_refuse_join(join, WIRE_ERROR_REBALANCE_IN_PROGRESS);
            return;
        }
        if (is_unchanged && member != group->leader) {
            respond_at_once(group, member, join);
            return;
        }
        break;
    case CONSUMER_GROUP_EMPTY:
    case CONSUMER_GROUP_DEAD:
    case CONSUMER_GROUP_STATES:
        unreachable_code(); /* it has a member */
    }
    consumer_member_update(member, join);
    consumer_rebalance_and_wait(group, member, join);
}

static void join_with_id(struct consumer_group *group, struct consumer_join *join)
{
    struct promised_member *promised = consumer_promised_find(group, join->member_id);
    if (promised != NULL && join->instance_id.length < 0) {
        consumer_promised_remove(group, promised);
        add(group, join, join->member_id);
        return;
    }
    struct consumer_member *member = NULL;
    enum wire_error error =
        consumer_member_check(group, join->member_id, join->instance_id, &member);
    if (error != WIRE_ERROR_NONE) {
        consumer_refuse_join(join, error);
    } else {
        join_again(group, member, join);
    }
}

/* ---- The request ---- */

static enum wire_error check(const struct consumer_table *table, const struct consumer_join *join)
{
    enum wire_error error = consumer_group_check(table, join->group_id);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (join->session_timeout_ms < table->limits.session_timeout_min_ms ||
        join->session_timeout_ms > table->limits.session_timeout_max_ms) {
        return WIRE_ERROR_INVALID_SESSION_TIMEOUT;
    }
    if (join->protocol_type.length <= 0 || join->protocol_count <= 0 ||
        join->protocol_count > PROTOCOLS_MAX) {
        return WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL;
    }
    return WIRE_ERROR_NONE;
}

/* Returns true when the group could still agree on a protocol with this member. */
static bool fits(const struct consumer_group *group, const struct consumer_join *join)
{
    if (group->member_count == 0) {
        return true;
    }
    if (!consumer_text_equal(&group->protocol_type, join->protocol_type.data,
                             join->protocol_type.length)) {
        return false;
    }
    for (int32_t i = 0; i < join->protocol_count; i++) {
        if (consumer_group_all_support(group, join->protocols[i].name)) {
            return true;
        }
    }
    return false;
}

static enum wire_error check_group(const struct consumer_group *group,
                                   const struct consumer_join *join)
{
    if (group->state == CONSUMER_GROUP_DEAD) {
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE; /* it is being deleted */
    }
    if (!fits(group, join)) {
        return WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL;
    }
    return WIRE_ERROR_NONE;
}

/* While members join again, only those that have joined count.  So a new member may take the place
 * of a dead one, and when the limit was lowered, the last ones are refused. */
static bool has_room(const struct consumer_group *group, const struct consumer_join *join)
{
    const struct consumer_member *member = consumer_member_find(group, join->member_id);
    int32_t max = group->table->limits.members_max;
    if (group->state == CONSUMER_GROUP_PREPARING_REBALANCE) {
        return (member != NULL && member->join != NULL) || group->joined_count < max;
    }
    return member != NULL || consumer_member_static(group, join->instance_id) != NULL ||
           group->member_count < max;
}

static void turn_away(struct consumer_group *group, struct consumer_join *join)
{
    struct consumer_member *member = consumer_member_find(group, join->member_id);
    struct promised_member *promised = consumer_promised_find(group, join->member_id);
    if (member != NULL) {
        consumer_expel(group, member);
    } else if (promised != NULL) {
        consumer_promised_remove(group, promised);
        consumer_group_complete_if_joined(group);
    }
    join->response_member_id = wire_string_from("");
    consumer_refuse_join(join, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
}

static void join_group(struct consumer_group *group, struct consumer_join *join)
{
    bool is_free = group->kind->takes_offsets && group->state == CONSUMER_GROUP_EMPTY;
    if (!group->kind->takes_classic_members && !is_free) {
        consumer_refuse_join(join, WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL);
        return;
    }
    if (group->modern != NULL && group->state != CONSUMER_GROUP_EMPTY) {
        group->kind->classic_requests->join(group->modern, join);
        return;
    }
    if (group->modern != NULL && (group->journal.is_writing || group->journal.has_changes)) {
        /* The log may still name members, which the next coordinator would prefer to this one. */
        consumer_refuse_join(join, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        return;
    }
    if (group->modern != NULL && join->member_id.length <= 0) {
        group->kind->downgrade_empty(group); /* the first member chooses the protocol */
    }
    if (group->state != CONSUMER_GROUP_DEAD && !has_room(group, join)) {
        turn_away(group, join);
        return;
    }
    enum wire_error error = check_group(group, join);
    if (error != WIRE_ERROR_NONE) {
        consumer_refuse_join(join, error);
    } else if (!consumer_member_fits_record(group, join)) {
        (void)consumer_group_drop_if_idle(group);
        consumer_refuse_join(join, WIRE_ERROR_GROUP_MAX_SIZE_REACHED);
    } else if (join->member_id.length > 0) {
        join_with_id(group, join);
    } else {
        join_as_new(group, join);
    }
}

void consumer_join(struct consumer_table *table, struct consumer_join *join)
{
    join->members = NULL;
    join->member_count = 0;
    join->skip_assignment = false;
    join->leader = wire_string_from("");
    join->response_member_id = join->member_id;
    join->response_protocol = (struct wire_string){NULL, -1};
    join->response_protocol_type = (struct wire_string){NULL, -1};
    if (join->instance_id.length == 0) {
        join->instance_id.length = -1; /* Kafka's clients forbid an empty one */
    }

    enum wire_error error = check(table, join);
    struct consumer_group *group =
        error == WIRE_ERROR_NONE ? consumer_group_find(table, join->group_id) : NULL;
    if (error == WIRE_ERROR_NONE && group == NULL && join->member_id.length > 0) {
        error = WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    if (error != WIRE_ERROR_NONE) {
        consumer_refuse_join(join, error);
    } else {
        join_group(group != NULL ? group : consumer_group_make(table, join->group_id), join);
    }
}
