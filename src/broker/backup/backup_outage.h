/* SPDX-License-Identifier: Apache-2.0
 *
 * backup_outage.h -- paces the attempts of a back-up while the archive is down.
 *
 * Locality: plain data.
 */
#ifndef BROKER_BACKUP_BACKUP_OUTAGE_H
#define BROKER_BACKUP_BACKUP_OUTAGE_H

#include "broker/state/broker_shard.h"

#define BACKUP_OUTAGE_PAUSE_MIN_NS (250 * NS_PER_MS)
#define BACKUP_OUTAGE_PAUSE_MAX_NS (15000 * NS_PER_MS)

/* All zero after a success. */
struct backup_outage {
    uint64_t since_ns;
    uint64_t retry_ns; /* time of the next attempt */
};

/* Notes a failed attempt.  Returns false when the outage has lasted for backup_retry_ms. */
static inline bool backup_outage_allows_retry(struct backup_outage *outage,
                                              const struct broker_shard *shard)
{
    uint64_t now_ns = io_now_ns(shard->loop);
    outage->since_ns = outage->retry_ns != 0 ? outage->since_ns : now_ns;
    uint64_t pause_ns = BACKUP_OUTAGE_PAUSE_MIN_NS + (now_ns - outage->since_ns) / 4;
    outage->retry_ns =
        now_ns + (pause_ns < BACKUP_OUTAGE_PAUSE_MAX_NS ? pause_ns : BACKUP_OUTAGE_PAUSE_MAX_NS);
    return now_ns - outage->since_ns < shard->config->backup_retry_ms * NS_PER_MS;
}

#endif
