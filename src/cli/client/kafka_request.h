/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_request.h -- one Kafka request to the cluster, for requests that librdkafka has no call
 * for.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_KAFKA_REQUEST_H
#define CLI_CLIENT_KAFKA_REQUEST_H

#include "cli/client/kafka_exchange.h"
#include "cli/tool/tool.h"

/* Sends the request to the first broker of the options that lets the tool in, and waits for the
 * answer, which the caller frees.  The version must be a flexible one.  Takes over the contents of
 * the body.  Returns false after a message. */
bool kafka_request_ask(const struct tool_options *options, int16_t type, int16_t version,
                       struct wire_writer *body, struct kafka_response *answer);

/* Does the same at one address, on a channel that stays open; a closed one is opened first. Returns
 * false with the error of the channel, which is then closed. */
bool kafka_request_ask_at(const struct tool_options *options, const char *address,
                          struct channel *channel, int16_t type, int16_t version,
                          struct wire_writer *body, struct kafka_response *answer);

/* Returns what an error code of the protocol means to a user of the tool. */
const char *kafka_request_error_text(int16_t error);
/* Returns TOOL_DONE for the error code 0.  Otherwise prints the broker's message about the subject,
 * or the text of the code, and returns TOOL_FAILED. */
int kafka_request_status(const char *subject, int16_t error, struct wire_string message);

/* Tries the settings for TLS and authentication.  Returns true, after a message, when they are the
 * reason why no broker answers. */
bool kafka_request_is_refused(const struct tool_options *options);

#endif
