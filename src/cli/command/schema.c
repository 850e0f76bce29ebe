/* SPDX-License-Identifier: Apache-2.0
 *
 * schema.c -- flotilla schema list, get, register, check, configure and delete.
 */
#include "base/text.h"
#include "cli/client/registry_http.h"
#include "cli/command/command_table.h"
#include "cli/tool/line_reader.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"

#include <stdio.h>
#include <string.h>

/* clang-format off */
#define FILE_OPTIONS \
    {"--type", 0, "avro|protobuf|json", "the format (default: by .avsc, .proto or .json)"}, \
    {"--reference", 0, "NAME=SUBJECT[:VERSION]", "a schema that this one uses; repeat it for more"}, \
    {"--normalize", 0, NULL, "ignore differences of spelling and order"}
/* clang-format on */

/* A command with the values of its command line. */
struct call {
    const struct tool_options *options;
    struct registry_http registry;
    const char *subject; /* or NULL */
    struct registry_segment segment;
    char version[32]; /* of --version, as the end of a path: "/3"; or "" */
    json_t *schema;   /* of a FILE, as the body of a request; or NULL */
};

static int fail(const struct call *call)
{
    return tool_fail("%s%s%s", call->subject != NULL ? call->subject : "",
                     call->subject != NULL ? ": " : "", call->registry.error);
}

/* Takes the schema, or NULL. */
static int run(const struct tool_options *options, json_t *schema, int (*act)(struct call *call))
{
    struct call call = {
        .options = options, .subject = tool_positional(options, 0), .schema = schema};
    int64_t version = 0;
    int status = TOOL_USAGE;
    if (call.subject != NULL && *call.subject == 0) {
        tool_usage("the name of a subject is not empty");
    } else if (tool_check_once(options, "--version") &&
               tool_take_number(options, "--version", 1, INT32_MAX, &version)) {
        call.segment = registry_segment(call.subject != NULL ? call.subject : "");
        if (version > 0) {
            snprintf(call.version, sizeof call.version, "/%lld", (long long)version);
        }
        status = registry_http_open(&call.registry, options) ? act(&call) : TOOL_FAILED;
    }
    registry_http_close(&call.registry);
    json_decref(schema);
    return status;
}

/* ---- list and get ---- */

static struct table_cell state_cell(const json_t *row)
{
    return member_is_true(row, "deleted") ? table_cell(COLOUR_YELLOW, "deleted")
                                          : table_cell(COLOUR_NONE, "live");
}

static void print_table(const json_t *rows)
{
    static const struct table_column columns[] = {
        {"SUBJECT", .text = "subject"}, {">VERSION", .number = "version"}, {">ID", .number = "id"},
        {"TYPE", .text = "schemaType"}, {"STATE", .cell = state_cell},     {0}};
    table_print(rows, columns);
}

/* Asks for schemas only when the output has more than names. */
static json_t *list_subjects(struct call *call)
{
    if (call->options->json || call->options->prefers_tables) {
        return registry_http_list(&call->registry, "/schemas?latestOnly=true");
    }
    json_t *rows = registry_http_list(&call->registry, "/subjects?deleted=false");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_array_set_new(rows, i, json_pack("{sO}", "subject", json_array_get(rows, i)));
    }
    return rows;
}

static int list(struct call *call)
{
    bool with_deleted = tool_has_flag(call->options, "--deleted");
    json_t *rows = call->subject != NULL
                       ? registry_http_versions(&call->registry, call->subject, with_deleted)
                       : list_subjects(call);
    json_t *deleted = rows != NULL && call->subject == NULL && with_deleted
                          ? registry_http_list(&call->registry, "/subjects?deletedOnly=true")
                          : json_array();
    if (rows == NULL || deleted == NULL) {
        json_decref(rows);
        json_decref(deleted);
        return fail(call);
    }
    FOR_EACH_ITEM (row, rows) {
        json_object_del(row, "schema");
        json_object_set_new(row, "schemaType", json_string(registry_type_of(row)));
        json_object_set_new(row, "deleted", json_boolean(member_is_true(row, "deleted")));
    }
    FOR_EACH_ITEM (subject, deleted) {
        json_array_append_new(rows, json_pack("{sO sb}", "subject", subject, "deleted", true));
    }
    json_decref(deleted);
    if (call->options->json || call->options->prefers_tables) {
        tool_print(call->options, rows, print_table);
        return TOOL_DONE;
    }
    FOR_EACH_ITEM (row, rows) {
        if (call->subject != NULL) {
            printf("%lld\n", member_number(row, "version"));
        } else {
            puts(member_text(row, "subject"));
        }
    }
    json_decref(rows);
    return TOOL_DONE;
}

