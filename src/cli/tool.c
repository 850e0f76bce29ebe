/* SPDX-License-Identifier: Apache-2.0
 *
 * tool.c -- arguments and messages of the command-line tool.
 */
#include "cli/tool.h"

#include "cli/output.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns whether a list separated by blanks has the word. */
static bool is_in_list(const char *word, const char *list)
{
    size_t length = strlen(word);
    for (const char *at = strstr(list, word); at != NULL; at = strstr(at + 1, word)) {
        bool begins = at == list || at[-1] == ' ';
        bool ends = at[length] == 0 || at[length] == ' ';
        if (begins && ends) {
            return true;
        }
    }
    return false;
}

const char *tool_take_option(const struct tool_options *options, const char *name)
{
    for (int i = 0; i + 1 < options->argument_count; i++) {
        if (strcmp(options->arguments[i], name) == 0) {
            return options->arguments[i + 1];
        }
    }
    return NULL;
}

bool tool_has_flag(const struct tool_options *options, const char *name)
{
    for (int i = 0; i < options->argument_count; i++) {
        if (strcmp(options->arguments[i], name) == 0) {
            return true;
        }
    }
    return false;
}

const char *tool_positional(const struct tool_options *options, int position, const char *flags)
{
    for (int i = 0; i < options->argument_count; i++) {
        const char *argument = options->arguments[i];
        if (strncmp(argument, "--", 2) == 0) {
            i += is_in_list(argument, flags) ? 0 : 1;
        } else if (position-- == 0) {
            return argument;
        }
    }
    return NULL;
}

bool tool_check_options(const struct tool_options *options, const char *with_value,
                        const char *flags, int positionals_max)
{
    int positionals = 0;
    for (int i = 0; i < options->argument_count; i++) {
        const char *argument = options->arguments[i];
        if (strncmp(argument, "--", 2) != 0) {
            if (++positionals > positionals_max) {
                tool_usage("'%s' is one argument too many", argument);
                return false;
            }
        } else if (is_in_list(argument, with_value)) {
            if (++i == options->argument_count) {
                tool_usage("%s needs a value", argument);
                return false;
            }
        } else if (!is_in_list(argument, flags)) {
            tool_usage("unknown option %s; this command takes: %s %s", argument, with_value, flags);
            return false;
        }
    }
    return true;
}

bool tool_check_once(const struct tool_options *options, const char *names)
{
    struct tool_options before = *options;
    for (int i = 0; i < options->argument_count; i++) {
        const char *argument = options->arguments[i];
        before.argument_count = i;
        if (*argument == '-' && is_in_list(argument, names) && tool_has_flag(&before, argument)) {
            tool_usage("%s stands twice; give it once", argument);
            return false;
        }
    }
    return true;
}

bool tool_parse_number(const char *name, const char *text, int64_t min, int64_t max,
                       int64_t *number)
{
    char *end;
    errno = 0;
    *number = strtoll(text, &end, 10);
    if (errno != 0 || end == text || *end != 0 || *number < min || *number > max) {
        tool_usage("%s: '%s' is not a number from %lld to %lld", name, text, (long long)min,
                   (long long)max);
        return false;
    }
    return true;
}

__attribute__((format(printf, 1, 0))) static void print_error(const char *format, va_list arguments)
{
    char *text = NULL;
    fflush(stdout);
    if (vasprintf(&text, format, arguments) >= 0) {
        fprintf(stderr, "flotilla: %s\n", tool_shown(text));
        free(text);
    }
}

int tool_fail(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
    return TOOL_FAILED;
}

int tool_usage(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
    return TOOL_USAGE;
}

void tool_print_json(json_t *document)
{
    tool_write_json(document, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    putchar('\n');
    json_decref(document);
}

void tool_print_rows(const struct tool_options *options, json_t *rows,
                     void (*print)(const json_t *row), const char *none)
{
    if (options->json) {
        tool_print_json(json_incref(rows));
        return;
    }
    if (json_array_size(rows) == 0) {
        puts(none);
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        print(json_array_get(rows, i));
    }
}

bool tool_shows_progress(const struct tool_options *options)
{
    return !options->json && isatty(STDERR_FILENO) == 1;
}

int tool_fail_unlisted_topic(const struct tool_options *options, const char *topic)
{
    bool has_principal =
        options->security->mechanism != NULL || options->security->tls_certificate != NULL;
    return tool_fail("%s: there is no such topic%s", topic,
                     has_principal ? ", or you are not authorized to see it" : "");
}

int tool_count_partitions(const struct tool_options *options, const char *topic)
{
    static const char *const set[] = {"allow.auto.create.topics", "false", NULL};
    const rd_kafka_metadata_t *metadata = NULL;
    int count = -1;
    rd_kafka_t *client = tool_client(options, RD_KAFKA_CONSUMER, set, NULL);
    if (client == NULL) {
        return -1;
    }
    rd_kafka_resp_err_t error = rd_kafka_metadata(client, 1, NULL, &metadata, options->timeout_ms);
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) {
        tool_fail("no metadata from %s: %s", options->brokers, rd_kafka_err2str(error));
    } else {
        for (int i = 0; i < metadata->topic_cnt; i++) {
            if (strcmp(metadata->topics[i].topic, topic) == 0) {
                count = metadata->topics[i].partition_cnt;
            }
        }
        if (count < 0) {
            tool_fail_unlisted_topic(options, topic);
        }
        rd_kafka_metadata_destroy(metadata);
    }
    rd_kafka_destroy(client);
    return count;
}
