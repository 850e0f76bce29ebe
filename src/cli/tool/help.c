/* SPDX-License-Identifier: Apache-2.0
 *
 * help.c -- see help.h.
 */
#include "cli/tool/help.h"

#include "cli/tool/shared_options.h"
#include "help/wrap.h"

#include <string.h>

#define TEXT_COLUMN 33

struct help_words help_words(const struct tool_command *command)
{
    struct help_words words;
    snprintf(words.text, sizeof words.text, "%s%s%s", command->group,
             *command->name != 0 ? " " : "", command->name);
    return words;
}

static void print_options(FILE *out, const struct tool_option *rows)
{
    for (const struct tool_option *row = rows; row->name != NULL; row++) {
        int used = row->letter != 0 ? fprintf(out, "  -%c, ", row->letter) : fprintf(out, "      ");
        used += fprintf(out, "%s%s%s", row->name, row->value != NULL ? " " : "",
                        row->value != NULL ? row->value : "");
        if (used + 2 > TEXT_COLUMN) {
            fputc('\n', out);
            used = 0;
        }
        fprintf(out, "%*s%s\n", TEXT_COLUMN - used, "", row->text);
    }
}

static void print_usage(FILE *out, const char *before, const struct tool_command *command)
{
    char line[512];
    snprintf(line, sizeof line, "%s%s%s%s%s", before, help_words(command).text,
             *command->usage != 0 ? " " : "", command->usage,
             command->options != NULL ? " [OPTIONS]" : "");
    wrap_print(out, 0, (int)strlen(before), line);
}

void help_print_commands(FILE *out, const struct tool_command *const *commands, const char *group)
{
    fprintf(out, "Usage: flotilla COMMAND [ARGUMENTS] [OPTIONS]\n\nCommands:\n");
    for (; *commands != NULL; commands++) {
        if (group == NULL) {
            fprintf(out, "  %-23s  %s\n", help_words(*commands).text, (*commands)->text);
        } else if (strcmp(group, (*commands)->group) == 0) {
            print_usage(out, "  ", *commands);
            fprintf(out, "      %s\n", (*commands)->text);
        }
    }
    if (group == NULL) {
        fprintf(out, "\nOptions of every command:\n");
        print_options(out, shared_options);
        fprintf(out, "\nVariables such as FLOTILLA_BROKERS and FLOTILLA_TLS_CA stand in for the "
                     "options of the connection.");
    }
    fprintf(
        out,
        "\nflotilla COMMAND --help explains a command, flotilla --version prints the version.\n");
}

void help_print_command(FILE *out, const struct tool_command *command)
{
    print_usage(out, "Usage: flotilla ", command);
    fprintf(out, "\n%s\n", command->text);
    if (command->details != NULL) {
        wrap_print(out, 0, 0, command->details);
    }
    if (command->alias != NULL) {
        fprintf(out, "Also: flotilla %s %s\n", command->group, command->alias);
    }
    if (command->options != NULL) {
        fprintf(out, "\nOptions:\n");
        print_options(out, command->options);
    }
    if (command->examples != NULL) {
        fprintf(out, "\nExamples:\n");
        for (const char *const *example = command->examples; *example != NULL; example++) {
            fprintf(out, "  %s\n", *example);
        }
    }
    fprintf(out, "\nflotilla --help lists the options of every command, such as -b and -o json.\n");
}
