/* SPDX-License-Identifier: Apache-2.0
 *
 * group_reset.c -- flotilla group reset-offsets.  All new offsets are checked before one request
 * commits them.
 */
#include "cli/client/group_offsets.h"
#include "cli/client/groups.h"
#include "cli/client/partitions.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/offset_file.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"

#include <sys/param.h>

#define SHIFT_MAX (INT64_MAX / 4)

struct reset {
    struct position position;
    int64_t shift;
    const char *path; /* of the file with offsets, or NULL */
    bool is_dry_run;
};

/* ---- The new offsets ---- */

/* Returns NULL, or what is wrong with the line.  offsets: for each partition of the client. */
static const char *take_line(struct admin_client *admin, struct line line,
                             struct partition_set *partitions, int64_t *offsets)
{
    struct offset_row row;
    enum offset_line kind = offset_file_read_line(line, &row);
    if (kind != OFFSET_LINE_ROW) {
        return kind == OFFSET_LINE_EMPTY ? NULL : "write topic,partition,offset with plain numbers";
    }
    const struct admin_partition *partition =
        admin_find_partition(admin, wire_string_from(row.topic), row.partition);
    if (partition == NULL) {
        return "there is no such topic or partition";
    }
    if (!partition_set_add(admin, partitions, partition)) {
        return "the partition stands twice";
    }
    offsets[partition - admin->partitions] = row.offset;
    return NULL;
}

static bool take_file(struct admin_client *admin, const char *path, struct targets *targets)
{
    struct partition_set *partitions = &targets->partitions;
    int64_t *offsets = admin_allocate(admin, (size_t)admin->partition_count, sizeof *offsets);
    struct line_reader reader;
    struct line line;
    const char *problem = NULL;
    line_reader_open(&reader, path);
    while (problem == NULL && line_reader_next_text(&reader, &line)) {
        problem = take_line(admin, line, partitions, offsets);
    }
    if (problem != NULL) {
        tool_fail("%s:%llu: '%.*s': %s", reader.name, reader.number, (int)MIN(line.length, 100),
                  line.data, problem);
    } else if (reader.error != NULL) {
        tool_fail("%s: %s", reader.name, reader.error);
    }
    line_reader_close(&reader);
    targets->offsets = admin_allocate(admin, (size_t)partitions->count, sizeof *targets->offsets);
    for (int32_t i = 0; i < partitions->count; i++) {
        targets->offsets[i] = offsets[partitions->items[i] - admin->partitions];
    }
    return problem == NULL && reader.error == NULL &&
           partitions_list_ranges(admin, partitions, &targets->ranges);
}

static bool shift(struct admin_client *admin, const struct group *group,
                  const struct partition_set *chosen, int64_t distance, struct targets *targets)
{
    const int64_t *committed = groups_committed(admin, group, chosen);
    for (int32_t i = 0; i < chosen->count; i++) {
        const struct admin_partition *at = chosen->items[i];
        if (committed[i] >= 0) {
            partition_set_add(admin, &targets->partitions, at);
        } else {
            tool_fail("%s-%d is left out, as it has no committed offset", at->topic->name,
                      at->index);
        }
    }
    if (!partitions_list_ranges(admin, &targets->partitions, &targets->ranges)) {
        return false;
    }
    targets->offsets = groups_committed(admin, group, &targets->partitions);
    for (int32_t i = 0; i < targets->partitions.count; i++) {
        int64_t shifted = MIN(targets->offsets[i], SHIFT_MAX) + distance;
        targets->offsets[i] = MIN(MAX(shifted, targets->ranges[i].start), targets->ranges[i].end);
    }
    return true;
}

static bool find_targets(struct admin_client *admin, const struct group *group,
                         const struct reset *reset, struct targets *targets)
{
    struct choice choice = {0};
    if (reset->path != NULL) {
        return take_file(admin, reset->path, targets);
    }
    if (tool_has_flag(admin->options, "--all-topics")) {
        groups_add_topics(admin, json_object_get(group->document, "offsets"), &choice.partitions);
    } else if (!choice_take(admin, "--topic", &choice)) {
        return false;
    }
    return tool_has_flag(admin->options, "--shift")
               ? shift(admin, group, &choice.partitions, reset->shift, targets)
               : choice_locate(admin, &choice.partitions, reset->position, targets);
}

/* ---- The commit ---- */

