/* SPDX-License-Identifier: Apache-2.0
 *
 * choice.c -- see choice.h.
 */
#include "cli/command/choice.h"

#include "cli/client/measure.h"
#include "cli/tool/names.h"
#include "cli/tool/units.h"
#include "help/suggestion.h"

#include <regex.h>
#include <string.h>
#include <sys/param.h>

/* ---- Topics and partitions ---- */

struct survey_topic *choice_find_topic(const struct survey *survey, const char *name)
{
    const struct security *security = survey->options->security;
    struct survey_topic *topic = survey_topic(survey, wire_string_from(name));
    if (topic == NULL) {
        struct suggestion suggestion = {.typed = name};
        bool has_principal = security->mechanism != NULL || security->tls_certificate != NULL;
        for (int32_t i = 0; i < survey->topic_count; i++) {
            suggestion_offer(&suggestion, survey->topics[i].name, survey->topics[i].name);
        }
        tool_fail("%s: there is no such topic%s%s", name,
                  has_principal ? ", or you are not authorized to see it" : "", suggestion.text);
    }
    return topic;
}

int choice_count_partitions(const struct tool_options *options, const char *topic)
{
    struct survey survey;
    const struct survey_topic *found = NULL;
    if (survey_open(&survey, options)) {
        found = choice_find_topic(&survey, topic);
    } else {
        tool_fail("%s", survey.error);
    }
    int count = found != NULL ? found->partition_count : -1;
    survey_close(&survey);
    return count;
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

static bool choose_matches(struct survey *survey, const char *pattern)
{
    regex_t expression;
    bool is_any = false;
    if (!compile(&expression, pattern)) {
        return false;
    }
    for (int32_t i = 0; i < survey->topic_count; i++) {
        struct survey_topic *topic = &survey->topics[i];
        regmatch_t match;
        if (!topic->is_internal && regexec(&expression, topic->name, 1, &match, 0) == 0 &&
            match.rm_so == 0 && topic->name[match.rm_eo] == 0) {
            topic->is_chosen = is_any = true;
        }
    }
    regfree(&expression);
    if (!is_any) {
        tool_fail("no topic matches '%s'; a pattern covers the whole name, as in 'logs.*'",
                  pattern);
    }
    return is_any;
}

static bool choose_topics(struct survey *survey, const char *option)
{
    const struct tool_options *options = survey->options;
    struct names names = {0};
    const char *pattern;
    bool is_good = true;
    if (tool_has_flag(options, "--regex")) {
        for (int cursor = 0;
             is_good && (pattern = tool_next_value(options, option, &cursor)) != NULL;) {
            is_good = choose_matches(survey, pattern);
        }
        return is_good;
    }
    names_add_arguments(&names, options, option);
    for (size_t i = 0; i < names.count; i++) {
        struct survey_topic *topic = choice_find_topic(survey, names.items[i]);
        if (topic != NULL) {
            topic->is_chosen = true;
        } else {
            is_good = false;
        }
    }
    names_free(&names);
    return is_good;
}

/* topic NULL: only checks the numbers. */
static bool choose_partitions(struct survey_topic *topic, const struct names *numbers)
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

bool choice_take(struct survey *survey, const char *option)
{
    struct names numbers = {0};
    bool takes_all = tool_take_option(survey->options, option) == NULL;
    bool is_good = choose_topics(survey, option);
    names_add_arguments(&numbers, survey->options, "--partition");
    for (int32_t i = 0; i < survey->topic_count && is_good; i++) {
        struct survey_topic *topic = &survey->topics[i];
        topic->is_chosen = topic->is_chosen || takes_all;
        is_good = !topic->is_chosen || choose_partitions(topic, &numbers);
    }
    names_free(&numbers);
    return is_good;
}

struct survey_partition *choice_next(const struct survey *survey,
                                     struct survey_partition *partition)
{
    const struct survey_partition *end = survey->partitions + survey->partition_count;
    for (partition = partition != NULL ? partition + 1 : survey->partitions; partition < end;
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

bool choice_locate(struct survey *survey, struct position position)
{
    if (!measure_bounds(survey)) {
        return false;
    }
    if (position.kind == POSITION_TIME) {
        return measure_time(survey, position.number);
    }
    for (struct survey_partition *at = NULL; (at = choice_next(survey, at)) != NULL;) {
        int64_t *offsets = at->offsets;
        if (position.kind == POSITION_BEFORE_END) {
            offsets[SURVEY_TARGET] =
                MAX(offsets[SURVEY_END] - position.number, offsets[SURVEY_START]);
        } else {
            offsets[SURVEY_TARGET] =
                position.kind == POSITION_OFFSET ? position.number : offsets[SURVEY_START];
        }
    }
    return true;
}

bool choice_check_targets(const struct survey *survey)
{
    for (struct survey_partition *at = NULL; (at = choice_next(survey, at)) != NULL;) {
        long long target = at->offsets[SURVEY_TARGET];
        long long start = at->offsets[SURVEY_START];
        long long end = at->offsets[SURVEY_END];
        if (target < start || target > end) {
            tool_fail("%s-%d has the offsets from %lld to %lld, not %lld; nothing was changed",
                      at->topic->name, at->index, start, end, target);
            return false;
        }
    }
    return true;
}
