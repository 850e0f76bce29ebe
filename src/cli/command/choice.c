/* SPDX-License-Identifier: Apache-2.0
 *
 * choice.c -- see choice.h.
 */
#include "cli/command/choice.h"

#include "cli/tool/names.h"
#include "cli/tool/units.h"
#include "help/suggestion.h"

#include <regex.h>
#include <string.h>
#include <sys/param.h>

/* ---- Topics and partitions ---- */

const struct admin_topic *choice_find_topic(const struct admin_client *admin, const char *name)
{
    const struct security *security = admin->options->security;
    const struct admin_topic *topic = admin_find_topic(admin, wire_string_from(name));
    if (topic == NULL) {
        struct suggestion suggestion = {.typed = name};
        bool has_principal = security->mechanism != NULL || security->tls_certificate != NULL;
        for (int32_t i = 0; i < admin->topic_count; i++) {
            suggestion_offer(&suggestion, admin->topics[i].name, admin->topics[i].name);
        }
        tool_fail("%s: there is no such topic%s%s", name,
                  has_principal ? ", or you are not authorized to see it" : "", suggestion.text);
    }
    return topic;
}

int choice_count_partitions(struct admin_client *admin, const char *topic)
{
    const struct admin_topic *found = admin_connect(admin) ? choice_find_topic(admin, topic) : NULL;
    return found != NULL ? found->partition_count : -1;
}

static bool compile(regex_t *expression, const char *pattern)
{
    char text[128];
    int error = regcomp(expression, pattern, REG_EXTENDED);
    if (error != 0) {
        regerror(error, expression, text, sizeof text);
        tool_usage("'%s' is no regular expression: %s", pattern, text);
    }
    return error == 0;
}

static bool mark_matches(const struct admin_client *admin, const char *pattern, bool *is_named)
{
    regex_t expression;
    bool is_any = false;
    if (!compile(&expression, pattern)) {
        return false;
    }
    for (int32_t i = 0; i < admin->topic_count; i++) {
        const struct admin_topic *topic = &admin->topics[i];
        regmatch_t match;
        if (!topic->is_internal && regexec(&expression, topic->name, 1, &match, 0) == 0 &&
            match.rm_so == 0 && topic->name[match.rm_eo] == 0) {
            is_named[i] = is_any = true;
        }
    }
    regfree(&expression);
    if (!is_any && !tool_has_flag(admin->options, "--if-exists")) {
        return tool_refuse("no topic matches '%s'; a pattern covers the whole name, as in 'logs.*'",
                           pattern);
    }
    return true;
}

/* is_named: for each topic of the client. */
static bool mark_topics(const struct admin_client *admin, const char *option, bool *is_named)
{
    const struct tool_options *options = admin->options;
    struct names names = {0};
    const char *pattern;
    bool is_good = true;
    if (tool_has_flag(options, "--regex")) {
        for (int cursor = 0;
             is_good && (pattern = tool_next_value(options, option, &cursor)) != NULL;) {
            is_good = mark_matches(admin, pattern, is_named);
        }
        return is_good;
    }
    names_add_arguments(&names, options, option);
    for (size_t i = 0; i < names.count; i++) {
        const struct admin_topic *topic = admin_find_topic(admin, wire_string_from(names.items[i]));
        if (topic != NULL) {
            is_named[topic - admin->topics] = true;
        } else if (!tool_has_flag(options, "--if-exists")) {
            choice_find_topic(admin, names.items[i]); /* for its message */
            is_good = false;
        }
    }
    names_free(&names);
    return is_good;
}

static bool parse_partition(const char *text, int64_t *index)
{
    return tool_parse_number("--partition", text, 0, INT32_MAX, index);
}

static bool add_partitions(struct admin_client *admin, const struct admin_topic *topic,
                           const struct names *numbers, struct partition_set *partitions)
{
    if (numbers->count == 0) {
        partition_set_add_topic(admin, partitions, topic);
    }
    for (size_t i = 0; i < numbers->count; i++) {
        int64_t index;
        if (!parse_partition(numbers->items[i], &index)) {
            return false;
        }
        if (index >= topic->partition_count) {
            return tool_refuse("%s: partition %lld does not exist: the topic has %d", topic->name,
                               (long long)index, topic->partition_count);
        }
        partition_set_add(admin, partitions, &topic->partitions[index]);
    }
    return true;
}

