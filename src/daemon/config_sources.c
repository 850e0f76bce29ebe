/* SPDX-License-Identifier: Apache-2.0
 *
 * config_sources.c -- see config_sources.h.
 */
#include "daemon/config_sources.h"

#include "base/text.h"
#include "daemon/config_file.h"
#include "daemon/kafka_variables.h"
#include "help/suggestion.h"

#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define NAME_BYTES_MAX 128

extern char **environ;

/* A flag or a variable. */
struct setting {
    char name[NAME_BYTES_MAX];
    const char *value; /* NULL: none */
};

static struct setting split_setting(const char *text)
{
    size_t length = strcspn(text, "=");
    struct setting setting = {.value = text[length] == '=' ? text + length + 1 : NULL};
    snprintf(setting.name, sizeof setting.name, "%.*s", (int)length, text);
    return setting;
}

/* Writes the name with '_' for '-', in the case that convert gives.  Returns spelled. */
static char *respell(char spelled[NAME_BYTES_MAX], const char *name, int (*convert)(int))
{
    size_t i = 0;
    for (; name[i] != 0 && i < NAME_BYTES_MAX - 1; i++) {
        spelled[i] = (char)(name[i] == '-' ? '_' : convert((unsigned char)name[i]));
    }
    spelled[i] = 0;
    return spelled;
}

/* Returns the end of a message about an unknown key: the nearest key, as a flag or a variable
 * spells it. */
static struct suggestion advise(const char *key, const char *prefix, int (*convert)(int))
{
    struct suggestion suggestion = {.typed = key};
    for (size_t i = 0; i < config_row_count(); i++) {
        char name[NAME_BYTES_MAX];
        char shown[2 * NAME_BYTES_MAX];
        snprintf(shown, sizeof shown, "%s%s", prefix,
                 respell(name, config_row_at(i)->name, convert));
        suggestion_offer(&suggestion, config_row_at(i)->name, shown);
    }
    if (*suggestion.text == 0) {
        snprintf(suggestion.text, sizeof suggestion.text,
                 "; flotillad --help lists what is allowed");
    }
    return suggestion;
}

/* ---- The environment ---- */

/* An unknown variable is a fault, because a misspelled one could leave a guard off. */
static void read_variable(const struct setting *variable, struct broker_config *config,
                          struct config_faults *faults)
{
    char key[NAME_BYTES_MAX];
    respell(key, variable->name + strlen(CONFIG_VARIABLE_PREFIX), tolower);
    const struct config_row *row = config_row_find(key);
    if (row != NULL) {
        config_text_read(config, row, variable->name, variable->value, faults);
    } else if (!variable_describes_a_service(variable->name, variable->value)) {
        config_faults_add(faults, "unknown variable %s%s", variable->name,
                          advise(key, CONFIG_VARIABLE_PREFIX, toupper).text);
    }
}

static void read_environment(struct broker_config *config, struct config_faults *faults)
{
    for (char **text = environ; *text != NULL; text++) {
        struct setting variable = split_setting(*text);
        if (text_begins_with(variable.name, CONFIG_VARIABLE_PREFIX) && variable.value != NULL) {
            read_variable(&variable, config, faults);
        }
    }
}

/* Takes an IPv4 address if the host has one, as Java does. */
static bool resolve_host(const char *host, char *address, size_t size)
{
    if (*host == 0) {
        int probe = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
        snprintf(address, size, "::");
        return probe >= 0 && close(probe) == 0;
    }
    struct addrinfo *found = NULL;
    if (getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found) != 0) {
        return false;
    }
    const struct addrinfo *best = found;
    for (const struct addrinfo *other = found; other != NULL; other = other->ai_next) {
        best = best->ai_family != AF_INET && other->ai_family == AF_INET ? other : best;
    }
    int result = getnameinfo(best->ai_addr, best->ai_addrlen, address, (socklen_t)size, NULL, 0,
                             NI_NUMERICHOST);
    freeaddrinfo(found);
    return result == 0;
}

/* ---- Flags ---- */

static bool is_named(const struct setting *flag, const char *name)
{
    return strcmp(flag->name, name) == 0;
}

