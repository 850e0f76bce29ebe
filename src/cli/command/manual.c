/* SPDX-License-Identifier: Apache-2.0
 *
 * manual.c -- flotilla manual: prints the manual page from the table of commands.
 */
#include "cli/command/command_table.h"
#include "cli/tool/help.h"
#include "cli/tool/shared_options.h"
#include "help/roff.h"

#include <stdio.h>

static void print_options(const struct tool_option *rows)
{
    for (const struct tool_option *row = rows; row != NULL && row->name != NULL; row++) {
        char both[64];
        snprintf(both, sizeof both, "-%c, %s", row->letter, row->name);
        roff_item(row->letter != 0 ? both : row->name, row->value, row->text);
    }
}

static void print_command(const struct tool_command *command)
{
    char line[256];
    snprintf(line, sizeof line, "flotilla %s%s%s", help_words(command).text,
             *command->usage != 0 ? " " : "", command->usage);
    roff_subsection(line);
    roff_paragraph(command->text);
    if (command->alias != NULL) {
        snprintf(line, sizeof line, "Also: flotilla %s %s", command->group, command->alias);
        roff_line(line);
    }
    if (command->details != NULL) {
        roff_paragraph(command->details);
    }
    print_options(command->options);
    if (command->examples != NULL) {
        roff_paragraph("Examples:");
        for (const char *const *example = command->examples; *example != NULL; example++) {
            roff_example(*example);
        }
    }
}

static void print_variables(void)
{
    for (int i = 0; i < SHARED_COUNT; i++) {
        if (shared_options_variable(i) != NULL) {
            char text[128];
            snprintf(text, sizeof text, "Stands in for %s.", shared_options[i].name);
            roff_item(shared_options_variable(i), NULL, text);
        }
    }
}

static int run(const struct tool_options *options)
{
    (void)options;
    roff_begin("flotilla", 1, "use and manage a cluster of Flotilla message brokers");
    roff_section("SYNOPSIS");
    roff_paragraph("flotilla COMMAND [ARGUMENTS] [OPTIONS]");
    roff_section("DESCRIPTION");
    roff_paragraph("flotilla sends and reads messages, and manages topics, consumer groups, users "
                   "and brokers.");
    roff_section("OPTIONS");
    roff_paragraph("Every command takes these options.");
    print_options(shared_options);
    roff_section("COMMANDS");
    for (const struct tool_command *const *command = command_table; *command != NULL; command++) {
        print_command(*command);
    }
    roff_section("ENVIRONMENT");
    print_variables();
    roff_section("EXIT STATUS");
    roff_item("0", NULL, "The command is done.");
    roff_item("1", NULL, "The cluster refused or could not be reached.");
    roff_item("2", NULL, "The command line is wrong.");
    roff_item("3", NULL, "cluster health or mirror status has found a problem.");
    roff_section("FILES");
    roff_item("~/.config/flotilla/profiles.json", NULL, "The profiles of flotilla profile.");
    roff_section("SEE ALSO");
    roff_paragraph("flotilla.yaml(5), flotillad(8)");
    return TOOL_DONE;
}

const struct tool_command command_manual = {
    .group = "manual",
    .name = "",
    .usage = "",
    .text = "Prints the manual page.",
    .examples = TOOL_EXAMPLES("flotilla manual | man -l -"),
    .is_local = true,
    .run = run,
};
