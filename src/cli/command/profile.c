/* SPDX-License-Identifier: Apache-2.0
 *
 * profile.c -- flotilla profile set, use, list and delete.
 */
#include "cli/tool/profile.h"
#include "cli/command/command_table.h"
#include "cli/tool/output.h"
#include "cli/tool/table.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool is_current(const json_t *document, const char *name)
{
    const char *current = json_string_value(json_object_get(document, "current"));
    return current != NULL && strcmp(current, name) == 0;
}

/* Loads the file, lets change() alter it, and saves it. */
static int edit(const struct tool_options *options, const char *done,
                int (*change)(const struct tool_options *options, json_t *document,
                              const char *name))
{
    const char *name = tool_positional(options, 0);
    if ((name == NULL) != tool_has_flag(options, "--none") ||
        (name != NULL && (*name == 0 || tool_shown(name) != name))) {
        return tool_usage("the command needs the name of a profile");
    }
    json_t *document = profile_load();
    int status = document != NULL ? change(options, document, name) : TOOL_USAGE;
    if (status == TOOL_DONE && !profile_save(document)) {
        status = TOOL_FAILED;
    }
    if (status == TOOL_DONE) {
        tool_report(options, json_pack("{ss? ss}", "profile", name, "result", done), "%s %s%s\n",
                    done, name != NULL ? "profile " : "no profile", tool_shown(name));
    }
    json_decref(document);
    return status;
}

/* Returns the value of an option as the profile keeps it, or NULL with errno.  A file must exist,
 * lest a secret be saved in place of its path. */
static json_t *saved_value(const struct tool_option *option, const char *value)
{
    char directory[PATH_MAX] = "";
    if (option->value == NULL) {
        return json_true();
    }
    bool is_file = strcmp(option->value, "FILE") == 0;
    if (is_file && (access(value, F_OK) != 0 ||
                    (*value != '/' && getcwd(directory, sizeof directory) == NULL))) {
        return NULL;
    }
    errno = EILSEQ;
    return json_sprintf("%s%s%s", directory, *directory != 0 ? "/" : "", value);
}

static int set(const struct tool_options *options, json_t *document, const char *name)
{
    json_t *profiles = json_object_get(document, "profiles");
    if (json_object_get(profiles, name) == NULL) {
        json_object_set_new(profiles, name, json_object());
    }
    json_t *profile = json_object_get(profiles, name);
    for (int i = 0; profile_key(i) != NULL; i++) {
        const char *value = options->shared[i];
        if (value != NULL && *value == 0) {
            json_object_del(profile, profile_key(i));
        } else if (value != NULL &&
                   json_object_set_new(profile, profile_key(i),
                                       saved_value(&shared_options[i], value)) != 0) {
            return tool_usage("%s: %s", shared_options[i].name, strerror(errno));
        }
    }
    return profile_has_address(profile) ? TOOL_DONE : tool_usage("a profile needs --brokers");
}

static int use(const struct tool_options *options, json_t *document, const char *name)
{
    if (name == NULL) {
        json_object_del(document, "current");
        return TOOL_DONE;
    }
    if (!options->has_default_brokers || options->admin_addresses != NULL) {
        tool_fail(
            "FLOTILLA_BROKERS and FLOTILLA_ADMIN come before the current profile; unset them");
    }
    if (options->registry_addresses != NULL) {
        tool_fail("FLOTILLA_REGISTRY comes before the current profile; unset it");
    }
    json_object_set_new(document, "current", json_string(name));
    return profile_find(document, name) != NULL ? TOOL_DONE : TOOL_USAGE;
}

static int delete_named(const struct tool_options *options, json_t *document, const char *name)
{
    (void)options;
    if (profile_find(document, name) == NULL) {
        return TOOL_USAGE;
    }
    if (is_current(document, name)) {
        json_object_del(document, "current");
    }
    json_object_del(json_object_get(document, "profiles"), name);
    return TOOL_DONE;
}

static int run_profile_set(const struct tool_options *options)
{
    return edit(options, "saved", set);
}

static int run_profile_use(const struct tool_options *options)
{
    return edit(options, "using", use);
}

static int run_profile_delete(const struct tool_options *options)
{
    return edit(options, "deleted", delete_named);
}

static void print_table(const json_t *document)
{
    static const struct table_column columns[] = {{"PROFILE", .text = "name"},
                                                  {"CURRENT", .text = "current"},
                                                  {"BROKERS", .text = "brokers"},
                                                  {"USER", .text = "user"},
                                                  {0}};
    json_t *rows = json_array();
    const char *name;
    json_t *profile;
    json_object_foreach(json_object_get(document, "profiles"), name, profile)
    {
        json_array_append_new(rows, json_pack("{ss ss ss ss}", "name", name, "current",
                                              is_current(document, name) ? "*" : "", "brokers",
                                              member_text(profile, "brokers"), "user",
                                              member_text(profile, "user")));
    }
    table_print(rows, columns);
    json_decref(rows);
}

static void print_names(const json_t *document)
{
    const char *name;
    json_t *profile;
    json_object_foreach(json_object_get(document, "profiles"), name, profile)
    {
        puts(tool_shown(name));
    }
}

static int run_profile_list(const struct tool_options *options)
{
    json_t *document = profile_load();
    if (document == NULL) {
        return TOOL_USAGE;
    }
    tool_print(options, document, tool_has_flag(options, "--quiet") ? print_names : print_table);
    return TOOL_DONE;
}

const struct tool_command command_profile_set = {
    .group = "profile",
    .name = "set",
    .usage = "NAME --brokers LIST",
    .text = "Saves the options that reach a cluster under a name.",
    .details = "Other options of the profile stay; an empty value removes one.  The file is\n"
               "~/.config/flotilla/profiles.json.",
    .examples =
        TOOL_EXAMPLES("flotilla profile set prod -b kafka1:9092 --tls-ca ca.pem --user alice",
                      "flotilla -P prod topic list"),
    .positionals_max = 1,
    .is_local = true,
    .run = run_profile_set,
};

const struct tool_command command_profile_use = {
    .group = "profile",
    .name = "use",
    .usage = "NAME",
    .text = "Makes a profile the one for commands that name no address.",
    .options = TOOL_OPTIONS({"--none", 0, NULL, "use no profile"}),
    .examples = TOOL_EXAMPLES("flotilla profile use prod"),
    .positionals_max = 1,
    .is_local = true,
    .run = run_profile_use,
};

const struct tool_command command_profile_list = {
    .group = "profile",
    .name = "list",
    .alias = "ls",
    .usage = "",
    .text = "Lists the profiles.",
    .options = TOOL_OPTIONS({"--quiet", 'q', NULL, "print only the names"}),
    .examples = TOOL_EXAMPLES("flotilla profile list"),
    .is_local = true,
    .run = run_profile_list,
};

const struct tool_command command_profile_delete = {
    .group = "profile",
    .name = "delete",
    .alias = "rm",
    .usage = "NAME",
    .text = "Deletes a profile.",
    .examples = TOOL_EXAMPLES("flotilla profile delete prod"),
    .positionals_max = 1,
    .is_local = true,
    .run = run_profile_delete,
};
