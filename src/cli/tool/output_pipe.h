/* SPDX-License-Identifier: Apache-2.0
 *
 * output_pipe.h -- tells whether the program behind a pipe has read the tool's output.
 *
 * A pipe takes hundreds of messages that its reader, such as head or a worker that crashes, may
 * never see.  A command that acknowledges or commits messages therefore writes one at a time, and
 * waits until it has left the pipe.  A socket counts as a pipe, because Node.js and some shells
 * connect programs with a socket pair.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_TOOL_OUTPUT_PIPE_H
#define CLI_TOOL_OUTPUT_PIPE_H

#include <stdbool.h>

/* Returns false when standard output is no pipe.  Otherwise the end of the reader no longer ends
 * the program, so that the command can store how far it has come. */
bool output_pipe_begin(void);
/* Flushes standard output, and waits for as long as the reader takes.  Meanwhile it calls
 * keep_alive, which may be NULL, several times a second.  Returns false when some output is still
 * unread, because the reader has ended or the user has interrupted the program. */
bool output_pipe_await_reader(void (*keep_alive)(void *context), void *context);
/* Raises SIGPIPE if the reader has ended before the output, as a write would have done.  Returns
 * false when the program has outlived that signal. */
bool output_pipe_end(void);

#endif
