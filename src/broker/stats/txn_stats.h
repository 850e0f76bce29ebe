/* SPDX-License-Identifier: Apache-2.0
 *
 * txn_stats.h -- the counters of a shard's transaction coordinators.
 *
 * Locality: the shard writes them; src/admin reads them from any thread.
 */
#ifndef BROKER_STATS_TXN_STATS_H
#define BROKER_STATS_TXN_STATS_H

#include "base/counter.h"

struct txn_stats {
    struct counter ids; /* coordinated now, as are the next two */
    struct counter open;
    struct counter ending;
    struct counter committed;
    struct counter aborted;
    struct counter timed_out;
    struct counter refused; /* requests, at the limit of memory */
    struct counter marker_retries;
    struct counter verifications_failed;
};

#endif
