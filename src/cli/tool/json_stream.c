/* SPDX-License-Identifier: Apache-2.0
 *
 * json_stream.c -- see json_stream.h.
 */
#include "cli/tool/json_stream.h"

#include <string.h>

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* The state after some bytes of JSON. */
struct nesting {
    size_t depth;
    bool is_in_string;
    bool is_escaped;
};

static void nest(struct nesting *nesting, char byte)
{
    if (nesting->is_escaped) {
        nesting->is_escaped = false;
    } else if (nesting->is_in_string) {
        nesting->is_escaped = byte == '\\';
        nesting->is_in_string = byte != '"';
    } else {
        nesting->is_in_string = byte == '"';
        nesting->depth += byte == '{' || byte == '[';
        nesting->depth -= (byte == '}' || byte == ']') && nesting->depth > 0;
    }
}

static bool is_blank(char byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

/* ---- Objects ---- */

struct scan {
    struct json_stream *stream;
    size_t passed; /* of the reader's unread bytes */
};

/* Returns whether so many bytes follow the passed ones.  The reader's bytes may move. */
static bool has_bytes(const struct scan *scan, size_t count)
{
    struct line_reader *reader = scan->stream->reader;
    while (reader->end - reader->start < scan->passed + count) {
        if (!line_reader_fill(reader)) {
            return false;
        }
    }
    return true;
}

static const char *next_bytes(const struct scan *scan)
{
    return scan->stream->reader->buffer + scan->stream->reader->start + scan->passed;
}

static void consume_passed(struct scan *scan)
{
    scan->stream->reader->start += scan->passed;
    scan->passed = 0;
}

/* Passes all that stands between objects.  Returns false at the end of the input. */
static bool pass_gap(struct scan *scan)
{
    struct json_stream *stream = scan->stream;
    for (; has_bytes(scan, 1); consume_passed(scan)) {
        char byte = *next_bytes(scan);
        if (byte == (stream->is_in_array ? ']' : '[')) {
            stream->is_in_array = !stream->is_in_array;
        } else if (byte == BYTE_ORDER_MARK[0] && has_bytes(scan, 3) &&
                   memcmp(next_bytes(scan), BYTE_ORDER_MARK, 3) == 0) {
            scan->passed += 2;
        } else if (!is_blank(byte) && !(byte == ',' && stream->is_in_array)) {
            return true;
        }
        stream->line_breaks += byte == '\n';
        scan->passed++;
    }
    return false;
}

/* No string holds a line break, so a line that was cut within one ends the text. */
static struct line pass_text(struct scan *scan)
{
    const size_t first = scan->passed;
    const bool is_object = *next_bytes(scan) == '{';
    struct nesting nesting = {0};
    do {
        char byte = *next_bytes(scan);
        if (byte == '\n' && (!is_object || nesting.is_in_string)) {
            break;
        }
        scan->stream->line_breaks += byte == '\n';
        nest(&nesting, byte);
        scan->passed++;
    } while ((!is_object || nesting.depth > 0) && has_bytes(scan, 1));
    return (struct line){next_bytes(scan) - (scan->passed - first), scan->passed - first};
}

bool json_stream_next(struct json_stream *stream, struct line *text)
{
    struct line_reader *reader = stream->reader;
    struct scan scan = {.stream = stream};
    if (!pass_gap(&scan)) {
        if (stream->is_in_array && reader->error == NULL) {
            reader->error = "the array of records is cut off";
        }
        return false;
    }
    reader->number = stream->line_breaks + 1;
    *text = pass_text(&scan);
    consume_passed(&scan);
    if (line_is_utf16(*text)) {
        reader->error = "the text is UTF-16; save it as UTF-8";
    }
    return reader->error == NULL;
}

/* ---- Members ---- */

static const char *skip_blanks(const char *at, const char *end)
{
    while (at < end && is_blank(*at)) {
        at++;
    }
    return at;
}

/* Returns the value of the member whose quoted name stands at at, or NULL for another text. */
static const char *value_after(const char *at, const char *end, const char *name)
{
    size_t length = strlen(name);
    if ((size_t)(end - at) < length + 2 || memcmp(at + 1, name, length) != 0 ||
        at[length + 1] != '"') {
        return NULL;
    }
    at = skip_blanks(at + length + 2, end);
    return at < end && *at == ':' ? skip_blanks(at + 1, end) : NULL;
}

struct line json_stream_member(struct line object, const char *name, struct arena *arena)
{
    const char *const end = object.data + object.length;
    const char *value = NULL;
    struct nesting nesting = {0};
    for (const char *at = object.data; at < end && value == NULL; nest(&nesting, *at++)) {
        if (*at == '"' && !nesting.is_in_string && nesting.depth == 1) {
            value = value_after(at, end, name);
        }
    }
    if (value == NULL || value == end) {
        return (struct line){0};
    }
    char *copy = arena_allocate(arena, (size_t)(end - value) + 1);
    size_t length = 0;
    nesting = (struct nesting){0};
    do {
        if (nesting.is_in_string || !is_blank(*value)) {
            copy[length++] = *value;
        }
        nest(&nesting, *value++);
    } while (value < end &&
             (nesting.depth > 0 || nesting.is_in_string || (*value != ',' && *value != '}')));
    return (struct line){copy, length};
}
