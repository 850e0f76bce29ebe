/* SPDX-License-Identifier: Apache-2.0
 *
 * ballast.h -- disk space that the broker keeps occupied, to have it when the disk is full.
 *
 * The broker must write before it can start, vote, delete, or make the snapshot that retention
 * needs.  Other programs may fill the disk up to the last byte or file.  So some files in the data
 * directory hold space, and are removed when the space is needed.
 *
 * Locality: may block; the main thread before the shards run, then shard 0's worker.
 */
#ifndef IO_BALLAST_H
#define IO_BALLAST_H

#include <stdbool.h>

#define BALLAST_BYTES (8ull << 20)
#define BALLAST_FILES 32u

/* Returns true when all files are there. */
bool ballast_is_there(const char *data_directory);
/* Makes the files.  Returns 0, -EOPNOTSUPP when the file system cannot hold space, or another
 * negative errno; after an error no file is left. */
int ballast_take(const char *data_directory);
void ballast_give_back(const char *data_directory);

#endif
