/* SPDX-License-Identifier: Apache-2.0
 *
 * command_line.c -- see command_line.h.
 */
#include "cli/tool/command_line.h"

#include "base/array.h"
#include "cli/tool/habits.h"
#include "cli/tool/help.h"
#include "help/suggestion.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct reader {
    struct command_line *line;
    const struct tool_command *const *commands;
    const char *const *next;
    const char *const *end;
    size_t capacity; /* of the line's arguments */
    int positional_count;
};

__attribute__((format(printf, 2, 3))) static bool refuse(struct reader *reader, const char *format,
                                                         ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(reader->line->error, sizeof reader->line->error, format, arguments);
    va_end(arguments);
    return false;
}

static void add_argument(struct reader *reader, const char *option, const char *value)
{
    struct command_line *line = reader->line;
    array_reserve(line->arguments, reader->capacity, (size_t)line->argument_count + 1);
    line->arguments[line->argument_count++] = (struct tool_argument){option, value};
}

/* ---- The command ---- */

const struct tool_command *command_line_find(const struct tool_command *const *commands,
                                             const char *group, const char *name)
{
    for (const struct tool_command *const *at = commands; *at != NULL; at++) {
        const struct tool_command *command = *at;
        if (strcmp(command->group, group) == 0 &&
            (name == NULL || strcmp(command->name, name) == 0 ||
             (command->alias != NULL && strcmp(command->alias, name) == 0))) {
            return command;
        }
    }
    return NULL;
}

static bool refuse_command(struct reader *reader, const char *word)
{
    const char *group = reader->line->group;
    struct suggestion suggestion = {.typed = word};
    for (const struct tool_command *const *at = reader->commands; *at != NULL; at++) {
        if (group == NULL) {
            suggestion_offer(&suggestion, (*at)->group, (*at)->group);
        }
        if (group == NULL || strcmp(group, (*at)->group) == 0) {
            suggestion_offer(&suggestion, (*at)->name, help_words(*at).text);
        }
    }
    const char *ours = habits_command(group, word);
    if (ours != NULL) {
        snprintf(suggestion.text, sizeof suggestion.text, "; did you mean '%s'?", ours);
    }
    return refuse(reader, "unknown command '%s%s%.100s'%s", group != NULL ? group : "",
                  group != NULL ? " " : "", word,
                  *suggestion.text != 0 ? suggestion.text : "; flotilla --help lists them");
}

static bool take_word(struct reader *reader, const char *word)
{
    struct command_line *line = reader->line;
    if (line->group == NULL) {
        if (strcmp(word, "help") == 0) {
            line->shared[SHARED_HELP] = "true";
            return true;
        }
        if (command_line_find(reader->commands, word, NULL) == NULL) {
            return refuse_command(reader, word);
        }
        line->group = word;
        line->command = command_line_find(reader->commands, word, "");
        return true;
    }
    /* A word such as cert is a command, and a group of further commands as well. */
    bool may_be_name = line->command == NULL ||
                       (*line->command->name == 0 && line->argument_count == 0 && *word != 0);
    const struct tool_command *named =
        may_be_name ? command_line_find(reader->commands, line->group, word) : NULL;
    if (named != NULL) {
        line->command = named;
        return true;
    }
    if (line->command == NULL) {
        return refuse_command(reader, word);
    }
    if (++reader->positional_count > line->command->positionals_max) {
        return refuse(reader, "'%.100s' is one argument too many; usage: flotilla %s %s", word,
                      help_words(line->command).text, line->command->usage);
    }
    add_argument(reader, NULL, word);
    return true;
}

/* ---- Options ---- */

/* Finds a row by its long name, or by its letter when the length is 1. */
static const struct tool_option *find_row(const struct tool_option *rows, const char *name,
                                          size_t length)
{
    for (; rows != NULL && rows->name != NULL; rows++) {
        if (length == 1 ? rows->letter == *name
                        : strncmp(rows->name, name, length) == 0 && rows->name[length] == 0) {
            return rows;
        }
    }
    return NULL;
}

