/* SPDX-License-Identifier: Apache-2.0
 *
 * groups.c -- see groups.h.
 */
#include "cli/client/groups.h"

#include "base/array.h"
#include "cli/client/group_offsets.h"
#include "cli/client/partitions.h"
#include "cli/tool/assignment.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "wire/consumer_group_describe.h"
#include "wire/describe_groups.h"
#include "wire/list_groups.h"
#include "wire/streams_group_describe.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

struct group *groups_add(struct groups *groups, struct wire_string name)
{
    array_reserve(groups->items, groups->capacity, groups->count + 1);
    groups->items[groups->count] =
        (struct group){.name = name,
                       .coordinator = -1,
                       .document = json_pack("{so}", "group", tool_json_view(name))};
    return &groups->items[groups->count++];
}

void groups_free(struct groups *groups)
{
    for (size_t i = 0; i < groups->count; i++) {
        json_decref(groups->items[i].document);
    }
    memory_free(groups->items);
    *groups = (struct groups){.are_share_groups = groups->are_share_groups};
}

bool groups_call(struct admin_client *admin, struct group *group, coordinators_request *request)
{
    return coordinators_call(admin, COORDINATORS_OF_GROUPS, group->name, &group->coordinator,
                             request, group);
}

/* ---- The list ---- */

static int16_t list_at(struct admin_client *admin, struct admin_broker *broker, void *context)
{
    struct groups *groups = context;
    const struct list_groups_request request = {.wants_exact_ids = true};
    struct list_groups_response response;
    if (!ADMIN_CALL(admin, broker, list_groups, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.groups_count; i++) {
        const struct list_groups_response_listed_group *listed = &response.groups[i];
        bool has_offsets = listed->protocol_type.length == 0 ||
                           wire_string_equal(listed->protocol_type, "consumer") ||
                           wire_string_equal(listed->protocol_type, "streams");
        if (groups->are_share_groups ? wire_string_equal(listed->protocol_type, "share")
                                     : has_offsets) {
            struct group *group =
                groups_add(groups, (struct wire_string){admin_copy_string(admin, listed->group_id),
                                                        listed->group_id.length});
            group->coordinator = broker->id;
            group->has_had_members = listed->protocol_type.length > 0;
            json_object_set_new(group->document, "state", tool_json_view(listed->group_state));
        }
    }
    return response.error_code;
}

static void clear_list(void *context)
{
    groups_free(context);
}

static int compare_groups(const void *left, const void *right)
{
    return strcmp(((const struct group *)left)->name.data,
                  ((const struct group *)right)->name.data);
}

bool groups_try_list(struct admin_client *admin, struct groups *groups)
{
    return coordinators_try_list(admin, COORDINATORS_OF_GROUPS, list_at, clear_list, groups);
}

bool groups_list(struct admin_client *admin, struct groups *groups)
{
    bool is_complete =
        coordinators_list(admin, COORDINATORS_OF_GROUPS, list_at, clear_list, groups);
    if (groups->count > 0) {
        qsort(groups->items, groups->count, sizeof *groups->items, compare_groups);
    }
    return is_complete;
}

/* ---- Members and offsets ---- */

/* Returns the row of a partition, which is made if need be.  rows is an object whose keys sort by
 * topic and partition. */
static json_t *row_of(json_t *rows, json_t *topic, int64_t partition)
{
    json_t *key = json_sprintf("%s %010lld", json_string_value(topic), (long long)partition);
    json_t *row = json_object_get(rows, json_string_value(key));
    if (row == NULL) {
        row = json_pack("{sO sI sn sn sn sn sn sn}", "topic", topic, "partition",
                        (json_int_t)partition, "offset", "end", "lag", "member", "host",
                        "uncommitted");
        json_object_set_new(rows, json_string_value(key), row);
    }
    json_decref(key);
    return row;
}

/* Takes over assigned. */
static json_t *make_member(struct wire_string id, struct wire_string client,
                           struct wire_string host, json_t *assigned, json_t *rows)
{
    json_t *member =
        json_pack("{so so so so}", "member", tool_json_view(id), "client", tool_json_view(client),
                  "host", tool_json_view(host), "assigned", assigned);
    FOR_EACH_ITEM (each, assigned) {
        json_t *row =
            row_of(rows, json_object_get(each, "topic"), member_number(each, "partition"));
        json_object_update_existing(row, member);
    }
    return member;
}

static json_t *list_partitions(const struct consumer_group_describe_response_assignment *assignment)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < assignment->topic_partitions_count; i++) {
        const struct consumer_group_describe_response_topic_partitions *topic =
            &assignment->topic_partitions[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            json_array_append_new(list,
                                  json_pack("{so si}", "topic", tool_json_view(topic->topic_name),
                                            "partition", topic->partitions[j]));
        }
    }
    return list;
}

