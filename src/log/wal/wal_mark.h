/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_mark.h -- the note that the write-ahead stream keeps on a segment or a control log.
 *
 * Locality: the shard of the log.
 */
#ifndef LOG_WAL_WAL_MARK_H
#define LOG_WAL_WAL_MARK_H

#include <stdint.h>

struct log_wal_mark {
    uint64_t generation;      /* newest WAL generation with bytes of the file; 0: none */
    uint64_t deferred_number; /* among the segments with deferred appends, from 1; 0: has none */
};

#endif
