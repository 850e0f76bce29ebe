/* SPDX-License-Identifier: Apache-2.0
 *
 * observer.h -- makes cluster views (view.h) when somebody asks, and keeps the last
 * ones.
 *
 * The observer has no thread and no timer, so it costs nothing while nobody looks.  All HTTP
 * clients share a view.  The JSON documents show the reports of all brokers.  Metrics show only
 * this broker's, because Prometheus asks every broker.
 *
 * Locality: any thread that may block, for about three seconds at worst.
 */
#ifndef ADMIN_VIEW_OBSERVER_H
#define ADMIN_VIEW_OBSERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <time.h>

struct broker;
struct client;
struct observer;

struct observer_request {
    const char *path;
    const char *name;                 /* of one topic or group; NULL: all */
    const struct client *http_client; /* NULL: sees everything */
};

struct observer *observer_new(struct broker *broker);
void observer_free(struct observer *observer); /* accepts NULL */
/* Returns the wall-clock time of observer_new(), which is part of the broker's start. */
time_t observer_start_time(const struct observer *observer);
/* Makes the next document show a new view.  Does not block. */
void observer_expire(struct observer *observer);

/* Returns a document of view_json.h, or an error as JSON.  The caller frees it with free(). */
char *observer_respond(struct observer *observer, const struct observer_request *question,
                       unsigned int *http_status, size_t *length);
/* Prints the metrics of view_metrics.h. */
void observer_print_metrics(struct observer *observer, const struct client *http_client, FILE *out);

#endif
