/* SPDX-License-Identifier: Apache-2.0
 *
 * topic.h -- creates and deletes a topic that another command needs, and prints only errors.
 *
 * Both functions return false after a message.
 *
 * Locality: main thread; blocks.
 */
#ifndef CLI_COMMAND_TOPIC_H
#define CLI_COMMAND_TOPIC_H

#include "cli/client/admin_client.h"

/* replicas -1: the broker's default. */
bool topic_create_quietly(struct admin_client *admin, char *name, int partitions, int replicas);
bool topic_delete_quietly(struct admin_client *admin, char *name);

#endif