static int report(const struct admin_client *admin, const struct reset *reset,
                  const struct group_offsets *offsets, const int64_t *previous,
                  const struct offset_range *ranges)
{
    const char *name = offsets->group.data;
    const struct table_column columns[] = {
        {"TOPIC", .text = "topic"},
        {">PARTITION", .number = "partition"},
        {reset->is_dry_run ? ">IS" : ">WAS", .number = "previous"},
        {reset->is_dry_run ? ">WOULD BE" : ">IS", .number = "offset"},
        {">LAG", .number = "lag"},
        {0}};
    json_t *rows = json_array();
    int status = TOOL_DONE;
    for (int32_t i = 0; i < offsets->count; i++) {
        const struct group_offset *at = &offsets->items[i];
        if (at->error != WIRE_ERROR_NONE) {
            status = tool_fail("%s-%d: %s", at->topic, at->partition, admin_error_text(at->error));
            continue;
        }
        long long offset = at->offset;
        json_t *row =
            json_pack("{so so si sI so sb}", "group", tool_json_text(name), "topic",
                      tool_json_text(at->topic), "partition", at->partition, "offset", offset,
                      "previous", tool_json_number(previous[i]), "dry_run", reset->is_dry_run);
        if (admin->options->prefers_tables) {
            json_object_set_new(row, "lag", json_integer(ranges[i].end - offset));
            json_array_append_new(rows, row);
        } else {
            tool_report(admin->options, row, "%s %s %s-%d from %lld\n", tool_shown(name),
                        reset->is_dry_run ? "would read" : "reads", tool_shown(at->topic),
                        at->partition, offset);
        }
    }
    if (admin->options->prefers_tables) {
        table_print(rows, columns);
    }
    json_decref(rows);
    return status;
}

static int reset_group(struct admin_client *admin, struct group *group, const struct reset *reset)
{
    const char *name = group->name.data;
    if (member_length(group->document, "members") > 0) {
        tool_fail("%s: the group has members, which would not notice new offsets: stop them first",
                  name);
        if (!reset->is_dry_run) {
            return TOOL_FAILED;
        }
    }
    struct targets targets = {0};
    if (!find_targets(admin, group, reset, &targets) || !choice_check_targets(&targets)) {
        return TOOL_FAILED;
    }
    if (targets.partitions.count == 0) {
        return tool_fail("%s has no offsets; nothing was changed",
                         reset->path != NULL ? reset->path : name);
    }
    const int64_t *previous = groups_committed(admin, group, &targets.partitions);
    struct group_offsets offsets = choice_group_offsets(admin, group->name, &targets);
    bool is_done = reset->is_dry_run || group_offsets_change_each(admin, GROUP_OFFSETS_COMMIT,
                                                                  &offsets, &group->coordinator);
    return is_done ? report(admin, reset, &offsets, previous, targets.ranges) : TOOL_FAILED;
}

static int find_and_reset(struct admin_client *admin, const struct reset *reset)
{
    struct groups groups = {0};
    struct group *group = groups_add(&groups, wire_string_from(tool_positional(admin->options, 0)));
    int status = groups_describe(admin, &groups) ? reset_group(admin, group, reset) : TOOL_FAILED;
    groups_free(&groups);
    return status;
}

static int run_group_reset_offsets(const struct tool_options *options)
{
    struct reset reset = {.path = tool_take_option(options, "--from-file"),
                          .is_dry_run = tool_has_flag(options, "--dry-run")};
    bool has_topics = tool_has_flag(options, "--topic") || tool_has_flag(options, "--all-topics");
    bool has_target = tool_has_flag(options, "--to") || tool_has_flag(options, "--shift");
    if (tool_positional(options, 0) == NULL ||
        (reset.path == NULL && !(has_topics && has_target))) {
        return tool_usage(
            "group reset-offsets needs a group, --topic and --to; --help shows other ways");
    }
    bool is_good = tool_check_exclusive(options, "--to --shift --from-file") &&
                   tool_check_exclusive(options, "--topic --all-topics --from-file") &&
                   tool_check_exclusive(options, "--partition --all-topics --from-file") &&
                   choice_check(options, "--topic") &&
                   choice_read_position(options, "--to", &reset.position) &&
                   tool_take_number(options, "--shift", -SHIFT_MAX, SHIFT_MAX, &reset.shift);
    if (!is_good) {
        return TOOL_USAGE;
    }
    return admin_connect(options->admin) ? find_and_reset(options->admin, &reset) : TOOL_FAILED;
}

const struct tool_command command_group_reset_offsets = {
    .group = "group",
    .name = "reset-offsets",
    .alias = "seek",
    .usage = "GROUP --topic NAME --to POSITION",
    .text = "Sets the offsets at which a group without members continues.",
    .details = "POSITION: beginning, end, an offset, -N for N before the end, or a TIME.\n"
               "TIME: 1h (ago), 2026-03-01T14:30 (local), 2026-03-01T14:30:00Z, or\n"
               "@MILLISECONDS.",
    .options = TOOL_OPTIONS(
        {"--topic", 't', "NAME[,NAME...]", "the topics"},
        {"--all-topics", 'a', NULL, "all topics in which the group has offsets"},
        CHOICE_PARTITION_OPTION, {"--to", 0, "POSITION", "the new offset in each partition"},
        {"--shift", 0, "N", "move the committed offsets by N, or back by -N"},
        {"--from-file", 0, "FILE", "take lines of topic,partition,offset"},
        {"--dry-run", 0, NULL, "show what would happen, and change nothing"}),
    .examples = TOOL_EXAMPLES("flotilla group reset-offsets billing -t orders --to 1h --dry-run",
                              "flotilla group reset-offsets billing --all-topics --shift -100",
                              "flotilla group reset-offsets billing --from-file offsets.csv"),
    .positionals_max = 1,
    .run = run_group_reset_offsets,
};
