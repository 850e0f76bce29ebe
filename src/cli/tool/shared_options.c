/* SPDX-License-Identifier: Apache-2.0
 *
 * shared_options.c -- see shared_options.h.
 */
#include "cli/tool/shared_options.h"
#include "cli/tool/command_config.h"
#include "cli/tool/profile.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DEFAULT_BROKERS "127.0.0.1:9092,127.0.0.1:9093,127.0.0.1:9094"
#define DEFAULT_TIMEOUT_MS 30000
#define DEFAULT_REACH_MS 5000

const struct tool_option shared_options[SHARED_COUNT + 1] = {
    [SHARED_BROKERS] = {"--brokers", 'b', "LIST",
                        "Kafka addresses; one is enough (default 127.0.0.1:9092 to 9094)"},
    [SHARED_ADMIN] = {"--admin", 0, "LIST", "admin addresses (default: the brokers tell them)"},
    [SHARED_REGISTRY] = {"--registry", 0, "LIST",
                         "URLs of the schema registry (default: the brokers tell them)"},
    [SHARED_COMMAND_CONFIG] = {"--command-config", 0, "FILE",
                               "addresses, TLS and login from a Java client.properties"},
    [SHARED_TLS] = {"--tls", 0, NULL, "use TLS, and trust the authorities of the system"},
    [SHARED_TLS_CA] = {"--tls-ca", 0, "FILE", "use TLS, and trust the authorities in this file"},
    [SHARED_TLS_CERTIFICATE] = {"--tls-certificate", 0, "FILE",
                                "authenticate with this client certificate"},
    [SHARED_TLS_KEY] = {"--tls-key", 0, "FILE", "the key of the client certificate"},
    [SHARED_USER] = {"--user", 0, "NAME", "authenticate as this user"},
    [SHARED_PASSWORD_FILE] = {"--password-file", 0, "FILE",
                              "the user's password (default: ask on the terminal)"},
    [SHARED_MECHANISM] = {"--mechanism", 0, "NAME",
                          "SCRAM-SHA-512 (default), SCRAM-SHA-256 or PLAIN"},
    [SHARED_TOKEN_FILE] = {"--token-file", 0, "FILE", "authenticate with this token (OAUTHBEARER)"},
    [SHARED_ADMIN_TOKEN_FILE] = {"--admin-token-file", 0, "FILE",
                                 "a token for the admin addresses alone"},
    [SHARED_ALLOW_PLAIN] = {"--allow-plain-without-tls", 0, NULL,
                            "send a password or token although the network can read it"},
    [SHARED_PARTITIONER] = {"--partitioner", 0, "crc32|murmur2",
                            "the hash of keys: librdkafka's (default), or Java's"},
    [SHARED_PROFILE] = {"--profile", 'P', "NAME", "take the options above from this profile"},
    [SHARED_TIMEOUT] = {"--timeout-ms", 0, "N",
                        "longest wait for an answer (default 30000; 5000 for the first)"},
    [SHARED_OUTPUT] = {"--output", 'o', "json|table|text",
                       "form of the output (default: table on a terminal, else text)"},
    [SHARED_HELP] = {"--help", 'h', NULL, "explain the command"},
};

const char *shared_options_variable(int option)
{
    static const char *const variables[SHARED_COUNT] = {
        [SHARED_BROKERS] = "FLOTILLA_BROKERS",
        [SHARED_ADMIN] = "FLOTILLA_ADMIN",
        [SHARED_REGISTRY] = "FLOTILLA_REGISTRY",
        [SHARED_COMMAND_CONFIG] = "FLOTILLA_COMMAND_CONFIG",
        [SHARED_TLS] = "FLOTILLA_TLS",
        [SHARED_TLS_CA] = "FLOTILLA_TLS_CA",
        [SHARED_TLS_CERTIFICATE] = "FLOTILLA_TLS_CERTIFICATE",
        [SHARED_TLS_KEY] = "FLOTILLA_TLS_KEY",
        [SHARED_USER] = "FLOTILLA_USER",
        [SHARED_PASSWORD_FILE] = "FLOTILLA_PASSWORD_FILE",
        [SHARED_MECHANISM] = "FLOTILLA_MECHANISM",
        [SHARED_TOKEN_FILE] = "FLOTILLA_TOKEN_FILE",
        [SHARED_ADMIN_TOKEN_FILE] = "FLOTILLA_ADMIN_TOKEN_FILE",
        [SHARED_ALLOW_PLAIN] = "FLOTILLA_ALLOW_PLAIN_WITHOUT_TLS",
        [SHARED_PARTITIONER] = "FLOTILLA_PARTITIONER",
        [SHARED_PROFILE] = "FLOTILLA_PROFILE",
    };
    return variables[option];
}

