/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_import.c -- flotilla schema import: copies another registry with its ids.
 *
 * The command reads both registries whole and plans their difference.  It writes only when the plan
 * has no obstacle, so a second run does what the first has left.
 */
#include "cli/client/registry_http.h"
#include "cli/command/command_table.h"
#include "cli/tool/document.h"
#include "cli/tool/progress.h"
#include "cli/tool/shared_options.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* A registry and what it holds. */
struct side {
    const char *name;
    struct registry_http registry;
    json_t *versions; /* by key_of() */
    json_t *ids;      /* a version for each id */
    json_t *configs;  /* by subject; "": the global one */
};

struct import {
    const struct tool_options *options;
    struct side source;
    struct side target;
    json_t *visited;   /* keys of the source's versions that are planned */
    json_t *additions; /* versions, each behind its references */
    json_t *deletions; /* the same; they are deleted from the last to the first */
    json_t *levels;    /* by subject */
    size_t obstacle_count;
};

struct key {
    char text[REGISTRY_NAME_BYTES_MAX + 32];
};

static const char *subject_of(const json_t *version)
{
    const char *subject = json_string_value(json_object_get(version, "subject"));
    return subject != NULL ? subject : "";
}

/* Names a version, or the version that a reference means. */
static struct key key_of(const json_t *version)
{
    struct key key;
    snprintf(key.text, sizeof key.text, "%.*s version %lld", REGISTRY_NAME_BYTES_MAX,
             subject_of(version), member_number(version, "version"));
    return key;
}

static struct key id_of(const json_t *version)
{
    struct key key;
    snprintf(key.text, sizeof key.text, "%lld", member_number(version, "id"));
    return key;
}

/* A context is named as the prefix of its subjects, such as ":.test:". */
static bool is_excluded(const struct import *import, const char *name)
{
    const char *word;
    for (int cursor = 0; (word = tool_next_value(import->options, "--exclude", &cursor)) != NULL;) {
        bool is_context = strncmp(word, ":.", 2) == 0 && strrchr(word, ':')[1] == 0;
        if (is_context ? strncmp(name, word, strlen(word)) == 0 : strcmp(name, word) == 0) {
            return true;
        }
    }
    return false;
}

static bool fail(const struct side *side, const char *object)
{
    tool_fail("%s, %s: %s", side->name, object, side->registry.error);
    return false;
}

__attribute__((format(printf, 2, 3))) static void refuse(struct import *import, const char *format,
                                                         ...)
{
    char text[3 * sizeof(struct key)];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    tool_fail("%s", text);
    import->obstacle_count++;
}

/* ---- Reading ---- */

static bool read_config(struct side *side, const char *subject)
{
    json_t *config = registry_http_ask(&side->registry, "GET", NULL, "/config%s%s",
                                       *subject != 0 ? "/" : "", registry_segment(subject).text);
    return json_object_set_new(side->configs, subject, config) == 0 ||
           side->registry.status == 404 ||
           fail(side, *subject != 0 ? subject : "the global config");
}

static bool read_subject(struct side *side, const char *subject)
{
    json_t *versions = registry_http_versions(&side->registry, subject, true);
    if (versions == NULL) {
        return fail(side, subject);
    }
    FOR_EACH_ITEM (version, versions) {
        json_object_set(side->versions, key_of(version).text, version);
        json_object_set(side->ids, id_of(version).text, version);
    }
    json_decref(versions);
    progress_show("reading %s: %zu versions", side->name, json_object_size(side->versions));
    return read_config(side, subject);
}

static bool read_side(struct import *import, struct side *side)
{
    json_t *subjects = registry_http_list(&side->registry, "/subjects?deleted=true");
    bool is_good = subjects != NULL ? read_config(side, "") : fail(side, "the subjects");
    FOR_EACH_ITEM (item, subjects) {
        const char *subject = json_string_value(item);
        if (!is_good || subject == NULL ||
            (side == &import->source && is_excluded(import, subject))) {
            continue;
        }
        if (strncmp(subject, ":.", 2) == 0) {
            refuse(import, "%s: subjects in contexts are not supported", subject);
        } else {
            is_good = read_subject(side, subject);
        }
    }
    json_decref(subjects);
    return is_good;
}

