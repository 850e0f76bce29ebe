/* SPDX-License-Identifier: Apache-2.0
 *
 * group_offsets.c -- flotilla group delete-offsets: makes a group forget topics that it has read.
 */
#include "cli/client/group_offsets.h"
#include "cli/client/queues.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"

/* Leaves out the partitions without a committed offset. */
static struct group_offsets find_committed(struct admin_client *admin, const struct group *group,
                                           const struct partition_set *partitions)
{
    const int64_t *committed = groups_committed(admin, group, partitions);
    struct group_offsets offsets = {
        .group = group->name,
        .items = admin_allocate(admin, (size_t)partitions->count, sizeof *offsets.items)};
    for (int32_t i = 0; i < partitions->count; i++) {
        const struct admin_partition *at = partitions->items[i];
        if (committed[i] >= 0) {
            offsets.items[offsets.count++] = (struct group_offset){
                .topic = at->topic->name, .partition = at->index, .offset = committed[i]};
        }
    }
    return offsets;
}

/* Keeps the start offsets of a queue in some partitions. */
static void keep_chosen(const struct admin_client *admin, struct group_offsets *starts,
                        const struct partition_set *partitions)
{
    int32_t count = 0;
    for (int32_t i = 0; i < starts->count; i++) {
        const struct group_offset *at = &starts->items[i];
        if (partition_set_find(partitions, admin_find_partition(admin, wire_string_from(at->topic),
                                                                at->partition)) >= 0) {
            starts->items[count++] = *at;
        }
    }
    starts->count = count;
}

static int report(const struct admin_client *admin, const struct group_offsets *offsets,
                  const char *done)
{
    const char *group = offsets->group.data;
    int status = TOOL_DONE;
    for (int32_t i = 0; i < offsets->count; i++) {
        const struct group_offset *at = &offsets->items[i];
        long long offset = at->offset;
        if (at->error != WIRE_ERROR_NONE) {
            status = tool_fail("%s-%d: %s", at->topic, at->partition,
                               at->error == WIRE_ERROR_GROUP_SUBSCRIBED_TO_TOPIC
                                   ? "a member of the group reads this topic: stop it first"
                                   : admin_error_text(at->error));
            continue;
        }
        tool_report(admin->options,
                    json_pack("{so so si sI ss}", "group", tool_json_text(group), "topic",
                              tool_json_text(at->topic), "partition", at->partition, "offset",
                              offset, "result", done),
                    "%s offset %lld of %s in %s-%d\n", done, offset, tool_shown(group),
                    tool_shown(at->topic), at->partition);
    }
    return status;
}

static int delete_offsets(struct admin_client *admin, struct group *group,
                          const struct partition_set *partitions)
{
    const char *name = group->name.data;
    struct group_offsets offsets = find_committed(admin, group, partitions);
    enum group_offsets_change change = GROUP_OFFSETS_DELETE;
    if (member_is(group->document, "state", "Dead")) { /* as a queue is among consumer groups */
        if (!queues_fetch_starts(admin, admin_find_broker(admin, group->coordinator), &offsets) ||
            offsets.count == 0) {
            return tool_fail("%s: there is no such group", name);
        }
        if (tool_has_flag(admin->options, "--partition")) {
            return tool_fail(
                "%s is a queue, which forgets only whole topics: leave out --partition", name);
        }
        keep_chosen(admin, &offsets, partitions);
        change = GROUP_OFFSETS_DELETE_SHARE;
    }
    if (offsets.count == 0) {
        return tool_fail("%s has no offsets in these partitions; nothing was changed", name);
    }
    if (tool_has_flag(admin->options, "--dry-run")) {
        return report(admin, &offsets, "would delete");
    }
    return group_offsets_change_each(admin, change, &offsets, &group->coordinator)
               ? report(admin, &offsets, "deleted")
               : TOOL_FAILED;
}

static int run_group_delete_offsets(const struct tool_options *options)
{
    struct admin_client *admin = options->admin;
    struct groups groups = {0};
    struct choice choice;
    if (tool_positional(options, 0) == NULL || !tool_has_flag(options, "--topic")) {
        return tool_usage("group delete-offsets needs a group and --topic");
    }
    if (!choice_check(options, "--topic")) {
        return TOOL_USAGE;
    }
    struct group *group = groups_add(&groups, wire_string_from(tool_positional(options, 0)));
    bool is_found = admin_connect(admin) && choice_take(admin, "--topic", &choice) &&
                    groups_describe(admin, &groups);
    int status = is_found ? delete_offsets(admin, group, &choice.partitions) : TOOL_FAILED;
    groups_free(&groups);
    return status;
}

const struct tool_command command_group_delete_offsets = {
    .group = "group",
    .name = "delete-offsets",
    .usage = "GROUP --topic NAME",
    .text = "Deletes a group's offsets in topics that it no longer reads.",
    .details = "Members that read other topics may go on.  A queue must have no members.",
    .options =
        TOOL_OPTIONS({"--topic", 't', "NAME[,NAME...]", "the topics"}, CHOICE_PARTITION_OPTION,
                     {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla group delete-offsets billing -t orders"),
    .positionals_max = 1,
    .run = run_group_delete_offsets,
};
