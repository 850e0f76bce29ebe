/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_view.h -- a topic of an admin client as JSON.
 */
#ifndef CLI_COMMAND_TOPIC_VIEW_H
#define CLI_COMMAND_TOPIC_VIEW_H

#include "cli/client/admin_client.h"

/* Returns [{partition, leader, replicas, in_sync, start_offset, end_offset, bytes, disk_bytes}] for
 * the chosen partitions.  The caller releases the rows. */
json_t *topic_view_partitions(const struct admin_topic *topic);

#endif
