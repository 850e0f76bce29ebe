/* SPDX-License-Identifier: Apache-2.0
 *
 * group_reset.c -- flotilla group reset-offsets.  All new offsets are checked before one request
 * commits them.
 */
#include "cli/client/groups.h"
#include "cli/client/partitions.h"
#include "cli/command/choice.h"
#include "cli/command/command_table.h"
#include "cli/tool/offset_file.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"
#include "wire/offset_commit.h"

#include <sys/param.h>

#define SHIFT_MAX (INT64_MAX / 4)

struct reset {
    struct position position;
    int64_t shift;
    const char *path; /* of the file with offsets, or NULL */
    bool is_dry_run;
    int64_t *committed; /* for each partition of the admin client; -1: no offset */
};

/* ---- The new offsets ---- */

/* Returns NULL, or what is wrong with the line. */
static const char *take_line(struct admin_client *admin, struct line line)
{
    struct offset_row row;
    enum offset_line kind = offset_file_read_line(line, &row);
    if (kind != OFFSET_LINE_ROW) {
        return kind == OFFSET_LINE_EMPTY ? NULL : "write topic,partition,offset with plain numbers";
    }
    struct admin_partition *partition =
        admin_find_partition(admin, wire_string_from(row.topic), row.partition);
    if (partition == NULL) {
        return "there is no such topic or partition";
    }
    if (partition->is_chosen) {
        return "the partition stands twice";
    }
    partition->is_chosen = true;
    partition->offsets[OFFSET_TARGET] = row.offset;
    return NULL;
}

static bool take_file(struct admin_client *admin, const char *path)
{
    struct line_reader reader;
    struct line line;
    const char *problem = NULL;
    line_reader_open(&reader, path);
    while (problem == NULL && line_reader_next_text(&reader, &line)) {
        problem = take_line(admin, line);
    }
    if (problem != NULL) {
        tool_fail("%s:%llu: '%.*s': %s", reader.name, reader.number, (int)MIN(line.length, 100),
                  line.data, problem);
    } else if (reader.error != NULL) {
        tool_fail("%s: %s", reader.name, reader.error);
    }
    line_reader_close(&reader);
    return problem == NULL && reader.error == NULL;
}

static void take_committed(struct admin_client *admin, const struct group *group,
                           struct reset *reset)
{
    reset->committed =
        admin_allocate(admin, (size_t)admin->partition_count, sizeof *reset->committed);
    for (int32_t i = 0; i < admin->partition_count; i++) {
        reset->committed[i] = -1;
    }
    FOR_EACH_ITEM (row, json_object_get(group->document, "offsets")) {
        struct admin_partition *partition = groups_partition(admin, row);
        if (partition != NULL) {
            reset->committed[partition - admin->partitions] = member_number(row, "offset");
            partition->topic->is_chosen = tool_has_flag(admin->options, "--all-topics");
        }
    }
    for (int32_t i = 0; i < admin->partition_count; i++) {
        admin->partitions[i].is_chosen = admin->partitions[i].topic->is_chosen;
    }
}

static void shift(struct admin_client *admin, const struct reset *reset)
{
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        int64_t committed = reset->committed[at - admin->partitions];
        int64_t target = MIN(committed, SHIFT_MAX) + reset->shift;
        target = MAX(target, at->offsets[OFFSET_START]);
        at->offsets[OFFSET_TARGET] = MIN(target, at->offsets[OFFSET_END]);
        if (committed < 0) {
            tool_fail("%s-%d is left out, as it has no committed offset", at->topic->name,
                      at->index);
            at->is_chosen = false;
        }
    }
}

static bool find_targets(struct admin_client *admin, const struct reset *reset)
{
    if (reset->path != NULL) {
        return take_file(admin, reset->path) && partitions_list_offsets(admin);
    }
    if ((tool_has_flag(admin->options, "--topic") && !choice_take(admin, "--topic")) ||
        !choice_locate(admin, reset->position)) {
        return false;
    }
    if (tool_has_flag(admin->options, "--shift")) {
        shift(admin, reset);
    }
    return true;
}

/* ---- The commit ---- */

