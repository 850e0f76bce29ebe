/* SPDX-License-Identifier: Apache-2.0
 *
 * last_start.h -- repeats in `commit-checkpoint` what `meta` says about the last start of a data
 * directory, so that a broker can repair a `meta` that was put back from an older copy.
 *
 * For example, the cluster knows start 7, and someone restores only the `meta` of start 5.  The
 * cluster would refuse the directory as an older copy, although its replicas are current.  The
 * checkpoint still names start 7, so data_directory_open() goes on from there.
 *
 * Locality: the main thread, before the shards run.
 */
#ifndef BROKER_IDENTITY_LAST_START_H
#define BROKER_IDENTITY_LAST_START_H

#include "base/uuid.h"

#include <stdint.h>

struct last_start {
    uint64_t number; /* 0: none is recorded */
    struct uuid id;
    uint32_t data_format;
};

/* Returns no start when the file has none, or cannot be read. */
struct last_start last_start_read(const char *directory);
/* Stores the start durably.  Returns 0 or a negative errno. */
int last_start_write(const char *directory, const struct last_start *start);

#endif
