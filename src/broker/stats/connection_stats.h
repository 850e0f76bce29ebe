/* SPDX-License-Identifier: Apache-2.0
 *
 * connection_stats.h -- the counters of authentication and of the limits of connections.
 *
 * Locality: see broker_stats.h.
 */
#ifndef BROKER_STATS_CONNECTION_STATS_H
#define BROKER_STATS_CONNECTION_STATS_H

#include "auth/sasl.h"
#include "base/counter.h"

struct authentication_stats {
    struct counter accepted;
    struct counter refused;
};

struct connection_stats {
    struct authentication_stats sasl[SASL_MECHANISM_COUNT];
    struct authentication_stats certificate;
    struct counter refused_without_mechanism; /* before a SaslHandshake was accepted */
    struct counter reauthentications;         /* among the accepted ones */
    struct counter closed_authentication_timeout;
    struct counter closed_unauthenticated_limit;
    struct counter closed_session_expired;
    struct counter closed_user_deleted;
    struct counter closed_cut_off;
    struct counter closed_request_memory;
    struct counter unauthenticated_open;  /* now */
    struct counter unauthenticated_bytes; /* charged to unauthenticated_bytes_max now */
    struct counter request_bytes;         /* charged to requests_bytes_max now */
    struct counter request_memory_waits;
};

#endif
