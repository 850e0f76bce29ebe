/* SPDX-License-Identifier: Apache-2.0
 *
 * schema_import.c -- flotilla schema import: copies another registry with its ids.
 *
 * The command reads both registries whole and plans their difference.  It writes only when the plan
 * has no obstacle, so a second run does what the first has left.  Only the source's ids are
 * reserved before, and whatever follows: records may carry the ids of schemas that never come.
 */
#include "cli/client/registry_http.h"
#include "cli/command/command_table.h"
#include "cli/tool/document.h"
#include "cli/tool/progress.h"
#include "cli/tool/shared_options.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define ENTRY_BYTES 1200 /* the most that the target needs beside the texts of an entry */

/* A registry and what it holds. */
struct side {
    const char *name;
    struct registry_http registry;
    json_t *versions; /* by key_of() */
    json_t *ids;      /* a version for each id */
    json_t *configs;  /* by subject; "": the global one */
    long long highest_id;
};

struct import {
    const struct tool_options *options;
    struct side source;
    struct side target;
    json_t *visited;   /* keys of the source's versions that are planned */
    json_t *additions; /* versions, each behind its references */
    json_t *deletions; /* the same; they are deleted from the last to the first */
    json_t *levels;    /* the configs to write, by subject */
    json_t *modes;     /* the subjects whose mode in the target is checked */
    json_t *left_out;  /* a version for each id of the excluded subjects */
    bool is_dry;
    bool is_flotilla;     /* the target reserves ids and checks versions */
    bool has_max_id;      /* the source has named its highest id */
    long long free_bytes; /* of such a target, after the planned versions */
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

/* A context is named as the prefix of its subjects, such as ":.test:".  A companion goes with its
 * subject. */
static bool is_excluded(const struct import *import, const char *name)
{
    const struct wire_string origin = registry_origin_of(wire_string_from(name)).subject;
    const char *word;
    for (int cursor = 0; (word = tool_next_value(import->options, "--exclude", &cursor)) != NULL;) {
        bool is_context = strncmp(word, ":.", 2) == 0 && strrchr(word, ':')[1] == 0;
        if (is_context ? strncmp(name, word, strlen(word)) == 0
                       : strcmp(name, word) == 0 || wire_string_equal(origin, word)) {
            return true;
        }
    }
    return false;
}

static bool fail(const struct side *side, const char *object)
{
    return tool_refuse("%s, %s: %s", side->name, object, side->registry.error);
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

/* ---- Reserving ---- */

static void note_id(struct side *side, long long id)
{
    side->highest_id = id > side->highest_id ? id : side->highest_id;
}

/* Only Flotilla has this route. */
static bool read_import_state(struct import *import)
{
    struct side *target = &import->target;
    json_t *state = registry_http_ask(&target->registry, "GET", NULL, "/import");
    import->is_flotilla = state != NULL;
    import->free_bytes = member_or_zero(state, "freeBytes");
    note_id(target, member_or_zero(state, "maxId"));
    json_decref(state);
    return import->is_flotilla || target->registry.status == 404 ||
           fail(target, "the reserved ids");
}

/* The highest id may belong to a schema that no listing shows. */
static bool read_max_id(struct import *import)
{
    struct side *source = &import->source;
    json_t *schema = registry_http_ask(&source->registry, "GET", NULL,
                                       "/schemas/ids/%lld?fetchMaxId=true", source->highest_id);
    import->has_max_id = member_or_zero(schema, "maxId") > 0;
    note_id(source, member_or_zero(schema, "maxId"));
    json_decref(schema);
    return source->registry.status == 200 || source->registry.status / 100 == 4 ||
           fail(source, "the highest id");
}

static bool reserve_ids(struct import *import)
{
    struct side *target = &import->target;
    long long id = import->source.highest_id;
    if (!import->is_flotilla || id <= target->highest_id) {
        return true;
    }
    if (id >= INT32_MAX) {
        return tool_refuse("the source has given the id %lld, which leaves none for new schemas",
                           id);
    }
    json_t *body = json_pack("{sI}", "maxId", id);
    json_t *state = import->is_dry ? json_object()
                                   : registry_http_ask(&target->registry, "PUT", body, "/import");
    note_id(target, state != NULL ? id : 0);
    json_decref(state);
    json_decref(body);
    return target->highest_id == id || fail(target, "the reserved ids");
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
        note_id(side, member_number(version, "id"));
    }
    json_decref(versions);
    progress_show("reading %s: %zu versions", side->name, json_object_size(side->versions));
    return read_config(side, subject);
}

/* A subject may be left out because it cannot be read. */
static void read_left_out(struct import *import, const char *subject)
{
    json_t *versions = registry_http_versions(&import->source.registry, subject, true);
    if (versions == NULL && !import->has_max_id) {
        tool_fail("the ids of %s are unknown, and may be given again: %s", subject,
                  import->source.registry.error);
    }
    FOR_EACH_ITEM (version, versions) {
        json_object_set(import->left_out, id_of(version).text, version);
        note_id(&import->source, member_number(version, "id"));
    }
    json_decref(versions);
}

static bool read_source_subject(struct import *import, const char *subject)
{
    struct side *source = &import->source;
    bool is_first = source->highest_id == 0;
    if (is_excluded(import, subject)) {
        read_left_out(import, subject);
    } else if (strncmp(subject, ":.", 2) == 0) {
        refuse(import, "%s: subjects in contexts are not supported", subject);
    } else if (!read_subject(source, subject)) {
        return false;
    }
    return !is_first || source->highest_id == 0 || (read_max_id(import) && reserve_ids(import));
}

static bool read_side(struct import *import, struct side *side)
{
    bool is_source = side == &import->source;
    json_t *subjects = registry_http_list(&side->registry, "/subjects?deleted=true");
    bool is_good = subjects != NULL ? read_config(side, "") : fail(side, "the subjects");
    FOR_EACH_ITEM (item, subjects) {
        const char *subject = json_string_value(item);
        if (is_good && subject != NULL) {
            is_good =
                is_source ? read_source_subject(import, subject) : read_subject(side, subject);
        }
    }
    json_decref(subjects);
    return (!is_source || reserve_ids(import)) && is_good;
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

static bool has(const json_t *object, const char *field)
{
    return is_set(json_object_get(object, field));
}

static bool agree(const json_t *left, const json_t *right, const char *field)
{
    return json_equal(json_object_get(left, field), json_object_get(right, field));
}

static bool is_same_schema(const json_t *left, const json_t *right)
{
    return agree(left, right, "id") && agree(left, right, "schema") &&
           agree(left, right, "schemaType") && agree(left, right, "references") &&
           (agree(left, right, "metadata") || !(has(left, "metadata") || has(right, "metadata")));
}

static json_t *body_of(const json_t *version)
{
    static const char *const fields[] = {"id",         "version", "schemaType",
                                         "references", "schema",  "metadata"};
    json_t *body = json_object();
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        json_object_set(body, fields[i], json_object_get(version, fields[i]));
    }
    return body;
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
    const json_t *twin = json_object_get(import->source.ids, id_of(version).text);
    if (has(version, "ruleSet")) {
        refuse(import, "%s has a ruleSet, which is not supported", key.text);
    } else if (!is_same_schema(version, twin)) {
        refuse(import, "%s has the id of %s, but another schema", key.text, key_of(twin).text);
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

static bool is_supported(const json_t *config, const char *field)
{
    static const char *const levels[] = {"NONE",
                                         "BACKWARD",
                                         "FORWARD",
                                         "FULL",
                                         "BACKWARD_TRANSITIVE",
                                         "FORWARD_TRANSITIVE",
                                         "FULL_TRANSITIVE"};
    for (size_t i = 0; i < sizeof levels / sizeof levels[0]; i++) {
        if (member_is(config, field, levels[i])) {
            return strcmp(field, "compatibilityLevel") == 0;
        }
    }
    if (member_is(config, field, "STRICT") || member_is(config, field, "LENIENT")) {
        return strcmp(field, "compatibilityPolicy") == 0;
    }
    return json_is_boolean(json_object_get(config, field)) && strcmp(field, "normalize") == 0;
}

static void plan_config(struct import *import, const char *subject, json_t *config)
{
    const json_t *copy = json_object_get(import->target.configs, subject);
    const char *name = *subject != 0 ? subject : "the source";
    bool would_normalize =
        has(copy, "normalize") || has(json_object_get(import->source.configs, ""), "normalize");
    json_t *changes = json_object();
    const char *field;
    json_t *value;
    json_object_foreach(config, field, value)
    {
        bool is_level = strcmp(field, "compatibilityLevel") == 0;
        bool overrides = would_normalize && json_is_false(value) && strcmp(field, "normalize") == 0;
        if (!(is_set(value) || overrides) || is_excluded(import, field)) {
            continue;
        }
        if (!is_supported(config, field)) {
            refuse(import, "%s has the config %s, which is not supported", name, field);
        } else if (!agree(config, copy, field)) {
            json_object_set(changes, is_level ? "compatibility" : field, value);
        }
    }
    if (json_object_size(changes) > 0) {
        json_object_set(import->levels, subject, changes);
    }
    json_decref(changes);
}

/* A target that cannot reserve ids gets the version with the highest one first. */
static void plan_highest_id(struct import *import)
{
    struct key id;
    snprintf(id.text, sizeof id.text, "%lld", import->source.highest_id);
    json_t *version = json_object_get(import->source.ids, id.text);
    if (version != NULL) {
        plan_version(import, version, 0);
    } else {
        refuse(import, "the source's id %s is not imported, and the target cannot reserve it",
               id.text);
    }
}

/* ---- Checking the plan ---- */

/* The target deletes no version to which a live one refers. */
static void check_referrers(struct import *import, json_t *versions)
{
    const char *key;
    json_t *version;
    json_object_foreach(versions, key, version)
    {
        bool is_live = !member_is_true(version, "deleted") &&
                       !member_is_true(json_object_get(import->source.versions, key), "deleted");
        FOR_EACH_ITEM (reference, json_object_get(version, "references")) {
            const struct key needed = key_of(reference);
            if (is_live &&
                member_is_true(json_object_get(import->source.versions, needed.text), "deleted") &&
                !member_is_true(json_object_get(import->target.versions, needed.text), "deleted")) {
                refuse(import, "%s refers to %s, which the source has soft-deleted", key,
                       needed.text);
            }
        }
    }
}

static void warn_of_taken_ids(const struct import *import)
{
    const char *id;
    json_t *version;
    json_object_foreach(import->left_out, id, version)
    {
        const json_t *owner = json_object_get(import->target.ids, id);
        if (owner != NULL && !is_same_schema(version, owner)) {
            tool_fail("records of %s would be read as %s, which has the id %s in the target",
                      key_of(version).text, key_of(owner).text, id);
        }
    }
}

/* A subject's own mode wins over the global mode IMPORT.  This function and the next return false
 * when the target does not answer. */
static bool check_mode(struct import *import, const char *subject, bool adds)
{
    struct side *target = &import->target;
    if (*subject == 0 || json_object_get(import->modes, subject) != NULL) {
        return true;
    }
    json_object_set_new(import->modes, subject, json_true());
    json_t *mode = registry_http_ask(&target->registry, "GET", NULL, "/mode/%s",
                                     registry_segment(subject).text);
    if (member_is(mode, "mode", "READONLY") || (adds && member_is(mode, "mode", "READWRITE"))) {
        refuse(import, "%s has a mode of its own in the target: DELETE its path /mode/%s", subject,
               registry_segment(subject).text);
    }
    json_decref(mode);
    return target->registry.status == 200 || target->registry.status / 100 == 4 ||
           fail(target, subject);
}

static bool check_addition(struct import *import, json_t *version)
{
    struct side *target = &import->target;
    json_t *body = body_of(version);
    progress_show("checking the id %s", id_of(version).text);
    json_decref(registry_http_ask(&target->registry, "POST", body, "/import/check/%s",
                                  registry_segment(subject_of(version)).text));
    size_t bytes = ENTRY_BYTES + 2 * strlen(subject_of(version));
    if (json_object_get(target->ids, id_of(version).text) == NULL) {
        json_object_set(target->ids, id_of(version).text, version);
        bytes += json_string_length(json_object_get(body, "schema")) +
                 ENTRY_BYTES * member_length(body, "references");
        json_object_del(body, "schema");
        bytes += json_dumpb(body, NULL, 0, JSON_COMPACT);
    }
    import->free_bytes -= (long long)bytes;
    json_decref(body);
    if (target->registry.status / 100 == 4) {
        refuse(import, "%s: %s", key_of(version).text, target->registry.error);
        return true;
    }
    return target->registry.status == 200 || fail(target, key_of(version).text);
}

static bool check_plan(struct import *import)
{
    check_referrers(import, import->source.versions);
    check_referrers(import, import->target.versions);
    warn_of_taken_ids(import);
    bool is_good = true;
    FOR_EACH_ITEM (version, import->additions) {
        is_good = is_good && check_mode(import, subject_of(version), true) &&
                  (!import->is_flotilla || check_addition(import, version));
    }
    FOR_EACH_ITEM (version, import->deletions) {
        is_good = is_good && check_mode(import, subject_of(version), false);
    }
    for (void *at = json_object_iter(import->levels); at != NULL;
         at = json_object_iter_next(import->levels, at)) {
        is_good = is_good && check_mode(import, json_object_iter_key(at), false);
    }
    if (import->free_bytes < 0) {
        refuse(import, "the target lacks room for about %lld KiB", -import->free_bytes / 1024 + 1);
    }
    return is_good;
}

static bool plan(struct import *import)
{
    if (import->source.highest_id > import->target.highest_id) {
        plan_highest_id(import);
    }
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
    if (!check_plan(import)) {
        return false;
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
    json_t *body = body_of(version);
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

static bool put(struct side *target, const char *path, const char *subject, const json_t *body)
{
    json_t *response = registry_http_ask(&target->registry, "PUT", body, "%s%s%s", path,
                                         *subject != 0 ? "/" : "", registry_segment(subject).text);
    bool is_put = response != NULL;
    json_decref(response);
    return is_put || fail(target, *subject != 0 ? subject : path);
}

static bool put_mode(struct side *target, const char *mode)
{
    json_t *body = json_pack("{ss?}", "mode", mode);
    bool is_put = put(target, "/mode?force=true", "", body);
    json_decref(body);
    return is_put;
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
            is_good && goes_on(done++, all) && put(&import->target, "/config", subject, level);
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
        is_good = put_mode(target, "IMPORT");
        if (is_good || target->registry.status / 100 != 4) { /* a timeout may hide the change */
            is_good = is_good && write_plan(import, all);
            stays_importing = !put_mode(target, mode) || stays_importing;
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
    import->is_dry = is_dry;
    if (!registry_http_open(&import->source.registry, source) ||
        !registry_http_open(&import->target.registry, import->options) ||
        !read_import_state(import) || !check_contexts(import) ||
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
                                &import.visited,         &import.levels,     &import.modes,
                                &import.left_out};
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
    .details = "The command only reads the source, and may be repeated.  It first reserves all\n"
               "ids of the source.  It copies nothing while the source has rule sets or contexts,\n"
               "or while ids collide.  The options of TLS and login count only for the target;\n"
               "--from-profile has those of the source.",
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
