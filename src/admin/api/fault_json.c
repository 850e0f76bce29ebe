/* SPDX-License-Identifier: Apache-2.0
 *
 * fault_json.c -- see fault_json.h.
 */
#include "admin/api/fault_json.h"

#include "base/memory.h"
#include "broker/api/request_table.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define DELAY_MS_MAX 600000
#define NAME_BYTES_MAX 64
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* ---- Values; the functions return what the value must be when it is wrong, else NULL ---- */

static const char *read_text(const json_t *value, char **text)
{
    if (!json_is_string(value) || json_string_length(value) > INT16_MAX) {
        return "a string of up to 32767 bytes";
    }
    *text = memory_duplicate_string(json_string_value(value));
    return NULL;
}

/* Allows only letters that need no escapes in a URL or in the log. */
static const char *read_name(const json_t *value, char **name)
{
    size_t length = json_string_length(value);
    return length > 0 && length <= NAME_BYTES_MAX &&
                   strspn(json_string_value(value), NAME_LETTERS) == length
               ? read_text(value, name)
               : "1 to 64 letters, digits, dots, underscores or hyphens";
}

static bool is_between(const json_t *value, json_int_t min, json_int_t max)
{
    return json_is_integer(value) && json_integer_value(value) >= min &&
           json_integer_value(value) <= max;
}

static const char *read_api(const json_t *value, struct fault_rule *rule)
{
    for (size_t i = 0; json_is_string(value) && i < request_table_rows; i++) {
        const struct request_configuration *row = &request_table[i];
        if (row->class != REQUEST_CONTROLLER && row->class != REQUEST_INTER_BROKER &&
            strcasecmp(row->name, json_string_value(value)) == 0) {
            rule->api = row;
            return NULL;
        }
    }
    return "the name of an API that clients use, such as Produce";
}

static const char *read_error(const json_t *value, struct fault_rule *rule)
{
#define ERROR_CODE(name, code, retriable, text) WIRE_ERROR_##name,
    static const enum wire_error errors[] = {WIRE_ERROR_TABLE(ERROR_CODE)};
#undef ERROR_CODE
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        bool is_meant = json_is_string(value)
                            ? strcasecmp(wire_error_name(errors[i]), json_string_value(value)) == 0
                            : is_between(value, errors[i], errors[i]);
        if (is_meant && errors[i] != WIRE_ERROR_NONE) {
            rule->error = errors[i];
            return NULL;
        }
    }
    return "the name or the code of an error of Kafka, such as NOT_ENOUGH_REPLICAS";
}

/* ---- A rule ---- */

static const char *const action_keys[] = {
    [FAULT_ERROR] = "error",
    [FAULT_CLOSE] = "close",
    [FAULT_LOSE_RESPONSE] = "lose_response",
    [FAULT_DELAY] = "delay_ms",
};
#define ACTIONS (sizeof action_keys / sizeof action_keys[0])

static const char *read_action(const json_t *value, struct fault_rule *rule)
{
    if (rule->action == FAULT_ERROR) {
        return read_error(value, rule);
    }
    if (rule->action == FAULT_DELAY) {
        rule->delay_ms = (uint32_t)json_integer_value(value);
        return is_between(value, 0, DELAY_MS_MAX) ? NULL : "a number from 0 to 600000";
    }
    return json_is_true(value) ? NULL : "true";
}

static const char *read_member(const char *key, const json_t *value, struct fault_rule *rule)
{
    const struct {
        const char *key;
        char **text;
    } texts[] = {{"client_id", &rule->client_id},
                 {"transactional_id", &rule->transactional_id},
                 {"group", &rule->group},
                 {"topic", &rule->topic}};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (strcmp(key, texts[i].key) == 0) {
            return read_text(value, texts[i].text);
        }
    }
    for (size_t i = 0; i < ACTIONS; i++) {
        if (strcmp(key, action_keys[i]) == 0) {
            rule->action = (enum fault_action)i;
            return read_action(value, rule);
        }
    }
    if (strcmp(key, "partition") == 0) {
        rule->partition = (int32_t)json_integer_value(value);
        return is_between(value, 0, INT32_MAX) ? NULL : "a number from 0";
    }
    if (strcmp(key, "count") == 0) {
        rule->count = (uint64_t)json_integer_value(value);
        return is_between(value, 1, INT64_MAX) ? NULL : "a number from 1";
    }
    if (strcmp(key, "name") == 0) {
        return read_name(value, &rule->name);
    }
    return strcmp(key, "api") == 0
               ? read_api(value, rule)
               : "left out: the keys are name, api, client_id, transactional_id, group, topic, "
                 "partition, count, error, delay_ms, close and lose_response";
}

/* Returns true for the APIs that send their partitions through the scatter, or call
 * fault_check_partition() themselves. */
