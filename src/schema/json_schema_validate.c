/* SPDX-License-Identifier: Apache-2.0
 *
 * json_schema_validate.c -- checks a value against a JSON Schema, within the limits of a walk.
 *
 * Formats and unknown keywords assert nothing, as the specification says.  The verdict is unknown
 * where it depends on unevaluatedProperties, unevaluatedItems or a dynamic reference.
 */
#include "base/memory.h"
#include "pattern/pattern.h"
#include "schema/json_schema.h"

#include <stdlib.h>
#include <string.h>

#define DEPTH_MAX 512
#define PATTERNS_KEPT 64 /* of the largest size; more small ones fit */
#define BYTES_PER_INSTRUCTION 256
#define BYTES_PER_STATE 1024 /* RE2 may keep a state for each byte of a text */
#define REPETITION_MAX 1000L /* in one pair of braces of RE2 */
#define PATTERN_COMPILE_STEPS 2000
#define PATTERN_BYTES_PER_STEP 256 /* of a look-up */
#define STEPS_PER_INSTRUCTION 4    /* of a pattern that is compiled */
#define INSTRUCTIONS_MAX 9000      /* RE2 gives up near this size */
#define BYTES_PER_STEP 16

/* ---- The walk ---- */

bool walk_spend(struct walk *walk, size_t steps)
{
    walk->steps -= walk->steps >= 0 ? (int64_t)steps : 0;
    return walk->steps >= 0;
}

bool walk_descend(struct walk *walk)
{
    walk->steps = walk->depth < DEPTH_MAX ? walk->steps : -1;
    walk->depth += walk_spend(walk, 1);
    return walk->steps >= 0;
}

char *walk_enter(struct walk *walk, const char *name, size_t index)
{
    size_t length = strlen(walk->path);
    char *end = walk->path + length;
    if (name != NULL) {
        (void)snprintf(end, sizeof walk->path - length, ".%.80s", name);
    } else {
        (void)snprintf(end, sizeof walk->path - length, index == SIZE_MAX ? "[*]" : "[%zu]", index);
    }
    return end;
}

void walk_end(struct walk *walk)
{
    size_t position = 0;
    for (struct pattern *pattern; (pattern = map_next(&walk->patterns, &position)) != NULL;) {
        pattern_free(pattern);
    }
    map_free(&walk->patterns);
    map_init(&walk->patterns);
    map_free(&walk->refused_patterns);
    map_init(&walk->refused_patterns);
    walk->pattern_bytes = 0;
}

/* Writes x{1,1024} as x{1,1000}x{0,24}.  Returns the length of the braces, or 0 if they stay. */
static size_t split_repetition(struct schema_output *output, const char *atom, const char *braces)
{
    char *end;
    long least = strtol(braces + 1, &end, 10);
    long most = *end == ',' && end > braces + 1 ? strtol(end + 1, &end, 10) : least;
    if (*end != '}' || least < 0 || least > most || most <= REPETITION_MAX ||
        most > PATTERN_REPETITIONS_MAX) {
        return 0;
    }
    for (; most > 0; most -= REPETITION_MAX) {
        char counts[48];
        long part = least < REPETITION_MAX ? least : REPETITION_MAX;
        (void)snprintf(counts, sizeof counts, "{%ld,%ld}", part,
                       most < REPETITION_MAX ? most : REPETITION_MAX);
        schema_output_text(output, counts);
        schema_output_add(output, atom, most > REPETITION_MAX ? (size_t)(braces - atom) : 0);
        least -= part;
    }
    return (size_t)(end + 1 - braces);
}

/* Appends a pattern of ECMAScript in the spelling of RE2, which has no surrogates. */
static void translate_pattern(struct schema_output *output, const char *pattern)
{
    const char *atom = NULL; /* the class of characters that ends here */
    bool in_class = false;
    for (size_t length; *pattern != '\0'; pattern += length) {
        bool is_escape = pattern[0] == '\\' && pattern[1] != '\0';
        length = *pattern == '{' && !in_class && atom != NULL
                     ? split_repetition(output, atom, pattern)
                     : 0;
        char code[12] = "";
        if (is_escape && pattern[1] == 'u' && strspn(pattern + 2, "0123456789abcdefABCDEF") >= 4) {
            (void)snprintf(code, sizeof code, "\\x{%.4s}", pattern + 2);
        }
        if (code[0] != '\0' && (strtol(code + 3, NULL, 16) & 0xf800) != 0xd800) {
            schema_output_text(output, code);
            length = 6;
        } else if (length == 0) {
            length = is_escape ? 2 : 1;
            schema_output_add(output, pattern, length);
        }
        if (!in_class) {
            atom = strchr(is_escape ? "dDsSwW" : "[.", pattern[is_escape]) != NULL ? pattern : NULL;
        }
        in_class = in_class ? *pattern != ']' : *pattern == '[';
    }
}

