/* SPDX-License-Identifier: Apache-2.0
 *
 * wal_linger.h -- lets a write-ahead stream wait for a fuller record.
 *
 * A record ends with zeros up to a whole block, and costs a sync.  The wait saves both, but delays
 * every client of the shard.  So it needs a congested disk and a heavy load on the broker.  Clients
 * that send nothing more before their responses end the waiting for a while.
 *
 * Locality: plain data; the shard.
 */
#ifndef LOG_WAL_WAL_LINGER_H
#define LOG_WAL_WAL_LINGER_H

#include "log/disk_costs.h"

#include <stdint.h>

/* Zeroed: no record waits. */
struct wal_linger {
    uint64_t record_ns; /* start of the newest record */
    uint64_t due_ns;    /* of the next record; 0: it does not wait */
    uint64_t append_ns; /* arrival of the newest append */
    uint64_t suspended_until_ns;
    uint32_t vain_count; /* records in a row that have waited in vain */
};

/* Returns the time before which a record of so many bytes does not start, or 0. */
uint64_t wal_linger_due_ns(const struct wal_linger *linger, uint64_t bytes);
void wal_linger_note_append(struct wal_linger *linger, uint64_t now_ns);
void wal_linger_note_record(struct wal_linger *linger, struct log_disk_costs *costs,
                            uint64_t now_ns);

#endif
