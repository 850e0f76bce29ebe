/* SPDX-License-Identifier: Apache-2.0
 *
 * pages.h -- finds the function that answers a request to an HTTP port.
 *
 * Locality: the thread of the port.
 */
#ifndef ADMIN_PAGES_H
#define ADMIN_PAGES_H

#include "admin/api/kafka_call.h"

/* Pages that wait for other brokers are served by workers, so /healthz never waits behind them.
 * Each kind of work has its own worker, so no reader of messages delays a scrape. */
enum page_thread {
    PAGE_ON_STATUS_WORKER,
    PAGE_ON_RECORDS_WORKER,
    PAGE_ON_CHANGES_WORKER,
    PAGE_ON_FAULTS_WORKER,
    PAGE_ON_SCHEMA_READERS,
    PAGE_ON_SCHEMA_PARSERS,
    PAGE_ON_ADMIN_THREAD,
};
#define PAGE_WORKERS PAGE_ON_ADMIN_THREAD

enum page_audience {
    PAGE_FOR_ANYONE,
    PAGE_FOR_MONITORS,       /* a user needs Describe on the cluster */
    PAGE_FOR_USERS,          /* monitors, and any user: the page follows the user's ACLs */
    PAGE_FOR_READERS,        /* the same, but for those alone who may try to read messages */
    PAGE_FOR_ADMINISTRATORS, /* by POST; the pages above by GET */
    PAGE_FOR_TESTS,          /* fault injection, by the method that the route names */
};

struct route {
    const char *path;
    enum page_audience audience;
    enum page_thread thread;
    /* A route has one of these two; the second runs only on a worker. */
    struct page (*serve)(const struct page_request *request);
    struct page (*call)(struct kafka_call *call);
};

/* Returns true when a user needs no right on the cluster for the page. */
bool page_takes_any_user(const struct page_request *request);

/* Judges a request by its headers.  Returns NULL with a refusal when the page does not exist or the
 * sender may not have it.  An unauthenticated client gets only the broker's health and the
 * console's files. */
const struct route *page_route(const struct page_request *request, struct page *refusal);
/* Does the same for the port of the schema registry. */
const struct route *page_route_registry(const struct page_request *request, struct page *refusal);

#endif
