/* SPDX-License-Identifier: Apache-2.0
 *
 * table.c -- see table.h.
 */
#include "cli/tool/table.h"

#include "base/assert.h"
#include "base/memory.h"
#include "cli/tool/output.h"
#include "cli/tool/progress.h"
#include "cli/tool/units.h"

#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

#define WIDTH_MAX 80 /* a longer cell shifts its own row, and widens no other */
#define GAP 2

const char *colour_code(enum colour colour)
{
    static const char *const codes[] = {
        [COLOUR_NONE] = "\033[0m",   [COLOUR_BOLD] = "\033[1m",   [COLOUR_DIM] = "\033[2m",
        [COLOUR_RED] = "\033[1;31m", [COLOUR_GREEN] = "\033[32m", [COLOUR_YELLOW] = "\033[33m"};
    const char *refusal = getenv("NO_COLOR");
    const char *terminal = getenv("TERM");
    bool is_refused =
        (refusal != NULL && *refusal != 0) || (terminal != NULL && strcmp(terminal, "dumb") == 0);
    return !is_refused && tool_output_is_terminal() ? codes[colour] : "";
}

/* Returns the number of places that UTF-8 takes on a terminal. */
static int width_of(const char *text)
{
    static locale_t utf8;
    if (utf8 == NULL) {
        utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
    }
    locale_t before = uselocale(utf8);
    int width = 0;
    for (size_t left = strlen(text); left > 0;) {
        wchar_t character = 0;
        size_t bytes = mbrtowc(&character, text, left, &(mbstate_t){0});
        int places = bytes <= left ? wcwidth(character) : 1;
        bytes = bytes <= left ? bytes : 1;
        width += places >= 0 ? places : 1;
        text += bytes;
        left -= bytes;
    }
    uselocale(before);
    return width;
}

struct table_cell table_cell(enum colour colour, const char *format, ...)
{
    char *text = NULL;
    va_list arguments;
    va_start(arguments, format);
    int length = vasprintf(&text, format, arguments);
    va_end(arguments);
    ensure(length >= 0);
    char *shown = memory_duplicate_string(tool_shown(text));
    free(text);
    return (struct table_cell){shown, width_of(shown), colour};
}

static struct table_cell make_cell(const struct table_column *column, const json_t *row)
{
    if (column->cell != NULL) {
        return column->cell(row);
    }
    enum colour colour = column->colour != NULL ? column->colour(row) : COLOUR_NONE;
    if (column->text != NULL) {
        return table_cell(colour, "%s", member_text(row, column->text));
    }
    if (column->list != NULL) {
        return table_cell(colour, "%s", member_list(row, column->list));
    }
    if (column->count != NULL) {
        return table_cell(colour, "%s", units_count(member_number(row, column->count)).text);
    }
    if (column->size != NULL) {
        return table_cell(colour, "%s", units_size(member_number(row, column->size)).text);
    }
    if (column->duration != NULL) {
        return table_cell(colour, "%s", units_duration(member_number(row, column->duration)).text);
    }
    if (column->length != NULL && json_object_get(row, column->length) != NULL) {
        return table_cell(colour, "%zu", member_length(row, column->length));
    }
    long long number = column->number != NULL ? member_number(row, column->number) : -1;
    return number >= 0 ? table_cell(colour, "%lld", number) : table_cell(colour, "-");
}

/* Prints and frees the cells of a row. */
static void print_row(const struct table_column *columns, const int *widths,
                      struct table_cell *cells)
{
    int blanks = 0; /* owed to the next text, so that no line ends with blanks */
    for (size_t i = 0; columns[i].heading != NULL; i++) {
        const struct table_cell *cell = &cells[i];
        int padding = widths[i] > cell->width ? widths[i] - cell->width : 0;
        bool is_right = *columns[i].heading == '>';
        bool is_plain = cell->colour == COLOUR_NONE;
        blanks += is_right ? padding : 0;
        if (*cell->text != 0) {
            printf("%*s%s%s%s", blanks, "", is_plain ? "" : colour_code(cell->colour), cell->text,
                   is_plain ? "" : colour_code(COLOUR_NONE));
            blanks = 0;
        }
        blanks += GAP + (is_right ? 0 : padding);
        memory_free(cell->text);
    }
    putchar('\n');
}

void table_print(const json_t *rows, const struct table_column *columns)
{
    size_t column_count = 1;
    while (columns[column_count].heading != NULL) {
        column_count++;
    }
    size_t count = (1 + json_array_size(rows)) * column_count;
    struct table_cell *cells = memory_allocate(count * sizeof *cells);
    int *widths = memory_allocate_zeroed(column_count * sizeof *widths);
    for (size_t i = 0; i < count; i++) {
        const struct table_column *column = &columns[i % column_count];
        cells[i] = i < column_count
                       ? table_cell(COLOUR_BOLD, "%s", column->heading + (*column->heading == '>'))
                       : make_cell(column, json_array_get(rows, i / column_count - 1));
        if (cells[i].width > widths[i % column_count] && cells[i].width <= WIDTH_MAX) {
            widths[i % column_count] = cells[i].width;
        }
    }
    progress_end();
    for (size_t i = 0; i < count; i += column_count) {
        print_row(columns, widths, &cells[i]);
    }
    memory_free(widths);
    memory_free(cells);
}
