/* SPDX-License-Identifier: Apache-2.0
 *
 * secret_line.h -- finds the password or token in a file, by one rule for broker and tool.
 *
 * Locality: any thread.
 */
#ifndef AUTH_SECRET_LINE_H
#define AUTH_SECRET_LINE_H

#include "auth/byte_order_mark.h"

#include <ctype.h>
#include <stdbool.h>

/* Narrows the text to its only line, without the byte order mark and the line breaks that editors
 * add.  Returns false when the line is blank, is not the only one, or has control characters. */
static inline bool secret_line_find(const char **text, size_t *length)
{
    byte_order_mark_skip(text, length);
    const unsigned char *line = (const unsigned char *)*text;
    while (*length > 0 && (line[*length - 1] == '\n' || line[*length - 1] == '\r')) {
        (*length)--;
    }
    bool is_blank = true;
    for (size_t i = 0; i < *length; i++) {
        if (line[i] < ' ') {
            return false;
        }
        is_blank = is_blank && line[i] == ' ';
    }
    return !is_blank;
}

/* Returns whether a secret begins or ends with a blank.  Such a blank counts, as stored credentials
 * may have it. */
static inline bool secret_line_has_outer_blank(const char *text, size_t length)
{
    return length > 0 && (text[0] == ' ' || text[length - 1] == ' ');
}

/* Trims a line of a list of tokens.  Returns false for a blank line and for a comment. */
static inline bool secret_line_holds_token(const char **line, size_t *length)
{
    while (*length > 0 && isspace((unsigned char)(*line)[*length - 1])) {
        (*length)--;
    }
    for (; *length > 0 && isspace((unsigned char)**line); (*length)--) {
        (*line)++;
    }
    return *length > 0 && **line != '#';
}

#endif
