/* SPDX-License-Identifier: Apache-2.0
 *
 * client_listener.h -- the state that all shards share of one listener for clients.
 *
 * Locality: written by the main thread before the shards run, except the counters.
 */
#ifndef BROKER_STATE_CLIENT_LISTENER_H
#define BROKER_STATE_CLIENT_LISTENER_H

#include "broker/config/listener_config.h"

#include <stdatomic.h>

struct io_tls;
struct principal_rules;

struct client_listener {
    const struct listener_config *config;
    struct io_tls *tls; /* NULL: plain */
    struct principal_rules *principal_rules;
    uint16_t port;                     /* as bound */
    _Atomic uint64_t connections_open; /* with those in the TLS handshake */
    _Atomic uint64_t connections_accepted;
    _Atomic uint64_t connections_refused; /* by a limit */
    _Atomic uint64_t handshakes_failed;
};

#endif
