/* SPDX-License-Identifier: Apache-2.0
 *
 * principal_rules.c -- parses Kafka's rules and runs them with PCRE2.
 */
#include "auth/principal_rules.h"

#include "auth/java_pattern.h"
#include "auth/span.h"
#include "base/array.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>
#include <stdio.h>

#define REPLACEMENT_BYTES_MAX 1024
/* Rules run on a loop.  These limits end a match after about a millisecond. */
#define MATCH_STEPS_MAX 50000
#define MATCH_HEAP_KIB_MAX 1024

struct rule {
    pcre2_code *pattern;                     /* NULL: DEFAULT */
    char replacement[REPLACEMENT_BYTES_MAX]; /* in the form of PCRE2 */
    int (*change_case)(int letter);          /* NULL: none */
};

struct principal_rules {
    struct rule *rules;
    size_t count;
    size_t capacity;
};

/* Consumes text up to a slash that no backslash protects, and the slash. */
static bool cut_at_slash(struct span *rest, struct span *field)
{
    size_t length = 0;
    while (length < rest->length && rest->data[length] != '/') {
        length += rest->data[length] == '\\' ? 2 : 1;
    }
    *field = span_take(rest, length);
    return span_skip(rest, "/");
}

/* Consumes "{name}", or like Java as many digits as still name a group.  Returns the group's
 * number, or a negative one. */
static int read_group(struct span *rest, const pcre2_code *pattern)
{
    if (span_skip(rest, "{")) {
        struct span field;
        char name[64];
        bool has_name = span_cut(rest, '}', &field) && span_to_string(field, name, sizeof name);
        return has_name ? pcre2_substring_number_from_name(pattern, (PCRE2_SPTR)name) : -1;
    }
    uint32_t group_count = 0;
    pcre2_pattern_info(pattern, PCRE2_INFO_CAPTURECOUNT, &group_count);
    int group = -1;
    while (rest->length > 0 && isdigit((unsigned char)*rest->data)) {
        int longer = (group < 0 ? 0 : 10 * group) + *rest->data - '0';
        if (longer > (int)group_count) {
            break;
        }
        group = longer;
        span_take(rest, 1);
    }
    return group;
}

/* Rewrites a replacement of Java for PCRE2.  Returns the fault, or NULL. */
static const char *translate_replacement(struct span rest, struct rule *rule)
{
    for (size_t length = 0; rest.length > 0;) {
        char *end = rule->replacement + length;
        size_t room = sizeof rule->replacement - length;
        if (span_skip(&rest, "$")) {
            int group = read_group(&rest, rule->pattern);
            if (group < 0) {
                return "a $ in the replacement names no group of the pattern";
            }
            length += (size_t)snprintf(end, room, "${%d}", group);
        } else {
            span_skip(&rest, "\\");
            char letter = *span_take(&rest, 1).data;
            length += (size_t)snprintf(end, room, "%s%c", letter == '$' ? "$" : "", letter);
        }
        if (length >= sizeof rule->replacement) {
            return "the replacement is too long";
        }
    }
    return NULL;
}

/* Returns the fault, which may lie in scratch, or NULL. */
static const char *read_rule(struct span *rest, struct rule *rule, char *scratch, size_t size)
{
    struct span pattern;
    struct span replacement;
    if (span_skip(rest, "DEFAULT")) {
        return NULL;
    }
    if (!span_skip(rest, "RULE:") || !cut_at_slash(rest, &pattern) ||
        !cut_at_slash(rest, &replacement)) {
        return "write DEFAULT or RULE:pattern/replacement/";
    }
    if (span_skip(rest, "L")) {
        rule->change_case = tolower;
    } else if (span_skip(rest, "U")) {
        rule->change_case = toupper;
    }
    int code;
    PCRE2_SIZE offset;
    char *translated = java_pattern_translate(pattern);
    rule->pattern = pcre2_compile((PCRE2_SPTR)translated, PCRE2_ZERO_TERMINATED,
                                  PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &code, &offset, NULL);
    memory_free(translated);
    if (rule->pattern == NULL) {
        pcre2_get_error_message(code, (PCRE2_UCHAR *)scratch, size);
        return scratch;
    }
    return translate_replacement(replacement, rule);
}

