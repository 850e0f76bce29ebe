/* SPDX-License-Identifier: Apache-2.0
 *
 * quota.c -- flotilla quota: sets, lists and removes the quotas of users, client ids and
 * addresses.  JSON has Kafka's names for entities and quotas.
 */
#include "cluster/quota.h"
#include "cli/client/quotas.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "wire/describe_client_quotas.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ENTITY_OPTIONS "--for-user --for-client-id --for-address"
#define QUOTA_OPTIONS "--produce --fetch --request-time --connections --mutations"
#define DEFAULT_NAME "*"
/* clang-format off */
#define ENTITY_ROWS \
    {"--for-user", 0, "NAME", "whose: a user, or '*' for the default"}, \
    {"--for-client-id", 0, "NAME", "whose: a client id, alone or with --for-user"}, \
    {"--for-address", 0, "ADDRESS", "whose: an address, for --connections"}
/* clang-format on */
#define VALUE_MAX 1e15 /* a double holds every whole number up to here */

enum match_type { MATCH_NAME, MATCH_DEFAULT };

static const struct {
    const char *option;
    const char *word;
} entities[CLUSTER_ENTITY_TYPES] = {
    [CLUSTER_ENTITY_USER] = {"--for-user", "user"},
    [CLUSTER_ENTITY_CLIENT_ID] = {"--for-client-id", "client id"},
    [CLUSTER_ENTITY_IP] = {"--for-address", "address"},
};

static const struct {
    const char *option;
    const char *unit;
    bool is_bytes;
} quotas[CLUSTER_QUOTA_KEYS] = {
    [CLUSTER_QUOTA_PRODUCER_BYTE_RATE] = {"--produce", "/s", true},
    [CLUSTER_QUOTA_CONSUMER_BYTE_RATE] = {"--fetch", "/s", true},
    [CLUSTER_QUOTA_REQUEST_PERCENTAGE] = {"--request-time", "%", false},
    [CLUSTER_QUOTA_CONNECTION_CREATION_RATE] = {"--connections", "/s", false},
    [CLUSTER_QUOTA_CONTROLLER_MUTATION_RATE] = {"--mutations", "/s", false},
};

static const struct {
    const char *name;
    int64_t bytes;
} sizes[] = {{"GiB", 1 << 30}, {"GB", 1000000000}, {"MiB", 1 << 20}, {"MB", 1000000},
             {"KiB", 1 << 10}, {"kB", 1000},       {"B", 1}};

#define SIZE_COUNT (sizeof sizes / sizeof sizes[0])

/* ---- Words ---- */

/* Returns the number of parts that the options name, or -1 after a message. */
static int32_t read_entity(const struct tool_options *options,
                           struct alter_client_quotas_request_entity_data *parts)
{
    int32_t count = 0;
    if (!tool_check_once(options, ENTITY_OPTIONS " " QUOTA_OPTIONS)) {
        return -1;
    }
    for (int type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        const char *name = tool_take_option(options, entities[type].option);
        if (name == NULL) {
            continue;
        }
        if (type == CLUSTER_ENTITY_USER && strncmp(name, "User:", strlen("User:")) == 0) {
            name += strlen("User:"); /* as ACLs and logs write it */
        }
        if (strlen(name) > CLUSTER_QUOTA_NAME_BYTES_MAX) {
            tool_usage("%s is longer than %d bytes", entities[type].option,
                       CLUSTER_QUOTA_NAME_BYTES_MAX);
            return -1;
        }
        parts[count].entity_type = wire_string_from(cluster_entity_type_name(type));
        parts[count++].entity_name =
            wire_string_from(strcmp(name, DEFAULT_NAME) != 0 ? name : NULL);
    }
    return count;
}

/* Reads "10MiB", "10MiB/s" or "25%".  Returns false after a message. */
static bool parse_value(enum cluster_quota_key key, const char *text, double *value)
{
    char *rest;
    *value = strtod(text, &rest);
    for (size_t i = 0; i < SIZE_COUNT && quotas[key].is_bytes; i++) {
        if (strncmp(rest, sizes[i].name, strlen(sizes[i].name)) == 0) {
            *value *= (double)sizes[i].bytes;
            rest += strlen(sizes[i].name);
            break;
        }
    }
    bool is_in_range = *value <= VALUE_MAX && (quotas[key].is_bytes ? *value >= 1 : *value > 0);
    if (!is_in_range || (*rest != 0 && strcmp(rest, quotas[key].unit) != 0)) {
        return tool_refuse("%s takes %s, not '%s'", quotas[key].option,
                           quotas[key].is_bytes ? "bytes a second, such as 500kB or 10MiB"
                                                : "a number above 0",
                           text);
    }
    if (quotas[key].is_bytes) {
        *value = (double)(int64_t)*value; /* brokers take whole bytes */
    }
    return true;
}

