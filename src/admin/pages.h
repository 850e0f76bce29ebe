/* SPDX-License-Identifier: Apache-2.0
 *
 * pages.h -- the answers of the admin port.
 *
 * Locality: the admin thread.
 */
#ifndef ADMIN_PAGES_H
#define ADMIN_PAGES_H

#include "admin/gate.h"

/* The last answer to a stranger about readiness. */
struct told_readiness {
    bool is_ready;
    uint64_t stale_ns;
};

struct page_request {
    struct broker *broker;
    const struct admin_stats *stats;
    struct told_readiness *told;
    uint64_t now_ns;
    const char *path;
    bool only_reads; /* GET or HEAD, without a body */
    enum gate_verdict verdict;
};

struct page {
    char *text; /* the caller frees it with free() */
    size_t length;
    unsigned int status;
    const char *content_type;
};

/* Returns the page, or a refusal.  A request that has not passed the gate learns only the broker's
 * health. */
struct page page_serve(const struct page_request *request);

#endif
