/* SPDX-License-Identifier: Apache-2.0
 *
 * history.h -- the rates and lags of the last ten minutes, as far as cluster views were made.
 *
 * Does no I/O.  Locality: one owner at a time.
 */
#ifndef ADMIN_VIEW_HISTORY_H
#define ADMIN_VIEW_HISTORY_H

#include "admin/view/view.h"

#define HISTORY_SAMPLES 120
#define HISTORY_STEP_MS 5000
#define HISTORY_SERIES_MAX 4096 /* of topics, and of readings; later ones have no history */

struct history;

struct history *history_new(void);
void history_free(struct history *history);

/* Adds a sample, unless the last one is from the same step.  Drops those that are too old. */
void history_add(struct history *history, const struct cluster_view *view);

/* Samples count from the oldest.  A value that a sample lacks is UNKNOWN. */
size_t history_count(const struct history *history);
int64_t history_time_ms(const struct history *history, size_t sample);
double history_rate(const struct history *history, size_t sample, enum flow flow);
/* Write history_count() values: a topic's records a second, and a reading's lag in records. */
void history_of_topic(const struct history *history, const struct view_topic *topic,
                      double values[HISTORY_SAMPLES]);
void history_of_reading(const struct history *history, const struct view_reading *reading,
                        double values[HISTORY_SAMPLES]);

#endif
