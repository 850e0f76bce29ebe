/* SPDX-License-Identifier: Apache-2.0
 *
 * text.h -- compares C strings.
 *
 * Locality: any; pure.
 */
#ifndef BASE_TEXT_H
#define BASE_TEXT_H

#include <stdbool.h>
#include <string.h>

static inline bool text_begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

#endif
