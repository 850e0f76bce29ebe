/* SPDX-License-Identifier: Apache-2.0
 *
 * sasl_client.h -- authenticates the tool on a new channel, by SCRAM, PLAIN or OAUTHBEARER.
 *
 * Both functions return false with the channel's error.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_SASL_CLIENT_H
#define CLI_CLIENT_SASL_CLIENT_H

#include "cli/client/channel.h"

struct sasl_offer {
    char mechanisms[128]; /* separated by commas; "": the listener has no SASL */
    bool is_accepted;     /* the mechanism that was asked for */
};

/* The settings must have a mechanism. */
bool sasl_client_authenticate(struct channel *channel, const struct security *security);
/* Asks for the listener's mechanisms.  The channel is of no use afterwards. */
bool sasl_client_request_offer(struct channel *channel, struct sasl_offer *offer);

#endif