/* Not every registry lists the subjects of other contexts, and older ones have no contexts. */
static bool check_contexts(struct import *import)
{
    json_t *contexts = registry_http_ask(&import->source.registry, "GET", NULL, "/contexts");
    if (contexts == NULL) {
        return import->source.registry.status == 404 || fail(&import->source, "the contexts");
    }
    FOR_EACH_ITEM (context, contexts) {
        struct key prefix;
        snprintf(prefix.text, sizeof prefix.text,
                 ":%s:", json_is_string(context) ? json_string_value(context) : ".");
        if (strcmp(prefix.text, ":.:") != 0 && !is_excluded(import, prefix.text)) {
            refuse(import, "%s: contexts are not supported", prefix.text);
        }
    }
    json_decref(contexts);
    return true;
}

/* ---- Planning ---- */

static bool is_set(const json_t *value)
{
    return value != NULL && !json_is_null(value) && !json_is_false(value) &&
           !(json_is_object(value) && json_object_size(value) == 0);
}

static bool agree(const json_t *left, const json_t *right, const char *field)
{
    return json_equal(json_object_get(left, field), json_object_get(right, field));
}

static bool is_same_schema(const json_t *left, const json_t *right)
{
    return agree(left, right, "id") && agree(left, right, "schema") &&
           agree(left, right, "schemaType") && agree(left, right, "references");
}

/* NOLINTNEXTLINE(misc-no-recursion): REGISTRY_REFERENCES_MAX limits the depth. */
static void plan_version(struct import *import, json_t *version, int depth)
{
    const struct key key = key_of(version);
    if (json_object_get(import->visited, key.text) != NULL) {
        return;
    }
    json_object_set_new(import->visited, key.text, json_true());
    FOR_EACH_ITEM (reference, json_object_get(version, "references")) {
        json_t *needed = json_object_get(import->source.versions, key_of(reference).text);
        if (needed == NULL) {
            refuse(import, "%s refers to %s, which is not imported", key.text,
                   key_of(reference).text);
        } else if (depth == REGISTRY_REFERENCES_MAX) {
            refuse(import, "%s ends a chain of more than %d references", key.text, depth);
        } else {
            plan_version(import, needed, depth + 1);
        }
    }
    const json_t *copy = json_object_get(import->target.versions, key.text);
    const json_t *owner = json_object_get(import->target.ids, id_of(version).text);
    bool is_deleted = member_is_true(version, "deleted");
    if (is_set(json_object_get(version, "ruleSet")) ||
        is_set(json_object_get(version, "metadata"))) {
        refuse(import, "%s has %s, which is not supported", key.text,
               is_set(json_object_get(version, "ruleSet")) ? "a ruleSet" : "metadata");
    } else if (copy != NULL && !is_same_schema(version, copy)) {
        refuse(import, "%s has another schema or id in the target", key.text);
    } else if (owner != NULL && !is_same_schema(version, owner)) {
        refuse(import, "%s has the id %s, which the target has given to %s", key.text,
               id_of(version).text, key_of(owner).text);
    } else if (member_is_true(copy, "deleted") && !is_deleted) {
        refuse(import, "%s is soft-deleted in the target", key.text);
    } else if (copy == NULL) {
        json_array_append(import->additions, version);
    }
    if (is_deleted && !member_is_true(copy, "deleted")) {
        json_array_append(import->deletions, version);
    }
}

static void plan_config(struct import *import, const char *subject, json_t *config)
{
    const char *field;
    json_t *value;
    json_object_foreach(config, field, value)
    {
        if (!is_set(value) || is_excluded(import, field)) {
            continue;
        }
        if (strcmp(field, "compatibilityLevel") != 0) {
            refuse(import, "%s has the config %s, which is not supported",
                   *subject != 0 ? subject : "the source", field);
        } else if (!agree(config, json_object_get(import->target.configs, subject), field)) {
            json_object_set(import->levels, subject, value);
        }
    }
}

