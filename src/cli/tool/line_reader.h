/* SPDX-License-Identifier: Apache-2.0
 *
 * line_reader.h -- reads a file or a pipe line by line, with a limit on the length of a line.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_TOOL_LINE_READER_H
#define CLI_TOOL_LINE_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LINE_BYTES_MAX (256U << 20)

/* Borrowed from the reader until its next call. */
struct line {
    const char *data;
    size_t length;
};

struct line_reader {
    const char *name;          /* for messages */
    const char *error;         /* why the input has ended early, or NULL */
    unsigned long long number; /* of the last line, from 1 */
    int descriptor;
    int64_t origin; /* where reading began; -1: the input cannot be read twice */
    char *buffer;
    size_t capacity;
    size_t start; /* of the unread bytes in the buffer */
    size_t end;
    bool has_ended;
};

/* The path "-" is standard input.  A file that cannot be opened has an error and no lines. */
void line_reader_open(struct line_reader *reader, const char *path);
void line_reader_close(struct line_reader *reader);

/* Each returns false at the end, or with the reader's error. */
/* Gives the next line as it is, without "\n". */
bool line_reader_next(struct line_reader *reader, struct line *line);
/* Gives the next line that is not blank, without a byte order mark and the blanks around it. */
bool line_reader_next_text(struct line_reader *reader, struct line *line);
/* Gives all remaining bytes, even none. */
bool line_reader_rest(struct line_reader *reader, struct line *line);
/* Adds to the unread bytes, which may move. */
bool line_reader_fill(struct line_reader *reader);
/* Returns to the origin. */
void line_reader_rewind(struct line_reader *reader);

/* Removes a byte order mark and the blanks around a text. */
struct line line_trimmed(struct line line);
/* Returns whether a text begins with the byte order mark of UTF-16. */
bool line_is_utf16(struct line line);

#endif
