/* SPDX-License-Identifier: Apache-2.0
 *
 * view_metrics.h -- the metrics of cluster, disk, topics, groups and queues, from a cluster view
 * with one broker's report.
 *
 * Does no I/O of its own.  Locality: the owner of the view.
 */
#ifndef ADMIN_VIEW_VIEW_METRICS_H
#define ADMIN_VIEW_VIEW_METRICS_H

#include "admin/view/filtered_view.h"

#include <stdio.h>

/* Bounds on the series of one broker.  The largest topics and the largest lags are kept. */
#define METRICS_TOPICS_MAX 1000
#define METRICS_READINGS_MAX 5000
#define METRICS_GROUP_NAME_BYTES_MAX 512

/* filtered NULL: the broker has no view now. */
void view_metrics_print(FILE *out, const struct filtered_view *filtered);
/* Prints the rows for docs/reference/METRICS.md. */
void view_metrics_print_markdown(FILE *out);

#endif