/* Takes "--name", "--name=value" or "--name value", and moves *next behind it. */
static struct setting take_flag(char *const **next)
{
    struct setting flag = split_setting(*(*next)++);
    const char *following = **next;
    bool is_complete = flag.value != NULL || following == NULL || flag.name[0] != '-' ||
                       is_named(&flag, "--dev") || is_named(&flag, "--environment") ||
                       is_named(&flag, "--kafka-environment") || is_named(&flag, "--init") ||
                       (is_named(&flag, "--check") && following[0] == '-');
    if (!is_complete) {
        flag.value = *(*next)++;
    }
    return flag;
}

/* Returns false for a flag that names no source. */
static bool note_source(struct config_sources *sources, const struct setting *flag)
{
    if (is_named(flag, "--dev") && flag->value == NULL) {
        sources->is_dev = true;
    } else if (is_named(flag, "--environment") && flag->value == NULL) {
        sources->reads_environment = true;
    } else if (is_named(flag, "--kafka-environment") && flag->value == NULL) {
        sources->reads_kafka_environment = true;
    } else if (is_named(flag, "--init") && flag->value == NULL) {
        sources->is_init = true;
    } else if (is_named(flag, "--config") && flag->value != NULL) {
        sources->path = flag->value;
    } else if (is_named(flag, "--check")) {
        sources->is_check = true;
        sources->path = flag->value != NULL ? flag->value : sources->path;
    } else {
        return false;
    }
    return true;
}

static void read_flag(const struct setting *flag, struct broker_config *config,
                      struct config_faults *faults)
{
    char key[NAME_BYTES_MAX];
    size_t dashes = strspn(flag->name, "-");
    respell(key, flag->name + dashes, tolower);
    const struct config_row *row = dashes == 2 ? config_row_find(key) : NULL;
    if (row != NULL && flag->value != NULL) {
        config_text_read(config, row, flag->name, flag->value, faults);
    } else if (row != NULL || is_named(flag, "--config")) {
        config_faults_add(faults, "%s needs a value", flag->name);
    } else {
        config_faults_add(faults, "unknown flag '%s'%s", flag->name,
                          advise(key, "--", tolower).text);
    }
}

/* Returns false when the flags name no source, or two that exclude each other. */
static bool find_sources(struct config_sources *sources, char *const *arguments)
{
    *sources = (struct config_sources){0};
    while (*arguments != NULL) {
        struct setting flag = take_flag(&arguments);
        (void)note_source(sources, &flag);
    }
    if (sources->is_dev) {
        return sources->path == NULL;
    }
    bool reads_variables = sources->reads_environment || sources->reads_kafka_environment;
    if ((sources->is_check || sources->is_init) && sources->path == NULL && !reads_variables) {
        sources->path = CONFIG_SERVICE_PATH;
    }
    return sources->path != NULL || reads_variables;
}

bool config_sources_read(struct config_sources *sources, char *const *arguments,
                         struct broker_config *config, struct config_faults *faults)
{
    if (!find_sources(sources, arguments)) {
        config_faults_add(faults, "either --config FILE or --dev is needed; see flotillad --help");
        return false;
    }
    if (sources->path != NULL && !config_file_read(config, sources->path, faults)) {
        return false;
    }
    if (sources->is_dev) {
        config_text_read(config, config_row_find("console_open_changes"), "--dev", "true", faults);
        config_text_read(config, config_row_find("data_directory"), "--dev", CONFIG_DEV_DIRECTORY,
                         faults);
    }
    if (sources->reads_kafka_environment) {
        kafka_environment_read(environ, resolve_host, config, &sources->kafka_notes, faults);
    }
    if (sources->reads_environment) {
        read_environment(config, faults);
    }
    while (*arguments != NULL) {
        struct setting flag = take_flag(&arguments);
        if (!note_source(sources, &flag)) {
            read_flag(&flag, config, faults);
        }
    }
    broker_config_finish_with_faults(config, faults);
    /* With a default, a config that a failed template has left empty would start another cluster.
     */
    if (*config->data_directory == 0) {
        config_faults_add(faults, "data_directory is missing: name the directory for this broker's "
                                  "data in the config");
    }
    if (sources->is_check && sources->is_init) {
        config_faults_add(faults, "--check changes nothing, so it does not go with --init");
    }
    return true;
}
