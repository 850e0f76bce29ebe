/* SPDX-License-Identifier: Apache-2.0
 *
 * metrics.h -- the broker's metrics in Prometheus' text format: one table of names, kinds and
 * texts.
 *
 * Locality: any thread that may block.
 */
#ifndef ADMIN_MONITOR_METRICS_H
#define ADMIN_MONITOR_METRICS_H

#include "admin/guard/admin_stats.h"
#include "admin/view/observer.h"
#include "broker/broker.h"

#include <stddef.h>
#include <stdio.h>

/* Returns all metrics as text in memory of the C heap, which libmicrohttpd frees.  Sets *length to
 * the length without the final 0.  http_client: as in observer.h. */
char *metrics_format(struct broker *broker, const struct admin_stats *admin,
                     struct observer *observer, const struct client *http_client, size_t *length);

/* Prints docs/reference/METRICS.md: all metrics with their types, labels and meanings. */
void metrics_print_markdown(FILE *out);

#endif