static void take_modern(const struct consumer_group_describe_response_described_group *described,
                        struct group *group, json_t *rows)
{
    json_t *members = json_array();
    for (int32_t i = 0; i < described->members_count; i++) {
        const struct consumer_group_describe_response_member *from = &described->members[i];
        json_t *member = make_member(from->member_id, from->client_id, from->client_host,
                                     list_partitions(&from->assignment), rows);
        json_object_update_new(member, json_pack("{ss si so}", "protocol",
                                                 from->member_type == 0 ? "classic" : "consumer",
                                                 "epoch", from->member_epoch, "target",
                                                 list_partitions(&from->target_assignment)));
        json_array_append_new(members, member);
    }
    json_object_update_new(group->document,
                           json_pack("{so ss so si so}", "state",
                                     tool_json_view(described->group_state), "protocol", "consumer",
                                     "assignor", tool_json_view(described->assignor_name), "epoch",
                                     described->group_epoch, "members", members));
}

static void add_inputs(const struct admin_client *admin, struct wire_string topic,
                       const struct streams_group_describe_response_task_ids *tasks, json_t *list)
{
    for (int32_t i = 0; i < tasks->partitions_count; i++) {
        if (admin_find_partition(admin, topic, tasks->partitions[i]) != NULL) {
            json_array_append_new(list, json_pack("{so si}", "topic", tool_json_view(topic),
                                                  "partition", tasks->partitions[i]));
        }
    }
}

/* Lists the partitions that the active tasks read. */
static json_t *list_inputs(const struct admin_client *admin,
                           const struct streams_group_describe_response_topology *topology,
                           const struct streams_group_describe_response_assignment *assignment)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < topology->subtopologies_count; i++) {
        const struct streams_group_describe_response_subtopology *of = &topology->subtopologies[i];
        for (int32_t j = 0; j < assignment->active_tasks_count; j++) {
            const struct streams_group_describe_response_task_ids *tasks =
                &assignment->active_tasks[j];
            if (!wire_string_same(tasks->subtopology_id, of->subtopology_id)) {
                continue;
            }
            for (int32_t k = 0; k < of->source_topics_count; k++) {
                add_inputs(admin, of->source_topics[k], tasks, list);
            }
            for (int32_t k = 0; k < of->repartition_source_topics_count; k++) {
                add_inputs(admin, of->repartition_source_topics[k].name, tasks, list);
            }
        }
    }
    return list;
}

static void take_streams(const struct admin_client *admin,
                         const struct streams_group_describe_response_described_group *described,
                         struct group *group, json_t *rows)
{
    const struct streams_group_describe_response_topology *topology = &described->topology;
    json_t *members = json_array();
    for (int32_t i = 0; i < described->members_count; i++) {
        const struct streams_group_describe_response_member *from = &described->members[i];
        json_t *member = make_member(from->member_id, from->client_id, from->client_host,
                                     list_inputs(admin, topology, &from->assignment), rows);
        json_object_update_new(
            member, json_pack("{ss si so}", "protocol", "streams", "epoch", from->member_epoch,
                              "target", list_inputs(admin, topology, &from->target_assignment)));
        json_array_append_new(members, member);
    }
    json_object_update_new(group->document,
                           json_pack("{so ss so si so}", "state",
                                     tool_json_view(described->group_state), "protocol", "streams",
                                     "assignor", tool_json_view(described->assignor_name), "epoch",
                                     described->group_epoch, "members", members));
}

static bool is_absent(int16_t error)
{
    return error == WIRE_ERROR_UNSUPPORTED_VERSION || error == WIRE_ERROR_GROUP_ID_NOT_FOUND ||
           error == WIRE_ERROR_INVALID_GROUP_ID;
}