static int run_schema_list(const struct tool_options *options)
{
    return run(options, NULL, list);
}

static void print_text(const json_t *schema)
{
    const char *text = json_string_value(json_object_get(schema, "schema"));
    size_t length = json_string_length(json_object_get(schema, "schema"));
    tool_write_value(text, length);
    if (length == 0 || text[length - 1] != '\n') {
        putchar('\n');
    }
}

static int get(struct call *call)
{
    const char *id = tool_take_option(call->options, "--id");
    json_t *schema =
        id != NULL
            ? registry_http_ask(&call->registry, "GET", NULL, "/schemas/%s/%s",
                                strchr(id, '-') != NULL ? "guids" : "ids",
                                registry_segment(id).text)
            : registry_http_ask(&call->registry, "GET", NULL, "/subjects/%s/versions%s%s",
                                call->segment.text, *call->version != 0 ? call->version : "/latest",
                                tool_has_flag(call->options, "--deleted") ? "?deleted=true" : "");
    if (schema == NULL) {
        return fail(call);
    }
    json_object_set_new(schema, "schemaType", json_string(registry_type_of(schema)));
    tool_print(call->options, schema, print_text);
    return TOOL_DONE;
}

static int run_schema_get(const struct tool_options *options)
{
    if ((tool_positional(options, 0) != NULL) == tool_has_flag(options, "--id")) {
        return tool_usage("schema get needs either a subject or --id");
    }
    return tool_check_exclusive(options, "--id --version") ? run(options, NULL, get) : TOOL_USAGE;
}

/* ---- register and check ---- */

/* Returns the schemaType of a file, or NULL. */
static const char *choose_type(const char *word, const char *path)
{
    static const char *const types[][3] = {
        {"avro", ".avsc", "AVRO"}, {"protobuf", ".proto", "PROTOBUF"}, {"json", ".json", "JSON"}};
    const char *extension = strrchr(path, '.');
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (word != NULL ? strcasecmp(word, types[i][0]) == 0
                         : extension != NULL && strcmp(extension, types[i][1]) == 0) {
            return types[i][2];
        }
    }
    return NULL;
}

static int run_with_file(const struct tool_options *options, int (*act)(struct call *call))
{
    const char *path = tool_positional(options, 1);
    if (path == NULL) {
        return tool_usage("the command needs a subject and a file, or - for standard input");
    }
    const char *type = choose_type(tool_take_option(options, "--type"), path);
    if (type == NULL) {
        return tool_usage("the command needs --type avro, protobuf or json");
    }
    const char *reference;
    for (int cursor = 0; (reference = tool_next_value(options, "--reference", &cursor)) != NULL;) {
        if (strchr(reference, '=') == NULL) {
            return tool_usage("--reference takes NAME=SUBJECT or NAME=SUBJECT:VERSION");
        }
    }
    struct line_reader reader;
    struct line text;
    line_reader_open(&reader, path);
    json_t *schema = NULL;
    if (line_reader_rest(&reader, &text)) {
        text = line_trimmed(text);
        schema = json_pack("{ss ss% s[]}", "schemaType", type, "schema",
                           text.length > 0 ? text.data : "", text.length, "references");
    }
    if (schema == NULL) {
        tool_fail("%s: %s", reader.name,
                  reader.error != NULL ? reader.error : "the text is not UTF-8");
    }
    line_reader_close(&reader);
    return schema != NULL ? run(options, schema, act) : TOOL_FAILED;
}

/* Adds the references, each with the number of its version, and posts the schema.  Returns NULL
 * after a message. */
static json_t *post(struct call *call, const char *root)
{
    const char *text;
    for (int cursor = 0; (text = tool_next_value(call->options, "--reference", &cursor)) != NULL;) {
        size_t length = strcspn(text, "=");
        char subject[REGISTRY_NAME_BYTES_MAX + 32];
        snprintf(subject, sizeof subject, "%s", text + length + 1);
        const char *version = registry_cut_version(subject);
        json_t *found = registry_http_ask(&call->registry, "GET", NULL, "/subjects/%s/versions/%s",
                                          registry_segment(subject).text, version);
        if (found == NULL) {
            tool_fail("--reference %s: %s", text, call->registry.error);
            return NULL;
        }
        json_array_append_new(json_object_get(call->schema, "references"),
                              json_pack("{ss% ss sI}", "name", text, length, "subject", subject,
                                        "version", member_number(found, "version")));
        json_decref(found);
    }
    json_t *response = registry_http_ask(
        &call->registry, "POST", call->schema, "%s/%s/versions%s?verbose=true&normalize=%s", root,
        call->segment.text, call->version,
        tool_has_flag(call->options, "--normalize") ? "true" : "false");
    if (response == NULL) {
        fail(call);
    }
    return response;
}

