/* SPDX-License-Identifier: Apache-2.0
 *
 * queues.c -- see queues.h.
 */
#include "cli/client/queues.h"

#include "cli/tool/output.h"
#include "cli/tool/units.h"
#include "share/outcome.h"
#include "wire/describe_share_group_offsets.h"
#include "wire/share_group_describe.h"

#include <sys/param.h>

#define FIRST_GROUP_EPOCH 1 /* only a member raises it */

static json_t *make_member(const struct share_group_describe_response_member *member)
{
    json_t *assigned = json_array();
    for (int32_t i = 0; i < member->assignment.topic_partitions_count; i++) {
        const struct share_group_describe_response_topic_partitions *topic =
            &member->assignment.topic_partitions[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            json_array_append_new(assigned,
                                  json_pack("{so si}", "topic", tool_json_view(topic->topic_name),
                                            "partition", topic->partitions[j]));
        }
    }
    return json_pack("{so so so so}", "member", tool_json_view(member->member_id), "client",
                     tool_json_view(member->client_id), "host", tool_json_view(member->client_host),
                     "assigned", assigned);
}

static int16_t request_members(struct admin_client *admin, struct admin_broker *coordinator,
                               void *context)
{
    struct group *queue = context;
    const struct share_group_describe_request request = {.group_ids = &queue->name,
                                                         .group_ids_count = 1};
    struct share_group_describe_response response;
    if (!ADMIN_CALL(admin, coordinator, share_group_describe, &request, &response) ||
        !admin_expect(admin, response.groups_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    bool is_absent = response.groups->error_code == WIRE_ERROR_GROUP_ID_NOT_FOUND;
    json_t *members = json_array();
    for (int32_t i = 0; i < response.groups->members_count; i++) {
        json_array_append_new(members, make_member(&response.groups->members[i]));
    }
    json_decref(queue->document);
    queue->document =
        json_pack("{so so si so}", "queue", tool_json_view(queue->name), "state",
                  is_absent ? json_string("Dead") : tool_json_view(response.groups->group_state),
                  "coordinator", coordinator->id, "members", members);
    return (int16_t)(is_absent ? WIRE_ERROR_NONE : response.groups->error_code);
}

int16_t queues_find_unused(struct admin_client *admin, struct admin_broker *coordinator,
                           struct group *queues, int32_t count)
{
    struct wire_string names[GROUPS_PER_REQUEST_MAX];
    for (int32_t i = 0; i < count; i++) {
        names[i] = queues[i].name;
    }
    const struct share_group_describe_request request = {.group_ids = names,
                                                         .group_ids_count = count};
    struct share_group_describe_response response;
    if (!ADMIN_CALL(admin, coordinator, share_group_describe, &request, &response) ||
        !admin_expect(admin, response.groups_count == count)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < count; i++) {
        int16_t error = response.groups[i].error_code;
        bool is_hidden = error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED ||
                         error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
        if (error != WIRE_ERROR_NONE && error != WIRE_ERROR_GROUP_ID_NOT_FOUND && !is_hidden) {
            return error;
        }
        queues[i].has_had_members = is_hidden || response.groups[i].group_epoch > FIRST_GROUP_EPOCH;
    }
    return WIRE_ERROR_NONE;
}

static json_t *make_outcomes(const struct describe_share_group_offsets_response_partition *from)
{
    int64_t dropped =
        from->dropped_by_attempts + from->dropped_by_retention + from->dropped_by_compaction;
    return json_pack(
        "{so so so so so so so so so ss?}", "waiting",
        tool_json_number(from->acquired >= 0 ? from->lag - from->acquired : -1), "parked",
        tool_json_number(from->acquired >= 0 ? from->parked : -1), "grace_ms",
        tool_json_number(from->grace_left_ms), "accepted", tool_json_number(from->accepted),
        "dead_letters", tool_json_number(from->dead_letters), "dropped", tool_json_number(dropped),
        "dropped_by_attempts", tool_json_number(from->dropped_by_attempts), "dropped_by_retention",
        tool_json_number(from->dropped_by_retention), "dropped_by_compaction",
        tool_json_number(from->dropped_by_compaction), "obstacle",
        from->obstacle != SHARE_OBSTACLE_NONE ? share_obstacle_text(from->obstacle) : NULL);
}

/* rows is an object whose keys sort by topic and partition. */
static void add_row(json_t *rows, struct wire_string topic,
                    const struct describe_share_group_offsets_response_partition *partition)
{
    int64_t oldest_ms = partition->oldest_timestamp_ms;
    json_t *row = json_pack(
        "{so si so so so so so so}", "topic", tool_json_view(topic), "partition",
        partition->partition_index, "start", tool_json_number(partition->start_offset), "lag",
        tool_json_number(partition->lag), "in_flight", tool_json_number(partition->acquired),
        "retrying", tool_json_number(partition->retrying), "dead_letters_waiting",
        tool_json_number(partition->archiving), "oldest_ms",
        tool_json_number(oldest_ms >= 0 ? MAX(units_now_ms() - oldest_ms, 0) : -1));
    json_object_update_new(row, make_outcomes(partition));
    if (partition->error_code != WIRE_ERROR_NONE) {
        json_object_set_new(row, "error", json_string(admin_error_text(partition->error_code)));
    }
    json_t *key = json_sprintf("%s %010d", member_text(row, "topic"), partition->partition_index);
    json_object_set_new(rows, json_string_value(key), row);
    json_decref(key);
}

static bool call_offsets(struct admin_client *admin, struct admin_broker *coordinator,
                         struct wire_string name, bool with_progress,
                         struct describe_share_group_offsets_response *response)
{
    struct describe_share_group_offsets_request_group asked = {.group_id = name,
                                                               .topics_count = -1};
    const struct describe_share_group_offsets_request request = {
        .groups = &asked, .groups_count = 1, .with_progress = with_progress};
    return ADMIN_CALL(admin, coordinator, describe_share_group_offsets, &request, response) &&
           admin_expect(admin, response->groups_count == 1);
}

bool queues_fetch_starts(struct admin_client *admin, struct admin_broker *coordinator,
                         struct group_offsets *queue)
{
    struct describe_share_group_offsets_response response;
    if (!call_offsets(admin, coordinator, queue->group, false, &response)) {
        return false;
    }
    size_t count = 0;
    for (int32_t i = 0; i < response.groups->topics_count; i++) {
        count += (size_t)response.groups->topics[i].partitions_count;
    }
    *queue = (struct group_offsets){.group = queue->group,
                                    .items = admin_allocate(admin, count, sizeof *queue->items),
                                    .error = response.groups->error_code};
    for (int32_t i = 0; i < response.groups->topics_count; i++) {
        const struct describe_share_group_offsets_response_topic *topic =
            &response.groups->topics[i];
        const char *name = admin_copy_string(admin, topic->topic_name);
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            queue->items[queue->count++] =
                (struct group_offset){.topic = name,
                                      .partition = topic->partitions[j].partition_index,
                                      .offset = topic->partitions[j].start_offset,
                                      .error = topic->partitions[j].error_code};
        }
    }
    return true;
}

static int16_t request_offsets(struct admin_client *admin, struct admin_broker *coordinator,
                               void *context)
{
    struct group *queue = context;
    struct describe_share_group_offsets_response response;
    if (!call_offsets(admin, coordinator, queue->name, true, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    json_t *rows = json_object();
    for (int32_t i = 0; i < response.groups->topics_count; i++) {
        const struct describe_share_group_offsets_response_topic *topic =
            &response.groups->topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            add_row(rows, topic->topic_name, &topic->partitions[j]);
        }
    }
    json_object_set_new(queue->document, "partitions", document_sort_values(rows));
    json_decref(rows);
    return response.groups->error_code;
}

static int16_t request_state(struct admin_client *admin, struct admin_broker *coordinator,
                             void *context)
{
    const struct group_offsets *queue = context;
    struct group_offset *place = queue->items;
    struct describe_share_group_offsets_request_topic topic = {wire_string_from(place->topic),
                                                               &place->partition, 1};
    struct describe_share_group_offsets_request_group asked = {queue->group, &topic, 1};
    const struct describe_share_group_offsets_request request = {
        .groups = &asked, .groups_count = 1, .with_progress = true, .with_state = true};
    struct describe_share_group_offsets_response response;
    if (!ADMIN_CALL(admin, coordinator, describe_share_group_offsets, &request, &response) ||
        !admin_expect(admin, response.groups_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    const struct describe_share_group_offsets_response_group *group = response.groups;
    if (group->error_code != WIRE_ERROR_NONE) {
        return group->error_code;
    }
    if (!admin_expect(admin, group->topics_count == 1 && group->topics->partitions_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    place->offset = group->topics->partitions->start_offset;
    place->share_state = group->topics->partitions->state;
    return group->topics->partitions->error_code;
}

bool queues_fetch_state(struct admin_client *admin, struct group *queue, struct group_offset *place)
{
    struct group_offsets asked = {.group = queue->name, .items = place, .count = 1};
    return coordinators_call(admin, COORDINATORS_OF_GROUPS, queue->name, &queue->coordinator,
                             request_state, &asked);
}

enum total { SUM, LARGEST, SMALLEST };

/* A figure of the queue is unknown when a partition has not answered, or none knows it. */
static void add_figure(json_t *document, const char *name, enum total total)
{
    long long figure = -1;
    bool is_whole = true;
    FOR_EACH_ITEM (row, json_object_get(document, "partitions")) {
        long long number = member_number(row, name);
        is_whole = is_whole && json_object_get(row, "error") == NULL;
        if (number >= 0) {
            figure = figure < 0         ? number
                     : total == SUM     ? figure + number
                     : total == LARGEST ? MAX(figure, number)
                                        : MIN(figure, number);
        }
    }
    json_object_set_new(document, name, tool_json_number(is_whole ? figure : -1));
}

bool queues_describe(struct admin_client *admin, struct group *queue)
{
    if (!groups_call(admin, queue, request_members) ||
        !groups_call(admin, queue, request_offsets)) {
        return false;
    }
    static const char *const sums[] = {"lag",
                                       "in_flight",
                                       "retrying",
                                       "dead_letters_waiting",
                                       "waiting",
                                       "parked",
                                       "accepted",
                                       "dead_letters",
                                       "dropped",
                                       "dropped_by_attempts",
                                       "dropped_by_retention",
                                       "dropped_by_compaction"};
    for (size_t i = 0; i < sizeof sums / sizeof sums[0]; i++) {
        add_figure(queue->document, sums[i], SUM);
    }
    add_figure(queue->document, "oldest_ms", LARGEST);
    add_figure(queue->document, "grace_ms", SMALLEST);
    json_object_set_new(queue->document, "obstacle", json_null());
    FOR_EACH_ITEM (row, json_object_get(queue->document, "partitions")) {
        if (json_is_string(json_object_get(row, "obstacle"))) {
            json_object_set(queue->document, "obstacle", json_object_get(row, "obstacle"));
        }
    }
    return true;
}

bool queues_describe_existing(struct admin_client *admin, struct group *queue)
{
    if (!queues_describe(admin, queue)) {
        return false;
    }
    if (member_is(queue->document, "state", "Dead")) {
        return tool_refuse("%s: there is no such share group; 'flotilla queue list' shows them",
                           member_text(queue->document, "queue"));
    }
    return true;
}