/* Leaves final errors in the partitions, as the broker may take some offsets and refuse others. */
static int16_t take_results(struct admin_client *admin,
                            const struct offset_commit_response *response)
{
    for (int32_t i = 0; i < response->topics_count; i++) {
        const struct offset_commit_response_offset_commit_response_topic *topic =
            &response->topics[i];
        for (int32_t j = 0; j < topic->partitions_count; j++) {
            int16_t error = topic->partitions[j].error_code;
            struct admin_partition *partition =
                admin_find_partition(admin, topic->name, topic->partitions[j].partition_index);
            if (error == WIRE_ERROR_UNKNOWN_MEMBER_ID) {
                return WIRE_ERROR_NON_EMPTY_GROUP;
            }
            if (error == WIRE_ERROR_GROUP_AUTHORIZATION_FAILED ||
                wire_error_is_retriable((enum wire_error)error)) {
                return error;
            }
            if (partition != NULL) {
                partition->error = error;
            }
        }
    }
    return WIRE_ERROR_NONE;
}

static int16_t request_commit(struct admin_client *admin, struct admin_broker *coordinator,
                              void *context)
{
    struct group *group = context;
    struct offset_commit_request_offset_commit_request_partition *next =
        admin_allocate(admin, (size_t)admin->partition_count, sizeof *next);
    const struct admin_topic *topic = NULL;
    struct offset_commit_request request;
    struct offset_commit_response response;
    offset_commit_request_init(&request);
    request.group_id = group->name;
    request.topics = admin_allocate(admin, (size_t)admin->topic_count, sizeof *request.topics);
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL; next++) {
        if (at->topic != topic) {
            topic = at->topic;
            request.topics[request.topics_count].name = wire_string_from(topic->name);
            request.topics[request.topics_count++].partitions = next;
        }
        request.topics[request.topics_count - 1].partitions_count++;
        offset_commit_request_offset_commit_request_partition_init(next);
        next->partition_index = at->index;
        next->committed_offset = at->offsets[OFFSET_TARGET];
        at->error = WIRE_ERROR_UNKNOWN_SERVER_ERROR;
    }
    if (!ADMIN_CALL(admin, coordinator, offset_commit, &request, &response)) {
        return WIRE_ERROR_NETWORK_EXCEPTION;
    }
    return take_results(admin, &response);
}

static int report(const struct admin_client *admin, const char *name, const struct reset *reset)
{
    const struct table_column columns[] = {
        {"TOPIC", .text = "topic"},
        {">PARTITION", .number = "partition"},
        {reset->is_dry_run ? ">IS" : ">WAS", .number = "previous"},
        {reset->is_dry_run ? ">WOULD BE" : ">IS", .number = "offset"},
        {">LAG", .number = "lag"},
        {0}};
    json_t *rows = json_array();
    int status = TOOL_DONE;
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        if (at->error != WIRE_ERROR_NONE) {
            status =
                tool_fail("%s-%d: %s", at->topic->name, at->index, admin_error_text(at->error));
            continue;
        }
        long long offset = at->offsets[OFFSET_TARGET];
        json_t *row =
            json_pack("{so so si sI so sb}", "group", tool_json_text(name), "topic",
                      tool_json_text(at->topic->name), "partition", at->index, "offset", offset,
                      "previous", tool_json_number(reset->committed[at - admin->partitions]),
                      "dry_run", reset->is_dry_run);
        if (admin->options->prefers_tables) {
            json_object_set_new(row, "lag", json_integer(at->offsets[OFFSET_END] - offset));
            json_array_append_new(rows, row);
        } else {
            tool_report(admin->options, row, "%s %s %s-%d from %lld\n", tool_shown(name),
                        reset->is_dry_run ? "would read" : "reads", tool_shown(at->topic->name),
                        at->index, offset);
        }
    }
    if (admin->options->prefers_tables) {
        table_print(rows, columns);
    }
    json_decref(rows);
    return status;
}

static int reset_group(struct admin_client *admin, struct group *group, struct reset *reset)
{
    const char *name = group->name.data;
    if (member_length(group->document, "members") > 0) {
        tool_fail("%s: the group has members, which would not notice new offsets: stop them first",
                  name);
        if (!reset->is_dry_run) {
            return TOOL_FAILED;
        }
    }
    take_committed(admin, group, reset);
    if (!find_targets(admin, reset) || !choice_check_targets(admin)) {
        return TOOL_FAILED;
    }
    if (choice_next(admin, NULL) == NULL) {
        return tool_fail("%s has no offsets; nothing was changed",
                         reset->path != NULL ? reset->path : name);
    }
    return reset->is_dry_run || groups_call(admin, group, request_commit)
               ? report(admin, name, reset)
               : TOOL_FAILED;
}

static int find_and_reset(struct admin_client *admin, struct reset *reset)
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
    .name_stand_ins = "",
    .run = run_group_reset_offsets,
};
