/* SPDX-License-Identifier: Apache-2.0
 *
 * shared_options.h -- the options that every command of the tool takes, and the environment
 * variables that stand in for them.
 *
 * Locality: main thread.
 */
#ifndef CLI_SHARED_OPTIONS_H
#define CLI_SHARED_OPTIONS_H

#include "cli/tool.h"

#include <stdio.h>

/* Fills the options and their security settings; all other arguments become options->arguments.
 * Returns false after a message. */
bool shared_options_take(struct tool_options *options, int count, char **arguments);
void shared_options_print_help(FILE *out);

#endif
