/* SPDX-License-Identifier: Apache-2.0
 *
 * progress.h -- shows long work in one line on standard error, and lets the user interrupt the
 * work.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_PROGRESS_H
#define CLI_TOOL_PROGRESS_H

#include <stdbool.h>

/* Replaces the line, at most ten times a second.  Does nothing unless standard error is a terminal.
 */
void progress_show(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Returns a bar and a percentage for a share from 0 to 1.  The text is valid until the next call.
 */
const char *progress_bar(double share);
/* Removes the line.  Error messages and the end of the program do so by themselves. */
void progress_end(void);

/* After this call SIGINT and SIGTERM do not end the program. */
void progress_catch_interrupts(void);
bool progress_is_interrupted(void);
/* Sleeps.  Returns false when the user has interrupted the program. */
bool progress_pause(int duration_ms);

#endif
