/* SPDX-License-Identifier: Apache-2.0
 *
 * name.h -- searches and copies names that are views of bytes.  Null and empty names may have no
 * data.
 *
 * Private: for this folder alone.
 */
#ifndef CLUSTER_NAME_H
#define CLUSTER_NAME_H

#include "wire/cursor.h"

#include <string.h>

static inline bool name_contains(struct wire_string name, char character)
{
    return name.length > 0 && memchr(name.data, character, (size_t)name.length) != NULL;
}

/* Returns the length of the longest prefix of both names. */
static inline int32_t name_shared_length(struct wire_string left, struct wire_string right)
{
    int32_t length = 0;
    while (length < left.length && length < right.length &&
           left.data[length] == right.data[length]) {
        length++;
    }
    return length;
}

/* Copies the name to *space, moves *space behind the copy, and returns the copy. */
static inline struct wire_string name_copy(char **space, struct wire_string name)
{
    struct wire_string copy = {.data = *space, .length = name.length};
    if (name.length > 0) {
        memcpy(*space, name.data, (size_t)name.length);
        *space += name.length;
    }
    return copy;
}

#endif
