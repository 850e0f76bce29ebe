/* SPDX-License-Identifier: Apache-2.0
 *
 * group_offsets.c -- flotilla group delete-offsets: makes a group forget topics that it has read.
 */
#include "cli/client/groups.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "wire/offset_delete.h"

/* Sets the error of each chosen partition. */
static int16_t request_deletion(struct admin_client *admin, struct admin_broker *coordinator,
                                void *context)
{
    const struct group *group = context;
    struct offset_delete_request_offset_delete_request_partition *next =
        admin_allocate(admin, (size_t)admin->partition_count, sizeof *next);
    struct offset_delete_request request = {
        .group_id = group->name,
        .topics = admin_allocate(admin, (size_t)admin->topic_count, sizeof *request.topics)};
    struct offset_delete_response response;
    const struct admin_topic *topic = NULL;
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL; next++) {
        if (at->topic != topic) {
            topic = at->topic;
            request.topics[request.topics_count].name = wire_string_from(topic->name);
            request.topics[request.topics_count++].partitions = next;
        }
        request.topics[request.topics_count - 1].partitions_count++;
        next->partition_index = at->index;
        at->error = WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    }
    if (!ADMIN_CALL(admin, coordinator, offset_delete, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    for (int32_t i = 0; i < response.topics_count; i++) {
        for (int32_t j = 0; j < response.topics[i].partitions_count; j++) {
            struct admin_partition *partition = admin_find_partition(
                admin, response.topics[i].name, response.topics[i].partitions[j].partition_index);
            if (partition != NULL) {
                partition->error = response.topics[i].partitions[j].error_code;
            }
        }
    }
    return response.error_code;
}

/* Keeps the partitions chosen that have a committed offset, which becomes their OFFSET_TARGET. */
static void choose_committed(struct admin_client *admin, const struct group *group)
{
    FOR_EACH_ITEM (row, json_object_get(group->document, "offsets")) {
        struct admin_partition *partition = groups_partition(admin, row);
        if (partition != NULL) {
            partition->offsets[OFFSET_TARGET] = member_number(row, "offset");
        }
    }
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        at->is_chosen = at->offsets[OFFSET_TARGET] >= 0;
        at->error = WIRE_ERROR_NONE;
    }
}

static int report(const struct admin_client *admin, const char *group, const char *done)
{
    int status = TOOL_DONE;
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        long long offset = at->offsets[OFFSET_TARGET];
        if (at->error != WIRE_ERROR_NONE) {
            status = tool_fail("%s-%d: %s", at->topic->name, at->index,
                               at->error == WIRE_ERROR_GROUP_SUBSCRIBED_TO_TOPIC
                                   ? "a member of the group reads this topic: stop it first"
                                   : admin_error_text(at->error));
            continue;
        }
        tool_report(admin->options,
                    json_pack("{so so si sI ss}", "group", tool_json_text(group), "topic",
                              tool_json_text(at->topic->name), "partition", at->index, "offset",
                              offset, "result", done),
                    "%s offset %lld of %s in %s-%d\n", done, offset, tool_shown(group),
                    tool_shown(at->topic->name), at->index);
    }
    return status;
}

static int delete_offsets(struct admin_client *admin, struct group *group)
{
    const char *name = group->name.data;
    if (member_is(group->document, "state", "Dead")) {
        return tool_fail("%s: there is no such group", name);
    }
    choose_committed(admin, group);
    if (choice_next(admin, NULL) == NULL) {
        return tool_fail("%s has no offsets in these partitions; nothing was changed", name);
    }
    if (tool_has_flag(admin->options, "--dry-run")) {
        return report(admin, name, "would delete");
    }
    return groups_call(admin, group, request_deletion) ? report(admin, name, "deleted")
                                                       : TOOL_FAILED;
}

static int run_group_delete_offsets(const struct tool_options *options)
{
    struct admin_client *admin = options->admin;
    struct groups groups = {0};
    if (tool_positional(options, 0) == NULL || !tool_has_flag(options, "--topic")) {
        return tool_usage("group delete-offsets needs a group and --topic");
    }
    if (!choice_check(options, "--topic")) {
        return TOOL_USAGE;
    }
    struct group *group = groups_add(&groups, wire_string_from(tool_positional(options, 0)));
    bool is_found =
        admin_connect(admin) && choice_take(admin, "--topic") && groups_describe(admin, &groups);
    int status = is_found ? delete_offsets(admin, group) : TOOL_FAILED;
    groups_free(&groups);
    return status;
}

const struct tool_command command_group_delete_offsets = {
    .group = "group",
    .name = "delete-offsets",
    .usage = "GROUP --topic NAME",
    .text = "Deletes a group's offsets in topics that it no longer reads.",
    .details = "Members that read other topics may go on.",
    .options =
        TOOL_OPTIONS({"--topic", 't', "NAME[,NAME...]", "the topics"}, CHOICE_PARTITION_OPTION,
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla group delete-offsets billing -t orders"),
    .positionals_max = 1,
    .name_stand_ins = "",
    .run = run_group_delete_offsets,
};
