/* SPDX-License-Identifier: Apache-2.0
 *
 * share_heartbeat.c -- ShareGroupHeartbeat: joining, staying and leaving.
 *
 * A heartbeat that changes nothing takes constant time and writes nothing.
 *
 * Locality: the shard of the partition.
 */
#include "consumer/share/share_private.h"

#define MEMBER_ID_BYTES_MAX 36

static const char *find_flaw(const struct modern_heartbeat *request)
{
    if (modern_is_blank(request->member_id) || modern_is_blank(request->group_id)) {
        return "The member id or the group id is empty.";
    }
    if (request->member_id.length > MEMBER_ID_BYTES_MAX) {
        return "The member id is longer than a UUID.";
    }
    if (modern_is_blank(request->rack)) {
        return "The rack may be null, but not empty.";
    }
    if (request->member_epoch < MODERN_EPOCH_LEAVE) {
        return "The member epoch is below -1.";
    }
    if (request->member_epoch == MODERN_EPOCH_JOIN && request->topic_count <= 0) {
        return "A joining member must name its topics.";
    }
    return NULL;
}

/* Nothing is revoked, so a client that has lost responses may go on with its previous epoch. */
static bool check_member(const struct consumer_group *group, const struct modern_member *member,
                         struct modern_heartbeat *request)
{
    int32_t epoch = request->member_epoch;
    if (epoch == MODERN_EPOCH_JOIN) {
        return list_is_empty(&group->share->waiters) ||
               modern_refuse(request, WIRE_ERROR_COORDINATOR_LOAD_IN_PROGRESS,
                             "The state of the group is being deleted.");
    }
    if (member == NULL) {
        return modern_refuse(request, WIRE_ERROR_UNKNOWN_MEMBER_ID,
                             "The group has no such member.");
    }
    return epoch == MODERN_EPOCH_LEAVE || epoch == member->epoch ||
           epoch == member->previous_epoch ||
           modern_refuse(request, WIRE_ERROR_FENCED_MEMBER_EPOCH,
                         "The member has another epoch. Join again.");
}

static void fill_response(const struct consumer_group *group, const struct modern_member *member,
                          struct modern_heartbeat *request, bool sends_assignment)
{
    bool waits = group->share->has_work || group->modern->target_epoch != group->modern->epoch;
    request->response_epoch = member->epoch;
    request->interval_ms = modern_settings_of(group).heartbeat_interval_ms;
    if (waits && request->interval_ms > MODERN_WAITING_INTERVAL_MS) {
        request->interval_ms = MODERN_WAITING_INTERVAL_MS;
    }
    if (sends_assignment &&
        !modern_partitions_list(&member->assigned, request->arena, &request->assignment)) {
        (void)modern_refuse(request, WIRE_ERROR_UNKNOWN_SERVER_ERROR,
                            "The assignment is too large.");
    }
}

static void join_or_stay(struct consumer_group *group, struct modern_member *member,
                         struct modern_heartbeat *request)
{
    struct modern_group *modern = group->modern;
    const struct wire_string none = wire_string_from(NULL);
    const struct modern_profile profile = {
        .id = request->member_id,
        .instance_id = none,
        .rack = request->rack.length < 0 && member != NULL ? consumer_text_view(&member->rack)
                                                           : request->rack,
        .client_id = request->client_id,
        .client_host = request->client_host,
        .assignor = none,
        .topics = request->topics,
        .topic_count = request->topic_count,
        .pattern = none,
        .session_timeout_ms = modern_settings_of(group).session_timeout_ms,
    };
    const char *lack = modern_group_lacks_room(modern, member, &profile, 0);
    if (lack != NULL) {
        (void)modern_refuse(request, WIRE_ERROR_GROUP_MAX_SIZE_REACHED, lack);
        return;
    }
    member = modern_member_admit(modern, profile.id, none);
    bool has_new_subscription = modern_member_update(modern, member, &profile);
    share_update_target(group);
    int32_t old_epoch = member->epoch;
    bool has_changed = share_reconcile(modern, member, has_new_subscription);
    if (member->epoch != old_epoch) {
        member->previous_epoch = request->member_epoch;
    }
    /* Clients name their topics again after an error, which may have hidden an assignment. */
    fill_response(group, member, request,
                  has_changed || request->topic_count >= 0 || request->member_epoch != old_epoch);
}

static void serve(struct consumer_group *group, struct modern_heartbeat *request)
{
    struct modern_member *member = modern_member_find(group->modern, request->member_id);
    if (!check_member(group, member, request)) {
        return;
    }
    if (request->member_epoch == MODERN_EPOCH_LEAVE) {
        request->response_epoch = MODERN_EPOCH_LEAVE;
        modern_member_remove(group->modern, member);
        modern_update_epoch(group->modern);
    } else {
        join_or_stay(group, member, request);
    }
}

void share_heartbeat(struct consumer_table *table, struct modern_heartbeat *heartbeat)
{
    struct consumer_group *group = NULL;
    modern_heartbeat_begin(heartbeat);
    heartbeat->error_message = find_flaw(heartbeat);
    heartbeat->error = heartbeat->error_message != NULL
                           ? WIRE_ERROR_INVALID_REQUEST
                           : share_group_open(table, heartbeat->group_id,
                                              heartbeat->member_epoch == MODERN_EPOCH_JOIN, &group);
    if (heartbeat->error == WIRE_ERROR_GROUP_ID_NOT_FOUND) {
        heartbeat->error_message = consumer_group_find(table, heartbeat->group_id) != NULL
                                       ? SHARE_OTHER_KIND
                                       : "The group does not exist.";
    }
    if (group == NULL) {
        modern_heartbeat_respond(heartbeat, WIRE_ERROR_NONE);
        return;
    }
    serve(group, heartbeat);
    consumer_journal_respond(group, modern_heartbeat_respond, heartbeat);
}
