/* SPDX-License-Identifier: Apache-2.0
 *
 * topic_view.h -- a topic of an admin client as JSON.
 */
#ifndef CLI_COMMAND_TOPIC_VIEW_H
#define CLI_COMMAND_TOPIC_VIEW_H

#include "cli/client/partitions.h"

/* The partitions to show, and their figures.  An array is NULL when the command does not need it.
 */
struct topic_view {
    struct partition_set partitions;
    const struct offset_range *ranges;
    const struct partition_size *sizes;
    const int64_t *local_starts;
    bool wants_backlogs;
    json_t *backlogs; /* for topic_backlog_get() */
};

/* Returns [{partition, leader, replicas, in_sync, start_offset, end_offset, bytes, disk_bytes}] for
 * the topic's partitions in the view.  The caller releases the rows. */
json_t *topic_view_partitions(const struct topic_view *view, const struct admin_topic *topic);

#endif