static void print_value(enum cluster_quota_key key, double value)
{
    const char *size = "";
    for (size_t i = 0; i < SIZE_COUNT && quotas[key].is_bytes && *size == 0; i++) {
        if (value >= 0 && value <= VALUE_MAX && (int64_t)value % sizes[i].bytes == 0) {
            value /= (double)sizes[i].bytes;
            size = sizes[i].name;
        }
    }
    printf("%.15g%s%s", value, size, quotas[key].unit);
}

/* Prints {entity, quotas}.  A null name is the default, a null quota was removed. */
static void print_row(const json_t *row)
{
    const char *separator = "";
    for (int type = 0; type < CLUSTER_ENTITY_TYPES; type++) {
        const json_t *name =
            json_object_get(json_object_get(row, "entity"), cluster_entity_type_name(type));
        if (json_is_null(name)) {
            printf("%severy %s", separator, entities[type].word);
        } else if (name != NULL) {
            printf("%s%s %s", separator, entities[type].word, tool_shown(json_string_value(name)));
        }
        separator = name != NULL ? " with " : separator;
    }
    separator = ": ";
    for (int key = 0; key < CLUSTER_QUOTA_KEYS; key++) {
        const json_t *value =
            json_object_get(json_object_get(row, "quotas"), cluster_quota_key_name(key));
        if (value == NULL) {
            continue;
        }
        printf("%s%s ", separator, quotas[key].option + strlen("--"));
        separator = ", ";
        if (json_is_null(value)) {
            printf("removed");
        } else {
            print_value(key, json_number_value(value));
        }
    }
    printf("\n");
}

static json_t *add_row(json_t *rows)
{
    json_t *row = json_pack("{s{} s{}}", "entity", "quotas");
    json_array_append_new(rows, row);
    return row;
}

static void put(json_t *row, const char *part, struct wire_string key, json_t *value)
{
    json_object_setn_new(json_object_get(row, part), key.data, (size_t)key.length, value);
}

/* ---- Requests ---- */

/* An entity, and what to do with its quotas. */
struct change {
    struct alter_client_quotas_request_entity_data parts[CLUSTER_ENTITY_TYPES];
    int32_t part_count;
    struct alter_client_quotas_request_op_data steps[CLUSTER_QUOTA_KEYS];
    int32_t step_count;
};

/* Appends the rows of all entities that have the change's parts; is_strict: and no other part. */
static int describe(struct admin_client *admin, const struct change *change, bool is_strict,
                    json_t *rows)
{
    struct describe_client_quotas_request_component_data components[CLUSTER_ENTITY_TYPES];
    const struct describe_client_quotas_request request = {
        .components = components, .components_count = change->part_count, .strict = is_strict};
    struct describe_client_quotas_response response;
    for (int32_t i = 0; i < change->part_count; i++) {
        components[i].entity_type = change->parts[i].entity_type;
        components[i].match = change->parts[i].entity_name;
        components[i].match_type =
            (int8_t)(components[i].match.length < 0 ? MATCH_DEFAULT : MATCH_NAME);
    }
    if (!ADMIN_CALL_ANY(admin, describe_client_quotas, &request, &response)) {
        return admin_report(admin);
    }
    for (int32_t i = 0; i < response.entries_count; i++) {
        const struct describe_client_quotas_response_entry_data *entry = &response.entries[i];
        json_t *row = add_row(rows);
        for (int32_t j = 0; j < entry->entity_count; j++) {
            put(row, "entity", entry->entity[j].entity_type,
                tool_json_view(entry->entity[j].entity_name));
        }
        for (int32_t j = 0; j < entry->values_count; j++) {
            put(row, "quotas", entry->values[j].key, json_real(entry->values[j].value));
        }
    }
    return admin_check_error("quotas", response.error_code, response.error_message);
}

static void print_change(const struct tool_options *options, const struct change *change)
{
    json_t *rows = json_array();
    json_t *row = add_row(rows);
    for (int32_t i = 0; i < change->part_count; i++) {
        put(row, "entity", change->parts[i].entity_type,
            tool_json_view(change->parts[i].entity_name));
    }
    for (int32_t i = 0; i < change->step_count; i++) {
        put(row, "quotas", change->steps[i].key,
            change->steps[i].remove ? json_null() : json_real(change->steps[i].value));
    }
    tool_print_rows(options, rows, print_row, "");
    json_decref(rows);
}