static const struct tool_option *find_option(const struct reader *reader, const char *name,
                                             size_t length)
{
    const struct tool_command *command = reader->line->command;
    const struct tool_option *row = find_row(shared_options, name, length);
    return row != NULL || command == NULL ? row : find_row(command->options, name, length);
}

/* The message leaves the value out, which may be a password. */
static bool refuse_option(struct reader *reader, const char *name, size_t length)
{
    const struct tool_command *command = reader->line->command;
    const struct tool_option *const tables[] = {command != NULL ? command->options : NULL,
                                                shared_options};
    char typed[100];
    snprintf(typed, sizeof typed, "%s%.*s", length == 1 ? "-" : "", (int)length, name);
    struct suggestion suggestion = {.typed = typed + strspn(typed, "-")};
    for (size_t i = 0; i < 2; i++) {
        for (const struct tool_option *row = tables[i]; row != NULL && row->name != NULL; row++) {
            suggestion_offer(&suggestion, row->name + 2, row->name);
        }
    }
    const char *ours = habits_option(typed);
    if (ours != NULL && find_option(reader, ours, strcspn(ours, " ")) != NULL) {
        return refuse(reader, "unknown option %s; did you mean '%s'?", typed, ours);
    }
    return refuse(reader, "unknown option %s%s", typed,
                  *suggestion.text != 0 ? suggestion.text : "; --help lists the options");
}

/* value: the text that was joined to the option, or NULL. */
static bool take_option(struct reader *reader, const struct tool_option *row, const char *value)
{
    if (row->value == NULL) {
        if (value != NULL) {
            return refuse(reader, "%s takes no value", row->name);
        }
        value = "true";
    } else if (value == NULL) {
        if (reader->next == reader->end) {
            return refuse(reader, "%s needs a value", row->name);
        }
        value = *reader->next++;
    }
    if (find_row(shared_options, row->name, strlen(row->name)) == row) {
        reader->line->shared[row - shared_options] = value;
    } else {
        add_argument(reader, row->name, value);
    }
    return true;
}

static bool take_long(struct reader *reader, const char *word)
{
    size_t length = strcspn(word, "=");
    const struct tool_option *row = find_option(reader, word, length);
    if (reader->line->group == NULL && strcmp(word, "--version") == 0) {
        reader->line->asks_version = true;
        return true;
    }
    return row != NULL ? take_option(reader, row, word[length] == '=' ? word + length + 1 : NULL)
                       : refuse_option(reader, word, length);
}

static bool take_letters(struct reader *reader, const char *word)
{
    for (const char *at = word + 1; *at != 0; at++) {
        const struct tool_option *row = find_option(reader, at, 1);
        if (row == NULL) {
            return refuse_option(reader, at, 1);
        }
        if (row->value != NULL) {
            const char *value = at[1] == '=' && at[2] != 0 ? at + 2 : at + 1;
            return take_option(reader, row, *value != 0 ? value : NULL);
        }
        take_option(reader, row, NULL);
    }
    return true;
}

/* ---- The line ---- */

bool command_line_read(struct command_line *line, const struct tool_command *const *commands,
                       int count, const char *const *words)
{
    struct reader reader = {
        .line = line, .commands = commands, .next = words, .end = words + count};
    bool takes_options = true;
    bool is_good = true;
    *line = (struct command_line){0};
    while (reader.next < reader.end) {
        const char *word = *reader.next++;
        if (!is_good) { /* a wrong line still gets the help that it asks for */
            if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0) {
                line->shared[SHARED_HELP] = "true";
            }
        } else if (!takes_options || word[0] != '-' || word[1] == 0) {
            is_good = take_word(&reader, word);
        } else if (strcmp(word, "--") == 0) {
            takes_options = false;
        } else {
            is_good = word[1] == '-' ? take_long(&reader, word) : take_letters(&reader, word);
        }
    }
    return is_good || (line->command != NULL && line->shared[SHARED_HELP] != NULL);
}

void command_line_free(struct command_line *line)
{
    memory_free(line->arguments);
}