static bool plan(struct import *import)
{
    const char *key;
    json_t *value;
    json_object_foreach(import->source.versions, key, value)
    {
        plan_version(import, value, 0);
    }
    json_object_foreach(import->source.configs, key, value)
    {
        plan_config(import, key, value);
    }
    if (import->obstacle_count > 0) {
        tool_fail("nothing was imported; --exclude leaves out a subject, a context or a config");
    }
    return import->obstacle_count == 0;
}

/* ---- Writing ---- */

/* Records name their schema by id or GUID, so both must be those of the source. */
static bool add_version(struct side *target, json_t *version)
{
    static const char *const fields[] = {"id", "version", "schemaType", "references", "schema"};
    json_t *body = json_object();
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        json_object_set(body, fields[i], json_object_get(version, fields[i]));
    }
    json_t *copy = registry_http_ask(&target->registry, "POST", body, "/subjects/%s/versions",
                                     registry_segment(subject_of(version)).text);
    bool is_same = agree(version, copy, "id") && agree(version, copy, "version");
    if (copy != NULL && !is_same) {
        snprintf(target->registry.error, sizeof target->registry.error,
                 "the copy has another id or version");
    } else if (is_same && is_set(json_object_get(version, "guid")) &&
               !agree(version, copy, "guid")) {
        tool_fail("%s has another GUID in the target, so records with the GUID %s in a header "
                  "cannot be read there",
                  key_of(version).text, member_text(version, "guid"));
    }
    json_decref(copy);
    json_decref(body);
    return is_same || fail(target, key_of(version).text);
}

static bool delete_version(struct side *target, const json_t *version)
{
    json_t *response = registry_http_ask(
        &target->registry, "DELETE", NULL, "/subjects/%s/versions/%lld",
        registry_segment(subject_of(version)).text, member_number(version, "version"));
    bool is_deleted = response != NULL || target->registry.code == REGISTRY_VERSION_IS_DELETED;
    json_decref(response);
    return is_deleted || fail(target, key_of(version).text);
}

static bool put(struct side *target, const char *path, const char *subject, const char *field,
                const char *value)
{
    json_t *body = json_pack("{ss?}", field, value);
    json_t *response = registry_http_ask(&target->registry, "PUT", body, "%s%s%s", path,
                                         *subject != 0 ? "/" : "", registry_segment(subject).text);
    bool is_put = response != NULL;
    json_decref(response);
    json_decref(body);
    return is_put || fail(target, *subject != 0 ? subject : field);
}

static bool goes_on(size_t done, size_t all)
{
    progress_show("importing %s", progress_bar((double)done / (double)all));
    if (progress_is_interrupted()) {
        tool_fail("interrupted");
    }
    return !progress_is_interrupted();
}

/* Levels come last: the deletion of a subject's last version may remove its config. */
static bool write_plan(struct import *import, size_t all)
{
    size_t done = 0;
    bool is_good = true;
    FOR_EACH_ITEM (version, import->additions) {
        is_good = is_good && goes_on(done++, all) && add_version(&import->target, version);
    }
    for (size_t i = json_array_size(import->deletions); i > 0 && is_good; i--) {
        is_good = goes_on(done++, all) &&
                  delete_version(&import->target, json_array_get(import->deletions, i - 1));
    }
    const char *subject;
    json_t *level;
    json_object_foreach(import->levels, subject, level)
    {
        is_good =
            is_good && goes_on(done++, all) &&
            put(&import->target, "/config", subject, "compatibility", json_string_value(level));
    }
    return is_good;
}

/* In mode IMPORT no client can take an id that is still to come. */
static bool write_in_import_mode(struct import *import)
{
    struct side *target = &import->target;
    size_t all = json_array_size(import->additions) + json_array_size(import->deletions) +
                 json_object_size(import->levels);
    json_t *before = registry_http_ask(&target->registry, "GET", NULL, "/mode");
    const char *mode = json_string_value(json_object_get(before, "mode"));
    bool is_good = before != NULL || fail(target, "mode");
    bool stays_importing = member_is(before, "mode", "IMPORT");
    if (is_good && all > 0) {
        progress_catch_interrupts();
        is_good = put(target, "/mode?force=true", "", "mode", "IMPORT");
        if (is_good || target->registry.status / 100 != 4) { /* a timeout may hide the change */
            is_good = is_good && write_plan(import, all);
            stays_importing = !put(target, "/mode?force=true", "", "mode", mode) || stays_importing;
        }
    }
    if (stays_importing) {
        tool_fail("the target stays in mode IMPORT, which refuses clients' new schemas; PUT "
                  "{\"mode\": \"READWRITE\"} to its path /mode");
        is_good = is_good && member_is(before, "mode", "IMPORT");
    }
    json_decref(before);
    if (!is_good) {
        tool_fail("the import is not complete; the same command continues it");
    }
    return is_good;
}