/* Writes out \s and \S, because RE2 knows only the white space of ASCII.  Each list has a class at
 * both ends, so that a hyphen beside it makes no range. */
static void translate_with_spaces(struct schema_output *output, const char *pattern)
{
    static const char spaces[] = "\\s\\v\\xa0\u1680\u2000-\u200a\u2028\u2029"
                                 "\u202f\u205f\u3000\ufeff\\s";
    static const char others[] = "\\d\\x00-\\x08\\x0e-\\x1f!-\\x9f\\xa1-\u167f\u1681-\u1fff"
                                 "\u200b-\u2027\\x{202a}-\\x{202e}\u2030-\u205e"
                                 "\u2060-\u2fff\u3001-\ufefe\uff00-\\x{10ffff}\\d";
    struct schema_output wide = {0};
    bool in_class = false;
    schema_output_text(&wide, "");
    for (size_t length; *pattern != '\0'; pattern += length) {
        length = pattern[0] == '\\' && pattern[1] != '\0' ? 2 : 1;
        if (length == 2 && (pattern[1] == 's' || pattern[1] == 'S')) {
            schema_output_text(&wide, in_class ? "" : "[");
            schema_output_text(&wide, pattern[1] == 's' ? spaces : others);
            schema_output_text(&wide, in_class ? "" : "]");
        } else {
            schema_output_add(&wide, pattern, length);
        }
        in_class = in_class ? *pattern != ']' : *pattern == '[';
    }
    translate_pattern(output, wide.bytes.data);
    memory_free(wide.bytes.data);
}

/* Looks in UTF-8 for the white space that RE2 lacks. */
static bool has_wide_space(const char *text, size_t length)
{
    uint32_t last = 0; /* three bytes */
    bool has = false;
    for (size_t i = 0; !has && i < length; i++) {
        last = (last << 8 | (uint8_t)text[i]) & 0xffffff;
        has = text[i] == '\v' || (last & 0xffff) == 0xc2a0 || last == 0xe19a80 ||
              (last >= 0xe28080 && last <= 0xe2808a) || last == 0xe280a8 || last == 0xe280a9 ||
              last == 0xe280af || last == 0xe2819f || last == 0xe38080 || last == 0xefbbbf;
    }
    return has;
}

/* Returns NULL if RE2 refuses the pattern, or the walk has no steps left to compile it. */
static struct pattern *program_of(struct walk *walk, const char *pattern, bool is_wide)
{
    size_t bytes = strlen(pattern) + is_wide; /* the key of a wide program includes the final 0 */
    struct pattern *compiled = map_get_bytes(&walk->patterns, pattern, bytes);
    if (compiled == NULL && map_get_bytes(&walk->refused_patterns, pattern, bytes) == NULL &&
        walk_spend(walk, PATTERN_COMPILE_STEPS + bytes)) {
        struct schema_output search = {0};
        const char *problem;
        schema_output_text(&search, "(?s:.*)(?:");
        (is_wide ? translate_with_spaces : translate_pattern)(&search, pattern);
        schema_output_text(&search, ")(?s:.*)");
        compiled =
            pattern_compile(search.bytes.data, search.bytes.length, PATTERN_FOR_UTF8, &problem);
        memory_free(search.bytes.data);
        if (compiled != NULL) {
            map_put_bytes(&walk->patterns, pattern, bytes, compiled);
            walk->pattern_bytes += BYTES_PER_INSTRUCTION * pattern_steps(compiled);
            walk_spend(walk, STEPS_PER_INSTRUCTION * pattern_steps(compiled));
        } else {
            map_put_bytes(&walk->refused_patterns, pattern, bytes, walk);
            walk_spend(walk,
                       strstr(problem, "too large") ? STEPS_PER_INSTRUCTION * INSTRUCTIONS_MAX : 0);
        }
    }
    return compiled;
}

