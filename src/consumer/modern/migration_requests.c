/* SPDX-License-Identifier: Apache-2.0
 *
 * migration_requests.c -- JoinGroup, SyncGroup, Heartbeat and LeaveGroup in a modern group.
 *
 * A classic member follows its target like any other.  Its heartbeat gets REBALANCE_IN_PROGRESS
 * when it has a step to take.  Its join tells what it owns and takes the step, without waiting for
 * other members.  Its sync fetches the result.  Its generation is its epoch, and it never leads.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/modern/modern_private.h"

/* ---- JoinGroup ---- */

static void respond_join(void *request, enum wire_error error)
{
    struct consumer_join *join = request;
    if (error != WIRE_ERROR_NONE) {
        consumer_refuse_join(join, error);
    } else {
        join->error = WIRE_ERROR_NONE;
        join->done(join);
    }
}

/* The classic members must be able to agree on a protocol after a downgrade. */
static bool fits(const struct modern_group *modern, const struct consumer_join *join)
{
    for (int32_t i = 0; i < join->protocol_count; i++) {
        if (migration_all_support(modern, join->protocols[i].name)) {
            return wire_string_equal(join->protocol_type, CONSUMER_PROTOCOL_TYPE);
        }
    }
    return false;
}

/* Sets response_member_id.  A dynamic member may bring any id, so the group need not remember the
 * ids that it has handed out. */
static enum wire_error identify(struct modern_group *modern, struct consumer_join *join)
{
    bool is_static = join->instance_id.length > 0;
    if (join->member_id.length > 0) {
        struct modern_member *member;
        return is_static ? modern_member_check(modern, join->member_id, join->instance_id, &member)
                         : WIRE_ERROR_NONE;
    }
    char text[CONSUMER_MEMBER_ID_BYTES_MAX];
    struct wire_string id;
    if (!consumer_string_export(join->arena, consumer_new_member_id(modern->group, join, text),
                                &id)) {
        return WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    }
    join->response_member_id = id;
    return !is_static && join->requires_member_id ? WIRE_ERROR_MEMBER_ID_REQUIRED : WIRE_ERROR_NONE;
}

static enum wire_error check_join(struct modern_group *modern, struct consumer_join *join,
                                  struct modern_profile *profile, struct modern_partitions *owned)
{
    if (modern_metadata_version(modern->group->table) == 0) {
        return WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    }
    if (modern_profile_bytes(modern->group, profile) > modern_bytes_max(modern->group->table)) {
        return WIRE_ERROR_GROUP_MAX_SIZE_REACHED; /* decoded claims take six times as much */
    }
    if (!fits(modern, join) ||
        !migration_read_subscription(modern_host_of(modern), join->protocols[0].metadata,
                                     join->arena, profile, owned)) {
        return WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL;
    }
    const struct modern_member *predecessor =
        modern_member_predecessor(modern, join->member_id, join->instance_id);
    if (modern_group_lacks_room(modern, predecessor, profile, 0) != NULL) {
        return WIRE_ERROR_GROUP_MAX_SIZE_REACHED;
    }
    return identify(modern, join);
}

static void add_nameless(const struct modern_host *host, const struct modern_partitions *held,
                         struct modern_partitions *owned)
{
    for (uint32_t i = 0; i < held->count; i++) {
        struct modern_topic topic;
        if (!host->topic_by_id(host->owner, &held->items[i].topic_id, &topic)) {
            modern_partitions_add(owned, held->items[i]);
        }
    }
}

/* The client claims partitions by name, and the member holds them by id.  A claim that matches
 * nothing may mean any partition whose id has no name here, so the client still owns all these. */
static void widen_claims(const struct modern_host *host, const struct modern_member *member,
                         struct modern_partitions *owned)
{
    for (uint32_t i = 0; i < owned->count; i++) {
        if (modern_member_holds(member, &owned->items[i]) == NULL) {
            add_nameless(host, &member->assigned, owned);
            add_nameless(host, &member->revoking, owned);
            modern_partitions_sort(owned);
            return;
        }
    }
}

/* Returns the member's generation. */
static int32_t take_step(struct modern_group *modern, const struct modern_profile *profile,
                         struct modern_partitions *owned)
{
    struct modern_member *member = modern_member_admit(modern, profile->id, profile->instance_id);
    bool has_new_subscription = modern_member_update(modern, member, profile);
    modern_update_target(modern);
    member->previous_epoch = member->epoch;
    modern_journal_note(modern, member, MODERN_RECORD_CURRENT);
    widen_claims(modern_host_of(modern), member, owned);
    (void)modern_reconcile(modern, member, owned, has_new_subscription);
    member->awaits_sync = true;
    modern_member_expect(modern, member);
    return member->epoch;
}

static void migration_join(struct modern_group *modern, struct consumer_join *join)
{
    struct modern_partitions owned = {0};
    struct modern_profile profile = {.id = join->member_id,
                                     .instance_id = join->instance_id,
                                     .client_id = join->client_id,
                                     .client_host = join->client_host,
                                     .assignor = wire_string_from(NULL),
                                     .rebalance_timeout_ms = join->rebalance_timeout_ms,
                                     .session_timeout_ms = join->session_timeout_ms,
                                     .protocols = join->protocols,
                                     .protocol_count = join->protocol_count};
    enum wire_error error = check_join(modern, join, &profile, &owned);
    if (error == WIRE_ERROR_NONE) {
        profile.id = join->response_member_id;
        join->generation = take_step(modern, &profile, &owned);
        join->response_protocol_type = join->protocol_type;
        join->response_protocol = join->protocols[0].name;
        consumer_journal_respond(modern->group, respond_join, join);
    } else {
        consumer_refuse_join(join, error);
    }
    modern_partitions_free(&owned);
}

