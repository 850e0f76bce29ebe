/* SPDX-License-Identifier: Apache-2.0
 *
 * kafka_client.h -- the tool's producers and consumers, which are clients of librdkafka.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_CLIENT_KAFKA_CLIENT_H
#define CLI_CLIENT_KAFKA_CLIENT_H

#include "cli/tool/tool.h"

#include <librdkafka/rdkafka.h>

/* Returns a client that has reached the cluster, or NULL after a message.  set: pairs of config
 * names and values with a final NULL, or NULL.  on_delivery: for a producer's messages, or NULL.
 * The options must outlive the client. */
rd_kafka_t *tool_client(const struct tool_options *options, rd_kafka_type_t type,
                        const char *const *set,
                        void (*on_delivery)(rd_kafka_t *client, const rd_kafka_message_t *message,
                                            void *context));

/* Returns what an error of librdkafka means to a user of the tool. */
const char *tool_error_text(rd_kafka_resp_err_t error);

#endif