/* Leaves the document as it is when no streams group has this name. */
static int16_t request_streams_members(struct admin_client *admin, struct admin_broker *coordinator,
                                       struct group *group, json_t *rows)
{
    const struct streams_group_describe_request request = {.group_ids = &group->name,
                                                           .group_ids_count = 1};
    struct streams_group_describe_response response;
    int16_t error = admin_check_serves(admin, coordinator, STREAMS_GROUP_DESCRIBE_TYPE,
                                       admin_version_of_streams_group_describe);
    if (error == WIRE_ERROR_NONE) {
        if (!ADMIN_CALL(admin, coordinator, streams_group_describe, &request, &response) ||
            !admin_expect(admin, response.groups_count == 1)) {
            return WIRE_ERROR_NETWORK_EXCEPTION;
        }
        error = response.groups->error_code;
    }
    if (error == WIRE_ERROR_NONE) {
        take_streams(admin, response.groups, group, rows);
    }
    return (int16_t)(is_absent(error) ? WIRE_ERROR_NONE : error);
}

static int16_t request_modern_members(struct admin_client *admin, struct admin_broker *coordinator,
                                      struct group *group, json_t *rows)
{
    const struct consumer_group_describe_request request = {.group_ids = &group->name,
                                                            .group_ids_count = 1};
    struct consumer_group_describe_response response;
    int16_t error = admin_check_serves(admin, coordinator, CONSUMER_GROUP_DESCRIBE_TYPE,
                                       admin_version_of_consumer_group_describe);
    if (error == WIRE_ERROR_NONE) {
        if (!ADMIN_CALL(admin, coordinator, consumer_group_describe, &request, &response) ||
            !admin_expect(admin, response.groups_count == 1)) {
            return WIRE_ERROR_NETWORK_EXCEPTION;
        }
        error = response.groups->error_code;
    }
    if (error == WIRE_ERROR_NONE) {
        take_modern(response.groups, group, rows);
    }
    if (is_absent(error)) {
        return request_streams_members(admin, coordinator, group, rows);
    }
    return error;
}

