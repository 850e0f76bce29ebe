/* SPDX-License-Identifier: Apache-2.0
 *
 * json_stream.h -- cuts input into JSON objects: one to a line, indented, or the items of arrays.
 *
 * The stream only finds the end of each object, and holds one at a time.  A parser judges the text.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_TOOL_JSON_STREAM_H
#define CLI_TOOL_JSON_STREAM_H

#include "base/arena.h"
#include "cli/tool/line_reader.h"

/* Begins as {reader}, at the reader's origin. */
struct json_stream {
    struct line_reader *reader; /* its number is that of the last object's first line */
    unsigned long long line_breaks;
    bool is_in_array;
};

/* Gives the next object, or the rest of a line that begins none.  Returns false at the end, or with
 * the reader's error. */
bool json_stream_next(struct json_stream *stream, struct line *text);

/* Returns the value of a member as it is written, without the blanks between its parts.
 * Numbers so keep their digits.  object must be valid JSON.  The data is NULL for a missing member.
 */
struct line json_stream_member(struct line object, const char *name, struct arena *arena);

#endif