static const char *from_environment(int option)
{
    const char *variable = shared_options_variable(option);
    const char *value = variable != NULL ? getenv(variable) : NULL;
    return value != NULL && *value != 0 ? value : NULL;
}

/* Finds the profile in force, if any.  The secrets of a profile go to another address only when the
 * command line names both.  Returns false after a message. */
static bool find_profile(struct tool_options *options, const json_t **profile)
{
    const char *name = options->shared[SHARED_PROFILE];
    if (name == NULL) {
        if (options->shared[SHARED_BROKERS] != NULL || options->shared[SHARED_ADMIN] != NULL ||
            options->shared[SHARED_REGISTRY] != NULL ||
            options->shared[SHARED_COMMAND_CONFIG] != NULL) {
            return true;
        }
        name = from_environment(SHARED_PROFILE);
    }
    if (name == NULL &&
        (from_environment(SHARED_BROKERS) != NULL || from_environment(SHARED_ADMIN) != NULL ||
         from_environment(SHARED_REGISTRY) != NULL ||
         from_environment(SHARED_COMMAND_CONFIG) != NULL)) {
        return true;
    }
    options->profiles = profile_load();
    if (options->profiles == NULL) {
        return false;
    }
    name = name != NULL ? name : json_string_value(json_object_get(options->profiles, "current"));
    *profile = name != NULL ? profile_find(options->profiles, name) : NULL;
    return name == NULL || *profile != NULL;
}

/* A profile replaces the whole environment, which may be meant for another cluster. */
static const char *usual_value(const json_t *profile, int option)
{
    return profile != NULL ? profile_value(profile, option) : from_environment(option);
}

/* Fills in what the arguments left open.  An identity among the arguments replaces the usual one,
 * so that no user is tried with the password of another. */
static void take_usual(const char *values[SHARED_COUNT], const json_t *profile)
{
    const char *usual_user = usual_value(profile, SHARED_USER);
    bool has_token = values[SHARED_TOKEN_FILE] != NULL;
    bool has_user = values[SHARED_USER] != NULL;
    bool has_other_user =
        has_user && usual_user != NULL && strcmp(values[SHARED_USER], usual_user) != 0;
    const bool is_replaced[SHARED_COUNT] = {[SHARED_USER] = has_token,
                                            [SHARED_PASSWORD_FILE] = has_token || has_other_user,
                                            [SHARED_MECHANISM] = has_token,
                                            [SHARED_TOKEN_FILE] = has_user};
    for (int i = 0; i < SHARED_COUNT; i++) {
        if (values[i] == NULL && !is_replaced[i]) {
            values[i] = usual_value(profile, i);
        }
    }
}

static bool read_flag(const char *const values[SHARED_COUNT], enum shared_option option, bool *flag)
{
    const char *value = values[option] != NULL ? values[option] : "false";
    *flag = strcmp(value, "true") == 0;
    if (!*flag && strcmp(value, "false") != 0) {
        return tool_refuse("%s takes true or false, not '%s'", shared_options_variable(option),
                           value);
    }
    return true;
}

static bool read_security(const char *const values[SHARED_COUNT], struct security *security)
{
    security->tls_ca = values[SHARED_TLS_CA];
    security->tls_certificate = values[SHARED_TLS_CERTIFICATE];
    security->tls_key = values[SHARED_TLS_KEY];
    security->user = values[SHARED_USER];
    security->password_file = values[SHARED_PASSWORD_FILE];
    security->mechanism = values[SHARED_MECHANISM];
    security->token_file = values[SHARED_TOKEN_FILE];
    security->admin_token_file = values[SHARED_ADMIN_TOKEN_FILE];
    return read_flag(values, SHARED_TLS, &security->uses_tls) &&
           read_flag(values, SHARED_ALLOW_PLAIN, &security->allows_plain_without_tls);
}