/* ---- The command ---- */

static int import_from(struct import *import, const struct tool_options *source)
{
    bool is_dry = tool_has_flag(import->options, "--dry-run");
    if (!registry_http_open(&import->source.registry, source) ||
        !registry_http_open(&import->target.registry, import->options) || !check_contexts(import) ||
        !read_side(import, &import->source) || !read_side(import, &import->target) ||
        !plan(import) || (!is_dry && !write_in_import_mode(import))) {
        return TOOL_FAILED;
    }
    json_int_t all = (json_int_t)json_object_size(import->source.versions);
    json_int_t added = (json_int_t)json_array_size(import->additions);
    json_int_t deleted = (json_int_t)json_array_size(import->deletions);
    json_int_t levels = (json_int_t)json_object_size(import->levels);
    progress_end();
    return tool_report(import->options,
                       json_pack("{sI sI sI sI sb}", "versions", all, "imported", added, "deleted",
                                 deleted, "configs", levels, "dry_run", is_dry),
                       "%s %lld of %lld versions; soft deletions: %lld, configs: %lld\n",
                       is_dry ? "would import" : "imported", added, all, deleted, levels);
}

static int run_schema_import(const struct tool_options *options)
{
    const char *addresses = tool_take_option(options, "--from");
    const char *profile = tool_take_option(options, "--from-profile");
    if (addresses == NULL && profile == NULL) {
        return tool_usage("the command needs the source: add --from URL or --from-profile NAME");
    }
    struct security security = {0};
    struct tool_options source = {.security = &security};
    struct import import = {
        .options = options, .source.name = "the source", .target.name = "the target"};
    json_t **const objects[] = {&import.source.versions, &import.source.ids, &import.source.configs,
                                &import.target.versions, &import.target.ids, &import.target.configs,
                                &import.visited,         &import.levels};
    for (size_t i = 0; i < sizeof objects / sizeof objects[0]; i++) {
        *objects[i] = json_object();
    }
    import.additions = json_array();
    import.deletions = json_array();
    bool is_ready =
        tool_check_once(options, "--from --from-profile") &&
        shared_options_take_other(&source, options, SHARED_REGISTRY, addresses, profile) &&
        security_prepare(&security);
    int status = is_ready ? import_from(&import, &source) : TOOL_USAGE;
    for (size_t i = 0; i < sizeof objects / sizeof objects[0]; i++) {
        json_decref(*objects[i]);
    }
    json_decref(import.additions);
    json_decref(import.deletions);
    registry_http_close(&import.source.registry);
    registry_http_close(&import.target.registry);
    security_wipe(&security);
    json_decref(source.profiles);
    return status;
}

const struct tool_command command_schema_import = {
    .group = "schema",
    .name = "import",
    .usage = "--from URL",
    .text = "Copies another schema registry with its ids, versions and configs.",
    .details = "The command only reads the source, and may be repeated.  It writes nothing while\n"
               "the source has rule sets, metadata or contexts, or while ids collide.  The\n"
               "options of TLS and login count only for the target; --from-profile has those of\n"
               "the source.",
    .options = TOOL_OPTIONS(
        {"--from", 0, "URL", "the source"},
        {"--from-profile", 0, "NAME",
         "take --registry, TLS and login of the source from a profile"},
        {"--exclude", 0, "NAME", "leave out a subject, a context (:.name:) or a config; repeat it"},
        {"--dry-run", 0, NULL, "only tell what would be done"}),
    .examples = TOOL_EXAMPLES("flotilla schema import --from http://registry.example.com:8081",
                              "flotilla schema import --from-profile old --dry-run"),
    .run = run_schema_import,
};
