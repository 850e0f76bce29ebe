/* SPDX-License-Identifier: Apache-2.0
 *
 * command_line.h -- reads the tool's arguments by the tables of commands and options.
 *
 * An option is written as --name VALUE, --name=VALUE, -n VALUE or -nVALUE, and letters may be
 * joined, as in -en5.  Shared options may stand before the command.  No option follows "--",
 * so a name that begins with a hyphen stands there.
 */
#ifndef CLI_TOOL_COMMAND_LINE_H
#define CLI_TOOL_COMMAND_LINE_H

#include "cli/tool/shared_options.h"

struct command_line {
    const struct tool_command *command; /* NULL: the words end before a command is complete */
    const char *group;                  /* the first word of the command, or NULL */
    bool asks_version;
    const char *shared[SHARED_COUNT];
    struct tool_argument *arguments;
    int argument_count;
    char error[512];
};

/* Returns false with an error.  The line borrows from the words, and the caller frees it in both
 * cases.  commands ends with NULL. */
bool command_line_read(struct command_line *line, const struct tool_command *const *commands,
                       int count, const char *const *words);
void command_line_free(struct command_line *line);

/* Returns the command with this name or alias, or NULL.  name NULL: the first of the group. */
const struct tool_command *command_line_find(const struct tool_command *const *commands,
                                             const char *group, const char *name);

#endif