static int register_schema(struct call *call)
{
    json_t *result = post(call, "/subjects");
    if (result == NULL) {
        return TOOL_FAILED;
    }
    char version[40] = ""; /* older registries respond with the id alone */
    if (member_number(result, "version") > 0) {
        snprintf(version, sizeof version, "version %lld, ", member_number(result, "version"));
    }
    json_object_set_new(result, "subject", tool_json_text(call->subject));
    return tool_report(call->options, result, "%s: %sid %lld\n", tool_shown(call->subject), version,
                       member_number(result, "id"));
}

static void print_verdict(const json_t *verdict)
{
    printf("%s: %s\n", member_text(verdict, "subject"),
           member_is_true(verdict, "is_compatible") ? "compatible" : "NOT compatible");
    FOR_EACH_ITEM (reason, json_object_get(verdict, "messages")) {
        printf("  %s\n", tool_shown(json_string_value(reason)));
    }
}

static int check(struct call *call)
{
    json_t *verdict = post(call, "/compatibility/subjects");
    if (verdict == NULL) {
        return TOOL_FAILED;
    }
    bool is_compatible = member_is_true(verdict, "is_compatible");
    json_object_set_new(verdict, "subject", tool_json_text(call->subject));
    tool_print(call->options, verdict, print_verdict);
    return is_compatible ? TOOL_DONE : TOOL_FAILED;
}

static int run_schema_register(const struct tool_options *options)
{
    return run_with_file(options, register_schema);
}

static int run_schema_check(const struct tool_options *options)
{
    return run_with_file(options, check);
}

/* ---- configure ---- */

static void print_config(const json_t *config)
{
    printf("compatibility: %s\npolicy: %s\nnormalize: %s\n",
           member_text(config, "compatibilityLevel"), member_text(config, "compatibilityPolicy"),
           member_is_true(config, "normalize") ? "true" : "false");
}

static json_t *ask_config(struct call *call, const char *method, const json_t *body)
{
    return registry_http_ask(&call->registry, method, body, "/config%s%s?defaultToGlobal=true",
                             call->subject != NULL ? "/" : "", call->segment.text);
}

static bool change_config(struct call *call)
{
    const char *level = tool_take_option(call->options, "--compatibility");
    const char *policy = tool_take_option(call->options, "--policy");
    bool normalizes = tool_has_flag(call->options, "--normalize");
    bool resets = tool_has_flag(call->options, "--reset");
    json_t *body = json_pack(
        "{so* so* so*}", "compatibility", level != NULL ? tool_json_text(level) : NULL,
        "compatibilityPolicy", policy != NULL ? tool_json_text(policy) : NULL, "normalize",
        normalizes || tool_has_flag(call->options, "--no-normalize") ? json_boolean(normalizes)
                                                                     : NULL);
    bool is_done = true;
    if (resets || json_object_size(body) > 0) {
        json_t *response = ask_config(call, resets ? "DELETE" : "PUT", resets ? NULL : body);
        is_done = response != NULL || call->registry.code == REGISTRY_NO_OWN_LEVEL;
        json_decref(response);
    }
    json_decref(body);
    return is_done;
}

static int configure(struct call *call)
{
    json_t *config = change_config(call) ? ask_config(call, "GET", NULL) : NULL;
    if (config == NULL) {
        return fail(call);
    }
    json_object_update_missing_new(
        config, json_pack("{ss sb}", "compatibilityPolicy", "STRICT", "normalize", false));
    tool_print(call->options, config, print_config);
    return TOOL_DONE;
}

static int run_schema_configure(const struct tool_options *options)
{
    if ((tool_positional(options, 0) != NULL) == tool_has_flag(options, "--global")) {
        return tool_usage("schema configure needs either a subject or --global");
    }
    bool is_valid = tool_check_once(options, "--compatibility --policy") &&
                    tool_check_exclusive(options, "--reset --compatibility") &&
                    tool_check_exclusive(options, "--reset --policy") &&
                    tool_check_exclusive(options, "--reset --normalize --no-normalize");
    return is_valid ? run(options, NULL, configure) : TOOL_USAGE;
}

/* ---- delete ---- */

