/* SPDX-License-Identifier: Apache-2.0
 *
 * admin_stats.h -- the counters of the admin port and of the schema registry's port.
 *
 * Locality: the thread of each port writes its own counters.
 */
#ifndef ADMIN_GUARD_ADMIN_STATS_H
#define ADMIN_GUARD_ADMIN_STATS_H

#include "base/counter.h"

struct http_port_stats {
    struct counter logins_accepted;
    struct counter logins_refused;
    struct counter logins_throttled;
    struct counter denials;
    struct counter connections_refused;
    struct counter handshakes_failed;
    struct counter responses_ok;
    struct counter responses_refused; /* status 4xx */
    struct counter responses_failed;  /* status 5xx */
    struct counter cache_hits;
};

struct admin_stats {
    struct http_port_stats admin;
    struct http_port_stats registry;
};

#endif
