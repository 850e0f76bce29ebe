/* SPDX-License-Identifier: Apache-2.0
 *
 * share_stats.h -- the counters of the share-partitions that a shard leads, and of its share
 * sessions.
 *
 * Locality: the shard writes them; src/admin reads them from any thread.
 */
#ifndef BROKER_STATS_SHARE_STATS_H
#define BROKER_STATS_SHARE_STATS_H

#include "base/counter.h"

struct share_stats {
    struct counter sessions;
    struct counter session_partitions;
    /* As last counted: */
    struct counter partitions;
    struct counter waiting_fetches;
    struct counter lag;
    struct counter acquired;
    struct counter retrying;
    struct counter archiving;
    struct counter parked;
    struct counter overdue_partitions;
    struct counter oldest_age_ms;
    /* Records so far (struct share_totals): */
    struct counter delivered;
    struct counter redelivered;
    struct counter accepted;
    struct counter released;
    struct counter rejected;
    struct counter timed_out;
    struct counter dropped;
    struct counter overtaken;
    struct counter compacted;
    struct counter dead_letters;
    struct counter state_writes;
};

#endif
