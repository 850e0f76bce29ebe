/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_request.c -- see kafka_request.h.
 *
 * The tool skips a broker that
 * cannot be reached, but never sends a request twice, because the first may have had an effect.
 *
 * A broker closes the connection without a word when TLS or SASL is missing.  Further connections
 * then find out what the listener wants; they carry no credentials and never replace the first.
 */
#include "cli/client/kafka_request.h"

#include "cli/client/addresses.h"
#include "cli/client/sasl_client.h"
#include "wire/error.h"
#include "wire/metadata.h"

#include <stdlib.h>
#include <string.h>

#define METADATA_VERSION 9
#define TRY_MS_MAX                                                                                 \
    5000 /* longest wait for a broker that hangs, while librdkafka may have found another */

/* ---- Why a broker has closed the connection ---- */

/* Returns whether a Kafka listener answers at the address.  tls NULL: over a plain connection. */
static bool probe_mechanisms(const char *address, const struct security *tls, int timeout_ms,
                             struct sasl_offer *offer)
{
    struct channel probe;
    bool is_answered = channel_open(&probe, address, timeout_ms) &&
                       (tls == NULL || channel_start_tls(&probe, tls)) &&
                       sasl_client_ask_offer(&probe, offer);
    channel_close(&probe);
    return is_answered;
}

/* Turns the error of a broken channel into a refusal, if the settings have caused it. */
static void explain(const struct tool_options *options, struct channel *channel)
{
    const struct security *security = options->security;
    struct sasl_offer offer;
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

/* ---- The connection ---- */

static bool connect_to(const struct tool_options *options, const char *address,
                       struct channel *channel)
{
    const struct security *security = options->security;
    if (channel_open(channel, address, options->reach_ms) &&
        (!security->uses_tls || channel_start_tls(channel, security)) &&
        (security->mechanism == NULL || sasl_client_authenticate(channel, security))) {
        return true;
    }
    channel_close(channel);
    explain(options, channel);
    return false;
}

/* Connects to the first broker that lets the tool in.  The first refusal says more than other
 * errors, so a channel that has failed keeps it. */
static bool connect_to_any(const struct tool_options *options, struct channel *channel)
{
    struct admin_http_error error;
    const char *list = addresses_of_kafka(options, &error);
    if (list == NULL) {
        *channel = (struct channel){.descriptor = -1};
        snprintf(channel->error, sizeof channel->error, "%s", error.text);
        return false;
    }
    char *copy = strdup(list);
    char *rest = copy;
    bool is_open = false;
    *channel = (struct channel){.descriptor = -1, .error = "--brokers names no broker"};
    for (char *address = strtok_r(copy, TOOL_LIST_SEPARATORS, &rest); address != NULL && !is_open;
         address = strtok_r(NULL, TOOL_LIST_SEPARATORS, &rest)) {
        struct channel next;
        is_open = connect_to(options, address, &next);
        if (is_open || channel->failure != CHANNEL_REFUSED) {
            *channel = next;
        }
    }
    free(copy);
    return is_open;
}

/* ---- The request ---- */

bool kafka_request_ask_at(const struct tool_options *options, const char *address,
                          struct channel *channel, int16_t type, int16_t version,
                          struct wire_writer *body, struct kafka_response *answer)
{
    if (channel->descriptor < 0 && !connect_to(options, address, channel)) {
        wire_writer_free(body);
        return false;
    }
    channel_limit_waiting(channel, options->timeout_ms);
    if (kafka_exchange(channel, type, version, body, answer)) {
        return true;
    }
    channel_close(channel);
    explain(options, channel);
    return false;
}

/* Leaves the channel closed. */
static bool ask(const struct tool_options *options, struct channel *channel, int16_t type,
                int16_t version, struct wire_writer *body, struct kafka_response *answer)
{
    if (!connect_to_any(options, channel)) {
        wire_writer_free(body);
        return false;
    }
    bool is_answered = kafka_request_ask_at(options, NULL, channel, type, version, body, answer);
    channel_close(channel);
    return is_answered;
}

bool kafka_request_ask(const struct tool_options *options, int16_t type, int16_t version,
                       struct wire_writer *body, struct kafka_response *answer)
{
    struct channel channel;
    if (!ask(options, &channel, type, version, body, answer)) {
        tool_fail("%s", channel.error);
        return false;
    }
    return true;
}

const char *kafka_request_error_text(int16_t error)
{
    switch (error) {
    case WIRE_ERROR_UNKNOWN_TOPIC_OR_PARTITION:
        return "there is no such topic or partition";
    case WIRE_ERROR_LEADER_NOT_AVAILABLE:
        return "the partition has no leader; flotilla cluster health says why";
    case WIRE_ERROR_MESSAGE_TOO_LARGE:
        return "the message is too large for the topic's max.message.bytes";
    case WIRE_ERROR_NON_EMPTY_GROUP:
        return "the group is not empty: stop its members first";
    default:
        return wire_error_text((enum wire_error)error);
    }
}

int kafka_request_status(const char *subject, int16_t error, struct wire_string message)
{
    if (error == WIRE_ERROR_NONE) {
        return TOOL_DONE;
    }
    if (message.length > 0) {
        return tool_fail("%s: %.*s", subject, (int)message.length, message.data);
    }
    return tool_fail("%s: %s", subject, kafka_request_error_text(error));
}

bool kafka_request_is_refused(const struct tool_options *options)
{
    const struct metadata_request without_topics = {0};
    struct tool_options impatient = *options;
    struct channel channel;
    struct kafka_response answer;
    struct wire_writer body;
    impatient.reach_ms = options->reach_ms < TRY_MS_MAX ? options->reach_ms : TRY_MS_MAX;
    impatient.timeout_ms = impatient.reach_ms;
    wire_writer_init(&body, 16);
    metadata_request_encode(&without_topics, METADATA_VERSION, &body);
    if (ask(&impatient, &channel, METADATA_TYPE, METADATA_VERSION, &body, &answer)) {
        kafka_response_free(&answer);
        return false;
    }
    if (channel.failure == CHANNEL_REFUSED) {
        tool_fail("%s", channel.error);
    }
    return channel.failure == CHANNEL_REFUSED;
}
