/* SPDX-License-Identifier: Apache-2.0
 *
 * text.h -- compares C strings, and inflects nouns.
 *
 * Locality: any; pure.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

static inline bool text_begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Compares two strings, or two structures that begin with one, for qsort() and bsearch(). */
static inline int text_compare_first(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

/* Returns the ending of a regular noun behind this number. */
static inline const char *text_plural(int64_t count)
{
    return count == 1 ? "" : "s";
}

#endif