bool choice_check(const struct tool_options *options, const char *option)
{
    struct names numbers = {0};
    bool has_patterns = tool_has_flag(options, "--regex");
    const char *pattern;
    for (int cursor = 0;
         has_patterns && (pattern = tool_next_value(options, option, &cursor)) != NULL;) {
        regex_t expression;
        if (!compile(&expression, pattern)) {
            return false;
        }
        regfree(&expression);
    }
    names_add_arguments(&numbers, options, "--partition");
    bool is_good = true;
    for (size_t i = 0; is_good && i < numbers.count; i++) {
        int64_t index;
        is_good = parse_partition(numbers.items[i], &index);
    }
    names_free(&numbers);
    return is_good;
}

bool choice_take(struct admin_client *admin, const char *option, struct choice *choice)
{
    struct names numbers = {0};
    bool *is_named = admin_allocate(admin, (size_t)admin->topic_count, sizeof *is_named);
    bool takes_all = tool_take_option(admin->options, option) == NULL;
    bool is_good = mark_topics(admin, option, is_named);
    *choice = (struct choice){.topics = admin_new_topic_list(admin)};
    names_add_arguments(&numbers, admin->options, "--partition");
    for (int32_t i = 0; i < admin->topic_count && is_good; i++) {
        if (is_named[i] || takes_all) {
            choice->topics.items[choice->topics.count++] = &admin->topics[i];
            is_good = add_partitions(admin, &admin->topics[i], &numbers, &choice->partitions);
        }
    }
    names_free(&numbers);
    return is_good;
}

/* ---- Offsets ---- */

bool choice_read_position(const struct tool_options *options, const char *option,
                          struct position *position)
{
    const char *text = tool_take_option(options, option);
    if (text == NULL) {
        return true;
    }
    const char *digits = text + (*text == '-' || *text == '+');
    *position = (struct position){POSITION_BEGINNING, 0};
    if (strcmp(text, "beginning") == 0 || strcmp(text, "earliest") == 0) {
        return true;
    }
    if (strcmp(text, "end") == 0 || strcmp(text, "latest") == 0) {
        position->kind = POSITION_BEFORE_END;
        return true;
    }
    if (digits[strspn(digits, "0123456789")] == 0) {
        position->kind = *text == '-' ? POSITION_BEFORE_END : POSITION_OFFSET;
        return tool_parse_number(option, digits, 0, INT64_MAX, &position->number);
    }
    position->kind = POSITION_TIME;
    if (!units_parse_time(text, units_now_ms(), &position->number)) {
        return tool_refuse(
            "%s: '%s' is not a number, beginning, end, or a time such as 1h or 2026-03-01T14:30",
            option, text);
    }
    return true;
}

bool choice_locate(struct admin_client *admin, const struct partition_set *partitions,
                   struct position position, struct targets *targets)
{
    targets->partitions = *partitions;
    if (!partitions_list_ranges(admin, partitions, &targets->ranges)) {
        return false;
    }
    if (position.kind == POSITION_TIME) {
        return partitions_search_time(admin, partitions, targets->ranges, position.number,
                                      &targets->offsets);
    }
    targets->offsets = admin_allocate(admin, (size_t)partitions->count, sizeof *targets->offsets);
    for (int32_t i = 0; i < partitions->count; i++) {
        const struct offset_range range = targets->ranges[i];
        if (position.kind == POSITION_BEFORE_END) {
            targets->offsets[i] = MAX(range.end - position.number, range.start);
        } else {
            targets->offsets[i] = position.kind == POSITION_OFFSET ? position.number : range.start;
        }
    }
    return true;
}

bool choice_check_targets(const struct targets *targets)
{
    for (int32_t i = 0; i < targets->partitions.count; i++) {
        const struct admin_partition *at = targets->partitions.items[i];
        long long target = targets->offsets[i];
        long long start = targets->ranges[i].start;
        long long end = targets->ranges[i].end;
        if (target < start || target > end) {
            return tool_refuse(
                "%s-%d has the offsets from %lld to %lld, not %lld; nothing was changed",
                at->topic->name, at->index, start, end, target);
        }
    }
    return true;
}

struct group_offsets choice_group_offsets(struct admin_client *admin, struct wire_string group,
                                          const struct targets *targets)
{
    int32_t count = targets->partitions.count;
    struct group_offset *items = admin_allocate(admin, (size_t)count, sizeof *items);
    for (int32_t i = 0; i < count; i++) {
        const struct admin_partition *at = targets->partitions.items[i];
        items[i] = (struct group_offset){
            .topic = at->topic->name, .partition = at->index, .offset = targets->offsets[i]};
    }
    return (struct group_offsets){.group = group, .items = items, .count = count};
}
