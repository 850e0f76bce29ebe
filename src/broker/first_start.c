/* SPDX-License-Identifier: Apache-2.0
 *
 * first_start.c -- see first_start.h.
 */
#include "broker/first_start.h"

#include "base/path.h"
#include "base/trace.h"
#include "broker/identity/data_directory.h"
#include "io/file.h"
#include "io/process.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

/* Kafka's log.dirs is a list.  A directory that exists may have any name. */
static bool is_one_path(const char *path, char *error, size_t error_size)
{
    if (strchr(path, ',') == NULL || io_path_exists(path)) {
        return true;
    }
    snprintf(error, error_size,
             "data_directory: %s looks like a list, but a broker has one directory: name only one, "
             "or make this one first",
             path);
    return false;
}

/* Kafka does not start beside foreign folders.  A broker that lives there already keeps its data.
 */
static bool is_free_of_kafka(const char *path, char *error, size_t error_size)
{
    char file[PATH_BYTES_MAX];
    if (!(path_join(file, path, "meta.properties") && io_path_exists(file)) ||
        data_directory_is_used(path)) {
        return true;
    }
    snprintf(error, error_size,
             "data_directory: %s has meta.properties, so it belongs to Kafka, whose files Flotilla "
             "cannot read: use an empty directory, and copy the topics with `flotilla mirror`",
             path);
    return false;
}

bool first_start_check_place(const char *path, char *error, size_t error_size)
{
    return is_one_path(path, error, error_size) && is_free_of_kafka(path, error, error_size);
}

/* Makes the directory's own name durable, so that a power loss cannot remove the directory.  Where
 * the broker may not read the parent, whoever made the directory has done so. */
static int sync_name(const char *directory)
{
    char parent[PATH_BYTES_MAX];
    int result = path_join(parent, directory, "..") ? io_directory_sync(parent) : -ENAMETOOLONG;
    if (result == -EACCES) {
        trace_warn("cannot sync directory %s: %s; a power loss may undo the creation of the data "
                   "directory",
                   parent, strerror(-result));
        return 0;
    }
    return result;
}

static bool stop_listing(const char *name, void *context)
{
    (void)name;
    (void)context;
    return false;
}

static bool is_allowed(const char *path)
{
    char mark[PATH_BYTES_MAX];
    char boot[IO_BOOT_ID_BYTES];
    struct buf *content = NULL;
    if (!path_join(mark, path, FIRST_START_FILE) ||
        io_path_read(mark, sizeof boot, &content) != 0) {
        return false;
    }
    bool is_of_earlier_boot = io_process_boot_id(boot) && content->length_bytes == sizeof boot &&
                              memcmp(content->data, boot, sizeof boot) != 0;
    buf_release(content);
    return !is_of_earlier_boot;
}

bool first_start_is_past_or_allowed(const char *path, char *error, size_t error_size)
{
    if (data_directory_is_used(path) || is_allowed(path)) {
        return true;
    }
    int result = io_directory_list(path, stop_listing, NULL);
    if (result != 0 && result != -ENOENT) {
        snprintf(error, error_size, "cannot read data directory %s: %s", path, strerror(-result));
        return false;
    }
    snprintf(error, error_size,
             "data directory %s is empty or missing: if its disk is not mounted, mount it; if this "
             "is a new broker or a new disk, run flotillad once with the same config and --init, "
             "which holds until the machine reboots",
             path);
    return false;
}

enum first_start_result first_start_allow(const char *path, char *error, size_t error_size)
{
    char mark[PATH_BYTES_MAX];
    if (data_directory_is_used(path)) {
        return FIRST_START_PAST;
    }
    if (!first_start_check_place(path, error, error_size)) {
        return FIRST_START_FAILED;
    }
    int result = path_join(mark, path, FIRST_START_FILE) ? io_directory_make(path) : -ENAMETOOLONG;
    result = result != 0 ? result : sync_name(path);
    char boot[IO_BOOT_ID_BYTES] = "";
    size_t boot_bytes = io_process_boot_id(boot) ? sizeof boot : 0;
    result = result != 0 ? result : io_path_replace(mark, boot, boot_bytes);
    if (result != 0) {
        snprintf(error, error_size, "cannot make data directory %s: %s", path, strerror(-result));
    }
    return result == 0 ? FIRST_START_ALLOWED : FIRST_START_FAILED;
}

void first_start_end(const char *path)
{
    char mark[PATH_BYTES_MAX];
    if (path_join(mark, path, FIRST_START_FILE)) {
        (void)io_path_remove(mark); /* a mark that stays means nothing beside `meta` */
    }
}
