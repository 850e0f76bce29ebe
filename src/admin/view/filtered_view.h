/* SPDX-License-Identifier: Apache-2.0
 *
 * filtered_view.h -- the topics and consumer groups of a cluster view that an HTTP client may see.
 *
 * Locality: the owner of the view.
 */
#ifndef ADMIN_VIEW_FILTERED_VIEW_H
#define ADMIN_VIEW_FILTERED_VIEW_H

#include "admin/view/view_backlog.h"
#include "admin/view/view_lag.h"

enum view_permission { VIEW_MAY_DESCRIBE = 1, VIEW_MAY_DESCRIBE_CONFIGS = 2 };

struct filtered_view {
    const struct cluster_view *view;
    uint8_t *permissions; /* enum view_permission for each topic, group and queue; NULL: all
                             permissions */
};

static inline bool filtered_view_has_topic(const struct filtered_view *filtered,
                                           const struct view_topic *topic,
                                           enum view_permission permission)
{
    return filtered->permissions == NULL ||
           (filtered->permissions[topic - filtered->view->topics] & permission) != 0;
}

static inline bool filtered_view_has_group(const struct filtered_view *filtered,
                                           const struct view_group *group)
{
    const struct cluster_view *view = filtered->view;
    return filtered->permissions == NULL ||
           filtered->permissions[view->topic_count + (size_t)(group - view->groups)] != 0;
}

static inline bool filtered_view_has_reading(const struct filtered_view *filtered,
                                             const struct view_reading *reading)
{
    return filtered_view_has_group(filtered, reading->group) &&
           filtered_view_has_topic(filtered, reading->topic, VIEW_MAY_DESCRIBE);
}

static inline bool filtered_view_has_backlog(const struct filtered_view *filtered,
                                             const struct view_backlog *backlog)
{
    return filtered_view_has_group(filtered, backlog->queue) &&
           filtered_view_has_topic(filtered, backlog->topic, VIEW_MAY_DESCRIBE);
}

/* Returns the lag of a group in the topics that the HTTP client sees. */
static inline struct lag filtered_view_lag(const struct filtered_view *filtered,
                                           const struct view_group *group)
{
    struct lag sum = LAG_NONE;
    for (size_t i = 0; i < group->reading_count; i++) {
        if (filtered_view_has_reading(filtered, &group->readings[i])) {
            lag_add(&sum, &group->readings[i].lag);
        }
    }
    return sum;
}

struct broker;
struct client;

/* Asks the ACLs, and may block.  http_client NULL sees everything.  Returns false when the broker
 * cannot decide now.  The caller frees permissions with memory_free() in both cases. */
bool filtered_view_decide(struct filtered_view *filtered, const struct cluster_view *view,
                          struct broker *broker, const struct client *http_client);

#endif