static bool checks_partitions(int16_t type)
{
    return type == PRODUCE_TYPE || type == FETCH_TYPE || type == LIST_OFFSETS_TYPE ||
           type == OFFSET_FOR_LEADER_EPOCH_TYPE || type == DELETE_RECORDS_TYPE ||
           type == DESCRIBE_PRODUCERS_TYPE || type == OFFSET_COMMIT_TYPE ||
           type == OFFSET_FETCH_TYPE || type == OFFSET_DELETE_TYPE ||
           type == TXN_OFFSET_COMMIT_TYPE || type == ADD_PARTITIONS_TO_TXN_TYPE ||
           type == SHARE_FETCH_TYPE || type == SHARE_ACKNOWLEDGE_TYPE;
}

/* Returns a selector of the rule that no request of its API can match, or NULL.  A selector matches
 * where the handler checks the permission on such a resource, so the API's permissions tell which
 * selectors work.  The exceptions have a permission, but do not refuse a named resource with it:
 * ListGroups, for example, only leaves out the groups that the client may not see. */
static const char *unmatchable_selector(const struct fault_rule *rule)
{
    int16_t type = rule->api->type;
    const struct access_permission *permissions = rule->api->permissions;
    if (rule->transactional_id != NULL &&
        (permissions[ACCESS_TRANSACTIONAL_ID].operation == 0 || type == LIST_TRANSACTIONS_TYPE)) {
        return "transactional_id";
    }
    if (rule->group != NULL &&
        (permissions[ACCESS_GROUP].operation == 0 || type == LIST_GROUPS_TYPE)) {
        return "group";
    }
    if (rule->topic != NULL &&
        (permissions[ACCESS_TOPIC].operation == 0 || type == INIT_PRODUCER_ID_TYPE ||
         type == DESCRIBE_TRANSACTIONS_TYPE)) {
        return "topic";
    }
    return rule->partition >= 0 && !checks_partitions(type) ? "partition" : NULL;
}

static const char *contradiction(const json_t *object, const struct fault_rule *rule)
{
    size_t actions = 0;
    for (size_t i = 0; i < ACTIONS; i++) {
        actions += json_object_get(object, action_keys[i]) != NULL;
    }
    if (actions != 1) {
        return "A rule has exactly one of error, delay_ms, close and lose_response.";
    }
    if (rule->action == FAULT_ERROR && rule->api == NULL) {
        return "A rule with an error needs an api.";
    }
    return rule->partition >= 0 && rule->topic == NULL ? "A partition needs a topic." : NULL;
}

static bool read_rule(json_t *object, struct fault_rule *rule, char problem[FAULT_PROBLEM_SIZE])
{
    const char *key = NULL;
    const json_t *value = NULL;
    json_object_foreach(object, key, value)
    {
        const char *demand = read_member(key, value, rule);
        if (demand != NULL) {
            snprintf(problem, FAULT_PROBLEM_SIZE, "The key %.40s must be %s.", key, demand);
            return false;
        }
    }
    const char *reason = contradiction(object, rule);
    const char *selector = rule->api != NULL ? unmatchable_selector(rule) : NULL;
    if (reason != NULL) {
        snprintf(problem, FAULT_PROBLEM_SIZE, "%s", reason);
    } else if (selector != NULL) {
        snprintf(problem, FAULT_PROBLEM_SIZE, "A rule for %s cannot select by %s.", rule->api->name,
                 selector);
    }
    return reason == NULL && selector == NULL;
}

struct fault_rule *fault_json_read(const char *text, size_t length,
                                   char problem[FAULT_PROBLEM_SIZE])
{
    json_t *object = json_loadb(text, length, JSON_REJECT_DUPLICATES, NULL);
    struct fault_rule *rule = fault_rule_new();
    snprintf(problem, FAULT_PROBLEM_SIZE, "The body must be a JSON object.");
    if (!json_is_object(object) || !read_rule(object, rule, problem)) {
        fault_rule_release(rule);
        rule = NULL;
    }
    json_decref(object);
    return rule;
}

json_t *fault_json_write(const struct fault_rule *rule)
{
    json_t *action = rule->action == FAULT_ERROR   ? json_string(wire_error_name(rule->error))
                     : rule->action == FAULT_DELAY ? json_integer(rule->delay_ms)
                                                   : json_true();
    return json_pack(
        "{ss* ss* ss* ss* ss* ss* so* so* so sI}", "name", rule->name, "api",
        rule->api != NULL ? rule->api->name : NULL, "client_id", rule->client_id,
        "transactional_id", rule->transactional_id, "group", rule->group, "topic", rule->topic,
        "partition", rule->partition >= 0 ? json_integer(rule->partition) : NULL, "count",
        rule->count != UINT64_MAX ? json_integer((json_int_t)rule->count) : NULL,
        action_keys[rule->action], action, "hits", (json_int_t)atomic_load(&rule->hits));
}
