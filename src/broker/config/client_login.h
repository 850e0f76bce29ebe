/* SPDX-License-Identifier: Apache-2.0
 *
 * client_login.h -- tells whether a broker demands a login of its clients.
 */
#ifndef BROKER_CONFIG_CLIENT_LOGIN_H
#define BROKER_CONFIG_CLIENT_LOGIN_H

#include "broker/config/config.h"

/* Returns true when at least one listener for clients serves no unauthenticated client. */
static inline bool client_login_is_demanded(const struct broker_config *config)
{
    for (size_t i = 0; i < config->client_listener_count; i++) {
        const struct listener_config *listener = &config->listeners[i];
        if (listener->sasl != 0 ||
            listener->client_certificates == LISTENER_CERTIFICATES_REQUIRED) {
            return true;
        }
    }
    return false;
}

#endif