enum verdict walk_matches(struct walk *walk, const char *pattern, const char *text, size_t length)
{
    size_t bytes = strlen(pattern);
    if (!walk_spend(walk, bytes / PATTERN_BYTES_PER_STEP)) {
        return VERDICT_UNKNOWN;
    }
    if (walk->patterns.count > PATTERNS_KEPT &&
        walk->pattern_bytes > (size_t)PATTERNS_KEPT * PATTERN_MEMORY_BYTES_MAX) {
        walk_end(walk);
    }
    /* Only texts that need it get the larger program, and only if RE2 takes its size. */
    bool is_wide = bytes <= PATTERN_BYTES_MAX &&
                   (strstr(pattern, "\\s") != NULL || strstr(pattern, "\\S") != NULL) &&
                   walk_spend(walk, length / PATTERN_BYTES_PER_STEP) &&
                   has_wide_space(text, length);
    struct pattern *compiled = is_wide ? program_of(walk, pattern, true) : NULL;
    if (compiled == NULL) {
        compiled = program_of(walk, pattern, false);
    }
    if (compiled == NULL || !walk_spend(walk, 1 + length * pattern_steps(compiled) / 256)) {
        return VERDICT_UNKNOWN;
    }
    walk->pattern_bytes += length * (BYTES_PER_STATE + sizeof(int) * pattern_steps(compiled));
    return pattern_matches(compiled, text, length) ? VERDICT_YES : VERDICT_NO;
}

/* ---- Verdicts ---- */

static enum verdict verdict_of(bool holds)
{
    return holds ? VERDICT_YES : VERDICT_NO;
}

static enum verdict both(enum verdict a, enum verdict b)
{
    return a < b ? a : b;
}

static enum verdict negated(enum verdict verdict)
{
    return (enum verdict)(VERDICT_YES - verdict);
}

static enum verdict implied(enum verdict condition, enum verdict consequence)
{
    return negated(both(condition, negated(consequence)));
}

/* Validates without a message, because a failure here need not fail the value. */
static enum verdict attempt(struct walk *walk, const struct node *node, const json_t *value)
{
    struct schema_error *error = walk->error;
    walk->error = NULL;
    enum verdict verdict = json_schema_validate(walk, node, value);
    walk->error = error;
    return verdict;
}

/* Validates against a node that may apply or not. */
static enum verdict validate_if(struct walk *walk, enum verdict applies, const struct node *node,
                                const json_t *value)
{
    if (applies == VERDICT_NO || node == NULL) {
        return VERDICT_YES;
    }
    return applies == VERDICT_YES ? json_schema_validate(walk, node, value)
                                  : implied(applies, attempt(walk, node, value));
}

static const struct rule *rule_named(const struct node *node, const char *keyword)
{
    const struct rule *rule = node->rules;
    while (rule != NULL && strcmp(rule->keyword, keyword) != 0) {
        rule = rule->next;
    }
    return rule;
}

/* ---- Rules ---- */

static bool is_within(const struct rule *bound, int sign, size_t count)
{
    char text[24];
    (void)snprintf(text, sizeof text, "%zu", count);
    return bound == NULL ||
           sign * json_number_compare(text, json_exact_text(bound->value, NULL)) >= 0;
}

static bool keeps_bound(struct walk *walk, const struct rule *rule, const json_t *value)
{
    int sign = rule->kind == RULE_MINIMUM ? 1 : -1;
    if (rule->types == TYPE_NUMBER) {
        return sign * json_number_compare(json_exact_text(value, NULL),
                                          json_exact_text(rule->value, NULL)) >=
               rule->is_exclusive;
    }
    size_t count = json_array_size(value) + json_object_size(value);
    size_t length = 0;
    const char *text = rule->types == TYPE_STRING ? json_exact_text(value, &length) : "";
    for (size_t i = 0; i < length; i++) {
        count += (text[i] & 0xc0) != 0x80;
    }
    walk_spend(walk, length / BYTES_PER_STEP);
    return is_within(rule, sign, count);
}

/* Looks for the value's canonical text in a set, and adds it on demand. */
static bool is_in_set(struct walk *walk, json_t *set, const json_t *value, bool adds)
{
    struct schema_bytes text = json_exact_print(value, JSON_CANONICAL);
    bool is_found = json_object_get(set, text.data) != NULL;
    if (adds) {
        json_object_set_new(set, text.data, json_null());
    }
    walk_spend(walk, 1 + text.length / 4);
    memory_free(text.data);
    return is_found;
}

