/* SPDX-License-Identifier: Apache-2.0
 *
 * quota_state.h -- the state that each shard keeps for quotas: a stopwatch and counters.
 *
 * Locality: the shard writes them; src/admin reads the counters from any thread.
 */
#ifndef BROKER_STATS_QUOTA_STATE_H
#define BROKER_STATS_QUOTA_STATE_H

#include "base/counter.h"

enum quota_kind { QUOTA_PRODUCE, QUOTA_FETCH, QUOTA_REQUEST, QUOTA_MUTATION, QUOTA_KINDS };

/* A quota, and the account of the clients that share it (broker/quota/quota_ledger.h). */
struct quota_meter {
    uint64_t account;  /* 0: no quota applies */
    double per_second; /* bytes, nanoseconds of work, connections or partitions */
};

/* Measures the work that a shard does for a client with a quota of request time. */
struct quota_stopwatch {
    struct quota_meter meter; /* without an account: the stopwatch does not run */
    uint64_t started_ns;
};

struct quota_stats {
    struct counter throttled_requests[QUOTA_KINDS]; /* by the quota that gave the longest delay */
    struct counter throttled_ms[QUOTA_KINDS];
    struct counter connections_refused;
    struct counter accounts_evicted;
};

#endif
