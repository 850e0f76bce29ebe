/* SPDX-License-Identifier: Apache-2.0
 *
 * flotillad_help.h -- the texts of flotillad about itself: help, version, pages of docs/, manual
 * pages and completion.
 *
 * Locality: main thread.
 */
#ifndef DAEMON_FLOTILLAD_HELP_H
#define DAEMON_FLOTILLAD_HELP_H

#include <stdbool.h>

/* Prints what the flag asks for.  Returns false for any other flag.  next: the argument after the
 * flag, or NULL. */
bool flotillad_help_print(const char *flag, const char *next);

#endif