static bool has_unique_items(struct walk *walk, const json_t *array)
{
    json_t *seen = json_object();
    size_t i = 0;
    while (i < json_array_size(array) && !is_in_set(walk, seen, json_array_get(array, i), true)) {
        i++;
    }
    json_decref(seen);
    return i == json_array_size(array);
}

/* Counts the branches that take the value, or the items that "contains" takes. */
static enum verdict validate_count(struct walk *walk, const struct node *node,
                                   const struct rule *rule, const json_t *value)
{
    bool is_contains = rule->kind == RULE_CONTAINS;
    size_t counts[VERDICT_YES + 1] = {0};
    for (size_t i = 0; i < (is_contains ? json_array_size(value) : rule->count); i++) {
        counts[is_contains ? attempt(walk, rule->children->node, json_array_get(value, i))
                           : attempt(walk, rule->children[i].node, value)]++;
    }
    size_t least = counts[VERDICT_YES];
    size_t most = least + counts[VERDICT_UNKNOWN];
    const struct rule *minimum = is_contains ? rule_named(node, "minContains") : NULL;
    const struct rule *maximum = is_contains ? rule_named(node, "maxContains") : NULL;
    if (!is_within(minimum, 1, most) || (minimum == NULL && most == 0) ||
        !is_within(maximum, -1, least) || (rule->kind == RULE_ONE_OF && least > 1)) {
        return VERDICT_NO;
    }
    return least == most || (rule->kind == RULE_ANY_OF && least > 0) ? VERDICT_YES
                                                                     : VERDICT_UNKNOWN;
}

static enum verdict validate_items(struct walk *walk, const struct node *node,
                                   const struct rule *rule, const json_t *array)
{
    const struct rule *tuple = node_rule(node, RULE_TUPLE);
    enum verdict verdict = VERDICT_YES;
    size_t i = tuple != NULL && rule != tuple ? tuple->count : 0;
    for (;
         verdict != VERDICT_NO && i < json_array_size(array) && (rule != tuple || i < rule->count);
         i++) {
        char *end = walk_enter(walk, NULL, i);
        verdict =
            both(verdict, json_schema_validate(walk, rule->children[rule == tuple ? i : 0].node,
                                               json_array_get(array, i)));
        *end = '\0';
    }
    return verdict;
}

enum verdict walk_is_other_property(struct walk *walk, const struct node *node, const char *name)
{
    const struct rule *patterns = node_rule(node, RULE_PATTERN_PROPERTIES);
    size_t length = strlen(name);
    enum verdict verdict = verdict_of(rule_child(node_rule(node, RULE_PROPERTIES), name) == NULL);
    for (size_t i = 0; verdict != VERDICT_NO && patterns != NULL && i < patterns->count; i++) {
        verdict =
            both(verdict, negated(walk_matches(walk, patterns->children[i].name, name, length)));
    }
    return verdict;
}

static enum verdict validate_property(struct walk *walk, const struct node *node,
                                      const struct rule *rule, const char *name,
                                      const json_t *value)
{
    enum verdict verdict = VERDICT_YES;
    if (rule->kind == RULE_PROPERTIES) {
        return validate_if(walk, VERDICT_YES, rule_child(rule, name), value);
    }
    if (rule->kind == RULE_OTHER_PROPERTIES) {
        return validate_if(walk, walk_is_other_property(walk, node, name), rule->children->node,
                           value);
    }
    if (rule->kind == RULE_PROPERTY_NAMES) {
        json_t *text = json_string(name);
        verdict = attempt(walk, rule->children->node, text);
        json_decref(text);
        return verdict;
    }
    for (size_t i = 0; verdict != VERDICT_NO && i < rule->count && walk->steps >= 0; i++) {
        enum verdict applies = walk_matches(walk, rule->children[i].name, name, strlen(name));
        verdict = both(verdict, validate_if(walk, applies, rule->children[i].node, value));
    }
    return verdict;
}

static enum verdict validate_properties(struct walk *walk, const struct node *node,
                                        const struct rule *rule, json_t *object)
{
    enum verdict verdict = VERDICT_YES;
    void *at = json_object_iter(object);
    for (; at != NULL && verdict != VERDICT_NO; at = json_object_iter_next(object, at)) {
        const char *name = json_object_iter_key(at);
        if (!walk_spend(walk, 1 + strlen(name) / BYTES_PER_STEP)) {
            return VERDICT_UNKNOWN;
        }
        if (rule->kind == RULE_DEPENDENT) {
            verdict = both(verdict, validate_if(walk, VERDICT_YES, rule_child(rule, name), object));
            continue;
        }
        char *end = walk_enter(walk, name, 0);
        verdict =
            both(verdict, validate_property(walk, node, rule, name, json_object_iter_value(at)));
        *end = '\0';
    }
    return verdict;
}

