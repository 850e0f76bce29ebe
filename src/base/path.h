/* SPDX-License-Identifier: Apache-2.0
 *
 * path.h -- puts the path of a file together.
 *
 * Locality: any; pure.
 */
#ifndef BASE_PATH_H
#define BASE_PATH_H

#include <stdbool.h>
#include <stdio.h>

#define PATH_BYTES_MAX 4096

/* Writes "directory/name".  Returns false when that is too long.  The path is then empty, so that
 * a call with it fails, and cannot reach the file that a shortened path would name. */
static inline bool path_join(char path[PATH_BYTES_MAX], const char *directory, const char *name)
{
    int length = snprintf(path, PATH_BYTES_MAX, "%s/%s", directory, name);
    bool fits = length > 0 && length < PATH_BYTES_MAX;
    if (!fits) {
        path[0] = '\0';
    }
    return fits;
}

#endif
