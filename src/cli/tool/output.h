/* SPDX-License-Identifier: Apache-2.0
 *
 * output.h -- safe output of the command-line tool: escapes untrusted text, and notices failed
 * writes.
 *
 * Clients choose the names of groups, members and hosts, and the contents of messages.  Control
 * characters in them could move the cursor, clear the screen or forge lines.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_OUTPUT_H
#define CLI_TOOL_OUTPUT_H

#include "cli/tool/document.h"
#include "wire/cursor.h"

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* Returns the text with control characters and invalid UTF-8 escaped as \n or \x1b; a text with
 * escapes has its backslashes doubled.  The result is valid until the sixteenth call after this
 * one.  NULL gives "". */
const char *tool_shown(const char *text);
/* Returns a JSON string, escaped when the text is not valid UTF-8. */
json_t *tool_json_text(const char *text);
/* Does the same for a string of the protocol, and also escapes one that holds a 0.  The null string
 * gives null. */
json_t *tool_json_view(struct wire_string text);

/* An unknown number is negative in C and null in JSON. */
json_t *tool_json_number(int64_t number);
json_t *tool_json_ids(const int32_t *ids, int32_t count);

bool tool_output_is_terminal(void);
/* Writes the value of a message to standard output, byte for byte.  On a terminal, control
 * characters other than line breaks and tabs are escaped. */
void tool_write_value(const void *value, size_t length);
/* Writes JSON to standard output, with all control characters escaped.  flags: those of jansson. */
void tool_write_json(const json_t *document, size_t flags);
/* Does the same for a text of valid JSON. */
void tool_write_json_text(const char *text, size_t length);

/* Returns whether standard output has taken everything so far.  Prints a message at the first
 * failure. */
bool tool_output_is_good(void);
/* Does the same at the end of the program, when network file systems report late errors. */
bool tool_output_end(void);

#endif
