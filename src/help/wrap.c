/* SPDX-License-Identifier: Apache-2.0
 *
 * wrap.c -- see wrap.h.
 */
#include "help/wrap.h"

#include <string.h>

#define COLUMNS 100

void wrap_print(FILE *out, int used, int indent, const char *text)
{
    while (*text != '\0') {
        int spaces = (int)strspn(text, " ");
        int length = spaces + (int)strcspn(text + spaces, " \n");
        if (*text == '\n' || (spaces > 0 && used + length > COLUMNS)) {
            fprintf(out, "\n%*s", indent, "");
            used = indent;
            text += spaces > 0 ? spaces : 1;
        } else {
            fprintf(out, "%.*s", length, text);
            used += length;
            text += length;
        }
    }
    fputc('\n', out);
}
