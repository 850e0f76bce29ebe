/* SPDX-License-Identifier: Apache-2.0
 *
 * table.h -- prints the rows of a JSON document as aligned columns, with colours.
 *
 * Colours appear only on a terminal, and not with NO_COLOR or TERM=dumb.
 *
 * Locality: main thread.
 */
#ifndef CLI_TOOL_TABLE_H
#define CLI_TOOL_TABLE_H

#include <jansson.h>

enum colour { COLOUR_NONE, COLOUR_BOLD, COLOUR_DIM, COLOUR_RED, COLOUR_GREEN, COLOUR_YELLOW };

/* Returns the sequence that switches to a colour, or "".  COLOUR_NONE switches back. */
const char *colour_code(enum colour colour);

struct table_cell {
    char *text;
    int width;
    enum colour colour;
};

/* Returns a cell for table_column.cell.  Control characters are escaped. */
struct table_cell table_cell(enum colour colour, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* A column, as in {">SIZE", .size = "bytes"}.  One field names the member of a row, and so chooses
 * its form.  An unknown number appears as "-". */
struct table_column {
    const char *heading; /* a leading > aligns the column to the right */
    const char *text;
    const char *number;                           /* 1234567, as it can be typed again */
    const char *count;                            /* 1,234,567 */
    const char *size;                             /* 1.5 MiB */
    const char *duration;                         /* 3m20s, of milliseconds */
    const char *length;                           /* of an array */
    const char *list;                             /* 1,2,3 */
    struct table_cell (*cell)(const json_t *row); /* makes the cell, in place of a member */
    enum colour (*colour)(const json_t *row);     /* of a member; NULL: none */
};

/* Prints an array of objects.  The columns end with {0}. */
void table_print(const json_t *rows, const struct table_column *columns);

#endif
