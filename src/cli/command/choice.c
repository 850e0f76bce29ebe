/* SPDX-License-Identifier: Apache-2.0
 *
 * choice.c -- see choice.h.
 */
#include "cli/command/choice.h"

#include "cli/client/partitions.h"
#include "cli/tool/names.h"
#include "cli/tool/units.h"
#include "help/suggestion.h"

#include <regex.h>
#include <string.h>
#include <sys/param.h>

/* ---- Topics and partitions ---- */

struct admin_topic *choice_find_topic(const struct admin_client *admin, const char *name)
{
    const struct security *security = admin->options->security;
    struct admin_topic *topic = admin_find_topic(admin, wire_string_from(name));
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

static bool choose_matches(struct admin_client *admin, const char *pattern)
{
    regex_t expression;
    bool is_any = false;
    if (!compile(&expression, pattern)) {
        return false;
    }
    for (int32_t i = 0; i < admin->topic_count; i++) {
        struct admin_topic *topic = &admin->topics[i];
        regmatch_t match;
        if (!topic->is_internal && regexec(&expression, topic->name, 1, &match, 0) == 0 &&
            match.rm_so == 0 && topic->name[match.rm_eo] == 0) {
            topic->is_chosen = is_any = true;
        }
    }
    regfree(&expression);
    if (!is_any && !tool_has_flag(admin->options, "--if-exists")) {
        tool_fail("no topic matches '%s'; a pattern covers the whole name, as in 'logs.*'",
                  pattern);
        return false;
    }
    return true;
}

static bool choose_topics(struct admin_client *admin, const char *option)
{
    const struct tool_options *options = admin->options;
    struct names names = {0};
    const char *pattern;
    bool is_good = true;
    if (tool_has_flag(options, "--regex")) {
        for (int cursor = 0;
             is_good && (pattern = tool_next_value(options, option, &cursor)) != NULL;) {
            is_good = choose_matches(admin, pattern);
        }
        return is_good;
    }
    names_add_arguments(&names, options, option);
    for (size_t i = 0; i < names.count; i++) {
        struct admin_topic *topic = admin_find_topic(admin, wire_string_from(names.items[i]));
        if (topic != NULL) {
            topic->is_chosen = true;
        } else if (!tool_has_flag(options, "--if-exists")) {
            choice_find_topic(admin, names.items[i]); /* for its message */
            is_good = false;
        }
    }
    names_free(&names);
    return is_good;
}

/* topic NULL: only checks the numbers. */
static bool choose_partitions(struct admin_topic *topic, const struct names *numbers)
{
    for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        topic->partitions[i].is_chosen = numbers->count == 0;
    }
    for (size_t i = 0; i < numbers->count; i++) {
        int64_t index;
        if (!tool_parse_number("--partition", numbers->items[i], 0, INT32_MAX, &index)) {
            return false;
        }
        if (topic != NULL && index >= topic->partition_count) {
            tool_fail("%s: partition %lld does not exist: the topic has %d", topic->name,
                      (long long)index, topic->partition_count);
            return false;
        }
        if (topic != NULL) {
            topic->partitions[index].is_chosen = true;
        }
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
    bool is_good = choose_partitions(NULL, &numbers);
    names_free(&numbers);
    return is_good;
}

bool choice_take(struct admin_client *admin, const char *option)
{
    struct names numbers = {0};
    bool takes_all = tool_take_option(admin->options, option) == NULL;
    bool is_good = choose_topics(admin, option);
    names_add_arguments(&numbers, admin->options, "--partition");
    for (int32_t i = 0; i < admin->topic_count && is_good; i++) {
        struct admin_topic *topic = &admin->topics[i];
        topic->is_chosen = topic->is_chosen || takes_all;
        is_good = !topic->is_chosen || choose_partitions(topic, &numbers);
    }
    names_free(&numbers);
    return is_good;
}

struct admin_partition *choice_next(const struct admin_client *admin,
                                    struct admin_partition *partition)
{
    const struct admin_partition *end = admin->partitions + admin->partition_count;
    for (partition = partition != NULL ? partition + 1 : admin->partitions; partition < end;
         partition++) {
        if (partition->is_chosen) {
            return partition;
        }
    }
    return NULL;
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
        tool_usage(
            "%s: '%s' is not a number, beginning, end, or a time such as 1h or 2026-03-01T14:30",
            option, text);
        return false;
    }
    return true;
}

bool choice_locate(struct admin_client *admin, struct position position)
{
    if (!partitions_list_offsets(admin)) {
        return false;
    }
    if (position.kind == POSITION_TIME) {
        return partitions_search_time(admin, position.number);
    }
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        int64_t *offsets = at->offsets;
        if (position.kind == POSITION_BEFORE_END) {
            offsets[OFFSET_TARGET] =
                MAX(offsets[OFFSET_END] - position.number, offsets[OFFSET_START]);
        } else {
            offsets[OFFSET_TARGET] =
                position.kind == POSITION_OFFSET ? position.number : offsets[OFFSET_START];
        }
    }
    return true;
}

bool choice_check_targets(const struct admin_client *admin)
{
    for (struct admin_partition *at = NULL; (at = choice_next(admin, at)) != NULL;) {
        long long target = at->offsets[OFFSET_TARGET];
        long long start = at->offsets[OFFSET_START];
        long long end = at->offsets[OFFSET_END];
        if (target < start || target > end) {
            tool_fail("%s-%d has the offsets from %lld to %lld, not %lld; nothing was changed",
                      at->topic->name, at->index, start, end, target);
            return false;
        }
    }
    return true;
}
