/* SPDX-License-Identifier: Apache-2.0
 *
 * profile.c -- see profile.h.
 */
#include "cli/tool/profile.h"

#include "help/suggestion.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

const char *profile_key(int option)
{
    return option < SHARED_PROFILE ? shared_options[option].name + strlen("--") : NULL;
}

const char *profile_value(const json_t *profile, int option)
{
    const json_t *value = json_object_get(profile, profile_key(option));
    return json_is_true(value) ? "true" : json_string_value(value);
}

bool profile_has_address(const json_t *profile)
{
    return profile_value(profile, SHARED_BROKERS) != NULL ||
           profile_value(profile, SHARED_ADMIN) != NULL ||
           profile_value(profile, SHARED_REGISTRY) != NULL ||
           profile_value(profile, SHARED_COMMAND_CONFIG) != NULL;
}

json_t *profile_find(const json_t *document, const char *name)
{
    json_t *profile = json_object_get(json_object_get(document, "profiles"), name);
    if (profile == NULL) {
        tool_usage("there is no profile '%s'; flotilla profile list shows them", name);
    }
    return profile;
}

/* A mistyped "tls" must not pass, as the tool would then connect without TLS. */
static bool check_setting(const char *key, const json_t *value, char error[PROFILE_ERROR_BYTES])
{
    struct suggestion suggestion = {.typed = key};
    for (int i = 0; profile_key(i) != NULL; i++) {
        if (strcmp(key, profile_key(i)) == 0) {
            bool is_flag = shared_options[i].value == NULL;
            snprintf(error, PROFILE_ERROR_BYTES, "\"%s\" takes %s", profile_key(i),
                     is_flag ? "true or false" : "a string");
            return is_flag ? json_is_boolean(value) : json_is_string(value);
        }
        suggestion_offer(&suggestion, profile_key(i), profile_key(i));
    }
    snprintf(error, PROFILE_ERROR_BYTES, "a profile has no key \"%.60s\"%.100s", key,
             suggestion.text);
    return false;
}

static bool check_profile(const char *name, json_t *profile, char error[PROFILE_ERROR_BYTES])
{
    for (void *at = json_object_iter(profile); at != NULL;
         at = json_object_iter_next(profile, at)) {
        if (!check_setting(json_object_iter_key(at), json_object_iter_value(at), error)) {
            return false;
        }
    }
    snprintf(error, PROFILE_ERROR_BYTES, "profile %.60s needs \"brokers\"", name);
    return profile_has_address(profile);
}

json_t *profile_parse(struct line text, char error[PROFILE_ERROR_BYTES])
{
    json_error_t problem;
    json_t *profiles = NULL;
    const char *current = NULL;
    text = line_trimmed(text);
    json_t *document = text.length > 0
                           ? json_loadb(text.data, text.length, JSON_REJECT_DUPLICATES, &problem)
                           : json_pack("{s{}}", "profiles");
    if (document == NULL) {
        snprintf(error, PROFILE_ERROR_BYTES, "line %d: %s", problem.line,
                 line_is_utf16(text) ? "the text is UTF-16; save it as UTF-8" : problem.text);
        return NULL;
    }
    snprintf(error, PROFILE_ERROR_BYTES,
             "the form is {\"current\": NAME, \"profiles\": {NAME: {...}}}");
    bool is_good =
        json_unpack(document, "{s?s so !}", "current", &current, "profiles", &profiles) == 0 &&
        json_is_object(profiles);
    for (void *at = json_object_iter(profiles); at != NULL && is_good;
         at = json_object_iter_next(profiles, at)) {
        is_good = check_profile(json_object_iter_key(at), json_object_iter_value(at), error);
    }
    if (!is_good) {
        json_decref(document);
        return NULL;
    }
    return document;
}

/* ---- The file ---- */

/* Returns false for a user without a home. */
static bool find_path(char path[PATH_MAX])
{
    const char *configs = getenv("XDG_CONFIG_HOME");
    bool is_named = configs != NULL && *configs == '/';
    const char *base = is_named ? configs : getenv("HOME");
    return base != NULL && *base != 0 &&
           snprintf(path, PATH_MAX, "%s%s/flotilla/profiles.json", base,
                    is_named ? "" : "/.config") < PATH_MAX;
}

json_t *profile_load(void)
{
    char path[PATH_MAX];
    char error[PROFILE_ERROR_BYTES];
    struct line_reader reader;
    struct line text = {"", 0};
    if (!find_path(path) || access(path, F_OK) != 0) {
        return profile_parse(text, error);
    }
    line_reader_open(&reader, path);
    json_t *document = line_reader_rest(&reader, &text) ? profile_parse(text, error) : NULL;
    if (document == NULL) {
        tool_usage("%s: %s", path, reader.error != NULL ? reader.error : error);
    }
    line_reader_close(&reader);
    return document;
}

bool profile_save(const json_t *document)
{
    char path[PATH_MAX];
    if (!find_path(path)) {
        return tool_refuse("profiles need a home: set HOME or XDG_CONFIG_HOME");
    }
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = 0;
        (void)mkdir(path, 0700); /* a failure shows when the file is written */
        *slash = '/';
    }
    return tool_save_json(document, path);
}