/* The file's secrets never go to the default addresses. */
static bool read_command_config(const char *values[SHARED_COUNT], struct security *security)
{
    const char *path = values[SHARED_COMMAND_CONFIG];
    if (path == NULL) {
        return true;
    }
    if (!command_config_apply(path, security, &values[SHARED_BROKERS])) {
        return false;
    }
    if (values[SHARED_BROKERS] == NULL && values[SHARED_ADMIN] == NULL &&
        values[SHARED_REGISTRY] == NULL) {
        return tool_refuse("%s has no bootstrap.servers: add --brokers", path);
    }
    return true;
}

static bool read_output(const char *form, struct tool_options *options)
{
    if (form == NULL) {
        form = isatty(STDOUT_FILENO) == 1 ? "table" : "text";
    }
    options->json = strcmp(form, "json") == 0;
    options->prefers_tables = strcmp(form, "table") == 0;
    if (!options->json && !options->prefers_tables && strcmp(form, "text") != 0) {
        return tool_refuse("-o takes json, not '%s'; the other forms are table and text", form);
    }
    return true;
}

static bool read_partitioner(const char *name, enum partitioner *partitioner)
{
    static const char *const names[] = {[PARTITIONER_DEFAULT] = "",
                                        [PARTITIONER_CRC32] = "crc32",
                                        [PARTITIONER_MURMUR2] = "murmur2"};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (name == NULL || strcmp(name, names[i]) == 0) {
            *partitioner = (enum partitioner)i;
            return true;
        }
    }
    return tool_refuse("--partitioner takes crc32 or murmur2, not '%s'", name);
}

bool shared_options_take(struct tool_options *options, bool uses_profiles)
{
    const char *values[SHARED_COUNT];
    int64_t timeout_ms = DEFAULT_TIMEOUT_MS;
    memcpy(values, options->shared, sizeof values);
    const json_t *profile = NULL;
    if (uses_profiles && !find_profile(options, &profile)) {
        return false;
    }
    /* A file among the arguments replaces the environment, as a profile does. */
    if (profile != NULL || values[SHARED_COMMAND_CONFIG] == NULL) {
        take_usual(values, profile);
    }
    if (!read_security(values, options->security) ||
        (uses_profiles && !read_command_config(values, options->security))) {
        return false;
    }
    if (values[SHARED_TIMEOUT] != NULL &&
        !tool_parse_number(shared_options[SHARED_TIMEOUT].name, values[SHARED_TIMEOUT], 1, 3600000,
                           &timeout_ms)) {
        return false;
    }
    options->brokers = values[SHARED_BROKERS] != NULL ? values[SHARED_BROKERS] : DEFAULT_BROKERS;
    options->admin_addresses = values[SHARED_ADMIN];
    options->registry_addresses = values[SHARED_REGISTRY];
    options->has_default_brokers = values[SHARED_BROKERS] == NULL;
    options->timeout_ms = (int)timeout_ms;
    options->reach_ms = values[SHARED_TIMEOUT] != NULL ? (int)timeout_ms : DEFAULT_REACH_MS;
    return read_output(values[SHARED_OUTPUT], options) &&
           read_partitioner(values[SHARED_PARTITIONER], &options->partitioner);
}

bool shared_options_take_other(struct tool_options *other, const struct tool_options *first,
                               enum shared_option kind, const char *addresses,
                               const char *profile_name)
{
    const char *values[SHARED_COUNT] = {0};
    values[kind] = addresses;
    if (profile_name != NULL) {
        other->profiles = profile_load();
        const json_t *profile =
            other->profiles != NULL ? profile_find(other->profiles, profile_name) : NULL;
        if (profile == NULL) {
            return false;
        }
        take_usual(values, profile);
    }
    if (!read_security(values, other->security) || !read_command_config(values, other->security)) {
        return false;
    }
    if (values[kind] == NULL) {
        return tool_refuse("the profile %s has no %s", profile_name, shared_options[kind].name);
    }
    other->brokers = values[SHARED_BROKERS];
    other->registry_addresses = values[SHARED_REGISTRY];
    other->timeout_ms = first->timeout_ms;
    other->security->is_of_other_cluster = true;
    other->reach_ms = first->reach_ms;
    return true;
}
