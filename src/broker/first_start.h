/* SPDX-License-Identifier: Apache-2.0
 *
 * first_start.h -- decides whether a broker may start in an empty data directory.
 *
 * An empty directory may be a new disk, or the mount point of a disk that is not mounted.  Only the
 * operator knows which, and says so with `flotillad --init`.  The command leaves the file
 * `first-start` in the directory, and the first start removes it.  The file names no broker or
 * cluster, so the config may still change in between.
 *
 * The file holds the kernel's boot id, and counts only until the next boot.  Otherwise a disk that
 * is mounted over it would keep it valid, for the day on which that mount fails.
 *
 * Locality: the main thread, before the shards run.  Every false or failed result leaves a message
 * in error.
 */
#ifndef BROKER_FIRST_START_H
#define BROKER_FIRST_START_H

#include <stdbool.h>
#include <stddef.h>

#define FIRST_START_FILE "first-start"

enum first_start_result {
    FIRST_START_FAILED,
    FIRST_START_ALLOWED,
    FIRST_START_PAST, /* a broker has run in the directory, and nothing was changed */
};

/* Returns false for a list of directories, and for a directory with Kafka's data. */
bool first_start_check_place(const char *path, char *error, size_t error_size);

/* Makes the directory if it is missing, but not its parent, and durably allows a first start. */
enum first_start_result first_start_allow(const char *path, char *error, size_t error_size);

/* Returns false when no broker has run in the directory, and nobody has allowed a first start. */
bool first_start_is_past_or_allowed(const char *path, char *error, size_t error_size);

/* Takes the permission back, once data_directory_open() has succeeded. */
void first_start_end(const char *path);

#endif