/* ---- SyncGroup and Heartbeat ---- */

static enum wire_error find_classic(const struct modern_group *modern, struct wire_string id,
                                    struct wire_string instance_id, int32_t generation,
                                    struct modern_member **member)
{
    if (modern_metadata_version(modern->group->table) == 0) {
        /* Clients do not expect COORDINATOR_LOAD_IN_PROGRESS from these two requests. */
        return WIRE_ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    enum wire_error error = modern_member_check(modern, id, instance_id, member);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    if (!modern_member_is_classic(*member)) {
        return WIRE_ERROR_UNKNOWN_MEMBER_ID;
    }
    return generation == (*member)->epoch ? WIRE_ERROR_NONE : WIRE_ERROR_ILLEGAL_GENERATION;
}

static void respond_sync(void *request, enum wire_error error)
{
    struct consumer_sync *sync = request;
    sync->error = error;
    if (error != WIRE_ERROR_NONE) {
        sync->assignment = (struct wire_bytes){NULL, 0};
    }
    sync->done(sync);
}

static enum wire_error fill_sync(const struct modern_group *modern,
                                 const struct modern_member *member, struct consumer_sync *sync)
{
    if ((sync->protocol_type.length >= 0 &&
         !wire_string_equal(sync->protocol_type, CONSUMER_PROTOCOL_TYPE)) ||
        (sync->protocol.length >= 0 &&
         !consumer_protocols_have(member->protocols, member->protocol_count, sync->protocol))) {
        return WIRE_ERROR_INCONSISTENT_GROUP_PROTOCOL;
    }
    /* A revoking member is behind by design, and learns from this response what to give up. */
    if (member->epoch != modern->target_epoch && member->state != MODERN_MEMBER_UNREVOKED) {
        return WIRE_ERROR_REBALANCE_IN_PROGRESS;
    }
    struct consumer_text assignment = migration_write_assignment(modern_host_of(modern), member);
    sync->assignment = consumer_text_export_bytes(sync->arena, &assignment);
    sync->response_protocol_type = sync->protocol_type;
    sync->response_protocol = sync->protocol;
    consumer_text_free(&assignment);
    return sync->assignment.length >= 0 ? WIRE_ERROR_NONE : WIRE_ERROR_UNKNOWN_SERVER_ERROR;
}

static void migration_sync(struct modern_group *modern, struct consumer_sync *sync)
{
    struct modern_member *member = NULL;
    enum wire_error error =
        find_classic(modern, sync->member_id, sync->instance_id, sync->generation, &member);
    error = error == WIRE_ERROR_NONE ? fill_sync(modern, member, sync) : error;
    if (error != WIRE_ERROR_NONE) {
        respond_sync(sync, error);
        return;
    }
    member->awaits_sync = false;
    member->rebalance_deadline_ms = CONSUMER_NEVER_MS;
    modern_member_touch(modern, member);
    modern_update_epoch(modern); /* a response that lacks an unknown topic must not be the last */
    modern->group->journal.has_changes |= migration_may_downgrade(modern);
    consumer_journal_respond(modern->group, respond_sync, sync);
}

static enum wire_error migration_heartbeat(struct modern_group *modern,
                                           struct wire_string member_id,
                                           struct wire_string instance_id, int32_t generation)
{
    struct modern_member *member = NULL;
    enum wire_error error = find_classic(modern, member_id, instance_id, generation, &member);
    if (error != WIRE_ERROR_NONE) {
        return error;
    }
    modern_member_touch(modern, member);
    modern_update_target(modern);
    if (member->epoch != modern->target_epoch || member->state == MODERN_MEMBER_UNREVOKED ||
        (member->state == MODERN_MEMBER_UNRELEASED && !modern_member_is_blocked(modern, member))) {
        modern_member_expect(modern, member);
        error = WIRE_ERROR_REBALANCE_IN_PROGRESS;
    }
    consumer_journal_write(modern->group);
    return error;
}

/* ---- LeaveGroup ---- */

/* Administrators also remove modern members this way. */
static enum wire_error migration_leave(struct modern_group *modern, struct wire_string member_id,
                                       struct wire_string instance_id)
{
    struct modern_member *member = NULL;
    enum wire_error error = modern_member_check(modern, member_id, instance_id, &member);
    bool is_by_instance_id = error == WIRE_ERROR_FENCED_INSTANCE_ID && member_id.length <= 0;
    if (error != WIRE_ERROR_NONE && !is_by_instance_id) {
        return error;
    }
    modern_member_remove(modern, member);
    if (modern->group->journal.is_writing && modern->member_count > 0) {
        /* One request may remove thousands.  The next heartbeat hashes the topics once for all. */
        modern->metadata_version = 0;
        modern_advance_epoch(modern);
    } else {
        modern_update_epoch(modern);
    }
    consumer_journal_write(modern->group);
    return WIRE_ERROR_NONE;
}

const struct classic_requests migration_requests = {
    .join = migration_join,
    .sync = migration_sync,
    .heartbeat = migration_heartbeat,
    .leave = migration_leave,
};
