/* SPDX-License-Identifier: Apache-2.0
 *
 * tool.c -- arguments and messages of the command-line tool.
 */
#include "cli/tool/tool.h"

#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <errno.h>
#include <limits.h>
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

const char *tool_next_value(const struct tool_options *options, const char *name, int *cursor)
{
    while (*cursor < options->argument_count) {
        const struct tool_argument *argument = &options->arguments[(*cursor)++];
        if (name == NULL ? argument->option == NULL
                         : argument->option != NULL && strcmp(argument->option, name) == 0) {
            return argument->value;
        }
    }
    return NULL;
}

const char *tool_take_option(const struct tool_options *options, const char *name)
{
    int cursor = 0;
    return tool_next_value(options, name, &cursor);
}

bool tool_has_flag(const struct tool_options *options, const char *name)
{
    return tool_take_option(options, name) != NULL;
}

const char *tool_positional(const struct tool_options *options, int position)
{
    const char *value = NULL;
    for (int cursor = 0; position >= 0; position--) {
        value = tool_next_value(options, NULL, &cursor);
    }
    return value;
}

bool tool_check_once(const struct tool_options *options, const char *names)
{
    for (int i = 0; i < options->argument_count; i++) {
        const char *name = options->arguments[i].option;
        int cursor = i + 1;
        if (name != NULL && is_in_list(name, names) &&
            tool_next_value(options, name, &cursor) != NULL) {
            return tool_refuse("%s stands twice; give it once", name);
        }
    }
    return true;
}

bool tool_check_exclusive(const struct tool_options *options, const char *names)
{
    const char *first = NULL;
    for (int i = 0; i < options->argument_count; i++) {
        const char *name = options->arguments[i].option;
        if (name == NULL || !is_in_list(name, names)) {
            continue;
        }
        if (first != NULL && strcmp(first, name) != 0) {
            return tool_refuse("%s does not go with %s", first, name);
        }
        first = name;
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
        return tool_refuse("%s: '%s' is not a number from %lld to %lld", name, text, (long long)min,
                           (long long)max);
    }
    return true;
}

bool tool_take_number(const struct tool_options *options, const char *name, int64_t min,
                      int64_t max, int64_t *number)
{
    const char *text = tool_take_option(options, name);
    return text == NULL || tool_parse_number(name, text, min, max, number);
}

bool tool_take_duration(const struct tool_options *options, const char *name, int64_t min,
                        int64_t max, int64_t *duration_ms)
{
    const char *text = tool_take_option(options, name);
    if (text != NULL &&
        (!units_parse_duration(text, duration_ms) || *duration_ms < min || *duration_ms > max)) {
        return tool_refuse(
            "%s: '%s' is not a duration from %s to %s, with a unit of ms, s, m, h, d or w", name,
            text, units_duration(min).text, units_duration(max).text);
    }
    return true;
}

bool tool_take_size(const struct tool_options *options, const char *name, int64_t min, int64_t max,
                    int64_t *bytes)
{
    const char *text = tool_take_option(options, name);
    if (text != NULL && (!units_parse_size(text, bytes) || *bytes < min || *bytes > max)) {
        return tool_refuse("%s: '%s' is not a size from %s to %s, such as 100, 4kB or 1MiB", name,
                           text, units_size(min).text, units_size(max).text);
    }
    return true;
}

bool tool_take_time(const struct tool_options *options, const char *name, int64_t *time_ms)
{
    const char *text = tool_take_option(options, name);
    if (text != NULL && !units_parse_time(text, units_now_ms(), time_ms)) {
        return tool_refuse(
            "%s: '%s' is not a time; write 1h for an hour ago, 2026-03-01T14:30 (local), "
            "2026-03-01T14:30:00Z, or @ and the milliseconds since 1970",
            name, text);
    }
    return true;
}

__attribute__((format(printf, 1, 0))) static void print_error(const char *format, va_list arguments)
{
    char *text = NULL;
    fflush(stdout);
    progress_end();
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

bool tool_refuse(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    print_error(format, arguments);
    va_end(arguments);
    return false;
}

void tool_print_json(json_t *document)
{
    tool_write_json(document, JSON_INDENT(2) | JSON_PRESERVE_ORDER);
    putchar('\n');
    json_decref(document);
}

void tool_print(const struct tool_options *options, json_t *document,
                void (*print)(const json_t *document))
{
    if (options->json) {
        tool_print_json(document);
    } else {
        print(document);
        json_decref(document);
    }
}

int tool_report(const struct tool_options *options, json_t *document, const char *format, ...)
{
    va_list arguments;
    if (options->json) {
        tool_print_json(document);
        return TOOL_DONE;
    }
    va_start(arguments, format);
    vprintf(format, arguments);
    va_end(arguments);
    json_decref(document);
    return TOOL_DONE;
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

bool tool_save_json(const json_t *document, const char *path)
{
    char draft[PATH_MAX + sizeof ".XXXXXX"];
    snprintf(draft, sizeof draft, "%s.XXXXXX", path);
    int descriptor = mkstemp(draft);
    FILE *file = descriptor >= 0 ? fdopen(descriptor, "w") : NULL;
    bool is_saved = file != NULL &&
                    json_dumpf(document, file, JSON_INDENT(2) | JSON_ENSURE_ASCII) == 0 &&
                    fputc('\n', file) != EOF && fflush(file) == 0 && fsync(descriptor) == 0 &&
                    rename(draft, path) == 0;
    if (!is_saved) {
        tool_fail("%s cannot be written: %s", path, strerror(errno));
    }
    if (!is_saved && descriptor >= 0) {
        unlink(draft);
    }
    if (file != NULL) {
        fclose(file);
    }
    return is_saved;
}