static int alter(struct admin_client *admin, struct change *change)
{
    struct alter_client_quotas_request_entry_data entry = {.entity = change->parts,
                                                           .entity_count = change->part_count,
                                                           .ops = change->steps,
                                                           .ops_count = change->step_count};
    int status = admin_check_result(admin, "quotas", quotas_alter(admin, &entry, 1));
    if (status == TOOL_DONE) {
        print_change(admin->options, change);
    }
    return status;
}

/* ---- Commands ---- */

static bool begin_change(const struct tool_options *options, struct change *change)
{
    change->part_count = read_entity(options, change->parts);
    if (change->part_count == 0) {
        tool_usage("say whose quota it is: --for-user NAME, --for-client-id NAME or --for-address "
                   "ADDRESS");
    }
    return change->part_count > 0;
}

static struct alter_client_quotas_request_op_data *add_step(struct change *change,
                                                            enum cluster_quota_key key)
{
    change->steps[change->step_count].key = wire_string_from(cluster_quota_key_name(key));
    return &change->steps[change->step_count++];
}

static int run_quota_set(const struct tool_options *options)
{
    struct change change = {0};
    if (!begin_change(options, &change)) {
        return TOOL_USAGE;
    }
    for (int key = 0; key < CLUSTER_QUOTA_KEYS; key++) {
        const char *text = tool_take_option(options, quotas[key].option);
        if (text != NULL && !parse_value(key, text, &add_step(&change, key)->value)) {
            return TOOL_USAGE;
        }
    }
    return change.step_count > 0 ? alter(options->admin, &change)
                                 : tool_usage("quota set needs one of " QUOTA_OPTIONS);
}

static int run_quota_remove(const struct tool_options *options)
{
    struct change change = {0};
    if (!begin_change(options, &change)) {
        return TOOL_USAGE;
    }
    bool names_no_quota = options->argument_count == change.part_count;
    json_t *rows = json_array();
    int status = describe(options->admin, &change, true, rows);
    const json_t *present = json_object_get(json_array_get(rows, 0), "quotas");
    for (int key = 0; key < CLUSTER_QUOTA_KEYS; key++) {
        if ((names_no_quota || tool_has_flag(options, quotas[key].option)) &&
            json_object_get(present, cluster_quota_key_name(key)) != NULL) {
            add_step(&change, key)->remove = true;
        }
    }
    json_decref(rows);
    if (status != TOOL_DONE) {
        return status;
    }
    return change.step_count > 0
               ? alter(options->admin, &change)
               : tool_fail("there is no such quota; flotilla quota list shows all");
}

static int run_quota_list(const struct tool_options *options)
{
    struct change filter = {0};
    filter.part_count = read_entity(options, filter.parts);
    json_t *rows = json_array();
    int status =
        filter.part_count >= 0 ? describe(options->admin, &filter, false, rows) : TOOL_USAGE;
    if (status == TOOL_DONE) {
        tool_print_rows(options, rows, print_row, "no quotas");
    }
    json_decref(rows);
    return status;
}

const struct tool_command command_quota_set = {
    .group = "quota",
    .name = "set",
    .usage = "WHOSE",
    .text = "Limits what clients may use of each broker in a second.",
    .options =
        TOOL_OPTIONS(ENTITY_ROWS, {"--produce", 0, "BYTES", "bytes written"},
                     {"--fetch", 0, "BYTES", "bytes read"},
                     {"--request-time", 0, "PERCENT", "time spent on requests"},
                     {"--connections", 0, "N", "new connections"},
                     {"--mutations", 0, "N", "partitions created or deleted, on all brokers"}),
    .examples = TOOL_EXAMPLES("flotilla quota set --for-user alice --produce 10MiB"),
    .run = run_quota_set,
};

const struct tool_command command_quota_list = {
    .group = "quota",
    .name = "list",
    .alias = "ls",
    .usage = "[WHOSE]",
    .text = "Lists the quotas.",
    .options = TOOL_OPTIONS(ENTITY_ROWS),
    .examples = TOOL_EXAMPLES("flotilla quota list --for-user alice"),
    .run = run_quota_list,
};

const struct tool_command command_quota_remove = {
    .group = "quota",
    .name = "remove",
    .alias = "rm",
    .usage = "WHOSE",
    .text = "Removes the named quotas, or all, of a user, client id or address.",
    .options = TOOL_OPTIONS(ENTITY_ROWS, {"--produce", 0, NULL, "the quota of bytes written"},
                            {"--fetch", 0, NULL, "the quota of bytes read"},
                            {"--request-time", 0, NULL, "the quota of time"},
                            {"--connections", 0, NULL, "the quota of new connections"},
                            {"--mutations", 0, NULL, "the quota of partitions created or deleted"}),
    .examples = TOOL_EXAMPLES("flotilla quota remove --for-user alice --fetch"),
    .run = run_quota_remove,
};
