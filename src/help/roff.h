/* SPDX-License-Identifier: Apache-2.0
 *
 * roff.h -- prints the parts of a manual page to standard output.  All texts are plain, and get
 * their escapes here.
 *
 * Locality: main thread.
 */
#ifndef HELP_ROFF_H
#define HELP_ROFF_H

/* Prints the title and the section NAME. */
void roff_begin(const char *name, int section, const char *summary);
void roff_section(const char *title);
void roff_subsection(const char *title);
void roff_paragraph(const char *text);
/* Prints an entry of a list.  argument may be NULL. */
void roff_item(const char *name, const char *argument, const char *text);
/* Adds a line to the last paragraph or entry. */
void roff_line(const char *text);
/* Prints an indented line of a program's input. */
void roff_example(const char *text);

#endif
