/* SPDX-License-Identifier: Apache-2.0
 *
 * ballast.c -- see ballast.h.
 */
#include "io/ballast.h"

#include "base/path.h"
#include "io/file.h"

#include <errno.h>
#include <stdio.h>

static bool file_path(char path[PATH_BYTES_MAX], const char *data_directory, unsigned number)
{
    int length = snprintf(path, PATH_BYTES_MAX, "%s/reserve/%u", data_directory, number);
    return length > 0 && length < PATH_BYTES_MAX;
}

bool ballast_is_there(const char *data_directory)
{
    char path[PATH_BYTES_MAX];
    return file_path(path, data_directory, BALLAST_FILES - 1) && io_path_exists(path);
}

int ballast_take(const char *data_directory)
{
    char path[PATH_BYTES_MAX];
    int result =
        path_join(path, data_directory, "reserve") ? io_directory_make(path) : -ENAMETOOLONG;
    for (unsigned i = 0; i < BALLAST_FILES && result == 0; i++) {
        result = file_path(path, data_directory, i)
                     ? io_path_hold(path, BALLAST_BYTES / BALLAST_FILES)
                     : -ENAMETOOLONG;
    }
    if (result != 0) {
        ballast_give_back(data_directory);
    }
    return result;
}

void ballast_give_back(const char *data_directory)
{
    char path[PATH_BYTES_MAX];
    if (path_join(path, data_directory, "reserve")) {
        (void)io_directory_remove_tree(path);
    }
}