static int delete_versions(struct call *call)
{
    bool is_permanent = tool_has_flag(call->options, "--permanent");
    json_t *versions = registry_http_ask(&call->registry, "DELETE", NULL, "/subjects/%s%s%s%s",
                                         call->segment.text, *call->version != 0 ? "/versions" : "",
                                         call->version, is_permanent ? "?permanent=true" : "");
    if (versions == NULL) {
        return fail(call);
    }
    json_t *result = json_pack("{so so sb}", "subject", tool_json_text(call->subject), "versions",
                               json_is_array(versions) ? versions : json_pack("[o]", versions),
                               "permanent", is_permanent);
    return tool_report(call->options, result, "%s: %s version%s %s\n", tool_shown(call->subject),
                       is_permanent ? "permanently deleted" : "soft-deleted",
                       text_plural((int64_t)member_length(result, "versions")),
                       member_list(result, "versions"));
}

static int run_schema_delete(const struct tool_options *options)
{
    return tool_positional(options, 0) != NULL ? run(options, NULL, delete_versions)
                                               : tool_usage("schema delete needs a subject");
}

const struct tool_command command_schema_list = {
    .group = "schema",
    .name = "list",
    .alias = "ls",
    .usage = "[SUBJECT]",
    .text = "Lists the subjects of the schema registry, or the versions of one.",
    .options = TOOL_OPTIONS({"--deleted", 0, NULL, "also list what is soft-deleted"}),
    .examples = TOOL_EXAMPLES("flotilla schema list", "flotilla schema list orders-value"),
    .positionals_max = 1,
    .run = run_schema_list,
};

const struct tool_command command_schema_get = {
    .group = "schema",
    .name = "get",
    .usage = "[SUBJECT]",
    .text = "Prints a schema; -o json adds its id, type and references.",
    .options =
        TOOL_OPTIONS({"--version", 0, "N", "this version (default: the latest)"},
                     {"--deleted", 0, NULL, "also find a soft-deleted version"},
                     {"--id", 0, "ID", "the schema with this id or GUID, in place of a subject"}),
    .examples =
        TOOL_EXAMPLES("flotilla schema get orders-value --version 2", "flotilla schema get --id 7"),
    .positionals_max = 1,
    .run = run_schema_get,
};

const struct tool_command command_schema_register = {
    .group = "schema",
    .name = "register",
    .usage = "SUBJECT FILE",
    .text = "Adds a schema to a subject, unless the subject has it already.",
    .details = "Serializers look for the subjects TOPIC-key and TOPIC-value.  The NAME of a\n"
               "reference is an Avro type, a Protobuf import or a $ref of JSON Schema.",
    .options = TOOL_OPTIONS(FILE_OPTIONS),
    .examples = TOOL_EXAMPLES(
        "flotilla schema register orders-value order.avsc",
        "flotilla schema register bills-value bill.proto --reference money.proto=money"),
    .positionals_max = 2,
    .run = run_schema_register,
};

const struct tool_command command_schema_check = {
    .group = "schema",
    .name = "check",
    .usage = "SUBJECT FILE",
    .text = "Tells whether a subject would take a schema, and exits with 1 if not.",
    .options = TOOL_OPTIONS(FILE_OPTIONS, {"--version", 0, "N", "compare with this version alone"}),
    .examples = TOOL_EXAMPLES("flotilla schema check orders-value order.avsc"),
    .positionals_max = 2,
    .run = run_schema_check,
};

const struct tool_command command_schema_configure = {
    .group = "schema",
    .name = "configure",
    .usage = "[SUBJECT]",
    .text = "Sets a subject's compatibility level, and prints the config in force.",
    .details = "A level is NONE, or BACKWARD, FORWARD or FULL with or without _TRANSITIVE.",
    .options =
        TOOL_OPTIONS({"--compatibility", 0, "LEVEL", "the level that new versions must pass"},
                     {"--policy", 0, "strict|lenient", "how JSON Schemas are compared"},
                     {"--normalize", 0, NULL, "ignore differences of spelling and order"},
                     {"--no-normalize", 0, NULL, "do so only when a client asks for it"},
                     {"--reset", 0, NULL, "delete the config, so that the defaults count"},
                     {"--global", 0, NULL, "the defaults of all subjects, in place of a subject"}),
    .examples = TOOL_EXAMPLES("flotilla schema configure orders-value --compatibility FULL",
                              "flotilla schema configure --global"),
    .positionals_max = 1,
    .run = run_schema_configure,
};

const struct tool_command command_schema_delete = {
    .group = "schema",
    .name = "delete",
    .alias = "rm",
    .usage = "SUBJECT",
    .text = "Soft-deletes a subject or a version; its records stay readable.",
    .options = TOOL_OPTIONS(
        {"--version", 0, "N", "delete only this version"},
        {"--permanent", 0, NULL, "remove what is soft-deleted; its records become unreadable"}),
    .examples = TOOL_EXAMPLES("flotilla schema delete orders-value --version 1"),
    .positionals_max = 1,
    .run = run_schema_delete,
};
