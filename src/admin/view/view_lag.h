/* SPDX-License-Identifier: Apache-2.0
 *
 * view_lag.h -- the lag of a cluster view's consumer groups, in records and in time.
 *
 * The lag in time is the age of the oldest unread record.  A leader reads only some records for
 * each view.  So a position keeps its last look, and those with the oldest look come first.
 *
 * Does no I/O.  Locality: the owner of the view.
 */
#ifndef ADMIN_VIEW_VIEW_LAG_H
#define ADMIN_VIEW_VIEW_LAG_H

#include "admin/view/view.h"

/* A position stands still when it has had a record to read for this long, and has not moved. */
#define LAG_STILL_MS 60000

/* Transactions are open all the time, so a position counts as held back only after this long. */
#define LAG_HELD_MS 5000

#define LAG_NONE                                                                                   \
    ((struct lag){.records = UNKNOWN,                                                              \
                  .age_ms = UNKNOWN,                                                               \
                  .committed_ms = UNKNOWN,                                                         \
                  .moved_ms = UNKNOWN,                                                             \
                  .still_ms = UNKNOWN})

/* The positions that one broker is asked about. */
struct lag_question {
    struct view_broker *broker;
    struct lag_place *places;
    size_t count;
};

/* Gives the groups their positions.  Returns one question for each broker, in the view's memory;
 * some are empty.  before may be NULL. */
struct lag_question *view_ask_lag(struct cluster_view *view, const struct cluster_view *before);
/* Returns a new buf with the body of a MeasureLag request. */
struct buf *lag_question_encode(const struct lag_question *question);
/* Takes the body of the response; NULL: none came. */
void view_take_lag(struct cluster_view *view, const struct lag_question *question,
                   const struct buf *body);
void view_sum_lag(struct cluster_view *view);

/* Adds to a sum that begins as LAG_NONE. */
void lag_add(struct lag *sum, const struct lag *part);
/* Returns the lag in time, or UNKNOWN. */
int64_t lag_age_ms(const struct lag *lag);
/* Returns true when the group has members, and yet a position stands still. */
bool lag_is_stalled(const struct view_group *group, const struct lag *lag);
/* Returns "caught_up", "moving", "stalled", "stopped" or "unknown". */
const char *lag_progress(const struct view_group *group, const struct lag *lag);

#endif
