/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_backlog.h -- queues and delayed messages, for the commands on topics.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_COMMAND_TOPIC_BACKLOG_H
#define CLI_COMMAND_TOPIC_BACKLOG_H

#include "cli/client/configs.h"

/* Returns {queues, delay} as the admin port tells them, each only if the topic has such a thing.
 * *topics begins as NULL and keeps the port's response for the next call.  The caller releases
 * both. */
json_t *topic_backlog_get(const struct admin_client *admin, const char *topic,
                          const json_t *configs, json_t **topics);
void topic_backlog_print(const json_t *backlog);

/* Prints a warning if the changes name a delay.target that does not exist. */
void topic_backlog_check_target(const struct tool_options *options,
                                const struct config_change *changes, size_t count);

#endif
