/* SPDX-License-Identifier: Apache-2.0
 *
 * broker_connection.h -- opens the admin client's channels to Kafka listeners, with TLS and SASL.
 *
 * A function that returns false has closed the channel and written its error.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_BROKER_CONNECTION_H
#define CLI_CLIENT_BROKER_CONNECTION_H

#include "cli/client/channel.h"
#include "cli/tool/tool.h"

bool broker_connection_open(const struct tool_options *options, const char *address,
                            struct channel *channel);
/* Tries each address of a list once, until a broker lets the tool in. */
bool broker_connection_open_any(const struct tool_options *options, const char *list,
                                struct channel *channel);
/* Closes a channel that has failed.  Turns its error into a refusal, if the settings for TLS or
 * SASL have caused it. */
void broker_connection_fail(const struct tool_options *options, struct channel *channel);

#endif