static bool has_required(struct walk *walk, const struct rule *rule, const json_t *object)
{
    walk_spend(walk, strlen(rule->canonical) / 4);
    for (size_t i = 0; i < json_array_size(rule->value); i++) {
        const char *name = json_string_value(json_array_get(rule->value, i));
        if (json_object_get(object, name) == NULL) {
            return walk->error != NULL &&
                   schema_fail(walk->error, "$%s lacks the required property \"%.80s\"", walk->path,
                               name);
        }
    }
    return true;
}

enum verdict json_schema_validate_rule(struct walk *walk, const struct node *node,
                                       const struct rule *rule, const json_t *value)
{
    const struct rule *condition = rule->kind == RULE_CONDITION ? rule_named(node, "if") : NULL;
    enum verdict verdict = VERDICT_YES;
    size_t length;
    switch (rule->kind) {
    case RULE_ALL_OF:
        for (size_t i = 0; verdict != VERDICT_NO && i < rule->count; i++) {
            verdict = both(verdict, json_schema_validate(walk, rule->children[i].node, value));
        }
        return verdict;
    case RULE_ANY_OF:
    case RULE_ONE_OF:
        return validate_count(walk, node, rule, value);
    case RULE_CONTAINS:
        return rule->count > 0 ? validate_count(walk, node, rule, value) : VERDICT_YES;
    case RULE_NOT:
        return negated(attempt(walk, rule->children->node, value));
    case RULE_CONDITION:
        if (condition == NULL || condition == rule) {
            return VERDICT_YES;
        }
        verdict = attempt(walk, condition->children->node, value);
        return validate_if(walk, strcmp(rule->keyword, "then") == 0 ? verdict : negated(verdict),
                           rule->children->node, value);
    case RULE_ENUM:
        return verdict_of(is_in_set(walk, rule->set, value, false));
    case RULE_MINIMUM:
    case RULE_MAXIMUM:
        return verdict_of(keeps_bound(walk, rule, value));
    case RULE_MULTIPLE:
        return verdict_of(json_number_is_multiple(json_exact_text(value, NULL),
                                                  json_exact_text(rule->value, NULL)));
    case RULE_PATTERN: {
        const char *text = json_exact_text(value, &length);
        return walk_matches(walk, json_string_value(rule->value), text, length);
    }
    case RULE_TUPLE:
    case RULE_ITEMS:
        return validate_items(walk, node, rule, value);
    case RULE_UNIQUE:
        return verdict_of(has_unique_items(walk, value));
    case RULE_PROPERTIES:
    case RULE_PATTERN_PROPERTIES:
    case RULE_OTHER_PROPERTIES:
    case RULE_PROPERTY_NAMES:
    case RULE_DEPENDENT:
        return validate_properties(walk, node, rule, (json_t *)value);
    case RULE_REQUIRED:
        return verdict_of(has_required(walk, rule, value));
    case RULE_UNEVALUATED:
    case RULE_DYNAMIC_REF:
        return VERDICT_UNKNOWN;
    case RULE_NONE:
    case RULE_FORMAT:
    case RULE_UNKNOWN:
        break;
    }
    return VERDICT_YES;
}

enum verdict json_schema_validate(struct walk *walk, const struct node *node, const json_t *value)
{
    if (!walk_descend(walk)) {
        return VERDICT_UNKNOWN;
    }
    unsigned type = json_exact_type(value);
    enum verdict verdict = verdict_of(node->types & type);
    const char *keyword = "type";
    const struct rule *rule = node->rules;
    for (; rule != NULL && verdict != VERDICT_NO && walk_spend(walk, 1); rule = rule->next) {
        if (rule->types & type) {
            verdict = both(verdict, json_schema_validate_rule(walk, node, rule, value));
            keyword = rule->keyword;
        }
    }
    if (verdict == VERDICT_NO && walk->error != NULL) {
        schema_fail(walk->error,
                    node->types == 0 ? "$%s is not allowed by the schema"
                                     : "$%s breaks the schema's \"%s\"",
                    walk->path, keyword);
    }
    walk->depth--;
    return walk->steps >= 0 ? verdict : VERDICT_UNKNOWN;
}