static int16_t request_members(struct admin_client *admin, struct admin_broker *coordinator,
                               struct group *group, json_t *rows)
{
    const struct describe_groups_request request = {.groups = &group->name, .groups_count = 1};
    struct describe_groups_response response;
    if (!ADMIN_CALL(admin, coordinator, describe_groups, &request, &response) ||
        !admin_expect(admin, response.groups_count == 1)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    bool is_consumer = wire_string_equal(response.groups->protocol_type, "consumer");
    bool is_classic = !wire_string_equal(response.groups->group_state, "Dead");
    json_t *members = json_array();
    for (int32_t i = 0; i < response.groups->members_count; i++) {
        const struct describe_groups_response_described_group_member *from =
            &response.groups->members[i];
        json_t *assigned = is_consumer ? assignment_read(from->member_assignment) : json_array();
        json_array_append_new(members, make_member(from->member_id, from->client_id,
                                                   from->client_host, assigned, rows));
    }
    json_object_update_new(group->document,
                           json_pack("{so ss? si so}", "state",
                                     tool_json_view(response.groups->group_state), "protocol",
                                     is_classic ? "classic" : NULL, "coordinator",
                                     group->coordinator, "members", members));
    if (is_classic || response.groups->error_code != WIRE_ERROR_NONE) {
        return response.groups->error_code;
    }
    return request_modern_members(admin, coordinator, group, rows);
}

static int16_t request_offsets(struct admin_client *admin, struct admin_broker *coordinator,
                               const struct group *group, json_t *rows)
{
    struct group_offsets offsets = {.group = group->name};
    if (!group_offsets_fetch(admin, coordinator, &offsets, 1, false)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < offsets.count; i++) {
        const struct group_offset *item = &offsets.items[i];
        json_t *topic = tool_json_text(item->topic);
        json_object_set_new(row_of(rows, topic, item->partition), "offset",
                            tool_json_number(item->offset));
        json_decref(topic);
    }
    return offsets.error;
}

static int16_t describe(struct admin_client *admin, struct admin_broker *coordinator, void *context)
{
    struct group *group = context;
    json_t *rows = json_object();
    int16_t error = request_members(admin, coordinator, group, rows);
    if (error == WIRE_ERROR_NONE) {
        error = request_offsets(admin, coordinator, group, rows);
    }
    if (error == WIRE_ERROR_NONE) {
        json_object_set_new(group->document, "offsets", document_sort_values(rows));
    }
    json_decref(rows);
    return error;
}

/* The permission to describe the cluster lists groups that the user may not look into. */
static int16_t describe_listed(struct admin_client *admin, struct admin_broker *coordinator,
                               void *context)
{
    struct group *group = context;
    json_t *listed = json_copy(group->document);
    int16_t error = describe(admin, coordinator, group);
    if (error != WIRE_ERROR_NONE) {
        json_object_clear(group->document);
        json_object_update(group->document, listed);
    }
    json_decref(listed);
    bool is_denied = error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED ||
                     error == WIRE_ERROR_TOPIC_AUTHORIZATION_FAILED;
    return (int16_t)(is_denied ? WIRE_ERROR_NONE : error);
}

bool groups_describe(struct admin_client *admin, struct groups *groups)
{
    for (size_t i = 0; i < groups->count; i++) {
        bool is_listed = json_object_get(groups->items[i].document, "state") != NULL;
        if (i > 0 && i % 100 == 0) {
            progress_show("%zu of %zu groups", i, groups->count);
        }
        if (!groups_call(admin, &groups->items[i], is_listed ? describe_listed : describe)) {
            return false;
        }
    }
    progress_end();
    return true;
}

const struct admin_partition *groups_partition(const struct admin_client *admin, const json_t *row)
{
    return admin_find_partition(admin,
                                wire_string_from(json_string_value(json_object_get(row, "topic"))),
                                (int32_t)member_number(row, "partition"));
}

void groups_add_partitions(struct admin_client *admin, const json_t *rows,
                           struct partition_set *partitions)
{
    FOR_EACH_ITEM (row, rows) {
        const struct admin_partition *partition = groups_partition(admin, row);
        if (partition != NULL) {
            partition_set_add(admin, partitions, partition);
        }
    }
}

void groups_add_topics(struct admin_client *admin, const json_t *rows,
                       struct partition_set *partitions)
{
    struct partition_set named = {0};
    groups_add_partitions(admin, rows, &named);
    for (int32_t i = 0; i < named.count; i++) {
        if (partition_set_begins_topic(&named, i)) {
            partition_set_add_topic(admin, partitions, named.items[i]->topic);
        }
    }
}

int64_t *groups_committed(struct admin_client *admin, const struct group *group,
                          const struct partition_set *partitions)
{
    int64_t *offsets = admin_allocate(admin, (size_t)partitions->count, sizeof *offsets);
    for (int32_t i = 0; i < partitions->count; i++) {
        offsets[i] = -1;
    }
    FOR_EACH_ITEM (row, json_object_get(group->document, "offsets")) {
        int32_t position = partition_set_find(partitions, groups_partition(admin, row));
        if (position >= 0) {
            offsets[position] = member_number(row, "offset");
        }
    }
    return offsets;
}

/* ---- Lag ---- */

static void add_lag(const struct admin_client *admin, const struct partition_set *partitions,
                    const struct offset_range *ranges, json_t *document)
{
    const json_t *rows = json_object_get(document, "offsets");
    bool is_known = rows != NULL;
    int64_t lag = 0;
    int64_t uncommitted = 0;
    FOR_EACH_ITEM (row, rows) {
        int32_t position = partition_set_find(partitions, groups_partition(admin, row));
        int64_t offset = member_number(row, "offset");
        json_object_set_new(row, offset >= 0 ? "uncommitted" : "lag", json_integer(0));
        if (position < 0 || ranges[position].end < 0) {
            is_known = is_known && position < 0;
            continue;
        }
        int64_t next = MAX(offset, ranges[position].start); /* deleted records are no lag */
        int64_t unread = MAX(ranges[position].end - next, 0);
        json_object_set_new(row, "end", json_integer(ranges[position].end));
        json_object_set_new(row, offset >= 0 ? "lag" : "uncommitted", json_integer(unread));
        *(offset >= 0 ? &lag : &uncommitted) += unread;
    }
    json_object_set_new(document, "lag", tool_json_number(is_known ? lag : -1));
    json_object_set_new(document, "uncommitted", tool_json_number(is_known ? uncommitted : -1));
}

void groups_add_lag(struct admin_client *admin, struct groups *groups)
{
    struct partition_set partitions = {0};
    for (size_t i = 0; i < groups->count; i++) {
        groups_add_partitions(admin, json_object_get(groups->items[i].document, "offsets"),
                              &partitions);
    }
    const struct offset_range *ranges = partitions_try_ranges(admin, &partitions, NULL);
    for (size_t i = 0; i < groups->count; i++) {
        add_lag(admin, &partitions, ranges, groups->items[i].document);
    }
}
