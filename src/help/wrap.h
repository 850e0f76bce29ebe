/* SPDX-License-Identifier: Apache-2.0
 *
 * wrap.h -- breaks the paragraphs of --help into lines.
 *
 * Locality: any thread.
 */
#ifndef HELP_WRAP_H
#define HELP_WRAP_H

#include <stdio.h>

/* Prints the text and a line break, in lines of at most 100 columns.  used: the columns that the
 * first line has already; indent: those before further lines.  Keeps the text's own line breaks. */
void wrap_print(FILE *out, int used, int indent, const char *text);

#endif
