/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_connection.c -- see broker_connection.h.
 *
 * A broker closes the connection without a word when TLS or SASL is missing.  Further connections
 * then find out what the listener wants; they carry no credentials and never replace the first.
 */
#include "cli/client/broker_connection.h"

#include "cli/client/sasl_client.h"
#include "cli/tool/names.h"

/* Returns whether a Kafka listener responds at the address.  tls NULL: over a plain connection. */
static bool probe_mechanisms(const char *address, const struct security *tls, int timeout_ms,
                             struct sasl_offer *offer)
{
    struct channel probe;
    bool has_response = channel_open(&probe, address, timeout_ms) &&
                        (tls == NULL || channel_start_tls(&probe, tls)) &&
                        sasl_client_request_offer(&probe, offer);
    channel_close(&probe);
    return has_response;
}

void broker_connection_fail(const struct tool_options *options, struct channel *channel)
{
    const struct security *security = options->security;
    struct sasl_offer offer;
    channel_close(channel);
    if (channel->failure != CHANNEL_BROKEN) {
        return;
    }
    if (probe_mechanisms(channel->address, security->uses_tls ? security : NULL, options->reach_ms,
                         &offer)) {
        if (security->mechanism == NULL && *offer.mechanisms != 0) {
            channel_fail(
                channel, CHANNEL_REFUSED,
                "the broker wants authentication (%s): add --user NAME or --token-file FILE",
                offer.mechanisms);
        }
    } else if (security->uses_tls) {
        if (probe_mechanisms(channel->address, NULL, options->reach_ms, &offer)) {
            channel_fail(
                channel, CHANNEL_REFUSED,
                "the listener has no TLS: use another port, or leave out the --tls options");
        }
    } else if (channel_finds_tls(channel->address, options->reach_ms)) {
        channel_fail(channel, CHANNEL_REFUSED,
                     "the broker wants TLS: add --tls-ca FILE, or --tls for a public authority");
    }
}

bool broker_connection_open(const struct tool_options *options, const char *address,
                            struct channel *channel)
{
    const struct security *security = options->security;
    if (channel_open(channel, address, options->reach_ms) &&
        (!security->uses_tls || channel_start_tls(channel, security)) &&
        (security->mechanism == NULL || sasl_client_authenticate(channel, security))) {
        return true;
    }
    broker_connection_fail(options, channel);
    return false;
}

/* The first refusal says more than other errors, so a channel that has failed keeps it. */
bool broker_connection_open_any(const struct tool_options *options, const char *list,
                                struct channel *channel)
{
    struct names addresses = {0};
    bool is_open = false;
    names_add_list(&addresses, list);
    *channel = (struct channel){.descriptor = -1, .error = "--brokers names no broker"};
    for (size_t i = 0; i < addresses.count && !is_open; i++) {
        struct channel next;
        is_open = broker_connection_open(options, addresses.items[i], &next);
        if (is_open || channel->failure != CHANNEL_REFUSED) {
            *channel = next;
        }
    }
    names_free(&addresses);
    return is_open;
}
