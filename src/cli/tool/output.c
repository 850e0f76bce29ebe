/* SPDX-License-Identifier: Apache-2.0
 *
 * output.c -- see output.h.
 */
#include "cli/tool/output.h"

#include "base/escape.h"
#include "cli/tool/tool.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SHOWN_MAX 16

static bool is_shown_whole(const unsigned char *text, size_t length, const char *except)
{
    size_t at = 0;
    while (at < length) {
        size_t bytes = escape_plain_bytes(text + at, length - at);
        if (bytes == 0 && (text[at] == 0 || strchr(except, text[at]) == NULL)) {
            return false;
        }
        at += bytes > 0 ? bytes : 1;
    }
    return true;
}

/* Returns the escaped text in new memory.  Control characters in except stay as they are. */
static char *escape(const unsigned char *text, size_t length, const char *except)
{
    char *escaped = malloc(length * ESCAPE_BYTES_MAX + 1);
    size_t used = 0;
    size_t at = 0;
    while (at < length) {
        size_t bytes = escape_plain_bytes(text + at, length - at);
        if (text[at] == '\\') {
            escaped[used++] = '\\';
        }
        if (bytes == 0 && text[at] != 0 && strchr(except, text[at]) != NULL) {
            bytes = 1;
        }
        if (bytes > 0) {
            memcpy(escaped + used, text + at, bytes);
            used += bytes;
        } else {
            used += escape_byte(escaped + used, text[at]);
        }
        at += bytes > 0 ? bytes : 1;
    }
    escaped[used] = 0;
    return escaped;
}

const char *tool_shown(const char *text)
{
    static char *kept[SHOWN_MAX];
    static size_t next;
    if (text == NULL) {
        return "";
    }
    size_t length = strlen(text);
    if (is_shown_whole((const unsigned char *)text, length, "")) {
        return text;
    }
    next = (next + 1) % SHOWN_MAX;
    free(kept[next]);
    kept[next] = escape((const unsigned char *)text, length, "");
    return kept[next];
}

json_t *tool_json_text(const char *text)
{
    json_t *string = json_string(text);
    return string != NULL ? string : json_string(tool_shown(text));
}

json_t *tool_json_view(struct wire_string text)
{
    if (text.length <= 0) {
        return text.length < 0 ? json_null() : json_string("");
    }
    size_t length = (size_t)text.length;
    json_t *string = memchr(text.data, 0, length) == NULL ? json_stringn(text.data, length) : NULL;
    if (string == NULL) {
        char *escaped = escape((const unsigned char *)text.data, length, "");
        string = json_string(escaped);
        free(escaped);
    }
    return string;
}

json_t *tool_json_number(int64_t number)
{
    return number >= 0 ? json_integer(number) : json_null();
}

json_t *tool_json_ids(const int32_t *ids, int32_t count)
{
    json_t *list = json_array();
    for (int32_t i = 0; i < count; i++) {
        json_array_append_new(list, json_integer(ids[i]));
    }
    return list;
}

bool tool_output_is_terminal(void)
{
    static int is_terminal = -1;
    if (is_terminal < 0) {
        is_terminal = isatty(STDOUT_FILENO);
    }
    return is_terminal == 1;
}

void tool_write_value(const void *value, size_t length)
{
    if (length == 0) {
        return;
    }
    if (!tool_output_is_terminal() || is_shown_whole(value, length, "\n\t")) {
        fwrite(value, 1, length, stdout);
        return;
    }
    char *escaped = escape(value, length, "\n\t");
    fputs(escaped, stdout);
    free(escaped);
}

/* Jansson leaves U+007F to U+009F as they are.  Its pieces hold whole characters. */
static int write_json_piece(const char *piece, size_t length, void *unused)
{
    (void)unused;
    const unsigned char *text = (const unsigned char *)piece;
    size_t written = 0;
    for (size_t at = 0; at < length; at++) {
        bool is_pair = text[at] == 0xc2 && at + 1 < length && text[at + 1] < 0xa0;
        if (is_pair || text[at] == 0x7f) {
            fwrite(text + written, 1, at - written, stdout);
            written = at + (is_pair ? 2 : 1);
            printf("\\u%04X", text[written - 1]);
        }
    }
    fwrite(text + written, 1, length - written, stdout);
    return 0;
}

void tool_write_json(const json_t *document, size_t flags)
{
    json_dump_callback(document, write_json_piece, NULL, flags);
}

void tool_write_json_text(const char *text, size_t length)
{
    write_json_piece(text, length, NULL);
}

static bool fail_output(int cause)
{
    static bool is_reported;
    if (!is_reported) {
        is_reported = true;
        tool_fail("standard output cannot be written%s%s", cause != 0 ? ": " : "",
                  cause != 0 ? strerror(cause) : "");
    }
    return false;
}

bool tool_output_is_good(void)
{
    errno = 0; /* the cause of an earlier failure is lost */
    return (fflush(stdout) == 0 && ferror(stdout) == 0) || fail_output(errno);
}

bool tool_output_end(void)
{
    if (!tool_output_is_good()) {
        return false;
    }
    int copy = dup(STDOUT_FILENO);
    return copy < 0 || close(copy) == 0 || fail_output(errno);
}
