/* SPDX-License-Identifier: Apache-2.0
 *
 * memory_budget.h -- divides memory_budget_bytes among the uses of memory that grow with the load.
 *
 * The parts are fixed, so that no use can starve another on which it depends: requests wait for
 * flushes, and flushes of leaders for their followers.  All shards share each part.
 *
 * Locality: any; pure.
 */
#ifndef BROKER_CONFIG_MEMORY_BUDGET_H
#define BROKER_CONFIG_MEMORY_BUDGET_H

#include "broker/config/config.h"

#define MEMORY_BUDGET_PARTS 32
#define MEMORY_BUDGET_BYTES_MIN (64ULL << 20)

/* name, label of the metric, parts; the remaining parts are for metadata and the allocator */
#define MEMORY_USES(X)                                                                             \
    X(REQUESTS, "requests", 6)                                                                     \
    X(PARTIAL_REQUESTS, "partial_requests", 2)                                                     \
    X(UNFLUSHED, "unflushed", 5)                                                                   \
    X(UNSENT, "unsent", 2)                                                                         \
    X(PRODUCERS, "producers", 4)                                                                   \
    X(LOG_CACHE, "log_cache", 3)                                                                   \
    X(FETCH_SESSIONS, "fetch_sessions", 1)                                                         \
    X(COMPACTION, "compaction", 1)                                                                 \
    X(ARCHIVE, "archive", 3)                                                                       \
    X(HTTP_RESPONSES, "http_responses", 1)

enum memory_use {
#define X(name, label, parts) MEMORY_##name,
    MEMORY_USES(X)
#undef X
        MEMORY_USE_COUNT
};

const char *memory_use_label(enum memory_use use);

/* Sets the budget if the config has none, and lowers the keys of single uses to their parts. */
void memory_budget_apply(struct broker_config *config, uint64_t machine_bytes,
                         uint64_t control_group_bytes);
/* Returns the most that all shards together may hold. */
uint64_t memory_budget_limit(const struct broker_config *config, enum memory_use use);

#endif
