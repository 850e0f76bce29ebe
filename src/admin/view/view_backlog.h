/* SPDX-License-Identifier: Apache-2.0
 *
 * view_backlog.h -- the records that wait in a cluster view's queues and delay topics.
 *
 * A queue's coordinator names its partitions, and their leaders tell the numbers.  A sum is UNKNOWN
 * while a part is missing, because an autoscaler would take a smaller one for finished work.
 *
 * Does no I/O.  Locality: the owner of the view.
 */
#ifndef ADMIN_VIEW_VIEW_BACKLOG_H
#define ADMIN_VIEW_VIEW_BACKLOG_H

#include "admin/view/view.h"
#include "share/outcome.h"

/* One queue's use of one topic. */
struct view_backlog {
    const struct view_group *queue;
    const struct view_topic *topic;
    struct view_backlog *next; /* of the topic */
    const char *obstacle;      /* NULL: none is known */
    bool is_partial;           /* the numbers below mean nothing; see backlog_figure() */
    int64_t lag;               /* unfinished offsets that are not parked */
    int64_t held;              /* among them, as are the next two */
    int64_t retrying;
    int64_t archiving;
    int64_t age_ms; /* of the oldest of them */
    int64_t parked;
    int64_t grace_left_ms; /* until retention drops unfinished records; UNKNOWN: none is overdue */
    struct share_outcomes outcomes;
};

/* Returns a flag for each broker, in the view's memory: whether this broker's metrics need its
 * backlogs.  Call this after view_sum(). */
bool *view_ask_backlogs(struct cluster_view *view);
/* before may be NULL. */
void view_sum_backlogs(struct cluster_view *view, const struct cluster_view *before);

static inline int64_t backlog_figure(const struct view_backlog *backlog, int64_t sum)
{
    return backlog->is_partial ? UNKNOWN : sum;
}

static inline int64_t backlog_age_ms(const struct view_backlog *backlog)
{
    return backlog_figure(backlog, backlog->lag > 0 ? backlog->age_ms : 0);
}

/* Returns a word of lag_progress(). */
const char *backlog_progress(const struct view_backlog *backlog);

/* The leader of a delay topic's first partition has the metrics of the whole topic. */
static inline bool view_speaks_for_delay(const struct cluster_view *view,
                                         const struct view_topic *topic)
{
    return topic->delay.target != NULL && topic->partitions[0].leader == view->own_id;
}

#endif