struct principal_rules *principal_rules_parse(const char *text, char *error, size_t error_size)
{
    struct principal_rules *rules = memory_allocate_zeroed(sizeof *rules);
    struct span rest = span_of(text != NULL && text[0] != '\0' ? text : "DEFAULT");
    span_trim(&rest);
    do {
        char scratch[128];
        array_reserve(rules->rules, rules->capacity, rules->count + 1);
        struct rule *rule = &rules->rules[rules->count++];
        *rule = (struct rule){0};
        const char *fault = read_rule(&rest, rule, scratch, sizeof scratch);
        span_trim(&rest);
        if (fault == NULL && rest.length > 0 && !span_skip(&rest, ",")) {
            fault = "a comma must follow the rule; write a slash inside a rule as \\/";
        }
        if (fault != NULL) {
            snprintf(error, error_size, "rule %zu: %s", rules->count, fault);
            principal_rules_free(rules);
            return NULL;
        }
        span_trim(&rest);
    } while (rest.length > 0);
    return rules;
}

void principal_rules_free(struct principal_rules *rules)
{
    if (rules == NULL) {
        return;
    }
    for (size_t i = 0; i < rules->count; i++) {
        pcre2_code_free(rules->rules[i].pattern);
    }
    memory_free(rules->rules);
    memory_free(rules);
}

static pcre2_match_context *limits_new(void)
{
    pcre2_match_context *limits = pcre2_match_context_create(NULL);
    ensure(limits != NULL);
    pcre2_set_match_limit(limits, MATCH_STEPS_MAX);
    pcre2_set_heap_limit(limits, MATCH_HEAP_KIB_MAX);
    return limits;
}

/* Returns PCRE2's code, which is negative unless the whole subject matches. */
static int match_whole(const struct rule *rule, pcre2_match_context *limits, const char *subject)
{
    pcre2_match_data *match = pcre2_match_data_create_from_pattern(rule->pattern, NULL);
    ensure(match != NULL);
    int code = pcre2_match(rule->pattern, (PCRE2_SPTR)subject, PCRE2_ZERO_TERMINATED, 0,
                           PCRE2_ANCHORED | PCRE2_ENDANCHORED, match, limits);
    pcre2_match_data_free(match);
    return code;
}

/* Searches anew and replaces every match, as Kafka does. */
static bool replace(const struct rule *rule, pcre2_match_context *limits, const char *subject,
                    char *user, size_t user_size)
{
    PCRE2_SIZE length = user_size;
    if (pcre2_substitute(rule->pattern, (PCRE2_SPTR)subject, PCRE2_ZERO_TERMINATED, 0,
                         PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_UNSET_EMPTY, NULL, limits,
                         (PCRE2_SPTR)rule->replacement, PCRE2_ZERO_TERMINATED, (PCRE2_UCHAR *)user,
                         &length) <= 0) {
        return false;
    }
    for (size_t i = 0; rule->change_case != NULL && i < length; i++) {
        user[i] = (char)rule->change_case((unsigned char)user[i]);
    }
    return length > 0;
}

bool principal_rules_apply(const struct principal_rules *rules, const char *subject, char *user,
                           size_t user_size)
{
    for (size_t i = 0; i < rules->count; i++) {
        const struct rule *rule = &rules->rules[i];
        if (rule->pattern == NULL) {
            return subject[0] != '\0' && span_to_string(span_of(subject), user, user_size);
        }
        pcre2_match_context *limits = limits_new();
        int code = match_whole(rule, limits, subject);
        bool is_named = code >= 0 && replace(rule, limits, subject, user, user_size);
        pcre2_match_context_free(limits);
        /* A match that fails at a limit ends the search: a later rule could give another name. */
        if (code != PCRE2_ERROR_NOMATCH) {
            return is_named;
        }
    }
    return false;
}
